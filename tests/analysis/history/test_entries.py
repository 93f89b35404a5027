"""The history of timeline entries: when each began and ended, and which nodes it affected."""

from swarmsim.analysis.history import History
from tests.analysis.checks.story import Story, us


def test_entries_record_their_start_end_and_affected_nodes() -> None:
    story = Story().step("create", "web", entry="").at(5).fault("crash", "w1", "w2").at(9).step("drain", "w1, m1")
    story.at(10).answered("drain", "w1, m1").at(20).fault_ends("crash", "w1", "w2").step("scale", "web")
    entries = History(story.trace).entries

    assert entries.began == {"crash": us(5), "drain": us(9), "scale": us(20)}
    assert entries.ended == {"drain": us(10), "crash": us(20)}
    assert entries.affected_nodes == {"crash": ("w1", "w2"), "drain": ("w1", "m1"), "scale": ()}
