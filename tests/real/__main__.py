"""Run a scenario on a real swarm and in the simulator, and print the two side by side."""

from __future__ import annotations

import argparse
import os
import signal
import sys
from collections.abc import Sequence
from pathlib import Path

from swarmsim.errors import SwarmsimError
from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import load
from . import packages
from .comparison import side_by_side
from .engine import LabError
from .lab import SIGNALS, Lab, check_machine
from .recording import simulated, with_lab_network
from .refusals import refusals
from .timeline import run_real

PROGRAMS = Path(__file__).resolve().parents[2] / "build/real"
#: Without a `duration`, both sides run this many seconds longer than the simulator needs.
MARGIN = 30


def runnable(scenario: Scenario) -> Scenario:
    """Return the scenario with a fixed duration. Raise `LabError` if the lab does not support all of it."""
    if not refusals(scenario) and scenario.duration is None:
        scenario = scenario.but(duration=f"{run(scenario).ended_at // 1_000_000 + MARGIN}s")
    if refused := refusals(scenario):
        raise LabError("\n  ".join([f"the lab cannot run {scenario.file}, because it does not support:", *refused]))
    return scenario


def compare(options: argparse.Namespace) -> None:
    scenario = runnable(load(options.file))
    for path in (options.record, options.logs):
        if path and path.exists():
            raise LabError(f"{path} already exists; choose another name")
    if options.record and not options.record.parent.is_dir():
        raise LabError(f"the folder {options.record.parent} does not exist")
    if options.dockerd and not (options.dockerd.is_file() and os.access(options.dockerd, os.X_OK)):
        raise LabError(f"the engine {options.dockerd} is not an executable file")
    check_machine()
    if not PROGRAMS.is_dir():
        print(f"Unpacking Debian's packages into {PROGRAMS}", file=sys.stderr)
        packages.unpack(PROGRAMS)
    model = simulated(run(with_lab_network(scenario)))
    print(f"Starting the lab. The scenario then takes {model.duration:g} s.", file=sys.stderr)
    with Lab(PROGRAMS, (options.dockerd or PROGRAMS / "usr/sbin/dockerd").absolute(), options.logs) as lab:
        real = run_real(lab, scenario)
    print(side_by_side(real, model))
    if options.record:
        with options.record.open("x", encoding="utf-8") as file:
            file.write(real.to_json())


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.real", description=__doc__)
    parser.add_argument("file", help="a scenario file")
    parser.add_argument("--dockerd", type=Path, help="the engine (default: Debian's)")
    parser.add_argument("--record", type=Path, help="a new file for the recording of the real run")
    parser.add_argument("--logs", type=Path, help="a new folder for the engines' logs")
    try:
        compare(parser.parse_args(arguments))
    except (LabError, SwarmsimError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        print("Interrupted.", file=sys.stderr)
        return 130
    return 0


if __name__ == "__main__":
    for number in SIGNALS:
        signal.signal(number, signal.default_int_handler)
    sys.exit(main(sys.argv[1:]))
