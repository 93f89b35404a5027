// @ts-check
// The Gossip view: shows the probes and updates that nodes exchange, and each node's status according to the three
// failure detectors (Raft, the dispatcher and gossip). An update is a gossiped fact about a node or a task's endpoint.

import { managerStatus, compareNatural } from "./docker.js";
import { h } from "./dom.js";
import { formatSeconds } from "./model.js";
import {
  RING_BOX,
  RING_WIDTH,
  pathBetween,
  missingMessagesNote,
  translateTo,
  ringLinks,
  ringMessages,
  ringNode,
  layOutRing,
  shortName,
} from "./ring.js";
import { renderLimited, taskChip } from "./view_cluster.js";

/** @typedef {import("./picture.js").Scene} Scene */

const MAX_GOSSIP_NODES = 24;
const PEER_STATES = { PeerSuspected: "suspect", PeerDeclaredDead: "dead", PeerRecovered: "alive" };
const GOSSIP_STYLES = {
  Ping: ["ping", "probe"],
  StreamPing: ["TCP ping", "probe"],
  Ack: ["ack", "probe reply"],
  StreamAck: ["ack", "probe reply"],
  Nack: ["nack", "refused reply"],
  Packet: ["news", "news"],
};

const MESSAGE_LEGEND = [
  ["probe", "ping and ack"],
  ["vote", "ping through others"],
  ["news", "news"],
  ["beat", "full sync"],
  ["lost", "lost"],
];

/** @param {import("./recording.js").Message} message */
function gossipMessageStyle({ kind, fields }) {
  return kind === "IndirectPing"
    ? [`ping ${shortName(fields.target, 6)}?`, "vote"]
    : (GOSSIP_STYLES[kind] ?? ["sync", "beat"]);
}

function eventsOfKinds(model, kinds, time) {
  return kinds.flatMap((kind) => model.ofKind(kind, time)).sort((a, b) => a - b);
}

/** For each node, return the observers that consider it suspect or dead. A crash or leave resets an observer. */
function peerStatesByNode({ model, recording, time }) {
  const peerStates = new Map(model.nodes.map(({ name }) => [name, new Map()]));
  for (const seq of eventsOfKinds(model, [...Object.keys(PEER_STATES), "HostCrashed", "NodeLeft"], time)) {
    const peerState = PEER_STATES[model.kindOf(seq)];
    const observers = peerStates.get(model.field(seq, "peer"));
    const observer = model.host(seq);
    if (!peerState) for (const states of peerStates.values()) states.delete(observer);
    else if (peerState === "alive") observers?.delete(observer);
    else if (peerState === "dead" || time >= recording.until) observers?.set(observer, peerState);
  }
  // While the recording lasts, suspicions come from it instead of from the events.
  for (const { name } of model.nodes) {
    for (const [peer] of recording.suspects(name, time) ?? []) peerStates.get(peer)?.set(name, "suspect");
  }
  return peerStates;
}

/** Return the update that started to spread most recently, with the time at which each node received it. */
function latestUpdate({ model, recording, time }) {
  const updates = new Map();
  const kinds = ["PeerDeclaredDead", "PeerRecovered", "EndpointLearned", "EndpointDropped"];
  for (const seq of eventsOfKinds(model, kinds, time).slice(-3000)) {
    const { node, peer, task, name, network } = model.fields(seq);
    const kind = model.kindOf(seq);
    const key = `${kind} ${peer ?? task} ${network}`;
    const text = peer
      ? `${peer} is ${PEER_STATES[kind]}`
      : `${name} ${kind === "EndpointLearned" ? "takes traffic" : "is gone"}`;
    if (updates.get(key)?.receivedAt.has(node)) updates.delete(key); // the same update is spreading again
    if (!updates.has(key))
      updates.set(key, { text, peer, endpoint: `${task} ${network}`, since: model.time(seq), receivedAt: new Map() });
    updates.get(key).receivedAt.set(node, model.time(seq));
  }
  for (const { name } of model.nodes) {
    for (const [peer, since] of recording.suspects(name, time) ?? []) {
      const update = updates.get(peer) ?? { text: `${peer} is suspect`, peer, since, receivedAt: new Map() };
      update.since = Math.min(since, update.since);
      update.receivedAt.set(name, since);
      updates.set(peer, update);
    }
  }
  // Updates about nodes are rarer than updates about tasks, so keep showing them for a while.
  const recent = [...updates.values()].sort((a, b) => a.since - b.since);
  return recent.findLast(({ peer, since }) => peer && time - since < 6e6) ?? recent.at(-1);
}

