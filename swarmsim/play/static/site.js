// @ts-check
// Starts the static site. A lesson's first picture is precomputed, so it appears while Python is still loading.

import { find, h, patch } from "../../web/static/dom.js";
import { openClassroom } from "./lessons.js";
import { NEEDS_SERVER, PythonWorker } from "./python.js";

export async function openSite(lessons) {
  const status = find("top").insertBefore(document.createElement("span"), find("violation"));
  status.id = "loading";
  status.className = "hint";
  status.setAttribute("role", "status");
  try {
    if (window.location.protocol === "file:") throw new Error(NEEDS_SERVER);
    patch(status, "Starting the simulator…");
    const python = new PythonWorker();
    const asked = new URLSearchParams(window.location.hash.slice(1)).get("lesson");
    const index = Math.max(
      0,
      lessons.findIndex((lesson) => lesson.name === asked),
    );
    const started = python.call("start", lessons[index].name);
    /** @type {Promise<any> | null} */
    let opening = fetch(`opening-${index + 1}.json`).then((response) => response.json());
    const transport = {
      request(request) {
        const answer = opening ?? python.call("handle", JSON.stringify(request));
        opening = null;
        return answer;
      },
    };
    await Promise.all([
      openClassroom(lessons, transport, [h("a", { href: "survive.html" }, "Check a stack")]),
      started,
    ]);
    status.remove();
  } catch (error) {
    status.className = "bad";
    patch(status, `The simulator is not running: ${error instanceof Error ? error.message : error}`);
  }
}
