"""A report ends on a block that says what was expected, what happened instead, and why."""

from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

import swarmsim
from swarmsim.analysis.report.failures import find_failures
from swarmsim.analysis.report.page import full_lines, report_lines
from swarmsim.cli.app import main

Data = dict[str, Any]

LOST_QUORUM = """\
cluster: {managers: 3, workers: 2}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 4}}
timeline:
  - {at: 10s, crash: [m1, m2], for: 60s}
  - {at: 15s, crash: w1}
expect:
  - {service: web, restored_within: 25s}  # password: hunter2
"""
HEADLINE = "web was not restored within 25 s; it took 108.7 s"
CRASH = {"at": "10s", "crash": "w1"}
RESTORED = {"service": "web", "restored_within": "5s"}


def run(timeline: list[Data], *expect: Data, managers: int = 1, workers: int = 2, **web: Any) -> swarmsim.Result:
    nodes = {f"m{number + 1}": {"availability": "drain"} for number in range(managers) if workers}
    services = {"web": {"image": "web:1", "deploy": {"replicas": 2}} | web}
    cluster = {"managers": managers, "workers": workers, "nodes": nodes}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=timeline, expect=list(expect)))


def main_text(result: swarmsim.Result) -> str:
    return find_failures(result)[0].explanation.text


def report(result: swarmsim.Result) -> str:
    return "\n".join(line.text for line in report_lines(result))


