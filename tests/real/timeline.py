"""Runs a scenario on the real swarm in real time, with one thread for each entry and for each observed host."""

from __future__ import annotations

import subprocess
import sys
import threading
from collections import defaultdict
from collections.abc import Callable
from copy import deepcopy
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any

from swarmsim.runner.targets import NoMatch, resolve_nodes
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.resolved import TimelineEntry
from swarmsim.scenario.time_refs import STEADY
from swarmsim.world.sim import rng
from .engine import LabError, RequestFailed
from .lab import Host, Lab
from .observer import PERIOD, Observer
from .probe import TIMEOUT
from .recording import Recording, begun, new_recording
from .swarm import Swarm
from .translation import CLIENT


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
            anchor = self._scenario.anchors.find(entry.at.entry).label + ".end" * entry.at.at_end
        while anchor is not None and anchor not in self._anchors:
            if self._over.wait(0.02):
                return
        if not self._sleep_until(time + self._anchors.get(anchor or "", 0)):
            return
        try:
            (self._fault if entry.is_fault else self._step)(entry, random)
        except NoMatch as reason:
            self._recording.note(entry.label, self._observer.now(), f"did not fire: {reason}")

    def _nodes(self, selector: Any, random: Random) -> tuple[str, ...]:
        names = list(self._swarm.names)
        hosts = {name: self._swarm.lab.hosts[name] for name in names}
        cluster: Any = SimpleNamespace(names=names, hosts=hosts, leader=self._observer.leader)
        return resolve_nodes(selector, cluster, random, self._targets)[0]

    def _fault(self, entry: TimelineEntry, random: Random) -> None:
        fault: Any = entry.action
        swarm, label, is_link_fault = self._swarm, entry.label, "peers" in fault.selector_fields
        nodes = self._targets[label] = self._nodes(entry.targets[entry.verb], random)
        others = self._nodes(entry.targets["peers"], random) if entry.targets.get("peers") else swarm.names
        peers = [name for name in others if name not in nodes]
        if is_link_fault and not peers:
            raise NoMatch("no node is on the other side")
        self._reach(label, label, begun(nodes))
        if is_link_fault:
            swarm.disturb(label, nodes, peers, fault.direction, getattr(fault, "share", 1))
        else:
            swarm.hold(entry.verb, nodes, +1)
        if entry.duration_range is not None and self._sleep_until(
            self._anchors[label] + _pick_time(random, *entry.duration_range)
        ):
            self._reach(f"{label}.end", label, "ends")
            if is_link_fault:
                swarm.set_rules(label, [])
            else:
                swarm.hold(entry.verb, nodes, -1)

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
