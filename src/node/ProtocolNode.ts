/**
 * The production driver. It runs a `core/Protocol` in a supervised actor, over `Network` and `Storage`.
 *
 * Guarantee: everything that the simulator and the checker assume of a driver. Steps are sequential. Gated effects
 * leave only when everything that was written before them is durable. Cancelled and replaced timers never fire. A crash
 * loses exactly what was not durable, and the restarted node continues from what was.
 *
 * ```
 * mailbox batch -> steps -> end-of-batch timers -> one journal frame -> (one group commit) -> gated messages, replies, events
 * ```
 * If a handler throws, the node crashes, and supervision opens the storage again, under a new incarnation. If the disk
 * fails (`StorageFailed`), the node ends, because its content is unknown. If the disk queue is full, the mailbox waits
 * until there is room.
 * Non-goals: knowledge about the protocol. The clients of a service use that service.
 *
 * @since 0.1.0
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import * as Actor from "../actor/Actor.js"
import type { SpawnError } from "../actor/ActorError.js"
import { unsafeTell } from "../actor/ActorRef.js"
import { ActorSystem } from "../actor/ActorSystem.js"
import type { Terminated } from "../actor/DeathWatch.js"
import { asInternal } from "../actor/internal/behavior.js"
import * as Mailbox from "../actor/Mailbox.js"
import * as Supervision from "../actor/Supervision.js"
import type { NodeId } from "../core/NodeId.js"
import type { Protocol, Vocabulary } from "../core/Protocol.js"
import { defectsOf, errorsOf } from "../fibers/Causes.js"
import * as Microtask from "../fibers/Microtask.js"
import type { Endpoint, Network, NetworkJoinError } from "../network/Network.js"
import { Storage } from "../storage/Storage.js"
import type { OpenError } from "../storage/StorageError.js"
import { StorageCorrupt, StorageFailed, StorageForeign } from "../storage/StorageError.js"
import { HaltListener } from "./internal/HaltListener.js"
import type { DiskCheck } from "./internal/identity/DiskCheck.js"
import { Crash, Deliver, Durable, open, Question, Shared, Tick } from "./internal/Incarnation.js"
import { Lifetimes } from "./internal/Lifetimes.js"
import type { NodeOptions } from "./internal/NodeOptions.js"
import { CurrentProblems } from "./internal/Problems.js"
import { NodeHalted, RecoveryFailed, RequestLost, RequestRefused } from "./NodeError.js"

/** @since 0.1.0 */
export type { NodeOptions } from "./internal/NodeOptions.js"

/**
 * How the values of a protocol become bytes. One that persists nothing needs only `message`.
 *
 * @since 0.9.0
 * @category models
 */
export type Codecs<P extends Vocabulary> = [P["record"]] extends [never]
  ? Pick<NodeOptions<P>["codecs"], "message"> & Partial<NodeOptions<P>["codecs"]>
  : NodeOptions<P>["codecs"]

/**
 * Returns the codecs with those that a protocol without records may leave out. Throws a `RangeError` if it needs them.
 *
 * @internal
 */
export const completed = <P extends Vocabulary>(
  { durable, name }: Protocol<P>,
  given: Codecs<P>
): NodeOptions<P>["codecs"] => {
  const codecs: Pick<NodeOptions<P>["codecs"], "message"> & Partial<NodeOptions<P>["codecs"]> = given
  if (durable !== undefined && (codecs.record === undefined || codecs.durable === undefined)) {
    throw new RangeError(`${name} persists records, so its \`codecs\` need \`record\` and \`durable\``)
  }
  const nothing = { encode: () => {}, decode: () => undefined }
  return { record: nothing, durable: nothing, ...codecs }
}

/**
 * Counters since the first start of the node, including restarts.
 *
 * @since 0.1.0
 * @category models
 */
export interface NodeStats {
  /** The number of restarts by supervision after a crash. */
  readonly restarts: number
  readonly steps: number
  readonly batches: number
  /** The number of journal frames. Each batch that writes something has one. */
  readonly frames: number
  readonly checkpoints: number
  /** The number of replies to unknown or answered requests. */
  readonly droppedReplies: number
  /** The number of requests in progress. */
  readonly requests: number
}

/**
 * A running node.
 *
 * @since 0.1.0
 * @category models
 */
