"""Checks that a cluster recovers after faults: it makes progress and keeps its leader.

`check` follows a run of `hostile`. The network heals, and all servers crash and restart together. From then on they
tick in step, and a message takes less than a tick. The time limits are far beyond what chance explains: fifteen split
votes in a row indicate a bug.
"""

from contextlib import suppress

from tests.swarm.raft.safety import PROGRESS, STABILITY, Violation
from tests.swarm.raft.world import World

ELECTION_TICKS = 10  # the minimum election timeout, in ticks
MAX_TICKS = 30 * ELECTION_TICKS


class Stuck(Exception):
    """No leader can be elected, in a situation in which Raft does not guarantee one."""


def check(world: World) -> None:
    """Raise `Violation` for the first liveness property that does not hold."""
    restart_all(world)
    with suppress(Stuck):
        _check(world)


def _check(world: World) -> None:
    elects_a_leader(world)
    commits_what_it_inherited(world)
    if world.options.get("pre_vote"):
        isolated_server_keeps_its_term(world)
    elif world.options.get("check_quorum"):
        returning_server_does_not_depose_leader(world)
    if world.options.get("check_quorum"):
        gives_up_without_a_majority(world)


def restart_all(world: World) -> None:
    world.heal()
    world.keep = None
    world.echoes = False
    world.pace.clear()
    world.lose_all()
    for id in world.up():
        world.crash(id)
    for id in world.down():
        world.restart(id)


def tick_all(world: World) -> None:
    """Tick every server, and deliver all resulting messages."""
    for id in world.up():
        world.tick(id)
    for id in world.up():
        world.settle(id)
    world.settle()


def elects_a_leader(world: World) -> None:
    """Random timeouts make split votes rare and resolve them soon (Raft paper, section 5.2)."""
    for _ in range(MAX_TICKS):
        tick_all(world)
        if world.leader():
            return
    if needs_vote_of_removed_server(world):
        raise Stuck
    raise Violation(PROGRESS, f"no leader within {MAX_TICKS} ticks, although all are up and hear each other")


def needs_vote_of_removed_server(world: World) -> bool:
    """Return whether a server needs the vote of another that has applied its own removal.

    Suppose that a leader removes itself from two voters, and crashes before the other learns that this is committed. It
    has the longer log, so it does not vote for the other, and it may not lead. A majority of two needs both, and etcd
    applies a change only when it is committed, so only an operator can repair the cluster.
    """
    confs = {id: world.nodes[id].conf for id in world.up()}
    removed = [id for id, conf in confs.items() if conf.voters and id not in (*conf.voters, *conf.voters_outgoing)]
    return any(id in (*conf.voters, *conf.voters_outgoing) for conf in confs.values() for id in removed)


def commits_what_it_inherited(world: World) -> None:
    """Raft thesis 6.4: a leader commits what it found in its log, whether or not a client sends more."""
    for _ in range(2 * ELECTION_TICKS):
        tick_all(world)
    elects_a_leader(world)  # the previous leader may have committed its own removal
    tick_all(world)
    raft = world[world.leader()]
    if raft.commit_index < raft.log.last_index:
        raise Violation(PROGRESS, f"leader {raft.id} left {raft.commit_index + 1} to {raft.log.last_index} uncommitted")


def another_voter(world: World) -> int:
    """Return a voter that is neither the leader nor a majority alone (the leader may be a learner), or 0."""
    leader = world.leader()
    voters = world.nodes[leader].conf.voters
    return max((id for id in voters if id != leader), default=0) if len(voters) > 1 else 0


def isolated_server_keeps_its_term(world: World) -> None:
    """Raft thesis 9.6: a server that cannot win an election does not start a new term."""
    alone = another_voter(world)
    if not alone:
        return
    term = world[alone].current_term
    world.isolate(alone)
    world.tick(alone, 6 * ELECTION_TICKS)
    world.settle(alone)
    if world[alone].current_term > term:
        raise Violation(STABILITY, f"{alone}, cut off, went from term {term} to {world[alone].current_term}")
    world.heal()
    world.lose_all()
    elects_a_leader(world)


def returning_server_does_not_depose_leader(world: World) -> None:
    """The leader, and any server in contact with it, ignores candidates (Raft paper, section 6)."""
    leader, back = world.leader(), another_voter(world)
    if not back:
        return
    world.tick(back, 6 * ELECTION_TICKS)
    world.settle(back)
    world.lose_all()
    world.campaign(back)
    world.settle(back)
    for other in world.up():
        world.pass_on(back, other)
    if leader not in world.leaders():
        raise Violation(STABILITY, f"{back} came back and deposed {leader}, whom all others hear")
    world.lose_all()
    elects_a_leader(world)


def gives_up_without_a_majority(world: World) -> None:
    """Raft thesis 6.2: a leader without a majority steps down within an election timeout (at most two in etcd)."""
    leader = world.leader()
    if not another_voter(world):
        return
    world.isolate(leader)
    world.tick(leader, 2 * ELECTION_TICKS)
    if leader in world.leaders():
        raise Violation(PROGRESS, f"{leader} still leads, {2 * ELECTION_TICKS} ticks after it was cut off")
