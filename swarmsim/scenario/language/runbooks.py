"""Expands a *runbook*, an entry with `for_each` and `do`, into ordinary entries (docs/scenarios.md#runbooks).

Each step of `do` becomes a repeated entry with one repetition per batch of nodes, named as in `repetition.py`. It is
anchored to the end of the step before it, or to the start of an instant fault, which has no end. So if one step does
not fire, neither do those that wait for it.

`each` is replaced only inside `do`, and only where nodes or tasks are expected. It is therefore no reserved name.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from .problems import ProblemCollector
from .repetition import EntryDraft, Runbook, node_batches, nth_label
from .selectors import EACH, KnownNames
from .time_refs import RunbookStep, TimeRef

RUNBOOK_KEYS = ("for_each", "do", "at", "when", "wait", "name", "parallel", "every")
#: The largest timeline to which runbooks may be expanded.
MAX_ENTRIES = 5_000


def expand_runbook(
    runbook: Runbook, steps: list[EntryDraft], entries_before: int, known: KnownNames, problems: ProblemCollector
) -> list[EntryDraft]:
    """Return the steps for each batch. After a problem, return them for one node, so that anchors can name them."""
    path = ("timeline", steps[0].index, "for_each")
    batches = node_batches(runbook.nodes, runbook.repeat.parallel or 1, path, path, known, problems)
    if entries_before + len(batches) * len(steps) > MAX_ENTRIES:
        text = f"`for_each` makes the timeline longer than {MAX_ENTRIES} entries; write a larger `parallel`"
        problems.add(path, text)
        batches = []
    entries: list[EntryDraft] = []
    for n, nodes in enumerate(batches or [known.names[:1]]):
        labels = {step.label: nth_label(step.label, n) for step in steps}
        for number, step in enumerate(steps):
            entry = _for_nodes(step, nodes, labels, problems)
            entry.step = RunbookStep(runbook.name, number, len(entries) / MAX_ENTRIES)
            if n:
                entry.name = entry.label = labels[step.label]
                entry.repeats = step.label
            _schedule(entry, runbook, n, entries, begins_batch=number == 0)
            entries.append(entry)
    return entries


def _schedule(entry: EntryDraft, runbook: Runbook, n: int, earlier: list[EntryDraft], begins_batch: bool) -> None:
    """Set the `at`, `when` and `wait` of a step in batch `n`."""
    if not earlier:
        entry.at, entry.has_own_at = runbook.at, runbook.has_own_at
        if runbook.when is not None:
            entry.when = runbook.when
            entry.wait = (runbook.wait[0] + entry.wait[0], runbook.wait[1] + entry.wait[1])
    elif begins_batch and runbook.repeat.every is not None:
        entry.at = _batch_start(runbook, n, entry)
    else:
        entry.at = TimeRef(f"{earlier[-1].label}.end" if earlier[-1].has_end else earlier[-1].label)
    if entry.when is None:
        entry.at, entry.wait = entry.at.plus(*entry.wait), (0, 0)


def _batch_start(runbook: Runbook, n: int, first_step: EntryDraft) -> TimeRef:
    """Return the start of batch `n`. If that is not fixed, count back from the first step of an earlier batch."""
    assert runbook.repeat.every is not None
    low, high = runbook.repeat.every
    if low != high:
        start = TimeRef(nth_label(first_step.repeats, n - 1), low, high)
    elif runbook.when is None and runbook.at.low == runbook.at.high:
        return runbook.at.plus(n * low, n * low)
    else:
        start = TimeRef(first_step.repeats, n * low, n * low)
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
    if isinstance(when, Mapping):
        when = dict(when)
        for key, value in when.items():
            if "event" in when and value == EACH:
                when[key] = _only_node(nodes, (*step.path, "when", key), problems)
            elif key in ("node", "nodes", "leader"):
                when[key] = _replace_each(value, nodes, labels)
    changes = {key: value for key, value in changes.items() if value is not None}
    return replace(step, action=action.model_copy(update=changes), when=when)


def _replace_each(selector: Any, nodes: list[str], labels: Mapping[str, str], selects_tasks: bool = False) -> Any:
    """Replace `each`, the task `SERVICE.each`, and the `.target` of another step."""
    if isinstance(selector, list | tuple):
        return [_replace_each(part, nodes, labels, selects_tasks) for part in selector]
    name, _, suffix = str(selector).rpartition(".")
    if selects_tasks:
        return [f"{name}.{node}" for node in nodes] if name and suffix == EACH else selector
    if selector == EACH:
        return nodes[0] if len(nodes) == 1 else nodes
    return f"{labels[name]}.target" if suffix == "target" and name in labels else selector


def _only_node(nodes: Sequence[str], path: tuple[Any, ...], problems: ProblemCollector) -> str:
    if len(nodes) > 1:
        problems.add(path, f"`{path[-1]}` takes one node, but `each` stands for several; remove `parallel`")
    return next(iter(nodes), EACH)
