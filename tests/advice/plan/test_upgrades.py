"""A database's new version is reported once, and accepting one of its harms does not hide the other."""

import pytest

from .conftest import ONE_NODE, POSTGRES, PlanChange, on

PARENT, DATA = "/var/lib/postgresql", "/var/lib/postgresql/data"
ACCEPTED = {"x-sim": {"accept": "empty-volume"}}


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
        ("postgres:18", "/var/lib/postgresql/data", ["no-start"]),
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

    assert planned.rules() == (["no-start"] if skipped else [])
    assert (f"Upgrade to {skipped} first" in planned.text) is bool(skipped)


def postgres(major: int, *volumes: str, **keys: object) -> dict[str, dict[str, object]]:
    return {"db": {"image": f"postgres:{major}", "volumes": list(volumes), **keys}}


@pytest.mark.parametrize("old_path", [PARENT, DATA])
@pytest.mark.parametrize("new_path", [PARENT, DATA])
@pytest.mark.parametrize(("old", "new"), [(16, 17), (17, 18), (18, 17)])
def test_following_the_advice_on_another_major_version_passes_only_with_the_right_mount(
    plan: PlanChange, old: int, new: int, old_path: str, new_path: str
) -> None:
    right_path = PARENT if new >= 18 else DATA
    before = postgres(old, f"rows:{old_path}", "nfs:/backups")

    in_place = plan(before, postgres(new, f"rows:{new_path}", "nfs:/backups"))
    advised = plan(before, postgres(new, f"more:{new_path}", "nfs:/backups", **ACCEPTED))

    assert in_place.code == 1
    assert "a dump first" in in_place.text
    assert "copy" not in in_place.text
    rule, hint = ("no-start", f"one volume at {PARENT} ") if new >= 18 else ("unused-volume", f"is mounted at {DATA}.")
    assert advised.rules() == ([] if new_path == right_path else [rule])
    assert (hint in advised.text) is (new_path != right_path)


def test_an_accepted_loss_that_the_deploy_does_not_change_only_warns(plan: PlanChange) -> None:
    planned = plan(postgres(17, f"rows:{PARENT}"), postgres(17, f"rows:{PARENT}", user="70", **ACCEPTED))

    assert (planned.code, planned.rules("warning")) == (0, ["unused-volume"])


def test_a_corrected_mount_is_not_advised_against(plan: PlanChange) -> None:
    planned = plan(postgres(18, f"rows:{DATA}"), postgres(18, f"rows:{PARENT}"))

    assert planned.rules() == ["empty-volume"]
    assert "keeps the data from now on" in planned.text


@pytest.mark.parametrize(("folder", "errors"), [("new", []), ("old", ["no-start"])])
def test_another_major_version_starts_in_a_new_folder_of_the_same_volume(
    plan: PlanChange, folder: str, errors: list[str]
) -> None:
    before = postgres(16, f"rows:{DATA}", environment={"PGDATA": f"{DATA}/old"})
    after = postgres(17, f"rows:{DATA}", environment={"PGDATA": f"{DATA}/{folder}"}, **ACCEPTED)

    assert plan(before, after).rules() == errors


@pytest.mark.parametrize(("pins", "warnings"), [([], ["unused-volume"]), (["node.hostname == w1"], [])])
def test_accepting_a_new_volume_does_not_hide_that_the_service_can_leave_it(
    plan: PlanChange, pins: list[str], warnings: list[str]
) -> None:
    after = postgres(17, f"more:{DATA}", **ACCEPTED, **on(*pins))

    planned = plan({"db": POSTGRES}, after, "--managers 1 --workers 1")

    assert (planned.code, planned.rules("warning")) == (0, warnings)


def test_no_advice_removes_the_old_version_before_its_dump(plan: PlanChange) -> None:
    planned = plan({"old": POSTGRES}, postgres(17, f"rows:{DATA}"))

    assert planned.rules() == ["two-writers", "no-start"]
    assert "docker service rm" not in planned.text


