"""Rules of a transaction (SwarmKit manager/state/store/memory.go and its table files)."""

from dataclasses import replace
from typing import Any

import hypothesis.strategies as st
import pytest
from hypothesis import given, settings

from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.states import TaskState
from swarmsim.errors import ApiError
from swarmsim.swarm.store import Transaction
from swarmsim.swarm.store.transaction import ExistsError, NameConflictError, NotExistError, SequenceError
from .world import Leader, cluster, config, network, node, secret, service, task


@pytest.fixture
def leader() -> Leader:
    return Leader()


def begin(leader: Leader, now: int = 0) -> Transaction:
    return Transaction(leader.store, now)


def renamed(obj: Any, name: str) -> Any:
    return obj.evolve(spec=replace(obj.spec, name=name))


def test_created_and_updated_at_are_stamped(leader: Leader) -> None:
    """An update changes `updated_at` and leaves `created_at` as it is (TestTimestamps)."""
    leader.now = 5
    leader.create(node("n1"))
    created = leader.store.nodes["n1"]
    assert created.created_at == created.updated_at == 5

    leader.now = 9
    leader.update("u", lambda tx: tx.update(tx.get(Node, "n1")))
    leader.commit()

    updated = leader.store.nodes["n1"]
    assert (updated.created_at, updated.updated_at) == (5, 9)


def test_a_failed_transaction_changes_nothing(leader: Leader) -> None:
    """Neither the object nor its name is stored (TestFailedTransaction)."""
    leader.create(service("s1", "one"))

    def fails(tx: Transaction) -> None:
        tx.create(service("s2", "two"))
        raise ApiError("Internal", "stop")

    leader.update("u", fails)

    assert str(leader.results["u"]) == "rpc error: code = Internal desc = stop"
    assert not leader.proposed
    assert list(leader.store.services) == ["s1"]
    assert leader.store.by_name(Service, "two") is None


@pytest.mark.parametrize("make", [service, network, secret, config, cluster])
def test_names_are_unique_without_regard_to_case(leader: Leader, make: Any) -> None:
    """Ids and names are checked when an object is created, names also when it is renamed (TestStoreService)."""
    leader.create(make("id1", "name1"), make("id2", "name2"))
    tx = begin(leader)

    with pytest.raises(ExistsError, match="object already exists"):
        tx.create(make("id1", "name4"))
    with pytest.raises(NameConflictError, match="name conflicts with an existing object"):
        tx.create(make("id9", "name1"))
    with pytest.raises(NameConflictError):
        tx.create(make("id9", "NAME1"))
    stored = tx.get(type(make("x")), "id1")
    with pytest.raises(NameConflictError):
        tx.update(renamed(stored, "Name2"))
    tx.update(renamed(stored, "free"))

    assert tx.by_name(type(stored), "FREE").id == "id1"
    assert tx.by_name(type(stored), "name1") is None


def test_hostnames_and_task_names_need_not_be_unique(leader: Leader) -> None:
    """Two tasks in the same slot have the same name."""
    leader.create(task("t1"), task("t2"))

    assert leader.store.tasks["t1"].name == leader.store.tasks["t2"].name
    assert [t.id for t in leader.store.tasks_in_slot(("web", 1))] == ["t1", "t2"]


def test_an_unknown_object_cannot_be_updated_or_deleted(leader: Leader) -> None:
    """Both fail with "object does not exist" (TestStoreService)."""
    tx = begin(leader)

    with pytest.raises(NotExistError, match="object does not exist"):
        tx.update(service("s1"))
    with pytest.raises(NotExistError, match="object does not exist"):
        tx.delete(Service, "s1")


def test_an_update_needs_the_stored_version(leader: Leader) -> None:
    """The error is `update out of sequence`, with code Unknown."""
    leader.create(service("s1"))
    stale = leader.store.services["s1"]
    leader.update("u", lambda tx: tx.update(tx.get(Service, "s1")))
    leader.commit()

    with pytest.raises(SequenceError, match="code = Unknown desc = update out of sequence"):
        begin(leader).update(stale)


def test_the_version_is_the_index_at_the_start_of_the_transaction(leader: Leader) -> None:
    """The version is not the index of its own entry, but two commits never give an object the same version."""
    leader.create(node("other"))
    leader.create(service("s1"))
    assert (leader.store.services["s1"].version, leader.store.index) == (1, 2)

    leader.update("u", lambda tx: tx.update(tx.get(Service, "s1")))
    leader.commit()

    assert (leader.store.services["s1"].version, leader.store.index) == (2, 3)


def test_a_transaction_sees_its_own_writes(leader: Leader) -> None:
    """`fn` runs on a scratch transaction."""
    leader.create(task("t1", node_id="n1"), task("t2", slot=2), service("s1", "web"))
    tx = begin(leader)
    tx.update(tx.get(Task, "t2").evolve(node_id="n1"))
    tx.create(task("t3", slot=2, node_id="n1"))
    tx.delete(Task, "t1")
    tx.delete(Service, "s1")
    tx.create(service("s2", "web"))

    assert [t.id for t in tx.tasks_on_node("n1")] == ["t2", "t3"]
    assert [t.id for t in tx.tasks_of_service("web")] == ["t2", "t3"]
    assert [t.id for t in tx.tasks_in_slot(("web", 2))] == ["t2", "t3"]
    assert tx.get(Task, "t1") is None
    assert tx.by_name(Service, "web").id == "s2"
    assert [t.id for t in leader.store.tasks_on_node("n1")] == ["t1"]


