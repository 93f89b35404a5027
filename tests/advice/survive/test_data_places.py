"""`--baseline` fails when a service would look for its data in another place, and only then."""

import json
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.survive.data_places import DataPlaces, data_places, moved_data
from swarmsim.cli import app
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from tests.advice.survive.conftest import Survive, on, write_stack

OPTIONS = "--managers 1 --workers 2 --failure deploy --baseline known.json"
W1, LABEL = "node.hostname == w1", "node.labels.disk == a"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def db(*mounts: str, where: tuple[str, ...] = (W1,), **deploy: Any) -> dict[str, Any]:
    return {"image": "acme/mariadb:11", "volumes": list(mounts or ["one:/db"]), **on(*where, **deploy)}


def nfs(device: str = ":/a", options: str = "addr=10.0.0.9") -> dict[str, Any]:
    return {"volumes": {"one": {"driver_opts": {"type": "nfs", "device": device, "o": options}}}}


def load(keys: dict[str, Any]) -> Scenario:
    """Load a stack. Besides `services`, `volumes` and `file`, the keys are options."""
    options = dict(keys)
    services, volumes = options.pop("services", {"db": db()}), {"one": {}, "two": {}, **options.pop("volumes", {})}
    file = Path(write_stack(services, volumes=volumes)).rename(options.pop("file", "site.yml"))
    return RunSpec(str(file)).adding(**options).load()


def moves(before: dict[str, Any], after: dict[str, Any]) -> list[str]:
    saved = json.dumps(data_places(load(before)).as_json())
    return [problem.detail for problem in moved_data(load(after), DataPlaces.from_json(json.loads(saved)))]


def only(service: dict[str, Any], **keys: Any) -> dict[str, Any]:
    return {"services": {"db": service}, **keys}


LABELLED = db(where=(LABEL,))


@pytest.mark.parametrize(
    ("before", "after", "reason"),
    [
        ({}, only(db("two:/db")), "mounts volume site_two instead of volume site_one"),
        ({}, {"volumes": {"one": {"external": True}}}, "mounts volume one instead"),
        ({}, only(db("/srv/db:/db")), "mounts /srv/db instead"),
        (only(db("./a:/db")), only(db("./b:/db")), "./b instead of ./a"),
        ({}, only(db("one:/mysql")), "now mounted at /mysql"),
        (only(db("one:/db", "two:/wal")), only(db("two:/db", "one:/wal")), "mounts volume site_two instead"),
        ({}, only(db("one:/db", "two:/db/shop")), "hides the data in /db/shop"),
        ({}, only(db() | {"volumes": []}), "is no longer mounted"),
        ({}, only(db("/db")), "mounts an anonymous volume"),
        ({"stack": "a"}, {"stack": "b"}, "the stack was called a"),
        ({}, {"services": {"sql": db("two:/db")}}, "the service was called db"),
        ({}, {"services": {"sql": db(where=("node.hostname == w2",))}}, "the service was called db"),
        ({}, nfs(), "another driver, server or device"),
        (nfs(), nfs(":/b"), "another driver, server or device"),
        (nfs(), nfs(options="addr=10.0.0.8"), "another driver, server or device"),
        ({}, only(db(where=("node.hostname == w2",))), "moves from w1 to w2"),
        ({}, only(db(where=())), "nothing keeps it on w1"),
        (only(LABELLED), only(db(where=("node.labels.disk == b",))), "to node.labels.disk == b"),
        (only(LABELLED, label="w1:disk=a"), only(LABELLED, label="w2:disk=a"), "moves from w1 to w2"),
        (only(LABELLED, label="w1:disk=a"), only(LABELLED, label="w1..w2:disk=a"), "nothing keeps it on w1"),
        (only(db(where=("node.role == manager",))), only(db(where=("node.role == worker",))), "node.role == worker"),
    ],
)
def test_data_in_another_place_is_reported(before: dict[str, Any], after: dict[str, Any], reason: str) -> None:
    (detail,) = moves(before, after)

    assert reason in detail


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({}, {"file": "copy.yml"}),
        ({}, {"stack": "site"}),
        ({}, only(db("one:/db/") | {"image": "acme/mariadb:12"})),
        ({}, only(db("one:/db", "two:/backups"))),
        ({}, only(db("two:/db"), volumes={"two": {"name": "site_one"}})),
        (nfs(), {"volumes": {"one": {"external": True, "name": "site_one"}}}),
        ({}, {"services": {"sql": db()}}),
        ({}, {"services": {"web": {"volumes": ["two:/db"]}}}),
        (only(db("one:/db", "./a.cnf:/my.cnf", "two:/logs")), only(db("one:/db", "./b.cnf:/my.cnf"))),
        (only(db("/srv/db:/db"), stack="a"), only(db("/srv/db/:/db"), stack="b")),
        (nfs(options="addr=nas,password=a"), nfs(options="addr=nas,password=b") | only(db(where=()))),
        (only(db(where=())), {}),
        ({}, only(db(where=(W1, "node.role == worker")))),
        ({}, only(LABELLED, label="w1:disk=a")),
        (only(LABELLED), {"services": {"a": db("two:/db", where=("node.labels.disk == b",)), "db": LABELLED}}),
        (only(db(where=("node.role == manager",))), only(db(where=("node.role != worker",)))),
        (only(LABELLED, label="w1:disk=a"), only(db(where=(LABEL,), replicas=2), label="w1..w2:disk=a")),
    ],
)
def test_data_that_stays_in_place_is_not_reported(before: dict[str, Any], after: dict[str, Any]) -> None:
    assert moves(before, after) == []


