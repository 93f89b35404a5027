"""Converts nodes to and from the Engine API's JSON (moby daemon/cluster/convert/node.go)."""

from typing import Any, NamedTuple

from ..ids import docker_id
from ..objects import Node, NodeDescription
from ..specs import NodeSpec
from ..states import Availability, NodeRole
from .formats import Clock, enum_from_json, enum_to_json, meta, omit_empty, tls_info
from .shapes import STRINGS, Always, Json, read
from .templates import resources_to_json
from .unsimulated import apply_patch, make_patch

_NODE_SPEC = {"Name": str, "Labels": Always(STRINGS), "Role": Always(str), "Availability": Always(str)}


class ManagerStatus(NamedTuple):
    """A manager's status as a Raft member. `addr` includes the port."""

    leader: bool
    reachable: bool
    addr: str


def node_spec_from_json(data: Any) -> NodeSpec:
    data = read(data, _NODE_SPEC, "NodeSpec")
    return NodeSpec(
        data["Labels"],
        enum_from_json(NodeRole, data["Role"], "invalid Role: {quoted}"),
        availability=enum_from_json(Availability, data["Availability"], "invalid Availability: {quoted}"),
        unsimulated=make_patch({}, omit_empty(Name=data.get("Name"))),
    )


def node_spec_to_json(spec: NodeSpec) -> Json:
    data = {
        "Labels": dict(spec.labels),
        "Role": enum_to_json(spec.desired_role),
        "Availability": enum_to_json(spec.availability),
    }
    return apply_patch(data, spec.unsimulated)


def node_to_json(node: Node, clock: Clock, manager: ManagerStatus | None = None) -> Json:
    data = {
        **meta(node, clock),
        "ID": docker_id(node.id),
        "Spec": node_spec_to_json(node.spec),
        "Description": _description_to_json(node.description),
        "Status": omit_empty(State=enum_to_json(node.status.state), Message=node.status.message, Addr=node.status.addr),
    }
    if manager is not None:
        reachability = "reachable" if manager.reachable else "unreachable"
        data["ManagerStatus"] = omit_empty(Leader=manager.leader, Reachability=reachability, Addr=manager.addr)
    return data


def _description_to_json(description: NodeDescription | None) -> Json:
    if description is None:
        return {"Platform": {}, "Resources": {}, "Engine": {}, "TLSInfo": {}}
    drivers = [
        omit_empty(
            PluginName=info.plugin,
            NodeID=info.node_id,
            MaxVolumesPerNode=info.max_volumes,
            AccessibleTopology=info.topology and {"Segments": dict(info.topology)},
        )
        for info in description.csi
    ]
    return {
        "Hostname": description.hostname,
        "Platform": omit_empty(Architecture=description.platform.architecture, OS=description.platform.os),
        "Resources": resources_to_json(description.resources),
        "Engine": omit_empty(
            EngineVersion=description.engine_version,
            Labels=dict(description.engine_labels),
            Plugins=[{"Type": kind, "Name": name} for kind, name in description.plugins],
        ),
        "TLSInfo": tls_info(description.tls_issuer),
        **omit_empty(CSIInfo=drivers),
    }
