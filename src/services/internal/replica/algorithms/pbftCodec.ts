/**
 * The codecs of PBFT for messages and the disk. The number of a kind is the format: never reuse one.
 *
 * @internal
 */
import { list, optional } from "../../../../codec/combinators.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Codec, Reader, Writer } from "../../../../network/Codec.js"
import type {
  Batch,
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
} from "../../../../protocols/pbft/Types.js"
import { readId, readNode, writeNode } from "./clientCodec.js"

const text: Codec<string> = {
  encode: (value, writer) => writer.string(value),
  decode: (reader) => reader.string()
}

const node: Codec<NodeId> = {
  encode: writeNode,
  decode: (reader) => readNode(reader) ?? reader.fail("no node id")
}

const proposal: Codec<Proposal> = {
  encode: ({ digest, sequence, signature, view }, writer) => {
    writer.varint(view)
    writer.varint(sequence)
    writer.string(digest)
    writer.string(signature)
  },
  decode: (reader) => ({
    view: reader.varint(),
    sequence: reader.varint(),
    digest: reader.string(),
    signature: reader.string()
  })
}

const vouchers: Codec<ReadonlyArray<Voucher>> = list({
  encode: ({ signature, signer }, writer) => {
    writeNode(signer, writer)
    writer.string(signature)
  },
  decode: (reader) => ({ signer: node.decode(reader), signature: reader.string() })
})

const prepared: Codec<Prepared> = {
  encode: (value, writer) => {
    proposal.encode(value, writer)
    vouchers.encode(value.prepares, writer)
  },
  decode: (reader) => ({ ...proposal.decode(reader), prepares: vouchers.decode(reader) })
}

const checkpoint: Codec<Checkpoint> = {
  encode: (value, writer) => {
    writer.varint(value.sequence)
    writer.string(value.digest)
    vouchers.encode(value.vouchers, writer)
  },
  decode: (reader) => ({ sequence: reader.varint(), digest: reader.string(), vouchers: vouchers.decode(reader) })
}

const certificates = list(prepared)

const viewChange: Codec<ViewChange> = {
  encode: (change, writer) => {
    writer.varint(change.view)
    writeNode(change.signer, writer)
    checkpoint.encode(change.checkpoint, writer)
    certificates.encode(change.prepared, writer)
    writer.string(change.signature)
  },
  decode: (reader) => ({
    view: reader.varint(),
    signer: node.decode(reader),
    checkpoint: checkpoint.decode(reader),
    prepared: certificates.decode(reader),
    signature: reader.string()
  })
}

const viewChanges = list(viewChange)
const proposals = list(proposal)

const newView: Codec<NewView> = {
  encode: (value, writer) => {
    writer.varint(value.view)
    viewChanges.encode(value.changes, writer)
    proposals.encode(value.proposals, writer)
    writer.string(value.signature)
  },
  decode: (reader) => ({
    view: reader.varint(),
    changes: viewChanges.decode(reader),
    proposals: proposals.decode(reader),
    signature: reader.string()
  })
}

const orderCodec = <C>(command: Codec<C>): Codec<Order<C>> => ({
  encode: ({ id, operation, origin, signature }, writer) => {
    writeNode(origin, writer)
    writer.varint(id)
    writer.string(signature)
    switch (operation._tag) {
      case "OpenSession":
        return writer.u8(0)
      case "Command":
        writer.u8(1)
        writer.varint(operation.session)
        writer.varint(operation.sequence)
        writer.varint(operation.lowest)
        return command.encode(operation.command, writer)
      case "Read":
        return writer.u8(2)
    }
  },
  decode: (reader) => {
    const order = { origin: node.decode(reader), id: readId(reader), signature: reader.string() }
    return { ...order, operation: readOperation(command, reader) }
  }
})

const readOperation = <C>(command: Codec<C>, reader: Reader): Order<C>["operation"] => {
  const kind = reader.u8()
  switch (kind) {
    case 0:
      return { _tag: "OpenSession" }
    case 1:
      return {
        _tag: "Command",
        session: reader.varint(),
        sequence: reader.varint(),
        lowest: reader.varint(),
        command: command.decode(reader)
      }
    case 2:
      return { _tag: "Read" }
    default:
      return reader.fail(`unknown kind of order: ${kind}`)
  }
}

