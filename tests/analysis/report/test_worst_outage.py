"""The last lines of the page name the worst outage, so that no PASS stands beside a service that was down for hours."""

from __future__ import annotations

import swarmsim
from swarmsim.analysis.report.page import footer_lines


def last_lines(**deploy: object) -> str:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"nightly": {"image": "tools:1", "deploy": deploy}},
        timeline=[{"at": "10s", "kill": "nightly.1"}],
    )
    result = swarmsim.run(scenario, seed=1)
    assert result.passed
    return "\n".join(line.text for line in footer_lines(result, None))


def test_a_restart_delay_of_a_day_is_said_to_be_the_reason_of_the_outage() -> None:
    text = last_lines(restart_policy={"delay": "24h"})

    assert "worst: nightly 0/1 for 1 d, mostly restart delay" in text


def test_a_service_that_never_comes_back_is_short_to_the_end() -> None:
    text = last_lines(restart_policy={"condition": "none"})

    assert "worst: nightly 0/1 for " in text
    assert " until the end" in text
