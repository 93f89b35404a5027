"""`swarmsim explore` generates scenarios and reports those from which the swarm does not recover."""

import re
from pathlib import Path

import pytest

import swarmsim
from swarmsim.analysis.checks.outcome import Finding, Judgement
from swarmsim.analysis.checks.violation import violation
from swarmsim.cli import app
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.tools.explore.generators.objects import ObjectGenerator
from swarmsim.tools.explore.search import ROTATION, GeneratedRun, Turn, scenario_for_seed, search
from swarmsim.trace.events import ContainerStarted

#: A server forgets what it acknowledged, so any restart of a manager causes a violation.
FORGETFUL = swarmsim.Scenario(cluster={"managers": 3, "workers": 1}, without=["persist-log"])
SEEDS = range(1, 13)


def search_forgetful(*args: object, **settings: object) -> list[GeneratedRun]:
    return list(search(FORGETFUL, *args, **settings))  # type: ignore[arg-type]


@pytest.fixture(scope="module")
def runs() -> list[GeneratedRun]:
    runs = search_forgetful(SEEDS, 1)
    assert 0 < sum(bool(find.reasons) for find in runs) < len(SEEDS)
    return runs


@pytest.mark.slow
def test_results_do_not_depend_on_the_number_of_processes(runs: list[GeneratedRun]) -> None:
    assert [find.seed for find in runs] == list(SEEDS)
    assert search_forgetful(SEEDS, 3) == runs


@pytest.mark.slow
def test_interrupted_search_resumes_with_the_same_results(runs: list[GeneratedRun], tmp_path: Path) -> None:
    log = tmp_path / "explore.jsonl"
    search_forgetful(range(1, 8), 2, str(log))
    log.write_text(log.read_text()[:-20])  # the last line was being written

    assert search_forgetful(SEEDS, 2, str(log)) == runs
    assert len(log.read_text().splitlines()) == 1 + len(SEEDS)


def test_failures_are_grouped_by_their_kind_and_not_by_their_text() -> None:
    def find(kind: str, text: str, **where: object) -> GeneratedRun:
        return GeneratedRun.of_judgement("a.yaml", 1, Judgement.of([Finding.violation(violation(kind, text, **where))]))

    first = find("restart-too-soon", "web.1 was restarted", service="web", slot=1, node="w1")
    same_kind = find("restart-too-soon", "other words about the database", service="database", slot=2, node="nas")
    other = find("restart-overlaps", "web.1 was restarted", service="web", slot=1, node="w1")

    assert first.cause == same_kind.cause != other.cause


def test_a_log_of_another_scenario_is_refused(tmp_path: Path) -> None:
    log = str(tmp_path / "explore.jsonl")
    search_forgetful([1], 1, log)

    with pytest.raises(SwarmsimError, match="was written for another scenario"):
        list(search(None, [1], 1, log))


@pytest.mark.parametrize("swarm", ["none", {"ready": False, "cert_expiry": "1h"}])
def test_scenario_that_initializes_its_swarm_is_explored_with_a_ready_one(swarm: object) -> None:
    base = swarmsim.Scenario(cluster={"managers": 1, "swarm": swarm}, timeline=[{"at": "1s", "init_swarm": "m1"}])

    assert swarmsim.Scenario.from_data(scenario_for_seed(3, base), base.file).cluster.swarm.ready


