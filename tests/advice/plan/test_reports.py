"""The outputs of a plan."""

import json
import shlex
from collections.abc import Callable
from pathlib import Path

import pytest

from swarmsim.cli import app
from .conftest import POSTGRES, PlanChange, PlanFiles, write
from .test_starting_points import dump, spec

OLD = """\
services:
  web:
    image: nginx:1.26
    ports: ["80:80"]
    environment: {DB_HOST: db}
    deploy: {replicas: 2}
  db:
    image: postgres:16
    volumes: ["rows:/var/lib/postgresql/data"]
  mail: {image: "mail:1"}
  api: {image: "api:1"}
volumes:
  rows:
"""
NEW = OLD.replace("1.26", "1.27").replace("rows", "tables").replace("  mail:", "  queue:")
OUTPUTS = "--markdown plan.md --sarif plan.sarif"


def test_the_report_has_the_changes_the_findings_and_the_assumptions(
    plan_files: PlanFiles, capfd: pytest.CaptureFixture[str], golden: Callable[[str, str], None]
) -> None:
    Path("old.yml").write_text(OLD)
    Path("shop.yml").write_text(NEW)
    assert app.main(f"plan shop.yml --from old.yml --stack shop --managers 1 --workers 0 {OUTPUTS}".split()) == 1
    text = capfd.readouterr().out
    golden("plan.txt", text)
    golden("plan.md", Path("plan.md").read_text().partition("<!-- swarmsim checksum")[0])
    results = json.loads(Path("plan.sarif").read_text())["runs"][0]["results"]
    located = [(r["ruleId"], r["level"], r["locations"][0]["physicalLocation"]["region"]["startLine"]) for r in results]
    assert located == [("empty-volume", "error", 9), ("orphaned", "warning", 1)]
    assert app.main(shlex.split(text.splitlines()[-2])[2:]) == 1
    assert capfd.readouterr().out == text


def test_an_output_replaces_only_an_earlier_one_of_its_kind(plan: PlanChange) -> None:
    web = {"web": {}}
    assert [plan(web, web, OUTPUTS).code for _ in range(2)] == [0, 0]
    assert [plan(web, web, f"--markdown {path}").code for path in ("plan.sarif", "old.yml", "site.yml")] == [2, 2, 2]


@pytest.mark.parametrize("source", ["--env", "--env-file", "shell"])
@pytest.mark.parametrize("start", ["dump", "file"])
def test_no_output_has_a_value_that_could_be_secret(
    plan_files: PlanFiles, monkeypatch: pytest.MonkeyPatch, source: str, start: str
) -> None:
    def db(text: str) -> dict[str, object]:
        return POSTGRES | {
            "image": "postgres:${VALUE}",
            "environment": {"PASSWORD": text, "TOKEN": "${VALUE}"},
            "command": f"postgres --password {text}",
            "labels": {"auth": text},
            "healthcheck": {"test": f"check {text}"},
            "logging": {"driver": "json-file", "options": {"tag": text}},
            "volumes": [f"/srv/${{VALUE}}/{len(text)}:/var/lib/postgresql/data"],
            "deploy": {"labels": {"users": text}, "placement": {"constraints": ["node.labels.a != ${VALUE}"]}},
        }

    Path("vars.env").write_text("VALUE=marker-variable")
    if source == "shell":
        monkeypatch.setenv("VALUE", "marker-variable")
    variable = {"--env": "--env VALUE=marker-variable", "--env-file": "--env-file vars.env", "shell": ""}[source]
    running = {"Env": ["PASSWORD=marker-live"], "Args": ["marker-live"], "Healthcheck": {"Test": ["CMD", "marker"]}}
    origin = dump(spec("db", "postgres:16", running)) if start == "dump" else "--from old.yml"
    write("old.yml", {"db": db("marker-old")})
    planned = plan_files(f"{write('site.yml', {'db': db('marker-newer')})} {origin} {variable} {OUTPUTS} --all")
    assert "environment.PASSWORD" in planned.keys("db")
    assert "${VALUE}" in planned.text
    for output in (planned.text, *(Path(f"plan.{kind}").read_text() for kind in ("json", "md", "sarif"))):
        assert "marker" not in output


@pytest.mark.parametrize("environment", ["[PASSWORD: '${VALUE}']", "[PASSWORD: marker]", "{PASSWORD: 'marker$#1'}"])
def test_a_mistake_in_a_password_line_does_not_print_it(plan_files: PlanFiles, environment: str) -> None:
    Path("site.yml").write_text(f"services:\n  db:\n    image: db:1\n    environment: {environment}\n")
    planned = plan_files("site.yml --from site.yml --env VALUE=marker")
    assert planned.code == 2
    assert "site.yml:4" in planned.text
    assert "marker" not in planned.text


def test_variables_come_from_the_shell_unless_an_option_sets_them(
    plan: PlanChange, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TAG", "1")
    new = {"web": {"image": "web:${TAG}"}}
    assert plan({"web": {}}, new).actions["web"] == "unchanged"
    assert plan({"web": {}}, new, "--env TAG=2").actions["web"] == "replaced"
