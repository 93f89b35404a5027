"""Judge the simulator by recordings of real runs: `python -m tests.real.agreement [SCENARIO...]`.

The real runs of a scenario `NAME.yaml` are beside it, as `NAME.1.json`, `NAME.2.json` and so on.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median, quantiles

from swarmsim.runner.run import Scenario, load, run
from .recording import ABSENT, NONE, Recording, is_down, simulated, with_client

RECORDINGS = Path(__file__).with_name("recordings")
SEEDS = range(1, 31)
#: Seconds by which the simulated range is widened at each end.
TOLERANCE = 2.0
#: Shorter outages count as none, because the managers are polled twice a second.
SHORTEST = 1.0
#: The first entry is within so many seconds of the start. Both sides are then measured for the rest of the duration.
LATEST_START = 20
KINDS = ("no leader", "marked down", "nodes settled", "tasks settled", "degraded for the client", "down for the client")


def end_state(one: Recording) -> dict[str, str]:
    """The last value of everything but the leader's name, which is random once there has been an election."""
    state = {subject: changes[-1][1] for subject, changes in one.series.items()}
    if state["leader"] == NONE:
        # Nobody can report the nodes and tasks, so only the client's view is left.
        return {subject: value for subject, value in state.items() if subject.endswith(("leader", ": answering"))}
    return state | {"leader": "elected again" if len(one.series["leader"]) > 1 else "unchanged"}


def durations(one: Recording) -> dict[tuple[str, str], float]:
    """Seconds, by kind and subject. What did not happen is left out. Moments count from the first entry."""
    start = min((notes[0][0] for label, notes in one.entries.items() if label != "steady"), default=0)
    end = start + one.duration - LATEST_START
    nodes = {subject: changes for subject, changes in one.series.items() if subject.startswith("node ")}
    found = {
        ("no leader", ""): one.time_while(start, end, lambda leader: leader == NONE, "leader"),
        ("nodes settled", ""): max(changes[-1][0] for changes in (one.series["leader"], *nodes.values())) - start,
    }
    for subject, changes in nodes.items():
        found["marked down", subject] = next((at - start for at, state in changes if state.startswith("down")), 0)
    for service in one.services:
        subjects = f"{service}: answering", f"{service}: replicas"
        found["tasks settled", service] = one.series[f"{service}: running"][-1][0] - start
        found["degraded for the client", service] = one.time_while(start, end, _is_degraded, *subjects)
        found["down for the client", service] = one.time_while(start, end, is_down, *subjects)
    return {key: seconds for key, seconds in found.items() if seconds >= SHORTEST}


def _is_degraded(answering: str, replicas: str) -> bool:
    return replicas not in ("global", ABSENT) and 0 < int(answering) < int(replicas)


@dataclass(frozen=True)
class Duration:
    """A real duration and the range of the simulated ones. 0 stands for "did not happen"."""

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
    ours, theirs = end_state(real), end_state(model)
    return {key: (ours.get(key), theirs.get(key)) for key in ours | theirs if ours.get(key) != theirs.get(key)}


def judge(name: str, real: Recording, models: Sequence[Recording]) -> Agreement:
    """A duration is judged if it occurred in the real run, or with every seed.

    Its range is that of the seeds in which it occurred, so a seed without it does not stretch the range to 0.
    """
    observed, predicted = durations(real), [durations(model) for model in models]
    judged = []
    for key in observed | {key: 0 for key in predicted[0] if all(key in one for one in predicted)}:
        values = [one[key] for one in predicted if key in one] or [0]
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


def table(found: Sequence[Agreement]) -> str:
    """The table of docs/fidelity.md."""
    everything = [duration for one in found for duration in one.durations]
    lines = [
        "| what | agrees | real: median, max | simulated: median, max | range width: median, 90th percentile |",
        "|---|---|---|---|---|",
        f"| end state | {sum(not one.differences for one in found)} of {len(found)} | | | |",
    ]
    for kind in (*KINDS, "all durations"):
        some = [one for one in everything if kind in (one.kind, "all durations")]
        if len(some) < 2:
            continue
        agreeing, real = sum(one.is_within for one in some), [one.real for one in some]
        widths = [one.high - one.low for one in some]
        pairs = (
            (median(real), max(real)),
            (median((one.low + one.high) / 2 for one in some), max(one.high for one in some)),
            (median(widths), quantiles(widths, n=10, method="inclusive")[-1]),
        )
        cells = " | ".join(f"{first:.0f} s, {second:.0f} s" for first, second in pairs)
        lines.append(f"| {kind} | {agreeing} of {len(some)} ({agreeing / len(some):.0%}) | {cells} |")
    return "\n".join(lines) + "\n"


def misses(one: Agreement) -> Iterator[str]:
    for subject, (real, model) in one.differences.items():
        yield f"{one.run}: {subject} ends as {real}, simulated {model}"
    for miss in (duration for duration in one.durations if not duration.is_within):
        what = f"{miss.kind} {miss.subject}".strip()
        yield f"{one.run}: {what} {miss.real:.1f} s, simulated {miss.low:.1f} to {miss.high:.1f} s"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.real.agreement", description=__doc__)
    parser.add_argument("files", type=Path, nargs="*", help="scenarios with recordings beside them (default: ours)")
    found = list(agreements(parser.parse_args().files or sorted(RECORDINGS.glob("*.yaml"))))
    print(*(line for one in found for line in misses(one)), table(found), sep="\n", end="")


if __name__ == "__main__":
    main()
