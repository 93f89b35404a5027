// @ts-check
// Starts the static site. Each lesson's first response is precomputed, so the page appears while Python is loading.

import { find, h, patch } from "../../../analysis/web/static/dom.js";
import { openClassroom } from "./lessons.js";
import { NEEDS_SERVER_MESSAGE, PythonWorker } from "./python.js";

export async function openSite(lessons, otherLinks) {
  const status = find("top").insertBefore(document.createElement("span"), find("violation"));
  status.id = "loading";
  status.className = "hint";
  status.setAttribute("role", "status");
  try {
    if (window.location.protocol === "file:") throw new Error(NEEDS_SERVER_MESSAGE);
    patch(status, "Starting the simulator…");
    const python = new PythonWorker();
    const lessonName = new URLSearchParams(window.location.hash.slice(1)).get("lesson");
    const linkedIndex = lessons.findIndex((lesson) => lesson.name === lessonName);
    const index = Math.max(0, linkedIndex);
    const started = python.call("start", lessons[index].name);
    /** @type {Promise<any> | null} */
    let firstResponse = fetch(`opening-${index + 1}.json`).then((response) => response.json());
    const transport = {
      request(request) {
        const response = firstResponse ?? python.call("handle", JSON.stringify(request));
        firstResponse = null;
        return response;
      },
    };
    const links = [...otherLinks, h("a", { href: "survive.html" }, "Check a stack")];
    await Promise.all([openClassroom(lessons, transport, links), started]);
    status.remove();
  } catch (error) {
    status.className = "bad";
    patch(status, `The simulator is not running: ${error instanceof Error ? error.message : error}`);
  }
}
