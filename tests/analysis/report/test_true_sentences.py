"""A sentence about a run takes its facts from the data that decided the matter."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.conclusion import conclude
from swarmsim.analysis.report.page import report_lines

Keys = dict[str, Any]


def run(deploy: Keys, *timeline: Keys, expect: Keys | None = None, **cluster: Any) -> swarmsim.Result:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2} | cluster,
        services={"web": {"image": "web:1", "deploy": deploy}},
        timeline=list(timeline),
        expect=[{"service": "web"} | expect] if expect else [],
    )
    return swarmsim.run(scenario)


def test_each_node_gets_its_own_reason() -> None:
    placement = {"constraints": ["node.role == worker"], "max_replicas_per_node": 1}
    deploy = {"placement": placement, "resources": {"reservations": {"cpus": "2"}}}
    scale = {"at": "10s", "scale": "web", "replicas": 2}

    result = run(deploy, scale, expect={"running": 2}, defaults={"cpus": 8}, nodes={"w2": {"cpus": 1}})

    text = result.verdicts[0].explanation.text
    assert "w1 is at the limit of `max_replicas_per_node`, w2 is full" in text
    assert "at most 1 CPU is free on w2" in text


@pytest.mark.parametrize(
    ("crash_lasts", "named", "unnamed"),
    [(20, "drain: w1", "(crash)"), (100, "(crash)", "drain: w1")],
)
def test_a_wait_is_put_down_to_the_entry_that_ended_last(crash_lasts: int, named: str, unnamed: str) -> None:
    crash = {"at": "30s", "crash": "w1", "for": f"{crash_lasts}s"}
    pinned = {"placement": {"constraints": ["node.hostname == w1"]}}

    result = run(pinned, {"at": "10s", "drain": "w1"}, crash, {"at": "90s", "activate": "w1"})

    text = "\n".join(line.text for line in report_lines(result))
    assert named in text
    assert unnamed not in text


def test_a_condition_that_held_several_times_did_not_hold_only_once() -> None:
    update = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"run": "1s", "exit": 1}}

    result = run(
        {"restart_policy": {"max_attempts": 2}}, update, expect={"running": 1, "within": "2m", "after": "update"}
    )

    assert "that last held from" in conclude(result).answer


@pytest.mark.parametrize(("later", "ending"), [(9, "it had 1, and later 9"), (4, "it had 1")])
def test_a_range_that_is_left_in_both_directions_has_both_counts(later: int, ending: str) -> None:
    scales = ({"at": f"{20 * n}s", "scale": "web", "replicas": count} for n, count in enumerate((1, 3, later), 1))

    result = run({"replicas": 3}, *scales, expect={"running": "2..4", "from": "steady"})

    assert conclude(result).answer.endswith(ending)


def test_a_repeated_entry_is_answered_with_its_worst_time() -> None:
    crash = {"at": "10s", "crash": "node running web.1", "for": "40s", "every": "2m", "times": 3, "name": "cut"}
    on_workers = {"placement": {"constraints": ["node.role == worker"]}}

    result = run(on_workers, crash, expect={"running": 1, "within": "1m", "after": "cut"})

    *earlier, last = (outage.length for outage in result.history.downtime["web"].outages)
    assert max(earlier) > last + 100_000
    assert f"after {max(earlier) / 1e6:.1f} s" in conclude(result).answer


def test_the_verdicts_of_a_raft_only_cluster_have_milliseconds() -> None:
    expect = [{"event": "BecameCandidate", "from": "crash + 10ms", "until": "crash + 40ms"}, {"convergence": "120ms"}]
    keys = {"cluster": {"managers": 3, "raft": "textbook"}, "timeline": [{"at": "1s", "crash": "m1"}]}

    event, convergence, *_ = swarmsim.run(swarmsim.Scenario(**keys, expect=expect)).verdicts

    assert "from 1.010 s to 1.040 s" in event.seen
    assert "bound 0.120 s" in convergence.seen
