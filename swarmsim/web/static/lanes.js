// The lanes, on a canvas: faults and steps, managers, nodes, services, over one axis of time.

import { plainAct } from "./captions.js";
import { after } from "./model.js";
import { make } from "./state.js";

const [ROW, GAP, HEAD, RIGHT] = [16, 2, 18, 12]; // HEAD: the axis
const TITLE = 20;
const FONT = "12px system-ui, sans-serif";
const [MAX_ACT_ROWS, FEW_ACT_ROWS] = [8, 2];
const MAX_LANES = 20; // of one kind
const MAX_ARROWS = 300;
const LEAST_WAY = 25; // pixels that most messages take, for them to be drawn
const LEAST_WORDS = 30; // pixels that the words of a fault or command need, for them to be drawn
const MAX_SPANS = 1500; // of a lane that are drawn one by one

export class Lanes {
  /** `hear`: told of a moment that was pointed at, and of the lane and whether it was a click. */
  constructor(canvas, model, hear) {
    this.canvas = canvas;
    this.line = make("div", "cursor");
    this.titles = make("div", "titles");
    const box = make("div", "over-time");
    canvas.replaceWith(box);
    box.append(canvas, this.line, this.titles);
    this.model = model;
    this.from = 0;
    this.end = Math.max(1, model.end); // of the axis
    this.until = this.end;
    this.time = 0;
    this.filter = "";
    /** @type {string[] | null} The kinds of lanes to show, without titles; null shows all, with titles. */
    this.kinds = null;
    this.limit = Infinity; // nothing after this time is drawn
    /** @type {any} Has the messages between managers. */
    this.recording = null;
    /** @type {((from: number, length: number) => void) | null} */
    this.moved = null;
    this.matches = [];
    this.hear = hear;
    this.context = canvas.getContext("2d");
    this.arrange();
    canvas.addEventListener("pointerdown", (event) => this.press(event));
    canvas.addEventListener("pointermove", (event) => event.buttons & 1 && this.scrub(event));
    canvas.addEventListener("wheel", (event) => this.wheel(event), { passive: false });
  }

  // ---- what there is to draw ----

  arrange() {
    const { model } = this;
    const wanted = (name) => !this.filter || this.filter.split(/\s+/).some((word) => name.includes(word));
    const managers = model.nodes.filter((node) => node.manager && wanted(node.name));
    const nodes = model.raft ? [] : model.nodes.filter((node) => wanted(node.name));
    const services = model.services.filter((service) => wanted(service.name));
    const clients = model.clients.filter((client) => wanted(client.name));
    this.most = Math.max(1, ...nodes.map((node) => Math.max(...node.running.values)));
    const shown = (things, lane) => things.slice(0, MAX_LANES).map((thing) => ({ thing, ...lane }));
    this.groups = [
      { title: "Managers: role and term", lanes: shown(managers, { draw: this.manager, kind: "manager", height: ROW }) },
      { title: "Services: serving / desired tasks", lanes: shown(services, { draw: this.service, kind: "service", height: ROW * 1.5 }) },
      { title: "Requests: hatched while some are lost", lanes: shown(clients, { draw: this.client, kind: "client", height: ROW * 2 }) },
      { title: "Nodes: running containers", lanes: shown(nodes, { draw: this.node, kind: "node", height: ROW }) },
    ].filter((group) => group.lanes.length && (this.kinds?.includes(group.lanes[0].kind) ?? true));
    const all = { manager: managers, node: nodes, service: services, client: clients };
    this.hidden = this.groups.reduce((sum, { lanes }) => sum + all[lanes[0].kind].length - lanes.length, 0);
  }

