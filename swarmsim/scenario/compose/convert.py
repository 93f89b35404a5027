"""Converts a decoded stack to the service, network, secret and config specs that a manager stores.

This combines two conversions: docker/cli cli/compose/convert builds the request, and moby daemon/cluster/convert turns
it into a spec. It includes the checks that `docker stack deploy` makes but `docker stack config` does not: images,
undefined names, modes and CPUs. A value that SwarmKit cannot represent, such as the restart condition `bogus`, is an
error here, with the daemon's message. Everything else, such as constraints, is left to the control API.

Services are returned in file order, whereas the real client's order is random. Fields are sorted where the client sorts
them, and also where it sends an unordered Go map, so that equal files give equal specs.
"""

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import field
from functools import cached_property
from pathlib import Path
from typing import Any

from swarmsim.api.behaviour import DEFAULT_JOB_RUN_TIME, SERVE_READERS, check_cpu_settings, settings_from_labels
from swarmsim.api.health import health_check
from swarmsim.api.image_names import normalize_reference
from swarmsim.api.records import dataclass
from swarmsim.api.specs import (
    IMAGE_LABEL,
    NAMESPACE_LABEL,
    ConfigSpec,
    ContainerBehaviour,
    ContainerSpec,
    Driver,
    EndpointSpec,
    FailureAction,
    FileReference,
    GenericResource,
    Global,
    GlobalJob,
    HealthConfig,
    IpamConfig,
    Mount,
    NetworkAttachmentConfig,
    NetworkSpec,
    Placement,
    PortConfig,
    PublishMode,
    Replicated,
    ReplicatedJob,
    ResolutionMode,
    ResourceRequirements,
    Resources,
    RestartCondition,
    RestartPolicy,
    SecretSpec,
    ServiceMode,
    ServiceSpec,
    TaskSpec,
    UpdateConfig,
    UpdateOrder,
)
from swarmsim.api.values import format_duration
from swarmsim.files import FileTooLarge
from swarmsim.scenario.catalogue import read_like
from swarmsim.text import closest_match, without_secrets
from . import env_file, units
from .decode import Body, ComposeConfig
from .measured import MEASURED, measured_in_use
from .reader import KeyPath, ProblemCallback

#: The placeholder content of external secrets and configs and of missing files. A manager rejects an empty secret.
STAND_IN = b"\n"

#: Networks that every daemon has; they are not created, and have no aliases.
_PREDEFINED = ("host", "bridge", "none")
#: The local bridge network through which each host's containers reach the outside world.
_GATEWAY = "docker_gwbridge"
#: Drivers of networks that are local to one daemon.
_LOCAL_DRIVERS = ("bridge", "host", "none", "macvlan", "ipvlan", "null")


@dataclass(frozen=True)
class Naming:
    """The names and labels of a stack's objects. `stack` is "" for objects that a scenario defines inline."""

    stack: str = ""

    def scope(self, name: str) -> str:
        return f"{self.stack}_{name}" if self.stack else name

    def full_name(self, name: str, keys: Body) -> str:
        """Return the name of a network, volume, secret or config: its `name` key, or else its scoped name."""
        return str(keys.get("name") or self.scope(name))

    def labels(self, labels: Mapping[str, str] | None) -> dict[str, str]:
        """Return the labels with the stack's namespace label added, sorted."""
        stack_labels = {NAMESPACE_LABEL: self.stack} if self.stack else {}
        return dict(sorted({**(labels or {}), **stack_labels}.items()))


def external_warning(kind: str, name: str) -> str:
    text = f"{kind} {without_secrets(name, name)} is external and is assumed to exist"
    return f"{text}, an attachable overlay network" if kind == "network" else text


