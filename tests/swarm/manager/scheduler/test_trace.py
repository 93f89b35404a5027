"""The trace of a placement: why the node was chosen, how the others ranked, and which filters refused which nodes."""

import pytest

from swarmsim.api.objects import Node
from swarmsim.api.states import Availability, TaskState
from swarmsim.swarm.manager.scheduler.spread import (
    REASON_NEXT_NOT_BETTER,
    REASON_ONLY_NODE,
    REASON_ROUND_ROBIN,
    REASON_SPREAD,
)
from swarmsim.trace.events import TaskNotPlaced, TaskPlaced
from .swarm import SETTLED, Swarm, node, running, service, spec, task, tasks


def paused(id: str) -> Node:
    return node(id, availability=Availability.PAUSE)


def test_a_placement_records_why_its_node_was_chosen() -> None:
    swarm = Swarm().start(
        *(node(f"n{i}") for i in range(4)), paused("p2"), paused("p1"), node("small", memory=0), service()
    )
    swarm.create(*running("old", "n0", 2), *running("other", "n3", service="other"))
    swarm.add(task("t", spec(memory=1), slot=7))

    (placed,) = swarm.placed()
    assert placed == TaskPlaced(
        task="t",
        name="web.7",
        node=swarm.where("t"),
        tied=2,
        service_tasks=0,
        refused="2 nodes not available for new tasks; insufficient resources on 1 node",
        why="fewest tasks of the service, then fewest tasks",
        ranks=((0, 0, 0, 2), (0, 0, 1, 1), (0, 2, 2, 1)),
        refusals=(("ready", 2, ("p1", "p2")), ("resources", 1, ("small",))),
    )
    assert placed.node in ("n1", "n2")


def test_a_refusal_records_which_nodes_were_refused() -> None:
    swarm = Swarm().start(paused("p1"), node("small", memory=0), service(), task("t", spec(memory=1), slot=3))
    swarm.run_for(SETTLED)

    assert swarm.not_placed() == [
        TaskNotPlaced(
            task="t",
            name="web.3",
            explanation="no suitable node (1 node not available for new tasks; insufficient resources on 1 node)",
            refusals=(("ready", 1, ("p1",)), ("resources", 1, ("small",))),
            lacks=(("memory", 1, 0),),
        )
    ]


def test_refusals_cover_all_nodes_even_if_the_explanation_does_not() -> None:
    """The counts in the explanation reset when a node passes, so it omits one of the three nodes."""
    nodes = [node("a", memory=1), node("b", memory=1), node("c", memory=0)]
    swarm = Swarm().start(*nodes, service(), *tasks("t", 3, spec(memory=1)))

    event = swarm.not_placed()[0]
    assert event.explanation == "no suitable node (insufficient resources on 2 nodes)"
    assert event.refusals == (("resources", 3, ("a", "b", "c")),)


def test_a_refusal_names_only_the_first_eight_nodes() -> None:
    swarm = Swarm().start(*(paused(f"p{i}") for i in range(20)), service(), task("t"))

    ((name, count, names),) = swarm.not_placed()[0].refusals
    assert (name, count, len(names)) == ("ready", 20, 8)
    assert list(names) == sorted(set(names))


def test_max_replicas_refuses_nodes_for_their_own_service_only() -> None:
    swarm = Swarm().start(node("a"), node("b"), service(), service("other"))
    swarm.add(*tasks("t", 2, spec(max_replicas=1)))
    swarm.add(task("u", spec(max_replicas=1)), task("v", spec(max_replicas=1), service="other"))

    assert swarm.not_placed()[0].refusals == (("max_replicas", 2, ("a", "b")),)
    assert swarm.placed()[-1].refusals == ()


def test_a_batch_records_the_reason_for_each_placement() -> None:
    swarm = Swarm().start(node("a"), node("b"), node("c"), service(), *running("b", "b"), *running("c", "c", 3))
    swarm.add(*tasks("t", 7))

    placements = [(e.node, e.tied, e.service_tasks, e.why) for e in swarm.placed()]
    assert placements == [
        ("a", 1, 0, REASON_SPREAD),
        ("a", 2, 1, REASON_NEXT_NOT_BETTER),
        ("b", 1, 1, REASON_SPREAD),
        ("b", 2, 2, REASON_NEXT_NOT_BETTER),
        ("b", 2, 3, REASON_NEXT_NOT_BETTER),
        ("c", 1, 3, REASON_SPREAD),
        ("a", 1, 2, REASON_ROUND_ROBIN),
    ]
    assert [e.ranks for e in swarm.placed()][:2] == [
        ((0, 0, 0, 1), (0, 1, 1, 1), (0, 3, 3, 1)),
        ((0, 1, 1, 2), (0, 3, 3, 1)),
    ]


