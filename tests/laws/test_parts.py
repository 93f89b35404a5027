"""If the report names a setting beside a part of an outage of over two seconds, changing it shortens the outage."""

from __future__ import annotations

import re
from collections import Counter
from copy import deepcopy
from itertools import dropwhile, takewhile
from random import Random
from statistics import median
from typing import Any, NamedTuple

import pytest

import swarmsim
from swarmsim.analysis.report.page import report_lines
from tests.support import nightly

SEEDS = (1, 2, 3)
MIN_PART = 2.0
MIN_GAIN = 0.5
#: The shorter settings. The second is for a node that would return before it is marked DOWN: its task then waits for
#: the restart delay, which a global service's new task does not.
SHARES = (0.25, 0.75)
#: The cases in which, with the median seed, the pull ends just as the node is marked DOWN.
TIES = (19, 30)
#: The cases among which all ties are listed. Any case of a later night may be a tie.
KNOWN_CASES = range(200)
#: A line of the table "Where the time went". A part's further settings have lines without the time and the phrase.
ROW = re.compile(r" +(?:(?P<seconds>[\d.]+) s  \S.*?(?:  +|$))?(?P<key>[\w.-]*)(?:: (?P<value>.*))?")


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


def scenario(case: Case) -> dict[str, Any]:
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
    return {"cluster": cluster, "services": {"web": web}, "timeline": timeline}


def run(data: dict[str, Any], seed: int) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**data), seed=seed, gossip=False).as_if_tested()


def longest_outage(results: list[swarmsim.Result]) -> float:
    return median(result.history.downtime["web"].longest for result in results) / 1e6


def printed_settings(result: swarmsim.Result) -> Counter[tuple[str, str]]:
    """Return the seconds of the parts beside which each key and value are printed."""
    lines = dropwhile(lambda text: not text.startswith("Where the time"), (line.text for line in report_lines(result)))
    next(lines, None)
    settings: Counter[tuple[str, str]] = Counter()
    seconds = 0.0
    for line in takewhile(lambda text: text.startswith("  "), lines):
        row = ROW.fullmatch(line)
        assert row, line
        seconds = float(row["seconds"] or seconds)
        if row["key"]:
            settings[row["key"], row["value"]] += seconds
    return settings


def changed(data: dict[str, Any], key: str, value: str, share: float) -> dict[str, Any]:
    """Shorten a duration, turn the order of the update round, or delete any other key."""
    data = deepcopy(data)
    *path, last = key.split(".")
    keys = {"cluster": data, "for": data["timeline"][0]}.get(key.partition(".")[0], data["services"]["web"])
    for name in path:
        keys = keys.setdefault(name, {})
    if value == "stop-first":
        keys[last] = "start-first"
    elif duration := re.match(r"([\d.]+)(ms|s|m)\b", value):
        milliseconds = float(duration[1]) * {"ms": 1, "s": 1000, "m": 60_000}[duration[2]]
        assert keys[last] == f"{milliseconds:.0f}ms", f"the report has another value of `{key}` than the file"
        keys[last] = f"{milliseconds * share:.0f}ms"
    else:
        del keys[last]
    return data


def shortens(data: dict[str, Any], key: str, value: str, before: list[swarmsim.Result]) -> bool:
    others = ([run(changed(data, key, value, share), each) for each in SEEDS] for share in SHARES)
    return any(longest_outage(other) < longest_outage(before) - MIN_GAIN for other in others)


@pytest.mark.parametrize("seed", nightly.first(8, KNOWN_CASES))
def test_a_change_of_a_setting_that_the_report_names_shortens_the_outage(seed: int) -> None:
    data = scenario(generate(seed))
    results = [run(data, each) for each in SEEDS]
    printed = [printed_settings(result) for result in results]

    for key, value in sum(printed, Counter()):
        if median(each[key, value] for each in printed) > MIN_PART:
            helps = shortens(data, key, value, results)
            # A pull runs while a lost node is being noticed. If both end together, neither setting helps alone.
            if not helps and key == "x-sim.pull" and (seed in TIES or seed not in KNOWN_CASES):
                base = deepcopy(data)
                base["cluster"]["swarm"]["dispatcher_heartbeat"] = "1s"
                helps = shortens(base, key, value, [run(base, each) for each in SEEDS])
            # A leader that is off for a few seconds is likewise back just as its successor is elected.
            if not helps and key == "for" and seed not in KNOWN_CASES:
                base = deepcopy(data)
                base["cluster"]["swarm"]["election_tick"] = 3
                helps = shortens(base, key, value, [run(base, each) for each in SEEDS])
            assert helps, (key, data)


def test_the_generated_reports_name_settings_of_every_kind() -> None:
    keys = {key for seed in range(30) for key, _ in printed_settings(run(scenario(generate(seed)), 1))}

    assert keys >= {"cluster.swarm.dispatcher_heartbeat", "deploy.restart_policy.delay", "for", "x-sim.start"}
