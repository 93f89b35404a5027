"""The recorder: stamps, lines, digest, notes, chains and the first difference (`trace.recorder`)."""

import hashlib
import json
import os
import subprocess
import sys
from enum import IntEnum
from pathlib import Path
from types import NoneType, UnionType
from typing import Any, get_args, get_origin, get_type_hints

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.trace.events import EVENTS, FaultStarted, HostCrashed, NodeRegistered, RunEnded
from swarmsim.trace.recorder import DIGEST_CHUNK_LINES, Recorded, Trace, describe_events, line

ROOT = Path(__file__).parents[2]


def ended(*whys: str) -> Trace:
    """Return a trace of `RunEnded` events, one per microsecond, each the cause of the next."""
    trace = Trace()
    for i, why in enumerate(whys):
        trace.record(RunEnded(why), i, i)
    return trace


# ---- stamps ----------------------------------------------------------------------------------------------------
def test_event_is_stamped_with_its_sequence_number_time_and_cause() -> None:
    trace = Trace()

    first = trace.record(FaultStarted("crash", "crash", ("w1",), (), None, ""), 5, 0)
    second = trace.record(HostCrashed("w1", "power"), 7, first)

    assert (first, second) == (1, 2)
    assert trace[2] == Recorded(2, 7, 1, HostCrashed("w1", "power"))
    assert [r.seq for r in trace] == [1, 2]
    assert len(trace) == 2


def test_sequence_number_out_of_range_is_rejected() -> None:
    trace = ended("a")

    for seq in (0, 2):
        with pytest.raises(AssertionError, match=f"no event {seq}; the trace has 1"):
            trace[seq]


def test_listeners_receive_each_event_immediately_and_in_order() -> None:
    trace = Trace()
    received: list[tuple[str, int, int]] = []
    trace.listeners.append(lambda r: received.append(("one", r.seq, len(trace))))
    trace.listeners.append(lambda r: received.append(("two", r.seq, len(trace))))

    trace.record(RunEnded("a"), 0, 0)
    trace.record(RunEnded("b"), 0, 0)

    assert received == [("one", 1, 1), ("two", 1, 1), ("one", 2, 2), ("two", 2, 2)]


def test_of_returns_the_events_of_the_given_classes_in_order() -> None:
    trace = ended("a", "b")
    trace.record(HostCrashed("w1", "power"), 9, 0)
    trace.record(NodeRegistered("w1", "s", "m1"), 9, 0)

    assert [r.seq for r in trace.of(RunEnded, NodeRegistered)] == [1, 2, 4]


# ---- lines -------------------------------------------------------------------------------------------------------
def values(hint: Any) -> st.SearchStrategy[Any]:
    """Return a strategy for any value that a field of this type may have."""
    if hint is NoneType:
        return st.none()
    if hint is int:
        return st.integers(-(10**18), 10**18)
    if hint is str:
        return st.text()
    if hint is bool:
        return st.booleans()
    if isinstance(hint, type) and issubclass(hint, IntEnum):
        return st.sampled_from(list(hint))
    if get_origin(hint) is UnionType:
        return st.one_of(*map(values, get_args(hint)))
    if get_origin(hint) is tuple:
        parts = get_args(hint)
        if parts[-1] is Ellipsis:
            return st.lists(values(parts[0]), max_size=3).map(tuple)
        return st.tuples(*map(values, parts))
    raise AssertionError(f"a trace event's field is {hint}: ids, numbers, enums and texts only")


def events(cls: type) -> st.SearchStrategy[Any]:
    return st.builds(cls, **{name: values(hint) for name, hint in get_type_hints(cls).items()})


def as_json(value: Any) -> Any:
    """Convert a value to JSON data. This is the reference implementation of `recorder.to_json_value`."""
    if isinstance(value, IntEnum):
        return value.name
    return [as_json(part) for part in value] if isinstance(value, tuple) else value


@pytest.mark.slow
@pytest.mark.parametrize("cls", EVENTS, ids=lambda cls: cls.__name__)
def test_line_matches_json_dumps_with_sorted_keys(cls: type) -> None:
    """Compare the generated formatter with `json.dumps` for arbitrary field values."""

    @settings(max_examples=15, deadline=None)
    @given(st.integers(1, 10**9), st.integers(0, 10**15), st.integers(0, 10**9), events(cls))
    def holds(seq: int, at: int, cause: int, event: Any) -> None:
        fields = {name: as_json(value) for name, value in event._asdict().items()}
        stamps = {"seq": seq, "at": at, "cause": cause, "ev": cls.__name__}

        text = line(Recorded(seq, at, cause, event))

        assert text == json.dumps({**stamps, **fields}, sort_keys=True, separators=(",", ":"))
        assert "\n" not in text

    holds()


def test_a_field_that_hides_a_stamp_is_a_bug() -> None:
    from typing import NamedTuple

    class Hides(NamedTuple):
        at: int

    with pytest.raises(AssertionError, match=r"Hides\.at hides a stamp"):
        line(Recorded(1, 0, 0, Hides(3)))


# ---- the digest ------------------------------------------------------------------------------------------------
def test_digest_is_the_hash_of_the_lines() -> None:
    trace = ended("a", "b")

    assert trace.digest() == hashlib.sha256("\n".join(trace.lines()).encode()).hexdigest()