def test_the_only_node_that_fits_is_recorded_as_the_reason() -> None:
    swarm = Swarm().start(node("a"), paused("p"), service(), *tasks("t", 2))

    assert [e.why for e in swarm.placed()] == [REASON_ONLY_NODE, REASON_ONLY_NODE]


def test_a_placement_by_preference_names_the_branch() -> None:
    nodes = [node("a", labels={"az": "1", "rack": "x"}), node("b", labels={"az": "2"})]
    task_spec = spec(preferences=("node.labels.az", "node.labels.rack"))
    swarm = Swarm().start(*nodes, service(), *tasks("t", 2, task_spec))

    assert {e.node: e.why for e in swarm.placed()} == {
        "a": f"az=1, rack=x: {REASON_ONLY_NODE}",
        "b": f"az=2, rack=: {REASON_ONLY_NODE}",
    }


def test_a_bound_task_is_named_after_its_node() -> None:
    swarm = Swarm().start(node("id1", hostname="w1"), service(), task("t", on="id1", slot=0))
    swarm.add(task("u", spec(memory=1 << 60), on="id1", slot=0))

    (placed,), (refused,) = swarm.placed(), swarm.not_placed()
    assert (placed.name, placed.node, placed.why) == ("web.w1", "w1", "bound to this node")
    assert (refused.name, refused.explanation) == ("web.w1", "insufficient resources on 1 node")
    assert refused.refusals == (("resources", 1, ("w1",)),)


def test_ranks_include_failures_once_they_count() -> None:
    swarm = Swarm().start(node("a"), service())
    for n in range(6):
        swarm.add(task(f"t{n}"))
        swarm.end(f"t{n}", TaskState.FAILED)

    assert [e.ranks for e in swarm.placed()] == [((0, 0, 0, 1),)] * 5 + [((5, 0, 0, 1),)]

    swarm.add(*tasks("u", 2))

    assert [e.ranks for e in swarm.placed()[-2:]] == [((6, 0, 0, 1),), ((6, 1, 1, 1),)]


@pytest.mark.parametrize("on", ["", "id1"])
def test_a_placement_is_recorded_only_when_it_is_committed(on: str) -> None:
    swarm = Swarm(commit_latency=30_000).start(node("id1"), service())
    swarm.run_for(SETTLED)
    swarm.create(task("t", on=on, slot=0 if on else 1))
    swarm.run_for(70_000)
    assert not swarm.placed()

    swarm.run_for(10_000)

    assert len(swarm.placed()) == 1


def test_a_delayed_placement_is_caused_by_the_change_that_made_room() -> None:
    """A refusal is caused by the task's creation, and the placement by the latest change that helped."""
    swarm = Swarm().start(service())
    swarm.commit(lambda tx: tx.create(task("t")), cause=3)
    swarm.run_for(SETTLED)
    swarm.commit(lambda tx: tx.create(node("id1")), cause=8)
    swarm.run_for(SETTLED)

    causes = [(type(r.event).__name__, r.cause) for r in swarm.trace]
    assert causes == [("TaskNotPlaced", 3), ("TaskPlaced", 8)]


def test_an_immediate_placement_is_caused_by_the_creation_of_the_task() -> None:
    swarm = Swarm().start(service())
    swarm.commit(lambda tx: tx.create(node("id1")), cause=8)
    swarm.run_for(SETTLED)
    swarm.commit(lambda tx: tx.create(task("t")), cause=3)
    swarm.run_for(SETTLED)

    assert [r.cause for r in swarm.trace] == [3]


@pytest.mark.parametrize(
    ("asked", "other", "holder"),
    [
        pytest.param(3, 0, "n1", id="both need more memory than the node has"),
        pytest.param(5, 0, "", id="the new one needs more than the node has at all"),
        pytest.param(3, 2, "", id="another service holds too much"),
    ],
)
def test_a_refusal_names_the_node_where_the_old_task_of_the_slot_is_in_the_way(
    asked: int, other: int, holder: str
) -> None:
    """A start-first update keeps the old task until the new one runs."""
    swarm = Swarm().start(node("n1", memory=4), service())
    swarm.create(*running("old", "n1", 1, spec(memory=2)))
    swarm.create(*running("other", "n1", 1, spec(memory=other), service="other"))

    swarm.add(task("new", spec(memory=asked), slot=1))

    assert [event.holder for event in swarm.not_placed()] == [holder]
