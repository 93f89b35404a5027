"""Without given nodes, `plan` and `survive` judge one node and several, and lead with the likely shape."""

import json
from pathlib import Path
from typing import Any
from xml.etree.ElementTree import fromstring

import pytest

from swarmsim.cli import app
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.workload.shapes import Shape, guess_shape
from tests.advice.plan.conftest import POSTGRES, PlanChange, on, write
from tests.advice.survive.conftest import Survive, write_stack

DATABASE = {"image": "postgres:16", "volumes": ["store:/var/lib/postgresql/data"]}
HOST_PORT = {"ports": [{"target": 443, "published": 443, "mode": "host"}]}
START_FIRST = {"update_config": {"order": "start-first"}}
PROXY = HOST_PORT | on("node.role == manager", **START_FIRST)
RESTART = {"environment": {"RELEASE": "2"}}
UPDATE = "--failure update"
ONE, SEVERAL = ["one node"], ["several nodes"]
OPTIONS = "--managers 1 --workers 0 or --managers 3 --workers 3"
FOUR, SIX = "1 manager with 3 workers", "3 managers with 3 workers"


@pytest.mark.parametrize(
    ("services", "likely", "fits_on_one"),
    [
        ({"a": {"deploy": {"replicas": 3}}, "b": {"deploy": {"mode": "global"}}}, Shape.ONE_NODE, True),
        ({"a": on("node.role == manager") | HOST_PORT, "b": on("node.labels.db == yes")}, Shape.ONE_NODE, True),
        ({"a": on("node.hostname == nas")}, Shape.SEVERAL, True),
        ({"a": on("node.labels.db == yes"), "b": on("node.labels.web == yes")}, Shape.SEVERAL, True),
        ({"a": {"volumes": ["/mnt/cephfs/a:/data"]}}, Shape.SEVERAL, True),
        ({"a": on("node.role == worker")}, Shape.SEVERAL, False),
        ({"a": on("node.role != manager")}, Shape.SEVERAL, False),
        ({"a": on("node.hostname == nas"), "b": on("node.hostname == pi")}, Shape.SEVERAL, False),
        ({"a": on("node.labels.kind == a"), "b": on("node.labels.kind == b")}, Shape.SEVERAL, False),
        ({"a": HOST_PORT | {"deploy": {"replicas": 2}}}, Shape.SEVERAL, False),
        ({"a": HOST_PORT, "b": HOST_PORT}, Shape.SEVERAL, False),
        ({"a": {"x-sim": {"starts_on": ["w1"]}}}, Shape.SEVERAL, False),
    ],
)
def test_one_node_is_assumed_unless_the_files_show_a_sign_of_several(
    survive: Survive, services: dict[str, Any], likely: Shape, fits_on_one: bool
) -> None:
    spec = RunSpec(write_stack(services))

    guess = guess_shape(spec.load(), spec.overrides)

    assert guess is not None
    assert (guess.likely, guess.one_node is not None) == (likely, fits_on_one)


@pytest.mark.parametrize(
    "options",
    [f"--workers 3 {UPDATE}", f"--label w1:a=b {UPDATE}", f"--set cluster.managers=3 {UPDATE}", "--failure gone:w1"],
)
def test_a_command_that_says_anything_about_nodes_judges_only_those(survive: Survive, options: str) -> None:
    out = survive({"db": DATABASE}, options)

    assert (out.data["shape"], out.data["one_node"], len(out.data["nodes"])) == (None, None, 6)
    assert "If you have" not in out.text and "This was found" not in out.text


# ---- folding ------------------------------------------------------------------------------------------------


def test_an_error_on_only_one_shape_is_unknown(plan: PlanChange, survive: Survive) -> None:
    planned, surveyed = plan({"db": POSTGRES}, {"db": POSTGRES | RESTART}, ""), survive({"db": DATABASE}, UPDATE)

    for out in (planned, surveyed):
        assert (out.code, out.data["state"]) == (1, "UNKNOWN")
        assert "assumed: one node, as the stack fits on one" in out.text
        assert out.data["shape"]["why"] == "the files need no more"
        assert "error[empty-volume]: db can restart on another node" in out.text
        assert "no further findings" not in out.text
    for finding in (planned.data["findings"][0], surveyed.findings["empty-volume", "db"]):
        assert (finding["holds_on"], finding["folded"]) == (SEVERAL, False)


