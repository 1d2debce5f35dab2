/** A server of Node.js that closes waits for its open responses, and has no event that tells them. */
import * as Effect from "effect/Effect"
import { Server } from "node:net"
import { clearInterval, setInterval } from "node:timers"

const stops = new WeakMap<Server, Effect.Effect<void>>()

/** Waits until the server of a connection no longer listens. All its streams share one timer. */
export const serverStop = (socket: unknown): Effect.Effect<void> => {
  const server: unknown = Reflect.get(Object(socket), "server")
  if (!(server instanceof Server)) return Effect.never
  // one that has never listened gets its connections from another
  if (!server.listening) return stops.get(server) ?? Effect.never
  if (!stops.has(server) || stops.get(server) === Effect.void) {
    const stopped = Effect.unsafeMakeLatch()
    const timer = setInterval(() => {
      if (server.listening) return
      clearInterval(timer)
      stops.set(server, Effect.void)
      stopped.unsafeOpen()
    }, 500).unref()
    stops.set(server, stopped.await)
  }
  return stops.get(server)!
}
