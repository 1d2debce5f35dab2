/**
 * In a store that has served Effect 3, a key has two ids: the old one of Effect 3, and the new one. It has at most one execution,
 * and the actor of the other id passes each message on to it.
 *
 * | the actor of the old id has | the execution is at | the other actor knows that from |
 * |---|---|---|
 * | an execution or a mark | the old id | the payload of a start, or else from `aliases.ts` |
 * | only signals, and the first start comes with the new id | the old id | its `otherId` |
 * | anything else | the new id | its `otherId` and `hasMoved`, after a start or `Moved` |
 *
 * Only the actor of the new id decides. That of the old id opens an execution only for a start from that actor, and only while it
 * still has its signals. It gives those away in the step in which it passes any other start on. So two starts never both open one.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { hasHadEffect3 } from "../../../actors/internal/deploys/workflowEditions.js"
import { briefOf } from "../../../actors/internal/errors.js"
import type { Node } from "../../../actors/internal/node.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { actorIdOf, initialOf, keys } from "../execution/data.js"
import {
  Execution,
  type Interrupt,
  Join,
  type Look,
  type Resume,
  Signal,
  Start,
  type Summary,
  type Terminate
} from "../execution/declaration.js"
import { executionIdOf, oldIdOf } from "../execution/ids.js"
import type { Handler, Step } from "../execution/Step.js"
import { persistently } from "../retries.js"
import { aliasOf, readActor, writeAliases } from "./aliases.js"
import { computedKeyOf, plainKeyOf } from "./keys.js"
import { type AddAliases, isComplete, Moved, type Progress } from "./messages.js"

/** Neither is set if this actor has the execution, or nobody does. */
type Whereabouts = Pick<Summary, "movedTo" | "obstacle">

/** An actor that only points to another one looks this often whether that still has an execution. */
const reviewMillis = 24 * 3_600_000

const pollMillis = 200

const mayBeElsewhere = ({ circumstances: { env, mode }, isOpen, isOver }: Step): boolean =>
  !isOpen && !isOver && mode.outside(hasHadEffect3)?.(env) === true

const asEffect = <A>(result: A | Effect.Effect<A>): Effect.Effect<A> =>
  Effect.isEffect(result) ? result as Effect.Effect<A> : Effect.succeed(result as A) // no answer is an Effect

/** The timeout of the step limits the attempts. */
const reading = <A, E>({ circumstances: { engine } }: Step, read: (node: Node) => Effect.Effect<A, E>) =>
  Effect.orDie(persistently(Effect.flatMap(engine.ground.node, read), { isTransient: () => true }))

/** Returns the status of another actor, or `mark`. */
const statusAt = (step: Step, actorId: string) =>
  Effect.map(
    reading(step, (node) => readActor(node, actorId)),
    ({ found, hasMark }) => hasMark ? "mark" : found?.state.status ?? "absent"
  )

// ---- Starts

/** Gives a start to `handle` only at the actor that has, or gets, the execution of its key. */
export const routedStart = (handle: Handler<Start, Summary>): Handler<Start, Summary> => (step, message) => {
  if (!mayBeElsewhere(step)) {
    step.noteOtherId(message.via)
    return handle(step, message)
  }
  return Effect.gen(function*() {
    const movedTo = yield* placeOfStart(step, message)
    if (movedTo === undefined) {
      const summary = yield* asEffect(handle(step, message))
      step.noteOtherId(message.via)
      return summary
    }
    if (step.isSent) step.self.send(Execution, movedTo, new Start({ ...message, via: step.self.id }))
    return { ...step.summaryWith(""), movedTo }
  })
}

const keyOf = Effect.fnUntraced(function*(step: Step, message: Start) {
  const plain = plainKeyOf(step.self.id, message.payload)
  if (plain !== undefined) return plain
  yield* step.awaitLayer(message.version)
  return yield* Effect.catch(
    computedKeyOf(step.circumstances.engine, step.self.id, message),
    ({ detail }) =>
      Effect.die(
        new Error(`the execution was not started, because it may have run on Effect 3, and ${briefOf(detail)}`)
      )
  )
})

/** Returns the actor to which a start must go on. This one has then given its signals away. */
const placeOfStart = Effect.fnUntraced(function*(step: Step, message: Start) {
  const { self, state: { status, workflow } } = step
  const key = yield* keyOf(step, message)
  if (key === undefined) return undefined

  const newId = actorIdOf(workflow, executionIdOf(workflow, key))
  const oldId = actorIdOf(workflow, oldIdOf(workflow, key))
  if (self.id === oldId) {
    if (status === "early" && message.via === newId) return undefined
    yield* moved(step, { newId })
    return newId
  }

  const other = yield* statusAt(step, oldId)
  if (other === "absent") {
    // a token with the old id may be in a history, or in another system
    if (message.via !== oldId) self.send(Execution, oldId, new Moved({ newId }))
    return undefined
  }
  yield* handOverSignals(step, oldId)
  if (other === "early" || status === "early") pointTo(step, oldId)
  return oldId
})

