"""The lab's registry: `python registry.py ADDRESS IMAGE_ID`, in the network namespace of the switch.

Every tag names the lab's only image. All engines already have it, so they ask only for its manifest. A tag such as
`NAME-1000-3000` delays the answer until 1 to 3 s after that host's first request, as a download would.
"""

import hashlib
import json
import random
import re
import socket
import sys
import time
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

MANIFEST_TYPE = "application/vnd.docker.distribution.manifest.v2+json"
_TLS_HANDSHAKE = b"\x16"


class Pulls:
    """The time at which each host has finished pulling each tag."""

    def __init__(self) -> None:
        self._ends: dict[tuple[str, str], float] = {}

    def delay(self, host: str, path: str, now: float) -> float:
        times = re.search(r"-(\d+)-(\d+)$", path)
        seconds = random.randint(int(times[1]), int(times[2])) / 1000 if times else 0
        return max(0, self._ends.setdefault((host, path), now + seconds) - now)


def serve(address: str, image_id: str) -> None:
    config = {"mediaType": "application/vnd.docker.container.image.v1+json", "digest": image_id, "size": 1}
    manifest = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST_TYPE, "config": config, "layers": []}).encode()
    pulls = Pulls()

    class Handler(BaseHTTPRequestHandler):
        def handle(self) -> None:
            if self.request.recv(1, socket.MSG_PEEK) != _TLS_HANDSHAKE:  # an engine tries HTTPS first
                super().handle()

        def do_HEAD(self) -> None:
            host = self.client_address[0].rpartition(".")[2]  # the part that `change_address` keeps
            time.sleep(pulls.delay(host, self.path, time.monotonic()))
            self.send_response(200)
            self.send_header("Content-Type", MANIFEST_TYPE)
            self.send_header("Content-Length", str(len(manifest)))
            self.send_header("Docker-Content-Digest", f"sha256:{hashlib.sha256(manifest).hexdigest()}")
            self.end_headers()

        def do_GET(self) -> None:
            self.do_HEAD()
            self.wfile.write(manifest)

    host, _, port = address.partition(":")
    ThreadingTCPServer.request_queue_size = 128
    with ThreadingTCPServer((host, int(port)), Handler) as server:
        print("ready", flush=True)
        server.serve_forever()


if __name__ == "__main__":
    serve(*sys.argv[1:])
