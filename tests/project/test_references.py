"""Every reference in the repository can be followed: no file cites case numbers or documents that are not here."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from swarmsim.api.objects import DOCKER_VERSION

ROOT = Path(__file__).parents[2]
FOLDERS = ("docs", "notebooks", "scenarios", "swarmsim", "tests")
SUFFIXES = {".md", ".py", ".toml", ".yaml", ".yml"}
#: Other people's stack files, and this file, which quotes what it forbids.
EXCLUDED = (ROOT / "tests" / "scenario" / "compose" / "stacks", Path(__file__))

FORBIDDEN = re.compile(
    r"""
    \b[A-Z]{1,2}-(\d{2,3}\b|…)                   # the number of a case
    | \bDESIGN(\.md|:|\ section)                 # a document that is not in the repository
    | \.md,?\ (sections?|rule)\ \d               # name the heading instead
    | \b[Rr]eference,?\ sections?\ \d | \b[Ss]ections?\ [\d.]+\ of\ the\ reference
    | "{3}\d\.\d+[ ,:] | \b[Rr]ule\ \d+\.\d | §  # a section without a document
    """,
    re.VERBOSE,
)
SECTION = re.compile(r"\bsections? \d", re.IGNORECASE)
PAPER = re.compile(r"\b(Raft|SWIM|thesis|dissertation|paper|Ongaro)\b", re.IGNORECASE)


def files() -> Iterator[Path]:
    """Yield all text files. Git is not used, because a copy of the source may not be a repository."""
    paths = [*ROOT.iterdir(), *(path for folder in FOLDERS for path in (ROOT / folder).rglob("*"))]
    for path in sorted(paths):
        if path.suffix in SUFFIXES and not any(path.is_relative_to(other) for other in EXCLUDED):
            yield path


def is_obscure(line: str, file: str = "") -> bool:
    """Return whether the line refers to something that a reader cannot find.

    Files about Raft may cite sections of its paper without naming it.
    """
    if FORBIDDEN.search(line):
        return True
    names_its_source = "raft" in file or PAPER.search(line)
    return bool(SECTION.search(line)) and not names_its_source


@pytest.mark.slow
def test_every_reference_can_be_followed() -> None:
    """A failure lists each place as `file:line: text`."""
    places = [
        f"{name}:{number}: {line.strip()}"
        for path in files()
        for name in [path.relative_to(ROOT).as_posix()]
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1)
        if is_obscure(line, name)
    ]

    assert not places, "say the rule itself, or name the source:\n" + "\n".join(places)


@pytest.mark.parametrize(
    "line",
    [
        '"""C-020: nothing crashes."""',
        "the neighbours of the cases S-…",
        "(DESIGN.md section 7)",
        "(docs/scenarios.md section 6)",
        "Reference section 6 rule 3.1",
        '"""2.14 CSI: the volume is published."""',
        "most of the file is read first (section 10)",
    ],
)
def test_obscure_reference_is_detected(line: str) -> None:
    assert is_obscure(line)


@pytest.mark.parametrize(
    "line",
    [
        "SHA-256, UTF-16, CVE-2020-15257, ip-10-0-1-7, `x-…`",
        "Raft section 5.4.2, thesis 9.6, SWIM section 4.1",
        "see docs/reference/steps.md",
        "10.0.0.0/8 cut into /24",
        "Figure 2, RequestVote rule 2",
    ],
)
def test_clear_reference_is_accepted(line: str) -> None:
    assert not is_obscure(line)


DOCKER = re.compile(r"\b(?:[Dd]ocker|Docker's (?:own )?client|docker/cli|moby|engine) v?(2\d\.\d+(?:\.\d+)?)\b")


@pytest.mark.slow
def test_only_one_version_of_docker_is_named() -> None:
    """`docker node ls` shows this version. Only a paragraph about a comparison may name the earlier reference."""
    mentions = {
        (version, path.name)
        for path in files()
        for paragraph in path.read_text(encoding="utf-8").split("\n\n")
        for version in DOCKER.findall(paragraph)
        if not (version == "28.2.2" and re.search("compared|measured|recorded", paragraph))
    }

    assert (DOCKER_VERSION, "fidelity.md") in mentions
    assert {version for version, _ in mentions} == {DOCKER_VERSION}, mentions
