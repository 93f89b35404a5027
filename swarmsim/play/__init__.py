"""A live simulation in the browser: `swarmsim play` (docs/viewer.md#play).

The page (`web/`) sends JSON requests and draws the answers. A session uses no sockets and no threads, so it
also runs in a web worker.

    viewer     requests and answers, for a simulation that something else drives; read this first
    session    adds advancing, rewinding, branches and saving
    forms      the fields of each verb's form, and reading what was typed into them
    server     the transport on this machine: HTTP on the loopback address

`swarmsim learn` (docs/lessons.md) and `swarmsim site` (docs/lessons.md#a-static-site) build on that.
Their browser code is in `static/`.

    lessons    reads lesson files; `conditions` decides their facts and goals
    classroom  a session that opens lessons, checks challenges and offers a playground
    pasted     reads a scenario from a link, and refuses anything but data
    site       builds the static site; `in_browser` is the transport in its web worker
"""
