"""`sweep --target` and `survive --mtbf` answer which design is enough, and what to change first."""

import json
import shlex
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.survive.remedy_search import RemedySearch
from swarmsim.cli import app
from swarmsim.tools.sweep.grid_results import SweepGrid
from swarmsim.tools.sweep.ranking import Ranking
from tests.support.command import Command

SITE = """
services:
  web: {image: "site/web:1", ports: ["80:8000"], environment: {DATABASE_URL: "postgresql://db:5432/site"}}
  db: {image: "postgres:16", volumes: ["data:/var/lib/postgresql/data"]}
volumes: {data: {}}
"""
KILLS = """
cluster: {managers: 1}
services: {web: {image: web, deploy: {restart_policy: {delay: 5s}}}, other: {image: other}}
duration: 10d
timeline: [{kill: web, mtbf: 2d}]
"""
DELAYS = "kills.yaml --set services.web.deploy.restart_policy.delay="
SURVIVE = "survive site.yml --managers 1 --seeds 1..5 --failure"
Capture = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("site.yml").write_text(SITE)
    Path("kills.yaml").write_text(KILLS)


def main(command: str, code: int = 0, jobs: int = 1) -> Any:
    assert app.main(shlex.split(f"{command} -j {jobs} --json out.json")) == code
    return json.loads(Path("out.json").read_text(), parse_constant=pytest.fail)


def verdicts(arguments: str, code: int = 0) -> list[tuple[str, int]]:
    report = main(f"sweep {arguments} -o ''", code)
    return [(variant["target"]["verdict"], variant["seeds"]) for variant in report["variants"]]


def test_only_undecided_variants_get_more_seeds(capsys: Capture) -> None:
    assert verdicts(f"{DELAYS}1h,3m,5s --target 99.9% --seeds 1..7") == [("misses", 4), ("undecided", 7), ("meets", 4)]

    assert capsys.readouterr().out.startswith("99.9% (8 h 45 min down a year) is met with delay=5s.")


@pytest.mark.parametrize(("options", "code"), [("1h", 1), ("3m", 1), ("1h --service other", 0)])
def test_the_exit_code_is_0_only_if_a_variant_meets_the_target(options: str, code: int) -> None:
    [(verdict, _)] = verdicts(f"{DELAYS}{options} --target 99.9% --seeds 1..4", code)

    assert (verdict == "meets") == (code == 0)


def test_the_verdicts_depend_neither_on_the_jobs_nor_on_a_log() -> None:
    sweep = f"sweep {DELAYS}5s,3m --target 99.9% -o '' --seeds"
    main(f"{sweep} 1..4 --log log")

    assert main(f"{sweep} 2..7") == main(f"{sweep} 2..7 --log log", jobs=2)


def test_a_pass_names_a_service_that_no_entry_point_is_known_to_need(capsys: Capture) -> None:
    assert verdicts(f"{DELAYS}1h --set services.other.ports=[80:80] --target 99.9%") == [("meets", 4)]

    out = capsys.readouterr().out
    assert "Also down in a year: web " in out
    assert "if requests do not need web" in out.splitlines()[-1]


def test_a_variant_that_never_starts_is_not_called_equal(capsys: Capture) -> None:
    main("sweep kills.yaml --set services.web.deploy.placement.constraints=[node.role==worker],[] --seeds 1 -o ''")

    assert capsys.readouterr().out.startswith("1 of 2 variants have no uptime")


def test_a_variant_that_loses_data_misses_the_target(capsys: Capture) -> None:
    options = "--mtbf 2d --mttr 5m --set duration=10d --managers 1 --set cluster.workers=0,2 --target 90%"

    assert verdicts(f"site.yml {options}") == [("meets", 4), ("misses", 4)]

    out = " ".join(capsys.readouterr().out.split())
    assert "counting the guess that requests need db" in out
    assert "misses: db loses data" in out


@pytest.mark.parametrize(
    ("command", "error"),
    [
        ("sweep kills.yaml --target 0.999", "write 99.9%"),
        ("sweep kills.yaml --target 100%", "write a lower limit"),
        ("sweep site.yml --target 99%", "add --mtbf 30d --mttr 1h"),
        ("survive site.yml --mtbf 30d", "--mtbf needs --mttr"),
    ],
)
def test_a_question_without_an_answer_is_refused(command: str, error: str, capsys: Capture) -> None:
    assert app.main(shlex.split(command)) == 2
    assert error in capsys.readouterr().err


def test_eight_variants_fit_on_a_screen_without_what_never_fails(capsys: Capture) -> None:
    report = main(f"sweep {DELAYS}1m,5s,2m,3m --set services.web.deploy.replicas=1,2 --seeds 1..4 -o f.svg")

    out, figure = capsys.readouterr().out, Path("f.svg").read_text()
    assert len(out.splitlines()) <= 40
    assert max(len(line) for line in out.splitlines() if not line.startswith("again:")) <= 100
    assert "but no outage seen with delay=1m and replicas=2." in " ".join(out.split())
    assert "the only replica was lost after `kill`" in figure
    assert "managers" not in out + figure
    first, second = (variant["uptime"]["web"] for variant in report["variants"][:2])
    assert second["difference"]["down_per_year"]["value"] == pytest.approx(-first["down_per_year"]["value"])


def test_the_managers_get_a_table_if_only_they_differ(capsys: Capture) -> None:
    pinned = "services.web.deploy.placement.constraints=[node.role==worker]"
    failures = "timeline=[{kill: web, mtbf: 5d}, {crash: m1, mtbf: 2d, for: 10m}]"

    main(
        f"sweep kills.yaml --set cluster.workers=1 --set '{pinned}' --set '{failures}' "
        "--set cluster.managers=1,3 --service web --seeds 1..4 -o ''"
    )

    out = " ".join(capsys.readouterr().out.split())
    assert "no difference that these seeds can prove. Downtime a year of the managers" in out
    assert "the managers: difference from the first variant" in out


