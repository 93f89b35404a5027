// @ts-check
// The Gossip view: probes and news between all nodes, and what each failure detector believes about each node.

import { managerStatus, natural } from "./docker.js";
import { h } from "./dom.js";
import { seconds } from "./model.js";
import {
  RING_BOX,
  RING_WIDTH,
  lane,
  missingMessages,
  placeAt,
  ringLinks,
  ringMessages,
  ringOf,
  shortName,
} from "./ring.js";
import { limited, taskChip } from "./view_cluster.js";

/** @typedef {import("./picture.js").Scene} Scene */

const MAX_GOSSIPERS = 24;
const OPINIONS = { PeerSuspected: "suspect", PeerDeclaredDead: "dead", PeerRecovered: "alive" };
const PROBE_LOOKS = {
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
];

/** @param {import("./recording.js").Message} message */
function gossipMessageLook({ kind, fields }) {
  return kind === "IndirectPing"
    ? [`ping ${shortName(fields.target, 6)}?`, "vote"]
    : (PROBE_LOOKS[kind] ?? ["sync", "beat"]);
}

function eventsOfKinds(model, kinds, time) {
  return kinds.flatMap((kind) => model.ofKind(kind, time)).sort((a, b) => a - b);
}

/** For each node, the observers that do not take it for alive. An observer forgets all when it goes down or leaves. */
function gossipOpinions({ model, recording, time }) {
  const opinions = new Map(model.nodes.map(({ name }) => [name, new Map()]));
  for (const seq of eventsOfKinds(model, [...Object.keys(OPINIONS), "HostCrashed", "NodeLeft"], time)) {
    const opinion = OPINIONS[model.kindOf(seq)];
    const about = opinions.get(model.field(seq, "peer"));
    if (!opinion) for (const one of opinions.values()) one.delete(model.host(seq));
    else if (opinion === "alive") about?.delete(model.host(seq));
    else if (opinion === "dead" || time >= recording.until) about?.set(model.host(seq), opinion);
  }
  for (const { name } of model.nodes) {
    for (const [peer] of recording.suspects(name, time) ?? []) opinions.get(peer)?.set(name, "suspect");
  }
  return opinions;
}

/** The piece of news that began to spread last, and when each node learned it. */
function latestNews({ model, recording, time }) {
  const all = new Map();
  for (const seq of eventsOfKinds(
    model,
    ["PeerDeclaredDead", "PeerRecovered", "EndpointLearned", "EndpointDropped"],
    time,
  ).slice(-3000)) {
    const { node, peer, task, name, network } = model.fields(seq);
    const kind = model.kindOf(seq);
    const key = `${kind} ${peer ?? task} ${network}`;
    const text = peer
      ? `${peer} is ${OPINIONS[kind]}`
      : `${name} ${kind === "EndpointLearned" ? "takes traffic" : "is gone"}`;
    if (all.get(key)?.heard.has(node)) all.delete(key); // the same news for a second time
    if (!all.has(key))
      all.set(key, { text, peer, endpoint: `${task} ${network}`, since: model.time(seq), heard: new Map() });
    all.get(key).heard.set(node, model.time(seq));
  }
  for (const { name } of model.nodes) {
    for (const [peer, since] of recording.suspects(name, time) ?? []) {
      const news = all.get(peer) ?? { text: `${peer} is suspect`, peer, since, heard: new Map() };
      all.set(peer, { ...news, since: Math.min(since, news.since), heard: news.heard.set(name, since) });
    }
  }
  // News about a node is rarer than news about tasks, so it stays in the picture for a while.
  const recent = [...all.values()].sort((a, b) => a.since - b.since);
  return recent.findLast(({ peer, since }) => peer && time - since < 6e6) ?? recent.at(-1);
}

/** @param {Scene} scene */
function gossipState(scene) {
  const { model, time } = scene;
  const present = model.nodes.filter((node) => node.since <= time && node.state.at(time));
  const nodes = present.slice(0, MAX_GOSSIPERS).sort((a, b) => natural(a.name, b.name));
  const news = latestNews(scene);
  // News about a task is only for the nodes on its network.
  const meant = news && !news.peer && scene.recording.value(news.endpoint, "audience", time);
  const isMeant = (name) => !meant || meant.includes(name) || news.heard.has(name);
  const audience = present.filter(({ name, on }) => on.at(time) && name !== news?.peer && isMeant(name));
  const informed = audience.filter(({ name }) => news?.heard.has(name)).length;
  return { present, nodes, news, audience, informed, opinions: gossipOpinions(scene) };
}

