// @ts-check
// The table in the Raft view that shows each server's log, and the data that results from its committed entries.

import { breakable, h } from "./dom.js";
import { majorities } from "./recording.js";
import { raftRingSize, shortName } from "./ring.js";

/** @typedef {import("./picture.js").Scene} Scene */

/** Widths in em. With cells narrower than `TIGHT_CELL`, the table is widened and gets the class `tight`. */
const [WIDE_CELL, TIGHT_CELL, NARROW_CELL, NAME_CELL, DATA_CELL, MEMBERS_CELL] = [3.6, 2.9, 2.15, 4.4, 3.4, 8.4];
const SNAPSHOT_CELL = 6.6;
/** The height of a row, and of the table's heading and legend together, in em. */
const [LOG_ROW_HEIGHT, TABLE_EDGES] = [3.8, 4];
/** The width of a character in a tight cell and of the cell's edges, in em. A word longer than `MAX_LINE` is cut. */
const [CELL_CHARACTER, CELL_EDGES, MAX_LINE] = [0.58, 0.55, 5];
/** The table's fraction of the picture's width: normally, and when the logs are long. */
const [LOGS_WIDTH_RATIO, MAX_LOGS_WIDTH_RATIO] = [0.46, 0.54];
/** The least height of a ring above the table, as a fraction of the picture's width. */
const MIN_STACKED_RING_RATIO = 0.4;
/** If the ring is drawn at a smaller scale than this, its labels are hard to read. */
const MIN_RING_SCALE = 0.8;
/** Limits for the data column: how many variables it shows, and how many entries are searched for them. */
const [MAX_VARIABLES, MAX_LOOKBACK] = [2, 200];

/** @param {Scene} scene */
export function termClass({ recording }, term) {
  return `term-${recording.termColor(term)}`;
}

/**
 * Return the latest assignments, such as `x=1`, in a server's entries up to index `upTo`.
 * @param {import("./recording.js").Recording} recording
 */
export function appliedData(recording, name, upTo, time) {
  const assignments = new Map();
  const first = recording.lastKnown(name, time)?.first ?? 1;
  for (let index = upTo; index > Math.max(0, upTo - MAX_LOOKBACK) && assignments.size < MAX_VARIABLES; index--) {
    const entry = index < first ? recording.commitsByIndex.get(index) : recording.entry(name, index, time);
    const [, variable, value] = entry?.content?.match(/^\s*(\w+)\s*=\s*(.*)$/) ?? [];
    if (variable && !assignments.has(variable)) assignments.set(variable, `${variable}=${value}`);
  }
  return [...assignments.values()].sort();
}

/**
 * Return the characters of the longest word in the servers' latest entries, which a cell must have room for.
 * @param {Scene} scene
 */
function longestLine({ recording, time }, servers) {
  const latest = ({ name, lastKnown }) =>
    Array.from({ length: Math.min(20, lastKnown?.last ?? 0) }, (_, i) =>
      recording.entry(name, lastKnown.last - i, time),
    );
  const words = servers.flatMap(latest).flatMap((entry) => (entry?.label ?? entry?.content ?? "").split(" "));
  return Math.max(0, ...words.map(({ length }) => (length > MAX_LINE ? 0 : length)));
}

/**
 * Choose the table's columns. As logs grow, the cells narrow and the table widens before old entries are dropped.
 * @param {Scene} scene
 */
