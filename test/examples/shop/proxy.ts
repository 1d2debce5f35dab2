import { Effect } from "effect"
import { once } from "node:events"
import { createServer, request } from "node:http"
import { pipeline } from "node:stream/promises"

/** Passes at most 40 kB a second. */
async function* throttled(chunks) {
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += 1_000) {
      yield await Effect.runPromise(Effect.as(Effect.sleep(25), chunk.subarray(at, at + 1_000)))
    }
  }
}

/** A proxy that forbids upgrades and throttles the API. It cuts all connections instead of the next `answersToCut` answers. */
export const badProxy = async (target: string) => {
  const server = createServer((incoming, outgoing) => {
    const { headers, method, url } = incoming
    const pass = (from, to) =>
      pipeline([from, ...url.startsWith("/api/") ? [throttled] : [], to]).catch(() => outgoing.destroy())
    const onward = request(target, { path: url, method, headers, agent: false }, (answer) => {
      if (proxy.answersToCut > 0 && "idempotency-key" in headers) {
        proxy.answersToCut--
        server.closeAllConnections()
      } else void pass(answer, outgoing.writeHead(answer.statusCode, answer.headers))
    })
    outgoing.on("close", () => onward.destroy())
    void pass(incoming, onward.on("error", () => outgoing.destroy()))
  })
  server.on("upgrade", (_, socket) => {
    proxy.upgrades++
    socket.on("error", () => {}).end("HTTP/1.1 403 Forbidden\r\nconnection: close\r\n\r\n")
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  const url = `http://127.0.0.1:${server.address().port}/`
  const proxy = { url, upgrades: 0, answersToCut: 0, close: () => server.close().closeAllConnections() }
  return proxy
}
