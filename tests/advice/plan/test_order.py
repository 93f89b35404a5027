"""A plan says when its result depends on the order in which Docker deploys the services."""

import pytest

from .conftest import ONE_NODE, PlanChange

SEEDS = f"{ONE_NODE} --seeds 1..6"


@pytest.mark.parametrize(("memory", "errors"), [("1G", 0), ("5G", 2)])
def test_either_of_two_services_can_be_left_without_room(plan: PlanChange, memory: str, errors: int) -> None:
    large = {"deploy": {"resources": {"reservations": {"memory": memory}}}}

    planned = plan({"web": {}}, {"web": {}, "a": large, "b": large}, f"{SEEDS} --node m1:memory=8GiB")

    assert planned.rules() == ["update-stuck"] * errors
    assert str(planned.data["findings"]).count("of 6 seeds") == errors
    assert planned.assumes("the reservations of a and b")


def test_either_of_two_new_services_with_the_same_port_can_be_refused(plan: PlanChange) -> None:
    planned = plan({"web": {}}, {"web": {}, "a": {"ports": ["80:80"]}, "b": {"ports": ["80:80"]}}, SEEDS)

    assert planned.text.count("In another order, Docker accepts this service.") == 2


@pytest.mark.parametrize("seed", range(1, 5))
def test_a_port_that_moves_to_another_service_is_refused_with_every_seed(plan: PlanChange, seed: int) -> None:
    port = {"ports": ["80:80"]}

    assert plan({"a": port, "b": {}}, {"a": {}, "b": port}, f"{ONE_NODE} --seeds {seed}").rules() == ["refused"]
