"""`update`: as `docker service update`, with any key that a Compose service may have (docs/reference/steps.md)."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.api.specs import Replicated, ReplicatedJob, ServiceSpec
from swarmsim.errors import ScenarioError
from swarmsim.trace.events import StepAnswered, TaskPlaced


def updated(**update: Any) -> swarmsim.Result:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        services={"web": {"image": "a:1", "deploy": {"replicas": 2}, "x-sim": {"start": "500ms", "stop": "500ms"}}},
        timeline=[{"at": "5s", "update": "web", **update}],
        duration="8s",
    )
    return swarmsim.run(scenario)


def test_keys_under_deploy_can_be_updated() -> None:
    """`deploy` is also the name of a step, but that step never takes a mapping."""
    result = updated(
        deploy={"placement": {"constraints": ["node.role == worker"]}, "update_config": {"parallelism": 2}}
    )

    (service,) = result.cluster.store().services.values()
    assert service.spec.task.placement.constraints == ("node.role == worker",)
    assert service.spec.update.parallelism == 2
    assert service.spec.mode == Replicated(2)


def test_deploy_with_a_file_name_in_an_update_is_rejected_as_a_second_step() -> None:
    with pytest.raises(ScenarioError, match="`update` and `deploy` in one entry"):
        updated(deploy="shop.yml")


def after(*timeline: dict[str, Any], **web: Any) -> tuple[ServiceSpec, list[str]]:
    """Run the entries. Return the final spec of `web`, and the client's error for each entry."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"web": {"image": "a:1", **web}, "other": {"image": "b", "ports": ["80:80"]}},
        timeline=[{"at": f"{20 * i + 5}s", **entry} for i, entry in enumerate(timeline)],
        duration="60s",
    )
    result = swarmsim.run(scenario)
    spec = next(service.spec for service in result.cluster.store().services.values() if service.name == "web")
    return spec, [r.event.error for r in result.trace.of(StepAnswered) if r.event.entry]


ADD_VARIABLE = {"update": "web", "environment": {"MORE": "1"}}


def test_successive_updates_accumulate() -> None:
    spec, _ = after({"update": "web", "image": "a:2", "command": "x"}, ADD_VARIABLE)

    container = spec.task.container
    assert (container.image, container.args, container.env) == ("a:2", ("x",), ("MORE=1",))


def test_a_rolled_back_change_does_not_return_with_the_next_update() -> None:
    """The client changes the current spec."""
    first = {"update": "web", "image": "a:2", "command": "x", "deploy": {"labels": {"l": "1"}}}

    spec, errors = after(first, {"rollback": "web"}, ADD_VARIABLE)

    container = spec.task.container
    assert (container.image, container.args, container.env, spec.labels) == ("a:1", (), ("MORE=1",), {})
    assert errors == ["", "", ""]


def test_a_refused_change_is_not_resent_with_the_next_update() -> None:
    spec, errors = after({"update": "web", "ports": ["80:80"]}, ADD_VARIABLE)

    assert "port '80' is already in use" in errors[0]
    assert errors[1] == ""
    assert spec.task.container.env == ("MORE=1",)


JOB = {"deploy": {"mode": "replicated-job", "replicas": 3}, "x-sim": {"run": "1s"}}


def test_an_update_cannot_change_the_replicas_of_a_job() -> None:
    """Docker's client refuses this. `scale` sets the total completions (docker/cli cli/command/service/update.go)."""
    spec, errors = after({"update": "web", "deploy": {"replicas": 1}}, **JOB)

    assert errors == ["replicas can only be used with replicated mode"]
    assert spec.mode == ReplicatedJob(3, 3)


def oom_score(result: swarmsim.Result) -> int | None:
    (service,) = result.cluster.store().services.values()
    score: int | None = service.spec.task.container.options.get("oom_score_adj")
    return score


def test_changing_the_oom_score_replaces_the_tasks_of_a_service() -> None:
    """`docker service create` and `docker service update` send the score."""
    result = updated(oom_score_adj=200)

    assert oom_score(result) == 200
    assert len(result.cluster.store().tasks) == 4


