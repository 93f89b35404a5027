"""Compares what a command claims with its exit code to what became of its deployments (docs/scripts.md#the-verdict)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from ..api.image_names import sent
from ..api.objects import Service
from ..api.specs import Global, Replicated, ReplicatedJob
from ..api.states import Availability, TaskState, UpdateState
from ..api.values import Micros
from ..checks.verdict import seconds
from ..checks.violation import Violation, violation
from ..manager.orchestrator.task import is_task_dirty
from ..runner.live import Simulation
from ..scenario.schema import CommandWords
from ..trace.events import ContainerExited, ServiceChanged, StepAnswered, StepSent, TaskChanged
from ..trace.recorder import Recorded
from ..workload.api_request import ApiRequest

#: A command that has waited this long for a deployment which faults hold up may give up on it.
PATIENCE: Micros = 60_000_000
_ROLLBACK = (UpdateState.ROLLBACK_STARTED, UpdateState.ROLLBACK_PAUSED, UpdateState.ROLLBACK_COMPLETED)
_PAUSED = (UpdateState.PAUSED, UpdateState.ROLLBACK_PAUSED)


@dataclass
class Deployment:
    """The version of a service that the command asked for last."""

    event: ServiceChanged
    replaces: str  # the template of the version before it
    has_run: bool = False  # the managers have seen all its replicas run
    looked_done: bool = False  # that, or they have called its update complete
    rolled_back: bool = False
    crashes: int = 0


def _is_scaled_to_zero(service: ServiceChanged) -> bool:
    return service.mode == "replicated" and not service.replicas


class Deployments:
    """Follows the swarm from the start of a command."""

    def __init__(self, simulation: Simulation, expected: CommandWords) -> None:
        self.simulation, self.cluster, self.expected = simulation, simulation.cluster, expected
        self.current: dict[str, Deployment] = {}
        self.changes: Counter[str] = Counter()
        self.written_at: Micros = simulation.now
        self._latest = {one.event.service: one.event for one in simulation.trace.of(ServiceChanged)}
        self._verbs: dict[str, str] = {}  # of the latest request, by its target
        self._refused: dict[str, str] = {}  # the error of the latest request, by its target
        self._templates: dict[str, str] = {}  # by task
        self._changed_nodes = self._reverted = False
        self._serving = {one.service for one in self.cluster.containers()}
        self._drained = self._unavailable()
        self._version: object = None
        self._unfinished: dict[str, str] = {}  # when the command ended
        self._may_give_up = self.had_faults = False
        self.waited: Micros = 0  # from its last write to its end
        simulation.trace.listeners.append(self._hear)

    # -- what happens --
    def _hear(self, recorded: Recorded) -> None:
        e = recorded.event
        if type(e) is ServiceChanged:
            self._service_changed(e)
        elif type(e) is TaskChanged and e.service in self.current:
            self._templates[e.task] = e.template
        elif type(e) is ContainerExited and e.why == "exited" and e.code and (one := self.current.get(e.service)):
            keeps_running = one.event.ends_alone and not one.event.mode.endswith("job")
            one.crashes += keeps_running and self._templates.get(e.task) == one.event.template
        elif type(e) is StepSent and self._is_request(e.entry):
            self._verbs[e.target], self.written_at = e.verb, recorded.at
            self._changed_nodes |= bool(e.nodes)
        elif type(e) is StepAnswered and self._is_request(e.entry):
            self._refused[e.target] = e.error

    def _is_request(self, label: str) -> bool:
        fate = self.simulation.timeline.lives.get(label)
        return fate is not None and isinstance(fate.entry.what, ApiRequest)

    def _service_changed(self, e: ServiceChanged) -> None:
        before, self._latest[e.service] = self._latest.get(e.service), e
        one, verb = self.current.get(e.service), self._verbs.get(e.service)
        if verb is None:
            return
        if e.action == "REMOVE":
            self._reverted |= self.current.pop(e.service, None) is not None
            return
        before = before if before is not None and before.id == e.id else None
        if before is not None and (before.template, before.replicas) == (e.template, e.replicas):
            return
        is_new = before is None or before.template != e.template
        if one is not None and is_new and (e.update in _ROLLBACK or e.template == one.replaces):
            self._reverted = True
            if not one.has_run or one.crashes or (e.update in _ROLLBACK and verb != "rollback"):
                one.rolled_back = True
                return
        self.changes[e.service] += 1
        if one is None or is_new:
            self.current[e.service] = Deployment(e, before.template if before and is_new else "")
        else:
            one.event, one.has_run, one.looked_done = e, False, False

    def look(self) -> None:
        """Call this whenever the command could see the swarm, and while the swarm settles."""
        store = self.cluster.store()
        if self._version == (store, store.index):
            return
        self._version = store, store.index
        for name, one in self.current.items():
            service = store.by_name(Service, name)
            if service is None or one.has_run or one.rolled_back or service.spec_version < one.event.spec_version:
                continue
            running, wanted, outdated = self._count(service)
            is_complete = service.update_status is not None and service.update_status.state is UpdateState.COMPLETED
            one.has_run = running >= wanted and not outdated
            one.looked_done |= one.has_run or (is_complete and not outdated)

    def _count(self, service: Service) -> tuple[int, int, int]:
        """The tasks of the current version that run or have completed, how many should, and the outdated tasks."""
        store, mode = self.cluster.store(), service.spec.mode
        done, live, outdated = set[int | str](), set[int | str](), 0
        for task in store.tasks_of_service(service.id):
            is_wanted, slot = task.desired_state <= TaskState.COMPLETE, task.slot or task.node_id
            if not isinstance(mode, Replicated | Global):
                slot, is_wanted = task.id, is_wanted and task.job_iteration == service.job_iteration
                live |= {task.node_id} if is_wanted else set()
                done |= {slot} if is_wanted and task.state is TaskState.COMPLETE else set()
            elif is_task_dirty(service, task, store.nodes.get(task.node_id)):
                outdated += is_wanted and task.state <= TaskState.RUNNING
            else:
                live |= {slot} if is_wanted else set()
                done |= (
                    {slot}
                    if task.state is TaskState.COMPLETE or (is_wanted and task.state is TaskState.RUNNING)
                    else set()
                )
        if isinstance(mode, Replicated | ReplicatedJob):
            return len(done), mode.replicas if isinstance(mode, Replicated) else mode.total_completions, outdated
        return len(done), max(len(live), 1), outdated

    def _progress(self, name: str) -> str:
        service = self.cluster.store().by_name(Service, name)
        running, wanted, outdated = (0, 0, 0) if service is None else self._count(service)
        return f"{running} of {wanted} tasks" + f", and {outdated} of the old version" * bool(outdated)

    def _unavailable(self) -> set[str]:
        nodes = self.cluster.store().nodes.items()
        return {name for name, node in nodes if node.spec.availability is not Availability.ACTIVE}

    @property
    def drains(self) -> list[str]:
        """The nodes that are no longer available for tasks."""
        return sorted(self._unavailable() - self._drained) if self._changed_nodes else []

    def command_ended(self) -> None:
        self.look()
        self._unfinished = {name: self._progress(name) for name, one in self.current.items() if not one.looked_done}
        self.waited = self.simulation.now - self.written_at
        lives = self.simulation.timeline.lives.values()
        faults = [fate for fate in lives if fate.entry.is_fault and fate.begun_at is not None]
        self.had_faults = bool(faults)
        is_held_up = any(fate.ended_at is None for fate in faults) or not all(d.has_run for d in self.current.values())
        self._may_give_up = self.had_faults and is_held_up and self.waited >= PATIENCE

    # -- after the swarm has settled --
    def failures(self) -> Iterator[tuple[str, str, str]]:
        """The deployments that did not succeed: the service, the kind of failure, and what happened."""
        for name, one in self.current.items():
            version = f"{name} ({one.event.image.partition('@')[0]})"
            if one.rolled_back:
                yield name, "rolled-back", f"the update of {version} was rolled back"
            elif one.crashes:
                yield name, "crashes", f"the containers of {version} crash"
            elif not one.has_run:
                why = "its update is paused" if self._latest[name].update in _PAUSED else "it never ran completely"
                yield name, "incomplete", f"{version} has {self._progress(name)}: {why}"
        for name, verb in self._verbs.items():
            if verb in ("update", "scale") and self._refused.get(name) and name not in self.changes:
                yield name, "not-deployed", f"the {verb} of {name} failed: {self._refused[name]}"
        for name in self.expected.changes or ():
            if name not in self.changes:
                yield name, "not-deployed", f"{name} was not changed, although the command changes it without faults"

    def _undelivered(self) -> Iterator[tuple[str, str]]:
        """The services that do not end as `command.deploys` says."""
        for name, image in self.expected.deploys.items():
            latest = self._latest.get(name)
            if latest is None or latest.action == "REMOVE":
                yield name, f"there is no service {name}"
            elif image not in (sent(latest.image), sent(latest.image.partition("@")[0])):
                yield name, f"{name} has the image {latest.image.partition('@')[0]}, not {image}"
            elif _is_scaled_to_zero(latest):
                yield name, f"{name} has 0 replicas"

    @property
    def is_idle(self) -> bool:
        """The command has deployed nothing that runs, and has changed no node."""
        return not self._changed_nodes and all(_is_scaled_to_zero(one.event) for one in self.current.values())

    @property
    def summary(self) -> str:
        """What the command has done to the services, and what it has left out."""
        groups: dict[str, list[str]] = {"deployed": [], "scaled to 0": [], "removed": [], "not changed": []}
        for name, latest in self._latest.items():
            if latest.action == "REMOVE":
                groups["removed"] += [name] * (name in self._verbs)
            elif name not in self.current:
                groups["not changed"].append(name)
            elif _is_scaled_to_zero(latest):
                groups["scaled to 0"].append(name)
            else:
                groups["deployed"].append(f"{name} ({latest.image.partition('@')[0]})")
        groups["left drained or paused"] = self.drains
        deployed = ", ".join(groups.pop("deployed"))
        first = f"the new version of {deployed} runs" if deployed else "it deployed nothing"
        return "; ".join([first, *(f"{what}: {', '.join(sorted(names))}" for what, names in groups.items() if names)])

    def false_claims(self, code: int, must_wait: bool) -> Iterator[Violation]:
        """With `must_wait`, a deployment has to be finished when the command exits with 0, and not only later."""
        failures = list(self.failures())
        failed = {one[0] for one in failures}
        failures += [(name, "not-as-declared", text) for name, text in self._undelivered() if name not in failed]
        if not code:
            for name, kind, text in failures:
                yield violation(
                    "false-success", "exited with code 0, but {text}", service=name, variant=kind, text=text
                )
            for name, progress in self._unfinished.items() if must_wait else ():
                if self.current[name].rolled_back:  # its progress is that of the old version
                    continue
                text = "exited with code 0 before the new version of {service} ran: it had {progress}"
                yield violation("early-success", text, service=name, progress=progress)
        elif self.current and not (failures or self._reverted or self._may_give_up or self._stopped_halfway()):
            text = "exited with code {code} after waiting {waited}, but the deployment of {service} succeeded"
            yield violation(
                "false-failure", text, service=", ".join(self.current), code=code, waited=seconds(self.waited)
            )

    @property
    def had_trouble(self) -> bool:
        """Did the command have any reason to fail?"""
        is_paused = any(self._latest[name].update in _PAUSED for name in self.current)
        return self.had_faults or is_paused or any(self._refused.values()) or any(self.failures())

    def _stopped_halfway(self) -> bool:
        if any(self._latest[name].update in _PAUSED for name in self.current):
            return True
        if self.expected.changes is None:
            return any(self._refused.values())
        return any(self.changes[name] < count for name, count in self.expected.changes.items())

    def damage(self, code: int) -> Iterator[Violation]:
        """What the command has left broken, whatever it reported."""
        store = self.cluster.store()
        for name in sorted(self._serving - {one.service for one in self.cluster.containers()}):
            service, latest = store.by_name(Service, name), self._latest[name]
            if (latest.ends_alone and name not in self.current) or latest.mode.endswith("job"):
                continue
            is_meant = service is None or _is_scaled_to_zero(latest)
            is_blamed = name in self._verbs or self._changed_nodes
            if is_blamed and (code or not is_meant) and not (name in self.current and self._is_healthy(name, code)):
                text = "left {service} without a running container"
                yield violation("left-broken", text, service=name, variant="service")
        for node in self.drains if self.expected.changes is not None else ():
            if node not in self.expected.drains:
                text = "left {node} drained or paused, which it does not do without faults"
                yield violation("left-broken", text, node=node, variant="node")

    def _is_healthy(self, name: str, code: int) -> bool:
        """It has no container because they have done their work, or because of a fault after its deployment."""
        one = self.current[name]
        return one.has_run and not one.crashes and not one.rolled_back and bool(one.event.replicas or not code)
