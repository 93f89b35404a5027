"""`swarmsim survive`: which failures are tried, how they are judged, and how each result can be repeated."""

import json
import multiprocessing
import re
import shlex
from functools import partial
from pathlib import Path
from xml.etree import ElementTree

import pytest

import swarmsim
from swarmsim.advice.impact.services import deploy_error
from swarmsim.advice.survive.runs import judge, run_until_settled, try_all
from swarmsim.advice.survive.trial import Policy, Trial
from swarmsim.analysis.history import ServiceOutage
from swarmsim.analysis.history.downtime import merge_close_outages
from swarmsim.api.findings import Cause
from swarmsim.cli import app
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.stack_file import load_stack_file
from swarmsim.scenario.survival.failure_cases import KINDS, MAX_SAMPLED_NODES, cases_by_name, default_cases

STACK = """\
services:
  web:
    image: nginx:1.27
    deploy: {replicas: 3, update_config: {failure_action: rollback}}
  db:
    image: registry:5000/db@sha256:0123456789012345678901234567890123456789012345678901234567890123
    deploy: {placement: {constraints: [node.labels.disk == ssd]}}
"""


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "shop.yml").write_text(STACK)
    return "shop.yml"


def tried(scenario: Scenario, name: str, seed: int = 1) -> Trial:
    failure = cases_by_name(scenario, [name])[0]
    trial = Trial(RunSpec(scenario.file), seed, "PASS", failure=failure.name)
    judge(trial, swarmsim.run(scenario.then(failure.entries), seed), Policy())
    return trial


def test_each_kind_of_failure_is_tried_on_a_cluster_with_zones(file: str) -> None:
    nodes = {"w1": {"labels": {"zone": "a"}}, "w2..w3": {"labels": {"zone": "b"}}}
    names = [failure.name for failure in default_cases(load_stack_file(file, nodes=nodes))]

    kinds = [kind.prefix for kind in KINDS if kind.prefix not in ("clean-exit", "storage")]  # these depend on the stack
    assert list(dict.fromkeys(name.partition(":")[0] for name in names)) == kinds
    assert {"off:m1", "gone:w3", "zone:zone=a", "zone:zone=b"} <= {*names}


def test_label_that_is_not_a_location_creates_no_zone(file: str) -> None:
    nodes = {"w1": {"labels": {"disk": "ssd", "blaze": "1"}}, "w2": {"labels": {"disk": "hdd", "blaze": "2"}}}

    assert not [case for case in default_cases(load_stack_file(file, nodes=nodes)) if case.name.startswith("zone")]


def test_single_manager_has_no_leader_or_majority_cases(file: str) -> None:
    names = [failure.name for failure in default_cases(load_stack_file(file, 1, 1))]

    assert not {"leader", "majority", "cut"} & {*names}


def test_large_cluster_samples_each_kind_of_node_and_offers_the_rest_by_name(file: str) -> None:
    scenario = load_stack_file(file, 3, 60, nodes={"w60": {"labels": {"disk": "ssd"}}})

    gone = [case.name for case in default_cases(scenario) if case.name.startswith("gone")]

    assert len(gone) == MAX_SAMPLED_NODES
    assert {"gone:m1", "gone:w1", "gone:w60"} <= {*gone}
    assert cases_by_name(scenario, ["gone:w59"])[0].name == "gone:w59"


def test_unknown_failure_is_refused_with_a_suggestion(file: str) -> None:
    with pytest.raises(SwarmsimError, match="no failure `gone:w9` of this stack; did you mean `gone:w"):
        cases_by_name(load_stack_file(file), ["gone:w9"])


def test_assumed_cluster_has_a_spare_node(file: str) -> None:
    """A failure caused only by an unsuitable cluster reveals nothing about the stack."""
    assert tried(load_stack_file(file), "gone:w1").state == "PASS"


def test_a_service_that_fits_no_other_node_never_comes_back(file: str) -> None:
    trial = tried(load_stack_file(file, nodes={"w1": {"labels": {"disk": "ssd"}}}), "gone:w1")

    assert (trial.state, trial.service, trial.lowest, trial.recovered) == ("PASS", "db", 0, False)
    assert [(problem.cause, problem.severe) for problem in trial.problems] == [("one-node", True)]
    assert "scheduling constraints not satisfied on 5 nodes" in trial.why
    assert trial.why.endswith("the constraint `node.labels.disk == ssd` matches only w1, which is down")


