// One cursor for all: what is pointed at, played or stepped to is shown everywhere.

import { nodeLs, serviceLs, servicePs } from "./docker.js";
import { Lanes } from "./lanes.js";
import { Model, after, clock } from "./model.js";
import { detectors, linkFaults, logs, make, nodeTable, pipelineTable, reference, ring, ringKey } from "./state.js";

const SPEEDS = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 500, 1000];
const PLAYED_IN = 30; // seconds that the whole run takes at the first speed
const MAX_ROWS = 60; // of events
const PAUSE = 100; // ms at least between two looks at the tables, while time goes on

/** Which events make a lane what it is. */
const OF_LANE = {
  manager: /^(Became|SteppedDown|HostCrashed|HostStarted|RaftRestarted|ManagerStopped|MembershipChanged|NodeLeft|NodeStopped|ConnectionRefused)/,
  node: /^(HostCrashed|HostStarted|NodeChanged|GossipKeys|Container)/,
  service: /^(ServiceChanged|ContainerStarted|ContainerHealthChanged|ContainerExited|EndpointDropped)/,
  client: /^(ServiceChanged|ContainerStarted|ContainerExited|Endpoint)/,
};

const find = (id) => document.getElementById(id);

class Page {
  constructor(model) {
    this.model = model;
    this.time = 0;
    this.seq = 0; // the event that is explained
    this.playing = false;
    this.query = "";
    this.found = [];
    this.speed = SPEEDS.find((speed) => model.end / 1e6 / speed <= PLAYED_IN) ?? 1000;
    this.rows = [...document.querySelectorAll("#story tr[data-at]")];
    this.lanes = new Lanes(find("lanes"), model, (time, what) => this.pointed(time, what));
    this.controls();
    this.keys();
    const again = () => [this.lanes, this.other].forEach((lanes) => lanes?.draw());
    new ResizeObserver(again).observe(find("lanes").parentElement.parentElement);
    window.matchMedia("(prefers-color-scheme: dark)").addEventListener("change", again);
    window.addEventListener("hashchange", () => this.follow(window.location.hash));
    document.addEventListener("click", (event) => this.link(event));
    if (!this.follow(window.location.hash)) this.open();
  }

  /** At first: the moment of what failed, else the first fault, else the first step. */
  open() {
    const { verdicts, acts, story } = this.model;
    const failed = verdicts.find((verdict) => verdict.link);
    if (failed && this.follow(failed.link)) return;
    const first = acts.find((act) => !act.step) ?? acts.find((act) => act.at > 0) ?? story[0];
    this.go(first ? first.at : 0, first ? first.seq : 0, false);
  }

  // ---- moving ----

  /** `quick`: one of many moments in a row; the tables follow in steps. */
  go(time, seq = 0, keep = true, quick = false) {
    this.time = Math.min(this.model.end, Math.max(0, time));
    this.seq = seq;
    this.show();
    if (quick) this.waiting ??= setTimeout(() => this.followUp(), this.pause);
    else this.tables();
    if (keep) this.remember();
  }

  /** Keep the moment in the address, where the page has one. */
  remember() {
    const hash = [`t=${this.time / 1e6}`, ...(this.seq ? [`e=${this.seq}`] : [])];
    if (this.seq && this.model.time(this.seq) === this.time) hash.shift();
    try {
      window.history.replaceState(null, "", `#${hash.join("&")}`);
    } catch {
      // shown inside another page, which has an address of its own
    }
  }

  /** `#e=1234` is an event, `#t=12.5` a moment, `#t=12.5&e=1234` a moment and the event that is explained. */
  follow(hash) {
    const asked = new URLSearchParams(hash.slice(1));
    const time = asked.has("t") ? Math.round(Number(asked.get("t")) * 1e6) : -1;
    const event = Number(asked.get("e"));
    const seq = Number.isInteger(event) && event >= 1 && event <= this.model.count ? event : 0;
    if (!(time >= 0) && !seq) return false;
    this.go(time >= 0 ? time : this.model.time(seq), seq, false);
    return true;
  }

  link(event) {
    const link = event.target instanceof Element ? event.target.closest("a[href^='#']") : null;
    if (!link) return;
    event.preventDefault(); // in a notebook it would leave the page
    this.stop();
    if (this.follow(link.getAttribute("href"))) this.remember();
  }

