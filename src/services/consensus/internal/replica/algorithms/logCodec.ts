/**
 * What the codecs of Raft and Multi-Paxos have in common: logs, snapshots, and the messages that forward requests.
 *
 * @internal
 */
import { Log } from "../../../../../core/Log.js"
import type { Codec, Reader, Writer } from "../../../../../network/Codec.js"
import type { Fields, Layout } from "../../../../../network/codec/combinators.js"
import { blob, constant, optional, string, struct, varint } from "../../../../../network/codec/combinators.js"
import { finished } from "../../../../../network/codec/pages/content.js"
import type { Administration, Answered, Request } from "../../../../../protocols/replication/Types.js"
import { id, replyCodec, requestCodec } from "./clientCodec.js"
import { administeredCodec, administrationCodec, isAdministered } from "./membershipCodec.js"

/** The kinds of a forwarded request, for a client and for an operator. */
export const forwardKinds = <C>(ofClient: number, ofOperator: number, command: Layout<C>) => {
  const isOfOperator = ({ request: { _tag } }: { readonly request: Administration | Request<C> }) =>
    _tag === "ChangeMembership" || _tag === "TransferLeadership"
  return {
    any: [
      [ofOperator, { id, request: administrationCodec }, isOfOperator],
      [ofClient, { id, request: requestCodec(command) }]
    ]
  } as const
}

/** The kinds of the answer to it. */
export const forwardedKinds = <R>(ofClient: number, ofOperator: number, result: Layout<R>, maxBytes?: number) =>
  ({
    any: [
      [
        ofOperator,
        { id, reply: administeredCodec },
        ({ reply }: { readonly reply: Answered<R> }) => isAdministered(reply)
      ],
      [ofClient, { id, reply: replyCodec(result, maxBytes) }]
    ]
  }) as const

/** A part of an image in a message. `layout` is that of the sender's images, if it differs from that of this node. */
export const chunkFields = (layout: string | undefined) => ({
  size: varint,
  digest: string,
  offset: varint,
  data: blob,
  ...(layout !== undefined && { layout: constant(layout) })
})

/** A codec that writes and reads in steps, because a checkpoint may be large and other tasks wait for the processor. */
export type Stepwise<A> = Codec<A> & Pick<Required<Codec<A>>, "decodeSteps" | "steps">

export const stepwise = <A>(steps: Stepwise<A>["steps"], decodeSteps: Stepwise<A>["decodeSteps"]): Stepwise<A> => ({
  steps,
  encode: (value, writer) => {
    for (const _ of steps(value, writer)) continue
  },
  decodeSteps,
  decode: (reader) => finished(decodeSteps(reader))
})

/** The number of image bytes that are written in one step. */
const stepBytes = 65_536

/** A snapshot: the fields of its head, and then its image. */
export const snapshotCodec = <S extends { readonly data: Uint8Array }>(fields: Fields<Omit<S, "data">>) => {
  const head = struct<Omit<S, "data">>(fields)
  const whole = struct({ ...fields, data: blob } as Fields<S>) // the compiler does not join the two parts of S
  function* optionalSteps(snapshot: S | undefined, writer: Writer): Iterable<void> {
    writer.boolean(snapshot !== undefined)
    if (snapshot === undefined) return
    const { data } = snapshot
    head.encode(snapshot, writer)
    writer.varint(data.length)
    for (let at = 0; at < data.length; at += stepBytes) {
      writer.raw(data.subarray(at, at + stepBytes))
      yield
    }
  }
  return { whole, optionalSteps, readOptional: optional(whole).decode }
}

/** Writes the whole log, one entry per step. */
export function* logSteps<E extends { readonly term: number }>(
  entry: Codec<E>,
  log: Log<E>,
  writer: Writer
): Iterable<void> {
  writer.varint(log.floor)
  writer.varint(log.floorTerm)
  writer.varint(log.length)
  for (const one of log.entries()) {
    entry.encode(one, writer)
    yield
  }
}

/** Reads the whole log, one entry per step. */
export function* readLog<E extends { readonly term: number }>(
  entry: Codec<E>,
  reader: Reader
): Generator<void, Log<E>> {
  const floor = reader.varint()
  let log = Log.fromSnapshot<E>(floor, reader.varint())
  for (let count = reader.count(); count > 0; count--) {
    log = log.append(entry.decode(reader))
    yield
  }
  return log
}
