"""The present state has jobs, the limitations that a dump reveals, and what the dump does not show."""

import json
import random
import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.invariants.limitations import LIMITATIONS
from swarmsim.api.present import FailureKind
from swarmsim.api.states import TaskState
from swarmsim.scenario.docker_import.inspect_output import InspectedObjects
from swarmsim.scenario.docker_import.present import read_present
from tests.support import nightly
from .conftest import Answer, Ask
from .dumps import BAD, CRASHES, GOOD, Json, Services, host_port, on, reserving, rewrite, save_dump, write_stack

LIMIT = "--max-downtime 30s"
ON_W1 = "node.hostname == w1"


def plan(ask: Ask, services: Services, options: str = "") -> Answer:
    write_stack("new.yml", services, with_x_sim=False)
    return ask(f"plan new.yml --from dump.json --stack shop --jobs 1 {options} --json")


def limitation(ran: Answer) -> str | None:
    name: str | None = ran.problem["limitation"]
    assert name is None or name in {each.name for each in LIMITATIONS}
    return name


# ---- jobs ------------------------------------------------------------------------------------------------


def job(*constraints: str, mode: str = "replicated-job", run: str = "1h", exit: int = 0, **deploy: Any) -> Services:
    return {"job": {**on(*constraints, mode=mode, **deploy), "x-sim": {"run": run, "exit": exit}}}


@pytest.mark.parametrize(
    ("services", "code"),
    [
        (job(), None),
        (job(run="2s", replicas=3), None),
        (job(run="2s", mode="global-job"), None),
        (job(run="1s", exit=3), "exit"),
        (job(run="1s", exit=3, mode="global-job"), "exit"),
        (job(run="1s", exit=3, restart_policy={"condition": "none"}), "given-up"),
        (job(run="1s", exit=3, restart_policy={"max_attempts": 1}), "given-up"),
        (job("node.labels.a == b"), "pending"),
        (job("node.labels.a == b", mode="global-job"), "no-node"),
    ],
)
def test_a_job_has_a_problem_unless_it_runs_or_has_completed(ask: Ask, services: Services, code: Any) -> None:
    save_dump(services)

    problems = ask("why dump.json job --json").data["services"][0]["problems"]

    assert [problem["code"] for problem in problems] == ([code] if code else [])
    assert ask("import dump.json -o swarm.yaml").code == 0


@pytest.mark.parametrize("mode", ["replicated-job", "global-job"])
def test_a_job_waits_for_its_node_until_it_is_run_again(ask: Ask, mode: str) -> None:
    services = job("node.role == worker", mode=mode, **({"replicas": 2} if mode == "replicated-job" else {}))
    save_dump(services, timeline=[{"at": "10s", "crash": "w1"}])

    ran = ask("why dump.json job --json")

    assert limitation(ran) == "job-waits-for-node"
    assert "docker service update --force shop_job" in ran.commands
    assert plan(ask, services).rules("warning") == ["already-broken"]


@pytest.mark.parametrize(("keys", "timeline"), [({"exit": 3, "run": "1s"}, []), ({}, [{"at": "10s", "crash": "w1"}])])
def test_a_step_that_runs_a_job_again_says_so_first(ask: Ask, keys: Any, timeline: Any) -> None:
    save_dump(job(ON_W1, restart_policy={"condition": "none"}, **keys), timeline=timeline)

    *_, step = ask("why dump.json job --json").problem["next"]

    assert [cost["rule"] for cost in step["costs"]] == ["two-instances"]


def test_a_job_that_only_its_lost_node_can_run_is_not_forced(ask: Ask) -> None:
    save_dump(job(ON_W1), timeline=[{"at": "10s", "crash": "w1"}])

    assert ask("why dump.json job --json").commands == ["", ""]


@pytest.mark.parametrize(("max_concurrent", "completed"), [(1, 1), (2, 2)])
def test_an_imported_job_goes_on_from_its_state(ask: Ask, max_concurrent: int, completed: int) -> None:
    objects = save_dump(job("node.role == worker", replicas=2), timeline=[{"at": "10s", "crash": "w1"}])
    objects["services"][0]["Spec"]["Mode"]["ReplicatedJob"] = {"MaxConcurrent": max_concurrent, "TotalCompletions": 3}
    next(task for task in objects["tasks"] if task["NodeID"] != _node_id(objects, "w1"))["Status"]["State"] = "complete"
    assert ask(f"why {_dump(objects)}").text.startswith("Now: shop_job 1/3 completed")
    ask("import dump.json -o swarm.yaml")

    tasks = swarmsim.run("swarm.yaml").cluster.store().tasks.values()

    states = sorted((task.status.state, task.node_id) for task in tasks)
    assert states == [(TaskState.PENDING, "w1"), *[(TaskState.COMPLETE, "w2")] * completed]


def _node_id(objects: Json, name: str) -> str:
    return str(next(node["ID"] for node in objects["nodes"] if node["Description"]["Hostname"] == name))


def _dump(objects: Json) -> str:
    rewrite(objects)
    return "dump.json"


