// Draws the lanes: a chart on a canvas with one horizontal band for each manager, service, client and node, along a
// shared time axis. The top rows show the "acts", which are the timeline's faults and commands.

import { plainAct } from "./captions.js";
import { compareNatural } from "./docker.js";
import { h, make, patch } from "./dom.js";
import { HOUR, bisectRight, formatLongTime, formatSeconds } from "./model.js";

const ROW_HEIGHT = 16; // all sizes are in pixels
const LANE_GAP = 2;
const AXIS_HEIGHT = 18;
const RIGHT_MARGIN = 12;
const TITLE_HEIGHT = 20;
const FONT = "12px system-ui, sans-serif";
const MAX_ACT_ROWS = 8;
const MAX_COMPACT_ACT_ROWS = 2; // applies if only some kinds of lane are shown
const MAX_LANES = 20; // per kind of lane
const MAX_TALL_SERVICES = 3; // with more services, their lanes are as low as those of the nodes
const MAX_ARROWS = 300;
const MIN_ARROW_WIDTH = 25; // message arrows are drawn only if their median width is at least this many pixels
const MIN_LABEL_WIDTH = 30; // the label of a fault or command is drawn only if it has more pixels than this
const MAX_SPANS = 1500; // a lane with more spans than this is sampled once per pixel
const MARK_WIDTH = 3; // the least width of an outage in a long run
const LONG_STEPS = [1, 2, 5, 10, 30, 60, 180, 360, 720, 1440].map((minutes) => minutes * 60e6); // between ticks

export class Lanes {
  /** `onSeek(time, target)` reports the pointer. `target` describes what was clicked, and is null during a drag. */
  constructor(canvas, model, onSeek) {
    this.canvas = canvas;
    this.cursor = make("div", "cursor");
    this.titles = make("div", "titles");
    const box = make("div", "over-time");
    canvas.replaceWith(box);
    box.append(canvas, this.cursor, this.titles);
    /** The element that scrolls if the lanes do not fit. The lanes of a second run have none. */
    this.scroller = box.closest("#lanes-box");
    this.scrollHint = make("div", "scroll-hint");
    this.scroller?.append(this.scrollHint);
    this.scroller?.addEventListener("scroll", () => this.showScrollHint());
    this.model = model;
    this.from = 0; // the visible range is `from` to `until`
    this.end = Math.max(1, model.end); // the end of the whole axis
    this.until = this.end;
    this.time = 0;
    this.filter = "";
    /** @type {string[] | null} The kinds of lane to show, without titles. If null, all are shown with titles. */
    this.kinds = null;
    this.limit = Infinity; // nothing after this time is drawn
    /** @type {any} The source of the messages between managers. */
    this.recording = null;
    /** @type {((from: number, length: number) => void) | null} */
    this.onViewportChange = null;
    this.matches = []; // the times of search results
    this.onSeek = onSeek;
    this.context = canvas.getContext("2d");
    this.arrange();
    canvas.addEventListener("pointerdown", (event) => this.onPointerDown(event));
    canvas.addEventListener("pointermove", (event) => event.buttons & 1 && this.onPointerMove(event));
    canvas.addEventListener("wheel", (event) => this.onWheel(event), { passive: false });
  }

  // ---- layout ----

