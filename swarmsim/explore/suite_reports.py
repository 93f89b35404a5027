"""The results of all runs of `swarmsim test`: the summary line, JUnit XML and JSON."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from xml.etree import ElementTree

from ..checks.outcome import Tally
from ..errors import printable
from ..scenario.words import count_of
from .suite import FileReport, Outcome


def tally(outcomes: Iterable[Outcome]) -> Tally:
    counted = Tally()
    for outcome in outcomes:
        if outcome.judgement is not None:
            counted.add(outcome.judgement, outcome.seed)
    return counted


def summary(reports: list[FileReport], seconds: float, code: int) -> str:
    """`1 passed, 1 failed, 1 unknown, 1 in error · 15 runs in 2.6 s · exit 2`."""
    words = {
        "PASS": "passed",
        "FAIL": "failed",
        "UNKNOWN": "unknown",
        "ERROR": "in error",
        "DIFFERED": "not repeatable",
        "BUG": "stopped by a bug",
        "SKIPPED": "skipped",
    }
    states = [r.state for r in reports]
    parts = [f"{states.count(s)} {word}" for s, word in words.items() if s in states]
    runs = sum(o.state not in ("ERROR", "SKIPPED") for r in reports for o in r.outcomes)
    return f"{', '.join(parts)} · {count_of(runs, 'run')} in {seconds:.1f} s · exit {code}"


#: The fields of a run's first finding that become JUnit properties.
_FIELDS = ("name", "kind", "service", "slot", "node", "time", "cause", "component")


def junit(outcomes: Sequence[Outcome]) -> str:
    """One test for each run, in JUnit's XML."""
    failures = sum(o.state in ("FAIL", "UNKNOWN") for o in outcomes)
    errors = sum(o.state in ("ERROR", "BUG", "DIFFERED") for o in outcomes)
    numbers = {"tests": str(len(outcomes)), "failures": str(failures), "errors": str(errors)}
    skipped = sum(o.state == "SKIPPED" for o in outcomes)
    numbers |= {"skipped": str(skipped)} if skipped else {}
    suite = ElementTree.Element("testsuite", {"name": "swarmsim", **numbers})
    for o in outcomes:
        case = ElementTree.SubElement(
            suite, "testcase", classname=printable(o.file), name=printable(o.test), time=f"{o.seconds:.3f}"
        )
        properties = ElementTree.SubElement(case, "properties") if o.judgement is not None else case
        for name, value in _properties(o):
            ElementTree.SubElement(properties, "property", name=name, value=printable(value))
        if o.state == "SKIPPED":
            ElementTree.SubElement(case, "skipped", message=printable(o.lines[0]))
        elif o.state != "PASS":
            kind = "failure" if o.state in ("FAIL", "UNKNOWN") else "error"
            told = ElementTree.SubElement(
                case, kind, message=printable(o.lines[0] if o.lines else o.state), type=o.state
            )
            told.text = printable("\n".join([*o.lines, *o.again()]))
    ElementTree.indent(suite)
    return ElementTree.tostring(suite, encoding="unicode", xml_declaration=True) + "\n"


def _properties(outcome: Outcome) -> Iterator[tuple[str, str]]:
    if outcome.judgement is None:
        return
    yield "outcome", outcome.judgement.outcome.value
    for first in (finding.to_json() for finding in outcome.judgement.findings[:1]):
        yield from ((name, str(first[name])) for name in _FIELDS if first[name] not in ("", None))
    yield from (("disabled", text) for text in outcome.judgement.disabled)


def as_json(outcomes: Sequence[Outcome]) -> str:
    runs = [
        {"file": o.file, "seed": o.seed, "state": o.state, "lines": o.lines, "digest": o.digest}
        | ({} if o.judgement is None else o.judgement.to_json())
        | {"unused": [one.to_json() for one in o.unused or ()]}
        | ({} if o.fails_with is None else {"fails_with": o.fails_with})
        for o in outcomes
    ]
    reports = [FileReport(file, list(some)) for file, some in groupby(outcomes, lambda o: o.file)]
    unused = [{"file": report.file, **one.to_json()} for report in reports for one in report.unused]
    return json.dumps({**tally(outcomes).to_json(), "unused": unused, "runs": runs}, indent=2) + "\n"
