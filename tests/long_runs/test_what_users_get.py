"""An entry point is judged by its state at each time, and its uptime comes with what it assumes."""

import json
from pathlib import Path

import pytest
from pydantic import TypeAdapter

import swarmsim
from swarmsim.advice.impact.quorums import quorums
from swarmsim.advice.impact.services import impacts
from swarmsim.analysis.checks.uptime_summary import assumptions
from swarmsim.analysis.report.page import report_lines
from swarmsim.analysis.report.uptimes import uptime_lines
from swarmsim.tools.sweep.run_downtime import read_downtimes
from swarmsim.trace.application import Application
from tests.support.command import Command
from .stacks import CALLS_DB, CLUSTERED, ETCD, ON_WORKERS, PORT, PROXIED, SITE, Data, crash, on, run

ALL = [{"uptime": "99%"}]
HOST_PORT = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write(file: str, services: Data) -> None:
    Path(file).write_text(json.dumps({"services": {name: {"image": "app:1"} | own for name, own in services.items()}}))


def routed(*hosts: str, enable: str = "true") -> Data:
    rule = " || ".join(f"Host(`{host}.example.com`)" for host in hosts)
    return {"deploy": {"labels": {"traefik.http.routers.web.rule": rule, "traefik.enable": enable}}}


def scale(service: str, at: str, replicas: int) -> Data:
    return {"at": at, "scale": service, "replicas": replicas}


@pytest.mark.parametrize(("services", "name"), [(SITE, "web"), (PROXIED, "web"), (PROXIED, "traefik")])
def test_an_entry_point_is_down_while_its_service_is_scaled_to_zero(services: Data, name: str) -> None:
    result = run(services, scale(name, "1h", 0), scale(name, "7h", 1), expect=ALL)

    assert (result.state, result.uptime[name]) == ("FAIL", 100)
    assert list(result.entry_point_uptime.values()) == [pytest.approx(75, abs=0.02)]
    in_sweep, *_ = read_downtimes(result, ["web"]).values()
    assert list(in_sweep.causes) == ["scale: closed"]
    assert in_sweep.planned / in_sweep.measured == pytest.approx(0.25, abs=0.001)


def test_an_entry_point_that_was_closed_before_the_period_fails() -> None:
    assert run(SITE, {"at": "1h", "remove": "web"}, expect=[{"uptime": "1%", "from": "2h"}]).state == "FAIL"


@pytest.mark.parametrize(
    ("before", "after", "state"),
    [
        pytest.param(PORT, {"web": {}}, "FAIL", id="unpublished"),
        pytest.param(HOST_PORT, {"web": {}}, "FAIL", id="a host port"),
        pytest.param({"ports": ["80"]}, {"web": {}}, "FAIL", id="a number that Docker chose"),
        pytest.param(PORT, {"web": {"ports": ["81:80"]}}, "FAIL", id="another number"),
        pytest.param(PORT, {"web": {"ports": ["80:8000", "443:443"]}}, "PASS", id="one more"),
        pytest.param(PORT, {"web": HOST_PORT}, "FAIL", id="another mode, on another node"),
        pytest.param(HOST_PORT, {"web": {}, "next": HOST_PORT}, "PASS", id="taken over"),
        pytest.param(HOST_PORT, {"web": {"ports": [HOST_PORT["ports"][0] | {"published": 81}]}}, "FAIL", id="host 81"),
        pytest.param(routed("a"), {"web": {}}, "FAIL", id="no label"),
        pytest.param(routed("a"), {"web": routed("a", enable="false")}, "FAIL", id="a disabled route"),
        pytest.param(routed("a"), {"web": routed("b")}, "FAIL", id="another host"),
        pytest.param(routed("a"), {"web": routed("b", "a")}, "PASS", id="one more host"),
        pytest.param(routed("a"), {"web": {}, "next": routed("a")}, "PASS", id="a route taken over"),
        pytest.param(routed("a"), {"web": {}, "next": routed("b", "a")}, "PASS", id="taken over as a second host"),
    ],
)
def test_an_address_is_down_while_no_service_has_it(before: Data, after: Data, state: str, command: Command) -> None:
    write("old.yml", {"web": before})
    write("new.yml", after)

    out = command("run old.yml --deploy new.yml@12h --set duration=1d --set 'expect=[{uptime: 99%}]' -o ''").out

    cause = "on another node" if after["web"] is HOST_PORT else "turned off"
    assert out.splitlines()[-1].startswith(state)
    assert state != "FAIL" or f"{cause} after `deploy`" in " ".join(out.split())