@pytest.mark.parametrize(("copies", "name"), [(1, None), (2, "job-runs-twice")])
def test_a_failed_task_of_a_job_that_was_not_replaced_is_reported(ask: Ask, copies: int, name: Any) -> None:
    objects = save_dump(job(), after="90s")
    [task] = objects["tasks"]
    task["Status"] |= {"State": "failed", "Err": "task: non-zero exit (255)", "ContainerStatus": {"ExitCode": 255}}
    objects["tasks"] = [{**task, "ID": f"task{number}"} for number in range(copies)]

    ran = ask(f"why {_dump(objects)} job --json")

    assert (ran.problem["code"], limitation(ran)) == ("given-up", name)
    assert "docker service update --force shop_job" in ran.commands


# ---- the limitations of services -------------------------------------------------------------------------


def edge(image: str, order: str = "start-first", **deploy: Any) -> Services:
    return {"edge": {"image": image, **host_port(8081), **on(ON_W1, update_config={"order": order}, **deploy)}}


STUCK = edge("edge:1"), edge("edge:2")
#: Any event makes the scheduler try again, and so drop a task whose service has changed.
TOUCH = [{"at": "70s", "label": "w2", "labels": "a=b"}]


def test_a_deploy_that_changes_nothing_leaves_a_stuck_update_its_old_task(ask: Ask) -> None:
    save_dump(*STUCK, STUCK[1], timeline=TOUCH)

    ran = plan(ask, STUCK[1])

    assert (ran.rules("error"), ran.data["services"]["edge"]["down"]) == (["update-stuck"], 0)
    assert limitation(ask("why dump.json edge --json")) == "update-waits-forever"


def test_stop_first_takes_a_service_down_if_its_waiting_task_was_dropped(ask: Ask) -> None:
    save_dump(*STUCK, STUCK[1], timeline=TOUCH)

    kept, replaced = plan(ask, edge("edge:2", "stop-first")), plan(ask, edge("edge:3", "stop-first"))

    assert (kept.rules("error"), kept.data["services"]["edge"]["down"]) == (["update-stuck"], None)
    assert replaced.code == 0


def test_a_dropped_task_stays_pending_until_it_is_replaced(ask: Ask) -> None:
    services = edge("edge:2", "stop-first")
    save_dump(*STUCK, STUCK[1], services, timeline=TOUCH)

    ran = ask("why dump.json edge --json")

    assert (limitation(ran), ran.problem["certainty"]) == ("pending-task-not-retried", "certain")
    assert ran.commands == ["docker service update --force shop_edge"]
    assert plan(ask, services).rules("warning") == ["already-broken"]
    assert plan(ask, services, LIMIT).code == 1
    assert plan(ask, edge("edge:3", "stop-first"), LIMIT).code == 0


@pytest.mark.parametrize(("deploys", "name"), [(1, None), (2, "pending-task-not-retried")])
def test_a_label_alone_does_not_start_a_task_whose_service_has_changed(ask: Ask, deploys: int, name: Any) -> None:
    save_dump(*[{"app": on("node.labels.db == true")}] * deploys, cluster={"managers": 1})

    ran = ask("why dump.json app --json")

    assert limitation(ran) == name
    assert [text.split()[1] for text in ran.commands] == ["node", "service"][:deploys]


@pytest.mark.parametrize(
    ("versions", "name"),
    [
        ((GOOD, BAD), "update-paused"),
        (({"app": {"deploy": {"restart_policy": {"max_attempts": 1}}, "x-sim": CRASHES}},), "attempts-used-up"),
        (({"app": {"x-sim": CRASHES}},), None),
    ],
)
def test_a_limitation_has_the_name_that_a_run_gives_it(ask: Ask, versions: Any, name: Any) -> None:
    save_dump(*versions)

    assert limitation(ask("why dump.json app --json")) == name


@pytest.mark.parametrize("seed", nightly.first(2, range(24)))
def test_an_unrelated_service_changes_no_answer(ask: Ask, seed: int) -> None:
    choose = random.Random(seed).choice
    versions = choose([STUCK, (*STUCK, STUCK[1])]) if seed % 2 else [edge(f"edge:{n}", mode="global") for n in (1, 2)]
    other = choose([{"other": {"x-sim": CRASHES}}, job("node.hostname == w2"), {"other": on("node.labels.a == b")}])
    new = versions[-1]
    if seed % 4 >= 2:
        new = json.loads(json.dumps(new).replace("start-first", "stop-first"))
    objects = save_dump(*({**version, **other} for version in versions))
    [service] = (each for each in objects["services"] if each["Spec"]["Name"] == "shop_edge")
    tasks = [task for task in objects["tasks"] if task["ServiceID"] == service["ID"]]
    answers = []
    for dump, extra in ((objects, other), ({**objects, "services": [service], "tasks": tasks}, {})):
        problem = ask(f"why {_dump(dump)} edge --json").problem
        findings = plan(ask, {**new, **extra}).data["findings"]
        # The neighbour's restarts can decide whether the scheduler drops the task in a run. Either way, that is an
        # error, but only such a run gets the warning about what it leaves behind.
        own = (each for each in findings if each["services"] == ["edge"] and each["rule"] != "mixed-versions")
        answers.append((problem, [(each["rule"], each["level"]) for each in own]))

    assert answers[0] == answers[1]


