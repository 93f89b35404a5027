"""A fix is a tested diff: applied alone it has its printed effect, and its deploy does no harm on either shape."""

import json
import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st
from ruamel.yaml import YAML

from swarmsim.advice.survive.bench import Bench
from swarmsim.cli import app
from swarmsim.scenario.options.settings import merged
from tests.advice.survive.conftest import STATELESS, Survive, write_stack
from tests.support import nightly
from tests.support.command import Command

HOST_PORT = {"ports": [{"target": 443, "published": 443, "mode": "host"}]}
DATABASE = {"image": "postgres:16", "volumes": ["store:/var/lib/postgresql/data"]}
LIMITED = {"deploy": {"restart_policy": {"max_attempts": 3}}}
PROXY = {"image": "nginx", "ports": ["80:80"]}


def test_then_states_the_effect_of_that_diff_alone(survive: Survive) -> None:
    out = survive({"web": PROXY | LIMITED}, "--workers 3 --failure fail-tasks:w3 --failure gone --failure update")

    [fix] = out.findings["restart-policy", "web"]["fixes"]
    assert [change["change"] for change in fix["changes"]] == ["max_attempts: 0"]
    assert fix["after"].startswith("down")  # only a second replica would keep it serving


@pytest.mark.parametrize(("service", "loses_data"), [(DATABASE, True), (STATELESS, False)])
def test_a_fix_says_if_the_service_can_come_back_without_its_data(
    survive: Survive, service: Any, loses_data: bool
) -> None:
    text = " ".join(survive({"db": service}, "--managers 1 --workers 2 --failure gone:m1").text.split())

    [effect] = re.findall(r"Run 3 managers instead of 1\. Then db is back after [\d.]+ s([^.]*)\.", text)
    assert effect == (", but can be without its data" if loses_data else "")


def test_start_first_is_never_offered_for_a_host_port(survive: Survive) -> None:
    out = survive({"proxy": HOST_PORT | STATELESS}, "--managers 3 --workers 3 --failure update --all --fix fix.yml")

    assert ("stop-first", "proxy") in out.findings
    assert "start-first" not in out.text + Path("fix.yml").read_text()


@pytest.mark.parametrize(("nodes", "is_offered"), [("", False), ("--managers 3 --workers 3", True)])
def test_a_fix_that_does_harm_on_one_node_is_not_offered_if_the_user_may_have_one(
    survive: Survive, nodes: str, is_offered: bool
) -> None:
    out = survive({"proxy": HOST_PORT | STATELESS}, f"{nodes} --all")

    assert ("replicas: 2" in out.text) == is_offered


@pytest.mark.parametrize(("nodes", "is_offered"), [("", False), ("--managers 1 --workers 0", True)])
def test_a_fix_whose_deploy_can_lose_data_on_either_shape_has_no_diff(
    survive: Survive, nodes: str, is_offered: bool
) -> None:
    db = DATABASE | {"deploy": {"restart_policy": {"condition": "on-failure"}}}

    out = survive({"db": db}, f"{nodes} --failure clean-exit")

    assert ("+ condition: any" in out.text) == is_offered
    assert ("Cost: on 3 managers with 3 workers," in out.text) != is_offered


def test_the_fixes_of_a_large_stack_share_their_runs(survive: Survive, monkeypatch: pytest.MonkeyPatch) -> None:
    surveys, survey = [], Bench.survey
    monkeypatch.setattr(Bench, "survey", lambda *arguments: surveys.append(1) or survey(*arguments))

    out = survive({f"web{n}": {"image": "nginx"} for n in range(12)}, "--managers 1 --workers 0 --failure update")

    assert all(out.findings["stop-first", f"web{n}"]["fixes"][0]["removes"] for n in range(12))
    assert len(surveys) == 2  # the fix that is printed, and all the others


