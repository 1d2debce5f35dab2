/** What a benchmark file says. `Benchmark` exports these types. */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import type { Network } from "../../../network/Network.js"
import type { Codecs } from "../../../node/ProtocolNode.js"
import type { Storage } from "../../../storage/Storage.js"

/** A number of operations in flight, or a rate of arrivals per second. At a rate, latency counts from the planned arrival. */
export type Load = { readonly inFlight: number } | { readonly rate: number }

/**
 * A fault. `at` counts from the end of the warm-up. Without `for`, it lasts to the end of the round. A node is given by
 * its name, or as `leader`.
 */
export type Fault =
  & { readonly at: Duration.Input; readonly for?: Duration.Input | undefined }
  & (
    | { readonly kill: string }
    | { readonly pause: string }
    /** Cuts the links between this node and all others. */
    | { readonly cut: string }
    /** Delays every message between nodes. */
    | { readonly delay: Duration.Input }
  )

/** The options of all benchmarks. `A` is the result of an operation. */
export interface Common<A> {
  readonly name: string
  /** The names of the nodes, or their number. Defaults to 3, which are a, b and c. */
  readonly nodes?: number | ReadonlyArray<string> | undefined
  /** Whether operation number `n` has the right result. A wrong one fails the run. It runs in the generator. */
  readonly check: (result: A, n: number) => boolean
  /** Several loads are measured one after the other. Defaults to 16 in flight. */
  readonly load?: Load | ReadonlyArray<Load> | undefined
  /** The length of a round, without its warm-up. */
  readonly duration?: Duration.Input | undefined
  /** An operation that takes longer is interrupted, and counted as timed out. */
  readonly timeout?: Duration.Input | undefined
  readonly faults?: ReadonlyArray<Fault> | undefined
}

/** A benchmark of the services of a node. */
export interface OfLayer<A, R> extends Common<A> {
  /** The layer of each node, with its `ClusterNode` or `ActorNode`, which gets its name, peers and folder from the harness. */
  readonly layer: Layer.Layer<R, unknown>
  /** Operation number `n`. It runs inside a node, and the nodes that are up take turns. */
  readonly operation: (n: number) => Effect.Effect<A, unknown, R>
  /** The layer with which a process outside a running cluster calls it. */
  readonly caller?: Layer.Layer<R, unknown> | undefined
}

interface WithProtocol<P extends Vocabulary> {
  readonly protocol: Protocol<P>
  /** The request of operation number `n`. The nodes that are up take turns. */
  readonly request: (n: number) => P["request"]
  /** Defaults to codecs for plain data. */
  readonly codecs?: Codecs<P> | undefined
}

/** A benchmark of a protocol. An operation is a request, and its result is the reply. */
export interface OfProtocol<P extends Vocabulary> extends WithProtocol<P>, Common<P["reply"]> {
  /** Whether a reply says that the node has not done the operation. It then counts as an error. */
  readonly isRefusal?: ((reply: P["reply"], n: number) => boolean) | undefined
}

/**
 * A benchmark of a protocol without replies. An operation is complete when each node that is up has emitted an event
 * for it, and its result is the list of these events.
 */
export interface OfBroadcast<P extends Vocabulary> extends WithProtocol<P>, Common<ReadonlyArray<P["event"]>> {
  /** Returns the number of the operation to which an event belongs, if any. */
  readonly operationOf: (event: P["event"]) => number | undefined
}

/** Each variant overrides some options, such as `layer` or `nodes`. The first is the baseline of the ratios. */
export type WithVariants<D> = D & {
  readonly variants?: { readonly [name: string]: NoInfer<Partial<Omit<D, "name">>> } | undefined
}

/** One variant of a benchmark, checked and with its defaults. The places and the generator know only this form. */
export interface Variant {
  /** `default` if the benchmark has no variants. */
  readonly name: string
  readonly nodes: ReadonlyArray<string>
  /** The layer of a `protocol` needs `Network` and `Storage` from the place. Any other has its own node. */
  readonly kind: "layer" | "protocol"
  readonly layerOf: (node: string) => Layer.Layer<unknown, unknown, Network | Storage>
  readonly caller: Layer.Layer<unknown, unknown> | undefined
  /** Runs in one node, with the services of its layer. */
  readonly operation: (n: number) => Effect.Effect<unknown, unknown, unknown>
  /** Of a broadcast: runs in each node, and waits for its event of operation `n`. */
  readonly event: ((n: number) => Effect.Effect<unknown, unknown, unknown>) | undefined
  readonly check: (result: unknown, n: number) => boolean
  readonly loads: ReadonlyArray<Load>
  readonly durationMillis: number | undefined
  readonly timeoutMillis: number
  readonly faults: ReadonlyArray<Fault>
}
