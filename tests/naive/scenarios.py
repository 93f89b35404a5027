"""Small random scenarios. A seed always gives the same one."""

from __future__ import annotations

from random import Random
from typing import Any

Words = dict[str, Any]


def scenario(seed: int) -> Words:
    dice = Random(f"scenario {seed}")
    managers, workers = dice.choice([1, 1, 3]), dice.randint(1, 3)
    cluster: Words = {"managers": managers, "workers": workers}
    if dice.random() < 0.4:
        cluster["nodes"] = {"m1": {"availability": "drain"}}
    if dice.random() < 0.3:
        cluster["swarm"] = {"dispatcher_heartbeat": "2s", "task_history_limit": dice.choice([1, 5])}
    services = {"web": _web(dice)}
    if dice.random() < 0.25:
        services["agent"] = {"image": "agent:1", "deploy": {"mode": "global"}}
    if dice.random() < 0.2:
        deploy = {"mode": "replicated-job", "replicas": dice.randint(1, 3)}
        services["job"] = {"image": "job:1", "deploy": deploy, "x-sim": {"run": dice.choice(["1s", "2s..15s"])}}
    if dice.random() < 0.12:
        services["db"] = {"image": "db:1", "x-sim": {"pull": "0s"}}
        services["web"]["x-sim"]["needs"] = {"db": dice.choice(["exit", "fail"])}
    nodes = [f"m{i + 1}" for i in range(managers)] + [f"w{i + 1}" for i in range(workers)]
    timeline: list[Words] = []
    for number in range(1, dice.choice([1, 1, 2, 2, 3, 4]) + 1):
        what = _fault(dice, nodes) if dice.random() < 0.55 else _step(dice, nodes, list(services), number)
        timeline.append({"at": _start(dice, timeline), **what, "name": f"e{number}"})
    words = {"seed": seed, "cluster": cluster, "services": services, "timeline": timeline}
    if dice.random() < 0.8:
        # Unlike `duration`, `stop_at` may come before an entry or a deadline.
        words["stop_at"] = f"{dice.choice([dice.randint(8, 45), dice.randint(45, 130)])}s"
    return words


def _web(dice: Random) -> Words:
    behaviour = {"start": dice.choice(["200ms", "500ms", "1s..3s", "8s", "20s"])}
    for key, values in (("pull", ["0s", "1s..6s"]), ("stop", ["0s", "4s", "15s"]), ("listen", ["3s", "1s..9s"])):
        if dice.random() < 0.3:
            behaviour[key] = dice.choice(values)
    deploy: Words = {"replicas": dice.randint(1, 4)}
    web: Words = {"image": "web:1", "deploy": deploy, "x-sim": behaviour}
    if dice.random() < 0.6:
        web["ports"] = ["80:80"]
    if dice.random() < 0.35:
        web["healthcheck"] = {"test": ["CMD", "true"], "interval": dice.choice(["2s", "5s"]), "start_period": "10s"}
    if dice.random() < 0.3:
        deploy["restart_policy"] = dice.choice([{"delay": "0s"}, {"delay": "12s"}, {"condition": "none"}])
    if dice.random() < 0.25:
        deploy["placement"] = dice.choice([{"max_replicas_per_node": 1}, {"constraints": ["node.labels.rack != 1"]}])
    if dice.random() < 0.6:
        deploy["update_config"] = {
            "parallelism": dice.choice([0, 1, 2]),
            "delay": dice.choice(["0s", "0s", "6s"]),
            "order": dice.choice(["stop-first", "start-first"]),
            "failure_action": dice.choice(["pause", "rollback", "continue"]),
        }
    return web


def _start(dice: Random, earlier: list[Words]) -> str:
    """Some entries come before the swarm is steady, and some follow another entry at once."""
    starts = [f"{dice.randint(100, 4000)}ms", f"steady + {dice.randint(0, 9)}s", *[f"{dice.randint(5, 40)}s"] * 3]
    if earlier:
        other = dice.choice(earlier)
        anchor = f"{other['name']}.end" if "for" in other and dice.random() < 0.5 else other["name"]
        starts += [f"{anchor} + {dice.choice(['0s', '1s', '6s', '25s'])}"] * 2
    return dice.choice(starts)


def _fault(dice: Random, nodes: list[str]) -> Words:
    target = dice.choice([*nodes, "one of workers", "workers", "leader", "nodes running web"])
    lasts = {"for": dice.choice(["500ms", "3s", "10s", "25s", "20s..60s"])} if dice.random() < 0.8 else {}
    tasks = dice.choice(["web", "one of web"])
    return dice.choice(
        [
            {"crash": target, **lasts},
            {"crash": target, **lasts},
            {"crash": target, "how": "process", **lasts},
            {"crash": "nodes", "for": "10s"},
            {"stop_engine": target, **lasts},
            {"freeze": target, **lasts},
            {"partition": target, **lasts},
            {"partition": target, **lasts},
            {"partition": "m1", "peers": dice.choice(nodes[1:]), **lasts},
            {"kill": tasks},
            {"kill": tasks},
            {"unhealthy": tasks, **lasts},
        ]
    )


def _step(dice: Random, nodes: list[str], services: list[str], number: int) -> Words:
    target = dice.choice([*nodes, "workers", "nodes"])
    behaviour = dice.choice([{"start": "15s"}, {"start": "100s"}, {"fail": "start"}, {"run": "3s", "exit": 1}])
    return dice.choice(
        [
            {"drain": target},
            {"drain": target},
            {"activate": target},
            {"pause": target},
            {"scale": "web", "replicas": dice.randint(0, 6)},
            {"scale": "web", "replicas": dice.randint(0, 6)},
            {"update": dice.choice(services), "image": f"new:{number}"},
            {"update": "web", "force": True},
            {"update": "web", "image": f"new:{number}", "x-sim": behaviour},
            {"update": "web", "image": f"new:{number}", "x-sim": behaviour},
            dice.choice([{"rollback": "web"}, {"remove": dice.choice(services)}]),
            {"label": target, "labels": {"rack": str(number)}},
        ]
    )
