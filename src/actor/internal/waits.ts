/**
 * The waits of one actor for another: for an answer, for room in a mailbox, or for a start or a stop. They form a graph,
 * and a cycle in it is a deadlock. Only the fiber that runs an actor's handlers and `initial` counts as that actor,
 * because nothing shows at once whether it awaits a fiber that it has forked. `stalls.ts` ends the cycles that lead
 * through a restart or a termination.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import { AskCycle } from "../ActorError.js"
import type { Address, Terminated } from "../DeathWatch.js"
import { actorOf, ownerOf } from "./actorFiber.js"
import { admit, enter, maxExcess, roomOf, withdraw } from "./Capacity.js"
import type { Cell } from "./Cell.js"
import { Ask, type Target } from "./Envelope.js"
import { type AnyFiber, askerOf, awaitAnswer, fork, interrupt, withFiber } from "./fiber.js"
import { check, checkBehind, isWithin, onWait } from "./stalls.js"
import { BUSY } from "./Status.js"
import type { Tagged } from "./types.js"

/**
 * Sends a request from a fiber and waits for the answer. The actor checks whether the asker was interrupted before it
 * handles the request.
 */
export const askFromFiber = (cell: Cell, message: Tagged, millis: number): Effect.Effect<unknown, unknown> =>
  withFiber((fiber: AnyFiber) => {
    const owner = ownerOf(fiber)
    const asker = owner?.fiber === fiber ? owner : undefined
    const gone = askerOf(fiber)
    return awaitAnswer(fiber, gone, (resume) => {
      // the search and the wait are one step, or two actors could close a cycle at the same time and both miss it
      if (asker !== undefined) {
        admitSenders(asker)
        const chain = cycle(asker, cell.local ?? cell)
        if (chain !== undefined) return resume(Effect.die(new AskCycle({ chain })))
      }

      const { deadlines, now } = cell.system.deadlinesOf(millis)
      const ask = new Ask(cell, message, resume, gone, deadlines, now + millis)
      if (owner === undefined) return cell.ask(ask)
      ask.owner = owner
      if (asker !== undefined || owner.extras?.closer === fiber) owner.asking = ask
      cell.ask(ask)
      onWait(ask.target, ask)
    })
  })

/**
 * Adds a message to a full mailbox when it has room. No actor waits for room that only it can make: such a message enters
 * beyond the capacity. The sender is the actor that calls this function, because a broadcast runs the result in a fork.
 */
export const tellWhenRoom = (cell: Cell, message: Tagged): Effect.Effect<void> => {
  const fiber = Fiber.getCurrent()
  const from = fiber && actorOf(fiber)
  const owner = fiber && ownerOf(fiber)
  if (fiber !== undefined && from === undefined && owner === cell && !unawaited.has(fiber)) {
    return tellFromFork(cell, message, fiber)
  }
  return Microtask.callback<void>((resume) => {
    if (from !== undefined) admitSenders(from)
    // there may be room by now: Effect may have run other fibers in between
    if (from !== undefined && cell.accepting && cell.mailbox.length >= cell.bound) {
      if (isAwaitedBy(cell, from)) return resume(exceed(cell, message))
      const chain = cycle(from, cell)
      if (chain !== undefined) return resume(Effect.die(new AskCycle({ chain })))
    }

    const waiter = fiber && waiterOf(fiber)
    const receivers = waiter === undefined ? undefined : (waiter.more.receivers ??= new Set())
    const onEntered = (): void => {
      receivers?.delete(cell)
      resume(Effect.void)
    }
    const sender = { message, resume: onEntered, owner, waiting: true }
    receivers?.add(cell)
    enter(cell, sender)
    onWait(cell, sender)
    return Effect.sync(() => {
      receivers?.delete(cell)
      withdraw(cell, sender)
    })
  })
}

/** The forked fibers that their actor has made room for, and so does not await. */
const unawaited = new WeakSet<AnyFiber>()

/** How long a fiber waits for the mailbox of the actor that has forked it, before that actor is taken to await it. */
const forkPatienceMillis = 3_000

/** A handler may await the fibers that it forks, as in a concurrent `Effect.forEach`. Only a stuck actor shows that. */
const tellFromFork = (cell: Cell, message: Tagged, fiber: AnyFiber): Effect.Effect<void> =>
  Microtask.callback<void>((resume) => {
    const { current, more } = cell
    const mayExceed = () => cell.accepting && cell.status === BUSY && roomOf(cell) > -maxExcess
    if (more.awaitsForks && mayExceed()) return resume(exceed(cell, message))

    const onEntered = (): void => {
      unawaited.add(fiber)
      interrupt(timer)
      resume(Effect.void)
    }
    const sender = { message, resume: onEntered, owner: cell, waiting: true }
    const watch = (before: unknown): Effect.Effect<void> =>
      Effect.flatMap(Effect.sleep(forkPatienceMillis), () => {
        if (cell.status !== BUSY || cell.current !== before) return watch(cell.current)
        if (!cell.accepting) return Effect.void
        if (!mayExceed()) return warnOfOverflow(cell, message)
        more.awaitsForks = true
        withdraw(cell, sender)
        resume(exceed(cell, message))
        return Effect.void
      })
    const timer = fork(cell.inherited, watch(current))
    enter(cell, sender)
    onWait(cell, sender)
    return Effect.sync(() => {
      interrupt(timer)
      withdraw(cell, sender)
    })
  })

