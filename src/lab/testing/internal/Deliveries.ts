/**
 * The schedule of one run of a systematic search. Tasks run in the order in which they became ready. An actor handles
 * one message in a turn, and a fiber yields after each message that it sends.
 *
 * A run differs from this plain schedule by its delays. A delayed turn waits until a turn that conflicts with it has
 * run. If no such turn comes, the run is equivalent to one without that delay, and is abandoned. These are the sleep
 * sets of P. Godefroid, "Partial-Order Methods for the Verification of Concurrent Systems", 1996.
 *
 * Two kinds of turns begin without a task, and run at once unless they are delayed. A fiber that has started or woken
 * another one begins a new turn, because the other one could send first. And Effect starts and resumes fibers on the
 * stack of other code, so such a fiber has its turn within the turn of that code.
 *
 * Before it sends, a turn can change what other fibers do, as by taking from a `Queue` or completing a `Deferred`. So the
 * delay of a sender has a late form too, which begins at the operation that sends.
 */
import * as Semaphore from "effect/Semaphore"
import { CellImpl } from "../../../actor/internal/CellImpl.js"
import { DispatchLoop } from "../../../actor/internal/DispatchLoop.js"
import { Ask, Note } from "../../../actor/internal/Envelope.js"
import type { AnyFiber } from "../../../actor/internal/fiber.js"
import type { Ring } from "../../../actor/internal/Ring.js"
import type { Tagged } from "../../../actor/internal/types.js"
import * as Mailbox from "../../../actor/Mailbox.js"
import * as Globals from "./Globals.js"
import { messageText } from "./messageText.js"
import { type Order, type Search, type Stage, stock, type Task } from "./Order.js"
import { Simulator } from "./Simulator.js"

/** A turn that sends or delivers a message. Other turns are never delayed. */
export interface Turn {
  /** Its position among all turns of the run. */
  readonly index: number
  /** The hash of the run before it. */
  readonly hash: string
  isDelivery: boolean
  /** The actors and links whose queues it changes. */
  readonly queues: Set<string>
  /** The number of its operations up to its send, or 0. */
  sentAt: number
  /** True for a delay that lets these operations run first. */
  readonly isLate?: boolean
}

/** Returns the delays of a turn: the early one, and for a sender the late one. */
export const formsOf = (turn: Turn): ReadonlyArray<Turn> =>
  turn.isDelivery || turn.sentAt <= 1 ? [turn] : [turn, { ...turn, isLate: true }]

/** The turn that runs now. */
interface Running {
  readonly turn: Turn
  /** Whether a further run may delay it, if it sends or delivers. */
  readonly isCandidate: boolean
  /** Whether it has started or woken a fiber or an actor. */
  hasWoken: boolean
  operations: number
}

const conflict = (a: Turn, b: Turn): boolean =>
  (a.isDelivery && b.isDelivery) || [...a.queues].some((queue) => b.queues.has(queue))

/** Delayed turns continue after this number of turns without a conflict, because a fiber may spin until they have run. */
const patience = 500

export class Deliveries implements Order, Search {
  readonly search: Search = this
  /** The turns after the last delay that a further run can delay. */
  readonly candidates: Array<Turn> = []
  /** A line for each delivery. */
  readonly delivered: Array<string> = []
  /** The hashes before a delayed turn, if this run differs from the one in which the turn was found. */
  mismatch: readonly [string, string] | undefined
  isAbandoned = false
  hasSlowLink = false
  /** Whether a fiber that the search cannot schedule has sent a message without a turn of its own. */
  hasForeignSender = false
  private stage!: Stage
  private turns = 0
  private lastWake = 0
  private done = 0
  private present: Running | undefined
  /** The fiber whose next task is a delayed turn. */
  private yielding: { readonly fiber: AnyFiber; readonly turn: Turn } | undefined
  private delayed: Array<{ readonly turn: Turn; readonly task: Task }> = []
  private readonly links = new Map<string, Array<() => void>>()
  /** The trace entries of the messages in the mailboxes. */
  private readonly sends = new Map<CellImpl, Map<Tagged, Array<number>>>()
  private receiver: CellImpl | undefined

  constructor(private readonly delays: ReadonlyArray<Turn>) {}

  readonly quota = (): number => stock

  readonly attach = (stage: Stage): void => {
    this.stage = stage
  }

