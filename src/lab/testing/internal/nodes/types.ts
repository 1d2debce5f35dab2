/** The interfaces of simulated nodes. `Nodes` exports them. */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type { Choice } from "../../../../core/Choice.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type * as FaultInjection from "../../../../network/FaultInjection.js"
import type { Network } from "../../../../network/Network.js"
import type * as DiskFaults from "../../../../storage/DiskFaults.js"
import type * as MemoryDisk from "../../../../storage/MemoryDisk.js"
import type { Storage } from "../../../../storage/Storage.js"
import type { NodeDown } from "../../SimulationError.js"
import type { Change } from "../Transcript.js"

/**
 * The delay, loss, duplication and reordering of messages on a link.
 *
 * @since 0.3.0
 * @category models
 */
export type LinkFaults = Omit<FaultInjection.LinkFaults, "corruption">

/**
 * @since 0.3.0
 * @category models
 */
export interface Options {
  /** The behaviour of a healthy link. Defaults to a delay of 1 to 5 ms, and to none in `Systematic.explore`. */
  readonly links?: LinkFaults | undefined
  /** The limits of each disk. */
  readonly disks?: Omit<MemoryDisk.Options, "sync"> | undefined
  /**
   * The limits of each link. They have the meaning and the defaults of the `limits` of `Network.layerTcp`.
   *
   * @since 0.4.0
   */
  readonly network?: { readonly maxFrameBytes?: number; readonly maxBufferedBytes?: number } | undefined
  /** The longest duration of a sync in milliseconds. A kill in this time can lose the write. Defaults to 3. */
  readonly maxSyncMillis?: number | undefined
  /** Called synchronously for each event, before the node or the test continues. If it throws, the run fails. */
  readonly onEvent?: ((event: Event) => void) | undefined
  /**
   * Called for each defect inside a node that does not reach the caller of `run`. The run fails unless this function,
   * or that of the test, returns true. A failed assertion is never allowed.
   */
  readonly allowsDefect?: ((defect: unknown, node: NodeId) => boolean) | undefined
}

/**
 * A change of a node, or of the links from a node.
 *
 * @since 0.3.0
 * @category models
 */
export interface Event {
  /** The name of the node, or `a'` for a twin of `a`. */
  readonly node: NodeId
  /**
   * `start`, `ready` (the layer is built), `fail` (the layer has failed), `stop` (the stop has ended), `kill`, `pause`,
   * `resume`, `wipe` and `damage` (before the `start` on that disk), `skew`, `disk`, `link` or `lie`.
   */
  readonly kind: Change
  readonly text: string
  /** For `stop` and `fail`: what the process has left behind. */
  readonly leaks?: Leaks | undefined
}

/**
 * A node is `starting` until its layer is built. It is `failed` if the layer has failed.
 *
 * @since 0.3.0
 * @category models
 */
export type Status = "starting" | "running" | "paused" | "stopping" | "stopped" | "killed" | "failed"

/**
 * The fibers and timers that were left after the finalizers of a node had run, with one line for each.
 *
 * @since 0.3.0
 * @category models
 */
export interface Leaks {
  readonly fibers: ReadonlyArray<string>
  readonly timers: ReadonlyArray<string>
}

/**
 * @since 0.3.0
 * @category models
 */
export interface RestartOptions<A, R> {
  /**
   * The disk of the new process. `damaged` damages a row of a state on disk if there is one, or else a page, or else a
   * journal. That journal then fails to open with `StorageCorrupt`. Defaults to `same`.
   */
  readonly disk?: "same" | "blank" | "damaged" | undefined
  /** The program of this and all later starts. Defaults to the present one. */
  readonly layer?: Layer.Layer<A, unknown, R> | undefined
}

/**
 * The error of a clock.
 *
 * @since 0.3.0
 * @category models
 */
export interface Skew {
  /**
   * The difference between the node's time of day and the test's, in milliseconds. The test's begins at 0, so a late
   * clock can show a time before 1970. Timers and monotonic clocks are not affected. Defaults to 0.
   */
  readonly offsetMillis?: number | undefined
  /** The speed of all clocks and timers of the node. 1.01 is one percent too fast. Defaults to 1. */
  readonly rate?: number | undefined
}

