"""Generates exercises in which a service's resources are later changed, removed, or inherited by a new leader.

An *exercise* is a short random script for one service (see `exercises`). Updates do not accumulate: each is merged over
the service's original definition. To drop a constraint, port or network, an exercise first adds it in an update.

Endless restarts would make a day-long outage too slow to simulate, so no task here keeps failing forever.
"""

from collections.abc import Callable, Iterator
from math import inf

from .exercises import EXERCISE_COUNT, Exercise, ExerciseGenerator, Steps
from .rollouts import BAD_VERSION, EXTRA, NETWORK, nested
from .setup import YamlDict

LONG_OUTAGE_PROBABILITY = 0.25  # the scenario ends with a day-long outage, if the budget allows it
SHORT_HISTORY_PROBABILITY = 0.2  # the task history limit is 1
SETTLE_TIME = 20_000  # milliseconds for the last entry to take effect
ELECTION_TIME = 35_000  # milliseconds for a swarm with a new leader to settle
#: Milliseconds after which the tasks of a node that is down are ORPHANED.
ORPHAN_TIME = 24 * 3_600_000 + 600_000
#: The probability of adding the usual faults. It is low, because little can be judged during an election, and
#: `_inheritance` crashes the leader anyway.
FAULT_PROBABILITY = 0.3
#: A step that only lets time pass.
WAIT: YamlDict = {}

GPU = [{"discrete_resource_spec": {"kind": f"{EXTRA}-gpu", "value": 1}}]
RESERVATIONS = nested("deploy.resources.reservations", {"cpus": "3"}, {"memory": "5G"}, {"generic_resources": GPU})
ENDPOINTS: tuple[YamlDict, ...] = (
    {"ports": [], "networks": []},
    {"ports": [], "networks": [NETWORK]},
    {"ports": ["80"]},
    {"ports": ["81", "18003:80"], "networks": [NETWORK]},
    {"ports": [{"target": 80, "mode": "host"}]},
    {"ports": [{"target": 81, "mode": "host"}]},
    {"ports": [{"target": 80, "published": 18004, "mode": "host"}]},
    {"ports": [], "networks": [NETWORK], "deploy": {"endpoint_mode": "dnsrr"}},
)
POLICIES: tuple[YamlDict, ...] = (
    {"max_attempts": 1},
    {"max_attempts": 1, "delay": "15s"},
    {"max_attempts": 2, "delay": "1s"},
    {"max_attempts": 1, "window": "30s"},
    {"condition": "none"},
)


