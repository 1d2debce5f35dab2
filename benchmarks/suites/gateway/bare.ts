/** A broadcast with `ws`. Each request sends the frame of a gateway to all sockets, and stores nothing. */
import { createServer } from "node:http"
import { WebSocketServer } from "ws"
import { report } from "./process.js"

let count = 0

const server = createServer((_, response) => {
  const values = [{ _tag: "Events", after: count, events: [String(++count)] }]
  const frame = JSON.stringify({ _tag: "Chunk", requestId: "0", values })
  for (const socket of clients) socket.send(frame)
  response.end(String(count))
})

const { clients } = new WebSocketServer({ server })

server.listen(Number(process.argv[2]), "127.0.0.1", () => report(() => 0))
