"""Generates timelines in which several services go through one short *exercise* each, all at the same time.

Many situations need a matching setting and command: a reservation matters only when resources are scarce, and a
constraint only when a label changes. Generated independently, the two rarely coincide. An exercise is a small script
that combines them, and leaves the values, the timing and the faults random.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace

from swarmsim.analysis.invariants.last_pause import PROBE
from swarmsim.scenario.steps.update import merged
from swarmsim.swarm.manager.allocator.network import VXLAN_IDS_OPTION
from .objects import DRIVER, GROUP, INVALID_UPDATES, MOUNT, ObjectGenerator
from .rollouts import (
    BAD_VERSION,
    EXTRA,
    NETWORK,
    PORTS,
    SECRET,
    UPDATE_SETTINGS,
    VXLAN_IDS,
    Choices,
    RolloutGenerator,
    nested,
)
from .sequence import Preview
from .setup import YamlDict

#: Timeline entries without their times.
Steps = Iterator[YamlDict]

EXERCISE_COUNT = 6
NORMAL_GAP = (6_000, 20_000)  # milliseconds between two entries of an exercise; enough for the first to take effect
SHORT_GAP = (100, 4_000)  # the next entry may come before the previous one has taken effect
SHORT_GAP_PROBABILITY = 0.2
EXTRA_SETTING_PROBABILITY = 0.3  # a service has a setting that is unrelated to its exercise
PROBE_PROBABILITY = 0.5  # the scenario ends with the *probe*, a global service that checks that the swarm works
LEADER_FAULT_PROBABILITY = 0.4  # the leader fails shortly after some entry
NODE_FAULT_PROBABILITY = 0.25  # a random node fails shortly after some entry
FAULT_DELAY = (200, 8_000)  # milliseconds from that entry to the fault

UPDATE_CHOICES: Choices = (
    (1, nested("deploy", {"replicas": 2}, {"replicas": 3}, {"replicas": 4}, {"mode": "global"})),
    (0.5, nested("x-sim", {"stop": "3s"}, {"start": "1s..4s"})),
    *UPDATE_SETTINGS,
    (0.3, nested("deploy.update_config.delay", "2s", "6s")),
    (0.3, nested("deploy.rollback_config.delay", "1s", "8s")),
)
POLICIES: tuple[YamlDict, ...] = (
    {"condition": "none"},
    {"condition": "on-failure"},
    {"max_attempts": 1},
    {"max_attempts": 2, "delay": "1s"},
)
VOLUME = MOUNT["source"]


class ExerciseGenerator(ObjectGenerator):
    """Each exercise is a method that defines a service with the given name, and yields the entries that act on it."""

    def fill(self, preview: Preview | None, file: str) -> None:
        # Exercises define new services, and a deploy stops at its first error. If the scenario has a stack file,
        # delegate to one of two generators that leave the stack unchanged.
        if "stack" in self.data:
            self.rng.choice((ObjectGenerator.fill, RolloutGenerator.fill))(self, preview, file)
            return
        self._install_plugin()
        secret = self.rng.choice(({"external": True}, {"driver": f"{EXTRA}-vault"}))
        self._extend(networks={NETWORK: {}}, secrets={SECRET: secret})
        named = zip(self._pick_exercises(), self._new_names(EXERCISE_COUNT), strict=True)
        planned = self._plan([exercise(self, name) for exercise, name in named])
        self._add_all(sorted(planned, key=lambda item: item[0]), file)
        if self.rng.random() < PROBE_PROBABILITY:
            self.add_probe()
        else:  # a probe's tasks make the scheduler rescan everything, which can hide a missed task
            del self.data["services"][PROBE]
            self.data["duration"] = f"{self.recovered_at() // 60_000 + 2}m"

    def _plan(self, exercises: list[Steps]) -> list[tuple[int, YamlDict]]:
        """Give each step a time, and add faults."""
        planned: list[tuple[int, YamlDict]] = []
        for exercise in exercises:
            now = 0
            for step in exercise:
                now += self.random_time(*(SHORT_GAP if self.rng.random() < SHORT_GAP_PROBABILITY else NORMAL_GAP))
                planned.append((now, step))
        return [*planned, *self._faults([at for at, _ in planned])]

    def _pick_exercises(self) -> list[Exercise]:
        chosen: list[Exercise] = []
        for _ in range(EXERCISE_COUNT):
            remaining = {exercise: weight for exercise, weight in WEIGHTS.items() if exercise not in chosen}
            chosen += self.rng.choices(list(remaining), list(remaining.values()))
        return chosen

    def _faults(self, times: list[int]) -> Iterator[tuple[int, YamlDict]]:
        for probability, node in ((LEADER_FAULT_PROBABILITY, "leader"), (NODE_FAULT_PROBABILITY, self._random_host())):
            if self.rng.random() < probability:
                fault = {self.rng.choice(("crash", "crash", "partition")): node, "for": f"{self.random_duration()}ms"}
                yield self.rng.choice(times) + self.random_time(*FAULT_DELAY), fault

    def _add_all(self, planned: list[tuple[int, YamlDict]], file: str) -> None:
        """Add the entries that are valid and fit the budget. Image updates are added without these checks.

        An image update may change any Compose key, so it should always be valid. Dropping a refused one would hide a
        bug.
        """
        for now, step in planned:
            is_image_update = "image" in step and step.get("update") in self.data["services"]
            if is_image_update and self._allowed_verbs(["update"]):
                self.add({"at": f"{now}ms", **step}, now)
            else:
                self._try_add(now, step, file)

    # -- building blocks --
    def _define(self, name: str, *settings: YamlDict) -> None:
        service: YamlDict = {"image": f"{name}:1"}
        if self.rng.random() < EXTRA_SETTING_PROBABILITY:
            service |= self._random_requirement()
        for setting in settings:
            service = merged(service, setting)
        self._extend(services={name: service})
        self.setup = replace(self.setup, services=[*self.setup.services, name])

    def _replicas(self, *counts: int) -> YamlDict:
        return {"deploy": {"replicas": self.rng.choice(counts)}}

    def _on_one_node(self) -> YamlDict:
        return {"deploy": {"placement": {"constraints": [f"node.hostname == {self._random_host()}"]}}}

    def _pick(self, count: int, *steps: YamlDict) -> Steps:
        yield from self.rng.sample(steps, count)

    def _image_update(self, name: str) -> YamlDict:
        return {"update": name, "image": f"{EXTRA}:{self.rng.randint(2, 99)}"}

    # -- the exercises --
    def _reservations(self, name: str) -> Steps:
        return self._scarcity(name, nested("deploy.resources.reservations", {"cpus": "3"}, {"memory": "5G"}))

    def _one_per_node(self, name: str) -> Steps:
        port = {"target": 80, "published": 18080, "mode": "host"}
        return self._scarcity(name, [*nested("deploy.placement.max_replicas_per_node", 1), {"ports": [port]}])

    def _scarcity(self, name: str, limits: list[YamlDict]) -> Steps:
        """Ask for more tasks than fit, then free some room. Each of the limits allows one task per node."""
        capacity = min(len(self.setup.managers) + len(self.setup.workers), 8)
        settings = [self.rng.choice(limits)]
        if self.rng.random() < 0.75:
            capacity = 1
            settings.append(self._on_one_node())
        self._define(name, self._replicas(capacity + 1), *settings)
        kill = {"kill": name}
        yield from self._pick(1, kill, kill, {"scale": name, "replicas": capacity}, self._image_update(name))
        if self.rng.random() < 0.5:
            yield {"scale": name, "replicas": self.rng.choice((capacity, capacity + 2))}

    def _good_update(self, name: str) -> Steps:
        self._define(name, self._random_settings(UPDATE_CHOICES))
        yield self._image_update(name)
        if self.rng.random() < 0.7:
            yield from self._pick(1, {"rollback": name}, {"rollback": name}, self._image_update(name), {"kill": name})

    def _bad_update(self, name: str) -> Steps:
        action = nested("deploy.update_config.failure_action", "rollback", "rollback", "pause")
        self._define(name, self._random_settings([*UPDATE_CHOICES, (0.7, action)]))
        yield self._image_update(name) | self._random_settings(BAD_VERSION)
        if self.rng.random() < 0.3:
            yield {"rollback": name}

    def _restarts(self, name: str) -> Steps:
        """Kill tasks more often than the restart policy allows, with one spec or two."""
        policy = self.rng.choice(POLICIES)
        self._define(name, self._replicas(1, 2), {"deploy": {"restart_policy": policy}})
        for _ in range(policy.get("max_attempts", 1) + 1):
            yield {"kill": f"{name}.1"}
        if "max_attempts" in policy and self.rng.random() < 0.5:
            yield self._image_update(name)
            yield {"kill": f"{name}.1"}

    def _job(self, name: str) -> Steps:
        run = {"x-sim": {"run": self.rng.choice(("1s..4s", "1s..10s"))}}
        if self.rng.random() < 0.5:
            self._define(name, run, {"deploy": {"mode": "replicated-job", "replicas": 3}})
            yield {"create": name, "max_concurrent": self.rng.randint(1, 2)}
            yield from self._pick(1, {"kill": name}, self._image_update(name), {"remove": name})
        else:
            self._define(name, run, {"deploy": {"mode": "global-job"}})
            yield {"create": name}
            yield from self._pick(2, {"join": "n1"}, {"join": "n2"}, self._image_update(name), {"remove": name})

    def _labels(self, name: str) -> Steps:
        """Make a node violate its tasks' constraints, by changing either the node or the service."""
        mode = self.rng.choice(nested("deploy", {"replicas": 4}, {"mode": "global"}))
        self._define(name, mode, *nested("deploy.placement.constraints", ["node.labels.disk != slow"]))
        if self.rng.random() < 0.3:
            yield {"update": name, **nested("deploy.placement.constraints", ["node.labels.disk != old"])[0]}
        for disk in self.rng.sample(("slow", "slow", "old"), 2):
            yield {"label": self._random_host(), "labels": {"disk": disk}}

    def _maintenance(self, name: str) -> Steps:
        """Create tasks while a node accepts none, which leaves the nodes unevenly filled."""
        is_global, node = self.rng.random() < 0.4, self._random_host()
        self._define(name, {"deploy": {"mode": "global"}} if is_global else self._replicas(2, 3))
        yield {self.rng.choice(("pause", "pause", "drain")): node}
        yield self._image_update(name) if is_global else {"scale": name, "replicas": self.rng.randint(5, 6)}
        if self.rng.random() < 0.6:
            yield {"activate": node}
            yield {"remove": name} if is_global else {"scale": name, "replicas": self.rng.choice((2, 4, 9))}

    def _ports(self, name: str) -> Steps:
        """Make the allocator release ports and addresses."""
        first, second = self.rng.sample(nested("ports", ["80"], ["18001:80"], ["18001:80", "81"], ["18002:81"]), 2)
        self._define(name, self._replicas(1, 2), first, self._random_settings([(0.5, nested("networks", [NETWORK]))]))
        if self.rng.random() < 0.5:
            yield {"update": name, **second}
        yield {"remove": name}
        if self.rng.random() < 0.3:
            yield {"create": name}

    def _secrets(self, name: str) -> Steps:
        """Let tasks on one node share a secret, then remove some or all of them."""
        self._define(name, self._replicas(2, 3), {"secrets": [SECRET]}, self._on_one_node())
        yield from self._pick(1, {"scale": name, "replicas": 1}, {"kill": f"{name}.1"})
        if self.rng.random() < 0.5:
            yield from self._pick(1, {"scale": name, "replicas": 0}, {"remove": name})

    def _networks(self, name: str) -> Steps:
        """Create and remove networks, some with a chosen VXLAN ID, and then a service whose network may be gone."""
        used, other = f"{name}-net", f"{name}-net2"
        if self.rng.random() < 0.6:
            for network in (f"{name}-vxlan1", f"{name}-vxlan2"):
                self._extend(networks={network: {"driver_opts": {VXLAN_IDS_OPTION: self.rng.choice(VXLAN_IDS)}}})
        self._extend(networks={used: {}})
        self._define(name, self._replicas(1), {"networks": [used]})
        yield {"create_network": other}
        yield {"remove_network": other}
        yield from self._pick(2, {"remove_network": used}, {"create_network": f"{other}b"})
        yield {"create": name}

    def _volumes(self, name: str) -> Steps:
        """Let tasks compete for a cluster volume, then pause or drain it, or stop using it."""
        mode = self.rng.choice(nested("deploy", {"replicas": 2}, {"replicas": 3}, {"mode": "global"}))
        mounts = nested("volumes", [MOUNT], [{**MOUNT, "read_only": True}], [{**MOUNT, "source": f"group:{GROUP}"}])
        self._extend(volumes={VOLUME: {"external": True}})
        self._define(name, mode, self.rng.choice(mounts))
        scope, sharing = self.rng.choice(("single", "multi")), self.rng.choice(("none", "onewriter", "all"))
        topology = self._random_settings([(0.4, nested("topology", {"zone": "a"}, {"zone": "c"}))])
        yield {"create_volume": VOLUME, "driver": DRIVER, "group": GROUP, "scope": scope, "sharing": sharing} | topology
        if self.rng.random() < 0.6:
            yield {"update_volume": VOLUME, "availability": self.rng.choice(("pause", "drain"))}
            yield {"kill": name}
        if self.rng.random() < 0.6:
            yield from self._pick(1, {"remove": name}, {"scale": name, "replicas": 0})

    def _mistakes(self, name: str) -> Steps:
        """Send commands that the managers must refuse."""
        self._define(name, self._replicas(1), {"networks": [NETWORK]})
        invalid = [{"update": name, **mistake} for mistake in INVALID_UPDATES]
        refused: list[YamlDict] = [
            {"rollback": name},
            {"remove_network": NETWORK},
            {"remove_node": self._random_host()},
        ]
        yield from self._pick(3, *invalid, *refused)

    def _firewall(self, name: str) -> Steps:
        """Change endpoints while one of Docker's ports is blocked on a node."""
        node = self._random_host()
        self._define(name, self._replicas(3), {"networks": [NETWORK]})
        duration = self._capped(self.random_time(20_000, 60_000))
        yield {"partition": node, "port": self.rng.choice(PORTS), "for": duration}
        yield from self._pick(1, {"drain": node}, {"drain": node}, {"scale": name, "replicas": 1})

    def _failure_ratio(self, name: str) -> Steps:
        """Make some tasks of an update or rollback fail, early or late, under a `max_failure_ratio`."""
        config: YamlDict = {"max_failure_ratio": self.rng.choice((0.3, 0.5))}
        config |= {"monitor": self.rng.choice(("1s", "20s", "20s"))}
        config |= {"delay": self.rng.choice(("0s", "8s")), "failure_action": self.rng.choice(("pause", "rollback"))}
        policy = {"max_attempts": 3, "window": "10s"}
        self._define(name, {"deploy": {"replicas": 4, "update_config": config, "restart_policy": policy}})
        is_bad = self.rng.random() < 0.3
        yield self._image_update(name) | (self._random_settings(BAD_VERSION) if is_bad else {})
        yield {"kill": self.rng.choice((name, f"{name}.1"))}
        if self.rng.random() < 0.4:
            yield {"rollback": name}
            yield {"kill": name}