@pytest.fixture
def lost_quorum(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.chdir(tmp_path)
    Path("q.yaml").write_text(LOST_QUORUM)
    return "q.yaml"


def test_the_last_15_lines_have_the_line_of_the_file_both_causes_and_the_command(lost_quorum: str) -> None:
    whole = report(swarmsim.run(lost_quorum))
    lines = whole.splitlines()[-15:]

    block = lines[lines.index(f"FAIL  {HEADLINE}") :]
    assert block[1:3] == ["  --> q.yaml:8", " 8 | - {service: web, restored_within: 25s}"]
    text = " ".join(" ".join(block).split())
    assert "web.3 and web.4 were lost at 10.0 s, because of `crash m1, m2`" in text
    assert "For 71.0 s there was no working leader;" in text
    assert "only 1 of 3 managers was working, which is no quorum." in text
    assert "web lacked replicas for 108.7 s" in whole
    assert block[-2] == "again: swarmsim run q.yaml --seed 1"
    assert "hunter2" not in text


def test_every_command_gives_the_same_headline(lost_quorum: str, capsys: pytest.CaptureFixture[str]) -> None:
    main(["test", lost_quorum, "worker-crash", "-j1", "--junit", "junit.xml"])
    tested = capsys.readouterr().out.splitlines()
    main(["why", lost_quorum, "web restored within 25s"])
    explained = capsys.readouterr().out.splitlines()
    result = swarmsim.run(lost_quorum)

    assert f"  FAIL  {HEADLINE}" in tested[-15:]
    assert tested[-3] == "  again: swarmsim run q.yaml --seed 1"
    assert f"FAIL: {HEADLINE}" in explained[-10:]
    assert [failure.get("message") for failure in ElementTree.parse("junit.xml").iter("failure")] == [HEADLINE]
    assert HEADLINE in repr(result)
    assert HEADLINE in result.html()


def test_all_adds_the_checks_that_passed_the_ties_and_dockers_tables() -> None:
    result = swarmsim.run("worker-crash")

    everything = "\n".join(line.text for line in full_lines(result))

    for text in ("PASS     convergence", " tied", "$ docker node ls", "outcome: recovered"):
        assert text in everything
        assert text not in report(result)


@pytest.mark.parametrize(
    ("timeline", "expect", "headline"),
    [
        (
            [CRASH],
            {"service": "web", "running": 3},
            "expected web to have 3 running containers at the end, but it had 2",
        ),
        (
            [CRASH],
            {"service": "web", "serving": "2..", "from": "5s"},
            "expected web to have at least 2 serving tasks from 5.0 s on, but it had 1",
        ),
        (
            [CRASH],
            {"node": "w1", "state": "down", "within": "5s", "after": "crash"},
            "expected w1 to be Down within 5 s, but it was Ready",
        ),
        ([CRASH], {"service": "web", "started": 2}, "expected 2 container starts of web, but there were 3"),
        (
            [{"at": "10s", "crash": "m1", "for": "5s"}],
            {"leader": "any", "from": "5s"},
            "expected a leader from 5.0 s on, but there was none",
        ),
        (
            [{"at": "10s", "crash": "m1", "for": "5s"}],
            {"leader_changes": 0},
            "expected 0 leader changes, but there was 1",
        ),
        ([], {"service": "web", "update": "completed"}, "but there was no update"),
        ([], {"violates": "raft safety"}, "expected the check `raft safety` to fail, but it passed"),
    ],
)
def test_the_headline_says_what_was_expected_and_what_happened(
    timeline: list[Data], expect: Data, headline: str
) -> None:
    assert find_failures(run(timeline, expect))[0].explanation.headline.endswith(headline)


@pytest.mark.parametrize(
    ("fault", "sentence"),
    [
        ({"crash": ["m1", "m2"]}, "Only 1 of 3 managers was working, which is no quorum."),
        ({"crash": "managers"}, "None of the 3 managers was working."),
        ({"disk": ["m1", "m2"], "is": "stalled"}, "Only 1 of 3 managers was working"),
        ({"partition": "managers", "peers": "managers"}, "No manager could reach a majority of the 3"),
        ({"crash": "m1"}, "The managers had a quorum, but had not elected a leader yet."),
    ],
)
def test_a_time_without_a_leader_says_whether_there_was_a_quorum(fault: Data, sentence: str) -> None:
    result = run([{"at": "10s", "for": "60s", **fault}], {"leader": "any", "restored_within": "3s"}, managers=3)

    assert sentence.lower() in main_text(result).lower()


def test_an_ordinary_recovery_names_only_its_longest_phase() -> None:
    text = main_text(run([CRASH], RESTORED))

    assert "the managers had not noticed that w1 was off." in text
    assert "restart delay" not in text


def test_a_single_node_is_not_said_to_wait_for_its_own_detection() -> None:
    text = main_text(run([{"at": "10s", "crash": "m1", "for": "60s"}], RESTORED, workers=0))

    assert "the swarm has no other node." in text
    assert "had not noticed" not in text


def test_a_hang_is_divided_between_the_health_check_and_the_stop() -> None:
    hang, check = {"at": "30s", "unhealthy": "web.1"}, {"test": ["CMD", "true"], "interval": "3s", "timeout": "1s"}

    slow_stop = main_text(run([hang], RESTORED, healthcheck=check, stop_grace_period="1m"))
    unkillable = main_text(run([{"at": "30s", "unkillable": "web.1", "for": "2m"}], RESTORED, healthcheck=check))

    assert "then Docker waited 60.0 s for it to stop (`stop_grace_period`)." in slow_stop
    assert "then the container survived SIGKILL." in unkillable
    assert "no health check stopped it." in main_text(run([hang], RESTORED))


def test_a_second_fault_that_takes_replicas_is_named() -> None:
    timeline = [
        {"at": "10s", "crash": "m1", "for": "2m"},
        {"at": "15s", "kill": "web.1"},
        {"at": "20s", "kill": "web.2"},
    ]

    assert "more were lost from 20.0 s on, because of `kill web.2`" in main_text(run(timeline, RESTORED))


def test_managers_that_come_back_locked_say_so() -> None:
    cluster = {"managers": 3, "swarm": {"autolock": True}}
    timeline = [{"at": "10s", "crash": "managers", "for": "20s"}]

    result = swarmsim.run(
        swarmsim.Scenario(cluster=cluster, timeline=timeline, expect=[{"leader": "any"}], duration="3m")
    )

    assert "needs to be unlocked" in main_text(result)


def test_the_cause_of_two_failures_is_stated_once_under_the_expectation() -> None:
    timeline = [{"at": "10s", "change_address": "m1"}, {"at": "50s", "kill": "web.1"}]

    text = report(run(timeline, RESTORED))

    assert text.count("\nFAIL  ") == text.count("`convergence` fails too") == 1
    assert text.count("no node was suitable") == 1
    assert text.index("\nFAIL  ") < text.index("web.1 was lost at 50.0 s, because of `kill web.1`")
    assert text.count("no suitable node") <= 3


def test_a_block_refers_to_another_only_if_both_are_about_the_same_outage() -> None:
    kills = [{"at": "10s", "kill": "web.1"}, {"at": "60s", "kill": "web.2"}]
    early, late = ({"service": "web", "running": 2, "from": since} for since in ("5s", "50s"))

    first, same, other = (failure.explanation.text for failure in find_failures(run(kills, RESTORED, early, late)))

    assert "The cause is the same as for `web restored within 5s`." in same
    assert ["restart delay" in text for text in (first, same, other)] == [True, False, True]


def test_many_failures_keep_the_report_short_and_are_counted() -> None:
    result = run([CRASH], *({"service": "web", "restored_within": f"{limit}s"} for limit in range(1, 15)))

    assert report(result).count("\nFAIL  ") == 8
    assert "--all lists 6 more verdicts" in report(result)
    assert "and 13 more" in report(result).splitlines()[-1]
    assert sum(line.text.startswith("FAIL  web was not restored") for line in full_lines(result)) == 14


def test_an_outage_that_a_removal_ends_says_so() -> None:
    text = main_text(run([CRASH, {"at": "18s", "remove": "web"}], RESTORED))

    assert "the outage ended only because web was removed." in text


def test_a_paused_update_is_named_but_not_a_rollback_after_the_deadline() -> None:
    update = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"run": "1s", "exit": 1}}

    text = main_text(run([update, {"at": "90s", "rollback": "web"}], RESTORED))

    assert "the update paused at " in text
    assert "`rollback web`" not in text


def test_every_node_that_failed_an_expectation_is_named() -> None:
    text = main_text(run([CRASH], {"node": "workers", "state": "down", "within": "5s", "after": "crash"}))

    assert text.startswith("expected w1 to be Down")
    assert "It also failed for w2." in text


def test_dockers_table_shows_the_deadline_although_the_service_recovers_later() -> None:
    timeline = [{"at": "5s", "drain": "w2"}, {"at": "10s", "crash": "w1", "for": "60s"}]

    result = run(timeline, {"service": "web", "restored_within": "40s", "from": "10s"})
    text = "\n".join(line.text for line in full_lines(result))

    table = text[text.rindex("$ docker service ps web") :].split("\n\n")[0]
    assert "at the deadline" in table
    assert "Pending" in table
    assert "# at the deadline" not in str(full_lines(run([CRASH], RESTORED)))  # no task has an error


def test_an_expectation_that_was_met_before_its_anchor_says_so() -> None:
    result = run([CRASH | {"for": "60s"}], {"service": "web", "restored_within": "5s", "after": "crash.end"})

    assert result.passed
    assert result.verdicts[0].seen.startswith("already back when the crash ended")
