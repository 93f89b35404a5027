"""`leave`: `docker swarm leave` and its effects on a full cluster."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report import tables
from swarmsim.api.objects import Node
from swarmsim.api.states import NodeState, TaskState
from swarmsim.trace.events import BecameLeader, ContainerExited, ContainerStarted, NodeChanged, StepAnswered, StepSent

QUICK = {"pull": "100ms", "start": "100ms", "stop": "1s"}
WEB = {"web": {"image": "nginx", "deploy": {"replicas": 4}, "x-sim": QUICK}}
MANAGER_WARNING = (
    "Error response from daemon: You are attempting to leave the swarm on a node that is participating as a manager. "
)
CONSENSUS_WARNING = (
    "The only way to restore a swarm that has lost consensus is to reinitialize it with `--force-new-cluster`. "
    "Use `--force` to suppress this message."
)


def run(*timeline: dict[str, Any], managers: int = 1, workers: int = 2, **keys: Any) -> swarmsim.Result:
    scenario = {
        "cluster": {"managers": managers, "workers": workers},
        "services": WEB,
        "timeline": list(timeline),
        "duration": "100s",
        **keys,
    }
    return swarmsim.run(swarmsim.Scenario(**scenario))


def refusal(result: swarmsim.Result, entry: str = "leave") -> str:
    return next(r.event.error for r in result.trace.of(StepAnswered) if r.event.entry == entry)


def at(result: swarmsim.Result, kind: type, **fields: Any) -> list[int]:
    """Return the times of the events of this kind that have these field values."""
    return [
        r.at for r in result.trace.of(kind) if all(getattr(r.event, name) == value for name, value in fields.items())
    ]


def node(result: swarmsim.Result, id: str) -> Node:
    stored: Node = result.cluster.store().nodes[id]
    return stored


# ---- a worker --------------------------------------------------------------------------------------------


def test_a_worker_leaves_without_notifying_a_manager() -> None:
    """A worker that leaves kills its containers, but stays READY until its heartbeats are missed."""
    result = run({"at": "10s", "leave": "w1"})

    exits = at(result, ContainerExited, node="w1", why="killed", code=137)
    assert exits == [10_020_000] * len(exits) != []
    down = at(result, NodeChanged, node="w1", state=NodeState.DOWN)
    assert 8_500_000 <= down[0] - 10_000_000 <= 16_500_000
    states = [t.status.state for t in result.cluster.store().tasks.values() if t.node_id == "w1"]
    assert states == [TaskState.RUNNING] * len(states) != []  # no manager learned that they ended
    assert len(result.cluster.containers("web")) == 4
    assert result.passed, result.verdicts


def test_a_node_that_left_stays_listed_until_it_is_removed() -> None:
    result = run(
        {"at": "10s", "leave": "w1"},
        {"at": "12s", "name": "early", "remove_node": "w1", "refused": "is not down and can't be removed"},
        {"at": "40s", "name": "late", "remove_node": "w1"},
    )

    assert "w1" not in result.cluster.store().nodes
    assert result.passed, result.verdicts


def test_a_host_that_joins_again_is_a_new_node() -> None:
    """A node that joins again gets a new id; the old node object stays and is DOWN."""
    result = run({"at": "10s", "leave": "w1"}, {"at": "12s", "join": "w1"})

    nodes = [n for n in result.cluster.store().nodes.values() if n.hostname == "w1"]
    assert sorted(n.status.state for n in nodes) == [NodeState.DOWN, NodeState.READY]
    assert node(result, "w1").status.state is NodeState.DOWN
    rows = [line.split()[:3] for line in tables.node_ls(result.trace).splitlines() if " w1 " in line]
    assert rows == [["w1~2", "w1", "Ready"], ["w1", "w1", "Down"]]
    assert result.passed, result.verdicts


def test_a_removed_former_node_is_not_listed() -> None:
    result = run({"at": "10s", "leave": "w1"}, {"at": "12s", "join": "w1"}, {"at": "40s", "remove_node": "w1"})

    assert "w1~2" in result.cluster.store().nodes or "w1" in result.cluster.store().nodes
    assert tables.node_ls(result.trace).count(" w1 ") == len(
        [n for n in result.cluster.store().nodes.values() if n.hostname == "w1"]
    )


@pytest.mark.parametrize(("name", "force"), [("w1", False), ("m1", True)])
def test_leaving_waits_for_no_container(name: str, force: bool) -> None:
    """The engine force-removes all containers once agent and manager have stopped, regardless of grace periods.

    It does not wait for the load balancers either (moby daemon/cluster/swarm.go `Leave`, `ContainerRm`).
    """
    web = {"web": {**WEB["web"], "stop_grace_period": "5m", "ports": ["80:80"], "x-sim": {**QUICK, "stop": "2m"}}}

    result = run({"at": "10s", "leave": name, "force": force}, services=web, expect=[{"convergence": "waived"}])

    assert at(result, StepAnswered, entry="leave") == [10_020_000]
    exits = at(result, ContainerExited, node=name, why="killed", code=137)
    assert exits == [10_020_000] * len(exits) != []


def test_a_host_that_left_starts_again_without_a_swarm() -> None:
    result = run({"at": "10s", "leave": "w1"}, {"at": "20s", "crash": "w1", "for": "5s"})

    assert result.cluster.nodes["w1"].identity is None
    assert not at(result, NodeChanged, node="w1", state=NodeState.READY, action="UPDATE")


def test_a_node_that_crashes_while_leaving_returns_with_its_old_identity() -> None:
    """The node's state directory is cleared last."""
    result = run(
        {"at": "10s", "leave": "w1", "refused": "the engine went away"},
        {"at": "10010ms", "crash": "w1", "for": "20s"},
        expect=[{"node": "w1", "state": "ready"}],
    )

    assert result.cluster.nodes["w1"].identity is not None
    assert result.passed, result.verdicts