def test_a_quiet_report_has_the_error_and_the_options_for_both_shapes(plan: PlanChange, survive: Survive) -> None:
    planned = plan({"db": POSTGRES}, {"db": POSTGRES | RESTART}, "--quiet")

    for out in (planned, survive({"db": DATABASE}, f"{UPDATE} --quiet")):
        assert all(text in out.text for text in ("error[empty-volume]", OPTIONS, "UNKNOWN: "))


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(
    ("db", "nodes", "state"),
    [
        (POSTGRES, "--managers 1 --workers 0", "PASS"),
        (POSTGRES, "--managers 3 --workers 3", "FAIL"),
        (POSTGRES | {"x-sim": {"accept": ["empty-volume"]}}, "", "PASS"),
        ({"image": "postgres:16"}, "", "FAIL"),  # on both shapes
        (POSTGRES | on("node.role == worker"), "--workers 3", "FAIL"),
        ({"image": "postgres:16"} | on("node.role == worker"), "", "FAIL"),  # on the only shape that counts
    ],
)
def test_the_verdict_is_known_if_all_shapes_that_count_agree(
    plan: PlanChange, survive: Survive, db: dict[str, Any], nodes: str, state: str
) -> None:
    planned = plan({"db": db}, {"db": db | RESTART}, nodes)
    surveyed = survive("site.yml", f"{UPDATE} {nodes}")

    assert (planned.data["state"], surveyed.data["state"]) == (state, state)


@pytest.mark.usefixtures("without_fixes")
def test_an_error_in_the_baseline_does_not_make_the_verdict_unknown(survive: Survive) -> None:
    survive({"db": DATABASE}, f"{UPDATE} --baseline known.json --update-baseline")

    assert survive({"db": DATABASE}, f"{UPDATE} --baseline known.json").data["state"] == "PASS"


def test_a_host_port_with_start_first_is_stuck_on_one_node_and_moves_on_several(plan: PlanChange) -> None:
    planned = plan({"proxy": PROXY}, {"proxy": PROXY | RESTART}, "")

    found = {finding["rule"]: finding["holds_on"] for finding in planned.data["findings"]}
    assert (planned.code, found) == (1, {"update-stuck": ONE, "port-moves": SEVERAL})
    assert f"This was found on one node and on {FOUR}, but not on {SIX}." in planned.text
    assert (planned.data["one_node"]["services"]["proxy"]["hangs"], planned.data["services"]["proxy"]["hangs"]) == (
        True,
        False,
    )


def test_with_a_sign_of_several_nodes_an_error_on_one_is_unknown_too(plan: PlanChange, survive: Survive) -> None:
    others = {"a": on("node.labels.a == yes"), "b": on("node.labels.b == yes")}

    planned = plan({"proxy": PROXY, **others}, {"proxy": PROXY | RESTART, **others}, "")
    surveyed = survive({"proxy": PROXY, **others}, UPDATE)

    for out in (planned, surveyed):
        assert (out.code, out.data["state"]) == (1, "UNKNOWN")
        assert "warning[port-moves]: proxy" in out.text
        assert "error[update-stuck]" in out.text


@pytest.mark.parametrize(
    "new",
    [
        on("node.role == worker"),
        on("node.hostname == nas"),
        {"deploy": {"replicas": 2, "placement": {"max_replicas_per_node": 1}}},
    ],
)
def test_one_node_is_named_but_does_not_count_if_the_new_version_does_not_fit(
    plan: PlanChange, new: dict[str, Any]
) -> None:
    planned = plan({"web": {}}, {"web": new}, "")

    assert (planned.code, planned.data["state"]) == (0, "PASS")
    assert "If you have one node: " in planned.text


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("options", "code"), [("--fail-on data", 1), ("--fail-on release", 0), ("--within 1m", 1)])
def test_fail_on_counts_the_findings_of_both_shapes(survive: Survive, options: str, code: int) -> None:
    out = survive({"db": DATABASE}, f"{UPDATE} {options}")

    assert (out.code, any(line.startswith("error[empty-volume]") for line in out.lines)) == (code, bool(code))


def test_a_limit_on_downtime_also_holds_on_several_nodes(plan: PlanChange) -> None:
    web = {"x-sim": {"pull": "20s"}}  # only a task on another node has to pull the image

    planned = plan({"web": web}, {"web": web | RESTART}, "--max-downtime 10s --seeds 1..3")

    assert (planned.code, planned.rules(), planned.data["findings"][0]["holds_on"]) == (1, ["downtime"], SEVERAL)


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("limit", "code"), [("5m", 0), ("5s", 1)])
def test_within_is_not_broken_by_the_loss_of_the_assumed_only_node(survive: Survive, limit: str, code: int) -> None:
    policy = {"update_config": {"failure_action": "rollback"}, "replicas": 3}

    out = survive({"web": {"deploy": policy}}, f"--within {limit}")

    assert out.code == code
    assert not any(row["name"].startswith(("off", "gone")) for row in out.data["one_node"]["failures"])


