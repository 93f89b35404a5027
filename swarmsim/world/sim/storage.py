"""The storage system behind a CSI (Container Storage Interface) plugin: its volumes and its response times.

One `CsiBackend` serves all hosts that have its plugin installed (`engine.storage`). It handles the calls in `api.csi`,
from both the leader and the nodes. Calls are idempotent, as CSI requires. Response times are assumed, not measured. On
a host without the plugin, every call fails.
"""

from collections.abc import Mapping
from dataclasses import field
from typing import Any

import simpy

from swarmsim.api.csi import (
    RPC_TIMEOUT,
    ControllerPublish,
    ControllerUnpublish,
    CsiError,
    DestroyVolume,
    MakeVolume,
    NodePublish,
    NodeUnpublish,
)
from swarmsim.api.objects import VolumeInfo
from swarmsim.api.records import dataclass
from swarmsim.api.specs import DurationRange, Topology
from . import rng
from .clock import fire
from .driver import Driver, EffectFailure

COMMANDS = (MakeVolume, DestroyVolume, ControllerPublish, ControllerUnpublish, NodePublish, NodeUnpublish)
DEADLINE_EXCEEDED = "rpc error: code = DeadlineExceeded desc = context deadline exceeded"


@dataclass
class CsiBackend:
    """The volumes of one CSI plugin, and the nodes on which they are published and mounted."""

    driver: str
    latency: DurationRange = (100_000, 100_000)
    #: Volume name -> the topologies from which it can be reached, if they differ from those in its spec.
    accessible: Mapping[str, tuple[Topology, ...]] = field(default_factory=dict)
    #: Type of call that fails -> its error text.
    broken: dict[type, str] = field(default_factory=dict)
    volumes: dict[str, VolumeInfo] = field(default_factory=dict)  # by the volume's name
    published: dict[tuple[str, str], None] = field(default_factory=dict)  # (volume, the driver's id of a node)
    mounted: dict[tuple[str, str], None] = field(default_factory=dict)  # (volume, host)

    def call(self, driver: Driver, command: Any, name: str) -> simpy.Event:
        """Handle a call to the plugin `name` after a random latency. A call to another plugin fails immediately.

        `driver` runs the calling state machine. It is unrelated to `self.driver`, which is this plugin's name.
        """
        env, host = driver.host.env, driver.host
        done = simpy.Event(env)
        if name != self.driver:
            return done.succeed(EffectFailure(CsiError(f"plugin {name} not found")))
        delay = rng.stream(host.seed, "storage", host.name, type(command).__name__, str(env.now)).randint(*self.latency)
        timeout = simpy.Timeout(env, min(delay, RPC_TIMEOUT))
        cause = driver.out.cause

        def answer(event: simpy.Event) -> None:
            if delay > RPC_TIMEOUT:
                fire(done, EffectFailure(CsiError(DEADLINE_EXCEEDED)), cause)
            else:
                fire(done, self._execute(command, host.name), cause)

        timeout.callbacks.append(answer)
        return done

    def _execute(self, command: Any, host: str) -> Any:
        kind = type(command)
        if kind in self.broken:
            return EffectFailure(CsiError(self.broken[kind]))
        if kind is MakeVolume:
            return self._create_volume(command)
        if kind is ControllerPublish:
            self.published[command.volume.info.volume_id, command.csi_node] = None
            return {}
        if kind is NodePublish:
            self.mounted[command.assignment.volume_id, host] = None
        elif kind is NodeUnpublish:
            self.mounted.pop((command.assignment.volume_id, host), None)
        elif kind is ControllerUnpublish:
            self.published.pop((command.volume.info.volume_id, command.csi_node), None)
        else:
            self.volumes.pop(command.volume.name, None)
        return None

    def _create_volume(self, command: MakeVolume) -> VolumeInfo:
        name = command.volume.name
        if name not in self.volumes:
            capacity = command.volume.spec.capacity_range
            size = capacity.required_bytes if capacity is not None else 0
            requirement = command.volume.spec.accessibility
            topologies = self.accessible.get(name, requirement.requisite if requirement is not None else ())
            self.volumes[name] = VolumeInfo(f"{self.driver}/{name}", size, {}, topologies)
        return self.volumes[name]


def driver_of(command: Any) -> str:
    """Return the name of the plugin that a call is addressed to."""
    name: str = command.assignment.driver if type(command) in (NodePublish, NodeUnpublish) else command.driver
    return name
