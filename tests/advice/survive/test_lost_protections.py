"""With a baseline, `survive` fails only for what is new or worse."""

import json
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.findings import markdown, text
from swarmsim.advice.findings.finding import Finding, Level
from swarmsim.advice.survive.baseline import read_baseline
from tests.advice.survive.conftest import STATELESS, Survive, findings_of, write_stack
from tests.support.command import Command

pytestmark = pytest.mark.usefixtures("without_fixes")

SMALL = "--managers 1 --workers 0 --baseline known.json"
SINGLETON = {"x-sim": {"role": "singleton"}}


def web(**deploy: Any) -> dict[str, Any]:
    return {"web": {"image": "nginx:1.27", "ports": ["80:80"], "deploy": deploy}}


def forget_options() -> None:
    """Make the baseline one of 0.11.0, which did not record `--fail-on`."""
    data = json.loads(Path("known.json").read_text())
    del data["fail_on"], data["protections"]
    Path("known.json").write_text(json.dumps(data))


@pytest.mark.parametrize("quiet", ["", "--quiet"])
def test_against_an_older_baseline_a_new_note_is_shown_but_fails_only_with_fail_on(
    quiet: str, survive: Survive
) -> None:
    update = {"order": "start-first", "monitor": "90s"}
    survive(web(update_config=update | {"failure_action": "rollback"}), f"{SMALL} --update-baseline")
    forget_options()

    out = survive(web(update_config=update), f"{SMALL} {quiet} --markdown out.md")
    strict = survive("site.yml", f"{SMALL} --fail-on all")

    assert (out.code, strict.code) == (0, 1)
    assert [line.partition(":")[0] for line in out.headlines] == ["note[no-rollback]"]
    assert "1 changed" in out.lines[-1] and "new or worse" not in out.text
    assert "new or worse" in strict.lines[-1]
    assert "1 changed" in Path("out.md").read_text()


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
    survive({"beat": SINGLETON}, f"{SMALL} --update-baseline")
    if is_older:
        forget_options()

    out = survive("site.yml", f"{SMALL} --fail-on all")

    assert (out.code, {finding["baseline"] for finding in out.findings.values()}) == (0, {"unchanged"})
    assert "new or worse" not in out.lines[-1]


def test_an_outage_that_an_older_baseline_lacks_fails_with_fail_on_all(survive: Survive) -> None:
    options = f"{SMALL} --failure update"
    survive(
        {"beat": SINGLETON | {"deploy": {"update_config": {"order": "start-first"}}}}, f"{options} --update-baseline"
    )
    forget_options()

    out = survive({"beat": SINGLETON}, f"{options} --fail-on all")

    assert (out.code, out.findings["stop-first", "beat"]["baseline"]) == (1, "new")


def test_a_crash_loop_is_worse_than_the_short_outage_of_an_older_baseline(survive: Survive) -> None:
    options = f"{SMALL} --failure late-crash"
    survive(web(update_config={"failure_action": "rollback", "monitor": "90s"}), f"{options} --update-baseline")
    forget_options()

    out = survive(web(update_config={"failure_action": "rollback"}), f"{options} --fail-on all")

    assert (out.code, out.findings["short-monitor", "web"]["baseline"]) == (1, "new")


@pytest.mark.usefixtures("in_process")
@pytest.mark.parametrize("first", ["", "--fail-on all"])
def test_fail_on_all_repeats_the_runs_of_the_baseline(first: str, command: Command) -> None:
    start = f"survive {write_stack({'app': {}})} {SMALL} --jobs 1"
    command(f"{start} {first} --update-baseline --junit before.xml")

    code, _, _ = command(f"{start} --fail-on all --junit after.xml")

    before, after = (Path(f"{name}.xml").read_text().count("<testcase") for name in ("before", "after"))
    assert (code, after) == (0, before)


def damage(worst: str, **back_after: float) -> Any:
    """Return what a baseline says of a finding that these failure cases show."""
    rows = [
        {"name": name, "loses_leader": name in ("leader", "cut"), "services": {"web": {"back_after": time, "seed": 1}}}
        for name, time in back_after.items()
    ]
    symptom = {"service": "web", "failure": worst, "failures": list(back_after), "fails": False}
    findings = [{"cause": "one-replica", "category": "outage", "services": [symptom]}]
    Path("written.json").write_text(json.dumps({"seeds": [1], "failures": rows, "findings": findings}))
    baseline = read_baseline("written.json")
    assert baseline is not None
    return baseline.damages["one-replica", "web"]


