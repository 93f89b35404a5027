"""Defines the base class of the monitors that check whether something happens in time.

A busy leader may be late by any amount. A deadline therefore counts from the time at which the leader next becomes
idle, and is missed only if the leader is idle after it.
"""

from collections.abc import Hashable
from dataclasses import dataclass

from swarmsim.api.objects import Service, Task, Volume
from swarmsim.api.values import Micros
from ..time_limits import TIME_MARGIN
from .base import ObservedRun, RunMonitor


@dataclass(slots=True)
class Deadline:
    problem: tuple[str, str]  # the kind and the template of the violation
    subject: Task | Service | Volume
    allowed: Micros
    created_at: Micros
    node_id: str = ""  # the node whose agent must act
    counts_from: Micros = -1  # or -1 if it does not count yet


class DeadlineMonitor(RunMonitor):
    """A subclass adds to `deadlines` what it expects, and removes it when it happens."""

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self.deadlines: dict[Hashable, Deadline] = {}
        run.idle.watchers.append(self._check_deadlines)

    def applies(self, deadline: Deadline) -> bool:
        """Return whether the deadline can be met now. If not, it starts again later."""
        return deadline.created_at > self._idle.last_disruption

    def _check_deadlines(self) -> None:
        idle = self._idle
        last_disruption = idle.last_disruption
        for deadline in self.deadlines.values():
            if self._view.now <= last_disruption or not self.applies(deadline):
                deadline.counts_from = -1
                continue
            if deadline.counts_from <= max(last_disruption, -1):
                deadline.counts_from = max(self._view.now, deadline.created_at)
            if idle.idle_at > deadline.counts_from + deadline.allowed + TIME_MARGIN:
                subject = deadline.subject
                seconds = (idle.idle_at - deadline.created_at) / 1e6
                if isinstance(subject, Task):
                    self.report(*deadline.problem, subject, seconds=seconds)
                else:
                    name = {"service" if isinstance(subject, Service) else "volume": subject.name}
                    self.report(*deadline.problem, node=deadline.node_id, seconds=seconds, **name)
