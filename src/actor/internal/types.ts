/**
 * The interfaces of behaviours, refs and the actor system, and the tag of the system. They refer to each other, so
 * they share this file, which imports no part of the runtime. The public modules of `actor` export them.
 */
import type * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import type * as NodeId from "../../core/NodeId.js"
import type { SpawnError, StashFull } from "../ActorError.js"
import type { DeadLetter } from "../DeadLetters.js"
import type { Address, Reason, Terminated } from "../DeathWatch.js"
import type { AnyClass, AnyRequest, Failure, Streamed, Success, Tagged } from "../declare/internal/messages.js"
import type { Backoff, Supervision } from "../declare/internal/supervision.js"
import type { Mailbox } from "../Mailbox.js"

export type * from "../declare/internal/messages.js"
export type * from "../declare/internal/supervision.js"

/**
 * A named behaviour. It handles messages `M`, may fail to start with `E`, and requires the services `R`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Behavior<in M, out E, out R> {
  readonly name: string
  readonly messages: ReadonlyArray<AnyClass>
  readonly definition: Definition
  /** These fields exist in the type only. */
  readonly _M?: (message: M) => void
  readonly _E?: E
  readonly _R?: R
}

/**
 * A behaviour without its type parameters, as the runtime uses it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Definition {
  readonly name?: string
  /** Whether Synod runs the actor for itself. Log lines and metrics do not name such an actor. */
  readonly isInternal?: boolean
  readonly messages: ReadonlyArray<AnyClass>
  readonly initial: (self: Self<never>) => unknown
  readonly handlers: object | ((self: Self<never>) => object)
  readonly stopping: ((state: never, reason: Reason) => Effect.Effect<void, never, unknown>) | undefined
  readonly afterBatch: ((state: never) => unknown) | undefined
}

/**
 * @since 0.1.0
 * @category symbols
 */
export const TypeId: unique symbol = Symbol.for("synod/ActorRef")

/**
 * @since 0.1.0
 * @category symbols
 */
export type TypeId = typeof TypeId

/**
 * A reference to an actor that handles messages `M`. It is contravariant: a ref that accepts more messages can be used
 * where fewer are sent.
 *
 * @since 0.1.0
 * @category models
 */
export interface ActorRef<in M> {
  readonly [TypeId]: (message: M) => void
  readonly address: Address
}

/**
 * The immediate result of sending a message: it is in the mailbox (`enqueued`), the full mailbox rejected it
 * (`dropped`), or the actor has terminated (`terminated`).
 *
 * @since 0.1.0
 * @category models
 */
export type Verdict = "enqueued" | "dropped" | "terminated"

/**
 * The timers of an actor, by key. They end when the actor stops or restarts. The message of a cancelled or replaced
 * timer is never handled, even if it is already in the mailbox or the stash.
 *
 * @since 0.1.0
 * @category models
 */
export interface Timers<in M> {
  /** Sends `message` to the actor once, after `delay`. Replaces the timer with the same key. */
  readonly once: (key: string, delay: Duration.Input, message: M) => void
  /**
   * Sends `message` to the actor repeatedly. A duration is a fixed delay. Each delay begins after the previous message
   * was handled, so these messages do not accumulate. Replaces the timer with the same key.
   */
  readonly every: (
    key: string,
    schedule: Duration.Input | Schedule.Schedule<unknown>,
    message: M
  ) => void
  readonly cancel: (key: string) => void
}

/**
 * The interface of an actor to itself. Functions that return an Effect only work if the handler returns that Effect.
 * All others are synchronous, so plain handlers can use them.
 *
 * @since 0.1.0
 * @category models
 */