@pytest.mark.parametrize(
    ("old", "new", "path", "answer"),
    [
        ("mysql:8.0", "mysql:8.0.28", "/var/lib/mysql", "warning"),
        ("mysql:8.0", "mysql:8.0.28", "/var/lib/mysql", "warning"),
        ("mysql:8.0.36", "mysql:8.0.35", "/var/lib/mysql", "not checked"),
        ("mysql:8.0.28", "mysql:8.0.33", "/var/lib/mysql", ""),
        ("mysql:8.0.28", "mysql:8.0", "/var/lib/mysql", ""),
        ("mysql:5.7", "mariadb:11.4", "/var/lib/mysql", "warning"),
        ("mariadb:10.11", "mariadb:10.6", "/var/lib/mysql", "warning"),
        ("mariadb:10.6", "mariadb:10.11", "/var/lib/mysql", "not checked"),
        ("redis:7.2.4", "acme/redis:7.2.4", "/data", "not checked"),
        ("redis:7.2.4", "docker.io/library/redis:7.2.5", "/data", ""),
        ("getmeili/meilisearch:v1.42.0", "getmeili/meilisearch:v1.42.1", "/meili_data", "not checked"),
        ("redis:8", "redis:7.4", "/data", "warning"),
        ("postgres:16.4", "postgres:16.2", DATA, ""),
        ("postgres:16.2-alpine", "postgres:16.4-alpine", DATA, ""),
        ("postgres:16-bullseye", "postgres:16-trixie", DATA, "not checked"),
        ("timescale/timescaledb:2.17.2-pg16", "timescale/timescaledb:2.14.2-pg16", DATA, "not checked"),
    ],
)
def test_a_doubtful_version_never_passes_in_silence(
    plan: PlanChange, old: str, new: str, path: str, answer: str
) -> None:
    before, after = ({"db": {"image": image, "volumes": [f"rows:{path}"]}} for image in (old, new))

    planned = plan(before, after, f"{ONE_NODE} --quiet")

    assert (planned.code, planned.rules("warning")) == (0, ["no-start"] if answer == "warning" else [])
    assert ("Not checked" in planned.text) is (answer == "not checked")


@pytest.mark.parametrize(
    ("change", "setting"),
    [
        ({"user": "1000"}, "user"),
        ({"environment": {"NODE_ID": "2"}}, "environment"),
        ({"configs": ["tuning"]}, "configs"),
        ({"volumes": [f"rows:{DATA}", "/srv/pg.conf:/etc/pg.conf:ro"]}, "mounts"),
        ({"stop_grace_period": "30s"}, ""),
    ],
)
def test_a_new_setting_of_a_store_is_listed_as_not_checked(
    plan: PlanChange, change: dict[str, object], setting: str
) -> None:
    planned = plan({"db": POSTGRES}, {"db": POSTGRES | change}, configs={"tuning": {"external": True}})

    assert (f"can still use the old data with the new {setting}" in planned.text) is bool(setting)


@pytest.mark.parametrize(("volume", "is_stale"), [("rows", True), ("more", False)])
def test_a_backup_that_stays_on_the_old_volume_gets_a_warning(plan: PlanChange, volume: str, is_stale: bool) -> None:
    before = {"db": POSTGRES, "backup": {"volumes": ["rows:/source:ro"]}}
    after = postgres(17, f"more:{DATA}", **ACCEPTED) | {"backup": {"volumes": [f"{volume}:/source:ro"]}}

    planned = plan(before, after)

    assert planned.code == 0
    assert ("backup still mounts the volume site_rows" in planned.text) is is_stale


@pytest.mark.parametrize(
    ("old", "new", "is_listed"),
    [
        ("postgres:16.4", "postgres:16.4-alpine", True),
        ("postgres:16.2", "postgres:16.4", False),
        ("acme/forge:15.11.3", "acme/forge:17.5.1", True),
        ("acme/forge:41", "acme/forge:42", True),
    ],
)
def test_a_version_is_not_checked_on_copied_files_either(plan: PlanChange, old: str, new: str, is_listed: bool) -> None:
    path = DATA if old.startswith("postgres") else "/data"
    after = {"image": new, "volumes": [f"/srv/copy:{path}"], **ACCEPTED}

    planned = plan({"app": {"image": old, "volumes": [f"rows:{path}"]}}, {"app": after})

    assert ("whether the new version of app can open" in planned.text) is is_listed


