"""Converts container specs to and from the Engine API's JSON (moby daemon/cluster/convert/container.go).

For a spec that was read from a Compose file, the JSON is the same as `docker stack deploy` stores in a real swarm.
"""

import json
from typing import Any

from ..specs import ContainerSpec, Driver, FileReference, HealthConfig, Mount
from .formats import micros, nanos, omit_empty
from .shapes import STRINGS, UINT32, Always, InvalidJson, Json, Pointer

DRIVER = {"Name": str, "Options": STRINGS}
_FILE = {"Name": Always(str), "UID": Always(str), "GID": Always(str), "Mode": Always(UINT32)}
_MOUNT = {
    "Type": Always(str, "bind"),
    "Source": str,
    "Target": str,
    "ReadOnly": bool,
    "Consistency": str,
    "BindOptions": {
        "Propagation": str,
        **dict.fromkeys(("NonRecursive", "CreateMountpoint", "ReadOnlyNonRecursive", "ReadOnlyForceRecursive"), bool),
    },
    "VolumeOptions": {"NoCopy": bool, "Labels": STRINGS, "Subpath": str, "DriverConfig": DRIVER},
    "ImageOptions": {"Subpath": str},
    "TmpfsOptions": {"SizeBytes": int, "Mode": UINT32, "Options": [[str]]},
}
CONTAINER = {
    "Image": str,
    "Labels": STRINGS,
    "Command": [str],
    "Args": [str],
    "Hostname": str,
    "Env": [str],
    "Dir": str,
    "User": str,
    "Groups": [str],
    "Privileges": {
        "CredentialSpec": dict.fromkeys(("Config", "File", "Registry"), Always(str)),
        "SELinuxContext": {"Disable": Always(bool), **dict.fromkeys(("User", "Role", "Type", "Level"), Always(str))},
        "Seccomp": {"Mode": str, "Profile": str},
        "AppArmor": {"Mode": str},
        "NoNewPrivileges": Always(bool),
    },
    "Init": Pointer(bool),
    "StopSignal": str,
    "TTY": bool,
    "OpenStdin": bool,
    "ReadOnly": bool,
    "Mounts": [_MOUNT],
    "StopGracePeriod": Pointer(int),
    "Healthcheck": {
        "Test": [str],
        **dict.fromkeys(("Interval", "Timeout", "StartPeriod", "StartInterval", "Retries"), int),
    },
    "Hosts": [str],
    "DNSConfig": {"Nameservers": [str], "Search": [str], "Options": [str]},
    "Secrets": [{"File": _FILE, "SecretID": str, "SecretName": Always(str)}],
    "Configs": [{"File": _FILE, "Runtime": {}, "ConfigID": str, "ConfigName": Always(str)}],
    "Isolation": Always(str, "default"),
    "Sysctls": STRINGS,
    "CapabilityAdd": [str],
    "CapabilityDrop": [str],
    "Ulimits": [{"Name": Always(str), "Hard": Always(int), "Soft": Always(int)}],
    "OomScoreAdj": int,
}

#: The keys of `ContainerSpec.options` that map directly to one JSON field.
_OPTIONS = {
    "tty": "TTY",
    "stdin_open": "OpenStdin",
    "read_only": "ReadOnly",
    "oom_score_adj": "OomScoreAdj",
    "extra_hosts": "Hosts",
    "sysctls": "Sysctls",
    "cap_add": "CapabilityAdd",
    "cap_drop": "CapabilityDrop",
}
_MOUNT_TYPES = ("bind", "volume", "tmpfs", "npipe", "cluster", "image")
_PROPAGATIONS = ("", "private", "rprivate", "shared", "rshared", "slave", "rslave")
_HEALTH_TIMES = ("Interval", "Timeout", "StartPeriod", "StartInterval")


def driver_from_json(data: Json | None) -> Driver | None:
    return None if data is None else Driver(data.get("Name", ""), data.get("Options", {}))


def driver_to_json(driver: Driver | None) -> Json | None:
    return None if driver is None else omit_empty(Name=driver.name, Options=dict(driver.options))


def container_from_json(data: Json) -> ContainerSpec:
    """Build a spec from `data`, which must already have been normalized with `read(…, CONTAINER)`."""
    health = data.get("Healthcheck")
    return ContainerSpec(
        image=data.get("Image", ""),
        command=tuple(data.get("Command", ())),
        args=tuple(data.get("Args", ())),
        hostname=data.get("Hostname", ""),
        env=tuple(data.get("Env", ())),
        dir=data.get("Dir", ""),
        user=data.get("User", ""),
        labels=data.get("Labels", {}),
        mounts=tuple(map(_mount_from_json, data.get("Mounts", ()))),
        secrets=_references_from_json(data, "Secret"),
        configs=_references_from_json(data, "Config"),
        healthcheck=None if health is None else _health_from_json(health),
        stop_grace_period=micros(data.get("StopGracePeriod")),
        stop_signal=data.get("StopSignal", ""),
        init=data.get("Init"),
        isolation="" if data["Isolation"] == "default" else data["Isolation"],
        options=_options_from_json(data),
    )


