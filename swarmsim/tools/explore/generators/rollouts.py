"""Generates timelines for demanding services, with reservations, ports, networks, secrets and update settings.

Random services of this kind are added to the setup. They are then updated and scaled while the nodes change.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import reduce
from itertools import count, islice
from typing import ClassVar

from swarmsim.analysis.invariants.last_pause import PROBE
from swarmsim.scenario.steps.update import merged
from swarmsim.swarm.manager.allocator.network import VXLAN_IDS_OPTION
from .outage import OutageGenerator
from .sequence import Preview
from .setup import YamlDict

#: The prefix of the names of all added objects.
EXTRA = "extra"
NETWORK, SECRET = f"{EXTRA}-net", f"{EXTRA}-key"


def nested(path: str, *values: object) -> list[YamlDict]:
    """Nest each value under a dotted path of Compose keys, such as `deploy.replicas`."""
    key, _, rest = path.partition(".")
    inner_values = nested(rest, *values) if rest else values
    return [{key: value} for value in inner_values]


#: Optional settings of a service: the probability of including each one, and its possible values.
Choices = Sequence[tuple[float, Sequence[YamlDict]]]

RESERVATION_CHOICES = nested("deploy.resources.reservations", {"cpus": "1.5"}, {"cpus": "3"}, {"memory": "5G"})
REQUIREMENTS: Choices = (
    (0.3, RESERVATION_CHOICES),
    (0.25, nested("deploy.placement.constraints", ["node.role == worker"], ["node.labels.zone != a"])),
    (0.1, nested("deploy.placement.preferences", [{"spread": "node.labels.zone"}])),
    (0.3, nested("ports", ["80"], ["18000:80", "81"], [{"target": 80, "published": 18080, "mode": "host"}])),
    (0.3, nested("networks", [NETWORK])),
    (0.3, nested("secrets", [SECRET])),
    (0.3, nested("deploy.restart_policy", {"condition": "none"}, {"condition": "on-failure"}, {"max_attempts": 1})),
    (0.3, nested("x-sim", {"stop": "8s"}, {"start": "1s..6s"}, {"pull": "6s"})),
    (0.1, nested("healthcheck", {"test": "true", "interval": "2s", "timeout": "1s"})),
)
UPDATE_SETTINGS: Choices = (
    (0.4, nested("deploy.update_config.parallelism", 0, 2)),
    (0.3, nested("deploy.update_config.delay", "3s")),
    (0.4, nested("deploy.update_config.order", "start-first")),
    (0.5, nested("deploy.update_config.failure_action", "rollback", "rollback", "continue")),
    (0.2, nested("deploy.rollback_config", {"parallelism": 2}, {"order": "start-first"})),
)
REPLICATED: Choices = (
    (1, nested("deploy.replicas", 2, 3, 4, 6)),
    (0.2, nested("deploy.placement.max_replicas_per_node", 1)),
    *UPDATE_SETTINGS,
)
GLOBAL: Choices = ((1, nested("deploy.mode", "global")), *UPDATE_SETTINGS)
JOB: Choices = (
    (1, nested("deploy", {"mode": "global-job"}, {"mode": "replicated-job", "replicas": 3})),
    (1, nested("x-sim.run", "1s..10s", "1s..10s", "20m")),
)
MODES = (REPLICATED, REPLICATED, REPLICATED, GLOBAL, JOB)
#: A version that fails or exits. It is given up quickly, because endless restarts are expensive and show nothing new.
BAD_VERSION: Choices = (
    (1, nested("x-sim", {"fail": "start"}, {"fail": "pull"}, {"run": "2s", "exit": 1}, {"run": "2s"})),
    (1, nested("deploy.restart_policy.max_attempts", 2)),
)
VXLAN_IDS = ("5000", "5000", "5000", "mine")
#: The verbs used apart from `update`. Repeated names have more weight.
OTHER_VERBS = (
    "scale", "scale", "rollback", "remove", "kill", "kill", "drain", "pause", "label", "label", "promote", "join",
    "join", "crash", "crash", "crash", "partition", "partition",
)  # fmt: skip
MAX_ENTRIES = 5  # in the main part of a timeline
GAP = (1_000, 50_000)  # milliseconds between two entries
MID_UPDATE_PROBABILITY = 0.6  # an update is interrupted by the next entry, for the same service
MID_UPDATE_GAP = (100, 8_000)  # milliseconds from the update to that entry
UPDATE_PROBABILITY = 0.35  # an entry is an update
BAD_VERSION_PROBABILITY = 0.4  # an update deploys a broken version
LEADER_PROBABILITY = 0.3  # an entry for a node targets the leader
FIREWALL_PROBABILITY = 0.08  # an entry that is not an update blocks one of `PORTS`
PORTS = (2377, 7946, "7946/tcp", "7946/udp")
VXLAN_ID_PROBABILITY = 0.2  # two more networks request specific VXLAN IDs
SNAPSHOT_PROBABILITY = 0.3  # Raft takes frequent snapshots
EARLY_CRASH_PROBABILITY = 0.1  # the first manager crashes at the start
#: The probability that the final `probe` service needs a port and addresses.
PROBE_PORT_PROBABILITY = 0.5


class RolloutGenerator(OutageGenerator):
    late_create_probability: ClassVar[float] = 0.25  # the probability that a timeline entry creates a service

    def fill(self, preview: Preview | None, file: str) -> None:
        if "stack" in self.data:  # a deploy stops at its first error, so leave stack files unchanged
            super().fill(preview, file)
            return
        names = self._new_names(self.rng.randint(1, 2))
        self._add_services(names)
        now = self._prelude(file)
        may_create = self._allowed_verbs(["create"])
        to_create = [name for name in names if may_create and self.rng.random() < self.late_create_probability]
        name = ""  # the service that the previous entry was for
        for _ in range(self.rng.randint(1, MAX_ENTRIES)):
            follows_update = self.data["timeline"] and "update" in self.data["timeline"][-1]
            if follows_update and self.rng.random() < MID_UPDATE_PROBABILITY:
                now += self.random_time(*MID_UPDATE_GAP)
            else:
                now += self.random_time(*GAP)
                name = self.rng.choice(names)
            self.setup = replace(self.setup, services=[name])
            if name in to_create:
                to_create.remove(name)
                self.add({"at": f"{now}ms", "create": name, **self._job_limit(name)}, now)
            elif self._allowed_verbs(["update"]) and self.rng.random() < UPDATE_PROBABILITY:
                # Not validated first: any Compose key may be updated, so a refusal is a bug.
                self.add({"at": f"{now}ms", "update": name, **self._random_update(name)}, now)
            elif self.rng.random() < FIREWALL_PROBABILITY:
                self._block_a_port(now, file)
            else:
                self._add_random(self._allowed_verbs(OTHER_VERBS) or self.verbs, now, file)
        self._postlude(file)
        self.add_probe()

    def _prelude(self, file: str) -> int:
        """Add the first entries, and return the time at which the main part may start."""
        if self.rng.random() < EARLY_CRASH_PROBABILITY:
            at = self.rng.randrange(3)
            self._add_random(self._allowed_verbs(["crash"]), at, file, self.setup.managers[0], GAP[0])
        return 0

    def _postlude(self, file: str) -> None:
        """Add the last entries before the probe. Subclasses override this."""

    def _add_services(self, names: list[str]) -> None:
        networks: YamlDict = {NETWORK: {}}
        if self.rng.random() < VXLAN_ID_PROBABILITY:
            for i in (1, 2):
                networks[f"{NETWORK}{i}"] = {"driver_opts": {VXLAN_IDS_OPTION: self.rng.choice(VXLAN_IDS)}}
        services = {}
        for name in names:
            services[name] = {"image": f"{name}:1", **self._random_settings([*REQUIREMENTS, *self.rng.choice(MODES)])}
        if self.rng.random() < PROBE_PORT_PROBABILITY:  # the probe gets whatever the allocator considers free
            services[PROBE] = {**self.data["services"][PROBE], "ports": ["80"], "networks": [NETWORK]}
        added: YamlDict = {"services": services, "networks": networks, "secrets": {SECRET: {"external": True}}}
        if self.rng.random() < SNAPSHOT_PROBABILITY and "swarm" not in self.data["cluster"]:
            added["cluster"] = {"swarm": {"snapshot_interval": 10, "log_entries_for_slow_followers": 0}}
        self._extend(**added)

    def _new_names(self, number: int) -> list[str]:
        """Return service names that the base scenario does not use."""
        names = (f"{EXTRA}{i}" for i in count(1))
        return list(islice((name for name in names if name not in self.data["services"]), number))

    def _extend(self, **added: YamlDict) -> None:
        for key, items in added.items():
            self.data[key] = {**(self.data.get(key) or {}), **items}

    def _block_a_port(self, now: int, file: str) -> None:
        """Drain a node while one of Docker's ports is blocked and the others still work."""
        node, port = self._random_host(), self.rng.choice(PORTS)
        self._try_add(now, {"partition": node, "port": port, "for": f"{self.random_duration()}ms"}, file)
        self._try_add(now, {"drain": node}, file)

    def _mode(self, name: str) -> str:
        return str(self.data["services"][name]["deploy"].get("mode"))

    def _job_limit(self, name: str) -> YamlDict:
        return {"max_concurrent": 2} if self._mode(name) == "replicated-job" else {}

    def _random_update(self, name: str) -> YamlDict:
        """Return the changes for an update. Jobs get no broken version, because SwarmKit never gives up on a job."""
        image = {"image": f"{EXTRA}:{len(self.data['timeline']) + 2}"}
        if self.rng.random() < BAD_VERSION_PROBABILITY and not self._mode(name).endswith("job"):
            return {**image, **self._random_settings(BAD_VERSION)}
        setting = self._random_requirement()
        return self.rng.choice((image, setting, {**image, **setting}))

    def _random_requirement(self) -> YamlDict:
        _, values = self.rng.choice(REQUIREMENTS)
        return self.rng.choice(values)

    def _random_settings(self, choices: Choices) -> YamlDict:
        picked = [self.rng.choice(values) for probability, values in choices if self.rng.random() < probability]
        return reduce(merged, picked, {})

    def random_node(self) -> object:
        return "leader" if self.rng.random() < LEADER_PROBABILITY else super().random_node()

    def random_duration(self) -> int:
        return self.budget.cap_duration(self.random_time(*GAP))