  pointed(time, what) {
    this.stop();
    if (what?.lane) this.choose(what.name);
    if (what === null) this.go(time, 0, false, true);
    else this.go(time, what.seq ?? (what.lane ? this.reason(what, time) : 0));
  }

  /** The page of a swarm that is played fills in what was clicked. */
  choose(name) {
    document.dispatchEvent(new CustomEvent("choose", { detail: name }));
  }

  /** The last event that made a lane what it is at that time. */
  reason({ lane, name }, time) {
    for (let seq = this.model.last(time); seq; seq--) {
      if (!OF_LANE[lane].test(this.model.kindOf(seq))) continue;
      const fields = this.model.fields(seq);
      if (lane === "service" || lane === "client" ? fields.service === name || fields.name?.startsWith(`${name}.`) : fields.node === name) return seq;
    }
    return 0;
  }

  step(by) {
    this.stop();
    const seq = (this.seq || this.model.last(this.time) + (by < 0 ? 1 : 0)) + by;
    if (seq >= 1 && seq <= this.model.count) this.go(this.model.time(seq), seq);
  }

  /** To the next or the last line of what happened. */
  leap(by) {
    this.stop();
    const { story } = this.model;
    const here = story.findIndex((line) => line.seq === this.seq);
    const before = after(story.map((line) => line.at), this.time);
    const line = story[here >= 0 ? here + by : by > 0 ? before : before - 1];
    if (line) this.go(line.at, line.seq);
  }

  // ---- playing ----

  play() {
    if (this.time >= this.model.end) this.go(0);
    this.playing = true;
    find("play").textContent = "Pause";
    let before = performance.now();
    const frame = (now) => {
      if (!this.playing) return;
      let time = this.time + (now - before) * 1000 * this.speed;
      before = now;
      const next = this.model.moments[after(this.model.moments, this.time)] ?? this.model.end;
      if (find("skip").checked && next - time > this.speed * 1e6) time = next - this.speed * 0.5e6;
      this.go(time, 0, false, true);
      if (time >= this.model.end) this.stop();
      else requestAnimationFrame(frame);
    };
    requestAnimationFrame(frame);
  }

  stop() {
    this.playing = false;
    find("play").textContent = "Play";
  }

  controls() {
    const on = (id, heard) => find(id).addEventListener("click", heard);
    on("play", () => (this.playing ? this.stop() : this.play()));
    on("back", () => this.step(-1));
    on("next", () => this.step(1));
    on("leap-back", () => this.leap(-1));
    on("leap-next", () => this.leap(1));
    on("closer", () => this.lanes.zoom(0.5));
    on("wider", () => this.lanes.zoom(2));
    on("whole", () => this.lanes.show(0, this.lanes.end));
    const speed = find("speed");
    for (const one of SPEEDS) speed.append(new Option(`${one} s per second`, one, false, one === this.speed));
    speed.addEventListener("change", () => (this.speed = Number(speed.value)));
    const slider = find("time");
    slider.max = this.model.end;
    slider.addEventListener("input", () => {
      this.stop();
      this.go(Number(slider.value), 0, false, true);
    });
    find("filter").addEventListener("input", (event) => {
      this.lanes.filter = event.target.value.trim();
      this.lanes.arrange();
      this.lanes.draw();
    });
    find("file").addEventListener("change", (event) => this.compare(event.target.files[0]));
    const search = find("search");
    search.addEventListener("input", () => this.search(search.value));
    search.addEventListener("keydown", (event) => {
      if (event.key === "Enter") this.match(event.shiftKey ? -1 : 1);
    });
    const services = find("service");
    for (const { name } of this.model.services) services.append(new Option(name, name));
    const short = this.model.services.find((service) => service.short.length);
    if (short) services.value = short.name;
    services.addEventListener("change", () => this.docker());
  }

