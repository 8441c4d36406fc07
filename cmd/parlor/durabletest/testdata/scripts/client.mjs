// Uses the protocol's TypeScript client, and does the same as .ci/goclient.
import "./connection.mjs"
import { setTimeout } from "node:timers/promises"
import { DurableStream, IdempotentProducer, stream } from "@durable-streams/client"

const url = process.argv[2]
const handle = await DurableStream.create({ url, contentType: "application/json" })
const follow = async (live) => {
  const all = []
  for await (const n of (await stream({ url, offset: "-1", live })).jsonStream()) all.push(n)
  return all
}
const readers = [follow("long-poll"), follow("sse")]
const fail = (err) => {
  console.error(err)
  process.exit(1)
}
// The producer leaves it to programs to send a request again when the server could not handle it in time.
const fetchWithRetry = async (...request) => {
  for (;;) {
    const response = await fetch(...request)
    if (response.status < 500) return response
    await setTimeout(100)
  }
}
const producer = new IdempotentProducer(handle, "p", { onError: fail, fetch: fetchWithRetry })
let ended = false
process.stdin.on("end", () => (ended = true)).resume()
const appended = []
while (!ended) {
  // Several requests are under way at the same time, but not any number.
  for (let i = 0; i < 10; i++) {
    producer.append(String(appended.length))
    appended.push(appended.length)
    await setTimeout(10)
  }
  await producer.flush()
}
await producer.close()
console.log(JSON.stringify([appended, ...(await Promise.all(readers))]))
