"""Adds load to a generated scenario, for an orchestrator that reads it.

Each service that clients can reach gets one or two rushes, which begin among the faults. They end before the idle
time, in which the load is constant, so that the orchestrator must come to rest. Usually a low rate remains, and
sometimes none. Requests are counted, not simulated, so a high rate costs nothing.
"""

from __future__ import annotations

import inspect
import re
import sys
from functools import partial
from random import Random

from swarmsim.api.values import parse_duration
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.world.sim import rng
from .clients import with_clients
from .setup import YamlDict

#: The milliseconds by which a scenario with load is longer. The first rush lasts at least half of them.
RUSH_TIME = 240_000


def reads_load(base: Scenario | None) -> bool:
    """Return whether the module of one of the orchestrators, or of their base classes, may call `self.load`."""
    orchestrators = [kind for kind in base.components if issubclass(kind, Orchestrator)] if base else []
    classes = [cls for kind in orchestrators for cls in kind.__mro__ if cls not in Orchestrator.__mro__]
    try:
        return any(re.search(r"\.load\b", inspect.getsource(sys.modules[cls.__module__])) for cls in classes)
    except (KeyError, OSError, TypeError):  # it was typed at a prompt
        return True


def with_load(data: YamlDict, file: str, idle_ms: int) -> YamlDict:
    """Return the scenario with load that is constant for the last `idle_ms` before the probe."""
    if "only" in data["cluster"]:
        return data
    probe_at = _milliseconds(data["timeline"][-1]["at"])
    return with_clients(data, file, partial(_clients, rng.stream(data["seed"], "load"), probe_at - idle_ms))


def _clients(random_source: Random, constant_from: int, service: str, created: str) -> list[YamlDict]:
    since = _milliseconds(created)
    clients = []
    if random_source.random() < 0.75:
        clients.append({"at": created, "request": service, "rate": f"{random_source.randint(1, 60)}/s"})
    for shortest in (RUSH_TIME // 2, 1_000)[: random_source.randint(1, 2)]:
        start = since + random_source.randint(0, RUSH_TIME // 2)
        duration = random_source.randint(shortest, max(shortest, constant_from - start))
        rate = random_source.randint(60, 400)
        clients.append({"at": f"{start}ms", "request": service, "rate": f"{rate}/s", "for": f"{duration}ms"})
    return clients


def _milliseconds(time: str) -> int:
    return parse_duration(time) // 1_000
