"""Generates scenarios with repeated and overlapping faults, managers, slow updates, jobs and global services.

Except for the service `loop`, every swarm comes to rest: no container is restarted for ever, and no link stays lossy.
"""

from random import Random
from typing import Any

import swarmsim
from swarmsim.analysis.checks import Verdict
from tests.support import exceptions

Data = dict[str, Any]
SECOND = 1_000_000
SERVICES = ("web", "db", "agent")


def seeds(count: int) -> range:
    """Return the seeds of a law's cases. `nightly.first` and `nightly.sample` move them in `make search`."""
    return range(count)


def run(data: Data, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**data | keys), gossip=False)


def scenario(rng: Random, repairs: bool = True) -> Data:
    """Return a scenario without expectations, whose first entry is called `first`."""
    managers = rng.choice([1, 1, 3])
    timeline = [{"at": "steady + 5s", "name": "first", **rng.choice([_repeated, _repeated, _update, fault])(rng)}]
    for _ in range(rng.choice([0, 0, 1, 2])):
        timeline.append({"at": f"first + {rng.randint(1, 100)}s", **rng.choice([fault, fault, _update])(rng)})
    if managers == 3 and rng.random() < 0.15:
        timeline[1:] = [
            {"at": "first + 6m", "crash": "m2..m3"},
            {"at": "first + 8m", "init_swarm": "m1", "force_new_cluster": True},
        ]
    cluster = {"managers": managers, "workers": 3}
    data: Data = {"seed": rng.randrange(1000), "cluster": cluster, "services": _services(rng), "timeline": timeline}
    data = with_noise(data, Random(data["seed"]))
    return with_repairs(data, Random(f"repairs {data['seed']}")) if repairs else data


def with_repairs(data: Data, rng: Random) -> Data:
    """Sometimes add a fault of several nodes or groups, and the entries that end it."""
    if rng.random() < 0.5:
        nodes = ["w1", "w2", "w3", *(f"m{n + 1}" for n in range(data["cluster"]["managers"]))]
        data["timeline"] += repaired_fault(rng, nodes, f"first + {rng.randint(1, 100)}s")
    return data


def groups(rng: Random, nodes: list[str]) -> list[list[str]]:
    """Divide some or all of the nodes into two or three groups."""
    count = rng.randint(2, 3)
    chosen = rng.sample(nodes, rng.randint(count, len(nodes)))
    return [chosen[n::count] for n in range(count)]


def repaired_fault(rng: Random, nodes: list[str], at: str) -> list[Data]:
    """Return a fault called `open` that has no `for`, followed by its repairs. The last one is called `repair`."""
    start, length = {"at": at, "name": "open"}, rng.choice([5, 40, 120])
    end: Data = {"at": f"open + {length}s", "name": "repair"}
    if rng.random() < 0.2:
        end["when"] = {"node": "m1", "role": "manager"}
    if rng.random() < 0.5:
        sides = groups(rng, nodes)
        return [start | {"partition": sides}, end | {"heal": rng.choice(["all", sides[0][0], sides[-1][0]])}]
    early, late = rng.sample(nodes, 2)
    return [
        start | {rng.choice(["crash", "stop_engine", "freeze"]): [early, late]},
        {"at": f"open + {rng.randint(1, length)}s", "recover": early},
        end | rng.choice([{"recover": late}, {"recover": "open.target"}, {"heal": "all"}]),
    ]


def with_noise(data: Data, rng: Random) -> Data:
    """Sometimes add a fault that loses or delays messages, a service in a crash loop, and a runbook."""
    if rng.random() < 0.3:
        node = rng.choice(["w1", "w2", "m1", "managers"])
        faults = [
            {"loss": node, "share": rng.choice(["10%", "90%"])},
            {rng.choice(["delay", "slow"]): node, "by": rng.choice(["1ms", "2s", "20s"])},
        ]
        data["timeline"].append({"at": f"steady + {rng.randint(1, 40)}s", "for": "1m", **rng.choice(faults)})
    if rng.random() < 0.15:
        data["services"]["loop"] = {"image": "loop:1", "x-sim": {"run": "2s", "exit": 1}}
    if rng.random() < 0.2:
        steps = [
            {"drain": "each", "retry": "2m"},
            {"wait": "10s", "stop_engine": "each", "for": rng.choice(["5s", "40s"])},
            {"when": {"node": "each", "reachability": "reachable"}, "activate": "each", "retry": "2m"},
        ]
        data["timeline"].append({"at": f"steady + {rng.randint(10, 90)}s", "for_each": "managers", "do": steps})
    return data


def anchors(data: Data) -> list[str]:
    names = ["first", "first.end"] if "for" in data["timeline"][0] else ["first"]
    has_repair = any(entry.get("name") == "repair" for entry in data["timeline"])
    return [*names, "open", "open.end", "repair"] if has_repair else names