@pytest.mark.parametrize("force", [False, True])
def test_a_host_outside_a_swarm_cannot_leave(force: bool) -> None:
    result = run(
        {"at": "10s", "leave": "w1"},
        {"at": "20s", "name": "again", "leave": "w1", "force": force, "refused": "This node is not part of a swarm"},
    )

    assert refusal(result, "again") == "Error response from daemon: This node is not part of a swarm"
    assert result.passed, result.verdicts


def test_leave_fails_if_the_engine_is_off() -> None:
    result = run({"at": "10s", "crash": "w1"}, {"at": "11s", "leave": "w1", "refused": "Cannot connect to the Docker"})

    assert result.passed, result.verdicts


def test_several_nodes_leave_in_sequence_through_their_own_engines() -> None:
    result = run({"at": "10s", "leave": "workers"})

    sent = next(r.event for r in result.trace.of(StepSent) if r.event.entry == "leave")
    assert (sent.target, sent.via) == ("w1, w2", "w1")
    assert at(result, StepAnswered, entry="leave")[0] >= 10_040_000
    assert all(node(result, name).status.state is NodeState.DOWN for name in ("w1", "w2"))
    assert len(result.cluster.containers("web")) == 4


# ---- a manager without force ---------------------------------------------------------------------------------


def test_a_manager_does_not_leave_without_force() -> None:
    """If enough other managers remain, the error only warns about consensus (daemon/cluster/swarm.go `Leave`)."""
    result = run({"at": "10s", "leave": "m2", "refused": "participating as a manager"}, managers=3)

    assert refusal(result) == MANAGER_WARNING + CONSENSUS_WARNING
    assert result.passed, result.verdicts


def test_the_last_manager_is_warned_that_leaving_erases_the_swarm() -> None:
    result = run({"at": "10s", "leave": "m1", "refused": "Removing the last manager"})

    assert refusal(result) == (
        MANAGER_WARNING
        + "Removing the last manager erases all current state of the swarm. Use `--force` to ignore this message. "
    )