export interface ProtocolNode<P extends Vocabulary> {
  readonly node: NodeId
  /**
   * Makes a request to the protocol. If it is accepted, `onReply` is called once, later. It is called with `undefined`
   * if the node crashed after it had taken the request. A request that still waited survives a crash. `onReply` must
   * not throw.
   */
  readonly unsafeRequest: (
    request: P["request"],
    onReply: (reply: P["reply"] | undefined) => void
  ) => "accepted" | RequestRefused["reason"]
  readonly request: (request: P["request"]) => Effect.Effect<P["reply"], RequestRefused | RequestLost>
  /** Returns the state after the last step, or undefined while the node restarts. */
  readonly unsafeState: () => P["state"] | undefined
  /** Returns the present incarnation, or 0 during a restart. */
  readonly unsafeIncarnation: () => number
  /**
   * Returns the connections: which nodes are reachable, what they have declared, and a way to send them messages
   * outside of the protocol. Undefined while the node restarts.
   */
  readonly unsafeLinks: () => Pick<Endpoint<never>, "hasAddress" | "peer" | "reachable" | "send"> | undefined
  /** @internal */
  readonly unsafeDisks?: () =>
    | Pick<DiskCheck<P>, "hasCompared" | "isForeign" | "isUnadmitted" | "problem" | "whenCompared">
    | undefined
  /**
   * Returns the journal's number of the last durable frame of the protocol. Undefined while the node restarts.
   *
   * @internal
   */
  readonly unsafePosition?: () => number | undefined
  readonly stats: Effect.Effect<NodeStats>
  /** Crashes the node's actor with a defect. */
  readonly crash: (defect: unknown) => Effect.Effect<void>
  /** Waits until the node has ended and will not restart. */
  readonly await: Effect.Effect<Terminated>
}

