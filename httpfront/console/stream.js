// The stream of one room, or a durable stream. It reconnects after an interruption. It uses fetch and
// not EventSource, because an EventSource shows neither comments nor events with unexpected names.

import { access } from "./access.js";
import { Reader, isDurable } from "./durable.js";
import { queryOf } from "./rooms.js";
import { objectOf, refusal } from "./server.js";

const silence = 60_000; // ms without data after which the stream reconnects
const longestWait = 30_000; // ms between two attempts

// notices are events about the stream itself.
const notices = new Set(["gap", "reset", "unavailable", "heartbeat", "token-expiring", "token-expired", "replaced"]);

// endings are events after which the stream does not reconnect by itself.
const endings = {
  "token-expired": "The token has expired.",
  replaced: "Another stream of the same user has replaced this one.",
};

// A Stream calls the functions of report, which the page sets:
//   status(state, detail) detail is the number of seconds to wait, or the reason of a failure
//   event(event)          an event with kind, name, id and data
class Stream {
  report;
  #place; // the room
  #durable; // the reader of a durable stream; undefined for a room
  #abort = new AbortController(); // for the current connection
  #lastId = "";

  // type is the content type of a durable stream, or empty if there is none yet.
  get type() {
    return this.#durable?.type ?? "";
  }

  // open opens a room or a durable stream instead of the previous one.
  open(place) {
    this.#place = { ...place };
    this.#durable = isDurable(place) ? new Reader(this.#place) : undefined;
    this.#lastId = "";
    this.resume();
  }

  close() {
    this.#abort.abort();
    this.report.status("idle");
  }

  // pause gives the connection back while the browser keeps the page for its Back button.
  pause() {
    this.#abort.abort();
  }

