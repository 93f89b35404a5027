"""Validates a container's settings as a Linux engine does (moby daemon/container.go `verifyContainerSettings`).

The managers accept a service that fails these checks, and each of its tasks is then rejected.
"""

import ipaddress
import posixpath
from collections.abc import Iterator

from swarmsim.text import secrets_in, without_secrets
from .specs import Mount, ResourceRequirements, TaskSpec

MIN_MEMORY = 6 << 20

_SIGNALS = (
    "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG "
    "XCPU XFSZ VTALRM PROF WINCH IO PWR SYS"
)
SIGNALS = {
    **{name: number for number, name in enumerate(_SIGNALS.split(), 1)},
    **{"IOT": 6, "CLD": 17, "POLL": 29, "RTMIN": 34, "RTMAX": 64},
    **{f"RTMIN+{number}": 34 + number for number in range(1, 16)},
    **{f"RTMAX-{number}": 64 - number for number in range(1, 15)},
}
_CAPABILITIES = (
    "AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN DAC_OVERRIDE DAC_READ_SEARCH "
    "FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE MKNOD NET_ADMIN "
    "NET_BIND_SERVICE NET_BROADCAST NET_RAW PERFMON SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN SYS_BOOT SYS_CHROOT "
    "SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM"
)
CAPABILITIES = frozenset(_CAPABILITIES.split())


def signal_number(text: str) -> int:
    """Return the number of a signal such as `9`, `kill` or `SIGKILL`, or 0 if there is no such signal."""
    if text.isdecimal() and len(text) < 19:  # a longer number may not fit into 64 bits
        return int(text)
    return SIGNALS.get(text.upper().removeprefix("SIG"), 0)


def creation_error(spec: TaskSpec, cpus: int) -> str:
    """Return the error with which a host with `cpus` CPUs refuses to create the container, or "" if there is none."""
    error, container = next(_problems(spec, cpus), ""), spec.container
    return error and without_secrets(error, [container.dir, container.stop_signal, container.options])


def _problems(spec: TaskSpec, cpus: int) -> Iterator[str]:
    container, options = spec.container, spec.container.options
    if container.dir and not container.dir.startswith("/"):
        yield f"the working directory '{container.dir}' is invalid, it needs to be an absolute path"
    if container.stop_signal and not signal_number(container.stop_signal):
        yield f"invalid signal: {container.stop_signal}"
    for variable in container.env:
        if not variable.partition("=")[0]:
            yield f"invalid environment variable: {variable}"
    for mount in container.mounts:
        yield from (f'invalid mount config for type "{mount.type}": {text}' for text in _mount_problems(mount))
    for address, *names in filter(None, map(str.split, options.get("extra_hosts", ()))):  # lines of /etc/hosts
        if names and address != "host-gateway" and not _is_address(address):
            is_secret = any(secrets_in([f"{names[0]}={address}", f"{names[0]}:{address}"]))  # as the file had it
            yield f'invalid IP address in add-host: "{"…" if is_secret else address}"'
    for key, field in (("cap_add", "CapAdd"), ("cap_drop", "CapDrop")):
        for name in map(str.upper, options.get(key, ())):
            if name != "ALL" and name.removeprefix("CAP_") not in CAPABILITIES:
                yield f'invalid {field}: unknown capability: "CAP_{name.removeprefix("CAP_")}"'
    if container.isolation in ("process", "hyperv"):
        yield f"invalid isolation '{container.isolation}' on linux"
    yield from _resource_problems(spec, cpus)


def _resource_problems(spec: TaskSpec, cpus: int) -> Iterator[str]:
    limits = (spec.resources or ResourceRequirements()).limits
    if 0 < limits.memory_bytes < MIN_MEMORY:
        yield "Minimum memory limit allowed is 6MB"
    if limits.nano_cpus > cpus * 10**9:
        yield f"range of CPUs is from 0.01 to {cpus}.00, as there are only {cpus} CPUs available"
    if abs(adjustment := int(spec.container.options.get("oom_score_adj", 0))) > 1000:
        yield f"Invalid value {adjustment}, range for oom score adj is [-1000, 1000]"


def _mount_problems(mount: Mount) -> Iterator[str]:
    """Yield a mount's errors, as `ValidateMountConfig` in volume/mounts/linux_parser.go does."""
    options, subpath = mount.options, mount.options.get("subpath", "")
    if not posixpath.normpath(mount.target).strip("/"):
        yield "invalid specification: destination can't be '/'"
    if mount.type == "npipe":
        yield "mount type unknown"
    if mount.type == "bind" and (mount.volume_driver or options.keys() & {"nocopy", "labels", "subpath"}):
        yield "field VolumeOptions must not be specified"
    if mount.type in ("volume", "tmpfs") and "propagation" in options:
        yield "field BindOptions must not be specified"
    if mount.type == "volume":
        if subpath and not mount.source:
            yield "must not set Subpath when using anonymous volumes"
        if subpath.startswith("/") or posixpath.normpath(subpath).partition("/")[0] == "..":
            yield "subpath must be a relative path within the volume"
        if mount.read_only and not mount.source:
            yield "must not set ReadOnly mode when using anonymous volumes"


def _is_address(text: str) -> bool:
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True
