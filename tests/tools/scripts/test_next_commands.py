"""The report on a program says which test to run next, and that test tells a wrong program from a correct one."""

import json
import re
import shutil
from pathlib import Path
from typing import Any

import pytest

from tests.tools.scripts.runs import keys, sh

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")]

SWARM = {"cluster": {"managers": 1, "workers": 0}, "services": {"api": {"image": "api:1"}, "web": {"image": "web:1"}}}
HELPERS = """
update() { docker service update -d --image "$1:2" "$1"; }
await() { until docker service inspect --format '{{.UpdateStatus.State}}' api | grep -E "$1"; do sleep 100; done; }
"""


def commands_after(cli: Any, program: str, options: str = "", **more: Any) -> dict[str, str]:
    Path("swarm.yaml").write_text(json.dumps(SWARM | more))
    Path("program.sh").write_text(HELPERS + program)
    code, out = cli(f"test swarm.yaml --strict {options} -- sh program.sh")
    assert code == 0, out
    return dict(re.findall(r"(slow|failed): swarmsim (.*)", out))


@pytest.mark.parametrize(("wait", "code"), [("sleep 8", 1), ("await completed", 0)])
def test_the_slow_rollout_fails_a_script_that_waits_for_a_fixed_time(cli: Any, wait: str, code: int) -> None:
    deadline = {"service": "api", "image": "api:2", "within": "10s", "after": "steady"}

    actual, out = cli(commands_after(cli, f"update api; {wait}", expect=[deadline])["slow"])

    assert (actual, "slow:" in out) == (code, False)


@pytest.mark.parametrize(("states", "code"), [("completed", 1), ("completed|paused", 0)])
def test_the_failed_rollout_fails_a_controller_that_it_blocks(cli: Any, states: str, code: int) -> None:
    program = f"update api; sleep 20; await '{states}'; update web; sleep 9999"
    goals = [{"service": name, "image": f"{name}:2"} for name in ("api", "web")]

    actual, out = cli(commands_after(cli, program, "--controller", expect=goals, strict=True)["failed"])

    assert (actual, "not tried" in out) == (code, False)


def test_scaling_is_no_rollout(cli: Any) -> None:
    assert commands_after(cli, "docker service scale -d web=2; sleep 20") == {}


@pytest.mark.parametrize(("end", "has_hint"), [("sleep infinity", True), ("exit 1", False)])
def test_only_a_script_that_never_ends_may_be_a_controller(end: str, has_hint: bool) -> None:
    run = sh(f"docker node ls; {end}", keys(command={"time_limit": "2m"}))

    assert (run.passed, "--controller" in run.verdict.seen) == (False, has_hint)


@pytest.mark.parametrize(("pause", "has_note"), [(10, True), (30, False)])
def test_a_note_names_a_job_that_a_controller_replaces(pause: int, has_note: bool) -> None:
    job = {
        "image": "job:1",
        "x-sim": {"run": "20s"},
        "deploy": {"replicas": 0, "restart_policy": {"condition": "none"}},
    }
    program = f"for _ in 1 2; do docker service update -d --force --replicas 1 job; sleep {pause}; done; sleep 999"

    run = sh(program, SWARM | {"services": {"job": job}, "command": {"controller": True}})

    assert (run.passed, "the job job was stopped" in run.verdict.note) == (True, has_note)
