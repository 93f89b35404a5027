// The lanes, on a canvas: faults and steps, managers, nodes, services, over one axis of time.

import { after, clock } from "./model.js";
import { make } from "./state.js";

const [ROW, GAP, HEAD, RIGHT] = [22, 5, 36, 12]; // HEAD: the cursor's time, and below it the axis
const FONT = "12px system-ui, sans-serif";
const MAX_ACT_ROWS = 8;
const MAX_LANES = 20; // of one kind
const MAX_EVENTS = 400; // in sight, for messages to be drawn
const LEAST_WAY = 25; // pixels that most messages take, for them to be drawn
const MAX_SPANS = 1500; // of a lane that are drawn one by one

export class Lanes {
  /** `hear`: told of a moment that was pointed at, and of the lane and whether it was a click. */
  constructor(canvas, model, hear) {
    this.canvas = canvas;
    this.line = make("div", "cursor");
    this.moment = make("div", "moment");
    this.titles = make("div", "titles");
    const box = make("div", "over-time");
    canvas.replaceWith(box);
    box.append(canvas, this.line, this.titles, this.moment);
    this.model = model;
    this.from = 0;
    this.end = Math.max(1, model.end); // of the axis
    this.until = this.end;
    this.time = 0;
    this.filter = "";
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
      { title: "Requests: hatched while some are lost", lanes: shown(clients, { draw: this.client, kind: "client", height: ROW * 1.5 }) },
      { title: "Nodes: running containers", lanes: shown(nodes, { draw: this.node, kind: "node", height: ROW }) },
    ].filter((group) => group.lanes.length);
    this.hidden = [managers, nodes, services, clients].reduce((sum, all) => sum + Math.max(0, all.length - MAX_LANES), 0);
  }

  /** Height and places for the present width. */
  layout() {
    const c = this.context;
    this.width = this.canvas.clientWidth || 600;
    c.font = FONT;
    const names = this.groups.flatMap((group) => group.lanes.map((lane) => c.measureText(this.label(lane)).width));
    this.left = Math.min(150, Math.max(60, ...names) + 10);
    this.packActs();
    let y = HEAD + 4 + ROW;
    this.actsAt = y;
    y += this.actRows * ROW + GAP;
    for (const group of this.groups) {
      group.y = y;
      y += ROW;
      for (const lane of group.lanes) {
        lane.y = y;
        y += lane.height + GAP;
      }
    }
    this.height = y + (this.hidden ? ROW : 0);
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

  /** Each entry in the first row in which nothing is in its way, its words included. */
  packActs() {
    const ends = [];
    this.placed = [];
    for (const act of this.model.acts) {
      const until = act.step || act.once ? act.at : act.until ?? this.model.end;
      if (until < this.from || act.at > this.until) continue;
      const start = Math.max(this.left, this.x(act.at));
      const end = Math.min(this.width - RIGHT, this.x(until));
      const said = act.text + (act.error ? " (refused)" : "");
      const [behind, ahead] = [this.width - RIGHT - start, start - this.left];
      const before = this.context.measureText(said).width + 20 > behind && ahead > behind; // its words stand before it
      const text = this.fit(said, (before ? ahead : behind) - 20, false);
      const words = this.context.measureText(text).width + 20;
      const left = before ? start - words : start;
      const right = Math.max(end, left + words);
      let row = ends.findIndex((taken) => taken <= left);
      if (row < 0) row = ends.length;
      const hidden = row >= MAX_ACT_ROWS;
      if (!hidden) ends[row] = right + 6;
      this.placed.push({ act, text, start, end, before, left, right, row: Math.min(row, MAX_ACT_ROWS - 1), hidden });
    }
    this.actRows = Math.max(this.actRows ?? 0, ends.length);
  }

  // ---- drawing ----

  /** All lanes anew: for another stretch of time, another width or other lanes. */
  draw() {
    this.layout();
    const scale = window.devicePixelRatio || 1;
    this.canvas.width = Math.round(this.width * scale);
    this.canvas.height = Math.round(this.height * scale);
    this.canvas.style.height = `${this.height}px`;
    this.ink = inks();
    const c = this.context;
    c.setTransform(scale, 0, 0, scale, 0, 0);
    c.font = FONT;
    c.textBaseline = "middle";
    this.axis();
    this.placed.forEach((place) => this.act(place));
    for (const group of this.groups) {
      for (const lane of group.lanes) {
        this.text(this.fit(lane.thing.name, this.left - 8), 4, lane.y + lane.height / 2, this.ink.text);
        lane.draw.call(this, lane.thing, lane.y, lane.height);
      }
    }
    this.messages();
    if (this.hidden) this.text(`${this.hidden} more lanes: enter their names in the filter`, 4, this.height - ROW / 2, this.ink.soft);
    const sent = this.sent.length ? "; arrows are messages that caused an event" : "";
    const titles = this.groups.map((group) => [group.title + (group.lanes[0].kind === "manager" ? sent : ""), group.y]);
    this.titles.replaceChildren(
      ...[[`Faults and commands${this.model.acts.length ? "" : ": none"}`, HEAD + 4], ...titles].map(([text, y]) => {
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
    this.line.hidden = this.moment.hidden = !seen;
    if (!seen) return;
    this.line.style.transform = `translateX(${x}px)`;
    this.moment.textContent = `${clock(this.time)} s`;
    const half = 5 + 3.6 * this.moment.textContent.length;
    this.moment.style.transform = `translateX(${Math.min(Math.max(x, half), this.width - half)}px) translateX(-50%)`;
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

  act({ act, text, start, end, before, left, row, hidden }) {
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
      c.moveTo(start, y + 5);
      c.lineTo(start + 8, y + ROW / 2);
      c.lineTo(start, y + ROW - 6);
      c.fill();
    } else c.fillRect(start, y + 1, 3, ROW - 3);
    if (!hidden) this.text(text, left + (before ? 6 : 11), y + ROW / 2, this.ink.text);
  }

  /** The stretches in which none of the values changes, as (from, until, values), of what is there since `since`; where
   *  many are thinner than a pixel, one for each pixel. */
  *spans(since, ...steps) {
    const start = Math.max(this.from, since);
    if (start >= this.until) return;
    const times = new Set([start]);
    for (const one of steps) {
      for (let i = after(one.times, start); i < one.times.length && one.times[i] < this.until; i++) times.add(one.times[i]);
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
      yield [all[i], all[i + 1] ?? this.until, steps.map((one) => one.at(all[i]))];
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
      c.fillRect(x + 2, y + 3, need + 4, height - 6);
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
      } else if (role === "L") {
        c.fillStyle = this.ink.leader;
        c.fillRect(x, y, width, height);
        this.inside(`L${term}`, x, width, y, height, this.ink.paper);
      } else if (role) {
        c.fillStyle = role === "C" ? this.ink.paper : this.ink.follower;
        c.fillRect(x, y + 3, width, height - 6);
        if (role === "C") {
          this.hatch(x, y + 1, width, height - 2, this.ink.candidate);
          c.fillStyle = this.ink.candidate;
          c.fillRect(x, y + 1, 2, height - 2); // where a campaign begins
        }
        this.inside(`${role}${term}`, x, width, y, height, this.ink.text, role === "C" ? this.ink.paper : "");
      }
    }
  }

  /** Messages between managers, where so few are in sight that each can be told apart. */
  messages() {
    const { model } = this;
    this.sent = [];
    if (model.last(this.until) - model.last(this.from) > MAX_EVENTS) return;
    const managers = this.groups.flatMap((group) => group.lanes).filter((lane) => lane.kind === "manager");
    const middles = new Map(managers.map((lane) => [lane.thing.name, lane.y + lane.height / 2]));
    for (const pair of model.messages(this.from, this.until)) {
      const [x1, x2] = pair.map((seq) => this.x(model.time(seq)));
      const [y1, y2] = pair.map((seq) => middles.get(model.host(seq)));
      if (y1 !== undefined && y2 !== undefined && x1 >= this.left) this.sent.push([x1, y1, x2, y2]);
    }
    const ways = this.sent.map(([x1, , x2]) => x2 - x1).sort((a, b) => a - b);
    if (ways[ways.length >> 1] < LEAST_WAY) this.sent = [];
    this.sent.forEach((way) => this.arrow(way));
  }

  arrow([x1, y1, x2, y2]) {
    const c = this.context;
    const angle = Math.atan2(y2 - y1, x2 - x1);
    for (const [ink, width] of [[this.ink.paper, 3.5], [this.ink.text, 1.3]]) {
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
        this.inside(words, x, width, y, height, this.ink.text, state === "DOWN" ? this.ink.paper : "");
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
      if (until < this.from || since > this.until) continue;
      const x = this.x(Math.max(since, this.from));
      this.hatch(x, y, Math.max(2, this.x(Math.min(until, this.until)) - x), height, this.ink.fault);
    }
    let free = 0;
    for (const [from, until, [serving, wanted]] of this.spans(0, service.serving, service.wanted)) {
      const x = this.x(from);
      const width = this.x(until) - x;
      c.fillStyle = this.ink.run;
      c.fillRect(x, y + height - tall(serving), Math.max(0.5, width), tall(serving));
      c.fillStyle = this.ink.text;
      if (wanted) c.fillRect(x, y + height - tall(wanted) - 1, Math.max(0.5, width), 1.5);
      const text = `${serving}/${wanted}`;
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
      return [x, y + height / 2 + 2, Math.max(least, this.x(Math.min(this.until, until)) - x), height / 2 - 3];
    };
    const inSight = ([since, until]) => since <= this.until && until >= this.from;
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
    const text = `${client.asked}: ${lost ? `${lost} of ${client.sent} lost` : `all ${client.sent} served`}`;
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
    if (!this.drawn || time < this.from || time > this.until) this.show(time - length / 2, length);
    else this.point();
  }
}

function inks() {
  const style = getComputedStyle(document.documentElement);
  const of = (name) => style.getPropertyValue(`--${name}`).trim();
  return {
    paper: of("paper"), text: of("text"), soft: of("soft"), line: of("line"), mark: of("mark"), step: of("step"),
    fault: of("fault"), faultSoft: of("fault-soft"), leader: of("leader"), follower: of("follower"),
    candidate: of("candidate"), run: of("run"),
  };
}
