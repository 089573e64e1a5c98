# SPDX-License-Identifier: Apache-2.0
"""Real servers, mounts and clients for the end-to-end tests. The fixtures are in ../conftest.py.

Most tests need only these modules:

    bench      one test's directory, processes and logs; fails the test if it leaves anything behind
    servers    one interface to Apache's server and zkserver
    mounts     a running zkfs
    tap        a proxy that records, counts and cuts a client's requests
    waiting    waits for a condition

The others, by subject. Each begins with a description.

    mounts:           files, inotify, large_tree, settings, timeouts, takeover, successor, confine, contend, write_as
    servers:          admin, disks, txnlog, tree, memory
    ensembles:        ensemble, members, config_forms, scene, site, learner, relay, quorum, complaints
    clients:          rawzk, keepalive, load, herd, operations, workload, history, requests, dialogue
    proxies:          latency, lockstep, throttling, old_server
    hosts, networks:  hosts, machines, systemd_host, namespaces, switch, ports, names, name_server
    TLS, logins:      certificates, pki, revocation, sasl, realm
    zkfsctl:          ctl, publishing, rollouts
    other programs:   apaches_shell, curator, java, maven, applications, npm, browser, releases
    stored data:      samples
    the manual:       pages, transcript, terminal
    the test run:     suites, draw, selection, changes, privileges, priority, sanitizers, reaper, inner_run
"""
