"""Plays a run's timeline, with a SimPy process for each entry and one that creates the services at 0s.

An entry is a *fault*, such as a crash, a *repair* that ends faults, or a *step*, which is an operator's command. Read
`_run_entry` first: an entry waits for its time, chooses its targets (`choices.py`) and *fires*. A fault is then active
for its `for` duration, and a step ends when it gets a response. `progress.py` keeps track of that, and records an entry
that cannot fire as `EntryNotFired`. An entry without a verb names a *moment*, and fires without doing anything.

A fault changes only the simulated hosts and links. The managers are not told, and must notice it themselves.

Within a microsecond, entries end first, then entries start, both in file order, and then everything else happens
(docs/scenarios.md#time). SimPy orders simultaneous events by priority, so entries get earlier ones than SimPy's own.

The services that are created at 0s come before all entries. Other events keep the order in which they were scheduled.
"""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, cast

import simpy

from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.api.values import Micros, format_duration
from swarmsim.scenario.faults.base import Fault, Injection, Repair, has_effect
from swarmsim.scenario.language.resolved import Expectation, TimelineEntry
from swarmsim.scenario.language.selectors import NODE_OF_EVENT
from swarmsim.scenario.language.time_refs import STEADY, TimeRef
from swarmsim.scenario.steps.base import SentSpecs, Step, StepContext
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.events import MomentReached, RepairMade
from swarmsim.world.sim.clock import ImmediateProcess, trigger
from .choices import EntryChoices
from .first_services import create_first_services
from .open_entries import OpenEntries
from .progress import BEGIN_PRIORITY, END_PRIORITY, CannotFire, EntryState, ProcessBody, TimelineProgress
from .targets import NoMatch

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario
    from swarmsim.world.cluster import Cluster
    from .pause import Pause
    from .triggers import Triggers


