"""`explore` tries every write of a command, and never repeats a run that may have used another daemon."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from swarmsim.tools.explore.script_search import CaseResult, ScriptSearch
from swarmsim.tools.serve import processes
from tests.support import nightly
from tests.tools.scripts.runs import printed_command
from tests.tools.serve.clients import needs_cli

pytestmark = pytest.mark.skipif(not processes.AVAILABLE, reason="needs /proc")
WRITES = [
    "create secret key_",
    "create network frontend",
    "create service shop_api",
    "update service shop_web",
    "update node w1",
    "create config release",
    "update node w3",
]


def counting(script: str) -> Path:
    """Write `counted.sh`, which adds a line to the returned file in each run. Its path is hidden from swarmsim."""
    count = Path("runs").resolve()
    Path("counted.sh").write_text(f"echo >> {count}\n{script}\n")
    return count


@pytest.mark.slow
@needs_cli
def test_a_correct_release_passes_every_fault_on_its_writes(cli: Any) -> None:
    code, output = cli("explore shop.yml --seeds 1 --json result.json -- bash release.sh")

    assert code == 0, output
    assert "16 of 16 faults on writes tried" in output, output
    assert json.loads(Path("result.json").read_text())["write_faults"] == {"total": 16, "tried": 16}


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize("number", nightly.first(1, [1, 3, 5]))
def test_an_unchecked_write_is_found_and_named(cli: Any, monkeypatch: pytest.MonkeyPatch, number: int) -> None:
    monkeypatch.setenv("UNCHECKED", str(number))

    code, output = cli("explore shop.yml --first -- bash release.sh")

    assert code == 1, output
    assert f"when the request to {WRITES[number - 1]}" in output, output
    assert cli(printed_command(output))[0] == 1


@pytest.mark.slow
@needs_cli
def test_each_write_of_a_stack_deploy_is_hit_whatever_their_order(cli: Any) -> None:
    web = "{image: 'shop:2', deploy: {update_config: {failure_action: rollback}}}"
    Path("new.yml").write_text(f"services: {{web: {web}, a: {{image: 'a:1'}}, b: {{image: 'b:1'}}}}")
    script = "until docker stack deploy -d -c new.yml shop; do sleep 5; done; sleep 60"

    cli(f"explore shop.yml --seeds 1 --json result.json -- sh -c '{script}'")

    result = json.loads(Path("result.json").read_text())
    faults = {tuple(item["write_fault"].values()) for item in result["failures"] if item["write_fault"]}
    writes = ("update service shop_web", "create service shop_a", "create service shop_b")
    assert faults == {(write, "fail_rollout") for write in writes}
    assert result["write_faults"]["tried"] == result["write_faults"]["total"]


@pytest.mark.parametrize("line", ["explore shop.yml", "test shop.yml --seeds 1..4", "shrink shop.yml --crash w1@9s"])
def test_a_command_that_sends_no_request_runs_only_once(cli: Any, line: str) -> None:
    count = counting("true")

    code, output = cli(f"{line} -- sh counted.sh")

    assert bool(code) is True, output
    assert count.read_text() == "\n", output
    assert "not run again" in " ".join(output.split()), output


@pytest.mark.slow
@needs_cli
def test_a_run_that_leaves_the_simulation_after_a_fault_ends_the_search(cli: Any) -> None:
    other = Path("other.sock").resolve()
    count = counting(f"docker node update --label-add a=b w1 || docker -H unix://{other} info")

    code, output = cli("explore shop.yml -j 1 -- sh counted.sh")

    assert code == 1, output
    assert "other.sock" in output, output
    assert "not run again" in output, output
    assert len(count.read_text()) == 4  # two runs without faults, one situation, and the first fault on a write


@pytest.mark.slow
@needs_cli
def test_a_choice_that_depends_on_the_seed_is_not_a_difference(cli: Any) -> None:
    Path("only.yaml").write_text("stack: {file: [shop.yml], name: shop}\ncluster: {managers: 1, workers: 5}\n")
    Path("label.sh").write_text(
        "until id=$(docker service inspect -f '{{.ID}}' shop_web); do sleep 5; done\n"
        "node=w$(($(echo $id | cksum | cut -d' ' -f1) % 5 + 1))\n"
        "until docker node update --label-add canary=yes $node; do sleep 5; done\n"
    )

    code, output = cli("explore only.yaml --seeds 1..5 -- sh label.sh")

    assert code == 0, output


@pytest.mark.slow
@needs_cli
def test_a_search_whose_failures_may_come_from_a_real_clock_is_unknown(
    cli: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(processes, "AVAILABLE", False)

    code, output = cli(f"explore shop.yml -- {shutil.which('docker')} service update -d --image shop:2 shop_web")

    assert code == 1, output
    assert output.splitlines()[-1].split(":")[0] == "UNKNOWN", output
    assert "/proc" in output, output


@pytest.mark.slow
@needs_cli
def test_each_kind_of_failure_is_printed_once_before_the_search_ends(cli: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """The search is interrupted after its last run, before anything is minimized."""
    results = ScriptSearch.results

    def interrupted(*arguments: Any) -> Iterator[CaseResult]:
        yield from results(*arguments)
        raise KeyboardInterrupt

    monkeypatch.setattr(ScriptSearch, "results", interrupted)

    _, output = cli("explore shop.yml --seeds 1 --jobs 1 -- sh -c 'docker service scale -d shop_web=5; sleep 60'")

    lines = [line for line in output.splitlines() if " fails: exited with code 0" in line]
    assert lines, output
    assert lines[0].startswith("when ")
    assert len(lines) == len({line.partition(" fails: ")[2] for line in lines})
