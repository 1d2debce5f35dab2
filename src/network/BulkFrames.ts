/**
 * Typed arrays in bulk, over any Network layer. The partitions of a job send them to each other, outside of their
 * protocol.
 *
 * Guarantee: while two nodes stay up and are connected, the frames from one to the other arrive once and in order,
 * whatever the network loses, repeats or reorders. A sender waits while `windowBytes` to a peer are not consumed. A
 * peer that restarts receives only frames that it had not consumed before, so a job must count what it received.
 * Model: asynchronous, crashes and restarts.
 * Message flow: Frame (session, sequence), and an Ack when it was consumed. A sender without progress sends a Probe,
 * and repeats what is missing. Forgot answers a session that began before a restart.
 * Non-goals: checksums (TCP frames have one), encryption, order between peers.
 *
 * @since 0.1.0
 */
import * as Data from "effect/Data"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../core/NodeId.js"
import { clampedMillis } from "../fibers/clamping.js"
import * as Microtask from "../fibers/Microtask.js"
import { makeStopwatch } from "../time/Durations.js"
import type { Codec, Elements } from "./Codec.js"
import { codecOf, type Packet } from "./internal/bulk/codec.js"
import { Incoming, Outgoing } from "./internal/bulk/link.js"
import { around } from "./internal/channels/declarations.js"
import { Network, type NetworkJoinError } from "./Network.js"

/**
 * A peer sent nothing for `millis` while frames waited for it. These frames are given up, and later ones start a new
 * session.
 *
 * @since 0.1.0
 * @category errors
 */
export class PeerSilent extends Data.TaggedError("PeerSilent")<{ readonly peer: NodeId; readonly millis: number }> {
  override get message(): string {
    return `${this.peer} has been silent for ${this.millis} ms`
  }
}

/**
 * @since 0.1.0
 * @category models
 */
export interface BulkOptions<H> {
  readonly node: NodeId
  /** Defaults to "bulk". */
  readonly channel?: string | undefined
  /** Writes what a frame is about, such as the job, the attempt and the partition. */
  readonly header: Codec<H>
  /**
   * Handles one frame after the other, and makes the senders wait. It must not wait for a `send` of its own, because
   * two full windows would wait for each other.
   */
  readonly receive: (from: NodeId, header: H, data: Elements) => Effect.Effect<void>
  /**
   * Takes a frame immediately, without a fiber, if no earlier one waits. Returns false to leave the frame to `receive`.
   */
  readonly accept?: ((from: NodeId, header: H, data: Elements) => boolean) | undefined
  /** Maximum number of bytes in flight to one peer. A single frame may always be sent. Defaults to 8 MiB. */
  readonly windowBytes?: number | undefined
  /** How long a peer may be silent. Defaults to 10 seconds. */
  readonly patience?: Duration.Input | undefined
}

/**
 * A node's endpoint for bulk frames.
 *
 * @since 0.1.0
 * @category models
 */
export interface Bulk<in H> {
  /**
   * Returns when the frame is in flight. After that the array belongs to the network: a receiver in the same thread
   * gets the same array, and so does another thread of the process if the array is in a SharedArrayBuffer. The bytes
   * are little-endian, and a host with another order is refused. A frame has at most `maxFrameBytes`; `pieces` divides
   * a longer array.
   */
  readonly send: (to: NodeId, header: H, data: Elements) => Effect.Effect<void, PeerSilent>
  /** `send` without a fiber. Returns false, and sends nothing, if `send` would wait. */
  readonly offer: (to: NodeId, header: H, data: Elements) => boolean
  /** Returns when the peer has consumed everything that was sent to it. */
  readonly flush: (to: NodeId) => Effect.Effect<void, PeerSilent>
}

/**
 * Maximum size of a frame. It fits into a frame of the TCP network with default limits.
 *
 * @since 0.1.0
 * @category constants
 */
export const maxFrameBytes = 8 * 1024 * 1024

/**
 * The first session number of a node is random and below this bound, so that two lifetimes start with different ones.
 * Larger numbers are reserved for counting.
 */
const firstSessions = 2 ** 48

/** The time without progress after which a sender asks. */
const probeMillis = 50

