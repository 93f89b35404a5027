"""`--baseline`, `--sarif`, and the report of a large stack."""

import json
from pathlib import Path
from typing import Any

import pytest

from swarmsim.cli import app
from tests.advice.survive.conftest import Survive, on, write_stack
from tests.support.command import Command

OPTIONS = "--managers 1 --workers 2 --failure gone:w1 --fail-on outage --baseline known.json"
TIED = on("node.hostname == w1")


@pytest.mark.parametrize(
    ("later", "code", "states"),
    [
        ({}, 0, {"unchanged"}),
        ({"mail": TIED}, 1, {"unchanged", "new"}),
        ({"app": {"deploy": {"replicas": 3}}}, 0, set()),
    ],
)
def test_with_a_baseline_only_new_findings_fail(
    later: dict[str, Any], code: int, states: set[str], survive: Survive
) -> None:
    assert survive({"app": TIED}, f"{OPTIONS} --update-baseline").code == 0
    recorded = Path("known.json").read_text()

    out = survive({"app": TIED, **later}, f"{OPTIONS} --junit out.xml")

    assert out.code == code
    assert {finding["baseline"] for finding in out.findings.values()} <= states
    assert ("<failure" in Path("out.xml").read_text()) == bool(code)
    assert Path("known.json").read_text() == recorded


def test_a_finding_that_got_worse_fails_until_the_baseline_is_updated(survive: Survive) -> None:
    options = "--managers 1 --workers 1 --failure missing-image --fail-on release --baseline known.json"
    survive({"app": {"deploy": {"replicas": 2}}}, f"{options} --update-baseline")

    worse = survive({"app": {}}, options)
    survive("site.yml", f"{options} --update-baseline")

    assert (worse.code, worse.findings["no-rollback", "app"]["baseline"]) == (1, "worse")
    assert survive("site.yml", options).code == 0


def test_a_stack_that_does_not_come_up_does_not_replace_the_baseline(survive: Survive) -> None:
    options = "--managers 1 --workers 0 --failure update --baseline known.json"
    survive({"app": {}}, f"{options} --update-baseline")
    recorded = Path("known.json").read_text()

    out = survive({"app": on("node.id == 2ivku8v2gvtg4")}, f"{options} --update-baseline")

    assert "known.json was not updated" in out.text
    assert Path("known.json").read_text() == recorded


def test_an_update_names_the_failure_cases_that_the_baseline_loses(survive: Survive) -> None:
    options = "--managers 1 --workers 0 --failure update --baseline known.json --update-baseline"
    survive({"app": {}}, f"{options} --failure power")

    assert "this run did not try: power" in survive({"app": {}}, options).text
    assert "did not try" not in survive({"app": {}}, options).text


def test_a_baseline_leaves_the_new_image_of_a_store_to_plan(survive: Survive) -> None:
    options = "--managers 1 --workers 0 --failure update --baseline known.json"
    db = {"image": "mysql:5.7", "volumes": ["/srv/db:/var/lib/mysql"]}
    survive({"db": db}, f"{options} --update-baseline")

    assert "check the upgrade" not in survive({"db": db}, options).text
    assert "check the upgrade" in survive({"db": db | {"image": "mysql:8.4"}}, options).text


def test_a_baseline_does_not_excuse_a_stack_that_does_not_come_up(survive: Survive) -> None:
    stack = {"app": on("node.id == 2ivku8v2gvtg4")}

    assert [survive(stack, f"{OPTIONS} {more}").code for more in ("--update-baseline", "")] == [1, 1]


@pytest.mark.parametrize("exists", [False, True], ids=["missing", "empty"])
def test_only_update_baseline_creates_a_baseline(exists: bool, command: Command) -> None:
    if exists:
        Path("known.json").touch()

    code, out, err = command(f"survive {write_stack({'app': {}})} {OPTIONS}")

    assert (code, out, "--update-baseline" in err) == (2, "", True)
    assert [path.read_text() for path in Path().glob("known.json")] == [""] * exists


