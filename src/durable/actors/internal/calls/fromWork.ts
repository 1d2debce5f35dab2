/** The calls of code that may run again. Each says how often it takes effect, and gets its key from that. */
import * as Effect from "effect/Effect"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import type { Key, Outcome } from "../rows/records.js"
import type { CallOptions } from "../runtime/callOptions.js"
import { Misuse } from "../runtime/Holds.js"
import type { ActorType } from "../schemas/ActorType.js"
import { workAround } from "../step/asyncContext.js"
import type { Callee } from "../step/Callee.js"
import type { Origin } from "../step/Origin.js"

/** A call that may change actors. */
export interface Change {
  /** The actor that stores its key. */
  readonly callee: Callee
  readonly types: ReadonlyArray<ActorType>
  /** Names the call in a refusal. */
  readonly title: string
  readonly options: CallOptions
  readonly timeout: number
  /** The key under which Synod 0.9.0 has made this call. */
  readonly former?: Key["former"]
}

/** The fields of a key that depend on the calling work. `text` is set unless the call has no key, or one of the application. */
export type Terms = Pick<Key, "former" | "minLifetime"> & { readonly text?: string | undefined }

/** Returns the refusal of a call without an option. `line` returns that call with some options. */
export const unmarked = (title: string, line: (options: string) => string, keyName = "key"): string =>
  `${title} makes a change from code that may run again, so it must say how often it takes effect. ` +
  `Write ${line(`{ once: "a name" }`)} if it must take effect only once, as a debit. Write { eachAttempt: true } if ` +
  "each attempt must make it again: a status, or a change that the attempt may undo, as the acquisition and the " +
  `release of a mutex. Write { ${keyName}: id } if it counts once for all callers`

const usedTwice = (title: string, name: string): string =>
  `${title} has once: ${JSON.stringify(name)}, which this attempt has already used, so it would be skipped. ` +
  "If it retries the earlier call, keep the name, and retry with Effect.retry. If it is another change, give it " +
  `its own name, as in once: \`${name} \${id}\`. Under a new name, the earlier call takes effect again`

/**
 * Checks a call whose fiber belongs to no work. An async function of a task may have started that fiber with a `runPromise`. The call
 * then runs again with the task, but gets no key from it. Returns the refusal for a call that must only read, if it must.
 */
export const checkOutside = (options: CallOptions, title: () => string): (() => Effect.Effect<never>) | undefined => {
  const around = workAround()
  if (around === undefined || options.key !== undefined || options.eachAttempt !== undefined) return undefined
  const message = "makes a change in a nested runPromise of code that may run again. Run it with " +
    `Effect.runPromiseWith(yield* Effect.context()) and { once: "a name" }, or give it an idempotency key or ` +
    "{ eachAttempt: true }"
  return () => Effect.die(around.misuse ??= new Misuse({ message: `${title()} ${message}` }))
}

/** Makes a call with `send`, which reports each answer of its actor. */
export const fromWork = <A, E>(
  origin: Origin,
  fiber: AnyFiber,
  { callee, former, options, timeout, title, types }: Change,
  send: (terms: Terms, onAnswer: (outcome: Outcome) => void) => Effect.Effect<A, E>
): Effect.Effect<A, E> => {
  const { job, minKeyLifetime: minLifetime } = origin
  const { key, once } = options
  const end = once === undefined
    ? undefined
    : origin.names.use(JSON.stringify([origin.part, callee.family ?? callee.key, once]), fiber)
  if (end === "used") return origin.refuse(usedTwice(title, once!))
  if (end === "used before a failure") return origin.abort(new Error(usedTwice(title, once!)))

  // work that repeats an unanswered call by itself needs a key for that
  const name = once === undefined ? key === undefined ? job?.uniqueName?.() : undefined : `=${once}`
  let answer: Outcome | undefined
  let text: string | undefined
  origin.hasOwnKeys ||= key !== undefined
  origin.changes++
  const call = Effect.suspend(() => {
    text = name && `${origin.workName}\0${origin.part}${name}`
    return send({ text, former: options.eachAttempt ? undefined : former, minLifetime }, (outcome) => answer = outcome)
  })
  return Effect.onExit(job?.around?.(call, types, options) ?? call, () =>
    Effect.sync(() => {
      const isUnused = answer?.isKeyUnused === true || answer?._tag === "Refused"
      if (isUnused) origin.changes--
      else if (text !== undefined) origin.addKey(callee, text, timeout)
      end?.(answer !== undefined && answer._tag !== "Crashed" && !isUnused)
    }))
}