@pytest.mark.parametrize(
    ("db", "state"), [({}, "PASS"), (POSTGRES, "UNKNOWN"), (PROXY, "UNKNOWN"), ({"image": "postgres:16"}, "FAIL")]
)
def test_the_exit_code_and_every_output_agree_whichever_outputs_are_asked_for(
    plan: PlanChange, survive: Survive, db: dict[str, Any], state: str
) -> None:
    outputs = "--sarif {0}.sarif --junit {0}.xml --markdown {0}.md"
    planned = plan({"db": db}, {"db": db | RESTART}, outputs.format("plan"))
    plain = app.main(["survive", "site.yml", "--failure", "update", "--seeds", "1", "--jobs", "1"])
    surveyed = survive("site.yml", f"{UPDATE} --all {outputs.format('survive')} --html out.html")

    assert plain == surveyed.code
    assert f'<h1 class="{state}">{state}: ' in Path("out.html").read_text()
    for name, out in (("plan", planned), ("survive", surveyed)):
        sarif, junit, markdown = (Path(f"{name}.{ending}").read_text() for ending in ("sarif", "xml", "md"))
        results = json.loads(sarif)["runs"][0]["results"]
        assert (out.code, out.data["state"]) == (state != "PASS", state)
        assert f"{state}: " in out.text and markdown.startswith(f"## {state}: ")
        assert any(result["level"] == "error" for result in results) == out.code
        assert {case.get("type") for case in fromstring(junit).iter("failure")} == {state} - {"PASS"}
        assert {OPTIONS in text for text in (out.text, sarif, junit, markdown)} == {state == "UNKNOWN"}
    assert {result["ruleId"] for result in results} == {cause for cause, _ in surveyed.findings}


# ---- one manager with workers -------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("services", "is_tried"),
    [
        ({"a": on("node.role == manager")}, True),
        ({"a": on("node.role != worker"), "b": on("node.role == worker")}, True),
        ({"a": on("node.role == manager", "node.labels.a == yes"), "b": on("node.hostname == nas")}, True),
        ({"a": {}, "b": on("node.role == worker")}, False),
        ({"a": on("node.role == manager", "node.hostname == nas")}, False),
        ({"a": HOST_PORT | on("node.role == manager", replicas=2)}, False),
    ],
)
def test_one_manager_with_workers_is_tried_if_a_service_is_tied_to_managers_and_fits(
    survive: Survive, services: dict[str, Any], is_tried: bool
) -> None:
    spec = RunSpec(write_stack(services))

    guess = guess_shape(spec.load(), spec.overrides)

    assert guess is not None
    assert (guess.one_manager is not None) == is_tried


@pytest.mark.usefixtures("without_fixes")
def test_a_finding_says_on_which_nodes_it_was_found(plan: PlanChange, survive: Survive) -> None:
    db = on("node.role == manager")
    old = {"proxy": PROXY, "db": POSTGRES | db}

    planned = plan(old, {name: keys | RESTART for name, keys in old.items()}, "")
    surveyed = survive({"proxy": PROXY, "db": DATABASE | db}, UPDATE)

    by_rule = {finding["rule"]: finding for finding in planned.data["findings"]}
    for stuck in (by_rule["update-stuck"], surveyed.findings["update-stuck", "proxy"]):
        assert stuck["tried_on"] == {"one node": "error", FOUR: "error", SIX: None}
    for moves in (by_rule["empty-volume"], surveyed.findings["empty-volume", "db"]):
        assert moves["tried_on"] == {"one node": None, FOUR: None, SIX: "warning"}


def test_what_happens_only_with_one_manager_is_named_but_does_not_fail(plan: PlanChange, survive: Survive) -> None:
    others = {"web": on("node.role == worker")}

    planned = plan({"proxy": PROXY, **others}, {"proxy": PROXY | RESTART, **others}, "")
    surveyed = survive({"proxy": PROXY, **others}, f"{UPDATE} --fix fixes.yml --html out.html")

    for out in (planned, surveyed):
        assert (out.code, out.data["one_node"], len(out.data["one_manager"]["nodes"])) == (0, None, 4)
        assert "error[update-stuck]" in out.text.partition(f"If you have {FOUR}:")[2]


