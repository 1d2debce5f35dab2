/** The client of all implementations. It raises counters, and checks their answers. */
import http from "node:http"
import type { Round, Started } from "../../harness/Suite.js"

export interface Shape {
  readonly ids: number
  readonly inFlight: number
  /** The value of each counter before the first round. Defaults to 0. */
  readonly initial?: number
  /** The distance between the ids of two requests. Defaults to 1. */
  readonly stride?: number
  /** Whether each request has a random id instead. */
  readonly isRandom?: boolean
}

export const pause = (millis = 200): Promise<void> => new Promise((resolve) => setTimeout(resolve, millis))

/** Returns the generator of Park and Miller. Each implementation gets the same numbers. */
export const randomBelow = (bound: number): () => number => {
  let state = 1
  return () => (state = state * 48_271 % 2_147_483_647) % bound
}

/** The checksum of a round is the sum by which the counters have risen, according to their answers. */
export const counting = (add: (id: string) => Promise<number>, shape: Shape) => {
  const { ids, inFlight, initial = 0, isRandom = false, stride = 1 } = shape
  const idOf = isRandom ? randomBelow(ids) : (i: number) => i * stride % ids
  const counts = new Int32Array(ids).fill(initial)
  let sent = 0
  return async (n: number): Promise<Round> => {
    const end = sent + n
    let sum = 0
    const caller = async () => {
      while (sent < end) {
        const id = idOf(sent++)
        const rise = Math.max(0, await add(String(id)) - counts[id]!)
        counts[id]! += rise
        sum += rise
      }
    }
    await Promise.all(Array.from({ length: inFlight }, caller))
    return { operations: n, checksum: String(sum) }
  }
}

/** Raises a counter by an HTTP request. */
export const post = (agent: http.Agent, port: number) => (id: string): Promise<number> =>
  new Promise((resolve, reject) => {
    http.request({ host: "127.0.0.1", port, agent, method: "POST", path: `/counter/${id}/add` }, (response) => {
      let text = ""
      response.on("data", (data) => text += data)
      response.on("end", () => response.statusCode === 200 ? resolve(Number(text)) : reject(new Error(text)))
    }).on("error", reject).end()
  })

export const untilServing = async (add: (id: string) => Promise<number>): Promise<void> => {
  while (await add("probe").then(() => false, () => true)) await pause()
}

/** The connections stay open. */
export const measured = async (port: number, shape: Shape, stop: () => Promise<void>): Promise<Started> => {
  const agent = new http.Agent({ keepAlive: true, maxSockets: shape.inFlight })
  const add = post(agent, port)
  await untilServing(add)
  return {
    run: counting(add, shape),
    stop: () => {
      agent.destroy()
      return stop()
    }
  }
}
