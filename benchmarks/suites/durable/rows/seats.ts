/** The client of a show, for all implementations. The first price of a seat is its number, so a wrong row shows. */
import type { Started } from "../../../harness/Suite.js"
import { open, requestOf } from "../../replicated/httpClient.js"
import { counting, untilServing } from "../workload.js"

export const buyer = "ada.lovelace@example.com"
export const inFlight = 64
export const pageRows = 1_000

/** `fill` adds seats up to `number`, and returns their count. `raise` returns the new price of a seat. */
export type Call = (verb: "fill" | "raise", number: number) => Promise<number>

/** Fills the show, and returns a round that raises the prices of random seats. */
export const raising = async (call: Call, rows: number) => {
  for (let from = 0; from < rows; from += pageRows) {
    const to = Math.min(rows, from + pageRows)
    const size = await call("fill", to)
    if (size !== to) throw new Error(`the show has ${size} seats of ${to}`)
  }
  return counting(async (id) => await call("raise", Number(id)) - Number(id), { ids: rows, inFlight, isRandom: true })
}

export const overHttp = async (port: number, rows: number, stop: () => Promise<void>): Promise<Started> => {
  const { ask, close } = open([port], inFlight)
  const call: Call = (verb, number) =>
    new Promise((resolve, reject) =>
      ask(requestOf("POST", `/${verb}/${number}`), (error, body) => error ? reject(error) : resolve(Number(body)))
    )
  await untilServing(() => call("fill", 0))
  return {
    run: await raising(call, rows),
    stop: () => {
      close()
      return stop()
    }
  }
}
