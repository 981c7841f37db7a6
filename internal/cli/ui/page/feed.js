// A Feed polls one route while the page is visible, and keeps its last document through errors.

// A document is late if its successor takes this much longer than the pause.
const lateMillis = 5000;

export class Feed {
  path;
  // data is the last document, and updatedAt when it arrived.
  data;
  updatedAt;
  // failure is {error, remedy} if the last read failed, or {disconnected} if the command has stopped or has a new token.
  failure;

  #pauseMillis;
  #stopped = new AbortController();

  constructor(path, pauseMillis, onUpdate) {
    this.path = path;
    this.#pauseMillis = pauseMillis;
    this.#run(`api/${path}`, pauseMillis, onUpdate);
  }

  get late() {
    return Date.now() - this.updatedAt > this.#pauseMillis + lateMillis;
  }

  stop() {
    this.#stopped.abort();
  }

  async #run(url, pauseMillis, onUpdate) {
    const {signal} = this.#stopped;
    while (!signal.aborted) {
      await this.#request(url, signal);
      if (signal.aborted) return;
      queueMicrotask(onUpdate); // An error in it must not end the polling.
      await new Promise((resume) => setTimeout(resume, pauseMillis));
      if (document.hidden) await new Promise((resume) => document.addEventListener('visibilitychange', resume, {once: true}));
    }
  }

  async #request(url, signal) {
    try {
      const response = await fetch(url, {signal});
      const body = await response.json();
      if (response.ok) [this.data, this.updatedAt, this.failure] = [body, Date.now(), undefined];
      else this.failure = body;
      if (response.status === 404) this.data = undefined;
    } catch {
      this.failure = {disconnected: true};
    }
  }
}
