/**
 * A network for messages of any size. Each message is encoded, and sent as bulk frames, with their flow control.
 *
 * A message that fits into one frame needs no fiber on either side. A search has a round for each step, and most rounds
 * have small messages.
 *
 * After a restart, the first frame of a peer may be in the middle of a message. This message is lost, as on any
 * network.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import * as BulkFrames from "../../../../network/BulkFrames.js"
import type { Codec } from "../../../../network/Codec.js"
import { CodecError, decodeSync, Writer } from "../../../../network/Codec.js"
import type { JoinOptions, NetworkService } from "../../../../network/Network.js"
import { Network } from "../../../../network/Network.js"

/** Whether a frame starts a message, and whether it ends one. */
interface Place {
  readonly isFirst: boolean
  readonly isLast: boolean
}

const place: Codec<Place> = {
  encode: ({ isFirst, isLast }, writer) => writer.u8((isFirst ? 1 : 0) + (isLast ? 2 : 0)),
  decode: (reader) => {
    const bits = reader.u8()
    return { isFirst: (bits & 1) !== 0, isLast: (bits & 2) !== 0 }
  }
}

/** Messages up to this size are a single frame. */
const wholeBytes = 65_536

export const make = (network: NetworkService): NetworkService => ({
  stats: network.stats,
  join: <M>(options: JoinOptions<M>) =>
    Effect.gen(function*() {
      const { channel = "main", codec, node, onDisplaced, receive } = options
      const arriving = new Map<NodeId, Array<Uint8Array>>()
      const isOpen = yield* Effect.sync(() => new Microtask.Latch(true))
      let isPaused = false

      const take = (from: NodeId, bytes: Uint8Array): Effect.Effect<void> => {
        try {
          receive(from, decodeSync(codec, bytes))
          return Effect.void
        } catch (error) {
          if (!(error instanceof CodecError)) throw error
          return ObservedLog.warning(`${channel}: a message of ${from} is dropped: ${error.message}`)
        }
      }
      const bulk = yield* BulkFrames.join<Place>({
        node,
        channel,
        header: place,
        accept: (from, { isFirst, isLast }, data) => {
          if (isPaused || !isFirst || !isLast || !(data instanceof Uint8Array)) return false
          const message = decoded(codec, data)
          if (message === undefined) return false // `receive` reports the reason
          arriving.delete(from)
          receive(from, message.value)
          return true
        },
        receive: (from, { isFirst, isLast }, data) =>
          Effect.andThen(
            isOpen.await,
            Effect.suspend(() => {
              const pieces = isFirst ? [] : arriving.get(from)
              if (pieces === undefined || !(data instanceof Uint8Array)) return Effect.void
              pieces.push(data)
              if (!isLast) {
                arriving.set(from, pieces)
                return Effect.void
              }
              arriving.delete(from)
              return take(from, pieces.length === 1 ? data : joined(pieces))
            })
          )
      }).pipe(Effect.provideService(Network, { ...network, join: (inner) => network.join({ ...inner, onDisplaced }) }))

      const outgoing = yield* inPieces(bulk)
      let writer = new Writer()
      const encoded = (message: M): Uint8Array => {
        if (writer.bytes.length > wholeBytes) writer = new Writer() // a large buffer is released
        writer.reset()
        codec.encode(message, writer)
        return writer.finish()
      }
      const send = (to: NodeId, message: M): void => {
        const bytes = encoded(message)
        const isWhole = bytes.length <= wholeBytes && !outgoing.isBusy(to)
        if (!isWhole || !bulk.offer(to, { isFirst: true, isLast: true }, bytes)) outgoing.send(to, bytes)
      }

      return {
        node,
        channel,
        send,
        reachable: () => true, // it is known only when a peer is silent
        pause: () => {
          isPaused = true
          isOpen.closeUnsafe()
        },
        resume: () => {
          isPaused = false
          isOpen.openUnsafe()
        }
      }
    })
})

/** The messages to other nodes that are sent in pieces, or wait for such a message. */
interface Outgoing {
  readonly isBusy: (to: NodeId) => boolean
  readonly send: (to: NodeId, bytes: Uint8Array) => void
}

const inPieces = (bulk: BulkFrames.Bulk<Place>): Effect.Effect<Outgoing, never, Scope.Scope> =>
  Effect.gen(function*() {
    // the protocol limits what waits here to one message for each peer and round
    const sending = yield* Effect.acquireRelease(Microtask.queue<readonly [NodeId, Uint8Array]>(), Queue.shutdown)
    const queues = new Map<NodeId, Queue.Queue<Uint8Array>>()
    /** The number of messages to a peer that wait or are being sent in pieces. Later ones must stay behind them. */
    const waiting = new Map<NodeId, number>()
    const count = (to: NodeId, change: number): void => void waiting.set(to, (waiting.get(to) ?? 0) + change)
    const sendTo = (to: NodeId, bytes: Uint8Array): Effect.Effect<void, BulkFrames.PeerSilent> => {
      const pieces = BulkFrames.pieces(bytes)
      return Effect.forEach(
        pieces,
        (piece, at) => bulk.send(to, { isFirst: at === 0, isLast: at === pieces.length - 1 }, piece),
        { discard: true }
      )
    }
    /** Each peer has its own fiber, so that a slow one does not delay the others. */
    const queueTo = Effect.fnUntraced(function*(to: NodeId) {
      const known = queues.get(to)
      if (known !== undefined) return known
      const queue = yield* Microtask.queue<Uint8Array>()
      queues.set(to, queue)
      yield* Queue.take(queue).pipe(
        Effect.flatMap((bytes) => Effect.ignore(sendTo(to, bytes))), // a silent peer loses the message
        Effect.map(() => count(to, -1)),
        Microtask.forever,
        Microtask.forkScoped
      )
      return queue
    })
    yield* Queue.take(sending).pipe(
      Effect.flatMap(([to, bytes]) => Effect.flatMap(queueTo(to), (queue) => Queue.offer(queue, bytes))),
      Microtask.forever,
      Microtask.forkScoped
    )
    return {
      isBusy: (to) => (waiting.get(to) ?? 0) > 0,
      send: (to, bytes) => {
        count(to, 1)
        Queue.offerUnsafe(sending, [to, bytes])
      }
    }
  })

/** Returns undefined if the bytes are not a message. */
const decoded = <M>(codec: Codec<M>, bytes: Uint8Array): { readonly value: M } | undefined => {
  try {
    return { value: decodeSync(codec, bytes) }
  } catch (error) {
    if (error instanceof CodecError) return undefined
    throw error
  }
}

const joined = (pieces: ReadonlyArray<Uint8Array>): Uint8Array => {
  const whole = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const piece of pieces) {
    whole.set(piece, at)
    at += piece.length
  }
  return whole
}
