// @ts-check
// The table of the Raft view: each server's log, and the data that its committed entries add up to.

import { h } from "./dom.js";
import { shortName } from "./ring.js";

/** @typedef {import("./picture.js").Scene} Scene */

/** Widths in em. */
const [WIDE_CELL, NARROW_CELL, NAME_CELL, DATA_CELL, MEMBERS_CELL] = [3.6, 2.15, 4.4, 3.4, 5];
/** The share of the picture's width that the table gets, and how much it may take from the ring. */
const [LOGS_SHARE, MOST_LOGS_SHARE] = [0.46, 0.54];
const [MAX_VARIABLES, MAX_ASSIGNMENTS] = [2, 200];

export function termClass(term) {
  return `term-${term % 6}`;
}

/**
 * The latest assignments, such as `x=1`, among a server's entries up to that index.
 * @param {import("./recording.js").Recording} recording
 */
export function appliedData(recording, name, upTo, time) {
  const found = new Map();
  const first = recording.lastKnown(name, time)?.first ?? 1;
  for (let index = upTo; index > Math.max(0, upTo - MAX_ASSIGNMENTS) && found.size < MAX_VARIABLES; index--) {
    const entry = index < first ? recording.commitsByIndex.get(index) : recording.entry(name, index, time);
    const [, variable, value] = entry?.content?.match(/^\s*(\w+)\s*=\s*(.*)$/) ?? [];
    if (variable && !found.has(variable)) found.set(variable, `${variable}=${value}`);
  }
  return [...found.values()].sort();
}

/**
 * Which columns there are. Cells get narrow, and the table wide, before the oldest entries leave it.
 * @param {Scene} scene
 */
export function logLayout(scene, servers) {
  const { model, time, selected } = scene;
  const hasData = model.acts.some((act) => act.kind === "propose") && time < scene.recording.until;
  const hasMembers = model.spare.length > 0 || model.acts.some((act) => act.kind === "change_members");
  const fixed = NAME_CELL + 1 + (hasData ? DATA_CELL : 0) + (hasMembers ? MEMBERS_CELL : 0);
  const fitting = (share, cell) => Math.floor(((scene.narrow ? 1 : share) * scene.width - fixed) / cell);
  const end = Math.max(0, ...servers.map(({ known }) => known?.last ?? 0)) + 1;
  const roomy = Math.max(3, fitting(LOGS_SHARE, WIDE_CELL));
  const share = end > fitting(LOGS_SHARE, 2.9) ? MOST_LOGS_SHARE : LOGS_SHARE;
  const count = Math.max(roomy, Math.min(end, fitting(share, NARROW_CELL)));
  const last = selected?.kind === "entry" && selected.index <= end - count ? selected.index + 2 : end;
  const first = Math.max(1, last - count + 1);
  const indexes = Array.from({ length: count }, (_, i) => first + i);
  return { indexes, share, hasData, hasMembers, isTight: count > fitting(share, 2.9) };
}

/**
 * `leader` is the server whose match and next indexes are marked.
 * @param {Scene} scene
 */
export function logTable(scene, servers, leader, { indexes, hasData, hasMembers, isTight }) {
  const { model, recording, time } = scene;
  const showsIndexes = !scene.hides("indexes");
  const cell = (server, index) => {
    const [match, next] = (showsIndexes && leader?.state.progress[server.name]) || [];
    return h(
      "td",
      null,
      logEntry(scene, server, index, index === indexes[0]),
      match === index && h("i.match", { title: "match index" }, "●"),
      next === index && h("i.next", { title: "next index" }, "▲"),
    );
  };
  const row = (server) => {
    const { name, state, known } = server;
    const data = hasData ? appliedData(recording, name, known?.commit ?? 0, time) : [];
    return h(
      "tr",
      { key: name, class: state?.role ?? "down" },
      h("th", { scope: "row" }, shortName(name, 7), h("small", null, `commit ${known?.commit ?? 0}`)),
      indexes.map((index) => cell(server, index)),
      hasData && h("td.data", { title: data.join(", ") }, data.length ? data.map((one) => h("div", null, one)) : "–"),
      hasMembers && h("td.members", null, known?.voters.join(" ") || "–"),
    );
  };
  const heads = [
    h("th", null, "index"),
    indexes.map((index) => h("th", { scope: "col" }, index)),
    hasData && h("th.data", { scope: "col", title: "The result of its committed entries" }, "data"),
    hasMembers && h("th.members", { scope: "col", title: "The members that it knows of" }, "members"),
  ];
  const key = (sample, text) => h("span", null, sample, text);
  return h(
    "div.logs",
    { class: [isTight && "tight", servers.length > 5 && "many"].filter(Boolean).join(" ") },
    h(
      "table",
      { "aria-label": "The Raft log of each server" },
      h("thead", null, h("tr", null, heads)),
      h("tbody", null, servers.map(row)),
    ),
    h(
      "p.legend",
      null,
      key(h("i.entry.committed.term-2"), "committed"),
      key(h("i.entry.term-2"), "not committed"),
      key(h("b", null, "T2"), "term 2"),
      showsIndexes && [key(h("i.match", null, "●"), "match index"), key(h("i.next", null, "▲"), "next index")],
      model.marks.some((mark) => mark.at <= time) && key(h("b.flag", null, "!"), "a committed entry is lost here"),
    ),
  );
}

/** @param {Scene} scene */
function logEntry(scene, { name, known }, index, isFirstColumn) {
  const { model, recording, time } = scene;
  const isWrong = model.marks.some((mark) => mark.server === name && mark.index === index && mark.at <= time);
  const entry = known && index >= known.first && index <= known.last && recording.entry(name, index, time);
  const lost = isWrong && recording.commitsByIndex.get(index);
  const isBack = lost && entry && entry.term === lost.term && entry.content === lost.content;
  const flag =
    isWrong &&
    !isBack &&
    h(
      "b.flag",
      { title: "A committed entry was lost or replaced here." },
      "!",
      lost?.term && h("s", null, lost.content || "no-op"),
    );
  if (!known || index > known.last) {
    const earlier = isFirstColumn && known?.last > 0 && `← ${known.last}`;
    return h("div.entry.empty", { title: earlier && `This log ends at index ${known.last}.` }, earlier, flag);
  }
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
    h("span", { class: (content ?? "").length > 4 ? "long" : "" }, content?.replace(/^members$/, "mem\u00adbers")),
    flag,
  );
}
