"""The driver keeps effects in order and runs one main handler at a time (`sim.driver`, `machine`)."""

from collections.abc import Generator
from typing import Any

import pytest
import simpy

from swarmsim.errors import ApiError, LeadershipLost
from swarmsim.machine import Address, Call, Handler, Machine, Outbox, Update
from swarmsim.trace.events import HostCrashed, NodeRegistered, RunEnded
from swarmsim.world.sim.driver import EffectFailure, make_performer
from tests.world.sim.world import Script, World, always

A, B = Address("a", "x"), Address("b", "x")
Waits = Generator[Any, Any]


# ---- order of effects ----
def vote(message: Any, out: Outbox) -> Waits:
    """Answer only after the vote is durable."""
    yield out.persist({"voted_for": message})
    out.send(B, f"vote for {message}")


def test_effects_after_a_persist_wait_for_the_disk() -> None:
    world = World("a", "b")
    peer = Script()
    world.run(Script(message=vote))
    world.run(peer, "b")

    world.deliver("m1")
    world.until(10_000)

    assert peer.input_log == [(2_000 + 500, "vote for m1")]
    assert world.hosts["a"].disk.read("x") == {"voted_for": "m1"}


@pytest.mark.parametrize(("how", "disk"), [("power", {}), ("process", {"voted_for": "m1"})])
def test_a_crash_between_persist_and_answer_loses_the_answer(how: str, disk: dict[str, str]) -> None:
    """A vote that was never sent is on the disk after a process crash, but not after a power loss."""
    world = World("a", "b")
    voter, peer = Script(message=vote), Script()
    world.run(voter)
    world.run(peer, "b")

    world.deliver("m1")
    world.until(1_000)
    world.hosts["a"].crash(how, 0)
    world.until(5_000)
    world.hosts["a"].start(0)
    world.until(10_000)

    assert [message for message in peer.received if message != "lost"] == []
    assert voter.saved == disk


def test_effects_before_a_persist_do_not_wait_for_it() -> None:
    world = World("a", "b")
    peer = Script()

    def handler(message: Any, out: Outbox) -> Waits:
        out.send(B, "before")
        yield out.persist({"k": 1})
        out.send(B, "after")

    world.run(Script(message=handler))
    world.run(peer, "b")

    world.deliver("go")
    world.until(10_000)

    assert peer.input_log == [(500, "before"), (2_500, "after")]


# ---- a handler runs alone until it waits --------------------------------------------------------------------
def test_the_inbox_stays_closed_while_the_main_handler_waits() -> None:
    """An fsync stalls its machine; what arrives meanwhile is served after it, in order of arrival."""
    world = World("a", "b")
    order: list[tuple[int, str]] = []

    def handler(message: Any, out: Outbox) -> Waits:
        order.append((out.now, f"{message} begins"))
        if message == "first":
            yield out.persist({"k": 1})
        order.append((out.now, f"{message} ends"))

    world.run(Script(message=handler))

    for message in ("first", "second", "third"):
        world.deliver(message)
    world.until(10_000)

    assert order == [
        (0, "first begins"),
        (2_000, "first ends"),
        (2_000, "second begins"),
        (2_000, "second ends"),
        (2_000, "third begins"),
        (2_000, "third ends"),
    ]


def test_a_queued_handler_that_waits_closes_the_inbox_again() -> None:
    world = World("a")
    ends: list[tuple[int, str]] = []

    def handler(message: Any, out: Outbox) -> Waits:
        yield out.persist({"k": message})
        ends.append((out.now, message))

    world.run(Script(message=handler))

    for message in ("first", "second", "third"):
        world.deliver(message)
    world.until(10_000)

    assert ends == [(2_000, "first"), (4_000, "second"), (6_000, "third")]


def test_other_machines_of_the_host_do_not_wait() -> None:
    """An fsync stalls Raft and nothing else."""
    world = World("a")
    other = Script()
    world.run(Script(message=vote))
    world.hosts["a"].spawn("y", other, {}, 0)

    world.deliver("m1")
    world.until(500)
    world.deliver("hello", name="y")

    assert other.input_log == [(501, "hello")]


def cost_of(messages: int) -> int:
    """Return the number of SimPy events when this many messages reach an idle machine."""
    world = World("a", "b")
    peer = Script()
    world.run(peer, "b")
    driver = world.run(Script())
    for i in range(messages):
        driver.out.send(B, i)
    world.until(1_000)
    assert peer.received == list(range(messages))
    return world.env.count_scheduled()


