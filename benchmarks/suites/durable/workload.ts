/** The client of all implementations. It raises counters by HTTP requests on connections that stay open. */
import http from "node:http"
import type { Started } from "../../harness/Suite.js"

export interface Shape {
  readonly ids: number
  readonly inFlight: number
}

export const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 200))

/** The checksum is the sum by which the counters have risen, according to their answers. */
export const measured = async (
  port: number,
  { ids, inFlight }: Shape,
  stop: () => Promise<void>
): Promise<Started> => {
  const agent = new http.Agent({ keepAlive: true, maxSockets: inFlight })
  const add = (id: string) =>
    new Promise<number>((resolve, reject) => {
      http.request({ host: "127.0.0.1", port, agent, method: "POST", path: `/counter/${id}/add` }, (response) => {
        let text = ""
        response.on("data", (data) => text += data)
        response.on("end", () => response.statusCode === 200 ? resolve(Number(text)) : reject(new Error(text)))
      }).on("error", reject).end()
    })
  while (await add("probe").then(() => false, () => true)) await pause()
  const counts = Array.from({ length: ids }, () => 0)
  const sum = () => counts.reduce((a, b) => a + b, 0)
  return {
    run: async (n) => {
      const before = sum()
      let sent = 0
      const caller = async () => {
        while (sent < n) {
          const id = sent++ % ids
          const count = await add(String(id))
          counts[id] = Math.max(counts[id]!, count)
        }
      }
      await Promise.all(Array.from({ length: inFlight }, caller))
      return { operations: n, checksum: String(sum() - before) }
    },
    stop: () => {
      agent.destroy()
      return stop()
    }
  }
}
