"""The last line of a report has the answer and the impact, and each verdict appears once above it."""

import json
import re
from pathlib import Path
from typing import Any

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim.analysis.checks.cause import Cause, Removal, WrittenEntry
from swarmsim.analysis.checks.conclusion import Conclusion, conclude
from swarmsim.analysis.checks.heading import make_heading
from swarmsim.analysis.checks.impact import Impact, Kind
from swarmsim.analysis.report.failures import find_failures
from swarmsim.analysis.report.page import report_lines
from swarmsim.analysis.report.tested_causes import summarize_cause
from swarmsim.scenario.language.properties import PROPERTIES
from tests.support.command import Command
from tests.support.nightly import size

Keys = dict[str, Any]
ON_W1 = {"placement": {"constraints": ["node.hostname == w1"]}}
WEB = {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": 3}}
PINNED = {"image": "web:1", "ports": ["81:80"], "deploy": ON_W1}
DB = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"], "x-sim": {"starts_on": "w1"}}
FRAGILE = {"image": "web:1", "deploy": {"replicas": 3, "restart_policy": {"condition": "none"}}}
ANY_DATA = {"service": "db", "starts_without_data": "0..", "from": "1s"}
CRASH = {"at": "10s", "crash": "w1", "for": "40s"}
CLIENT = {"at": "8s", "request": "web", "rate": "5/s", "for": "20s"}


def keys_of(services: Keys, *timeline: Keys, **keys: Any) -> Keys:
    cluster = {"managers": 1, "workers": 2}
    return {"cluster": cluster, "services": services, "volumes": {"data": {}}, "timeline": list(timeline), **keys}


def run(services: Keys, *timeline: Keys, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**keys_of(services, *timeline, **keys)))


def lines_of(result: swarmsim.Result) -> list[str]:
    return [line.text for line in report_lines(result)]


@pytest.mark.parametrize(
    ("services", "expect", "kinds"),
    [
        ({"web": WEB}, [], [Kind.FEWER]),
        ({"web": PINNED}, [], [Kind.DOWN]),
        ({"web": WEB, "db": DB}, [], [Kind.DOWN, Kind.FEWER]),
        ({"web": WEB, "db": DB}, [ANY_DATA], [Kind.DATA, Kind.DOWN]),
        ({"web": FRAGILE, "db": DB}, [], [Kind.MISSING, Kind.DOWN]),
        ({"web": WEB}, [{"service": "web", "restored_within": "1m"}], []),
        ({"web": PINNED}, [{"service": "web", "restored_within": "1m"}], [Kind.DOWN]),
        ({"db": DB}, [{"service": "db", "starts_without_data": 0}], [Kind.DOWN]),
        ({"db": DB}, [{"service": "db", "starts_without_data": 0, "from": "1s"}], [Kind.DATA, Kind.DOWN]),
    ],
)
def test_the_impact_is_the_worst_two_kinds_that_the_answer_does_not_state(
    services: Keys, expect: list[Keys], kinds: list[Kind]
) -> None:
    assert [impact.kind for impact in conclude(run(services, CRASH, expect=expect)).impact] == kinds


def test_lost_requests_come_before_fewer_replicas() -> None:
    assert [impact.kind for impact in conclude(run({"web": WEB}, CLIENT, CRASH)).impact] == [Kind.REQUESTS, Kind.FEWER]


def test_a_service_whose_containers_run_but_do_not_serve_is_down() -> None:
    healthcheck = {"test": ["CMD", "check"], "interval": "5s"}
    update_config = {"parallelism": 0, "failure_action": "rollback"}
    web = WEB | {"healthcheck": healthcheck, "deploy": {"replicas": 3, "update_config": update_config}}

    result = run({"web": web}, {"at": "20s", "update": "web", "image": "web:2", "x-sim": {"health": "never"}})

    assert [impact.kind for impact in conclude(result).impact] == [Kind.DOWN]


