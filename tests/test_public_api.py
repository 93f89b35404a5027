"""The names that docs/python.md calls public exist, and include all that the docs and notebooks import or imported."""

from __future__ import annotations

import ast
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

import swarmsim
from swarmsim.trace.events import EVENTS

ROOT = Path(__file__).parents[1]
TABLES = (ROOT / "docs" / "python.md").read_text(encoding="utf-8").partition("## The public names")[2]
ROWS = {
    owner: {name for name in re.findall(r"`([^`]+)`", names) if name.isidentifier()}
    for owner, names in re.findall(r"^\| `([\w.]+)` \| (.+) \|$", TABLES, re.MULTILINE)
}
MODULES = {owner: names for owner, names in ROWS.items() if owner.startswith("swarmsim")}
MODULES["swarmsim.trace.events"] = {event.__name__ for event in EVENTS}

#: What the docs and notebooks of released versions used. Never remove a name from this list.
RELEASED = {
    "swarmsim": "Cluster Result Scenario __version__ load run story",
    "swarmsim.ablation": "NOT_SHOWN REPLACEABLE RULES",
    "swarmsim.api.states": "IssuanceState NodeRole NodeState",
    "swarmsim.checks": "verdicts_of",
    "swarmsim.components": "BinPack Change Node NodeInfo NodeState Orchestrator Outbox Placement RawNode Rebalancer "
    "RestartSupervisor Service Task TaskState",
    "swarmsim.explore": "Measure Span shrink sweep",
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
    "swarmsim.plots": "Heading lanes run_figure",
    "swarmsim.plots.style": "BLACK BLUE GREEN INK ORANGE PALE PURPLE Picture SKY SOFT VERMILLION styled",
    "swarmsim.raft.ablation": "RULES",
    "swarmsim.report.page": "story",
    "swarmsim.store.actions": "CREATE",
    "swarmsim.trace.events": "BecameCandidate BecameFollower BecameLeader ConnectionRefused ContainerStarted "
    "HostCrashed HostStarted MembershipChanged NodeChanged RoleTaken TaskChanged VoteGranted",
    "swarmsim.trace.recorder": "Trace",
    "Scenario": "behind but file managers switch",
    "Result": "again cluster digest html passed plot state to_dataframe trace verdicts",
    "Cluster": "containers create do heal leader names node_ls nodes now plot run_for run_until running service_ls "
    "service_ps start token_for trace why",
    "Trace": "chain of",
}
#: The recipes of docs/extending.md create these before they import them.
ADDED_BY_RECIPES = {("swarmsim.plots", "containers"), ("swarmsim.trace.events", "ImagePulled")}


@pytest.mark.parametrize("module", MODULES)
def test_every_public_name_can_be_imported(module: str) -> None:
    assert MODULES[module]
    exec(f"from {module} import {', '.join(sorted(MODULES[module]))}", {})


def test_every_public_attribute_exists() -> None:
    swarm = swarmsim.Cluster(1, 0)
    result = swarm.result()
    objects = {"Scenario": result.scenario, "Result": result, "Cluster": swarm, "Simulation": swarm.simulation}
    objects["Trace"] = result.trace

    assert objects.keys() == ROWS.keys() - MODULES.keys()
    assert not [f"{owner}.{name}" for owner, one in objects.items() for name in ROWS[owner] if not hasattr(one, name)]


def test_no_released_name_has_been_withdrawn() -> None:
    public = ROWS | MODULES

    assert not [(owner, name) for owner in RELEASED for name in RELEASED[owner].split() if name not in public[owner]]


@pytest.mark.parametrize("module", ["swarmsim", "swarmsim.components", "swarmsim.explore"])
def test_what_a_package_exports_is_documented(module: str) -> None:
    assert set(import_module(module).__all__) == MODULES[module]


def test_docs_notebooks_and_examples_import_only_public_names() -> None:
    pages = [path.read_text(encoding="utf-8") for path in (ROOT / "README.md", *(ROOT / "docs").glob("*.md"))]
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
    assert private <= ADDED_BY_RECIPES


def test_a_public_package_is_an_attribute_after_a_plain_import() -> None:
    code = "import swarmsim; swarmsim.explore.sweep, swarmsim.components.Placement, swarmsim.ablation.RULES"

    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_names_that_have_moved_are_still_at_their_released_place() -> None:
    from swarmsim.scenario.runner import Scenario, run

    from swarmsim.analysis.invariants import verdicts_by_invariants

    result = run(Scenario(cluster={"managers": 1}, checks="invariants"))

    assert "invariants" in [verdict.name for verdict in verdicts_by_invariants(result)]
