/**
 * The interfaces between the parts of the runtime. A cell is one actor with all that the runtime keeps for it.
 * `CellImpl`, `SystemImpl` and `GroupImpl` implement them.
 */
import type * as Cause from "effect/Cause"
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import type { NodeId } from "../../core/NodeId.js"
import type * as Microtask from "../../fibers/Microtask.js"
import type { SpawnError } from "../ActorError.js"
import type { DeadLetterReason } from "../DeadLetters.js"
import type { Address, Reason, Terminated } from "../DeathWatch.js"
import type * as Mailbox from "../Mailbox.js"
import type { Children } from "./Children.js"
import type { Deadlines } from "./Deadlines.js"
import type { DispatchLoop } from "./DispatchLoop.js"
import type { Ask, Note, Watcher } from "./Envelope.js"
import type { AnyExit, AnyFiber, FiberClass, References } from "./fiber.js"
import type { Table } from "./Handlers.js"
import type { Pace } from "./Pace.js"
import type { Restarts } from "./Restarts.js"
import { Ring } from "./Ring.js"
import type {
  ActorRef,
  Behavior,
  Definition,
  LifecycleEvent,
  SpawnOptions,
  Supervision,
  Tagged,
  Verdict
} from "./types.js"

export interface Cell extends ActorRef<never> {
  readonly system: System
  /** In the ref of a virtual actor, its cell at this node. */
  readonly local?: Cell | undefined
  readonly parent: Cell | undefined
  readonly siblings: Children<Cell>
  readonly name: string
  readonly path: string
  readonly incarnation: number
  readonly address: Address
  readonly definition: Definition
  readonly options: CellOptions
  /** The context of the spawner's fiber: services, loggers, clock. */
  readonly inherited: References

  readonly mailbox: Ring<Tagged>
  /** Maximum length of the mailbox: the capacity without stashed messages, plus notes and vacated asks; 0 while senders wait. */
  bound: number
  notes: number
  accepting: boolean
  /**
   * The entry that is being handled. Set only for asks, notes, and messages whose handler returned an Effect or
   * crashed: with a store for each message, ping-pong reached 11 M instead of 12.5 M round trips per CPU second.
   */
  current: Tagged | undefined
  extras: Extras | undefined
  /** The extras, allocated at the first use. */
  readonly more: Extras

  /** See `Status.ts`. */
  status: number
  /** No further message is handled. */
  halt: boolean
  stopRequested: boolean
  /** The reason of a stop that the crash of another actor caused. */
  verdict: Reason | undefined
  terminated: Terminated | undefined
  watchers: Set<Watcher> | undefined
  children: Children<Cell> | undefined
  /** The neighbours in the parent's list of children (see `Children`). */
  elder: Cell | undefined
  younger: Cell | undefined
  group: GroupLifecycle | undefined

  /** The number of the present instance: 1 after `spawn`, and one more after each restart. */
  instance: number
  state: unknown
  table: Table
  /** The `Self` of the present instance. */
  self: { end(): void } | undefined
  /** Whether `afterBatch` threw. After a `resume` it is not called until another message was handled. */
  hasThrown: boolean
  fiber: AnyFiber | undefined
  /** Whether the fiber continues its loop. */
  alive: boolean
  /** Whether the fiber runs on the dispatcher's stack. */
  isHere: boolean
  scope: Scope.Closeable | undefined
  /** The last ask of the actor's handler. */
  asking: Ask | undefined

  tell(message: Tagged): Verdict
  /** Sends a message. Returns an Effect if the sender has to wait for room, and undefined otherwise. */
  offer(message: Tagged): Effect.Effect<void> | undefined
  ask(ask: Ask): void
  /** Adds a message of the runtime. It is never rejected, because its source limits the number of such messages. */
  note(note: Note): void
  /** Adds an entry without a check of the capacity. */
  enqueue(entry: Tagged): void

