"""The check *convergence*: the swarm must match its spec within a bound after the last disturbance, and stay so.

A disturbance is the start or end of a timeline entry, or a component's command. `Convergence` replays the finished
trace. `watch` tells it whether the swarm has converged at each moment, and `bound` how long that may take.

Ordinarily, the verdict compares the two at the end of the run. Five failures stand however the run ends: an endless
loop, a component that never rests, a long outage that a component caused, a service that missed the scenario's own
bound, and a broken release.
"""

from dataclasses import replace
from functools import partial

from swarmsim.analysis.history import History
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from .. import related
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Handlers, State, Verdict, merge_handlers
from ..violation import Violation
from . import verdict_texts as texts
from .activity import MAX_ACTIVE_TIME
from .bound import SECOND, ConvergenceBound
from .limits import MAX_COMPONENT_WAIT, SWARMKIT_LIMITS, TimeLimits
from .problems import first_reasons
from .watch import ConvergenceWatch


class Convergence:
    """Every service matches its spec soon enough after the last fault or command, and until the run ends.

    There must be a leader, and each slot must have exactly one task that matches the spec, is on a READY node and has a
    running container. No other container of the slot may run on a READY node. A global service has a slot for each
    eligible node, and a job needs completed tasks. Every node that is up has a certificate for its desired role, and
    the Raft members are exactly the managers.

    - A slot that the restart policy leaves empty passes, and the report mentions it.
    - Containers that exit by themselves (`x-sim: run`) need not all run at once. Each slot must still run once, and
      be refilled if it loses its container for another reason and the restart policy says so.
    - An update or rollback that is paused at the end fails if its new tasks keep failing, or have used up their
      attempts. Exit code 0 of a service that always ended by itself is no failure.
    - If the scenario expects `update: paused` or `rollback_paused` for that pause, the outdated tasks are excused,
      and so are new tasks that keep failing. Nothing else is, such as a lack of nodes or a slow start. With
      `violates: convergence`, only the previous rule is turned off.
    - A global service is not checked on paused nodes, and a global job need not run on nodes that joined later.
    - A task that fits no node fails, with the scheduler's reason. So does an outdated task whose update is paused, or
      waits for a task that cannot run. SwarmKit has no timeout for that wait.
    - A component's command counts like the operator's. A component fails if it keeps running commands for more than
      15 minutes, less than six minutes apart, while the load is constant and nothing else happens (`never-rests`).
      Only scaling down may take longer. If that is intended, write `waives = ["never-rests"]` in its class.
    - The verdict is UNKNOWN unless the swarm stays converged for the *quiet time*. After a fault, that is the time to
      detect a failed node plus 0.5 s. Otherwise it is 1 s.
    """

    name = "convergence"

    def __init__(self, expectation: BoundExpectation | None = None, limits: TimeLimits = SWARMKIT_LIMITS) -> None:
        self.expectation = expectation
        self.watch = ConvergenceWatch()
        self.bound = ConvergenceBound(limits)
        self.converged_since: Micros | None = None  # None while not converged
        self.loop: events.EndlessLoopFound | None = None
        self.broken_releases: list[Violation] = []  # set before the verdict, because they need the run's history
        self._last_stopped: events.ContainerExited | None = None  # an old container that stopped at `converged_since`
        self._at: Micros = 0  # the time of the latest event
        self._last_service = ""  # the service of the event with which the swarm converged
        self._event_service = ""  # the service of the latest event
        self._since_by_service: dict[str, Micros | None] = {}  # kept only if the scenario sets its own bound
        self._late: list[Violation] = []  # from a component's long outage, or from the scenario's own bound
        self._commands: list[Recorded] = []  # the components' commands that have started the time limit again
        self._outage_cause: Recorded | None = None  # a component's command for a node, if it ended the convergence
        self._churn: Violation | None = None  # set if a component never rests
        watch = self.watch
        self._handlers = merge_handlers([watch, watch.leadership, watch.roles, watch.members, self.bound])
        self.handlers: Handlers = {
            **dict.fromkeys(self._handlers, self._on_event),
            events.EndlessLoopFound: self._on_loop_found,
            events.ComponentCommand: self._on_component_command,
        }

    @property
    def own_bound(self) -> Micros | None:
        """The bound that the scenario sets with `convergence: 90s`, if any."""
        return None if self.expectation is None else self.expectation.bound

    @property
    def _outage_limit(self) -> Micros:
        """The longest outage that a component's command may cause. It includes the time for a withheld node."""
        return max(MAX_COMPONENT_WAIT, self.own_bound or self.bound.total - self.bound.withheld_time)

    @property
    def limit(self) -> Micros:
        return self.bound.total if self.own_bound is None else self.own_bound

    # -- the verdict --
    def _judge_timing(self, end: Micros) -> tuple[State, str]:
        """Decide the ordinary case: the swarm must converge within the limit, and stay so for the quiet time."""
        last, disturbed, limit = self.bound.last_disturbance, self.bound.disturbed, self.limit
        if self.converged_since is None:
            state = UNKNOWN if end < last + limit else FAIL
            return state, texts.not_converged(state, end - last, disturbed, limit, self.watch.reasons())
        took = max(0, self.converged_since - last)
        if took > limit:
            return FAIL, texts.too_late(took, disturbed, limit)
        stable_for = end - max(self.converged_since, last)
        if stable_for < self.bound.quiet_time:
            return UNKNOWN, texts.too_brief(stable_for, self.bound.quiet_time)
        return PASS, texts.in_time(took, disturbed, limit, self._last_stopped)

    def verdict(self, end: Micros) -> Verdict:
        self._sample()
        violations = tuple(self._violations(end))
        has_failed_earlier = bool(self.loop or self._churn or self._late)
        if has_failed_earlier:
            state, seen = FAIL, violations[0].message
        else:
            state, seen = self._judge_timing(end)
        if self.broken_releases and state is not FAIL:
            state, seen, has_failed_earlier = FAIL, self.broken_releases[0].message, True
        violations += tuple(self.broken_releases)

        expectation = self.expectation or BoundExpectation("convergence")
        name, line = expectation.text or self.name, expectation.line
        details = tuple(self.watch.notes(but=[release.service for release in self.broken_releases]))
        listed = set(violations)
        tolerated = tuple(problem for problem in self.watch.problems(tolerated=True) if problem not in listed)
        verdict = Verdict(name, state, seen, line, details, always=True, violations=violations, tolerated=tolerated)
        if expectation.waived:
            return self._apply_waiver(verdict, expectation.waived_for)
        if state is PASS:
            return verdict

        if self.converged_since is None and not has_failed_earlier:
            waited = end - self.bound.last_disturbance
            explanation = texts.explain_not_converged(state, waited, self.bound.disturbed, self.limit)
            verdict = replace(verdict, explanation=explanation)
        bound = texts.describe_bound(self.bound, self.own_bound)
        if self.broken_releases and has_failed_earlier:
            return replace(verdict, details=(*self.watch.reasons()[1:], *details))  # no bound would change this
        if state is UNKNOWN and self.converged_since is not None:  # the bound was met, so it explains nothing
            bound = texts.advise_duration(
                max(self.converged_since, self.bound.last_disturbance) + self.bound.quiet_time
            )
        return replace(verdict, details=(*self.watch.reasons()[1:], *details, bound))

    def _violations(self, end: Micros) -> list[Violation]:
        """Return the problems that remain at the end of the run, or a violation for converging too late."""
        if self.loop is not None:
            return [texts.endless_loop(self.loop, end)]
        if self._churn is not None:
            return [self._churn]
        if self._late:
            return [*self._late, *self.watch.problems()]
        if self.converged_since is not None:
            took = self.converged_since - self.bound.last_disturbance
            if took > self.limit:
                return [texts.late_swarm(self._last_service, self.converged_since, took, self.limit)]
        return self.watch.problems()

    def _apply_waiver(self, verdict: Verdict, waived_for: tuple[str, ...] | None) -> Verdict:
        """Return the verdict under `convergence: waived`. A waiver may cover only some services."""
        if waived_for is not None:
            problems = dict.fromkeys((*verdict.violations, *self.watch.problems()))  # an endless loop hides the others
            if unexcused := tuple(p for p in problems if p.service and p.service not in waived_for):
                first, *others = first_reasons(unexcused)
                return replace(verdict, seen=first, details=tuple(others), violations=unexcused)
        seen = texts.WAIVED.format(seen=verdict.seen)
        return replace(verdict, state=PASS, seen=seen, sentence=texts.WAIVER_SENTENCE)

    # -- following the trace --
    def _on_event(self, recorded: Recorded) -> None:
        if recorded.at != self._at:
            self._sample()
            self._at = recorded.at
        self._event_service = getattr(recorded.event, "service", "")
        for handler in self._handlers[type(recorded.event)]:
            handler(recorded)

    def _on_loop_found(self, recorded: Recorded) -> None:
        self.loop = recorded.event

    def _sample(self) -> None:
        """Record whether the swarm is converged at the end of the current microsecond."""
        if self.expectation is not None and self.expectation.bound is not None:
            for name, is_converged in self.watch.converged_services().items():
                if not is_converged:
                    self._since_by_service[name] = None
                elif self._since_by_service.get(name) is None:
                    self._since_by_service[name] = self._at
        if not self.watch.converged:
            if self._commands and self.converged_since is not None:
                last = self._commands[-1]
                follows_node_command = last.event.nodes and self._at - last.at <= SECOND
                self._outage_cause = last if follows_node_command else None
            self.converged_since = None
        elif self.converged_since is None:
            self.converged_since = self._at
            self._last_service = self._event_service
            self._last_stopped = self._container_stopped_now()

    def _container_stopped_now(self) -> events.ContainerExited | None:
        """Return the latest exit of a container, if that container was stopped just now."""
        if self.watch.last_exit is None:
            return None
        exited, at = self.watch.last_exit
        return exited if exited.why == "stopped" and at == self._at else None

    # -- a component's commands --
    def _on_component_command(self, recorded: Recorded) -> None:
        """Report a component that keeps running commands, unless it may be reacting to failing tasks or nodes."""
        last_disturbance = self.bound.last_disturbance
        self._on_event(recorded)
        self._check_own_outage(recorded, last_disturbance)
        activity = self.bound.activity
        if not activity.is_endless or self.bound.limits.may_never_rest:
            self._commands.append(recorded)
            return
        incident = self.watch.last_incident
        may_be_reacting = incident >= activity.since and recorded.at - incident <= MAX_ACTIVE_TIME
        if self._churn is None and not may_be_reacting:
            self._churn = texts.never_rests(recorded, activity)

    def _check_own_outage(self, command: Recorded, last_disturbance: Micros) -> None:
        """Report a long outage that a component caused by changing a node, before its next command can hide it."""
        cause = self._outage_cause
        if cause is None or self.converged_since is not None or last_disturbance != self._commands[-1].at:
            self._outage_cause = None  # the outage is over, or a timeline entry may have prolonged it
        elif command.event.nodes and command.at - cause.at > (limit := self._outage_limit):
            self._late.append(texts.long_outage(cause, command.at, limit))
            self._outage_cause = None

    # -- the scenario's own bound --
    def time_each_service(self, history: History) -> None:
        """Apply the scenario's own bound to each service, counted from the last entry that is related to the service.

        Otherwise any later entry would restart the bound. A service that no entry disturbed is not timed.
        """
        assert self.own_bound is not None, "services are timed separately only against the scenario's own bound"
        self._sample()
        starts = [action.at for action in history.entries.actions] + [command.at for command in self._commands]
        first_entry = min(starts, default=0)
        for name, since in self._since_by_service.items():
            if since is None or since < first_entry:
                continue
            # The -1 makes the search include entries at 0 s.
            last = related.last_related(history, partial(related.to_service, name), -1, history.end)
            start, text = 0, "the start"
            if last is not None:
                start, text = last.ended_at, str(last)
            for command in self._commands:
                if start < command.at <= since and (command.event.nodes or command.event.target == name):
                    start, text = command.at, texts.quote_command(command)
            took = since - start
            if took > self.limit:
                self._late.append(texts.late_service(name, since, took, text, self.limit))