/**
 * What a lying node does to the encoded messages that it sends to other nodes. The seed decides each case.
 *
 * - `silent` withholds all of them. Its connections stay open.
 * - `garble` changes a byte in half of them, and does not sign them again. Most still decode, to another value. One
 *   that does not is dropped with the messages behind it, as on TCP.
 * - `replay` sends half of them again, up to half a minute later, to the same node or another one.
 *
 * @since 0.8.0
 * @category models
 */
export type Lie = "silent" | "garble" | "replay"

/**
 * @since 0.8.0
 * @category models
 */
export interface TwinOptions<G = Group> {
  /**
   * The nodes that exchange messages with the twin instead of the original. It may include twins of other nodes. By
   * default the seed splits the other nodes between the two.
   */
  readonly talksTo?: G | undefined
}

/**
 * A machine with a disk, a clock, and at most one process. The process runs a layer that provides `A`.
 *
 * @since 0.3.0
 * @category models
 */
export interface Node<in A> {
  readonly name: NodeId
  readonly status: Effect.Effect<Status>
  /**
   * Runs an effect in the process of the node, with its services and its Scope. It first waits until the layer is built. Fails with
   * `NodeDown` if the node is down, or goes down before the effect ends. An interruption is passed on without waiting.
   * Use the services of a node only in this way, because a fiber of the test is not killed or paused with the node.
   */
  readonly run: <B, E, R>(
    effect: Effect.Effect<B, E, R>
  ) => Effect.Effect<B, E | NodeDown, Exclude<R, A | Network | Storage | Scope.Scope>>
  /**
   * Ends the process at once, like SIGKILL with a loss of power. No finalizer runs, and its fibers and timers never run
   * again. The seed decides which unsynced writes are lost. Messages that it has sent may still arrive.
   */
  readonly kill: Effect.Effect<void>
  /**
   * Stops the process in order: interrupts the effects of `run`, closes the scope of the layer, and waits for the
   * finalizers. Returns what they left behind, which never runs again. A paused node resumes first.
   */
  readonly stop: Effect.Effect<Leaks>
  /** Suspends the process, like SIGSTOP. Its clocks continue, and its messages wait. */
  readonly pause: Effect.Effect<void>
  readonly resume: Effect.Effect<void>
  /**
   * Kills the process if there is one, and starts a new one. It does not wait until the layer is built. Returns the
   * same node, with the type of the new layer.
   */
  readonly restart: <B = A, R = never>(
    options?: RestartOptions<B, R>
  ) => Effect.Effect<Node<B>, never, Exclude<R, Network | Storage>>
  /** Replaces the error of the clock. It remains after a restart. */
  readonly skew: (skew: Skew) => Effect.Effect<void>
  /** Replaces the faults of the disk: failures and delays. They remain after a restart. */
  readonly setDiskFaults: (faults: DiskFaults.Faults) => Effect.Effect<void>
  /**
   * Makes the node lie until `heal`, in addition to its earlier lies, and also after a restart. After `garble` or
   * `replay`, a defect inside this node only prints a warning.
   *
   * @since 0.8.0
   */
  readonly lie: (lie: Lie) => Effect.Effect<void>
  /**
   * Starts a *twin*: a second machine with the name and the layer of this node, and so with its keys. Its disk begins
   * as a copy of what this node has synced. The two then contradict each other without knowing it. It does not wait until the layer is built.
   *
   * The twin has its own links and faults, and traces call it `a'`. `heal` does not end it. While it is down, all nodes
   * talk to the original. A defect inside either of the two only prints a warning.
   *
   * @since 0.8.0
   */
  readonly twin: (options?: TwinOptions) => Effect.Effect<Node<A>>
}

/**
 * One node or several.
 *
 * @since 0.3.0
 * @category models
 */
export type Group = Node<never> | ReadonlyArray<Node<never>>

/**
 * @since 0.3.0
 * @category models
 */
export interface Direction {
  /** Whether only the messages from the first group to the second are affected. Defaults to false. */
  readonly oneWay?: boolean | undefined
}

/**
 * A fault that the nemesis can draw. Each one ends after a random time.
 *
 * - `kill` and `stop` end a process, and later restart it. `kill-all` kills all nodes at the same instant.
 * - `wipe` and `damage` kill a process, and later restart it on a blank or a damaged disk. If it cannot start on the
 *   damaged disk, it gets a blank one.
 * - `partition` cuts the links between two groups, in one or both directions. `slow-link` delays their messages, and
 *   `lossy-link` loses some.
 * - `slow-disk` delays the writes of a node. `failing-disk` makes them fail, and restarts the node at the end.
 * - `silent`, `garble` and `replay` make a node lie. The nemesis draws them only if `faults` names them.
 *
 * @since 0.3.0
 * @category models
 */
