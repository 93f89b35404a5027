"""Cluster (CSI) volumes in the scheduler (SwarmKit manager/scheduler/volumes.go, topology.go)."""

from dataclasses import replace
from typing import Any

import hypothesis.strategies as st
import pytest
from hypothesis import given, settings

from swarmsim.api.objects import (
    Node,
    NodeCsiInfo,
    NodeDescription,
    Task,
    Volume,
    VolumeAttachment,
    VolumeInfo,
    VolumePublishStatus,
)
from swarmsim.api.specs import (
    Driver,
    Mount,
    NodeSpec,
    Topology,
    VolumeAccessMode,
    VolumeScope,
    VolumeSharing,
    VolumeSpec,
)
from swarmsim.api.states import Availability, PublishState, TaskState
from swarmsim.machine import SECOND
from swarmsim.swarm.manager.scheduler.volumes import (
    MissingVolumeError,
    Usage,
    VolumeRequest,
    VolumeSet,
    is_in_topology,
    publish_on,
)
from .swarm import Swarm, running, service, spec, task, tasks
from .swarm import node as plain_node

SINGLE, MULTI = VolumeScope
NONE, READ_ONLY, ONE_WRITER, ALL = VolumeSharing
PENDING_PUBLISH, PUBLISHED, PENDING_NODE_UNPUBLISH, PENDING_UNPUBLISH = PublishState
NOWHERE = "no suitable node (cannot fulfill requested CSI volume mounts on {})"


def top(region: str = "", zone: str = "", shelf: str = "") -> Topology:
    named = {"region": region, "zone": zone, "shelf": shelf}
    return {domain: value for domain, value in named.items() if value}


def node(id: str, topology: Topology | None = None, **fields: Any) -> Node:
    base = plain_node(id, **fields)
    assert base.description is not None
    return base.evolve(description=base.description.evolve(csi=(NodeCsiInfo("csi", f"csi-{id}", topology),)))


def volume(
    id: str,
    scope: VolumeScope = SINGLE,
    sharing: VolumeSharing = ALL,
    *,
    group: str = "",
    accessible: tuple[Topology, ...] = (),
    created: bool = True,
    published: tuple[str, ...] = (),
    availability: Availability = Availability.ACTIVE,
) -> Volume:
    volume_spec = VolumeSpec(
        f"name-{id}", Driver("csi"), VolumeAccessMode(scope, sharing), group=group, availability=availability
    )
    info = VolumeInfo(f"csi-{id}", topologies=accessible) if created else None
    return Volume(id, volume_spec, tuple(VolumePublishStatus(n, PUBLISHED) for n in published), info)


def mount(source: str, read_only: bool = False, target: str = "/v") -> Mount:
    return Mount("cluster", target, source, read_only)


def mounting(*sources: str, read_only: bool = False, **fields: Any) -> Any:
    return spec(mounts=tuple(mount(s, read_only, f"/{i}") for i, s in enumerate(sources)), **fields)


def using(id: str, on: str, volumes: tuple[str, ...], read_only: bool = False, **fields: Any) -> Task:
    """Return a RUNNING task that has these volumes attached."""
    attachments = tuple(VolumeAttachment(v, f"name-{v}", f"/{i}") for i, v in enumerate(volumes))
    task_spec = mounting(*(f"name-{v}" for v in volumes), read_only=read_only)
    return task(id, task_spec, on=on, state=TaskState.RUNNING, volumes=attachments, **fields)


def published(swarm: Swarm, id: str) -> dict[str, PublishState]:
    return {status.node_id: status.state for status in swarm.store.volumes[id].publish_status}


