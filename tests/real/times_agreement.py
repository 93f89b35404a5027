"""Scores the times that `plan` and `survive` predict from a dump against the recordings of `times.py`.

    python -m tests.real.times_agreement [--summary] [--assumed] [FILE]

It needs no Docker. It runs swarmsim as a command in a temporary folder, so `PYTHONPATH` can select another release.

The printed time of a service is its time down or, if that is 0, its time degraded. It is compared with the real time of
the same kind, and so is the length of a deploy. A real time for which nothing is printed is a miss.
"""

import argparse
import gzip
import json
import math
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

RECORDINGS = Path(__file__).with_name("times.json.gz")
#: The values of `--max-downtime` that are tried, in seconds.
LIMITS = (5, 10, 20, 30, 45, 60, 90)
#: A shorter real time, in seconds, need not be predicted. One late answer to the client is enough to cause it.
NOISE = 1.0
#: The starting points of a plan with measured times, and of one with assumed times.
FROM_DUMP, FROM_FILE = ("--from", "dump.json"), ("--from", "old.yml", "--managers", "1", "--workers", "2")

#: Runs swarmsim with these arguments in a folder.
Runner = Callable[[Path, Sequence[str]], subprocess.CompletedProcess[str]]


class Time(NamedTuple):
    stack: str
    #: Such as `api down` or `duration`.
    what: str
    real: float
    #: None if nothing was printed, and infinite if the service was predicted not to recover.
    predicted: float | None

    @property
    def agrees(self) -> bool:
        return self.predicted is not None and abs(self.predicted - self.real) <= max(3, 0.2 * self.real)


class Limit(NamedTuple):
    """The result of `plan --max-downtime` with a limit that the real deploy exceeded."""

    stack: str
    seconds: int
    passed: bool
    verdict: str


class Score(NamedTuple):
    times: list[Time]
    limits: list[Limit]


def load(path: Path = RECORDINGS) -> dict[str, Any]:
    recordings: dict[str, Any] = json.loads(gzip.decompress(path.read_bytes()))
    return recordings


def save(path: Path, recordings: dict[str, Any]) -> None:
    path.write_bytes(gzip.compress(json.dumps(dict(sorted(recordings.items()))).encode(), mtime=0))


def write_files(recording: Any, folder: Path) -> None:
    """Write `old.yml`, `new.yml` and `dump.json`."""
    for name, text in recording["files"].items():
        (folder / name).write_text(text)
    (folder / "dump.json").write_text("".join(f"{json.dumps(output)}\n" for output in recording["dump"]))


def in_subprocess(folder: Path, arguments: Sequence[str]) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "swarmsim", *arguments]
    return subprocess.run(command, cwd=folder, capture_output=True, encoding="utf-8", check=False)