/**
 * Starts a node. When the Scope closes, it leaves the network, closes its journal and ends. If the disk needs more than 25
 * seconds for that, the Scope closes with a warning, and the journal stays locked until the disk has answered.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Codec, NodeId, Protocol, ProtocolNode } from "synod"
 *
 * type Counter = Protocol.Types<{ state: number; request: number; reply: number; record: number; durable: number }>
 * const counter = Protocol.make<Counter>({
 *   name: "counter",
 *   durable: { empty: 0, fold: (total, by) => total + by },
 *   start: (_, total) => total,
 *   onMessage: (total) => total,
 *   onRequest: (total, id, by, out) => {
 *     out.persist(by)
 *     out.reply(id, total + by) // leaves when the record is durable
 *     return total + by
 *   }
 * })
 * const number = Codec.fromSchema(Schema.Number)
 * const program = Effect.gen(function*() {
 *   const node = NodeId.make("a")
 *   const codecs = { message: Codec.fromSchema(Schema.Never), record: number, durable: number }
 *   const running = yield* ProtocolNode.make({ protocol: counter, node, nodes: [node], cluster: "example", codecs })
 *   return yield* running.request(3)
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <P extends Vocabulary>(
  options: NodeOptions<P>
): Effect.Effect<
  ProtocolNode<P>,
  OpenError | NetworkJoinError | RecoveryFailed | SpawnError,
  ActorSystem | Network | Storage | Scope.Scope
> =>
  Effect.gen(function*() {
    const system = yield* ActorSystem
    const seed = options.seed ?? (yield* Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER, { halfOpen: true }))
    const shared = new Shared(options, yield* CurrentProblems)
    const lifetimes = new Lifetimes(
      `${options.channel ?? options.protocol.name} on node ${options.node}`,
      yield* Storage
    )
    yield* Effect.addFinalizer(() => lifetimes.awaitClosed)
    const ref = yield* Effect.acquireRelease(
      system.spawn(asInternal(behavior(shared, lifetimes, seed)), {
        name: `${options.protocol.name.replaceAll("/", "%2F")}:${encodeURIComponent(options.channel ?? "main")}:${
          encodeURIComponent(options.node)
        }`,
        mailbox: Mailbox.unbounded, // `maxRequests` limits it, and so does the network, which is paused
        drain: "dead-letter", // a protocol tolerates lost messages
        supervision: Supervision.restart({ intensity: 10, period: "10 seconds", backoff, ...options.restarts, decide })
      }),
      (ref) => system.stop(ref)
    )
    const onHalt = yield* HaltListener
    yield* Microtask.forkScoped(Effect.map(system.await(ref), ({ reason }) => {
      shared.terminate()
      onHalt(reason)
    }))
    yield* Effect.addFinalizer(() => Effect.sync(() => shared.terminate()))
    const unsafeRequest: ProtocolNode<P>["unsafeRequest"] = (request, onReply) => {
      if (shared.isTerminated) return "stopped"
      if (shared.questions.size >= (options.maxRequests ?? 65_536)) return "overloaded"
      const question = new Question<P>(shared.asked++, request, onReply)
      shared.register(question)
      if (unsafeTell(ref, question) === "enqueued") return "accepted"
      shared.questions.delete(question.number)
      return "stopped"
    }
    return {
      node: options.node,
      unsafeRequest,
      request: (request) =>
        Microtask.callback((resume) => {
          const verdict = unsafeRequest(
            request,
            (reply) =>
              resume(reply === undefined ? Effect.fail(new RequestLost({ node: options.node })) : Effect.succeed(reply))
          )
          if (verdict !== "accepted") resume(Effect.fail(new RequestRefused({ reason: verdict })))
        }),
      unsafeState: () => shared.incarnation?.driver.state,
      unsafeIncarnation: () => shared.incarnation?.number ?? 0,
      unsafeLinks: () => shared.incarnation?.endpoint,
      unsafeDisks: () => shared.incarnation?.disks,
      unsafePosition: () => shared.incarnation?.sequenceNoted,
      stats: Effect.sync(() => statsOf(shared)),
      crash: (defect) => Effect.sync(() => void unsafeTell(ref, Crash.onRequest(defect))),
      await: system.await(ref)
    }
  })

const behavior = <P extends Vocabulary>(shared: Shared<P>, lifetimes: Lifetimes, seed: number) => {
  const { onBatch } = shared.options
  return Actor.make(shared.options.protocol.name, {
    messages: [Deliver<P>, Question<P>, Durable<P>, Tick<P>, Crash],
    initial: (self) => lifetimes.begin(open(shared, self, seed)),
    afterBatch: (incarnation) => {
      incarnation.settle()
      onBatch?.(incarnation.driver.state)
      return incarnation
    }
  }).on({
    Deliver: (incarnation, { from, message }) => {
      shared.backlog--
      if (incarnation.driver.isBlocked) return incarnation.whenCapacity(() => incarnation.driver.message(from, message))
      incarnation.driver.message(from, message)
      return incarnation
    },
    Question: (incarnation, question) => {
      if (incarnation.driver.isBlocked) return incarnation.whenCapacity(() => incarnation.ask(question))
      incarnation.ask(question)
      return incarnation
    },
    Durable: (incarnation, input) => {
      if (input.incarnation !== incarnation) return incarnation
      incarnation.notice()
      incarnation.driver.retryWrites()
      return incarnation
    },
    Tick: (incarnation, { duty, incarnation: of }) => {
      if (of !== incarnation) return incarnation
      if (duty === "disks") return incarnation.tickDisks()
      if (duty === "checkpoint") return Effect.as(Microtask.forkScoped(incarnation.checkpoint), incarnation)
      if (incarnation.driver.isBlocked) return incarnation.whenCapacity(() => incarnation.tick())
      incarnation.tick()
      return incarnation
    },
    Crash: (_, { defect }) => {
      throw defect
    }
  })
}

/**
 * The first restart is immediate. The delays grow, so that a storage that cannot be opened yet is not tried in a tight
 * loop.
 */
const backoff: Supervision.Backoff = Schedule.concat(
  Schedule.duration(0),
  Schedule.min([Schedule.exponential(10), Schedule.spaced(1_000)])
)

/** Data that cannot be trusted are not opened again, nor is a log that this version cannot execute. */
const decide = (cause: Cause.Cause<unknown>): Supervision.Directive =>
  [...errorsOf(cause), ...defectsOf(cause)].some(isFatal) ? "stop" : "restart"

const isFatal = (error: unknown): boolean =>
  error instanceof StorageFailed || error instanceof StorageCorrupt || error instanceof StorageForeign ||
  error instanceof RecoveryFailed || error instanceof NodeHalted

const statsOf = <P extends Vocabulary>(
  { droppedReplies, incarnation, lives, questions, totals }: Shared<P>
): NodeStats => ({
  restarts: Math.max(0, lives - 1),
  steps: totals.steps + (incarnation?.driver.counters.steps ?? 0),
  batches: totals.batches + (incarnation?.driver.counters.batches ?? 0),
  frames: totals.frames + (incarnation?.driver.counters.frames ?? 0),
  checkpoints: totals.checkpoints + (incarnation?.checkpoints ?? 0),
  droppedReplies,
  requests: questions.size
})
