"""Nodes keep a consistent identity under any sequence of operator commands and faults.

    pytest tests/world/node/test_any_order.py                            a few hundred fixed steps
    SWARMSIM_NODE_STEPS=5000 pytest tests/world/node/test_any_order.py   that many random steps

Hypothesis chooses the steps and shrinks failures. A refused command is a valid outcome.
"""

import os
from typing import Any

import pytest
from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test

import swarmsim
from swarmsim.analysis.checks import PASS, verdicts_of
from swarmsim.api.states import NodeRole
from swarmsim.errors import SwarmsimError
from tests.world.node.witness import Witness

STEPS = int(os.environ.get("SWARMSIM_NODE_STEPS", "0"))
STEPS_PER_RUN = 15

NAMES = st.sampled_from(["m1", "m2", "m3", "w1", "w2", "n1", "n2"])
PAUSES = st.sampled_from(["10ms", "300ms", "2s", "15s", "40s"])
DURATIONS = st.sampled_from(["2s", "20s", "60s"])
#: After this long without a fault or a command, a majority has a leader and a minority has none.
SETTLE_TIME = "2m"
#: Only one of two managers may have the whole log, and each candidacy of the other delays its election.
ELECTION_TIME_MAX = "10m"


class Operators(RuleBasedStateMachine):
    """A small swarm, with every command and fault that affects the identity of its nodes."""

    @initialize(seed=st.integers(0, 1000), managers=st.sampled_from([3, 1, 2]), bare=st.booleans())
    def begin(self, seed: int, managers: int, bare: bool) -> None:
        """Create the cluster. With `bare`, m1 initializes a swarm that the other hosts have not joined."""
        self.swarm = swarmsim.Cluster(managers, 2, seed=seed, bare=bare)
        self.witness = Witness(self.swarm)
        self.removed: dict[str, None] = {}
        if bare:
            self.swarm.do("init_swarm", "m1")

    def act(self, pause: str, verb: str, target: str, **options: Any) -> bool:
        """Run a command, wait for `pause`, and return whether the command succeeded."""
        try:
            self.swarm.do(verb, target, **options)
            return True
        except SwarmsimError:
            return False
        finally:
            self.swarm.run_for(pause)

    # -- operators --
    @rule(name=NAMES, role=st.sampled_from(["worker", "manager"]), pause=PAUSES)
    def join(self, name: str, role: str, pause: str) -> None:
        self.act(pause, "join", name, **{"as": role})

    @rule(name=NAMES, verb=st.sampled_from(["promote", "demote"]), pause=PAUSES)
    def change_role(self, name: str, verb: str, pause: str) -> None:
        self.act(pause, verb, name)

    @rule(name=NAMES, force=st.booleans(), pause=PAUSES)
    def leave(self, name: str, force: bool, pause: str) -> None:
        self.act(pause, "leave", name, force=force)

    @rule(name=NAMES, force=st.booleans(), pause=PAUSES)
    def remove(self, name: str, force: bool, pause: str) -> None:
        known = list(self.swarm.store().nodes)
        if self.act(pause, "remove_node", name, force=force):
            self.removed |= dict.fromkeys(id for id in known if id not in self.swarm.store().nodes)

    @rule(on=st.booleans(), pause=PAUSES)
    def lock(self, on: bool, pause: str) -> None:
        self.act(pause, "update_swarm", "default", autolock=on)

    @rule(name=NAMES, pause=PAUSES)
    def unlock(self, name: str, pause: str) -> None:
        self.act(pause, "unlock_swarm", name)

    @rule(
        what=st.sampled_from(
            [("rotate_ca", "default"), ("unlock_key", "rotate"), ("join_token", "worker"), ("join_token", "manager")]
        ),
        pause=PAUSES,
    )
    def rotate(self, what: tuple[str, str], pause: str) -> None:
        verb, target = what
        self.act(pause, verb, target, **({"rotate": True} if verb == "join_token" else {}))

    @rule(name=NAMES, pause=PAUSES)
    def force_new_cluster(self, name: str, pause: str) -> None:
        """Force a new cluster. The log of that manager may end before a removal was written."""
        if self.act(pause, "init_swarm", name, force_new_cluster=True):
            self.removed = {id: None for id in self.removed if id not in self.swarm.store(name).nodes}

    # -- faults --
    @rule(name=NAMES, how=st.sampled_from(["power", "process"]), lasts=DURATIONS, pause=PAUSES)
    def crash(self, name: str, how: str, lasts: str, pause: str) -> None:
        self.act(pause, "crash", name, how=how, **{"for": lasts})

    @rule(name=NAMES, lasts=DURATIONS, pause=PAUSES)
    def cut(self, name: str, lasts: str, pause: str) -> None:
        self.act(pause, "partition", name, **{"for": lasts})

    @rule(name=NAMES, ahead=st.sampled_from(["30m", "2h"]), pause=PAUSES)
    def wrong_clock(self, name: str, ahead: str, pause: str) -> None:
        self.act(pause, "clock", name, ahead=ahead, **{"for": "30s"})

    @rule()
    def heal(self) -> None:
        """Let all faults end, then check that a majority has a leader that can write and a minority has none."""
        self.swarm.run_for(SETTLE_TIME)
        running, members = self.group()
        if not members:
            return
        if 2 * running > members:
            self.swarm.run_until(lambda: self.swarm.leader() is not None, within=ELECTION_TIME_MAX)
            self.swarm.run_for("1s")  # a new leader does not serve requests until it has signaled its leadership
            self.swarm.do("update_swarm", "default", task_history_limit=5, via=self.swarm.leader())
        else:
            assert self.swarm.leader() is None, f"{running} of {members} managers have a leader"

    def group(self) -> tuple[int, int]:
        """Return the numbers of running and of all Raft members, as seen by the one with the highest commit index.

        A member that lost its log before anything reached its disk does not count: SwarmKit cannot recover it.
        """
        nodes = self.swarm.nodes
        rafts = [nodes[name].raft for name in self.swarm.managers if self.swarm.hosts[name].up]
        known = max((raft for raft in rafts if raft is not None), key=lambda r: r.raw.log.commit_index, default=None)
        if known is None:
            return 0, 0
        ids = list(known.raw.progress)
        return len([raft for raft in rafts if raft is not None and raft.id in ids and raft.raw.progress]), len(ids)

    # -- invariants --
    @invariant()
    def managers_have_managers_certificates(self) -> None:
        for name, node in self.swarm.nodes.items():
            role = node.identity.role if node.identity is not None else None
            assert not node.runs_raft or role is NodeRole.MANAGER, f"{name} runs a manager as {role}"

    @invariant()
    def a_manager_remains(self) -> None:
        """The last manager cannot be demoted, and cannot be removed without a demotion."""
        nodes = self.swarm.store().nodes.values()
        assert not nodes or any(node.spec.desired_role is NodeRole.MANAGER for node in nodes)

    @invariant()
    def removed_nodes_stay_out(self) -> None:
        """Check only the leader, because a manager that is starting does not yet know which entries are committed."""
        leader = self.swarm.leader()
        raft = self.swarm.nodes[leader].raft if leader is not None else None
        if raft is not None and raft.is_leader:
            back = [id for id in self.removed if id in self.swarm.store(leader).nodes]
            assert back == [], f"{back} were removed"

    @invariant()
    def no_call_is_answered_that_a_certificate_does_not_allow(self) -> None:
        assert self.witness.violations == []

    def teardown(self) -> None:
        if not hasattr(self, "swarm"):
            return
        self.heal()
        always = [v for v in verdicts_of(self.swarm.trace) if v.name in ("raft safety", "task transitions")]
        violations = [f"{v.name}: {v.seen}" for v in always if v.state is not PASS]
        assert violations == [], violations


@pytest.mark.slow
def test_node_identities_stay_consistent_under_random_commands_and_faults() -> None:
    """Managers have manager certificates, removed nodes stay removed, and unauthorized calls are refused."""
    run_state_machine_as_test(
        Operators,
        settings=settings(
            max_examples=max(1, (STEPS or 300) // STEPS_PER_RUN),
            stateful_step_count=STEPS_PER_RUN,
            deadline=None,
            database=None,
            derandomize=not STEPS,
            suppress_health_check=list(HealthCheck),
            print_blob=True,
            report_multiple_bugs=False,
        ),
    )
