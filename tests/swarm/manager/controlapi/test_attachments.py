"""The resource API attaches a node's standalone container to a swarm network (SwarmKit manager/resourceapi)."""

from __future__ import annotations

import pytest

from swarmsim.api.messages import AttachNetwork, CreateNetwork, DetachNetwork
from swarmsim.api.objects import Task
from swarmsim.api.specs import NetworkAttachmentSpec, NetworkSpec
from swarmsim.api.states import TaskState
from .world import World


@pytest.fixture
def world() -> World:
    world = World()
    world.send(CreateNetwork(NetworkSpec("open", attachable=True)))
    world.send(CreateNetwork(NetworkSpec("closed")))
    return world


def attached(world: World, network: str = "open") -> Task:
    id = world.send(AttachNetwork("w1", "c1", network))
    return world.store.tasks[id]


def test_an_attachment_is_a_task_on_the_requesting_node(world: World) -> None:
    """The task has no service, and the request names the network by name or id."""
    task = attached(world)
    network = world.store.networks[task.spec.networks[0].target]

    assert (task.status.state, task.desired_state) == (TaskState.NEW, TaskState.RUNNING)
    assert (task.node_id, task.service_id, task.spec_version) == ("w1", "", None)
    assert task.spec.runtime == NetworkAttachmentSpec("c1")
    assert network.name == "open"
    assert attached(world, network.id).spec.networks == task.spec.networks


def test_only_attachable_networks_take_attachments(world: World) -> None:
    """The error names the network as the request did."""
    assert world.refused(AttachNetwork("w1", "c1", "none")) == ("NotFound", "network none not found")
    refusal = ("PermissionDenied", "network closed not manually attachable")
    assert world.refused(AttachNetwork("w1", "c1", "closed")) == refusal


def test_only_the_owning_node_can_detach_an_attachment(world: World) -> None:
    """DetachNetwork deletes the task."""
    id = attached(world).id
    assert world.refused(DetachNetwork("w2", id)) == (
        "PermissionDenied",
        f"attachment {id} doesn't belong to this node",
    )
    assert world.refused(DetachNetwork("w1", "")) == ("InvalidArgument", "invalid argument")

    world.send(DetachNetwork("w1", id))

    assert not world.store.tasks
    assert world.refused(DetachNetwork("w1", id)) == ("NotFound", f"attachment {id} not found")
