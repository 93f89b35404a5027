"""Runs a scenario on the real swarm in real time, with one thread for each entry and for each observed host."""

import subprocess
import sys
import threading
from collections import defaultdict
from collections.abc import Callable, Sequence
from copy import deepcopy
from functools import partial
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any

from swarmsim.runner.targets import NoMatch, resolve_nodes, resolve_tasks
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.time_refs import STEADY
from swarmsim.scenario.loader import Scenario
from swarmsim.world.sim import rng
from .engine import LabError, RequestFailed
from .lab import Host, Lab
from .observer import PERIOD, Observer
from .probe import TIMEOUT
from .recording import Recording, begun, new_recording
from .swarm import LinkFault, Swarm
from .translation import CLIENT, sides


def run_real(lab: Lab, scenario: Scenario) -> Recording:
    swarm = Swarm(lab, scenario)
    namespace = swarm.form()
    client = lab.hosts[CLIENT]
    recording = new_recording(f"Docker {client.engine.get('/version')['Version']}", scenario)
    command = ["nsenter", f"--net={namespace}", sys.executable, "-I", Path(__file__).with_name("probe.py")]
    probe = client.spawn(*command, *scenario.services, stdout=subprocess.PIPE)
    return Timeline(swarm, recording).run(probe)


def _pick_time(random: Random, low: int, high: int) -> float:
    """Pick a time in seconds. As in the simulator, a fixed time uses no random number, so both sides pick the same."""
    return (low if low == high else random.randint(low, high)) / 1e6