class TimelineRunner(TimelineProgress):
    """The processes of a run's entries."""

    def __init__(self, scenario: Scenario, cluster: Cluster, seed: int) -> None:
        super().__init__(scenario, cluster)
        self.cluster = cluster
        self.seed = seed
        self.sent_specs = SentSpecs(dict(scenario.services), scenario.stack, deploys=dict(scenario.deploys))
        # Sessions up to 0.2.0 name services only by their IDs, which another order would give to other services.
        self.sent_specs.keeps_file_order = scenario.stamp is not None and not scenario.stamp.release
        for stack in scenario.earlier_stacks:
            self.sent_specs.record_earlier(stack)
        self.targets: dict[str, tuple[str, ...]] = {}  # entry label -> the nodes that the entry affected
        self.created = False  # every command at 0s has had its response
        self._creation_done = simpy.Event(self.env)  # with a state to restore, entries wait for this
        self.is_restored = False  # the swarm has been brought into the state of the scenario's `now` section
        self.triggers: Triggers | None = None
        self.start_rate: Callable[[TimelineEntry], None] | None = None  # see `rates.py`
        self.repairs_due: Micros = 0  # when the last drawn failure ends
        self.no_entries_from = FOREVER if scenario.no_entries_from is None else scenario.no_entries_from
        self._hold_counts: dict[str, int] = {}  # shared by all faults; see `Injection.hold_counts`
        self._pause: Pause | None = None  # only for `test --crash-points`, not for an ordinary crash
        if scenario.crash_point_settings is not None:
            from .pause import Pause

            self._pause = Pause(cluster)

    def start(self) -> None:
        """Start all processes. They run in the order of creation, so the first request precedes every entry."""
        self.env.process(self._create())
        for entry in self.scenario.timeline:
            self.env.process(self._run_entry(entry))
        if self._pause is not None and (point := self.scenario.program_crash_point) and point.timeline_waits:
            self.env.process(self._pause.run_between(*point.timeline_waits))

    # -- the life of an entry --
    def _run_entry(self, entry: TimelineEntry) -> ProcessBody:
        state, choices = self.states[entry.label], self._choices(entry)
        try:
            yield from self._wait_until_due(state, choices)
        except CannotFire as reason:
            self._mark_not_fired(state, str(reason))
            return
        if entry.rate is not None:
            self._begin_drawing_failures(state)
            return
        self._name_node_of_event(entry)
        try:
            fire = self._prepare(entry, choices)
        except NoMatch as reason:
            choices.record()
            self._mark_not_fired(state, f"{reason} at {format_duration(self.env.now)}")
            return
        choices.record()
        yield from fire(state)

    def _choices(self, entry: TimelineEntry) -> EntryChoices:
        return EntryChoices(entry, self.cluster, self.seed, self.targets)

    def _prepare(self, entry: TimelineEntry, choices: EntryChoices) -> Callable[[EntryState], ProcessBody]:
        """Choose the entry's targets, and return a function that fires it. Raise `NoMatch` if it cannot fire."""
        if entry.names_moment:
            return self._run_moment
        if isinstance(entry.action, Repair):  # like the end of a `for`, it is never left out
            return partial(self._run_repair, self._new_injection(entry, entry.action, choices))
        if self.env.now >= self.no_entries_from:
            raise NoMatch("later entries are left out")
        if isinstance(entry.action, Fault):
            injection = self._new_injection(entry, entry.action, choices)
            if reason := entry.action.why_not_applicable(self.cluster, injection):
                raise NoMatch(reason)
            return partial(self._run_fault, injection)
        return partial(self._run_step, choices.resolve_step(self.sent_specs))

    def _run_moment(self, state: EntryState) -> ProcessBody:
        self.trace.record(MomentReached(state.entry.label), self.env.now, 0)
        self._mark_fired(state)
        self._mark_ended(state)
        yield from ()

    # -- faults and repairs --
    def _run_fault(self, injection: Injection, state: EntryState) -> ProcessBody:
        """Entering `fault.active` does the damage, such as cutting a host's power, and leaving it undoes the damage."""
        fault = state.entry.action
        assert isinstance(fault, Fault)
        with fault.active(self.cluster, injection):
            state.injection, state.started_seq = injection, injection.start_seq
            self._mark_fired(state)
            if not fault.is_instant or injection.awaits_repair:
                yield from self._let_last(state, injection.duration)
        self._mark_ended(state)

    def _let_last(self, state: EntryState, duration: Micros | None) -> ProcessBody:
        """Wait until a fault that begins now is over."""
        if duration is None:
            yield state.lifted
            return
        began, priority = self.env.now, END_PRIORITY + state.entry.order
        if self._pause is not None and state.entry.is_crash_point:
            self._begin_pause(self._pause, state.entry, duration)
        yield self.event_at(began + duration, priority)
        if self._pause is not None and not state.entry.is_crash_point:
            yield from self._make_up_for_pause(began, priority)
            self.record_duration(state, self.env.now)

    def _new_injection(self, entry: TimelineEntry, fault: Fault, choices: EntryChoices) -> Injection:
        """Return the fault's targets and duration in this run."""
        injection = Injection(entry.label, self.seed, hold_counts=self._hold_counts)
        choices.resolve_fault(fault, injection)
        is_instant_without_for = fault.duration_range is None and fault.is_instant and hasattr(fault, "for_")
        if is_instant_without_for and entry.rate is None:
            injection.awaits_repair = self._has_planned_repair(fault)
        return injection

    def _has_planned_repair(self, fault: Fault) -> bool:
        for state in self.states.values():
            if not state.entry.live and not state.is_finished and state.entry.action.can_end(fault):
                return True
        return False

    def _run_repair(self, own: Injection, state: EntryState) -> ProcessBody:
        """End the faults at once, so that the next entry finds them ended. Their own processes never resume."""
        from swarmsim.scenario.faults.repair import why_nothing_ended

        repair = state.entry.action
        assert isinstance(repair, Repair)
        active = []
        for other in self.states.values():
            if other.is_active and other.injection:
                active.append((cast(Fault, other.entry.action), other.injection))
        releases = {}
        for fault, injection in active:
            nodes = repair.nodes_to_release(injection, own.nodes)
            if nodes and self.states[injection.entry].is_open_ended and repair.can_end(fault):
                releases[injection.entry] = fault, injection, nodes
        self.trace.record(RepairMade(own.entry, state.entry.verb, own.nodes, tuple(releases)), self.env.now, 0)
        state.injection = own
        own.state = "" if releases else why_nothing_ended(own.nodes, active)  # the warning to give
        self._mark_fired(state)
        for label, (fault, injection, nodes) in releases.items():
            fault.release(self.cluster, injection, nodes)
            if not injection.held:
                self.record_duration(self.states[label], self.env.now)
                self._mark_ended(self.states[label])
        self._mark_ended(state)
        yield from ()  # a repair takes no time

    # -- steps --
    def _run_step(self, context: StepContext, state: EntryState) -> ProcessBody:
        step = state.entry.action
        assert isinstance(step, Step)
        context.send = self._pause.send if self._pause else None
        self._register_stack(state.entry)
        self._mark_fired(state)
        yield from step.execute(self.cluster, context)
        if state.entry.verb == "request":
            yield from self._make_up_for_pause(state.fired_at or 0, END_PRIORITY + state.entry.order)
        state.error, state.answer = context.error, context.answer
        self._mark_ended(state)
        if state.error and step.refused is None and state.entry.round:
            self._stop_round(state.entry)

    def _stop_round(self, refused: TimelineEntry) -> None:
        """Give up the rest of a runbook's round, as an operator would after an unexpected error."""
        for state in self.states.values():
            if state.fired_at is None and state.entry.round == refused.round:
                self._mark_not_fired(state, f"`{refused.label}` was refused")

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

    # -- waiting for `at` --
    def _wait_until_due(self, state: EntryState, choices: EntryChoices) -> ProcessBody:
        """Wait for the entry's `at`, and then for its `when` and `wait`. Raise `CannotFire` if that will never end."""
        entry = state.entry
        offset = choices.pick_time("at", entry.at.low, entry.at.high)
        since = yield from self._wait_for_anchor(entry.at)
        due = state.due_at = since + offset
        if entry.when is None and entry.at.at_end:
            self.open_entries.mark_fired(entry.label)  # it no longer depends on another entry
        if self.scenario.restores_state and not _is_part_of_state(entry):
            if not self.created:
                yield self._creation_done
            due = max(due, self.env.now)
        if entry.when is not None:
            yield from self._wait_for_when(entry, due, since)
            since = state.met_at = self.env.now
            # The condition holds at the end of this microsecond, and entries begin at the start of one.
            due = state.due_at = since + max(1, choices.pick_time("wait", *entry.wait))
        yield from self._sleep(entry, since, due)
        if state.reason:  # its round was stopped in the meantime
            raise CannotFire(state.reason)

    def _sleep(self, entry: TimelineEntry, since: Micros, due: Micros) -> ProcessBody:
        run_end = self.scenario.duration
        if run_end is not None and due > run_end and not (self.scenario.stops_early or entry.is_periodic):
            raise CannotFire(f"its moment, {format_duration(due)}, is after the end of the run")
        priority = BEGIN_PRIORITY + entry.order
        if isinstance(entry.action, Repair) and not entry.live:
            priority = END_PRIORITY + entry.order  # a planned repair takes the place of the end of a `for`
        yield self.event_at(due, priority)
        is_request_of_program = entry.live and self.scenario.command
        if not is_request_of_program and not entry.names_moment:
            yield from self._make_up_for_pause(since, priority)

    def event_at(self, when: Micros, priority: float) -> simpy.Event:
        event = simpy.Event(self.env)
        trigger(self.env, event, priority, when - self.env.now)
        return event

    # -- waiting for `when` --
    def _wait_for_when(self, entry: TimelineEntry, since: Micros, anchor: Micros) -> ProcessBody:
        yield from self._wait_for_condition(entry, since, anchor)
        if self.env.now == 0 and self.waits_for_state_from_start(entry):
            # The condition only describes the empty swarm, so wait for it again once the services run.
            steady_at = yield from self._wait_for_anchor(TimeRef(STEADY))
            yield from self._wait_for_condition(entry, steady_at, steady_at)

    def waits_for_state_from_start(self, entry: TimelineEntry) -> bool:
        """Return whether the entry has no `at`, and a `when` that the start of the services can make true."""
        return not entry.has_own_at and isinstance(entry.when, Expectation) and bool(self.scenario.services)

    def _wait_for_condition(self, entry: TimelineEntry, since: Micros, anchor: Micros) -> ProcessBody:
        """Wait for the entry's `when` condition. Raise `CannotFire` if it will never hold."""
        if since > self.env.now:
            yield self.event_at(since, BEGIN_PRIORITY + entry.order)
            yield from self._make_up_for_pause(anchor, BEGIN_PRIORITY + entry.order)
        assert self.triggers is not None, f"{entry.label} has a condition, and nobody looks"
        awaited = self.triggers.wait(entry)
        began = self.env.now
        self._notify()
        reason = yield awaited
        if reason:
            raise CannotFire(reason)
        if self.env.now == began and (command := self._unanswered_update(entry)):
            yield command.ended  # until then, the service has the state of its previous update
            yield from self._wait_for_condition(entry, self.env.now, anchor)

    def _unanswered_update(self, entry: TimelineEntry) -> EntryState | None:
        """If the entry waits for a state of an update, return a command that is about to begin a new update."""
        if not isinstance(entry.when, Expectation) or entry.when.property != "update":
            return None
        for state in self.states.values():
            targets = state.entry.targets
            service = targets.get("update") or targets.get("rollback")
            if state.is_active and (service == entry.when.target or "deploy" in targets):
                return state
        return None

    def _name_node_of_event(self, entry: TimelineEntry) -> None:
        """Let the entry's selectors refer to the node of the event that it has waited for."""
        self.targets.pop(NODE_OF_EVENT, None)
        if self.triggers is not None and (node := self.triggers.nodes.get(entry.label)):
            self.targets[NODE_OF_EVENT] = (node,)

    # -- creation at 0s --
    def _create(self) -> ProcessBody:
        has_init_step = any(entry.verb == "init_swarm" for entry in self.scenario.timeline)
        if has_init_step and not self.cluster.founder:
            yield self.cluster.initialized
        creation = create_first_services(self.scenario, self.cluster, self.sent_specs, self._pause)
        if self.scenario.restores_state:
            yield from self._restore_state(creation)
        else:
            yield from creation
        self.created = True
        self._notify()

    def _restore_state(self, creation: ProcessBody) -> ProcessBody:
        """Create the services, and bring them into the state of the scenario's `now` section."""
        from .starting_state import StartingState

        state = StartingState(self.scenario, self.cluster)
        yield from state.hold()
        yield from creation
        self.is_restored = yield from state.restore()
        self._creation_done.succeed()

    # -- entries that are added during the run --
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

    def begin_now(self, entry: TimelineEntry) -> EntryState:
        """Fire a live entry immediately, within the current SimPy event. Raise `NoMatch` if it has no target."""
        choices = self._choices(entry)
        fire = self._prepare(entry, choices)
        choices.record()
        state = self.states[entry.label] = self._new_state(entry)
        ImmediateProcess(self.env, fire(state), entry.label).start()
        return state

    # -- faults with a rate (rates.py) --
    def _begin_drawing_failures(self, state: EntryState) -> None:
        assert self.start_rate is not None, f"nothing draws the failures of {state.entry.label}"
        state.is_rate_active = True
        self.start_rate(state.entry)

    def prepare_now(self, entry: TimelineEntry) -> ProcessBody:
        """Add a failure that was drawn for now, and return what runs it. Raise `NoMatch` if it has no target."""
        fire = self._prepare(entry, self._choices(entry))
        return fire(self.states.setdefault(entry.label, self._new_state(entry)))

    @property
    def failures_end(self) -> Micros:
        """The time from which no failure is drawn. `stop_at` only interrupts them."""
        if self.scenario.stops_early:
            return FOREVER
        return self.scenario.duration or FOREVER

    @property
    def drawn(self) -> list[TimelineEntry]:
        return [state.entry for state in self.states.values() if state.entry.is_drawn]

    # -- the interruptions of `test --crash-points`, during which the timeline stands still (pause.py) --
    def _begin_pause(self, pause: Pause, entry: TimelineEntry, duration: Micros) -> None:
        ImmediateProcess(self.env, pause.run(self.targets[entry.label], duration), "pause").start()
        if (point := self.scenario.crash_point_settings) and (label := point.away_until):
            self.env.process(pause.keep_orchestrators_away(self.states[label].happened))

    def _make_up_for_pause(self, since: Micros, priority: float) -> ProcessBody:
        """Prolong a wait that began at `since` and ends now, by the time for which the timeline has stood still."""
        if self._pause is None:
            return
        due = self.env.now
        delay = yield from self._pause.delay(since)
        if delay:
            yield self.event_at(max(due + delay, self.env.now), priority)


def _is_part_of_state(entry: TimelineEntry) -> bool:
    """Return whether the entry crashes the nodes that are down from the start."""
    is_crash = has_effect(entry.action, Effect.CRASHES_ENGINE)
    return is_crash and entry.when is None and entry.at.anchor is None and entry.at.high == 0
