"""An option means the same in every command, and is accepted wherever it has a meaning."""

import json
import os
import re
import shlex
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from swarmsim.cli import app
from swarmsim.cli.commands.output import divert_text
from swarmsim.scenario.files.shipped import resolve_file
from swarmsim.scenario.options.overrides import OPTIONS, STACK_OPTIONS, flags
from tests.lab import raft_solution
from tests.support.command import Command

OPTIONS_OF = {
    name: {flag: param for param in command.params if param.param_type_name == "option" for flag in param.opts}
    for name, command in app.all_commands().items()
}
#: Aliases that spell `--seed` or `--seeds` in the other way.
ALIASES = {(name, options["--seed"].opts[1]) for name, options in OPTIONS_OF.items() if "--seed" in options}
#: Options that do not apply, because these commands generate the failures themselves.
INAPPLICABLE_OPTIONS = {
    "explore": {"--crash", "--mtbf", "--mttr", "--request", "--failure"},
    "survive": {"--crash", "--missing"},
}
FILE_COMMANDS = ("run", "test", "validate", "survive", "explore", "shrink", "sweep", "diff", "why", "play", "serve")

#: Every command that judges something, with the arguments of a short run that passes and of one that does not.
JUDGES = {
    "run": ("tiny.yaml --out ''", "fails.yaml --out ''"),
    "test": ("tiny.yaml -j1", "fails.yaml tiny.yaml -j1"),
    "validate": ("tiny.yaml late.yaml", "tiny.yaml needs-tag.yml"),
    "survive": ("app.yml --failure gone:w1 --seed 1 -j1", "once.yml --failure power --seed 1 -j1 --fail-on all"),
    "plan": ("once.yml --from once.yml --seed 1 -j1", "once.yml --from next.stack --seed 1 -j1 --max-downtime 1ms"),
    "explore": ("app.yml --seed 1 -j1", "app.yml --seed 1 -j1 -- false"),
    "lab check": ("solved/raft.py --stage 1 --seed 1 -j1", "class/raft.py --stage 1 --seed 1 -j1"),
    "lab grade": ("raft solved --stage 1 --seed 1 -j1", "raft class --stage 1 --seed 1 -j1"),
}


@pytest.fixture
def judged_files(command: Command) -> None:
    Path("fails.yaml").write_text("cluster: {managers: 1}\nduration: 1s\nexpect: [{leader_changes: 3}]\n")
    Path("once.yml").write_text("services:\n  api: {image: api, deploy: {restart_policy: {condition: none}}}\n")
    command("lab start raft class")
    Path("solved").mkdir()
    Path("solved/raft.py").write_text(Path(raft_solution.__file__).read_text())


@pytest.mark.parametrize("flag", ["--quiet", "--json", "--junit", "--force", "--sarif", "--markdown", "--strict"])
def test_a_shared_option_has_one_definition(flag: str) -> None:
    definitions = {(*options[flag].opts, options[flag].help) for options in OPTIONS_OF.values() if flag in options}

    assert len(definitions) == 1


@pytest.mark.parametrize("name", JUDGES)
def test_a_command_that_judges_has_the_options_for_reports(name: str) -> None:
    assert OPTIONS_OF[name].keys() >= {"--quiet", "-q", "--json", "--junit"}


@pytest.mark.usefixtures("judged_files")
@pytest.mark.parametrize("fails", [False, True])
@pytest.mark.parametrize("name", JUDGES)
def test_quiet_shortens_only_the_text_and_junit_agrees_with_the_exit_code(
    command: Command, name: str, fails: bool
) -> None:
    full = command(f"{name} {JUDGES[name][fails]}")
    quiet = command(f"{name} --quiet --json r.json --junit r.xml {JUDGES[name][fails]}")

    suite = ElementTree.parse("r.xml").getroot()
    assert (quiet.code, bool(quiet.code)) == (full.code, fails), full
    assert 0 < quiet.out.count("\n") <= full.out.count("\n")
    assert fails or quiet.out.count("\n") < full.out.count("\n")
    assert suite.findall("testcase") and json.loads(Path("r.json").read_text())
    assert bool(suite.findall("*/failure") + suite.findall("*/error")) == fails


@pytest.mark.slow
def test_the_matrix_writes_a_junit_case_for_each_crash(command: Command) -> None:
    code, out, _ = command("explore app.yml --managers 1 --workers 0 --matrix --seed 1 -j1 -q --junit r.xml")

    cases = ElementTree.parse("r.xml").findall("testcase")
    assert code == 0
    assert out.count("\n") == 1
    assert f" {len(cases)} runs " in out


