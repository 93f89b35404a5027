"""Formats run records as a JUnit report."""

from collections.abc import Iterator, Mapping, Sequence
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from swarmsim.analysis.checks.outcome import Judgement
from swarmsim.text import printable
from .record import RunRecord

#: The fields of a run's first finding that become JUnit properties.
_FIELDS = ("name", "kind", "service", "slot", "node", "time", "cause", "component")


def junit(records: Sequence[RunRecord], notes: Mapping[str, Sequence[str]] | None = None) -> str:
    """Return JUnit XML with one test case per run. The `notes` about a file become the output of each of its cases."""
    failures = sum(record.state in ("FAIL", "UNKNOWN") for record in records)
    errors = sum(record.state in ("ERROR", "BUG", "DIFFERED") for record in records)
    counts = {"tests": str(len(records)), "failures": str(failures), "errors": str(errors)}
    skipped = sum(record.state == "SKIPPED" for record in records)
    counts |= {"skipped": str(skipped)} if skipped else {}
    suite = Element("testsuite", {"name": "swarmsim", **counts})
    for record in records:
        file, name = printable(record.file), printable(record.name)
        case = SubElement(suite, "testcase", classname=file, name=name, time=f"{record.seconds:.3f}")
        if record.judgement is not None:
            properties = SubElement(case, "properties")
            for key, value in _properties(record.judgement):
                SubElement(properties, "property", name=key, value=printable(value))
        if record.state == "SKIPPED":
            SubElement(case, "skipped", message=printable(record.reasons[0]))
        elif record.state != "PASS":
            kind = "failure" if record.state in ("FAIL", "UNKNOWN") else "error"
            element = SubElement(case, kind, message=printable(record.summary), type=record.state)
            element.text = printable("\n".join([*record.failure_lines(), *record.again_lines()]))
        if output := [*(notes or {}).get(record.file, ()), *record.controller_lines()]:
            SubElement(case, "system-out").text = printable("\n".join(output))
    indent(suite)
    return tostring(suite, encoding="unicode", xml_declaration=True) + "\n"


def _properties(judgement: Judgement) -> Iterator[tuple[str, str]]:
    yield "outcome", judgement.outcome.value
    if judgement.findings:
        first = judgement.findings[0].to_json()
        yield from ((name, str(first[name])) for name in _FIELDS if first[name] not in ("", None))
    yield from (("disabled", text) for text in judgement.disabled)
