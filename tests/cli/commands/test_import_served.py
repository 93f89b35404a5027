"""The real docker CLI against a served swarm: what it deploys equals what we read, and importing gives it back."""

from __future__ import annotations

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
from tests.tools.serve.clients import needs_cli
from .conftest import Command

pytestmark = [pytest.mark.slow, needs_cli]

ROOT = Path(__file__).parents[3]
#: Name, files and variables of every stack that is shipped or that the tests use.
ALL_STACKS = {
    **{name: ([STACKS / file for file in files], env) for name, (files, env, _) in DEPLOYS.items()},
    **{
        f"{file.parent.name}-{file.stem}": ([file], {})
        for file in sorted([*ROOT.glob("scenarios/**/*.yml"), *ROOT.glob("tests/**/*.yml")])
        if STACKS not in file.parents
    },
}


def docker(swarm: ServedSwarm, config: Path, *words: str, env: Mapping[str, str] | None = None) -> str:
    own = {"PATH": os.environ["PATH"], "DOCKER_HOST": swarm.docker_host(), "DOCKER_CONFIG": str(config)}
    done = subprocess.run(
        ["docker", *words],
        env={**(env or {}), **own},
        input="x",
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def deploy(swarm: ServedSwarm, config: Path, name: str) -> Stack:
    """Deploy it with the CLI, and return what our Compose reader makes of the same files."""
    files, env = ALL_STACKS[name]
    if name == "scenarios-voting-app":  # it is shipped without its password file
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
    """The reader keeps bind mounts relative and `isolation: default` as written, so that runs do not change."""
    container = spec.task.container
    mounts = tuple(
        replace(one, source=os.path.normpath(folder / one.source)) if one.source.startswith(".") else one
        for one in container.mounts
    )
    container = replace(container, mounts=mounts, isolation=container.isolation.replace("default", ""))
    return replace(spec, task=replace(spec.task, container=container))


@pytest.mark.parametrize("name", ALL_STACKS)
def test_the_real_cli_deploys_the_specs_that_the_compose_reader_makes(name: str, tmp_path: Path) -> None:
    with ServedSwarm(managers=1, workers=0, paused=True) as swarm:
        stack = deploy(swarm, tmp_path, name)
        store = swarm.result().cluster.store()

    folder = ALL_STACKS[name][0][0].parent
    assert {one.name: one.spec for one in store.services.values()} == {
        spec.name: as_sent(spec, folder) for spec in stack.services
    }
    networks = {one.name: one.spec for one in store.networks.values()}
    for spec in stack.networks:
        assert networks[spec.name] == replace(spec, ipam_driver=spec.ipam_driver.replace("default", ""))
    for kind in ("secrets", "configs"):
        stored = {one.name: replace(one.spec, data=b"") for one in getattr(store, kind).values()}
        assert stored == {spec.name: replace(spec, data=b"") for spec in getattr(stack, kind)}


def running(result: Any) -> set[tuple[str, int, str]]:
    tasks = [
        one for one in result.cluster.store().tasks.values() if one.state.name == one.desired_state.name == "RUNNING"
    ]
    return {(one.service_name, one.slot, one.node_id) for one in tasks if one.node_id != "w1"}


def specs(swarm: ServedSwarm, config: Path) -> dict[str, Any]:
    """As `docker service inspect` shows them, without IDs and the values of variables."""
    found = {}
    for service in json.loads(
        docker(swarm, config, "service", "inspect", *docker(swarm, config, "service", "ls", "-q").split())
    ):
        template = service["Spec"]["TaskTemplate"]
        container = template["ContainerSpec"]
        container["Env"] = [one.partition("=")[0] for one in container.get("Env", ())]
        container["Image"] = container["Image"].partition("@")[0]
        for reference in (*template.get("Networks", ()), *container.get("Secrets", ()), *container.get("Configs", ())):
            for key in ("Target", "SecretID", "ConfigID"):
                reference.pop(key, None)
        found[service["Spec"]["Name"]] = service["Spec"]
    return found


@pytest.mark.parametrize("name", ["polls", "scenarios-voting-app"])
def test_importing_a_served_swarm_gives_back_its_services_and_placement(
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
