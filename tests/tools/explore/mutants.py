"""Bugs to inject, and a search that finds an injected bug or a disabled rule.

    python -m tests.tools.explore.mutants [NAME …]

prints a table row for each name, or for all, and saves the minimized scenario in `found/`. Run it before a release, and
record the seeds in first_seeds.toml (docs/fuzzing.md#what-explore-finds).

Every search starts from neutral.yaml. The recorded seed is the earliest one known, so the counts are lower bounds for
these bugs. Two were not found in 500 runs, and have tests of their own instead. Without tuning, the search found 7 of
the first 20 upstream bugs in 100 runs.

The runs without a bug are those of `swarmsim explore` with the seeds 920001..922000 and 930001..934000.
"""

import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from itertools import chain
from pathlib import Path
from typing import Any, NamedTuple

import pytest

import swarmsim
from swarmsim.analysis.checks import ConvergenceWatch
from swarmsim.analysis.checks.convergence.slot_rules import SlotRules
from swarmsim.analysis.checks.safety.raft_safety import RaftSafety
from swarmsim.analysis.history import downtime
from swarmsim.analysis.history.nodes import NodeHistories
from swarmsim.analysis.report.page import full_lines
from swarmsim.runner import targets
from swarmsim.runner.run import infrequent_gc
from swarmsim.scenario.files.writer import as_file
from swarmsim.scenario.sections import entries
from swarmsim.scenario.steps import base as steps
from swarmsim.swarm.ablation import RULES
from swarmsim.swarm.agent.agent import Agent
from swarmsim.swarm.gossip import bulk_sync, push_pull
from swarmsim.swarm.manager import validation
from swarmsim.swarm.manager.allocator import network
from swarmsim.swarm.manager.allocator.network import VxlanIds
from swarmsim.swarm.manager.dispatcher import dispatcher
from swarmsim.swarm.manager.dispatcher.assignments import AssignmentSet
from swarmsim.swarm.manager.dispatcher.dispatcher import Dispatcher
from swarmsim.swarm.manager.orchestrator import job
from swarmsim.swarm.manager.orchestrator import update as updater
from swarmsim.swarm.manager.orchestrator.constraint_enforcer import ConstraintEnforcer
from swarmsim.swarm.manager.orchestrator.replicated import ReplicatedOrchestrator
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.orchestrator.update import Updater
from swarmsim.swarm.manager.raft_node.applying import ApplyingLayer
from swarmsim.swarm.manager.raft_node.node import RaftNode
from swarmsim.swarm.manager.raft_node.ready import ReadyLoop
from swarmsim.swarm.manager.raft_node.state import RaftNodeState
from swarmsim.swarm.manager.scheduler import Scheduler, filters, node_info, volumes
from swarmsim.swarm.manager.scheduler.node_info import NodeInfo
from swarmsim.swarm.manager.scheduler.spread import Spread
from swarmsim.swarm.manager.scheduler.volumes import VolumeSet
from swarmsim.tools.explore.search import GeneratedRun, explore_seed, with_comparison
from swarmsim.tools.explore.smallest import smallest_failure
from swarmsim.world.cluster import Cluster
from swarmsim.world.node.local_manager import LocalManager
from swarmsim.world.node.supervisor import Supervisor
from swarmsim.world.sim.disk import HostDisk
from swarmsim.world.sim.links import NetworkLink
from swarmsim.world.sim.peers import Peers
from tests.support.slips import Slip
from .upstream_bugs import RESERVE, UPSTREAM

NEUTRAL = swarmsim.load(Path(__file__).with_name("neutral.yaml"))
FOUND = Path(__file__).with_name("found")
RUNS = 2_000

_RESET = "self.host.network.reset_connections(self.host.name, out.cause)"
_SAME_EPOCH = "if epoch == self._manager_epoch:\n        self._awaits_role"
_POLL = "self._poll_certificate(identity.node_id, "

