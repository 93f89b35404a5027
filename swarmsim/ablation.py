"""Rules switched off, to see what each is for: the registry, and what stands in a rule's place.

    from swarmsim.ablation import RULES, without

    careless = without(Dispatcher, ["heartbeat-grace"])      # a class like Dispatcher, without that rule
    print(RULES["heartbeat-grace"].protects)

A scenario says `without: [heartbeat-grace]`. A rule is a method, or a value, of one class; here stands, for each that
can be switched off, a class that overrides it with what a program would do that had never heard of the rule. The
components have no switch: `node` makes each machine of `without(its class, the scenario's rules)`, which takes the
overrides of that class and of those that it derives from, and does the same with the machine's parts (`PARTS`).

A component of the user's (`swarmsim.components`) is such a class, too, and takes its place in the same way: wherever
a rule is named, a class may stand.

The rules of Raft are `raft.ablation`'s. The last ones here are *quirks*: not rules, but what SwarmKit does against its
own intentions, which upstream has mended or may mend. They are in force, as in the real one, until switched off.

For each there is a scenario in `scenarios/ablation` that shows it, and `tests/scenario/test_ablation.py` holds that the
same file does not show it with the rule in force.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any, NamedTuple, TypeVar, cast

from .api.objects import Service, Task
from .machine import Handler, Micros, Outbox
from .manager.component import STOP_ORDER
from .manager.dispatcher import Dispatcher
from .manager.manager import Manager
from .manager.orchestrator.event_loop import EventLoop
from .manager.orchestrator.global_service import GlobalOrchestrator
from .manager.orchestrator.job import JobsOrchestrator
from .manager.orchestrator.replicated import ReplicatedOrchestrator
from .manager.orchestrator.restart import DelayedStart, RestartSupervisor
from .manager.orchestrator.slot import Slot
from .manager.orchestrator.task import StoreChange
from .manager.orchestrator.task_reaper import TaskReaper
from .manager.orchestrator.update import Updater
from .manager.scheduler import Scheduler
from .manager.scheduler.node_set import NodeSet
from .manager.scheduler.placement import Placement
from .manager.scheduler.spread import SPREAD, Spread
from .manager.scheduler.suitable import Leaf
from .raft.ablation import RULES as RAFT_RULES
from .raft.ablation import Difference as RaftDifference
from .raft.raft import RawNode

T = TypeVar("T")

#: What differs from SwarmKit: a rule that is off, by its name, or a component, by its class.
Difference = str | type

#: The parts of a machine that are made by class, by the attribute that names the class.
PARTS: Mapping[type, tuple[str, ...]] = {
    EventLoop: ("restart_supervisor", "updater"),
    Scheduler: ("node_set", "spread", "placement"),
}

#: What a class may derive from to take its place.
REPLACEABLE: tuple[type, ...] = (
    Placement,
    RestartSupervisor,
    RawNode,
    Updater,
    ReplicatedOrchestrator,
    GlobalOrchestrator,
    JobsOrchestrator,
    TaskReaper,
    Scheduler,
    NodeSet,
    Spread,
    Dispatcher,
    Manager,
)


# -- orchestration --
class RestartsAtOnce(RestartSupervisor):
    def delay_of(self, task: Task) -> Micros:
        return 0


class OverlapsTasks(RestartSupervisor):
    """A successor starts when its delay is over, whether its predecessor has stopped or not."""

    def delay_start(
        self, old: Task | None, task_id: str, delay: Micros, now: Micros, cause: int, out: Outbox
    ) -> DelayedStart:
        return super().delay_start(None, task_id, delay, now, cause, out)


class RestartsForEver(RestartSupervisor):
    """Nothing is counted, so no number of attempts is ever used up."""

    def record(self, service: Service, key: Any, replacement: Task, created_at: Micros) -> None:
        return


class NumbersFromOne(ReplicatedOrchestrator):
    """New tasks take the first numbers, whoever has them."""

    def _additions(
        self, service: Service, live: dict[int, Slot], dead: dict[int, Slot], count: int, cause: int, out: Outbox
    ) -> list[StoreChange]:
        return super()._additions(service, {}, dead, count, cause, out)


class ReplacesAll(Updater):
    """Whatever changed of a service, all its tasks are outdated."""

    def _is_dirty(self, task: Task) -> bool:
        return True


class KeepsHistory(TaskReaper):
    def _limit(self, service: Service | None) -> int:
        return -1


# -- dispatcher --
class WaitsOnePeriod(Dispatcher):
    """A heartbeat is late when it is not there in time. Then no outcome is certain, so none is skipped."""

    def grace(self, period: Micros) -> Micros:
        return period


class WaitsNoLongerForUnknown(Dispatcher):
    def unknown_period(self, period: Micros) -> Micros:
        return period


class NeverOrphans(Dispatcher):
    def _await_orphaning(self, node_id: str, host: str, out: Outbox) -> None:
        self.down[node_id] = None


# -- scheduler --
class DecidesAtOnce(Scheduler):
    def _debounce(self, out: Outbox) -> Handler:
        return self._schedule(out)


class ForgivesNodes(NodeSet):
    def task_failed(self, task: Task, now: Micros) -> None:
        """Not remembered."""


# -- leadership --
class StopsNothing(Manager):
    """Of what only writes to the store; the services, which nodes talk to, end with their streams."""

    stop_order = ("dispatcher", "ca")


# -- quirks --
class StopsJobs(Manager):
    """github:moby/swarmkit#3295."""

    stop_order = (*STOP_ORDER, "jobs_orchestrator")


