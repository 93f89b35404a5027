"""Brings a served swarm into a state, and saves its objects as `docker ... inspect` would."""

import json
from pathlib import Path
from typing import Any

from swarmsim.scenario.loader import Scenario
from swarmsim.tools.scripts.testing import ServedSwarm
from tests.tools.serve.clients import send

Json = dict[str, Any]
Services = dict[str, Json]
NODES = {"managers": 1, "workers": 2}
CRASHES = {"run": "1s", "exit": 3}


def serve(scenario: Scenario, seed: int | None = None) -> ServedSwarm:
    """Return a paused swarm whose timestamps follow simulated time, as those of a real one do."""
    swarm = ServedSwarm(scenario, paused=True, seed=seed)
    swarm._server.pacer.epoch = 1_700_000_000 * 10**9
    return swarm


def objects_of(swarm: ServedSwarm) -> dict[str, Any]:
    """Return the objects by kind. Without a quorum, there is only `info`."""
    paths = {"nodes": "nodes", "services": "services?insertDefaults=true", "tasks": "tasks", "networks": "networks"}
    info = send(swarm, "GET /info").data
    if info["Swarm"]["Error"]:
        return {"info": info}
    objects = {kind: send(swarm, f"GET /{path}").data for kind, path in paths.items()}
    configs = send(swarm, "GET /configs").data
    return {**objects, "configs": configs, "info": send(swarm, "GET /info").data}


def write_stack(path: str, services: Services, with_x_sim: bool = True, **top: Any) -> str:
    """Write a stack file. `x-sim` says how the containers really behave, which a user's own file does not."""
    services = {
        name: {"image": f"{name}:1", **{key: value for key, value in keys.items() if with_x_sim or key != "x-sim"}}
        for name, keys in services.items()
    }
    Path(path).write_text(json.dumps({"services": services, "volumes": {"data": {}}, **top}, indent=1))
    return path


def save_dump(
    *versions: Services, timeline: Any = (), cluster: Any = NODES, after: str = "40s", top: Any = None
) -> dict[str, Any]:
    """Deploy each version of the stack `shop`, 30 s apart. Some time `after` the last, write and return `dump.json`."""
    files = [write_stack(f"v{number}.yml", services, **top or {}) for number, services in enumerate(versions)]
    deploys = [{"at": f"{30 * number}s", "deploy": file} for number, file in enumerate(files) if number]
    stack = {"file": files[0], "name": "shop"}
    scenario = Scenario(cluster=cluster, stack=stack, timeline=[*deploys, *timeline])
    with serve(scenario) as swarm:
        swarm.step(f"{30 * len(deploys)}s")
        swarm.step(after)
        return rewrite(objects_of(swarm))


def rewrite(objects: dict[str, Any]) -> dict[str, Any]:
    Path("dump.json").write_text("\n".join(json.dumps(items) for items in objects.values()))
    return objects


def on(*constraints: str, **deploy: Any) -> Json:
    return {"deploy": {"placement": {"constraints": list(constraints)}, **deploy}}


def reserving(memory: str, *constraints: str, **deploy: Any) -> Json:
    return on(*constraints, resources={"reservations": {"memory": memory}}, **deploy)


def host_port(number: int) -> Json:
    return {"ports": [{"target": 80, "published": number, "mode": "host"}]}


#: An update that pauses after its first slot, because the new image crashes.
PACED = {"replicas": 2, "update_config": {"delay": "3s"}}
GOOD: Services = {"app": {"deploy": PACED}, "proxy": {}}
BAD: Services = {**GOOD, "app": {"image": "app:bad", "deploy": PACED, "x-sim": CRASHES}}
#: A database that only w1 can run, and the failure of that node.
LABELLED = {**NODES, "nodes": {"w1": {"labels": {"db": "true"}}}}
DATABASE = {"image": "postgres:15", "volumes": ["data:/var/lib/postgresql/data"], **on("node.labels.db == true")}
W1_OFF = [{"at": "10s", "crash": "w1"}]
