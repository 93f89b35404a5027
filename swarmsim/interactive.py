"""A live cluster for notebooks and scripts: create a service, crash a node, and look at Docker's tables.

    swarm = swarmsim.Cluster(managers=3, workers=3, seed=1)
    swarm.create("web", image="nginx:1.27", replicas=6)
    swarm.run_until(lambda: swarm.running("web") == 6)
    swarm.partition("leader", for_="30s")
    swarm.run_for("20s")
    swarm.plot()

Every fault and every step of scenario files is a method here, with the same settings: `partition`, `delay`, `update`,
`promote`, `rollback` and so on (docs/python.md). Time passes only in `run_for` and `run_until`, and while a step waits
for its answer. The work is done by `runner.live.Simulation`.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Generator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .api.specs import ClusterSpec, Platform
from .api.values import Micros, parse_duration
from .cluster import HostSpec
from .errors import SwarmsimError, relative, said
from .faults.base import HostFault
from .faults.crash import Crash
from .files import replace_file
from .report import raft_state, tables
from .report.why import placement_or_causes
from .runner.live import Simulation
from .runner.replay import up_to_date
from .runner.run import Result, Scenario, load
from .scenario.selectors import flat, nodes
from .scenario.words import VERBS, did_you_mean, listed
from .scenario.writer import as_file, as_flow, moved
from .sim.links import Normal
from .trace.events import StepSent
from .workload.base import DirectStep

if TYPE_CHECKING:
    from .raft.raft import RawNode
    from .runner.timeline import Fate
    from .web import Page

STEP: Micros = 10_000

Steps = Generator[Any, Any, Any]

#: Settings that are keys at the top of a scenario. The others are keys of its `cluster:`.
_TOP = ("without", "components", "checks", "env")


class Cluster:
    """A swarm that runs while you act on it.

    `managers` and `workers` are numbers (3 each by default) or lists of names. `settings` are the other keys of a
    scenario's `cluster:`, such as `network="wan"` or `only="raft"`, and also `without`, `components`, `checks` and
    `env`. With `scenario=`, it starts from a `Scenario`, a scenario file or a stack file instead.

    Other attributes, such as `trace`, `env`, `hosts` and `leader()`, are those of the simulated `cluster.Cluster`.
    """

    def __init__(
        self,
        managers: int | Sequence[str] | None = None,
        workers: int | Sequence[str] | None = None,
        seed: int | None = None,
        *,
        scenario: Scenario | str | os.PathLike[str] | None = None,
        gossip: bool = True,
        **settings: Any,
    ) -> None:
        if _looks_like_a_scenario(managers):
            raise SwarmsimError("`managers` is a number or a list of names; for a scenario, write scenario=...")
        self._overrides = {key: settings.pop(key) for key in list(settings) if _is_internal(key, settings[key])}
        words = _scenario_words({"managers": managers, "workers": workers, **settings}, seed)
        if scenario is None:
            defaults = {"managers": 3, "workers": 0 if settings.get("only") else 3}
            cluster = {**defaults, **({} if settings.get("only") else {"digests": True}), **words.pop("cluster", {})}
            start = Scenario(cluster=cluster, **words)
        elif not _looks_like_a_scenario(scenario):
            raise SwarmsimError(f"`scenario` must be a Scenario, a path or a name, not {said(scenario)}")
        else:
            start = scenario if isinstance(scenario, Scenario) else load(scenario, set=_variables(words.get("env")))
            if words.keys() - {"seed"} or not isinstance(seed, int | None):  # `but` reports an invalid seed
                start = start.but(**words)
        if start.by_invariants:  # they judge a second run of the exported scenario
            self._check_exportable()
        self.simulation = Simulation(up_to_date(start, seed), seed, gossip=gossip, overrides=self._overrides)

    def __getattr__(self, name: str) -> Any:
        if name in VERBS:
            act = partial(self.do, name)
            act.__doc__ = VERBS[name].__doc__
            return act
        if name == "simulation" or name.startswith("__"):
            raise AttributeError(name)
        if hasattr(self.simulation.cluster, name):
            return getattr(self.simulation.cluster, name)
        close = "" if name.startswith("_") else did_you_mean(name, dir(self))
        raise AttributeError(f"a cluster has no `{name}`" + (f"; did you mean `{close}`?" if close else ""))

    def __dir__(self) -> list[str]:
        inner = [name for name in dir(self.simulation.cluster) if not name.startswith("_")]
        return sorted({*super().__dir__(), *inner, *VERBS})

    # -- time --
    @property
    def now(self) -> float:
        """Seconds since the swarm was ready."""
        return self.simulation.now / 1e6

    def run_for(self, duration: str) -> None:
        """Let `duration` ("30s") pass."""
        self.simulation.advance(_duration(duration))
        self.simulation.check_running()

    step = run_for  # as `ServedSwarm` and `swarmsim inject` call it

    def run_until(self, condition: Callable[[], bool], within: str = "10m") -> float:
        """Let time pass until `condition()` holds, and return the seconds. Raises `SwarmsimError` if it never does."""
        if not callable(condition):
            raise SwarmsimError("the condition must be a function; write lambda: swarm.running('web') == 6")
        simulation = self.simulation
        started = simulation.now
        limit = started + _duration(within)
        while not condition():
            if simulation.now >= limit:
                raise SwarmsimError(f"the condition did not hold within {within}")
            simulation.advance(STEP)
            simulation.check_running()
        return (simulation.now - started) / 1e6

    # -- your own SimPy processes --
    def process(self, generator: Steps) -> Any:
        """Add a SimPy process and return it. Inside it, `yield swarm.sleep("10s")` and `yield swarm.crash("w1")`."""
        if not isinstance(generator, Generator):
            raise SwarmsimError("a process is a generator; write swarm.process(autoscaler(swarm)), with `yield` in it")
        return self.simulation.env.process(generator)

    def sleep(self, duration: str) -> Any:
        """A SimPy timeout for a process to yield."""
        if self.simulation.env.active_process is None:
            raise SwarmsimError(f"`sleep` is for processes; outside of one, write swarm.run_for({duration!r})")
        return self.simulation.env.timeout(_duration(duration))

    def _perform(self, steps: Steps) -> Any:
        """Carry out an action and return its value. Inside a process, return a process to yield instead."""
        env = self.simulation.env
        if env.active_process is not None:
            return env.process(_with_plain_errors(steps))
        while True:
            try:
                event = next(steps)
            except StopIteration as end:
                return end.value
            self.simulation.wait(event)
            self.simulation.check_running()

    # -- faults and commands --
    def do(self, verb: str, target: Any = None, **words: Any) -> Any:
        """Begin a fault, or send a command and wait for its answer. Returns the names of the nodes that were hit.

        `swarm.do("crash", "one of workers", for_="30s")` is `{crash: one of workers, for: 30s}`, and the same as
        `swarm.crash("one of workers", for_="30s")`.
        """
        settings = {key.rstrip("_"): value for key, value in words.items() if value is not None}
        if verb == "deploy":
            target = self._from_scenario_folder(target)
        return self._perform(self._act({verb: target, **settings}))

    def _act(self, words: Mapping[str, Any]) -> Steps:
        simulation = self.simulation
        yield simulation.next_turn()
        fate = simulation.act(words)
        if not fate.entry.is_fault:
            yield fate.ended
            if fate.error:
                raise SwarmsimError(fate.error + self._via_hint(fate))
        return simulation.timeline.targets.get(fate.entry.label, ())

    def _via_hint(self, fate: Fate) -> str:
        """A manager that is cut off finds no leader, while the others may well have one."""
        trace, leader = self.simulation.trace, self.simulation.cluster.leader()
        asked = [one.event.via for one in trace.of(StepSent) if one.event.entry == fate.entry.label][-1:]
        if not asked or leader is None or isinstance(fate.entry.what, DirectStep):
            return ""
        raft = self.simulation.cluster.nodes[asked[0]].raft if asked[0] else None
        if raft is None or raft.leader_host() == leader:
            return ""
        return f'\n{asked[0]} was asked, but it is not in contact with the leader, {leader}; add via="{leader}"'

    def _from_scenario_folder(self, path: Any) -> Any:
        """A caller's paths start at the working directory, and a scenario's at its file."""
        if isinstance(path, list | tuple):
            return [self._from_scenario_folder(one) for one in path]
        if not isinstance(path, str | os.PathLike):
            return path
        folder = Path(self.simulation.scenario.file).parent
        return os.fspath(path) if folder == Path() or os.path.isabs(path) else relative(os.fspath(path), folder)

    def create(
        self, name: str, image: str | None = None, replicas: int | None = None, via: str | None = None, **compose: Any
    ) -> Any:
        """`docker service create`. `compose` holds the keys of a Compose service (`deploy`, `ports`, `x_sim` ...).

        Without an image, it creates a service that the scenario or an earlier call has defined.
        """
        of_step = [field.alias or key for key, field in VERBS["create"].model_fields.items()]
        settings = {key: compose.pop(key) for key in of_step if key in compose}
        service = {"x-sim" if key == "x_sim" else key: value for key, value in compose.items()}
        if image is not None:
            service = {"image": image, **service}
        if replicas is not None and isinstance(service.get("deploy", {}), Mapping):
            service["deploy"] = {**service.get("deploy", {}), "replicas": replicas}
        return self.do("create", name, service=service or None, via=via, **settings)

    def scale(self, name: str, replicas: int, via: str | None = None, **settings: Any) -> Any:
        """`docker service scale`."""
        return self.do("scale", name, replicas=replicas, via=via, **settings)

    def join(self, name: Any, role: str | None = None, via: str | None = None, **settings: Any) -> Any:
        """`docker swarm join` on a new host, or on one that is in no swarm. `role` is `worker` or `manager`."""
        return self.do("join", name, **{"as_": role, "via": via, **settings})

    def availability(self, node: str, value: str, via: str | None = None, **settings: Any) -> Any:
        """`docker node update --availability active|pause|drain`."""
        verbs = {"active": "activate", "pause": "pause", "drain": "drain"}
        if value not in verbs:
            raise SwarmsimError(f"`{value}` is not a valid availability; write {', '.join(verbs)}")
        return self.do(verbs[value], node, via=via, **settings)

    def crash(self, node: Any, how: str | None = None, for_: str | None = None, **settings: Any) -> Any:
        """The host loses power (`power`, the default), or its engine dies and its containers run on (`process`)."""
        return self.do("crash", node, how=how, for_=for_, **settings)

    def heal(self, host: str | None = None) -> Any:
        """End the faults that have no duration: all of them, or those that affect one host."""
        return self._perform(self._heal(host))

    def _heal(self, host: str | None) -> Steps:
        yield self.simulation.heal(host)

    def start(self, node: Any) -> Any:
        """Start hosts that are off: one, a list, a range or a group. Others that the same fault hit stay off."""
        parts = flat(_checked(lambda: nodes(node, self.simulation.known)))
        if not all(hasattr(part, "names") for part in parts):
            raise SwarmsimError(f"`start` needs names of nodes, a range or a group, not {said(node)}")
        return self._perform(self._start([name for part in parts for name in part.names]))

    def _start(self, names: Sequence[str]) -> Steps:
        simulation = self.simulation
        yield simulation.next_turn()
        targets = simulation.timeline.targets
        holding = [
            fate
            for fate in simulation.timeline.lives.values()
            if isinstance(fate.entry.what, HostFault) and fate.begun_at is not None and fate.ended_at is None
            if any(name in names for name in targets[fate.entry.label])
        ]
        for fate in holding:
            if fate.entry.lasts is not None:
                name = next(name for name in names if name in targets[fate.entry.label])
                raise SwarmsimError(f"`{name}` starts by itself when its fault is over, because that has a duration")
        for fate in holding:  # a fault ends for all its nodes, so a new one keeps the others off
            others = [name for name in targets[fate.entry.label] if name not in names]
            if others:
                how = {"how": fate.entry.what.how} if isinstance(fate.entry.what, Crash) else {}
                simulation.act({fate.entry.verb: others, **how})
        yield simulation.end(holding)

    # -- state --
    def running(self, service: str) -> int:
        """How many containers of the service really run, whatever the managers believe."""
        return len(self.containers(service))

    def containers(self, service: str | None = None) -> list[Any]:
        """The containers that really run, of one service or of all, oldest first."""
        return self.simulation.cluster.containers(None if service is None else self._service(service))

    def _service(self, name: str) -> str:
        return str(_checked(lambda: self.simulation.service_name(name)))

    def store(self, manager: str | None = None) -> Any:
        """The replicated store as a manager has it; by default, as the leader has it."""
        cluster = self.simulation.cluster
        if manager is not None and (manager not in cluster.nodes or cluster.nodes[manager].store is None):
            raise SwarmsimError(f"{said(manager)} is not a manager; the managers are {listed(cluster.managers)}")
        return cluster.store(manager)

    def token_for(self, role: str) -> str:
        """The current join token for `worker` or `manager`."""
        cluster = self.simulation.cluster
        if role not in ("worker", "manager"):
            raise SwarmsimError(f"{said(role)} is not a valid role; write worker or manager")
        if cluster.chronicle.swarm is None:
            raise SwarmsimError("there is no swarm yet, and so no join token")
        return cluster.token_for(role)

    def term(self, manager: str | None = None) -> int:
        """The Raft term of a manager; by default, the highest term of all that are up."""
        if manager is not None:
            return self._raft(manager).current_term
        return max((raft.current_term for _, raft in raft_state.servers(self.simulation.cluster) if raft), default=0)

    def log(self, manager: str) -> list[raft_state.LogEntry]:
        """The Raft log of a manager since its last snapshot: `index`, `term` and `committed` of each entry."""
        return raft_state.log_of(self._raft(manager))

    def _raft(self, manager: str) -> RawNode:
        servers = dict(raft_state.servers(self.simulation.cluster))
        if manager not in servers:
            raise SwarmsimError(f"{said(manager)} is not a manager; the managers are {listed(list(servers))}")
        raft = servers[manager]
        if raft is None:
            raise SwarmsimError(f"`{manager}` is not running Raft now; start it first")
        return raft

    # -- tables and explanations --
    def __repr__(self) -> str:
        """The swarm as its managers see it, or the servers of a Raft-only cluster."""
        cluster = self.simulation.cluster
        head = f"at {self.now:.1f} s, {cluster.leader() or 'nobody'} leads"
        if cluster.spec.only:
            return f"Raft-only cluster {head}\n\n{self.raft_ls()}"
        return "\n\n".join([f"swarm {head}", self.node_ls(), self.service_ls()])

    def raft_ls(self) -> str:
        """A table of each manager's Raft role, term, vote, commit index and log."""
        return raft_state.table(self.simulation.cluster)

    def node_ls(self) -> str:
        """The output of `docker node ls`."""
        return tables.node_ls(self._swarm_trace())

    def service_ls(self) -> str:
        """The output of `docker service ls`."""
        return tables.service_ls(self._swarm_trace())

    def service_ps(self, service: str) -> str:
        """The output of `docker service ps`."""
        return tables.service_ps(self._swarm_trace(), self._service(service), now=self.simulation.now)

    def _swarm_trace(self) -> Any:
        if self.simulation.cluster.spec.only:
            raise SwarmsimError("a Raft-only cluster has no Docker nodes or services; use raft_ls()")
        return self.simulation.trace

    def why(self, task: str) -> str:
        """For a task (`web.3`, or an ID): why the scheduler placed it where it is.

        For `leader`, a node, a service or a check: the chain of causes that `swarmsim why` prints.
        """
        result = self.result()
        return placement_or_causes(result.history, result.verdicts, result.scenario.stack.name, str(task))

    def settings(self) -> Mapping[str, Any]:
        cluster = self.simulation.cluster
        return {"managers": list(cluster.managers), "workers": list(cluster.workers), "seed": cluster.seed}

    # -- results --
    def result(self) -> Result:
        """The `Result` of a run that ends now, as `swarmsim.run` returns it. The cluster can go on afterwards."""
        return self.simulation.result()

    @property
    def verdicts(self) -> list[Any]:
        """The verdict of each check and expectation so far."""
        return self.result().verdicts

    def html(self) -> Page:
        """The HTML report of all that has happened so far; a notebook shows it."""
        return self.result().html()

    def plot(self, path: str | Path | None = None) -> Any:
        """The figure of all that has happened so far, saved to `path` if one is given."""
        from .plots import run_figure

        figure = run_figure(self.simulation.trace, end=max(self.now, 1.0))
        if path is not None:
            figure.savefig(path)
        return figure

    def export(self) -> Scenario:
        """All that was done so far as a scenario. A run of it has the digest of `result()`."""
        self._check_exportable()
        return self.simulation.export()

    def _check_exportable(self) -> None:
        if self._overrides:
            raise SwarmsimError(
                f"a scenario cannot express how {listed([f'`{key}`' for key in self._overrides])} was given; "
                'use the keys of `cluster:`, such as network={"latency": "1ms"}'
            )

    def save(self, path: str | os.PathLike[str], overwrite: bool = False) -> None:
        """Write `export()` as a scenario file for `swarmsim run`."""
        file, scenario = os.fspath(path), self.export()
        if os.path.lexists(file) and not overwrite:
            raise SwarmsimError(f"{file} exists; choose another name, or pass overwrite=True")
        comments = [f"Question: {scenario.question or 'what happens?'}", "Recorded from a live simulation."]
        Path(file).parent.mkdir(parents=True, exist_ok=True)
        words = moved(scenario.words, scenario.file, file, same_digest=True)
        replace_file(file, [as_file(words, comments, self.simulation.result().stamp)])


