"""`explore` runs a program in the situations that follow from its writes, and saves each failure so that it repeats."""

import json
import shutil
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.tools.explore.generators.program_situations import situations
from tests.tools.scripts.runs import UPDATE, keys, printed_command, sh

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")]

SWARM = keys(cluster={"managers": 1, "workers": 2})
RELEASES = ["missing", "late-crash", "paused", "full", "slow", "neighbour"]


@pytest.mark.parametrize(
    ("script", "is_controller", "names"),
    [
        (UPDATE, False, [*RELEASES, "leader"]),
        (f"sleep 20; {UPDATE}", False, [*RELEASES, "other-client", "leader"]),
        ("docker service create -d --name new shop:2", False, ["missing", "late-crash", "slow", "leader"]),
        ("docker node update --availability drain w2", False, ["full", "drained", "down", "leader"]),
        (
            "sleep 9; docker service scale -d web=3; sleep 999",
            True,
            ["full", "neighbour", "drained", "down", "other-client", "leader", "restart"],
        ),
    ],
    ids=["update", "late-update", "create", "drain", "scaler"],
)
def test_the_situations_follow_from_the_writes(script: str, is_controller: bool, names: list[str]) -> None:
    data = SWARM | {"command": {"controller": is_controller}}

    assert [each.name for each in situations(swarmsim.Scenario(**data), sh(script, data))] == names


def explore(cli: Any, program: str, options: str = "") -> tuple[int, list[str], str]:
    Path("swarm.yaml").write_text(json.dumps(SWARM))
    Path("program.sh").write_text(program)
    code, out = cli(f"explore swarm.yaml --seeds 1 --json found.json {options} -- sh program.sh")
    failures = json.loads(Path("found.json").read_text())["failures"]
    return code, [each["findings"][0]["kind"] for each in failures], out


SCALER = """
while sleep 10; do
    nodes=$(docker node ls --filter role=worker --format '{{.Availability}}') || %s
    count=$(echo "$nodes" | grep -c Active)
    docker service ls --format '{{.Replicas}}' | grep -q "/$count" || docker service update -d --replicas $count %s web
done
"""


@pytest.mark.parametrize("on_error", ["continue", "exit 1"])
def test_a_controller_that_waits_for_a_change_gets_one_and_may_exit(on_error: str, cli: Any) -> None:
    code, failures, out = explore(cli, SCALER % (on_error, ""), "--controller")

    assert (code, failures, "w2 is drained" in out) == (0, [], True)


def test_a_stale_image_shows_when_another_client_deploys_and_its_scenario_repeats_that(cli: Any) -> None:
    code, failures, out = explore(cli, SCALER % ("continue", "--image shop:1"), "--controller")

    assert (code, failures) == (1, ["undone-deploy"])
    again, text = cli(printed_command(out))
    assert again == 1 and "undone-deploy" in text


def test_a_controller_that_never_writes_is_not_tested(cli: Any) -> None:
    code, _, out = explore(cli, "while sleep 30; do docker node ls; done", "--controller")

    assert (code, out.splitlines()[-1].split(":")[0]) == (1, "UNKNOWN")


def test_only_in_a_situation_a_script_that_polls_reaches_its_time_limit_with_fewer_polls() -> None:
    script = f"{UPDATE}; until [ $((n += 1)) -gt 100 ]; do sleep 1; done"
    data = SWARM | {"command": {"time_limit": "2m", "situation": "full"}}

    assert sh(script, data).verdict.violations[0].kind == "command-hangs"
    assert sh(script, SWARM | {"command": {"time_limit": "2m"}}).passed


def test_damage_that_the_situation_contains_is_not_the_scripts() -> None:
    down = keys(
        {"at": "10s", "crash": "w1"},
        {"name": "down", "when": {"node": "w1", "state": "down"}},
        deploy={"placement": {"constraints": ["node.hostname == w1"]}},
        command={"generated": True, "situation": "down", "after": "down"},
    )
    script = "docker node update --availability drain w1; docker node ls | grep -q Down && exit 1; "

    assert sh(f"{script} docker node update --availability active w1", down).passed


@pytest.mark.parametrize(("wait", "passes"), [(0, True), (60, False)])
def test_in_its_situation_a_late_crash_counts_only_if_it_comes_before_the_exit(wait: int, passes: bool) -> None:
    command = {"situation": "late-crash", "images": {"shop:2": {"run": "40s", "exit": 1}}}

    run = sh(f"docker service update --image shop:2 web; sleep {wait}", keys(command=command))

    assert (run.passed, any("crashed" in note for note in run.notes)) == (passes, passes)


@pytest.mark.parametrize(("wait", "failures"), [("sleep 20", ["early-drain"]), ("sleep 90", [])])
def test_a_slow_start_shows_a_script_that_drains_on_too_soon(wait: str, failures: list[str]) -> None:
    step = "docker node update --availability"
    script = f"for n in w1 w2; do {step} drain $n; {wait}; {step} active $n; done"
    slow = next(each for each in situations(swarmsim.Scenario(**SWARM), sh(script, SWARM)) if each.name == "slow")

    assert [each.kind for each in sh(script, slow.data).verdict.violations] == failures


@pytest.mark.parametrize(("count", "passes"), [("ls -q --filter name=web", False), ("inspect -f x web", True)])
def test_a_neighbour_shows_a_filter_that_matches_longer_names(count: str, passes: bool) -> None:
    script = f"docker service update --image shop:2 web; [ $(docker service {count} | wc -l) = 1 ]"
    derived = situations(swarmsim.Scenario(**SWARM), sh(script, SWARM))

    assert sh(script, next(each for each in derived if each.name == "neighbour").data).passed == passes
