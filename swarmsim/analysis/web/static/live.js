// @ts-check
// The page of a live simulation. `swarmsim.tools.play.viewer` describes its requests and their responses. A simulation is
// "driven" if other code, such as `swarmsim serve`, advances its clock. The page then only polls it.

import { Actions } from "./actions.js";
import { find, h, patch, prefersReducedMotion } from "./dom.js";
import { Model, bisectRight, formatTime } from "./model.js";
import { Page } from "./page.js";
import { VIEWS } from "./picture.js";
import { Recording } from "./recording.js";
import { addShortcuts } from "./shortcuts.js";

/** @typedef {{ request: (request: Record<string, any>) => Promise<any> }} Transport */

const LOOK_AHEAD_MS = 80; // how far the simulation runs ahead of the cursor, in real time
const POLL_INTERVAL_MS = 100; // applies to a driven simulation

const RUN_NAME_KEY = "swarmsim-run-name";

/**
 * Return the name of this tab's run on the server, which only a reload keeps. A duplicated tab gets a copy of
 * sessionStorage, and may count as reloaded, so the name is there only while the page is away.
 */
function claimRunName() {
  const isReload = performance.getEntriesByType("navigation")[0]?.toJSON().type === "reload";
  let name = crypto.getRandomValues(new Uint32Array(4)).join("-");
  try {
    if (isReload) name = sessionStorage.getItem(RUN_NAME_KEY) ?? name;
    sessionStorage.removeItem(RUN_NAME_KEY);
    window.addEventListener("pagehide", () => sessionStorage.setItem(RUN_NAME_KEY, name));
    window.addEventListener("pageshow", () => sessionStorage.removeItem(RUN_NAME_KEY));
  } catch {
    // Storage is disabled. An entry of the history also outlasts a reload.
    if (isReload) name = window.history.state?.run ?? name;
    window.history.replaceState({ run: name }, "");
  }
  return name;
}

/** @returns {Transport} */
export function httpTransport(url) {
  const run = claimRunName();
  return {
    async request(request) {
      const response = await fetch(url, { method: "POST", body: JSON.stringify({ run, ...request }) });
      if (!response.ok) throw new Error(`it answered with status ${response.status}`);
      return response.json();
    },
  };
}

/**
 * Connect a new page to a session and return the page, which starts paused.
 * @param {Transport} transport
 */
export async function openLive(transport) {
  const page = new LivePage(transport);
  const { ok, error } = await page.request({ op: "open" });
  if (!ok) page.notify(error, true);
  return page;
}

/** Open the page of a simulation that the server holds. */
export async function openLocal() {
  await startPlaying(await openLive(httpTransport("api")));
}

/**
 * Start playing, unless the URL has a time or the user prefers reduced motion.
 * @param {LivePage} page
 */
export async function startPlaying(page) {
  const hash = window.location.hash;
  const requestedTime = Number(new URLSearchParams(hash.slice(1)).get("t")) * 1e6;
  let previousEnd = -1; // stop advancing if the simulation makes no progress
  while (!page.setup.driven && previousEnd < page.model.end && page.model.end < requestedTime) {
    previousEnd = page.model.end;
    await page.request({ op: "advance", to: Math.round(requestedTime) });
  }
  if (!page.follow(hash) && !prefersReducedMotion()) page.play();
}

/** A page that can change its run. It also dispatches `action` after each accepted action, and `setup` for a new run. */
export class LivePage extends Page {
  /** @param {Transport} transport */
  constructor(transport) {
    super(new Model());
    this.transport = transport;
    /** @type {any} */
    this.setup = { verbs: [] };
    /** @type {string[] | null} The allowed kinds of action. null allows all. */
    this.allowed = null;
    /** How much data the page has received, as [epoch, trace events, recorded rows]. */
    this.position = null;
    this.revision = null;
    /** True if the cursor is at the present, not counting the time that was simulated in advance. */
    this.following = true;
    /** @type {Promise<any>} */
    this.queue = Promise.resolve();
    this.pending = 0; // the number of requests in `queue`
    /** What `resume` needs to repeat this run: the actions taken (`done`) and the faults that were ended (`lifted`). */
    this.journal = { done: [], lifted: [] };
    this.scaleQueue = Promise.resolve();
    this.polledAt = 0;
    this.detailsVersion = "";
    this.detailsDueAt = 0;
    this.detailsCostMs = 0;
    this.details.isLazy = true;
    this.actions = new Actions(this);
    addShortcuts(this);
    setInterval(() => this.refreshDetails(), 300);
  }