@pytest.mark.parametrize(
    ("old", "change", "advice"),
    [
        ({"image": "rabbitmq:4", "hostname": "a", "volumes": ["rows:/var/lib/rabbitmq"]}, {"hostname": "b"}, "drain"),
        ({"image": "redis:7.4", "volumes": ["rows:/data"]}, {"image": "redis:6", "volumes": ["/a:/data"]}, "separate"),
        (POSTGRES | {"volumes": [f"rows:{DATA}", "more:/wal"]}, {"volumes": [f"rows:{DATA}", "more:/pgwal"]}, "links"),
    ],
)
def test_no_copy_is_advised_where_it_would_not_work(
    plan: PlanChange, old: dict[str, object], change: dict[str, object], advice: str
) -> None:
    planned = plan({"db": old}, {"db": old | change})

    assert planned.rules("error") == ["empty-volume"]
    assert ("UNKNOWN: " in planned.text) == (advice == "links")  # it is a guess which path the program uses
    assert advice in planned.text
    assert not any(harmful in planned.text for harmful in ("copy", "move the files", "dump"))


@pytest.mark.parametrize(("old_keys", "warnings"), [(ACCEPTED, ["unused-volume"]), ({}, [])])
def test_an_accept_of_an_earlier_deploy_does_not_hide_another_move(
    plan: PlanChange, old_keys: dict[str, object], warnings: list[str]
) -> None:
    planned = plan({"db": POSTGRES | old_keys}, postgres(16, f"more:{DATA}", **ACCEPTED))

    assert (planned.code, planned.rules("warning")) == (0, warnings)


def test_start_first_on_a_new_volume_warns_of_later_updates(plan: PlanChange) -> None:
    after = postgres(16, f"more:{DATA}", **ACCEPTED, deploy={"update_config": {"order": "start-first"}})

    assert plan({"db": POSTGRES}, after).rules("warning") == ["two-writers"]


@pytest.mark.parametrize(("old", "new", "is_listed"), [("0", "64M", True), ("1G", "64M", True), ("1G", "2G", False)])
def test_less_memory_for_a_store_is_not_checked(plan: PlanChange, old: str, new: str, is_listed: bool) -> None:
    before, after = ({"db": POSTGRES | on(resources={"limits": {"memory": limit}})} for limit in (old, new))

    assert ("can run within the new memory limit" in plan(before, after).text) is is_listed


@pytest.mark.parametrize(("image", "starts"), [("postgres:17", False), ("postgres:16.4", True)])
def test_a_database_that_cannot_start_has_no_duration_and_keeps_its_clients_down(
    plan: PlanChange, image: str, starts: bool
) -> None:
    web = {"ports": ["80:80"], "x-sim": {"needs": {"db": "fail"}}}
    old, new = ({"db": db, "web": web} for db in (POSTGRES, POSTGRES | {"image": image}))

    planned = plan(old, new, f"{ONE_NODE} --max-downtime 1m --request web@5/s")

    assert planned.rules() == ([] if starts else ["no-start", "downtime"])
    assert (planned.data["duration"] is not None, "meets --max-downtime" in planned.text) == (starts, starts)
    [lost] = [each for each in planned.data["findings"] if each["rule"] == "lost-requests"]
    assert lost["message"].startswith(f"{planned.data['requests'][0]['lost']} of ")
    assert ("web stays down." in lost["details"]) is not starts


@pytest.mark.parametrize(
    ("image", "errors", "ends_on"), [("postgres:17", ["no-start", "downtime"], "old"), ("postgres:16.4", [], "new")]
)
def test_the_rollback_of_a_database_that_cannot_start_counts_as_downtime(
    plan: PlanChange, image: str, errors: list[str], ends_on: str
) -> None:
    db = POSTGRES | {"x-sim": {"start": "10s"}, "deploy": {"update_config": {"failure_action": "rollback"}}}

    planned = plan({"db": db}, {"db": db | {"image": image}}, f"{ONE_NODE} --max-downtime 18s")

    assert (planned.rules(), planned.data["services"]["db"]["ends_on"]) == (errors, ends_on)
