"""Points follow the rules that hold, and a teacher can change their weights."""

import json
import re
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.cli.app import main
from swarmsim.lab import raft_rules, reconciler_rules
from swarmsim.lab.check import BrokenRule, StageJob, StageResult, check_stage, lab_named
from swarmsim.lab.rubric import STAGE_POINTS, award_points, load_rubric
from swarmsim.lab.rules import EXCEPTION, Severity
from swarmsim.scenario.run_spec import RunSpec
from . import bugs

STAGES = list(lab_named("raft").all_stages)


def points(*rules_by_stage, obstacle_from=None, **weights):
    """Return the points of stages that break these rules."""
    results = []
    for number, (stage, rules) in enumerate(zip(STAGES, rules_by_stage, strict=False), 1):
        broken = [BrokenRule(rule, rule.group, 1, ["at 0 s"]) for rule in rules]
        obstacle = "stuck" if obstacle_from and number >= obstacle_from else ""
        results.append(StageResult(RunSpec("raft.py"), 1, stage=stage, runs=1, broken=broken, obstacle=obstacle))
    award_points(results, load_rubric("raft") | weights)
    return [result.points for result in results]


def grade(tmp_path, source, seeds=16):
    (tmp_path / "raft.py").write_text(source)
    jobs = [StageJob("raft", str(tmp_path / "raft.py"), stage, range(1, seeds + 1), False) for stage in STAGES[:4]]
    results = list(map(check_stage, jobs))
    award_points(results, load_rubric("raft"))
    return [result.points for result in results]


def test_a_group_is_charged_in_the_first_stage_that_breaks_it():
    assert points([], [raft_rules.UP_TO_DATE], [raft_rules.ONE_VOTE], [raft_rules.UP_TO_DATE]) == [25, 0, 25, 25]


def test_a_stage_pays_for_its_most_expensive_new_group_only():
    assert points([raft_rules.TIMEOUT, EXCEPTION], [raft_rules.TIMEOUT, raft_rules.ACCEPT]) == [5, 17]


def test_a_row_is_not_charged_on_top_of_the_one_that_includes_it():
    assert points([EXCEPTION], [raft_rules.COMMIT]) == [25, 0]
    assert points([raft_rules.TIMEOUT], [raft_rules.ELECTED]) == [25, 7]


def test_a_warning_costs_nothing():
    assert points([raft_rules.REFUSE], [raft_rules.MATCH_INDEX]) == [25, 25]


def test_a_stage_whose_work_is_never_done_earns_nothing():
    assert points([], [EXCEPTION], [EXCEPTION], obstacle_from=2) == [25, 0, 0]


def test_a_cost_above_the_points_of_its_stage_is_taken_from_the_others():
    assert points([], [raft_rules.COMMIT], [], **{"log-safety": 60}) == [15, 0, 0]


def rules_for_each_stage(*severities):
    rules = [rule for rule in raft_rules.RULES if rule.severity in severities]
    return st.lists(st.lists(st.sampled_from(rules), max_size=4), min_size=len(STAGES), max_size=len(STAGES))


@settings(derandomize=True, deadline=None)
@given(
    safe=rules_for_each_stage(Severity.WARNING, Severity.PROGRESS),
    unsafe=rules_for_each_stage(*Severity),
    rule=st.sampled_from([rule for rule in raft_rules.RULES if rule.severity is Severity.SAFETY]),
    stage=st.integers(0, len(STAGES) - 1),
)
def test_an_unsafe_solution_earns_less_than_any_safe_one_that_does_its_work(safe, unsafe, rule, stage):
    unsafe[stage].append(rule)

    assert sum(points(*unsafe)) < sum(points(*safe))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bug", "expected"),
    [
        ("former leader not answered", [25, 25, 25, 25]),
        ("match index lowered by a late reply", [25, 25, 25, 25]),
        ("heartbeats too frequent", [17, 25, 25, 25]),  # in every run
        ("vote not recorded", [0, 25, 25, 25]),  # in every run
        ("longer log wins", [25, 0, 25, 25]),  # in few runs
        ("only the leader applies", [25, 7, 25, 25]),
        ("term not restored", [25, 25, 0, 25]),
    ],
)
def test_one_mistake_is_charged_once_however_often_it_shows(tmp_path, bug, expected):
    assert grade(tmp_path, bugs.raft_with(bug)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("frequent", "first"), [("heartbeats too frequent", 17), ("vote not recorded", 0)])