# -- topology --
@pytest.mark.parametrize(
    ("where", "accessible", "fits"),
    [
        (top("R1", "Z1"), [top("R1", "Z1")], True),
        (top("R1", "Z2"), [top("R1", "Z1"), top("R1", "Z2")], True),
        (top("R1", "Z3"), [top("R1", "Z1"), top("R1", "Z2")], False),
        (top("R1", "Z1"), [top("R2", "Z1")], False),
        (top("R1", "Z1", "S1"), [top("R1", "Z1"), top("R1", "Z2")], True),
        (top("R1", "Z1"), [top("R1", "Z1", "S1")], False),
        (top("R1", "Z1", "S1"), [top("R1", "Z1", "S2"), top("R1", "Z2", "S1"), top("R1", "Z1", "S1")], True),
        (top("R1", "Z1"), [], True),
        (None, [], True),
        (None, [top("R1")], True),
    ],
)
def test_a_node_is_in_a_topology_if_it_has_all_of_its_segments(
    where: Topology | None, accessible: list[Topology], fits: bool
) -> None:
    """The node may have more segments than the topology, but not fewer (SwarmKit TestIsInTopology).

    A node that reports no topology fits everywhere.
    """
    assert is_in_topology(where, accessible) is fits


# -- usable on a node --
HERE, THERE = "here", "there"
WRITER, READER = False, True


@pytest.mark.parametrize(
    ("known", "uses", "read_only", "usable"),
    [
        (volume("v", accessible=(top("R2"),)), [], False, False),
        (volume("v", SINGLE), [(THERE, READER)], False, False),
        (volume("v", MULTI, READ_ONLY), [], False, False),
        (volume("v", MULTI, READ_ONLY), [(THERE, READER)], True, True),
        (volume("v", MULTI, ONE_WRITER), [(THERE, WRITER)], False, False),
        (volume("v", MULTI, ONE_WRITER), [(THERE, WRITER)], True, True),
        (volume("v", MULTI, ONE_WRITER), [(THERE, READER)], False, True),
        (volume("v"), [], False, True),
        (volume("v", MULTI), [(THERE, WRITER)], False, True),
        (volume("v", SINGLE), [(HERE, WRITER)], False, True),
        (volume("v", SINGLE, NONE), [], False, True),
        (volume("v", SINGLE, NONE), [(HERE, READER)], True, False),
        (volume("v", availability=Availability.PAUSE), [], False, False),
        (volume("v", availability=Availability.DRAIN), [], False, False),
    ],
)
def test_topology_access_mode_and_availability_decide_whether_a_volume_is_usable(
    known: Volume, uses: list[tuple[str, bool]], read_only: bool, usable: bool
) -> None:
    """SwarmKit volumes_test.go, the table of checkVolume."""
    volumes = VolumeSet()
    volumes.add_or_update(known)
    for i, (where, reads) in enumerate(uses):
        volumes.reserve("v", f"t{i}", Usage(where, reads))

    assert volumes.is_usable("v", node(HERE, top("R1", "Z1")), read_only) is usable


def test_the_topology_of_the_volumes_own_driver_is_used() -> None:
    """Each driver reports its own topology for a node; a node that lacks the driver fits everywhere."""
    volumes = VolumeSet()
    volumes.add_or_update(volume("v", accessible=(top("R1"),)))
    other = NodeCsiInfo("other", topology=top("R1"))

    def described(*csi: NodeCsiInfo) -> Node:
        return Node("n", NodeSpec(), description=NodeDescription("n", csi=csi))

    assert volumes.is_usable("v", described(other, NodeCsiInfo("csi", topology=top("R1"))), False)
    assert not volumes.is_usable("v", described(other, NodeCsiInfo("csi", topology=top("R2"))), False)
    assert volumes.is_usable("v", described(other), False)
    assert volumes.is_usable("v", Node("n", NodeSpec()), False)


def test_a_mount_names_a_volume_or_any_of_a_group() -> None:
    """The source of a mount is NAME or `group:NAME` (SwarmKit volumes_test.go, isVolumeAvailableOnNode)."""
    volumes, here = VolumeSet(), node("n")
    for known in (volume("v1"), volume("v2", group="someVolumeGroup"), volume("v3", group="someVolumeGroup")):
        volumes.add_or_update(known)

    def usable(source: str) -> str:
        return volumes.find_usable(VolumeRequest(source, False), here)

    assert usable("name-v1") == "v1"
    assert usable("name-v3") == "v3"
    assert usable("unknown") == usable("group:unknown") == usable("v1") == ""
    assert usable("group:someVolumeGroup") in ("v2", "v3")

    volumes.remove(volume("v2", group="someVolumeGroup"))

    assert usable("group:someVolumeGroup") == "v3"
    assert usable("name-v2") == ""


