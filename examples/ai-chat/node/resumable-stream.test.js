import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { createResumableStreamContext } from "./resumable-stream.js";

async function* count() {
  for (let i = 1; i <= 50; i++) {
    yield `${i} `;
    await sleep(20);
  }
}

async function textOf(stream) {
  let text = "";
  for await (const part of stream) text += part;
  return text;
}

const { createNewResumableStream, hasExistingStream, resumeExistingStream } = createResumableStreamContext({ waitUntil: null });
assert.equal(await resumeExistingStream("numbers"), undefined);
const first = (await createNewResumableStream("numbers", () => ReadableStream.from(count()))).getReader();
const { value } = await first.read();
await first.cancel(); // the browser is gone
const [all, rest] = await Promise.all([
  resumeExistingStream("numbers").then(textOf),
  resumeExistingStream("numbers", value.length).then(textOf),
]);
assert.equal(all, Array.from({ length: 50 }, (_, i) => `${i + 1} `).join(""));
assert.equal(value + rest, all);
assert.equal(await resumeExistingStream("numbers"), null);
assert.deepEqual([await hasExistingStream("numbers"), await hasExistingStream("none")], ["DONE", null]);

// A second answer with the same id replaces the first one, also while that is being written.
const replaced = await createNewResumableStream("twice", () => ReadableStream.from(count()));
await replaced.getReader().read();
assert.equal(await textOf(await createNewResumableStream("twice", () => ReadableStream.from(count()))), all);

// A model that fails ends the answer with an error.
async function* fail() {
  yield "1 ";
  throw new Error("no model");
}
await assert.rejects(textOf(await createNewResumableStream("failed", () => ReadableStream.from(fail()))), /no model/);
