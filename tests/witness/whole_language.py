"""Adds the rest of the scenario language to the varied scenarios: modes, restart policies, triggers and coincidences.

`test_coverage.py` checks that nothing in the schema is left out without a reason.

A random time almost never hits the microsecond in which something else happens, and a random condition seldom comes
true. So the scenario is run first, and each further entry is aimed at a change in that run. Runs are deterministic, so
the change happens at the same time again.
"""

from itertools import pairwise
from random import Random

from .expectations import condition_in, placed_condition
from .judge import holds
from .sampler import observe
from .samples import Observed
from .scenarios import Keys
from .variations import varied_scenario


def whole_scenario(seed: int) -> Keys:
    spec = varied_scenario(seed)
    rng = Random(f"whole language {seed}")
    _vary_modes(rng, spec)
    _vary_restart_policies(rng, spec)
    if rng.random() < 0.35:
        spec["timeline"].append(_further_entry(rng, spec) | {"name": "further"})
    _add_rollback(Random(f"rollback {seed}"), spec)
    _add_zones(Random(f"zones {seed}"), spec)
    _label_releases(spec)
    for number in range(rng.choice([1, 1, 2])):
        seen = observe(spec)[1]
        start = rng.choice([_coincidence, _coincidence, _state_trigger, _state_trigger, _event_trigger])
        spec["timeline"].append(start(rng, spec, seen) | _harm(rng, spec, seen) | {"name": f"aimed{number}"})
        _place_trigger(Random(f"placed trigger {seed} {number}"), spec, seen)
    return spec


def _vary_modes(rng: Random, spec: Keys) -> None:
    for name, mode, probability in (("web", "global", 0.25), ("job", "global-job", 0.4)):
        if name not in spec["services"] or rng.random() >= probability:
            continue
        deploy = spec["services"][name]["deploy"]
        deploy["mode"] = mode
        del deploy["replicas"]
        if "max_replicas_per_node" in deploy.get("placement", {}):
            del deploy["placement"]
        for entry in spec["timeline"]:
            if entry.get("scale") == name:
                del entry["replicas"]
                entry["kill"] = f"one of {entry.pop('scale')}"
    if "mode" not in spec["services"]["web"]["deploy"] and rng.random() < 0.2:
        spec["services"]["web"]["deploy"]["mode"] = "replicated"


def _vary_restart_policies(rng: Random, spec: Keys) -> None:
    values = {
        "condition": ["any", "on-failure", "none"],
        "delay": ["0s", "2s", "12s"],
        "max_attempts": [1, 1, 2],
        "window": ["5s", "60s"],
    }
    for service in spec["services"].values():
        if rng.random() < 0.3:
            policy = {key: rng.choice(values[key]) for key in rng.sample(list(values), rng.randint(1, 3))}
            service.setdefault("deploy", {})["restart_policy"] = policy


def _add_rollback(rng: Random, spec: Keys) -> None:
    update = next((entry for entry in spec["timeline"] if entry.get("update") == "web"), None)
    if update is not None and rng.random() < 0.2:
        spec["timeline"].append({"at": f"{update['name']} + {rng.randint(1, 20)}s", "rollback": "web", "name": "undo"})


def _label_releases(spec: Keys) -> None:
    """Let each update of the image change a label of the service too."""
    for entry in spec["timeline"]:
        if "update" in entry and "image" in entry:
            entry.setdefault("deploy", {})["labels"] = {"release": entry["image"]}


def _add_zones(rng: Random, spec: Keys) -> None:
    """Put most nodes into one of two zones."""
    cluster = spec["cluster"]
    names = [f"{role[0]}{n + 1}" for role in ("managers", "workers") for n in range(cluster[role])]
    for name in (name for name in names if rng.random() < 0.8):
        cluster.setdefault("nodes", {}).setdefault(name, {}).setdefault("labels", {})["zone"] = rng.choice("ab")


def _place_trigger(rng: Random, spec: Keys, seen: Observed) -> None:
    """Sometimes let the last entry wait for containers in some places, instead of those of the whole service."""
    entry = spec["timeline"][-1]
    if "service" in entry.get("when", {}) and "event" not in entry["when"] and rng.random() < 0.4:
        entry["when"] = placed_condition(rng, spec, seen, rng.choice(seen.samples), [])


