# SPDX-License-Identifier: Apache-2.0
"""Two nodes of SolrCloud, whose configuration is kept through a mount. Acknowledged documents are counted on both replicas."""
import base64
import hashlib
import json
import shutil
import signal

import pytest

from harness.applications import becomes, fetch
from harness.ctl import await_log
from harness.maven import DRIVERS

PORTS = [8983, 8984]
UNTRUSTED = b'{"trusted":false}'


def api(path, body=None, port=PORTS[0]):
    status, text = fetch(port, f"/solr/{path}", body)
    assert status == 200, text
    return json.loads(text)


def start_nodes(story):
    nodes = {}
    for port in PORTS:
        home = story.bench.path(f"solr{port}")
        home.mkdir()
        shutil.copy(DRIVERS / "solr/solr.xml", home)
        options = [f"-DzkHost={story.hosts}", "-DzkClientTimeout=40000", f"-Dsolr.install.dir={home}"]
        options += [f"-Dsolr.solr.home={home}", f"-Dsolr.port.listen={port}"]
        nodes[port] = story.java(home.name, *options, "SolrNode")
    for port in PORTS:
        becomes(200, lambda p=port: fetch(p, "/solr/admin/info/health")[0])
    return nodes


def replicas(story):
    return json.loads(story.mount.read("collections/shop/state.json"))["shop"]["shards"]["shard1"]["replicas"].values()


def are_in_sync(story):
    """A replica that has missed an update has a lower term, and a second entry while it recovers."""
    terms = json.loads(story.zk.retry(story.zk.get, "/solr/collections/shop/terms/shard1")[0])
    return len(terms) == 2 and len(set(terms.values())) == 1 and all(replica["state"] == "active" for replica in replicas(story))


def stored_keys(port):
    api("shop/update?commit=true", "[]", port)
    return [doc["id"] for doc in api("shop/select?q=*:*&fl=id&rows=99999&distrib=false", port=port)["response"]["docs"]]


def survive_outages(story, nodes):
    (leader,) = [replica["node_name"] for replica in replicas(story) if replica.get("leader")]
    other, port = sorted(PORTS, key=lambda p: str(p) in leader)
    writes = story.write(lambda key: fetch(other, "/solr/shop/update", json.dumps([{"id": key}]))[0] == 200)
    story.fail_leaders(writes.go_on)
    writes.stop()
    becomes(True, are_in_sync, story)  # a node rejects updates while it is connected to the frozen server
    events = story.mount.watch("live_nodes")
    nodes[port].signal(signal.SIGSTOP)
    events.wait(f"live_nodes/{leader}", "DELETE")
    becomes(True, lambda: any(r.get("leader") and r["node_name"] != leader for r in replicas(story)))
    api("shop/update", '[{"id": "missed"}]', other)
    writes.acknowledged.append("missed")
    nodes[port].signal(signal.SIGCONT)
    events.wait(f"live_nodes/{leader}", "CREATE")
    await_log(nodes[port], "Finished recovery process, successful=[true]")
    becomes(["active"] * 2, lambda: [replica["state"] for replica in replicas(story)])
    becomes([[], []], lambda: [writes.not_once_in(stored_keys(p)) for p in PORTS])


def default_rows():
    """Returns the values that the cores have from solrconfig.xml."""
    return {int(api("shop/select?q=x&distrib=false", port=port)["responseHeader"]["params"]["rows"]) for port in PORTS}


def commit(story, edit):
    story.sh(f"cd && sed -i '{edit}' conf/solrconfig.xml && git add conf && git -c user.name=a -c user.email=a@b commit -qm edit")


def update_configset(story):
    story.zk.retry(story.zk.set, "/solr/configs/shop", UNTRUSTED)
    story.sh("git init -q ~")
    commit(story, "s/>10</>11</")
    story.type("update it")
    story.type("reload a collection")
    assert default_rows() == {11}

    follower = story.start("reload after each change")
    commit(story, "s/<config>/<config/")
    story.type("deploy", story.bench.folder)
    with pytest.raises(AssertionError, match="failed.*reload-solr: shop"):
        story.type("wait")
    assert default_rows() == {11}
    commit(story, "s/<config$/<config>/; s/>11</>12</")
    story.type("deploy", story.bench.folder)
    story.type("wait")
    assert default_rows() == {12}

    for rows in 13, 14:  # a second new znode would repeat the version of the first
        commit(story, f"s/>1.</>{rows}</")
        story.sh("GIT_INDEX_FILE=~/index git --git-dir ~/.git --work-tree configs/shop read-tree --reset -u HEAD:conf")
        story.type("wait")
        assert default_rows() == {rows}
    follower.terminate()
    assert story.zk.get("/solr/configs/shop")[0] == UNTRUSTED


def keep_logins(story):
    digest = hashlib.sha256(hashlib.sha256(b"saltsecret").digest()).digest()
    credentials = {"admin": b" ".join(map(base64.b64encode, [digest, b"salt"])).decode()}
    plugin = {"class": "solr.BasicAuthPlugin", "blockUnknown": True, "realm": "realm0", "credentials": credentials}
    story.bench.path("security.json").write_text(json.dumps({"authentication": plugin}))
    czxid = story.zk.exists("/solr/security.json").czxid
    story.type("set the logins")
    for number, sed in enumerate(["sed -i", "sed -i.bak"], 1):
        story.sh(f"{sed} 's/realm[0-9]/realm{number}/' security.json")
        for port in PORTS:
            becomes("1\n", story.sh, f"curl -si 127.0.0.1:{port}/solr/shop/select | grep -c 'Authenticate.*realm{number}' || true")
    assert story.zk.exists("/solr/security.json").czxid == czxid
    with pytest.raises(AssertionError, match="reload-solr: shop: .*401"):
        story.type("reload a collection")
    story.bench.path(".netrc").write_text("machine localhost login admin password secret\n")
    story.type("reload a collection")


@pytest.mark.timeout(1800)
def test_solr(story):
    nodes = start_nodes(story)
    assert story.type("list the nodes").split() == [f"127.0.0.1:{port}_solr" for port in PORTS]
    assert api("admin/zookeeper/status")["zkStatus"]["status"] == "green"
    shutil.copytree(DRIVERS / "solr/conf", story.bench.path("conf"))
    story.type("create a configset")
    api("admin/collections?action=CREATE&name=shop&numShards=1&replicationFactor=2&collection.configName=shop")
    becomes(["active"] * 2, lambda: [replica["state"] for replica in replicas(story)])
    survive_outages(story, nodes)  # first, since a shard leader can skip its recovery after a reload
    update_configset(story)
    keep_logins(story)
    assert not story.not_run
