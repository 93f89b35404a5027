"""Compares the simulator with recordings of real runs: `python -m tests.real.agreement [SCENARIO...]`.

The real runs of a scenario `NAME.yaml` are in the same folder, as `NAME.1.json`, `NAME.2.json` and so on. Ours were
recorded with five labs at a time on two cores, which were idle half of the time. Both sides have an extra worker for
the client. Never tune the model on `recordings/unseen`, because the README's figures come from those scenarios.

`golden/differences.txt` lists the misses in `recordings/`. These are the known causes, by generated scenario:

- 16: after a power cut of 5 s, two nodes stay unreachable. A surviving node still gossips their old names, which
  displace the new ones. In swarmsim the newer start always wins.
- 26 and 32: routes return later than with any seed, probably because of unlucky partners in the periodic syncs. Each
  was seen once.
- 47: a manager is briefly DOWN when the quorum returns, probably because the old leader's last write is committed late.

Two more differences were seen on 28.2.2. A task that arrives while the engine is starting is rejected with "swarm is
not active", and is replaced 5 s later. A manager without a leader runs for 5 s after it is told to stop, because it
first asks for the list of nodes; in swarmsim it stops at once.
"""

import argparse
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import pairwise
from pathlib import Path
from statistics import median, quantiles

from docs.generate.markdown import table
from swarmsim.runner.gc_tuning import collect_finished_run, infrequent_gc
from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import load
from .observer import PERIOD
from .recording import ABSENT, NONE, Recording, is_down, simulated, value_at, with_client

RECORDINGS = Path(__file__).with_name("recordings")
SEEDS = range(1, 31)
#: Seconds by which the simulated range is widened at each end.
TOLERANCE = 2.0
#: Shorter outages are ignored, because the managers are polled only twice a second.
MIN_DURATION = 1.0
#: The first entry begins within this many seconds. Both sides are then measured for the rest of the duration.
LATEST_START = 20
KINDS = ("no leader", "marked down", "nodes settled", "tasks settled", "partly unreachable", "unreachable")


def end_state(recording: Recording) -> dict[str, str]:
    """Return the last value of each subject. The leader's name is omitted, because it is random after an election."""
    state = {subject: changes[-1][1] for subject, changes in recording.series.items()}
    if state["leader"] == NONE:
        # Without a leader, the nodes and tasks cannot be listed, so only the client's view remains.
        return {subject: value for subject, value in state.items() if subject.endswith(("leader", ": answering"))}
    return state | {"leader": "elected again" if len(recording.series["leader"]) > 1 else "unchanged"}


def durations(recording: Recording) -> dict[tuple[str, str], float]:
    """Return the durations in seconds, by kind and subject. Points in time are measured from the first entry."""
    start = min((notes[0][0] for label, notes in recording.entries.items() if label != "steady"), default=0)
    end = start + recording.duration - LATEST_START
    nodes = {subject: changes for subject, changes in recording.series.items() if subject.startswith("node ")}
    measured = {
        ("no leader", ""): recording.time_while(start, end, lambda leader: leader == NONE, "leader"),
        ("nodes settled", ""): max(changes[-1][0] for changes in (recording.series["leader"], *nodes.values())) - start,
    }
    for subject, changes in nodes.items():
        measured["marked down", subject] = next((at - start for at, state in changes if state.startswith("down")), 0)
    for service in recording.services:
        measured["tasks settled", service] = recording.series[f"{service}: running"][-1][0] - start
        measured |= client_times(recording, service, start, end)
    return {key: seconds for key, seconds in measured.items() if seconds >= MIN_DURATION}


def client_times(recording: Recording, service: str, start: float, end: float) -> dict[tuple[str, str], float]:
    """Return how long only some tasks answered between these times, and how long none did."""
    subjects = f"{service}: answering", f"{service}: replicas"
    outages = [(max(since, start), min(until, end)) for since, until in _outages(recording, service)]
    return {
        (kind, service): sum(recording.time_while(a, b, holds, *subjects) for a, b in outages if a < b)
        for kind, holds in (("partly unreachable", _is_degraded), ("unreachable", is_down))
    }


def _outages(recording: Recording, service: str) -> Iterator[tuple[float, float]]:
    """Yield the periods from the loss of a task until all answer. As in the product, an ordinary start is no outage."""
    since = None
    for (_, before), (at, count) in pairwise(recording.series[f"{service}: answering"]):
        replicas = value_at(recording.series[f"{service}: replicas"], at)
        if since is None and int(count) < int(before):
            since = at
        if since is not None and not (is_down(count, replicas) or _is_degraded(count, replicas)):
            yield since, at
            since = None
    if since is not None:
        yield since, recording.duration


def _is_degraded(answering: str, replicas: str) -> bool:
    return replicas not in ("global", ABSENT) and 0 < int(answering) < int(replicas)


