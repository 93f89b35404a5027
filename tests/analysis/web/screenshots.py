"""Takes the pictures of the viewer for the documentation: `make docs/images/page.png`."""

import re
from pathlib import Path
from tempfile import TemporaryDirectory

import swarmsim
from swarmsim.tools.play.session import RAFT, Session
from tests.tools.play.serving import served
from .driver import PAUSED, chromium, tab

ROOT = Path(__file__).parents[3]

#: Two values are committed, the leader crashes before it can commit a third, and votes are on their way.
ELECTION = """async () => {
  const until = async (to) => {
    await page.request({ op: "advance", to });
    page.go(to);
  };
  await until(40_000);
  await page.act({ propose: "m1", value: "x=1" });
  await until(260_000);
  await page.act({ crash: "m1" });
  await until(700_000);
  const leader = page.model.leader.at(page.time);
  await page.act({ propose: leader, value: "x=2" });
  await page.request({ op: "end", entry: "crash" });
  await until(880_000);
  await page.act({ propose: leader, value: "x=3" });
  await page.act({ crash: leader });
  await until(900_000);
  const votes = () => document.querySelectorAll(".box.granted").length;
  while (votes() < 2) await until(page.time + 200);
}"""


def main() -> None:
    scenario = swarmsim.Scenario(**RAFT)
    scenario.question = "how do five Raft servers agree?"
    result = swarmsim.run(str(ROOT / "scenarios" / "worker-crash.yaml"), seed=1)
    with chromium() as browser, TemporaryDirectory() as folder:
        with served(Session(scenario), PAUSED) as address, tab(browser, address) as page:
            page.wait_for_selector("#views button")
            page.evaluate(ELECTION)
            page.screenshot(path=ROOT / "docs" / "images" / "play.png")
        file = Path(folder, "report.html")
        file.write_text(result.html(), encoding="utf-8")
        with tab(browser, f"{file.as_uri()}#t=14") as page:
            page.screenshot(path=ROOT / "docs" / "images" / "page.png")
    readme = ROOT / "README.md"
    text = re.sub(r"(?<=the run with digest )\w+", result.digest[:12], readme.read_text(encoding="utf-8"))
    readme.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
