"""An error needs evidence, and a fix must help."""

import shutil
from pathlib import Path
from typing import Any

import pytest

from tests.advice.plan.conftest import ONE_NODE, POSTGRES, PlanChange, on
from tests.advice.survive.conftest import Survive
from .conftest import NODES

RESTART = {"environment": {"RELEASE": "2"}}
DATABASE = POSTGRES | {"volumes": ["store:/var/lib/postgresql/data"]}
ON_W1, ON_MANAGER = on("node.hostname == w1"), on("node.role == manager")
RABBITMQ = {"image": "rabbitmq:3", "volumes": ["store:/var/lib/rabbitmq"], "deploy": {"replicas": 3}}


@pytest.mark.parametrize(
    ("target", "keys", "level"),
    [
        *((target, {}, "") for target in ("/root/.cache/datasets", "/app/applogs", "/app/node_modules")),
        ("/letsencrypt", {}, "note"),
        ("/opt/things", {}, "warning"),
        *((target, {}, "error") for target in ("/data", "/app/uploads", "/var/lib/app")),
        ("/opt/things", {"x-sim": {"role": "stateful"}}, "error"),
    ],
)
def test_only_data_that_matters_is_an_error(plan: PlanChange, target: str, keys: Any, level: str) -> None:
    app = {"volumes": [f"more:{target}"], **keys}

    findings = plan({"app": app}, {"app": app | RESTART}, NODES).data["findings"]

    assert [finding["level"] for finding in findings] == ([level] if level else [])


@pytest.mark.parametrize(
    ("keys", "nodes", "code", "option"),
    [
        (ON_MANAGER, "--workers 2", 0, "--managers"),
        (ON_MANAGER, "--managers 3", 1, ""),
        (on("node.role != manager"), "--managers 3", 0, "--workers"),
        (on("node.labels.db == yes"), "--label w1..w2:db=yes", 1, ""),
        (on("node.platform.os == linux"), "--workers 2", 1, ""),
        ({}, "--workers 2", 1, ""),
    ],
)
def test_a_move_that_only_made_up_nodes_allow_is_a_warning(
    plan: PlanChange, survive: Survive, keys: Any, nodes: str, code: int, option: str
) -> None:
    planned = plan({"db": POSTGRES | keys}, {"db": POSTGRES | keys | RESTART}, nodes)
    surveyed = survive({"db": DATABASE | keys}, f"{nodes} --failure update")

    for out in (planned, surveyed):
        assert (out.code, f"Describe yours with {option}" in out.text) == (code, bool(option))


@pytest.mark.parametrize(("nodes", "code"), [("", 0), ("--managers 3", 1)])
def test_an_update_that_lacks_only_made_up_nodes_is_a_warning(plan: PlanChange, nodes: str, code: int) -> None:
    web = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}
    web |= on("node.role == manager", replicas=3, update_config={"order": "start-first"})

    planned = plan({"web": web}, {"web": web | RESTART}, nodes or "--workers 1 --node m1:cpus=2")

    assert (planned.code, planned.rules("error" if code else "warning")) == (code, ["update-stuck"])


@pytest.mark.parametrize(
    ("keys", "state"),
    [({}, "UNKNOWN"), ({"x-sim": {"role": "stateful"}}, "FAIL"), ({"volumes": ["nfs:/other"]}, "PASS")],
)
def test_two_writers_fail_only_if_the_role_is_known(plan: PlanChange, survive: Survive, keys: Any, state: str) -> None:
    app = {"volumes": ["nfs:/uploads"], "deploy": {"update_config": {"order": "start-first"}}, **keys}

    for out in (plan({"app": app}, {"app": app | RESTART}), survive({"app": app}, f"{NODES} --failure update")):
        assert (out.code, f"{state}: " in out.text) == (state != "PASS", True)
        assert "[two-writers]" in out.text


@pytest.mark.parametrize(("changed", "code"), [(1, 0), (2, 1)])
def test_a_minority_of_a_cluster_may_start_empty(plan: PlanChange, changed: int, code: int) -> None:
    def members(renamed: int) -> dict[str, Any]:
        member = {"image": "ledger:1", "x-sim": {"role": "member"}}
        volumes = {n: [f"{'more' if n <= renamed else 'rows'}:/data"] for n in (1, 2, 3)}
        return {f"n{n}": member | {"volumes": volumes[n]} | on(f"node.hostname == w{n}") for n in volumes}

    planned = plan(members(0), members(changed), "--managers 1 --workers 3")

    assert ("empty-volume" in planned.rules(), "empty-volume" in planned.rules("warning")) == (code, not code)


@pytest.mark.parametrize(
    ("keys", "failure", "cause", "stricter"),
    [
        ({}, "broken-image", "no-rollback", "--fail-on release"),
        (DATABASE | ON_W1, "gone:w1", "pinned", "--fail-on outage"),
        (DATABASE | ON_W1, "gone:w1", "pinned", "--within 5m"),
    ],
)
def test_a_deliberate_trade_off_is_a_warning_unless_an_option_says_otherwise(
    survive: Survive, keys: Any, failure: str, cause: str, stricter: str
) -> None:
    out, strict = (survive({"app": keys}, f"{NODES} --failure {failure} {option}") for option in ("", stricter))

    assert out.code == 0
    assert f"warning[{cause}]" in out.text
    assert "--fail-on" in out.text
    assert strict.code == 1
    assert f"error[{cause}]" in strict.text


