// @ts-check
// The side panel: shows the fields of the object that is selected in the picture, and the latest events.

import { h } from "./dom.js";
import { formatTime } from "./model.js";
import { neededText } from "./recording.js";
import { affectsLink } from "./ring.js";

/** @typedef {import("./picture.js").Scene} Scene */

const ALWAYS_NOTABLE = /^(FaultStarted|FaultEnded|StepSent|ComponentCommand|HostStarted|SwarmReady)$/;
const MAX_RECENT_EVENTS = 14;
const MAX_SEARCHED_EVENTS = 3000;
const MESSAGE_PURPOSES = {
  RequestVote:
    "A candidate asks for a vote. It says where its log ends, because voters refuse a log that is behind theirs.",
  RequestVoteResponse: "A server grants at most one vote per term.",
  PreVote: "A server asks whether it could win, before it disturbs the others with a new term.",
  AppendEntries:
    "The leader sends entries and its commit index. The follower accepts them only if its log has the previous entry.",
  AppendEntriesResponse:
    "On success, the follower's log matches the leader's up to this index. Otherwise the leader tries earlier entries.",
  Heartbeat: "The leader says that it is alive, which resets the follower's election timer.",
  HeartbeatResponse: "The follower confirms that it has heard the leader.",
  InstallSnapshot: "The follower needs entries that the leader no longer keeps, so it gets the whole state.",
  HealthCheck: "Before a SwarmKit manager considers a vote request, it checks that it can reach the candidate.",
  Answer: "The answer to a health check, or the receipt for a snapshot.",
  Ping: "A probe: is the target alive?",
  IndirectPing: "A direct probe got no ack, so another node is asked to try.",
  Ack: "The target of a probe is alive.",
  Nack: "This helper got no ack from the target either.",
  PushPull: "Two nodes exchange all that they know, in case gossip has missed something.",
  Packet: "News that the sender passes on to a few random nodes.",
};

/** Format microseconds like `12.3 ms` or `4.2 s`. */
export function formatDuration(us) {
  return us < 1e6 ? `${(us / 1000).toFixed(1)} ms` : `${(us / 1e6).toFixed(1)} s`;
}

/** Remove image digests and network IDs from a sentence. The list of all events still shows them. */
function withoutIds(sentence) {
  return sentence.replace(/@sha256:\w+| on network \w{25}$/g, "");
}

/** Render [name, value] pairs. Falsy items and empty values are omitted. */
function factList(facts) {
  const nonEmpty = facts.filter(Boolean).filter(([, value]) => value !== "" && value !== undefined);
  const rows = nonEmpty.map(([name, value]) => [h("dt", null, name), h("dd", null, String(value))]);
  return h("dl.facts-list", null, rows);
}

/**
 * For each kind of selection, a function that returns [title, ...body], or null if the object does not exist.
 * @type {Record<string, (scene: Scene, selected: any) => any[] | null>}
 */
