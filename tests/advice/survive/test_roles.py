"""Each service gets a role from the evidence in the file, and only changes that are safe for it are written."""

import json
import tempfile
from contextlib import chdir
from pathlib import Path
from typing import Any

import pytest
from hypothesis import assume, example, given, settings
from hypothesis import strategies as st
from ruamel.yaml import YAML

import swarmsim
from swarmsim.cli import app
from swarmsim.runner.run import run
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.workload.roles import roles
from swarmsim.trace.events import ContainerExited, ContainerStarted
from tests.advice.survive.conftest import STATELESS, Survive, on, write_stack
from tests.support import nightly

SMALL = "--managers 1 --workers 2 --node m1:availability=drain"
CHECK = {"test": "check", "interval": "5s"}
DATABASE = {"image": "mariadb:11", "volumes": ["store:/var/lib/mysql"]}
START_FIRST = {"update_config": {"order": "start-first"}}
SOCKET = "/var/run/docker.sock:/var/run/docker.sock"


def titles(services: dict[str, Any]) -> list[str]:
    return [role.title for role in roles(RunSpec(write_stack(services)).load()).values()]


def override() -> dict[str, Any]:
    return dict(YAML(typ="safe").load(Path("fix.yml"))["services"])


def three(image: str, **env: str) -> dict[str, Any]:
    """Return three services. In `env`, `#` is replaced by the number of the service."""
    return {
        f"n{i}": {"image": image, "environment": {key: value.replace("#", str(i)) for key, value in env.items()}}
        for i in (1, 2, 3)
    }


