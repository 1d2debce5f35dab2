/** Free ports on loopback. Another process may take one before it is used, so callers must be ready to try again. */
import * as Effect from "effect/Effect"
import * as Net from "node:net"

/** Returns different ports that were free when they were requested. */
export const freePorts = (count: number): Effect.Effect<ReadonlyArray<number>> =>
  Effect.scoped(
    Effect.forEach(
      Array.from({ length: count }),
      () =>
        Effect.acquireRelease(
          listen,
          (server) => Effect.async<void>((resume) => void server.close(() => resume(Effect.void)))
        )
    ).pipe(
      // all servers are open at the same time, so no port is repeated
      // a listening TCP server has a port
      Effect.map((servers) => servers.map((server) => (server.address() as Net.AddressInfo).port))
    )
  )

const listen: Effect.Effect<Net.Server> = Effect.async((resume) => {
  const server = Net.createServer()
  server.on("error", (error) => resume(Effect.die(error)))
  server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
})
