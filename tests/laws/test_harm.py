"""A run that ends with harm does not pass, has an expectation about that harm, or names it in its last line.

The harm is found here in the trace's raw events. The expectation that a warning shows must make the run fail. The last
line also says that a service was down. It may leave out either only for two worse things.
"""

from __future__ import annotations

import re
from random import Random
from typing import Any

import pytest
from ruamel.yaml import YAML

import swarmsim
from swarmsim.analysis.report.page import report_lines
from swarmsim.trace.events import ContainerExited, ContainerStarted, FaultStarted
from tests.support import nightly

Data = dict[str, Any]
NODES = ["m1", "w1", "w2", "w3"]
CLIENT_START, CLIENT_END = 8, 98
#: For each kind of harm, the property that limits it.
PROPERTY = {"replicas": "running", "data": "starts_without_data", "requests": "lost", "completions": "completed"}
#: The words with which the last line names each kind of impact, from the worst to the least.
WORDS = ["without its data", "ends with", "was down", "lost [1-9]"]
RANK = {"data": 0, "replicas": 1, "completions": 1, "down": 2, "requests": 3}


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


def harm_in_trace(data: Data, result: swarmsim.Result) -> set[tuple[str, str]]:
    """Return the kind and the service of each harm that is certain."""
    harm = set()
    running: dict[str, ContainerStarted] = {}
    db_nodes, api_gone_at = set(), None
    has_client = any("request" in entry for entry in data["timeline"])
    for recorded in result.trace.of(ContainerStarted, ContainerExited):
        event = recorded.event
        if isinstance(event, ContainerStarted):
            running[event.task] = event
            db_nodes |= {event.node} if event.service == "db" else set()
        else:
            running.pop(event.task, None)
        if event.service == "api":
            if api_gone_at is not None and has_client and min(recorded.at / 1e6, CLIENT_END) - api_gone_at > 1:
                harm.add(("requests", "api"))
            api_gone_at = None if any(c.service == "api" for c in running.values()) else recorded.at / 1e6
    exits = [recorded.event for recorded in result.trace.of(ContainerExited) if recorded.event.why == "exited"]
    if "job" in data["services"] and not any(e.service == "job" and e.code == 0 for e in exits):
        harm.add(("completions", "job"))
    if any(e.service == "queue" for e in exits):
        harm.add(("exits", "queue"))
    if len(db_nodes) > 1:
        harm.add(("data", "db"))
    faults = (recorded.event for recorded in result.trace.of(FaultStarted))
    cut_off = {node for fault in faults if fault.kind == "partition" and not fault.duration for node in fault.nodes}
    desired = {"api": data["services"]["api"]["deploy"]["replicas"], "agent": len(NODES), "db": 1}
    for name in desired.keys() & data["services"].keys():
        if len({c.name for c in running.values() if c.service == name and c.node not in cut_off}) < desired[name]:
            harm.add(("replicas", name))
    return harm


def was_down(result: swarmsim.Result) -> bool:
    """Return whether api or db had no container for a second or more, after it had had one."""
    for name in ("api", "db"):
        count, gone_at = 0, None
        for recorded in result.trace.of(ContainerStarted, ContainerExited):
            if recorded.event.service != name:
                continue
            if gone_at is not None and recorded.at - gone_at >= 1e6:
                return True
            count += 1 if isinstance(recorded.event, ContainerStarted) else -1
            gone_at = None if count else recorded.at
        if gone_at is not None and result.ended_at - gone_at >= 1e6:
            return True
    return False


def is_named(kind: str, last_line: str) -> bool:
    """Return whether the line names this kind of impact, or two worse ones."""
    named = [bool(re.search(words, last_line)) for words in WORDS]
    return named[RANK[kind]] or sum(named[: RANK[kind]]) >= 2


@pytest.mark.parametrize("seed", nightly.first(12, range(20, 320)))
def test_a_pass_hides_no_harm(seed: int) -> None:
    data = generate(seed)
    result = swarmsim.run(swarmsim.Scenario(**data))
    lines = [line.text for line in report_lines(result)]

    for kind, name in harm_in_trace(data, result):
        if kind == "exits":
            assert not result.passed
            continue
        is_covered = any(e["service"] == name and PROPERTY[kind] in e for e in data["expect"])
        assert not result.passed or is_covered or is_named(kind, lines[-1]), (kind, name, lines[-1])
    assert not was_down(result) or is_named("down", lines[-1]), lines[-1]
    shown = [YAML(typ="safe").load(line)[0] for line in lines if line.startswith("  - {service: ")]
    assert len(shown) == sum(warning.kind in PROPERTY for warning in result.unused)
    for expectation in shown:
        stricter = swarmsim.run(swarmsim.Scenario(**data | {"expect": [expectation, *data["expect"]]}))
        assert stricter.verdicts[0].state == "FAIL", expectation


def test_the_cases_of_ci_have_every_kind_of_harm_in_a_run_that_passes() -> None:
    runs = [(data, swarmsim.run(swarmsim.Scenario(**data))) for data in map(generate, range(20, 32))]

    kinds = {kind for data, result in runs if result.passed for kind, _ in harm_in_trace(data, result)}

    assert kinds == set(PROPERTY)
    assert any(("exits", "queue") in harm_in_trace(data, result) for data, result in runs)
