"""With a baseline, `survive` shows what is new or worse, and `--fail-on all` fails only for that."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.findings import markdown, text
from swarmsim.advice.findings.finding import Finding, Level
from tests.advice.survive.conftest import Survive, write_stack
from tests.support.command import Command

pytestmark = pytest.mark.usefixtures("without_fixes")

SMALL = "--managers 1 --workers 0 --baseline known.json"
SINGLETON = {"x-sim": {"role": "singleton"}}


def web(**deploy: Any) -> dict[str, Any]:
    return {"web": {"image": "nginx:1.27", "ports": ["80:80"], "deploy": deploy}}


def forget_options() -> None:
    """Make the baseline one of 0.11.0, which did not record `--fail-on`."""
    data = json.loads(Path("known.json").read_text())
    for row in data["failures"]:
        del row["fail_on"]
    Path("known.json").write_text(json.dumps(data))


@pytest.mark.parametrize("quiet", ["", "--quiet"])
def test_a_new_note_is_shown_and_counted_but_fails_only_with_fail_on(quiet: str, survive: Survive) -> None:
    update = {"order": "start-first", "monitor": "90s"}
    survive(web(update_config=update | {"failure_action": "rollback"}), SMALL)

    out = survive(web(update_config=update), f"{SMALL} {quiet} --markdown out.md")
    strict = survive("site.yml", f"{SMALL} --fail-on all")

    assert (out.code, strict.code) == (0, 1)
    assert [line.partition(":")[0] for line in out.headlines] == ["note[no-rollback]"]
    assert "1 new or worse" in out.lines[-1] and "--fail-on all" in out.lines[-1]
    assert "new or worse" in strict.lines[-1] and "--fail-on" not in strict.lines[-1]
    assert "1 new or worse" in Path("out.md").read_text()


@pytest.mark.parametrize("state", ["new", "worse", "unchanged"])
@pytest.mark.parametrize("level", ["warning", "note"])
def test_no_limit_and_no_other_shape_hides_what_is_new_or_worse(level: Level, state: str) -> None:
    findings = [Finding(level, "rule", f"web{i} fails", baseline=state, tried_on=(("small", level),)) for i in range(9)]
    reports = (
        text.lines(findings),
        text.lines(findings, brief=True),
        text.folded_lines(["small"], findings),
        markdown.lines(findings),
    )

    for lines in reports:
        assert ("web8 fails" in "\n".join(lines).partition("<details>")[0]) == (state != "unchanged")


@pytest.mark.parametrize("is_older", [False, True])
def test_fail_on_all_passes_an_unchanged_stack_against_a_baseline_without_it(is_older: bool, survive: Survive) -> None:
    """The option brings out `short-monitor`, `stop-first` of a singleton, and `no-manager` on the only node."""
    survive({"beat": SINGLETON}, SMALL)
    if is_older:
        forget_options()

    out = survive("site.yml", f"{SMALL} --fail-on all")

    assert (out.code, {finding["baseline"] for finding in out.findings.values()}) == (0, {"unchanged"})
    assert "new or worse" not in out.lines[-1]


def test_an_outage_that_an_older_baseline_lacks_fails_with_fail_on_all(survive: Survive) -> None:
    options = f"{SMALL} --failure update"
    survive({"beat": SINGLETON | {"deploy": {"update_config": {"order": "start-first"}}}}, options)
    forget_options()

    out = survive({"beat": SINGLETON}, f"{options} --fail-on all")

    assert (out.code, out.findings["stop-first", "beat"]["baseline"]) == (1, "new")


def test_a_crash_loop_is_worse_than_the_short_outage_of_an_older_baseline(survive: Survive) -> None:
    options = f"{SMALL} --failure late-crash"
    survive(web(update_config={"failure_action": "rollback", "monitor": "90s"}), options)
    forget_options()

    out = survive(web(update_config={"failure_action": "rollback"}), f"{options} --fail-on all")

    assert (out.code, out.findings["short-monitor", "web"]["baseline"]) == (1, "new")


@pytest.mark.usefixtures("in_process")
@pytest.mark.parametrize("first", ["", "--fail-on all"])
def test_fail_on_all_repeats_the_runs_of_the_baseline(first: str, command: Command) -> None:
    start = f"survive {write_stack({'app': {}})} {SMALL} --jobs 1"
    command(f"{start} {first} --junit before.xml")

    code, _, _ = command(f"{start} --fail-on all --junit after.xml")

    before, after = (Path(f"{name}.xml").read_text().count("<testcase") for name in ("before", "after"))
    assert (code, after) == (0, before)
