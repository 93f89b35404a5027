"""An uptime covers what the application's users see, or says what it leaves out."""

import json
import re
from pathlib import Path

import pytest

import swarmsim
from swarmsim.analysis.report.page import full_lines, report_lines
from tests.advice.survive.conftest import skip_fixes
from tests.support.command import Command
from .stacks import CLUSTERED, ETCD, ON_WORKERS, PORT, POSTGRES, PROXIED, SITE, Data, crash, keys_of, on, run

ALL, WEB = [{"uptime": "99%"}], [{"service": "web", "uptime": "99%"}]
MOVING = POSTGRES | {"deploy": ON_WORKERS}
MOVE = crash("node running db.1")
ONE_PER_WORKER = {"replicas": 3, "placement": ON_WORKERS["placement"] | {"max_replicas_per_node": 1}}
NO_ROUTE = [{"at": "23h40m", "change_address": "w2"}, {"at": "1h", "partition": "w2", "port": 4789, "for": "1h"}]


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def needing(needs: object) -> Data:
    return SITE | {"web": SITE["web"] | {"x-sim": {"needs": needs}}}


def output(command: Command, line: str) -> tuple[str, Data]:
    text = command(f"{line} --json out.json --force").out
    return " ".join(text.split()), json.loads(Path("out.json").read_text())


@pytest.mark.parametrize(
    ("services", "nodes", "state"),
    [
        pytest.param(SITE, "w2", "FAIL", id="its own service"),
        pytest.param(SITE, "w1", "UNKNOWN", id="a guessed dependency"),
        pytest.param(needing({"db": "fail"}), "w1", "FAIL", id="a declared one"),
        pytest.param(needing([]), "w1", "PASS", id="a denied one"),
        pytest.param(PROXIED, "w1", "FAIL", id="its proxy"),
        pytest.param(CLUSTERED, "w1", "PASS", id="a minority"),
        pytest.param(CLUSTERED, "w1..w2", "UNKNOWN", id="a majority"),
        pytest.param({"etcd": ETCD | PORT | {"deploy": ONE_PER_WORKER}}, "w1..w2", "FAIL", id="most replicas"),
        pytest.param({"a": on("w2"), "b": on("w1")}, "w1", "FAIL", id="no entry point"),
        pytest.param({"a": on("w2"), "b": on("w1")}, "w3", "PASS", id="an idle node"),
    ],
)
def test_a_limit_without_a_subject_covers_every_entry_point(services: Data, nodes: str, state: str) -> None:
    verdict = run(services, crash(nodes), workers=3, expect=ALL).as_if_tested().verdicts[0]

    assert verdict.state == state
    assert ("`needs: []`" in verdict.seen) == (state == "UNKNOWN")


@pytest.mark.parametrize(("keys", "has_caveat"), [({}, True), ({"x-sim": {"needs": []}}, False)])
def test_a_store_that_no_service_names_is_a_caveat_until_needs_settles_it(keys: Data, has_caveat: bool) -> None:
    result = run(SITE | {"web": on("w2") | PORT | keys}, crash(), expect=ALL)

    assert result.passed
    assert bool(result.verdicts[0].caveat) == has_caveat
    assert ("or 91.66% if it needs db" in report_lines(result)[-1].text) == has_caveat


@pytest.mark.parametrize(("name", "state"), [("migrate", "PASS"), ("api", "FAIL")])
def test_a_job_need_not_stay_up(name: str, state: str) -> None:
    services = {"web": on("w2"), name: on("w1", restart_policy={"condition": "none"})}

    assert run(services, crash(), expect=ALL).verdicts[0].state == state


def test_the_lowest_uptime_in_a_suite_is_not_that_of_a_job(command: Command) -> None:
    services = {"web": on("w2"), "migrate": on("w1", restart_policy={"condition": "none"})}
    Path("s.yaml").write_text(json.dumps(keys_of(services, crash())))

    assert "lowest uptime 100% (web)" in command("test s.yaml -j 1").text


def test_the_entry_points_of_a_later_stack_count() -> None:
    Path("later.yml").write_text(json.dumps({"services": {"api": {"image": "api:1", "ports": ["81:80"]} | on("w1")}}))

    result = run({"web": SITE["web"]}, {"at": "1m", "deploy": "later.yml", "stack": "later"}, crash(), expect=ALL)

    assert result.state == "FAIL"
    assert result.entry_point_uptime == {"port 80": 100, "port 81": pytest.approx(91.66, abs=0.01)}


