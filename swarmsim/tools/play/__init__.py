"""Shows a live simulation in the browser: `swarmsim play` (docs/viewer.md#play).

The page (`analysis/web/`) sends JSON requests and draws the answers. A session uses no sockets and no threads, so it
also runs in a web worker.

    viewer     answers requests about a simulation that other code advances. Read this first.
    session    adds advancing, rewinding, branches and saving
    playground adds opening files, changing the nodes, sharing, and saving a test
    pasted     reads a scenario from the page, and rejects anything but plain data; `own_stack` reads a stack file
    links      replaces the values of a link's variables
    nodes      the form for the nodes
    saved_test writes a run as a regression test; `scenario.portable` leaves out its secrets
    saved_raft names the servers of such a test by their roles
    forms      describes the form for each action, and parses the input
    server     the local transport: HTTP on the loopback address; `runs` gives each tab its own session

`swarmsim learn` (docs/lessons.md) and `swarmsim site` (docs/lessons.md#a-static-site) build on these modules. Their
browser code is in `static/`.

    lessons    reads lesson files; `conditions` evaluates their facts and goals, and `terminal` their commands
    classroom  a playground that also opens lessons and checks challenges
    site       builds the static site; `in_browser` is the transport in its web worker

To add a request, subclass `Session` with a method `op_NAME`. To add a panel or a transport, pass an `Extension` that
calls `openLive(transport)` to `web.html.live_page`. A new view is a module like `view_gossip.js`, listed in
`picture.js` and `html.py`. To show a simulation whose clock you drive yourself, use `play.viewer.Viewer` with
`play.server.routes`.
"""
