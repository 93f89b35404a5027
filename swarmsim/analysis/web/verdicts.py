"""Lays out the verdicts of the printed report, and links each failure to the time at which it happened."""

from collections.abc import Sequence
from html import escape

from swarmsim.text import strip_error, with_short_digests
from ..checks.impact import began_to_last
from ..checks.verdict import FAIL, Verdict
from ..history import History
from ..report.answer import Answer, Explained
from ..report.saved import SavedResult
from ..report.verdict_list import pass_texts
from .markup import with_units

#: The maximum number of verdicts on the first screen.
MAX_FAILURES = 3


def failure_link(verdict: Verdict, saved: SavedResult, history: History) -> str:
    """Return the link to a failure. If only the end of the run decided it, that is to its worst period, if any."""
    if verdict.broken:
        return f"#e={verdict.broken[0].seq}"
    gaps = (gap for row in saved.rows if row.name == verdict.name for gap in row.gaps if gap.is_failure)
    periods = (gap.since for gap in gaps if gap.since < gap.until)  # the gaps of a count that is too low are its events
    began = began_to_last(history, (problem.service for problem in verdict.violations))
    times = [verdict.certain_at, *periods, verdict.at, began, *(problem.at or None for problem in verdict.violations)]
    earlier = (at for at in times if at is not None and at < history.end)
    return f"#t={next(earlier, history.end) / 1e6:.6f}"


def first_screen_html(saved: SavedResult, answer: Answer, history: History) -> str:
    """Return the last line, the failures, caveats and expected violations. The last line's headline is not repeated."""
    notable = [position for position, verdict in enumerate(saved.verdicts) if verdict.caveat or verdict.violates]
    blocks = [*answer.failures, *(block for block in _passes(saved) if block.position in notable)]
    paragraphs = []
    for block in blocks[:MAX_FAILURES]:
        verdict, (headline, *sentences) = saved.verdicts[block.position], block.texts
        link = "" if verdict.passed else failure_link(verdict, saved, history)
        title = f'<b class="bad">{verdict.state}</b> <b>{_linked(headline.removesuffix("."), link)}</b>.'
        is_stated = block is blocks[0] and headline in answer.last_line
        body = "".join(_linked(text) + (" " if text.endswith(".") else "<br>") for text in sentences)
        paragraphs.append(body if is_stated else f"{title} {body}")
    if len(blocks) > MAX_FAILURES:
        paragraphs.append(_linked(f"and {len(blocks) - MAX_FAILURES} more", "#details"))
    last_line = _linked(answer.last_line, opening_link(saved, answer, history))
    body = "".join(f'<p class="failure outcome scripts">{text}</p>\n' for text in paragraphs if text)
    return f'<p id="sentence" class="outcome">{last_line}</p>{body}' if answer.last_line else body


def opening_link(saved: SavedResult, answer: Answer, history: History) -> str:
    """Return the link to the main failure, or "" if the run passed."""
    return next((failure_link(saved.verdicts[block.position], saved, history) for block in answer.failures), "")


def verdicts_html(saved: SavedResult, answer: Answer, history: History) -> str:
    """List the verdicts. The built-in checks that passed are folded away, as they are without `--all`."""
    links = {broken.describe(v.name): f"#e={broken.seq}" for v in saved.verdicts for broken in v.broken}
    items, others = "", ""
    for block in sorted([*answer.failures, *_passes(saved)]):
        verdict, (headline, *sentences) = saved.verdicts[block.position], block.texts
        link = failure_link(verdict, saved, history) if verdict.state is FAIL else links.get(verdict.seen, "")
        details = [f"<code>{escape(f'{e.location} {e.text}'.strip())}</code>" for e in block.excerpts]
        details += [_linked(text, links.get(text, "")) for text in sentences]
        more = "".join(f'<div class="more">{text}</div>' for text in details)
        item = f'<li class="{verdict.state}"><b>{verdict.state}</b> {_linked(headline, link)}{more}</li>'
        if verdict.passed and verdict.always and not (verdict.line or verdict.caveat):
            others += item
        else:
            items += item
    folded = f'<details><summary>Other checks</summary><ul class="verdicts">{others}</ul></details>' if others else ""
    return f'<ul class="verdicts" aria-label="Verdicts">{items}</ul>{folded}'


def _passes(saved: SavedResult) -> Sequence[Explained]:
    passes = ((position, v) for position, v in enumerate(saved.verdicts) if v.passed or v.is_cut_short)
    return [Explained(position, tuple(pass_texts(verdict)), ()) for position, verdict in passes]


def _linked(text: str, link: str = "") -> str:
    text = with_units(with_short_digests(strip_error(text)))
    return f'<a href="{link}">{text}</a>' if link else text