def test_a_service_that_needs_a_pinned_one_only_warns_too(survive: Survive) -> None:
    out = survive({"db": DATABASE | ON_W1, "web": {"x-sim": {"needs": "db"}}}, f"{NODES} --failure gone:w1")

    assert out.code == 0
    assert ("dependency", "web") in out.findings


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("workers", "code", "level"), [(0, 0, "note"), (1, 1, "warning")])
def test_the_loss_of_the_only_node_is_one_note(survive: Survive, workers: int, code: int, level: str) -> None:
    out = survive({"web": ON_MANAGER}, f"--managers 1 --workers {workers} --all")

    assert out.code == code
    assert f"{level}[quorum-lost]" in out.text
    assert ("[no-manager]" in out.text) == code


@pytest.mark.parametrize("release", ["0.2.0", "0.3.0"])
def test_an_error_of_an_earlier_baseline_that_is_now_a_warning_is_not_new(survive: Survive, release: str) -> None:
    shutil.copy(Path(__file__).parent / f"testdata/baseline-{release}.json", "known.json")
    options = f"{NODES} --stack site --failure gone:w1 --fail-on outage,data --baseline known.json"

    same = survive({"db": DATABASE | ON_W1}, options)
    moved = survive({"db": POSTGRES | ON_W1 | {"volumes": ["/srv/db:/var/lib/postgresql/data"]}}, options)

    assert (same.code, same.findings["pinned", "db"]["baseline"]) == (0, "unchanged")
    assert ("PostgreSQL's major version was not compared" in moved.text) == (release == "0.3.0")
    assert (moved.code, "data was not compared" in moved.text) == ((0, True) if release == "0.2.0" else (1, False))


# ---- fixes --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("keys", "first"), [({}, "hostname"), ({"hostname": "mq-{{.Task.Slot}}"}, "mode: global")])
def test_the_replicas_of_a_database_get_advice_that_can_be_followed(survive: Survive, keys: Any, first: str) -> None:
    out = survive({"mq": RABBITMQ | keys}, "--workers 3 --failure update")

    [fix] = out.findings["empty-volume", "mq"]["fixes"]
    assert first in fix["changes"][0]["change"]
    assert "a service of its own" in out.text and "shared storage" not in out.text


@pytest.mark.parametrize(("target", "is_pinned"), [("/root/.cache", False), ("/letsencrypt", False), ("/data", True)])
def test_a_service_is_pinned_only_for_data_that_matters(survive: Survive, target: str, is_pinned: bool) -> None:
    out = survive({"api": {"volumes": [f"store:{target}"]}}, "--workers 3 --failure update --fix fix.yml")

    assert ("constraints" in Path("fix.yml").read_text()) == is_pinned
    assert ("api is down forever instead of for" in out.text) == (target != "/root/.cache")


@pytest.mark.parametrize("seed", [2, 4, 7])
def test_a_fix_is_never_shown_with_a_longer_outage(survive: Survive, seed: int) -> None:
    out = survive({"web": {"ports": ["80:80"], **ON_MANAGER}}, f"{NODES} --failure off:m1 --seeds {seed}")

    fixes = [fix for fix in out.findings["one-node", "web"]["fixes"] if fix["after"]]
    assert all(float(fix["after"].split()[-2]) < float(fix["before"].split()[-2]) for fix in fixes)
    assert fixes or "Run 3 managers" not in out.text


@pytest.mark.parametrize(("keys", "is_written"), [({}, False), ({"x-sim": {"role": "stateful"}}, True)])
def test_stop_first_is_written_only_if_two_writers_are_known_to_do_harm(
    survive: Survive, keys: Any, is_written: bool
) -> None:
    app = {"volumes": ["store:/uploads"], "deploy": {"update_config": {"order": "start-first"}}, **keys}

    survive({"app": app}, f"{NODES} --failure update --fix fix.yml")

    assert ("stop-first" in Path("fix.yml").read_text()) == is_written


# ---- several changes at once --------------------------------------------------------------------------------


@pytest.mark.parametrize("prune", ["", "--prune"])
@pytest.mark.parametrize(
    ("new", "is_lost"),
    [
        (POSTGRES | {"volumes": []}, True),
        ({"image": "postgis/postgis:16", "volumes": ["more:/var/lib/postgresql/data"]}, True),
        ({"image": "mysql:8", "volumes": ["more:/var/lib/mysql"]}, False),
    ],
)
def test_a_renamed_database_is_expected_to_keep_its_data(plan: PlanChange, new: Any, is_lost: bool, prune: str) -> None:
    planned = plan({"db": POSTGRES}, {"store": new}, f"{ONE_NODE} {prune}")

    assert (planned.rules() == ["empty-volume"], "It seems to replace db" in planned.text) == (is_lost, is_lost)


@pytest.mark.parametrize(("restarts", "errors"), [(False, []), (True, ["cluster-down"])])
def test_a_cluster_cannot_lose_a_member_and_restart_another(plan: PlanChange, restarts: bool, errors: Any) -> None:
    old = {f"n{n}": {"image": "ledger:1", "x-sim": {"role": "member"}} for n in (1, 2, 3)}
    new = {"n1": old["n1"], "n2": old["n2"] | (RESTART if restarts else {})}

    assert plan(old, new, "--prune").rules() == errors


@pytest.mark.parametrize(("volume", "warnings"), [("rows", ["empty-volume"]), ("nfs", [])])
def test_a_second_replica_may_not_see_a_local_volume(plan: PlanChange, volume: str, warnings: Any) -> None:
    app = {"volumes": [f"{volume}:/uploads"]}

    assert plan({"app": app}, {"app": app | {"deploy": {"replicas": 2}}}, NODES).rules("warning") == warnings
