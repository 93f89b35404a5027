"""The constraint enforcer rejects tasks that no longer fit their node (SwarmKit orchestrator/constraintenforcer)."""

import pytest

from swarmsim.api.objects import NodeDescription
from swarmsim.api.specs import GenericResource, Placement, ReplicatedJob, ResourceRequirements, Resources
from swarmsim.api.states import Availability, NodeRole
from swarmsim.swarm.manager.orchestrator import ConstraintEnforcer
from swarmsim.swarm.manager.orchestrator.constraint_enforcer import ERROR, MESSAGE
from .world import ASSIGNED, COMPLETE, NEW, REJECTED, RUNNING, SHUTDOWN, Leader, node, service, task

GB = 1 << 30


def rejected(leader: Leader) -> list[str]:
    return [t.id for t in leader.store.tasks.values() if t.status.state is REJECTED]


def lone_task(*constraints: str, id: str, state=RUNNING, desired=RUNNING, **resources):
    """Return a task on n1 whose service does not exist, so that the task's own spec is checked."""
    of = service("gone", constraints=constraints, **resources)
    return task(of, 1, state, desired, "n1", id=id)


def test_tasks_that_violate_their_constraints_are_rejected_at_startup():
    """Tasks without constraints stay (SwarmKit TestConstraintEnforcer)."""
    leader = Leader(
        node("n1"),
        lone_task("node.role==manager", id="wrong", state=NEW),
        lone_task(id="free"),
        lone_task(id="job", desired=COMPLETE),
    )

    leader.start(ConstraintEnforcer)

    assert rejected(leader) == ["wrong"]
    status = leader.store.tasks["wrong"].status
    assert (status.message, status.err) == (MESSAGE, ERROR)
    assert (MESSAGE, ERROR) == ("task rejected by constraint enforcer", "assigned node no longer meets constraints")
    assert leader.store.tasks["wrong"].desired_state is RUNNING


def test_tasks_are_rejected_when_a_node_change_violates_their_constraints():
    """A worker becomes a manager and loses its task for workers (SwarmKit TestConstraintEnforcer)."""
    leader = Leader(node("n1"), lone_task("node.role==worker", id="worker"), lone_task("node.id==n1", id="here"))
    leader.start(ConstraintEnforcer)
    assert not rejected(leader)

    leader.fake.write(node("n1", role=NodeRole.MANAGER))

    assert rejected(leader) == ["worker"]


def test_memory_and_processors_are_enforced_in_the_order_of_the_store():
    """A task that no longer fits is rejected; a smaller one after it may stay."""
    needs = [Resources(memory_bytes=3 * GB), Resources(memory_bytes=4 * GB), Resources(memory_bytes=GB)]
    tasks = [lone_task(id=f"t{i}", reservations=r) for i, r in enumerate(needs)]
    leader = Leader(node("n1"), *tasks, lone_task(id="busy", reservations=Resources(nano_cpus=3_000_000_000)))
    leader.start(ConstraintEnforcer)
    assert not rejected(leader)
    smaller = NodeDescription("n1", resources=Resources(2_000_000_000, 5 * GB))

    leader.fake.write(leader.store.nodes["n1"].evolve(description=smaller))

    assert rejected(leader) == ["t1", "busy"]


def test_the_services_current_constraints_apply_instead_of_the_tasks():
    """The task's own spec has no constraint here (SwarmKit TestOutdatedTaskPlacementConstraints)."""
    web = service("web", constraints=("node.labels.foo==bar",))
    own = web.spec.task
    leader = Leader(web, node("n1", foo="bar"), task(web, 1, RUNNING, node="n1", id="t", spec=type(own)(own.container)))
    leader.start(ConstraintEnforcer)
    assert not rejected(leader)

    leader.fake.write(node("n1"))

    assert rejected(leader) == ["t"]


