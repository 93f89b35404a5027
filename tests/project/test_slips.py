"""Injected bugs apply to the present source, and to the same code written differently."""

import ast

import pytest

from tests.analysis.invariants.test_injected import BUGS
from tests.support.slips import replace_code
from tests.tools.explore.mutants import MUTANTS

ALL_BUGS = MUTANTS | BUGS
WORDINGS = {
    "plain": "def fits(node):\n    limit = node.get('max')\n    return node.count(1, 'a') < limit\n",
    "documented": """
def fits(node):
    "Return node.count(1, 'a') < limit."
    limit = node.get("max")
    return (
        node.count(  # not node.count(1, 'a') < limit
            1,
            "a",
        )
        < (limit)
    )
""",
    "renamed": "def fits(node):\n    most = node.get('max')\n    return node.count(1, 'a') < most\n",
}


@pytest.mark.parametrize("name", ALL_BUGS)
def test_every_injected_bug_still_applies(name: str) -> None:
    for slip in ALL_BUGS[name]:
        assert ast.parse(slip.source()).body[0].name == slip.method


@pytest.mark.parametrize(("wording", "variable"), [("plain", "limit"), ("documented", "limit"), ("renamed", "most")])
def test_a_bug_survives_rewording(wording: str, variable: str) -> None:
    changed = replace_code(WORDINGS[wording], 'node.count(1, "a") < limit', "node.limit <= limit")

    assert changed == f"def fits(node):\n    {variable} = node.get('max')\n    return node.limit <= {variable}"


@pytest.mark.parametrize(("right", "places"), [("<= limit", 0), ("node.size(1, 'a')", 0), ("'min'", 0), ("node.", 2)])
def test_a_bug_without_exactly_one_place_is_refused(right: str, places: int) -> None:
    with pytest.raises(AssertionError, match=f"matches {places} places"):
        replace_code(WORDINGS["plain"], right, "None")
