"""A run with lasting harm passes only if its file accepts that, and a run without any does not fail `harm`.

The witness finds the harm in a run that goes on long after the last fault. The same file must then get the right
verdict if it ends by itself, if it ends at another instant, and if gossip is skipped.
"""

from copy import deepcopy
from functools import cache
from random import Random

import pytest
from ruamel.yaml import YAML

import swarmsim
from swarmsim.analysis.checks.verdict import Verdict
from swarmsim.runner import run as runner
from tests.support import nightly
from tests.witness import harm as witness
from . import runbooks
from .runbooks import Data

SAMPLE = 13
#: With these, CI has every kind of harm.
RARE = [24, 35, 129]
#: In seconds. All that the entries can cause has happened long before.
LONG = 500
POLICIES: list[Data] = [{}, {}, {"max_attempts": 1}, {"condition": "none"}, {"condition": "on-failure"}]
ON_W1 = {"constraints": ["node.hostname == w1"]}
ON_WORKERS = {"constraints": ["node.role == worker"]}


def server(rng: Random) -> tuple[Data, list[Data]]:
    """Return a service, and the entries that are of interest for it. So do the other generators."""
    deploy = rng.choice([{"mode": "global"}, {"replicas": 1, "placement": ON_W1}, {"replicas": 2}, {"replicas": 3}])
    deploy["restart_policy"] = rng.choice(POLICIES)
    entries = [{"kill": "app"}, {"exit": "app"}, {"update": "app", "image": "app:2"}, {"drain": "w1"}]
    return {"image": "app:1", "ports": ["80:80"], "deploy": deploy}, entries


def routed_server(rng: Random) -> tuple[Data, list[Data]]:
    service = {"image": "app:1", "ports": ["80:80"], "deploy": {"placement": ON_W1}}
    faults = [{"partition": "w1", "port": port} for port in (4789, 7946)]
    faults += [fault | {"for": rng.choice(["5s", "50s"])} for fault in (*faults, {"crash": "m1"}, {"freeze": "w1"})]
    return service, [*faults, {"change_address": "w1"}]


def managed_server(rng: Random) -> tuple[Data, list[Data]]:
    faults = [{"freeze": "m1"}, {"freeze": "m1", "for": "50s"}, {"disk": "m1", "is": "stalled", "for": "50s"}]
    return {"image": "app:1", "deploy": {"replicas": 2, "placement": ON_WORKERS}}, faults


def exiting(rng: Random) -> tuple[Data, list[Data]]:
    x_sim = {"run": rng.choice(["2s", "20s", "70s"]), "exit": rng.choice([0, 1, 1])}
    policy = rng.choice(POLICIES) | rng.choice([{}, {}, {"delay": "20s"}, {"delay": "70s"}])
    service = {"image": "app:1", "deploy": {"replicas": rng.randint(1, 2), "restart_policy": policy}}
    if rng.random() < 0.3:
        return service, [{"update": "app", "image": "app:2", "x-sim": x_sim}]
    return service | {"x-sim": x_sim}, [{"kill": "app"}]


def job(rng: Random) -> tuple[Data, list[Data]]:
    deploy = rng.choice([{"mode": "global-job"}, {"mode": "replicated-job", "replicas": 2}])
    deploy["restart_policy"] = rng.choice([{"condition": "none"}, {"condition": "on-failure", "max_attempts": 1}])
    x_sim = {"run": rng.choice(["2s", "40s"]), "exit": rng.choice([0, 0, 1])}
    return {"image": "app:1", "deploy": deploy, "x-sim": x_sim}, [{"kill": "app"}]


def agent(rng: Random) -> tuple[Data, list[Data]]:
    placement = rng.choice([{}, {"constraints": ["node.labels.gpu == yes"]}])
    deploy = {"mode": "global", "placement": placement, "restart_policy": rng.choice(POLICIES)}
    return {"image": "app:1", "deploy": deploy}, [{"drain": "w1"}]


def database(rng: Random) -> tuple[Data, list[Data]]:
    deploy = {"replicas": rng.choice([1, 1, 2]), "placement": rng.choice([ON_W1, ON_WORKERS])}
    deploy["update_config"] = {"order": rng.choice(["start-first", "stop-first"])}
    service = {"image": "postgres:16", "deploy": deploy}
    if rng.random() < 0.8:
        service["volumes"] = ["data:/var/lib/postgresql/data"]
    return service, [{"update": "app", "image": "postgres:16.1"}, {"kill": "app"}, {"drain": "w1"}]


GENERATORS = (server, routed_server, exiting, job, agent, database, exiting, database, server, managed_server)
#: Most of these are about something else than the harm of a case.
EXPECTATIONS: list[Data] = [
    {"node": "m1", "state": "ready"},
    {"service": "app", "started": "0.."},
    {"service": "app", "starts_without_data": "0.."},
    {"service": "other", "running": "0.."},
]
NAMES = ["restart-policy", "crash-loop", "no-start", "no-route", "empty-volume", "two-writers", "split-data"]


def case(seed: int) -> Data:
    rng = Random(seed)
    service, own = GENERATORS[seed % len(GENERATORS)](rng)
    timeline = []
    for at, node in zip((10, 35), rng.sample(["w1", "w2"], rng.choice([0, 1, 1, 1, 2, 2])), strict=False):
        fault = {rng.choice(["crash", "partition"]): node, **rng.choice([{}, {"for": "5s"}, {"for": "22s"}])}
        timeline.append({"at": f"{at}s", **(rng.choice(own) if rng.random() < 0.65 else fault)})
    if rng.random() < 0.15:
        service["x-sim"] = service.get("x-sim", {}) | {"accept": [rng.choice(NAMES)]}
    services, expect = {"app": service}, rng.sample(EXPECTATIONS, rng.choice([0, 0, 1]))
    if any(item.get("service") == "other" for item in expect):
        services["other"] = {"image": "other:1"}
    data = {"seed": seed, "cluster": {"managers": 1, "workers": 2}, "services": services, "volumes": {"data": {}}}
    return deepcopy(data | {"timeline": timeline, "expect": expect})


