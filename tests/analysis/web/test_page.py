"""The HTML report as a file: reproducible, small, safe to open, and useful without JavaScript."""

import json
import re
from html import unescape
from html.parser import HTMLParser
from pathlib import Path

import pytest

import swarmsim
from swarmsim.analysis.history.traffic import REFUSED, SERVED
from swarmsim.analysis.report.sentences import FIELD, SENTENCES, WRITES
from swarmsim.analysis.web import html, page_of_trace
from swarmsim.cli import app
from swarmsim.trace.events import EVENTS
from swarmsim.trace.reader import read_trace

ROOT = Path(__file__).parents[3]
WORKER_CRASH = str(ROOT / "scenarios" / "worker-crash.yaml")


class Elements(HTMLParser):
    """The elements of a page, and its text outside scripts and styles."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.tags: list[tuple[str, dict[str, str | None]]] = []
        self.text = ""
        self._within = ""
        self.feed(page)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attrs)))
        self._within = tag

    def handle_endtag(self, tag: str) -> None:
        self._within = ""

    def handle_data(self, data: str) -> None:
        if self._within not in ("script", "style"):
            self.text += data


def event_links(page: str) -> list[str | None]:
    links = [attributes["href"] for tag, attributes in Elements(page).tags if tag == "a"]
    return [link for link in links if link != "#details"]


def test_the_same_run_gives_the_same_bytes() -> None:
    assert swarmsim.run(WORKER_CRASH).html() == swarmsim.run(WORKER_CRASH).html()


@pytest.mark.slow
def test_a_minute_of_eight_nodes_takes_at_most_2_mb() -> None:
    services = {f"web{i}": {"image": "nginx:1.27", "deploy": {"replicas": 20}} for i in range(5)}
    timeline = [
        {"at": "10s", "crash": "leader", "for": "10s"},
        {"at": "30s", "crash": "w1", "for": "20s"},
        {"at": "40s", "update": "web1", "image": "nginx:1.28"},
    ]
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 5}, services=services, timeline=timeline, duration="60s"
    )

    assert len(swarmsim.run(scenario).html().encode()) <= 2_000_000


def test_page_without_scripts_has_the_verdicts_and_the_timeline() -> None:
    result = swarmsim.run(WORKER_CRASH)

    text = Elements(result.html()).text

    assert "Are the replicas restored after a worker dies?" in text
    assert "web was back at 12 replicas after 19.4 s (limit 25 s)" in text
    assert result.again in text
    assert "dispatcher: marks w1 DOWN" in text
    assert "last heartbeat 16.4 s ago" in text


def test_lost_requests_appear_in_the_table_and_in_the_lanes() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        services={"web": {"image": "web:1", "ports": ["8080:80"]}},
        timeline=[
            {"at": "steady + 1s", "request": "web", "rate": "10/s", "to": "m1", "for": "20s"},
            {"at": "steady + 5s", "scale": "web", "replicas": 0},
        ],
    )
    result = swarmsim.run(scenario)
    [client] = result.history.clients

    page = result.html()

    [client_data] = data(page)["clients"]  # type: ignore[attr-defined]
    assert (client_data["sent"], client_data["served"]) == (200, client.counts[SERVED])
    assert [tuple(span) for span in client_data["lost"]] == client.lost
    assert client.lost
    row = ["10/s to web:8080", "200", str(client.counts[SERVED]), str(client.counts[REFUSED])]
    assert " ".join(row) in " ".join(Elements(page).text.split())


def test_user_supplied_text_is_escaped() -> None:
    """A trace may be untrusted. Here, every `web` in it is replaced by markup."""
    evil = "</script><script>alert('<img src=x onerror=alert(1)>')</script><!--"
    trace = read_trace((line.replace("web", evil) for line in swarmsim.run(WORKER_CRASH).trace.lines()), "evil.jsonl")

    elements = Elements(page_of_trace(trace, evil))

    tags = [tag for tag, _ in elements.tags]
    assert tags.count("script") == 2  # the data and the page's own code
    assert "img" not in tags
    assert f"runs create {evil}: 12" in elements.text


def test_page_allows_only_its_own_script_and_loads_nothing() -> None:
    page = swarmsim.run(WORKER_CRASH).html()
    policy = unescape(re.search(r'Content-Security-Policy" content="([^"]*)"', page)[1])  # type: ignore[index]
    code = re.search(r"<script>(.*?)</script>", page, re.DOTALL)[1]  # type: ignore[index]

    assert policy.startswith("default-src 'none'; ")
    assert html.csp_hash(code) in policy
    assert "unsafe" not in policy
    assert not [tag for tag, attributes in Elements(page).tags if "src" in attributes or tag == "link"]


def test_a_check_that_failed_is_a_link_to_its_event() -> None:
    result = swarmsim.run(str(ROOT / "scenarios" / "ablation" / "commit-own-term.yaml"))

    links = event_links(result.html())

    seq = int(re.search(r"\(event (\d+)\)", result.verdicts[0].seen)[1])  # type: ignore[index]
    assert links[0] == f"#e={seq}"


def test_failed_expectation_links_to_the_time_that_decided_it() -> None:
    timeline = [{"at": "steady + 5s", "crash": "w1"}]
    late = {"service": "web", "running": 6, "within": "3s", "after": "crash"}
    always = {"service": "web", "running": 6, "from": "steady"}
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2},
        services={"web": {"image": "nginx:1.27", "deploy": {"replicas": 6}}},
        timeline=timeline,
        expect=[late, always],
        duration="40s",
    )
    result = swarmsim.run(scenario)
    crash = result.history.entries.began["crash"]

    links = event_links(result.html())

    assert [v.state for v in result.verdicts[:2]] == ["FAIL", "FAIL"]
    assert links[:2] == [f"#t={(crash + 3_000_000) / 1e6:.6f}", f"#t={crash / 1e6:.6f}"]


def test_notebook_shows_the_page_in_an_iframe() -> None:
    page = swarmsim.run(WORKER_CRASH).html()

    [(tag, attributes)] = Elements(page._repr_html_()).tags

    assert tag == "iframe"
    assert attributes["srcdoc"] == page
    assert len(repr(page)) < 100


@pytest.mark.parametrize("kind", [*SENTENCES, *WRITES], ids=lambda kind: kind.__name__)
def test_sentence_template_uses_only_fields_of_its_event(kind: type) -> None:
    patterns = SENTENCES.get(kind) or " ".join(WRITES[kind].values())
    names = {name for name, _ in FIELD.findall(patterns)}

    assert kind in EVENTS
    assert names <= set(kind._fields)  # type: ignore[attr-defined]


def test_replayed_trace_has_the_same_page_data_as_its_run(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    trace, page = tmp_path / "crash.jsonl", tmp_path / "run.html"
    app.main(["run", WORKER_CRASH, "--quiet", "--trace", str(trace), "--html", str(page)])
    capsys.readouterr()

    code = app.main(["replay", str(trace)])

    assert (code, capsys.readouterr().out) == (0, f"{tmp_path}/crash.html written: open it in a browser\n")
    replayed, run = (data(path.read_text(encoding="utf-8")) for path in (tmp_path / "crash.html", page))
    assert replayed["events"] == run["events"]
    assert replayed["story"] == run["story"]


def data(page: str) -> dict[str, object]:
    match = re.search(r'<script type="application/json" id="data">(.*?)</script>', page, re.DOTALL)
    assert match
    return dict(json.loads(match[1]))


def test_a_trace_is_not_overwritten_by_its_page(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    trace = tmp_path / "trace"
    assert app.main(["run", WORKER_CRASH, "--quiet", "--trace", str(trace)]) == 0

    code = app.main(["replay", str(trace), "-o", str(trace)])

    assert code == 2
    assert "is an input of this command and is not overwritten" in capsys.readouterr().err
    assert trace.read_text().startswith("{")


@pytest.mark.parametrize(("name", "kinds"), [("worker-crash", {"PASS"}), ("ports-not-updated", {"QUALIFIED"})])
def test_a_pass_with_a_known_limitation_is_not_green(name: str, kinds: set[str], tmp_path: Path) -> None:
    trace, report, replayed = (str(tmp_path / file) for file in ("trace.jsonl", "run.html", "replay.html"))
    assert app.main(["run", name, "--quiet", "--trace", trace, "--html", report]) == 0
    app.main(["replay", trace, "-o", replayed])

    for page in (report, replayed):
        assert set(re.findall(r'class="badge (\w+)"', Path(page).read_text(encoding="utf-8"))) == kinds


def test_broken_raft_is_headed_as_violated_and_correct_raft_fails_the_expectation() -> None:
    scenario = swarmsim.load("commit-own-term")
    broken = swarmsim.run(scenario).html()
    scenario.switch([], ["commit-own-term"])

    badges = [re.findall(r'class="badge (\w+)"[^>]*>(\w+)', page) for page in (broken, swarmsim.run(scenario).html())]

    assert badges == [[("QUALIFIED", "PASS"), ("FAIL", "VIOLATED")], [("FAIL", "FAIL")]]


def test_terms_and_containers_have_different_symbols_in_the_timeline() -> None:
    raft, swarm = (
        set(re.findall(r'"cell">(L[^<]*)', swarmsim.run(name).html())) for name in ("one-vote", WORKER_CRASH)
    )

    assert "L T2" in raft
    assert "L ▪2" in swarm


def test_timeline_of_a_join_shows_the_token_before_the_certificate() -> None:
    text = Elements(swarmsim.run("from-nothing").html()).text

    assert text.index("CA: accepts the worker join token of w1") < text.index(
        "w3 get a certificate for the role WORKER"
    )


def test_a_report_has_the_messages_of_its_own_run_or_none() -> None:
    whole = swarmsim.run(WORKER_CRASH)
    stopped_early = swarmsim.run(WORKER_CRASH, until=lambda recorded: recorded.at > 10_000_000)

    assert data(whole.html())["picture"]["recording"]["rows"]  # type: ignore[index]
    assert data(stopped_early.html())["picture"]["recording"] is None  # type: ignore[index]