def test_a_command_with_one_run_takes_seeds_with_one_seed(command: Command) -> None:
    assert command("run tiny.yaml -q --seeds 2 --json -").out == command("run tiny.yaml -q --seed 2 --json -").out
    assert json.loads(command("run tiny.yaml -q --seeds 2..2 --json -").out)["seed"] == 2


@pytest.mark.parametrize("line", ["run tiny.yaml --seeds 1..3", "run tiny.yaml --seed 1,2", "shrink a --seeds 1..3"])
def test_a_command_with_one_run_names_test_for_several_seeds(command: Command, line: str) -> None:
    code, _, err = command(line)

    assert code == 2
    assert "swarmsim test --seeds" in err


@pytest.mark.usefixtures("judged_files")
@pytest.mark.parametrize(
    ("line", "option"),
    [
        *(("explore app.yml --matrix", option) for option in ("--for 1s", "--first", "--compare", "--no-compare")),
        *(("lab check class/raft.py --debug", option) for option in ("--out there", "--watch", "--quiet")),
        ("test tiny.yaml", "--tolerance 5%"),
        ("validate tiny.yaml", "--workers 2"),
        ("survive app.yml --quiet", "--all"),
        ("plan app.yml --from app.yml --quiet", "--all"),
    ],
)
def test_an_option_without_an_effect_is_refused(command: Command, line: str, option: str) -> None:
    code, out, err = command(f"{line} {option}")

    assert (code, out, err.split()[0]) == (2, "", option.split(maxsplit=1)[0])


@pytest.mark.parametrize(
    ("line", "start"),
    [
        ("deploys.yaml --crash w9@1s", "--crash: w9@1s: unknown node"),
        ("deploys.yaml --crash m1@1s --crash m1@never --crash m1@2s", "--crash: m1@never: "),
        ("deploys.yaml --request nosuch@5/s", "--request: nosuch@5/s: unknown service"),
        ("deploys.yaml --set seed=1 --set cluster.managers=0", "--set cluster.managers=0: "),
        ("app.yml --workers 1 --crash w2@1s", "--crash: w2@1s: "),
        ("app.yml --deploy app.yml@never --prune", "--deploy: app.yml@never: "),
        ("app.yml --crash m1@1s --request nosuch@5/s --deploy app.yml@2s", "--request: nosuch@5/s: "),
        ("app.yml --crash m1@deploy-1+1s --deploy app.yml@never", "--deploy: app.yml@never: "),
        ("app.yml --crash w9@deploy-1+1s --deploy app.yml@2s", "--crash: w9@deploy-1+1s: "),
        ("tiny.yaml --set cluster.managers=0 --set cluster.managers=100", "--set cluster.managers=100: "),
        ("app.yml --set services.api.deploy.nosuch.x=1", "--set services.api.deploy.nosuch.x=1: "),
        ("app.yml --managers 0", "--managers: 0: "),
        ("app.yml --workers a/b", "--workers: a/b: "),
        ("app.yml --workers -1", "--workers: `-1` "),
        ("app.yml --workers 2.5", "--workers: `2.5` "),
        ("app.yml --label w9:zone=a", "--label: w9:zone=a: "),
        ("app.yml --node w1:memory=much", "--node: w1:memory=much: "),
        ("app.yml --with-stack app.yml", "--with-stack: app.yml: "),
        ("app.yml --set services.api.deploy.replicas=many", "--set services.api.deploy.replicas=many: "),
    ],
)
def test_an_error_in_an_option_begins_with_the_option(command: Command, line: str, start: str) -> None:
    code, _, err = command(f"run {line}")

    assert (code, err[: len(start)]) == (2, start)


def test_errors_that_begin_alike_are_blamed_on_their_own_options(command: Command) -> None:
    err = command("run tiny.yaml --crash 'a;b@1s' --crash 'a;c@1s'").err

    assert [line.split()[1] for line in err.splitlines()] == ["'a;b@1s':", "'a;c@1s':"]


@pytest.mark.parametrize("line", ["validate worker-crash", "test worker-crash -j1 --set duration=11s --set expect=[]"])
def test_an_example_is_shown_by_the_name_that_was_typed(command: Command, line: str) -> None:
    out = command(f"{line} --json r.json --junit r.xml").out

    assert re.match(r"worker-crash\b[: ]", out)
    assert "worker-crash.yaml" not in out + Path("r.json").read_text() + Path("r.xml").read_text()


