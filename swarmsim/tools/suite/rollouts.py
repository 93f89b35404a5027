"""Gives the commands that try a program with a slow and a failed rollout (docs/controllers.md).

A correct program should pass them, so they give a controller more time, and leave out the expectations that the rollout
itself would break.
"""

from collections.abc import Iterator
from typing import Any

from swarmsim.analysis.judging.program_expectations import lasting_conditions
from swarmsim.api.states import UpdateState
from swarmsim.api.values import UNITS
from swarmsim.scenario.language.resolved import Expectation
from swarmsim.scenario.language.schema import CommandConfig
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.settings import merged
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.trace.events import ServiceChanged
from ..scripts.crash_points import GRACE
from ..scripts.records import CommandRun
from ..serve.write_log import select_write
from .crash_points import is_about_the_end

SLOW, SLOW_START_TIME = {"pull": "8s", "start": "6s"}, 14 * UNITS["s"]
_NOT_FAILED = (None, UpdateState.UPDATING, UpdateState.COMPLETED)


def untried_rollouts(spec: RunSpec, scenario: Scenario, run: CommandRun) -> list[str]:
    """Return the lines of the note on a run that has passed, if it needs one."""
    config, rollouts = scenario.command or CommandConfig(), list(_rollouts(run))
    if not rollouts or config.fault or config.crash_point:
        return []
    index, first = rollouts[0]
    lasting = list(lasting_conditions(scenario, run.result, run.writes[index].at))
    kept = [e for e in scenario.expect if is_about_the_end(e) or e.text in lasting]
    common: dict[str, Any] = {"strict": False} if scenario.strict else {}
    if config.controller:
        common["duration"] = f"{(run.ended_at + GRACE) // UNITS['m']}m"
    if len(kept) < len(scenario.expect):
        common["expect"] = [scenario.data["expect"][e.index] for e in kept]

    kinds, remarks = {}, []
    if slow := {event.image.partition("@")[0]: SLOW for _, event in rollouts if event.start_time < SLOW_START_TIME}:
        kinds["slow"] = common | {"command.images": merged(config.images, slow)}
    if all(recorded.event.update in _NOT_FAILED for recorded in run.result.trace.of(ServiceChanged)):
        fault = select_write(run.writes, index, first.service) | {"effect": "fail_rollout"}
        kinds["failed"] = common | {"command.fault": fault}
        if config.controller:  # a script is excused by its exit code instead
            kinds["failed"]["expect"] = _excusing(first.service, scenario, kept)
            remarks = [f"  If the program should stop its other work when {first.service} fails, change `expect`."]
    lines = [f"note: {' and '.join(kinds)} rollouts were not tried"] if kinds else []
    for kind, settings in kinds.items():
        lines.append(f"  {kind}: {spec.adding(set=settings).command(None, f'--seeds {run.result.seed}', name='test')}")
    return lines + remarks


def _excusing(service: str, scenario: Scenario, kept: list[Expectation]) -> list[Any]:
    """Return the items of `expect` for a run in which this service need not work."""
    items = [scenario.data["expect"][e.index] for e in kept if e.target != service and not e.waived]
    waived = next((e.target for e in kept if e.waived), ())  # None stands for all services
    limit = {} if waived is None else {"services": sorted({service, *waived})}
    return [*items, {"convergence": "waived", **limit}]


def _rollouts(run: CommandRun) -> Iterator[tuple[int, ServiceChanged]]:
    """Yield each new version of a service that keeps running, with the index of the write that asked for it."""
    templates: dict[str, str] = {}
    for recorded in run.result.trace.of(ServiceChanged):
        event = recorded.event
        if templates.get(event.id) != event.template and not event.ends_alone:
            sent = [n for n, write in enumerate(run.writes) if write.name == event.service and write.at <= recorded.at]
            if sent and run.writes[sent[-1]].starts_tasks:
                yield sent[-1], event
        templates[event.id] = event.template
