"""The Raft lab passes a correct solution and finds typical mistakes."""

import json
import re
from itertools import islice, permutations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.lab import raft_progress, raft_rules, raft_run
from swarmsim.lab.check import MAX_SHRINK_ATTEMPTS, StageJob, check_stage
from swarmsim.lab.raft import Command
from swarmsim.lab.raft_clients import LINEARIZABLE, Results
from swarmsim.lab.submission import EXCEPTION, INTERFACE, Submission
from . import bugs

STAGES = list(raft_run.LAB.stages)


def save(tmp_path, *replacement):
    path = tmp_path / "raft.py"
    path.write_text(bugs.source("raft", *replacement))
    return str(path)


def failures(file, stage):
    submission = Submission(file)
    for seed in range(1, raft_run.LAB.stages[stage] + 1):
        if failure := raft_run.run(submission, stage, raft_run.LAB.scenario(stage, seed), seed, False).failure:
            yield seed, failure


def first_failure(file, stage):
    return next(failures(file, stage))


@pytest.mark.parametrize("stage", STAGES)
@pytest.mark.parametrize("name", ["raft", "raft_second", "raft_third"])
def test_a_correct_solution_passes(name, stage):
    result = check_stage(StageJob("raft", str(bugs.solution(name)), stage, range(1, 5), explain=True))

    assert (result.state, result.passed, result.reasons) == ("PASS", 4, [])


@pytest.mark.slow
@pytest.mark.parametrize("entries", ["self.log[prev:]", "self.log[prev : prev + 1]"])
def test_follower_that_commits_its_whole_log_is_caught_with_any_batch_size(tmp_path, entries):
    source = bugs.source("raft_second", "leader_commit, last)", "leader_commit, len(self.log))")
    (tmp_path / "raft.py").write_text(source.replace("self.log[prev:]", entries))

    first_failures = islice(failures(str(tmp_path / "raft.py"), "replication"), 5)

    assert [failure.rule for _, failure in first_failures] == [raft_rules.FOLLOWER_COMMIT] * 5


@pytest.mark.slow
@pytest.mark.parametrize("bug", bugs.RAFT)
def test_the_default_check_finds_a_typical_bug_with_few_actions(tmp_path, bug):
    stage, *replacement = bugs.RAFT[bug]
    file, rule = save(tmp_path, *replacement), bugs.rule_of(bugs.TABLE["raft"][bug])
    seeds = islice(failures(file, stage), MAX_SHRINK_ATTEMPTS)  # the check shrinks as many, and shows the smallest
    most = bugs.TABLE["raft"][bug].get("actions", 6)

    results = (check_stage(StageJob("raft", file, stage, [seed], explain=True)) for seed, _ in seeds)

    assert any(result.reasons[0] == rule and len(result.scenario["timeline"]) <= most for result in results)


@pytest.mark.parametrize(
    ("stage", "right", "wrong", "rule"),
    [
        ("replication", "= [entry]", "= [Entry(entry.term, None)]", raft_rules.APPEND_NEW),
        ("elections", 'saved.get("log", [])', "[Entry(0, None)]", INTERFACE),
        ("elections", "self.current_term += 1", "raise KeyboardInterrupt", EXCEPTION),
        ("key-value", "self.reply(command, result)", "pass", raft_progress.ANSWERED),
        ("key-value", "self.reply(command, result)", "self.reply(command, command.value)", LINEARIZABLE),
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


@settings(derandomize=True, max_examples=150, deadline=None)
@given(st.data())
def test_the_prefix_check_agrees_with_a_search_over_all_orders(data):
    commands = [Command(f"c{i}", 1, "append" if value else "get", "x", value) for i, value in enumerate(["a", "b", ""])]
    steps = data.draw(st.permutations(commands * 2))[: data.draw(st.integers(4, 6))]
    results, calls, problems = Results(), {}, []

    for time, command in enumerate(steps):
        if command in calls:
            result = data.draw(st.sampled_from(["", "a", "b", "ab", "ba", "aa"]))
            calls[command] = (*calls[command][:2], time, result)
            problems.append(results.check_result(command, result))
        else:
            calls[command] = (command, time, None, None)
            results.on_request(command)

    assert is_linearizable(list(calls.values())) == (not any(problems))