def ensemble(*nodes: str) -> dict[str, Any]:
    members = three("acme/ledger:2", PEERS="n1:7000,n2:7000,n3:7000")
    return {
        name: {**keys, "volumes": [f"/srv/{name}:/data"], **on(f"node.hostname == {node}")}
        for (name, keys), node in zip(members.items(), nodes, strict=True)
    }


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("name", "keys", "role"),
    [
        ("app", {"ports": ["80:80"]}, "unknown"),
        ("app", {"deploy": {"replicas": 2}}, "stateless"),
        ("app", {"deploy": START_FIRST}, "stateless"),
        ("app", {"deploy": {"replicas": 2}, "volumes": ["nfs:/uploads"]}, "stateless"),
        ("app", {"image": "nginx", "volumes": ["./site.conf:/etc/nginx/site.conf"]}, "stateless"),
        ("app", {"image": "oliver006/redis_exporter"}, "probably stateless"),
        ("app", {"command": "gunicorn shop.wsgi"}, "probably stateless"),
        ("app", {"image": "acme/shop-nginx"}, "probably stateless"),
        ("app", {"command": "celery -A shop worker -B"}, "singleton"),
        ("app", {"command": "php artisan schedule:work", "deploy": START_FIRST}, "singleton"),
        ("app", {"environment": {"SHOP_NODE_ID": "4"}}, "singleton"),
        ("app", {"deploy": {"replicas": 1, "update_config": {"order": "stop-first"}}}, "singleton"),
        ("app", {"volumes": [SOCKET]}, "singleton"),
        ("app", {"image": "traefik:3", "command": "--certificatesresolvers.le.acme.email=a@b"}, "singleton"),
        ("dump", {"image": "postgres:16", "command": "sh -c 'pg_dump; sleep 1d'"}, "unknown"),
        ("app", {"volumes": ["nfs:/data"]}, "stateful"),
        ("app", {"image": "acme/cp-kafka", "deploy": {"replicas": 2}}, "stateful"),
        ("db", {"environment": {"POSTGRES_PASSWORD": "x"}, "deploy": START_FIRST}, "stateful"),
        ("app", {"image": "acme/redis-custom", "deploy": {"replicas": 3}}, "unknown"),
        ("app", {"image": "zabbix/zabbix-server-mysql"}, "unknown"),
        ("app", {"image": "consul", "command": "agent -retry-join tasks.app", "deploy": {"replicas": 3}}, "member"),
        ("migrate", {"deploy": {"restart_policy": {"condition": "none"}}}, "job"),
        ("app", {"command": "sh -c 'migrate && serve'", "restart": "on-failure"}, "unknown"),
        ("app", {"command": "dumb-init consume --bootstrap-server k", "restart": "on-failure"}, "unknown"),
        ("seed", {"image": "cassandra", "restart": "on-failure"}, "stateful"),
        ("migration-api", {"restart": "on-failure"}, "unknown"),
        ("schema", {"command": "manage.py migrate", "restart": "on-failure"}, "job"),
        ("cron", STATELESS, "stateless"),
        ("app", {"environment": {"SYNC_CRON": "*/5 * * * *"}}, "singleton"),
        ("app", {"environment": {"DISABLE_CRON": "true"}}, "unknown"),
        ("app", {"image": "acme/traefik-dns-companion", "volumes": [SOCKET]}, "singleton"),
        ("app", {"image": "grafana/grafana", "deploy": START_FIRST}, "stateful"),
        ("app", {"image": "grafana/grafana", "environment": ["GF_DATABASE_URL=x"], "deploy": START_FIRST}, "stateless"),
        ("app", {"image": "nginx", "volumes": ["./site:/var/www"]}, "stateless"),
        ("app", {"image": "nginx", "volumes": ["/srv/site:/usr/share/nginx/html"]}, "stateless"),
        ("app", {"image": "nginx", "volumes": ["/srv/site:/var/cache/uploads/data"]}, "stateful"),
        ("app", {"image": "hashicorp/vault", "command": "proxy -config=/etc/p.hcl"}, "unknown"),
        ("app", {"image": "hashicorp/vault", "command": "server"}, "stateful"),
        ("app", {"image": "grafana/loki"}, "stateful"),
        ("app", {"image": "grafana/loki", "command": "-target=read", "deploy": {"replicas": 2}}, "stateless"),
        ("app", {"image": "wordpress", "volumes": ["./site:/var/www"]}, "stateful"),
        ("app", {"image": "acme/etcd-swarm", "deploy": {"replicas": 3}}, "member"),
        ("app", {"deploy": {"replicas": 0, "restart_policy": {"condition": "none"}}}, "job"),
        ("app", {"deploy": {"labels": {"x-sim.role": "singleton"}}}, "singleton"),
    ],
)
def test_the_role_follows_from_the_evidence(name: str, keys: dict[str, Any], role: str) -> None:
    assert titles({name: keys}) == [role]


@pytest.mark.parametrize(
    ("services", "role"),
    [
        (three("acme/ledger", PEERS="n1:7000,n2:7000,n3:7000"), "member"),
        (three("acme/cp-kafka", KAFKA_NODE_ID="#"), "member"),
        (three("acme/shard", SHARD_ID="#"), "singleton"),
        (three("mysql", SERVER_ID="#", CLUSTER_PRIMARY="n1"), "stateful"),
        (three("elasticsearch"), "stateful"),
        (three("acme/redis-sentinel"), "member"),
    ],
)
def test_only_services_that_replicate_to_each_other_are_a_cluster(services: dict[str, Any], role: str) -> None:
    assert titles(services) == [role] * 3


@pytest.mark.parametrize(
    ("keys", "other", "role"),
    [
        ({}, DATABASE, "job"),
        ({"volumes": ["nfs:/var/lib/mysql"]}, DATABASE, "stateful"),
        ({"ports": ["3306:3306"]}, DATABASE, "stateful"),
        ({}, {**DATABASE, "environment": {"JOIN": "db-setup:4567"}}, "stateful"),
        ({}, {"image": "postgres"}, "stateful"),
    ],
)
def test_a_service_that_only_sets_up_a_store_is_a_job(keys: dict[str, Any], other: dict[str, Any], role: str) -> None:
    assert titles({"db-setup": {"image": "mariadb:11", **keys}, "db": other}) == [role, "stateful"]