/** @param {Scene} scene */
function gossipState(scene) {
  const { model, time } = scene;
  const present = model.nodes.filter((node) => node.since <= time && node.state.at(time));
  const nodes = present.slice(0, MAX_GOSSIP_NODES).sort((a, b) => compareNatural(a.name, b.name));
  const update = latestUpdate(scene);
  // An update about a task goes only to the nodes on the task's network.
  const recipients = update && !update.peer && scene.recording.value(update.endpoint, "audience", time);
  const isRecipient = (name) => !recipients || recipients.includes(name) || update.receivedAt.has(name);
  const audience = present.filter(({ name, on }) => on.at(time) && name !== update?.peer && isRecipient(name));
  const receivedCount = audience.filter(({ name }) => update?.receivedAt.has(name)).length;
  return { present, nodes, update, audience, receivedCount, peerStates: peerStatesByNode(scene) };
}

/** @param {Scene} scene */
function gossipNodeGlyph(scene, ring, node, { update, peerStates, present }) {
  const { name } = node;
  const isOn = node.on.at(scene.time);
  const states = [...peerStates.get(name).values()];
  const status = ["dead", "suspect"].find((state) => states.includes(state)) ?? "";
  const receivedAt = isOn ? update?.receivedAt.get(name) : undefined;
  const isInformed = receivedAt !== undefined;
  const delay = isInformed ? `+${((receivedAt - update.since) / 1e6).toFixed(1)} s` : "";
  const subtitle = isOn ? delay : "off";
  const isSmall = ring.radius < 27;
  const observers = present.filter((other) => other !== node && other.on.at(scene.time)).length;
  const badge = isSmall ? status : `${status} ${states.filter((state) => state === status).length}/${observers}`;
  const width = 12 + 8.2 * badge.length;
  return ringNode(
    scene,
    `g.server.gossiper${isOn ? "" : ".down"}${isInformed ? ".informed" : ""}${status && `.${status}`}`,
    { name, state: isOn ? "on" : "off", position: ring.positions.get(name) },
    h("circle.track", { r: ring.radius + 5 }),
    h("circle.body", { r: ring.radius }),
    h(
      "text.name",
      { y: isSmall || !subtitle ? 0 : -6, class: isSmall || name.length > 4 ? "long" : "" },
      shortName(name, isSmall ? 5 : 8),
    ),
    !isSmall && h("text.term", { y: 13 }, subtitle),
    status &&
      h(
        "g.caption",
        { transform: `translate(0 ${ring.radius + 8})` },
        h("rect", { x: -width / 2, y: -10, width, height: 20, rx: 10 }),
        h("text", null, badge),
      ),
  );
}

/** @param {Scene} scene */
function detectorRow(scene, node, { present, peerStates }) {
  const { model, time } = scene;
  const { name, on, state } = model.node(node, time);
  const isMember = model.members.at(time).includes(name);
  let raft = "–";
  if (isMember) raft = model.leader.at(time) ? managerStatus(model, name, time) : "no leader";
  const observers = present.filter((other) => other !== node && other.on.at(time)).length;
  const count = (peerState) => [...peerStates.get(name).values()].filter((value) => value === peerState).length;
  const reports = ["dead", "suspect"].filter(count).map((peerState) => `${peerState} ${count(peerState)}/${observers}`);
  const heartbeatAt = scene.recording.lastHeartbeat(name, time);
  const showsHeartbeat = heartbeatAt !== null && (scene.sendsHeartbeats || !on);
  const age = showsHeartbeat && ` ♥ ${Math.floor((time - heartbeatAt) / 1e6)} s`;
  const cell = (text, isBad, ...extra) => h("td", null, h("span", { class: isBad ? "alarm" : "" }, text), extra);
  return h(
    "tr",
    { key: name },
    h("th", { scope: "row" }, name),
    cell(on ? "on" : "off", !on),
    cell(raft, raft === "Unreachable"),
    cell(state, state !== "READY", age && h("small", { title: "Time since the agent sent a heartbeat" }, age)),
    cell(reports.join(", ") || "alive", reports.length),
  );
}

/**
 * Return the latest client, the node that it connects to, and the endpoints in that node's load balancer. Return null
 * if there is no client.
 * @param {Scene} scene
 */
