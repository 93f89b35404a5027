"""The pictures in the documentation show current runs: `make demo`, Figure 8 of the Raft paper, and a year."""

import io
import re
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

import swarmsim
from swarmsim.cli.app import main

ROOT = Path(__file__).parents[3]
PICTURES = {
    "worker-crash.svg": "worker-crash.yaml",
    "figure-8.svg": "ablation/commit-own-term.yaml",
    "year.svg": "year-of-failures.yaml",
}
PAGES = {"worker-crash.svg": "docs/running.md", "figure-8.svg": "docs/rules.md", "year.svg": "docs/uptime.md"}
TITLE = "{http://www.w3.org/2000/svg}title"

each_picture = pytest.mark.parametrize("name", PICTURES)


@each_picture
def test_documented_figure_shows_the_current_run(name: str, request: pytest.FixtureRequest) -> None:
    """The figure's title contains the digest of its run. `pytest --rewrite` draws it again."""
    picture = ROOT / "docs" / "images" / name
    result = swarmsim.run(str(ROOT / "scenarios" / PICTURES[name]), seed=1)
    if request.config.getoption("--rewrite"):
        result.plot(picture)

    title = ET.parse(picture).getroot().findtext(TITLE) or ""

    assert "PASS" in title
    assert result.digest[:12] in title, f"{name} is stale; write it again with pytest --rewrite"


@each_picture
def test_a_picture_is_small_and_a_page_shows_it(name: str) -> None:
    picture, page = ROOT / "docs" / "images" / name, ROOT / PAGES[name]

    assert picture.stat().st_size < 250_000
    assert f"]({picture.relative_to(page.parent)})" in page.read_text(encoding="utf-8")


@pytest.mark.parametrize("name", ["election.svg", "commit.svg", "figure-7.svg"])
def test_documented_diagram_has_the_labels_that_its_command_draws(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    """`pytest --rewrite` draws it again."""
    picture, page = ROOT / "docs" / "images" / name, (ROOT / "docs/raft.md").read_text(encoding="utf-8")
    (scenario,) = re.findall(r"`failover.yaml`:\n\n```yaml\n(.*?)```", page, re.DOTALL)
    (command,) = re.findall(rf"^swarmsim (run .* -o {name})$", page, re.MULTILINE)
    monkeypatch.chdir(tmp_path)
    Path("failover.yaml").write_text(scenario, encoding="utf-8")

    assert main(command.split()) == 0

    if request.config.getoption("--rewrite"):
        picture.write_bytes(Path(name).read_bytes())
    assert labels(picture), "the diagram has no text"
    assert labels(picture) == labels(Path(name)), f"{name} is stale; write it again with pytest --rewrite"
    assert f"](images/{name})" in page


def labels(picture: Path) -> list[str]:
    """Return the texts of an SVG file. Matplotlib writes each in a comment before its outline."""
    return re.findall(r"<!-- (.*) -->", picture.read_text(encoding="utf-8"))


def test_readme_screenshot_shows_the_current_run() -> None:
    """Screenshots cannot be compared, so the README has the run's digest in a comment."""
    digest = swarmsim.run(str(ROOT / "scenarios" / "worker-crash.yaml"), seed=1).digest[:12]

    shown = f"the run with digest {digest}. -->" in (ROOT / "README.md").read_text(encoding="utf-8")

    assert shown, "the picture is stale; take it anew with make docs/images/page.png"


def test_a_real_run_gives_the_same_picture_twice() -> None:
    first, second = io.BytesIO(), io.BytesIO()

    for out in (first, second):
        swarmsim.run(str(ROOT / "scenarios" / "worker-crash.yaml"), seed=3).plot().savefig(out, format="svg")

    assert first.getvalue() == second.getvalue()
