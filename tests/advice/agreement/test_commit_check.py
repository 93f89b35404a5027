"""`plan --fail-on all` and a baseline fail for the same lost protections and entry points, which a line accepts."""

import json
from pathlib import Path
from typing import Any

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.api.findings import LOSSES
from tests.advice.agreement.test_protections import CONSTRAINTS, HARDENED, VALUES, WEB, Services, having
from tests.advice.plan.conftest import PlanChange, write
from tests.advice.survive.conftest import Survive, findings_of
from tests.support.command import Command

pytestmark = pytest.mark.usefixtures("in_process", "without_fixes")

NODES = "--managers 1 --workers 2 --stack shop --seeds 1 --jobs 1"
BASELINE = "--failure deploy --baseline known.json"
PORT, PROTECTION = "entry-point-lost", "protection-lost"
CHECK = {"test": "probe", "interval": "10s"}
PROXY = {
    "image": "traefik:v3.6.2",
    "command": ["--providers.swarm=true"],
    "ports": ["443:443"],
    "volumes": ["/var/run/docker.sock:/var/run/docker.sock:ro"],
    "deploy": {"placement": {"constraints": ["node.role == manager"]}},
}


def routed(rule: str = "Host(`shop.example.com`)", **deploy: Any) -> dict[str, Any]:
    labels = {"traefik.http.routers.app.rule": rule, "traefik.http.services.app.loadbalancer.server.port": "80"}
    return {"deploy": {"labels": labels, **deploy}}


def spread(label: str) -> dict[str, Any]:
    return {"deploy": {"replicas": 2, "placement": {"preferences": [{"spread": f"node.labels.{label}"}]}}}


def plan_json(command: Command, options: str) -> tuple[int, list[dict[str, Any]]]:
    ran = command(f"plan new.yml --from old.yml {NODES} {options} --json plan.json")
    assert ran.code in (0, 1), ran.text
    return ran.code, json.loads(Path("plan.json").read_text())["findings"]


def losses(command: Command, old: Services, new: Services, options: str = "", **top: Any) -> set[str]:
    """Return the kinds of loss for which both commands fail."""
    write("old.yml", old)
    write("new.yml", new, **top)
    code, findings = plan_json(command, f"--fail-on all {options}")
    planned = {each["rule"] for each in findings if each["level"] == "error" and each["rule"] in LOSSES}
    assert command(f"survive old.yml {NODES} {options} {BASELINE} --update-baseline --force").code == 0
    ran = command(f"survive new.yml {NODES} {options} {BASELINE} --json out.json")
    compared = findings_of(json.loads(Path("out.json").read_text()))
    assert planned == {cause for (cause, _), each in compared.items() if each["fails"] and cause in LOSSES}
    assert not planned or code == ran.code == 1
    return planned


@pytest.mark.parametrize(
    ("old", "new", "lost"),
    [
        pytest.param(WEB, having(WEB, {"deploy.replicas": 0}), PORT, id="public-to-0"),
        pytest.param({}, {"deploy": {"replicas": 0}}, PROTECTION, id="internal-to-0"),
        pytest.param(WEB, WEB | {"ports": []}, PORT, id="closed"),
        pytest.param(WEB, WEB | {"ports": ["8080:80"]}, PORT, id="other-number"),
        pytest.param(WEB, WEB | {"ports": ["80:80/udp"]}, PORT, id="other-protocol"),
        pytest.param(WEB, WEB | {"ports": ["80:80", "81:80"]}, "", id="one-more"),
        pytest.param({"ports": ["80"]}, {}, PORT, id="chosen-by-docker"),
        pytest.param({"ports": ["80"]}, {"ports": ["80", "81"]}, "", id="chosen-by-docker-and-kept"),
        pytest.param(routed(), {}, PORT, id="no-labels"),
        pytest.param(routed(), routed("Host(`shpo.example.com`)"), PORT, id="other-host"),
        pytest.param(routed(), routed("Host(`shop.example.com`) && PathPrefix(`/a`)"), PORT, id="narrower"),
        pytest.param(routed("Host(`shop.example.com`) && PathPrefix(`/a`)"), routed(), "", id="wider"),
        pytest.param(routed(), routed(replicas=0), PORT, id="routed-to-0"),
        pytest.param({"healthcheck": CHECK}, {"healthcheck": CHECK | {"interval": "10m"}}, PROTECTION, id="interval"),
        pytest.param({"healthcheck": CHECK}, {"healthcheck": CHECK | {"interval": "50s"}}, "", id="twice-as-long"),
        pytest.param({"healthcheck": CHECK}, {"healthcheck": CHECK | {"start_period": "9m"}}, "", id="start-period"),
        pytest.param({}, {"healthcheck": CHECK | {"interval": "1m"}}, "", id="first-check"),
        pytest.param({}, {"healthcheck": {"disable": True}}, PROTECTION, id="check-of-the-image"),
        pytest.param({"healthcheck": {"test": ["NONE"]}}, {"healthcheck": {"disable": True}}, "", id="still-disabled"),
        pytest.param({"x-sim": {"stop": "8s"}}, {"x-sim": {"stop": "8s"}, "stop_grace_period": "9s"}, "", id="in-time"),
        pytest.param({}, {"stop_grace_period": "0s"}, "", id="assumed-stop"),
    ],
)
def test_a_change_loses_what_its_clients_had(old: Any, new: Any, lost: str, command: Command) -> None:
    assert losses(command, {"app": old}, {"app": new}) == ({lost} if lost else set())


