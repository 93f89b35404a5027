"""Finds the networks that a new leader could not restore, because it gave their subnet or VXLAN id to ingress."""

from collections.abc import Collection, Iterator
from ipaddress import ip_network

from swarmsim.api.objects import Network
from ..checks.violation import Violation, violation

INGRESS_OVERLAPS = "ingress-overlaps"


def displaced(networks: Collection[Network]) -> list[Network]:
    """Return the networks whose subnet or VXLAN id the ingress network has too."""
    ingress = next((network for network in networks if network.spec.ingress and network.subnet), None)
    if ingress is None:
        return []
    others = (network for network in networks if network.subnet and network.id != ingress.id)
    return [n for n in others if n.vni == ingress.vni or ip_network(n.subnet).overlaps(ip_network(ingress.subnet))]


def check_ingress(networks: Collection[Network]) -> Iterator[Violation]:
    for network in displaced(networks):
        yield violation(INGRESS_OVERLAPS, "ingress has the subnet or VXLAN id of {network}", network=network.name)
