"""The engine looks for the driver of a swarm's network before SwarmKit sees the request."""

import pytest

import swarmsim
from swarmsim.machine import SECOND
from swarmsim.trace.events import StepAnswered


@pytest.mark.parametrize(
    ("driver", "error", "seconds"), [("weave", 'plugin "weave" not found', 15), ("macvlan", "", 0), ("", "", 0)]
)
def test_a_missing_plugin_is_refused_after_a_search(driver: str, error: str, seconds: int) -> None:
    request = {"at": "1s", "api": "POST /networks/create", "body": {"Name": "net", "Driver": driver, "Scope": "swarm"}}

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, timeline=[request]))

    (answer,) = result.trace.of(StepAnswered)
    assert answer.event.error.removeprefix("Error response from daemon: ") == error
    assert answer.at // SECOND == 1 + seconds