export function logLayout(scene, servers) {
  const { model, time, selected } = scene;
  const hasData = model.acts.some((act) => act.kind === "propose") && time < scene.recording.until;
  const hasMembers = model.spare.length > 0 || model.acts.some((act) => act.kind === "change_members");
  const end = Math.max(0, ...servers.map(({ lastKnown }) => lastKnown?.last ?? 0)) + 1;
  // Indexes that every server has compacted get no columns.
  const firsts = servers.filter(({ lastKnown }) => lastKnown?.last).map(({ lastKnown }) => lastKnown.first);
  const start = Math.min(end, ...firsts, ...model.marks.filter(({ at }) => at <= time).map(({ index }) => index));
  const narrowCell = Math.max(NARROW_CELL, CELL_EDGES + CELL_CHARACTER * longestLine(scene, servers));
  const spareHeight = scene.height - TABLE_EDGES - LOG_ROW_HEIGHT * servers.length;
  const ring = raftRingSize(scene);
  const [minRingWidth, minRingHeight] = [ring.width, ring.height].map((size) => (MIN_RING_SCALE * size) / scene.em);
  // In a tall picture, the ring is about as large above the table as beside it, and the table gets the whole width.
  const isTall = spareHeight > Math.max(minRingHeight, MIN_STACKED_RING_RATIO * scene.width);
  const isStacked = !scene.narrow && !hasMembers && isTall;
  // Long logs get only the width that the ring can spare. The columns of the members need it in any case.
  const spareRatio = hasMembers ? 1 : 1 - minRingWidth / scene.width;
  const maxWidthRatio = Math.max(LOGS_WIDTH_RATIO, Math.min(MAX_LOGS_WIDTH_RATIO, spareRatio));
  const columns = (hasSnapshots) => {
    const fixedWidth =
      NAME_CELL + 1 + (hasData ? DATA_CELL : 0) + (hasMembers ? MEMBERS_CELL : 0) + (hasSnapshots ? SNAPSHOT_CELL : 0);
    const cellsThatFit = (widthRatio, cellWidth) =>
      Math.floor(((scene.narrow || isStacked ? 1 : widthRatio) * scene.width - fixedWidth) / cellWidth);
    const length = end - start + 1;
    const wideCellCount = Math.max(3, cellsThatFit(LOGS_WIDTH_RATIO, WIDE_CELL));
    const widthRatio =
      Math.max(3, length) > cellsThatFit(LOGS_WIDTH_RATIO, TIGHT_CELL) ? maxWidthRatio : LOGS_WIDTH_RATIO;
    const count = Math.max(wideCellCount, Math.min(length, cellsThatFit(widthRatio, narrowCell)));
    const isSelectionOutOfView = selected?.kind === "entry" && selected.index <= end - count;
    // The empty column after the logs is the first to go, unless it is needed for the next index.
    const last = isSelectionOutOfView ? selected.index + 2 : end - Number(scene.hides("indexes"));
    const first = Math.max(start, last - count + 1);
    const indexes = Array.from({ length: count }, (_, i) => first + i);
    const isTight = count > cellsThatFit(widthRatio, Math.max(TIGHT_CELL, 1.2 * narrowCell));
    return { indexes, widthRatio, hasData, hasMembers, hasSnapshots, isTight, isStacked };
  };
  // A snapshot is drawn while the entry after it has a column. Later it scrolls out of view, like an old entry.
  const [plain, withSnapshots] = [columns(false), columns(true)];
  const isInView = (first) => first > 1 && (first >= withSnapshots.indexes[0] || first > plain.indexes[0]);
  return firsts.some(isInView) ? withSnapshots : plain;
}

/**
 * Draw the table. The match and next indexes are taken from `leader`.
 * @param {Scene} scene
 */
export function logTable(scene, servers, leader, { indexes, hasData, hasMembers, hasSnapshots, isTight }) {
  const { model, recording, time } = scene;
  const showsIndexes = !scene.hides("indexes");
  const cell = (server, index) => {
    const [match, next] = (showsIndexes && leader?.state.progress[server.name]) || [];
    return h(
      "td",
      null,
      logEntry(
        scene,
        server,
        index,
        index === indexes[0] && !(hasSnapshots && server.lastKnown?.last < server.lastKnown?.first),
      ),
      match === index && h("i.match", { title: "match index" }, "●"),
      next === index && h("i.next", { title: "next index" }, "▲"),
    );
  };
  const row = (server) => {
    const { name, state, lastKnown } = server;
    const data = hasData ? appliedData(recording, name, lastKnown?.commit ?? 0, time) : [];
    const dataLines = data.map((assignment) => valueText("div", assignment));
    const compacted = indexes.filter((index) => index < (lastKnown?.first ?? 1)).length;
    const isConfigured = lastKnown?.last || lastKnown?.voters.includes(name);
    const memberLine = ({ label, names }) => h("div", null, label && h("b", null, `${label} `), names.join(" "));
    return h(
      "tr",
      { key: name, class: state?.role ?? "down" },
      h("th", { scope: "row" }, shortName(name, 7), h("small", null, `commit ${lastKnown?.commit ?? 0}`)),
      hasSnapshots && h("td", { key: "snapshot", colspan: 1 + compacted }, snapshotBlock(scene, server)),
      indexes.slice(compacted).map((index) => cell(server, index)),
      hasData && h("td.data", { title: data.join(", ") }, data.length ? dataLines : "–"),
      hasMembers && h("td.members", null, isConfigured ? majorities(lastKnown).map(memberLine) : "–"),
    );
  };
  const headers = [
    h("th", null, "index"),
    hasSnapshots && h("th.snapshot", { scope: "col" }),
    indexes.map((index) => h("th", { scope: "col" }, index)),
    hasData && h("th.data", { scope: "col", title: "The result of its committed entries" }, "data"),
    hasMembers && h("th.members", { scope: "col", title: "The members that it knows of" }, "members"),
  ];
  const legendItem = (sample, text) => h("span", null, sample, text);
  return h(
    "div.logs",
    { class: [isTight && "tight", servers.length > 5 && "many"].filter(Boolean).join(" ") },
    h(
      "table",
      { "aria-label": "The Raft log of each server" },
      h("thead", null, h("tr", null, headers)),
      h("tbody", null, servers.map(row)),
    ),
    h(
      "p.legend",
      null,
      legendItem(h("i.entry.committed.neutral"), "committed"),
      legendItem(h("i.entry.neutral"), "not committed"),
      shownTerms(scene, servers, indexes).map((term) =>
        legendItem(h(`i.swatch.${termClass(scene, term)}`), `term ${term}`),
      ),
      showsIndexes && [
        legendItem(h("i.match", null, "●"), "match index"),
        legendItem(h("i.next", null, "▲"), "next index"),
      ],
      model.marks.some((mark) => mark.at <= time) &&
        legendItem(h("b.flag", null, "!"), "a committed entry is lost here"),
    ),
  );
}

