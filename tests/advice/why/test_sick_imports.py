"""An imported swarm begins in the state of the real one, and `run`, `why` and `survive` say so."""

import random
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.api.states import TaskState, UpdateState
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario, load
from swarmsim.trace.events import TaskChanged
from tests.support import nightly
from .conftest import Ask
from .dumps import (
    BAD,
    CRASHES,
    DATABASE,
    GOOD,
    LABELLED,
    W1_OFF,
    host_port,
    objects_of,
    on,
    reserving,
    rewrite,
    save_dump,
    serve,
)


def imported(ask: Ask) -> Scenario:
    ran = ask("import dump.json -o swarm.yaml --force")
    assert ran.code == 0, ran.text
    return load("swarm.yaml")


def test_draining_the_node_of_the_last_old_replica_takes_the_service_down(ask: Ask) -> None:
    save_dump(GOOD, BAD)
    state = (imported(ask).now or {})["shop_app"]
    [node] = [task.node for task in state.tasks if task.spec == "previous"]

    ran = ask(f"run swarm.yaml --failure drain:{node} --out '' --json")

    assert ran.code == 1
    assert ran.text.startswith("Now: shop_app 1/2, update paused.")
    assert " · shop_app ends with 0 of 2 replicas · " in ran.text.rpartition("FAIL: ")[2]
    [outage] = ran.data["outages"]  # the last line has no room for it after two worse facts
    assert (outage["service"], outage["lowest"], outage["recovered"]) == ("shop_app", 0, False)
    assert outage["time_at_lowest"] > 100
    assert "non-zero exit (3)" in ask("why swarm.yaml shop_app").text


def test_a_label_on_another_node_leaves_the_data_behind(ask: Ask) -> None:
    save_dump({"db": DATABASE}, cluster=LABELLED, timeline=W1_OFF)
    imported(ask)

    ran = ask("run swarm.yaml --set cluster.nodes.w2.labels.db=true --out ''")

    assert "data left behind: shop_db.1 on w1" in ran.text


def test_survive_asks_for_the_node_with_the_data_and_for_no_other(ask: Ask) -> None:
    save_dump({"db": DATABASE, "proxy": {"deploy": {"mode": "global"}}}, cluster=LABELLED, timeline=W1_OFF)
    imported(ask)

    ran = ask("survive swarm.yaml --seeds 1 --jobs 1 --json")

    assert (ran.code, ran.data["now"]) == (1, "Now: shop_db 0/1, pending; w1 is down.")
    assert "Bring w1 back, because the data is there" in ran.text
    assert "Add " not in ran.text
    assert "shop_proxy" not in ran.text


def test_survive_tries_its_failures_if_a_migration_has_finished_and_an_update_was_rolled_back(ask: Ask) -> None:
    migrate = {"deploy": {"restart_policy": {"condition": "none"}}, "x-sim": {"run": "2s"}}
    deploy = {"replicas": 2, "update_config": {"failure_action": "rollback"}}
    bad = {"image": "api:2", "deploy": deploy, "x-sim": CRASHES}
    save_dump({"api": {"deploy": deploy}, "migrate": migrate}, {"api": bad, "migrate": migrate})
    imported(ask)

    ran = ask("survive swarm.yaml --failure off:w1 --seeds 1 --jobs 1 --json")

    assert (ran.code, ran.data["comes_up"]) == (0, True)


def test_a_pending_task_of_a_scenario_names_the_holder_and_the_amounts(ask: Ask) -> None:
    proxy = {"proxy": {**host_port(8080), "deploy": {"mode": "global"}}}
    save_dump(proxy, {**proxy, "admin": host_port(8080), "report": reserving("64g")})
    imported(ask)
    held, too_large = "port 8080/tcp is held by shop_proxy", "it reserves 64 GiB of memory, but the node has only 8 GiB"

    survived = ask("survive swarm.yaml --seeds 1 --jobs 1").text

    assert held in ask("why swarm.yaml shop_admin").text
    assert too_large in ask("why swarm.yaml shop_report").text
    assert held in survived
    assert too_large in survived


def test_a_slot_that_was_given_up_stays_empty(ask: Ask) -> None:
    save_dump({"mailer": {"deploy": {"restart_policy": {"max_attempts": 2, "window": "1h"}}, "x-sim": CRASHES}})
    imported(ask)

    assert "max attempts 2 used up" in ask("why swarm.yaml shop_mailer").text


def test_the_needs_are_guessed_before_the_values_are_dropped(ask: Ask) -> None:
    Path("nginx.conf").write_text("location / { proxy_pass http://app:8000; }")
    proxy = {"image": "nginx", "ports": ["8080:80"], "configs": ["nginx"], **on("node.role == manager")}
    app = {"environment": ["DATABASE_URL=postgres://me:hunter22@db/shop"], **on("node.role == manager")}
    save_dump(
        {"proxy": proxy, "app": app, "db": DATABASE},
        cluster=LABELLED,
        top={"configs": {"nginx": {"file": "nginx.conf"}}},
    )
    scenario = imported(ask)

    ran = ask("survive swarm.yaml --failure off:w1 --request shop_proxy@5/s --seeds 1 --jobs 1 --json")

    assert scenario.data["services"]["shop_app"]["x-sim"]["uses"] == {"shop_db": "DATABASE_URL"}
    assert "hunter22" not in Path("swarm.yaml").read_text()
    assert ran.data["failures"][0]["requests"]["lost"] > 100


