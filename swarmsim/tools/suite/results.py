"""The results of `swarmsim test`: a record for each run, and a report for each file.

A PASS line gives the impact of the worst run, or the time under-replicated as a range over the seeds. If a file passes
although the swarm did not recover, an extra line explains why. Violations that a scenario asks for with `violates` are
counted separately, as expected.
"""

import os
from collections.abc import Container, Iterator
from dataclasses import dataclass, field
from itertools import islice
from typing import TYPE_CHECKING, Any

from swarmsim.analysis.checks.impact import Kind
from swarmsim.analysis.checks.reservations import CAVEAT, WARNING
from swarmsim.analysis.checks.warnings import EXPECTATION, Unused, unused_in_all
from swarmsim.analysis.history.uptime import format_uptime
from swarmsim.api.grouping import group_pairs
from swarmsim.runner.batch.record import RunRecord, format_seeds, seeds_argument, worst_state
from swarmsim.text import count_of, format_range, join_and, shell_path

if TYPE_CHECKING:
    from swarmsim.analysis.checks.conclusion import Conclusion
    from .crash_point_report import CrashPoints
    from .rules import Rule

#: The most timeline entries, and the most choices of nodes for each, that are listed for one cause.
MAX_CHOICES = 4


@dataclass(kw_only=True)
class SuiteRun(RunRecord):
    """The record of one file run with one seed. Times are in seconds.

    What the run did not test does not count in its state until `keep_untested`, because another run may test it.
    """

    untested: dict[str, SuiteRun] = field(default_factory=dict)  # by verdict: the record if only that is untested
    idle: tuple[Unused, ...] | None = None  # the components that did not act; None if the run did not finish
    longest_outage: float | None = None  # over all services
    outages: dict[str, float] = field(default_factory=dict)  # each service's longest outage, or 0
    # The next four are earlier definitions, for comparing with baselines that older releases wrote.
    desired_outages: dict[str, float] = field(default_factory=dict)  # see `History.as_desired`
    desired_not_recovered: tuple[str, ...] = ()
    unmerged_outages: dict[str, float] = field(default_factory=dict)
    outages_without_starts: dict[str, float] = field(default_factory=dict)  # does not count interrupted starts
    not_recovered: tuple[str, ...] = ()  # the services that still lacked replicas when the run ended
    conclusion: Conclusion | None = None  # None if the run did not finish
    reservations: tuple[str, ...] = ()  # the kinds of reservation of a PASS, such as "a caveat"
    is_strict: bool = False  # by the option, which `strict` records, or by the scenario
    pinned: list[str] = field(default_factory=list)  # what it would test, if a component makes it SKIPPED
    is_component_error: bool = False  # it is an ERROR, because a component raised an exception during the run
    traceback: str = ""  # of the exception behind an ERROR or a BUG
    twice: bool = False  # the failure appeared only in the second run of `--twice`
    fails_with: dict[str, str] | None = None  # after `--mutate`: the mutant that made each expectation fail
    mutated_seeds: str = ""  # set if the file failed because no mutant broke an expectation with any of these seeds
    not_in_baseline: tuple[str, str] | None = None  # the path and the seeds of a baseline that lacks the file
    assumed_cluster: str = ""  # the sentence that names the nodes, if they were assumed
    lowest_uptime: tuple[float, str] | None = None  # of a long run: the percentage, and its entry point or service
    uptime_notes: tuple[str, ...] = ()  # of a long run: its lost data, and the assumptions of its uptimes

    ended_at: int = 0  # in microseconds
    causes: frozenset[tuple[str, ...]] = frozenset()  # of the verdicts that did not pass; see `causes.py`
    rule: Rule | None = None  # the rule that a FAIL broke
    can_repeat_with_invariants: bool = False  # it failed without them, and they might name its rule
    is_rule_from_repetition: bool = False
    event_count: int = 0  # the length of the trace
    chosen_nodes: dict[str, tuple[str, ...]] = field(default_factory=dict)  # by the label of each timeline entry
    ends_search: bool = False  # the user's command may have used another daemon, so it must not run again
    crash_points: CrashPoints | None = None  # set by `--crash-points` if the run itself passed

    def keep_untested(self, names: Container[str]) -> None:
        """Add the verdicts with these names, which no other run has tested either."""
        kept = [record for name, record in self.untested.items() if name in names]
        if kept and self.state == "PASS":
            self.state, self.conclusion, self.unused = "UNKNOWN", kept[0].conclusion, kept[0].unused
            self.blocks = tuple(line for record in kept for line in record.blocks)
            self.in_blocks = tuple(line for record in kept for line in record.in_blocks)
            self.block_headline = kept[0].block_headline
        self.reasons = list(dict.fromkeys([*self.reasons, *(line for record in kept for line in record.reasons)]))

    def take_crash_points(self) -> None:
        """Make the result of the crash points that of this record."""
        points = self.crash_points
        assert points is not None, "no crash point was tried"
        if points.groups:
            self.judgement = points.groups[0].effect.judgement or self.judgement
        if points.groups or points.untried:
            self.reservations = (*self.reservations, CAVEAT)
        if not points.passed:
            self.state, self.reasons, self.conclusion = points.state, [points.headline], None

    def failure_lines(self) -> list[str]:
        if self.traceback and os.environ.get("SWARMSIM_TRACEBACK"):
            return [*self.reasons, *self.traceback.splitlines()]
        if self.crash_points is None or self.crash_points.passed:
            return super().failure_lines()
        lines = self.crash_points.lines()
        # The last block's own `again:` line is the one that `again_lines` returns.
        return [*self.crash_points.notes(), *(lines[:-1] if lines[-1:] == self.again_lines() else lines)]

    def to_json(self) -> dict[str, Any]:
        return super().to_json() | ({} if self.crash_points is None else {"crash_points": self.crash_points.to_json()})

    @property
    def command(self) -> str:
        strict = ["--strict"] if self.strict else []
        if self.crash_points is not None and not self.crash_points.passed:
            saved = next((group.again for group in self.crash_points.groups if group.state != "PASS"), "")
            options = [*strict, f"--seeds {self.seed} --crash-points"]
            if 0 < self.crash_points.tried < self.crash_points.total:
                options.append(f"--max-points {self.crash_points.tried}")
            return saved or self.spec.command(None, *options, name="test")
        if self.not_in_baseline:
            path, seeds = self.not_in_baseline
            options = [*strict, *([f"--seeds {seeds}"] if seeds else []), f"--baseline {shell_path(path)}"]
            return self.spec.command(None, *options, name="test")
        if not (self.mutated_seeds or self.twice):
            return super().command
        seeds = f"--seeds {self.mutated_seeds} --mutate" if self.mutated_seeds else f"--seeds {self.seed} --twice"
        return self.spec.command(None, *strict, seeds, name="test")

    def again_lines(self) -> list[str]:
        """Return the lines that say how to repeat the run. There are none if the file could not be run."""
        was_run = self.is_component_error or self.state not in ("ERROR", "SKIPPED")
        return super().again_lines() if was_run else []


