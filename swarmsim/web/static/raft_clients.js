// @ts-check
// The clients of the Raft view. As in the paper, a proposal is answered once the leader that took it has committed it.

import { h } from "./dom.js";
import { after } from "./model.js";
import { appliedData } from "./raft_logs.js";
import { RING_HEIGHT, RING_WIDTH, isUpperHalf, lane, placeAt } from "./ring.js";

/** @typedef {import("./picture.js").Scene} Scene */

const [CLIENT_WIDTH, CLIENT_HEIGHT] = [112, 56];

/**
 * What has become of a proposal, as [state, words].
 * @param {Scene} scene
 */
function proposalState({ model, recording, time }, act) {
  const [server] = act.nodes;
  const log = recording.track(server, "log");
  const [first, entries] = log.at(Math.min(time, act.until ?? time)) ?? [];
  if (!entries || log.times[after(log.times, time) - 1] < act.at) return ["waiting", "waiting…"];
  const place = entries.findLastIndex(([, content]) => content === model.field(act.seq, "detail"));
  const index = first + (place < 0 ? entries.length - 1 : place);
  const [term] = entries[index - first];
  const { times, values } = recording.track(server, "server");
  for (let i = after(times, act.until ?? time) - 1; i < times.length && times[i] <= time; i++) {
    if (values[i]?.role !== "leader" || values[i].term !== term) return ["failed", "no answer"];
    if (values[i].commit >= index) return ["answered", "✓ done"];
  }
  return ["waiting", "waiting…"];
}

/** @param {Scene} scene */
function requestState(scene, act) {
  const { model, recording, time } = scene;
  if ((act.until ?? Infinity) > time) return ["waiting", "waiting…"];
  if (act.error) return ["failed", act.kind === "read" ? "no answer" : "✗ refused"];
  if (act.kind === "propose") return proposalState(scene, act);
  const [server] = act.nodes;
  const answer = model.ofKind("ReadAnswered", act.until).findLast((seq) => model.host(seq) === server);
  const index = answer ? model.field(answer, "index") : 0;
  if (!index || (recording.lastKnown(server, time)?.commit ?? 0) < index) return ["waiting", "waiting…"];
  return ["answered", `✓ ${appliedData(recording, server, index, time).join(" ") || "no data"}`];
}

function offCentre(place) {
  return Math.abs(place[0] - RING_WIDTH / 2);
}

/** The corners for the client of a server, the nearest first. Three servers leave no room in the lower ones. */
function cornersFor(ring, place) {
  const [aside, down] = [CLIENT_WIDTH / 2 + 3, CLIENT_HEIGHT / 2 + 4];
  const y = isUpperHalf(place) || ring.places.size <= 3 ? down : RING_HEIGHT - down;
  const corners = [aside, RING_WIDTH - aside].map((x) => [x, y]);
  return place[0] > RING_WIDTH / 2 + 1 ? corners.reverse() : corners;
}

/**
 * The latest request, and the latest one before it that went to another server.
 * @param {Scene} scene
 * @param {import("./ring.js").Ring} ring
 */
export function raftClients(scene, ring) {
  const { model, recording, time } = scene;
  if (time >= recording.until) return [];
  const requests = model.acts.filter(
    (act) => /^(propose|read)$/.test(act.kind) && act.at <= time && ring.places.has(act.nodes[0]),
  );
  const latest = requests.at(-1);
  const earlier = requests.findLast((act) => act.nodes[0] !== latest.nodes[0]);
  const placeOf = (act) => ring.places.get(act.nodes[0]) ?? [0, 0];
  const corners = new Map();
  for (const act of [latest, earlier].filter(Boolean).sort((a, b) => offCentre(placeOf(b)) - offCentre(placeOf(a)))) {
    const corner = cornersFor(ring, placeOf(act)).find((one) => !corners.has(String(one)));
    const isCandidate = recording.server(act.nodes[0], time)?.role.endsWith("candidate"); // its ballot needs the room
    if (corner && !isCandidate) corners.set(String(corner), { act, place: corner });
  }
  return [...corners.values()].map(({ act, place }) => {
    const [state, words] = requestState(scene, act);
    const asked = act.kind === "read" ? "read" : model.field(act.seq, "detail") || "propose";
    const way = lane(place, placeOf(act), ring.radius + 18, 0);
    const [x2, y2] = way.at(1);
    const isAnswered = state === "answered";
    const edge = Math.min(CLIENT_WIDTH / 2 / Math.abs(way.dx), CLIENT_HEIGHT / 2 / Math.abs(way.dy)) + 10;
    const tip = isAnswered ? [place[0] + way.dx * edge, place[1] + way.dy * edge] : [x2, y2];
    const cut = (text) => (text.length > 13 ? `${text.slice(0, 12)}…` : text);
    return h(
      `g.client.${state}`,
      { key: act.nodes[0] },
      h("title", null, `${asked} to ${act.nodes[0]}: ${words}`),
      h("line", { x1: place[0], y1: place[1], x2, y2 }),
      h("path", { d: "M-5 -6L8 0L-5 6Z", transform: `${placeAt(tip)} rotate(${way.angle + (isAnswered ? 180 : 0)})` }),
      h(
        "g",
        { transform: placeAt(place) },
        h("rect", { x: -CLIENT_WIDTH / 2, y: -CLIENT_HEIGHT / 2, width: CLIENT_WIDTH, height: CLIENT_HEIGHT, rx: 6 }),
        h("text.who", { y: -17 }, cut(`client of ${act.nodes[0]}`)),
        h("text.request", null, cut(asked)),
        h("text.answer", { y: 17 }, cut(words)),
      ),
    );
  });
}
