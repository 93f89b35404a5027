"""A sweep lists the assumptions of all its runs, and each only once."""

from swarmsim.tools.sweep.formatting import without_repeats


def test_a_sentence_is_dropped_only_if_it_adds_nothing() -> None:
    kept = ["The uptime ignores a and b.", "The uptime ignores c.", "The port of a moves.", "The port of b moves."]

    assert without_repeats(["The uptime ignores a.", *kept, "The uptime ignores b and a.", *kept]) == kept
