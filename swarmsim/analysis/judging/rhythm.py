"""Decides whether a periodic controller keeps its rhythm at a crash point (docs/reference/crash-point-rules.md).

Such a program has no end state, and an interruption shifts its cycle. So the last parts of the two runs are compared:
they must have the same changes, at the same intervals, and pass through the same states.
"""

from collections.abc import Collection, Iterator
from itertools import pairwise

from swarmsim.api.grouping import group_pairs
from swarmsim.api.values import Micros
from swarmsim.text import format_seconds, join_and
from swarmsim.trace.events import ContainerExited, ServiceChanged
from ..invariants.result import FinishedRun
from .effects import effects_of
from .end_state import FORCED, ROTATED, RUNS, UPDATE, Fact
from .generated_text import WILDCARD

#: A change is periodic if it comes at least this often, and goes on until the controller is stopped.
MIN_ROUNDS = 3
#: An interval may be longer or shorter by this factor.
TOLERANCE = 1.25
_COUNTERS = (FORCED, ROTATED, RUNS)


class Rhythm:
    """When the given facts took each of their values, in the run of a controller."""

    def __init__(self, run: FinishedRun, facts: Collection[Fact]) -> None:
        self.end: Micros = run.program.stopped_at
        self.jobs_stopped_late = [name for name, at in _stopped_jobs(run) if at > self.end // 2]
        #: The last time at which the facts took each combination of values.
        self.states: dict[frozenset[tuple[Fact, str]], Micros] = {}
        changes = [((effect.fact, ""), at) for at, effect in effects_of(run) if effect.fact in facts]
        state = {}
        for at, _, fact, value in run.end_state.writes:
            if fact in facts and fact.path == UPDATE:  # it follows the program's writes, after a time that varies
                self.states[frozenset([(fact, repr(value))])] = at
            elif fact in facts:
                state[fact] = "" if fact.path in _COUNTERS else repr(value)
                changes.append(((fact, state[fact]), at))
                self.states[frozenset(state.items())] = at
        self.times = {change: sorted(set(times)) for change, times in group_pairs(changes).items()}

    def is_periodic(self) -> bool:
        """Return whether the second half of the run has changes, and all of them are periodic."""
        late = {change: times for change, times in self.times.items() if times[-1] > self.end // 2}
        for (fact, _), times in late.items():
            # With a time in its name, an object that is left over looks like that of the current round.
            if WILDCARD in fact.noun or len(times) < MIN_ROUNDS:
                return False
            if self.end - times[-1] > TOLERANCE * max(_intervals(times, self.end // 2)):
                return False
        return bool(late)

    def follows(self, undisturbed: Rhythm) -> bool:
        """Compare the second half of a periodic run with an equally long time at the end of this run."""
        half = undisturbed.end // 2
        since = self.end - half
        for change, theirs in undisturbed.times.items():
            ours = self.times.get(change, [])
            count, wanted = sum(at > since for at in ours), sum(at > half for at in theirs)
            if not (count or wanted):
                continue
            if not wanted or len(ours) < 2 or abs(count - wanted) > 1:
                return False
            seen, usual = _intervals(ours, since), _intervals(theirs, half)
            if min(seen) < min(usual) / TOLERANCE or max(*seen, self.end - ours[-1]) > max(usual) * TOLERANCE:
                return False
        return all(state in undisturbed.states for state, at in self.states.items() if at > since)


def _intervals(times: list[Micros], since: Micros) -> list[Micros]:
    """Return the intervals that begin after `since`, or else the last one."""
    return [later - at for at, later in pairwise(times) if at > since or later == times[-1]]


def describe_stopped_jobs(run: FinishedRun) -> Iterator[str]:
    for name, times in group_pairs(_stopped_jobs(run)).items():
        yield f"the job {name} was stopped before its end at {join_and(list(map(format_seconds, times)), 3)}"


def _stopped_jobs(run: FinishedRun) -> Iterator[tuple[str, Micros]]:
    """Yield the service and the time for each container that was stopped although it would have ended for good."""
    is_job = {}
    for recorded in run.trace.of(ServiceChanged, ContainerExited):
        event = recorded.event
        if isinstance(event, ServiceChanged):
            is_job[event.service] = event.mode.endswith("job") or (event.ends_alone and event.condition != "any")
        elif event.why == "stopped" and is_job.get(event.service):
            yield event.service, recorded.at