export type Fault =
  | "kill"
  | "kill-all"
  | "stop"
  | "pause"
  | "wipe"
  | "damage"
  | "partition"
  | "slow-link"
  | "lossy-link"
  | "skew"
  | "slow-disk"
  | "failing-disk"
  | Lie

/**
 * @since 0.3.0
 * @category models
 */
export interface NemesisOptions {
  /** How long it draws faults. */
  readonly duration: Duration.Input
  /** The nodes that it disturbs. A function is called before each fault. Defaults to all nodes of the cluster. */
  readonly nodes?: ReadonlyArray<Node<never>> | (() => ReadonlyArray<Node<never>>) | undefined
  /** The faults that it draws. Defaults to all but the lies. */
  readonly faults?: ReadonlyArray<Fault> | undefined
  /** The mean time between two faults. A fault lasts up to four times as long. Defaults to 500 ms. */
  readonly interval?: Duration.Input | undefined
  /** The maximum number of faults `wipe` and `damage` together. Defaults to 0. */
  readonly maxLostDisks?: number | undefined
  /**
   * How many of its nodes may ever lie, including those that the test has given a lie or a twin. Defaults to 1.
   *
   * @since 0.8.0
   */
  readonly maxLiars?: number | undefined
  /**
   * Called before each fault, which happens only if this returns true. `node` is undefined for faults of links and for
   * `kill-all`.
   */
  readonly allows?: ((fault: Fault, node: NodeId | undefined) => boolean) | undefined
  /** The largest offset of a time of day. No clock is set to a time before 0. Defaults to 1 minute. */
  readonly maxSkew?: Duration.Input | undefined
  /** The largest error in the speed of a clock, as a fraction: 0.01 is one percent. Defaults to 0. */
  readonly maxDrift?: number | undefined
}

/**
 * Nodes and the network between them.
 *
 * @since 0.3.0
 * @category models
 */
export interface Cluster {
  /**
   * Adds a node with a blank disk, and starts it. It does not wait until the layer is built. The node provides
   * `Network` and `Storage`, and the layer must join the network under the name of the node. Other services come from
   * the caller, and do not end with the node. Dies if the name is taken or invalid.
   */
  readonly start: <A, E, R>(
    name: string,
    layer: Layer.Layer<A, E, R>
  ) => Effect.Effect<Node<A>, never, Exclude<R, Network | Storage>>
  /** Cuts the links between two groups, in addition to earlier cuts. Messages in flight are lost. */
  readonly cut: (from: Group, to: Group, direction?: Direction) => Effect.Effect<void>
  /** Delays the messages between two groups. */
  readonly slow: (from: Group, to: Group, delay: Duration.Input, direction?: Direction) => Effect.Effect<void>
  /** Sets the faults of the links between two groups. */
  readonly setLinks: (from: Group, to: Group, faults: LinkFaults, direction?: Direction) => Effect.Effect<void>
  /**
   * Ends all lies and all faults of links, clocks and disks, and resumes all paused nodes. It restarts no node. The messages on a
   * slow link then arrive with the healthy delay, in their order.
   */
  readonly heal: Effect.Effect<void>
  /**
   * Draws faults from the seed, and then ends all of them, also if it is interrupted. Faults overlap, so a majority may
   * be down. It does not restart a node that the test itself has killed or stopped. It waits for the stops that it has
   * begun, and one that takes a further minute is a defect of the node. Returns the faults in their order. Dies if its
   * options allow no fault.
   */
  readonly nemesis: (options: NemesisOptions) => Effect.Effect<ReadonlyArray<Fault>>
  /** Choices of the seed for the test. They are reduced with the schedule, so 0 should be the simplest outcome. */
  readonly choice: Choice
}

/**
 * @since 0.3.0
 * @category models
 */
export interface EventuallyOptions {
  /** The limit for all attempts together, in virtual time. */
  readonly within: Duration.Input
  /** The time between two attempts. Defaults to 50 ms. */
  readonly interval?: Duration.Input | undefined
}
