"""Defines `Result`: a finished run's trace and verdicts, and the reports that can be made from them."""

from collections.abc import Callable, Container
from copy import copy
from dataclasses import dataclass, field, replace
from functools import cache, cached_property, partial
from math import isfinite
from typing import TYPE_CHECKING, Any

from swarmsim.analysis.checks.warnings import CONDITION, FAULT, MEMORY, SCENARIO, UNTESTED, X_SIM, Unused, unread
from swarmsim.analysis.history.missing import ends_awaiting_gossip
from swarmsim.analysis.judging.missed import find_missed, has_removed_a_route
from swarmsim.analysis.report.memory_limits import overcommitted
from swarmsim.api.values import Duration, Micros, is_number, plain_value, read_duration
from swarmsim.components.invariant import Invariant
from swarmsim.errors import SwarmsimError, import_pandas
from swarmsim.scenario.files.stamp import SESSION, Stamp
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import repeat_command, script_suffix
from swarmsim.text import count_of
from swarmsim.trace.recorder import Trace, to_json_value
from swarmsim.world.cluster import Cluster
from swarmsim.world.sim.calls import Calls
from .by_service import ByService
from .comparison import compare_with_swarmkit
from .description import may_end_without_routes
from .gc_tuning import infrequent_gc
from .invariant_setup import limits_of
from .route_forecast import forecast_routes
from .unused_names import unused_names
from .unused_settings import unused_settings

if TYPE_CHECKING:
    from pathlib import Path

    import networkx

    from swarmsim.analysis.checks.cause import Cause
    from swarmsim.analysis.checks.convergence.limits import TimeLimits
    from swarmsim.analysis.checks.harms import Harm
    from swarmsim.analysis.checks.outcome import Judgement, Outcome
    from swarmsim.analysis.checks.verdict import Verdict
    from swarmsim.analysis.checks.violation import Violation
    from swarmsim.analysis.data.stored_specs import StoredSpecs
    from swarmsim.analysis.data.successions import Succession
    from swarmsim.analysis.history import History
    from swarmsim.analysis.history.outage_records import OutageRecord
    from swarmsim.analysis.invariants.observer import InvariantObserver
    from swarmsim.analysis.judging.end_state import EndState, Program
    from swarmsim.analysis.judging.same_end import Undisturbed
    from swarmsim.analysis.web import Page
    from swarmsim.analysis.web.recording import Recording
    from swarmsim.api.specs import ContainerSpec
    from swarmsim.trace.application import Application

#: Recording messages and timers means repeating the run. With more SimPy events or trace events than these, that takes
#: seconds, so the HTML report omits the recording.
MAX_SIM_EVENTS, MAX_TRACE_EVENTS = 300_000, 20_000
#: A run is repeated at most this often to see whether later entries hide a failure, so that the cost stays linear.
MAX_REPETITIONS = 10
#: The reason that is recorded when the `until` callback ends a run.
ENDED_BY_CALLBACK = "enough was seen"


class RunState(str):
    """PASS, FAIL or UNKNOWN. Only PASS is true, so that `assert result.state` cannot pass by mistake."""

    __slots__ = ()

    def __bool__(self) -> bool:
        return self == "PASS"


