"""Builds a container's JSON for `docker ps` and `docker inspect`.

Follows daemon/inspect.go and cluster/executor/container in moby. A container's `spec` is its task. A container that was
created by `docker run` has no service.
"""

import re
from ipaddress import ip_interface
from typing import Any

from swarmsim.analysis.report.tables import human_duration
from swarmsim.api import docker_json as dj
from swarmsim.api.docker_json.templates import template_to_json
from swarmsim.api.health import DEFAULT_INTERVAL, DEFAULT_RETRIES, Health, health_check
from swarmsim.api.objects import Network, Task
from swarmsim.api.specs import HealthConfig, Mount, PublishMode
from swarmsim.api.values import Micros
from swarmsim.scenario.steps.daemon.local_images import image_of
from swarmsim.world.cluster import Cluster
from swarmsim.world.sim.container import Container

Json = dict[str, Any]

DOCKER_ROOT = "/var/lib/docker"
ZERO_TIME = "0001-01-01T00:00:00Z"


def default_fields(value: Any, keys: str) -> Json:
    """Return a dict that maps each of the space-separated `keys` to `value`."""
    return dict.fromkeys(keys.split(), value)


_HOST_CONFIG = {
    **default_fields(None, "Binds VolumesFrom Links SecurityOpt Devices DeviceCgroupRules DeviceRequests"),
    **default_fields(None, "MemorySwappiness BlkioWeightDevice BlkioDeviceReadBps BlkioDeviceWriteBps"),
    **default_fields(None, "BlkioDeviceReadIOps BlkioDeviceWriteIOps OomKillDisable"),
    **default_fields("", "ContainerIDFile VolumeDriver Cgroup PidMode UTSMode UsernsMode CgroupParent"),
    **default_fields("", "CpusetCpus CpusetMems"),
    **default_fields(0, "CpuShares BlkioWeight CpuPeriod CpuQuota CpuRealtimePeriod CpuRealtimeRuntime"),
    **default_fields(0, "MemoryReservation CpuCount CpuPercent IOMaximumIOps IOMaximumBandwidth"),
    **default_fields(False, "AutoRemove Privileged PublishAllPorts"),
    **default_fields("private", "CgroupnsMode IpcMode"),
    **default_fields([], "MaskedPaths ReadonlyPaths"),
    "RestartPolicy": {"Name": "no", "MaximumRetryCount": 0},
    "ConsoleSize": [0, 0],
    "ShmSize": 64 << 20,
    "Runtime": "runc",
}
_NETWORK_SETTINGS = {
    **default_fields("", "Bridge LinkLocalIPv6Address EndpointID Gateway GlobalIPv6Address IPAddress"),
    **default_fields("", "IPv6Gateway MacAddress"),
    **default_fields(0, "LinkLocalIPv6PrefixLen GlobalIPv6PrefixLen IPPrefixLen"),
    **default_fields(None, "SecondaryIPAddresses SecondaryIPv6Addresses"),
    "HairpinMode": False,
}


def task_name(task: Task) -> str:
    return f"{task.service_name}.{task.slot or dj.docker_id(task.node_id)}.{task.id}"


def name_of(container: Container) -> str:
    return task_name(container.spec) if container.service else container.name


def command_of(container: Container) -> str:
    spec = container.spec.spec.container
    return " ".join((*spec.command, *spec.args))


def state_of(container: Container) -> str:
    if container.running:
        return "running"
    return "created" if container.exit_code is None else "exited"


def health_of(container: Container) -> str:
    if container.started_at is None or not health_check(container.spec.spec.container):
        return "none"
    return container.health.name.lower() if container.running else "unhealthy"


def health_summary(container: Container) -> Json:
    check = health_check(container.spec.spec.container)
    streak = (check.retries or DEFAULT_RETRIES) if check and container.health is Health.UNHEALTHY else 0
    return {"Status": health_of(container), "FailingStreak": streak}


