"""Diagnoses a task that stays in the state New. The allocator gives no reason, except in the leader's log."""

from collections import Counter
from ipaddress import ip_network
from typing import Any

from swarmsim.advice.findings.finding import Fix
from swarmsim.advice.harm import unnamed_restart
from swarmsim.api.docker_json.shapes import Json
from swarmsim.scenario.docker_import.present import PresentService
from swarmsim.swarm.manager.validation import needs_ingress
from swarmsim.text import join_and
from .diagnosis import WINDOWS_LOG, Certainty, LiveFinding, docker
from .swarm import ExaminedSwarm

_OUTLOOK = "The task waits until an address is free. Constraints and reservations play no part before that."
#: A subnet's own address, its broadcast address and its gateway.
_RESERVED = 3
FREE_ADDRESSES = Fix(
    "Free addresses by removing a service or replicas. A larger subnet needs a new network.",
    costs=(unnamed_restart("it stops containers"),),
)


def _read_log(swarm: ExaminedSwarm) -> Fix:
    leaders = (node for node in swarm.inspected.objects["node"] if node.get("ManagerStatus", {}).get("Leader"))
    is_windows = any(swarm.present.is_windows(node.get("ID", "")) for node in leaders)
    command = WINDOWS_LOG if is_windows else "journalctl -u docker | grep -i allocat"
    return Fix.run(command, "Run it on the leader, which logs the reason.")


def unallocated(swarm: ExaminedSwarm, service: PresentService) -> LiveFinding:
    targets = {attachment.target for attachment in service.spec.task.networks}
    uses_ingress = needs_ingress(service.spec)
    saved = swarm.inspected.objects["network"]
    networks = [
        each for each in saved if {each["Id"], each.get("Name")} & targets or (uses_ingress and each["Ingress"])
    ]
    for network in networks:
        if problem := _network_problem(swarm, network):
            return problem
    names = [str(network.get("Name")) for network in networks] or sorted(targets)
    cause = "The task has not passed the allocator, which gives it its addresses."
    why = "If that lasts, a network has no free address or an unusable subnet. The dump shows neither."
    steps = [Fix.run(docker("network inspect", *names), "It shows the subnets. It only reads.")] if names else []
    steps.append(_read_log(swarm))
    return LiveFinding("new", Certainty.UNKNOWN, cause, _OUTLOOK, (why,), steps=tuple(steps))


def _network_problem(swarm: ExaminedSwarm, network: Json) -> LiveFinding | None:
    name = str(network.get("Name"))
    pools = (network.get("IPAM") or {}).get("Config") or ()
    subnets = [text for pool in pools if (text := pool.get("IPRange") or pool.get("Subnet"))]
    inspect = Fix.run(docker("network inspect", name), "It only reads.")
    if not network.get("Driver") or (not subnets and network["Driver"] == "overlay"):
        cause = f"The network {name} has not been set up, so the task gets no address."
        why = "Usually its subnet overlaps that of another network, or the swarm's address pool is used up."
        return LiveFinding("no-address", Certainty.LIKELY, cause, _OUTLOOK, (why,), steps=(inspect, _read_log(swarm)))
    size = sum(_size(text) - _RESERVED for text in subnets)
    users, free = _users(swarm, network["Id"], size), _reported_free(network.get("Status"))
    if free is None and subnets and users.total() >= size:
        certainty = Certainty.LIKELY
    elif free == 0:
        certainty = Certainty.CERTAIN
    else:
        return None
    holders = join_and([f"{user} ({count})" for user, count in users.most_common()], 5)
    details = [f"Its addresses are held by {holders}."] if users else []
    if users.total() < size:
        details.append(f"The other {size - users.total()} belong to attached containers, or have leaked.")
    cause = f"The network {name} ({join_and(subnets)}) has no free address."
    return LiveFinding("no-address", certainty, cause, _OUTLOOK, tuple(details), steps=(inspect, FREE_ADDRESSES))


def _size(subnet: str) -> int:
    try:
        return ip_network(subnet, strict=False).num_addresses
    except ValueError:
        return 1 << 32  # so that it never counts as full


def _reported_free(status: Any) -> int | None:
    """Return the number of free addresses from `Status`, which the Engine API has from version 1.52."""
    try:
        return sum(int(subnet["DynamicIPsAvailable"]) for subnet in status["IPAM"]["Subnets"].values())
    except TypeError, KeyError, ValueError, AttributeError:
        return None


def _users(swarm: ExaminedSwarm, network_id: str, size: int) -> Counter[str]:
    """Count the addresses of each service: its virtual IP, and one for each task. Each node in use has one too."""
    users: Counter[str] = Counter()
    nodes = set()
    for service in swarm.present.services.values():
        virtual_ips = service.data["Endpoint"].get("VirtualIPs", ())
        users[service.name] += sum(ip.get("NetworkID") == network_id and bool(ip.get("Addr")) for ip in virtual_ips)
        for task in (task for task in service.tasks if not task.has_ended):
            for attachment in task.record.data.get("NetworksAttachments", ()):
                if attachment["Network"]["ID"] == network_id and attachment.get("Addresses"):
                    users[service.name] += 1
                    nodes.add(task.record.node)
    users["the nodes' load balancers"] = min(len(nodes - {""}), size - users.total())
    return +users
