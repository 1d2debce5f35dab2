/**
 * Authenticated channels for a protocol that needs them. A message that is not signed is sent with a seal, and dropped
 * without a valid one.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Immediate, Outbox, Protocol, RequestId, Vocabulary } from "../../../../core/Protocol.js"
import type { Codec } from "../../../../network/Codec.js"
import { CodecError, decodeSync, encodeSync } from "../../../../network/Codec.js"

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
export interface SealedVocabulary<P extends Vocabulary> extends Vocabulary {
  readonly state: P["state"]
  readonly message: Sealed<P["message"]>
  readonly timer: P["timer"]
  readonly request: P["request"]
  readonly reply: P["reply"]
  readonly event: P["event"]
  readonly record: P["record"]
  readonly durable: P["durable"]
}

/** Puts a protocol on authenticated channels. */
export const sealed = <P extends Vocabulary>(
  inner: Protocol<P>,
  sealer: Sealer<P>
): Protocol<SealedVocabulary<P>> => {
  const { onDurable, onRequest, onTimer } = inner
  const outbox = new Sealing<P>(sealer)
  return {
    name: inner.name,
    ...(inner.durable === undefined ? {} : { durable: { empty: inner.durable.empty, fold: inner.durable.fold } }),
    start: (self, durable, out) => inner.start(self, durable, outbox.over(out)),
    onMessage: (state, from, message, out) => {
      const opened = message._tag === "Open" ? message.message : open(sealer, state, from, message)
      if (opened === undefined || (message._tag === "Open" && sealer.needsSeal(opened))) return state
      return inner.onMessage(state, from, opened, outbox.over(out))
    },
    ...(onTimer === undefined ? {} : { onTimer: (state, timer, out) => onTimer(state, timer, outbox.over(out)) }),
    ...(onRequest === undefined
      ? {}
      : { onRequest: (state, id, request, out) => onRequest(state, id, request, outbox.over(out)) }),
    ...(onDurable === undefined
      ? {}
      : { onDurable: (state, durable, out) => onDurable(state, durable, outbox.over(out)) })
  }
}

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

/** An outbox that seals messages. All steps share it, over the present outbox of the driver. */
class Sealing<P extends Vocabulary> implements Outbox<P> {
  private out: Outbox<SealedVocabulary<P>> | undefined
  /** The last encoded message. A broadcast is encoded once, and also sealed once if possible. */
  private last:
    | { readonly message: P["message"]; readonly body: Uint8Array; readonly seal: Uint8Array | undefined }
    | undefined
  readonly now: Immediate<P> = {
    send: (to, message) => this.driver.now.send(to, this.wrap(to, message)),
    reply: (id, reply) => this.driver.now.reply(id, reply),
    emit: (event) => this.driver.now.emit(event)
  }

  constructor(private readonly sealer: Sealer<P>) {}

  over(out: Outbox<SealedVocabulary<P>>): Outbox<P> {
    this.out = out
    return this
  }

  private get driver(): Outbox<SealedVocabulary<P>> {
    return this.out!
  }

  private wrap(to: NodeId, message: P["message"]): Sealed<P["message"]> {
    const { sealer } = this
    if (!sealer.needsSeal(message)) return { _tag: "Open", message }
    if (this.last?.message !== message) {
      const body = encodeSync(sealer.codec, message)
      this.last = { message, body, seal: sealer.isForAll(message) ? sealer.seal(undefined, body) : undefined }
    }
    const { body, seal } = this.last
    return { _tag: "Sealed", body, seal: seal ?? sealer.seal(to, body) }
  }

  send(to: NodeId, message: P["message"]): void {
    this.driver.send(to, this.wrap(to, message))
  }
  persist(record: P["record"]): void {
    this.driver.persist(record)
  }
  setTimer(timer: P["timer"], min: number, max?: number): void {
    this.driver.setTimer(timer, min, max)
  }
  cancelTimer(timer: P["timer"]): void {
    this.driver.cancelTimer(timer)
  }
  reply(id: RequestId, reply: P["reply"]): void {
    this.driver.reply(id, reply)
  }
  emit(event: P["event"]): void {
    this.driver.emit(event)
  }
  choose(n: number, label: string): number {
    return this.driver.choose(n, label)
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
