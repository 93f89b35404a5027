"""Whatever operators and the world do to a swarm, in any order, its nodes stay who they are.

    pytest tests/world/node/test_any_order.py                            some hundred steps, always the same
    SWARMSIM_NODE_STEPS=5000 pytest tests/world/node/test_any_order.py   that many, other ones each time

Hypothesis draws what comes next, and shrinks what it finds. A refusal is an answer like any other.
"""

from __future__ import annotations

import os
from typing import Any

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
#: After so long without a fault or a command a majority has a leader, and a minority has none.
CALM = "2m"
#: Of two managers only one may have the whole log; each candidacy of the other puts it off.
ELECTIONS = "10m"


class Operators(RuleBasedStateMachine):
    """A swarm of a few hosts, and all that is done to the identity of its nodes."""

    @initialize(seed=st.integers(0, 1000), managers=st.sampled_from([3, 1, 2]), bare=st.booleans())
    def begin(self, seed: int, managers: int, bare: bool) -> None:
        """`bare`: m1 begins a swarm that the other hosts are not in."""
        self.swarm = swarmsim.Cluster(managers, 2, seed=seed, bare=bare)
        self.witness = Witness(self.swarm)
        self.removed: dict[str, None] = {}
        if bare:
            self.swarm.do("init_swarm", "m1")

    def act(self, pause: str, verb: str, target: str, **words: Any) -> bool:
        """Was it done?"""
        try:
            self.swarm.do(verb, target, **words)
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
    def begin_anew(self, name: str, pause: str) -> None:
        """The log of that manager may end before a removal was written."""
        if self.act(pause, "init_swarm", name, force_new_cluster=True):
            self.removed = {id: None for id in self.removed if id not in self.swarm.store(name).nodes}

    # -- the world --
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
        """All faults have ended: a majority of managers has a leader, who writes; a minority has none."""
        self.swarm.run_for(CALM)
        running, members = self.group()
        if not members:
            return
        if 2 * running > members:
            self.swarm.run_until(lambda: self.swarm.leader() is not None, within=ELECTIONS)
            self.swarm.run_for("1s")  # a new leader does not serve requests until it has signaled its leadership
            self.swarm.do("update_swarm", "default", task_history_limit=5, via=self.swarm.leader())
        else:
            assert self.swarm.leader() is None, f"{running} of {members} managers have a leader"

    def group(self) -> tuple[int, int]:
        """How many members of the Raft group run, of how many, as the one knows it that has read furthest.

        One that lost its log before anything was on its disk counts for nothing: SwarmKit has no way back for it.
        """
        nodes = self.swarm.nodes
        rafts = [nodes[name].raft for name in self.swarm.managers if self.swarm.hosts[name].up]
        known = max((raft for raft in rafts if raft is not None), key=lambda r: r.raw.log.commit_index, default=None)
        if known is None:
            return 0, 0
        ids = list(known.raw.progress)
        return len([raft for raft in rafts if raft is not None and raft.id in ids and raft.raw.progress]), len(ids)

    # -- what holds all the time --
    @invariant()
    def managers_have_managers_certificates(self) -> None:
        for name, node in self.swarm.nodes.items():
            role = node.identity.role if node.identity is not None else None
            assert not node.runs_raft or role is NodeRole.MANAGER, f"{name} runs a manager as {role}"

    @invariant()
    def somebody_shall_be_a_manager(self) -> None:
        """The last one cannot be demoted, nor removed before."""
        nodes = self.swarm.store().nodes.values()
        assert not nodes or any(node.spec.desired_role is NodeRole.MANAGER for node in nodes)

    @invariant()
    def removed_nodes_stay_out(self) -> None:
        """Whoever leads knows all that was ever written; a manager that starts does not know yet what is committed."""
        leader = self.swarm.leader()
        raft = self.swarm.nodes[leader].raft if leader is not None else None
        if raft is not None and raft.is_leader:
            back = [id for id in self.removed if id in self.swarm.store(leader).nodes]
            assert back == [], f"{back} were removed"

    @invariant()
    def no_call_is_answered_that_a_certificate_does_not_allow(self) -> None:
        assert self.witness.wrong == []

    def teardown(self) -> None:
        if not hasattr(self, "swarm"):
            return
        self.heal()
        always = [v for v in verdicts_of(self.swarm.trace) if v.name in ("raft safety", "task transitions")]
        wrong = [f"{v.name}: {v.seen}" for v in always if v.state is not PASS]
        assert wrong == [], wrong


def test_nodes_stay_who_they_are_whatever_is_done_to_them() -> None:
    """No manager without a manager's certificate, no removed node in again, no call that a certificate forbids."""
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
