"""The engine names a service that an `api` step creates without a name."""

from __future__ import annotations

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
