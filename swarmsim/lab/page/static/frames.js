// @ts-check
// Shows the viewer in a frame: an animation, or the playground.

import { find } from "../../../analysis/web/static/dom.js";

/** Replace the content of `parent` with a frame that has these properties, or with nothing. */
export function showFrame(parent, properties) {
  if (parent.firstChild) URL.revokeObjectURL(parent.firstChild.src);
  parent.replaceChildren();
  parent.classList.remove("shows-calls");
  if (!properties) return;
  const frame = Object.assign(document.createElement("iframe"), properties);
  frame.onload = () => {
    const sheet = new frame.contentWindow.CSSStyleSheet();
    sheet.replaceSync(find("frame-style").textContent);
    frame.contentDocument.adoptedStyleSheets = [sheet];
    frame.contentDocument.body.classList.add("hides-lanes");
    // The viewer's key P presses its hidden button.
    frame.contentDocument.getElementById("present")?.addEventListener("click", () => find("present").click());
    frame.contentDocument.addEventListener("calls-toggled", ({ detail }) =>
      parent.classList.toggle("shows-calls", detail),
    );
    presentFrames();
  };
  parent.append(frame);
}

/** Give all frames the presentation mode of the page. */
export function presentFrames() {
  for (const frame of document.querySelectorAll("iframe"))
    frame.contentDocument?.body?.classList.toggle("presenting", document.body.classList.contains("presenting"));
}
