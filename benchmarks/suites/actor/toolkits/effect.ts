/**
 * Actors of bare Effect: a fiber that takes from a Queue forever, and handles what it took.
 */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import {
  type Handlers,
  loopTellAll,
  type Message,
  plainMessages,
  plainSteps,
  receiver,
  type Toolkit
} from "../Toolkit.js"
import { generatorSteps, type Provide, withMeter } from "./generators.js"

type Steps<Told> = Pick<Toolkit<unknown, Told>, "after" | "step">

export const effectSteps: Steps<Effect.Effect<unknown>> = {
  // the step of these toolkits is an Effect of the state: workloads only pass it on
  after: <S>(told: Effect.Effect<unknown>, state: S) => Effect.as(told, state) as S,
  step: <S>(state: S) => Effect.succeed(state) as S
}

/** One handler call for one message: a value, or an Effect of it. */
const handle = <S>(
  initial: S,
  handlers: Handlers<S>,
  isEffectful: boolean
): (message: Message) => Effect.Effect<void> => {
  const receive = receiver(handlers)
  let state = initial
  const keep = (next: S): void => {
    state = next
  }
  return isEffectful
    ? (message) => Effect.map(receive(state, message) as Effect.Effect<S>, keep)
    : (message) => Effect.sync(() => keep(receive(state, message)))
}

const queueSpawn =
  (isEffectful: boolean, provide: Provide = (start) => start) =>
  async <S>(initial: S, handlers: Handlers<S>): Promise<Queue.Queue<Message>> => {
    const queue = Effect.runSync(Queue.unbounded<Message>())
    Effect.runFork(provide(Effect.forever(Effect.flatMap(Queue.take(queue), handle(initial, handlers, isEffectful)))))
    return queue
  }

/** Plain handlers, told synchronously. */
export const queuePlain = (): Toolkit<Queue.Queue<Message>> => {
  const tell = (queue: Queue.Queue<Message>, message: Message): unknown => Queue.offerUnsafe(queue, message)
  return {
    ...plainSteps,
    message: plainMessages,
    spawn: queueSpawn(false),
    tell,
    tellAll: loopTellAll(tell),
    inject: tell
  }
}

export const queueEffectful = (): Toolkit<Queue.Queue<Message>, Effect.Effect<unknown>> => ({
  ...effectSteps,
  message: plainMessages,
  spawn: queueSpawn(true),
  tell: (queue, message) => Queue.offer(queue, message),
  tellAll: (queue, messages) => Queue.offerAll(queue, messages),
  inject: (queue, message) => void Queue.offerUnsafe(queue, message)
})

export const queueGenerators = (): Toolkit<Queue.Queue<Message>, Effect.Effect<unknown>> => ({
  ...queueEffectful(),
  ...generatorSteps,
  spawn: queueSpawn(true, withMeter)
})

/** Takes all that is there at once: the faster idiom of a Queue. */
const batchSpawn =
  (isEffectful: boolean) => async <S>(initial: S, handlers: Handlers<S>): Promise<Queue.Queue<Message>> => {
    const queue = Effect.runSync(Queue.unbounded<Message>())
    const handleOne = handle(initial, handlers, isEffectful)
    const handleAll = (messages: ReadonlyArray<Message>) => Effect.forEach(messages, handleOne, { discard: true })
    Effect.runFork(Effect.forever(Effect.flatMap(Queue.takeAll(queue), handleAll)))
    return queue
  }

export const batchesPlain = (): Toolkit<Queue.Queue<Message>> => ({ ...queuePlain(), spawn: batchSpawn(false) })

export const batchesEffectful = (): Toolkit<Queue.Queue<Message>, Effect.Effect<unknown>> => ({
  ...queueEffectful(),
  spawn: batchSpawn(true)
})