/**
 * Return the terms of the entries in the table's columns, in ascending order.
 * @param {Scene} scene
 */
function shownTerms({ recording, time }, servers, indexes) {
  const terms = servers.flatMap(({ name, lastKnown }) =>
    indexes
      .filter((index) => index >= lastKnown?.first && index <= lastKnown.last)
      .map((index) => recording.entry(name, index, time)?.term),
  );
  return [...new Set(terms)].filter(Boolean).sort((a, b) => a - b);
}

/**
 * Draw the block that stands for the entries which a server has discarded (Figure 12 of the Raft paper).
 * @param {Scene} scene
 */
function snapshotBlock({ recording, time }, { name, lastKnown }) {
  if (!lastKnown || lastKnown.first <= 1) return null;
  const [index = lastKnown.first - 1, term] = lastKnown.snapshot ?? [];
  const data = appliedData(recording, name, index, time).join(" ");
  return h(
    "div.entry.snapshot",
    { title: `The snapshot of ${name} includes all entries up to index ${index}${term ? `, of term ${term}` : ""}.` },
    h("small", null, "snapshot"),
    h("small", null, `to index ${index}${term ? `, T${term}` : ""}`),
    data && h("span", null, data),
  );
}

/** Draw a proposed value. A long one gets smaller type and a second line. */
function valueText(tag, text) {
  return text.replace(" ", "").length > 4 ? h(`${tag}.long`, null, breakable(text)) : h(tag, null, text);
}

/**
 * Draw one cell of a server's log. `model.marks` lists the places where a log lost or replaced a committed entry.
 * @param {Scene} scene
 */
function logEntry(scene, { name, lastKnown }, index, isFirstColumn) {
  const { model, recording, time } = scene;
  // A mark names the first index that differs. The server may have committed more wrong entries after it.
  const covers = (mark) =>
    mark.index === index || (mark.index < index && time < recording.until && index <= lastKnown?.commit);
  const isMarked = model.marks.some((mark) => mark.server === name && mark.at <= time && covers(mark));
  const entry = lastKnown && index >= lastKnown.first && index <= lastKnown.last && recording.entry(name, index, time);
  const lostEntry = isMarked && recording.commitsByIndex.get(index);
  const isRestored = lostEntry && entry && entry.term === lostEntry.term && entry.content === lostEntry.content;
  // A label such as "new" would seem to describe the entry under the flag.
  const lostText = lostEntry?.term && (lostEntry.label ? " lost" : h("s", null, lostEntry.content || "no-op"));
  const isLost = isMarked && !isRestored;
  const flag = isLost && h("b.flag", { title: "A committed entry was lost or replaced here." }, "!", lostText);
  if (!lastKnown || index > lastKnown.last) {
    const earlier = isFirstColumn && lastKnown?.last > 0 && `← ${lastKnown.last}`;
    return h("div.entry.empty", { title: earlier && `This log ends at index ${lastKnown.last}.` }, earlier, flag);
  }
  if (!entry) return h("div.entry.empty", { title: "This entry was not recorded." }, "?", flag);
  const status = index <= lastKnown.commit ? "committed" : "not committed";
  const content = entry.content === "" ? "no-op" : (entry.label ?? entry.content);
  const label = `${name}, index ${index}, term ${entry.term}, ${status}${content ? `: ${content}` : ""}`;
  return h(
    `button.entry.${termClass(scene, entry.term)}${index <= lastKnown.commit ? ".committed" : ""}`,
    { title: label, ...scene.pick({ kind: "entry", name, index }) },
    h("small", null, `T${entry.term}`),
    valueText("span", content ?? ""),
    flag,
  );
}
