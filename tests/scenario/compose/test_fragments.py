"""About 700 short files: we accept those that the real client accepts, and refuse the others with its message.

They cover every service, `deploy` and top-level key in short, long, unusual and invalid forms, as well as versions,
variables and YAML syntax. `recorded/fragments.json` holds the responses of Docker's client 28.2.2. If that client is
installed, test_real_client.py also checks that the specs are equal.
"""

import re
from pathlib import Path

import pytest

from swarmsim.errors import ScenarioError
from swarmsim.scenario.compose import load_stack
from tests.scenario.compose.real_client import FRAGMENT_ENV, fragments, side_files

FRAGMENTS = fragments()
#: Errors that only the daemon reports, not the client. We report them as mistakes in the file.
DAEMON_ERRORS = ("unrecognized update", "RestartCondition", "resolution mode", "of a port", "The network")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return side_files(tmp_path_factory.mktemp("fragments") / "stacks")


def refusals(text: str, folder: Path) -> list[str]:
    """Return the problems of the file that the client would also report."""
    file = folder / "f.yml"
    file.write_text(text)
    try:
        load_stack([str(file)], name="st", env=FRAGMENT_ENV)
    except ScenarioError as error:
        return [p.text for p in error.problems if not any(daemon_error in p.text for daemon_error in DAEMON_ERRORS)]
    return []


def has_same_cause(text: str, client_error: str) -> bool:
    """Compare our message with the client's. Ours has a hint after `;`, and `…` in place of a possible secret."""
    message = re.sub(r"\s+", " ", text).split(";")[0].removesuffix(": …")
    return all(part in client_error for part in message.split(": ")[-1].strip().split("…"))


def test_the_recording_has_many_accepted_and_many_refused_fragments() -> None:
    refused = sum(bool(fragment["said"]) for fragment in FRAGMENTS)

    assert len(FRAGMENTS) > 700
    assert 250 < refused < 450


@pytest.mark.slow
@pytest.mark.parametrize("index", range(len(FRAGMENTS)))
def test_a_fragment_is_accepted_or_refused_as_by_the_real_client(index: int, folder: Path) -> None:
    fragment = FRAGMENTS[index]

    texts = refusals(fragment["text"], folder)

    if not fragment["said"]:
        assert texts == []
    else:
        client_error = re.sub(r"\s+", " ", fragment["said"])
        assert any(has_same_cause(text, client_error) for text in texts), texts
