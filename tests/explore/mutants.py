"""Bugs that swarmsim once had, to be put back, and the search for one of them or for a rule that is off.

    python -m tests.explore.mutants [NAME …]

prints a row for each, or for all: the figures of docs/performance.md#what-explore-finds.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable
from itertools import chain
from pathlib import Path
from typing import NamedTuple

import pytest

import swarmsim
from swarmsim.ablation import NOT_SHOWN, RULES
from swarmsim.agent.agent import Agent
from swarmsim.checks import ConvergenceWatch
from swarmsim.checks.raft_safety import RaftSafety
from swarmsim.explore.search import Find, look, smallest
from swarmsim.gossip import network_db
from swarmsim.manager.dispatcher.dispatcher import Dispatcher
from swarmsim.manager.raft_node.node import RaftNode
from swarmsim.manager.raft_node.ready import ReadyLoop
from swarmsim.manager.raft_node.state import MemberState
from swarmsim.node.body import SwarmNode
from swarmsim.node.supervisor import Supervisor
from swarmsim.runner.run import collecting_seldom
from swarmsim.sim.links import Link
from tests.slips import Slip

NEUTRAL = swarmsim.load(Path(__file__).with_name("neutral.yaml"))
RUNS = 2_000
#: Nothing goes wrong without these rules.
HARMLESS = (*NOT_SHOWN, "jobs-outlive-leadership", "unlevelled-batches")

_HANGS_UP = "self.host.network.reset_connections(self.host.name, out.cause)"
_SAME_LIFE = "if life == self._manager_life:\n        self._awaits_role"
_HEARD = "id in self._heard and self.now - self._heard[id]"
_ASKS = "self._certificate(identity.node_id, "

MUTANTS: dict[str, tuple[Slip, ...]] = {
    "connections-outlive-their-manager": (Slip(SwarmNode, "halt_manager", _HANGS_UP, "return"),),
    "certificate-awaited-from-a-dead-manager": (
        Slip(Supervisor, "_renewed", f"{_ASKS}manager,", f"{_ASKS}identity.managers[0],"),
        Slip(Supervisor, "_certificate", "self._other_than(manager, out)", "manager"),
    ),
    "demoted-manager-starts-again": (
        Slip(Supervisor, "_manager_ended", _SAME_LIFE, "if True:\n        self._awaits_role"),
    ),
    "demotion-missed-while-joining": (Slip(Supervisor, "_join_raft", "if life != self._manager_life:", "if False:"),),
    "unheard-manager-counts-as-reachable": (
        Slip(MemberState, "is_active", _HEARD, "self.now - self._heard.get(id, self.now)"),
    ),
    "closed-session-registers": (Slip(Agent, "_connect", "return  # this session", "pass  # this session"),),
    "own-address-keeps-its-weight": (Slip(Agent, "_observe_failure", "and not local", "and manager != self.host"),),
    "replaced-session-sleeps-on": (Slip(Dispatcher, "_rouse", "if session.dozing:", "if False:"),),
    "network-left-without-tombstones": (
        Slip(network_db, "_bury", "interval), out)", "interval), out); del state.db.rows[event.network][event.key]"),
        Slip(network_db, "leave_network", "    db.network_clock += 1", "    rows.clear(); db.network_clock += 1"),
    ),
    "member-that-caught-up-is-blamed": (
        Slip(RaftSafety, "_membership_changed", " and e.index > self._member(e.node).ahead", ""),
    ),
    "vote-for-a-newcomer-is-forgotten": (
        Slip(RaftNode, "_candidate", ' or self.group.removed.get(id) or "".join(joined[-1:])', ""),
    ),
    "manager-goes-on-with-a-full-disk": (
        Slip(
            ReadyLoop, "_flush", "except DiskFull as error:", "except DiskFull:\n        pass\n    except () as error:"
        ),
    ),
    "update-demanded-on-a-paused-node": (Slip(ConvergenceWatch, "_why_not", "self._is_paused(slot.key)", "False"),),
    "assignments-lost-in-a-short-cut": (Slip(Link, "stall", "if pushed else", "if False else"),),
}


class Found(NamedTuple):
    find: Find
    small: swarmsim.Scenario


def found(name: str, seeds: Iterable[int]) -> Found | None:
    """The first of these seeds that shows the mutant or the lost rule, and ends well without it."""
    base = NEUTRAL if name in MUTANTS else NEUTRAL.but(without=[name])
    with pytest.MonkeyPatch.context() as patch, collecting_seldom():
        for slip in MUTANTS.get(name, ()):
            slip.plant(patch)
        finds = (one for seed in seeds if (one := look(base.words, base.file, seed)).wrong)
        find = next(finds, None)
        if find is None:
            return None
        _, words = smallest(base, chain([find], (one for one in finds if one.cause == find.cause)))
        small = swarmsim.Scenario.of_words(words, base.file)
        assert not swarmsim.run(small).passed, f"the file of {find} does not show it"
    assert not look(NEUTRAL.words, NEUTRAL.file, find.seed).wrong, f"{find} is found without {name}, too"
    return Found(find, small)


def row(name: str) -> str:
    """Runs, entries and nodes that are left, and what was seen."""
    one = found(name, range(1, RUNS + 1))
    if one is None:
        return f"| `{name}` | not in {RUNS:,} | | | |"
    return (
        f"| `{name}` | {one.find.seed:,} | {len(one.small.timeline)} | {len(one.small.hosts)} | {one.find.wrong[0]} |"
    )


if __name__ == "__main__":
    for wanted in sys.argv[1:] or [*(rule for rule in RULES if rule not in HARMLESS), *MUTANTS]:
        print(row(wanted), flush=True)
