/**
 * The implementation of an actor system: its actors, its streams of dead letters and lifecycle events, and the parts
 * that all cells share.
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import type * as Stream from "effect/Stream"
import type { NodeId } from "../../core/NodeId.js"
import * as AsyncContext from "../../fibers/AsyncContext.js"
import { clampedMillis } from "../../fibers/clamping.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import * as Streams from "../../fibers/Streams.js"
import { stopwatch } from "../../time/Durations.js"
import * as Standstill from "../../time/Standstill.js"
import { AskCycle, AskTimeout, SpawnError } from "../ActorError.js"
import type { DeadLetter, DeadLetterReason } from "../DeadLetters.js"
import type { Address, Terminated } from "../DeathWatch.js"
import * as Mailbox from "../Mailbox.js"
import * as Supervision from "../Supervision.js"
import { startFiber } from "./actorFiber.js"
import { type Cell, type CellOptions, Starter } from "./Cell.js"
import { CellImpl } from "./CellImpl.js"
import { Children } from "./Children.js"
import { Deadlines } from "./Deadlines.js"
import { DispatchLoop, type ReplaceableTurns } from "./DispatchLoop.js"
import type { Ask } from "./Envelope.js"
import { type AnyFiber, canWait, type FiberClass, fork, Inheritance, interruptAll, type References } from "./fiber.js"
import { shared, Table } from "./Handlers.js"
import { abandon, grant, inTime, stop, stopAll, stopAndWait } from "./Lifecycle.js"
import { Listings } from "./Listings.js"
import { lapse, unstashAll } from "./MailboxSlowPath.js"
import type { Meters } from "./Meters.js"
import { Pace } from "./Pace.js"
import { printAsAddress, textOf } from "./remote/addressCodec.js"
import { KnownRefs } from "./remote/KnownRefs.js"
import { type RemoteNodes, RemoteRef, type RemoteSystem } from "./remote/RemoteRef.js"
import { anyNode, isVirtual, type VirtualActors } from "./remote/virtual.js"
import { SelfImpl } from "./SelfImpl.js"
import { GATED, IDLE } from "./Status.js"
import { Drops, settle, stopOf, timeLeft } from "./stops.js"
import { TracedCell, tracedTable } from "./Tracing.js"
import type {
  ActorRef,
  ActorSystemService,
  Behavior,
  Definition,
  LifecycleEvent,
  SpawnOptions,
  Tagged
} from "./types.js"
import { attending, awaitEnd } from "./waits.js"

printAsAddress(CellImpl)
printAsAddress(RemoteRef)

/**
 * A stream of events for any number of subscribers. A slow subscriber loses the oldest events. Without subscribers
 * nothing is stored.
 */
class Feed<A> {
  private readonly listeners = new Set<(value: A) => void>()
  readonly stream: Stream.Stream<A> = Streams.sliding(1_024, (push) => this.listen(push))

  get isHeard(): boolean {
    return this.listeners.size > 0
  }

  /** Returns the function that removes the listener. */
  listen(listener: (value: A) => void): () => void {
    this.listeners.add(listener)
    return () => void this.listeners.delete(listener)
  }

  publish(value: A): void {
    for (const listener of this.listeners) listener(value)
  }
}

/**
 * How long a closing system stops its top-level actors one after the other, in milliseconds. Then the rest stop
 * concurrently. So a program with a few quick actors ends in the reverse of its start order.
 */
const orderedMillis = 100

/** The messages of streams and threads. Their senders handle a loss, and no user has sent them. */
const internalTags = new Set<unknown>(["synod/Changed", "synod/Confirm", "synod/Leave", "synod/Pull"])

/** The reasons of the dead letters that a stop causes. An interrupted handler makes its message `poison`. */
const reasonsOfStops = new Set<DeadLetterReason>(["terminated", "stash-lost", "poison"])

const standard: CellOptions = {
  mailbox: Mailbox.standard,
  supervision: Supervision.stop,
  drain: undefined,
  shutdownMillis: 5_000
}

const cellOptions = (options: SpawnOptions | undefined): CellOptions =>
  options === undefined ? standard : {
    mailbox: options.mailbox ?? standard.mailbox,
    supervision: options.supervision ?? standard.supervision,
    drain: options.drain,
    shutdownMillis: options.shutdown === undefined ? standard.shutdownMillis : clampedMillis(options.shutdown)
  }

