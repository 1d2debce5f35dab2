/** Puts a task together: the handlers of its shards, and the code of its job. */
import * as Effect from "effect/Effect"
import { reply } from "../../../actor/declare/Actor.js"
import { briefOf } from "../../actors/internal/errors.js"
import { DurableActors } from "../../actors/internal/node.js"
import type { Value } from "../../actors/internal/rows/records.js"
import { addDeadLetter } from "../../actors/internal/step/deadLetters.js"
import { draftOf } from "../../actors/internal/step/self.js"
import { assertKnown } from "../../actors/internal/stores/options.js"
import type { Behavior, Code as ActorCode } from "../../actors/internal/types.js"
import { attemptOf, type Code, giveUpOf, type OnGiveUp } from "./attempt.js"
import type { Definition, Of, Self, State } from "./declaration.js"
import { named } from "./names.js"
import { finish } from "./scheduling.js"
import { lacksSerialKey, serialKeysOf } from "./serialKeys.js"
import { Shard } from "./Shard.js"
import * as steps from "./steps.js"

/** Nobody gets the answer to a row of the SQL inbox, so one that lacks its task's serial key becomes a dead letter. */
const reportMiss = Effect.fnUntraced(function*(task: Definition, self: Self, message: Of<"Cancel">) {
  const { actor: { epoch: { env } }, input } = draftOf(self)
  if (input.source !== "send" || env.tasks.mode.outside(env.store) === undefined) return
  const { key } = message
  const [serialKey] = yield* Effect.orDie(serialKeysOf(env, task, key))
  if (serialKey === undefined) return
  addDeadLetter(self, message, `nothing was cancelled: ${lacksSerialKey(task, { key, serialKey })}`)
})

const handlersOf = (task: Definition, self: Self) => {
  const { Add, Begin, Cancel, Describe, Drop, Due, Forget, GivenUp, Hurry, Poll, Stopped, Succeeded } = task.messages
  const shardWith = (state: State) => Effect.map(DurableActors, (node) => new Shard(task, node, self, state))
  const answer = <A>(state: State, handle: (shard: Shard) => Effect.fn.Return<A>) =>
    Effect.gen(function*() {
      const shard = yield* shardWith(state)
      yield* shard.migrate()
      const value = yield* handle(shard)
      yield* finish(shard)
      return { value, next: shard.state }
    })
  const change = (state: State, handle: (shard: Shard) => Effect.fn.Return<unknown>) =>
    Effect.map(answer(state, handle), ({ next }) => next)
  const request = <A>(state: State, handle: (shard: Shard) => Effect.fn.Return<A>) =>
    Effect.map(answer(state, handle), ({ next, value }) => reply(value, next))
  return {
    [Add._tag]: (state: State, message: Of<"Add">) => change(state, (shard) => steps.add(shard, message)),
    [Due._tag]: (state: State, { id }: Of<"Due">) => change(state, (shard) => steps.due(shard, id)),
    [Succeeded._tag]: (state: State, task: Of<"Succeeded">) => change(state, (shard) => steps.succeeded(shard, task)),
    [Stopped._tag]: (state: State, message: Of<"Stopped">) => change(state, (shard) => steps.stopped(shard, message)),
    [Poll._tag]: (state: State) => change(state, steps.reconcile),
    [Cancel._tag]: (state: State, message: Of<"Cancel">) =>
      request(state, function*(shard) {
        const isFound = yield* steps.cancel(shard, named(message))
        if (!isFound && message.serialKey === "") yield* reportMiss(task, self, message)
        return isFound
      }),
    [Drop._tag]: (state: State, { task }: Of<"Drop">) => request(state, (shard) => steps.cancelOnly(shard, task)),
    [Hurry._tag]: (state: State, { id }: Of<"Hurry">) => request(state, (shard) => steps.hurry(shard, id)),
    [GivenUp._tag]: (state: State, message: Of<"GivenUp">) => change(state, (shard) => steps.givenUp(shard, message)),
    [Begin._tag]: (state: State, message: Of<"Begin">) => request(state, (shard) => steps.begin(shard, message)),
    [Describe._tag]: (state: State, message: Of<"Describe">) =>
      Effect.gen(function*() {
        const shard = yield* shardWith(state)
        return reply(yield* steps.describe(shard, message), state)
      }),
    [Forget._tag]: (state: State, { id }: Of<"Forget">) => {
      self.collections.outcomes.remove(id)
      return state
    }
  }
}

export const behaviorOf = (
  task: Definition,
  code: Code,
  options: { readonly onGiveUp?: OnGiveUp | undefined } = {}
): Behavior<never, unknown, never> => {
  const { messages: { GivenUp, GiveUp, Run }, title, type: { declared, name } } = task
  assertKnown(title, options, ["onGiveUp"])
  const { onGiveUp = () => Effect.void } = options
  if (typeof code !== "function" || typeof onGiveUp !== "function") {
    throw new RangeError(`${title} needs a function that returns an Effect`)
  }
  const jobs = { [Run._tag]: attemptOf(task, code), [GiveUp._tag]: giveUpOf(task, onGiveUp) }
  const notices = options.onGiveUp &&
    { [Run._tag]: (run: Value, cause: string) => new GivenUp({ run, cause: briefOf(cause) }) }
  // the runtime gives each handler the values of its Schemas, and its node
  const own = { handlers: (self: Self) => handlersOf(task, self), jobs, notices } as unknown as ActorCode
  return { name, declared, code: own, hasHandlers: true }
}
