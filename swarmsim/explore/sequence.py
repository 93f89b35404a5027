"""Generates a swarm's timeline as a short sequence of faults and commands, many of them triggered by events.

To pick a trigger, the generator runs the timeline so far (a *preview*) and chooses one of the events that occurred.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import ClassVar

from ..errors import ScenarioError
from ..faults.crash import Crash
from ..scenario.loader import Scenario
from ..scenario.selectors import NODE_OF_EVENT
from .begin import Verb, Words
from .entries import TRIES, Entries

#: An entry waits for at most this many events of its trigger's type.
MAX_COUNT = 6
#: The probability that a triggered entry is a crash. Interrupted work is the hardest case for a protocol.
CRASHES = 0.4
#: Runs a scenario, and returns the time in seconds, the type and the node of each event.
Look = Callable[[Words], Sequence[tuple[float, str, str]]]


class InSequence(Entries):
    """The base class of the generators for swarms, where each entry must be valid after the previous ones."""

    #: Extra steps that need objects which not every swarm has, and which this generator creates.
    more_verbs: ClassVar[tuple[Verb, ...]] = ()
    #: Caches the scenario without its timeline, keyed by its `repr`, so that services are not parsed for each entry.
    _loaded: tuple[str, Scenario] | None = None

    def fill(self, preview: Look | None, file: str) -> None:
        previous_start = now = self.end = self.begins()
        for _ in range(self.dice.randint(1, self.start.most)):
            trigger = None
            if preview is not None and self.words["timeline"] and self.dice.random() < self.start.after_an_event:
                trigger = self._moment(preview(self.words), previous_start)
            start_at = max(now, trigger[0]) if trigger else now
            entry = self._accepted(start_at, trigger[1] if trigger else None, file)
            if entry is None:
                continue
            previous_start = now = start_at
            self.add(entry, now)
            now += self.time(1, self.start.pace) if self.dice.random() < 0.7 else 0
        self.add_probe()

    def _moment(self, events: Sequence[tuple[float, str, str]], since: int) -> tuple[int, Words] | None:
        """Pick an event after `since`, and return its time and a trigger for it. All event types are equally likely."""
        kinds: dict[str, list[float]] = {}
        for at, kind, node in events:
            if at * 1000 > since and node:
                kinds.setdefault(kind, []).append(at)
        if not kinds:
            return None
        kind = self.dice.choice(sorted(kinds))
        count = self.dice.randint(1, min(len(kinds[kind]), MAX_COUNT))
        return int(kinds[kind][count - 1] * 1000), {"at": f"{since}ms", "when": {"event": kind, "count": count}}

    def _accepted(self, now: int, trigger: Words | None, file: str) -> Words | None:
        """Generate an entry that is valid after the previous ones, or return None after `MAX_TRIES` attempts."""
        for _ in range(TRIES):
            verb = self.dice.choice(self.verbs)
            if trigger and self.dice.random() < CRASHES:
                verb = Crash
            entry = {**(trigger or {"at": f"{now}ms"}), **self.entry(verb)}
            if trigger and verb.selector_fields[verb.verb] == "nodes" and self.dice.random() < 0.7:
                entry[verb.verb] = NODE_OF_EVENT
            if self.budget.allows(entry, now) and self.is_possible(entry, file):
                return entry
        return None

    def is_possible(self, entry: Words, file: str) -> bool:
        rest = {**self.words, "timeline": []}
        try:
            if self._loaded is None or self._loaded[0] != repr(rest):
                self._loaded = repr(rest), Scenario.from_data(rest, file)
            self._loaded[1].then([*self.words["timeline"], entry])
        except ScenarioError:
            return False
        return True


__all__ = ["InSequence", "Look"]
