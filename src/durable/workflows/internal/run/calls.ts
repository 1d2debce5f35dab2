/**
 * The calls that a workflow makes to actors. A replay skips the recorded activities, so the automatic keys count within one
 * activity, and not within the job. They are the same in each of its attempts, and last as long as the execution.
 */
import * as Effect from "effect/Effect"
import { Refused } from "../../../actors/internal/errors.js"
import { isUncounted } from "../../../actors/internal/jobs/callKeys.js"
import { contentOf } from "../../../actors/internal/keys/digest.js"
import type { FirstCallee } from "../../../actors/internal/rows/callRecords.js"
import { isMigrated } from "../../../actors/internal/rows/jobNotes.js"
import type { ActorType } from "../../../actors/internal/schemas/ActorType.js"
import { ageOf } from "../../../actors/internal/schemas/manifests.js"
import { withCallee } from "../../../actors/internal/step/FirstCallees.js"
import { Origin, type RunningJob } from "../../../actors/internal/step/Origin.js"
import { isDivergence } from "../../../actors/internal/step/Repetitions.js"
import { compensations, entryOf, type Turn } from "../execution/data.js"
import { persistently } from "../retries.js"
import type { Pin } from "./History.js"
import type { Stop } from "./phases.js"
import type { Run } from "./Run.js"

/** A run retires the keys of at most this many activities early. The others expire after the execution has been deleted. */
const maxOrigins = 1_000

/** The failures of an activity are its earlier attempts times this, plus the runs that have died. Each job counts those anew. */
const maxDeaths = 2 ** 12

interface Caller {
  readonly name: string
  readonly attempt: number
  readonly turn: Turn | null
}

/** Stores the Schemas on which the keys of an activity's calls depend, and its first callees, before such a call leaves. */
const pin = (
  run: Run,
  { attempt, name, turn }: Caller,
  types: ReadonlyArray<ActorType>,
  callee: FirstCallee | undefined,
  halt: (stop: Stop) => Effect.Effect<never>
) =>
  Effect.gen(function*() {
    const { history, setup: { origin: { epoch: { env } }, place } } = run
    const pins = history.pins.get(name)
    const migrated = pins?.formats.find((one) => isMigrated(env.types, one))
    const called = (type: string, version: number) => `the activity ${name} has called ${type} under version ${version}`
    if (migrated !== undefined && history.latest.force < pins!.position) {
      const advice = "Undo what those calls have done, and resume the execution with force. They then take effect again"
      const change = "whose messages have been migrated since, so its calls cannot be recognized"
      return yield* halt({ _tag: "Block", cause: `${called(migrated[0], migrated[2])}, ${change}. ${advice}` })
    }
    const formats = migrated === undefined ? pins?.formats ?? [] : []
    const added = [...new Set(types)].filter((type) => !formats.some(([other]) => other === type.name))
    for (const type of types) {
      const [, format, version] = formats.find(([other]) => other === type.name) ?? []
      if (format === undefined) continue
      const first = yield* persistently(Effect.suspend(() => env.formats.fetch(type, { format })), {
        report: place.report,
        isTransient: () => true
      })
      if (ageOf("message", (first ?? type).manifest, type.manifest) !== "later") continue
      return yield* halt({ _tag: "Block", cause: `${called(type.name, version!)}, and needs a host with that version` })
    }
    if (added.length === 0 && withCallee(pins?.firstCallees, callee) === pins?.firstCallees) return
    // a callee of a known type repeats the pin of that type, because the first pin of a type counts
    const listed = (added.length > 0 ? added : types.slice(0, 1)).map((
      { format, manifest: { version }, name },
      i
    ): Pin => i === 0 && callee !== undefined ? [name, format, version, callee] : [name, format, version])
    const value = JSON.stringify(listed)
    const number = (pins?.generation ?? 0) + Number(migrated !== undefined)
    // the turn shows a replay that the activity has begun. A later attempt follows a result, which shows that too
    yield* run.record(entryOf("calls", { name, number, value, turn: attempt === 1 ? turn : null }))
  }).pipe(Effect.orDie)

/** True if a resume with force has said that the calls of this activity so far stand. */
export const isForced = ({ history }: Run, name: string): boolean =>
  history.latest.force > (history.pins.get(name)?.position ?? Infinity)

const originOf = (run: Run, caller: Caller, halt: (stop: Stop) => Effect.Effect<never>, check?: () => void): Origin => {
  const { name } = caller
  const { history, setup: { incarnation, origin: { actorKey, epoch, job }, place } } = run
  let isKept = false
  // all compensations run again, whichever has died
  const deaths = name === compensations ? 0 : Math.min(job?.failures ?? 0, maxDeaths - 1)
  const own: RunningJob = {
    isUncounted: isUncounted(incarnation),
    get failures() {
      return isForced(run, name) ? 0 : (caller.attempt - 1) * maxDeaths + deaths
    },
    work: () => ({ partition: epoch.partition, actor: actorKey }),
    contentOf: (type, message) => {
      const { formats, generation } = history.pins.get(name)! // `around` has stored them
      const format = formats.find(([other]) => other === type.name)?.[1] ?? type.format
      return `${contentOf(type, message, epoch.env.formats.of(type, { format }))}-${generation}`
    },
    firstCallees: () => isForced(run, name) ? undefined : history.pins.get(name)?.firstCallees,
    // the job itself stores no note for these calls
    gate: (callee, deadline) => job!.gate(callee, deadline, false),
    around: (call, types, hasTimeout, first) => {
      check?.()
      if (!isKept && run.origins.length < maxOrigins) run.origins.push(origin)
      isKept = true
      // the loss of a host must not fail the activity, because the workflow would then undo valid work
      const patient = hasTimeout ? call : persistently(call, { report: place.report, isOver: () => origin.isCutOff })
      const whole = name === compensations ? run.busy(patient) : patient
      // a failure would undo the execution, although the earlier call stands
      const checked = Effect.catch(whole, (error) =>
        error instanceof Refused && isDivergence(error.detail)
          ? halt({ _tag: "Block", cause: `a call of the activity ${name} is refused: ${error.detail}` })
          : Effect.fail(error))
      return Effect.andThen(pin(run, caller, types, first, halt), checked)
    }
  }
  const identity = () => ({ name: `${actorKey}/${incarnation}/${name}` })
  const origin: Origin = new Origin(epoch, actorKey, identity, undefined, own)
  origin.rounds = run.uses.rounds
  return origin
}

/** `halt` ends the run from within the activity. */
export const originOfActivity = (
  run: Run,
  caller: Caller,
  halt: (stop: Stop) => Effect.Effect<never>
): Origin => originOf(run, caller, halt)

/** All compensations run again after a crash, so their calls can be counted together. */
export const originOfBody = (run: Run): Origin =>
  originOf(run, { name: compensations, attempt: 1, turn: null }, (stop) => run.halt(stop), () => {
    if (run.isEnding) return
    throw new Error(
      "the body of a workflow cannot call an actor, because each replay would call again and might get another answer. " +
        "Make the call in an Activity"
    )
  })

/** Returns an origin that gives calls no keys. The engine's own messages can be repeated without. */
export const keyless = ({ actorKey, epoch, hasEarlierRules }: Origin): Origin =>
  Object.assign(new Origin(epoch, actorKey, () => ({ name: "" })), { isEnded: true, hasEarlierRules })
