"""The output of `swarmsim run` (docs/running.md#what-run-prints): whole reports, then individual rules."""

import io
import re
from collections.abc import Callable
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.verdict import FAIL, PASS, UNKNOWN, Broken, Verdict
from swarmsim.analysis.report import page as report
from swarmsim.analysis.report import tables
from swarmsim.analysis.report.columns import WIDTH, short_names
from swarmsim.analysis.report.time_spent import round_phases
from swarmsim.api.states import Availability, IssuanceState, NodeRole, NodeState, UpdateState
from swarmsim.runner.result import Result
from swarmsim.trace import events as ev
from tests.analysis.report.story import Story, us
from tests.support.entries import fault_ended, fault_started, step_sent
from tests.support.rows import rows

Golden = Callable[[str, str], None]


def page(result: Result, **options: Any) -> str:
    out = io.StringIO()
    report.print_run(result, file=out, **options)
    return out.getvalue()


# ---- whole pages ------------------------------------------------------------------------------------------


def worker_crash() -> Result:
    """w1 crashes with two of seven containers. It is DOWN after 11 s, they are replaced, and it returns empty."""
    s = Story()
    s.scenario.name, s.scenario.question = "worker-crash", "are the replicas restored after a worker dies?"
    s.scenario.file = "scenarios/worker-crash.yaml"
    create = s.created("web", 7)
    for i, node in enumerate(["w1", "m1", "m2", "m3", "w2", "w3", "w1"], 1):
        s.up(3.0 + i / 100, f"web.{i}", node, create)
    s.steady(3.2)
    crash = s.crash(8.2, "w1", lasts=30)
    gone = [s.exits(8.2, name, "w1", crash) for name in ("web.1", "web.7")]
    down = s.down(19.3, "w1", 14.2, gone[0])
    for i, (name, to, tied) in enumerate([("web.1", "m2", 5), ("web.7", "w3", 4)]):
        s.task(19.305, name, "RUNNING", "w1", down, desired="SHUTDOWN")
        s.task(19.305, name, "NEW", cause=down, desired="READY", new=True)
        s.add(19.306, ev.RestartScheduled(f"{name}#1", f"{name}#2", name, us(5), "w1 is down"), down)
        why = "fewest tasks of the service, then fewest tasks"
        placed = s.add(19.37, ev.TaskPlaced(f"{name}#2", name, to, tied, 1, "", why), down)
        s.task(19.37, name, "ASSIGNED", to, placed, desired="READY")
        released = s.task(24.31, name, "READY", to, down)
        s.up(24.55 + i / 100, name, to, released)
    back = s.back(38.2, "w1", crash)
    ready = s.node(38.26, "w1", "READY", back)
    for name in ("web.1", "web.7"):
        s.task(38.4, name, "SHUTDOWN", "w1", ready, desired="SHUTDOWN", generation=1)
    s.verdicts = [
        Verdict("w1 down within 8s..17s after crash", PASS, "after 11.1 s, until w1 came back", 20),
        Verdict("convergence", PASS, "0.1 s after the last disturbance, bound 64.7 s", always=True),
        Verdict("raft safety", PASS, "always checked", always=True),
        Verdict("task transitions", PASS, "always checked", always=True),
        Verdict("timeline", PASS, "always checked", always=True),
    ]
    return s.end(60)


def no_leader() -> Result:
    """The leader and another manager crash. No election succeeds, a step is refused, and an entry does not fire."""
    s = Story(managers=3, workers=1)
    create = s.created("web", 4)
    for i, node in enumerate(["m1", "m2", "m3", "w1"], 1):
        s.up(2.0, f"web.{i}", node, create)
    s.steady(2.1)
    s.add(7.1, ev.DrawMade("crash", "target", "m1, m2"))
    crash = s.add(7.1, fault_started("crash", "crash", ("m1", "m2"), (), None, "process killed"))
    for name, node in (("web.1", "m1"), ("web.2", "m2")):
        s.add(7.1, ev.HostCrashed(node, "process"), crash)
        s.exits(7.1, name, node, crash)
    for term, at in ((3, 18.2), (4, 29.2), (5, 46.2), (6, 59.2)):
        s.add(at, ev.BecameCandidate("m3", term), crash)
    s.step(37.1, "scale", "web", "to 6", error="rpc error: code = Unknown desc = The swarm does not have a leader.")
    s.add(38.1, ev.EntryNotFired("second", "no leader at 38.1s"))
    s.verdicts = [
        Verdict("web running 4 within 60s after crash", FAIL, "2 from 7.1 s to the end", 14),
        Verdict("convergence", UNKNOWN, "the run ended 61.9 s after the last disturbance", details=("bound 213 s",)),
        Verdict("timeline", UNKNOWN, "`second` did not fire: no leader at 38.1s", 9, always=True),
        Verdict("raft safety", PASS, "always checked", always=True),
    ]
    return s.end(100)


