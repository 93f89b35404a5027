"""No marker is in a link unless the dialog lists its variable as kept, whichever action came before."""

from typing import Any

import pytest

import swarmsim
from swarmsim.tools.play.forms import verbs
from swarmsim.tools.play.playground import Playground
from tests.support.nightly import first
from .test_links import assert_same_run
from .test_protocol import S, Tab

pytestmark = pytest.mark.slow

STACK = """
services:
  web:
    image: ${ACCOUNT}.registry.example/web:${TAG}
    environment: {PIN: $PIN}
    ports: ["${PORT}:80"]
    deploy: {placement: {constraints: ["node.hostname == node-${NODE}"]}}
  api: {image: $IMAGE}
  job: {image: "${REGISTRY}/job:1"}
"""
NODE, ACCOUNT, PIN, REGISTRY = "node-730519", "481516234299", "902741", "10.93.84.75:5000"
REPOSITORY = "hub.zq7host.example/zq7team/zq7app"
VARIABLES = {
    "ACCOUNT": ACCOUNT, "TAG": "2027.01.4", "PIN": PIN, "PORT": "18473", "NODE": "730519", "REGISTRY": REGISTRY,
    "IMAGE": f"{REPOSITORY}:zq7tag",
}  # fmt: skip
MARKERS = VARIABLES | {"REGISTRY": "10.93.84.75", "IMAGE": "zq7"}

#: What the user types into a form, besides the examples of its required fields. A node is NODE unless it is given.
TYPED: list[dict[str, str]] = [
    {"update": "stack_web", "image": f"{ACCOUNT}.registry.example/web:2027.01.5"},
    {"update": "stack_api", "image": f"{REPOSITORY}:2"},
    {"update": "stack_job", "image": f"{REGISTRY}/job:2"},
    {"crash": NODE},
    {"create": "db", "image": f"hub.zq7host.example/zq7team/db:{PIN}", "constraints": f"node.hostname=={NODE}"},
    {"label": NODE, "labels": f"account={ACCOUNT}"},
    {"push": f"{REPOSITORY}:zq7tag"},
    {"join": f"n{ACCOUNT}"},
    {"create_network": f"net-{ACCOUNT}"},
    {"create_volume": f"data-{ACCOUNT}"},
    {"api": "POST /configs/create", "body": f"{{Name: c-{ACCOUNT}, Data: YQ==}}"},
    {"partition": "m1", "peers": NODE},
    {"clock": NODE, "ahead": "6m"},
    {"memory": NODE, "free": "1G"},
    {"request": "stack_web", "to": NODE},
    {"update_swarm": "default", "dispatcher_heartbeat": "2s"},
    {"remove_stack": "stack"},
    {"deploy": ""},
    *({verb: "m1"} for verb in ("disk", "ca", "corrupt", "wipe", "init_swarm", "unlock_swarm", "demote")),
]
FORMS = {form["verb"]: form for form in verbs(raft=False)}
TARGETS = {"nodes": NODE, "service": "stack_web", "tasks": "stack_web.1"}


def other_forms() -> list[dict[str, str]]:
    typed = {next(iter(texts)) for texts in TYPED}
    others = (form for verb, form in FORMS.items() if verb not in typed)
    return [{form["verb"]: TARGETS.get(form["target"], form["target_field"]["example"])} for form in others]


@pytest.mark.parametrize("texts", first(6, [*TYPED, *other_forms()]), ids=lambda texts: next(iter(texts)))
def test_a_link_has_only_the_markers_that_are_listed_as_kept(texts: dict[str, Any]) -> None:
    tab = Tab(Playground(swarmsim.Scenario(cluster={"managers": 1})))
    tab.do("playground", text=STACK, variables=VARIABLES)
    tab.advance(10 * S)
    verb = next(iter(texts))
    if verb == "deploy":
        tab.do("deploy", text=STACK, variables=VARIABLES | {"IMAGE": f"{REPOSITORY}:zq7next"})
    elif verb == "drop_message":
        assert any(tab.do("step") and tab.send("act", action={verb: "leader"})["ok"] for _ in range(200))
    else:
        examples = {field["name"]: field["example"] for field in FORMS[verb]["fields"] if field["required"]}
        tab.do("act", verb=verb, texts=examples | texts)
    tab.advance(30 * S)

    shared = tab.do("share")

    assert [name for name, marker in MARKERS.items() if marker in shared["file"]] == shared["kept"] == ["PORT"]
    assert_same_run(tab, shared)
