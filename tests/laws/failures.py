"""Generates small scenarios whose only expectation fails. They have two to four entries, and each entry has a name.

The number of a case decides its property and its feature, so that consecutive cases cover them all. One entry is likely
to break the expectation, and the others are random. No verb occurs twice, so a verb in a sentence identifies its entry.
"""

from itertools import count
from random import Random
from typing import NamedTuple

from swarmsim.scenario.language.properties import PROPERTIES
from . import runbooks
from .runbooks import Data

FEATURES = ("after", "when", "recover", "runbook", "relative time", "plain", "random target")
TWISTS = ("repairing command", "client", "never fires", "two managers", "no duration")
#: The expectations that a twist is about, if it is not about all.
_SUBJECTS = {
    "repairing command": [("service", "running"), ("service", "restored_within"), ("node", "state")],
    "client": [("service", "lost")],
    "two managers": [("leader", "restored_within"), ("leader_changes", ""), ("service", "restored_within")],
}
LASTING = ("crash", "stop_engine", "freeze", "partition")
VERBS = (*LASTING, "drain", "activate", "pause", "kill", "scale", "update", "label", "promote", "request", "recover")


class Recipe(NamedTuple):
    condition: Data  # what is expected; it holds in an undisturbed swarm
    harms: list[Data]  # entries that are likely to break it; the first one must, in `short_scenario`
    managers: int = 0  # 0 if any number will do


def _outages(node: str) -> list[Data]:
    return [{verb: node} for verb in LASTING]


_LOSSES = [{"crash": "w1"}, {"crash": "w2"}, {"stop_engine": "w1"}, {"drain": "w1"}, {"kill": "web"}]
_DB_LOSSES = [*_outages("w2"), {"drain": "w2"}, {"kill": "db"}]
_RELEASE = {"update": "web", "image": "web:2", "deploy": {"labels": {"release": "2"}}}

#: By subject and property, as in `PROPERTIES`. `tests/project/test_additions.py` requires one for each.
RECIPES = {
    ("service", "running"): Recipe({"service": "web", "running": 3}, [*_LOSSES, {"scale": "web", "replicas": 2}]),
    ("service", "serving"): Recipe({"service": "db", "serving": 1}, _DB_LOSSES),
    ("service", "pending"): Recipe({"service": "db", "pending": 0}, _DB_LOSSES),
    ("service", "started"): Recipe({"service": "web", "started": 0}, [*_LOSSES, _RELEASE]),
    ("service", "tasks"): Recipe({"service": "web", "tasks": 0, "state": "failed"}, [{"kill": "web"}]),
    ("service", "completed"): Recipe({"service": "job", "completed": 1}, [{"crash": "w1"}, {"drain": "w1"}]),
    ("service", "lost"): Recipe({"service": "web", "lost": 0}, _LOSSES),
    ("service", "starts_without_data"): Recipe(
        {"service": "store", "starts_without_data": 0}, [{"drain": "w1"}, {"crash": "w1"}]
    ),
    ("service", "update"): Recipe({"service": "web", "update": "none"}, [_RELEASE]),
    ("service", "image"): Recipe({"service": "web", "image": "web:1"}, [_RELEASE]),
    ("service", "labels"): Recipe({"service": "web", "labels": {"release": None}}, [_RELEASE]),
    ("service", "restored_within"): Recipe({"service": "web", "restored_within": "4s"}, _LOSSES),
    ("service", "reachable_within"): Recipe({"service": "web", "reachable_within": "4s"}, _LOSSES),
    ("service", "uptime"): Recipe({"service": "db", "uptime": "95%"}, _DB_LOSSES),
    ("node", "state"): Recipe({"node": "w1", "state": "ready"}, _outages("w1")),
    ("node", "running"): Recipe({"node": "w2", "running": "1.."}, _DB_LOSSES),
    ("node", "availability"): Recipe({"node": "w1", "availability": "active"}, [{"drain": "w1"}, {"pause": "w1"}]),
    ("node", "labels"): Recipe({"node": "w1", "labels": {"rack": None}}, [{"label": "w1", "labels": {"rack": "a"}}]),
    ("node", "reachability"): Recipe({"node": "m2", "reachability": "reachable"}, _outages("m2"), managers=3),
    ("node", "role"): Recipe({"node": "w1", "role": "worker"}, [{"promote": "w1"}]),
    ("node", "gossip"): Recipe({"node": "w1", "gossip": "alive"}, _outages("w1"), managers=1),
    ("node", "caught_up"): Recipe({"node": "m2", "caught_up": True}, _outages("m2"), managers=3),
    ("node", "term"): Recipe({"node": "m2", "term": "..2"}, _outages("m1"), managers=3),
    ("leader", ""): Recipe({"leader": "m1"}, _outages("m1"), managers=3),
    ("leader", "restored_within"): Recipe({"leader": "any", "restored_within": "5s"}, _outages("m1")),
    ("leader", "uptime"): Recipe({"leader": "any", "uptime": "95%"}, _outages("m1")),
    ("leader_changes", ""): Recipe({"leader_changes": 0}, _outages("m1"), managers=3),
    ("event", ""): Recipe({"event": "RestartScheduled", "service": "web", "count": 0}, _LOSSES),
}