  /** Height and places for the present width. */
  layout() {
    const c = this.context;
    this.width = this.canvas.clientWidth || 600;
    c.font = FONT;
    const names = this.groups.flatMap((group) => group.lanes.map((lane) => c.measureText(this.label(lane)).width));
    this.left = Math.min(150, Math.max(30, ...names) + 12);
    this.packActs();
    const title = this.kinds ? 0 : TITLE;
    let y = HEAD + title;
    this.actsAt = y;
    y += this.actRows * ROW + GAP;
    for (const group of this.groups) {
      group.y = y;
      y += title;
      for (const lane of group.lanes) {
        lane.y = y;
        y += lane.height + GAP;
      }
    }
    this.height = y + (this.hidden ? ROW : 0);
  }

  /** The last time that is drawn. */
  get last() {
    return Math.min(this.until, this.limit);
  }

  label(lane) {
    return lane.thing.name;
  }

  x(time) {
    return this.left + ((time - this.from) / (this.until - this.from)) * (this.width - this.left - RIGHT);
  }

  timeAt(x) {
    const share = (x - this.left) / (this.width - this.left - RIGHT);
    const time = this.from + Math.min(1, Math.max(0, share)) * (this.until - this.from);
    return Math.round(time);
  }

  /** Each entry in the first row in which nothing is in its way. If all are taken, it shortens the words before it. */
  packActs() {
    const latest = []; // the last entry of each row
    this.placed = [];
    const most = this.kinds ? FEW_ACT_ROWS : MAX_ACT_ROWS;
    for (const act of this.model.acts) {
      const until = Math.min(this.limit, act.step || act.once ? act.at : act.until ?? this.model.end);
      if (until < this.from || act.at > this.last) continue;
      const start = Math.max(this.left, this.x(act.at));
      const end = Math.min(this.width - RIGHT, this.x(until));
      const said = plainAct(act) + (act.error && act.until <= this.limit ? " (refused)" : "");
      const [behind, ahead] = [this.width - RIGHT - start, start - this.left];
      const words = this.context.measureText(said).width + 20;
      let before = words > behind && ahead > behind; // its words stand before it
      let row = latest.findIndex((one) => one.right + 6 <= (before ? Math.max(this.left, start - words) : start));
      if (row < 0) row = latest.length;
      if (row === most) {
        row = latest.indexOf(latest.reduce((a, b) => (b.left < a.left ? b : a)));
        const other = latest[row];
        other.right = Math.min(other.right, start);
        if (!other.before) other.room = start - other.start - 14;
        before = false;
      }
      const room = (before ? ahead : behind) - 20;
      const width = Math.min(words, room + 20);
      const left = before ? start - width : start;
      latest[row] = { act, said, room, start, end, before, left, right: Math.max(end, left + width), row };
      this.placed.push(latest[row]);
    }
    this.actRows = Math.min(most, Math.max(this.actRows ?? 0, latest.length, 1));
  }

  // ---- drawing ----

  /** All lanes anew: for another stretch of time, another width or other lanes. */
  draw() {
    this.layout();
    const scale = window.devicePixelRatio || 1;
    const [width, height] = [Math.round(this.width * scale), Math.round(this.height * scale)];
    if (width !== this.canvas.width || height !== this.canvas.height) Object.assign(this.canvas, { width, height });
    this.canvas.style.height = `${this.height}px`;
    this.ink = inks();
    const c = this.context;
    c.setTransform(scale, 0, 0, scale, 0, 0);
    c.clearRect(0, 0, this.width, this.height);
    c.font = FONT;
    c.textBaseline = "middle";
    this.axis();
    for (const place of this.placed) this.act(place);
    for (const group of this.groups) {
      for (const lane of group.lanes) {
        this.text(this.fit(lane.thing.name, this.left - 8), 4, lane.y + lane.height / 2, this.ink.text);
        lane.draw.call(this, lane.thing, lane.y, lane.height);
      }
    }
    this.messages();
    if (this.hidden) this.text(`${this.hidden} more lanes: enter their names in the filter`, 4, this.height - ROW / 2, this.ink.soft);
    const sent = this.sent.length ? "; arrows are messages other than heartbeats" : "";
    const titles = this.groups.map((group) => [group.title + (group.lanes[0].kind === "manager" ? sent : ""), group.y]);
    this.titles.replaceChildren(
      ...(this.kinds ? [] : [[`Faults and commands${this.model.acts.length ? "" : ": none"}`, HEAD], ...titles]).map(([text, y]) => {
        const title = make("div", "", text);
        title.style.top = `${y}px`;
        return title;
      }),
      ...[...this.ticks()].map(([x, text]) => {
        const tick = make("div", "tick", text);
        tick.style.left = `${Math.min(x, this.width - 22)}px`;
        return tick;
      }),
    );
    this.drawn = true;
    this.point();
  }

