"""Running a user's command in simulated time."""

from __future__ import annotations

import shutil
import subprocess

import pytest

from swarmsim.tools.explore.generators.scripts import cause_of
from swarmsim.tools.scripts.testing import ServedSwarm
from swarmsim.tools.serve import processes
from tests.tools.scripts.runs import keys, sh
from tests.tools.serve.clients import needs_cli, send, service

pytestmark = pytest.mark.skipif(not processes.AVAILABLE, reason="needs /proc")


def test_sleep_timeout_and_date_follow_simulated_time() -> None:
    script = """a=$(date +%s); sleep 10m 1; timeout 20 sleep 1d; echo $? $(($(date +%s) - a))
    timeout -s KILL 1 sleep 2; echo $?; timeout 5 sh -c 'exit 3'; echo $?
    echo $(($(date +%s) - $(date -d '5 minutes ago' +%s))) $(date -u -d 2020-01-01 +%s) $(date -u +%Y)"""

    assert sh(script).output.splitlines() == ["124 621", "137", "3", "300 1577836800 2025"]


def test_sleeps_in_the_background_end_in_the_order_of_their_times() -> None:
    done = sh("(sleep 30; echo late) & (sleep 1; sleep 1; echo early) & sleep 9 | cat; echo middle; wait")

    assert (done.output.split(), done.ended_at - done.started_at) == (["early", "middle", "late"], 30_000_000)


def test_bash_counts_simulated_seconds() -> None:
    assert sh("sleep 7; echo $SECONDS; SECONDS=0; sleep 90; echo $SECONDS", shell="bash").output.split() == ["7", "90"]


def test_python_follows_simulated_time() -> None:
    script = """if True:
        import asyncio, datetime, subprocess, time
        start, then = time.monotonic(), datetime.datetime.now()
        time.sleep(100)
        asyncio.run(asyncio.sleep(50))
        try:
            subprocess.run(["sleep", "100"], timeout=5)
        except subprocess.TimeoutExpired:
            print(round(time.monotonic() - start), (datetime.datetime.now() - then).seconds, time.gmtime().tm_year)
        end = time.time() + 3
        while time.time() < end:
            pass"""

    assert sh(script, shell="python").output.split() == ["155", "155", "2025"]


def test_an_unknown_wait_passes_in_real_time_and_is_reported() -> None:
    done = sh(f"timeout 1h {shutil.which('sleep')} 2; echo $?")

    assert done.output == "0\n"
    assert "real time" in "".join(done.notes)


def test_a_command_that_never_ends_hangs_but_one_long_sleep_does_not() -> None:
    limited = keys(command={"time_limit": "2m"})

    assert cause_of(sh("while :; do sleep 45; done", limited)) == "command-hangs"
    assert cause_of(sh("sleep infinity", limited)) == "command-hangs"
    assert cause_of(sh("sleep 10m", limited)) == "no-request"


@pytest.mark.slow
@needs_cli
def test_the_cli_waits_in_simulated_time_and_timestamps_follow_it() -> None:
    script = """a=$(date +%s); docker service update -q --update-monitor 2m --image shop:2 web
    echo $(($(date +%s) - a))
    docker service inspect -f '{{json .Spec.UpdateConfig.Monitor}} {{json .UpdatedAt}}' web; sleep 1h
    docker service ps -f desired-state=running --format '{{.CurrentState}}' web | uniq
    docker service logs --since 1m web | wc -l; docker service logs --since $a web | grep -c 'started: shop:2'
    docker events --since 1m --until $(($(date +%s) + 600)) && date +%H"""

    done, again = sh(script), sh(script)

    _, waited, inspected, *rest = done.output.splitlines()
    assert 120 < int(waited) < 180
    assert inspected.startswith('120000000000 "2025-01-01T00:0')
    assert rest[:3] == ["Running about an hour ago", "0", "2"]
    assert (done.passed, done.notes, done.result.digest) == (True, [], again.result.digest)


@pytest.mark.slow
@needs_cli
def test_polling_loop_without_sleep_makes_progress() -> None:
    script = """if True:
        import docker
        service = docker.from_env().services.get("web")
        service.update(image="shop:2")
        while service.attrs.get("UpdateStatus", {}).get("State") != "completed":
            service.reload()"""

    done = sh(script, shell="python")

    assert done.passed, done
    assert len(done.requests) < 400


@pytest.mark.slow
@needs_cli
def test_the_cli_shows_simulated_ages_without_a_command() -> None:
    with ServedSwarm(managers=1, workers=0, paused=True) as swarm:
        send(swarm, "POST /services/create", service(replicas=1))
        swarm.step("65m")
        script = "docker service ps web; docker service logs --since 1m web; docker ps"
        output = subprocess.check_output(script, shell=True, env=swarm.environ(), text=True)

    assert ("Running about an hour ago" in output, "Up About an hour" in output) == (True, True), output
    assert "[simulated]" not in output
