"""The footer names the worst outage, so that a PASS does not hide a service that was down for hours."""

import re

import swarmsim
from swarmsim.analysis.report.page import footer_lines

NEVER_RESTARTED = {"restart_policy": {"condition": "none"}}


def last_lines(**deploy: object) -> str:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"nightly": {"image": "tools:1", "deploy": deploy, "x-sim": {"start": "500ms"}}},
        timeline=[{"at": "10s", "kill": "nightly.1"}],
    )
    result = swarmsim.run(scenario, seed=1)
    assert result.passed == (deploy != NEVER_RESTARTED)
    return "\n".join(line.text for line in footer_lines(result, None))


def test_footer_reports_the_outage_of_a_long_restart_delay() -> None:
    text = last_lines(restart_policy={"delay": "5h"})

    assert "nightly was down for 5 h" in text


def test_footer_reports_an_outage_that_lasts_until_the_end() -> None:
    text = last_lines(**NEVER_RESTARTED)

    assert "nightly was down for " in text
    assert "nightly ends with 0 of 1 replica" in text


def test_footer_gives_the_time_without_any_replica_if_that_is_only_a_part_of_the_outage() -> None:
    web = {"image": "web:1", "deploy": {"replicas": 2, "restart_policy": {"delay": "20s"}}, "x-sim": {"start": "500ms"}}
    timeline = [{"at": "10s", "kill": "web.1"}, {"at": "25s", "kill": "web.2"}]
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, services={"web": web}, timeline=timeline), seed=1)

    text = "\n".join(line.text for line in footer_lines(result, None))

    assert re.search(r"web was down for 5\.\d s", text), text
