"""The public names exist and are described, and the names of all earlier releases still work."""

from __future__ import annotations

import ast
import inspect
import json
import re
import subprocess
import sys
from functools import partial
from importlib import import_module
from pathlib import Path

import pytest

import swarmsim
from docs.generate import generate
from docs.generate.markdown import linked
from swarmsim._compat import ALIASES, current_path
from swarmsim._public import DESCRIPTIONS, MEMBERS, NAMES
from swarmsim.machine import RecordingOutbox
from swarmsim.scenario.language.editor_schema import json_schema
from swarmsim.trace.events import EVENTS, HostCrashed, HostStarted
from swarmsim.trace.recorder import Recorded

ROOT = Path(__file__).parents[2]
MODULES = {module: set(names.split()) for module, names in NAMES.items()}
MODULES["swarmsim.trace.events"] = {event.__name__ for event in EVENTS}

INSTANCES = ("Scenario", "Result", "Cluster", "Simulation", "Trace")

#: The names that the docs and notebooks of released versions used. Never remove a name from this list.
RELEASED = {
    "swarmsim": "Cluster Result Scenario __version__ load run story",
    "swarmsim.ablation": "NOT_SHOWN REPLACEABLE RULES",
    "swarmsim.api.states": "IssuanceState NodeRole NodeState",
    "swarmsim.checks": "verdicts_of",
    "swarmsim.components": "BinPack Change Node NodeInfo NodeState Orchestrator Outbox Placement RawNode Rebalancer "
    "RestartSupervisor Service Task TaskState",
    "swarmsim.engine_api.testing": "ServedSwarm",
    "swarmsim.explore": "Measure Span run_grid shrink sweep",
    "swarmsim.explore.distributions": "deviation_of_share mean quantile",
    "swarmsim.explore.experiments": "EXPERIMENTS failover figure_16 partial_connectivity refloated split_votes wan",
    "swarmsim.explore.experiments.failover": "RECORDED",
    "swarmsim.explore.experiments.figure_16": "PUBLISHED TIED hears_leader",
    "swarmsim.explore.experiments.partial_connectivity": "DEADLOCK LIVELOCK NOBODY RECOVERS STABLE TOPOLOGIES VARIANTS "
    "links_left template",
    "swarmsim.explore.experiments.published_quantiles": "QUANTILES",
    "swarmsim.explore.experiments.refloated": "PUBLISHED VARIANTS name",
    "swarmsim.explore.experiments.split_votes": "CELLS split_chance split_share",
    "swarmsim.explore.experiments.wan": "PUBLISHED",
    "swarmsim.machine": "Address Machine RecordingOutbox Update",
    "swarmsim.play.server": "routes",
    "swarmsim.play.session": "RAFT Session",
    "swarmsim.play.viewer": "Viewer",
    "swarmsim.plots": "Heading lanes run_figure topology",
    "swarmsim.plots.style": "BLACK BLUE GREEN INK ORANGE PALE PURPLE Picture SKY SOFT VERMILLION styled",
    "swarmsim.raft.ablation": "RULES",
    "swarmsim.report.page": "story",
    "swarmsim.store.actions": "CREATE",
    "swarmsim.trace.events": "BecameCandidate BecameFollower BecameLeader ConnectionRefused ContainerStarted "
    "HostCrashed HostStarted MembershipChanged NodeChanged RoleTaken TaskChanged VoteGranted",
    "swarmsim.trace.recorder": "Trace",
    "swarmsim.web.html": "Extension live_page",
    "Scenario": "behind but file managers switch words",
    "Result": "again cluster digest html passed plot state to_dataframe trace verdicts",
    "Cluster": "containers create do heal leader names node_ls nodes now plot run_for run_until running service_ls "
    "service_ps start token_for trace why",
    "Trace": "chain of",
}


@pytest.mark.parametrize("module", MODULES)
def test_every_public_name_can_be_imported(module: str) -> None:
    assert MODULES[module]
    exec(f"from {module} import {', '.join(sorted(MODULES[module]))}", {})


def instances() -> dict[str, object]:
    swarm = swarmsim.Cluster(1, 0)
    result = swarm.result()
    return dict(zip(INSTANCES, (result.scenario, result, swarm, swarm.simulation, result.trace), strict=True))


def test_every_public_attribute_exists() -> None:
    exported = {
        name: getattr(import_module(module), name) for module in NAMES for name in MODULES[module] & set(MEMBERS)
    }
    objects = exported | instances()

    for cls, names in MEMBERS.items():
        declared = () if cls in INSTANCES else inspect.get_annotations(objects[cls])
        assert not [name for name in names.split() if not hasattr(objects[cls], name) and name not in declared]


def test_the_reference_uses_every_description() -> None:
    """Generating the page also fails if a name has neither a docstring nor a description."""
    page = generate("python")

    assert not [key for key, text in DESCRIPTIONS.items() if linked(text) not in page]


def released_object(owner: str, name: str) -> object:
    if owner in INSTANCES:
        return getattr(instances()[owner], name)
    imported: dict[str, object] = {}
    exec(f"from {owner} import {name} as value", imported)
    return imported["value"]


@pytest.mark.parametrize("owner", RELEASED)
def test_no_released_name_has_been_withdrawn(owner: str) -> None:
    """Each name still works as it was released, and the manual lists it under its current name."""
    for name in RELEASED[owner].split():
        value = released_object(owner, name)

        if owner in INSTANCES:
            assert ALIASES.get(f"{owner}.{name}", name) in MEMBERS[owner].split()
        else:
            module, current = ALIASES.get(f"{owner}:{name}", f"{current_path(owner) or owner}:{name}").split(":")
            assert current in MODULES[module]
            assert inspect.ismodule(value) or value is released_object(module, current)