@pytest.mark.parametrize(("role", "error"), [("web=stateless", "the services are app"), ("app=web", "is not a role")])
def test_a_wrong_role_option_is_refused(role: str, error: str, capfd: pytest.CaptureFixture[str]) -> None:
    assert app.main(["survive", write_stack({"app": {}}), "--role", role]) == 2
    assert error in capfd.readouterr().err


@pytest.mark.parametrize(
    ("services", "options", "is_written"),
    [
        ({"app": {"environment": {"BROKER_ID": "1"}, "ports": ["80:80"]}}, "", False),
        ({"app": {"image": "nginx", "volumes": ["./site.conf:/etc/nginx/site.conf:ro"]}}, "", False),
        ({"app": {}}, "", False),
        ({"app": {}}, "--role app=stateless", True),
    ],
)
def test_a_second_container_is_written_only_for_a_stateless_service(
    services: dict[str, Any], options: str, is_written: bool, survive: Survive
) -> None:
    out = survive(services, f"{SMALL} --failure gone:w1 --failure update --fix fix.yml {options}")

    assert ("replicas" in str(override()), "start-first" in str(override())) == (is_written, is_written)
    assert ("First confirm that" in out.text) != is_written


CANDIDATES = st.fixed_dictionaries(
    {
        "deploy": st.fixed_dictionaries(
            {},
            optional={
                "replicas": st.integers(1, 2),
                "rollback_config": st.just({"order": "start-first"}),
                "update_config": st.just({"order": "stop-first"}),
            },
        ),
        "x-sim": st.fixed_dictionaries(
            {}, optional={"role": st.sampled_from(["singleton", "stateful", "unknown"]), "stop": st.just("8s")}
        ),
    },
    optional={
        "image": st.sampled_from(["postgres", "redis", "acme/cron"]),
        "volumes": st.sampled_from([["store:/data"], ["nfs:/data"], ["/srv/a:/data"], [SOCKET]]),
        "healthcheck": st.just(CHECK),
    },
)


def most_at_once(spec: RunSpec, failure: str) -> int:
    """Return the highest number of containers that ran concurrently in one slot."""
    running: dict[str, int] = {}
    peak = 0
    for recorded in run(spec.adding(failure=failure).load(), 1).trace.of(ContainerStarted, ContainerExited):
        e = recorded.event
        running[e.name] = running.get(e.name, 0) + (1 if type(e) is ContainerStarted else -1)
        peak = max(peak, running[e.name])
    return peak


@settings(derandomize=True, max_examples=nightly.size(2, 6), deadline=None)
@given(CANDIDATES)
@example({"deploy": {"rollback_config": {"order": "start-first"}}, "x-sim": {"role": "singleton", "stop": "8s"}})
@example({"deploy": {"replicas": 3}, "x-sim": {"role": "stateful"}})
def test_no_override_lets_a_service_that_is_not_stateless_run_twice(service: dict[str, Any]) -> None:
    cases = ("update", "missing-image", "broken-image")
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        assume(titles({"app": service}) != ["stateless"])
        options = [word for case in (*cases, "gone:w1") for word in ("--failure", case)]
        app.main(
            [
                "survive",
                "site.yml",
                *["--managers", "1", "--workers", "2", "--seeds", "1", "-j", "1", "--fix", "fix.yml"],
                *options,
            ]
        )
        fixed = RunSpec("site.yml").adding(managers=1, workers=2, over="fix.yml")

        assert "replicas" not in override().get("app", {}).get("deploy", {})
        assert "start-first" not in str(override())
        assert [most_at_once(fixed, case) for case in cases] == [1, 1, 1]


def test_a_singleton_that_starts_first_is_a_finding(survive: Survive) -> None:
    out = survive({"app": {"deploy": START_FIRST}}, f"{SMALL} --failure update --role app=singleton")

    assert (out.code, out.findings["two-instances", "app"]["fixes"][0]["removes"]) == (1, True)