def test_the_short_report_tests_only_the_fixes_that_it_shows(
    command: Command, survive: Survive, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The databases need the same service, so their fixes cannot share a run. Each fix has a trade-off of its own."""
    volumes = {f"db{n}": {"volumes": [f"db{n}:/var/lib/postgresql/data"]} for n in range(8)}
    services = {
        name: DATABASE | own | {"x-sim": {"start": f"{n + 1}0s", "needs": {"api": "fail"}}}
        for n, (name, own) in enumerate(volumes.items())
    }
    stack = write_stack(services | {"api": {"deploy": {"mode": "global"}}}, volumes={name: {} for name in volumes})
    options = "--managers 1 --workers 1 --failure gone:w1"
    tested, survey = [], Bench.survey
    monkeypatch.setattr(Bench, "survey", lambda *arguments: tested.extend(arguments[1]) or survey(*arguments))

    short = command(f"survive {stack} {options} --seeds 1 --jobs 1").text
    in_short = [fix.service.removeprefix("site_") for fix in tested]
    with_all_tested = survive(stack, options).text

    assert sorted(in_short) == sorted(re.findall(r"fix for (db\d): Pin", short))
    assert (len(in_short), len(tested) - len(in_short)) == (2, 4)
    assert short.partition("FAIL:")[0] == with_all_tested.partition("FAIL:")[0]


def test_a_further_service_with_a_fix_that_is_shown_is_still_tested(command: Command, in_process: None) -> None:
    """The services need the same one, so their fixes cannot share a run."""
    keys = {"deploy": {"restart_policy": {"condition": "none"}}, "x-sim": {"needs": {"api": "fail"}}}
    services = {f"web{n}": keys | own for n, own in enumerate([{"ports": ["80"]}, {}] * 2)}
    stack = write_stack(services | {"api": {"deploy": {"mode": "global"}}})

    out = command(f"survive {stack} --managers 1 --workers 0 --failure power --seeds 1 --jobs 1")

    assert re.findall(r"fix for (web\d and web\d):", out.text) == ["web0 and web2", "web1 and web3"]


# ---- any stack ----------------------------------------------------------------------------------------------

KINDS = st.sampled_from(
    [PROXY, STATELESS, HOST_PORT | STATELESS, DATABASE, {"image": "redis:7"}, {"command": "cron"}, {}]
)
CHANGES = st.sampled_from(
    [
        LIMITED,
        {"deploy": {"restart_policy": {"condition": "on-failure"}}},
        {"deploy": {"replicas": 2}},
        {"deploy": {"update_config": {"order": "start-first"}}},
        {"deploy": {"update_config": {"failure_action": "rollback"}}},
        {"deploy": {"placement": {"constraints": ["node.role == manager"]}}},
        {"deploy": {"placement": {"max_replicas_per_node": 1}}},
        {"healthcheck": {"test": ["CMD", "true"], "interval": "10s"}},
    ]
)
SERVICES = st.lists(st.tuples(KINDS, st.lists(CHANGES, max_size=3)), min_size=1, max_size=2)


def offered_fixes(lines: list[str]) -> Iterator[tuple[str, dict[str, Any], list[str]]]:
    """Read the report as its user would. Yield each fix's text, the new side of its diff, and the command."""
    for block in "\n".join(lines).split("\n\n"):
        command = re.search(r"again: swarmsim (.*)", block)
        for fix in re.finditer(r"(?ms)^ +(?:manual )?fix\b.*?(?=^   \w|^    (?:fix|manual|advice|repeat))", block):
            body = fix[0].splitlines()
            start = next((n for n, line in enumerate(body) if re.fullmatch(r" +\w+:", line)), None)
            if start is None or command is None or "test: …" in fix[0]:  # only the user can write a health check
                continue
            margin = len(body[start]) - len(body[start].lstrip()) - 2
            diff = [line[margin:] for line in body[start:] if line[margin : margin + 2] in ("+ ", "  ")]
            keys = [line[2:] for line in diff if re.fullmatch(r"..( *)[a-z_]+:( \S.*)?", line)]
            yield " ".join(fix[0].split()), YAML(typ="safe").load("\n".join(keys)), shlex.split(command[1])


def longest_time_down(command: list[str], failures: list[str], service: str) -> float:
    """Run each failure as the finding's command would, and return the service's longest time down."""
    times = []
    for failure in failures:
        command[command.index("--failure") + 1] = failure
        app.main([*command, "--out", "", "--json", "run.json", "--force"])
        downtime = json.loads(Path("run.json").read_text())["downtime"]
        times.append(downtime[service]["longest_down"])
    return max(times)


def check_printed_effect(text: str, command: list[str], report: dict[str, Any]) -> None:
    """Require the time down that the text of a fix states. `command` is the finding's, on the stack with that fix.

    A time from a run with other fixes must lie within the times that the fix alone gives with various seeds.
    """
    claim = re.search(r"Then ([\w-]+) (?:keeps serving|is back after ([\d.]+) s)", text)
    if claim is None or "on average" in text:
        return
    service, stated = claim[1], float(claim[2] or 0)
    sentence = text[claim.start() :].partition(". ")[0]
    kind = command[command.index("--failure") + 1].partition(":")[0]
    rows = (report["one_node"] if "--managers" in command else report)["failures"]
    failures = [row["name"] for row in rows if row["name"].partition(":")[0] == kind]
    seeds = re.findall(r"with seed (\d+)", sentence) or [command[command.index("--seed") + 1]]
    if stated and "with other fixes" in sentence:
        seeds += [str(seed) for seed in range(101, 141)]

    times = []
    for seed in seeds:
        times.append(round(longest_time_down([*command, "--seed", seed], failures, service), 1))
        if min(times) <= stated <= max(times):
            return
    pytest.fail(f"the fix alone gives {times}: {text}")


@pytest.mark.parametrize(("count", "seeds", "shared"), [(2, "4..5", 0), (3, "1", 2)])
def test_a_time_that_the_command_does_not_repeat_names_its_run(
    survive: Survive, count: int, seeds: str, shared: int
) -> None:
    services = {f"web{n}": {"image": "nginx"} for n in "abc"[:count]}
    out = survive(services, f"--workers 3 --failure broken-image --seeds {seeds} --all")
    fixes = list(offered_fixes(out.lines))

    assert len(fixes) == count
    assert sum("with other fixes" in text for text, _, _ in fixes) == shared
    assert any("with seed" in text for text, _, _ in fixes) == (not shared)
    for text, diff, command in fixes:
        write_stack(merged(services, diff))
        check_printed_effect(text, command, out.data)


def errors_of_plan(services: dict[str, Any]) -> set[str]:
    app.main(["plan", write_stack(services), "--from", "old.yml", "--seeds", "1", "--jobs", "1", "--json", "plan.json"])
    findings = json.loads(Path("plan.json").read_text())["findings"]
    return {finding["message"] for finding in findings if finding["level"] == "error"}


@settings(
    max_examples=nightly.size(1, 8), suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow]
)
@given(SERVICES)
@example([(DATABASE, [{"deploy": {"replicas": 2}}])])
def test_any_offered_fix_has_its_printed_effect_and_deploys_without_a_new_error(
    survive: Survive, drawn: list[Any]
) -> None:
    services = {}
    for name, (keys, changes) in zip(("one", "two"), drawn, strict=False):
        for change in changes:
            keys = merged(keys, change)
        services[name] = keys
    out = survive(services, "--all")
    Path("site.yml").replace("old.yml")

    for text, diff, command in offered_fixes(out.lines) if out.data["comes_up"] else ():
        if errors := errors_of_plan(merged(services, diff)):
            # `plan` reports a database with two replicas at any change to it, even one that only adds a label.
            labelled = {name: {"deploy": {"labels": {"note": "x"}}} for name in diff}
            assert errors <= errors_of_plan(merged(services, labelled)), text

        write_stack(merged(services, diff))
        check_printed_effect(text, command, out.data)