#: The properties of a Raft-only cluster, in which these scenarios cannot run.
RAFT_ONLY = ("log", "committed")


def failing_scenario(number: int) -> Data:
    """Return a scenario in which every entry takes place and the expectation fails. A number always gives the same."""
    subject, key = list(RECIPES)[number % len(RECIPES)]
    for attempt in count():
        assert attempt < 200, f"case {number} does not fail"
        data = _scenario(Random(f"failure {number} {attempt}"), subject, key, FEATURES[number % len(FEATURES)])
        verbs = [verb for entry in data["timeline"] for verb in verbs_of(entry)]
        if len(set(verbs)) < len(verbs) or len(data["timeline"]) > 4:
            continue
        result = runbooks.run(data)
        entries = result.history.entries
        is_played = not entries.not_fired and not any(action.error for action in entries.actions)
        if is_played and result.verdicts[0].state == "FAIL":
            break
    return data


def twisted_scenario(number: int) -> Data:
    """Return a failing scenario with one of `TWISTS`. Its entries may be refused or never fire, and verbs may recur."""
    twist = TWISTS[number % len(TWISTS)]
    for attempt in count():
        assert attempt < 200, f"case {number} does not fail"
        rng = Random(f"twist {number} {attempt}")
        subject, key = rng.choice(_SUBJECTS.get(twist) or list(RECIPES))
        data = _scenario(rng, subject, key, rng.choice(["plain", "after", "relative time", "recover", "when"]))
        _add_twist(rng, data, twist)
        if len(data["timeline"]) <= 5 and runbooks.run(data).verdicts[0].state == "FAIL":
            break
    return data


def _add_twist(rng: Random, data: Data, twist: str) -> None:
    at, added = rng.randint(10, 50), []
    later = f"{at + rng.choice([5, 30])}s"
    if twist == "repairing command":
        broken = {"update": "web", "image": "web:bad", "x-sim": {"run": "1s", "exit": 1}}
        harm, repair = rng.choice([(broken, {"rollback": "web"}), ({"crash": "w1"}, {"remove_node": "w1"})])
        added = [{"name": "harm", "at": f"{at}s", **harm}, {"name": "fix", "at": f"{at + 30}s", **repair}]
    elif twist == "never fires":
        added = [{"name": "idle", "at": "9s", "when": {"service": "web", "running": 9}, "drain": "w1"}]
    elif twist == "two managers":
        data["cluster"]["managers"] = 3
        for name, node, time in zip(
            ("early", "late"), rng.sample(["m1", "m2", "m3"], 2), (f"{at}s", later), strict=True
        ):
            added.append({"name": name, "at": time, rng.choice(LASTING): node, "for": rng.choice(["20s", "1m"])})
    elif twist == "client" and rng.random() < 0.5:
        del data["timeline"][-1]["for"]  # the client then sends until the run ends
    data["timeline"] += added
    if twist == "no duration" or rng.random() < 0.4:
        del data["duration"]


def short_scenario(subject: str, key: str) -> Data:
    """Return a scenario in which the recipe's first harm breaks the expectation."""
    if key in RAFT_ONLY:
        timeline = [{"at": "1s", "propose": "m1"}]
        return {"cluster": {"managers": 3, "only": "raft"}, "timeline": timeline, "expect": [{"node": "m2", key: []}]}
    recipe = RECIPES[subject, key]
    timeline = [{"at": "10s", **recipe.harms[0]}]
    if key == "lost":
        timeline.append({"at": "8s", "request": "web", "rate": "2/s", "for": "10s"})
    has_period = key != "lost" and not key.endswith("_within")
    return {
        "seed": 1,
        "duration": "35s",
        "cluster": {"managers": recipe.managers or 1, "workers": 2},
        "services": _services(key),
        "timeline": timeline,
        "expect": [recipe.condition | ({"from": "9s", "until": "35s"} if has_period else {})],
    }


def verbs_of(entry: Data) -> list[str]:
    return [key for step in entry.get("do", [entry]) for key in step if key in VERBS]


