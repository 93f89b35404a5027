"""The documentation is correct: its scenarios, commands, code and links work, and it covers all scenario keys.

A `console` block shows the real output of its command, and `pytest --rewrite` regenerates it. A line `…` stands for
omitted lines.
"""

import os
import re
import shlex
import shutil
import sys
from functools import cache
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.scenario.language.cluster_schema import ClusterConfig, SwarmConfig
from swarmsim.scenario.language.network_and_raft import LinkConfig, NetworkConfig, RaftSettings
from swarmsim.scenario.language.schema import SUBJECTS
from swarmsim.scenario.language.vocabulary import FUTURE_KEYS, VERBS
from tests.support.plan_tutorial import follow_tutorial

ROOT = Path(__file__).parents[3]
FILES = [*sorted(ROOT.glob("*.md")), *sorted((ROOT / "docs").rglob("*.md"))]
PAGES = {str(path.relative_to(ROOT)): path.read_text(encoding="utf-8") for path in FILES}
LANGUAGE = "".join(PAGES[f"docs/reference/{name}.md"] for name in ("scenario-keys", "faults", "steps"))
FENCED = re.compile(r"^ *```(\w*)\n(.*?)^ *```$", re.DOTALL | re.MULTILINE)
#: A file that the reader is asked to create. Its name is on the line above the block.
NAMED = re.compile(r"^`([\w.]+)`:\n\n```\w*\n(.*?)^```$", re.DOTALL | re.MULTILINE)
OMITTED = "…"


def blocks(kind: str) -> list[Any]:
    """Return every fenced block of this language as a (page, text) test parameter."""
    matches = [(page, text) for page in PAGES for mark, text in FENCED.findall(PAGES[page]) if mark == kind]
    return [pytest.param(page, text, id=f"{page}-{i}") for i, (page, text) in enumerate(matches)]


