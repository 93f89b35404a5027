"""The Raft lab passes a correct solution and finds typical mistakes."""

import json
import re
from functools import partial
from itertools import islice, permutations
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.lab import check, raft_rules, raft_run
from swarmsim.lab.check import MAX_SHRINK_ATTEMPTS, StageJob, check_stage
from swarmsim.lab.raft import Command, RaftServer
from swarmsim.lab.raft_clients import Results
from swarmsim.lab.rubric import award_points, load_rubric
from swarmsim.lab.rules import EXCEPTION, INTERFACE, Severity
from swarmsim.lab.submission import Submission
from swarmsim.tools.explore.shrink import minimize
from tests.support import nightly
from . import bugs

STAGES = list(raft_run.LAB.stages)


def save(tmp_path, *replacement):
    path = tmp_path / "raft.py"
    path.write_text(bugs.source("raft", *replacement))
    return str(path)


def save_with(tmp_path, bug):
    (tmp_path / "raft.py").write_text(bugs.raft_with(bug))
    return str(tmp_path / "raft.py")


def with_other_names(source, suffix):
    """Rename every attribute that the handout does not require, including the optional ones."""
    required = {*dir(RaftServer), *RaftServer.__annotations__}
    for name in set(re.findall(r"self\.(\w+)", source)) - required:
        source = re.sub(rf"""(self\.|\bServer\.|def |self, ["']){name}\b""", rf"\g<1>{name}_{suffix}", source)
    return source


def seeds_that_break(file, row):
    submission, stage, rule = Submission(file), row["stage"], bugs.rule_of(row)
    for seed in range(row.get("first_seed", 1), raft_run.LAB.all_stages[stage] + 1):
        outcome = raft_run.run(submission, stage, raft_run.LAB.scenario(stage, seed), seed, False, {rule})
        if any(failure.rule is rule for failure in outcome.broken):
            yield seed


def failures(file, stage):
    submission = Submission(file)
    for seed in range(1, raft_run.LAB.all_stages[stage] + 1):
        if failure := raft_run.run(submission, stage, raft_run.LAB.scenario(stage, seed), seed, False).failure:
            yield seed, failure


def first_failure(file, stage):
    return next(failures(file, stage))


@pytest.mark.parametrize("stage", STAGES)
@pytest.mark.parametrize("name", ["raft", "raft_second", "raft_third", "raft_snapshot"])
def test_a_correct_solution_passes(name, stage):
    result = check_stage(StageJob("raft", str(bugs.solution(name)), stage, range(1, 5), explain=True))

    assert (result.state, result.passed, result.reasons, result.warnings) == ("PASS", 4, [], [])


@pytest.mark.slow
@pytest.mark.parametrize("entries", ["self.log[prev:]", "self.log[prev : prev + 1]"])
def test_follower_that_commits_its_whole_log_is_caught_with_any_batch_size(tmp_path, entries):
    source = bugs.source("raft_second", "leader_commit, last)", "leader_commit, len(self.log))")
    (tmp_path / "raft.py").write_text(source.replace("self.log[prev:]", entries))

    first_failures = list(islice(failures(str(tmp_path / "raft.py"), "replication"), 5))

    assert [failure.rule for _, failure in first_failures] == [raft_rules.FOLLOWER_COMMIT] * 5
    assert first_failures[0][0] <= 16


def minimize_until(actions, scenario, fails):
    """Shrink as the check does, but stop at this many actions. Going on takes most of the time, and never adds one."""

    def fails_while_too_long(candidate):
        nonlocal scenario
        if len(scenario["timeline"]) <= actions or not fails(candidate):
            return False
        scenario = candidate
        return True

    return minimize(scenario, fails_while_too_long)


@pytest.mark.slow
@pytest.mark.parametrize("bug", nightly.sample(6, bugs.RAFT))
def test_the_default_check_finds_a_typical_bug_with_few_actions(tmp_path, monkeypatch, bug):
    row = bugs.TABLE["raft"][bug]
    actions = row.get("actions", 6)
    monkeypatch.setattr(check, "minimize", partial(minimize_until, actions))
    file, stage, rule = save_with(tmp_path, bug), row["stage"], bugs.rule_of(row)
    if rule.severity is not Severity.WARNING:  # the verdict must not depend on the optional attributes
        Path(file).write_text(with_other_names(Path(file).read_text(), "renamed"))
    seeds = islice(seeds_that_break(file, row), MAX_SHRINK_ATTEMPTS)  # the check shows the smallest of as many

    results = (check_stage(StageJob("raft", file, stage, [seed], explain=True)) for seed in seeds)

    if rule.severity is Severity.WARNING:
        result = next(results)
        assert (result.state, result.warnings[0]) == ("PASS", f"warning: {rule}")
    else:
        assert any(rule == r.rule and len(r.scenario["timeline"]) <= actions for r in results)


