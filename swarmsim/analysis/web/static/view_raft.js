// @ts-check
// The Raft view: shows the servers with their election timers and votes, the messages in flight, and the logs.

import { compareNatural } from "./docker.js";
import { h } from "./dom.js";
import { raftClients } from "./raft_clients.js";
import { logLayout, logTable, termClass } from "./raft_logs.js";
import { majorities, neededText } from "./recording.js";
import {
  RING_WIDTH,
  isUpperHalf,
  lostAt,
  missingMessagesNote,
  raftRingSize,
  ringLinks,
  ringMessages,
  ringNode,
  layOutRing,
  shortName,
} from "./ring.js";

/** @typedef {import("./picture.js").Scene} Scene */

/** With more servers than this, there is no room to draw a ballot next to each candidate. */
const MAX_SERVERS_WITH_BALLOTS = 5;
const BALLOT_MARKS = { granted: "✓", "in-flight": "●", refused: "✗", open: "" };

function majorityOf(count) {
  return Math.floor(count / 2) + 1;
}

/**
 * Return the Raft servers. While a server is down, its `state` is null and `lastKnown` has its previous state.
 * @param {Scene} scene
 */
function raftServers({ model, recording, time }) {
  const members = model.members.at(time);
  return model.nodes
    .filter((node) => node.manager && node.since <= time)
    .map(({ name }) => ({ name, state: recording.server(name, time), lastKnown: recording.lastKnown(name, time) }))
    .filter(({ name, state }) => state || model.raft || members.includes(name))
    .sort((a, b) => compareNatural(a.name, b.name));
}

/** Return the servers that consider themselves the leader, highest term first. */
function leadersAmong(servers) {
  return servers.filter(({ state }) => state?.role === "leader").sort((a, b) => b.state.term - a.state.term);
}

function grantedVotes(state) {
  return Object.values(state.votes).filter(Boolean).length;
}

/**
 * Return a message's [label, CSS classes]. If a lesson highlights AppendEntries, the label names the previous entry.
 * @param {Scene} scene
 * @param {import("./recording.js").Message} message
 */
function raftMessageStyle({ highlights }, { kind, fields }) {
  const first = fields.prev_log_index + 1;
  const showsPrevious = highlights.some(({ message }) => message === "AppendEntries");
  const previous = showsPrevious ? ` after ${first - 1}, T${fields.prev_log_term}` : "";
  switch (kind) {
    case "RequestVote":
      return ["Vote?", "vote"];
    case "PreVote":
      return ["Pre-vote?", "vote"];
    case "RequestVoteResponse":
    case "PreVoteResponse":
      return fields.vote_granted ? ["✓ Yes", "granted reply"] : ["✗ No", "refused reply"];
    case "AppendEntries":
      if (!fields.count) return ["Append (empty)", "append"];
      return [`Append ${first}${fields.count > 1 ? `–${first + fields.count - 1}` : ""}${previous}`, "append"];
    case "AppendEntriesResponse":
      return fields.success ? [`✓ ${fields.index}`, "append reply"] : [`✗ ${fields.index}`, "refused reply"];
    case "InstallSnapshot":
      return [`Snapshot 1–${fields.last_included_index}`, "append"];
    case "ReadIndex":
      return ["Read?", "vote"];
    case "ReadIndexResponse":
      return ["✓ Read", "vote reply"];
    case "HealthCheck":
      return ["Alive?", "beat"];
    case "Heartbeat":
      return ["♥", "beat"];
    case "Answer":
    case "HeartbeatResponse":
      return ["ok", "beat reply"];
    default:
      return [kind, "append"];
  }
}

function serverRing(servers, width) {
  const names = servers.map(({ name }) => name);
  const ring = layOutRing(names, servers.length > MAX_SERVERS_WITH_BALLOTS ? 64 : 108, width);
  const captions = [...ring.positions.values()].map(([x, y]) => [x, y + captionOffset(ring, [x, y]), 38]);
  return { ...ring, captions };
}

/** Return the vertical offset of a server's role caption. A negative offset is above the server. */
function captionOffset({ positions, radius }, position) {
  if (positions.size > MAX_SERVERS_WITH_BALLOTS) return radius + 20;
  return isUpperHalf(position) ? -(radius + 23) : radius + 23;
}

