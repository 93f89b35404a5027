"""`Cluster` has real methods, offers only public names, and accepts Python's values or says what is wrong."""

import inspect
import pydoc
import re
from annotationlib import Format
from datetime import timedelta
from pathlib import Path
from random import Random
from typing import Any

import numpy
import pytest
import yaml

import swarmsim
from docs.generate import verb_methods
from docs.generate.public_names import MEMBERS
from swarmsim import Cluster, SwarmsimError
from swarmsim.runner.verb_methods import VerbMethods
from swarmsim.scenario.language.vocabulary import VERBS


def new_swarm() -> Cluster:
    swarm = Cluster(3, 1, gossip=False)
    swarm.create("web", "web:1")
    swarm.run_for("5s")
    return swarm


def test_the_generated_methods_are_current() -> None:
    assert verb_methods.FILE.read_text(encoding="utf-8") == verb_methods.source(), "run `python -m docs.generate`"


def test_completion_and_help_offer_exactly_the_documented_names() -> None:
    public = {*VERBS, *MEMBERS["Cluster"].split()}
    declared = {name for name in dir(Cluster) if not name.startswith("_")}

    assert set(dir(Cluster())) == public
    assert declared == public - {"simulation"}
    assert all(getattr(Cluster, name).__doc__ for name in declared)
    assert re.search(r"partition\([\s|]*self,.*?peers:", pydoc.plain(pydoc.render_doc(Cluster)), re.DOTALL)
    assert not inspect.signature(Cluster().leader).parameters


def test_a_verb_works_before_its_method_is_generated(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(VerbMethods, "freeze")

    assert Cluster().freeze("w1", for_="1s") == ("w1",)


def test_released_names_and_keywords_work() -> None:
    swarm = new_swarm()
    swarm.scale(name="web", replicas=2)
    swarm.join(name="m4", role="manager")
    swarm.crash("w1", "process", "1m")
    swarm.crash(node="m3", name="third", **{"for": "1s"})
    swarm.freeze(target="m2")

    _, _, join, crash, named, _ = swarm.export().data["timeline"]
    assert (join["as"], crash["how"], crash["for"], named["name"]) == ("manager", "process", "1m", "third")
    assert swarm.names == list(swarm.engines)


@pytest.mark.parametrize(("name", "hint"), [("create_service", "`create`"), ("graph", "help"), ("enginse", "help")])
def test_only_similar_public_names_are_suggested(name: str, hint: str) -> None:
    with pytest.raises(AttributeError, match=hint):
        getattr(Cluster(), name)


def test_leader_without_parentheses_is_an_error() -> None:
    swarm = Cluster()

    assert swarm.leader() == "m1"
    with pytest.raises(SwarmsimError, match=r"leader\(\)"):
        swarm.run_until(lambda: swarm.leader != "m1")
    with pytest.raises(SwarmsimError, match=r"`crash`.*leader\(\)"):
        swarm.crash(swarm.leader)


def test_an_extra_positional_argument_gets_the_keywords() -> None:
    with pytest.raises(SwarmsimError, match="peers="):
        Cluster().partition(["m1"], ["m2", "m3"])


def test_the_run_that_counts_microseconds_is_not_passed_on() -> None:
    assert not hasattr(Cluster(), "run")


def test_python_values_give_the_same_run_as_their_text(tmp_path: Path) -> None:
    stack = tmp_path / "site.yml"
    stack.write_text("services: {web: {image: 'web:1'}}", encoding="utf-8")

    def digest(two: Any, duration: Any, third: str, nodes: Any, path: Any) -> str:
        swarm = Cluster(workers=two, seed=two)
        swarm.deploy(path)
        swarm.run_for(duration)
        swarm.scale("web", two)
        swarm.run_for(duration)
        swarm.update("web", x_sim={"start": duration})
        swarm.run_until(lambda: swarm.running("web") == 2, within=duration)
        swarm.crash(nodes, for_=duration)
        swarm.freeze("m2", for_=third)
        swarm.run_for(third)
        swarm.run_for(duration)
        swarm.save(tmp_path / "saved.yaml", overwrite=True)
        return swarm.result().digest

    expected = digest(2, "50s", "333.333ms", ["w1", "w2"], str(stack))
    assert digest(numpy.int64(2), timedelta(seconds=50), f"{1 / 3}s", numpy.array(["w1", "w2"]), stack) == expected
    assert swarmsim.run(tmp_path / "saved.yaml").digest == expected


#: Valid arguments of the methods that are not generated. The others use the example of their verb.
CALLS: dict[str, dict[str, Any]] = {
    "__init__": {"managers": 1, "workers": 1, "seed": 1, "scenario": None, "gossip": True},
    "availability": {"node": "w1", "value": "drain"},
    "containers": {"service": "web"},
    "create": {"name": "db", "image": "db:1", "replicas": 1, "via": "m1"},
    "do": {"verb": "crash", "target": "w1"},
    "heal": {"host": "w1"},
    "log": {"manager": "m1"},
    "plot": {"path": None},
    "process": {"generator": None},
    "run_for": {"duration": "1s"},
    "run_until": {"condition": lambda: True, "within": "1s"},
    "running": {"service": "web"},
    "save": {"path": None},
    "service_ps": {"service": "web"},
    "start": {"node": "w1"},
    "store": {"manager": "m1"},
    "term": {"manager": "m1"},
    "token_for": {"role": "worker"},
    "why": {"task": "web.1"},
}
#: The other words by which an error may name an argument. A target is named by its verb, as in a scenario file.
SYNONYMS = {
    "body": "JSON",
    "name": "node|service",
    "node": "`drain`",
    "role": "`as`",
    "target": "`crash`|node|task|service|stack|image",
    "value": "availability",
}
#: These arguments take any text, and a number counts as its digits.
FREE_TEXT = ("refused", "token", "key", "value")


def example_arguments(verb: str) -> dict[str, Any]:
    example = yaml.safe_load(f"{{{VERBS[verb].example}}}")
    _, target, *others = inspect.signature(getattr(Cluster, verb), annotation_format=Format.STRING).parameters
    example.pop("as", None)  # it would replace `role`
    return {target: example[verb], **{name: example.get(name.rstrip("_")) for name in others if name != "compose"}}


@pytest.mark.parametrize("method", sorted({*CALLS, *VERBS}))
def test_a_wrong_value_raises_an_error_that_names_the_argument(
    method: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("shop.yml").write_text("services: {db: {image: 'db:1'}}", encoding="utf-8")
    swarm, random = new_swarm(), Random(method)
    arguments = CALLS.get(method) or example_arguments(method)
    wrong = [-1.5, float("nan"), object(), {1, 2}, [[None]], numpy.array([0.5, 1.5]), {"w1": 1}.keys(), swarm.leader]
    problems = []

    for position, name in enumerate(arguments):
        words = [name.rstrip("_"), SYNONYMS.get(name, name), *([method] if position == 0 else [])]
        for value in random.sample(wrong, len(wrong)):
            if (name == "condition" and callable(value)) or (name in FREE_TEXT and isinstance(value, float)):
                continue
            try:
                getattr(swarm, method)(**{**arguments, name: value})
                problems.append(f"{name}={value!r:.20} was accepted")
            except Exception as error:
                if not isinstance(error, SwarmsimError) or not re.search("|".join(words), str(error)):
                    problems.append(f"{name}={value!r:.20}: {type(error).__name__} {error!s:.110}")

    assert not problems, "\n".join(problems)


def test_a_cluster_shows_the_labels_that_it_assumed_for_a_stack_file() -> None:
    assert "disk=ssd" in repr(swarmsim.Cluster(scenario="shop"))
