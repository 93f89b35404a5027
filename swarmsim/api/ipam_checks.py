"""Validates the address pools of a new network as the daemon does (moby api/types/network/ipam.go `ValidateIPAM`)."""

from collections.abc import Iterator, Mapping
from ipaddress import IPv4Interface, IPv6Interface, ip_address, ip_interface
from typing import Any

from swarmsim.errors import EngineError
from .docker_json import network_spec_to_json
from .specs import NetworkSpec

Prefix = IPv4Interface | IPv6Interface


def check_pools(spec: NetworkSpec) -> None:
    """Raise an `EngineError` that lists all errors in the network's address pools, if there are any."""
    pools = network_spec_to_json(spec)["IPAM"].get("Config", ())
    if errors := [text for pool in pools for text in _problems(pool, spec.enable_ipv6)]:
        lines = errors if len(errors) == 1 else [f"* {text}" for text in errors]
        raise EngineError("\n".join(["invalid network config:", *lines]), "InvalidArgument")


def _prefix(text: str) -> Prefix | None:
    try:
        return ip_interface(text) if text.partition("/")[2].isdecimal() else None
    except ValueError:
        return None


def _problems(pool: Mapping[str, Any], with_ipv6: bool) -> Iterator[str]:
    subnet = _prefix(pool.get("Subnet", ""))
    if subnet is None:
        yield f"invalid subnet {pool.get('Subnet', '')}: invalid CIDR block notation"
    elif subnet.version == 4 or with_ipv6:
        if subnet.ip != subnet.network.network_address:
            yield f"invalid subnet {subnet}: it should be {subnet.network}"
        if text := pool.get("IPRange"):
            yield from (f"invalid ip-range {text}: {reason}" for reason in _range_problems(_prefix(text), subnet))
        if (text := pool.get("Gateway")) and (reason := _address_problem(text, subnet)):
            yield f"invalid gateway {text}: {reason}"
        for name, text in pool.get("AuxiliaryAddresses", {}).items():
            if text and (reason := _address_problem(text, subnet)):
                yield f"invalid auxiliary address {name}: {reason}"


def _range_problems(inner: Prefix | None, subnet: Prefix) -> Iterator[str]:
    if inner is None:
        yield "invalid CIDR block notation"
    elif inner.version != subnet.version:
        yield f"parent subnet is an IPv{subnet.version} block"
    else:
        if inner.network.prefixlen < subnet.network.prefixlen:
            yield f"CIDR block is bigger than its parent subnet {subnet}"
        if inner.ip != inner.network.network_address:
            yield f"it should be {inner.network}"
        if not subnet.network.overlaps(inner.network):
            yield f"parent subnet {subnet} doesn't contain ip-range"


def _address_problem(text: str, subnet: Prefix) -> str:
    try:
        address = ip_address(text)
    except ValueError:
        return "invalid address"
    if address.version != subnet.version:
        return f"parent subnet is an IPv{subnet.version} block"
    return "" if address in subnet.network else f"parent subnet {subnet} doesn't contain this address"
