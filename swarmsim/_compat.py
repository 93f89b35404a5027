"""Keeps the import paths and names of earlier releases working. swarmsim's own code uses only the current names.

To move or rename something that the manual, a notebook or an example uses, add a line to `ALIASES`.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from functools import wraps
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType
from typing import Any, TypeVar, cast

#: Maps each old name to the current one.
ALIASES = {
    # Modules. The entry for a package also covers the modules in it.
    "swarmsim.ablation": "swarmsim.swarm.ablation",
    "swarmsim.agent": "swarmsim.swarm.agent",
    "swarmsim.batch": "swarmsim.runner.batch",
    "swarmsim.ca": "swarmsim.swarm.ca",
    "swarmsim.checks": "swarmsim.analysis.checks",
    "swarmsim.cluster": "swarmsim.world.cluster",
    "swarmsim.compose": "swarmsim.scenario.compose",
    "swarmsim.engine_api": "swarmsim.tools.serve",
    "swarmsim.engine_api.testing": "swarmsim.tools.scripts.testing",
    "swarmsim.explore": "swarmsim.tools.explore",
    "swarmsim.explore.distributions": "swarmsim.tools.sweep.distributions",
    "swarmsim.explore.experiments": "swarmsim.tools.experiments",
    "swarmsim.faults": "swarmsim.scenario.faults",
    "swarmsim.gossip": "swarmsim.swarm.gossip",
    "swarmsim.history": "swarmsim.analysis.history",
    "swarmsim.interactive": "swarmsim.runner.interactive",
    "swarmsim.invariants": "swarmsim.analysis.invariants",
    "swarmsim.manager": "swarmsim.swarm.manager",
    "swarmsim.node": "swarmsim.world.node",
    "swarmsim.play": "swarmsim.tools.play",
    "swarmsim.plots": "swarmsim.analysis.plots",
    "swarmsim.raft": "swarmsim.swarm.raft",
    "swarmsim.report": "swarmsim.analysis.report",
    "swarmsim.scenario.cluster_schema": "swarmsim.scenario.language.cluster_schema",
    "swarmsim.scenario.editor_schema": "swarmsim.scenario.language.editor_schema",
    "swarmsim.scenario.failure_cases": "swarmsim.scenario.survival.failure_cases",
    "swarmsim.scenario.network_and_raft": "swarmsim.scenario.language.network_and_raft",
    "swarmsim.scenario.overrides": "swarmsim.scenario.options.overrides",
    "swarmsim.scenario.properties": "swarmsim.scenario.language.properties",
    "swarmsim.scenario.runner": "swarmsim",
    "swarmsim.scenario.schema": "swarmsim.scenario.language.schema",
    "swarmsim.scenario.selectors": "swarmsim.scenario.language.selectors",
    "swarmsim.scenario.vocabulary": "swarmsim.scenario.language.vocabulary",
    "swarmsim.sim": "swarmsim.world.sim",
    "swarmsim.store": "swarmsim.swarm.store",
    "swarmsim.suite": "swarmsim.tools.suite",
    "swarmsim.survive": "swarmsim.advice.survive",
    "swarmsim.tools.diagnostics": "swarmsim.advice.findings",
    "swarmsim.tools.impact": "swarmsim.advice.impact",
    "swarmsim.tools.plan": "swarmsim.advice.plan",
    "swarmsim.tools.survive": "swarmsim.advice.survive",
    "swarmsim.tools.why": "swarmsim.advice.why",
    "swarmsim.web": "swarmsim.analysis.web",
    "swarmsim.workload": "swarmsim.scenario.steps",
    # Names in a module.
    "swarmsim.checks:Entry": "swarmsim.analysis.checks:EntryToCheck",
    "swarmsim.checks:Expectation": "swarmsim.analysis.checks:BoundExpectation",
    "swarmsim.cli:main": "swarmsim.cli.app:main",
    "swarmsim.explore:Measure": "swarmsim:Measure",
    "swarmsim.explore:Span": "swarmsim:Span",
    "swarmsim.explore:run_grid": "swarmsim:run_grid",
    "swarmsim.explore:shrink": "swarmsim:shrink",
    "swarmsim.explore:sweep": "swarmsim:sweep",
    "swarmsim.explore.experiments.figure_16:hears_leader": "swarmsim.tools.experiments.figure_16:has_leader",
    "swarmsim.explore.experiments.partial_connectivity:NOBODY": (
        "swarmsim.tools.experiments.partial_connectivity:NO_LEADER"
    ),
    "swarmsim.invariants:verdicts_by_invariants": "swarmsim.analysis.judging.verdicts:final_verdicts",
    # Models whose old names `swarmsim schema` still prints as titles and as keys of `$defs`.
    "schema.BudgetWords": "BudgetConfig",
    "schema.ClusterWords": "ClusterConfig",
    "schema.CommandWords": "CommandConfig",
    "schema.ConvergenceWords": "ConvergenceExpectation",
    "schema.LeaderChangesWords": "LeaderChangesExpectation",
    "schema.LeaderWords": "LeaderExpectation",
    "schema.LinkWords": "LinkConfig",
    "schema.NetworkWords": "NetworkConfig",
    "schema.NodeWords": "NodeConfig",
    "schema.NodeWordsExpected": "NodeExpectation",
    "schema.RaftWords": "RaftSettings",
    "schema.ServiceWords": "ServiceExpectation",
    "schema.SwarmWords": "SwarmConfig",
    "schema.ViolatesWords": "ViolatesExpectation",
    # Attributes of a class, and keyword arguments of a function. Their owner is decorated with `accepts_old_names`,
    # or looks them up with `renamed_in`.
    "Cluster.all_names": "names",
    "Cluster.ask": "send",
    "Cluster.begun": "initialized",
    "Cluster.chronicle": "store_recorder",
    "Cluster.common": "gossip_state",
    "Cluster.take_out": "leave",
    "Expectation.aspect": "property",
    "Experiment.samples.told": "progress",
    "Measure.hear": "on_event",
    "Outbox.tell": "send_local",
    "Outbox.unwell": "disturbed_hosts",
    "Picture.said": "alt_text",
    "Result.misconduct": "early_violations",
    "Scenario.later": "deferred_services",
    "Scenario.miss": "mark_missing",
    "Scenario.moments": "anchors",
    "Scenario.of_words": "from_data",
    "Scenario.ways": "link_overrides",
    "Scenario.words": "data",
    "Shrunk.words": "data",
    "Simulation.__init__.hear": "on_event",
    "Simulation.act.words": "action",
    "Span.hear": "on_event",
    "TaskNotPlaced.held": "holder_explanation",
    "Trace.is_raft_alone": "is_raft_only",
    "Trace.optional": "notes",
    "run.hear": "on_event",
    "shrink.told": "progress",
}

Owner = TypeVar("Owner", bound=Callable[..., Any])


def renamed_in(owner: str) -> dict[str, str]:
    """Return the old and the current names of the attributes or keyword arguments of `owner`."""
    return {old.rpartition(".")[2]: new for old, new in ALIASES.items() if old.rpartition(".")[0] == owner}


def accepts_old_names(owner: Owner) -> Owner:
    """Decorate a class to add its old attribute names, or a function to accept its old keyword arguments."""
    renamed = renamed_in(owner.__qualname__)
    if isinstance(owner, type):
        for old, new in renamed.items():
            current = vars(owner).get(new)
            setattr(owner, old, current if isinstance(current, classmethod) else _forwarding_property(new))
        return owner

    @wraps(owner)
    def wrapper(*args: Any, **keywords: Any) -> Any:
        return owner(*args, **{renamed.get(name, name): value for name, value in keywords.items()})

    return cast(Owner, wrapper)


def _forwarding_property(name: str) -> property:
    return property(lambda self: getattr(self, name), lambda self, value: setattr(self, name, value))


def method_of(instance: object, interface: str, name: str) -> Any:
    """Return a method of a user's object, which may implement or override it under its old name."""
    names = [name, *(old for old, new in renamed_in(interface).items() if new == name)]
    # Prefer the name that the most derived class defines, then a name that the instance has, then the current name.
    defined = (key for cls in type(instance).__mro__ for key in names if key in vars(cls))
    return getattr(instance, next(defined, None) or next((key for key in names if hasattr(instance, key)), name))


