"""Checks that generated scenarios end in the same state whether healthy heartbeats and probes are skipped or sent.

    python -m tests.tools.explore.both_ways 1..5000 2

runs the scenarios with these numbers in two processes, with `probes: lazy` (the default) and with `probes: exact`.
Neither run may have violations, and both must reach the same `EndState`. Random outcomes may differ, such as the
leader, the choice among equal nodes, and the order of simultaneous commands. If the end states differ, the exact run is
repeated with other seeds, and any end state that it reaches is allowed.
"""

import sys
from typing import NamedTuple

from swarmsim.analysis.invariants.end_conditions import tasks_in_transition
from swarmsim.api.states import Availability, NodeRole, NodeState, TaskState
from swarmsim.bugs import describe_bug
from swarmsim.runner.batch.processes import worker_pool
from swarmsim.runner.batch.time_limit import limit_cpu_time
from swarmsim.runner.result import Result
from swarmsim.runner.run import run
from swarmsim.scenario.files.writer import as_file
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.explore.generators.generate import generate_scenario
from swarmsim.tools.explore.generators.setup import YamlDict
from swarmsim.tools.explore.search import run_with_invariants

#: The number of other seeds with which the exact run may reach the lazy run's end state.
EXTRA_SEEDS = 12


class EndState(NamedTuple):
    """The state of a swarm after all faults have ended, without the parts that are random."""

    nodes: tuple[tuple[str, NodeRole, NodeRole, NodeState, Availability], ...]
    members: tuple[str, ...]  # of the Raft group
    tasks: tuple[tuple[str, str, str], ...]  # service, slot or node, and the state of the desired task
    has_leader: bool


def end_of(result: Result) -> EndState:
    cluster, leader = result.cluster, result.cluster.leader()
    if leader is None:
        return EndState((), (), (), has_leader=False)
    store = cluster.store()
    nodes = store.nodes.values()
    names = {node.id: node.hostname for node in nodes}
    raft = cluster.nodes[leader].raft
    assert raft is not None, "a leader without a Raft member"
    moving = tasks_in_transition(result)
    desired = [task for task in store.tasks.values() if task.desired_state <= TaskState.RUNNING]
    states = {task.id: TaskState.RUNNING if task.id in moving else task.state for task in desired}
    return EndState(
        tuple(sorted((n.hostname, n.role, n.spec.desired_role, n.status.state, n.spec.availability) for n in nodes)),
        tuple(sorted(raft.members())),
        tuple(sorted({(t.service_name, str(t.slot or names.get(t.node_id, "")), states[t.id].name) for t in desired})),
        has_leader=True,
    )


def judge(number: int) -> list[str]:
    """Return the problems of the scenario with this number, if any."""
    data = generate_scenario(number)
    lazy, exact = (Scenario.from_data(_with_probes(data, probes), f"drawn-{number}") for probes in ("lazy", "exact"))
    errors, ends = [], []
    for scenario in (lazy, exact):
        try:
            with limit_cpu_time():
                result = run_with_invariants(scenario, number)
            errors += [f"{scenario.cluster.probes}: {problem.text}" for problem in result.violations]
            ends.append(end_of(result))
        except Exception as error:
            return [*errors, f"{scenario.cluster.probes}: a bug in swarmsim: {describe_bug(error)}"]
    if not errors and ends[0] != ends[1] and not _by_chance(exact, ends[0]):
        errors.append(f"the ends differ: {_difference(*ends)}")
    return errors


def _with_probes(data: YamlDict, probes: str) -> YamlDict:
    return {**data, "cluster": {**data["cluster"], "probes": probes}}


def _by_chance(exact: Scenario, end: EndState) -> bool:
    return any(end_of(run(exact, seed)) == end for seed in range(1, EXTRA_SEEDS + 1))


def _difference(lazy: EndState, exact: EndState) -> str:
    pairs = zip(EndState._fields, lazy, exact, strict=True)
    return "; ".join(f"{name} {a} skipped, {b} exact" for name, a, b in pairs if a != b)


def main(numbers: str, jobs: int = 1) -> int:
    """Print each failing scenario as YAML, and return the exit code."""
    first, _, last = numbers.partition("..")
    selected = range(int(first), int(last or first) + 1)
    bad = 0
    with worker_pool(jobs) as pool:
        for number, errors in zip(selected, pool.map(judge, selected, chunksize=5), strict=True):
            if errors:
                bad += 1
                print(as_file(generate_scenario(number), [str(number), *(f"  {text}" for text in errors)]), flush=True)
    print(f"{len(selected)} scenarios, {bad} did not end well")
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 1))