#: Bugs that swarmsim once had, and two of SwarmKit's with volumes.
REINTRODUCED: dict[str, tuple[Slip, ...]] = {
    "connections-outlive-their-manager": (Slip(LocalManager, "close_connections", _RESET, "return"),),
    "certificate-awaited-from-a-dead-manager": (
        Slip(Supervisor, "_request_renewal", f"{_POLL}manager,", f"{_POLL}identity.managers[0],"),
        Slip(Supervisor, "_poll_certificate", "self._pick_after_failure(manager, out)", "manager"),
    ),
    "demoted-manager-starts-again": (
        Slip(Supervisor, "_manager_ended", _SAME_EPOCH, "if True:\n        self._awaits_role"),
    ),
    "demotion-missed-while-joining": (Slip(Supervisor, "_join_raft", "if epoch != self._manager_epoch:", "if False:"),),
    "unheard-manager-counts-as-reachable": (
        Slip(RaftNodeState, "is_active", "self._last_call_succeeded(id)", "id not in self._disconnected"),
        Slip(Peers, "has_failed", "outage is not None and", "False and"),
    ),
    "closed-session-registers": (
        Slip(Agent, "_connect", "self._epoch: return try:", "self._epoch: pass\n        try:"),
    ),
    "own-address-keeps-its-weight": (Slip(Agent, "_observe_failure", "not local", "manager != self.host"),),
    "replaced-session-sleeps-on": (Slip(Dispatcher, "_wake_agent", "if session.skips_heartbeats:", "if False:"),),
    "member-that-caught-up-is-blamed": (
        Slip(RaftSafety, "_on_membership_changed", " and e.index > self._member(e.node).snapshot_config_index", ""),
    ),
    "vote-for-a-newcomer-is-forgotten": (
        Slip(RaftNode, "_host_of_candidate", ' or self.recorder.raft_hosts.get(id, "")', ""),
    ),
    "manager-goes-on-with-a-full-disk": (
        Slip(
            ReadyLoop, "_flush", "except DiskFull as error:", "except DiskFull:\n        pass\n    except () as error:"
        ),
    ),
    "update-demanded-on-a-paused-node": (Slip(SlotRules, "_task_problem", "self._is_paused(slot.key)", "False"),),
    "assignments-lost-in-a-short-cut": (Slip(NetworkLink, "stall", "if pushed else", "if False else"),),
    "write-lost-when-the-disk-fills": (Slip(HostDisk, "_settle", "self._apply(", "self.store("),),
    "vxlan-id-given-twice": (Slip(VxlanIds, "take", "if requested in self._owners:", "if False:"),),
    "wrong-vxlan-id-replaced": (
        Slip(network, "requested_vxlan_ids", "raise AllocationError", "return []; AllocationError"),
    ),
    "lost-leave-never-repaired": (Slip(push_pull, "make_message", "dict(db.left)", "{}"),),
    "draw-among-hosts-to-come": (Slip(targets, "_group_members", " if name in cluster.hosts]", "]"),),
    "join-through-a-demoted-manager": (
        Slip(Cluster, "join", "node = self.nodes[", "self.store(remote); node = self.nodes["),
    ),
    "node-id-taken-for-a-host": (Slip(dispatcher, "_host", 'else ""', "else node.id"),),
    "spare-server-cut-off": (
        Slip(NodeHistories, "_on_fault_started", "self.get(name, recorded.at)", "self.by_name[name]"),
    ),
    "global-job-demanded-on-a-new-node": (Slip(ConvergenceWatch, "_on_node_changed", "slot.must_run_job and ", ""),),
    "outage-counted-twice": (Slip(downtime, "merge_close_outages", "merged.pop()", "merged[-1]"),),
    "update-refuses-deploy": (Slip(entries, "_find_verb", 'if "update" in verbs:', "if False:"),),
    "service-without-its-network": (Slip(steps, "call", "in request.spec.task.networks:", "in ():"),),
    "freed-vxlan-id-given-at-once": (Slip(VxlanIds, "_next_free", "self._next = vni + 1", "pass"),),
    "secret-driver-asked-once": (
        Slip(AssignmentSet, "_add_dependencies", "if secret is None:", "if secret is None or key in self._users:"),
    ),
    "changes-beyond-the-log": (Slip(ApplyingLayer, "changes_between", "last > self.raw.log.last_index", "False"),),
    "constraint-refused-as-invalid": (Slip(validation, "check_task_spec", '"Unknown"', '"InvalidArgument"'),),
    "too-few-unsuitable-nodes": (Slip(Spread, "explain", "if self._any_passed", "if True"),),
    "volume-never-freed": (Slip(Scheduler, "_apply", "if not changes", "if not decisions"),),
    "global-task-books-no-volume": (
        Slip(Scheduler, "_assign", "self.volumes.reserve_for_task", "task.slot and self.volumes.reserve_for_task"),
    ),
    "availability-of-a-volume-not-seen": (Slip(VolumeSet, "add_or_update", "tracked.volume = volume", "pass"),),
    "node-without-topology-fits-nowhere": (Slip(volumes, "is_in_topology", "return True", "return not accessible"),),
    "unknown-leader-gets-no-answer": (Slip(ReadyLoop, "_send_to_unknown", "peers = [", "return; peers = ["),),
    "entry-applied-again-is-blamed": (Slip(RaftSafety, "_apply", " and index > self._preformed_applied", ""),),
    "registration-crosses-an-expiry": (
        Slip(Dispatcher, "_finish_registration", "if NodeState.DOWN in", "if False and NodeState.DOWN in"),
    ),
}

