// @ts-check
// One cursor for everything: the picture, the side panel, the lanes and the details all show the same moment.

import { captions } from "./captions.js";
import { Details } from "./details.js";
import { find, h, patch } from "./dom.js";
import { inspect, recentEvents } from "./inspector.js";
import { Lanes } from "./lanes.js";
import { after, clock } from "./model.js";
import { Picture, VIEWS } from "./picture.js";
import { Recording } from "./recording.js";

const SPEEDS = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 500, 1000];
/** Milliseconds on the wall: how long playing waits at a stage, and between two updates of the clock and lanes. */
const [STAGE_WAIT, CLOCK_PAUSE] = [800, 100];

const PRESENTING_KEY = "swarmsim-presenting";
/** What a lesson leaves out of the picture and points at, and when its captions begin. */
const NO_FOCUS = { hide: /** @type {string[]} */ ([]), highlight: /** @type {any[]} */ ([]), start: 0 };

/** Which events make a lane, or a thing in the picture, what it is. */
const OF_LANE = {
  manager:
    /^(Became|SteppedDown|HostCrashed|HostStarted|RaftRestarted|ManagerStopped|MembershipChanged|NodeLeft|NodeStopped|ConnectionRefused)/,
  node: /^(HostCrashed|HostStarted|NodeChanged|GossipKeys|Container)/,
  service: /^(ServiceChanged|ContainerStarted|ContainerHealthChanged|ContainerExited|EndpointDropped)/,
  client: /^(ServiceChanged|ContainerStarted|ContainerExited|Endpoint)/,
};

