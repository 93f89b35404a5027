"""Disables individual rules of Raft and SwarmKit, to show what each rule is for.

    from swarmsim.swarm.ablation import RULES, without

    modified = without(Dispatcher, ["heartbeat-grace"])      # a subclass of Dispatcher without that rule
    print(RULES["heartbeat-grace"].protects)

A scenario disables a rule with `without: [heartbeat-grace]`. Each rule is a method or attribute of one class, and this
module has a subclass that overrides it with naive behaviour. The protocol code therefore needs no flags. Instead, the
`node` package creates each machine from `without(machine_class, disabled_rules)`, which mixes in the overrides for
that class and its base classes, and does the same for the machine's parts (`PARTS`).

A user's component (`swarmsim.components`) is also such a subclass, so a class can be passed instead of a rule name.

Raft's rules are in `raft.ablation`. The last entries here are *quirks*: unintended behaviours of SwarmKit that upstream
has fixed or may fix. As in real SwarmKit, they apply unless they are disabled.

Each rule has a scenario in `scenarios/ablation` that fails without it. `tests/scenario/test_ablation.py` checks that
the same scenario does not show the failure when the rule is enabled.
"""

from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any, NamedTuple, cast

from swarmsim.api.objects import Service, Task
from swarmsim.machine import Handler, Micros, Outbox
from .manager.component import STOP_ORDER
from .manager.dispatcher import Dispatcher
from .manager.manager import Manager
from .manager.orchestrator.event_loop import EventLoop
from .manager.orchestrator.global_service import GlobalOrchestrator
from .manager.orchestrator.job import JobsOrchestrator
from .manager.orchestrator.replicated import ReplicatedOrchestrator
from .manager.orchestrator.restart import DelayedStart, RestartSupervisor
from .manager.orchestrator.signals import Work
from .manager.orchestrator.slot import Slot
from .manager.orchestrator.task import StoreChange, is_global
from .manager.orchestrator.task_reaper import TaskReaper
from .manager.orchestrator.update import Updater
from .manager.scheduler import Scheduler
from .manager.scheduler.node_set import NodeSet
from .manager.scheduler.placement import Placement
from .manager.scheduler.shared_tree import Leaf
from .manager.scheduler.spread import REASON_SPREAD, Spread
from .raft.ablation import RULES as RAFT_RULES
from .raft.ablation import Difference as RaftDifference
from .raft.raft import RawNode

#: A difference from SwarmKit: the name of a disabled rule, or the class of a user's component.
Difference = str | type

#: For each machine class, the attributes that hold the classes of its replaceable parts.
PARTS: Mapping[type, tuple[str, ...]] = {
    EventLoop: ("restart_supervisor", "updater"),
    Scheduler: ("node_set", "spread", "placement"),
}

#: The classes that can be replaced by a subclass.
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
class RestartsImmediately(RestartSupervisor):
    def delay_of(self, task: Task) -> Micros:
        return 0


class OverlapsTasks(RestartSupervisor):
    """A supervisor that starts a replacement after the restart delay, even if the old task is still running."""

    def delay_start(
        self, old: Task | None, task_id: str, delay: Micros, now: Micros, cause: int, out: Outbox
    ) -> DelayedStart:
        return super().delay_start(None, task_id, delay, now, cause, out)


class RestartsForever(RestartSupervisor):
    """A supervisor that does not count restarts, so `max_attempts` is never reached."""

    def record(self, service: Service, key: Any, replacement: Task, created_at: Micros) -> None:
        return


class ReusesSlotNumbers(ReplicatedOrchestrator):
    """An orchestrator that gives new tasks the lowest slot numbers, even if those slots are in use."""

    def _add_tasks(
        self, service: Service, live: dict[int, Slot], dead: dict[int, Slot], count: int, cause: int, out: Outbox
    ) -> list[StoreChange]:
        return super()._add_tasks(service, {}, dead, count, cause, out)


class ReplacesAllTasks(Updater):
    """An updater that treats every task as outdated after any change to the service."""

    def _is_dirty(self, task: Task) -> bool:
        return True


