"""Simulates the steps that change the swarm, from its present state, drops those that do not work, and adds
what the others cost.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from itertools import pairwise
from typing import TYPE_CHECKING

from swarmsim.advice.findings.finding import Basis, Cost, Fix
from swarmsim.advice.harm import DOWNTIME, NO_START, is_lasting, judged, rerun_of, restart_of
from swarmsim.api.mounts import local_data
from swarmsim.api.present import Activity
from swarmsim.api.specs import NO_RESOURCES, PublishMode, ServiceSpec
from swarmsim.api.states import UPDATE_IN_PROGRESS, UPDATE_PAUSED
from swarmsim.api.values import Micros, format_duration
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.compose.measured import MEASURED
from swarmsim.scenario.docker_import.error_text import safe_simulated_error
from swarmsim.scenario.docker_import.present import PresentService
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.storage import data_on_node
from swarmsim.text import count_of, format_range, join_and
from .data import rollback_costs
from .diagnosis import LiveFinding
from .restarts import evictions, restarts_of
from .services import Diagnosis
from .swarm import ExaminedSwarm
from .writers import WRITER_CODES, writer_costs

if TYPE_CHECKING:  # the simulation is slow to import, and not every step needs it
    from swarmsim.analysis.history import History, StepFunction
    from swarmsim.analysis.history.local_data import LeftBehind

_SEEDS = (1, 2, 3)
#: A second update takes the slots in a random order, and the waiting task of the first can take another slot's place.
_SEEDS_DURING_UPDATE = range(1, 11)
#: With more services than this in the simulation, one seed has to do.
_MANY_SERVICES = 12
_ENTRY = "remedy"
_LABELS = "labels"
_UPDATE_MARGIN: Micros = 180_000_000


class Remedies:
    """The simulations for one service. They have only the services that a step can affect, or that compete with it."""

    def __init__(self, swarm: ExaminedSwarm, service: PresentService) -> None:
        self._swarm, self._service = swarm, service
        self._changes_node = False

    def tested(self, diagnosis: Diagnosis) -> Diagnosis:
        entries = (step.entry for problem in diagnosis.problems for step in problem.steps if step.entry)
        self._changes_node = any(self._service.name not in entry.values() for entry in entries)
        return replace(diagnosis, problems=tuple(map(self._tested_problem, diagnosis.problems)))

    def _tested_problem(self, problem: LiveFinding) -> LiveFinding:
        steps, details = [], list(problem.details)
        for step in problem.steps:
            try:
                histories = [] if step.entry is None or step.is_conditional else self._simulate(step)
            except SwarmsimError as error:
                reason, histories = str(error).splitlines()[0], []
                step = step._replace(simulated=f"The step is not tested, because the simulation failed: {reason}")
            if flaws := list(filter(None, map(self._flaw, histories))):
                verdict = "is no remedy" if len(flaws) == len(histories) else "may or may not work"
                runs = f"{len(flaws)} of {count_of(len(histories), 'simulated run')}"
                details.append(f"`{step.command}` {verdict}: in {runs}, {flaws[0]}.")
                continue
            if histories:
                step = step._replace(simulated=self._effect(step, histories))
            steps.append(self._judged(problem, step, histories))
        # The steps that can harm data come last, after their alternatives and after those that only look.
        return replace(problem, steps=tuple(sorted(steps, key=is_lasting)), details=tuple(details))

    def _judged(self, problem: LiveFinding, step: Fix, histories: Sequence[History]) -> Fix:
        """Add the costs: those that follow from the tasks that the step replaces, and those that a run showed."""
        if step.only_looks:
            return judged(step, restarts=())
        entry = step.entry or {}  # a manual step has none, but it too lets a service start that is down
        name = self._service.name
        costs: list[Cost] = []
        if problem.code not in WRITER_CODES:  # their steps remove a writer
            costs += writer_costs(self._swarm, self._service, entry)
        if "rollback" in entry:
            costs += rollback_costs(self._swarm, self._service)
        try:
            restarts = list(restarts_of(self._service, entry, lambda: self._scenario))
            for other, nodes in evictions(self._swarm.present, entry).items():
                text = f"on {join_and(nodes, 6)}, it stops a task of {other}, whose constraints are then no longer met"
                costs.append(Cost(DOWNTIME, (other,), text, Basis.DOCKER))
                restarts.append(restart_of(self._scenario, other)._replace(kept=1))
        except SwarmsimError:
            text = f"what {name} loses when it restarts is not known, so back it up first"
            return judged(step, restarts=(), planned=[Cost("empty-volume", (name,), text, Basis.NOT_KNOWN)])
        if self._service.is_job:
            costs += [rerun_of(name)] if "update" in entry else []
        elif down := max((_time_down(history, name) for history in histories), default=0):
            costs.append(Cost(DOWNTIME, (name,), f"{name} is down for up to {format_range([down])}", Basis.SIMULATED))
        step = judged(step, restarts, costs)
        if histories and any(cost.rule == NO_START for cost in step.costs or ()):
            return step._replace(simulated=f"{step.simulated} This assumes that it can open its data.")
        return step

    @cached_property
    def _scenario(self) -> Scenario:
        services = self._swarm.present.services.values()
        own = self._service
        needs = {need for spec in (own.spec, *own.now.specs.values()) for need in _needs(spec)} - {_LABELS}
        rivals = (each for each in services if _needs(each.spec) & needs or (self._changes_node and _needs(each.spec)))
        names = {own.name, *(each.name for each in rivals)}
        return self._swarm.scenario_with(names)

    @cached_property
    def _without_step(self) -> History:
        """What happens anyway. Another service may lose its replicas to an update of its own."""
        return self._run(self._scenario, _SEEDS[0])

    def _simulate(self, step: Fix) -> list[History]:
        assert step.entry is not None
        scenario = self._scenario.then([{"at": "steady", "name": _ENTRY, **step.entry}])
        histories = [self._run(scenario, seed) for seed in self._seeds(is_update="update" in step.entry)]
        if any(_ENTRY not in history.entries.began for history in histories):
            raise SwarmsimError("the swarm never reaches its present state")
        return histories

    def _seeds(self, is_update: bool) -> Sequence[int]:
        if len(self._scenario.services) > _MANY_SERVICES:
            return _SEEDS[:1]
        if is_update and self._service.now.update in UPDATE_IN_PROGRESS and self._service.desired > 1:
            return _SEEDS_DURING_UPDATE
        return _SEEDS

    def _run(self, scenario: Scenario, seed: int) -> History:
        from swarmsim.runner.run import run

        history = run(scenario, seed, gossip=False).history.as_desired
        if history.services.by_name[self._service.name].update.now in UPDATE_IN_PROGRESS:
            # A run ends when the tasks have converged, although an update may still be monitoring the last one.
            longer = scenario.but(duration=format_duration(history.end + _UPDATE_MARGIN))
            return run(longer, seed, gossip=False).history.as_desired
        return history

    def _flaw(self, history: History) -> str:
        """Return the way in which the step fails or does harm, or ""."""
        name = self._service.name
        own, start = history.services.by_name[name], history.entries.began[_ENTRY]
        if error := next((action.error for action in history.entries.actions if action.error), ""):
            return f"Docker refuses it: {safe_simulated_error(error)}"
        for data in history.data.left_behind:
            if data.recorded.at >= start and self._loses_data(data, history):
                advice = f"pin it to {data.old_node} in the stack file"
                return f"{data.name} starts on {data.node} without its data; {advice}"
        for other in history.services.by_name.values():
            counts = _available(history, other.name)
            if other is own or other.is_job or counts.now >= min(counts.at(start), other.desired.now):
                continue
            if counts.now < _available(self._without_step, other.name).now:
                return f"{other.name} loses replicas"
        if own.is_job:
            return "" if any(time >= start for time in own.started) else f"no task of {name} starts"
        available = _available(history, name)
        is_mid_update = own.update.now in (*UPDATE_IN_PROGRESS, *UPDATE_PAUSED)
        has_gained = available.now > available.at(start) and not is_mid_update
        is_still_stuck = is_mid_update and self._service.now.update in UPDATE_IN_PROGRESS
        if is_still_stuck or (available.now < own.desired.now and not has_gained):
            return f"{name} is left at {available.now}/{own.desired.now}" + (", in its update" if is_mid_update else "")
        return ""

    def _loses_data(self, data: LeftBehind, history: History) -> bool:
        """Return whether a move counts. One of configuration does not, nor one that another service makes anyway."""
        service = self._swarm.present.services[history.tasks.by_id[data.recorded.event.task].last.service]
        container = service.spec.task.container
        if set(data.sources) <= set(local_data(container)) - data_on_node(container):
            return False
        return service is self._service or all(each.name != data.name for each in self._without_step.data.left_behind)

    def _effect(self, step: Fix, histories: Sequence[History]) -> str:
        name, first = self._service.name, histories[0]
        if self._service.is_job:
            return "Simulated from the present state: a task starts."
        took = [_time_to_settle(history, name) for history in histories]
        replicas = f"{_available(first, name).now}/{first.services.by_name[name].desired.now}"
        text = f"Simulated from the present state: {replicas}" + (f" after {format_range(took)}" if max(took) else "")
        if any(task.activity is Activity.RUNNING for task in self._service.now.tasks):
            down = max(_time_down(history, name) for history in histories)
            text += f", and down for up to {format_range([down])} meanwhile" if down else ", without downtime"
        assert step.entry is not None
        others = {other for each in histories for other in _changing(each, each.entries.began[_ENTRY])} - {name}
        if others and name not in step.entry.values():  # the step is one for a node
            others -= _changing(self._without_step, first.entries.began[_ENTRY])
            text += f"; it also affects {join_and(sorted(others))}" if others else ""
        is_measured = "starts" in self._scenario.data["services"][name].get("x-sim", {}).get(MEASURED, {})
        return f"{text}." + (" The start time is assumed." if max(took) and not is_measured else "")


def _available(history: History, name: str) -> StepFunction[int]:
    from swarmsim.analysis.history import View

    return history.replicas.of(name).counts[View.AVAILABLE]


def _time_down(history: History, name: str) -> Micros:
    """Return how long a service that was serving at the step has no replica afterwards."""
    counts, start = _available(history, name), history.entries.began[_ENTRY]
    if not counts.at(start):
        return 0
    times = [start, *(time for time in counts.times if time > start), history.end]
    return sum(end - begin for begin, end in pairwise(times) if not counts.at(begin))


def _time_to_settle(history: History, name: str) -> Micros:
    last = max(_available(history, name).times[-1], *history.services.by_name[name].started[-1:], 0)
    return max(0, last - history.entries.began[_ENTRY])


def _changing(history: History, start: Micros) -> set[str]:
    """Return the services that gain or lose a replica after `start`."""
    names = (name for name, service in history.services.by_name.items() if not service.is_job)
    return {name for name in names if _available(history, name).times[-1] > start}


def _needs(spec: ServiceSpec) -> set[int | str]:
    """Return what the service needs of its nodes: the numbers of ports, resources or labels."""
    task, ports = spec.task, spec.ports
    needs: set[int | str] = {port.published_port for port in ports if port.publish_mode is PublishMode.HOST}
    if task.resources is not None and task.resources.reservations != NO_RESOURCES:
        needs.add("resources")
    return needs | {_LABELS} if task.placement and task.placement.constraints else needs
