"""Controllers: programs that run beside a scenario until it ends."""

import json
import shutil
import sys
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from swarmsim.tools.scripts import watchdog
from swarmsim.tools.scripts.records import CommandRun
from swarmsim.tools.scripts.testing import ServedSwarm
from swarmsim.tools.serve import processes
from swarmsim.tools.serve.command_clock import CommandClock
from tests.tools.scripts.runs import keys, sh

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")]

SCALE, READ, IDLE = "docker service scale -d web=3", "docker node ls -q", "sleep 9999"
THREE = [{"service": "web", "running": 3}]
SDK = "import docker, time\nclient = docker.from_env()\n"


def control(script: str, *timeline: dict[str, Any], shell: str = "sh", **more: Any) -> CommandRun:
    settings = {"duration": "1m", "expect": THREE, "command": {"controller": True}} | more
    return sh(script, keys(*timeline, **{key: value for key, value in settings.items() if value}), shell)


def write_scenario(**more: Any) -> None:
    Path("web.yaml").write_text(json.dumps(keys(duration="30s", expect=THREE, **more)))


def is_gone(pid_file: str) -> bool:
    return all(p.has_ended for p in processes.read_tree(map(int, Path(pid_file).read_text().split())).values())


@pytest.mark.parametrize("checks", ["standard", "invariants"])
@pytest.mark.parametrize(("action", "state"), [(SCALE, "PASS"), (READ, "FAIL"), (f"{READ}; exit 1", "FAIL")])
def test_expectations_judge_a_controller_whatever_its_exit_code(action: str, state: str, checks: str) -> None:
    run = control(f"while sleep 35; do {action}; done", checks=checks)
    assert (run.result.state, run.ended_at) == (state, 60_000_000)


def test_a_controller_restarts_after_five_seconds_and_leaves_no_process() -> None:
    run = control(f"date +%s >>starts; setsid sleep 9999 & echo $$ $! >>pids; sleep 20; {SCALE}; exit 3")
    first, second, _ = map(int, Path("starts").read_text().split())
    assert (second - first, run.result.restarts, run.passed) == (25, 2, True)
    assert is_gone("pids")


def test_a_pass_reports_restarts_which_share_one_working_copy(cli: Any) -> None:
    write_scenario()
    script = f"test -e mark || {{ touch mark; echo oops; exit 3; }}; {SCALE}; {IDLE}"
    code, out = cli(f"test web.yaml --controller --seeds 1..2 --twice --json r.json --junit r.xml -- sh -c '{script}'")
    assert code == 0
    for text in (out, Path("r.xml").read_text()):
        assert "exited with code 3" in text and "restarted 1 time" in text and "| oops" in text
    reported = json.loads(Path("r.json").read_text())["runs"][1]["controller"]
    assert (reported["restarts"], reported["last_output"]) == (1, ["oops"])
    assert not Path("mark").exists()


def test_twice_finds_a_controller_whose_runs_differ(cli: Any) -> None:
    write_scenario()
    script = f"echo >>runs; sleep $(wc -l <runs); {SCALE}; {IDLE}"
    assert cli(f"test web.yaml --controller --twice --no-copy -- sh -c '{script}'")[0] == 4


@pytest.mark.parametrize(("name", "code"), [("run -q", 1), ("test", 1), ("shrink", 2), ("explore", 2)])
def test_a_file_for_a_controller_does_not_pass_alone(cli: Any, name: str, code: int) -> None:
    Path("web.yaml").write_text(json.dumps(keys(command={"controller": True})))
    assert cli(f"{name} web.yaml")[0] == code


@pytest.mark.parametrize("script", ["true", IDLE])
def test_a_controller_without_requests_has_tested_nothing(script: str) -> None:
    assert control(script, expect=None).result.state == "UNKNOWN"


@pytest.mark.parametrize(("expect", "state"), [(None, "PASS"), (THREE, "FAIL")])
def test_time_after_the_end_helps_convergence_but_no_expectation(expect: Any, state: str) -> None:
    run = control(f"sleep 55; {SCALE}; {IDLE}", expect=expect)
    assert run.result.state == state
    assert run.result.ended_at > run.ended_at


