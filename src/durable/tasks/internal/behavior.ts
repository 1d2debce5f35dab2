/** Puts a task together: the handlers of its shards, and the code of its job. */
import * as Effect from "effect/Effect"
import { reply } from "../../../actor/declare/Actor.js"
import { DurableActors } from "../../actors/internal/node.js"
import type { Behavior, Code as ActorCode } from "../../actors/internal/types.js"
import { attemptOf, type Code } from "./attempt.js"
import type { Definition, Of, Self, State } from "./declaration.js"
import { Step } from "./Step.js"

const handlersOf = (task: Definition, self: Self) => {
  const { Add, Begin, Cancel, Describe, Drop, Due, Forget, Poll, Stopped, Succeeded } = task.messages
  const stepOn = (state: State) => Effect.map(DurableActors, (node) => new Step(task, node, self, state))
  const answer = <A>(state: State, handle: (step: Step) => Effect.fn.Return<A>, isPoll = false) =>
    Effect.gen(function*() {
      const step = yield* stepOn(state)
      const value = yield* handle(step)
      yield* step.finish(isPoll)
      return { value, next: step.state }
    })
  const change = (state: State, handle: (step: Step) => Effect.fn.Return<void>, isPoll = false) =>
    Effect.map(answer(state, handle, isPoll), ({ next }) => next)
  const request = <A>(state: State, handle: (step: Step) => Effect.fn.Return<A>) =>
    Effect.map(answer(state, handle), ({ next, value }) => reply(value, next))
  return {
    [Add._tag]: (state: State, message: Of<"Add">) => change(state, (step) => step.add(message)),
    [Due._tag]: (state: State, { id }: Of<"Due">) => change(state, (step) => step.due(id)),
    [Succeeded._tag]: (state: State, message: Of<"Succeeded">) => change(state, (step) => step.succeeded(message)),
    [Stopped._tag]: (state: State, message: Of<"Stopped">) => change(state, (step) => step.stopped(message)),
    [Poll._tag]: (state: State) => change(state, (step) => step.poll(), true),
    [Cancel._tag]: (state: State, message: Of<"Cancel">) => request(state, (step) => step.cancel(message)),
    [Drop._tag]: (state: State, { seq }: Of<"Drop">) =>
      request(state, (step) => step.drop({ key: "", serialKey: "", seq })),
    [Begin._tag]: (state: State, message: Of<"Begin">) => request(state, (step) => step.begin(message)),
    [Describe._tag]: (state: State, message: Of<"Describe">) =>
      Effect.gen(function*() {
        const step = yield* stepOn(state)
        return reply(yield* step.describe(message), state)
      }),
    [Forget._tag]: (state: State, { id }: Of<"Forget">) => {
      self.collections.outcomes.remove(id)
      return state
    }
  }
}

export const behaviorOf = (task: Definition, code: Code): Behavior<never, unknown, never> => {
  if (typeof code !== "function") throw new RangeError(`${task.title} needs a function that returns an Effect`)
  const { declared, name } = task.type
  const jobs = { [task.messages.Run._tag]: attemptOf(task, code) }
  // the runtime gives each handler the values of its Schemas, and its node
  const own = { handlers: (self: Self) => handlersOf(task, self), jobs } as unknown as ActorCode
  return { name, declared, code: own, hasHandlers: true }
}
