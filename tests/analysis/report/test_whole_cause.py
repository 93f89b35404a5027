"""The last block of a report has the whole cause, and the summary of a PASS says what it leaves out."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.failures import find_failures
from swarmsim.analysis.report.page import footer_lines, report_lines
from swarmsim.components import Placement

DRAINED = {"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}}
CRASH = {"at": "10s", "crash": "w1"}


class Sticky(Placement):
    """Waits for the node that a slot had before, even if that node is down."""

    def __init__(self) -> None:
        self.homes: dict[int, str] = {}

    def choose(self, task: Any, nodes: Any) -> Any:
        home = self.homes.setdefault(task.slot, f"w{task.slot}")
        return next((info for info in nodes if info.node.id == home), None)


def run(services: dict[str, Any], timeline: list[Any], *expect: Any, **keys: Any) -> swarmsim.Result:
    services = {name: {"image": f"{name}:1", **service} for name, service in services.items()}
    keys = {"cluster": DRAINED, **keys}
    return swarmsim.run(swarmsim.Scenario(services=services, timeline=timeline, expect=list(expect), **keys))


def replicas(count: int, **deploy: Any) -> dict[str, Any]:
    return {"deploy": {"replicas": count, **deploy}}


def block(result: swarmsim.Result) -> str:
    return find_failures(result)[0].explanation.text


def summary(result: swarmsim.Result) -> str:
    return " ".join(line.text for line in footer_lines(result, None))


def test_the_block_names_a_component_that_declined_suitable_nodes() -> None:
    result = run({"web": replicas(3)}, [CRASH | {"for": "2m"}], {"restored_within": "30s"}, components=[Sticky])

    assert "Sticky chose no node, although w2 and w3 were suitable" in block(result)
    assert "no node was suitable" not in block(result)
    assert "10 of 10 similar runs" in block(result)


def test_the_block_has_the_limitation_and_its_remedy_and_the_report_has_them_once() -> None:
    job = {"deploy": {"mode": "replicated-job", "replicas": 3}, "x-sim": {"run": "30s"}}
    result = run({"job": job}, [CRASH], {"service": "job", "completed": 3})

    assert "a job's task is not moved" in block(result)
    assert "docker service update --force" in block(result)
    assert sum("job-waits-for-node" in line.text for line in report_lines(result) if "outcome" not in line.text) == 1


def test_the_block_says_that_a_paused_update_gave_a_lost_replica_the_failing_spec() -> None:
    update = {"at": "5s", "update": "web", "image": "web:2", "x-sim": {"fail": "start"}}
    crashes = {"at": "30s", "kill": "web"}
    result = run({"web": replicas(3)}, [update, crashes], {"service": "web", "running": "2.."})

    assert "update paused" in block(result)
    assert "had web:1 and its replacement got web:2" in block(result)


@pytest.mark.parametrize(
    ("reservation", "shortage"),
    [({"cpus": "2"}, "need 4 CPUs in all"), ({"memory": "4G"}, "need 8GiB of memory in all")],
)
def test_the_last_lines_name_the_services_and_the_resource_that_they_lack(reservation: Any, shortage: str) -> None:
    service = replicas(3, resources={"reservations": reservation})
    result = run({"a": service, "b": service}, [CRASH], {"restored_within": "1m"})
    last_lines = " ".join(word for line in report_lines(result)[-15:] for word in line.text.split())

    assert "was not restored within 60 s" in last_lines
    assert f"2 tasks of a and b {shortage}" in last_lines


@pytest.mark.parametrize("expect", [{"running": "6..", "from": "steady"}, {"restored_within": "3s"}], ids=str)
def test_the_block_explains_the_first_period_and_not_the_worst(expect: Any) -> None:
    timeline = [{"at": "10s", "kill": "web.2"}, {"at": "40s", "crash": "workers", "for": "1m"}]
    text = block(run({"web": replicas(6)}, timeline, {"service": "web", **expect}))

    assert "`crash w1, w2, w3`" not in text
    assert "`kill web.2`" in text


def test_an_outage_that_never_ends_is_mentioned_after_the_first() -> None:
    service = replicas(3, placement={"max_replicas_per_node": 1})
    timeline = [{"at": "10s", "kill": "web"}, {"at": "40s", "crash": "w1"}]
    text = block(run({"web": service}, timeline, {"service": "web", "restored_within": "3s"}))

    assert "`crash w1`" not in text
    assert "40.0 s lasted to the end of the run" in text


def test_steady_waits_for_a_container_with_a_run_time() -> None:
    services, expect = {"web": replicas(3) | {"x-sim": {"run": "5m"}}}, {"service": "web", "running": 3, "until": "30s"}

    assert run(services, [], expect | {"from": "steady"}).passed
    assert not run(services, [], expect | {"from": "1s"}).passed


def test_the_waiver_is_suggested_only_if_the_scenario_allows_the_last_state() -> None:
    services = {"web": replicas(3, placement={"max_replicas_per_node": 1})}

    assert "{convergence: waived}" in block(run(services, [CRASH], {"service": "web", "running": "2.."}))
    assert "waived" not in block(run(services, [CRASH]))


def test_the_summary_of_a_pass_names_a_caveat() -> None:
    services = {"agent": {"deploy": {"mode": "global"}}}

    assert "with 1 caveat" in summary(run(services, [CRASH], {"restored_within": "30s"}))
    assert " with " not in summary(run(services, [CRASH | {"for": "5s"}], {"restored_within": "30s"}))


def test_the_summary_of_a_pass_names_an_update_that_was_rolled_back() -> None:
    update = {"at": "10s", "update": "web", "x-sim": {"fail": "start"}, "image": "web:2"}
    result = run({"web": replicas(2, update_config={"failure_action": "rollback"})}, [update])

    assert result.passed
    assert "with the update of web rolled back" in summary(result)