def test_two_mounts_of_a_group_get_two_volumes_that_cannot_be_shared() -> None:
    """A volume chosen for one mount is in use for the next (SwarmKit volumes_test.go, chooseTaskVolumes)."""
    volumes, here = VolumeSet(), node("n")
    for id in ("v1", "v2"):
        volumes.add_or_update(volume(id, SINGLE, NONE, group="g"))
    consumer = task("t", mounting("group:g", "group:g"))

    chosen = volumes.choose(consumer, here)

    assert chosen == (VolumeAttachment("v1", "group:g", "/0"), VolumeAttachment("v2", "group:g", "/1"))
    assert volumes.choose(consumer, here) == chosen, "nothing was booked"
    with pytest.raises(MissingVolumeError, match="cannot find volume to satisfy mount with source group:g"):
        volumes.choose(task("t", mounting(*["group:g"] * 3)), here)


# -- unpublishing --
def test_a_volume_is_unpublished_from_a_node_that_no_longer_uses_it() -> None:
    """The next pass does this even if it places no task (SwarmKit volumes_test.go, freeVolumes)."""
    nodes = [node(f"n{i}") for i in range(4)]
    own = [volume(f"own{i}", published=(f"n{i}",)) for i in range(4)]
    shared = volume("shared", MULTI, published=tuple(n.id for n in nodes))
    uses = [using(f"t{i}", f"n{i}", (f"own{i}", "shared")) for i in range(4)]
    swarm = Swarm().start(*nodes, *own, shared, service(), *uses)

    swarm.end("t0", TaskState.SHUTDOWN)

    assert [published(swarm, f"own{i}")[f"n{i}"] for i in range(4)] == [PENDING_NODE_UNPUBLISH, *[PUBLISHED] * 3]
    assert published(swarm, "shared") == {
        "n0": PENDING_NODE_UNPUBLISH,
        "n1": PUBLISHED,
        "n2": PUBLISHED,
        "n3": PUBLISHED,
    }


def test_only_a_published_volume_is_unpublished() -> None:
    """A volume that is still being published or unpublished is left alone (SwarmKit volumes.go, freeVolumes)."""
    states = (PENDING_PUBLISH, PENDING_NODE_UNPUBLISH, PENDING_UNPUBLISH)
    volumes = VolumeSet()
    there = volume("v", MULTI).evolve(publish_status=tuple(VolumePublishStatus(state.name, state) for state in states))
    volumes.add_or_update(there)

    assert volumes.unpublish_unused(there) is None


# -- the pass --
@pytest.mark.parametrize("bound", [False, True])
def test_a_task_is_placed_once_its_volume_is_created(bound: bool) -> None:
    """The volume must be in the store and its driver must have created it (SwarmKit scheduler_ginkgo_test.go)."""
    waiting = task("t", mounting("name-v1"), on="n1" if bound else "")
    swarm = Swarm().start(node("n1"), service(), waiting)
    swarm.run_for(10 * SECOND)
    refusal = "cannot fulfill requested CSI volume mounts on 1 node"
    assert swarm.error("t") == (refusal if bound else f"no suitable node ({refusal})")

    swarm.add(volume("v1", created=False))
    assert swarm.task("t").status.state is TaskState.PENDING
    swarm.change(volume("v1"))

    placed = swarm.task("t")
    assert (placed.status.state, placed.node_id) == (TaskState.ASSIGNED, "n1")
    assert placed.volumes == (VolumeAttachment("v1", "name-v1", "/0"),)
    assert published(swarm, "v1") == {"n1": PENDING_PUBLISH}


def test_a_group_of_tasks_shares_a_volume_as_far_as_it_may_be_shared() -> None:
    """A single-node volume keeps its tasks on one node; a volume that cannot be shared has one task."""
    shared = Swarm().start(node("n1"), node("n2"), volume("v1"), service(), *tasks("t", 3, mounting("name-v1")))
    exclusive = Swarm().start(
        node("n1"), node("n2"), volume("v1", SINGLE, NONE), service(), *tasks("t", 2, mounting("name-v1"))
    )
    for swarm in (shared, exclusive):
        swarm.run_for(SECOND)

    assert sorted(shared.load().values()) == [0, 3]
    assert sorted(exclusive.load().values()) == [0, 1]
    waiting = next(t for t in exclusive.store.tasks.values() if not t.node_id)
    assert exclusive.error(waiting.id) == NOWHERE.format("2 nodes")


