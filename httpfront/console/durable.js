// Durable streams. For this page they are one more kind beside those of the rooms.

import { access } from "./access.js";
import { exact } from "./server.js";

export const durableKind = "durable.stream";

export const isDurable = ({ kind }) => kind === durableKind;

export const isJSON = (type) => /^application\/json\b/i.test(type);

// pathOf returns the path of a durable stream, without quotes, since people copy it to a shell. A
// browser would resolve dots between slashes, so then the slashes are escaped, too.
export function pathOf({ room }) {
  const path = encodeURIComponent(room).replaceAll("'", "%27");
  return `v1/stream/${path.includes("..") ? path : path.replaceAll("%2F", "/")}`;
}

const longest = 64 << 20; // bytes that the page reads of a stream when it opens it

// bytesBefore returns how many bytes of the stream are before an offset.
export const bytesBefore = (offset) => Number(offset.split("_")[1]);

// Reader reads one durable stream.
export class Reader {
  type = ""; // content type; empty as long as it is not known
  closed = false;
  #place;
  #old = true; // what comes was appended before the page asked for it
  #skipped = false; // the stream was too long to be read, and the page has not said so yet
  #decoder = new TextDecoder();

  constructor(place) {
    this.#place = place;
  }

  // request opens an event stream after the last offset. The first request asks what the stream is. Of
  // a long one, the page shows only what is new.
  async request(signal, last) {
    const options = { headers: access.headers, cache: "no-store", signal };
    if (!this.type) {
      const response = await fetch(`${pathOf(this.#place)}?offset=now`, options);
      if (!response.ok) return response;
      this.type = response.headers.get("Content-Type");
      const end = response.headers.get("Stream-Next-Offset");
      this.#skipped = bytesBefore(end) > longest;
      last = this.#skipped ? end : "-1";
    }
    return fetch(`${pathOf(this.#place)}?offset=${last}&live=sse`, options);
  }

  // events returns what the page shows for an event of the stream.
  events({ event: name, id, data }) {
    const text = data.join("\n");
    if (name === "control") {
      const { upToDate, streamClosed } = JSON.parse(text);
      this.#old &&= !upToDate;
      this.closed = streamClosed === true;
      const notes = this.#skipped ? [{ kind: "skipped", data: "This stream is too long for this page, which shows only what is appended now. parlor stream read prints all of it." }] : [];
      this.#skipped = false;
      return [...notes, { kind: "quiet", name, id, data: text }];
    }
    const old = this.#old;
    if (isJSON(this.type)) return exact(text).map((value) => ({ kind: "data", name, id, old, data: JSON.stringify(value) }));
    return [{ kind: "text", name, id, old, data: /^text\//i.test(this.type) ? text : this.#decode(text) }];
  }

  #decode(base64) {
    return this.#decoder.decode(Uint8Array.from(atob(base64), (c) => c.charCodeAt(0)), { stream: true });
  }
}