def test_a_stack_is_deployed_without_its_oom_score(tmp_path: Path) -> None:
    """The client reads the key and does not send it, so another value touches no task; an update sends it."""
    for name, score in (("a.yml", 100), ("b.yml", 200)):
        (tmp_path / name).write_text(f"services: {{web: {{image: x, oom_score_adj: {score}}}}}\n")
    file = tmp_path / "scenario.yaml"
    deploy = "{at: 5s, deploy: b.yml, stack: a}"
    file.write_text(f"cluster: {{managers: 1}}\nstack: a.yml\ntimeline: [{deploy}]\nduration: 20s\n")

    deployed = swarmsim.run(swarmsim.load(file))
    file.write_text(file.read_text().replace("]", ", {at: 10s, update: web, oom_score_adj: 300}]"))
    both = swarmsim.run(swarmsim.load(file))

    assert (oom_score(deployed), len(deployed.cluster.store().tasks)) == (None, 1)
    assert (oom_score(both), len(both.cluster.store().tasks)) == (300, 2)


def test_an_update_may_name_a_network_that_no_service_used_before() -> None:
    """Networks that the scenario declares inline exist from the start."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"web": {"image": "a:1"}},
        networks={"back": {}},
        timeline=[{"at": "5s", "update": "web", "networks": ["back"]}],
        expect=[{"service": "web", "running": 1}],
    )

    result = swarmsim.run(scenario)

    assert [r.event.error for r in result.trace.of(StepAnswered)] == ["", "", ""]
    assert result.passed, result.verdicts


PACING = {"parallelism": 2, "delay": "60s", "monitor": "20s", "max_failure_ratio": 0.5}


def nested(path: str, value: Any) -> dict[str, Any]:
    key, _, rest = path.partition(".")
    return {key: nested(rest, value) if rest else value}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "old", "empty"),
    [
        *((f"deploy.update_config.{key}", old, "0s" if isinstance(old, str) else 0) for key, old in PACING.items()),
        ("deploy.rollback_config.delay", "60s", "0s"),
        ("deploy.restart_policy.delay", "60s", "0s"),
        ("deploy.restart_policy.window", "60s", "0s"),
        ("deploy.restart_policy.max_attempts", 3, 0),
        ("deploy.replicas", 2, 0),
        ("deploy.placement.max_replicas_per_node", 1, 0),
        ("deploy.placement.constraints", ["node.role == manager"], []),
        ("deploy.resources.reservations.memory", "1G", "0"),
        ("deploy.resources.reservations", {"memory": "1G"}, {}),
        ("deploy.labels", {"a": "b"}, {}),
        ("stop_grace_period", "60s", "0s"),
        ("read_only", True, False),
        ("healthcheck.disable", True, False),
        ("user", "nobody", ""),
        ("command", "run", ""),
        ("ports", ["81:80"], []),
        ("environment", {"A": "1"}, []),
        ("environment", {"A": "1"}, {"A": ""}),
        ("environment", {"A": "1"}, ["A="]),
        ("x-sim.exit", 1, 0),
        ("x-sim.start", "1s", "0s"),
        ("x-sim.needs", {"other": "fail"}, {}),
    ],
)
def test_a_zero_false_or_empty_value_replaces_the_present_one(path: str, old: Any, empty: Any) -> None:
    expected, _ = after(**nested(path, empty))
    fill, clear = ({"update": "web", **nested(path, value)} for value in (old, empty))

    assert after(clear, **nested(path, old)) == (expected, [""])
    assert after(fill, clear) == (expected, ["", ""])


def test_a_zero_value_leaves_the_other_settings_alone() -> None:
    spec, _ = after({"update": "web", **nested("deploy.update_config.delay", "0s")}, deploy={"update_config": PACING})

    assert spec.update == after(deploy={"update_config": {**PACING, "delay": "0s"}})[0].update


def test_an_empty_deploy_or_x_sim_clears_nothing() -> None:
    web = {"deploy": {"update_config": PACING}, "x-sim": {"start": "1s"}}

    assert after({"update": "web", "deploy": {}, "x-sim": {}}, **web)[0] == after(**web)[0]


def test_a_list_that_was_emptied_does_not_come_back_with_a_later_update() -> None:
    spec, _ = after({"update": "web", "ports": []}, {"update": "web", "ports": ["82:80"]}, ports=["81:80"])

    assert spec.endpoint == after(ports=["82:80"])[0].endpoint


def test_a_zero_delay_speeds_up_an_update_in_progress() -> None:
    """The changed spec cancels the updater, and the new one starts at once (SwarmKit orchestrator/update)."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"web": {"image": "a:1", "deploy": {"replicas": 6, "update_config": {"delay": "60s"}}}},
        timeline=[
            {"at": "10s", "update": "web", "image": "a:2"},
            {"at": "20s", "update": "web", **nested("deploy.update_config.delay", "0s")},
        ],
        duration="60s",
    )

    started = swarmsim.run(scenario).history.services.by_name["web"].started

    assert len([at for at in started if at > 20_000_000]) == 5


