"""Finds the verb or key that a user meant. A word that only looks similar may mean the opposite, so it gets no hint."""

from __future__ import annotations

from collections.abc import Collection
from difflib import SequenceMatcher
from functools import lru_cache
from typing import Any, NamedTuple

from swarmsim.text import closest_match

MAX_LISTED = 8


class Synonym(NamedTuple):
    """Words that people try, and what the language has instead. None of them is accepted in a file."""

    spellings: str  # separated by commas; each is a key, or `key: value` if only that value is meant
    keys: dict[str, Any]  # their replacement, in which `...` stands for the user's value
    difference: str = ""  # how the replacement may differ from what was meant, or "" if it cannot

    @property
    def key(self) -> str:
        return next(iter(self.keys))


_QUORUM = "a leader is not quite a quorum: one that has lost its quorum still leads until it notices"
_REFUSED = "`refused` takes a part of the error, here that of a worker; run without it to see your step's error"
_LEADERS = "`leader` asks who leads the highest term, and does not count the managers that believe that they lead"

#: The first row whose replacement is allowed in the word's place applies.
SYNONYMS = (
    # sections
    Synonym("events, faults, steps", {"timeline": ...}),
    Synonym("expectations, assert, assertions", {"expect": ...}),
    Synonym("resources", {"defaults": ...}, "`defaults` gives the size of each node, including the managers"),
    # verbs
    Synonym("isolate, disconnect, split", {"partition": ...}),
    Synonym("poweroff, power_off", {"crash": ...}),
    Synonym("fail, down", {"crash": ...}, "`crash` cuts a node's power, and `kill` ends a container"),
    Synonym("start, restart, restore, revive, unfreeze", {"recover": ...}),
    Synonym("reconnect, restore", {"heal": ...}),
    Synonym("heal: true, heal: partition, heal: network", {"heal": "all"}, "`heal: all` also ends crashes"),
    Synonym("reboot, restart", {"stop_engine": ..., "for": "1m"}, "`for` says how long the node is away"),
    Synonym("shutdown, stop", {"stop_engine": ...}, "`stop_engine` stops Docker, and `crash` cuts the power"),
    Synonym("cordon", {"pause": ...}),
    Synonym("uncordon, undrain, unpause", {"activate": ...}),
    Synonym("upgrade", {"update": ...}),
    Synonym("block, firewall", {"partition": ...}, "`partition` blocks all ports, unless you add `port`"),
    Synonym("crash: random", {"crash": "one of nodes"}, "`one of workers` spares the managers"),
    Synonym("slow_disk, disk_slow", {"disk": ..., "is": "slow"}),
    Synonym("packet_loss", {"loss": ...}),
    # settings of verbs
    Synonym("latency, delay", {"by": ...}),
    Synonym("latency", {"delay": ...}),
    Synonym("rate, percent, loss", {"share": ...}),
    Synonym("to, count", {"replicas": ...}),
    Synonym("time", {"at": ...}),
    Synonym("duration", {"for": ...}),
    Synonym("role", {"as": ...}),
    Synonym("on, from", {"via": ...}, "`via` is the node that receives the command"),
    Synonym("from, to", {"peers": ...}, "`peers` affects both directions, unless you add `direction`"),
    Synonym("refused: true", {"refused": "not a swarm manager"}, _REFUSED),
    Synonym("oneway: true, one_way: true", {"direction": "out"}, "`in` drops the packets to the nodes instead"),
    Synonym("mttf", {"mtbf": ...}),
    Synonym("retries", {"retry": ...}, "`retry` is a duration, not a number of attempts"),
    Synonym("repeat", {"every": ...}, "`every` is the interval, and `times` the number of repetitions"),
    # expectations
    Synonym("leader: elected, leader: true, leader: exists", {"leader": "any"}),
    Synonym("leader: changed, leader: new", {"leader_changes": "1.."}, "it also counts a re-elected leader"),
    Synonym("quorum: false, quorum: lost", {"leader": "none"}, _QUORUM),
    Synonym("quorum", {"leader": "any"}, _QUORUM),
    Synonym("leaders: 0", {"leader": "none"}, _LEADERS),
    Synonym("leaders", {"leader": "any"}, _LEADERS),
    Synonym("managers", {"node": "managers", "role": "manager"}, "list each node that must be one"),
    Synonym("gossip: converged", {"node": "nodes", "gossip": "alive"}, "`gossip` is about nodes, not about tasks"),
    Synonym("raft", {"node": "managers", "caught_up": True}, "`caught_up` leaves out the last second's entries"),
    Synonym("status: drain, status: active, state: drain, state: active", {"availability": ...}),
    Synonym("manager_status, status: reachable, status: unreachable", {"reachability": ...}),
    Synonym("update_status, update_state", {"update": ...}),
    Synonym("status", {"state": ...}),
    Synonym("replicas, tasks", {"running": ...}, "`running` counts real containers, unlike `docker service ls`"),
    Synonym("healthy, available, ready", {"serving": ...}, "`serving` also needs a route from another node"),
    Synonym("on", {"nodes": ...}),
    Synonym("always: true", {"from": "steady"}),
    Synonym("never", {"running": "1..", "from": "steady"}, "state what must always hold, with `from` and `until`"),
    Synonym("downtime, max_downtime, down", {"uptime": "100%"}, "`uptime` is a share of the run, not a duration"),
    Synonym("eventually, sometime", {"reached_within": "30s"}, "if it must then last, write `within`"),
    Synonym("recovered_within, recovers_within", {"restored_within": ...}),
    Synonym("restored, recovered, recovery", {"restored_within": "30s"}, "it limits the length of every outage"),
    Synonym("reachable", {"reachable_within": "30s"}, "it limits how long clients get no answer from a replica"),
    Synonym("reachable", {"reachability": "reachable"}, "it is a manager's status, which can be `unreachable`"),
)