def labels_of(container: Container) -> dict[str, str]:
    task = container.spec
    if not container.service:
        return dict(task.spec.container.labels)
    swarm_labels = {
        "node.id": dj.docker_id(task.node_id),
        "service.id": task.service_id,
        "service.name": task.service_name,
        "task": "",
        "task.id": task.id,
        "task.name": task_name(task),
    }
    return {**task.spec.container.labels, **{f"com.docker.swarm.{key}": value for key, value in swarm_labels.items()}}


def _expand_templates(container: Container, text: str) -> str:
    """Fill in a service's simple template placeholders, such as `{{.Task.Slot}}`."""
    if "{{" not in text or not container.service:
        return text
    task, node = container.spec, dj.docker_id(container.spec.node_id)
    values = {"Service.ID": task.service_id, "Service.Name": task.service_name, "Node.ID": node}
    values |= {"Node.Hostname": container.node, "Task.ID": task.id, "Task.Name": task_name(task)}
    values["Task.Slot"] = str(task.slot or node)
    return re.sub(r"\{\{\s*\.([\w.]+)\s*\}\}", lambda match: values.get(match[1], match[0]), text)


def volumes_of(container: Container) -> list[tuple[str, Mount]]:
    """Return the name and the mount of each volume that the container uses."""
    return [
        (_expand_templates(container, mount.source) or dj.hex_id(f"volume {container.task} {mount.target}"), mount)
        for mount in container.spec.spec.container.mounts
        if mount.type == "volume"
    ]


def _mounts(container: Container) -> list[Json]:
    mounts, names = [], {mount.target: name for name, mount in volumes_of(container)}
    for mount in container.spec.spec.container.mounts:
        data = {"Type": mount.type, "Source": _expand_templates(container, mount.source), "Destination": mount.target}
        propagation = mount.options.get("propagation", "rprivate" if mount.type == "bind" else "")
        extra = {"Mode": "", "RW": not mount.read_only, "Propagation": propagation}
        if name := names.get(mount.target):
            extra |= {"Name": name, "Source": f"{DOCKER_ROOT}/volumes/{name}/_data", "Mode": "z"}
            extra["Driver"] = mount.volume_driver or "local"
        mounts.append(data | extra)
    return mounts


def networks_of(cluster: Cluster, container: Container) -> list[tuple[Network, str]]:
    """Return each overlay network of the container, with the container's address on it in CIDR notation."""
    attached = [
        (cluster.store_recorder.last_recorded(Network, attachment.network_id), attachment.addresses)
        for attachment in container.spec.networks
    ]
    return [(network, addresses[0] if addresses else "") for network, addresses in attached if network is not None]


def mac_address(address: str) -> str:
    """Derive a MAC address from an IP address as Docker does: 10.0.1.5 gives 02:42:0a:00:01:05."""
    return ":".join(f"{byte:02x}" for byte in (2, 0x42, *ip_interface(address).ip.packed[-4:])) if address else ""


def _endpoints(cluster: Cluster, container: Container) -> Json:
    endpoints = {}
    attached = [(network.name, network.id, address) for network, address in networks_of(cluster, container)]
    for name, id, address in attached or [("bridge", dj.hex_id(f"network {container.node} bridge"), "")]:
        ip, _, prefix_length = (address if container.running else "").partition("/")
        endpoints[name] = {
            "IPAMConfig": {"IPv4Address": address.partition("/")[0]} if address else None,
            **default_fields(None, "Links Aliases DriverOpts"),
            **default_fields("", "Gateway IPv6Gateway GlobalIPv6Address"),
            **default_fields(0, "GwPriority GlobalIPv6PrefixLen"),
            "MacAddress": mac_address(ip),
            "NetworkID": id,
            "EndpointID": dj.hex_id(container.task + id) if container.running else "",
            "IPAddress": ip,
            "IPPrefixLen": int(prefix_length or 0),
            "DNSNames": [name_of(container), dj.container_id(container.task)[:12]] if address else None,
        }
    return endpoints