@pytest.fixture
def clone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder with the scenarios, where commands may write."""
    (tmp_path / "scenarios").symlink_to(ROOT / "scenarios")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    return tmp_path


# ---- scenarios and code --------------------------------------------------------------------------------------


def is_scenario(text: str) -> bool:
    """Return whether the text is a complete scenario, with a cluster and a timeline or expectations."""
    return bool(re.search(r"^cluster:", text, re.MULTILINE) and re.search(r"^(timeline|expect):", text, re.MULTILINE))


WRITTEN = {page: dict(NAMED.findall(text)) for page, text in PAGES.items()}
#: Named files are left out, because a command on the same page runs them.
SCENARIOS = [
    block
    for block in blocks("yaml")
    if is_scenario(block.values[1]) and block.values[1] not in WRITTEN[block.values[0]].values()
]


@pytest.mark.parametrize(("page", "text"), SCENARIOS)
def test_a_scenario_that_a_page_shows_passes(page: str, text: str, tmp_path: Path) -> None:
    path = tmp_path / "shown.yaml"
    path.write_text(text, encoding="utf-8")

    assert swarmsim.run(swarmsim.load(path), seed=1).state == "PASS"


def test_the_page_on_scenarios_contains_scenarios() -> None:
    assert {block.values[0] for block in SCENARIOS} >= {"docs/scenarios.md"}


def is_client(page: str, text: str) -> bool:
    """Return whether the page runs this code as a command. Run here, it would look for a real Docker daemon."""
    return any(content == text and f" -- python {name}" in PAGES[page] for name, content in WRITTEN[page].items())


@pytest.mark.parametrize(("page", "text"), [block for block in blocks("python") if not is_client(*block.values)])
def test_code_that_a_page_shows_runs(page: str, text: str, clone: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, content in WRITTEN[page].items():
        (clone / name).write_text(content, encoding="utf-8")
    monkeypatch.syspath_prepend(clone)
    exec(compile(text, page, "exec"), {"__name__": "shown"})
    for name in WRITTEN[page]:
        sys.modules.pop(Path(name).stem, None)


# ---- the scenario reference ----


@pytest.mark.parametrize("word", [*VERBS, *FUTURE_KEYS, *SUBJECTS])
def test_scenario_reference_has_every_verb_subject_and_reserved_word(word: str) -> None:
    assert re.search(rf"`[^`\n]*\b{word}\b[^`\n]*`", LANGUAGE)


@pytest.mark.parametrize("verb", VERBS)
def test_scenario_reference_has_every_setting_of_each_verb(verb: str) -> None:
    keys = [field.alias or name for name, field in VERBS[verb].model_fields.items() if name != verb]

    assert not [key for key in keys if not re.search(rf"\b{key}\b", LANGUAGE)]


@pytest.mark.parametrize(
    "model", [ClusterConfig, SwarmConfig, NetworkConfig, LinkConfig, RaftSettings, *SUBJECTS.values()]
)
def test_scenario_reference_has_every_cluster_and_expectation_key(model: Any) -> None:
    keys = [field.alias or name for name, field in model.model_fields.items()]

    assert not [key for key in keys if not re.search(rf"\b{key}\b", LANGUAGE)]


# ---- links ---------------------------------------------------------------------------------------------------


@cache
def anchors(path: Path) -> list[str]:
    """Return the anchors that GitHub generates for the headings of a page."""
    headings = re.findall(r"^#+ +(.+)$", FENCED.sub("", path.read_text(encoding="utf-8")), re.MULTILINE)
    return [re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings]


def resolves(folder: Path, link: str) -> bool:
    name, _, anchor = link.partition("#")
    path = folder / name
    return path.exists() and (not anchor or anchors(path).count(anchor) == 1)


@pytest.mark.parametrize("page", PAGES)
def test_every_link_to_a_file_or_heading_resolves(page: str) -> None:
    path = ROOT / page
    links = re.findall(r"\]\(([^)\s]+)\)", FENCED.sub("", PAGES[page]))
    within = [path.name + link if link.startswith("#") else link for link in links if not re.match(r"\w+:", link)]

    assert not [link for link in within if not resolves(path.parent, link)]


def test_every_page_and_heading_that_the_code_cites_exists() -> None:
    """Citations are paths, and may be in the code, the tests, the notebooks or the pages."""
    sources = [path for folder in ("swarmsim", "tests", "notebooks") for path in sorted((ROOT / folder).rglob("*.py"))]
    cited = {
        link: source
        for source in [*sources, *FILES]
        for link in re.findall(
            r"(?<![\w/-])(?:\.\./)*(docs/[\w/-]+\.md(?:#[\w-]+)?)", source.read_text(encoding="utf-8")
        )
    }

    assert cited
    assert not [f"{source}: {link}" for link, source in cited.items() if not resolves(ROOT, link)]


@pytest.mark.parametrize("page", ["docs/architecture.md", "docs/extending.md"])
def test_every_module_that_a_page_names_exists(page: str) -> None:
    modules = re.findall(r"`([a-z_]+/[a-z_/]+\.py)`", PAGES[page])

    assert modules
    assert not [name for name in modules if not (ROOT / "swarmsim" / name).exists() and not (ROOT / name).exists()]


def test_architecture_page_mentions_every_package() -> None:
    names = [
        path.stem for path in (ROOT / "swarmsim").iterdir() if path.suffix == ".py" or (path / "__init__.py").exists()
    ]

    assert not [name for name in names if name[0] != "_" and f"`{name}" not in PAGES["docs/architecture.md"]]


# ---- commands ------------------------------------------------------------------------------------------------


def commands() -> list[str]:
    """Return every `swarmsim COMMAND …` that a page shows, in a block or within a sentence."""
    text = "\n".join(text for page, text in PAGES.items() if page != "docs/reference/commands.md")  # has usage lines
    fenced = "".join(block for _, block in FENCED.findall(text))
    in_blocks = re.findall(r"^(?:\$ )?(swarmsim [a-z].*)$", fenced, re.MULTILINE)
    return sorted({*in_blocks, *re.findall(r"`(swarmsim [a-z][^`\n]*)`", text)})


@cache
def parsers() -> dict[str, Any]:
    return dict(app.root_command().commands)


@pytest.mark.parametrize("command", commands())
def test_documented_command_line_parses(command: str) -> None:
    """The command is parsed but not run. A command within a sentence may omit its argument."""
    _, name, *arguments = shlex.split(re.split(r" && | \| ", command)[0], comments=True)
    known = parsers().get(name)
    assert known is not None, f"there is no command {name}"

    try:
        known.make_context(name, arguments)
    except Exception as error:
        assert type(error).__name__ == "MissingParameter", error


def marks_of(transcript: str) -> list[pytest.MarkDecorator]:
    command = transcript.partition("\n")[0]
    if " -- " in command:  # it runs a deploy script
        return [pytest.mark.slow, pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")]
    if command.startswith("$ swarmsim survive"):
        return [pytest.mark.slow]
    return []


# The tutorial is a shell session with a server that does not end; tests/tools/serve/test_commands.py runs it.
@pytest.mark.parametrize(
    ("page", "text"),
    [
        pytest.param(*block.values, id=block.id, marks=marks_of(block.values[1]))
        for block in blocks("console")
        if block.values[0] != "docs/docker-tutorial.md"
    ],
)
def test_the_output_that_a_page_shows_is_real(
    page: str, text: str, clone: Path, capsys: pytest.CaptureFixture[str], request: pytest.FixtureRequest
) -> None:
    for name, content in WRITTEN[page].items():
        (clone / name).write_text(content, encoding="utf-8")
        sys.modules.pop(Path(name).stem, None)  # an earlier example has imported it from another folder
    if page == "docs/first-plan.md":
        follow_tutorial(PAGES[page].partition(text)[0], clone)
    command, *shown = text.splitlines()
    app.main(shlex.split(command)[2:])  # without `$ swarmsim`
    output, errors = capsys.readouterr()
    real = shortened((output or errors).splitlines(), shown)

    if request.config.getoption("--rewrite"):
        path = ROOT / page
        new = path.read_text(encoding="utf-8").replace(text, "\n".join([command, *real]) + "\n")
        path.write_text(new, encoding="utf-8")
    else:
        assert list(map(normalized, shown)) == list(map(normalized, real)), "write it again with pytest --rewrite"


@pytest.mark.slow
def test_the_yearly_downtime_in_the_readme_is_real(clone: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (_, command), (_, answer), *_ = FENCED.findall(PAGES["README.md"].partition("## Three uses")[2])

    app.main(shlex.split(command)[1:])

    assert answer in capsys.readouterr().out


def shortened(real: list[str], shown: list[str]) -> list[str]:
    """Return the real output with the same lines omitted as in the page."""
    if OMITTED not in shown:
        return real
    first = shown.index(OMITTED)
    return [*real[:first], OMITTED, *real[len(real) - (len(shown) - first - 1) :]]


def normalized(line: str) -> str:
    """Remove the wall-clock time, which varies, and the digest, which changes with each new event."""
    return re.sub(r"\bin \d+\.\d+ s|digest \w+", "", line)