@pytest.mark.slow
def test_the_command_that_repeats_a_failure_of_an_example_has_its_name(command: Command) -> None:
    out = command("test worker-crash -j1 --set 'expect=[{leader_changes: 9}]'").out

    (again,) = re.findall(r"again: swarmsim (run worker-crash .*)", out)
    assert command(f"{again} -q").code == 1


@pytest.mark.slow
def test_a_baseline_knows_an_example_by_its_name_and_by_its_path(command: Command) -> None:
    command(f"test {shlex.quote(resolve_file('worker-crash'))} -j1 --baseline baseline.json --update-baseline")

    code, out, _ = command("test worker-crash -j1 --baseline baseline.json")

    assert code == 0
    assert "not in baseline.json" not in out


def test_a_baseline_of_an_example_does_not_depend_on_where_swarmsim_is_installed(command: Command) -> None:
    command("test worker-crash -j1 --baseline baseline.json --update-baseline")
    Path("ci").mkdir()
    Path("baseline.json").rename("ci/baseline.json")
    test = "test worker-crash -j1 --baseline ci/baseline.json"

    assert command(test).code == 0
    code, out, _ = command(f"{test} --set services.web.deploy.restart_policy.delay=9s --tolerance 5%")
    assert code == 1
    assert "s in ci/baseline.json" in out


def test_a_call_leaves_no_options_behind_for_the_next(command: Command) -> None:
    before = command("validate app.yml")

    assert command("validate app.yml --workers 1 --crash w1@1s -q") != before
    assert command("validate app.yml") == before


def test_an_error_in_the_file_keeps_its_line_beside_an_error_in_an_option(command: Command) -> None:
    Path("wrong.yaml").write_text("cluster: {managers: 1}\ntimeline:\n  - {at: 1s, crash: w9}\n")

    err = command("run wrong.yaml --crash w9@2s --crash m1@3s").err

    assert [line.split()[0] for line in err.splitlines() if line[0] != " "] == ["--crash:", "wrong.yaml:3:"]


@pytest.mark.parametrize("image", ["api:${TAG:?}", "api${TAG}"])
def test_a_variable_that_only_the_shell_has_names_the_option_that_passes_it_on(
    command: Command, monkeypatch: pytest.MonkeyPatch, image: str
) -> None:
    Path("tag.yml").write_text(f"services:\n  api: {{image: '{image}'}}\n")
    monkeypatch.delenv("TAG", raising=False)
    assert "shell" not in "".join(command("validate tag.yml")[1:])

    monkeypatch.setenv("TAG", "v17")
    text = "".join(command("validate tag.yml")[1:])

    assert "the shell has TAG, which --env TAG passes on" in text
    assert "v17" not in text
    assert command("validate tag.yml --env TAG").code == 0


def test_plan_starts_from_a_pipe_as_from_a_file(command: Command) -> None:
    reader, writer = os.pipe()
    os.write(writer, Path("app.yml").read_bytes())
    os.close(writer)

    code, out, _ = command(f"plan app.yml --from /dev/fd/{reader} --seed 1 -j1")
    os.close(reader)

    assert code == 0, out
    assert "PASS: 1 unchanged" in out, out


@pytest.mark.usefixtures("judged_files")
def test_shrink_says_if_it_removed_nothing(command: Command) -> None:
    first = command("shrink fails.yaml --set cluster.workers=2 -o small.yaml")
    second = command("shrink small.yaml")

    assert ["nothing was removed" in ran.out for ran in (first, second)] == [False, True]


def test_a_flag_takes_the_same_kind_of_value_in_every_command() -> None:
    kinds: dict[str, set[object]] = {}
    for name, options in OPTIONS_OF.items():
        for flag, option in options.items():
            if (name, flag) not in ALIASES:
                kinds.setdefault(flag, set()).add(option.is_flag or option.metavar)

    assert {flag: value_kinds for flag, value_kinds in kinds.items() if len(value_kinds) > 1} == {}
    assert [kinds[flag] for flag in ("--out", "--output")] == [{"DIR"}, {"FILE"}]


@pytest.mark.parametrize("name", FILE_COMMANDS)
def test_a_command_that_runs_a_file_takes_every_applicable_override(name: str) -> None:
    missing = {flag for field in OPTIONS for flag in flags(field)} - OPTIONS_OF[name].keys()

    assert missing == INAPPLICABLE_OPTIONS.get(name, set())


@pytest.mark.parametrize("name", OPTIONS_OF)
def test_every_output_option_supports_standard_output_and_force(name: str) -> None:
    inputs = {"--rubric", *(flag for field in OPTIONS for flag in flags(field))}
    outputs = [option for flag, option in OPTIONS_OF[name].items() if option.metavar == "FILE" and flag not in inputs]

    assert all(option.callback.__wrapped__ is divert_text for option in outputs)
    assert ("--force" in OPTIONS_OF[name]) == bool(outputs or name in ("new", "inject"))