def test_a_port_counts_if_its_service_is_scaled_up_from_zero() -> None:
    services = {"web": SITE["web"], "api": on("w1", replicas=0) | {"ports": ["81:80"]}}

    assert run(services, {"at": "1m", "scale": "api", "replicas": 1}, crash(), expect=ALL).state == "FAIL"


@pytest.mark.parametrize("fault", NO_ROUTE, ids=str)
def test_an_entry_point_is_down_while_clients_have_no_route(fault: Data) -> None:
    assert run({"web": SITE["web"]}, fault, expect=ALL).verdicts[0].state == "FAIL"


@pytest.mark.parametrize(
    ("services", "fault", "words"),
    [
        (SITE, crash(), "needs: {db: fail}"),
        (PROXIED, crash(), "without traefik"),
        *(({"web": SITE["web"]}, fault, "could not reach") for fault in NO_ROUTE),
    ],
)
def test_a_service_has_a_caveat_only_if_its_clients_miss_the_limit(services: Data, fault: Data, words: str) -> None:
    result = run(services, fault, expect=[*WEB, {"service": "web", "uptime": "1%"}], strict=True)

    tight, loose, *_ = result.verdicts
    assert (result.uptime["web"], tight.state, result.state) == (100, "PASS", "FAIL")
    assert words in tight.caveat
    assert not loose.caveat


@pytest.mark.parametrize(
    ("db", "count"),
    [
        pytest.param(MOVING, 1, id="unpinned"),
        pytest.param(SITE["db"], 0, id="pinned"),
        pytest.param(SITE["db"] | {"volumes": []}, 1, id="no volume"),
        pytest.param(MOVING | {"x-sim": {"shared": "data"}}, 0, id="shared"),
        pytest.param(MOVING | {"x-sim": {"accept": "empty-volume"}}, 0, id="accepted"),
        pytest.param({"image": "redis:7", "deploy": ON_WORKERS}, 0, id="a cache"),
        pytest.param(ETCD | {"deploy": ONE_PER_WORKER}, 0, id="one member of three"),
        pytest.param(ETCD | {"deploy": ONE_PER_WORKER, "volumes": []}, 1, id="a member without a volume"),
    ],
)
def test_a_start_without_data_that_matters_fails_unless_the_cluster_has_a_copy(db: Data, count: int) -> None:
    result = run({"db": db}, MOVE, workers=4, expect=[{"service": "db", "uptime": "50%"}], strict=True)

    assert len(result.history.application.starts_without_data.get("db", ())) == count
    assert (result.verdicts[0].state, result.passed) == ("PASS", not count or db["image"] == ETCD["image"])


def test_every_command_counts_the_starts_whose_data_does_not_matter(command: Command) -> None:
    services = {"web": SITE["web"] | on("m1"), "db": MOVING | {"x-sim": {"accept": "empty-volume"}}}
    Path("s.yaml").write_text(json.dumps(keys_of(services, {"crash": "workers", "mtbf": "6h", "for": "5m"})))
    count = len(swarmsim.run("s.yaml").history.data.left_behind)

    lines = "run s.yaml -o ''", "sweep s.yaml --seeds 1 -j 1 -o ''"
    texts, (ran, swept) = zip(*(output(command, line) for line in lines), strict=True)

    assert count > 0
    assert ran["downtime"]["db"]["starts_without_data"] == ran["entry_points"][0]["starts_without_data"] == count
    assert swept["variants"][0]["uptime"]["db"]["starts_without_data"] == count
    assert not any("without its data" in text or "data is lost" in text for text in texts)


def test_a_cluster_loses_its_data_if_most_members_move_at_once() -> None:
    result = run({"db": ETCD | {"deploy": ONE_PER_WORKER}}, MOVE, crash("node running db.2"), workers=5)

    assert len(result.history.application.starts_without_data["db"]) == 2


