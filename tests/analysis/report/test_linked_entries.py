"""An explanation names only entries that the trace links to the first violation, and says what its figures cover."""

import re
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.causes import outage_lines
from swarmsim.analysis.report.failures import find_failures
from swarmsim.analysis.report.page import report_lines

Data = dict[str, Any]

pytestmark = pytest.mark.slow

WEB = {"image": "web:1", "deploy": {"replicas": 5}}
GLOBAL = {"image": "web:1", "deploy": {"mode": "global"}}
LATER = [{"at": "70s", "freeze": "m2", "for": "2s"}, {"at": "75s", "pause": "w2"}]


def run(timeline: list[Data], *expect: Data, web: Data = WEB, managers: int = 3, seed: int = 1) -> swarmsim.Result:
    cluster = {"managers": managers, "workers": 2}
    scenario = swarmsim.Scenario(cluster=cluster, services={"web": web}, timeline=timeline, expect=list(expect))
    return swarmsim.run(scenario, seed=seed)


def explanation(result: swarmsim.Result) -> str:
    return find_failures(result)[0].explanation.text


def named_verbs(result: swarmsim.Result) -> set[str]:
    return set(re.findall(r"`(\w+)", explanation(result))) & {action.verb for action in result.history.entries.actions}


def report(result: swarmsim.Result) -> str:
    return " ".join(" ".join(line.text for line in report_lines(result)).split())


@pytest.mark.parametrize(
    ("culprit", "expect", "web"),
    [
        ({"partition": "w1"}, {"node": "w1", "state": "ready", "at": "80s"}, WEB),
        ({"crash": "w1"}, {"node": "w1", "state": "ready", "at": "end"}, WEB),
        ({"drain": "w1"}, {"node": "w1", "running": "1..", "at": "80s"}, WEB),
        ({"stop_engine": "w1", "for": "40s"}, {"node": "w1", "running": "1..", "at": "end"}, WEB),
        ({"drain": "w1"}, {"service": "web", "running": 5, "at": "end"}, GLOBAL),
        ({"crash": "m3"}, {"node": "m3", "reachability": "reachable", "at": "end"}, WEB),
        ({"partition": "leader", "for": "40s"}, {"leader": "any", "restored_within": "2s"}, WEB),
        ({"crash": "w1"}, {"service": "web", "restored_within": "2s"}, WEB),
    ],
)
def test_only_the_entry_that_broke_the_condition_is_named(culprit: Data, expect: Data, web: Data) -> None:
    result = run([{"at": "10s", **culprit}, *LATER], expect, web=web)

    assert named_verbs(result) == {next(iter(culprit))}


def test_an_entry_that_prolongs_an_outage_after_the_deadline_is_not_named() -> None:
    timeline = [{"at": "10s", "crash": "w1"}, {"at": "15s", "stop_engine": ["m1", "m2"], "for": "40s"}]

    assert named_verbs(run(timeline, {"service": "web", "restored_within": "2s"})) == {"crash"}
    assert named_verbs(run(timeline, {"service": "web", "restored_within": "20s"})) == {"crash", "stop_engine"}


def test_a_limitation_stands_under_the_first_failure_that_came_after_it() -> None:
    expect = [{"node": "w1", "role": "manager", "at": "5s"}, {"leader": "any", "at": "60s"}]

    early, late, *_ = find_failures(run([{"at": "10s", "crash": ["m1", "m2"]}], *expect))

    assert not early.findings
    assert [finding.name for finding in late.findings] == ["no-quorum"]


def test_the_message_describes_the_violation_whose_time_is_recorded() -> None:
    timeline = [{"at": "10s", "kill": "web.1"}, {"at": "40s", "crash": ["w1", "w2"]}]

    result = run(timeline, {"service": "web", "running": 5, "from": "steady"})

    verdict = find_failures(result)[0].verdict
    assert f"from {verdict.violations[0].at / 1e6:.1f} s to" in explanation(result)
    assert named_verbs(result) == {"kill"}


def test_failed_starts_after_a_rollback_have_the_error_of_the_old_image() -> None:
    deploy = {"replicas": 4, "update_config": {"parallelism": 4, "failure_action": "rollback"}}
    timeline = [
        {"at": "10s", "registry": "nodes", "is": "unreachable", "for": "200s"},
        {"at": "15s", "update": "web", "image": "hub.example.com/web:2"},
    ]
    expect = {"service": "web", "running": 4, "from": "steady"}

    result = run(timeline, expect, web={"image": "hub.example.com/web:1", "deploy": deploy})

    sentences = outage_lines(result.history, "web")
    assert set(re.findall(r"ended with `the registry of \S+web:(\d)", " ".join(" ".join(sentences).split()))) == {"1"}
    assert "starts the rollback" in report(result)


def test_each_figure_of_several_outages_says_what_it_covers() -> None:
    web = {"image": "web:1", "x-sim": {"run": "20s", "exit": 1}}

    result = run([{"at": "90s", "pause": "w2"}], {"service": "web", "restored_within": "2s"}, web=web, managers=1)

    assert "in the longest of 4 outages" in report(result)
    assert "was down 4 times" in report(result)


def test_a_replica_of_a_healthy_node_is_lost_because_the_node_registered_late() -> None:
    timeline = [{"at": "10s", "crash": ["m1", "m2"]}, {"at": "70s", "init_swarm": "m3", "force_new_cluster": True}]
    web = {"image": "web:1", "deploy": {"replicas": 2, "placement": {"constraints": ["node.role == worker"]}}}

    result = run(timeline, {"service": "web", "running": 2, "from": "steady"}, web=web, seed=3)

    assert re.search(r"because w\d registered too late", explanation(result))


def test_the_figures_of_a_first_start_that_never_ends_agree_with_the_timeline() -> None:
    web = {"image": "web:1", "deploy": {"replicas": 4, "placement": {"max_replicas_per_node": 1}}}

    result = run([], {"service": "web", "running": 4, "at": "30s"}, web=web, managers=1)

    assert "web lacked replicas for 30.0 s" in report(result)
    assert "was at 3/4 for" not in report(result)  # it had fewer at first
    assert "could not start at 0.1 s" in explanation(result)