def test_idle_machine_handles_a_message_within_the_delivery_event() -> None:
    """Each message costs one SimPy event, because waking the machine's process needs no extra event."""
    assert cost_of(300) - cost_of(100) == 200


def test_handler_launched_with_start_waits_concurrently() -> None:
    """For example, a dispatcher handles heartbeats while its status batch is being proposed."""
    world = World("a")
    log: list[tuple[int, str]] = []

    def batch(out: Outbox) -> Waits:
        log.append((out.now, "batch begins"))
        yield out.sleep(5_000)
        log.append((out.now, "batch ends"))

    def handler(message: Any, out: Outbox) -> Handler:
        if message == "batch":
            out.start(batch(out))
        log.append((out.now, message))
        return None

    world.run(Script(message=handler))
    world.deliver("batch")
    world.until(1_000)
    world.deliver("heartbeat")
    world.until(9_000)

    assert log == [(0, "batch begins"), (0, "batch"), (1_001, "heartbeat"), (5_000, "batch ends")]


def test_concurrent_handler_does_not_change_the_cause_of_its_parent() -> None:
    world = World("a")

    def concurrent(out: Outbox) -> Waits:
        out.emit(RunEnded("beside"))
        yield out.sleep(1_000)
        out.emit(RunEnded("later"))

    def handler(message: Any, out: Outbox) -> Handler:
        out.start(concurrent(out))
        out.emit(RunEnded("main"))
        return None

    world.run(Script(message=handler))
    world.trace.record(RunEnded("root"), 0, 0)
    world.deliver("go", cause=1)
    world.until(5_000)

    assert [(r.event.why, r.cause) for r in world.trace] == [("root", 0), ("beside", 1), ("main", 1), ("later", 2)]


def test_handler_sees_the_time_and_cause_of_its_own_message() -> None:
    world = World("a")
    seen: list[tuple[int, int]] = []

    def handler(message: Any, out: Outbox) -> Waits:
        seen.append((out.now, out.cause))
        yield out.sleep(100)
        seen.append((out.now, out.cause))

    world.run(Script(message=handler))
    for i in range(3):
        world.trace.record(RunEnded(str(i)), 0, 0)
    world.deliver("one", cause=1)
    world.deliver("two", cause=2)
    world.until(1_000)

    assert seen == [(0, 1), (100, 1), (100, 2), (200, 2)]


# ---- calls --------------------------------------------------------------------------------------------------
def calling(answers: list[Any], request: Any = "?", timeout: int = 10_000, dst: Address = B) -> Any:
    """Return a handler that makes a call and records the result with its time."""

    def handler(message: Any, out: Outbox) -> Waits:
        try:
            answers.append(((yield out.call(dst, request, timeout)), out.now))
        except ApiError as error:
            answers.append((error.code, error.text, out.now))

    return handler


def test_call_is_answered_after_one_round_trip() -> None:
    world = World("a", "b")
    answers: list[Any] = []
    world.run(Script(message=calling(answers)))
    world.run(Script(), "b")

    world.deliver("go")
    world.until(20_000)

    assert answers == [(("answer", "?"), 1_000)]


def test_error_of_the_callee_is_raised_in_the_caller() -> None:
    world = World("a", "b")
    answers: list[Any] = []

    def refuse(call: Call, out: Outbox) -> Handler:
        out.fail(call, ApiError("NotFound", "service web not found"))
        return None

    world.run(Script(message=calling(answers)))
    world.run(Script(call=refuse), "b")

    world.deliver("go")
    world.until(20_000)

    assert answers == [("NotFound", "service web not found", 1_000)]


def test_unanswered_call_fails_at_its_deadline() -> None:
    """As in gRPC, the error is "context deadline exceeded", and a late answer is ignored."""
    world = World("a", "b")
    answers: list[Any] = []

    def too_late(call: Call, out: Outbox) -> Waits:
        yield out.sleep(50_000)
        out.reply(call, "late")

    world.run(Script(message=calling(answers)))
    world.run(Script(call=too_late), "b")

    world.deliver("go")
    world.until(90_000)

    assert answers == [("DeadlineExceeded", "context deadline exceeded", 10_000)]


def test_call_timeout_is_caused_by_the_crash_of_the_callee() -> None:
    world = World("a", "b")
    answers: list[Any] = []

    def handler(message: Any, out: Outbox) -> Waits:
        yield from calling(answers)(message, out)
        out.emit(RunEnded("gave up"))

    world.run(Script(message=handler))
    world.run(Script(), "b")
    world.hosts["b"].refuses_connections = False

    world.deliver("go")
    world.hosts["b"].crash("power", 0)
    world.until(20_000)

    gave_up = next(r for r in world.trace if type(r.event) is RunEnded)
    assert [type(r.event) for r in world.trace.chain(gave_up.seq)] == [RunEnded, HostCrashed]


