"""The interface of what `test --crash-points` interrupts, and the leader. `scripts/crash_points.py` has programs."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any, Protocol

from swarmsim.analysis.judging.commits import Commit
from swarmsim.analysis.judging.same_end import Undisturbed
from swarmsim.api.values import Micros, format_duration
from swarmsim.runner.batch.interruptions import INTERRUPTIONS
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from ..judged_run import run


class Target(Protocol):
    extra_time: Micros  # added to each run, for the interruption itself and for convergence

    def run_undisturbed(self, scenario: Scenario, seed: int) -> Result:
        """Return the run whose commits are the points."""

    def interruptions(self, commit: Commit) -> list[dict[str, Any]]:
        """Return each `Interruption.entry` for a commit of that run. The first one takes the logic away."""

    def read_cases(self, commits: list[Commit]) -> Iterable[tuple[Commit, dict[str, Any], Micros]]:
        """Return each `Interruption.entry` that disturbs a read, with its commit and its time."""

    def run_point(self, scenario: Scenario, seed: int, undisturbed: Undisturbed) -> tuple[Result, list[str]]:
        """Return an interrupted run, and more sentences for the case that it fails."""

    def describe(self, scenario: Scenario) -> str:
        """Describe the interruption of a run that has no result."""

    def why_no_point(self, reference: Result) -> str: ...


class Leader:
    extra_time: Micros = 360_000_000

    def run_undisturbed(self, scenario: Scenario, seed: int) -> Result:
        return replace(run(scenario, seed, gossip=False), counts_similar_runs=False)

    def interruptions(self, commit: Commit) -> list[dict[str, Any]]:
        return [{"at": format_duration(commit.at + 1), **how, "crash_point": True} for how in INTERRUPTIONS]

    def read_cases(self, commits: list[Commit]) -> Iterable[tuple[Commit, dict[str, Any], Micros]]:
        return ()

    def run_point(self, scenario: Scenario, seed: int, undisturbed: Undisturbed) -> tuple[Result, list[str]]:
        return replace(run(scenario, seed, gossip=False), known_undisturbed=undisturbed), []

    def describe(self, scenario: Scenario) -> str:
        entry = scenario.timeline[-1]
        return f"The leader {'crashed' if entry.verb == 'crash' else 'was frozen'} at {entry.at.low / 1e6:.3f} s."

    def why_no_point(self, reference: Result) -> str:
        if reference.history.entries.steady_at is None:
            return "`steady` is never reached"
        return "no service, node or task changes from `steady` on"
