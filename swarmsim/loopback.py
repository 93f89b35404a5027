"""Helps to build TCP servers that accept only local connections and reject requests from other websites."""

import socket
from collections.abc import Mapping

HOST = "127.0.0.1"


def bind(port: int) -> socket.socket:
    """Return a socket that is bound to the loopback address. Port 0 selects any free port."""
    sock = socket.socket()
    try:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # otherwise each response waits 40 ms for an ACK
        sock.bind((HOST, port))
    except OSError:
        sock.close()
        raise
    return sock


def is_same_origin(headers: Mapping[str, str], port: int) -> bool:
    """Return whether a request is addressed to this server (`Host`) and was not sent by another site (`Origin`)."""
    hosts = [f"{name}:{port}" for name in (HOST, "localhost")]
    return headers.get("host") in hosts and headers.get("origin") in (None, *(f"http://{host}" for host in hosts))