@dataclass
class Converter:
    """A converter for one configuration. It calls `report` with each problem and `warn` with each warning."""

    config: ComposeConfig
    naming: Naming
    stand_in: bool  # treat missing files as empty
    report: ProblemCallback
    warn: Callable[[str], None]
    #: Kind -> the names of the external objects in use. The inner dicts are ordered sets.
    external: dict[str, dict[str, None]] = field(
        default_factory=lambda: {kind: {} for kind in ("network", "secret", "config")}
    )
    depends_on_as_needs: bool = False  # a service exits while a service that it `depends_on` is not serving
    missing_files: list[str] = field(default_factory=list)
    is_only_in_override: Callable[[str], bool] = lambda service: False

    def services(self) -> tuple[ServiceSpec, ...]:
        return tuple(self.service(name) for name in self.config.services)

    def service(self, name: str) -> ServiceSpec:
        return _ServiceConverter(self, name, self.config.services[name]).spec()

    # -- networks --
    def networks(self) -> tuple[NetworkSpec, ...]:
        """Return the networks that some service uses, including `default` and external networks.

        Networks that a scenario defines inline are created even if they are unused, because an update may name them.
        """
        used = {name for body in self.config.services.values() for name in self.attached(body)}
        if not self.naming.stack:
            used |= set(self.config.networks)
        order = [name for name in self.config.networks if name in used]
        if "default" in used and "default" not in order:
            order.append("default")
        specs: dict[str, NetworkSpec] = {}
        for name in order:
            spec = self.network(name, self.config.networks.get(name, {}))
            if spec is not None:
                specs.setdefault(spec.name, spec)
        return tuple(specs.values())

    def attached(self, body: Body) -> Iterable[str]:
        """Return the names of a service's networks. In a stack, a service without any is attached to `default`."""
        return body.get("networks") or (["default"] if self.naming.stack else [])

    def network_name(self, name: str) -> str:
        return self.naming.full_name(name, self.config.networks.get(name, {}))

    def network(self, name: str, keys: Body) -> NetworkSpec | None:
        scoped = self.network_name(name)
        if keys.get("external"):
            return self.external_network(name, scoped)
        driver = keys.get("driver") or "overlay"
        if driver in _LOCAL_DRIVERS:
            text = f"The network {scoped} cannot be used with services. Only networks scoped to the swarm can be used"
            rest = "such as those created with the overlay driver; write driver: overlay"
            self.report(("networks", name, "driver"), f"{text}, {rest}")
        ipam = keys.get("ipam") or {}
        return NetworkSpec(
            scoped,
            self.naming.labels(keys.get("labels")),
            driver,
            _sorted(keys.get("driver_opts")),
            internal=bool(keys.get("internal")),
            attachable=bool(keys.get("attachable")),
            ipam=tuple(IpamConfig(pool.get("subnet") or "") for pool in ipam.get("config") or ()),
            ipam_driver=ipam.get("driver") or "",
        )

    def external_network(self, name: str, full_name: str) -> NetworkSpec | None:
        if full_name == "none":
            text = "The network none cannot be used with services. Only networks scoped to the swarm can be used"
            self.report(("networks", name), f"{text}, such as those created with the overlay driver; write another one")
        if full_name in (*_PREDEFINED, "ingress"):
            return None
        if full_name == _GATEWAY:
            text = f'network "{full_name}" is declared as external, but it is not in the right scope: "local"'
            self.report(("networks", name), f'{text} instead of "swarm"; write a network of driver overlay')
        self.external["network"][full_name] = None
        self.warn(external_warning("network", full_name))
        return NetworkSpec(full_name, attachable=True)

    # -- secrets and configs --
    def secrets(self) -> tuple[SecretSpec, ...]:
        """Return all declared secrets, except for external secrets that no service uses."""
        return tuple(
            SecretSpec(full_name, self.file_labels(keys), data, self.secret_driver(keys), self.templating(keys))
            for full_name, keys, data in self.files("secrets")
        )

    def configs(self) -> tuple[ConfigSpec, ...]:
        return tuple(
            ConfigSpec(full_name, self.file_labels(keys), data, self.templating(keys))
            for full_name, keys, data in self.files("configs")
        )

    def file_labels(self, keys: Body) -> dict[str, str]:
        return {} if keys.get("external") else self.naming.labels(keys.get("labels"))

    def secret_driver(self, keys: Body) -> Driver | None:
        driver = keys.get("driver")
        return Driver(driver, _sorted(keys.get("driver_opts"))) if driver and not keys.get("external") else None

    def templating(self, keys: Body) -> Driver | None:
        driver = keys.get("template_driver")
        return Driver(driver) if driver and not keys.get("external") else None

    def files(self, section: str) -> list[tuple[str, Body, bytes]]:
        """Return the name, keys and content of each secret or config that must exist before the services."""
        declared: dict[str, Body] = getattr(self.config, section)
        noun = section.removesuffix("s")
        used = self.used(section)
        by_name: dict[str, tuple[str, Body, bytes]] = {}
        for name, keys in declared.items():
            full_name = self.naming.full_name(name, keys)
            if keys.get("external"):
                if name in used and full_name not in by_name:
                    self.external[noun][full_name] = None
                    self.warn(external_warning(noun, full_name))
                    by_name[full_name] = (full_name, keys, STAND_IN)
                continue
            data = b"" if keys.get("driver") else self.content(section, name, keys)
            by_name.setdefault(full_name, (full_name, keys, data))
        return list(by_name.values())

    def used(self, section: str) -> set[str]:
        """Return the secrets or configs that some service uses. All inline ones count, as an update may name them."""
        if not self.naming.stack:
            return set(getattr(self.config, section))
        bodies = self.config.services.values()
        referenced = {reference.get("source", "") for body in bodies for reference in body.get(section) or ()}
        if section == "configs":
            referenced |= {(body.get("credential_spec") or {}).get("config", "") for body in bodies}
        return referenced

    def content(self, section: str, name: str, keys: Body) -> bytes:
        """Read the file of a secret or config. If that fails, return `STAND_IN` and report any problem."""
        if keys["base"] is None:
            return STAND_IN
        file: Path = keys["base"] / str(keys.get("file") or "")
        path = (section, name, "file")
        try:
            return env_file.read_side_file(file)
        except FileNotFoundError as error:
            self.missing_files.append(str(keys.get("file")))
            if not self.stand_in:
                self.report(path, f"{error}; {env_file.MISSING_FILE_HINT}")
        except FileTooLarge as error:
            self.report(path, str(error))
        except ValueError as error:
            self.report(path, f"{error}; write file: and the path of a file")
        return STAND_IN


