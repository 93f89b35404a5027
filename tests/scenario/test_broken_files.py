"""Each mistake in a file gives one line, `FILE:LINE: problem; advice`, with exit code 2 and no traceback.

See docs/running.md#errors. Each case is named after the rule that the file breaks.
"""

import os
import re
import stat
from pathlib import Path

import pytest

from swarmsim.cli.app import main

HEAD = """\
cluster: {managers: 3, workers: 3}
services:
  web: {image: nginx, deploy: {replicas: 6}}
"""

# rule -> (text after HEAD, starting on line 4; expected line number; part of the message)
AFTER_HEAD: dict[str, tuple[str, int, str]] = {
    "only a manager has a log on its disk": (
        "timeline:\n  - {at: 10s, disk: 2 of workers, is: stalled}\n",
        5,
        "`disk`: `w1` is a worker, and only a manager writes a log to its disk; write disk: m3",
    ),
    "a space is missing after the colon": (
        "timeline:\n  - {at:10s, crash: w1}\n",
        5,
        "unknown key `at:10s` in `crash`; a space is missing after the colon",
    ),
    "several are a list": (
        "timeline:\n  - {at: 10s, crash: m1, m2}\n",
        5,
        "unknown key `m2` in `crash`; write multiple values as a list: [m1, m2]",
    ),
    "at least six is written 6..": (
        "expect:\n  - {service: web, running: >=6}\n",
        5,
        "invalid YAML at `>=6`; at least six is written 6..",
    ),
    # typos
    "three are a list, too": ("timeline:\n  - {at: 10s, crash: m1, m2, m3}\n", 5, "[m1, m2, m3]"),
    "a verb without its space": ("timeline:\n  - {at: 10s, crash:w1}\n", 5, "a space is missing after the colon"),
    "at most six is written ..6": (
        "expect:\n  - {service: web, running: <=6}\n",
        5,
        "`<=6` is not a valid count; at most six is written ..6",
    ),
    "not the leader is no tag": ("timeline:\n  - {at: 5s, crash: !leader}\n", 5, "write followers"),
    "only true and false are booleans": (
        "timeline:\n  - {at: 5s, update: web, force: yes}\n",
        5,
        "`yes` is not a boolean; write true or false",
    ),
    # disks
    "what of a manager is corrupted": (
        "timeline:\n  - {at: 5s, corrupt: m2, what: disk}\n",
        5,
        "`what`: `disk` is not a valid value; write log, snapshot or key",
    ),
    "what of a node is wiped": ("timeline:\n  - {at: 5s, wipe: m2, what: log}\n", 5, "write raft or swarm"),
    "a disk that is wiped is wiped at once": (
        "timeline:\n  - {at: 5s, wipe: m2, for: 10s}\n",
        5,
        "unknown key `for` in `wipe`",
    ),
    "only a loss of power tears a record": (
        "timeline:\n  - {at: 5s, crash: m2, how: process, torn: true}\n",
        5,
        "`torn` requires a power loss: with how: process the disk stays intact; remove it",
    ),
    "torn or not torn": ("timeline:\n  - {at: 5s, crash: m2, torn: half}\n", 5, "`half` is not a boolean"),
    "a host that is there joins again only when it was wiped": (
        "timeline:\n  - {at: 5s, wipe: m2, what: raft}\n  - {at: 9s, join: m2}\n",
        6,
        "`join`: the cluster already has a node `m2`",
    ),
    "a swarm has one cluster object": (
        "timeline:\n  - {at: 5s, update_swarm: prod, snapshot_interval: 5}\n",
        5,
        "a swarm's only cluster object is called `default`, not `prod`; write `default` instead",
    ),
    "an update of the swarm changes something": (
        "timeline:\n  - {at: 5s, update_swarm: default}\n",
        5,
        "`update_swarm` changes nothing; write one of task_history_limit, snapshot_interval",
    ),
    "a snapshot interval is a number of entries": (
        "timeline:\n  - {at: 5s, update_swarm: default, snapshot_interval: 5s}\n",
        5,
        "`5s` is not an integer; write one such as 100",
    ),
    # keys and verbs
    "did you mean a key": ("expect:\n  - {service: web, running: 6, withn: 5s}\n", 5, "did you mean `within`?"),
    "did you mean a verb": ("timeline:\n  - {at: 5s, crahs: w1}\n", 5, "did you mean `crash`?"),
    "did you mean a key at the top": ("timelin: []\n", 4, "did you mean `timeline`?"),
    "an unknown key at the top": ("foo: 1\n", 4, "unknown key `foo` in the scenario. `swarmsim docs"),
    "an unknown verb": ("timeline:\n  - {at: 5s, combust: w1}\n", 5, "unknown verb `combust`. `swarmsim list"),
    "two verbs": (
        "timeline:\n  - {at: 5s, crash: w1, drain: w2}\n",
        5,
        "an entry can have only one verb, so split it in two",
    ),
    "no verb": ("timeline:\n  - {at: 5s}\n", 5, "an entry needs a verb"),
    "no moment": ("timeline:\n  - {crash: w1}\n", 5, "`at` is missing in `crash`; write at: 10s"),
    "a key of another verb": ("timeline:\n  - {at: 5s, kill: web, for: 5s}\n", 5, "unknown key `for` in `kill`"),
    "an entry that is not a mapping": ("timeline:\n  - crash w1\n", 5, "an entry must be a mapping, not `crash w1`"),
    "a timeline that is not a list": ("timeline: {at: 5s, crash: w1}\n", 4, "`timeline` must be a list, not a mapping"),
    "a missing setting": ("timeline:\n  - {at: 5s, delay: w1}\n", 5, "`by` is missing in `delay`; write by: 200ms"),
    "a Compose key beside a disk that is full": (
        "networks: {back: {drver: overlay}}\ntimeline:\n  - {at: 5s, disk: m1, is: full}\n",
        4,
        "networks.back Additional property drver is not allowed; did you mean driver?",
    ),
    "a missing share": ("timeline:\n  - {at: 5s, loss: w1}\n", 5, "`share` is missing in `loss`"),
    "a missing number of replicas": ("timeline:\n  - {at: 5s, scale: web}\n", 5, "`replicas` is missing in `scale`"),
    # reserved words
    "an event that is misspelt": (
        "timeline:\n  - {when: {event: TaskPlacd}, crash: w1}\n",
        5,
        "unknown event `TaskPlacd`; did you mean `TaskPlaced`?",
    ),
    "a field that an event lacks": (
        "timeline:\n  - {when: {event: VoteGranted, service: web}, crash: w1}\n",
        5,
        "`VoteGranted` has no field `service`; its fields are node, term, candidate",
    ),
    "a node of no event": (
        "timeline:\n  - {at: 1s, crash: node of event}\n",
        5,
        "`node of event` needs an event; add when: {event: TaskPlaced} to this entry",
    ),
    "a condition that is not a mapping": ("timeline:\n  - {when: steady, crash: w1}\n", 5, "`when` must be a mapping"),
    "a condition with a time": (
        "timeline:\n  - {when: {service: web, running: 6, within: 5s, after: 0s}, crash: w1}\n",
        5,
        "`within` is not allowed in `when`; add wait: 1s to the entry",
    ),
    "a condition that counts": (
        "timeline:\n  - {when: {leader_changes: 1}, crash: w1}\n",
        5,
        "is not a state, so `when` cannot wait for",
    ),
    "a wait for nothing": (
        "timeline:\n  - {at: 5s, wait: 1s, crash: w1}\n",
        5,
        "`wait` requires `when`",
    ),
    "a state of tasks that there is not": (
        "expect:\n  - {service: web, tasks: 6, state: happy}\n",
        5,
        "`happy` is not a valid state of a task; write new, pending",
    ),
    "tasks in no state": ("expect:\n  - {service: web, tasks: 6}\n", 5, "`tasks` requires `state`"),
    "a state of an update that there is not": (
        "expect:\n  - {service: web, update: done}\n",
        5,
        "`done` is not a valid state of an update; write none, updating",
    ),
    "a clock that is right": (
        "timeline:\n  - {at: 5s, clock: w1}\n",
        5,
        "a clock must be either ahead or behind; write ahead",
    ),
    "a stack file that is not there": (
        "timeline:\n  - {at: 5s, deploy: shop.yml}\n",
        5,
        "`deploy`: shop.yml: no such file; the path of a stack file is relative to this file",
    ),
    "a deploy without a file": (
        "timeline:\n  - {at: 5s, deploy: }\n",
        5,
        "`deploy`: the value is missing; write shop.yml",
    ),
    "another way to resolve images": (
        "timeline:\n  - {at: 5s, deploy: shop.yml, resolve_image: sometimes}\n",
        5,
        "`resolve_image`: Invalid option sometimes for flag --resolve-image; write always, changed, never",
    ),
    "variables of a deploy that are a list": (
        "timeline:\n  - {at: 5s, deploy: shop.yml, env: [TAG=2]}\n",
        5,
        "`env`: variables must be a mapping of strings; write env: {TAG: '1.28'}",
    ),
    "a stack that nobody deploys": (
        "timeline:\n  - {at: 5s, remove_stack: shop}\n",
        5,
        "`remove_stack`: unknown stack `shop`; the file has no stack",
    ),
    "a node that leaves via another": (
        "timeline:\n  - {at: 5s, leave: w1, via: m1}\n",
        5,
        "`leave` runs on the node itself, not through a manager; remove `via`",
    ),
    "a node that leaves and is not there": ("timeline:\n  - {at: 5s, leave: w9}\n", 5, "`leave`: unknown node `w9`"),
    "labels of no kind": (
        "timeline:\n  - {at: 5s, label: w1, labels: zone}\n",
        5,
        "labels must be a mapping; write labels",
    ),
    "joining under a name that is taken": (
        "timeline:\n  - {at: 5s, join: w1}\n",
        5,
        "the cluster already has a node `w1`",
    ),
    "joining as nothing that there is": (
        "timeline:\n  - {at: 5s, join: w9, as: witness}\n",
        5,
        "`witness` is not a valid value",
    ),
    "sometime is not yet": (
        "expect:\n  - {service: web, running: 6, sometime: true}\n",
        5,
        "`sometime` is reserved but not supported yet",
    ),
    "a rule that there is not": ("without: [orphanin]\n", 4, "did you mean `orphaning`?"),
    "a minority of a label that no node has": (
        "timeline:\n  - {at: 5s, crash: minority of zone=a}\n",
        5,
        "`crash`: no node has the label `zone=a`",
    ),
    "a share of nobody": ("timeline:\n  - {at: 5s, crash: 0% of workers}\n", 5, "`0%` is not a valid count"),
    "a repetition without its time": (
        "timeline:\n  - {at: 5s, drain: w1, times: 3}\n",
        5,
        "`times` requires `every`, the interval between starts; write every: 10s",
    ),
    "a repetition without end": (
        "timeline:\n  - {at: 5s, drain: w1, every: 3s}\n",
        5,
        "`every` requires `times`, the total number of repetitions; write times: 5",
    ),
    "a repetition of once": (
        "timeline:\n  - {at: 5s, drain: w1, every: 3s, times: 1}\n",
        5,
        "an integer from 2 to",
    ),
    "a repetition at once": (
        "timeline:\n  - {at: 5s, drain: w1, every: 0s, times: 2}\n",
        5,
        "`every`: `0s` is not a valid interval",
    ),
    "turns without end": (
        "timeline:\n  - {at: 5s, crash: workers, parallel: 1}\n",
        5,
        "the first batch of `crash` never ends; write for: 30s, or every: 1m",
    ),
    "turns of nodes that only the run knows": (
        "timeline:\n  - {at: 5s, crash: 2 of workers, for: 5s, parallel: 1}\n",
        5,
        "`parallel` needs nodes that do not depend on the run",
    ),
    "turns of a service": (
        "timeline:\n  - {at: 5s, scale: web, replicas: 2, parallel: 1}\n",
        5,
        "`parallel` handles nodes in batches, but `scale` does not target nodes",
    ),
    # durations and times
    "a duration without unit": ("duration: 60\n", 4, "`duration`"),
    "not even zero goes without unit": ("timeline:\n  - {at: 0, crash: w1}\n", 5, "`at`: `0` is not a valid time"),
    "a negative time": ("timeline:\n  - {at: -5s, crash: w1}\n", 5, "`at`: "),
    "a range backwards": ("timeline:\n  - {at: 5s..1s, crash: w1}\n", 5, "`at`: "),
    "a for without unit": ("timeline:\n  - {at: 5s, crash: w1, for: 30}\n", 5, "`for`: "),
    "an unknown unit": ("timeline:\n  - {at: 5ticks, crash: w1}\n", 5, "`at`: "),
    "a run longer than ten years": ("duration: 4000d\n", 4, "at most ten years"),
    "a run of no time": ("duration: 0s\n", 4, "more than 0s"),
    "an unknown anchor": ("timeline:\n  - {at: crash + 5s, drain: w1}\n", 5, "no timeline entry is called"),
    "did you mean an anchor": ("timeline:\n  - {at: stedy, drain: w1}\n", 5, "did you mean `steady`?"),
    "an anchor that occurs twice": (
        "timeline:\n  - {at: 1s, crash: w1}\n  - {at: 2s, crash: w2}\n  - {at: crash, drain: w3}\n",
        7,
        "`crash` occurs 2 times; give the entry that you mean a `name:`",
    ),
    "anchors in a circle": (
        "timeline:\n  - {at: drain, crash: w1}\n  - {at: crash, drain: w2}\n",
        5,
        "circular anchors: crash waits for drain waits for crash",
    ),
    "an entry that waits for itself": ("timeline:\n  - {at: crash + 1s, crash: w1}\n", 5, "circular anchors"),
    "the end of what has none": (
        "timeline:\n  - {at: 1s, crash: w1}\n  - {at: crash.end, drain: w2}\n",
        6,
        "has no end because it lasts until the end of the run; give it a `for:`",
    ),
    "a kill has no end": (
        "timeline:\n  - {at: 1s, kill: web.1}\n  - {at: kill.end, drain: w2}\n",
        6,
        "it is instantaneous",
    ),
    "a moment after the end": (
        "duration: 60s\ntimeline:\n  - {at: 70s, crash: w1}\n",
        6,
        "`at`: `70s` is after the end of the run; duration is 60s",
    ),
    "an anchored moment after the end": (
        "duration: 60s\ntimeline:\n  - {at: 50s, crash: w1, for: 5s}\n  - {at: crash.end + 10s, drain: w2}\n",
        7,
        "is after the end of the run",
    ),
    "a range where one moment is meant": (
        "expect:\n  - {service: web, running: 6, within: 5s, after: 1s..3s}\n",
        5,
        "a single time is required",
    ),
    # selectors
    "an unknown node": ("timeline:\n  - {at: 5s, crash: w9}\n", 5, "unknown node `w9`; the cluster has m1, m2, m3, w1"),
    "a misspelt group": ("timeline:\n  - {at: 5s, crash: worker}\n", 5, "did you mean `workers`?"),
    "a range of nodes backwards": ("timeline:\n  - {at: 5s, crash: w3..w1}\n", 5, "in descending order; write w1..w3"),
    "more than there are": ("timeline:\n  - {at: 5s, crash: 4 of workers}\n", 5, "`4 of workers` can never match"),
    "a count that is a word": ("timeline:\n  - {at: 5s, crash: two of workers}\n", 5, "`two` is not a valid count"),
    "a group that is none": ("timeline:\n  - {at: 5s, crash: one of servers}\n", 5, "`servers` is not a group"),
    "a label that no node has": ("timeline:\n  - {at: 5s, crash: zone=a}\n", 5, "no node has the label `zone=a`"),
    "several in one text": (
        'timeline:\n  - {at: 5s, crash: "w1, w2"}\n',
        5,
        "multiple nodes must be a list; write [w1, w2]",
    ),
    "an empty list of nodes": (
        "timeline:\n  - {at: 5s, crash: []}\n",
        5,
        "the list of nodes is empty; name at least one node",
    ),
    "an unknown service": ("timeline:\n  - {at: 5s, scale: wbe, replicas: 3}\n", 5, "did you mean `web`?"),
    "an unknown task's service": ("timeline:\n  - {at: 5s, kill: db.1}\n", 5, "unknown service `db`"),
    "slot zero": ("timeline:\n  - {at: 5s, kill: web.0}\n", 5, "slot numbers start at 1"),
    "a node where a task is meant": ("timeline:\n  - {at: 5s, kill: w1}\n", 5, "`w1` is a node, not a task"),
    "a service where a task is meant": ("timeline:\n  - {at: 5s, crash: node running web}\n", 5, "node running web.1"),
    "the target of nobody": ("timeline:\n  - {at: 5s, drain: foo.target}\n", 5, "called `foo`"),
    "the target of a step on a service": (
        "timeline:\n  - {at: 5s, scale: web, replicas: 3}\n  - {at: 6s, drain: scale.target}\n",
        6,
        "`scale` does not target nodes",
    ),
    "via a worker": ("timeline:\n  - {at: 5s, drain: w1, via: w2}\n", 5, "`w2` is a worker"),
    "via nobody": ("timeline:\n  - {at: 5s, drain: w1, via: m7}\n", 5, "unknown manager `m7`"),
    # values
    "a share without percent": ("timeline:\n  - {at: 5s, loss: w1, share: 30}\n", 5, "such as 30%"),
    "a share above all": ("timeline:\n  - {at: 5s, loss: w1, share: 130%}\n", 5, "0% to 100%"),
    "a way to crash that there is not": (
        "timeline:\n  - {at: 5s, crash: w1, how: softly}\n",
        5,
        "`softly` is not a valid value; write power, process or engine",
    ),
    "replicas that are no number": ("timeline:\n  - {at: 5s, scale: web, replicas: many}\n", 5, "an integer"),
    "negative replicas": ("timeline:\n  - {at: 5s, scale: web, replicas: -1}\n", 5, "an integer"),
    "an update that changes nothing": ("timeline:\n  - {at: 5s, update: web}\n", 5, "`update` changes nothing"),
    "a name that is a word of the language": (
        "timeline:\n  - {at: 5s, crash: w1, name: steady}\n",
        5,
        "`steady` is a reserved word",
    ),
    "a name that is a verb": ("timeline:\n  - {at: 5s, crash: w1, name: drain}\n", 5, "is a reserved word"),
    "two entries of one name": (
        "timeline:\n  - {at: 1s, crash: w1, name: a}\n  - {at: 2s, crash: w2, name: a}\n",
        6,
        "two entries are called `a`",
    ),
    "a list after create, with an image": ("timeline:\n  - {at: 1s, create: [a], image: x}\n", 5, "`image`"),
    "a mapping after create, with an image": ("timeline:\n  - {at: 1s, create: {a: b}, image: x}\n", 5, "`image`"),
    "a service created twice": (
        "timeline:\n  - {at: 1s, create: web}\n  - {at: 2s, create: web}\n",
        6,
        "to create it again, `remove` it first",
    ),
    "a seed that is not a valid number": ("seed: abc\n", 4, "`seed`: `abc` is not a valid seed"),
    "a seed below zero": ("seed: -1\n", 4, "is not a valid seed; expected an integer from 0 to 2^63-1"),
    "a name that is a list": ("name: [a]\n", 4, "`name`: a list is not a valid name"),
    # expectations
    "no subject": ("expect:\n  - {running: 6}\n", 5, "an expectation needs a subject"),
    "two subjects": (
        "expect:\n  - {service: web, node: w1, running: 6}\n",
        5,
        "an expectation can have only one subject",
    ),
    "a misspelt subject": ("expect:\n  - {servic: web, running: 6}\n", 5, "did you mean `service`?"),
    "no property": ("expect:\n  - {service: web}\n", 5, "`service` needs a property; write one of running"),
    "two properties": ("expect:\n  - {service: web, running: 6, pending: 0}\n", 5, "write two expectations"),
    "within needs after": ("expect:\n  - {service: web, running: 6, within: 5s}\n", 5, "`within` needs `after`"),
    "after needs within": ("expect:\n  - {service: web, running: 6, after: 5s}\n", 5, "`after` needs `within`"),
    "within and until": (
        "expect:\n  - {service: web, running: 6, within: 5s, after: 0s, until: 9s}\n",
        5,
        "cannot be combined with",
    ),
    "a counter has no within": (
        "expect:\n  - {service: web, started: 6, within: 5s, after: 0s}\n",
        5,
        "`started` is a counter",
    ),
    "until before from": ("expect:\n  - {leader: any, from: 9s, until: 5s}\n", 5, "must be earlier than"),
    "an unknown state": ("expect:\n  - {node: w1, state: dead}\n", 5, "write ready, down, unknown or disconnected"),
    "a node that the world must find": (
        "expect:\n  - {node: one of workers, state: down}\n",
        5,
        "`expect` accepts only",
    ),
    "error without pending": (
        "expect:\n  - {service: web, running: 0, error: no node}\n",
        5,
        "`error` requires `pending`",
    ),
    "a convergence that is not a valid duration": ("expect:\n  - {convergence: soon}\n", 5, "or waived"),
    "a check that there is not": ("expect:\n  - {violates: gravity}\n", 5, "unknown check `gravity`"),
    "expectations that are no list": ("expect: {leader_changes: 0}\n", 4, "`expect` must be a list"),
    "counts backwards": ("expect:\n  - {service: web, running: 12..6}\n", 5, "in descending order; write 6..12"),
    "half a replica": ("expect:\n  - {service: web, running: 1.5}\n", 5, "`1.5` is not a valid count"),
}

