/**
 * Authenticated channels for a protocol that needs them. A message that is not signed is sent with a seal, and dropped
 * without a valid one.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../../../core/Protocol.js"
import type { Codec } from "../../../../../network/Codec.js"
import { CodecError, decodeSync, encodeSync } from "../../../../../network/Codec.js"
import { type Relayed, relayed } from "./relay.js"

/** A message that proves itself, or the bytes of a message with their seal. */
export type Sealed<M> =
  | { readonly _tag: "Open"; readonly message: M }
  | { readonly _tag: "Sealed"; readonly body: Uint8Array; readonly seal: Uint8Array }

/**
 * How seals are created and checked. A seal is for one receiver, or for all nodes that know the sender. A broadcast
 * then needs only one.
 */
export interface Sealer<P extends Vocabulary> {
  readonly codec: Codec<P["message"]>
  /** Whether a message needs a seal. */
  readonly needsSeal: (message: P["message"]) => boolean
  /**
   * Whether its seal is for all receivers. This is not allowed if the message has a different meaning for another
   * receiver.
   */
  readonly isForAll: (message: P["message"]) => boolean
  /**
   * Whether this state would ignore a message, whoever sent it. Most votes of a quorum arrive too late to matter, and
   * checking a seal is the largest part of their cost.
   */
  readonly isMoot: (state: P["state"], message: P["message"]) => boolean
  readonly seal: (to: NodeId | undefined, body: Uint8Array) => Uint8Array
  readonly isSealed: (from: NodeId, isForAll: boolean, body: Uint8Array, seal: Uint8Array) => boolean
}

/** The vocabulary of a protocol with sealed messages. */
export type SealedVocabulary<P extends Vocabulary> = Relayed<P, Sealed<P["message"]>>

/** Puts a protocol on authenticated channels. */
export const sealed = <P extends Vocabulary>(inner: Protocol<P>, sealer: Sealer<P>): Protocol<SealedVocabulary<P>> =>
  relayed(inner, {
    outgoing: sealing(sealer),
    incoming: (state, from, message) => {
      if (message._tag === "Sealed") return open(sealer, state, from, message)
      return sealer.needsSeal(message.message) ? undefined : message.message
    }
  })

const open = <P extends Vocabulary>(
  { codec, isForAll, isMoot, isSealed }: Sealer<P>,
  state: P["state"],
  from: NodeId,
  { body, seal }: Extract<Sealed<P["message"]>, { readonly _tag: "Sealed" }>
): P["message"] | undefined => {
  try {
    const message = decodeSync(codec, body)
    return !isMoot(state, message) && isSealed(from, isForAll(message), body, seal) ? message : undefined
  } catch (error) {
    if (error instanceof CodecError) return undefined // a Byzantine replica sent invalid bytes
    throw error
  }
}

const sealing = <P extends Vocabulary>(sealer: Sealer<P>) => {
  /** The last encoded message. A broadcast is encoded once, and also sealed once if possible. */
  let last:
    | { readonly message: P["message"]; readonly body: Uint8Array; readonly seal: Uint8Array | undefined }
    | undefined
  return (to: NodeId, message: P["message"]): Sealed<P["message"]> => {
    if (!sealer.needsSeal(message)) return { _tag: "Open", message }
    if (last === undefined || last.message !== message) {
      const body = encodeSync(sealer.codec, message)
      last = { message, body, seal: sealer.isForAll(message) ? sealer.seal(undefined, body) : undefined }
    }
    return { _tag: "Sealed", body: last.body, seal: last.seal ?? sealer.seal(to, last.body) }
  }
}

/** The wire format. */
export const sealedCodec = <M>(codec: Codec<M>): Codec<Sealed<M>> => ({
  encode: (message, writer) => {
    writer.boolean(message._tag === "Sealed")
    if (message._tag === "Open") return codec.encode(message.message, writer)
    writer.blob(message.body)
    writer.blob(message.seal)
  },
  decode: (reader) =>
    reader.boolean()
      ? { _tag: "Sealed", body: reader.blob(), seal: reader.blob() }
      : { _tag: "Open", message: codec.decode(reader) }
})
