"""Each rule of the labs has a check, and a report leads to the line that broke it."""

import re
from pathlib import Path

import pytest

from swarmsim.lab import raft_rules, raft_run, reconciler_rules
from swarmsim.lab.check import StageJob, check_stage
from swarmsim.lab.raft_cluster import LabCluster
from swarmsim.lab.raft_scenarios import CYCLE, SNAPSHOT_CYCLE
from swarmsim.lab.raft_schedules import SCHEDULES
from swarmsim.lab.rules import Rule
from swarmsim.lab.submission import Submission
from tests.support import nightly
from . import bugs
from .test_raft_lab import failures, first_failure, save, save_with

#: A property of Figure 3, and a bug that breaks it once the rules of Figure 2 are ignored.
PROPERTIES = {
    "ELECTION_SAFETY": "half of the servers taken for a majority",
    "LOG_MATCHING": "previous term not compared",
    "COMPLETENESS": "longer log wins",
    "MACHINE_SAFETY": "conflicting entry kept",
}
FIRST_SEEDS = [1 + 7000 * i for i in range(nightly.size(2, 10))]


def report(file, stage):
    return check_stage(StageJob("raft", file, stage, [first_failure(file, stage)[0]], explain=True))


@pytest.mark.parametrize(("lab", "module"), [("raft", raft_rules), ("reconciler", reconciler_rules)])
def test_the_table_has_a_bug_for_every_rule(lab, module):
    rules = {name for name, rule in vars(module).items() if isinstance(rule, Rule)}

    assert rules - {row.get(key) for row in bugs.TABLE[lab].values() for key in ("rule", "warning")} <= set(PROPERTIES)


@pytest.mark.slow
@pytest.mark.parametrize("name", PROPERTIES)
def test_the_properties_of_figure_3_are_checked_on_their_own(tmp_path, monkeypatch, name):
    rule, fail = getattr(raft_rules, name), LabCluster.fail
    kept = (rule, raft_rules.ELECTED, raft_rules.APPLIED, raft_rules.FLOOD)  # the others end a stuck run
    monkeypatch.setattr(
        LabCluster, "fail", lambda self, broken, *more, **_: broken in kept and fail(self, broken, *more, ends_run=True)
    )
    stage, *replacement = bugs.RAFT[PROPERTIES[name]]
    submission = Submission(save(tmp_path, *replacement))

    runs = (raft_run.run(submission, stage, raft_run.scenario(stage, seed), seed, False) for seed in range(1, 201))

    assert any(run.failure and run.failure.rule == rule for run in runs)


@pytest.mark.parametrize("stage", raft_run.LAB.all_stages)
def test_any_range_of_seeds_plays_every_schedule_of_its_stage(stage):
    cycle = SNAPSHOT_CYCLE if stage == "snapshots" else CYCLE
    played = {raft_run.scenario(stage, seed).get("schedule") for seed in range(7001, 7001 + cycle)}

    assert played == {None} | {name for name, schedule in SCHEDULES.items() if stage in schedule.stages}


def broken_by_schedules(file, stage, first_seed, until=()):
    """Play each schedule of the stage once, and yield the rules that are broken."""
    submission = Submission(file)
    cycle = SNAPSHOT_CYCLE if stage == "snapshots" else CYCLE
    for seed in range(first_seed, first_seed + cycle):
        if "schedule" in (scenario := raft_run.scenario(stage, seed)):
            for failure in raft_run.run(submission, stage, scenario, seed, False, until).broken:
                yield failure.rule


@pytest.mark.parametrize("bug", nightly.sample(20, bugs.RAFT))
def test_the_schedules_alone_find_every_bug(tmp_path, bug):
    row = bugs.TABLE["raft"][bug]
    file, rule = save_with(tmp_path, bug), bugs.rule_of(row)

    for first_seed in FIRST_SEEDS:
        assert rule in broken_by_schedules(file, row["stage"], first_seed, {rule}), first_seed


WAITING_BY_INDEX = """

class Server(Server):
    def on_start(self, saved):
        super().on_start(saved)
        self.waiting = dict()

    def on_request(self, command):
        super().on_request(command)
        if self.role == "leader":
            self.waiting[len(self.log)] = command

    def execute(self, command):
        super().execute(command)
        waiting = self.waiting.pop(self.last_applied, None)
        if command and waiting and {condition}:
            self.reply(waiting, self.sessions[command.client][1])
"""


@pytest.mark.parametrize("has_no_op", [False, True])
@pytest.mark.parametrize(
    ("condition", "is_correct"),
    [
        ("True", False),
        ("self.role == 'leader'", False),
        ("waiting.number == command.number", False),
        ("waiting.client == command.client", False),
        ("waiting == command", True),
    ],
)
def test_a_waiting_client_must_not_get_the_result_of_another_entry(tmp_path, condition, is_correct, has_no_op):
    source = bugs.source("raft", "self.reply(command, result)", "pass") + WAITING_BY_INDEX.format(condition=condition)
    if has_no_op:
        source = source.replace(
            "peers, 0)", "peers, 0); self.log.append(Entry(self.current_term, None)); self.persist()"
        )
    (tmp_path / "raft.py").write_text(source)

    for first_seed in FIRST_SEEDS:
        first_broken = next(broken_by_schedules(str(tmp_path / "raft.py"), "key-value", first_seed), None)
        assert first_broken in ([None] if is_correct else [raft_rules.APPLY_FIRST, raft_rules.LINEARIZABLE]), first_seed


