"""Checks a command's exit code against the real outcome of its deployments (docs/scripts.md#the-verdict).

A deployment is a change that the command made to a service's task template or replica count.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from swarmsim.analysis.checks.verdict import format_seconds
from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.image_names import normalize_reference
from swarmsim.api.objects import Service
from swarmsim.api.specs import Global, Replicated, ReplicatedJob
from swarmsim.api.states import Availability, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.runner.live import Simulation
from swarmsim.scenario.schema import CommandConfig
from swarmsim.scenario.steps.api_request import ApiRequest
from swarmsim.swarm.manager.orchestrator.task import is_task_dirty
from swarmsim.trace.events import ContainerExited, ServiceChanged, StepAnswered, StepSent, TaskChanged
from swarmsim.trace.recorder import Recorded

#: If faults delay a deployment, a command may report failure after waiting this long.
MIN_WAIT_BEFORE_GIVING_UP: Micros = 60_000_000
_ROLLBACK_STATES = (UpdateState.ROLLBACK_STARTED, UpdateState.ROLLBACK_PAUSED, UpdateState.ROLLBACK_COMPLETED)
_PAUSED_STATES = (UpdateState.PAUSED, UpdateState.ROLLBACK_PAUSED)


@dataclass
class ServiceDeployment:
    """The latest version of a service that the command requested."""

    event: ServiceChanged
    previous_template: str  # the task template of the version that this one replaces
    has_run: bool = False  # the managers have seen all replicas of this version running at the same time
    looked_done: bool = False  # `has_run` was true, or the managers have reported the update as complete
    rolled_back: bool = False
    crashes: int = 0


def _is_scaled_to_zero(service: ServiceChanged) -> bool:
    return service.mode == "replicated" and not service.replicas


class DeploymentTracker:
    """A record of the deployments that one command makes, and of their outcomes."""

    def __init__(self, simulation: Simulation, expected: CommandConfig) -> None:
        self.simulation, self.cluster, self.expected = simulation, simulation.cluster, expected
        # The latest deployment of each service, by name.
        self.current: dict[str, ServiceDeployment] = {}
        # How often the command changed each service.
        self.changes: Counter[str] = Counter()
        self.written_at: Micros = simulation.now
        self._latest_events = {
            recorded.event.service: recorded.event for recorded in simulation.trace.of(ServiceChanged)
        }
        self._last_verbs: dict[str, str] = {}  # the verb of the latest request for each target
        self._last_errors: dict[str, str] = {}  # the error, if any, of the latest request for each target
        self._templates: dict[str, str] = {}  # the template of each task, by task ID
        self._changed_nodes = False
        self._undid_a_deployment = False  # a deployed service was rolled back or removed, for whatever reason
        self._initially_running = {container.service for container in self.cluster.containers()}
        self._initially_unavailable = self._unavailable_nodes()
        self._store_version: object = None
        self._unfinished: dict[str, str] = {}  # the progress of each deployment that was unfinished at the exit
        self._may_give_up = self.had_faults = False
        self.waited: Micros = 0  # the time from the command's last write to its exit
        simulation.trace.listeners.append(self._on_event)

    # -- while the command runs --
    def _on_event(self, recorded: Recorded) -> None:
        event = recorded.event
        if type(event) is ServiceChanged:
            self._on_service_changed(event)
        elif type(event) is TaskChanged and event.service in self.current:
            self._templates[event.task] = event.template
        elif type(event) is ContainerExited and event.why == "exited" and event.code and event.service in self.current:
            version = self.current[event.service].event
            # Only a program that `x-sim` makes exit can crash. Other containers exit because they were stopped.
            can_crash = version.ends_alone and not version.mode.endswith("job")
            if can_crash and self._templates.get(event.task) == version.template:
                self.current[event.service].crashes += 1
        elif type(event) is StepSent and self._is_api_request(event.entry):
            self._last_verbs[event.target], self.written_at = event.verb, recorded.at
            self._changed_nodes |= bool(event.nodes)
        elif type(event) is StepAnswered and self._is_api_request(event.entry):
            self._last_errors[event.target] = event.error

    def _is_api_request(self, label: str) -> bool:
        state = self.simulation.timeline.states.get(label)
        return state is not None and isinstance(state.entry.action, ApiRequest)

    def _on_service_changed(self, event: ServiceChanged) -> None:
        before = self._latest_events.get(event.service)
        self._latest_events[event.service] = event
        deployment, verb = self.current.get(event.service), self._last_verbs.get(event.service)
        if verb is None:  # the command has sent no request about this service
            return
        if event.action == "REMOVE":
            if deployment is not None:
                del self.current[event.service]
                self._undid_a_deployment = True
            return
        if before is not None and before.id != event.id:  # an earlier service of the same name
            before = None
        if before is not None and (before.template, before.replicas) == (event.template, event.replicas):
            return
        has_new_template = before is None or before.template != event.template
        is_rolling_back = event.update in _ROLLBACK_STATES
        # Check whether the service is going back to its previous version.
        if deployment and has_new_template and (is_rolling_back or event.template == deployment.previous_template):
            self._undid_a_deployment = True
            # If the command itself goes back from a version that worked, that is a new deployment and not a failure.
            is_automatic = is_rolling_back and verb != "rollback"
            if is_automatic or deployment.crashes or not deployment.has_run:
                deployment.rolled_back = True
                return
        self.changes[event.service] += 1
        if deployment is None or has_new_template:
            previous_template = before.template if before and has_new_template else ""
            self.current[event.service] = ServiceDeployment(event, previous_template)
        else:
            # Only the replica count changed.
            deployment.event, deployment.has_run, deployment.looked_done = event, False, False

    def observe(self) -> None:
        """Update each deployment's progress. Call this before each request, and while the swarm settles."""
        store = self.cluster.store()
        if self._store_version == (store, store.index):
            return
        self._store_version = store, store.index
        for name, deployment in self.current.items():
            service = store.by_name(Service, name)
            if service is None or deployment.has_run or deployment.rolled_back:
                continue
            if service.spec_version < deployment.event.spec_version:
                continue
            running, desired, outdated = self._count_tasks(service)
            is_complete = service.update_status is not None and service.update_status.state is UpdateState.COMPLETED
            deployment.has_run = running >= desired and not outdated
            deployment.looked_done |= deployment.has_run or (is_complete and not outdated)

    def _count_tasks(self, service: Service) -> tuple[int, int, int]:
        """Count the up-to-date tasks that are running or complete, the desired tasks, and the outdated tasks."""
        store, mode = self.cluster.store(), service.spec.mode
        done, desired_slots, outdated = set[int | str](), set[int | str](), 0
        for task in store.tasks_of_service(service.id):
            is_desired = task.desired_state <= TaskState.COMPLETE
            if not isinstance(mode, Replicated | Global):
                if is_desired and task.job_iteration == service.job_iteration:
                    desired_slots.add(task.node_id)
                    if task.state is TaskState.COMPLETE:
                        done.add(task.id)
            elif is_task_dirty(service, task, store.nodes.get(task.node_id)):
                if is_desired and task.state <= TaskState.RUNNING:
                    outdated += 1
            else:
                if is_desired:
                    desired_slots.add(task.slot or task.node_id)
                if task.state is TaskState.COMPLETE or (is_desired and task.state is TaskState.RUNNING):
                    done.add(task.slot or task.node_id)
        if isinstance(mode, Replicated | ReplicatedJob):
            return len(done), mode.replicas if isinstance(mode, Replicated) else mode.total_completions, outdated
        return len(done), max(len(desired_slots), 1), outdated

    def _format_progress(self, name: str) -> str:
        service = self.cluster.store().by_name(Service, name)
        running, desired, outdated = (0, 0, 0) if service is None else self._count_tasks(service)
        return f"{running} of {desired} tasks" + (f", and {outdated} of the old version" if outdated else "")

    def _unavailable_nodes(self) -> set[str]:
        nodes = self.cluster.store().nodes.items()
        return {name for name, node in nodes if node.spec.availability is not Availability.ACTIVE}

    @property
    def drains(self) -> list[str]:
        """The nodes that the command has left drained or paused."""
        return sorted(self._unavailable_nodes() - self._initially_unavailable) if self._changed_nodes else []

    def on_command_exit(self) -> None:
        self.observe()
        self._unfinished = {
            name: self._format_progress(name) for name, deployment in self.current.items() if not deployment.looked_done
        }
        self.waited = self.simulation.now - self.written_at
        states = self.simulation.timeline.states.values()
        faults = [state for state in states if state.entry.is_fault and state.fired_at is not None]
        self.had_faults = bool(faults)
        all_have_run = all(deployment.has_run for deployment in self.current.values())
        is_delayed = not all_have_run or any(state.ended_at is None for state in faults)
        self._may_give_up = self.had_faults and is_delayed and self.waited >= MIN_WAIT_BEFORE_GIVING_UP

    # -- after the swarm has settled --
    def failures(self) -> Iterator[tuple[str, str, str]]:
        """Yield the service name, the kind of failure and a description for each deployment that failed."""
        for name, deployment in self.current.items():
            version = f"{name} ({deployment.event.image.partition('@')[0]})"
            if deployment.rolled_back:
                yield name, "rolled-back", f"the update of {version} was rolled back"
            elif deployment.crashes:
                yield name, "crashes", f"the containers of {version} crash"
            elif not deployment.has_run:
                is_paused = self._latest_events[name].update in _PAUSED_STATES
                reason = "its update is paused" if is_paused else "it never ran completely"
                yield name, "incomplete", f"{version} has {self._format_progress(name)}: {reason}"
        for name, verb in self._last_verbs.items():
            if verb in ("update", "scale") and self._last_errors.get(name) and name not in self.changes:
                yield name, "not-deployed", f"the {verb} of {name} failed: {self._last_errors[name]}"
        for name in self.expected.changes or ():
            if name not in self.changes:
                yield name, "not-deployed", f"{name} was not changed, although the command changes it without faults"

    def _unmet_declarations(self) -> Iterator[tuple[str, str]]:
        """Yield the name and a description of each service that does not match the scenario's `command.deploys`."""
        for name, image in self.expected.deploys.items():
            latest = self._latest_events.get(name)
            if latest is None or latest.action == "REMOVE":
                yield name, f"there is no service {name}"
            elif image not in (normalize_reference(latest.image), normalize_reference(latest.image.partition("@")[0])):
                yield name, f"{name} has the image {latest.image.partition('@')[0]}, not {image}"
            elif _is_scaled_to_zero(latest):
                yield name, f"{name} has 0 replicas"

    @property
    def did_nothing(self) -> bool:
        """True if the command has deployed nothing that runs and has changed no node."""
        all_at_zero = all(_is_scaled_to_zero(deployment.event) for deployment in self.current.values())
        return all_at_zero and not self._changed_nodes

    @property
    def summary(self) -> str:
        """A description of the services that the command deployed, scaled to 0, removed or did not change."""
        groups: dict[str, list[str]] = {"deployed": [], "scaled to 0": [], "removed": [], "not changed": []}
        for name, latest in self._latest_events.items():
            if latest.action == "REMOVE":
                if name in self._last_verbs:
                    groups["removed"].append(name)
            elif name not in self.current:
                groups["not changed"].append(name)
            elif _is_scaled_to_zero(latest):
                groups["scaled to 0"].append(name)
            else:
                groups["deployed"].append(f"{name} ({latest.image.partition('@')[0]})")
        groups["left drained or paused"] = self.drains
        deployed = ", ".join(groups.pop("deployed"))
        first = f"the new version of {deployed} runs" if deployed else "it deployed nothing"
        return "; ".join([first, *(f"{label}: {', '.join(sorted(names))}" for label, names in groups.items() if names)])

    def exit_code_violations(self, code: int, must_wait: bool) -> Iterator[Violation]:
        """Yield a violation wherever the exit code contradicts the outcome of the deployments.

        With `must_wait`, exit code 0 also requires that each deployment had finished when the command exited.
        """
        failures = list(self.failures())
        failed = {failure[0] for failure in failures}
        failures += [(name, "not-as-declared", text) for name, text in self._unmet_declarations() if name not in failed]
        if not code:
            for name, kind, text in failures:
                template = "exited with code 0, but {text}"
                yield violation("false-success", template, service=name, variant=kind, text=text)
            for name, progress in self._unfinished.items() if must_wait else ():
                if self.current[name].rolled_back:  # the recorded progress is that of the old version
                    continue
                text = "exited with code 0 before the new version of {service} ran: it had {progress}"
                yield violation("early-success", text, service=name, progress=progress)
            return
        has_excuse = failures or self._undid_a_deployment or self._may_give_up or self._stopped_halfway()
        if self.current and not has_excuse:
            text = "exited with code {code} after waiting {waited}, but the deployment of {service} succeeded"
            waited = format_seconds(self.waited)
            yield violation("false-failure", text, service=", ".join(self.current), code=code, waited=waited)

    @property
    def had_reason_to_fail(self) -> bool:
        """True if there was a fault, a paused update, a rejected request or a failed deployment."""
        is_paused = any(self._latest_events[name].update in _PAUSED_STATES for name in self.current)
        return self.had_faults or is_paused or any(self._last_errors.values()) or any(self.failures())

    def _stopped_halfway(self) -> bool:
        """Return whether an update is paused, or the command made fewer changes than it does without faults.

        If that number is unknown, a rejected request counts instead.
        """
        if any(self._latest_events[name].update in _PAUSED_STATES for name in self.current):
            return True
        if self.expected.changes is None:
            return any(self._last_errors.values())
        return any(self.changes[name] < count for name, count in self.expected.changes.items())

    def damage_violations(self, code: int) -> Iterator[Violation]:
        """Yield a violation for each service or node that the command left broken."""
        store = self.cluster.store()
        for name in sorted(self._initially_running - {container.service for container in self.cluster.containers()}):
            service, latest = store.by_name(Service, name), self._latest_events[name]
            if (latest.ends_alone and name not in self.current) or latest.mode.endswith("job"):
                continue
            is_turned_off = service is None or _is_scaled_to_zero(latest)
            is_intended = is_turned_off and code == 0
            may_be_responsible = name in self._last_verbs or self._changed_nodes
            if may_be_responsible and not is_intended and not self._deployed_successfully(name, code):
                text = "left {service} without a running container"
                yield violation("left-broken", text, service=name, variant="service")
        for node in self.drains if self.expected.changes is not None else ():
            if node not in self.expected.drains:
                text = "left {node} drained or paused, which it does not do without faults"
                yield violation("left-broken", text, node=node, variant="node")

    def _deployed_successfully(self, name: str, code: int) -> bool:
        """Return whether the command's deployment of the service worked. Scaling to 0 counts only with exit code 0."""
        deployment = self.current.get(name)
        if deployment is None or not deployment.has_run or deployment.crashes or deployment.rolled_back:
            return False
        return bool(deployment.event.replicas) or code == 0
