"""Each safety rule fails a program that breaks it, passes one that does not, and can be accepted."""

import re
import shutil
from typing import Any

import pytest

from swarmsim.tools.scripts.records import CommandRun
from tests.tools.scripts.runs import UPDATE, keys, sh

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")]

CONTROLLER = {"controller": True}
THREE_WORKERS = {"managers": 1, "workers": 3}


def kinds(run: CommandRun) -> list[str]:
    return [problem.kind for problem in run.verdict.violations]


def availability(value: str, node: str = "w1") -> str:
    return f"docker node update --availability {value} {node}"


def check(kind: str, script: str, scenario: dict[str, Any], shell: str = "sh") -> None:
    """The program breaks only this rule, and the printed setting accepts that."""
    run = sh(script, scenario, shell)
    assert kinds(run) == [kind]
    [name] = re.findall(r"command\.accept=\[(.*)\]", run.how_to_accept)
    assert sh(script, scenario | {"command": {**scenario.get("command", {}), "accept": [name]}}, shell).verdict.passed


DRAINED = keys(cluster={"managers": 1, "workers": 1, "nodes": {"w1": {"availability": "drain"}}})
REBOOT = f"{availability('drain')}; sleep 20; {availability('active')}"


def test_a_script_must_not_activate_a_node_that_was_drained_before() -> None:
    check("undone-drain", REBOOT, DRAINED)


@pytest.mark.parametrize(
    ("script", "scenario"),
    [
        (REBOOT, keys()),
        (f"{availability('active')}; {availability('drain')}", DRAINED),
        (REBOOT, DRAINED | {"expect": [{"node": "w1", "availability": "active"}]}),
    ],
    ids=["its-own-drain", "restored", "expected"],
)
def test_some_activations_undo_nothing(script: str, scenario: dict[str, Any]) -> None:
    assert kinds(sh(script, scenario)) == []


def test_a_controller_must_not_undo_a_working_deploy() -> None:
    deploy = {"at": "10s", "update": "web", "image": "shop:2"}
    revert = "sleep 30; docker service update -d --image shop:1 web; sleep 999"
    scenario = keys(deploy, command=CONTROLLER)

    check("undone-deploy", revert, scenario)
    assert kinds(sh(revert, scenario | {"expect": [{"service": "web", "image": "shop:1"}]})) == []
    assert kinds(sh(revert.replace("shop:1", "shop:3"), scenario)) == []
    failing = deploy | {"x-sim": {"fail": "start"}}
    assert kinds(sh(revert, keys(failing, command=CONTROLLER))) == []


ROLLS_BACK = keys(deploy={"update_config": {"failure_action": "rollback"}})
PARTIAL_SPEC = """
import docker, time
api = docker.from_env().api
web = api.inspect_service("web")
api.update_service("web", web["Version"]["Index"], name="web", task_template=web["Spec"]["TaskTemplate"], mode={
    "Replicated": {"Replicas": 3}}, fetch_current_spec=%s)
time.sleep(30)
"""


def test_a_write_must_not_drop_a_protection() -> None:
    check("dropped-setting", PARTIAL_SPEC % False, ROLLS_BACK, "python")


@pytest.mark.parametrize(
    "script",
    [
        "docker service scale web=1",
        "docker service update --update-monitor 9s web; docker service rollback web",
        "docker service update --update-monitor 9s web; docker service update --update-monitor 5s web",
    ],
    ids=["scale", "rollback", "its-own-setting"],
)
def test_a_scale_and_a_way_back_drop_nothing(script: str) -> None:
    assert "dropped-setting" not in kinds(sh(script, ROLLS_BACK))


def test_a_scale_that_replaces_every_task_is_a_warning() -> None:
    restarting, plain = sh(PARTIAL_SPEC % True, ROLLS_BACK, "python"), sh("docker service scale web=3")
    scale = sh("import docker, time; docker.from_env().services.get('web').scale(3); time.sleep(30)", shell="python")

    assert restarting.passed and scale.passed
    assert [any("replaced every task" in note for note in run.notes) for run in (scale, plain)] == [True, False]


CANARY = """
docker service create -d --name canary-$(date +%%s) --label canary shop:2; sleep 20
remove() { docker service rm $(docker service ls -q --filter label=canary); }
docker service ls | grep -q 'canary.* 1/1' || { %s; exit 1; }
%s
docker service update --image shop:2 web
"""
MISSING = keys(cluster={"managers": 1, "workers": 1, "images": {"shop:2": "missing"}})


def test_a_script_that_fails_must_remove_what_it_removes_otherwise() -> None:
    check("left-running", CANARY % (":", "remove"), MISSING)
    assert kinds(sh(CANARY % ("remove", "remove"), MISSING)) == []
    assert kinds(sh(CANARY % (":", ":"), MISSING)) == []


def patching(end: str = "") -> str:
    return f"for n in w1 w2; do {availability('drain', '$n')}; sleep 70; {availability('active', '$n')}; done; {end}"


def test_a_script_must_not_drain_on_while_a_replica_has_no_room() -> None:
    placement = {"constraints": ["node.role == worker"], "max_replicas_per_node": 1}
    full, pinned = ({"replicas": 3, "placement": placement}, {"placement": {"constraints": ["node.hostname == w1"]}})

    check("drain-without-room", patching(), keys(deploy=full, cluster=THREE_WORKERS))
    assert "drain-without-room" not in kinds(sh(patching("exit 1"), keys(deploy=full, cluster=THREE_WORKERS)))
    assert kinds(sh(patching(), keys(deploy=full | {"replicas": 2}, cluster=THREE_WORKERS))) == []
    assert kinds(sh(patching(), keys(deploy=pinned, cluster=THREE_WORKERS))) == []


def test_a_script_must_not_go_back_to_a_release_that_had_failed() -> None:
    earlier = {"at": "10s", "update": "web", "image": "shop:0"}
    paused = {"name": "paused", "when": {"service": "web", "update": "paused"}}
    cluster = {"managers": 1, "workers": 1, "images": {"shop:0": "missing", "shop:2": "missing"}}
    scenario = keys(earlier, paused, cluster=cluster, command={"after": "paused"})

    check("broken-rollback", f"{UPDATE}; sleep 20; docker service rollback -d web; exit 1", scenario)
    assert kinds(sh(f"{UPDATE}; sleep 20; docker service update --image shop:1 web; exit 1", scenario)) == []


ON_EVENTS = "docker events --filter type=node | while read -r _; do docker service scale -d web=3; done; %s"


def test_a_controller_must_still_react_after_a_temporary_fault() -> None:
    restart, drain = {"at": "10s", "crash": "m1", "how": "process", "for": "3s"}, {"at": "70s", "drain": "w1"}
    scenario = keys(restart, drain, command=CONTROLLER)
    drained = ON_EVENTS.replace("do docker", "do docker node ls | grep -q Drain && docker")

    check("no-reaction", drained % "sleep infinity", scenario)
    assert kinds(sh(drained % "exit 1", scenario)) == []


def test_a_late_crash_can_be_accepted() -> None:
    scenario = keys(command={"images": {"shop:2": {"run": "40s", "exit": 1}}})

    check("false-success", "docker service update --image shop:2 web", scenario)
