#!/usr/bin/env python3
"""Compare a simulated run with what a real SwarmKit cluster did in the same scenario.

    compare.py FACTS_DIR SCENARIO SIMULATED.jsonl [SIMULATED.jsonl ...] [--verbose]

FACTS_DIR/SCENARIO.json holds the facts of recorded real runs. It is made from the recordings SCENARIO-N.jsonl by
`compare.py RECORDINGS_DIR SCENARIO --facts > FACTS_DIR/SCENARIO.json`. If FACTS_DIR contains the recordings, they are
read instead. Each SIMULATED.jsonl is a run of swarmsim in the same format (`swarmsim run … --record FILE`). These facts
are extracted from both sides and compared (a *mark* records an operator's command or a fault, and starts a *phase*):

* how many tasks of a service reached each milestone (state -> desired state) after each mark;
* when the first and the last of them did, measured from that mark;
* which node states were written, with which message, and when;
* how evenly running tasks are spread over nodes at the end of each phase.

A fact holds if the simulated value is within the range of the real runs, widened by the tolerance. The script prints a
line for each fact that does not hold, then `SCENARIO: H of F facts hold`. It exits with 0 if all hold.
"""

import argparse
import collections
import glob
import json
import os
import sys

MILESTONES = {"PENDING", "ASSIGNED", "READY", "RUNNING", "COMPLETE", "SHUTDOWN", "FAILED", "REJECTED", "ORPHANED"}
PASSIVE = {"returned", "new-leader", "api-error", "end", "demoted", "promoted"}
# The tolerance in seconds for a phase's times, by the mark that started the phase. These times depend on the timing of
# a heartbeat or on a random election timeout, which a few recordings cannot bound.
SLACK = {"stop-node": 4.0, "start-node": 6.0, "demote": 8.0, "promote": 8.0, "stop-leader": 9.0}


def load(path):
    with open(path) as f:
        return [json.loads(line) for line in f if line.strip()]


def phases(events):
    """Split the run at every command or fault. Return a list of (kind of mark, time, events)."""
    result = [("start", 0.0, [])]
    leader = None
    for e in events:
        if e["ev"] == "start":
            leader = e.get("leader")
        if e["ev"] == "mark":
            if e["what"] in PASSIVE:
                if e["what"] == "end":
                    break
                continue
            kind = e["what"]
            if kind == "stop-node" and e.get("node") == leader:
                kind = "stop-leader"
            if result[-1][0] == kind and e["t"] - result[-1][1] < 0.3:  # simultaneous marks start a single phase
                continue
            result.append((kind, e["t"], []))
        else:
            result[-1][2].append(e)
    return result


def read_facts(events):
    """Return a dict from each fact's key to its value. The keys sort by phase."""
    facts = {}
    placed = {}
    for i, (mark, start, phase_events) in enumerate(phases(events)):
        steps = collections.defaultdict(dict)
        nodes = collections.defaultdict(list)
        for e in phase_events:
            offset = e["t"] - start
            if e["ev"] == "task":
                removed = e.get("action") == "REMOVE"
                if removed:
                    kind = "deleted"
                    placed.pop(e["id"], None)
                else:
                    if e["state"] == "RUNNING" and e["desired"] == "RUNNING":
                        placed[e["id"]] = (e["svc"], e["node"])
                    else:
                        placed.pop(e["id"], None)
                    if e["state"] not in MILESTONES:
                        continue
                    kind = f"{e['state']}->{e['desired']}"
                steps[(e["svc"], kind)].setdefault(e["id"], offset)
            elif e["ev"] == "node" and e.get("action") != "CREATE":
                nodes[(e["node"][0], e["state"], e.get("msg", ""))].append(offset)
        phase = f"{i:02d} {mark}"
        for (svc, kind), offsets in steps.items():
            facts[(phase, svc, kind, "tasks")] = len(offsets)
            facts[(phase, svc, kind, "first s")] = min(offsets.values())
            facts[(phase, svc, kind, "last s")] = max(offsets.values())
        for (role, state, msg), times in nodes.items():
            if not msg and state == "READY":
                facts[(phase, f"node {role}", state, "writes")] = len(times)
            else:
                facts[(phase, f"node {role}", f"{state} {msg}".strip(), "writes")] = len(times)
                facts[(phase, f"node {role}", f"{state} {msg}".strip(), "first s")] = min(times)
        for svc in sorted({s for s, _ in placed.values()}):
            per_node = collections.Counter(n for s, n in placed.values() if s == svc)
            facts[(phase, svc, "running at the end", "tasks")] = sum(per_node.values())
            facts[(phase, svc, "running at the end", "most on a node")] = max(per_node.values())
            facts[(phase, svc, "running at the end", "nodes used")] = len(per_node)
    return facts


