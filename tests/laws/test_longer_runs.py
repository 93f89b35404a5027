"""A run that ends by itself has the verdict of a much longer one, if the swarm comes to rest."""

from random import Random

import pytest

from tests.support import exceptions, nightly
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


@pytest.mark.parametrize("seed", [*nightly.first(4, runbooks.seeds(1000)), ROUTE_RETURNS_LATE])
def test_a_run_that_ends_by_itself_has_the_verdicts_of_a_much_longer_one(seed: int) -> None:
    data = case(seed)

    result = runbooks.run(data)
    longer = runbooks.run(data, duration=f"{result.ended_at // SECOND + 900}s")

    for own, later in zip(result.verdicts, longer.verdicts, strict=True):
        assert own.name == later.name
        assert runbooks.agree(own, later), f"{own}; {later}"
    assert result.outcome == longer.outcome


def has_crashing_containers(data: Data) -> bool:
    return any("exit" in keys.get("x-sim", {}) for keys in (*data["services"].values(), *data["timeline"]))


@pytest.mark.parametrize("seed", nightly.first(3, runbooks.seeds(500)))
def test_an_uptime_has_the_verdict_of_a_much_longer_run_if_it_has_met_its_limit_so_far(seed: int) -> None:
    rng = Random(seed)
    data = runbooks.scenario(rng)
    data = rng.choice([data, runbooks.with_entry_point(data)])
    data["expect"] = [runbooks.uptime(rng, uptime=limit) for limit in ("100%", "99%", "80%", "60%") for _ in range(2)]

    result = runbooks.run(data)
    so_far = runbooks.run(data, duration=f"{result.ended_at}us")
    longer = runbooks.run(data, duration=f"{3 * result.ended_at // SECOND + 900}s")

    for _, own, measured, later in zip(data["expect"], result.verdicts, so_far.verdicts, longer.verdicts, strict=False):
        assert own.state in (later.state, "UNKNOWN"), f"{own}; {later}"
        assert not (own.passed and later.caveat and not own.caveat), f"{own}; {later}"
        if not measured.passed:
            assert not own.passed, f"{own}; {measured}"
        elif not runbooks.agree(own, later):
            assert has_crashing_containers(data), f"{own}; {later}"
            exceptions.count("restless-uptime")
