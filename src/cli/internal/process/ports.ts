/** Free ports on loopback, for processes that must know each other's addresses before they start. */
import * as Effect from "effect/Effect"
import * as Net from "node:net"
import process from "node:process"

/**
 * By default, systems take the ports of outgoing connections and of `listen(0)` from 32,768 or above. One of those could
 * be gone before its process has started, or while it restarts.
 */
const [lowest, range] = [20_000, 12_000]

/** Commands that run at the same time begin at different ports. */
let next = process.pid * 1_009

/** Returns different ports that were free when they were requested. */
export const freePorts = (count: number): Effect.Effect<ReadonlyArray<number>> =>
  Effect.forEach(Array.from({ length: count }), () => Effect.orDie(Effect.retry(tryNext, { times: range })))

const tryNext = Effect.async<number, Error>((resume) => {
  const [port, server] = [lowest + next++ % range, Net.createServer()]
  server.on("error", (error) => resume(Effect.fail(error)))
  server.listen(port, "127.0.0.1", () => server.close(() => resume(Effect.succeed(port))))
})
