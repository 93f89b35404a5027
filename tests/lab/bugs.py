"""Typical mistakes of students, each as one replacement in a reference solution."""

from pathlib import Path

#: By name: the first stage that must find it, the correct text and the wrong text.
RAFT = {
    "timer reset on every request": (
        "replication",
        "        if granted:\n",
        "        self.restart_timer()\n        if granted:\n",
    ),
    "stale vote counted": ("elections", '"candidate" and m.term == self.current_term', '"candidate"'),
    "duplicate vote counted": ("elections", " and sender not in self.votes", ""),
    "votes twice in a term": ("elections", " and self.voted_for in (None, sender)", ""),
    "fixed election timeout": ("elections", "self.random.uniform(150, 300)", "200"),
    "no timer after stepping down": ("elections", "self.restart_timer()  # a leader has none running", "pass"),
    "stale leader accepted": ("elections", "if m.term < self.current_term:", "if False:"),
    "longer log wins": (
        "replication",
        "(m.last_log_term, m.last_log_index) >= (self.term_at(len(self.log)), len(self.log))",
        "m.last_log_index >= len(self.log)",
    ),
    "log truncated by an old AppendEntries": (
        "replication",
        "        self.persist()  # the new",
        "        del self.log[m.prev_log_index + len(m.entries) :]\n        self.persist()  # the new",
    ),
    "previous term not compared": ("replication", " or self.term_at(m.prev_log_index) != m.prev_log_term", ""),
    "old term committed by counting": ("replication", " and self.term_at(index) == self.current_term", ""),
    "stale append reply accepted": ("replication", '"leader" and m.term == self.current_term', '"leader"'),
    "match index from the leader's log": (
        "replication",
        "self.match_index[sender] = max(self.match_index[sender], m.match_index)",
        "self.match_index[sender] = len(self.log)",
    ),
    "follower commits past the last new entry": (
        "replication",
        "leader_commit, last_new)",
        "leader_commit, len(self.log))",
    ),
    "conflicting entry kept": ("replication", " or self.term_at(index) != entry.term", ""),
    "vote not persisted": ("persistence", "self.persist()  # the vote", "pass"),
    "leader does not persist its entry": ("persistence", "self.persist()  # the leader's own copy", "pass"),
    "log persisted only if its length changes": (
        "persistence",
        "self.persist()  # the new entries",
        "len(self.log) != getattr(self, 'saved', 0) and self.persist(); self.saved = len(self.log)",
    ),
    "retry applied twice": ("key-value", "if command.number > number:", "if command.number >= number:"),
    "get answered without the log": (
        "key-value",
        "    def on_request(self, command):\n",
        '    def on_request(self, command):\n        if self.role == "leader" and command.op == "get":\n'
        '            return self.reply(command, self.values.get(command.key, ""))\n',
    ),
    "retry not answered": ("key-value", "and command.number >= number:", "and command.number > number:"),
}
RECONCILER = {
    "starting tasks not counted": (
        "replicas",
        "service.replicas - len(live))",
        'service.replicas - sum(t.state == "running" for t in live))',
    ),
    "ended task not replaced": ("replicas", 'task.state == "ended" or ', ""),
    "never scales down": ("replicas", "while len(live) > service.replicas", "while False"),
    "running tasks scaled down first": ("replicas", "live.pop(0)", "live.pop()"),
    "slot taken from the count": ("replicas", "count(1) if slot not in taken", "count(len(live) + 1)"),
    "dead node ignored": ("dead-node", ' or nodes.get(task.node) == "down"', ""),
    "dead task not stopped": ("replicas", "self.stop_task(task)  # it is dead", "pass"),
    "unknown node taken for dead": ("leader-change", '== "down"', 'in ("down", "unknown")'),
    "next slot kept in memory": ("leader-change", "next(free)", 'next(vars(self).setdefault("slots", count(1)))'),
    "all updated at once": ("rolling-update", "spare > 0", "True"),
    "starting tasks taken for available": (
        "rolling-update",
        'sum(task.state == "running" for task in live)',
        "len(live)",
    ),
    "hung update never replaced": ("rolling-update", 'task.state != "running" or spare > 0', "spare > 0"),
}


def solution(name: str) -> Path:
    return Path(__file__).with_name(f"{name}_solution.py")


def source(name: str, right: str = "", wrong: str = "") -> str:
    text = solution(name).read_text(encoding="utf-8")
    assert not right or text.count(right) == 1, right
    return text.replace(right, wrong)
