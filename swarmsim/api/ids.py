"""Identifiers as SwarmKit makes them: 25 characters of base 36 (identity/randomid.go), from a given stream."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable
from functools import lru_cache
from operator import attrgetter
from random import Random
from typing import TypeVar

T = TypeVar("T")

_DIGITS = "0123456789abcdefghijklmnopqrstuvwxyz"
_PAIRS = [high + low for high in _DIGITS for low in _DIGITS]


def new_id(rng: Random) -> str:
    """A fresh object id; 128 bits of the stream, as in the original."""
    return _base36(rng.getrandbits(128))


@lru_cache(maxsize=16384)
def docker_id(node_id: str) -> str:
    """The ID under which the Engine API shows a node. Inside the simulation, a node's ID is a readable name."""
    return _base36(int.from_bytes(hashlib.sha256(node_id.encode()).digest()[:16], "big"))


def _base36(n: int) -> str:
    """The 25 digits of a number of 128 bits, two at a time."""
    text = ""
    for _ in range(12):
        n, pair = divmod(n, 1296)
        text = _PAIRS[pair] + text
    return _DIGITS[n] + text


def by_id(objects: Iterable[T]) -> list[T]:
    """The objects in the order in which SwarmKit's store lists them: that of their random ids, not of their age."""
    return sorted(objects, key=attrgetter("id"))