def many_services() -> Result:
    """A stack of many services on nodes with long names; a container is killed; a fault hits before `steady`."""
    workers = [f"ip-10-0-1-{i}.ec2.internal" for i in range(30, 50)]
    s = Story(managers=["ip-10-0-1-10.ec2.internal"], workers=workers)
    s.scenario.harmless_remarks = ["secret key is external and is assumed to exist"]
    creates = [s.created(f"shop_s{i}", 2, answered=0.004 + i / 1000) for i in range(6)]

    def start(i: int) -> None:
        for slot in (1, 2):
            s.up(2.0 + i / 10, f"shop_s{i}.{slot}", workers[i + slot], creates[i])

    for i in range(4):
        start(i)
    cut = s.add(2.3, fault_started("cut", "partition", (workers[0],), (*s.managers, *workers[1:]), us(5), "in only"))
    for i in (4, 5):
        start(i)
    s.add(7.3, ev.FaultEnded("cut", "partition", (workers[0],)), cut)
    s.steady(7.4)
    kill = s.add(10, fault_started("kill", "kill", ("shop_s3.2",), (), None, "exit 137"))
    s.exits(10, "shop_s3.2", workers[5], kill, why="killed")
    failed = s.task(
        10.1, "shop_s3.2", "FAILED", workers[5], kill, error="task: non-zero exit (137)", desired="SHUTDOWN"
    )
    s.task(
        10.11, "shop_s3.2", "PENDING", cause=failed, new=True, error="no suitable node (max replicas per node limit)"
    )
    s.add(10.11, ev.RestartScheduled("shop_s3.2#1", "shop_s3.2#2", "shop_s3.2", us(5), "failed"), failed)
    explained = "no suitable node (max replicas per node limit)"
    s.add(10.2, ev.TaskNotPlaced("shop_s3.2#2", "shop_s3.2", explained), failed)
    s.verdicts = [Verdict("timeline", PASS, "always checked", always=True)]
    return s.end(20)


@pytest.mark.parametrize("story", [worker_crash, no_leader, many_services])
def test_report_matches_its_golden_file(story: Callable[[], Result], golden: Golden) -> None:
    """Read the golden file as an engineer on call would: is every line true and clear, is there no noise?"""
    text = page(story(), figure="out/x-1.svg")

    golden(f"{story.__name__}.txt", re.sub(r"digest \w{12}", "digest 0123456789ab", text))  # any new field changes it


@pytest.mark.parametrize("story", [worker_crash, no_leader, many_services])
def test_only_the_last_line_may_exceed_the_page_width(story: Callable[[], Result]) -> None:
    *lines, last = page(story()).splitlines()

    assert max(map(len, lines)) <= WIDTH
    assert len(last) < 200


def test_quiet_prints_only_verdicts_that_did_not_pass_and_the_footer() -> None:
    text = page(no_leader(), quiet=True)

    words = [line.split()[0] for line in text.splitlines() if line[:1].strip()]
    assert sorted(words[:-3]) == ["FAIL", "UNKNOWN", "UNKNOWN"]
    assert words[-3:] == ["digest", "again:", "FAIL:"]
    assert [line.split()[0] for line in page(worker_crash(), quiet=True).splitlines()] == [
        "digest",
        "again:",
        "PASS:",
    ]