# rule -> (the whole file; expected line number, or 0 for none; part of the message)
WHOLE_FILES: dict[str, tuple[str, int, str]] = {
    "no cluster": ("timeline: []\n", 1, "`cluster` is missing; write cluster: {managers: 3, workers: 3}"),
    "a misspelt cluster": ("clutser: {managers: 3}\n", 1, "did you mean `cluster`?"),
    "a cluster that is not a mapping": ("cluster: 3\n", 1, "`cluster` must be a mapping, not `3`"),
    "a cluster of nothing": ("cluster:\n", 1, "`cluster` must be a mapping, not nothing"),
    "no managers": ("cluster: {workers: 3}\n", 1, "`managers` is missing in `cluster`; write managers: 3"),
    "zero managers": ("cluster: {managers: 0}\n", 1, "the allowed range is 1 to 99"),
    "a hundred managers": ("cluster: {managers: 100}\n", 1, "the allowed range is 1 to 99"),
    "too many workers": ("cluster: {managers: 1, workers: 100000}\n", 1, "the allowed range is 0 to 20 000"),
    "a node name that is a word": ("cluster: {managers: [leader]}\n", 1, "`leader` is a reserved word"),
    "a node name that is none": ("cluster: {managers: [a b]}\n", 1, "`a b` is not a valid hostname"),
    "two nodes of one name": ("cluster: {managers: [a, a]}\n", 1, "two nodes are called `a`"),
    "an unknown key in cluster": ("cluster: {managers: 1, wrkers: 2}\n", 1, "did you mean `workers`?"),
    "a node that differs but is not there": (
        "cluster:\n  managers: 1\n  nodes:\n    w1: {cpus: 2}\n",
        4,
        "unknown node `w1`; the cluster has m1",
    ),
    "a node that lacks a path but is not there": (
        "cluster: {managers: 1}\nservices:\n  web:\n    image: i\n    x-sim: {missing: {m1: /srv, w9: /srv}}\n",
        5,
        "`missing`: unknown node `w9`; the cluster has m1",
    ),
    "an unknown key of a node": ("cluster:\n  managers: 1\n  defaults: {cpu: 2}\n", 3, "did you mean `cpus`?"),
    "memory without unit": ("cluster:\n  managers: 1\n  defaults: {memory: 8}\n", 3, "has no unit; write 8GiB"),
    "no cpus": ("cluster:\n  managers: 1\n  defaults: {cpus: 0}\n", 3, "is not a valid number of CPUs"),
    "labels that are a list": ("cluster:\n  managers: 1\n  defaults: {labels: [a]}\n", 3, "labels must be a mapping"),
    "a platform without its second half": (
        "cluster:\n  managers: 1\n  nodes: {m1: {platform: linux}}\n",
        3,
        "`linux` is not a valid platform; write linux/aarch64 or windows/x86_64",
    ),
    "a generic resource without a value": (
        "cluster:\n  managers: 1\n  defaults: {generic_resources: [gpu]}\n",
        3,
        "write [gpu=2] or [gpu=a, gpu=b]",
    ),
    "a generic resource that is a number and a name": (
        "cluster:\n  managers: 1\n  defaults: {generic_resources: [gpu=2, gpu=a]}\n",
        3,
        "write [gpu=2] or [gpu=a, gpu=b]",
    ),
    "an unknown network": ("cluster: {managers: 1, network: moon}\n", 1, "write lan, wan or {latency"),
    "an unknown availability": ("cluster:\n  managers: 1\n  nodes: {m1: {availability: off}}\n", 3, "active, pause"),
    "an election of no ticks": ("cluster:\n  managers: 1\n  swarm: {election_tick: 0}\n", 3, "an integer from 2"),
    "a list of scenarios": ("- cluster: {managers: 1}\n", 0, "mapping"),
    "a text": ("hello\n", 0, "mapping"),
    "an empty file": ("", 0, ""),
    "nothing but comments": ("# Question: why?\n", 0, ""),
    "a duplicate key": ("cluster: {managers: 1}\ncluster: {managers: 3}\n", 2, "cluster"),
    "no YAML": ("cluster: {managers: 1\nduration: 5s\n", -1, ""),
    "a tab": ("cluster:\n\tmanagers: 1\n", 2, ""),
    "an unknown alias": ("cluster: *nothing\n", 1, ""),
    "two documents": ("cluster: {managers: 1}\n---\ncluster: {managers: 1}\n", -1, ""),
    "a stack file that is not there": ("cluster: {managers: 1}\nstack: nowhere.yml\n", -1, "nowhere.yml"),
    "a stack of nothing": ("cluster: {managers: 1}\nstack: {name: a}\n", 2, "`file` is missing in `stack`"),
    "an unknown key of a stack": ("cluster: {managers: 1}\nstack: {file: a.yml, nme: b}\n", 2, "did you mean `name`?"),
    "variables that are a list": ("cluster: {managers: 1}\nenv: [A]\n", 2, "`env` must be a mapping, not a list"),
    "a key that Compose forbids": (
        "cluster: {managers: 1}\nservices:\n  web:\n    image: nginx\n    extends: {service: b}\n",
        -1,
        "extends",
    ),
    "a service key that Docker does not know": (
        "cluster: {managers: 1}\nservices:\n  web: {image: nginx, imgae: b}\n",
        -1,
        "imgae",
    ),
    "an unknown key in x-sim": (
        "cluster: {managers: 1}\nservices:\n  web: {image: nginx, x-sim: {pul: 1s}}\n",
        -1,
        "pul",
    ),
}


