"""Assumed dependencies, the availability of entry points, and the dangers that a stack file hides."""

from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from swarmsim.advice.impact.entry_points import path_impact
from swarmsim.advice.impact.services import Impact
from swarmsim.advice.survive.assumptions import assumptions
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.workload.entry_points import RequestPaths
from swarmsim.trace.application import PathStep
from .conftest import Survive, on, write_stack

CHECK = {"healthcheck": {"test": ["CMD", "probe"], "interval": "2s"}}
DB = {"image": "postgres:16", "volumes": ["store:/data"], **on("node.hostname == w1")}
ON_MANAGER = on("node.role == manager")
SMALL = "--managers 1 --workers 2"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def paths(services: dict[str, Any], **top: Any) -> RequestPaths:
    return RequestPaths(RunSpec(write_stack(services, **top)).load())


def needs(graph: RequestPaths, service: str) -> list[str]:
    return [
        "|".join(map(graph.scenario.stack.short_name, need.services)) for need in graph.dependencies[f"site_{service}"]
    ]


def env(**values: str) -> dict[str, Any]:
    return {"environment": values}


@pytest.mark.parametrize(
    ("app", "is_needed"),
    [
        (env(DB_HOST="postgres"), True),
        (env(DB="postgres:5432"), True),
        (env(DATABASE="postgresql://me:se@cret@postgres/shop"), True),
        (env(JDBC="jdbc:postgresql://site_postgres/shop"), True),
        (env(DSN="me:secret@tcp(tasks.postgres:5432)/shop"), True),
        (env(DSN="user=me host=postgres dbname=shop"), True),
        (env(DSN="Server=postgres;Database=shop"), True),
        ({"command": "sh -c 'psql -h postgres && serve'"}, True),
        ({"command": ["serve", "--db-host=postgres"]}, True),
        ({"depends_on": ["postgres"]}, True),
        (env(DB_USER="postgres", DB_TYPE="postgres", DB_BACKEND="postgres"), False),
        (env(DATABASE_URL="postgres://postgres:12345@db.example.com/postgres"), False),
        (env(DB_HOST="postgres.example.com"), False),
        (env(METRICS_URL="http://postgres:9187"), False),
        ({"command": "createdb -U postgres"}, False),
        (env(DB_HOST="postgres") | {"networks": ["other"]}, False),
        (env(DB_HOST="postgres") | {"image": "redis:7"}, False),
        (env(DB_HOST="postgres") | {"x-sim": {"needs": []}}, False),
    ],
)
def test_a_service_needs_the_services_whose_addresses_it_is_given(app: dict[str, Any], is_needed: bool) -> None:
    graph = paths({"app": app, "postgres": DB}, networks={"other": {}})

    assert needs(graph, "app") == ["postgres"] * is_needed


def test_a_proxy_needs_the_upstreams_in_its_config() -> None:
    Path("site.conf").write_text("upstream all {\n server web1:80;\n server web2:80;\n # server old:80;\n}\n")
    services = {"front": {"configs": ["conf"]}, "web1": {"image": "web:1"}, "web2": {"image": "web:1"}, "old": {}}

    assert needs(paths(services, configs={"conf": {"file": "site.conf"}}), "front") == ["web1|web2"]


def test_a_client_of_a_cluster_needs_its_quorum_and_members_do_not_need_each_other() -> None:
    servers = env(ZOO_SERVERS="zoo1:2888 zoo2:2888 zoo3:2888")
    services = {f"zoo{i}": {"image": "zookeeper:3", **servers} for i in (1, 2, 3)}

    graph = paths(services | {"app": env(ZK="zoo1:2181,zoo2:2181")})

    assert needs(graph, "zoo1") == []
    assert graph.behind("site_app") == (PathStep(("site_zoo1", "site_zoo2", "site_zoo3"), 2),)


@pytest.mark.parametrize(
    ("image", "labels", "name"),
    [
        ("traefik:v3", {"traefik.http.routers.a.rule": "Host(`a.example`) && PathPrefix(`/api`)"}, "a.example/api"),
        ("traefik:1.7", {"traefik.frontend.rule": "Host:a.example"}, "a.example"),
        ("lucaslorentz/caddy-docker-proxy:2", {"caddy": "a.example"}, "a.example"),
        ("dockerflow/docker-flow-proxy:1", {"com.df.servicePath": "/shop"}, "/shop"),
    ],
)
def test_a_route_leads_through_proxy_application_and_database(image: str, labels: dict[str, str], name: str) -> None:
    app = {"deploy": {"labels": labels}, **env(DB_HOST="db")}

    (entry,) = paths({"edge": {"image": image, "ports": ["80:80"]}, "app": app, "db": DB}).entry_points

    assert entry.name == name
    assert [step.services for step in entry.steps] == [("site_edge",), ("site_app",), ("site_db",)]


