"""Every row of the catalogue is complete, and has the effect that it states."""

import re
from pathlib import Path

import pytest

from swarmsim.api.behaviour import SETTINGS
from swarmsim.api.specs import ContainerSpec
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.catalogue import Keeps, KnownImage, catalogue, rows_for
from swarmsim.scenario.workload.data_risks import RiskKind, data_risks
from swarmsim.scenario.workload.first_start import ignored_variables
from swarmsim.scenario.workload.images import SERVER_ARGUMENT, version_of
from swarmsim.scenario.workload.roles import roles
from tests.scenario.workload.stacks import NAME, Keys, layout, service, site
from tests.support.command import Command

STORES = {Keeps.DATABASE: "database", Keeps.IF_PERSISTENT: "cache", Keeps.BY_DEFAULT: "cache"}
every_row = pytest.mark.parametrize("row", catalogue(), ids=lambda row: f"{row.repository}:{row.since}{row.folder}")


def image_of(row: KnownImage) -> str:
    return f"{row.repository}:{row.checked.split()[-1] if row.checked else f'{row.since}.1'}"


@every_row
def test_a_row_has_a_source_and_a_version_or_neither(row: KnownImage) -> None:
    assert bool(row.sources) == bool(row.checked)
    assert (row.subfolders is not None) == bool(row.subfolders_source)
    assert bool(row.moving_tags) == bool(row.tags_source)
    assert not row.moving_tags or row is rows_for(row.repository)[0]
    sources = filter(None, (*row.sources, row.subfolders_source, row.tags_source))
    assert all(re.fullmatch(r"https://\S+|[\w.-]+/[\w.-]+@[\w.-]+:\S+", source) for source in sources)
    assert row.upgrade in SETTINGS["upgrade"].schema["enum"]
    if row.upgrade in ("same-major", "next-series"):  # these can give an error
        assert row.sources and row.upgrade_source
    if row.since:
        assert version_of(ContainerSpec(image_of(row))).numbers[0] >= row.since


@pytest.mark.slow
@every_row
def test_a_volume_keeps_the_data_at_the_folders_of_a_row_and_not_elsewhere(row: KnownImage) -> None:
    keys: Keys = {"hostname": "main", "command": "--appendonly yes" if row.role.is_cache else ""}
    folder = row.folder.format(major=row.since) or "/srv/given"
    if not row.folder:
        assert row.settings[0] == SERVER_ARGUMENT or row.settings[0].startswith("-")
        keys["command"] = f"{row.settings[0]} {folder}"
    others = [f"more:{each['folder']}" for each in row.also if "folder" in each]
    right, wrong = (layout(service(image_of(row), f"rows:{path}", *others, **keys)) for path in (folder, "/else"))

    (risk,) = data_risks(wrong, wrong)

    assert data_risks(right, right) == []
    assert risk.kind is RiskKind.NO_VOLUME
    is_needed = row.role not in (Keeps.EMBEDDED, Keeps.USUALLY)
    assert risk.basis == ("catalogue" if is_needed and row.sources else "not-known")
    assert [m.target for m in wrong.container.mounts if not m.source] == ([row.volume] if row.volume else [])


@every_row
def test_an_image_that_is_like_a_row_has_its_role(row: KnownImage) -> None:
    role = roles(site(service("example/own:1", sim={"like": row.repository})))[NAME]

    assert role.store == STORES.get(row.role, "")
    assert role.embeds_database or row.role is not Keeps.EMBEDDED


@pytest.mark.parametrize("row", [row for row in catalogue() if not row.sources], ids=image_of)
def test_a_row_without_a_source_gives_no_error_about_its_folder(row: KnownImage) -> None:
    none, right, moved = (
        layout(service(image_of(row), *mounts)) for mounts in ([], [f"rows:{row.folder}"], ["rows:/else"])
    )

    for risks in (data_risks(none, none), data_risks(right, moved)):
        assert [risk.is_certain for risk in risks] == [False]


@pytest.mark.parametrize(
    ("image", "parent", "is_hidden"),
    [
        ("bitnami/postgresql:16.3.0", "/bitnami", True),
        ("bitnami/postgresql-repmgr:16.3.0", "/bitnami", False),
        ("louislam/uptime-kuma:1.23.16", "/app", True),
        ("louislam/uptime-kuma:2.0.0", "/app", False),
        ("mysql:8.0", "/var/lib", True),
        ("mysql/mysql-server:8.0", "/var/lib", False),
    ],
)
def test_only_a_declared_volume_hides_a_mount_above_it(image: str, parent: str, is_hidden: bool) -> None:
    own = layout(service(image, f"rows:{parent}"))

    assert [risk.kind for risk in data_risks(own, own) if risk.is_certain] == [RiskKind.NO_VOLUME] * is_hidden


@pytest.mark.parametrize(
    ("sim", "is_ignored"), [({"like": "postgres"}, True), ({"like": "mysql"}, False), ({"data": "/pg"}, False)]
)
def test_like_brings_the_variables_of_the_first_start(sim: Keys, is_ignored: bool) -> None:
    old, new = (site(service("example/own:1", sim=sim, environment={"POSTGRES_DB": name})) for name in "ab")
    containers = (each.services[NAME].task.container for each in (old, new))

    assert ignored_variables(*containers, roles(new)[NAME], {}) == ["POSTGRES_DB"] * is_ignored


@pytest.mark.parametrize(
    "sim", [{"like": "postgress"}, {"like": "postgres:16"}, {"like": 16}, {"data": "data"}, {"upgrade": "any"}]
)
def test_a_fact_that_makes_no_sense_is_refused(sim: Keys) -> None:
    with pytest.raises(SwarmsimError, match=f"`{next(iter(sim))}`"):
        layout(service("example/own:1", sim=sim))


@pytest.mark.parametrize("setting", ["x-sim: {like: postgress}", "labels: {x-sim.like: postgress}"])
def test_a_misspelt_image_is_refused_with_its_line(setting: str, command: Command) -> None:
    Path("site.yml").write_text(f"services:\n  db:\n    image: example/own:1\n    {setting}\n")

    ran = command("validate site.yml")

    assert ran.code != 0
    assert "site.yml:4" in ran.text
    assert "did you mean `postgres`?" in ran.text
