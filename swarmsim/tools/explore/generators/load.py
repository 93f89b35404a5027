"""Adds load to a generated scenario, for an orchestrator that has asked for it in the same seed's run without load.

Each service that clients can reach gets one or two rushes, which begin among the faults. They end before the idle
time, in which the load is constant, so that the orchestrator must come to rest. Usually a low rate remains or begins
then, and sometimes there is none. Requests are counted, not simulated, so a high rate costs nothing.

Some scenarios also scale one of the user's services to zero for a while, which an autoscaler must cope with.
"""

from functools import partial
from random import Random

from swarmsim.api.specs import Replicated
from swarmsim.api.values import parse_duration
from swarmsim.errors import ScenarioError
from swarmsim.scenario.loader import Scenario
from swarmsim.world.sim import rng
from .clients import with_clients
from .setup import YamlDict

#: The milliseconds by which a scenario with load is longer. The first rush lasts at least half of them.
RUSH_TIME = 240_000
ZERO_PROBABILITY = 0.15


def with_load(data: YamlDict, base: Scenario, idle_ms: int) -> YamlDict:
    """Return the scenario with load that is constant for the last `idle_ms` before the probe."""
    if "only" in data["cluster"]:
        return data
    constant_from = _milliseconds(data["timeline"][-1]["at"]) - idle_ms
    random_source = rng.stream(data["seed"], "load")
    data = with_clients(data, base.file, partial(_clients, random_source, constant_from))
    may_scale = not base.budget.only or "scale" in base.budget.only
    if random_source.random() < ZERO_PROBABILITY and may_scale:
        return _with_scale_to_zero(data, base, random_source, constant_from)
    return data


def _with_scale_to_zero(data: YamlDict, base: Scenario, random_source: Random, before: int) -> YamlDict:
    counts = {name: spec.mode.replicas for name, spec in base.services.items() if isinstance(spec.mode, Replicated)}
    if not counts:
        return data
    name = random_source.choice(list(counts))
    service, start = base.stack.short_name(name), before - random_source.randint(RUSH_TIME // 2, RUSH_TIME)
    down = {"at": f"{start}ms", "scale": service, "replicas": 0}
    up = {"at": f"{start + RUSH_TIME // 3}ms", "scale": service, "replicas": counts[name]}
    *entries, probe = data["timeline"]
    longer = {**data, "timeline": [*entries, down, up, probe]}
    try:
        Scenario.from_data(longer, base.file)
    except ScenarioError:  # the service does not exist at that time
        return data
    return longer


def _clients(random_source: Random, constant_from: int, service: str, created: str) -> list[YamlDict]:
    since = _milliseconds(created)
    clients = []
    if random_source.random() < 0.75:
        start = random_source.choice((since, since, constant_from))
        clients.append({"at": f"{start}ms", "request": service, "rate": f"{random_source.randint(1, 60)}/s"})
    for shortest in (RUSH_TIME // 2, 1_000)[: random_source.randint(1, 2)]:
        start = since + random_source.randint(0, RUSH_TIME // 2)
        duration = random_source.randint(shortest, max(shortest, constant_from - start))
        rate = random_source.randint(60, 400)
        clients.append({"at": f"{start}ms", "request": service, "rate": f"{rate}/s", "for": f"{duration}ms"})
    return clients


def _milliseconds(time: str) -> int:
    return parse_duration(time) // 1_000
