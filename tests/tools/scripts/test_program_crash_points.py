"""`test --crash-points` interrupts scripts and controllers, finds their bugs, and passes their correct twins."""

import json
import shutil
from pathlib import Path
from typing import Any

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")]

SWARM = {
    "cluster": {"managers": 1, "workers": 0},
    "services": {"web": {"image": "web:1"}, "side": {"image": "side:1", "deploy": {"replicas": 0}}},
    "duration": "40s",
}
HELPERS = """
count() { docker service inspect --format '{{.Spec.Mode.Replicated.Replicas}}' "$1"; }
is_marked() { docker service inspect --format '{{.Spec.Labels}}' web | grep -q mark; }
mark() { docker service update -d --label-add "mark=$1" web; }
start() { docker service scale -d side=1 && sleep 5; }
# Each poll starts processes, so after $2 rounds the pause of $1 seconds doubles in every round.
pause() { rounds=$((rounds + 1)); sleep $(($1 << (rounds > $2 ? rounds - $2 : 0))); }
"""
PEAK = [{"at": "10s", "scale": "web", "replicas": 2}, {"at": "26s", "scale": "web", "replicas": 1}]
AT_THE_PEAK = 'while pause 20 2; do [ "$(count web)" = 2 ] && start; done'


def try_program(cli: Any, program: str, options: str = "", **keys: Any) -> dict[str, Any]:
    Path("swarm.yaml").write_text(json.dumps(SWARM | keys))
    Path("program.sh").write_text(HELPERS + program)
    cli(f"test swarm.yaml --crash-points -j 1 --json report.json --force {options} -- sh program.sh")
    return json.loads(Path("report.json").read_text())["runs"][0]["crash_points"]


def failing_ways(report: dict[str, Any]) -> set[str]:
    groups = (group for group in report["groups"] if group["state"] == "FAIL")
    return {way for group in groups for point in group["points"] for way in point["interruptions"]}


@pytest.mark.parametrize(
    ("script", "ways"),
    [
        ("is_marked && exit 0; until mark; do sleep 1; done; start", {"kill", "fail_read"}),
        ("mark; exit 0", {"conflict", "fail_read"}),
        ("mark && start; exit 0", {"lose_answer", "conflict", "fail_read"}),
        ("set -e; mark; start", set()),
    ],
    ids=["stops halfway", "ignores a refusal", "hides any error", "exits honestly"],
)
def test_a_script_is_interrupted_in_each_way_and_run_again(cli: Any, script: str, ways: set[str]) -> None:
    report = try_program(cli, script, "--max-points 1")

    assert (failing_ways(report), report["state"]) == (ways, "FAIL" if ways else "PASS")


@pytest.mark.parametrize(
    "if_locked",
    ["for _ in $(seq 15); do sleep 60; done", '[ "$(date +%s)" -gt "$(cat lock)" ] || exit 1'],
    ids=["waits 15 minutes", "fails twice in the same way"],
)
def test_a_script_that_outlasts_its_stale_lock_is_not_cut_short(cli: Any, if_locked: str) -> None:
    script = f"set -e; if [ -e lock ]; then {if_locked}; fi; echo $(($(date +%s) + 12)) >lock; mark; start; rm lock"

    report = try_program(cli, script, "--max-points 1")

    assert (report["state"], report["groups"]) == ("PASS", [])


def test_the_reruns_of_a_script_that_fails_leave_no_write_untried(cli: Any) -> None:
    script = "docker service update -d --image web:2 web; sleep 20; docker service rollback -d web; exit 1"

    report = try_program(cli, script, "--max-points 2 --missing web:2")

    assert (report["total"], report["notes"]) == (2, [])


@pytest.mark.parametrize("checks", ["standard", "invariants"])
def test_times_and_repeated_restarts_are_no_differences(cli: Any, checks: str) -> None:
    script = 'docker service update -d --force --env-add "AT=$(date +%s)" --label-add "at=$(date)" side'

    report = try_program(cli, script, "--max-points 1", checks=checks)

    assert (report["state"], report["groups"]) == ("PASS", [])


