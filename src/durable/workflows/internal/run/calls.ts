/**
 * The calls that a workflow makes to actors. A replay skips the recorded activities, so the automatic keys count within one
 * activity, and not within the job. They are the same in each of its attempts, and last as long as the execution.
 */
import * as Effect from "effect/Effect"
import { contentOf } from "../../../actors/internal/keys/digest.js"
import { isMigrated } from "../../../actors/internal/rows/jobNotes.js"
import type { ActorType } from "../../../actors/internal/schemas/ActorType.js"
import { ageOf } from "../../../actors/internal/schemas/manifests.js"
import { Origin, type RunningJob } from "../../../actors/internal/step/Origin.js"
import { compensations, entryOf, keys, type Turn, workflowIn } from "../execution/data.js"
import { isSuccess } from "../exits.js"
import { persistently } from "../retries.js"
import type { Stop } from "./phases.js"
import type { Run } from "./Run.js"
import { assertKeys, type Use } from "./Uses.js"

/** A run retires the keys of at most this many activities early. The others expire after the execution has been deleted. */
const maxOrigins = 1_000

interface Caller {
  readonly name: string
  readonly attempt: number
  readonly turn: Turn | null
}

/** Stores the Schemas on which the keys of an activity's calls depend, before the first such call leaves. */
const pin = (
  run: Run,
  { attempt, name, turn }: Caller,
  types: ReadonlyArray<ActorType>,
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
    if (added.length === 0) return
    const value = JSON.stringify(added.map(({ format, manifest, name }) => [name, format, manifest.version]))
    const number = (pins?.generation ?? 0) + Number(migrated !== undefined)
    // the turn shows a replay that the activity has begun. A later attempt follows a result, which shows that too
    yield* run.record(entryOf("calls", { name, number, value, turn: attempt === 1 ? turn : null }))
  }).pipe(Effect.orDie)

/** A retry around several activities runs a successful one again. Its author may expect its calls to take effect again. */
const warnOfRepetition = ({ history, setup: { actorId, origin } }: Run, { attempt, name }: Caller): void => {
  const last = history.results.get(keys.activity(name, attempt - 1))
  if (last === undefined || !isSuccess(last.exit)) return
  const text =
    `the workflow ${workflowIn(actorId)} retries the activity ${JSON.stringify(name)}, which has succeeded. The ` +
    "calls of actors that it repeats take no effect again. If another activity has undone them, add the attempt to its name"
  origin.epoch.env.tasks.warn(`repetition ${workflowIn(actorId)} ${name}`, text)
}

const originOf = (run: Run, caller: Caller, halt: (stop: Stop) => Effect.Effect<never>, check: () => void): Origin => {
  const { name } = caller
  const { history, setup: { incarnation, origin: { actorKey, epoch, job }, place } } = run
  let isKept = false
  const own: RunningJob = {
    work: () => ({ partition: epoch.partition, actor: actorKey }),
    contentOf: (type, message) => {
      const { formats, generation } = history.pins.get(name)! // `around` has stored them
      const format = formats.find(([other]) => other === type.name)?.[1] ?? type.format
      return `${contentOf(type, message, epoch.env.formats.of(type, { format }))}-${generation}`
    },
    // the job itself stores no note for these calls
    gate: (callee, deadline) => job!.gate(callee, deadline, false),
    around: (call, types, hasTimeout) => {
      check()
      if (!isKept && run.origins.length < maxOrigins) run.origins.push(origin)
      isKept = true
      // the loss of a host must not fail the activity, because the workflow would then undo valid work
      const patient = hasTimeout ? call : persistently(call, { report: place.report, isOver: () => origin.isCutOff })
      const whole = name === compensations ? run.busy(patient) : patient
      return Effect.zipRight(pin(run, caller, types, halt), whole)
    }
  }
  const identity = () => ({ name: `${actorKey}/${incarnation}/${name}` })
  const origin: Origin = new Origin(epoch, actorKey, identity, undefined, own)
  return origin
}

/** `halt` ends the run from within the activity. */
export const originOfActivity = (
  run: Run,
  caller: Caller,
  use: Use,
  halt: (stop: Stop) => Effect.Effect<never>
): Origin =>
  originOf(run, caller, halt, () => {
    assertKeys(use)
    warnOfRepetition(run, caller)
  })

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
export const keyless = ({ actorKey, epoch }: Origin): Origin =>
  Object.assign(new Origin(epoch, actorKey, () => ({ name: "" })), { isEnded: true })
