"""Cluster volumes on a node (SwarmKit agent/csi/volumes.go), and tasks that wait for them."""

from typing import Any

from swarmsim.api.csi import CsiError, NodePublish, NodeUnpublish, VolumeAssignment
from swarmsim.api.engine import Prepare
from swarmsim.api.messages import AssignmentsMessage, SessionEnded, SessionRequest, UpdateVolumeStatusRequest
from swarmsim.api.objects import Secret, Task, VolumeAttachment, VolumeInfo
from swarmsim.api.specs import SecretSpec
from swarmsim.api.states import TaskState
from swarmsim.machine import Execute, SendRequest
from .world import MS, REFUSED, SECOND, World, task

S = TaskState


def assigned(id: str, **fields: Any) -> VolumeAssignment:
    return VolumeAssignment(id, f"csi-{id}", "csi", VolumeInfo(f"csi-{id}"), {}, **fields)


def mounting(*volumes: str) -> Task:
    return task("t1").evolve(volumes=tuple(VolumeAttachment(v, v, f"/{v}") for v in volumes))


class Node(World):
    """A world with a CSI plugin that logs its commands in `driver` and fails the command types in `broken`."""

    def __init__(self, *assigned: Task) -> None:
        super().__init__(*assigned)
        self.driver: list[tuple[int, Any]] = []
        self.broken: set[type] = set()
        self.volumes: tuple[VolumeAssignment, ...] = ()  # sent in the complete assignment
        self.manager.on_execute = self._execute

    def _answer(self, effect: SendRequest) -> Any:
        answer = super()._answer(effect)
        return answer._replace(volumes=self.volumes) if isinstance(answer, AssignmentsMessage) else answer

    def _execute(self, effect: Execute) -> Any:
        command = effect.command
        if not isinstance(command, NodePublish | NodeUnpublish):
            return self.engine(effect)
        self.driver.append((self.now, command))
        return CsiError("busy") if type(command) in self.broken else None

    def assign(self, *volumes: VolumeAssignment, removed: tuple[VolumeAssignment, ...] = (), **fields: Any) -> None:
        applies = self.agent._assignments_version
        message = AssignmentsMessage(False, applies, str(int(applies) + 1), (), volumes=volumes)
        self.push(message._replace(removed_volumes=removed, **fields))

    def command_times(self, kind: type) -> list[int]:
        return [at for at, command in self.driver if isinstance(command, kind)]

    def unpublish_reports(self) -> list[tuple[str, ...]]:
        return [r.unpublished for _, _, r in self.requests(UpdateVolumeStatusRequest)]


def test_a_task_waits_for_its_volumes() -> None:
    """The image is pulled only when both volumes are on the node."""
    node = Node(mounting("v1", "v2")).start()
    node.run(SECOND)
    node.assign(assigned("v1"))
    node.run(SECOND)
    assert node.status().state is S.PREPARING
    assert node.engine.count(Prepare) == [0]

    node.assign(assigned("v2"))
    node.run(SECOND)

    assert node.status().state is S.RUNNING
    assert [command.assignment.id for _, command in node.driver] == ["v1", "v2"]


def test_a_task_waits_for_its_volume_indefinitely() -> None:
    """After five minutes the wait ends with "deadline exceeded", which is not fatal, and restarts a second later
    (executor/container/adapter.go `waitClusterVolumes`, SwarmKit agent/exec/controller.go `fatal`).
    """
    node = Node(mounting("v1")).start()
    node.run(1000 * SECOND)
    assert node.status().state is S.PREPARING

    node.assign(assigned("v1"))
    node.run(2 * SECOND)

    assert node.status().state is S.RUNNING


def test_a_volume_is_published_with_its_secrets() -> None:
    """The driver gets the secrets that the node has, under the driver's keys (agent/csi)."""
    node = Node().start()
    secret = Secret("s1", SecretSpec("password", data=b"p"))

    node.assign(assigned("v1", secrets=(("key", "s1"), ("other", "missing"))), secrets=(secret,))

    assert node.driver[0][1].secrets == (("key", b"p"),)


def test_a_failed_publish_is_retried() -> None:
    """The agent waits 200 ms, then 400 ms and so on (SwarmKit agent/csi)."""
    node = Node().start()
    node.broken.add(NodePublish)

    node.assign(assigned("v1"))
    node.run(SECOND)

    assert node.command_times(NodePublish) == [0, 200 * MS, 600 * MS]


def test_an_unpublished_volume_is_reported() -> None:
    """The agent reports it only when the driver has unpublished it from the node."""
    node = Node().start()
    node.assign(assigned("v1"))
    node.broken.add(NodeUnpublish)
    node.assign(removed=(assigned("v1"),))
    assert node.unpublish_reports() == []

    node.broken.clear()
    node.run(SECOND)

    assert node.command_times(NodeUnpublish) == [0, 200 * MS]
    assert node.unpublish_reports() == [("v1",)]


def test_a_volume_that_the_agent_never_had_is_unpublished_too() -> None:
    """agent/csi: after a restart of the agent the driver may still have it on the node."""
    node = Node().start()

    node.assign(removed=(assigned("v1"),))

    assert node.command_times(NodeUnpublish) == [0]
    assert node.unpublish_reports() == [("v1",)]


def test_a_failed_volume_report_is_repeated_in_the_next_session() -> None:
    """The agent repeats the report until a dispatcher has received it (agent/reporter.go)."""
    node = Node().start()
    node.on_report = lambda request: REFUSED
    node.assign(removed=(assigned("v1"),))
    assert node.agent.manager == "", "a request that fails ends the session"

    node.on_report = lambda request: None
    node.run(10 * SECOND)

    assert node.unpublish_reports() == [("v1",), ("v1",)]
    assert len(node.requests(SessionRequest)) == 2


def test_a_reassigned_volume_is_published_again() -> None:
    """An unpublished volume is no longer available to later tasks (agent/csi)."""
    node = Node().start()
    for _ in range(2):
        node.assign(assigned("v1"))
        node.assign(removed=(assigned("v1"),))

    assert len(node.command_times(NodePublish)) == len(node.command_times(NodeUnpublish)) == 2


def test_a_complete_assignment_publishes_only_new_volumes() -> None:
    """A complete assignment replaces the volumes of the node; those that it already has are not published again."""
    node = Node().start()
    node.assign(assigned("v1"), assigned("v3"))
    node.volumes = (assigned("v1"), assigned("v2"))

    node.push(SessionEnded("s1", "node must disconnect"))
    node.run(SECOND)

    assert [command.assignment.id for _, command in node.driver] == ["v1", "v3", "v2"]
    assert node.agent.volumes.ready_for(mounting("v1", "v2"))
    assert not node.agent.volumes.ready_for(mounting("v3"))
