"""Adds repeated entries and crashing containers to the generated scenarios, and sometimes removes `stop_at`.

The choices come from their own random stream, so that `scenarios.scenario` still gives the scenarios that tests name by
their seeds.
"""

from __future__ import annotations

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
    return spec


def _repetition(rng: Random, entry: Keys) -> Keys:
    """Return the keys that repeat the entry, or that apply it to a group of nodes in batches."""
    every = {"every": rng.choice(["2s", "8s", "20s", "40s"])}
    verb = next((verb for verb in NODE_VERBS if verb in entry), None)
    if verb is None or "peers" in entry or rng.random() < 0.4:
        return every | {"times": rng.randint(2, 3)}
    batches = {verb: rng.choice(["workers", "workers", "managers", "nodes"]), "parallel": rng.choice([1, 1, 2])}
    return batches if "for" in entry and rng.random() < 0.6 else batches | every
