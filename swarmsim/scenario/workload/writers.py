"""Decides why two containers write the same data, and whether that is harm.

`plan`, `survive` and the check *harm* ask here. `analysis/history/writers.py` finds the overlaps in a run.
"""

from enum import Enum, auto
from typing import NamedTuple

from swarmsim.api.findings import WorkloadRole
from .data_layout import data_layout
from .facts import ServiceFacts
from .roles import ServiceRole, roles
from .storage import Worth, data_mounts, share_files

_DOUBT = (
    "Its role is a guess. If two must not write at once, write x-sim: {role: stateful}. "
    "Otherwise write x-sim: {role: stateless}."
)


class WriterCause(Enum):
    START_FIRST = auto()  # an update starts the new container before it stops the old one
    REPLICAS = auto()  # two replicas run on one node
    SLOW_STOP = auto()  # the old container has outlasted the minute for which Swarm waits
    LONG_GRACE = auto()  # its grace period would let it, but no run has shown that
    SECOND_SERVICE = auto()  # another service, or this one under its former name, writes the same files
    STALE = auto()  # the old container still runs on a node that the managers have given up


class WriterRisk(NamedTuple):
    cause: WriterCause
    facts: ServiceFacts

    @property
    def role(self) -> ServiceRole:
        return roles(self.facts.scenario)[self.facts.name]

    @property
    def doubt(self) -> str:
        """Why a second writer may do no harm, and the key that would settle it. Complete sentences, or ""."""
        return "" if self.role.needs_one_writer else _DOUBT

    @property
    def is_harm(self) -> bool:
        """With a `doubt`, that rests on one guess. Containers that always share files, or a cache, have no harm."""
        role = self.role
        is_cache = role.store == "cache" and not role.persists
        if self.cause is WriterCause.LONG_GRACE or (self.cause is WriterCause.STALE and is_cache):
            return False
        if role.needs_one_writer:
            return True
        facts, own = self.facts, data_mounts(self.facts.container)
        others = (spec.task.container for name, spec in facts.scenario.services.items() if name != facts.name)
        is_shared = any(share_files(own, data_mounts(other)) for other in others)
        if facts.size > 1 or (is_shared and self.cause is not WriterCause.SECOND_SERVICE):
            return False
        return any(folder.worth is Worth.IMPORTANT for folder in data_layout(facts.scenario, facts.name).folders)


def are_rival_stores(own: ServiceFacts, other: ServiceFacts) -> bool:
    """Return whether two services must not write the same files: they are databases, or run the same store."""
    first, second = (roles(facts.scenario)[facts.name] for facts in (own, other))
    are_stores = all(role.store or role.embeds_database for role in (first, second))
    return first.store == second.store == "database" or (are_stores and own.image == other.image)


def minds_two_writers(role: ServiceRole) -> bool:
    return role.role is not WorkloadRole.JOB and not role.may_run_twice


def needs_single_writer(facts: ServiceFacts, source: str) -> bool:
    """Return whether a second writer of this volume or path may matter. It does not for logs beside the data."""
    is_beside_data = bool(facts.data_mounts) and source in set(facts.local_data) - set(facts.data_sources)
    return minds_two_writers(roles(facts.scenario)[facts.name]) and not is_beside_data


def can_have_two_writers(facts: ServiceFacts, role: ServiceRole) -> bool:
    """Return whether the file lets a second container open data that is known to need a single writer."""
    if not (role.needs_one_writer and minds_two_writers(role) and facts.data_mounts):
        return False
    if not facts.data_sources:  # on shared storage, the nodes do not matter
        return facts.starts_first and facts.replicas == 1 and facts.capacity != 1
    has_replicas = (facts.replicas or 0) > 1 and not facts.has_data_per_slot
    return (facts.starts_first or has_replicas) and facts.capacity != len(facts.eligible)
