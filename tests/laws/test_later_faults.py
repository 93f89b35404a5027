"""A later fault does not change the verdict on an outage that has ended, or excuse what an earlier entry did."""

from random import Random

import pytest

import swarmsim
from swarmsim.analysis.checks import Verdict
from swarmsim.trace import events
from tests.support import exceptions, nightly
from . import runbooks
from .runbooks import SECOND, Data


def expectations(data: Data, rng: Random) -> list[Data]:
    subjects = [{}, {"leader": "any"}, *({"service": name} for name in runbooks.SERVICES)]
    limited = [(subject, "restored_within") for subject in subjects]
    limited.append(({"service": rng.choice(runbooks.SERVICES)}, "reachable_within"))
    limited += [(condition, "within") for condition in runbooks.conditions(data)]
    after = rng.choice(runbooks.anchors(data))
    return [
        keys | {key: limit, "after": after} for keys, key in rng.sample(limited, 5) for limit in ("10s", "1m", "3m")
    ]


def last_change(result: swarmsim.Result) -> int:
    kinds = (events.FaultStarted, events.FaultEnded, events.StepAnswered, events.TaskChanged, events.NodeChanged)
    outages = (outage for service in result.history.unreachable.values() for outage in service.outages)
    times = [recorded.at for recorded in result.trace.of(*kinds, events.ServiceChanged)]
    times += [served[-1].since for served in result.history.services.served.values()]
    return max(times + [outage.until for outage in outages if outage.is_over])


def loses_only_a_route(service: str | None, label: str, result: swarmsim.Result) -> bool:
    """Return whether the service becomes unreachable after the fault, although that hit none of its containers."""
    faults = [fault for fault in result.trace.of(events.FaultStarted) if fault.event.entry == label]
    if service is None or not faults:
        return False
    [fault] = faults
    started, exited = (
        [each for each in result.trace.of(kind) if each.event.service == service]
        for kind in (events.ContainerStarted, events.ContainerExited)
    )
    gone = {each.event.task for each in exited if each.at < fault.at}
    nodes = {each.event.node for each in started if each.event.task not in gone}
    is_spared = nodes.isdisjoint(fault.event.nodes) and all(each.at < fault.at for each in exited)
    return is_spared and any(outage.since >= fault.at for outage in result.history.unreachable[service].outages)


def is_about_an_ended_outage(expectation: Data, verdict: Verdict) -> bool:
    has_ended = not any(problem.variant == "not-met" for problem in verdict.violations)
    return verdict.passed or (verdict.state == "FAIL" and has_ended and "within" not in expectation)


@pytest.mark.parametrize("seed", nightly.first(4, runbooks.seeds(1000)))
def test_a_later_fault_does_not_change_the_verdict_on_an_outage_that_has_ended(seed: int) -> None:
    rng = Random(seed)
    data = runbooks.scenario(rng)
    for number, entry in enumerate(data["timeline"]):
        entry.setdefault("name", f"entry{number}")
        if entry.keys() & {"crash", "stop_engine", "partition"} and entry["name"] != "open":
            entry.setdefault("for", "1m")  # so that the outages end
    data["expect"] = expectations(data, rng)
    # Its period is over before the later fault begins.
    data["expect"].append(runbooks.uptime(Random(seed), uptime="95%", until="first + 1s"))
    data["expect"].append(runbooks.node_view(rng) | {"at": "first + 1s"})
    alone = runbooks.run(data)
    later = {"at": f"{last_change(alone) // SECOND + rng.choice([2, 20])}s", **runbooks.fault(rng)}

    followed = runbooks.run(data, timeline=[*data["timeline"], later])

    label = followed.scenario.timeline[-1].label
    for expectation, before, after in zip(data["expect"], alone.verdicts, followed.verdicts, strict=False):
        has_new_caveat = runbooks.passes_if_strict(before) and not runbooks.passes_if_strict(after)
        if after.state == before.state and not has_new_caveat:
            continue
        if before.is_untested and after.passed:
            exceptions.count("untested")
        elif not is_about_an_ended_outage(expectation, before):
            exceptions.count("open-outage")
        else:
            assert loses_only_a_route(expectation.get("service"), label, followed), f"{later}: {before}; {after}"
            exceptions.count("lost-route")
    if label in followed.history.entries.not_fired:  # it found no container to kill
        assert not followed.passed


def test_a_later_promotion_does_not_make_an_earlier_fault_a_test_of_the_leader() -> None:
    crash = {"at": "10s", "name": "first", "crash": "w1", "for": "5s"}
    data = {"cluster": {"managers": 1, "workers": 1}, "expect": [{"leader": "any", "within": "10s", "after": "first"}]}

    alone = runbooks.run(data, timeline=[crash])
    followed = runbooks.run(data, timeline=[crash, {"at": "60s", "promote": "w1"}])

    assert [result.verdicts[0].is_untested for result in (alone, followed)] == [True, True]