def test_one_of_two_managers_is_warned_that_leaving_loses_the_quorum() -> None:
    """The warning applies if reachable - 2 <= unreachable."""
    result = run({"at": "10s", "leave": "m2", "refused": "Without a Raft quorum"}, managers=2)

    assert refusal(result) == (
        MANAGER_WARNING
        + "Removing this node leaves 1 managers out of 2. Without a Raft quorum your swarm will be inaccessible. "
        + CONSENSUS_WARNING
    )


def test_the_quorum_warning_counts_unreachable_managers() -> None:
    result = run(
        {"at": "10s", "crash": "m3", "for": "20s"},
        {"at": "20s", "leave": "m2", "refused": "Removing this node leaves 1 managers out of 3."},
        managers=3,
    )

    assert result.passed, result.verdicts


def test_without_a_leader_the_warning_has_no_manager_counts() -> None:
    result = run(
        {"at": "10s", "crash": ["m1", "m3"]},
        {"at": "45s", "leave": "m2", "refused": "participating"},
        managers=3,
        expect=[{"convergence": "waived"}],
    )

    assert refusal(result) == MANAGER_WARNING + CONSENSUS_WARNING


# ---- a manager with force ----------------------------------------------------------------------------------


def test_a_manager_that_left_by_force_still_counts_towards_the_quorum() -> None:
    """The Raft group still has three members, so it loses its quorum when another one fails."""
    result = run(
        {"at": "10s", "leave": "m2", "force": True},
        {"at": "30s", "remove_node": "m2", "refused": "is a cluster manager and is a member of the raft cluster"},
        {"at": "35s", "crash": "m3"},
        managers=3,
        expect=[{"leader": "m1", "until": "40s"}, {"leader": "none"}, {"convergence": "waived"}],
    )

    raft = result.cluster.nodes["m1"].raft
    assert raft is not None
    assert raft.members() == ("m1", "m2", "m3")
    assert not result.cluster.nodes["m2"].is_manager
    assert result.passed, result.verdicts


def test_a_demoted_manager_leaves_without_force() -> None:
    """Demotion removes a manager from the Raft group; then the node can leave without `--force`."""
    result = run(
        {"at": "10s", "demote": "m2"},
        {"at": "20s", "leave": "m2"},
        managers=3,
        expect=[{"node": "m2", "state": "down"}, {"leader": "m1"}],
    )

    raft = result.cluster.nodes["m1"].raft
    assert raft is not None
    assert raft.members() == ("m1", "m3")
    assert result.passed, result.verdicts


def test_a_leader_that_leaves_is_replaced_after_an_election_timeout() -> None:
    """Leadership is not transferred, so the others wait for their election timeouts of 10 s to 20 s."""
    result = run({"at": "10s", "leave": "leader", "force": True}, managers=3)

    elected = at(result, BecameLeader)
    assert 19_000_000 <= elected[-1] <= 40_000_000
    assert result.cluster.leader() in ("m2", "m3")
    assert node(result, "m1").status.state is NodeState.DOWN
    assert result.passed, result.verdicts


def test_a_manager_that_left_joins_again_as_another_member() -> None:
    result = run(
        {"at": "10s", "leave": "m2", "force": True},
        {"at": "15s", "join": "m2", "as": "manager"},
        managers=3,
        expect=[{"leader_changes": 0}],
    )

    raft = result.cluster.nodes["m1"].raft
    assert raft is not None
    assert [m for m in raft.members() if m == "m2"]
    assert len(raft.raw.progress) == 4
    assert result.passed, result.verdicts


def test_workers_keep_their_containers_when_the_last_manager_leaves_by_force() -> None:
    """The workers keep trying to reach a manager, but none answers."""
    result = run({"at": "10s", "leave": "m1", "force": True}, expect=[{"convergence": "waived"}])

    assert result.cluster.managers == []
    assert len(result.cluster.containers("web")) == 4 - len(at(result, ContainerExited, node="m1"))
    assert not [t for t in at(result, ContainerStarted) if t > 10_000_000]


def test_a_run_in_which_nodes_leave_is_deterministic() -> None:
    entries = ({"at": "10s", "leave": "w1"}, {"at": "11s", "name": "second", "leave": "m3", "force": True})

    assert len({run(*entries, managers=3).digest for _ in range(2)}) == 1