class Levels(Spread):
    """Each task of a batch goes to the node that ranks first at that moment."""

    def _on_leaf(self, leaf: Leaf, n: int) -> int:
        nodes = self._nodes_of(leaf)
        placed = 0
        while self._waiting and placed < n:
            passing = [node for node in nodes if self._passes(node)]
            if not passing:
                break
            self._put_on(leaf, min(passing, key=lambda node: node.rank), SPREAD)
            placed += 1
        return placed


class Rule(NamedTuple):
    """`override` is the class without it; `fails`, what then shows: a check, or what a scenario expects."""

    override: type
    where: str
    protects: str
    fails: str
    exact: bool = False  # without it healthy heartbeats may fail, so all must be sent
    quirk: bool = False

    @property
    def said(self) -> str:
        """What it is for, and where to read of it."""
        return f"{'quirk: ' if self.quirk else ''}{self.protects} ({self.where})"


CONVERGENCE = "convergence"

_OWN: dict[str, Rule] = {
    "restart-delay": Rule(
        RestartsAtOnce,
        "orchestrator/restart/restart.go",
        "a service that cannot run must not keep the whole cluster busy restarting it",
        "started",
    ),
    "stop-before-start": Rule(
        OverlapsTasks,
        "orchestrator/restart/restart.go DelayStart",
        "a slot must not run two containers when the old one is slow to stop",
        "running",
    ),
    "max-attempts": Rule(
        RestartsForEver,
        "orchestrator/restart/restart.go shouldRestart",
        "a task that keeps failing is restarted no more often than its restart policy allows",
        "started",
    ),
    "one-task-per-slot": Rule(
        NumbersFromOne,
        "orchestrator/replicated/services.go addTasks",
        "each slot has one task, so that a service has as many tasks as replicas",
        CONVERGENCE,
    ),
    "dirty-slots": Rule(
        ReplacesAll,
        "orchestrator/task.go IsTaskDirty",
        "an update must skip tasks that are already up to date, and must finish",
        "started",
    ),
    "history-limit": Rule(
        KeepsHistory,
        "orchestrator/taskreaper/task_reaper.go",
        "finished tasks must not fill the store, which every manager keeps in memory and in its snapshots",
        "tasks",
    ),
    "heartbeat-grace": Rule(
        WaitsOnePeriod,
        "dispatcher/nodes.go",
        "one late heartbeat must not cost a node its tasks",
        "state",
        exact=True,
    ),
    "unknown-grace": Rule(
        WaitsNoLongerForUnknown,
        "dispatcher/nodes.go AddUnknown",
        "a new leader must give nodes time to reconnect",
        "state",
    ),
    "orphaning": Rule(
        NeverOrphans,
        "dispatcher/dispatcher.go moveTasksToOrphaned",
        "tasks on a permanently lost node must eventually end and release their resources",
        "tasks",
    ),
    "debounce": Rule(
        DecidesAtOnce,
        "scheduler/scheduler.go commitDebounceGap",
        "tasks must not all go to the node that happens to be ready first",
        "running",
    ),
    "fault-penalty": Rule(
        ForgivesNodes,
        "scheduler/nodeinfo.go taskFailed",
        "a node where every task fails must not attract all new tasks just because it has the fewest",
        "started",
    ),
    "stop-on-demotion": Rule(
        StopsNothing,
        "manager/manager.go becomeFollower",
        "a manager that loses leadership must stop its leader-only components, or their work is done twice",
        CONVERGENCE,
    ),
    "jobs-outlive-leadership": Rule(
        StopsJobs,
        "manager/manager.go becomeFollower; github:moby/moby#53632",
        "the jobs orchestrator keeps running when leadership is lost, and runs twice when it is regained",
        "started",
        quirk=True,
    ),
    "unlevelled-batches": Rule(
        Levels,
        "scheduler/scheduler.go scheduleNTasksOnNodes",
        "a batch of tasks moves to the next node only if that node is strictly better, so load is not evened out",
        "running",
        quirk=True,
    ),
}

