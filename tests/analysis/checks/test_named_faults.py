"""A verdict names the faults and nodes that matter to it, and no others."""

from typing import Any

import pytest

import swarmsim

Data = dict[str, Any]

GLOBAL = {"mode": "global"}
LARGE = {"resources": {"reservations": {"memory": "6G"}}}
TOO_LARGE = {"resources": {"reservations": {"memory": "100G"}}}
CLIENT = {"at": "10s", "request": "web", "rate": "20/s", "to": "m1", "for": "10s"}
LOSS = {"loss": "w1", "share": "99%"}


def run(deploy: Data, timeline: list[Data], expect: Data, **keys: Any) -> swarmsim.Result:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}},
        services={"web": {"image": "web:1", "ports": ["80:80"], "deploy": deploy}},
        timeline=timeline,
        expect=[expect if "node" in expect else {"service": "web", **expect}],
        **keys,
    )
    return swarmsim.run(scenario, seed=1)


def failure(deploy: Data, timeline: list[Data], expect: Data, **keys: Any) -> str:
    verdict = run(deploy, timeline, expect, **keys).verdicts[0]
    assert verdict.state == "FAIL"
    return verdict.seen


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "has_caveat"),
    [
        (LOSS, True),
        (LOSS | {"direction": "out"}, True),
        ({"delay": "m1", "by": "2s"}, True),
        ({"reorder": "w1", "share": "50%", "by": "1s"}, True),
        ({"duplicate": "w1", "share": "50%"}, True),
        (LOSS | {"peers": "w2"}, False),
        (LOSS | {"at": "8s"}, False),
        (LOSS | {"at": "21s"}, False),
    ],
    ids=str,
)
def test_requests_that_cross_a_fault_which_they_ignore_get_a_caveat(fault: Data, has_caveat: bool) -> None:
    result = run(GLOBAL, [CLIENT, {"at": "12s", "for": "2s", **fault}], {"lost": 0}, strict=has_caveat)
    result = result.as_if_tested()  # a fault outside the client's period tests nothing

    assert result.verdicts[0].passed
    assert (f"does not apply `{next(iter(fault))} " in result.verdicts[0].caveat) == has_caveat
    assert result.passed != has_caveat


def test_too_few_lost_requests_name_the_fault_that_was_ignored() -> None:
    assert "does not apply `loss w1`" in failure(GLOBAL, [CLIENT, {"at": "12s", "for": "2s", **LOSS}], {"lost": "1.."})


@pytest.mark.slow
@pytest.mark.parametrize("count", ["running", "serving"])
@pytest.mark.parametrize("places", [{"nodes": "w3"}, {"nodes": "workers", "per": "node"}], ids=str)
@pytest.mark.parametrize("deploy", [GLOBAL, {"replicas": 3, "placement": {"max_replicas_per_node": 1}}], ids=str)
def test_a_place_that_lacks_a_replica_has_the_causes_of_the_outage(deploy: Data, places: Data, count: str) -> None:
    timeline = [{"at": "10s", "fail_tasks": "w3", "for": "2m"}, {"at": "20s", "crash": "w3", "for": "30s"}]

    seen = failure(deploy, timeline, {count: 1, **places, "within": "20s", "after": "crash.end"})

    assert "`crash w3`" in seen and "`fail_tasks w3" in seen


def test_an_outage_in_another_place_is_not_a_cause() -> None:
    timeline = [{"at": "10s", "crash": "w2"}, {"at": "40s", "drain": "w1"}]

    seen = failure(GLOBAL, timeline, {"running": 1, "nodes": "w1"})

    assert "`drain w1`" in seen and "crash" not in seen


@pytest.mark.parametrize("verb", ["crash", "drain", "pause", "partition"])
def test_a_fault_is_not_blamed_for_a_task_that_did_not_fit_before(verb: str) -> None:
    seen = failure(TOO_LARGE, [{"at": "10s", verb: "w1"}], {"running": 1}, duration="90s")

    assert "reserves 100GiB" in seen and f"`{verb}" not in seen


def test_a_fault_is_not_blamed_for_a_later_task_that_is_too_large_for_its_node() -> None:
    timeline: list[Data] = [{"at": "10s", "crash": "w1"}, {"at": "40s", "scale": "web", "replicas": 1}]

    assert "`crash" not in failure(TOO_LARGE | {"replicas": 0}, timeline, {"running": 1})


def test_a_fault_is_blamed_for_a_task_that_would_have_fitted() -> None:
    timeline: list[Data] = [{"at": "10s", "crash": "w1"}, {"at": "40s", "scale": "web", "replicas": 3}]

    assert "fewer nodes were available due to `crash w1`" in failure(LARGE | {"replicas": 0}, timeline, {"running": 3})


@pytest.mark.slow
@pytest.mark.parametrize(
    "expect", [{"restored_within": "20s"}, {"node": "crash.target", "running": 1, "within": "20s"}], ids=str
)
def test_a_failed_repetition_names_its_nodes(expect: Data) -> None:
    timeline: list[Data] = [
        {"at": "10s", "crash": "workers", "parallel": 1, "every": "2m", "for": "10s"},
        {"at": "2m", "fail_tasks": "workers", "for": "1m", "times": 2, "every": "2m"},
    ]

    seen = failure(GLOBAL, timeline, expect | {"after": "crash.end"})

    assert "2 of 3 repetitions; this is the first, `crash-2`, which hit w2, and the other that failed hit w3." in seen


def test_a_failed_repetition_of_a_step_names_its_nodes() -> None:
    timeline = [{"at": "10s", "drain": "workers", "parallel": 1, "every": "1m"}]

    assert "`drain-3`, which hit w3" in failure({}, timeline, {"restored_within": "20s", "after": "drain"})
