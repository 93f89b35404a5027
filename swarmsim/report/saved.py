"""The result of a run as a trace file records it, and what can be reported when a file lacks it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from ..checks import verdicts_of
from ..checks.raft_safety import RaftSafety
from ..checks.task_transitions import TaskTransitions
from ..checks.verdict import FAIL, UNKNOWN, Broken, State, Verdict, seconds
from ..checks.violation import Violation
from ..trace.recorder import Trace
from ..trace.saved import SavedTrace, file_lines
from ..version import __version__
from .page import Result, facts, remarks


def verdict_to_json(verdict: Verdict) -> dict[str, Any]:
    """A verdict as plain data. A new field of `Verdict` is added here and in `verdict_from_json`."""
    return {
        "name": verdict.name,
        "state": str(verdict.state),
        "seen": verdict.seen,
        "line": verdict.line,
        "details": list(verdict.details),
        "always": verdict.always,
        "broken": [one._asdict() for one in verdict.broken],
        "at": verdict.at,
        "violations": [one.to_json() for one in verdict.violations],
        "tolerated": [one.to_json() for one in verdict.tolerated],
        "undisturbed": verdict.undisturbed,
        "violates": verdict.violates,
    }


def verdict_from_json(data: Mapping[str, Any]) -> Verdict:
    """The reverse of `verdict_to_json`. Keys that were added later must be optional, so that older traces open."""
    return Verdict(
        name=str(data["name"]),
        state=State(data["state"]),
        seen=str(data["seen"]),
        line=int(data["line"]),
        details=tuple(map(str, data["details"])),
        always=bool(data["always"]),
        broken=tuple(
            Broken(int(one["at"]), int(one["seq"]), str(one["property"]), str(one["text"])) for one in data["broken"]
        ),
        at=None if data["at"] is None else int(data["at"]),
        violations=tuple(map(Violation.from_json, data["violations"])),
        tolerated=tuple(map(Violation.from_json, data["tolerated"])),
        undisturbed=bool(data.get("undisturbed")),
        violates=str(data.get("violates", "")),
    )


def trace_lines(result: Result) -> Iterator[str]:
    """The lines of the trace file of a run, with their line ends."""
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
        **result.judgement.to_json(),
        "again": result.again,
    }
    return (line + "\n" for line in file_lines(result.history.trace, __version__, recorded))


@dataclass(frozen=True)
class SavedResult:
    """What `replay` and `why` know about the run behind a trace. What the file does not record is empty."""

    state: str
    verdicts: tuple[Verdict, ...]
    digest: str = ""
    stack: str = ""
    question: str = ""
    facts: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()
    again: str = ""
    is_truncated: bool = False
    warnings: tuple[str, ...] = ()


def saved_result(trace: Trace) -> SavedResult:
    """The recorded result. Without one the state is UNKNOWN, and no verdict is PASS."""
    if not isinstance(trace, SavedTrace):
        return replace(_unrecorded(trace, "the events alone do not include them"), digest=trace.digest())
    warnings = []
    found = _recorded(trace)
    if trace.is_truncated:
        warnings.append(
            f"the trace is truncated: it breaks off after event {len(trace)}, at {seconds(trace.events[-1].at)}; "
            "the rest of the run and its verdicts are missing"
        )
        found = replace(_unrecorded(trace, "the trace is truncated"), is_truncated=True)
    elif found is None:
        reason = "they cannot be read" if trace.version else "an older version of swarmsim did not record them"
        warnings.append(f"the run's verdicts are unknown, because {reason}; run the scenario again to see them")
        found = replace(_unrecorded(trace, "the trace has no verdicts"), digest=trace.run_digest)
    elif found.digest != trace.digest():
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
    return replace(found, warnings=tuple(warnings))


def _recorded(trace: SavedTrace) -> SavedResult | None:
    data = trace.result
    if data is None:
        return None
    try:
        found = SavedResult(
            state=str(State(data["state"])),
            verdicts=tuple(map(verdict_from_json, data["verdicts"])),
            facts=tuple(map(str, data["facts"])),
            remarks=tuple(map(str, data["remarks"])),
            digest=str(data["digest"]),
            stack=str(data["stack"]),
            question=str(data["question"]),
            again=str(data["again"]),
        )
    except (KeyError, TypeError, ValueError, OverflowError):
        return None
    return found if all(0 < one.seq <= len(trace) for v in found.verdicts for one in v.broken) else None


def _unrecorded(trace: Trace, reason: str) -> SavedResult:
    """Violations that the events show are reported. That they show none does not mean that the run passed."""
    by_event = (RaftSafety.name, TaskTransitions.name)
    failed = [verdict for verdict in verdicts_of(trace) if verdict.name in by_event and verdict.state is FAIL]
    unknown = Verdict("expectations and convergence", UNKNOWN, f"not judged, because {reason}")
    return SavedResult(str(UNKNOWN), (unknown, *failed))


__all__ = ["SavedResult", "saved_result", "trace_lines", "verdict_from_json", "verdict_to_json"]
