"""`swarmsim test` explains each cause among the seeds of a file once."""

import re
from pathlib import Path

from swarmsim.scenario.run_spec import RunSpec
from swarmsim.tools.suite.results import FileReport, SuiteRun
from tests.support.command import Command

TWO_CAUSES = """
cluster: {managers: 3, workers: 3, nodes: {w1..w2: {labels: {db: "true"}}}}
services:
  db: {image: "db:1", deploy: {placement: {constraints: [node.labels.db == true]}}}
  web: {image: "web:1", deploy: {replicas: 6}}
timeline: [{at: steady + 10s, crash: 2 of nodes}]
expect: [{restored_within: 90s}]
"""


def blocks_of(command: Command, options: str) -> list[str]:
    Path("a.yaml").write_text(TWO_CAUSES)
    return re.split(r"cause \d of \d: ", command(f"test a.yaml --jobs 1 {options}").text)


def test_each_cause_has_its_seeds_its_nodes_and_its_command(command: Command) -> None:
    _, quorum, placement = blocks_of(command, "--seeds 4..6,15..15")

    assert quorum.startswith("seeds 5 and 6 `crash` hit m1 and m3 (seed")
    assert "no quorum" in quorum
    assert "again: swarmsim run a.yaml --seed 5" in quorum
    assert placement.startswith("seed 15 `crash` hit w1 and w2 (seed 15)")
    assert "db was not restored" in placement
    assert "again: swarmsim run a.yaml --seed 15" in placement


def test_causes_differ_even_if_the_swarm_recovers_from_both(command: Command) -> None:
    _, quorum, placement = blocks_of(command, "--seeds 5..6,15..15 --set timeline.0.for=2m")

    assert quorum.startswith("seeds 5 and 6 ")
    assert placement.startswith("seed 15 ")


def test_other_nodes_and_times_are_not_another_cause(command: Command) -> None:
    options = "--set 'timeline.0.crash=one of workers' --set 'expect=[{service: web, restored_within: 2s}]'"

    [text] = blocks_of(command, f"--seeds 1..4 {options}")

    assert text.count("again:") == 1


def test_an_error_in_a_later_seed_is_shown() -> None:
    spec = RunSpec("a.yaml")

    report = FileReport(spec.file, [SuiteRun(spec, 1), SuiteRun(spec, 2, "ERROR", ["first", "second"])])

    assert (report.head(), report.details()) == ("first", ["second"])
