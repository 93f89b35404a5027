"""Serves read-only requests: filtered lists and single objects (SwarmKit manager/controlapi `ListX`, `GetX`).

The answers come from this manager's store, with secret data and keys removed.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from swarmsim.api import messages as m
from swarmsim.api.objects import Cluster, Config, Network, Node, Secret, Task
from swarmsim.machine import Outbox
from swarmsim.swarm.store.memory_store import MemoryStore
from .clusters import redacted
from .lookup import KINDS, RequestHandlers, find, lookup_name
from .secrets_and_configs import without_data

Labels = Mapping[str, str]


class ListingApi:
    def __init__(self, store: MemoryStore) -> None:
        self.store = store
        self.serve: RequestHandlers = {
            m.ListObjects: self.list,
            m.GetNetwork: lambda r, out: self._get(Network, r.network),
            m.GetSecret: lambda r, out: self._get(Secret, r.secret),
            m.GetConfig: lambda r, out: self._get(Config, r.config),
            m.GetCluster: lambda r, out: self._get(Cluster, r.cluster),
        }

    def _get(self, kind: type, reference: str) -> Any:
        return for_client(find(self.store, kind, reference))

    def list(self, request: m.ListObjects, out: Outbox) -> tuple[Any, ...]:
        """Return the matching objects, sorted by ID as in the store's index."""
        table = self.store.tables[KINDS[request.kind]]
        return tuple(for_client(table[id]) for id in sorted(table) if all(_filter_results(request, table[id])))


def for_client(obj: Any) -> Any:
    """Return the object without its keys or secret data."""
    return redacted(obj) if isinstance(obj, Cluster) else without_data(obj)


def _filter_results(request: m.ListObjects, obj: Any) -> Iterator[bool]:
    """Yield whether the object passes each filter. An empty filter matches everything (common.go `filterContains`)."""
    name = lookup_name(obj)
    yield not request.names or name in request.names
    yield _has_prefix(name, request.name_prefixes)
    yield _has_prefix(obj.id, request.id_prefixes)
    yield _has_labels(_labels(obj), request.labels)
    if isinstance(obj, Node):
        yield _has_labels(obj.spec.labels, request.node_labels)
        yield not request.roles or obj.role in request.roles
        yield not request.memberships or obj.spec.membership in request.memberships
    if isinstance(obj, Task):
        yield not request.services or obj.service_id in request.services
        yield not request.nodes or obj.node_id in request.nodes
        yield not request.desired_states or obj.desired_state in request.desired_states


def _has_prefix(text: str, prefixes: tuple[str, ...]) -> bool:
    return not prefixes or any(text.startswith(prefix) for prefix in prefixes)


def _has_labels(labels: Labels, required: tuple[tuple[str, str], ...]) -> bool:
    """Return whether each required (key, value) is among the labels. An empty value matches any value."""
    return all(key in labels and value in ("", labels[key]) for key, value in required)


def _labels(obj: Any) -> Labels:
    """Return the labels that the `labels` filter checks."""
    if type(obj) is Node:
        return obj.description.engine_labels if obj.description else {}
    if type(obj) is Task:
        return obj.service_labels
    return {} if type(obj) is Cluster else obj.spec.labels
