"""`swarmsim test --baseline` fails if a service is under-replicated for longer than before."""

import json
from pathlib import Path

import pytest

import swarmsim
from swarmsim.cli import app

#: The container is back after the restart delay.
KILLED = """\
cluster: {managers: 1, workers: 1}
services:
  web: {image: "nginx:1.27", deploy: {restart_policy: {delay: DELAY}}, x-sim: {pull: 0s, start: 0s}}
  db: {image: "db:1"}
timeline: [{at: steady + 1s, kill: web}]
"""


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    file = tmp_path / "killed.yaml"
    file.write_text(KILLED.replace("DELAY", "10s"))
    return file


def times() -> dict[str, dict[str, float]]:
    seconds: dict[str, dict[str, float]] = json.loads(Path("kept/times.json").read_text())["seconds short"]
    return seconds


def compared(*more: str) -> int:
    return app.main(["test", ".", "--seeds", "1..2", "--jobs", "1", "--baseline", "kept/times.json", *more])


def recorded() -> int:
    return compared("--update-baseline")


@pytest.mark.parametrize("exists", [False, True], ids=["missing", "empty"])
def test_only_update_baseline_creates_a_baseline(exists: bool, file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    Path("kept").mkdir()
    if exists:
        Path("kept/times.json").touch()

    assert compared() == 2

    assert "--update-baseline" in capsys.readouterr().err
    assert [path.read_text() for path in Path("kept").iterdir()] == [""] * exists


def test_an_update_writes_the_times_of_each_service(file: Path) -> None:
    assert recorded() == 0

    seconds = times()["../killed.yaml"]
    assert 10 <= seconds["web"] < 12
    assert seconds["db"] == 0


def test_service_under_replicated_beyond_the_tolerance_fails(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert recorded() == 0
    before = times()["../killed.yaml"]["web"]
    file.write_text(KILLED.replace("DELAY", "11500ms"))
    assert compared() == 0, "15 % longer"
    file.write_text(KILLED.replace("DELAY", "15s"))
    capsys.readouterr()

    assert compared("--junit", "junit.xml") == 1

    out = capsys.readouterr().out
    assert "killed.yaml  FAIL " in out
    assert "  web: under-replicated for 15." in out
    assert f"; {before} s in kept/times.json\n" in out
    assert "db:" not in out
    assert 'failures="1"' in Path("junit.xml").read_text()
    assert compared("--tolerance", "60%") == 0


def test_update_replaces_the_files_that_ran_and_keeps_others_that_still_exist(file: Path) -> None:
    for name in ("other.yaml", "gone.yaml"):
        Path(name).write_text(KILLED.replace("DELAY", "1s"))
    assert recorded() == 0
    Path("gone.yaml").unlink()
    file.write_text(KILLED.replace("DELAY", "20s"))

    assert (
        app.main(["test", "killed.yaml", "--seeds", "1..2", "--baseline", "kept/times.json", "--update-baseline"]) == 0
    )

    assert [*times()] == ["../killed.yaml", "../other.yaml"]
    assert times()["../killed.yaml"]["web"] >= 20


def test_a_file_without_times_is_unknown_until_the_baseline_is_updated(file: Path) -> None:
    assert recorded() == 0
    Path("new.yaml").write_text(file.read_text())

    assert compared("--json", "runs.json") == 1

    runs = json.loads(Path("runs.json").read_text())["runs"]
    assert {(run["file"], run["state"]) for run in runs} == {("killed.yaml", "PASS"), ("new.yaml", "UNKNOWN")}
    assert app.main(runs[-1]["again"].split()[1:]) == 1
    assert recorded() == compared() == 0


def test_a_renamed_service_is_unknown_until_the_baseline_has_it(file: Path) -> None:
    assert recorded() == compared() == 0
    file.write_text(file.read_text().replace("web", "www"))

    assert compared() == 1
    assert recorded() == compared() == 0


def test_an_added_service_is_named_as_not_compared(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert recorded() == 0
    file.write_text(file.read_text().replace("services:", "services:\n  api: {image: 'api:1'}"))

    assert compared() == 0

    assert "not in kept/times.json: the service api of killed.yaml;" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('{"seconds short": {}, "seeds": "1..9"}', "was recorded with different seeds; write --seeds 1..9, or"),
        ('{"seconds short": {}, "seeds": null}', "was recorded with different seeds; omit --seeds, or"),
        ('{\n"seconds short": {,', "times.json:2: invalid JSON"),
        ("[]", "is not a baseline file: `seconds short` is missing"),
        ('{"seconds short": {"a.yaml": 3}}', "`a.yaml`: `3` is not a mapping of services to seconds"),
        ('{"seconds short": {"a.yaml": {"web": "3s"}}}', "`a.yaml`: `web`: `3s` is not a valid number of seconds"),
    ],
)
def test_invalid_baseline_is_reported(text: str, message: str, file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    Path("kept").mkdir()
    Path("kept/times.json").write_text(text)

    assert compared() == 2

    assert message in capsys.readouterr().err


def test_a_new_baseline_holds_downtime_and_an_older_one_is_compared_as_it_was_measured(file: Path) -> None:
    """The first releases counted a task on a partitioned node as serving, and wrote 3.3 s for `db` here."""
    partitioned = KILLED.replace("DELAY", "10s").replace("kill: web", "partition: w1, for: 10s")
    file.write_text(partitioned.replace("workers: 1}", "workers: 1, nodes: {m1: {availability: drain}}}"))
    assert recorded() == 0
    assert times()["../killed.yaml"]["db"] == 10

    Path("kept/times.json").write_text(
        '{"seconds short": {"../killed.yaml": {"db": 3.3, "web": 7.8}}, "seeds": "1..2"}'
    )
    assert compared() == 0
    file.write_text(KILLED.replace("DELAY", "20s"))
    assert compared() == 1


@pytest.mark.parametrize(
    ("data", "is_damaged"),
    [
        (b"cluster: {managers: 1}\n", False),
        (b'[{"ID": "node"}]', False),
        (b"\x89PNG", False),
        (b'{"seconds short": {"a.ya', True),
    ],
)
def test_repair_is_suggested_only_for_a_damaged_baseline_and_deletion_never(
    data: bytes, is_damaged: bool, file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    Path("kept").mkdir()
    Path("kept/times.json").write_bytes(data)

    assert compared() == 2

    error = capsys.readouterr().err
    assert ("correct it" in error) == is_damaged
    assert "delete" not in error


EARLY_CRASH = """
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}}}
services: {web: {image: "web:1", deploy: {replicas: 2}, x-sim: {start: START}}}
timeline: [{at: 8s, crash: w2, for: 80s}]
"""


@pytest.mark.parametrize("is_older", [False, True])
def test_slower_containers_fail_even_if_the_crash_interrupts_their_first_start(is_older: bool, file: Path) -> None:
    file.write_text(EARLY_CRASH.replace("START", "1s"))
    assert recorded() == 0
    if is_older:
        kept = json.loads(Path("kept/times.json").read_text())
        del kept["interrupted starts"]
        Path("kept/times.json").write_text(json.dumps(kept))
    assert compared() == 0

    file.write_text(EARLY_CRASH.replace("START", "25s"))

    assert compared() == 1


def test_a_baseline_that_has_zero_for_an_interrupted_start_still_passes(file: Path) -> None:
    file.write_text(EARLY_CRASH.replace("START", "25s"))
    Path("kept").mkdir()
    kept = {
        "seconds short": {"../killed.yaml": {"web": 0}},
        "seeds": "1..2",
        "measured as downtime": ["../killed.yaml"],
    }
    Path("kept/times.json").write_text(json.dumps(kept))

    assert compared() == 0


LATE_KILL = """
duration: 30s
cluster: {managers: 1}
services: {web: {image: "web:1", deploy: {restart_policy: {condition: CONDITION}}, x-sim: {start: 500ms}}}
timeline: [{at: 23s, kill: web}]
expect: [{convergence: waived}]
"""


def test_a_service_that_no_longer_recovers_fails_however_soon_the_run_ends(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file.write_text(LATE_KILL.replace("CONDITION", "any"))
    assert recorded() == 0
    file.write_text(LATE_KILL.replace("CONDITION", "none"))

    assert compared("--tolerance", "100%") == 1

    assert "  web: never recovered with seed 1; " in capsys.readouterr().out


def test_no_recovery_is_saved_as_never_and_any_recovery_is_better(file: Path) -> None:
    never = LATE_KILL.replace("CONDITION", "none")
    file.write_text(never)
    assert recorded() == 0
    assert times()["../killed.yaml"] == {"web": "never"}
    assert compared() == 0

    file.write_text(never.replace("23s", "10s"))
    assert compared() == 1, "the outage begins earlier"
    file.write_text(KILLED.replace("DELAY", "20s"))
    assert compared() == 0


def test_an_older_baseline_cannot_tell_whether_a_service_recovered(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file.write_text(LATE_KILL.replace("CONDITION", "none"))
    Path("kept").mkdir()
    Path("kept/times.json").write_text('{"seconds short": {"../killed.yaml": {"web": 7.0}}, "seeds": "1..2"}')

    assert compared() == 0

    assert "killed.yaml: web never recovered, and kept/times.json is too old" in capsys.readouterr().out


#: The time to recover depends on the seed, and some seeds crash a worker without a task.
CRASHED = """\
seed: 4
cluster: {managers: 1, workers: 3, nodes: {m1: {availability: drain}}}
services:
  web: {image: nginx, deploy: {replicas: 2, restart_policy: {delay: DELAY}}, x-sim: {pull: 0s, start: 1s..20s}}
timeline: [{at: 30s, crash: one of workers}]
"""


def write_baseline_of(release: str, file: Path) -> None:
    """Write the baseline of a release in which the seed gave the quickest of our recoveries."""
    file.write_text(CRASHED.replace("DELAY", "5s"))
    outages = (swarmsim.run(file, seed=seed).history.downtime["web"].longest for seed in range(1, 11))
    assert app.main(["test", file.name, "--baseline", "times.json", "--update-baseline"]) == 0
    keys = json.loads(Path("times.json").read_text())
    keys["seconds short"][file.name]["web"] = round(min(filter(None, outages)) / 1e6, 1)
    Path("times.json").write_text(json.dumps(keys | {"swarmsim": release}))


def test_another_releases_time_that_other_seeds_still_give_only_warns(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_baseline_of("0.3.0", file)

    assert app.main(["test", file.name, "--baseline", "times.json"]) == 0
    assert "which 0.3.0 saved; other seeds still give that time, so renew it" in capsys.readouterr().out


def test_the_same_time_from_this_release_fails(file: Path) -> None:
    write_baseline_of(swarmsim.__version__, file)

    assert app.main(["test", file.name, "--baseline", "times.json"]) == 1


def test_a_time_beyond_the_spread_of_the_seeds_fails_although_some_seeds_have_no_outage(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_baseline_of("0.3.0", file)
    file.write_text(CRASHED.replace("DELAY", "20s"))

    assert app.main(["test", file.name, "--baseline", "times.json"]) == 1
    assert "which 0.3.0 saved" in " ".join(capsys.readouterr().out.split())


def test_an_update_remembers_the_release_of_the_times_that_it_keeps(file: Path) -> None:
    write_baseline_of("0.3.0", file)
    Path("other.yaml").write_text(KILLED.replace("DELAY", "1s"))

    assert app.main(["test", "other.yaml", "--baseline", "times.json", "--update-baseline"]) == 0
    assert json.loads(Path("times.json").read_text())["earlier releases"] == {file.name: "0.3.0"}
    assert app.main(["test", file.name, "--baseline", "times.json"]) == 0


def test_an_update_with_other_seeds_keeps_the_baseline_if_one_of_its_files_fails(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert recorded() == 0
    before = times()
    file.write_text(file.read_text() + "bogus: 1\n")

    assert compared("--seeds", "3", "--update-baseline") == 2

    assert times() == before
    assert "kept/times.json was not updated" in capsys.readouterr().out


def test_an_update_with_other_seeds_names_the_files_that_it_drops(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    Path("other.yaml").write_text(file.read_text())
    assert recorded() == 0

    assert app.main(["test", file.name, "--baseline", "kept/times.json", "--update-baseline"]) == 0

    assert list(times()) == ["../killed.yaml"]
    assert "the times of ../other.yaml were dropped" in capsys.readouterr().out
