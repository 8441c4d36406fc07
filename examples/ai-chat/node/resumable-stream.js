import { read, send, streams, write } from "./streams.js";

// createResumableStreamContext has the functions of the npm package resumable-stream. The streams are
// in Parlor, and not in Redis.
export function createResumableStreamContext({ waitUntil }) {
  const address = (id) => `${streams}/resumable/${encodeURIComponent(id)}`;
  // It returns null if there is no such stream, "DONE" if it is complete, and otherwise true.
  async function hasExistingStream(id) {
    const { ok, headers } = await send(address(id), { method: "HEAD" });
    return ok ? (headers.has("Stream-Closed") ? "DONE" : true) : null;
  }
  return {
    hasExistingStream,
    async createNewResumableStream(id, makeStream) {
      const url = address(id);
      await send(url, { method: "DELETE" }); // the beginning of an earlier answer must not stay before this one
      await send(url, { method: "PUT", headers: { "Content-Type": "text/plain", "Stream-TTL": 24 * 60 * 60 } });
      const written = write(url, makeStream());
      waitUntil?.(written);
      written.catch(() => {}); // the reader gets the error, if it is still there
      return ReadableStream.from(follow(url, 0, written));
    },
    // It returns undefined if there is no such stream, and null if the stream is complete.
    async resumeExistingStream(id, skipCharacters = 0) {
      const found = await hasExistingStream(id);
      if (found === null) return undefined;
      return found === "DONE" ? null : ReadableStream.from(follow(address(id), skipCharacters));
    },
  };
}

async function* follow(url, skip, written) {
  for await (const text of read(url, true)) {
    yield text.slice(skip);
    skip = Math.max(0, skip - text.length);
  }
  await written;
}
