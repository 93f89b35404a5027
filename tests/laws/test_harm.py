"""The last line of a run says that a service was down, and that of a PASS that requests were lost.

It may leave out either only for two worse kinds of impact. Both are found here in the trace's raw events.
`test_lasting_harm.py` has the law on harm that fails a run.
"""

import re
from random import Random
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import report_lines
from swarmsim.trace.events import ContainerExited, ContainerStarted
from tests.support import nightly

Data = dict[str, Any]
NODES = ["m1", "w1", "w2", "w3"]
CLIENT_START, CLIENT_END = 8, 98
#: The words with which the last line names each kind of impact, from the worst to the least.
WORDS = ["without its data", "ends with", "was unreachable", "was down", "lost [1-9]"]
RANK = {"down": 3, "requests": 4}


def generate(seed: int) -> Data:
    rng = Random(seed)
    policies = [{}, {"max_attempts": 1}, {"condition": "none"}, {"condition": "on-failure"}]
    on_workers = {"constraints": ["node.role == worker"]}
    api = {"replicas": rng.randint(1, 3), "restart_policy": rng.choice(policies), "placement": on_workers}
    services = {
        "api": {"image": "api:1", "ports": ["80:80"], "deploy": api},
        "agent": {"image": "agent:1", "deploy": {"mode": "global", "restart_policy": rng.choice(policies)}},
        "db": {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"], "x-sim": {"starts_on": "w1"}},
        "setup": {"image": "setup:1", "deploy": {"restart_policy": {"condition": "none"}}, "x-sim": {"run": "1s"}},
    }
    services = {name: keys for name, keys in services.items() if name == "api" or rng.random() < 0.5}
    timeline: list[Data] = []
    for at, node in zip((12, 45, 70), rng.sample(NODES[1:], rng.randint(1, 3)), strict=False):
        fault = {rng.choice(["crash", "partition"]): node, **rng.choice([{}, {"for": "5s"}, {"for": "40s"}])}
        timeline.append({"at": f"{at}s", **rng.choice([fault, fault, {"kill": "api"}, {"exit": "api"}])})
    expect = [{"service": "api", "running": "0.."}] if rng.random() < 0.15 else []
    if rng.random() < 0.4:
        client = {"request": "api", "rate": "2/s", "for": f"{CLIENT_END - CLIENT_START}s"}
        timeline.append({"at": f"{CLIENT_START}s", **client})
        expect += [{"service": "api", "lost": "..500"}] if rng.random() < 0.3 else []
    if "db" in services and rng.random() < 0.2:
        expect.append({"service": "db", "starts_without_data": "..3"})
    if rng.random() < 0.3:
        mode, policy = rng.choice(["replicated-job", "global-job"]), rng.choice(policies[1:3])
        x_sim = {"run": "2s", "exit": rng.choice([0, 1, 1])}
        services["job"] = {"image": "job:1", "deploy": {"mode": mode, "restart_policy": policy}, "x-sim": x_sim}
    if rng.random() < 0.2:
        services["queue"] = {"image": "queue:1", "deploy": {"replicas": 2}}
        release = {"image": "queue:2", "x-sim": {"run": rng.choice(["2s", "20s", "90s"]), "exit": 0}}
        timeline.append({"at": "30s", "update": "queue", **release})
    data = {"seed": seed, "cluster": {"managers": 1, "workers": 3}, "services": services, "volumes": {"data": {}}}
    return data | {"timeline": timeline, "expect": expect}


def has_lost_requests(data: Data, result: swarmsim.Result) -> bool:
    """Return whether api had no container for over a second while a client asked it."""
    if not any("request" in entry for entry in data["timeline"]):
        return False
    count, gone_at = 0, None
    for recorded in result.trace.of(ContainerStarted, ContainerExited):
        if recorded.event.service != "api":
            continue
        if gone_at is not None and min(recorded.at / 1e6, CLIENT_END) - gone_at > 1:
            return True
        count += 1 if isinstance(recorded.event, ContainerStarted) else -1
        gone_at = None if count else recorded.at / 1e6
    return False


def was_down(name: str, result: swarmsim.Result) -> bool:
    """Return whether the service had no container for a second or more, after it had had one."""
    count, gone_at = 0, None
    for recorded in result.trace.of(ContainerStarted, ContainerExited):
        if recorded.event.service != name:
            continue
        if gone_at is not None and recorded.at - gone_at >= 1e6:
            return True
        count += 1 if isinstance(recorded.event, ContainerStarted) else -1
        gone_at = None if count else recorded.at
    return gone_at is not None and result.ended_at - gone_at >= 1e6


def is_named(kind: str, last_line: str) -> bool:
    """Return whether the line names this kind of impact, or two worse ones."""
    named = [bool(re.search(words, last_line)) for words in WORDS]
    return named[RANK[kind]] or sum(named[: RANK[kind]]) >= 2


def names_outage(service: str, last_line: str) -> bool:
    """A service's outage is told once, as the longer of its times unreachable and down."""
    return is_named("down", last_line) or bool(re.search(rf"\b{service}( and \w+)? (was|were) unreachable", last_line))


@pytest.mark.parametrize("seed", nightly.first(12, range(20, 320)))
def test_the_last_line_hides_no_temporary_harm(seed: int) -> None:
    data = generate(seed)
    result = swarmsim.run(swarmsim.Scenario(**data))

    last_line = list(report_lines(result))[-1].text

    assert not (result.passed and has_lost_requests(data, result)) or is_named("requests", last_line), last_line
    exits = (recorded.event for recorded in result.trace.of(ContainerExited))
    assert not (result.passed and any((e.service, e.why) == ("queue", "exited") for e in exits))
    for service in ("api", "db"):
        assert not was_down(service, result) or names_outage(service, last_line), last_line


def test_a_pass_names_both_downtime_and_lost_requests() -> None:
    timeline = [{"at": f"{CLIENT_START}s", "request": "api", "rate": "2/s", "for": "20s"}, {"at": "12s", "kill": "api"}]
    data: Data = {"services": {"api": {"image": "api:1", "ports": ["80:80"]}}, "timeline": timeline, "expect": []}

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, **data))

    last_line = list(report_lines(result))[-1].text
    assert (result.passed, has_lost_requests(data, result), was_down("api", result)) == (True, True, True)
    assert (is_named("requests", last_line), is_named("down", last_line)) == (True, True)