EARLIER: list[Data] = [
    {"drain": "w1"},
    {"update": "api", "image": "api:2"},
    {"update": "api", "image": "api:2", "deploy": {"update_config": {"order": "start-first"}}},
    {"scale": "api", "replicas": 1},
    {"scale": "api", "replicas": 3},
    {"stop_engine": "w1", "for": "1m"},
    {"partition": "w1", "for": "1m"},
    {"freeze": "w1", "for": "1m"},
    {"crash": "w1"},
]
LATER: list[Data] = [
    {"crash": "w1"},
    {"kill": "api.2"},
    {"kill": "api.1"},
    {"crash": "w2"},
    {"crash": "m1"},
    {"stop_engine": "w1"},
    {"partition": "w1"},
]
CONDITIONS: list[Data] = [
    {"service": "api", "running": 2},
    {"service": "api", "serving": 2},
    {"service": "api", "tasks": 2, "state": "running"},
    {"service": "api", "running": 1, "nodes": "workers", "per": "node"},
    {"node": "w1", "running": 1},
    {"node": "w1", "state": "ready"},
]


def slow_verdicts(earlier: Data, later: list[Data], expect: list[Data]) -> list[Verdict]:
    """Run a service whose containers stop and start slowly, so that an entry takes effect with a delay."""
    deploy = {"replicas": 2, "placement": {"constraints": ["node.role == worker"]}}
    data = {
        "cluster": {"managers": 1, "workers": 2},
        "services": {"api": {"image": "api:1", "deploy": deploy, "x-sim": {"stop": "8s", "start": "20s"}}},
        "timeline": [{"at": "steady + 5s", "name": "first", **earlier}, *later],
        "expect": [each | {"after": "first"} for each in expect],
    }
    return list(runbooks.run(data, duration="3m").verdicts[: len(expect)])


@pytest.mark.parametrize("earlier", EARLIER, ids=str)
@pytest.mark.parametrize("later", nightly.first(2, LATER), ids=str)
@pytest.mark.parametrize("wait", nightly.first(1, ["6s", "10ms", "500ms", "9s", "25s"]))
def test_a_later_fault_does_not_excuse_what_an_earlier_entry_did(earlier: Data, later: Data, wait: str) -> None:
    expect = [condition | {"within": limit} for condition in CONDITIONS for limit in ("1s", "15s")]
    expect += [{"service": "api", key: "4s"} for key in ("restored_within", "reachable_within")]
    alone = slow_verdicts(earlier, [], expect)

    followed = slow_verdicts(earlier, [{"at": f"first + {wait}", **later}], expect)

    for before, after in zip(alone, followed, strict=True):
        assert before.state != "FAIL" or not after.passed, after  # none of these later faults repairs anything


@pytest.mark.parametrize(
    ("earlier", "condition", "state"),
    [
        ({"drain": "w1"}, {"service": "api", "running": 2}, "UNKNOWN"),
        ({"drain": "m1"}, {"service": "api", "running": 2}, "PASS"),
        ({"drain": "w1"}, {"node": "w2", "running": "1.."}, "PASS"),
        ({"scale": "api", "replicas": 1}, {"service": "api", "serving": "1.."}, "PASS"),
        (EARLIER[2], {"service": "api", "running": "2.."}, "PASS"),
        ({"partition": "w1", "for": "1m"}, {"node": "w1", "state": "ready"}, "UNKNOWN"),
        ({"partition": "w1", "for": "7s"}, {"node": "w1", "state": "ready"}, "PASS"),
    ],
)
def test_only_work_that_would_break_the_condition_is_hidden(earlier: Data, condition: Data, state: str) -> None:
    expect = [condition | {"within": "4s", "nothing_happens": True}]

    [verdict] = slow_verdicts(earlier, [{"at": "first + 6s", "crash": "workers"}], expect)

    assert verdict.state == state, verdict


def test_a_kill_that_cures_a_hung_container_passes() -> None:
    hang, expect = {"unhealthy": "api.1"}, [{"service": "api", "serving": 2, "within": "1m"}]

    assert slow_verdicts(hang, [], expect)[0].state == "FAIL"
    assert slow_verdicts(hang, [{"at": "first + 6s", "kill": "api.1"}], expect)[0].passed


BROKEN_RELEASE = {"update": "api", "image": "api:2", "x-sim": {"fail": "start"}}
CRASHING_RELEASE = {"update": "api", "image": "api:2", "x-sim": {"run": "70s", "exit": 1}}


@pytest.mark.parametrize(
    ("earlier", "later", "condition"),
    [
        (BROKEN_RELEASE, {"at": "first + 4s", "rollback": "api"}, {"update": "updating", "within": "2s"}),
        (EARLIER[1], {"at": "first + 4s", "crash": "m1"}, {"update": "updating", "within": "2s"}),
        (CRASHING_RELEASE, {"at": "first + 70s", "crash": "workers"}, {"running": 2, "within": "65s"}),
        (EARLIER[4], {"at": "first + 9s", "crash": "m1"}, {"tasks": 1, "state": "starting", "within": "8s"}),
    ],
)
def test_a_later_entry_hides_the_answer_for_any_property(earlier: Data, later: Data, condition: Data) -> None:
    expect = [{"service": "api", **condition}]

    assert slow_verdicts(earlier, [], expect)[0].state == "FAIL"
    assert slow_verdicts(earlier, [later], expect)[0].state == "UNKNOWN"


def test_a_pass_says_so_if_no_repetition_is_left_to_check_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("swarmsim.runner.result.MAX_REPETITIONS", 0)
    expect = [{"service": "api", "running": "1..", "within": "4s", "nothing_happens": True}]

    [verdict] = slow_verdicts({"drain": "w1"}, [{"at": "first + 6s", "crash": "workers"}], expect)

    assert verdict.passed
    assert "not checked" in verdict.seen
