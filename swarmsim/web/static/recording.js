// @ts-check
// Messages, timers and Raft states as `swarmsim.web.recording` recorded them, looked up by time.

import { Steps, after } from "./model.js";

/**
 * @typedef {{ id: number, sent: number, due: number, src: string, dst: string, protocol: string, kind: string,
 *   lost: boolean, discarded: number | null, fields: Record<string, any> }} Message
 * @typedef {{ role: string, term: number, votedFor: string, leader: string, first: number, last: number,
 *   commit: number, voters: string[], votes: Record<string, boolean>, progress: Record<string, number[]>,
 *   skipsHeartbeats: boolean }} Server
 */

export class Recording {
  /** @param {import("./model.js").Model} model */
  constructor(model) {
    this.model = model;
    /** The time from which nothing is recorded. */
    this.until = 0;
    /** @type {Message[]} */
    this.messages = [];
    /** @type {number[]} */
    this.sent = [];
    /** The times of all rows, and of those that change a node's state. */
    /** @type {number[]} */
    this.times = [];
    /** @type {number[]} */
    this.changes = [];
    this.longestFlight = 0;
    /** Each entry as { index, term, content, server }, from when the first server committed it. */
    this.commits = new Steps([[0], [null]]);
    this.commitsByIndex = new Map();
    /** The latest time that a server replaced entries of its log, as { server, index }. */
    this.overwrites = new Steps([[0], [null]]);
    /** @type {Map<string, Record<string, Steps>>} */
    this.nodes = new Map();
  }

  /** @param {{ rows: any[][], until: number | null } | null | undefined} piece */
  extend(piece) {
    if (!piece) return;
    this.until = piece.until ?? Infinity;
    for (const [type, at, node, ...values] of piece.rows) {
      this.times.push(at);
      if (type === "message") this.addMessage(at, node, values);
      else if (type === "discarded") this.discard(at, node, values);
      else this.track(node, type).put(at, type === "server" ? readServer(values[0]) : values);
      if (type !== "message" && type !== "timer") this.changes.push(at);
      if (type === "server") this.addCommits(at, node);
      if (type === "log" && values[0] <= (this.track(node, "server").at(at)?.last ?? 0))
        this.overwrites.put(at, { server: node, index: values[0] });
    }
  }

  addCommits(at, server) {
    const commit = this.track(server, "server").at(at)?.commit ?? 0;
    for (let index = (this.commits.values.at(-1)?.index ?? 0) + 1; index <= commit; index++) {
      const committed = { index, server, ...this.entry(server, index, at) };
      this.commits.put(at, committed);
      this.commitsByIndex.set(index, committed);
    }
  }

  /** The first value of a row of this type, such as the `addresses` of a task; null if none was recorded. */
  value(key, type, time) {
    return (time < this.until && this.track(key, type).at(time)?.[0]) || null;
  }

  /** The dispatcher's countdown for a node as { left, length }; null if none is known to run. */
  expiry(name, time) {
    const [deadline, length] = (time < this.until && this.track(name, "expiry").at(time)) || [null];
    return deadline === null ? null : { left: Math.min(length, Math.max(0, deadline - time)), length };
  }

  track(node, type) {
    const tracks = this.nodes.get(node) ?? {};
    this.nodes.set(node, tracks);
    tracks[type] ??= new Steps([[0], [null]]);
    return tracks[type];
  }

  addMessage(sent, src, values) {
    const [dst, protocol, kind, delay, arrives, fields] = values;
    if (protocol === "agent") {
      this.track(src, "heartbeat").put(sent, sent);
      return;
    }
    const id = this.messages.length;
    this.messages.push({
      id,
      sent,
      due: sent + delay,
      src,
      dst,
      protocol,
      kind,
      lost: !arrives,
      discarded: null,
      fields,
    });
    this.sent.push(sent);
    this.longestFlight = Math.max(this.longestFlight, delay);
  }

  discard(at, src, values) {
    const [dst, protocol, due, kind] = values;
    const message = this.inFlight(protocol, at).find(
      (one) => one.src === src && one.dst === dst && one.due === due && one.kind === kind,
    );
    if (message) message.discarded = at;
  }

  /** Messages that were sent by `time` and were due at most `linger` before it, oldest first. */
  around(protocol, time, linger) {
    const first = after(this.sent, time - linger - this.longestFlight - 1);
    const last = after(this.sent, time);
    const recent = this.messages.slice(Math.max(first, last - 2000), last);
    return recent.filter((one) => one.protocol === protocol && one.due + linger >= time);
  }