@pytest.mark.parametrize("text", ["services: {}", "[1]", '{"seconds short": {}}', '{"failures": [], "findings": [3]}'])
def test_other_file_is_not_mistaken_for_a_baseline(
    text: str, survive: Survive, capfd: pytest.CaptureFixture[str]
) -> None:
    Path("mine").write_text(text)

    assert app.main(["survive", write_stack({"app": {}}), "--baseline", "mine", "--update-baseline"]) == 2
    assert "name a file that `survive --baseline`" in capfd.readouterr().err
    assert Path("mine").read_text() == text


def test_sarif_puts_a_finding_on_the_line_to_change(survive: Survive) -> None:
    lines = ["services:", "  db:", "    image: db:1", "    deploy:", "      placement:", "        constraints:"]
    Path("my stack.yml").write_text("\n".join([*lines, "          - node.hostname == w1"]))

    for _ in range(2):  # the second run replaces the file
        survive("my stack.yml", "--stack shop --managers 1 --workers 1 --failure gone:w1 --sarif out.sarif")

    (run,) = json.loads(Path("out.sarif").read_text())["runs"]
    (result,) = run["results"]
    assert (result["ruleId"], result["level"]) == (run["tool"]["driver"]["rules"][0]["id"], "warning")
    region = {"startLine": 6, "startColumn": 1, "endLine": 6, "endColumn": 2}
    where = {"artifactLocation": {"uri": "my%20stack.yml"}, "region": region}
    assert result["locations"] == [{"physicalLocation": where}]


@pytest.mark.usefixtures("without_fixes")
def test_services_with_the_same_finding_share_one_block(survive: Survive) -> None:
    kinds = [{}, {"deploy": {"replicas": 2}}, {"image": "postgres", "volumes": ["/data"]}, {"command": "cron"}]
    stack = {f"service-{i}": kinds[i % 4] for i in range(16)}

    out = survive(stack, "--managers 1 --workers 2 --failure gone:w1 --failure broken-image --failure unhealthy")

    assert len(out.findings) > 30 and len(out.headlines) <= 10
    assert "the worst 10 of 16 services" in out.text


def test_services_that_share_a_line_are_one_sarif_result(survive: Survive) -> None:
    Path("a.yml").write_text("x-app: &app {image: app, deploy: {replicas: 1}}\nservices: {web: *app, api: *app}\n")

    survive("a.yml", "--managers 1 --workers 2 --failure update --sarif out.sarif")

    (run,) = json.loads(Path("out.sarif").read_text())["runs"]
    rules = run["tool"]["driver"]["rules"]
    assert [result["ruleId"] for result in run["results"]] == [rule["id"] for rule in rules] != []
    assert all(name in result["message"]["text"] for result in run["results"] for name in ("web", "api"))
    assert all(rule["fullDescription"]["text"] and rule["help"]["text"] for rule in rules)


@pytest.mark.usefixtures("without_fixes")
def test_a_note_stays_a_note_in_sarif(survive: Survive) -> None:
    out = survive({"worker": {}}, "--managers 1 --workers 0 --all --sarif out.sarif")

    (run,) = json.loads(Path("out.sarif").read_text())["runs"]
    levels = sorted(result["level"] for result in run["results"])
    assert "note" in levels
    assert levels == sorted(line.partition("[")[0] for line in out.headlines)


def test_sarif_puts_a_lost_protection_on_its_setting(survive: Survive) -> None:
    options = "--managers 1 --workers 0 --failure deploy --baseline known.json"
    survive({"app": {"deploy": {"replicas": 2}}}, f"{options} --update-baseline")

    survive({"app": {"deploy": {"replicas": 1}}}, f"{options} --sarif out.sarif")

    (result,) = json.loads(Path("out.sarif").read_text())["runs"][0]["results"]
    line = result["locations"][0]["physicalLocation"]["region"]["startLine"]
    assert result["ruleId"] == "protection-lost"
    assert "replicas" in Path("site.yml").read_text().splitlines()[line - 1]