def test_the_answer_is_the_first_failure_and_counts_the_others() -> None:
    expect = [{"leader": "any"}, {"service": "web", "restored_within": "5s"}, {"node": "w1", "state": "down"}]
    result = run({"web": PINNED}, CRASH, expect=expect)

    lines = lines_of(result)

    assert lines[-1].startswith(
        f"FAIL: {result.verdicts[1].explanation.headline}, and 1 more failure · web was down for "
    )
    assert [line[:4] for line in lines[:-1] if line.startswith(("PASS", "FAIL"))] == ["PASS", "FAIL", "FAIL"]
    assert make_heading(result).reasons[0] in lines[-1]


@pytest.mark.parametrize("answer", ["word " * 80, "x" * 400, "a clause, " * 40, "two\nlines " * 40])
def test_an_answer_that_cannot_fit_keeps_all_its_words(answer: str) -> None:
    line = Conclusion(f"{answer} but it had 1", more=2).line("FAIL: ", "with 2 warnings", code=1)

    assert line.splitlines() == [line]
    assert line.replace("\\n", " ").split() == f"FAIL: {answer} but it had 1, and 2 more failures · exit 1".split()


def test_a_check_that_only_points_to_a_failure_has_no_block_but_stays_in_the_json() -> None:
    result = run({"web": PINNED}, {"at": "10s", "drain": "w1"}, expect=[{"service": "web", "running": 1}])

    assert [len(find_failures(result, is_brief)) for is_brief in (True, False)] == [1, 2]
    assert sum("`convergence`" in line for line in lines_of(result)) == 1
    assert conclude(result).more == 0


def test_replicas_that_wait_for_one_update_share_the_answer() -> None:
    deploy = {"replicas": 3, "placement": {"max_replicas_per_node": 1}, "update_config": {"order": "start-first"}}

    result = run({"web": WEB | {"deploy": deploy}}, {"at": "10s", "update": "web", "image": "web:2"})

    assert find_failures(result, is_brief=True)[0].explanation.facts == ()
    assert "the update of web waits" in lines_of(result)[-1]
    assert "no suitable node" in lines_of(result)[-1]


def test_the_answer_names_a_refused_command_with_its_target() -> None:
    result = run({"web": WEB}, {"at": "10s", "crash": "m1", "for": "30s"}, {"at": "20s", "activate": "w1"})

    assert "`activate w1` was refused" in conclude(result).answer


def test_a_raft_only_cluster_gets_the_expectation_instead_of_advice_about_docker() -> None:
    keys = {"cluster": {"managers": 3, "only": "raft"}, "timeline": [{"at": "5s", "crash": ["m2", "m3"]}]}

    text = " ".join(lines_of(swarmsim.run(swarmsim.Scenario(**keys))))

    assert "{leader: none}" in text
    assert "docker" not in text.lower()
    assert "limitation" not in text


FIRST, SECOND = WrittenEntry(0, "crash", 5), WrittenEntry(1, "kill", 6)
SEEDS = (1, 2, 3)
OTHER_SEED = "It passes with seed 2, so the failure depends on timing."


@pytest.mark.parametrize(
    ("cause", "sentences"),
    [
        (Cause((Removal((FIRST,)),), SEEDS), ["It passes without line 5 (crash w1)."]),
        (Cause((), SEEDS), ["It fails without any timeline entry too."]),
        (Cause((), SEEDS, premises=(FIRST,)), []),
        (Cause((Removal((FIRST,)), Removal((SECOND,))), SEEDS), []),
        (Cause((Removal((FIRST,), expectations=("web running 3",)),), SEEDS), []),
        (Cause((Removal((FIRST,), new_failures=("timeline",)),), SEEDS), []),
        (
            Cause((Removal((FIRST,)),), (1,), passing_seed=2),
            ["It passes with seed 2, so the failure depends on timing."],
        ),
        (Cause(), []),
    ],
)
def test_the_tested_cause_is_printed_only_where_it_tells_something(cause: Cause, sentences: list[str]) -> None:
    assert summarize_cause(run({"web": WEB}, CRASH, {"at": "60s", "kill": "web.1"}), cause) == sentences


