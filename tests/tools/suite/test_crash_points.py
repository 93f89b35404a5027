"""`test --crash-points` finds the bugs that lie between two writes, and blames no correct code."""

import json
import shlex
import shutil
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

import swarmsim
from swarmsim import Scenario, ScenarioError
from swarmsim.cli.app import main
from swarmsim.scenario.files.writer import as_file
from swarmsim.tools.suite.crash_point_report import CrashPoints
from swarmsim.tools.suite.crash_points import choose_points
from tests.support import nightly
from . import orchestrators
from .orchestrators import (
    Follows,
    Forgets,
    ForgetsAnUpdate,
    ForgetsAPassword,
    NeverRests,
    OneLeader,
    Raises,
    Repeats,
    Resumes,
    ResumesLate,
    RunsAJob,
    Stamps,
    StampsOnPurpose,
)

SWITCH: dict[str, Any] = {
    "cluster": {"managers": 3, "workers": 1},
    "services": {
        "blue": {"image": "web:1", "deploy": {"replicas": 2}},
        "green": {"image": "web:2", "deploy": {"replicas": 0}},
    },
    "timeline": [{"at": "10s", "scale": "green", "replicas": 1}],
}
#: An interruption of these managers loses no task.
IDLE_MANAGERS = {"managers": 3, "workers": 2, "nodes": {"m1..m3": {"availability": "drain"}}}


def try_switch(*components: type, max_points: int = 2, strict: bool = False, **changes: Any) -> CrashPoints:
    scenario = Scenario(**SWITCH | changes)
    return swarmsim.crash_points(scenario, components=components, max_points=max_points, strict=strict, jobs=1)


def sentences(report: CrashPoints) -> str:
    return " ".join(report.groups[0].effect.sentences)


def test_a_lost_write_is_found_without_any_expectation() -> None:
    report = try_switch(Forgets)

    assert not report
    assert report.headline == "1 of 2 crash points ends differently"
    assert list(report.groups[0].points.values()) == [["crash", "freeze"]]
    first, *others = report.groups[0].effect.sentences
    assert first.endswith("just after Forgets scaled green to 2.")
    assert others == [
        "Undisturbed, its next write scaled blue to 0. That write never came.",
        "At the end, blue has 2 replicas instead of 0.",
    ]


@pytest.mark.parametrize("seed", range(1, 7))
def test_a_crash_of_the_only_manager_always_loses_the_next_write(seed: int) -> None:
    assert not try_switch(Forgets, cluster={"managers": 1}, seed=seed, max_points=1)


def test_a_job_that_runs_twice_is_found() -> None:
    job = {"image": "job:1", "deploy": {"mode": "replicated-job"}, "x-sim": {"run": "1s"}}

    report = try_switch(RunsAJob, services={**SWITCH["services"], "job": job}, duration="30s")

    assert "the number of runs of job is 3 instead of 2" in sentences(report)


def test_a_task_that_a_scale_down_left_in_its_slot_is_a_limitation_at_every_point() -> None:
    assert main(["test", "scale-down-keeps-removed-task", "--crash-points", "-j", "1"]) == 0


def test_a_repeated_write_is_found() -> None:
    report = try_switch(Repeats)

    assert "Repeats scaled green to 3, which it never does undisturbed." in sentences(report)
    assert "green has 3 replicas instead of 2" in sentences(report)


def test_a_component_that_resumes_its_work_passes_at_every_point() -> None:
    report = try_switch(Resumes, max_points=200)

    assert report
    assert report.tried == report.total > 10


@pytest.mark.parametrize("end", [{}, {"duration": "75s"}], ids=["it ends before the work", "it ends just after"])
def test_an_interrupted_run_gets_the_time_that_it_needs(end: dict[str, str]) -> None:
    report = try_switch(ResumesLate, max_points=4, **end)

    assert report.passed and report.tried == 4


def test_an_exception_under_the_next_leader_fails_the_point() -> None:
    report = try_switch(Raises)

    assert report.state == "FAIL"
    assert "orchestrators.py" in sentences(report) and "has_begun" in sentences(report)


def test_an_invariant_of_the_user_must_hold() -> None:
    report = try_switch(OneLeader)

    assert report.state == "FAIL"
    assert "OneLeader" in sentences(report)


