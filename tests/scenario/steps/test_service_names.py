"""The engine names a service that an `api` step sends without a name."""

from typing import Any

import pytest

import swarmsim
from swarmsim.scenario.steps.daemon.service_names import random_name
from swarmsim.trace.events import StepAnswered, StepSent


@pytest.mark.parametrize("name", [{}, {"Name": ""}, {"name": None}])
def test_each_service_without_a_name_gets_its_own(name: dict[str, Any]) -> None:
    body = {**name, "TaskTemplate": {"ContainerSpec": {"Image": "app:1"}}}
    timeline = [{"at": "1s", "api": "POST /services/create", "body": body, "name": f"e{n}"} for n in range(25)]

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, timeline=timeline))

    assert [r.event.error for r in result.trace.of(StepAnswered)] == [""] * 25
    assert len({r.event.target for r in result.trace.of(StepSent)} - {""}) == 25


def test_a_name_that_is_taken_gets_a_number() -> None:
    name = random_name(1, 7, ())

    assert random_name(1, 7, {name}) == f"{name}7"


def answers_to_updates(name: dict[str, Any]) -> list[str]:
    """Send an update with this name and the current version, and return the errors."""
    keys = {"cluster": {"managers": 1}, "services": {"web": {"image": "app:1"}}}
    [service] = swarmsim.run(swarmsim.Scenario(**keys)).cluster.store().services.values()
    body = {**name, "TaskTemplate": {"ContainerSpec": {"Image": "app:2"}}}
    update = {"at": "10s", "api": f"POST /services/web/update?version={service.version}", "body": body}
    result = swarmsim.run(swarmsim.Scenario(**keys, timeline=[update]))
    return [r.event.error for r in result.trace.of(StepAnswered) if r.event.error]


@pytest.mark.parametrize("name", [{}, {"Name": ""}, {"name": None}])
def test_an_update_without_a_name_is_refused_as_a_renaming(name: dict[str, Any]) -> None:
    [error] = answers_to_updates(name)

    assert error.endswith("code = Unimplemented desc = renaming services is not supported")


def test_an_update_with_its_name_is_accepted() -> None:
    assert answers_to_updates({"Name": "web"}) == []
