// @ts-check
// The page of a live simulation. `swarmsim.play.viewer` describes the requests that it sends and the answers.

import { Actions } from "./actions.js";
import { find, h, patch, prefersReducedMotion } from "./dom.js";
import { Model, after, clock } from "./model.js";
import { Page } from "./page.js";
import { VIEWS } from "./picture.js";
import { Recording } from "./recording.js";
import { addShortcuts } from "./shortcuts.js";

/** @typedef {{ request: (request: Record<string, any>) => Promise<any> }} Transport */

/** Milliseconds on the wall: how far the simulation is kept ahead of the cursor, and how often a driven one is asked. */
const [LOOK_AHEAD, POLL] = [80, 100];

/** @returns {Transport} */
export function httpTransport(url) {
  return {
    async request(request) {
      const response = await fetch(url, { method: "POST", body: JSON.stringify(request) });
      if (!response.ok) throw new Error(`it answered with status ${response.status}`);
      return response.json();
    },
  };
}

/**
 * Connect the page to a session. It stays paused.
 * @param {Transport} transport
 */
export async function openLive(transport) {
  const page = new LivePage(transport);
  await page.request({ op: "open" });
  return page;
}

/** What `swarmsim play` starts: it plays at once, unless the address names a moment or the reader wants no motion. */
export async function openLocal() {
  const formError = find("violation").textContent; // of a form that was posted to the server
  const page = await openLive(httpTransport("api"));
  page.notify(formError, true);
  const hash = window.location.hash;
  const asked = Number(new URLSearchParams(hash.slice(1)).get("t")) * 1e6;
  for (let before = -1; !page.setup.driven && before < page.model.end && page.model.end < asked; ) {
    before = page.model.end;
    await page.request({ op: "advance", to: Math.round(asked) });
  }
  if (!page.follow(hash) && !prefersReducedMotion()) page.play();
}

/** It also fires the event `action`, after each action that was accepted. */
export class LivePage extends Page {
  /** @param {Transport} transport */
  constructor(transport) {
    super(new Model());
    this.transport = transport;
    /** @type {any} */
    this.setup = { verbs: [] };
    /** @type {string[] | null} */
    this.allowed = null;
    this.position = null;
    this.revision = null;
    /** Whether the cursor is at the present, apart from what was simulated in advance. */
    this.following = true;
    /** @type {Promise<any>} */
    this.queue = Promise.resolve();
    this.pending = 0;
    /** What has been done in this run, as the operation `resume` takes it. */
    this.journal = { done: [], lifted: [] };
    this.scaling = Promise.resolve();
    this.polled = 0;
    this.detailsOf = "";
    this.detailsDue = 0;
    this.detailsCost = 0;
    this.details.isLazy = true;
    this.actions = new Actions(this);
    addShortcuts(this);
    setInterval(() => this.refreshDetails(), 300);
  }