def _further_entry(rng: Random, spec: Keys) -> Keys:
    """Generate an entry with a verb that the simpler generators lack."""
    at = {"at": rng.choice([f"{rng.randint(1, 20)}s", "2s..15s", "e1", "steady"])}
    lasts = {"for": rng.choice(["3s", "25s", "20s..60s"])} if rng.random() < 0.8 else {}
    entries = [
        {"registry": rng.choice(["nodes", "w1"]), "is": "unreachable", **lasts},
        {"disk": rng.choice(["m1", "managers", "leader"]), "is": "stalled", **lasts},
        {"oom": "one of web"},
    ]
    if "ports" in spec["services"]["web"]:
        entries += [{"request": "web", "rate": "5/s", "for": rng.choice(["3s", "30s"])}] * 2
    return at | rng.choice(entries)


def _harm(rng: Random, spec: Keys, seen: Observed) -> Keys:
    """Generate the verb of an entry that is likely to take a replica."""
    node = rng.choice([*seen.nodes, "one of workers"])
    service = rng.choice(sorted(spec["services"].keys() - {"job"}))
    lasts = {"for": rng.choice(["3s", "25s"])} if rng.random() < 0.7 else {}
    return rng.choice(
        [
            *[{"crash": node, **lasts}] * 3,
            *[{"partition": node, **lasts}] * 2,
            {"partition": node, "port": 2377, **lasts},
            {"stop_engine": node, **lasts},
            {"kill": f"one of {service}"},
            {"exit": rng.choice([service, f"one of {service}"])},
            {"unhealthy": f"one of {service}", **lasts},
            {"drain": node},
            {"update": service, "force": True},
        ]
    )


def coincident_times(seen: Observed) -> dict[str, list[int]]:
    """Return the times of each kind of change with which a fault may coincide."""
    times: dict[str, list[int]] = {"start": [], "stop": [], "deadline": []}
    for (_, before), (time, now) in pairwise(zip(seen.times, seen.samples, strict=True)):
        was, is_now = ({(c.task, c.serving) for c in sample.containers} for sample in (before, now))
        if is_now - was:
            times["start"].append(time)  # a container starts to run, or to serve
        if was - is_now:
            times["stop"].append(time)
        if before.store.nodes != now.store.nodes or before.leader != now.leader:
            times["deadline"].append(time)  # of a heartbeat or an election
    ends = [entry.ended for entry in seen.entries.values() if "for" in entry.data and entry.ended is not None]
    return times | {"end of a fault": ends}


def _coincidence(rng: Random, spec: Keys, seen: Observed) -> Keys:
    kinds = coincident_times(seen)
    candidates = [times for times in (kinds["start"], *kinds.values()) if times] or [[seen.end]]
    return {"at": f"{rng.choice(rng.choice(candidates))}us"}


def _state_trigger(rng: Random, spec: Keys, seen: Observed) -> Keys:
    """Generate a `when` whose condition becomes true at a change of the run, if a few attempts find one."""
    changes = [time for times in coincident_times(seen).values() for time in times]
    condition: Keys = {"leader": "any"}
    time = 0
    for _ in range(20):
        time = rng.choice(rng.choice([changes, seen.times]) or [0])
        candidate = condition_in(rng, spec, seen, seen.at(time))
        is_counter = candidate.keys() & {"started", "leader_changes"}
        if is_counter or str(candidate.get("node")).endswith(".target"):
            continue
        condition = candidate
        if holds(condition, seen.at(time), seen) and not holds(condition, seen.at(time - 1), seen):
            break
    at = rng.choice([{}, {}, {"at": "steady"}, {"at": "e1 + 1s"}, {"at": f"{rng.randint(0, time)}us"}])
    return at | {"when": condition} | _wait(rng)


def _event_trigger(rng: Random, spec: Keys, seen: Observed) -> Keys:
    started = {"event": "ContainerStarted", "service": "web", "count": rng.randint(1, 4)}
    at = rng.choice([{}, {"at": f"{rng.randint(1, 20)}s"}])
    return at | {"when": rng.choice([started, started, {"event": "BecameLeader"}])} | _wait(rng)


def _wait(rng: Random) -> Keys:
    return rng.choice([{}, {}, {}, {"wait": "1ms"}, {"wait": "2s"}, {"wait": "1s..3s"}])
