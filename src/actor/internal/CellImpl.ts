/**
 * The hot path of an actor: mailbox, state and scheduling (`Status.ts`). `Lifecycle.ts` handles crashes and terminations.
 *
 * While the actor is IDLE, READY or RUNNING, its fiber is parked or has not started. The Effect of a handler runs in this
 * fiber, synchronously until it first waits. If it never waits, the fiber parks again and the batch continues.
 * `shortPath.ts` runs its first steps without waking the fiber.
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { refusePromise } from "../../core/internal/promises.js"
import { compareByIdentity } from "../../fibers/Identity.js"
import type { Address, Reason, Terminated } from "../DeathWatch.js"
import { childrenOf, endLater, resumeHere, withActor } from "./actorFiber.js"
import { admit, capacityOf, hold, release } from "./Capacity.js"
import { type Cell, type CellOptions, Extras, type GroupLifecycle, type System } from "./Cell.js"
import type { Children } from "./Children.js"
import { Declared, declared, isRequest } from "./DeclaredFailures.js"
import type { DispatchLoop, Runnable } from "./DispatchLoop.js"
import { Answered, Ask, askTag, Delivery, isAsked, isSpecial, Note, noteTag, type Watcher } from "./Envelope.js"
import { type AnyExit, type AnyFiber, hasFinalizers, interrupt, type References } from "./fiber.js"
import { asState, isGenerator } from "./generators.js"
import type { Table } from "./Handlers.js"
import * as Lifecycle from "./Lifecycle.js"
import * as SlowPath from "./MailboxSlowPath.js"
import { Ring } from "./Ring.js"
import { runShort } from "./shortPath.js"
import { BUSY, CLOSED, GATED, IDLE, READY, RUNNING } from "./Status.js"
import { type Definition, type Tagged, TypeId, type Verdict } from "./types.js"
import { tellWhenRoom } from "./waits.js"

const wake = Effect.succeed(Symbol.for("synod/wake"))
const woken = Symbol.for("synod/wake")

export class CellImpl implements Cell, Runnable {
  // Frequently used fields come first. Flags are compared with constants: a truth test took a fifth of a `tell`.
  status = BUSY
  accepting = true
  halt = false
  stopRequested = false
  bound: number
  table: Table
  state: unknown = undefined
  extras: Extras | undefined = undefined
  private readonly afterEach: ((state: unknown) => unknown) | undefined
  private readonly dispatch: DispatchLoop
  readonly mailbox = new Ring<Tagged>()

  current: Tagged | undefined = undefined
  alive = true
  instance = 1
  fiber: AnyFiber | undefined = undefined
  scope: Scope.Closeable | undefined = undefined
  /** Whether the context of the fiber contains the Scope. */
  private scoped = false
  children: Children<Cell> | undefined = undefined
  elder: Cell | undefined = undefined
  younger: Cell | undefined = undefined
  watchers: Set<Watcher> | undefined = undefined
  terminated: Terminated | undefined = undefined
  asking: Ask | undefined = undefined
  self: { end(): void } | undefined = undefined
  group: GroupLifecycle | undefined = undefined
  verdict: Reason | undefined = undefined
  notes = 0
  hasThrown = false
  isHere = false
  /** Whether the fiber has left the end of its batch to the dispatcher. */
  private isBatchOpen = false
  /** The number of messages that may still be handled in this batch. */
  private left = 0
  /** Resumes the parked fiber on interruption. Reused, because the garbage collector would copy a new function. */
  private parked: Effect.Effect<unknown, unknown> | undefined = undefined

  constructor(
    readonly system: System,
    readonly parent: Cell | undefined,
    readonly siblings: Children<Cell>,
    readonly name: string,
    readonly incarnation: number,
    readonly definition: Definition,
    readonly options: CellOptions,
    readonly inherited: References
  ) {
    this.bound = capacityOf(options.mailbox)
    this.afterEach = definition.afterBatch as ((state: unknown) => unknown) | undefined // gets only its own states
    this.dispatch = system.dispatch
    this.table = system.noHandlers
  }

  get [TypeId](): (message: never) => void {
    return () => {}
  }

  get path(): string {
    return this.parent === undefined ? `/${this.name}` : `${this.parent.path}/${this.name}`
  }

  get address(): Address {
    return { node: this.system.node, path: this.path, incarnation: this.incarnation }
  }

  get more(): Extras {
    return this.extras ??= new Extras()
  }

  // ---- sending

  tell(message: Tagged): Verdict {
    if (this.accepting === false) return this.refuse(message)
    if (this.mailbox.length >= this.bound) return this.overflow(message)
    this.enqueue(message)
    return "enqueued"
  }

  offer(message: Tagged): Effect.Effect<void> | undefined {
    const { overflow } = this.options.mailbox
    if (overflow !== "suspend" || !this.accepting || this.mailbox.length < this.bound) {
      this.tell(message)
      return undefined
    }
    return tellWhenRoom(this, message)
  }

  ask(ask: Ask): void {
    if (!this.accepting) {
      SlowPath.deadLetter(this, ask, "terminated", true)
      return SlowPath.endAsk(ask, this.terminated?.reason ?? { _tag: "Stopped" })
    }
    if (this.mailbox.length >= this.bound && !SlowPath.makeRoom(this)) return SlowPath.lose(this, ask)
    if (ask.deadline < Number.POSITIVE_INFINITY) ask.deadlines.add(ask)
    this.enqueue(ask)
    if (this.extras?.isCrowded === true) hold(this, ask)
  }

  note(note: Note): void {
    if (this.status === CLOSED || this.halt) return
    this.notes++
    this.bound++
    this.enqueue(note)
  }

  enqueue(entry: Tagged): void {
    this.mailbox.push(entry)
    if (this.status === IDLE) {
      this.status = READY
      this.dispatch.schedule(this)
    }
  }

  private refuse(message: Tagged): Verdict {
    SlowPath.deadLetter(this, message, "terminated", true)
    return "terminated"
  }

  private overflow(message: Tagged): Verdict {
    if (SlowPath.makeRoom(this)) {
      this.enqueue(message)
      return "enqueued"
    }
    SlowPath.deadLetter(this, message, "overflow")
    return "dropped"
  }

  // ---- running, on the dispatcher's stack

  waiting(): number {
    return this.mailbox.length
  }

  run(limit: number): number {
    if (this.status > RUNNING) return 0 // an earlier part of this batch left the turn to the fiber
    this.left = limit
    const effect = this.take()
    if (effect !== undefined) this.runHere(effect)
    return limit - this.left
  }

  /** Handles messages until a handler returns an Effect, and returns this Effect. */
  private take(): Effect.Effect<unknown, unknown, unknown> | undefined {
    this.status = RUNNING
    let { left } = this
    let effect: Effect.Effect<unknown, unknown, unknown> | undefined
    while (left > 0 && this.halt === false && effect === undefined) {
      const entry = this.mailbox.shift()
      if (entry === undefined) break
      left--
      effect = this.handle(entry)
    }
    this.left = left
    return effect
  }

  /** Runs an Effect and the rest of the batch. Once an Effect has woken the fiber, the fiber handles that rest. */
  private runHere(first: Effect.Effect<unknown, unknown, unknown>): void {
    const { fiber } = this
    this.status = BUSY
    this.isHere = true
    if (fiber === undefined || this.system.isTraced === true) resumeHere(this, first)
    else {
      let effect: typeof first | undefined = first
      while (runShort(fiber, effect, this) && (effect = this.take()) !== undefined) this.status = BUSY
    }
    this.isHere = false
    if (this.status === RUNNING) return
    this.dispatch.waits++ // or the instance has ended
    // only a handler that waits needs a deadline, which costs several times as much as a short-lived actor
    if (this.stopRequested && this.alive && this.status === BUSY) {
      Lifecycle.armDeadline(this, this.options.shutdownMillis)
    }
  }

  endBatch(): boolean {
    if (this.status !== RUNNING) return false // the fiber has the turn
    if (this.extras !== undefined) admit(this, this.extras)
    const effect = this.afterBatch()
    if (effect !== undefined || this.isDone()) {
      this.status = BUSY
      this.alive = effect !== undefined // after a crash the supervision may restart the actor
      resumeHere(this, effect ?? wake)
      return false
    }
    const hasMessages = this.mailbox.length > 0
    this.status = hasMessages ? READY : IDLE
    return hasMessages
  }

  /** Handles one mailbox entry. Returns an Effect if the fiber has to run one. */
  private handle(entry: Tagged): Effect.Effect<unknown, unknown, unknown> | undefined {
    try {
      const handler = this.table.find(entry._tag)
      const result = handler === undefined ? this.special(entry) : handler(this.state, entry)
      if (result !== this.state) {
        if (typeof result === "object" && result !== null && (isSpecial(result) || isGenerator(result))) {
          this.current = entry
          return this.resolve(entry, isGenerator(result) ? asState(result, this.state, entry._tag) : result)
        }
        this.state = this.checked(result)
      }
      if (handler === undefined) this.current = undefined
    } catch (defect) {
      this.current = entry
      return Effect.die(defect)
    }
    return undefined
  }

  /** Handles entries that are not plain messages, and messages without a handler. */
  private special(entry: Tagged): unknown {
    this.current = entry
    if (entry instanceof Ask && entry._tag === askTag) {
      if (entry.place !== undefined) release(this, entry)
      if (!entry.isWanted()) {
        entry.deadlines.remove(entry)
        return this.state
      }
      const { message } = entry
      if (this.table.find(message._tag) === undefined) SlowPath.endAsk(entry, SlowPath.unknownTag(message))
      entry.mayHaveRun = true
      if (!(entry instanceof Delivery)) return this.deliver(message)
      entry.isStarted = true
      return this.deliverAndReport(entry, message)
    }
    if (entry instanceof Note && entry._tag === noteTag) {
      this.notes--
      this.bound--
      entry.message = entry.open()
      return this.deliverAndReport(entry, entry.message)
    }
    return this.deliver(entry)
  }

  /** Reports the entry as handled if the handler returns a plain state. `settle` does so after an Effect. */
  private deliverAndReport(entry: Note | Delivery, message: Tagged | undefined): unknown {
    const result = message === undefined ? this.state : this.deliver(message)
    if (typeof result !== "object" || result === null || !isSpecial(result)) {
      this.checked(result)
      entry.handled?.()
    }
    return result
  }

  /** Returns the next state. Throws if it is a Promise, unless the actor has had one as its state from the start. */
  private checked(next: unknown): unknown {
    if (typeof next === "object" && next instanceof Promise && !(this.state instanceof Promise)) {
      refusePromise(next, `a handler of ${this.path}`)
    }
    return next
  }

  private deliver(message: Tagged): unknown {
    const handler = this.table.find(message._tag)
    if (handler !== undefined) return handler(this.state, message)
    SlowPath.deadLetter(this, message, "undecodable")
    return this.state
  }

  /** Handles a result that is an answer or an Effect, not a plain state. */
  private resolve(entry: Tagged, result: object): Effect.Effect<unknown, unknown, unknown> | undefined {
    if (result instanceof Answered) {
      this.answer(entry, result)
      return undefined
    }
    const effect = result as Effect.Effect<unknown, unknown, unknown> // `isSpecial` found the type id of an Effect
    const content = entry instanceof Note ? entry.message : entry
    const declares = isAsked(content) || (content !== undefined && isRequest(content))
    // the first test is faster, because all callers of `isExit` share its type feedback
    if ((result as Partial<Tagged>)._tag !== undefined && Exit.isExit(effect)) {
      const exit = declares && Exit.isFailure(effect) ? declared(effect.cause) : effect // an Exit is also an Effect
      if (!Exit.isExit(exit) || Exit.isFailure(exit)) return exit
      this.settle(exit.value)
      return undefined
    }
    return this.inScope(declares ? Effect.catchCause(effect, declared) : effect)
  }

  inScope(effect: Effect.Effect<unknown, unknown, unknown>): Effect.Effect<unknown, unknown, unknown> {
    if (this.scoped) return effect
    this.scoped = true
    return withActor(this, this.instanceScope(), effect)
  }

  instanceScope(): Scope.Closeable {
    return this.scope ??= Scope.makeUnsafe()
  }

  private answer(entry: Tagged, answered: Answered<unknown, unknown>): void {
    this.state = this.checked(answered.next)
    this.current = undefined
    if (entry instanceof Note) entry.handled?.()
    SlowPath.conclude(this, entry, answered)
  }

  private afterBatch(): Effect.Effect<unknown, unknown, unknown> | undefined {
    if (this.afterEach === undefined || this.hasThrown) return void (this.hasThrown = false)
    try {
      this.state = this.checked(this.afterEach(this.state))
      return undefined
    } catch (defect) {
      this.hasThrown = true
      return Effect.die(defect)
    }
  }

  private isDone(): boolean {
    return this.halt === true || (this.stopRequested === true && this.mailbox.length === 0)
  }

  // ---- running, in the actor's fiber

  next(): Effect.Effect<unknown, unknown, unknown> {
    this.isBatchOpen = this.isHere
    if (this.isHere) {
      const effect = this.take()
      this.status = BUSY
      return effect ?? (this.parked ??= Effect.callback(this.register.bind(this)))
    }
    if (this.extras !== undefined) admit(this, this.extras)
    const crash = this.afterBatch()
    if (crash !== undefined) return crash
    if (this.isDone()) {
      this.alive = false
      return wake
    }
    return this.parked ??= Effect.callback(this.register.bind(this))
  }

  private register(): void {
    if (this.isHere) this.status = RUNNING
    else if (this.status === GATED) return // the restart of a group has begun before its fiber first waits
    else if (this.isBatchOpen || this.mailbox.length > 0 || this.isDone()) {
      // Effect may have run other fibers since `next`
      this.status = READY
      this.dispatch.schedule(this)
    } else this.status = IDLE
  }

  settle(value: unknown): void {
    const entry = this.current
    if (value === woken || entry === undefined) return
    this.asking = undefined
    if (value instanceof Answered) return this.answer(entry, value)
    this.checked(value)
    this.current = undefined
    if (entry instanceof Note || entry instanceof Delivery) entry.handled?.()
    if (!(value instanceof Declared)) this.state = value
    else if (entry instanceof Ask) SlowPath.conclude(this, entry, value)
  }

  resumesAfter(cause: Cause.Cause<unknown>): boolean {
    this.asking = undefined
    return Lifecycle.resumesAfter(this, cause)
  }

  onExit(exit: AnyExit): void {
    this.fiber = undefined
    this.scoped = false
    this.asking = undefined
    Lifecycle.onExit(this, exit)
  }

  dropFiber(): void {
    const { fiber, scope } = this
    if (fiber === undefined || this.status !== IDLE || childrenOf(fiber).length > 0) return
    // a function such as `annotateLogsScoped` has changed the context of the fiber until its finalizer runs
    if (scope !== undefined && hasFinalizers(scope)) return
    this.fiber = this.parked = undefined
    this.scoped = false
    interrupt(fiber)
  }

  leave(): void {
    this.halt = true
    if (this.status === IDLE) this.endParked()
  }

  endParked(): void {
    this.status = BUSY
    this.alive = false
    endLater(this, wake)
  }
}

compareByIdentity(CellImpl.prototype)