  /** Choose the lanes to show. Call this after the data, `filter` or `kinds` have changed. */
  arrange() {
    const { model } = this;
    const matchesFilter = (name) => !this.filter || this.filter.split(/\s+/).some((term) => name.includes(term));
    const managers = model.nodes.filter((node) => node.manager && matchesFilter(node.name));
    const nodes = model.raft ? [] : model.nodes.filter((node) => matchesFilter(node.name));
    const services = model.services.filter((service) => matchesFilter(service.name));
    // If some services get no lane, let them be those that never lacked a replica.
    if (services.length > MAX_LANES) services.sort((a, b) => Number(!a.short.length) - Number(!b.short.length));
    const clients = model.clients.filter((client) => matchesFilter(client.name));
    this.maxRunning = Math.max(1, ...nodes.map((node) => Math.max(...node.running.values)));
    const serviceRows = services.length > MAX_TALL_SERVICES ? 1 : 1.5;
    // A lane's `thing` is the node, service or client that it shows.
    const group = (title, kind, subjects, draw, rows) => ({
      title,
      lanes: subjects.slice(0, MAX_LANES).map((thing) => ({ thing, draw, kind, height: ROW_HEIGHT * rows })),
    });
    this.groups = [
      group("Managers: role and term", "manager", managers, this.drawManager, 1),
      group("Services: serving / desired tasks", "service", services, this.drawService, serviceRows),
      group("Requests: hatched while some are lost", "client", clients, this.drawClient, 2),
      group("Nodes: running containers", "node", nodes, this.drawNode, 1),
    ].filter(({ lanes }) => lanes.length && (this.kinds?.includes(lanes[0].kind) ?? true));
    // The most relevant nodes get a lane, but their order is that of the picture.
    for (const { lanes } of this.groups)
      if (["manager", "node"].includes(lanes[0].kind)) lanes.sort((a, b) => compareNatural(a.thing.name, b.thing.name));
    const all = { manager: managers, node: nodes, service: services, client: clients };
    this.hiddenCount = this.groups.reduce((sum, { lanes }) => sum + all[lanes[0].kind].length - lanes.length, 0);
  }

  /** Compute the position of each lane and the total height, for the current width. */
  layout() {
    const ctx = this.context;
    this.width = this.canvas.clientWidth || 600;
    ctx.font = FONT;
    const labelWidths = this.allLanes.map((lane) => ctx.measureText(lane.thing.name).width);
    this.left = Math.min(150, Math.max(30, ...labelWidths) + 12);
    this.packActs();
    const titleHeight = this.kinds ? 0 : TITLE_HEIGHT;
    let y = AXIS_HEIGHT + this.packDeadlines() * ROW_HEIGHT + titleHeight;
    this.actsTop = y;
    y += this.actRows * ROW_HEIGHT + LANE_GAP;
    for (const group of this.groups) {
      group.y = y;
      y += titleHeight;
      for (const lane of group.lanes) {
        lane.y = y;
        y += lane.height + LANE_GAP;
      }
    }
    this.height = y + (this.hiddenCount ? ROW_HEIGHT : 0);
  }

  /** The latest time that is drawn. */
  get lastTime() {
    return Math.min(this.until, this.limit);
  }

  get allLanes() {
    return this.groups.flatMap((group) => group.lanes);
  }

  x(time) {
    return this.left + ((time - this.from) / (this.until - this.from)) * (this.width - this.left - RIGHT_MARGIN);
  }

  timeAt(x) {
    const fraction = (x - this.left) / (this.width - this.left - RIGHT_MARGIN);
    const time = this.from + Math.min(1, Math.max(0, fraction)) * (this.until - this.from);
    return Math.round(time);
  }

  /** Put the label of each deadline in the first row below the axis that has room. Return the number of rows. */
  packDeadlines() {
    const visible = this.model.verdicts.filter(({ deadline: at }) => at !== null && at >= this.from && at <= this.lastTime);
    const byLabel = new Map(visible.sort((a, b) => a.deadline - b.deadline).map((verdict) => [verdict.deadline_label, verdict]));
    const rowEnds = [];
    this.deadlines = [];
    for (const [text, { deadline: at, state }] of byLabel) {
      const label = this.truncate(text, this.width - 8, false);
      const width = this.context.measureText(label).width + 8;
      const left = Math.min(this.x(at) - 2, this.width - width);
      const row = [...rowEnds, -Infinity].findIndex((end) => end + 4 <= left);
      rowEnds[row] = left + width;
      this.deadlines.push({ at, label, isMissed: state === "FAIL", left, top: AXIS_HEIGHT + row * ROW_HEIGHT });
    }
    return rowEnds.length;
  }

