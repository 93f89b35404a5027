"""A run that is looked at while it goes on, and ends as soon as anything is wrong that nothing can mend."""

from __future__ import annotations

from ..checks import RaftSafety, TaskTransitions
from ..checks.verdict import listen
from ..scenario.loader import Scenario
from ..trace.recorder import Recorded
from .conduct import Conduct
from .elections import Elections
from .roles import Roles
from .timers import Timers
from .troubles import Troubles


class Observer:
    def __init__(self, scenario: Scenario) -> None:
        self.wrong_event = 0  # the seq of the first at which anything was
        troubles = Troubles()
        swarm = () if scenario.cluster.only else (Conduct(troubles), Roles(troubles), Timers(troubles))
        self._judges = (*swarm, Elections(scenario.cluster))
        self._checks = (RaftSafety(), TaskTransitions())
        self._hears = listen([*self._judges, *self._checks, troubles])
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
