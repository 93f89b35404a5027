"""Generates an exercise for each group of a service's features: its settings change while its tasks come and go.

Some exercises only list the values of their settings and the commands that concern them. `_walk` mixes those with the
commands that concern every service, and `rounds` adds the timing and the faults. To find out what is missing here, run
`python -m tests.tools.explore.branches`.
"""

from collections.abc import Callable, Sequence
from typing import ClassVar

from swarmsim.scenario.faults.exit import Exit
from swarmsim.scenario.faults.unhealthy import Unhealthy
from swarmsim.scenario.steps.api_request import ApiRequest
from swarmsim.scenario.steps.update import merged
from swarmsim.swarm.manager.allocator.network import VXLAN_IDS_OPTION
from .exercises import EXERCISE_COUNT, POLICIES, UPDATE_CHOICES, Exercise, Steps
from .objects import DRIVER, MOUNT
from .rollouts import BAD_VERSION, EXTRA, NETWORK, SECRET, Choices, nested
from .rounds import AT_ONCE, RoundGenerator
from .setup import Verb, YamlDict

WALK_LENGTH = 3  # the number of an exercise's own steps in a walk
GPU, DISK, PLUGIN, ARM_IMAGE, CONFIG = (f"{EXTRA}-{name}" for name in ("gpu", "ssd", "plugin", "arm:1", "config"))
NODE_CHOICES: Choices = (
    (0.8, nested("labels.zone", "a", "a", "b")),
    (0.7, nested("labels.rack", "1", "2")),
    (0.6, nested("engine_labels.row", "1", "2")),
    (0.8, nested("generic_resources", [f"{GPU}=3", f"{DISK}=1"], [f"{GPU}={name}" for name in "abc"])),
    (0.5, nested("plugins", [f"csi:{DRIVER}", f"volume:{PLUGIN}", f"log:{PLUGIN}"])),
    (0.4, nested("platform", "linux/aarch64")),
)
ADDRESS_POOLS = ["10.20.0.0/23", "10.21.0.0/16"]  # the first has room for only two networks
ZONE, RACK, ROW = ({"spread": label} for label in ("node.labels.zone", "node.labels.rack", "engine.labels.row"))
PREFERENCES = nested("deploy.placement.preferences", [ZONE], [ZONE, RACK], [ROW, ZONE], [{"spread": "node.id"}, RACK])
#: Settings that change how an update or rollback goes on.
PACES = (
    *nested("deploy.update_config", {"parallelism": 3, "delay": "0s"}, {"parallelism": 1, "delay": "5s"}),
    *nested("deploy.update_config", {"order": "start-first"}, {"order": "stop-first"}, {"monitor": "12s"}),
    *nested("deploy.update_config.failure_action", "rollback", "continue"),
    *nested("deploy.rollback_config", {"parallelism": 0}, {"delay": "4s", "order": "start-first"}),
    *nested("deploy.restart_policy", {"delay": "1s"}, {"delay": "12s"}, {"max_attempts": 1}),
    *nested("deploy.replicas", 1, 5),
)
#: The managers accept these mounts, and every node rejects them.
INVALID_MOUNTS = nested(
    "volumes",
    [{"type": "volume", "target": "data"}],
    [{"type": "volume", "source": f"{EXTRA}-path", "target": "/data"}],
    [{"type": "bind", "source": "/missing", "target": "/data"}],
)
INVALID_API_MOUNTS = [
    {"Type": kind, "Source": source, "Target": "/data"}
    for kind, source in (("bind", "a"), ("tmpfs", "a"), ("npipe", ""))
]
#: Only the first of these has a usable address for its gateway.
API_POOLS = (
    {"Subnet": "172.29.0.0/24", "IPRange": "172.29.0.64/26", "Gateway": "172.29.0.1"},
    {"Subnet": "172.29.1.0/24", "IPRange": "172.29.1.0/32"},
    {"Subnet": "172.29.2.0/24", "Gateway": "172.29.2.255"},
)
ALL_AT_ONCE: YamlDict = {"deploy": {"update_config": {"parallelism": 0, "failure_action": "continue"}}}
#: Endless restarts are expensive and show nothing new.
FEW_ATTEMPTS: YamlDict = {"deploy": {"restart_policy": {"max_attempts": 2}}}