  /** Put the cursor where it is now: a line over the canvas, which stays as it was drawn. */
  point() {
    const x = this.x(this.time);
    const seen = this.time >= this.from && this.time <= this.until;
    this.line.hidden = !seen;
    if (!seen) return;
    this.line.style.transform = `translateX(${x}px)`;
  }

  /** As much of a text as there is room for: of a name its end, of other words their beginning. */
  fit(text, width, name = true) {
    const long = (words) => this.context.measureText(words).width > width;
    if (!long(text)) return text;
    let kept = text;
    while (kept.length > 1 && long(`…${kept}`)) kept = name ? kept.slice(1) : kept.slice(0, -1);
    return name ? `…${kept}` : `${kept}…`;
  }

  text(text, x, y, colour, align = "left") {
    const c = this.context;
    c.fillStyle = colour;
    c.textAlign = align;
    c.fillText(text, x, y);
  }

  /** The moments on the axis: round numbers, at least 80 pixels apart. */
  *ticks() {
    const room = (this.until - this.from) / ((this.width - this.left) / 80);
    const power = 10 ** Math.floor(Math.log10(room));
    const step = [1, 2, 5, 10].map((n) => n * power).find((n) => n >= room);
    const digits = Math.min(6, Math.max(0, 6 - Math.floor(Math.log10(step) + 1e-9)));
    for (let at = Math.ceil(this.from / step) * step; at <= this.until; at += step) {
      yield [this.x(at), `${(at / 1e6).toFixed(digits)} s`];
    }
  }

  axis() {
    const c = this.context;
    c.fillStyle = this.ink.line;
    for (const [x] of this.ticks()) c.fillRect(x, HEAD - 3, 1, this.height - HEAD);
    c.fillStyle = this.ink.mark;
    for (const time of this.matches) if (time >= this.from && time <= this.until) c.fillRect(this.x(time) - 1, HEAD - 6, 2, 7);
  }

  act({ act, said, room, start, end, before, left, row }) {
    const c = this.context;
    const y = this.actsAt + row * ROW;
    const colour = act.step ? this.ink.step : this.ink.fault;
    if (!act.step && !act.once) {
      c.fillStyle = this.ink.faultSoft;
      c.fillRect(start, y + 1, Math.max(2, end - start), ROW - 3);
    }
    c.fillStyle = colour;
    if (act.step) {
      c.beginPath();
      c.moveTo(start, y + 3);
      c.lineTo(start + 8, y + ROW / 2);
      c.lineTo(start, y + ROW - 3);
      c.fill();
    } else c.fillRect(start, y + 1, 3, ROW - 3);
    if (room > LEAST_WORDS) this.text(this.fit(said, room, false), left + (before ? 6 : 11), y + ROW / 2, this.ink.text);
  }

  /** The stretches in which none of the values changes, as (from, until, values), of what is there since `since`; where
   *  many are thinner than a pixel, one for each pixel. */
  *spans(since, ...steps) {
    const start = Math.max(this.from, since);
    if (start >= this.last) return;
    const times = new Set([start]);
    for (const one of steps) {
      for (let i = after(one.times, start); i < one.times.length && one.times[i] < this.last; i++) times.add(one.times[i]);
    }
    let all = [...times].sort((a, b) => a - b);
    if (all.length > MAX_SPANS) {
      const pixel = (this.until - this.from) / (this.width - this.left);
      let last = -Infinity;
      // The last change of a burst stays, too: its value is the one that lasts.
      const lasts = (time, i) => (all[i + 1] ?? Infinity) - time >= pixel;
      all = all.filter((time, i) => (time - last >= pixel || lasts(time, i)) && ((last = time), true));
    }
    for (let i = 0; i < all.length; i++) {
      yield [all[i], all[i + 1] ?? this.last, steps.map((one) => one.at(all[i]))];
    }
  }

