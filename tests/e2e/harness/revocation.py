# SPDX-License-Identifier: Apache-2.0
"""An authority that tells which certificates it has revoked: by a list (CRL), and by a responder (OCSP)."""
import base64
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import unquote

from .certificates import Authority

LIST, STATUS = "application/pkix-crl", "application/ocsp-response"

_CONFIG = """[ca]
default_ca = own
[own]
database = index.txt
default_md = sha256
default_crl_days = 1
"""


class TellingAuthority(Authority):
    """Its certificates name both places. Both are answered at 127.0.0.1, until it is closed."""

    def __init__(self, folder):
        super().__init__(folder)
        self.asked = []  # for LIST or STATUS
        self.signer = self  # of what it tells
        (folder / "index.txt").touch()
        (folder / "ca.conf").write_text(_CONFIG)
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), self._handler())
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        self.url = f"http://127.0.0.1:{self.server.server_port}"

    def speak_tls(self):
        """From now on, with a certificate that nobody else knows. Those that it has signed are to be made anew."""
        (self.folder / "index.txt").write_text("")
        own = Authority(self.folder / "own")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(own.make("server"))
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = self.url.replace("http:", "https:")

    def close(self):
        """Nobody answers any more."""
        self.server.shutdown()
        self.server.server_close()

    def make_telling(self, name, by=("crl", "ocsp")):
        extensions = {
            "crl": f"crlDistributionPoints=URI:{self.url}/list",
            "ocsp": f"authorityInfoAccess=OCSP;URI:{self.url}/ocsp",
        }
        pem = self.make(name, extensions=[extensions[way] for way in by])
        self._note(f"V\t991231235959Z\t\t{self._serial(name)}\tunknown\t/CN={name}\n")
        return pem

    def revoke(self, name):
        index, serial = self.folder / "index.txt", self._serial(name)
        lines = index.read_text().splitlines(keepends=True)
        index.write_text("".join(line for line in lines if f"\t{serial}\t" not in line))
        self._note(f"R\t991231235959Z\t200101000000Z\t{serial}\tunknown\t/CN={name}\n")

    def _note(self, line):
        with open(self.folder / "index.txt", "a") as index:
            index.write(line)

    def _serial(self, name):
        return self._openssl("x509", "-noout", "-serial", "-in", f"{name}.pem").decode().strip().split("=")[1]

    def _openssl(self, *args, given=None):
        run = subprocess.run(["openssl", *args], cwd=self.folder, input=given, capture_output=True)
        assert run.returncode == 0, run.stderr
        return run.stdout

    def _list(self):
        signer = ["-cert", self.signer.pem, "-keyfile", self.signer.key]
        pem = self._openssl("ca", "-gencrl", "-config", "ca.conf", *signer)
        return self._openssl("crl", "-outform", "DER", given=pem)

    def _status(self, request):
        signer = ["-CA", "ca.pem", "-rsigner", self.signer.pem, "-rkey", self.signer.key]
        return self._openssl("ocsp", "-index", "index.txt", *signer, "-ndays", "1",
                             "-reqin", "/dev/stdin", "-respout", "/dev/stdout", given=request)

    def _handler(authority):
        class Handler(BaseHTTPRequestHandler):
            def answer(self, kind, body):
                authority.asked.append(kind)
                self.send_response(200)
                self.send_header("Content-Type", kind)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def do_GET(self):
                """Java puts short questions into the URL."""
                _, where, *question = unquote(self.path).split("/", 2)
                if where == "list":
                    self.answer(LIST, authority._list())
                else:
                    self.answer(STATUS, authority._status(base64.b64decode(question[0])))

            def do_POST(self):
                question = self.rfile.read(int(self.headers["Content-Length"]))
                self.answer(STATUS, authority._status(question))

            def log_message(self, *args):
                pass

        return Handler
