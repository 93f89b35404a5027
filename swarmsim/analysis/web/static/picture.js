// @ts-check
// The animated picture, which draws one of the four views of a run at the cursor's time.

import { patch, prefersReducedMotion } from "./dom.js";
import { bisectRight } from "./model.js";
import { clusterView } from "./view_cluster.js";
import { gossipView } from "./view_gossip.js";
import { pipelineView } from "./view_pipeline.js";
import { raftView } from "./view_raft.js";

/**
 * A `Scene` is everything that a view needs to draw one frame:
 * - `width` and `height` are the picture's size in em, and `em` is its font size in pixels.
 * - `hides` tells whether a lesson hides a part of the view, and `since` is the start of the lesson's step.
 * - `pick` returns the attributes that make an element selectable. A `label` must include the element's visible text,
 *   by which users of voice control address it.
 * - `memo` caches the result of `build` until the next event, or until `dependency` changes.
 * @typedef {{ model: import("./model.js").Model, recording: import("./recording.js").Recording, time: number,
 *   speed: number, selected: any, sendsHeartbeats: boolean, width: number, height: number, em: number, narrow: boolean,
 *   hides: (part: string) => boolean, highlights: any[], since: number,
 *   pick: (selection: any, label?: string) => Record<string, any>, can: (verb: string) => boolean,
 *   scale: (service: string, delta: number) => void, showEntry: (server: string, index: number) => void,
 *   memo: (name: string, build: () => any, dependency?: any) => any }} Scene
 *
 * In a `View`, `explain` describes the current situation in a sentence or two, and `notable` matches the kinds of
 * event to list in the side panel.
 * @typedef {{ title: string, lanes: string[], notable: RegExp, terms: string[][], draw: (scene: Scene) => any,
 *   explain: (scene: Scene) => string, stageToPauseAt?: (model: any, seq: number) => string }} View
 */

/** @type {Record<string, View>} */
export const VIEWS = { raft: raftView, cluster: clusterView, pipeline: pipelineView, gossip: gossipView };

/** Return whether a lesson's highlight matches an object. With `index` or `message`, `node` narrows the match. */
function isHighlighted({ node, index, message }, selection, recording) {
  if (index) return selection.kind === "entry" && selection.index === index && (!node || selection.name === node);
  if (!message) return selection.kind === "node" && selection.name === node;
  const selected = selection.kind === "message" && recording.messages[selection.id];
  return selected && selected.kind === message && (!node || selected.src === node || selected.dst === node);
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
    this.cache = new Map();
    this.width = 0;
    this.height = 0;
    this.em = 0;
    this.narrow = false;
    this.explanation = "";
    this.measure();
  }

  measure() {
    this.narrow = window.matchMedia("(max-width: 900px)").matches; // the breakpoint at which the CSS stacks the layout
    this.em = Number.parseFloat(getComputedStyle(this.element).fontSize);
    this.width = this.element.clientWidth / this.em;
    this.height = this.element.clientHeight / this.em;
    this.invalidate();
  }

  /** Force the next `draw` to rebuild everything. */
  invalidate() {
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
      height: this.height,
      em: this.em,
      narrow: this.narrow,
      hides: (part) => page.focus.hide.includes(part),
      highlights: page.focus.highlight,
      since: page.focus.start,
      can: (verb) => page.can(verb),
      scale: (service, delta) => page.scale(service, delta),
      showEntry: (name, index) => {
        page.setView("raft");
        page.pick({ kind: "entry", name, index });
      },
      // Return the attributes that make an element selectable. `page.pick` does the selecting, on a click.
      pick: (selection, label) => {
        const onclick = (event) => {
          event.stopPropagation();
          if (recording === page.recording) page.pick(selection, event);
        };
        const isSelected = JSON.stringify(selection) === selected;
        const isMarked = page.focus.highlight.some((highlight) => isHighlighted(highlight, selection, recording));
        return {
          tabindex: 0,
          role: "button",
          "aria-label": label,
          "data-pick": Object.values(selection).join(" "),
          class: [isSelected && "selected", isMarked && "highlighted"].filter(Boolean).join(" "),
          onclick,
          onkeydown: (event) => {
            if (event.key !== "Enter" || !(event.target instanceof SVGElement)) return;
            event.preventDefault();
            onclick(event);
          },
        };
      },
      memo: (name, build, dependency = null) => {
        const cached = this.cache.get(name);
        if (cached && cached.dependency === dependency) return cached.value;
        const value = build();
        this.cache.set(name, { dependency, value });
        return value;
      },
    };
  }

  /**
   * Draw the current view. Return whether anything other than the time has changed.
   * @param {import("./recording.js").Recording} recording
   */
  draw(recording) {
    const { view, time, selected } = this.page;
    const key = JSON.stringify([
      view,
      recording.model.lastSeq(time),
      bisectRight(recording.changes, time),
      time < recording.until,
      selected,
    ]);
    const hasChanged = key !== this.key;
    const scene = this.scene(recording);
    if (hasChanged) {
      this.key = key;
      this.cache.clear();
      this.explanation = VIEWS[view].explain(scene);
    }
    const staysInPipeline = hasChanged && view === "pipeline" && this.element.querySelector(".pipeline-view");
    const oldPositions = staysInPipeline && !prefersReducedMotion() ? this.chipPositions() : null;
    patch(this.element, VIEWS[view].draw(scene));
    if (oldPositions) this.animateMoves(oldPositions);
    return hasChanged;
  }

  /** Return the chip (small button) of each task and its position on the screen. */
  chipPositions() {
    const chips = [...this.element.querySelectorAll("[data-moves]")];
    return new Map(chips.map((chip) => [chip.getAttribute("data-moves"), { chip, box: chip.getBoundingClientRect() }]));
  }

  /** Animate each task that has moved to another pipeline stage. */
  animateMoves(oldPositions) {
    for (const [id, { chip, box }] of this.chipPositions()) {
      const old = oldPositions.get(id);
      if (!old || old.chip === chip) continue;
      const from = `translate(${old.box.x - box.x}px, ${old.box.y - box.y}px)`;
      chip.animate({ transform: [from, "none"] }, { duration: 400, easing: "ease-in-out" });
    }
  }
}
