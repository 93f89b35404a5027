"""Every command follows docs/running.md#what-all-commands-share.

A new command needs a line in `VERDICTS`, `COMPARISONS` or `WITHOUT_RESULT`. If it reads a stack or a dump, it also
needs one in `STACK_READERS` or `DUMP_READERS`. Its options are found automatically.
"""

import io
import json
import re
from pathlib import Path
from typing import Any

import pytest

from swarmsim.cli.app import all_commands
from swarmsim.cli.commands.output import is_output
from swarmsim.cli.commands.parsing import preferred_flags
from swarmsim.tools.experiments import EXPERIMENTS
from tests.lab import raft_solution
from tests.support.command import Command
from . import real_swarm

COMMANDS = all_commands()
OPTIONS = {name: [p for p in command.params if p.param_type_name == "option"] for name, command in COMMANDS.items()}
FLAGS = {name: {flag for option in options for flag in option.opts} for name, options in OPTIONS.items()}

#: The arguments of short runs, each with its verdict.
VERDICTS = {
    "run": {"tiny.yaml --out=": "PASS", "fails.yaml --out=": "FAIL", "undecided.yaml --out=": "UNKNOWN"},
    "test": {
        "tiny.yaml -j1": "PASS",
        "fails.yaml undecided.yaml tiny.yaml -j1": "FAIL",
        "undecided.yaml tiny.yaml -j1": "UNKNOWN",
        "needs-tag.yml tiny.yaml -j1": "FAIL",
        "tiny.yaml --crash-points -j1": "UNKNOWN",
    },
    "validate": {"tiny.yaml": "PASS", "tiny.yaml needs-tag.yml": "FAIL"},
    "plan": {
        "once.yml --from once.yml --seed 1 -j1": "PASS",
        "once.yml --from next.stack --seed 1 -j1 --max-downtime 1ms": "FAIL",
    },
    "survive": {
        "app.yml --failure gone:w1 --seed 1 -j1": "PASS",
        "once.yml --failure power --seed 1 -j1 --fail-on all": "FAIL",
    },
    "explore": {"app.yml --seed 1 -j1": "PASS", "app.yml --seed 1 -j1 -- false": "FAIL"},
    "serve": {"tiny.yaml -- false": "FAIL"},
    "learn": {"1 --check": "PASS"},
    "lab check": {"solved/raft.py --stage 1 --seed 1 -j1": "PASS", "class/raft.py --stage 1 --seed 1 -j1": "FAIL"},
    "lab grade": {"raft solved --stage 1 --seed 1 -j1": "PASS", "raft class --stage 1 --seed 1 -j1": "FAIL"},
    "experiment": {f"{next(iter(EXPERIMENTS))} --runs 1 -j1": "FAIL"},
}
COMPARISONS = {"sweep": "fails.yaml --seed 1 -j1 --out=", "diff": "tiny.yaml fails.yaml", "shrink": "fails.yaml"}
#: `inject report` needs a server, and prints the same report as `serve -- COMMAND`.
WITHOUT_RESULT = (
    *("import", "times", "new", "why", "replay", "env", "inject", "play", "site", "lab start", "lab play"),
    *("docs", "list", "examples", "schema"),
)
#: The arguments of a short run, with `{}` in place of the stack.
STACK_READERS = {
    "run": "{} --out=",
    "test": "{} -j1",
    "validate": "{}",
    "plan": "{} --from once.yml --stack app --seed 1 -j1",
    "survive": "{} --failure power --seed 1 -j1",
    "explore": "{} --seed 1 -j1",
    "shrink": "{} --set 'expect=[{{leader_changes: 3}}]' -o small.yaml",
    "sweep": "{} --seed 1 -j1 --out=",
    "diff": "{} once.yml",
    "why": "{} leader",
    "play": "{} --no-browser",
    "serve": "{} -- true",
}
DUMP_READERS = {"import": "{}", "times": "{}", "why": "{}", "plan": "once.yml --stack app --seed 1 -j1 --from {}"}
DUMPS = ("dump", "all.json", "dump/nodes.json dump/services.json dump/tasks.json dump/networks.json", "-")


