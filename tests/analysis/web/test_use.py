"""Uses the HTML report in a browser: links, keys, search and chains of causes."""

import json
import re
from collections.abc import Iterator
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, expect

import swarmsim
from swarmsim.analysis.report.chain import chain as causal_chain
from swarmsim.analysis.web import page_of_trace
from swarmsim.analysis.web.data import run_data
from swarmsim.analysis.web.html import SHARED_MODULES
from swarmsim.trace.events import BecameLeader, ContainerStarted, FaultStarted
from swarmsim.trace.reader import read_trace
from .browser import evaluated, script
from .driver import chromium
from .test_layout import report

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
WORKER_CRASH = str(ROOT / "scenarios" / "worker-crash.yaml")

#: JavaScript helpers that press keys and read the page.
TOOLS = """
const byId = (id) => document.getElementById(id);
const press = (key, more = {}) => {
  document.body.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, ...more }));
};
const line = () => document.querySelector("#story tr[aria-current] a").textContent;
const why = () => [...document.querySelectorAll("#why a")].map((link) => link.textContent);
"""

#: Draws lanes 600 pixels wide, and collects each drawn text with its position in `texts`.
LANES = """
const texts = [];
CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
  texts.push({ text, from: x, until: x + this.measureText(text).width, y });
};
const lanes = new Lanes(make("canvas"), new Model(data), () => {});
lanes.draw();
"""

LATE = """
cluster: {managers: 1, workers: 1}
services: {web: {image: nginx}}
timeline:
  - {at: 20s, join: late, as: worker}
  - {at: 40s, update: web, image: "registry.example.org/a/path/that/goes/on/and/on/and/on/as/long/as/the/lanes:1.2.3"}
  - {at: 58s, scale: web, replicas: 3, via: w1, refused: not a swarm manager}
duration: 60s
"""


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with chromium() as started:
        yield started


def opened(browser: Browser, html: str, folder: Path, hash_: str) -> str:
    """Return the DOM of a report after its scripts have run."""
    with report(browser, html, folder, hash_) as page:
        return page.content()


def driven(browser: Browser, html: str, code: str, folder: Path) -> str:
    """Run `code` in a report, and return the texts that it passes to `say`, joined by "|"."""
    with report(browser, html, folder) as page:
        return page.evaluate(script(TOOLS + code))


def on_lanes(browser: Browser, code: str, result: swarmsim.Result, folder: Path) -> Any:
    """Run `code` on the lanes of a run, and return its JSON output."""
    with report(browser, "<!DOCTYPE html>", folder) as page:
        return json.loads(page.evaluate(script(LANES + code, SHARED_MODULES, run_data(result.history))))


def drawn(browser: Browser, code: str, folder: Path) -> Any:
    """Run `code` on the lanes of a run in which a node joins late, and return its JSON output."""
    file = folder / "late.yaml"
    file.write_text(LATE, encoding="utf-8")
    return on_lanes(browser, code, swarmsim.run(file), folder)


def test_event_link_opens_its_time_with_the_causes_back_to_the_fault(browser: Browser, tmp_path: Path) -> None:
    result = swarmsim.run(WORKER_CRASH)
    last = list(result.trace.of(ContainerStarted))[-1]

    shown = opened(browser, result.html(), tmp_path, f"#e={last.seq}")

    causes = re.search(r'<ol id="why" class="events">(.*?)</ol>', shown, re.DOTALL)
    assert causes
    chain = [int(seq) for seq in re.findall(r'href="#e=(\d+)"', causes[1])]
    assert [seq for seq in chain if seq not in result.history.pipeline.via.values()] == [
        r.seq for r in result.trace.chain(last.seq)
    ]
    assert type(result.trace[chain[-1]].event) is FaultStarted
    assert f'<output id="now" aria-live="off">{last.at / 1e6:.3f} s</output>' in shown