@pytest.mark.slow
@pytest.mark.parametrize("bug", ["match index kept from an earlier term", "stale append reply accepted"])
def test_an_optional_attribute_points_at_the_cause_of_a_failure(tmp_path, bug):
    row = bugs.TABLE["raft"][bug]
    file = save_with(tmp_path, bug)
    seed = next(seeds_that_break(file, row))

    result = check_stage(StageJob("raft", file, row["stage"], [seed], explain=True))

    assert result.warnings[0] == f"warning: {getattr(raft_rules, row['warning'])}"
    assert any(re.match("a possible cause.*(match|next)_index", line) for line in result.reasons)


@pytest.mark.slow
@settings(derandomize=True, max_examples=nightly.size(3, 20), deadline=None)
@given(
    bug=st.sampled_from([bug for bug in bugs.RAFT if re.search("match index|stale append|commit", bug)]),
    suffix=st.from_regex(r"[a-z]{1,5}", fullmatch=True),
    first_seed=st.integers(1, 10_000),
)
def test_renaming_private_attributes_changes_neither_verdicts_nor_points(tmp_path_factory, bug, suffix, first_seed):
    file, source = tmp_path_factory.mktemp("lab") / "raft.py", bugs.raft_with(bug)
    stages = dict.fromkeys([bugs.RAFT[bug][0], "key-value"])
    grades = []
    for text in (source, with_other_names(source, suffix)):
        file.write_text(text)
        jobs = [StageJob("raft", str(file), stage, range(first_seed, first_seed + 3), False) for stage in stages]
        results = list(map(check_stage, jobs))
        award_points(results, load_rubric("raft"))
        grades.append([(result.state, result.passed, result.points, result.deductions) for result in results])

    assert "self.match_index[" not in text
    assert grades[0] == grades[1]


def test_an_optional_attribute_that_fails_does_not_change_the_verdict(tmp_path):
    source = with_other_names(bugs.source("raft"), "own") + "\n    match_index = property(lambda self: 1 / 0)\n"
    (tmp_path / "raft.py").write_text(source)

    assert (
        check_stage(StageJob("raft", str(tmp_path / "raft.py"), "replication", [1], True, watch=True)).state == "PASS"
    )


def test_a_solution_with_snapshots_passes_every_schedule():
    result = check_stage(StageJob("raft", str(bugs.solution("raft_snapshot")), "snapshots", range(17, 33), False))

    assert (result.passed, result.warnings) == (16, [])


def test_a_solution_without_snapshots_is_told_what_the_optional_stage_needs():
    result = check_stage(StageJob("raft", str(bugs.solution("raft")), "snapshots", [1], False))

    assert result.reasons[0] == INTERFACE
    assert "self.snapshot_index must be" in result.reasons[1]


@pytest.mark.slow
def test_a_wrong_result_after_a_restart_is_shown_with_what_on_start_was_given(tmp_path):
    source = bugs.source("raft", "self.sessions = {}, {}", 'self.sessions = {}, saved.get("sessions", {})')
    (tmp_path / "raft.py").write_text(source + "        self.save(sessions=self.sessions)\n")

    seed, failure = first_failure(str(tmp_path / "raft.py"), "key-value")
    result = check_stage(StageJob("raft", str(tmp_path / "raft.py"), "key-value", [seed], explain=True))

    assert failure.rule is raft_rules.LINEARIZABLE
    assert any(re.match(r"m\d had restarted at .*on_start\(.*'sessions': \{'c\d'", line) for line in result.reasons)


def test_state_in_another_module_does_not_count_as_saved(tmp_path, monkeypatch):
    monkeypatch.setattr(json, "disks", {}, raising=False)
    source = "import json\n" + bugs.source("raft").replace("self.save(", "json.disks[self.me] = dict(")
    restore = "        saved = json.disks.get(self.me, {}) if self.now else {}\n"
    (tmp_path / "raft.py").write_text(source.replace('        self.role = "f', restore + '        self.role = "f', 1))

    _, failure = first_failure(str(tmp_path / "raft.py"), "persistence")

    assert failure.rule is raft_rules.PERSISTENT
    assert "from the same disk" in failure.details


