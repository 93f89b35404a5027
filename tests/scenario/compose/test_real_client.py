"""Compares the reader with Docker's own client, if installed: both must refuse the same files and build equal specs.

Without the client, test_stacks.py still compares with its responses in `recorded/`.
"""

import json
import random
import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from swarmsim.errors import ScenarioError
from swarmsim.scenario.compose import load_stack
from tests.scenario.compose import received
from tests.scenario.compose.mutants import FULL_STACK, PATHS
from tests.scenario.compose.real_client import (
    FRAGMENT_ENV,
    FRAGMENT_EXISTING,
    Manager,
    fragments,
    has_client_28,
    side_files,
)
from tests.scenario.compose.real_stack import REDEPLOY_RECORDING, record
from tests.support import nightly

_REMEDY = "`.ci/run` installs it" if shutil.which("micromamba") else "there is no micromamba to install it"
pytestmark = pytest.mark.skipif(not has_client_28(), reason=f"needs Docker's client 28; {_REMEDY}")

#: Errors that we report but the client does not: the daemon's refusals, and objects that we assume to exist.
_NOT_CLIENT_ERRORS = ("unrecognized update", "RestartCondition", "resolution mode", "of a port", "The network", "x-sim")
_JUNK = [
    None,
    True,
    0,
    -1,
    1.5,
    "",
    "a",
    "5",
    "10s",
    "1d",
    "50M",
    "80:80",
    "data:/d",
    "${X}",
    "${",
    [],
    {},
    ["a"],
    {"a": 1},
]


@pytest.fixture(scope="module")
def manager() -> Iterator[Manager]:
    with Manager() as fake_manager:
        yield fake_manager


def mutant(seed: int) -> Any:
    """Return a file with nearly every key, with half of the service keys dropped and one value replaced or removed."""
    rng = random.Random(seed)
    data = json.loads(json.dumps(FULL_STACK))
    for body in data["services"].values():
        body.pop("x-sim", None)
        for key in [k for k in body if k != "image" and rng.random() < 0.5]:
            del body[key]
    owner = data
    path = rng.choice(PATHS)
    try:
        for step in path[:-1]:
            owner = owner[step]
        if rng.random() < 0.7:
            owner[path[-1]] = rng.choice(_JUNK)
        else:
            del owner[path[-1]]
    except KeyError, IndexError, TypeError:
        pass
    return data


@pytest.mark.slow
@pytest.mark.parametrize("seed", nightly.first(20, range(60)))
def test_a_mutated_file_matches_the_real_client(seed: int, manager: Manager, tmp_path: Path) -> None:
    (tmp_path / "none.env").write_text("A=1\n")
    (tmp_path / "f").write_text("x")
    file = tmp_path / "f.yml"
    file.write_text(json.dumps(mutant(seed)))

    real = manager.deploy([file], "st", {"X": "x"}, existing=["backend", "e"])
    try:
        stack = load_stack([str(file)], name="st", env={"X": "x"})
    except ScenarioError as error:
        texts = [p.text for p in error.problems]
        if real.code == 0:
            assert all(any(expected in text for expected in _NOT_CLIENT_ERRORS) for text in texts), texts
        else:
            causes = [
                text.split(";")[0].removesuffix(": …") for text in texts
            ]  # Docker quotes the value, and we do not
        assert any(cause.split(": ")[-1] in real.stderr for cause in causes), (real.stderr, texts)
        return

    assert real.code == 0, real.stderr
    services = sorted(stack.services, key=lambda spec: spec.name)
    assert services == [received.service(body, tmp_path) for body in real.created["services"]]
    assert sorted(n.name for n in stack.networks if n.labels) == [n["Name"] for n in real.created["networks"]]


ACCEPTED = [fragment["text"] for fragment in fragments() if not fragment["said"]]


@pytest.mark.slow
@pytest.mark.parametrize("index", range(0, len(ACCEPTED), 8))
def test_the_specs_of_a_fragment_match_the_real_client(index: int, manager: Manager, tmp_path: Path) -> None:
    """Only every eighth fragment is tested, because each starts a process. We also report the daemon's refusals."""
    folder = side_files(tmp_path / "stacks")
    file = folder / "f.yml"
    file.write_text(ACCEPTED[index])
    try:
        stack = load_stack([str(file)], name="st", env=FRAGMENT_ENV)
    except ScenarioError as error:
        assert all(any(expected in p.text for expected in _NOT_CLIENT_ERRORS) for p in error.problems), error
        return

    real = manager.deploy([file], "st", FRAGMENT_ENV, FRAGMENT_EXISTING)

    assert real.code == 0, real.stderr
    sent = [received.service(body, folder) for body in real.created["services"]]
    assert sorted(stack.services, key=lambda spec: spec.name) == sent
    for kind, specs, receive in (
        ("network", stack.networks, received.network),
        ("secret", stack.secrets, received.secret),
        ("config", stack.configs, received.config),
    ):
        created = [spec for spec in specs if spec.name not in stack.external[kind]]
        assert sorted(created, key=lambda spec: spec.name) == [receive(body) for body in real.created[f"{kind}s"]]


@pytest.mark.slow
def test_the_recording_of_redeploy_and_removal_matches_the_real_client() -> None:
    """The order of services, and therefore their IDs, is random."""
    recorded = json.loads(REDEPLOY_RECORDING.read_text())

    for actual, expected in zip(record(), recorded, strict=True):
        assert unordered(actual) == unordered(expected)


def unordered(output: dict[str, Any]) -> Any:
    return [
        output["code"],
        *(sorted(re.sub(r"id: [^)]*", "id", line) for line in output[key]) for key in ("out", "err")),
    ]
