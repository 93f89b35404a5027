"""What stays down is named without `--all`, and blamed on the right line."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.advice.survive.conftest import Survive, on

pytestmark = pytest.mark.usefixtures("without_fixes")

NODES = "--managers 1 --workers 1"
PINNED = {"image": "postgres:16", "volumes": ["store:/var/lib/postgresql/data"], **on("node.hostname == w1")}


def test_a_note_in_which_a_service_stays_down_is_shown_and_fails_nothing(survive: Survive) -> None:
    out = survive({"db": PINNED}, f"{NODES} --markdown out.md")

    shown = [line.partition(":")[0] for line in out.lines if line.startswith("note[")]
    assert (out.code, shown) == (0, ["note[pinned]", "note[no-rollback]"])
    assert "db stays down if its node is lost or if you deploy an image that crashes" in out.lines[-1]
    assert "`pinned`" in Path("out.md").read_text().partition("<details>")[0]


@pytest.mark.parametrize(
    ("db", "failure"),
    [(PINNED, "off:w1"), (PINNED, "unhealthy"), (PINNED | {"x-sim": {"accept": ["pinned"]}}, "gone:w1")],
)
def test_the_last_line_omits_an_outage_that_ends_or_is_assumed_or_accepted(
    survive: Survive, db: dict[str, Any], failure: str
) -> None:
    assert "down" not in survive({"db": db}, f"{NODES} --failure {failure}").lines[-1]


@pytest.mark.parametrize(
    ("override", "file"), [({"monitor": "90s"}, "site.yml"), ({"failure_action": "pause"}, "over.yml")]
)
def test_a_missing_rollback_is_not_blamed_on_an_override_of_another_key(
    survive: Survive, override: dict[str, str], file: str
) -> None:
    Path("over.yml").write_text(json.dumps({"services": {"web": {"deploy": {"update_config": override}}}}))

    out = survive(
        {"web": {"deploy": {"update_config": {"delay": "1s"}}}}, f"{NODES} -c over.yml --failure broken-image"
    )

    assert f"--> {file}:" in out.text.partition("[no-rollback]")[2].partition("=")[0]


@pytest.mark.parametrize(("action", "is_by_hand"), [("rollback", False), ("pause", True)])
def test_only_a_service_without_a_rollback_is_said_to_be_rolled_back_by_hand(
    survive: Survive, action: str, is_by_hand: bool
) -> None:
    out = survive({"web": {"deploy": {"update_config": {"failure_action": action}}}}, f"{NODES} --failure late-crash")

    assert (out.code, "by hand is taken" in out.text) == (0, is_by_hand)
