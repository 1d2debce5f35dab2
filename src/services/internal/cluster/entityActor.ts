/**
 * The actor of one active entity. If the actor ends before the entity, the next message starts another one.
 *
 * The cluster stores every outcome of a persisted message, and never delivers the message again. So such a message has
 * an outcome only when its handler has ended by itself. Until then it waits for room in the mailbox, and passes from
 * an actor that ends to the next one, in the order of arrival.
 *
 * @internal
 */
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { constVoid } from "effect/Function"
import type * as Scope from "effect/Scope"
import type { AnyRequest, Tagged } from "../../../actor/Actor.js"
import { ActorTerminated, SpawnError } from "../../../actor/ActorError.js"
import * as ActorRef from "../../../actor/ActorRef.js"
import { ActorSystem } from "../../../actor/ActorSystem.js"
import type { Cell } from "../../../actor/internal/Cell.js"
import { isRequest } from "../../../actor/internal/DeclaredFailures.js"
import { Delivery } from "../../../actor/internal/Envelope.js"
import { RemoteAsker } from "../../../actor/internal/fiber.js"
import { enter } from "../../../actor/internal/MailboxSlowPath.js"
import { CLOSED } from "../../../actor/internal/Status.js"
import * as Durations from "../../../time/Durations.js"
import { isByServer } from "./departure.js"

export interface EntityActor {
  /** Sends a message that is not persisted. It is lost if the actor ends. */
  readonly send: (message: Tagged) => Effect.Effect<unknown, unknown>
  /** Sends a persisted message, and returns when its handler has run. */
  readonly deliver: (message: Tagged) => Effect.Effect<unknown, unknown>
}

/** A persisted message without an outcome. */
interface Pending {
  readonly message: Tagged
  readonly asker: RemoteAsker
  readonly end: (outcome: Exit.Exit<unknown, unknown>) => void
  /** How many actors have stopped while they owed its answer. */
  debtors: number
}

type Ref = ActorRef.ActorRef<never>

/** The pause before a start, if the last one failed or its actor finished no persisted message. */
const pauseMillis = 1_000

/** A request fails when this many actors have stopped without its answer. Its own handler may be what stops them. */
const maxDebtors = 3

/** Starts the first actor. The last one stops with the Scope. */
export const make = <E>(spawn: Effect.Effect<Ref, E>): Effect.Effect<EntityActor, never, Scope.Scope | ActorSystem> =>
  Effect.gen(function*() {
    const system = yield* ActorSystem
    let actor = yield* Effect.orDie(spawn)
    // After `entityTerminationTimeout` no reply is stored, and the next runner gets the shard. So the handler must end.
    let isOverdue = false
    const untilStop = Effect.onError((cause) => Effect.sync(() => isOverdue ||= isByServer(cause)))
    yield* Effect.addFinalizer(() => system.stop(actor, { within: isOverdue ? 0 : undefined }))

    const pending = new Set<Pending>()
    const isNeeded = Effect.unsafeMakeLatch(false)
    let nextStart = yield* Deferred.make<void>()
    let isProgressing = true

    const replace = Effect.gen(function*() {
      yield* system.await(actor)
      if (pending.size === 0) yield* isNeeded.await
      else if (!isProgressing) yield* Durations.sleep(pauseMillis)
      const laterStart = yield* Deferred.make<void>()
      yield* Effect.map(persistently(spawn), (next) => {
        const started = nextStart
        actor = next
        nextStart = laterStart
        isProgressing = false
        isNeeded.unsafeClose()
        for (const one of pending) offer(cellOf(actor), one)
        Deferred.unsafeDone(started, Exit.void)
      })
    })
    // without an actor system, persisted messages wait until the entity stops, and stay in the storage
    yield* Effect.forever(replace).pipe(
      Effect.catchAll((closing) => Deferred.die(nextStart, closing)),
      Effect.interruptible,
      Effect.forkScoped
    )

    const send = (message: Tagged): Effect.Effect<unknown, unknown> =>
      Effect.suspend(() => {
        if (!cellOf(actor).accepting) {
          const started = Deferred.await(nextStart)
          isNeeded.unsafeOpen()
          return Effect.zipRight(started, send(message))
        }
        const ref = actor as ActorRef.ActorRef<Tagged> // the layer has compared the types
        return isRequest(message)
          ? ActorRef.ask(ref, message as Tagged & AnyRequest, { timeout: Duration.infinity })
          : ActorRef.tell(ref, message)
      })

    const deliver = (message: Tagged) =>
      Effect.async<unknown, unknown>((resume) => {
        const one: Pending = {
          message,
          asker: new RemoteAsker(),
          debtors: 0,
          end: (outcome) => {
            pending.delete(one)
            isProgressing = true
            resume(outcome)
          }
        }
        pending.add(one)
        if (cellOf(actor).accepting) offer(cellOf(actor), one)
        else isNeeded.unsafeOpen()
        return Effect.sync(() => {
          pending.delete(one)
          one.asker.leave()
        })
      })

    return {
      send: (message) => untilStop(send(message)),
      deliver: (message) => untilStop(reportStop(message, deliver(message)))
    }
  })

/** The supervision logs crashes, but no stops, and the sender of the message may not wait for its outcome. */
const reportStop = ({ _tag }: Tagged, delivery: Effect.Effect<unknown, unknown>): Effect.Effect<unknown, unknown> =>
  Effect.tapError(delivery, (error) =>
    error instanceof ActorTerminated && error.reason._tag === "Stopped"
      ? Effect.logWarning(`ActorEntity: ${_tag} is not handled again: ${error.message}`)
      : Effect.void)

/** `spawn` returns cells. */
const cellOf = (ref: Ref): Cell => ref as unknown as Cell

/** Repeats a start until `initial` succeeds. Fails when the actor system closes. */
const persistently = <E>(spawn: Effect.Effect<Ref, E>): Effect.Effect<Ref, SpawnError> =>
  Effect.catchAll(spawn, (error) =>
    error instanceof SpawnError && error.reason === "SystemClosing"
      ? Effect.fail(error)
      : Effect.logError("the actor of an entity could not start, and is tried again", error).pipe(
        Effect.zipRight(Durations.sleep(pauseMillis)),
        Effect.zipRight(persistently(spawn))
      ))

const offer = (cell: Cell, one: Pending): void => {
  const { asker, end, message } = one
  const onOutcome = (outcome: Exit.Exit<unknown, unknown>): void => {
    const error = Exit.isFailure(outcome) && outcome.cause._tag === "Fail" ? outcome.cause.error : undefined
    const isOwnEnd = error instanceof ActorTerminated && error.address.incarnation === cell.incarnation &&
      error.address.node === cell.system.node
    if (!isOwnEnd || (delivery.isStarted && error.reason._tag === "Failed")) return end(outcome)
    if (!delivery.isStarted || cell.system.closing) return
    // the message of an interrupted handler is disposed of before its actor closes
    if (cell.status !== CLOSED || ++one.debtors === maxDebtors) end(outcome)
  }
  const delivery = new Delivery(cell, message, onOutcome, asker, cell.system.deadlinesOf(Infinity).deadlines, Infinity)
  enter(cell, { message: delivery, resume: constVoid, waiting: true })
}