def test_the_browser_shows_the_same_chain_as_why() -> None:
    """The chain includes the dispatcher's message, the election timeout and the effect of the partition."""
    result = swarmsim.run(str(ROOT / "scenarios" / "partition-leader.yaml"))
    seqs = [recorded.seq for recorded in result.trace.of(BecameLeader, ContainerStarted, FaultStarted)]
    code = f"const model = new Model(data); say(JSON.stringify({seqs}.map((seq) => model.chain(seq))));"

    chains = json.loads(evaluated(code, ("model.js",), run_data(result.history)))

    shown = [[link["text"] for link in links] for links in chains]
    assert shown == [[link.text.replace(".0 s", " s") for link in causal_chain(result.history, seq)] for seq in seqs]
    assert all(word in str(shown) for word in ("election timeout", "keep the quorum", "the dispatcher sends"))


def test_a_click_on_a_task_shows_its_way_through_the_stages(browser: Browser, tmp_path: Path) -> None:
    code = """
const texts = (selector) => [...document.querySelectorAll(selector)].map((one) => one.textContent);
press("End");
[...document.querySelectorAll(".chip")].find((chip) => chip.textContent === "web.2").click();
say(texts("#pipeline h3")[0].split(" ")[0]); say([...new Set(texts("#pipeline td:nth-child(2)"))]);
document.querySelectorAll("#pipeline a")[3].click();
say(why()[0]);
press("3"); say(texts(".step a").length); say(texts(".stage.busy h3"));
"""

    output = driven(browser, swarmsim.run(WORKER_CRASH).html(), code, tmp_path).split("|")

    assert output == [
        "web.2",
        "API,orchestrator,allocator,scheduler,dispatcher,agent",
        "the allocator moves web.2 from NEW to PENDING",
        "3",
        "3\u00a0allocator",
    ]


def test_closed_gossip_port_leaves_the_raft_links_intact(browser: Browser, tmp_path: Path) -> None:
    code = """
say(JSON.stringify([250, 400].map((time) => {
  byId("time").value = time * 1e6;
  byId("time").dispatchEvent(new Event("input"));
  press("1");
  const crosses = document.querySelectorAll(".cross").length;
  press("4");
  const row = [...document.querySelectorAll(".beliefs tr")].find((one) => one.cells[0].textContent === "m3");
  return [crosses, [...row.querySelectorAll("th, td > span")].map((one) => one.textContent)];
})));
"""
    result = swarmsim.run(str(ROOT / "scenarios" / "identity" / "three-detectors.yaml"))

    gossip_closed, raft_closed = json.loads(driven(browser, result.html(), code, tmp_path))

    assert gossip_closed[0] == 0
    assert gossip_closed[1][2:4] == ["Reachable", "READY"]
    assert gossip_closed[1][4].startswith("dead ")
    assert raft_closed == [2, ["m3", "on", "Unreachable", "DOWN", "alive"]]


def test_page_can_be_used_with_only_the_keyboard(browser: Browser, tmp_path: Path) -> None:
    code = """
press("Home"); say(byId("now").textContent);
press("ArrowRight", { shiftKey: true }); press("ArrowRight", { shiftKey: true }); say(line());
press("ArrowRight"); say(why()[0]);
press("ArrowLeft"); say(why()[0]);
press("ArrowLeft", { shiftKey: true }); say(line());
press("/"); say(document.activeElement.id);
press("End"); say(byId("now").textContent);
press(" "); say(byId("play").textContent);
press(" "); say(byId("play").textContent);
"""

    output = driven(browser, swarmsim.run(WORKER_CRASH).html(), code, tmp_path).split("|")

    assert output == [
        "0.000 s",
        "FAULT: w1 loses power for 30 s, which takes down web.2 and web.8",
        "w1 goes down (power)",
        "a fault starts: crash w1 (power off) for 30 s",
        "steady: all replicas are running",
        "search",
        "60.000 s",
        "Pause",
        "Play",
    ]


def test_search_finds_events_and_a_click_on_a_manager_explains_its_role(browser: Browser, tmp_path: Path) -> None:
    code = """
const search = byId("search");
search.value = "w1 GOES down"; search.dispatchEvent(new Event("input")); say(byId("count").textContent);
search.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter" })); say(byId("now").textContent);
press("End");
press("1");
document.querySelector(".ring .leader").dispatchEvent(new MouseEvent("click", { bubbles: true })); say(why()[0]);
"""
    result = swarmsim.run(str(ROOT / "scenarios" / "leader-crash.yaml"))
    page = driven(browser, result.html(), code.replace("w1", "m1"), tmp_path)

    count, now, why = page.split("|")

    assert count == f"1 of {len(result.trace)} events"
    assert now == f"{result.history.entries.actions[-1].at / 1e6:.3f} s"
    assert (
        why == f"{result.history.nodes.leader.now} becomes leader in term {result.history.nodes.by_name['m2'].term.now}"
    )