/** Makes a wait as interruptible as the spawner is. */
type Restore = <A, E, R>(wait: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

/** Returns the system that created or decoded a ref. */
export const systemOf = (ref: ActorRef<never>): SystemImpl => (ref as unknown as { readonly system: SystemImpl }).system

/** Returns the system that provides a service. */
export const systemBehind = ({ node, refAt }: ActorSystemService): SystemImpl =>
  systemOf(refAt({ node, path: "/", incarnation: 0 }))

export class SystemImpl implements RemoteSystem {
  readonly roots = new Children<Cell>()
  /** All lists of actors without a parent. */
  readonly forests = new Set<Children<Cell>>([this.roots])
  /** Set while the handlers are measured. */
  meters: Meters | undefined = undefined
  readonly now: () => number
  readonly dispatch: DispatchLoop
  readonly pace: Pace
  readonly noHandlers = new Table({})
  readonly deadLetters = new Feed<DeadLetter>()
  readonly events = new Feed<LifecycleEvent>()
  readonly receptionist: Listings
  readonly stalled = new Set<Cell>()
  readonly refs = new KnownRefs()
  readonly counters = { spawned: 0, ended: 0, crashes: 0, deadLetters: 0, undecodable: 0 }
  remote: RemoteNodes | undefined = undefined
  virtual: VirtualActors | undefined = undefined
  private readonly lists = new Map<number, Deadlines<Ask>>()
  private listsAtMost = 64
  private readonly fibers = new Set<ReturnType<typeof fork>>()
  private readonly inheritance = new Inheritance()
  /**
   * The last incarnation number. With a network, the first one is random, so that an earlier process of this node did
   * not use the same numbers.
   */
  incarnations = 0
  closing = false
  settlingMillis = 0
  /** Whether `close` has begun. It sets `closing` only after the actors have handled their messages. */
  private hasCloseBegun = false
  /** The messages that the stops in progress have dropped, by the stopped actor. The system stands for its own close. */
  private readonly drops = new Map<Cell | SystemImpl, Drops>()

  constructor(
    readonly node: NodeId,
    clock: Clock.Clock,
    private readonly inherited: References,
    readonly FiberClass: FiberClass,
    turns: ReplaceableTurns,
    readonly isTraced: boolean
  ) {
    this.now = stopwatch(clock)
    this.dispatch = turns.makeLoop?.() ?? new DispatchLoop(turns)
    this.pace = new Pace(turns)
    this.receptionist = new Listings(this.pace)
  }

  deadlinesOf(millis: number): { readonly deadlines: Deadlines<Ask>; readonly now: number } {
    let deadlines = this.lists.get(millis)
    if (deadlines === undefined) {
      if (this.lists.size >= this.listsAtMost) this.dropEmptyLists()
      deadlines = new Deadlines<Ask>(
        millis,
        this.now,
        (effect) => this.background(effect),
        (ask) => {
          lapse(ask)
          ask.end(Exit.fail(new AskTimeout({ address: ask.target.address, millis, mayHaveRun: ask.mayHaveRun })))
        }
      )
      this.lists.set(millis, deadlines)
    }
    return { deadlines, now: this.now() }
  }

  /**
   * Removes lists without asks, so that there are never more than twice as many lists as needed. A program that
   * computes its timeouts could otherwise create one list for each ask.
   */
  private dropEmptyLists(): void {
    for (const [millis, list] of this.lists) {
      if (!list.isEmpty) continue
      list.close()
      this.lists.delete(millis)
    }
    this.listsAtMost = Math.max(64, 2 * this.lists.size)
  }

  /** A timer or a promise that `initial` creates outlives the request of the spawner. */
  begin(cell: Cell): Effect.Effect<unknown, unknown, unknown> | undefined {
    return AsyncContext.empty().runInAsyncScope(this.initialize, undefined, cell)
  }

  private readonly initialize = (cell: Cell): Effect.Effect<unknown, unknown, unknown> | undefined => {
    try {
      unstashAll(cell) // the previous instance stashed these messages for a state that no longer exists
      cell.self = cell.group?.makeSelf?.() ?? new SelfImpl(cell)
      cell.table = this.meters === undefined ? this.tableOf(cell) : this.meters.wrap(cell, this.tableOf(cell))
      const state = cell.definition.initial(cell.self as never)
      if (!Effect.isEffect(state)) {
        cell.state = state
        return undefined
      }
      // an Exit cannot be refused here, because `Effect.succeed` returns one
      if (Option.isOption(state) || Result.isResult(state)) throw runnableState(cell)
      return cell.inScope(Effect.map(state, (value) => {
        if (Effect.isEffect(value)) throw runnableState(cell)
        cell.state = value
      }))
    } catch (defect) {
      return Effect.die(defect)
    }
  }

  /** Runs an effect in the background until it ends or the system closes. */
  background(effect: Effect.Effect<void>): AnyFiber {
    const fiber = fork(this.inherited, effect)
    this.fibers.add(fiber)
    fiber.addObserver(() => this.fibers.delete(fiber))
    return fiber
  }

  tableOf(cell: Cell): Table {
    const { handlers } = cell.definition
    if (this.isTraced) {
      return tracedTable(cell, typeof handlers === "function" ? handlers(cell.self as never) : handlers)
    }
    return typeof handlers === "function" ? new Table(handlers(cell.self as never)) : shared(handlers)
  }

  /** Starts an actor. An interruption cannot come between its creation and the wait that would stop it. */
  spawn<M, E, R>(
    parent: Cell | undefined,
    behavior: Behavior<M, E, R>,
    options?: SpawnOptions,
    prepare?: (cell: Cell) => void
  ): Effect.Effect<ActorRef<M>, E | SpawnError, R> {
    return Effect.uninterruptibleMask((restore) => this.start(parent, behavior, options, prepare, restore))
  }

  private start<M, E, R>(
    parent: Cell | undefined,
    behavior: Behavior<M, E, R>,
    options: SpawnOptions | undefined,
    prepare: ((cell: Cell) => void) | undefined,
    restore: Restore
  ): Effect.Effect<ActorRef<M>, E | SpawnError, R> {
    return Effect.withFiber<ActorRef<M>, E | SpawnError, R>((fiber) => {
      // checked at every 16th start, because reading the clock costs a thirtieth of a start
      if (this.counters.spawned % 16 === 0 && this.pace.isOver() && canWait(fiber as AnyFiber)) {
        return Effect.andThen(restore(this.pace.nextTurn), this.start(parent, behavior, options, prepare, restore))
      }
      const siblings = parent === undefined ? this.roots : parent.children ??= new Children<Cell>()
      const chosen = options?.name
      const refusal = this.refusal(parent, chosen ?? behavior.name) ??
        (chosen !== undefined && siblings.get(chosen) !== undefined ? "NameTaken" : undefined)
      if (refusal !== undefined) {
        const path = `${parent?.path ?? ""}/${chosen ?? behavior.name}`
        return Effect.fail(new SpawnError({ path, reason: refusal }))
      }
      const name = chosen ?? siblings.freshName(behavior.name)
      const cell = this.makeCell(
        parent,
        siblings,
        name,
        behavior.definition,
        cellOptions(options),
        this.inheritance.of(fiber as AnyFiber)
      )
      const { isObserved } = this.inheritance
      prepare?.(cell)
      const begin = this.begin(cell)
      const started = begin === undefined
        ? this.startPlain(cell, isObserved)
        : attending(cell, () => this.startAndWait(cell, begin, restore))
      // the cell is the ref, and it can only fail to start with the declared error of its behaviour
      return started as unknown as Effect.Effect<ActorRef<M>, E | SpawnError, R>
    })
  }

  private refusal(parent: Cell | undefined, name: string): SpawnError["reason"] | undefined {
    // during a restart nothing can be spawned: the child would belong to the old instance and outlive it
    if ((parent?.status ?? IDLE) >= GATED) return "SystemClosing"
    // a parent that drains may spawn, because its children stop afterwards
    if (parent === undefined ? this.closing : parent.stopRequested && parent.halt) return "SystemClosing"
    return name === "" || name.includes("/") ? "InvalidName" : undefined
  }

  makeCell(
    parent: Cell | undefined,
    siblings: Children<Cell>,
    name: string,
    definition: Definition,
    options: CellOptions,
    refs: References
  ): Cell {
    const CellClass = this.isTraced ? TracedCell : CellImpl
    const cell = new CellClass(this, parent, siblings, name, ++this.incarnations, definition, options, refs)
    siblings.add(cell)
    this.counters.spawned++
    if (this.events.isHeard) this.event({ _tag: "Started", address: cell.address, life: 1 })
    return cell
  }

  /**
   * An actor gets its fiber with its first Effect or crash, because the start and the end of a fiber cost as much as the
   * rest of a short-lived actor. It gets one at once if the fiber is observed, or has something to do after `initial`.
   */
  private startPlain(cell: Cell, isObserved: boolean): Effect.Effect<Cell> {
    const hasWork = cell.mailbox.length > 0 || cell.halt || cell.stopRequested ||
      cell.definition.afterBatch !== undefined
    if (isObserved || hasWork) startFiber(cell, undefined)
    else cell.status = IDLE
    return Exit.succeed(cell)
  }

  /**
   * Starts an actor whose `initial` is an Effect, and waits for it. If the spawner is interrupted meanwhile, the actor
   * is stopped.
   */
  private startAndWait(
    cell: Cell,
    begin: Effect.Effect<unknown, unknown, unknown>,
    restore: Restore
  ): Effect.Effect<Cell, unknown> {
    const starter = new Starter()
    cell.more.starter = starter
    startFiber(
      cell,
      Effect.map(begin, () => {
        cell.more.starter = undefined
        starter.end(Exit.succeed(cell))
      })
    )
    const started = Microtask.callback<Cell, unknown>((resume) => starter.wait(resume))
    return Effect.onInterrupt(restore(started), () => stopAndWait(cell, 0))
  }

  deadLetter(to: { readonly address: Address }, message: unknown, reason: DeadLetterReason, isRefused = false): void {
    if (internalTags.has((message as Tagged | undefined)?._tag)) return
    this.counters.deadLetters++
    if (reason === "undecodable") this.counters.undecodable++
    if (this.deadLetters.isHeard) this.deadLetters.publish({ to: to.address, message, reason })
    if (to instanceof CellImpl && to.options.drain !== "dead-letter" && reasonsOfStops.has(reason)) {
      this.countDrop(to, isRefused)
    }
  }

  private countDrop(cell: Cell, isRefused: boolean): void {
    const stopped = this.hasCloseBegun ? this : stopOf(cell)
    if (stopped === undefined) return
    const drops = this.drops.get(stopped) ?? new Drops()
    this.drops.set(stopped, drops)
    drops.add(cell, isRefused)
  }

  /** Abandoned actors end after `close`, so the last actor may have to report. */
  private reportClose(): void {
    if (this.closing && this.roots.size === 0) this.reportDrops(this, `closing the actors of ${this.node}`)
  }

  /** Logs the messages that a stop has dropped, when it has ended. */
  private reportDrops(stopped: Cell | SystemImpl, name: string): void {
    const drops = this.drops.get(stopped)
    if (drops === undefined) return
    this.drops.delete(stopped)
    fork(this.inherited, drops.warning(name))
  }

  /** Returns a number that this node has never used before, also in an earlier process. */
  nextNumber(): number {
    return ++this.incarnations
  }

  /** Returns the actor of this node with this path and incarnation, or undefined if it has terminated. */
  find({ incarnation, path }: Pick<Address, "path" | "incarnation">): Cell | undefined {
    const names = path.split("/").slice(1)
    let cells = names[0] === ""
      ? this.virtual?.cellsAt(`/${names.splice(0, 3).join("/")}`) ?? []
      : [this.roots.get(names.shift()!)]
    for (const name of names) cells = cells.map((cell) => cell?.children?.get(name))
    return cells.find((cell) => cell?.incarnation === incarnation)
  }

  readonly refAt = (address: Address): ActorRef<never> => {
    const cell = address.node === this.node ? this.find(address) : undefined
    const text = textOf(address)
    const virtual = address.node === anyNode && isVirtual(address.path) ? this.virtual : undefined
    const ref = cell ?? this.refs.get(text) ?? virtual?.refAt(address.path) ?? new RemoteRef(this, address)
    this.refs.add(text, ref)
    return ref
  }

  event(event: LifecycleEvent): void {
    if (event.cause !== undefined) {
      this.counters.crashes++
      this.background(
        Effect.annotateLogs(
          event._tag === "Failed"
            ? ObservedLog.error("actor failed", event.cause)
            : ObservedLog.warning("actor crashed", event.cause),
          { actor: event.address.path, life: event.life, outcome: event._tag }
        )
      )
    }
    if (this.events.isHeard) this.events.publish(event)
  }

  ended(cell: Cell, { address, reason }: Terminated, report: boolean): void {
    this.counters.ended++
    this.receptionist.forget(cell)
    if (this.stalled.size > 0) this.stalled.delete(cell)
    if (this.drops.size > 0) {
      this.reportDrops(cell, `the stop of ${address.path}`)
      this.reportClose()
    }
    if (!report) {
      const cause = reason._tag === "Failed" ? reason.cause : undefined
      if (this.events.isHeard) this.events.publish({ _tag: "Failed", address, life: cell.instance, cause })
    } else if (reason._tag === "Failed") {
      this.event({ _tag: "Failed", address, life: cell.instance, cause: reason.cause })
    } else if (this.events.isHeard) this.event({ _tag: "Stopped", address, life: cell.instance })
  }

  stop(ref: ActorRef<never>, millis: number | undefined): Effect.Effect<void> {
    return Effect.flatMap(this.pace.inLoop, () => {
      const cell = ref as unknown as Cell | RemoteRef // the cell is the ref (see ActorRef.ts)
      if (cell instanceof RemoteRef) return cell.stop(millis)
      if (cell.siblings === undefined) {
        return Effect.die(new TypeError(`${cell.path} is virtual, so only \`self.stop\` ends it`))
      }
      return Effect.asVoid(awaitEnd(cell, () => stop(cell, grant(cell, millis)), () => Effect.void))
    })
  }

  await(ref: ActorRef<never>): Effect.Effect<Terminated> {
    const cell = ref as unknown as Cell // the cell is the ref (see ActorRef.ts)
    if (cell.terminated !== undefined) return Exit.succeed(cell.terminated) // it never changes again
    const die = ({ address }: Cell) => Effect.die(new AskCycle({ chain: [address, cell.address, address] }))
    return awaitEnd(cell, () => {}, die)
  }

  /**
   * Lets the actors handle their messages, stops them, and then the system's background fibers. `millis` limits the
   * handlers and `within` everything.
   */
  readonly close = (millis: number | undefined, within: number | undefined): Effect.Effect<void> => {
    const stopped = Effect.suspend(() => {
      this.hasCloseBegun = true
      const began = this.now()
      const limit = millis ?? this.roots.shutdownMillis
      const settled = settle(this, this.roots, Math.min(limit, within ?? Infinity))
      if (settled === undefined) return this.stopRoots(limit)
      return Effect.flatMap(settled, () => {
        this.settlingMillis = this.now() - began
        return this.stopRoots(timeLeft(this, limit))
      })
    })
    return (within === undefined
      ? Effect.uninterruptible(stopped)
      : inTime(this.inherited, `closing the actors of ${this.node}`, within, stopped)).pipe(
        Effect.andThen(Effect.suspend(() => {
          this.closing = true // `within` may have ended the wait for the messages
          return abandon(this.roots)
        })),
        Effect.andThen(Effect.suspend(() => {
          this.reportClose()
          return interruptAll(this.fibers)
        }))
      )
  }

  private stopRoots(limit: number): Effect.Effect<void> {
    this.closing = true
    const began = this.now()
    return Effect.andThen(
      Effect.raceFirst(stopAll(this.roots, limit, () => false), Standstill.deadline(orderedMillis)),
      Effect.suspend(() => stopAll(this.roots, began + limit - this.now(), () => true))
    )
  }
}

/** The defect of a first state that a handler could not return. */
const runnableState = ({ definition: { name } }: Cell): TypeError =>
  new TypeError(
    `the state of ${name} is an Effect, such as an Exit, so it would be run. ` +
      "Wrap the value in an object"
  )
