// @ts-check
// Looks up messages, timers and Raft states by time. These are not in the trace, so `swarmsim.analysis.web.recording`
// records them separately, as rows. A "track" holds one node's rows of one type, as a value that changes over time.
// After the recording ends, Raft states are approximated from the trace.

import { StepFunction, bisectRight } from "./model.js";

/**
 * @typedef {{ id: number, sent: number, due: number, src: string, dst: string, protocol: string, kind: string,
 *   lost: boolean, discarded: number | null, fields: Record<string, any> }} Message
 * @typedef {{ role: string, term: number, votedFor: string, leader: string, first: number, last: number,
 *   commit: number, voters: string[], votes: Record<string, boolean>, progress: Record<string, number[]>,
 *   skipsHeartbeats: boolean, snapshot?: number[], joint?: string[][] }} Server
 */

const TERM_COLORS = [0, 1, 2, 3, 4, 5];

export class Recording {
  /** @param {import("./model.js").Model} model */
  constructor(model) {
    this.model = model;
    /** The time at which the recording ends. */
    this.until = 0;
    /** @type {Message[]} */
    this.messages = [];
    /** @type {number[]} The send time of each message, for binary search. */
    this.sent = [];
    /** @type {number[]} The time of each recorded row. */
    this.times = [];
    /** @type {number[]} The time of each row that is not a message or a timer. */
    this.changes = [];
    this.maxDelay = 0;
    /** Each committed entry as { index, term, content, server }, at the time when it was first committed. */
    this.commits = new StepFunction([[0], [null]]);
    this.commitsByIndex = new Map();
    /** Each overwrite of entries in a server's log, as { server, index }. */
    this.overwrites = new StepFunction([[0], [null]]);
    /** @type {Map<string, Record<string, StepFunction>>} */
    this.nodes = new Map();
    /** @type {Map<number, StepFunction>} The operations of simulated clients, in the order in which they began. */
    this.operations = new Map();
    /** @type {Map<number, number>} The color of each term that has entries. */
    this.termColors = new Map();
    /** @type {Map<number, Set<number>>} The terms that any log has had at each index. */
    this.termsByIndex = new Map();
  }

  /** @param {{ rows: any[][], until: number | null } | null | undefined} chunk */
  extend(chunk) {
    if (!chunk) return;
    this.until = chunk.until ?? Infinity;
    for (const [type, at, node, ...values] of chunk.rows) {
      this.times.push(at);
      if (type === "message") this.addMessage(at, node, values);
      else if (type === "discarded") this.discard(at, node, values);
      else if (type === "operation") this.updateOperation(at, node, values[0]);
      else this.track(node, type).put(at, type === "server" ? readServer(values[0]) : values);
      if (type !== "message" && type !== "timer") this.changes.push(at);
      if (type === "server") this.addCommits(at, node);
      if (type === "log") this.colorTerms(at, node, values[0], values[1]);
      // A log row is [first index, entries]. It overwrites entries if the log already reaches that index.
      if (type === "log" && values[0] <= (this.track(node, "server").at(at)?.last ?? 0))
        this.overwrites.put(at, { server: node, index: values[0] });
    }
  }

  termColor(term) {
    return this.termColors.get(term) ?? term % TERM_COLORS.length;
  }

  /** Color each new term unlike the entry before it, and if possible unlike the other logs' entries at its index. */
  colorTerms(at, server, first, entries) {
    entries.forEach(([term], i) => {
      const index = first + i;
      const rivals = this.termsByIndex.get(index) ?? new Set();
      if (!this.termColors.has(term)) {
        const previous = this.entry(server, index - 1, at)?.term;
        const colors = TERM_COLORS.map((offset) => (term + offset) % TERM_COLORS.length);
        const unlike = (terms) =>
          colors.find((color) => terms.every((other) => !other || this.termColor(other) !== color));
        this.termColors.set(term, unlike([previous, ...rivals]) ?? unlike([previous]) ?? colors[0]);
      }
      this.termsByIndex.set(index, rivals.add(term));
    });
  }