def test_the_ranking_changes_no_finding_and_advises_no_change_that_loses_data() -> None:
    plain = main(f"{SURVIVE} power --workers 0")

    report = main(f"{SURVIVE} power --workers 0 --mtbf 30d --mttr 1h")

    ranking = report.pop("ranking")
    assert report | {"checksum": ""} == plain | {"checksum": ""}
    changes = {change["change"]: change for change in ranking["changes"]}
    assert changes["run 3 managers instead of 1"]["result"] == "harmful"
    first = ranking["changes"][0]
    assert (first["change"], first["result"]) == ("repair nodes in half the time", "saves")
    half = ranking["uptime"]["port 80"]["down_per_year"]["value"] / 2
    assert first["saves"]["port 80"]["down_per_year"]["value"] == pytest.approx(half, rel=0.02)


def test_a_change_with_too_many_failures_leaves_the_exit_code_alone(capsys: Capture) -> None:
    assert "ranking" not in main(f"{SURVIVE} power --workers 0 --mtbf 30m --mttr 1m")
    assert "warning: the changes were not ranked" in capsys.readouterr().out


def test_ctrl_c_reports_the_price_of_keeping_data_so_far(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    def add_seed(grid: SweepGrid, runs: Any, add: Any = SweepGrid.add_seed) -> None:
        add(grid, runs)
        raise KeyboardInterrupt

    monkeypatch.setattr(SweepGrid, "add_seed", add_seed)

    ranking = main(f"{SURVIVE} gone --workers 2 --mtbf 70d --mttr 1h --seeds 1..2 --markdown r.md", 130)["ranking"]

    assert ranking["seeds"] == [1]
    assert sum("3 managers" in change["change"] for change in ranking["changes"]) == 1
    assert "saves" not in [change["result"] for change in ranking["changes"]]  # one seed proves nothing
    assert ["db"] in [change["keeps_data"] for change in ranking["changes"]]
    for text in (capsys.readouterr().out, Path("r.md").read_text()):
        assert "Keeps the data of db" in text
        assert "Costs " in text


def test_a_variant_whose_runs_fail_misses_the_target(capsys: Capture) -> None:
    options = "--set 'expect=[{uptime: 99.99999%, service: web}]' --set 'timeline.0.mtbf=1d' --seeds 1..2"

    assert verdicts(f"kills.yaml {options} --target 90%", 1) == [("misses", 2)]
    assert "misses: 2 runs failed a check" in capsys.readouterr().out


def test_the_findings_come_before_the_ranking_begins(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    printed: list[str] = []
    monkeypatch.setattr(Ranking, "_measure", lambda *_: printed.extend(capsys.readouterr()))

    main(f"{SURVIVE} power --workers 0 --mtbf 30d --mttr 1h")

    assert "Assumptions and limits" in printed[0]
    assert "may take about" in printed[1]
    assert capsys.readouterr().out.strip().startswith("PASS")


def test_a_limit_per_node_is_ranked_for_replicas_without_a_spare_node(capsys: Capture) -> None:
    nodes = "--managers 1 --workers 2 --label w1..w2:web=yes"
    deploy = "{replicas: 2, placement: {constraints: [node.labels.web == yes]}}"
    Path("site.yml").write_text(f"services: {{web: {{image: web, ports: ['80:80'], deploy: {deploy}}}}}")

    ranking = main(f"survive site.yml {nodes} --failure power --mtbf 73d --mttr 1h --seeds 1")["ranking"]

    [limit] = [change for change in ranking["changes"] if "at most one replica" in change["change"]]
    assert limit["saves"]["port 80"]["down_per_year"]["value"] > 0
    assert "The added nodes have no labels" in capsys.readouterr().out


def test_a_change_that_ends_the_downtime_gets_no_more_seeds(monkeypatch: pytest.MonkeyPatch) -> None:
    def add_seed(grid: SweepGrid, runs: Any, add: Any = SweepGrid.add_seed) -> None:
        add(grid, runs)
        variants.append(len(runs))

    variants: list[int] = []
    monkeypatch.setattr(SweepGrid, "add_seed", add_seed)
    Path("site.yml").write_text("services: {web: {image: web, ports: ['80:80'], deploy: {replicas: 3}}}")

    ranking = main(f"{SURVIVE} power --workers 0 --mtbf 60d --mttr 1h")["ranking"]

    assert variants[-1] < variants[0]
    [managers] = [change["saves"]["port 80"] for change in ranking["changes"] if "3 managers" in change["change"]]
    whole = ranking["uptime"]["port 80"]["down_per_year"]["value"]
    assert managers["down_per_year"]["value"] == pytest.approx(whole, rel=0.02)


def test_the_ranking_does_not_test_fixes_that_concern_only_updates(
    monkeypatch: pytest.MonkeyPatch, command: Command
) -> None:
    tested: list[Any] = []
    changes: list[Any] = []
    monkeypatch.setattr(RemedySearch, "_test", lambda _, attempts: tested.extend(attempts))
    monkeypatch.setattr(Ranking, "_measure", lambda _, bench, listed, *rest: changes.extend(listed))
    Path("site.yml").write_text("services: {web: {image: web, ports: ['80:80'], deploy: {replicas: 3}}}")

    command("survive site.yml --managers 1 --workers 0 --seeds 1 -j 1 --mtbf 60d --mttr 1h")

    assert {attempt.symptom.problem.cause for attempt in tested} == {"no-healthcheck", "quorum-lost"}
    assert any(change.concerns_only_updates for change in changes)
