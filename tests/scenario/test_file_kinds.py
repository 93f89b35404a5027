"""A file without scenario keys is a stack file. For any other kind of file, the error says what the file is."""

from pathlib import Path

import pytest

from swarmsim.errors import ScenarioError
from swarmsim.scenario.files.file_kinds import is_stack
from swarmsim.scenario.loader import Scenario, load
from swarmsim.scenario.stack_file import load_stack_file


@pytest.mark.parametrize(
    ("text", "stack"),
    [
        ("services: {web: {image: nginx}}", True),
        ("name: shop\nservices: {web: {image: nginx}}", True),
        ("include: [a.yml]\nservices: {web: {image: nginx}}", True),
        ("service: {web: {image: nginx}}", True),
        ("web: {image: nginx}\ndb: {image: mysql}", True),
        ("services: {web: {image: nginx}}\n---\ncluster: {managers: 3}", True),
        ("x-sim: {}\nservices: {}\n---\n", True),
        ("cluster: {managers: 3}\nservices: {web: {image: nginx}}", False),
        ("clutser: {managers: 3}\nservices: {web: {image: nginx}}", False),
        ("services: {web: {image: nginx}}\nexpct: []", False),
        ("name: x\ntimeline: []", False),
        ("components: [a:B]\nservices: {web: {image: nginx}}", False),
        ("- a\n- b", False),
        ("", False),
    ],
)
def test_stack_files_are_distinguished_from_scenarios(text: str, stack: bool, tmp_path: Path) -> None:
    (tmp_path / "f.yml").write_text(text)

    assert is_stack(str(tmp_path / "f.yml")) is stack


@pytest.mark.parametrize(
    ("text", "line", "message"),
    [
        ("apiVersion: v1\nkind: Pod\nspec: {}\n", 2, "this is a Kubernetes manifest, Pod; write its containers as"),
        ("apiVersion: chaos-mesh.org/v1alpha1\nkind: PodChaos\n", 2, "this is a Chaos Mesh experiment, PodChaos; "),
        ("My scenario\ncluster: {managers: 3}\n", 1, "line 1 is text without a key, so comment it out with #"),
        ("# x\n\nMy scenario\n\ncluster: {managers: 3}\n", 3, "line 3 is text without a key, so comment it out with #"),
        (
            "cluster: {managers: 1}\nservices: {a: {image: \u201cx\u201d}}\n",
            2,
            '“ is not a YAML quotation mark, so replace it with "',
        ),
    ],
)
def test_the_error_identifies_a_foreign_file(text: str, line: int, message: str, tmp_path: Path) -> None:
    (tmp_path / "f.yaml").write_text(text)

    with pytest.raises(ScenarioError) as caught:
        load(tmp_path / "f.yaml")

    problem = caught.value.problems[0]
    assert problem.line == line
    assert message in problem.text


WEB = "services:\n  web:\n    image: nginx\n"


@pytest.mark.parametrize(
    ("text", "line", "message"),
    [
        ("```yaml\n" + WEB + "```\n", 1, "remove the lines with ```, which are Markdown"),
        (WEB.replace("nginx", "{{ image }}:1"), 3, "this is a template; fill it in first"),
        (WEB.replace("nginx", "{{.Node.Hostname}}"), 3, "quote values that start with {{"),
        (
            "services:\n  web:\n<<<<<<< HEAD\n    image: a\n=======\n    image: b\n>>>>>>> x\n",
            3,
            "unresolved merge conflict",
        ),
        (WEB.replace("image: ", "image:") + "    ports: [80]\n", 3, "a space is missing after the colon"),
        (WEB.replace(": nginx", ":\u00a0nginx") + "    ports: [80]\n", 3, "there is a no-break space in column 11"),
        ('version:\u00a0"3.8"\n\n' + WEB, 1, "there is a no-break space in column 9"),
        (WEB.replace("nginx", "nginx:1\u200b"), 3, "there is a zero width space in column 19"),
        (WEB + "    ports:\n      \u2013 80\n", 4, "– does not start a list item, so replace it with -"),
        (WEB + "    environment:\n      - TZ: UTC\n", 5, "write TZ=… with an equals sign"),
        ("web:\n  image: nginx\n", 1, "write services: above the services, and indent them"),
        ("cluster {managers: 3}\n", 1, "a colon is missing after cluster"),
        (WEB.replace("nginx", "nginx:${TAG}"), 3, "invalid reference format; TAG is not set, write --env TAG=…"),
        (WEB + "    deploy: {replicas: '${N}'}\n", 4, "invalid syntax; N is not set, write --env N=…"),
    ],
)
def test_a_malformed_stack_file_is_reported_with_the_likely_cause(
    text: str, line: int, message: str, tmp_path: Path
) -> None:
    """These mistakes come from web pages, word processors, templates and older Compose versions."""
    (tmp_path / "f.yml").write_text(text)

    with pytest.raises(ScenarioError) as caught:
        load_stack_file(str(tmp_path / "f.yml"))

    assert [problem.text for problem in caught.value.problems if problem.line == line and message in problem.text]


