"""Services that a scenario defines inline or merges over a stack, and their updates (SCENARIOS.md 5, 6)."""

from collections.abc import Callable, Mapping
from pathlib import Path, PurePosixPath
from typing import Any

import numpy
import pytest

from swarmsim.api.specs import (
    ContainerBehaviour,
    NetworkAttachmentConfig,
    NetworkSpec,
    Replicated,
    RestartCondition,
    RestartPolicy,
)
from swarmsim.errors import Problem, ScenarioError
from swarmsim.scenario.compose import Stack, load_inline, load_stack, parse_yaml


def line_in(lines: Mapping[Any, int]) -> Callable[[tuple[Any, ...]], int]:
    """Return a line lookup like a scenario's: the line of a path, or of its nearest ancestor."""

    def line(path: tuple[Any, ...]) -> int:
        while path and path not in lines:
            path = path[:-1]
        return lines.get(path, 1)

    return line


def inline(text: str, folder: Path = Path(), env: Mapping[str, str] | None = None) -> Stack:
    sections, lines = parse_yaml(text, file="s.yaml")
    return load_inline(sections, file="s.yaml", base=folder, env=env or {}, lines=line_in(lines))


def problems_of(text: str) -> list[Problem]:
    with pytest.raises(ScenarioError) as error:
        inline(text)
    return error.value.problems


# ---- inline services -------------------------------------------------------------------------------------


def test_inline_services_get_no_stack_prefix(tmp_path: Path) -> None:
    """As with `docker service create`, there are no stack labels and no default network either."""
    (tmp_path / "f").write_text("x")
    stack = inline(
        "services:\n  b: {image: nginx}\n  a: {image: nginx, networks: [n], secrets: [s], volumes: ['data:/d']}\n"
        "networks: {n: }\nsecrets: {s: {file: f}}\nvolumes: {data: }\n",
        tmp_path,
    )

    b, a = stack.services
    assert (b.name, b.labels, b.task.container.labels, b.task.networks) == ("b", {}, {}, ())
    assert a.task.networks == (NetworkAttachmentConfig("n"),)
    assert a.task.container.secrets[0].name == "s"
    assert a.task.container.mounts[0].source == "data"
    assert stack.networks == (NetworkSpec("n"),)
    assert [s.name for s in stack.secrets] == ["s"]


def test_problems_have_the_lines_of_the_scenario() -> None:
    problems = problems_of(
        "services:\n  a:\n    image: a b\n    networks:\n    - n\n  b: {image: i, deploy: {mode: x}}\n"
    )

    assert [(p.file, p.line) for p in problems] == [("s.yaml", 3), ("s.yaml", 4), ("s.yaml", 6)]


def test_python_tuples_and_paths_are_accepted() -> None:
    """A notebook may pass such values."""
    sections = {"services": {"a": {"image": "i", "command": ("x", "y"), "working_dir": PurePosixPath("/w")}}}

    (spec,) = load_inline(sections, file="<notebook>", base=Path(), env={}).services

    assert (spec.task.container.args, spec.task.container.dir) == (("x", "y"), "/w")


@pytest.mark.parametrize("value", [object(), {1, 2}, b"bytes", lambda: 1])
def test_unsupported_python_values_are_rejected(value: Any) -> None:
    with pytest.raises(ScenarioError, match="is not supported"):
        load_inline({"services": {"a": {"image": value}}}, file="<notebook>", base=Path(), env={})


def test_self_referential_data_is_rejected() -> None:
    endless: dict[str, Any] = {}
    endless["services"] = endless

    with pytest.raises(ScenarioError, match="levels deep"):
        load_inline(endless, file="<notebook>", base=Path(), env={})


# ---- x-sim -----------------------------------------------------------------------------------------------


def test_x_sim_sets_container_behaviour() -> None:
    (spec,) = inline(
        "services:\n  a:\n    image: i\n"
        "    x-sim: {pull: 1s..3s, start: 200ms, stop: 1m, run: 5s..6s, exit: 3, on_stop: complete, fail: start}\n"
    ).services

    assert spec.task.container.behaviour == ContainerBehaviour(
        (1_000_000, 3_000_000),
        (200_000, 200_000),
        (60_000_000, 60_000_000),
        (5_000_000, 6_000_000),
        3,
        "complete",
        fail="start",
    )


def test_an_empty_x_sim_gives_the_defaults() -> None:
    (spec,) = inline("services: {a: {image: i, x-sim: }}\n").services

    assert spec.task.container.behaviour == ContainerBehaviour(
        (2_000_000, 2_000_000), (100_000, 2_000_000), (100_000, 900_000), None, 0, "shutdown"
    )