  /** Put each act in the first row that has room. If all rows are full, shorten the label of an earlier act. */
  packActs() {
    const lastInRow = []; // the placement of the last act in each row
    this.placedActs = [];
    const maxRows = this.kinds ? MAX_COMPACT_ACT_ROWS : MAX_ACT_ROWS;
    for (const act of this.model.acts) {
      const until = Math.min(this.limit, isInstantAct(act) ? act.at : (act.until ?? this.model.end));
      if (until < this.from || act.at > this.lastTime) continue;
      const start = Math.max(this.left, this.x(act.at));
      const end = Math.min(this.width - RIGHT_MARGIN, this.x(until));
      const label = plainAct(act) + (act.error && act.until <= this.limit ? " (refused)" : "");
      const spaceRight = this.width - RIGHT_MARGIN - start;
      const spaceLeft = start - this.left;
      const fullWidth = this.context.measureText(label).width + 20;
      let labelIsLeft = fullWidth > spaceRight && spaceLeft > spaceRight;
      const leftEdge = labelIsLeft ? Math.max(this.left, start - fullWidth) : start;
      let row = lastInRow.findIndex((last) => last.right + 6 <= leftEdge);
      if (row < 0) row = lastInRow.length;
      if (row === maxRows) {
        const leftmost = lastInRow.reduce((a, b) => (b.left < a.left ? b : a));
        row = leftmost.row;
        leftmost.right = Math.min(leftmost.right, start);
        if (!leftmost.labelIsLeft) leftmost.labelWidth = start - leftmost.start - 14;
        labelIsLeft = false;
      }
      const labelWidth = (labelIsLeft ? spaceLeft : spaceRight) - 20;
      const width = Math.min(fullWidth, labelWidth + 20);
      const left = labelIsLeft ? start - width : start;
      lastInRow[row] = { act, label, labelWidth, start, end, labelIsLeft, left, right: Math.max(end, left + width), row };
      this.placedActs.push(lastInRow[row]);
    }
    this.actRows = Math.min(maxRows, Math.max(this.actRows ?? 0, lastInRow.length, 1));
  }

  // ---- drawing ----

  /** Redraw all lanes. Call this after the visible range, the width or the set of lanes has changed. */
  draw() {
    this.layout();
    const scale = window.devicePixelRatio || 1;
    const [width, height] = [Math.round(this.width * scale), Math.round(this.height * scale)];
    if (width !== this.canvas.width || height !== this.canvas.height) Object.assign(this.canvas, { width, height });
    this.canvas.style.height = `${this.height}px`;
    this.colors = readColors();
    const ctx = this.context;
    ctx.setTransform(scale, 0, 0, scale, 0, 0);
    ctx.clearRect(0, 0, this.width, this.height);
    ctx.font = FONT;
    ctx.textBaseline = "middle";
    this.drawAxis();
    for (const placement of this.placedActs) this.drawAct(placement);
    for (const lane of this.allLanes) {
      this.text(this.truncate(lane.thing.name, this.left - 8), 4, lane.y + lane.height / 2, this.colors.text);
      lane.draw.call(this, lane.thing, lane.y, lane.height);
    }
    this.drawMessages();
    for (const { at, top, isMissed } of this.deadlines) {
      // The line is translucent, and wider than the cursor, which starts on it.
      ctx.fillStyle = `${isMissed ? this.colors.fault : this.colors.soft}80`;
      ctx.fillRect(this.x(at) - 2, top, 4, this.height);
    }
    const note = `${this.hiddenCount} more lanes: enter their names in the filter`;
    if (this.hiddenCount) this.text(note, 4, this.height - ROW_HEIGHT / 2, this.colors.soft);
    const arrowNote = this.arrows.length ? "; arrows are messages other than heartbeats" : "";
    const titles = [
      [`Faults and commands${this.model.acts.length ? "" : ": none"}`, this.actsTop - TITLE_HEIGHT],
      ...this.groups.map(({ title, lanes, y }) => [title + (lanes[0].kind === "manager" ? arrowNote : ""), y]),
    ];
    patch(this.titles, [
      !this.kinds && titles.map(([text, y]) => h("div", { style: { top: `${y}px` } }, text)),
      [...this.ticks()].map(([x, text]) => h("div.tick", { style: { left: `${Math.min(x, this.width - 22)}px` } }, text)),
      this.deadlines.map(({ label, isMissed, left, top }) =>
        h("div.deadline", { class: isMissed && "missed", style: { left: `${left}px`, top: `${top}px` } }, label),
      ),
    ]);
    this.isDrawn = true;
    this.positionCursor();
    this.showScrollHint();
  }