def test_an_import_of_an_earlier_release_runs_as_it_did() -> None:
    result = swarmsim.run(Path(__file__).parent / "testdata" / "imported-by-0.4.0.yaml")

    assert result.digest.startswith("3a07cde0413c")


# ---- an import continues like the original ---------------------------------------------------------------


def generated(seed: int) -> tuple[Scenario, int]:
    """Return a scenario with updates that fail or hang, restarts and lost nodes, and the second of the dump."""
    chance = random.Random(seed)
    services, timeline = {}, []
    for number in range(chance.randint(1, 3)):
        name = f"s{number}"
        update = {"order": chance.choice(["stop-first", "start-first"]), "delay": "6s"}
        update["failure_action"] = chance.choice(["pause", "pause", "rollback", "continue"])
        deploy = chance.choice([{"mode": "global"}, {"replicas": 1}, {"replicas": 2}, {"replicas": 3}])
        deploy = {**deploy, "update_config": update}
        deploy |= chance.choice([{}, {}, {"restart_policy": {"max_attempts": 2}}])
        keys = chance.choice([{}, {}, host_port(8000 + number), {"healthcheck": {"test": "true", "interval": "2s"}}])
        services[name] = {"image": f"{name}:1", "deploy": deploy, **keys}
        change = chance.choice(
            [{}, {"x-sim": CRASHES}, {"x-sim": {"fail": "pull"}}, {"x-sim": {"fail": "start"}}, reserving("64g")]
        )
        if chance.random() < 0.8:
            timeline.append({"at": f"{chance.randint(20, 30)}s", "update": name, "image": f"{name}:2", **change})
    if chance.random() < 0.5:
        timeline.append({"at": "10s", chance.choice(["drain", "pause"]): "w1"})
    elif chance.random() < 0.5:
        timeline.append({"at": "5s", "crash": "w1"})
    return Scenario(cluster={"managers": 1, "workers": 2}, services=services, timeline=timeline), chance.randint(31, 70)


def end_state(result: Result) -> dict[str, Any]:
    """Return the image, the update's state, and the images of the tasks that run for good, of each service."""
    store, state = result.cluster.store(), {}
    for service in store.services.values():
        tasks = (
            task for task in store.tasks_of_service(service.id) if task.state is task.desired_state is TaskState.RUNNING
        )
        lasting = (task for task in tasks if result.history.end - task.status.applied_at > 20_000_000)
        images = sorted(task.spec.container.image.partition("@")[0] for task in lasting)
        update = service.update_status.state if service.update_status else UpdateState.COMPLETED
        state[service.name] = service.spec.task.container.image.partition("@")[0], update.name, images
    return state


def hides_a_failure(result: Result) -> bool:
    """Return whether a spec is going to fail, but none of its tasks has yet, or one of them is running just now."""
    ends = (r.event for r in result.trace.of(TaskChanged))
    failed = {event.image for event in ends if event.now in (TaskState.FAILED, TaskState.REJECTED)}
    store = result.cluster.store()
    running = {task.spec.container.image for task in store.tasks.values() if task.state is TaskState.RUNNING}
    containers = (service.spec.task.container for service in store.services.values())
    doomed = {each.image for each in containers if each.behaviour.run or each.behaviour.fail != "none"}
    return bool(doomed - failed or doomed & running)


@pytest.mark.parametrize("seed", nightly.first(10, range(80)))
def test_an_import_ends_like_the_swarm_from_which_it_was_taken(ask: Ask, seed: int) -> None:
    scenario, moment = generated(seed)
    with serve(scenario, seed) as swarm:
        swarm.step(f"{moment}s")
        while hides_a_failure(swarm.result()) and swarm.now < 120:
            swarm.step("1s")
        rewrite(objects_of(swarm))
        swarm.step("4m")
        original = end_state(swarm.result())

    copy = swarmsim.run(imported(ask).but(duration="4m"))

    assert end_state(copy) == original


def test_the_import_of_a_healthy_swarm_stays_at_rest(ask: Ask) -> None:
    services = {"web": {"deploy": {"replicas": 3}}, "agent": {"deploy": {"mode": "global"}}}
    save_dump(services, {**services, "db": {}}, timeline=[{"at": "40s", "pause": "w1"}])

    result = swarmsim.run(imported(ask).but(duration="10m"))

    steady = result.history.entries.steady_at or 0
    assert result.passed
    assert len(result.cluster.containers()) == 7, "a paused node keeps its tasks"
    assert [r.event for r in result.trace.of(TaskChanged) if r.at > steady] == []