  hatch(x, y, width, height, colour) {
    const c = this.context;
    c.save();
    c.beginPath();
    c.rect(x, y, width, height);
    c.clip();
    c.strokeStyle = colour;
    c.lineWidth = 1.2;
    c.beginPath();
    for (let at = x - (x % 6) - height; at < x + width; at += 6) {
      c.moveTo(at, y + height);
      c.lineTo(at + height, y);
    }
    c.stroke();
    c.restore();
  }

  /** A text in a band, where there is room for it; on a patch, so that hatches and lines do not cross it. */
  inside(text, x, width, y, height, colour, patch = "") {
    const c = this.context;
    const need = c.measureText(text).width;
    if (need + 6 > width) return false;
    if (patch) {
      c.fillStyle = patch;
      c.fillRect(x + 2, y + 2, need + 4, height - 4);
    }
    this.text(text, x + 4, y + height / 2 + 0.5, colour);
    return true;
  }

  manager(node, y, height) {
    const c = this.context;
    for (const [from, until, [on, role, term]] of this.spans(node.since, node.on, node.role, node.term)) {
      const x = this.x(from);
      const width = Math.max(role === "F" ? 0.5 : 2, this.x(until) - x);
      if (!on) {
        this.off(x, width, y, height);
      } else if (role) {
        c.fillStyle = this.ink.terms[term % 6];
        c.globalAlpha = role === "L" ? 1 : 0.3;
        c.fillRect(x, y, width, height);
        c.globalAlpha = 1;
        c.fillStyle = role === "C" ? this.ink.candidate : this.ink.dark;
        if (role === "C") this.hatch(x, y, width, height, this.ink.candidate);
        if (role !== "F") c.fillRect(x, y, 2, height); // where a campaign or a leadership begins
        const labels = [`${{ L: "leader", C: "candidate", F: "follower" }[role]}, term ${term}`, `term ${term}`, `T${term}`];
        const ink = role === "L" ? this.ink.dark : this.ink.text;
        labels.some((label) => this.inside(label, x, width, y, height, ink, role === "C" ? this.ink.paper : ""));
      }
    }
  }

  /** Raft's messages other than heartbeats, where so few are in sight that each can be told apart. */
  messages() {
    this.sent = [];
    const managers = this.groups.flatMap((group) => group.lanes).filter((lane) => lane.kind === "manager");
    if (!this.recording || !managers.length) return;
    const middles = new Map(managers.map((lane) => [lane.thing.name, lane.y + lane.height / 2]));
    for (const message of this.recording.around("raft", this.last, this.last - this.from)) {
      const { src, dst, sent, due, kind, fields } = message;
      const arrives = !message.lost && message.discarded === null && due <= this.last;
      if (!arrives || sent < this.from || kind.startsWith("Heartbeat") || fields.call || !middles.has(src) || !middles.has(dst)) continue;
      const answer = fields.vote_granted ?? fields.success;
      const ink = answer === false ? "fault" : fields.vote_granted ? "good" : /Vote$/.test(kind) ? "candidate" : "step";
      this.sent.push([this.x(sent), middles.get(src), this.x(due), middles.get(dst), ink, kind.endsWith("Response")]);
    }
    const ways = this.sent.map(([x1, , x2]) => x2 - x1).sort((a, b) => a - b);
    if (ways.length > MAX_ARROWS || ways[ways.length >> 1] < LEAST_WAY) this.sent = [];
    for (const way of this.sent) this.arrow(way);
  }

