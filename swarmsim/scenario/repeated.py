"""Expands a timeline entry into several: `times` and `every` repeat it, and `parallel` batches its nodes.

The expansion happens at load time, so reports and figures see ordinary entries. The first entry keeps the original
name, and the others are called `NAME-2`, `NAME-3` and so on (docs/scenarios.md#repeated-entries).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from ..api.values import Micros, parse_duration
from ..errors import describe_value, quoted_number_error
from ..faults.base import Fault
from . import selectors
from .moments import Moment, Moments
from .problems import Problems, keyed
from .selectors import Group, Known, Names

KEYS = ("every", "times", "parallel")
MOST = 1_000


class Repeat:
    """The values of an entry's `every`, `times` and `parallel` keys."""

    def __init__(self, every: Micros | None = None, times: int = 1, parallel: int | None = None) -> None:
        self.every = every
        self.times = times
        self.parallel = parallel


ONCE = Repeat()


@dataclass
class Draft:
    """A timeline entry whose keys are valid but whose selectors are not yet resolved."""

    index: int
    verb: str
    ordinal: int
    label: str
    name: str | None
    at: Moment
    what: Any
    when: Any = None  # its condition, not yet parsed
    wait: tuple[Micros, Micros] = (0, 0)
    repeat: Repeat = ONCE
    live: bool = False
    repeats: str = ""  # as in `TimelineEntry`

    @property
    def lasts(self) -> tuple[Micros, Micros] | None:
        return self.what.lasts if isinstance(self.what, Fault) else None

    @property
    def ends(self) -> bool:
        return not isinstance(self.what, Fault) or self.what.lasts is not None


def read(data: Mapping[Any, Any], path: tuple[Any, ...], problems: Problems) -> Repeat:
    """Parse `{every: 10s, times: 5}`, `{parallel: 1}` or `{every: 1m, parallel: 1}`."""
    if not any(key in data for key in KEYS):
        return ONCE
    every = None
    if "every" in data:
        every = problems.check((*path, "every"), partial(keyed, "every", partial(_period, data["every"])))
    for key, minimum in (("times", 2), ("parallel", 1)):
        value = data.get(key, minimum)
        if isinstance(value, bool) or not isinstance(value, int) or not minimum <= value <= MOST:
            text = f"{describe_value(value)} is not valid; expected an integer from {minimum} to {MOST}"
            text = f"`{key}`: {quoted_number_error(value) or text}"
            problems.add((*path, key), text)
            return ONCE
    if "times" in data and "parallel" in data:
        problems.add((*path, "parallel"), "`times` and `parallel` cannot be used in the same entry")
    elif "times" in data and "every" not in data:
        problems.add((*path, "times"), "`times` requires `every`, the interval between starts; write every: 10s")
    elif "every" in data and "times" not in data and "parallel" not in data:
        problems.add((*path, "every"), "`every` requires `times`, the total number of repetitions; write times: 5")
    return Repeat(every, data.get("times", 1), data.get("parallel"))


def _period(value: Any) -> Micros:
    micros: Micros = parse_duration(value)
    if not micros:
        raise ValueError(f"`{value}` is not a valid interval; write 10s")
    return micros


def repeated(draft: Draft) -> list[Draft]:
    """Return the entry and its repetitions, `times` entries in total."""
    every = draft.repeat.every or 0
    return [draft, *(_another(draft, n, _later(draft, n * every)) for n in range(1, draft.repeat.times))]


def in_turns(drafts: list[Draft], known: Known, problems: Problems) -> list[Draft]:
    """Replace each entry that has `parallel` with one entry per batch."""
    known.entries = Moments(drafts, None)
    return [batch for draft in drafts for batch in _turns(draft, known, problems)]


def _turns(draft: Draft, known: Known, problems: Problems) -> list[Draft]:
    batch_size, every = draft.repeat.parallel, draft.repeat.every
    if batch_size is None:
        return [draft]
    entry = ("timeline", draft.index)
    path = (*entry, "parallel")
    if draft.what.aims[draft.verb] != "nodes":
        problems.add(
            path, f"`parallel` handles nodes in batches, but `{draft.verb}` does not target nodes; remove `parallel`"
        )
        return [draft]
    if every is None and not draft.ends:
        problems.add(path, f"`parallel`: the first batch of `{draft.verb}` never ends; write for: 30s, or every: 1m")
        return [draft]
    parse = partial(selectors.nodes, getattr(draft.what, draft.verb), known)
    selector = problems.check((*entry, draft.verb), partial(keyed, draft.verb, parse))
    if selector is None:
        return [draft]
    parts = selectors.flat(selector)
    if not all(isinstance(part, Names) or (isinstance(part, Group) and part.word != "followers") for part in parts):
        problems.add(path, "`parallel` needs nodes that do not depend on the run; write names, a range or a group")
        return [draft]
    names = list(dict.fromkeys(name for part in parts for name in part.names))
    if len(names) > batch_size * MOST:
        problems.add(path, f"`parallel`: {len(names)} nodes need more than {MOST} batches; write a larger number")
        return [draft]
    batches: list[Draft] = []
    for n, start in enumerate(range(0, len(names), batch_size)):
        action = draft.what.model_copy(update={draft.verb: names[start : start + batch_size]})
        if not batches:
            batches.append(replace(draft, what=action))
        elif every is not None:
            batches.append(_another(draft, n, _later(draft, n * every), action))
        else:
            batches.append(_another(draft, n, Moment(f"{batches[-1].label}.end"), action))
    return batches


def _another(draft: Draft, n: int, at: Moment, action: Any = None) -> Draft:
    name = f"{draft.label}-{n + 1}"
    action = action or draft.what
    return replace(draft, name=name, label=name, at=at, what=action, when=None, wait=(0, 0), repeats=draft.label)


def _later(draft: Draft, delay: Micros) -> Moment:
    """Return the time `delay` after the first entry starts, anchored to that entry if its start is not fixed."""
    at = draft.at
    if draft.when is None and at.low == at.high:
        return Moment(at.anchor, at.low + delay, at.high + delay)
    return Moment(draft.label, delay, delay)
