"""Scenarios drawn at random: a small cluster, a few services, and faults and commands that soon follow each other.

`draw(seed)` gives the words of a scenario that the language accepts (`entries`). Left out is what nothing heals, faults
that befall nodes and never end, such as a wiped disk, and what does no harm.

Every fault ends. Long after the last entry a global service is created, `probe`: it needs each node, its agent and the
managers, so it shows which of them lost touch without a word. The run ends when all is decided.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from ..errors import ScenarioError, SwarmsimError
from ..faults.crash import Crash
from ..invariants import PROBE
from ..scenario.loader import Scenario
from ..scenario.schema import BudgetWords
from ..scenario.selectors import NODE_OF_EVENT
from ..sim import rng
from .begin import GROUP_VERBS, Words, begin, verbs
from .budget import Budget
from .entries import TRIES, Entries
from .phases import Phases

#: After the how-manieth event of its kind an entry begins at most.
MAX_COUNT = 6
#: How many that begin after an event are crashes: what is half done then is what a protocol must get right.
CRASHES = 0.4
#: What happened in a run of these words: seconds, kind and node of each event.
Look = Callable[[Words], Sequence[tuple[float, str, str]]]


def draw(seed: int, base: Scenario | None = None, look: Look | None = None, group: bool = False) -> Words:
    """The scenario of that number: the same on every machine.

    `base`: whose cluster, services and rules are taken instead of drawn ones; its timeline and expectations are not.
    `look`: runs what is drawn so far of a swarm; then some entries begin right after an event that happened there.
    `group`: of a Raft group by itself, not of a swarm.
    """
    dice = rng.stream(seed, "draw")
    bounds = BudgetWords() if base is None else base.budget
    start = begin(dice, base, group and (not bounds.only or bool(bounds.of(GROUP_VERBS))))
    allowed = bounds.of(start.verbs)
    if not allowed:
        text = "`budget`: none of `only` can be drawn; write only: [crash, partition]"
        raise SwarmsimError(f"{file_of(base)}: {text}")
    words: Words = {**start.words, "timeline": [], "seed": seed}
    drawing = dice, start, allowed, Budget(bounds, start.managers, start.workers), words
    if start.alone:
        Phases(*drawing).fill()
    else:
        _Swarms(*drawing).fill(look, file_of(base))
    return words


def file_of(base: Scenario | None) -> str:
    """From where the files are found that a drawn scenario names."""
    return "drawn" if base is None else base.file


class _Swarms(Entries):
    """A swarm's: each must be possible after the ones before it."""

    def fill(self, look: Look | None, file: str) -> None:
        begun = now = self.end = self.begins()
        for _ in range(self.dice.randint(1, self.start.most)):
            moment = None
            if look is not None and self.words["timeline"] and self.dice.random() < self.start.after_an_event:
                moment = self._moment(look(self.words), begun)
            begins = max(now, moment[0]) if moment else now
            entry = self._accepted(begins, moment[1] if moment else None, file)
            if entry is None:
                continue
            begun = now = begins
            self.add(entry, now)
            self.joined += [entry["join"]] if "join" in entry else []
            now += self.time(1, self.start.pace) if self.dice.random() < 0.7 else 0
        self.add_probe()

    def _moment(self, seen: Sequence[tuple[float, str, str]], since: int) -> tuple[int, Words] | None:
        """Right after an event since the last entry began: each kind is as likely as the others, however frequent."""
        kinds: dict[str, list[float]] = {}
        for at, kind, node in seen:
            if at * 1000 > since and node:
                kinds.setdefault(kind, []).append(at)
        if not kinds:
            return None
        kind = self.dice.choice(sorted(kinds))
        count = self.dice.randint(1, min(len(kinds[kind]), MAX_COUNT))
        return int(kinds[kind][count - 1] * 1000), {"at": f"{since}ms", "when": {"event": kind, "count": count}}

    def _accepted(self, now: int, moment: Words | None, file: str) -> Words | None:
        """An entry that is possible after the others; what the language refuses is drawn again."""
        for _ in range(TRIES):
            verb = self.dice.choice(self.verbs)
            if moment and self.dice.random() < CRASHES:
                verb = Crash
            entry = {**(moment or {"at": f"{now}ms"}), **self.entry(verb)}
            if moment and verb.aims[verb.verb] == "nodes" and self.dice.random() < 0.7:
                entry[verb.verb] = NODE_OF_EVENT
            if self.budget.allows(entry, now) and self._is_possible(entry, file):
                return entry
        return None

    def _is_possible(self, entry: Words, file: str) -> bool:
        try:
            Scenario.of_words({**self.words, "timeline": [*self.words["timeline"], entry]}, file)
        except ScenarioError:
            return False
        return True


__all__ = ["PROBE", "draw", "file_of", "verbs"]
