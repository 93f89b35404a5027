// @ts-check
// The viewer's main controller. It owns the time cursor, playback and the keyboard. The picture, the side panel, the
// lanes (the chart over time) and the details all show the cursor's time, in simulated microseconds.

import { renderCaptions } from "./captions.js";
import { Details } from "./details.js";
import { find, h, patch } from "./dom.js";
import { inspect, recentEvents } from "./inspector.js";
import { Lanes } from "./lanes.js";
import { bisectRight, formatTime } from "./model.js";
import { Picture, VIEWS } from "./picture.js";
import { Recording } from "./recording.js";

const SPEEDS = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 500, 1000];
const STAGE_PAUSE_MS = 800; // how long playback pauses at a pipeline stage
const CLOCK_UPDATE_MS = 100; // the interval between updates of the clock during playback
const PRESENTING_KEY = "swarmsim-presenting";
/** A lesson's focus: the parts of the picture to hide and to highlight, and the times of its step. */
const NO_FOCUS = {
  hide: /** @type {string[]} */ ([]),
  highlight: /** @type {any[]} */ ([]),
  start: 0,
  until: Infinity,
};

/** For each kind of lane, the kinds of event that can explain its state. */
const LANE_EVENTS = {
  manager:
    /^(Became|SteppedDown|HostCrashed|HostStarted|RaftRestarted|ManagerStopped|MembershipChanged|NodeLeft|NodeStopped|ConnectionRefused)/,
  node: /^(HostCrashed|HostStarted|NodeChanged|GossipKeys|Container)/,
  service: /^(ServiceChanged|ContainerStarted|ContainerHealthChanged|ContainerExited|EndpointDropped)/,
  client: /^(ServiceChanged|ContainerStarted|ContainerExited|Endpoint)/,
};