class FeatureGenerator(RoundGenerator):
    more_verbs: ClassVar[tuple[Verb, ...]] = (*RoundGenerator.more_verbs, ApiRequest, Exit, Unhealthy)

    def _pick_exercises(self) -> list[Exercise]:
        """Take a third of the exercises in turn, because a random choice leaves some out of a short search."""
        due = EXERCISES[self.data["seed"] % 3 :: 3]
        others = [exercise for exercise in EXERCISES if exercise not in due]
        return [*due, *self.rng.sample(others, EXERCISE_COUNT - len(due))]

    def _install_plugin(self) -> None:
        """Also make the nodes differ, unless the base scenario describes its nodes or images."""
        if not self.data["cluster"].keys() & {"nodes", "defaults", "images"}:
            hosts = [*self.setup.managers, *self.setup.workers]
            self._extend(cluster={"nodes": {host: self._random_settings(NODE_CHOICES) for host in hosts}})
        if "swarm" not in self.data["cluster"]:
            self._extend(cluster=self._random_settings([(0.3, nested("swarm.default_addr_pool", ADDRESS_POOLS))]))
        super()._install_plugin()

    def _walk(self, name: str, settings: Sequence[YamlDict], *steps: YamlDict) -> Steps:
        """Yield some of the `steps` and of the updates to `settings`, and two commands that suit any service."""
        own = [*({"update": name, **setting} for setting in settings), *steps]
        general: list[YamlDict] = [{"kill": name}, {"update": name, "force": True}, {"rollback": name}]
        if "replicas" in self.data["services"][name]["deploy"]:
            general += [{"scale": name, "replicas": self.rng.randint(*limits)} for limits in ((0, 2), (3, 7))]
        chosen = [*self._pick(WALK_LENGTH, *own), *self._pick(2, *general)]
        yield from self._pick(len(chosen), *chosen)

    def _any_mode(self) -> YamlDict:
        return self.rng.choice(nested("deploy", {"replicas": 2}, {"replicas": 3}, *[{"mode": "global"}] * 2))

    def _relabel(self) -> YamlDict:
        return {"label": self._random_host(), "labels": {"zone": self.rng.choice(("a", "b", "c", None))}}

    # -- the exercises --
    def _spreading(self, name: str) -> Steps:
        """Spread over labels that some nodes lack and that change, sometimes from an uneven start."""
        uneven = nested("x-sim.starts_on", [self._random_host()] * 3)
        limits = nested("deploy.placement", {"max_replicas_per_node": 2}, {"constraints": ["node.labels.rack != 1"]})
        first, second = self._pick(2, *PREFERENCES)
        self._define(name, self._replicas(3, 4), first, self._random_settings([(0.5, uneven), (0.5, limits)]))
        yield from (self._relabel(), {"scale": name, "replicas": self.rng.randint(5, 7)})
        yield from ({"update": name, **second}, AT_ONCE, {"scale": name, "replicas": self.rng.randint(9, 12)})
        yield from self._pick(1, self._relabel(), {"remove_node": self._random_worker(), "force": True})
        yield from (AT_ONCE, {"kill": name}, {"scale": name, "replicas": 3})

    def _changing_pace(self, name: str) -> Steps:
        """Change settings in the middle of an update, and in the middle of a rollback."""
        self._define(name, self._random_settings(UPDATE_CHOICES))
        yield from (self._image_update(name), AT_ONCE, {"update": name, **self.rng.choice(PACES)})
        yield self._image_update(name)
        yield from ({"rollback": name}, AT_ONCE, {"update": name, **self.rng.choice(PACES)})
        yield {"kill": name}

    def _interrupted_update(self, name: str) -> Steps:
        """Disturb the rollback of a broken version, and then an update. The first version may be broken too."""
        actions = {config: {"failure_action": "rollback"} for config in ("update_config", "rollback_config")}
        first_version = self._random_settings([(0.5, [self._random_settings(BAD_VERSION)])])
        self._define(name, self._random_settings(UPDATE_CHOICES), {"deploy": actions}, first_version)
        yield self._image_update(name) | self._random_settings(BAD_VERSION)
        yield from self._pick(2, {"kill": name}, {"kill": name}, {"update": name, **self.rng.choice(PACES)})
        yield from (self._image_update(name), AT_ONCE)
        yield from self._pick(1, {"remove": name}, {"rollback": name}, {"kill": name})

    def _files(self, name: str) -> Steps:
        """Make a node release a secret and a config, and then need them again."""
        self._extend(configs={CONFIG: {"external": True}}, secrets={f"{name}-key": {"external": True}})
        files = {"secrets": [self.rng.choice((SECRET, f"{name}-key"))], "configs": [CONFIG]}
        self._define(name, self._replicas(1, 2), self._on_one_node(), files)
        yield from self.rng.choice(
            (
                ({"scale": name, "replicas": 0}, {"scale": name, "replicas": 2}),
                ({"update": name, "secrets": [], "configs": []}, {"update": name, **files}),
            )
        )
        yield from self._pick(2, {"kill": name}, {"kill": f"{name}.1"}, self._image_update(name))

    def _devices(self, name: str) -> Steps:
        """Reserve generic resources, which some nodes count and others name."""
        amounts = ([{"discrete_resource_spec": {"kind": GPU, "value": value}}] for value in (0, 1, 2))
        reservations = nested("deploy.resources.reservations.generic_resources", *amounts)
        for service, reservation in zip((name, f"{name}-rival"), self._pick(2, *reservations), strict=True):
            self._define(service, self._any_mode(), reservation)
        touch_all = {"label": [*self.setup.managers, *self.setup.workers][:5], "labels": {name: "a"}}
        yield from self._walk(name, [], touch_all, {"kill": name}, self._image_update(name))

    def _special_nodes(self, name: str) -> Steps:
        """Require a platform, plugins or a label that only some nodes have."""
        images = {ARM_IMAGE: "linux/arm64", **(self.data["cluster"].get("images") or {})}
        self._extend(cluster={"images": images}, volumes={f"{name}-data": {"driver": PLUGIN}})
        needs: list[YamlDict]
        needs = [{"image": ARM_IMAGE}, {"logging": {"driver": PLUGIN}}, {"volumes": [f"{name}-data:/data"]}]
        (in_zone,) = nested("deploy.placement.constraints", ["node.labels.zone == a"])
        self._define(f"{name}-global", {"deploy": {"mode": "global"}}, in_zone)
        first, *others = self._pick(len(needs) + 1, *needs, in_zone)
        order = self.rng.choice(nested("deploy.update_config.order", "start-first", "stop-first"))
        self._define(name, self._any_mode(), ALL_AT_ONCE, order, first)
        yield from self._walk(name, others, self._relabel())

    def _endings(self, name: str) -> Steps:
        """Let containers end in every way, under restart policies that change."""
        policies = nested("deploy.restart_policy", *POLICIES, {"max_attempts": 2, "window": "20s"})
        health = {"healthcheck": {"test": "true", "interval": "1s", "timeout": "100ms", "retries": 2}}
        stops = nested("x-sim", {"stop_exit": 0, "health": "1s"}, {"stop_exit": 0, "on_stop": "complete"}, {})
        on_failure = nested("deploy.restart_policy.condition", "on-failure")
        self._define(name, self._any_mode(), health, self._random_settings([(1, stops), (0.6, on_failure)]))
        hang = {"unhealthy": name, "for": self._capped(5_000)}
        yield from self._walk(name, [self.rng.choice(policies)], {"exit": name}, hang)
        yield from (AT_ONCE, self._image_update(name))

    def _rejections(self, name: str) -> Steps:
        """Deploy mounts that nodes reject."""
        self._extend(volumes={f"{EXTRA}-path": {"name": "/data"}})
        missing = {"x-sim": {"missing": {self._random_host(): "/missing"}}}
        self._define(name, self._replicas(1, 2), ALL_AT_ONCE, FEW_ATTEMPTS, missing)
        yield from self._walk(name, INVALID_MOUNTS)

    def _busy_jobs(self, name: str) -> Steps:
        """Disturb a job of each kind while it runs, and start it again."""
        run = {"x-sim": {"run": "15s..30s"}}
        policy = self._random_settings([(0.5, nested("deploy.restart_policy", *POLICIES))])
        everywhere, node = f"{name}-global", self._random_host()
        constraint = nested("deploy.placement.constraints", ["node.labels.zone != b"])
        self._define(everywhere, run, {"deploy": {"mode": "global-job"}}, *constraint)
        self._define(name, run, {"deploy": {"mode": "replicated-job", "replicas": 3}}, policy)
        yield from ({"drain": node}, AT_ONCE, {"kill": name}, AT_ONCE, {"kill": everywhere})
        resize = {"scale": name, "replicas": self.rng.choice((1, 5))}
        for step in self._pick(3, {"kill": name}, {"exit": f"{name}.1"}, resize, self._image_update(name)):
            yield from (step, AT_ONCE, *self._pick(1, {"kill": everywhere}, {"update": everywhere, "force": True}))
        yield from ({"activate": node}, AT_ONCE, {"remove": self.rng.choice((name, everywhere))})

    def _small_networks(self, name: str) -> Steps:
        """Use up the addresses of a network, so that tasks, nodes and another service wait for one."""
        prefix, network = f"192.168.{self.rng.randrange(256)}", f"{name}-net"
        subnets = self.rng.choice((["0/29"], ["0/29", "8/31"], ["0/29", "8/29", "16/30"], ["0/28"]))
        self._extend(networks={network: {"ipam": {"config": [{"subnet": f"{prefix}.{end}"} for end in subnets]}}})
        for service in (name, f"{name}-late"):
            self._define(service, self._replicas(1), {"networks": [network]}, FEW_ATTEMPTS)
        yield {"scale": name, "replicas": self.rng.randint(6, 9)}
        yield {"create": f"{name}-late"}
        yield from self._pick(2, {"scale": name, "replicas": 1}, {"kill": name}, {"update": name, "networks": []})
        yield {"remove": name}

    def _unusual_networks(self, name: str) -> Steps:
        """Use the host's network, an IPv6 subnet, and networks that cannot be set up."""
        local, first, second, broken = (f"{name}-{kind}" for kind in ("host", "first", "second", "broken"))
        subnet = {"ipam": {"config": [{"subnet": self.rng.choice(("10.0.200.0/24", "fd00:1::/120"))}]}}
        self._extend(networks={local: {"external": True, "name": "host"}, first: subnet, second: subnet})
        self._extend(networks={broken: {"driver_opts": {VXLAN_IDS_OPTION: "20000000"}}})
        self._define(local, self._replicas(1), {"networks": [local]})
        mode = self.rng.choice(nested("deploy.endpoint_mode", "vip", "dnsrr"))
        self._define(name, self._replicas(1, 2), {"networks": [second], "ports": []}, mode)
        yield from self._pick(3, {"remove_network": first}, {"remove_network": broken}, {"kill": local})
        yield from self._pick(2, {"create_network": broken}, self._image_update(local))

    def _publishing(self, name: str) -> Steps:
        """Change how a service is reached, while the ingress network is replaced."""
        self._define(name, self._replicas(1, 2), {"networks": [NETWORK], "ports": []}, ALL_AT_ONCE)
        yield from ({"remove_network": "ingress"}, AT_ONCE, {"update": name, "deploy": {"endpoint_mode": "dnsrr"}})
        on_host = nested("ports", *([{"target": 80, "published": port, "mode": "host"}] for port in (18005, 18006)))
        yield from ({"update": name, **ports} for ports in on_host)
        yield from ({"create_network": "ingress"}, AT_ONCE, {"update": name, "deploy": {"endpoint_mode": "vip"}})
        for ports in self._pick(2, *nested("ports", ["18005:80", "81"], ["81", "18006:82/udp"], ["18005:81", "80"])):
            yield {"update": name, **ports}

    def _two_volumes(self, name: str) -> Steps:
        """Mount two cluster volumes, take one away and give it back, and finally remove them."""
        first, second = volumes = f"{name}-a", f"{name}-b"
        self._extend(volumes={volume: {"external": True} for volume in volumes})
        mounts = [{**MOUNT, "source": volume, "target": f"/{volume}"} for volume in volumes]
        node = self._random_worker()
        pinned = nested("deploy.placement.constraints", [f"node.hostname == {node}"])
        self._define(name, self._any_mode(), {"volumes": mounts}, self._random_settings([(0.5, pinned)]))
        for volume in volumes:
            access = {"scope": self.rng.choice(("single", "multi")), "sharing": "all"}
            yield from ({"create_volume": volume, "driver": DRIVER, "group": name, **access}, AT_ONCE)
        yield {"create": name}
        yield from ({"update_volume": first, "availability": "drain"}, AT_ONCE, self._outage_of(node))
        yield {"update_volume": first, "availability": "active"}
        yield from ({"remove": name}, AT_ONCE, {"remove_volume": second, "force": True})
        yield from ({"remove_volume": first}, AT_ONCE, self._outage_of(node))

    def _short_lives(self, name: str) -> Steps:
        """Remove objects before the leader has finished setting them up."""
        for mode in self._pick(3, *nested("deploy.mode", "replicated", "global", "replicated-job", "global-job")):
            service = f"{name}-{mode['deploy']['mode']}"
            self._define(service, mode, {"networks": [NETWORK], "x-sim": {"run": "5s"}}, FEW_ATTEMPTS)
            yield from ({"create": service}, AT_ONCE, {"create_network": service})
            for _ in range(2):  # the first attempt may come too soon
                yield from (AT_ONCE, {"remove": service}, AT_ONCE, {"remove_network": service})
        yield from ({"create_volume": name, "driver": DRIVER}, AT_ONCE, {"remove_volume": name, "force": True})

    def _bare_specs(self, name: str) -> Steps:
        """Use the Engine API, which can leave out what Docker's client always sends, and can limit an address range."""
        for network, pool in zip((name, f"{name}-a", f"{name}-b"), API_POOLS, strict=True):
            body = {"Name": network, "Driver": "overlay", "IPAM": {"Config": [pool]}}
            yield from (AT_ONCE, {"api": "POST /networks/create", "body": body})
        template = {"ContainerSpec": {"Image": f"{name}:1"}, "Networks": [{"Target": name}]}
        mode: YamlDict = self.rng.choice(({"Replicated": {"Replicas": 3}}, {"Global": {}}))
        yield {"api": "POST /services/create", "body": {"Name": name, "TaskTemplate": template, "Mode": mode}}
        for i, mount in enumerate(INVALID_API_MOUNTS):
            bad = merged(template, {"ContainerSpec": {"Mounts": [mount]}, "RestartPolicy": {"Condition": "none"}})
            yield from (AT_ONCE, {"api": "POST /services/create", "body": {"Name": f"{name}-{i}", "TaskTemplate": bad}})
        yield {"api": f"DELETE /services/{name}"}


EXERCISES: list[Callable[..., Steps]] = [
    FeatureGenerator._spreading,
    FeatureGenerator._changing_pace,
    FeatureGenerator._interrupted_update,
    FeatureGenerator._files,
    FeatureGenerator._devices,
    FeatureGenerator._special_nodes,
    FeatureGenerator._endings,
    FeatureGenerator._rejections,
    FeatureGenerator._busy_jobs,
    FeatureGenerator._small_networks,
    FeatureGenerator._unusual_networks,
    FeatureGenerator._publishing,
    FeatureGenerator._two_volumes,
    FeatureGenerator._short_lives,
    FeatureGenerator._bare_specs,
]