@pytest.mark.parametrize(
    ("constraints", "message"),
    [
        ("[node.labels.zone == a, node.labels.zone == b]", "a node cannot have two values for node.labels.zone"),
        ("[node.labels.zone == a, node.labels.zone != a]", "these two constraints on node.labels.zone"),
    ],
)
def test_contradictory_constraints_are_reported_without_suggesting_labels(
    constraints: str, message: str, tmp_path: Path
) -> None:
    (tmp_path / "f.yml").write_text(WEB + f"    deploy: {{placement: {{constraints: {constraints}}}}}\n")

    (warning,) = load_stack_file(str(tmp_path / "f.yml")).warnings

    assert message in warning
    assert "--label" not in warning


def test_names_that_later_became_verbs_remain_valid() -> None:
    timeline = [{"at": "10s", "crash": "registry", "name": "push"}, {"at": "push + 5s", "kill": "web.1"}]
    cluster = {"managers": ["m1"], "workers": ["registry"]}
    services = {"web": {"image": "nginx"}}

    assert Scenario(cluster=cluster, services=services, timeline=timeline).workers == ["registry"]
    with pytest.raises(ScenarioError, match="an unnamed `push` is already called `push`; choose another name"):
        Scenario(cluster=cluster, services=services, timeline=[*timeline, {"at": "1s", "push": "nginx"}])


def test_containers_that_exit_too_often_are_refused() -> None:
    """Each container that exits is replaced by a new task."""
    service = {"image": "a", "x-sim": {"start": "500ms", "run": "1ms"}, "deploy": {"restart_policy": {"delay": "0s"}}}

    with pytest.raises(ScenarioError, match="web: 51 736 527 tasks are too many to simulate"):
        Scenario(cluster={"managers": 1}, services={"web": service}, duration="300d")


def test_a_partition_of_months_causes_a_run_time_warning() -> None:
    timeline = [{"at": "1m", "partition": "m2", "for": "95d"}]

    (warning,) = Scenario(cluster={"managers": 3}, timeline=timeline, duration="96d").warnings

    assert warning.startswith("`partition` is active for about 2280 hours")
    assert Scenario(cluster={"managers": 3}, timeline=timeline, duration="1h").warnings == []


@pytest.mark.parametrize("start", ["\ufeff", "---\n", "\ufeff---\n"])
def test_header_comments_are_read_after_a_bom_or_document_marker(start: str, tmp_path: Path) -> None:
    text = f"{start}# Question: does one suffice?\ncluster: {{managers: 1}}\n"
    (tmp_path / "f.yaml").write_text(text, encoding="utf-8")

    assert load(tmp_path / "f.yaml").question == "does one suffice?"


def test_a_file_that_powershell_wrote_is_read(tmp_path: Path) -> None:
    (tmp_path / "f.yaml").write_bytes("cluster: {managers: 1}\r\nname: \u00fcber\r\n".encode("utf-16"))

    assert load(tmp_path / "f.yaml").name == "\u00fcber"
