"""Properties of every figure at every size: no text overlaps or is cut off, and the output is reproducible."""

import io
import subprocess
import sys
import xml.etree.ElementTree as ET
from collections.abc import Callable
from functools import cache
from pathlib import Path

import matplotlib as mpl
import matplotlib.style
import pytest
from matplotlib.axes import Axes
from matplotlib.figure import Figure

import swarmsim
from swarmsim.analysis import plots
from swarmsim.analysis.plots import FIGURES, Heading, run_figure
from swarmsim.trace.recorder import Trace
from .drawn import cut_off, overlaps, panels, texts
from .extremes import EXTREMES, empty, everything_at_once, long_names
from .story import figure_8, worker_crash

HEADING = Heading(
    "What happens to five hundred tasks when twelve workers lose their power, and would $5 of memory, or $6, help? "
    * 2,
    ("a-scenario-with-a-name", "seed 9223372036854775807", "FAIL", "5 of 9 checks passed", "digest 3fa9c1d27be0"),
    "FAIL",
    ("FAIL web running 12 within 25s after crash: 10 from 12.3 s to the end " * 5, "FAIL b", "UNKNOWN c", "FAIL d"),
)
PANELS = [name for name in FIGURES if name != "run"]


@cache
def drawn(story: Callable[[], Trace]) -> plots.Picture:
    return run_figure(story(), HEADING)


def svg(figure: plots.Picture) -> bytes:
    out = io.BytesIO()
    figure.savefig(out, format="svg")
    return out.getvalue()


@pytest.mark.parametrize("story", EXTREMES, ids=lambda story: story.__name__)
def test_no_text_overlaps_another_or_is_cut_off(story: Callable[[], Trace]) -> None:
    figure = drawn(story)

    boxes = texts(figure)

    assert not overlaps(boxes)
    assert not cut_off(boxes, figure)


@pytest.mark.parametrize("story", EXTREMES, ids=lambda story: story.__name__)
def test_figure_fits_on_a_page(story: Callable[[], Trace]) -> None:
    figure = drawn(story)

    assert figure.get_figwidth() < 10
    assert figure.get_figheight() < 16
    assert len(svg(figure)) < 820_000


@pytest.mark.parametrize("name", PANELS)
@pytest.mark.parametrize(
    "story", [empty, worker_crash, everything_at_once, figure_8, long_names], ids=lambda s: s.__name__
)
def test_panel_can_be_drawn_alone(story: Callable[[], Trace], name: str) -> None:
    axes = FIGURES[name](story())

    figure = axes.get_figure(root=True)
    assert isinstance(figure, plots.Picture)
    assert not overlaps(texts(figure))


@pytest.mark.parametrize(
    "name", [name for name in PANELS if name not in ("topology", "stages", "gossip", "logs")]
)  # other axes
def test_panel_can_be_drawn_into_existing_axes(name: str) -> None:
    figure = Figure(figsize=(5, 3))
    existing = figure.add_subplot()

    axes = FIGURES[name](worker_crash(), existing, 30)

    assert axes is existing
    assert axes.get_xlim() == (0, 30)


@pytest.mark.parametrize("keyword", ["ax", "axes"])
@pytest.mark.parametrize("name", PANELS)
def test_panel_fits_into_a_small_subplot(name: str, keyword: str) -> None:
    figure = Figure(figsize=(4, 3), layout="constrained")
    existing = figure.add_subplot()

    assert FIGURES[name](worker_crash(), **{keyword: existing}) is existing
    assert not overlaps(texts(figure))


def test_gossip_counts_each_node_once() -> None:
    swarm = swarmsim.Cluster(managers=1, workers=4)
    swarm.create("web", image="nginx:1.27", replicas=2, ports=["8080:80"])
    swarm.run_for("10s")

    for source in (swarm, swarm.result(), swarm.trace):
        (line,) = plots.gossip(source, task="web.1").lines
        assert str(line.get_ydata()) == "[1 2 3 4 5]"
    assert not plots.gossip(swarm, end=0.5).lines
    with pytest.raises(swarmsim.SwarmsimError, match="`task`"):
        plots.gossip(swarm, task="wbe")


def test_the_same_run_gives_the_same_bytes() -> None:
    first, second = (svg(run_figure(worker_crash(), HEADING)) for _ in range(2))

    assert first == second


def test_user_matplotlib_settings_are_ignored_and_preserved() -> None:
    expected = svg(run_figure(worker_crash(), HEADING))

    with mpl.rc_context({"font.size": 30, "text.usetex": True, "svg.hashsalt": "mine", "axes.grid": True}):
        drawn = svg(run_figure(worker_crash(), HEADING))
        kept = mpl.rcParams["font.size"], mpl.rcParams["svg.hashsalt"]

    assert drawn == expected
    assert kept == (30, "mine")