  /** Say how many lanes are below the visible part. Many browsers show no scrollbar until the user scrolls. */
  showScrollHint() {
    if (!this.scroller) return;
    const bottom = this.scroller.getBoundingClientRect().bottom - this.canvas.getBoundingClientRect().top;
    const count = this.allLanes.filter((lane) => lane.y + lane.height > bottom + 1).length;
    patch(this.scrollHint, count > 0 && h("span", null, `↓ scroll for ${count} more ${count === 1 ? "lane" : "lanes"}`));
  }

  /** Move the cursor. It is a separate element on top of the canvas, so the canvas need not be redrawn. */
  positionCursor() {
    const isVisible = this.time >= this.from && this.time <= this.until;
    this.cursor.hidden = !isVisible;
    if (isVisible) this.cursor.style.transform = `translateX(${this.x(this.time)}px)`;
  }

  /** Shorten a text to fit `width`. A name keeps its end, and any other text keeps its beginning. */
  truncate(text, width, isName = true) {
    const isTooWide = (candidate) => this.context.measureText(candidate).width > width;
    if (!isTooWide(text)) return text;
    let shortened = text;
    while (shortened.length > 1 && isTooWide(`…${shortened}`))
      shortened = isName ? shortened.slice(1) : shortened.slice(0, -1);
    return isName ? `…${shortened}` : `${shortened}…`;
  }

  text(text, x, y, color, align = "left") {
    const ctx = this.context;
    ctx.fillStyle = color;
    ctx.textAlign = align;
    ctx.fillText(text, x, y);
  }

  /** Yield [x, label] for each tick on the axis. Ticks are at round times, at least 80 pixels apart. */
  *ticks() {
    const isLong = this.until > HOUR;
    const minStep = (this.until - this.from) / ((this.width - this.left) / (isLong ? 160 : 80));
    const unit = minStep > 24 * HOUR ? 24 * HOUR : 1;
    const power = unit * 10 ** Math.floor(Math.log10(minStep / unit));
    const steps = isLong && minStep > 20e6 && unit === 1 ? LONG_STEPS : [1, 2, 5, 10].map((n) => n * power);
    const step = steps.find((n) => n >= minStep);
    const digits = Math.min(6, Math.max(0, 6 - Math.floor(Math.log10(step) + 1e-9))); // decimals of `step` in seconds
    for (let at = Math.ceil(this.from / step) * step; at <= this.until; at += step) {
      if (!isLong) yield [this.x(at), `${(at / 1e6).toFixed(digits)} s`];
      else if (this.x(at) > 75 && this.x(at) < this.width - 75) yield [this.x(at), formatLongTime(at)]; // it must fit
    }
  }

  drawAxis() {
    const ctx = this.context;
    ctx.fillStyle = this.colors.line;
    for (const [x] of this.ticks()) ctx.fillRect(x, AXIS_HEIGHT - 3, 1, this.height - AXIS_HEIGHT);
    ctx.fillStyle = this.colors.mark;
    for (const time of this.matches)
      if (time >= this.from && time <= this.until) ctx.fillRect(this.x(time) - 1, AXIS_HEIGHT - 6, 2, 7);
  }

  drawAct({ act, label, labelWidth, start, end, labelIsLeft, left, row }) {
    const ctx = this.context;
    const y = this.actsTop + row * ROW_HEIGHT;
    const color = act.step ? this.colors.step : this.colors.fault;
    if (!isInstantAct(act)) {
      ctx.fillStyle = this.colors.faultSoft;
      ctx.fillRect(start, y + 1, Math.max(2, end - start), ROW_HEIGHT - 3);
    }
    ctx.fillStyle = color;
    if (act.step) {
      ctx.beginPath();
      ctx.moveTo(start, y + 3);
      ctx.lineTo(start + 8, y + ROW_HEIGHT / 2);
      ctx.lineTo(start, y + ROW_HEIGHT - 3);
      ctx.fill();
    } else ctx.fillRect(start, y + 1, 3, ROW_HEIGHT - 3);
    // Over hours, faults are so close together that nearly every label would be cut.
    const minWidth = this.until - this.from > HOUR ? ctx.measureText(label).width : MIN_LABEL_WIDTH;
    if (labelWidth > minWidth)
      this.text(this.truncate(label, labelWidth, false), left + (labelIsLeft ? 6 : 11), y + ROW_HEIGHT / 2, this.colors.text);
  }

