"""Judging a user's command."""

import json
import os
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.tools.explore.generators.scripts import RandomFaults
from swarmsim.tools.explore.script_search import cause_of
from swarmsim.tools.scripts.testing import ServedSwarm
from swarmsim.tools.serve import processes
from tests.support import nightly
from tests.tools.scripts.runs import CRASHING, UPDATE, keys, printed_command, sh
from tests.tools.serve.clients import needs_cli, send, service

pytestmark = pytest.mark.skipif(not processes.AVAILABLE, reason="needs /proc")


# ---- the verdict -----------------------------------------------------------------------------------------

BROKEN = keys(command={"images": CRASHING})
DECLARED = keys(command={"deploys": {"web": "shop:2"}})
CRASH = {"at": "0s", "crash": "m1", "for": "10s"}


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize(
    ("script", "scenario", "cause"),
    [
        (f"{UPDATE}; sleep 60", keys(), ""),
        (f"{UPDATE}; sleep 1", keys(), "early-success"),
        (f"{UPDATE}; sleep 1; exit 1", keys(), "false-failure"),
        (f"{UPDATE}; sleep 60", BROKEN, "false-success/crashes"),
        (f"{UPDATE}; sleep 60; exit 1", BROKEN, "broken-release"),
        (f"{UPDATE}; sleep 60; docker service rollback web; exit 1", BROKEN, ""),
        (f"{UPDATE}; sleep 60; docker service rollback web", BROKEN, "false-success/rolled-back"),
        (f"{UPDATE} --constraint-add node.role==none; sleep 60", keys(), "false-success/incomplete"),
        (f"{UPDATE}; docker info; sleep 60; true", keys({**CRASH, "at": "steady"}), "false-success/not-deployed"),
        ("docker service rm web; docker service create -d --name=. shop:2", keys(), "own-damage/service"),
        (f"{UPDATE}; sleep 60; docker service create -d --name=. shop:2; true", keys(), "false-success/not-deployed"),
        ("for n in m1 w1; do docker node update --availability drain $n; done", keys(), "left-broken/service"),
        ("docker service update -d --image shop:2 wbe; true", keys(), "nothing-deployed"),
        # The image needs its digest to be the same, because client 29 does not look it up in an update.
        (
            "docker service update -d --image $(docker service inspect web | grep -o 'shop:1@sha256:[0-9a-f]*') web",
            keys(),
            "nothing-deployed",
        ),
        ("docker service rm web; docker service create -d --network no shop:2; true", keys(), "nothing-deployed"),
        (f"{UPDATE} --replicas 0; sleep 60", keys(), "nothing-deployed"),
        ("docker service scale -d web=0; sleep 60", keys(expect=[{"service": "web", "running": 0}]), ""),
        ("docker node update --label-add a=b w1", keys(), ""),
        (f"{UPDATE}; sleep 60", DECLARED, ""),
        (f"{UPDATE}; sleep 60".replace(":2", ""), keys(command={"deploys": {"web": "docker.io/library/shop"}}), ""),
        (f"{UPDATE}; sleep 60".replace(":2", ":20"), DECLARED, "false-success/not-as-declared"),
        (f"{UPDATE} --replicas 0; sleep 60", DECLARED, "false-success/not-as-declared"),
        ("docker service rm web", DECLARED, "false-success/not-as-declared"),
        ("docker service create -q --name api api:2", DECLARED, "false-success/not-as-declared"),
        ("docker service inspect nothing", keys(), "command-failed"),
        ("docker service create --name job --mode replicated-job --replicas 2 shop:2", keys(), ""),
        ("docker service create --name each --mode global shop:2 && docker service scale web=3", keys(), ""),
    ],
)
def test_exit_code_must_match_the_outcome_of_the_deployment(script: str, scenario: dict[str, Any], cause: str) -> None:
    done = sh(script, scenario)

    assert (cause_of(done), done.passed) == (cause, not cause), done


@pytest.mark.slow
@needs_cli
def test_a_pass_names_the_images_and_what_was_left_out() -> None:
    done = sh("docker service create -q --name api api:2")

    assert done.verdict.seen.endswith("the new version of api (api:2) runs; not changed: web")


