"""With what a drawn scenario begins: a cluster, its services, and what can happen to them.

`swarm` draws a small one or takes a file's. `group` draws managers that are a Raft group by themselves: there much more
can happen in the same time, and between two messages (`phases`).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from random import Random
from typing import Any

from ..errors import SwarmsimError
from ..faults import FAULTS, Fault
from ..invariants import PROBE
from ..scenario.loader import Scenario
from ..workload import STEPS, RaftStep, Step
from ..workload.volumes import CreateVolume

Words = dict[str, Any]
Verb = type[Fault] | type[Step]

#: What a drawn scenario has of its own.
NOT_OF_BASE = ("timeline", "expect", "seed", "duration", "stop_at", "budget", "checks")
MODES: tuple[Words, ...] = (
    {"replicas": 1},
    {"replicas": 3},
    {"replicas": 5, "update_config": {"parallelism": 2, "failure_action": "rollback"}},
    {"replicas": 2, "placement": {"constraints": ["node.role == manager"]}},
    {"mode": "global"},
    {"mode": "replicated-job", "replicas": 2},
    {"mode": "global-job"},
)
JOB: Words = {"x-sim": {"run": "5s"}}
HABITS: tuple[Words, ...] = (
    {},
    {},
    {"ports": ["8080:80"]},
    {"networks": ["net"]},
    {"x-sim": {"run": "40s", "exit": 1}},
)
#: Who changes what a node is: drawn thrice as often, for there a program has most to get right at once.
NEW_PARTS = ("join", "leave", "promote", "demote", "remove_node")
#: In so many swarms messages take long: what is half done for a moment elsewhere is so for long enough to be hit.
FAR, FAR_APART = 0.5, {"network": {"latency": "100ms"}}
#: How many groups have servers that are no members yet, and how many begin with one member.
GROWS, FROM_ONE = 0.55, 0.1
#: How a group may differ from SwarmKit's, and how often.
GROUPS: tuple[tuple[float, str, Words], ...] = (
    (0.7, "network", {"latency": "50ms"}),
    (0.6, "raft", {"transport": "datagrams"}),  # whose order is not kept
    (0.5, "raft", {"check_quorum": False}),
    (0.2, "raft", {"pre_vote": True}),
    (0.5, "raft", {"tick": "clock", "election": "1s..2s", "heartbeat": "200ms"}),
    (0.6, "swarm", {"snapshot_interval": 2, "log_entries_for_slow_followers": 0}),
    (0.4, "raft", {"batch": False}),  # so that a follower has a part of what it lacked
    (0.4, "raft", {"fsync": "20ms..200ms"}),  # and much happens during a write
    (0.3, "raft", {"empty_probes": True}),
)


@dataclass
class Beginning:
    """`pace`: at most so many milliseconds lie between two entries; `healed`: between the last one and the probe."""

    words: Words
    managers: list[str]
    workers: list[str]
    verbs: tuple[Verb, ...]
    probe: Words  # the last entry, without its time
    services: list[str] = field(default_factory=list)
    volumes: dict[str, Words] = field(default_factory=dict)  # those of a file, and the entries that create them
    alone: bool = False  # there is no swarm, so that no entry depends on the ones before it
    most: int = 5  # entries
    after_an_event: float = 0.6  # how many of them begin right after one
    pace: int = 60_000
    longest: int = 100_000  # what lasts, in milliseconds
    healed: int = 90_000


def verbs() -> tuple[Verb, ...]:
    """What can happen to a swarm and leaves it whole."""
    faults = [fault for fault in FAULTS if ends(fault) or "tasks" in fault.aims.values()]
    faults = [fault for fault in faults if fault.generated]
    known = ("nodes", "service", "host", "cluster")
    steps = [step for step in STEPS if not issubclass(step, RaftStep) and step.aims.get(step.verb) in known]
    steps = [step for step in steps if step.generated]
    return *faults, *steps, *2 * [step for step in steps if step.verb in NEW_PARTS]


def ends(fault: type[Fault]) -> bool:
    return "for_" in fault.model_fields


OFTEN = {"partition": 8, "crash": 4, "disk": 5, "delay": 2, "duplicate": 3}


def _weighed() -> Iterator[Verb]:
    """What makes a leader of the past comes most often: it is cut off, or goes off."""
    for fault in FAULTS:
        if fault.generated and not fault.needs_swarm and ends(fault):
            yield from [fault] * OFTEN.get(fault.verb, 1)
    yield from (step for step in STEPS if issubclass(step, RaftStep) and step.generated)


#: What can happen to a Raft group by itself, each as often as it shall.
GROUP_VERBS: tuple[Verb, ...] = tuple(_weighed())


def begin(dice: Random, base: Scenario | None, group: bool) -> Beginning:
    """`group`: managers alone, which a file may have, too."""
    if base is not None and base.cluster.only:
        return _group(_taken(base.words), list(base.managers))
    if group:
        return _drawn_group(dice, {} if base is None else base.words)
    start = _swarm(dice) if base is None else _of_file(base)
    if dice.random() < FAR and "network" not in start.words["cluster"]:
        start.words["cluster"] = {**start.words["cluster"], **FAR_APART}
    return start


# ---- a Raft group by itself ------------------------------------------------------------------------------


def _drawn_group(dice: Random, base: Words) -> Beginning:
    """`base`: whose rules and components are taken."""
    names = _names("m", dice.choice((3, 4, 5, 5)))
    cluster: Words = {"managers": len(names), "only": "raft"}
    for share, key, words in GROUPS:
        if dice.random() < share:
            cluster[key] = {**cluster.get(key, {}), **words}
    if (growth := dice.random()) < GROWS:
        spare = names[1:] if growth < FROM_ONE else names[3:] or names[2:]
        cluster["raft"] = {**cluster.get("raft", {}), "spare": spare}
    return _group({"cluster": cluster, **{key: base[key] for key in ("without", "components") if key in base}}, names)


def _group(words: Words, managers: list[str]) -> Beginning:
    probe = {"propose": "leader", "name": PROBE}
    return Beginning(words, managers, [], GROUP_VERBS, probe, alone=True, longest=15_000, healed=60_000)


# ---- a swarm ---------------------------------------------------------------------------------------------


def _swarm(dice: Random) -> Beginning:
    managers, workers = dice.choice((1, 2, 3, 3, 3, 5)), dice.randrange(5)
    names = ("web", "db")[: dice.choice((1, 1, 2))]
    services = {name: _service(dice, i) for i, name in enumerate(names)}
    words = {"cluster": {"managers": managers, "workers": workers}, "services": services, "networks": {"net": {}}}
    return _probed(words, _names("m", managers), _names("w", workers), list(services))


def _names(letter: str, count: int) -> list[str]:
    return [f"{letter}{i + 1}" for i in range(count)]


def _of_file(base: Scenario) -> Beginning:
    if PROBE in map(base.stack.short, base.services):
        raise SwarmsimError(
            f"{base.file}: `explore` creates its own service `{PROBE}` at the end of each run; rename yours"
        )
    start = _probed(_taken(base.words), list(base.managers), list(base.workers), list(base.services))
    for step in (entry.what for entry in base.timeline):
        if isinstance(step, CreateVolume):  # only a timeline can say what they are, and no task starts without them
            settings = step.model_dump(exclude_defaults=True, exclude={"via", "availability"})
            start.volumes.setdefault(step.create_volume, {"at": "0ms", **settings})
    return start


def _taken(words: Words) -> Words:
    """A swarm that the file's own timeline would found is there from the start."""
    cluster = {key: value for key, value in words["cluster"].items() if (key, value) != ("swarm", "none")}
    if cluster.get("swarm"):
        cluster["swarm"] = {key: value for key, value in cluster["swarm"].items() if key != "ready"}
    return {**{key: value for key, value in words.items() if key not in NOT_OF_BASE}, "cluster": cluster}


def _probed(words: Words, managers: list[str], workers: list[str], services: list[str]) -> Beginning:
    probe = {PROBE: {"image": "probe:1", "deploy": {"mode": "global"}}}
    words = {**words, "services": {**(words.get("services") or {}), **probe}}
    return Beginning(words, managers, workers, verbs(), {"create": PROBE}, services)


def _service(dice: Random, number: int) -> Words:
    habit = dice.choice(HABITS)
    if "ports" in habit:
        habit = {"ports": [f"{8080 + number}:80"]}
    mode = dice.choice(MODES)
    job = JOB if str(mode.get("mode")).endswith("job") else {}
    return {"image": f"img{number}:1", "deploy": mode, **habit, **job}