  /** Queue a request, and update the page from its response. The returned promise is never rejected. */
  request(request) {
    this.pending++;
    this.queue = this.queue.then(async () => {
      try {
        const pageState = { since: this.position, revision: this.revision ?? undefined };
        const response = await this.transport.request({ ...pageState, ...request });
        if (response.dropped) {
          response.error += " Reload the page to repeat your actions.";
          this.stop();
          this.notify(response.error, true);
        }
        // Only the details have a violation's marks. Wait for them, so that its events are never drawn without them.
        const { data, position: since, revision } = response;
        const details = data?.needs_details && (await this.transport.request({ op: "details", since, revision }));
        this.applyResponse(response);
        if (details) this.applyResponse(details);
        return response;
      } catch (error) {
        console.error(error);
        const text = `The simulator does not answer (${error instanceof Error ? error.message : error}). Is it still running?`;
        this.stop();
        this.notify(text, true);
        return { ok: false, error: text };
      } finally {
        this.pending--;
      }
    });
    return this.queue;
  }

  applyResponse(response) {
    if (!response.position) return;
    const { setup, details, data } = response;
    const pendingSteps = this.model.acts.filter((act) => act.step && act.until === null).map((act) => act.seq);
    const previousCount = this.model.count;
    const { spare } = setup ?? this.setup;
    if (setup || details) this.model = this.lanes.model = this.recording.model = new Model(details, spare);
    if (setup) this.recording = this.lanes.recording = new Recording(this.model);
    if (data) this.model.extend(data);
    this.model.end = response.now;
    this.recording.extend(response.recording);
    this.position = response.position;
    this.revision = response.revision;
    if (setup) this.startOver(setup);
    if (response.actions) this.actions.renderHistory(response.actions, response.branches);
    if (response.journal) this.journal = response.journal;
    if (response.stopped) this.stop();
    if (response.stopped) this.notify(`The simulation has stopped because of ${response.stopped}.`, true);
    this.lanes.end = Math.max(response.now + this.setup.pace.window / 2, this.setup.pace.window);
    if (data || details) this.lanes.arrange();
    if (details) this.showDetails();
    const isNewOrPending = (act) => pendingSteps.includes(act.seq) || act.seq > previousCount;
    const rejected = this.model.acts.find((act) => act.error && isNewOrPending(act));
    if (rejected && data && !setup) this.actions.reportRejection(rejected);
  }

  /** Reset the page for a different simulation: the first one, another branch, or another scenario. */
  startOver(setup) {
    const isOtherScenario = setup.title !== this.setup.title || setup.pace.speed !== this.setup.pace.speed;
    this.setup = setup;
    this.sendsHeartbeats = setup.heartbeats;
    this.time = this.watchedUntil = this.model.end;
    this.following = true;
    this.seq = 0;
    this.selected = null;
    this.lanes.actRows = 0;
    document.body.classList.toggle("raft", this.model.raft);
    patch(find("question"), setup.title);
    patch(find("violation"), null);
    this.actions.updateTools();
    if (isOtherScenario) {
      this.setSpeed(setup.pace.speed);
      this.lanes.end = this.lanes.until = setup.pace.window;
      this.lanes.from = 0;
    }
    this.setView(isOtherScenario ? "cluster" : this.view);
    this.dispatchEvent(new Event("setup"));
  }

