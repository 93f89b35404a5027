"""Parses the fields that select events, in `when` and in a count (docs/scenarios.md#count-events).

A value that can never match would let `count: 0` pass, so every name and every enumerated value is checked.
"""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from ipaddress import ip_address
from typing import Any

from swarmsim.api.constraints import parse_constraint
from swarmsim.api.image_names import normalize_reference, split_tag
from swarmsim.api.values import parse_any_duration
from swarmsim.text import closest_match, describe_value, format_names, suggest
from ..compose.reader import KeyPath
from ..language import event_fields, selectors
from ..language.event_fields import Holds, has_type, is_list
from ..language.problems import ProblemCollector
from ..language.resolved import EventCondition
from ..language.selectors import KnownNames


def parse_event_fields(
    name: str, fields: Mapping[Any, Any], known: KnownNames, path: KeyPath, problems: ProblemCollector, nth: int = 0
) -> EventCondition:
    """Parse the fields of a count or, with `nth`, of a `when` that waits for that match."""
    kind, accepted = event_fields.KINDS[name], []
    lists = [key for key, written in fields.items() if isinstance(written, list | tuple)]
    for key, written in fields.items():
        members = written if key in lists else [written]
        if error := event_fields.why_no_field(kind, key):
            problems.add((*path, key), error)
        elif nth and event_fields.is_table(kind, key) and key in lists and all(isinstance(m, list) for m in members):
            accepted.append((key, tuple(str(list(row)) for row in members)))  # such as `labels: [[zone, a]]`
        elif event_fields.holds(kind, key) is Holds.INTERNAL:
            hint = "write name: web.1 or service: web" if key == "task" and "name" in kind._fields else "remove it"
            problems.add((*path, key), f"`{key}`: events cannot be selected by this field of IDs or tables; {hint}")
        elif not members and not is_list(kind, key):
            problems.add((*path, key), f"`{key}`: the list is empty; write at least one value, or remove the key")
        else:
            values = (problems.check_key((*path, key), _parse_value, kind, key, v, known, nth > 0) for v in members)
            accepted.append((key, tuple(value for each in values for value in each or ())))
    texts = {key: f"[{', '.join(map(str, v))}]" if key in lists else str(v) for key, v in fields.items()}
    whole_lists = tuple(key for key in lists if is_list(kind, key))
    return EventCondition(name, tuple(texts.items()), nth or 1, tuple(accepted), whole_lists)


def _parse_value(kind: Any, key: str, value: Any, known: KnownNames, is_awaited: bool) -> list[Any]:
    """Return the texts or the node selectors that a written value stands for."""
    holds = event_fields.holds(kind, key)
    if value == "" and kind.__annotations__.get(key) is str and holds is not Holds.TASK and key != "service":
        return [""]
    if holds is Holds.TIME and (value is not None or not has_type(kind, key, type(None))):
        return [str(_parse_time(value))]
    if holds is Holds.ADDRESS:
        return [str(ip_address(str(value)))]
    if holds is Holds.CONSTRAINT:
        return [parse_constraint(str(value)).text.lower()]
    if holds in (Holds.TIME, Holds.MESSAGE, Holds.PORT, Holds.VALUE):
        return [_parse_word(kind, key, value, () if known.has_live_entries else known.texts.get(key, ()))]
    try:
        return _parse_name(holds, value, known, is_awaited)
    except ValueError:
        # A user's program or a live entry can introduce a name that the file does not have.
        by_program = known.has_own_logic and holds not in (Holds.NODE, Holds.ENTRY)
        by_hand = known.has_live_entries and (is_awaited or holds not in (Holds.NODE, Holds.SERVICE, Holds.TASK))
        is_selector = value in ("leader", "followers") or not isinstance(value, str) or " " in value
        if is_selector or not (by_program or by_hand):
            raise
        return [normalize_reference(value) if holds is Holds.IMAGE else value]


def _parse_time(value: Any) -> int:
    if not re.fullmatch(r"\d+", str(value)):
        return parse_any_duration(value)
    if 0 < int(value) < 1000:
        raise ValueError(f"`{value}` has no unit, and would mean {value} µs; write {value}s or {value}ms")
    return int(value)


