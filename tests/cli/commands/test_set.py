"""`--set PATH=VALUE` has the effect of editing the file."""

import re
import shlex
from pathlib import Path

import pytest

from swarmsim.cli import app
from swarmsim.scenario.compose.edits import edited, keys_of
from swarmsim.scenario.options.settings import Setting

FILES = {
    "shop.yml": """\
x-common: &common {replicas: 2, placement: {constraints: [node.role == worker]}}
services:
  web: {image: "web:${TAG:-1}", environment: [A=1], deploy: *common}
  db: {image: db, deploy: *common}
""",
    "wrong.yaml": "cluster: {managers: 1}\nstack: {file: shop.yml, set: [a]}",
    "more.yml": "services: {web: {deploy: {placement: {constraints: [node.labels.zone == a]}}}}",
    "crash.yaml": """\
cluster: {managers: 1, workers: 2}
stack: shop.yml
timeline: [{at: 5s, crash: w1, for: 30s}]
expect: [{service: web, running: 2, within: 40s, after: crash}]
""",
}


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).write_text(text)


def digest(capsys: pytest.CaptureFixture[str], command: str) -> str:
    assert app.main(["run", "-q", *shlex.split(command)]) in (0, 1)
    return re.findall(r"digest (\w+)", capsys.readouterr().out)[0]


WEB = "A=1], deploy: *common"


@pytest.mark.parametrize(
    ("run", "setting", "file", "old", "new"),
    [
        ("crash.yaml", "cluster.managers=3", "crash.yaml", "managers: 1", "managers: 3"),
        ("crash.yaml", "timeline.crash.for=2s", "crash.yaml", "30s", "2s"),
        ("crash.yaml", "timeline[0].for=null", "crash.yaml", ", for: 30s", ""),
        ("crash.yaml", "without=restart-delay", "crash.yaml", "stack:", "without: [restart-delay]\nstack:"),
        ("crash.yaml", "env.TAG=1.10", "shop.yml", ":-1", ":-1.10"),
        ("crash.yaml", "services.web.deploy={replicas: 3}", "shop.yml", WEB, "A=1], deploy: {replicas: 3}"),
        ("shop.yml", "services.db=null", "shop.yml", "  db: {image: db, deploy: *common}", ""),
        (
            "shop.yml",
            "services.db.deploy.placement=null",
            "shop.yml",
            "db, deploy: *common",
            "db, deploy: {replicas: 2}",
        ),
        ("shop.yml --deploy shop.yml@20s", "services.db.image=db:2", "shop.yml", "image: db", "image: 'db:2'"),
        (
            "shop.yml -c more.yml",
            "services.web.deploy.placement.constraints=[node.role == worker]",
            "more.yml",
            "node.labels.zone == a",
            "",
        ),
    ],
)
def test_a_setting_gives_the_run_of_the_edited_file(
    run: str, setting: str, file: str, old: str, new: str, capsys: pytest.CaptureFixture[str]
) -> None:
    before, with_setting = digest(capsys, run), digest(capsys, f"{run} --set {shlex.quote(setting)}")
    Path(file).write_text(FILES[file].replace(old, new))

    assert before != with_setting == digest(capsys, run)


def test_cluster_size_is_set_before_labels_are_assigned_to_its_nodes(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with_option = digest(capsys, "shop.yml -c more.yml --workers 1")

    assert digest(capsys, "shop.yml -c more.yml --set cluster.workers=1") == with_option


def test_a_new_timeline_keeps_the_entries_of_options(capsys: pytest.CaptureFixture[str]) -> None:
    for file in ("crash.yaml --set expect=null", "shop.yml"):
        app.main(shlex.split(f"run {file} --out '' --crash w2@7s --set 'timeline=[{{at: 9s, drain: w1}}]'"))
        out = capsys.readouterr().out
        assert "crash w2" in out
        assert "drain w1" in out


@pytest.mark.parametrize("command", ["test crash.yaml", "survive shop.yml --failure gone:w1 --within 1m --seeds 1"])
@pytest.mark.slow
def test_the_command_that_repeats_a_failure_has_the_setting(command: str, capsys: pytest.CaptureFixture[str]) -> None:
    setting = "services.web.deploy.restart_policy.condition=none"

    assert app.main([*command.split(), "-j", "1", "--set", setting]) == 1

    assert re.search(rf"swarmsim run \S+ --set {setting} ", capsys.readouterr().out)


@pytest.mark.parametrize(
    ("file", "setting", "message"),
    [
        ("crash.yaml", "cluster.managrs=3", "did you mean `managers`"),
        ("crash.yaml", "cluster.managrs=null", "did you mean `managers`"),
        ("crash.yaml", "managers=3", "did you mean `cluster.managers`"),
        ("crash.yaml", "cluster.managers=0", "--set cluster.managers=0: `managers`: cannot have 0 managers"),
        ("crash.yaml", "cluster.managers.count=3", "`cluster.managers` is a single value and has no keys"),
        ("crash.yaml", "timeline.crsh.for=1s", "did you mean `crash`"),
        ("crash.yaml", "timeline.1.for=1s", "has no item `1`"),
        ("crash.yaml", "cluster", "is not PATH=VALUE"),
        ("crash.yaml", "cluster..managers=1", "is not a valid path"),
        ("shop.yml", "cluster.managers=0", "1 to 99"),
        ("shop.yml", "services.wbe.deploy.replicas=3", "did you mean `web`"),
        ("shop.yml", "services.web.deploy.replica=3", "did you mean replicas"),
        ("shop.yml", "x-common.replicas=3", "has no effect"),
        ("wrong.yaml", "services.web.image=web", "`stack.set` must be a mapping"),
    ],
)
def test_a_bad_setting_is_explained(file: str, setting: str, message: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["run", file, "--set", setting]) == 2
    assert message in capsys.readouterr().err


@pytest.mark.parametrize(
    ("text", "value"), [("3", 3), ("0.5", 0.5), ("true", True), ("30%", "30%"), ("a: b #c", "a: b #c"), ("'3'", "3")]
)
def test_a_value_is_a_number_a_boolean_or_the_text_as_written(text: str, value: object) -> None:
    assert Setting("name", text).value == value


def test_the_cpus_of_a_service_need_no_quotes() -> None:
    assert app.main(["validate", "shop", "--set", "services.web.deploy.resources.limits.cpus=0.5"]) == 0


def test_a_quoted_number_of_nodes_is_explained(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["validate", "worker-crash", "--set", "cluster.managers='5'"]) == 2
    assert "write 5 without quotes" in capsys.readouterr().err


def test_labels_may_be_a_list_and_their_names_may_contain_dots() -> None:
    service = {"labels": ["a=1"]}

    assert edited(service, keys_of("labels.com.example"), "2") == {"labels": {"a": "1", "com.example": "2"}}
    assert service == {"labels": ["a=1"]}