@pytest.mark.parametrize("name", ["missing-image", "broken-image"])
def test_a_bad_image_stays_unless_the_update_rolls_back(name: str, file: str) -> None:
    """`docker service update` pauses by default, but `web` has `failure_action: rollback`."""
    trial = tried(load_stack_file(file), name)

    assert (trial.service, trial.recovered) == ("db", False)
    assert "failure_action: rollback" in trial.why


def test_stack_survives_a_plain_deploy(file: str) -> None:
    trial = tried(load_stack_file(file), "deploy")

    assert (trial.state, trial.longest_outage) == ("PASS", None)


def test_outages_separated_by_a_brief_recovery_are_merged() -> None:
    s = 1_000_000
    outages = [
        ServiceOutage(10 * s, 12 * s, True, 1, 2),
        ServiceOutage(12 * s + 200, 15 * s, True, 0, 2),
        ServiceOutage(30 * s, 31 * s, True, 1, 2),
    ]

    assert merge_close_outages(outages, 60 * s) == [
        ServiceOutage(10 * s, 15 * s, True, 0, 2),
        ServiceOutage(30 * s, 31 * s, True, 1, 2),
    ]
    assert not merge_close_outages(outages, 31 * s + 10)[-1].is_over


def test_report_names_outages_and_repeats_the_worst_run(file: str, capsys: pytest.CaptureFixture[str]) -> None:
    options = [
        "--label",
        "w1:disk=ssd",
        "--failure",
        "gone:w1",
        "--failure",
        "gone:w2",
        "--seeds",
        "1..2",
        "--jobs",
        "2",
    ]

    code = app.main(["survive", file, *options, "--fail-on", "outage", "--junit", "j.xml", "--json", "j.json"])

    out = capsys.readouterr().out
    assert code == 1
    assert re.search(r"^gone:w1 +w1 .* never +never\n    db: down forever", out, re.MULTILINE)
    assert re.search(r"FAIL: 1 error; db stays down if its node is lost · .* exit 1$", out.strip())
    again = re.search(r"again: swarmsim (run .*)", out)
    assert again is not None
    assert app.main([*shlex.split(again[1]), "--out", "", "--quiet"]) == 1
    assert "shop_db.1 is PENDING" in capsys.readouterr().out
    suite = ElementTree.parse("j.xml").getroot()
    assert [case.get("name") for case in suite][:2] == ["gone:w1, seed 1", "gone:w1, seed 2"]
    rows = json.loads(Path("j.json").read_text())["failures"]
    assert [(row["name"], row["worst"] is None) for row in rows] == [("gone:w1", True), ("gone:w2", False)]


