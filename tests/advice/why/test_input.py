"""`swarmsim why` reads whatever a dump holds without a crash or a made-up cause, and prints no secret."""

import copy
import json
import random
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.why.report import answer
from swarmsim.api.specs import ContainerSpec, Driver, TaskSpec
from swarmsim.scenario.docker_import.error_text import safe_error
from swarmsim.scenario.docker_import.inspect_output import InspectedObjects
from swarmsim.scenario.docker_import.present import read_present
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.scripts.testing import ServedSwarm
from tests.real import task_histories
from tests.support import nightly
from tests.tools.serve.clients import needs_cli
from .conftest import Ask
from .dumps import BAD, CRASHES, DATABASE, GOOD, LABELLED, W1_OFF, rewrite, save_dump, write_stack

PASTES = {
    "table": "ID  NAME  IMAGE  NODE  DESIRED STATE  CURRENT STATE  ERROR\nx1  a.1  a:1  n  Running  New 2 hours ago\n",
    "no header": "It hangs:\r\n> x1 a.1 a:1 n Shutdown Failed 3 seconds ago “task: non-zero exit (1)”\r\n",
    "Markdown": "| ID | NAME | MODE | REPLICAS |\n| --- | --- | --- | --- |\n| x1 | a | replicated | 0/1 |\n",
    "pretty": f"$ docker service inspect --pretty a\n\nID:\t\t{'x' * 25}\nName:\t\ta\n",
    "info": "```\nServer:\n Swarm: active\n  Is Manager: true\n```\n",
}


@pytest.mark.parametrize("paste", PASTES)
@pytest.mark.parametrize("line", ["why pasted.txt", "why pasted.txt a", "import pasted.txt", "run pasted.txt"])
def test_pasted_output_gets_the_commands_that_save_a_dump(ask: Ask, paste: str, line: str) -> None:
    Path("pasted.txt").write_text(PASTES[paste], encoding="utf-8")

    ran = ask(line)

    assert ran.code == 2
    assert "docker inspect $(docker service ps -q $(docker service ls -q)) > tasks.json" in ran.text


def test_a_broken_stack_file_is_not_taken_for_a_paste(ask: Ask) -> None:
    Path("stack.yml").write_text("services:\n  a: {imag: a, hostname: 'replicated 0/1'}\n")

    assert "imag" in ask("run stack.yml").text


@pytest.mark.parametrize("step", [step for step in task_histories.STEPS if step not in ("worker-off", "drained")])
def test_a_real_swarm_that_has_recovered_has_no_problem(step: str) -> None:
    inspected = InspectedObjects.of([("dump", json.dumps(task_histories.dump(step)))])

    codes = {problem.code for each in answer(inspected, None).services for problem in each.problems}

    # Three power cuts within minutes look like a crash loop, and these dumps do not say when they were taken.
    assert codes == ({"may-be-failing"} if step == "all-power-loss" else set())


def test_a_missing_task_gives_a_remark_and_no_cause(ask: Ask) -> None:
    objects = save_dump({"web": {}, "db": {}}, timeline=[{"at": "10s", "kill": "web.1"}])
    web = next(service["ID"] for service in objects["services"] if service["Spec"]["Name"] == "shop_web")
    tasks = [task for task in objects["tasks"] if task["ServiceID"] != web or task["DesiredState"] == "shutdown"]
    rewrite({**objects, "tasks": tasks})

    ran = ask("why dump.json web --json")

    assert ran.data["services"][0]["problems"] == []
    assert "shop_web: its state is not known" in ran.text
    assert "shows no present task for 1 replica of shop_web" in ran.data["remarks"][0]


def test_a_dump_without_tasks_does_not_say_that_nothing_is_wrong(ask: Ask) -> None:
    rewrite({**save_dump(GOOD, BAD), "tasks": []})

    ran = ask("why dump.json")

    assert ran.text.startswith("Now: not known")
    assert "nothing wrong" not in ran.text


def damaged(objects: dict[str, Any], seed: int) -> dict[str, Any]:
    """Drop some objects and fields, and give some tasks another state, as if the swarm had changed meanwhile."""
    chance, objects = random.Random(seed), copy.deepcopy(objects)
    for kind in ("services", "tasks", "networks"):
        objects[kind] = [item for item in objects[kind] if chance.random() > 0.15]
    objects["nodes"] = [node for node in objects["nodes"] if "ManagerStatus" in node or chance.random() > 0.2]
    for task in objects["tasks"]:
        if chance.random() < 0.2:
            task["Status"]["State"] = chance.choice(["new", "pending", "running", "complete", "failed", "odd"])
        if chance.random() < 0.1:
            task["DesiredState"] = chance.choice(["ready", "running", "shutdown", "remove"])
        if chance.random() < 0.2:
            task.pop(chance.choice(["Spec", "CreatedAt", "UpdatedAt", "NodeID", "Slot"]), None)
    for service in objects["services"]:
        if chance.random() < 0.2:
            service["PreviousSpec"] = chance.choice([None, {}, {"Name": 3}])
    return objects


