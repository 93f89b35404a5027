"""What stands on the page of a run that is played: a form to act at the cursor's moment, and what was done so far."""

from __future__ import annotations

from functools import cache
from html import escape
from importlib.resources import files

from ..api.states import TaskState
from ..faults import FAULTS
from ..scenario.writer import as_flow
from ..web.html import Panel
from ..workload import STEPS, RaftStep
from .session import Done, Session

#: What is done most often has a button of its own. It comes after the list in the form, and so replaces its choice.
QUICK_RAFT = ("crash", "partition")
QUICK = (*QUICK_RAFT, "drain", "promote", "scale", "update")


def panel(session: Session, error: str = "") -> Panel:
    """`error`: why the last thing was not done."""
    raft = session.result.history.only_raft
    steps = [step for step in STEPS if issubclass(step, RaftStep) == raft]
    wrong = f'<p class="wrong" role="alert">{escape(error)}</p>' if error else ""
    body = f"""<section id="hand" class="scripts" aria-labelledby="hand-head">
<h2 id="hand-head">Do something</h2>
<form method="post" action="act">
<input type="hidden" name="at" value="0">
<span>At <output id="hand-at"></output> s</span>
<label>to <input id="target" name="target" list="targets" size="16" placeholder="w1, leader, web" required></label>
<label>settings <input name="more" size="24" placeholder="for: 30s, replicas: 9"></label>
<select name="verb" aria-label="what to do">
<optgroup label="Faults">{_options(fault.verb for fault in FAULTS)}</optgroup>
<optgroup label="Commands">{_options(step.verb for step in steps)}</optgroup>
</select>
<button>Do it</button>
<span>or {" ".join(map(_quick, QUICK_RAFT if raft else QUICK))}</span>
</form>
<datalist id="targets">{_options(_targets(session))}</datalist>
{wrong}
<ol>{"".join(_row(i, one) for i, one in enumerate(session.done))}</ol>
<form method="post" action="go-on" id="go-on"><input type="hidden" name="at" value="0">
<button>One minute more</button>
<span><a href="scenario.yaml" download>Save as YAML</a>: <code>swarmsim run</code> repeats what was played.</span>
</form>
</section>"""
    return Panel(body, _code())


def _quick(verb: str) -> str:
    return f'<button name="verb" value="{verb}">{verb}</button>'


def _options(words: object) -> str:
    return "".join(f"<option>{escape(str(word))}</option>" for word in words)  # type: ignore[attr-defined]


def _targets(session: Session) -> list[str]:
    """Nodes, groups, services, and the tasks that run at the end."""
    history = session.result.history
    tasks = [t.last.name for t in history.tasks.by_id.values() if t.last.now is TaskState.RUNNING]
    groups = ["leader", "one of followers", "one of workers", "2 of managers"]
    return [*groups, *history.nodes.by_name, *history.services.by_name, *dict.fromkeys(tasks)]


def _row(index: int, one: Done) -> str:
    lasts = any(fault.verb in one.words for fault in FAULTS if "for_" in fault.model_fields) and "for" not in one.words
    ends = _button("end", index, "End it now") if lasts else ""
    return f"<li><code>{escape(as_flow(one.entry))}</code> {ends}{_button('undo', index, 'Undo')}</li>"


def _button(action: str, index: int, text: str) -> str:
    hidden = f'<input type="hidden" name="index" value="{index}"><input type="hidden" name="at" value="0">'
    return f'<form method="post" action="{action}">{hidden}<button>{text}</button></form>'


@cache
def _code() -> str:
    return files(__package__).joinpath("static", "play.js").read_text(encoding="utf-8")
