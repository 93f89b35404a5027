"""Provides `Cluster`, a live swarm for notebooks and scripts: create a service, crash a node, and see the effect.

    swarm = swarmsim.Cluster(managers=3, workers=3, seed=1)
    swarm.create("web", image="nginx:1.27", replicas=6)
    swarm.run_until(lambda: swarm.running("web") == 6)
    swarm.partition("leader", for_="30s")
    swarm.run_for("20s")
    swarm.plot()

Every fault and step of a scenario file is also a method, with the same settings: `partition`, `delay`, `update`,
`promote`, `rollback` and so on (docs/python.md). Time passes only in `run_for` and `run_until`, and while a step waits
for its answer. `Cluster` is a thin layer over `runner.live.Simulation`.
"""

import os
import warnings
from collections.abc import Callable, Generator, Mapping, Sequence
from functools import partial
from pathlib import Path
from types import UnionType
from typing import TYPE_CHECKING, Any, SupportsIndex

import simpy

from swarmsim.analysis.checks.verdict import Verdict
from swarmsim.analysis.report import raft_state, tables
from swarmsim.analysis.report.why import placement_or_causes
from swarmsim.api.specs import ClusterSpec, Platform
from swarmsim.api.values import Duration, Micros, plain_value, read_duration
from swarmsim.errors import SwarmsimError, relative_path
from swarmsim.files import replace_file
from swarmsim.scenario.faults.base import HostFault
from swarmsim.scenario.faults.crash import Crash
from swarmsim.scenario.files.hidden_values import Hidden
from swarmsim.scenario.files.writer import as_file, as_flow, relocate_paths
from swarmsim.scenario.language.network_and_raft import expand_textbook
from swarmsim.scenario.language.selectors import flatten, parse_nodes
from swarmsim.scenario.language.vocabulary import VERBS
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.seeds import read_seed
from swarmsim.scenario.run_spec import load
from swarmsim.scenario.steps.base import DirectStep
from swarmsim.text import closest_match, describe_value, format_names
from swarmsim.trace.events import StepSent
from swarmsim.world.cluster import HostSpec
from swarmsim.world.sim.links import Normal
from .live import Simulation
from .method_calls import must_be_called
from .replay import adjust_session
from .result import Result
from .verb_methods import Selector, VerbMethods

if TYPE_CHECKING:
    from matplotlib.figure import Figure

    from swarmsim.analysis.web import Page
    from swarmsim.swarm.raft.raft import RawNode
    from swarmsim.swarm.store import MemoryStore
    from swarmsim.trace.recorder import Trace
    from swarmsim.world.node import SwarmNode
    from swarmsim.world.sim.container import Container
    from swarmsim.world.sim.host import Host
    from .progress import EntryState

#: How often `run_until` evaluates its condition.
POLL_INTERVAL: Micros = 10_000

ProcessGenerator = Generator[Any, Any, Any]

#: Settings that are top-level keys of a scenario. All other settings are keys of its `cluster:`.
_TOP_LEVEL_KEYS = ("without", "components", "checks", "env")