#: The words that an error lists first.
_COMMON_KEYS = (
    "cluster", "services", "timeline", "expect", "duration", "crash", "partition", "recover", "heal", "scale",
    "running", "restored_within", "serving", "update", "drain", "kill", "state", "role", "within", "after", "at", "for",
)  # fmt: skip


def find_synonym(word: str, known: Collection[str]) -> Synonym | None:
    """Return the row for a key, or for `key: value`, in a place that allows the `known` keys."""
    return next((row for row in SYNONYMS if row.key in known and word.lower() in row.spellings.split(", ")), None)


def intended_word(word: str, known: Collection[str]) -> str:
    """Return the known word of which this is a synonym, a misspelling, or a longer or shorter form. Else return ""."""
    if row := find_synonym(word, known):
        is_ambiguous = find_synonym(word, set(known) - {row.key})
        return "" if is_ambiguous else row.key
    return closest_match(word.lower(), _similar_keys(word.lower(), tuple(known)))


def misspelled_word(word: str, known: Collection[str]) -> str:
    """Return the known word of which this can only be a misspelling, or "". `fail` need not mean `fail_tasks`."""
    similar = [name for name in _similar_keys(word.lower(), tuple(known)) if abs(len(name) - len(word)) <= 1]
    return similar[0] if len(similar) == 1 and len(similar[0]) > 3 else ""


def likely_keys(known: Collection[str]) -> str:
    """List the known words, or the commonest ones if there are too many."""
    if len(known) <= MAX_LISTED:
        return ", ".join(known)
    keys = dict.fromkeys(word for word in (*_COMMON_KEYS, *known) if word in known)
    return f"{', '.join(list(keys)[:MAX_LISTED])} and others"


@lru_cache(maxsize=256)
def _similar_keys(word: str, known: tuple[str, ...]) -> list[str]:
    return [name for name in known if _is_form_of(word, name.lower())]


def _is_form_of(word: str, name: str) -> bool:
    if sorted(word) == sorted(name) or name.startswith(word) or word.removeprefix(name) in ("s", "es", "ed", "ing"):
        return True
    if word[:1] != name[:1]:
        return False  # `undeploy` is not `deploy`, and `lock` is not `clock`
    same = sum(block.size for block in SequenceMatcher(None, word, name).get_matching_blocks())
    return max(len(word), len(name)) - same <= (1 if len(name) < 8 else 2)
