"""Parses the short forms of ports and volumes, such as `8080:80/udp` and `data:/var/lib:ro`.

Ports follow `ParsePortSpec` in github.com/docker/go-connections/nat and `ConvertPortToPortConfig` in docker/cli opts.
Volumes follow docker/cli cli/compose/loader/volume.go, with its quirk that a one-letter name is a Windows drive.
"""

from __future__ import annotations

import ipaddress
import re
from typing import Any

_MAX_PORT = 65_535
_PROPAGATIONS = ("rprivate", "private", "rshared", "shared", "rslave", "slave")


# ---- ports -----------------------------------------------------------------------------------------------


def parse_ports(text: str) -> list[dict[str, Any]]:
    """Expand `[IP:][PUBLISHED:]TARGET[/PROTOCOL]`, which may have ranges, to long-form ports in Docker's order."""
    published, protocol, (first, last), (low, high) = check_ports(text)
    if first == last:
        pairs = [(first, port) for port in range(low, high + 1)]
    else:
        pairs = [(first + i, low + i if published else 0) for i in range(last - first + 1)]
        pairs.sort(key=lambda pair: f"{pair[0]}/{protocol}")  # Docker sorts them as strings
    return [{"protocol": protocol, "target": t, "published": p, "mode": "ingress"} for t, p in pairs]


def check_ports(text: str) -> tuple[str, str, tuple[int, int], tuple[int, int]]:
    """Return the published text, the protocol, and the target and published ranges, or raise `ValueError`."""
    ip, published, target, protocol = _parts(text)
    _check_ip(ip)
    inside = _range(target, "containerPort")
    outside = _range(published, "hostPort") if published else (0, 0)
    if published and inside[1] - inside[0] not in (0, outside[1] - outside[0]):
        raise ValueError(f"invalid ranges specified for container and host Ports: {target} and {published}")
    return published, protocol, inside, outside


def ignored_ip_warnings(text: str) -> list[str]:
    """Return Docker's warnings for a port that has an IP address, one for each port of a range."""
    ip, published, target, protocol = _parts(text)
    address = _check_ip(ip)
    if address is None or address.is_unspecified:
        return []
    shown = f"[{address}]" if address.version == 6 else str(address)
    (first, last), (low, high) = _range(target, ""), _range(published, "") if published else (0, 0)
    if first == last:
        binding = published and (str(low) if low == high else f"{low}-{high}")
        pairs = [(binding, first)]
    else:
        pairs = [(str(low + i) if published else "", first + i) for i in range(last - first + 1)]
    template = "ignoring IP-address ({}:{}:{}/{}) service will listen on '0.0.0.0'"
    return [template.format(shown, binding, port, protocol) for binding, port in pairs]


def _parts(text: str) -> tuple[str, str, str, str]:
    """Split a port into its address, published part, target and protocol."""
    *before, last = text.split(":")
    ip = ":".join(before[:-1])
    published = before[-1] if before else ""
    target, *rest = last.split("/")
    protocol = (rest[0] if rest and rest[0] else "tcp").lower()
    if not target:
        raise ValueError("no port specified")
    if protocol not in ("tcp", "udp", "sctp"):
        raise ValueError(f"invalid proto: {protocol}")
    return ip, published, target, protocol


def _range(text: str, field_name: str) -> tuple[int, int]:
    first, dash, last = text.partition("-")
    numbers = [first, last] if dash else [first, first]
    if not all(re.fullmatch(r"[0-9]{1,20}", n) and int(n) <= _MAX_PORT for n in numbers):
        raise ValueError(f"invalid {field_name}: {text}")
    low, high = int(numbers[0]), int(numbers[1])
    if high < low:
        raise ValueError(f"invalid {field_name}: {text}")
    return low, high


def _check_ip(text: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    if not text:
        return None
    bare = text[1:-1] if text.startswith("[") and text.endswith("]") else text
    try:
        if "%" in bare:
            raise ValueError
        return ipaddress.ip_address(bare)
    except ValueError:
        raise ValueError(f"invalid IP address: {text}") from None


# ---- volumes ---------------------------------------------------------------------------------------------


def parse_volume(text: str) -> dict[str, Any]:
    """Convert `[SOURCE:]TARGET[:OPTIONS]` to the long form."""
    if not text:
        raise ValueError("invalid empty volume spec")
    if len(text.encode()) <= 2:
        return {"type": "volume", "target": text}
    fields = _fields(text)
    if "" in fields:
        raise ValueError(f"invalid spec: {text}: empty section between colons")
    if len(fields) > 3:
        raise ValueError(f"invalid spec: {text}: too many colons")
    if len(fields) == 1:
        return {"type": "volume", "target": fields[0]}
    source, target = fields[:2]
    mount = {"type": "bind" if _is_path(source) else "volume", "source": source, "target": target}
    return mount | (_options(fields[2]) if len(fields) == 3 else {})


def _fields(text: str) -> list[str]:
    """Split at colons, except for the colon of a Windows drive."""
    fields = [""]
    for letter in text:
        if letter == ":" and not _is_drive(fields[-1]):
            fields.append("")
        else:
            fields[-1] += letter
    return fields


def _is_drive(text: str) -> bool:
    return len(text) == 1 and text.isalpha()


def _is_path(source: str) -> bool:
    return source[0] in "./~" or source.startswith("\\\\") or (_is_drive(source[0]) and source[1:2] == ":")


def _options(text: str) -> dict[str, Any]:
    """Parse `ro`, `rw`, `nocopy` and a bind propagation. Unknown options are silently ignored."""
    options: dict[str, Any] = {}
    for option in text.split(","):
        if option in ("ro", "rw"):
            options["read_only"] = option == "ro"
        elif option == "nocopy":
            options["volume"] = {"nocopy": True}
        elif option in _PROPAGATIONS:
            options["bind"] = {"propagation": option}
    return options