/** Returns the wait for the start of `cell`, which `begin` creates. Records it if the caller is an actor. */
export const attending = <A, E>(cell: Cell, begin: () => Effect.Effect<A, E>): Effect.Effect<A, E> => {
  const actor = actorHere()
  if (actor === undefined) return begin()

  const { more } = actor
  admitSenders(actor)
  more.attended = cell
  return Effect.ensuring(
    begin(),
    Effect.sync(() => {
      more.attended = undefined
    })
  )
}

/**
 * Calls `begin`, and waits until an actor has terminated. Returns what `otherwise` makes of the calling actor, if the
 * termination would have to wait for that one.
 */
export const awaitEnd = <A>(
  cell: Cell,
  begin: () => void,
  otherwise: (caller: Cell) => Effect.Effect<A>
): Effect.Effect<Terminated | A> =>
  withFiber((fiber) =>
    Microtask.callback<Terminated | A>((resume) => {
      if (cell.terminated !== undefined) return resume(Effect.succeed(cell.terminated))
      const caller = "siblings" in cell ? waiterOf(fiber) : undefined
      if (caller !== undefined && isWithin(caller, cell)) {
        begin()
        return resume(otherwise(caller))
      }

      const watcher = (terminated: Terminated): void => {
        forget()
        resume(Effect.succeed(terminated))
      }
      const forget = (): void => {
        if (caller !== undefined) caller.more.attended = caller.more.endWait = undefined
      }
      const leave = (): void => {
        forget()
        cell.watchers?.delete(watcher)
      }
      if (caller !== undefined) {
        admitSenders(caller)
        caller.more.attended = cell
        caller.more.endWait = () => {
          leave()
          resume(otherwise(caller))
        }
        // an actor that runs nothing waits for nobody, and its later waits are checked when they begin
        if (cell.status >= BUSY || (cell.children?.size ?? 0) > 0) {
          check(caller)
          checkBehind(cell)
        }
      }
      ;(cell.watchers ??= new Set()).add(watcher)
      begin()
      return Effect.sync(leave)
    })
  )

/** Returns the actor whose handlers, `stopping` or finalizers run in this fiber. */
const waiterOf = (fiber: AnyFiber): Cell | undefined => {
  const owner = ownerOf(fiber)
  return owner?.fiber === fiber || owner?.extras?.closer === fiber ? owner : undefined
}

const actorHere = (): Cell | undefined => {
  const fiber = Fiber.getCurrent()
  return fiber && actorOf(fiber)
}

/**
 * Hands out the room that an actor has made in its present batch, before it waits for another actor. A sender that waits
 * for such room is not deadlocked.
 */
const admitSenders = (cell: Cell): void => {
  if (cell.extras !== undefined && cell.extras.senders.length > 0) admit(cell, cell.extras)
}

/** Whether `sender` is the receiver, or belongs to an actor for whose start or stop the receiver waits. */
const isAwaitedBy = (receiver: Cell, sender: Cell): boolean => {
  const attended = receiver.extras?.attended
  return sender === receiver || (attended !== undefined && isWithin(sender, attended))
}

/** Adds a message beyond the capacity. It overtakes the senders that wait, and none of them is its own. */
const exceed = (cell: Cell, message: Tagged): Effect.Effect<void> => {
  if (roomOf(cell) > -maxExcess) {
    cell.enqueue(message)
    return Effect.void
  }
  cell.system.deadLetter(cell, message, "overflow")
  return Effect.die(new Error(`${cell.path} cannot tell itself: ${overflowOf(cell, message)}`))
}

const warned = new WeakSet<Cell>()

/** The fork may only be a producer beside a slow handler, so it goes on waiting. */
const warnOfOverflow = (cell: Cell, message: Tagged): Effect.Effect<void> => {
  if (warned.has(cell)) return Effect.void
  warned.add(cell)
  return ObservedLog.warning(`${cell.path} may be waiting for itself: ${overflowOf(cell, message)}`)
}

const overflowOf = ({ options }: Cell, { _tag }: Tagged): string =>
  `its mailbox has no room for ${_tag}. It is ${maxExcess} messages over its capacity of ${options.mailbox.capacity}, and ` +
  "only this actor can make room. Keep the pending work in its state, or spawn it with a larger `mailbox`"

/** Returns the chain of waiting actors that leads from `target` back to `waiter`, with `waiter` at both ends. */
const cycle = (waiter: Cell, target: Target): ReadonlyArray<Address> | undefined => {
  if (target.status !== BUSY) return undefined

  // a breadth-first search: the loop also visits the entries that it adds
  const reachedFrom = new Map<Target, Target | undefined>().set(target, undefined)
  for (const at of reachedFrom.keys()) {
    if (at === waiter) break
    for (const next of awaitedBy(at)) if (!reachedFrom.has(next)) reachedFrom.set(next, at)
  }
  if (!reachedFrom.has(waiter)) return undefined

  const chain: Array<Address> = []
  for (let at: Target | undefined = waiter; at !== undefined; at = reachedFrom.get(at)) chain.push(at.address)
  return [waiter.address, ...chain.toReversed()]
}

/** Returns the actors that must go on before this one can. A wait for a termination is left to `stalls.ts`. */
const awaitedBy = ({ asking, extras, status }: Target): ReadonlyArray<Target> => {
  if (status !== BUSY) return []
  if (asking?.pending === true) return asking.isForwarded ? [] : [asking.target]
  if (extras?.attended?.extras?.starter !== undefined) return [extras.attended]
  return [...extras?.receivers ?? []]
}
