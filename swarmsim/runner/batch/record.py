"""Defines `RunRecord`, a run's result in a form small enough to send between processes, and the exit codes."""

from collections.abc import Iterable, Sequence
from dataclasses import KW_ONLY, dataclass, field
from itertools import groupby
from typing import TYPE_CHECKING, Any, Self

from swarmsim.bugs import describe_bug
from swarmsim.errors import ScenarioError, SwarmsimError

if TYPE_CHECKING:
    from swarmsim.analysis.checks.outcome import Judgement
    from swarmsim.analysis.checks.verdict import Verdict
    from swarmsim.analysis.checks.warnings import Unused
    from swarmsim.scenario.run_spec import RunSpec
    from ..result import Result

EXIT_FAILED, EXIT_USER_ERROR = 1, 2
#: The states of a run, worst first, with their exit codes (docs/running.md#exit-codes). ERROR is a user's mistake.
EXIT_CODES = {
    "BUG": 3,
    "DIFFERED": 4,
    "ERROR": EXIT_USER_ERROR,
    "FAIL": EXIT_FAILED,
    "UNKNOWN": EXIT_FAILED,
    "SKIPPED": 0,
    "PASS": 0,
}
_WORKER_DIED = "a bug in swarmsim: its process died"


@dataclass
class RunRecord:
    """The result of running one `RunSpec` with one seed. Each command adds its own data in a subclass."""

    spec: RunSpec
    seed: int  # -1 if the seed should have come from a file that did not load
    state: str = "PASS"
    reasons: list[str] = field(default_factory=list)  # why the state is not PASS
    _: KW_ONLY
    digest: str = ""  # empty if the run did not finish, or if the command skips digests to save time
    judgement: Judgement | None = None  # None if the run did not finish, or the command judges it in its own way
    unused: tuple[Unused, ...] | None = None  # None if the run did not finish
    downtime: dict[str, dict[str, float | None]] | None = None  # by service; None if it was not measured
    entry_points: list[dict[str, Any]] | None = None  # None if they were not measured
    caveats: tuple[str, ...] = ()  # each verdict that passed with a caveat
    blocks: tuple[str, ...] = ()  # the lines that explain the verdicts that did not pass, if they were asked for
    block_headline: str = ""  # that of the main block
    in_blocks: tuple[str, ...] = ()  # the `reasons` that the blocks cover
    controller: dict[str, Any] | None = None  # its `summary`, `restarts` and `last_output`
    strict: bool = False
    seconds: float = field(default=0.0, compare=False)  # wall-clock time

    @classmethod
    def of(
        cls, spec: RunSpec, result: Result, *, for_json: bool = True, with_blocks: bool = False, **extra: Any
    ) -> Self:
        """Create the record of a finished run. `extra` holds the fields of a subclass.

        `for_json` adds the digest and the other facts that only JSON reports have.
        """
        reasons = [verdict_line(verdict) for verdict in result.verdicts if verdict.state != "PASS"]
        fields: dict[str, Any] = {}
        if reasons and with_blocks:
            from swarmsim.analysis.report.failures import failure_lines, failures_to_print

            failures = failures_to_print(result)
            sentences = [sentence for failure in failures for sentence in failure.explanation.sentences]
            fields = {
                "blocks": tuple(failure_lines(failures)),
                "block_headline": failures[0].explanation.headline,
            }
            fields["in_blocks"] = (*reasons, *sentences)
        if reasons and result.scenario.stamp is not None:
            from swarmsim.analysis.report.page import replay_notes

            reasons += replay_notes(result)
        if for_json:
            from swarmsim.analysis.report.uptimes import entry_points_to_json  # `--help` must not import the analysis

            entry_points = list(entry_points_to_json(result.history, result.scenario.stack.short_name))
            fields |= {"digest": result.digest, "downtime": _downtime(result), "entry_points": entry_points}
        fields |= {"judgement": result.judgement, "unused": result.unused}
        fields["caveats"] = tuple(verdict_line(verdict) for verdict in result.verdicts if verdict.caveat)
        if result.restarts is not None and (own := result.command_verdict) is not None:
            output = [line.removeprefix("| ") for line in own.details]
            fields["controller"] = {"summary": own.seen, "restarts": result.restarts, "last_output": output}
            fields["controller"] |= {"note": own.note} if own.note else {}
        return cls(spec, result.seed, str(result.state), reasons, strict=result.strict, **(fields | extra))

    @classmethod
    def of_error(cls, spec: RunSpec, seed: int, error: Exception, **extra: Any) -> Self:
        """Create the record of a run that raised an exception."""
        if isinstance(error, SwarmsimError):
            return cls(spec, seed, "ERROR", _error_lines(error, spec.file), **extra)
        return cls(spec, seed, "BUG", [f"a bug in swarmsim: {describe_bug(error)}"], **extra)

    @classmethod
    def of_dead_worker(cls, spec: RunSpec, seed: int, **extra: Any) -> Self:
        """Create the record of a run that keeps killing its process. Commands report BUG, continue and exit with 3."""
        return cls(spec, seed, "BUG", [_WORKER_DIED], **extra)

    @property
    def worker_died(self) -> bool:
        return self.state == "BUG" and self.reasons == [_WORKER_DIED]

    @property
    def error(self) -> str:
        """The reason why the run has no result, or "" if it has one."""
        return "\n".join(self.reasons) if self.state in ("ERROR", "BUG") else ""

    @property
    def file(self) -> str:
        return self.spec.file

    @property
    def name(self) -> str:
        """A label that distinguishes this run from other runs of the same file."""
        return f"seed {self.seed}" if self.seed >= 0 else "load"

    @property
    def command(self) -> str:
        """The command that repeats the run, or "" if the scenario exists only in memory."""
        if self.spec.keys is not None:
            return ""
        options = ["--strict"] if self.strict else []
        return self.spec.command(None if self.seed < 0 else self.seed, *options)

    def controller_lines(self) -> list[str]:
        if self.controller is None:
            return []
        return [self.controller["summary"], *(f"| {line}" for line in self.controller["last_output"])]

    def again_lines(self) -> list[str]:
        """Return the `again:` line that ends the report of a run that did not pass, or no lines."""
        return [f"again: {self.command}"] if self.state != "PASS" and self.command else []

    @property
    def summary(self) -> str:
        """One line on why the run did not pass."""
        if self.blocks and self.state in ("FAIL", "UNKNOWN"):
            return self.block_headline
        return self.reasons[0] if self.reasons else self.state

    def failure_lines(self) -> list[str]:
        """Return the blocks of the verdicts that did not pass, followed by any other reasons."""
        if self.state not in ("FAIL", "UNKNOWN"):
            return self.reasons
        return [*self.blocks, *(reason for reason in self.reasons if reason not in self.in_blocks)]

    @property
    def headline(self) -> str:
        """The state, the name and the reasons on one line."""
        return " ".join(f"{self.state} {self.name}: {' '.join(self.reasons)}".splitlines())

    def report(self, command: str = "") -> list[str]:
        """Return the lines for a run that has no result. Pass `command` if the spec alone cannot repeat the run."""
        return [self.headline, f"  again: {command or self.command}"]

    def to_json(self) -> dict[str, Any]:
        """Return the record as JSON data. See docs/reference/json-keys.md for the keys."""
        return (
            {"file": self.file, "seed": self.seed, "state": self.state, "lines": self.reasons, "digest": self.digest}
            | ({} if self.judgement is None else self.judgement.to_json())
            | {"unused": [unused.to_json() for unused in self.unused or ()], "downtime": self.downtime}
            | ({} if self.entry_points is None else {"entry_points": self.entry_points})
            | ({"caveats": list(self.caveats)} if self.caveats else {})
            | ({"controller": self.controller} if self.controller else {})
            | {"error": self.error or None, "again": self.command or None}
        )