  /** Replies are dashed. */
  arrow([x1, y1, x2, y2, colour, isReply]) {
    const c = this.context;
    const angle = Math.atan2(y2 - y1, x2 - x1);
    for (const [ink, width] of [[this.ink.paper, 3], [this.ink[colour], 1.5]]) {
      c.setLineDash(isReply && width < 3 ? [5, 2] : []);
      c.strokeStyle = ink;
      c.lineWidth = width;
      c.beginPath();
      c.moveTo(x1, y1);
      c.lineTo(x2, y2);
      for (const side of [-0.45, 0.45]) {
        c.moveTo(x2 - 8 * Math.cos(angle + side), y2 - 8 * Math.sin(angle + side));
        c.lineTo(x2, y2);
      }
      c.stroke();
    }
    c.setLineDash([]);
  }

  /** The host is off: a thin line, with as many of the words as there is room for. */
  off(x, width, y, height, more = []) {
    const c = this.context;
    c.fillStyle = this.ink.fault;
    c.fillRect(x, y + height / 2 - 0.5, width, 1);
    const words = ["× off", ...more].filter(Boolean);
    while (words.length && !this.inside(words.join(" "), x, width, y, height, this.ink.fault, this.ink.paper)) words.pop();
    if (!words.length) this.inside("×", x, width, y, height, this.ink.fault, this.ink.paper);
  }

  node(node, y, height) {
    const c = this.context;
    for (const [from, until, [on, state, availability, running]] of this.spans(
      node.since, node.on, node.state, node.availability, node.running,
    )) {
      const x = this.x(from);
      const width = Math.max(0.5, this.x(until) - x);
      const tall = (running / this.most) * (height - 2);
      c.fillStyle = this.ink.run;
      c.fillRect(x, y + height - tall, width, tall);
      const said = [state === "READY" || !state ? "" : state, availability === "ACTIVE" ? "" : availability, running || ""];
      if (state === "DOWN") this.hatch(x, y, width, height, this.ink.faultSoft);
      if (!on) {
        this.off(x, width, y, height, said);
      } else {
        const words = said.filter(Boolean).join(" ") || "0";
        const patch = state === "DOWN" ? this.ink.paper : "";
        [running ? `${words} running` : words, words].some((one) => this.inside(one, x, width, y, height, this.ink.text, patch));
      }
    }
    c.fillStyle = this.ink.line;
    c.fillRect(this.x(Math.max(this.from, node.since)), y + height, this.x(this.until) - this.x(Math.max(this.from, node.since)), 1);
  }

  service(service, y, height) {
    const c = this.context;
    const most = Math.max(1, ...service.serving.values, ...service.wanted.values);
    const tall = (n) => (n / most) * (height - 3);
    for (const [since, until] of service.short) {
      if (until < this.from || since > this.last) continue;
      const x = this.x(Math.max(since, this.from));
      this.hatch(x, y, Math.max(2, this.x(Math.min(until, this.last)) - x), height, this.ink.fault);
    }
    let free = 0;
    for (const [from, until, [all, wanted, cut]] of this.spans(0, service.serving, service.wanted, service.unreachable)) {
      const serving = all - cut;
      const x = this.x(from);
      const width = this.x(until) - x;
      c.fillStyle = this.ink.run;
      c.fillRect(x, y + height - tall(serving), Math.max(0.5, width), tall(serving));
      c.fillStyle = this.ink.text;
      if (wanted) c.fillRect(x, y + height - tall(wanted) - 1, Math.max(0.5, width), 1.5);
      const count = `${serving}/${wanted}`;
      const texts = cut ? [`${count} serving, ${cut} unreachable`, `${count}, ${cut} unreachable`] : width > 100 ? [`${count} serving`] : [];
      const text = texts.find((one) => width > c.measureText(one).width + 8) ?? count;
      if (x >= free && (serving || wanted) && width > c.measureText(text).width + 8) {
        this.inside(text, x, width, y + height / 2 - 9, 18, this.ink.text, this.ink.paper);
        free = x + c.measureText(text).width + 8;
      }
    }
    c.fillStyle = this.ink.line;
    c.fillRect(this.left, y + height, this.width - this.left - RIGHT, 1);
  }

