"""The real docker CLI against a served swarm: it deploys the specs that we read, and `import` recovers them."""

import json
import os
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.api.specs import ServiceSpec
from swarmsim.scenario.compose import Stack, load_stack
from swarmsim.scenario.loader import load
from swarmsim.tools.scripts.testing import ServedSwarm
from tests.scenario.compose.real_client import DEPLOYS, STACKS
from tests.support.command import Command
from tests.tools.serve.clients import needs_cli

pytestmark = [pytest.mark.slow, needs_cli]

ROOT = Path(__file__).parents[3]
#: Name, files and variables of every stack that is shipped or that the tests use.
ALL_STACKS = {
    **{name: ([STACKS / file for file in files], env) for name, (files, env, _) in DEPLOYS.items()},
    **{
        f"{file.parent.name}-{file.stem}": ([file], {"TAG": "1"} if file.parent.name == "slow_stacks" else {})
        for file in sorted([*ROOT.glob("scenarios/**/*.yml"), *ROOT.glob("tests/**/*.yml")])
        if STACKS not in file.parents
    },
}


def docker(swarm: ServedSwarm, config: Path, *arguments: str, env: Mapping[str, str] | None = None) -> str:
    base_env = {"PATH": os.environ["PATH"], "DOCKER_HOST": swarm.docker_host(), "DOCKER_CONFIG": str(config)}
    process = subprocess.run(
        ["docker", *arguments],
        env={**(env or {}), **base_env},
        input="x",
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert process.returncode == 0, process.stderr
    return process.stdout


def deploy(swarm: ServedSwarm, config: Path, name: str) -> Stack:
    """Deploy the stack with the CLI, and return the result of our Compose reader for the same files."""
    files, env = ALL_STACKS[name]
    if name == "scenarios-voting-app":  # shipped without its password file
        files = [Path(shutil.copy(files[0], config))]
        (config / "db_password.txt").write_text("x")
    stack = load_stack(list(map(str, files)), name=name, env=env)
    for network in stack.external["network"]:
        docker(swarm, config, "network", "create", "--driver", "overlay", "--attachable", network)
    for kind in ("secret", "config"):
        for external in stack.external[kind]:
            docker(swarm, config, kind, "create", external, "-")
    options = [word for file in files for word in ("-c", str(file))]
    docker(swarm, config, "stack", "deploy", "--detach", "--resolve-image", "never", *options, name, env=env)
    return stack


def as_sent(spec: ServiceSpec, folder: Path) -> ServiceSpec:
    """Normalise relative binds and `isolation: default`, which the reader keeps so that runs do not change."""
    container = spec.task.container
    mounts = tuple(
        replace(item, source=os.path.normpath(folder / item.source)) if item.source.startswith(".") else item
        for item in container.mounts
    )
    container = replace(container, mounts=mounts, isolation=container.isolation.replace("default", ""))
    return replace(spec, task=replace(spec.task, container=container))


@pytest.mark.parametrize("name", ALL_STACKS)
def test_the_real_cli_deploys_the_specs_that_the_compose_reader_makes(name: str, tmp_path: Path) -> None:
    with ServedSwarm(managers=1, workers=0, paused=True) as swarm:
        stack = deploy(swarm, tmp_path, name)
        store = swarm.result().cluster.store()

    folder = ALL_STACKS[name][0][0].parent
    assert {item.name: item.spec for item in store.services.values()} == {
        spec.name: as_sent(spec, folder) for spec in stack.services
    }
    networks = {item.name: item.spec for item in store.networks.values()}
    for spec in stack.networks:
        assert networks[spec.name] == replace(spec, ipam_driver=spec.ipam_driver.replace("default", ""))
    for kind in ("secrets", "configs"):
        stored = {item.name: replace(item.spec, data=b"") for item in getattr(store, kind).values()}
        assert stored == {spec.name: replace(spec, data=b"") for spec in getattr(stack, kind)}


def running(result: Any) -> set[tuple[str, int, str]]:
    tasks = [
        item
        for item in result.cluster.store().tasks.values()
        if item.state.name == item.desired_state.name == "RUNNING"
    ]
    return {(item.service_name, item.slot, item.node_id) for item in tasks if item.node_id != "w1"}


def specs(swarm: ServedSwarm, config: Path) -> dict[str, Any]:
    """Return the specs as `docker service inspect` shows them, without IDs and the values of variables."""
    by_name = {}
    for service in json.loads(
        docker(swarm, config, "service", "inspect", *docker(swarm, config, "service", "ls", "-q").split())
    ):
        template = service["Spec"]["TaskTemplate"]
        container = template["ContainerSpec"]
        container["Env"] = [item.partition("=")[0] for item in container.get("Env", ())]
        container["Image"] = container["Image"].partition("@")[0]
        for reference in (*template.get("Networks", ()), *container.get("Secrets", ()), *container.get("Configs", ())):
            for key in ("Target", "SecretID", "ConfigID"):
                reference.pop(key, None)
        by_name[service["Spec"]["Name"]] = service["Spec"]
    return by_name


@pytest.mark.parametrize("name", ["polls", "scenarios-voting-app"])
def test_importing_a_served_swarm_recovers_its_services_and_placement(
    name: str, command: Command, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with ServedSwarm(managers=3, workers=3, paused=True, seed=7) as swarm:
        deploy(swarm, tmp_path, name)
        swarm.step("30s")
        swarm.inject("crash", "w1")
        swarm.step("1m")
        for variable in set(os.environ) - set(swarm.environ()):
            monkeypatch.delenv(variable)
        monkeypatch.setenv("DOCKER_HOST", swarm.docker_host())
        monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))

        ran = command("import --keep-text --from-docker -o swarm.yaml")

        real_specs, real_tasks = specs(swarm, tmp_path), running(swarm.result())

    assert ran.code == 0, ran.err
    assert len(real_tasks) > 4
    assert running(swarmsim.run(load("swarm.yaml"))) == real_tasks
    with ServedSwarm("swarm.yaml", paused=True) as again:
        again.step("1m")
        assert specs(again, tmp_path) == real_specs
        assert "w1 Down" in docker(again, tmp_path, "node", "ls", "--format", "{{.Hostname}} {{.Status}}")
