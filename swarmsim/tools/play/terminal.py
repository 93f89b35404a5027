"""Gets the simulator's answers to the docker commands that a lesson shows.

A story is the same for every student, so the answers are computed once, when the page is built. Tables have only the
columns that fit on a phone.
"""

from swarmsim.analysis.history import History
from swarmsim.analysis.report import tables
from swarmsim.errors import ApiError, SwarmsimError
from swarmsim.runner.live import Simulation
from swarmsim.scenario.steps.daemon.rules import Daemon
from swarmsim.text import align_table
from swarmsim.trace.events import StepAnswered
from .lessons import CommandKeys, Lesson

SHOWN_COLUMNS = ("HOSTNAME", "STATUS", "MANAGER STATUS", "NAME", "REPLICAS", "NODE", "CURRENT STATE")


def outputs(lesson: Lesson) -> dict[int, list[str]]:
    """Return the output of each command, by the number of its step. Raise an error if one has no answer."""
    steps = [step for step in lesson.steps if step.keys.commands]
    simulations = {step.scene: Simulation(step.scenario, step.scenario.seed) for step in steps}
    by_step = {}
    for step in steps:
        simulation, where = simulations[step.scene], f"{lesson.file}:{step.line}"
        simulation.advance_to(step.keys.until)
        by_step[step.number] = [_output(command, simulation, where) for command in step.keys.commands]
    return by_step


def _output(command: CommandKeys, simulation: Simulation, where: str) -> str:
    if command.entry:
        errors = {recorded.event.entry: recorded.event.error for recorded in simulation.trace.of(StepAnswered)}
        if command.entry not in errors:
            raise SwarmsimError(f"{where}: no entry named `{command.entry}` is answered by the end of this step")
        return errors[command.entry] or simulation.timeline.sent_specs.printed.get(command.entry, "(succeeded)")
    trace = simulation.manager_list.complete(simulation.trace.copy(), simulation.now)
    table = _table(command.run, History(trace), simulation.now, where)
    try:
        return table if Daemon(simulation.cluster, command.node).view() else "(waits for a leader)"
    except ApiError as error:
        return error.printed


def _table(command: str, history: History, now: int, where: str) -> str:
    match command.split():
        case ["docker", "node", "ls"]:
            rows = [tables.NODE_COLUMNS, *tables.node_rows(history)]
        case ["docker", "service", "ls"]:
            rows = [tables.SERVICE_COLUMNS, *tables.service_rows(history)]
        case ["docker", "service", "ps", service] if service in history.services.by_name:
            rows = [tables.TASK_COLUMNS, *tables.task_rows(history, tables.tasks_of(history, service), now)]
        case _:
            raise SwarmsimError(f"{where}: `{command}` needs an `entry`, or names a service that does not exist")
    shown = [index for index, title in enumerate(rows[0]) if title in SHOWN_COLUMNS]
    return "\n".join(align_table([[row[index] for index in shown] for row in rows]))
