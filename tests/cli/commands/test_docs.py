"""`swarmsim docs` and the index of the manual, which is in README.md."""

from __future__ import annotations

from pathlib import Path

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.cli.commands.docs import aliases, index

ROOT = Path(__file__).parents[3]
#: The pages of released versions. Never remove a name from this list.
RELEASED = (
    "architecture checks ci components docker-tutorial extending failures fidelity first-plan fuzzing glossary import "
    "lessons limitations performance plan python requests rules running scenarios serve site stacks survive sweeps "
    "viewer"
)


def test_every_page_is_in_the_index_once_unless_it_is_an_alias() -> None:
    indexed = [page.path for pages in index().values() for page in pages]
    stubs = [ROOT / "docs" / f"{name}.md" for name in aliases()]

    assert sorted([*indexed, *stubs, ROOT / "README.md"]) == sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/*.md")])
    assert not [path.name for path in stubs if len(path.read_text(encoding="utf-8").splitlines()) > 3]


def test_tutorials_come_first_and_reference_last() -> None:
    for pages in index().values():
        kinds = [page.kind for page in pages]

        assert kinds == sorted(kinds, key=["Tutorial", "How-to", "Reference"].index)


def test_the_list_is_ordered_by_audience(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["docs"]) == 0

    lines = [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]
    assert lines[:2] == ["Operators", "swarmsim docs first-plan Tutorial: Plan your first deploy"]
    assert "swarmsim docs docker-tutorial Tutorial: Build a swarm with the docker CLI" in lines


@pytest.mark.parametrize("name", [*RELEASED.split(), "stacks.md", "docs/stacks.md", "CHANGELOG.md"])
def test_a_name_prints_a_whole_page(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["docs", name]) == 0

    assert capsys.readouterr().out.count("\n## ") >= 2


def test_an_old_name_prints_the_page_that_has_its_text(capsys: pytest.CaptureFixture[str]) -> None:
    app.main(["docs", "import"])

    assert "swarmsim import --from-docker" in capsys.readouterr().out


def test_an_unknown_page_is_an_error(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["docs", "conf.py"]) == 2

    assert "there is no page `conf.py`; choose from architecture," in capsys.readouterr().err


def test_the_changelog_has_the_current_version() -> None:
    assert f"\n## {swarmsim.__version__}\n" in (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