@pytest.fixture(autouse=True)
def files(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    Path("fails.yaml").write_text("cluster: {managers: 1}\nduration: 1s\nexpect: [{leader_changes: 3}]\n")
    Path("undecided.yaml").write_text("cluster: {managers: 1}\nduration: 1s\nservices: {web: {image: web}}\n")
    Path("once.yml").write_text("services:\n  api: {image: api, deploy: {restart_policy: {condition: none}}}\n")
    Path("dump").mkdir()
    for kind, objects in real_swarm.swarm().items():
        Path(f"dump/{kind}.json").write_text(json.dumps(objects))
    Path("all.json").write_text("\n".join(map(json.dumps, real_swarm.swarm().values())))
    monkeypatch.setattr("swarmsim.tools.play.server.serve", lambda *_: None)


def pipe(file: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(Path(file).read_bytes())))
    monkeypatch.setattr("swarmsim.scenario.compose.reader._PIPED", [])


def test_every_command_is_tested_here() -> None:
    assert sorted([*VERDICTS, *COMPARISONS, *WITHOUT_RESULT]) == sorted(COMMANDS)
    assert {name for name in COMMANDS if "--junit" in FLAGS[name]} <= VERDICTS.keys()
    assert {name for name in COMMANDS if "--managers" in FLAGS[name]} == STACK_READERS.keys()
    assert {name for name in COMMANDS if "--from-docker" in FLAGS[name]} == DUMP_READERS.keys()


# ---- the last line


@pytest.mark.parametrize(
    ("name", "arguments", "verdict"),
    [
        (name, f"{quiet}{arguments}", verdict)
        for name, cases in VERDICTS.items()
        for arguments, verdict in cases.items()
        for quiet in (("", "-q ") if "-q" in FLAGS[name] else ("",))
    ],
)
def test_a_verdict_is_the_last_line_and_has_the_exit_code(
    command: Command, name: str, arguments: str, verdict: str
) -> None:
    if name.startswith("lab"):
        command("lab start raft class")
        Path("solved").mkdir()
        Path("solved/raft.py").write_text(Path(raft_solution.__file__).read_text())

    code, out, _ = command(f"{name} {arguments}")

    *above, last = out.splitlines()
    assert re.fullmatch(rf"{verdict}: \S.* · exit {code}", last), out
    assert (code == 0) == (verdict == "PASS")
    assert not re.search(r"(?i)repeat( with)?:", out)
    if verdict != "PASS" and name in ("run", "plan", "survive", "explore", "serve", "lab check"):
        assert any(line.lstrip().startswith("again: swarmsim ") for line in above), out


@pytest.mark.parametrize("name", COMPARISONS)
def test_a_comparison_ends_with_its_exit_code_and_no_verdict(command: Command, name: str) -> None:
    code, out, _ = command(f"{name} {COMPARISONS[name]}")

    assert re.fullmatch(rf"(?!PASS|FAIL|UNKNOWN).* · exit {code}", out.splitlines()[-1])


def test_shrink_ends_with_what_it_saved_and_how_to_run_it(command: Command) -> None:
    *_, again, last = command("shrink fails.yaml -o small.yaml").out.splitlines()

    assert again.startswith("again: swarmsim run small.yaml")
    assert last == "saved small.yaml, which repeats the FAIL above · exit 0"


# ---- options


def shown_options(name: str) -> list[Any]:
    return [option for option in OPTIONS[name] if not option.hidden]


@pytest.mark.parametrize("name", COMMANDS)
def test_the_help_shows_one_name_for_each_option(command: Command, name: str) -> None:
    rows = re.findall(r"(?m)^  (?:-\w, )?(--[\w-]+)(, --)?", command(f"{name} --help").out.partition("Options:")[2])

    assert not any(further for _, further in rows)
    assert {flag for flag, _ in rows} == {"--help", *(preferred_flags(option)[-1] for option in shown_options(name))}


def test_a_shown_flag_has_one_meaning() -> None:
    meanings: dict[str, set[object]] = {}
    for option in (option for name in COMMANDS for option in shown_options(name)):
        for flag in preferred_flags(option):
            meanings.setdefault(flag, set()).add((*preferred_flags(option), option.is_flag or option.metavar))

    assert {flag: kinds for flag, kinds in meanings.items() if len(kinds) > 1} == {}
    assert (meanings["-o"], meanings["--out"]) == ({("-o", "--output", "FILE")}, {("--out", "DIR")})


@pytest.mark.parametrize("name", [name for name in COMMANDS if any(map(is_output, OPTIONS[name]))])
def test_a_command_without_an_output_option_names_its_own(command: Command, name: str) -> None:
    own = [preferred_flags(option)[-1] for option in shown_options(name) if is_output(option)]

    for flag in {"-o", "--output", "--out"} - FLAGS[name]:
        code, _, err = command(f"{name} {flag} x")

        assert (code, [each for each in own if f"{each} FILE" not in err]) == (2, [])