  /** The messages on their way that `drop_message` can drop, in the order of their arrival. */
  inFlight(protocol, time) {
    const arriving = this.around(protocol, time, 0).filter(
      (one) => !one.lost && !one.fields.call && (one.discarded ?? Infinity) > time,
    );
    return arriving.sort((a, b) => a.due - b.due);
  }

  /**
   * A Raft server's state; null if none runs on that node.
   * @returns {Server | null}
   */
  server(name, time) {
    return time < this.until ? this.track(name, "server").at(time) : serverFromTrace(this.model, name, time);
  }

  /**
   * The same, or the last state that it had before it went down.
   * @returns {Server | null}
   */
  lastKnown(name, time) {
    if (time >= this.until) return serverFromTrace(this.model, name, time, true);
    const { times, values } = this.track(name, "server");
    return values.slice(Math.max(0, after(times, time) - 2), after(times, time)).findLast(Boolean) ?? null;
  }

  /** The election timer as { left, length }; null if it does not run. */
  timer(name, time) {
    const [deadline, length] = (time < this.until && this.track(name, "timer").at(time)) || [null];
    if (deadline === null || !this.server(name, time)) return null;
    return { left: Math.min(length, Math.max(0, deadline - time)), length };
  }

  /** Whom a node's gossip suspects, as [peer, since when]; null if that was not recorded. */
  suspects(name, time) {
    if (time >= this.until) return null;
    const { times, values } = this.track(name, "suspects");
    const last = after(times, time) - 1;
    const since = (peer, i) => (values[i - 1]?.[0].includes(peer) ? since(peer, i - 1) : times[i]);
    return (values[last]?.[0] ?? []).map((peer) => [peer, since(peer, last)]);
  }

  /** When the node's agent last sent a heartbeat; null if none was recorded. */
  lastHeartbeat(name, time) {
    return time < this.until ? this.track(name, "heartbeat").at(time) : null;
  }

  /**
   * An entry of a server's log. `content` is null if it is not known.
   * @returns {{ term: number, content: string | null } | null}
   */
  entry(name, index, time) {
    if (time >= this.until) {
      const span = this.model
        .log(this.model.byName.get(name), time)
        .find((one) => one.first <= index && index <= one.last);
      return span ? { term: span.term, content: null } : null;
    }
    const { times, values } = this.track(name, "log");
    for (let i = after(times, time) - 1; i >= 0; i--) {
      const found = values[i]?.[1][index - values[i][0]];
      if (found) return { term: found[0], content: found[1] };
    }
    return null;
  }
}

/** @returns {Server | null} */
function readServer(row) {
  if (!row) return null;
  const [role, term, votedFor, leader, first, last, commit, voters, votes, progress, skipsHeartbeats] = row;
  return { role, term, votedFor, leader, first, last, commit, voters, votes, progress, skipsHeartbeats };
}

/**
 * What the trace alone tells of a server. Votes count from when they are given, and not from when they arrive.
 * @returns {Server | null}
 */
function serverFromTrace(model, name, time, evenIfOff = false) {
  const node = model.byName.get(name);
  if (!node) return null;
  const role = { L: "leader", C: "candidate", F: "follower" }[node.role.at(time)];
  const log = model.log(node, time);
  if (evenIfOff ? !role && !log.length : !role || !node.on.at(time)) return null;
  const term = node.term.at(time);
  const ballots = [...model.ofKind("VoteRefused", time), ...model.ofKind("VoteGranted", time)]
    .filter((seq) => model.field(seq, "term") === term)
    .map((seq) => [model.host(seq), model.field(seq, "candidate"), model.kindOf(seq) === "VoteGranted"]);
  return {
    role: role ?? "follower",
    term,
    votedFor: ballots.find(([voter, , granted]) => voter === name && granted)?.[1] ?? "",
    leader: "",
    first: log.find((one) => one.term && !one.snapshot)?.first ?? (log.at(-1)?.last ?? 0) + 1,
    last: log.at(-1)?.last ?? 0,
    commit: log.findLast((one) => one.applied)?.last ?? 0,
    voters: model.members.at(time),
    votes: Object.fromEntries(ballots.filter((one) => one[1] === name).map(([voter, , granted]) => [voter, granted])),
    progress: {},
    skipsHeartbeats: false,
  };
}
