"""The viewer's page: a report in one HTML file, or the page of a live simulation (docs/viewer.md).

    page(result, …)           the page of a run, as text; a notebook shows it as it is
    page_of_trace(trace, …)   the same for a saved trace, with the verdicts that it records
    html.live_page()          the page that gets its data from a session (`swarmsim.play`)

`data` writes down what `swarmsim.history` knows of a run, and `updates` does so piece by piece for a live one.
`recording` adds the messages, timers and Raft states that the trace leaves out. The browser only looks up what was true
at a moment. `report.sentences` has the words for each event, and `html` puts the parts together.

The browser's code is in `static/`: plain modules, joined into one scope when the page is written.

    model.js, recording.js   the data, read back
    page.js                  the cursor, playing and the keys; read this first. main.js starts it for a report
    picture.js, view_*.js    the four views; ring.js draws nodes and messages for two of them
    inspector.js             the side panel
    lanes.js                 the time axis
    details.js               causes, timeline, search and comparison; docker.js and state.js have its tables
    live.js, actions.js      the live page: requests, menus and forms; shortcuts.js has its keys
    dom.js                   builds and updates elements

Users' text stays text: the code creates elements and sets their text, and the page allows no other code.
"""

from __future__ import annotations

from .html import Page, page, page_of_trace

__all__ = ["Page", "page", "page_of_trace"]
