// @ts-check
// What differs between the static site and `swarmsim learn`: where Python runs, and whether there is a server to ask.

import { askServer } from "../../../tools/play/static/progress.js";
import { NEEDS_SERVER_MESSAGE, PythonWorker } from "../../../tools/play/static/python.js";

/** A worker that is still busy this long after a stop is replaced. Starting another one takes a few seconds. */
const STOP_TIMEOUT_MS = 1000;

/** A child process of `swarmsim learn`, with the methods of `PythonWorker`. */
class ProcessWorker {
  id = askServer("start-worker");

  async call(name, ...values) {
    return JSON.parse(await askServer("call-worker", await this.id, name, values));
  }

  terminate() {
    this.id.then((id) => askServer("end-worker", id)).catch(() => {}); // without a server, it has already ended
  }
}

export const LOCAL_HOST = { keepsFiles: true, ask: askServer, startWorker: () => new ProcessWorker() };
export const STATIC_HOST = {
  keepsFiles: false,
  ask: async () => null,
  startWorker() {
    if (window.location.protocol === "file:") throw new Error(NEEDS_SERVER_MESSAGE);
    return new PythonWorker("swarmsim.lab.page.worker");
  },
};

/** Calls the functions of `swarmsim.lab.page.worker` in order, and replaces a worker that has failed or is stuck. */
export class LabRunner {
  constructor(host, labName) {
    this.host = host;
    this.labName = labName;
    /** @type {any} */
    this.worker = null;
    this.queue = Promise.resolve();
    /** @type {Promise<any> | null} The call that the worker is executing. */
    this.running = null;
    this.stopCount = 0;
    window.addEventListener("pagehide", () => this.endWorker());
  }

  /** Return a promise of the function's result. After `stop`, it stays pending, so the caller does not continue. */
  call(name, ...values) {
    const { stopCount } = this;
    const isWanted = () => stopCount === this.stopCount;
    return new Promise((resolve, reject) => {
      this.queue = this.queue.then(async () => {
        try {
          if (!this.worker) {
            this.worker = this.host.startWorker();
            await this.worker.call("prepare", this.labName);
          }
          if (isWanted()) this.running = this.worker.call(name, ...values);
          const result = await this.running;
          if (isWanted()) resolve(result);
        } catch (error) {
          this.endWorker();
          if (isWanted()) reject(error);
        }
        this.running = null;
      });
    });
  }

  /** Start the worker, without any of the student's code. */
  prepare() {
    return this.call("prepare", this.labName);
  }

  stop() {
    const { running } = this;
    this.stopCount++;
    if (!running) return;
    setTimeout(() => this.running === running && this.endWorker(), STOP_TIMEOUT_MS);
    this.prepare().catch(() => {}); // the next call tries again, and reports the error
  }

  endWorker() {
    this.worker?.terminate(new Error("the page was left"));
    this.worker = null;
  }
}