/** The page of a finished run. It fires the events `time`, `view` and `select`. */
export class Page extends EventTarget {
  /** @param {import("./model.js").Model} model */
  constructor(model) {
    super();
    document.body.classList.add("scripted");
    this.model = model;
    this.recording = new Recording(model);
    this.time = 0;
    /** The event whose causes are shown. */
    this.seq = 0;
    this.view = "raft";
    /** @type {any} */
    this.selected = null;
    this.speed = 1;
    this.playing = false;
    this.hidesFuture = false;
    /** In a lab, the mistake at which the run was stopped. */
    this.mistake = "";
    this.sendsHeartbeats = false;
    this.focus = NO_FOCUS;
    /** Playing stops at this time. */
    this.goal = Infinity;
    this.frame = 0;
    this.waitUntil = 0;
    this.waited = new Map();
    this.clockShown = 0;
    /** A place in the side column for extensions. */
    this.panel = find("panel");
    this.picture = new Picture(find("picture"), this);
    this.lanes = new Lanes(find("lanes"), model, (time, what) => this.pointed(time, what));
    this.lanes.recording = this.recording;
    this.details = new Details(this);
    this.controls();
    /** What each key does. A live page adds its own. */
    this.keyBindings = this.bindKeys();
    new ResizeObserver(() => this.redraw()).observe(find("picture"));
    window.matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.redraw());
    window.addEventListener("hashchange", () => this.follow(window.location.hash));
    document.addEventListener("click", (event) => this.link(event));
  }

  /** Start at the moment in the address, or else at what failed, or else at the first fault or command. */
  open({ recording, pace, view, heartbeats, failed, mistake = "", highlight = NO_FOCUS.highlight }) {
    const { model } = this;
    this.mistake = mistake;
    this.focus = { ...NO_FOCUS, highlight };
    this.recording.extend(recording);
    this.sendsHeartbeats = heartbeats;
    this.setSpeed(Math.max(pace.speed, model.raft ? 0 : model.end / 60e6));
    this.setView(view);
    const failure = failed && model.verdicts.find((verdict) => verdict.link);
    if (this.follow(window.location.hash) || (failure && !this.hidesFuture && this.follow(failure.link))) return;
    const first = model.acts.find((act) => !act.step) ?? model.acts.find((act) => act.at > 0);
    this.go(first?.at ?? 0, 0, false);
  }

  // ---- what a live page overrides ----

  /** @param {string} _verb */
  can(_verb) {
    return false;
  }

  /**
   * @param {string} _service
   * @param {number} _by
   */
  scale(_service, _by) {}

  /** Up to when the lanes are drawn. */
  get horizon() {
    return this.hidesFuture ? this.time : this.model.end;
  }

  /** The time to show `elapsed` milliseconds after the last frame. */
  nextTime(elapsed) {
    const { model, speed } = this;
    const time = this.time + elapsed * 1000 * speed;
    const next = model.at[model.last(this.time)] ?? model.end;
    const isElecting = this.view === "raft" && !model.leader.at(this.time); // its timers are worth watching
    const isIdle = find("skip").checked && !isElecting && next - time > 4e6 * speed;
    if (time >= model.end) this.goal = model.end;
    return isIdle ? time + Math.min((next - time) / 10, next - time - 3e6 * speed) : time;
  }

  // ---- moving ----

  /** Move the cursor. With `seq`, that event is explained. */
  go(time, seq = 0, remember = true) {
    this.time = Math.min(this.model.end, Math.max(0, Math.round(time)));
    this.seq = seq;
    this.show();
    if (remember) this.remember();
  }

  /** Keep the moment in the address, where the page has one. */
  remember() {
    const hash = [`t=${this.time / 1e6}`, ...(this.seq ? [`e=${this.seq}`] : []), `view=${this.view}`];
    if (this.seq && this.model.time(this.seq) === this.time) hash.shift();
    try {
      window.history.replaceState(null, "", `#${hash.join("&")}${this.hidesFuture ? "&future=hidden" : ""}`);
    } catch {
      // shown inside another page, which has an address of its own
    }
  }

  /** `#e=1234` is an event and `#t=12.5` a moment. Returns whether the address names either. */
  follow(hash) {
    const asked = new URLSearchParams(hash.slice(1));
    const time = asked.has("t") ? Math.round(Number(asked.get("t")) * 1e6) : -1;
    const event = Number(asked.get("e"));
    const seq = Number.isInteger(event) && event >= 1 && event <= this.model.count ? event : 0;
    if (asked.has("view")) this.setView(asked.get("view"));
    if (asked.get("future") === "hidden") this.hideFuture(true);
    if (!(time >= 0) && !seq) return false;
    this.go(time >= 0 ? time : this.model.time(seq), seq, false);
    return true;
  }

  link(event) {
    const link = event.target instanceof Element ? event.target.closest("a[href^='#']") : null;
    if (!link) return;
    event.preventDefault(); // in a notebook it would leave the page
    this.stop();
    const hash = link.getAttribute("href");
    if (this.follow(hash)) this.remember();
    else find(hash.slice(1))?.scrollIntoView();
  }

  /** The lanes were clicked, or dragged if `what` is null. */
  pointed(time, what) {
    this.stop();
    const at = Math.min(time, this.horizon);
    this.go(at, what?.seq ?? (what?.lane ? this.reason(what, at) : 0), what !== null);
  }

  /** The last event that made a lane what it is at that time. */
  reason({ lane, name }, time) {
    const ofService = lane === "service" || lane === "client";
    for (let seq = this.model.last(time); seq; seq--) {
      if (!OF_LANE[lane].test(this.model.kindOf(seq))) continue;
      const fields = this.model.fields(seq);
      if (ofService ? fields.service === name || fields.name?.startsWith(`${name}.`) : fields.node === name) return seq;
    }
    return 0;
  }

  /** To the next or the previous event. */
  step(by) {
    this.stop();
    const seq = (this.seq || this.model.last(this.time) + (by < 0 ? 1 : 0)) + by;
    if (seq >= 1 && seq <= this.model.count) this.go(this.model.time(seq), seq);
  }

  /** To the next or the previous line of the timeline. */
  leap(by) {
    this.stop();
    const { story } = this.model;
    const here = story.findIndex((line) => line.seq === this.seq);
    const before = after(
      story.map((line) => line.at),
      this.time,
    );
    const line = story[here >= 0 ? here + by : by > 0 ? before : before - 1];
    if (line) this.go(line.at, line.seq);
  }

  // ---- playing ----

  play() {
    if (this.playing) return;
    this.playing = true;
    find("play").textContent = "Pause";
    let before = performance.now();
    const frame = (now) => {
      const elapsed = Math.min(250, Math.max(0, now - before)); // a hidden tab gets no frames, and must not jump
      before = now;
      this.frame = requestAnimationFrame(frame);
      if (now < this.waitUntil) return;
      const time = this.nextTime(elapsed);
      this.go(this.waitAtStage(Math.min(time, this.goal), now), 0, false);
      if (this.time >= this.goal) this.stop();
    };
    this.frame = requestAnimationFrame(frame);
  }

  /** The time of the first event up to `time` at which the view wants to wait; otherwise `time`. */
  waitAtStage(time, now) {
    const { model } = this;
    const { waitsAt } = VIEWS[this.view];
    if (!waitsAt || !find("wait").checked) return time;
    for (let seq = model.last(this.time) + 1; seq <= model.last(time); seq++) {
      const [stage, at] = [waitsAt(model, seq), model.time(seq)];
      const since = at - (this.waited.get(stage) ?? -Infinity);
      if (!stage || (since > 0 && since < 300_000 * this.speed)) continue;
      this.waited.set(stage, at);
      this.waitUntil = now + STAGE_WAIT;
      return at;
    }
    return time;
  }

  stop() {
    if (!this.playing) return;
    cancelAnimationFrame(this.frame);
    this.playing = false;
    this.goal = Infinity;
    find("play").textContent = "Play";
    this.show();
    this.dispatchEvent(new Event("stop"));
  }

  /** Play up to that time. The promise tells whether the cursor got there, or was stopped before. */
  playUntil(time) {
    if (time <= this.time) return Promise.resolve(true);
    this.goal = time;
    this.play();
    return new Promise((resolve) => this.addEventListener("stop", () => resolve(this.time >= time), { once: true }));
  }

  toggle() {
    if (this.playing) return this.stop();
    if (this.time >= this.model.end) this.go(0);
    this.play();
  }

  // ---- settings ----

  /** Simulated seconds per second; the nearest of the speeds on offer. */
  setSpeed(speed) {
    const distance = (one) => Math.abs(Math.log(one / speed));
    this.speed = SPEEDS.reduce((best, one) => (distance(one) < distance(best) ? one : best));
    find("speed").value = this.speed;
  }

  setView(name) {
    this.view = Object.hasOwn(VIEWS, name) && !this.model.raft ? name : "raft";
    const view = VIEWS[this.view];
    document.body.dataset.view = this.view;
    const tab = (key) =>
      h("button", { "aria-pressed": String(key === this.view), onclick: () => this.setView(key) }, VIEWS[key].title);
    patch(find("views"), (this.model.raft ? ["raft"] : Object.keys(VIEWS)).map(tab));
    patch(
      find("terms"),
      view.terms.map(([term, meaning]) => [h("dt", null, term), h("dd", null, meaning)]),
    );
    this.lanes.kinds = find("all-lanes").checked ? null : view.lanes;
    this.redraw();
    this.dispatchEvent(new Event("view"));
  }

  hideFuture(hidden) {
    this.hidesFuture = find("hide").checked = hidden;
    document.body.classList.toggle("future-hidden", hidden);
    this.redraw();
  }

  /** Without an argument, the whole picture is shown. */
  setFocus(focus = {}) {
    this.focus = { ...NO_FOCUS, ...focus };
    document.body.classList.toggle("hides-lanes", this.focus.hide.includes("lanes"));
    this.redraw();
  }

  /** Large type and few controls. Without an argument, as it was before the page was reloaded. */
  present(isOn = /** @type {boolean | null} */ (null)) {
    try {
      isOn ??= sessionStorage.getItem(PRESENTING_KEY) === "true";
      sessionStorage.setItem(PRESENTING_KEY, String(isOn));
    } catch {
      // storage is disabled
    }
    document.body.classList.toggle("presenting", Boolean(isOn));
    find("present").setAttribute("aria-pressed", String(Boolean(isOn)));
  }

  /** Show the fields of something in the picture, such as `{ kind: "node", name: "m1" }`; null selects nothing. */
  select(selection) {
    this.selected = selection;
    this.show();
    this.dispatchEvent(new Event("select"));
  }

  /**
   * Something in the picture was clicked: pause, select it, and explain how it came to be what it is.
   * @param {any} selection
   * @param {Event} [_event]
   */
  pick(selection, _event) {
    this.stop();
    const { kind, name, id } = selection;
    const task = kind === "task" && this.model.tasksById.get(id);
    const lane = kind === "node" && this.view === "raft" ? "manager" : kind;
    if (task) this.details.task = task;
    if (task) this.seq = Math.abs(task.changes[Math.max(0, after(task.times, this.time) - 1)]);
    else this.seq = lane in OF_LANE ? this.reason({ lane, name }, this.time) : 0;
    this.select(selection);
  }

  /** Show a message until it is dismissed; "" removes it. */
  notify(text, isError = false) {
    const close = h("button.close", { "aria-label": "Dismiss", onclick: () => this.notify("") }, "✕");
    patch(find("notice"), text && h("p", { class: isError ? "error" : "" }, h("span", null, text), close));
  }

  dismiss() {
    this.seq = 0;
    this.select(null);
  }

  // ---- controls ----

  controls() {
    const on = (id, heard, type = "click") => find(id).addEventListener(type, heard);
    on("play", () => this.toggle());
    on("present", () => this.present(!document.body.classList.contains("presenting")));
    this.present();
    on("back", () => this.step(-1));
    on("next", () => this.step(1));
    on("leap-back", () => this.leap(-1));
    on("leap-next", () => this.leap(1));
    on("closer", () => this.lanes.zoom(0.5));
    on("wider", () => this.lanes.zoom(2));
    on("why-close", () => this.dismiss());
    on("hide", () => this.hideFuture(find("hide").checked), "change");
    on("all-lanes", () => this.setView(this.view), "change");
    on("time", () => this.pointed(Number(find("time").value), null), "input");
    on("speed", () => this.changeSpeed(Number(find("speed").value)), "change");
    on(
      "filter",
      () => {
        this.lanes.filter = find("filter").value.trim();
        this.redraw();
      },
      "input",
    );
    patch(
      find("speed"),
      SPEEDS.map((speed) => h("option", { value: speed }, speed < 1 ? `1/${1 / speed}×` : `${speed}×`)),
    );
  }

  changeSpeed(speed) {
    if (speed) this.setSpeed(speed);
    this.show();
  }

  bindKeys() {
    const seek = (time) => this.pointed(time, {});
    /** @type {Record<string, (event: KeyboardEvent) => void>} */
    const keys = {
      " ": () => this.toggle(),
      ArrowLeft: (event) => (event.shiftKey ? this.leap(-1) : this.step(-1)),
      ArrowRight: (event) => (event.shiftKey ? this.leap(1) : this.step(1)),
      Home: () => seek(0),
      End: () => seek(this.model.end),
      "+": () => this.lanes.zoom(0.5),
      "-": () => this.lanes.zoom(2),
      0: () => this.lanes.show(0, this.lanes.end),
      "[": () => this.changeSpeed(SPEEDS[SPEEDS.indexOf(this.speed) - 1]),
      "]": () => this.changeSpeed(SPEEDS[SPEEDS.indexOf(this.speed) + 1]),
      p: () => find("present").click(),
      P: () => find("present").click(),
      "/": () => find("search").focus(),
      ...Object.fromEntries(Object.keys(VIEWS).map((name, i) => [i + 1, () => this.setView(name)])),
    };
    document.addEventListener("keydown", (event) => {
      const { target } = event;
      if (!(target instanceof Element) || target.closest("dialog")) return;
      const types = target.matches("select, textarea, input:not([type=range], [type=checkbox])");
      const presses = event.key === " " && target.matches("button, summary, input:not([type=range])");
      if (event.key === "Escape" && types) /** @type {HTMLElement} */ (target).blur();
      else if (event.key === "Escape") this.dismiss();
      if (types || presses || event.ctrlKey || event.metaKey || event.altKey || !Object.hasOwn(keys, event.key)) return;
      event.preventDefault();
      keys[event.key](event);
    });
    return keys;
  }

  // ---- showing ----

  /** Draw everything again, after the size, the colours or the data have changed. */
  redraw() {
    this.picture.measure();
    this.lanes.arrange();
    this.lanes.drawn = false;
    this.details.redraw();
    this.show();
  }

  show() {
    const { model, time, lanes, horizon } = this;
    const slider = find("time");
    const now = performance.now();
    if (!this.playing || now - this.clockShown > CLOCK_PAUSE) {
      this.clockShown = now;
      slider.max = model.end;
      slider.value = time;
      find("now").textContent = `${clock(time)} s`;
      lanes.drawn &&= lanes.limit === horizon;
      lanes.limit = horizon;
    }
    lanes.move(time);
    const hasChanged = this.picture.draw(this.recording);
    const inspected = this.selected && inspect(this.picture.scene(this.recording));
    const close = h("button.close", { "aria-label": "Close", onclick: () => this.dismiss() }, "✕");
    patch(find("inspector"), inspected && [h("header", null, h("h2", null, inspected.title), close), inspected.body]);
    if (hasChanged || !this.playing) {
      slider.setAttribute("aria-valuetext", `${clock(time)} s. ${this.picture.explanation}`);
      patch(find("explanation"), (time >= model.end && this.mistake) || this.picture.explanation);
      patch(find("captions"), captions(this.picture.scene(this.recording), this.view));
      patch(find("recent"), recentEvents(model, time, VIEWS[this.view].notable, this.seq));
    }
    this.details.show();
    this.dispatchEvent(new Event("time"));
  }
}