def test_parts_that_disagree_never_crash_a_command(ask: Ask) -> None:
    others = {
        "db": DATABASE,
        "agent": {"deploy": {"mode": "global"}},
        "job": {"deploy": {"mode": "replicated-job"}, "x-sim": CRASHES},
        "mailer": {"deploy": {"restart_policy": {"max_attempts": 2}}, "x-sim": CRASHES},
    }
    objects = save_dump({**GOOD, **others}, {**BAD, **others}, cluster=LABELLED, timeline=W1_OFF)
    write_stack("new.yml", {**GOOD, **others}, with_x_sim=False)
    for seed in range(nightly.size(6, 40)):
        services = rewrite(damaged(objects, seed))["services"]
        names = [service["Spec"]["Name"] for service in services]
        for line in (
            "why dump.json",
            *(f"why dump.json {name}" for name in names),
            "import dump.json -o s.yaml --force",
        ):
            assert (ran := ask(line)).code == 0, (seed, ran.text)
        assert ask("run s.yaml --out ''").code < 2, seed
        ask("plan new.yml --from dump.json --stack shop --seeds 1")  # the fixture refuses a crash


def test_no_secret_is_printed_or_imported(ask: Ask) -> None:
    def app(password: str, **keys: Any) -> Any:
        secrets = {"environment": [f"DB_PASSWORD={password}"], "entrypoint": [f"/serve --key {password}"]}
        return {"app": {**secrets, "labels": {"note": password}, "deploy": GOOD["app"]["deploy"], **keys}}

    save_dump(app("hunter2-old"), app("hunter2-new", **{"x-sim": {"fail": "start"}}))

    outputs = [ask(line) for line in ("why dump.json", "why dump.json app --json", "import dump.json")]

    assert "executable file not found" in outputs[1].text
    assert "hunter2" not in str(outputs)


@pytest.mark.parametrize(
    "error",
    [
        "failed to mount local volume: mount //nas/a:/b, data: username=me,password=hunter2: permission denied",
        'failed to initialize logging driver: Post "https://logs.example/hunter2": refused',
        'exec: "sh -c login hunter2": executable file not found',
        'expanding env failed: template: expansion:1: function "hunter2" not defined',
        "failed to initialize logging driver: splunk: 403 for token hunter2-log",
    ],
)
def test_an_error_loses_what_it_quotes(error: str) -> None:
    task = TaskSpec(ContainerSpec("app"), log_driver=Driver("splunk", {"splunk-token": "hunter2-log"}))

    assert "hunter2" not in safe_error(error, task)


def test_reading_grows_linearly_with_the_tasks(monkeypatch: pytest.MonkeyPatch) -> None:
    from swarmsim.api import docker_json

    objects, parsed = task_histories.dump("update"), []
    tasks = [item for item in objects if "DesiredState" in item and item.get("Slot")]
    many = [{**task, "ID": f"{task['ID']}{n}", "Slot": task["Slot"] + 10 * n} for n in range(1, 100) for task in tasks]
    parse = docker_json.service_spec_from_json
    monkeypatch.setattr(docker_json, "service_spec_from_json", lambda data: parsed.append(data) or parse(data))

    counts = []
    for extra in ([], many):
        read_present(InspectedObjects.of([("dump", json.dumps([*objects, *extra]))]))
        counts.append(len(parsed))

    assert counts[1] == 2 * counts[0], "each distinct spec is parsed once, however many tasks have it"


@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("why", "name a dump"),
        ("why dump.json wbe", "did you mean `web`?"),
        ("why dump.json web --at 5s", "explained as it is now"),
        ("why worker-crash", "name what to explain"),
        ("why worker-crash web --json -", "--json is for a real swarm"),
    ],
)
def test_a_wrong_call_says_what_to_write(ask: Ask, line: str, error: str) -> None:
    save_dump({"web": {}}, after="5s")

    ran = ask(line)

    assert ran.code == 2, ran.text
    assert error in ran.text, ran.text


@needs_cli
def test_the_real_client_is_enough_with_and_without_a_quorum(ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    scenario = Scenario(cluster={"managers": 2}, services={"api": {"image": "api", "x-sim": CRASHES}})
    with ServedSwarm(scenario, paused=True) as swarm:
        monkeypatch.setenv("DOCKER_HOST", swarm.docker_host())
        swarm.step("1m")
        assert ask("why --from-docker api --json").problem["code"] == "exit"
        swarm.inject("crash", "m2")
        swarm.step("1m")
        assert ask("why --from-docker --json").data["swarm"]["code"] == "no-quorum"