@dataclass
class FileReport:
    """The results of one file with all its seeds."""

    file: str
    runs: list[SuiteRun]
    has_baseline_warning: bool = False

    @property
    def state(self) -> str:
        return worst_state(self.runs)

    @property
    def is_pinned(self) -> bool:
        return all(run.pinned for run in self.runs)

    @property
    def _first_of_worst(self) -> SuiteRun:
        state = self.state
        return next(run for run in self.runs if run.state == state)

    @property
    def unused(self) -> tuple[Unused, ...]:
        """The parts of the scenario that had no effect with any seed."""
        return unused_in_all(run.unused for run in self.runs)

    @property
    def warnings(self) -> list[str]:
        """The warnings that `details` does not show already. A caveat is shown for the first seed that has one."""
        details = "\n".join(reason for run in self.runs if run.state == self.state for reason in run.reasons)
        warnings = [item.warning for item in self.unused if item.text not in details]
        if run := next((run for run in self.runs if run.caveats), None):
            warnings += [f"warning: seed {run.seed}: {caveat}" for caveat in run.caveats]
        if run := next(
            (run for run in self.runs if run.uptime_notes and not run.caveats and run.state == "PASS"), None
        ):
            warnings += [f"note: seed {run.seed}: {note}" for note in run.uptime_notes]
        return warnings

    @property
    def reservations(self) -> list[str]:
        """What a PASS leaves out with any seed. A warning counts only if it applies to all seeds."""
        if self.state != "PASS":
            return [WARNING] if self.unused else []
        kinds = dict.fromkeys(kind for run in self.runs for kind in run.reservations if kind != WARNING)
        return [*kinds, WARNING] if self.unused or self.has_baseline_warning else list(kinds)

    def keep_untested(self) -> None:
        """Make the runs UNKNOWN for what none of them has tested."""
        names = set(self.runs[0].untested).intersection(*(run.untested for run in self.runs))
        for run in self.runs:
            run.keep_untested(names)

    def fail_unbreakable(self) -> None:
        """Fail a passing file if `--mutate` could not break one of its expectations with any seed."""
        untested = [item.text for item in self.unused if item.kind == EXPECTATION]
        if untested and self.state == "PASS":
            first = self.runs[0]
            first.conclusion = None
            first.state, first.mutated_seeds = "FAIL", seeds_argument([run.seed for run in self.runs])
            first.reasons = [*untested, "tighten it, or add `nothing_happens: true` if it shows that nothing happens"]

    def head(self, groups: list[list[SuiteRun]] | None = None) -> str:
        """Return the text printed next to the state: the seeds and under-replicated times, or the error."""
        failed_seeds = [run.seed for run in self.runs if run.state != "PASS" and not run.pinned]
        if groups and groups != self.failure_groups():
            failed_seeds = sorted(run.seed for runs in groups for run in runs)
        if self.state == "ERROR":
            first = self._first_of_worst
            seeds = [run.seed for run in self.runs if run.reasons == first.reasons]
            return f"{format_seeds(seeds)}: {first.reasons[0]}" if first.is_component_error else first.reasons[0]
        if self.state == "SKIPPED":
            return f"cannot be deployed by itself: {self._first_of_worst.reasons[0]}"
        if self.runs[0].mutated_seeds:
            return f"has an expectation that cannot fail ({count_of(len(self.runs), 'seed')})"
        if not failed_seeds:
            reservations = f", with {join_and(self.reservations, 4)}" if self.reservations else ""
            return (
                count_of(len(self.runs), "seed")
                + self._crash_points()
                + (self._uptime() or self._impact())
                + reservations
            )
        if len(self.runs) == 1:
            return format_seeds(failed_seeds)
        return f"{format_seeds(failed_seeds)} ({len(failed_seeds)} of {count_of(len(self.runs), 'run')})"

    def _crash_points(self) -> str:
        reports = [run.crash_points for run in self.runs if run.crash_points is not None]
        tried, total = sum(report.tried for report in reports), sum(report.total for report in reports)
        left_out = f" and {total - tried} left out" if total > tried else ""
        return f", {count_of(tried, 'crash point')} tried{left_out}" if reports else ""

    def _notes_on_crash_points(self) -> list[str]:
        """Return the notes and warnings of the first seed that has a warning, or else of the first seed."""
        reports = [run.crash_points for run in self.runs if run.crash_points is not None]
        shown = sorted(reports, key=lambda report: not report.groups)[:1]
        return [line for report in shown for line in (*report.notes(), *report.lines())]

    def _uptime(self) -> str:
        """Give the lowest uptime of any entry point, or else of any service, with any seed, if the runs are long."""
        lowest = min((run.lowest_uptime for run in self.runs if run.lowest_uptime), default=None)
        return f", lowest uptime {format_uptime(lowest[0])} ({lowest[1]})" if lowest else ""

    def _impact(self) -> str:
        """Give the impact of the worst run. If services only lacked replicas, give the range of that time."""
        impacts = (run.conclusion.impact for run in self.runs if run.conclusion and run.conclusion.impact)
        worst = min(impacts, key=lambda impact: (impact[0].kind, -impact[0].size), default=())
        if worst and worst[0].kind is not Kind.FEWER:
            return f", {'at worst ' if len(self.runs) > 1 else ''}{' · '.join(map(str, worst))}"
        times = [round(run.longest_outage * 1e6) for run in self.runs if run.longest_outage]
        return f", under-replicated for {format_range(times)}" if times else ""

    def details(self, groups: list[list[SuiteRun]] | None = None) -> list[str]:
        """Return the lines below the heading: for each cause, the findings of its first seed and how to repeat it.

        `groups` selects some of the `failure_groups`.
        """
        if self.state == "PASS":
            return [*self._not_recovered(), *self._restarts(), *self._notes_on_crash_points()]
        if self.state == "SKIPPED":
            return []
        if self.state == "ERROR":
            return [*self._first_of_worst.failure_lines()[1:], *self._first_of_worst.again_lines()]
        groups = groups or self.failure_groups()
        lines = []
        for number, runs in enumerate(groups, 1):
            if len(groups) > 1:
                lines += ["", f"cause {number} of {len(groups)}: {format_seeds([run.seed for run in runs])}"]
            lines += [*islice(self._choices(runs), MAX_CHOICES), *runs[0].failure_lines(), *runs[0].again_lines()]
        return lines

    def failure_groups(self) -> list[list[SuiteRun]]:
        """Group the runs that failed in the same way. The first of each group is shown in full."""
        state = self.state
        failed = (run for run in self.runs if run.causes or run.state == state)
        return list(group_pairs(((run.state, run.causes, run.rule and run.rule.kind), run) for run in failed).values())

    def _restarts(self) -> list[str]:
        """Describe the first run whose controller was restarted, or has a note."""
        for run in self.runs:
            if run.controller and (run.controller["restarts"] or "note" in run.controller):
                summary, *output = run.controller_lines()
                return [f"seed {run.seed}: {summary}", *output]
        return []

    def _choices(self, runs: list[SuiteRun]) -> Iterator[str]:
        """Name the nodes that these runs chose, for each timeline entry whose nodes depend on the seed."""
        for label in runs[0].chosen_nodes:
            if len({run.chosen_nodes[label] for run in self.runs if label in run.chosen_nodes}) > 1:
                by_nodes = group_pairs((run.chosen_nodes.get(label, ()), run.seed) for run in runs)
                texts = [f"{join_and(nodes, 5)} ({format_seeds(seeds)})" for nodes, seeds in by_nodes.items() if nodes]
                if len(texts) > MAX_CHOICES:
                    texts[MAX_CHOICES:] = [count_of(len(texts) - MAX_CHOICES, "other choice")]
                yield f"`{label}` hit {'; '.join(texts) or 'no node'}"

    def _not_recovered(self) -> list[str]:
        """Describe the runs that passed without recovering, which a scenario may expect."""
        seeds: dict[str, list[int]] = {}
        for run in self.runs:
            has_point_groups = run.crash_points is not None and run.crash_points.groups
            if run.judgement is not None and run.judgement.findings and not has_point_groups:
                seeds.setdefault(run.judgement.summary, []).append(run.seed)
        return [f"{format_seeds(group)}: {summary}" for summary, group in seeds.items()]