#: Every rule that can be switched off, by name.
RULES: dict[str, Rule] = {
    **{name: Rule(rule.override, rule.where, rule.protects, rule.breaks) for name, rule in RAFT_RULES.items()},
    **_OWN,
}


#: Rules whose loss does not show with SwarmKit's way of sending entries, and why not.
NOT_SHOWN: dict[str, str] = {
    "commit-new-only": "a leader replicates from where the logs differ, so its first entry overwrites all leftovers",
}


def place_of(override: type) -> type | None:
    """The class whose place it takes; None: it runs beside the others (`manager.orchestrator.beside`)."""
    return next((base for base in override.__mro__ if base in REPLACEABLE), None)


def without(kind: T, differences: Iterable[Difference]) -> T:
    """The class like `kind` that differs so, itself and in its parts; `kind` itself where none concerns it."""
    return cast(T, _without(cast(type, kind), tuple(dict.fromkeys(differences))))


@cache
def _without(kind: type, differences: tuple[Difference, ...]) -> type:
    overrides = [RULES[one].override if isinstance(one, str) else one for one in differences]
    places = [(override, place_of(override)) for override in overrides]
    bases = [override for override, place in places if place is not None and issubclass(kind, place)]
    parts: dict[str, Any] = {}
    for whole, attributes in PARTS.items():
        for attribute in attributes if issubclass(kind, whole) else ():
            part = getattr(kind, attribute)
            if _without(part, differences) is not part:
                parts[attribute] = _without(part, differences)
    if not bases and not parts:
        return kind
    if len(bases) == 1 and not parts and issubclass(bases[0], kind):
        return bases[0]
    if kind.__module__.startswith("swarmsim.raft."):
        parts["__slots__"] = ()
    return type(f"{kind.__name__}Without", (*bases, kind), parts)


def of_raft(differences: Iterable[Difference]) -> tuple[RaftDifference, ...]:
    """Those of them that concern Raft."""
    return tuple(
        [one for one in differences if (one in RAFT_RULES if isinstance(one, str) else issubclass(one, RawNode))]
    )


def must_be_exact(differences: Iterable[Difference]) -> bool:
    """Must every heartbeat be sent, for the healthy ones may fail?"""
    return any(
        RULES[one].exact if isinstance(one, str) else issubclass(one, RawNode | Dispatcher) for one in differences
    )


__all__ = [
    "NOT_SHOWN",
    "PARTS",
    "REPLACEABLE",
    "RULES",
    "Difference",
    "Rule",
    "must_be_exact",
    "of_raft",
    "place_of",
    "without",
]
