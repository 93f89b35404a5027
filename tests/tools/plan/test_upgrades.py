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
        (["no-start", "empty-volume"], ["unused-volume"]),
        (["no-start", "data"], []),
    ],
)
def test_a_version_with_other_files_and_another_folder_is_one_error(
    plan: PlanChange, accepted: list[str], errors: list[str]
) -> None:
    new = POSTGRES | {"image": "postgres:18", "x-sim": {"accept": accepted}}

    planned = plan({"db": POSTGRES | {"image": "postgres:17"}}, {"db": new})

    assert (planned.code, planned.rules()) == (len(errors), errors)
    assert ("looks for its data in another folder" in planned.text) is (errors in (["no-start"], ["empty-volume"]))


def on_new_volume(image: str, path: str, *accepted: str) -> dict[str, dict[str, object]]:
    return {"db": {"image": image, "volumes": [f"more:{path}"], "x-sim": {"accept": list(accepted)}}}


@pytest.mark.parametrize(("image", "needs_dump"), [("postgres:17", True), ("postgres:16.2", False)])
def test_only_a_dump_is_advised_for_a_new_volume_of_another_major_version(
    plan: PlanChange, image: str, needs_dump: bool
) -> None:
    planned = plan({"db": POSTGRES}, on_new_volume(image, "/var/lib/postgresql/data"))

    assert planned.rules() == ["empty-volume"]
    assert ("take a dump first" in planned.text) is needs_dump


@pytest.mark.parametrize(
    ("image", "path", "errors"),
    [
        ("postgres:18", "/var/lib/postgresql/data", ["unused-volume"]),
        ("postgres:18", "/var/lib/postgresql", []),
        ("postgres:17", "/var/lib/postgresql/data", []),
        ("postgres:17", "/var/lib/postgresql", ["unused-volume"]),
        ("postgres:16", "/data", ["unused-volume"]),
    ],
)
def test_accepting_a_new_volume_does_not_hide_that_the_program_misses_it(
    plan: PlanChange, image: str, path: str, errors: list[str]
) -> None:
    planned = plan({"db": POSTGRES}, on_new_volume(image, path, "empty-volume"))

    assert (planned.code, planned.rules()) == (len(errors), errors)


@pytest.mark.parametrize(("image", "warnings"), [("postgres:17", ["no-start"]), ("postgres:16.2", [])])
def test_a_new_major_version_after_scaling_to_0_warns(plan: PlanChange, image: str, warnings: list[str]) -> None:
    nodes = "--managers 1 --workers 0"

    planned = plan({"db": POSTGRES | {"deploy": {"replicas": 0}}}, {"db": POSTGRES | {"image": image}}, nodes)

    assert (planned.code, planned.rules("warning")) == (0, warnings)


@pytest.mark.parametrize(
    ("old", "new", "skipped"),
    [
        ("5.7", "8.4", "8.0"),
        ("5", "8", "8.0"),
        ("8.0", "9", "8.4"),
        ("5.7", "8.0.36", ""),
        ("8.0", "8", ""),
        ("8", "9", ""),
    ],
)
def test_mysql_cannot_skip_a_release_series(plan: PlanChange, old: str, new: str, skipped: str) -> None:
    before, after = ({"db": {"image": f"mysql:{tag}", "volumes": ["rows:/var/lib/mysql"]}} for tag in (old, new))

    planned = plan(before, after, "--managers 1 --workers 0")

    assert planned.rules("warning") == (["no-start"] if skipped else [])
    assert (f"Upgrade to {skipped} first" in planned.text) is bool(skipped)