  /** Another run's page, chosen from a file: its lanes stand below, under the same cursor. */
  async compare(file) {
    const other = new DOMParser().parseFromString(await file.text(), "text/html");
    const data = other.getElementById("data");
    const title = find("other-title");
    find("other").hidden = false;
    if (!data) {
      title.textContent = `${file.name} is not a swarmsim HTML report; create one with swarmsim run --html`;
      return;
    }
    title.textContent = `${other.querySelector("h1").textContent} · ${other.querySelector(".facts").textContent}`;
    const remarks = [...other.querySelectorAll(".remark")].map((one) => make("p", "hint", one.textContent));
    find("other-remarks").replaceChildren(...remarks);
    const model = new Model(JSON.parse(data.textContent));
    const canvas = make("canvas");
    find("other-lanes").replaceChildren(canvas);
    this.other = new Lanes(canvas, model, (time, what) => this.pointed(time, what === null ? null : {}));
    const end = Math.max(model.end, this.model.end);
    for (const [one, two] of [[this.lanes, this.other], [this.other, this.lanes]]) {
      one.end = end;
      one.moved = (from, length) => {
        if (two.from !== from || two.until !== from + length) two.show(from, length);
      };
    }
    this.lanes.show(0, end);
    this.go(this.time, this.seq, false);
  }

  keys() {
    const keys = {
      " ": () => (this.playing ? this.stop() : this.play()),
      ArrowLeft: (event) => (event.shiftKey ? this.leap(-1) : this.step(-1)),
      ArrowRight: (event) => (event.shiftKey ? this.leap(1) : this.step(1)),
      Home: () => this.go(0),
      End: () => this.go(this.model.end),
      "+": () => this.lanes.zoom(0.5),
      "-": () => this.lanes.zoom(2),
      0: () => this.lanes.show(0, this.lanes.end),
      "/": () => find("search").focus(),
    };
    document.addEventListener("keydown", (event) => {
      const { target } = event;
      const types = target instanceof HTMLSelectElement || (target instanceof HTMLInputElement && target.type !== "range");
      const presses = event.key === " " && target instanceof HTMLElement && target.matches("button, summary, input, a");
      if (event.key === "Escape") target.blur();
      if (types || presses || event.ctrlKey || event.metaKey || event.altKey || !(event.key in keys)) return;
      event.preventDefault();
      keys[event.key](event);
    });
  }

  // ---- showing ----

  /** What moves with the cursor at once. */
  show() {
    const { model, time } = this;
    this.lanes.move(time);
    this.other?.move(time);
    const slider = find("time");
    slider.value = time;
    const leader = model.leader.at(time);
    slider.setAttribute("aria-valuetext", `${clock(time)} s, ${leader ? `${leader} is the leader` : "no leader"}`);
    find("now").textContent = `${clock(time)} s`;
    const seen = ringKey(model, time);
    if (seen === this.seen) return;
    this.seen = seen;
    find("ring").replaceChildren(ring(model, time, (name) => this.ask("manager", name)));
  }

  tables() {
    const { model, time } = this;
    const began = performance.now();
    clearTimeout(this.waiting);
    this.waiting = null;
    const faults = linkFaults(model, time).map((act) => make("li", "", act.text));
    find("cuts").replaceChildren(...faults, ...model.network.at(time)[0].map((text) => make("li", "effect", text)));
    find("logs").replaceChildren(logs(model, time));
    if (this.other) find("other-logs").replaceChildren(logs(this.other.model, time));
    if (!model.raft) {
      find("nodes").replaceChildren(nodeTable(model, time, (name) => this.ask("node", name), (task) => this.askAboutTask(task)));
      find("detectors").replaceChildren(...detectors(model, time));
      this.docker();
    }
    this.lines();
    this.why();
    this.events();
    this.pause = Math.max(PAUSE, 4 * (performance.now() - began));
  }

  /** The tables for where the cursor has come to. */
  followUp() {
    this.tables();
    if (!this.playing) this.remember();
  }

  ask(lane, name) {
    this.stop();
    this.choose(name);
    this.go(this.time, this.reason({ lane, name }, this.time));
  }

  docker() {
    const { model, time } = this;
    find("node-ls").textContent = nodeLs(model, time);
    find("service-ls").textContent = serviceLs(model, time);
    const service = find("service").value;
    if (service) find("service-ps").textContent = servicePs(model, service, time);
  }

