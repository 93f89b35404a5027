// @ts-check
// Links that contain the text of a scenario file. That text is only ever sent to the session, which accepts data and
// never runs code from it.

import { h } from "../../../analysis/web/static/dom.js";

function encodeScenario(text) {
  const binary = Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");
  return btoa(binary).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/**
 * Decode the scenario in a link, or return null. `length` detects a link that a mail program has truncated, which could
 * otherwise decode to a valid but different scenario.
 */
export function decodeScenario(encoded, length) {
  if (Number(length) !== encoded.length) return null;
  try {
    const binary = atob(encoded.replaceAll("-", "+").replaceAll("_", "/"));
    return new TextDecoder("utf-8", { fatal: true }).decode(Uint8Array.from(binary, (letter) => letter.charCodeAt(0)));
  } catch {
    return null;
  }
}

export function scenarioHash(text) {
  const encoded = encodeScenario(text);
  return `#length=${encoded.length}&scenario=${encoded}`;
}

/**
 * Show what a link to this run would contain, and make the link if the user agrees. With `keep`, the variables that
 * cannot be secrets, such as an image's tag, keep their values.
 * @param {import("../../../analysis/web/static/live.js").LivePage} page
 */
export async function shareRun(page, keep = false) {
  const shared = await page.actions.requestForDialog({ op: "share", keep });
  if (!shared) return;
  const leftOut = "Commands, environment values and those of most labels and options are replaced.";
  const whyKept = "The run uses them, or the text has the same word for something else.";
  const box = h("input", { type: "checkbox", checked: keep, onchange: () => shareRun(page, !keep) });
  const [optional, replaced, kept] = [shared.optional, shared.replaced, shared.kept].map((names) => names.join(", "));
  const body = [
    h("p", null, "The link will contain the text below, and whoever has the link can read it. ", leftOut),
    h("pre", { tabindex: 0 }, shared.file),
    optional && h("label.rule", null, box, `Keep the values of ${optional}`),
    replaced && h("p", { id: "replaced" }, `The link has other values for ${replaced}, and tells its receiver so.`),
    kept && h("p", { id: "kept" }, `The link keeps the values of ${kept}, or parts of them. `, whyKept),
  ];
  page.actions.openDialog("Share this run", body, "Make the link", () => showLink(page, shared.file), "share");
}

function showLink(page, file) {
  const link = window.location.href.split("#")[0] + scenarioHash(file);
  const isLocal = ["127.0.0.1", "localhost"].includes(window.location.hostname);
  const reach =
    "This address works only on this computer. Others can add the part from # on to the address of their own playground.";
  const body = [
    h("pre", { tabindex: 0 }, file),
    h("textarea", { "aria-label": "Link", rows: 5, readonly: true, onfocus: (event) => event.target.select() }, link),
    isLocal && h("p.hint", null, reach),
  ];
  page.actions.openDialog("Share this run", body, "Copy link", async () => {
    try {
      await navigator.clipboard.writeText(link);
      page.notify("The link is in the clipboard.");
      return { ok: true };
    } catch {
      return {
        ok: false,
        error: "The browser does not allow copying from here. Select the link and copy it yourself.",
      };
    }
  });
  page.actions.focusInDialog(".primary");
}
