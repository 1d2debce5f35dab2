/**
 * The definition of a protocol: one node's part in a distributed algorithm. The production runtime, the simulator and
 * the model checker all run the same definition.
 *
 * Laws, each checked by a test:
 * 1. States are immutable values, and a handler returns the next state. Returning the same reference with an untouched
 *    outbox means that the input was ignored.
 * 2. Handlers are total and deterministic: they do not throw on any input from the network, read no clock, and use no
 *    randomness except `Outbox.choose`.
 * 3. Effects apply in call order. A gated effect waits for every record that was persisted before it (see `core/Gate`).
 * 4. A timer is disarmed before its handler runs, and old timers never fire. The driver keeps track of restarts.
 *
 * @since 0.1.0
 */
import type { NodeId } from "./NodeId.js"

/**
 * The types of a protocol, in one record instead of eight type parameters.
 *
 * @since 0.1.0
 * @category models
 */
export interface Vocabulary {
  readonly state: unknown
  readonly message: unknown
  readonly timer: unknown
  readonly request: unknown
  readonly reply: unknown
  readonly event: unknown
  readonly record: unknown
  readonly durable: unknown
}

/**
 * Completes a partial vocabulary. A missing type is `never`, and a missing `durable` is `undefined`.
 *
 * @example
 * ```ts
 * import type { Protocol } from "synod"
 *
 * type Echo = Protocol.Types<{ state: number; message: string }>
 * ```
 *
 * @since 0.1.0
 * @category models
 */
// `out` is needed because TypeScript measures a parameter behind `infer` as independent, and any two vocabularies would
// be assignable
export interface Types<out W extends Partial<Vocabulary>> {
  readonly state: W extends { readonly state: infer A } ? A : never
  readonly message: W extends { readonly message: infer A } ? A : never
  readonly timer: W extends { readonly timer: infer A } ? A : never
  readonly request: W extends { readonly request: infer A } ? A : never
  readonly reply: W extends { readonly reply: infer A } ? A : never
  readonly event: W extends { readonly event: infer A } ? A : never
  readonly record: W extends { readonly record: infer A } ? A : never
  readonly durable: W extends { readonly durable: infer A } ? A : undefined
}

declare const RequestIdBrand: unique symbol

/**
 * The identity of a request at the node that received it. It contains the node's incarnation, so that ids from before
 * and after a restart differ. It is a safe integer, `incarnation * 2^32 + sequence`.
 *
 * @since 0.1.0
 * @category models
 */
export type RequestId = number & { readonly [RequestIdBrand]: "RequestId" }

/**
 * Creates a request id. Throws a `RangeError` if `incarnation` is above 2^21 - 1 or `sequence` is above 2^32 - 1.
 *
 * @since 0.1.0
 * @category constructors
 */
export const requestId = (incarnation: number, sequence: number): RequestId => {
  if (!(incarnation >= 0 && incarnation < 0x200000 && sequence >= 0 && sequence <= 0xffffffff)) {
    throw new RangeError(`invalid request id: incarnation ${incarnation}, sequence ${sequence}`)
  }
  // a sum with a product is a boxed double, even if it is small
  const id = incarnation === 0 ? sequence : incarnation * 0x100000000 + sequence
  return id as RequestId // the only place that creates this branded type
}

/**
 * A duration in milliseconds.
 *
 * @since 0.1.0
 * @category models
 */
export type Millis = number

/**
 * What a node knows when it starts: its id and the initial nodes of the cluster. These include the node itself, unless
 * it is a client.
 *
 * @since 0.1.0
 * @category models
 */
export interface NodeContext {
  readonly id: NodeId
  readonly nodes: ReadonlyArray<NodeId>
}

/**
 * Effects that are released immediately, past the durability gate. Use them only if no unfinished write of this node is
 * needed for them to be true.
 *
 * @since 0.1.0
 * @category models
 */
export interface Immediate<in P extends Vocabulary> {
  readonly send: (to: NodeId, message: P["message"]) => void
  readonly reply: (id: RequestId, reply: P["reply"]) => void
  readonly emit: (event: P["event"]) => void
}