@pytest.mark.parametrize(
    ("stage", "right", "wrong", "rule"),
    [
        ("replication", "= [entry]", "= [Entry(entry.term, None)]", raft_rules.APPEND_NEW),
        ("elections", 'saved.get("log", [])', "[Entry(0, None)]", INTERFACE),
        ("elections", "self.current_term += 1", "raise KeyboardInterrupt", EXCEPTION),
        ("key-value", "self.reply(command, result)", "pass", raft_rules.ANSWERED),
        ("key-value", "self.reply(command, result)", "self.reply(command, command.value)", raft_rules.LINEARIZABLE),
    ],
)
def test_a_mistake_is_reported_under_its_rule(tmp_path, stage, right, wrong, rule):
    assert first_failure(save(tmp_path, right, wrong), stage)[1].rule == rule


@pytest.mark.parametrize(
    "variant",
    [
        ("self.peers, 0)", "self.peers, 0); self.log.append(Entry(self.current_term, None)); self.persist()"),
        ("m.match_index) + 1\n            self.replicate(sender)", "self.next_index[sender] - 2) + 1"),
        ("if m.match_index == self", "self.next_index[sender] = len(self.log) + 1\n        if m.match_index == self"),
    ],
    ids=["a no-op opens each term", "next index goes back by one for each heartbeat", "next index runs ahead"],
)
def test_other_correct_designs_pass(tmp_path, variant):
    result = check_stage(StageJob("raft", save(tmp_path, *variant), "key-value", range(1, 6), explain=False))

    assert result.reasons == []


def test_state_in_the_class_does_not_survive_a_crash(tmp_path):
    source = bugs.source("raft").replace("self.save(", "Server.disk = dict(")
    source = source.replace(
        '        self.role = "follower"\n', '        self.role, saved = "follower", getattr(Server, "disk", {})\n', 1
    )
    (tmp_path / "raft.py").write_text(source)

    assert first_failure(str(tmp_path / "raft.py"), "persistence")[1].rule == raft_rules.PERSISTENT


def test_the_animation_opens_at_the_mistake_with_the_students_servers(tmp_path):
    file = save(tmp_path, *bugs.RAFT["votes twice in a term"][1:])
    seed, _ = first_failure(file, "elections")

    result = check_stage(StageJob("raft", file, "elections", [seed], explain=True))

    data = json.loads(re.search(r'id="data">(.*?)</script>', result.page)[1])
    assert data["verdicts"][0]["link"] == f"#e={len(data['events']['at'])}"
    assert data["raft"]
    assert data["picture"]["highlight"] == [{"node": re.search(r"(m\d) voted for", result.reasons[1])[1]}]
    assert {"server", "timer", "message"} <= {row[0] for row in data["picture"]["recording"]["rows"]}
    assert "on_message('m" in result.log


def is_linearizable(calls):
    """Try every order. A call is (command, begin, end, result), and one without an end may or may not take effect."""
    for order in permutations(calls):
        values, value = [], ""
        for command, *_ in order:
            values.append(value := value + command.value)
        in_time = all(b[2] is None or b[2] > a[1] for i, a in enumerate(order) for b in order[i + 1 :])
        if in_time and all(call[2] is None or call[3] == seen for call, seen in zip(order, values, strict=True)):
            return True
    return False


@settings(derandomize=True, max_examples=300, deadline=None)
@given(st.data())
def test_the_prefix_check_agrees_with_a_search_over_all_orders(data):
    values = data.draw(st.sampled_from([("a", "b", ""), ("a", "a", ""), ("a", "a", "b"), ("a", "a", "", "")]))
    commands = [Command(f"c{i}", 1, "append" if value else "get", "x", value) for i, value in enumerate(values)]
    steps = data.draw(st.permutations(commands * 2))[: data.draw(st.integers(4, 2 * len(commands)))]
    results, calls, problems = Results(), {}, []

    for time, command in enumerate(steps):
        if command in calls:
            result = data.draw(st.sampled_from(["", "a", "b", "ab", "ba", "aa", "aab", "aba"]))
            calls[command] = (*calls[command][:2], time, result)
            problems.append(results.check_result(command, result))
        else:
            calls[command] = (command, time, None, None)
            results.on_request(command)

    assert is_linearizable(list(calls.values())) == (not any(problems))
