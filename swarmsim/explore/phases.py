"""Generates timelines for Raft-only clusters as a series of phases. A phase is a fault plus the events during it.

Most failure reports follow this pattern: a server is partitioned or crashes, both sides get requests, another leader is
elected, and the fault heals. The next fault often starts before that. Each phase has one time scale, from a few round
trips to a few elections. Many entries are triggered by an event, because protocols fail between two messages.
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

#: The most phases in a timeline, and the most entries in a phase.
PHASES, EVENTS = 8, 9
#: In milliseconds.
SHORTEST = 200
#: The probability that a request repeats the phase's favorite verb, like a client that retries after no answer.
AGAIN = 0.5
#: The probability of a long network fault, and that it affects all links.
WEATHER, EVERYWHERE = 0.6, 0.6
#: The probability that an entry is a request and not a fault, and that it targets the server with the phase's fault.
ASKED, IN_TROUBLE = 0.8, 0.35
#: The probability of targeting two servers instead of one. In a larger cluster, two are still a minority.
PAIRS = 0.15
#: The events that can trigger an entry, and the probability that one does.
MOMENTS = ("BecameCandidate", "VoteGranted", "BecameLeader", "EntriesAppended", "EntriesApplied", "RaftRestarted")
AFTER_AN_EVENT = 0.35


class Phases(Entries):
    not_drawn: ClassVar[tuple[str, ...]] = ("port", "value")  # there is only one port, and values change nothing
    extras: ClassVar[float] = 0.5
    span = SHORTEST
    trouble: Any = None  # the target of the current phase's fault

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
        """Add a second server to a one-member cluster, and perhaps crash the first before the second has a log."""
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
        """Add a fault that delays, drops or duplicates messages for many phases."""
        links = [verb for verb in self.verbs if "peers" in verb.selector_fields and not issubclass(verb, Partition)]
        self.span = self.dice.randint(SHORTEST, self.start.longest)  # long delays deliver messages in a later phase
        fault = self._accepted(links, now, lasting=4 * self.start.longest) if links else None
        if fault is None:
            return
        if not self.budget.bounds and self.dice.random() < EVERYWHERE:
            fault |= {key: list(self.start.managers) for key in ("peers", *fault.keys() & KINDS.keys())}
        self.add(fault, now)

    def _phase(self, now: int) -> None:
        faults = [verb for verb in self.verbs if issubclass(verb, Fault)]
        steps = [verb for verb in self.verbs if not issubclass(verb, Fault)]
        self.trouble = None
        self.span = self.time(SHORTEST, self.start.longest)
        offsets = sorted(int(self.span * self.dice.random()) for _ in range(self.dice.randint(0, EVENTS)))
        first = self._accepted(faults or steps, now, lasting=self.span)
        if first is not None:
            self.add(first, now)
            self.trouble = next(first[key] for key in first if key in KINDS)
        favorite = [self.dice.choice(steps)] if steps else []
        for offset in offsets:
            requests = favorite if self.dice.random() < AGAIN else steps
            entry = self._accepted((requests if self.dice.random() < ASKED else faults) or self.verbs, now + offset)
            if entry is not None:
                self.add(entry, now + offset)

    def _accepted(self, verbs: Sequence[Verb], now: int, lasting: int = 0) -> Words | None:
        """Generate a valid entry, or return None. An entry with a given `duration` is never triggered by an event."""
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
        """Return whether an event may trigger the verb. With node limits, a fault's start time must be known."""
        return not (issubclass(verb, Fault) and self.budget.bounds)

    def needs(self, verb: Verb, setting: str) -> bool:
        """Always set `by` for link faults, so that delays have the scale of the phase."""
        return super().needs(verb, setting) or (setting == "by" and "peers" in verb.selector_fields)

    def node(self) -> Any:
        if self.trouble is not None and self.dice.random() < IN_TROUBLE:
            return self.trouble
        if len(self.start.managers) > 3 and self.dice.random() < PAIRS:
            return self.dice.sample(self.start.managers, 2)
        return "leader" if self.dice.random() < 0.5 else self.dice.choice(self.start.managers)

    def lasting(self) -> int:
        return self.time(max(self.span // 20, 1), self.span)


def _is_possible(verb: Verb, entry: Words) -> bool:
    """Return whether the entry is valid. A link needs two servers, and none can be both added and dropped."""
    targets, *others = (named(entry[key]) for key in verb.selector_fields if key in entry)
    names = [name for other in others for name in other]
    if len(set(names)) < len(names) or ("peers" in entry and {*names} <= {*targets}):
        return False
    try:
        verb.model_validate({key: value for key, value in entry.items() if key not in ("at", "when")})
    except ValidationError:
        return False
    return True


__all__ = ["Phases"]