@pytest.mark.parametrize("name", OPTIONS_OF)
def test_an_option_is_not_parsed_as_the_value_of_another_option(command: Command, name: str) -> None:
    for flag in (flag for flag, option in OPTIONS_OF[name].items() if not option.is_flag):
        code, _, err = command(f"{name} {flag} --force")

        assert code == 2
        assert f"{flag} needs a value" in err


@pytest.mark.parametrize("name", FILE_COMMANDS)
def test_the_stack_options_have_their_own_heading(command: Command, name: str) -> None:
    section = command(f"{name} --help").out.partition("\nOptions for stack files:\n")[2]

    assert re.findall(r"(?m)^  (?:-\w, )?(--[\w-]+)", section) == [flags(field)[-1] for field in STACK_OPTIONS]


def test_help_lists_each_command_once_under_its_audience(command: Command) -> None:
    out = command("--help").out

    assert re.findall(r"(?m)^(\w.*):$", out) == ["Options", *app.COMMANDS]
    listed = re.findall(r"(?m)^  ([a-z]+)  ", out)
    assert listed == [name for summaries in app.COMMANDS.values() for name in summaries]


def test_the_test_command_applies_an_override_as_run_does(command: Command) -> None:
    options = "late.yaml --without one-vote --crash m1@2s+1s"

    (run,) = json.loads(command(f"test {options} --seed 3 -j1 --json -").out)["runs"]

    assert run["digest"][:12] in command(f"run {options} --seed 3 -q").out
    assert run["digest"][:12] not in command("run late.yaml --seed 3 -q").out


@pytest.mark.parametrize(
    "line", ["late.yaml", "app.yml --crash w1@2s --strict", "tiny.yaml --set 'expect=[{leader_changes: 2}]'"]
)
def test_run_writes_the_same_record_as_test(command: Command, line: str) -> None:
    ran, tested = command(f"run {line} -q --json -"), command(f"test {line} -j1 --json -")

    record = json.loads(ran.out)
    del record["causes"], record["causes_by_entry"], record["failures"], record["outages"]  # only `run` looks for them

    assert (ran.code, [record]) == (tested.code, json.loads(tested.out)["runs"])


@pytest.mark.slow
def test_survive_runs_with_a_component(command: Command) -> None:
    Path("index.yml").write_text("services:\n  api: {image: api, deploy: {replicas: 6}}\n")
    line = "survive index.yml --failure gone --managers 1 --workers 1 --seeds 1 -j1 --json -"

    def lowest(options: str) -> int:
        return int(min(failure["lowest"] for failure in json.loads(command(f"{line} {options}").out)["failures"]))

    Path("first_node_index.py").write_text("INDEX = -1\n")
    assert (lowest(""), lowest("--with-component first_node:First")) == (3, 0)


def test_play_without_a_file_takes_overrides(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    sessions: list[Any] = []
    monkeypatch.setattr("swarmsim.tools.play.server.serve", lambda session, *_: sessions.append(session))

    assert command("play --raft --managers 9 --without one-vote").code == 0
    assert command("play --workers a,b").code == 0

    raft, swarm = (session.scenario for session in sessions)
    assert (len(raft.managers), raft.data["without"], list(swarm.workers)) == (9, ["one-vote"], ["a", "b"])
    assert raft.question == "how do nine Raft servers agree?"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "file"),
    [
        ("run tiny.yaml -q --out out", "out/tiny-1.svg"),
        ("run tiny.yaml -q -o a.png", "a.png"),
        ("sweep tiny.yaml --seeds 1 -j1 --out there", "there/tiny-sweep.svg"),
        ("shrink fails.yaml --output small.yaml", "small.yaml"),
    ],
)
def test_out_names_a_folder_and_output_a_file(command: Command, line: str, file: str) -> None:
    Path("fails.yaml").write_text("cluster: {managers: 1}\nduration: 1s\nexpect: [{leader_changes: 3}]\n")

    assert (command(line).code, Path(file).is_file()) == (0, True)


def test_why_and_run_why_give_the_causes_and_the_placement(command: Command) -> None:
    explanation = command("why app.yml api.1").out

    assert "because the scheduler assigns" in explanation
    assert "\nplacement:\n" in explanation
    assert command("run app.yml -q --why api.1").out.startswith(explanation.partition("\n")[2])
