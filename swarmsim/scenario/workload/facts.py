"""Derives the properties of a service that diagnoses and fixes depend on, from its spec and the cluster.

*Local data* means volumes and host paths that a service writes to and that exist only on its own node.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property

from swarmsim.api.findings import Cause
from swarmsim.api.health import Health, first_verdict, health_check
from swarmsim.api.mounts import local_data, shared_data
from swarmsim.api.specs import (
    DEFAULT_MONITOR,
    NO_RESOURCES,
    GlobalJob,
    Mount,
    Placement,
    Replicated,
    ReplicatedJob,
    RestartCondition,
    RestartPolicy,
    UpdateConfig,
    UpdateOrder,
    is_within,
)
from swarmsim.api.values import Micros
from ..compose.origin import external_volumes
from ..deployment.placement_check import constraints_of, eligible, has_host_port, satisfies, tasks_per_node
from ..language.cluster_schema import HostConfig
from ..loader import Scenario
from .storage import CONFIG_FILES, data_mounts, driver_options, holds_data, image_name, is_disposable

#: A restart delay at least this long is treated as the cause of a late recovery, whatever else happened.
LONG_DELAY: Micros = 60_000_000
#: A new task waits only one minute for the old one, which gets its signal about 2 s late. This grace period fits.
SAFE_GRACE: Micros = 55_000_000
#: Paths that exist on every Linux host with Docker.
_ON_EVERY_HOST = re.compile(
    r"(/(etc|usr|tmp|var|var/log|var/lib|mnt|media|home)|/(var/run|run|dev|proc|sys|lib|usr/(s?bin|lib|share|src)|"
    r"var/lib/docker|var/log/(journal|syslog|auth\.log|messages)|etc/(localtime|timezone|hostname|hosts|machine-id|"
    r"os-release|passwd|group|resolv\.conf|ssl/certs|docker))(/.*)?)?/?"
)
#: Parts of a path or volume name that suggest a network file system.
_NETWORK_PATH = re.compile(
    r"(?<![a-z])(nfs|nas|gluster|gfs|ceph|efs|smb|cifs|samba|share[ds]?|moose|seaweed|juice)(fs)?(?![a-z])",
    re.IGNORECASE,
)


def under_another_stack_name(scenario: Scenario, host: str) -> str:
    """Return the service that a name such as `prod_db` or `tasks.prod_db` may mean if the stack's name is a guess."""
    host = host.lower().removeprefix("tasks.")
    if not scenario.is_name_assumed or "_" not in host:
        return ""
    stack = scenario.stack
    names = {stack.short_name(name).lower(): name for name in scenario.services}
    if host in names or host in names.values() or host.startswith(tuple(f"{other.name}_" for other in stack.others)):
        return ""
    matches = (name for name in names if re.fullmatch(rf"([\w-]+)_{re.escape(name)}(\.\1_[\w-]+)?", host))
    return names.get(max(matches, key=len, default=""), "")


def versions(scenario: Scenario) -> Iterator[Scenario]:
    """Yield the scenario, and a copy with the services of each later deploy."""
    yield scenario
    for stack in scenario.deploys.values():
        yield scenario.copy_with(stack=stack, services={spec.name: spec for spec in stack.services})


def doubt_about_nodes(option: str) -> str:
    return f"This rests on the made-up nodes. Describe yours with {option} or --nodes."


def looks_like_network_path(mount: Mount) -> bool:
    """Return whether a host path, a volume's device, or the name of an external volume suggests shared storage."""
    options = driver_options(mount)
    is_own_name = "labels" in mount.options or options.get("device")  # which may begin with the name of the stack
    return bool(_NETWORK_PATH.search(str(options.get("device", "")) if is_own_name else mount.source))


