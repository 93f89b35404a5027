"""Searches for random walks that break a property when a rule is off, for `test_ablation.COUNTEREXAMPLES`.

    python -m tests.swarm.raft.find                          every rule, at most a few minutes each
    python -m tests.swarm.raft.find one-change --runs 8000   one rule, with more runs

It prints one line of that table per rule: the kind of cluster, the seed, the step at which the property broke (0 for
the recovery after the walk), and the number of runs needed. The runs are deterministic and the same for all rules.
"""

from argparse import ArgumentParser
from typing import NamedTuple

from swarmsim.errors import Panic
from swarmsim.swarm.raft import RaftError
from swarmsim.swarm.raft.ablation import RULES, node_class
from tests.swarm.raft import recovery
from tests.swarm.raft.hostile import Hostile, HostileToFive, walk
from tests.swarm.raft.safety import PROGRESS, STABILITY, Violation

STEPS = 80
RUNS = 6000


class Counterexample(NamedTuple):
    hostile: type[Hostile]
    seed: int
    step: int  # 0 if the property broke during the recovery after the walk
    breaks: str


def without(name: str, hostile: type[Hostile]) -> type[Hostile]:
    """Return a subclass of `hostile` whose servers lack the named rule."""
    return type(f"{hostile.__name__}Without[{name}]", (hostile,), {"CORE": node_class([name])})


def run(hostile: type[Hostile], seed: int, steps: int = STEPS) -> None:
    """Run a random walk and the recovery checks; raise `Violation` if a property breaks."""
    recovery.check(walk(hostile, seed, steps).world)


def outcome(name: str, hostile: type[Hostile], seed: int) -> Counterexample | None:
    """Return what a run without this rule breaks: a recovery check for a liveness rule, otherwise a safety property.

    A panic ends the run without a result, because the core stopped before the property could break. (KeyError means
    that a candidate that has removed itself won, which crashes etcd too.)
    """
    is_liveness_rule = RULES[name].breaks in (PROGRESS, STABILITY)
    try:
        (run if is_liveness_rule else walk)(without(name, hostile), seed, STEPS)
    except Violation as violation:
        return (
            Counterexample(hostile, seed, violation.step, violation.name)
            if is_liveness_rule is (violation.step == 0)
            else None
        )
    except Panic, RaftError, AssertionError, KeyError:
        pass
    return None


def find(name: str, runs: int) -> tuple[int, Counterexample | None]:
    """Alternate between three and five servers, and return the number of runs and the first counterexample."""
    for number in range(runs):
        example = outcome(name, (Hostile, HostileToFive)[number % 2], number // 2)
        if example:
            return number + 1, example
    return runs, None


def report(name: str, runs: int) -> str:
    took, example = find(name, runs)
    if example is None:
        return f"    # {name}: not found in {took} runs"
    arguments = f'{example.hostile.__name__}, {example.seed}, {example.step}, "{example.breaks}"'
    return f'    "{name}": Counterexample({arguments}),  # {took} runs'


def main() -> None:
    parser = ArgumentParser(description="Find walks that break a property without a rule.")
    parser.add_argument("rules", nargs="*", default=[], help="default: all")
    parser.add_argument("--runs", type=int, default=RUNS)
    arguments = parser.parse_args()
    for name in arguments.rules or RULES:
        print(report(name, arguments.runs), flush=True)


if __name__ == "__main__":
    main()
