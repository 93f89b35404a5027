"""Converts networks to and from the Engine API's JSON (moby daemon/cluster/convert/network.go)."""

import ipaddress
from dataclasses import replace
from typing import Any

from ..objects import Network, Subnet
from ..specs import IpamConfig, NetworkSpec
from .formats import Clock, format_time, meta, omit_empty
from .shapes import STRINGS, Always, InvalidJson, Json, Pointer, read
from .unsimulated import apply_patch, make_patch

#: The option in which the allocator reports the VXLAN IDs of a network.
VXLAN_IDS = "com.docker.network.driver.overlay.vxlanid_list"

NETWORK_SPEC = {
    "Name": Always(str),
    "Driver": Always(str),
    "EnableIPv4": Pointer(bool),
    "EnableIPv6": Always(bool),
    "IPAM": Always(
        {
            "Driver": Always(str, "default"),
            "Options": STRINGS,
            "Config": [{"Subnet": str, "IPRange": str, "Gateway": str, "AuxiliaryAddresses": STRINGS}],
        }
    ),
    "Internal": Always(bool),
    "Attachable": Always(bool),
    "Ingress": Always(bool),
    "ConfigFrom": Always({"Network": Always(str)}),
    "ConfigOnly": Always(bool),
    "Options": Always(STRINGS),
    "Labels": Always(STRINGS),
}


def network_spec_from_json(data: Any) -> NetworkSpec:
    """Parse the spec in a create request. An empty driver stays empty, because its default depends on the scope."""
    data = read(data, NETWORK_SPEC, "CreateRequest")
    if data.get("EnableIPv4"):
        del data["EnableIPv4"]  # the default
    ipam = data["IPAM"]
    configs = ipam.get("Config", ())
    pools = [IpamConfig(pool.get("Subnet", ""), pool.get("IPRange", ""), pool.get("Gateway", "")) for pool in configs]
    for pool in pools:
        _check_subnet(pool.subnet)
    spec = NetworkSpec(
        name=data["Name"],
        labels=data["Labels"],
        driver=data["Driver"],
        driver_opts=data["Options"],
        internal=data["Internal"],
        attachable=data["Attachable"],
        ingress=data["Ingress"],
        ipam=tuple(pools),
        enable_ipv6=data["EnableIPv6"],
        ipam_driver="" if ipam["Driver"] == "default" else ipam["Driver"],
    )
    return replace(spec, unsimulated=make_patch(network_spec_to_json(spec), data))


def _check_subnet(subnet: str) -> None:
    try:
        ipaddress.ip_interface(subnet if "/" in subnet else "")  # without a prefix length, parse "", which is invalid
    except ValueError:
        raise InvalidJson(f"invalid network config:\ninvalid subnet {subnet}: invalid CIDR block notation") from None


def network_spec_to_json(spec: NetworkSpec) -> Json:
    pools = [{"Subnet": pool.subnet, "IPRange": pool.range, "Gateway": pool.gateway} for pool in spec.ipam]
    data = {
        "Name": spec.name,
        "Driver": spec.driver,
        "EnableIPv6": spec.enable_ipv6,
        "IPAM": {"Driver": spec.ipam_driver, "Config": pools},
        "Internal": spec.internal,
        "Attachable": spec.attachable,
        "Ingress": spec.ingress,
        "Options": spec.driver_opts,
        "Labels": spec.labels,
    }
    return apply_patch(read(data, NETWORK_SPEC), spec.unsimulated)


def network_to_json(network: Network, clock: Clock) -> Json:
    spec = network_spec_to_json(network.spec)
    subnets = [Subnet(network.subnet, network.gateway, network.vni), *network.more_subnets] if network.subnet else []
    pools = spec["IPAM"].get("Config", [])
    for index, subnet in enumerate(subnets):
        if index == len(pools):  # the spec did not request this subnet
            pools.append({})
        pools[index] = {**pools[index], **omit_empty(Subnet=subnet.subnet, Gateway=subnet.gateway)}
    ids = ",".join(str(subnet.vni) for subnet in subnets if subnet.vni)
    return {
        "Name": network.name,
        "Id": network.id,
        "Created": format_time(clock(network.created_at)),
        "Scope": "swarm",
        "EnableIPv4": True,
        **spec,
        "Driver": spec["Driver"] or "overlay",
        "IPAM": {"Options": None, **spec["IPAM"], "Config": pools or None},
        "Containers": None,
        "Options": {**({VXLAN_IDS: ids} if ids else {}), **spec["Options"]} or None,
        "Labels": spec["Labels"] or None,
    }


def attached_network_to_json(network: Network, clock: Clock) -> Json:
    """Return a network in the different format that is used in a task's attachments."""
    data, spec = network_to_json(network, clock), network.spec
    pools = [
        omit_empty(Subnet=pool.get("Subnet"), Range=pool.get("IPRange"), Gateway=pool.get("Gateway"))
        for pool in data["IPAM"]["Config"] or ()
    ]
    requested = [omit_empty(Subnet=pool.subnet, Range=pool.range, Gateway=pool.gateway) for pool in spec.ipam]
    return {
        **meta(network, clock),
        "Spec": {
            "Name": spec.name,
            "Labels": dict(spec.labels),
            "DriverConfiguration": omit_empty(Name=spec.driver, Options=dict(spec.driver_opts)),
            **omit_empty(IPv6Enabled=spec.enable_ipv6, Internal=spec.internal),
            **omit_empty(Attachable=spec.attachable, Ingress=spec.ingress),
            "IPAMOptions": {
                "Driver": {} if spec.ingress else {"Name": data["IPAM"]["Driver"]},
                **omit_empty(Configs=requested),
            },
            "Scope": "swarm",
        },
        "DriverState": omit_empty(Name=data["Driver"], Options=data["Options"]),
        "IPAMOptions": omit_empty(Driver={"Name": data["IPAM"]["Driver"]}, Configs=pools),
    }
