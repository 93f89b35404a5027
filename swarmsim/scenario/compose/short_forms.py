"""Parses the short forms of ports and volumes, such as `8080:80/udp` and `data:/var/lib:ro`.

Ports follow `ParsePortSpec` in github.com/docker/go-connections/nat and `ConvertPortToPortConfig` in docker/cli opts.
Volumes follow docker/cli cli/compose/loader/volume.go, with its quirk that a one-letter name is a Windows drive.
"""

import ipaddress
import re
from typing import Any

_MAX_PORT = 65_535
_PROPAGATIONS = ("rprivate", "private", "rshared", "shared", "rslave", "slave")


# ---- ports -----------------------------------------------------------------------------------------------


def parse_ports(text: str) -> list[dict[str, Any]]:
    """Expand `[IP:][PUBLISHED:]TARGET[/PROTOCOL]`, which may have ranges, to long-form ports in Docker's order."""
    is_published, protocol, targets, published = check_ports(text)
    if len(targets) == 1:
        pairs = [(targets[0], port) for port in published]
    else:
        pairs = [(target, published[i] if is_published else 0) for i, target in enumerate(targets)]
        pairs.sort(key=lambda pair: f"{pair[0]}/{protocol}")  # Docker sorts the targets as strings
    return [{"protocol": protocol, "target": target, "published": port, "mode": "ingress"} for target, port in pairs]


def check_ports(text: str) -> tuple[bool, str, range, range]:
    """Validate a port. Return whether it is published, its protocol, its target ports and its published ports.

    If the text has no published port, the published range holds only 0.
    """
    ip, published_text, target_text, protocol = _parts(text)
    _parse_ip(ip)
    targets = _range(target_text, "containerPort")
    published = _range(published_text, "hostPort") if published_text else range(1)
    if published_text and len(targets) not in (1, len(published)):
        raise ValueError(f"invalid ranges specified for container and host Ports: {target_text} and {published_text}")
    return bool(published_text), protocol, targets, published


def ignored_ip_warnings(text: str) -> list[str]:
    """Return Docker's warnings for a port that has an IP address, one for each port of a range."""
    address = _parse_ip(_parts(text)[0])
    if address is None or address.is_unspecified:
        return []
    shown = f"[{address}]" if address.version == 6 else str(address)
    is_published, protocol, targets, published = check_ports(text)
    if not is_published:
        pairs = [("", target) for target in targets]
    elif len(targets) == len(published):
        pairs = list(zip(map(str, published), targets, strict=True))
    else:  # one target with a range of published ports
        pairs = [(f"{published[0]}-{published[-1]}", targets[0])]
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


def _range(text: str, field_name: str) -> range:
    """Parse `80` or `80-90`."""
    first, dash, last = text.partition("-")
    last = last if dash else first
    if not all(re.fullmatch(r"[0-9]{1,20}", n) for n in (first, last)) or not int(first) <= int(last) <= _MAX_PORT:
        raise ValueError(f"invalid {field_name}: {text}")
    return range(int(first), int(last) + 1)


def _parse_ip(text: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    if not text:
        return None
    bare = text[1:-1] if text.startswith("[") and text.endswith("]") else text
    try:
        if "%" in bare:  # an IPv6 zone, which Python accepts but Docker does not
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
    is_windows_path = source.startswith("\\\\") or (_is_drive(source[0]) and source[1:2] == ":")
    return source[0] in "./~" or is_windows_path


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