def test_set_changes_a_value_to_zero_but_a_second_file_does_not(tmp_path: Path) -> None:
    for name, delay in (("shop", "60s"), ("more", "0s")):
        (tmp_path / f"{name}.yml").write_text(
            f"services: {{web: {{image: a, deploy: {{update_config: {{delay: {delay}}}}}}}}}"
        )
    files = [str(tmp_path / "shop.yml"), str(tmp_path / "more.yml")]
    path = "services.web.deploy.update_config.delay"

    def delay_in(scenario: swarmsim.Scenario) -> int:
        delay: int = scenario.stack.services[0].update.delay
        return delay

    assert delay_in(swarmsim.load(files[0], set={path: "0s"})) == 0
    assert delay_in(swarmsim.load(files[0], over=files[1])) == 60_000_000


def constrained(first: str, *updates: list[str]) -> swarmsim.Result:
    timeline = [
        {"at": f"{5 * n}s", "update": "web", "deploy": {"placement": {"constraints": constraints}}}
        for n, constraints in enumerate(updates, 1)
    ]
    services = {"web": {"image": "a:1", "deploy": {"placement": {"constraints": [first]}}}}
    cluster = {"managers": 1, "workers": 2}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=timeline, duration="20s"))


@pytest.mark.parametrize(
    ("old", "new", "is_kept"),
    [
        ("node.hostname == w1", "Node.Hostname==w2", False),
        ("node.role == worker", "node.role != worker", False),
        ("node.labels.zone != a", "node.labels.zone == A", False),
        ("node.hostname != w1", "node.hostname != w2", True),
        ("node.hostname == w1", "node.hostname != w2", True),
        ("node.hostname == w1", "node.role == worker", True),
        ("node.labels.zone == a", "node.labels.Zone == b", True),
        ("node.ip == 10.0.0.0/8", "node.ip == 10.0.0.2", True),
    ],
)
def test_a_new_constraint_replaces_only_one_that_it_contradicts(old: str, new: str, is_kept: bool) -> None:
    (service,) = constrained(old, [new]).cluster.store().services.values()

    assert service.spec.task.placement.constraints == ((old, new) if is_kept else (new,))


def test_the_constraints_of_an_update_replace_those_of_an_earlier_update_but_not_those_of_the_file() -> None:
    result = constrained("node.role == worker", ["node.hostname != w1"], ["node.hostname != w2"])

    (service,) = result.cluster.store().services.values()
    assert service.spec.task.placement.constraints == ("node.role == worker", "node.hostname != w2")


def test_a_replaced_constraint_does_not_return_with_the_next_update() -> None:
    result = constrained("node.hostname == w1", ["node.hostname == w2"], ["node.role == worker"])

    (service,) = result.cluster.store().services.values()
    assert "node.hostname == w1" not in service.spec.task.placement.constraints
    assert [r.event.node for r in result.trace.of(TaskPlaced)] == ["w1", "w2"]


@pytest.mark.parametrize(
    ("mounts", "step", "tasks"),
    [
        (["/b:/1", "/a:/2"], {"update": "web", "deploy": {"labels": {"note": "x"}}}, 2),
        (["/a:/2", "/b:/1"], {"update": "web", "deploy": {"labels": {"note": "x"}}}, 1),
        (["/b:/1", "/a:/2"], {"scale": "web", "replicas": 1}, 1),
    ],
)
def test_an_update_sorts_the_mounts_and_so_replaces_tasks_once(mounts: list[str], step: Any, tasks: int) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 0},
        services={"web": {"image": "a:1", "volumes": mounts}},
        timeline=[{"at": "5s", **step}, {"at": "25s", **step}],
    )

    assert sum(isinstance(each.event, TaskPlaced) for each in swarmsim.run(scenario).trace) == tasks