class LifecycleGenerator(ExerciseGenerator):
    """An `ExerciseGenerator` with a different set of exercises."""

    _removed_nodes: tuple[str, ...] = ()

    def _pick_exercises(self) -> list[Exercise]:
        return self.rng.sample(EXERCISES, EXERCISE_COUNT)

    def _install_plugin(self) -> None:
        super()._install_plugin()
        cluster = self.data["cluster"]
        cluster["defaults"] = {"generic_resources": [f"{EXTRA}-gpu=1"], **cluster["defaults"]}
        if "swarm" not in cluster and self.rng.random() < SHORT_HISTORY_PROBABILITY:
            cluster["swarm"] = {"task_history_limit": 1}

    def _faults(self, times: list[int]) -> Iterator[tuple[int, YamlDict]]:
        if self.rng.random() < FAULT_PROBABILITY:
            yield from super()._faults(times)
        workers = self.setup.workers
        allows_a_day = ORPHAN_TIME <= self.budget.max_duration < inf
        if workers and allows_a_day and self.rng.random() < LONG_OUTAGE_PROBABILITY:
            # A removed node is off too, because its agent would try to register every few seconds, all day.
            for node in dict.fromkeys((self.rng.choice(workers), *self._removed_nodes)):
                yield max(times) + SETTLE_TIME + ELECTION_TIME, {"crash": node, "for": f"{ORPHAN_TIME}ms"}

    def recovered_at(self) -> int:
        # Do not let a day-long outage delay the probe by two more days.
        self.longest = min(self.longest, 5 * self.setup.max_duration)
        return super().recovered_at()

    def _random_mode(self) -> YamlDict:
        return self.rng.choice(nested("deploy", {"replicas": 3}, {"replicas": 5}, {"mode": "global"}))

    # -- the exercises --
    def _resizing(self, name: str) -> Steps:
        """Scale a service down while some of its tasks are not running, or its nodes are unevenly filled."""
        self._define(name, self._replicas(6, 7, 8), {"deploy": {"restart_policy": {"delay": "40s"}}})
        node = self._random_host()
        if self.rng.random() < 0.3:
            yield {"drain": node}
            yield {"activate": node}
        yield {"kill": f"{name}.{self.rng.randint(1, 2)}"}
        yield {"scale": name, "replicas": self.rng.randint(2, 4)}
        yield from self._pick(1, {"scale": name, "replicas": 1}, {"scale": name, "replicas": 7}, {"remove": name})

    def _handover(self, name: str) -> Steps:
        """Make one service wait for resources or addresses until another service releases them."""
        placement, holder, count = self._on_one_node(), f"{name}-holder", 1
        if self.rng.random() < 0.5:
            subnet = f"192.168.{self.rng.randrange(256)}.0/29"  # five addresses: a node, two services and two tasks
            self._extend(networks={f"{name}-net": {"ipam": {"config": [{"subnet": subnet}]}}})
            scarce, count = {"networks": [f"{name}-net"]}, 2
        else:
            scarce = self.rng.choice(RESERVATIONS)
        for service in (holder, name):
            self._define(service, self._replicas(count), placement, scarce)
        yield {"create": name}
        yield from self._pick(1, {"remove": holder}, {"scale": holder, "replicas": 0})

    def _new_constraints(self, name: str) -> Steps:
        """Replace constraints with others that the nodes also satisfy. Then make nodes violate the old or new ones."""
        self._define(name, self._random_mode(), {"deploy": {"update_config": {"parallelism": 0}}})
        old, new = nested("deploy.placement.constraints", *([f"node.labels.{name} != {value}"] for value in "ab"))
        yield self._image_update(name) | old
        yield {"update": name, **new}
        for value in "aab":
            yield {"label": self._random_host(), "labels": {name: value}}

    def _new_endpoints(self, name: str) -> Steps:
        self._define(name, self._replicas(1))
        for endpoint in self.rng.sample(ENDPOINTS, 5):
            yield {"update": name, **endpoint}

    def _inheritance(self, name: str) -> Steps:
        """Make a new leader inherit addresses, a port, and slots that are restarted, waiting or given up."""
        policy, allocated = self.rng.choice(POLICIES), {"ports": ["80"], "networks": [NETWORK]}
        self._define(name, self._random_mode(), {"deploy": {"restart_policy": policy}}, allocated)
        for _ in range(policy.get("max_attempts", 1)):
            yield {"kill": name}
        if self.rng.random() < 0.8:
            yield from (WAIT, WAIT)
        yield {"crash": "leader", "for": self._capped(self.random_time(1_000, ELECTION_TIME))}
        yield WAIT
        yield {"kill": name}
        yield from self._pick(2, {"kill": name}, self._image_update(name), {"scale": name, "replicas": 6})

    def _paced_rollback(self, name: str) -> Steps:
        """Give an update and its rollback different parallelism and delays."""
        fast, slow = {"parallelism": self.rng.randint(2, 3), "delay": "1s"}, {"parallelism": 1, "delay": "7s"}
        update, rollback = (fast, slow) if self.rng.random() < 0.7 else (slow, fast)
        update = {**update, "failure_action": "rollback", "order": self.rng.choice(("stop-first", "start-first"))}
        self._define(name, self._replicas(3, 4), {"deploy": {"update_config": update, "rollback_config": rollback}})
        if self.rng.random() < 0.3:
            yield self._image_update(name) | self._random_settings(BAD_VERSION)
        else:
            yield self._image_update(name)
            yield {"rollback": name}

    def _retirement(self, name: str) -> Steps:
        """Remove a worker from the swarm, with or without preparation."""
        self._define(name, {"deploy": {"mode": "global"}})
        node = self.rng.choice(self.setup.workers or self.setup.managers)
        self._removed_nodes += (node,)
        yield from self._pick(1, {"drain": node}, {"leave": node}, {"kill": name})
        yield {"remove_node": node, "force": True}

    def _no_room(self, name: str) -> Steps:
        """Update or remove tasks that fit on no node."""
        self._define(name, self._replicas(1, 2), *nested("deploy.resources.reservations.cpus", "1000"))
        fits = {"update": name, **nested("deploy.resources.reservations.cpus", "0.1")[0]}
        yield from self._pick(2, fits, self._image_update(name), {"scale": name, "replicas": 0}, {"remove": name})

    def _finished_jobs(self, name: str) -> Steps:
        """Change nodes that have both running and finished tasks with large reservations."""
        reservation = self.rng.choice(RESERVATIONS)
        self._define(f"{name}-job", reservation, {"deploy": {"mode": "global-job"}, "x-sim": {"run": "1s"}})
        self._define(name, reservation, self._replicas(3, 5))
        yield {"create": name}
        for value in "ab":
            yield {"label": self._random_host(), "labels": {name: value}}
        yield {"remove": name}


EXERCISES: list[Callable[..., Steps]] = [
    LifecycleGenerator._resizing,
    LifecycleGenerator._handover,
    LifecycleGenerator._new_constraints,
    LifecycleGenerator._new_endpoints,
    LifecycleGenerator._inheritance,
    LifecycleGenerator._paced_rollback,
    LifecycleGenerator._retirement,
    LifecycleGenerator._no_room,
    LifecycleGenerator._finished_jobs,
]