def test_a_mistake_in_every_run_does_not_hide_a_rare_one(tmp_path, frequent, first):
    _, right, wrong = bugs.RAFT["stale append reply accepted"]

    assert grade(tmp_path, bugs.raft_with(frequent).replace(right, wrong)) == [first, 0, 25, 25]


@pytest.mark.parametrize("lab", ["raft", "reconciler"])
def test_the_handout_has_the_default_rubric(lab, tmp_path):
    main(["lab", "start", lab, str(tmp_path)])
    handout = (tmp_path / f"{lab}.md").read_text()

    costs = {name: int(cost) for name, cost in re.findall(r"^\| `([\w-]+)` \| (\d+) \|", handout, re.MULTILINE)}

    assert f"Each stage is worth {STAGE_POINTS} points" in handout
    assert dict.fromkeys(lab_named(lab).all_stages, STAGE_POINTS) | costs == load_rubric(lab)


def test_a_teacher_changes_the_weights_in_a_file(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("class").mkdir()
    Path("class/ada.py").write_text(bugs.raft_with("heartbeats too rare"))
    Path("rubric.yaml").write_text("elections: 10\nelection-progress: 2.5\n")

    main(
        ["lab", "grade", "raft", "class", "--stage", "1", "--seeds", "1", "--rubric", "rubric.yaml", "--json", "r.json"]
    )

    (stage,) = json.loads(Path("r.json").read_text())["submissions"][0]["stages"]
    assert (stage["points"], stage["max_points"], stage["broken"][0]["group"]) == (7.5, 10, "election-progress")
    assert f"elections: -2.5 for election-progress: {raft_rules.HEARTBEATS}, with seed 1" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("errors: 1\nsafety: 3\n", "rubric.yaml:2: .*safety.* is not a row of the rubric; the rows are elections"),
        ("errors: -5\n", "rubric.yaml:1: `errors` must be a number of points from 0"),
        ("errors: true\n", "rubric.yaml:1: `errors` must be a number"),
        ("- errors\n", "a rubric has lines such as"),
    ],
)
def test_a_mistake_in_a_rubric_is_named_with_its_line(tmp_path, monkeypatch, capsys, text, error):
    monkeypatch.chdir(tmp_path)
    Path("rubric.yaml").write_text(text)

    assert main(["lab", "check", str(bugs.solution("raft")), "--rubric", "rubric.yaml"]) == 2
    assert re.search(error, capsys.readouterr().err)


@pytest.mark.parametrize(("options", "count"), [([], 4), (["--stage", "all"], 5), (["--stage", "5"], 1)])
def test_the_optional_stage_is_checked_only_on_request(capsys, options, count):
    assert main(["lab", "check", str(bugs.solution("raft_snapshot")), "--seeds", "1", "-j", "1", *options]) == 0
    assert f"seed 1 passes in {count} of {count} stages" in capsys.readouterr().out


def test_the_report_explains_the_rule_that_a_teacher_has_made_the_most_expensive(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text(bugs.source("reconciler", *bugs.RECONCILER["dead node ignored"][1:]))
    Path("rubric.yaml").write_text("stop-safety: 1\navailability-safety: 1\n")

    main(["lab", "check", "mine.py", "--stage", "2", "--rubric", "rubric.yaml", "-j", "1"])

    report, _, deductions = capsys.readouterr().out.partition("with partial credit")
    assert "stop-safety costs nothing more" in deductions
    assert report.splitlines()[1].strip() == reconciler_rules.LOST_TASKS