@dataclass
class Result:
    """A finished run, with its trace and the verdicts of its checks."""

    scenario: Scenario
    seed: int
    trace: Trace
    ended_at: Micros
    why_ended: str
    cluster: Cluster
    took: float = 0.0  # seconds of real time
    observer: InvariantObserver | None = None  # set with `checks: invariants`, or if the user added invariants
    runner: Callable[..., Result] | None = None  # every repetition of the run calls it, with a changed scenario
    strict: bool = False  # if set, a PASS with a caveat fails
    unused_in_run: tuple[Unused, ...] = ()  # computed when the run ended, because a live simulation continues
    command: tuple[str, ...] = ()  # the user's command that acted on the swarm
    command_verdict: Verdict | None = None
    #: The swarmsim subcommand that repeats the run.
    repeated_by: str = "run"
    excused: tuple[str, ...] = ()  # checks that need not pass, because the user's command exited with an error
    #: If False, the judgement counts similar runs with and without the components only if a verdict depends on it.
    counts_similar_runs: bool = True
    desired_only: bool = False  # if set, `history` is the one that `History.as_desired` describes
    known_undisturbed: Undisturbed | None = None  # saves the run that `undisturbed` would need
    program: Program | None = None  # set in the runs of a program's crash points
    assumes_hit: bool = False  # a fault counts as a hit only because it might have affected gossip, which was skipped
    #: Gives more verdicts on a run whose other verdicts pass. It must not read `verdicts`.
    further_judge: Callable[[Result], list[Verdict]] | None = None
    restarts: int | None = None  # how often the user's controller was started again; None if there is none
    has_idle_controller: bool = False  # the user's controller never wrote
    #: Verdicts that replace those on the whole run: the ones from the time when the controller stopped, and the ones
    #: with a caveat from `analysis/judging/program_expectations.py`.
    verdicts_at_stop: tuple[Verdict, ...] = ()
    is_in_doubt: bool = False  # the user's command did not run as it really would, so a FAIL of the swarm is UNKNOWN
    #: The names of the verdicts that no other run has tested either. None stands for all.
    still_untested: Container[str] | None = None
    tested_causes: dict[str, Cause] = field(default_factory=dict, init=False)  # empty before `find_causes`

    def __post_init__(self) -> None:
        self.trace.describe_application = self._describe_application

    def _describe_application(self) -> Application:
        from .application import describe_application

        return describe_application(self, self.cluster.store_recorder.written_specs)

    @property
    def unused(self) -> tuple[Unused, ...]:
        """All warnings, such as about settings without effect: `.kind`, `.subject`, `.reason`, `.line`, `.text`.

        `kind` is `fault`, `x-sim`, `name`, `command`, `set`, `method`, `file`, `repeated`, `no-wait`, `unit`, `memory`,
        `program`, or `scenario` for a warning about the file itself. JSON reports have them under the key `unused`.
        """
        has_no_hit = any(verdict.name == "timeline" for verdict in self.untested)  # it is about the faults
        hidden = (*UNTESTED, FAULT) if has_no_hit else UNTESTED
        return tuple({warning.subject: warning for warning in self._warnings if warning.kind not in hidden}.values())

    @cached_property
    def _warnings(self) -> list[Unused]:
        harmless = set(self.scenario.harmless_remarks)
        warnings = [Unused(SCENARIO, text, "") for text in self.scenario.warnings if text not in harmless]
        warnings += [Unused(MEMORY, text, "") for text in overcommitted(self.scenario, self.trace)]
        warnings += [Unused(SCENARIO, text, "") for text in self._doubtful_calls]
        warnings += [*unused_settings(self.scenario, self.cluster), *self._without_effect]
        return warnings + unread(self.scenario.unread_files)

    @cached_property
    def _doubtful_calls(self) -> list[str]:
        from swarmsim.analysis.judging.broken_calls import call_warnings

        return list(call_warnings(self))

    @cached_property
    def _without_effect(self) -> list[Unused]:
        items = [*self.unused_in_run, *unused_names(self.scenario, self.history)]
        if self.early_violations:  # the run was stopped before these could have an effect
            items = [item for item in items if item.kind not in (FAULT, X_SIM)]
        return [item for item in items if item.kind != FAULT or not has_removed_a_route(item.subject, self.history)]

    @cached_property
    def sim_events(self) -> int:
        """The number of SimPy events in the run: a measure of its cost that is the same on every computer."""
        return self.cluster.env.count_scheduled()

    @cached_property
    def history(self) -> History:
        """The state of the swarm over time, built once from the trace."""
        from swarmsim.analysis.history import History

        with infrequent_gc():
            history = History(self.trace, self.desired_only)
        history.without_entries_from = partial(self._without_entries_from, {})
        if self.scenario.duration is None and self.runner is not None and self.why_ended != ENDED_BY_CALLBACK:
            history.with_duration = cache(self._with_duration)
        return history

    @cached_property
    def history_with_routes(self) -> History:
        """The history that says which routes gossip will not restore. That can take a repetition of the run."""
        from swarmsim.analysis.judging.collect import convergence_verdict

        scenario, history = self.scenario, self.history
        if self.runner is None or self.why_ended == ENDED_BY_CALLBACK:
            return history
        if not self.cluster.spec.gossip:
            must_repeat = may_end_without_routes(scenario, history)
        else:  # a run with invariants or a `duration` has no forecast of its own
            is_forecast = self.observer is None and scenario.duration is None
            must_repeat = not is_forecast and any(ends_awaiting_gossip(history, name) for name in history.downtime)
        if not must_repeat or (self.cluster.spec.gossip and convergence_verdict(self).state == "UNKNOWN"):
            return history
        components = tuple(kind for kind in scenario.components if not issubclass(kind, Invariant))
        plain = scenario.copy_with(by_invariants=False, compares=False, components=components)
        repetition = self.runner(plain, self.seed, gossip=True)
        if scenario.duration is not None:
            forecast_routes(repetition.cluster)
        return repetition.history

    def _without_entries_from(self, known: dict[Micros, History], at: Micros) -> History | None:
        if at not in known and self.runner is not None and len(known) < MAX_REPETITIONS:
            alone = self.run_variant(self.scenario.copy_with(no_entries_from=at), self.seed)
            known[at] = replace(alone, desired_only=self.desired_only).history
        return known.get(at)

    def _with_duration(self, duration: Micros) -> History:
        return self.run_variant(self.scenario.copy_with(duration=duration), self.seed).history

    @cached_property
    def stored_specs(self) -> StoredSpecs:
        from swarmsim.analysis.data.stored_specs import StoredSpecs

        return StoredSpecs(self.scenario, self.trace, self.cluster.store_recorder.written_specs, self.container_specs)

    @property
    def calls(self) -> Calls:
        return self.cluster.lookups.calls

    @cached_property
    def successions(self) -> list[Succession]:
        from swarmsim.analysis.data.successions import find_successions

        return find_successions(self)

    @cached_property
    def harms(self) -> list[Harm]:
        from swarmsim.analysis.judging.harm import apply_rules

        return apply_rules(self)

    @cached_property
    def container_specs(self) -> dict[str, ContainerSpec]:
        """The spec of every container that was started, by task ID."""
        return {task: spec for engine in self.cluster.engines.values() for task, spec in engine.started_specs.items()}

    @property
    def is_strict(self) -> bool:
        """Whether the check *strict* applies, because of `strict` or because the scenario has `strict: true`."""
        return self.strict or self.scenario.strict

    @cached_property
    def verdicts(self) -> list[Verdict]:
        """A verdict for each check and expectation: `.name`, `.state` (PASS, FAIL, UNKNOWN), `.seen`, `.line`."""
        untested = {(verdict.name, verdict.line): verdict for verdict in self.untested}
        verdicts = [untested.pop((verdict.name, verdict.line), verdict) for verdict in self.decided]
        return [*verdicts, *untested.values()]

    @property
    def failures(self) -> list[Verdict]:
        """The verdicts that are FAIL or UNKNOWN."""
        return [verdict for verdict in self.verdicts if not verdict.passed]

    @property
    def untested(self) -> list[Verdict]:
        """The verdicts that are UNKNOWN only because nothing has tested their subject."""
        if self.still_untested is None:
            return self._untested_alone
        return [v for v in self._untested_alone if v.name in self.still_untested] if self.still_untested else []

    @cached_property
    def _untested_alone(self) -> list[Verdict]:
        from swarmsim.analysis.judging.untested import untested_verdicts

        if self.has_crash_point or self.early_violations or self.why_skipped:
            return []
        early = [item for item in self.unused_in_run if item.kind == CONDITION]
        missed = find_missed(self, self.decided, early)
        idle = self.command_verdict if self.has_idle_controller else None
        return list(untested_verdicts(self.scenario, self.decided, [*self._without_effect, *missed], idle))

    def as_if_tested(self, still: Container[str] = ()) -> Result:
        """Return the result to report if other runs have tested all verdicts but those named in `still`."""
        _ = self.decided  # judge the run before it is copied, and so only once
        other = copy(self)
        other.still_untested = still
        vars(other).pop("verdicts", None)
        return other

    @cached_property
    def decided(self) -> list[Verdict]:
        """The verdicts, whether or not the run has tested them."""
        from swarmsim.analysis.judging.verdicts import decided_verdicts, with_doubt

        with infrequent_gc():  # the doubt comes last, because some rules excuse an UNKNOWN but not a FAIL
            return with_doubt(self, decided_verdicts(replace(self, is_in_doubt=False) if self.is_in_doubt else self))

    @property
    def objections(self) -> list[Verdict]:
        """The verdicts that did not pass, apart from those that are only untested."""
        return [verdict for verdict in self.decided if not verdict.passed]

    @cached_property
    def why_skipped(self) -> str:
        """The reason why the scenario's own checks are excused: a component changes what it `pins`. Otherwise ""."""
        if not (self.scenario.pins and self.scenario.components):
            return ""  # saves importing the invariants
        from swarmsim.analysis.invariants.pins import why_skipped

        return why_skipped(self.scenario)

    @cached_property
    def standard_verdicts(self) -> list[Verdict]:
        """The verdict of each check and expectation on its own, before invariants and excuses are considered."""
        from swarmsim.analysis.judging.verdicts import standard_verdicts

        with infrequent_gc():
            return standard_verdicts(self)

    @property
    def has_crash_point(self) -> bool:
        """Whether the leader or the user's program was interrupted, so that the run is compared with `undisturbed`."""
        return self.scenario.crash_point is not None or self.known_undisturbed is not None

    @cached_property
    def end_state(self) -> EndState:
        from swarmsim.analysis.judging.end_state import EndState

        return EndState(self.cluster, self.program)

    @cached_property
    def undisturbed(self) -> Undisturbed:
        """How the run ends without its crash point."""
        from swarmsim.analysis.judging.same_end import Undisturbed

        if self.known_undisturbed is not None:
            return self.known_undisturbed
        timeline = [entry for entry in self.scenario.timeline if not entry.is_crash_point]
        scenario = self.scenario.copy_with(timeline=timeline, duration=self.ended_at)
        return Undisturbed.of(self.run_variant(scenario, self.seed))

    @cached_property
    def judgement(self) -> Judgement:
        """All problems that were found, with their explanations, and the invariants that were disabled."""
        from swarmsim.analysis.judging.explain import explain

        with infrequent_gc():
            return explain(self)

    @property
    def outcome(self) -> Outcome:
        """`recovered`, `unsatisfiable`, `limitation`, `not-judged` or `violation` (docs/checks.md#outcomes)."""
        return self.judgement.outcome

    @property
    def violations(self) -> tuple[Violation, ...]:
        """The problems that nothing explains, as data (docs/reference/checks.md#violations-as-data)."""
        return self.judgement.violations

    @property
    def early_violations(self) -> tuple[str, ...]:
        """The messages of the violations that ended the run early."""
        return () if self.observer is None else tuple(problem.text for problem in self.observer.violations)

    @cached_property
    def limits(self) -> TimeLimits:
        return limits_of(self.scenario)

    @cached_property
    def differences(self) -> tuple[str, ...]:
        """A message for each way in which the run differs from unmodified SwarmKit. Needs `checks: compare`."""
        return tuple(difference.text for difference in self.compared())

    def compared(self) -> list[Violation]:
        """Return where the run is worse than, or differs from, unmodified SwarmKit. Needs `checks: compare`."""
        if not self.scenario.compares or self.scenario.cluster.only:
            return []
        assert self.runner is not None, "only `run` compares"
        return compare_with_swarmkit(self, self.runner)

    def find_causes(self) -> dict[str, Cause]:
        """Repeat the run without each timeline entry, and return the cause of each FAIL, by the verdict's name.

        A cause has `.passes_without`, a list of alternatives, each of which is a list of entries' names. It is empty if
        no removal helps, and None if that is not known. `.seeds` has the seeds that it was tested with. From
        then on, `html()` shows the causes too. A run with a crash point or with your own program gets none.
        """
        if not self.tested_causes and (names := self.testable_failures):
            from .causes import CauseSearch

            self.tested_causes = CauseSearch(self).causes_of(names, {})
        return self.tested_causes

    @property
    def testable_failures(self) -> list[str]:
        """The names of the verdicts that failed, if repeating the scenario would repeat this run."""
        was_cut_short = self.why_ended == ENDED_BY_CALLBACK and not self.early_violations
        if self.runner is None or self.command_verdict is not None or self.has_crash_point or was_cut_short:
            return []
        return list(dict.fromkeys(verdict.name for verdict in self.verdicts if verdict.state == "FAIL"))

    def run_variant(self, scenario: Scenario, seed: int) -> Result:
        assert self.runner is not None, "only `run` compares"
        return self.runner(scenario.copy_with(compares=False), seed, gossip=False)

    @property
    def state(self) -> str:
        """FAIL if any verdict fails, else UNKNOWN if any is unknown, else PASS. Only PASS is true in a condition."""
        states = {str(verdict.state) for verdict in self.verdicts}
        return RunState(next((state for state in ("FAIL", "UNKNOWN") if state in states), "PASS"))

    @property
    def passed(self) -> bool:
        """Whether every verdict is PASS. This is also the truth value of the result."""
        return self.state == "PASS"

    def __bool__(self) -> bool:
        """Return True if the run passed, so that `assert result` works as a test."""
        return self.passed

    @property
    def exit_code(self) -> int:
        return 0 if self.passed else 1

    @property
    def digest(self) -> str:
        """The hash of the trace, which is equal for runs with the same events."""
        with infrequent_gc():
            return self.trace.digest()

    @property
    def stamp(self) -> Stamp:
        """The header comment for saving this run as a session."""
        return Stamp(SESSION, state=str(self.state), digest=self.digest)

    @property
    def again(self) -> str:
        """The command that repeats the run, or the Python call if no command can express the scenario.

        Changes that you made to a loaded scenario become `--set` options.
        """
        command = repeat_command(self.scenario, self.seed, self.strict)
        if not self.command or not command.startswith("swarmsim run "):
            return command
        return f"swarmsim {self.repeated_by} {command.removeprefix('swarmsim run ')}{script_suffix(self.command)}"

    @cached_property
    def uptime(self) -> dict[str, float | None]:
        """Each service's percentage of the time from `steady` on in which it was not down; None if not measured."""
        from swarmsim.analysis.history.long_runs import measured_uptime

        uptimes = {name: measured_uptime(self.history, name) for name in self.history.services.by_name}
        percents = {name: uptime.percent if uptime else None for name, uptime in uptimes.items()}
        return ByService(percents, self.scenario.known.aliases)

    @cached_property
    def entry_point_uptime(self) -> dict[str, float | None]:
        """The same for each published port and proxy route, which is down while a service that it needs is down."""
        from swarmsim.analysis.history.long_runs import measured_uptime

        uptimes = {path.name: measured_uptime(self.history, path) for path in self.history.application.entry_points}
        return {name: uptime.percent if uptime else None for name, uptime in uptimes.items()}

    @property
    def starts_without_data(self) -> dict[str, int]:
        """How often each service started without its data, if it ever did. An uptime counts that time as up."""
        counts = {name: len(times) for name, times in self.history.application.all_starts_without_data.items()}
        return ByService(counts, self.scenario.known.aliases)

    @property
    def outages(self) -> dict[str, list[OutageRecord]]:
        """Each service's outages in order, with times in microseconds.

        An outage of `.service` lasts from `.since` to `.until`, which is the end of the run unless it `.is_over`.
        `.down` is its time without any replica, or 0, and the longest part of that begins at `.down_since`. `.cause`
        is a short text such as `crash: no leader`, and `.nodes` has that fault's nodes. If the cause is that all
        replicas were on one node, `.on_one_node_since` says since when.
        """
        from swarmsim.analysis.history.outage_records import outage_records

        outages = {name: list(outage_records(self.history, name)) for name in self.history.services.by_name}
        return ByService(outages, self.scenario.known.aliases)

    def outages_dataframe(self) -> Any:
        """Return `outages` as a pandas DataFrame (docs/reference/dataframes.md). Needs the `pandas` extra."""
        from swarmsim.analysis.history.outage_records import OutageRecord

        rows = [outage for outages in self.outages.values() for outage in outages]
        frame = import_pandas().DataFrame(rows, columns=OutageRecord._fields)
        times = ["since", "until", "down", "down_since", "on_one_node_since"]
        frame[times] = frame[times].astype(float) / 1e6
        return frame

    def to_dataframe(self) -> Any:
        """Return the trace as a DataFrame of events (docs/reference/dataframes.md). Needs the `pandas` extra."""
        rows = [
            {"seq": r.seq, "at": r.at / 1e6, "cause": r.cause, "event": type(r.event).__name__}
            | {name: to_json_value(value) for name, value in r.event._asdict().items()}
            for r in self.trace
        ]
        return import_pandas().DataFrame(rows)

    def plot(self, path: str | Path | None = None) -> Any:
        """Draw the run's figure, and save it to `path` if one is given.

        To draw a single panel into your own axes, use `swarmsim.plots`, as in `plots.replicas(result, ax=ax)`.
        """
        from swarmsim.analysis import plots

        with infrequent_gc():
            return plots.save_run_figure(self, path)

    def graph(self, at: float | Duration | None = None, port: int | str = 2377) -> networkx.DiGraph[str]:
        """Return the reachability graph, in which an edge from `a` to `b` means that `a` can reach `port` on `b`.

        `at` is a number of seconds or a duration such as "30s". The default is the end of the run.

        `port` is 2377 for Raft, API calls and heartbeats; "7946/tcp", "7946/udp" or 7946 (both must pass) for gossip;
        4789 for plain overlay networks; or "esp" for encrypted ones. A one-way partition removes both TCP edges, but
        only one edge for UDP or in a Raft-only cluster. Partial loss, delays, refused certificates and
        `cluster.network` remove none. Each node has the attributes `up` and `role` (`leader`, `candidate`, `follower`
        or empty). There are up to n × (n - 1) edges for n hosts.

        A host that is off has no edges. Otherwise only `partition` and a `loss` of 100% remove them, so an edge does
        not prove that the connection works well.
        """
        if at is None:
            time = self.ended_at
        elif is_number(seconds := plain_value(at)) and isfinite(seconds):
            time = round(seconds * 1e6)
        else:
            time = read_duration(at, "at")
        if not 0 <= time <= self.ended_at:
            raise SwarmsimError(f"at: {at} is outside the run, which ends at {self.ended_at / 1e6:.3f} s")
        return self.history.reachability.graph(time, port)

    def html(self) -> Page:
        """Return the run's interactive report as a self-contained HTML page, which a notebook can display."""
        from swarmsim.analysis.web import page

        with infrequent_gc():
            return page(self, self.cluster.spec, self._recording())

    def _recording(self) -> Recording | None:
        """Repeat the run to record its messages and timers. Return None if it is too large or the digest differs."""
        from swarmsim.analysis.web.recording import MAX_REPORT_ROWS, Recording

        if self.sim_events > MAX_SIM_EVENTS or len(self.trace) > MAX_TRACE_EVENTS:
            return None
        recordings: list[Recording] = []
        is_same = self.repeat_observed(lambda cluster: recordings.append(Recording(cluster, MAX_REPORT_ROWS)))
        return recordings[0] if is_same else None

    def message_diagram(self, what: str, start: Micros | None, end: Micros | None) -> Any:
        """Return the rows that `plots.messages` draws."""
        from .messages.choice import diagram_of

        return diagram_of(self, what, start, end)

    def repeat_observed(self, observe: Callable[[Cluster], None], gossip: bool = False) -> bool:
        """Repeat the run, first calling `observe` with its cluster. Return whether the repetition has the same digest.

        With `gossip`, it simulates gossip even if this run skipped it.
        """
        if self.runner is None:
            return False
        repetition = self.runner(
            self.scenario,
            self.seed,
            gossip=gossip or self.cluster.spec.gossip,
            observe=observe,
            until=lambda recorded: recorded.seq > len(self.trace),
        )
        return repetition.digest == self.digest

    def __repr__(self) -> str:
        """Name the first verdict that did not pass and the command, because pytest shows this for `assert result`."""
        text = f"Result({self.scenario.name!r}, seed {self.seed}, {self.state}, digest {self.digest[:12]}"
        if self.unused:
            text += f", {count_of(len(self.unused), 'warning')} in .unused"
        if not self.passed:
            from swarmsim.analysis.checks.explanations import explain_all

            [(_, explanation), *_] = explain_all(self.verdicts, self.history)
            text += f"; {explanation.headline}; again: {self.again}"
        return f"{text})"
