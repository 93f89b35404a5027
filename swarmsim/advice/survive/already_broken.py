"""Finds the services of an imported swarm that lack replicas before any failure is tried.

No change of the scenario is offered for them. The cause is in the real swarm, and another node would not have the data.
"""

from collections.abc import Iterator, Mapping

from swarmsim.advice.impact.services import Impact
from swarmsim.api.findings import Cause
from swarmsim.api.present import Activity, ServiceNow
from swarmsim.runner.result import Result
from swarmsim.swarm.manager.scheduler.obstacles import explain_pending
from swarmsim.text import join_and, shell_quote
from .trial import ServiceProblem


def already_broken(result: Result, impacts: Mapping[str, Impact]) -> Iterator[ServiceProblem]:
    scenario = result.scenario
    for name, state in (scenario.now or {}).items():
        impact = impacts.get(name, Impact())
        if not impact.is_permanent:
            continue
        effect = "is at " + state.describe("").strip()
        obstacles = " ".join(explain_pending(result.cluster.store(), name)).removesuffix(".")
        advice = _advice(name, state, scenario.down_at_start)
        yield ServiceProblem(
            Cause.ALREADY_BROKEN, name, effect, impact.rank, True, obstacles or impact.reason, advice=advice
        )


def _advice(name: str, state: ServiceNow, down: list[str]) -> str:
    waiting = (task for task in state.tasks if task.activity is not Activity.RUNNING)
    if nodes := join_and([task.data_on for task in waiting if task.data_on in down]):
        return f"bring {nodes} back, because the data is there; on any other node it would start empty"
    return (
        f"find the next step with `swarmsim why --from-docker {shell_quote(name)}`, and import the swarm again after it"
    )