def test_a_last_write_that_never_converges_does_not_pass() -> None:
    run = control(f"sleep 55; docker service update -d --constraint-add node.labels.a==b web; {IDLE}", expect=None)
    assert run.result.state == "UNKNOWN"


def test_without_duration_a_controller_outlasts_the_entries_and_deadlines() -> None:
    expect = [{**THREE[0], "after": "crash.end", "within": "5m"}]
    run = control(f"sleep 600; {SCALE}; {IDLE}", {"at": "5m", "crash": "w1", "for": "1m"}, duration=None, expect=expect)
    assert (run.passed, run.ended_at) == (True, 13 * 60_000_000)


@pytest.mark.parametrize(("length", "restarts"), [({"for": "5s"}, 0), ({}, 1)])
def test_a_controller_moves_only_if_its_manager_stays_down(length: dict[str, str], restarts: int) -> None:
    crash = {"at": "10s", "crash": "m1", **length}
    run = control(f"while sleep 40; do {SCALE}; done", crash, cluster={"managers": 3}, duration="2m")
    assert (run.passed, run.result.restarts) == (True, restarts)


def test_with_rates_only_expectations_on_the_end_are_refused() -> None:
    rate = {"crash": "w1", "mtbf": "3m", "mttr": "30s"}
    assert control(f"{SCALE}; {IDLE}", rate, duration="20m", expect=[{"service": "web", "uptime": "90%"}])
    with pytest.raises(SwarmsimError, match="about the end of the run"):
        control(IDLE, rate, duration="20m")


@pytest.mark.parametrize(
    ("limit", "value", "loop", "reason"),
    [
        ("MAX_BUSY_SECONDS", 0.5, "pass", "spins: it worked"),
        ("SPINNING_WRITES", 20, "client.services.get('web').scale(2)", "spins: it sent"),
        ("MAX_OUTPUT_MEGABYTES", 1, "print('x' * 999)", "printed more than"),
        ("MAX_REAL_WAIT_SECONDS", 0.2, "import ctypes; ctypes.CDLL(None).sleep(99)", "command.real_time=true"),
    ],
)
def test_a_runaway_is_given_up(monkeypatch: Any, limit: str, value: float, loop: str, reason: str) -> None:
    monkeypatch.setattr(watchdog, limit, value)
    run = control(f"{SDK}while True: {loop}", shell="python", strict=True)
    assert run.result.state == "UNKNOWN"
    assert reason in run.verdict.seen


def test_a_real_clock_is_allowed_in_real_time(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watchdog, "MAX_REAL_WAIT_SECONDS", 0.2)
    assert control(
        f"{SCALE}; /bin/sleep 99", duration="6s", expect=None, command={"controller": True, "real_time": True}
    )


@pytest.mark.parametrize("is_controller", [True, False])
def test_no_expectation_fails_if_a_clock_was_not_simulated(monkeypatch: Any, is_controller: bool) -> None:
    monkeypatch.setattr(CommandClock, "problems", lambda _: ["A clock is real."])
    run = control(f"{READ}; sleep 99", command={"controller": is_controller})
    assert (run.result.state, run.result.violations) == ("UNKNOWN", ())


def test_a_controller_that_tries_another_daemon_fails_and_is_not_restarted() -> None:
    run = control("docker -H unix://$PWD/other.sock ps")
    assert (run.result.state, run.result.restarts, run.ends_search) == ("FAIL", 0, True)


def test_the_fixture_restarts_a_controller_and_stops_it_at_close() -> None:
    script = f"{SDK}import os; print(os.getpid(), file=open('pids', 'a'), flush=True)\n"
    script += "time.sleep(20); client.services.get('web').scale(3)"
    with ServedSwarm(swarmsim.Scenario(**keys(expect=THREE, command={"controller": True}))) as swarm:
        with pytest.raises(SwarmsimError, match="cannot be run"):
            swarm.start_controller("./missing")
        swarm.start_controller([sys.executable, "-c", script])
        swarm.run_for("40s")
        result = swarm.result()
    assert (result.state, result.restarts) == ("PASS", 1)
    assert is_gone("pids")