def test_an_assumed_dependency_is_shown_and_fails_nothing(survive: Survive) -> None:
    app = env(DB_HOST="db") | ON_MANAGER | {"ports": ["80:80"]}
    db = DB | {"x-sim": {"accept": "outage"}}
    options = f"{SMALL} --failure gone:w1 --fail-on all"

    assumed = survive({"app": app, "db": db}, options)
    declared = survive({"app": app | {"x-sim": {"needs": {"db": "fail"}}}, "db": db}, options)

    assert (assumed.code, declared.code) == (0, 1)
    assert "port 80 down forever (db*)" in assumed.text
    assert "app needs db (DB_HOST); confirm with x-sim: {needs: {db: fail}}" in assumed.text
    assert "*" not in declared.text
    for result in (assumed, declared):
        assert result.data["entry_points"][0]["down"] == {"gone:w1": None}


def test_an_entry_point_is_down_with_its_proxy(survive: Survive) -> None:
    proxy = {"image": "traefik:v3", "ports": ["80:80"], **on("node.hostname == w1")}
    app = on("node.role == manager", labels={"traefik.http.routers.a.rule": "Host(`a.example`)"})

    out = survive({"proxy": proxy, "app": app}, f"{SMALL} --failure gone:w1 --failure gone:w2")

    assert out.data["entry_points"][0]["down"] == {"gone:w1": None, "gone:w2": 0}
    assert "a.example down forever" in out.text and "proxy, app" in out.text


PERIODS = (
    st.lists(st.integers(0, 30), max_size=6, unique=True)
    .map(sorted)
    .map(lambda t: list(zip(t[::2], t[1::2], strict=False)))
)


@seed(1)
@settings(max_examples=60, deadline=None)
@given(st.fixed_dictionaries(dict.fromkeys("abcd", PERIODS)), st.integers(1, 3))
def test_a_path_is_down_while_any_step_lacks_the_services_that_it_needs(periods: dict[str, Any], needed: int) -> None:
    def serves(name: str, at: int) -> bool:
        return not any(since <= at < until for since, until in periods[name])

    seconds = "".join(
        " " if serves("a", at) and sum(serves(n, at) for n in "bcd") >= needed else "x" for at in range(31)
    )
    impacts = {name: Impact(down_periods=tuple(down)) for name, down in periods.items()}

    impact = path_impact([PathStep(("a",)), PathStep(tuple("bcd"), needed)], impacts)

    assert impact.down == max(map(len, seconds.split()), default=0)


@pytest.mark.parametrize(
    ("keys", "is_listed"),
    [
        ({"volumes": ["./public:/www:ro"]}, True),
        ({"volumes": ["/etc/site/site.conf:/site.conf:ro"], "deploy": {"mode": "global"}}, True),
        ({"volumes": ["/var/run/docker.sock:/s", "/etc/localtime:/t:ro", "/:/host:ro", "store:/data"]}, False),
        ({"volumes": ["./public:/www:ro"], **on("node.hostname == w1")}, False),
        ({"volumes": ["/mnt/nas/www:/www:ro"], "x-sim": {"shared": "/mnt/nas"}}, False),
    ],
)
def test_report_lists_host_paths_that_are_assumed_on_every_node(keys: dict[str, Any], is_listed: bool) -> None:
    lines = assumptions(paths({"a": keys, "b": keys}), 3)

    assert [line.startswith("assumed to exist on every node") for line in lines] == [True] * is_listed


def test_unreferenced_database_is_pointed_out() -> None:
    assert "does not show which services use db" in assumptions(paths({"app": {}, "db": DB}), 3)[0]
    assert assumptions(paths({"app": {}, "db": DB}), 3, for_json=True) == [
        "no service names db; if one needs it, give it x-sim: {needs: {db: fail}}"
    ]
    assert assumptions(paths({"app": {"x-sim": {"needs": []}}, "db": DB}), 3) == []


def test_peers_with_health_checks_warn_and_fail_only_if_declared(survive: Survive) -> None:
    pair = {"a": env(PEER_HOST="b"), "b": env(PEER_HOST="a")}
    checked = {name: keys | CHECK for name, keys in pair.items()}
    declared = {a: CHECK | {"x-sim": {"needs": {b: "unhealthy"}}} for a, b in ("ab", "ba")}

    out = survive(declared, SMALL)

    assert not any("without peers" in line for line in assumptions(paths(pair), 3))
    assert any("a and b passes without peers" in line for line in assumptions(paths(checked), 3))
    assert out.code == 1 and set(out.findings) == {("peers", "a"), ("peers", "b")}


