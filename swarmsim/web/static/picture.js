// @ts-check
// The animated picture: draws one of the four views for a moment of a run.

import { patch, prefersReducedMotion } from "./dom.js";
import { after } from "./model.js";
import { clusterView } from "./view_cluster.js";
import { gossipView } from "./view_gossip.js";
import { pipelineView } from "./view_pipeline.js";
import { raftView } from "./view_raft.js";

/**
 * What a view draws from. `width` is in em. `pick` gives the attributes that make an element select something. `still`
 * returns what `build` returned last time, unless an event has happened since or `more` has changed. `hides` tells which parts
 * a lesson leaves out, and `since` when its step began.
 * @typedef {{ model: import("./model.js").Model, recording: import("./recording.js").Recording, time: number,
 *   speed: number, selected: any, sendsHeartbeats: boolean, width: number, narrow: boolean,
 *   hides: (part: string) => boolean, highlights: any[], since: number,
 *   pick: (selection: any, label: string) => Record<string, any>, can: (verb: string) => boolean,
 *   scale: (service: string, by: number) => void, showEntry: (server: string, index: number) => void,
 *   still: (name: string, build: () => any, more?: any) => any }} Scene
 *
 * `explain` says in a sentence or two what is going on. `notable` matches the kinds of events listed beside the view.
 * @typedef {{ title: string, lanes: string[], notable: RegExp, terms: string[][], draw: (scene: Scene) => any,
 *   explain: (scene: Scene) => string, waitsAt?: (model: any, seq: number) => string }} View
 */

/** @type {Record<string, View>} */
export const VIEWS = { raft: raftView, cluster: clusterView, pipeline: pipelineView, gossip: gossipView };

/** Does a lesson's highlight mean this thing? With an index or a message, `node` narrows it down. */
function isHighlighted({ node, index, message }, selection, recording) {
  if (index) return selection.kind === "entry" && selection.index === index && (!node || selection.name === node);
  if (!message) return selection.kind === "node" && selection.name === node;
  const one = selection.kind === "message" && recording.messages[selection.id];
  return one && one.kind === message && (!node || one.src === node || one.dst === node);
}

export class Picture {
  /**
   * @param {HTMLElement} element
   * @param {import("./page.js").Page} page
   */
  constructor(element, page) {
    this.element = element;
    this.page = page;
    this.key = "";
    this.kept = new Map();
    this.width = 0;
    this.narrow = false;
    this.explanation = "";
    this.measure();
  }

  measure() {
    this.narrow = window.matchMedia("(max-width: 900px)").matches; // where the style sheets stack the parts
    this.width = this.element.clientWidth / Number.parseFloat(getComputedStyle(this.element).fontSize);
    this.forget();
  }

  /** Draw everything again next time. */
  forget() {
    this.key = "";
  }

  /**
   * @param {import("./recording.js").Recording} recording
   * @returns {Scene}
   */
  scene(recording) {
    const { page } = this;
    const selected = JSON.stringify(page.selected);
    return {
      model: recording.model,
      recording,
      time: page.time,
      speed: page.speed,
      selected: page.selected,
      sendsHeartbeats: page.sendsHeartbeats,
      width: this.width,
      narrow: this.narrow,
      hides: (part) => page.focus.hide.includes(part),
      highlights: page.focus.highlight,
      since: page.focus.start,
      can: (verb) => page.can(verb),
      scale: (service, by) => page.scale(service, by),
      showEntry: (name, index) => {
        page.setView("raft");
        page.pick({ kind: "entry", name, index });
      },
      pick: (selection, label) => {
        const onclick = (event) => {
          event.stopPropagation();
          if (recording === page.recording) page.pick(selection, event);
        };
        return {
          tabindex: 0,
          role: "button",
          "aria-label": label,
          "data-pick": Object.values(selection).join(" "),
          class: [
            JSON.stringify(selection) === selected && "selected",
            page.focus.highlight.some((one) => isHighlighted(one, selection, recording)) && "highlighted",
          ]
            .filter(Boolean)
            .join(" "),
          onclick,
          onkeydown: (event) => {
            if (event.key !== "Enter" || !(event.target instanceof SVGElement)) return;
            event.preventDefault();
            onclick(event);
          },
        };
      },
      still: (name, build, more = null) => {
        const kept = this.kept.get(name);
        if (kept && kept.more === more) return kept.built;
        const built = build();
        this.kept.set(name, { more, built });
        return built;
      },
    };
  }

  /**
   * Returns whether more has changed than the time.
   * @param {import("./recording.js").Recording} recording
   */
  draw(recording) {
    const { view, time, selected } = this.page;
    const key = JSON.stringify([
      view,
      recording.model.last(time),
      after(recording.changes, time),
      time < recording.until,
      selected,
    ]);
    const hasChanged = key !== this.key;
    const scene = this.scene(recording);
    if (hasChanged) {
      this.key = key;
      this.kept.clear();
      this.explanation = VIEWS[view].explain(scene);
    }
    const before =
      hasChanged && this.element.querySelector(".pipeline-view") && view === "pipeline" && !prefersReducedMotion()
        ? this.places()
        : null;
    patch(this.element, VIEWS[view].draw(scene));
    if (before) this.glide(before);
    return hasChanged;
  }

  /** Where the tasks are. */
  places() {
    const chips = [...this.element.querySelectorAll("[data-moves]")];
    return new Map(chips.map((chip) => [chip.getAttribute("data-moves"), { chip, box: chip.getBoundingClientRect() }]));
  }

  /** A task that has gone to another stage moves there. */
  glide(before) {
    for (const [id, { chip, box }] of this.places()) {
      const old = before.get(id);
      if (!old || old.chip === chip) continue;
      const from = `translate(${old.box.x - box.x}px, ${old.box.y - box.y}px)`;
      chip.animate({ transform: [from, "none"] }, { duration: 400, easing: "ease-in-out" });
    }
  }
}