@pytest.mark.parametrize(
    ("before", "after", "lost", "state"), [(3, 5, 3, "FAIL"), (3, 5, 2, "PASS"), (5, 3, 1, "PASS")]
)
def test_a_quorum_follows_the_current_size(before: int, after: int, lost: int, state: str) -> None:
    etcd = ETCD | PORT | {"deploy": {"replicas": before, "restart_policy": {"delay": "2h"}}}
    kills = [{"at": f"2h{n}m", "kill": "one of etcd"} for n in range(lost)]

    result = run({"etcd": etcd}, scale("etcd", "1h", after), *kills, expect=ALL)

    assert result.verdicts[0].state == state
    assert bool(quorums(result, impacts(result.history))["etcd"].down) == (state == "FAIL")


@pytest.mark.parametrize(("node", "uptime"), [("w1", 100), ("w2", 91.66)])
def test_a_member_that_is_scaled_to_zero_is_missing_from_the_quorum(node: str, uptime: float) -> None:
    result = run(CLUSTERED, scale("etcd1", "30m", 0), crash(node), workers=3)

    assert result.entry_point_uptime["port 80"] == pytest.approx(uptime, abs=0.1)
    in_sweep, *_ = read_downtimes(result, ["web"]).values()
    assert all(cause.startswith("crash") for cause in in_sweep.causes)


@pytest.mark.parametrize(
    ("members", "nodes", "state"), [("123", "w1", "PASS"), ("123", "w1..w2", "FAIL"), ("12", "w1", "FAIL")]
)
def test_a_client_that_lists_a_whole_cluster_needs_its_quorum(members: str, nodes: str, state: str) -> None:
    web = CLUSTERED["web"] | {"x-sim": {"needs": {f"etcd{n}": "fail" for n in members}}}

    result = run(CLUSTERED | {"web": web}, crash(nodes), workers=3, expect=ALL)

    assert result.verdicts[0].state == state
    assert result.uptime["web"] == pytest.approx(100 if state == "PASS" else 91.66, abs=0.1)


@pytest.mark.parametrize(("keys", "is_unsafe"), [({}, True), ({"x-sim": {"accept": "split-data"}}, False)])
def test_split_data_is_a_caveat_unless_it_is_accepted(keys: Data, is_unsafe: bool) -> None:
    result = run({"db": SITE["db"] | {"deploy": {"mode": "global"}} | keys}, crash(), expect=ALL)

    for text in (result.verdicts[0].caveat, next(assumptions(result.history))):
        assert ("splits its data" in text) == is_unsafe


def test_a_url_may_list_members_without_ports() -> None:
    web = CLUSTERED["web"] | {"environment": {"STORE_URL": "etcd://etcd1,etcd2,etcd3/app"}}

    [entry] = run(CLUSTERED | {"web": web}, workers=3).history.application.entry_points

    assert entry.steps[1:] == ((("etcd1", "etcd2", "etcd3"), 2),)


def test_two_protocols_on_one_port_are_two_entry_points(command: Command) -> None:
    services: Data = {"a": {"ports": ["514:514/tcp"]}, "b": {"ports": ["514:514/udp"], "x-sim": {"start": "40s"}}}
    write("old.yml", services)
    write("new.yml", {name: own | {"image": "app:2"} for name, own in services.items()})

    command("plan new.yml --from old.yml --stack app --json out.json")

    entries = json.loads(Path("out.json").read_text())["entry_points"]
    assert {each["name"]: each["down"] > 40 for each in entries} == {
        "port 514 (app_a)": False,
        "port 514 (app_b)": True,
    }


