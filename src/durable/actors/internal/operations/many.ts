/**
 * What the repairs of many executions, dead letters and tasks share. Nothing is stored of such a repair as a whole. Each item
 * shows when it was last repaired, so a repetition leaves it alone even if it has failed again.
 */
import * as Effect from "effect/Effect"
import type { Input } from "../../../../cluster/contract/actors/api.js"
import { maxRepairsPerPage, type RepairItem } from "../../../../cluster/contract/actors/repairs.js"
import { participles } from "../../../../cluster/contract/actors/repairTexts.js"
import type { SteeringError } from "../attachments.js"
import type { Environment } from "../partition/Environment.js"
import { invalid } from "./values.js"

export type Verdict = Pick<RepairItem, "detail" | "isNeedless" | "needsAgain" | "outcome">

export type Request = Input<"repairDeadLetters"> | Input<"repairExecutions"> | Input<"repairTasks">

export const skipped = (detail: string): Verdict => ({ outcome: "skipped", detail, needsAgain: false })

/** Returns the bounds of a page. */
export const boundsOf = Effect.fnUntraced(function*(env: Environment, request: Request) {
  const { again = 0, limit = maxRepairsPerPage, preview, previewedAt } = request
  const time = Math.ceil(env.time.now())
  if (preview !== true && previewedAt === undefined) {
    return yield* invalid("a repair of many needs previewedAt, which is the time that its preview has answered")
  }
  if (again > (previewedAt ?? time)) {
    return yield* invalid("again must not be in the future, because a repetition would then repair twice")
  }
  return { time, limit, latest: previewedAt ?? time }
})

/** Returns the request for one item, which is a preview unless `only` allows its repair. */
export const forItem = <R extends Request>(request: R, key: string): R =>
  request.only?.includes(key) === false ? { ...request, preview: true } : request

/** Returns the verdict on an item whose last such repair is too recent, or undefined. */
export const repeatOf = ({ action, again = -Infinity }: Request, repairedAt: number | undefined): Verdict | undefined =>
  repairedAt === undefined || repairedAt <= again ? undefined : {
    outcome: "skipped",
    detail: `it was ${participles[action]} before, and has failed again. It is left alone unless you include those`,
    needsAgain: true
  }

/** Makes a repair, unless this is a preview. `plan` says how. */
export const verdictOf = <E>(request: Request, repair: Effect.Effect<boolean, E>, plan: string | null = null) =>
  request.preview === true
    ? Effect.succeed<Verdict>({ outcome: "ready", detail: plan, needsAgain: false })
    : Effect.map(
      repair,
      (hasChanged): Verdict =>
        hasChanged
          ? { outcome: "repaired", detail: plan, needsAgain: false }
          : { ...skipped("there was nothing left to do"), isNeedless: true }
    )

/** The error of one item does not end the page. */
export const orSkipped = (request: Request, verdict: Effect.Effect<Verdict, SteeringError>) =>
  Effect.catch(verdict, ({ _tag, message }) => {
    const isUnsure = request.preview !== true && (_tag === "OutcomeUnknown" || _tag === "ActorStoreError")
    return Effect.succeed<Verdict>({
      ...skipped(message),
      outcome: isUnsure ? "unknown" : "skipped"
    })
  })
