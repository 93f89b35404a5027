"""The playground's operations on the user's own stack, without a browser."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.errors import ScenarioError
from swarmsim.tools.play.classroom import Classroom
from swarmsim.tools.play.forms import verbs
from swarmsim.tools.play.lessons import lesson_files
from swarmsim.tools.play.playground import Playground
from swarmsim.tools.play.session import EXAMPLE
from .played import played_out
from .test_protocol import S, Tab

STACK = """\
x-common: &common {environment: [API_KEY=secret-1, "URL=postgres://me:secret-2@db", "TYPO: secret-15=x"]}
services:
  app:
    <<: *common
    image: "acme/app:${TAG}"
    command: serve --password secret-3
    labels: {basicauth.users: "me:secret-4", note: "http://me:secret-10@host/"}
    logging: {options: {loki-url: "https://me:secret-11@host/push", max-size: 10m}}
    build: {context: "https://secret-12@host/app.git"}
    deploy: {replicas: 3}
  db:
    image: postgres:16
    deploy: {labels: ["traefik.http.routers.db.rule=Headers(`X-Key`, `secret-13`)"]}
    environment: {POSTGRES_PASSWORD: "${PASSWORD}", OTHER: "${OTHER:-secret-5}", "TYPO=secret-16": null}
    healthcheck: {test: "check -p secret-6", interval: 2s}
    env_file: db.env
    secrets: [key]
secrets: {key: {file: key.pem}}
volumes:
  share: {driver_opts: {type: cifs, o: "username=me,password=secret-7,secret-17", device: "me:secret-14@host:/"}}
"""
VARIABLES = {"TAG": "v1", "PASSWORD": "secret-8"}
ONE_NODE = [{"name": "m1", "role": "manager"}]


def opened(text: str = STACK, **more: Any) -> Tab:
    tab = Tab(Playground(swarmsim.Scenario(**EXAMPLE)))
    tab.do("playground", text=text, file="mine.yml", variables=VARIABLES, **more)
    tab.advance(20 * S)
    return tab


def run_text(text: str, folder: Path, seed: int = 1) -> swarmsim.Result:
    (folder / "test.yaml").write_text(text, encoding="utf-8")
    return swarmsim.run(folder / "test.yaml", seed=seed)


@pytest.mark.parametrize("op", ["share", "save", "save_test"])
def test_no_output_has_a_secret_of_the_stack(op: str) -> None:
    tab = opened()
    tab.do("deploy", text=STACK.replace("KEY=secret-1", "KEY=secret-9"), file="mine.yml", variables=VARIABLES)

    answer = tab.do(op)  # a test reads the last version, and has a copy of the first

    assert "acme/app" in answer["file"]
    assert not re.search(r"secret.\d", answer["file"] + json.dumps(tab.actions))


@pytest.mark.parametrize("op", ["share", "save_test"])
def test_no_output_has_a_secret_of_a_stacks_settings_or_of_an_api_request(op: str) -> None:
    text = """\
cluster: {managers: 1}
stack:
  file: a.yml
  content: {services: {web: {image: a}}}
  set: {services.web.environment.A: secret-1, services.web.command: run secret-2, services.web.deploy.replicas: 2}
timeline:
  - at: 1s
    live: true
    api: POST /services/create
    body: {Name: b, TaskTemplate: {ContainerSpec: {Image: b, Env: [A=secret-3]}}}
  - at: 2s
    live: true
    api: POST /services/create
    body: '{"Name": "c", "TaskTemplate": {"ContainerSpec": {"Image": "c", "Args": ["secret-4"]}}}'
