"""Records a deploy or a crash of stacks with slow containers, for `times_agreement.py` to score.

    python -m tests.real.times --dockerd PATH --jobs 6 --record tests/real/times.json.gz

Each stack in `slow_stacks/` gets its own lab, which takes up to six minutes. The stack is deployed with `${TAG}` as 1
and usually 2, and the swarm is dumped with the commands of `--from-docker`. Then the next tag is deployed, or the
worker with the most tasks loses power for good, while `probe.py` asks every service.

The client has its own paused node, because a container on another node would count in the scheduler's choices. That
node is left out of the dump, but the command of `--run` sees it. The registry answers at once, so a pull takes no time.
"""

import argparse
import json
import multiprocessing
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Sequence
from datetime import datetime
from itertools import groupby, pairwise
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import patch

from swarmsim.cli.commands.docker_cli import inspect_swarm
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.loader import Scenario
from . import packages
from .__main__ import PROGRAMS
from .deploy import Operator
from .deploy_outcome import STACK
from .engine import LabError
from .lab import SIGNALS, Lab, check_machine, wait_until
from .swarm import Swarm
from .times_agreement import load, save
from .translation import CLIENT

CLUSTER = {"managers": 1, "workers": 2}
#: Seconds between the starts of two labs. Starting the engines needs more processor time than anything later.
STAGGER = 12
#: Seconds for which every replica must have answered before the swarm counts as recovered.
_STEADY = 4


class Case(NamedTuple):
    #: The steps before the dump: `deploy`, or `reboot` of the worker with the most tasks.
    history: tuple[str, ...]
    #: The step that is to be predicted: `deploy` or `crash`.
    event: str


_TWICE = ("deploy", "deploy")
CASES = {
    "queue": Case(_TWICE, "deploy"),
    "chat": Case((*_TWICE, "reboot"), "deploy"),
    "billing": Case(_TWICE, "deploy"),
    "analytics": Case(_TWICE, "crash"),
    "mail": Case(_TWICE, "crash"),
    "builds": Case(_TWICE, "deploy"),
    "shop": Case(_TWICE, "deploy"),
    "monitoring": Case(_TWICE, "deploy"),
    "tickets": Case(_TWICE, "crash"),
    "blog": Case(_TWICE, "deploy"),
    "wiki": Case(("deploy",), "deploy"),
    "media": Case(("deploy",), "crash"),
}


class Round(NamedTuple):
    """One round of the client's requests to a service."""

    at: float
    answering: int
    desired: int

    @property
    def state(self) -> str:
        if self.answering == 0:
            return "down"
        return "degraded" if self.answering < self.desired else "up"


def summary(rounds: Sequence[Round], start: float) -> dict[str, Any]:
    """Return the longest times down and degraded from `start` on, and the rounds in which a count changed.

    As in docs/measures.md, a service that is down is not also degraded.
    """
    rounds = [each._replace(at=round(each.at - start, 2)) for each in sorted(rounds) if each.at >= start]
    longest = {"down": 0.0, "degraded": 0.0}
    periods = [next(group) for _, group in groupby(rounds, lambda each: each.state)]
    for first, following in pairwise([*periods, rounds[-1]]):
        if first.state in longest:
            longest[first.state] = max(longest[first.state], round(following.at - first.at, 2))
    changes = [next(group) for _, group in groupby(rounds, lambda each: (each.answering, each.desired))]
    return {**longest, "changes": changes}


def _without_tls_info(value: dict[str, Any]) -> dict[str, Any]:
    return {key: each for key, each in value.items() if key != "TLSInfo"}