def test_a_volume_that_is_free_again_lets_a_waiting_task_run() -> None:
    """The end of a task starts a scheduling pass, and the volume of that task is free again."""
    swarm = Swarm().start(node("n1"), node("n2"), volume("v1", SINGLE, NONE), service())
    swarm.add(task("t1", mounting("name-v1")))
    swarm.add(task("t2", mounting("name-v1")))
    assert swarm.error("t2") == NOWHERE.format("2 nodes")

    swarm.end("t1", TaskState.FAILED)

    assert swarm.where("t2")


def test_reactivating_a_volume_lets_a_waiting_task_run() -> None:
    """An update of a volume starts a scheduling pass."""
    swarm = Swarm().start(node("n1"), volume("v1", availability=Availability.PAUSE), service())
    swarm.add(task("t", mounting("name-v1")))
    assert swarm.error("t") == NOWHERE.format("1 node")

    swarm.change(volume("v1"))

    assert swarm.where("t") == "n1"


def test_a_new_leader_restores_the_users_of_each_volume() -> None:
    """The running tasks in the store name their volumes."""
    swarm = Swarm().start(
        node("n1"), node("n2"), volume("v1", SINGLE, ALL, published=("n2",)), service(), using("old", "n2", ("v1",))
    )

    swarm.add(*tasks("t", 2, mounting("name-v1")))

    assert swarm.load() == {"n1": 0, "n2": 3}
    assert published(swarm, "v1") == {"n2": PUBLISHED}


def test_one_volume_of_several_is_enough_for_the_filter() -> None:
    """An unbound task is then ASSIGNED without any volume, and a bound task waits, as in SwarmKit."""
    task_spec = mounting("name-v1", "missing")
    swarm = Swarm().start(node("n1"), volume("v1"), service())

    swarm.add(task("free", task_spec), task("bound", task_spec, on="n1"))

    assert swarm.where("free") == "n1"
    assert swarm.task("free").volumes == ()
    assert swarm.error("bound") == "cannot find volume to satisfy mount with source missing"
    assert published(swarm, "v1") == {}


@pytest.mark.parametrize("loss", ["drained", "removed"])
def test_a_decision_fails_if_its_volume_became_unavailable_meanwhile(loss: str) -> None:
    """The chosen volume is drained or removed before the commit, so the task waits and reserves nothing."""
    swarm = Swarm().start(node("n1", cpus=1_000_000_000), volume("v1"), service(), service("other"))
    drained = volume("v1", availability=Availability.DRAIN)

    def interfere(tx: Any) -> None:
        if loss == "removed":
            tx.delete(Volume, "v1")
        else:
            tx.update(drained.evolve(version=tx.get(Volume, "v1").version))

    swarm.interfere = interfere
    swarm.add(task("t", mounting("name-v1", cpus=1_000_000_000)))

    assert swarm.task("t").status.state is TaskState.PENDING
    swarm.add(task("other", spec(cpus=1_000_000_000), service="other"))
    assert swarm.where("other") == "n1", "the resources were given back"
    swarm.end("other", TaskState.COMPLETE)
    assert swarm.error("t") == NOWHERE.format("1 node")


def test_a_volume_is_published_once_on_a_node() -> None:
    """If the volume has a publish status for the node, whatever it is, no second one is added."""
    there = publish_on(volume("v", MULTI), "n1")

    assert there is not None
    assert publish_on(there, "n1") is None
    assert publish_on(there.evolve(publish_status=(VolumePublishStatus("n1", PENDING_UNPUBLISH),)), "n1") is None


def test_adding_and_removing_an_unused_volume_does_not_affect_the_spread() -> None:
    swarm = Swarm().start(node("n1"), node("n2"), service(), *running("old", "n1", 2))
    swarm.add(volume("v1"))
    swarm.drop(volume("v1"))

    swarm.add(*tasks("t", 2))

    assert swarm.load() == {"n1": 2, "n2": 2}


# -- brute-force check on random clusters --
SHARINGS = [NONE, READ_ONLY, ONE_WRITER, ALL]
ZONES = ["", "Z1", "Z2"]