  updateOperation(at, id, fields) {
    const track = this.operations.get(id) ?? new StepFunction([[0], [null]]);
    this.operations.set(id, track);
    track.put(at, { began: at, ...("answer" in fields && { ended: at }), ...track.at(at), ...fields });
  }

  addCommits(at, server) {
    const commit = this.track(server, "server").at(at)?.commit ?? 0;
    for (let index = (this.commits.values.at(-1)?.index ?? 0) + 1; index <= commit; index++) {
      const committed = { index, server, ...this.entry(server, index, at) };
      this.commits.put(at, committed);
      this.commitsByIndex.set(index, committed);
    }
  }

  /** Return the first value of the latest row of a type, such as a task's `addresses`, or null if there is none. */
  value(key, type, time) {
    return (time < this.until && this.track(key, type).at(time)?.[0]) || null;
  }

  /** Return the dispatcher's heartbeat timeout for a node as { left, length }, or null if none is known. */
  expiry(name, time) {
    const [deadline, length] = (time < this.until && this.track(name, "expiry").at(time)) || [null];
    return deadline === null ? null : { left: Math.min(length, Math.max(0, deadline - time)), length };
  }

  track(node, type) {
    const tracks = this.nodes.get(node) ?? {};
    this.nodes.set(node, tracks);
    tracks[type] ??= new StepFunction([[0], [null]]);
    return tracks[type];
  }

  addMessage(sent, src, values) {
    const [dst, protocol, kind, delay, arrives, fields] = values;
    if (protocol === "agent") {
      this.track(src, "heartbeat").put(sent, sent);
      return;
    }
    const id = this.messages.length;
    const due = sent + delay;
    this.messages.push({ id, sent, due, src, dst, protocol, kind, lost: !arrives, discarded: null, fields });
    this.sent.push(sent);
    this.maxDelay = Math.max(this.maxDelay, delay);
  }

  discard(at, src, values) {
    const [dst, protocol, due, kind] = values;
    const message = this.inFlight(protocol, at).find(
      (candidate) => candidate.src === src && candidate.dst === dst && candidate.due === due && candidate.kind === kind,
    );
    if (message) message.discarded = at;
  }

  /** Return the messages that were sent by `time` and were due no more than `linger` earlier, oldest first. */
  recentMessages(protocol, time, linger) {
    const first = bisectRight(this.sent, time - linger - this.maxDelay - 1);
    const last = bisectRight(this.sent, time);
    const recent = this.messages.slice(Math.max(first, last - 2000), last);
    return recent.filter((candidate) => candidate.protocol === protocol && candidate.due + linger >= time);
  }

  /** Return the messages in flight that `drop_message` can drop, in order of arrival. */
  inFlight(protocol, time) {
    const arriving = this.recentMessages(protocol, time, 0).filter(
      (candidate) => !candidate.lost && !candidate.fields.call && (candidate.discarded ?? Infinity) > time,
    );
    return arriving.sort((a, b) => a.due - b.due);
  }

  /**
   * Return a Raft server's state, or null if no server is running on that node.
   * @returns {Server | null}
   */
  server(name, time) {
    return time < this.until ? this.track(name, "server").at(time) : serverFromTrace(this.model, name, time);
  }

  /**
   * Return a Raft server's state. If the server is down, return its last state before that.
   * @returns {Server | null}
   */
  lastKnown(name, time) {
    if (time >= this.until) return serverFromTrace(this.model, name, time, true);
    const { times, values } = this.track(name, "server");
    const end = bisectRight(times, time);
    return values.slice(Math.max(0, end - 2), end).findLast(Boolean) ?? null;
  }

  /** Return a server's election timer as { left, length }, or null if it is not running. */
  timer(name, time) {
    const [deadline, length] = (time < this.until && this.track(name, "timer").at(time)) || [null];
    if (deadline === null || !this.server(name, time)) return null;
    return { left: Math.min(length, Math.max(0, deadline - time)), length };
  }

