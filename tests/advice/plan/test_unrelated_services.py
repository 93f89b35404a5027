"""Adding an unrelated service changes no verdict on the others."""

import random
from typing import Any

import pytest

from tests.support import nightly
from .conftest import ONE_NODE, POSTGRES, PlanChange, Planned, on

START_FIRST = {"update_config": {"order": "start-first"}}
HOST_PORT = {"ports": [{"target": 80, "published": 8080, "mode": "host"}]}
ONE_OFF = {"deploy": {"restart_policy": {"condition": "none"}}, "x-sim": {"run": "2s"}}
ROUTE = {"traefik.http.routers.shop.rule": "Host(`shop.example.com`)"}
#: The old and the new keys of a service.
CHANGES: dict[str, tuple[dict[str, Any], dict[str, Any]]] = {
    "db": (POSTGRES, POSTGRES | {"image": "postgres:17"}),
    "store": ({"image": "mysql:8.0"}, {"image": "mysql:8.0", "user": "mysql"}),
    "files": ({"volumes": ["more:/data"]}, {"volumes": ["more:/data"], "user": "app", "deploy": START_FIRST}),
    "edge": (HOST_PORT, HOST_PORT | {"image": "edge:2", "deploy": START_FIRST}),
    "api": ({"ports": ["81:80"]}, {"ports": ["81:80"], "image": "api:2"}),
    "worker": ({}, {"image": "worker:2", "x-sim": {"run": "1s", "exit": 1}}),
    "migrate": (ONE_OFF, ONE_OFF | {"image": "migrate:2"}),
    "shop": ({"deploy": {"labels": ROUTE}}, {"labels": ROUTE}),
    "admin": ({}, on("node.role == manager")),
}
#: None stands for a version that lacks the service.
UNRELATED: list[tuple[dict[str, Any] | None, dict[str, Any]]] = [
    ({}, {}),
    (None, {"deploy": {"replicas": 3}}),
    ({"x-sim": {"listen": "90s"}}, {"x-sim": {"listen": "90s"}, "image": "other:2"}),
    ({"deploy": {"mode": "global"}}, {"deploy": {"mode": "global"}, "image": "other:2"}),
    ({"deploy": {"mode": "replicated-job"}}, {"deploy": {"mode": "replicated-job"}}),
    ({"deploy": {"replicas": 0}}, {"deploy": {"replicas": 2}}),
]


def verdicts(planned: Planned, names: list[str]) -> dict[str, Any]:
    """Leave out the times, which depend on the random numbers that each task draws."""
    result = {}
    for name in names:
        own = planned.data["services"][name]
        about = (each for each in planned.data["findings"] if name in each["services"])
        findings = sorted((each["level"], each["rule"], each["folded"]) for each in about)
        result[name] = own["action"], own["hangs"], own["ends_on"], own["down"] is None, findings
    return result


@pytest.mark.parametrize("seed", nightly.first(3, range(6)))
def test_an_unrelated_service_changes_no_verdict_on_the_others(plan: PlanChange, seed: int) -> None:
    stream = random.Random(seed)
    names = stream.sample(list(CHANGES), 3)
    options = stream.choice([ONE_NODE, "--managers 1 --workers 2"]) + stream.choice(["", " --max-downtime 1s"])
    old, new = ({name: CHANGES[name][version] for name in names} for version in (0, 1))
    before, after = UNRELATED[seed % len(UNRELATED)]
    larger = plan(old if before is None else old | {"other": before}, {"other": after} | new, options)
    assert verdicts(larger, names) == verdicts(plan(old, new, options), names)
