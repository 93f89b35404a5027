"""Expands a timeline entry into several: `times` and `every` repeat it, and `parallel` batches its nodes.

The expansion happens at load time, so reports and figures see ordinary entries. The first entry keeps the original
name, and the others are called `NAME-2`, `NAME-3` and so on (docs/scenarios.md#repeated-entries).
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from swarmsim.api.records import dataclass
from swarmsim.api.values import Micros, is_integer, parse_duration_range
from swarmsim.text import describe_value, quoted_number_error
from ..faults.base import Fault
from . import selectors
from .problems import Path, ProblemCollector
from .rates import Rate
from .selectors import KnownNames
from .time_refs import RunbookStep, TimeRef, entry_path

REPEAT_KEYS = ("every", "times", "parallel")
MAX_REPETITIONS = 1_000
#: The largest timeline to which repetitions, batches and runbooks may be expanded.
MAX_ENTRIES = 5_000


class Repeat(NamedTuple):
    """The values of an entry's `every`, `times` and `parallel` keys."""

    every: tuple[Micros, Micros] | None = None
    times: int = 1
    parallel: int | None = None


ONCE = Repeat()


class Runbook(NamedTuple):
    """The keys of an entry with `for_each`, except for its steps. `runbooks.py` expands it."""

    nodes: Any  # the value of `for_each`, not yet parsed
    name: str | None
    at: TimeRef
    has_own_at: bool
    when: Any
    wait: tuple[Micros, Micros]
    repeat: Repeat
    period: Micros | None = None  # the value of the key `repeat`


@dataclass
class EntryDraft:
    """A timeline entry whose keys are valid but whose selectors are not yet resolved."""

    index: int
    verb: str
    ordinal: int
    label: str
    name: str | None
    at: TimeRef
    action: Any
    when: Any = None  # its condition, not yet parsed
    wait: tuple[Micros, Micros] = (0, 0)
    repeat: Repeat = ONCE
    live: bool = False
    repeats: str = ""  # for a later batch or repetition of an entry, the label of the first one
    has_own_at: bool = True
    runbook: Runbook | None = None
    step: RunbookStep | None = None
    rate: Rate | None = None

    @property
    def path(self) -> tuple[Any, ...]:
        return entry_path(self.index, self.step)

    @property
    def duration_range(self) -> tuple[Micros, Micros] | None:
        return self.action.duration_range if isinstance(self.action, Fault) else None

    @property
    def has_end(self) -> bool:
        return bool(self.action.has_end)


def parse_repeat(data: Mapping[Any, Any], path: tuple[Any, ...], problems: ProblemCollector) -> Repeat:
    """Parse `{every: 10s, times: 5}`, `{parallel: 1}` or `{every: 1m, parallel: 1}`."""
    if not any(key in data for key in REPEAT_KEYS):
        return ONCE
    every = problems.check_key((*path, "every"), _parse_interval, data["every"]) if "every" in data else None
    for key, minimum in (("times", 2), ("parallel", 1)):
        value = data.get(key, minimum)
        if not is_integer(value) or not minimum <= value <= MAX_REPETITIONS:
            text = f"{describe_value(value)} is not valid; expected an integer from {minimum} to {MAX_REPETITIONS}"
            problems.add((*path, key), f"`{key}`: {quoted_number_error(value) or text}")
            return ONCE
    if "times" in data and "parallel" in data:
        hint = "write an entry with `times` for each node"
        problems.add((*path, "parallel"), f"`times` and `parallel` cannot be used in the same entry; {hint}")
    elif "times" in data and "every" not in data:
        problems.add((*path, "times"), "`times` requires `every`, the interval between starts; write every: 10s")
    elif "every" in data and "times" not in data and "parallel" not in data:
        problems.add((*path, "every"), "`every` requires `times`, the total number of repetitions; write times: 5")
    return Repeat(every, data.get("times", 1), data.get("parallel"))


def _parse_interval(value: Any) -> tuple[Micros, Micros]:
    low, high = parse_duration_range(value)
    if not high:
        raise ValueError(f"`{value}` is not a valid interval; write 10s")
    return low, high