function meshRoute(scene) {
  const { model, time } = scene;
  const client = model
    .ofKind("ClientStarted", time)
    .map((seq) => model.fields(seq))
    .findLast(({ nodes, host_mode, until }) => nodes && host_mode === "False" && time < Number(until || Infinity));
  const node = client && model.byName.get(client.nodes.split(", ")[0]);
  if (!node?.on.at(time)) return null;
  const endpoints = new Map();
  for (const seq of eventsOfKinds(model, ["EndpointLearned", "EndpointDropped", "HostCrashed", "NodeLeft"], time)) {
    if (model.host(seq) !== node.name) continue;
    const task = model.tasksById.get(model.field(seq, "task"));
    // An event without a task is a crash or a leave, which empties the load balancer.
    if (!task) endpoints.clear();
    else if (model.kindOf(seq) === "EndpointDropped") endpoints.delete(task);
    else if (task.service === client.service) endpoints.set(task, model.field(seq, "name"));
  }
  return { client, node, endpoints };
}

/** Return the number of requests lost so far, or null until the run's details have been loaded. */
function lostRequests({ model, time }) {
  const losses = model.clients.findLast(({ since }) => since <= time)?.losses;
  if (!losses) return null;
  const elapsedFraction = (since, until) =>
    time >= until ? 1 : Math.max(0, (time - since) / Math.max(1, until - since));
  return Math.round(losses.reduce((sum, [since, until, count]) => sum + count * elapsedFraction(since, until), 0));
}

/**
 * Draw the route of the requests: from the client to its entry node, and from there to each container's node.
 * @param {Scene} scene
 */
function meshArrows(scene, ring, { node, endpoints }) {
  const { model, time } = scene;
  const entry = ring.positions.get(node.name);
  if (!entry) return null;
  const client = [entry[0] > RING_WIDTH / 2 ? RING_WIDTH - 40 : 40, 22];
  const arrow = (from, to, isLost) => {
    const path = pathBetween(from, to, ring.radius + 10, 0);
    const [[x1, y1], [x2, y2]] = [from === client ? client : path.at(0), path.at(1)];
    return h(
      `g.client.${isLost ? "failed" : "flowing"}`,
      null,
      h("line", { x1, y1, x2, y2, "stroke-dashoffset": -Math.round(time / 40_000) }),
      h("path", { d: "M-7 -8L9 0L-7 8Z", transform: `${translateTo([x2, y2])} rotate(${path.angle})` }),
    );
  };
  const targets = [...endpoints.keys()].map((task) => {
    const to = ring.positions.get(model.storedTask(task, time)?.node);
    return to && to !== entry && arrow(entry, to, !task.container.at(time));
  });
  const box = h("rect", { x: -34, y: -15, width: 68, height: 30, rx: 6 });
  return [
    arrow(client, entry, false),
    targets,
    h("g.client.flowing", { transform: translateTo(client) }, box, h("text.request", null, "client")),
  ];
}

/** @param {Scene} scene */
function routeCard(scene, { client, node, endpoints }) {
  const { model, time } = scene;
  const lost = lostRequests(scene);
  const chip = ([task, name]) => {
    const label = `${name} on ${model.storedTask(task, time)?.node}`;
    return task.container.at(time)
      ? taskChip(scene, task, label, "running")
      : taskChip(scene, task, label, "gone", "dead, so these requests are lost");
  };
  return h(
    "div.rumour.route",
    null,
    h("p", null, "A client asks ", h("b", null, `${node.name}:${client.port}`), ", which forwards to:"),
    h("div.chips", null, endpoints.size ? renderLimited([...endpoints], 6, chip) : h("span.bad", null, "no container")),
    lost !== null && h("p.lost-requests", { class: lost ? "bad" : "hint" }, `Requests lost so far: ${lost}`),
  );
}

