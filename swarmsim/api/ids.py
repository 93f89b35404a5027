"""Generates ids in SwarmKit's format, which is 25 characters in base 36 (identity/randomid.go)."""

import hashlib
from collections.abc import Iterable
from functools import lru_cache
from operator import attrgetter
from random import Random

_DIGITS = "0123456789abcdefghijklmnopqrstuvwxyz"
_PAIRS = [high + low for high in _DIGITS for low in _DIGITS]


def new_id(rng: Random) -> str:
    """Return a new object id, made from 128 random bits as in SwarmKit."""
    return _base36(rng.getrandbits(128))


@lru_cache(maxsize=16384)
def docker_id(node_id: str) -> str:
    """Return the id that the Engine API shows for a node. Inside the simulation, a node's id is a readable name."""
    return _base36(int.from_bytes(hashlib.sha256(node_id.encode()).digest()[:16], "big"))


def _base36(n: int) -> str:
    """Format a 128-bit number as 25 digits, converting two digits at a time."""
    text = ""
    for _ in range(12):
        n, pair = divmod(n, 36 * 36)
        text = _PAIRS[pair] + text
    return _DIGITS[n] + text


def by_id[T](objects: Iterable[T]) -> list[T]:
    """Sort objects as SwarmKit's store lists them: by their random ids, not by their age."""
    return sorted(objects, key=attrgetter("id"))