def _parse_word(kind: Any, key: str, value: Any, in_file: Sequence[str]) -> str:
    text, holds = str(value), event_fields.holds(kind, key)
    fixed = [*event_fields.fixed_values(kind, key), *dict.fromkeys(in_file)]
    is_number = has_type(kind, key, int) and re.fullmatch(r"-?\d+", text)
    if is_number or any(event_fields.is_match(holds, text, word) for word in fixed):
        return text
    if fixed or not has_type(kind, key, str):
        close = closest_match(text, fixed) or closest_match(text.upper(), fixed)
        usual = "an integer" if has_type(kind, key, int) else format_names(fixed)
        hint = f"did you mean `{close}`?" if close else f"write {usual}"
        raise ValueError(f"`{text}` never occurs in this field; {hint}")
    if type(value) not in (str, int):
        raise ValueError(f"{describe_value(value)} is not a text; write it in quotes")
    return text


def _parse_name(holds: Holds, value: Any, known: KnownNames, is_awaited: bool) -> list[Any]:
    text = str(value)
    match holds:
        case Holds.NODE if "~" in text and text.partition("~")[0] in known.names:
            return [text]
        case Holds.NODE if text != selectors.NODE_OF_EVENT:
            return [selectors.parse_expected_nodes(value, known)]
        case Holds.SERVICE:
            return [known.service(value)]
        case Holds.TASK if text.endswith(".0"):  # the first task of a job
            return [f"{known.service(text.removesuffix('.0'))}.0"]
        case Holds.TASK:
            task = selectors.parse_tasks(value, known)
            if not isinstance(task, selectors.TaskSelector) or task.count is not None:
                raise ValueError(f"`{value}` is not a task or a service; write web.1 or web")
            return [task.name or task.service]
        case Holds.NETWORK:
            return _full_names(text, known.networks, "network")
        case Holds.OBJECT:
            return _full_names(text.removeprefix("volume "), [*known.services, *known.networks, *known.objects], "name")
        case Holds.TARGET:
            names = [*known.services, *known.names, *known.stacks, *known.networks, *known.objects, *known.images]
            if {*text.split(", ")} <= {*names}:
                return [text]
            with suppress(ValueError):
                return _parse_name(Holds.NODE, value, known, is_awaited)
            return _full_names(text, names, "target")
        case Holds.IMAGE:
            return _images(text, known)
        case Holds.ENTRY:
            return _labels(text, known, is_awaited)
    raise ValueError(f"`{value}` is known only after the event; write a name, a group or NAME.target")


def _full_names(text: str, names: Sequence[str], noun: str) -> list[str]:
    """Return the name, or else the names that have a stack's prefix before it."""
    matches = [text] if text in names else [name for name in dict.fromkeys(names) if name.endswith(f"_{text}")]
    if not matches:
        raise ValueError(f"unknown {noun} `{text}`; {suggest(text, names, f'the file has {format_names(names)}')}")
    return matches


def _images(text: str, known: KnownNames) -> list[str]:
    """Accept any tag of a repository that the file uses. Without a tag, it means `latest`, or else any tag."""
    wanted = normalize_reference(text)
    repository = split_tag(wanted.partition("@")[0])[0]
    used = [image for image in known.all_images if split_tag(image.partition("@")[0])[0] == repository]
    if not used:
        known.image(text)  # raises, with a suggestion
    return [wanted] if wanted in used or ":" in text.rpartition("/")[2] else used


def _labels(name: str, known: KnownNames, is_awaited: bool) -> list[str]:
    """Return the labels of an entry and of its repetitions."""
    if known.lacks_entries:
        return [name]
    entry = known.entries.find(name)
    if known.entries.steps_of(name) or (not is_awaited and (entry.rate is not None or entry.step is not None)):
        raise ValueError(f"`{name}` has `mtbf` or belongs to a runbook; select its events by another field")
    return [entry.label, *(other.label for other in known.entries.entries if other.repeats == entry.label)]
