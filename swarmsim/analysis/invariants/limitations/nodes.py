"""Lists the SwarmKit limitations that cut a node off from the swarm, or leave the swarm without a working leader.

Each predicate returns whether its limitation explains a problem; the table at the end describes them. A limitation of
one node explains only that node's problems. A limitation that leaves no leader explains the problems that arose too
late for the last leader to fix them.
"""

from collections.abc import Callable, Collection
from itertools import pairwise

from swarmsim.analysis.checks.convergence import roles, slots
from swarmsim.analysis.checks.harms import REJOIN
from swarmsim.analysis.checks.violation import Violation
from swarmsim.api.states import NodeRole, NodeState
from swarmsim.api.values import Micros
from swarmsim.swarm.gossip.swim import Gossip
from swarmsim.swarm.raft.quorum import VoteResult, joint_vote
from swarmsim.trace import events
from swarmsim.trace.disturbs import Effect
from swarmsim.world.cluster import Cluster
from swarmsim.world.node.swarm_node import SwarmNode
from .. import endpoints
from ..end_conditions import NEVER_JOINED, NODE_DOWN
from ..last_pause import MEMBER_BEHIND
from ..snapshot import TRANSITION_TIME, RunSnapshot
from .base import Condition, Limitation, derived_from

#: A manager may have asked to join this long before it becomes a member.
MAX_JOIN_DELAY: Micros = 1_000_000

_ROLE_PROBLEMS = (roles.MEMBER_NOT_MANAGER, roles.WRONG_ROLE, roles.MANAGER_NOT_MEMBER)

NodeTest = Callable[[SwarmNode, RunSnapshot], bool]


def _for_cut_off_node(test: NodeTest) -> Condition:
    """Return a condition that explains the problems of a node that passes `test` and is therefore cut off.

    Such a node is DOWN, keeps its role and falls behind. Its replicas must still be replaced.
    """

    def applies(problem: Violation, run: RunSnapshot) -> bool:
        host = run.host(problem)
        if host is None:
            return False
        node = run.store.nodes.get(problem.node)
        is_unknown = node is not None and node.status.state is NodeState.UNKNOWN
        is_stuck_task = problem.kind in (slots.NOT_RUNNING, slots.NODE_NOT_READY) and is_unknown
        return (is_stuck_task or problem.kind in (NODE_DOWN, MEMBER_BEHIND, *_ROLE_PROBLEMS)) and test(host, run)

    return applies