@pytest.mark.parametrize("name", STACK_READERS)
def test_the_limit_of_another_command_is_explained(command: Command, name: str) -> None:
    limits = {"--max-downtime", "--within"}

    for flag in limits - FLAGS[name]:
        code, _, err = command(f"{name} app.yml {flag} 5s")

        assert (code, all(limit in err for limit in limits)) == (2, True)
        assert all(f"its limit is {own}" in err for own in limits & FLAGS[name])


@pytest.mark.parametrize(("other", "is_identical"), [("tiny.yaml", True), ("fails.yaml", False)])
def test_diff_writes_json(command: Command, other: str, is_identical: bool) -> None:
    codes = [command(f"diff tiny.yaml {other} --json diff.json").code for _ in range(2)]  # it replaces its own report

    report = json.loads(Path("diff.json").read_text())
    assert codes == [int(not is_identical)] * 2
    assert (report["identical"], report["outcomes"] == {}) == (is_identical, is_identical)


# ---- inputs and nodes


@pytest.mark.parametrize("name", STACK_READERS)
def test_a_stack_can_be_piped_and_its_assumed_nodes_are_named(
    command: Command, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    pipe("once.yml", monkeypatch)
    nodes = "one node, as .*" if name in ("plan", "survive") else "3 managers and 3 workers"

    code, out, err = command(f"{name} {STACK_READERS[name].format('-')}")

    assert code in (0, 1), err
    assert len(re.findall(rf"(?m)^assumed: {nodes}; give yours with --managers and --workers, or --nodes$", out)) == 1


@pytest.mark.parametrize("name", STACK_READERS)
def test_given_nodes_are_not_called_assumed(command: Command, name: str) -> None:
    code, out, err = command(f"{name} --nodes dump {STACK_READERS[name].format('once.yml')}")

    assert code in (0, 1), err
    assert "assumed: " not in out, err


def test_only_the_role_that_was_not_given_is_assumed(command: Command) -> None:
    assert "\nassumed: 3 workers; " in command("validate once.yml --managers 1").out


@pytest.mark.parametrize("option", ["-c shop-next", "--deploy shop-next@5s", "--with-stack other=shop-next"])
def test_an_option_that_takes_a_stack_takes_an_example(command: Command, option: str) -> None:
    assert "no such file" not in command(f"validate shop {option}").err
    assert "no such file" in command(f"validate shop {option.replace('shop-next', 'absent')}").err


@pytest.mark.parametrize("dump", DUMPS)
@pytest.mark.parametrize("name", [name for name in STACK_READERS if name != "why"])
def test_a_dump_in_place_of_a_stack_gets_the_command_that_takes_it(
    command: Command, monkeypatch: pytest.MonkeyPatch, name: str, dump: str
) -> None:
    pipe("all.json", monkeypatch)

    code, out, err = command(f"{name} {STACK_READERS[name].format(dump)}")

    assert code == 2
    if name == "plan":
        assert "--from" in err
    else:
        conversion = re.search(r"swarmsim (import .*)", out + err)
        assert conversion is not None, out + err
        assert (command(conversion[1]).code, command("validate swarm.yaml").code) == (0, 0)


@pytest.mark.parametrize("name", DUMP_READERS)
def test_every_form_of_a_dump_gives_the_same_result(
    command: Command, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    pipe("all.json", monkeypatch)
    dumps = [dump.replace(" ", " --from ") if name == "plan" else dump for dump in DUMPS]

    results = [command(f"{name} {DUMP_READERS[name].format(dump)}") for dump in dumps]

    assert len({(code, (out or err).splitlines()[-1]) for code, out, err in results}) == 1, results


def test_a_dump_is_recognized_despite_options_for_stacks(command: Command) -> None:
    assert "swarmsim import dump/nodes.json" in command("run dump/nodes.json --workers 2").err


def test_why_takes_a_service_after_the_files_of_a_dump(command: Command) -> None:
    assert command(f"why {DUMPS[2]} db").out.splitlines()[-1] == command("why dump db").out.splitlines()[-1]
    assert command("why once.yml app.yml api").code == 2


def test_several_stack_files_get_the_option_that_merges_them(command: Command) -> None:
    code, _, err = command("run app.yml once.yml")

    assert code == 2
    assert "app.yml -c once.yml" in err
