"""Generates timelines for demanding services, with reservations, ports, networks, secrets and update settings.

Random services of this kind are added to the setup. They are then updated and scaled while the nodes change.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import reduce
from itertools import count, islice
from typing import ClassVar

from ..invariants import PROBE
from ..manager.allocator.network import VXLAN_IDS_OPTION
from ..workload.update import merged
from .begin import Words
from .outage import Outage
from .sequence import Look

#: The prefix of the names of all added objects.
EXTRA = "extra"
NETWORK, SECRET = f"{EXTRA}-net", f"{EXTRA}-key"


def under(path: str, *values: object) -> list[Words]:
    """Nest each value under a dotted path of Compose keys, such as `deploy.replicas`."""
    key, _, rest = path.partition(".")
    return [{key: value} for value in (under(rest, *values) if rest else values)]


#: Optional settings of a service: the probability of including each one, and its possible values.
Choices = Sequence[tuple[float, Sequence[Words]]]

NEEDS: Choices = (
    (0.3, under("deploy.resources.reservations", {"cpus": "1.5"}, {"cpus": "3"}, {"memory": "5G"})),
    (0.25, under("deploy.placement.constraints", ["node.role == worker"], ["node.labels.zone != a"])),
    (0.1, under("deploy.placement.preferences", [{"spread": "node.labels.zone"}])),
    (0.3, under("ports", ["80"], ["18000:80", "81"], [{"target": 80, "published": 18080, "mode": "host"}])),
    (0.3, under("networks", [NETWORK])),
    (0.3, under("secrets", [SECRET])),
    (0.3, under("deploy.restart_policy", {"condition": "none"}, {"condition": "on-failure"}, {"max_attempts": 1})),
    (0.3, under("x-sim", {"stop": "8s"}, {"start": "1s..6s"}, {"pull": "6s"})),
    (0.1, under("healthcheck", {"test": "true", "interval": "2s"})),
)
PACE: Choices = (
    (0.4, under("deploy.update_config.parallelism", 0, 2)),
    (0.3, under("deploy.update_config.delay", "3s")),
    (0.4, under("deploy.update_config.order", "start-first")),
    (0.5, under("deploy.update_config.failure_action", "rollback", "rollback", "continue")),
    (0.2, under("deploy.rollback_config", {"parallelism": 2}, {"order": "start-first"})),
)
REPLICATED: Choices = (
    (1, under("deploy.replicas", 2, 3, 4, 6)),
    (0.2, under("deploy.placement.max_replicas_per_node", 1)),
    *PACE,
)
GLOBAL: Choices = ((1, under("deploy.mode", "global")), *PACE)
JOB: Choices = (
    (1, under("deploy", {"mode": "global-job"}, {"mode": "replicated-job", "replicas": 3})),
    (1, under("x-sim.run", "1s..10s", "1s..10s", "20m")),
)
MODES = (REPLICATED, REPLICATED, REPLICATED, GLOBAL, JOB)
#: A version that fails or exits. It is given up quickly, because endless restarts are expensive and show nothing new.
BAD_VERSION: Choices = (
    (1, under("x-sim", {"fail": "start"}, {"fail": "pull"}, {"run": "2s", "exit": 1}, {"run": "2s"})),
    (1, under("deploy.restart_policy.max_attempts", 2)),
)
VXLAN_IDS = ("5000", "5000", "5000", "mine")
#: The verbs used apart from `update`. Repeated names have more weight.
OTHERS = (
    "scale", "scale", "rollback", "remove", "kill", "kill", "drain", "pause", "label", "label", "promote", "join",
    "join", "crash", "crash", "crash", "partition", "partition",
)  # fmt: skip
#: The most entries in a timeline, and the range of milliseconds between two.
ENTRIES, GAP = 5, (1_000, 50_000)
#: The probability that the next entry interrupts an update of the same service, and the milliseconds until it does.
MEANWHILE, SOON = 0.6, (100, 8_000)
#: The probabilities of an update, of a broken version, of targeting the leader, and of blocking a port.
UPDATES, BAD, LEADER, FIREWALL = 0.35, 0.4, 0.3, 0.08
PORTS = (2377, 7946, "7946/tcp", "7946/udp")
#: The probabilities of requested VXLAN IDs, of frequent snapshots, and of crashing the first manager at the start.
WITH_IDS, SNAPSHOTS, AT_ONCE = 0.2, 0.3, 0.1
#: The probability that the final `probe` service needs a port and addresses.
DEMANDING = 0.5


class Rollouts(Outage):
    late: ClassVar[float] = 0.25  # the probability that a timeline entry creates a service

    def fill(self, preview: Look | None, file: str) -> None:
        if "stack" in self.words:  # a deploy stops at its first error, so leave stack files unchanged
            super().fill(preview, file)
            return
        names = self._new_names(self.dice.randint(1, 2))
        self._add_services(names)
        now, name = self._prelude(file), ""
        late = [name for name in names if self._allowed(["create"]) and self.dice.random() < self.late]
        for _ in range(self.dice.randint(1, ENTRIES)):
            if self.words["timeline"] and "update" in self.words["timeline"][-1] and self.dice.random() < MEANWHILE:
                now += self.time(*SOON)
            else:
                now, name = now + self.time(*GAP), self.dice.choice(names)
            self.start = replace(self.start, services=[name])
            if name in late:
                late.remove(name)
                self.add({"at": f"{now}ms", "create": name, **self._limit_of(name)}, now)
            elif self._allowed(["update"]) and self.dice.random() < UPDATES:
                # Not validated first: any Compose key may be updated, so a refusal is a bug.
                self.add({"at": f"{now}ms", "update": name, **self._version(name)}, now)
            elif self.dice.random() < FIREWALL:
                self._block_a_port(now, file)
            else:
                self._add_one(self._allowed(OTHERS) or self.verbs, now, file)
        self._postlude(file)
        self.add_probe()

    def _prelude(self, file: str) -> int:
        """Add the first entries, and return the time at which the main part may start."""
        if self.dice.random() < AT_ONCE:
            self._add_one(self._allowed(["crash"]), self.dice.randrange(3), file, self.start.managers[0], GAP[0])
        return 0

    def _postlude(self, file: str) -> None:
        """Add the last entries before the probe. Subclasses override this."""

    def _add_services(self, names: list[str]) -> None:
        networks: Words = {NETWORK: {}}
        for i in (1, 2) if self.dice.random() < WITH_IDS else ():
            networks[f"{NETWORK}{i}"] = {"driver_opts": {VXLAN_IDS_OPTION: self.dice.choice(VXLAN_IDS)}}
        services = {name: {"image": f"{name}:1", **self._some([*NEEDS, *self.dice.choice(MODES)])} for name in names}
        if self.dice.random() < DEMANDING:  # it gets whatever the allocator considers free
            services[PROBE] = {**self.words["services"][PROBE], "ports": ["80"], "networks": [NETWORK]}
        added: Words = {"services": services, "networks": networks, "secrets": {SECRET: {"external": True}}}
        if self.dice.random() < SNAPSHOTS and "swarm" not in self.words["cluster"]:
            added["cluster"] = {"swarm": {"snapshot_interval": 10, "log_entries_for_slow_followers": 0}}
        self._extend(**added)

    def _new_names(self, number: int) -> list[str]:
        """Return service names that the base scenario does not use."""
        names = (f"{EXTRA}{i}" for i in count(1))
        return list(islice((name for name in names if name not in self.words["services"]), number))

    def _extend(self, **added: Words) -> None:
        for key, items in added.items():
            self.words[key] = {**(self.words.get(key) or {}), **items}

    def _block_a_port(self, now: int, file: str) -> None:
        """Drain a node while one of Docker's ports is blocked and the others still work."""
        node = self.dice.choice([*self.start.managers, *self.start.workers])
        self._try(now, {"partition": node, "port": self.dice.choice(PORTS), "for": f"{self.lasting()}ms"}, file)
        self._try(now, {"drain": node}, file)

    def _mode(self, name: str) -> str:
        return str(self.words["services"][name]["deploy"].get("mode"))

    def _limit_of(self, name: str) -> Words:
        return {"max_concurrent": 2} if self._mode(name) == "replicated-job" else {}

    def _version(self, name: str) -> Words:
        """Return the changes for an update. Jobs get no broken version, because SwarmKit never gives up on a job."""
        image = {"image": f"{EXTRA}:{len(self.words['timeline']) + 2}"}
        if self.dice.random() < BAD and not self._mode(name).endswith("job"):
            return {**image, **self._some(BAD_VERSION)}
        _, settings = self.dice.choice(NEEDS)
        setting = self.dice.choice(settings)
        return self.dice.choice((image, setting, {**image, **setting}))

    def _some(self, choices: Choices) -> Words:
        picked = [self.dice.choice(values) for probability, values in choices if self.dice.random() < probability]
        return reduce(merged, picked, {})

    def node(self) -> object:
        return "leader" if self.dice.random() < LEADER else super().node()

    def lasting(self) -> int:
        return self.budget.at_most(self.time(*GAP))


__all__ = ["Rollouts"]
