"""The page of a run: one HTML file to click through, without a network and without a build.

    page(result)              the page of a run, as text; a notebook shows it as it is
    page_of_trace(trace, …)   the same of a saved trace, with the verdicts that it records

`data` writes down what `swarmsim.history` knows of the run: every value over time as it is there, so that the browser
only looks up what was so at a moment and derives nothing again. `report.sentences` has the words for each event,
`html` puts the parts together. The browser's part is in `static/`: plain modules, joined when the page is written.

    model.js    the data, read back: values over time, the state at a moment, causes
    docker.js   docker's tables at a moment, as `swarmsim.report.tables` has them
    lanes.js    the lanes: faults and steps, managers, nodes, services
    state.js    the panels beside them: managers and their logs, failure detectors, tasks, one task's pipeline
    main.js     cursor, playing, keys, search

Texts of users stay text: the browser's code makes elements and sets their text, and the page allows no other code.
"""

from __future__ import annotations

from .html import Page, page, page_of_trace

__all__ = ["Page", "page", "page_of_trace"]
