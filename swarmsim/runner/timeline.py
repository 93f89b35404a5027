"""Plays a run's timeline, with a SimPy process for each entry and one that creates the services at 0s.

The services are created one request at a time, as `docker` does. A stack file is deployed like a `deploy` entry, so the
first refusal aborts it. Each service that the scenario defines inline is a separate command, so a refusal does not
affect the next.

An entry waits for its start time, which may be relative to an *anchor*: `steady` (the swarm's first convergence) or
another entry. Only then does it resolve its targets and fire. A fault is active for its `for` duration, and a step ends
when it gets a response. An entry that cannot fire is always recorded as `EntryNotFired`.

Within a microsecond, entries end first, then entries start, both in file order, and then everything else happens
(docs/scenarios.md#time). SimPy orders simultaneous events by priority, so entries get priorities below SimPy's own.

The services that are created at 0s come before all entries. Other events keep the order in which they were scheduled.

Each entry, repetition and batch has its own random stream, derived from the seed and its `name`, or else its verb and
its position among the entries with that verb. It chooses `at` first, then `wait`, its targets and `for`. Every choice
appears in the trace and the report.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Protocol, cast

import simpy

from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.api.values import Micros, format_duration
from swarmsim.errors import ApiError
from swarmsim.scenario.deployment.deploys import created_objects, external_objects, first_deploy, stack_items
from swarmsim.scenario.faults.base import Fault, Injection, Repair
from swarmsim.scenario.language.resolved import Expectation, TimelineEntry
from swarmsim.scenario.language.selectors import NODE_OF_EVENT, why_groups_overlap
from swarmsim.scenario.language.time_refs import STEADY, TimeRef
from swarmsim.scenario.steps.base import SentSpecs, Step, StepContext
from swarmsim.scenario.steps.create import Create, CreateObject
from swarmsim.scenario.steps.init_swarm import InitSwarm
from swarmsim.trace.events import DrawMade, EntryNotFired, RepairMade
from swarmsim.world.sim import rng
from swarmsim.world.sim.clock import ImmediateProcess, trigger
from .open_entries import OpenEntries
from .targets import NoMatch, check_joined, resolve_nodes, resolve_tasks

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario
    from swarmsim.trace.recorder import Trace
    from swarmsim.world.cluster import Cluster
    from .pause import Pause

ProcessBody = Generator[simpy.Event, Any, None]

# Priorities within a microsecond, lowest first; SimPy's own are 0 and 1. Entries that wait for an anchor wake first.
ANCHOR_PRIORITY, END_PRIORITY, BEGIN_PRIORITY = -3_000_000, -2_000_000, -1_000_000
LATE_PRIORITY = 9  # after everything else in the microsecond


@dataclass(eq=False, repr=False, slots=True)
class EntryState:
    """The progress and outcome of a timeline entry in a run."""

    entry: TimelineEntry
    fired: simpy.Event
    ended: simpy.Event
    lifted: simpy.Event  # ends a fault without `for`; only a live simulation triggers it
    met_at: Micros | None = None  # when its `when` condition became true
    due_at: Micros | None = None  # when it will fire, or begin to wait for its condition
    fired_at: Micros | None = None
    ended_at: Micros | None = None
    reason: str = ""  # the reason why the entry did not fire, or ""
    answer: Any = None  # for a step: the daemon's response
    error: str = ""  # for a step: Docker's error if it was refused
    injection: Injection | None = None  # for a fault that has started
    started_seq: int = 0  # for a fault: the seq of its FaultStarted event
    is_rate_active: bool = False  # for an entry with a rate, which may never fire all the same
    last_miss: str = ""  # for an entry with a rate: why its failures keep being left out

    @property
    def is_active(self) -> bool:
        return self.fired_at is not None and self.ended_at is None

    @property
    def is_open_ended(self) -> bool:
        """True for an active fault without a duration, which lasts until something ends it."""
        return self.is_active and not self.entry.has_end

    @property
    def released(self) -> tuple[str, ...]:
        """The nodes for which a fault has ended. After a `recover`, it may still be active for others."""
        return self.injection.released if self.injection else ()

    @property
    def happened(self) -> simpy.Event:
        """The event of a command's answer, or of the start of an entry that lasts."""
        return self.fired if self.entry.is_fault or self.entry.verb == "request" else self.ended

    @property
    def is_finished(self) -> bool:
        """True if the entry has ended, did not fire, or is a fault that lasts until the end of the run."""
        if self.reason or self.ended_at is not None:
            return True
        return self.fired_at is not None and not self.entry.has_end


