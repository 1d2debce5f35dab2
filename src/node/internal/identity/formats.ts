/**
 * The stored identity of a disk, and the messages about it.
 *
 * The identity is the fourth part of an otherwise empty frame. The last one counts. The
 * messages share the channel of the protocol. They begin with a varint in a longer form than any writer uses.
 *
 * @internal
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Codec } from "../../../network/Codec.js"
import { decodeSync, encodeSync } from "../../../network/Codec.js"
import * as C from "../../../network/codec/combinators.js"
import { around } from "../../../network/internal/channels/declarations.js"
import type { Frame } from "../../../storage/Storage.js"
import { cut } from "../Fragments.js"
import type { Description, Disk, Lifetime, Mark } from "./rules.js"

/** Why a disk must not take part. */
export interface Suspicion {
  readonly cause: string
  /** With this word an operator accepts the disk. */
  readonly token: string
}

export interface Stored {
  readonly disk: Disk
  /** Whether a peer may have a mark of the last lifetime. */
  readonly isShown: boolean
  /** The generation with which the disk replaces all marks that it lacks. */
  readonly nextGeneration: number
  readonly suspicion: Suspicion | undefined
  readonly marks: ReadonlyMap<NodeId, Mark>
}

export interface Question {
  readonly _tag: "Question"
  readonly round: number
  readonly sender: Description
  /** Whether the sender still waits for other answers, which may show that its disk is a wrong one. */
  readonly isStarting: boolean
}

/** `lifetime` and `round` are those of the question, and `mark` is what the sender remembered before it. */
export interface Answer {
  readonly _tag: "Answer"
  readonly lifetime: number
  readonly round: number
  readonly sender: Description
  readonly mark: Mark | undefined
  /** Whether the sender keeps that mark until it is asked again after the start. */
  readonly isProvisional: boolean
}

interface Progress {
  readonly _tag: "Progress"
  readonly lifetime: number
  readonly position: number
}

export class DiskMessage {
  constructor(readonly content: Question | Answer | Progress) {}
}

const { boolean, string, varint } = C
const history = C.list(varint)
const lifetimes = C.refine(
  C.list(C.struct<Lifetime>({ id: varint, start: varint })),
  (all): all is ReadonlyArray<Lifetime> => all.length > 0,
  "a disk without a lifetime"
)
const disk = { id: varint, generation: varint, replaced: history, isAdopted: boolean, lifetimes, history }
const sender = C.struct<Description>({ ...disk, position: varint, isWaiting: boolean, declared: history })
const mark = C.struct<Mark>({
  disk: varint,
  generation: varint,
  replaced: history,
  lifetime: varint,
  position: varint
})

const stored = C.struct<Stored>({
  disk: C.struct<Disk>(disk),
  isShown: boolean,
  nextGeneration: varint,
  suspicion: C.optional(C.struct<Suspicion>({ cause: string, token: string })),
  marks: C.map(C.nodeId, mark)
})

const content = C.union<DiskMessage["content"]>("message about a disk", {
  Question: [0, { round: varint, sender, isStarting: boolean }],
  Answer: [1, { lifetime: varint, round: varint, sender, mark: C.optional(mark), isProvisional: boolean }],
  Progress: [2, { lifetime: varint, position: varint }]
})

const nothing = new Uint8Array()

export const frameOf = (
  identity: Stored
): Frame => [...cut(nothing, 0, 0, nothing), encodeSync(stored, identity)]

export const storedIn = (frames: ReadonlyArray<Frame>): Stored | undefined => {
  const bytes = frames.findLast((frame) => frame.length > 3)?.[3]
  return bytes && decodeSync(stored, bytes)
}

const head = 239

export const withDiskMessages = <M>(codec: Codec<M>): Codec<M | DiskMessage> =>
  around<M, M | DiskMessage>(codec, (inner) => ({
    encode: (message, writer) => {
      if (!(message instanceof DiskMessage)) return inner.encode(message, writer)
      writer.u8(head)
      writer.u8(0)
      content.encode(message.content, writer)
    },
    decode: (reader) => {
      const { bytes, offset } = reader
      if (bytes[offset] !== head || bytes[offset + 1] !== 0) return inner.decode(reader)
      reader.u16()
      return new DiskMessage(content.decode(reader))
    }
  }))