@pytest.mark.parametrize(
    ("worst", "time", "is_worse"), [("reboots", 45, False), ("reboots", 60, True), ("oom", 45, True)]
)
def test_a_time_is_compared_with_that_of_the_same_kind_of_failure(
    worst: str, time: float, is_worse: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)

    assert damage(worst, **{worst: time}).is_worse_than(damage("oom", oom=27, reboots=44)) is is_worse


@pytest.mark.parametrize(
    ("old", "new", "is_worse"),
    [
        ({"off": 18, "oom": 6}, {"leader": 47, "oom": 6}, False),
        ({"off": 18, "oom": 6}, {"leader": 67, "oom": 26}, True),
        ({"leader": 47, "off": 18}, {"off": 38}, True),
        ({"leader": 47, "off": 18}, {"leader": 67}, True),
        ({"leader": 47}, {"cut": 67}, True),
    ],
)
def test_an_outage_with_the_loss_of_the_leader_is_compared_only_with_its_like(
    old: dict[str, float], new: dict[str, float], is_worse: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)

    assert damage(next(iter(new)), **new).is_worse_than(damage(next(iter(old)), **old)) is is_worse


@pytest.mark.slow
def test_a_slower_restart_fails_wherever_the_seeds_place_the_service(survive: Survive) -> None:
    options = "--managers 3 --workers 2 --baseline known.json"
    others = {"api": {"image": "api:1", "deploy": {"replicas": 2}}, **web(replicas=2)}
    survive(others | {"worker": {"image": "worker:1"}}, f"{options} --update-baseline")

    slower = {"worker": {"image": "worker:1", "deploy": {"restart_policy": {"delay": "20s"}}}}

    assert (survive("site.yml", options).code, survive(others | slower, options).code) == (0, 1)


def test_more_replicas_do_not_make_a_known_crash_loop_worse(survive: Survive) -> None:
    options = f"{SMALL} --failure late-crash --fail-on all"
    survive(web(replicas=2, update_config={"failure_action": "rollback"}), f"{options} --update-baseline")

    out = survive(web(replicas=5, update_config={"failure_action": "rollback"}), options)

    assert (out.code, out.findings["short-monitor", "web"]["baseline"]) == (0, "unchanged")


def test_a_json_report_is_as_strict_a_baseline_as_one_that_was_written_for_it(survive: Survive) -> None:
    options = "--managers 3 --workers 2 --failure broken-image --fail-on all"
    app = {"x-sim": {"role": "stateless"}, "deploy": {"replicas": 2}}
    Path("known.json").write_text(json.dumps(survive({"app": app, "db": {}}, options).data))

    app["x-sim"] |= {"needs": {"db": "fail"}}
    out = survive({"app": app, "db": {}}, f"{options} --baseline known.json")

    assert out.findings["dependency", "app"]["baseline"] == "new"


def test_a_note_that_is_new_only_on_the_second_shape_is_shown(survive: Survive) -> None:
    options = "--baseline known.json"
    survive(web(), f"{options} --update-baseline")
    data = json.loads(Path("known.json").read_text())
    data["findings"] = [each for each in data["findings"] if each["cause"] != "no-rollback"]  # on several nodes
    data["failures"] = [each for each in data["failures"] if "image" not in each["name"]]
    Path("known.json").write_text(json.dumps(data))

    out = survive("site.yml", options)

    assert findings_of(out.data["one_node"])["no-rollback", "web"]["baseline"] == "unchanged"
    assert "1 new or worse" in out.lines[-1]


def test_a_finding_about_a_whole_service_points_to_its_file_and_not_to_the_override(survive: Survive) -> None:
    Path("fixes.yml").write_text("services:\n  app:\n    deploy: {replicas: 2}\n")

    out = survive({"app": STATELESS}, "-c fixes.yml --managers 1 --workers 0 --failure unhealthy --all")

    assert ("no-healthcheck", "app") in out.findings
    assert "--> site.yml:" in out.text and "--> fixes.yml:" not in out.text