class _Draws:
    """An entry's random stream, and the choices made from it, which are recorded in the trace when the entry fires."""

    def __init__(self, seed: int, entry: TimelineEntry) -> None:
        self.random_source = rng.stream(seed, "entry", entry.stream)
        self.choices: list[tuple[str, str]] = []  # what was chosen, and its value

    def pick_time(self, key: str, low: Micros, high: Micros) -> Micros:
        if low == high:
            return low
        value = self.random_source.randint(low, high)
        self.choices.append((key, format_duration(value)))
        return value


class ConditionWatcher(Protocol):
    """The interface of `triggers.Triggers`, which evaluates the `when` conditions of entries."""

    nodes: dict[str, str]  # entry label -> the node named in the event that it waited for
    since: Micros  # when an entry most recently started to wait

    def wait(self, entry: TimelineEntry) -> simpy.Event: ...

    def give_up(self, bound: str) -> None: ...

    def held_throughout(self, when: Expectation, since: Micros, until: Micros) -> bool: ...


class TimelineRunner:
    """The entries of a run, with their processes and states."""

    def __init__(self, scenario: Scenario, cluster: Cluster, seed: int) -> None:
        self.scenario = scenario
        self.cluster = cluster
        self.env = cluster.env
        self.trace = cluster.trace
        self.seed = seed
        self.sent_specs = SentSpecs(dict(scenario.services), scenario.stack, deploys=dict(scenario.deploys))
        # Sessions up to 0.2.0 name services only by their IDs, which another order would give to other services.
        self.sent_specs.keeps_file_order = scenario.stamp is not None and not scenario.stamp.release
        for stack in scenario.earlier_stacks:
            self.sent_specs.record_earlier(stack)
        self.states = {entry.label: self._new_state(entry) for entry in scenario.timeline}
        self.open_entries = OpenEntries(scenario.timeline, self._anchored_to)
        self.targets: dict[str, tuple[str, ...]] = {}  # entry label -> the nodes that the entry affected
        self.steady = simpy.Event(self.env)
        self.steady_at: Micros | None = None
        self.created = False  # every command at 0s has had its response
        self._creation_done = simpy.Event(self.env)  # with a state to restore, entries wait for this
        self.is_restored = False  # the swarm has been brought into the state of the scenario's `now` section
        self.on_change: list[Callable[[], None]] = []  # called whenever an entry starts, ends or is abandoned
        self.triggers: ConditionWatcher | None = None
        self.start_rate: Callable[[TimelineEntry], None] | None = None  # see `rates.py`
        self.repairs_due: Micros = 0  # when the last drawn failure would end, if `duration` did not end it
        self.no_entries_from: Micros = FOREVER  # set in a run that shows what the earlier entries do alone
        self._hold_counts: dict[str, int] = {}  # shared by all faults; see `Injection.hold_counts`
        self._pause: Pause | None = None
        if scenario.crash_point_settings is not None:
            from .pause import Pause

            self._pause = Pause(cluster)

    def _new_state(self, entry: TimelineEntry) -> EntryState:
        return EntryState(entry, simpy.Event(self.env), simpy.Event(self.env), simpy.Event(self.env))

    def _anchored_to(self, time_ref: TimeRef) -> list[str]:
        """Return the labels of the entries that the time is relative to."""
        assert time_ref.anchor is not None
        return self.scenario.anchors.awaited(time_ref.anchor)

    def start(self) -> None:
        """Start all processes. They run in the order of creation, so the first request precedes every entry."""
        self.env.process(self._create())
        for entry in self.scenario.timeline:
            self.env.process(self._run_entry(entry))
        if self._pause is not None and (period := getattr(self.scenario.crash_point_settings, "timeline_waits", None)):
            self.env.process(self._pause.run_between(*period))

    def adopt(self, scenario: Scenario) -> None:
        """Add entries to an empty timeline at `steady`, from a scenario that is otherwise the same."""
        assert not self.states, "the timeline has entries of its own"
        assert self.steady_at == self.env.now, "entries can be added only at steady"
        self.sent_specs.deploys.update(scenario.deploys)
        self.append(scenario, scenario.timeline)
        self.open_entries = OpenEntries(scenario.timeline, self._anchored_to)
        self.open_entries.mark_steady()

    def append(self, scenario: Scenario, entries: list[TimelineEntry]) -> None:
        """Add later entries. `scenario` has them too, and is otherwise the same.

        They are not added to `open_entries`, so on its own this suits only a run with a fixed end.
        """
        self.scenario = scenario
        for entry in entries:
            self.states[entry.label] = self._new_state(entry)
            self.env.process(self._run_entry(entry))

    # -- creation at 0s --
    def _create(self) -> ProcessBody:
        has_init_step = any(isinstance(entry.action, InitSwarm) for entry in self.scenario.timeline)
        if has_init_step and not self.cluster.founder:
            yield self.cluster.initialized
        state = None
        if self.scenario.restores_state:
            from .starting_state import StartingState

            state = StartingState(self.scenario, self.cluster)
            yield from state.hold()
        yield from self._create_external()
        for step, name in self._first_steps():
            context = StepContext("", (name,), sent_specs=self.sent_specs)
            context.send = self._pause.send if self._pause else None
            yield from step.execute(self.cluster, context)
        if state is not None:
            self.is_restored = yield from state.restore()
        self.created = True
        if state is not None:
            self._creation_done.succeed()
        self._notify()

    def _create_external(self) -> ProcessBody:
        """Create the external objects that the stacks assume. If that fails, the deploy reports them as missing."""
        for spec in external_objects(self.scenario.stack, self.scenario.deploys):
            context = StepContext("", (spec.name,), sent_specs=self.sent_specs)
            with suppress(ApiError):
                yield from CreateObject(create=spec).send(self.cluster, context)

    def _first_steps(self) -> Iterator[tuple[Step, str]]:
        """Yield the commands that run at 0s, each with the name of its object."""
        items = stack_items(self.scenario.data, self.scenario.stack)
        deferred = self.scenario.deferred_services
        for stack in self.scenario.stack.parts:
            if stack.name:
                self.sent_specs.deploys[""] = stack.without(deferred)  # the step reads this when it runs
                yield first_deploy(items[stack.name]), stack.name
            else:
                yield from ((CreateObject(create=spec), spec.name) for spec in created_objects(stack))
                names = (spec.name for spec in stack.services if spec.name not in deferred)
                yield from ((Create(create=name), name) for name in names)

    # -- running an entry --
    def _run_entry(self, entry: TimelineEntry) -> ProcessBody:
        state = self.states[entry.label]
        draws = _Draws(self.seed, entry)
        offset = draws.pick_time("at", entry.at.low, entry.at.high)
        anchor_time = yield from self._wait_for_anchor(entry.at)
        if isinstance(anchor_time, str):
            self._mark_not_fired(state, anchor_time)
            return
        start_time = state.due_at = anchor_time + offset
        if entry.when is None and entry.at.at_end:
            self.open_entries.mark_fired(entry.label)
        if self.scenario.restores_state and not self._is_part_of_state(entry):
            if not self.created:
                yield self._creation_done
            start_time = max(start_time, self.env.now)
        if entry.when is not None:
            reason = yield from self._wait_for_condition(entry, start_time, anchor_time)
            if not reason and self.env.now == 0 and self.waits_for_state_from_start(entry):
                # The condition only describes the empty swarm, so wait for it again once the services run.
                at = yield from self._wait_for_anchor(TimeRef(STEADY))
                reason = at if isinstance(at, str) else (yield from self._wait_for_condition(entry, at, at))
            if reason:
                self._mark_not_fired(state, reason)
                return
            state.met_at = anchor_time = self.env.now
            # The condition holds at the end of this microsecond, and entries begin at the start of one.
            start_time = state.due_at = self.env.now + max(1, draws.pick_time("wait", *entry.wait))
        run_end = self.scenario.duration
        if run_end is not None and start_time > run_end and not (self.scenario.stops_early or entry.is_periodic):
            self._mark_not_fired(state, f"its moment, {format_duration(start_time)}, is after the end of the run")
            return
        # A planned repair takes the place of the end of a `for`. A live one keeps its place among the live actions.
        is_end = not entry.live and isinstance(entry.action, Repair)
        priority = (END_PRIORITY if is_end else BEGIN_PRIORITY) + entry.order
        yield self.event_at(start_time, priority)
        if not (entry.live and self.scenario.command):  # a program's requests did not wait
            yield from self._make_up_for_pause(anchor_time, priority)
        if state.reason:
            return
        if entry.rate is not None:
            assert self.start_rate is not None, f"nothing draws the failures of {entry.label}"
            state.is_rate_active = True
            self.start_rate(entry)
            return
        node = self.triggers.nodes.get(entry.label) if self.triggers is not None else None
        self.targets.pop(NODE_OF_EVENT, None)
        if node:
            self.targets[NODE_OF_EVENT] = (node,)
        try:
            launch = self._prepare(entry, draws)
        except NoMatch as reason:
            self._record_draws(entry, draws)
            self._mark_not_fired(state, f"{reason} at {format_duration(self.env.now)}")
            return
        self._record_draws(entry, draws)
        yield from launch(state)

    def _make_up_for_pause(self, since: Micros, priority: float) -> ProcessBody:
        """Prolong a wait that began at `since` and ends now, by the time for which the timeline has stood still."""
        due = self.env.now
        if self._pause is not None and (delay := (yield from self._pause.delay(since))):
            yield self.event_at(max(due + delay, self.env.now), priority)

    def _is_part_of_state(self, entry: TimelineEntry) -> bool:
        """Return whether the entry crashes the nodes that are down from the start."""
        return entry.verb == "crash" and entry.when is None and entry.at.anchor is None and entry.at.high == 0

    def waits_for_state_from_start(self, entry: TimelineEntry) -> bool:
        """Return whether the entry has no `at`, and a `when` that the start of the services can make true."""
        return not entry.has_own_at and isinstance(entry.when, Expectation) and bool(self.scenario.services)

    def _wait_for_condition(
        self, entry: TimelineEntry, since: Micros, anchor: Micros
    ) -> Generator[simpy.Event, Any, str]:
        """Wait for the entry's `when` condition. Return "" when it holds, or the reason why it never will."""
        if since > self.env.now:
            yield self.event_at(since, BEGIN_PRIORITY + entry.order)
            yield from self._make_up_for_pause(anchor, BEGIN_PRIORITY + entry.order)
        assert self.triggers is not None, f"{entry.label} has a condition, and nobody looks"
        awaited = self.triggers.wait(entry)
        began = self.env.now
        self._notify()
        reason = str((yield awaited) or "")
        if not reason and self.env.now == began and (command := self._unanswered_update(entry)):
            yield command.ended  # until then, the service has the state of its previous update
            return (yield from self._wait_for_condition(entry, self.env.now, anchor))
        return reason

    def _unanswered_update(self, entry: TimelineEntry) -> EntryState | None:
        """If the entry waits for a state of an update, return a command that is about to begin a new update."""
        if not isinstance(entry.when, Expectation) or entry.when.aspect != "update":
            return None
        for state in self.states.values():
            targets = state.entry.targets
            service = targets.get("update") or targets.get("rollback")
            if state.is_active and (service == entry.when.target or "deploy" in targets):
                return state
        return None

    def _wait_for_anchor(self, time_ref: TimeRef) -> Generator[simpy.Event, Any, Micros | str]:
        """Wait for the anchor and return its time, or return the reason why it will never happen."""
        if time_ref.anchor is None:
            return 0
        if time_ref.anchor == STEADY:
            if self.steady_at is None:
                reason = yield self.steady
                if reason:
                    return str(reason)
            assert self.steady_at is not None, "steady came without a time"
            return self.steady_at
        for label in self._anchored_to(time_ref):
            state = self.states[label]
            event = state.ended if time_ref.at_end else state.fired
            if not event.processed:
                yield event
            if state.reason:
                return f"`{label}` did not fire"
            if time_ref.at_end and state.ended_at is None:
                return f"`{label}` never ended"
        at = self.time_of(TimeRef(time_ref.anchor))
        assert at is not None, f"{time_ref} came without a time"
        return at

    def event_at(self, when: Micros, priority: float) -> simpy.Event:
        event = simpy.Event(self.env)
        trigger(self.env, event, priority, when - self.env.now)
        return event

    def _record_draws(self, entry: TimelineEntry, draws: _Draws) -> None:
        for key, value in draws.choices:
            self.trace.record(DrawMade(entry.label, key, value), self.env.now, 0)

    def begin_now(self, entry: TimelineEntry) -> EntryState:
        """Fire a live entry immediately, within the current SimPy event. Raise `NoMatch` if it has no target."""
        draws = _Draws(self.seed, entry)
        launch = self._prepare(entry, draws)
        self._record_draws(entry, draws)
        state = self.states[entry.label] = self._new_state(entry)
        ImmediateProcess(self.env, launch(state), entry.label).start()
        return state

    # -- faults with a rate --
    def prepare_now(self, entry: TimelineEntry) -> ProcessBody:
        """Add a failure that was drawn for now, and return what runs it. Raise `NoMatch` if it has no target."""
        launch = self._prepare(entry, _Draws(self.seed, entry))
        return launch(self.states.setdefault(entry.label, self._new_state(entry)))

    @property
    def failures_end(self) -> Micros:
        """The time by which all drawn failures are repaired. `stop_at` only interrupts them."""
        return FOREVER if self.scenario.stops_early else self.scenario.duration or FOREVER

    @property
    def drawn(self) -> list[TimelineEntry]:
        return [state.entry for state in self.states.values() if state.entry.is_drawn]

    # -- resolving targets and firing --
    def _prepare(self, entry: TimelineEntry, draws: _Draws) -> Callable[[EntryState], ProcessBody]:
        """Resolve the entry's targets, and return a function that starts it. Raise `NoMatch` if it cannot fire."""
        if isinstance(entry.action, Repair):  # like the end of a `for`, it is never left out
            return partial(self._run_repair, self._prepare_injection(entry, entry.action, draws))
        if self.env.now >= self.no_entries_from:
            raise NoMatch("later entries are left out")
        if isinstance(entry.action, Fault):
            injection = self._prepare_injection(entry, entry.action, draws)
            reason = entry.action.why_not_applicable(self.cluster, injection)
            if reason:
                raise NoMatch(reason)
            return lambda state: self._run_fault(state, injection)
        if entry.via is not None:
            check_joined((entry.via,), self.cluster)
        selector = entry.targets[entry.verb]
        kind = entry.action.selector_fields[entry.verb]
        if kind in ("nodes", "host"):
            names = selector.names if kind == "host" else self._resolve_nodes(selector, draws)
            self.targets[entry.label] = names
        else:
            names = (selector,)
        other_targets = {}
        for key, other in entry.targets.items():
            if key != entry.verb:
                is_service = entry.action.selector_fields[key] == "service"
                other_targets[key] = (other,) if is_service else self._resolve_nodes(other, draws)
        context = StepContext(entry.label, names, entry.via, self.sent_specs, other_targets=other_targets)
        context.send = self._pause.send if self._pause else None
        return lambda state: self._run_step(state, context)

    def _resolve_nodes(self, selector: Any, draws: _Draws) -> tuple[str, ...]:
        names, is_random = resolve_nodes(selector, self.cluster, draws.random_source, self.targets)
        if is_random:
            draws.choices.append(("target", ", ".join(names)))
        return names

    def _prepare_injection(self, entry: TimelineEntry, fault: Fault, draws: _Draws) -> Injection:
        injection = Injection(entry.label, self.seed, hold_counts=self._hold_counts)
        selector = entry.targets[entry.verb]
        if fault.selector_fields[entry.verb] == "tasks":
            injection.tasks, is_random = resolve_tasks(selector, self.cluster, draws.random_source)
            if is_random:
                draws.choices.append(("target", ", ".join(name for _, _, name in injection.tasks)))
            self.targets[entry.label] = tuple(dict.fromkeys(node for node, _, _ in injection.tasks))
        elif fault.has_groups:
            groups = injection.groups = tuple(self._resolve_nodes(group, draws) for group in selector.parts)
            if reason := why_groups_overlap(groups):
                raise NoMatch(reason)
            injection.nodes, injection.peers = sum(groups[:-1], ()), sum(groups[1:], ())
            self.targets[entry.label] = sum(groups, ())
        else:
            injection.nodes = self.targets[entry.label] = self._resolve_nodes(selector, draws)
        injection.names_peers = "peers" in entry.targets or bool(injection.groups)
        if "peers" in fault.selector_fields and not injection.groups:
            injection.peers = self._resolve_peers(entry.targets.get("peers"), fault, injection.nodes, draws)
        if fault.duration_range is not None:
            injection.duration = draws.pick_time("for", *fault.duration_range)
        elif fault.is_instant and hasattr(fault, "for_") and entry.rate is None:
            planned = (each.entry for each in self.states.values() if not (each.entry.live or each.is_finished))
            injection.awaits_repair = any(other.action.can_end(fault) for other in planned)
        return injection

    def _resolve_peers(self, selector: Any, fault: Fault, nodes: tuple[str, ...], draws: _Draws) -> tuple[str, ...]:
        """Return the hosts at the other end of the links that a fault on `nodes` affects."""
        candidates = self.cluster.names if selector is None else self._resolve_nodes(selector, draws)
        # If the fault also affects the links among `nodes`, then these nodes are each other's peers.
        excluded = () if fault.includes_internal_links and len(nodes) > 1 else nodes
        peers = tuple(name for name in candidates if name not in excluded)
        if not peers and len(nodes) > 1:
            peers = tuple(candidates)  # all the peers are among `nodes`, so the links within that group are meant
        if not peers:
            raise NoMatch("no node is on the other side")
        return peers

    def _run_fault(self, state: EntryState, injection: Injection) -> ProcessBody:
        fault = state.entry.action
        assert isinstance(fault, Fault)
        with fault.active(self.cluster, injection):
            state.injection, state.started_seq = injection, injection.start_seq
            self._mark_fired(state)
            if not fault.is_instant or injection.awaits_repair:
                if injection.duration is None:
                    yield state.lifted
                else:
                    yield from self._let_last(state, injection.duration)
        self._mark_ended(state)

    def _run_repair(self, own: Injection, state: EntryState) -> ProcessBody:
        """End the faults at once, so that the next entry finds them ended. Their own processes never resume."""
        from swarmsim.scenario.faults.repair import why_nothing_ended

        repair = state.entry.action
        assert isinstance(repair, Repair)
        self.trace.record(RepairMade(own.entry, state.entry.verb, own.nodes), self.env.now, 0)
        running = (other for other in self.states.values() if other.is_active)
        active = [(cast(Fault, other.entry.action), other.injection) for other in running if other.injection]
        state.injection, own.state = own, why_nothing_ended(own.nodes, active)
        self._mark_fired(state)
        for fault, injection in active:
            other, nodes = self.states[injection.entry], repair.nodes_to_release(injection, own.nodes)
            if nodes and other.is_open_ended and repair.can_end(fault):
                own.state = ""
                fault.release(self.cluster, injection, nodes)
                if not injection.held:
                    self.record_duration(other, self.env.now)
                    self._mark_ended(other)
        self._mark_ended(state)
        yield from ()

    def record_duration(self, fault: EntryState, until: Micros) -> None:
        """Put the actual duration of a fault into its `FaultStarted` event."""
        started = self.trace[fault.started_seq]
        self.trace.amend(started.seq, started.event._replace(duration=until - started.at))

    def _let_last(self, state: EntryState, duration: Micros) -> ProcessBody:
        """Wait until a fault that begins now is over."""
        began, priority = self.env.now, END_PRIORITY + state.entry.order
        if self._pause is not None and state.entry.is_crash_point:
            ImmediateProcess(self.env, self._pause.run(self.targets[state.entry.label], duration), "pause").start()
            if label := self.scenario.crash_point_settings.away_until:
                self.env.process(self._pause.keep_orchestrators_away(self.states[label].happened))
        yield self.event_at(began + duration, priority)
        if self._pause is not None and not state.entry.is_crash_point:
            yield from self._make_up_for_pause(began, priority)
            self.record_duration(state, self.env.now)

    def _run_step(self, state: EntryState, context: StepContext) -> ProcessBody:
        step = state.entry.action
        assert isinstance(step, Step)
        self._register_stack(state.entry)
        self._mark_fired(state)
        yield from step.execute(self.cluster, context)
        if state.entry.verb == "request":
            yield from self._make_up_for_pause(state.fired_at or 0, END_PRIORITY + state.entry.order)
        state.error, state.answer = context.error, context.answer
        self._mark_ended(state)
        if state.error and step.refused is None and state.entry.round:
            for other in self.states.values():
                if other.fired_at is None and other.entry.round == state.entry.round:
                    self._mark_not_fired(other, f"`{state.entry.label}` was refused")

    def _register_stack(self, entry: TimelineEntry) -> None:
        """Register the stack or service that a live entry introduces, which earlier entries must not see."""
        if entry.stack is None:
            return
        if entry.stack.name:
            self.sent_specs.deploys[entry.label] = entry.stack
        else:
            (spec,) = entry.stack.services
            self.sent_specs.services[spec.name] = spec
            self.sent_specs.record(spec, entry.stack, {})

    # -- state changes --
    def _mark_fired(self, state: EntryState) -> None:
        state.fired_at = self.env.now
        self.open_entries.mark_fired(state.entry.label)
        if state.is_finished:
            self.open_entries.mark_finished(state.entry.label)
        trigger(self.env, state.fired, ANCHOR_PRIORITY)
        self._notify()

    def _mark_ended(self, state: EntryState) -> None:
        state.ended_at = self.env.now
        self.open_entries.mark_finished(state.entry.label)
        trigger(self.env, state.ended, ANCHOR_PRIORITY)
        self._notify()

    def _mark_not_fired(self, state: EntryState, reason: str) -> None:
        if state.reason:
            return  # its round was stopped
        state.reason = reason
        self.open_entries.mark_finished(state.entry.label)
        self.trace.record(EntryNotFired(state.entry.label, reason), self.env.now, 0)
        if not state.fired.triggered:
            trigger(self.env, state.fired, ANCHOR_PRIORITY)
            trigger(self.env, state.ended, ANCHOR_PRIORITY)
        self._notify()

    def _notify(self) -> None:
        for callback in self.on_change:
            callback()

    def reach_steady(self) -> None:
        self.steady_at = self.env.now
        self.open_entries.mark_steady()
        trigger(self.env, self.steady, ANCHOR_PRIORITY)
        self._notify()

    def give_up_steady(self, reason: str) -> None:
        """Wake the entries that wait for `steady` with the reason why it will not happen."""
        if not self.steady.triggered:
            trigger(self.env, self.steady, ANCHOR_PRIORITY, value=reason)

    def give_up_ends(self) -> bool:
        """Wake the entries that wait for the end of a fault that nothing has ended. Return False if there are none."""
        awaited = [state for state in self.states.values() if state.is_open_ended and state.ended.callbacks]
        for state in awaited:
            trigger(self.env, state.ended, ANCHOR_PRIORITY)
            state.ended = simpy.Event(self.env)  # a prolonged run may still end the fault
        return bool(awaited)

    def close(self, at: Micros, copy: Trace | None = None) -> None:
        """Record the entries that have not fired by the end of the run, in the trace or in a `copy` of it."""
        trace = self.trace if copy is None else copy
        for state in self.states.values():
            if state.fired_at is None and not state.reason and not state.is_rate_active:
                anchor = state.entry.at.anchor
                when = state.entry.when
                if when is not None:
                    reason = f"`when: {when.text}` never came"
                elif anchor:
                    reason = f"`{anchor}` never came"
                else:
                    reason = "the run ended before it"
                trace.record(EntryNotFired(state.entry.label, reason), at, 0)

    # -- deciding the end of the run --
    def time_of(self, time_ref: TimeRef) -> Micros | None:
        """Return the time that a reference stands for, or None if its anchor has not happened yet."""
        if time_ref.anchor is None:
            return time_ref.low
        if time_ref.anchor == STEADY:
            return None if self.steady_at is None else self.steady_at + time_ref.low
        states = [self.states[label] for label in self._anchored_to(time_ref)]
        times = [state.ended_at if time_ref.at_end else state.fired_at for state in states]
        return None if None in times else max(at or 0 for at in times) + time_ref.low