@pytest.mark.parametrize(
    "events", [0, DIGEST_CHUNK_LINES - 1, DIGEST_CHUNK_LINES, DIGEST_CHUNK_LINES + 1, 3 * DIGEST_CHUNK_LINES]
)
def test_digest_of_a_long_trace_is_the_hash_of_its_lines(events: int) -> None:
    trace = ended(*("x" * events))

    assert trace.digest() == hashlib.sha256("\n".join(trace.lines()).encode()).hexdigest()


@pytest.mark.parametrize(
    "changed",
    [("seq", ended("x", "a")), ("text", ended("b")), ("nothing left", ended())],
    ids=lambda change: change[0],
)
def test_the_digest_changes_with_any_event(changed: tuple[str, Trace]) -> None:
    assert changed[1].digest() != ended("a").digest()


@pytest.mark.parametrize(("at", "cause"), [(1, 0), (0, 1)])
def test_the_digest_changes_with_time_and_cause(at: int, cause: int) -> None:
    trace = Trace()
    trace.record(RunEnded("a"), at, cause)

    assert trace.digest() != ended("a").digest()


def test_digest_is_recomputed_after_a_new_event() -> None:
    trace = ended("a")
    before = trace.digest()

    trace.record(RunEnded("b"), 1, 1)

    assert trace.digest() == ended("a", "b").digest() != before


RUN = """
import swarmsim
result = swarmsim.run(swarmsim.Scenario(
    cluster={"managers": 3, "workers": 2, "nodes": {"w1": {"labels": {"zone": "a", "disk": "ssd"}}}},
    services={
        "web": {"image": "nginx", "deploy": {"replicas": 4, "placement": {"constraints": ["node.role == worker"]}}},
        "log": {"image": "log", "deploy": {"mode": "global"}, "x-sim": {"run": "5s..9s", "exit": 1}},
    },
    timeline=[
        {"at": "9s..11s", "crash": "leader"},
        {"at": "30s", "loss": "one of workers", "share": "30%", "for": "9s"},
    ],
    duration="60s",
), seed=7, verbose=VERBOSE)
"""


def run_here(verbose: bool) -> Any:
    names: dict[str, Any] = {}
    exec(RUN.replace("VERBOSE", str(verbose)), names)
    return names["result"]


@pytest.mark.slow
def test_one_seed_gives_one_digest_in_every_process_and_verbosity_changes_nothing() -> None:
    """Neither PYTHONHASHSEED nor the notes of a verbose run change the digest."""
    code = RUN.replace("VERBOSE", "False") + "print(result.digest)"
    processes = [
        subprocess.Popen(
            [sys.executable, "-c", code],
            env={**os.environ, "PYTHONHASHSEED": hash_seed},
            cwd=ROOT,
            stdout=subprocess.PIPE,
            text=True,
        )
        for hash_seed in ("0", "1", "31337")
    ]
    plain, verbose = run_here(verbose=False), run_here(verbose=True)

    digests = [process.communicate()[0].strip() for process in processes]

    assert digests == [plain.digest] * 3
    assert verbose.digest == plain.digest
    assert (len(plain.trace) > 300, plain.trace.notes) == (True, [])
    assert len(verbose.trace.notes) > 0
    assert verbose.trace.counts == plain.trace.counts


# ---- notes -------------------------------------------------------------------------------------------------------
def noted(verbose: bool) -> Trace:
    trace = Trace(verbose=verbose)
    trace.note("heartbeat", 0, "w1")
    trace.record(RunEnded("a"), 1, 0)
    trace.note("heartbeat", 2, "w1")
    trace.note("probe", 2, "w1", "w2")
    trace.record(RunEnded("b"), 3, 0)
    trace.note("heartbeat", 4, "w2")
    return trace


def test_notes_are_counted_whether_or_not_the_run_is_verbose() -> None:
    assert noted(verbose=False).counts == noted(verbose=True).counts == {"heartbeat": 3, "probe": 1}


def test_notes_carry_no_seq_and_are_outside_the_digest() -> None:
    assert noted(verbose=True).digest() == noted(verbose=False).digest()
    assert list(noted(verbose=True)) == list(noted(verbose=False))


def test_verbose_run_writes_notes_and_events_in_order() -> None:
    lines = [json.loads(text) for text in noted(verbose=True).lines()]

    assert [(row.get("note") or row["why"], row["at"]) for row in lines] == [
        ("heartbeat", 0),
        ("a", 1),
        ("heartbeat", 2),
        ("probe", 2),
        ("b", 3),
        ("heartbeat", 4),
    ]
    assert lines[3] == {"at": 2, "note": "probe", "fields": ["w1", "w2"]}
    assert len(list(noted(verbose=False).lines())) == 2


# ---- chains of causes, and differences between traces ----
def test_a_chain_leads_from_an_event_to_its_first_cause() -> None:
    trace = Trace()
    for cause in (0, 1, 1, 2, 4):
        trace.record(RunEnded(""), 0, cause)

    assert [r.seq for r in trace.chain(5)] == [5, 4, 2, 1]
    assert [r.seq for r in trace.chain(3)] == [3, 1]
    assert trace.chain(0) == []


def test_a_cause_that_comes_after_its_effect_is_a_bug() -> None:
    trace = Trace()
    trace.record(RunEnded(""), 0, 1)

    with pytest.raises(AssertionError, match="event 1 has a cause after it: 1"):
        trace.chain(1)


def test_describe_events_lists_every_event_with_its_description() -> None:
    listed = dict(describe_events())

    assert set(listed) == {cls.__name__ for cls in EVENTS}
    assert listed["HeartbeatExpired"].startswith("The dispatcher got no heartbeat from a node for the grace period")
