"""Adds repeated entries, link faults and exiting containers to the scenarios, and sometimes removes `stop_at`.

The choices come from their own random streams, so that `scenarios.scenario` still gives the scenarios that tests name
by their seeds.
"""

from random import Random

from .scenarios import Keys, scenario

NODE_VERBS = ("crash", "stop_engine", "freeze", "partition", "drain", "activate", "pause")


def varied_scenario(seed: int) -> Keys:
    rng = Random(f"variations {seed}")
    spec = scenario(seed)
    for entry in spec["timeline"]:
        if rng.random() < 0.3:
            entry.update(_repetition(rng, entry))
    for name, probability in (("web", 0.12), ("agent", 0.1), ("db", 0.4)):
        if name in spec["services"] and rng.random() < probability:
            crashes = {"run": rng.choice(["3s", "15s", "5s..25s", "40s"]), "exit": 1}
            spec["services"][name].setdefault("x-sim", {}).update(crashes)
    if rng.random() < 0.15:
        spec.pop("stop_at", None)
    _vary_links(Random(f"link variations {seed}"), spec)
    _vary_exits(Random(f"exit variations {seed}"), spec)
    _vary_addresses(Random(f"address variations {seed}"), spec)
    return spec


def _vary_addresses(rng: Random, spec: Keys) -> None:
    """Sometimes give nodes a new address. The other entries then restart some of them."""
    if rng.random() < 0.1:
        at = rng.choice([f"{rng.randint(1, 20)}s", "e1 + 1s"])
        target = rng.choice(["w1", "workers", "leader", "one of managers"])
        spec["timeline"].append({"at": at, "change_address": target, "name": "address"})


def _vary_links(rng: Random, spec: Keys) -> None:
    """Change the kind and the sides of some partitions, and sometimes add another one."""
    cluster, timeline = spec["cluster"], spec["timeline"]
    nodes = [f"m{i + 1}" for i in range(cluster["managers"])] + [f"w{i + 1}" for i in range(cluster["workers"])]
    if rng.random() < 0.3:
        lasts = {"for": rng.choice(["3s", "10s", "25s"])} if rng.random() < 0.8 else {}
        at = rng.choice([f"{rng.randint(1, 30)}s", "e1 + 1s"])
        timeline.append({"at": at, "partition": rng.choice(nodes), **lasts, "name": f"e{len(timeline) + 1}"})
    for entry in timeline:
        if "partition" not in entry:
            continue
        if not entry.keys() & {"peers", "parallel"} and rng.random() < 0.35:
            entry["partition"] = rng.sample(nodes, rng.choice([len(nodes) // 2, len(nodes) - 1]))
        if rng.random() < 0.3:
            entry["direction"] = rng.choice(["in", "out"])
        kind = rng.choice(["port", "port", "loss", "plain", "plain"])
        if kind == "port":
            entry["port"] = rng.choice([4789, 4789, 7946, "7946/udp", 2377])
        elif kind == "loss":
            entry.update(loss=entry.pop("partition"), share=rng.choice(["100%", "100%", "30%", "70%"]))


def _vary_exits(rng: Random, spec: Keys) -> None:
    """Let some services exit with 0. Their ports and their restart policy decide whether that is a crash."""
    for name, service in spec["services"].items():
        if name == "job" or rng.random() >= 0.12:
            continue
        service.setdefault("x-sim", {}).update(run=rng.choice(["3s", "15s", "5s..25s"]), exit=0)
        if rng.random() < 0.5:
            service.pop("ports", None)
        policies = [{}, {"delay": "59s"}, {"delay": "60s"}, {"delay": "60s"}, {"condition": "on-failure"}]
        service.setdefault("deploy", {})["restart_policy"] = rng.choice(policies)


def _repetition(rng: Random, entry: Keys) -> Keys:
    """Return the keys that repeat the entry, or that apply it to a group of nodes in batches."""
    every = {"every": rng.choice(["2s", "8s", "20s", "40s"])}
    verb = next((verb for verb in NODE_VERBS if verb in entry), None)
    if verb is None or "peers" in entry or rng.random() < 0.4:
        return every | {"times": rng.randint(2, 3)}
    batches = {verb: rng.choice(["workers", "workers", "managers", "nodes"]), "parallel": rng.choice([1, 1, 2])}
    return batches if "for" in entry and rng.random() < 0.6 else batches | every
