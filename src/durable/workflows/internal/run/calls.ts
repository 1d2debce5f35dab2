/**
 * The calls that a workflow makes to actors. A replay skips the recorded activities, so each use of an activity is a piece of work
 * of its own, and so is each compensation. The keys of its calls are the same in all its attempts, and last as long as the execution.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { type CallOptions, saysHowOften } from "../../../actors/internal/runtime/callOptions.js"
import { Misuse } from "../../../actors/internal/runtime/Holds.js"
import type { ActorType } from "../../../actors/internal/schemas/ActorType.js"
import { Origin, type RunningJob } from "../../../actors/internal/step/Origin.js"
import { compensations, entryOf, type Turn } from "../execution/data.js"
import { persistently } from "../retries.js"
import type { History } from "./History.js"
import type { Stop } from "./phases.js"
import type { Run } from "./Run.js"

/** A run retires the keys of at most this many activities early. The others expire after the execution has been deleted. */
const maxOrigins = 1_000

interface Caller {
  readonly name: string
  readonly attempt: number
  readonly turn: Turn | null
}

type Halt = (stop: Stop) => Effect.Effect<never>

/** Returns why an activity must not change actors again, if an earlier version of Synod has given its calls their keys. */
export const formerCalls = ({ calls, latest }: History, name: string): string | undefined => {
  const known = calls.get(name)
  return known?.hasFormerKeys === true && latest.force < known.position
    ? `the activity ${name} has called ${
      [...known.types].join(", ")
    } under Synod 0.9.0 or earlier, and those calls cannot ` +
      "be recognized. Undo what they have done, and resume the execution with force. Each call that had no key then takes effect again"
    : undefined
}

/** Records the types of actors that an activity changes, before the first such call leaves. Operators and restarts read that. */
const record = (run: Run, { attempt, name, turn }: Caller, types: ReadonlyArray<ActorType>, halt: Halt) =>
  Effect.suspend(() => {
    const cause = formerCalls(run.history, name)
    if (cause !== undefined) return halt({ _tag: "Block", cause })
    const { generation = 0, hasFormerKeys = false, types: known } = run.history.calls.get(name) ?? {}
    const added = new Set(types.map((type) => type.name).filter((type) => hasFormerKeys || known?.has(type) !== true))
    if (added.size === 0) return Effect.void
    const value = JSON.stringify(Array.from(added, (type) => [type]))
    const number = generation + Number(hasFormerKeys)
    // the turn shows a replay that the activity has begun. A later attempt follows a result, which shows that too
    return run.record(entryOf("calls", { name, number, value, turn: attempt === 1 ? turn : null }))
  })

/** `check` throws if the caller may not make a call. */
const originOf = (run: Run, caller: Caller, halt: Halt, check: (options: CallOptions) => void): Origin => {
  const { name } = caller
  const { history, setup: { incarnation, link, origin: { actorKey, epoch, job }, place } } = run
  let isKept = false
  let serial = 0
  const own: RunningJob = {
    work: () => ({ partition: epoch.partition, actor: actorKey }),
    gate: (callee, deadline) => job!.gate(callee, deadline),
    uniqueName: () => `${link.run}/${caller.attempt}/${serial++}/${epoch.env.tasks.mode.ofHost(epoch.env)?.unique()}`,
    abort: (error) =>
      error instanceof Misuse
        ? halt({ _tag: "Block", cause: `a call of the activity ${name} is refused: ${error.message}` })
        : halt({ _tag: "Crash", cause: Cause.die(error) }),
    // the end of the run waits for a compensation, which cannot be interrupted and might retry a refusal forever
    whenCutOff: () => name === compensations && run.phase._tag === "Abandoned" ? Effect.interrupt : undefined,
    around: (call, types, options) => {
      check(options)
      if (!isKept && run.origins.length < maxOrigins) run.origins.push(origin)
      isKept = true
      // the loss of a host must not fail the activity, because the workflow would then undo valid work
      const patient = options.timeout !== undefined
        ? call
        : persistently(call, { report: place.report, isOver: () => origin.isCutOff })
      const whole = name === compensations ? run.busy(patient) : patient
      return saysHowOften(options) ? Effect.andThen(record(run, caller, types, halt), whole) : whole
    }
  }
  // a restart by an operator begins a new generation
  const identity = () => ({ name: `${actorKey}/${incarnation}/${name}/${history.calls.get(name)?.generation ?? 0}` })
  const origin: Origin = new Origin(epoch, actorKey, identity, undefined, own)
  origin.rounds = run.uses.rounds
  return origin
}

/** `halt` ends the run from within the activity. `key` is that of its attempt. */
export const originOfActivity = (run: Run, caller: Caller, halt: Halt, key: string): Origin =>
  originOf(run, caller, halt, ({ once }) => {
    const running = run.running.get(key)
    if (once !== undefined) run.assertOwnName(running?.use, running)
  })

/** Of the body, only the compensations may call. */
export const originOfBody = (run: Run): Origin =>
  originOf(run, { name: compensations, attempt: 1, turn: null }, (stop) => run.halt(stop), () => {
    if (run.isEnding) return
    throw new Error(
      "the body of a workflow cannot call an actor, because each replay would call again and might get another answer. " +
        "Make the call in an Activity"
    )
  })

/** Returns an origin for the engine's own messages, which can be repeated and belong to no work. */
export const keyless = ({ actorKey, epoch }: Origin): Origin =>
  Object.assign(new Origin(epoch, actorKey, () => ({ name: "" })), { isEnded: true })