def test_the_fixture_ends_a_child_with_an_empty_environment_and_fails_an_idle_controller() -> None:
    child = "import subprocess, time; child = subprocess.Popen(['tail', '-f', 'pids'], env={})"
    script = f"file = open('pids', 'a'); {child}; print(child.pid, file=file, flush=True); time.sleep(5)"
    with pytest.raises(SwarmsimError, match="sent no request"), ServedSwarm(managers=1, workers=0) as swarm:
        swarm.start_controller([sys.executable, "-c", script])
        swarm.run_for("12s")
    assert is_gone("pids")


@pytest.mark.parametrize(
    ("code", "faults", "has_caveat"), [(1, [], True), (0, [], False), (1, [{"at": "1s", "crash": "w1"}], False)]
)
def test_crashes_without_a_fault_are_a_caveat(code: int, faults: Any, has_caveat: bool) -> None:
    run = control(f"{READ}; sleep 20; exit {code}", *faults, expect=None)

    assert run.verdict.passed
    assert bool(run.verdict.caveat) == has_caveat


@pytest.mark.parametrize(
    ("script", "faults", "state"),
    [
        (f"{SCALE}; exit 1", [], "FAIL"),
        ("exit 1", [], "FAIL"),
        (f"{SCALE}; exit 1", [{"at": "30s", "crash": "w1"}], "FAIL"),
        (f"{SCALE}; sleep 10", [], "PASS"),
        (f"echo >>starts; test $(wc -l <starts) -gt 4 || exit 1; {SCALE}; {IDLE}", [], "PASS"),
    ],
    ids=["after a write", "before any request", "with a worker down", "code 0", "recovered"],
)
def test_a_controller_that_ends_in_a_crash_loop_fails(script: str, faults: Any, state: str) -> None:
    run = control(script, *faults, expect=None)

    assert run.verdict.state == state
    assert [problem.kind for problem in run.verdict.violations] == ["controller-crash-loop"] * (state == "FAIL")


@pytest.mark.parametrize(
    "fault", [{"crash": ["m2", "m3"]}, {"crash": ["m2", "m3"], "for": "90s"}, {"crash": "managers"}]
)
def test_exits_while_the_managers_are_away_are_no_crash_loop(fault: dict[str, Any]) -> None:
    script = f"{SCALE} || exit 1; while sleep 20; do {READ} || exit 1; done"
    run = control(script, {"at": "20s", **fault}, cluster={"managers": 3}, duration="150s", expect=None)

    assert run.result.restarts >= 3
    assert run.verdict.passed


@pytest.mark.parametrize(
    ("action", "nothing_happens", "state"),
    [
        (READ, False, "UNKNOWN"),
        (READ, True, "PASS"),
        ("docker service create -d --name web shop:1", False, "UNKNOWN"),
        ("docker kill $(docker ps -q)", False, "PASS"),
    ],
)
def test_a_controller_that_never_writes_is_untested(action: str, nothing_happens: bool, state: str) -> None:
    expect = [{"service": "web", "running": 2, "nothing_happens": nothing_happens}]
    result = control(f"{action}; {IDLE}", expect=expect).result

    assert result.state == state
    assert result.as_if_tested().passed


@pytest.mark.parametrize(("writes_from", "code"), [(2, 0), (3, 1)])
def test_a_write_with_one_seed_tests_a_controller(cli: Any, writes_from: int, code: int) -> None:
    Path("web.yaml").write_text(json.dumps(keys(duration="30s")))
    script = f"echo >>runs; {READ}; test $(wc -l <runs) -lt {writes_from} || {SCALE}; {IDLE}"

    assert cli(f"test web.yaml --controller --seeds 1..2 --jobs 1 --no-copy -- sh -c '{script}'")[0] == code


def test_writes_that_change_nothing_are_counted(cli: Any) -> None:
    write_scenario()
    Path("loop.sh").write_text(f"for _ in 1 2 3; do {SCALE}; sleep 5; done; {IDLE}")

    code, output = cli("test web.yaml --controller --strict -- sh loop.sh")[:2]

    assert code == 0
    assert "with 3 writes; 2 writes changed nothing" in output
