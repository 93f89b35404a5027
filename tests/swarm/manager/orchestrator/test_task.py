"""Creating tasks, and deciding which tasks an update makes outdated (SwarmKit orchestrator/task_test.go)."""

from dataclasses import replace

from swarmsim.api.objects import TaskStatus
from swarmsim.api.specs import (
    ContainerSpec,
    Driver,
    EndpointSpec,
    Global,
    GlobalJob,
    Placement,
    PortConfig,
    Replicated,
    ReplicatedJob,
    ServiceMode,
)
from swarmsim.swarm.manager.orchestrator.task import (
    PULL_OPTIONS,
    is_global,
    is_global_job,
    is_replicated,
    is_replicated_job,
    is_task_dirty,
    new_task,
    only_placement_differs,
    task_time,
)
from .world import FAILED, READY, RUNNING, SHUTDOWN, cluster, node, service, task

WEB = service("web", spec_version=1)
OLD = task(WEB, spec_version=None)
HOME = node("node1")


def changed(version: int = 2, image: str = "v:1", **fields: object) -> object:
    template = replace(WEB.spec.task, container=ContainerSpec(image), **fields)  # type: ignore[arg-type]
    return WEB.evolve(spec=replace(WEB.spec, task=template), spec_version=version)


def test_a_task_of_an_unchanged_service_is_clean():
    """A clean task is one that an update leaves alone (SwarmKit TestIsTaskDirty)."""
    assert not is_task_dirty(WEB, OLD, HOME)


def test_an_unparseable_constraint_alone_leaves_a_task_clean():
    """A constraint that does not parse counts as satisfied (SwarmKit TestIsTaskDirty)."""
    assert not is_task_dirty(changed(placement=Placement(("node=node1",))), OLD, HOME)


def test_a_new_constraint_makes_a_task_dirty_only_if_its_node_violates_it():
    """If only the placement changed, the node decides; an unknown node satisfies no constraint."""
    here = changed(placement=Placement(("node.id==node1",)))
    there = changed(placement=Placement(("node.id!=node1",)))

    assert not is_task_dirty(here, OLD, HOME)
    assert is_task_dirty(there, OLD, HOME)
    assert is_task_dirty(here, OLD, None)


def test_another_image_makes_a_task_dirty():
    """A dirty task is one that an update replaces (SwarmKit TestIsTaskDirty)."""
    assert is_task_dirty(changed(4, "v:2", placement=Placement()), OLD, HOME)


def test_only_placement_differs_is_false_for_equal_specs_and_for_other_changes():
    """True only if the placement and nothing else changed (SwarmKit TestIsTaskDirtyPlacementConstraintsOnly)."""
    constrained = Placement(("node.id==node1",))

    assert not only_placement_differs(WEB.spec.task, OLD.spec)
    assert only_placement_differs(changed(placement=constrained).spec.task, OLD.spec)
    assert not only_placement_differs(changed(image="v:2", placement=constrained).spec.task, OLD.spec)
    assert not only_placement_differs(changed(image="v:2", placement=Placement()).spec.task, OLD.spec)


def test_a_task_of_the_current_spec_version_is_clean_whatever_its_spec():
    """A rollback restores the old spec version, so old tasks that are still there stay."""
    assert not is_task_dirty(changed(2, "v:2"), OLD.evolve(spec_version=2), HOME)
    assert is_task_dirty(changed(2, "v:2"), OLD.evolve(spec_version=1), HOME)


def test_another_endpoint_makes_a_task_dirty_and_service_level_fields_do_not():
    """The task spec and the endpoint spec count; labels and the number of replicas do not."""
    published = replace(WEB.spec, endpoint=EndpointSpec(ports=(PortConfig(target_port=80),)))
    relabelled = replace(WEB.spec, labels={"a": "b"}, mode=Replicated(7))

    assert is_task_dirty(WEB.evolve(spec=published, spec_version=2), OLD, HOME)
    assert not is_task_dirty(WEB.evolve(spec=relabelled, spec_version=2), OLD, HOME)


def test_registry_credentials_matter_only_before_the_image_is_pulled():
    """New pull options do not matter for a task that is READY to RUNNING and is still meant to run."""
    template = replace(WEB.spec.task, container=ContainerSpec("v:1", options={PULL_OPTIONS: "secret"}))
    newer = WEB.evolve(spec=replace(WEB.spec, task=template), spec_version=2)

    for state, desired, dirty in (
        (READY, READY, False),
        (RUNNING, RUNNING, False),
        (RUNNING, SHUTDOWN, True),
        (FAILED, RUNNING, True),
    ):
        old_task = OLD.evolve(status=TaskStatus(state), desired_state=desired)
        assert is_task_dirty(newer, old_task, HOME) == dirty, (state, desired)


def test_the_leaders_clock_wins_over_the_agents():
    """Tasks sort by when the leader applied their status, else by the agent's timestamp (SwarmKit TestTaskSort)."""
    reported = OLD.evolve(status=TaskStatus(RUNNING, timestamp=5, applied_at=3))
    written = OLD.evolve(status=TaskStatus(RUNNING, timestamp=4))

    assert sorted([written, reported], key=task_time) == [reported, written]


def test_each_mode_predicate_matches_exactly_one_mode():
    """Each check is true for exactly one service mode (SwarmKit TestIsReplicatedJob, TestIsGlobalJob)."""
    kinds = (is_replicated_job, is_global_job, is_replicated, is_global)
    modes: list[ServiceMode] = [ReplicatedJob(), GlobalJob(), Replicated(), Global()]

    for i, mode in enumerate(modes):
        assert [kind(service("x", mode)) for kind in kinds] == [i == k for k in range(4)]


def test_a_new_task_copies_the_service_and_defaults_to_the_clusters_log_driver():
    """A new task has the state NEW and the desired state RUNNING."""
    syslog, journal = Driver("syslog"), Driver("journald")
    home = cluster(log_driver=syslog)
    named = service("logs", log_driver=journal, spec_version=3)

    created = new_task(home, named, 2, "", 77, "id")
    plain = new_task(home, WEB, 1, "", 77, "id")

    assert (created.service_id, created.slot, created.spec_version, created.service_name) == ("logs", 2, 3, "logs")
    assert (created.status.state.name, created.status.message, created.status.timestamp) == ("NEW", "created", 77)
    assert created.desired_state is RUNNING
    assert created.log_driver == journal
    assert plain.log_driver == syslog
    assert new_task(None, WEB, 1, "", 77, "id").log_driver is None
