/** A keeper hands out the permits of one workflow, first come first served. The limit is always that of its present host. */
import * as Effect from "effect/Effect"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { Execution } from "../execution/declaration.js"
import type { Step } from "../execution/Step.js"
import { type Acquire, type Claim, Grant, keeperOf, Release, Review } from "./messages.js"

/** Maximum number of executions that one step sends to. */
const batchSize = 16

const reviewMillis = 60_000

const keyOf = ({ claim, execution }: Claim): string => hashed(`${claim} ${execution}`)

const roomOf = ({ circumstances: { settings }, self, state }: Step): Effect.Effect<number> =>
  Effect.map(self.collections.holders.size, (held) => (settings.concurrency.get(state.workflow) ?? Infinity) - held)

const grant = ({ self }: Step, { claim, execution }: Claim): void => {
  self.collections.holders.set(keyOf({ claim, execution }), { claim, execution })
  self.send(Execution, execution, new Grant({ claim }))
}

const planReview = ({ circumstances: { mode }, self }: Step, millis: number, after = ""): void => {
  if (mode.lifetime(millis) < Infinity) self.remind("review", { after: millis }, new Review({ after }))
}

/** Gives the free permits to the backlog. Returns how many it has given. */
const admit = Effect.fnUntraced(function*(step: Step) {
  const { self, self: { collections: { backlog } } } = step
  const waiting = yield* backlog.size
  const due = Math.min(waiting, yield* roomOf(step))
  if (due <= 0) return 0
  const rows = yield* backlog.range({ limit: Math.min(due, batchSize) })
  for (const [ticket, claim] of rows) {
    backlog.remove(ticket)
    grant(step, claim)
  }
  if (rows.length === waiting) self.cancel("review")
  else if (rows.length < due) planReview(step, 0)
  return rows.length
})

export const acquire = Effect.fnUntraced(function*(step: Step, { claim, execution }: Acquire) {
  const { self: { collections: { backlog } }, state: { tickets = 0 } } = step
  if ((yield* backlog.size) === 0) {
    if ((yield* roomOf(step)) > 0) return grant(step, { claim, execution })
    planReview(step, reviewMillis)
  }
  backlog.set(tickets, { claim, execution })
  step.set({ tickets: tickets + 1 })
  yield* admit(step)
})

export const release = (step: Step, message: Release): Effect.Effect<void> => {
  step.self.collections.holders.remove(keyOf(message))
  return Effect.asVoid(admit(step))
}

/**
 * Applies a limit that a release has raised or removed. It also repeats some grants, which brings back the permit of an execution
 * that has gone without returning it, as a purged one has.
 */
export const review = Effect.fnUntraced(function*(step: Step, { after }: Review) {
  const { self } = step
  planReview(step, reviewMillis, after)
  if ((yield* admit(step)) > 0) return
  const rows = yield* self.collections.holders.range({ after, limit: batchSize })
  for (const [, { claim, execution }] of rows) self.send(Execution, execution, new Grant({ claim }))
  planReview(step, reviewMillis, rows[batchSize - 1]?.[0])
})

/** At an execution. One that has ended in the backlog returns its permit at once. */
export const granted = (step: Step, { claim }: Grant): void => {
  const { isOpen, self, state: { job, permit, status, workflow } } = step
  const isOwn = permit?.claim === claim
  if (isOwn) step.set({ permit: isOpen ? { claim, isHeld: true } : undefined })
  if (!isOwn || !isOpen) self.send(Execution, keeperOf(workflow), new Release({ execution: self.id, claim }))
  else if (!permit.isHeld && job === 0 && status === "waiting") step.startJob()
}
