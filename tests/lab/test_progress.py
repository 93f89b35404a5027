"""The files in which `swarmsim learn` keeps progress."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from swarmsim.lab.page.progress import ProgressFolder


def test_servers_that_save_at_once_lose_nothing(tmp_path):
    items = [{"key": f"../lesson {number}", "saved": 1} for number in range(8)]

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda item: ProgressFolder(tmp_path / "progress").save(item), items))

    assert sorted(ProgressFolder(tmp_path / "progress").load()["items"], key=lambda item: item["key"]) == items
    assert [path.name for path in tmp_path.iterdir()] == ["progress"]


def test_a_late_request_does_not_replace_a_newer_item(tmp_path):
    folder = ProgressFolder(tmp_path)

    for saved in (1, 3, 2):
        folder.save({"key": "step", "saved": saved, "text": f"choice {saved}"})

    assert folder.load()["items"] == [{"key": "step", "saved": 3, "text": "choice 3"}]


@pytest.mark.parametrize("content", [b"", b'{"key": "a", "sa', b"[]", b'{"key": "a"}', b"\xff\xfe\xfd"])
def test_a_damaged_file_is_reported_and_never_overwritten(tmp_path, content):
    folder, first, second = ProgressFolder(tmp_path), {"key": "a", "saved": 1}, {"key": "b", "saved": 1}
    folder.save(first)
    [file] = tmp_path.iterdir()
    file.write_bytes(content)
    folder.save(second)

    assert folder.load() == {"items": [second], "unreadable": [str(file)]}

    folder.save(first)
    assert (len(folder.load()["items"]), folder.load()["unreadable"]) == (2, [])
    assert content in [path.read_bytes() for path in tmp_path.iterdir()]


def test_an_invalid_item_is_not_stored(tmp_path):
    with pytest.raises(ValueError, match="saved"):
        ProgressFolder(tmp_path).save({"key": "a"})

    assert not list(tmp_path.iterdir())
