"""The command line: its output and exit codes. No user input may cause a traceback."""

import contextlib
import json
import os
import re
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from matplotlib.figure import Figure

import swarmsim
from swarmsim.cli import app
from swarmsim.scenario.faults.crash import Crash
from swarmsim.scenario.options.overrides import crash_entry

ROOT = Path(__file__).parents[2]
SMALL = """\
# Question: does it come up?
cluster: {managers: 1, workers: 1}
services:
  web: {image: "nginx:1.27", deploy: {replicas: 2}}
expect:
  - {service: web, running: REPLICAS}
"""
STACK = """\
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 4}
  db:
    image: postgres:16
"""


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "small.yaml").write_text(SMALL.replace("REPLICAS", "2"))
    (tmp_path / "wrong.yaml").write_text(SMALL.replace("REPLICAS", "3"))
    (tmp_path / "stack.yml").write_text(STACK)
    (tmp_path / "empty").mkdir()
    (tmp_path / "broken.yaml").write_text(SMALL.replace("expect:", "expct:"))
    return tmp_path


def lines_of(capsys: pytest.CaptureFixture[str]) -> list[str]:
    return capsys.readouterr().out.splitlines()


# ---- run -----------------------------------------------------------------------------------------------------


def test_a_passing_run_exits_0_and_prints_its_command(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    code = app.main(["run", "small.yaml", "--seed", "3", "--out", ""])

    out = lines_of(capsys)
    assert code == 0
    assert out[-2] == "again: swarmsim run small.yaml --seed 3"
    assert out[0] == "Does it come up?"


def test_a_failing_run_exits_1_and_prints_the_failed_check(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    code = app.main(["run", "wrong.yaml", "--out", "", "--quiet"])

    out = lines_of(capsys)
    assert code == 1
    assert any(line.startswith("FAIL: expected web to have 3 running containers") for line in out)


def test_an_input_error_exits_2_with_file_and_line(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    code = app.main(["run", "broken.yaml"])

    assert code == 2
    assert capsys.readouterr().err.startswith("broken.yaml:5: unknown key `expct`")


def test_a_bug_exits_3_and_prints_the_command_without_a_traceback(
    folder: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    from swarmsim.runner import run as runner

    monkeypatch.setattr(runner, "run", lambda *args, **kwargs: 1 / 0)

    code = app.main(["run", "small.yaml"])

    err = capsys.readouterr().err
    assert code == 3
    assert "a bug in swarmsim: ZeroDivisionError" in err
    assert "again: swarmsim run small.yaml" in err
    assert "Traceback" not in err


def test_a_bug_inside_the_simulation_is_reported_with_its_original_line(
    folder: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """SimPy re-raises a copy of a process's exception at the line that runs the simulation."""
    monkeypatch.setattr(Crash, "begin", lambda *args: 1 / 0)
    (folder / "crash.yaml").write_text((folder / "small.yaml").read_text() + "timeline: [{at: 1s, crash: w1}]\n")

    assert app.main(["run", "crash.yaml"]) == 3

    assert "ZeroDivisionError: division by zero at swarmsim/scenario/faults/base.py:" in capsys.readouterr().err


def test_ctrl_c_exits_130(folder: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    from swarmsim.runner import run as runner

    def interrupted(*args: object, **kwargs: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(runner, "run", interrupted)

    assert app.main(["run", "small.yaml"]) == 130


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["run"], "Missing argument 'FILE'"),
        (["run", "nowhere.yaml"], "nowhere.yaml: no such file"),
        (["run", "small.yaml", "--seed", "-1"], "Invalid value for '--seed'"),
        (["run", "small.yaml", "--seed", "many"], "Invalid value for '--seed'"),
        (["run", "small.yaml", "--sed", "1"], "No such option: --sed"),
        (["run", "small.yaml", "--crash", "w1"], "--crash: `w1` is not NODES@AT+FOR; for example, write w1@10s+30s"),
        (["run", "small.yaml", "--crash", "w9@10s"], "unknown node `w9`"),
        (
            ["run", "small.yaml", "--managers", "5"],
            "--managers is for stack files; in a scenario, use the `cluster` and `stack` keys",
        ),
        (["run", "stack.yml", "--label", "zone=a"], "--label: `zone=a` is not NODES:KEY=VALUE"),
        (["run", "stack.yml", "--label", "w9:zone=a"], "unknown node `w9`"),
        (["run", "stack.yml", "--env", "TAG:1"], "--env takes NAME=VALUE or NAME"),
        (["run", "stack.yml", "--managers", "0"], "managers"),
        (["run", "stack.yml", "--workers", "a,,b"], "--workers: `a,,b` is not a number or a list of names"),
        (["run", "stack.yml", "--label", "w1:zone=a", "--label", "w1:zone=b"], "w1 is given both zone=a and zone=b"),
        (
            ["run", "stack.yml", "--label", "w1..w2:zone=a", "--label", "w2:zone=b"],
            "w2 is given both zone=a and zone=b",
        ),
        (["run", "stack.yml", "--node", "w1:memry=1G"], "unknown property `memry`; did you mean `memory`?"),
        (["run", "stack.yml", "--node", "w1:cpus=many"], "--node: `many` is not a valid number of CPUs"),
        (["run", "stack.yml", "--nodes", "stack.yml"], "stack.yml: contains no nodes; write `cluster:`"),
        (["run", "stack.yml", "--env-file", "nowhere.env"], "nowhere.env: no such file"),
        (
            ["run", "small.yaml", "--without", "orphanin"],
            "--without: there is no rule `orphanin`; did you mean `orphaning`?",
        ),
        (
            ["run", "small.yaml", "--with", "xyzzy"],
            "--with: there is no rule `xyzzy`; `swarmsim list rules` shows them all",
        ),
        (["run", "small.yaml", "--with", "lease"], "--with: `lease` is already enabled; the file disables no rules"),
        (["run", "."], "is a folder"),
        (["test", "nowhere"], "nowhere: no such file or folder"),
        (["test", "small.yaml", "--seeds", "5..1"], "--seeds: `5..1` is in descending order; write 1..5"),
        (["test", "small.yaml", "--seeds", "x"], "--seeds: `x` is not a range of seeds; write 1..5, or 7"),
        (["test", "empty"], "nothing to run"),
        (["test", "small.yaml", "--env", "A=b"], "--env is for stack files"),
        (["new", "small.yaml"], "already exists and is not overwritten"),
        (["new", "mine.txt"], "write mine.txt.yaml"),
        (["list", "secrets"], "Invalid value for 'WHAT'"),
        (["explode"], "No such command 'explode'"),
        (["run", "small.yaml", "--trace", "small.yaml/x"], "small.yaml/x: cannot be written"),
        (["run", "small.yaml", "--trace", "."], ".: cannot be written: it is a folder"),
        (["run", "small.yaml", "--out", "stack.yml"], "stack.yml/small-1.svg: cannot be written"),
        (["test", "small.yaml", "--junit", "stack.yml/x"], "stack.yml/x: cannot be written"),
        (["test", "small.yaml", "--jobs", "0"], "Invalid value for '--jobs'"),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, list) else "",
)
def test_an_invalid_option_exits_2_with_one_clear_line(
    folder: Path, capsys: pytest.CaptureFixture[str], arguments: list[str], message: str
) -> None:
    code = app.main(arguments)

    err = capsys.readouterr().err
    assert code == 2
    assert message in err
    assert "Traceback" not in err
    assert len(err.strip().splitlines()) == 1


def test_an_unwritable_output_is_reported_before_the_run(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from swarmsim.runner import run as runner

    monkeypatch.setattr(runner, "run", lambda *args, **kwargs: 1 / 0)

    assert app.main(["run", "small.yaml", "--trace", "small.yaml/x"]) == 2
    assert app.main(["test", "small.yaml", "--junit", "."]) == 2


def test_the_trace_is_written_as_json_lines(folder: Path) -> None:
    app.main(["run", "small.yaml", "--out", "", "--quiet", "--trace", "deep/trace.jsonl"])

    events = [json.loads(line) for line in (folder / "deep" / "trace.jsonl").read_text().splitlines()]
    assert events[0]["ev"] == "SwarmReady"
    assert [e["seq"] for e in events] == list(range(1, len(events) + 1))
    assert all(e["cause"] < e["seq"] for e in events)


def test_why_prints_the_placement_of_a_task_before_the_report(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    app.main(["run", "small.yaml", "--out", "", "--quiet", "--why", "web.1"])

    out = capsys.readouterr().out.splitlines()
    at = out.index("placement:")
    assert " web.1 → " in out[at + 1]
    assert "of the service" in out[at + 2]
    assert out[-2] == "again: swarmsim run small.yaml --seed 1"


def test_the_recording_has_the_same_format_as_real_recordings(folder: Path) -> None:
    app.main(["run", "small.yaml", "--out", "", "--quiet", "--record", "rec.jsonl"])

    rows = [json.loads(line) for line in (folder / "rec.jsonl").read_text().splitlines()]
    assert rows[0] == {"t": 0.0, "ev": "start", "scenario": "small", "leader": "m1", "managers": 1, "workers": 1}
    assert rows[-1]["what"] == "end"
    assert {row["ev"] for row in rows} == {"start", "mark", "service", "task"}


def test_with_enables_a_rule_that_the_file_disables(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = str(ROOT / "scenarios" / "ablation" / "persist-vote.yaml")

    codes = [app.main(["run", file, "--out", ""]), app.main(["run", file, "--out", "", "--with", "persist-vote"])]

    off, on = capsys.readouterr().out.split("again: ")[:2]
    assert codes == [0, 1]
    assert "without persist-vote: a server that restarts must not vote a second time" in off
    assert "VIOLATION  election safety" in off
    assert "with persist-vote, which the file disables: a server that restarts" in on
    assert "VIOLATION" not in on
    assert "FAIL  expected the check `raft safety` to fail, but it passed" in on


def test_without_disables_a_rule_in_any_run(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["run", "small.yaml", "--out", "", "--without", "debounce", "--without", "lease"]) == 0

    out = lines_of(capsys)
    assert out[2].startswith("without debounce: ")
    assert out[-2] == "again: swarmsim run small.yaml --without debounce --without lease --seed 1"


def test_the_figure_is_written_to_the_out_folder(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    code = app.main(["run", "small.yaml", "--out", "figures"])

    assert code == 0
    assert (folder / "figures" / "small-1.svg").read_text().startswith("<?xml")
    assert "figure figures/small-1.svg" in " ".join(lines_of(capsys)[-3:])


def test_the_verdicts_are_printed_before_the_figure_is_drawn(
    folder: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    seen = []

    def draw(*arguments: object) -> Figure:
        seen.append(capsys.readouterr().out)
        return Figure()

    monkeypatch.setattr("swarmsim.cli.commands.run.usual_figure", draw)

    assert app.main(["run", "small.yaml"]) == 0

    assert seen[0].splitlines()[-2] == "again: swarmsim run small.yaml --seed 1"


# ---- run, with a stack file ------------------------------------------------------------------------------------


def test_a_stack_file_runs_on_a_default_cluster(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    code = app.main(["run", "stack.yml", "--crash", "w1@10s+30s", "--out", ""])

    out = "\n".join(lines_of(capsys))
    assert code == 0
    assert "3 managers, 3 workers" in out
    assert "w1 loses power for 30 s" in out
    assert out.splitlines()[-2] == "again: swarmsim run stack.yml --crash w1@10s+30s --seed 1"


def test_options_set_the_cluster_size_for_a_stack_file(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    code = app.main(["run", "stack.yml", "--managers", "1", "--workers", "2", "--out", ""])

    out = "\n".join(lines_of(capsys))
    assert code == 0
    assert "1 manager, 2 workers" in out
    assert "again: swarmsim run stack.yml --managers 1 --workers 2 --seed 1" in out


def test_options_supply_labels_variables_and_stand_ins(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "needy.yml").write_text(
        """\
services:
  web:
    image: nginx:${TAG:?a tag}
    env_file: missing.env
    deploy: {replicas: 2, placement: {constraints: [node.labels.zone == a]}}
"""
    )
    options = ["--label", "w1..w2:zone=a", "--env", "TAG=1.27", "--stand-in"]

    assert app.main(["run", "needy.yml", "--out", "", "--strict"]) == 2
    code = app.main(["run", "needy.yml", "--out", "", *options])

    out = lines_of(capsys)
    assert code == 0
    assert out[-2] == "again: swarmsim run needy.yml --label w1..w2:zone=a --env TAG=1.27 --stand-in --seed 1"


def test_the_deploy_option_redeploys_a_stack(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """The second file has another image and lacks one service, which `--prune` removes."""
    (folder / "two.yml").write_text("services: {web: {image: 'nginx:1'}, old: {image: redis}}")
    (folder / "two.v2.yml").write_text("services: {web: {image: 'nginx:2'}}")
    options = ["--deploy", "two.v2.yml@20s", "--prune", "--stack", "shop"]

    code = app.main(["run", "two.yml", "--out", "", *options])

    out = "\n".join(lines_of(capsys))
    assert code == 0
    assert "runs deploy shop: two.v2.yml, prune (deploy-1)" in out
    assert "Removing service shop_old" in out
    assert "Updating service shop_web" in out
    assert out.splitlines()[-2] == "again: swarmsim run two.yml --stack shop --deploy two.v2.yml@20s --prune --seed 1"


def test_an_override_file_is_merged_over_a_stack_file(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "over").mkdir()
    (folder / "over" / "more.yml").write_text("services: {web: {deploy: {replicas: 7}}}")

    code = app.main(["run", "stack.yml", "-c", "over/more.yml", "--out", ""])

    out = "\n".join(lines_of(capsys))
    assert code == 0
    assert "stack_web ×7" in out
    assert out.splitlines()[-2] == "again: swarmsim run stack.yml -c over/more.yml --seed 1"


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--deploy", "20s"], "--deploy: `20s` is not FILE@AT; for example, write shop.v2.yml@30s"),
        (["--deploy", "nope.yml@20s"], "--deploy: nope.yml: no such file"),
        (["--deploy", "stack.yml@soon"], "`at`"),
        (["--prune"], "--prune needs --deploy"),
        (["-c", "nope.yml"], "nope.yml: no such file"),
        (["--stack", "no name"], "`no name` is not a valid stack"),
    ],
)
def test_invalid_deploy_options_are_rejected(
    options: list[str], message: str, folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert app.main(["run", "stack.yml", "--out", "", *options]) == 2
    assert message in capsys.readouterr().err


def test_validate_accepts_variables_and_stand_ins(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "needy.yml").write_text("services: {a: {image: 'x:${TAG:?a tag}', env_file: missing.env}}")

    assert app.main(["validate", "needy.yml"]) == 2
    assert app.main(["validate", "needy.yml", "--env", "TAG=2", "--stand-in"]) == 0


@pytest.mark.parametrize(
    ("text", "entry"),
    [
        ("w1@10s", {"at": "10s", "crash": "w1"}),
        ("w1@10s+30s", {"at": "10s", "crash": "w1", "for": "30s"}),
        ("w1,w2@10s+30s", {"at": "10s", "crash": ["w1", "w2"], "for": "30s"}),
        ("leader@steady+5s+30s", {"at": "steady + 5s", "crash": "leader", "for": "30s"}),
        ("one of workers@steady+5s", {"at": "steady + 5s", "crash": "one of workers"}),
    ],
)
def test_the_crash_option_is_parsed_into_a_timeline_entry(text: str, entry: dict[str, object]) -> None:
    assert crash_entry(text) == entry


# ---- test ------------------------------------------------------------------------------------------------------


def test_the_test_command_runs_all_files_and_prints_a_summary(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Every valid file is run, and the exit code is the first of 3, 4, 2, 1 that occurred."""
    code = app.main(["test", ".", "--seeds", "1..2", "--junit", "out/junit.xml"])

    out = lines_of(capsys)
    assert code == 2
    assert any(re.match(r"small\.yaml +PASS +2 seeds", line) for line in out)
    assert any(re.match(r"wrong\.yaml +FAIL +seeds 1 and 2 \(2 of 2 runs\)", line) for line in out)
    assert any("again: swarmsim run wrong.yaml --seed 1" in line for line in out)
    assert any(re.match(r"broken\.yaml +ERROR +line 5: unknown key `expct`", line) for line in out)
    assert any(re.match(r"stack\.yml +PASS +2 seeds", line) for line in out)
    counts, answer, runs, _ = out[-1].split(" · ")
    assert counts == "FAIL: 2 passed, 1 failed, 1 in error"
    assert answer == "expected web to have 3 running containers at the end, but it had 2"
    assert runs.startswith("6 runs in ")
    assert out[-1].endswith("exit 2")
    junit = (folder / "out" / "junit.xml").read_text()
    assert 'tests="8" failures="2" errors="2"' in junit
    assert "again: swarmsim run wrong.yaml --seed 2</failure>" in junit


#: No node can have two values for one label.
CONTRADICTORY_PLACEMENT = "{placement: {constraints: ['node.labels.zone == ${ZONE:?}', node.labels.zone == b]}}"


def test_a_stack_file_that_does_not_come_up_fails_and_names_its_command(
    folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (folder / "down.yml").write_text(
        "services: {web: {image: nginx, deploy: PLACED}}".replace("PLACED", CONTRADICTORY_PLACEMENT)
    )

    assert app.main(["test", "down.yml", "--env", "ZONE=a"]) == 1

    out = "\n".join(lines_of(capsys))
    assert re.match(r"down\.yml +FAIL", out)
    again = re.search(r"again: swarmsim (.*)", out)
    assert again is not None
    assert app.main([*shlex.split(again[1]), "--out", ""]) == 1


def test_a_stack_file_deployed_by_a_scenario_is_skipped(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """On its own, the stack file lacks a variable that the scenario sets."""
    (folder / "both").mkdir()
    for name in ("first", "later"):
        (folder / "both" / f"{name}.yml").write_text("services: {web: {image: 'nginx:${TAG:?}'}}")
    scenario = "cluster: {managers: 1}\nstack: first.yml\nenv: {TAG: 1}\ntimeline: [{at: 9s, deploy: [later.yml]}]\n"
    (folder / "both" / "scenario.yaml").write_text(scenario)

    assert app.main(["test", "both"]) == 0

    out = lines_of(capsys)
    assert [line for line in out if line.startswith("skipped")] == [
        "skipped because a scenario deploys it: both/first.yml",
        "skipped because a scenario deploys it: both/later.yml",
    ]
    assert out[-1].startswith("PASS: 1 passed · 1 run in ")


def test_an_incomplete_stack_file_is_skipped_only_if_found_next_to_scenarios(
    folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Next to scenarios, the file may be an override. If it is named or is the only file, the user meant to test it."""
    (folder / "mixed").mkdir()
    (folder / "mixed" / "over.yml").write_text("services: {web: {deploy: {replicas: 2}}}")

    assert app.main(["test", "mixed"]) == 2
    (folder / "small.yaml").rename(folder / "mixed" / "small.yaml")
    assert app.main(["test", "mixed", "--junit", "junit.xml"]) == 0
    assert any(re.match(r"mixed/over\.yml +SKIPPED +cannot be deployed by itself: ", o) for o in lines_of(capsys))
    assert 'failures="0" errors="0" skipped="1"' in (folder / "junit.xml").read_text()
    assert app.main(["test", "mixed", "mixed/over.yml"]) == 2


def test_twice_repeats_each_first_seed_in_another_process(folder: Path) -> None:
    assert app.main(["test", "small.yaml", "--twice"]) == 0


def another_digest(spec: object, seed: int | None) -> str:
    """Simulate a second process whose run differs."""
    return "another digest"


def test_a_nondeterministic_run_exits_4(
    folder: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    from swarmsim.tools.suite import twice

    monkeypatch.setattr(twice, "digest_in_subprocess", another_digest)

    assert app.main(["test", "small.yaml", "--twice"]) == 4
    assert "  again: swarmsim test small.yaml --seeds 1 --twice" in lines_of(capsys)


@pytest.mark.parametrize(
    ("statement", "code", "message"),
    [
        ("sys.exit('no memory left')", 3, "failed: exit code 1: SystemExit: no memory left"),
        ("os.kill(os.getpid(), 9)", 3, "failed: exit code -9: it printed nothing"),
        ("os.remove('small.yaml')", 2, "failed: no such file"),
    ],
    ids=["does not start", "is killed", "finds no file"],
)
def test_a_failed_second_process_is_not_reported_as_a_differing_run(
    folder: Path,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
    statement: str,
    code: int,
    message: str,
) -> None:
    """The process's failure is reported, and it remains unknown whether the run is repeatable."""
    # Python runs a file of this name whenever it starts.
    (folder / "sitecustomize.py").write_text(f"import os, sys\nif os.getenv('PYTHONHASHSEED') == '4711': {statement}\n")
    monkeypatch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)

    assert app.main(["test", "small.yaml", "--twice", "--jobs", "1"]) == code

    out = capsys.readouterr().out
    assert message in out
    assert "differed" not in out


# ---- validate, new, schema, list ---------------------------------------------------------------------------------


def test_validate_finds_mistakes_without_a_run(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    code = app.main(["validate", "."])

    captured = capsys.readouterr()
    assert code == 2
    assert "small.yaml: OK" in captured.out
    assert "stack.yml: OK" in captured.out
    assert captured.err.startswith("broken.yaml:5: ")


def test_the_scenario_written_by_new_passes(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["new", "mine.yaml"]) == 0

    assert app.main(["run", "mine.yaml", "--out", "", "--quiet"]) == 0


def test_the_schema_is_json_and_contains_the_verbs(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["schema"]) == 0

    schema = json.loads(capsys.readouterr().out)
    assert schema["type"] == "object"
    for verb in ("crash", "partition", "scale", "drain"):
        assert f'"{verb}"' in json.dumps(schema)


@pytest.mark.parametrize(
    ("category", "first"),
    [
        ("faults", "crash"),
        ("steps", "create"),
        ("checks", "convergence"),
        ("rules", "persist-vote"),
        ("experiments", "V1"),
        ("events", "SwarmReady"),
        ("figures", ""),
        ("scenarios", "container-killed"),
    ],
)
def test_list_prints_each_item_with_a_description(
    category: str, first: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(ROOT)

    assert app.main(["list", category]) == 0

    out = lines_of(capsys)
    assert out
    assert out[0].startswith(first)
    assert all(len(line.split(None, 1)) == 2 for line in out), "each with a line of its docstring"


def test_version_prints_the_swarmsim_and_python_versions(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["--version"]) == 0
    assert capsys.readouterr().out.startswith(f"swarmsim {swarmsim.__version__}, Python 3.")


def test_help_exits_0_and_no_arguments_exits_2(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["--help"]) == 0
    assert app.main([]) == 2
    assert "run" in capsys.readouterr().out


# ---- as a process --------------------------------------------------------------------------------------------------


def run(arguments: list[str], folder: Path, **env: str) -> subprocess.CompletedProcess[bytes]:
    command = [sys.executable, "-m", "swarmsim", *arguments]
    environment = {**os.environ, **env}
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, check=False)


def test_an_ascii_terminal_gets_the_same_report(folder: Path) -> None:
    process = run(["run", "small.yaml", "--out", ""], folder, PYTHONIOENCODING="ascii", LC_ALL="C", PYTHONUTF8="0")

    assert process.returncode == 0, process.stderr
    assert b"again: swarmsim run small.yaml --seed 1" in process.stdout


def test_a_closed_pipe_prints_no_error(folder: Path) -> None:
    process = subprocess.run(
        f"{sys.executable} -m swarmsim run small.yaml --out '' | head -1",
        shell=True,
        cwd=folder,
        capture_output=True,
        check=False,
    )

    assert process.stderr == b""


def test_a_closed_pipe_exits_141(folder: Path) -> None:
    """Like other programs, exit with 128 + SIGPIPE, because the unread output may have reported a failure."""
    command = f"{sys.executable} -m swarmsim test small.yaml | true; echo ${{PIPESTATUS[0]}}"

    process = subprocess.run(["bash", "-c", command], cwd=folder, capture_output=True, check=False)

    assert (process.stdout, process.stderr) == (b"141\n", b"")


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="the system has no /dev/full")
@pytest.mark.slow
def test_a_full_output_device_is_not_reported_as_a_bug(folder: Path) -> None:
    with open("/dev/full", "wb") as full:
        command = [sys.executable, "-m", "swarmsim", "run", "small.yaml"]
        process = subprocess.run(command, cwd=folder, stdout=full, stderr=subprocess.PIPE, check=False)

    assert process.returncode == 2
    assert process.stderr == b"the output cannot be written: No space left on device\n"
    assert (folder / "out" / "small-1.svg").exists(), "the figure does not hang on it"


LONG = """\
cluster: {managers: 1}
duration: 30d
services: {job: {image: "job:1", x-sim: {run: 1s}}}
"""


@pytest.fixture
def running_sweep(folder: Path, default_signal_handlers: None) -> Iterator[subprocess.Popen[bytes]]:
    """Start a sweep that would take minutes, in its own process group, and wait until runs are in progress."""
    (folder / "long.yaml").write_text(LONG)
    swarmsim.load("long.yaml")  # an invalid file would end the sweep early
    command = [sys.executable, "-m", "swarmsim", "test", "small.yaml", "long.yaml", "--seeds", "1..4", "--jobs", "2"]
    process = subprocess.Popen(
        command, cwd=folder, start_new_session=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE
    )
    try:
        assert process.stdout is not None
        assert process.stdout.readline().startswith(b"small.yaml")
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.communicate()


@pytest.mark.parametrize("send", [os.killpg, os.kill], ids=["from the terminal", "to one process"])
@pytest.mark.slow
def test_ctrl_c_ends_a_sweep_immediately(
    running_sweep: subprocess.Popen[bytes], send: Callable[[int, int], None]
) -> None:
    send(running_sweep.pid, signal.SIGINT)
    _, err = running_sweep.communicate(timeout=20)

    assert (running_sweep.returncode, err) == (130, b"interrupted\n")


@pytest.mark.parametrize("signal_number", [signal.SIGTERM, signal.SIGKILL], ids=["terminated", "killed"])
def test_a_sweep_that_is_killed_leaves_no_processes_behind(
    running_sweep: subprocess.Popen[bytes], signal_number: signal.Signals
) -> None:
    """Leftover processes would keep the output open, and a reader would wait for them."""
    os.kill(running_sweep.pid, signal_number)
    running_sweep.communicate(timeout=20)

    assert running_sweep.returncode == -signal_number


@pytest.mark.slow
def test_two_processes_print_the_same_output_except_for_wall_time(folder: Path) -> None:
    outs = [run(["run", "small.yaml", "--out", ""], folder, PYTHONHASHSEED=seed).stdout for seed in ("1", "2")]

    first, second = (re.sub(rb"in [0-9.]+ s", b"in T", out) for out in outs)
    assert first == second


def test_why_accepts_service_names_without_the_stack_prefix(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    service = (folder / "stack.yml").read_text().split("services:")[1].split(":")[0].strip(" \n{")

    assert app.main(["run", "stack.yml", "--why", f"{service}.1", "--quiet"]) == 0
    assert f"stack_{service}.1 → " in capsys.readouterr().out


def test_why_rejects_an_unknown_task(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["run", "stack.yml", "--why", "nothing.7", "--quiet"]) == 2
    assert "--why: `nothing.7` is not in this run; " in capsys.readouterr().err


def test_run_explains_the_leader_and_refuses_an_empty_name(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["run", "small.yaml", "--why", "leader", "--why", "", "--quiet"]) == 2

    assert capsys.readouterr().out.startswith("leader at ")


@pytest.mark.parametrize("option", ["--seeds=²", "--managers=+-3"])
def test_an_unparsable_number_is_a_usage_error(option: str) -> None:
    assert app.main(["test", "shop", "-j1", option]) == 2


def test_run_explains_a_node_too(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """At the end of the run, the worker has missed two rotations of the gossip keys."""
    lines = ["cluster: {managers: 1, workers: 1}", "timeline: [{at: 1h, partition: w1, port: 2377}]", "duration: 25h"]
    (folder / "cut.yaml").write_text("\n".join(lines), encoding="utf-8")

    assert app.main(["run", "cut.yaml", "--why", "w1", "--quiet"]) == 0

    out = capsys.readouterr().out
    assert out.startswith(
        "w1 at 1 d 1 h: w1 and the other nodes cannot decrypt each other's gossip: its keys are 1 d old"
    )
    assert "01h00m00.000s  because a fault starts: partition w1 from m1" in out