  /** Provides the Scope of the instance. It is created for the first Effect. */
  inScope(effect: Effect.Effect<unknown, unknown, unknown>): Effect.Effect<unknown, unknown, unknown>
  instanceScope(): Scope.Closeable
  /** Returns the next effect for the actor's fiber. It is the parking effect if there is nothing to do. */
  next(): Effect.Effect<unknown, unknown, unknown>
  /** Takes the result of that effect. */
  settle(value: unknown): void
  /** Called in the fiber after a crash. Returns whether the fiber continues with the next message. */
  resumesAfter(cause: Cause.Cause<unknown>): boolean
  /** Called when the instance has ended. */
  onExit(exit: AnyExit): void
  /** Frees the parked fiber of an idle actor, unless something depends on it. The next Effect starts a new one. */
  dropFiber(): void
  /** Ends this instance, but not the actor: its group starts the next one. */
  leave(): void
  /** Ends an instance that is idle or waits for its turn. */
  endParked(): void
}

/** The actor system, as its cells use it. */
export interface System {
  readonly node: NodeId
  /** Returns milliseconds of the system's clock, for durations. */
  readonly now: () => number
  readonly dispatch: DispatchLoop
  readonly pace: Pace
  readonly noHandlers: Table
  readonly FiberClass: FiberClass
  readonly isTraced: boolean
  /** Whether the system has begun to stop all its actors. */
  readonly closing: boolean
  /** The time for which the closing system has let its actors work on, before it began to stop them. */
  readonly settlingMillis: number
  /** The actors that wait for their restart or for another actor, while others wait for them. See `stalls.ts`. */
  readonly stalled: Set<Cell>
  /** Returns the list of asks with this timeout, and the current time. */
  deadlinesOf(millis: number): { readonly deadlines: Deadlines<Ask>; readonly now: number }
  spawn<M, E, R>(
    parent: Cell | undefined,
    behavior: Behavior<M, E, R>,
    options?: SpawnOptions
  ): Effect.Effect<ActorRef<M>, E | SpawnError, R>
  /** Runs `initial` for a new actor instance. Returns an Effect if the actor's fiber has to run it. */
  begin(cell: Cell): Effect.Effect<unknown, unknown, unknown> | undefined
  /** `isRefused` means that the actor took no more messages, so that more time for its stop would not have helped. */
  deadLetter(to: { readonly address: Address }, message: unknown, reason: DeadLetterReason, isRefused?: boolean): void
  event(event: LifecycleEvent): void
  /**
   * Called before the watchers are notified. A failed start is reported to the spawner only: it does not count as a
   * crash and is not logged.
   */
  ended(cell: Cell, terminated: Terminated, report: boolean): void
}

/** A group, as its children use it. */
export interface GroupLifecycle {
  /** A child that waits for its restart was stopped, and has messages to handle first. */
  onDrain(child: Cell): void
  /** Returns whether a child that ended for this reason is started again. */
  restartsAfter(child: Cell, reason: Reason): boolean
  /** Called when an instance of a child has ended, by itself or because the group ended it. */
  onExit(child: Cell, reason: Reason): void
  /** Called when a child has terminated and will not be started again. */
  gone(child: Cell): void
  /** Returns the `Self` of the next instance, if it is not the usual one. */
  makeSelf?(): { end(): void }
  /** Adds the other instances for which the restart of a child waits. */
  addAwaited?(child: Cell, awaited: Awaited): void
}

/** The instances for which an actor waits: those that must end with all their children, and those that must begin. */
export interface Awaited {
  readonly ending: Array<Cell>
  readonly beginning: Array<Cell>
}

/** Starts the stream with which an actor has answered, and ends the ask with the ref of its source. */
export type OpenStream = (cell: Cell, ask: Ask, stream: Stream.Stream<unknown, unknown>) => void

/** A key of the receptionist, or a topic. */
export interface List {
  readonly kind: "key" | "topic"
  readonly id: string
}

export interface Sender {
  readonly message: Tagged
  readonly resume: () => void
  /** The actor in which the sender runs. */
  readonly owner?: Cell | undefined
  waiting: boolean
}

