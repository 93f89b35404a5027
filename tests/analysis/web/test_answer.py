"""The report of a run that passed states its result in one sentence beside the verdict."""

import pytest
from playwright.sync_api import expect

import swarmsim
from swarmsim.analysis.report.saved import trace_lines
from swarmsim.analysis.web import page_of_trace
from swarmsim.trace.reader import read_trace
from .driver import chromium
from .test_failures import header
from .test_layout import LARGE_LAPTOP, report

pytestmark = pytest.mark.slow

SENTENCES = {
    "maintenance": "web lacked replicas for 6.2 s, at worst 3/6.",
    "scale": "web had no outage.",
    "leader-crash": "was the leader at the end, after 10.6 s without a working leader.",
    "no-quorum": "there was no working leader from 10.0 s until the end",
    "partition-leader": "web was partly unreachable",
    "gossip-port-blocked": "web lost 60 of 60 requests",
    "higher-term": "s2 and s1 both led in term 3",
    "pending-task-not-retried": "web ends with 1 of 2 replicas; web was down for 25.5 s; web.1: its task is PENDING",
    "job-waits-for-node": "the job batch completed 0 tasks",
    "swarmkit-1204-update-paused": "its update is paused.",
}


def test_the_sentence_is_on_the_first_screen_unless_the_future_is_hidden(tmp_path):
    html = swarmsim.run("worker-crash", seed=1).html()
    with chromium() as browser, report(browser, html, tmp_path, viewport=LARGE_LAPTOP) as page:
        sentence = page.locator("#top #sentence")
        expect(sentence).to_have_text("web was at 10/12 for 19.4 s.")
        expect(sentence).to_be_in_viewport(ratio=1)

        page.check("#hide")
        expect(sentence).to_be_hidden()


@pytest.mark.parametrize("name", SENTENCES)
def test_a_run_and_its_replay_state_the_result(name):
    result = swarmsim.run(name, seed=1)
    replayed = page_of_trace(read_trace(trace_lines(result), "run.jsonl"), name)

    assert SENTENCES[name].replace(" ", "") in header(result.html()).text.replace(" ", "")
    assert header(replayed).text == header(result.html()).text


def test_a_service_that_was_scaled_down_in_an_outage_is_not_called_back():
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "nodes": {"m1": {"availability": "drain"}}},
        services={"web": {"image": "web:1"}},
        timeline=[{"at": "10s", "crash": "w1"}, {"at": "15s", "scale": "web", "replicas": 0}],
    )

    assert "web was down for 5.0 s." in header(swarmsim.run(scenario).html()).text


@pytest.mark.parametrize(
    ("service", "warning"),
    [
        ({"image": "postgres:16"}, "db started without its data: no volume"),
        ({"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"]}, "volume data stayed on w1"),
        ({"image": "nginx:1.27"}, ""),
    ],
)
def test_a_service_that_is_back_without_its_data_is_not_only_called_back(service, warning):
    scenario = swarmsim.Scenario(
        cluster={
            "managers": 1,
            "workers": 2,
            "nodes": {"m1": {"availability": "drain"}, "w2": {"availability": "pause"}},
        },
        services={"db": service},
        volumes={"data": {}},
        timeline=[{"at": "15s", "activate": "w2"}, {"at": "20s", "crash": "w1"}],
    )
    result = swarmsim.run(scenario)
    text = header(result.html()).text

    assert warning in text if warning else "data" not in text
    assert warning in header(page_of_trace(read_trace(trace_lines(result), "run.jsonl"), "run")).text
