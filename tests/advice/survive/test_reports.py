"""The summary agrees with `run`, shows what matters first, and escapes the user's text."""

import re
import shlex
import sys
import tempfile
from contextlib import chdir
from pathlib import Path
from typing import Any
from unittest.mock import Mock
from urllib.parse import unquote

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from swarmsim.advice.survive import deployment
from swarmsim.advice.survive.findings import Survey, Surveyor
from swarmsim.advice.survive.report import Report
from swarmsim.advice.survive.trial import Policy
from swarmsim.analysis.report.summary import service_lines
from swarmsim.runner.run import run as run_scenario
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.survival.failure_cases import FailureGroup, cases_by_name, default_cases
from tests.advice.survive.conftest import Survive, on, write_stack
from tests.support import nightly

ROOT = Path(__file__).parents[3]
SERVICES = st.fixed_dictionaries(
    {
        "deploy": st.fixed_dictionaries(
            {"replicas": st.integers(1, 3)},
            optional={
                "update_config": st.fixed_dictionaries(
                    {},
                    optional={"order": st.just("start-first"), "failure_action": st.just("rollback")},
                ),
                "placement": st.sampled_from(
                    [{"constraints": [f"node.{condition}"]} for condition in ("role == worker", "hostname == w1")]
                ),
            },
        )
    },
    optional={
        "healthcheck": st.just({"test": "check", "interval": "5s", "start_period": "30s"}),
        "x-sim": st.sampled_from([{"listen": "12s"}, {"stop": "15s"}, {"run": "1h"}]),
        "volumes": st.just(["store:/data"]),
    },
)


def surveyed(stack: dict[str, Any], seed: int) -> Survey:
    return Surveyor([seed], Policy(), default_cases, jobs=1).survey(RunSpec(write_stack(stack)).load)


@settings(derandomize=True, max_examples=nightly.size(2, 6), deadline=None)
@given(SERVICES, SERVICES, st.integers(1, 99))
def test_summary_figures_match_the_output_of_run(a: dict[str, Any], b: dict[str, Any], seed: int) -> None:
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        report = Report(surveyed({"a": a, "b": b}, seed), [seed])
        cells = [
            (name, *worst) for name in report.services for group in FailureGroup if (worst := report.worst(name, group))
        ]

        assert cells
        for name, impact, trial in cells:
            result = run_scenario(RunSpec("site.yml").adding(failure=trial.failure).load(), seed)
            rows = [line.text for line in service_lines(result.history.as_desired)]
            row = next((re.split(" {2,}", text) for text in rows if text.startswith(f"{name}  ")), ["-"] * 6)
            state, _, figure = str(impact).partition(" ")
            if figure == "forever":
                assert (row[5], result.history.as_desired.downtime[name].ends_down) == ("never", state == "down")
            elif state in ("down", "degraded"):
                assert row[3 if state == "down" else 4] == figure
            elif state == "unaffected":
                assert row[3:5] == ["-", "-"]


@pytest.mark.usefixtures("in_process")
@settings(
    max_examples=nightly.size(2, 8), suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow]
)
@given(SERVICES, SERVICES, st.booleans())
def test_an_unrelated_service_hides_no_finding(own: dict[str, Any], other: dict[str, Any], first: bool) -> None:
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        alone = surveyed({"own": own}, 1)
        together = surveyed({"other": other, "own": own} if first else {"own": own, "other": other}, 1)

    assert set(alone.symptoms) <= set(together.symptoms)


@pytest.mark.usefixtures("forking", "without_fixes")
def test_the_report_shows_every_error_and_names_the_findings_that_it_omits(survive: Survive) -> None:
    out = survive(Path(__file__).with_name("ten.yml"), "--workers 3")

    omitted = out.text.partition("--all adds ")[2].partition("Longest time")[0]
    assert len(out.headlines) <= 8 and len(out.data["findings"]) >= 10
    for finding in out.data["findings"]:
        assert f"error[{finding['cause']}]" in out.text or not finding["fails"]
        assert f"[{finding['cause']}]" in out.text or finding["cause"] in omitted


@pytest.mark.parametrize("seeds", nightly.first(1, ["1", "1..3"]))
def test_the_well_built_stack_has_no_findings(survive: Survive, seeds: str) -> None:
    out = survive(ROOT / "scenarios/well-built.yml", f"--seeds {seeds} --fail-on all")

    assert (out.code, out.data["findings"]) == (0, [])


