"""The order of the steps in the Ready loop (raft.go `Run`)."""

from typing import Any

from swarmsim.api.messages import CreateService
from swarmsim.api.specs import ContainerSpec, Replicated, ServiceSpec, TaskSpec
from swarmsim.errors import ApiError
from swarmsim.machine import MILLISECOND
from swarmsim.swarm.raft.messages import RequestVote
from tests.swarm.manager.raft_node.world import group, member, run_for


def test_leadership_lost_during_a_write_takes_effect_with_the_next_ready() -> None:
    """The current Ready's entries were committed by a leader, so the waiting client gets a success."""
    cluster = group()
    m1 = member(cluster, "m1")
    cluster.hosts["m1"].disk.fsync = (100 * MILLISECOND, 100 * MILLISECOND)
    responses: list[str] = []

    def client() -> Any:
        try:
            yield from cluster.send(
                "m1", CreateService(ServiceSpec("web", TaskSpec(ContainerSpec("nginx")), Replicated(0)))
            )
            responses.append("done")
        except ApiError as error:
            responses.append(error.text)

    cluster.env.process(client())
    for _ in range(2):  # each entry is written alone, the second together with the commit of the service
        run_for(cluster, 0.05)
        m1.raw.propose("entry", size=64)
        run_for(cluster, 0.05)
    run_for(cluster, 0.05)
    committed_by_then, signalled_then = m1.raw.commit_index > m1.store.index, m1.leadership_signaled
    m1.raw.step(RequestVote(2, 1, m1.raw.current_term + 1, 99, 99, transfer=True))
    signalled_still = m1.leadership_signaled and not m1.is_raft_leader
    run_for(cluster, 0.3)

    assert (committed_by_then, signalled_then, signalled_still) == (True, True, True)
    assert responses == ["done"]
    assert not m1.leadership_signaled