/** The records of the journal. */
export const recordCodec = <C>(command: Codec<C>): Codec<Record<C>> => {
  const batch: Codec<Batch<C>> = list(orderCodec(command))
  return {
    encode: (record, writer) => {
      switch (record._tag) {
        case "Accepted":
          writer.u8(0)
          proposal.encode(record.proposal, writer)
          return batch.encode(record.batch, writer)
        case "Prepared":
          writer.u8(1)
          return prepared.encode(record.prepared, writer)
        case "Executed":
          writer.u8(2)
          writer.varint(record.sequence)
          return writer.string(record.digest)
        case "Fetched":
          writer.u8(3)
          writer.varint(record.sequence)
          writer.string(record.digest)
          return batch.encode(record.batch, writer)
        case "Left":
          writer.u8(4)
          return viewChange.encode(record.change, writer)
        case "Entered":
          writer.u8(5)
          return newView.encode(record.newView, writer)
        case "Stable":
          writer.u8(6)
          checkpoint.encode(record.checkpoint, writer)
          return writer.blob(record.image)
      }
    },
    decode: (reader) => {
      const kind = reader.u8()
      switch (kind) {
        case 0:
          return { _tag: "Accepted", proposal: proposal.decode(reader), batch: batch.decode(reader) }
        case 1:
          return { _tag: "Prepared", prepared: prepared.decode(reader) }
        case 2:
          return { _tag: "Executed", sequence: reader.varint(), digest: reader.string() }
        case 3:
          return { _tag: "Fetched", sequence: reader.varint(), digest: reader.string(), batch: batch.decode(reader) }
        case 4:
          return { _tag: "Left", change: viewChange.decode(reader) }
        case 5:
          return { _tag: "Entered", newView: newView.decode(reader) }
        case 6:
          return { _tag: "Stable", checkpoint: checkpoint.decode(reader), image: reader.blob() }
        default:
          return reader.fail(`unknown kind of record: ${kind}`)
      }
    }
  }
}

/** The content of a checkpoint. */
export const durableCodec = <C>(command: Codec<C>): Codec<Durable<C>> => {
  const batch: Codec<Batch<C>> = list(orderCodec(command))
  const known = list<Slot<C>["batches"][number]>({
    encode: (one, writer) => {
      writer.string(one.digest)
      batch.encode(one.batch, writer)
    },
    decode: (reader) => ({ digest: reader.string(), batch: batch.decode(reader) })
  })
  const slots = list<Slot<C>>({
    encode: (slot, writer) => {
      optional(proposal).encode(slot.proposal, writer)
      optional(prepared).encode(slot.prepared, writer)
      optional(text).encode(slot.executed, writer)
      known.encode(slot.batches, writer)
    },
    decode: (reader) => ({
      proposal: optional(proposal).decode(reader),
      prepared: optional(prepared).decode(reader),
      executed: optional(text).decode(reader),
      batches: known.decode(reader)
    })
  })
  const image: Codec<Uint8Array> = {
    encode: (data, writer) => writer.blob(data),
    decode: (reader) => reader.blob()
  }
  return {
    encode: (durable, writer) => {
      writer.varint(durable.view)
      optional(viewChange).encode(durable.leaving, writer)
      optional(newView).encode(durable.entered, writer)
      checkpoint.encode(durable.checkpoint, writer)
      optional(image).encode(durable.image, writer)
      slots.encode(durable.slots, writer)
    },
    decode: (reader) => ({
      view: reader.varint(),
      leaving: optional(viewChange).decode(reader),
      entered: optional(newView).decode(reader),
      checkpoint: checkpoint.decode(reader),
      image: optional(image).decode(reader),
      slots: slots.decode(reader)
    })
  }
}

const place = (writer: Writer, kind: number, sequence: number): void => {
  writer.u8(kind)
  writer.varint(sequence)
}

/** The orders of clients in messages, with the commands of an application. */
interface Orders<C> {
  readonly order: Codec<Order<C>>
  readonly batch: Codec<Batch<C>>
}

