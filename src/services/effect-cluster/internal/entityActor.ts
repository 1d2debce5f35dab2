/**
 * The actor of one active entity. If the actor ends before the entity, the next message starts another one.
 *
 * The cluster stores every outcome of a persisted message, and never delivers the message again. So such a message has
 * an outcome only when its handler has ended by itself. Until then it waits for room in the mailbox, and passes from
 * an actor that ends to the next one, in the order of arrival. So does a message that was acknowledged in the mailbox.
 *
 * @internal
 */
import type { CurrentAddress } from "effect/cluster/Entity"
import type { Sharding } from "effect/cluster/Sharding"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import { constUndefined, constVoid } from "effect/Function"
import type * as Scope from "effect/Scope"
import type { AnyRequest, Tagged } from "../../../actor/Actor.js"
import { ActorTerminated, SpawnError } from "../../../actor/ActorError.js"
import * as ActorRef from "../../../actor/ActorRef.js"
import { ActorSystem } from "../../../actor/ActorSystem.js"
import { enter } from "../../../actor/internal/Capacity.js"
import type { Cell } from "../../../actor/internal/Cell.js"
import { isRequest } from "../../../actor/internal/DeclaredFailures.js"
import { Delivery, Note } from "../../../actor/internal/Envelope.js"
import { RemoteAsker } from "../../../actor/internal/fiber.js"
import { CLOSED } from "../../../actor/internal/Status.js"
import { onlyError } from "../../../fibers/Causes.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import * as Durations from "../../../time/Durations.js"
import * as Occupancy from "./occupancy.js"
import { isStop } from "./retry.js"

export interface EntityActor {
  /** Sends a message that is not persisted. A request fails if the actor ends. */
  readonly send: (message: Tagged) => Effect.Effect<unknown, unknown>
  /** Sends a persisted message, and returns when its handler has run. */
  readonly deliver: (message: Tagged) => Effect.Effect<unknown, unknown>
  /** The handler of `Occupy`. */
  readonly stayActive: () => Effect.Effect<unknown, unknown>
}

/** A message without an outcome that outlives its actor. */
interface Pending {
  readonly message: Tagged
  readonly asker: RemoteAsker
  /** Called when it is in a mailbox. */
  readonly entered: () => void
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
export const make = <E>(
  spawn: Effect.Effect<Ref, E>
): Effect.Effect<EntityActor, never, Scope.Scope | ActorSystem | Sharding | CurrentAddress> =>
  Effect.gen(function*() {
    const system = yield* ActorSystem
    let actor = yield* Effect.orDie(spawn)
    // After `entityTerminationTimeout` no reply is stored, and the next runner gets the shard. So the handler must end.
    let isOverdue = false
    const untilStop = Effect.onError((cause) =>
      Effect.map(Effect.fiberId, (id) => void (isOverdue ||= isStop(cause, id)))
    )
    yield* Effect.addFinalizer(() => system.stop(actor, { within: isOverdue ? 0 : undefined }))

    const pending = new Set<Pending>()
    const isSettled = new Microtask.Latch(true)
    const remove = (one: Pending) => pending.delete(one) && pending.size === 0 && isSettled.openUnsafe()
    const isNeeded = new Microtask.Latch(false)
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
        isNeeded.closeUnsafe()
        for (const one of pending) offer(cellOf(actor), one)
        Deferred.doneUnsafe(started, Exit.void)
      })
    })
    // without an actor system, persisted messages wait until the entity stops, and stay in the storage
    const replacer = yield* Microtask.forever(replace).pipe(
      Effect.tapError((closing) => Deferred.die(nextStart, closing)),
      Effect.flip,
      Effect.interruptible,
      Microtask.forkScoped
    )

    const ask = (request: Tagged & AnyRequest): Effect.Effect<unknown, unknown> =>
      Effect.suspend(() => {
        const ref = actor as ActorRef.ActorRef<Tagged> // the layer has compared the types
        if (cellOf(actor).accepting) return ActorRef.ask(ref, request, { timeout: Duration.infinity })
        const started = Microtask.awaitDeferred(nextStart)
        isNeeded.openUnsafe()
        return Effect.andThen(started, ask(request))
      })

    const deliver: Deliver = (message, entered) =>
      Microtask.callback<unknown, unknown>((resume) => {
        const one: Pending = {
          message,
          asker: new RemoteAsker(),
          debtors: 0,
          entered,
          end: (outcome) => {
            remove(one)
            isProgressing = true
            resume(outcome)
          }
        }
        pending.add(one)
        isSettled.closeUnsafe()
        if (cellOf(actor).accepting) offer(cellOf(actor), one)
        else isNeeded.openUnsafe()
        return Effect.sync(() => {
          remove(one)
          one.asker.leave()
        })
      }).pipe((delivery) => reportStop(message, delivery))

    const isBusy = () => pending.size > 0 || hasWork(cellOf(actor))
    const progress = Effect.suspend(() => pending.size > 0 ? isSettled.await : endOfMailbox(cellOf(actor)))
    const { handler, occupy } = yield* Occupancy.make(isBusy, progress)
    const tell = yield* makeTell(deliver, occupy, Fiber.join(replacer))
    const occupyAfter = afterLast(Effect.when(occupy, Effect.sync(isBusy)))
    const serve = (request: Effect.Effect<unknown, unknown>) => occupyAfter(untilStop(request))
    return {
      send: (message) => serve(isRequest(message) ? ask(message as Tagged & AnyRequest) : tell(message)),
      deliver: (message) => serve(deliver(message, constVoid)),
      stayActive: () => untilStop(handler())
    }
  })

