/** Raises counters over HTTP, with a new key for each request. */
import type { Started } from "../../harness/Suite.js"
import { counting, randomBelow, type Shape, untilServing } from "../durable/workload.js"
import { open } from "../replicated/httpClient.js"

export type Path = (id: string, key: string) => string

const draw = randomBelow(2 ** 31)

/** A key is as long as a UUID, and has no order either. */
const newKey = (): string => `${draw()}-`.padEnd(36, "0")

/** Each id has its own user. */
export const caller = (port: number, connections: number, pathOf: Path) => {
  const { ask, close } = open([port], connections)
  const add = (id: string, key: string = newKey()) =>
    new Promise<number>((resolve, reject) =>
      ask(
        `POST ${pathOf(id, key)} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer caller-${id}\r\n` +
          `Idempotency-Key: ${key}\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}`,
        (error, body) => error === undefined ? resolve(Number(body)) : reject(error)
      )
    )
  return { add, close }
}

/** Each round also repeats one key, to show that the server honours it. */
export const keyed = async (
  { port, stop }: { readonly port: number; readonly stop: () => Promise<void> },
  shape: Shape,
  pathOf: Path
): Promise<Started> => {
  const { add, close } = caller(port, shape.inFlight, pathOf)
  await untilServing(add)
  const raise = counting(add, shape)
  return {
    run: async (n) => {
      const key = newKey()
      const first = await add("probe", key)
      const round = await raise(n)
      if (await add("probe", key) !== first) throw new Error("the server has executed a key twice")
      return round
    },
    stop: () => {
      close()
      return stop()
    }
  }
}
