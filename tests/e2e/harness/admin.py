# SPDX-License-Identifier: Apache-2.0
"""What a server, ours or Apache's, has for HTTP."""
import base64
import copy
import json
import re
from collections import namedtuple
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from .ports import free_port
from .waiting import TIMEOUT

# What monitoring tools read, without the prefix zk_.
MONITORED = """
version server_state avg_latency max_latency min_latency packets_received packets_sent
num_alive_connections outstanding_requests znode_count watch_count ephemerals_count
approximate_data_size open_file_descriptor_count max_file_descriptor_count uptime global_sessions
local_sessions""".split()

# What Grafana's board 10465 and the alert rules in Apache's documentation ask for, less what
# docs/server/from-apache.md says is not there.
CHARTED = """
znode_count ephemerals_count global_sessions local_sessions packets_sent packets_received
dbinittime_sum startup_snap_load_time_sum startup_txns_loaded_sum approximate_data_size uptime
watch_count node_changed_watch_count_sum node_children_watch_count_sum node_deleted_watch_count_sum
node_created_watch_count_sum stale_sessions_expired outstanding_requests last_client_response_size
min_client_response_size max_client_response_size bytes_received_count connection_request_count
connection_drop_count num_alive_connections connection_rejected sessionless_connections_expired
open_file_descriptor_count fsynctime_sum fsynctime_count snapshottime_sum snapshottime_count
sync_processor_batch_size_sum readlatency_sum updatelatency_sum max_latency min_latency avg_latency
propagation_latency_sum""".split()
CHARTED_OF_A_MEMBER = """
quorum_size digest_mismatches_count snap_count diff_count election_time_sum election_time_count
commit_count proposal_count looking_count learner_commit_received_count revalidate_count
proposal_latency_sum quorum_ack_latency_sum commit_propagation_latency_sum""".split()
CHARTED_OF_A_LEADER = """
leader_uptime learners synced_followers synced_non_voting_followers synced_observers pending_syncs
last_proposal_size min_proposal_size max_proposal_size""".split()

PROVIDER = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"

Page = namedtuple("Page", "status headers text")


class HttpPort:
    """Configured on a server that is not started yet; port_key is where its number goes."""

    def __init__(self, server, port_key, **settings):
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.context = None  # of TLS
        server.settings.update({k.replace("__", "."): v for k, v in settings.items()})
        server.settings[port_key] = self.port
        server.write_config()

    def by_tls(self, context, port=None):
        """The same port, or another one, for somebody who speaks HTTPS."""
        other = copy.copy(self)
        other.port, other.context = port or self.port, context
        other.url = f"https://127.0.0.1:{other.port}"
        return other

    def get(self, path, method="GET", body=None, **headers):
        request = Request(self.url + path, body, headers, method=method)
        try:
            with urlopen(request, timeout=TIMEOUT, context=self.context) as answer:
                return Page(answer.status, answer.headers, answer.read().decode())
        except HTTPError as error:
            return Page(error.code, error.headers, error.read().decode())

    def metrics(self):
        """Prometheus' text format: {name, with its labels: value}; each has its type."""
        page = self.get("/metrics")
        assert page.status == 200 and page.headers["Content-Type"].startswith(
            "text/plain; version=0.0.4"
        )
        values, kinds = {}, {}
        for line in page.text.splitlines():
            if line.startswith("# TYPE "):
                name, kind = line.split()[2:]
                assert name not in kinds and kind in ("gauge", "counter", "summary"), line
                kinds[name] = kind
            else:
                name, value = line.split()
                family = name if name in kinds else re.sub(r"_(sum|count)$|\{.*", "", name)
                assert family in kinds and name not in values, line
                values[name] = float(value)
        return values


class AdminPort(HttpPort):
    """AdminServer's."""

    def __init__(self, server, **settings):
        settings = {"admin__enableServer": "true", "admin__serverAddress": "127.0.0.1", **settings}
        super().__init__(server, "admin.serverPort", **settings)

    def edit(self, method, path, body=None, user="bob:pw", **headers):
        """Status, and why it was refused, of a change as the status page makes it."""
        headers["Authorization"] = "Basic " + base64.b64encode(user.encode()).decode()
        page = self.get(f"/znode?path={path}", method=method, body=body, **headers)
        return page.status, json.loads(page.text)["error"]

    def command(self, name):
        page = self.get(f"/commands/{name}")
        assert page.status == 200 and page.headers["Content-Type"] == "application/json", page
        return json.loads(page.text)


class MetricsPort(HttpPort):
    """The one that Prometheus has to itself, with its provider."""

    def __init__(self, server, provider=PROVIDER, host="127.0.0.1"):
        settings = {"metricsProvider__className": provider, "metricsProvider__httpHost": host}
        super().__init__(server, "metricsProvider.httpPort", **settings)
