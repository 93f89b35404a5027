"""A misspelt name in a scenario never gives a silent PASS of another experiment."""

import re
from collections.abc import Iterator
from copy import deepcopy
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from tests.support import nightly
from tests.support.shipped import example_scenarios

SCENARIOS = example_scenarios()
#: A name in a text. The unit of a duration or a size is none.
WORD = re.compile(r"(?<!\w)[A-Za-z_][\w-]*")


class Typo(NamedTuple):
    path: tuple[Any, ...]  # of a value, or of a key
    is_key: bool
    word: int  # the position of the misspelt word in the text


def typos(data: Any, path: tuple[Any, ...] = ()) -> Iterator[Typo]:
    if isinstance(data, str):
        yield from (Typo(path, False, word.start()) for word in WORD.finditer(data))
    elif isinstance(data, dict | list):
        for key, value in data.items() if isinstance(data, dict) else enumerate(data):
            if isinstance(key, str):
                yield Typo((*path, key), True, 0)
            yield from typos(value, (*path, key))


def misspelt(text: str, position: int) -> str:
    """Double the last letter of the word that begins at the position."""
    end = position + re.match(r"[\w-]*", text[position:]).end()
    return text[:end] + text[end - 1] + text[end:]


def with_typo(data: dict[str, Any], typo: Typo) -> dict[str, Any]:
    data = parent = deepcopy(data)
    *parents, last = typo.path
    for key in parents:
        parent = parent[key]
    if typo.is_key:
        items = [(misspelt(key, 0) if key == last else key, value) for key, value in parent.items()]
        parent.clear()
        parent.update(items)
    else:
        parent[last] = misspelt(parent[last], typo.word)
    return data


def behaviour(result: swarmsim.Result) -> list[tuple[int, type, str]]:
    return [(r.at, type(r.event), getattr(r.event, "node", "")) for r in result.trace]


def only_renames(data: dict[str, Any], typo: Typo) -> bool:
    """Return True for a name that is given here. Another one gets other random numbers, but is the same experiment."""
    has_registry = any(key in str(data["cluster"]) for key in ("images", "private_images"))
    is_given = typo.path[-1] in ("name", "join") or (typo.path[-1] == "image" and not has_registry)
    is_given |= typo.path[:-1] in (("cluster", "managers"), ("cluster", "workers"))
    return (is_given and not typo.is_key) or typo.path[0] == "x-lesson"


def is_silent(before: swarmsim.Result, typo: Typo) -> bool:
    try:
        scenario = swarmsim.Scenario.from_data(with_typo(before.scenario.data, typo), before.scenario.file)
        after = swarmsim.run(scenario, gossip=False)
    except SwarmsimError:
        return False
    has_warning = len(after.unused) > len(before.unused)
    has_warning = has_warning or len(scenario.warnings) > len(before.scenario.warnings)
    return after.passed and not has_warning and behaviour(after) != behaviour(before)


def silent_typos(file: Path, count: int | None) -> list[Typo]:
    before = swarmsim.run(swarmsim.load(file), gossip=False)
    candidates = [typo for typo in typos(before.scenario.data) if not only_renames(before.scenario.data, typo)]
    Random(file.name).shuffle(candidates)
    return [typo for typo in candidates[:count] if is_silent(before, typo)]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["worker-crash", "voting-app", "volume-never-published", "partition-worker"])
def test_no_misspelt_name_gives_a_silent_pass(name: str) -> None:
    [file] = (file for file in SCENARIOS if file.stem == name)

    assert silent_typos(file, count=None) == []


@pytest.mark.slow
@pytest.mark.parametrize("file", nightly.sample(5, SCENARIOS), ids=lambda file: file.stem)
def test_no_sample_of_misspelt_names_gives_a_silent_pass(file: Path) -> None:
    assert silent_typos(file, count=25) == []