  /** Return the peers that a node's gossip suspects, as [peer, start time], or null if that was not recorded. */
  suspects(name, time) {
    if (time >= this.until) return null;
    const { times, values } = this.track(name, "suspects");
    const last = bisectRight(times, time) - 1;
    const since = (peer, i) => (values[i - 1]?.[0].includes(peer) ? since(peer, i - 1) : times[i]);
    return (values[last]?.[0] ?? []).map((peer) => [peer, since(peer, last)]);
  }

  /** Return the time of the latest heartbeat from a node's agent, or null if none was recorded. */
  lastHeartbeat(name, time) {
    return time < this.until ? this.track(name, "heartbeat").at(time) : null;
  }

  /**
   * Return an entry of a server's log. Its `content` is null if that was not recorded.
   * @returns {{ term: number, content: string | null, label?: string } | null}
   */
  entry(name, index, time) {
    if (time >= this.until) {
      const span = this.model
        .log(this.model.byName.get(name), time)
        .find((range) => range.first <= index && index <= range.last);
      return span ? { term: span.term, content: null } : null;
    }
    const { times, values } = this.track(name, "log");
    for (let i = bisectRight(times, time) - 1; i >= 0; i--) {
      const [first, entries] = values[i] ?? [0, []];
      const entry = entries[index - first];
      if (entry) return { term: entry[0], content: entry[1], label: entry[2] };
    }
    return null;
  }
}

/**
 * Return each set of voters of which a server needs a majority, and how many of them satisfy `agrees`. There are two
 * sets during joint consensus.
 * @param {Server} server
 */
export function majorities({ voters, joint, votes }, agrees = (name) => votes[name]) {
  return (joint?.length ? joint : [voters]).map((names, i) => ({
    label: joint?.length ? ["old", "new"][i] : "",
    names,
    count: names.filter(agrees).length,
    needed: Math.floor(names.length / 2) + 1,
  }));
}

/** Return a text such as "3 of 5", or "2 of 3 old and 3 of 5 new". */
export function neededText(server) {
  return majorities(server)
    .map(({ label, names, needed }) => `${needed} of ${names.length} ${label}`.trim())
    .join(" and ");
}

/** @returns {Server | null} */
function readServer(row) {
  if (!row) return null;
  const [role, term, votedFor, leader, first, last, commit, voters, votes, progress, skipsHeartbeats, snapshot, joint] =
    row;
  return {
    role,
    term,
    votedFor,
    leader,
    first,
    last,
    commit,
    voters,
    votes,
    progress,
    skipsHeartbeats,
    snapshot,
    joint,
  };
}

/**
 * Approximate a server's state from the trace alone. Votes count when they are cast, not when they arrive.
 * @returns {Server | null}
 */
function serverFromTrace(model, name, time, evenIfOff = false) {
  const node = model.byName.get(name);
  if (!node) return null;
  const role = { L: "leader", C: "candidate", F: "follower" }[node.role.at(time)];
  const log = model.log(node, time);
  const isServer = evenIfOff ? role || log.length : role && node.on.at(time);
  if (!isServer) return null;
  const term = node.term.at(time);
  const ballots = [...model.ofKind("VoteRefused", time), ...model.ofKind("VoteGranted", time)]
    .filter((seq) => model.field(seq, "term") === term)
    .map((seq) => [model.host(seq), model.field(seq, "candidate"), model.kindOf(seq) === "VoteGranted"]);
  const received = ballots.filter(([, candidate]) => candidate === name);
  return {
    role: role ?? "follower",
    term,
    votedFor: ballots.find(([voter, , granted]) => voter === name && granted)?.[1] ?? "",
    leader: "",
    first: log.find((range) => range.term && !range.snapshot)?.first ?? (log.at(-1)?.last ?? 0) + 1,
    last: log.at(-1)?.last ?? 0,
    commit: log.findLast((range) => range.applied)?.last ?? 0,
    voters: model.members.at(time),
    votes: Object.fromEntries(received.map(([voter, , granted]) => [voter, granted])),
    progress: {},
    skipsHeartbeats: false,
  };
}