@pytest.mark.parametrize(
    ("x_sim", "message"),
    [
        ("{pul: 1s}", "unknown key `pul` in `x-sim`; did you mean `pull`?"),
        ("{'start:1s': }", "unknown key `start:1s` in `x-sim`; a space is missing after the colon"),
        ("{foo: 1}", "unknown key `foo` in `x-sim`"),
        ("{stop_exit: -1}", "`x-sim`: `stop_exit`: `-1` is not a valid exit code; expected an integer from 0 to 255"),
        (
            "{missing: /srv}",
            "`x-sim`: `missing`: `/srv` is not valid; write paths by node: {w1: /srv/data}",
        ),
        ("{missing: {w1: 3}}", "`x-sim`: `missing`: `3` is not a valid path; write one such as /srv/data"),
        ("{pull: 5}", "`x-sim`: `pull`: `5` has no unit; write 5s"),
        ("{pull: 3s..1s}", "`x-sim`: `pull`: `3s..1s` is in descending order; write 1s..3s"),
        ("{exit: 300}", "`x-sim`: `exit`: `300` is not a valid exit code; expected an integer from 0 to 255"),
        ("{on_stop: crash}", "`x-sim`: `on_stop`: `crash` is not valid; write shutdown or complete"),
        ("{fail: stop}", "`x-sim`: `fail`: `stop` is not valid; write pull, start or none"),
        ("[1]", "`x-sim` must be a mapping, not a list; write x-sim: {start: 200ms}"),
    ],
)
def test_an_invalid_x_sim_is_reported_with_its_line(x_sim: str, message: str) -> None:
    (problem,) = problems_of(f"services:\n  a:\n    image: i\n    x-sim: {x_sim}\n")

    assert problem.line == 4
    assert problem.text.startswith(message)


def test_other_extensions_are_ignored() -> None:
    assert inline("services: {a: {image: i, x-other: {anything: [1]}}}\n").warnings == []


# ---- merged over a stack ---------------------------------------------------------------------------------


def load_with_overlay(folder: Path, stack: str, overlay: str, env: Mapping[str, str] | None = None) -> Stack:
    (folder / "shop.yml").write_text(stack)
    sections, lines = parse_yaml(overlay, file="s.yaml")
    return load_stack(
        [str(folder / "shop.yml")],
        name="shop",
        env=env or {},
        overlay=sections,
        file=str(folder / "s.yaml"),
        lines=line_in(lines),
    )


def test_a_scenario_is_merged_over_its_stack_like_a_second_file(tmp_path: Path) -> None:
    """This adds `x-sim` to a stack file of any version without editing the file."""
    stack = load_with_overlay(
        tmp_path,
        'version: "3.3"\nservices: {web: {image: nginx, deploy: {replicas: 2}}}\n',
        "services:\n  web: {x-sim: {start: 1s}, deploy: {placement: {max_replicas_per_node: 1}}}\n  more: {image: i}\n",
    )

    web, more = stack.services
    assert (web.name, more.name) == ("shop_web", "shop_more")
    assert web.mode == Replicated(2)
    assert web.task.container.behaviour.start == (1_000_000, 1_000_000)
    assert web.task.placement is not None
    assert web.task.placement.max_replicas == 1


def test_a_misspelt_service_in_the_overlay_gets_a_suggestion(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError) as error:
        load_with_overlay(tmp_path, "services: {web: {image: nginx}}\n", "services:\n  wbe: {x-sim: {start: 1s}}\n")

    (problem,) = error.value.problems
    assert (Path(problem.file).name, problem.line) == ("s.yaml", 2)
    assert problem.text.startswith("invalid image reference for service wbe: no image specified; ")
    assert "did you mean web?" in problem.text


@pytest.mark.parametrize(("base", "needs_image"), [("jobs: {image: i}", False), ("worker: {}", True)])
def test_an_image_is_advised_only_for_a_service_of_the_first_file(base: str, needs_image: bool, tmp_path: Path) -> None:
    with pytest.raises(ScenarioError) as error:
        load_with_overlay(tmp_path, f"services: {{{base}}}\n", "services:\n  worker: {deploy: {replicas: 2}}\n")

    (problem,) = error.value.problems
    assert ("write image" in problem.text, "rename or remove" in problem.text) == (needs_image, not needs_image)


def test_side_files_of_the_overlay_are_relative_to_the_scenario(tmp_path: Path) -> None:
    (tmp_path / "sub").mkdir()
    (tmp_path / "sub" / "shop.yml").write_text("services: {web: {image: nginx}}\n")
    (tmp_path / "a.env").write_text("A=1\n")

    stack = load_stack(
        [str(tmp_path / "sub" / "shop.yml")],
        name="shop",
        env={},
        overlay={"services": {"web": {"env_file": "a.env"}}, "configs": {"c": {"file": "a.env"}}},
        file=str(tmp_path / "s.yaml"),
    )

    assert stack.services[0].task.container.env == ("A=1",)
    assert stack.configs[0].data == b"A=1\n"