@pytest.mark.parametrize(("labels", "lost"), [("--label w1:zone=a --label w2:zone=b", {PROTECTION}), ("", set())])
def test_a_spread_is_lost_only_if_it_worked_on_the_given_nodes(labels: str, lost: set[str], command: Command) -> None:
    assert losses(command, {"app": spread("zone")}, {"app": spread("zoen")}, labels) == lost


def test_another_service_may_take_over_a_route(command: Command) -> None:
    assert losses(command, {"proxy": PROXY, "app": routed()}, {"proxy": PROXY, "renamed": routed()}) == set()


def test_the_two_commands_agree_on_generated_changes(command: Command) -> None:
    keys = {key: st.sampled_from(values) for key, values in VALUES.items() if key != CONSTRAINTS}
    keys |= {"ports": st.sampled_from([None, ["80:80"], ["80:80", "53:53/udp"]])}
    keys |= {"deploy.replicas": st.sampled_from([2, 1, 0]), "deploy.labels": st.just(routed()["deploy"]["labels"])}
    change = st.lists(st.sampled_from(sorted(keys)), max_size=2, unique=True).flatmap(
        lambda chosen: st.fixed_dictionaries({key: keys[key] for key in chosen})
    )
    seen = set()

    @settings(max_examples=25, deadline=None, derandomize=True, database=None)
    @given(change, change, st.booleans(), st.booleans())
    def law(before: dict[str, Any], after: dict[str, Any], had_proxy: bool, has_proxy: bool) -> None:
        old = {"app": having(HARDENED, before)} | ({"proxy": PROXY} if had_proxy else {})
        new = {"app": having(HARDENED, after)} | ({"proxy": PROXY} if has_proxy else {})
        seen.add(frozenset(losses(command, old, new)))

    law()
    assert {frozenset(), frozenset([PORT]), frozenset([PROTECTION])} <= seen


def printed_lines(command: Command, options: str = "") -> list[Any]:
    out = command(f"plan new.yml --from old.yml {NODES} --fail-on all {options}").out
    return [yaml.safe_load(line.strip()[2:]) for line in out.splitlines() if line.strip().startswith("+ ")]


def test_the_printed_line_accepts_only_its_own_loss(command: Command) -> None:
    old = WEB | {"healthcheck": CHECK, "deploy": {"replicas": 2}}
    new = {"image": "nginx:1.27", "healthcheck": CHECK}
    assert losses(command, {"app": old}, {"app": new}) == {PORT, PROTECTION}

    first = new | printed_lines(command)[0]
    assert losses(command, {"app": old}, {"app": first}) == {PROTECTION}

    [second] = printed_lines(command)
    assert losses(command, {"app": old}, {"app": new | {"x-sim": second}}) == set()
    assert losses(command, {"app": old}, {"app": {"image": "nginx:1.27", "x-sim": second}}) == {PROTECTION}


def test_a_file_of_an_old_version_accepts_a_loss_in_a_label(command: Command) -> None:
    old = {"app": {"ports": ["80:80", "81:81"]}}
    assert losses(command, old, {"app": {}}, version="3.3") == {PORT}

    [labels] = printed_lines(command)

    assert losses(command, old, {"app": {"deploy": {"labels": labels}}}, version="3.3") == set()


def test_a_service_that_leaves_the_file_is_accepted_at_the_top_level(command: Command) -> None:
    old, new = {"app": WEB, "mail": {"ports": ["25:25"]}, "idle": {}}, {"app": WEB}
    assert losses(command, old, new) == {PORT}
    assert plan_json(command, "--max-downtime 1m")[0] == 0
    assert plan_json(command, "--max-downtime 1m --prune")[0] == 1

    [top] = printed_lines(command)

    assert losses(command, old, new, **top) == set()
    assert plan_json(command, "--max-downtime 1m --prune")[0] == 0
    assert losses(command, old, {"idle": {}}, **top) == {PORT}