@pytest.mark.parametrize("module", ["swarmsim", "swarmsim.components"])
def test_all_exports_of_a_package_are_documented(module: str) -> None:
    assert set(import_module(module).__all__) == MODULES[module] - {"plots"}  # `import *` must not load matplotlib


def test_docs_notebooks_and_examples_import_only_public_names() -> None:
    pages = [path.read_text(encoding="utf-8") for path in (ROOT / "README.md", *(ROOT / "docs").glob("*.md"))]
    # A recipe's new source file is part of swarmsim, so it may import anything.
    pages = [re.sub(r"(?ms)^`swarmsim/[\w/.]+`:\n\n```python\n.*?^```$", "", page) for page in pages]
    sources = [code for page in pages for code in re.findall(r"^```python\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)]
    sources += [
        path.read_text(encoding="utf-8") for at in ("notebooks", "examples") for path in (ROOT / at).glob("*.py")
    ]
    imported = {
        (node.module, alias.name)
        for source in sources
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.ImportFrom) and node.module and node.module.partition(".")[0] == "swarmsim"
        for alias in node.names
    }

    private = {(m, name) for m, name in imported if name not in MODULES.get(m, ()) and f"{m}.{name}" not in MODULES}
    assert len(imported) > 40
    assert not private


def test_a_public_package_is_an_attribute_after_a_plain_import() -> None:
    code = "import swarmsim; swarmsim.explore.sweep, swarmsim.components.Placement, swarmsim.ablation.RULES"

    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_names_that_have_moved_are_still_at_their_released_place() -> None:
    from swarmsim.invariants import verdicts_by_invariants
    from swarmsim.scenario.runner import Scenario, run

    result = run(Scenario(cluster={"managers": 1}, checks="invariants"))

    assert "invariants" in [verdict.name for verdict in verdicts_by_invariants(result)]


def test_an_old_path_does_not_load_a_module_twice() -> None:
    from swarmsim.plots.style import Picture as OldPicture

    from swarmsim.analysis.plots.style import Picture

    assert OldPicture is Picture
    assert Picture.__module__ == "swarmsim.analysis.plots.style"


def test_an_old_path_supports_star_imports_and_patching(monkeypatch: pytest.MonkeyPatch) -> None:
    names: dict[str, object] = {}
    exec("from swarmsim.explore import *", names)
    monkeypatch.setattr("swarmsim.ablation.NOT_SHOWN", {"patched": ""})

    assert names["sweep"] is swarmsim.sweep
    assert import_module("swarmsim.swarm.ablation").NOT_SHOWN == {"patched": ""}


def test_a_missing_name_under_an_old_path_is_an_ordinary_error() -> None:
    with pytest.raises(ModuleNotFoundError):
        import_module("swarmsim.plots.nothing")
    with pytest.raises(AttributeError):
        _ = import_module("swarmsim.plots").nothing


def test_a_renamed_name_is_found_through_the_old_package() -> None:
    from swarmsim.explore.experiments import figure_16

    assert figure_16.hears_leader is import_module("swarmsim.tools.experiments.figure_16").has_leader


def test_old_keyword_arguments_are_accepted() -> None:
    scenario, from_run, from_simulation = swarmsim.Scenario(cluster={"managers": 1}, duration="1s"), [], []

    swarmsim.run(scenario, hear=from_run.append)
    swarmsim.Simulation(scenario, hear=from_simulation.append).act(words={"crash": "m1"})

    assert from_run
    assert HostCrashed in [type(recorded.event) for recorded in from_simulation]


class OldMeasure:
    def hear(self, recorded: Recorded) -> bool:
        self.first = recorded.seq
        return True

    def value(self) -> int:
        return self.first


class OldSpan(swarmsim.Span):
    def hear(self, recorded: Recorded) -> bool:
        self.was_called = True
        return super().hear(recorded)

    def value(self) -> bool:
        return self.was_called and super().value() is not None


def test_a_measure_may_implement_or_override_the_old_method() -> None:
    scenario = swarmsim.Scenario(cluster={"managers": 1}, timeline=[{"at": "1s", "crash": "m1", "for": "1s"}])

    assert swarmsim.sweep(scenario, [1], OldMeasure, workers=1) == [1]
    assert swarmsim.sweep(scenario, [1], partial(OldSpan, HostCrashed, HostStarted), workers=1) == [True]


def test_old_attributes_forward_to_the_new_ones() -> None:
    out, figure = RecordingOutbox(), import_module("swarmsim.plots.style").Picture()

    out.tell("agent", "hello")
    figure.said = "a description"

    assert hasattr(swarmsim.Measure, "hear")
    assert out.effects == [("tell", "agent", "hello")]
    assert figure.alt_text == "a description"


def test_the_schema_keeps_the_names_of_its_definitions() -> None:
    schema = json_schema()

    assert {"LinkWords", "NetworkWords", "NodeWords", "RaftWords", "SwarmWords"} <= schema["$defs"].keys()
    assert schema["properties"]["cluster"]["title"] == "ClusterWords"
    assert set(re.findall(r'"#/\$defs/(\w+)"', json.dumps(schema))) <= schema["$defs"].keys()


@pytest.mark.parametrize("module", ["swarmsim", "swarmsim.cli"])
def test_the_command_line_runs_as_a_module(module: str) -> None:
    assert subprocess.run([sys.executable, "-m", module, "--version"], capture_output=True, check=False).returncode == 0
    assert callable(import_module("swarmsim.cli").main)


def test_a_verdict_prints_its_state_as_before() -> None:
    verdict, *_ = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1})).verdicts

    assert "<State.PASS: 'PASS'>" in repr(verdict)
