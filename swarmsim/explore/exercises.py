"""Generates timelines in which several services go through one short *exercise* each, all at the same time.

Many situations need a matching setting and command: a reservation matters only when resources are scarce, and a
constraint only when a label changes. Generated independently, the two rarely coincide. An exercise is a small script
that combines them, and leaves the values, the timing and the faults random.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

from ..invariants import PROBE
from ..manager.allocator.network import VXLAN_IDS_OPTION
from ..workload.update import merged
from .begin import Words
from .objects import DRIVER, GROUP, MISTAKES, MOUNT, Objects
from .rollouts import BAD_VERSION, EXTRA, NEEDS, NETWORK, PACE, PORTS, SECRET, VXLAN_IDS, Choices, under
from .sequence import Look

#: Timeline entries without their times.
Steps = Iterator[Words]

AT_ONCE = 6
#: Milliseconds between two entries of an exercise: usually enough for the first to take effect, but sometimes not.
SETTLED, HURRIED, HURRY = (6_000, 20_000), (100, 4_000), 0.2
#: The probability that a service has a setting unrelated to its exercise, and that a scenario ends with a probe.
UNRELATED, PROBED = 0.3, 0.5
#: The probability that the leader fails, and that a random node fails, within `FAULT_DELAY` after some entry.
LEADER_LOST, NODE_LOST, SOON = 0.4, 0.25, (200, 8_000)

PACED: Choices = (
    (1, under("deploy", {"replicas": 2}, {"replicas": 3}, {"replicas": 4}, {"mode": "global"})),
    (0.5, under("x-sim", {"stop": "3s"}, {"start": "1s..4s"})),
    *PACE,
    (0.3, under("deploy.update_config.delay", "2s", "6s")),
    (0.3, under("deploy.rollback_config.delay", "1s", "8s")),
)
POLICIES: tuple[Words, ...] = (
    {"condition": "none"},
    {"condition": "on-failure"},
    {"max_attempts": 1},
    {"max_attempts": 2, "delay": "1s"},
)
VOLUME = MOUNT["source"]


class Exercises(Objects):
    """Each exercise is a method that defines a service with the given name, and yields the entries that act on it."""

    def fill(self, preview: Look | None, file: str) -> None:
        if "stack" in self.words:  # a deploy stops at its first error, so leave stack files unchanged
            self.dice.choice((Objects.fill, super(Objects, Exercises).fill))(self, preview, file)
            return
        self._install_plugin()
        secret = self.dice.choice(({"external": True}, {"driver": f"{EXTRA}-vault"}))
        self._extend(networks={NETWORK: {}}, secrets={SECRET: secret})
        planned: list[tuple[int, Words]] = []
        for exercise, name in zip(self._chosen(), self._new_names(AT_ONCE), strict=True):
            now = 0
            for step in exercise(self, name):
                now += self.time(*(HURRIED if self.dice.random() < HURRY else SETTLED))
                planned.append((now, step))
        planned += self._faults([at for at, _ in planned])
        self._add_all(sorted(planned, key=lambda item: item[0]), file)
        if self.dice.random() < PROBED:
            self.add_probe()
        else:  # a probe's tasks make the scheduler rescan everything, which can hide a missed task
            del self.words["services"][PROBE]
            self.words["duration"] = f"{self.healed_at() // 60_000 + 2}m"

    def _chosen(self) -> list[Exercise]:
        chosen: list[Exercise] = []
        for _ in range(AT_ONCE):
            remaining = {exercise: weight for exercise, weight in WEIGHTS.items() if exercise not in chosen}
            chosen += self.dice.choices(list(remaining), list(remaining.values()))
        return chosen

    def _faults(self, times: list[int]) -> Iterator[tuple[int, Words]]:
        for probability, node in ((LEADER_LOST, "leader"), (NODE_LOST, self._host())):
            if self.dice.random() < probability:
                fault = {self.dice.choice(("crash", "crash", "partition")): node, "for": f"{self.lasting()}ms"}
                yield self.dice.choice(times) + self.time(*SOON), fault

    def _add_all(self, planned: list[tuple[int, Words]], file: str) -> None:
        """Add the entries. Image updates are not validated first: any Compose key may change, so a refusal is a bug."""
        for now, step in planned:
            services = self.words["services"]
            if "update" in step and self._allowed(["update"]) and step["update"] in services and "image" in step:
                self.add({"at": f"{now}ms", **step}, now)
            else:
                self._try(now, step, file)

    # -- building blocks --
    def _define(self, name: str, *settings: Words) -> None:
        service: Words = {"image": f"{name}:1"}
        if self.dice.random() < UNRELATED:
            service |= self.dice.choice(self.dice.choice(NEEDS)[1])
        for setting in settings:
            service = merged(service, setting)
        self._extend(services={name: service})
        self.start = replace(self.start, services=[*self.start.services, name])

    def _replicas(self, *counts: int) -> Words:
        return {"deploy": {"replicas": self.dice.choice(counts)}}

    def _host(self) -> str:
        return self.dice.choice([*self.start.managers, *self.start.workers])

    def _on_one_node(self) -> Words:
        return {"deploy": {"placement": {"constraints": [f"node.hostname == {self._host()}"]}}}

    def _any(self, count: int, *steps: Words) -> Steps:
        yield from self.dice.sample(steps, count)

    def _image(self, name: str) -> Words:
        return {"update": name, "image": f"{EXTRA}:{self.dice.randint(2, 99)}"}

    # -- the exercises --
    def _reservations(self, name: str) -> Steps:
        return self._scarcity(name, under("deploy.resources.reservations", {"cpus": "3"}, {"memory": "5G"}))

    def _one_per_node(self, name: str) -> Steps:
        port = {"target": 80, "published": 18080, "mode": "host"}
        return self._scarcity(name, [*under("deploy.placement.max_replicas_per_node", 1), {"ports": [port]}])

    def _scarcity(self, name: str, limits: list[Words]) -> Steps:
        """Ask for more tasks than fit, then free some room. Each of the limits allows one task per node."""
        room, settings = min(len(self.start.managers) + len(self.start.workers), 8), [self.dice.choice(limits)]
        if self.dice.random() < 0.75:
            room, settings = 1, [*settings, self._on_one_node()]
        self._define(name, self._replicas(room + 1), *settings)
        yield from self._any(1, {"kill": name}, {"kill": name}, {"scale": name, "replicas": room}, self._image(name))
        if self.dice.random() < 0.5:
            yield {"scale": name, "replicas": self.dice.choice((room, room + 2))}

    def _good_update(self, name: str) -> Steps:
        self._define(name, self._some(PACED))
        yield self._image(name)
        if self.dice.random() < 0.7:
            yield from self._any(1, {"rollback": name}, {"rollback": name}, self._image(name), {"kill": name})

    def _bad_update(self, name: str) -> Steps:
        action = under("deploy.update_config.failure_action", "rollback", "rollback", "pause")
        self._define(name, self._some([*PACED, (0.7, action)]))
        yield self._image(name) | self._some(BAD_VERSION)
        if self.dice.random() < 0.3:
            yield {"rollback": name}

    def _restarts(self, name: str) -> Steps:
        """Kill tasks more often than the restart policy allows, with one spec or two."""
        policy = self.dice.choice(POLICIES)
        self._define(name, self._replicas(1, 2), {"deploy": {"restart_policy": policy}})
        for _ in range(policy.get("max_attempts", 1) + 1):
            yield {"kill": f"{name}.1"}
        if "max_attempts" in policy and self.dice.random() < 0.5:
            yield self._image(name)
            yield {"kill": f"{name}.1"}

    def _job(self, name: str) -> Steps:
        run = {"x-sim": {"run": self.dice.choice(("1s..4s", "1s..10s"))}}
        if self.dice.random() < 0.5:
            self._define(name, run, {"deploy": {"mode": "replicated-job", "replicas": 3}})
            yield {"create": name, "max_concurrent": self.dice.randint(1, 2)}
            yield from self._any(1, {"kill": name}, self._image(name), {"remove": name})
        else:
            self._define(name, run, {"deploy": {"mode": "global-job"}})
            yield {"create": name}
            yield from self._any(2, {"join": "n1"}, {"join": "n2"}, self._image(name), {"remove": name})

    def _labels(self, name: str) -> Steps:
        """Make a node violate its tasks' constraints, by changing either the node or the service."""
        mode = self.dice.choice(under("deploy", {"replicas": 4}, {"mode": "global"}))
        self._define(name, mode, *under("deploy.placement.constraints", ["node.labels.disk != slow"]))
        if self.dice.random() < 0.3:
            yield {"update": name, **under("deploy.placement.constraints", ["node.labels.disk != old"])[0]}
        for disk in self.dice.sample(("slow", "slow", "old"), 2):
            yield {"label": self._host(), "labels": {"disk": disk}}

    def _maintenance(self, name: str) -> Steps:
        """Create tasks while a node accepts none, which leaves the nodes unevenly filled."""
        is_global, node = self.dice.random() < 0.4, self._host()
        self._define(name, {"deploy": {"mode": "global"}} if is_global else self._replicas(2, 3))
        yield {self.dice.choice(("pause", "pause", "drain")): node}
        yield self._image(name) if is_global else {"scale": name, "replicas": self.dice.randint(5, 6)}
        if self.dice.random() < 0.6:
            yield {"activate": node}
            yield {"remove": name} if is_global else {"scale": name, "replicas": self.dice.choice((2, 4, 9))}

    def _ports(self, name: str) -> Steps:
        """Make the allocator release ports and addresses."""
        first, second = self.dice.sample(under("ports", ["80"], ["18001:80"], ["18001:80", "81"], ["18002:81"]), 2)
        self._define(name, self._replicas(1, 2), first, self._some([(0.5, under("networks", [NETWORK]))]))
        if self.dice.random() < 0.5:
            yield {"update": name, **second}
        yield {"remove": name}
        if self.dice.random() < 0.3:
            yield {"create": name}

    def _secrets(self, name: str) -> Steps:
        """Let tasks on one node share a secret, then remove some or all of them."""
        self._define(name, self._replicas(2, 3), {"secrets": [SECRET]}, self._on_one_node())
        yield from self._any(1, {"scale": name, "replicas": 1}, {"kill": f"{name}.1"})
        if self.dice.random() < 0.5:
            yield from self._any(1, {"scale": name, "replicas": 0}, {"remove": name})

    def _networks(self, name: str) -> Steps:
        """Create and remove networks, some with a chosen VXLAN ID, and then a service whose network may be gone."""
        used, other = f"{name}-net", f"{name}-net2"
        for network in (f"{name}-vxlan1", f"{name}-vxlan2") if self.dice.random() < 0.6 else ():
            self._extend(networks={network: {"driver_opts": {VXLAN_IDS_OPTION: self.dice.choice(VXLAN_IDS)}}})
        self._extend(networks={used: {}})
        self._define(name, self._replicas(1), {"networks": [used]})
        yield {"create_network": other}
        yield {"remove_network": other}
        yield from self._any(2, {"remove_network": used}, {"create_network": f"{other}b"})
        yield {"create": name}

    def _volumes(self, name: str) -> Steps:
        """Let tasks compete for a cluster volume, then pause or drain it, or stop using it."""
        mode = self.dice.choice(under("deploy", {"replicas": 2}, {"replicas": 3}, {"mode": "global"}))
        mounts = under("volumes", [MOUNT], [{**MOUNT, "read_only": True}], [{**MOUNT, "source": f"group:{GROUP}"}])
        self._extend(volumes={VOLUME: {"external": True}})
        self._define(name, mode, self.dice.choice(mounts))
        scope, sharing = self.dice.choice(("single", "multi")), self.dice.choice(("none", "onewriter", "all"))
        topology = self._some([(0.4, under("topology", {"zone": "a"}, {"zone": "c"}))])
        yield {"create_volume": VOLUME, "driver": DRIVER, "group": GROUP, "scope": scope, "sharing": sharing} | topology
        if self.dice.random() < 0.6:
            yield {"update_volume": VOLUME, "availability": self.dice.choice(("pause", "drain"))}
            yield {"kill": name}
        if self.dice.random() < 0.6:
            yield from self._any(1, {"remove": name}, {"scale": name, "replicas": 0})

    def _mistakes(self, name: str) -> Steps:
        """Send commands that the managers must refuse."""
        self._define(name, self._replicas(1), {"networks": [NETWORK]})
        invalid = [{"update": name, **mistake} for mistake in MISTAKES]
        yield from self._any(
            3, *invalid, {"rollback": name}, {"remove_network": NETWORK}, {"remove_node": self._host()}
        )

    def _firewall(self, name: str) -> Steps:
        """Change endpoints while one of Docker's ports is blocked on a node."""
        node = self._host()
        self._define(name, self._replicas(3), {"networks": [NETWORK]})
        duration = self.budget.at_most(self.time(20_000, 60_000))
        yield {"partition": node, "port": self.dice.choice(PORTS), "for": f"{duration}ms"}
        yield from self._any(1, {"drain": node}, {"drain": node}, {"scale": name, "replicas": 1})

    def _tolerance(self, name: str) -> Steps:
        """Make some tasks of an update or rollback fail, early or late, under a `max_failure_ratio`."""
        config: Words = {"max_failure_ratio": self.dice.choice((0.3, 0.5))}
        config |= {"monitor": self.dice.choice(("1s", "20s", "20s"))}
        config |= {"delay": self.dice.choice(("0s", "8s")), "failure_action": self.dice.choice(("pause", "rollback"))}
        policy = {"max_attempts": 3, "window": "10s"}
        self._define(name, {"deploy": {"replicas": 4, "update_config": config, "restart_policy": policy}})
        is_bad = self.dice.random() < 0.3
        yield self._image(name) | (self._some(BAD_VERSION) if is_bad else {})
        yield {"kill": self.dice.choice((name, f"{name}.1"))}
        if self.dice.random() < 0.4:
            yield {"rollback": name}
            yield {"kill": name}


class Tolerances(Exercises):
    """Uses a fixed set of exercises, for situations that the weighted selection rarely or never reaches."""

    def _chosen(self) -> list[Exercise]:
        others = [Exercises._ports, Exercises._labels, Exercises._job]
        return [*[Exercises._tolerance] * (AT_ONCE - len(others)), *others]


Exercise = Callable[[Exercises, str], Steps]
#: Exercises whose situations are rarer get more weight. `explore --json` counts the situations.
WEIGHTS: dict[Exercise, float] = {
    Exercises._reservations: 3,
    Exercises._one_per_node: 3,
    Exercises._good_update: 3,
    Exercises._bad_update: 4,
    Exercises._volumes: 3,
    Exercises._restarts: 3,
    Exercises._maintenance: 2,
    Exercises._job: 2,
    Exercises._networks: 2,
    Exercises._secrets: 3,
    Exercises._labels: 1,
    Exercises._ports: 1,
    Exercises._mistakes: 1,
    Exercises._firewall: 1,
}

__all__ = ["Exercises", "Tolerances"]