def error_lines(path: Path, capsys: pytest.CaptureFixture[str]) -> list[str]:
    """Return the error lines that `swarmsim validate` prints for an invalid file."""
    code = main(["validate", str(path)])

    out, err = capsys.readouterr()
    assert code == 2, f"exit {code}: {out}{err}"
    assert "Traceback" not in err
    assert "a bug in swarmsim" not in err
    return [line for line in err.splitlines() if not line.startswith("  ")]  # without corrections and examples


def check(path: Path, line: int, part: str, capsys: pytest.CaptureFixture[str]) -> None:
    lines = error_lines(path, capsys)

    assert lines, "nothing was said"
    assert len(lines) <= 10
    first = lines[0]
    assert first.startswith(str(path)) or line < 0, first
    if line > 0:
        assert first.startswith(f"{path}:{line}: "), first
    assert part in first, first


@pytest.mark.slow
@pytest.mark.parametrize("rule", AFTER_HEAD)
def test_a_mistake_is_reported_with_its_line(rule: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    text, line, part = AFTER_HEAD[rule]
    path = tmp_path / "broken.yaml"
    path.write_text(HEAD + text)

    check(path, line, part, capsys)


@pytest.mark.parametrize("rule", WHOLE_FILES)
def test_a_structural_mistake_is_reported(rule: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    text, line, part = WHOLE_FILES[rule]
    path = tmp_path / "broken.yaml"
    path.write_text(text)

    check(path, line, part, capsys)


def test_all_mistakes_are_reported_together_in_line_order(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "broken.yaml"
    path.write_text(
        HEAD + "timeline:\n  - {at: 5, crash: w1}\n  - {at: 5s, crash: w9}\nexpect:\n  - {service: wbe, running: 6}\n"
    )

    lines = error_lines(path, capsys)

    assert [int(re.match(rf"{path}:(\d+): ", line)[1]) for line in lines] == [5, 6, 8]  # type: ignore[index]


def test_at_most_ten_mistakes_are_reported(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "broken.yaml"
    path.write_text(HEAD + "timeline:\n" + "  - {at: 5, crash: w1}\n" * 30)

    assert len(error_lines(path, capsys)) == 10


def test_one_typo_is_reported_once(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "broken.yaml"
    path.write_text(HEAD + "timeline:\n  - {at:10s, crash: w1}\n")

    assert len(error_lines(path, capsys)) == 1


# ---- unreadable and oversized files ----------------------------------------------------------------------


@pytest.mark.parametrize("command", ["run", "validate", "test"])
def test_a_missing_file_is_reported(command: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main([command, "/nowhere/at-all.yaml"]) == 2

    assert "/nowhere/at-all.yaml" in capsys.readouterr().err


def test_run_rejects_a_folder(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["run", str(tmp_path)]) == 2

    assert str(tmp_path) in capsys.readouterr().err


@pytest.mark.skipif(os.geteuid() == 0, reason="root may read everything")
def test_an_unreadable_file_is_reported(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "secret.yaml"
    path.write_text(HEAD)
    path.chmod(stat.S_IWUSR)

    check(path, 0, "", capsys)


def test_a_binary_file_is_rejected(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "rubbish.yaml"
    path.write_bytes(bytes(range(256)) * 100)

    check(path, 0, "", capsys)


@pytest.mark.slow
def test_a_huge_file_is_rejected(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """A file above 1 MiB is refused without being read."""
    path = tmp_path / "huge.yaml"
    with path.open("wb") as out:
        out.truncate(100 << 20)

    check(path, 0, "", capsys)


def test_an_alias_bomb_is_rejected(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """The expansion of anchors is limited."""
    path = tmp_path / "bomb.yaml"
    lines = ["x-a0: &a0 [lol, lol, lol, lol, lol, lol, lol, lol, lol, lol]"]
    lines += [f"x-a{i}: &a{i} [{', '.join([f'*a{i - 1}'] * 10)}]" for i in range(1, 10)]
    path.write_text("\n".join([*lines, HEAD]))

    check(path, -1, "", capsys)


def test_deep_nesting_is_rejected(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "deep.yaml"
    path.write_text("x-deep: " + "[" * 20_000 + "]" * 20_000 + "\n" + HEAD)

    check(path, -1, "", capsys)


def test_an_endless_device_is_rejected(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["validate", "/dev/zero"]) == 2

    assert "/dev/zero" in capsys.readouterr().err