# ---- what is not known -----------------------------------------------------------------------------------


def test_the_error_of_a_pull_is_told_from_other_rejections(ask: Ask) -> None:
    objects = save_dump({"app": {"image": "hub.example:5000/app:1", "x-sim": {"fail": "pull"}}})
    kinds = {
        'Head "https://hub.example:5000/v2/app/manifests/1": no basic auth credentials': FailureKind.IMAGE,
        'Get "https://mirror.example/v2/": dial tcp: connect: network is unreachable': FailureKind.IMAGE,
        "dial tcp: lookup hub.example on 127.0.0.53:53: no such host": FailureKind.IMAGE,
        "toomanyrequests: You have reached your unauthenticated rate limit": FailureKind.IMAGE,
        "tls: failed to verify certificate: x509: certificate has expired": FailureKind.IMAGE,
        "no match for platform in manifest: not found": FailureKind.IMAGE,
        "failed to register layer: no space left on device": FailureKind.IMAGE,
        "denied: requested access to the resource is denied": FailureKind.IMAGE,
        "network registry not found": FailureKind.REJECTED,
        "create image-store: VolumeDriver.Create: unauthorized": FailureKind.REJECTED,
        "context deadline exceeded": FailureKind.REJECTED,
        'invalid mount config for type "bind": bind source path does not exist: /srv/image': FailureKind.MOUNT,
    }
    for error, kind in kinds.items():
        for task in (task for task in objects["tasks"] if task["Status"]["State"] == "rejected"):
            task["Status"]["Err"] = error
        present = read_present(InspectedObjects.of([("dump.json", Path(_dump(objects)).read_text())]))

        assert present.services["shop_app"].now.failures["current"].kind is kind, error


def test_a_variable_does_not_cure_an_unknown_rejection(ask: Ask) -> None:
    objects = save_dump({"app": {"x-sim": {"fail": "pull"}}})
    for task in (task for task in objects["tasks"] if task["Status"]["State"] == "rejected"):
        task["Status"]["Err"] = "something new"
    rewrite(objects)

    assert plan(ask, {"app": {"environment": ["LOG=1"]}}).rules("error") == ["no-start"]
    assert plan(ask, {"app": {"image": "app:2"}}).code == 0


@pytest.mark.parametrize(("limit", "after"), [(1, "40s"), (1, "43s"), (1, "46s"), (2, "40s"), (2, "43s"), (2, "46s")])
def test_a_crash_loop_without_its_history_is_not_taken_for_a_start(ask: Ask, limit: int, after: str) -> None:
    cluster = {"managers": 1, "swarm": {"task_history_limit": limit}}
    save_dump({"app": {"x-sim": {"run": "4s", "exit": 3}}, "web": {}}, cluster=cluster, after=after)

    [service] = ask("why dump.json --json").data["services"]

    assert service["name"] == "shop_app"
    assert service["problems"][0]["code"] in ("may-be-failing", "exit")
    assert plan(ask, {"app": {}, "web": {}}).rules("warning")


@pytest.mark.parametrize(
    ("after", "code", "warnings"), [("40s", "starting", []), ("20m", "stalled", ["already-broken"])]
)
def test_a_long_wait_points_to_the_node(ask: Ask, after: str, code: str, warnings: list[str]) -> None:
    save_dump({"app": {"x-sim": {"pull": "5h"}}}, cluster={"managers": 1}, after=after)

    ran = ask("why dump.json app --json")

    assert ran.problem["code"] == code
    assert re.search(r"is (\d+ seconds|(19|20) minutes) old", ran.text)
    assert plan(ask, {"app": {"environment": ["LOG=1"]}}).rules("warning") == warnings


@pytest.mark.parametrize("kept", [0, 1, 2])
def test_a_dump_that_lacks_a_service_is_not_called_well(ask: Ask, kept: int) -> None:
    objects = save_dump(GOOD)
    dump = _dump({**objects, "services": objects["services"][:kept]})

    assert ("not known" in ask(f"why {dump} --json").data["now"]) == (kept < 2)


# ---- repairs ---------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        (on("node.labels.typo == a"), on(ON_W1), 0),
        (on("node.labels.typo == a"), on("node.labels.typo == b"), 1),
        (reserving("64g"), reserving("1g"), 0),
        (reserving("64g"), reserving("63g"), 1),
        ({**on(ON_W1), **host_port(80)}, {**on(ON_W1), **host_port(81)}, 0),
        ({"x-sim": CRASHES}, {"environment": ["LOG=1"]}, 1),
        ({"x-sim": {"fail": "pull"}}, {"image": "app:2"}, 1),
    ],
)
def test_a_repair_passes_a_limit_only_if_it_follows_from_the_rules(ask: Ask, old: Any, new: Any, code: int) -> None:
    holder = {"holder": {**on(ON_W1), **host_port(80)}}
    save_dump(holder, {**holder, "app": old})

    ran = plan(ask, {**holder, "app": new}, LIMIT)

    assert (ran.code, bool(ran.data["findings"])) == (code, bool(code))