  readonly isBlocked = (ready: Ring<Task>): boolean => {
    this.conclude(ready)
    return this.isAbandoned = ready.length === 0 && this.delayed.length > 0
  }

  readonly next = (ready: Ring<Task>): Task | undefined => {
    const task = ready.shift()
    if (task === undefined) return undefined
    const delay = this.begin(ready.length > 0)
    if (delay === undefined) return task
    this.delayed.push({ turn: delay, task })
    return undefined
  }

  readonly nest = <A>(fiber: AnyFiber, run: (quota: number) => A): A => {
    const { present: outer, receiver } = this
    if (fiber === receiver?.fiber) return run(stock) // a handler begins in the turn of its delivery

    this.present = undefined
    this.receiver = undefined
    const result = run(this.beginFor(fiber) === "delayed" ? 0 : stock)
    this.conclude(this.stage.ready)

    this.yielding = undefined // a fiber may refuse to yield
    this.present = outer && { ...outer, hasWoken: true }
    this.receiver = receiver
    return result
  }

  readonly hold = (task: Task): boolean => {
    const { present, yielding } = this
    if (present !== undefined) present.hasWoken = true
    if (yielding === undefined || yielding.fiber !== task.fiber) return false
    this.yielding = undefined
    this.delayed.push({ turn: yielding.turn, task })
    return true
  }

  readonly mustYield = (fiber: AnyFiber): boolean => {
    const { present } = this
    if (present === undefined) return false
    const late = this.lateDelayOf(present)
    if (late === undefined && !present.hasWoken) return false
    this.conclude(this.stage.ready)
    if (late !== undefined) this.yielding = { fiber, turn: late }
    else if (this.beginFor(fiber) === "begun") return false
    this.stage.endTurn()
    return true
  }

  /** Counts an operation, and returns the delay that begins with it. */
  private lateDelayOf(present: Running): Turn | undefined {
    present.operations++
    const delay = this.delays[this.done]
    if (delay?.index !== present.turn.index || delay.sentAt !== present.operations) return undefined
    this.done++
    this.lastWake = delay.index
    return delay
  }

  /** Called when a fiber competes for a permit, or for room in a mailbox. */
  readonly onWait = (queue: string): void => this.touch(queue, false)

  /** Begins a turn for a fiber that is already running. If that turn is delayed, the fiber must yield. */
  private beginFor(fiber: AnyFiber): "begun" | "delayed" {
    const turn = this.begin(true)
    if (turn === undefined) return "begun"
    this.yielding = { fiber, turn }
    return "delayed"
  }

  /** Begins the next turn, or returns its delay. `hasRival` tells whether another turn could go first. */
  private begin(hasRival: boolean): Turn | undefined {
    const index = this.turns++
    const { hash } = this.stage.transcript
    const delay = this.delays[this.done]
    if (delay?.index !== index || delay.isLate === true) {
      const turn: Turn = { index, hash, isDelivery: false, queues: new Set(), sentAt: 0 }
      this.present = { turn, isCandidate: hasRival && delay === undefined, hasWoken: false, operations: 0 }
      return undefined
    }
    if (delay.hash !== hash) this.mismatch ??= [delay.hash, hash]
    this.done++
    this.lastWake = index
    return delay
  }

  /** Ends a turn, after the microtasks that it has caused. Returns the delayed turns that conflict with it to `ready`. */
  conclude(ready?: Ring<Task>): void {
    const { present } = this
    if (present === undefined) return
    const { isCandidate, turn } = present
    this.present = undefined
    if (isCandidate && (turn.isDelivery || turn.queues.size > 0)) this.candidates.push(turn)
    const isOverdue = this.turns - this.lastWake > patience
    const woken = this.delayed.filter((other) => isOverdue || conflict(other.turn, turn))
    if (woken.length === 0) return
    this.delayed = this.delayed.filter((other) => !woken.includes(other))
    for (const { task } of woken.toReversed()) ready?.unshift(task)
  }

  private touch(queue: string | undefined, isDelivery: boolean): void {
    if (this.present === undefined) return
    const { turn } = this.present
    turn.isDelivery ||= isDelivery
    if (queue !== undefined) turn.queues.add(queue)
  }

  /** A turn ends with its send. */
  private endWithSend(queue: string): void {
    this.touch(queue, false)
    if (this.present !== undefined) this.present.turn.sentAt = this.present.operations
    this.stage.endTurn()
  }