export interface Self<M> {
  readonly ref: ActorRef<M>
  /**
   * Stops the actor after the current message or, with `drain: "process"`, after the waiting ones. A group restarts a
   * permanent child that stops itself.
   */
  readonly stop: () => void
  /**
   * Stores the current message until `unstashAll`. Fails with `StashFull` if the mailbox and the stash are full. After
   * stashing a request, return `Actor.later(state)`; it is answered when it is handled again.
   */
  readonly stash: (message: M) => Effect.Effect<void, StashFull>
  /**
   * Stores the current message until `unstashAll`, for plain handlers. Returns false, and stores nothing, if the
   * mailbox and the stash are full.
   */
  readonly unsafeStash: (message: M) => boolean
  /** Moves the stashed messages to the front of the mailbox, in the order of their arrival. */
  readonly unstashAll: () => void
  /**
   * Answers a request whose handler returned `Actor.later`. Only the first answer counts; a second one is reported as a
   * dead letter.
   */
  readonly reply: <Q extends M & (AnyRequest | Streamed<unknown, unknown>)>(
    request: Q,
    exit: Exit.Exit<Success<Q>, Failure<Q>>
  ) => void
  /**
   * Passes the current message on, or a request whose handler returned `Actor.later`. The other actor then answers the
   * asker, within the original timeout. After forwarding the current request, return `Actor.later(state)`. It never
   * waits: a full mailbox fails the ask with `MailboxFull`, and drops a told message.
   *
   * @since 0.3.0
   */
  readonly forward: <N extends M & Tagged>(to: ActorRef<N>, message: N) => void
  /**
   * Starts a child actor. It is stopped before this actor restarts or terminates. Fails with `SpawnError` while this
   * actor restarts, and once it takes no further message.
   */
  readonly spawn: <N, E, R>(
    behavior: Behavior<N, E, R>,
    options?: SpawnOptions
  ) => Effect.Effect<ActorRef<N>, E | SpawnError, R>
  /**
   * Runs an effect in the background and sends its exit to this actor as a message. The effect is interrupted when the
   * actor stops or restarts. It has neither the locks nor the SQL transaction of the handler.
   */
  readonly pipe: <A, E, R>(
    effect: Effect.Effect<A, E, R>,
    message: (exit: Exit.Exit<A, E>) => M
  ) => Effect.Effect<void, never, R>
  /**
   * Sends this actor one message when the other actor has terminated, or immediately if it already has. The watch ends
   * when this actor stops or restarts.
   */
  readonly watch: (ref: ActorRef<never>, message: (terminated: Terminated) => M) => void
  /** Ends the watch of `ref`. Its notification is not handled any more, even if it is already in the mailbox. */
  readonly unwatch: (ref: ActorRef<never>) => void
  readonly timers: Timers<M>
}

/**
 * Which children restart after a crash of one: only the crashed child, all children, or the crashed child and those
 * that were started after it.
 *
 * @since 0.1.0
 * @category models
 */
export type Strategy = "one-for-one" | "one-for-all" | "rest-for-one"

/**
 * When a child is restarted: `permanent` after every termination, `transient` after a crash, `temporary` never.
 *
 * @since 0.1.0
 * @category models
 */
export type Restart = "permanent" | "transient" | "temporary"

/**
 * A child of a group.
 *
 * @since 0.1.0
 * @category models
 */
export interface ChildSpec<Id extends string, M, E, R> {
  /** The name of the child in the group. */
  readonly id: Id
  readonly behavior: Behavior<M, E, R>
  /** Defaults to `permanent`. */
  readonly restart?: Restart | undefined
  /**
   * Whether the final termination of this child can stop the group (see `AutoShutdown`). Not allowed for `permanent`
   * children, because they are always restarted. Defaults to false.
   */
  readonly significant?: boolean | undefined
  /** How long a stop waits for the child's handler before it interrupts it. Defaults to 5 seconds. */
  readonly shutdown?: Duration.Input | undefined
  /** Defaults to 1,024 messages. Then the sender waits. */
  readonly mailbox?: Mailbox | undefined
  /** Whether a stop lets the child handle its mailbox first, as in `SpawnOptions`. By default it does. */
  readonly drain?: SpawnOptions["drain"]
}

/**
 * A child of a group that is a group, a pool or a router itself. `shutdown` defaults to that of its declaration.
 *
 * @since 0.10.0
 * @category models
 */
export interface SubtreeSpec
  extends Pick<ChildSpec<string, never, unknown, unknown>, "id" | "restart" | "significant" | "shutdown">
{
  readonly behavior: AnyGroup | AnyRouter
  /** Only the actors below it have mailboxes. */
  readonly mailbox?: undefined
  readonly drain?: undefined
}

/**
 * Any child of a group.
 *
 * @since 0.10.0
 * @category models
 */
export type AnySpec = ChildSpec<string, never, unknown, unknown> | SubtreeSpec

/**
 * The declaration of a pool or a router, which accepts messages `M`, may fail to start with `E`, and requires `R`.
 *
 * @since 0.10.0
 * @category models
 */
export interface RouterSpec<in M, out E, out R> {
  /** The group of the routees that it starts. */
  readonly routees: AnyGroup
  /** Makes the ref of that group a router. */
  readonly open: (ref: ActorRef<never>, routees: ReadonlyArray<ActorRef<never>>) => Effect.Effect<void>
  /** These fields exist in the type only. */
  readonly _M?: (message: M) => void
  readonly _E?: E
  readonly _R?: R
}