@pytest.mark.slow
@needs_cli
def test_a_pass_names_the_nodes_that_were_left_drained() -> None:
    done = sh("docker node update --availability drain w1")

    assert done.verdict.seen.endswith("left drained or paused: w1")


@pytest.mark.slow
@needs_cli
def test_a_manager_that_is_down_is_not_mistaken_for_a_wrong_docker_host() -> None:
    done = sh("docker node update --label-add a=b w1; true", keys({**CRASH, "at": "steady"}))

    assert cause_of(done) == "no-request", done
    assert "DOCKER_HOST" not in done.verdict.seen, done


@pytest.mark.slow
@needs_cli
def test_login_does_not_go_to_the_real_registry_while_the_manager_is_down(monkeypatch: pytest.MonkeyPatch) -> None:
    login = "echo secret | timeout 3 docker login -u ci --password-stdin registry.invalid; echo code $?"
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        proxy.setblocking(False)
        monkeypatch.setenv("HTTPS_PROXY", f"http://127.0.0.1:{proxy.getsockname()[1]}")

        done = sh(f"{login}; sleep 60; {login}", keys({**CRASH, "at": "steady"}, command={"changes": {}}))

        with pytest.raises(BlockingIOError):
            proxy.accept()
    assert [line for line in done.output.splitlines() if line.startswith("code")] == ["code 1", "code 0"]


def test_a_first_deployment_that_keeps_crashing_fails() -> None:
    with ServedSwarm(managers=1, workers=0, paused=True, images=CRASHING) as swarm:
        send(swarm, "POST /services/create", service(image="shop:2"))

        assert [violation.kind for violation in swarm.settle().violations] == ["release-crashes"]


def test_a_command_that_sends_no_request_does_not_pass(cli: Any) -> None:
    code, output = cli("serve --managers 1 --private-image r.example.com --x-sim 'shpo:2=exit: 1' -- true")

    assert code == 1, output
    assert "sent no request" in output, output
    assert "--x-sim shpo:2" in output, output


def test_the_command_gets_none_of_the_users_docker_configuration(monkeypatch: pytest.MonkeyPatch) -> None:
    own = Path(os.environ["DOCKER_CONFIG"])
    (own / "contexts").mkdir(parents=True)
    (own / "config.json").write_text('{"currentContext": "prod"}')
    monkeypatch.setenv("DOCKER_AUTH_CONFIG", "secret")

    files, config = sh("echo $(ls $DOCKER_CONFIG) $DOCKER_AUTH_CONFIG; cat $DOCKER_CONFIG/*").output.splitlines()

    assert (files, json.loads(config)) == ("config.json", {"auths": {"swarmsim.invalid": {}}})


def test_opening_a_scenario_never_runs_its_command(cli: Any) -> None:
    Path("failed.yaml").write_text("cluster: {managers: 1}\ncommand: {run: [touch, ran]}\n")

    for line, code in (("run -q failed.yaml", 1), ("test -j 1 failed.yaml", 1), ("shrink failed.yaml", 2)):
        exit_code, output = cli(line)
        assert exit_code == code, output
        assert "-- touch ran" in " ".join(output.split()), output
    assert not Path("ran").exists()


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize(("options", "code"), [("", 1), ("--with-registry-auth", 0)])
def test_a_private_image_needs_registry_auth(cli: Any, options: str, code: int) -> None:
    line = f"serve --managers 1 --private-image r.example.com -- docker service create -d {options} r.example.com/a:1"

    assert cli(f"{line}".replace("create -d", "create -d --replicas 4"))[0] == code


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize(("script", "code"), [("docker info", 1), ("docker stack deploy -c shop.yml shop", 0)])
def test_expectations_can_name_services_that_the_command_creates(cli: Any, script: str, code: int) -> None:
    Path("e.yaml").write_text("cluster: {managers: 1}\nexpect: [{service: web, running: 3, within: 60s, after: 0s}]")

    exit_code, output = cli(f"serve e.yaml -- {script}")

    assert exit_code == code, output


