"""Formats run records as a JUnit report."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from xml.etree import ElementTree

from swarmsim.text import printable
from .record import RunRecord

#: The fields of a run's first finding that become JUnit properties.
_FIELDS = ("name", "kind", "service", "slot", "node", "time", "cause", "component")


def junit(records: Sequence[RunRecord]) -> str:
    """Return JUnit XML with one test case per run."""
    failures = sum(record.state in ("FAIL", "UNKNOWN") for record in records)
    errors = sum(record.state in ("ERROR", "BUG", "DIFFERED") for record in records)
    counts = {"tests": str(len(records)), "failures": str(failures), "errors": str(errors)}
    skipped = sum(record.state == "SKIPPED" for record in records)
    counts |= {"skipped": str(skipped)} if skipped else {}
    suite = ElementTree.Element("testsuite", {"name": "swarmsim", **counts})
    for record in records:
        case = ElementTree.SubElement(
            suite,
            "testcase",
            classname=printable(record.file),
            name=printable(record.name),
            time=f"{record.seconds:.3f}",
        )
        properties = ElementTree.SubElement(case, "properties") if record.judgement is not None else case
        for name, value in _properties(record):
            ElementTree.SubElement(properties, "property", name=name, value=printable(value))
        if record.state == "SKIPPED":
            ElementTree.SubElement(case, "skipped", message=printable(record.lines[0]))
        elif record.state != "PASS":
            kind = "failure" if record.state in ("FAIL", "UNKNOWN") else "error"
            element = ElementTree.SubElement(
                case, kind, message=printable(record.lines[0] if record.lines else record.state), type=record.state
            )
            element.text = printable("\n".join([*record.lines, *record.again_lines()]))
    ElementTree.indent(suite)
    return ElementTree.tostring(suite, encoding="unicode", xml_declaration=True) + "\n"


def _properties(record: RunRecord) -> Iterator[tuple[str, str]]:
    if record.judgement is None:
        return
    yield "outcome", record.judgement.outcome.value
    for first in (finding.to_json() for finding in record.judgement.findings[:1]):
        yield from ((name, str(first[name])) for name in _FIELDS if first[name] not in ("", None))
    yield from (("disabled", text) for text in record.judgement.disabled)