/** @param {Scene} scene */
function serverGlyph(scene, ring, { name, state, lastKnown }) {
  const { radius } = ring;
  const position = ring.positions.get(name);
  const timer = scene.recording.timer(name, scene.time);
  const isOn = scene.model.byName.get(name).on.at(scene.time);
  const isOutside = scene.model.raft && isOn && !(lastKnown?.voters ?? []).includes(name);
  let role = state?.role ?? (isOn ? "stopped" : "down");
  if (isOutside && role !== "leader") role = "outside";
  const isCrowded = ring.positions.size > MAX_SERVERS_WITH_BALLOTS;
  const isCandidate = role.endsWith("candidate");
  const side = isUpperHalf(position) ? -1 : 1;
  const awaitsWinner = role === "follower" && !state.leader && state.votedFor && state.votedFor !== name;
  const roleCaption = { leader: "★ leader", outside: "not a member" }[role] ?? role;
  const caption = awaitsWinner ? `voted for ${shortName(state.votedFor, 8)}` : roleCaption;
  const width = 14 + 7.6 * caption.length;
  const votes = isCandidate && isCrowded && `✓ ${grantedVotes(state)}/${state.voters.length}`;
  const lines = [!scene.hides("terms") && `term ${lastKnown?.term ?? 0}`, votes].filter(Boolean);
  const top = -7 * lines.length;
  return ringNode(
    scene,
    `g.server.${role}`,
    { name, state: role, position },
    h("circle.track", { r: radius + 7 }),
    timer &&
      !isOutside &&
      h("circle.timer", {
        r: radius + 7,
        class: timer.left < timer.length / 5 ? "urgent" : "",
        pathLength: 1,
        "stroke-dasharray": `${(Math.ceil((300 * timer.left) / timer.length) / 300).toFixed(3)} 1`,
        transform: "rotate(-90)",
      }),
    h("circle.body", { r: radius, class: state ? termClass(scene, scene.hides("terms") ? 1 : state.term) : "" }),
    h("text.name", { y: top, class: name.length > 4 ? "long" : "" }, shortName(name, 8)),
    lines.map((text, i) => h("text.term", { y: top + 18 + 14 * i }, text)),
    h(
      "g.caption",
      { transform: `translate(0 ${captionOffset(ring, position)})` },
      h("rect", { x: -width / 2, y: -10, width, height: 20, rx: 10 }),
      h("text", null, caption),
    ),
    isCandidate &&
      !isCrowded &&
      !state.joint?.length &&
      h(
        "g.ballot",
        { transform: `translate(0 ${side * (radius + 46)})` },
        ballot(state, votesInFlight(scene, name, state), side),
      ),
  );
}

/**
 * Count the granted votes in flight to a candidate. A vote that will be lost counts until it is shown as lost.
 * @param {Scene} scene
 */
function votesInFlight({ recording, time }, name, state) {
  const responseKind = state.role === "candidate" ? "RequestVoteResponse" : "PreVoteResponse";
  const term = state.role === "candidate" ? state.term : state.term + 1;
  const grantsVote = ({ kind, dst, fields }) =>
    kind === responseKind && dst === name && fields.term === term && fields.vote_granted;
  const voters = recording
    .recentMessages("raft", time, 0)
    .filter(grantsVote)
    .filter((message) => time < lostAt(message) && !(message.src in state.votes))
    .map((message) => message.src);
  return new Set(voters).size;
}

