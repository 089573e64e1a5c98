# SPDX-License-Identifier: Apache-2.0
"""What the programs in the pods share. Each answers GET /NAME on port 8000 with the result of a function, as JSON."""
import json
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from kazoo.client import KazooClient

SESSION_TIMEOUT_S = 10
is_secure = threading.Event()


def secure():
    """Later sessions use the login in /logins and the CA in /tls."""
    is_secure.set()


def connect():
    options = {"timeout": SESSION_TIMEOUT_S}
    if is_secure.is_set():
        secret = Path("/logins/..data").resolve()  # both keys must come from one version of the Secret
        user, password = ((secret / key).read_text() for key in ("client-user", "client-password"))
        login = {"mechanism": "DIGEST-MD5", "username": user, "password": password}
        options.update(use_ssl=True, ca="/tls/ca.crt", sasl_options=login)
    client = KazooClient(os.environ["HOSTS"], connection_retry={"max_tries": -1, "max_delay": 0.5}, **options)
    client.start(timeout=300)
    return client


def find_missing(path, names):
    """Those of the names that a new session does not find below the path, with the name as their value."""
    client = connect()
    client.sync(path)
    replies = {name: client.get_async(f"{path}/{name}") for name in client.get_children(path)}
    missing = [name for name in names if name not in replies or replies[name].get()[0] != name.encode()]
    client.stop()
    client.close()
    return missing


def in_background(function):
    """An exception ends the pod."""

    def run():
        try:
            function()
        except Exception:
            sys.excepthook(*sys.exc_info())
            os._exit(1)

    threading.Thread(target=run, daemon=True).start()


def serve(*functions):
    routes = {f"/{function.__name__}": function for function in (secure, *functions)}

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            body = json.dumps(routes[self.path]())
            self.send_response(200)
            self.end_headers()
            self.wfile.write(body.encode())

    HTTPServer(("", 8000), Handler).serve_forever()
