/**
 * The codecs of PBFT for messages and the disk.
 *
 * @internal
 */
import type { Codec } from "../../../../../network/Codec.js"
import {
  blob,
  boolean,
  list,
  nodeId,
  optional,
  string,
  struct,
  union,
  varint
} from "../../../../../network/codec/combinators.js"
import type {
  Checkpoint,
  Durable,
  Message,
  NewView,
  Order,
  Prepared,
  Proposal,
  Record,
  Slot,
  ViewChange,
  Voucher
} from "../../../../../protocols/pbft/Types.js"
import { commandFields, id } from "./clientCodec.js"

const view = varint
const sequence = varint
const digest = string
const signature = string

const proposalFields = { view, sequence, digest, signature }
const proposal = struct<Proposal>(proposalFields)
const vouchers = list(struct<Voucher>({ signer: nodeId, signature }))
const prepared = struct<Prepared>({ ...proposalFields, prepares: vouchers })
const checkpoint = struct<Checkpoint>({ sequence, digest, vouchers })
const change = struct<ViewChange>({ view, signer: nodeId, checkpoint, prepared: list(prepared), signature })
const newView = struct<NewView>({ view, changes: list(change), proposals: list(proposal), signature })

const orderCodec = <C>(command: Codec<C>) =>
  struct<Order<C>>({
    origin: nodeId,
    id,
    signature,
    operation: union<Order<C>["operation"]>("order", {
      OpenSession: [0, {}],
      Command: [1, commandFields(command)],
      Read: [2, {}]
    })
  })

/** The records of the journal. */
export const recordCodec = <C>(command: Codec<C>): Codec<Record<C>> => {
  const batch = list(orderCodec(command))
  return union<Record<C>>("record", {
    Accepted: [0, { proposal, batch }],
    Prepared: [1, { prepared }],
    Executed: [2, { sequence, digest }],
    Fetched: [3, { sequence, digest, batch }],
    Left: [4, { change }],
    Entered: [5, { newView }],
    Stable: [6, { checkpoint, image: blob }]
  })
}

/** The content of a checkpoint. */
export const durableCodec = <C>(command: Codec<C>): Codec<Durable<C>> =>
  struct<Durable<C>>({
    view,
    leaving: optional(change),
    entered: optional(newView),
    checkpoint,
    image: optional(blob),
    slots: list(struct<Slot<C>>({
      proposal: optional(proposal),
      prepared: optional(prepared),
      executed: optional(digest),
      batches: list(struct<Slot<C>["batches"][number]>({ digest, batch: list(orderCodec(command)) }))
    }))
  })

/** The messages between replicas. */
export const messageCodec = <C>(command: Codec<C>): Codec<Message<C>> => {
  const order = orderCodec(command)
  const batch = list(order)
  return union<Message<C>>("message", {
    Order: [0, { order }],
    PrePrepare: [1, { proposal, batch }],
    Prepare: [2, proposalFields],
    Commit: [3, { sequence, view, digest }],
    Reply: [4, { id, digest }],
    Checkpoint: [5, { sequence, digest, signature }],
    ViewChange: [6, { change }],
    NewView: [7, { newView }],
    Status: [8, { reached: sequence, view, isActive: boolean, isDoubting: boolean, isAsking: boolean }],
    Executed: [9, { sequence, digest }],
    Stable: [10, { checkpoint }],
    FetchBatch: [11, { sequence, digest }],
    Fetched: [12, { sequence, batch }],
    FetchImage: [13, { sequence, offset: varint }],
    Image: [14, { sequence, size: varint, offset: varint, data: blob }]
  })
}
