"""Compares the simulator with recordings of real runs: `python -m tests.real.agreement [SCENARIO...]`.

The real runs of a scenario `NAME.yaml` are in the same folder, as `NAME.1.json`, `NAME.2.json` and so on.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median, quantiles

from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import load
from .recording import ABSENT, NONE, Recording, is_down, simulated, with_client

RECORDINGS = Path(__file__).with_name("recordings")
SEEDS = range(1, 31)
#: Seconds by which the simulated range is widened at each end.
TOLERANCE = 2.0
#: Shorter outages are ignored, because the managers are polled only twice a second.
MIN_DURATION = 1.0
#: The first entry begins within this many seconds. Both sides are then measured for the rest of the duration.
LATEST_START = 20
KINDS = ("no leader", "marked down", "nodes settled", "tasks settled", "degraded for the client", "down for the client")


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
        subjects = f"{service}: answering", f"{service}: replicas"
        measured["tasks settled", service] = recording.series[f"{service}: running"][-1][0] - start
        measured["degraded for the client", service] = recording.time_while(start, end, _is_degraded, *subjects)
        measured["down for the client", service] = recording.time_while(start, end, is_down, *subjects)
    return {key: seconds for key, seconds in measured.items() if seconds >= MIN_DURATION}


def _is_degraded(answering: str, replicas: str) -> bool:
    return replicas not in ("global", ABSENT) and 0 < int(answering) < int(replicas)


@dataclass(frozen=True)
class Duration:
    """A real duration and the range of the simulated durations. The value 0 means "did not happen"."""

    run: str
    kind: str
    subject: str
    real: float
    low: float
    high: float

    @property
    def is_within(self) -> bool:
        return self.low - TOLERANCE <= self.real <= self.high + TOLERANCE


@dataclass(frozen=True)
class Agreement:
    run: str
    engine: str
    differences: dict[str, tuple[str | None, str | None]]  # real and simulated end state, of the closest seed
    durations: list[Duration]


def end_differences(real: Recording, model: Recording) -> dict[str, tuple[str | None, str | None]]:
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
        judged.append(Duration(name, *key, observed.get(key, 0), min(values), max(values)))
    return Agreement(name, real.engine, min((end_differences(real, model) for model in models), key=len), judged)


def real_runs(file: Path) -> dict[str, Recording]:
    paths = sorted(file.parent.glob(f"{file.stem}.*.json"))
    return {path.stem: Recording.from_json(path.read_text(encoding="utf-8")) for path in paths}


def simulated_runs(scenario: Scenario) -> Iterator[Recording]:
    scenario = with_client(scenario)
    return (simulated(run(scenario, seed=seed)) for seed in SEEDS)


def agreements(files: Iterable[Path]) -> Iterator[Agreement]:
    for file in files:
        if runs := real_runs(file):
            models = list(simulated_runs(load(file)))
            yield from (judge(name, real, models) for name, real in runs.items())


def table(results: Sequence[Agreement]) -> str:
    """Format the agreement table for docs/fidelity.md."""
    all_durations = [duration for result in results for duration in result.durations]
    lines = [
        "| what | agrees | real: median, max | simulated: median, max | range width: median, 90th percentile |",
        "|---|---|---|---|---|",
        f"| end state | {sum(not result.differences for result in results)} of {len(results)} | | | |",
    ]
    for kind in (*KINDS, "all durations"):
        group = [item for item in all_durations if kind in (item.kind, "all durations")]
        if len(group) < 2:
            continue
        agreeing, real = sum(item.is_within for item in group), [item.real for item in group]
        widths = [item.high - item.low for item in group]
        pairs = (
            (median(real), max(real)),
            (median((item.low + item.high) / 2 for item in group), max(item.high for item in group)),
            (median(widths), quantiles(widths, n=10, method="inclusive")[-1]),
        )
        cells = " | ".join(f"{first:.0f} s, {second:.0f} s" for first, second in pairs)
        lines.append(f"| {kind} | {agreeing} of {len(group)} ({agreeing / len(group):.0%}) | {cells} |")
    return "\n".join(lines) + "\n"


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
    print(*(line for result in results for line in misses(result)), table(results), sep="\n", end="")


if __name__ == "__main__":
    main()
