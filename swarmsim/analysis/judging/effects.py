"""Finds the effects of the user's logic that need not show in the end state, such as a restart.

An effect that comes less often than in the undisturbed run is a difference. Coming twice is not, because no logic can
both cause an effect and record it in one step.
"""

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from swarmsim.api.states import Availability, TaskState
from swarmsim.api.values import Micros
from swarmsim.text import count_of
from swarmsim.trace.events import ClusterChanged, StepSent, TaskChanged
from ..invariants.result import FinishedRun
from .end_state import AVAILABILITY, EXISTS, FORCED, PROGRAM, REPLICAS, ROTATED, EndState, Fact
from .generated_text import WILDCARD

RESTARTED, STOPPED_TASK, DRAINED = "restarted {}", "stopped a task of {}", "drained {}"
CREATED, REMOVED = "created {}", "removed {}"
_BY_CHANGE = {
    (EXISTS, True): CREATED,
    (REPLICAS, 0): "scaled {} to 0",
    (AVAILABILITY, Availability.DRAIN): DRAINED,
}


class SideEffect(NamedTuple):
    writer: str
    subject: str
    name: str
    template: str
    is_new_slot: bool = False  # counts the slots in which tasks were stopped, so that one cannot stand in for another

    @property
    def text(self) -> str:
        return self.template.format(self.name)

    @property
    def fact(self) -> Fact:
        return Fact(self.subject, self.name, FORCED if self.template == RESTARTED else ("effect", self.template))


def effects_of(run: FinishedRun) -> list[tuple[Micros, SideEffect]]:
    effects = [*_on_specs(run.end_state), *_on_tasks(run)]
    for commit in run.trace.of(ClusterChanged):
        effects.append((commit.at, SideEffect(run.end_state.writer_of(commit), "swarm", "the swarm", "updated {}")))
    return [(at, effect) for at, effect in effects if effect.writer in run.end_state.logic]


def _on_specs(state: EndState) -> Iterator[tuple[Micros, SideEffect]]:
    for at, writer, fact, value in state.main_writes():
        # Writing the time into a variable or a container's label is another way to restart tasks.
        is_stamp = fact.path[0] == "task" and WILDCARD in repr(value)
        if fact.path == FORCED or is_stamp:
            yield at, SideEffect(writer, fact.subject, fact.name, RESTARTED)
        elif fact.path == ROTATED:
            yield at, SideEffect(writer, fact.subject, "the swarm", "rotated the root certificate of {}")
        elif (fact.subject, fact.path, value) == ("service", EXISTS, None):
            yield at, SideEffect(writer, fact.subject, fact.name, REMOVED)
        elif isinstance(value, int) and (fact.path, value) in _BY_CHANGE:
            yield at, SideEffect(writer, fact.subject, fact.name, _BY_CHANGE[fact.path, value])


def _on_tasks(run: FinishedRun) -> Iterator[tuple[Micros, SideEffect]]:
    """Yield the tasks that were shut down in the store, and those whose container a program has stopped."""
    stopped, slots = set(), set()
    for recorded in run.trace.of(TaskChanged, StepSent):
        event = recorded.event
        if isinstance(event, StepSent):
            if run.program and recorded.seq in run.program.requests and event.verb == "api" and event.stops:
                service = event.target.split()[-1].partition(".")[0]  # the target ends with the container's name
                yield recorded.at, SideEffect(PROGRAM, "service", service, STOPPED_TASK)
        elif (event.desired > TaskState.RUNNING or event.action == "REMOVE") and event.task not in stopped:
            stopped.add(event.task)
            effect = SideEffect(run.end_state.writer_of(recorded), "service", event.service, STOPPED_TASK)
            yield recorded.at, effect
            if (effect, event.name) not in slots:
                slots.add((effect, event.name))
                yield recorded.at, effect._replace(is_new_slot=True)


def differing_effects(ours: Counter[SideEffect], theirs: Counter[SideEffect]) -> Iterator[tuple[SideEffect, str]]:
    """Describe the effects that are missing, and the restarts and removals that a repetition does not explain."""
    for effect in theirs | ours:
        count, wanted = ours[effect], theirs[effect]
        is_excessive = effect.template in (RESTARTED, REMOVED) and count > 2 * wanted
        if effect.template == REMOVED and effect._replace(template=CREATED) in theirs:
            is_excessive = False  # to start over, the logic may remove what it has created
        if not count:
            yield effect, f"{effect.writer} has never {effect.text}"
        elif count < wanted or is_excessive:
            how_often = f"in {count_of(count, 'slot')}" if effect.is_new_slot else count_of(count, "time")
            yield effect, f"{effect.writer} has {effect.text} {how_often} instead of {wanted}"