class _ServiceConverter:
    """A converter from one service's Compose keys to its spec."""

    def __init__(self, converter: Converter, name: str, keys: Body) -> None:
        self.converter = converter
        self.naming = converter.naming
        self.name = name
        self.keys = keys
        self.deploy: Body = keys.get("deploy") or {}
        self.path: KeyPath = ("services", name)

    def report(self, text: str, *key: Any) -> None:
        """Report a problem at a key of the service, with the prefix that Docker's client uses."""
        self.converter.report((*self.path, *key), f"service {self.name}: {text}")

    def report_item(self, keys: Body, text: str) -> None:
        """Report a problem with a decoded list item, which has its own location under the key `at`."""
        source, path = keys["at"]
        source.report(path, f"service {self.name}: {text}")

    @property
    def is_job_without_run_time(self) -> bool:
        """True if the service is a job and `x-sim` does not set how long it runs."""
        is_job = self.deploy.get("mode") in ("replicated-job", "global-job")
        return is_job and "run" not in self.x_sim

    @cached_property
    def x_sim(self) -> dict[str, Any]:
        """The service's `x-sim` settings. Settings given as labels take precedence."""
        labelled: dict[str, Any] = {}
        readers = {"like": read_like, **SERVE_READERS}
        for path, owner in ((["deploy"], self.deploy), ([], self.keys)):  # the service's labels, then the container's
            try:
                labelled |= settings_from_labels(owner.get("labels") or {}, **readers)
                check_cpu_settings(labelled)
            except ValueError as error:
                self.report(str(error), *path, "labels")
                labelled.pop("load", None)  # so that a conflict with `cpu` is reported once
        settings = {**(self.keys.get("x-sim") or {}), **labelled}
        return {key: value for key, value in settings.items() if key not in SERVE_READERS}

    def behaviour(self) -> ContainerBehaviour:
        """Return the container's behaviour. A job in a stack file gets a default run time, as real files have none."""
        settings = {key: value for key, value in self.x_sim.items() if key != MEASURED}
        if MEASURED in self.x_sim:
            settings |= measured_in_use(self.x_sim, health_check(ContainerSpec("", healthcheck=self.healthcheck())))
        if self.is_job_without_run_time and self.naming.stack:
            settings["run"] = (DEFAULT_JOB_RUN_TIME, DEFAULT_JOB_RUN_TIME)
        settings["needs"] = self.needs()
        return ContainerBehaviour(**settings)

    def needs(self) -> tuple[tuple[str, str], ...]:
        """Return the dependencies by full name. A name that is not in this file must be another stack's service."""
        defined = self.converter.config.services
        depends_on = self.keys.get("depends_on") if self.converter.depends_on_as_needs else ()
        reactions = {name: "exit" for name in depends_on or () if name in defined}
        reactions |= dict(self.x_sim.get("needs", ()))
        return tuple(
            (self.naming.scope(name) if name in defined else name, effect) for name, effect in reactions.items()
        )

    def spec(self) -> ServiceSpec:
        labels = self.naming.labels(self.deploy.get("labels"))
        if self.is_job_without_run_time:
            text = "is a job, but its containers never exit; write x-sim: {run: 10s}"
            if self.naming.stack:
                time = format_duration(DEFAULT_JOB_RUN_TIME)
                text = f"is a job and is assumed to run for {time}; write x-sim: {{run: 5m}} to change that"
            self.converter.warn(f"service {self.name} {text}")
        if self.naming.stack:
            labels = dict(sorted({**labels, IMAGE_LABEL: self.keys.get("image") or ""}.items()))
        return ServiceSpec(
            name=self.naming.scope(self.name),
            task=self.task(),
            mode=self.mode(),
            labels=labels,
            update=self.update("update_config"),
            rollback=self.update("rollback_config"),
            endpoint=self.endpoint(),
        )

    def task(self) -> TaskSpec:
        logging = self.keys.get("logging")
        driver = None
        if logging is not None:
            driver = Driver(logging.get("driver") or "", _sorted(logging.get("options")))
        placement = self.deploy.get("placement") or {}
        return TaskSpec(
            self.container(),
            self.resources(),
            self.restart(),
            Placement(
                tuple(placement.get("constraints") or ()),
                tuple(p.get("spread", "") for p in placement.get("preferences") or ()),
                placement.get("max_replicas_per_node") or 0,
            ),
            driver,
            self.networks(),
            unsimulated=self.empty_settings(),
        )

    def empty_settings(self) -> str:
        """Return a patch with the empty objects that `docker stack deploy` sends. Adding one replaces the tasks."""
        resources = self.deploy.get("resources") or {}
        sent: dict[str, dict[str, Any]] = {}
        if empty := [key for key in ("limits", "reservations") if resources.get(key) == {}]:
            sent["Resources"] = {key.capitalize(): {} for key in empty}
        if {bool(self.keys[key]) for key in ("dns", "dns_search") if key in self.keys} == {False}:
            sent["ContainerSpec"] = {"DNSConfig": {}}
        return json.dumps(sent, sort_keys=True) if sent and self.naming.stack else ""

    # -- the container --
    def container(self) -> ContainerSpec:
        keys = self.keys
        variables = keys.get("environment") or {}
        return ContainerSpec(
            image=self.image(),
            command=tuple(keys.get("entrypoint") or ()),
            args=tuple(keys.get("command") or ()),
            hostname=keys.get("hostname") or "",
            env=tuple(sorted(name if value is None else f"{name}={value}" for name, value in variables.items())),
            dir=keys.get("working_dir") or "",
            user=keys.get("user") or "",
            labels=self.naming.labels(keys.get("labels")),
            mounts=self.mounts(),
            secrets=self.references("secrets"),
            configs=self.references("configs"),
            healthcheck=self.healthcheck(),
            stop_grace_period=keys.get("stop_grace_period"),
            stop_signal=keys.get("stop_signal") or "",
            init=keys.get("init"),
            isolation=keys.get("isolation") or "",
            options=self.options(),
            behaviour=self.behaviour(),
        )

    def image(self) -> str:
        text = self.keys.get("image") or ""
        try:
            return normalize_reference(text)
        except ValueError as error:
            # This message has no service prefix, because the client checks all images first.
            hint = "write image: nginx:1.27"
            if "image" not in self.keys and self.converter.is_only_in_override(self.name):
                hint = "only the override has this service, so rename or remove it there"
            services_with_image = [name for name, keys in self.converter.config.services.items() if keys.get("image")]
            if not text and (close := closest_match(self.name, services_with_image)):  # probably a typo in an override
                hint += f"; did you mean {close}?"
            message = f"invalid image reference for service {self.name}: {error}; {hint}"
            self.converter.report((*self.path, "image"), message)
            return text

    def options(self) -> dict[str, Any]:
        """Return the options that the control plane never reads, under their Compose keys."""
        keys = self.keys
        options = {key: keys[key] for key in ("tty", "stdin_open", "read_only", "oom_score_adj") if keys.get(key)}
        options |= {key: tuple(keys[key]) for key in ("dns", "dns_search") if keys.get(key)}
        hosts = [host.partition(":") for host in keys.get("extra_hosts") or ()]
        # As in cli/compose/convert `convertExtraHosts`, a name without an address is dropped.
        options["extra_hosts"] = tuple(f"{_without_brackets(ip)} {name}" for name, colon, ip in hosts if colon)
        options["sysctls"] = _sorted(keys.get("sysctls"))
        options["ulimits"] = {name: dict(limit) for name, limit in sorted((keys.get("ulimits") or {}).items())}
        options["cap_add"], options["cap_drop"] = _capabilities(keys.get("cap_add") or [], keys.get("cap_drop") or [])
        options["credential_spec"] = self.credentials()
        return _non_empty(**options)

    def credentials(self) -> dict[str, str]:
        """Return the `credential_spec`, with the full name of its config. Report invalid combinations."""
        spec = {key: text for key, text in (self.keys.get("credential_spec") or {}).items() if text}
        present = [key.capitalize() for key in ("config", "file", "registry") if key in spec]
        if len(present) > 1:
            names = (
                f'both "{present[0]}" and "{present[1]}"' if len(present) == 2 else '"Config", "File", and "Registry"'
            )
            self.report(f"invalid credential spec: cannot specify {names}; keep only one", "credential_spec")
        elif "config" in spec and spec["config"] not in self.converter.config.configs:
            self.report(f'undefined config "{spec["config"]}"; define it under configs:', "credential_spec", "config")
        elif "config" in spec:
            spec["config"] = self.naming.full_name(spec["config"], self.converter.config.configs[spec["config"]])
        return dict(sorted(spec.items()))

    def healthcheck(self) -> HealthConfig | None:
        keys = self.keys.get("healthcheck")
        if keys is None:
            return None
        if keys.get("disable"):
            if keys.get("test"):
                self.report("test and disable can't be set at the same time; remove one of them", "healthcheck")
            return HealthConfig(("NONE",))
        return HealthConfig(
            tuple(keys.get("test") or ()),
            keys.get("interval") or None,
            keys.get("timeout") or None,
            keys.get("start_period") or None,
            keys.get("start_interval") or None,
            keys.get("retries") or 0,
        )

    # -- volumes --
    def mounts(self) -> tuple[Mount, ...]:
        mounts = []
        for keys in self.keys.get("volumes") or ():
            try:
                mounts.append(self.mount(keys))
            except ValueError as error:
                self.report_item(keys, str(error))
        return tuple(mounts)

    def mount(self, keys: Body) -> Mount:
        kind = keys.get("type") or "volume"
        source = keys.get("source") or ""
        options: dict[str, Any] = {}
        if kind not in _MOUNT_OPTIONS:
            raise ValueError("volume type must be volume, bind, tmpfs, npipe, or cluster; write type: volume")
        for other in ("tmpfs", "bind", "volume", "cluster"):
            if other in keys and other not in _MOUNT_OPTIONS[kind]:
                raise ValueError(f"{other} options are incompatible with type {kind}; remove them")
        if kind == "tmpfs":
            if source:
                raise ValueError("invalid tmpfs source, source must be empty; remove source")
            options = _non_empty(size=(keys.get("tmpfs") or {}).get("size"))
        elif kind in ("bind", "npipe"):
            if not source:
                raise ValueError(f"invalid {kind} source, source cannot be empty; write source: …")
            options = _non_empty(propagation=(keys.get("bind") or {}).get("propagation"))
        elif source:
            return self.named_volume(kind, source, keys)
        elif kind == "cluster":
            raise ValueError("invalid cluster source, source cannot be empty; write source: and a volume's name")
        return self.plain_mount(kind, source, keys, options)

    def plain_mount(self, kind: str, source: str, keys: Body, options: Mapping[str, Any], driver: str = "") -> Mount:
        target = keys.get("target") or ""
        return Mount(
            type=kind,
            target=target,
            source=source,
            read_only=bool(keys.get("read_only")),
            consistency=keys.get("consistency") or "",
            volume_driver=driver,
            options=options,
        )

    def named_volume(self, kind: str, source: str, keys: Body) -> Mount:
        """Convert the mount of a declared volume. The client only describes the volume; the agent creates it."""
        volume_options = keys.get("volume") or {}
        options = _non_empty(nocopy=volume_options.get("nocopy"), subpath=volume_options.get("subpath"))
        if kind == "cluster" and source.startswith("group:"):
            return self.plain_mount(kind, source, keys, options)
        volume = self.converter.config.volumes.get(source)
        if volume is None:
            raise ValueError(f'undefined volume "{source}"; define it under volumes: at the top')
        full_name = self.naming.full_name(source, volume)
        if volume.get("external") or kind == "cluster":
            return self.plain_mount(kind, full_name, keys, options)
        labels = self.naming.labels(volume.get("labels"))
        options |= _non_empty(labels=labels, driver_opts=_sorted(volume.get("driver_opts")))
        return self.plain_mount(kind, full_name, keys, options, volume.get("driver") or "")

    # -- secrets and configs --
    def references(self, section: str) -> tuple[FileReference, ...]:
        noun = section.removesuffix("s")
        declared: dict[str, Body] = getattr(self.converter.config, section)
        references: list[FileReference] = []
        targets: dict[str, str] = {}
        for keys in self.keys.get(section) or ():
            source = keys.get("source", "")
            if source not in declared:
                self.report_item(keys, f'undefined {noun} "{source}"; define it under {section}: at the top')
                continue
            full_name = self.naming.full_name(source, declared[source])
            target = keys.get("target") or source
            if target in targets:
                text = f"duplicate {noun} target for {full_name} not allowed; write another target:"
                self.report_item(keys, text)
            targets[target] = full_name
            mode = keys.get("mode", 0o444)
            references.append(FileReference(full_name, target, keys.get("uid") or "0", keys.get("gid") or "0", mode))
        return tuple(sorted(references, key=lambda reference: (reference.name, reference.target)))

    # -- deploy --
    def mode(self) -> ServiceMode:
        mode = self.deploy.get("mode") or ""
        replicas = self.deploy.get("replicas")
        if mode in ("global", "global-job"):
            if replicas is not None:
                text = "replicas can only be used with replicated or replicated-job mode; remove replicas"
                self.report(text, "deploy", "replicas")
            return Global() if mode == "global" else GlobalJob()
        if mode == "replicated-job":
            return ReplicatedJob() if replicas is None else ReplicatedJob(replicas, replicas)
        if mode not in ("", "replicated"):
            text = f"Unknown mode: {mode}; write replicated, global, replicated-job or global-job"
            self.report(text, "deploy", "mode")
        return Replicated() if replicas is None else Replicated(replicas)

    def resources(self) -> ResourceRequirements:
        keys = self.deploy.get("resources") or {}
        generic = (keys.get("reservations") or {}).get("generic_resources") or ()
        generic_resources = tuple(GenericResource(r["kind"], r["value"]) for r in generic)
        return ResourceRequirements(
            self.amounts(keys.get("limits") or {}, "limits", ()),
            self.amounts(keys.get("reservations") or {}, "reservations", generic_resources),
        )

    def amounts(self, keys: Body, section: str, generic: tuple[GenericResource, ...]) -> Resources:
        cpus = 0
        if keys.get("cpus"):
            try:
                cpus = units.nano_cpus(keys["cpus"])
            except ValueError as error:
                self.report(f'{error}; write "0.5"', "deploy", "resources", section, "cpus")
        return Resources(cpus, keys.get("memory") or 0, generic, keys.get("pids") or 0)

    def restart(self) -> RestartPolicy | None:
        keys = self.deploy.get("restart_policy")
        if keys is None:
            return self.legacy_restart(self.keys.get("restart") or "")
        condition = keys.get("condition") or "any"
        if condition not in _CONDITIONS:
            text = f'invalid RestartCondition: "{condition}"; write none, on-failure or any'
            self.report(text, "deploy", "restart_policy", "condition")
        return RestartPolicy(
            _CONDITIONS.get(condition, RestartCondition.ANY),
            keys.get("delay"),
            keys.get("max_attempts") or 0,
            keys.get("window"),
        )

    def legacy_restart(self, text: str) -> RestartPolicy | None:
        """Convert `restart:`. Docker warns that it is ignored, but uses it if there is no `restart_policy`."""
        name, colon, count = text.partition(":")
        attempts = 0
        if colon and not name:
            self.report("invalid restart policy format: no policy provided before colon; write on-failure:3", "restart")
        elif count:
            try:
                attempts = units.parse_int(count) % (1 << 64)  # as in Go's conversion to uint64
            except ValueError:
                text = "invalid restart policy format: maximum retry count must be an integer; write on-failure:3"
                self.report(text, "restart")
        if name in ("", "no"):
            return None
        if name in ("always", "unless-stopped"):
            return RestartPolicy(RestartCondition.ANY)
        if name != "on-failure":
            self.report(f"unknown restart policy: {name}; write on-failure, or deploy.restart_policy", "restart")
        return RestartPolicy(RestartCondition.ON_FAILURE, max_attempts=attempts)

    def update(self, section: str) -> UpdateConfig | None:
        keys = self.deploy.get(section)
        if keys is None:
            return None
        action = keys.get("failure_action") or "pause"
        if action not in _ACTIONS:
            text = f"unrecognized update failure action {action}; write pause, continue or rollback"
            self.report(text, "deploy", section, "failure_action")
        return UpdateConfig(
            1 if keys.get("parallelism") is None else keys["parallelism"],
            keys.get("delay") or 0,
            _ACTIONS.get(action, FailureAction.PAUSE),
            keys.get("monitor") or None,
            keys.get("max_failure_ratio") or 0.0,
            UpdateOrder.START_FIRST if keys.get("order") == "start-first" else UpdateOrder.STOP_FIRST,
        )

    # -- networks and ports --
    def networks(self) -> tuple[NetworkAttachmentConfig, ...]:
        attachments = []
        keys = self.keys.get("networks") or {}
        for name in self.converter.attached(self.keys):
            body = keys.get(name) or {}
            if name != "default" and name not in self.converter.config.networks:
                self.report(f'undefined network "{name}"; define it under networks: at the top', "networks")
                continue
            target = self.converter.network_name(name)
            options = _sorted(body.get("driver_opts"))
            attachments.append(NetworkAttachmentConfig(target, self.aliases(target, body), options))
        return tuple(sorted(attachments, key=lambda attachment: attachment.target))

    def aliases(self, target: str, body: Body) -> tuple[str, ...]:
        """Return the user's aliases, then the service's short name. An inline service already has that name."""
        implicit = [self.name] if self.naming.stack and target not in _PREDEFINED else []
        return (*(body.get("aliases") or ()), *implicit)

    def endpoint(self) -> EndpointSpec:
        mode = (self.deploy.get("endpoint_mode") or "vip").lower()
        if mode not in ("vip", "dnsrr"):
            self.report(f'invalid resolution mode: "{mode}"; write vip or dnsrr', "deploy", "endpoint_mode")
        ports = [self.port(port) for port in self.keys.get("ports") or ()]
        resolution = ResolutionMode.DNSRR if mode == "dnsrr" else ResolutionMode.VIP
        return EndpointSpec(resolution, tuple(sorted(ports, key=lambda port: port.published_port)))

    def port(self, keys: Body) -> PortConfig:
        protocol = (keys.get("protocol") or "tcp").lower()
        mode = (keys.get("mode") or "ingress").lower()
        if protocol not in ("tcp", "udp", "sctp"):
            self.report_item(keys, f'invalid protocol "{protocol}" of a port; write tcp, udp or sctp')
        if mode not in ("ingress", "host"):
            self.report_item(keys, f'invalid mode "{mode}" of a port; write ingress or host')
        publish = PublishMode.HOST if mode == "host" else PublishMode.INGRESS
        return PortConfig("", protocol, keys.get("target") or 0, keys.get("published") or 0, publish)


