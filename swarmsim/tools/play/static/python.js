// @ts-check
// Calls the functions of a Python module that runs in a web worker.

export class PythonWorker {
  constructor(name = "swarmsim.tools.play.in_browser") {
    /** @type {{ resolve: (result: any) => void, reject: (error: Error) => void }[]} */
    this.pendingCalls = [];
    /** @type {Error | null} */
    this.failure = null;
    /** @type {(done: number, total: number) => void} */
    this.onprogress = () => {};
    this.worker = new Worker("worker.js", { type: "module", name });
    this.worker.onmessage = ({ data }) => {
      if (data.progress) this.onprogress(data.progress[0], data.progress[1]);
      else if (data.failure) this.pendingCalls.shift()?.reject(new Error(data.failure));
      else this.pendingCalls.shift()?.resolve(JSON.parse(data.answer));
    };
    this.worker.onerror = () => this.terminate(new Error("the simulator could not be started in this browser"));
  }

  /** Call a Python function and return a promise of its result. The worker handles calls in order. */
  call(name, ...values) {
    if (this.failure) return Promise.reject(this.failure);
    this.worker.postMessage({ call: name, values });
    return new Promise((resolve, reject) => this.pendingCalls.push({ resolve, reject }));
  }

  /** @param {Error} reason */
  terminate(reason) {
    this.failure = reason;
    this.worker.terminate();
    for (const { reject } of this.pendingCalls.splice(0)) reject(reason);
  }
}

/** Browsers do not start workers for a page that was opened from a file. */
export const NEEDS_SERVER_MESSAGE =
  "These files must come from a web server. In their folder, run: python -m http.server";
