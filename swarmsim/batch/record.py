"""The result of one run, small enough to send between processes, and the exit code that follows from many."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import KW_ONLY, dataclass, field
from itertools import groupby
from typing import TYPE_CHECKING, Any, Self

from ..bugs import bug_said
from ..errors import ScenarioError, SwarmsimError

if TYPE_CHECKING:
    from ..checks.outcome import Judgement
    from ..checks.verdict import Verdict
    from ..report.unused import Unused
    from ..runner.result import Result
    from ..scenario.run_spec import RunSpec

FAILED, MISTAKE = 1, 2
#: The states of a run, worst first, with their exit codes (docs/running.md#exit-codes). ERROR is a user's mistake.
EXIT_CODES = {"BUG": 3, "DIFFERED": 4, "ERROR": MISTAKE, "FAIL": FAILED, "UNKNOWN": FAILED, "SKIPPED": 0, "PASS": 0}
_DIED = "a bug in swarmsim: its process died"


@dataclass
class RunRecord:
    """One spec with one seed. Each command adds its own data in a subclass."""

    spec: RunSpec
    seed: int  # -1 if the file was to give it and did not load
    state: str = "PASS"
    lines: list[str] = field(default_factory=list)  # why the state is not PASS
    _: KW_ONLY
    digest: str = ""  # "" if the run did not finish, and in commands that show no digests, because they cost time
    judgement: Judgement | None = None  # None if the run did not finish, or the command judges it in its own way
    unused: tuple[Unused, ...] | None = None  # None if the run did not finish
    downtime: dict[str, dict[str, float]] | None = None  # by service; None if it was not measured
    strict: bool = False
    seconds: float = field(default=0.0, compare=False)  # of wall time

    @classmethod
    def of(cls, spec: RunSpec, result: Result, **own: Any) -> Self:
        """The record of a finished run. `own` are the fields of a subclass."""
        lines = [verdict_line(verdict) for verdict in result.verdicts if verdict.state != "PASS"]
        if lines and result.scenario.stamp is not None:
            from ..report.page import replay_notes

            lines += replay_notes(result)
        fields: dict[str, Any] = {"digest": result.digest, "judgement": result.judgement, "unused": result.unused}
        fields["downtime"] = _downtime(result)
        return cls(spec, result.seed, result.state, lines, strict=result.strict, **(fields | own))

    @classmethod
    def of_error(cls, spec: RunSpec, seed: int, error: Exception, **own: Any) -> Self:
        """The record of a run that raised an exception."""
        if isinstance(error, SwarmsimError):
            return cls(spec, seed, "ERROR", _error_lines(error, spec.file), **own)
        return cls(spec, seed, "BUG", [f"a bug in swarmsim: {bug_said(error)}"], **own)

    @classmethod
    def of_dead_worker(cls, spec: RunSpec, seed: int, **own: Any) -> Self:
        """For a run whose process dies each time. Every command lists it as BUG, goes on, and exits with 3."""
        return cls(spec, seed, "BUG", [_DIED], **own)

    @property
    def worker_died(self) -> bool:
        return self.state == "BUG" and self.lines == [_DIED]

    @property
    def error(self) -> str:
        """Why the run has no result; "" if it has one."""
        return "\n".join(self.lines) if self.state in ("ERROR", "BUG") else ""

    @property
    def file(self) -> str:
        return self.spec.file

    @property
    def name(self) -> str:
        """Tells the run from the others of its file."""
        return f"seed {self.seed}" if self.seed >= 0 else "load"

    @property
    def command(self) -> str:
        """The command that repeats the run; "" for a scenario that exists only in memory."""
        if self.spec.keys is not None:
            return ""
        return self.spec.command(None if self.seed < 0 else self.seed, *["--strict"] * self.strict)

    def again(self) -> list[str]:
        """The line that ends the report of a run that did not pass."""
        return [f"again: {self.command}"] if self.state != "PASS" and self.command else []

    @property
    def headline(self) -> str:
        """The state, the name and the reasons on one line."""
        return " ".join(f"{self.state} {self.name}: {' '.join(self.lines)}".splitlines())

    def report(self, command: str = "") -> list[str]:
        """For a list of the runs that have no result. `command` repeats a run that its spec alone does not describe."""
        return [self.headline, f"  again: {command or self.command}"]

    def to_json(self) -> dict[str, Any]:
        """See docs/ci.md for the keys."""
        return (
            {"file": self.file, "seed": self.seed, "state": self.state, "lines": self.lines, "digest": self.digest}
            | ({} if self.judgement is None else self.judgement.to_json())
            | {"unused": [one.to_json() for one in self.unused or ()], "downtime": self.downtime}
            | {"error": self.error or None, "again": self.command or None}
        )


def _downtime(result: Result) -> dict[str, dict[str, float]] | None:
    """The times of each service, in seconds."""
    history = result.history
    if history.why_not_measured and history.longest_outage is None:
        return None
    return {
        result.scenario.stack.short(name): {
            "longest_down": one.down / 1e6,
            "total_down": one.total_down / 1e6,
            "longest_degraded": one.degraded / 1e6,
            "total_degraded": one.total_degraded / 1e6,
            "longest_recovery": one.longest / 1e6,
            "recovered": one.recovered,
        }
        for name, one in history.downtime.items()
    }


def worst_state(records: Iterable[RunRecord]) -> str:
    states = {record.state for record in records}
    return next((state for state in EXIT_CODES if state in states), "PASS")


def exit_code(records: Iterable[RunRecord]) -> int:
    return EXIT_CODES[worst_state(records)]


def format_seeds(seeds: Sequence[int]) -> str:
    """`seed 3`, `seeds 3 and 5`."""
    if len(seeds) == 1:
        return f"seed {seeds[0]}"
    shown = [str(seed) for seed in seeds[:5]]
    last = f"{len(seeds) - 4} more" if len(seeds) > 5 else shown[-1]
    return f"seeds {', '.join(shown[:4] if len(seeds) > 5 else shown[:-1])} and {last}"


def seeds_argument(seeds: Sequence[int]) -> str:
    """The value of `--seeds` that gives these ascending seeds: `1..5`, or `1..3,7..7`."""
    ranges = [[seed for _, seed in some] for _, some in groupby(enumerate(seeds), lambda pair: pair[1] - pair[0])]
    return ",".join(f"{some[0]}..{some[-1]}" for some in ranges)


def verdict_line(verdict: Verdict) -> str:
    """`line 14: web running 8 within 60s after partition.end: 7 from 85.3 s to the end`."""
    return f"{f'line {verdict.line}: ' if verdict.line else ''}{verdict.name}: {verdict.seen}"


def _error_lines(error: SwarmsimError, file: str) -> list[str]:
    """Without the name of `file`, which the report has already."""
    from ..scenario.problems import MAX_PROBLEMS

    if not isinstance(error, ScenarioError):
        return [str(error)]
    lines = []
    for problem in error.problems[:MAX_PROBLEMS]:
        where = f"line {problem.line}: " if problem.line else ""
        other = "" if problem.file == file else f"{problem.file}: "
        lines.append(f"{other}{where}{problem.text}")
    return lines


__all__ = ["FAILED", "MISTAKE", "RunRecord", "exit_code", "format_seeds", "seeds_argument", "worst_state"]