def test_an_expectation_on_the_end_must_hold_and_one_with_a_time_is_not_judged() -> None:
    services = {**SWITCH["services"], "once": {"image": "once:1", "deploy": {"restart_policy": {"condition": "none"}}}}
    services["once"]["deploy"]["placement"] = {"constraints": ["node.hostname == m1"]}
    timed = [{"service": "green", "running": 1, "within": "5s", "after": "scale"}, {"leader_changes": 0}]

    passing = try_switch(services=services, expect=[*timed, {"leader": "m1"}, {"service": "once", "running": "0.."}])
    failing = try_switch(services=services, expect=[{"service": "once", "running": 1}])

    assert passing
    assert passing.not_judged == ["green running 1 within 5s after scale", "leader_changes 0", "leader m1"]
    assert "not judged at crash points" in str(passing)
    assert failing.state == "FAIL"
    assert "expected once to have 1 running container" in sentences(failing)


def test_a_label_that_differs_fails_unless_it_is_waived() -> None:
    assert "the label `stopped` of blue is" in sentences(try_switch(Stamps))
    assert try_switch(StampsOnPurpose)


def test_a_field_that_never_settles_is_left_out_with_a_warning() -> None:
    report = try_switch(NeverRests, duration="70s", max_points=1)

    assert report.passed
    assert "leaves out the label `seen` of w1" in sentences(report)


def test_writes_before_steady_are_points() -> None:
    services = {**SWITCH["services"], "green": {"image": "web:2"}, "last": {"image": "web:3"}}

    assert "blue has 2 replicas instead of 0" in sentences(try_switch(Forgets, services=services, timeline=[]))
    assert try_switch(Resumes, services=services, timeline=[])


def test_writes_after_the_end_are_named() -> None:
    assert "not tried: 1 write of ResumesLate after the end" in str(try_switch(ResumesLate, max_points=1))


def test_logic_that_writes_nothing_is_unknown() -> None:
    assert try_switch(Forgets, timeline=[{"at": "10s", "scale": "blue", "replicas": 1}]).state == "UNKNOWN"


@pytest.mark.parametrize(("max_points", "state"), [(2, "FAIL"), (200, "PASS")])
def test_points_that_were_left_out_fail_a_strict_run(max_points: int, state: str) -> None:
    assert (
        try_switch(timeline=[{"at": "10s", "scale": "blue", "replicas": 0}], max_points=max_points, strict=True).state
        == state
    )