def test_peers_without_health_checks_are_surveyed(survive: Survive) -> None:
    services = {
        a: {"x-sim": {"needs": {b: "fail"}}, **on(f"node.hostname == w{i}")} for i, (a, b) in enumerate(("ab", "ba"), 1)
    }

    out = survive(services, f"{SMALL} --failure off")

    assert {("dependency", "a"), ("dependency", "b")} <= set(out.findings)


@pytest.mark.parametrize(
    ("mode", "deploy", "moves"), [("host", {}, True), ("ingress", {}, False), ("host", {"mode": "global"}, False)]
)
def test_a_host_port_that_moves_is_a_warning(mode: str, deploy: dict[str, str], moves: bool, survive: Survive) -> None:
    edge = {"ports": [{"target": 443, "published": 443, "mode": mode}], **on("node.role == worker", **deploy)}

    out = survive({"edge": edge}, f"{SMALL} --failure off")

    assert (("port-moves", "edge") in out.findings) == ("port 443 moves from w" in out.text) == moves
    assert out.code == 0


@pytest.mark.usefixtures("without_fixes")
def test_the_port_that_moves_is_the_one_with_a_published_number(survive: Survive) -> None:
    ports = [{"target": 9000, "mode": "host"}, {"target": 443, "published": 443, "mode": "host"}]

    out = survive({"edge": {"ports": ports, "x-sim": {"starts_on": "w1"}}}, "--managers 1 --workers 1 --failure off:w1")

    assert out.findings["port-moves", "edge"]["effect"] == "port 443 moves from w1 to m1"


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("condition", "cause"), [("on-failure", "clean-exit"), ("none", "restart-policy")])
def test_a_clean_exit_is_the_cause_only_under_on_failure(condition: str, cause: str, survive: Survive) -> None:
    web = {"image": "nginx", "ports": ["80:80"], "deploy": {"restart_policy": {"condition": condition}}}

    out = survive({"web": web}, "--managers 1 --workers 0 --failure clean-exit")

    assert list(out.findings) == [(cause, "web")]


@pytest.mark.parametrize(("keys", "is_written"), [({"image": "nginx"}, True), (CHECK, False), ({}, False)])
def test_a_clean_exit_is_tried_under_on_failure(keys: dict[str, Any], is_written: bool, survive: Survive) -> None:
    """A program that may be meant to finish must not be restarted forever."""
    deploy = {"replicas": 2, "restart_policy": {"condition": "on-failure"}}

    out = survive({"mailer": keys | {"deploy": deploy}, "other": {}}, f"{SMALL} --failure clean-exit")

    assert list(out.findings) == [("clean-exit", "mailer")]
    fix = out.findings["clean-exit", "mailer"]["fixes"][0]
    assert (fix["changes"][0]["change"], fix["written"], fix["removes"]) == ("condition: any", is_written, True)


def test_unavailable_shared_storage_takes_all_replicas_down(survive: Survive) -> None:
    files = {"volumes": ["nfs:/data:ro"], "deploy": {"replicas": 2}}
    gives_up = CHECK | {"volumes": ["nfs:/data"], "deploy": {"restart_policy": {"max_attempts": 3}}}
    gives_up["x-sim"] = {"role": "stateful"}

    site = env(FILES_URL="http://files") | {"ports": ["80:80"]}

    out = survive({"files": files, "fragile": gives_up, "site": site}, f"{SMALL} --failure storage")

    assert "entry point storage through port 80 down 1" in out.text
    assert set(out.findings) == {("shared-storage", "files"), ("restart-policy", "fragile")}
    assert out.impact("storage", "fragile")["down"] is None
    assert out.code == 1


def test_a_host_path_on_one_node_must_be_copied_before_the_service_may_move(survive: Survive) -> None:
    site = {"volumes": ["./public:/www:ro"], "x-sim": {"paths": {"w1": "./public"}}}

    pinned = survive({"site": site | on("node.hostname == w1")}, f"{SMALL} --failure gone:w1")
    everywhere = survive({"site": site | {"deploy": {"mode": "global"}}}, SMALL)

    assert "the other node has ./public" in pinned.text and pinned.findings["one-node", "site"]["fixes"][0]["removes"]
    assert everywhere.code == 1 and "Copy ./public to m1 and w2" in everywhere.text