def check_length(length: int, path: Path, problems: ProblemCollector) -> bool:
    """Return whether the key at `path` may expand the timeline to this length. If not, record a problem."""
    if length > MAX_ENTRIES:
        problems.add(path, f"`{path[-1]}` makes the timeline longer than {MAX_ENTRIES} entries; write fewer of them")
    return length <= MAX_ENTRIES


def expand_repetitions(draft: EntryDraft) -> list[EntryDraft]:
    """Return the entry and its repetitions, `times` entries in total."""
    return [draft, *(_nth_copy(draft, n, _nth_start(draft, n)) for n in range(1, draft.repeat.times))]


def expand_batches(draft: EntryDraft, known: KnownNames, problems: ProblemCollector) -> list[EntryDraft]:
    """Return one entry per batch of nodes. If the entry cannot be split, record a problem and return it unchanged."""
    batch_size, every = draft.repeat.parallel, draft.repeat.every
    if batch_size is None:
        return [draft]
    path = (*draft.path, "parallel")
    if draft.action.selector_fields[draft.verb] != "nodes":
        text = f"`parallel` handles nodes in batches, but `{draft.verb}` does not target nodes; remove `parallel`"
        problems.add(path, text)
        return [draft]
    if draft.action.has_groups:
        problems.add(path, "groups are cut off from each other at once; remove `parallel`, or write one list of nodes")
        return [draft]
    if every is None and not draft.has_end:
        problems.add(path, f"`parallel`: the first batch of `{draft.verb}` never ends; write for: 30s, or every: 1m")
        return [draft]
    nodes = getattr(draft.action, draft.verb)
    batches: list[EntryDraft] = []
    for n, names in enumerate(node_batches(nodes, batch_size, (*draft.path, draft.verb), path, known, problems)):
        action = draft.action.model_copy(update={draft.verb: names})
        if not batches:
            batches.append(replace(draft, action=action))
        elif every is not None:
            batches.append(_nth_copy(draft, n, _nth_start(draft, n), action))
        else:
            batches.append(_nth_copy(draft, n, TimeRef(f"{batches[-1].label}.end"), action))
    return batches or [draft]


def node_batches(
    nodes: Any, size: int, nodes_path: Path, path: Path, known: KnownNames, problems: ProblemCollector
) -> list[list[str]]:
    """Divide the selected nodes into batches, as the key at `path` demands. Return [] after a problem."""
    selector = problems.check_key(nodes_path, selectors.parse_nodes, nodes, known)
    if selector is None:
        return []
    parts = selectors.flatten(selector)
    if not all(map(selectors.is_static, parts)):
        problems.add(path, f"`{path[-1]}` needs nodes that do not depend on the run; write names, a range or a group")
        return []
    names = list(dict.fromkeys(name for part in parts for name in part.names))
    if len(names) > size * MAX_REPETITIONS:
        text = f"`parallel`: {len(names)} nodes need more than {MAX_REPETITIONS} batches; write a larger number"
        problems.add(path, text)
        return []
    return [names[start : start + size] for start in range(0, len(names), size)]


def nth_label(label: str, n: int) -> str:
    """Return the label of an entry's repetition or batch `n`, counted from 0."""
    return f"{label}-{n + 1}" if n else label


def _nth_copy(draft: EntryDraft, n: int, at: TimeRef, action: Any = None) -> EntryDraft:
    name = nth_label(draft.label, n)
    action = action or draft.action
    return replace(draft, name=name, label=name, at=at, action=action, when=None, wait=(0, 0), repeats=draft.label)


def _nth_start(draft: EntryDraft, n: int) -> TimeRef:
    """Return the start of repetition `n`. It is anchored to an earlier one unless the first has a fixed start."""
    assert draft.repeat.every is not None
    low, high = draft.repeat.every
    if low != high:
        return TimeRef(nth_label(draft.label, n - 1), low, high)
    at, delay = draft.at, n * low
    if draft.when is None and at.low == at.high:
        return at.plus(delay, delay)
    return TimeRef(draft.label, delay, delay)