def test_every_command_gives_the_same_uptime_and_the_starts_without_data(command: Command) -> None:
    services = {"web": SITE["web"] | on("m1"), "db": MOVING}
    keys = keys_of(services, {"crash": "workers", "mtbf": "6h", "for": "5m"})
    Path("s.yaml").write_text(json.dumps(keys | {"expect": [{"service": "db", "starts_without_data": "0.."}]}))
    result = swarmsim.run("s.yaml")
    expected = pytest.approx(result.entry_point_uptime["port 80"]), result.starts_without_data["db"]

    lines = "run s.yaml -o '' --trace t.jsonl", "test s.yaml -j 1", "sweep s.yaml --seeds 1 -j 1 -o ''"
    texts, (ran, tested, swept) = zip(*(output(command, line) for line in lines), strict=True)
    command("replay t.jsonl -o t.html")

    mean = swept["variants"][0]["entry_points"]["port 80"]
    assert (mean["percent"]["value"], mean["starts_without_data"]) == expected
    for [entry] in (ran["entry_points"], tested["runs"][0]["entry_points"]):
        assert (entry["uptime"], entry["starts_without_data"]) == expected
        assert all(sentence in text for sentence in entry["assumptions"] for text in texts)
    for text in (*texts, re.sub("</?span[^>]*>", "", Path("t.html").read_text())):
        assert "port 80" in text
        assert f"db started without its data {expected[1]} times" in text or text is texts[1]  # `test` has one line


def test_sweep_shows_the_caveat_of_a_verdict(command: Command) -> None:
    Path("s.yaml").write_text(json.dumps(keys_of({"web": SITE["web"]}, NO_ROUTE[1], expect=WEB)))

    text, data = output(command, "sweep s.yaml --seeds 1 -j 1 -o ''")

    assert "clients could not reach it for 1 h" in text
    assert [caveat["seed"] for caveat in data["variants"][0]["caveats"]] == [1]


@pytest.mark.parametrize(
    ("services", "failure"), [(SITE, "off:w1"), (SITE, "isolate:w1"), (PROXIED, "off:w1"), (CLUSTERED, "power")]
)
def test_one_failure_has_the_downtime_that_survive_reports(
    services: Data, failure: str, command: Command, monkeypatch: pytest.MonkeyPatch
) -> None:
    skip_fixes(monkeypatch)
    Path("s.yml").write_text(json.dumps(keys_of(services, cluster=None, duration=None, timeline=None)))
    options = f"s.yml --managers 1 --workers 3 --failure {failure}"

    [ran] = output(command, f"run {options} --seed 1 -q")[1]["entry_points"]
    [surveyed] = output(command, f"survive {options} --seeds 1 -j 1")[1]["entry_points"]

    assert ran["through"] == surveyed["through"]
    assert ran["longest_down"] == pytest.approx(surveyed["longest_unreachable"][failure], abs=0.001)
    assert ran["longest_down"] > 10


@pytest.mark.parametrize("count", [2, 12, 40])
@pytest.mark.parametrize("limit", ["1%", "99.99%"])
def test_the_report_has_30_lines_and_ends_with_the_uptime(count: int, limit: str) -> None:
    services = {f"web{n}": SITE["web"] | {"ports": [f"{8000 + n}:80"]} for n in range(count - 1)} | {"db": MOVING}
    expect = [{"service": name, "uptime": limit} for name in services]
    result = run(services, crash("w2", "25h7m9s", "1h54m9s"), duration="2d", expect=expect)

    lines = [line.text for line in report_lines(result)]

    assert len(lines) <= 30
    first_row = " ".join(lines[2:5])  # the ports share it
    assert re.match(r"port 8000[^%]* 96\.0\d% uptime · down 1 time, 1 h 54 min in total", first_row)
    assert re.search(r"96\.0\d% uptime \(port 80", lines[-1])
    assert not re.search(r"\d h \d+ min \d|marks \w+ DOWN", " ".join(lines))
    assert any(re.search(r"marks \w+ DOWN", line.text) for line in full_lines(result))


def test_the_worst_outages_are_sorted_by_length() -> None:
    result = run(SITE, crash(), crash(at="5h", length="1h"), crash("w2", "9h", "3h"))

    text = "\n".join(line.text for line in report_lines(result))

    assert re.findall(r"(\w+) down for (\d) h on day 0, (\S+)", text) == [("web", "3", "09:00"), ("db", "2", "01:00")]
