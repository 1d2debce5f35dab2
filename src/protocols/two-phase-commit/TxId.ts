/**
 * The identity of a transaction: its coordinator, the coordinator's epoch, and a sequence number. It is unique in a
 * cluster, also after crashes.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import { isNodeId } from "../../core/NodeId.js"

declare const TxIdBrand: unique symbol

/**
 * `coordinator:epoch:sequence`, at most 289 characters. The epoch grows durably by one with each start of the
 * coordinator, and the sequence grows within it. The services begin a new disk at a random epoch.
 *
 * @since 0.1.0
 * @category models
 */
export type TxId = string & { readonly [TxIdBrand]: "TxId" }

/**
 * A position among the transactions of a coordinator: by epoch, then by sequence.
 *
 * @since 0.1.0
 * @category models
 */
export interface Position {
  readonly epoch: number
  readonly sequence: number
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Parts extends Position {
  readonly coordinator: NodeId
}

/**
 * Returns the id of a transaction.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (coordinator: NodeId, epoch: number, sequence: number): TxId =>
  `${coordinator}:${epoch}:${sequence}` as TxId // the only place where parts become a TxId

/**
 * Sequences from here on belong to transactions with one participant, which decides alone. Their coordinator does not
 * know the outcome.
 *
 * @since 0.1.0
 * @category constants
 */
export const firstAlone = 1e14

/**
 * Returns the parts of an id, or `undefined` for an invalid one.
 *
 * @since 0.1.0
 * @category accessors
 */
export const parse = (text: string): Parts | undefined => {
  if (text !== last.text) {
    const [, coordinator, epoch, sequence] = pattern.exec(text) ?? []
    last.parts = isNodeId(coordinator) ? { coordinator, epoch: Number(epoch), sequence: Number(sequence) } : undefined
    last.text = text
  }
  return last.parts
}

/** A step asks for the parts of its transaction many times. */
const last: { text: string; parts: Parts | undefined } = { text: "", parts: undefined }

/** A coordinator's name may contain colons. The numbers are the last two parts. */
const pattern = /^(.+):(0|[1-9]\d{0,14}):(0|[1-9]\d{0,14})$/

/**
 * Whether a value is a valid `TxId`.
 *
 * @since 0.1.0
 * @category guards
 */
export const isTxId = (u: unknown): u is TxId => typeof u === "string" && parse(u) !== undefined

/**
 * Returns the parts of a valid id. For text from outside use `parse`.
 *
 * @since 0.1.0
 * @category accessors
 */
export const partsOf = (tx: TxId): Parts => parse(tx)!

/**
 * Returns the node that decides the transaction.
 *
 * @since 0.1.0
 * @category accessors
 */
export const coordinatorOf = (tx: TxId): NodeId => partsOf(tx).coordinator

/**
 * Whether a position is before another one of the same coordinator.
 *
 * @since 0.1.0
 * @category ordering
 */
export const isBefore = (a: Position, b: Position): boolean =>
  a.epoch < b.epoch || (a.epoch === b.epoch && a.sequence < b.sequence)
