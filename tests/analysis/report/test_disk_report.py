"""The report describes damaged disks: repairs at startup, refused starts and panics."""

from pathlib import Path

import pytest

from swarmsim.cli.app import main

FOLDER = Path(__file__).parents[3] / "scenarios" / "disks"


def report_text(name: str, capsys: pytest.CaptureFixture[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Return the report of a scenario as one line."""
    monkeypatch.chdir(tmp_path)
    assert main(["run", str(FOLDER / f"{name}.yaml"), "--all"]) == 0
    lines = capsys.readouterr().out.splitlines()
    return " ".join(" ".join(word for word in line.split() if word not in "│×") for line in lines)


@pytest.mark.parametrize(
    ("name", "phrases"),
    [
        ("torn-record", ["loses power in the middle of a write", "m2 truncates a torn record from its log: entry "]),
        (
            "corrupt-log",
            [
                "FAULT corrupt m2: a record of its log",
                "m2's manager stops: can't initialize raft node: irreparable WAL error: walpb: crc mismatch",
                "marks m2 DOWN",
            ],
        ),
        (
            "wiped-log",
            [
                "FAULT wipe m3: its Raft log and snapshots",
                "m3's engine panics",
                "lastIndex(0)]. Was the raft log corrupted, truncated, or lost?",
                "systemd's restart limit is reached: the engine stays off",
                "Unreachable",
            ],
        ),
        (
            "wiped-disk",
            [
                "FAULT wipe m3: all that it knew of the swarm",
                "operator runs join m3: as manager",
                "m3~2 m3 Ready Drain",
            ],
        ),
        ("full-disk", ["m1's manager stops: failed to save entries to storage: no space left on device"]),
    ],
)
def test_the_report_says_what_happened_to_the_disk(
    name: str,
    phrases: list[str],
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    text = report_text(name, capsys, tmp_path, monkeypatch)

    assert [word for word in phrases if word not in text] == []


def test_repeatedly_failing_manager_is_reported_once(
    capsys: pytest.CaptureFixture[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = report_text("corrupt-log", capsys, tmp_path, monkeypatch)

    assert text.count("m2's manager stops") == 1


@pytest.mark.parametrize("path", sorted(FOLDER.glob("*.yaml")), ids=lambda path: path.stem)
@pytest.mark.parametrize("seed", [2, 3])
def test_each_disk_scenario_holds_under_other_seeds(path: Path, seed: int) -> None:
    import swarmsim

    result = swarmsim.run(str(path), seed=seed)

    assert result.passed, result.verdicts
