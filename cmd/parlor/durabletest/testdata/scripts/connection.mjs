// Makes fetch use the kind of connection in TEST_CONNECTION. By itself, it never speaks HTTP/2.
import { subscribe } from "node:diagnostics_channel"
import { Agent, setGlobalDispatcher } from "undici"

const http2 = process.env.TEST_CONNECTION === "http2"
if (http2) setGlobalDispatcher(new Agent({ allowH2: true }))

subscribe("undici:client:connected", ({ socket }) => {
  if (socket.encrypted && http2 !== (socket.alpnProtocol === "h2")) {
    throw new Error(`The connection speaks ${socket.alpnProtocol}, and the test is for ${process.env.TEST_CONNECTION}.`)
  }
})