#: Invented bugs that the author of an orchestrator might make.
INVENTED: dict[str, tuple[Slip, ...]] = {
    "new-leader-forgets-reservations": (Slip(Scheduler, "_load", "by_node.get(node.id, ())", "()"),),
    "memory-never-freed": (Slip(NodeInfo, "remove_task", "+= held.memory_bytes", "+= 0"),),
    "host-port-not-booked": (Slip(NodeInfo, "add_task", "self.host_ports.update(host_ports(task))", "pass"),),
    "one-replica-too-many": (Slip(filters, "check_max_replicas", "< limit", "<= limit"),),
    "paused-node-gets-tasks": (Slip(node_info, "_is_schedulable", "== Availability.ACTIVE", "!= Availability.DRAIN"),),
    "constraints-not-enforced": (
        Slip(ConstraintEnforcer, "_meets_constraints", "return node_matches", "return 1 or node_matches"),
    ),
    "tasks-wait-for-a-dead-node": (
        Slip(
            ReplicatedOrchestrator, "_note_node", "not is_invalid_node(node)", "node.spec.availability.name != 'DRAIN'"
        ),
    ),
    "silence-goes-unnoticed": (Slip(Dispatcher, "grace", "return ", "return 1000 * "),),
    "parallelism-ignored": (Slip(Updater, "_start_workers", "self.config.parallelism or ", ""),),
    "update-delay-ignored": (Slip(Updater, "_work", "ask_duration(self.delay_after, slot, self.config.delay)", "0"),),
    "always-stop-first": (Slip(Updater, "_replace", "self.config.order is UpdateOrder.START_FIRST", "False"),),
    "always-start-first": (Slip(Updater, "_replace", "self.config.order is UpdateOrder.START_FIRST", "True"),),
    "failures-of-an-update-ignored": (Slip(Updater, "follow", "self._watching and", "False and"),),
    "pause-instead-of-rollback": (
        Slip(Updater, "_evaluate_failure", "self.config.failure_action is FailureAction.PAUSE", "True"),
    ),
    "update-never-ends-after-an-election": (Slip(Updater, "run", "status.state in UPDATE_IN_PROGRESS", "False"),),
    "rollback-ends-as-an-update": (
        Slip(updater, "_mark_completed", "UpdateState.ROLLBACK_COMPLETED", "UpdateState.COMPLETED"),
    ),
    "address-never-freed": (
        Slip(network.AddressPools, "free", "self._pool_containing(address).free(address)", "pass"),
    ),
    "port-never-freed": (Slip(network.NetworkAllocator, "free_service", "self.ports.free(service_id)", "False"),),
    "subnet-never-freed": (
        Slip(network.NetworkAllocator, "deallocate", "self.networks.pop(network_id, None)", "pass"),
    ),
    "restart-condition-ignored": (Slip(RestartSupervisor, "refusal", "condition is RestartCondition.NONE", "False"),),
    "one-attempt-too-few": (Slip(RestartSupervisor, "refusal", "if attempts <", "if attempts + 1 <"),),
    "job-starts-all-at-once": (Slip(job, "count_new_tasks", "min(possible, missing)", "missing"),),
    "secret-stays-behind": (Slip(AssignmentSet, "_remove_user", "self._dependency_changes[key] = False", "pass"),),
    "secret-goes-with-the-first-task": (Slip(AssignmentSet, "_remove_user", "if users:", "if False:"),),
    "endpoints-hidden-for-good": (Slip(bulk_sync, "_apply", "for row in message.rows:", "for row in ():"),),
}
MUTANTS = REINTRODUCED | INVENTED | UPSTREAM | RESERVE


