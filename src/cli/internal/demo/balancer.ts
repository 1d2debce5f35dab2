/** One address for several processes. It stays with one of them until that one refuses a connection. */
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"
import { pipeline } from "node:stream"
import * as Microtask from "../../../fibers/Microtask.js"

const host = "127.0.0.1"

export const balance = (ports: ReadonlyArray<number>) =>
  Effect.gen(function*() {
    const clients = new Set<Socket>()
    let chosen = 0
    const forward = (client: Socket, attempts: number): void => {
      if (attempts === 0 || client.destroyed) return void client.destroy()
      const tried = chosen
      const tryNext = () => {
        if (chosen === tried) chosen = (tried + 1) % ports.length
        forward(client, attempts - 1)
      }
      const target = connect({ host, port: ports[tried]!, noDelay: true }).once("error", tryNext)
      target.once("connect", () => {
        target.off("error", tryNext)
        if (client.destroyed) target.destroy()
        else pipeline(client, target, client, constVoid)
      })
    }
    const server = createServer({ noDelay: true }, (client) => {
      clients.add(client.on("error", constVoid).on("close", () => clients.delete(client)))
      forward(client, ports.length)
    })
    yield* Effect.acquireRelease(
      Microtask.callback<void>((resume) => {
        server.on("error", (error) => resume(Effect.die(error))).listen(0, host, () => resume(Effect.void))
      }),
      () =>
        Effect.sync(() => {
          server.close()
          for (const client of clients) client.destroy()
        })
    )
    // a listening TCP server has a port
    return { url: `http://${host}:${(server.address() as AddressInfo).port}`, chosen: () => chosen }
  })