@pytest.mark.slow
@needs_cli
def test_a_wait_that_is_too_short_fails_at_any_speed(cli: Any) -> None:
    script = "docker service create -d --label x-sim.start=60s a:1; sleep 5; docker service ls | grep 1/1"

    assert cli(f"serve --managers 1 --speed 20 -- sh -c '{script}'")[0] == 1


# ---- many runs -------------------------------------------------------------------------------------------


@pytest.mark.slow
@needs_cli
def test_the_printed_command_and_shrink_run_the_script_again(cli: Any) -> None:
    _, output = cli("serve shop.yml --crash w1@5s+2s --crash m1@6s+30s -- sh no_retry.sh")
    again = printed_command(output)

    code, repeated = cli(again)
    assert (code, repeated.split("digest ")[1][:12]) == (1, output.split("digest ")[1][:12])
    assert cli("test -j 1 out/served.yaml -- sh no_retry.sh")[0] == 1
    assert cli("test -j 1 out/served.yaml -- bash correct_poll.sh")[0] == 0
    assert "1 of 2 entries" in cli("shrink out/served.yaml -- sh no_retry.sh")[1]


@pytest.mark.slow
@needs_cli
def test_explore_finds_a_bug_and_prints_a_command_that_fails_again(cli: Any) -> None:
    code, output = cli("explore shop.yml --first -j 1 --set 'budget.only=[partition]' -- sh fixed_sleep.sh")

    assert code == 1, output
    assert "before the new version" in output, output
    assert "not deterministic" not in output, output
    assert cli(printed_command(output))[0] == 1


@pytest.mark.slow
@needs_cli
def test_explore_fails_a_script_that_deploys_nothing(cli: Any) -> None:
    code, output = cli("explore shop.yml -j 1 -- docker service ls")

    assert code == 1, output
    assert "it deployed nothing" in output, output
    assert cli(printed_command(output))[0] == 1


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize("script", ["sh correct_cli.sh", f"{sys.executable} correct_sdk.py"], ids=["cli", "sdk"])
def test_explore_does_not_blame_a_correct_script(cli: Any, script: str) -> None:
    code, output = cli(f"explore shop.yml --seeds {nightly.size(1, '1..2')} -j 1 -- {script}")

    assert code == 0, output


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize(("name", "verdict"), [("Backwards", "PASS"), ("WaitsForLabel", "UNKNOWN")])
def test_explore_passes_a_script_only_if_the_components_act(cli: Any, name: str, verdict: str) -> None:
    component = f"--with-component tests.components.idle:{name}"

    code, output = cli(f"explore shop.yml --seeds 1 -j 1 --set 'budget.only=[kill]' {component} -- sh correct_cli.sh")

    assert (code, output.splitlines()[-1].partition(":")[0]) == (int(verdict != "PASS"), verdict), output


def test_generated_faults_are_valid_and_stay_within_the_budget() -> None:
    base = swarmsim.Scenario(**keys(budget={"only": ["crash", "kill"], "for": "5s", "managers": 0}))
    script = RandomFaults("steady + ", (100, 110, 20_000), ("web.1",))

    entries = [entry for seed in range(30) for entry in base.from_data(script.generate(seed, base), "a").timeline]

    assert {entry.verb for entry in entries} == {"crash", "kill"}
    assert all(
        entry.action.crash == "w1" and entry.duration_range[1] <= 5_000_000
        for entry in entries
        if entry.verb == "crash"
    )


@pytest.mark.slow
@needs_cli
def test_served_swarm_with_a_speed_is_repeatable_and_can_judge_a_script() -> None:
    def digest() -> str:
        with ServedSwarm(managers=1, workers=1, speed=20) as swarm:
            script = f"docker service create -d --name web --replicas 2 shop:1; sleep 9; {UPDATE}"
            subprocess.run(script, shell=True, env=swarm.environ(), check=True)
            swarm.inject("crash", "w1", for_="30s")
            swarm.step("5s")
            value = swarm.result().digest
            assert not swarm.run(["sh", "-c", UPDATE.replace(":2", ":3")])
            assert swarm.run(["docker", "service", "update", "--image", "shop:4", "web"])
            return value

    assert digest() == digest()
