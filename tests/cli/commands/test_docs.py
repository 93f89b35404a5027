"""`swarmsim docs` and the index of the manual, which is docs/index.md."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.cli.commands.docs import index

ROOT = Path(__file__).parents[3]
#: Pages that users may ask for by name.
PAGES = (
    "architecture checks ci components docker-tutorial extending failures fidelity first-plan fuzzing glossary "
    "lessons limitations performance plan python requests rules running scenarios serve stacks survive sweeps "
    "viewer changelog contributing first-election first-scheduler first-stack formats labs measures scripts"
)


def test_every_page_is_in_the_index_once() -> None:
    indexed = [page.path for pages in index().values() for page in pages]

    start_pages = [ROOT / "README.md", ROOT / "docs/index.md"]
    assert sorted([*indexed, *start_pages]) == sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])


def test_a_page_has_the_title_of_its_link() -> None:
    for page in (page for pages in index().values() for page in pages):
        assert f"# {page.title}" in page.path.read_text(encoding="utf-8").splitlines()[:3]


def test_the_written_pages_are_short() -> None:
    paths = {*ROOT.glob("*.md"), *ROOT.glob("docs/*.md")} - {ROOT / "CHANGELOG.md"}
    words = [len(path.read_text(encoding="utf-8").split()) for path in paths]

    assert max(words) <= 3_000
    assert sum(words) < 37_500


def test_the_readme_can_be_read_in_five_minutes() -> None:
    assert len((ROOT / "README.md").read_text(encoding="utf-8").split()) < 1_100


def test_the_figures_that_the_readme_repeats_are_current() -> None:
    readme, agreement, project = (
        (ROOT / name).read_text(encoding="utf-8")
        for name in ("README.md", "docs/reference/agreement.md", "pyproject.toml")
    )
    share = re.findall(r"\| all durations \| \d+ of \d+ \((\d+%)\)", agreement)[0]

    assert re.findall(r"real Docker,\s+(\d+%)", readme) == [share]
    for times, words in (("assumed", "agree if"), ("measured", "if you")):
        assert re.findall(rf"(\d+%) {words}", readme) == re.findall(rf"\| {times}.*?\((\d+%)\)", agreement)[:1]
    assert re.findall(r"Python ([\d.]+) or newer", readme) == re.findall(r'requires-python = ">=(.*)"', project)


@pytest.mark.slow
def test_the_reference_is_up_to_date() -> None:
    """It is generated in a new process, as by `make docs`."""
    code = "import json; from docs.generate import *; print(json.dumps({name: generate(name) for name in NAMES}))"
    generated = json.loads(subprocess.check_output([sys.executable, "-c", code], cwd=ROOT))

    committed = {path.stem: path.read_text(encoding="utf-8") for path in ROOT.glob("docs/reference/*.md")}
    assert committed == generated, "run `make docs`"


@pytest.mark.parametrize(
    ("name", "file"), [("checks", "checks"), ("reference/checks", "reference/checks"), ("faults", "reference/faults")]
)
def test_a_short_name_prefers_the_written_page(name: str, file: str, capsys: pytest.CaptureFixture[str]) -> None:
    app.main(["docs", name])

    assert capsys.readouterr().out == (ROOT / f"docs/{file}.md").read_text(encoding="utf-8")


@pytest.mark.parametrize("audience", ["Operators", "Students", "Maintainers and component authors"])
def test_each_kind_of_user_has_three_pages_to_start_with(audience: str) -> None:
    assert [page.kind for page in index()[audience]].count("Start here") == 3


def test_the_first_pages_come_first_and_reference_last() -> None:
    for pages in index().values():
        kinds = [page.kind for page in pages]

        assert kinds == sorted(kinds, key=["Start here", "Tutorial", "How-to", "Background", "Reference"].index)


def test_the_list_is_ordered_by_audience(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["docs"]) == 0

    lines = [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]
    assert lines[:2] == ["Operators", "swarmsim docs first-plan Start here: Plan your first deploy"]
    assert "swarmsim docs docker-tutorial Tutorial: Build a swarm with the docker CLI" in lines


@pytest.mark.parametrize("name", [*PAGES.split(), "stacks.md", "docs/stacks.md", "docs/index.md", "CHANGELOG.md"])
def test_a_name_prints_a_whole_page(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["docs", name]) == 0

    assert capsys.readouterr().out.count("\n\n") >= 4


def test_an_unknown_page_is_an_error(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["docs", "conf.py"]) == 2

    assert "there is no page `conf.py`; choose from architecture," in capsys.readouterr().err


def test_a_topic_without_a_page_points_to_its_lesson_and_notebook(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["docs", "gossip"]) == 2

    assert "see `swarmsim learn 09-gossip` and the notebook gossip.ipynb" in capsys.readouterr().err


def test_every_notebook_is_listed() -> None:
    page = (ROOT / "docs/notebooks.md").read_text(encoding="utf-8")

    assert not [path.name for path in ROOT.glob("notebooks/*.ipynb") if path.name not in page]


def test_the_changelog_has_the_current_version() -> None:
    """A change after a release needs a new version, because baselines and saved files tell builds apart by it."""
    newest = re.findall(r"(?m)^## (.*)", (ROOT / "CHANGELOG.md").read_text(encoding="utf-8"))[0]

    assert newest == ("Unreleased" if ".dev" in swarmsim.__version__ else swarmsim.__version__)
