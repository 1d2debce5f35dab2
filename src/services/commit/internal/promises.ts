/**
 * Records who made each promise of a node, in the frame of the promise. A participant answers the commit of a branch
 * that it has lost like that of one that it has completed, so only these records can tell the two apart.
 *
 * Guarantee: a node does not start without a participant of an open promise, nor with a local store that lacks a write
 * from before its last promise, unless an operator accepts that loss.
 *
 * @internal
 */
import { set, without } from "../../../core/internal/versioned.js"
import { isNodeId, make as nodeId } from "../../../core/NodeId.js"
import { hashLabel } from "../../../core/Prng.js"
import type { Outbox, Vocabulary } from "../../../core/Protocol.js"
import type { Codec } from "../../../network/Codec.js"
import { acceptance, acceptedTokens } from "../../../node/internal/identity/policy.js"
import { RecoveryFailed } from "../../../node/NodeError.js"
import type { NodeOptions } from "../../../node/ProtocolNode.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import * as TxIds from "../../../protocols/two-phase-commit/TxId.js"
import { type Mark, type OwnStore, ownStoreOf } from "./ownStore.js"
import type { Participants } from "./participants.js"

/** With the transaction `none`, it erases what is known of the participant. */
class Promised {
  constructor(readonly transaction: TxId, readonly participant: string, readonly mark: Mark) {}
}

const none = TxIds.make(nodeId("none"), 0, 0)
const noMark: Mark = { journal: 0, position: 0 }

interface Promises {
  readonly open: ReadonlyMap<TxId, ReadonlyArray<Promised>>
  /** The last promise of each local store. */
  readonly last: ReadonlyMap<string, Promised>
}

/** The vocabulary of a commit protocol. Its records include `Repaired`. */
export interface Committing extends Vocabulary {
  readonly state: { readonly durable: { readonly prepared: { has(transaction: TxId): boolean } } }
  readonly request: { readonly _tag: string; readonly transaction?: string }
  readonly record: { readonly _tag: string; readonly transaction?: string }
}

export interface WithPromises<P extends Committing> extends Vocabulary {
  readonly state: P["state"]
  readonly message: P["message"]
  readonly timer: P["timer"]
  readonly request: P["request"]
  readonly reply: P["reply"]
  readonly event: P["event"]
  readonly record: P["record"] | Promised
  readonly durable: Promises & { readonly inner: P["durable"] }
}

export type Hosted<P extends Vocabulary> = Pick<NodeOptions<P>, "codecs" | "inspect" | "node" | "protocol">

/** `isOpen` says whether the node has promised a transaction, and may still have to commit it. */
export const withPromises = <P extends Committing>(
  { codecs, inspect, node, protocol }: Hosted<P>,
  isOpen: (durable: P["durable"], transaction: TxId) => boolean,
  participants: Participants
): Hosted<WithPromises<P>> => {
  const { durable: stored, onDurable, onRequest, onTimer } = protocol
  const storeOf = (id: string) => ownStoreOf(participants.find(id))?.local
  const present = () => new Map(participants.all.map(({ id }) => [labelOf(id), storeOf(id)]))
  const bare = (inner: P["durable"]): WithPromises<P>["durable"] => ({ inner, open: new Map(), last: new Map() })
  // this outbox accepts all records of the protocol
  const within = (out: Outbox<WithPromises<P>>) => out as unknown as Outbox<P>
  return {
    node,
    protocol: {
      name: protocol.name,
      durable: {
        empty: bare(stored!.empty),
        fold: (durable, record) => {
          const isOwn = record instanceof Promised
          const inner = isOwn ? durable.inner : stored!.fold(durable.inner, record)
          const { last, open } = isOwn ? fold(durable, record) : durable
          const tx = record.transaction as TxId // anything else is not in `open`
          return { inner, open: open.has(tx) && !isOpen(inner, tx) ? without(open, tx) : open, last }
        }
      },
      start: (self, durable, out) => {
        const state = protocol.start(self, durable.inner, within(out))
        // `inspect` has found them accepted
        for (const participant of lossesOf(durable, present()).keys()) {
          out.persist(new Promised(none, participant, noMark))
        }
        return state
      },
      onRequest: (before, id, request, out) => {
        const tx = request.transaction as TxId | undefined // only valid ids are started here
        const isNew = tx !== undefined && !before.durable.prepared.has(tx)
        const state = onRequest!(before, id, request, within(out))
        if (isNew && state.durable.prepared.has(tx)) {
          for (const one of participants.of(tx)) {
            out.persist(new Promised(tx, labelOf(one), storeOf(one)?.mark() ?? noMark))
          }
        }
        return state
      },
      onMessage: (state, from, message, out) => protocol.onMessage(state, from, message, within(out)),
      onTimer: (state, timer, out) => onTimer!(state, timer, within(out)),
      ...(onDurable && { onDurable: (state, { inner }, out) => onDurable(state, inner, within(out)) })
    },
    codecs: {
      message: codecs.message,
      record: recordCodec(codecs.record),
      durable: {
        encode: ({ inner }, writer) => codecs.durable.encode(inner, writer),
        decode: (reader) => bare(codecs.durable.decode(reader))
      },
      isNote: (record) => !(record instanceof Promised) && codecs.isNote?.(record) === true,
      onRecovery: codecs.onRecovery,
      uncheckpointed: ({ inner, last, open }) => [
        ...codecs.uncheckpointed?.(inner) ?? [],
        ...[...open.values()].flat(),
        ...last.values()
      ]
    },
    inspect: (durable) => {
      const detail = refusalOf([...lossesOf(durable, present()).values()])
      return inspect?.(durable.inner) ??
        (detail === undefined ? undefined : new RecoveryFailed({ node, detail, isHalted: true }))
    }
  }
}