@pytest.mark.slow
def test_failure_is_written_as_a_small_scenario_that_fails(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "neutral.yaml"
    file.write_text("cluster: {managers: 5, workers: 3}\nservices: {web: {image: nginx}}\nwithout: [persist-log]\n")

    code = app.main(["explore", str(file), "--first", "--out", str(tmp_path / "out")])

    output = capsys.readouterr().out
    (path,) = (tmp_path / "out").iterdir()
    small = swarmsim.load(str(path))
    assert code == 1
    assert f"swarmsim run {path}" in output
    assert len(small.timeline) <= 3
    assert len(small.hosts) <= 5
    assert swarmsim.run(small).state == "FAIL"


def test_invariant_violation_is_saved_as_a_regression_that_fails_until_fixed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    assert app.main(["explore", "--without", "restart-delay", "--first"]) == 1
    (path,) = Path("out").iterdir()

    assert app.main(["shrink", str(path), "--regression"]) == 0

    capsys.readouterr()
    assert app.main(["test", "scenarios/regressions"]) == 1
    assert "though its restart delay is" in capsys.readouterr().out
    assert app.main(["run", f"scenarios/regressions/{path.name}", "--with", "restart-delay", "--quiet"]) == 0


def test_invariant_checks_ignore_refused_commands_but_not_expectations() -> None:
    refused = swarmsim.Scenario(cluster={"managers": 1}, timeline=[{"at": "1s", "demote": "m1"}])

    assert not swarmsim.run(refused).passed
    assert swarmsim.run(refused.but(checks="invariants")).passed
    assert not swarmsim.run(refused.but(checks="invariants", expect=[{"leader_changes": 1}])).passed


@pytest.mark.parametrize("checks", ["every", ["invariants"], {"leader": "any"}])
def test_unknown_checks_are_refused_with_the_valid_choices(checks: object) -> None:
    with pytest.raises(SwarmsimError, match="write standard, invariants, compare"):
        swarmsim.Scenario(cluster={"managers": 1}, checks=checks)


@pytest.mark.slow
def test_unmodified_swarm_has_no_violations(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["explore", "--seeds", "1..10"]) == 0
    assert "PASS: no violation in 10 generated scenarios" in capsys.readouterr().out


def test_missing_component_is_a_user_error(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["explore", "--with-component", "no_such_module:Mine"]) == app.EXIT_USER_ERROR
    assert capsys.readouterr().err.startswith("--with-component: there is no module `no_such_module`")


def test_failures_are_also_found_in_a_stack_file(tmp_path: Path) -> None:
    stack = tmp_path / "shop.yml"
    stack.write_text("services: {web: {image: nginx}}", encoding="utf-8")
    base = RunSpec(str(stack)).load().but(without=["persist-log"])

    assert any(find.reasons for find in search(base, SEEDS, 2))


def test_service_named_probe_is_refused() -> None:
    base = swarmsim.Scenario(cluster={"managers": 1}, services={"probe": {"image": "nginx"}})

    with pytest.raises(
        SwarmsimError, match="`explore` creates its own service `probe` at the end of each run; rename yours"
    ):
        list(search(base, [1], 1))


def test_violation_that_ends_a_run_has_a_readable_message() -> None:
    lines = next(find.reasons for find in search(FORGETFUL, SEEDS, 1) if find.reasons)

    assert re.match(r"raft safety: committed is durable: m\d had applied index \d+ .* s \(event \d+\)$", lines[0])


@pytest.mark.parametrize("seed", [8, 9])
def test_generated_services_do_not_replace_those_of_the_file(seed: int) -> None:
    own = {"image": "mine:1"}

    assert scenario_for_seed(seed, FORGETFUL.but(services={"extra1": own}))["services"]["extra1"] == own


def test_budget_can_allow_only_network_steps() -> None:
    timeline = scenario_for_seed(1, FORGETFUL.but(budget={"only": ["remove_network"]}))["timeline"]

    assert timeline
    assert all("remove_network" in entry for entry in timeline)


ON_A_VOLUME = Path(__file__).parents[3] / "scenarios" / "situations" / "cluster-volume.yaml"
OBJECT_SEEDS = range(ROTATION.index(Turn(ObjectGenerator)), 200, len(ROTATION))


@pytest.mark.parametrize("seed", [1, 3, 8, 9])
def test_a_service_of_the_file_runs_on_its_cluster_volume(seed: int) -> None:
    result = swarmsim.run(swarmsim.Scenario.from_data(scenario_for_seed(seed, swarmsim.load(ON_A_VOLUME)), "drawn"))

    assert "db" in {r.event.service for r in result.trace.of(ContainerStarted)}


def test_cluster_volumes_of_the_file_are_changed_and_removed() -> None:
    base = swarmsim.load(ON_A_VOLUME)
    entries = [entry for seed in OBJECT_SEEDS for entry in scenario_for_seed(seed, base)["timeline"]]

    assert {key for entry in entries for key in entry if entry[key] == "data"} >= {"update_volume", "remove_volume"}


def test_stack_without_services_gets_no_service_commands(tmp_path: Path) -> None:
    (tmp_path / "stack.yml").write_text("services: {}\nnetworks: {net: {}}\n")
    (tmp_path / "base.yaml").write_text("cluster: {managers: 1}\nstack: stack.yml\n")

    assert not [find for find in search(swarmsim.load(tmp_path / "base.yaml"), OBJECT_SEEDS, 1) if find.reasons]


@pytest.mark.slow
def test_failing_seed_is_printed_before_shrinking_and_kept_on_interrupt(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    command = "swarmsim explore --without persist-log --strict --seeds 2"

    def interrupt(*_: object) -> None:
        assert capsys.readouterr().out.splitlines()[0].endswith(f"again: {command}")
        raise KeyboardInterrupt

    monkeypatch.setattr("swarmsim.tools.explore.smallest.smallest_failure", interrupt)

    assert app.main([*command.split()[1:], "--out", str(tmp_path)]) == 130
    assert re.fullmatch(f"seed 2: raft safety: .*\n  again: {command}\n", capsys.readouterr().out)


def test_a_search_that_passes_names_the_reason_of_each_run_that_did_not_recover(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert app.main(["explore", "--seeds", "9", "--jobs", "1", "--out", str(tmp_path)]) == 0

    assert "no-suitable-node, first with seed 9" in capsys.readouterr().out