  /** The details change with new events, which `position` counts. If the run has clients, they also change with time. */
  get runVersion() {
    return String([this.position?.slice(0, 2), this.model.byKind.has("ClientStarted") ? this.model.end : 0]);
  }

  /** Whether the picture counts lost requests, or a disabled rule (`without`) makes a violation's badge likely. */
  get drawsDetails() {
    return Boolean(this.setup.without?.length) || (this.view === "gossip" && this.model.byKind.has("ClientStarted"));
  }

  /** Resolve once the picture has all that it needs to draw the run so far. */
  async completePicture() {
    if (this.drawsDetails && this.runVersion !== this.detailsVersion) await this.request({ op: "details" });
  }

  /** Fetch the timeline and the verdicts. That takes a pass over the whole run, so do it only if cheap or needed. */
  async refreshDetails() {
    const isCheap = this.model.raft && this.detailsCostMs < 40;
    if (!this.details.isVisible && !this.drawsDetails && !isCheap) return;
    const startedAt = performance.now();
    // The interval only keeps playback smooth, so a page that is idle does not wait for it.
    const isDue = startedAt >= this.detailsDueAt || (!this.playing && !this.pending);
    if (!this.position || this.runVersion === this.detailsVersion || !isDue) return;
    this.detailsDueAt = Infinity;
    await this.request({ op: "details" });
    this.detailsVersion = this.runVersion; // also after an error, which repeating would not cure
    this.detailsCostMs = performance.now() - startedAt;
    this.detailsDueAt = startedAt + Math.max(700, 10 * this.detailsCostMs);
  }

  showDetails() {
    this.detailsVersion = this.runVersion;
    const { story, verdicts } = this.model;
    const line = ({ at, seq, who, words: [first, ...otherLines] }) => {
      const link = h("a", { href: `#e=${seq}` }, who ? `${who}: ${first}` : first);
      const notes = otherLines.map((text) => h("div.more", null, text));
      return h("tr", { "data-at": at, "data-seq": seq }, h("td", null, formatTime(at)), h("td", null, link, notes));
    };
    patch(find("lines"), story.map(line));
    const badge = (verdict) => {
      const href = verdict.link || verdict.more.map(([, link]) => link).find(Boolean);
      return h("a.badge.FAIL", { href, title: verdict.seen }, `${verdict.name} violated`);
    };
    patch(find("violation"), verdicts.map(badge));
    this.redraw();
  }

  // ---- time ----

  /** The latest time that the page may show. */
  get horizon() {
    return this.following || this.hidesFuture ? this.time : this.model.end;
  }

  nextTime(elapsed) {
    const { model, speed } = this;
    const time = this.time + elapsed * 1000 * speed;
    const ahead = LOOK_AHEAD_MS * 1000 * speed;
    this.following ||= time >= model.end;
    if (!this.setup.driven) {
      const to = Math.min(Math.ceil(time + 2 * ahead), this.stopAt);
      if (model.end - time < ahead && to > model.end && !this.pending) this.request({ op: "advance", to });
      return Math.min(time, model.end);
    }
    if (!this.pending && performance.now() - this.polledAt > POLL_INTERVAL_MS) {
      this.polledAt = performance.now();
      this.request({ op: "open" });
    }
    if (!this.following) return time;
    // Approach the present gradually, so that the cursor does not jump after each poll.
    return this.time + (model.end - this.time) * Math.min(1, elapsed / (2 * POLL_INTERVAL_MS));
  }

  go(time, seq = 0, updatesUrl = false) {
    if (time >= this.model.end) this.following = true;
    else if (time < this.time || !this.playing) this.following = false;
    super.go(time, seq, updatesUrl);
  }

  /** Do not store the time in the URL, because reloading a live page should continue at the present. */
  updateUrl() {}

  toggle() {
    if (this.playing) this.stop();
    else this.play();
    this.actions.closeMenu(false);
  }