def test_matrix_links_to_the_worst_run_and_escapes_text(survive: Survive) -> None:
    stack = {"db": on("node.labels.rack == a*b|c"), "web": {"deploy": {"replicas": 2}}}

    out = survive(stack, "--label w1:rack=a*b|c --label w1:X=<b>& --failure gone:w1 --html my#.html --markdown out.md")

    page, markdown = Path("my#.html").read_text(), Path("out.md").read_text()
    link = re.search(r'<td class="never"><a class="run" href="([^"]+)">down forever', page)
    assert link is not None
    assert "gone:w1" in Path(unquote(link[1])).read_text()
    assert "X=&lt;b&gt;&amp;" in page
    assert "X=<b>" not in page
    assert re.search(r'</h1>\n<p id="sentence"><b>The most serious finding:</b> db ', page)
    assert "| db ×1 | down forever |" in markdown
    assert f"`{out.findings['one-node', 'db']['again']}`" in markdown
    assert shlex.split(out.findings["one-node", "db"]["again"])[-4:] == ["--failure", "gone:w1", "--seed", "1"]


@pytest.mark.skipif(sys.platform != "linux", reason="runs branch only on Linux")
@pytest.mark.parametrize("name", ["off:m1", "reboots", "update", "deploy", "late-crash", "unhealthy"])
def test_run_forked_from_the_deployment_equals_a_full_run(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(deployment, "_can_fork", lambda: True)  # other tests may have left threads
    scenario = RunSpec(write_stack({"db": {"x-sim": {"listen": "3s"}}, "app": {"x-sim": {"needs": "db"}}})).load()
    failing = scenario.then(cases_by_name(scenario, [name])[0].entries)

    digest = deployment.CachedDeployment(scenario).run_forked(failing, 4, lambda result: result.digest)

    assert digest == run_scenario(failing, 4).digest


@pytest.mark.skipif(sys.platform != "linux", reason="runs branch only on Linux")
def test_deployment_is_shared_only_if_every_worker_would_need_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(deployment, "_can_fork", lambda: True)  # other tests may have left threads
    simulation = Mock(wraps=deployment.Simulation)
    monkeypatch.setattr(deployment, "Simulation", simulation)
    cached = deployment.CachedDeployment(RunSpec(write_stack({"web": {}})).load())
    first, second = cases_by_name(cached.scenario, ["gone:w1", "gone:w2"])
    failing = cached.with_failure(first)

    cached.share([(first, 1), (second, 1), (first, 2)], workers=2)
    shared_seeds = [call.args[1] for call in simulation.call_args_list]
    digests = [cached.run_forked(failing, seed, lambda result: result.digest) for seed in (2, 1)]

    assert shared_seeds == [1]
    assert [call.args[1] for call in simulation.call_args_list] == [1, 2]
    assert digests == [run_scenario(failing, seed).digest for seed in (2, 1)]


def test_jobs_and_services_without_replicas_are_not_reported_as_ok(survive: Survive) -> None:
    stack = {"backup": {"deploy": {"mode": "replicated-job"}}, "cron": {"deploy": {"replicas": 0}}}

    out = survive(stack, "--managers 1 --workers 0 --failure deploy")

    assert "(1 job not judged)" in out.lines[-1]
    assert "backup job not judged cron ×0 no replicas" in out.text
    assert "jobs must complete when the stack is deployed" in out.text


def test_a_job_that_never_completes_fails_and_the_last_line_says_why(survive: Survive) -> None:
    out = survive({"backup": {"deploy": {"mode": "replicated-job"}, "x-sim": {"run": "2s", "exit": 1}}})

    assert out.code == 1
    assert out.lines[-1].startswith("FAIL: the stack does not come up")


def test_suggested_command_repeats_a_failing_run(survive: Survive) -> None:
    out = survive({"app": {}}, "--managers 1 --workers 0 --failure update --failure missing-image --fail-on release")

    assert [line.partition("[")[0] for line in out.headlines] == ["error", "warning"]
    assert "--failure missing-image" in out.repeat_command


def test_a_service_that_serves_while_its_data_is_at_risk_is_not_ok(survive: Survive) -> None:
    db = {"volumes": ["store:/data"], "deploy": {"update_config": {"order": "start-first"}}}

    assert "db ×1 two writers" in survive({"db": db}, "--managers 1 --workers 0 --failure update").text