def node_view(rng: Random) -> Data:
    """Return a condition on a node's role, gossip or Raft log, which may or may not hold."""
    choices: list[Data] = [
        {"node": "w2", "role": rng.choice(["worker", "manager"])},
        {"node": rng.choice(["w1", "w2", "m1"]), "gossip": rng.choice(["alive", "dead", "suspect"])},
        {"node": "m1", "role": rng.choice(["leader", "follower", "candidate"])},
        {"node": "m1", "term": rng.choice(["..2", "3.."])},
        {"node": "m1", "caught_up": rng.choice([True, False])},
    ]
    return rng.choice(choices)


def conditions(data: Data) -> list[Data]:
    """Return conditions that hold in the healthy swarm."""
    return [
        {"service": "web", "running": 3},
        {"service": "db", "serving": 1},
        {"service": "agent", "running": 3 + data["cluster"]["managers"]},
        {"node": "w2", "state": "ready"},
        {"node": "w3", "role": "worker"},
        {"node": "w2", "gossip": "alive"},
        {"node": "m1", "caught_up": True},
        {"leader": "any"},
    ]


def uptime(rng: Random, **keys: Any) -> Data:
    """Return an expectation with these keys, about a service, the leader or all entry points."""
    return rng.choice([{}, {}, {"leader": "any"}, *({"service": name} for name in SERVICES)]) | keys


def with_entry_point(data: Data) -> Data:
    """Publish `web`, and let it name `db`, which makes that a guessed dependency."""
    services = data["services"]
    web = services["web"] | {"networks": ["app"], "ports": ["80:80"], "environment": {"DB_HOST": "db"}}
    return data | {
        "networks": {"app": {}},
        "services": services | {"web": web, "db": services["db"] | {"networks": ["app"]}},
    }


def agree(one: Verdict, other: Verdict) -> bool:
    """Return whether the verdicts have the same state, or one passes and the other is only untested."""
    if (one.passed and other.is_untested) or (other.passed and one.is_untested):
        exceptions.count("untested")
        return True
    return one.state == other.state


def passes_if_strict(verdict: Verdict) -> bool:
    return verdict.passed and not verdict.caveat and not verdict.undisturbed


def fault(rng: Random) -> Data:
    node, service = rng.choice(["w1", "w2", "w3", "m1"]), rng.choice(SERVICES)
    length = rng.choice([{}, {"for": "5s"}, {"for": "40s"}, {"for": "2m"}])
    choices = [
        {"crash": node, **length},
        {"stop_engine": node, **length},
        {"partition": node, **length},
        {"freeze": node, "for": "30s"},
        {"drain": node},
        {"promote": "w3"},
        {"fail_tasks": node, "for": "1m"},
        {"kill": service},
        {"scale": "web", "replicas": 4},
    ]
    return rng.choice(choices)


def _repeated(rng: Random) -> Data:
    verb, length = rng.choice(["stop_engine", "stop_engine", "crash", "partition"]), rng.choice([5, 30, 60])
    every = f"{length + rng.choice([2, 15, 40])}s"
    choices = [
        {verb: "workers", "parallel": 1},
        {verb: rng.choice(["workers", "workers", "managers"]), "parallel": 1, "every": every},
        {verb: "workers", "parallel": 1, "every": "20s"},
        {verb: rng.choice(["w2", "m1"]), "times": 2, "every": every},
    ]
    return rng.choice(choices) | {"for": f"{length}s"}


def _update(rng: Random) -> Data:
    update: Data = {"update": rng.choice(["web", "web", "agent"]), "image": f"new:{rng.randrange(100)}"}
    if rng.random() < 0.3:  # a bad release, which is rolled back or runs out of attempts
        update["x-sim"] = rng.choice([{"fail": "start"}, {"run": "3s", "exit": 1}, {"run": "50s", "exit": 1}])
        update["deploy"] = {"restart_policy": {"max_attempts": 2}}
    return update


def _services(rng: Random) -> Data:
    deploys = {
        "web": {"replicas": 3},
        "db": {"placement": {"constraints": ["node.hostname == w2"]}},
        "agent": {"mode": "global"},
    }
    services = {name: _service(deploy, rng) for name, deploy in deploys.items()}
    if rng.random() < 0.2:
        services["web"]["healthcheck"] = {"test": "true", "interval": "30s"}
    if rng.random() < 0.4:
        once = [
            {"mode": "replicated-job", "replicas": 2},
            {"mode": "global-job"},
            {"restart_policy": {"condition": "none"}},
            {"restart_policy": {"max_attempts": 2}},
        ]
        services["job"] = {"image": "job:1", "deploy": rng.choice(once), "x-sim": {"run": rng.choice(["20s", "4m"])}}
    return services


def _service(deploy: Data, rng: Random) -> Data:
    update = {
        "delay": rng.choice(["0s", "10s", "90s", "3m"]),
        "monitor": rng.choice(["5s", "5s", "1m"]),
        "order": rng.choice(["stop-first", "start-first"]),
        "failure_action": rng.choice(["pause", "rollback"]),
    }
    restart = {"delay": rng.choice(["5s", "5s", "5s", "45s"])}
    times = rng.choice([{}, {}, {}, {"start": "15s"}, {"listen": "20s"}, {"pull": "30s"}, {"stop": "8s"}])
    return {"image": "old:1", "x-sim": times, "deploy": deploy | {"update_config": update, "restart_policy": restart}}