def moved_name(module: str, name: str) -> Any:
    """Return the object that `module` used to have under `name`, or raise `AttributeError`."""
    if f"{module}:{name}" not in ALIASES:
        raise AttributeError(f"module {module!r} has no attribute {name!r}")
    new_module, new_name = ALIASES[f"{module}:{name}"].split(":")
    return getattr(import_module(new_module), new_name)


def current_path(module: str) -> str | None:
    """Return the current path of a module that has moved, or None for any other module."""
    package = module
    while package.startswith("swarmsim."):
        if package in ALIASES:
            path = ALIASES[package] + module.removeprefix(package)
            return path if find_spec(path) else None
        package = package.rpartition(".")[0]
    return None


class ForwardingModule(ModuleType):
    """Stands in for a module that has moved.

    The real package cannot be put into `sys.modules` under its old name, because Python would then load each of its
    submodules a second time.
    """

    def __getattr__(self, name: str) -> Any:
        if f"{self.__name__}:{name}" in ALIASES:
            return moved_name(self.__name__, name)
        target = self._target()
        if name == "__all__":
            public = getattr(target, name, [key for key in vars(target) if not key.startswith("_")])
            return [*public, *(old.partition(":")[2] for old in ALIASES if old.startswith(f"{self.__name__}:"))]
        # A submodule needs a stand-in too, because names in it may have changed. The default `self` makes a missing
        # attribute count as a module, because the submodule may not be imported yet.
        is_module = isinstance(getattr(target, name, self), ModuleType)
        if is_module and hasattr(target, "__path__") and current_path(f"{self.__name__}.{name}"):
            return import_module(f"{self.__name__}.{name}")
        return getattr(target, name)

    def __setattr__(self, name: str, value: Any) -> None:
        if name.startswith("__"):
            super().__setattr__(name, value)
        elif not isinstance(value, ForwardingModule):  # importing a submodule assigns it to its package
            setattr(self._target(), name, value)

    @property
    def __dict__(self) -> dict[str, Any]:  # type: ignore[override]
        """The real module's names. `mock.patch` and `monkeypatch` look here to see what they must restore."""
        return vars(self._target())

    def __dir__(self) -> list[str]:
        return sorted({*dir(self._target()), *self.__all__})

    def _target(self) -> ModuleType:
        return import_module(self.__spec__.loader_state)  # type: ignore[union-attr]


class MovedModuleImporter:
    """The import hook that creates a `ForwardingModule` for each old path."""

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        current = current_path(name)
        if current is None:
            return None
        is_package = current != "swarmsim" and hasattr(import_module(current), "__path__")
        return ModuleSpec(name, cast(Any, self), loader_state=current, is_package=is_package)

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return ForwardingModule(spec.name)

    def exec_module(self, module: ModuleType) -> None:
        module.__doc__ = f"Another name of {current_path(module.__name__)}."


def install() -> None:
    """Install the import hook. It comes first, so that folders left over from an older checkout cannot hide it."""
    sys.meta_path.insert(0, MovedModuleImporter())