class ToleranceGenerator(ExerciseGenerator):
    """Runs mostly `_failure_ratio`, for situations that the weighted selection of exercises rarely or never reaches."""

    def _pick_exercises(self) -> list[Exercise]:
        others = [ExerciseGenerator._ports, ExerciseGenerator._labels, ExerciseGenerator._job]
        return [*[ExerciseGenerator._failure_ratio] * (EXERCISE_COUNT - len(others)), *others]


Exercise = Callable[[ExerciseGenerator, str], Steps]
#: Exercises whose situations are rarer get more weight. `explore --json` counts the situations.
WEIGHTS: dict[Exercise, float] = {
    ExerciseGenerator._reservations: 3,
    ExerciseGenerator._one_per_node: 3,
    ExerciseGenerator._good_update: 3,
    ExerciseGenerator._bad_update: 4,
    ExerciseGenerator._volumes: 3,
    ExerciseGenerator._restarts: 3,
    ExerciseGenerator._maintenance: 2,
    ExerciseGenerator._job: 2,
    ExerciseGenerator._networks: 2,
    ExerciseGenerator._secrets: 3,
    ExerciseGenerator._labels: 1,
    ExerciseGenerator._ports: 1,
    ExerciseGenerator._mistakes: 1,
    ExerciseGenerator._firewall: 1,
}
