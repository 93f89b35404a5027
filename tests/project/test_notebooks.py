"""The notebooks' sources run, and the committed `.ipynb` files are up to date (`make notebooks` rebuilds them)."""

import re
import tempfile
import tomllib
from itertools import chain
from pathlib import Path
from typing import Any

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


def test_the_notebooks_extra_installs_what_a_data_frame_needs() -> None:
    project = tomllib.loads((FOLDER.parent / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    extras = project["optional-dependencies"]

    assert set(extras["pandas"]) <= set(extras["notebooks"])


def variables_after(name: str, marker: str) -> dict[str, Any]:
    """Run a notebook's code in this process, up to the first cell that contains `marker`, and return its variables."""
    variables: dict[str, Any] = {}
    for kind, text in cells(jupytext.read(FOLDER / f"{name}.py")):
        if kind == "code":
            exec(text, variables)
            if marker in text:
                return variables
    raise AssertionError(f"no cell of {name} contains {marker}")


def logs_at(result: Any, seconds: float) -> list[str]:
    """Return each log as text, such as `[1] 2`. Brackets mark an entry that the server knows to be committed."""
    at = seconds * 1e6
    logs = (sorted(log.spans) for log in result.history.logs.logs.values())
    held = ([span for span in spans if span.start <= at < span.until] for spans in logs)
    return [" ".join(f"[{s.term}]" if s.applied and s.applied <= at else str(s.term) for s in row) for row in held]


def test_figure_8_has_the_logs_of_each_step_in_the_paper(capsys: pytest.CaptureFixture[str]) -> None:
    variables = variables_after("raft-rules", "elected:")
    result, alternative = variables["result"], variables["alternative"]

    assert logs_at(result, 0) == ["1 2", "1 2", "1", "1", "1"]
    assert logs_at(result, 1) == ["1 2", "1 2", "1", "1", "1 3"]
    assert logs_at(result, 2) == ["[1] [2] 4", "1 2", "1 2", "1", "1 3"]
    assert logs_at(result, 3.9) == ["[1] [2] 4", "[1] [3]", "[1] [3]", "[1] [3]", "[1] [3]"]
    assert logs_at(alternative, 2) == ["[1] [2] [4]", "[1] [2] [4]", "[1] [2] [4]", "1", "1 3"]
    assert capsys.readouterr().out.endswith("(e) elected: s5 in term 3, s1 in term 4\n    violated: nothing\n")


def test_figure_8_asks_for_a_prediction_before_it_shows_the_outcome() -> None:
    notebook = cells(committed(FOLDER / "raft-rules.py"))

    kind, text = next((kind, text) for kind, text in notebook if "Figure 8" in text and "figure-8" in text)

    assert kind == "markdown"
    assert text.index("## Figure 8") < text.index("**Predict:**")
    assert "overwr" not in text


def test_each_panel_about_spreading_names_the_size_of_its_cluster() -> None:
    figure = variables_after("gossip", "plots.gossip(")["figure"]

    for axes, nodes in zip(figure.axes, (5, 20, 80), strict=True):
        assert f"{nodes} nodes" in [text.get_text() for text in axes.texts]
        assert max(axes.lines[0].get_ydata()) == nodes


def test_the_figure_of_failure_detection_shows_the_run_that_was_printed(capsys: pytest.CaptureFixture[str]) -> None:
    variables = variables_after("gossip", "result.plot()")
    result, printed_before = variables["result"], capsys.readouterr().out

    variables["report"](result, since=10)

    report = capsys.readouterr().out
    assert printed_before.endswith(report)
    suspected, dead, down = map(float, re.findall(r"after ([\d.]+) s", report))
    assert suspected < dead < down
    assert result.passed
    texts = {text.get_text() for axes in result.plot().axes for text in axes.texts}
    assert {"alive", "dead", "DOWN"} <= texts
