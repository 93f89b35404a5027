"""Gathers the runs of `swarmsim explore` for its report."""

from typing import Any

from swarmsim.analysis.checks.outcome import OutcomeTally
from swarmsim.analysis.checks.warnings import Unused, unused_in_all
from swarmsim.runner.batch.record import EXIT_FAILED, NamedRecord, exit_code
from swarmsim.text import count_of
from swarmsim.tools.explore.component_counts import ComponentCounts
from swarmsim.tools.explore.search import GeneratedRun
from swarmsim.tools.explore.situations import SituationCounts


class SearchResults:
    """The totals of the runs so far, and the runs that failed."""

    def __init__(self, components: ComponentCounts, strict: bool) -> None:
        self.components = components
        self.strict = strict
        self.run_count = 0
        self.tally = OutcomeTally()
        self.situations = SituationCounts()
        #: The failed runs, by their cause.
        self.causes: dict[str, list[GeneratedRun]] = {}
        #: The inputs that had no effect in any run, or None while no run has reported on them.
        self.unused_inputs: tuple[Unused, ...] | None = None
        #: A case for each run, if a JUnit report is wanted.
        self.test_cases: list[NamedRecord] = []

    def add(self, record: GeneratedRun) -> None:
        self.run_count += 1
        self.tally.add(record.judgement, record.seed)
        self.situations.add(record.situations)
        self.components.add(record.components)
        if record.unused is not None:
            self.unused_inputs = unused_in_all([self.unused_inputs, record.unused])
        if record.fails(self.strict):
            self.causes.setdefault(record.cause, []).append(record)

    def failures(self) -> list[GeneratedRun]:
        return [failure for records in self.causes.values() for failure in records]

    def verdict(self) -> tuple[str, int]:
        """Return the verdict for the last line, and the exit code."""
        failures = self.failures()
        scenarios = count_of(self.run_count, "generated scenario")
        if not failures:
            return f"PASS: no violation in {scenarios}", 0
        code = exit_code(failures) or EXIT_FAILED  # with --strict, a run that passed can be a failure
        return f"FAIL: {len(failures)} of {scenarios} failed", code

    def to_json(self) -> dict[str, Any]:
        unused = list(self.unused_inputs or ())
        if not self.causes:
            unused += self.components.untested
        return {
            **self.tally.to_json(),
            "situations": self.situations.to_json(),
            "unused": [item.to_json() for item in unused],
            "failures": [failure.to_json() for failure in self.failures()],
            "components": self.components.to_json(),
        }