/** Lets the actor of an old id pass on the signals that it has, and all later messages. */
export const moved = Effect.fnUntraced(function*(step: Step, { newId }: { readonly newId: string }) {
  if (step.isOpen || step.isOver) return
  yield* handOverSignals(step, newId)
  pointTo(step, newId)
  step.set({ hasMoved: true })
})

const handOverSignals = Effect.fnUntraced(function*(step: Step, to: string) {
  const { self, self: { collections: { history, settled } }, state: { event, length, status } } = step
  if (status !== "early") return
  for (let position = 0; position < length; position++) {
    const { name, value: exit } = Option.getOrThrow(yield* history.get(position))
    self.send(Execution, to, new Signal({ name, exit }))
    history.remove(position)
    settled.remove(hashed(keys.deferred(name)))
  }
  step.removeLetter()
  step.state = { ...initialOf(self.id), event }
})

const pointTo = (step: Step, otherId: string): void => {
  step.set({ otherId })
  step.expireAfter(reviewMillis)
}

/** Deletes an actor that only points to another one, once that has no execution. Nothing tells it of a purge. */
export const reviewPointer = (step: Step, otherId: string): Effect.Effect<void> =>
  Effect.map(
    statusAt(step, otherId),
    (status) => status === "absent" || status === "mark" ? step.self.delete() : step.expireAfter(reviewMillis)
  )

// ---- The messages that have only an id

/**
 * Gives a message to `handle` unless another actor has the execution, or may turn out to have it. A send is then passed on. An ask
 * gets the answer of `elsewhere`, after which its `Client` looks where to ask again.
 */
export const routed =
  <M extends Interrupt | Join | Look | Resume | Signal | Terminate, A>(
    handle: Handler<M, A>,
    elsewhere: (step: Step, whereabouts: Whereabouts) => A
  ): Handler<M, A> =>
  (step, message) => {
    if (!mayBeElsewhere(step)) return handle(step, message)
    return Effect.gen(function*() {
      let found = yield* whereaboutsOf(step)
      while (found.obstacle !== undefined && step.isSent) {
        step.circumstances.env.tasks.warn(`aliases ${step.state.workflow}`, `messages wait, because ${found.obstacle}`)
        yield* step.circumstances.mode.pause(pollMillis)
        found = yield* whereaboutsOf(step)
      }
      const { movedTo, obstacle } = found
      if (movedTo === undefined && obstacle === undefined) return yield* asEffect(handle(step, message))

      // the repeated ask of an interruption could overtake a start that this actor has passed on
      if (movedTo !== undefined && (step.isSent || message._tag === "Interrupt")) {
        const next = message instanceof Join ? new Join({ parent: message.parent, via: step.self.id }) : message
        step.self.send(Execution, movedTo, next)
      }
      return elsewhere(step, found)
    })
  }

const whereaboutsOf = Effect.fnUntraced(function*(step: Step): Effect.fn.Return<Whereabouts> {
  const { circumstances: { engine }, self, state: { hasMoved, otherId, status, workflow } } = step
  if (hasMoved === true) return { movedTo: otherId }

  // an actor has taken its first signal only when it was known to have no alias
  const { isKnown, oldId } = otherId !== undefined || status === "early"
    ? { isKnown: true, oldId: otherId }
    : yield* reading(step, (node) => aliasOf(node, self.id))
  if (!isKnown) return { obstacle: writeAliases(engine, yield* engine.ground.node, workflow) }
  return oldId === undefined || (yield* statusAt(step, oldId)) === "absent" ? {} : { movedTo: oldId }
})

// ---- The keeper of the aliases

const isBehind = (one: Progress, other: Progress): boolean =>
  one.partition < other.partition || (one.partition === other.partition && one.after < other.after)

export const addAliases = (step: Step, { aliases, progress }: AddAliases): Progress => {
  const { aliased } = step.state
  const isAhead = aliased !== undefined &&
    (isComplete(aliased) || (aliased.partitions === progress.partitions && isBehind(progress, aliased)))
  if (isAhead) return aliased

  for (const { newId, oldId } of aliases) step.self.collections.aliases.set(newId, oldId)
  step.set({ aliased: progress })
  return progress
}