def test_a_call_to_a_machine_that_does_not_run_is_unavailable() -> None:
    world = World("a", "b")
    answers: list[Any] = []
    world.run(Script(message=calling(answers)))

    world.deliver("go")
    world.until(20_000)

    assert answers == [("Unavailable", "b/x is not running", 1_000)]


def test_proxy_serves_calls_for_machines_that_do_not_run_on_its_host() -> None:
    world = World("a", "b")
    answers: list[Any] = []
    proxy = Script()
    world.run(Script(message=calling(answers, dst=Address("b", "dispatcher"))))
    world.hosts["b"].spawn("api", proxy, {}, 0)
    world.hosts["b"].proxy = "api"

    world.deliver("go")
    world.until(20_000)

    assert proxy.input_log == [(500, "?")]
    assert answers == [(("answer", "?"), 1_000)]


def test_answer_to_a_call_from_before_a_crash_is_ignored() -> None:
    """1. a calls b. 2. a restarts. 3. a calls c. 4. b's answer arrives, and must not be mistaken for c's."""
    world = World("a", "b", "c")
    answers: list[Any] = []

    def slow(call: Call, out: Outbox) -> Waits:
        yield out.sleep(5_000)
        out.reply(call, f"from {out.address.node}")

    def handler(message: Any, out: Outbox) -> Waits:
        answers.append((yield out.call(Address(message, "x"), "?", 100_000)))

    world.run(Script(message=handler))
    world.run(Script(call=slow), "b")
    world.run(Script(call=slow), "c")

    world.deliver("b")
    world.until(1_000)
    world.hosts["a"].crash("power", 0)
    world.hosts["a"].start(0)
    world.until(4_000)
    world.deliver("c")
    world.until(50_000)

    assert answers == ["from c"]


def test_calls_to_a_host_whose_process_died_fail_immediately() -> None:
    """The connections are reset first, and then the machine is notified."""
    world = World("a", "b")
    answers: list[Any] = []

    def never(call: Call, out: Outbox) -> Handler:
        return None

    caller = Script(message=calling(answers, timeout=1_000_000))
    world.run(caller)
    world.run(Script(call=never), "b")

    world.deliver("go")
    world.until(2_000)
    world.hosts["b"].crash("process", 0)
    world.until(20_000)

    assert answers == [("Unavailable", "error reading from server: EOF", 2_501)]
    assert caller.input_log[-1] == (2_501, "lost", "b")


def test_calls_to_a_host_that_lost_power_wait_for_their_deadline() -> None:
    world = World("a", "b")
    answers: list[Any] = []

    def never(call: Call, out: Outbox) -> Handler:
        return None

    caller = Script(message=calling(answers, timeout=1_000_000))
    world.run(caller)
    world.run(Script(call=never), "b")

    world.deliver("go")
    world.until(2_000)
    world.hosts["b"].crash("power", 0)
    world.until(2_000_000)

    assert answers == [("DeadlineExceeded", "context deadline exceeded", 1_000_000)]
    assert caller.received == ["go"]


# ---- transactions --------------------------------------------------------------------------------------------
class Lock:
    """A fake performer of `update` that keeps each `done` callback until the test calls it."""

    def __init__(self, world: World, node: str = "a") -> None:
        self.waiting: list[Any] = []
        world.hosts[node].performers[Update] = make_performer(self.submit, lambda effect: effect.change)

    def submit(self, machine: str, change: Any, cause: int, done: Any) -> None:
        self.waiting.append(done)


def writing(log: list[str]) -> Any:
    def handler(message: Any, out: Outbox) -> Waits:
        log.append(f"{message} asks")
        result = yield out.update(lambda tx: None)
        log.append(f"{message} got {result}")

    return handler


def test_code_after_an_update_waits_for_the_commit() -> None:
    world = World("a")
    lock, log = Lock(world), []
    world.run(Script(message=writing(log)))

    world.deliver("w")
    world.until(5_000)
    before = list(log)
    lock.waiting[0]("object", None, 0)
    world.until(6_000)

    assert before == ["w asks"]
    assert log == ["w asks", "w got object"]


