"""Every time and count that the figure and the page give for an outage or a failure equals that in the JSON."""

import re
from html import unescape
from typing import Any

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st
from matplotlib.figure import Figure

import swarmsim
from swarmsim.analysis.report.failures import failures_to_print
from swarmsim.analysis.report.json_causes import report_to_json
from tests.support import nightly

#: Matches `1 of 4 for 72.6 s in an outage of 108.7 s` in the figure.
LABEL = re.compile(r"(\d+) of (\d+) for ([\d.]+ m?s)(?: in an outage of ([\d.]+ m?s))?( until the end)?")
#: The label of an outage that is too narrow for more. The strip's scale has its lowest count.
LENGTH = re.compile(r"[\d.]+ m?s")
#: To shrink a failing example would take minutes.
PHASES = [Phase.explicit, Phase.generate]
FAULTS = st.builds(
    lambda at, verb, node, length: {"at": f"{at}s", verb: node} | ({"for": f"{length}s"} if length else {}),
    st.integers(5, 60),
    st.sampled_from(["crash", "partition", "freeze", "stop_engine"]),
    st.sampled_from(["m1", "m2", "w1", "w2"]),
    st.sampled_from([0, 5, 40, 110]),
)


def seconds(text: str) -> float:
    number, unit = text.split()
    return float(number) / (1000 if unit == "ms" else 1)


def is_one_of(label: tuple[str, ...], outages: list[dict[str, Any]]) -> bool:
    lowest, desired, at_lowest, duration, is_open = label
    return any(
        (int(lowest), int(desired), not is_open) == (outage["lowest"], outage["desired"], outage["recovered"])
        and seconds(at_lowest) == pytest.approx(outage["time_at_lowest"], abs=0.0501)
        and seconds(duration or at_lowest) == pytest.approx(outage["duration"], abs=0.0501)
        for outage in outages
    )


def lengths_in(figure: Figure) -> list[tuple[float, float]]:
    """Return the time at which each label of only a length stands in the services' panel, and that length."""
    panels = (axes for axes in figure.axes if any(text.get_text() == "Services: tasks" for text in axes.texts))
    texts = [text for axes in panels for text in axes.texts if LENGTH.fullmatch(text.get_text())]
    return [(text.get_position()[0], seconds(text.get_text())) for text in texts]


def is_length_of(label: tuple[float, float], outages: list[dict[str, Any]]) -> bool:
    at, length = label
    return any(
        0 <= at - outage["began"] <= outage["duration"] and length == pytest.approx(outage["duration"], abs=0.0501)
        for outage in outages
    )


def without_spaces(text: str) -> str:
    return re.sub(r"[\s`]", "", text)


@pytest.mark.slow
@settings(max_examples=nightly.size(5, 40), derandomize=True, deadline=None, database=None, phases=PHASES)
@example([{"at": "5s", "crash": "w1"}, {"at": "60s", "crash": "m2", "for": "110s"}], 5, 1)  # only lengths fit
@given(st.lists(FAULTS, min_size=1, max_size=3), st.integers(1, 6), st.integers(1, 100))
def test_the_figure_and_the_page_have_the_numbers_of_the_json(timeline: list[Any], replicas: int, seed: int) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 2},
        services={"web": {"image": "web:1", "deploy": {"replicas": replicas}}},
        timeline=timeline,
        expect=[{"service": "web", "restored_within": "15s"}],
        duration="240s",
    )
    result = swarmsim.run(scenario, seed)
    data, figure = report_to_json(result), result.plot()
    page = unescape(re.sub("<[^>]+>", "", re.sub("<script.*?</script>", "", result.html(), flags=re.DOTALL)))

    in_figure = LABEL.findall("\n".join(text.get_text() for axes in figure.axes for text in axes.texts))
    lengths = lengths_in(figure)
    if data["outages"]:
        longest = [max(data["outages"], key=lambda outage: outage["duration"])]
        assert any(is_one_of(label, longest) for label in in_figure) or any(is_length_of(n, longest) for n in lengths)
    assert [label for label in lengths if not is_length_of(label, data["outages"])] == []
    assert [label for label in in_figure if not is_one_of(label, data["outages"])] == []
    rows = "".join(text.get_text() for part in (figure, *figure.axes) for text in part.texts)
    for failure in data["failures"]:
        assert failure["state"] != "FAIL" or without_spaces(failure["headline"]) in without_spaces(rows)
    for printed in failures_to_print(result, has_times=True):
        assert printed.explanation.headline in [failure["headline"] for failure in data["failures"]]
        for text in (printed.explanation.headline, *printed.explanation.sentences):
            assert without_spaces(text) in without_spaces(page)
    for headline in (f["headline"] for f in data["failures"] if f["state"] == "FAIL" and "restored" in f["name"]):
        length = seconds(re.findall(r"[\d.]+ s", headline)[-1])
        assert any(length == pytest.approx(outage["duration"], abs=0.0501) for outage in data["outages"])
