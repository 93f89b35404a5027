"""The report on a program says what to look at next."""

import shutil

import pytest

from tests.tools.scripts.runs import keys, sh

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")]

SWARM = {"cluster": {"managers": 1, "workers": 0}, "services": {"api": {"image": "api:1"}, "web": {"image": "web:1"}}}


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