def container_to_json(spec: ContainerSpec) -> Json:
    """Return the JSON for a spec. The caller must normalize it with `read(…, CONTAINER)` to remove empty fields."""
    options, health = spec.options, spec.healthcheck
    credentials = options.get("credential_spec", {})
    runtime = [{"Runtime": {}, "ConfigName": credentials["config"]}] if "config" in credentials else []
    return {
        **{field: options.get(key) for key, field in _OPTIONS.items()},
        "Image": spec.image,
        "Labels": spec.labels,
        "Command": spec.command,
        "Args": spec.args,
        "Hostname": spec.hostname,
        "Env": spec.env,
        "Dir": spec.dir,
        "User": spec.user,
        "Privileges": {"CredentialSpec": credentials or None},
        "Init": spec.init,
        "StopSignal": spec.stop_signal,
        "Mounts": [_mount_to_json(mount) for mount in spec.mounts],
        "StopGracePeriod": nanos(spec.stop_grace_period),
        "Healthcheck": None if health is None else _health_to_json(health),
        "DNSConfig": omit_empty(Nameservers=options.get("dns"), Search=options.get("dns_search")) or None,
        "Secrets": [_reference_to_json(secret, "Secret") for secret in spec.secrets],
        "Configs": [_reference_to_json(config, "Config") for config in spec.configs] + runtime,
        "Isolation": spec.isolation,
        "Ulimits": [{"Name": name, **limits} for name, limits in options.get("ulimits", {}).items()],
    }


def _options_from_json(data: Json) -> Json:
    options = {key: data.get(field) for key, field in _OPTIONS.items()}
    dns = data.get("DNSConfig", {})
    options |= {"dns": dns.get("Nameservers"), "dns_search": dns.get("Search")}
    ulimits = data.get("Ulimits", ())
    options["ulimits"] = {ulimit["Name"]: {"soft": ulimit["Soft"], "hard": ulimit["Hard"]} for ulimit in ulimits}
    credentials = data.get("Privileges", {}).get("CredentialSpec", {})
    options["credential_spec"] = {key.lower(): text for key, text in credentials.items() if text}
    return {key: tuple(value) if isinstance(value, list) else value for key, value in sorted(options.items()) if value}


def _health_from_json(data: Json) -> HealthConfig:
    interval, timeout, period, start_interval = (micros(data.get(key)) for key in _HEALTH_TIMES)
    return HealthConfig(tuple(data.get("Test", ())), interval, timeout, period, start_interval, data.get("Retries", 0))


def _health_to_json(health: HealthConfig) -> Json:
    times = map(nanos, (health.interval, health.timeout, health.start_period, health.start_interval))
    return {"Test": health.test, **dict(zip(_HEALTH_TIMES, times, strict=True)), "Retries": health.retries}


def _mount_from_json(data: Json) -> Mount:
    if data["Type"].lower() not in _MOUNT_TYPES:
        raise InvalidJson(f"invalid MountType: {json.dumps(data['Type'])}")
    volume = data.get("VolumeOptions", {})
    propagation = data.get("BindOptions", {}).get("Propagation", "")
    if propagation.lower() not in _PROPAGATIONS:
        raise InvalidJson(f"invalid MountPropagation: {json.dumps(propagation)}")
    driver = volume.get("DriverConfig", {})
    options = omit_empty(
        driver_opts=driver.get("Options"),
        labels=volume.get("Labels"),
        nocopy=volume.get("NoCopy"),
        propagation=propagation,
        size=data.get("TmpfsOptions", {}).get("SizeBytes"),
        subpath=volume.get("Subpath"),
    )
    return Mount(
        type=data["Type"].lower(),
        target=data.get("Target", ""),
        source=data.get("Source", ""),
        read_only=data.get("ReadOnly", False),
        consistency=data.get("Consistency", ""),
        volume_driver=driver.get("Name", ""),
        options=options,
    )


def _mount_to_json(mount: Mount) -> Json:
    options: Any = mount.options
    volume = omit_empty(
        NoCopy=options.get("nocopy"),
        Labels=options.get("labels"),
        Subpath=options.get("subpath"),
        DriverConfig=omit_empty(Name=mount.volume_driver, Options=options.get("driver_opts")),
    )
    return {
        "Type": mount.type,
        "Source": mount.source,
        "Target": mount.target,
        "ReadOnly": mount.read_only,
        "Consistency": mount.consistency,
        "BindOptions": omit_empty(Propagation=options.get("propagation")) or None,
        "VolumeOptions": volume if volume or (mount.type == "volume" and mount.source) else None,
        "TmpfsOptions": omit_empty(SizeBytes=options.get("size")) or None,
    }


def _references_from_json(data: Json, kind: str) -> tuple[FileReference, ...]:
    """Parse the references to secrets or configs, skipping runtime configs (credential specs), which are not files."""
    references = []
    for item in data.get(f"{kind}s", ()):
        if kind == "Config" and ("File" in item) == ("Runtime" in item):
            error = "cannot specify both File and Runtime" if "File" in item else "either File or Runtime should be set"
            raise InvalidJson(f"invalid Config: {error}")
        if "Runtime" not in item:
            file = item.get("File") or {"Name": "", "UID": "", "GID": "", "Mode": 0}
            name, id = item[f"{kind}Name"], item.get(f"{kind}ID", "")
            references.append(FileReference(name, file["Name"], file["UID"], file["GID"], file["Mode"], id))
    return tuple(references)


def _reference_to_json(reference: FileReference, kind: str) -> Json:
    file = {"Name": reference.target, "UID": reference.uid, "GID": reference.gid, "Mode": reference.mode}
    return {"File": file, f"{kind}ID": reference.id, f"{kind}Name": reference.name}
