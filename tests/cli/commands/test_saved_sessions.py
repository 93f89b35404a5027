"""A saved session replays in later releases, and never passes if its swarm has a real problem.

The files in `earlier-sessions` were saved by the release that they are named after. Add some with each release.
"""

import json
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.runner.live import Simulation
from swarmsim.scenario.files.stamp import SESSION, Stamp, read_stamp
from swarmsim.scenario.files.writer import as_file
from swarmsim.scenario.steps.api_references import names_in
from swarmsim.scenario.steps.daemon.rules import Daemon
from swarmsim.tools.play.session import Session
from tests.support.command import Command
from tests.tools.play.played import played_out, saved_file
from .conftest import TESTDATA

SESSIONS = TESTDATA / "earlier-sessions"
#: The checks that fail, by the name of the file after its release.
FAILING = {"no-node": ["convergence"], "crash-point": ["strict"]}
Data = dict[str, Any]

OLD_ID, OTHER_OLD_ID = "a" * 25, "b" * 25
STALE = "rpc error: code = Unknown desc = update out of sequence"
NO_DAEMON = "Cannot connect to the Docker daemon"
PASSED_EARLIER = Stamp(SESSION, "0.1.9", "PASS", "0" * 12)
NO_STAMP = None


def spec(name: str = "web", replicas: int = 2, **template: Any) -> Data:
    task = {"ContainerSpec": {"Image": "nginx"}, **template}
    return {"Name": name, "TaskTemplate": task, "Mode": {"Replicated": {"Replicas": replicas}}}


def request(at: str, api: str, body: Any = None, **more: Any) -> Data:
    return {"at": at, "api": api, "via": "m1", **({"body": body} if body else {}), **more, "live": True}


def create(at: str = "1s", name: str = "web", **template: Any) -> Data:
    return request(at, "POST /services/create", spec(name, **template))


def scale(at: str, version: int = 999, id: str = "web", **more: Any) -> Data:
    return request(at, f"POST /services/{id}/update?version={version}", spec(replicas=3), **more)


def crash(host: str = "m1", lasts: str | None = "10s", at: str = "10s") -> Data:
    return {"at": at, "crash": host, **({"for": lasts} if lasts else {}), "live": True}


def saved(*timeline: Data, stamp: Stamp | None = NO_STAMP, **keys: Any) -> str:
    data = {"cluster": {"managers": 1, "workers": 1}, "timeline": list(timeline), "duration": "100s", **keys}
    text = as_file(data, [], stamp)
    Path("session.yaml").write_text(text if stamp else text.partition("\n")[2], encoding="utf-8")
    return "session.yaml"


