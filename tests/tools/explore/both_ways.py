"""Skipped heartbeats change nothing: drawn scenarios end alike whether healthy ticks, heartbeats and probes are sent.

    python -m tests.tools.explore.both_ways 1..5000 2

runs the scenarios of these numbers (`draw`) in two processes, with `probes: lazy`, the default, and `probes: exact`.
Each run must end well by itself (`violation_texts`), and both in the same way (`End`). What chance decides may differ:
who leads, which of several equal nodes a replica is on, which of two commands given at once comes first. Where the ends
differ, the exact way is run under other seeds, too: an end that chance gives there is allowed here.
"""

from __future__ import annotations

import sys
from typing import NamedTuple

from swarmsim.analysis.invariants import violation_texts
from swarmsim.analysis.invariants.end_conditions import tasks_in_transition
from swarmsim.api.states import Availability, NodeRole, NodeState, TaskState
from swarmsim.bugs import describe_bug
from swarmsim.runner.batch.processes import worker_pool
from swarmsim.runner.batch.time_limit import limit_cpu_time
from swarmsim.runner.run import Result, run
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.writer import as_file
from swarmsim.tools.explore.generators.generate import generate_scenario
from swarmsim.tools.explore.generators.setup import YamlDict
from swarmsim.tools.explore.search import run_with_invariants

#: Other seeds under which the exact way may show that an end is chance's.
CHANCES = 12


class End(NamedTuple):
    """How a swarm is when all has healed, without what chance decides."""

    nodes: tuple[tuple[str, NodeRole, NodeRole, NodeState, Availability], ...]
    members: tuple[str, ...]  # of the Raft group
    tasks: tuple[tuple[str, str, str], ...]  # service, slot or node, and where what is wanted there stands, or goes
    leads: bool


def end_of(result: Result) -> End:
    cluster, leader = result.cluster, result.cluster.leader()
    if leader is None:
        return End((), (), (), leads=False)
    store = cluster.store()
    nodes = store.nodes.values()
    names = {node.id: node.hostname for node in nodes}
    raft = cluster.nodes[leader].raft
    assert raft is not None, "a leader without a Raft member"
    moving = tasks_in_transition(result)
    wanted = [task for task in store.tasks.values() if task.desired_state <= TaskState.RUNNING]
    states = {task.id: TaskState.RUNNING if task.id in moving else task.state for task in wanted}
    return End(
        tuple(sorted((n.hostname, n.role, n.spec.desired_role, n.status.state, n.spec.availability) for n in nodes)),
        tuple(sorted(raft.members())),
        tuple(sorted({(t.service_name, str(t.slot or names.get(t.node_id, "")), states[t.id].name) for t in wanted})),
        leads=True,
    )


def judge(number: int) -> list[str]:
    """What is wrong with the scenario of that number; empty where all is well."""
    words = generate_scenario(number)
    lazy, exact = (Scenario.from_data(_with(words, probes), f"drawn-{number}") for probes in ("lazy", "exact"))
    found, ends = [], []
    for scenario in (lazy, exact):
        try:
            with limit_cpu_time():
                result = run_with_invariants(scenario, number)
            found += [f"{scenario.cluster.probes}: {text}" for text in violation_texts(result)]
            ends.append(end_of(result))
        except Exception as error:
            return [*found, f"{scenario.cluster.probes}: a bug in swarmsim: {describe_bug(error)}"]
    if not found and ends[0] != ends[1] and not _by_chance(exact, ends[0]):
        found.append(f"the ends differ: {_difference(*ends)}")
    return found


def _with(words: YamlDict, probes: str) -> YamlDict:
    return {**words, "cluster": {**words["cluster"], "probes": probes}}


def _by_chance(exact: Scenario, end: End) -> bool:
    return any(end_of(run(exact, seed)) == end for seed in range(1, CHANCES + 1))


def _difference(lazy: End, exact: End) -> str:
    pairs = zip(End._fields, lazy, exact, strict=True)
    return "; ".join(f"{name} {a} skipped, {b} exact" for name, a, b in pairs if a != b)


def main(numbers: str, jobs: int = 1) -> int:
    """Tell each scenario that does not end well, with its words; the exit code."""
    first, _, last = numbers.partition("..")
    wanted = range(int(first), int(last or first) + 1)
    bad = 0
    with worker_pool(jobs) as pool:
        for number, found in zip(wanted, pool.map(judge, wanted, chunksize=5), strict=True):
            if found:
                bad += 1
                print(as_file(generate_scenario(number), [str(number), *(f"  {text}" for text in found)]), flush=True)
    print(f"{len(wanted)} scenarios, {bad} did not end well")
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 1))