def _ports(container: Container) -> list[Json]:
    """Return the ports published in host mode. Other published ports do not belong to a container."""
    ports = container.spec.endpoint.ports if container.spec.endpoint else ()
    return [
        {"IP": "0.0.0.0", "PrivatePort": port.target_port, "PublicPort": dj.host_port(container.spec, port)}
        | {"Type": port.protocol}
        for port in ports
        if port.publish_mode is PublishMode.HOST
    ]


def _network_mode(endpoints: Json) -> str:
    return "host" if "host" in endpoints else "bridge"


def container_summary(cluster: Cluster, clock: dj.Clock, now: int, container: Container) -> Json:
    """Return the container's entry for `docker ps`. `now` is a timestamp in nanoseconds."""
    status, endpoints = "Created", _endpoints(cluster, container)
    if container.running:
        health = health_of(container)
        health = {"none": "", "starting": " (health: starting)"}.get(health, f" ({health})")
        status = f"Up {human_duration((now - clock(container.started_at or 0)) // 1000)}{health}"
    elif container.exit_code is not None:
        status = f"Exited ({container.exit_code}) {human_duration((now - clock(container.ended_at)) // 1000)} ago"
    return {
        "Id": dj.container_id(container.task),
        "Names": [f"/{name_of(container)}"],
        "Image": container.spec.spec.container.image,
        "ImageID": image_of(container).id,
        "Command": command_of(container),
        "Created": clock(container.created_at) // 10**9,
        "Ports": _ports(container) if container.running else [],
        "Labels": labels_of(container),
        "State": state_of(container),
        "Status": status,
        "HostConfig": {"NetworkMode": _network_mode(endpoints)},
        "NetworkSettings": {"Networks": endpoints},
        "Mounts": _mounts(container),
    }


def _health(container: Container, check: HealthConfig, clock: dj.Clock, now: Micros) -> Json:
    """Return the health status. Its log shows only the latest probe, assuming that one ran at every interval."""
    interval, start = check.interval or DEFAULT_INTERVAL, container.started_at or 0
    end = now if container.running else container.ended_at
    failed = container.health is Health.UNHEALTHY
    probe_time = dj.format_time(clock(end - (end - start) % interval))
    probe = {"Start": probe_time, "End": probe_time, "ExitCode": int(failed), "Output": "[simulated]"}
    log = [] if container.health is Health.STARTING else [probe]
    return {**health_summary(container), "Log": log}


def _state(container: Container, clock: dj.Clock, now: Micros) -> Json:
    state = {
        "Status": state_of(container),
        "Running": container.running,
        **default_fields(False, "Paused Restarting Dead"),
        "OOMKilled": container.out_of_memory,
        "Pid": dj.process_id(container.task) if container.running else 0,
        "ExitCode": container.exit_code or 0,
        "Error": "",
        "StartedAt": ZERO_TIME if container.started_at is None else dj.format_time(clock(container.started_at)),
        "FinishedAt": ZERO_TIME if container.exit_code is None else dj.format_time(clock(container.ended_at)),
    }
    check = health_check(container.spec.spec.container)
    if check is not None and container.started_at is not None:
        state["Health"] = _health(container, check, clock, now)
    return state


def _memory_with_swap(resources: Json) -> int:
    """Return the limit for memory and swap together, or -1 for unlimited swap. By default the two are equal in size."""
    memory: int = resources.get("Limits", {}).get("MemoryBytes", 0)
    swap: int = resources.get("SwapBytes", memory)
    if swap == -1:
        return -1
    return memory + (swap if swap >= 0 else memory)