class ServiceFacts:
    """The properties of one service, identified by its full name. Missing parts of the spec get Docker's defaults."""

    def __init__(self, scenario: Scenario, name: str) -> None:
        self.scenario = scenario
        self.name = name
        self.spec = scenario.services[name]
        self.container = self.spec.task.container
        self.image = image_name(self.container)
        self.placement = self.spec.task.placement or Placement()
        self.update = self.spec.update or UpdateConfig()
        self.rollback = self.spec.rollback or UpdateConfig()
        self.restart = self.spec.task.restart or RestartPolicy()
        mode = self.spec.mode
        self.replicas = mode.replicas if isinstance(mode, Replicated) else None  # None for a global service or a job
        self.is_job = isinstance(mode, ReplicatedJob | GlobalJob)
        self.local_data = local_data(self.container)
        self.has_healthcheck = health_check(self.container) is not None

    def accepts(self, cause: Cause) -> bool:
        return cause.is_among(self.container.behaviour.accept)

    @property
    def has_data_per_slot(self) -> bool:
        """True if each replica has storage of its own, which shows that the service is meant to be scaled."""
        return any(".Task.Slot" in mount.source for mount in self.data_mounts)

    @property
    def size(self) -> int:
        """The number of tasks that it should have."""
        return len(self.eligible) if self.replicas is None else self.replicas

    @property
    def is_single_writer(self) -> bool:
        """True if a second container could corrupt the data, which rules out more replicas and start-first."""
        has_local_data = bool(self.local_data or self.anonymous_volumes)
        return has_local_data or (self.replicas == 1 and bool(shared_data(self.container)))

    @cached_property
    def data_sources(self) -> list[str]:
        """The local data, excluding configuration files, certificates, logs and caches."""
        mounts = (m for m in self.container.mounts if m.local_data in self.local_data)
        return [m.local_data for m in mounts if holds_data(m, self.image)]

    @property
    def data_mounts(self) -> list[Mount]:
        """The mounts of the data that the service writes, on its own node or on shared storage."""
        return [mount for mount in data_mounts(self.container) if mount.source]

    @property
    def seems_to_share_its_data(self) -> bool:
        return bool(self.data_sources) and all(map(self.may_be_on_the_network, self.data_sources))

    @property
    def has_volume(self) -> bool:
        """True if the service has a volume, host path or tmpfs for data. A tmpfs marks the data as disposable."""
        in_memory = (m.target for m in self.container.mounts if m.is_in_memory and not is_disposable(m.target))
        has_tmpfs = any(not path.startswith(("/dev", "/run")) for path in in_memory)
        return has_tmpfs or bool(self.data_sources or shared_data(self.container))

    @cached_property
    def local_volumes(self) -> list[str]:
        """The mounted volumes that are known to be local. Host paths are excluded: they could be network mounts."""
        external = external_volumes(self.scenario.stack.part_defining(self.name))
        mounts = (m for m in self.container.mounts if m.type == "volume" and m.source not in external)
        without_device = (f"volume {m.source}" for m in mounts if not driver_options(m).get("device"))
        # Both tests are needed: `local_storage` omits sources with a template, and `local_data` read-only ones.
        return [source for source in without_device if source in self.local_storage or source in self.local_data]

    def may_be_on_the_network(self, source: str) -> bool:
        """Return whether the path or name of this local data suggests a network mount."""
        mounts = (m for m in self.container.mounts if m.local_data == source and source not in self.local_volumes)
        return any(map(looks_like_network_path, mounts))

    @property
    def has_only_config_files(self) -> bool:
        """True if all local data is configuration files on the host. These need `configs`, not a pinned node."""
        is_config = (not source.startswith("volume ") and source.endswith(CONFIG_FILES) for source in self.local_data)
        return bool(self.local_data) and all(is_config) and not self.anonymous_volumes

    @property
    def anonymous_volumes(self) -> list[str]:
        """The mount points of data in volumes without a name. Every task gets new, empty ones."""
        return [mount.target for mount in data_mounts(self.container) if not mount.source]

    @property
    def custom_host_paths(self) -> list[str]:
        """The bind mounts that an operator must have created on the node."""
        binds = (m for m in self.container.mounts if m.type == "bind" and not _ON_EVERY_HOST.fullmatch(m.source))
        return [mount.source for mount in binds if not self.container.behaviour.is_shared(mount)]

    @property
    def assumed_host_paths(self) -> list[str]:
        """The bind mounts that are assumed to exist on several nodes, although the file does not confirm it."""
        behaviour = self.container.behaviour
        described = [path for _, paths in (*behaviour.paths, *behaviour.missing) for path in paths]
        return [path for path in self.custom_host_paths if len(self.eligible) > 1 and not is_within(path, described)]

    @cached_property
    def local_storage(self) -> set[str]:
        """The mounted local volumes and host paths, including read-only ones. Sources with a template are left out."""
        # `local_data` skips read-only mounts. A source with a template differs from task to task.
        mounts = tuple(replace(m, read_only=False) for m in self.container.mounts if "{{" not in m.source)
        return set(local_data(replace(self.container, mounts=mounts)))

    @cached_property
    def neighbours(self) -> list[ServiceFacts]:
        """The other services that must run on the same node, because both mount local data that one of them writes.

        Global services, and services that constraints keep apart, are meant to have separate copies.
        """
        if not self.replicas or not self.local_storage:
            return []
        others = (ServiceFacts(self.scenario, name) for name in self.scenario.services if name != self.name)
        return [
            other
            for other in others
            if other.replicas
            and self.local_storage & other.local_storage & {*self.data_sources, *other.data_sources}
            and any(host in self.eligible for host in other.eligible)
        ]

    @property
    def data_group(self) -> list[ServiceFacts]:
        """The service and all its direct and indirect `neighbours`, sorted by name."""
        group = [self]
        for member in group:  # the list grows until no member has a new neighbour
            group += [other for other in member.neighbours if all(other.name != known.name for known in group)]
        return sorted(group, key=lambda member: member.name)

    @property
    def depends_on_its_node(self) -> bool:
        """True if the service reads or writes data that other nodes do not have."""
        return bool(self.data_sources or self.neighbours)

    @property
    def starts_first(self) -> bool:
        """True if an update or a rollback starts the new container before it stops the old one."""
        return UpdateOrder.START_FIRST in (self.update.order, self.rollback.order)

    def watches_for(self, time: Micros) -> bool:
        """Return whether an update's `monitor` period notices a task that fails `time` after its start."""
        return (self.update.monitor or DEFAULT_MONITOR) > time

    @property
    def startup(self) -> Micros:
        """The time after its start during which a container may fail its health probes."""
        behaviour = self.container.behaviour
        return max(behaviour.health or behaviour.listen)

    @property
    def is_unhealthy_at_first(self) -> bool:
        """True if the health check can mark a container unhealthy before the program has started."""
        check = health_check(self.container)
        return check is not None and first_verdict(check, self.startup).health is Health.UNHEALTHY

    @property
    def has_ports(self) -> bool:
        return bool(self.spec.endpoint and self.spec.endpoint.ports)

    @property
    def has_sign_of_a_server(self) -> bool:
        """True for several replicas or a health check. Neither is proof: a one-off task can have them too."""
        return (self.replicas or 0) > 1 or self.has_healthcheck

    @property
    def port_is_proof(self) -> bool:
        """Whether a port or route would show that it keeps running. A policy that lets it end needs a second sign."""
        return self.restart.condition is RestartCondition.ANY or self.has_sign_of_a_server

    @property
    def has_host_port(self) -> bool:
        return has_host_port(self.spec)

    @property
    def uses_host_network(self) -> bool:
        """True for host networking. Two containers on one node then compete for a port, unknown to the scheduler."""
        return any(network.target == "host" for network in self.spec.task.networks)

    @cached_property
    def matching(self) -> list[HostConfig]:
        """The nodes that satisfy the service's constraints."""
        constraints = constraints_of(self.spec)
        return [] if constraints is None else [host for host in self.scenario.hosts if satisfies(host, constraints)]

    @cached_property
    def eligible(self) -> list[HostConfig]:
        """The matching nodes whose availability is active."""
        return eligible(self.matching, ())

    @cached_property
    def option_for_nodes(self) -> str:
        """If it is a guess how many nodes meet the constraints: the option that would tell. Otherwise ""."""
        keys = [constraint.key for constraint in constraints_of(self.spec) or () if constraint.equal]
        has_one_node = len(self.scenario.hosts) == 1 and not self.scenario.is_size_assumed
        if has_one_node or any(key.lower() in ("node.hostname", "node.id") for key in keys):
            return ""
        if labels := [re.escape(key.split(".", 2)[2]) for key in keys if ".labels." in key.lower()]:
            is_assumed = re.search(rf"[:.,]({'|'.join(labels)})=", " ".join(self.scenario.assumed))
            return "--label" if is_assumed else ""
        guessed = [f"--{host.role}s" for host in self.matching if host.role in self.scenario.assumed_roles]
        return "" if len(self.matching) - len(guessed) > 1 else ", ".join(dict.fromkeys(guessed))

    @property
    def reserves_made_up_resources(self) -> bool:
        """True if the service reserves memory or CPUs, and the user has not said how much of that the nodes have."""
        reserved = self.spec.task.resources.reservations if self.spec.task.resources else NO_RESOURCES
        cluster, assumed = self.scenario.data.get("cluster") or {}, " ".join(self.scenario.assumed)
        described = {
            key for keys in (cluster.get("defaults"), *(cluster.get("nodes") or {}).values()) for key in keys or ()
        }
        amounts = {"memory": reserved.memory_bytes, "cpus": reserved.nano_cpus}
        return any(amount and (key not in described or f"{key}=" in assumed) for key, amount in amounts.items())

    @property
    def is_confined(self) -> bool:
        """True if the constraints allow only one node."""
        return len(self.eligible) == 1 and bool(self.placement.constraints)

    @property
    def capacity(self) -> int | None:
        """The number of tasks that fit on the eligible nodes, or None if the tasks per node are not limited."""
        per_node = tasks_per_node(self.spec)
        return per_node * len(self.eligible) if per_node else None

    @property
    def has_spare_room(self) -> bool:
        """Whether one more task fits on the eligible nodes."""
        return self.capacity is None or (self.replicas is not None and self.capacity > self.replicas)
