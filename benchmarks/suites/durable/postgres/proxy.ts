/** A proxy on loopback that counts the round trips to PostgreSQL. The server ends each one with `ReadyForQuery`. */
import { Buffer } from "node:buffer"
import { once } from "node:events"
import * as Net from "node:net"

const readyForQuery = "Z".charCodeAt(0)

export const countingProxy = async (target: number) => {
  let count = 0
  const proxy = Net.createServer({ noDelay: true }, (near) => {
    const far = Net.connect({ port: target, host: "127.0.0.1", noDelay: true })
    let rest = Buffer.alloc(0)
    far.on("data", (data: Buffer) => {
      // a first answer of one byte declines TLS, and is no message
      if (far.bytesRead > 1) rest = Buffer.concat([rest, data])
      while (rest.length >= 5 && rest.length > rest.readInt32BE(1)) {
        if (rest[0] === readyForQuery) count++
        rest = rest.subarray(1 + rest.readInt32BE(1))
      }
    })
    for (const [from, to] of [[near, far], [far, near]] as const) {
      from.on("error", () => {}).on("close", () => to.destroy()).pipe(to)
    }
  })
  await once(proxy.listen(0, "127.0.0.1"), "listening")
  return { port: (proxy.address() as Net.AddressInfo).port, count: () => count, close: () => void proxy.close() }
}
