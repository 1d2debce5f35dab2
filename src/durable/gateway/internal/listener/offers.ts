/** Node.js gives the listener of `upgrade` each request that offers another protocol, as `curl --http2` and Java's client do. */
import type { EventEmitter } from "node:events"
import type { IncomingMessage } from "node:http"
import type { Duplex } from "node:stream"

/** Lets the server read the request again without the offer. The connection then closes, or it would collect listeners. */
export const declineOffer = ({ httpVersion, method, rawHeaders, url }: IncomingMessage, socket: Duplex): void => {
  const fields = rawHeaders.flatMap((name, i) =>
    i % 2 === 1 || /^(connection|upgrade)$/i.test(name) ? [] : `${name}: ${rawHeaders[i + 1]}\r\n`
  )
  socket.unshift(`${method} ${url} HTTP/${httpVersion}\r\n${fields.join("")}Connection: close\r\n\r\n`, "latin1")
  const server: EventEmitter = Reflect.get(socket, "server")
  server.emit("encrypted" in socket ? "secureConnection" : "connection", socket)
}