class KeepsHistory(TaskReaper):
    def _history_limit_for(self, service: Service | None) -> int:
        return -1


# -- dispatcher --
class WaitsOnePeriod(Dispatcher):
    """A dispatcher without a grace period. Even healthy heartbeats may then be late, so none can be skipped."""

    def grace(self, period: Micros) -> Micros:
        return period


class NoExtraGraceForUnknownNodes(Dispatcher):
    def unknown_period(self, period: Micros) -> Micros:
        return period


class NeverOrphans(Dispatcher):
    def _await_orphaning(self, node_id: str, host: str, out: Outbox) -> None:
        self.down[node_id] = None


# -- scheduler --
class SchedulesImmediately(Scheduler):
    def _debounce(self, out: Outbox) -> Handler:
        return self._schedule(out)


class IgnoresNodeFailures(NodeSet):
    def task_failed(self, task: Task, now: Micros) -> None:
        """Ignore the failure."""


# -- leadership --
class KeepsComponentsRunning(Manager):
    """A manager whose store-writing components keep running after it loses leadership.

    The services that nodes connect to still stop, together with their streams.
    """

    stop_order = ("dispatcher", "ca")


class EdgeTriggered(ReplicatedOrchestrator):
    """An orchestrator that reacts only to new commits, and so does not resume the previous leader's work.

    The other components, including the jobs orchestrator, still read the store when they start. The first leader of a
    new swarm sees every commit. A swarm that starts from a `now` section has a history, which its first leader misses.
    """

    def begin(self, out: Outbox) -> Work:
        yield from ()


class EdgeTriggeredGlobal(GlobalOrchestrator):
    """The same for global services. It still lists the nodes and services, which it needs to handle later commits."""

    def begin(self, out: Outbox) -> Work:
        for node in self.store.nodes.values():
            self._remember_node(node)
        for service in filter(is_global, self.store.services.values()):
            self._remember_service(service)
        yield from ()


# -- quirks --
class StopsJobs(Manager):
    """A manager that stops its jobs orchestrator when it loses leadership (github:moby/swarmkit#3295)."""

    stop_order = (*STOP_ORDER, "jobs_orchestrator")


class LevelsBatches(Spread):
    """A strategy that places each task of a batch on the node that currently ranks first."""

    def _place_on_leaf(self, leaf: Leaf, n: int) -> int:
        nodes = self._nodes_of(leaf)
        placed = 0
        while self._waiting and placed < n:
            passing = [node for node in nodes if self._passes(node)]
            if not passing:
                break
            self._put_on(leaf, min(passing, key=lambda node: node.rank), REASON_SPREAD)
            placed += 1
        return placed


class Rule(NamedTuple):
    """A rule or quirk that can be disabled."""

    override: type  # the subclass that lacks the rule
    where: str  # the rule's source in SwarmKit or the Raft literature
    protects: str  # why the rule is needed
    fails: str  # the check or expectation that fails without the rule
    exact: bool = False  # True if healthy heartbeats may fail without the rule, so that all must be simulated
    quirk: bool = False
    other_overrides: tuple[type, ...] = ()  # if other classes follow the rule too, their subclasses that lack it

    @property
    def description(self) -> str:
        """The rule's purpose and source, as one line of text."""
        return f"{'quirk: ' if self.quirk else ''}{self.protects} ({self.where})"


CONVERGENCE = "convergence"