"""

    file = opened(text).do(op)["file"]

    assert "services.web.deploy.replicas: 2" in file
    assert "secret-" not in file


def test_a_link_has_no_value_of_a_variable_but_a_test_keeps_the_tag() -> None:
    tab = opened()

    assert "v1" not in tab.do("share")["file"]
    assert "TAG: v1" in tab.do("save_test")["file"]


def test_a_changed_secret_still_replaces_the_tasks_in_the_saved_file(tmp_path: Path) -> None:
    tab = opened()
    tab.do("deploy", text=STACK.replace("KEY=secret-1", "KEY=secret-9"), file="mine.yml", variables=VARIABLES)
    tab.advance(60 * S)

    services = tab.saved_run(tmp_path).history.services.by_name

    assert [name for name, service in services.items() if service.update.now] == ["mine_app"]


def test_a_pasted_stack_reads_neither_files_nor_the_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "db.env").write_text("FROM_FILE=1\n")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("OTHER", "from-the-environment")

    spec = opened().session.simulation.scenario.services["mine_db"]

    assert "from-the-environment" not in repr(spec)
    assert "FROM_FILE" not in repr(spec)


@pytest.mark.parametrize(
    "section",
    ["stack: a.yml", "stack: {file: a.yml}", "stacks: [a.yml]", "timeline: [{at: 1s, deploy: a.yml, content: null}]"],
)
def test_a_pasted_scenario_cannot_name_a_stack_without_its_content(section: str) -> None:
    answer = opened().send("playground", text=f"cluster: {{managers: 1}}\n{section}\n")

    assert "line 2: " in answer["error"]
    assert "reads another file" in answer["error"]


def test_an_error_in_the_content_of_a_stack_has_the_scenarios_line(tmp_path: Path) -> None:
    text = (
        "cluster: {managers: 1}\nstack:\n  file: a.yml\n  content:\n    services:\n      web: {image: a, ports: [x]}\n"
    )

    with pytest.raises(ScenarioError) as error:
        run_text(text, tmp_path)

    assert error.value.problems[0].line == 6


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [None, ONE_NODE], ids=["six nodes", "one node"])
@pytest.mark.parametrize("fault", [{"crash": "m1"}, {"crash": "m1", "for": "30s"}, {"kill": "db.1"}], ids=str)
def test_a_saved_test_passes_for_ten_seeds(nodes: Any, fault: dict[str, str], tmp_path: Path) -> None:
    tab = opened(nodes=nodes)
    tab.do("act", action=fault)

    saved = tab.do("save_test")

    (tmp_path / "mine.yml").write_text(STACK, encoding="utf-8")
    assert saved["remark"].startswith("It passes with the seeds 1 to 10.")
    assert all(run_text(saved["file"], tmp_path, seed).passed for seed in range(1, 11))


@pytest.mark.slow
@pytest.mark.parametrize("delay", [1, 11], ids=["without a leader", "during the election"])
def test_a_saved_test_passes_although_a_deploy_follows_the_leaders_crash(delay: int) -> None:
    tab = opened(STACK.replace("replicas: 3", "replicas: 6"))  # so that m1 has a task with every seed
    tab.do("act", action={"crash": "m1"})
    tab.advance((20 + delay) * S)
    tab.do("deploy", text=STACK.replace("postgres:16", "postgres:17"), file="mine.yml", variables=VARIABLES)

    saved = tab.do("save_test")

    assert saved["remark"].startswith("It passes")
    assert "restored_within" in saved["file"]


def test_a_saved_test_says_what_it_expects_to_stay_broken() -> None:
    tab = opened(nodes=ONE_NODE)
    tab.do("act", action={"crash": "m1"})

    saved = tab.do("save_test")

    harm = "With every seed, the swarm ends without a leader, app does not recover and db does not recover;"
    assert harm in saved["remark"]
    assert f"# {harm}" in saved["file"]


@pytest.mark.parametrize("labels", ["disk=ssd", "disk: ssd"])
def test_a_label_is_read_in_dockers_form_and_in_that_of_the_hints(labels: str) -> None:
    tab = opened(nodes=[{**ONE_NODE[0], "labels": labels}])

    assert tab.state["setup"]["nodes"][0]["labels"] == "disk=ssd"


def test_a_saved_test_also_expects_a_service_that_was_created_in_the_page() -> None:
    tab = opened()
    tab.do("act", verb="create", texts={"create": "cache", "image": "redis"})

    assert "{service: cache, running: 1}" in tab.do("save_test")["file"]


def test_a_saved_test_fails_once_the_stack_no_longer_recovers(tmp_path: Path) -> None:
    tab = opened()
    tab.do("act", action={"kill": "app.1"})
    text = tab.do("save_test", copy=True)["file"]

    slower = text.replace("deploy: {replicas: 3}", "deploy: {replicas: 3, restart_policy: {delay: 1m}}")

    assert (run_text(text, tmp_path).state, run_text(slower, tmp_path).state) == ("PASS", "FAIL")


@pytest.mark.parametrize(
    ("nodes", "error"),
    [
        ([{"name": "w1", "role": "worker"}], "at least one manager"),
        ([*ONE_NODE, {"name": "m1", "role": "worker"}], "m1"),
        ([{**ONE_NODE[0], "cpus": "many"}], "The CPUs of m1 must be a number"),
        ("m1", "must be a list"),
    ],
)
def test_invalid_nodes_change_nothing(nodes: Any, error: str) -> None:
    tab = opened()
    simulation = tab.session.simulation

    assert error in tab.send("nodes", nodes=nodes)["error"]
    assert tab.session.simulation is simulation


def test_actions_that_need_a_removed_node_are_kept_as_a_branch() -> None:
    tab = opened()
    tab.do("act", action={"crash": "w1"})

    answer = tab.do("nodes", nodes=ONE_NODE)

    assert (tab.actions, answer["branches"][0]["last"]) == ([], "crash: w1")
    assert "starts over" in answer["notes"][0]


@pytest.mark.parametrize(
    "request_", [{"op": "nodes", "nodes": ONE_NODE}, {"op": "deploy", "text": STACK}], ids=["nodes", "deploy"]
)
def test_a_lesson_cannot_be_changed_with_the_playgrounds_operations(request_: dict[str, Any]) -> None:
    classroom = Classroom(lesson_files(), "07-reconciliation")
    scenario = classroom.scenario

    assert not classroom.handle(request_)["ok"]
    assert (classroom.scenario, classroom.user_actions) == (scenario, [])


@pytest.mark.parametrize("is_raft", [False, True])
def test_every_action_has_a_title_and_every_field_has_help(is_raft: bool) -> None:
    forms = verbs(is_raft)

    assert [form["verb"] for form in forms if not form["title"][0].isupper() or not form["help"]] == []
    assert [field for form in forms for field in (form["target_field"], *form["fields"]) if not field["help"]] == []


@pytest.mark.parametrize(
    ("condition", "x_sim", "harm"),
    [
        ("none", "{run: 3s}", ""),
        ("on-failure", "{run: 3s}", ""),
        ("any", "{run: 3s}", "migrate is restarted whenever it has finished"),
        ("none", "{run: 3s, exit: 1}", "migrate does not recover"),
    ],
)
def test_a_saved_test_does_not_expect_a_finished_task_to_recover(condition: str, x_sim: str, harm: str) -> None:
    deploy = f"{{restart_policy: {{condition: {condition}}}}}"
    migrate = f"{{image: m, ports: ['81:80'], deploy: {deploy}, x-sim: {x_sim}}}"
    tab = opened(f"services: {{web: {{image: nginx}}, migrate: {migrate}}}", nodes=ONE_NODE)
    tab.do("act", action={"kill": "web.1"})

    remark = tab.do("save_test")["remark"]

    assert re.findall(r"migrate [\w ]+", remark) == ([harm] if harm else [])


# ---- a test reads the user's file ----

SMALL = "services:\n  web: {image: nginx, deploy: {replicas: 3}}\n  db: {image: db, environment: {KEY: secret-1}}\n"
EDITS = (SMALL, SMALL.replace("replicas: 3", "replicas: 2"), SMALL.partition("  db:")[0])


def state_beside(test: str, stack: str, folder: Path) -> str:
    (folder / "mine.yml").write_text(stack, encoding="utf-8")
    try:
        return "PASS" if run_text(test, folder).passed else "fails"
    except ScenarioError:  # the test names a service that is gone
        return "fails"


@pytest.mark.parametrize(
    "action", [{"kill": "web.1"}, {"crash": "m1"}, {"scale": "web", "replicas": 5}, {"remove": "db"}], ids=str
)
def test_a_saved_test_fails_once_the_file_has_fewer_replicas_or_services(action: Any, tmp_path: Path) -> None:
    tab = opened(SMALL, nodes=ONE_NODE)
    tab.do("act", action=action)

    saved = tab.do("save_test")

    assert saved["reads"] == ["mine.yml"]
    assert "secret-" not in saved["file"]
    assert [state_beside(saved["file"], stack, tmp_path) for stack in EDITS] == ["PASS", "fails", "fails"]


def test_a_saved_test_reads_the_last_version_that_was_deployed(tmp_path: Path) -> None:
    tab = opened(SMALL.replace("nginx", "nginx:1"), nodes=ONE_NODE)
    tab.do("deploy", text=SMALL)  # pasted

    test = tab.do("save_test")["file"]

    assert [state_beside(test, stack, tmp_path) for stack in EDITS] == ["PASS", "fails", "fails"]
    assert (state_beside(test, SMALL, tmp_path), swarmsim.load(tmp_path / "test.yaml").unread_files) == ("PASS", ())


def test_a_saved_test_reads_all_the_files_that_play_was_given(tmp_path: Path) -> None:
    files = {
        "mine.yml": SMALL + "configs: {site: {file: site.conf}}\n",
        "prod.yml": "services: {db: {env_file: db.env, configs: [site]}}",
        "db.env": "KEY=secret-2",
        "site.conf": "secret-3",
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    scenario = swarmsim.load(tmp_path / "mine.yml", over=[str(tmp_path / "prod.yml")], managers=1, workers=0)

    saved = Tab(Playground(scenario)).do("save_test")

    assert saved["reads"] == ["mine.yml", "prod.yml"]
    assert "secret-" not in saved["file"]
    assert run_text(saved["file"], tmp_path).passed
    (tmp_path / "db.env").unlink()
    assert state_beside(saved["file"], files["mine.yml"], tmp_path) == "fails"


def test_a_test_of_a_built_in_example_can_only_be_a_copy() -> None:
    assert Tab(Playground(swarmsim.load("shop"))).do("save_test", stepwise=True)["own_files"] == []


def test_a_copy_warns_only_of_a_file_that_differs_from_it(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    test = opened(SMALL, nodes=ONE_NODE).do("save_test", copy=True)["file"]
    warned = [[item.subject for item in run_text(test, tmp_path).unused if item.kind == "file"]]
    for stack in (*EDITS, "services: [", "- a", "services: [a]"):
        assert state_beside(test, stack, tmp_path) == "PASS"
        warned.append([item.subject for item in run_text(test, tmp_path).unused if item.kind == "file"])

    assert warned == [[], [], *[["mine.yml"]] * 5]
    for command, *options in (["run"], ["test"], ["validate"], ["why", "leader"]):
        assert app.main([command, str(tmp_path / "test.yaml"), *options]) == 0
        assert "".join(capsys.readouterr()).count("`mine.yml`") == 1, command


def test_a_test_is_saved_one_run_at_a_time() -> None:
    tab = opened(SMALL, nodes=ONE_NODE)

    answers = [tab.do("save_test", stepwise=True)]
    while "runs_left" in answers[-1]:
        answers.append(tab.do("continue_test"))

    assert [answer["runs_left"] for answer in answers[:-1]] == list(range(20, 0, -1))
    assert (answers[-1]["reads"], tab.send("continue_test")["ok"]) == (["mine.yml"], False)


# ---- nothing is replaced unseen ----

LOGGED = "services: {web: {image: nginx, logging: {driver: loki}, deploy: {resources: {limits: {cpus: '6'}}}}}"


def test_an_added_node_is_like_the_others_unless_its_row_says_otherwise() -> None:
    tab = opened(LOGGED)
    rows = [*tab.state["setup"]["nodes"], {"name": "w4", "role": "worker"}]
    new = rows[-2] | {"name": "w4"}

    tab.do("nodes", nodes=[*rows, new | {"name": "w5", "plugins": "", "platform": "linux/aarch64"}])

    w4, w5 = tab.state["setup"]["nodes"][-2:]
    assert (w4, w4["plugins"], w4["cpus"]) == (new, "log:loki", "8")
    assert (w5["plugins"], w5["platform"]) == ("", "linux/aarch64")


@pytest.mark.parametrize("nodes", [ONE_NODE, [ONE_NODE[0] | {"plugins": "log:loki"}]], ids=["assumed", "given"])
def test_a_node_that_joins_has_the_plugins_of_the_others(nodes: Any) -> None:
    tab = opened("services: {web: {image: nginx, logging: {driver: loki}, deploy: {mode: global}}}", nodes=nodes)

    tab.do("act", action={"join": "w1"})

    assert played_out(tab.session).history.services.by_name["mine_web"].running.now == 2


def test_every_property_of_a_node_can_be_set_and_cleared() -> None:
    tab = opened(SMALL, nodes=ONE_NODE)
    values = {"plugins": "volume:nfs", "engine_labels": "os=a", "generic_resources": "gpu=a, gpu=b, fpga=2"}

    for row in (values, dict.fromkeys(values, "")):
        tab.do("nodes", nodes=[ONE_NODE[0] | row])

        assert tab.state["setup"]["nodes"][0].items() >= row.items()


@pytest.mark.parametrize(("keep", "image", "replaced"), [(False, "app:tag", ["TAG"]), (True, "app:v7", [])])
def test_a_link_gives_the_same_run_or_both_sides_learn_what_differs(keep: bool, image: str, replaced: Any) -> None:
    sender, receiver = opened(SMALL), opened(SMALL)
    text = "services: {app: {image: 'app:${TAG}', deploy: {replicas: '${N}'}}}"
    sender.do("playground", text=text, variables={"TAG": "v7", "N": "3"})

    shared = sender.do("share", keep=keep)
    notes = receiver.do("playground", text=shared["file"])["notes"]

    spec = receiver.session.scenario.services["stack_app"]
    assert (spec.mode.replicas, spec.task.container.image) == (3, image)
    assert (shared["replaced"], shared["optional"], re.findall("TAG", " ".join(notes))) == (replaced, ["TAG"], replaced)


def test_a_pasted_stack_and_its_file_get_the_users_name() -> None:
    tab = opened(SMALL)

    tab.do("playground", text=SMALL, name="wiki")

    assert list(tab.session.scenario.services) == ["wiki_web", "wiki_db"]
    assert tab.do("save_test", stepwise=True)["own_files"] == ["wiki.yml"]
    assert not tab.send("playground", text=SMALL, name="my wiki")["ok"]


def test_each_file_that_counts_as_empty_is_named_once() -> None:
    text = "services: {a: {image: a, env_file: [a.env, b.env]}, b: {image: b, env_file: ./a.env}}"

    notes = opened(SMALL).do("playground", text=text + "\nsecrets: {key: {file: key.pem}}")["notes"]

    assert re.findall(r"\w+\.(?:env|pem)", " ".join(notes)) == ["a.env", "b.env", "key.pem"]
