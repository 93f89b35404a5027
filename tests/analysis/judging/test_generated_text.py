"""Random values are no difference between two runs."""

from swarmsim.analysis.judging.generated_text import WILDCARD, Normalizer, patterns_between
from swarmsim.trace.recorder import Trace


def test_random_binary_keys_have_no_common_beginning() -> None:
    first, second = Normalizer(Trace(), {}, {}), Normalizer(Trace(), {}, {})
    first.normalize(b"\xffone", "data")
    second.normalize(b"\xfetwo", "data")

    third = Normalizer(Trace(), patterns_between(first.texts, second.texts), {})

    assert third.normalize(b"three\xfd", "data") == WILDCARD
