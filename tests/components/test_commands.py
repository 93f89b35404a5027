"""An orchestrator's commands, and its direct writes of a spec, have the validation and effects of the operator's."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.api.specs import Global
from swarmsim.components import ApiError, Availability, Node, Orchestrator, Replicated, Service, TaskState
from swarmsim.components.loader import validate_component
from swarmsim.errors import ComponentError, ComponentMisuse, LeadershipLost
from swarmsim.machine import RecordingOutbox
from swarmsim.runner.result import Result
from swarmsim.swarm.store import Transaction
from swarmsim.tools.explore.search import search
from swarmsim.trace.events import ComponentCommand, NodeChanged, ServiceChanged

SECOND = 1_000_000
SERVICES = {"web": {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": 2}}}


def acting(action: Callable[..., Any], at: int = 10) -> type[Orchestrator]:
    """Return an orchestrator that runs `action(self, web, out)` once, `at` seconds after it starts."""

    class Actor(Orchestrator):
        def begin(self, out: Any) -> None:
            out.start(self.later(out))

        def later(self, out: Any) -> Any:
            yield out.sleep(at * SECOND)
            yield from action(self, self.store.by_name(Service, "web"), out)

    return Actor


def writing(change: Callable[[Any], Any], kind: type = Service) -> type[Orchestrator]:
    """Return an orchestrator that writes `change(web)` or `change(w1)` with `tx.update`."""

    def action(self: Orchestrator, web: Service, out: Any) -> Any:
        yield out.update(lambda tx: tx.update(change(tx.get(kind, web.id if kind is Service else "w1"))))

    return acting(action)


def run(*components: type, **keys: Any) -> Result:
    keys = {"cluster": {"managers": 1, "workers": 1}, "services": SERVICES, "duration": "60s", **keys}
    return swarmsim.run(
        swarmsim.Scenario(**{key: value for key, value in keys.items() if value}), components=components
    )


def commands(result: Result) -> list[tuple[str, str, str]]:
    return [(r.event.verb, r.event.target, r.event.detail) for r in result.trace.of(ComponentCommand)]


def effects(result: Result) -> list[tuple[Any, ...]]:
    """Return the changes to services and nodes, and the containers at the end, without times and IDs."""
    services = [(e.replicas, e.image, e.spec_version > 0, e.update) for _, e in events(result, ServiceChanged)]
    nodes = dict.fromkeys((e.node, e.availability, e.labels) for _, e in events(result, NodeChanged))
    web = result.cluster.store().by_name(Service, "web")
    return [*services, *nodes, (web.previous_spec and web.previous_spec.mode, len(list(result.cluster.containers())))]


def events(result: Result, kind: type) -> list[tuple[int, Any]]:
    return [(r.at, r.event) for r in result.trace.of(kind)]


def scale(self: Orchestrator, web: Service, out: Any) -> Any:
    return self.api.scale(web, 3, out)


def update(self: Orchestrator, web: Service, out: Any) -> Any:
    return self.api.update(web, web.spec.with_container(image="web:2"), out)


def drain(self: Orchestrator, web: Service, out: Any) -> Any:
    return self.api.set_availability(self.store.nodes["w1"], Availability.DRAIN, out)


def label(self: Orchestrator, web: Service, out: Any) -> Any:
    return self.api.set_labels(self.store.nodes["w1"], {"zone": "a"}, out)


@pytest.mark.parametrize(
    ("action", "step", "recorded"),
    [
        (scale, {"scale": "web", "replicas": 3}, ("scale", "web", "to 3")),
        (update, {"update": "web", "image": "web:2"}, ("update", "web", "image web:2")),
        (drain, {"drain": "w1"}, ("drain", "w1", "")),
        (label, {"label": "w1", "labels": {"zone": "a"}}, ("label", "w1", "zone=a")),
    ],
)
def test_a_call_has_the_effects_of_the_operators_command(action: Any, step: Any, recorded: Any) -> None:
    result = run(acting(action))

    assert effects(result) == effects(run(timeline=[{"at": "10s", **step}]))
    assert commands(result) == [recorded]
    assert {result.cluster.store_recorder.writers[e.index] for _, e in events(result, ComponentCommand)} == {"Actor"}
    assert result.passed


def test_a_rollback_restores_the_previous_spec() -> None:
    timeline = [{"at": "5s", "update": "web", "image": "web:2"}]
    result = run(acting(lambda self, web, out: self.api.rollback(web, out), at=30), timeline=timeline)

    assert commands(result) == [("rollback", "web", "")]
    operator = run(timeline=[*timeline, {"at": "30s", "rollback": "web"}])
    assert effects(result) == effects(operator)


def test_a_call_with_an_outdated_object_is_refused_and_one_with_the_returned_object_is_not() -> None:
    errors = []

    def twice(self: Orchestrator, web: Service, out: Any) -> Any:
        scaled = yield from self.api.scale(web, 3, out)
        try:
            yield from self.api.scale(web, 4, out)
        except ApiError as error:
            errors.append(error.text)
        yield from self.api.scale(scaled, 5, out)

    assert [detail for _, _, detail in commands(run(acting(twice)))] == ["to 3", "to 5"]
    assert errors == ["update out of sequence"]


@pytest.mark.parametrize(
    ("action", "text"),
    [
        (lambda self, web, out: self.api.scale(web, -1, out), "must be non-negative.*catch `ApiError`"),
        (lambda self, web, out: self.api.scale(web, 2.5, out), "replicas must be of type int, not float"),
        (lambda self, web, out: self.api.scale("web", 2, out), "service must be of type Service, not str"),
        (lambda self, web, out: self.api.rollback(web, out), "does not have a previous spec"),
        (lambda self, web, out: self.api.set_availability(self.store.nodes["w1"], "drain", out), "type Availability"),
    ],
)
def test_an_uncaught_refusal_is_reported_with_the_line_in_the_component(action: Any, text: str) -> None:
    with pytest.raises(ComponentError, match=rf"test_commands.py:\d+.*`Actor`.*{text}"):
        run(acting(action))


def test_an_uncaught_loss_of_leadership_only_stops_the_component() -> None:
    errors = []

    def observed(self: Orchestrator, web: Service, out: Any) -> Any:
        try:
            yield from scale(self, web, out)
        except ApiError as error:
            errors.append(type(error))
            raise

    timeline = [{"at": "9s", "partition": "leader", "for": "30s"}]
    result = run(acting(observed), cluster={"managers": 3}, timeline=timeline, duration=None)

    assert errors == [LeadershipLost]
    assert result.passed


def forgets(self: Orchestrator, web: Service, out: Any) -> Any:
    self.api.scale(web, 3, out)
    return ()


def only_yields(self: Orchestrator, web: Service, out: Any) -> Any:
    yield self.api.scale(web, 3, out)


class ForgetsInHandle(Orchestrator):
    def handle(self, changes: Any, out: Any) -> None:
        for service in self.store.services.values():
            self.api.scale(service, 3, out)


@pytest.mark.parametrize("component", [acting(forgets), acting(only_yields), ForgetsInHandle])
def test_a_call_without_yield_from_is_an_error(component: type) -> None:
    with pytest.raises(ComponentMisuse, match=r"test_commands.py:\d+.*write `yield from self.api.scale"):
        run(component)


def test_calls_may_be_prepared_and_then_run_in_turn() -> None:
    def both(self: Orchestrator, web: Service, out: Any) -> Any:
        for call in [scale(self, web, out), label(self, web, out)]:
            yield from call

    assert [verb for verb, _, _ in commands(run(acting(both)))] == ["scale", "label"]


def test_a_call_works_with_a_recording_outbox() -> None:
    store = run().cluster.store()
    component = ForgetsInHandle("m1", store)

    effect = next(component.api.scale(store.by_name(Service, "web"), 5, RecordingOutbox()))

    assert effect.change(Transaction(store, 0)).spec.mode == Replicated(5)


def with_mode(web: Service, mode: Any) -> Service:
    return web.evolve(spec=web.spec.evolve(mode=mode))


def versioned(web: Service) -> Service:
    previous = {"previous_spec": web.spec, "previous_spec_version": web.spec_version}
    return with_mode(web, Replicated(3)).evolve(spec_version=web.version, **previous)


def unversioned(web: Service) -> Service:
    return with_mode(web, Replicated(3))


@pytest.mark.parametrize(("change", "checks"), [(versioned, "invariants"), (versioned, None), (unversioned, None)])
def test_a_direct_write_of_a_spec_has_the_effects_of_the_call(change: Any, checks: str | None) -> None:
    assert run(writing(change), checks=checks).digest == run(acting(scale), checks=checks).digest


def test_a_search_refuses_a_spec_without_a_version_once_and_names_the_call() -> None:
    base = swarmsim.Scenario(cluster={"managers": 1}, services=SERVICES, components=[ScalesDirectly])

    with pytest.raises(ComponentMisuse, match=r"has no version.*`yield from self.api.scale\("):
        list(search(base, [1, 2], jobs=1))


class ScalesDirectly(Orchestrator):
    def handle(self, changes: Any, out: Any) -> Any:
        web = self.store.by_name(Service, "web")
        if web is not None and web.spec.mode != Replicated(3):
            yield out.update(lambda tx: tx.update(unversioned(tx.get(Service, web.id))))


@pytest.mark.parametrize(
    ("change", "reason", "call"),
    [
        (lambda web: with_mode(web, Replicated(-1)), "must be non-negative", "scale"),
        (lambda web: with_mode(web, Replicated(1.5)), "must be of type int", "scale"),  # type: ignore[arg-type]
        (lambda web: with_mode(web, Global()), "mode change is not allowed", "update"),
        (lambda web: web.evolve(spec=web.spec.evolve(name="www")), "renaming services", "update"),
        (lambda web: versioned(web).evolve(spec_version=999), "only the managers set `spec_version`", "scale"),
        (lambda web: web.evolve(previous_spec_version=7), "only the managers set `previous_spec_version`", "update"),
    ],
)
def test_a_direct_write_that_the_api_would_not_make_names_the_call(change: Any, reason: str, call: str) -> None:
    with pytest.raises(ComponentMisuse, match=rf"test_commands.py:\d+.*{reason}.*`yield from self.api.{call}\("):
        run(writing(change))


def test_a_direct_write_of_an_invalid_node_spec_names_the_call() -> None:
    with pytest.raises(ComponentMisuse, match=r"self\.api\.set_labels"):
        run(writing(lambda node: node.evolve(spec=node.spec.evolve(labels={"load": 3})), Node))


@pytest.mark.parametrize("component", [acting(scale), writing(versioned)])
def test_a_service_whose_network_is_gone_is_refused_as_the_operators_command_is(component: type) -> None:
    timeline = [{"at": "2s", "remove_network": "back"}, {"at": "2s", "create": "web"}]
    keys = {"services": {"web": {"image": "web:1", "networks": ["back"]}}, "networks": {"back": {}}}

    with pytest.raises(ComponentError, match="network back not found") as raised:
        run(component, timeline=timeline, cluster={"managers": 1, "network": {"latency": "100ms"}}, **keys)

    assert not isinstance(raised.value, ComponentMisuse)


def test_a_search_ends_with_one_error_for_a_misuse() -> None:
    base = swarmsim.Scenario(cluster={"managers": 1}, services=SERVICES, components=[ForgetsInHandle])

    with pytest.raises(ComponentMisuse):
        next(search(base, [1, 2], jobs=1))


def test_a_write_that_changes_nothing_is_not_a_command() -> None:
    assert commands(run(acting(lambda self, web, out: self.api.scale(web, 2, out)))) == []
    assert commands(run(writing(lambda node: node, Node))) == []


def test_the_load_is_the_sum_of_the_clients_that_are_sending() -> None:
    seen = []

    def sample(self: Orchestrator, web: Service, out: Any) -> Any:
        for _ in range(4):
            seen.append(self.load(web))
            yield out.sleep(10 * SECOND)

    timeline = [
        {"at": "15s", "request": "web", "rate": "30/m"},
        {"at": "25s", "request": "web", "rate": "50/s", "for": "10s"},
    ]
    run(acting(sample), timeline=timeline)

    assert seen == [0, 0.5, 50.5, 0.5]


def test_a_subclass_may_use_the_names_api_and_load_for_its_own_purposes() -> None:
    class Own(Orchestrator):
        def __init__(self, *args: Any) -> None:
            super().__init__(*args)
            self.api = "v1"  # type: ignore[assignment]

        def load(self) -> int:  # type: ignore[override]
            return 7

        def handle(self, changes: Any, out: Any) -> None:
            assert (self.api, self.load()) == ("v1", 7)

    validate_component(Own)
    assert run(Own).as_if_tested().passed


def test_a_loop_that_does_not_yield_its_sleep_is_an_error_instead_of_a_hang() -> None:
    def spin(self: Orchestrator, web: Service, out: Any) -> Any:
        while True:
            out.sleep(SECOND)

    with pytest.raises(ComponentMisuse, match=r"test_commands.py:\d+.*`yield out.sleep"):
        run(acting(spin))


@pytest.mark.parametrize(
    ("client", "kinds"),
    [({"at": "5s"}, ["stopped-under-load"]), ({"at": "5s", "for": "10s"}, []), ({"at": "28s"}, [])],
    ids=["sending", "finished", "just begun"],
)
def test_scaling_to_zero_is_a_violation_only_under_load(client: dict[str, str], kinds: list[str]) -> None:
    component = acting(lambda self, web, out: self.api.scale(web, 0, out), at=30)

    result = run(component, timeline=[{"request": "web", "rate": "10/s", **client}], checks="invariants")

    assert [problem.kind for problem in result.violations] == kinds


@pytest.mark.parametrize(("start", "kinds"), [("60s", ["stopped-under-load"]), ("400s", [])])
def test_a_service_may_not_stay_at_zero_after_six_minutes_of_requests(start: str, kinds: list[str]) -> None:
    component = acting(lambda self, web, out: self.api.scale(web, 0, out))
    timeline = [{"at": start, "request": "web", "rate": "10/s"}]

    result = run(component, timeline=timeline, checks="invariants", duration="500s")

    assert [problem.kind for problem in result.violations] == kinds


def test_a_task_that_a_component_stopped_for_good_is_its_last_relevant_decision() -> None:
    def stop_one(self: Orchestrator, web: Service, out: Any) -> Any:
        task = next(iter(self.store.tasks.values()))
        yield out.update(lambda tx: tx.update(task.evolve(desired_state=TaskState.SHUTDOWN)))

    result = run(acting(stop_one), checks="invariants", duration="200s")

    assert "stopped a task of web." in result.violations[0].decision


def test_a_released_component_that_drains_a_node_in_a_transaction_still_passes() -> None:
    drain = writing(lambda node: node.evolve(spec=node.spec.evolve(availability=Availability.DRAIN)), Node)

    result = run(drain)

    assert commands(result) == [("drain", "w1", "")]
    assert result.passed


def test_a_limitation_that_the_operators_drain_would_meet_too_is_not_the_components_fault() -> None:
    def maintain(self: Orchestrator, web: Service, out: Any) -> Any:
        for availability in (Availability.DRAIN, Availability.ACTIVE):
            yield from self.api.set_availability(self.store.nodes["w1"], availability, out)
            yield out.sleep(20 * SECOND)

    web = {"image": "web:1", "deploy": {"mode": "global", "restart_policy": {"max_attempts": 1}}}
    timeline = [{"at": "10s", "kill": "web"}]

    result = run(acting(maintain, at=30), services={"web": web}, timeline=timeline, checks="invariants", duration="5m")

    assert result.judgement.summary == "SwarmKit limitation (attempts-used-up)"


def create_canary(self: Orchestrator, web: Service, out: Any) -> Any:
    return self.api.create(web.spec.evolve(name="canary", endpoint=None), out)


@pytest.mark.parametrize(
    ("name", "count", "state"),
    [("canary", 2, "PASS"), ("canary", 0, "FAIL"), ("canry", 2, "FAIL"), ("canry", 0, "UNKNOWN")],
)
def test_expect_can_name_a_service_that_a_component_creates(name: str, count: int, state: str) -> None:
    result = run(components=[acting(create_canary)], checks="invariants", expect=[{"service": name, "running": count}])

    assert [v.state.name for v in result.verdicts if v.name.startswith(name)] == [state]
    assert result.passed == (state == "PASS")


def test_a_name_is_free_only_after_its_service_is_removed() -> None:
    def replace(self: Orchestrator, web: Service, out: Any) -> Any:
        with pytest.raises(ApiError, match="already exists"):
            yield from self.api.create(web.spec.evolve(endpoint=None), out)
        yield from self.api.remove(web, out)
        with pytest.raises(ApiError, match="not found"):
            yield from self.api.remove(web, out)
        created = yield from self.api.create(web.spec, out)
        yield from self.api.scale(created, 3, out)

    result = run(acting(replace), checks="invariants", expect=[{"service": "web", "running": 3}])

    assert [verb for verb, _, _ in commands(result)] == ["remove", "create", "scale"]
    assert result.passed


@pytest.mark.parametrize(
    "methods",
    [{"handel": lambda self, c, o: None}, {"Handle": lambda self: None}, {"react": lambda self, changes, out: None}],
)
def test_a_misnamed_handle_is_an_error(methods: dict[str, Any]) -> None:
    with pytest.raises(ComponentError, match="is never called; write def handle"):
        validate_component(type("Mine", (acting(scale),), methods))


def test_expect_can_name_a_service_of_a_component_from_the_command_line(tmp_path: Path) -> None:
    file = tmp_path / "canary.yaml"
    file.write_text("cluster: {managers: 1}\nservices: {web: {image: web}}\nexpect: [{service: canary, running: 1}]")

    assert swarmsim.run(swarmsim.load(file, with_component=[acting(create_canary)]).but(duration="1m"))