/** The messages between replicas. */
export const messageCodec = <C>(command: Codec<C>): Codec<Message<C>> => {
  const order = orderCodec(command)
  const orders: Orders<C> = { order, batch: list(order) }
  return {
    encode: (message, writer) => writeMessage(orders, message, writer),
    decode: (reader) => readMessage(orders, reader)
  }
}

const writeMessage = <C>({ batch, order }: Orders<C>, message: Message<C>, writer: Writer): void => {
  switch (message._tag) {
    case "Order":
      writer.u8(0)
      return order.encode(message.order, writer)
    case "PrePrepare":
      writer.u8(1)
      proposal.encode(message.proposal, writer)
      return batch.encode(message.batch, writer)
    case "Prepare":
      writer.u8(2)
      return proposal.encode(message, writer)
    case "Commit":
      place(writer, 3, message.sequence)
      writer.varint(message.view)
      return writer.string(message.digest)
    case "Reply":
      place(writer, 4, message.id)
      return writer.string(message.digest)
    case "Checkpoint":
      place(writer, 5, message.sequence)
      writer.string(message.digest)
      return writer.string(message.signature)
    case "ViewChange":
      writer.u8(6)
      return viewChange.encode(message.change, writer)
    case "NewView":
      writer.u8(7)
      return newView.encode(message.newView, writer)
    case "Status":
      place(writer, 8, message.reached)
      writer.varint(message.view)
      writer.boolean(message.isActive)
      writer.boolean(message.isDoubting)
      return writer.boolean(message.isAsking)
    case "Executed":
      place(writer, 9, message.sequence)
      return writer.string(message.digest)
    case "Stable":
      writer.u8(10)
      return checkpoint.encode(message.checkpoint, writer)
    case "FetchBatch":
      place(writer, 11, message.sequence)
      return writer.string(message.digest)
    case "Fetched":
      place(writer, 12, message.sequence)
      return batch.encode(message.batch, writer)
    case "FetchImage":
      place(writer, 13, message.sequence)
      return writer.varint(message.offset)
    case "Image":
      place(writer, 14, message.sequence)
      writer.varint(message.size)
      writer.varint(message.offset)
      return writer.blob(message.data)
  }
}

const readMessage = <C>({ batch, order }: Orders<C>, reader: Reader): Message<C> => {
  const kind = reader.u8()
  switch (kind) {
    case 0:
      return { _tag: "Order", order: order.decode(reader) }
    case 1:
      return { _tag: "PrePrepare", proposal: proposal.decode(reader), batch: batch.decode(reader) }
    case 2:
      return { _tag: "Prepare", ...proposal.decode(reader) }
    case 3:
      return { _tag: "Commit", sequence: reader.varint(), view: reader.varint(), digest: reader.string() }
    case 4:
      return { _tag: "Reply", id: readId(reader), digest: reader.string() }
    case 5:
      return {
        _tag: "Checkpoint",
        sequence: reader.varint(),
        digest: reader.string(),
        signature: reader.string()
      }
    case 6:
      return { _tag: "ViewChange", change: viewChange.decode(reader) }
    case 7:
      return { _tag: "NewView", newView: newView.decode(reader) }
    case 8:
      return {
        _tag: "Status",
        reached: reader.varint(),
        view: reader.varint(),
        isActive: reader.boolean(),
        isDoubting: reader.boolean(),
        isAsking: reader.boolean()
      }
    case 9:
      return { _tag: "Executed", sequence: reader.varint(), digest: reader.string() }
    case 10:
      return { _tag: "Stable", checkpoint: checkpoint.decode(reader) }
    case 11:
      return { _tag: "FetchBatch", sequence: reader.varint(), digest: reader.string() }
    case 12:
      return { _tag: "Fetched", sequence: reader.varint(), batch: batch.decode(reader) }
    case 13:
      return { _tag: "FetchImage", sequence: reader.varint(), offset: reader.varint() }
    case 14:
      return {
        _tag: "Image",
        sequence: reader.varint(),
        size: reader.varint(),
        offset: reader.varint(),
        data: reader.blob()
      }
    default:
      return reader.fail(`unknown kind of message: ${kind}`)
  }
}
