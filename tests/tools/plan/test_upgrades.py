"""A database's new version is reported once, and accepting one of its harms does not hide the other."""

from __future__ import annotations

import pytest

from .conftest import POSTGRES, PlanChange


@pytest.mark.parametrize(
    ("accepted", "errors"),
    [
        ([], ["no-start"]),
        (["empty-volume"], ["no-start"]),
        (["no-start"], ["empty-volume"]),
        (["no-start", "empty-volume"], []),
    ],
)
def test_a_version_with_other_files_and_another_folder_is_one_error(
    plan: PlanChange, accepted: list[str], errors: list[str]
) -> None:
    new = POSTGRES | {"image": "postgres:18", "x-sim": {"accept": accepted}}

    planned = plan({"db": POSTGRES | {"image": "postgres:17"}}, {"db": new})

    assert (planned.code, planned.rules()) == (len(errors), errors)
    assert ("looks for its data in another folder" in planned.text) is bool(errors)
