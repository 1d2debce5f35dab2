/** Asks for answers, and watches each on a socket of its own. */
import { quantile } from "../../../../src/lab/benchmark/internal/statistics.js"
import type { Round, Started } from "../../../harness/Suite.js"
import { pause } from "../../durable/workload.js"
import { open, requestOf } from "../../replicated/httpClient.js"
import { ackLengthOfClient, Audience } from "../Audience.js"
import { startServer } from "../process.js"
import { gapMillis, now } from "./pace.js"

/** The time for the start of the jobs before the first token, and for their end after the last one. */
const marginMillis = 300

/**
 * A round has `n` tokens in all answers together, and its value is the server's CPU time for one of them. The delay of a
 * token counts from the time at which the model was to make it.
 */
export const streaming = async (kind: "stream" | "calls", answers: number): Promise<Started> => {
  const server = await startServer(kind)
  const { ask, close } = open([server.port], answers)
  const audience = new Audience(server.port, ackLengthOfClient)
  const ids = Array.from({ length: answers }, (_, id) => id)
  let round = { first: 1, at: 0, delays: new Array<number>() }
  // the answers do not make their tokens at the same moments
  const startOf = (id: number): number => round.at + id * gapMillis / answers
  const watch = (id: number) =>
    audience.subscribe(`user-${id}`, "Answer", String(id), (number) => {
      round.delays.push(now() - startOf(id) - (number - round.first) * gapMillis)
    })
  const begin = (id: number, tokens: number) => {
    const body = JSON.stringify({ first: round.first, tokens, at: startOf(id) })
    const headers = `Authorization: Bearer user-${id}\r\nContent-Type: application/json\r\n`
    return new Promise<void>((resolve, reject) =>
      ask(
        requestOf("POST", `/actors/Answer/${id}/Ask`, body, headers),
        (error) => error === undefined ? resolve() : reject(error)
      )
    )
  }
  await Promise.all(ids.map(watch))
  const run = async (n: number): Promise<Round> => {
    if (n % answers !== 0) throw new RangeError(`the operations must be a multiple of ${answers}`)
    const before = { events: audience.events, ...await server.costs() }
    round = { first: before.events / answers + 1, at: now() + marginMillis, delays: [] }
    await Promise.all(ids.map((id) => begin(id, n / answers)))
    await audience.until(before.events + n)
    const millis = now() - round.at
    await pause(marginMillis)
    const cpuMicros = (await server.costs()).cpuMicros - before.cpuMicros
    const figures = {
      "% of a core": cpuMicros / millis / 10,
      "tokens a second": 1_000 * n / millis,
      "ms of delay at the median": quantile(round.delays, 0.5),
      "at the 99th percentile": quantile(round.delays, 0.99)
    }
    return { operations: n, checksum: String(audience.events - before.events), value: cpuMicros / n, figures }
  }
  const stop = () => {
    close()
    audience.close()
    return server.stop()
  }
  return { run, stop }
}
