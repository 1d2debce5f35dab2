/**
 * Writes the digests of executed batches into the journal of a node (`Confirmations.ts`), and holds back the answers to commands until
 * those are durable. The digests share their frames and syncs with the records of the protocol.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Immediate, Outbox, Protocol, RequestId, Vocabulary } from "../../../../../core/Protocol.js"
import type { NodeOptions } from "../../../../../node/ProtocolNode.js"
import { type BatchDigest, readDigests, writeDigests } from "./batchDigests.js"
import type { Outcomes } from "./Outcomes.js"

/** The kind of the record. Origins and verdicts use the higher ones (`../origin.ts`). */
const NOTE = 251

class Note {
  constructor(readonly digests: ReadonlyArray<BatchDigest>) {}
}

type Hosted<P extends Vocabulary> = Pick<NodeOptions<P>, "codecs" | "protocol">

const hasTag = (value: unknown, tag: string): value is { readonly reply?: unknown } =>
  (value as { readonly _tag?: string })._tag === tag // the replies and messages of replicas are objects

/** All steps share this outbox, over the present one of the driver. */
class Noting<P extends Vocabulary> implements Outbox<P> {
  /** The number of notes that the disk has not confirmed. */
  unsynced = 0
  private out!: Outbox<P>
  private answers: Array<() => void> = []
  readonly now: Immediate<P> = {
    send: (to, message) => {
      const isHeld = this.isHolding && hasTag(message, "Forwarded") && hasTag(message.reply, "Applied")
      if (isHeld) this.answers.push(() => this.out.send(to, message))
      else this.out.now.send(to, message)
    },
    reply: (id, reply) => {
      if (this.isHolding && hasTag(reply, "Applied")) this.answers.push(() => this.out.reply(id, reply))
      else this.out.now.reply(id, reply)
    },
    emit: (event) => this.out.now.emit(event)
  }

  constructor(private readonly outcomes: Outcomes) {}

  private get isHolding(): boolean {
    return this.unsynced > 0 || this.outcomes.confirmations.hasUnnoted
  }

  /** Call it before a step. */
  over(out: Outbox<P>): Outbox<P> {
    this.out = out
    if (this.answers.length > 0) this.answers = []
    return this
  }

  /** Call it with the result of a step. A batch on which the members vote gets its note when they have agreed. */
  end(state: P["state"]): P["state"] {
    const { confirmations, firstHidden } = this.outcomes
    const digests = confirmations.hasUnnoted ? confirmations.takeBefore(firstHidden?.index ?? Infinity) : undefined
    if (digests !== undefined && digests.length > 0) {
      this.unsynced++
      this.out.persist(new Note(digests))
    }
    for (const answer of this.answers) answer()
    return state
  }

  send(to: NodeId, message: P["message"]): void {
    this.out.send(to, message)
  }
  reply(id: RequestId, reply: P["reply"]): void {
    this.out.reply(id, reply)
  }
  emit(event: P["event"]): void {
    this.out.emit(event)
  }
  persist(record: P["record"]): void {
    this.out.persist(record)
  }
  setTimer(timer: P["timer"], min: number, max?: number): void {
    this.out.setTimer(timer, min, max)
  }
  cancelTimer(timer: P["timer"]): void {
    this.out.cancelTimer(timer)
  }
  choose(n: number, label: string): number {
    return this.out.choose(n, label)
  }
}

const noting = <P extends Vocabulary>(inner: Protocol<P>, outcomes: Outcomes): Protocol<P> => {
  const { durable, onDurable, onRequest, onTimer } = inner
  const box = new Noting<P>(outcomes)
  return {
    name: inner.name,
    durable: {
      empty: durable?.empty,
      fold: (folded, record) => {
        if (!(record instanceof Note)) return durable?.fold(folded, record)
        box.unsynced--
        return folded
      }
    },
    start: (self, recovered, out) => {
      box.unsynced = 0
      return box.end(inner.start(self, recovered, box.over(out)))
    },
    onMessage: (state, from, message, out) => box.end(inner.onMessage(state, from, message, box.over(out))),
    ...(onTimer && { onTimer: (state, timer, out) => box.end(onTimer(state, timer, box.over(out))) }),
    ...(onRequest && { onRequest: (state, id, request, out) => box.end(onRequest(state, id, request, box.over(out))) }),
    ...(onDurable && { onDurable: (state, folded, out) => box.end(onDurable(state, folded, box.over(out))) })
  }
}

/** Adds the notes to a protocol and its records. `covered` returns the last index of the snapshot in its data. */
export const withNotes = <P extends Vocabulary>(
  { codecs, protocol }: Hosted<P>,
  outcomes: Outcomes,
  covered: (durable: P["durable"]) => number
): Hosted<P> => {
  const { confirmations } = outcomes
  return {
    protocol: noting(protocol, outcomes),
    codecs: {
      ...codecs,
      record: {
        encode: (record, writer) => {
          if (!(record instanceof Note)) return codecs.record.encode(record, writer)
          writer.u8(NOTE)
          writeDigests(record.digests, writer)
        },
        decode: (reader) => {
          if (reader.bytes[reader.offset] !== NOTE) return codecs.record.decode(reader)
          reader.u8()
          const digests = readDigests(reader)
          confirmations.recover(digests)
          return new Note(digests)
        }
      },
      isNote: (record) => !(record instanceof Note) && codecs.isNote?.(record) === true,
      onRecovery: (frames) => {
        confirmations.clear()
        codecs.onRecovery?.(frames)
      },
      uncheckpointed: (durable) => {
        const digests = confirmations.notedAfter(covered(durable))
        return [...codecs.uncheckpointed?.(durable) ?? [], ...digests.length > 0 ? [new Note(digests)] : []]
      }
    }
  }
}