@pytest.mark.slow
def test_svg_title_describes_the_figure() -> None:
    """A screen reader finds the question, the verdict and the digest."""
    root = ET.fromstring(svg(run_figure(worker_crash(), HEADING)))

    title = root.findtext("{http://www.w3.org/2000/svg}title") or ""

    assert all(word in title for word in ("twelve workers", "FAIL", "digest 3fa9c1d27be0", "60.0 s"))


@pytest.mark.parametrize("kind", ["svg", "png", "pdf"])
def test_file_suffix_selects_the_image_format(kind: str, tmp_path: Path) -> None:
    starts = {"svg": b"<?xml", "png": b"\x89PNG", "pdf": b"%PDF"}
    path = tmp_path / f"run.{kind}"

    run_figure(worker_crash()).savefig(path)

    assert path.read_bytes().startswith(starts[kind])


def test_question_may_contain_characters_that_the_font_lacks(recwarn: pytest.WarningsRecorder) -> None:
    svg(run_figure(worker_crash(), Heading("工作节点失效后会怎样? \N{GREEK SMALL LETTER ALPHA} & <b>")))

    assert not recwarn.list


def test_notebook_representation_is_a_png() -> None:
    assert run_figure(worker_crash())._repr_png_().startswith(b"\x89PNG")


def test_all_panels_have_one_time_axis() -> None:
    figure = run_figure(worker_crash())

    assert len({axes.get_xlim() for axes in figure.axes}) == 1
    assert len({(axes.get_position().x0, axes.get_position().x1) for axes in figure.axes}) == 1


def test_raft_only_figure_shows_logs_instead_of_services_and_nodes() -> None:
    assert list(panels(run_figure(figure_8()))) == ["Faults and commands", "Servers", "Logs"]
    assert list(panels(run_figure(worker_crash()))) == ["Faults and commands", "Services", "Nodes"]


def test_only_the_lowest_panel_has_numbers_on_its_time_axis() -> None:
    *upper, lowest = run_figure(worker_crash()).axes

    assert [labels_below(axes) for axes in upper] == [[]] * len(upper)
    assert labels_below(lowest)[:3] == ["0", "5", "10"]
    assert lowest.get_xlabel() == "seconds since the swarm was ready"


def test_time_axis_counts_from_host_start_if_there_is_no_swarm_yet() -> None:
    trace = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "swarm": "none"}, duration="5s")).trace

    assert run_figure(trace).axes[-1].get_xlabel() == "seconds since the hosts started"


def labels_below(axes: Axes) -> list[str]:
    return [t.get_text() for t in axes.get_xticklabels() if t.get_text()]


@pytest.mark.slow
def test_drawing_does_not_import_pyplot_and_the_cli_does_not_import_matplotlib() -> None:
    """This keeps `import swarmsim` and `swarmsim --help` fast, and lets figures work without a display."""
    source = (
        "import sys, swarmsim, swarmsim.cli.app\n"
        "swarmsim.cli.app.main(['--help'])\n"
        "assert 'matplotlib' not in sys.modules, 'matplotlib'\n"
        "from swarmsim import plots\n"
        "from swarmsim.trace import Trace\n"
        "plots.run_figure(Trace())._repr_png_()\n"
        "assert 'matplotlib.pyplot' not in sys.modules, 'pyplot'\n"
    )

    run = subprocess.run([sys.executable, "-c", source], capture_output=True, text=True, check=False)

    assert run.returncode == 0, run.stderr


def test_every_figure_has_a_one_line_summary() -> None:
    """`swarmsim list figures` prints these."""
    for name, figure in FIGURES.items():
        first, *_ = (figure.__doc__ or "").strip().split("\n")
        assert first.endswith("."), f"{name}: {first!r}"


@pytest.mark.parametrize("name", PANELS)
def test_start_and_end_are_seconds_or_durations(name: str) -> None:
    periods = ({"start": 12, "end": 30.5}, {"start": "12s", "end": "30500ms"})

    seconds, durations = (FIGURES[name](worker_crash(), **period) for period in periods)

    assert svg(seconds.figure) == svg(durations.figure)
    assert not overlaps(texts(durations.figure))
    assert not cut_off(texts(durations.figure), durations.figure)
    if name in ("entries", "lanes", "replicas", "tasks-by-node"):
        assert durations.get_xlim() == (12, 30.5)
        placed = [text for text in durations.texts if text.get_transform() is durations.transData]
        assert placed
        assert all(12 <= text.get_position()[0] <= 30.5 for text in placed)


@pytest.mark.parametrize("name", FIGURES)
@pytest.mark.parametrize("value", ["soon", "5", -1, float("nan"), [1], True])
def test_a_wrong_time_is_an_error(name: str, value: object) -> None:
    for argument in ("end",) if name == "run" else ("start", "end"):
        with pytest.raises(swarmsim.SwarmsimError, match=f"^{argument}: "):
            FIGURES[name](worker_crash(), **{argument: value})


@pytest.mark.parametrize("name", PANELS)
def test_the_start_must_be_before_the_end(name: str) -> None:
    with pytest.raises(swarmsim.SwarmsimError, match=r"^start: "):
        FIGURES[name](worker_crash(), start="20s", end="10s")
