"""Generates timelines for Raft-only clusters in which one server after another replaces a partitioned leader.

Most of Raft's rules matter only in the few round trips around a leader change, which `phases` rarely hits. Here every
round has a leader change, and both the old and the new leader get requests in the middle of it.
"""

from ..budget import VERB_CLASSES
from .phases import PhaseGenerator
from .setup import YamlDict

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


class TakeoverGenerator(PhaseGenerator):
    """A generator that changes the cluster's settings, so it cannot use a user's cluster.

    It guesses which server leads. A wrong guess is harmless.
    """

    needs_timely_messages = True
    requests: tuple[str, ...] = ()
    members: tuple[str, ...] = ()

    def fill(self) -> None:
        self.requests = self.rng.choice(REQUESTS)
        self._tune_cluster()
        now, leader = self.random_time(500, 2_000), self.setup.managers[0]
        if self.rng.random() < 0.4:
            self._degrade_network(now)
        for _ in range(self.rng.randint(*ROUNDS)):
            leader, now = self._takeover(leader, now)
        self.add_probe()

    def _tune_cluster(self) -> None:
        """Set the latency, and usually disable CheckQuorum, which makes followers with a leader ignore a rival."""
        cluster, names = self.data["cluster"], self.setup.managers
        raft = {key: value for key, value in cluster.get("raft", {}).items() if key not in ("spare", "fsync")}
        spare = names[3:] if "change_members" in self.requests else []
        raft |= {"check_quorum": self.rng.random() < 0.15, **({"spare": spare} if spare else {})}
        self.data["cluster"] = {**cluster, "raft": raft, "network": {"latency": f"{HOP}ms"}}
        self.members = tuple(name for name in names if name not in spare)

    def _takeover(self, old: str, now: int) -> tuple[str, int]:
        """Add one takeover. Return the new leader, and the time at which the next round may start."""
        others = [name for name in self.members if name != old]
        rival, voter = self.rng.sample(others, 2)
        self._send_requests(old, now)
        cut_at = now + self._hops(0, 3)
        campaign_at = cut_at + self._hops(1, 4)
        healed_at = campaign_at + self._hops(6, 30)
        self._try_add(cut_at, self._isolating_fault(old, rival) | {"for": f"{healed_at - cut_at}ms"})
        self._send_requests(old, cut_at + self._hops(0, 2))
        self._try_add(campaign_at, {"campaign": rival})
        if self.rng.random() < 0.3:  # a voter restarts, and gets another vote request in the same term
            self._try_add(campaign_at + self._hops(1.2, 2), {"crash": voter, "how": "process", "for": f"{HOP}ms"})
            self._try_add(campaign_at + self._hops(2, 8), {"campaign": self.rng.choice([old, *others])})
        self._send_requests(rival, campaign_at + self._hops(2, 4))
        self._send_requests(self.rng.choice((old, rival)), campaign_at + self._hops(4, 12))
        if "read" in self.requests:  # either leader may have an outdated commit index
            self._try_add(campaign_at + self._hops(2, 3), {"read": rival})
            self._try_add(healed_at - self._hops(0, 2), {"read": old})
        return rival, healed_at + self.random_time(HOP, 60 * HOP)

    def _isolating_fault(self, old: str, rival: str) -> YamlDict:
        """Return a crash or a partition of the leader: alone, with others, in one direction, or only from its rival."""
        others = [name for name in self.setup.managers if name not in (old, rival)]
        spare = [name for name in others if name not in self.members]
        faults: list[YamlDict] = [
            {"partition": old},
            {"partition": old},
            {"partition": old, "direction": "out"},
            {"partition": [old, *(spare or others[2:])]},
            {"partition": old, "peers": rival},
            {"crash": old, "how": "process"},
        ]
        return self.rng.choice(faults)

    def _send_requests(self, node: str, now: int) -> None:
        """Send up to two requests at almost the same time."""
        for _ in range(self.rng.choice((0, 1, 1, 2))):
            verb = self.rng.choice(self.requests)
            settings = {"propose": {"entries": self.rng.randint(1, 3)}, "change_members": self._membership_change()}
            self._try_add(now + self._hops(0, 0.5), {verb: node, **settings.get(verb, {})})

    def _membership_change(self) -> YamlDict:
        """Return the settings that add or drop one member, or several."""
        names = self.rng.sample(self.setup.managers, len(self.setup.managers))
        spare = [name for name in names if name not in self.members]
        add = spare or names[:1]
        drop = [name for name in names if name not in add]
        changes: list[YamlDict] = [{"add": add[0]}, {"add": add[0]}, {"drop": names[0]}, {"add": add, "drop": drop[:2]}]
        return self.rng.choice(changes)

    def _hops(self, low: float, high: float) -> int:
        return int(HOP * self.rng.uniform(low, high))

    def _try_add(self, now: int, action: YamlDict) -> None:
        entry = {"at": f"{now}ms", **action}
        if VERB_CLASSES[next(iter(action))] in self.verbs and self.budget.allows(entry, now):
            self.add(entry, now)
