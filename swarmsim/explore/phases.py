"""The timeline of a Raft group by itself: phases, each a fault and what happens while it lasts.

That is how most reports of failures read: a server is cut off, or off; both sides are asked for something, another one
is elected, it heals, and the next trouble begins, often before the last is over. In a phase all has one scale of time,
from some round trips to some elections. Much begins right after an event: between two messages protocols err.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, ClassVar

from pydantic import ValidationError

from ..faults import Fault
from ..faults.crash import Crash
from ..faults.partition import Partition
from ..scenario.selectors import NODE_OF_EVENT
from ..workload.experiments import ChangeMembers
from .begin import Verb, Words
from .budget import KINDS, named
from .entries import TRIES, Entries

#: How many phases there are at most, and how much happens in one.
PHASES, EVENTS = 8, 9
#: The shortest, in milliseconds.
SHORTEST = 200
#: How much of what is asked in a phase is the same: who gets no answer asks again, or asks another server.
AGAIN = 0.5
#: How many networks are bad for long, and how many of these between all servers.
WEATHER, EVERYWHERE = 0.6, 0.6
#: How much of what happens in a phase is asked of a server, and how much of it goes to the one in trouble.
ASKED, IN_TROUBLE = 0.8, 0.35
#: How often two servers are named where there could be one: together they are less than half of a larger group.
PAIRS = 0.15
#: What an entry may begin right after, and how often one does.
MOMENTS = ("BecameCandidate", "VoteGranted", "BecameLeader", "EntriesAppended", "EntriesApplied", "RaftRestarted")
AFTER_AN_EVENT = 0.35


class Phases(Entries):
    not_drawn: ClassVar[tuple[str, ...]] = ("port", "value")  # there is only one port, and values change nothing
    extras: ClassVar[float] = 0.5
    span = SHORTEST  # of the phase
    trouble: Any = None  # whom its fault befalls

    def fill(self) -> None:
        now = self.begins()
        if self.dice.random() < WEATHER:
            self._weather(now)
        self._grow(now)
        for _ in range(self.dice.randint(1, PHASES)):
            self._phase(now)
            now += int(self.span * (0.3 + self.dice.random()))
        self.add_probe()

    def _grow(self, now: int) -> None:
        """Little can befall a server that is alone. So it gets a second one, and may crash before that has a log."""
        first, *others = self.start.managers
        spare = (self.words["cluster"].get("raft") or {}).get("spare")
        if not (others and others == spare and ChangeMembers in self.verbs):
            return
        self.add({"at": f"{now}ms", "change_members": first, "add": others[0]}, now)
        now += self.time(10, 5 * SHORTEST)
        crash = {"at": f"{now}ms", "crash": first, "how": "process", "for": f"{self.lasting()}ms"}
        if Crash in self.verbs and self.dice.random() < 0.5 and self.budget.allows(crash, now):
            self.add(crash, now)

    def _weather(self, now: int) -> None:
        """What makes messages late, or lost, or come twice, during many phases."""
        links = [verb for verb in self.verbs if "peers" in verb.aims and not issubclass(verb, Partition)]
        self.span = self.dice.randint(SHORTEST, self.start.longest)  # often late enough to meet another situation
        weather = self._accepted(links, now, lasting=4 * self.start.longest) if links else None
        if weather is None:
            return
        if not self.budget.bounds and self.dice.random() < EVERYWHERE:
            weather |= {key: list(self.start.managers) for key in ("peers", *weather.keys() & KINDS.keys())}
        self.add(weather, now)

    def _phase(self, now: int) -> None:
        faults = [verb for verb in self.verbs if issubclass(verb, Fault)]
        steps = [verb for verb in self.verbs if not issubclass(verb, Fault)]
        self.trouble = None
        self.span = self.time(SHORTEST, self.start.longest)
        moments = sorted(int(self.span * self.dice.random()) for _ in range(self.dice.randint(0, EVENTS)))
        first = self._accepted(faults or steps, now, lasting=self.span)
        if first is not None:
            self.add(first, now)
            self.trouble = next(first[key] for key in first if key in KINDS)
        again = [self.dice.choice(steps)] if steps else []
        for moment in moments:
            asked = again if self.dice.random() < AGAIN else steps
            entry = self._accepted((asked if self.dice.random() < ASKED else faults) or self.verbs, now + moment)
            if entry is not None:
                self.add(entry, now + moment)

    def _accepted(self, verbs: Sequence[Verb], now: int, lasting: int = 0) -> Words | None:
        """What shall last so many milliseconds begins at once."""
        for _ in range(TRIES):
            verb = self.dice.choice(verbs)
            entry = {"at": f"{now}ms", **self.entry(verb)}
            if lasting:
                entry |= {"for": f"{int(min(lasting, self.budget.longest))}ms"} if "for" in entry else {}
            elif self._may_wait(verb) and self.dice.random() < AFTER_AN_EVENT:
                entry["when"] = {"event": self.dice.choice(MOMENTS)}
                if self.dice.random() < 0.7:
                    entry[verb.verb] = NODE_OF_EVENT
            if _is_possible(verb, entry) and self.budget.allows(entry, now):
                return entry
        return None

    def _may_wait(self, verb: Verb) -> bool:
        """Within bounds it must be known when a fault begins."""
        return not (issubclass(verb, Fault) and self.budget.bounds)

    def needs(self, verb: Verb, setting: str) -> bool:
        """What is late shall be late on the scale of the phase."""
        return super().needs(verb, setting) or (setting == "by" and "peers" in verb.aims)

    def node(self) -> Any:
        if self.trouble is not None and self.dice.random() < IN_TROUBLE:
            return self.trouble
        if len(self.start.managers) > 3 and self.dice.random() < PAIRS:
            return self.dice.sample(self.start.managers, 2)
        return "leader" if self.dice.random() < 0.5 else self.dice.choice(self.start.managers)

    def lasting(self) -> int:
        return self.time(max(self.span // 20, 1), self.span)


def _is_possible(verb: Verb, entry: Words) -> bool:
    """Nothing lies between a server and itself, and nobody comes and goes at once."""
    aimed, *others = (named(entry[key]) for key in verb.aims if key in entry)
    names = [name for other in others for name in other]
    if len(set(names)) < len(names) or ("peers" in entry and {*names} <= {*aimed}):
        return False
    try:
        verb.model_validate({key: value for key, value in entry.items() if key not in ("at", "when")})
    except ValidationError:
        return False
    return True


__all__ = ["Phases"]
