"""Writes the result of a run to its trace file, and reads the result back. Older or truncated files have no result."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from pydantic import TypeAdapter, ValidationError

from swarmsim.text import format_seconds
from swarmsim.trace.application import Application
from swarmsim.trace.recorder import Trace
from swarmsim.trace.saved import SavedTrace, file_lines
from swarmsim.version import __version__
from ..checks import verdicts_of
from ..checks.reservations import qualifiers
from ..checks.result import RunResult
from ..checks.rows import VerdictRow, verdict_rows
from ..checks.safety.raft_safety import RaftSafety
from ..checks.safety.task_transitions import TaskTransitions
from ..checks.verdict import FAIL, UNKNOWN, Explanation, State, Verdict
from ..checks.violation import Violation
from ..history.long_runs import is_long
from .answer import Answer, answer_of
from .columns import unwrapped
from .page import facts, remarks

#: The fields of `SavedResult` that describe the file, and not the run.
_NOT_RECORDED = ("is_truncated", "warnings")


def verdict_to_json(verdict: Verdict) -> dict[str, Any]:
    explanation = verdict.explanation or Explanation("")
    return {key: value for key, value in vars(verdict).items() if key != "expectation"} | {
        "broken": [item._asdict() for item in verdict.broken],
        "violations": [item.to_json() for item in verdict.violations],
        "tolerated": [item.to_json() for item in verdict.tolerated],
        "explanation": explanation[:3] if verdict.explanation else None,
        "summary": explanation.summary,
        "remarks": explanation.remarks,
    }


def _verdict_fields(data: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields of a verdict, for pydantic to validate. Those that an older trace lacks get their defaults."""
    texts = data.get("explanation")
    return {
        **data,
        "violations": list(map(Violation.from_json, data["violations"])),
        "tolerated": list(map(Violation.from_json, data["tolerated"])),
        "explanation": [*texts, data.get("summary", ""), data.get("remarks", ())] if texts else None,
    }


def trace_lines(result: RunResult) -> Iterator[str]:
    """Return the lines of a run's trace file, including their newlines."""
    saved = result_to_save(result)
    recorded = {
        **{key: value for key, value in vars(saved).items() if key not in _NOT_RECORDED},
        "verdicts": [verdict_to_json(verdict) for verdict in result.verdicts],
        "ended_at": result.ended_at,
        "name": result.scenario.name,
        "seed": result.seed,
        **result.judgement.to_json(),
    }
    if is_long(result.history):
        recorded["application"] = result.history.application
    return (line + "\n" for line in file_lines(result.history.trace, __version__, recorded))


@dataclass(frozen=True)
class SavedResult:
    """The result of a run as its trace file has it, for the HTML report and `why`. Fields that it lacks are empty."""

    state: str
    verdicts: tuple[Verdict, ...]
    digest: str = ""
    stack: str = ""
    question: str = ""
    facts: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()
    qualifiers: tuple[str, ...] = ()
    answer: Answer | None = None  # recorded since 0.13.0
    again: str = ""
    is_truncated: bool = False
    warnings: tuple[str, ...] = ()
    rows: tuple[VerdictRow, ...] = ()


def result_to_save(result: RunResult) -> SavedResult:
    with unwrapped():
        return SavedResult(
            state=result.state,
            verdicts=tuple(result.verdicts),
            digest=result.digest,
            stack=result.scenario.stack.name,
            question=result.scenario.question,
            facts=tuple(facts(result)),
            remarks=tuple(remarks(result)),
            qualifiers=tuple(qualifiers(result)),
            answer=answer_of(result),
            again=result.again,
            rows=verdict_rows(result),
        )


def saved_result(trace: Trace) -> SavedResult:
    """Return the recorded result. If there is none, the state is UNKNOWN and no verdict is PASS."""
    if not isinstance(trace, SavedTrace):
        return replace(_unknown_result(trace, "the events alone do not include them"), digest=trace.digest())
    warnings = []
    result = _read_result(trace)
    if trace.is_truncated:
        warnings.append(
            f"the trace is truncated: it breaks off after event {len(trace)}, at "
            f"{format_seconds(trace.events[-1].at)}; the rest of the run and its verdicts are missing"
        )
        result = replace(_unknown_result(trace, "the trace is truncated"), is_truncated=True)
    elif result is None:
        reason = "they cannot be read" if trace.version else "an older version of swarmsim did not record them"
        warnings.append(f"the run's verdicts are unknown, because {reason}; run the scenario again to see them")
        result = replace(_unknown_result(trace, "the trace has no verdicts"), digest=trace.run_digest)
    elif result.digest != trace.digest():
        other = "" if trace.version == __version__ else ", or its version recorded events differently"
        warnings.append(
            f"the events do not match the digest of the run, so the file was changed after it was written{other}; "
            "the verdicts are those of the original run"
        )
    if trace.version and trace.version != __version__:
        warnings.append(
            f"the trace was written by swarmsim {trace.version}, and this is {__version__}; "
            "running the scenario again may give another result"
        )
    if trace.ignored_from:
        warnings.append(f"the text after the end of the run, from line {trace.ignored_from} on, is ignored")
    return replace(result, warnings=tuple(warnings))


def saved_application(trace: Trace) -> Application:
    """Return what the trace of a long run says about its application. Traces of 0.7.0 and earlier say nothing."""
    if isinstance(trace, SavedTrace) and trace.result and "application" in trace.result:
        with suppress(ValidationError):
            return TypeAdapter(Application).validate_python(trace.result["application"])
    return trace.describe_application()


def _read_result(trace: SavedTrace) -> SavedResult | None:
    data = trace.result
    if data is None:
        return None
    try:
        fields = {key: value for key, value in data.items() if key not in _NOT_RECORDED}
        fields["verdicts"] = list(map(_verdict_fields, data["verdicts"]))
        fields["remarks"] = list(filter(None, [*data["remarks"], data.get("data_loss")]))  # a key up to 0.12.0
        result = TypeAdapter(SavedResult).validate_python(fields | {"state": State(data["state"]).value})
    except AttributeError, KeyError, TypeError, ValueError, OverflowError:
        return None
    events_exist = all(0 < item.seq <= len(trace) for verdict in result.verdicts for item in verdict.broken)
    failures = result.answer.failures if result.answer else ()
    return result if events_exist and all(0 <= f.position < len(result.verdicts) for f in failures) else None


def _unknown_result(trace: Trace, reason: str) -> SavedResult:
    """Return an UNKNOWN result with any violations that the events show. Finding none does not prove a PASS."""
    event_checks = (RaftSafety.name, TaskTransitions.name)
    failed = [verdict for verdict in verdicts_of(trace) if verdict.name in event_checks and verdict.state is FAIL]
    unknown = Verdict("expectations and convergence", UNKNOWN, f"not judged, because {reason}")
    return SavedResult(str(UNKNOWN), (unknown, *failed))