export type AnyRouter = RouterSpec<never, unknown, unknown>

/**
 * When terminations of significant children stop the group: after `any` of them, or after `all`. Terminations that the
 * group itself caused do not count.
 *
 * @since 0.1.0
 * @category models
 */
export type AutoShutdown = "any" | "all"

/**
 * A group of actors that are supervised together. The children start in the order of the list and stop in reverse
 * order.
 *
 * @since 0.1.0
 * @category models
 */
export interface Group<Children extends ReadonlyArray<AnySpec>> extends AnyGroup {
  /**
   * Returns the group with one more child, which may use the refs of the earlier ones. `make` is called once for each
   * spawn of the group, because those refs outlast restarts.
   *
   * @since 0.10.0
   */
  add<const Spec extends AnySpec>(make: (earlier: ChildRefs<Children>) => Spec): Group<readonly [...Children, Spec]>
  /** A phantom: it exists in the type only. */
  readonly _Children?: Children
}

/** A group without the types of its children. */
export interface AnyGroup {
  readonly strategy: Strategy
  readonly children: ReadonlyArray<AnySpec | ((earlier: never) => AnySpec)>
  readonly autoShutdown: AutoShutdown
  /** How long a stop waits for the handlers of all children together. Defaults to 5 seconds. */
  readonly shutdown?: Duration.Input | undefined
  readonly intensity: number
  readonly periodMillis: number
  readonly backoff: Backoff | undefined
}

/**
 * A key for actors that handle messages `M`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Key<in out M> {
  readonly id: string
  /** The message classes of the actors. Messages to other nodes are encoded with them. */
  readonly messages: Behavior<M, unknown, unknown>["messages"]
  /** A phantom: it exists in the type only. */
  readonly _M?: (message: M) => M
}

/**
 * The registry of a system, available as `ActorSystemService.receptionist`.
 *
 * @since 0.1.0
 * @category models
 */
export interface ReceptionistService {
  readonly register: <M>(key: Key<M>, ref: ActorRef<M>) => Effect.Effect<void, never, Scope.Scope>
  readonly find: <M>(key: Key<M>) => Effect.Effect<ReadonlyArray<ActorRef<M>>>
  /** Returns the same synchronously, for plain handlers. */
  readonly unsafeFind: <M>(key: Key<M>) => ReadonlyArray<ActorRef<M>>
  readonly changes: <M>(key: Key<M>) => Stream.Stream<ReadonlyArray<ActorRef<M>>>
}

type Leaf<M, E, R> = Behavior<M, E, R> | RouterSpec<M, E, R>
type Nested<Children> = AnyGroup & { readonly _Children?: Children }

type RefOf<B> = B extends Nested<infer Children extends ReadonlyArray<AnySpec>> ? GroupRef<Children>
  : B extends Leaf<infer M, infer _E, infer _R> ? ActorRef<M>
  : never

/** The behaviours and routers of a tree. */
type Leaves<B> = B extends Nested<infer Children extends ReadonlyArray<AnySpec>>
  ? AnySpec extends Children[number] ? Leaf<never, unknown, unknown> : Leaves<Children[number]["behavior"]>
  : B
type ErrorOf<B> = B extends Leaf<infer _M, infer E, infer _R> ? E : never
type ContextOf<B> = B extends Leaf<infer _M, infer _E, infer R> ? R : never

export type ChildRefs<Children extends ReadonlyArray<AnySpec>> = {
  readonly [Spec in Children[number] as Spec["id"]]: RefOf<Spec["behavior"]>
}
export type ChildrenError<Children extends ReadonlyArray<AnySpec>> = ErrorOf<Leaves<Children[number]["behavior"]>>
export type ChildrenContext<Children extends ReadonlyArray<AnySpec>> = ContextOf<Leaves<Children[number]["behavior"]>>

/**
 * The options of one actor.
 *
 * @since 0.1.0
 * @category models
 */
export interface SpawnOptions {
  /**
   * The name must be unique among the children of one parent, and must not contain a slash. Defaults to the behaviour's
   * name and a number.
   */
  readonly name?: string | undefined
  /** Defaults to 1,024 messages. Then the sender waits. */
  readonly mailbox?: Mailbox | undefined
  /** Defaults to `Supervision.stop`: the first crash terminates the actor. */
  readonly supervision?: Supervision | undefined
  /**
   * What happens to the messages that are in the mailbox when the actor is stopped. `process` handles them first, until
   * `shutdown` has passed, and a warning counts the rest. `dead-letter` reports each as a dead letter, without a warning.
   * Defaults to `process`, except that `self.stop()` then takes effect after the current message.
   */
  readonly drain?: "dead-letter" | "process" | undefined
  /**
   * How long a stop waits for the handlers before it interrupts them. The finalizers then have the same time
   * before the stop continues without them. Defaults to 5 seconds.
   */
  readonly shutdown?: Duration.Input | undefined
}

