"""Dumps of one real swarm on Docker 29.7.2, taken after each step of its history, for the estimator of times.

Three managers and the worker w1 shared one clock, and had the images. The machine was overloaded, so the engines added
up to 10 s to a start and 3 s to a stop. The steps were `first-deploy`, `update`, `drained`, `worker-off`,
`worker-back`, `leader-change`, `all-power-loss` and, after further updates, `history-limit-1`.
"""

import gzip
import json
from pathlib import Path
from typing import Any

#: The seconds after which the containers of the stack `shop` were healthy. `plain` has no health check.
READY = {"web": 8, "pinned": 12, "agent": 9, "first": 10, "stubborn": 8, "plain": 0}
#: The seconds that they took to stop, except for `stubborn`, which ignores SIGTERM for its grace period of 6 s.
STOP = 3
_TEXT = gzip.decompress(Path(__file__).with_name("task_histories.json.gz").read_bytes())
STEPS: list[str] = list(json.loads(_TEXT))


def dump(step: str) -> list[dict[str, Any]]:
    """Return a new copy of the nodes, services, tasks and networks."""
    objects: list[dict[str, Any]] = json.loads(_TEXT)[step]
    return objects


def tasks_of(objects: list[dict[str, Any]], service: str = "") -> list[dict[str, Any]]:
    ids = {item["ID"] for item in objects if "Endpoint" in item and item["Spec"]["Name"].endswith(service)}
    return [item for item in objects if item.get("ServiceID") in ids]
