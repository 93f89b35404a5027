"""Run a scenario, or deploy a stack file, on a real swarm and in the simulator, and print the two side by side."""

import argparse
import os
import signal
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from swarmsim.errors import SwarmsimError
from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import load
from . import packages
from .comparison import side_by_side
from .deploy import Change, record
from .engine import LabError
from .lab import SIGNALS, Lab, check_machine
from .prediction import comparison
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


def new_lab(options: argparse.Namespace) -> Lab:
    """Check the options and the machine, and return a lab that has not started yet."""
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
    return Lab(PROGRAMS, (options.dockerd or PROGRAMS / "usr/sbin/dockerd").absolute(), options.logs)


def compare_deploy(options: argparse.Namespace) -> None:
    change = Change(options.old, Path(options.file), options.prune, options.run, dict(options.env))
    lab = new_lab(options)
    with tempfile.TemporaryDirectory() as temporary:
        folder = options.record or Path(temporary)
        print("Starting the lab. It waits after each deploy until the services have settled.", file=sys.stderr)
        record(lab, change, folder)
        print(comparison(folder))


def variable(text: str) -> tuple[str, str]:
    name, value = text.split("=", 1)
    return name, value


def compare(options: argparse.Namespace) -> None:
    scenario = runnable(load(options.file))
    lab = new_lab(options)
    model = simulated(run(with_lab_network(scenario)))
    print(f"Starting the lab. The scenario then takes {model.duration:g} s.", file=sys.stderr)
    with lab:
        real = run_real(lab, scenario)
    print(side_by_side(real, model))
    if options.record:
        with options.record.open("x", encoding="utf-8") as file:
            file.write(real.to_json())


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.real", description=__doc__)
    parser.add_argument("file", help="a scenario file, or with --from a stack file")
    parser.add_argument("--dockerd", type=Path, help="the engine (default: Debian's)")
    parser.add_argument("--record", type=Path, help="a new file for the recording, or with --from a new folder")
    parser.add_argument("--logs", type=Path, help="a new folder for the engines' logs")
    deploy = parser.add_argument_group("deploying a stack file")
    deploy.add_argument("--from", dest="old", type=Path, help="the stack file to deploy first")
    deploy.add_argument("--prune", action="store_true", help="pass --prune to the second deploy")
    deploy.add_argument("--run", action="append", default=[], help="the arguments of a docker command to run between")
    deploy.add_argument("--env", action="append", default=[], type=variable, help="a variable, as NAME=VALUE")
    options = parser.parse_args(arguments)
    if not options.old and (options.prune or options.run or options.env):
        parser.error("--prune, --run and --env need --from")
    try:
        (compare_deploy if options.old else compare)(options)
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
