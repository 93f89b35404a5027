"""Chooses a name for a service that is sent without one (moby daemon/cluster/convert `ServiceSpecToGRPC`)."""

from collections.abc import Container
from typing import Any

from swarmsim.world.sim import rng

_ADJECTIVES = ("brave", "calm", "eager", "gentle", "happy", "keen", "lucid", "modest", "quirky", "serene", "witty")
_SURNAMES = ("babbage", "curie", "dijkstra", "euler", "hopper", "knuth", "lamport", "liskov", "noether", "turing")


def random_name(seed: int, number: int, taken: Container[str]) -> str:
    """Draw a name. `number` is different for each request, and is appended if the name is taken."""
    stream = rng.stream(seed, "service name", str(number))
    name = f"{stream.choice(_ADJECTIVES)}_{stream.choice(_SURNAMES)}"
    return f"{name}{number}" if name in taken else name


def with_name(body: dict[str, Any], name: str) -> dict[str, Any]:
    """Return a request's body with this name. Docker reads its keys in any case."""
    return {key: value for key, value in body.items() if key.lower() != "name"} | {"Name": name}