type Deliver = (message: Tagged, entered: () => void) => Effect.Effect<unknown, unknown>

/**
 * Returns a function that acknowledges a message when it is in the mailbox. If the entity cannot be kept active for the
 * message, its sender waits until it was handled. `closing` returns when no actor can start any more.
 */
const makeTell = (deliver: Deliver, occupy: Effect.Effect<boolean>, closing: Effect.Effect<SpawnError>) =>
  Effect.gen(function*() {
    const deliveries = yield* FiberSet.make()
    const runFork = yield* FiberSet.runtime(deliveries)()
    yield* Effect.addFinalizer(() =>
      Effect.flatMap(FiberSet.size(deliveries), (lost) =>
        lost === 0 ? Effect.void : ObservedLog.warning(
          `ActorEntity: an entity had to stop before it had handled ${lost} messages that are not persisted. ` +
            "Annotate them with Persisted, or raise entityTerminationTimeout"
        ))
    )
    let refusal: Effect.Effect<never> | undefined
    const refuse = (error: SpawnError) => {
      refusal = Effect.die(error)
      return FiberSet.clear(deliveries)
    }
    yield* Microtask.forkScoped(Effect.interruptible(Effect.flatMap(closing, refuse)))

    const tell = (message: Tagged): Effect.Effect<void> => {
      const hasEntered = new Microtask.Latch()
      const delivery = runFork(Effect.interruptible(Effect.ignore(deliver(message, () => hasEntered.openUnsafe()))))
      delivery.addObserver(() => hasEntered.openUnsafe())
      return hasEntered.await.pipe(
        Effect.andThen(
          Effect.flatMap(occupy, (isOccupied) => isOccupied ? Effect.void : Microtask.awaitFiber(delivery))
        ),
        Effect.flatMap(() => refusal ?? Effect.void),
        Effect.onInterrupt(() => Fiber.interrupt(delivery))
      )
    }
    return (message: Tagged) => Effect.suspend(() => refusal ?? tell(message))
  })

/**
 * Runs `last` whenever the only open request ends. The actor may have sent messages to itself, and a handler may outlast
 * its request.
 */
const afterLast = (last: Effect.Effect<unknown>) => {
  let requests = 0
  return (request: Effect.Effect<unknown, unknown>) =>
    Effect.acquireUseRelease(
      Effect.sync(() => requests++),
      () => request,
      () => Effect.when(last, Effect.sync(() => --requests === 0))
    )
}

/** The notes of timers and watches do not count. */
const hasWork = ({ current, halt, mailbox, notes }: Cell): boolean =>
  !halt && (current !== undefined || mailbox.length > notes)

/** Returns when the present entries of the mailbox were handled or disposed of. */
const endOfMailbox = (cell: Cell): Effect.Effect<void> =>
  Microtask.callback<void>((resume) => {
    if (hasWork(cell)) cell.note(new Note(constUndefined, () => resume(Effect.void)))
    else resume(Effect.void)
  })

/** The supervision logs crashes, but no stops, and the sender of the message may not wait for its outcome. */
const reportStop = ({ _tag }: Tagged, delivery: Effect.Effect<unknown, unknown>): Effect.Effect<unknown, unknown> =>
  Effect.tapError(delivery, (error) =>
    error instanceof ActorTerminated && error.reason._tag === "Stopped"
      ? ObservedLog.warning(`ActorEntity: ${_tag} is not handled again: ${error.message}`)
      : Effect.void)

/** `spawn` returns cells. */
const cellOf = (ref: Ref): Cell => ref as unknown as Cell

/** Repeats a start until `initial` succeeds. Fails when the actor system closes. */
const persistently = <E>(spawn: Effect.Effect<Ref, E>): Effect.Effect<Ref, SpawnError> =>
  Effect.catch(spawn, (error) =>
    error instanceof SpawnError && error.reason === "SystemClosing"
      ? Effect.fail(error)
      : ObservedLog.error("the actor of an entity could not start, and is tried again", error).pipe(
        Effect.andThen(Durations.sleep(pauseMillis)),
        Effect.andThen(persistently(spawn))
      ))

const offer = (cell: Cell, one: Pending): void => {
  const { asker, end, message } = one
  const onOutcome = (outcome: Exit.Exit<unknown, unknown>): void => {
    const error = Exit.isFailure(outcome) ? onlyError(outcome.cause) : undefined
    const isOwnEnd = error instanceof ActorTerminated && error.address.incarnation === cell.incarnation &&
      error.address.node === cell.system.node
    if (!isOwnEnd || (delivery.isStarted && error.reason._tag === "Failed")) return end(outcome)
    if (!delivery.isStarted || cell.system.closing) return
    // the message of an interrupted handler is disposed of before its actor closes
    if (cell.status !== CLOSED || ++one.debtors === maxDebtors) end(outcome)
  }
  const delivery = new Delivery(cell, message, onOutcome, asker, cell.system.deadlinesOf(Infinity).deadlines, Infinity)
  enter(cell, { message: delivery, resume: one.entered, waiting: true })
}
