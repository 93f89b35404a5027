"""Many drawn scenarios, to find one that does not end well (docs/fuzzing.md#explore).

The scenario of a seed is the same everywhere (`draw`), and finds come in the order of the seeds, so the list does not
depend on how many processes there are, nor on whether the search was interrupted and went on.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from copy import copy
from functools import partial
from typing import Any, NamedTuple

from ..ablation import RULES
from ..bugs import bug_said
from ..errors import ScenarioError, SwarmsimError
from ..invariants import wrong_in
from ..report.page import lines
from ..runner.run import Result, run
from ..scenario.loader import Scenario
from .after_election import AfterElection
from .comeback import Comeback
from .draw import draw, file_of
from .fingerprint import Load, fingerprint
from .in_order import DIED, InOrder
from .log import Log
from .objects import Objects
from .outage import Outage
from .rollouts import Rollouts
from .rush import Rush
from .sequence import InSequence
from .time_limit import limited

Words = dict[str, Any]

#: How timelines are drawn, seed by seed. `GROUP`: of managers alone.
GROUP = None
TIMELINES = (
    Rollouts, InSequence, GROUP, Outage, Comeback, Rush, GROUP, Outage,
    Rollouts, Objects, GROUP, AfterElection, GROUP, InSequence, GROUP, Outage,
)  # fmt: skip
#: Of one run in so many the report is made, too: it may crash on what nobody thought of.
REPORTED = 5
REFUSED = "a drawn scenario was refused"


class Find(NamedTuple):
    """What went wrong in the scenario of a seed; nothing where it ended well."""

    seed: int
    wrong: tuple[str, ...]

    @property
    def cause(self) -> str:
        """The first of it without its numbers: what must stay the same while it is shrunk."""
        return re.sub(r"\d[\d.]*", "#", self.wrong[0]) if self.wrong else ""

    @property
    def kind(self) -> str:
        """And without the names of tasks and nodes: finds that share it are one fault, as a rule."""
        return re.sub(r"[\w-]+\.[mwn]?\d+|\b[mwn]\d+|\d+", "#", self.wrong[0]) if self.wrong else ""


def comparing(base: Scenario | None, wanted: bool | None = None) -> Scenario | None:
    """With `checks: compare` or without. By default with, if a quirk is off: its loss shows in nothing else."""
    if base is None or not (base.without or base.components):
        if wanted:
            raise SwarmsimError("--compare: nothing differs from SwarmKit; add --without RULE or --with-component NAME")
        return base
    if wanted is None:
        wanted = base.compares or any(RULES[rule].quirk for rule in base.without)
    return base if wanted == base.compares else base.but(checks="compare" if wanted else None)


def look(words: Words | None, file: str, seed: int) -> Find:
    """Draw the scenario of that seed and run it. `words`: of the base (`draw`)."""
    base = None if words is None else Scenario.of_words(words, file)
    try:
        with limited():
            scenario = drawn(seed, base)
    except Exception as error:
        return _crashed(seed, error)
    return judged(scenario, file)


def judged(words: Words, file: str) -> Find:
    """What is wrong with a drawn scenario. It is valid, so to refuse it is wrong, too."""
    seed = words["seed"]
    try:
        with limited():
            result = observed(Scenario.of_words(words, file), seed)
            if seed % REPORTED == 0:
                lines(result)
            return Find(seed, wrong_in(result))
    except Exception as error:
        return _crashed(seed, error)


def _crashed(seed: int, error: Exception) -> Find:
    if isinstance(error, ScenarioError):
        return Find(seed, (f"{REFUSED}: {error.problems[0].text}",))
    if isinstance(error, SwarmsimError):  # of a user's component
        return Find(seed, (str(error).partition("\n")[0],))
    return Find(seed, (f"a bug in swarmsim: {bug_said(error)}",))


def observed(scenario: Scenario, seed: int) -> Result:
    """A run with `checks: invariants`, whatever its file says."""
    judged = copy(scenario)
    judged.by_invariants = True
    return run(judged, seed)


def drawn(seed: int, base: Scenario | None) -> Words:
    """The scenario of that seed."""
    crashed: list[Words] = []

    def look(words: Words) -> list[tuple[float, str, str]]:
        try:
            trace = observed(Scenario.of_words(words, file_of(base)), seed).trace
        except Exception:
            crashed.append(words)
            raise
        return [(r.at / 1e6, type(r.event).__name__, getattr(r.event, "node", "")) for r in trace]

    timeline = TIMELINES[seed % len(TIMELINES)]
    try:
        return draw(seed, base, look, group=timeline is GROUP, timeline=timeline or InSequence)
    except Exception:
        if not crashed:
            raise
        return crashed[0]  # nothing more is needed


def search(
    base: Scenario | None,
    seeds: Iterable[int],
    jobs: int | None = None,
    log: str | Log[Find] | None = None,
    limit: float | None = None,
) -> Iterator[Find]:
    """The finds in the order of the seeds, those without fault included.

    `log`: a file that keeps what was done, to go on from there. `limit`: seconds after which no more seeds are begun.
    """
    words, file = None if base is None else base.words, file_of(base)
    draw(0, base)  # a base of which nothing can be drawn is refused here
    done = open_log(log, base) if isinstance(log, str) else log
    known = done.get if done else None
    found = InOrder(partial(look, words, file), seeds, _died, jobs, known, limit=limit, loads=_loads(base))
    yield from done.keep(found) if done else found


def _died(seed: int) -> Find:
    return Find(seed, (f"a bug in swarmsim: {DIED}",))


def _loads(base: Scenario | None) -> list[Load]:
    return [] if base is None else [partial(Scenario.of_words, base.words, base.file)]


def open_log(path: str, base: Scenario | None) -> Log[Find]:
    """The log of a search from this base. Only records of this version are decoded, so `Find` is free to change."""
    return Log(
        path,
        "explore",
        None if base is None else base.words,
        fingerprint(_loads(base)),
        key=lambda find: find.seed,
        encode=Find._asdict,
        decode=lambda line: Find(line["seed"], tuple(line["wrong"])),
    )


__all__ = ["Find", "comparing", "drawn", "judged", "look", "observed", "open_log", "search"]
