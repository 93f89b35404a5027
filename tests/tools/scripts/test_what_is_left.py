"""What a script leaves behind is judged, whatever its exit code."""

import json
import shlex
from pathlib import Path
from typing import Any

import pytest

from swarmsim.analysis.report.page import report_lines
from swarmsim.tools.serve import processes
from tests.tools.scripts.runs import keys, printed_command, sh
from tests.tools.serve.clients import needs_cli

pytestmark = [needs_cli, pytest.mark.skipif(not processes.AVAILABLE, reason="needs /proc"), pytest.mark.slow]

DEPLOY = "docker service update --image shop:2"
MISSING = {"managers": 1, "workers": 1, "images": {"shop:2": "missing"}}
OLD, NEW = ({"service": "web", "image": image} for image in ("shop:1", "shop:2"))
FAILED_ROLLOUT = {"fault": {"write": "update service web", "effect": "fail_rollout"}}


def with_canary(image: str = "shop:1", **more: Any) -> dict[str, Any]:
    scenario = keys(**more)
    scenario["services"]["canary"] = {"image": image}
    return scenario


def kinds(done: Any) -> list[str]:
    return [problem.kind for problem in done.verdict.violations]


def write(scenario: dict[str, Any], script: str) -> str:
    Path("s.yaml").write_text(json.dumps(scenario))
    return f"-- sh -c {shlex.quote(script)}"


@pytest.mark.parametrize(("cleanup", "state"), [("true", "FAIL"), ("docker service rollback web", "PASS")])
def test_expect_counts_after_a_failure_with_the_users_own_fault(cleanup: str, state: str) -> None:
    done = sh(f"{DEPLOY} web || {{ {cleanup}; exit 1; }}", keys(cluster=MISSING, expect=[OLD]))
    assert (done.verdict.state, done.result.state, done.excused) == ("PASS", state, ())


@pytest.mark.parametrize(
    ("image", "code", "found"), [("shop:1", 1, []), ("shop:3", 1, []), ("shop:1", 0, ["false-success"])]
)
def test_a_script_may_leave_a_failed_version_for_any_other(image: str, code: int, found: list[str]) -> None:
    script = f"{DEPLOY} web; docker service update --no-resolve-image --image {image} web; exit {code}"

    assert kinds(sh(script, keys(cluster=MISSING))) == found


@pytest.mark.parametrize(("wait", "found"), [(5, ["false-failure"]), (90, [])])
def test_a_script_may_give_up_on_replicas_that_find_no_node(wait: int, found: list[str]) -> None:
    scenario = keys(cluster={"managers": 1, "workers": 1}, expect=[{"service": "web", "running": 2}])
    scenario["services"]["web"]["deploy"] = {"replicas": 2, "placement": {"max_replicas_per_node": 1}}
    set_to = "docker node update w1 --availability"

    done = sh(f"{set_to} drain; sleep {wait}; {set_to} active; exit 1", scenario)

    assert kinds(done) == found
    assert done.result.verdicts[0].passed


@pytest.mark.parametrize("tool", ["explore --seeds 1", "test --crash-points"])
def test_the_undisturbed_run_has_no_excuse(cli: Any, tool: str) -> None:
    script = write(keys(cluster=MISSING), f"{DEPLOY} web || exit 1")
    code, out = cli(f"{tool} s.yaml {script}")
    assert code == 1 and "FAIL: 1 " in out, out


def test_explore_counts_the_runs_in_which_an_expectation_was_excused(cli: Any) -> None:
    script = write(keys(expect=[NEW]), f"{DEPLOY} web")
    code, out = cli(f"explore s.yaml --seeds 1 -j 1 --json r.json {script}")
    assert json.loads(Path("r.json").read_text())["excused"] >= 1, (code, out)


@pytest.mark.parametrize(("generated", "state"), [(True, "PASS"), (False, "FAIL")])
def test_only_a_generated_fault_excuses_a_missed_goal(generated: bool, state: str) -> None:
    crash = {"at": "10s", "crash": "m1", "for": "30s"}
    done = sh(f"sleep 15; {DEPLOY} web", keys(crash, expect=[NEW], command={"generated": generated}))
    assert (done.returncode, done.result.state, len(done.excused)) == (1, state, generated)


def test_a_saved_failure_of_explore_repeats_its_damage(cli: Any) -> None:
    script = write(keys(), f"{DEPLOY} web || {{ docker service rm web; exit 1; }}")
    code, out = cli(f"explore s.yaml --seeds 1 -j 1 --first {script}")
    again, report = cli(printed_command(out))
    assert (code, again) == (1, 1) and "removed web" in report, out + report


@pytest.mark.parametrize("fault", [{"cluster": MISSING}, {"command": FAILED_ROLLOUT}])
@pytest.mark.parametrize("damage", ["service rm web", "service scale web=0", "node update --availability drain w1"])
def test_own_damage_fails_with_any_fault(fault: dict[str, Any], damage: str) -> None:
    done = sh(f"{DEPLOY} web || {{ docker {damage}; exit 1; }}", keys(**fault))
    assert kinds(done) == ["own-damage"], done


