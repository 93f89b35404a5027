"""The `x-sim` settings of a release, and how a later `update` takes them back."""

from __future__ import annotations

from typing import Any

import swarmsim
from swarmsim.api.specs import ContainerSpec


def released(*updates: dict[str, Any], **web: Any) -> swarmsim.Result:
    """Update `web` to web:2, web:3 and so on, each time with the given keys."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"web": {"image": "web:1", **web}, "db": {"image": "db:1"}},
        timeline=[
            {"at": f"{40 * i + 10}s", "update": "web", "image": f"web:{i + 2}", **keys}
            for i, keys in enumerate(updates)
        ],
        duration=f"{40 * len(updates) + 10}s",
    )
    return swarmsim.run(scenario)


def container(result: swarmsim.Result) -> ContainerSpec:
    return next(s.spec.task.container for s in result.cluster.store().services.values() if s.name == "web")


ROLLS_BACK = {"update_config": {"failure_action": "rollback"}}


def test_a_release_that_is_never_healthy_is_rolled_back() -> None:
    result = released({"x-sim": {"health": "never"}}, healthcheck={"interval": "2s"}, deploy=ROLLS_BACK)

    assert container(result).image == "web:1"
