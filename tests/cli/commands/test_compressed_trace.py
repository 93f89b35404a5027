"""`run --trace` compresses a file whose name ends in `.gz`."""

import gzip
from pathlib import Path

import pytest

from swarmsim.trace.reader import read_trace_file
from tests.support.command import Command

RUN = "run s.yaml --out '' --trace"


@pytest.fixture(autouse=True)
def _scenario(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("s.yaml").write_text("cluster: {managers: 1}\nduration: 1s\n", encoding="utf-8")


def test_a_compressed_trace_has_no_time_or_name_and_replaces_an_earlier_one(command: Command) -> None:
    for name in ("t.jsonl", "a.jsonl.gz", "b.jsonl.gz", "b.jsonl.gz"):
        assert command(f"{RUN} {name}").code == 0

    data = Path("a.jsonl.gz").read_bytes()
    assert gzip.decompress(data) == Path("t.jsonl").read_bytes()
    assert data[3:8] == bytes(5)  # the flags and the time
    assert data == Path("b.jsonl.gz").read_bytes()


def test_a_plain_trace_with_the_suffix_still_opens(command: Command) -> None:
    command(f"{RUN} t.jsonl")
    Path("t.jsonl").rename("t.jsonl.gz")

    assert not read_trace_file("t.jsonl.gz").is_truncated


def test_another_compressed_file_is_not_overwritten(command: Command) -> None:
    Path("notes.gz").write_bytes(gzip.compress(b"notes"))

    assert command(f"{RUN} notes.gz").code == 2
    assert gzip.decompress(Path("notes.gz").read_bytes()) == b"notes"