  /** Delivers a message of the network, after the earlier ones of its link. */
  readonly transmit = (link: string, text: string, deliver: () => void): void => {
    const queue = this.links.get(link) ?? []
    const turn = () => {
      this.touch(undefined, true)
      queue[0]!()
      queue.shift()
      if (queue.length > 0) this.stage.soon(turn, undefined)
    }
    this.links.set(link, queue)
    this.endWithSend(link)
    const length = queue.push(() => {
      this.delivered.push(`${link} ${text}`)
      deliver()
    })
    if (length === 1) this.stage.soon(turn, undefined)
  }

  onSend(cell: CellImpl, entry: Tagged): void {
    if (this.present?.turn.queues.size !== 0 && this.stage.isFiberForeign()) this.hasForeignSender = true
    this.endWithSend(nameOf(cell))
    const index = this.stage.record(this.receiver?.path, "send", () => `to ${cell.path}: ${textOf(entry)}`)
    const sends = this.sends.get(cell) ?? new Map<Tagged, Array<number>>()
    this.sends.set(cell, sends.set(entry, [...sends.get(entry) ?? [], index]))
  }

  /** Gives a ready actor a turn of its own, instead of a place in the queue of its dispatcher. */
  onReady(cell: CellImpl): void {
    this.stage.soon(() => {
      const entry = cell.mailbox.peek()
      if (entry !== undefined) {
        // a delivery makes room, which matters to a sender only if the mailbox can fill
        this.touch(cell.options.mailbox.capacity < Mailbox.standard.capacity ? nameOf(cell) : undefined, true)
        const text = textOf(entry)
        this.delivered.push(`${nameOf(cell)} ${text}`)
        this.stage.record(cell.path, "receive", () => text, this.sends.get(cell)?.get(entry)?.shift())
      }
      this.receiver = cell
      cell.run(1)
      if (cell.endBatch()) this.onReady(cell)
      this.receiver = undefined
    }, cell.inherited)
  }
}

const nameOf = ({ path, system }: CellImpl): string => `${system.node}${path}`

const textOf = (entry: Tagged): string =>
  entry instanceof Note
    ? "a timer, a signal or the result of a pipe"
    : messageText(entry instanceof Ask ? entry.message : entry)

const current = (): Deliveries | undefined => {
  const world = Globals.current()
  return world instanceof Simulator && world.search instanceof Deliveries ? world.search : undefined
}

type Send = (this: CellImpl, entry: Tagged) => unknown
type Offer = (this: CellImpl, message: Tagged) => unknown
type Schedule = (this: DispatchLoop, cell: CellImpl) => void

/** Each take of a permit reads `free`, and Effect does not export the class. */
const observeSemaphores = (): () => void => {
  const prototype = Object.getPrototypeOf(Semaphore.makeUnsafe(1)) as object
  const real = Object.getOwnPropertyDescriptor(prototype, "free")!
  Object.defineProperty(prototype, "free", {
    get(this: { readonly waiters: ReadonlySet<unknown> }) {
      const free = real.get!.call(this) as number
      // the order of the waiters has already decided who gets a permit that is handed over
      if (free <= 0 || this.waiters.size === 0) current()?.onWait("a semaphore")
      return free
    }
  })
  return () => Object.defineProperty(prototype, "free", real)
}

/**
 * Reports the messages and the ready actors to the current search. It replaces methods of the actor runtime while a
 * search runs, so that the paths of production need no hooks.
 */
export const observeActors: () => () => void = Globals.shared(() => [
  observeSemaphores(),
  ...["tell", "ask", "note"].map((name) =>
    Globals.replace<Send>(CellImpl.prototype, name, (real) =>
      function(entry) {
        current()?.onSend(this, entry)
        return real.call(this, entry)
      })
  ),
  Globals.replace<Offer>(CellImpl.prototype, "offer", (real) =>
    function(message) {
      const waitForRoom = real.call(this, message)
      if (waitForRoom !== undefined) current()?.onWait(nameOf(this))
      return waitForRoom
    }),
  Globals.replace<Schedule>(DispatchLoop.prototype, "schedule", (real) =>
    function(cell) {
      const deliveries = current()
      if (deliveries === undefined) real.call(this, cell)
      else deliveries.onReady(cell)
    })
])