const INSPECTORS = {
  node({ model, recording, time }, { name }) {
    const node = model.byName.get(name);
    if (!node) return null;
    const { on, state, availability, running } = model.node(node, time);
    const server = recording.server(name, time);
    const timer = recording.timer(name, time);
    const peers = Object.entries(server?.progress ?? {});
    const votes = Object.entries(server?.votes ?? {}).map(([voter, granted]) => `${voter} ${granted ? "✓" : "✗"}`);
    return [
      name,
      factList([
        !on && ["power", "off"],
        !model.raft && state && ["listed as", `${state}, ${availability}`],
        !model.raft && ["containers", running],
        server && ["Raft role", `${server.role} in term ${server.term}`],
        server && ["voted for", server.votedFor || "nobody in this term"],
        server?.role === "follower" && ["follows", server.leader],
        server?.role.endsWith("candidate") && ["votes", `${votes.join(", ")} (needs ${neededText(server)})`],
        server && ["log", `ends at ${server.last}, committed to ${server.commit}`],
        timer && ["election timer", `${formatDuration(timer.left)} of ${formatDuration(timer.length)} left`],
        ...peers.map(([peer, [match, next]]) => [peer, `match index ${match}, next index ${next}`]),
      ]),
    ];
  },

  message({ recording, time }, { id }) {
    const message = recording.messages[id];
    if (!message) return null;
    const { kind, src, dst, sent, due, lost, discarded, fields } = message;
    const { count: _count, call: _call, entries, news: updates, ...simpleFields } = fields;
    let outcome = ["arrived", `${formatDuration(time - due)} ago`];
    if (lost) outcome = ["lost", "in the network"];
    else if ((discarded ?? Infinity) <= time) outcome = ["lost", "dropped by hand"];
    else if (due > time) outcome = ["arrives", `in ${formatDuration(due - time)}`];
    const formatEntry = ([term, content]) => `${content || "no-op"} (T${term})`;
    return [
      `${kind}: ${src} → ${dst}`,
      h("p.hint", null, MESSAGE_PURPOSES[kind]),
      factList([
        ...Object.entries(simpleFields).map(([name, value]) => [name.replaceAll("_", " "), value]),
        entries && ["entries", entries.map(formatEntry).join(", ") || "none"],
        updates && ["news", updates.join("; ")],
        ["sent", `at ${formatTime(sent, " s")}`],
        outcome,
      ]),
    ];
  },

  entry({ model, recording, time }, { name, index }) {
    const entry = recording.entry(name, index, time);
    const members = recording.lastKnown(name, time)?.voters ?? model.members.at(time);
    const holders = members.filter(
      (member) =>
        index <= (recording.lastKnown(member, time)?.last ?? 0) &&
        recording.entry(member, index, time)?.term === entry?.term,
    );
    const writes = ["ServiceChanged", "TaskChanged", "NodeChanged", "ObjectChanged", "ClusterChanged"]
      .flatMap((kind) => model.ofKind(kind, time))
      .filter((seq) => model.field(seq, "index") === index);
    const links = writes.slice(0, 8).map((seq) => h("li", null, h("a", { href: `#e=${seq}` }, model.describe(seq))));
    const isCommitted = index <= (recording.lastKnown(name, time)?.commit ?? 0);
    return [
      `Entry ${index} on ${name}`,
      entry &&
        factList([
          ["term", entry.term],
          entry.content !== null && [
            "holds",
            (entry.label && `members: ${entry.label}`) || entry.content || "nothing (no-op)",
          ],
          ["stored on", `${holders.join(", ")} (${holders.length} of ${members.length})`],
          ["committed", isCommitted ? "yes" : `not as far as ${name} knows`],
        ]),
      h("ul", null, links),
    ];
  },

  link({ model, time }, { a, b }) {
    const faults = model.linkFaults(time).filter((act) => affectsLink(act, a, b));
    const text = faults.map((act) => act.text).join("; ") || "No fault affects this link.";
    return [`Link ${a} – ${b}`, h("p", null, text)];
  },

  task({ model, time }, { id }) {
    const task = model.tasksById.get(id);
    const stored = task && model.storedTask(task, time);
    if (!stored) return null;
    const container = task.container.at(time);
    return [
      `Task ${stored.name}`,
      factList([
        ["image", `${task.image.split("@")[0]} (version ${model.version(task)})`],
        ["desired state", stored.desired],
        ["stored state", stored.state],
        ["node", stored.node || "none yet"],
        ["container", container ? `runs on ${container}` : "does not run"],
        ["error", stored.error],
      ]),
    ];
  },

  service({ model, time }, { name }) {
    const service = model.services.find((candidate) => candidate.name === name);
    if (!service?.held.at(time)) return null;
    const [, mode, , , , image, ports, update] = service.held.at(time);
    const unreachable = service.unreachable.at(time);
    let serving = `${service.serving.at(time) - unreachable} of ${service.wanted.at(time)}`;
    if (unreachable) serving += `, and ${unreachable} unreachable`;
    return [
      `Service ${name}`,
      factList([
        ["mode", mode],
        ["image", image.split("@")[0]],
        ["serving", serving],
        ["ports", ports],
        ["update", update],
      ]),
    ];
  },
};

/**
 * Return the title and body for the selected object, or null if it does not exist at this time.
 * @param {Scene} scene
 */
export function inspect(scene) {
  const [title, ...body] = (scene.selected && INSPECTORS[scene.selected.kind](scene, scene.selected)) ?? [];
  return title ? { title, body } : null;
}

/** Render the latest events whose kind matches `notable`, newest first. The event `currentSeq` counts as notable. */
export function recentEvents(model, time, notable, currentSeq) {
  const rows = [];
  const last = model.lastSeq(time);
  for (let seq = last; seq > Math.max(0, last - MAX_SEARCHED_EVENTS) && rows.length < MAX_RECENT_EVENTS; seq--) {
    const kind = model.kindOf(seq);
    const isSetup = !model.time(seq) && !model.cause(seq) && kind !== "SwarmReady";
    const isRefusal = kind === "StepAnswered" && model.field(seq, "error");
    const isCommit = model.raft && kind === "EntriesApplied";
    const isNotable = !isSetup && (notable.test(kind) || ALWAYS_NOTABLE.test(kind) || isRefusal || isCommit);
    const isCurrent = seq === currentSeq;
    if (!isNotable && !isCurrent) continue;
    const isFault = /^Fault/.test(kind) || isRefusal;
    const attributes = { key: seq, class: isFault ? "fault" : "", "aria-current": isCurrent && "true" };
    const when = h("span.when", null, formatTime(model.time(seq)));
    const link = h("a", { href: `#e=${seq}` }, withoutIds(model.describe(seq)));
    const timeout = model.timeouts[seq] && h("small", null, model.timeouts[seq]);
    rows.push(h("li", attributes, when, h("span", null, link, timeout)));
  }
  return rows;
}
