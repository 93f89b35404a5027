"""Expands a *runbook*, an entry with `for_each` and `do`, into ordinary entries (docs/scenarios.md#runbooks).

Each step of `do` becomes a repeated entry with one repetition per batch of nodes, named as in `repetition.py`. It is
anchored to the end of the step before it, or to the start of a fault that has no `for`. So if one step does
not fire, neither do those that wait for it. With `repeat`, all of this is one *round*, and the numbers of the
repetitions continue in the next.

`each` is replaced only inside `do`, where nodes, tasks or the value of a constraint are expected. It is therefore no
reserved name.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from swarmsim.api.values import Micros, parse_duration
from .event_fields import names_nodes
from .problems import Path, ProblemCollector
from .repetition import MAX_ENTRIES, EntryDraft, Runbook, node_batches, nth_label
from .resolved import TimelineEntry
from .selectors import EACH, KnownNames
from .time_refs import RunbookStep, TimeRef

RUNBOOK_KEYS = ("for_each", "do", "at", "when", "wait", "name", "parallel", "every", "repeat")
_WITH_EACH = re.compile(rf"(?<![a-zA-Z])(?:[a-z]+[-_])?{EACH}(?![a-zA-Z])(?:[-_][a-z]+)?")


def expand_runbook(
    runbook: Runbook, steps: list[EntryDraft], other_entries: int, known: KnownNames, problems: ProblemCollector
) -> list[EntryDraft]:
    """Return the steps for each batch. After a problem, return them for one node, so that anchors can name them."""
    path = ("timeline", steps[0].index, "for_each")
    batches = node_batches(runbook.nodes, runbook.repeat.parallel or 1, path, path, known, problems)
    if other_entries + len(batches) * len(steps) > MAX_ENTRIES:
        text = f"`for_each` makes the timeline longer than {MAX_ENTRIES} entries; write a larger `parallel`"
        problems.add(path, text)
        batches = []
    room = (MAX_ENTRIES - other_entries) // (len(batches) * len(steps)) if batches else 0
    rounds = _count_rounds(runbook, room, (*path[:2], "repeat"), known, problems) if batches else 1
    entries: list[EntryDraft] = []
    for round_ in range(rounds):
        delay = round_ * (runbook.period or 0)
        shifted = runbook._replace(at=runbook.at.plus(delay, delay), has_own_at=runbook.has_own_at or round_ > 0)
        earlier: list[EntryDraft] = []
        for n, nodes in enumerate(batches or [known.names[:1]]):
            labels = {step.label: nth_label(step.label, round_ * len(batches) + n) for step in steps}
            for number, step in enumerate(steps):
                entry = _for_nodes(step, nodes, labels, problems)
                order, own_round = len(entries) / MAX_ENTRIES, round_ if runbook.period else None
                entry.step = RunbookStep(runbook.name, number, order, own_round, tuple(nodes), step is steps[-1])
                if n or round_:
                    entry.name = entry.label = labels[step.label]
                    entry.repeats = step.label
                _schedule(entry, shifted, n, earlier, begins_batch=number == 0)
                earlier.append(entry)
                entries.append(entry)
    return entries


def parse_period(value: Any) -> Micros:
    if value in (0, "0") or not parse_duration(value):
        raise ValueError("the time from one round to the next must be more than zero; write repeat: 30d")
    return parse_duration(value)


def _count_rounds(runbook: Runbook, limit: int, path: Path, known: KnownNames, problems: ProblemCollector) -> int:
    """Return how many rounds begin before the scenario's `duration`, or 1 after a problem."""
    if runbook.period is None:
        return 1
    if known.entries.duration is None:
        problems.add(path, "`repeat` requires the scenario's `duration`; write duration: 90d at the top of the file")
        return 1
    try:
        start = known.entries.earliest(runbook.at) or 0
    except ValueError:
        return 1  # the cycle is reported later
    rounds = len(range(start, known.entries.duration, runbook.period))
    if rounds > limit:
        text = f"{rounds:,} rounds make the timeline longer than {MAX_ENTRIES} entries"
        problems.add(path, f"`repeat`: {text}; write a longer `repeat` or a shorter `duration`")
        return 1
    return max(1, rounds)


def _schedule(entry: EntryDraft, runbook: Runbook, n: int, earlier: list[EntryDraft], begins_batch: bool) -> None:
    """Set the `at`, `when` and `wait` of a step in batch `n`."""
    if not earlier:
        entry.at, entry.has_own_at = runbook.at, runbook.has_own_at
        if runbook.when is not None:
            entry.when = runbook.when
            entry.wait = (runbook.wait[0] + entry.wait[0], runbook.wait[1] + entry.wait[1])
    elif begins_batch and runbook.repeat.every is not None:
        entry.at = _batch_start(runbook, n, entry, earlier)
    else:
        entry.at = TimeRef(f"{earlier[-1].label}.end" if earlier[-1].has_end else earlier[-1].label)
    if entry.when is None:
        entry.at, entry.wait = entry.at.plus(*entry.wait), (0, 0)


