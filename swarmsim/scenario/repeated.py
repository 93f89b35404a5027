"""One entry that stands for several: `times` and `every` repeat it, `parallel` takes its nodes in turns.

Each is an entry of its own by the time that the run begins, so reports and figures know nothing of it.
The first keeps the name that was written; the others are `NAME-2`, `NAME-3` … (docs/scenarios.md#repeated-entries).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from ..api.values import Micros, parse_duration
from ..errors import quoted_number, said
from ..faults.base import Fault
from . import selectors
from .moments import Moment, Moments
from .problems import Problems, keyed
from .selectors import Group, Known, Names

KEYS = ("every", "times", "parallel")
MOST = 1_000


class Repeat:
    """What an entry says of it."""

    def __init__(self, every: Micros | None = None, times: int = 1, parallel: int | None = None) -> None:
        self.every = every
        self.times = times
        self.parallel = parallel


ONCE = Repeat()


@dataclass
class Draft:
    """An entry whose words are right, its selectors not read yet."""

    index: int
    verb: str
    ordinal: int
    label: str
    name: str | None
    at: Moment
    what: Any
    when: Any = None  # the words of its condition
    wait: tuple[Micros, Micros] = (0, 0)
    repeat: Repeat = ONCE
    live: bool = False
    repeats: str = ""  # as in `Entry`

    @property
    def lasts(self) -> tuple[Micros, Micros] | None:
        return self.what.lasts if isinstance(self.what, Fault) else None

    @property
    def ends(self) -> bool:
        return not isinstance(self.what, Fault) or self.what.lasts is not None


def read(words: Mapping[Any, Any], path: tuple[Any, ...], problems: Problems) -> Repeat:
    """`{every: 10s, times: 5}`, `{parallel: 1}` or `{every: 1m, parallel: 1}`."""
    if not any(key in words for key in KEYS):
        return ONCE
    every = None
    if "every" in words:
        every = problems.check((*path, "every"), partial(keyed, "every", partial(_period, words["every"])))
    for key, least in (("times", 2), ("parallel", 1)):
        value = words.get(key, least)
        if isinstance(value, bool) or not isinstance(value, int) or not least <= value <= MOST:
            text = f"{said(value)} is not valid; expected an integer from {least} to {MOST}"
            text = f"`{key}`: {quoted_number(value) or text}"
            problems.add((*path, key), text)
            return ONCE
    if "times" in words and "parallel" in words:
        problems.add((*path, "parallel"), "`times` and `parallel` cannot be used in the same entry")
    elif "times" in words and "every" not in words:
        problems.add((*path, "times"), "`times` requires `every`, the interval between starts; write every: 10s")
    elif "every" in words and "times" not in words and "parallel" not in words:
        problems.add((*path, "every"), "`every` requires `times`, the total number of repetitions; write times: 5")
    return Repeat(every, words.get("times", 1), words.get("parallel"))


def _period(value: Any) -> Micros:
    micros: Micros = parse_duration(value)
    if not micros:
        raise ValueError(f"`{value}` is not a valid interval; write 10s")
    return micros


def repeated(draft: Draft) -> list[Draft]:
    """The entry as often as `times` says."""
    every = draft.repeat.every or 0
    return [draft, *(_another(draft, n, _later(draft, n * every)) for n in range(1, draft.repeat.times))]


def in_turns(found: list[Draft], known: Known, problems: Problems) -> list[Draft]:
    """Entries with `parallel`, one for each turn."""
    known.entries = Moments(found, None)
    return [turn for draft in found for turn in _turns(draft, known, problems)]


def _turns(draft: Draft, known: Known, problems: Problems) -> list[Draft]:
    many, every = draft.repeat.parallel, draft.repeat.every
    if many is None:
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
    aim = partial(selectors.nodes, getattr(draft.what, draft.verb), known)
    selector = problems.check((*entry, draft.verb), partial(keyed, draft.verb, aim))
    if selector is None:
        return [draft]
    parts = selectors.flat(selector)
    if not all(isinstance(part, Names) or (isinstance(part, Group) and part.word != "followers") for part in parts):
        problems.add(path, "`parallel` needs nodes that do not depend on the run; write names, a range or a group")
        return [draft]
    names = list(dict.fromkeys(name for part in parts for name in part.names))
    if len(names) > many * MOST:
        problems.add(path, f"`parallel`: {len(names)} nodes need more than {MOST} batches; write a larger number")
        return [draft]
    turns: list[Draft] = []
    for n, start in enumerate(range(0, len(names), many)):
        what = draft.what.model_copy(update={draft.verb: names[start : start + many]})
        if not turns:
            turns.append(replace(draft, what=what))
        elif every is not None:
            turns.append(_another(draft, n, _later(draft, n * every), what))
        else:
            turns.append(_another(draft, n, Moment(f"{turns[-1].label}.end"), what))
    return turns


def _another(draft: Draft, n: int, at: Moment, what: Any = None) -> Draft:
    name = f"{draft.label}-{n + 1}"
    what = what or draft.what
    return replace(draft, name=name, label=name, at=at, what=what, when=None, wait=(0, 0), repeats=draft.label)


def _later(draft: Draft, by: Micros) -> Moment:
    """So long after the first one begins; that hangs on the first where it is not known before the run."""
    at = draft.at
    if draft.when is None and at.low == at.high:
        return Moment(at.anchor, at.low + by, at.high + by)
    return Moment(draft.label, by, by)
