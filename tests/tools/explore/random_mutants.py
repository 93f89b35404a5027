"""Measures the share of random mechanical bugs that `explore` finds within seeds 1..100 of neutral.yaml.

    python -m tests.tools.explore.random_mutants --sample 1 --count 100

A mutant counts if it changes the digest of a run or makes one fail. Scenarios are generated once, without the mutant.
Results are cached until the source changes, so an interrupted measurement continues where it stopped.

A mutant negates a condition, drops a statement or shifts a bound in the orchestrators, scheduler, allocator, dispatcher
or agent. Of 100, the search finds 86 in a sample that was used for tuning, and 82 in a fresh one. Most survivors change
only an explanation or a tie. Others delay a volume, leave stale labels in the scheduler, or break the plugin filter,
which the invariants share with the scheduler.
"""

import argparse
import importlib
import os
import pickle
import tempfile
import time
import traceback
from collections import Counter
from collections.abc import Callable
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Any, NamedTuple

import swarmsim
from swarmsim.runner.batch.time_limit import limit_cpu_time
from swarmsim.tools.explore.search import scenario_for_seed
from .mutations import Mutation, apply, count_hits, mutations_of

ROOT = Path(swarmsim.__file__).parent
NEUTRAL = Path(__file__).with_name("neutral.yaml")
PACKAGES = ("manager/orchestrator", "manager/scheduler", "manager/allocator", "manager/dispatcher", "agent")
SEEDS = range(1, 101)
VIOLATION, CRASH, ENDLESS, SURVIVED = COUNTED = "violation", "crash", "endless", "survived"
UNCHANGED, UNREACHED = "unchanged", "unreached"


class Baseline(NamedTuple):
    """A generated scenario, and its run without a mutant."""

    data: dict[str, Any]
    digest: str
    seconds: float
    cost: int  # an estimate of the time that is the same on every machine
    hits: Counter[str]  # by the id of a mutation


def run(data: dict[str, Any], gossip: bool = False) -> swarmsim.Result:
    scenario = swarmsim.Scenario.from_data(data, str(NEUTRAL)).copy_with(by_invariants=True)
    return swarmsim.run(scenario, data["seed"], gossip=gossip)


def record_baselines(mutations: list[Mutation]) -> list[tuple[Any, ...]]:
    base, hits, baselines = swarmsim.load(NEUTRAL), count_hits(mutations), []
    for seed in SEEDS:
        data = scenario_for_seed(seed, base)
        if data["cluster"].get("only"):
            continue
        hits.clear()
        start = time.process_time()
        result = run(data)
        if result.judgement.violations:
            print(f"seed {seed} is left out, because it fails without a mutant", flush=True)
            continue
        cost = len(result.trace.events) + result.trace.events[-1].at // 3_000_000
        baselines.append((data, result.digest, time.process_time() - start, cost, hits.copy()))
    return baselines


def try_mutant(mutation: Mutation, baselines: list[Baseline], patience: int) -> tuple[str, str]:
    """Return the outcome and its details. Cheap runs that often reach the mutation go first."""
    reaching = [baseline for baseline in baselines if baseline.hits[mutation.id]]
    if not reaching:
        return UNREACHED, ""
    reaching.sort(key=lambda baseline: baseline.cost / baseline.hits[mutation.id])
    apply(mutation)
    changed = []
    for tried, baseline in enumerate(reaching, 1):
        seed = baseline.data["seed"]
        try:
            with limit_cpu_time(2 + 5 * baseline.seconds):
                result = run(baseline.data, gossip="bind" in str(mutation))  # service bindings only affect gossip
                if result.judgement.violations:
                    return VIOLATION, f"seed {seed}: {result.judgement.violations[0].kind}"
        except Exception as error:
            origin = error.__cause__ or error
            return ENDLESS if isinstance(origin, TimeoutError) else CRASH, f"seed {seed}: {type(origin).__name__}"
        if len(changed) < 3 and result.digest != baseline.digest:
            changed.append(seed)
        if tried == patience and not changed:
            break
    return (SURVIVED, f"changes seeds {changed}") if changed else (UNCHANGED, "")


def in_child(file: Path, compute: Callable[[], object]) -> Any:
    """Return the result that is cached in the file. If there is none, compute it in a child process."""
    if not file.exists():
        if (child := os.fork()) == 0:
            try:
                file.write_bytes(pickle.dumps(compute()))
            except Exception:
                traceback.print_exc()
            finally:
                os._exit(0)
        os.waitpid(child, 0)
    return pickle.loads(file.read_bytes())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ids", nargs="*", help="try these mutants instead of a sample")
    parser.add_argument("--sample", type=int, default=1, help="the seed of the sample")
    parser.add_argument("--count", type=int, default=100, help="how many mutants must change behavior")
    parser.add_argument("--patience", type=int, default=10, help="skip a mutant after this many equal runs; 0: never")
    parser.add_argument("--cache", type=Path, help="a directory for results that is kept even if the source changes")
    args = parser.parse_args()

    source = sha256(b"".join(path.read_bytes() for path in [NEUTRAL, *sorted(ROOT.rglob("*.py"))])).hexdigest()[:12]
    cache = args.cache or Path(tempfile.gettempdir(), f"swarmsim-mutants-{source}")
    cache.mkdir(mode=0o700, parents=True, exist_ok=True)
    paths = [path for package in PACKAGES for path in sorted((ROOT / "swarm" / package).glob("[!_]*.py"))]
    for path in paths:
        importlib.import_module(".".join(path.relative_to(ROOT.parent).with_suffix("").parts))
    mutations = [mutation for path in paths for mutation in mutations_of(path)]
    mutations.sort(key=lambda mutation: sha256(f"{args.sample} {mutation.id}".encode()).digest())
    baselines = [Baseline(*row) for row in in_child(cache / "baselines", partial(record_baselines, mutations))]
    # This also imports what the children need.
    assert run(baselines[0].data).digest == baselines[0].digest, "counting the hits changed a run"

    counts: Counter[str] = Counter()
    total = 0
    for mutation in mutations:
        if total < args.count and (not args.ids or mutation.id in args.ids):
            work = partial(try_mutant, mutation, baselines, args.patience)
            outcome, details = in_child(cache / f"{mutation.id}-{args.patience}", work)
            counts[outcome] += 1
            total += outcome in COUNTED
            print(f"{mutation.id} {outcome:9} {mutation} {details}", flush=True)
    print(" · ".join(f"{outcome} {counts[outcome]}" for outcome in (*COUNTED, UNCHANGED, UNREACHED)))
    print(f"found {total - counts[SURVIVED]} of {total} in {sum(os.times()[:4]):.0f} CPU seconds")


if __name__ == "__main__":
    main()
