"""Cluster volumes (moby daemon/cluster/convert/volume.go)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from ..ids import docker_id
from ..objects import Volume
from ..specs import (
    CapacityRange,
    Driver,
    Topology,
    TopologyRequirement,
    VolumeAccessMode,
    VolumeScope,
    VolumeSecret,
    VolumeSharing,
    VolumeSpec,
)
from ..states import Availability, PublishState
from .formats import Clock, format_time, given, member, meta, word
from .shapes import STRINGS, Always, InvalidJson, Json, read
from .unsimulated import difference, restored

_TOPOLOGIES = [{"Segments": STRINGS}]
_VOLUME_SPEC = {
    "Name": Always(str),
    "Driver": Always(str),
    "DriverOpts": STRINGS,
    "Labels": Always(STRINGS),
    "ClusterVolumeSpec": Always(
        {
            "Group": str,
            "AccessMode": {
                "Scope": Always(str, "single"),
                "Sharing": Always(str, "none"),
                "MountVolume": {"FsType": str, "MountFlags": [str]},
                "BlockVolume": {},
            },
            "AccessibilityRequirements": {"Requisite": _TOPOLOGIES, "Preferred": _TOPOLOGIES},
            "CapacityRange": {"RequiredBytes": Always(int), "LimitBytes": Always(int)},
            "Secrets": [{"Key": Always(str), "Secret": Always(str)}],
            "Availability": Always(str, "active"),
        }
    ),
}
#: In the order of `VolumeScope` and `VolumeSharing`.
_SCOPES = ("single", "multi")
_SHARINGS = ("none", "readonly", "onewriter", "all")
_STATES = {
    PublishState.PENDING_PUBLISH: "pending-publish",
    PublishState.PUBLISHED: "published",
    PublishState.PENDING_NODE_UNPUBLISH: "pending-node-unpublish",
    PublishState.PENDING_UNPUBLISH: "pending-controller-unpublish",
}


def volume_spec_from_json(data: Any) -> VolumeSpec:
    data = read(data, _VOLUME_SPEC, "CreateOptions")
    cluster = data["ClusterVolumeSpec"]
    mode, places, size = (cluster.get(key) for key in ("AccessMode", "AccessibilityRequirements", "CapacityRange"))
    spec = VolumeSpec(
        data["Name"],
        Driver(data["Driver"], data.get("DriverOpts", {})),
        None if mode is None else _access_from_json(mode),
        data["Labels"],
        cluster.get("Group", ""),
        tuple(VolumeSecret(one["Key"], one["Secret"]) for one in cluster.get("Secrets", ())),
        None if places is None else TopologyRequirement(_segments(places, "Requisite"), _segments(places, "Preferred")),
        None if size is None else CapacityRange(size["RequiredBytes"], size["LimitBytes"]),
        member(Availability, cluster["Availability"], "invalid Availability: {quoted}"),
    )
    return replace(spec, unsimulated=difference(volume_spec_to_json(spec), data))


def volume_spec_to_json(spec: VolumeSpec) -> Json:
    mode, places, size, driver = spec.access_mode, spec.accessibility, spec.capacity_range, spec.driver or Driver("")
    cluster = {
        "Group": spec.group,
        "AccessMode": mode
        and {"Scope": _SCOPES[mode.scope], "Sharing": _SHARINGS[mode.sharing], f"{mode.access}Volume": {}},
        "AccessibilityRequirements": places
        and {"Requisite": _topologies(places.requisite), "Preferred": _topologies(places.preferred)},
        "CapacityRange": size and {"RequiredBytes": size.required_bytes, "LimitBytes": size.limit_bytes},
        "Secrets": [{"Key": one.key, "Secret": one.secret} for one in spec.secrets],
        "Availability": word(spec.availability),
    }
    data = {"Name": spec.name, "Driver": driver.name, "DriverOpts": driver.options, "Labels": spec.labels}
    return restored(read({**data, "ClusterVolumeSpec": cluster}, _VOLUME_SPEC), spec.unsimulated)


def volume_to_json(volume: Volume, clock: Clock) -> Json:
    spec, info = volume_spec_to_json(volume.spec), volume.info
    published = [
        given(NodeID=docker_id(one.node_id), State=_STATES[one.state], PublishContext=dict(one.context))
        for one in volume.publish_status
    ]
    created = info and given(
        CapacityBytes=info.capacity_bytes,
        VolumeContext=dict(info.context),
        VolumeID=info.volume_id,
        AccessibleTopology=_topologies(info.topologies),
    )
    return {
        "ClusterVolume": {
            **meta(volume, clock),
            "Spec": spec["ClusterVolumeSpec"],
            **given(PublishStatus=published, Info=created),
        },
        "CreatedAt": format_time(clock(volume.created_at)),
        "Driver": spec["Driver"],
        "Labels": spec["Labels"] or None,
        "Mountpoint": "",
        "Name": volume.name,
        "Options": spec.get("DriverOpts"),
        "Scope": "global",
    }


def _access_from_json(data: Json) -> VolumeAccessMode:
    if data["Scope"] not in _SCOPES or data["Sharing"] not in _SHARINGS:
        raise InvalidJson(f"invalid access mode: scope {data['Scope']}, sharing {data['Sharing']}")
    access = "mount" if "MountVolume" in data else "block" if "BlockVolume" in data else ""
    return VolumeAccessMode(
        VolumeScope(_SCOPES.index(data["Scope"])), VolumeSharing(_SHARINGS.index(data["Sharing"])), access
    )


def _segments(data: Json, key: str) -> tuple[Topology, ...]:
    return tuple(one.get("Segments", {}) for one in data.get(key, ()))


def _topologies(topologies: Iterable[Topology]) -> list[Json]:
    return [{"Segments": dict(one)} for one in topologies]
