/** A server of Node.js that closes waits for its open responses, and has no event that tells them. */
import * as Effect from "effect/Effect"
import type { Server } from "node:net"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"

const watches = new WeakMap<Server, { streams: number; readonly stopped: Microtask.Latch }>()

/** Returns the server that has accepted a connection. On Bun, an HTTP server is no instance of `net.Server`. */
export const serverOf = (socket: unknown): Server | undefined => {
  const server: Server | undefined = Reflect.get(Object(socket), "server")
  return typeof server?.listening === "boolean" ? server : undefined
}

/** Waits until the server of a connection no longer listens. One fiber looks for all its streams, while it has any. */
export const serverStop = (socket: unknown): Effect.Effect<void> => {
  const server = serverOf(socket)
  if (server === undefined) return Effect.never
  // it has just stopped, or gets its connections from another server, and then counts none of them
  if (!server.listening) {
    if (server.getConnections === undefined) return Effect.void // Bun 1.3
    return Microtask.callback<void>((resume) =>
      void server.getConnections((_, count) => resume(count > 0 ? Effect.void : Effect.never))
    )
  }
  return Effect.acquireUseRelease(
    join(server),
    ({ stopped }) => stopped.await,
    (watch) => Effect.sync(() => watch.streams--)
  )
}

const join = (server: Server) =>
  Effect.suspend(() => {
    const watch = watches.get(server) ?? { streams: 0, stopped: new Microtask.Latch() }
    watch.streams++
    if (watches.has(server)) return Effect.succeed(watch)
    watches.set(server, watch)
    const look = Effect.gen(function*() {
      while (server.listening && watch.streams > 0) yield* Durations.sleep(500)
      watches.delete(server)
      watch.stopped.openUnsafe()
    })
    return Effect.as(Microtask.forkDetach(Effect.interruptible(look)), watch)
  })
