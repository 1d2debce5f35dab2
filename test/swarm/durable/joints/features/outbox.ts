/**
 * A full outbox. One step fills the outbox of its actor with jobs that only wait. The commit then refuses the next steps after
 * their handlers have run, and nothing of those may remain, not even what they have changed in the state in place.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../../src/actor/Actor.js"
import { together } from "../../../workloads/callers.js"
import type { Run } from "../Feature.js"
import type { Action } from "../Plan.js"
import { outboxCapacity } from "../setting.js"

/** A job that waits until a virtual time, and has no result. */
export class Ballast extends Actor.Message("Ballast", { until: Schema.Number }) {}

export const carry = ({ stage }: Run, { until }: Ballast): Effect.Effect<void> =>
  Effect.suspend(() => Effect.sleep(Math.max(0, until - stage.now())))

/** The room that the first step leaves for the sends and jobs that its actor already has. */
const spare = 3

/** Under strict order, sends that keep crashing can hold more than that for a whole round. So after this many tries, each asks for half. */
const fullTries = 30

const ballast = ({ stage }: Run, count: number, millis: number): Action => {
  let tries = 0
  return {
    text: `fill ${count} places of the outbox for ${millis} ms`,
    changes: "other",
    perform: ({ self }) => {
      const places = Math.ceil(count / 2 ** Math.max(0, ++tries - fullTries))
      for (let i = 0; i < places; i++) self.run(new Ballast({ until: stage.now() + millis }))
    }
  }
}

export const overflow = (run: Run, actor: string): Effect.Effect<unknown> => {
  const { clients, design: { tempo }, script, script: { draws } } = run
  const first = script.plain(actor, "ask")
  first.actions.push(ballast(run, outboxCapacity - spare, draws.between(tempo >> 2, tempo)))
  const refused = Array.from({ length: draws.between(1, 2) }, () => script.call(actor))
  for (const plan of refused) plan.actions.push(ballast(run, spare + 1, 0))
  return Effect.andThen(clients.call(first), together(refused.map((plan) => clients.call(plan))))
}
