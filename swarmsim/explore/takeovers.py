"""Generates timelines for Raft-only clusters in which one server after another replaces a partitioned leader.

Most of Raft's rules matter only in the few round trips around a leader change, which `phases` rarely hits. Here every
round has a leader change, and both the old and the new leader get requests in the middle of it.
"""

from __future__ import annotations

from .begin import Words
from .budget import KINDS
from .phases import Phases

#: The one-way latency of a message, in milliseconds.
HOP = 50
#: The range for the number of takeovers in a scenario.
ROUNDS = (3, 7)
#: A scenario uses one of these sets of requests, so that the same kind of request often comes twice in a row.
REQUESTS = (
    ("propose",),
    ("propose", "read"),
    ("propose", "read", "read"),
    ("change_members",),
    ("change_members", "change_members", "propose"),
)


class Takeovers(Phases):
    """Changes the cluster's settings, so it needs a generated cluster. It only guesses who leads, which is harmless."""

    requests: tuple[str, ...] = ()
    members: tuple[str, ...] = ()

    def fill(self) -> None:
        self.requests = self.dice.choice(REQUESTS)
        self._tune_cluster()
        now, leader = self.time(500, 2_000), self.start.managers[0]
        if self.dice.random() < 0.4:
            self._weather(now)
        for _ in range(self.dice.randint(*ROUNDS)):
            leader, now = self._takeover(leader, now)
        self.add_probe()

    def _tune_cluster(self) -> None:
        """Set the latency, and usually disable CheckQuorum, which makes followers with a leader ignore a rival."""
        cluster, names = self.words["cluster"], self.start.managers
        raft = {key: value for key, value in cluster.get("raft", {}).items() if key not in ("spare", "fsync")}
        spare = names[3:] if "change_members" in self.requests else []
        raft |= {"check_quorum": self.dice.random() < 0.15, **({"spare": spare} if spare else {})}
        self.words["cluster"] = {**cluster, "raft": raft, "network": {"latency": f"{HOP}ms"}}
        self.members = tuple(name for name in names if name not in spare)

    def _takeover(self, old: str, now: int) -> tuple[str, int]:
        """Add one takeover. Return the new leader, and the time at which the next round may start."""
        others = [name for name in self.members if name != old]
        rival, voter = self.dice.sample(others, 2)
        self._ask(old, now)
        cut = now + self._hops(0, 3)
        campaign = cut + self._hops(1, 4)
        healed = campaign + self._hops(6, 30)
        self._put(cut, self._cut(old, rival) | {"for": f"{healed - cut}ms"})
        self._ask(old, cut + self._hops(0, 2))
        self._put(campaign, {"campaign": rival})
        if self.dice.random() < 0.3:  # a voter restarts, and gets another vote request in the same term
            self._put(campaign + self._hops(1.2, 2), {"crash": voter, "how": "process", "for": f"{HOP}ms"})
            self._put(campaign + self._hops(2, 8), {"campaign": self.dice.choice([old, *others])})
        self._ask(rival, campaign + self._hops(2, 4))
        self._ask(self.dice.choice((old, rival)), campaign + self._hops(4, 12))
        if "read" in self.requests:  # either one may have an outdated commit index
            self._put(campaign + self._hops(2, 3), {"read": rival})
            self._put(healed - self._hops(0, 2), {"read": old})
        return rival, healed + self.time(HOP, 60 * HOP)

    def _cut(self, old: str, rival: str) -> Words:
        """Return a crash or a partition of the leader: alone, with others, in one direction, or only from its rival."""
        others = [name for name in self.start.managers if name not in (old, rival)]
        spare = [name for name in others if name not in self.members]
        faults: list[Words] = [
            {"partition": old},
            {"partition": old},
            {"partition": old, "direction": "out"},
            {"partition": [old, *(spare or others[2:])]},
            {"partition": old, "peers": rival},
            {"crash": old, "how": "process"},
        ]
        return self.dice.choice(faults)

    def _ask(self, node: str, now: int) -> None:
        """Send up to two requests at almost the same time."""
        for _ in range(self.dice.choice((0, 1, 1, 2))):
            verb = self.dice.choice(self.requests)
            settings = {"propose": {"entries": self.dice.randint(1, 3)}, "change_members": self._change()}
            self._put(now + self._hops(0, 0.5), {verb: node, **settings.get(verb, {})})

    def _change(self) -> Words:
        """Return the settings that add or drop one member, or several."""
        names = self.dice.sample(self.start.managers, len(self.start.managers))
        spare = [name for name in names if name not in self.members]
        add = spare or names[:1]
        drop = [name for name in names if name not in add]
        changes: list[Words] = [{"add": add[0]}, {"add": add[0]}, {"drop": names[0]}, {"add": add, "drop": drop[:2]}]
        return self.dice.choice(changes)

    def _hops(self, low: float, high: float) -> int:
        return int(HOP * self.dice.uniform(low, high))

    def _put(self, now: int, action: Words) -> None:
        entry = {"at": f"{now}ms", **action}
        if KINDS[next(iter(action))] in self.verbs and self.budget.allows(entry, now):
            self.add(entry, now)


__all__ = ["Takeovers"]
