"""Generates small random scenarios. A seed always gives the same scenario."""

from random import Random
from typing import Any

Keys = dict[str, Any]


def scenario(seed: int) -> Keys:
    rng = Random(f"scenario {seed}")
    managers, workers = rng.choice([1, 1, 3]), rng.randint(1, 3)
    cluster: Keys = {"managers": managers, "workers": workers}
    if rng.random() < 0.4:
        cluster["nodes"] = {"m1": {"availability": "drain"}}
    if rng.random() < 0.3:
        cluster["swarm"] = {"dispatcher_heartbeat": "2s", "task_history_limit": rng.choice([1, 5])}
    services = {"web": _web(rng)}
    if rng.random() < 0.25:
        services["agent"] = {"image": "agent:1", "deploy": {"mode": "global"}}
    if rng.random() < 0.2:
        deploy = {"mode": "replicated-job", "replicas": rng.randint(1, 3)}
        services["job"] = {"image": "job:1", "deploy": deploy, "x-sim": {"run": rng.choice(["1s", "2s..15s"])}}
    if rng.random() < 0.12:
        services["db"] = {"image": "db:1", "x-sim": {"pull": "0s"}}
        services["web"]["x-sim"]["needs"] = {"db": rng.choice(["exit", "fail"])}
    nodes = [f"m{i + 1}" for i in range(managers)] + [f"w{i + 1}" for i in range(workers)]
    timeline: list[Keys] = []
    for number in range(1, rng.choice([1, 1, 2, 2, 3, 4]) + 1):
        action = _fault(rng, nodes) if rng.random() < 0.55 else _step(rng, nodes, list(services), number)
        timeline.append({"at": _start(rng, timeline), **action, "name": f"e{number}"})
    timeline += _unnoticed_faults(Random(f"unnoticed {seed}"), nodes)
    spec = {"seed": seed, "cluster": cluster, "services": services, "timeline": timeline}
    if rng.random() < 0.8:
        # Unlike `duration`, `stop_at` may come before an entry or a deadline.
        spec["stop_at"] = f"{rng.choice([rng.randint(8, 45), rng.randint(45, 130)])}s"
    return spec


def _web(rng: Random) -> Keys:
    behaviour = {"start": rng.choice(["200ms", "500ms", "1s..3s", "8s", "20s"])}
    for key, values in (("pull", ["0s", "1s..6s"]), ("stop", ["0s", "4s", "15s"]), ("listen", ["3s", "1s..9s"])):
        if rng.random() < 0.3:
            behaviour[key] = rng.choice(values)
    deploy: Keys = {"replicas": rng.randint(1, 4)}
    web: Keys = {"image": "web:1", "deploy": deploy, "x-sim": behaviour}
    if rng.random() < 0.6:
        web["ports"] = ["80:80"]
    if rng.random() < 0.35:
        interval = rng.choice(["2s", "5s"])
        web["healthcheck"] = {"test": ["CMD", "true"], "interval": interval, "timeout": "1s", "start_period": "10s"}
    if rng.random() < 0.3:
        deploy["restart_policy"] = rng.choice([{"delay": "0s"}, {"delay": "12s"}, {"condition": "none"}])
    if rng.random() < 0.25:
        deploy["placement"] = rng.choice([{"max_replicas_per_node": 1}, {"constraints": ["node.labels.rack != 1"]}])
    if rng.random() < 0.6:
        deploy["update_config"] = {
            "parallelism": rng.choice([0, 1, 2]),
            "delay": rng.choice(["0s", "0s", "6s"]),
            "order": rng.choice(["stop-first", "start-first"]),
            "failure_action": rng.choice(["pause", "rollback", "continue"]),
        }
    return web


def _start(rng: Random, earlier: list[Keys]) -> str:
    """Pick a start time. Some entries come before the swarm is steady, and some directly follow another entry."""
    starts = [f"{rng.randint(100, 4000)}ms", f"steady + {rng.randint(0, 9)}s", *[f"{rng.randint(5, 40)}s"] * 3]
    if earlier:
        other = rng.choice(earlier)
        anchor = f"{other['name']}.end" if "for" in other and rng.random() < 0.5 else other["name"]
        starts += [f"{anchor} + {rng.choice(['0s', '1s', '6s', '25s'])}"] * 2
    return rng.choice(starts)


def _fault(rng: Random, nodes: list[str]) -> Keys:
    target = rng.choice([*nodes, "one of workers", "workers", "leader", "nodes running web"])
    lasts = {"for": rng.choice(["500ms", "3s", "10s", "25s", "20s..60s"])} if rng.random() < 0.8 else {}
    tasks = rng.choice(["web", "one of web"])
    return rng.choice(
        [
            {"crash": target, **lasts},
            {"crash": target, **lasts},
            {"crash": target, "how": "process", **lasts},
            {"crash": "nodes", "for": "10s"},
            {"stop_engine": target, **lasts},
            {"freeze": target, **lasts},
            {"partition": target, **lasts},
            {"partition": target, **lasts},
            {"partition": "m1", "peers": rng.choice(nodes[1:]), **lasts},
            {"kill": tasks},
            {"kill": tasks},
            {"unhealthy": tasks, **lasts},
        ]
    )


def _unnoticed_faults(rng: Random, nodes: list[str]) -> list[Keys]:
    """Sometimes add a fault that Docker does not notice. It begins early, so that the other entries run into it."""
    if rng.random() >= 0.25:
        return []
    lasts = {"for": rng.choice(["10s", "25s", "20s..60s"])} if rng.random() < 0.7 else {}
    broken = {
        "fail_tasks": rng.choice([*nodes, "workers"]),
        "is": rng.choice(["failed", "rejected"]),
    }
    fault = rng.choice([broken, {"unkillable": rng.choice(["web", "one of web"])}])
    return [{"at": f"{rng.randint(1, 15)}s", **fault, **lasts, "name": "unnoticed"}]


def _step(rng: Random, nodes: list[str], services: list[str], number: int) -> Keys:
    target = rng.choice([*nodes, "workers", "nodes"])
    behaviour = rng.choice([{"start": "15s"}, {"start": "100s"}, {"fail": "start"}, {"run": "3s", "exit": 1}])
    return rng.choice(
        [
            {"drain": target},
            {"drain": target},
            {"activate": target},
            {"pause": target},
            {"scale": "web", "replicas": rng.randint(0, 6)},
            {"scale": "web", "replicas": rng.randint(0, 6)},
            {"update": rng.choice(services), "image": f"new:{number}"},
            {"update": "web", "force": True},
            {"update": "web", "image": f"new:{number}", "x-sim": behaviour},
            {"update": "web", "image": f"new:{number}", "x-sim": behaviour},
            rng.choice([{"rollback": "web"}, {"remove": rng.choice(services)}]),
            {"label": target, "labels": {"rack": str(number)}},
        ]
    )
