"""Holds the real swarm that `why` examines, and finds the problems of its nodes."""

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cached_property

from swarmsim.advice.findings.finding import Fix
from swarmsim.api.findings import WorkloadRole
from swarmsim.api.objects import Endpoint, Node, Task, TaskStatus
from swarmsim.api.specs import ServiceSpec
from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.docker_import.convert import SwarmImporter
from swarmsim.scenario.docker_import.inspect_output import InspectedObjects
from swarmsim.scenario.docker_import.present import PresentService, PresentSwarm
from swarmsim.scenario.docker_import.task_endings import RealTask
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.images import program_folder
from swarmsim.scenario.workload.roles import ServiceRole, roles
from swarmsim.scenario.workload.storage import data_mounts, data_on_node, files_at, mount_at
from swarmsim.swarm.store import MemoryStore
from swarmsim.text import join_and
from .diagnosis import Certainty, LiveFinding, docker

_STATES = {state.name.lower(): state for state in TaskState}


class ExaminedSwarm:
    def __init__(self, inspected: InspectedObjects, present: PresentSwarm) -> None:
        self.inspected, self.present = inspected, present
        self._hostnames = Counter(node.hostname for node in present.nodes.values())
        self._states = dict.fromkeys(present.paused, "paused") | dict.fromkeys(present.drained, "drained")
        self._states |= dict.fromkeys(present.down, "down")
        self._roles: dict[str, ServiceRole] = {}  # by service, because each takes an import
        self._files: dict[str, dict[str, set[str]]] = {}  # by service, because each database is compared with all
        #: The nodes that accept no task, by name.
        self.unavailable = {name: present.nodes[id] for id, name in present.names.items() if name in self._states}

    def describe_nodes(self, names: Sequence[str]) -> str:
        return join_and([f"{name} (which is {self._states[name]})" if name in self._states else name for name in names])

    def scenario_with(self, services: set[str]) -> Scenario:
        importer = SwarmImporter(self.inspected, keep_text=True, only=services, present=self.present)
        return Scenario.from_data(importer.scenario_keys(), "the swarm")

    def role_of(self, service: PresentService) -> ServiceRole:
        name = service.name
        if name not in self._roles:
            try:
                self._roles[name] = roles(self.scenario_with({name}))[name]
            except SwarmsimError:
                self._roles[name] = ServiceRole(WorkloadRole.UNKNOWN, "it cannot be imported")
        return self._roles[name]

    def files_of(self, service: PresentService) -> dict[str, set[str]]:
        """Return the data files of each of the service's specs, by the name of the spec."""
        if service.name not in self._files:
            self._files[service.name] = {name: data_files(spec) for name, spec in service.specs.items()}
        return self._files[service.name]

    def reference(self, node: Node) -> str:
        """Return how a command names the node. A host that has joined twice is there twice, under one name."""
        return node.hostname if self._hostnames[node.hostname] == 1 else node.id

    @cached_property
    def store(self) -> MemoryStore:
        """The nodes, and the tasks that have not ended, for the scheduler's filters."""
        tasks = (as_task(service, task) for service in self.present.services.values() for task in service.tasks)
        nodes = (node for node in self.present.nodes.values() if node.id not in self.present.rejoined)
        store = MemoryStore()
        store.restore((1, (*nodes, *(t for t in tasks if t.status.state <= TaskState.RUNNING))))
        return store

    def node_problems(self) -> Iterator[tuple[str, LiveFinding]]:
        """Yield each node that is down, or is a manager that the leader cannot reach."""
        managers = [node for node in self.inspected.objects["node"] if "ManagerStatus" in node]
        lost = {node.get("ID") for node in managers if node["ManagerStatus"].get("Reachability") == "unreachable"}
        spare = len(managers) - len(lost) - (len(managers) // 2 + 1)
        for node in sorted(self.present.nodes.values(), key=lambda node: (node.id not in lost, node.hostname)):
            if node.id in self.present.names and (node.id in lost or node.status.state is NodeState.DOWN):
                yield node.hostname, self._node_problem(node, node.id in lost, spare)

    def _node_problem(self, node: Node, is_unreachable: bool, spare: int) -> LiveFinding:
        name = node.hostname
        if node.status.state is NodeState.DOWN:
            cause = (
                f"{name} sends no heartbeats. The managers cannot tell whether it is off, cut off or without Docker."
            )
            outlook = "It gets no tasks. Its containers may still run, and are stopped when it comes back."
        else:
            cause = (
                f"The leader cannot reach the manager on {name}, although the node is {node.status.state.name.lower()}."
            )
            outlook = "It runs its tasks, but takes no part in the managers' decisions."
        details = []
        if is_unreachable:
            margin = "one more lost manager stops the swarm" if spare <= 0 else f"the swarm can lose {spare} more"
            details.append(f"It still counts for the quorum, so {margin}.")
        if owners := self._with_data_on(node):
            details.append(f"It has the data of {join_and(owners, 6)}.")
        if node.spec.availability is Availability.DRAIN:
            details.append("It was drained, so it may be off on purpose.")
        text = f"Run it on {name}. If Docker answers there, check port 2377/tcp to the managers."
        steps = [Fix.run(docker("info"), text)]
        settings = (data["Spec"].get("EncryptionConfig") or {} for data in self.inspected.objects["swarm"])
        if is_unreachable and any(each.get("AutoLockManagers") for each in settings):
            cause += " Autolock is on, so this manager is locked if its Docker has restarted."
            steps.insert(0, Fix.run(docker("swarm unlock"), f"Run it on {name}. It asks for the unlock key."))
        return LiveFinding("node-down", Certainty.UNKNOWN, cause, outlook, tuple(details), steps=tuple(steps))

    def _with_data_on(self, node: Node) -> list[str]:
        name = self.present.names.get(node.id)
        services = (each for each in self.present.services.values() if data_on_node(each.spec.task.container))
        return [each.name for each in services if any(task.data_on == name for task in each.now.tasks)]


def data_files(spec: ServiceSpec) -> set[str]:
    """Return the storage behind a well-known program's data folder, or else that behind all mounts with data."""
    mounts = data_mounts(spec.task.container)
    if program := program_folder(spec.task.container, is_database=True):
        return files_at(mount_at(mounts, program.path), program.path)
    return {file for mount in mounts for file in files_at(mount, mount.target)}


def as_task(service: PresentService, task: RealTask) -> Task:
    data, spec = task.record.data, service.specs[task.spec]
    return Task(
        id=data["ID"],
        service_id=data["ServiceID"],
        spec=spec.task,
        status=TaskStatus(_STATES.get(task.state, TaskState.ORPHANED)),
        desired_state=_STATES.get(data["DesiredState"], TaskState.SHUTDOWN),
        slot=data["Slot"],
        node_id=data["NodeID"],
        service_name=service.name,
        endpoint=Endpoint(spec.endpoint, spec.endpoint.ports) if spec.endpoint else None,
    )
