"""Generates timelines for services that depend on cluster volumes, networks, and secrets from a driver.

These objects are created, changed and removed. Operators also send invalid updates, which the managers must refuse.
"""

from dataclasses import replace
from typing import Any, ClassVar

from swarmsim.analysis.invariants.last_pause import PROBE
from swarmsim.scenario.steps import STEPS
from .rollouts import EXTRA, GAP, MAX_ENTRIES, NETWORK, SECRET, Choices, RolloutGenerator, nested
from .sequence import Preview
from .setup import Verb, YamlDict

DRIVER, GROUP = f"{EXTRA}-storage", f"{EXTRA}-disks"
NAMES = {"volume": (f"{EXTRA}-data", f"{EXTRA}-data2"), "network": (NETWORK, f"{NETWORK}2")}
MOUNT = {"type": "cluster", "source": NAMES["volume"][0], "target": "/data"}
SERVICE_CHOICES: Choices = (
    (1, nested("deploy", {"replicas": 1}, {"replicas": 3}, {"replicas": 7}, {"mode": "global"})),
    (0.7, nested("volumes", [MOUNT], [{**MOUNT, "read_only": True}], [{**MOUNT, "source": f"group:{GROUP}"}])),
    (0.4, nested("secrets", [SECRET])),
    (0.2, nested("networks", [NETWORK])),
    (0.3, nested("deploy.placement.constraints", ["node.labels.zone == a"])),
    (0.3, nested("deploy.resources.reservations.cpus", "3")),
)
INVALID_UPDATES = (
    *nested("deploy.placement.constraints", ["node.role = worker"], ["node role == worker"]),
    *nested("deploy.resources.limits", {"memory": "1M"}, {"cpus": "0.0001"}),
)
OTHER_VERBS = ("scale", "scale", "remove", "kill", "drain", "crash", "crash", "partition")
INVALID_UPDATE_PROBABILITY = 0.1  # an entry is an invalid update
OBJECT_STEP_PROBABILITY = 0.6  # any other entry acts on a volume or network
#: The probability of targeting one of the base scenario's volumes, if it has any.
BASE_VOLUME_PROBABILITY = 0.7


class ObjectGenerator(RolloutGenerator):
    more_verbs: ClassVar[tuple[Verb, ...]] = tuple(step for step in STEPS if step.selector_fields[step.verb] in NAMES)

    def fill(self, preview: Preview | None, file: str) -> None:
        # Omit the probe service. Its tasks would make the scheduler rescan all volumes, which can hide a missed one.
        self.data["services"] = {name: service for name, service in self.data["services"].items() if name != PROBE}
        self._install_plugin()
        now = self.random_time(1, GAP[0])
        if "stack" not in self.data:
            self._add_service()
        self._add_random(self._allowed_verbs(["create_volume"]), now, file, NAMES["volume"][0])
        kind = self.rng.choice(("volume", "volume", "network"))
        steps = [verb for verb in self.verbs if verb.selector_fields[verb.verb] == kind]
        for _ in range(self.rng.randint(1, MAX_ENTRIES)):
            now += self.random_time(*GAP)
            if self.rng.random() < INVALID_UPDATE_PROBABILITY:
                self._try_add(now, {"update": self._random_target("service"), **self.rng.choice(INVALID_UPDATES)}, file)
            else:
                verbs = steps if self.rng.random() < OBJECT_STEP_PROBABILITY else self._allowed_verbs(OTHER_VERBS)
                self._add_random(verbs or self.verbs, now, file)
        self.data["duration"] = f"{self.recovered_at() // 60_000 + 2}m"

    def _install_plugin(self) -> None:
        """Install the CSI plugin, and put one node each in zones a and b, unless the base scenario sets these keys."""
        cluster, hosts = self.data["cluster"], [*self.setup.managers, *self.setup.workers]
        zones = zip(self.rng.sample(hosts, min(2, len(hosts))), "ab", strict=False)
        self.data["cluster"] = {
            **cluster,
            "defaults": {"plugins": [f"csi:{DRIVER}"], **(cluster.get("defaults") or {})},
            "nodes": cluster.get("nodes") or {host: {"labels": {"zone": zone}} for host, zone in zones},
        }

    def _add_service(self) -> None:
        (name,) = self._new_names(1)
        self.setup = replace(self.setup, services=[name, *self.setup.services] if self.setup.volumes else [name])
        self._extend(
            services={name: {"image": f"{name}:1", **self._random_settings(SERVICE_CHOICES)}},
            volumes={MOUNT["source"]: {"external": True}},
            networks={NETWORK: {}},
            secrets={SECRET: {"driver": f"{EXTRA}-vault"}},
        )

    def random_entry(self, verb: Verb) -> YamlDict:
        plugin = {"driver": DRIVER, "group": GROUP} if "driver" in verb.model_fields else {}
        return super().random_entry(verb) | plugin

    def is_required(self, verb: Verb, setting: str) -> bool:
        is_forced = setting in ("scope", "sharing") or (setting == "topology" and self.rng.random() < 0.3)
        return is_forced or super().is_required(verb, setting)

    def _random_target(self, kind: str) -> Any:
        """Pick a target, preferring objects that a service uses."""
        if kind == "volume" and self.setup.volumes and self.rng.random() < BASE_VOLUME_PROBABILITY:
            return self.rng.choice(list(self.setup.volumes))
        return self.rng.choices(NAMES[kind], (3, 1))[0] if kind in NAMES else super()._random_target(kind)