def _scenario(rng: Random, subject: str, key: str, feature: str) -> Data:
    recipe = RECIPES[subject, key]
    managers = recipe.managers or rng.choice([1, 1, 3])
    actions = [rng.choice(recipe.harms)]
    for _ in range(rng.randint(1, 3)):
        actions.append(rng.choice(recipe.harms) if rng.random() < 0.2 else _any_action(rng, managers))
    rng.shuffle(actions)
    times = sorted(rng.sample(range(10, 65), len(actions)))
    timeline = []
    for number, (action, time) in enumerate(zip(actions, times, strict=True), start=1):
        length = rng.choice([{}, {"for": "4s"}, {"for": "25s"}, {"for": "40s"}]) if action.keys() & LASTING else {}
        timeline.append({"name": f"e{number}", "at": f"{time}s", **action, **length})
    _add_feature(rng, timeline, feature)
    expectation = recipe.condition | _timing(rng, subject, key, timeline, feature)
    if "reached_within" not in expectation:  # there, the key would also change what is expected
        expectation["nothing_happens"] = True  # so that it can pass in a run without the harm
    if key == "lost":
        timeline.append({"name": "client", "at": "8s", "request": "web", "rate": "1/s", "for": "70s"})
    return {
        "seed": rng.randrange(1, 1000),
        "duration": "130s",
        "cluster": {"managers": managers, "workers": 2},
        "services": _services(key),
        "timeline": timeline,
        "expect": [expectation],
    }


def _services(key: str) -> Data:
    services: Data = {
        "web": {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": 3}},
        "db": {"image": "db:1", "deploy": {"placement": {"constraints": ["node.hostname == w2"]}}},
    }
    if key == "starts_without_data":
        volumes = ["/srv/store:/var/lib/postgresql/data"]
        services["store"] = {"image": "postgres:16", "volumes": volumes, "x-sim": {"starts_on": "w1"}}
    if key == "completed":
        deploy = {"mode": "replicated-job", "placement": {"constraints": ["node.hostname == w1"]}}
        services["job"] = {"image": "job:1", "deploy": deploy, "x-sim": {"run": "45s"}}
    return services


def _any_action(rng: Random, managers: int) -> Data:
    node = rng.choice(["w1", "w2", f"m{managers}"])
    steps: list[Data] = [
        {"drain": node},
        {"kill": rng.choice(["web", "db"])},
        {"scale": "web", "replicas": 4},
        {"update": "db", "force": True},
        {"label": node, "labels": {"zone": "b"}},
    ]
    return rng.choice([*_outages(node), *steps])


def _add_feature(rng: Random, timeline: list[Data], feature: str) -> None:
    position = rng.randrange(1, len(timeline))
    earlier, entry = rng.choice(timeline[:position]), timeline[position]
    if feature == "relative time":
        anchor = earlier["name"] + (rng.choice(["", ".end"]) if "for" in earlier else "")
        entry["at"] = f"{anchor} + {rng.randint(1, 20)}s"
    elif feature == "when":
        conditions = [{"node": node, "state": "down"} for node in ("w1", "w2")]
        conditions += [{"service": "web", "running": "..2"}, {"service": "db", "running": 0}, {"leader": "none"}]
        conditions += [{"service": "web", "update": "updating"}]
        entry |= {"at": "9s", "when": rng.choice(conditions), "wait": rng.choice(["1s", "8s"])}
    elif feature == "random target":
        verb = verbs_of(entry)[0]
        if entry[verb] in ("w1", "w2", "m1"):
            entry[verb] = "leader" if entry[verb] == "m1" else "one of workers"
    elif feature == "recover":
        faults = [each for each in timeline if each.keys() & {"crash", "stop_engine", "freeze"}]
        if not faults:
            faults = [{"name": "outage", "at": f"{rng.randint(10, 60)}s", "crash": rng.choice(["w1", "w2"])}]
            timeline += faults
        fault = rng.choice(faults)
        fault.pop("for", None)
        at = int(fault["at"].removesuffix("s")) + rng.choice([5, 30])
        timeline.append({"name": "repair", "at": f"{at}s", "recover": fault[verbs_of(fault)[0]]})
    elif feature == "runbook":
        reboot = {"wait": "2s", "stop_engine": "each", "for": rng.choice(["3s", "18s"])}
        patch = [{"drain": "each"}, reboot, {"when": {"node": "each", "state": "ready"}, "activate": "each"}]
        steps = rng.choice([[reboot], patch])
        timeline[position] = {"name": entry["name"], "at": entry["at"], "for_each": "workers", "do": steps}


def _timing(rng: Random, subject: str, key: str, timeline: list[Data], feature: str) -> Data:
    """Return the expectation's times. Many are early, so that some entries begin after the verdict is certain."""
    anchor, time = rng.choice(timeline)["name"], f"{rng.randint(25, 80)}s"
    is_anchored = feature == "after" or rng.random() < 0.15
    if key == "lost":
        return {}
    if key == "completed":
        return {"within": "50s", "after": anchor} if is_anchored else {"at": "60s"}
    if key.endswith("_within"):
        is_runbook = any(entry["name"] == anchor and "do" in entry for entry in timeline)  # `after` would be refused
        return {"after": anchor} if is_anchored and not is_runbook else {}
    if not PROPERTIES[subject][key].kind.is_state:
        return {"from": anchor if is_anchored else "9s", "until": "80s" if is_anchored else time}
    if is_anchored:
        return {rng.choice(["within", "reached_within"]): rng.choice(["3s", "15s"]), "after": anchor}
    return rng.choice([{"at": time}, {"at": time}, {"from": "9s"}, {"from": "9s", "until": time}, {}])
