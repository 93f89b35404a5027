"""If a part of an outage takes over two seconds and has a setting, a clearly shorter setting shortens the outage."""

from __future__ import annotations

from collections import Counter
from random import Random
from statistics import median
from typing import Any, NamedTuple

import pytest

import swarmsim
from swarmsim.analysis.history.missing import outage_phases
from tests.support import nightly

SEEDS = (1, 2, 3)
MIN_PART = 2.0
MIN_GAIN = 0.5
#: The shorter settings. The second is for a node that would return before it is marked DOWN: its task then waits for
#: the restart delay, which a global service's new task does not.
SHARES = (0.25, 0.75)
#: The cases in which, with the median seed, the pull ends just as the node is marked DOWN.
TIES = (19, 30)
#: The setting behind each part, by the first words of its phrase. The time for an election is not a setting here.
SETTINGS = {
    "noticing that the": "",
    "noticing that": "heartbeat",
    "waiting for a node": "fault",
    "waiting for a suitable node": "fault",
    "waiting for a frozen node": "fault",
    "waiting for the partition": "fault",
    "waiting for a leader": "only manager",
    "waiting for the restart delay": "delay",
    "stopping": "stop",
    "pulling": "pull",
    "starting": "start",
    "waiting for the program": "listen",
}


class Case(NamedTuple):
    managers: int
    kind: str
    verb: str
    node: str
    seconds: dict[str, float]  # by setting


def generate(seed: int) -> Case:
    rng = Random(seed)
    kind = rng.choice(["free", "pinned", "one per node", "global", "updating", "drained"])
    verb = rng.choice(["crash", "crash", "partition", "partition", "freeze", "kill"])
    choices = {
        "heartbeat": [5, 10],
        "fault": [8, 25, 60, 120],
        "delay": [5, 20],
        "stop": [0.5, 8],
        "pull": [1, 12],
        "start": [0.5, 4],
        "listen": [0, 6],
    }
    seconds: dict[str, float] = {setting: rng.choice(values) for setting, values in choices.items()}
    return Case(rng.choice([1, 3]), kind, verb, rng.choice(["m1", "w1"]), seconds)


def scenario(case: Case) -> swarmsim.Scenario:
    times = {setting: f"{round(seconds * 1000)}ms" for setting, seconds in case.seconds.items()}
    deploy: dict[str, Any] = {"restart_policy": {"delay": times["delay"]}}
    behaviour: dict[str, Any] = {key: times[key] for key in ("stop", "pull", "start", "listen")}
    if case.kind == "global":
        deploy["mode"] = "global"
    elif case.kind == "one per node":
        deploy |= {"replicas": case.managers + 2, "placement": {"max_replicas_per_node": 1}}
    elif case.kind == "pinned":
        deploy["placement"] = {"constraints": [f"node.hostname == {case.node}"]}
    else:
        behaviour["starts_on"] = [case.node]
    fault = {"kill": "one of web"} if case.verb == "kill" else {case.verb: case.node, "for": times["fault"]}
    timeline: list[dict[str, Any]] = [{"at": "40s", **fault}]
    if case.kind == "updating":
        timeline.append({"at": "41s", "update": "web", "image": "web:2"})
    elif case.kind == "drained":
        timeline.append({"at": "41s", "drain": case.node})
    cluster = {"managers": case.managers, "workers": 2, "swarm": {"dispatcher_heartbeat": times["heartbeat"]}}
    web = {"image": "web:1", "deploy": deploy, "x-sim": behaviour}
    return swarmsim.Scenario(cluster=cluster, services={"web": web}, timeline=timeline)


def measure(case: Case, seed: int) -> tuple[float, Counter[str]]:
    """Return the seconds of all outages, and those of their parts by setting."""
    history = swarmsim.run(scenario(case), seed=seed, gossip=False).history
    outages = history.downtime["web"].outages
    parts: Counter[str] = Counter()
    for phase in (phase for outage in outages for phase in outage_phases(history, "web", outage)):
        setting = next((setting for words, setting in SETTINGS.items() if phase.phrase.startswith(words)), "")
        if setting == "only manager":
            setting = "fault" if case.managers == 1 else ""
        parts[setting] += phase.length
    return sum(outage.length for outage in outages) / 1e6, parts


@pytest.mark.parametrize("seed", nightly.first(4, range(200)))
def test_a_shorter_setting_behind_a_part_shortens_the_outage(seed: int) -> None:
    case = generate(seed)
    lengths, parts = zip(*(measure(case, each) for each in SEEDS), strict=True)

    for setting, seconds in case.seconds.items():
        if median(each[setting] for each in parts) > MIN_PART * 1e6:
            # A pull runs while a lost node is being noticed. If both end together, neither setting helps alone.
            is_tie = setting == "pull" and seed in TIES
            base = case.seconds | {"heartbeat": 1} if is_tie else case.seconds
            shorter = (case._replace(seconds=base | {setting: seconds * share}) for share in SHARES)
            medians = (median(measure(other, each)[0] for each in SEEDS) for other in shorter)
            assert any(length < median(lengths) - MIN_GAIN for length in medians), f"`{setting}` in {case}"
