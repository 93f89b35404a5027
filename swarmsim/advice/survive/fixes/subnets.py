"""Proposes a larger subnet for a network that runs out of addresses."""

import ipaddress
from collections.abc import Iterator

from swarmsim.api.specs import NetworkSpec
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.reader import KeyPath
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.facts import ServiceFacts
from .fix import Candidate
from .fixer import ServiceFixer


def no_address(fixer: ServiceFixer) -> Iterator[Candidate]:
    scenario = fixer.current.scenario
    targets = {network.target for network in fixer.current.spec.task.networks}
    attached = [network for network in scenario.stack.networks if network.name in targets]
    network = max(attached, key=lambda net: _addresses_needed(scenario, net) / _addresses_in(net), default=None)
    definition = origin.network_keys(fixer.stack, network.name) if network is not None else None
    if network is None or definition is None or 2 * _addresses_needed(scenario, network) <= _addresses_in(network):
        yield fixer.advice("create the network again with a larger subnet", "networks")
        return
    name, keys = definition
    subnet = _free_subnet(scenario, network)
    path: KeyPath = ("networks", name)
    body = {**keys, "ipam": {**(keys.get("ipam") or {}), "config": [{"subnet": subnet}]}}
    trade_off = "the network must be removed and created again, and the subnet must be free at your site"
    where = origin.locate(fixer.stack, (*path, "ipam"))
    where = where if where.line else fixer.locate("networks")
    yield Candidate(f"networks.{name}.ipam.config: [subnet: {subnet}]", where, ((path, body),), None, trade_off)


def _addresses_needed(scenario: Scenario, network: NetworkSpec) -> int:
    """Count a virtual IP for each service, an address for each task, and one for each node that runs a task."""
    attached = [spec for spec in scenario.services.values() if network.name in (n.target for n in spec.task.networks)]
    counts = (ServiceFacts(scenario, spec.name).replicas for spec in attached)
    tasks = sum(len(scenario.hosts) if count is None else count for count in counts)
    return len(attached) + tasks + min(tasks, len(scenario.hosts))


def _addresses_in(network: NetworkSpec) -> int:
    """Count the usable addresses. The default subnet is a /24, and three addresses are reserved."""
    sizes = [ipaddress.ip_network(pool.subnet, strict=False).num_addresses for pool in network.ipam if pool.subnet]
    return max(1, (sum(sizes) or 256) - 3)


def _free_subnet(scenario: Scenario, network: NetworkSpec) -> str:
    """Pick a subnet four times as large as needed, which leaves room for updates and for tasks on dead nodes."""
    prefix = max(12, min(22, 32 - (4 * _addresses_needed(scenario, network)).bit_length()))
    networks = list(scenario.stack.networks)
    used = [ipaddress.ip_network(pool.subnet, strict=False) for spec in networks for pool in spec.ipam if pool.subnet]
    candidates = list(ipaddress.IPv4Network("10.128.0.0/9").subnets(new_prefix=min(prefix, 16)))
    choices = candidates[networks.index(network) % len(candidates) :]  # start at a different subnet for each network
    taken = [other for other in used if isinstance(other, ipaddress.IPv4Network)]
    free = next((subnet for subnet in choices if not any(map(subnet.overlaps, taken))), choices[0])
    return f"{free.network_address}/{prefix}"
