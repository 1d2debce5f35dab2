/** The kinds of steps to expect of a system: those of the faults that it allows, of each message and of each timer. */
import type { Vocabulary } from "../../../../core/Protocol.js"
import { nameOf } from "../../../model/Event.js"
import type { Moves } from "./Moves.js"

/** Returns the kinds, in terms of `Event.kindOf`, for the messages and timers that were found so far. */
export const expectedKinds = <P extends Vocabulary, H>({ envelopes, model, nodes }: Moves<P, H>): Iterable<string> => {
  const { clients, faults, time } = model
  if (time.kind === "synchronous") return ["round"]
  const timers = nodes.flatMap(({ locals }) =>
    locals.values.flatMap(({ endOfBatch = [], timers }) => [...timers, ...endOfBatch])
  )
  return new Set([
    ...clients.length > 0 ? ["request"] : [],
    ...envelopes.values.map(({ message }) => `deliver ${nameOf(message)}`),
    ...timers.map((timer) => `timer ${nameOf(timer)}`),
    ...faults.crashes > 0 ? ["crash"] : [],
    ...faults.restarts > 0 ? ["restart"] : [],
    ...faults.partitions > 0 ? ["partition"] : [],
    ...faults.heals > 0 ? ["heal"] : []
  ])
}