def _batch_start(runbook: Runbook, n: int, first_step: EntryDraft, earlier: list[EntryDraft]) -> TimeRef:
    """Return the start of batch `n`. If that is not fixed, count back from the first step of an earlier batch."""
    assert runbook.repeat.every is not None
    low, high = runbook.repeat.every
    if low != high:
        start = TimeRef(earlier[-len(earlier) // n].label, low, high)
    elif runbook.when is None and runbook.at.low == runbook.at.high:
        return runbook.at.plus(n * low, n * low)
    else:
        start = TimeRef(earlier[0].label, n * low, n * low)
    wait = first_step.wait[0]
    if first_step.when is not None:  # otherwise the wait is added again
        wait = min(wait, start.low)
    return start.plus(-wait, -wait)


def _for_nodes(step: EntryDraft, nodes: list[str], labels: Mapping[str, str], problems: ProblemCollector) -> EntryDraft:
    """Return a copy of the step for these nodes. `labels` maps each step to its repetition for the same nodes."""
    action, when = step.action, step.when
    changes = {}
    for key, kind in action.selector_fields.items():
        if kind in ("nodes", "host", "tasks"):
            changes[key] = _replace_each(getattr(action, key), nodes, labels, kind == "tasks")
    if getattr(action, "via", None) == EACH:
        changes["via"] = _only_node(nodes, (*step.path, "via"), problems)
    for key in ("token", "key"):  # they can name the step that printed the value
        if getattr(action, key, None) in labels:
            changes[key] = labels[getattr(action, key)]
    if step.verb == "update" and "deploy" in action.patch:
        changes["deploy"] = problems.check_key((*step.path, "deploy"), _in_constraints, action.patch["deploy"], nodes)
    if isinstance(when, Mapping):
        when = dict(when)
        for key, value in when.items():
            if "event" in when and value == EACH:
                when[key] = _only_node(nodes, (*step.path, "when", key), problems)
            elif key in ("node", "nodes", "leader") or ("event" in when and names_nodes(key)):
                when[key] = _replace_each(value, nodes, labels)
    changes = {key: value for key, value in changes.items() if value is not None}
    return replace(step, action=action.model_copy(update=changes), when=when)


def _replace_each(selector: Any, nodes: list[str], labels: Mapping[str, str], selects_tasks: bool = False) -> Any:
    """Replace `each`, the task `SERVICE.each`, and the `.target` of another step."""
    if isinstance(selector, list | tuple):
        parts: list[Any] = []
        for part in selector:  # `each` must not become a nested list, which could be read as a group
            is_each = part == EACH and not selects_tasks
            parts += nodes if is_each else [_replace_each(part, nodes, labels, selects_tasks)]
        return parts
    name, _, suffix = str(selector).rpartition(".")
    if selects_tasks:
        return [f"{name}.{node}" for node in nodes] if name and suffix == EACH else selector
    if selector == EACH:
        return nodes[0] if len(nodes) == 1 else nodes
    return f"{labels[name]}.target" if suffix == "target" and name in labels else selector


def _in_constraints(value: Any, nodes: list[str], key: str = "") -> Any:
    """Replace `each` in the constraints among these Compose keys. `!= each` excludes all nodes of the turn."""
    if isinstance(value, Mapping):
        return {name: _in_constraints(item, nodes, name) for name, item in value.items()}
    if key != "constraints" or not isinstance(value, list):
        return value
    constraints = []
    for text in value:
        match = re.fullmatch(rf"(.*([=!]=)\s*){EACH}\s*", str(text))
        if match and match[2] == "==" and len(nodes) > 1:
            raise ValueError(f"`{text}` takes one node, but `each` stands for several; remove `parallel`")
        constraints += [match[1] + node for node in nodes] if match else [text]
    return constraints


def literal_each_warnings(timeline: Sequence[TimelineEntry]) -> Iterator[str]:
    """Warn about each text in a step that still has the word `each`."""
    for entry in timeline:
        if entry.step and not entry.repeats and EACH not in entry.step.turn:
            texts = _texts([value for key, value in entry.action if key != "refused"])
            for word in dict.fromkeys(word for text in texts for word in _WITH_EACH.findall(text)):
                yield (
                    f"`{word}` in the step `{entry.label}` is taken literally; "
                    "`each` is replaced only as a whole node name, in SERVICE.each, and as the value of a constraint"
                )


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping | list | tuple):
        for item in value.items() if isinstance(value, Mapping) else value:
            yield from _texts(item)


def _only_node(nodes: Sequence[str], path: tuple[Any, ...], problems: ProblemCollector) -> str:
    if len(nodes) > 1:
        problems.add(path, f"`{path[-1]}` takes one node, but `each` stands for several; remove `parallel`")
    return next(iter(nodes), EACH)