/** The page of a finished run. It dispatches the events `time`, `view`, `select` and `stop`. */
export class Page extends EventTarget {
  /** @param {import("./model.js").Model} model */
  constructor(model) {
    super();
    document.body.classList.add("scripted");
    this.model = model;
    this.recording = new Recording(model);
    this.time = 0;
    /** The sequence number of the event whose causes are shown, or 0. */
    this.seq = 0;
    this.view = "raft";
    /** @type {any} */
    this.selected = null;
    this.speed = 1;
    this.playing = false;
    this.hidesFuture = false;
    /** The latest time that has been shown. Even if the future is hidden, the cursor can be moved up to it. */
    this.watchedUntil = 0;
    /** In a lab, the description of the mistake that stopped the run. */
    this.mistake = "";
    /** @type {[number, string][]} In a lab, the time and text of the events that led to a wrong answer. */
    this.mistakeCauses = [];
    this.sendsHeartbeats = false;
    this.focus = NO_FOCUS;
    /** Playing stops at this time. */
    this.stopAt = Infinity;
    this.frame = 0; // the ID of the pending animation frame
    this.pausedUntil = 0;
    this.lastStagePauses = new Map(); // the simulated time of the last pause at each pipeline stage
    this.clockUpdatedAt = 0;
    /** An element in the side column that extensions can fill. */
    this.panel = find("panel");
    this.picture = new Picture(find("picture"), this);
    this.lanes = new Lanes(find("lanes"), model, (time, target) => this.onSeek(time, target));
    this.lanes.recording = this.recording;
    this.details = new Details(this);
    this.bindControls();
    /** The handler of each key. A live page adds its own. */
    this.keyBindings = this.bindKeys();
    new ResizeObserver(() => this.redraw()).observe(find("picture"));
    window.matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.redraw());
    window.addEventListener("hashchange", () => this.follow(window.location.hash));
    document.addEventListener("click", (event) => this.onLinkClick(event));
  }

  /**
   * Show the run. Start at the time in the URL, or else at the first failure, or else at the first fault or command.
   */
  open({ recording, pace, view, heartbeats, failure, mistake = "", causes = [], highlight = NO_FOCUS.highlight }) {
    const { model } = this;
    this.mistake = mistake;
    this.mistakeCauses = causes;
    this.focus = { ...NO_FOCUS, highlight };
    this.recording.extend(recording);
    this.sendsHeartbeats = heartbeats;
    this.setSpeed(Math.max(pace.speed, model.raft ? 0 : model.end / 60e6));
    this.setView(view);
    if (this.follow(window.location.hash)) return this.revealCluster();
    if (failure && !this.hidesFuture && this.follow(failure)) return;
    const first = model.acts.find((act) => !act.step) ?? model.acts.find((act) => act.at > 0);
    this.go(first?.at ?? 0, 0, false);
  }

  // ---- methods that a live page overrides ----

  /** @param {string} _verb */
  can(_verb) {
    return false;
  }

  /**
   * @param {string} _service
   * @param {number} _delta
   */
  scale(_service, _delta) {}

  /** The latest time that the lanes show. */
  get horizon() {
    return this.hidesFuture ? this.time : this.model.end;
  }

  /** Return the simulated time to show `elapsed` real milliseconds after the previous frame. */
  nextTime(elapsed) {
    const { model, speed } = this;
    const time = this.time + elapsed * 1000 * speed;
    const nextEventAt = model.at[model.lastSeq(this.time)] ?? model.end;
    const gap = nextEventAt - time;
    const isElecting = this.view === "raft" && !model.leader.at(this.time); // do not skip the election timers
    // Skip a gap of more than 4 real seconds, by a tenth per frame, but leave 3 real seconds before the next event.
    const isIdle = find("skip").checked && !isElecting && gap > 4e6 * speed;
    if (time >= model.end) this.stopAt = model.end;
    return isIdle ? time + Math.min(gap / 10, gap - 3e6 * speed) : time;
  }

  // ---- moving the cursor ----

  /** Move the cursor to `time`. With `seq`, also show the causes of that event. */
  go(time, seq = 0, updatesUrl = true) {
    this.time = Math.min(this.model.end, Math.max(0, Math.round(time)));
    this.watchedUntil = Math.max(this.watchedUntil, this.time);
    this.seq = seq;
    this.show();
    if (updatesUrl) this.updateUrl();
  }

  /** Store the cursor's position in the URL. */
  updateUrl() {
    const hash = [`t=${this.time / 1e6}`, ...(this.seq ? [`e=${this.seq}`] : []), `view=${this.view}`];
    if (this.seq && this.model.time(this.seq) === this.time) hash.shift();
    try {
      window.history.replaceState(null, "", `#${hash.join("&")}${this.hidesFuture ? "&future=hidden" : ""}`);
    } catch {
      // The page is embedded in another page, so its URL cannot be changed.
    }
  }

  /** Go to the event (`#e=1234`) or time (`#t=12.5`) in a URL's hash. Return whether the hash has either. */
  follow(hash) {
    const params = new URLSearchParams(hash.slice(1));
    const time = params.has("t") ? Math.round(Number(params.get("t")) * 1e6) : -1;
    const event = Number(params.get("e"));
    const seq = Number.isInteger(event) && event >= 1 && event <= this.model.count ? event : 0;
    if (params.has("view")) this.setView(params.get("view"));
    if (params.get("future") === "hidden") this.hideFuture(true);
    const hasTime = time >= 0; // false for NaN too
    if (!hasTime && !seq) return false;
    this.go(hasTime ? time : this.model.time(seq), seq, false);
    this.zoomUntil(Number(params.get("until")) * 1e6);
    return true;
  }

  /** If `until` is after the cursor, fit the lanes and the speed to the period between them, such as an outage. */
  zoomUntil(until) {
    const length = until - this.time;
    if (!(length > 0)) return;
    this.lanes.show(this.time - length / 2, Math.min(2 * length, this.lanes.end));
    this.setSpeed(length / 10e6);
  }

  onLinkClick(event) {
    const link = event.target instanceof Element ? event.target.closest("a[href^='#']") : null;
    if (!link) return;
    event.preventDefault(); // in a notebook, the default action would leave the page
    this.stop();
    const hash = link.getAttribute("href");
    if (this.follow(hash)) {
      this.updateUrl();
      if (link.closest("#top, #uptime")) this.revealCluster();
    } else find(hash.slice(1))?.scrollIntoView();
  }

  /** Scroll past the strips of a long run. The focus follows, so that Tab does not scroll back. */
  revealCluster() {
    if (!find("uptime")) return;
    find("explain").scrollIntoView(); // it is beside the picture, or above it on a phone
    find("play").focus({ preventScroll: true });
  }

  /** Handle a click on the lanes, or a drag if `target` is null. */
  onSeek(time, target) {
    this.stop();
    const at = Math.min(time, Math.max(this.horizon, this.watchedUntil));
    this.go(at, target?.seq ?? (target?.lane ? this.explainingEvent(target, at) : 0), target !== null);
    this.zoomUntil(target?.until);
  }

  /** Return the last event up to `time` that explains the state of a lane, or 0. */
  explainingEvent({ lane, name }, time) {
    const isServiceLane = lane === "service" || lane === "client";
    for (let seq = this.model.lastSeq(time); seq; seq--) {
      if (!LANE_EVENTS[lane].test(this.model.kindOf(seq))) continue;
      const fields = this.model.fields(seq);
      if (!isServiceLane && fields.node === name) return seq;
      if (isServiceLane && (fields.service === name || fields.name?.startsWith(`${name}.`))) return seq;
    }
    return 0;
  }

  /** Move to the next event, or to the previous one if `direction` is -1. */
  step(direction) {
    this.stop();
    const last = this.model.lastSeq(this.time);
    const nearest = direction < 0 ? last : last + 1;
    const seq = this.seq ? this.seq + direction : nearest;
    if (seq >= 1 && seq <= this.model.count) this.go(this.model.time(seq), seq);
  }

  /** Move to the next or previous line of the timeline. */
  stepToImportant(direction) {
    this.stop();
    const { story } = this.model;
    const seqs = story.map((line) => line.seq); // several rows may rest on one event
    const currentIndex = direction > 0 ? seqs.lastIndexOf(this.seq) : seqs.indexOf(this.seq);
    const times = story.map((line) => line.at);
    const pastCount = bisectRight(times, this.time);
    const nearestIndex = direction > 0 ? pastCount : pastCount - 1;
    const line = story[currentIndex >= 0 ? currentIndex + direction : nearestIndex];
    if (line) this.go(line.at, line.seq);
  }

  // ---- playback ----

  play() {
    if (this.playing) return;
    this.playing = true;
    find("play").textContent = "Pause";
    let previousFrameAt = performance.now();
    const frame = (now) => {
      // Limit the step, because a hidden tab gets no frames and would otherwise jump ahead.
      const elapsed = Math.min(250, Math.max(0, now - previousFrameAt));
      previousFrameAt = now;
      this.frame = requestAnimationFrame(frame);
      if (now < this.pausedUntil) return;
      const time = this.nextTime(elapsed);
      this.go(this.pauseAtStage(Math.min(time, this.stopAt), now), 0, false);
      if (this.time >= this.stopAt) this.stop();
    };
    this.frame = requestAnimationFrame(frame);
  }

  /**
   * Pause at the first event up to `time` that starts a pipeline stage, and return its time. Otherwise return `time`.
   */
  pauseAtStage(time, now) {
    const { model } = this;
    const { stageToPauseAt } = VIEWS[this.view];
    if (!stageToPauseAt || !find("wait").checked) return time;
    for (let seq = model.lastSeq(this.time) + 1; seq <= model.lastSeq(time); seq++) {
      const stage = stageToPauseAt(model, seq);
      const at = model.time(seq);
      const sinceLastPause = at - (this.lastStagePauses.get(stage) ?? -Infinity);
      const pausedRecently = sinceLastPause > 0 && sinceLastPause < 300_000 * this.speed; // within 0.3 real seconds
      if (!stage || pausedRecently) continue;
      this.lastStagePauses.set(stage, at);
      this.pausedUntil = now + STAGE_PAUSE_MS;
      return at;
    }
    return time;
  }

  stop() {
    if (!this.playing) return;
    cancelAnimationFrame(this.frame);
    this.playing = false;
    this.stopAt = Infinity;
    find("play").textContent = "Play";
    this.show();
    this.dispatchEvent(new Event("stop"));
  }

  /** Play up to `time`. The promise resolves to true if the cursor got there, or false if playback stopped earlier. */
  playUntil(time) {
    if (time <= this.time) return Promise.resolve(true);
    this.stopAt = time;
    this.play();
    return new Promise((resolve) => this.addEventListener("stop", () => resolve(this.time >= time), { once: true }));
  }

  toggle() {
    if (this.playing) return this.stop();
    if (this.time >= this.model.end) this.go(0);
    this.play();
  }

  // ---- settings ----

  /** Select the available speed that is closest to `speed`, in simulated seconds per real second. */
  setSpeed(speed) {
    const distance = (option) => Math.abs(Math.log(option / speed));
    this.speed = SPEEDS.reduce((best, option) => (distance(option) < distance(best) ? option : best));
    find("speed").value = this.speed;
  }

  setView(name) {
    this.view = Object.hasOwn(VIEWS, name) && !this.model.raft ? name : "raft";
    const view = VIEWS[this.view];
    document.body.dataset.view = this.view;
    const tab = (key) =>
      h("button", { "aria-pressed": String(key === this.view), onclick: () => this.setView(key) }, VIEWS[key].title);
    patch(find("views"), (this.model.raft ? ["raft"] : Object.keys(VIEWS)).map(tab));
    const glossary = view.terms.map(([term, meaning]) => [h("dt", null, term), h("dd", null, meaning)]);
    patch(find("terms"), glossary);
    this.lanes.kinds = find("all-lanes").checked ? null : view.lanes;
    this.redraw();
    this.dispatchEvent(new Event("view"));
  }

  hideFuture(hidden) {
    this.hidesFuture = find("hide").checked = hidden;
    this.watchedUntil = this.time;
    document.body.classList.toggle("future-hidden", hidden);
    this.redraw();
  }

  /** Hide and highlight parts of the picture for a lesson. Without an argument, show the whole picture. */
  setFocus(focus = {}) {
    this.focus = { ...NO_FOCUS, ...focus };
    document.body.classList.toggle("hides-lanes", this.focus.hide.includes("lanes"));
    this.redraw();
  }

  /** Turn presentation mode, with large type, on or off. Without an argument, restore the setting after a reload. */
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

  /** Show an object of the picture, such as `{ kind: "node", name: "m1" }`, in the side panel. null clears it. */
  select(selection) {
    this.selected = selection;
    this.show();
    this.dispatchEvent(new Event("select"));
  }

  /**
   * Handle a click in the picture: pause, select the object, and show the causes of its state.
   * @param {any} selection
   * @param {Event} [_event]
   */
  pick(selection, _event) {
    this.stop();
    const { kind, name, id } = selection;
    const task = kind === "task" && this.model.tasksById.get(id);
    const lane = kind === "node" && this.view === "raft" ? "manager" : kind;
    if (task) {
      this.details.task = task;
      const lastChange = Math.max(0, bisectRight(task.times, this.time) - 1);
      this.seq = Math.abs(task.changes[lastChange]); // a removal is stored as a negative number
    } else this.seq = lane in LANE_EVENTS ? this.explainingEvent({ lane, name }, this.time) : 0;
    this.select(selection);
  }

  /** Show a message until the user dismisses it. An empty text removes the message. */
  notify(text, isError = false) {
    const close = h("button.close", { "aria-label": "Dismiss", onclick: () => this.notify("") }, "✕");
    patch(find("notice"), text && h("p", { class: isError ? "error" : "" }, h("span", null, text), close));
  }

  dismiss() {
    this.seq = 0;
    this.select(null);
  }

  // ---- controls ----

  bindControls() {
    const on = (id, listener, type = "click") => find(id).addEventListener(type, listener);
    on("play", () => this.toggle());
    on("present", () => this.present(!document.body.classList.contains("presenting")));
    this.present();
    on("back", () => this.step(-1));
    on("next", () => this.step(1));
    on("leap-back", () => this.stepToImportant(-1));
    on("leap-next", () => this.stepToImportant(1));
    on("closer", () => this.lanes.zoom(0.5));
    on("wider", () => this.lanes.zoom(2));
    on("why-close", () => this.dismiss());
    on("hide", () => this.hideFuture(find("hide").checked), "change");
    on("all-lanes", () => this.setView(this.view), "change");
    on("time", () => this.onSeek(Number(find("time").value), null), "input");
    on("speed", () => this.changeSpeed(Number(find("speed").value)), "change");
    find("filter").addEventListener("input", () => {
      this.lanes.filter = find("filter").value.trim();
      this.redraw();
    });
    const speedOption = (speed) => h("option", { value: speed }, speed < 1 ? `1/${1 / speed}×` : `${speed}×`);
    patch(find("speed"), SPEEDS.map(speedOption));
  }

  changeSpeed(speed) {
    if (speed) this.setSpeed(speed);
    this.show();
  }

  bindKeys() {
    const seek = (time) => this.onSeek(time, {});
    /** @type {Record<string, (event: KeyboardEvent) => void>} */
    const keys = {
      " ": () => this.toggle(),
      ArrowLeft: (event) => (event.shiftKey ? this.stepToImportant(-1) : this.step(-1)),
      ArrowRight: (event) => (event.shiftKey ? this.stepToImportant(1) : this.step(1)),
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
      const isTyping = target.matches("select, textarea, input:not([type=range], [type=checkbox])");
      const activatesControl = event.key === " " && target.matches("button, summary, input:not([type=range])");
      if (event.key === "Escape" && isTyping) /** @type {HTMLElement} */ (target).blur();
      else if (event.key === "Escape") this.dismiss();
      const hasModifier = event.ctrlKey || event.metaKey || event.altKey;
      if (isTyping || activatesControl || hasModifier || !Object.hasOwn(keys, event.key)) return;
      event.preventDefault();
      keys[event.key](event);
    });
    return keys;
  }

  // ---- rendering ----

  /** Redraw everything. Call this after the size, the colors or the data have changed. */
  redraw() {
    this.picture.measure();
    this.lanes.arrange();
    this.lanes.isDrawn = false;
    this.details.redraw();
    this.show();
  }

  show() {
    const { model, time, lanes, horizon } = this;
    const slider = find("time");
    const now = performance.now();
    if (!this.playing || now - this.clockUpdatedAt > CLOCK_UPDATE_MS) {
      this.clockUpdatedAt = now;
      slider.max = Math.min(model.end, this.focus.until);
      slider.value = time;
      find("now").textContent = formatTime(time, " s");
      lanes.isDrawn &&= lanes.limit === horizon;
      lanes.limit = horizon;
    }
    lanes.move(time);
    const hasChanged = this.picture.draw(this.recording);
    const inspected = this.selected && inspect(this.picture.scene(this.recording));
    const close = h("button.close", { "aria-label": "Close", onclick: () => this.dismiss() }, "✕");
    patch(find("inspector"), inspected && [h("header", null, h("h2", null, inspected.title), close), inspected.body]);
    if (hasChanged || !this.playing) {
      slider.setAttribute("aria-valuetext", `${formatTime(time, " s")}. ${this.picture.explanation}`);
      patch(find("explanation"), (time >= model.end && this.mistake) || this.picture.explanation);
      patch(find("captions"), renderCaptions(this.picture.scene(this.recording), this.view));
      patch(find("recent"), recentEvents(model, time, VIEWS[this.view].notable, this.seq));
    }
    this.details.show();
    this.dispatchEvent(new Event("time"));
  }
}