@pytest.mark.parametrize(("image", "code"), [("mongo:7", 1), ("redis:7", 0)])
def test_a_database_without_a_volume_fails_and_a_cache_does_not(image: str, code: int, survive: Survive) -> None:
    out = survive({"db": {"image": image, "volumes": ["./a.js:/init/a.js"][:code]}}, f"{SMALL} --failure update")

    assert (out.code, out.data["counts"]["data"]) == (code, code)
    assert ("mount a named volume" in out.text) == bool(code)
    assert "start-first" not in out.text


@pytest.mark.parametrize(("source", "code"), [("/mnt/gluster/wiki", 0), ("/srv/wiki", 1), ("outside", 1)])
def test_possibly_shared_storage_is_not_pinned_automatically(source: str, code: int, survive: Survive) -> None:
    wiki, volumes = {"volumes": [f"{source}:/data"]}, {"outside": {"external": True}}

    out = survive({"wiki": wiki}, f"{SMALL} --failure gone:w1 --failure gone:w2 --fix fix.yml", volumes=volumes)

    assert (out.code, override()) == (code, {})
    assert f'x-sim: {{shared: ["{source}"]}}' in out.text
    assert "local disk" in out.text


def test_the_label_goes_to_the_node_of_the_service_that_owns_the_volume(survive: Survive) -> None:
    stack = {
        "admin": {"volumes": ["./keys:/keys"]},
        "books": {**DATABASE, "volumes": ["store:/var/lib/mysql", "./keys:/keys"]},
    }

    survive(stack, "--failure update --fix fix.yml")

    assert "data.site_store=true NODE  # books\n" in Path("fix.yml").read_text()
    assert list(override()) == ["books"]


def test_data_that_stays_with_its_task_by_luck_still_fails(survive: Survive) -> None:
    stack = {"other": on("node.hostname == w1", replicas=3), "db": DATABASE}

    out = survive(stack, f"{SMALL} --failure update")

    assert (out.code, out.findings["empty-volume", "db"]["effect"]) == (1, "can leave its data behind")


def test_a_job_that_prepares_a_volume_does_not_own_it(survive: Survive) -> None:
    stack: dict[str, Any] = {name: {"volumes": ["store:/data"]} for name in ("init", "mail", "web")}
    stack["init"] |= {"restart": "on-failure"}

    survive(stack, f"{SMALL} --failure update --fix fix.yml")

    assert "NODE  # mail and web; if they run on different nodes, merge" in Path("fix.yml").read_text()


@pytest.mark.parametrize(("options", "name"), [("", "STACK"), ("--stack shop", "shop")])
def test_the_stack_name_is_not_guessed_and_no_database_is_rolled_back(
    options: str, name: str, survive: Survive
) -> None:
    out = survive(
        {"db": DATABASE | on("node.hostname == w1")}, f"{SMALL} --failure broken-image --fix fix.yml {options}"
    )

    assert f"-c fix.yml {name}\n" in Path("fix.yml").read_text()
    assert "does not undo changes to the data" in out.findings["no-rollback", "db"]["fixes"][0]["trade_off"]
    assert override() == {}


@pytest.mark.parametrize("version", ["3.3", "3.8"])
def test_lost_data_fails_and_the_override_that_keeps_it_passes(version: str, survive: Survive) -> None:
    stack = {"db": DATABASE}
    if version == "3.8":
        stack |= {"app": {"x-sim": {"needs": "db", "accept": "killed"}, "deploy": {"replicas": 2}}}

    before = survive(stack, f"{SMALL} --failure drain --fix fix.yml", version=version)
    after = survive("site.yml", f"{SMALL} -c fix.yml --label w1:data.site_store=true --failure gone:w1")

    assert (before.code, before.data["findings"][0]["cause"]) == (1, "empty-volume")
    assert (after.code, after.impact("gone:w1", "db")["effect"]) == (0, "down forever")
    assert version == "3.3" or override()["app"]["x-sim"]["accept"] == ["killed", "dependency"]


