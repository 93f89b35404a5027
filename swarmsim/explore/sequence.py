"""The timeline of a swarm: a few faults and commands, many of them right after an event that the ones before led to."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import ClassVar

from ..errors import ScenarioError
from ..faults.crash import Crash
from ..scenario.loader import Scenario
from ..scenario.selectors import NODE_OF_EVENT
from .begin import Verb, Words
from .entries import TRIES, Entries

#: After the how-manieth event of its kind an entry begins at most.
MAX_COUNT = 6
#: How many that begin after an event are crashes: what is half done then is what a protocol must get right.
CRASHES = 0.4
#: What happened in a run of these words: seconds, kind and node of each event.
Look = Callable[[Words], Sequence[tuple[float, str, str]]]


class InSequence(Entries):
    """A swarm's: each must be possible after the ones before it."""

    #: Steps that need more than every swarm has, and that this timeline prepares.
    more_verbs: ClassVar[tuple[Verb, ...]] = ()
    #: The scenario without its timeline, as text and loaded, so that the services are not read for each entry.
    _loaded: tuple[str, Scenario] | None = None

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
            if self.budget.allows(entry, now) and self.is_possible(entry, file):
                return entry
        return None

    def is_possible(self, entry: Words, file: str) -> bool:
        rest = {**self.words, "timeline": []}
        try:
            if self._loaded is None or self._loaded[0] != repr(rest):
                self._loaded = repr(rest), Scenario.of_words(rest, file)
            self._loaded[1].then([*self.words["timeline"], entry])
        except ScenarioError:
            return False
        return True


__all__ = ["InSequence", "Look"]