@pytest.mark.parametrize(
    ("damage", "expected"),
    [
        ("service scale web=0", {"service": "web", "running": 0}),
        ("node update --availability drain w1", {"node": "w1", "availability": "drain"}),
    ],
)
def test_expect_can_ask_for_what_would_be_damage(damage: str, expected: dict[str, Any]) -> None:
    done = sh(f"{DEPLOY} web || {{ docker {damage}; exit 1; }}", keys(command=FAILED_ROLLOUT, expect=[expected]))
    assert done.verdict.passed, done


def test_a_removal_that_the_script_also_makes_with_a_good_image_is_no_damage() -> None:
    script = f"docker service rm canary; {DEPLOY} web || {{ docker service rollback web; exit 1; }}"
    assert sh(script, with_canary("old:1", cluster=MISSING))


def test_what_the_timeline_stops_is_not_the_scripts_damage() -> None:
    scenario = with_canary("old:1", cluster=MISSING) | {"timeline": [{"at": "9s", "scale": "canary", "replicas": 0}]}
    assert sh(f"sleep 20; {DEPLOY} web || {{ docker service rollback web; exit 1; }}", scenario)


def test_a_node_may_stay_drained_if_the_manager_is_gone() -> None:
    script = "docker node update --availability drain w1; sleep 30; docker node update --availability active w1"
    done = sh(script, keys({"at": "20s", "crash": "m1", "for": "40s"}, command={"generated": True}))
    assert done.returncode and done.passed, done


@pytest.mark.parametrize(
    ("stop", "image", "code", "found"),
    [
        ("scale canary=0", "shop:1", 1, []),
        ("rm canary", "shop:1", 1, []),
        ("scale canary=0", "other:1", 1, ["own-damage"]),
        ("scale canary=0 web=0", "shop:1", 1, ["own-damage"] * 2),
        ("scale canary=0", "shop:1", 0, ["false-success"]),
    ],
)
def test_a_failed_canary_may_be_stopped(stop: str, image: str, code: int, found: list[str]) -> None:
    script = f"{DEPLOY} canary || {{ docker service {stop}; exit {code}; }}; {DEPLOY} web"
    done = sh(script, with_canary(image, cluster=MISSING))
    assert (kinds(done), done.passed) == (found, not found), done


@pytest.mark.parametrize("effect", ["lose_request", "lose_answer"])
def test_a_canary_may_be_stopped_after_an_error_of_its_request(effect: str) -> None:
    script = f"{DEPLOY} canary || {{ docker service scale canary=0; exit 1; }}; {DEPLOY} web"
    assert sh(script, with_canary(command={"fault": {"write": "update service canary", "effect": effect}}))


@pytest.mark.parametrize(
    ("files", "settings", "state"),
    [
        ("-c new.yml", "x-sim: {fail: start}", "UNKNOWN"),
        ("-c - <new.yml", "x-sim: {fail: start}", "UNKNOWN"),
        ("--compose-file=new.yml", "x-sim: {fail: start}", "UNKNOWN"),
        ("-c - <new.yml", "deploy: {labels: {x-sim.start: 1s}}", "PASS"),
    ],
)
def test_settings_that_the_client_drops_make_a_run_unknown(files: str, settings: str, state: str) -> None:
    Path("new.yml").write_text(f"services: {{app: {{image: 'app:1', {settings}}}}}")
    done = sh(f"docker stack deploy --detach=false {files} s")
    assert (done.returncode, done.verdict.state) == (0, state), done


@pytest.mark.parametrize(
    "options", ["--restart-condition on-failure --label x-sim.run=2s", "--constraint node.labels.none==1"]
)
def test_a_hang_names_the_service_that_the_client_waits_for(options: str) -> None:
    done = sh(f"{DEPLOY} web; docker service create --name seed {options} seed:1", keys(command={"time_limit": "2m"}))
    [problem] = done.verdict.violations
    assert (problem.kind, problem.service) == ("command-hangs", "seed")
    last_row = next(line.text for line in report_lines(done.result) if "the run ends" in line.text)
    assert ("done" in last_row) == ("constraint" not in options), last_row
    assert ("command.time_limit" in problem.text) == ("constraint" in options)


@pytest.mark.parametrize(("option", "code"), [("", 0), ("--strict", 1)])
def test_a_job_that_a_repeated_script_runs_again_is_only_a_caveat(cli: Any, option: str, code: int) -> None:
    job = {"image": "migrate:1", "deploy": {"mode": "replicated-job"}, "x-sim": {"run": "1s"}}
    script = write(keys(services={"migrate": job}), "docker service update -d --force migrate && sleep 20")
    result, out = cli(f"test s.yaml --crash-points -j 1 {option} {script}")
    assert result == code, out
