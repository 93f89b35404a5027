"""Properties of generated scenarios: every command gives one account of an outage, whatever the entries' wording."""

import json
import re
from random import Random
from typing import Any

import pytest

import swarmsim
from swarmsim.advice.impact.services import impacts
from swarmsim.advice.plan.rollout import Rollout, Setup, Specs, _measure
from swarmsim.advice.survive.runs import judge as judge_trial
from swarmsim.advice.survive.trial import Policy, Trial
from swarmsim.analysis.checks import judge
from swarmsim.analysis.history import History, replicas
from swarmsim.analysis.history.missing import describe_missing, outage_phases, outage_statuses
from swarmsim.analysis.history.reasons import Reason
from swarmsim.analysis.history.step_function import Period, merge_periods
from swarmsim.analysis.report.summary import service_lines
from swarmsim.analysis.report.why import explain
from swarmsim.runner.batch.record import RunRecord
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.trace.reader import read_trace
from tests.support import nightly

Data = dict[str, Any]

SECOND = 1_000_000


def generate(seed: int) -> Data:
    """Generate a scenario with one service and up to three faults, which may overlap."""
    rng = Random(f"one account {seed}")
    managers = rng.choice([1, 3])
    nodes = [f"m{i + 1}" for i in range(managers)] + ["w1", "w2", "w3"]
    placement = rng.choice([{}, {"max_replicas_per_node": 1}, {"constraints": ["node.role==worker"]}])
    restart = rng.choice([{}, {}, {"delay": "20s"}, {"max_attempts": 1}])
    deploy = {"replicas": rng.randint(1, 3), "placement": placement, "restart_policy": restart}
    behaviour = rng.choice([{}, {"start": "8s"}, {"listen": "6s"}])
    timeline = [{"at": "30s", "name": "plan", "update": "web", "force": True}]
    for number in range(rng.randint(1, 3)):
        order = rng.sample(nodes, len(nodes))
        size = rng.randint(1, len(nodes) // 2)
        sides = {"partition": order[:size], "peers": rng.choice([order[size:], order[size:], order[-1:]])}
        lasts = {"for": rng.choice(["4s", "9s", "40s", "70s"])}
        faults = [
            sides | lasts,
            sides | lasts | {"direction": rng.choice(["in", "out"])},
            sides | lasts | {"port": rng.choice([4789, 7946, "7946/udp", 2377])},
            {"crash": order[0]} | rng.choice([lasts, lasts, {}]),
            {"kill": "web"},
        ]
        timeline.append({"at": f"{rng.randint(31, 90)}s", "name": f"f{number}", **rng.choice(faults)})
    limit = rng.choice(["10s", "25s", "60s"])
    expect = [
        {"service": "web", "reachable_within": limit},
        {"service": "web", "restored_within": limit},
        {"restored_within": limit, "after": "f0"},
        {"service": "web", "serving": "1..", "from": "f0"},
        {"service": "web", "serving": deploy["replicas"], "within": limit, "after": "f0"},
    ]
    web = {"image": "web:1", "ports": ["80:80"], "deploy": deploy, "x-sim": behaviour}
    cluster = {"managers": managers, "workers": 3}
    return {"seed": seed, "cluster": cluster, "services": {"web": web}, "timeline": timeline, "expect": expect}


def run(spec: Data) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**spec))


def one_line(text: str) -> str:
    return " ".join(text.split())


@pytest.fixture(scope="module", params=nightly.first(12, range(60)))
def seed(request: pytest.FixtureRequest) -> int:
    return int(request.param)


@pytest.fixture(scope="module")
def original(seed: int) -> swarmsim.Result:
    """The run of the unchanged scenario, which the tests of one seed share."""
    return run(generate(seed))


