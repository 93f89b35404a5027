"""`rollback_completed` does not mean that the replicas are back."""

import pytest

import swarmsim
from swarmsim.tools.scripts.runs import run_command
from swarmsim.tools.serve import processes
from tests.tools.scripts.runs import CRASHING, UPDATE, keys
from tests.tools.serve.clients import needs_cli

pytestmark = [pytest.mark.skipif(not processes.AVAILABLE, reason="needs /proc"), pytest.mark.slow, needs_cli]

WAIT_FOR_STATUS = "until docker service inspect web | grep -q rollback_completed; do sleep 3; done"
WAIT_FOR_REPLICAS = "until docker service ls | grep -q 2/2; do sleep 3; done"
#: Drains the node of one running replica, which is safe only if the other one runs too.
DRAIN = "docker node update --availability drain $(docker service ps web | awk '/Running +Running/ {print $4; exit}')"


@pytest.mark.parametrize(("wait", "results"), [("true", {True, False}), (WAIT_FOR_REPLICAS, {True})])
def test_a_script_that_trusts_rollback_completed_fails_with_some_seeds(wait: str, results: set[bool]) -> None:
    deploy = {"restart_policy": {"delay": "20s"}, "update_config": {"failure_action": "rollback", "delay": "10s"}}
    expect = [{"service": "web", "serving": "1..", "from": "steady"}]
    scenario = swarmsim.Scenario(**keys(deploy=deploy, command={"images": CRASHING}, expect=expect))
    script = f"{UPDATE}; {WAIT_FOR_STATUS}; {wait}; {DRAIN}; sleep 30; docker service update --image shop:3 web"

    runs = [run_command(scenario, seed, ["sh", "-c", script]) for seed in range(1, 5)]

    assert {run.passed for run in runs} == results, runs
