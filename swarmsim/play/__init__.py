"""A live simulation in the browser: `swarmsim play` (docs/viewer.md#play).

The page (`web/`) sends JSON requests and draws the answers. Nothing here but `server` does I/O or uses threads, so the
same session also runs in a web worker.

    viewer     requests and answers, for a simulation that something else drives; read this first
    session    adds advancing, rewinding, branches and saving
    forms      the fields of each verb's form, and reading what was typed into them
    server     the transport on this machine: HTTP on the loopback address
"""