  // resume opens the stream again after its last message: after close, or with another token.
  resume() {
    if (!this.#place) return;
    this.#abort.abort();
    this.#abort = new AbortController();
    this.#follow(this.#abort.signal);
  }

  // follow reconnects until the stream is aborted or refused permanently.
  async #follow(signal) {
    let retry = 3000;
    let failures = 0;
    const onFrame = (frame) => {
      if (frame.retry !== undefined) retry = frame.retry;
      if (frame.id !== undefined) this.#lastId = frame.id;
      if (frame.comment === undefined && frame.data.length === 0) return;
      failures = 0;
      this.report.status("open");
      this.#show(frame);
    };
    for (let again = true; ; ) {
      if (again !== "now") this.report.status("connecting");
      try {
        again = await this.#read(signal, onFrame);
        if (signal.aborted || !again) return;
        if (again === "now") continue;
      } catch {
        again = true;
        if (signal.aborted) return;
      }
      const wait = Math.min(retry * 2 ** failures, longestWait);
      failures++;
      if (!(await this.#countDown(wait, signal))) return;
    }
  }

  // read reads one connection to its end. It returns false if another attempt would not help, and
  // "now" if the client should come back without a pause.
  async #read(signal, onFrame) {
    const dead = new AbortController();
    let timer;
    const alive = () => {
      clearTimeout(timer);
      timer = setTimeout(() => dead.abort(), silence);
    };
    const as = access.headers;
    let ending = "";
    alive();
    try {
      const response = await this.#request(as, AbortSignal.any([signal, dead.signal]));
      if (!response.ok) return this.#refused(as, response);
      const feed = parser((frame) => {
        onFrame(frame);
        if (frame.event === "token-expiring") access.expiring(as, new Date(objectOf(frame.data.join("\n"))?.expiresAt));
        if (Object.hasOwn(endings, frame.event ?? "")) ending = frame.event;
      });
      const decoder = new TextDecoder();
      for await (const chunk of chunks(response.body)) {
        alive();
        if (signal.aborted) return false;
        feed(decoder.decode(chunk, { stream: true }));
      }
      if (this.#durable?.closed) return this.report.status("closed");
      if (this.#durable) return "now"; // the server ends these once a minute
      if (!ending) return true;
      if (ending === "token-expired") access.expired(as);
      this.#stop(as, ending === "token-expired" ? 401 : 0, endings[ending]);
      return false;
    } finally {
      clearTimeout(timer);
    }
  }

  // request opens a connection. With a token it first gets a ticket, which is valid for one attempt.
  async #request(as, signal) {
    if (this.#durable) return this.#durable.request(signal, this.#lastId);
    const query = queryOf(this.#place);
    if (as.Authorization) {
      const response = await fetch(`ticket?${query}`, { method: "POST", headers: as, cache: "no-store", signal });
      if (!response.ok) return response;
      query.set("ticket", (await response.json()).ticket);
    }
    const headers = { Accept: "text/event-stream" };
    if (this.#lastId) headers["Last-Event-ID"] = this.#lastId;
    return fetch(`connect?${query}`, { headers, cache: "no-store", signal });
  }

  // refused returns whether to try again: after too many requests, an error of the server, or an
  // expired ticket.
  async #refused(as, response) {
    const text = await response.text();
    const { status } = response;
    if (objectOf(text)?.error === "unknown_stream") return this.report.status("missing");
    if (status === 429 || status >= 500 || objectOf(text)?.error === "ticket_invalid") return true;
    this.#stop(as, status, refusal(response, text));
    return false;
  }

  // stop reports why the stream does not reconnect.
  #stop(as, status, why) {
    access.update(as, status, why);
    this.report.status("failed", why);
  }

  // countDown waits and reports the remaining seconds. It resolves to false when aborted.
  #countDown(ms, signal) {
    const end = Date.now() + ms;
    return new Promise((resolve) => {
      const tick = () => {
        if (signal.aborted) return resolve(false);
        const left = end - Date.now();
        if (left <= 0) return resolve(true);
        this.report.status("waiting", Math.ceil(left / 1000));
        setTimeout(tick, Math.min(left, 1000));
      };
      tick();
    });
  }

  #show(frame) {
    if (frame.comment !== undefined) {
      this.report.event({ kind: "quiet", name: frame.comment, id: "", data: "" });
      return;
    }
    if (this.#durable) return this.#durable.events(frame).forEach(this.report.event);
    const data = frame.data.join("\n");
    const name = frame.event ?? "message";
    let kind = notices.has(name) ? name : "message";
    if (frame.event === undefined || name === "heartbeat") kind = "quiet"; // the greeting has no name
    if (name === "update") kind = objectOf(data)?.connectionCount === undefined ? "update" : "quiet";
    this.report.event({ kind, name, id: frame.id ?? "", data });
  }
}

export const stream = new Stream();

// parser returns a function that splits the text of an event stream into frames, by the rules of the
// HTML standard.
function parser(onFrame) {
  let rest = "";
  let frame = { data: [] };
  const field = (line) => {
    if (line === "") {
      onFrame(frame);
      frame = { data: [] };
      return;
    }
    const colon = line.indexOf(":");
    if (colon === 0) {
      onFrame({ comment: line.slice(1).trim(), data: [] });
      return;
    }
    const name = colon < 0 ? line : line.slice(0, colon);
    const value = colon < 0 ? "" : line.slice(colon + 1).replace(/^ /, "");
    if (name === "data") frame.data.push(value);
    else if (name === "event") frame.event = value;
    else if (name === "id" && !value.includes("\0")) frame.id = value;
    else if (name === "retry" && /^\d+$/.test(value)) frame.retry = Number(value);
  };
  return (text) => {
    rest += text;
    // A CR at the end may be the first half of CRLF.
    const whole = rest.endsWith("\r") ? rest.slice(0, -1) : rest;
    const lines = whole.split(/\r\n|\n|\r/);
    rest = lines.pop() + rest.slice(whole.length);
    lines.forEach(field);
  };
}

// chunks yields the chunks of a body. Not every browser can iterate over a body.
async function* chunks(body) {
  const reader = body.getReader();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    yield value;
  }
}