_SWARMKIT_RULES: dict[str, Rule] = {
    "restart-delay": Rule(
        RestartsImmediately,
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
        RestartsForever,
        "orchestrator/restart/restart.go shouldRestart",
        "a task that keeps failing is restarted no more often than its restart policy allows",
        "started",
    ),
    "one-task-per-slot": Rule(
        ReusesSlotNumbers,
        "orchestrator/replicated/services.go addTasks",
        "each slot has one task, so that a service has as many tasks as replicas",
        CONVERGENCE,
    ),
    "dirty-slots": Rule(
        ReplacesAllTasks,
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
        NoExtraGraceForUnknownNodes,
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
        SchedulesImmediately,
        "scheduler/scheduler.go commitDebounceGap",
        "tasks must not all go to the node that happens to be ready first",
        "running",
    ),
    "fault-penalty": Rule(
        IgnoresNodeFailures,
        "scheduler/nodeinfo.go taskFailed",
        "a node where every task fails must not attract all new tasks just because it has the fewest",
        "started",
    ),
    "stop-on-demotion": Rule(
        KeepsComponentsRunning,
        "manager/manager.go becomeFollower",
        "a manager that loses leadership must stop its leader-only components, or their work is done twice",
        CONVERGENCE,
    ),
    "resync": Rule(
        EdgeTriggered,
        "orchestrator/replicated/replicated.go Run, orchestrator/taskinit/init.go CheckTasks",
        "a new leader must reread the store, or the updates and restarts that the old leader began never finish",
        CONVERGENCE,
        other_overrides=(EdgeTriggeredGlobal,),
    ),
    "jobs-outlive-leadership": Rule(
        StopsJobs,
        "manager/manager.go becomeFollower; github:moby/moby#53632",
        "the jobs orchestrator keeps running when leadership is lost, and runs twice when it is regained",
        "started",
        quirk=True,
    ),
    "unlevelled-batches": Rule(
        LevelsBatches,
        "scheduler/scheduler.go scheduleNTasksOnNodes",
        "a batch of tasks moves to the next node only if that node is strictly better, so load is not evened out",
        "running",
        quirk=True,
    ),
}

#: Every rule that can be disabled, by name.
RULES: dict[str, Rule] = {
    **{name: Rule(rule.override, rule.where, rule.protects, rule.breaks) for name, rule in RAFT_RULES.items()},
    **_SWARMKIT_RULES,
}


#: Rules that can be disabled without a visible failure, given how SwarmKit sends entries, and the reason for each.
NOT_SHOWN: dict[str, str] = {
    "commit-new-only": "a leader replicates from where the logs differ, so its first entry overwrites all leftovers",
}


def replaced_class(override: type) -> type | None:
    """Return the class that `override` replaces, or None if it is an additional orchestrator.

    Additional orchestrators are described in `manager.orchestrator.custom`.
    """
    return next((base for base in override.__mro__ if base in REPLACEABLE), None)


def without[T](kind: T, differences: Iterable[Difference]) -> T:
    """Return a subclass of `kind` with the differences applied to it and its parts, or `kind` if none applies."""
    return cast(T, _without(cast(type, kind), tuple(dict.fromkeys(differences))))


@cache
def _without(kind: type, differences: tuple[Difference, ...]) -> type:
    replacements = [(override, replaced_class(override)) for item in differences for override in _overrides(item)]
    bases = [override for override, replaced in replacements if replaced is not None and issubclass(kind, replaced)]
    parts: dict[str, Any] = {}
    for machine_class, attributes in PARTS.items():
        if issubclass(kind, machine_class):
            for attribute in attributes:
                part = getattr(kind, attribute)
                if _without(part, differences) is not part:
                    parts[attribute] = _without(part, differences)
    if not bases and not parts:
        return kind
    if len(bases) == 1 and not parts and issubclass(bases[0], kind):
        return bases[0]
    if kind.__module__.startswith("swarmsim.swarm.raft."):
        # The Raft core's classes have slots, and an instance must not gain a `__dict__`.
        parts["__slots__"] = ()
    return type(f"{kind.__name__}Without", (*bases, kind), parts)


def _overrides(difference: Difference) -> tuple[type, ...]:
    if isinstance(difference, str):
        return (RULES[difference].override, *RULES[difference].other_overrides)
    return (difference,)


def raft_differences(differences: Iterable[Difference]) -> tuple[RaftDifference, ...]:
    return tuple(filter(_affects_raft, differences))


def _affects_raft(difference: Difference) -> bool:
    return difference in RAFT_RULES if isinstance(difference, str) else issubclass(difference, RawNode)


def needs_exact_heartbeats(differences: Iterable[Difference]) -> bool:
    """Return whether every heartbeat must be simulated, because these differences can make healthy ones fail."""
    return any(
        RULES[difference].exact if isinstance(difference, str) else issubclass(difference, RawNode | Dispatcher)
        for difference in differences
    )