def test_the_command_test_has_the_same_answer_and_impact(command: Command) -> None:
    for name, limit in (("passes", "1m"), ("fails", "5s")):
        keys = keys_of({"web": PINNED}, CRASH, expect=[{"service": "web", "restored_within": limit}])
        Path(f"{name}.yaml").write_text(json.dumps(keys), encoding="utf-8")

    lines = command("test passes.yaml fails.yaml").text.splitlines()

    assert str(conclude(swarmsim.run("passes.yaml")).impact[0]) in lines[0]
    assert conclude(swarmsim.run("fails.yaml")).text() in lines[-1]


def test_the_first_start_is_no_time_down() -> None:
    result = run({"web": WEB | {"deploy": {"replicas": 4, "placement": {"max_replicas_per_node": 1}}}})

    assert [impact.kind for impact in conclude(result).impact] == [Kind.MISSING]


def test_a_first_start_that_had_to_wait_is_time_down() -> None:
    assert [impact.kind for impact in conclude(swarmsim.run("pending-task-not-retried")).impact] == [
        Kind.MISSING,
        Kind.DOWN,
    ]


def test_every_impact_that_a_property_states_exists() -> None:
    assert {row.states for rows in PROPERTIES.values() for row in rows.values()} <= {"", *Kind.__members__}


def test_the_least_impact_gives_way_first_and_the_reason_before_an_outage() -> None:
    impact = (Impact(Kind.DOWN, 1, "db", "was down", ", and more"), Impact(Kind.FEWER, 1, "web", "was at 1/2"))
    conclusion = Conclusion("it failed: a long reason", impact=impact, needs=("no leader",), brief="it failed")

    assert list(dict.fromkeys(map(conclusion.text, range(90, 20, -1)))) == [
        "it failed: a long reason · no leader · db was down, and more · web was at 1/2",
        "it failed: a long reason · no leader · db was down · web was at 1/2",
        "it failed: a long reason · no leader · db was down, and more",
        "it failed: a long reason · no leader · db was down",
        "it failed · no leader · db was down, and more",
        "it failed · no leader · db was down",
    ]


WAIVER = {"convergence": "waived"}
BROKEN_UPDATE = {"at": "30s", "update": "web", "image": "web:2", "x-sim": {"run": "1s", "exit": 1}}


@pytest.mark.parametrize(
    ("crash", "expect", "needs"),
    [
        ({}, [WAIVER], 1),
        ({}, [WAIVER, {"leader": "any", "at": "5s"}], 1),
        ({}, [{"service": "web", "running": 0}], 1),
        ({}, [], 0),  # the answer says it
        ({}, [{"leader": "any", "within": "20s", "after": "crash"}], 0),
        ({"for": "20s"}, [WAIVER], 0),
    ],
)
def test_a_swarm_that_ends_without_a_leader_is_named_once(crash: Keys, expect: list[Keys], needs: int) -> None:
    result = run({"web": WEB}, {"at": "10s", "crash": "m1"} | crash, expect=expect)

    assert len(conclude(result).needs) == lines_of(result)[-1].count("no leader") == needs


@pytest.mark.parametrize(
    "expect",
    [
        [],
        [WAIVER],
        [{"service": "web", "running": 0}],
        [{"service": "web", "update": "completed", "within": "1m", "after": "update"}],
    ],
)
def test_a_paused_update_is_named_once(expect: list[Keys]) -> None:
    web = WEB | {"deploy": {"replicas": 2, "update_config": {"delay": "5s"}, "restart_policy": {"max_attempts": 1}}}

    line = lines_of(run({"web": web}, BROKEN_UPDATE, expect=expect))[-1]

    assert sum(map(line.count, ("is paused", "stays paused", "`paused`"))) == 1


@pytest.mark.parametrize(("code", "needs"), [(1, ("job keeps failing, with 0 of 2 completions",)), (0, ())])
def test_a_job_that_keeps_failing_is_named(code: int, needs: tuple[str, ...]) -> None:
    deploy = {"mode": "replicated-job", "replicas": 2, "restart_policy": {"condition": "on-failure"}}

    assert (
        conclude(run({"job": {"image": "job:1", "x-sim": {"run": "2s", "exit": code}, "deploy": deploy}})).needs
        == needs
    )


