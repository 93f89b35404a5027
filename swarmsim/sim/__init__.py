"""The simulated world, the only place for SimPy's mechanics. It knows no protocol.

`driver` runs each machine as a SimPy process, with its timers and calls; read it first. `host` starts and crashes them.
`network` and `links` carry messages, `peers` restores the connections between managers, `disk` keeps what was synced,
`engine` runs containers, and `rng` gives named streams.

Where does time pass? On a link (latency 200 us to 1 ms a packet by default), in an fsync (1 to 3 ms, fitted to the
recordings of a real cluster, where a proposal takes 5 to 7 ms), in a pull, a start and a stop (x-sim), in timers.
"""
