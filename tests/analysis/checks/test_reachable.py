"""`reachable_within`, `serving` and `needs` follow the same routes, and a PASS of `restored_within` hides nothing."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.missing import main_obstacle
from swarmsim.analysis.report.page import quiet_lines
from swarmsim.analysis.report.why import explain
from swarmsim.cli.app import main

Data = dict[str, Any]


def on(node: str, **keys: Any) -> Data:
    return {"image": "app:1", "deploy": {"placement": {"constraints": [f"node.hostname=={node}"]}}, **keys}


def scenario(expect: Data, *timeline: Data, **keys: Any) -> swarmsim.Scenario:
    keys = {"cluster": {"managers": 1, "workers": 2}, "services": {"web": on("w1", ports=["8080:80"])}, **keys}
    return swarmsim.Scenario(timeline=[{"at": "steady + 5s", **entry} for entry in timeline], expect=[expect], **keys)


def run(expect: Data, *timeline: Data, **keys: Any) -> swarmsim.Result:
    """Run as `swarmsim test` does, which simulates gossip only if a verdict depends on it."""
    return swarmsim.run(scenario(expect, *timeline, **keys), gossip=False)


RESTORED, REACHABLE = ({"service": "web", key: "30s"} for key in ("restored_within", "reachable_within"))
BLOCKED_OVERLAY = {"partition": "w1", "port": 4789, "for": "2m"}
#: Faults that leave the container running, and what the verdict says about each.
HIDDEN = [
    (BLOCKED_OVERLAY, "the overlay traffic between w2 and w1 was blocked"),
    ({**BLOCKED_OVERLAY, "direction": "in"}, "the overlay traffic between w2 and w1 was blocked"),
    ({**BLOCKED_OVERLAY, "port": 7946}, "the gossip between w2 and w1 was blocked"),
    ({"loss": "w1", "share": "99%", "for": "2m"}, "gossip"),
]


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "cause"), HIDDEN)
def test_a_restored_service_that_clients_cannot_reach_says_so_and_is_caveat(fault: Data, cause: str) -> None:
    result = run(RESTORED, fault)

    verdict = result.verdicts[0]
    assert result.passed and "clients could not reach web" in verdict.seen and cause in verdict.seen
    assert "clients could not" in " ".join(line.text.strip() for line in quiet_lines(result))
    assert replace(result, strict=True).state == "FAIL"


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "cause"), HIDDEN)
def test_reachable_within_fails_while_the_route_is_missing(fault: Data, cause: str) -> None:
    verdict = run(REACHABLE, fault).verdicts[0]

    assert verdict.state == "FAIL" and cause in verdict.seen
    assert run({"service": "web", "reachable_within": "5m"}, fault).passed


@pytest.mark.parametrize("fault", [{"kill": "web"}, {"crash": "w1", "for": "10s"}])
def test_an_outage_that_ends_for_clients_too_passes_if_strict(fault: Data) -> None:
    for expect in (RESTORED, REACHABLE, {"reachable_within": "30s"}):
        assert replace(run(expect, fault), strict=True).passed


@pytest.mark.parametrize("side", ["m1", "w1"])
def test_a_replica_is_unreachable_if_every_other_node_is_cut_off_from_it(side: str) -> None:
    keys = {"cluster": {"managers": 1, "workers": 1}, "services": {"web": on("m1", ports=["8080:80"])}}

    assert run(REACHABLE, {"partition": side, "for": "1m"}, **keys).verdicts[0].state == "FAIL"
    assert run(REACHABLE, {"partition": side, "for": "3s"}, **keys).verdicts[0].state == "PASS"


def test_the_only_node_that_is_not_cut_off_still_serves() -> None:
    keys = {"cluster": {"managers": 1, "workers": 1}, "services": {"web": on("m1", ports=["8080:80"])}}
    serving = {"service": "web", "serving": 1, "from": "partition", "until": "partition.end"}

    assert run(serving, {"partition": "w1", "for": "1m"}, **keys).verdicts[0].state == "PASS"


def test_the_summary_says_when_the_route_was_missing_for_several_reasons() -> None:
    late_gossip = {"at": "steady + 100s", "partition": "w1", "port": 7946, "for": "3m"}
    one, two = (run(REACHABLE, BLOCKED_OVERLAY, *more).history for more in ([], [late_gossip]))

    assert main_obstacle(one, "web", one.unreachable["web"].down_periods).endswith("was blocked")
    assert "(the longest of " in main_obstacle(two, "web", two.unreachable["web"].down_periods)


def test_a_blocked_port_on_another_node_does_not_make_the_service_unreachable() -> None:
    verdict = run(REACHABLE, {**BLOCKED_OVERLAY, "partition": "w2"}).as_if_tested().verdicts[0]

    assert verdict.passed
    assert verdict.seen.startswith("no outage, but clients on w2 were left out")


@pytest.mark.parametrize("peer", ["m1", "w2", "w3"])
def test_a_replica_that_one_healthy_node_cannot_reach_serves_but_is_not_reachable(peer: str) -> None:
    fault, cluster = {**BLOCKED_OVERLAY, "peers": peer}, {"managers": 1, "workers": 3}

    assert f"between {peer} and w1 was blocked" in run(REACHABLE, fault, cluster=cluster).verdicts[0].seen
    assert run({"service": "web", "serving": 1, "from": "steady"}, fault, cluster=cluster).passed


@pytest.mark.parametrize(("node", "peer"), [("w1", "w2"), ("w2", "w1")])
def test_a_blocked_link_is_a_hit_whichever_side_is_named(node: str, peer: str) -> None:
    fault = {**BLOCKED_OVERLAY, "partition": node, "peers": peer}

    assert not run({"reachable_within": "5m"}, fault).unused


@pytest.mark.parametrize(("seed", "state"), [(3, "FAIL"), (1, "PASS")])
def test_the_run_lasts_until_gossip_has_restored_the_route(seed: int, state: str) -> None:
    fault = {"partition": "w1", "for": "9s"}
    reachable, restored = (
        run({"service": "web", key: "15s"}, fault, seed=seed) for key in ("reachable_within", "restored_within")
    )

    assert (reachable.state, restored.state, bool(restored.verdicts[0].caveat)) == (state, "PASS", state == "FAIL")
    for result in (reachable, restored):
        assert result.history.unreachable["web"].outages[-1].until <= result.ended_at


def test_a_block_that_never_ends_fails_at_the_deadline_unless_the_run_is_too_short() -> None:
    fault, expect = {"partition": "w1", "port": 4789}, {"service": "web", "reachable_within": "10m"}

    assert run(expect, fault).verdicts[0].state == "FAIL"
    assert run(expect, fault, duration="5m").verdicts[0].state == "UNKNOWN"


def test_requests_that_another_node_loses_count_for_reachable_within() -> None:
    fault, expect = {"partition": "w1", "for": "9s"}, {"service": "web", "reachable_within": "15s"}
    requests = {"at": "steady", "request": "web", "rate": "10/s"}

    assert run(expect, fault, seed=2).passed
    assert "requests through some nodes were lost" in run(expect, fault, requests, seed=2).verdicts[0].seen


def test_requests_to_a_node_that_is_off_do_not_count_for_reachable_within() -> None:
    requests = {"at": "steady", "request": "web", "rate": "10/s"}

    assert run(REACHABLE, {"crash": "w2", "for": "2m"}, requests).passed


@pytest.mark.slow
def test_test_prints_the_caveat_of_a_passing_file(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "blocked.yaml"
    path.write_text(json.dumps(scenario(RESTORED, BLOCKED_OVERLAY).data))

    assert (main(["test", str(path)]), main(["test", str(path), "--strict"])) == (0, 1)
    assert "warning: seed 1: line 1: web restored within 30s: no outage, but clients" in capsys.readouterr().out


def test_why_explains_an_unreachable_replica() -> None:
    result = run(RESTORED, BLOCKED_OVERLAY)

    text = explain(result.history, result.verdicts, "", "web", 60_000_000)

    assert "1 of 1 replica available, 0 reachable" in text and "overlay traffic" in text


# ---- serving ----
@pytest.mark.slow
@pytest.mark.parametrize(
    ("port", "serving"), [({}, "FAIL"), ({"port": 4789}, "FAIL"), ({"port": 7946}, "FAIL"), ({"port": 2377}, "PASS")]
)
def test_a_task_that_no_client_can_reach_runs_but_does_not_serve(port: Data, serving: str) -> None:
    fault = {"partition": "w1", "for": "2m", **port}
    period = {"service": "web", "from": "partition", "until": "partition.end"}

    assert run(period | {"serving": "1.."}, fault).verdicts[0].state == serving
    assert run(period | {"running": "1.."}, fault).verdicts[0].state == "PASS"


def test_when_can_wait_for_a_service_to_stop_serving_behind_a_firewall() -> None:
    drain = {"at": "steady", "when": {"service": "web", "serving": 0}, "drain": "w2"}

    entries = run(RESTORED, BLOCKED_OVERLAY, drain).history.entries

    assert entries.began["drain"] == entries.began["partition"] + 1


# ---- needs ----
def with_needs(*timeline: Data, encrypted: bool = False) -> str:
    """Return the verdict on whether api, which needs db, serves during the second minute of the partition."""
    services = {"db": on("w1", networks=["back"]), "api": on("w2", networks=["back"])}
    services["api"]["x-sim"] = {"needs": {"db": "fail"}}
    networks = {"back": {"driver_opts": {"encrypted": "true"}} if encrypted else {}}
    expect = {"service": "api", "serving": 1, "from": "partition + 1m", "until": "partition + 2m"}
    cluster = {"managers": 1, "workers": 3}
    result = run(expect, *timeline, services=services, networks=networks, cluster=cluster)
    is_failing = result.history.downtime["api"].total_down > 60_000_000
    assert is_failing == (result.verdicts[0].state == "FAIL")
    return str(result.verdicts[0].state)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("port", "encrypted", "state"),
    [(7946, False, "FAIL"), (4789, False, "FAIL"), ("esp", True, "FAIL"), ("esp", False, "PASS"), (4789, True, "PASS")],
)
def test_a_need_is_met_only_while_a_request_would_be_served(port: Any, encrypted: bool, state: str) -> None:
    assert with_needs({"partition": "w1", "port": port, "for": "3m"}, encrypted=encrypted) == state


def test_a_need_is_unmet_until_its_node_has_heard_of_the_new_task() -> None:
    services = {"db": on("w1", networks=["back"]), "api": on("w2", networks=["back"])}
    services["api"]["x-sim"] = {"needs": {"db": "fail"}}
    timeline = [
        {"partition": "w2", "port": "7946/udp", "for": "2m"},
        {"at": "partition + 10s", "kill": "db"},
        {"at": "partition + 10s", "request": "db", "from": "api", "rate": "10/s", "for": "90s"},
    ]

    history = run({"restored_within": "5m"}, *timeline, services=services, networks={"back": {}}).history

    (lost,) = history.clients[0].lost
    assert lost.length > history.downtime["db"].down + 2_000_000
    assert history.downtime["api"].outages[-1].until == pytest.approx(lost.until, abs=200_000)