def test_leadership_lost_is_thrown_into_each_waiting_handler() -> None:
    """The main handler and a concurrent one both end where they wait, and the machine keeps running."""
    world = World("a")
    lock, log = Lock(world), []

    def handler(message: Any, out: Outbox) -> Handler:
        if message == "beside":
            out.start(writing(log)(message, out))
            return None
        return writing(log)(message, out) if message == "main" else log.append(message)

    world.run(Script(message=handler))
    world.deliver("beside")
    world.deliver("main")
    world.deliver("next")
    for done in lock.waiting:
        done(None, LeadershipLost(), 0)
    world.until(1_000)

    assert log == ["beside asks", "main asks", "next"]


def test_handler_can_catch_leadership_lost_and_fail_the_call() -> None:
    world = World("a", "b")
    lock, answers = Lock(world, "b"), []

    def serve(call: Call, out: Outbox) -> Waits:
        try:
            yield out.update(lambda tx: None)
        except ApiError as error:
            out.fail(call, error)

    world.run(Script(message=calling(answers, timeout=1_000_000)))
    world.run(Script(call=serve), "b")
    world.deliver("go")
    world.until(5_000)
    lock.waiting[0](None, LeadershipLost(), 0)
    world.until(9_000)

    assert answers == [("FailedPrecondition", LeadershipLost().text, 5_001 + 500)]


def test_any_other_error_that_a_handler_does_not_catch_is_a_bug_and_stops_the_run() -> None:
    world = World("a")
    lock = Lock(world)
    world.run(Script(message=writing([])))

    world.deliver("w")
    lock.waiting[0](None, ApiError("NotFound", "no such thing"), 0)

    with pytest.raises(
        AssertionError, match="a/x: a handler did not catch rpc error: code = NotFound desc = no such thing"
    ):
        world.until(1_000)


# ---- halting -------------------------------------------------------------------------------------------------
def test_on_stop_runs_with_the_time_and_cause_of_the_halt() -> None:
    world = World("a")

    def stopper(message: Any, out: Outbox) -> Handler:
        out.emit(RunEnded("lost"))
        out.halt("y")
        return None

    def last(out: Outbox) -> None:
        out.emit(NodeRegistered("a", "s", str(out.now)))

    world.run(Script(message=stopper))
    world.hosts["a"].spawn("y", Script(stop=last), {}, 0)
    world.until(7_000)
    world.deliver("go")

    assert [(r.at, r.cause, r.event) for r in world.trace] == [
        (7_001, 0, RunEnded("lost")),
        (7_001, 1, NodeRegistered("a", "s", "7001")),
    ]


def test_halted_machine_receives_nothing_and_its_waiting_handlers_are_closed() -> None:
    world = World("a")
    log: list[str] = []

    def waits(out: Outbox) -> Waits:
        try:
            yield out.sleep(5_000)
            log.append("went on")
        finally:
            log.append("closed")

    def handler(message: Any, out: Outbox) -> Handler:
        if message == "beside":
            out.start(waits(out))
            out.set_timer("later", 5_000)
            return None
        return waits(out)

    machine = Script(message=handler)
    world.run(machine)
    world.deliver("beside")
    world.deliver("main")
    world.deliver("queued")
    world.until(1_000)
    world.hosts["a"].halt("x", 0)
    world.deliver("nobody hears")
    world.until(9_000)

    assert log == ["closed", "closed"]
    assert machine.received == ["beside", "main"]


def test_a_machine_may_halt_itself() -> None:
    world = World("a")
    log: list[str] = []

    def handler(message: Any, out: Outbox) -> Waits:
        yield out.sleep(100)
        out.halt("x")
        log.append("its last line")

    machine = Script(message=handler)
    driver = world.run(machine)
    world.deliver("go")
    world.deliver("queued")
    world.until(1_000)

    assert log == ["its last line"]
    assert machine.received == ["go"]
    assert driver.stopped and driver.busy
    assert world.hosts["a"].drivers == {}


def test_a_machine_spawns_another_that_reads_its_own_disk() -> None:
    world = World("a")
    child = Script()
    world.hosts["a"].disk.preload("child", {"k": 1})

    def handler(message: Any, out: Outbox) -> Handler:
        out.spawn("child", child)
        return None

    world.run(Script(message=handler))
    world.deliver("go")
    world.deliver("hello", name="child")

    assert child.saved == {"k": 1}
    assert child.received == ["hello"]


def test_send_local_reaches_only_running_machines_of_the_same_host() -> None:
    world = World("a")
    other = Script()

    def handler(message: Any, out: Outbox) -> Handler:
        out.send_local("y", message)
        out.send_local("nobody", message)
        return None

    world.run(Script(message=handler))
    world.hosts["a"].spawn("y", other, {}, 0)
    world.deliver("go")
    world.until(1_000)

    assert other.received == ["go"]