def replayed(*timeline: Data, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(saved(*timeline, **keys))


def failed(result: swarmsim.Result) -> list[str]:
    return [verdict.name for verdict in result.verdicts if verdict.state == "FAIL"]


def replicas(result: swarmsim.Result) -> dict[str, int]:
    return {service.name: service.spec.mode.replicas for service in result.cluster.store().services.values()}  # type: ignore[union-attr]


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("file", sorted(SESSIONS.glob("*.yaml")), ids=lambda file: file.stem)
def test_a_session_of_an_earlier_release_has_its_recorded_result(file: Path) -> None:
    result = swarmsim.run(file)

    failing = FAILING.get(file.stem.partition("-")[2], [])
    assert failed(result) == failing
    is_untested = file.stem == "0.5.0-saved-test"  # it expects a recovery of a service that no entry affects
    assert result.state == ("FAIL" if failing else "UNKNOWN" if is_untested else "PASS")


# ---- versions and IDs ----


def test_a_recorded_request_uses_the_current_version() -> None:
    result = replayed(create(), scale("10s"))

    assert result.passed
    assert replicas(result) == {"web": 3}


def test_a_handwritten_request_keeps_its_version() -> None:
    written = [{key: value for key, value in entry.items() if key != "live"} for entry in (create(), scale("10s"))]

    assert failed(replayed(*written)) == ["timeline"]


def test_a_live_simulation_refuses_a_stale_version() -> None:
    simulation = Simulation(swarmsim.Scenario(cluster={"managers": 1}, services={"web": {"image": "nginx"}}))
    simulation.advance(10_000_000)

    entry_state = simulation.act({"api": "POST /services/web/update?version=999", "via": "m1", "body": spec()})
    simulation.wait(entry_state.ended)

    assert STALE in entry_state.error


def test_a_refused_request_stays_refused_if_its_version_matches_now() -> None:
    (service,) = replayed(create()).cluster.store().services.values()

    result = replayed(create(), scale("10s", service.version, refused=STALE))

    assert result.passed
    assert replicas(result) == {"web": 2}


def test_an_id_is_found_by_the_name_in_the_body() -> None:
    result = replayed(create(), create("2s", "db"), scale("10s", id=OLD_ID))

    assert replicas(result) == {"web": 3, "db": 2}


def test_an_id_is_found_by_its_recorded_name() -> None:
    remove = request("10s", f"DELETE /services/{OLD_ID}", names={OLD_ID: "service db"})

    assert replicas(replayed(create(), create("2s", "db"), remove)) == {"web": 2}


def test_an_id_without_a_name_is_inferred_only_if_the_choice_does_not_matter() -> None:
    both = (create(), create("2s", "db"))
    first, second = request("10s", f"DELETE /services/{OLD_ID}"), request("11s", f"DELETE /services/{OTHER_OLD_ID}")

    assert replayed(create(), first).passed
    assert replayed(*both, first, second).passed
    assert failed(replayed(*both, first)) == ["timeline"]


def test_a_container_is_found_on_another_host() -> None:
    id, on_w1 = "c" * 64, create(Placement={"Constraints": ["node.role==worker"]})

    assert replayed(on_w1, request("10s", f"POST /containers/{id}/kill", names={id: "container web"})).passed
    assert not replayed(on_w1, request("10s", f"POST /containers/{id}/kill", names={id: "container db"})).passed


def test_a_join_token_is_found_by_its_role() -> None:
    token = f"SWMTKN-1-{'a' * 50}-{OLD_ID}"
    leave = request("5s", "POST /swarm/leave", via="w1")
    join = request("10s", "POST /swarm/join", {"RemoteAddrs": ["m1"], "JoinToken": token, "ListenAddr": "0.0.0.0"})

    assert replayed(leave, join | {"via": "w1", "names": {token: "token worker"}}).passed
    assert failed(replayed(leave, join | {"via": "w1"})) == ["timeline"]


def test_a_refusal_may_name_other_ids_now() -> None:
    network = request("1s", "POST /networks/create", {"Name": "net", "Driver": "overlay"})
    refused = f"network {OLD_ID} is in use by service {OTHER_OLD_ID}"
    remove = request("10s", f"DELETE /networks/{OLD_ID}", refused=refused)

    assert replayed(network, create("2s", Networks=[{"Target": OLD_ID}]), remove).passed
    assert failed(replayed(network, create("2s"), remove)) == ["timeline"]


def test_names_in_maps_the_known_ids_of_a_request_to_names() -> None:
    cluster = replayed(create()).cluster
    (id,) = cluster.store().services

    assert names_in(Daemon(cluster, "m1"), f"DELETE /services/{id}", None) == {id: "service web"}
    assert names_in(Daemon(cluster, "m1"), f"DELETE /services/{OLD_ID}", None) == {}


# ---- timing ----


def test_a_request_waits_for_a_slower_swarm_and_postpones_the_rest() -> None:
    result = replayed(create(), crash(), scale("20100ms"), crash("w1", at="30s"))

    *_, scaled, crashed = (entry.at.low for entry in result.scenario.timeline)
    assert result.passed
    assert crashed - 30_000_000 == result.ended_at - 100_000_000 == scaled - 20_100_000 > 0


def test_a_request_that_is_never_accepted_fails_at_its_recorded_time() -> None:
    result = replayed(create(), crash(lasts=None), scale("20s"))

    assert failed(result) == ["timeline"]
    assert result.scenario.timeline[-1].at.low == 20_000_000


def test_a_request_does_not_wait_for_a_fault_that_the_user_added() -> None:
    added = {"at": "19s", "crash": "m1", "for": "10s"}

    assert failed(replayed(create(), scale("20s"), added)) == ["timeline"]


def test_waiting_does_not_move_a_fault_out_of_the_period_of_an_expectation() -> None:
    timeline = (create(), crash(), scale("20100ms"), crash("m1", at="60s"))

    result = replayed(*timeline, expect=[{"leader": "any", "from": "50s", "until": "61s"}])

    assert any(name.startswith("leader") for name in failed(result))


def test_a_step_waits_only_if_the_session_is_known_to_have_passed() -> None:
    timeline = (create(), crash(), {"at": "15s", "drain": "w1", "live": True})

    assert replayed(*timeline, stamp=PASSED_EARLIER).passed
    assert failed(replayed(*timeline, stamp=PASSED_EARLIER._replace(state="FAIL"))) == ["timeline"]
    assert failed(replayed(*timeline)) == ["timeline"]


def test_waiting_does_not_rescue_a_step_that_may_have_been_refused_in_the_recording() -> None:
    drain = {"drain": "w1", "via": "m1", "live": True}

    assert failed(replayed(create(), crash(), scale("19s"), drain | {"at": "19100ms"})) == ["timeline"]
    assert replayed(create(), crash(), scale("19s"), drain | {"at": "60s"}).passed


def test_a_request_whose_refusal_depended_on_timing_has_no_effect() -> None:
    result = replayed(create(), scale("10s", refused=NO_DAEMON))

    assert result.passed
    assert replicas(result) == {"web": 2}


def test_a_refusal_that_does_not_depend_on_timing_must_recur() -> None:
    again = create("10s") | {"refused": "already exists"}

    assert replayed(create(), again).passed
    assert failed(replayed(again)) == ["timeline"]


def test_a_request_that_is_not_sent_needs_a_refusal() -> None:
    with pytest.raises(ScenarioError, match="`not_sent` needs `refused`"):
        replayed(scale("10s", not_sent=True))


# ---- the end ----


def test_a_session_continues_until_its_checks_are_decided() -> None:
    assert replayed(create(), duration="1001ms").passed
    assert failed(replayed(create(Placement={"Constraints": ["node.hostname==w9"]}), duration="2s")) == ["convergence"]


def test_a_session_does_not_continue_beyond_the_end_of_a_fault() -> None:
    pinned = create(Placement={"Constraints": ["node.hostname==w1"]})

    assert replayed(pinned, crash("w1", "40s"), duration="20s").state == "UNKNOWN"


def test_a_duration_set_by_an_option_is_not_extended(command: Command) -> None:
    assert "UNKNOWN" in command(f"run {saved(create())} -q --set duration=2s").out


def test_a_session_of_this_release_keeps_its_digest_even_if_it_is_undecided() -> None:
    cluster = swarmsim.Cluster(managers=1, workers=1)
    cluster.simulation.act({"api": "POST /services/create", "via": "m1", "body": spec()})
    cluster.save("session.yaml")

    result = swarmsim.run("session.yaml")

    assert (result.state, result.digest) == ("UNKNOWN", cluster.simulation.result().digest)


def test_an_old_session_can_be_continued_and_saved_again() -> None:
    session = Session(swarmsim.load(SESSIONS / "04f7a81-only-manager.yaml"))
    Path("again.yaml").write_text(saved_file(session), encoding="utf-8")

    result = swarmsim.run("again.yaml")

    assert result.passed
    assert (result.digest, result.scenario.adjustments) == (played_out(session).digest, ())


# ---- kind and release ----


@pytest.mark.parametrize("stamp", [Stamp(), Stamp("override"), PASSED_EARLIER])
def test_a_saved_file_names_its_kind_and_release(stamp: Stamp) -> None:
    assert read_stamp(as_file({"cluster": {}}, ["Question: why?"], stamp), has_live_entries=False) == stamp


def test_a_handwritten_file_has_no_stamp() -> None:
    assert read_stamp("cluster: {}\n# Saved by swarmsim 0.1.0: session.\n", has_live_entries=False) is None


@pytest.mark.parametrize("name", ["run -q", "test"])
@pytest.mark.parametrize(
    ("stamp", "note"),
    [
        (PASSED_EARLIER, "this session was saved by swarmsim 0.1.9"),
        (Stamp(release="0.1.9"), "this scenario was saved by swarmsim 0.1.9"),
        (NO_STAMP, "this session was saved by an earlier release"),
    ],
)
def test_only_a_failing_replay_names_the_other_release(
    command: Command, name: str, stamp: Stamp | None, note: str
) -> None:
    assert note in command(f"{name} {saved(scale('1s'), stamp=stamp)}").out
    assert "saved by" not in command(f"{name} {saved(create(), stamp=stamp)}").out


def test_a_failing_replay_of_this_release_names_no_release(command: Command) -> None:
    ran = command(f"run {saved(scale('1s'), stamp=Stamp(SESSION))}")

    assert ran.code == 1
    assert "saved by" not in ran.out


def test_a_baseline_names_its_kind_and_release(command: Command) -> None:
    command(f"test {saved(create())} --baseline baseline.json --update-baseline")

    keys = json.loads(Path("baseline.json").read_text(encoding="utf-8"))

    assert (keys["file_kind"], keys["swarmsim"]) == ("baseline", swarmsim.__version__)


@pytest.mark.parametrize("stamp", [NO_STAMP, PASSED_EARLIER])
@pytest.mark.parametrize("seed", range(1, 5))
def test_a_removal_by_id_reaches_the_same_service_in_any_order_of_the_stack(stamp: Stamp | None, seed: int) -> None:
    """In the recording, `a` was created first. Only a session with a stamp has the names of its IDs."""
    Path("st.yml").write_text("services: {a: {image: a}, b: {image: b}}")
    first_id = next(iter(replayed(stack="st.yml", seed=seed).cluster.store().services))
    names = {"names": {first_id: "service st_a"}} if stamp else {}

    result = replayed(request("10s", f"DELETE /services/{first_id}", **names), stack="st.yml", seed=seed, stamp=stamp)

    assert list(replicas(result)) == ["st_b"]