class Timeline:
    def __init__(self, swarm: Swarm, recording: Recording) -> None:
        self._swarm, self._scenario, self._recording = swarm, swarm.scenario, recording
        self._observer = Observer(recording, swarm.scenario.known.names, list(swarm.scenario.services))
        self._anchors: dict[str, float] = {}  # the times of `steady` and of each entry's start and end
        self._targets: dict[str, tuple[str, ...]] = {}
        self._rounds: dict[str, list[tuple[float, int]]] = defaultdict(list)  # the client's results, by service
        self._over = threading.Event()
        self._errors: list[Exception] = []

    def run(self, probe: subprocess.Popen[str]) -> Recording:
        scenario, observer, hosts = self._scenario, self._observer, self._swarm.lab.hosts
        try:
            self._start(self._listen, probe)
            for name in scenario.known.names:
                observer.poll(hosts[name])
                self._start(self._observe, hosts[name])
            first = [name for name in scenario.services if name not in scenario.deferred_services]
            for name in first:
                self._swarm.create(name, self._swarm.names[0])
            self._start(self._await_steady, set(first))
            for entry in scenario.timeline:
                self._start(self._play, entry)
            self._sleep_until(self._recording.duration)
            recording = deepcopy(self._recording)
            self._sleep_until(recording.duration + TIMEOUT)  # for the client's last rounds
        finally:
            self._over.set()
        if self._errors:
            raise self._errors[0]
        for name in scenario.services:
            if not self._rounds[name]:
                raise LabError(f"the probing client reported nothing about {name}")
            for at, count in sorted(self._rounds[name]):
                recording.put(f"{name}: answering", at, count)
        for entry in scenario.timeline:
            if entry.label not in recording.entries:
                recording.note(entry.label, recording.duration, "did not fire")
        return recording

    def _start(self, action: Callable[[Any], None], argument: object) -> None:
        """Run the action in a new thread. An error in any thread ends the run."""

        def guarded() -> None:
            try:
                action(argument)
            except Exception as error:
                if not self._over.is_set():
                    self._errors.append(error)
                    self._over.set()

        threading.Thread(target=guarded, daemon=True).start()

    def _sleep_until(self, time: float) -> bool:
        """Sleep, and return False if the run is over."""
        return not self._over.wait(max(0, time - self._observer.now()))

    def _listen(self, probe: subprocess.Popen[str]) -> None:
        for line in probe.stdout or ():
            at, service, count = line.split()
            self._rounds[service].append((self._observer.since_start(float(at)), int(count)))
        raise LabError(f"the probing client ended: {self._swarm.lab.hosts[CLIENT].last_lines()}")

    def _observe(self, host: Host) -> None:
        while not self._over.wait(PERIOD):
            self._observer.poll(host)
            warning = f"the engine of {host.name} exited by itself; unlike systemd, the lab does not restart it"
            if host.has_crashed and warning not in self._recording.warnings:
                self._recording.warnings.append(warning)

    def _await_steady(self, services: set[str]) -> None:
        while not services <= self._observer.converged:
            if self._over.wait(0.05):
                return
        self._reach(STEADY, STEADY, "reached")

    def _reach(self, anchor: str, label: str, text: str) -> None:
        self._anchors[anchor] = self._observer.now()
        self._recording.note(label, self._anchors[anchor], text)

    def _play(self, entry: TimelineEntry) -> None:
        random = rng.stream(self._scenario.seed, "entry", entry.stream)
        time, anchor = _pick_time(random, entry.at.low, entry.at.high), entry.at.anchor
        if entry.at.entry is not None:
            anchor = self._scenario.anchors.find(str(anchor)).label + ".end" * entry.at.at_end
        while anchor is not None and anchor not in self._anchors:
            if self._over.wait(0.02):
                return
        if not self._sleep_until(time + self._anchors.get(anchor or "", 0)):
            return
        try:
            (self._fault if entry.is_fault else self._step)(entry, random)
        except NoMatch as reason:
            self._recording.note(entry.label, self._observer.now(), f"did not fire: {reason}")

    def _cluster(self) -> Any:
        """Return the parts of a simulated cluster that the product's selectors read."""
        swarm, names = self._swarm, list(self._swarm.names)
        hosts = {name: swarm.lab.hosts[name] for name in names}
        return SimpleNamespace(names=names, hosts=hosts, leader=self._observer.leader, containers=swarm.containers)

    def _nodes(self, selector: Any, random: Random) -> tuple[str, ...]:
        return resolve_nodes(selector, self._cluster(), random, self._targets)[0]

    def _fault(self, entry: TimelineEntry, random: Random) -> None:
        fault: Any = entry.action
        label, switch = entry.label, self._prepare_fault(entry, random)
        self._reach(label, label, begun(self._targets[label]))
        switch(+1)
        if fault.is_instant:
            self._anchors[f"{label}.end"] = self._anchors[label]
        elif entry.duration_range is not None and self._sleep_until(
            self._anchors[label] + _pick_time(random, *entry.duration_range)
        ):
            self._reach(f"{label}.end", label, "ends")
            switch(-1)

    def _prepare_fault(self, entry: TimelineEntry, random: Random) -> Callable[[int], None]:
        """Choose the targets, and return a function that begins (+1) or ends (-1) the fault."""
        fault: Any = entry.action
        swarm, verb, selector = self._swarm, entry.verb, entry.targets[entry.verb]
        if fault.selector_fields[verb] == "tasks":
            tasks = resolve_tasks(selector, self._cluster(), random)[0]
            self._targets[entry.label] = tuple(dict.fromkeys(node for node, _, _ in tasks))
            return partial(swarm.hang, verb, tasks)
        nodes = self._targets[entry.label] = self._nodes(selector, random)
        if "peers" in fault.selector_fields:
            return partial(swarm.disturb, entry.label, self._link_fault(entry, nodes, random))
        if verb == "fail_tasks":
            return partial(swarm.fail_tasks, fault.is_, nodes)
        if verb == "change_address":
            return lambda _: swarm.change_address(nodes)
        return partial(swarm.hold, verb, nodes)

    def _link_fault(self, entry: TimelineEntry, nodes: Sequence[str], random: Random) -> LinkFault:
        fault: Any = entry.action
        selector, everyone = entry.targets.get("peers"), self._swarm.names
        peers = [name for name in (self._nodes(selector, random) if selector else everyone) if name not in nodes]
        if not peers:
            raise NoMatch("no node is on the other side")
        loss, port = getattr(fault, "share", 1), str(getattr(fault, "port", None) or "")
        if port and not selector:
            peers.append(CLIENT)  # a firewall on the nodes also keeps the client's node out
        elif loss == 1 and not port:
            nodes, peers = sides(nodes, peers, everyone)
        return LinkFault(nodes, peers, fault.direction, loss, port)

    def _step(self, entry: TimelineEntry, random: Random) -> None:
        swarm, label = self._swarm, entry.label
        kind, target = entry.action.selector_fields[entry.verb], entry.targets[entry.verb]
        nodes = () if kind == "service" else target.names if kind == "host" else self._nodes(target, random)
        self._targets[label] = nodes
        managers = (name for name in swarm.names if name in self._observer.managers and swarm.lab.hosts[name].up)
        via = entry.via or next(managers, "")
        self._reach(label, label, begun(nodes))
        try:
            if not via and entry.verb != "leave":
                raise RequestFailed("no manager is up")
            if kind == "service":
                swarm.service_step(entry.action, target, via)
            else:
                swarm.node_step(entry.action, nodes, via)
        except RequestFailed as error:
            self._reach(f"{label}.end", label, f"fails: {error}")
        else:
            self._reach(f"{label}.end", label, "ends")
