/**
 * The views of collections. A gateway reads a view with a request that may only read, and reads it again when the revision
 * of the actor changes. This file makes the same two calls, because a gateway with its sockets would cost most of a run.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { DurableActors } from "../../../../../src/durable/actors/DurableActors.js"
import { call, type Target, targetOf, type Viewed } from "../../../../../src/durable/actors/internal/calls/calls.js"
import { changes } from "../../../../../src/durable/actors/internal/events/subscriptions.js"
import type { Run } from "../Feature.js"
import { describe, type Plan, type Step } from "../Plan.js"
import { caller } from "../setting.js"
import type { Answer, Release } from "../Specimen.js"

/** Returns undefined if the call fails. */
const atCaller = <A>(
  { fleet }: Run,
  actor: string,
  use: (target: Target, release: Release) => Effect.Effect<A, unknown>
): Effect.Effect<A | undefined> =>
  Effect.map(
    fleet.at(caller, (release) =>
      Effect.flatMap(
        DurableActors,
        (node) => Effect.orElseSucceed(use(targetOf(node, release.type, actor), release), () => undefined)
      )),
    Option.getOrUndefined
  )

const view = (run: Run, plan: Plan) =>
  atCaller(run, plan.actor, (target, { messageOf }) => call(target, messageOf(plan.id, 0), "view", undefined))

/**
 * Reads a view, tries to write in one, or watches the actor while a step writes a row and nothing else. `write` adds that
 * action to a plan, and `differ` says whether the row differs after two steps.
 */
export const probeView = (
  run: Run,
  actor: string,
  write: (plan: Plan) => void,
  differ: (before: Step | undefined, after: Step) => boolean
): Effect.Effect<unknown> => {
  const { clients, history, script } = run
  const kind = script.draws.pick(["read", "write", "watch", "watch"])
  if (kind === "read") {
    const plan = script.reading(actor, "view")
    // the mode "view" has this result
    return Effect.map(
      view(run, plan),
      (found) => found && clients.accept(plan, (found as Viewed).view as Answer, "success")
    )
  }
  const plan = Object.assign(script.plain(actor, kind === "write" ? "view" : "ask"), { stamps: false })
  write(plan)
  /** Reports a violation if the step of the plan has changed its row. A write that changes nothing is harmless. */
  const forbidChange = (law: string) =>
    history.checks.push(function*(replay) {
      const [step, steps] = [replay.stepOf(plan)!, replay.stepsAt(actor)]
      if (differ(steps[steps.indexOf(step) - 1], step)) yield [law, describe(plan)]
    })
  if (kind === "write") {
    return Effect.map(view(run, plan), (found) => {
      if (found === undefined) return
      clients.accept(plan, (found as Viewed).view as Answer, "success")
      forbidChange("a view only reads")
    })
  }
  const revision = atCaller(run, actor, (target) => Effect.map(changes(target, undefined), (found) => found.revision))
  return Effect.gen(function*() {
    const before = yield* revision
    yield* clients.call(plan)
    const after = yield* revision
    if (before !== undefined && JSON.stringify(before) === JSON.stringify(after)) {
      forbidChange("a watcher learns of each changed row")
    }
  })
}