# ---- updates ---------------------------------------------------------------------------------------------

WEB = "services: {web: {image: 'nginx:1', command: run, deploy: {replicas: 3, labels: {a: 1}}}}\n"


def test_an_update_is_merged_over_the_service_definition() -> None:
    stack = inline(WEB)

    spec = stack.update("web", {"image": "nginx:2", "deploy": {"restart_policy": {"condition": "none"}}})

    assert spec.task.container.image == "nginx:2"
    assert spec.task.container.args == ("run",)
    assert (spec.mode, spec.labels) == (Replicated(3), {"a": "1"})
    assert spec.task.restart == RestartPolicy(RestartCondition.NONE)
    assert stack.services[0].task.container.image == "nginx:1"


def test_an_update_of_a_stack_service_uses_the_stacks_name_and_variables(tmp_path: Path) -> None:
    (tmp_path / "shop.yml").write_text(WEB)
    stack = load_stack([str(tmp_path / "shop.yml")], name="shop", env={"TAG": "3"})

    spec = stack.update("shop_web", {"image": "nginx:$TAG"})

    assert spec.name == "shop_web"
    assert spec.task.container.image == "nginx:3"
    assert spec.labels["com.docker.stack.image"] == "nginx:3"


@pytest.mark.parametrize(
    ("patch", "message"),
    [
        ({"imgae": "x"}, "services.web Additional property imgae is not allowed; did you mean image?"),
        ({"deploy": {"replicas": "2"}}, "services.web.deploy.replicas must be a integer"),
        ({"networks": ["n"]}, 'service web: undefined network "n"'),
        ({"image": "a b"}, "invalid image reference for service web"),
        ({"x-sim": {"pul": "1s"}}, "did you mean `pull`?"),
        ({"command": "'"}, "EOF found when expecting closing quote"),
    ],
)
def test_an_invalid_update_is_rejected_and_leaves_no_trace(patch: dict[str, Any], message: str) -> None:
    stack = inline(WEB)

    for _ in range(2):  # the first attempt must leave no state behind
        with pytest.raises(ScenarioError) as error:
            stack.update("web", patch)
        (problem,) = error.value.problems
        assert message in problem.text
    assert stack.update("web", {"image": "nginx:2"}).task.container.image == "nginx:2"


def test_an_update_warns_once_about_an_unset_variable() -> None:
    stack = inline(WEB)

    stack.update("web", {"user": "x$NOBODY"})
    stack.update("web", {"user": "x$NOBODY"})

    assert len(stack.warnings) == 1
    assert "variable NOBODY is not set" in stack.warnings[0]


def test_an_update_of_an_unknown_service_is_rejected() -> None:
    with pytest.raises(ScenarioError, match="unknown service `wbe`"):
        inline(WEB).update("wbe", {"image": "i"})


def test_a_numpy_float_is_a_number() -> None:
    sections = {"services": {"web": {"image": "a", "environment": {"A": numpy.float64(1.5)}}}}

    [web] = load_inline(sections, file="s.yaml", base=Path(), env={}).services

    assert web.task.container.env == ("A=1.5",)


@pytest.mark.parametrize("body", ["driver_opts: [x]", "labels: 3", "labels: [[x]]", "ipam: [x]", "ipam: {config: [x]}"])
def test_a_wrong_type_in_a_network_with_an_unusual_name_is_an_error(body: str) -> None:
    [problem] = problems_of(f"services: {{web: {{image: a, networks: [a b]}}}}\nnetworks:\n  a b: {{{body}}}\n")

    assert problem.line == 3


@pytest.mark.parametrize(
    "body",
    ["labels: {a: b}", "labels: [a=b]", "labels: ~", "driver_opts: ~", "ipam: ~", "ipam: {config: ~}", "unknown: 1"],
)
def test_a_network_with_an_unusual_name_may_have_whatever_docker_can_decode(body: str) -> None:
    stack = inline(f"services: {{web: {{image: a, networks: [a b]}}}}\nnetworks:\n  a b: {{{body}}}\n")

    assert [network.name for network in stack.networks] == ["a b"]


@pytest.mark.parametrize(
    ("label", "is_misspelt"), [("xsim", True), ("x-sym.like", True), ("x-sim.start", False), ("sim.card", False)]
)
def test_a_label_that_resembles_x_sim_gets_a_warning(label: str, is_misspelt: bool) -> None:
    stack = inline(f"services: {{web: {{image: a, deploy: {{labels: {{{label}: 1s}}}}}}}}")

    assert any("did you mean `x-sim`?" in warning for warning in stack.warnings) == is_misspelt