class _Recorder:
    def __init__(self, lab: Lab, name: str, folder: Path) -> None:
        self._lab, self._folder = lab, folder
        self._template = (Path(__file__).with_name("slow_stacks") / f"{name}.yml").read_text()
        swarm = Swarm(lab, Scenario(cluster=CLUSTER))
        self._client_namespace = swarm.form()
        self._operator = Operator(swarm, folder, {})
        self._engine = self._operator.manager.engine
        #: Makes the `docker` CLI use the lab's manager, and none of the user's settings.
        self._docker_env = {"DOCKER_HOST": f"unix://{self._engine.path}", "DOCKER_CONFIG": f"{lab.folder}/client"}
        self._desired: dict[str, int] = {}  # by service
        self._rounds: dict[str, list[Round]] = {}  # by service

    def record(self, case: Case, command: str | None) -> dict[str, Any]:
        tag = 0
        for step in case.history:
            if step == "deploy":
                tag += 1
                self._write("old.yml", tag)
                self._deploy("old.yml")
            else:
                self._reboot()
        self._write("new.yml", tag + 1)
        self._start_client()
        self._await_answers()
        dump = self._dump()
        if command:
            self._run(command)
        load_before, start = os.getloadavg()[0], time.monotonic()
        outcome = self._timed_deploy() if case.event == "deploy" else self._crash()
        self._await_answers()
        return {
            "engine": self._engine.get("/version")["Version"],
            "load": [round(load_before, 1), round(os.getloadavg()[0], 1)],
            "stack": STACK,
            **case._asdict(),
            **outcome,
            "services": {
                name.removeprefix(f"{STACK}_"): summary(rounds, start) for name, rounds in sorted(self._rounds.items())
            },
            "files": {path.name: path.read_text() for path in sorted(self._folder.glob("*.yml"))},
            "dump": dump,
        }

    def _write(self, file: str, tag: int) -> None:
        (self._folder / file).write_text(self._template.replace("${TAG}", str(tag)))

    def _deploy(self, file: str) -> None:
        self._operator.docker("stack", "deploy", "--resolve-image", "never", "--compose-file", file, STACK)
        self._operator.settle()

    def _timed_deploy(self) -> dict[str, Any]:
        start = time.time()
        self._deploy("new.yml")
        updates = [service["UpdateStatus"] for service in self._engine.get("/services") if "UpdateStatus" in service]
        if any(update["State"] != "completed" for update in updates):
            raise LabError(f"an update did not complete: {updates}")
        end = max(datetime.fromisoformat(update["CompletedAt"]).timestamp() for update in updates)
        return {"duration": round(end - start, 2)}

    def _busiest_worker(self) -> str:
        tasks = Counter(task["NodeID"] for task in self._engine.get("/tasks") if task["DesiredState"] == "running")
        workers = [node for node in self._engine.get("/nodes") if node["Spec"]["Role"] == "worker"]
        counts = {node["Description"]["Hostname"]: tasks[node["ID"]] for node in workers}
        return str(max(sorted(counts.keys() - {CLIENT}), key=counts.__getitem__))

    def _reboot(self) -> None:
        host = self._lab.hosts[self._busiest_worker()]
        host.power_off()
        time.sleep(5)
        host.start_engine()
        self._operator.settle()

    def _crash(self) -> dict[str, Any]:
        name = self._busiest_worker()
        self._lab.hosts[name].power_off()
        wait_until(lambda: self._engine.get(f"/nodes/{name}")["Status"]["State"] == "down", f"{name} to be down")
        self._count_desired()
        return {"node": name}

    def _count_desired(self) -> None:
        """A global service desires one task on each active node that is not down, as in swarmsim's measure."""
        nodes = [node for node in self._engine.get("/nodes") if node["Spec"]["Availability"] == "active"]
        ready = sum(node["Status"]["State"] == "ready" for node in nodes)
        for service in self._engine.get("/services"):
            spec = service["Spec"]
            self._desired[spec["Name"]] = spec["Mode"].get("Replicated", {}).get("Replicas", ready)

    def _start_client(self) -> None:
        self._count_desired()
        self._rounds = {name: [] for name in self._desired}
        program = Path(__file__).with_name("probe.py")
        command = ["nsenter", f"--net={self._client_namespace}", sys.executable, "-I", program, *self._desired]
        probe = self._lab.hosts[CLIENT].spawn(*command, stdout=subprocess.PIPE)

        def listen() -> None:
            for line in probe.stdout or ():
                at, service, count = line.split()
                self._rounds[service].append(Round(float(at), int(count), self._desired[service]))

        threading.Thread(target=listen, daemon=True).start()

    def _await_answers(self) -> None:
        def is_steady(rounds: list[Round]) -> bool:
            since = time.monotonic() - _STEADY
            return {each.state for each in rounds if each.at > since} == {"up"} and rounds[0].at < since

        wait_until(lambda: all(map(is_steady, self._rounds.values())), "every replica to answer the client", 180)

    def _dump(self) -> list[Any]:
        """Return the output of each command of `--from-docker`, without the client's node."""
        env = packages.environment(self._lab.programs, self._lab.dockerd) | self._docker_env
        with patch.dict(os.environ, env, clear=True):
            nodes, info, *others = (json.loads(text, object_hook=_without_tls_info) for _, text in inspect_swarm())
        nodes = [node for node in nodes if node["Description"]["Hostname"] != CLIENT]
        return [nodes, info | {"Nodes": len(nodes)}, *others]

    def _run(self, command: str) -> None:
        env = [f"{name}={value}" for name, value in self._docker_env.items()]
        arguments = ["env", f"--chdir={self._folder}", *env, "sh", "-c", command]
        process = self._operator.manager.spawn(*arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        output, _ = process.communicate()
        print(f"$ {command}\n{output}The command exited with {process.returncode}.", flush=True)


class Job(NamedTuple):
    name: str
    dockerd: Path
    command: str | None
    delay: float


def record(job: Job) -> tuple[str, dict[str, Any] | None]:
    """Return a stack's name and its recording, or None after an error. A lab needs the main thread of a process."""
    time.sleep(job.delay)
    try:
        with tempfile.TemporaryDirectory() as folder, Lab(PROGRAMS, job.dockerd) as lab:
            return job.name, _Recorder(lab, job.name, Path(folder)).record(CASES[job.name], job.command)
    except (LabError, SwarmsimError) as error:
        print(f"error: {job.name}: {error}", file=sys.stderr)
        return job.name, None


def _interrupt_once(*_: object) -> None:
    """Ignore later signals. After Ctrl-C the pool also sends SIGTERM, which would stop the removal of a lab."""
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


def _handle_signals() -> None:
    for number in SIGNALS:
        signal.signal(number, _interrupt_once)


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(
        prog="python -m tests.real.times", description="Record the stacks in slow_stacks/."
    )
    parser.add_argument("stacks", nargs="*", help=f"some of {', '.join(CASES)} (default: all)")
    parser.add_argument("--dockerd", type=Path, required=True, help="the engine, 25 or newer, with its client")
    parser.add_argument("--record", type=Path, help="a .json.gz file, in which these stacks are added or replaced")
    parser.add_argument("--jobs", type=int, default=1, help="the number of labs at a time")
    parser.add_argument("--run", help="a shell command to run on the manager after the dump, next to new.yml")
    options = parser.parse_args(arguments)
    if unknown := [name for name in options.stacks if name not in CASES]:
        parser.error(f"unknown stack: {', '.join(unknown)}")
    check_machine()
    if not PROGRAMS.is_dir():
        packages.unpack(PROGRAMS)
    recordings = load(options.record) if options.record and options.record.exists() else {}
    failed = False
    jobs = [
        Job(name, options.dockerd.absolute(), options.run, index * STAGGER if index < options.jobs else 0)
        for index, name in enumerate(options.stacks or CASES)
    ]
    with multiprocessing.Pool(options.jobs, _handle_signals) as pool:
        for name, recording in pool.imap_unordered(record, jobs):
            if recording is None:
                failed = True
                continue
            print(f"{name} ended at a load of {recording['load'][-1]}.", flush=True)
            if options.record:
                recordings[name] = recording
                save(options.record, recordings)
        pool.close()
        pool.join()
    return int(failed)


if __name__ == "__main__":
    _handle_signals()
    sys.exit(main(sys.argv[1:]))
