// @ts-check
// Nodes on a ring, the links between them, and messages moving along those: shared by the Raft and Gossip views.

import { h } from "./dom.js";

/** @typedef {import("./picture.js").Scene} Scene */
/**
 * `captions`: places that labels must keep free, as [x, y, half the width].
 * @typedef {{ places: Map<string, number[]>, radius: number, captions?: number[][] }} Ring
 */

export const [RING_WIDTH, RING_HEIGHT] = [540, 470];
export const RING_BOX = `0 0 ${RING_WIDTH} ${RING_HEIGHT}`;
/** Seconds on the wall: a message that is faster than QUICK is drawn as an arrow, which fades for LINGER. */
const [QUICK, LINGER] = [0.15, 0.6];
const [MAX_MESSAGES, MAX_LABELS] = [80, 12];

/**
 * `margin` is the room above and below for labels.
 * @param {string[]} names
 * @returns {Ring}
 */
export function ringOf(names, margin) {
  const angles = names.map((_, i) => (2 * Math.PI * i) / names.length - Math.PI / (names.length === 2 ? 1 : 2));
  const sines = angles.map(Math.sin);
  const [top, bottom] = [Math.min(...sines), Math.max(...sines)];
  const size = Math.min(RING_WIDTH / 2 - 72, (RING_HEIGHT - 2 * margin) / Math.max(bottom - top, 0.01));
  const wide = names.length === 1 ? 0 : Math.min(RING_WIDTH / 2 - 72, size * 1.12);
  const y = RING_HEIGHT / 2 - (size * (top + bottom)) / 2;
  const places = new Map(
    names.map((name, i) => [name, [RING_WIDTH / 2 + wide * Math.cos(angles[i]), y + size * sines[i]]]),
  );
  return { places, radius: Math.min(33, (size * Math.PI * 0.66) / Math.max(names.length, 1)) };
}

export function isUpperHalf([, y]) {
  return y < RING_HEIGHT / 2;
}

/** The end of a long name, which is where the names of hosts usually differ. */
export function shortName(name, most) {
  return name.length <= most ? name : `…${name.slice(1 - most)}`;
}

/** @param {number[]} place */
export function placeAt([x, y]) {
  return `translate(${x.toFixed(1)} ${y.toFixed(1)})`;
}

/**
 * Every link, or with `onlyFaulty` those that a fault concerns. A blocked link is dashed and crossed.
 * @param {Scene} scene
 * @param {Ring} ring
 */
export function ringLinks(scene, ring, port, onlyFaulty = false) {
  const { model, time } = scene;
  const slowed = model.linkFaults(time).filter((act) => act.kind !== "partition");
  const all = [...ring.places];
  return all.flatMap(([a, [x1, y1]], i) =>
    all.slice(i + 1).map(([b, [x2, y2]]) => {
      const [forth, back] = [model.blocked(a, b, time, port), model.blocked(b, a, time, port)];
      const degraded = slowed.some((act) => concerns(act, a, b));
      if (onlyFaulty && !forth && !back && !degraded) return null;
      const state = forth || back ? "cut" : degraded ? "degraded" : "working";
      const share = forth === back ? 0.5 : forth ? 0.3 : 0.7; // a one-way cut is marked near the silenced sender
      const label = `link between ${a} and ${b}: ${state}`;
      return h(
        `g.link.${state}`,
        { key: `${a} ${b}`, ...scene.pick({ kind: "link", a, b, port }, label) },
        h("line.reach", { x1, y1, x2, y2 }),
        h("line.wire", { x1, y1, x2, y2 }),
        state !== "working" &&
          h("text.cross", { x: x1 + share * (x2 - x1), y: y1 + share * (y2 - y1) }, state === "cut" ? "✕" : "~"),
      );
    }),
  );
}

/** Is a fault of links between these two nodes? */
export function concerns(fault, a, b) {
  return (fault.nodes.includes(a) && fault.peers.includes(b)) || (fault.nodes.includes(b) && fault.peers.includes(a));
}

/**
 * When the picture shows a message as lost: halfway, unless it was dropped by hand. Infinity if it arrives.
 * @param {import("./recording.js").Message} message
 */
export function lostAt({ discarded, lost, sent, due }) {
  return discarded ?? (lost ? (sent + due) / 2 : Infinity);
}

/**
 * `look` gives a message its [label, CSS classes], or null to leave it out. A label that would cover another is left to
 * the tooltip, heartbeats first. Of the quick messages, only the latest `labels` are labelled.
 * @param {Scene} scene
 * @param {Ring} ring
 * @param {(message: import("./recording.js").Message) => string[] | null} look
 */