def _without_leader(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether there is no leader, and the problem arose too late for the last leader to fix it."""
    if run.cluster.leader() is not None or can_elect(run.cluster, _unlisted(run)) or not run.had_swarm:
        return False
    return problem.kind == slots.NO_LEADER or not run.was_left_unfixed(problem, run.at)


def _unlisted(run: RunSnapshot) -> set[str]:
    """Return the managers that are no longer at their address in the Raft member list."""
    return {e.node for e in run.stale_addresses if e.is_listed}


def can_elect(cluster: Cluster, unreachable: Collection[str] = ()) -> bool:
    """Return whether a running manager could be elected by the members that know it and have no newer log."""
    managers = _running_managers(cluster).items()
    rafts = {name: node.raft for name, node in managers if node.raft is not None and name not in unreachable}
    ends = {name: (raft.raw.log.last_term(), raft.raw.log.last_index) for name, raft in rafts.items()}
    for name, raft in rafts.items():
        voters = [m for m in raft.members() if m in rafts and {m, name} <= {*rafts[m].members()}]
        voters = [m for m in voters if ends[m] <= ends[name]]
        conf = raft.raw.conf
        votes = {id: raft.group.host(id) in voters for id in (*conf.voters, *conf.voters_outgoing)}
        if name in voters and joint_vote(conf.voters, conf.voters_outgoing, votes) is VoteResult.WON:
            return True
    return False


def _running_managers(cluster: Cluster) -> dict[str, SwarmNode]:
    """Return the hosts that run a manager of this swarm."""
    nodes = {name: node for name, node in cluster.nodes.items() if cluster.hosts[name].up and node.raft is not None}
    return {name: node for name, node in nodes.items() if name not in cluster.store_recorder.former_managers}


def _members(cluster: Cluster) -> tuple[str, ...]:
    """Return the Raft members according to the manager with the most recent log."""
    rafts = [node.raft for node in _running_managers(cluster).values() if node.raft is not None]
    newest = max(rafts, key=lambda raft: (raft.raw.log.last_term(), raft.raw.log.last_index), default=None)
    return () if newest is None else newest.members()


# -- the swarm has no leader --
def _promotion_was_interrupted(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the quorum lacks a member whose host is up but has never started its Raft node."""
    started = {r.event.node for r in run.events(events.RaftRestarted)}
    absent = [run.cluster.nodes[name] for name in _members(run.cluster) if name not in started]
    is_up = any(node.host.up and node.identity is not None for node in absent)
    return is_up and _quorum_is_lost(problem, run)


def _quorum_is_lost(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether at most half of the Raft members are running at their listed address.

    A host that has rejoined appears twice in `members`, but only its new member runs, so `running` counts it once.
    """
    if _managers_have_expired(problem, run):
        return False
    members = _members(run.cluster)
    running = {*members} & {*_running_managers(run.cluster)}
    running -= _unlisted(run)
    return 2 * len(running) <= len(members) and _without_leader(problem, run)


def _managers_have_expired(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether no manager runs, and the certificate of one has expired."""
    has_expired = any(node.is_manager and _has_expired(node, run) for node in run.cluster.nodes.values())
    return has_expired and not _running_managers(run.cluster) and _without_leader(problem, run)


def _has_no_log(node: SwarmNode, run: RunSnapshot) -> bool:
    return node.raft is not None and not node.raft.group.members and not node.is_joining


def _manager_has_no_log(problem: Violation, run: RunSnapshot) -> bool:
    is_needed = any(_has_no_log(run.cluster.nodes[name], run) for name in _members(run.cluster))
    return _for_cut_off_node(_has_no_log)(problem, run) or (is_needed and _without_leader(problem, run))


def _members_disagree(problem: Violation, run: RunSnapshot) -> bool:
    rafts = [node.raft for node in _running_managers(run.cluster).values() if node.raft is not None]
    views = {(frozenset(raft.raw.conf.voters), frozenset(raft.raw.conf.voters_outgoing)) for raft in rafts}
    return len(views) > 1 and _without_leader(problem, run)


# -- a node cannot reach the swarm --
def _managers(run: RunSnapshot) -> set[str]:
    return {node.hostname for node in run.store.nodes.values() if node.role is NodeRole.MANAGER}


def _has_expired(node: SwarmNode, run: RunSnapshot) -> bool:
    return node.has_expired(run.at)


def _missed_new_root(node: SwarmNode, run: RunSnapshot) -> bool:
    """Return whether the node still trusts the root before a finished rotation, and so refuses the managers.

    A worker can open its session with any manager. A manager's agent uses only its own manager, which has to reach the
    leader (`Select` in connectionbroker/broker.go).
    """
    cluster, identity = run.store.cluster, node.identity
    if cluster is None or identity is None:
        return False
    new_root = cluster.root.ca_cert.name
    if identity.root == new_root or identity.issuer != new_root:
        return False
    managers = _running_managers(run.cluster)
    leader = run.cluster.leader()
    if node.raft is not None and leader in managers and leader != node.host.name:
        managers = {leader: managers[leader]}
    others = [other.identity for other in managers.values() if other is not node]
    return not any(identity.root in (other.issuer, other.vouched_by) for other in others if other is not None)


def _failed_to_start(node: SwarmNode, run: RunSnapshot) -> bool:
    """Return whether its manager could not join or open its log, or a wrong clock made its certificate invalid."""
    stops = [r.event for r in run.events(events.ManagerStopped, events.NodeStopped) if r.event.node == node.host.name]
    if not (stops and node.has_given_up and node.identity is not None):
        return False
    skewed = (r.event.nodes for r in run.events(events.FaultStarted) if r.event.effect is Effect.SKEWS_CLOCK)
    return type(stops[-1]) is events.ManagerStopped or any(node.host.name in nodes for nodes in skewed)


def _knows_no_manager(node: SwarmNode, run: RunSnapshot) -> bool:
    name = node.host.name
    if run.result.scenario.cluster.only or name == run.cluster.leader():
        return False
    known = _managers(run) & {*_running_managers(run.cluster)} & {*node.remotes.weights}
    return not known - {name}


def _was_demoted_too_early(node: SwarmNode, run: RunSnapshot) -> bool:
    return node.raft is not None and node.host.name not in _managers(run) and not node.raft.raw.promotable()


def _does_not_know_the_leader(node: SwarmNode, run: RunSnapshot) -> bool:
    leader = run.cluster.leader()
    if node.raft is None or leader is None or not node.raft.group.members or leader in node.raft.members():
        return False
    return any(r.event.node == node.host.name for r in run.events(events.LeaderUnknown))


def _join_failed(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the node object has no engine, because its host gave up or joined again with another ID."""

    def is_left_behind(node: SwarmNode, run: RunSnapshot) -> bool:
        if node.identity is None or node.error is not None:
            return problem.kind != NODE_DOWN
        # The host works again under another ID. That explains only the stuck tasks of its old node object.
        return problem.kind not in (*_ROLE_PROBLEMS, NODE_DOWN, MEMBER_BEHIND) and problem.node != node.identity.node_id

    return problem.kind == NEVER_JOINED or _for_cut_off_node(is_left_behind)(problem, run)


def _has_early_certificate(node: SwarmNode, run: RunSnapshot) -> bool:
    if node.identity is None:
        return False
    valid_from, _ = node.identity.valid
    return valid_from > run.at - 3 * TRANSITION_TIME


def _certificate_is_early(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether a certificate that is not valid yet explains the problem, on its own node or on others."""
    skewed = [r.at for r in run.events(events.FaultStarted) if r.event.effect is Effect.SKEWS_CLOCK]
    if not skewed:
        return False
    members = _members(run.cluster)
    early = {name for name in members if _has_early_certificate(run.cluster.nodes[name], run)}
    usable = ({*members} & {*_running_managers(run.cluster)}) - early
    breaks_quorum = bool(early) and 2 * len(usable) <= len(members)
    if run.cluster.leader() in early or breaks_quorum:
        return problem.kind == slots.NO_LEADER or not run.was_left_unfixed(problem, skewed[0])
    return _for_cut_off_node(_has_early_certificate)(problem, run)


def _reports_reassigned_task(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the node's sessions fail because it reports a task that a forced new cluster has moved."""
    host = run.host(problem)
    if host is None or host.identity is None or not any(run.events(events.NewClusterForced)):
        return False
    name, node_id = host.host.name, host.identity.node_id
    accepted = {r.event.task for r in run.events(events.TaskAccepted) if r.event.node == name}
    moved = any(id in run.store.tasks and run.store.tasks[id].node_id != node_id for id in accepted)
    failures = (r for r in run.events(events.SessionFailed) if r.event.node == name)
    return moved and any(r.at >= run.at - TRANSITION_TIME for r in failures)


def _lacks_gossip_key(problem: Violation, run: RunSnapshot) -> bool:
    if problem.kind != endpoints.MISSING:
        return False
    return run.cluster.keyrings.is_split_by_skipped_key(problem.node, problem.facts["host"])


def _gossip_is_split(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the two hosts are in separate gossip groups, and neither will look for the other group."""
    if problem.kind != endpoints.MISSING:
        return False
    drivers = [run.cluster.hosts[name].drivers.get("gossip") for name in (problem.node, problem.facts["host"])]
    states = [driver.machine.state for driver in drivers if driver is not None and isinstance(driver.machine, Gossip)]
    if len(states) != 2:
        return False
    for own, other in (states, states[::-1]):
        contacts = [name for name in own.bootstrap if name != own.node]
        will_rejoin = any(map(other.is_live, contacts)) and not any(map(own.is_live, contacts))
        if own.is_live(other.node) or will_rejoin:
            return False
    return True


# -- a change of role does not finish --
def _joined_again(host: str, run: RunSnapshot) -> bool:
    """Return whether the host has rejoined the Raft group while it still had a manager's certificate."""
    changes: dict[int, tuple[Micros, bool]] = {}  # by index, because a restarted manager applies them again
    for r in run.events(events.MembershipChanged):
        if r.event.node != host:
            changes.setdefault(r.event.index, (r.at, host in r.event.members))
    joined = [at for (_, was), (at, is_member) in pairwise(changes.values()) if is_member and not was]
    if not joined:
        return False
    requested_at = joined[-1] - MAX_JOIN_DELAY
    roles_taken = [r.event.role for r in run.events(events.RoleTaken) if r.event.node == host and r.at <= requested_at]
    return not roles_taken or roles_taken[-1] is NodeRole.MANAGER  # without any, it began as a manager


def _demoted_manager_rejoined(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether demoted managers that rejoined the Raft group explain the problem.

    Such members do not vote, so enough of them keep the leader from committing anything until it steps down.
    """
    if problem.kind == roles.MEMBER_NOT_MANAGER:
        return _joined_again(problem.node, run)
    cluster = run.cluster
    members = _members(cluster)
    workers = [name for name in members if cluster.hosts[name].up and cluster.nodes[name].raft is None]
    is_stuck = bool(workers) and 2 * len(workers) >= len(members) and all(_joined_again(name, run) for name in workers)
    last_change = max((r.at for r in run.events(events.MembershipChanged)), default=0)
    return is_stuck and not run.was_left_unfixed(problem, last_change)


def _demotion_is_blocked(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether a manager stays one because the other members would have no running majority without it."""
    if problem.signature != f"{roles.WRONG_ROLE}/MANAGER" or run.cluster.leader() is None:
        return False
    others = [name for name in _members(run.cluster) if name != problem.node]
    return 2 * len({*others} & {*_running_managers(run.cluster)}) <= len(others)


_RECOVER = "run `docker swarm init --force-new-cluster` on the running manager with the newest state"

LIMITATIONS = (
    Limitation(
        "promotion-interrupted",
        "a new manager that stops while it joins counts for the quorum, and cannot join again without a leader",
        "There is no leader and no quorum, and a member of the Raft group whose host is up has never started Raft.",
        f"{_RECOVER[0].upper()}{_RECOVER[1:]}, then let the node leave and join again. "
        "Do not restart a node during its promotion, especially if it is to become the second manager.",
        derived_from("`Join` in manager/state/raft/raft.go adds the member before it answers, and needs a leader"),
        _promotion_was_interrupted,
        observed_on=("28.2.2", "20.10.24"),
    ),
    Limitation(
        "no-quorum",
        "managers that are gone or cannot run still count, so no leader can be elected",
        "There is no leader, and at most half of the members of the Raft group run a manager at their address.",
        f"Bring managers back, or unlock them. If that is impossible, {_RECOVER}. Demote a manager before it leaves.",
        derived_from("a Raft election needs a majority of all members; Docker documents the recovery"),
        _quorum_is_lost,
        observed_on=("28.2.2", "20.10.24"),
    ),
    Limitation(
        "manager-without-log",
        "a new manager that is restarted before it receives the log never catches up, but counts for the quorum",
        "The node runs a manager with an empty log and is not joining. It is listed as Reachable, and may be Ready. "
        "Without its vote there may be no leader.",
        f"{REJOIN} If there is no leader, first {_RECOVER}.",
        derived_from("`JoinAndStart` in manager/state/raft/raft.go does not join again once a log exists"),
        _manager_has_no_log,
        observed_on=("28.2.2", "20.10.24"),
    ),
    Limitation(
        "members-disagree",
        "managers that missed membership changes cannot elect a leader together",
        "There is no leader, the running managers have different member lists, and none of them can win an election.",
        f"Bring the missing managers back, or {_RECOVER}.",
        derived_from("manager/state/raft/transport can only answer members that it knows"),
        _members_disagree,
        observed_on=("28.2.2",),
    ),
    Limitation(
        "manager-locked",
        "with autolock, a manager that restarts stays Down until it is unlocked",
        "The node's engine has restarted and waits for the unlock key.",
        f"Run `docker swarm unlock` on the node. If the key is lost, {REJOIN.lower()}",
        derived_from("`loadSecurityConfig` in node/node.go fails without the unlock key; Docker documents it"),
        _for_cut_off_node(lambda node, _: node.is_locked),
    ),
    Limitation(
        "certificate-expired",
        "a node whose certificate expired while it was away cannot renew it, and stays Down",
        "The node's certificate has expired, or its engine refused to start because its clock said so. "
        "If it is a manager and no other manager runs, the whole swarm is affected.",
        "If the node's clock was wrong, correct it and restart the engine. Otherwise, if the swarm has a leader, "
        f"{REJOIN.lower()} If no manager can start, do not leave: that deletes the swarm's state. Back up "
        "/var/lib/docker/swarm on one manager, move docker-state.json out of it, and restart the engine. Only then "
        "can you force a new cluster there, and not with autolock (`swarmsim run swarm-off-100-days`).",
        derived_from("`RenewTLSConfigNow` in ca/config.go needs a valid certificate to ask for the next one"),
        lambda problem, run: _for_cut_off_node(_has_expired)(problem, run) or _managers_have_expired(problem, run),
        observed_on=("29.7.2",),
    ),
    Limitation(
        "new-root-missed",
        "a node that has no session when a CA rotation ends keeps the old root, and cannot connect again",
        "The node has a certificate from the new root but trusts only the old one, and every manager has since "
        "renewed its certificate without the old root's signature. If the node is a manager, only the leader counts.",
        f"Do not change roles or stop nodes during a rotation. To repair the node, {REJOIN.lower()}",
        derived_from("`hasIssuer` in ca/reconciler.go waits only for certificates; the root follows in a session"),
        _for_cut_off_node(_missed_new_root),
    ),
    Limitation(
        "node-start-not-retried",
        "an engine whose swarm node fails at its start does not try again, so the node stays Down",
        "The node ended before it was ready, because its manager could not join the Raft group or open its log, or "
        "because its clock was wrong. The engine has not been restarted since.",
        "Read the error in `docker info` on the node. Once the swarm has a leader, the disk has room and the clock is "
        f"right, restart the engine. If the error stays, {REJOIN.lower()}",
        derived_from(
            "`handleNodeExit` in Docker's daemon/cluster/noderunner.go restarts only a node that has been ready"
        ),
        _for_cut_off_node(_failed_to_start),
    ),
    Limitation(
        "leader-unknown",
        "a manager cannot answer a leader that joined while it was away",
        "The leader is not in the node's member list, and the node knows no other member that it could ask.",
        REJOIN,
        derived_from("`sendUnknownMessage` in manager/state/raft/transport/transport.go"),
        _for_cut_off_node(_does_not_know_the_leader),
        observed_on=("28.2.2",),
    ),
    Limitation(
        "demoted-before-joining",
        "a node that is demoted before its log made it a member never learns of its demotion",
        "The node runs a manager that is not a member of its own Raft group, and the swarm lists it as a worker.",
        REJOIN,
        derived_from("a server that is not a voter asks for no votes, so no member tells it that it was removed"),
        _for_cut_off_node(_was_demoted_too_early),
        observed_on=("28.2.2",),
    ),
    Limitation(
        "known-managers-gone",
        "a node cannot reconnect when none of the managers that it knows is still a manager",
        "None of the addresses that the node remembers belongs to a running manager.",
        f"{REJOIN} Replace managers only while all nodes are up.",
        derived_from("node/node.go learns of managers only through an open session"),
        _for_cut_off_node(_knows_no_manager),
        observed_on=("28.2.2",),
    ),
    Limitation(
        "gossip-key-skipped",
        "a node that has missed two key rotations is READY again, but it and the others do not route to each other",
        "The node or the task's node has received several new gossip keys at once, and lacks the key in use.",
        "Restart the engine of the node that was cut off, which also stops its containers. Or wait for the next "
        "rotation, which takes up to 12 hours under one leader.",
        derived_from("`handleKeyChange` in libnetwork's agent.go passes only the newest key to gossip"),
        _lacks_gossip_key,
    ),
    Limitation(
        "gossip-split",
        "a restarted manager does not rejoin the gossip of the other nodes, so they do not route to each other's tasks",
        "The node and the task's node are in separate gossip groups, and neither will rejoin the other group. A node "
        "rejoins only through the managers that it knew at its start, and only if none of them is in its own group.",
        "Restart the engines of the nodes that used to be managers, one at a time.",
        derived_from("`rejoinClusterBootStrap` in libnetwork's networkdb rejoins only if no bootstrap node is active"),
        _gossip_is_split,
        observed_on=("28.2.2",),
    ),
    Limitation(
        "join-left-unfinished",
        "a join or promotion that failed leaves a node object behind that no engine uses",
        "The node's host has given up, or has joined under another node ID.",
        "Remove the node with `docker node demote` and `docker node rm`, and join the host again.",
        derived_from("`IssueNodeCertificate` in ca/server.go creates the node before the host has its certificate"),
        _join_failed,
        observed_on=("28.2.2",),
    ),
    Limitation(
        "certificate-not-yet-valid",
        "a leader whose clock is ahead issues certificates that no other node accepts yet",
        "A clock was wrong, and the node's certificate is not valid yet. If that node is the leader or is needed "
        "for the quorum, the whole swarm is affected.",
        f"Correct the clock and wait until the certificate is valid. If you cannot wait, {REJOIN.lower()}",
        derived_from("ca/certificates.go dates a certificate by the leader's clock"),
        _certificate_is_early,
    ),
    Limitation(
        "task-disowned",
        "after a forced new cluster, a node that reports a task now assigned elsewhere loses every session",
        "A new cluster was forced, it assigned one of the node's tasks to another node, and the node's sessions fail.",
        REJOIN,
        derived_from("`UpdateTaskStatus` in manager/dispatcher/dispatcher.go refuses the whole report"),
        _reports_reassigned_task,
        observed_on=("28.2.2",),
    ),
    Limitation(
        "demoted-manager-rejoins",
        "a demoted manager joins the Raft group again before it has a worker's certificate",
        "The node is a worker and a member of the Raft group, which it joined again with its manager's certificate. "
        "If such members are half of the group, the whole swarm is affected.",
        f"{REJOIN} Do not promote it: it would come back without its log. If there is no quorum, {_RECOVER}.",
        derived_from("`superviseManager` in node/node.go starts the manager again after 32 s"),
        _demoted_manager_rejoined,
        observed_on=("28.2.2",),
    ),
    Limitation(
        "demotion-blocked",
        "a manager is not demoted while the others would have no quorum without it",
        "The node should be a worker, and at most half of the other members are reachable.",
        "Bring the other managers back, or demote and remove them first.",
        derived_from("`CanRemoveMember` in manager/state/raft/raft.go"),
        _demotion_is_blocked,
        observed_on=("28.2.2",),
    ),
)
