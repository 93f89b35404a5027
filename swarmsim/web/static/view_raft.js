// @ts-check
// The Raft view: servers with their election timers and votes, messages in flight, and the logs.

import { natural } from "./docker.js";
import { h } from "./dom.js";
import {
  RING_BOX,
  isUpperHalf,
  lostAt,
  missingMessages,
  placeAt,
  ringLinks,
  ringMessages,
  ringOf,
  shortName,
} from "./ring.js";

/** @typedef {import("./picture.js").Scene} Scene */

const BALLOT_MARKS = { granted: "✓", "in-flight": "●", refused: "✗", open: "" };

export function termClass(term) {
  return `term-${term % 6}`;
}

export function majorityOf(count) {
  return Math.floor(count / 2) + 1;
}

/**
 * The servers of the Raft group. `state` is null while one is down; `known` is then what it had before.
 * @param {Scene} scene
 */
function raftServers({ model, recording, time }) {
  const members = model.members.at(time);
  return model.nodes
    .filter((node) => node.manager && node.since <= time)
    .map(({ name }) => ({ name, state: recording.server(name, time), known: recording.lastKnown(name, time) }))
    .filter(({ name, state }) => state || model.raft || members.includes(name))
    .sort((a, b) => natural(a.name, b.name));
}

/** The leaders, the one with the highest term first. */
function leadersAmong(servers) {
  return servers.filter(({ state }) => state?.role === "leader").sort((a, b) => b.state.term - a.state.term);
}

function grantedVotes(state) {
  return Object.values(state.votes).filter(Boolean).length;
}

/** @param {import("./recording.js").Message} message */
function raftMessageLook({ kind, fields }) {
  const first = fields.prev_log_index + 1;
  switch (kind) {
    case "RequestVote":
      return ["Vote?", "vote"];
    case "PreVote":
      return ["Pre-vote?", "vote"];
    case "RequestVoteResponse":
    case "PreVoteResponse":
      return fields.vote_granted ? ["✓ Yes", "granted reply"] : ["✗ No", "refused reply"];
    case "AppendEntries":
      if (!fields.count) return [`Commit ${fields.leader_commit}`, "append"];
      return [`Append ${first}${fields.count > 1 ? `–${first + fields.count - 1}` : ""}`, "append"];
    case "AppendEntriesResponse":
      return fields.success ? [`✓ ${fields.index}`, "append reply"] : [`✗ ${fields.index}`, "refused reply"];
    case "HealthCheck":
      return ["Alive?", "beat"];
    case "Answer":
      return ["ok", "beat reply"];
    case "Heartbeat":
      return ["♥", "beat"];
    case "HeartbeatResponse":
      return ["ok", "beat reply"];
    default:
      return [kind, "append"];
  }
}

/** @param {Scene} scene */
function serverGlyph(scene, ring, { name, state, known }) {
  const { radius } = ring;
  const place = ring.places.get(name);
  const timer = scene.recording.timer(name, scene.time);
  const isOn = scene.model.byName.get(name).on.at(scene.time);
  const role = state?.role ?? (isOn ? "stopped" : "down");
  const side = isUpperHalf(place) ? -1 : 1;
  const caption =
    role === "follower" && !state.leader && state.votedFor && state.votedFor !== name
      ? `voted for ${shortName(state.votedFor, 8)}`
      : role;
  const width = 16 + 8.4 * caption.length;
  return h(
    `g.server.${role}`,
    {
      key: name,
      transform: placeAt(place),
      ...scene.pick({ kind: "node", name }, `${name}: ${role}, term ${known?.term ?? 0}`),
    },
    h("circle.track", { r: radius + 7 }),
    timer &&
      h("circle.timer", {
        r: radius + 7,
        class: timer.left < timer.length / 5 ? "urgent" : "",
        pathLength: 1,
        "stroke-dasharray": `${(Math.ceil((300 * timer.left) / timer.length) / 300).toFixed(3)} 1`,
        transform: "rotate(-90)",
      }),
    h("circle.body", { r: radius, class: state ? termClass(state.term) : "" }),
    h("text.name", { y: -6, class: name.length > 4 ? "long" : "" }, shortName(name, 8)),
    h("text.term", { y: 13 }, `term ${known?.term ?? 0}`),
    h(
      "g.caption",
      { transform: `translate(0 ${side * (radius + 24)})` },
      role.endsWith("candidate")
        ? ballot(state, votesInFlight(scene, name, state), side)
        : [h("rect", { x: -width / 2, y: -11, width, height: 22, rx: 11 }), h("text", null, caption)],
    ),
  );
}