def _host_config(template: Json) -> Json:
    """Return the `HostConfig`. It has no swappiness, which an engine with cgroup v2 discards without checking it."""
    spec, limits = template["ContainerSpec"], template.get("Resources", {}).get("Limits", {})
    log, dns = template.get("LogDriver", {}), spec.get("DNSConfig", {})
    hosts = [f"{parts[1]}:{parts[0]}" for parts in map(str.split, spec.get("Hosts", ())) if len(parts) > 1]
    return {
        **_HOST_CONFIG,
        "LogConfig": {"Type": log.get("Name", "json-file"), "Config": log.get("Options", {})},
        "CapAdd": spec.get("CapabilityAdd"),
        "CapDrop": spec.get("CapabilityDrop"),
        "Dns": dns.get("Nameservers"),
        "DnsOptions": dns.get("Options"),
        "DnsSearch": dns.get("Search"),
        "ExtraHosts": hosts or None,
        "GroupAdd": spec.get("Groups"),
        "OomScoreAdj": spec.get("OomScoreAdj", 0),
        "ReadonlyRootfs": spec.get("ReadOnly", False),
        "Memory": limits.get("MemoryBytes", 0),
        "MemorySwap": _memory_with_swap(template.get("Resources", {})),
        "NanoCpus": limits.get("NanoCPUs", 0),
        "PidsLimit": limits.get("Pids"),
        "Ulimits": spec.get("Ulimits", []),
        **{key: spec[key] for key in ("Mounts", "Sysctls", "Init", "Isolation") if key in spec},
    }


def container_details(cluster: Cluster, clock: dj.Clock, container: Container) -> Json:
    id, spec = dj.container_id(container.task), container.spec.spec.container
    template, endpoints = template_to_json(container.spec.spec), _endpoints(cluster, container)
    path, *arguments = (*spec.command, *spec.args) or ("",)
    folder = f"{DOCKER_ROOT}/containers/{id}"
    sandbox = dj.hex_id(f"sandbox {id}") if container.running else ""
    ports: Json = {}
    for host_port in _ports(container):
        binding = {"HostIp": host_port["IP"], "HostPort": str(host_port["PublicPort"])}
        ports.setdefault(f"{host_port['PrivatePort']}/{host_port['Type']}", []).append(binding)
    return {
        "Id": id,
        "Created": dj.format_time(clock(container.created_at)),
        "Path": path,
        "Args": arguments,
        "State": _state(container, clock, cluster.env.now),
        "Image": image_of(container).id,
        "ResolvConfPath": f"{folder}/resolv.conf",
        "HostnamePath": f"{folder}/hostname",
        "HostsPath": f"{folder}/hosts",
        "LogPath": f"{folder}/{id}-json.log",
        "Name": f"/{name_of(container)}",
        "RestartCount": 0,
        "Driver": "overlay2",
        "Platform": cluster.nodes[container.node].description.platform.os,
        **default_fields("", "MountLabel ProcessLabel AppArmorProfile"),
        "ExecIDs": None,
        "HostConfig": {**_host_config(template), "NetworkMode": _network_mode(endpoints), "PortBindings": ports},
        "GraphDriver": {"Name": "overlay2", "Data": {"ID": id}},
        "Mounts": _mounts(container),
        "Config": {
            "Hostname": _expand_templates(container, spec.hostname) or id[:12],
            "Domainname": "",
            "User": spec.user,
            **default_fields(False, "AttachStdin AttachStdout AttachStderr StdinOnce"),
            "Tty": bool(spec.options.get("tty")),
            "OpenStdin": bool(spec.options.get("stdin_open")),
            "Env": [_expand_templates(container, variable) for variable in spec.env],
            "Cmd": spec.args or None,
            "Entrypoint": spec.command or None,
            "Image": spec.image,
            **default_fields(None, "Volumes OnBuild"),
            "WorkingDir": spec.dir,
            "Labels": labels_of(container),
            **{key: value for key, value in template["ContainerSpec"].items() if key in ("Healthcheck", "StopSignal")},
            **({"ExposedPorts": {port: {} for port in ports}} if ports else {}),
        },
        "NetworkSettings": {
            **_NETWORK_SETTINGS,
            "SandboxID": sandbox,
            "SandboxKey": sandbox and f"/var/run/docker/netns/{sandbox[:12]}",
            "Ports": ports if container.running else {},
            "Networks": endpoints,
        },
    }
