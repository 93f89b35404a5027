"""Judges the fields of a stored spec: a service's `image` and `labels`, and a node's `availability` and `labels`.

No condition holds while the service or node is not in the store, not even that a label is absent.
"""

from typing import Any

from swarmsim.analysis.history import History, StepFunction
from swarmsim.api.image_names import matches_reference
from swarmsim.api.values import Micros
from swarmsim.scenario.language.expectation import format_spec_field
from ..related import ToSpecField
from ..verdict import UNKNOWN, BoundExpectation
from .answer import Answer, service_in
from .levels import LevelProperty
from .quantity import Quantity, Wording


class SpecField(LevelProperty):
    def quantities(self, e: BoundExpectation, history: History) -> list[Quantity]:
        return [_quantity(e, name, history) for name in e.names]

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        last = service_in(e, history).event if e.subject == "service" else None
        if e.property == "labels" and last is not None and e.expected.keys() - dict(last.labels).keys():
            return Answer(UNKNOWN, "the run recorded only the labels that its scenario names in `expect` or `when`")
        return super().judge(e, history, end)

    def wording(self, e: BoundExpectation, q: Quantity, history: History) -> Wording:
        from .level_texts import spec_field_wording

        return spec_field_wording(e, q, history)


def _quantity(e: BoundExpectation, name: str, history: History) -> Quantity:
    def is_met(value: Any) -> bool:
        if e.property == "image" and value is not None:
            return matches_reference(value, e.expected)
        return bool(value == e.expected)

    subject = (history.nodes if e.subject == "node" else history.services).by_name.get(name)
    values, writes = StepFunction[Any](None), StepFunction(0)
    for write in subject.events if subject else ():
        if (value := _read(e, write.event)) != values.now:
            values.put(write.at, value)
            writes.put(write.at, write.seq)
    return Quantity(values, is_met, format_spec_field, ToSpecField(writes), name if e.subject == "node" else "")


def _read(e: BoundExpectation, event: Any) -> Any:
    """Return the field of a `ServiceChanged` or `NodeChanged` in the form of `e.expected`, or None after a removal."""
    if event.action == "REMOVE":
        return None
    if e.property == "labels":
        return {key: dict(event.labels).get(key) for key in e.expected}
    return event.image if e.property == "image" else event.availability.name.lower()