  /**
   * Yield [from, until, values] for each visible interval after `since` in which none of the step functions changes. If
   * there are too many intervals, yield about one per pixel.
   */
  *spans(since, ...steps) {
    const start = Math.max(this.from, since);
    if (start >= this.lastTime) return;
    const times = new Set([start]);
    for (const series of steps) {
      for (let i = bisectRight(series.times, start); i < series.times.length && series.times[i] < this.lastTime; i++)
        times.add(series.times[i]);
    }
    let changes = [...times].sort((a, b) => a - b);
    if (changes.length > MAX_SPANS) {
      const pixel = (this.until - this.from) / (this.width - this.left);
      let last = -Infinity;
      // Also keep the last change of a burst, because its value stays in effect.
      const endsBurst = (time, i) => (changes[i + 1] ?? Infinity) - time >= pixel;
      changes = changes.filter((time, i) => {
        const isKept = time - last >= pixel || endsBurst(time, i);
        if (isKept) last = time;
        return isKept;
      });
    }
    for (let i = 0; i < changes.length; i++) {
      yield [changes[i], changes[i + 1] ?? this.lastTime, steps.map((series) => series.at(changes[i]))];
    }
  }

  drawHatching(x, y, width, height, color) {
    const ctx = this.context;
    ctx.save();
    ctx.beginPath();
    ctx.rect(x, y, width, height);
    ctx.clip();
    ctx.strokeStyle = color;
    ctx.lineWidth = 1.2;
    ctx.beginPath();
    for (let at = x - (x % 6) - height; at < x + width; at += 6) {
      ctx.moveTo(at, y + height);
      ctx.lineTo(at + height, y);
    }
    ctx.stroke();
    ctx.restore();
  }

  /** Draw a text in a band if it fits, and return whether it did. `background` hides any hatching behind it. */
  drawTextIfFits(text, x, width, y, height, color, background = "") {
    const ctx = this.context;
    const textWidth = ctx.measureText(text).width;
    if (textWidth + 6 > width) return false;
    if (background) {
      ctx.fillStyle = background;
      ctx.fillRect(x + 2, y + 2, textWidth + 4, height - 4);
    }
    this.text(text, x + 4, y + height / 2 + 0.5, color);
    return true;
  }

  /** Draw a manager's term as a color, and its role: "L" (leader), "C" (candidate) or "F" (follower). */
  drawManager(node, y, height) {
    const ctx = this.context;
    for (const [from, until, [on, role, term]] of this.spans(node.since, node.on, node.role, node.term)) {
      const x = this.x(from);
      const width = Math.max(role === "F" ? 0.5 : 2, this.x(until) - x);
      if (!on) {
        this.drawPoweredOff(x, width, y, height);
      } else if (role) {
        ctx.fillStyle = this.colors.terms[this.recording?.termColor(term) ?? term % 6];
        ctx.globalAlpha = role === "L" ? 1 : 0.3;
        ctx.fillRect(x, y, width, height);
        ctx.globalAlpha = 1;
        ctx.fillStyle = role === "C" ? this.colors.candidate : this.colors.dark;
        if (role === "C") this.drawHatching(x, y, width, height, this.colors.candidate);
        if (role !== "F") ctx.fillRect(x, y, 2, height); // marks the start of a candidacy or leadership
        const labels = [`${{ L: "leader", C: "candidate", F: "follower" }[role]}, term ${term}`, `term ${term}`, `T${term}`];
        const textColor = role === "L" ? this.colors.dark : this.colors.text;
        const background = role === "C" ? this.colors.paper : "";
        labels.some((label) => this.drawTextIfFits(label, x, width, y, height, textColor, background));
      }
    }
  }

