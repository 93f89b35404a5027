"""Guessing the dependencies, as `import` does, takes work in proportion to the number of services."""

from swarmsim import Scenario
from swarmsim.scenario.workload.dependencies import dependencies
from tests.project.test_call_counts import count_calls


def calls_for(count: int) -> int:
    services = {
        f"s{n}": {"image": f"app{n}", "networks": ["back"], "environment": {"API_HOST": f"s{n // 2}"}}
        for n in range(count)
    }
    scenario = Scenario(cluster={"managers": 1}, services=services, networks={"back": {}})
    assert [each.services for each in dependencies(scenario)["s7"]] == [("s3",)]
    return count_calls(lambda: dependencies(scenario))


def test_ten_times_the_services_take_ten_times_the_calls() -> None:
    assert calls_for(100) <= 11 * calls_for(10)
