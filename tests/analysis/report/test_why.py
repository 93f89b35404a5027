"""The explanation of why a task was placed on its node (`Cluster.why`)."""

import swarmsim
from swarmsim.analysis.report.why import explain_placement
from swarmsim.trace.events import TaskNotPlaced, TaskPlaced
from swarmsim.trace.recorder import Trace


def test_placement_explanation_has_the_node_ranking_and_the_rejecting_filters() -> None:
    trace = Trace()
    ranks = ((0, 1, 4, 2), (0, 2, 5, 1), (3, 0, 0, 1))
    refusals = (("ready", 3, ("w1", "w2")), ("constraint", 1, ("w3",)))
    trace.record(TaskPlaced("t1", "web.3", "w4", 2, 1, "", "fewest tasks", ranks, refusals), 19_600_000, 0)
    trace.record(TaskPlaced("t2", "web.4", "w5", 1, 1, "", "fewest tasks"), 20_000_000, 0)

    assert explain_placement(trace, "web.3").splitlines() == [
        "19.600  web.3 → w4: fewest tasks",
        "          2 nodes with 1 task of the service, 4 in total; 2 nodes tied",
        "          1 node with 2 tasks of the service, 5 in total",
        "          1 node with 0 tasks of the service, 0 in total, 3 recent failures",
        "          the `ready` filter rejected w1, w2 and 1 more",
        "          the `constraint` filter rejected w3",
    ]


def test_explanation_has_every_decision_about_a_slot() -> None:
    trace = Trace()
    trace.record(TaskNotPlaced("t1", "web.3", "no suitable node", (("ready", 1, ("w1",)),)), 1_000_000, 0)
    trace.record(TaskPlaced("t1", "web.3", "w1", 1, 0, "", "fewest tasks"), 2_000_000, 0)

    assert explain_placement(trace, "web.3").splitlines() == [
        "1.000  web.3 cannot be placed: no suitable node",
        "          the `ready` filter rejected w1",
        "2.000  web.3 → w1: fewest tasks",
    ]
    assert explain_placement(trace, "t") == explain_placement(trace, "web.3")
    assert explain_placement(trace, "db.1") == "the scheduler has made no decision about db.1"


def test_cluster_why_explains_a_placement() -> None:
    swarm = swarmsim.Cluster(managers=1, workers=2)
    swarm.create("web", image="nginx:1.27", replicas=3)
    swarm.run_until(lambda: swarm.running("web") == 3)

    lines = swarm.why("web.1").splitlines()
    assert " web.1 → " in lines[0]
    assert "of the service" in lines[1]