class Cluster(VerbMethods):
    """A swarm that runs while you act on it.

    `managers` and `workers` are numbers (3 each by default) or lists of names. `settings` are the other keys of a
    scenario's `cluster:`, such as `network="wan"` or `only="raft"`, and also `without`, `components`, `checks` and
    `env`. With `scenario=`, the swarm starts from a `Scenario`, a scenario file or a stack file instead. It plays that
    timeline, and ignores `duration`. To use `push` or `registry` with a scenario that has neither, pass `digests=True`.
    A stack file gets nodes that satisfy its placement constraints; printing the cluster shows what was assumed.

    Every fault and step is also a method. Write `for_`, `as_`, `is_` and `from_` for Python's keywords.
    """

    def __init__(
        self,
        managers: SupportsIndex | Sequence[str] | None = None,
        workers: SupportsIndex | Sequence[str] | None = None,
        seed: SupportsIndex | None = None,
        *,
        scenario: Scenario | str | os.PathLike[str] | None = None,
        gossip: bool = True,
        **settings: Any,
    ) -> None:
        if _looks_like_a_scenario(managers):
            raise SwarmsimError("`managers` is a number or a list of names; for a scenario, write scenario=...")
        managers, workers, settings = plain_value((managers, workers, settings))
        seed = None if seed is None else read_seed(seed)
        _check_type("gossip", gossip, int | None, "True or False")
        self._overrides = {key: settings.pop(key) for key in list(settings) if _is_override(key, settings[key])}
        data = _to_scenario_data({"managers": managers, "workers": workers, **settings}, seed)
        if scenario is None:
            defaults = {"managers": 3, "workers": 3, "digests": True}
            if expand_textbook({"cluster": settings})["cluster"].get("only"):
                defaults = {"managers": 3, "workers": 0}
            cluster = defaults | data.pop("cluster", {})
            initial = Scenario(cluster=cluster, **data)
        elif not _looks_like_a_scenario(scenario):
            raise SwarmsimError(f"`scenario` must be a Scenario, a path or a name, not {describe_value(scenario)}")
        else:
            initial = scenario if isinstance(scenario, Scenario) else load(scenario, set=_env_settings(data.get("env")))
            if initial is not scenario and isinstance(data.get("env"), Mapping):  # keep the marks of hidden values
                loaded = initial.data.get("env") or {}
                hidden = {name: text for name, text in loaded.items() if isinstance(text, Hidden)}
                data["env"] = {**data["env"], **hidden}
            if data.keys() - {"seed"}:
                initial = initial.but(**data)
        if initial.by_invariants:  # invariants are checked on a second run, of the exported scenario
            self._check_exportable()
        self.simulation = Simulation(adjust_session(initial, seed), seed, gossip=gossip, overrides=self._overrides)

    def _undeclared_attribute(self, name: str) -> Any:
        """Provide the simulated cluster's attributes, and verbs whose methods are not generated yet."""
        if name in VERBS:
            return partial(self.do, name)
        if name == "simulation" or name.startswith("__"):
            raise AttributeError(name)
        if name != "run" and hasattr(self.simulation.cluster, name):  # its `run(60)` would mean 60 microseconds
            return getattr(self.simulation.cluster, name)
        first_word = name.partition("_")[0]  # as in `create_service`
        suggestion = closest_match(name, dir(self), cutoff=0.75) or closest_match(first_word, dir(self), cutoff=1)
        hint = f"did you mean `{suggestion}`?" if suggestion else "see help(swarmsim.Cluster)"
        raise AttributeError(f"a cluster has no `{name}`; {hint}")

    if not TYPE_CHECKING:  # or a type checker would accept every misspelled name
        __getattr__ = _undeclared_attribute

    def __dir__(self) -> list[str]:
        return sorted(name for name in {*super().__dir__(), *VERBS} if not name.startswith("_"))

    # -- time --
    @property
    def now_seconds(self) -> float:
        """The same as `now`, under the name that it also has in a component."""
        return self.now

    @property
    def now(self) -> float:
        """Seconds since the swarm was ready."""
        return self.simulation.now / 1e6

    def run_for(self, duration: Duration) -> None:
        """Advance the simulation by a duration such as "30s", or by a `timedelta`."""
        self.simulation.advance(read_duration(duration, "`duration`"))
        self.simulation.check_running()

    step = run_for  # the name that `ServedSwarm` and `swarmsim inject` use

    def run_until(self, condition: Callable[[], object], within: Duration = "10m") -> float:
        """Run until `condition()` is true, and return the elapsed seconds. Raise `SwarmsimError` after `within`."""
        if not callable(condition):
            raise SwarmsimError("the condition must be a function; write lambda: swarm.running('web') == 6")
        simulation = self.simulation
        started = simulation.now
        limit = started + read_duration(within, "`within`")
        while not condition():
            if simulation.now >= limit:
                raise SwarmsimError(f"the condition did not hold within {within}")
            simulation.advance(POLL_INTERVAL)
            simulation.check_running()
        return (simulation.now - started) / 1e6

    # -- your own SimPy processes --
    def process(self, generator: ProcessGenerator) -> simpy.Process:
        """Add a SimPy process and return it. Inside it, `yield swarm.sleep("10s")` and `yield swarm.crash("w1")`."""
        if not isinstance(generator, Generator):
            raise SwarmsimError("a process is a generator; write swarm.process(autoscaler(swarm)), with `yield` in it")
        return self.simulation.env.process(generator)

    def sleep(self, duration: Duration) -> simpy.Timeout:
        """Return a SimPy timeout for a process to yield."""
        if self.simulation.env.active_process is None:
            raise SwarmsimError(f"`sleep` is for processes; outside of one, write swarm.run_for({duration!r})")
        return self.simulation.env.timeout(read_duration(duration, "`duration`"))

    def _perform(self, steps: ProcessGenerator) -> Any:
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
    def do(self, verb: str, target: Any = None, **kwargs: Any) -> Any:
        """Start a fault, or send a command and wait for its answer. Return the names of the affected nodes.

        `swarm.do("crash", "one of workers", for_="30s")` is `{crash: one of workers, for: 30s}` in a scenario file, and
        the same as `swarm.crash("one of workers", for_="30s")`.
        """
        _check_type("verb", verb, str, 'a name such as "crash"')
        settings = {key.rstrip("_"): value for key, value in kwargs.items() if value is not None}
        if "x_sim" in settings:
            settings["x-sim"] = settings.pop("x_sim")
        if verb == "deploy":
            target = self._relative_to_scenario(target)
            if "name" in settings and "stack" not in settings:
                advice = f"to name the stack, write stack={settings['name']!r}"
                warnings.warn(f"deploy: `name` names only the action in reports; {advice}", stacklevel=3)
        return self._perform(self._act({verb: target, **settings}))

    def _act(self, entry_data: Mapping[str, Any]) -> ProcessGenerator:
        simulation = self.simulation
        yield simulation.next_turn()
        state = simulation.act(entry_data)
        if not state.entry.is_fault:
            yield state.ended
            if state.error:
                raise SwarmsimError(state.error + self._via_hint(state))
        return simulation.timeline.targets.get(state.entry.label, ())

    def _via_hint(self, state: EntryState) -> str:
        """Suggest `via=` if the command went to a manager that is cut off from the leader, or else return ""."""
        trace, leader = self.simulation.trace, self.simulation.cluster.leader()
        vias = [recorded.event.via for recorded in trace.of(StepSent) if recorded.event.entry == state.entry.label]
        via = vias[-1] if vias else ""
        if not via or leader is None or isinstance(state.entry.action, DirectStep):
            return ""
        raft, leader_raft = (self.simulation.cluster.nodes[name].raft for name in (via, leader))
        # A leader that has just been elected serves no commands yet, and the others have not heard from it.
        if raft is None or leader_raft is None or leader_raft.leader_host() != leader or raft.leader_host() == leader:
            return ""
        return f'\n{via} was asked, but it is not in contact with the leader, {leader}; add via="{leader}"'

    def _relative_to_scenario(self, path: Any) -> Any:
        """Convert a path relative to the working directory into one relative to the scenario file."""
        if isinstance(path, list | tuple):
            return [self._relative_to_scenario(item) for item in path]
        if not isinstance(path, str | os.PathLike):
            return path
        folder = Path(self.simulation.scenario.file).parent
        return os.fspath(path) if folder == Path() or os.path.isabs(path) else relative_path(os.fspath(path), folder)

    def create(
        self,
        name: str,
        image: str | None = None,
        replicas: SupportsIndex | None = None,
        via: str | None = None,
        **compose: Any,
    ) -> Any:
        """Run `docker service create`. `compose` holds the keys of a Compose service (`deploy`, `ports`, `x_sim` ...).

        Without an image, this creates a service that the scenario or an earlier call has defined.
        """
        _check_type("image", image, str | None, 'a name such as "nginx:1.27"')
        _check_type("replicas", replicas, int | float | str | None, "a number")
        step_keys = [field.alias or key for key, field in VERBS["create"].model_fields.items()]
        settings = {key: compose.pop(key) for key in step_keys if key in compose}
        service = {"x-sim" if key == "x_sim" else key: value for key, value in compose.items()}
        if image is not None:
            service = {"image": image, **service}
        if replicas is not None and isinstance(service.get("deploy", {}), Mapping):
            service["deploy"] = {**service.get("deploy", {}), "replicas": replicas}
        return self.do("create", name, service=service or None, via=via, **settings)

    def availability(self, node: Selector, value: str, via: str | None = None, **settings: Any) -> Any:
        """Run `docker node update --availability active|pause|drain`."""
        verbs = {"active": "activate", "pause": "pause", "drain": "drain"}
        if str(value) not in verbs:
            raise SwarmsimError(f"`{value}` is not a valid availability; write {', '.join(verbs)}")
        return self.do(verbs[value], node, via=via, **settings)

    def heal(self, host: str | None = None) -> Any:
        """End the faults that have no duration: all of them, or those that affect one host."""
        _check_type("host", host, str | None, "the name of one host")
        return self._perform(self._heal(host))

    def _heal(self, host: str | None) -> ProcessGenerator:
        yield self.simulation.heal(host)

    def start(self, node: Selector) -> Any:
        """Start hosts that are off, given as a name, list, range or group. Other hosts of the same fault stay off."""
        parts = flatten(_as_user_error(lambda: parse_nodes(plain_value(node), self.simulation.known)))
        if not all(hasattr(part, "names") for part in parts):
            raise SwarmsimError(f"`start` needs names of nodes, a range or a group, not {describe_value(node)}")
        return self._perform(self._start([name for part in parts for name in part.names]))

    def _start(self, names: Sequence[str]) -> ProcessGenerator:
        simulation = self.simulation
        yield simulation.next_turn()
        states = simulation.timeline.states.values()
        targets = {state.entry.label: state.injection.held for state in states if state.injection}
        active = [state for state in states if state.is_active and isinstance(state.entry.action, HostFault)]
        faults = [state for state in active if any(name in names for name in targets[state.entry.label])]
        for state in faults:
            if state.entry.duration_range is not None:
                name = next(name for name in names if name in targets[state.entry.label])
                raise SwarmsimError(f"`{name}` starts by itself when its fault is over, because that has a duration")
        if any(state.released for state in faults):  # see `Simulation.end`
            simulation.act({"recover": list(names)})
            return
        for state in faults:  # a fault ends for all its nodes, so a new fault keeps the other nodes off
            others = [name for name in targets[state.entry.label] if name not in names]
            if others:
                settings = {"how": state.entry.action.how} if isinstance(state.entry.action, Crash) else {}
                simulation.act({state.entry.verb: others, **settings})
        yield simulation.end(faults)

    # -- state --
    @must_be_called
    def leader(self) -> str | None:
        """Return the name of the running manager that leads in the highest term, or None."""
        return self.simulation.cluster.leader()

    @property
    def managers(self) -> list[str]:
        """The names of the managers, including those that are off."""
        return self.simulation.cluster.managers

    @property
    def workers(self) -> list[str]:
        """The names of all hosts that are not managers."""
        return self.simulation.cluster.workers

    @property
    def names(self) -> list[str]:
        """The names of all hosts."""
        return self.simulation.cluster.names

    @property
    def nodes(self) -> dict[str, SwarmNode]:
        """The simulated nodes, by name."""
        return self.simulation.cluster.nodes

    @property
    def hosts(self) -> dict[str, Host]:
        """The simulated computers, by name. A host's `up` says whether it is running."""
        return self.simulation.cluster.hosts

    @property
    def trace(self) -> Trace:
        """The `Trace` so far."""
        return self.simulation.cluster.trace

    @property
    def env(self) -> simpy.Environment:
        """The SimPy environment. Its clock counts whole microseconds, and other delays are rounded."""
        return self.simulation.cluster.env

    def running(self, service: str) -> int:
        """Return the number of the service's containers that really run, which may differ from the managers' count."""
        return len(self.containers(service))

    def containers(self, service: str | None = None) -> list[Container]:
        """Return the containers that really run, for one service or for all, oldest first."""
        return self.simulation.cluster.containers(None if service is None else self._service(service))

    def _service(self, name: str) -> str:
        return str(_as_user_error(lambda: self.simulation.service_name(name)))

    def store(self, manager: str | None = None) -> MemoryStore:
        """Return a manager's copy of the replicated store. The default is the leader's copy."""
        cluster = self.simulation.cluster
        if manager is not None and (str(manager) not in cluster.nodes or cluster.nodes[manager].store is None):
            raise _not_a_manager(manager, cluster.managers)
        return cluster.store(manager)

    def token_for(self, role: str) -> str:
        """Return the current join token for `worker` or `manager`."""
        cluster = self.simulation.cluster
        if str(role) not in ("worker", "manager"):
            raise SwarmsimError(f"{describe_value(role)} is not a valid role; write worker or manager")
        if cluster.store_recorder.swarm is None:
            raise SwarmsimError("there is no swarm yet, and so no join token")
        return cluster.token_for(role)

    def term(self, manager: str | None = None) -> int:
        """Return a manager's Raft term. The default is the highest term of all managers that are up."""
        if manager is not None:
            return self._raft(manager).current_term
        servers = raft_state.list_servers(self.simulation.cluster)
        return max((server.raft.current_term for server in servers if server.raft), default=0)

    def log(self, manager: str) -> list[raft_state.LogEntry]:
        """Return a manager's Raft log since its last snapshot. Each entry has `index`, `term` and `committed`."""
        return raft_state.log_of(self._raft(manager))

    def _raft(self, manager: str) -> RawNode:
        servers = dict(raft_state.list_servers(self.simulation.cluster))
        if str(manager) not in servers:
            raise _not_a_manager(manager, list(servers))
        raft = servers[manager]
        if raft is None:
            raise SwarmsimError(f"`{manager}` is not running Raft now; start it first")
        return raft

    # -- tables and explanations --
    def __repr__(self) -> str:
        """Show the swarm as its managers see it, or the servers of a Raft-only cluster."""
        cluster = self.simulation.cluster
        status = f"at {self.now:.1f} s, {cluster.leader() or 'nobody'} leads"
        if cluster.spec.only:
            return f"Raft-only cluster {status}\n\n{self.raft_ls()}"
        if assumed := self.simulation.scenario.assumed:
            status += f"\nassumed, to satisfy the placement constraints: {' '.join(assumed)}"
        return "\n\n".join([f"swarm {status}", self.node_ls(), self.service_ls()])

    def raft_ls(self) -> str:
        """Return a table of each manager's Raft role, term, vote, commit index and log."""
        return raft_state.server_table(self.simulation.cluster)

    def node_ls(self) -> str:
        """Return the output of `docker node ls`."""
        return tables.node_ls(self.simulation.manager_list.complete(self._swarm_trace().copy(), self.simulation.now))

    def service_ls(self) -> str:
        """Return the output of `docker service ls`."""
        return tables.service_ls(self._swarm_trace())

    def service_ps(self, service: str) -> str:
        """Return the output of `docker service ps`."""
        return tables.service_ps(self._swarm_trace(), self._service(service), now=self.simulation.now)

    def _swarm_trace(self) -> Any:
        if self.simulation.cluster.spec.only:
            raise SwarmsimError("a Raft-only cluster has no Docker nodes or services; use raft_ls()")
        return self.simulation.trace

    def why(self, task: str) -> str:
        """Explain why the scheduler placed a task (`web.3`, or an ID) on its node.

        For `leader`, a node, a service or a check, return the chain of causes that `swarmsim why` prints.
        """
        _check_type("task", task, str | int, 'a name such as "web.3"')
        result = self.result()
        return placement_or_causes(result.history, result.verdicts, result.scenario.stack.name, str(task))

    # -- results --
    def result(self) -> Result:
        """Return the `Result` of the run so far, as `swarmsim.run` would. The cluster can continue afterwards."""
        return self.simulation.result()

    @property
    def verdicts(self) -> list[Verdict]:
        """The verdict of each check and expectation so far."""
        return self.result().verdicts

    def html(self) -> Page:
        """Return the HTML report of the run so far, which a notebook can display."""
        return self.result().html()

    def plot(self, path: str | Path | None = None) -> Figure:
        """Return the figure of the run so far, and save it to `path` if one is given."""
        from swarmsim.analysis.plots import run_figure

        if not hasattr(path, "write"):
            _check_type("path", path, str | None, "the name of a file")
        figure = run_figure(self.simulation.trace, end=max(self.now, 1.0))
        if path is not None:
            figure.savefig(path)
        return figure

    def export(self) -> Scenario:
        """Return all actions so far as a scenario. Running that scenario gives the digest of `result()`."""
        self._check_exportable()
        return self.simulation.export()

    def _check_exportable(self) -> None:
        if self._overrides:
            raise SwarmsimError(
                f"a scenario cannot express how {format_names([f'`{key}`' for key in self._overrides])} was given; "
                'use the keys of `cluster:`, such as network={"latency": "1ms"}'
            )

    def save(self, path: str | os.PathLike[str], overwrite: bool = False) -> None:
        """Write `export()` as a scenario file for `swarmsim run`."""
        _check_type("path", path, str, "the name of a file")
        file, scenario = os.fspath(path), self.export()
        if os.path.lexists(file) and not overwrite:
            raise SwarmsimError(f"{file} exists; choose another name, or pass overwrite=True")
        comments = [f"Question: {scenario.question or 'what happens?'}", "Recorded from a live simulation."]
        Path(file).parent.mkdir(parents=True, exist_ok=True)
        data = relocate_paths(scenario.data, scenario.file, file, same_digest=True)
        replace_file(file, [as_file(data, comments, self.simulation.result().stamp)], is_private=True)