  /** What happened up to now; the latest line is marked, and in sight. */
  lines() {
    let latest = null;
    let asked = false; // the last line of the event that is explained comes before later ones
    for (const row of this.rows) {
      const past = Number(row.dataset.at) <= this.time;
      if (row.classList.contains("later") === past) row.classList.toggle("later", !past);
      const same = Number(row.dataset.seq) === this.seq;
      if (past && (same || !asked)) latest = row;
      asked ||= same;
    }
    if (latest === this.latest) return;
    this.latest?.removeAttribute("aria-current");
    latest?.setAttribute("aria-current", "true");
    this.latest = latest;
    if (!latest) return;
    const box = find("story");
    const top = latest.offsetTop;
    if (top < box.scrollTop + 30 || top + latest.offsetHeight > box.scrollTop + box.clientHeight) {
      box.scrollTop = Math.max(0, top - box.clientHeight / 2);
    }
  }

  /** The chain of causes of what is chosen; without a choice, of the latest line of what happened. */
  why() {
    const { model, time } = this;
    const line = model.story[after(model.story.map((one) => one.at), time) - 1];
    const seq = this.seq || line?.seq || model.last(time);
    const list = find("why");
    if (!seq) return list.replaceChildren();
    const chain = model.chain(seq);
    const rows = chain.map((link) =>
      make("li", "", make("span", "when", clock(model.time(link.seq))), " ", reference(link.seq, link.text)),
    );
    for (const { words } of model.story.filter((one) => one.seq === seq)) {
      for (const text of words) rows[0].append(make("div", "more", text));
    }
    list.replaceChildren(...rows);
    const root = chain.length === 1 ? "The trace records no earlier cause." : "";
    find("why-end").textContent = root;
    if (!this.playing) find("said").textContent = `${clock(time)} seconds: ${model.said(seq)}`;
    if (!model.raft) this.pipeline(seq, chain);
  }

  /** The stages of the task that the selected event belongs to. If it belongs to none, the last task stays. */
  pipeline(seq, chain) {
    const { model, time } = this;
    const keep = this.task && model.pipeline(this.task).includes(seq);
    const related = keep ? this.task : chain.map((link) => model.taskOf(link.seq)).find(Boolean);
    this.task = related ?? this.task ?? model.tasks[0];
    find("pipeline").replaceChildren(...(this.task ? pipelineTable(model, this.task, time, seq) : ["This run has no tasks."]));
  }

  /** Show a task's stages, and explain the last write to it. */
  askAboutTask(task) {
    this.stop();
    this.task = task;
    this.go(this.time, Math.abs(task.changes[Math.max(0, after(task.times, this.time) - 1)]));
  }

  // ---- searching ----

  search(query) {
    const { model } = this;
    this.query = query.trim().toLowerCase();
    const words = this.query.split(/\s+/).filter(Boolean);
    this.found = [];
    if (words.length) {
      this.texts ??= model.at.map((_, i) => `${model.said(i + 1)} ${model.kindOf(i + 1)}`.toLowerCase());
      this.texts.forEach((text, i) => words.every((word) => text.includes(word)) && this.found.push(i + 1));
    }
    this.lanes.matches = this.found.map((seq) => model.time(seq));
    this.lanes.draw();
    this.events();
  }

  match(by) {
    if (!this.found.length) return;
    const here = this.seq || this.model.last(this.time);
    const place = after(this.found, here);
    const seq = by > 0 ? this.found[place] ?? this.found[0] : this.found[place - (this.found[place - 1] === here ? 2 : 1)] ?? this.found.at(-1);
    this.stop();
    this.go(this.model.time(seq), seq);
  }

  /** The events around the cursor, or those that were searched for. */
  events() {
    const { model } = this;
    const here = this.seq || model.last(this.time);
    const all = this.query ? this.found : null;
    const count = all ? all.length : model.count;
    const place = all ? after(all, here) : here;
    const start = Math.max(0, Math.min(place - MAX_ROWS / 2, count - MAX_ROWS));
    const rows = [];
    for (let i = start; i < Math.min(count, start + MAX_ROWS); i++) {
      const seq = all ? all[i] : i + 1;
      const row = make("tr", "", make("td", "when", clock(model.time(seq))), make("td", "", reference(seq, model.said(seq))));
      if (seq === here) row.setAttribute("aria-current", "true");
      rows.push(row);
    }
    find("events").replaceChildren(...rows);
    find("count").textContent = this.query ? `${count} of ${model.count} events` : `${model.count} events`;
    const current = find("events").querySelector("[aria-current]");
    const box = find("events-box");
    if (current) box.scrollTop = current.offsetTop - box.clientHeight / 2;
  }
}

document.body.classList.add("scripted");
new Page(new Model(JSON.parse(find("data").textContent)));