/** @type {import("./picture.js").View} */
export const gossipView = {
  title: "Gossip",
  lanes: ["node"],
  notable: /^(Peer|Endpoint|HeartbeatExpired|GossipKeys|BecameLeader)/,
  terms: [
    ["Probe", "Every second, each node pings one other. Without an ack, it asks up to three others to try."],
    ["Suspect", "Nobody got an ack. The node can refute this; if it does not in time, it is declared dead."],
    [
      "News",
      "Each node passes what it has learned to three random nodes every 200 ms, so it spreads like an infection.",
    ],
    [
      "Three detectors",
      "Raft watches managers, the dispatcher watches agents' heartbeats, and gossip steers traffic. Only the dispatcher's verdict gets tasks replaced.",
    ],
  ],

  draw(scene) {
    const state = scene.memo("state", () => gossipState(scene));
    const { nodes, update, audience, receivedCount } = state;
    if (!nodes.length) return h("p.nothing", null, "No host is in a swarm yet, so there is no gossip.");
    const names = nodes.map(({ name }) => name);
    const ring = scene.memo("ring", () => layOutRing(names, 54));
    const skipsProbes = !scene.sendsHeartbeats && !scene.recording.recentMessages("gossip", scene.time, 2e6).length;
    const note = missingMessagesNote(scene, skipsProbes);
    const quarterSecond = Math.floor(scene.time / 250_000);
    const route = scene.memo("route", () => meshRoute(scene), quarterSecond);
    const showsProbes = !scene.hides("probes");
    const updatesOnlyStyle = (message) => (message.fields.news ? GOSSIP_STYLES.Packet : null);
    const styleOf = showsProbes ? gossipMessageStyle : updatesOnlyStyle;
    const density = nodes.length > 8 ? "dense" : "";
    const glyphs = () => nodes.map((node) => gossipNodeGlyph(scene, ring, node, state));
    const rows = () => nodes.map((node) => detectorRow(scene, node, state));
    const headers = ["node", "really", "Raft", "dispatcher", "gossip"].map((text) => h("th", { scope: "col" }, text));
    const detectorTable = () =>
      h(
        "table.beliefs",
        { class: density },
        h("caption", null, "What each failure detector believes"),
        h("thead", null, h("tr", null, headers)),
        h("tbody", null, rows()),
      );
    return h(
      "div.split.gossip-view",
      { key: "gossip" },
      h(
        "svg.ring",
        { viewBox: RING_BOX, role: "group", "aria-label": "Nodes and their gossip", class: density },
        scene.memo("links", () => h("g", null, ringLinks(scene, ring, "7946/udp", nodes.length > 10))),
        h("g", null, route && meshArrows(scene, ring, route)),
        scene.memo("nodes", () => h("g", null, glyphs())),
        h("g", null, ringMessages(scene, ring, "gossip", styleOf, nodes.length > 8 ? 0 : 8)),
      ),
      h(
        "div.beside",
        { tabindex: 0, role: "group", "aria-label": "Updates and failure detectors" },
        update &&
          h(
            "div.rumour",
            null,
            h("p", null, "Latest news: ", h("b", null, update.text)),
            h("div.meter", {
              style: {
                "--share": receivedCount / Math.max(1, audience.length),
                "--pips": audience.length <= MAX_GOSSIP_NODES ? audience.length : 1,
              },
            }),
            h(
              "p.hint",
              null,
              `${receivedCount} of ${audience.length} nodes have heard it. They are filled in the ring.`,
              !update.peer &&
                audience.length < state.present.length &&
                " Only running nodes on the task's network count.",
            ),
          ),
        route && routeCard(scene, route),
        !scene.hides("detectors") && scene.memo("beliefs", detectorTable, quarterSecond),
        h(
          "p.legend",
          null,
          MESSAGE_LEGEND.filter(([kind]) => showsProbes || kind === "news").map(([kind, text]) =>
            h("span", null, h(`i.message.${kind}`, null, "➤"), text),
          ),
        ),
        state.present.length > nodes.length &&
          h("p.hint", null, `${state.present.length - nodes.length} more nodes are not shown.`),
        note && h("p.hint", null, note),
      ),
    );
  },

  explain(scene) {
    const { update, audience, receivedCount, present, peerStates } = gossipState(scene);
    const { time } = scene;
    const unnoticed = present.find((node) => !node.on.at(time) && !peerStates.get(node.name)?.size);
    if (unnoticed)
      return `${unnoticed.name} is off, but gossip has not noticed. It will when another node happens to probe it and gets no ack.`;
    const reportCount = ({ name }) => peerStates.get(name)?.size ?? 0;
    const [mostSuspected] = [...present].sort((a, b) => reportCount(b) - reportCount(a));
    const states = [...(peerStates.get(mostSuspected?.name)?.values() ?? [])];
    if (states.includes("suspect"))
      return `${mostSuspected.name} is suspected, because a probe got no ack. Unless it refutes that in time, it is declared dead.`;
    if (states.length)
      return `Gossip has declared ${mostSuspected.name} dead, so it gets no traffic. The dispatcher decides by itself, and lists it as ${mostSuspected.state.at(time)}.`;
    if (update && time - update.since < 5e6)
      return `The news “${update.text}” began to spread at ${formatSeconds(update.since)}. ${receivedCount} of ${audience.length} nodes have heard it.`;
    return "Every node probes one other node each second. There is no leader in gossip, and no node talks to all others at once.";
  },
};