def slack(key, high):
    mark = key[0].split(" ", 1)[1]
    if key[3] in ("first s", "last s"):
        return max(0.2, 0.15 * high, SLACK.get(mark, 0.0))
    return 0


def compare(real, sim_runs, verbose=False):
    """Return (facts that hold, all facts, a line for each miss). `real` has the facts of each real run."""
    sim_facts = [read_facts(run) for run in sim_runs]
    held = total = 0
    rows = []
    for key in sorted(set().union(*real, *sim_facts)):
        values = [r.get(key) for r in real]
        seen = [v for v in values if v is not None]
        for n, facts in enumerate(sim_facts):
            value = facts.get(key)
            if key[3] in ("first s", "last s") and (not seen or value is None):
                continue  # the fact about the count already reports that one side lacks this event
            total += 1
            ok, expected = judge(key, values, seen, value)
            held += ok
            if verbose or not ok:
                actual = "nothing" if value is None else format(value, ".4g")
                status = "ok  " if ok else "MISS"
                rows.append(f"{status} run {n + 1}  {' | '.join(key)}: real {expected}, simulated {actual}")
    return held, total, rows


def judge(key, values, seen, value):
    if not seen:
        return value is None, "nothing"
    if value is None:
        return None in values, f"{min(seen):g}..{max(seen):g}"
    low = 0 if None in values else min(seen)
    tolerance = slack(key, max(seen))
    expected = f"{low:.4g}..{max(seen):.4g}" + (f" (+-{tolerance:.2g})" if tolerance else "")
    return low - tolerance <= value <= max(seen) + tolerance, expected


def real_facts(folder, scenario):
    """Return the facts of each real run, from the recordings if they exist and otherwise from the facts file."""
    paths = sorted(glob.glob(os.path.join(folder, f"{scenario}-*.jsonl")))
    if paths:
        return [read_facts(load(p)) for p in paths]
    path = os.path.join(folder, f"{scenario}.json")
    if not os.path.exists(path):
        sys.exit(f"no recording of {scenario} in {folder}, and no facts of one")
    with open(path) as f:
        table = json.load(f)
    runs = max(len(values) for _, values in table)
    return [{tuple(key): values[n] for key, values in table if values[n] is not None} for n in range(runs)]


def written(real):
    """Format the facts as JSON, one per line, with times rounded to milliseconds."""
    rows = []
    for key in sorted(set().union(*real)):
        values = [round(r[key], 3) if key in r else None for r in real]
        rows.append(json.dumps([list(key), values], ensure_ascii=False))
    return "[\n" + ",\n".join(rows) + "\n]"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("facts_dir")
    parser.add_argument("scenario")
    parser.add_argument("simulated", nargs="*")
    parser.add_argument("--verbose", action="store_true")
    parser.add_argument("--facts", action="store_true", help="print the real runs' facts as JSON and stop")
    options = parser.parse_args()
    real = real_facts(options.facts_dir, options.scenario)
    if options.facts:
        print(written(real))
        return
    held, total, rows = compare(real, [load(p) for p in options.simulated], options.verbose)
    print(*rows, sep="\n")
    print(f"{options.scenario}: {held} of {total} facts hold")
    sys.exit(0 if total and held == total else 1)


if __name__ == "__main__":
    main()