@pytest.mark.parametrize(("options", "code"), [("", 0), ("--within 10m", 1)])
def test_a_service_that_keeps_serving_with_fewer_replicas_only_warns(options: str, code: int, survive: Survive) -> None:
    web = {"deploy": {"replicas": 2, "placement": {"max_replicas_per_node": 1}}}

    out = survive({"web": web}, f"{SMALL} --failure gone:w1 {options}")

    assert (out.code, out.findings["no-room", "web"]["effect"]) == (code, "degraded forever")


def test_a_cluster_survives_the_loss_of_one_member_but_not_a_deploy(survive: Survive) -> None:
    out = survive(ensemble("w1", "w2", "w3"), "--managers 1 --failure gone:w1 --failure update")

    assert out.code == 0
    assert {(cause, *finding["failures"]) for (cause, _), finding in out.findings.items()} == {
        ("cluster-down", "update")
    }
    assert "n1, n2 and n3 are without quorum for" in out.text


def test_a_cluster_with_its_majority_on_one_node_fails(survive: Survive) -> None:
    out = survive(ensemble("w1", "w1", "w2"), "--managers 1 --failure gone:w1")

    assert (out.code, out.findings["cluster-down", "n3"]["effect"]) == (1, "without quorum forever")


@pytest.mark.parametrize(("parallelism", "is_lost"), [(1, False), (2, True)])
def test_the_replicas_of_one_service_can_be_a_cluster(parallelism: int, is_lost: bool, survive: Survive) -> None:
    kv = {"x-sim": {"role": "member"}, "deploy": {"replicas": 3, "update_config": {"parallelism": parallelism}}}

    assert (("cluster-down", "kv") in survive({"kv": kv}, f"{SMALL} --failure update").findings) == is_lost


def test_an_update_is_also_measured_with_a_slow_stop_and_a_slow_start(survive: Survive) -> None:
    out = survive({"app": {}, "known": {"x-sim": {"stop": "1s", "listen": "1s"}}}, f"{SMALL} --failure update")

    ((name, times),) = out.data["update_alternatives"].items()
    assert name == "app"
    assert times["ignoring_sigterm"] - times["assumed"] == pytest.approx(9.5, abs=1)
    assert times["starting_slowly"] - times["assumed"] == pytest.approx(20, abs=1)
    assert f"down {times['ignoring_sigterm']:.1f} s if it ignores SIGTERM" in out.text
    assert (
        "assumes an instant start and needs a healthcheck" in out.findings["stop-first", "app"]["fixes"][0]["assumes"]
    )


@pytest.mark.parametrize(
    ("service", "failure"),
    [({"volumes": ["/data"]}, "update"), ({"image": "postgres"}, "update"), (STATELESS, "update")],
)
def test_run_fails_for_a_failure_case_if_survive_does(
    service: dict[str, Any], failure: str, survive: Survive, capfd: pytest.CaptureFixture[str]
) -> None:
    out = survive({"app": service}, f"{SMALL} --failure {failure}")

    code = app.main([*out.repeat_command.split()[1:], "--out", ""])

    assert code == out.code == (service is not STATELESS)
    assert ("without its data" in capfd.readouterr().out) == bool(code)


@pytest.mark.parametrize(("role", "fails"), [("singleton", True), ("stateless", False)])
def test_a_live_simulation_judges_its_failure_case(role: str, fails: bool, tmp_path: Path) -> None:
    app = {"image": "web:1", "x-sim": {"role": role}, "deploy": {"update_config": {"order": "start-first"}}}
    (tmp_path / "site.yml").write_text(json.dumps({"services": {"app": app}}))
    simulation = swarmsim.Simulation(swarmsim.load(tmp_path / "site.yml", managers=1, workers=0, failure="update"))

    simulation.advance(600_000_000)

    assert ("survives update" in [verdict.name for verdict in simulation.result().verdicts]) == fails