@st.composite
def volume_worlds(draw: st.DrawFn) -> tuple[list[Node], list[Volume], list[Task]]:
    nodes = [node(f"n{i}", top("R1", draw(st.sampled_from(ZONES)))) for i in range(draw(st.integers(1, 4)))]
    volumes = [
        volume(
            f"v{i}",
            draw(st.sampled_from([SINGLE, MULTI])),
            draw(st.sampled_from(SHARINGS)),
            group=draw(st.sampled_from(["", "g"])),
            accessible=draw(st.sampled_from([(), (top("R1", "Z1"),), (top("R1", "Z1"), top("R1", "Z2"))])),
        )
        for i in range(draw(st.integers(1, 3)))
    ]
    sources = st.sampled_from(["group:g", *(v.name for v in volumes)])
    kinds = draw(st.lists(st.tuples(sources, st.booleans(), st.integers(1, 3)), min_size=1, max_size=3))
    pending = [
        task(f"t{k}-{i}", mounting(source, read_only=read_only), service=f"s{k}")
        for k, (source, read_only, count) in enumerate(kinds)
        for i in range(count)
    ]
    return nodes, volumes, pending


def permitted(known: Volume, uses: list[tuple[str, bool]]) -> bool:
    """Return whether the access mode allows these (node, read only) uses together, in any order."""
    mode = known.spec.access_mode
    assert mode is not None
    writers = sum(not read_only for _, read_only in uses)
    if mode.scope is SINGLE and len({where for where, _ in uses}) > 1:
        return False
    return {NONE: len(uses) <= 1, READ_ONLY: not writers, ONE_WRITER: writers <= 1, ALL: True}[mode.sharing]


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(volume_worlds())
def test_no_volume_is_used_against_its_mode_and_no_task_waits_that_could_run(
    world: tuple[list[Node], list[Volume], list[Task]],
) -> None:
    """A brute-force check: all uses of a volume are allowed together, and no waiting task could use one."""
    nodes, volumes, pending = world
    swarm = Swarm().start(*nodes, *volumes, *[service(f"s{k}") for k in range(3)], *pending)
    swarm.run_for(2 * SECOND)

    uses: dict[str, list[tuple[str, bool]]] = {v.id: [] for v in volumes}
    for placed in swarm.store.tasks.values():
        for given_volume in placed.volumes:
            uses[given_volume.id].append((placed.node_id, placed.spec.container.mounts[0].read_only))
    for known in volumes:
        assert permitted(known, uses[known.id]), (known, uses)
        assert set(published(swarm, known.id)) == {where for where, _ in uses[known.id]}
    for waiting in swarm.store.tasks.values():
        if waiting.node_id:
            assert len(waiting.volumes) == 1
            continue
        request = waiting.spec.container.mounts[0]
        assert waiting.status.err == NOWHERE.format("1 node" if len(nodes) == 1 else f"{len(nodes)} nodes")
        for known in volumes:
            if request.source not in (known.name, f"group:{known.spec.group}"):
                continue
            for place in nodes:
                assert place.description is not None
                accessible = known.info.topologies if known.info else ()
                fits = is_in_topology(place.description.csi[0].topology, accessible)
                assert not (fits and permitted(known, [*uses[known.id], (place.id, request.read_only)]))


def test_tasks_of_one_service_with_different_mounts_are_filtered_separately() -> None:
    """The filters distinguish tasks by their mounts, whether or not they belong to the same service."""
    swarm = Swarm().start(
        node("n1", top("R1", "Z1")),
        node("n2", top("R1", "Z2")),
        volume("v1", accessible=(top("R1", "Z1"),)),
        volume("v2", accessible=(top("R1", "Z2"),)),
        service(),
    )
    first = task("t1", mounting("name-v1"))

    swarm.add(first, replace_mount(first, "t2", "name-v2"))

    assert (swarm.where("t1"), swarm.where("t2")) == ("n1", "n2")


def replace_mount(like: Task, id: str, source: str) -> Task:
    container = replace(like.spec.container, mounts=(mount(source, target="/0"),))
    return like.evolve(id=id, spec=replace(like.spec, container=container), spec_version=2)
