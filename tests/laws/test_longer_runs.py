"""A run that ends by itself has the verdict of a much longer one, if the swarm comes to rest."""

from __future__ import annotations

from random import Random

import pytest

import swarmsim
from tests.support import nightly
from . import runbooks
from .runbooks import SECOND, Data

#: In this case, gossip restores a route only after the managers have converged.
ROUTE_RETURNS_LATE = 3154


def case(seed: int) -> Data:
    """Most expectations are on the end, because a deadline would keep the run going."""
    rng = Random(seed)
    data = runbooks.scenario(rng, repairs=seed != ROUTE_RETURNS_LATE)
    expect = [
        {"service": "web", "running": 3},
        {"service": "db", "running": 1},
        {"service": "agent", "running": 3 + data["cluster"]["managers"]},
        {"service": "web", "update": "completed"},
        {"service": "agent", "update": "completed"},
        {"service": "web", "started": "..6"},
        {"node": "workers", "state": "ready"},
        {"node": "w1", "state": "down"},
        {"leader_changes": "..1"},
        {"event": "RestartScheduled", "service": "web", "count": "..3"},
    ]
    if "job" in data["services"]:
        expect.append({"service": "job", "running": 0})
    rare = [{"restored_within": "1m"}, {"service": "web", "serving": 3}, {"convergence": "10m"}]
    expect += [item for item in rare if rng.random() < 0.15]
    if (service := data["timeline"][0].get("update")) and rng.random() < 0.5:
        data["timeline"].append({"when": {"service": service, "update": "completed"}, "kill": "db"})
    if seed != ROUTE_RETURNS_LATE and rng.random() < 0.5:
        moment = rng.choice(["end", "80s", f"{rng.choice(runbooks.anchors(data))} + 30s"])
        expect += [runbooks.node_view(rng), rng.choice(runbooks.conditions(data)) | {"at": moment}]
    return data | {"expect": expect, "strict": True}


def states(result: swarmsim.Result) -> dict[str, str]:
    return {verdict.name: verdict.state for verdict in result.verdicts}


@pytest.mark.parametrize("seed", [*nightly.first(12, runbooks.seeds(1000)), ROUTE_RETURNS_LATE])
def test_a_run_that_ends_by_itself_has_the_verdicts_of_a_much_longer_one(seed: int) -> None:
    data = case(seed)

    result = runbooks.run(data)
    longer = runbooks.run(data, duration=f"{result.ended_at // SECOND + 900}s")

    assert states(result) == states(longer)
    assert result.outcome == longer.outcome


@pytest.mark.parametrize("seed", nightly.first(8, runbooks.seeds(500)))
def test_an_uptime_may_be_unknown_but_never_has_the_opposite_verdict_of_a_much_longer_run(seed: int) -> None:
    rng = Random(seed)
    data = runbooks.scenario(rng)
    data = rng.choice([data, runbooks.with_entry_point(data)])
    data["expect"] = [runbooks.uptime(rng, uptime=limit) for limit in ("100%", "99%", "80%", "60%") for _ in range(2)]

    result = runbooks.run(data)
    longer = runbooks.run(data, duration=f"{3 * result.ended_at // SECOND + 900}s")

    for _, own, later in zip(data["expect"], result.verdicts, longer.verdicts, strict=False):
        assert own.state in (later.state, "UNKNOWN"), f"{own}; {later}"
        assert not (own.passed and later.caveat and not own.caveat), f"{own}; {later}"
