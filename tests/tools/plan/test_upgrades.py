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


def on_new_volume(image: str, path: str, *accepted: str) -> dict[str, dict[str, object]]:
    return {"db": {"image": image, "volumes": [f"more:{path}"], "x-sim": {"accept": list(accepted)}}}


@pytest.mark.parametrize(("image", "needs_dump"), [("postgres:17", True), ("postgres:16.2", False)])
def test_only_a_dump_is_advised_for_a_new_volume_of_another_major_version(
    plan: PlanChange, image: str, needs_dump: bool
) -> None:
    planned = plan({"db": POSTGRES}, on_new_volume(image, "/var/lib/postgresql/data"))

    assert planned.rules() == ["empty-volume"]
    assert ("take a dump first" in planned.text) is needs_dump


@pytest.mark.parametrize(("path", "errors"), [("/var/lib/postgresql/data", ["no-start"]), ("/var/lib/postgresql", [])])
def test_accepting_a_new_volume_does_not_hide_that_the_new_version_misses_it(
    plan: PlanChange, path: str, errors: list[str]
) -> None:
    planned = plan({"db": POSTGRES}, on_new_volume("postgres:18", path, "empty-volume"))

    assert (planned.code, planned.rules()) == (len(errors), errors)
