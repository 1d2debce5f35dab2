/**
 * Model checking of durable actors. A check runs the handlers and jobs of production in each order that production
 * allows, with faults, and decides claims about their states.
 *
 * Guarantee: `holds` means that no run within the bounds violates a claim, under the assumptions in the report. What the
 * check cannot follow makes it `unknown`. Non-goals: deploys, overload, and races among the fibers of one handler.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, DurableActor } from "synod"
 * import { ActorCheck } from "synod/lab"
 *
 * class Add extends Actor.Message("Add") {}
 * const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 })
 *   .on({ Add: (count) => count + 1 })
 * const add = Effect.flatMap(DurableActor.ref(Counter, "visits"), DurableActor.tell(new Add()))
 *
 * export default ActorCheck.make({
 *   actors: [Counter],
 *   clients: { ann: Effect.retry(add, { times: 1 }) }, // it has no key
 *   always: { "a visit counts once": ({ stateOf }) => stateOf(Counter, "visits") <= 1 }
 * })
 * ```
 *
 * @since 0.4.0
 */
import * as Effect from "effect/Effect"
import type { Type } from "../../actor/declare/internal/types.js"
import type { Tagged } from "../../actor/internal/types.js"
import { show } from "../story/text.js"
import { applicationOf } from "./internal/Application.js"
import { check, checkAsPromise } from "./internal/check.js"
import { injected, jsonOf, withOutside } from "./internal/Outside.js"
import { type Portable, runner } from "./internal/portable.js"
import type { Options, Report, Table, WithServices } from "./internal/types.js"

/** @since 0.4.0 */
export type { Options, Report, Table, View } from "./internal/types.js"

/**
 * Describes a check. Export it as the default of a file for `synod check`, or give it to `it.check` or to `run`. Throws a
 * `RangeError` for an invalid option.
 *
 * @since 0.4.0
 * @category constructors
 */
export const make: {
  <R, P = never>(options: WithServices<R, P>): Options<R, P>
  <R = never, P = never>(options: Options<R, P>): Options<R, P>
} = <R, P>(options: Options<R, P>): Options<R, P> => {
  applicationOf(options)
  const portable: Portable<R, P> = { ...options, [runner]: checkAsPromise }
  return portable
}

/**
 * Runs a check. It blocks its thread until it ends.
 *
 * @since 0.4.0
 * @category running
 */
export const run: {
  <R, P = never>(options: WithServices<R, P>): Effect.Effect<Report>
  <R = never, P = never>(options: Options<R, P>): Effect.Effect<Report>
} = <R, P>(options: Options<R, P>): Effect.Effect<Report> => Effect.map(check(options), ({ report }) => report)

/**
 * Returns one of these values. The check tries each.
 *
 * @since 0.4.0
 * @category stubs
 */
export const choose = <const Values extends readonly [unknown, ...Array<unknown>]>(
  ...values: Values
): Effect.Effect<Values[number]> =>
  withOutside((outside) =>
    values.length === 0
      ? Effect.die(new RangeError("ActorCheck.choose needs at least one value"))
      : Effect.map(outside.choose(values.map((value) => `chooses ${show(value)}`)), (index) => values[index])
  )

/**
 * Makes a stub behave like a request over a network. It succeeds, or it fails before its effect, or it fails after its
 * effect because the answer is lost. The error defaults to an `Error`.
 *
 * @since 0.4.0
 * @category stubs
 */
export const mayFail = <A, E, R, Failure = Error>(
  effect: Effect.Effect<A, E, R>,
  error?: Failure
): Effect.Effect<A, E | Failure, R> => {
  const perhaps = (text: string, message: string, isAtOnce = false): Effect.Effect<void, Failure> =>
    Effect.flatMap(
      withOutside((outside) => outside.choose(["", text], isAtOnce)),
      (index) => index === 0 ? Effect.void : Effect.fail(injected(error ?? new Error(message) as Failure)) // see its default
    )
  return Effect.flatMap(
    perhaps("cannot be reached", "no connection"),
    () => Effect.tap(effect, () => perhaps("has done its work, but its answer is lost", "no answer", true))
  )
}

/**
 * Declares the state of an outside system. Stubs change it, and claims read it with `entriesOf`.
 *
 * @since 0.4.0
 * @category stubs
 */
export const table = <Value>(name: string): Table<Value> => {
  const parsed = (json: string | undefined): Value | undefined => json === undefined ? undefined : JSON.parse(json)
  const update: Table<Value>["update"] = (key, f) =>
    Effect.map(
      withOutside((outside) => outside.update(name, String(key), (json) => jsonOf(name, f(parsed(json))))),
      parsed
    )
  return {
    name,
    update,
    get: (key) => update(key, (present) => present),
    add: (key, value) =>
      Effect.map(update(key, (present) => present === undefined ? value : present), (earlier) => earlier === undefined)
  }
}

/**
 * Lets an outside system call an actor later, as a webhook does. The message arrives at least once, and in any order.
 *
 * @since 0.4.0
 * @category stubs
 */
export const notify = <M>(
  type: Type<M>,
  id: string,
  message: NoInfer<M>,
  options: { readonly caller?: string | undefined } = {}
): Effect.Effect<void> => withOutside((outside) => outside.notify(type, id, message as Tagged, options.caller)) // a type has only such messages

/**
 * Runs the Effect of a stub for `async` code. The promise rejects with the error itself, as that of a real client does.
 *
 * @since 0.5.0
 * @category stubs
 */
export const toPromise: <A, E>(effect: Effect.Effect<A, E>) => Promise<A> = Effect.runPromise
