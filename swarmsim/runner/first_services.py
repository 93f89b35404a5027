"""Creates the services that a scenario has from the start, with their networks, secrets and configs.

The services are created one request at a time, as `docker` does. A stack file is deployed like a `deploy` entry, so the
first refusal aborts it. Each service that the scenario defines inline is a separate command, so a refusal does not
affect the next.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

from swarmsim.errors import ApiError
from swarmsim.scenario.deployment.deploys import created_objects, external_objects, first_deploy, stack_items
from swarmsim.scenario.steps.base import SentSpecs, Step, StepContext
from swarmsim.scenario.steps.create import Create, CreateObject
from .progress import ProcessBody

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario
    from swarmsim.world.cluster import Cluster
    from .pause import Pause


def create_first_services(
    scenario: Scenario, cluster: Cluster, sent_specs: SentSpecs, pause: Pause | None
) -> ProcessBody:
    for spec in external_objects(scenario.stack, scenario.deploys):
        with suppress(ApiError):  # the deploy then reports the object as missing
            yield from CreateObject(create=spec).send(cluster, StepContext("", (spec.name,), sent_specs=sent_specs))
    for step, name in _first_steps(scenario, sent_specs):
        context = StepContext("", (name,), sent_specs=sent_specs)
        context.send = pause.send if pause else None
        yield from step.execute(cluster, context)


def _first_steps(scenario: Scenario, sent_specs: SentSpecs) -> Iterator[tuple[Step, str]]:
    """Yield the commands that run at 0s, each with the name of its object."""
    items = stack_items(scenario.data, scenario.stack)
    deferred = scenario.deferred_services
    for stack in scenario.stack.parts:
        if stack.name:
            sent_specs.deploys[""] = stack.without(deferred)  # the step reads this when it runs
            yield first_deploy(items[stack.name]), stack.name
        else:
            yield from ((CreateObject(create=spec), spec.name) for spec in created_objects(stack))
            names = (spec.name for spec in stack.services if spec.name not in deferred)
            yield from ((Create(create=name), name) for name in names)