def test_characters_that_the_terminal_cannot_encode_are_replaced() -> None:
    """An ASCII-only locale must not cause a crash or misalign the columns."""
    raw = io.BytesIO()
    out = io.TextIOWrapper(raw, encoding="ascii")
    report.print_run(worker_crash(), everything=True, file=out)
    out.flush()

    text = raw.getvalue().decode("ascii")
    assert " 8.200 s  5/7  |   |   |   x   |   |   FAULT         w1 loses power for 30 s" in text
    assert "runs create web: 7 x web:1" in text


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_colored_output_has_the_same_text_as_plain_output(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TERM", "xterm-256color")
    monkeypatch.delenv("NO_COLOR", raising=False)
    out = Terminal()
    report.print_run(worker_crash(), file=out)

    coloured = out.getvalue()
    assert "\x1b[" in coloured
    assert re.sub(r"\x1b\[[0-9;]*m", "", coloured) == page(worker_crash())


def test_no_color_is_respected(monkeypatch: pytest.MonkeyPatch) -> None:
    """no-color.org."""
    monkeypatch.setenv("NO_COLOR", "1")
    out = Terminal()
    report.print_run(worker_crash(), file=out)

    assert out.getvalue() == page(worker_crash())


def test_failed_verdict_is_printed_with_its_details_and_source_line() -> None:
    s = Story()
    s.verdicts = [
        Verdict("convergence", FAIL, "not 30.0 s after the start", 3, ("web.2: no task", "bound 64 s"), always=True),
        Verdict("raft safety", FAIL, "two leaders in term 4", always=True),
        Verdict("timeline", PASS, "always checked", always=True),
    ]
    text = page(s.end(1), everything=True)

    assert text[text.index("FAIL") :].splitlines()[:6] == [
        "FAIL     convergence    not 30.0 s after the start",
        "           web.2: no task",
        "           bound 64 s",
        "           scenarios/story.yaml:3",
        "FAIL     raft safety    two leaders in term 4",
        "PASS     timeline       always checked",
    ]


def test_verdict_with_a_long_name_has_its_message_on_a_separate_line() -> None:
    s = Story()
    s.verdicts = [Verdict("x" * 60, PASS, "after 3.0 s"), Verdict("short", PASS, "as well")]

    assert "PASS     " + "x" * 60 + "\n                  after 3.0 s\n" in page(s.end(1), everything=True)


@pytest.mark.parametrize(
    ("parts", "total", "expected"),
    [
        ([("detection", 11_143_000), ("delay", 5_004_000), ("start", 297_000)], 16_444_000, "11.1 5.0 0.3"),
        ([("a", 1_050_000), ("b", 1_050_000), ("c", 1_050_000)], 3_150_000, "1.1 1.0 1.0"),
        ([("a", 3_000_000), ("b", 20_000)], 3_020_000, "3.0"),
    ],
)
def test_phases_rounded_to_tenths_add_up_to_the_total(parts: list[tuple[str, int]], total: int, expected: str) -> None:
    assert " ".join(f"{length / 1e6:.1f}" for _, length in round_phases(parts, total)) == expected


# ---- timeline rows ----


def test_many_initial_services_share_one_line_and_a_few_get_one_each() -> None:
    few, many = Story(), Story()
    for name in ("a", "b"):
        few.created(name, 1)
    for i in range(9):
        many.created(f"s{i}", 1, answered=0.004 + i / 1000)

    assert rows(few.end(1))[1:5] == [
        "operator: runs create a: 1 × a:1",
        "  m1 answers in 7 ms",
        "operator: runs create b: 1 × b:1",
        "  m1 answers in 7 ms",
    ]
    assert rows(many.end(1))[1] == "operator: creates 9 services (s0, s1 and 7 more)"


def test_step_row_includes_its_answer() -> None:
    s = Story()
    s.step(1, "drain", "w1")
    s.step(2, "scale", "web", "to 6", error="rpc error: code = NotFound desc = service web not found")
    s.step(30, "remove", "web", took=20, error="context deadline exceeded")
    s.step(51, "remove_node", "w1, w2", error="Error response from daemon: node w1 not found\nand w2")
    s.add(60, step_sent("late", "pause", "w2", "", "m2"))

    assert rows(s.end(61))[1:-1] == [
        "operator: runs drain w1",
        "  m1 answers in 10 ms",
        "operator: runs scale web to 6",
        "API: m1 refuses scale web: service web not found",
        "operator: runs remove web",
        "API: m1 refuses remove web after 20.0 s: context deadline exceeded",
        "operator: runs remove_node w1, w2",
        "API: m1 refuses remove_node w1, w2: node w1 not found; and w2",
        "operator: runs pause w2 (late)",
        "  m2 does not answer",
    ]


def test_random_choices_are_printed_below_their_entry() -> None:
    s = Story()
    for what, value in (("at", "3.2s"), ("target", "w1"), ("for", "21.3s")):
        s.add(5, ev.DrawMade("crash", what, value))
    s.crash(5, "w1", lasts=21.3004)
    s.add(9, ev.DrawMade("second", "at", "1.7s"))
    s.add(9, ev.EntryNotFired("second", "no leader at 9s"))

    assert rows(s.end(10))[1:-1] == [
        "FAULT: w1 loses power for 21.3 s",
        "  chosen at random: at 3.2s, target w1, for 21.3s",
        "  starts before `steady`",
        "`second` is skipped: no leader at 9s",
        "  chosen at random: at 1.7s",
    ]


def test_only_events_with_one_cause_within_100_ms_share_a_line() -> None:
    s = Story(managers=1, workers=4)
    crash = s.crash(1, "w1")
    for at, name in ((12.0, "w1"), (12.09, "w2"), (12.3, "w3")):
        s.down(at, name, 14, crash)
    s.down(12.31, "w4", 14, 0)

    assert [row for row in rows(s.end(20)) if "DOWN" in row or "timeout" in row] == [
        "dispatcher: marks w1 and w2 DOWN, as their heartbeats have stopped",
        "  last heartbeat 14.0 s ago (random timeout 13.5 s to 16.5 s)",
        "dispatcher: marks w3 DOWN, as its heartbeats have stopped",
        "  last heartbeat 14.0 s ago (random timeout 13.5 s to 16.5 s)",
        "dispatcher: marks w4 DOWN, as its heartbeats have stopped",
        "  last heartbeat 14.0 s ago (random timeout 13.5 s to 16.5 s)",
    ]


def test_heartbeat_limit_follows_the_current_heartbeat_period() -> None:
    """`update_swarm` can change the period."""
    s = Story(managers=1, workers=2)
    s.down(12, "w1", 14, 0)
    s.add(20, ev.ClusterChanged(9, "c", "UPDATE", 1_000_000))
    s.down(40, "w2", 3, 0)

    assert [row for row in rows(s.end(50)) if "DOWN" in row or "timeout" in row] == [
        "dispatcher: marks w1 DOWN, as its heartbeats have stopped",
        "  last heartbeat 14.0 s ago (random timeout 13.5 s to 16.5 s)",
        "dispatcher: marks w2 DOWN, as its heartbeats have stopped",
        "  last heartbeat 3.0 s ago (random timeout 1.5 s to 4.5 s)",
    ]


def test_fault_on_a_server_that_is_not_yet_a_member_is_shown() -> None:
    """The server then gets a column."""
    scenario = swarmsim.Scenario(
        cluster={"managers": ["s1", "s2", "s3"], "only": "raft", "raft": {"spare": "s3"}},
        timeline=[{"at": "1s", "partition": "s3", "for": "1s"}],
        duration="3s",
    )

    assert "FAULT: partition s3 from all others for 1 s" in rows(swarmsim.run(scenario))


def test_repeated_event_is_printed_once_and_then_counted() -> None:
    """In a crash loop, the first exit is printed in full and the others share one line."""
    s = Story(managers=1, workers=1)
    create = s.created("web", 1)
    for i in range(10):
        at = 1.0 + 6 * i
        s.task(at, "web.1", "ASSIGNED", "w1", create, new=True)
        started = s.runs(at, "web.1", "w1", create)
        s.exits(at + 1, "web.1", "w1", started, why="exited", code=3)

    assert [row for row in rows(s.end(60)) if "exits" in row] == [
        "container: web.1 exits with code 3",
        "  in between, container web.1 exits with code 3 (9 times)",
    ]


def test_election_row_has_the_voters_and_the_time_without_a_leader() -> None:
    s = Story(managers=3, workers=0)
    crash = s.crash(5, "m1")
    s.add(14, ev.BecameCandidate("m3", 3), crash)
    s.elected(17.5, "m2", 4, ["m2", "m3"], crash)

    assert [row for row in rows(s.end(20)) if "without a leader" in row or "votes" in row] == [
        "Raft: m3 asks for votes in term 3 but gets no majority: m1 is off; m2 does not answer",
        "Raft: m2 becomes leader in term 4 with the votes of m2 and m3",
        "  after 12.5 s without a leader",
    ]


def test_election_row_notes_that_a_cut_off_leader_still_acts_as_leader() -> None:
    s = Story(managers=3, workers=0)
    cut = s.add(5, fault_started("partition", "partition", ("m1",), ("m2", "m3"), None, ""))
    s.elected(17, "m2", 3, ["m2", "m3"], cut)
    s.add(25, ev.SteppedDown("m1", 2, "no quorum heard in an election timeout"), cut)

    assert rows(s.end(30))[1:-1] == [
        "FAULT: partition m1 from all others",
        "  m1 cannot reach the quorum; m2 and m3 keep the quorum",
        "  starts before `steady`",
        "Raft: m2 becomes leader in term 3 with the votes of m2 and m3",
        "  m1 still acts as leader",
        "Raft: m1 steps down as leader: it no longer hears from a majority",
    ]


def test_new_leader_waits_twice_as_long_for_a_node_that_has_not_registered() -> None:
    s = Story(managers=3, workers=1)
    crash = s.crash(5, "m1")
    s.elected(17, "m2", 3, ["m2", "m3"], crash)
    for name in ("m1", "m2", "m3", "w1"):
        s.node(17.01, name, "UNKNOWN", crash)
    for i, name in enumerate(("m2", "m3", "w1")):
        s.node(17.3 + i / 2, name, "READY")
    s.down(46.3, "m1", 29.2, crash)

    assert rows(s.end(60))[5:-1] == [
        "dispatcher: marks all 4 nodes UNKNOWN until they register with the new leader",
        "dispatcher: marks m2, m3 and w1 READY again (the last at 18.3 s)",
        "dispatcher: marks m1 DOWN, as it has not registered with the new leader",
        "  no contact with m2 for 29.2 s (random timeout 27 s to 33 s)",
    ]


def test_without_grace_the_limit_is_that_of_one_heartbeat() -> None:
    s = Story(managers=1, workers=2)
    s.down(6, "w1", 4.7, s.crash(2, "w1"))
    s.down(40, "w2", 14.7, s.crash(26, "w2"))

    assert [row for row in rows(s.end(60)) if "DOWN" in row or "timeout" in row] == [
        "dispatcher: marks w1 DOWN, as its heartbeats have stopped",
        "  last heartbeat 4.7 s ago (random timeout 4.5 s to 5.5 s)",
        "dispatcher: marks w2 DOWN, as its heartbeats have stopped",
        "  last heartbeat 14.7 s ago (random timeout 13.5 s to 16.5 s)",
    ]


# ---- rules that are off -----------------------------------------------------------------------------------------


def test_header_describes_each_disabled_rule_and_the_authors_expectation() -> None:
    s = Story(managers=3, workers=0)
    s.scenario.without = ("persist-vote", "unlevelled-batches")
    s.scenario.expectation = "m3 votes twice."

    assert [line.text for line in report.header_lines(s.end(1))][2:] == [
        "without persist-vote: a server that restarts must not vote a second time in the same term (Figure 2,",
        "  Persistent state)",
        "without unlevelled-batches: quirk: a batch of tasks moves to the next node only if that node is",
        "  strictly better, so load is not evened out (scheduler/scheduler.go scheduleNTasksOnNodes)",
        "expected: m3 votes twice.",
    ]


def test_violated_property_gets_a_row_at_the_time_of_the_violation() -> None:
    """Each property gets one row. The verdicts list any further violations."""
    s = Story(managers=3, workers=0)
    crash = s.crash(5, "m1")
    voted = s.add(16.9, ev.VoteGranted("m3", 3, "m2"), crash)
    s.elected(17, "m3", 3, ["m3", "m1"], crash)
    violations = [Broken(us(16.9), voted, "one vote a term", "m3 voted for m2 and for m3 in term 3")]
    violations += [Broken(us(at), voted + 1, "state machine safety", f"index {at} differs") for at in (18, 19, 20)]
    s.verdicts = [
        Verdict("raft safety", FAIL, violations[0].describe("raft safety"), always=True, broken=tuple(violations))
    ]

    assert rows(s.end(30))[-5:-1] == [
        "VIOLATION: one vote a term: m3 voted for m2 and for m3 in term 3",
        "Raft: m3 becomes leader in term 3 with the votes of m1 and m3",
        "  after 12.0 s without a leader",
        "VIOLATION: state machine safety: index 18 differs; 2 more listed below",
    ]


def test_surplus_containers_are_reported_with_their_nodes() -> None:
    """A partitioned node's containers keep running while their replacements start elsewhere."""
    s = Story()
    create = s.created("web", 1)
    s.up(1, "web.1", "w1", create)
    s.steady(1.1)
    cut = s.add(5, fault_started("partition", "partition", ("w1",), (*s.managers, "w2", "w3"), us(40), ""))
    down = s.down(18, "w1", 14, cut)
    s.task(18, "web.1", "RUNNING", "w1", down, desired="SHUTDOWN")
    s.task(18, "web.1", "ASSIGNED", "w2", down, new=True)
    s.up(24, "web.1", "w2", down)
    ended = s.add(45, ev.FaultEnded("partition", "partition", ("w1",)), cut)
    s.exits(45.6, "web.1", "w1", ended, why="stopped", generation=1)
    s.task(45.7, "web.1", "SHUTDOWN", "w1", ended, desired="SHUTDOWN", generation=1)

    assert rows(s.end(60), everything=False)[4:-1] == [
        "agent on w2: starts web.1",
        "  still running as well: the old web.1 on w1",
        "REPAIR: partition ends: w1 is reconnected",
        "agent on w1: stops web.1",
    ]


def test_unplaced_task_is_reported_once_per_explanation() -> None:
    s = Story()
    for at, text in ((1, "no suitable node (a)"), (2, "no suitable node (a)"), (3, "no suitable node (b)")):
        s.add(at, ev.TaskNotPlaced("web.1#1", "web.1", text))
        s.add(at, ev.TaskNotPlaced("web.2#1", "web.2", text))

    assert rows(s.end(5))[1:-1] == [
        "scheduler: cannot place web.1 and web.2: no suitable node (a)",
        "scheduler: cannot place web.1 and web.2: no suitable node (b)",
    ]


def test_many_placements_are_counted_by_node() -> None:
    s = Story(managers=1, workers=2)
    step = s.step(1, "scale", "web", "to 6")
    why = "fewest tasks of the service, then fewest tasks"
    for i, node in enumerate(["w1", "m1", "w2", "w1", "w2", "w1"], 1):
        s.add(1.02, ev.TaskPlaced(f"web.{i}#1", f"web.{i}", node, 3, 0, "", why), step)

    assert rows(s.end(5))[3:6] == [
        "scheduler: assigns 6 tasks of web to m1, w1 and w2",
        "  6 web tasks → m1 1, w1 3, w2 2",
        "  reason: fewest web tasks, 3 nodes tied",
    ]


def test_update_is_reported_by_the_tasks_that_run_the_new_spec() -> None:
    s = Story()
    create = s.created("web", 2)
    for i in (1, 2):
        s.up(1, f"web.{i}", f"w{i}", create)
    s.steady(1.1)
    step = s.step(5, "update", "web", "image web:2")
    s.service(5.01, "web", 2, step, action="UPDATE", update=UpdateState.UPDATING)
    for i in (1, 2):
        s.exits(5 + i, f"web.{i}", f"w{i}", step, why="stopped")
        s.task(5 + i, f"web.{i}", "ASSIGNED", f"w{i}", step, new=True)
        s.up(5.5 + i, f"web.{i}", f"w{i}", step)
    s.service(12, "web", 2, step, action="UPDATE", update=UpdateState.COMPLETED)

    assert rows(s.end(20))[4:-1] == [
        "operator: runs update web: image web:2",
        "  m1 answers in 10 ms",
        "agent on w1: stops web.1",
        "agent on w1: starts web.1 with the new spec: 1 of 2",
        "agent on w2: stops web.2",
        "agent on w2: starts web.2 with the new spec: 2 of 2",
        "orchestrator: completes the update of web",
    ]


def test_timeline_of_a_run_with_many_events_stays_short() -> None:
    """Forty services run on a node that crashes three times, so rows must be merged."""
    s = Story(managers=1, workers=2)
    for i in range(40):
        s.up(1 + i / 50, f"s{i}.1", "w1", s.created(f"s{i}", 1))
    s.steady(2)
    for round_ in range(3):
        at = 5.0 + 20 * round_
        crash = s.crash(at, "w1", lasts=5, entry=f"crash {round_ + 1}")
        for i in range(40):
            s.exits(at, f"s{i}.1", "w1", crash)
        back = s.back(at + 5, "w1", crash, entry=f"crash {round_ + 1}")
        for i in range(40):
            s.runs(at + 6 + i / 4, f"s{i}.1", "w1", back)

    texts = rows(s.end(70))
    assert len(texts) < 45
    assert "FAULT: w1 loses power for 5 s, which takes down s0.1, s1.1 and 38 more (crash 1)" in texts


def test_note_that_no_tasks_moved_back_names_only_nodes_that_were_unavailable() -> None:
    s = Story(managers=1, workers=3)
    create = s.created("web", 3)
    for i in (1, 2, 3):
        s.up(1, f"web.{i}", f"w{i}", create)
    s.steady(1.1)
    s.node(5, "w1", "READY", availability="DRAIN")
    s.node(6, "w2", "UNKNOWN")
    for i in (1, 2, 3):
        s.exits(7, f"web.{i}", f"w{i}", why="stopped")
    s.node(9, "w1", "READY")
    s.node(9, "w2", "READY")

    assert rows(s.end(10))[-1] == "the run ends; no tasks were moved back to w1"


def test_joins_role_changes_and_removals_of_nodes_are_reported() -> None:
    s = Story(managers=1, workers=1)
    join = s.step(5, "join", "w7", "as worker")
    s.add(5.01, created("w7", NodeState.UNKNOWN, NodeRole.WORKER, "CREATE"), join)
    s.add(5.1, created("w7", NodeState.READY, NodeRole.WORKER, "UPDATE"), join)
    s.add(8, created("w7", NodeState.READY, NodeRole.WORKER, "UPDATE")._replace(desired_role=NodeRole.MANAGER))
    s.add(9, created("w7", NodeState.READY, NodeRole.MANAGER, "UPDATE"))
    s.add(20, created("w7", NodeState.READY, NodeRole.MANAGER, "REMOVE"))

    assert rows(s.end(30))[1:-1] == [
        "operator: runs join w7: as worker",
        "  m1 answers in 10 ms",
        "CA: accepts the worker join token of w7",
        "dispatcher: marks w7 READY for the first time",
        "role manager: sets the role of w7 to MANAGER",
        "API: removes node w7",
    ]
    assert "w7" not in tables.node_ls(s.trace)


def created(name: str, state: NodeState, role: NodeRole, action: str) -> ev.NodeChanged:
    rest = (Availability.ACTIVE, role, role, IssuanceState.ISSUED, (), name, "", "", "")
    return ev.NodeChanged(1, name, name, action, state, "", *rest)


def test_crash_of_a_host_that_is_already_off_is_noted() -> None:
    s = Story()
    s.crash(5, "w1", entry="first")
    s.add(6, fault_started("second", "crash", ("w1",), (), None, "power off"))
    s.add(9, fault_ended("first", "crash", ("w1",)))

    assert [row for row in rows(s.end(10)) if row.startswith(("FAULT", "REPAIR"))] == [
        "FAULT: w1 loses power (first)",
        "FAULT: w1 loses power (second); already off",
        "REPAIR: crash (first) ends: w1 stays off because of another fault",
    ]


def test_global_service_does_not_recover_when_its_node_is_marked_down() -> None:
    s = Story(managers=1, workers=2)
    create = s.add(0, step_sent("", "create", "agent", "global × agent:1", "m1"))
    s.service(0, "agent", 0, create)
    for name in ("m1", "w1", "w2"):
        s.up(1, f"agent.{name}", name, create)
    s.steady(1.1)
    crash = s.crash(5, "w1")
    down = s.down(19, "w1", 14, s.exits(5, "agent.w1", "w1", crash))
    s.task(19.01, "agent.w1", "RUNNING", "w1", down, desired="SHUTDOWN")

    assert rows(s.end(30))[4:-1] == [
        "FAULT: w1 loses power, which takes down agent.w1",
        "  docker service ls: agent 3 of 3 (1 stale)",
        "dispatcher: marks w1 DOWN, as its heartbeats have stopped",
        "  last heartbeat 14.0 s ago (random timeout 13.5 s to 16.5 s)",
    ]


def test_removed_service_gets_no_docker_service_ls_note() -> None:
    """The service's tasks on a node that is off stay RUNNING in the store, and no command shows them."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2},
        services={"web": {"image": "nginx:1.27", "deploy": {"replicas": 3}}},
        timeline=[{"at": "10s", "crash": "w1", "for": "40s"}, {"at": "10s", "remove": "web"}],
    )

    assert "docker service ls" not in swarmsim.story(swarmsim.run(scenario, seed=1)).split("runs remove web")[1]


# ---- columns ----------------------------------------------------------------------------------------------


def heads(result: Result) -> list[str]:
    return next(line.text for line in report.full_lines(result) if "what happened" in line.text).split()[1:-3]


def test_managers_and_nodes_with_faults_get_columns_first() -> None:
    s = Story(managers=3, workers=37)
    s.crash(5, "w30")
    s.crash(6, "w17", entry="second")

    assert heads(s.end(10)) == ["m1", "m2", "m3", "w1", "w2", "w3", "w4", "w5", "w17", "w30", "+30"]


def test_long_host_names_lose_their_common_parts() -> None:
    assert short_names(["m1", "w1"]) == ["m1", "w1"]
    assert short_names(["ip-10-0-1-7.ec2.internal", "ip-10-0-1-23.ec2.internal"]) == ["…7", "…23"]
    assert short_names(["manager-a.example.org", "worker-b.example.org"]) == ["manager-a", "worker-b"]
    assert short_names(["a.first.example.org", "a.second.example.org"]) == ["node1", "node2"]


def test_cell_is_filled_on_a_change_and_blank_while_the_host_is_off() -> None:
    s = Story(managers=1, workers=2)
    create = s.created("web", 2)
    s.up(1, "web.1", "w1", create)
    s.up(1, "web.2", "w2", create)
    s.steady(1.1)
    crash = s.crash(5, "w1", lasts=20)
    s.exits(5, "web.1", "w1", crash)
    s.down(19, "w1", 14, crash)
    s.node(25.1, "w1", "READY", s.back(25, "w1", crash))
    lines = [line.text[: line.text_start].rstrip() for line in report.full_lines(s.end(30)) if line.text_start]

    assert lines == [
        " 0.000 s       L0   0   0",
        " 0.000 s       │   │   │",
        "               │   │   │",
        " 1.100 s  2/2  L0   1   1",
        " 5.000 s  1/2  │   ×   │",
        "               │       │",
        "19.000 s  1/2  │   D   │",
        "               │       │",
        "25.000 s  1/2  │   D0  │",
        "25.100 s  1/2  │    0  │",
        "30.000 s  1/2  L0   0   1",
    ]


def test_rejoined_host_has_only_the_role_of_its_new_node() -> None:
    """The host's old worker node goes DOWN later, which is not a role change."""
    timeline = [{"at": "10s", "leave": "w2"}, {"at": "20s", "join": "w2", "as": "manager"}]
    scenario = swarmsim.Scenario(cluster={"managers": 3, "workers": 2}, timeline=timeline)

    text = report.story(swarmsim.run(scenario, seed=1))

    assert "marks the old entry of w2 DOWN" in text
    assert "sets the role" not in text
