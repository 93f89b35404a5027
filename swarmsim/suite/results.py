"""The results of `swarmsim test`: a record for each run, and a report for each file."""

from __future__ import annotations

from dataclasses import dataclass, field

from ..batch.record import RunRecord, format_seeds, seeds_argument, worst_state
from ..report.unused import EXPECTATION, Unused, in_all
from ..scenario.words import count_of


@dataclass(kw_only=True)
class SuiteRun(RunRecord):
    """One file with one seed. Times are in seconds."""

    longest_outage: float | None = None  # of any service
    outages: dict[str, float] = field(default_factory=dict)  # the longest of each service; 0: none
    unmerged_outages: dict[str, float] = field(default_factory=dict)  # the same, as the first baselines measured it
    outages_without_starts: dict[str, float] = field(default_factory=dict)  # before interrupted starts were counted
    not_recovered: tuple[str, ...] = ()  # the services that still lacked replicas when the run ended
    twice: bool = False  # only the second run, in another process, has shown the failure
    fails_with: dict[str, str] | None = None  # after `--mutate`: the mutant that made each expectation fail
    mutated_seeds: str = ""  # set if it failed because an expectation could not fail with any of these seeds

    @property
    def command(self) -> str:
        if not (self.mutated_seeds or self.twice):
            return super().command
        seeds = f"--seeds {self.mutated_seeds} --mutate" if self.mutated_seeds else f"--seeds {self.seed} --twice"
        return self.spec.command(None, *["--strict"] * self.strict, seeds, name="test")

    def again(self) -> list[str]:
        """A mistake in the file has its line instead."""
        return [] if self.state in ("ERROR", "SKIPPED") else super().again()


@dataclass
class FileReport:
    """One file with all its seeds."""

    file: str
    runs: list[SuiteRun]

    @property
    def state(self) -> str:
        return worst_state(self.runs)

    @property
    def unused(self) -> tuple[Unused, ...]:
        """What had no effect with any of the seeds."""
        return in_all(run.unused for run in self.runs)

    def fail_untested(self) -> None:
        """After `--mutate`: a file that passed fails if one of its expectations could not fail with any seed."""
        untested = [one.text for one in self.unused if one.kind == EXPECTATION]
        if untested and self.state == "PASS":
            first = self.runs[0]
            first.state, first.mutated_seeds = "FAIL", seeds_argument([run.seed for run in self.runs])
            first.lines = [*untested, "tighten it, or add `nothing_happens: true` if it shows that nothing happens"]

    def head(self) -> str:
        """What stands beside the state: seeds, and how long services were under-replicated; or what is wrong."""
        bad = [run.seed for run in self.runs if run.state != "PASS"]
        if self.state == "ERROR":
            return self.runs[0].lines[0]
        if self.state == "SKIPPED":
            return f"cannot be deployed by itself: {self.runs[0].lines[0]}"
        if self.runs[0].mutated_seeds:
            return f"has an expectation that cannot fail ({count_of(len(self.runs), 'seed')})"
        if not bad:
            return count_of(len(self.runs), "seed") + self._outages()
        return f"{format_seeds(bad)} ({len(bad)} of {count_of(len(self.runs), 'run')})"

    def _outages(self) -> str:
        times = [run.longest_outage for run in self.runs if run.longest_outage]
        if not times:
            return ""
        low, high = f"{min(times):.1f} s", f"{max(times):.1f} s"
        return f", under-replicated for {low}" + ("" if low == high else f" to {high}")

    def details(self) -> list[str]:
        """The lines below: what was seen with the first bad seed, and how to see it again."""
        if self.state == "PASS":
            return self._not_recovered()
        if self.state == "SKIPPED":
            return []
        if self.state == "ERROR":
            return self.runs[0].lines[1:]
        first = next(run for run in self.runs if run.state == self.state)
        blamed = [] if first.judgement is None else first.judgement.violations[:1]
        decisions = [
            one.responsible for one in blamed if one.component and not any(one.text in line for line in first.lines)
        ]
        return [*first.lines, *decisions, *first.again()]

    def _not_recovered(self) -> list[str]:
        """A run can pass without having recovered, for example if the scenario expects that."""
        seeds: dict[str, list[int]] = {}
        for run in self.runs:
            if run.judgement is not None and run.judgement.findings:
                seeds.setdefault(run.judgement.summary, []).append(run.seed)
        return [f"{format_seeds(some)}: {summary}" for summary, some in seeds.items()]