  /** Send a request after those before it, and show what its answer brings. The promise is never rejected. */
  request(request) {
    this.pending++;
    this.queue = this.queue.then(async () => {
      try {
        const answer = await this.transport.request({
          since: this.position,
          revision: this.revision ?? undefined,
          ...request,
        });
        this.absorb(answer);
        return answer;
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

  absorb(answer) {
    if (!answer.position) return;
    const { setup, details, data } = answer;
    const unanswered = this.model.acts.filter((act) => act.step && act.until === null).map((act) => act.seq);
    const known = this.model.count;
    const { spare } = setup ?? this.setup;
    if (setup || details) this.model = this.lanes.model = this.recording.model = new Model(details, spare);
    if (setup) this.recording = this.lanes.recording = new Recording(this.model);
    if (data) this.model.extend(data);
    this.model.end = answer.now;
    this.recording.extend(answer.recording);
    this.position = answer.position;
    this.revision = answer.revision;
    if (setup) this.startOver(setup);
    if (answer.actions) this.actions.list(answer.actions, answer.branches);
    if (answer.journal) this.journal = answer.journal;
    if (answer.stopped) this.stop();
    if (answer.stopped) this.notify(`The simulation has stopped because of ${answer.stopped}.`, true);
    this.lanes.end = Math.max(answer.now + this.setup.pace.window / 2, this.setup.pace.window);
    if (data || details) this.lanes.arrange();
    if (details) this.showDetails();
    const refused = this.model.acts.find((act) => act.error && (unanswered.includes(act.seq) || act.seq > known));
    if (refused && data && !setup) this.actions.refused(refused);
  }

  /** Another simulation is shown: the first, another branch, or another scenario. */
  startOver(setup) {
    const isNew = setup.title !== this.setup.title || setup.pace.speed !== this.setup.pace.speed;
    this.setup = setup;
    this.sendsHeartbeats = setup.heartbeats;
    this.time = this.model.end;
    this.following = true;
    this.seq = 0;
    this.selected = null;
    this.lanes.actRows = 0;
    document.body.classList.toggle("raft", this.model.raft);
    patch(find("question"), setup.title);
    patch(find("violation"), null);
    this.actions.start();
    if (isNew) {
      this.setSpeed(setup.pace.speed);
      this.lanes.end = this.lanes.until = setup.pace.window;
      this.lanes.from = 0;
    }
    this.setView(isNew ? "cluster" : this.view);
  }

  /** The details need a pass over the whole run, so they are fetched only while that is cheap or they are looked at. */
  async refreshDetails() {
    const progress = () => String([this.position?.slice(0, 2), this.model.clients.length && this.model.end]);
    const state = progress();
    const countsRequests = this.view === "gossip" && this.model.byKind.has("ClientStarted");
    const isWanted =
      this.details.isVisible ||
      this.setup.without?.length ||
      countsRequests ||
      (this.model.raft && this.detailsCost < 40);
    const began = performance.now();
    if (!this.position || state === this.detailsOf || !isWanted || began < this.detailsDue) return;
    this.detailsDue = Infinity;
    await this.request({ op: "details" });
    this.detailsOf = progress();
    this.detailsCost = performance.now() - began;
    this.detailsDue = began + Math.max(700, 10 * this.detailsCost);
  }

  showDetails() {
    const { story, verdicts } = this.model;
    const line = ({ at, seq, mark, words: [first, ...more] }) =>
      h(
        "tr",
        { "data-at": at, "data-seq": seq },
        h("td", null, clock(at)),
        h(
          "td",
          null,
          h("a", { href: `#e=${seq}` }, `${mark} ${first}`.trim()),
          more.map((text) => h("div.more", null, text)),
        ),
      );
    patch(find("lines"), story.map(line));
    const link = (verdict) => verdict.link || verdict.more.find((one) => one[1])?.[1];
    patch(
      find("violation"),
      verdicts.map((one) => h("a.badge.FAIL", { href: link(one), title: one.seen }, `${one.name} violated`)),
    );
    this.redraw();
  }

  // ---- time ----

  get horizon() {
    return this.following || this.hidesFuture ? this.time : this.model.end;
  }

  nextTime(elapsed) {
    const { model, speed } = this;
    const time = this.time + elapsed * 1000 * speed;
    const ahead = LOOK_AHEAD * 1000 * speed;
    this.following ||= time >= model.end;
    if (!this.setup.driven) {
      const to = Math.min(Math.ceil(time + 2 * ahead), this.goal);
      if (model.end - time < ahead && to > model.end && !this.pending) this.request({ op: "advance", to });
      return Math.min(time, model.end);
    }
    if (!this.pending && performance.now() - this.polled > POLL) {
      this.polled = performance.now();
      this.request({ op: "open" });
    }
    return this.following ? this.time + (model.end - this.time) * Math.min(1, elapsed / (2 * POLL)) : time;
  }

  go(time, seq = 0, remember = false) {
    if (time >= this.model.end) this.following = true;
    else if (time < this.time) this.following = false;
    super.go(time, seq, remember);
  }

  /** A moment of a live run is no address to come back to: reloading the page continues at the present. */
  remember() {}

  toggle() {
    if (this.playing) this.stop();
    else this.play();
    this.actions.closeMenu(false);
  }

  /** To the next or the previous moment at which an event happens or a message leaves. */
  async step(by) {
    this.stop();
    const neighbours = () =>
      [this.model.at, this.recording.times]
        .map((times) => times[by > 0 ? after(times, this.time) : after(times, this.time - 1) - 1])
        .filter((time) => time !== undefined);
    if (by > 0 && !neighbours().length) await this.request({ op: this.setup.driven ? "open" : "step" });
    this.go(by > 0 ? Math.min(this.model.end, ...neighbours()) : Math.max(0, ...neighbours()));
  }

  /** To the next or the previous event that the view lists. */
  async leap(by) {
    this.stop();
    const search = () => {
      const { model } = this;
      for (
        let seq = by > 0 ? model.last(this.time) + 1 : model.last(this.time - 1);
        seq >= 1 && seq <= model.count;
        seq += by
      ) {
        if (VIEWS[this.view].notable.test(model.kindOf(seq))) return seq;
      }
      return 0;
    };
    for (let tries = 0; by > 0 && !search() && !this.setup.driven && tries < 40; tries++) {
      await this.request({ op: "advance", to: Math.ceil(this.model.end + this.setup.pace.window / 80) });
    }
    const seq = search();
    this.go(seq ? this.model.time(seq) : by > 0 ? this.model.end : 0, seq);
  }

  // ---- acting ----

  /** Offer only these verbs, which include `end`, `undo`, `configure` and `reset`; null offers all. */
  allow(verbs) {
    this.allowed = verbs;
    this.actions.start();
    this.redraw();
  }

  can(verb) {
    const { verbs, driven } = this.setup;
    const exists = { end: true, drop_message: true, undo: !driven, configure: !driven, reset: !driven, save: !driven }[
      verb
    ];
    return Boolean(
      verbs.length && (exists ?? verbs.some((one) => one.verb === verb)) && (this.allowed?.includes(verb) ?? true),
    );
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

  /** Each click waits for the one before it, so that quick clicks add up. */
  scale(name, by) {
    this.scaling = this.scaling.then(() => {
      const service = this.model.services.find((one) => one.name === name);
      const wanted = service?.wanted.at(this.following ? this.model.end : this.time) ?? 0;
      return this.act({ scale: name, replicas: Math.max(0, wanted + by), ...this.actions.via() });
    });
  }

  /** Take an action at the cursor: any entry of a timeline, without `at`. */
  act(action) {
    return this.change({ op: "act", action });
  }

  /**
   * Send a request that changes the run at the cursor, and move the cursor to its effect. In the past, it comes just
   * after what the cursor shows. A message must be dropped at the cursor, because it may have arrived by the present.
   */
  async change(request, reportsError = true) {
    const isExact = !this.following || request.action?.drop_message;
    const before = this.model.end;
    const answer = await this.request(isExact ? { at: this.time + 1, ...request } : request);
    if (answer.stale || (!answer.ok && reportsError)) this.notify(answer.error, true);
    if (answer.ok) {
      this.seq = 0;
      this.clockShown = 0;
      this.lanes.drawn = false;
      this.following = true;
      this.go(this.playing && !answer.setup ? Math.max(before + 1, this.model.acts.at(-1)?.at ?? 0) : answer.now);
      this.dispatchEvent(new CustomEvent("action", { detail: request }));
    } else this.show();
    return answer;
  }
}
