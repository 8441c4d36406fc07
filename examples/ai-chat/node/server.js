import { createHash } from "node:crypto";
import { serve } from "@hono/node-server";
import { serveStatic } from "@hono/node-server/serve-static";
import { convertToModelMessages, generateId, readUIMessageStream, streamText } from "ai";
import { Hono } from "hono";
import { counter } from "./model.js";
import { append, close, open, read, write } from "./streams.js";

const json = "application/json";
const app = new Hono();

// A chat is a stream with its messages, and with { run, after } for each answer that begins. A run has a
// stream of its own for its tokens.
app.post("/api/chat", async (c) => {
  const { id, messages, trigger } = await c.req.json();
  const last = messages.at(-1); // a question, or an answer with the result of a tool
  // A request that is repeated gets the same run, and Regenerate a new one.
  const run = trigger === "regenerate-message" ? generateId() : createHash("sha256").update(JSON.stringify(last)).digest("hex");
  const [prompt, chat, answer] = [await convertToModelMessages(messages), await streamOf(id), await streamOf(id, run)];
  const { status } = await append(chat, JSON.stringify([last, { run, after: last.id }]), run, 0, json);
  if (status === 200) generate(prompt, messages, answer, chat).catch(console.error); // otherwise the page has asked twice
  return c.json({ streamUrl: answer });
});

async function generate(prompt, messages, answer, chat) {
  const stop = new AbortController();
  const result = streamText({
    model: counter, // your model goes here, for instance openai("gpt-5")
    messages: prompt,
    abortSignal: stop.signal,
  });
  const tokens = result.toUIMessageStream({ originalMessages: messages, generateMessageId: generateId });
  const failed = await write(answer, tokens.pipeThrough(toJSON()), json).catch((error) => (console.error(error), true));
  stop.abort(); // if somebody has closed the stream, the model is still at work
  const chunks = await all(answer);
  const has = (wanted) => chunks.some(({ type }) => type === wanted);
  const end = failed || has("error") ? "failed" : has("finish") ? "done" : "stopped";
  let message = messages.at(-1).role === "assistant" ? messages.at(-1) : undefined; // the answer goes on after a tool
  for await (message of readUIMessageStream({ message, stream: ReadableStream.from(chunks) }));
  if (message) await append(chat, JSON.stringify([{ ...message, metadata: { end } }]), generateId(), 0, json);
}

const toJSON = () => new TransformStream({ transform: (chunk, out) => out.enqueue(JSON.stringify(chunk)) });

// The page follows the chat here.
app.get("/api/chat/:id", async (c) => c.redirect(`${await streamOf(c.req.param("id"))}?offset=-1&live=sse`));

// useChat asks here for the answer to continue with.
app.get("/api/chat/:id/stream", async (c) => {
  const answer = await newest(c.req.param("id"));
  return answer ? c.json({ streamUrl: answer }) : c.body(null, 204);
});

app.delete("/api/chat/:id/stream", async (c) => {
  const answer = await newest(c.req.param("id"));
  if (answer) await close(answer);
  return c.body(null, 204);
});

const streamOf = (...path) => open(["chats", ...path].map(encodeURIComponent).join("/"), json);

async function newest(id) {
  const begun = (await all(await streamOf(id))).findLast(({ run }) => run);
  return begun && streamOf(id, begun.run);
}

async function all(url) {
  const items = [];
  for await (const text of read(url)) items.push(...JSON.parse(text));
  return items;
}

app.use(serveStatic({ root: "dist" }));
const port = Number(process.env.PORT ?? 8096);
serve({ fetch: app.fetch, hostname: "localhost", port }, ({ port }) => console.log(`Open http://localhost:${port}/`));
