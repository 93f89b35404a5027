"""The notebooks' sources run, and the committed `.ipynb` files are up to date (`make notebooks` rebuilds them)."""

from __future__ import annotations

import re
import tempfile
from itertools import chain
from pathlib import Path

import jupytext
import nbformat
import pytest
from nbclient import NotebookClient
from nbformat import NotebookNode
from nbformat.v4 import new_code_cell

from tests.support import nightly

FOLDER = Path(__file__).parents[2] / "notebooks"
SOURCES = sorted(path for path in FOLDER.glob("*.py") if not path.name.startswith("_"))
EXERCISE = FOLDER / "placement-exercise.py"
FIRST_STORY = FOLDER / "first-story.py"
OTHER_STORIES = [path for path in SOURCES if path not in (FIRST_STORY, EXERCISE)]
STALE = "is stale; write it again with `make notebooks`"

each_notebook = pytest.mark.parametrize("source", SOURCES, ids=lambda source: source.stem)


def committed(source: Path) -> NotebookNode:
    return nbformat.read(source.with_suffix(".ipynb"), as_version=4)


def executed(notebook: NotebookNode) -> NotebookNode:
    """Run the notebook as Jupyter would, in an empty folder. Raise an exception if a cell fails."""
    with tempfile.TemporaryDirectory() as folder:
        resources = {"metadata": {"path": folder}}
        return NotebookClient(notebook, timeout=600, coalesce_streams=True, resources=resources).execute()


def cells(notebook: NotebookNode) -> list[tuple[str, str]]:
    return [(cell.cell_type, cell.source) for cell in notebook.cells]


def printed(notebook: NotebookNode) -> list[list[str]]:
    """Return the text output of each code cell. Images are skipped, because their pixels differ between computers."""
    return [
        [output.text if output.output_type == "stream" else output.data["text/plain"] for output in cell.outputs]
        for cell in notebook.cells
        if cell.cell_type == "code"
    ]


def test_first_story_notebook_exists() -> None:
    assert "first-story" in [source.stem for source in SOURCES]


@pytest.mark.slow
@each_notebook
def test_a_notebook_has_the_cells_of_its_source(source: Path) -> None:
    assert cells(committed(source)) == cells(jupytext.read(source)), f"{source.stem}.ipynb {STALE}"


@each_notebook
def test_notebook_is_self_contained_and_includes_its_outputs(source: Path) -> None:
    """A reader does not have to run or download anything: the images are embedded, and no cell failed."""
    notebook = committed(source)

    nbformat.validate(notebook)
    outputs = [output for cell in notebook.cells if cell.cell_type == "code" for output in cell.outputs]
    ran = [cell.execution_count for cell in notebook.cells if cell.cell_type == "code"]

    assert ran == list(range(1, len(ran) + 1))
    assert not [output for output in outputs if output.output_type == "error" or output.get("name") == "stderr"]
    assert any("image/png" in output.get("data", {}) for output in outputs)
    assert not [text for kind, text in cells(notebook) if kind == "markdown" and "![" in text]


@pytest.mark.slow
@pytest.mark.parametrize("source", nightly.first(1, [FIRST_STORY, *OTHER_STORIES]), ids=lambda source: source.stem)
def test_source_runs_and_prints_the_committed_output(source: Path) -> None:
    fresh = executed(jupytext.read(source))

    assert printed(fresh) == printed(committed(source)), f"{source.stem}.ipynb {STALE}"


@pytest.mark.nightly
def test_the_exercise_prints_the_committed_output_and_only_its_solution_is_useful_and_correct() -> None:
    notebook = jupytext.read(EXERCISE)
    solution = re.search(r"`(min\(nodes, .*?\))`", EXERCISE.read_text(encoding="utf-8"))
    assert solution
    *_, starter = (text for kind, text in cells(notebook) if kind == "code" and text.startswith('check("""'))
    notebook.cells.append(new_code_cell(re.sub(r"max\(nodes, .*\)", solution[1], starter)))

    outputs = printed(executed(notebook))

    assert outputs[:-1] == printed(committed(EXERCISE)), f"{EXERCISE.stem}.ipynb {STALE}"
    answers = re.findall(r"^(?:useful|correct): (\w+)$", "\n".join(chain(*outputs)), re.MULTILINE)
    assert answers == ["yes", "NO", "NO", "yes", "yes", "yes"]
