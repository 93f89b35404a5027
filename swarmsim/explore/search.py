"""Many drawn scenarios, to find one that does not end well (docs/running.md#explore).

The scenario of a seed is the same everywhere (`draw`), and finds come in the order of the seeds, so the list does not
depend on how many processes there are, nor on whether the search was interrupted and went on.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from copy import copy
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any, NamedTuple

from ..api.values import Micros
from ..bugs import bug_said
from ..errors import SwarmsimError
from ..invariants import wrong_in
from ..runner.run import Result, run
from ..scenario.loader import Scenario
from .draw import PROBE, draw, file_of
from .in_order import DIED, InOrder
from .outage import Outage
from .processes import processors
from .rush import Rush
from .sequence import InSequence
from .shrink import shrink
from .time_limit import limited

Words = dict[str, Any]

#: How the timelines of swarms are drawn, in turn.
TIMELINES = (InSequence, Outage, Rush, Outage, InSequence, Outage, InSequence, Outage)
#: So many finds of a cause are shrunk at most, to get one with so few entries.
SHRUNK, FEW = 6, 3
#: With this in its file, `run` and `test` judge a find as `explore` did.
BY_INVARIANTS: Words = {"checks": "invariants"}


class Find(NamedTuple):
    """What went wrong in the scenario of a seed; nothing where it ended well."""

    seed: int
    wrong: tuple[str, ...]

    @property
    def cause(self) -> str:
        """The first of it without its numbers: finds that share it are one fault, as a rule."""
        return re.sub(r"\d[\d.]*", "#", self.wrong[0]) if self.wrong else ""


def look(words: Words | None, file: str, seed: int) -> Find:
    """Draw the scenario of that seed and run it. `words`: of the base (`draw`)."""
    base = None if words is None else Scenario.of_words(words, file)
    try:
        with limited():
            return Find(seed, wrong_in(observed(drawn(seed, base), seed)))
    except Exception as error:
        return Find(seed, (f"a bug in swarmsim: {bug_said(error)}",))


def observed(scenario: Scenario, seed: int) -> Result:
    """A run with `checks: invariants`, whatever its file says."""
    judged = copy(scenario)
    judged.by_invariants = True
    return run(judged, seed)


def drawn(seed: int, base: Scenario | None) -> Scenario:
    """The scenario of that seed: every second is of managers alone."""
    file = file_of(base)

    def look(words: Words) -> list[tuple[float, str, str]]:
        trace = observed(Scenario.of_words(words, file), seed).trace
        return [(r.at / 1e6, type(r.event).__name__, getattr(r.event, "node", "")) for r in trace]

    return Scenario.of_words(
        draw(seed, base, look, group=seed % 2 == 0, timeline=TIMELINES[seed // 2 % len(TIMELINES)]), file
    )


def smaller(base: Scenario | None, find: Find, told: Callable[[int, int], None] | None = None) -> Words:
    """The scenario of a find without what its fault does not need."""
    file = file_of(base)
    whole = drawn(find.seed, base)

    def cause(result: Result) -> str | None:
        return Find(find.seed, wrong_in(result)).cause or None

    with suppress(Exception):  # a bug of ours, or what only the whole scenario shows
        found = shrink(whole, find.seed, told, cause, observed)
        if found is not None:
            return _without_probe(found.words, found.result.ended_at, file, find)
    return {**whole.words, **BY_INVARIANTS}


def smallest(base: Scenario | None, finds: Iterable[Find]) -> tuple[Find, Words]:
    """Of finds with one cause the first that shrinks to a few entries, or else the shortest."""
    shrunk = []
    for find in islice(finds, SHRUNK):
        words = smaller(base, find)
        if len(words["timeline"]) <= FEW:
            return find, words
        shrunk.append((find, words))
    return min(shrunk, key=lambda one: len(one[1]["timeline"]))


def _without_probe(words: Words, ended_at: Micros, file: str, find: Find) -> Words:
    """If the fault shows without the last entry, too, the run need not go on for long."""
    services = {name: what for name, what in (words.get("services") or {}).items() if name != PROBE}
    timeline = [entry for entry in words["timeline"] if PROBE not in (entry.get("create"), entry.get("name"))]
    shorter = {**words, "services": services, "timeline": timeline}
    for tried in (shorter, {**shorter, "duration": f"{ended_at // 10_000_000 + 1}0s"}):
        with suppress(SwarmsimError):  # another entry names the probe
            result = observed(Scenario.of_words(tried, file), find.seed)
            if Find(find.seed, wrong_in(result)).cause == find.cause:
                return {**tried, **BY_INVARIANTS}
            failed = tuple(f"{v.name}: {v.seen}" for v in result.standard_verdicts if v.state == "FAIL")
            if Find(find.seed, failed).cause == find.cause:
                return tried
    return {**words, **BY_INVARIANTS}


def search(
    base: Scenario | None,
    seeds: Iterable[int],
    jobs: int | None = None,
    log: str | None = None,
    limit: float | None = None,
) -> Iterator[Find]:
    """The finds in the order of the seeds, those without fault included.

    `log`: a file that keeps what was done, to go on from there. `limit`: seconds after which no more seeds are begun.
    """
    words, file = None if base is None else base.words, file_of(base)
    draw(0, base)  # a base of which nothing can be drawn is refused here
    done = _Log(log, words) if log is not None else None
    known = done.finds if done is not None else {}
    found = InOrder(partial(look, words, file), seeds, _died, jobs or processors(), known.get, limit=limit)
    for find in found:
        if done is not None and find.seed not in known:
            done.add(find)
        yield find


def _died(seed: int) -> Find:
    return Find(seed, (f"a bug in swarmsim: {DIED}",))


# ---- what was done before --------------------------------------------------------------------------------


class _Log:
    """A line for each seed that is done, after one that says of what."""

    def __init__(self, path: str, words: Words | None) -> None:
        self.path = Path(path)
        self.finds: dict[int, Find] = {}
        head = json.dumps({"explored": words}, sort_keys=True, default=str)
        if not self.path.exists():
            self.path.write_text(head + "\n", encoding="utf-8")
            return
        first, *lines = self.path.read_text(encoding="utf-8").splitlines() or [""]
        if first != head:
            raise SwarmsimError(f"{path}: was written for another scenario; name another file, or delete this one")
        whole = [line for line in lines if line.endswith("}")]  # the last one may have been cut off
        for line in whole:
            kept = json.loads(line)
            self.finds[kept["seed"]] = Find(kept["seed"], tuple(kept["wrong"]))
        self.path.write_text("\n".join([head, *whole]) + "\n", encoding="utf-8")

    def add(self, find: Find) -> None:
        with self.path.open("a", encoding="utf-8") as out:
            out.write(json.dumps(find._asdict()) + "\n")


__all__ = ["Find", "look", "search", "smaller", "smallest"]