#: The option groups that each type of mount may have.
_MOUNT_OPTIONS: dict[str, tuple[str, ...]] = {
    "volume": ("volume",),
    "bind": ("bind",),
    "tmpfs": ("tmpfs",),
    "npipe": ("bind",),
    "cluster": ("cluster",),
}
_CONDITIONS = {"none": RestartCondition.NONE, "on-failure": RestartCondition.ON_FAILURE, "any": RestartCondition.ANY}
_ACTIONS = {"pause": FailureAction.PAUSE, "continue": FailureAction.CONTINUE, "rollback": FailureAction.ROLLBACK}


def _sorted(keys: Mapping[str, str] | None) -> dict[str, str]:
    return dict(sorted((keys or {}).items()))


def _without_brackets(address: str) -> str:
    """Remove the brackets from an IPv6 address."""
    return address[1:-1] if len(address) > 2 and address.startswith("[") and address.endswith("]") else address


def _non_empty(**options: Any) -> dict[str, Any]:
    """Return the options that are set, sorted by name."""
    return {key: options[key] for key in sorted(options) if options[key]}


def _capabilities(add: list[str], drop: list[str]) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Normalize the added and dropped capabilities, like docker/cli opts/capabilities.go.

    Each gets the CAP_ prefix. ALL replaces the rest of its list, RESET is removed, and adding wins over dropping.
    """
    added, dropped = ({_capability(text) for text in texts} for texts in (add, drop))
    added, dropped = added - {"RESET"}, dropped - {"RESET"}
    added = {"ALL"} if "ALL" in added else added
    dropped = {"ALL"} if "ALL" in dropped else dropped
    return tuple(sorted(added)), tuple(sorted(dropped - added))


def _capability(text: str) -> str:
    name = text.strip().upper()
    return name if name in ("ALL", "RESET") or name.startswith("CAP_") else f"CAP_{name}"
