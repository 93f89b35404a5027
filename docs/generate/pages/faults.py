"""The faults of a scenario's timeline."""

from collections.abc import Iterator

from swarmsim.scenario.faults import FAULTS, Fault
from ..actions import index, section
from ..markdown import details


def page() -> Iterator[str]:
    yield "# Faults"
    yield "To inject a fault, add an entry to the [`timeline`](scenario-keys.md#timeline) of a scenario."
    yield details(Fault)
    yield index(FAULTS)
    for fault in FAULTS:
        yield f"## `{fault.verb}`"
        yield from section(fault)
