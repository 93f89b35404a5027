"""Runs an invariant that a user has written, and turns its first violation into a verdict."""

import sys
import traceback
from collections.abc import Callable, Iterable
from typing import Any

from swarmsim.api.values import Micros
from swarmsim.components.invariant import Invariant, InvariantAnswer, Swarm
from swarmsim.errors import ComponentError
from swarmsim.scenario.loader import Scenario
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from swarmsim.world.cluster import Cluster
from ..checks.verdict import FAIL, PASS, UNKNOWN, Broken, Verdict
from ..checks.violation import Violation, violation

_WRITES = (events.TaskChanged, events.ServiceChanged, events.NodeChanged, events.ObjectChanged, events.ClusterChanged)


class UserInvariantRunner:
    def __init__(self, kind: type[Invariant], scenario: Scenario, cluster: Cluster) -> None:
        self._scenario = scenario
        self._services: dict[str, str] = {}  # full name or name in the stack file -> full name
        # The service names that the invariant has asked about.
        self._queried_services: dict[str, None] = {}
        self.kind = kind
        self._name = kind.__name__
        self._invariant = kind()
        self._cluster = cluster
        self._has_on_event = kind.on_event is not Invariant.on_event
        self._has_check = kind.check is not Invariant.check
        self._skipped_end = False
        self._index = -1  # the Raft index of the last commit that was checked
        self._violation: Violation | None = None
        declared = self._invariant.situations
        self._reached = dict.fromkeys([declared] if isinstance(declared, str) else declared, 0)

    def on_event(self, recorded: Recorded) -> None:
        """Call the invariant's `on_event`, and its `check` once per commit and at each container start or exit."""
        event = recorded.event
        if isinstance(event, events.ServiceChanged):
            self._services[event.service] = event.service
            self._services.setdefault(self._scenario.stack.short_name(event.service), event.service)
        if self._has_on_event:
            self._call_hook(self._invariant.on_event, recorded.at, recorded.seq, event)
        if isinstance(event, _WRITES):
            is_due = event.index != self._index
            self._index = event.index
        else:
            is_due = isinstance(event, events.ContainerStarted | events.ContainerExited)
        if is_due and self._has_check:
            self._call_hook(self._invariant.check, recorded.at, recorded.seq)

    def finish(self, at: Micros, is_complete: bool) -> None:
        """Call `at_end`, unless `is_complete` is False because another violation ended the run early."""
        if is_complete:
            self._call_hook(self._invariant.at_end, at, 0)
        else:
            self._skipped_end = type(self._invariant).at_end is not Invariant.at_end

    def verdict(self) -> Verdict:
        problem = self._violation
        if problem is None and self._skipped_end:
            return Verdict(self._name, UNKNOWN, "another violation ended the run before `at_end` could be called")
        if (reason := self.why_untested()) and not self._scenario.cluster.only:
            return Verdict(self._name, UNKNOWN, reason)
        if problem is None:
            return Verdict(self._name, PASS, "held throughout")
        broken = (Broken(problem.at, problem.cause, self._name, problem.facts["text"]),) if problem.cause else ()
        seen = broken[0].describe(self._name) if broken else f"{problem.facts['text']} at the end of the run"
        return Verdict(self._name, FAIL, seen, broken=broken, at=problem.at, violations=(problem,))

    def why_untested(self) -> str:
        """Return the reason if the invariant held but asked about a service that the run never has."""
        known = {*self._services, *self._scenario.services}
        unknown = [name for name in self._queried_services if name not in known]
        if self._violation is not None or not unknown:
            return ""
        return f"it asks about the service `{unknown[0]}`, which this run never has"

    def situations(self) -> dict[str, int]:
        return {f"{self._name}: {situation}": count for situation, count in self._reached.items()}

    def _reach(self, situation: str) -> None:
        if situation not in self._reached:
            raise ValueError(f"{situation!r} is not one of {self._name}.situations; add it there")
        self._reached[situation] += 1

    def _full_name(self, service: str) -> str:
        self._queried_services[service] = None
        return self._services.get(service, service)

    def _call_hook(self, method: Callable[..., InvariantAnswer], at: Micros, cause: int, *arguments: Any) -> None:
        """Call a method of the invariant, and record a violation if it returns a message or fails an assertion."""
        if self._violation is not None:
            return
        cluster = self._cluster
        swarm = Swarm(at, cluster.leader(), cluster.store(), cluster.containers, self._full_name, self._reach)
        try:
            text = _message(method, method(*arguments, swarm))
        except _assertion_errors() as error:
            first_line = str(error).partition("\n")[0]
            text = first_line or traceback.extract_tb(error.__traceback__)[-1].line or "assert failed"
        if text:
            self._violation = violation(self._name, "{name}: {text}", name=self._name, text=text, at=at, cause=cause)


def _assertion_errors() -> tuple[type[BaseException], ...]:
    """Return the exceptions that a failed assertion raises. `pytest.fail` and `pytest.raises` use their own."""
    pytest = sys.modules.get("pytest")
    return (AssertionError,) if pytest is None else (AssertionError, pytest.fail.Exception)


def _message(method: Callable[..., InvariantAnswer], answer: object) -> str:
    """Return the first message in a hook's return value, or "" if the invariant holds."""
    if answer is None or isinstance(answer, bool):
        return f"`{method.__name__}` returned False" if answer is False else ""
    if isinstance(answer, str):
        return answer
    if isinstance(answer, Iterable):
        return next(filter(None, (_message(method, item) for item in answer)), "")
    raise ComponentError.at(method, f"`{method.__name__}` returned {answer!r}; return None, True, False or a message")
