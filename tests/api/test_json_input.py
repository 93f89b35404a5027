"""JSON from a user is refused if it is nested too deeply for the code that reads it."""

import json

import pytest

from swarmsim.api.json_input import MAX_DEPTH, parse_json

LEVELS = [("[", "]"), ('{"a": ', "}"), ('[[], "[[", ', "]")]


@pytest.mark.parametrize(("start", "end"), LEVELS)
def test_json_within_the_limit_is_read_unchanged(start: str, end: str) -> None:
    text = start * (MAX_DEPTH - 1) + "[1]" + end * (MAX_DEPTH - 1)

    assert parse_json(text) == json.loads(text)


@pytest.mark.parametrize("depth", [MAX_DEPTH, 5_000, 500_000])
@pytest.mark.parametrize(("start", "end"), LEVELS)
def test_json_beyond_the_limit_is_refused(start: str, end: str, depth: int) -> None:
    with pytest.raises(RecursionError):
        parse_json(start * depth + "[]" + end * depth)
