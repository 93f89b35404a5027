"""Different parts of swarmsim give the same answer about ordinary stacks under faults that are repaired."""

import json
from collections.abc import Generator
from pathlib import Path
from random import Random
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import History
from swarmsim.analysis.history.step_function import Period, merge_periods, subtract_periods
from swarmsim.analysis.history.uptime import down_periods
from swarmsim.api.grouping import group_pairs
from swarmsim.api.messages import ListManagers
from swarmsim.trace.events import EndpointDropped
from tests.advice.survive.conftest import skip_fixes
from tests.support import exceptions, nightly
from tests.support.command import Command

Data = dict[str, Any]

SECOND = 1_000_000
MANAGERS, WORKERS = ["m1", "m2", "m3"], ["w1", "w2", "w3"]
CASES = nightly.first(3, range(300))


def ordinary_case(seed: int, **keys: Any) -> Data:
    rng = Random(seed)

    def deploy(*sizes: Data) -> Data:
        constraints = rng.choice([[], ["node.role == worker"], ["node.role == worker"], ["node.hostname == w1"]])
        policy = rng.choice([{}, {"delay": "10s"}, {"condition": "any", "max_attempts": 5}])
        return rng.choice(sizes) | {"placement": {"constraints": constraints}, "restart_policy": policy}

    one, two, everywhere = {"replicas": 1}, {"replicas": 2}, {"mode": "global"}
    services = {
        "web": {"image": "site/web:1", "ports": ["80:8000"], "deploy": deploy(one, two, two)},
        "db": {"image": "postgres:17", "volumes": ["data:/var/lib/postgresql/data"]},
    }
    services["db"]["deploy"] = deploy(one, two, everywhere)
    if rng.random() < 0.3:
        services["proxy"] = {"image": "nginx:1.27", "ports": ["443:443"], "deploy": deploy(one, everywhere)}
    timeline = []
    for at in rng.sample(range(10, 50), rng.randint(1, 3)):
        worker, manager = rng.choice(["w1", *WORKERS]), rng.choice(MANAGERS)
        faults = [{verb: node} for verb in ("crash", "partition") for node in (worker, worker, manager)]
        faults += [{"loss": manager, "share": "95%"}, {"delay": manager, "by": "3s"}]
        timeline.append({"at": f"{at}s", **rng.choice(faults), "for": rng.choice(["20s", "60s", "90s"])})
    cluster = {"managers": len(MANAGERS), "workers": len(WORKERS)}
    stack = {"services": services, "volumes": {"data": {}}}
    return {"cluster": cluster, **stack, "timeline": timeline, "duration": "200s", "seed": seed, **keys}


@pytest.mark.parametrize("seed", [48, *CASES])
def test_a_port_lacks_no_route_while_all_clients_get_every_answer(seed: int) -> None:
    case = ordinary_case(seed)
    case["timeline"] += [{"at": "5s", "request": "web", "rate": "10/s", "to": node} for node in MANAGERS + WORKERS]

    history = swarmsim.run(swarmsim.Scenario(**case)).history

    [port] = (path for path in history.application.entry_points if path.name == "port 80")
    without_routes = down_periods(history, port)
    without_routes = subtract_periods(without_routes, down_periods(history, port._replace(needs_routes=False)))
    unanswered = merge_periods(period for client in history.clients for period in client.unanswered)
    client = history.clients[0]  # all of them send at the same instants
    for period in subtract_periods(without_routes, unanswered):
        answered = client.sent_before(period.until) - client.sent_before(period.since)
        if answered:
            assert _is_being_withdrawn(history, period), period
            exceptions.count("being-withdrawn")


def _is_being_withdrawn(history: History, period: Period) -> bool:
    """Return whether the period lies between the first and last node's removal of one task, within a second."""
    drops = group_pairs(
        (drop.event.task, drop.at) for drop in history.trace.of(EndpointDropped) if abs(drop.at - period.since) < SECOND
    )
    return any(times[0] <= period.since and period.until <= times[-1] for times in drops.values())


@pytest.mark.parametrize("seed", [pytest.param(20827020, id="a second loss after the deadline"), *CASES])
def test_a_fail_names_the_main_cause_of_its_first_outage(seed: int) -> None:
    names = ["web", "db"]
    case = ordinary_case(seed, expect=[{"service": name, "restored_within": "1ms"} for name in names])

    result = swarmsim.run(swarmsim.Scenario(**case), gossip=False)

    for name, verdict in zip(names, result.verdicts, strict=False):
        assert (verdict.state == "FAIL") == bool(result.outages[name])
        for outage in result.outages[name][:1]:
            verbs = outage.cause.partition(":")[0].split(" and ")
            for node in outage.nodes:
                own = [(verb, entry) for verb in verbs for entry in case["timeline"] if entry.get(verb) == node]
                if not any(f"`{verb} {node}" in " ".join(verdict.explanation.sentences) for verb, _ in own):
                    began = max(int(entry["at"][:-1]) * SECOND for _, entry in own)
                    assert (outage.down_since if 0 < outage.down < SECOND else began) > verdict.deadline
                    exceptions.count("after-deadline")


@pytest.mark.parametrize("seed", CASES)
def test_reachability_equals_the_answer_of_the_api(seed: int) -> None:
    moments = [(at + 0.5, node) for at in range(11, 150, 7) for node in MANAGERS]
    reachable = {"reachability": "reachable", "nothing_happens": True}
    expect = [{"node": node, "from": f"{at}s", "until": f"{at}001s", **reachable} for at, node in moments]
    swarm = swarmsim.Cluster(scenario=swarmsim.Scenario(**ordinary_case(seed, expect=expect)), gossip=False)
    cluster, answers = swarm.simulation.cluster, {}

    def ask(at: float, leader: str) -> Generator[Any, Any]:
        try:
            managers = yield from cluster.send(leader, ListManagers(), 1_000, 0)
        except swarmsim.errors.ApiError:
            return  # a new leader does not answer yet
        answers.update({(at, node): "PASS" if is_reachable else "FAIL" for node, is_reachable in managers})

    for at, _ in moments[:: len(MANAGERS)]:
        swarm.simulation.advance_to(int(at * SECOND))
        if leader := swarm.leader():
            swarm.process(ask(at, leader))
    swarm.run_for("1s")

    judged = {moment: verdict.state for moment, verdict in zip(moments, swarm.result().verdicts, strict=False)}
    assert answers
    assert answers == {moment: judged[moment] for moment in answers}


@pytest.mark.parametrize("seed", CASES)
def test_no_design_meets_a_target_while_survive_has_an_error_about_its_data(
    seed: int, command: Command, monkeypatch: pytest.MonkeyPatch
) -> None:
    skip_fixes(monkeypatch)
    case = ordinary_case(seed)
    case["services"]["web"]["environment"] = {"DATABASE_URL": "postgres://db:5432/app"}
    Path("app.yml").write_text(json.dumps({key: case[key] for key in ("services", "volumes")}))
    stack = "app.yml --managers 1 --workers 2 --jobs 1"

    command(f"survive {stack} --seeds 1 --failure gone --failure update --json survive.json")
    swept = command(f"sweep {stack} --mtbf 5d --mttr 1m --set duration=10d --target 50% --seeds 1..2")

    findings = json.loads(Path("survive.json").read_text())["findings"]
    errors = [finding["cause"] for finding in findings if finding["fails"] and finding["category"] == "data"]
    assert swept.code in ((1,) if errors else (0, 1)), errors