@pytest.mark.parametrize("stage", raft_run.LAB.stages)
@pytest.mark.parametrize("name", ["raft", "raft_second", "raft_third", "raft_snapshot"])
def test_a_correct_solution_breaks_no_rule_in_the_schedules(name, stage):
    assert list(broken_by_schedules(str(bugs.solution(name)), stage, 7001)) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "bug",
    [
        "match index kept from an earlier term",
        "stale append reply accepted",
        "old term committed by counting",
        "whole log confirmed",
    ],
)
def test_the_schedules_alone_find_a_bug_in_a_leader_that_hides_its_indexes(tmp_path, bug):
    stage, *replacement = bugs.RAFT[bug]
    source = re.sub(r'(self\.|")(match|next)_index', r"\1\2ed", bugs.source("raft", *replacement))
    (tmp_path / "raft.py").write_text(source)
    seeds = [seed for seed in range(1, CYCLE + 1) if "schedule" in raft_run.scenario(stage, seed)]

    result = check_stage(StageJob("raft", str(tmp_path / "raft.py"), stage, seeds, explain=False))

    assert result.reasons[0] in (raft_rules.COMMIT, raft_rules.OWN_TERM, raft_rules.REPLY_INDEX)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bug", "details", "line"),
    [
        ("match index kept from an earlier term", "have confirmed", "self.commit_index = index"),
        ("current term sent as the previous term", "with prev_log_term = ", "self.send(peer, AppendEntries("),
        ("vote not persisted", "voted_for", "self.voted_for = sender"),
        ("timer restarted by a former leader", "restarted its timer", 'self.set_timer("election"'),
    ],
)
def test_a_report_names_the_line_that_had_the_wrong_effect(tmp_path, bug, details, line):
    stage, *replacement = bugs.RAFT[bug]
    file = save(tmp_path, *replacement)

    result = report(file, stage)

    assert details in result.reasons[1]
    assert line in Path(file).read_text().splitlines()[result.line - 1]


@pytest.mark.slow
def test_an_exception_is_shown_after_the_rule_that_its_call_broke(tmp_path):
    right = "        if m.prev_log_index > len"
    wrong = "        self.commit_index = max(self.commit_index, m.leader_commit)\n"
    wrong += f"        self.term_at(self.commit_index)\n{right}"

    rule, _, call, *lines = report(save(tmp_path, right, wrong), "replication").reasons

    assert rule == raft_rules.FOLLOWER_COMMIT
    assert "AppendEntries(term=" in call
    assert lines[2].startswith("then your code raised IndexError")
    assert re.findall(r"py:\d+ in (\w+)", "".join(lines)) == ["on_message", "append"] * 2 + ["term_at"]


def test_the_order_of_a_loop_over_the_peers_does_not_change_a_run(tmp_path):
    logs = []
    for peers in ("self.peers", "self.peers[::-1]"):
        (tmp_path / "raft.py").write_text(bugs.source("raft").replace("in self.peers:", f"in {peers}:"))
        logs.append(check_stage(StageJob("raft", str(tmp_path / "raft.py"), "elections", [2], True, watch=True)).log)

    assert logs[0] == logs[1] != ""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replacement", "cause"),
    [
        (bugs.RAFT["retry not answered"][1:], "a retry needs an answer too"),
        (("self.log.append(", "command in [e.command for e in self.log] or self.log.append("), "entry of its own term"),
    ],
)
def test_a_missing_answer_is_explained_by_where_its_command_is(tmp_path, replacement, cause):
    assert any(cause in failure.details for _, failure in failures(save(tmp_path, *replacement), "key-value"))


DELAYED_REPLIES = """

class Server(Server):
    queue = ()

    def send(self, to, message):
        if isinstance(message, RequestVote | AppendEntries):
            return super().send(to, message)
        if not self.queue:
            self.set_timer("flush", 40)
        self.queue += ((to, message),)

    def on_timer(self, name):
        for to, message in vars(self).pop("queue", ()):
            super().send(to, message)
        super().on_timer(name)
"""


@pytest.mark.slow
@pytest.mark.parametrize("bug", [None, "longer log wins", "vote not recorded", "whole log confirmed"])
def test_replies_may_be_put_off_but_are_still_judged(tmp_path, bug):
    (tmp_path / "raft.py").write_text(bugs.source("raft", *(bugs.RAFT[bug][1:] if bug else ())) + DELAYED_REPLIES)

    result = check_stage(StageJob("raft", str(tmp_path / "raft.py"), "replication", range(1, 49), explain=False))

    assert result.state == ("FAIL" if bug else "PASS")


def test_missing_code_marks_the_handler_and_not_one_of_its_lines(tmp_path):
    file = save(tmp_path, "{}, {}\n        self.restart_timer()", "{}, {}")

    assert "def on_start" in Path(file).read_text().splitlines()[report(file, "elections").line - 1]
