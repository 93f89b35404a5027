"""Measures the live page in Chromium, with 5 managers, 10 workers and 60 tasks (docs/performance.md).

python -m tests.benchmarks.viewer_bench
"""

from __future__ import annotations

from statistics import median

import swarmsim
from swarmsim.play.session import Session, with_heartbeats
from tests.web.driver import PAUSED, chromium, served, tab

SWARM = {
    "cluster": {"managers": 5, "workers": 10},
    "services": {name: {"image": f"{name}:1", "deploy": {"replicas": 20}} for name in ("web", "api", "jobs")},
}

ADVANCE = """async (by) => {
  const to = page.model.end + by;
  while (page.model.end < to) await page.request({ op: "advance", to });
  page.go(to);
}"""

#: Frames per second while playing.
FRAMES = """async (view) => {
  page.setView(view);
  page.play();
  const began = performance.now();
  let frames = 0;
  for (; performance.now() - began < 4000; frames++) await new Promise(requestAnimationFrame);
  page.stop();
  return frames / 4;
}"""

#: Milliseconds from a click on the first item of a node's menu (Crash or Restart) to the frame that shows its effect.
CLICK = """async (name) => {
  const card = () => document.querySelector(`[data-pick="node ${name}"]`).closest(".node");
  const wasOff = card().matches(".off");
  card().click();
  await new Promise(requestAnimationFrame);
  const began = performance.now();
  document.querySelector("#menu button").click();
  while (card().matches(".off") === wasOff) await new Promise(requestAnimationFrame);
  return performance.now() - began;
}"""


def main() -> None:
    session = Session(with_heartbeats(swarmsim.Scenario(**SWARM)))
    with chromium() as browser, served(session, PAUSED) as address, tab(browser, address) as page:
        page.wait_for_selector("#views button")
        page.evaluate(ADVANCE, 5_000_000)
        page.evaluate("page.act({ update: 'web', image: 'web:2' })")
        for view in ("raft", "cluster", "pipeline", "gossip"):
            print(f"{view}: {page.evaluate(FRAMES, view):.0f} frames per second during a rolling update")
        page.evaluate("page.setView('cluster')")
        took = []
        for i in range(120):
            took.append(page.evaluate(CLICK, f"w{i // 2 % 10 + 1}"))
            page.evaluate(ADVANCE, 2_000_000)
        for name, part in (("the first 20 actions", took[:20]), ("20 actions after 100", took[100:])):
            print(f"{name}: median {median(part):.0f} ms, slowest {max(part):.0f} ms")


if __name__ == "__main__":
    main()