/**
 * How many granted votes are on their way to a candidate. One that will be lost counts until the picture shows that.
 * @param {Scene} scene
 */
function votesInFlight({ recording, time }, name, state) {
  const wanted = state.role === "candidate" ? "RequestVoteResponse" : "PreVoteResponse";
  const term = state.role === "candidate" ? state.term : state.term + 1;
  const voters = recording
    .around("raft", time, 0)
    .filter((one) => one.kind === wanted && one.dst === name && one.fields.term === term && one.fields.vote_granted)
    .filter((one) => time < lostAt(one) && !(one.src in state.votes))
    .map((one) => one.src);
  return new Set(voters).size;
}

/** A box for each voter, granted votes first and then those in flight, and a line where the majority is reached. */
function ballot(state, inFlight, side) {
  const [granted, total] = [grantedVotes(state), state.voters.length];
  const refused = Object.keys(state.votes).length - granted;
  const left = -total * 10;
  const boxes = state.voters.map((_, i) => {
    const kind =
      i < granted ? "granted" : i < granted + inFlight ? "in-flight" : i >= total - refused ? "refused" : "open";
    const x = left + 20 * i + 10;
    return h(
      `g.box.${kind}`,
      null,
      h("rect", { x: x - 8, y: -8, width: 16, height: 16, rx: 3 }),
      h("text", { x }, BALLOT_MARKS[kind]),
    );
  });
  const line = left + 20 * majorityOf(total);
  return [
    boxes,
    h("line.majority", { x1: line, x2: line, y1: -12, y2: 12 }),
    h("text.tally", { y: side * 21 }, `has ${granted} of ${total} votes, needs ${majorityOf(total)}`),
  ];
}

/** @param {Scene} scene */
function logTable(scene, servers) {
  const columns = Math.max(4, Math.min(12, Math.floor(((scene.narrow ? 1 : 0.46) * scene.width - 6) / 3.6)));
  const [leader] = leadersAmong(servers);
  const { selected } = scene;
  const end = Math.max(0, ...servers.map(({ known }) => known?.last ?? 0)) + 1;
  const last = selected?.kind === "entry" && selected.index <= end - columns ? selected.index + 2 : end;
  const first = Math.max(1, last - columns + 1);
  const indexes = Array.from({ length: columns }, (_, i) => first + i);
  const row = (server) =>
    h(
      "tr",
      { key: server.name, class: server.state?.role ?? "down" },
      h("th", { scope: "row" }, shortName(server.name, 7), h("small", null, `commit ${server.known?.commit ?? 0}`)),
      indexes.map((index) => {
        const [match, next] = leader?.state.progress[server.name] ?? [];
        const marks = [
          match === index && h("i.match", { title: "match index" }, "●"),
          next === index && h("i.next", { title: "next index" }, "▲"),
        ];
        return h("td", null, logEntry(scene, server, index), h("div.pointers", null, marks));
      }),
    );
  return h(
    "div.logs",
    null,
    h(
      "table",
      { "aria-label": "The Raft log of each server" },
      h(
        "thead",
        null,
        h(
          "tr",
          null,
          h("th", null, "index"),
          indexes.map((index) => h("th", { scope: "col" }, index)),
        ),
      ),
      h("tbody", null, servers.map(row)),
    ),
    h(
      "p.legend",
      null,
      h("span", null, h("i.entry.committed.term-2"), "committed"),
      h("span", null, h("i.entry.term-2"), "not committed"),
      h("span", null, h("i.match", null, "●"), "match index"),
      h("span", null, h("i.next", null, "▲"), "next index"),
      h("span", null, h("i.clock"), "election timer"),
      h("span", null, h("i.vote-box", null, "●"), "vote on its way"),
    ),
  );
}

/** @param {Scene} scene */
function logEntry(scene, { name, known }, index) {
  const { model, time } = scene;
  const isWrong = model.marks.some((mark) => mark.server === name && mark.index === index && mark.at <= time);
  const flag = isWrong && h("b.flag", { title: "A committed entry was lost or replaced here." }, "!");
  if (!known || index > known.last) return h("div.entry.empty", null, flag);
  const entry = index >= known.first && scene.recording.entry(name, index, time);
  if (!entry)
    return h(
      "div.entry.snapshot",
      { title: "This entry exists only as part of a snapshot." },
      h("small", null, "snap"),
      flag,
    );
  const status = index <= known.commit ? "committed" : "not committed";
  const content = entry.content === "" ? "no-op" : entry.content;
  const label = `${name}, index ${index}, term ${entry.term}, ${status}${content ? `: ${content}` : ""}`;
  return h(
    `button.entry.${termClass(entry.term)}${index <= known.commit ? ".committed" : ""}`,
    { title: label, ...scene.pick({ kind: "entry", name, index }, label) },
    h("small", null, `T${entry.term}`),
    h("span", { class: (content ?? "").length > 4 ? "long" : "" }, content),
    flag,
  );
}