def _looks_like_a_scenario(value: object) -> bool:
    return isinstance(value, Scenario | os.PathLike | str)


def _is_internal(key: str, value: Any) -> bool:
    """Is the setting given as the simulator's own objects? Then it is a field of `ClusterDescription`."""
    match key, value:
        case ("latency" | "fsync", (int(), int())) | ("latency", Normal()) | ("loss", int() | float()):
            return True
        case ("swarm", ClusterSpec()) | ("newcomer", HostSpec()) | ("ways", tuple()):
            return True
        case ("latency" | "loss" | "fsync", _):
            owner = "raft" if key == "fsync" else "network"
            raise SwarmsimError(f'`{key}` is a setting of `{owner}`; write {owner}={{"{key}": {value!r}}}')
        case ("images", Mapping()):
            return any(one is None or _are_platforms(one) for one in value.values())
    return False


def _are_platforms(value: object) -> bool:
    return isinstance(value, tuple) and all(isinstance(one, Platform) for one in value)


def _scenario_words(settings: dict[str, Any], seed: int | None) -> dict[str, Any]:
    """The settings of a `Cluster`, where a scenario has them."""
    cluster = {key: value for key, value in settings.items() if value is not None and (key, value) != ("only", "")}
    words = {key: cluster.pop(key) for key in _TOP if key in cluster}
    if cluster.pop("bare", False):
        swarm = cluster.get("swarm", {})
        cluster["swarm"] = {**swarm, "ready": False} if isinstance(swarm, Mapping) else swarm
    return {**({"cluster": cluster} if cluster else {}), **words, **({} if seed is None else {"seed": seed})}


def _variables(env: object) -> list[str]:
    """`env` as settings, because a file may need its variables to be loaded at all. `but` reports an invalid `env`."""
    items = env.items() if isinstance(env, Mapping) else ()
    return [f"env.{name}={as_flow(value)}" for name, value in items if str(name).isidentifier() and value is not None]


def _with_plain_errors(steps: Steps) -> Steps:
    """SimPy rebuilds an exception from its arguments to raise it in another process; subclasses take other ones."""
    try:
        return (yield from steps)
    except SwarmsimError as error:
        raise SwarmsimError(str(error)) from None


def _checked(read: Callable[[], Any]) -> Any:
    try:
        return read()
    except ValueError as error:
        raise SwarmsimError(str(error)) from None


def _duration(text: str) -> Micros:
    return int(_checked(lambda: parse_duration(text)))