  /** Draw Raft's messages, except heartbeats, as arrows if few enough are visible to tell them apart. */
  drawMessages() {
    this.arrows = [];
    const managers = this.allLanes.filter((lane) => lane.kind === "manager");
    if (!this.recording || !managers.length) return;
    const middles = new Map(managers.map((lane) => [lane.thing.name, lane.y + lane.height / 2]));
    for (const message of this.recording.recentMessages("raft", this.lastTime, this.lastTime - this.from)) {
      const { src, dst, sent, due, kind, fields } = message;
      const arrives = !message.lost && message.discarded === null && due <= this.lastTime;
      const isVisible = sent >= this.from && middles.has(src) && middles.has(dst);
      if (!arrives || !isVisible || kind.startsWith("Heartbeat") || fields.call) continue;
      const accepted = fields.vote_granted ?? fields.success;
      let colorName = /Vote$/.test(kind) ? "candidate" : "step";
      if (accepted === false) colorName = "fault";
      else if (fields.vote_granted) colorName = "good";
      this.arrows.push([this.x(sent), middles.get(src), this.x(due), middles.get(dst), colorName, kind.endsWith("Response")]);
    }
    const widths = this.arrows.map(([x1, , x2]) => x2 - x1).sort((a, b) => a - b);
    const medianWidth = widths[Math.floor(widths.length / 2)];
    if (widths.length > MAX_ARROWS || medianWidth < MIN_ARROW_WIDTH) this.arrows = [];
    for (const arrow of this.arrows) this.drawArrow(arrow);
  }

  /** Draw one message, on top of a wider line in the background color. Replies are dashed. */
  drawArrow([x1, y1, x2, y2, colorName, isReply]) {
    const ctx = this.context;
    const angle = Math.atan2(y2 - y1, x2 - x1);
    for (const [color, width] of [[this.colors.paper, 3], [this.colors[colorName], 1.5]]) {
      ctx.setLineDash(isReply && width < 3 ? [5, 2] : []);
      ctx.strokeStyle = color;
      ctx.lineWidth = width;
      ctx.beginPath();
      ctx.moveTo(x1, y1);
      ctx.lineTo(x2, y2);
      for (const side of [-0.45, 0.45]) {
        ctx.moveTo(x2 - 8 * Math.cos(angle + side), y2 - 8 * Math.sin(angle + side));
        ctx.lineTo(x2, y2);
      }
      ctx.stroke();
    }
    ctx.setLineDash([]);
  }

  /** Draw a thin line for a host that is off, with as many labels as fit. */
  drawPoweredOff(x, width, y, height, extraLabels = []) {
    const ctx = this.context;
    ctx.fillStyle = this.colors.fault;
    ctx.fillRect(x, y + height / 2 - 0.5, width, 1);
    const labels = ["× off", ...extraLabels].filter(Boolean);
    const tryToDraw = (text) => this.drawTextIfFits(text, x, width, y, height, this.colors.fault, this.colors.paper);
    for (let count = labels.length; count > 0; count--) if (tryToDraw(labels.slice(0, count).join(" "))) return;
    tryToDraw("×");
  }

  drawNode(node, y, height) {
    const ctx = this.context;
    const spans = this.spans(node.since, node.on, node.state, node.availability, node.running);
    for (const [from, until, [on, state, availability, running]] of spans) {
      const x = this.x(from);
      const width = Math.max(0.5, this.x(until) - x);
      const barHeight = (running / this.maxRunning) * (height - 2);
      ctx.fillStyle = this.colors.run;
      ctx.fillRect(x, y + height - barHeight, width, barHeight);
      const statusParts = [state === "READY" || !state ? "" : state, availability === "ACTIVE" ? "" : availability, running || ""];
      if (state === "DOWN") this.drawHatching(x, y, width, height, this.colors.faultSoft);
      if (!on) {
        this.drawPoweredOff(x, width, y, height, statusParts);
      } else {
        const status = statusParts.filter(Boolean).join(" ") || "0";
        const background = state === "DOWN" ? this.colors.paper : "";
        const labels = [running ? `${status} running` : status, status];
        labels.some((label) => this.drawTextIfFits(label, x, width, y, height, this.colors.text, background));
      }
    }
    ctx.fillStyle = this.colors.line;
    const startX = this.x(Math.max(this.from, node.since));
    ctx.fillRect(startX, y + height, this.x(this.until) - startX, 1);
  }