def _not_a_manager(name: object, managers: Sequence[str]) -> SwarmsimError:
    return SwarmsimError(f"{describe_value(name)} is not a manager; the managers are {format_names(managers)}")


def _looks_like_a_scenario(value: object) -> bool:
    return isinstance(value, Scenario | os.PathLike | str)


def _is_override(key: str, value: Any) -> bool:
    """Return whether a setting bypasses the scenario format and directly overrides a field of `ClusterDescription`.

    The type of the value decides. Raise an error for any other value of `latency`, `loss` or `fsync`, because a
    scenario has these keys under `network` or `raft`.
    """
    match key, value:
        case ("latency" | "fsync", (int(), int())) | ("latency", Normal()) | ("loss", int() | float()):
            return True
        case ("swarm", ClusterSpec()) | ("newcomer", HostSpec()) | ("ways", tuple()):
            return True
        case ("latency" | "loss" | "fsync", _):
            owner = "raft" if key == "fsync" else "network"
            raise SwarmsimError(f'`{key}` is a setting of `{owner}`; write {owner}={{"{key}": {value!r}}}')
        case ("images", Mapping()):
            return any(platforms is None or _are_platforms(platforms) for platforms in value.values())
    return False


def _are_platforms(value: object) -> bool:
    return isinstance(value, tuple) and all(isinstance(item, Platform) for item in value)