/** A checkpoint repeats records, perhaps after later ones. */
const fold = ({ last, open }: Promises, record: Promised): Promises => {
  const { mark, participant, transaction } = record
  const others = (all: ReadonlyArray<Promised> = []) => all.filter((one) => one.participant !== participant)
  if (transaction === none) {
    return { open: new Map(Array.from(open, ([tx, all]) => [tx, others(all)])), last: without(last, participant) }
  }
  const isLater = mark.position > (last.get(participant)?.mark.position ?? 0)
  return {
    open: set(open, transaction, [...others(open.get(transaction)), record]),
    last: isLater ? set(last, participant, record) : last
  }
}

/** Describes the loss of each participant that has one, and tells a store which promise it lacks. */
const lossesOf = ({ last, open }: Promises, present: ReadonlyMap<string, OwnStore["local"]>): Map<string, string> => {
  const losses = new Map<string, string>()
  for (const { participant, transaction } of [...open.values()].flat()) {
    if (present.has(participant)) continue
    losses.set(
      participant,
      `the participant ${participant} is missing, and has promised the transaction ${transaction}. ` +
        "Start the node with it, and remove or rename it after its transactions have ended"
    )
  }
  for (const { mark, participant, transaction } of last.values()) {
    const store = present.get(participant)
    if (store === undefined) continue
    const { journal, position } = store.mark()
    if (journal === mark.journal && position >= mark.position && store.lacks !== transaction) continue
    // another journal never passes, and may be the right one for another node
    if (journal === mark.journal) store.lacks = transaction
    losses.set(
      participant,
      `the store ${participant} lacks its promise of the transaction ${transaction}, so its journal is blank, older ` +
        "or that of another store. Put its latest journal back"
    )
  }
  return losses
}

/** A token accepts only these losses, because they name their transactions. */
const refusalOf = (losses: ReadonlyArray<string>): string | undefined => {
  const text = losses.join(". Also, ")
  const token = (hashLabel(text) >>> 0).toString(36)
  if (losses.length === 0 || acceptedTokens().includes(token)) return undefined
  return `${text}. If its data are lost, start the node once with ${acceptance}=${token}, and repair the ` +
    "transactions that only other participants have applied"
}

/** The id of a participant in a form that can begin a `TxId`. */
const labelOf = (id: string): string => isNodeId(id) ? id : `${id.replace(/\W/g, "_").slice(0, 64)}#${hashLabel(id)}`

/** No transaction has a sequence from here on. Paxos Commit decodes those that it uses before this codec sees them. */
const unused = 8 * TxIds.firstAlone

/** A record is written as two `Repaired` of unused sequences: one for its transaction, and one for its participant. */
const recordCodec = <R extends Committing["record"]>(inner: Codec<R>): Codec<R | Promised> => {
  const repaired = (name: string, epoch: number, sequence: number) =>
    ({ _tag: "Repaired", transaction: `${name}:${epoch}:${unused + sequence}` }) as R // see `Committing`
  const partsOf = ({ _tag, transaction = "" }: R) => {
    const parts = _tag === "Repaired" ? TxIds.parse(transaction) : undefined
    return parts === undefined || parts.sequence < unused ? undefined : { ...parts, sequence: parts.sequence - unused }
  }
  return {
    encode: (record, writer) => {
      if (!(record instanceof Promised)) return inner.encode(record, writer)
      const { coordinator, epoch, sequence } = TxIds.partsOf(record.transaction)
      inner.encode(repaired(coordinator, epoch, sequence), writer)
      inner.encode(repaired(record.participant, record.mark.journal, record.mark.position), writer)
    },
    decode: (reader) => {
      const record = inner.decode(reader)
      const tx = partsOf(record)
      if (tx === undefined) return record
      const by = partsOf(inner.decode(reader)) ?? reader.fail("a promise lacks its participant")
      const mark = { journal: by.epoch, position: by.sequence }
      return new Promised(TxIds.make(tx.coordinator, tx.epoch, tx.sequence), by.coordinator, mark)
    }
  }
}
