/** Actors that record their starts, releases and messages in a journal. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Actor from "synod/actor/Actor"
import type * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import type * as DeathWatch from "synod/actor/DeathWatch"
import type { Self } from "synod/actor/Self"
import { onlyError } from "synod/fibers/Causes"
import { adjust, settle } from "../virtualTime.js"

export { settle }

export type Words = Say | Do | Count
export type Step = (state: number, self: Self<Words>) => number | Effect.Effect<number, never, Scope.Scope>

/** A message that is recorded in the journal and counted. */
export class Say extends Actor.Message("Say", { word: Schema.String }) {}
/** A message that contains its own handler. */
export class Do extends Actor.Message("Do", { step: Schema.declare((u): u is Step => typeof u === "function") }) {}
/** Returns the number of messages after the last start. */
export class Count extends Actor.Request("Count", { success: Schema.Number }) {}

export const crash = (what = "boom") =>
  new Do({
    step: () => {
      throw new Error(what)
    }
  })

export interface Options {
  readonly initial?: (instance: number, self: Self<Words>) => Effect.Effect<number, string, Scope.Scope>
  readonly stopping?: (state: number, reason: DeathWatch.Reason) => Effect.Effect<void>
}

/**
 * An actor that records `+name.1` when it acquires its resource after the first start, `-name.1` when this is released,
 * and `name.1:word` for each word.
 */
export const scribe = (journal: Array<string>, name: string, options: Options = {}) => {
  let instance = 0
  return Actor.make(name, {
    messages: [Say, Do, Count],
    initial: (self: Self<Words>) => {
      instance++
      return Effect.andThen(
        hold(journal, `${name}.${instance}`),
        options.initial?.(instance, self) ?? Effect.succeed(0)
      )
    },
    ...(options.stopping === undefined ? {} : { stopping: options.stopping })
  }).on((self) => ({
    Say: (heard, { word }) => {
      journal.push(`${name}.${instance}:${word}`)
      return heard + 1
    },
    Do: (heard, { step }) => step(heard, self),
    Count: (heard) => Actor.reply(heard, heard)
  }))
}

/** A resource of the current Scope that records its acquisition and release. */
export const hold = (journal: Array<string>, name: string): Effect.Effect<void, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => void journal.push(`+${name}`)),
    () => Effect.sync(() => void journal.push(`-${name}`))
  )

export const local = Effect.provide(ActorSystem.layerLocal())

/** Lets time pass, and waits until everything that it woke is done. */
export const pass = (duration: Parameters<typeof adjust>[0]) =>
  Effect.andThen(settle, Effect.andThen(adjust(duration), settle))

/** Collects the events of a stream from here on in a list. */
export const listen = <A>(topic: (system: ActorSystem.ActorSystemService) => Stream.Stream<A>) =>
  Effect.gen(function*() {
    const heard: Array<A> = []
    const system = yield* ActorSystem.ActorSystem
    yield* Effect.forkScoped(Stream.runForEach(topic(system), (value) => Effect.sync(() => void heard.push(value))))
    yield* settle
    return heard
  })

/** Returns immediately whether a fiber has ended. */
export const isDone = <A, E>(fiber: Fiber.Fiber<A, E>): Effect.Effect<boolean> =>
  Effect.map(Effect.sync(() => Option.fromUndefinedOr(fiber.pollUnsafe())), (exit) => exit._tag === "Some")

export const failureOf = <A, E>(exit: Exit.Exit<A, E>): E | undefined =>
  Exit.isFailure(exit) ? onlyError(exit.cause) : undefined

export type Ref = ActorRef.ActorRef<Words>
