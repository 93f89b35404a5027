"""Records each committed change in the trace, once per Raft index, when the first manager applies it.

All managers of a cluster share one recorder, because it is part of the simulator and not of the simulated system. It
also numbers the tasks of each slot (their `generation`), and each distinct set of the spec fields whose change makes a
task outdated. Checks therefore need only the trace. A hash of those fields would let a reader test guesses of a secret.
"""

from collections.abc import Container
from typing import Any

from swarmsim.api.health import first_verdict, health_check
from swarmsim.api.objects import Cluster, Network, Node, Service, Task
from swarmsim.api.specs import (
    DEFAULT_RESTART_DELAY,
    ContainerSpec,
    Global,
    GlobalJob,
    PublishMode,
    Replicated,
    ReplicatedJob,
    RestartCondition,
    ServiceSpec,
    UpdateConfig,
    monitor_period,
)
from swarmsim.api.states import Component, TaskState, UpdateState
from swarmsim.machine import Micros, Outbox
from swarmsim.trace.events import (
    ClusterChanged,
    NodeChanged,
    ObjectChanged,
    SecretsUsed,
    ServiceChanged,
    StoreTurnedBack,
    TaskChanged,
)
from .actions import CREATE, REMOVE, UPDATE, Change
from .commands import changes_something, command_of
from .memory_store import MemoryStore, SlotKey, slot_key

_MODE_NAMES = {Replicated: "replicated", Global: "global", ReplicatedJob: "replicated-job", GlobalJob: "global-job"}
_STATES = {state.value: state for state in TaskState}
_CONDITION_NAMES = {condition: condition.name.lower().replace("_", "-") for condition in RestartCondition}
_DEFAULT_UPDATE = UpdateConfig()


