"""Random values are no difference between two runs."""

from swarmsim.analysis.judging.generated_text import WILDCARD, Normalizer, patterns_between
from swarmsim.trace.recorder import Trace


def test_random_binary_keys_have_no_common_beginning() -> None:
    first, second = Normalizer(Trace(), {}, {}), Normalizer(Trace(), {}, {})
    first.normalize(b"\xffone", "data")
    second.normalize(b"\xfetwo", "data")

    third = Normalizer(Trace(), patterns_between(first.texts, second.texts), {})

    assert third.normalize(b"three\xfd", "data") == WILDCARD


def test_a_text_that_is_the_same_in_all_runs_is_kept_although_it_has_the_shape_of_a_generated_one() -> None:
    patterns = patterns_between({"name": {"key-old", "key-1017"}}, {"name": {"key-old", "key-2342"}})

    names = Normalizer(Trace(), patterns, {}).normalize(("key-old", "key-3598"), "name")

    assert names == ("key-old", f"key-{WILDCARD}")