def test_two_runs_can_be_compared_at_the_same_time(browser: Browser, tmp_path: Path) -> None:
    """Figure 8 of the Raft paper is compared with the same run under the rule that prevents it."""
    scenario = swarmsim.load(str(ROOT / "scenarios" / "ablation" / "commit-own-term.yaml"))
    broken = swarmsim.run(scenario).html()
    scenario.switch([], ["commit-own-term"])
    other = tmp_path / "other.html"
    other.write_text(swarmsim.run(scenario).html(), encoding="utf-8")

    with report(browser, broken, tmp_path) as page:
        page.evaluate("window.location.hash = '#t=4.3'")
        expect(page.locator("#now")).to_have_text("4.300 s")
        page.set_input_files("#file", other)
        expect(page.locator("#other-picture td").first).to_be_attached()
        title = page.text_content("#other-title") or ""
        applied = [page.locator(f"#{name} td .committed").count() for name in ("picture", "other-picture")]

    assert "FAIL · commit-own-term · seed 1" in title  # it expects the violation that the rule prevents
    assert applied == [1, 0]  # one server alone has committed index 2


def test_names_that_contain_markup_are_escaped_in_all_tables(browser: Browser, tmp_path: Path) -> None:
    evil = "<img src=x onerror=alert(1)>"
    trace = read_trace((line.replace("web", evil) for line in swarmsim.run(WORKER_CRASH).trace.lines()), "evil.jsonl")

    shown = opened(browser, page_of_trace(trace, evil), tmp_path, "#t=24")

    assert "<img" not in shown
    assert shown.count("&lt;img src=x onerror=alert(1)&gt;.2") > 5


def test_step_labels_stay_within_the_lanes(browser: Browser, tmp_path: Path) -> None:
    code = "say(JSON.stringify([lanes.width, texts.filter(({ y }) => y < lanes.groups[0].y)]));"

    width, texts = drawn(browser, code, tmp_path)

    output = [text["text"] for text in texts]
    assert output[0] == "join late: as worker"
    assert re.fullmatch(r"update web: image registry\.example\.org/a.*…", output[1])
    assert output[2] == "scale web to 3 (refused)"
    assert all(text["from"] >= 0 and text["until"] <= width for text in texts)


def test_labels_of_close_steps_are_shortened_and_do_not_overlap(browser: Browser, tmp_path: Path) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 6},
        timeline=[{"at": f"{5 + 4 * i}s", "partition": f"w{i + 1}"} for i in range(6)],
        duration="60s",
    )
    code = """
texts.length = 0;
lanes.kinds = ["node"];
lanes.draw();
say(JSON.stringify(texts.filter(({ y }) => y < lanes.groups[0].y)));
"""

    texts = on_lanes(browser, code, swarmsim.run(scenario), tmp_path)

    assert len(texts) == 6
    assert all(
        earlier["until"] <= later["from"] for earlier, later in combinations(texts, 2) if earlier["y"] == later["y"]
    )


def test_node_lane_starts_when_the_node_joins(browser: Browser, tmp_path: Path) -> None:
    code = """
const lane = lanes.groups.at(-1).lanes.find((one) => one.thing.name === "late");
const inside = texts.filter(({ from, y }) => from > lanes.left && y > lane.y && y < lane.y + lane.height);
say(JSON.stringify(inside.map(({ text, from }) => [text, lanes.timeAt(from) / 1e6])));
"""

    texts = drawn(browser, code, tmp_path)

    assert texts
    assert all(at >= 20 for _, at in texts)


def test_after_many_changes_within_a_pixel_a_lane_shows_the_last_value(browser: Browser, tmp_path: Path) -> None:
    code = """
const burst = { times: Array.from({ length: 5000 }, (_, i) => 1e6 + i), at: (time) => time - 1e6 };
say(JSON.stringify([...lanes.spans(0, burst)]));
"""

    spans = drawn(browser, code, tmp_path)

    assert len(spans) <= 3
    assert spans[-1][2] == [4999]
