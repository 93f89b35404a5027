"""If the report names a setting beside a part of an outage of over two seconds, changing it shortens the outage.

A setting that the report calls tied with it is changed too.
"""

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
from swarmsim.analysis.report.settings import TIED
from tests.support import exceptions, nightly

SEEDS = (1, 2, 3)
MIN_PART = 2.0
MIN_GAIN = 0.5
#: A shorter setting is this share of the given one.
SHARE = 0.25
#: The pull ends just as the node is marked DOWN, and the leader returns just as its successor is elected.
TIES = [30, 261]
#: A line of the table "Where the time went". A part's further settings have lines without the time and the phrase.
ROW = re.compile(r" +(?:(?P<seconds>[\d.]+) s  \S.*?(?:  +|$))?(?P<setting>.*)")

Setting = tuple[str, str]  # a key and its value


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
    return swarmsim.run(swarmsim.Scenario(**data), seed=seed, gossip=False)


def longest_outage(results: list[swarmsim.Result]) -> float:
    return median(result.history.downtime["web"].longest for result in results) / 1e6


class Printed(NamedTuple):
    seconds: Counter[Setting]  # of the parts beside which the setting is named
    ties: dict[Setting, list[Setting]]


def printed_settings(result: swarmsim.Result) -> Printed:
    report = "\n".join(line.text for line in report_lines(result))
    unwrapped = re.sub(rf"{TIED.strip()}\n +", TIED, report).splitlines()
    lines = dropwhile(lambda text: not text.startswith("Where the time"), unwrapped)
    next(lines, None)
    printed, seconds, last = Printed(Counter(), {}), 0.0, ("", "")
    for line in takewhile(lambda text: text.startswith("  "), lines):
        row = ROW.fullmatch(line)
        assert row, line
        seconds = float(row["seconds"] or seconds)
        key, _, value = row["setting"].removeprefix(TIED).partition(": ")
        assert re.fullmatch(r"[\w.-]*", key), line
        if row["setting"].startswith(TIED):
            printed.ties.setdefault(last, []).append((key, value))
        elif key:
            last = key, value
            printed.seconds[last] += seconds
    return printed


def changed(data: dict[str, Any], key: str, value: str, share: float) -> dict[str, Any]:
    """Shorten a duration or a timeout, turn the order of the update round, or delete any other key."""
    data = deepcopy(data)
    *path, last = key.split(".")
    keys = {"cluster": data, "for": data["timeline"][0]}.get(key.partition(".")[0], data["services"]["web"])
    for name in path:
        keys = keys.setdefault(name, {})
    if value == "stop-first":
        keys[last] = "start-first"
    elif last == "election_tick":
        keys[last] = int(int(value) * share)
    elif duration := re.match(r"([\d.]+)(ms|s|m)\b", value):
        milliseconds = float(duration[1]) * {"ms": 1, "s": 1000, "m": 60_000}[duration[2]]
        assert keys[last] == f"{milliseconds:.0f}ms", f"the report has another value of `{key}` than the file"
        keys[last] = f"{milliseconds * share:.0f}ms"
    else:
        del keys[last]
    return data


def outage_with(data: dict[str, Any], setting: Setting, share: float, printed: list[Printed]) -> float:
    """Return the median outage if each run changes the setting, and those that its own report calls tied with it."""
    results = []
    for seed, own in zip(SEEDS, printed, strict=True):
        other = data
        for key, value in dict.fromkeys([setting, *own.ties.get(setting, ())]):
            other = changed(other, key, value, share)
        results.append(run(other, seed))
    return longest_outage(results)


@pytest.mark.parametrize("seed", [*TIES, *nightly.first(5, range(200))])
def test_a_change_of_a_setting_that_the_report_names_shortens_the_outage(seed: int) -> None:
    data = scenario(generate(seed))
    results = [run(data, each) for each in SEEDS]
    printed, limit = [printed_settings(result) for result in results], longest_outage(results) - MIN_GAIN

    for setting in sum((each.seconds for each in printed), Counter[Setting]()):
        is_long = median(each.seconds[setting] for each in printed) > MIN_PART
        if is_long and outage_with(data, setting, SHARE, printed) >= limit:
            assert setting[0] == "for", (setting, data)
            assert outage_with(data, setting, 0.75, printed) < limit, (setting, data)
            exceptions.count("early-return")


def test_the_generated_reports_name_settings_of_every_kind() -> None:
    keys = {key for seed in range(30) for key, _ in printed_settings(run(scenario(generate(seed)), 1)).seconds}

    assert keys >= {"cluster.swarm.dispatcher_heartbeat", "deploy.restart_policy.delay", "for", "x-sim.start"}