/** @type {import("./picture.js").View} */
export const raftView = {
  title: "Raft",
  lanes: ["manager"],
  notable: /^(Became|SteppedDown|Vote|Snapshot|MembershipChanged|ReadAnswered|ProcessPanicked|ManagerStopped)/,
  terms: [
    [
      "Term",
      "A numbered period with at most one leader. Every election starts a new term. Each term has its own colour.",
    ],
    [
      "Election timer",
      "The arc around a server. Hearing the leader refills it. When it runs out, the server becomes a candidate and asks for votes.",
    ],
    ["Majority", "More than half of all servers, including those that are down. Two majorities always share a server."],
    [
      "Committed",
      "The leader commits an entry of its term once a majority has stored it. That entry and all before it are then permanent.",
    ],
    ["Match index", "The last entry that the leader knows a follower has."],
    ["Next index", "The entry that the leader will send to that follower next."],
    ["No-op", "The empty entry that a new leader appends, so that it can commit what it has inherited."],
  ],

  draw(scene) {
    const servers = scene.still("servers", () => raftServers(scene));
    if (!servers.length) return h("p.nothing", null, "There is no Raft group yet. docker swarm init creates it.");
    const ring = scene.still("ring", () =>
      ringOf(
        servers.map(({ name }) => name),
        92,
      ),
    );
    const note = missingMessages(
      scene,
      servers.some(({ state }) => state?.skipsHeartbeats),
    );
    return h(
      "div.split.raft-view",
      { key: "raft" },
      h(
        "svg.ring",
        { viewBox: RING_BOX, role: "group", "aria-label": "Raft servers and their messages" },
        scene.still("links", () => h("g", null, ringLinks(scene, ring, "2377"))),
        h(
          "g",
          null,
          servers.map((server) => serverGlyph(scene, ring, server)),
        ),
        h("g", null, ringMessages(scene, ring, "raft", raftMessageLook)),
      ),
      h(
        "div.beside",
        null,
        scene.still("logs", () => logTable(scene, servers)),
        scene.model.network.at(scene.time).map((text) => h("p.hint.network", null, text)),
        note && h("p.hint", null, note),
      ),
    );
  },

  explain(scene) {
    const { model, time } = scene;
    const servers = raftServers(scene);
    const up = servers.filter(({ state }) => state);
    const total = model.members.at(time).length;
    const needed = majorityOf(total);
    const [leader, other] = leadersAmong(servers);
    const candidates = up.filter(
      ({ state }) => state?.role.endsWith("candidate") && state.term > (leader?.state.term ?? 0),
    );
    if (!total) return "No host is a manager yet.";
    if (up.length < needed)
      return `Only ${up.length} of ${total} servers are up. Without a majority of ${needed}, no leader can be elected and nothing can be committed.`;
    if (other?.state.term === leader?.state.term && other)
      return `${leader.name} and ${other.name} both lead term ${leader.state.term}. Correct Raft never allows this.`;
    if (other)
      return `${leader.name} leads term ${leader.state.term}. ${other.name} has not heard of that term, and still acts as the leader of term ${other.state.term}.`;
    if (candidates.length > 1)
      return `${candidates.map(({ name }) => name).join(" and ")} are candidates at the same time. Each needs ${needed} of ${total} votes, and a server votes only once per term.`;
    if (candidates.length) {
      const { name, state } = candidates[0];
      return `${name} is a candidate in term ${state?.term}. It needs ${needed} of ${total} votes and has ${grantedVotes(state)}, counting its own.`;
    }
    if (!leader)
      return "There is no leader. Nobody tells the followers: they only notice the silence. The first whose timer runs out starts an election.";
    const { term, last, commit, progress } = leader.state;
    const leads = `${leader.name} leads term ${term}.`;
    if (last === commit)
      return `${leads} Its heartbeats refill the followers' election timers. Its whole log is committed.`;
    const copies = 1 + Object.values(progress).filter(([match]) => match >= last).length;
    const count = Object.keys(progress).length
      ? `it knows of ${copies} ${copies === 1 ? "copy" : "copies"} and needs`
      : "it needs";
    return `${leads} Entry ${last} is not committed yet: ${count} ${needed} of ${total}.`;
  },
};
