"""Measures the live page in Chromium, with 5 managers, 10 workers and 60 tasks.

It prints wall-clock times and CPU times, which a busy machine distorts less. A CPU time is the sum for the page's main
thread and this process, which runs the session.

python -m tests.benchmarks.viewer_bench
"""

import time
from statistics import median

import swarmsim
from swarmsim.tools.play.session import Session, with_heartbeats
from tests.analysis.web.driver import PAUSED, chromium, tab
from tests.tools.play.serving import served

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

OPEN_MENU = """async (name) => {
  window.card = document.querySelector(`[data-pick="node ${name}"]`).closest(".node");
  card.click();
  for (let i = 0; i < 2; i++) await new Promise(requestAnimationFrame);
}"""

#: Milliseconds from a click on Crash to the frame that shows its effect.
CRASH = """async () => {
  const began = performance.now();
  document.querySelector("#menu button").click();
  while (!card.matches(".off")) {
    if (performance.now() - began > 10000) throw new Error("the node did not crash");
    await new Promise(requestAnimationFrame);
  }
  return performance.now() - began;
}"""


def main() -> None:
    session = Session(with_heartbeats(swarmsim.Scenario(**SWARM)))
    with chromium() as browser, served(session, PAUSED) as address, tab(browser, address) as page:
        page.wait_for_selector("#views button")
        page.evaluate(ADVANCE, 5_000_000)
        page.evaluate("page.act({ update: 'web', image: 'web:2' })")
        devtools = page.context.new_cdp_session(page)
        devtools.send("Performance.enable", {"timeDomain": "threadTicks"})

        def cpu() -> float:
            metrics = {metric["name"]: metric["value"] for metric in devtools.send("Performance.getMetrics")["metrics"]}
            return 1000 * (metrics["TaskDuration"] + time.process_time())

        for view in ("raft", "cluster", "pipeline", "gossip"):
            before, rate = cpu(), page.evaluate(FRAMES, view)
            print(f"{view}: {rate:.0f} frames per second, {(cpu() - before) / 4 / rate:.1f} ms of CPU each")
        page.evaluate("page.setView('cluster')")
        clicks = []
        for i in range(60):
            node = f"w{i % 10 + 1}"
            page.evaluate(OPEN_MENU, node)
            before = cpu()
            clicks.append((page.evaluate(CRASH), cpu() - before))
            page.evaluate(ADVANCE, 2_000_000)
            page.evaluate(OPEN_MENU, node)
            page.click("#menu button")  # Restart, which is not timed, because the engine takes seconds to start
            page.evaluate(ADVANCE, 2_000_000)
        for name, part in (("the first 10 crashes", clicks[:10]), ("10 crashes after 100 actions", clicks[50:])):
            wall, used = zip(*part, strict=True)
            print(f"{name}: median {median(wall):.0f} ms, slowest {max(wall):.0f} ms; {median(used):.0f} ms of CPU")


if __name__ == "__main__":
    main()