  /** Draw the serving tasks as bars, the desired count as a line, and under-replicated periods as hatching. */
  drawService(service, y, height) {
    const ctx = this.context;
    const maxCount = Math.max(1, ...service.serving.values, ...service.wanted.values);
    const barHeight = (n) => (n / maxCount) * (height - 3);
    for (const [since, until] of service.short) {
      if (until < this.from || since > this.lastTime) continue;
      const x = this.x(Math.max(since, this.from));
      this.drawHatching(x, y, Math.max(2, this.x(Math.min(until, this.lastTime)) - x), height, this.colors.fault);
    }
    const marks = this.outageMarks(service);
    let nextLabelX = 0;
    const spans = this.spans(0, service.serving, service.wanted, service.unreachable);
    for (const [from, until, [total, desired, unreachable]] of spans) {
      const serving = total - unreachable;
      const x = this.x(from);
      const width = this.x(until) - x;
      ctx.fillStyle = this.colors.run;
      ctx.fillRect(x, y + height - barHeight(serving), Math.max(0.5, width), barHeight(serving));
      ctx.fillStyle = this.colors.text;
      if (desired) ctx.fillRect(x, y + height - barHeight(desired) - 1, Math.max(0.5, width), 1.5);
      if (marks.length && serving >= desired) continue; // next to a mark, the count would seem to describe the outage
      const count = `${serving}/${desired}`;
      let texts = width > 100 ? [`${count} serving`] : [];
      if (unreachable) texts = [`${count} serving, ${unreachable} unreachable`, `${count}, ${unreachable} unreachable`];
      const text = texts.find((label) => width > ctx.measureText(label).width + 8) ?? count;
      if (x >= nextLabelX && (serving || desired) && width > ctx.measureText(text).width + 8) {
        this.drawTextIfFits(text, x, width, y + height / 2 - 9, 18, this.colors.text, this.colors.paper);
        nextLabelX = x + ctx.measureText(text).width + 8;
      }
    }
    ctx.fillStyle = this.colors.line;
    ctx.fillRect(this.left, y + height, this.width - this.left - RIGHT_MARGIN, 1);
    const starts = marks.map(({ x }) => x).sort((a, b) => a - b);
    for (const { x, since, until, isDown } of marks) {
      ctx.fillStyle = isDown ? this.colors.fault : this.colors.degraded;
      ctx.fillRect(x, y + height, MARK_WIDTH, isDown ? -height : -height / 2);
      if (isDown && until <= this.limit) this.labelOutage(x + MARK_WIDTH, until - since, starts, y, height);
    }
  }

  /** Write the length of a time down at `x`, if it fits before the next of the marks, which begin at `starts`. */
  labelOutage(x, length, starts, y, height) {
    const room = (starts[bisectRight(starts, x - MARK_WIDTH)] ?? this.x(this.lastTime)) - x;
    const text = length < 60e6 ? formatSeconds(length) : formatLongTime(length - (length % 60e6));
    const { fault, paper } = this.colors;
    [`down ${text}`, text].some((label) => this.drawTextIfFits(label, x, room, y + height / 2 - 9, 18, fault, paper));
  }

  /** Return a mark for each visible outage of a long run that is too short to be hatched. Times down come last. */
  outageMarks(service) {
    if (!service.down) return [];
    const marks = (periods, isDown) => periods.map(([since, until]) => ({ since, until, isDown, x: this.x(since) }));
    return [...marks(service.short, false), ...marks(service.down, true)].filter(
      ({ since, until, x }) => since >= this.from && since <= this.lastTime && this.x(until) - x < 2 * MARK_WIDTH,
    );
  }

  /** Draw a band from a client's first request to its last, hatched where requests were lost, with the counts above. */
  drawClient(client, y, height) {
    const ctx = this.context;
    const band = (since, until, minWidth) => {
      const x = this.x(Math.max(this.from, since));
      return [x, y + height / 2 + 2, Math.max(minWidth, this.x(Math.min(this.lastTime, until)) - x), height / 2 - 3];
    };
    const isVisible = ([since, until]) => since <= this.lastTime && until >= this.from;
    if (!isVisible([client.since, client.until])) return;
    const rect = band(client.since, client.until, 1);
    ctx.fillStyle = this.colors.run;
    ctx.fillRect(...rect);
    for (const [since, until] of client.lost.filter(isVisible)) {
      const lostRect = band(since, until, 2);
      ctx.fillStyle = this.colors.paper;
      ctx.fillRect(...lostRect);
      this.drawHatching(...lostRect, this.colors.fault);
    }
    const lost = client.sent - client.served;
    const outcome = lost ? `${lost} of ${client.sent} lost` : `all ${client.sent} served`;
    const text = client.until > this.limit ? client.asked : `${client.asked}: ${outcome}`;
    const maxX = this.width - RIGHT_MARGIN - ctx.measureText(text).width;
    this.text(text, Math.max(this.left, Math.min(rect[0], maxX)), y + height / 4 + 1, this.colors.text);
  }

