"""The public names exist and are described, and the manual uses no others."""

import ast
import re
import subprocess
import sys
from annotationlib import Format, get_annotations
from importlib import import_module
from pathlib import Path

import pytest

import swarmsim
from docs.generate import generate
from docs.generate.markdown import linked
from docs.generate.public_names import DESCRIPTIONS, MEMBERS, NAMES
from swarmsim.trace.events import EVENTS

ROOT = Path(__file__).parents[2]
MODULES = {module: set(names.split()) for module, names in NAMES.items()}
MODULES["swarmsim.trace.events"] = {event.__name__ for event in EVENTS}

INSTANCES = ("Scenario", "Result", "Cluster", "Simulation", "Trace")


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
        declared = () if cls in INSTANCES else get_annotations(objects[cls], format=Format.FORWARDREF)
        assert not [name for name in names.split() if not hasattr(objects[cls], name) and name not in declared]


def test_the_reference_uses_every_description() -> None:
    """Generating the page also fails if a name has neither a docstring nor a description."""
    page = generate("python")

    assert not [key for key, text in DESCRIPTIONS.items() if linked(text) not in page]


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
    code = "import swarmsim; swarmsim.components.Placement, swarmsim.plots.replicas"

    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_the_figures_can_be_imported_from_the_short_module() -> None:
    from swarmsim.analysis import plots
    from swarmsim.plots import replicas

    assert replicas is plots.replicas
    assert MODULES["swarmsim.analysis.plots"] <= set(dir(swarmsim.plots))


def test_the_command_line_runs_as_a_module() -> None:
    ran = subprocess.run([sys.executable, "-m", "swarmsim", "--version"], capture_output=True, check=False)

    assert ran.returncode == 0
