"""TCP servers that only this computer can reach, and that web pages of other sites cannot use."""

from __future__ import annotations

import socket
from collections.abc import Mapping

HOST = "127.0.0.1"


def bind(port: int) -> socket.socket:
    """A socket on the loopback address. Port 0 is any free port."""
    made = socket.socket()
    try:
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # or each answer waits 40 ms for an ACK
        made.bind((HOST, port))
    except OSError:
        made.close()
        raise
    return made


def is_own(headers: Mapping[str, str], port: int) -> bool:
    """Is the request addressed to this server (`Host`), and not sent by a page of another site (`Origin`)?"""
    hosts = [f"{name}:{port}" for name in (HOST, "localhost")]
    return headers.get("host") in hosts and headers.get("origin") in (None, *(f"http://{host}" for host in hosts))