@pytest.mark.parametrize("how", ["move", "force", "bounce"])
def test_a_lost_restart_is_a_difference_and_a_repeated_one_is_not(how: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(orchestrators.Reloads, "how", how)
    assert "Reloads has never" in sentences(try_switch(orchestrators.Reloads, duration="1m", max_points=1))

    monkeypatch.setattr(orchestrators.Reloads, "records_first", False)
    assert not try_switch(orchestrators.Reloads, duration="1m", cluster=IDLE_MANAGERS, max_points=1).groups


def test_a_missed_state_is_judged_only_by_the_expectations() -> None:
    timeline = [*SWITCH["timeline"], {"at": "5m", "scale": "green", "replicas": 0}]

    failing = try_switch(Resumes, timeline=timeline, expect=[{"service": "blue", "running": 0}], max_points=1)

    assert list(failing.groups[0].points.values()) == [["away"]]
    assert not swarmsim.run(failing.groups[0].scenario)
    assert try_switch(Resumes, timeline=timeline, max_points=1)


def test_the_logic_returns_after_the_entry_that_it_missed() -> None:
    timeline = [*SWITCH["timeline"], {"at": "1m", "scale": "green", "replicas": 3}]

    report = try_switch(Resumes, timeline=timeline, expect=[{"service": "blue", "running": 0}], max_points=1)

    assert report.passed and report.runs == 3


def test_an_id_is_compared_by_what_it_names() -> None:
    timeline = [{"at": "8s", "label": "w1", "labels": {"zone": "a"}}, {"at": "11s", "create": "green"}]

    assert try_switch(orchestrators.RefersToGreen, timeline=timeline, max_points=200, strict=True)


@pytest.mark.parametrize(("delay", "replicas", "state"), [("17s", 1, "FAIL"), ("3s", 1, "FAIL"), ("10s", 3, "UNKNOWN")])
def test_a_saved_point_follows_its_write(delay: str, replicas: int, state: str) -> None:
    saved = try_switch(Forgets, max_points=1).groups[0].scenario

    changed = saved.but(timeline=[{"at": delay, "scale": "green", "replicas": replicas}, saved.data["timeline"][-1]])

    assert swarmsim.run(changed).state == state


@pytest.mark.parametrize(("delay", "has_caveat"), [("10s", False), ("17s", True)])
def test_a_point_saved_with_only_a_time_warns_if_that_follows_no_write(
    project: Path, delay: str, has_caveat: bool
) -> None:
    keys = try_switch(Forgets, max_points=1).groups[0].keys
    point = {key: value for key, value in keys["timeline"][-1].items() if key != "after_write"}
    timeline = [{**SWITCH["timeline"][0], "at": delay}, point]
    file = project / "tests" / "saved.yaml"
    file.write_text(as_file(keys | {"timeline": timeline, "components": ["switching:Resumes"]}, ()))

    result = swarmsim.run(file)

    assert result.passed
    assert any(verdict.caveat_kind == "follows-no-write" for verdict in result.verdicts) == has_caveat


def test_a_run_without_points_is_unknown() -> None:
    report = try_switch(timeline=[])

    assert report.state == "UNKNOWN"
    assert "there is no crash point" in repr(report)


def test_a_run_that_fails_undisturbed_gets_no_points() -> None:
    report = try_switch(expect=[{"service": "blue", "running": 0}])

    assert report.state == "FAIL" and not report.tried


def test_a_limit_takes_the_components_writes_first_and_spreads_the_rest() -> None:
    points = {1: 2, 2: 2, 3: 1, 4: 2, 5: 0, 6: 2, 7: 0}

    assert choose_points(points, 2) == [5, 7]
    assert choose_points(points, 5) == [5, 7, 3, 1, 4]
    assert sorted(choose_points(points, 99)) == sorted(points)


# ---- the operator's commands -----------------------------------------------------------------------------


@pytest.mark.parametrize("managers", [1, 3])
def test_commands_wait_for_a_leader_and_keep_their_order(managers: int) -> None:
    timeline = [
        {"at": "10s", "scale": "green", "replicas": 1},
        {"at": "11s", "scale": "green", "replicas": 3},
        {"at": "12s", "drain": "w1"},
        {"when": {"service": "green", "running": 3}, "wait": "5s", "activate": "w1"},
    ]

    report = try_switch(cluster={"managers": managers, "workers": 1}, timeline=timeline, max_points=4)

    assert report.passed and not report.groups


@pytest.mark.parametrize("via", ["m1", "m2"])
def test_a_command_that_is_cut_off_takes_effect_exactly_once(via: str) -> None:
    timeline = [
        {"at": "10s", "label": "nodes", "labels": {"zone": "a"}, "via": via},
        {"at": "20s", "label": "nodes", "labels": {"zone": None}, "via": via},  # a second removal would be refused
    ]

    report = try_switch(timeline=timeline, max_points=8, strict=True)

    assert report.tried == 8 and report


def test_a_fault_and_a_client_last_longer_by_the_pause() -> None:
    web = {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": 2}}
    timeline = [
        {"at": "5s", "crash": "w1", "for": "20s"},
        {"at": "5s", "request": "web", "rate": "200/s", "for": "30s"},
        {"at": "crash.end + 5s", "label": "m1", "labels": {"a": "b"}},
        {"at": "10s", "crash": "leader", "for": "10s", "crash_point": True},
    ]

    result = swarmsim.run(Scenario(cluster=SWITCH["cluster"], services={"web": web}, timeline=timeline, duration="5m"))

    entries, (client,) = result.history.entries, result.history.clients
    pause = entries.ended["crash"] - 25_000_000
    assert pause > 10_000_000
    assert client.event.until == 35_000_000 + pause
    assert entries.began["label"] == 30_000_000 + pause


def test_a_command_that_hits_another_node_is_not_judged() -> None:
    timeline = [*SWITCH["timeline"], {"at": "30s", "drain": "leader"}]

    report = try_switch(timeline=timeline, max_points=1)

    assert report.passed
    assert report.groups[0].effect.judgement.outcome == "not-judged"
    assert "instead of m1" in sentences(report)


def test_an_entry_that_never_fires_does_not_excuse_the_lost_write_that_it_waits_for() -> None:
    timeline = [*SWITCH["timeline"], {"when": {"service": "blue", "running": 0}, "at": "10s", "remove": "blue"}]

    assert try_switch(Forgets, timeline=timeline).state == "FAIL"
    assert try_switch(Resumes, timeline=timeline)


# ---- differences by design -------------------------------------------------------------------------------

LATE_FAILURE = {
    "services": {
        "blue": {"image": "web:1"},
        "green": {"image": "web:2", "deploy": {"update_config": {"monitor": "30s", "failure_action": "rollback"}}},
    },
    "timeline": [{"at": "10s", "update": "green", "image": "web:3", "x-sim": {"run": "20s", "exit": 1}}],
}


@pytest.mark.parametrize("components", [(), (Follows,)], ids=["SwarmKit", "a component that follows the update"])
def test_a_forgotten_failure_of_an_update_fails_only_a_strict_run(components: tuple[type, ...]) -> None:
    stays_idle = [{"leader": "any", "nothing_happens": True}] if components else []
    report = try_switch(*components, **LATE_FAILURE, expect=stays_idle, max_points=8)

    assert {group.state for group in report.groups} == {"PASS"}
    assert report.state == ("UNKNOWN" if components else "PASS")  # undisturbed, that component writes nothing
    assert "SwarmKit limitation `update-sees-other-failures`" in sentences(report)
    assert not swarmsim.run(report.groups[0].scenario)
    assert swarmsim.run(report.groups[0].scenario.but(strict=False))


def test_strict_fails_a_difference_by_design() -> None:
    changes = {"cluster": {"managers": 1, "workers": 1}, "expect": [{"service": "green", "running": 1, "per": "node"}]}
    changes["timeline"] = [{"at": "10s", "scale": "green", "replicas": 2}]

    assert "tasks-placed-elsewhere" in str(lenient := try_switch(**changes))
    assert lenient.passed
    assert try_switch(**changes, strict=True).state == "FAIL"


def test_a_placement_is_swarmkits_unless_a_component_writes_that_service() -> None:
    services = {**SWITCH["services"], "web": {"image": "web:1", "deploy": {"replicas": 0}}}
    timeline = [{"at": "5s", "scale": "web", "replicas": 2}, *SWITCH["timeline"]]
    keys = {"cluster": {"managers": 1, "workers": 1}, "services": services, "timeline": timeline, "max_points": 200}

    assert try_switch(Resumes, **keys, expect=[{"service": "web", "running": 1, "per": "node"}])
    assert not try_switch(Resumes, **keys, expect=[{"service": "green", "running": 1, "per": "node"}])


def test_swarmkits_decision_does_not_excuse_the_lost_write_that_would_have_caused_it() -> None:
    cluster = {**SWITCH["cluster"], "images": {"missing:1": "missing"}}
    services = {**SWITCH["services"], "idle": {"image": "missing:1", "deploy": {"replicas": 0}}}

    report = try_switch(
        ForgetsAnUpdate, cluster=cluster, services=services, expect=[{"convergence": "waived"}], duration="40s"
    )

    assert report.state == "FAIL"
    assert "set the image of blue to `missing:1`. That write never came." in sentences(report)


@pytest.mark.parametrize(
    "name", nightly.sample(2, ["autoscaler", "rebalancer", "bin-pack", "drain", "stalled-disk", "leader-demoted"])
)
def test_shipped_scenarios_pass_at_their_crash_points(name: str) -> None:
    assert swarmsim.crash_points(name, max_points=6, jobs=1)


def test_a_frozen_node_is_not_blamed_for_keeping_a_secret() -> None:
    assert swarmsim.crash_points("secret-needed-again", jobs=1)


# ---- the entry -------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("keys", "message"),
    [({}, "write for: 10s"), ({"for": "5s", "times": 2, "every": "1m"}, "only one crash point")],
)
def test_a_crash_point_happens_once_and_ends(keys: dict[str, Any], message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        Scenario(cluster={"managers": 1}, timeline=[{"at": "1s", "crash": "m1", "crash_point": True, **keys}])


# ---- the command -----------------------------------------------------------------------------------------


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A scenario and its component, in a folder below the working directory."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "tests").mkdir()
    shutil.copy(orchestrators.__file__, tmp_path / "tests" / "switching.py")
    keys = SWITCH | {"components": ["switching:Forgets"], "expect": [{"service": "blue", "running": 0}]}
    (tmp_path / "tests" / "switch.yaml").write_text(as_file(keys | {"duration": "1m"}, ()))
    return tmp_path


def test_the_report_ends_on_the_failure_and_its_scenario_fails_by_itself(
    project: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    options = ["--max-points", "2", "--seeds", "1..2", "--json", "r.json", "--junit", "r.xml", "-j", "1"]

    assert main(["test", "tests/switch.yaml", "--crash-points", *options]) == 1

    last = capsys.readouterr().out.splitlines()[-15:]
    assert "  FAIL: 1 of 2 crash points ends differently" in last
    assert any("crash points were left out" in line for line in last)
    assert " 10 runs " in last[-1]
    runs = json.loads((project / "r.json").read_text())["runs"]
    assert [run["state"] for run in runs] == ["FAIL", "FAIL"]
    assert runs[0]["crash_points"]["left_out"] == runs[0]["crash_points"]["total"] - 2
    assert "That write never came." in next(ElementTree.parse(project / "r.xml").iter("failure")).text
    assert f"  again: {runs[0]['again']}" in last
    assert main([*shlex.split(runs[1]["again"])[1:], "--out", ""]) == 1


def test_a_saved_point_passes_once_the_bug_is_fixed(project: Path) -> None:
    main(["test", "tests/switch.yaml", "--crash-points", "--max-points", "1", "-j", "1"])
    (saved,) = (project / "out").iterdir()

    saved.write_text(saved.read_text().replace(":Forgets", ":Resumes"))

    assert main(["test", "out", "--crash-points", "-j", "1"]) == 0


def test_a_pass_says_how_many_points_were_tried_and_left_out(project: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["test", "scale", "--crash-points", "--max-points", "1", "-j", "1"]) == 0

    assert "1 crash point tried and 14 left out" in capsys.readouterr().out
    assert not (project / "out").exists()


def test_ctrl_c_lists_and_saves_what_was_found(
    project: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def add(report: CrashPoints, *arguments: Any, method: Any = CrashPoints.add) -> None:
        method(report, *arguments)
        if report.runs == 4:
            raise KeyboardInterrupt

    monkeypatch.setattr(CrashPoints, "add", add)

    assert main(["test", "tests/switch.yaml", "--crash-points", "-j", "1"]) == 130

    out = capsys.readouterr().out
    assert "FAIL: 1 of 2 crash points ends differently" in out
    assert "again: swarmsim run out/switch-crash-point.yaml" in out


def test_a_value_of_a_variable_is_not_shown_in_a_difference() -> None:
    report = try_switch(ForgetsAPassword)

    assert "`task.container.env` of blue differs" in sentences(report)
    assert "hunter2" not in str(report)


def test_explore_names_the_command_that_uses_the_files_timeline(
    project: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    keys = {"cluster": {"managers": 1}, "services": {"web": {"image": "web:1"}}, "components": ["switching:Forgets"]}
    Path("tests/idle.yaml").write_text(as_file(keys | {"timeline": [{"at": "5s", "scale": "web", "replicas": 2}]}, ()))

    assert main(["explore", "tests/idle.yaml", "--seeds", "1..1", "-j", "1"]) == 1

    assert "swarmsim test tests/idle.yaml --crash-points" in capsys.readouterr().out


def test_an_expectation_on_a_components_own_work_clears_nobody() -> None:
    crash = {"when": {"event": "ComponentCommand"}, "crash": "leader", "for": "10s"}
    keys = SWITCH | {"timeline": [*SWITCH["timeline"], crash], "expect": [{"service": "blue", "running": 0}]}

    (problem,) = swarmsim.run(Scenario(**keys), components=[Forgets]).violations

    assert not problem.component
    assert "no component is blamed" not in problem.text
    assert "before `crash`" in problem.decision and problem.decision.endswith("it scaled green to 2")