/** Passes the result of the first `initial` to the spawner, in whichever order the two arrive. */
export class Starter {
  private exit: Exit.Exit<Cell, unknown> | undefined = undefined
  private resume: ((exit: Exit.Exit<Cell, unknown>) => void) | undefined = undefined

  end(exit: Exit.Exit<Cell, unknown>): void {
    this.exit = exit
    this.resume?.(exit)
  }

  wait(resume: (exit: Exit.Exit<Cell, unknown>) => void): void {
    this.resume = resume
    if (this.exit !== undefined) resume(this.exit)
  }
}

/** State that is allocated only for the actors that need it. */
export class Extras {
  stash: Array<Tagged> = []
  /** Waiting senders, in the order of their arrival. */
  readonly senders = new Ring<Sender>()
  /** The number of senders that stopped waiting after the last clean-up of `senders`. */
  formerSenders = 0
  /** The actors in whose mailboxes the handler waits for room. A broadcast waits for several. */
  receivers: Set<Cell> | undefined = undefined
  /** Whether a handler has been stuck while a fiber that it had forked waited for room in this mailbox. */
  awaitsForks = false
  /** The actor for whose start or stop the handler waits. */
  attended: Cell | undefined = undefined
  /** Gives up that wait, if it is for a termination. */
  endWait: (() => void) | undefined = undefined
  /** The fiber that runs `stopping` or the finalizers. */
  closer: AnyFiber | undefined = undefined
  /** The crash for which the handler was interrupted. See `escalation.ts`. */
  overdue: Cause.Cause<unknown> | undefined = undefined
  /** In a group, hears that its termination begins. */
  onFinish: (() => void) | undefined = undefined
  /** Whether the mailbox was ever full. From then on each ask frees its place when its asker leaves. */
  isCrowded = false
  /** The number of asks in the mailbox and the stash that no longer count, because their askers have left. */
  vacated = 0
  /** Requests whose handler returned `Actor.later`. */
  readonly owed = new Map<Tagged, Ring<Ask>>()
  /** Requests whose asker no longer waits. Their answers are dropped. */
  readonly lapsed = new WeakSet<Tagged>()
  /** Messages of other nodes that wait for room. `flush` adds them to the mailbox, so that no signal overtakes them. */
  backlogs: Set<{ readonly flush: () => void }> | undefined = undefined
  /** In a router, chooses the routees of a message. */
  route: ((message: Tagged) => ReadonlyArray<Cell>) | undefined = undefined
  /** Whether `route` reads the fields of a message. Otherwise it also accepts an encoded one. */
  isRoutedByHash = false
  /** In an actor on a thread, registers or subscribes its proxy in its place. */
  enlist: ((list: List) => Effect.Effect<void, never, Scope.Scope>) | undefined = undefined
  /** In an actor on a thread, ends all subscriptions of its proxy to a topic. */
  unsubscribe: ((topic: string) => Effect.Effect<void>) | undefined = undefined
  /** In an actor on a thread, hears of each request that it forwards. */
  onForward: ((ask: Ask) => void) | undefined = undefined
  /** In an actor on a thread, calls a function when the messages that wait at its proxy have been handled. */
  afterProxy: ((run: () => void) => void) | undefined = undefined
  restarts: Restarts | undefined = undefined
  /** Interrupts a handler that takes too long after a stop. */
  deadline: AnyFiber | undefined = undefined
  /** The fiber that handles a crash. */
  supervisor: AnyFiber | undefined = undefined
  /** Opens when the finalizers of the instance before a restart have ended. */
  scopeClosed: Microtask.Latch | undefined = undefined
  /** Receives the result of the first `initial`. */
  starter: Starter | undefined = undefined
}

/** The options of an actor, with the defaults filled in. */
export interface CellOptions {
  readonly mailbox: Mailbox.Mailbox
  readonly supervision: Supervision
  /** Undefined means `process`, except that `self.stop` ends the actor after its current message. */
  readonly drain: SpawnOptions["drain"]
  readonly shutdownMillis: number
}
