"""A run that is looked at while it goes on, and ends as soon as anything is wrong that nothing can mend."""

from __future__ import annotations

from ..ablation import place_of
from ..checks import RaftSafety, TaskTransitions
from ..checks.verdict import listen
from ..manager.orchestrator.restart import RestartSupervisor
from ..manager.scheduler import Scheduler
from ..manager.scheduler.placement import Placement
from ..manager.scheduler.spread import Spread
from ..scenario.loader import Scenario
from ..store.chronicle import Chronicle
from ..trace.recorder import Recorded
from .allocation import Allocation
from .conduct import Conduct
from .elections import Elections
from .placement import Placements
from .recovery import Recovery
from .refusals import Refusals
from .restarts import Restarts
from .roles import Roles
from .stored import Stored
from .timers import Timers
from .troubles import Troubles
from .updates import Updates
from .volumes import Volumes


class Observer:
    def __init__(self, scenario: Scenario, chronicle: Chronicle) -> None:
        self.wrong_event = 0  # the seq of the first at which anything was
        troubles, stored = Troubles(), Stored(chronicle)
        spreads = not any(issubclass(own, Placement | Spread | Scheduler) for own in scenario.components)
        counts = spreads and "unlevelled-batches" not in scenario.without
        moves = any(place_of(own) is None for own in scenario.components)
        by_policy = not moves and not any(issubclass(own, RestartSupervisor) for own in scenario.components)
        ranks = not any(issubclass(own, Placement) for own in scenario.components)
        conduct = Conduct(troubles, stored, moves, ranks)
        of_swarm = (conduct, Roles(troubles), Timers(troubles), Recovery(stored, troubles))
        of_services = (*(() if moves else (Updates(stored, troubles),)), Restarts(stored, by_policy))
        of_objects = (Allocation(stored), Volumes(stored), Refusals(counts))
        listeners = (
            *(() if scenario.cluster.only else (*of_swarm, *of_services, *of_objects)),
            Elections(scenario.cluster),
        )
        self._judges = (*listeners, Placements(stored, spreads))
        self._checks = (RaftSafety(), TaskTransitions())
        self._hears = listen([stored, *listeners, *self._checks, troubles])
        self._finds = [*(judge.found for judge in self._judges), *(check.violations for check in self._checks)]

    def hear(self, recorded: Recorded) -> bool:
        """Was anything wrong so far?"""
        for handler in self._hears.get(type(recorded.event), ()):
            handler(recorded)
        if not self.wrong_event and any(self._finds):
            self.wrong_event = recorded.seq
        return self.wrong_event > 0

    def found(self) -> tuple[str, ...]:
        broken = [f"{check.name}: {check.violations[0].said(check.name)}" for check in self._checks if check.violations]
        return (*broken, *(text for judge in self._judges for text in judge.found))


__all__ = ["Observer"]
