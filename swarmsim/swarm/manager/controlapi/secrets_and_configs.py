"""Serves the control API's requests for secrets and configs, which differ only in messages and size limits.

Follows SwarmKit's manager/controlapi/secret.go and config.go.
"""

from dataclasses import replace
from typing import Any

from swarmsim.api import messages as m
from swarmsim.api.ids import by_id, new_id
from swarmsim.api.objects import Secret, Service
from swarmsim.api.specs import ConfigSpec, SecretSpec
from swarmsim.errors import ApiError
from swarmsim.machine import Outbox
from swarmsim.swarm.store.memory_store import MemoryStore
from swarmsim.swarm.store.transaction import NameConflictError
from ..validation import CONFIGS, SECRETS, FileRules, check_file_spec
from .lookup import PendingResponse, RequestHandlers, find, invalid_argument, refetch

Spec = SecretSpec | ConfigSpec


class SecretsAndConfigsApi:
    def __init__(self, store: MemoryStore) -> None:
        self.store = store
        self.serve: RequestHandlers = {
            m.CreateSecret: lambda r, out: self._create(SECRETS, r.spec, out),
            m.CreateConfig: lambda r, out: self._create(CONFIGS, r.spec, out),
            m.UpdateSecret: lambda r, out: self._update(SECRETS, r.secret_id, r.version, r.spec, out),
            m.UpdateConfig: lambda r, out: self._update(CONFIGS, r.config_id, r.version, r.spec, out),
            m.RemoveSecret: lambda r, out: self._remove(SECRETS, r.secret_id, out),
            m.RemoveConfig: lambda r, out: self._remove(CONFIGS, r.config_id, out),
        }

    def _create(self, rules: FileRules, spec: Spec | None, out: Outbox) -> PendingResponse:
        if spec is None:
            raise invalid_argument()
        check_file_spec(rules, spec)
        id = new_id(out.rng)

        def change(tx: Any) -> Any:
            try:
                return without_data(tx.create(rules.kind(id, spec)))
            except NameConflictError:
                raise ApiError("AlreadyExists", f"{rules.noun} {spec.name} already exists") from None

        return (yield out.update(change))

    def _update(
        self, rules: FileRules, target: str, version: int | None, spec: Spec | None, out: Outbox
    ) -> PendingResponse:
        """Update the labels, which are the only mutable field. The request may omit the data."""
        if not target or version is None or spec is None:
            raise invalid_argument()
        existing: Any = find(self.store, rules.kind, target)

        def change(tx: Any) -> Any:
            current: Any = refetch(tx, rules.kind, existing.id, target)
            if spec.name != current.name or (spec.data and spec.data != current.spec.data):
                raise invalid_argument("only updates to Labels are allowed")
            written = current.evolve(spec=replace(current.spec, labels=spec.labels), version=version)
            return without_data(tx.update(written))

        return (yield out.update(change))

    def _remove(self, rules: FileRules, target: str, out: Outbox) -> PendingResponse:
        if not target:
            raise invalid_argument(f"{rules.noun} ID must be provided")
        existing: Any = find(self.store, rules.kind, target)

        def change(tx: Any) -> None:
            # Raises if the object was deleted in the meantime.
            refetch(tx, rules.kind, existing.id, target)
            _check_unused(rules, existing.name, tx)
            tx.delete(rules.kind, existing.id)

        return (yield out.update(change))


def without_data(obj: Any) -> Any:
    """Return the object as clients see it: a secret without its data, or any other object unchanged (secret.go)."""
    return obj.evolve(spec=replace(obj.spec, data=b"")) if isinstance(obj, Secret) else obj


def _check_unused(rules: FileRules, name: str, tx: Any) -> None:
    users = [s.name for s in by_id(tx.all(Service)) if name in _references(rules, s)]
    if users:
        noun = "service" if len(users) == 1 else "services"
        raise invalid_argument(f"{rules.noun} '{name}' is in use by the following {noun}: {', '.join(users)}")


def _references(rules: FileRules, service: Service) -> list[str]:
    container = service.spec.task.container
    references = container.secrets if rules is SECRETS else container.configs
    return [r.name for r in references]
