"""Translates services, `x-sim` and link faults for the Engine API, busybox and nftables. It performs no I/O."""

import hashlib
import shlex
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from swarmsim.api.docker_json import service_spec_to_json
from swarmsim.api.health import health_check
from swarmsim.api.specs import (
    DEFAULT_BEHAVIOUR,
    ContainerSpec,
    DurationRange,
    EndpointSpec,
    NetworkAttachmentConfig,
    ResolutionMode,
    ServiceSpec,
)
from swarmsim.api.values import Micros

#: The host of the probing client, and the overlay network on which it reaches the services.
CLIENT = "lab-client"
NETWORK = "lab"
#: The address of `registry.py`. It is on the switch, so faults between hosts do not affect it.
REGISTRY_HOST = "192.168.99.254"
REGISTRY = f"{REGISTRY_HOST}:5000"
#: While this file exists on a host, runc cannot create containers there.
BROKEN_RUNC = "/run/lab-broken-runc"
#: The engine's own work in a start or a stop. Only the part of a given time beyond it is added as a pause.
ENGINE_WORK: Micros = 500_000

#: `pause LOW HIGH` sleeps for a random number of milliseconds in that range.
_PAUSE = 'pause() { ms=$(shuf -i "$1-$2" -n 1); sleep "$((ms / 1000)).$(printf %03d $((ms % 1000)))"; }'

#: Runs before runc. A task is RUNNING as soon as its command starts, so `start` has to pass before that.
RUNC_WRAPPER = rf"""{_PAUSE}
setting() {{ sed -n "s/.*\"$1=\([0-9a-f ]*\)\".*/\1/p" "$bundle/config.json"; }}
for argument; do
    [ "$previous" = --bundle ] && bundle=$argument
    previous=$argument
done
if [ -n "$bundle" ] && [ -e {BROKEN_RUNC} ]; then
    exit 1
fi
if [ -n "$bundle" ] && [ -n "$(setting LAB_START)" ]; then
    pause $(setting LAB_START)
fi"""


def _milliseconds(times: DurationRange, less: Micros = 0) -> str:
    return " ".join(str(max(0, time - less) // 1000) for time in times)


def _added_milliseconds(times: DurationRange, assumed: DurationRange) -> str:
    """Return the pause that makes a start or a stop take `times`. An assumed time is left to the real engine."""
    return _milliseconds((0, 0) if times == assumed else times, less=ENGINE_WORK)


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def program(service: str, container: ContainerSpec) -> str:
    """Return the shell script that replaces the container's program. It serves a file named after its service.

    The health test asks a second server. It fails until `health` has passed, and times out while the container hangs.
    """
    behaviour = container.behaviour
    run = f"pause {_milliseconds(behaviour.run)}" if behaviour.run else "sleep 1000000"
    stop = _added_milliseconds(behaviour.stop, DEFAULT_BEHAVIOUR.stop)
    lines = [
        _PAUSE,
        f"trap 'pause {stop}; exit {behaviour.stop_exit}' TERM",
        f"mkdir /www; touch /www/{shlex.quote(service)}",
        f"(pause {_milliseconds(behaviour.listen)}; httpd -f -h /www) &",
        f"(pause {_milliseconds(behaviour.health or behaviour.listen)}; httpd -f -h /www -p 81) &",
        f"{run} &",
        "wait $!",
        f"exit {behaviour.exit}",
    ]
    return "\n".join(lines)


def service_body(spec: ServiceSpec) -> dict[str, Any]:
    """Return the body of a request that creates or updates the service."""
    original = spec.task.container
    behaviour, check = original.behaviour, health_check(original)
    container = ContainerSpec(
        f"{REGISTRY}/lab:{_digest(original.image)}-{_milliseconds(behaviour.pull).replace(' ', '-')}",
        command=("/bin/missing",) if behaviour.fail == "start" else ("/bin/sh", "-c", program(spec.name, original)),
        env=(
            f"LAB_START={_added_milliseconds(behaviour.start, DEFAULT_BEHAVIOUR.start)}",
            # A change of a setting that is left out here must still replace the tasks.
            f"LAB_SPEC={_digest(repr(original))}",
        ),
        healthcheck=check and replace(check, test=("CMD", "/bin/wget", "--spider", f"http://127.0.0.1:81/{spec.name}")),
        stop_grace_period=original.stop_grace_period,
    )
    task = replace(spec.task, container=container, networks=(NetworkAttachmentConfig(NETWORK),))
    return service_spec_to_json(replace(spec, task=task, endpoint=EndpointSpec(ResolutionMode.DNSRR)))


def link_rules(nodes: Sequence[str], peers: Sequence[str], direction: str, loss: float, port: str = "") -> list[str]:
    """Return nftables rules that drop IP packets between two groups of addresses with probability `loss`.

    A partition without `port` also drops ARP, as in the simulator. That decides how long TCP waits between attempts.
    """
    ways = {"out": [(nodes, peers)], "in": [(peers, nodes)], "both": [(nodes, peers), (peers, nodes)]}[direction]
    limit = round(loss * 10_000)
    chance = f"numgen random mod 10000 < {limit} " if limit < 10_000 else ""
    matches = ["ip saddr {} ip daddr {}"] + ["arp saddr ip {} arp daddr ip {}"] * (not chance and not port)
    number, _, protocol = port.partition("/")
    only = f"ip protocol {{ {protocol or 'tcp, udp'} }} th dport {number} " if port else ""
    sets = [[f"{{ {', '.join(group)} }}" for group in way] for way in ways]
    return [f"{match.format(*pair)} {only}{chance}drop" for match in matches for pair in sets]


def sides(nodes: Sequence[str], peers: Sequence[str], everyone: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return both sides of a link fault. If it splits the swarm, the client joins the larger side (measures.md)."""
    if {*nodes, *peers} != set(everyone):
        return [*nodes], [*peers]
    return ([*nodes, CLIENT], [*peers]) if len(nodes) > len(peers) else ([*nodes], [*peers, CLIENT])
