"""Defines the commands that are sent to a storage driver (a CSI plugin on a node) with `out.execute(...)`.

They are the Container Storage Interface's calls as SwarmKit makes them (manager/csi/plugin.go, agent/csi/plugin). The
leader makes the *controller* calls through the plugin on its own host, and the agent that uses a volume makes the
*node* calls. A call fails if the driver does not respond within `RPC_TIMEOUT`. `sim.storage` simulates the drivers.
"""

from collections.abc import Mapping
from typing import NamedTuple

from .objects import Volume, VolumeInfo
from .values import Micros

RPC_TIMEOUT: Micros = 15_000_000
Secrets = tuple[tuple[str, bytes], ...]  # (the driver's key, value)


class MakeVolume(NamedTuple):
    """The CreateVolume call. Returns a `VolumeInfo`, which is the same if the volume already exists."""

    driver: str
    volume: Volume
    secrets: Secrets


class DestroyVolume(NamedTuple):
    """The DeleteVolume call. Returns None."""

    driver: str
    volume: Volume
    secrets: Secrets


class ControllerPublish(NamedTuple):
    """The ControllerPublishVolume call, which attaches a volume to a node. Returns the publish context, a mapping."""

    driver: str
    volume: Volume
    csi_node: str
    secrets: Secrets


class ControllerUnpublish(NamedTuple):
    """The ControllerUnpublishVolume call. Returns None."""

    driver: str
    volume: Volume
    csi_node: str
    secrets: Secrets


class VolumeAssignment(NamedTuple):
    """A volume as it is sent to a node (api/types.proto). `volume_id` is the driver's own id for it."""

    id: str
    volume_id: str
    driver: str
    info: VolumeInfo
    publish_context: Mapping[str, str]
    secrets: tuple[tuple[str, str], ...] = ()  # (the driver's key, the secret's id)


class NodePublish(NamedTuple):
    """The NodeStageVolume and NodePublishVolume calls, which make a volume ready to mount. Returns None."""

    assignment: VolumeAssignment
    secrets: Secrets


class NodeUnpublish(NamedTuple):
    """The NodeUnpublishVolume and NodeUnstageVolume calls. Returns None."""

    assignment: VolumeAssignment


class CsiError(Exception):
    """The error for a driver that failed or is missing. The call may be retried."""

    def __init__(self, text: str) -> None:
        self.text = text
        super().__init__(text)