  /** From its first request to its last: hatched where some were lost, under the numbers. */
  client(client, y, height) {
    const c = this.context;
    const band = (since, until, least) => {
      const x = this.x(Math.max(this.from, since));
      return [x, y + height / 2 + 2, Math.max(least, this.x(Math.min(this.last, until)) - x), height / 2 - 3];
    };
    const inSight = ([since, until]) => since <= this.last && until >= this.from;
    if (!inSight([client.since, client.until])) return;
    const place = band(client.since, client.until, 1);
    c.fillStyle = this.ink.run;
    c.fillRect(...place);
    for (const [since, until] of client.lost.filter(inSight)) {
      const lost = band(since, until, 2);
      c.fillStyle = this.ink.paper;
      c.fillRect(...lost);
      this.hatch(...lost, this.ink.fault);
    }
    const lost = client.sent - client.served;
    const outcome = lost ? `${lost} of ${client.sent} lost` : `all ${client.sent} served`;
    const text = client.until > this.limit ? client.asked : `${client.asked}: ${outcome}`;
    const most = this.width - RIGHT - c.measureText(text).width;
    this.text(text, Math.max(this.left, Math.min(place[0], most)), y + height / 4 + 1, this.ink.text);
  }

  // ---- pointing and zooming ----

  place(event) {
    const box = this.canvas.getBoundingClientRect();
    return [event.clientX - box.left, event.clientY - box.top];
  }

  press(event) {
    const [x, y] = this.place(event);
    if (event.button) return;
    const hit = this.placed.find(
      (one) => y >= this.actsAt + one.row * ROW && y < this.actsAt + (one.row + 1) * ROW && x >= one.left - 3 && x <= one.right,
    );
    if (hit) {
      this.hear(hit.act.at, { seq: hit.act.seq });
      return;
    }
    this.canvas.setPointerCapture(event.pointerId);
    const lane = this.groups.flatMap((group) => group.lanes).find((one) => y >= one.y && y < one.y + one.height + GAP);
    this.hear(this.timeAt(x), lane ? { lane: lane.kind, name: lane.thing.name } : {});
  }

  scrub(event) {
    if (this.canvas.hasPointerCapture(event.pointerId)) this.hear(this.timeAt(this.place(event)[0]), null);
  }

  wheel(event) {
    if (!event.ctrlKey && !event.shiftKey) return; // the page scrolls
    event.preventDefault();
    const turned = event.deltaY || event.deltaX;
    this.zoom(turned < 0 ? 0.8 : 1.25, this.timeAt(this.place(event)[0]));
  }

  /** Show `factor` of what is shown; the time `about` stays where it is. */
  zoom(factor, about = this.time) {
    const length = Math.min(this.end, Math.max(1000, (this.until - this.from) * factor));
    const share = Math.min(1, Math.max(0, (about - this.from) / (this.until - this.from)));
    this.actRows = 0; // as many as are needed now; they stay while time goes on
    this.show(about - share * length, length);
  }

  show(from, length) {
    this.from = Math.max(0, Math.min(from, this.end - length));
    this.until = this.from + length;
    this.draw();
    this.moved?.(this.from, length);
  }

  /** Put the cursor there, and move what is shown along with it. */
  move(time) {
    this.time = Math.min(time, this.model.end);
    const length = this.until - this.from;
    if (time < this.from || time > this.until) this.show(time - length / 2, length);
    else if (!this.drawn) this.draw();
    else this.point();
  }
}

function inks() {
  const style = getComputedStyle(document.documentElement);
  const of = (name) => style.getPropertyValue(`--${name}`).trim();
  return {
    paper: of("paper"), text: of("text"), soft: of("soft"), line: of("line"), mark: of("mark"), step: of("step"),
    fault: of("fault"), faultSoft: of("fault-soft"), run: of("run"), good: of("good"), dark: of("ink"), candidate: of("vote"),
    terms: [0, 1, 2, 3, 4, 5].map((term) => of(`term-${term}`)),
  };
}