def test_a_second_secret_with_a_time_in_its_name_is_left_over_and_its_value_is_not_shown(cli: Any) -> None:
    report = try_program(cli, 'echo hunter2 | docker secret create "key-$(date +%s)" -')

    assert "the secret key-* #2 is left over" in " ".join(report["groups"][0]["sentences"])
    assert "hunter2" not in json.dumps(report) + Path(report["groups"][0]["scenario"]).read_text()


def test_a_lost_restart_is_found_and_its_saved_point_follows_the_write(cli: Any) -> None:
    restart = "docker service update -d --force side"
    report = try_program(cli, f"is_marked && exit 0; mark && {restart}", "--max-points 1")
    again = report["groups"][0]["again"].removeprefix("swarmsim ")

    for script, state in [
        (f"sleep 7; docker service scale -d web=2; is_marked && exit 0; mark && {restart}", "FAIL"),
        (f"is_marked && exit 0; {restart} && mark", "PASS"),
        (restart, "UNKNOWN"),
    ]:
        Path("program.sh").write_text(HELPERS + script)
        assert cli(again)[1].splitlines()[-1].startswith(state)


@pytest.mark.parametrize(("expect", "ways"), [([], set()), ([{"service": "side", "running": 1}], {"away"})])
def test_only_expectations_judge_a_controller_that_misses_a_state(cli: Any, expect: Any, ways: set[str]) -> None:
    report = try_program(cli, AT_THE_PEAK, "--controller --max-points 2", timeline=PEAK, expect=expect)

    assert (failing_ways(report), report["state"]) == (ways, "FAIL" if ways else "PASS")


def test_a_controller_that_only_reads_events_misses_one_while_it_restarts(cli: Any) -> None:
    program = "docker events --filter service=web | while read -r _; do until start; do sleep 1; done; done"

    report = try_program(cli, program, "--controller", timeline=PEAK[:1])

    assert failing_ways(report) == {"kill", "end_events"}
    assert "did not see that the operator's command scaled web to 2" in report["groups"][0]["sentences"][0]


def test_a_suspended_controller_keeps_its_stale_memory(cli: Any) -> None:
    program = 'while pause 15 3; do if count side; then [ "$done" ] || { start && done=1; }; else done=; fi; done'
    keys = {"timeline": [{"at": "30s", "remove": "side"}, {"at": "45s", "create": "side"}], "duration": "65s"}

    report = try_program(
        cli, program, "--controller --max-points 3", **keys, expect=[{"service": "side", "running": 1}]
    )

    assert failing_ways(report) == {"away"}
    assert "was suspended" in report["groups"][0]["sentences"][0]


def test_a_controller_that_writes_nothing_is_unknown(cli: Any) -> None:
    expect = [{"service": "web", "running": "1..", "nothing_happens": True}]  # so that the plain run passes
    points = try_program(cli, "count web; sleep 999", "--controller", timeline=PEAK[:1], expect=expect)

    assert points["state"] == "UNKNOWN"


def test_no_run_starts_after_the_guard_has_refused_another_daemon(cli: Any, tmp_path_factory: Any) -> None:
    folder = tmp_path_factory.mktemp("outside")
    script = f"is_marked && echo >>{folder}/tries && docker -H unix://{folder}/none.sock ps; mark && start"

    assert try_program(cli, script)["state"] == "FAIL"
    assert (folder / "tries").read_text() == "\n"


def test_a_point_does_not_pass_without_its_program(cli: Any) -> None:
    point = {"effect": "kill", "after_write": "own update of service web"}
    Path("point.yaml").write_text(json.dumps(SWARM | {"command": {"crash_point": point}}))

    assert cli("test point.yaml")[1].splitlines()[-1].startswith("UNKNOWN")