/**
 * Joins the network for bulk frames until the Scope closes.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { BulkFrames, Codec, NodeId } from "synod"
 *
 * const [a, b] = [NodeId.make("a"), NodeId.make("b")]
 * const program = Effect.gen(function*() {
 *   const bulk = yield* BulkFrames.join({
 *     node: a,
 *     header: Codec.fromSchema(Schema.Struct({ column: Schema.String })),
 *     receive: (from, { column }, data) => Effect.log(`${data.length} values of ${column} from ${from}`)
 *   })
 *   const values = new Float64Array(10_000_000)
 *   for (const piece of BulkFrames.pieces(values)) yield* bulk.send(b, { column: "price" }, piece)
 *   yield* bulk.flush(b) // returns when b has handled all of them
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const join = <H>(options: BulkOptions<H>): Effect.Effect<Bulk<H>, NetworkJoinError, Network | Scope.Scope> =>
  Effect.gen(function*() {
    const {
      accept = () => false,
      channel = "bulk",
      node,
      patience = "10 seconds",
      receive,
      windowBytes = maxFrameBytes
    } = options
    const millis = clampedMillis(patience)
    const outgoing = new Map<NodeId, Outgoing<H>>()
    const incoming = new Map<NodeId, Incoming>()
    // the windows of the peers limit it
    const arrived = yield* Effect.acquireRelease(Microtask.queue<Effect.Effect<void>>(), Queue.shutdown)
    let waiting = 0
    const busy = yield* Effect.sync(() => new Microtask.Latch(false))
    const now = yield* makeStopwatch
    const begun = yield* Random.nextIntBetween(1, firstSessions, { halfOpen: true })

    const onPacket = (from: NodeId, packet: Packet<H>): void => {
      if (packet._tag === "Ack" || packet._tag === "Forgot") {
        outgoing.get(from)?.hear(packet, now())
        return
      }
      let link = incoming.get(from)
      if (link === undefined) incoming.set(from, link = new Incoming((answer) => endpoint.send(from, answer)))
      const consumed = link.hear(packet)
      if (packet._tag !== "Frame" || consumed === undefined) return
      const { data, header } = packet
      if (waiting === 0 && accept(from, header, data)) return consumed()
      waiting++
      const done = (): void => {
        waiting--
        consumed()
      }
      Queue.offerUnsafe(arrived, Effect.map(receive(from, header, data), done))
    }
    const endpoint = yield* (yield* Network).join({
      node,
      channel,
      codec: around(options.header, codecOf),
      receive: onPacket
    })
    yield* Microtask.forkScoped(Microtask.forever(Effect.flatten(Queue.take(arrived))))

    const linkTo = (to: NodeId): Outgoing<H> => {
      let link = outgoing.get(to)
      if (link === undefined) {
        outgoing.set(to, link = new Outgoing(begun, windowBytes, (packet) => endpoint.send(to, packet)))
      }
      return link
    }
    const look = Effect.sync(() => {
      const at = now()
      const waiting = [...outgoing.values()].filter((link) => link.probe(at, millis))
      if (waiting.length === 0) busy.closeUnsafe()
    })
    yield* busy.await.pipe(
      Effect.andThen(Effect.sleep(probeMillis)),
      Effect.andThen(look),
      Microtask.forever,
      Microtask.forkScoped
    )
    yield* Effect.addFinalizer(() => Effect.sync(() => outgoing.forEach((link) => link.giveUp())))

    const until = (to: NodeId, holds: (link: Outgoing<H>) => boolean): Effect.Effect<void, PeerSilent> =>
      Microtask.callback((resume) => {
        const link = linkTo(to)
        if (holds(link)) return resume(Effect.void)
        const wake = (isAlive: boolean): void =>
          resume(isAlive ? until(to, holds) : Effect.fail(new PeerSilent({ peer: to, millis })))
        link.waiting.add(wake)
        return Effect.sync(() => link.waiting.delete(wake))
      })
    const push = (to: NodeId, header: H, data: Elements): void => {
      linkTo(to).push(header, data, now())
      busy.openUnsafe()
    }
    return {
      send: (to, header, data) => {
        if (data.byteLength > maxFrameBytes) {
          return Effect.die(new Error(`a frame of ${data.byteLength} bytes, the limit is ${maxFrameBytes}`))
        }
        return Effect.andThen(
          until(to, (link) => link.hasCapacity(data.byteLength)),
          Effect.sync(() => push(to, header, data))
        )
      },
      offer: (to, header, data) => {
        if (data.byteLength > maxFrameBytes || !linkTo(to).hasCapacity(data.byteLength)) return false
        push(to, header, data)
        return true
      },
      flush: (to) => until(to, (link) => link.isIdle)
    }
  })

/**
 * Divides an array into views of at most `bytes`, in order. Defaults to 1 MiB. Returns none for an empty array.
 *
 * @since 0.1.0
 * @category combinators
 */
export const pieces = <A extends Elements>(data: A, bytes = 1024 * 1024): ReadonlyArray<A> => {
  const size = Math.max(1, Math.floor(bytes / data.BYTES_PER_ELEMENT))
  return Array.from(
    { length: Math.ceil(data.length / size) },
    (_, i) => data.subarray(i * size, (i + 1) * size) as A // a view has the same class as its array
  )
}