# ---- on and off ----------------------------------------------------------------------------------------------
def test_crashed_host_receives_no_messages_and_its_timers_do_not_fire() -> None:
    world = World("a", "b")

    def handler(message: Any, out: Outbox) -> Handler:
        out.set_timer("later", 5_000)
        return None

    machine = Script(message=handler)
    sender = world.run(Script(), "b")
    world.run(machine)
    world.deliver("go")
    world.hosts["a"].crash("power", 0)
    sender.out.send(A, "hello")
    world.until(20_000)

    assert machine.received == ["go"]


def test_restarted_host_reads_its_saved_data() -> None:
    world = World("a", "b")
    machine = Script(message=vote)
    world.run(machine)
    world.deliver("m1")
    world.until(4_000)

    crashed = world.hosts["a"].crash("power", 0)
    started = world.hosts["a"].start(crashed)

    assert machine.saved == {"voted_for": "m1"}
    assert [(type(r.event).__name__, r.cause) for r in world.trace] == [("HostCrashed", 0), ("HostStarted", crashed)]
    assert started == 2


def test_random_stream_of_a_machine_continues_across_restarts() -> None:
    """Otherwise a restarted Raft member would draw the same election timeouts again."""
    world = World("a")
    numbers: list[float] = []

    def handler(message: Any, out: Outbox) -> Handler:
        numbers.append(out.rng.random())
        return None

    world.run(Script(message=handler))
    world.deliver("one")
    world.hosts["a"].crash("power", 0)
    world.hosts["a"].start(0)
    world.deliver("two")
    again = World("a")
    again.run(Script(message=handler))
    again.deliver("one")
    again.deliver("two")

    assert numbers[0] != numbers[1]
    assert numbers[:2] == numbers[2:]


def test_crashing_a_crashed_host_or_starting_a_running_host_is_a_bug() -> None:
    world = World("a")

    with pytest.raises(AssertionError, match="a is on already"):
        world.hosts["a"].start(0)
    world.hosts["a"].crash("power", 0)
    with pytest.raises(AssertionError, match="a is off already"):
        world.hosts["a"].crash("power", 0)


def test_two_machines_cannot_have_one_name() -> None:
    world = World("a")
    world.run(Script())

    with pytest.raises(AssertionError, match="a/x runs already"):
        world.hosts["a"].spawn("x", Script(), {}, 0)


@pytest.mark.parametrize("stimulus", ["on_message", "on_call", "on_timer"])
def test_a_stimulus_that_a_machine_does_not_know_is_a_bug(stimulus: str) -> None:
    world = World("a")
    driver = world.run(Machine())
    args = {"on_message": (A, "?"), "on_call": (Call(A, 1, "?", 0, "x"),), "on_timer": ("?",)}[stimulus]

    with pytest.raises(NotImplementedError, match="Machine"):
        driver.deliver(getattr(driver.machine, stimulus), args, 0)


def test_effect_that_has_already_completed_takes_no_time() -> None:
    """A concurrent handler continues immediately if the effect that it yields has already completed."""
    world = World("a")
    log: list[Any] = []

    def at_once(driver: Any, effect: Any) -> simpy.Event:
        event = simpy.Event(driver.env)
        event.callbacks.append(lambda e: None)
        event._ok, event._value = True, EffectFailure(ApiError("Unavailable", "gone")) if effect == 2 else effect
        event.callbacks = None
        return event

    def concurrent(out: Outbox) -> Waits:
        log.append((yield 1))
        try:
            yield 2
        except ApiError as error:
            log.append(error.text)
        log.append((yield 3))

    def handler(message: Any, out: Outbox) -> Handler:
        out.start(concurrent(out))
        return None

    world.hosts["a"].performers[int] = at_once
    driver = world.run(Script(message=handler))
    world.deliver("go")

    assert log == [1, "gone", 3]
    assert driver._concurrent == {}


def test_always_rule_blocks_only_if_its_verdict_is_drop() -> None:
    assert always("drop", "why").blocks("a", "b")
    assert not always("delay", 5).blocks("a", "b")


def test_a_timer_whose_deadline_has_passed_does_not_turn_the_clock_back() -> None:
    world = World("a")
    machine = Script(message=lambda _, out: out.set_timer("late", -500))
    world.run(machine)
    world.until(1_000)

    world.deliver("go")
    world.until(2_000)

    (set_at, _), (fired_at, _) = machine.input_log
    assert fired_at == set_at
