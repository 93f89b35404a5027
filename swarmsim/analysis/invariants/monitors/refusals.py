"""Checks the content of refusals: an error has SwarmKit's code, and `no suitable node` counts nodes correctly."""

import re
from typing import ClassVar

from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.objects import Node
from swarmsim.swarm.manager.scheduler.spread import REASON_ONLY_NODE
from swarmsim.trace.events import StepAnswered, TaskNotPlaced, TaskPlaced
from swarmsim.trace.recorder import Recorded
from ..fit import DEFAULT_PLACEMENT
from .base import ObservedRun, RunMonitor

#: Error code -> the messages that have it in SwarmKit's manager/controlapi. A plain error has the code Unknown.
#: The codes matter because client programs depend on them.
MESSAGES_BY_CODE = {
    "Unknown": r"constraint expected one operator|(key|value) '.*' is invalid|update out of sequence",
    "InvalidArgument": r"invalid (cpu|memory) value|port '\d+' is already in use",
    "FailedPrecondition": r"network \S+ is in use by|volume is still in use|service \S+ does not have a previous spec"
    r"|attempting to demote the last manager|can't remove member from the raft"
    r"|node \S+ is (not down|a cluster manager)",
}

REFUSED = "the managers refuse a command"
LAST_NODE_FILLED = "two tasks of one batch compete for a node"


class RefusalMonitor(RunMonitor):
    """A monitor of error messages."""

    kinds: ClassVar[dict[str, str]] = {
        "wrong-error-code": "An error's code differs from SwarmKit's.",
        "wrong-node-count": "`no suitable node` counts the wrong number of nodes.",
    }

    situations: tuple[str, ...] = (REFUSED, LAST_NODE_FILLED)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._node_removed_at = -1
        run.view.watchers[Node].append(self._on_node)
        self._placed: list[TaskPlaced] = []  # in the scheduler's latest pass
        self._placed_at = -1  # the time of that pass
        self.handlers = {StepAnswered: self._on_step_answered}
        if self._scope.checks("wrong-node-count") and "unlevelled-batches" not in run.scenario.without:
            self.handlers |= {TaskPlaced: self._on_task_placed, TaskNotPlaced: self._on_task_not_placed}
        else:
            self.situations = (REFUSED,)

    def _on_node(self, old: Node | None, new: Node | None) -> None:
        if new is None:
            self._node_removed_at = self._view.now

    def _on_step_answered(self, recorded: Recorded) -> None:
        e: StepAnswered = recorded.event
        match = re.search(r"code = (\w+) desc = (.*)", e.error)
        self.reach(REFUSED, when=match)
        if match is None:
            return
        got, message = match.groups()
        for code, pattern in MESSAGES_BY_CODE.items():
            if got != code and re.match(pattern, message):
                template = "`{verb}` was refused with the code {got}, not {code}: {error}"
                self.report("wrong-error-code", template, verb=e.verb, got=got, code=code, error=message)

    def _on_task_placed(self, recorded: Recorded) -> None:
        if recorded.at != self._placed_at:
            self._placed = []
            self._placed_at = recorded.at
        self._placed.append(recorded.event)

    def _on_task_not_placed(self, recorded: Recorded) -> None:
        """Check the number of nodes in a `no suitable node` message.

        The counts are reset whenever a node passes the filters (pipeline.go `Process`). So after one task has filled
        the only node that fitted, the message counts that node and those that came after it.
        """
        e: TaskNotPlaced = recorded.event
        if "max replicas" in e.explanation:  # this message has no count
            return
        counted = sum(map(int, re.findall(r"(\d+) node", e.explanation)))  # as in `insufficient resources on 2 nodes`
        refused = sum(count for _, count, _ in e.refusals)
        if self._node_removed_at <= self._idle.idle_at:
            refused = min(refused, len(self._view.nodes))
        # `asked_last` is set if other tasks of the batch were placed, which resets the counts.
        if not e.asked_last:
            is_miscounted = counted != refused
        else:
            service = service_of(e.name)
            same_pass = self._placed if self._placed_at == recorded.at else []
            placed = [event for event in same_pass if service_of(event.name) == service]
            had_one_choice = len(placed) == 1 and placed[0].why == REASON_ONLY_NODE and not placed[0].service_tasks
            self.reach(LAST_NODE_FILLED, when=placed)
            is_miscounted = had_one_choice and counted == 1 and placed[0].node != e.asked_last
            task = self._view.tasks.get(e.task)
            # Without preferences, a batch ends with a refusal, so the message has at least that one.
            if task is not None and not (task.spec.placement or DEFAULT_PLACEMENT).preferences and not counted:
                is_miscounted = True
        if is_miscounted:
            template = "`no suitable node` of {name} counts {counted} of the {refused} nodes that were refused"
            facts = {"service": service_of(e.name), "task": e.task, "name": e.name}
            self.report("wrong-node-count", template, counted=counted, refused=refused, **facts)