@pytest.mark.parametrize(("within", "code"), [("60s", 0), ("1s", 1)])
def test_the_threshold_decides_the_exit_code(
    within: str, code: int, file: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert app.main(["survive", file, "--failure", "off:w1", "--seeds", "1", "--within", within]) == code
    assert capsys.readouterr().out.splitlines()[-1].startswith("FAIL" if code else "PASS")


def test_stack_that_does_not_come_up_is_reported_without_trying_failures(
    file: str, capsys: pytest.CaptureFixture[str]
) -> None:
    code = app.main(["survive", file, "--label", "w1:disk=hdd", "--seeds", "1"])

    out = capsys.readouterr().out
    assert code == 1
    assert "the stack does not come up by itself" in out
    assert "State at the end: 1 pending: no suitable node" in out


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--within", "30"], "--within: `30` has no unit; write 30s"),
        (["--seeds", "5..1"], "--seeds: `5..1` is in descending order"),
        (["--fail-on", "data,outages"], "--fail-on: `outages` is not a category; choose from outage, data"),
        (["--fix", "shop.yml"], "shop.yml: is an input of this command"),
        (["--failure", "flood"], "there is no failure `flood` of this stack"),
    ],
)
def test_invalid_option_is_reported(
    arguments: list[str], message: str, file: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert app.main(["survive", file, *arguments]) == 2
    assert message in capsys.readouterr().err


def test_rows_report_data_left_behind_and_lost_requests(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """The volume exists only on the node that runs the single task."""
    db = {"image": "db:1", "ports": ["5432:5432"], "volumes": ["data:/data"]}
    stack = {"services": {"db": db}, "volumes": {"data": {}}}
    file = tmp_path / "shop.yml"
    file.write_text(json.dumps(stack))
    out = tmp_path / "out.json"

    app.main(["survive", str(file), "--failure", "gone", "--seeds", "1", "--request", "db@10/s", "--json", str(out)])

    rows = {row["name"]: row for row in json.loads(out.read_text())["failures"]}
    ((moved, row),) = [(name, row) for name, row in rows.items() if row["left_behind"]]
    text = capsys.readouterr().out
    assert row["left_behind"] == [f"shop_db.1 on {moved.removeprefix('gone:')} (volume shop_data)"]
    assert f"    data left behind: {row['left_behind'][0]}\n" in text
    requests = row["requests"]
    assert f"    requests lost: {requests['lost']} of {requests['sent'] - requests['to_failed_nodes']};" in text
    assert row["requests"]["lost"] > max(other["requests"]["lost"] for other in rows.values() if other is not row)


def test_killed_worker_process_does_not_change_the_results(file: str) -> None:
    load = partial(load_stack_file, file)
    failures = cases_by_name(load(), ["off"])

    def rows(killed_after: int) -> list[list[Trial]]:
        """Return the rows, killing one worker process after `killed_after` runs."""

        def progress(done: int, total: int) -> None:
            if done == killed_after:
                multiprocessing.active_children()[0].kill()

        results = try_all(load, failures, [1, 2], RunSpec, Policy(), progress, 2)
        return [row.trials for row in results]

    assert rows(killed_after=2) == rows(killed_after=0)


def test_update_that_never_ends_fails(tmp_path: Path) -> None:
    """Start-first keeps the old task until the new one runs, but both need the same host port."""
    path = tmp_path / "shop.yml"
    path.write_text(
        "services: {web: {image: 'a:1', ports: [{target: 80, published: 80, mode: host}],"
        " deploy: {mode: global, update_config: {order: start-first}}}}"
    )

    trial = tried(load_stack_file(str(path)), "update")

    assert (trial.state, trial.longest_outage) == ("FAIL", None)
    assert "the old shop_web.m" in trial.stuck
    assert "waits indefinitely" in trial.stuck


def test_stack_that_cannot_be_deployed_fails(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Without any desired replicas, no service would ever count as under-replicated."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "meet.yml").write_text(
        "services: {web: {image: 'a:1', networks: [meet.me]}}\nnetworks: {meet.me: {}}\n"
    )

    assert app.main(["survive", "meet.yml"]) == 1

    text = " ".join(capsys.readouterr().out.split())
    assert "the stack cannot be deployed, so no failure was tried: failed to create network meet_meet.me" in text


def test_service_with_a_long_restart_delay_is_not_counted_as_lost(tmp_path: Path) -> None:
    """Swarm has no cron, so people use a long restart delay. Only `x-sim` declares that a container exits."""
    renew = "services: {renew: {image: 'a:1', deploy: {restart_policy: {delay: 12h}}%s}}"
    path = tmp_path / "shop.yml"

    path.write_text(renew % "")
    scenario = load_stack_file(str(path))
    trial = Trial(RunSpec(""), 1, "PASS")
    judge(trial, run_until_settled(scenario.then([{"at": "20s", "kill": "renew.1"}]), 1), Policy())
    assert (trial.state, trial.recovered, round((trial.longest_outage or 0) / 3600)) == ("PASS", True, 12)

    path.write_text(renew % ", x-sim: {run: 20s}")
    assert tried(load_stack_file(str(path)), "off:m1").state == "PASS"


@pytest.mark.parametrize(("second_port", "is_refused"), [("80:80", True), ("81:80", False)])
def test_only_an_error_of_the_first_deploy_is_a_deploy_error(second_port: str, is_refused: bool) -> None:
    services = {"a": {"image": "a", "ports": ["80:80"]}, "b": {"image": "b", "ports": [second_port]}}
    refused_later = [{"at": "20s", "demote": "m1", "refused": "last manager"}]

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, services=services, timeline=refused_later))

    assert ("already in use" in deploy_error(result)) is is_refused
    assert bool(deploy_error(result)) is is_refused


def test_replicas_that_went_down_with_one_zone_are_to_be_spread_by_its_label() -> None:
    nodes = {name: {"labels": {"zone": zone}} for name, zone in {"m1": "b", "w1": "a", "w2": "a"}.items()}
    web = {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": 2}, "x-sim": {"starts_on": ["w1", "w2"]}}
    scenario = Scenario(cluster={"managers": 1, "workers": 2, "nodes": nodes}, services={"web": web})

    trial = tried(scenario, "zone:zone=a")

    assert trial.impacts["web"].down
    assert [(problem.cause, problem.subject) for problem in trial.problems] == [(Cause.NOT_SPREAD, "zone")]