def test_a_task_whose_named_resource_is_gone_is_rejected_and_later_tasks_are_skipped():
    """The task holds a generic resource by name (SwarmKit TestGenericResourcesPlacementConstraints).

    Like SwarmKit, the enforcer stops checking a node at the first task whose generic resource is missing.
    """
    resources = (GenericResource("mygeneric", names=("1",)),)
    holder = lone_task(id="holder", reservations=Resources(generic=(GenericResource("mygeneric", 1),)))
    holder = holder.evolve(assigned_generic=resources)
    leader = Leader(node("n1", generic=resources), holder, lone_task("node.labels.a!=b", id="later"))
    leader.start(ConstraintEnforcer)
    assert not rejected(leader)

    leader.fake.write(node("n1", generic=(GenericResource("mygeneric", names=("2",)),), a="b"))

    assert rejected(leader) == ["holder"]


@pytest.mark.parametrize("availability", [Availability.DRAIN, Availability.PAUSE])
def test_nodes_that_are_not_active_are_left_alone(availability):
    """Only nodes with the availability ACTIVE are checked."""
    leader = Leader(node("n1", availability=availability), lone_task("node.role==manager", id="wrong"))

    leader.start(ConstraintEnforcer)

    assert not rejected(leader)


@pytest.mark.parametrize(("state", "desired"), [(RUNNING, SHUTDOWN), (COMPLETE, COMPLETE), (NEW, NEW)])
def test_tasks_that_are_ending_or_have_ended_are_left_alone(state, desired):
    """Only tasks that are desired ASSIGNED to COMPLETE and observed below COMPLETE are checked."""
    leader = Leader(node("n1"), lone_task("node.role==manager", id="wrong", state=state, desired=desired))

    leader.start(ConstraintEnforcer)

    assert not rejected(leader)


def test_a_change_of_the_service_alone_evicts_no_task():
    """The enforcer checks a node when the node changes, not when a service does."""
    web = service("web")
    leader = Leader(web, node("n1"), task(web, 1, RUNNING, node="n1", id="t"))
    leader.start(ConstraintEnforcer)

    leader.update("web", constraints=("node.role==manager",))
    assert not rejected(leader)
    leader.fake.write(leader.store.nodes["n1"])

    assert rejected(leader) == ["t"]


def test_a_task_that_was_shut_down_meanwhile_is_not_rejected():
    """The desired state is checked again within the transaction that rejects the task."""
    job = service("job", ReplicatedJob(), iteration=0)
    job_task = task(job, 0, ASSIGNED, COMPLETE, "n1", id="t").evolve(
        spec=type(job.spec.task)(job.spec.task.container, placement=Placement(("node.role==manager",)))
    )
    leader = Leader(node("n1"), job_task)
    leader.fake.interfere = lambda tx: tx.update(tx.get(type(job_task), "t").evolve(desired_state=SHUTDOWN))

    leader.start(ConstraintEnforcer)

    assert not rejected(leader)


def test_a_task_without_reservations_uses_no_resources():
    full = lone_task(id="full", reservations=Resources(4_000_000_000, 8 * GB))
    limits_only = lone_task(id="free").evolve()
    limits_only = limits_only.evolve(
        spec=type(limits_only.spec)(limits_only.spec.container, resources=ResourceRequirements(Resources(1, 1)))
    )
    leader = Leader(node("n1"), full, limits_only)

    leader.start(ConstraintEnforcer)

    assert not rejected(leader)


@pytest.mark.parametrize(("running", "waiting"), [("a", "b"), ("b", "a")])
def test_a_full_node_rejects_the_task_with_the_higher_id_even_if_it_is_older_and_running(running, waiting):
    large = Resources(memory_bytes=6 * GB)
    leader = Leader(
        node("n1"), lone_task(id=running, reservations=large), lone_task(id=waiting, state=NEW, reservations=large)
    )

    leader.start(ConstraintEnforcer)

    assert rejected(leader) == ["b"]