class ShrunkFailure(NamedTuple):
    find: GeneratedRun
    small: swarmsim.Scenario


@contextmanager
def planted(name: str) -> Iterator[swarmsim.Scenario]:
    """Inject the bug or disable the rule, and yield the scenario to explore."""
    base = NEUTRAL if name in MUTANTS else with_comparison(NEUTRAL.but(without=[name]))
    assert base is not None
    with pytest.MonkeyPatch.context() as patch, infrequent_gc():
        for slip in MUTANTS.get(name, ()):
            slip.plant(patch)
        yield base


def find_failure(name: str, seeds: Iterable[int]) -> ShrunkFailure | None:
    """Return the first of these seeds that fails with the bug or disabled rule, and check that it passes without."""
    with planted(name) as base:
        finds = (run for seed in seeds if (run := explore_seed(base.data, base.file, seed)).reasons)
        find = next(finds, None)
        if find is None:
            return None
        _, data = smallest_failure(base, chain([find], (run for run in finds if run.cause == find.cause)))
        assert fails(data), f"the file of {find} does not show it"
    small = swarmsim.Scenario.from_data(data, base.file)
    assert not explore_seed(NEUTRAL.data, NEUTRAL.file, find.seed).reasons, f"{find} is found without {name}, too"
    return ShrunkFailure(find, small)


def fails(data: dict[str, Any]) -> bool:
    """Return whether `swarmsim run` would fail, through a verdict, a refusal or a crash."""
    try:
        result = swarmsim.run(swarmsim.Scenario.from_data(data, NEUTRAL.file))
        full_lines(result)
    except Exception:
        return True
    return result.state == "FAIL"


def save(name: str, failure: ShrunkFailure) -> None:
    text = as_file(failure.small.data, [f"`explore` found `{name}` with this scenario."])
    (FOUND / f"{name}.yaml").write_text(text, encoding="utf-8")


def row(name: str) -> str:
    """Return a table row with the first failing seed, the entries and hosts after shrinking, and the violation."""
    failure = find_failure(name, range(1, RUNS + 1))
    if failure is None:
        return f"| `{name}` | not in {RUNS:,} | | | |"
    save(name, failure)
    run, small = failure
    return f"| `{name}` | {run.seed:,} | {len(small.timeline)} | {len(small.hosts)} | {run.reasons[0]} |"


if __name__ == "__main__":
    for bug_name in sys.argv[1:] or [*RULES, *MUTANTS]:
        print(row(bug_name), flush=True)