/** Draw one box per voter, granted votes first and then those in flight, with a line at the majority. */
function ballot(state, inFlight, side) {
  const [granted, total] = [grantedVotes(state), state.voters.length];
  const refused = Object.keys(state.votes).length - granted;
  const left = -total * 10;
  const boxKind = (i) => {
    if (i < granted) return "granted";
    if (i < granted + inFlight) return "in-flight";
    return i >= total - refused ? "refused" : "open";
  };
  const boxes = state.voters.map((_, i) => {
    const kind = boxKind(i);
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
    h("text.tally", { y: side * 20 }, `has ${granted} of ${total} votes, needs ${majorityOf(total)}`),
  ];
}

/** Return whether a voter supports a server: it has voted for the candidate, or confirmed the leader's last entry. */
function supports({ name, state }, voter) {
  if (state.role !== "leader") return Boolean(state.votes[voter]);
  return voter === name || state.progress[voter]?.[0] >= state.last;
}

/** Explain why a leader has not committed `entry`, the last one in its log. */
function whyUncommitted(entry, leader) {
  const { term, last, progress } = leader.state;
  if (entry && entry.term < term)
    return `Entry ${last} is from term ${entry.term}, so counting its copies must not commit it. Committing a later entry of term ${term} commits it too.`;
  const groups = majorities(leader.state, (voter) => supports(leader, voter));
  if (groups.every(({ count, needed }) => count >= needed))
    return `A majority has entry ${last}, but the leader's commit index has not reached it yet.`;
  const copies = groups.map(({ count, label }) => `${count} ${label}`.trim()).join(" and ");
  const known = Object.keys(progress).length ? `knows of ${copies} ${copies === "1" ? "copy" : "copies"} and ` : "";
  return `Entry ${last} is not committed yet: it ${known}needs ${neededText(leader.state)}.`;
}

/** In a run whose members change, draw the majorities that the leaders and the latest candidates count. */
function majorityCards(servers) {
  const candidates = servers.filter(({ state }) => state?.role.endsWith("candidate"));
  const card = (server) => {
    const { name, state } = server;
    const line = ({ label, names, count, needed }) =>
      h(
        `p.voters.${count >= needed ? "met" : "unmet"}`,
        null,
        h("b", null, label),
        names.map((voter) => h("i", { class: supports(server, voter) ? "agrees" : "" }, shortName(voter, 5))),
        h("span", null, `${count >= needed ? "✓" : "✗"} has ${count}, needs ${needed}`),
      );
    const title = state.role === "leader" ? `copies of entry ${state.last}` : `votes in term ${state.term}`;
    const lines = majorities(state, (voter) => supports(server, voter)).map(line);
    return h("section", { key: name }, h("h3", null, `${name} counts ${title}`), lines);
  };
  const leaders = leadersAmong(servers).filter(({ state }) => state.last);
  const counting = [...leaders, ...candidates.sort((a, b) => b.state.term - a.state.term)];
  return h("div.majorities", null, counting.slice(0, 2).map(card));
}

/**
 * Describe the latest violation of Raft's safety properties, or return "" if there is none.
 * @param {Scene} scene
 */
function safetyViolation({ model, time, since, hides }) {
  const violations = model.verdicts.find(({ name }) => name === "raft safety")?.broken ?? [];
  const [, text] = violations.findLast(([at]) => since <= at && at <= time) ?? [];
  return text && !hides("violations") ? `Raft's safety is violated: ${text}.` : "";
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
    ["Data", "What a server's committed entries add up to, if they are assignments such as x=1."],
    ["Snapshot", "A copy of a server's data, which replaces all entries up to its last index."],
    ["No-op", "The empty entry that a new leader appends, so that it can commit what it has inherited."],
  ],

  draw(scene) {
    const servers = scene.memo("servers", () => raftServers(scene));
    if (!servers.length) return h("p.nothing", null, "There is no Raft group yet. docker swarm init creates it.");
    const { width, height } = raftRingSize(scene);
    const ring = scene.memo("ring", () => serverRing(servers, width), width);
    const skipsHeartbeats = servers.some(({ state }) => state?.skipsHeartbeats);
    const note = missingMessagesNote(scene, skipsHeartbeats);
    const layout = scene.memo("layout", () => logLayout(scene, servers));
    const violation = safetyViolation(scene);
    const showsOnlyRing = scene.hides("logs") && !violation;
    const viewBox = `${(RING_WIDTH - width) / 2} 0 ${width} ${height}`;
    const glyphs = servers.map((server) => serverGlyph(scene, ring, server));
    const messages = ringMessages(scene, ring, "raft", (message) => raftMessageStyle(scene, message));
    return h(
      "div.split.raft-view",
      {
        key: "raft",
        class: showsOnlyRing ? "alone" : layout.isStacked && "stacked",
        style: { "--beside": `${100 * layout.widthRatio}%` },
      },
      h(
        "svg.ring",
        { viewBox, role: "group", "aria-label": "Raft servers and their messages" },
        scene.memo("links", () => h("g", null, ringLinks(scene, ring, "2377"))),
        scene.memo("clients", () => h("g", null, raftClients(scene, ring))),
        h("g", null, glyphs),
        h("g", null, messages),
      ),
      h(
        "div.beside",
        null,
        violation && h("p.violation", { role: "status" }, violation),
        !scene.hides("logs") && scene.memo("logs", () => logTable(scene, servers, leadersAmong(servers)[0], layout)),
        scene.model.network.at(scene.time).map((text) => h("p.hint.network", null, text)),
        note && h("p.hint", null, note),
      ),
      layout.hasMembers && scene.time < scene.recording.until && scene.memo("majorities", () => majorityCards(servers)),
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
    if (other && other.state.term === leader.state.term)
      return `${leader.name} and ${other.name} both lead term ${leader.state.term}. Correct Raft never allows this.`;
    if (safetyViolation(scene)) return safetyViolation(scene);
    if (up.length < needed && !up.some(({ state }) => state?.joint?.length))
      return `Only ${up.length} of ${total} servers are up. Without a majority of ${needed}, no leader can be elected and nothing can be committed.`;
    if (other)
      return `${leader.name} leads term ${leader.state.term}. ${other.name} has not heard of that term, and still acts as the leader of term ${other.state.term}.`;
    if (candidates.length > 1)
      return `${new Intl.ListFormat("en-GB").format(candidates.map(({ name }) => name))} are candidates at the same time. Each needs ${neededText(candidates[0].state)} votes, and a server votes only once per term.`;
    if (candidates.length) {
      const { name, state } = candidates[0];
      return `${name} is a candidate in term ${state?.term}. It needs ${neededText(state)} votes and has ${grantedVotes(state)}, counting its own.`;
    }
    if (!leader)
      return "There is no leader. Nobody tells the followers: they only notice the silence. The first whose timer runs out starts an election.";
    const { term, last, commit } = leader.state;
    const leads = `${leader.name} leads term ${term}.`;
    if (commit > last) return `${leads} Its commit index, ${commit}, is past the end of its log.`;
    if (last === commit)
      return `${leads} Its heartbeats refill the followers' election timers. ${last ? "Its whole log is committed" : "Its log is empty"}.`;
    return `${leads} ${whyUncommitted(scene.recording.entry(leader.name, last, time), leader)}`;
  },
};