def _to_scenario_data(settings: dict[str, Any], seed: int | None) -> dict[str, Any]:
    """Arrange the settings of a `Cluster` under the keys that they have in a scenario."""
    cluster = {key: value for key, value in settings.items() if value is not None and (key, value) != ("only", "")}
    top_level = {key: cluster.pop(key) for key in _TOP_LEVEL_KEYS if key in cluster}
    if cluster.pop("bare", False):
        swarm = cluster.get("swarm", {})
        cluster["swarm"] = {**swarm, "ready": False} if isinstance(swarm, Mapping) else swarm
    return {**({"cluster": cluster} if cluster else {}), **top_level, **({} if seed is None else {"seed": seed})}


def _env_settings(env: object) -> list[str]:
    """Convert `env` to `--set` values, since loading a file may need them. `Scenario.but` validates `env` later."""
    items = env.items() if isinstance(env, Mapping) else ()
    return [f"env.{name}={as_flow(value)}" for name, value in items if str(name).isidentifier() and value is not None]


def _with_plain_errors(steps: ProcessGenerator) -> ProcessGenerator:
    """Re-raise errors as plain `SwarmsimError`, because SimPy rebuilds an exception from its arguments."""
    try:
        return (yield from steps)
    except SwarmsimError as error:  # subclasses have other constructor arguments
        raise SwarmsimError(str(error)) from None


def _as_user_error(read: Callable[[], Any]) -> Any:
    try:
        return read()
    except ValueError as error:
        raise SwarmsimError(str(error)) from None


def _check_type(argument: str, value: object, types: type | UnionType, expected: str) -> None:
    if not isinstance(plain_value(value), types):
        raise SwarmsimError(f"`{argument}` must be {expected}, not {describe_value(value)}")
