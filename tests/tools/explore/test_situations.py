"""`explore` counts the situations that put the invariants to the test, and generates each of them often enough."""

import json
from pathlib import Path

import pytest

from swarmsim.analysis.invariants.observer import _MONITORS
from swarmsim.cli import app
from swarmsim.components import BinPack, Invariant, RawNode, Swarm
from swarmsim.tools.explore.search import explore_seed
from swarmsim.tools.explore.situations import MAX_LISTED, SituationCounts, unrelated_to
from .mutants import NEUTRAL

GROUP = "cluster: {managers: 3, only: raft}\n"


class Leaders(Invariant):
    situations = ("there is a leader", "a worker leads")

    def at_end(self, swarm: Swarm) -> None:
        swarm.reach("a worker leads" if swarm.leader == "w1" else "there is a leader")


class Misspelt(Invariant):
    situations = ("there is a leader",)

    def at_end(self, swarm: Swarm) -> None:
        swarm.reach("there is a laeder")


def explored(folder: Path, capsys: pytest.CaptureFixture[str], *options: str) -> list[str]:
    """Run `explore`, and return its output without the last line, which has the time."""
    (folder / "group.yaml").write_text(GROUP)
    app.main(["explore", str(folder / "group.yaml"), "-j", "1", "--out", str(folder), *options])
    return capsys.readouterr().out.splitlines()[:-1]


def test_custom_invariant_declares_its_situations(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    saved = tmp_path / "summary.json"

    lines = explored(
        tmp_path, capsys, "--all", "--seeds", "1..2", "--with-component", f"{__name__}:Leaders", "--json", str(saved)
    )

    counts = json.loads(saved.read_text())["situations"]
    assert counts["Leaders: there is a leader"] == {"runs": 2, "times": 2}
    assert counts["Leaders: a worker leads"] == {"runs": 0, "times": 0}
    reached = sum(bool(count["runs"]) for count in counts.values())
    assert lines[:2] == [
        f"situations that test the invariants: {reached} of {len(counts)} reached; not reached:",
        "  Leaders: a worker leads",
    ]


def test_undeclared_situation_is_an_error() -> None:
    base = NEUTRAL.using([Misspelt])

    assert "'there is a laeder' is not one of Misspelt.situations" in explore_seed(base.data, base.file, 2).reasons[0]


def test_a_raft_only_cluster_has_no_situations_about_tasks() -> None:
    names = [name for name, _ in explore_seed({"cluster": {"managers": 3, "only": "raft"}}, "group", 1).situations]

    assert names
    assert not [name for name in names if "task" in name]


def test_a_resumed_search_has_the_same_summary(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    log = ["--log", str(tmp_path / "log.jsonl")]
    explored(tmp_path, capsys, "--seeds", "1..2", *log)

    assert explored(tmp_path, capsys, "--seeds", "1..3", *log) == explored(tmp_path, capsys, "--seeds", "1..3")


def test_summary_lists_a_limited_number_of_situations() -> None:
    situations = SituationCounts()
    situations.add([("reached", 3), *((f"missed {i}", 0) for i in range(MAX_LISTED + 2))])

    lines = situations.lines()

    assert lines[0] == f"situations that test the invariants: 1 of {MAX_LISTED + 3} reached; not reached:"
    assert lines[MAX_LISTED + 1 :] == ["  and 2 more, which --json lists"]


def test_raft_situations_are_listed_unless_only_other_components_are_tested() -> None:
    class Voter(RawNode):
        def draw_election_timeout(self) -> int:
            return 10

    raft_situation = "two candidates campaign in the same term"
    situations = SituationCounts()
    situations.add([(raft_situation, 0), ("a task waits", 0)])

    def listed(*components: type) -> list[str]:
        return situations.lines((), unrelated_to(NEUTRAL.using(components)))

    assert listed(BinPack) == ["situations that test the invariants: 0 of 1 reached; not reached:", "  a task waits"]
    for components in ((), (Leaders,), (BinPack, Voter)):
        assert f"  {raft_situation}" in listed(*components)


#: It needs a demotion to be accepted during another manager's outage, which takes more runs.
RARER = {"a manager leaves the Raft group while another is off"}
#: These seeds are known to reach all other situations. They are tried first, which only saves time.
FIRST_TRIED = (4, 5, 8, 11, 17, 20, 21, 23, 27, 40, 88, 152)


@pytest.mark.slow
def test_situations_are_reached_within_the_default_number_of_runs() -> None:
    """If this fails, add an exercise for the situation to `exercises`, or give its exercise more weight."""
    situations = SituationCounts()
    situations.add((name, 0) for monitor in _MONITORS for name in monitor.situations)
    for seed in sorted(range(1, 201), key=lambda seed: seed not in FIRST_TRIED):
        situations.add(explore_seed(NEUTRAL.data, NEUTRAL.file, seed).situations)
        unreached = {name for name, runs in situations.runs.items() if not runs}
        if unreached <= RARER:
            break

    assert unreached <= RARER