class StoreRecorder:
    def __init__(self, orchestrators: Container[str] = ()) -> None:
        self.orchestrators = orchestrators  # the class names of the user's orchestrators
        self.active_orchestrators: set[str] = set()  # those that have changed something
        self.index = 0  # the last recorded Raft index
        self.writers: dict[int, str] = {}  # Raft index -> the machine that wrote it; the trace has only its kind
        self.raft_hosts: dict[int, str] = {}  # Raft ID -> its host, for the events of members that do not know it
        # The writer and the whole spec for each change of an object other than a task.
        self.written_specs: dict[Any, tuple[str, Any]] = {}
        # Managers that were left out of a forced new cluster. Their writes are not recorded.
        self.former_managers: dict[str, None] = {}
        # The manager that is forcing a new cluster from its own state. Nothing is recorded until it is the leader.
        self.awaited_leader = ""
        self._recorded: dict[tuple[type, str], Any] = {}  # the last recorded state of each object
        self._slot_generation: dict[SlotKey, int] = {}
        self._task_generation: dict[str, int] = {}
        # A cache of (task spec, endpoint spec, fingerprint), keyed by the specs' `id()`. Holding on to the specs keeps
        # Python from reusing those ids.
        self._fingerprints: dict[int, tuple[Any, Any, str]] = {}
        self._spec_numbers: dict[str, int] = {}
        self.has_hidden_values = False  # if so, a label or an image may contain one
        # The labels to record, by service: the key and value of each one that the scenario expects or waits for.
        self.expected_labels: dict[str, list[tuple[str, str | None]]] = {}

    def record(
        self, out: Outbox, index: int, changes: list[Change], component: Component, writer: str = ""
    ) -> list[Change]:
        """Record the changes at `index`, unless another manager already has, and return them.

        If the changes are recorded now, the `cause` of each returned change is the `seq` of its event.
        """
        if index <= self.index or out.address.node in self.former_managers or self.awaited_leader:
            return changes
        self.index = index
        self.writers[index] = writer
        cause = out.cause
        recorded = []
        for change in changes:
            kind, old, new, own_cause = change
            key = (type(new), new.id)
            if kind is REMOVE:
                self._recorded.pop(key, None)
            else:
                self._recorded[key] = new
            out.cause = own_cause or cause
            if writer in self.orchestrators:
                if command := command_of(index, writer, change):
                    out.emit(command)
                if command or changes_something(change):
                    self.active_orchestrators.add(writer)
            event = self._event(index, change, component)
            if type(new) is not Task:
                self.written_specs[event] = writer, new.spec
            seq = out.emit(event)
            recorded.append(Change(kind, old, new, seq))
            if kind is CREATE and type(new) is Task and new.spec.container.secrets:
                out.emit(SecretsUsed(new.id, tuple(s.name for s in new.spec.container.secrets)))
        out.cause = recorded[-1].cause if recorded else cause
        return recorded

    def last_recorded(self, kind: type, id: str) -> Any:
        """Return the last recorded state of an object, or None if it was removed."""
        return self._recorded.get((kind, id))

    def objects(self) -> dict[str, Any]:
        """Return the last recorded state of all objects, by ID."""
        return {id: obj for (_, id), obj in self._recorded.items()}

    @property
    def swarm(self) -> Cluster | None:
        """The last recorded state of the cluster object."""
        return next((obj for (kind, _), obj in self._recorded.items() if kind is Cluster), None)

    def on_leadership(self, out: Outbox, store: MemoryStore) -> None:
        """Handle a new leader before its first write. If it forced a new cluster, recording resumes from its state."""
        if self.awaited_leader == out.address.node:
            self.awaited_leader = ""
            self._record_rollback(out, store)

    def _record_rollback(self, out: Outbox, store: MemoryStore) -> None:
        """Record that the swarm continues from an older state, because the managers with the newer state were lost."""
        current = {(type(obj), obj.id): obj for obj in store.objects()}
        lost = [Change(REMOVE, obj, obj, 0) for key, obj in self._recorded.items() if key not in current]
        kept = [(self._recorded.get(key), obj) for key, obj in current.items()]
        changed = [Change(UPDATE if old else CREATE, old, obj, 0) for old, obj in kept if old != obj]
        self.index = 0  # so that `record` accepts the older index
        if lost or changed:
            out.emit(StoreTurnedBack(out.address.node, store.index))
            self.record(out, store.index, [*lost, *changed], Component.CONTROL_API)
        self.index = store.index

    def record_initial_state(self, out: Outbox, store: MemoryStore) -> None:
        """Record the initial objects of a pre-formed cluster, which is already running when the simulation starts."""
        changes = [Change(CREATE, None, obj, 0) for obj in store.objects()]
        self.record(out, store.index, changes, Component.CONTROL_API)

    def _event(self, index: int, change: Change, component: Component) -> Any:
        obj = change.new
        kind = type(obj)
        if kind is Task:
            return self._task_event(index, change, component)
        if kind is Service:
            return self._service_event(index, change)
        if kind is Node:
            return _node_event(index, change)
        if kind is Cluster:
            return ClusterChanged(index, obj.id, change.kind.name, obj.spec.heartbeat_period)
        encrypted = kind is Network and "encrypted" in obj.spec.driver_opts
        return ObjectChanged(index, kind.__name__.lower(), obj.id, obj.name, change.kind.name, encrypted)

    def _task_event(self, index: int, change: Change, component: Component) -> TaskChanged:
        task: Task = change.new
        old: Task | None = change.old
        if change.kind is CREATE:
            key = slot_key(task)
            self._slot_generation[key] = self._task_generation[task.id] = self._slot_generation.get(key, 0) + 1
        status = task.status
        return TaskChanged(
            index,
            task.id,
            task.name,
            task.service_name,
            task.slot,
            self._task_generation.get(task.id, 1),
            change.kind._name_,  # faster than the `name` property
            component,
            old.status.state if old is not None and change.kind is not CREATE else None,
            _STATES[status.state],
            _STATES[task.desired_state],
            task.node_id,
            status.message,
            status.err,
            task.spec_version,
            self._fingerprint(task.spec, task.endpoint_spec),
            task.job_iteration,
            status.exit_code,
            image=task.spec.container.image,
        )

    def _service_event(self, index: int, change: Change) -> ServiceChanged:
        service: Service = change.new
        spec: ServiceSpec = service.spec
        mode = spec.mode
        restart = spec.task.restart
        placement = spec.task.placement
        update = service.update_status
        run_times = spec.task.container.behaviour.run
        return ServiceChanged(
            index,
            spec.name,
            change.kind.name,
            _MODE_NAMES[type(mode)],
            _desired_replicas(mode),
            mode.total_completions if isinstance(mode, ReplicatedJob) else 0,
            service.spec_version,
            self._fingerprint(spec.task, spec.endpoint),
            placement.constraints if placement else (),
            _CONDITION_NAMES[restart.condition] if restart else "any",
            restart.max_attempts if restart else 0,
            update.state if update else None,
            update.message if update else "",
            service.job_iteration,
            run_times is not None,
            *_timing_fields(spec),
            id=service.id,
            image=spec.task.container.image,
            ports=_ingress_ports(service),
            run_time=run_times[1] if run_times else 0,  # the longest
            max_per_node=placement.max_replicas if placement else 0,
            has_host_port=PublishMode.HOST in [port.publish_mode for port in spec.ports],
            rollback_pace=_rollback_pace(spec) if update and update.state is UpdateState.ROLLBACK_STARTED else (),
            labels=self._labels(spec) if spec.name in self.expected_labels else (),
            exit_code=spec.task.container.behaviour.exit,
        )

    def _labels(self, spec: ServiceSpec) -> tuple[tuple[str, str | None], ...]:
        """Return the labels to record. If the specs may contain a secret, only the expected values are shown."""
        expected = self.expected_labels[spec.name]
        labels = {key: spec.labels.get(key) for key, _ in expected}
        for key, value in labels.items():
            if self.has_hidden_values and value and (key, value) not in expected:
                labels[key] = "(hidden)"
        return tuple(labels.items())

    def _fingerprint(self, spec: Any, endpoint: Any) -> str:
        """Number the endpoint spec and the task spec without its placement, in the order of first appearance."""
        key = id(spec) ^ (id(endpoint) << 1)  # two pairs of specs may have the same key
        cached = self._fingerprints.get(key)
        if cached is not None:
            cached_spec, cached_endpoint, fingerprint = cached
            if cached_spec is spec and cached_endpoint is endpoint:
                return fingerprint
        fields = (spec.container, spec.resources, spec.restart, spec.log_driver, spec.networks, spec.force_update)
        text = "|".join(map(repr, (*fields, endpoint))) + spec.unsimulated
        fingerprint = f"{self._spec_numbers.setdefault(text, len(self._spec_numbers) + 1):08x}"
        self._fingerprints[key] = (spec, endpoint, fingerprint)
        return fingerprint