@pytest.mark.parametrize(
    ("count", "answer"), [(0, "that are not waived"), (1, "m1 was the leader"), (2, "both expectations")]
)
def test_a_waiver_is_not_an_expectation_that_was_met(count: int, answer: str) -> None:
    result = run({"web": WEB}, CRASH, expect=[WAIVER, {"leader": "any"}, {"leader_changes": 0}][: count + 1])

    assert answer in conclude(result).answer
    assert sum("waives" in line for line in lines_of(result)) == 1


def test_the_advice_on_a_harm_is_not_part_of_the_answer() -> None:
    result = run({"db": {"image": "postgres:18", "volumes": ["data:/var/lib/postgresql/data"]}})

    advice = result.verdicts[-1].explanation.remarks[0].rstrip(".")
    assert advice in result.verdicts[-1].seen
    assert advice[:15] not in lines_of(result)[-1]
    assert "…" not in lines_of(result)[-1]


@st.composite
def scenarios(draw: st.DrawFn, is_long: bool) -> Keys:
    names = draw(st.lists(st.text("abcxyz", min_size=10, max_size=12), min_size=3, max_size=3, unique=True))
    services = dict(zip(names, draw(st.permutations([WEB, PINNED, DB, FRAGILE])), strict=False))
    name = names[0]
    entries: list[Keys] = [
        {"at": "10s", "crash": "w1", "for": "40s"},
        {"at": "10s", "crash": "m1"},
        {"at": "10s", "drain": "w1"},
        {"at": "10s", "partition": "w1", "for": "40s"},
        {"at": "10s", "update": name, "image": "web:2", "x-sim": {"exit": 1, "run": "1s"}},
    ]
    expectations = [
        WAIVER,
        {"service": name, "running": 3, "nodes": "workers", "from": "steady"},
        {"service": names[1], "restored_within": "5s"},
        {"service": names[2], "uptime": "99.999%"},
        {"leader": "any"},
    ]
    if is_long:
        entries = [{"crash": "workers", "mtbf": "120d", "mttr": "2h"}, {"kill": name, "mtbf": "200d"}]
    timeline = draw(st.lists(st.sampled_from(entries), min_size=1, max_size=2, unique_by=str))
    expect = draw(st.lists(st.sampled_from(expectations), max_size=3, unique_by=str))
    return keys_of(services, *timeline, expect=expect) | ({"duration": "365d"} if is_long else {})


#: A PASS keeps the count of its warnings and caveats.
MINOR_FACT = r"· (\S+ (was at|lacked replicas) |with \d+ (warning|caveat).* exit 1$)"


@pytest.mark.slow
@pytest.mark.parametrize("is_long", [False, True])
def test_only_lasting_harm_and_outages_make_a_last_line_reach_200_characters(is_long: bool, command: Command) -> None:
    @settings(max_examples=size(6, 100), derandomize=True, deadline=None, phases=[Phase.generate])
    @given(scenarios(is_long))
    def check(keys: Keys) -> None:
        Path("generated.yaml").write_text(json.dumps(keys), encoding="utf-8")
        of_run = lines_of(swarmsim.run("generated.yaml"))[-1]

        assert len(of_run) < 200 or not re.search(MINOR_FACT, of_run)
        assert "…" not in of_run
        if not is_long:  # `test` repeats a failed run many times to find its cause
            of_test = command("test generated.yaml --seeds 1 --jobs 1").out.splitlines()[-1]
            assert len(of_test) < 200 or not re.search(MINOR_FACT, of_test)

    check()


def test_a_brief_answer_keeps_the_schedulers_whole_error() -> None:
    app = {"image": "app:1", "deploy": {"placement": {"constraints": ["node.hostname == w1"]}}}
    keys = {"cluster": {"managers": 1, "workers": 2}, "timeline": [{"at": "10s", "drain": "w1"}]}

    result = swarmsim.run(swarmsim.Scenario(services={"app": app}, **keys), gossip=False)

    assert find_failures(result, is_brief=True)[0].explanation.brief.endswith("1 node not available for new tasks)")