def test_run_why_survive_and_plan_give_the_same_time_down_and_the_same_reason(
    seed: int, original: swarmsim.Result
) -> None:
    spec = generate(seed)
    # End the run in the middle of its longest outage, so that every command has to give a reason.
    _, outage = original.history.worst_outage
    stop = max(outage.since + outage.length // 2, 31 * SECOND)
    result = run(spec | {"stop_at": f"{stop}us"})
    history, trial = result.history, Trial(RunSpec("generated"), seed)
    judge_trial(trial, result, Policy())
    stack = Specs(services=tuple(result.scenario.services.values()))
    planned = _measure(Setup({}, stack, stack, False, {}), result, Rollout(seed)).impacts

    reported = RunRecord.of(RunSpec("generated"), result).to_json()["downtime"]["web"]
    for impact in (trial.impacts["web"], planned["web"]):
        assert (impact.down / 1e6, impact.degraded / 1e6) == (
            reported["longest_down"],
            reported["longest_degraded"],
        )
    if not history.downtime["web"].recovered and (reasons := describe_missing(history, "web", history.end)):
        assert reasons in one_line(" ".join(line.text for line in service_lines(history)))
        assert trial.impacts["web"].why.startswith(reasons) and planned["web"].why.startswith(reasons)
        first = re.split(r"; \d|; there is no leader", reasons)[0].partition(" ")[2]
        assert first in one_line(explain(history, result.verdicts, "", "web"))


def test_the_phases_add_up_and_no_fault_is_charged_with_time_before_it_began(original: swarmsim.Result) -> None:
    kinds = {Reason.NODE_OFF: "crash", Reason.CUT_OFF: "partition"}
    history = original.history
    for outage in history.downtime["web"].outages:
        assert sum(phase.length for phase in outage_phases(history, "web", outage)) == outage.length
        for period, status in outage_statuses(history, "web", Period(outage.since, outage.until)):
            assert status.event.at <= period.since
            if status.reason in kinds:
                fault = history.root(status.event.seq)
                assert (fault.event.kind, fault.at <= period.since) == (kinds[status.reason], True)
            if status.reason is Reason.CUT_OFF:
                assert period.until <= history.entries.ended[fault.event.entry]
            missing = describe_missing(history, "web", period.since)
            if status.reason is Reason.NO_LEADER:
                assert status.text in missing or "there is no leader" in missing
            elif status.reason is not Reason.SERVING:
                assert status.text in missing


def summary(verdicts: list[Any], history: History) -> list[object]:
    return [[str(verdict.state) for verdict in verdicts], history.downtime, history.unreachable]


def test_naming_the_other_side_of_a_partition_changes_no_verdict(seed: int, original: swarmsim.Result) -> None:
    opposite = {"in": "out", "out": "in", "both": "both"}
    spec = generate(seed)
    swapped = [dict(entry) for entry in spec["timeline"]]
    for entry in (entry for entry in swapped if "partition" in entry):
        entry["partition"], entry["peers"] = entry["peers"], entry["partition"]
        entry["direction"] = opposite[entry.get("direction", "both")]

    result = run(spec | {"timeline": swapped})

    assert summary(original.verdicts, original.history) == summary(result.verdicts, result.history)


def test_renaming_the_nodes_changes_no_verdict(seed: int, original: swarmsim.Result) -> None:
    """A node's name selects its random numbers, so the nodes are renamed in the trace, where the run stays the same."""
    names = list(original.scenario.nodes)
    renamed = dict(zip(names, Random(seed).sample([f"node{i}" for i in range(20)], len(names)), strict=True))
    text = re.sub(r"\b[mw]\d\b", lambda match, to=renamed: to[match[0]], "\n".join(original.trace.lines()))

    trace = read_trace(text.splitlines(), "renamed")

    history = History(trace)
    assert set(history.nodes.by_name) == set(renamed.values()), json.dumps(renamed)
    verdicts = original.as_if_tested().verdicts  # `judge` does not look for what was untested
    assert summary(judge(original.scenario, trace), history) == summary(verdicts, original.history)


@pytest.mark.parametrize("seeds", nightly.first(1, [range(12), range(12, 60)]), ids=["quick", "more"])
def test_if_reachable_within_passes_no_requests_are_lost_for_longer_than_its_limit(seeds: range) -> None:
    """This holds for requests to all nodes if they are part of the run, and in any case for the client's node."""
    passes = 0
    for seed in seeds:
        spec = generate(seed) | {"duration": "5m"}
        limit = int(spec["expect"][0]["reachable_within"].removesuffix("s")) * SECOND
        named = {node for entry in spec["timeline"] for node in json.dumps(entry).split('"')}
        requests = {"at": "25s", "request": "web", "rate": "10/s"}
        to_all = run(spec | {"timeline": [*spec["timeline"], requests]})
        streams = [to_all] if to_all.verdicts[0].passed else []
        if "w3" not in named and run(spec).verdicts[0].passed:  # an undisturbed last node is the client
            streams.append(run(spec | {"timeline": [*spec["timeline"], requests | {"to": "w3"}]}))

        for result in streams:
            passes += 1
            (client,) = result.history.clients
            assert all(lost.length <= limit + SECOND for lost in merge_periods(client.unanswered, SECOND)), seed
    assert passes >= len(seeds) // 4


def test_the_record_is_computed_once_for_all_readers(monkeypatch: pytest.MonkeyPatch) -> None:
    result, records = run(generate(1) | {"duration": "2m"}), []
    create = replicas.Replicas.__init__
    monkeypatch.setattr(replicas.Replicas, "__init__", lambda *args: records.append(create(*args)))

    assert result.verdicts and service_lines(result.history) and impacts(result.history)
    assert explain(result.history, result.verdicts, "", "web")
    assert len(records) == 1
