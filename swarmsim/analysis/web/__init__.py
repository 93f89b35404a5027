"""Builds the viewer: a report in one HTML file, or the page of a live simulation (docs/viewer.md).

    page(result, …)           the page of a run, as a string that a notebook can display
    page_of_trace(trace, …)   the page of a saved trace, with the verdicts that it records
    html.live_page()          the page that gets its data from a session (`swarmsim.tools.play`)

Read `html` first: it assembles the page. `data` converts a run's `History` to JSON, and `updates` does so incrementally
for a live run. `recording` adds the messages, timers and Raft states that the trace leaves out, and `report.sentences`
has the text for each event. The browser only looks up the state at a given time. `verdicts` lays out the printed
report's verdicts, and `uptime` draws the strips of a long run.

The browser's code is in `static/`. It consists of plain modules, which are joined into one scope when the page is
built.

    model.js, recording.js   decode the data
    page.js                  the time cursor, playback and keys; read this first. main.js starts it for a report
    picture.js, view_*.js    the four views; ring.js draws nodes and messages for two of them
    inspector.js             the side panel
    lanes.js                 the time axis
    details.js               causes, timeline, search and comparison; docker.js and state.js have its tables
    live.js, actions.js      the live page: requests, menus and forms; shortcuts.js has its keys
    dom.js                   builds and updates elements

Users' text is never parsed as markup: the code creates elements and sets their text, and the page allows no other code.

The page follows the system's settings for dark mode and reduced motion. Installing swarmsim needs no Node.

The cluster view lists the services that are down or have lost replicas first. With more than three services, each card
shows only serving and desired replicas. A message that is too fast to follow appears as a fading arrow.

In a long run's strips, a mark's height is logarithmic up to one day, and Tab visits the marks from the longest to the
shortest. A strip has at most 150 marks. With more outages, it keeps the longest in each part of the run, and counts the
others. The lanes below the cluster show every outage of a service, and also when it was degraded.
"""

from .html import Page, page, page_of_trace

__all__ = ["Page", "page", "page_of_trace"]