@dataclass(kw_only=True)
class NamedRecord(RunRecord):
    """A result that `swarmsim run` does not repeat, such as that of one service in a plan."""

    label: str
    again: str  # the command that repeats it, or ""

    @classmethod
    def like(cls, run: RunRecord, label: str, again: str) -> Self:
        """Return the verdict of a run under another name, without the data of its subclass."""
        record = cls(run.spec, run.seed, run.state, run.reasons, label=label, again=again)
        record.judgement, record.seconds = run.judgement, run.seconds
        return record

    @property
    def name(self) -> str:
        return self.label

    @property
    def command(self) -> str:
        return self.again


def _downtime(result: Result) -> dict[str, dict[str, float | None]] | None:
    """Return each service's downtime in seconds, or None if it was not measured."""
    from ..description import may_lose_routes  # `--help` must not import the simulation

    history = result.history
    if history.why_not_measured and history.longest_outage is None:
        return None
    has_routes = result.cluster.spec.gossip or not may_lose_routes(result.scenario)
    seen = history.unreachable if has_routes else None
    return {
        result.scenario.stack.short_name(name): {
            "uptime": result.uptime[name],
            "starts_without_data": result.starts_without_data.get(name, 0),
            "longest_down": downtime.down / 1e6,
            "total_down": downtime.total_down / 1e6,
            "longest_degraded": downtime.degraded / 1e6,
            "total_degraded": downtime.total_degraded / 1e6,
            "longest_recovery": downtime.longest / 1e6,
            "recovered": downtime.recovered,
            "longest_unreachable": seen[name].down / 1e6 if seen else None,
            "total_unreachable": seen[name].total_down / 1e6 if seen else None,
            "total_partly_unreachable": seen[name].total_degraded / 1e6 if seen else None,
            "ends_unreachable": seen[name].ends_down if seen else None,
        }
        for name, downtime in history.downtime.items()
    }