/**
 * Receives the effects of a handler. The driver reuses it, so a handler must not keep it.
 *
 * Its members are function properties, because TypeScript compares methods bivariantly. An outbox for cats would then
 * be accepted where an outbox for cats and dogs is needed. Call them on the outbox, because a driver may implement them
 * as methods.
 *
 * @since 0.1.0
 * @category models
 */
export interface Outbox<in P extends Vocabulary> {
  /** Sends a message. It leaves only after everything persisted before it, in this step or earlier, is durable. */
  readonly send: (to: NodeId, message: P["message"]) => void
  /** The same effects, released immediately. */
  readonly now: Immediate<P>
  /** Appends a record to the durable stream of the node. The records of one step are written atomically. */
  readonly persist: (record: P["record"]) => void
  /**
   * Sets a timer, or replaces it if it is already set. The driver draws the delay in [min, max]. `max` defaults to
   * `min`. A delay of 0 means the end of the current batch.
   */
  readonly setTimer: (timer: P["timer"], min: Millis, max?: Millis) => void
  readonly cancelTimer: (timer: P["timer"]) => void
  /**
   * Answers a request of `onRequest`, gated like `send`. A reply to an unknown or finished request is dropped and
   * counted.
   */
  readonly reply: (id: RequestId, reply: P["reply"]) => void
  /** Emits an event that the application can observe, gated like `reply`. */
  readonly emit: (event: P["event"]) => void
  /** Returns a random integer in [0, n), where 0 is the benign choice. This is the only randomness of a protocol. */
  readonly choose: (n: number, label: string) => number
}

/**
 * How records become the durable part of a state.
 *
 * @since 0.1.0
 * @category models
 */
export interface Durable<P extends Vocabulary> {
  readonly empty: P["durable"]
  readonly fold: (durable: P["durable"], record: P["record"]) => P["durable"]
}

/**
 * One node's part in a distributed algorithm: a deterministic state machine without clock, randomness, I/O or Effect.
 *
 * @since 0.1.0
 * @category models
 */
export interface Protocol<P extends Vocabulary> {
  readonly name: string
  /** What survives a crash. The runtime creates checkpoints and compacts the records. */
  readonly durable?: Durable<P>
  /** Starts the node from its durable value, both the first time (with `empty`) and after a restart. */
  readonly start: (self: NodeContext, durable: P["durable"], out: Outbox<P>) => P["state"]
  readonly onMessage: (state: P["state"], from: NodeId, message: P["message"], out: Outbox<P>) => P["state"]
  readonly onTimer?: (state: P["state"], timer: P["timer"], out: Outbox<P>) => P["state"]
  /** Handles a request of a local client. */
  readonly onRequest?: (state: P["state"], id: RequestId, request: P["request"], out: Outbox<P>) => P["state"]
  /** Called when writes of this node have become durable. `durable` is the value up to there. */
  readonly onDurable?: (state: P["state"], durable: P["durable"], out: Outbox<P>) => P["state"]
}

/**
 * Defines a protocol and checks it against its vocabulary.
 *
 * @example
 * ```ts
 * import { Protocol } from "synod"
 *
 * type Ping = Protocol.Types<{ state: number; message: "ping" | "pong" }>
 *
 * // answers each ping with a pong, and counts the pings
 * export const ping = Protocol.make<Ping>({
 *   name: "ping",
 *   start: () => 0,
 *   onMessage: (count, from, message, out) => {
 *     if (message === "pong") return count
 *     out.send(from, "pong")
 *     return count + 1
 *   }
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <P extends Vocabulary>(protocol: Protocol<P>): Protocol<P> => protocol

/**
 * Returns the durable value of a node that has written nothing.
 *
 * @since 0.1.0
 * @category accessors
 */
export const emptyDurable = <P extends Vocabulary>(protocol: Protocol<P>): P["durable"] => protocol.durable?.empty
