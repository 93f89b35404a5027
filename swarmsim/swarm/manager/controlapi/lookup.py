"""Finds the object that a client refers to: by ID, then by name, then by ID prefix.

In Docker, the engine does this (moby daemon/cluster/helpers.go), because the control API accepts only IDs. A failed
lookup therefore raises `EngineError`. If the object disappears between the lookup and the transaction, the error comes
from SwarmKit instead (`refetch`).
"""

from collections.abc import Callable, Generator
from typing import Any

from swarmsim.api.objects import Cluster, Config, Network, Node, Secret, Service, Task, Volume
from swarmsim.errors import ApiError, EngineError
from swarmsim.machine import Outbox
from swarmsim.swarm.store.memory_store import UNIQUELY_NAMED_KINDS, MemoryStore

#: The handler for each request type. It returns a response or a `PendingResponse`.
RequestHandlers = dict[type, Callable[[Any, Outbox], Any]]
#: A generator that waits for a commit, and then returns the response.
PendingResponse = Generator[Any, Any, Any]

#: Each type of object, by its name in requests and messages.
KINDS = {kind.__name__.lower(): kind for kind in (Service, Node, Task, Network, Secret, Config, Cluster, Volume)}


def invalid_argument(text: str = "invalid argument") -> ApiError:
    return ApiError("InvalidArgument", text)


def not_found(kind: type, reference: str) -> ApiError:
    return ApiError("NotFound", f"{kind.__name__.lower()} {reference} not found")


def find[T](store: MemoryStore, kind: type[T], reference: str) -> T:
    """Return the object with this ID, name or ID prefix. Raise `EngineError` if none or several match.

    Names are case-sensitive: the store's index ignores case, but the API filters its results again.
    """
    if not reference:
        raise invalid_argument()
    table: dict[str, T] = store.tables[kind]
    match = table.get(reference)
    if match is not None:
        return match
    matches = _find_by_name(store, kind, reference) or [obj for id, obj in table.items() if id.startswith(reference)]
    if not matches:
        raise EngineError(not_found(kind, reference).text, "NotFound")
    if len(matches) > 1:
        text = f"{kind.__name__.lower()} {reference} is ambiguous ({len(matches)} matches found)"
        raise EngineError(text, "InvalidArgument")
    return matches[0]


def refetch[T](tx: Any, kind: type[T], id: str, reference: str) -> T:
    """Read an object again inside a transaction. Raise `ApiError` if it was deleted in the meantime."""
    match: T | None = tx.get(kind, id)
    if match is None:
        raise not_found(kind, reference)
    return match


def _find_by_name[T](store: MemoryStore, kind: type[T], reference: str) -> list[T]:
    if kind in UNIQUELY_NAMED_KINDS:
        match = store.by_name(kind, reference)
        return [] if match is None or match.name != reference else [match]
    return [obj for obj in store.tables[kind].values() if lookup_name(obj) == reference]


def lookup_name(obj: Any) -> str:
    """Return the name under which an object is indexed. For a node, that is its hostname."""
    name: str = obj.hostname if isinstance(obj, Node) else obj.name
    return name