def test_an_entry_point_that_was_saved_without_addresses_keeps_its_uptime() -> None:
    history = run(SITE, crash("w2")).history
    saved = [[["port 80", "web", [[["web"], 1]], [], True, False]], {}, {}, {}, {}, {}, [], [], []]

    history.application = TypeAdapter(Application).validate_python(saved)

    assert "91.66% uptime" in uptime_lines(history)[0]


@pytest.mark.parametrize(("replicas", "percent"), [(1, 4.16), (2, 100)])
def test_a_host_port_is_up_only_on_its_first_nodes(replicas: int, percent: float) -> None:
    web = HOST_PORT | {"deploy": ON_WORKERS | {"replicas": replicas}}

    result = run({"web": web}, crash("node running web.1"), workers=3)

    assert result.entry_point_uptime == {"port 80": pytest.approx(percent, abs=0.01)}


@pytest.mark.parametrize(("before", "after", "percent"), [(PORT, HOST_PORT, 99.98), (HOST_PORT, PORT, 54.16)])
def test_a_move_counts_only_while_the_port_is_in_host_mode(before: Data, after: Data, percent: float) -> None:
    write("old.yml", {"web": before | {"deploy": ON_WORKERS}})
    write("new.yml", {"web": after | on("w2")})
    timeline = [crash("node running web.1"), {"at": "12h", "deploy": "new.yml"}]
    cluster = {"managers": 3, "workers": 2}

    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, stack="old.yml", timeline=timeline, duration="1d"))

    assert result.entry_point_uptime == {"port 80": pytest.approx(percent, abs=0.03)}


@pytest.mark.parametrize(
    ("web", "workers", "expected"),
    [
        (PORT, 2, ["avoid dead nodes"]),
        (PORT, 0, []),
        (HOST_PORT | on("w1"), 2, []),
        (HOST_PORT | {"deploy": ON_WORKERS}, 2, ["accept: port-moves"]),
        ({"deploy": ON_WORKERS | {"restart_policy": {"max_attempts": 1}}}, 2, ["remove `max_attempts`"]),
        ({"deploy": ON_WORKERS | {"restart_policy": {"max_attempts": 9}}}, 2, []),
    ],
)
def test_only_the_assumptions_that_apply_are_listed(web: Data, workers: int, expected: list[str]) -> None:
    result = run({"web": web}, crash("node running web.1"), crash("node running web.1", "5h"), workers=workers)

    for words, sentence in zip([*expected, "operator"], assumptions(result.history), strict=True):
        assert words in sentence


@pytest.mark.parametrize("line", ["run -o ''", "sweep --seeds 1 -j 1 -o ''"])
def test_a_stand_in_that_decides_placement_is_an_assumption(line: str, command: Command) -> None:
    write("s.yml", {"web": PORT | {"environment": ["A=${OTHER}"], "deploy": {"placement": {"constraints": ["${AT}"]}}}})

    out = command(f"{line} s.yml --mtbf 1d --mttr 1m --set duration=1d --stand-in-env").text

    assert "Stand-in values for AT decide" in out
    assert out.count("Only the failures that you gave") == 1


@pytest.mark.parametrize(("node", "is_named"), [("w1", True), ("w2", False)])
def test_the_first_row_and_the_last_line_name_an_ignored_service_that_did_worse(node: str, is_named: bool) -> None:
    result = run({"front": on("w2") | PORT, "api": on("m1") | CALLS_DB, "db": SITE["db"]}, crash(node))

    for text in (uptime_lines(result.history)[0], report_lines(result)[-1].text):
        assert ("ignoring db at 91.66%" in text) == is_named


def test_the_first_row_begins_with_the_figure_that_counts_an_unnamed_store() -> None:
    result = run(SITE | {"web": on("w2") | PORT}, crash())

    assert " ".join(uptime_lines(result.history)[0].split()) == "port 80 91.66% if it needs db, otherwise 100% uptime"