export function ringMessages(scene, ring, protocol, look, labels = MAX_LABELS) {
  const { time, speed } = scene;
  const linger = LINGER * speed * 1e6;
  const shown = [];
  const ways = new Set();
  const spots = [...(ring.captions ?? [])];
  let labelled = 0;
  const isBeat = (message) => Number(look(message)?.[1].startsWith("beat"));
  const messages = scene.recording.around(protocol, time, linger).filter(look).reverse();
  for (const message of messages.sort((a, b) => isBeat(a) - isBeat(b))) {
    const { src, dst, sent, due } = message;
    const [from, to] = [ring.places.get(src), ring.places.get(dst)];
    const isQuick = due - sent < QUICK * speed * 1e6;
    if (!from || !to || from === to || (isQuick && ways.has(`${src} ${dst}`))) continue;
    const lost = message.lost && isQuick ? sent : lostAt(message);
    const isLost = time >= lost;
    const over = Math.min(due, lost);
    const fade = Math.max(0, time - over) / (isQuick ? linger : linger / 2);
    if (fade > 1 || (fade > 0 && !isQuick && !isLost)) continue;
    const way = lane(from, to, ring.radius + (isQuick ? 9 : 20), ring.radius / 3.3);
    const share = isQuick ? (isLost ? 0.4 : 0.66) : (Math.min(time, over) - sent) / Math.max(1, due - sent);
    const [x, y] = way.at(share);
    const [label, classes] = look(message) ?? [];
    const half = tokenWidth(label) / 2;
    const isCrowded =
      labelled >= (isQuick ? labels : MAX_LABELS) ||
      spots.some(([a, b, other]) => Math.abs(a - x) < half + other + 2 && Math.abs(b - y) < 22) ||
      [...ring.places.values()].some(
        ([a, b]) =>
          Math.hypot(Math.max(0, Math.abs(a - x) - half), Math.max(0, Math.abs(b - y) - 10)) < ring.radius - 4,
      );
    const text = isLost ? "✕" : isCrowded ? "" : label;
    if (text) spots.push([x, y, tokenWidth(text) / 2]);
    if (text && !isLost) labelled++;
    ways.add(`${src} ${dst}`);
    const [[x1, y1], [x2, y2]] = [way.at(0), way.at(isLost ? share : 1)];
    const { onclick, ...pick } = scene.pick(
      { kind: "message", id: message.id },
      `${message.kind} from ${src} to ${dst}`,
    );
    const opacity = (1 - fade ** 3).toFixed(1);
    const attributes = {
      ...pick,
      key: message.id,
      class: `${classes} ${isLost ? "lost" : ""} ${pick.class}`,
      "fill-opacity": opacity, // cheaper to draw than the opacity of a group
      "stroke-opacity": opacity,
      onpointerdown: onclick, // it may have moved away before a click is complete
    };
    const trail = isQuick && h("line", { x1, y1, x2, y2 });
    shown.push(h("g.message", attributes, h("title", null, label), trail, token(way, x, y, text, isLost)));
    if (shown.length === MAX_MESSAGES) break;
  }
  return shown.reverse();
}

function tokenWidth(text) {
  return Math.max(20, 12 + 7.6 * text.length);
}

/** A label with a tip that points the way; without a text, only the tip. */
function token({ dx, dy, angle }, x, y, text, isLost) {
  const width = tokenWidth(text);
  const tip = text ? Math.min(width / 2 / Math.max(Math.abs(dx), 0.01), 11 / Math.max(Math.abs(dy), 0.01)) : 0;
  return h(
    "g",
    { transform: placeAt([x, y]) },
    !isLost && h("path", { d: "M-3 -6L8 0L-3 6Z", transform: `rotate(${angle}) translate(${tip.toFixed(1)})` }),
    text && [h("rect", { x: -width / 2, y: -10, width, height: 20, rx: 10 }), h("text", null, text)],
  );
}

/** The right-hand lane from one node's edge to the other's, so that requests and replies pass each other. */
export function lane(from, to, edge, aside) {
  const [x1, y1, x2, y2] = [...from, ...to];
  const length = Math.hypot(x2 - x1, y2 - y1);
  const [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
  const at = (share) => {
    const along = edge + share * (length - 2 * edge);
    return [x1 + dx * along - dy * aside, y1 + dy * along + dx * aside];
  };
  return { dx, dy, at, angle: Math.round((Math.atan2(dy, dx) * 180) / Math.PI) };
}

/** Why messages are missing from the picture; "" if they are not. */
export function missingMessages({ recording, time }, skipped) {
  if (time >= recording.until) return "Messages and timers were not recorded for this part of the run.";
  return skipped ? "This run skips heartbeats and probes that cannot fail. To see them all, set “probes: exact”." : "";
}