/** @param {Scene} scene */
function gossiper(scene, ring, node, { news, opinions, present }) {
  const { name } = node;
  const isOn = node.on.at(scene.time);
  const held = [...opinions.get(name).values()];
  const status = held.includes("dead") ? "dead" : held.length ? "suspect" : "";
  const heard = isOn ? news?.heard.get(name) : undefined;
  const isSmall = ring.radius < 27;
  const observers = present.filter((other) => other !== node && other.on.at(scene.time)).length;
  const badge = isSmall ? status : `${status} ${held.filter((one) => one === status).length}/${observers}`;
  const width = 12 + 8.2 * badge.length;
  const label = `${name}: ${isOn ? "on" : "off"} ${status}`;
  return h(
    `g.server.gossiper${isOn ? "" : ".down"}${heard === undefined ? "" : ".informed"}${status && `.${status}`}`,
    { key: name, transform: placeAt(ring.places.get(name)), ...scene.pick({ kind: "node", name }, label) },
    h("circle.track", { r: ring.radius + 5 }),
    h("circle.body", { r: ring.radius }),
    h(
      "text.name",
      { y: isSmall || (isOn && heard === undefined) ? 0 : -6, class: isSmall || name.length > 4 ? "long" : "" },
      shortName(name, isSmall ? 5 : 8),
    ),
    !isSmall &&
      h(
        "text.term",
        { y: 13 },
        !isOn ? "off" : heard === undefined ? "" : `+${((heard - news.since) / 1e6).toFixed(1)} s`,
      ),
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
function beliefRow(scene, node, { present, opinions }) {
  const { model, time } = scene;
  const { name, on, state } = model.node(node, time);
  const isMember = model.members.at(time).includes(name);
  const raft = !isMember ? "–" : model.leader.at(time) ? managerStatus(model, name, time) : "no leader";
  const observers = present.filter((other) => other !== node && other.on.at(time)).length;
  const count = (opinion) => [...opinions.get(name).values()].filter((one) => one === opinion).length;
  const doubts = ["dead", "suspect"].filter(count).map((opinion) => `${opinion} ${count(opinion)}/${observers}`);
  const beat = scene.recording.lastHeartbeat(name, time);
  const showsBeat = beat !== null && (scene.sendsHeartbeats || !on);
  const cell = (text, isBad, ...more) => h("td", null, h("span", { class: isBad ? "alarm" : "" }, text), more);
  return h(
    "tr",
    { key: name },
    h("th", { scope: "row" }, name),
    cell(on ? "on" : "off", !on),
    cell(raft, raft === "Unreachable"),
    cell(
      state,
      state !== "READY",
      showsBeat &&
        h("small", { title: "Time since the agent sent a heartbeat" }, ` ♥ ${Math.floor((time - beat) / 1e6)} s`),
    ),
    cell(doubts.join(", ") || "alive", doubts.length),
  );
}

/**
 * The latest client, the node that it asks, and the containers that this node has heard of. Null without a client.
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
  const known = new Map();
  for (const seq of eventsOfKinds(model, ["EndpointLearned", "EndpointDropped", "HostCrashed", "NodeLeft"], time)) {
    if (model.host(seq) !== node.name) continue;
    const task = model.tasksById.get(model.field(seq, "task"));
    if (!task) known.clear();
    else if (model.kindOf(seq) === "EndpointDropped") known.delete(task);
    else if (task.service === client.service) known.set(task, model.field(seq, "name"));
  }
  return { client, node, known };
}

/** The requests lost so far, from the details of the run; null until those have arrived. */
function lostRequests({ model, time }) {
  const losses = model.clients.findLast(({ since }) => since <= time)?.losses;
  const share = (since, until) => (time >= until ? 1 : Math.max(0, (time - since) / Math.max(1, until - since)));
  return losses
    ? Math.round(losses.reduce((sum, [since, until, count]) => sum + count * share(since, until), 0))
    : null;
}

/**
 * The way of the requests: from the client to the node that it asks, and on to each container's node.
 * @param {Scene} scene
 */
function meshArrows(scene, ring, { node, known }) {
  const { model, time } = scene;
  const entry = ring.places.get(node.name);
  if (!entry) return null;
  const client = [entry[0] > RING_WIDTH / 2 ? RING_WIDTH - 40 : 40, 22];
  const arrow = (from, to, isLost) => {
    const way = lane(from, to, ring.radius + 10, 0);
    const [[x1, y1], [x2, y2]] = [from === client ? client : way.at(0), way.at(1)];
    return h(
      `g.client.${isLost ? "failed" : "flowing"}`,
      null,
      h("line", { x1, y1, x2, y2, "stroke-dashoffset": -Math.round(time / 40_000) }),
      h("path", { d: "M-7 -8L9 0L-7 8Z", transform: `${placeAt([x2, y2])} rotate(${way.angle})` }),
    );
  };
  const targets = [...known.keys()].map((task) => {
    const to = ring.places.get(model.held(task, time)?.node);
    return to && to !== entry && arrow(entry, to, !task.container.at(time));
  });
  const box = h("rect", { x: -34, y: -15, width: 68, height: 30, rx: 6 });
  return [
    arrow(client, entry, false),
    targets,
    h("g.client.flowing", { transform: placeAt(client) }, box, h("text.request", null, "client")),
  ];
}

/** @param {Scene} scene */
function routeCard(scene, { client, node, known }) {
  const { model, time } = scene;
  const lost = lostRequests(scene);
  const chip = ([task, name]) => {
    const label = `${name} on ${model.held(task, time)?.node}`;
    return task.container.at(time)
      ? taskChip(scene, task, label, "running")
      : taskChip(scene, task, label, "gone", "dead, so these requests are lost");
  };
  return h(
    "div.rumour.route",
    null,
    h("p", null, "A client asks ", h("b", null, `${node.name}:${client.port}`), ", which forwards to:"),
    h("div.chips", null, known.size ? limited([...known], 6, chip) : h("span.bad", null, "no container")),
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
    const state = scene.still("state", () => gossipState(scene));
    const { nodes, news, audience, informed } = state;
    if (!nodes.length) return h("p.nothing", null, "No host is in a swarm yet, so there is no gossip.");
    const ring = scene.still("ring", () =>
      ringOf(
        nodes.map(({ name }) => name),
        54,
      ),
    );
    const note = missingMessages(
      scene,
      !scene.sendsHeartbeats && !scene.recording.around("gossip", scene.time, 2e6).length,
    );
    const quarter = Math.floor(scene.time / 250_000);
    const route = scene.still("route", () => meshRoute(scene), quarter);
    const showsProbes = !scene.hides("probes");
    const look = showsProbes ? gossipMessageLook : (message) => (message.fields.news ? PROBE_LOOKS.Packet : null);
    const heads = ["node", "really", "Raft", "dispatcher", "gossip"].map((text) => h("th", { scope: "col" }, text));
    const beliefs = () =>
      h(
        "table.beliefs",
        { class: nodes.length > 8 ? "dense" : "" },
        h("caption", null, "What each failure detector believes"),
        h("thead", null, h("tr", null, heads)),
        h(
          "tbody",
          null,
          nodes.map((node) => beliefRow(scene, node, state)),
        ),
      );
    return h(
      "div.split.gossip-view",
      { key: "gossip" },
      h(
        "svg.ring",
        {
          viewBox: RING_BOX,
          role: "group",
          "aria-label": "Nodes and their gossip",
          class: nodes.length > 8 ? "dense" : "",
        },
        scene.still("links", () => h("g", null, ringLinks(scene, ring, "7946/udp", nodes.length > 10))),
        h("g", null, route && meshArrows(scene, ring, route)),
        scene.still("nodes", () =>
          h(
            "g",
            null,
            nodes.map((node) => gossiper(scene, ring, node, state)),
          ),
        ),
        h("g", null, ringMessages(scene, ring, "gossip", look, nodes.length > 8 ? 0 : 8)),
      ),
      h(
        "div.beside",
        null,
        news &&
          h(
            "div.rumour",
            null,
            h("p", null, "Latest news: ", h("b", null, news.text)),
            h("div.meter", {
              style: {
                "--share": informed / Math.max(1, audience.length),
                "--pips": audience.length <= MAX_GOSSIPERS ? audience.length : 1,
              },
            }),
            h(
              "p.hint",
              null,
              `${informed} of ${audience.length} nodes have heard it. They are filled in the ring.`,
              !news.peer &&
                audience.length < state.present.length &&
                " Only running nodes on the task's network count.",
            ),
          ),
        route && routeCard(scene, route),
        !scene.hides("detectors") && scene.still("beliefs", beliefs, quarter),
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
    const { news, audience, informed, present, opinions } = gossipState(scene);
    const { time } = scene;
    const unnoticed = present.find((node) => !node.on.at(time) && !opinions.get(node.name)?.size);
    if (unnoticed)
      return `${unnoticed.name} is off, but gossip has not noticed. It will when another node happens to probe it and gets no ack.`;
    const [doubted] = [...present].sort(
      (a, b) => (opinions.get(b.name)?.size ?? 0) - (opinions.get(a.name)?.size ?? 0),
    );
    const held = [...(opinions.get(doubted?.name)?.values() ?? [])];
    if (held.includes("suspect"))
      return `${doubted.name} is suspected, because a probe got no ack. Unless it refutes that in time, it is declared dead.`;
    if (held.length)
      return `Gossip has declared ${doubted.name} dead, so it gets no traffic. The dispatcher decides by itself, and lists it as ${doubted.state.at(time)}.`;
    if (news && time - news.since < 5e6)
      return `The news “${news.text}” began to spread at ${seconds(news.since)}. ${informed} of ${audience.length} nodes have heard it.`;
    return "Every node probes one other node each second. There is no leader in gossip, and no node talks to all others at once.";
  },
};