def test_an_object_may_be_written_twice_in_one_transaction(leader: Leader) -> None:
    """The first write gives the object the transaction's version, and watchers see both (memory.go `update`)."""
    leader.create(node("n0"), task("t1"))

    def twice(tx: Transaction) -> None:
        first = tx.update(tx.get(Task, "t1").evolve(node_id="n0"))
        tx.update(first.evolve(desired_state=TaskState.SHUTDOWN))

    leader.update("u", twice)
    leader.commit()

    assert [c.new.desired_state for c in leader.commits[-1]] == [TaskState.RUNNING, TaskState.SHUTDOWN]
    assert [t.id for t in leader.store.tasks_on_node("n0")] == ["t1"]


def test_two_names_can_be_swapped_in_one_transaction(leader: Leader) -> None:
    """The name index follows the objects, whatever the order."""
    leader.create(service("s1", "a"), service("s2", "b"))

    def swap(tx: Transaction) -> None:
        first = tx.update(renamed(tx.get(Service, "s1"), "c"))
        tx.update(renamed(tx.get(Service, "s2"), "a"))
        tx.update(renamed(first, "b"))

    leader.update("u", swap)
    leader.commit()

    assert leader.store.by_name(Service, "a").id == "s2"
    assert leader.store.by_name(Service, "b").id == "s1"
    assert leader.store.by_name(Service, "c") is None


class PlainDict:
    """A reference implementation of a transaction, which keeps all objects in a dictionary and scans for names."""

    def __init__(self, objects: dict[str, Service], version: int) -> None:
        self.objects = dict(objects)
        self.version = version

    def taken(self, name: str, by_other_than: str) -> bool:
        return any(o.name.lower() == name.lower() and o.id != by_other_than for o in self.objects.values())

    def act(self, operation: str, id: str, name: str, version: int) -> str:
        """Apply the operation, and return `ok` or the error text."""
        known = self.objects.get(id)
        if operation == "delete":
            return "ok" if self.objects.pop(id, None) else "object does not exist"
        if self.taken(name, "" if operation == "create" else id):
            return "name conflicts with an existing object"
        if operation == "create":
            if known:
                return "object already exists"
            self.objects[id] = service(id, name).evolve(version=self.version)
            return "ok"
        if known is None:
            return "object does not exist"
        if version != known.version:
            return "update out of sequence"
        self.objects[id] = renamed(known, name).evolve(version=self.version)
        return "ok"


acts = st.tuples(
    st.sampled_from(["create", "update", "delete"]),
    st.sampled_from(["s1", "s2", "s3"]),
    st.sampled_from(["a", "A", "b", "c"]),
    st.integers(0, 3),
)


@pytest.mark.slow
@settings(deadline=None)
@given(st.lists(st.lists(acts, max_size=6), max_size=4))
def test_transactions_agree_with_a_plain_dictionary(transactions: Any) -> None:
    """In a series of transactions, each sees its own writes and the names and versions committed before it."""
    leader = Leader()
    reference = PlainDict({}, 0)
    for operations in transactions:
        reference = PlainDict(reference.objects, leader.store.index)
        tx = begin(leader)
        for operation, id, name, version in operations:
            assert _attempt(tx, operation, id, name, version) == reference.act(operation, id, name, version)
            assert {o.id: (o.name, o.version) for o in tx.all(Service)} == _summary(reference)
            assert tx.by_name(Service, name) == next((o for o in tx.all(Service) if _same(o.name, name)), None)
        if tx.actions:
            leader.store.apply(tx.actions, leader.store.index + 1)
        assert {o.id: (o.name, o.version) for o in leader.store.services.values()} == _summary(reference)
        for name in "abc":
            holder = leader.store.by_name(Service, name)
            assert ([holder.id] if holder else []) == [o.id for o in reference.objects.values() if _same(o.name, name)]


def _attempt(tx: Transaction, operation: str, id: str, name: str, version: int) -> str:
    try:
        if operation == "create":
            tx.create(service(id, name))
        elif operation == "update":
            tx.update(service(id, name).evolve(version=version))
        else:
            tx.delete(Service, id)
    except ApiError as error:
        return error.text
    return "ok"


def _same(first: str, second: str) -> bool:
    return first.lower() == second.lower()


def _summary(reference: PlainDict) -> dict[str, tuple[str, int]]:
    return {o.id: (o.name, o.version) for o in reference.objects.values()}


def test_a_transaction_finds_names_by_an_index(leader: Leader, monkeypatch: pytest.MonkeyPatch) -> None:
    """A lookup does not scan the earlier writes, so a transaction with thousands of objects stays fast."""
    name_reads = 0

    def name(self: Service) -> str:
        nonlocal name_reads
        name_reads += 1
        return self.spec.name

    monkeypatch.setattr(Service, "name", property(name))
    leader.create(*(service(f"s{i}") for i in range(500)))

    assert name_reads < 10 * 500


def test_a_name_that_was_freed_in_a_transaction_may_be_taken_there(leader: Leader) -> None:
    leader.create(service("s1", "a"))

    def change(tx: Transaction) -> None:
        tx.delete(Service, "s1")
        assert tx.by_name(Service, "a") is None
        tx.create(service("s2", "A"))
        tx.update(renamed(tx.get(Service, "s2"), "b"))
        tx.create(service("s3", "a"))

    leader.update("u", change)
    leader.commit()

    assert leader.results["u"] is None
    assert (leader.store.by_name(Service, "A").id, leader.store.by_name(Service, "b").id) == ("s3", "s2")


def test_a_task_stays_in_its_slot(leader: Leader) -> None:
    """The store finds tasks by service and slot, so a component that moved one would be a bug."""
    leader.create(service("s1"), task("t1", "s1", slot=1))
    stored = leader.store.tasks["t1"]

    with pytest.raises(AssertionError, match="task t1 went from slot 1 to 2"):
        begin(leader).update(stored.evolve(slot=2))
