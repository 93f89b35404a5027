"""`swarmsim.Cluster` offers the actions of scenario files as methods, and reports mistakes clearly."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.language.vocabulary import VERBS


@pytest.fixture
def swarm() -> swarmsim.Cluster:
    cluster = swarmsim.Cluster(managers=3, workers=2)
    cluster.create("web", image="nginx:1.27", replicas=4)
    cluster.run_until(lambda: cluster.running("web") == 4)
    return cluster


def test_every_fault_and_step_of_the_language_is_a_method(swarm: swarmsim.Cluster) -> None:
    assert set(VERBS) <= set(dir(swarm))
    assert all(callable(getattr(swarm, verb)) for verb in VERBS)


def test_partition_lasts_until_it_is_healed(swarm: swarmsim.Cluster) -> None:
    assert swarm.partition("leader") == ("m1",)
    swarm.run_for("30s")
    assert swarm.leader() in ("m2", "m3")

    swarm.heal()
    swarm.run_for("30s")

    assert "Unreachable" not in swarm.node_ls()


def test_healing_one_host_leaves_the_faults_of_others(swarm: swarmsim.Cluster) -> None:
    swarm.crash("w1")
    swarm.crash("w2")

    swarm.heal("w1")
    swarm.step("7s")

    assert (swarm.hosts["w1"].up, swarm.hosts["w2"].up) == (True, False)
    with pytest.raises(SwarmsimError, match="there is no host `w9`"):
        swarm.heal("w9")


def test_fault_with_a_duration_ends_automatically(swarm: swarmsim.Cluster) -> None:
    swarm.crash("w1", for_="20s")
    assert not swarm.hosts["w1"].up
    with pytest.raises(SwarmsimError, match="starts by itself"):
        swarm.start("w1")

    swarm.run_for("20.1s")
    assert swarm.hosts["w1"].starting is not None
    swarm.run_for("6s")

    assert swarm.hosts["w1"].up


def test_an_update_is_merged_over_what_was_created_and_can_be_rolled_back(swarm: swarmsim.Cluster) -> None:
    swarm.update("web", image="nginx:1.28")
    swarm.run_for("60s")
    assert "4/4        nginx:1.28" in swarm.service_ls()

    swarm.rollback("web")
    swarm.run_for("60s")

    assert "4/4        nginx:1.27" in swarm.service_ls()


def test_a_worker_is_promoted_and_demoted(swarm: swarmsim.Cluster) -> None:
    swarm.promote("w1")
    swarm.run_for("10s")
    assert "w1" in swarm.managers

    swarm.demote("w1")
    swarm.run_for("30s")

    assert "w1" not in swarm.managers


def test_interactive_actions_appear_in_the_plot(swarm: swarmsim.Cluster) -> None:
    swarm.crash("w1")
    swarm.run_for("10s")
    texts = " ".join(text.get_text() for axes in swarm.plot().axes for text in axes.texts)

    assert "crash" in texts


def test_repr_shows_the_leader_nodes_and_services(swarm: swarmsim.Cluster) -> None:
    text = repr(swarm)

    assert "m1 leads" in text
    assert swarm.node_ls() in text
    assert swarm.service_ls() in text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("slip", "message"),
    [
        (lambda s: s.crash("w9"), "unknown node `w9`; the cluster has m1, m2, m3, w1, w2"),
        (lambda s: s.start("w9"), "unknown node `w9`"),
        (lambda s: s.scale("wbe", 3), "unknown service `wbe`; did you mean `web`?"),
        (lambda s: s.partition("m1", fro="3s"), "unknown key `fro` in `partition`"),
        (lambda s: s.run_for("3"), "`3` has no unit; write 3s"),
        (lambda s: s.run_until(s.running("web") == 4), "write lambda"),
        (lambda s: s.availability("w1", "off"), "write active, pause, drain"),
        (lambda s: s.create("web", image="nginx"), "name conflicts with an existing object"),
    ],
)
def test_mistake_raises_a_clear_error(swarm: swarmsim.Cluster, slip: Callable[[Any], Any], message: str) -> None:
    with pytest.raises(SwarmsimError) as error:
        slip(swarm)

    assert message in str(error.value)


def test_misspelled_method_gets_a_suggestion(swarm: swarmsim.Cluster) -> None:
    with pytest.raises(AttributeError, match="did you mean `partition`"):
        swarm.partiton("m1")


def test_node_that_leaves_and_rejoins_is_listed_twice() -> None:
    swarm = swarmsim.Cluster(1, 2)
    swarm.leave("w2")
    swarm.run_for("30s")
    gone = swarm.node_ls()
    swarm.do("join", "w2")

    assert "Down" in gone
    assert [line.split()[2] for line in swarm.node_ls().splitlines() if " w2 " in line] == ["Ready", "Down"]


def test_join_adds_a_worker_or_a_manager(swarm: swarmsim.Cluster) -> None:
    assert swarm.join("w9") == ("w9",)
    swarm.join("m9", as_="manager")
    swarm.run_for("5s")

    assert "w9" in swarm.workers
    assert "m9" in swarm.managers


def test_methods_take_all_settings_of_their_entries(swarm: swarmsim.Cluster) -> None:
    swarm.scale("web", 5, via="m2")
    swarm.crash("w1", torn=False)
    with pytest.raises(SwarmsimError, match="not a swarm manager"):
        swarm.scale("web", 6, via="w2", refused="not a swarm manager")
    swarm.run_for("2m")

    assert swarm.result().passed


@pytest.mark.parametrize("fault", ["crash", "stop_engine"])
def test_start_starts_only_the_hosts_that_it_names(swarm: swarmsim.Cluster, fault: str) -> None:
    swarm.do(fault, ["m3", "w1", "w2"])

    def off() -> list[str]:
        swarm.run_for("5s")
        return [name for name, host in swarm.hosts.items() if not host.up]

    swarm.start("w1")
    assert off() == ["m3", "w2"]
    swarm.start("workers")
    assert off() == ["m3"]
    swarm.heal()
    assert off() == []
    assert swarmsim.run(swarmsim.Scenario(**swarm.export().data)).digest == swarm.result().digest


def test_a_cluster_takes_the_settings_of_a_scenario() -> None:
    swarm = swarmsim.Cluster(["a"], ["b"], network="wan", swarm={"election_tick": 3}, nodes={"b": {"cpus": 2}})

    assert (swarm.managers, swarm.workers) == (["a"], ["b"])
    assert swarm.spec.swarm.election_tick == 3
    assert swarm.spec.latency != swarmsim.Cluster().spec.latency
    assert swarm.spec.hosts[1].cpus == 2


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"managers": 0}, "cannot have 0 managers"),
        ({"raft": {"electoin": "1s"}}, "did you mean `election`"),
        ({"network": {"latency": 5}}, "has no unit"),
        ({"netwrok": "wan"}, "did you mean `network`"),
        ({"latency": "5ms"}, "write network="),
        ({"latency": 5}, "write network="),
        ({"fsync": "1ms"}, "write raft="),
        ({"ways": 3}, "unknown key `ways`"),
        ({"scenario": 3}, "must be a Scenario"),
        ({"loss": 0.1, "checks": "invariants"}, "cannot express"),
        ({"without": ["nothing"]}, "no rule"),
        ({"seed": "x"}, "seed"),
        ({"managers": "worker-crash"}, "write scenario="),
    ],
)
def test_invalid_setting_raises_the_same_error_as_in_a_scenario(settings: dict[str, Any], message: str) -> None:
    with pytest.raises(SwarmsimError, match=message):
        swarmsim.Cluster(**settings)


def test_settings_given_as_internal_objects_work_but_cannot_be_exported() -> None:
    swarm = swarmsim.Cluster(1, 0, latency=(5_000, 6_000), gossip=False)

    assert (swarm.spec.latency, swarm.spec.gossip) == ((5_000, 6_000), False)
    with pytest.raises(SwarmsimError, match="`latency`"):
        swarm.export()


def test_a_raft_only_cluster_shows_roles_terms_logs_and_causes() -> None:
    raft = swarmsim.Cluster(managers=3, only="raft", raft={"tick": "100ms"})
    first = raft.term()
    raft.propose("m1", entries=2)
    raft.run_for("1s")
    raft.crash("leader")
    raft.run_for("10s")
    leader = raft.leader()

    assert raft.term() == raft.term(leader) > first
    assert [(e.term, e.committed) for e in raft.log(leader)[-3:]] == [(first, True), (first, True), (raft.term(), True)]
    roles = dict(line.split()[:2] for line in repr(raft).splitlines()[3:])
    assert roles == {"m1": "off", "m2": "follower", "m3": "follower", leader: "leader"}
    assert "m1" in raft.why("leader")
    assert "<html" in raft.html()
    with pytest.raises(SwarmsimError, match="raft_ls"):
        raft.node_ls()


@pytest.mark.parametrize("method", ["running", "containers", "service_ps", "why", "term", "log", "store", "token_for"])
def test_a_query_for_an_unknown_name_is_an_error(swarm: swarmsim.Cluster, method: str) -> None:
    with pytest.raises(SwarmsimError, match="`wbe`"):
        getattr(swarm, method)("wbe")


def test_a_cluster_started_from_a_stack_is_saved_as_a_file_that_repeats_it(tmp_path: Path) -> None:
    swarm = swarmsim.Cluster(scenario="shop", seed=3)
    swarm.run_until(lambda: swarm.running("web") == 3)
    swarm.create("cache2", image="redis:7")
    swarm.crash("one of workers")
    swarm.run_for("30s")
    file = tmp_path / "new folder" / "saved.yaml"

    swarm.save(file)

    assert swarmsim.run(file).digest == swarm.result().digest
    assert swarm.result().again == "swarmsim.run(scenario, seed=3)"
    with pytest.raises(SwarmsimError, match="exists"):
        swarm.save(file)


def test_a_process_waits_reads_state_and_acts(swarm: swarmsim.Cluster) -> None:
    seen = []

    def operator() -> Any:
        yield swarm.sleep("10s")
        seen.append((yield swarm.crash("node running web.1")))
        for invalid_action in (lambda: swarm.crash("w9"), lambda: swarm.create("web", image="nginx")):
            try:
                yield invalid_action()
            except SwarmsimError as error:
                seen.append(str(error))
        yield swarm.scale("web", swarm.running("web") + 3, via=swarm.leader())
        yield swarm.heal()

    node = next(container.node for container in swarm.containers() if container.name == "web.1")
    process = swarm.process(operator())
    swarm.run_for("2m")

    assert not process.is_alive
    assert seen[0] == (node,)
    assert "unknown node `w9`" in seen[1]
    assert "name conflicts" in seen[2]
    assert swarm.running("web") == 6
    assert swarmsim.run(swarm.export()).digest == swarm.result().digest


def test_a_refusal_that_a_process_ignores_is_raised_by_run_for(swarm: swarmsim.Cluster) -> None:
    def careless() -> Any:
        swarm.scale("wbe", 3)
        yield swarm.sleep("1s")

    swarm.process(careless())

    with pytest.raises(SwarmsimError, match="unknown service `wbe`"):
        swarm.run_for("2s")


def test_a_refusal_by_a_partitioned_manager_points_to_the_leader(swarm: swarmsim.Cluster) -> None:
    swarm.partition("m1")
    swarm.simulation.advance(30_000_000)
    leader = swarm.simulation.cluster.leader()

    with pytest.raises(SwarmsimError, match=f'm1 was asked.*add via="{leader}"'):
        swarm.scale("web", 5)
    swarm.scale("web", 5, via=leader)


@pytest.mark.parametrize("via", ["m2", "m3"])
def test_a_leader_that_was_just_elected_is_not_recommended_yet(via: str) -> None:
    swarm = swarmsim.Cluster(managers=3, workers=0)
    swarm.create("web", "web:1")
    command = swarm.simulation.act({"scale": "web", "replicas": 2, "via": via})
    swarm.simulation.wait(command.ended)
    swarm.crash("m1")

    while swarm.simulation.cluster.leader() is None:
        swarm.simulation.env.step()

    assert swarm._via_hint(command) == ""
