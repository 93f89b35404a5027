"""Parses the event and the fields of a count in `expect` (docs/scenarios.md#expectations).

A value that can never match would let `count: 0` pass, so every name and every enumerated value is checked.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, get_args, get_origin

from swarmsim.text import describe_value, format_names, suggest
from ..compose.reader import KeyPath
from ..language import event_fields, selectors
from ..language.problems import ProblemCollector
from ..language.resolved import EventCondition
from ..language.schema import as_list
from ..language.selectors import KnownNames


def parse_counted_events(
    name: str, fields: Mapping[Any, Any], known: KnownNames, path: KeyPath, problems: ProblemCollector
) -> EventCondition:
    kind, accepted = event_fields.KINDS[name], []
    for key, written in fields.items():
        if error := event_fields.why_no_field(kind, key):
            problems.add((*path, key), error)
        elif not as_list(written):
            problems.add((*path, key), f"`{key}`: the list is empty; write at least one value, or remove the key")
        else:
            values = (problems.check_key((*path, key), _parse_value, kind, key, v, known) for v in as_list(written))
            accepted.append((key, tuple(value for each in values for value in each or ())))
    texts = {key: str(v) if as_list(v) == [v] else f"[{', '.join(map(str, v))}]" for key, v in fields.items()}
    return EventCondition(name, tuple(texts.items()), 1, tuple(accepted))


def _parse_value(kind: Any, key: str, value: Any, known: KnownNames) -> list[Any]:
    """Return the texts or the node selectors that a written value stands for."""
    if key in event_fields.ID_FIELDS:
        hint = "write name: web.1 or service: web" if event_fields.names_task(kind) else "remove it"
        raise ValueError(f"the field has IDs, which are not known before the run; {hint}")
    if value == "" and kind.__annotations__.get(key) is str and key not in ("name", "service"):
        return [""]
    if key in event_fields.NODE_FIELDS:
        return [selectors.parse_expected_nodes(value, known)]
    if key in event_fields.SERVICE_FIELDS:
        return [known.service(value)]
    if key == "name" and event_fields.names_task(kind):
        task = selectors.parse_tasks(value, known)
        if not isinstance(task, selectors.TaskSelector) or task.count is not None:
            raise ValueError(f"`{value}` is not a task or a service; write web.1 or web")
        return [task.name or task.service]
    if key == "entry":
        return _labels(str(value), known)
    allowed = event_fields.text_values(kind, key)
    if allowed and value not in allowed:
        hint = suggest(str(value).upper() if key == "action" else str(value), allowed, f"write {format_names(allowed)}")
        raise ValueError(f"`{value}` never occurs in this field; {hint}")
    field_type = event_fields.member_type(kind, key)
    if get_origin(field_type) is tuple or any(get_origin(each) is tuple for each in get_args(field_type)):
        raise ValueError("events cannot be selected by this field; remove it")
    if field_type is str and type(value) not in (str, int):
        raise ValueError(f"{describe_value(value)} is not a text; write a part of the text, in quotes")
    if error := event_fields.impossible_value(field_type, str(value)):
        raise ValueError(error)
    return [str(value)]


def _labels(name: str, known: KnownNames) -> list[str]:
    """Return the labels of an entry and of its repetitions."""
    if known.lacks_entries:
        return []
    entry = known.entries.find(name)
    if entry.rate is not None or entry.step is not None or known.entries.steps_of(name):
        raise ValueError(f"`{name}` has `mtbf` or belongs to a runbook; select its events by another field")
    return [entry.label, *(other.label for other in known.entries.entries if other.repeats == entry.label)]
