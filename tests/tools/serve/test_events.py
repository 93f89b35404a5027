"""The events that a real program receives when engines stop, restart or fall behind.

The rules were seen on Debian 12's older engine, except for the clean end of a stream. That engine cuts the stream
after the last event, so the clean end follows the source of 29.7.2. A promotion is assumed to work like a join.
"""

import json
import time
from contextlib import closing
from pathlib import Path
from typing import Any, NamedTuple

import docker
import pytest

from swarmsim.tools.scripts.testing import ServedSwarm
from tests.tools.scripts.runs import sh

pytestmark = pytest.mark.slow

#: Unlike docker-py's `events`, this program can tell the end of a stream from a cut connection.
LISTENER = """
import docker, json, threading, time
client, START = docker.from_env(), 1_735_689_600

def at(second):
    time.sleep(START + second - time.time())

def note(text, stamp=0):
    with open("events", "a") as file:
        print(json.dumps([text, time.time() - START, stamp - START]), file=file)

def listen(**times):
    query = {key: START + seconds for key, seconds in {"until": 110, **times}.items()}
    try:
        response = client.api.get(client.api.base_url + "/events", params=query, stream=True)
    except OSError:
        return note("refused")
    try:
        for event in map(json.loads, response.iter_lines()):
            name = event["Actor"]["Attributes"].get("name", event["Actor"]["ID"]).split(".")[0]
            note(f"{event['Type']} {event['Action']} {name}", event["timeNano"] / 1e9)
        note("end")
    except OSError:
        note("cut")
"""
STOP = {"at": "10s", "stop_engine": "m1", "for": "20s"}
PARTITION = {"at": "10s", "partition": "m1", "for": "40s"}
SCALE = {"at": "40s", "scale": "api", "replicas": 2, "via": "m2"}


class Note(NamedTuple):
    text: str
    received_at: float
    stamped_at: float


@pytest.fixture(autouse=True)
def working_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def listen(program: str, *timeline: dict[str, Any], **cluster: Any) -> list[Note]:
    """Run a program against m1, whose only container takes 3 s to stop, and return its notes."""
    services = {
        name: {"image": name, "x-sim": {"stop": "3s"}, "deploy": {"placement": {"constraints": [constraint]}}}
        for name, constraint in {"web": "node.hostname == m1", "api": "node.hostname == w1"}.items()
    }
    scenario = {
        "cluster": {"managers": 1, "workers": 1, **cluster},
        "services": services,
        "timeline": list(timeline),
    }
    sh(LISTENER + program, scenario, "python")
    return [Note(*json.loads(line)) for line in Path("events").read_text().splitlines()]


def texts(notes: list[Note], prefix: str = "") -> list[str]:
    return [note.text for note in notes if note.text.startswith(prefix)]


def test_a_restarted_manager_reports_its_first_change_but_not_its_replayed_log() -> None:
    timeline = {"at": "4s", "stop_engine": "m1", "for": "6s"}, {"at": "12s", "scale": "api", "replicas": 2}
    notes = listen("at(30); listen(since=-60)", *timeline)
    assert texts(notes, "service") == ["service update api"]


def test_a_restarted_manager_reports_the_changes_that_it_missed() -> None:
    notes = listen("at(60); listen(since=-60)", STOP | {"for": "40s"}, SCALE, managers=3)
    assert [int(note.stamped_at) for note in notes if note.text.startswith("service")] == [40]


def test_a_promoted_node_does_not_report_the_swarms_history() -> None:
    timeline = {"at": "10s", "demote": "m1"}, {"at": "50s", "promote": "m1", "via": "m2"}, SCALE | {"at": "90s"}
    assert texts(listen("at(45); listen(since=45)", *timeline, managers=3), "service") == ["service update api"]


def test_only_a_snapshot_from_the_leader_reports_every_object() -> None:
    swarm = {"snapshot_interval": 2, "log_entries_for_slow_followers": 1}
    notes = listen("at(60); listen(since=-60)", STOP | {"for": "40s"}, SCALE, managers=3, swarm=swarm)
    assert set(texts(notes, "service")) == {"service update api", "service update web"}


def test_a_stopping_engine_refuses_requests_but_reports_its_containers_and_then_ends_the_stream() -> None:
    notes = listen("threading.Thread(target=listen).start(); at(11); listen(); at(20)", STOP)
    assert [(note.text, int(note.received_at)) for note in notes if note.received_at >= 10] == [
        ("container kill web", 10),
        ("refused", 11),
        ("container stop web", 13),
        ("container die web", 13),
        ("container destroy web", 13),
        ("end", 13),
    ]


@pytest.mark.parametrize(
    ("timeline", "text", "second"),
    [
        ([{"at": "1s", "remove": "web"}, STOP], "end", 10),
        ([STOP | {"for": "1s"}], "end", 11),
        ([{"at": "10s", "crash": "m1"}], "cut", 10),
        ([STOP, {"at": "11s", "crash": "m1"}], "cut", 11),
    ],
    ids=["no containers", "early restart", "crash", "crash while stopping"],
)
def test_a_stream_does_not_outlive_its_daemon(timeline: list[dict[str, Any]], text: str, second: int) -> None:
    notes = listen("at(9); listen(since=9)", *timeline)
    assert (notes[-1].text, int(notes[-1].received_at)) == (text, second)
    assert not texts(notes, "container die")


def test_a_new_daemon_has_no_events_of_the_previous_one() -> None:
    notes = listen("at(9); listen(since=9); at(40); listen(since=-60)", STOP)
    replayed = [note for note in notes if note.received_at >= 40]
    assert min(note.stamped_at for note in replayed if note.text.startswith("container")) >= 30


def test_a_late_update_has_the_leaders_time_and_a_late_removal_the_local_time() -> None:
    notes = listen("at(9); listen(since=9)", PARTITION, SCALE, {"at": "45s", "remove": "api", "via": "m2"}, managers=3)
    update, removal = (note for note in notes if note.text.startswith("service"))
    assert int(update.stamped_at) == 40
    assert update.received_at >= 50
    assert removal.stamped_at == pytest.approx(removal.received_at, abs=0.01)


def test_a_late_event_is_found_by_its_time_and_hides_newer_ones_before_it() -> None:
    program = """
at(45); client.volumes.create("data"); at(105)
listen(since=39, until=46); listen(since=44, until=46)
"""
    notes = listen(program, PARTITION, SCALE, managers=3)
    assert texts(notes) == ["service update api", "end", "end"]


def test_since_does_not_filter_live_events() -> None:
    assert "service update api" in texts(listen("listen(since=100)", SCALE | {"via": "m1"}))


def test_a_nodes_event_prefers_the_name_in_its_spec() -> None:
    program = """
at(10)
for name in ("edge", ""):
    (node,) = client.nodes.list(filters={"role": "worker"})
    node.update(node.attrs["Spec"] | {"Name": name})
listen(since=10)
"""
    assert texts(listen(program), "node") == ["node update edge", "node update w1"]


def test_a_change_on_a_paused_server_is_not_older_than_its_request() -> None:
    with (
        ServedSwarm(managers=1, workers=0, paused=True) as swarm,
        closing(docker.DockerClient(swarm.docker_host())) as client,
    ):
        since = time.time()
        client.services.create("web", name="web")
        events = client.events(since=since, until=time.time(), filters={"type": "service"}, decode=True)
        assert "create" in [event["Action"] for event in events]
