"""Reports give causes as phrases, write durations in one way, and do not repeat equal rows."""

import re

import pytest

import swarmsim
from swarmsim.analysis.checks.uptime_summary import CIRCUMSTANCES, describe_cause
from swarmsim.analysis.history import down_causes, first_causes
from swarmsim.analysis.history.missing import outage_phases
from swarmsim.analysis.report.uptimes import uptime_lines
from swarmsim.text import format_exact, format_range, format_rough
from swarmsim.tools.sweep.formatting import format_time


def history_of(services, timeline, duration):
    cluster = {"managers": 1, "workers": 2}
    scenario = swarmsim.Scenario(cluster=cluster, services=services, timeline=timeline, duration=duration)
    return swarmsim.run(scenario, gossip=False).history


def pinned(node):
    return {"image": "app:1", "deploy": {"placement": {"constraints": [f"node.hostname == {node}"]}}}


@pytest.mark.parametrize(
    ("verb", "deploy", "phrase"),
    [
        ("crash", {"replicas": 3}, "noticing that w1 was off"),
        ("partition", {"replicas": 3}, "noticing that a node was cut off"),
        ("crash", {"mode": "global"}, "waiting for a node that was off"),
    ],
)
def test_time_is_spent_noticing_a_lost_node_only_if_its_task_can_move(verb, deploy, phrase):
    history = history_of({"web": {"image": "web:1", "deploy": deploy}}, [{"at": "10s", verb: "w1"}], "60s")
    assert outage_phases(history, *history.worst_outage)[0].phrase == phrase


def test_every_circumstance_has_its_own_clause():
    documented = re.findall(r"(?m)^ *(\w[\w -]+?)  +\w", down_causes.__doc__ + first_causes.__doc__)
    assert set() < set(documented) <= set(CIRCUMSTANCES)
    assert len(set(CIRCUMSTANCES.values())) == len(CIRCUMSTANCES)


@pytest.mark.parametrize(
    ("code", "nodes", "clause"),
    [
        ("crash: one-node swarm", ["m1"], "the swarm's only node was off after `crash m1`"),
        ("drain", ["w1"], "a replica was missing after `drain w1`"),
        ("exited", [], "the last container exited"),
    ],
)
def test_a_cause_is_a_clause_with_its_entry(code, nodes, clause):
    assert describe_cause(code, nodes) == clause


@pytest.mark.parametrize("room", [None, 30])
def test_services_share_a_row_only_if_they_went_down_together(room):
    timeline = [{"at": "1h", "crash": "w1", "for": "2h"}, {"at": "4h", "crash": "w2", "for": "2h"}]
    history = history_of({"a": pinned("w1"), "b": pinned("w1"), "c": pinned("w2")}, timeline, "30d")
    lines = uptime_lines(history, room)
    assert sorted(line.split("  ")[0] for line in lines if "% uptime" in line) == ["(leader)", "a, b", "c"]
    assert sorted(re.findall(r"  (.*) down for", "\n".join(lines))) == ["a, b", "c"]


def test_a_shared_row_gives_the_longest_time_degraded_and_all_gives_each():
    several = pinned("w1")
    several["deploy"]["replicas"] = 3
    history = history_of({"a": pinned("w1"), "b": several}, [{"at": "1h", "crash": "w1", "for": "2h"}], "30d")
    degraded = format_rough(history.downtime["b"].total_degraded)
    assert re.fullmatch(f"a, b .* degraded for up to {degraded}", uptime_lines(history, 30)[0])
    assert any(re.fullmatch(f"b .* degraded for {degraded}", line) for line in uptime_lines(history))


def test_the_assumptions_stand_in_one_list():
    web = pinned("w1") | {"ports": ["80:80"]}
    history = history_of({"web": web, "other": pinned("w1")}, [{"at": "1h", "crash": "w1", "for": "2m"}], "1d")
    items = "\n".join(uptime_lines(history)).partition("Assumptions:")[2].split("\n  - ")[1:]
    assert [item.partition(".")[0] for item in items] == [
        "The uptime of port 80 ignores other",
        "A load balancer in front of the swarm is assumed to avoid dead nodes at once",
        "Only the failures that you gave are counted",
    ]


@pytest.mark.parametrize(("seconds", "text"), [(199.4, "199.4 s"), (725, "12 min 5 s"), (7380, "2 h 3 min")])
def test_reports_ranges_and_sweeps_write_a_duration_alike(seconds, text):
    us = round(seconds * 1e6)
    assert format_rough(us) == format_range([us]) == format_exact(us) == format_time(seconds) == text
    assert (format_time(seconds, "+"), format_time(-seconds, "+")) == (f"+{text}", f"-{text}")


def test_a_range_repeats_the_unit_only_from_ten_minutes_up():
    assert format_range([13_600_000, 16_100_000]) == "13.6–16.1 s"
    assert format_range([13_600_000, 7_200_000_000]) == "13.6 s–2 h"
