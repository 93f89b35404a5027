"""A correct cluster converges after faults that end and steps that are accepted, and ends with all its replicas."""

from random import Random

import pytest

import swarmsim
from swarmsim.trace.events import StepAnswered
from tests.support import exceptions, nightly
from . import runbooks
from .runbooks import Data

TIMERS: list[Data] = [
    {},
    {"tick": "500ms", "election": "4s..7s"},
    {"election": "5s..90s"},
    {"tick": "clock", "election": "1500ms..3s", "heartbeat": "500ms"},
    {"tick": "clock", "election": "8s..16s", "heartbeat": "1s", "rules": "paper"},
]
SAMPLE = 40


def node_fault(rng: Random, nodes: list[str]) -> Data:
    node = rng.choice(nodes)
    faults: list[Data] = [{verb: node} for verb in ("crash", "stop_engine", "partition", "freeze")]
    faults += [{"loss": node, "share": "30%"}, {"delay": node, "by": "200ms"}]
    return rng.choice(faults) | {"for": rng.choice(["2s", "25s", "50s"])}


def raft_case(rng: Random) -> Data:
    """Steps wait for a leader if they need one. Only one of them changes the members."""
    servers = [f"m{n + 1}" for n in range(rng.choice([3, 3, 5]))]
    raft = rng.choice(TIMERS) | {"elected": rng.random() < 0.5, "pre_vote": rng.random() < 0.2}
    change = rng.choice([{"drop": "leader"}, {"drop": servers[-1]}, {"add": "m9"}, {"add": "m9", "drop": "leader"}])
    if "add" in change:
        change["add"] = raft["spare"] = f"m{len(servers) + 1}"
    entries: list[Data] = [
        {"campaign": rng.choice([*servers[:2], servers[:2]])},
        {"set_timer": "followers", "left": rng.choice(["1ms", "2s"]), "apart": rng.choice(["0s", "1s"])},
        {"change_members": "leader", **change},
        {"propose": "leader", "entries": rng.choice([1, 20])},
        {"read": "leader"},
        node_fault(rng, servers),
    ]
    timeline = spaced(rng, rng.sample(entries, rng.choice([0, 1, 1, 2])))
    for entry in timeline:
        entry["when"] = {"leader": "any"}
    if not raft["elected"] and rng.random() < 0.2:
        timeline.insert(0, {"at": "1ms", "set_timer": servers, "left": rng.choice(["1s", "4m"]), "apart": "2s"})
    cluster = {"only": "raft", "managers": len(servers) + ("spare" in raft), "raft": raft}
    return {"cluster": cluster, "timeline": timeline}


def swarm_case(rng: Random) -> Data:
    managers = rng.choice([1, 3])
    replicas, scaled = rng.sample(range(1, 5), 2)
    x_sim = rng.choice([{}, {"start": "20s"}, {"pull": "30s"}, {"stop": "8s"}]) | rng.choice([{}, {"run": "1h"}])
    web: Data = {"image": "web:1", "deploy": {"replicas": replicas}, "x-sim": x_sim}
    if rng.random() < 0.2:
        web["healthcheck"] = {"test": "true", "interval": "10s"}
    steps: list[Data] = [
        {"scale": "web", "replicas": scaled},
        {"update": "web", "image": "web:2"},
        {"drain": "w1"},
        {"promote": "w2"},
        *([{"demote": "leader"}] if managers > 1 else []),
    ]
    entries = [step | {"retry": "10m"} for step in steps]
    entries += [{rng.choice(["kill", "exit"]): "web.1"}, node_fault(rng, ["w1", "w2"]), node_fault(rng, ["m1"])]
    timeline = spaced(rng, rng.sample(entries, rng.choice([0, 1, 1, 2, 2])))
    desired = scaled if any("scale" in entry for entry in timeline) else replicas
    return {
        "cluster": {"managers": managers, "workers": 2, "raft": rng.choice([{}, *TIMERS])},
        "services": {"web": web},
        "timeline": timeline,
        "expect": [{"service": "web", "running": desired, "at": "end", "nothing_happens": True}],
    }


def spaced(rng: Random, entries: list[Data]) -> list[Data]:
    """Start each entry some time after the end of the previous one."""
    anchors = ["steady", *(f"entry{n}.end" if "for" in entry else f"entry{n}" for n, entry in enumerate(entries))]
    return [
        {"name": f"entry{n}", "at": f"{anchors[n]} + {rng.choice([2, 10, 40])}s", **entry}
        for n, entry in enumerate(entries)
    ]


def case(seed: int) -> Data:
    return {"seed": seed} | (swarm_case if seed % 2 else raft_case)(Random(seed))


def exception_for(result: swarmsim.Result) -> str:
    """Return the reason why the law says nothing about this run, or ""."""
    if any(answer.event.error for answer in result.trace.of(StepAnswered)):
        return "refused-step"
    return "cannot-converge" if result.outcome in ("limitation", "unsatisfiable") else ""


@pytest.mark.parametrize("seed", nightly.first(SAMPLE, runbooks.seeds(500)))
def test_a_correct_cluster_converges_and_ends_with_its_desired_replicas(seed: int) -> None:
    data = case(seed)

    result = runbooks.run(data)

    replicas = result.verdicts[: len(data.get("expect", ()))]
    [convergence] = [verdict for verdict in result.verdicts if verdict.name == "convergence"]
    if not all(verdict.passed for verdict in (*replicas, convergence)):
        assert exception_for(result), data
        exceptions.count(exception_for(result))


def test_the_sample_has_every_raft_step_and_no_excused_run() -> None:
    cases = [case(seed) for seed in range(SAMPLE)]

    keys = {key for data in cases for entry in data["timeline"] for key in entry}

    assert keys >= {"propose", "change_members", "read", "campaign", "set_timer"}
    assert not any(exception_for(runbooks.run(data)) for data in cases)