  // ---- pointer input and zooming ----

  pointerPosition(event) {
    const box = this.canvas.getBoundingClientRect();
    return [event.clientX - box.left, event.clientY - box.top];
  }

  onPointerDown(event) {
    const [x, y] = this.pointerPosition(event);
    if (event.button) return;
    const row = Math.floor((y - this.actsTop) / ROW_HEIGHT);
    const clicked = this.placedActs.find((placed) => placed.row === row && x >= placed.left - 3 && x <= placed.right);
    if (clicked) {
      this.onSeek(clicked.act.at, { seq: clicked.act.seq });
      return;
    }
    const lane = this.allLanes.find((candidate) => y >= candidate.y && y < candidate.y + candidate.height + LANE_GAP);
    const distance = (mark) => Math.abs(mark.x + MARK_WIDTH / 2 - x);
    const marks = lane?.kind === "service" ? this.outageMarks(lane.thing) : [];
    const [outage] = marks.sort((a, b) => distance(a) - distance(b));
    if (outage && distance(outage) <= 2 * MARK_WIDTH) {
      this.onSeek(outage.since, { lane: lane.kind, name: lane.thing.name, until: outage.until });
      return;
    }
    this.canvas.setPointerCapture(event.pointerId);
    this.onSeek(this.timeAt(x), lane ? { lane: lane.kind, name: lane.thing.name } : {});
  }

  onPointerMove(event) {
    if (this.canvas.hasPointerCapture(event.pointerId)) this.onSeek(this.timeAt(this.pointerPosition(event)[0]), null);
  }

  onWheel(event) {
    if (!event.ctrlKey && !event.shiftKey) return; // let the page scroll
    event.preventDefault();
    const delta = event.deltaY || event.deltaX;
    this.zoom(delta < 0 ? 0.8 : 1.25, this.timeAt(this.pointerPosition(event)[0]));
  }

  /** Multiply the length of the visible range by `factor`, keeping the time `anchor` at the same position. */
  zoom(factor, anchor = this.time) {
    const length = Math.min(this.end, Math.max(1000, (this.until - this.from) * factor));
    const fraction = Math.min(1, Math.max(0, (anchor - this.from) / (this.until - this.from)));
    this.actRows = 0; // the number of rows only grows during playback, so recompute it now
    this.show(anchor - fraction * length, length);
  }

  show(from, length) {
    this.from = Math.max(0, Math.min(from, this.end - length));
    this.until = this.from + length;
    this.draw();
    this.onViewportChange?.(this.from, length);
  }

  /** Move the cursor to `time`, and scroll if that is outside the visible range. */
  move(time) {
    this.time = Math.min(time, this.model.end);
    const length = this.until - this.from;
    if (time < this.from || time > this.until) this.show(time - length / 2, length);
    else if (!this.isDrawn) this.draw();
    else this.positionCursor();
  }
}

/** Return whether an act has no duration: it is a command (a "step"), or a fault that happens once. */
function isInstantAct(act) {
  return act.step || act.once;
}

function readColors() {
  const style = getComputedStyle(document.documentElement);
  const color = (name) => style.getPropertyValue(`--${name}`).trim();
  return {
    paper: color("paper"), text: color("text"), soft: color("soft"), line: color("line"), mark: color("mark"),
    step: color("step"), fault: color("fault"), faultSoft: color("fault-soft"), run: color("run"), good: color("good"),
    dark: color("ink"), candidate: color("vote"), degraded: color("glow"),
    terms: [0, 1, 2, 3, 4, 5].map((term) => color(`term-${term}`)),
  };
}