def worst_state(records: Iterable[RunRecord]) -> str:
    states = {record.state for record in records}
    return next((state for state in EXIT_CODES if state in states), "PASS")


def exit_code(records: Iterable[RunRecord]) -> int:
    return EXIT_CODES[worst_state(records)]


def format_seeds(seeds: Sequence[int]) -> str:
    """Format seeds for a message, such as `seed 3` or `seeds 3 and 5`."""
    if len(seeds) == 1:
        return f"seed {seeds[0]}"
    shown = [str(seed) for seed in seeds] if len(seeds) <= 5 else [*map(str, seeds[:4]), f"{len(seeds) - 4} more"]
    return f"seeds {', '.join(shown[:-1])} and {shown[-1]}"


def seeds_argument(seeds: Sequence[int]) -> str:
    """Format ascending seeds as a value for `--seeds`, such as `1..5` or `1..3,7..7`."""
    # Consecutive seeds have the same difference between their value and their position.
    ranges = [[seed for _, seed in group] for _, group in groupby(enumerate(seeds), lambda pair: pair[1] - pair[0])]
    return ",".join(f"{group[0]}..{group[-1]}" for group in ranges)


def verdict_line(verdict: Verdict) -> str:
    """Format a verdict, such as `line 14: web running 8: expected web to have 8 running containers …`."""
    return f"{f'line {verdict.line}: ' if verdict.line else ''}{verdict.name}: {verdict.seen}"


def _error_lines(error: SwarmsimError, file: str) -> list[str]:
    """Format an error's problems. The name of `file` is omitted, because the report already shows it."""
    from swarmsim.scenario.language.problems import MAX_PROBLEMS

    if not isinstance(error, ScenarioError):
        return [str(error)]
    lines = []
    for problem in error.problems[:MAX_PROBLEMS]:
        line_prefix = f"line {problem.line}: " if problem.line else ""
        file_prefix = "" if problem.file == file else f"{problem.file}: "
        lines.append(f"{file_prefix}{line_prefix}{problem.message}")
    return lines
