/**
 * Spares the first run of an execution its `Begin`. That step gives each attempt of a job a number of its own. The first one can
 * have the number of the job instead, because only the host that has made the start knows this offer, and hands it out once.
 */
import { entryOf, type State } from "./data.js"
import type { Begun } from "./declaration.js"

/** The payloads, by the states that their starts have left. So any further step withdraws the offer, and so does a sleep. */
const payloads = new WeakMap<State, string>()

/** Call it with the last state of a step that has started a job, and whose history is only the payload. */
export const offerFirstRun = (state: State, payload: string): void => void payloads.set(state, payload)

/** Returns what `Begin` would answer to this job, or undefined if the job must ask. */
export const takeFirstRun = (state: State | undefined, job: number): Begun | undefined => {
  const value = state?.job === job ? payloads.get(state) : undefined
  if (state === undefined || value === undefined) return undefined
  payloads.delete(state)
  const { event, incarnation, key, length, run, startedAt, trace } = state
  const page = { entries: [entryOf("payload", { value })], length, event }
  return { run, incarnation, wasLost: false, hasWaited: false, page, key, trace, startedAt }
}
