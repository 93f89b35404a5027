"""Compares the times that `swarmsim sweep` prints with a real client's: `python -m tests.real.printed FOLDER`.

The folder has scenarios and their recordings, named as for `agreement.py`. That module adds the lab's client to each
scenario, and compares the end states. The times come from the unchanged file, so they are the `unreachable` and
`partly-unreachable` of `swarmsim sweep FILE --seeds 1..30 --service SERVICE`. A time counts if it occurred in the real
run or with every seed, and agrees if it is within 2 s of the range of all seeds.

The runs in `recordings/availability` were made while the processors were mostly idle, except for `vxlan-blocked.2`.
"""

import argparse
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from docs.generate.markdown import table
from swarmsim.analysis.history.metrics import METRICS
from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import load
from .agreement import (
    MIN_DURATION,
    SEEDS,
    Agreement,
    Duration,
    client_times,
    closest_end_differences,
    misses,
    real_runs,
    scores,
)
from .recording import Recording

Times = dict[tuple[str, str], float]  # by kind and service


def printed_times(scenario: Scenario, seed: int) -> Times:
    history = run(scenario, seed=seed).history
    return {
        (kind, service): METRICS[kind.replace(" ", "-")].read(history, [service]).value
        for service in scenario.services
        for kind in ("partly unreachable", "unreachable")
    }


def compared_times(name: str, real: Recording, printed: Sequence[Times]) -> Iterator[Duration]:
    for service in real.services:
        is_global = any(replicas == "global" for _, replicas in real.series[f"{service}: replicas"])
        for (kind, _), seconds in client_times(real, service, 0, real.duration).items():
            if is_global and kind == "partly unreachable":
                continue  # a recording does not say how many tasks a global service should have
            values = [times[kind, service] for times in printed]
            if max(seconds, min(values)) >= MIN_DURATION:
                yield Duration(name, kind, service, seconds, values)


def printed_agreements(files: Iterable[Path], seeds: Sequence[int] = SEEDS) -> Iterator[Agreement]:
    for file in files:
        scenario, runs = load(file), real_runs(file)
        printed = [printed_times(scenario, seed) for seed in seeds]
        ends = closest_end_differences(file, runs)
        for name, real in runs.items():
            yield Agreement(name, real.engine, ends[name], list(compared_times(name, real, printed)))


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.real.printed", description=__doc__)
    parser.add_argument("folder", type=Path, help="scenarios with recordings beside them")
    folder = parser.parse_args().folder
    files = [file for file in sorted(folder.glob("*.yaml")) if real_runs(file)]
    if not files:
        parser.error(f"{folder} has no scenario NAME.yaml with a recording such as NAME.1.json")
    results = list(printed_agreements(files))
    header, *rows = scores(results)
    print(*(line for result in results for line in misses(result)), table(header, rows), sep="\n")


if __name__ == "__main__":
    main()
