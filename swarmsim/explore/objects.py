"""Generates timelines for services that depend on cluster volumes, networks, and secrets from a driver.

These objects are created, changed and removed. Operators also send invalid updates, which the managers must refuse.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, ClassVar

from ..invariants import PROBE
from ..workload import STEPS
from .begin import Verb, Words
from .rollouts import ENTRIES, EXTRA, GAP, NETWORK, SECRET, Choices, Rollouts, under
from .sequence import Look

DRIVER, GROUP = f"{EXTRA}-storage", f"{EXTRA}-disks"
NAMES = {"volume": (f"{EXTRA}-data", f"{EXTRA}-data2"), "network": (NETWORK, f"{NETWORK}2")}
MOUNT = {"type": "cluster", "source": NAMES["volume"][0], "target": "/data"}
NEEDS: Choices = (
    (1, under("deploy", {"replicas": 1}, {"replicas": 3}, {"replicas": 7}, {"mode": "global"})),
    (0.7, under("volumes", [MOUNT], [{**MOUNT, "read_only": True}], [{**MOUNT, "source": f"group:{GROUP}"}])),
    (0.4, under("secrets", [SECRET])),
    (0.2, under("networks", [NETWORK])),
    (0.3, under("deploy.placement.constraints", ["node.labels.zone == a"])),
    (0.3, under("deploy.resources.reservations.cpus", "3")),
)
MISTAKES = (
    *under("deploy.placement.constraints", ["node.role = worker"], ["node role == worker"]),
    *under("deploy.resources.limits", {"memory": "1M"}, {"cpus": "0.0001"}),
)
OTHERS = ("scale", "scale", "remove", "kill", "drain", "crash", "crash", "partition")
#: The probability that an entry is an invalid update, and that any other entry acts on an object.
MISTAKEN, OF_OBJECTS = 0.1, 0.6
#: The probability of targeting one of the base scenario's volumes, if it has any.
OF_THE_FILE = 0.7


class Objects(Rollouts):
    more_verbs: ClassVar[tuple[Verb, ...]] = tuple(step for step in STEPS if step.selector_fields[step.verb] in NAMES)

    def fill(self, preview: Look | None, file: str) -> None:
        # Omit the probe service. Its tasks would make the scheduler rescan all volumes, which can hide a missed one.
        self.words["services"] = {name: service for name, service in self.words["services"].items() if name != PROBE}
        self._install_plugin()
        now = self.time(1, GAP[0])
        if "stack" not in self.words:
            self._add_service()
        self._add_one(self._allowed(["create_volume"]), now, file, NAMES["volume"][0])
        kind = self.dice.choice(("volume", "volume", "network"))
        steps = [verb for verb in self.verbs if verb.selector_fields[verb.verb] == kind]
        for _ in range(self.dice.randint(1, ENTRIES)):
            now += self.time(*GAP)
            if self.dice.random() < MISTAKEN:
                self._try(now, {"update": self._aim("service"), **self.dice.choice(MISTAKES)}, file)
            else:
                verbs = steps if self.dice.random() < OF_OBJECTS else self._allowed(OTHERS)
                self._add_one(verbs or self.verbs, now, file)
        self.words["duration"] = f"{self.healed_at() // 60_000 + 2}m"

    def _install_plugin(self) -> None:
        """Install the CSI plugin, and put one node each in zones a and b.

        The base's own node settings take precedence.
        """
        cluster, hosts = self.words["cluster"], [*self.start.managers, *self.start.workers]
        zones = zip(self.dice.sample(hosts, min(2, len(hosts))), "ab", strict=False)
        self.words["cluster"] = {
            **cluster,
            "defaults": {"plugins": [f"csi:{DRIVER}"], **(cluster.get("defaults") or {})},
            "nodes": cluster.get("nodes") or {host: {"labels": {"zone": zone}} for host, zone in zones},
        }

    def _add_service(self) -> None:
        (name,) = self._new_names(1)
        self.start = replace(self.start, services=[name, *self.start.services] if self.start.volumes else [name])
        self._extend(
            services={name: {"image": f"{name}:1", **self._some(NEEDS)}},
            volumes={MOUNT["source"]: {"external": True}},
            networks={NETWORK: {}},
            secrets={SECRET: {"driver": f"{EXTRA}-vault"}},
        )

    def entry(self, verb: Verb) -> Words:
        return super().entry(verb) | ({"driver": DRIVER, "group": GROUP} if "driver" in verb.model_fields else {})

    def needs(self, verb: Verb, setting: str) -> bool:
        is_forced = setting in ("scope", "sharing") or (setting == "topology" and self.dice.random() < 0.3)
        return is_forced or super().needs(verb, setting)

    def _aim(self, kind: str) -> Any:
        """Pick a target, preferring objects that a service uses."""
        if kind == "volume" and self.start.volumes and self.dice.random() < OF_THE_FILE:
            return self.dice.choice(list(self.start.volumes))
        return self.dice.choices(NAMES[kind], (3, 1))[0] if kind in NAMES else super()._aim(kind)


__all__ = ["Objects"]
