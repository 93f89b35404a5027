"""Writes the result of a run to its trace file, and reads the result back. Older or truncated files have no result."""

from __future__ import annotations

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
from ..checks.outcome import Finding
from ..checks.reservations import qualifiers
from ..checks.result import RunResult
from ..checks.rows import VerdictRow, verdict_rows
from ..checks.safety.raft_safety import RaftSafety
from ..checks.safety.task_transitions import TaskTransitions
from ..checks.verdict import FAIL, UNKNOWN, Broken, Explanation, State, Verdict
from ..checks.violation import Violation
from ..history.long_runs import is_long
from .lost_data import find_missing_data
from .page import facts, remarks
from .summary import describe_worst_data_loss


def verdict_to_json(verdict: Verdict) -> dict[str, Any]:
    """Convert a verdict to plain data. Add any new field of `Verdict` here and in `verdict_from_json`."""
    return {
        "name": verdict.name,
        "state": str(verdict.state),
        "seen": verdict.seen,
        "line": verdict.line,
        "details": list(verdict.details),
        "always": verdict.always,
        "broken": [item._asdict() for item in verdict.broken],
        "at": verdict.at,
        "deadline": verdict.deadline,
        "caveat": verdict.caveat,
        "violations": [item.to_json() for item in verdict.violations],
        "tolerated": [item.to_json() for item in verdict.tolerated],
        "undisturbed": verdict.undisturbed,
        "is_untested": verdict.is_untested,
        "violates": verdict.violates,
        "caveat_kind": verdict.caveat_kind,
        "explanation": verdict.explanation[:3] if verdict.explanation else None,
        "summary": verdict.explanation.summary if verdict.explanation else "",
        "remarks": verdict.explanation.remarks if verdict.explanation else (),
        "sentence": verdict.sentence,
        "hidden_from": verdict.hidden_from,
        "note": verdict.note,
        "exceeded_at": verdict.exceeded_at,
        "is_cut_short": verdict.is_cut_short,
        "counted": verdict.counted,
    }


def verdict_from_json(data: Mapping[str, Any]) -> Verdict:
    """Reverse `verdict_to_json`. Keys that were added later must be optional, so that older traces still open."""
    headline, details, causes = data.get("explanation") or ("", (), ())
    summary, remarks = str(data.get("summary", "")), tuple(map(str, data.get("remarks", ())))
    explanation = Explanation(str(headline), tuple(map(str, details)), tuple(map(str, causes)), summary, remarks)
    return Verdict(
        name=str(data["name"]),
        state=State(data["state"]),
        seen=str(data["seen"]),
        line=int(data["line"]),
        details=tuple(map(str, data["details"])),
        always=bool(data["always"]),
        broken=tuple(Broken(int(b["at"]), int(b["seq"]), str(b["property"]), str(b["text"])) for b in data["broken"]),
        at=None if data["at"] is None else int(data["at"]),
        deadline=None if data.get("deadline") is None else int(data["deadline"]),
        caveat=str(data.get("caveat", "")),
        violations=tuple(map(Violation.from_json, data["violations"])),
        tolerated=tuple(map(Violation.from_json, data["tolerated"])),
        undisturbed=bool(data.get("undisturbed")),
        is_untested=bool(data.get("is_untested")),
        violates=str(data.get("violates", "")),
        caveat_kind=str(data.get("caveat_kind", "")),
        explanation=explanation if headline else None,
        sentence=str(data.get("sentence", "")),
        hidden_from=None if data.get("hidden_from") is None else int(data["hidden_from"]),
        note=str(data.get("note", "")),
        exceeded_at=None if data.get("exceeded_at") is None else int(data["exceeded_at"]),
        is_cut_short=bool(data.get("is_cut_short")),
        counted=tuple(map(int, data.get("counted", ()))),
    )


def trace_lines(result: RunResult) -> Iterator[str]:
    """Return the lines of a run's trace file, including their newlines."""
    scenario = result.scenario
    recorded = {
        "state": result.state,
        "verdicts": [verdict_to_json(verdict) for verdict in result.verdicts],
        "ended_at": result.ended_at,
        "digest": result.digest,
        "name": scenario.name,
        "seed": result.seed,
        "stack": scenario.stack.name,
        "question": scenario.question,
        "facts": facts(result),
        "remarks": remarks(result),
        "qualifiers": qualifiers(result),
        **result.judgement.to_json(),
        "again": result.again,
        "rows": verdict_rows(result),
    }
    if is_long(result.history):
        recorded["application"] = result.history.application
    elif data_loss := describe_worst_data_loss(result.history, find_missing_data(result)):
        recorded["data_loss"] = data_loss
    return (line + "\n" for line in file_lines(result.history.trace, __version__, recorded))


@dataclass(frozen=True)
class SavedResult:
    """The result of a run as read from its trace file, for `replay` and `why`. Fields that the file lacks are empty."""

    state: str
    verdicts: tuple[Verdict, ...]
    digest: str = ""
    stack: str = ""
    question: str = ""
    facts: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()
    qualifiers: tuple[str, ...] = ()
    findings: tuple[Finding, ...] = ()
    data_loss: str = ""
    again: str = ""
    is_truncated: bool = False
    warnings: tuple[str, ...] = ()
    rows: tuple[VerdictRow, ...] = ()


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
        result = SavedResult(
            state=str(State(data["state"])),
            verdicts=tuple(map(verdict_from_json, data["verdicts"])),
            facts=tuple(map(str, data["facts"])),
            remarks=tuple(map(str, data["remarks"])),
            qualifiers=tuple(map(str, data.get("qualifiers", ()))),
            findings=tuple(map(Finding.from_json, data.get("findings", ()))),
            data_loss=str(data.get("data_loss", "")),
            digest=str(data["digest"]),
            stack=str(data["stack"]),
            question=str(data["question"]),
            again=str(data["again"]),
            rows=TypeAdapter(tuple[VerdictRow, ...]).validate_python(data.get("rows", ())),
        )
    except (KeyError, TypeError, ValueError, OverflowError):
        return None
    events_exist = all(0 < item.seq <= len(trace) for verdict in result.verdicts for item in verdict.broken)
    return result if events_exist else None


def _unknown_result(trace: Trace, reason: str) -> SavedResult:
    """Return an UNKNOWN result with any violations that the events show. Finding none does not prove a PASS."""
    event_checks = (RaftSafety.name, TaskTransitions.name)
    failed = [verdict for verdict in verdicts_of(trace) if verdict.name in event_checks and verdict.state is FAIL]
    unknown = Verdict("expectations and convergence", UNKNOWN, f"not judged, because {reason}")
    return SavedResult(str(UNKNOWN), (unknown, *failed))