@dataclass(frozen=True)
class Duration:
    """A real duration and the simulated durations. The value 0 means "did not happen"."""

    run: str
    kind: str
    subject: str
    real: float
    simulated: Sequence[float]

    @property
    def low(self) -> float:
        return min(self.simulated)

    @property
    def high(self) -> float:
        return max(self.simulated)

    def is_typical(self, margin: float = 0) -> bool:
        """Return whether the real value is in the simulated 10 to 90% interval, as 80% of them should be."""
        deciles = quantiles(self.simulated, n=10, method="inclusive") if len(self.simulated) > 1 else self.simulated
        return deciles[0] - margin <= self.real <= deciles[-1] + margin

    @property
    def is_within(self) -> bool:
        return self.low - TOLERANCE <= self.real <= self.high + TOLERANCE


Differences = dict[str, tuple[str | None, str | None]]  # the real and the simulated end state, by subject


@dataclass(frozen=True)
class Agreement:
    run: str
    engine: str
    differences: Differences  # of the closest seed
    durations: list[Duration]


def end_differences(real: Recording, model: Recording) -> Differences:
    actual, expected = end_state(real), end_state(model)
    return {
        key: (actual.get(key), expected.get(key)) for key in actual | expected if actual.get(key) != expected.get(key)
    }


def judge(name: str, real: Recording, models: Sequence[Recording]) -> Agreement:
    """Compare the end state, and each duration that occurred in the real run or with every seed.

    The simulated range covers only the seeds in which the duration occurred, so that it is not stretched to 0.
    """
    observed, predicted = durations(real), [durations(model) for model in models]
    judged = []
    for key in observed | {key: 0 for key in predicted[0] if all(key in times for times in predicted)}:
        values = [times[key] for times in predicted if key in times] or [0]
        judged.append(Duration(name, *key, observed.get(key, 0), values))
    return Agreement(name, real.engine, min((end_differences(real, model) for model in models), key=len), judged)


def real_runs(file: Path) -> dict[str, Recording]:
    paths = sorted(file.parent.glob(f"{file.stem}.*.json"))
    return {path.stem: Recording.from_json(path.read_text(encoding="utf-8")) for path in paths}


@cache
def _lab_scenario(file: Path) -> Scenario:
    return with_client(load(file))


@cache
def _simulated_run(file: Path, seed: int, format: int) -> Recording:
    with infrequent_gc():
        recording = simulated(run(_lab_scenario(file), seed=seed), format)
        collect_finished_run()
    return recording


def simulated_runs(file: Path, format: int = 2) -> Iterator[Recording]:
    """Yield the recording of each seed. It is simulated only once, so the caller must not change it."""
    return (_simulated_run(file, seed, format) for seed in SEEDS)


def closest_end_differences(file: Path, runs: dict[str, Recording]) -> dict[str, Differences]:
    """Return the differences between each real run and its closest seed. Stop as soon as all runs have a match."""
    closest: dict[str, Differences] = {}
    for model in simulated_runs(file):
        for name, real in runs.items():
            differences = end_differences(real, model)
            closest[name] = min(closest.get(name, differences), differences, key=len)
        if not any(closest.values()):
            break
    return closest


def agreements(files: Iterable[Path]) -> Iterator[Agreement]:
    for file in files:
        runs = real_runs(file)
        formats = {real.format for real in runs.values()}
        models = {format: list(simulated_runs(file, format)) for format in formats}
        yield from (judge(name, real, models[real.format]) for name, real in runs.items())


def scores(results: Sequence[Agreement]) -> list[tuple[str, ...]]:
    """Return the header and the rows of a table in docs/reference/agreement.md."""
    all_durations = [duration for result in results for duration in result.durations]
    rows: list[tuple[str, ...]] = [
        ("what", "agrees", "median error", "in the 10 to 90% interval", "or within 0.5 s of it", "median range"),
        ("end state", f"{sum(not result.differences for result in results)} of {len(results)}", "", "", "", ""),
    ]
    for kind in (*KINDS, "all durations"):
        if group := [item for item in all_durations if kind in (item.kind, "all durations")]:
            agreeing = sum(item.is_within for item in group)
            cells = (
                f"{agreeing} of {len(group)} ({agreeing / len(group):.0%})",
                f"{median(abs(item.real - median(item.simulated)) for item in group):.1f} s",
                *(f"{sum(item.is_typical(margin) for item in group) / len(group):.0%}" for margin in (0, PERIOD)),
                f"{median(item.high - item.low for item in group):.1f} s",
            )
            rows.append((kind, *cells))
    return rows


def misses(result: Agreement) -> Iterator[str]:
    for subject, (real, model) in result.differences.items():
        yield f"{result.run}: {subject} ends as {real}, simulated {model}"
    for miss in (duration for duration in result.durations if not duration.is_within):
        label = f"{miss.kind} {miss.subject}".strip()
        yield f"{result.run}: {label} {miss.real:.1f} s, simulated {miss.low:.1f} to {miss.high:.1f} s"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.real.agreement", description=__doc__)
    parser.add_argument("files", type=Path, nargs="*", help="scenarios with recordings beside them (default: ours)")
    results = list(agreements(parser.parse_args().files or sorted(RECORDINGS.glob("*.yaml"))))
    header, *rows = scores(results)
    print(*(line for result in results for line in misses(result)), table(header, rows), sep="\n")


if __name__ == "__main__":
    main()
