"""Generates the scenarios of the Raft lab: the number of servers, and a timeline of faults and requests."""

from random import Random
from typing import Any

from swarmsim.api.values import parse_duration
from swarmsim.world.sim import rng
from .raft_cluster import CLIENT_STAGES, CLIENTS
from .raft_schedules import SCHEDULES
from .submission import LabScenario

SIZES = (3, 4, 5)
#: Of each `CYCLE` consecutive seeds, one plays each of the stage's directed schedules. Snapshots have more.
CYCLE, SNAPSHOT_CYCLE = 16, 32

_LINK_FAULTS = ["partition"] * 4 + ["loss", "delay", "delay", "duplicate"]
#: The actions of each stage. Repeating an action makes it more likely. `raft_timeline` carries them out.
STAGE_VERBS = {
    "elections": _LINK_FAULTS,
    "replication": _LINK_FAULTS + ["propose"] * 8,
    "persistence": _LINK_FAULTS + ["propose"] * 8 + ["crash"] * 6,
    "key-value": _LINK_FAULTS + ["append"] * 8 + ["get"] * 5 + ["crash"] * 3,
    "snapshots": _LINK_FAULTS + ["append"] * 10 + ["get"] * 3 + ["crash"] * 4 + ["compact"] * 4 + ["silence", "resend"],
}
#: The letter that several appends of one run may have. No run is long enough to use it for a single one.
EQUAL_VALUE = "Z"


def scenario(stage: str, seed: int) -> LabScenario:
    directed = [name for name, schedule in SCHEDULES.items() if stage in schedule.stages]
    if (position := -seed % (SNAPSHOT_CYCLE if stage == "snapshots" else CYCLE)) < len(directed):
        _, size, steps = SCHEDULES[directed[position]]
        return {"cluster": {"managers": size}, "timeline": steps, "schedule": directed[position]}
    random_source = rng.stream(seed, "lab", stage)
    size = random_source.choice(SIZES)
    names = [f"m{i + 1}" for i in range(size)]
    timeline = []
    for at in sorted(random_source.randrange(0, 2500, 10) for _ in range(random_source.randint(6, 24))):
        verb = random_source.choice(STAGE_VERBS[stage])
        target = random_source.choice(("leader", "leader", "follower", random_source.choice(names)))
        action = _random_action(verb, target, names, random_source)
        timeline.append({"at": f"{at}ms", **action})
        isolates_leader = target == "leader" and verb in ("partition", "crash")
        if isolates_leader and stage != "elections" and random_source.random() < 0.6:
            request = {"propose": "leader"}  # a request close to the fault makes the logs diverge
            if stage in CLIENT_STAGES:
                request = {"append": "x", "name": random_source.choice(CLIENTS)}
            timeline.append({"at": f"{max(0, at - random_source.choice((-10, 5, 20)))}ms", **request})
    if random_source.random() < 0.4:  # a minority never returns
        timeline += [
            {"at": f"{random_source.randrange(0, 2500, 10)}ms", "crash": "leader"} for _ in range((size - 1) // 2)
        ]
    _add_hazards_of_stage(timeline, stage, random_source)
    timeline.sort(key=lambda action: parse_duration(action["at"]))
    return {"cluster": {"managers": size}, "timeline": timeline}


def _random_action(verb: str, target: str, names: list[str], random_source: Random) -> dict[str, Any]:
    duration = {"for": f"{random_source.choice((50, 200, 400, 700, 1000))}ms"}
    if verb == "partition":
        variants = [{key: random_source.choice(names)} for key in ("with", "from")]
        return {verb: target, **duration, **random_source.choice(({}, {}, *variants))}
    if verb == "crash":
        return {verb: random_source.choice((target, target, target, "all")), **duration}
    if verb == "propose":
        return {verb: "leader"}
    if verb in ("append", "get"):
        return {verb: random_source.choice("xxy"), "name": random_source.choice(CLIENTS)}
    if verb == "compact":
        return {verb: random_source.choice((target, "all"))}
    if verb == "resend":
        return {verb: "all"}
    return {verb: "all", **duration}


def _add_hazards_of_stage(timeline: list[dict[str, Any]], stage: str, random_source: Random) -> None:
    """In some runs, add the conditions that reveal the typical mistakes of this stage."""
    # With `trim`, a follower's log can extend past the last entry of an AppendEntries that it accepts.
    if stage == "replication" and random_source.random() < 0.4:
        timeline.append({"at": f"{random_source.randrange(0, 1500, 10)}ms", "trim": "all", "for": "2000ms"})
    # `restart` crashes a server right after it overwrites an entry, before a later append can save the change.
    if stage == "persistence" and random_source.random() < 0.7:
        timeline.append({"at": "0ms", "restart": "all", "for": "3600ms"})
    if stage in CLIENT_STAGES and random_source.random() < 0.3:
        for action in timeline:
            if "append" in action and random_source.random() < 0.6:
                action["value"] = EQUAL_VALUE
    if stage == "snapshots" and random_source.random() < 0.7:
        timeline.append({"at": "0ms", "limit": random_source.choice((1, 2, 3, 5))})
