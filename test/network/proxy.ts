/**
 * A link between two listeners of this machine that a test can cut. Connections then stay open, and carry no more
 * bytes.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Net from "node:net"
import { at } from "./support.js"

export interface Proxy {
  readonly port: number
  /**
   * Swallows the bytes of all open connections, and of those that are opened before `heal`. Healing does not bring
   * these connections back.
   */
  readonly cut: () => void
  /** Connections that are opened from now on work. */
  readonly heal: () => void
  /** Connections that were opened while the link was cut. */
  readonly swallowed: () => number
}

export const proxyTo = (target: number): Effect.Effect<Proxy, never, Scope.Scope> =>
  Effect.gen(function*() {
    const sockets = new Set<Net.Socket>()
    const passing = new Set<() => void>()
    let isCut = false
    let swallowed = 0
    const server = Net.createServer((inner) => {
      const keep = (socket: Net.Socket) => {
        sockets.add(socket)
        socket.on("error", () => {})
        socket.on("close", () => sockets.delete(socket))
      }
      keep(inner)
      if (isCut) {
        swallowed++
        inner.resume()
        return
      }
      const outer = Net.connect(at(target))
      keep(outer)
      let isDead = false
      passing.add(() => {
        isDead = true
      })
      for (const [from, to] of [[inner, outer], [outer, inner]] as const) {
        from.on("data", (chunk) => isDead || to.write(chunk))
        from.on("close", () => isDead || to.destroy())
      }
    })
    yield* Effect.acquireRelease(
      Effect.callback<void>((resume) => {
        server.listen(0, "127.0.0.1", () => resume(Effect.void))
      }),
      () =>
        Effect.sync(() => {
          for (const socket of sockets) socket.destroy()
          server.close()
        })
    )
    return {
      port: (server.address() as Net.AddressInfo).port,
      cut: () => {
        isCut = true
        for (const kill of passing) kill()
        passing.clear()
      },
      heal: () => {
        isCut = false
      },
      swallowed: () => swallowed
    }
  })
