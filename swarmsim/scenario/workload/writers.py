"""Decides why two containers of a service write the same data, and whether that is an error.

`plan`, `survive` and the check *harm* ask here. `analysis/history/writers.py` finds the overlaps in a run.
"""

from enum import Enum, auto
from typing import NamedTuple

from ..compose.findings import WorkloadRole
from .facts import ServiceFacts
from .roles import ServiceRole, roles

_DOUBT = "Its role is a guess. If two must not write at once, write x-sim: {role: stateful}."


class WriterCause(Enum):
    START_FIRST = auto()  # an update starts the new container before it stops the old one
    REPLICAS = auto()  # two replicas run on one node
    SLOW_STOP = auto()  # the old container has outlasted the minute for which Swarm waits
    LONG_GRACE = auto()  # its grace period would let it, but no run has shown that
    STALE = auto()  # the old container still runs on a node that the managers have given up


class WriterRisk(NamedTuple):
    cause: WriterCause
    role: ServiceRole

    @property
    def is_severe(self) -> bool:
        """Whether the stack file itself brings the two writers about."""
        return self.cause not in (WriterCause.LONG_GRACE, WriterCause.STALE)

    @property
    def doubt(self) -> str:
        """Why a second writer may do no harm, and the key that would settle it. Complete sentences, or ""."""
        return "" if self.role.needs_one_writer else _DOUBT

    @property
    def is_error(self) -> bool:
        return self.is_severe and not self.doubt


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


def cause_of_overlap(*, starts_first: bool, are_replicas: bool, outlasted_wait: bool) -> WriterCause:
    """Return why two containers ran at once. `starts_first` says that an update with that order was in progress."""
    if starts_first:
        return WriterCause.START_FIRST
    if are_replicas:
        return WriterCause.REPLICAS
    return WriterCause.SLOW_STOP if outlasted_wait else WriterCause.STALE