def _timing_fields(spec: ServiceSpec) -> tuple[Micros, Micros, Micros, int, Micros, Micros]:
    """Return the timing fields of `ServiceChanged`, from which the convergence bound is computed.

    Unset values get SwarmKit's defaults (api/defaults/service.go).
    """
    restart, container = spec.task.restart, spec.task.container
    update = spec.update or _DEFAULT_UPDATE
    return (
        DEFAULT_RESTART_DELAY if restart is None or restart.delay is None else restart.delay,
        _max_start_time(container),
        container.stop_grace,
        update.parallelism,
        update.delay,
        monitor_period(update),
    )


def _rollback_pace(spec: ServiceSpec) -> tuple[int, Micros, Micros]:
    config = spec.rollback or _DEFAULT_UPDATE
    return config.parallelism, config.delay, monitor_period(config)


def _max_start_time(container: ContainerSpec) -> Micros:
    """Return the longest time from PREPARING to RUNNING: the pull, the start and the first health verdict."""
    behaviour = container.behaviour
    health = health_check(container)
    (_, pull_max), (_, start_max) = behaviour.pull, behaviour.start
    _, ready_max = behaviour.health or behaviour.listen
    health_delay = first_verdict(health, ready_max).after if health else 0
    return pull_max + start_max + health_delay


def _desired_replicas(mode: Any) -> int:
    if isinstance(mode, Replicated):
        return mode.replicas
    return mode.max_concurrent if isinstance(mode, ReplicatedJob) else 0


def _ingress_ports(service: Service) -> tuple[str, ...]:
    """Return the ports that are published through the routing mesh, in Docker's format: `*:8080->80/tcp`."""
    ports = service.endpoint.ports if service.endpoint else ()
    ingress = [p for p in ports if p.publish_mode is PublishMode.INGRESS and p.published_port]
    return tuple(f"*:{p.published_port}->{p.target_port}/{p.protocol}" for p in ingress)


def _node_event(index: int, change: Change) -> NodeChanged:
    node: Node = change.new
    description = node.description
    return NodeChanged(
        index,
        node.hostname,
        node.id,
        change.kind.name,
        node.status.state,
        node.status.message,
        node.spec.availability,
        node.role,
        node.spec.desired_role,
        node.certificate.status,
        tuple(sorted(node.spec.labels.items())),
        node.hostname,
        description.platform.os if description else "",
        description.platform.architecture if description else "",
        node.status.addr,
        engine=description.engine_version if description else "",
        engine_labels=tuple(sorted(description.engine_labels.items())) if description else (),
    )
