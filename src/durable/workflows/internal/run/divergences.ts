/** Says why a body does not follow its history. The way forward differs for a rollback, a random value and a change of code. */
import type { Registration } from "../Engine.js"
import { describeKey, keys } from "../execution/data.js"
import { patternOf } from "../metrics.js"
import type { Trace } from "./History.js"
import type { Stop } from "./phases.js"
import type { Run } from "./Run.js"

/** For each body, the positions that it has last written in its latest open executions. */
const written = new WeakMap<Registration, Map<string, { readonly from: number; readonly to: number }>>()

const maxExecutions = 1_000

const idOf = ({ setup: { actorId, incarnation } }: Run): string => `${actorId} ${incarnation}`

/** Call it at the end of a run that another one will replay. */
export const noteWritten = (run: Run, registration: Registration): void => {
  const { firstLength: from, history, reports, setup: { link } } = run
  if (reports.env === undefined || link.isFenced || history.length === from) return
  const ranges = written.get(registration) ?? new Map()
  written.set(registration, ranges.set(idOf(run), { from, to: history.length }))
  if (ranges.size > maxExecutions) ranges.delete(ranges.keys().next().value)
}

const nounOf = (key: string): string => describeKey(key).replace(/^the /, "")

const change = "the code that it has started with, and make the change with a version or a patch"
const unrecorded = "a random value, Date.now() or other changing data outside of an activity"
const force = "A resume with force lets it leave its recorded work aside"

/** Returns the block for code that does not follow its history. `text` begins with what that history has. */
export const divergence = (text: string) =>
  ({ _tag: "Block", cause: `its history has the ${text}`, reason: { kind: "divergence" } }) satisfies Stop

/** `what` is what the body does in place of the `missing` work. */
export const causeOf = (run: Run, registration: Registration, missing: Trace, what: string): string => {
  const [{ history, questions, turns }, { key, position }] = [run, missing]
  const fact = `${nounOf(key)}, but the body ${what}`
  const range = written.get(registration)?.get(idOf(run))
  if (range !== undefined && range.from <= position && position < range.to) {
    return `${fact}. This same code has written that history, so the body depends on ${unrecorded}. ` +
      `Move that into an activity. ${force}`
  }
  const lacks = (patch: string) => `${nounOf(patch)}, which this release lacks. Deploy a release that has it`
  if (key.startsWith(keys.patch(""))) return lacks(key)
  const patch = history.turns.findLast((one) =>
    one.position < position && one.key.startsWith(keys.patch("")) && !turns.hasAsked(one.key)
  )
  if (patch !== undefined) {
    const advice = `If the patch was removed on purpose, deploy ${change}`
    return `${lacks(patch.key)}. After that patch it has the ${fact}. ${advice}`
  }
  const hasOtherId = [...questions.held].some((one) =>
    one.key !== key && patternOf(describeKey(one.key)) === patternOf(describeKey(key))
  )
  return hasOtherId
    ? `${fact}. Only an id differs, so the body probably uses ${unrecorded}. Move that into an activity. ` +
      `If a release has changed the id, deploy ${change}. ${force}`
    : `${fact}. Deploy ${change}. If the code has not changed, the body depends on ${unrecorded}. ${force}`
}