  /** Move to the next or previous time at which an event happens or a message is sent. */
  async step(direction) {
    this.stop();
    const neighbors = () =>
      [this.model.at, this.recording.times]
        .map((times) => times[direction > 0 ? bisectRight(times, this.time) : bisectRight(times, this.time - 1) - 1])
        .filter((time) => time !== undefined);
    // The first step of a run may only finish the events at the cursor's own time, so it can take a second one.
    for (let tries = 0; direction > 0 && !neighbors().length && tries < 2; tries++) {
      await this.request({ op: this.setup.driven ? "open" : "step" });
    }
    this.go(direction > 0 ? Math.min(this.model.end, ...neighbors()) : Math.max(0, ...neighbors()));
  }

  /** Move to the next or previous event that the current view lists as notable. */
  async stepToImportant(direction) {
    this.stop();
    const search = () => {
      const { model } = this;
      const start = direction > 0 ? model.lastSeq(this.time) + 1 : model.lastSeq(this.time - 1);
      for (let seq = start; seq >= 1 && seq <= model.count; seq += direction) {
        if (VIEWS[this.view].notable.test(model.kindOf(seq))) return seq;
      }
      return 0;
    };
    // If there is no later event yet, simulate up to half of the lanes' initial range, in 40 small steps.
    for (let tries = 0; direction > 0 && !search() && !this.setup.driven && tries < 40; tries++) {
      await this.request({ op: "advance", to: Math.ceil(this.model.end + this.setup.pace.window / 80) });
    }
    const seq = search();
    if (seq) this.go(this.model.time(seq), seq);
    else this.go(direction > 0 ? this.model.end : 0);
  }

  // ---- actions ----

  /** Allow only these verbs (kinds of action, including `end`, `undo`, `configure` and `reset`). null allows all. */
  allow(verbs) {
    this.allowed = verbs;
    this.actions.updateTools();
    this.redraw();
  }

  can(verb) {
    const { verbs, driven } = this.setup;
    const builtIn = { end: true, drop_message: true, undo: !driven, configure: !driven, reset: !driven, save: !driven };
    const isOffered = builtIn[verb] ?? verbs.some((option) => option.verb === verb);
    const isAllowed = this.allowed?.includes(verb) ?? true;
    return Boolean(verbs.length && isOffered && isAllowed);
  }

  pick(selection, event) {
    const wasPlaying = this.playing;
    super.pick(selection, event);
    this.actions.openMenu(selection, event, wasPlaying);
  }

  dismiss() {
    this.actions.closeMenu(true);
    super.dismiss();
  }

  /** Change a service's replica count. Each call waits for the previous one, so that rapid clicks add up. */
  scale(name, delta) {
    this.scaleQueue = this.scaleQueue.then(() => {
      const service = this.model.services.find((candidate) => candidate.name === name);
      const desired = service?.wanted.at(this.following ? this.model.end : this.time) ?? 0;
      return this.act({ scale: name, replicas: Math.max(0, desired + delta), ...this.actions.viaSetting() });
    });
  }

  /** Perform an action at the cursor's time. `action` is a timeline entry without `at`. */
  act(action) {
    return this.change({ op: "act", action });
  }

  /**
   * Send a request that changes the run, and move the cursor to its effect. If the cursor is in the past, the change
   * happens just after it. A message is always dropped at the cursor's time, because it may have arrived by the
   * present.
   */
  async change(request, reportsError = true) {
    const atCursor = !this.following || request.action?.drop_message;
    const previousEnd = this.model.end;
    const response = await this.request(atCursor ? { at: this.time + 1, ...request } : request);
    if (response.stale || (!response.ok && reportsError)) this.notify(response.error, true);
    if (response.ok) {
      this.seq = 0;
      this.clockUpdatedAt = 0;
      this.lanes.isDrawn = false;
      this.following = true;
      const keepsPlaying = this.playing && !response.setup;
      this.go(keepsPlaying ? Math.max(previousEnd + 1, this.model.acts.at(-1)?.at ?? 0) : response.now);
      this.dispatchEvent(new CustomEvent("action", { detail: request }));
    } else this.show();
    return response;
  }
}