def _swarmsim(run: Runner, folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    process = run(folder, arguments)
    if process.returncode not in (0, 1) or "Traceback" in process.stderr:
        raise RuntimeError(f"`swarmsim {' '.join(arguments)}` gave no verdict:\n{process.stdout}{process.stderr}")
    return process


def service_times(stack: str, service: str, real: Any, predicted: Any) -> Iterator[Time]:
    """Yield the printed time of a service, and the real time that should have been printed if it is missing."""
    printed = next((kind for kind in ("down", "degraded") if predicted.get(kind, 0) != 0), None)
    if printed:
        seconds = math.inf if predicted[printed] is None else predicted[printed]
        yield Time(stack, f"{service} {printed}", real[printed], seconds)
    expected = next((kind for kind in ("down", "degraded") if real[kind] >= NOISE), None)
    if expected and printed not in (expected, "down"):
        yield Time(stack, f"{service} {expected}", real[expected], None)


def _score_deploy(name: str, recording: Any, run: Runner, folder: Path, start: Sequence[str] = FROM_DUMP) -> Score:
    plan = ("plan", "new.yml", *start, "--stack", recording["stack"], "--resolve-image", "never")
    _swarmsim(run, folder, *plan, "--json", "plan.json")
    report = json.loads((folder / "plan.json").read_text(encoding="utf-8"))
    times = [Time(name, "duration", recording["duration"], report["duration"])]
    for service, real in recording["services"].items():
        times += service_times(name, service, real, report["services"][service])
    longest = max(real["down"] for real in recording["services"].values())
    limits = []
    for seconds in LIMITS:
        if seconds < longest:  # no other limit can pass wrongly
            process = _swarmsim(run, folder, *plan, "--max-downtime", f"{seconds}s")
            limits.append(Limit(name, seconds, process.returncode == 0, process.stdout.splitlines()[-1]))
    return Score(times, limits)


def _score_crash(name: str, recording: Any, run: Runner, folder: Path) -> Score:
    _swarmsim(run, folder, "import", "dump.json", "-o", "s.yaml")
    _swarmsim(run, folder, "survive", "s.yaml", "--failure", f"gone:{recording['node']}", "--json", "survive.json")
    (failure,) = json.loads((folder / "survive.json").read_text(encoding="utf-8"))["failures"]
    times: list[Time] = []
    for service, real in recording["services"].items():
        times += service_times(name, service, real, failure["services"].get(f"{recording['stack']}_{service}", {}))
    return Score(times, [])


def score(recordings: dict[str, Any], run: Runner = in_subprocess, start: Sequence[str] = FROM_DUMP) -> Score:
    total = Score([], [])
    for name, recording in recordings.items():
        with tempfile.TemporaryDirectory() as temporary:
            write_files(recording, Path(temporary))
            score_event = partial(_score_deploy, start=start) if recording["event"] == "deploy" else _score_crash
            times, limits = score_event(name, recording, run, Path(temporary))
        total.times.extend(times)
        total.limits.extend(limits)
    return total


def details(result: Score) -> Iterator[str]:
    yield f"{'stack':<12}{'time':<22}{'real':>7}{'predicted':>11}"
    for time in result.times:
        predicted = "-" if time.predicted is None else f"{time.predicted:.1f}"
        yield f"{time.stack:<12}{time.what:<22}{time.real:>7.1f}{predicted:>11}{'' if time.agrees else '  miss'}"
    for limit in result.limits:
        if limit.passed:
            yield f"{limit.stack}: --max-downtime {limit.seconds}s passes wrongly: {limit.verdict}"


def totals(result: Score) -> Iterator[str]:
    agreeing = sum(time.agrees for time in result.times)
    yield f"{agreeing} of {len(result.times)} times ({agreeing / len(result.times):.0%}) are within 20% or 3 s."
    wrong = [limit for limit in result.limits if limit.passed]
    assumed = sum("assumed" in limit.verdict for limit in wrong)
    yield (
        f"{len(wrong)} of {len(result.limits)} exceeded limits pass wrongly: "
        f'{len(wrong) - assumed} in silence, and {assumed} with "assumed" in the verdict.'
    )


def _swarmsim_folder() -> str:
    """Return the folder from which the commands import swarmsim."""
    with tempfile.TemporaryDirectory() as temporary:
        command = [sys.executable, "-c", "import swarmsim; print(*swarmsim.__path__)"]
        return subprocess.check_output(command, cwd=temporary, text=True).strip()


def main(arguments: Sequence[str]) -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.real.times_agreement", description="Score the recordings.")
    parser.add_argument("file", nargs="?", type=Path, default=RECORDINGS, help="the recordings of tests.real.times")
    parser.add_argument("--summary", action="store_true", help="print only the totals, and none of the real times")
    parser.add_argument("--assumed", action="store_true", help="plan the deploys from the old file, without a dump")
    options = parser.parse_args(arguments)
    print(f"Scoring {_swarmsim_folder()}", flush=True)
    recordings = {
        name: own for name, own in load(options.file).items() if own["event"] == "deploy" or not options.assumed
    }
    result = score(recordings, start=FROM_FILE if options.assumed else FROM_DUMP)
    if not options.summary:
        print(*details(result), sep="\n")
    print(*totals(result), sep="\n")


if __name__ == "__main__":
    main(sys.argv[1:])