def run(data: Data, gossip: bool = True) -> swarmsim.Result:
    return runner.run(swarmsim.Scenario(**data), gossip=gossip)


def harm_verdict(result: swarmsim.Result) -> Verdict | None:
    return next((verdict for verdict in result.verdicts if verdict.name == "harm"), None)


def with_printed_lines(data: Data, verdict: Verdict) -> Data:
    data, service = deepcopy(data), ""
    for line in verdict.explanation.remarks:
        if line.startswith("- "):
            data["expect"] += YAML(typ="safe").load(line)
        elif line.startswith("x-sim"):
            x_sim, names = data["services"][service].setdefault("x-sim", {}), YAML(typ="safe").load(line)["x-sim"]
            added = names["accept"] if isinstance(names["accept"], list) else [names["accept"]]
            x_sim["accept"] = [*x_sim.get("accept", ()), *added]
        else:
            service = line.rstrip(":").split()[-1]
    return data


@cache
def check(seed: int) -> set[tuple[str, bool]]:
    """Assert the law. Return each kind for which `harm` has rightly failed, and whether `duration` ended that run."""
    data, rng, counted = case(seed), Random(seed), set()
    natural = run(data)
    long = run(data | {"duration": f"{max(LONG, natural.ended_at // runbooks.SECOND + 60)}s"}, gossip=False)
    found = witness.find_harm(data, long.trace, long.ended_at)
    unaccepted = {harm for harm in found if not witness.may_accept(data, *harm)}
    last_start = max((int(entry["at"][:-1]) for entry in data["timeline"]), default=5)
    cut = data | {"duration": f"{last_start + rng.randint(1, rng.choice([20, 60, 150]))}s"}
    short = run(cut)

    for keys, result in ((data, long), (data, natural), (cut, short)):
        verdict = harm_verdict(result)
        objections = [failure for failure in result.failures if not failure.is_untested]
        blamed = {problem.service for problem in verdict.violations} if verdict is not None else set()
        assert objections or not unaccepted, ("a false PASS", unaccepted, keys)
        assert blamed <= {service for _, service in found}, ("a false FAIL", verdict, keys)

    for keys, result in ((data, natural), (cut, short)):
        verdict = harm_verdict(result)
        assert run(keys, gossip=False).state == result.state, ("gossip matters", keys)
        if verdict is not None:
            accepting = with_printed_lines(keys, verdict)
            left = harm_verdict(run(accepting, gossip=False))
            assert left is None, ("not accepted", left, accepting)
            blamed = {problem.service for problem in verdict.violations}
            counted |= {(kind, result is short) for kind, service in unaccepted if service in blamed}

    assert short.state in (natural.state, "UNKNOWN"), ("the instant matters", short.verdicts, natural.verdicts, cut)
    assert natural.state == long.state, ("the end matters", natural.verdicts, long.verdicts, data)
    return counted


@pytest.mark.parametrize("seed", [*RARE, *nightly.first(SAMPLE, runbooks.seeds(500))])
def test_lasting_harm_fails_unless_it_is_accepted_however_the_run_ends(seed: int) -> None:
    check(seed)


def test_the_cases_of_ci_fail_for_every_kind_of_harm_with_and_without_a_duration() -> None:
    counted = {item for seed in (*RARE, *range(SAMPLE)) for item in check(seed)}

    assert counted == {(kind, has_duration) for kind in witness.ACCEPTED_BY for has_duration in (False, True)}


def case_with_routes(seed: int) -> Data:
    """Return a case with faults of which only gossip can tell whether they leave a service unreachable."""
    rng = Random(seed)
    cluster = {"managers": rng.choice([1, 1, 3]), "workers": rng.choice([1, 2])}
    timeline = []
    for at in rng.sample([10, 18, 40], rng.randint(1, 3)):
        node = rng.choice(["m1", "m1", "w1", "w1", "managers", "workers"])
        faults: list[Data] = [{verb: node} for verb in ("crash", "crash", "stop_engine", "freeze", "partition")]
        faults += [{"partition": node, "port": port} for port in (4789, 7946, 7946)] + [{"change_address": "w1"}]
        faults += [{"loss": node, "share": "40%"}, {"delay": node, "by": "2s"}]
        faults += [{"promote": "w1"}, {"demote": "m1"}]
        length = rng.choice([{}, {"for": "1s"}, {"for": "8s"}, {"for": "25s"}])
        fault = rng.choice(faults)
        is_instant = not fault.keys().isdisjoint(("change_address", "promote", "demote"))
        timeline.append({"at": f"{at}s", **fault, **({} if is_instant else length)})
    deploy = rng.choice([{"placement": ON_W1}, {"placement": ON_W1}, {"replicas": 2}, {"mode": "global"}])
    services = {"app": {"image": "app:1", "ports": ["80:80"], "deploy": deploy}}
    end = rng.choice([{}, {"duration": f"{rng.randint(41, 70)}s"}, {"duration": f"{rng.randint(70, 130)}s"}])
    return {"seed": seed, "cluster": cluster, "services": services, "timeline": timeline, **end}


@pytest.mark.parametrize("seed", nightly.first(6, runbooks.seeds(200)))
def test_skipping_gossip_changes_no_verdict_on_routes(seed: int) -> None:
    data = case_with_routes(seed)

    simulated, skipped = ({v.name: v.state for v in run(data, gossip).verdicts} for gossip in (True, False))

    assert skipped == simulated, data