@pytest.mark.parametrize("rule", ["Host(`${HIDDEN}`)", "${HIDDEN}"])
def test_a_route_keeps_its_variable_in_reports_and_in_the_accepting_line(rule: str, command: Command) -> None:
    value = "Host(`private.example.com`)" if rule == "${HIDDEN}" else "private.example.com"
    Path("vars.env").write_text(f"HIDDEN={value}\n")
    old, env = {"app": routed(rule)}, "--env-file vars.env"
    assert losses(command, old, {"app": routed(rule, replicas=2)}, env) == set()
    assert losses(command, old, {"app": {}}, env) == {PORT}

    [line] = printed_lines(command, env)

    assert not any("private" in Path(name).read_text() for name in ("known.json", "out.json", "plan.json"))
    assert losses(command, old, {"app": line}, env) == set()


@pytest.mark.parametrize(
    ("options", "code"),
    [("", 0), ("--max-downtime 1h", 1), ("--fail-on outage", 1), ("--fail-on data", 0), ("--fail-on none", 0)],
)
def test_a_closed_port_fails_any_limit_and_its_category(options: str, code: int, plan: PlanChange) -> None:
    planned = plan({"app": WEB}, {"app": WEB | {"ports": []}}, f"--managers 1 --workers 0 {options}")

    assert (planned.code, planned.rules("error" if code else "warning")) == (code, [PORT])
    assert "meets" not in planned.text


@pytest.mark.parametrize(("categories", "code"), [("all", 1), ("data", 1), ("outage,release", 0)])
def test_fail_on_selects_among_the_errors_of_a_plan(categories: str, code: int, plan: PlanChange) -> None:
    old, new = (
        {"db": {"image": "postgres:16", "volumes": [f"{v}:/var/lib/postgresql/data"]}} for v in ("rows", "more")
    )

    assert plan(old, new, f"--managers 1 --workers 0 --fail-on {categories}").code == code


@pytest.mark.parametrize(("image", "code"), [("postgres:16", 1), ("app:1", 0)])
def test_a_change_fails_if_it_is_certain_to_give_the_next_update_two_writers(
    image: str, code: int, plan: PlanChange
) -> None:
    old = {"image": image, "volumes": ["rows:/var/lib/postgresql/data"]}
    new = having(old, {"deploy.update_config.order": "start-first"})

    assert plan({"db": old}, {"db": new}, "--managers 1 --workers 0 --fail-on all").code == code


def test_stop_first_is_a_loss_for_a_single_replica_too(command: Command) -> None:
    old, new = ({"app": routed(replicas=1, update_config={"order": each})} for each in ("start-first", "stop-first"))

    assert losses(command, old, new) == {PROTECTION}


def test_old_weaknesses_and_the_usual_downtime_pass(plan: PlanChange) -> None:
    assert plan({"app": WEB}, {"app": WEB | {"image": "nginx:1.28"}}, "--fail-on all").code == 0


@pytest.mark.parametrize(
    ("new", "code"),
    [
        ({"proxy": PROXY, "app": routed(), "dns": {"ports": ["53:53/udp"]}}, 0),
        ({"proxy": PROXY, "app": {}, "dns": {"ports": ["53:53/udp"]}}, 1),
        ({"proxy": PROXY, "app": routed(), "dns": {}}, 1),
    ],
)
def test_an_older_baseline_is_compared_by_its_entry_points(new: Services, code: int, survive: Survive) -> None:
    options = f"--managers 1 --workers 0 {BASELINE}"
    survive({"proxy": PROXY, "app": routed(), "dns": {"ports": ["53:53/udp"]}}, f"{options} --update-baseline")
    data = json.loads(Path("known.json").read_text())
    del data["addresses"]
    data["protections"] = {name: dict(list(own.items())[:14]) for name, own in data["protections"].items()}
    Path("known.json").write_text(json.dumps(data))

    assert survive(new, options).code == code


def test_an_orphan_that_holds_a_host_port_is_named_and_prune_cures_it(plan: PlanChange) -> None:
    proxy = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}

    [error] = [each for each in plan({"old": proxy}, {"new": proxy}).data["findings"] if each["level"] == "error"]

    assert "held by old" in json.dumps(error["details"]) and "--prune" in json.dumps(error["fixes"])
    assert plan({"old": proxy}, {"new": proxy}, "--managers 1 --workers 0 --prune --fail-on all").code == 0