def test_a_finding_on_both_shapes_is_not_repeated(survive: Survive) -> None:
    out = survive(
        {"web": {"ports": ["80:80"], "deploy": {"restart_policy": {"max_attempts": 3}}}}, "--failure fail-tasks"
    )

    assert out.findings["restart-policy", "web"]["tried_on"] == {"one node": "error", SIX: "error"}
    assert out.text.count("does not come back") == 1
    assert out.data["state"] == "FAIL"


# ---- baselines ----------------------------------------------------------------------------------------------


def write_older_baseline(survive: Survive, services: dict[str, Any]) -> None:
    """Write the baseline of a version that judged only several nodes, and did not list its causes."""
    data = survive(services, f"{UPDATE} --managers 3").data
    data["findings"] = [finding for finding in data["findings"] if finding["cause"] != "split-data"]
    Path("known.json").write_text(json.dumps({k: v for k, v in data.items() if k not in ("causes", "one_node")}))


def test_a_finding_on_one_node_does_not_fail_an_older_baseline(survive: Survive) -> None:
    write_older_baseline(survive, {"proxy": PROXY})

    out = survive({"proxy": PROXY}, f"{UPDATE} --baseline known.json")

    assert out.code == 0
    assert ("update-stuck", "proxy") in out.findings
    assert "the swarm of one node was not compared" in out.text


def test_a_new_cause_does_not_fail_an_older_baseline(survive: Survive) -> None:
    services = {"db": DATABASE | {"deploy": {"mode": "global"}}, "api": {"environment": {"DB_HOST": "db"}}}
    write_older_baseline(survive, services)

    out = survive(services, f"{UPDATE} --managers 3 --baseline known.json")

    assert out.code == 0
    assert ("split-data", "db") in out.findings


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize("added", [DATABASE, {"image": "postgres:16"}])
def test_a_new_error_on_several_nodes_still_fails_an_older_baseline(survive: Survive, added: dict[str, Any]) -> None:
    write_older_baseline(survive, {"web": {}})

    assert survive({"web": {}, "db": added}, f"{UPDATE} --baseline known.json").code == 1


@pytest.mark.usefixtures("without_fixes")
def test_a_baseline_of_both_shapes_fails_only_for_what_is_new_on_one_node(survive: Survive) -> None:
    options = f"{UPDATE} --baseline known.json"
    survive({"proxy": PROXY, "db": DATABASE}, f"{options} --update-baseline")

    same = survive({"proxy": PROXY, "db": DATABASE}, options)
    second = PROXY | {"ports": [{"target": 25, "published": 25, "mode": "host"}]}
    worse = survive({"proxy": PROXY, "db": DATABASE, "mail": second}, options)

    assert (same.code, worse.code, worse.findings["update-stuck", "mail"]["baseline"]) == (0, 1, "new")


def test_run_keeps_the_default_cluster(survive: Survive) -> None:
    assert len(RunSpec(write("site.yml", {"web": {}})).load().nodes) == 6


# ---- what is said about other nodes -------------------------------------------------------------------------


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(
    ("services", "options", "where", "nodes", "is_cleared"),
    [
        ({"a": on("node.role == manager"), "b": on("node.role == worker")}, "", FOUR, (1, 3), False),
        ({"a": on("node.role == manager"), "b": on("node.role == worker")}, UPDATE, FOUR, (1, 3), True),
        ({"a": PROXY, "b": on("node.role == worker")}, UPDATE, FOUR, (1, 3), False),
        ({"a": {"volumes": ["/mnt/ceph/a:/a:ro"]}}, UPDATE, "one node", (1, 0), True),
        ({"a": {}}, UPDATE, SIX, (3, 3), True),
        ({"a": DATABASE}, UPDATE, SIX, (3, 3), False),
    ],
)
def test_what_is_said_about_other_nodes_agrees_with_a_run_on_them(
    survive: Survive, services: dict[str, Any], options: str, where: str, nodes: tuple[int, int], is_cleared: bool
) -> None:
    given = "--managers {} --workers {}".format(*nodes)

    said = survive(services, f"{options} --markdown out.md")
    actual = survive(services, f"{options} {given}")

    for text in (said.text, Path("out.md").read_text()):
        assert (f"{where}: no further findings" in text) is is_cleared
    if is_cleared:
        assert actual.code == 0
        assert actual.findings.keys() <= said.findings.keys()
    else:
        assert actual.code == 1
        assert f"error if you have {where}" in said.text or given in said.text
    for key, finding in said.findings.items():
        if where in finding["tried_on"]:
            assert (key in actual.findings) is (finding["tried_on"][where] is not None), key