def test_a_variable_is_compared_but_its_value_is_not_recorded() -> None:
    stack = only(db("${DIR}/db:/db", "one:/wal", where=("node.labels.disk == ${DISK}",)), **nfs("//u:marker@nas/a"))
    before, after = (stack | {"env": (f"DIR=/marker{n}", "DISK=marker-disk")} for n in (1, 2))

    assert "marker" not in json.dumps(data_places(load(before)).as_json())
    assert moves(before, before) == []
    assert moves(before, after) == ["the variable in ${DIR}/db has another value than before"]


def test_moved_data_fails_until_the_baseline_is_updated(survive: Survive) -> None:
    survive({"db": db("store:/db")}, f"{OPTIONS} --update-baseline")

    moved = survive({"db": db("/srv/db:/db")}, f"{OPTIONS} --junit out.xml")
    other_category = survive("site.yml", f"{OPTIONS} --fail-on outage")
    accepted = survive("site.yml", f"{OPTIONS} --set services.db.x-sim.accept=data-moved")
    survive("site.yml", f"{OPTIONS} --update-baseline")

    assert (moved.code, moved.data["state"], moved.findings["data-moved", "db"]["fails"]) == (1, "FAIL", True)
    assert "<failure" in Path("out.xml").read_text()
    assert (other_category.code, accepted.code, survive("site.yml", OPTIONS).code) == (0, 0, 0)


def test_a_baseline_without_places_is_used_with_a_warning(survive: Survive) -> None:
    Path("known.json").write_text('{"failures": [], "findings": []}')

    out = survive({"db": db("store:/db")}, OPTIONS)

    assert out.code == 0
    assert "the place of the data was not compared" in out.data["warnings"][0]


@pytest.mark.parametrize("places", [None, {}, {"stack": "a", "is_name_assumed": True, "services": {"db": []}}])
def test_a_damaged_record_is_refused(places: Any, capfd: pytest.CaptureFixture[str]) -> None:
    Path("known.json").write_text(json.dumps({"failures": [], "findings": [], "data_places": places}))

    assert app.main(["survive", write_stack({"db": {}}), *OPTIONS.split()]) == 2
    assert "is not a baseline of survive" in capfd.readouterr().err


@pytest.mark.parametrize(("tag", "problems"), [("7.2", 1), ("7.4", 0)])
def test_a_baseline_notices_a_redis_that_cannot_read_the_recorded_format(tag: str, problems: int) -> None:
    durable = db("one:/data") | {"command": "--appendonly yes"}
    old, new = (only(durable | {"image": f"redis:{each}"}) for each in ("8.0", tag))

    assert len(moves(old, new)) == problems


@pytest.mark.parametrize(("keys", "problems"), [({"hostname": "queue"}, 1), ({}, 0)])
def test_a_baseline_blames_the_version_of_rabbitmq_only_if_its_name_stays(keys: dict[str, str], problems: int) -> None:
    queue = db("one:/var/lib/rabbitmq") | keys
    old, new = (only(queue | {"image": f"rabbitmq:{tag}"}) for tag in ("3.12", "4.0"))

    assert len(moves(old, new)) == problems


def test_another_major_version_of_postgres_is_no_problem_without_old_data_or_replicas() -> None:
    def postgres(major: int, mount: str = "one:/var/lib/postgresql/data", **deploy: Any) -> dict[str, Any]:
        return only(db(mount, **deploy) | {"image": f"postgres:{major}"})

    on_new_volume = moves(postgres(15), postgres(16, "two:/var/lib/postgresql/data"))

    assert on_new_volume == [
        "it mounts volume site_two instead of volume site_one; "
        "PostgreSQL cannot open the files of another major version. The baseline has version 15"
    ]
    assert moves(postgres(15), postgres(16, replicas=0)) == []
    assert len(moves(postgres(15), postgres(16))) == 1