/**
 * @since 0.1.0
 * @category models
 */
export interface ActorSystemService {
  readonly node: NodeId.NodeId
  /** Starts an actor with the context of the calling fiber. The actor accepts messages when this returns. */
  readonly spawn: <M, E, R>(
    behavior: Behavior<M, E, R>,
    options?: SpawnOptions
  ) => Effect.Effect<ActorRef<M>, E | SpawnError, R>
  /**
   * Starts a group and its children, in order. If one child fails to start, the others are stopped. Inside an actor, the
   * group is a child of that actor.
   */
  readonly spawnGroup: <const Children extends ReadonlyArray<AnySpec>>(
    group: Group<Children>,
    options?: { readonly name?: string | undefined }
  ) => Effect.Effect<GroupRef<Children>, SpawnError | ChildrenError<Children>, ChildrenContext<Children>>
  /** Stops an actor and waits until it has terminated. Repeated calls have no further effect. */
  readonly stop: (
    ref: ActorRef<never>,
    options?: { readonly within?: Duration.Input | undefined }
  ) => Effect.Effect<void>
  /** Waits until an actor has terminated, and returns the notification. */
  readonly await: (ref: ActorRef<never>) => Effect.Effect<Terminated>
  /**
   * The dead letters from the time of subscription. A subscriber that is more than 1,024 dead letters behind loses the
   * oldest.
   */
  readonly deadLetters: Stream.Stream<DeadLetter>
  /**
   * The lifecycle events from the time of subscription. A subscriber that is more than 1,024 events behind loses the
   * oldest.
   */
  readonly events: Stream.Stream<LifecycleEvent>
  readonly stats: Effect.Effect<Stats>
  /**
   * Returns all actors of this node as a tree, in start order. Use it to find actors that are stuck. It visits every
   * actor.
   */
  readonly tree: Effect.Effect<ReadonlyArray<TreeNode>>
  /** The registered actors. See `Receptionist`. */
  readonly receptionist: ReceptionistService
  /**
   * Returns a ref to an address on this or another node, also if no actor exists there. `ActorRef.schema` decodes refs
   * with it.
   */
  readonly refAt: (address: Address) => ActorRef<never>
}

/**
 * A running group: the ref of the group and the refs of its children by id. They remain valid across restarts.
 * A child that is a group has a `GroupRef` itself.
 *
 * @since 0.1.0
 * @category models
 */
export interface GroupRef<Children extends ReadonlyArray<AnySpec>> {
  readonly ref: ActorRef<never>
  readonly children: ChildRefs<Children>
}

/**
 * @since 0.1.0
 * @category tags
 */
export class ActorSystem extends Context.Service<ActorSystem, ActorSystemService>()("synod/ActorSystem") {}

/**
 * A start, restart, resumption or termination of an actor. Each crash gives exactly one event with a cause, and one log
 * line.
 *
 * @since 0.1.0
 * @category models
 */
export interface LifecycleEvent {
  readonly _tag: "Started" | "Restarted" | "Resumed" | "Stopped" | "Failed"
  readonly address: Address
  /** Counts the starts of the actor: 1 after `spawn`, and one more after each restart. */
  readonly life: number
  readonly cause?: Cause.Cause<unknown> | undefined
}

/**
 * Counters from the start of the system, and the current number of ready actors.
 *
 * @since 0.1.0
 * @category models
 */
export interface Stats {
  readonly spawned: number
  readonly ended: number
  /** A group that exceeds its restart limit counts as a crash, in addition to the crashes of its children. */
  readonly crashes: number
  readonly deadLetters: number
  /** Dead letters that could not be encoded or decoded, or for which the actor has no handler. */
  readonly undecodable: number
  /** Actors that have messages and wait for their turn. */
  readonly ready: number
}

/**
 * A snapshot of one actor and its children.
 *
 * @since 0.1.0
 * @category models
 */
export interface TreeNode {
  readonly address: Address
  readonly life: number
  /**
   * `waiting` for messages; `ready`, with messages, for its turn; `working` on an Effect; `restarting`; or `stopping`.
   */
  readonly does: "waiting" | "ready" | "working" | "restarting" | "stopping"
  /** Number of messages in its mailbox. */
  readonly waiting: number
  /** In start order. */
  readonly children: ReadonlyArray<TreeNode>
}
