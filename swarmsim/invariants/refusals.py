"""What a refusal owes to who reads it: SwarmKit's code of the error, and the right number of unsuitable nodes."""

from __future__ import annotations

import re

from ..history.traffic import service_of
from ..manager.scheduler.spread import ONLY
from ..trace.events import StepAnswered, TaskNotPlaced, TaskPlaced
from ..trace.recorder import Recorded
from .monitor import Monitor

#: Programs go by the code. Of SwarmKit manager/controlapi; a plain error has the code Unknown.
CODES = {
    "Unknown": r"constraint expected one operator|(key|value) '.*' is invalid|update out of sequence",
    "InvalidArgument": r"invalid (cpu|memory) value|port '\d+' is already in use",
    "FailedPrecondition": r"network \S+ is in use by|volume is still in use|service \S+ does not have a previous spec"
    r"|attempting to demote the last manager|can't remove member from the raft"
    r"|node \S+ is (not down|a cluster manager)",
}

# Situations.
REFUSED = "the managers refuse a command"
LAST_NODE_FILLED = "two tasks of one batch compete for a node"


class Refusals(Monitor):
    """`counts`: the scheduler asks nodes in SwarmKit's order."""

    situations: tuple[str, ...] = (REFUSED, LAST_NODE_FILLED)

    def __init__(self, counts: bool) -> None:
        super().__init__()
        self._placed: list[TaskPlaced] = []  # in the latest pass
        self._at = -1
        self.handlers = {StepAnswered: self._answered}
        self.situations = self.situations if counts else (REFUSED,)
        if counts:
            self.handlers = {**self.handlers, TaskPlaced: self._task_placed, TaskNotPlaced: self._not_placed}

    def _answered(self, recorded: Recorded) -> None:
        e: StepAnswered = recorded.event
        said = re.search(r"code = (\w+) desc = (.*)", e.error)
        self.reach(REFUSED, when=said)
        for code, texts in CODES.items():
            if said is not None and said[1] != code and re.match(texts, said[2]):
                template = "`{verb}` was refused with the code {got}, not {code}: {error}"
                self.report("wrong-error-code", template, verb=e.verb, got=said[1], code=code, error=said[2])

    def _task_placed(self, recorded: Recorded) -> None:
        if recorded.at != self._at:
            self._placed, self._at = [], recorded.at
        self._placed.append(recorded.event)

    def _not_placed(self, recorded: Recorded) -> None:
        """The counts begin anew whenever a node passes the filters (pipeline.go `Process`).

        So after one task has filled the only node that fitted, that node counts, and those that came after it.
        """
        e: TaskNotPlaced = recorded.event
        if "max replicas" in e.explanation:  # said without a number
            return
        counted, refused = sum(map(int, re.findall(r"(\d+) node", e.explanation))), sum(n for _, n, _ in e.refusals)
        if not e.asked_last:
            wrong = counted != refused
        else:
            service = service_of(e.name)
            placed = [one for one in self._placed if self._at == recorded.at and service_of(one.name) == service]
            alone = len(placed) == 1 and placed[0].why == ONLY and not placed[0].service_tasks
            self.reach(LAST_NODE_FILLED, when=placed)
            wrong = alone and counted == 1 and placed[0].node != e.asked_last
        if wrong:
            template = "`no suitable node` of {name} counts {counted} of the {refused} nodes that were refused"
            about = {"service": service_of(e.name), "task": e.task, "name": e.name}
            self.report("wrong-node-count", template, counted=counted, refused=refused, **about)


__all__ = ["Refusals"]
