/**
 * How a machine refuses the commands of a holder that has lost its lock (`core/internal/fence.ts`). A batch names the holders of
 * its commands, and is not executed if one of them is refused. The client then sends the other commands again.
 *
 * @internal
 */
import { admits, type Fence, raised } from "../../../../core/internal/fence.js"
import type { Codec } from "../../../../network/Codec.js"
import type { Fences, Holder } from "../../../internal/heldLocks.js"

const fenceCodec: Codec<Fence> = {
  encode: ({ open, revision }, writer) => {
    for (const number of [revision, open.length, ...open]) writer.varint(number)
  },
  decode: (reader) => ({
    revision: reader.varint(),
    open: Array.from({ length: reader.count() }, () => reader.varint())
  })
}

export const fencesCodec: Codec<Fences> = {
  encode: (fences, writer) => {
    writer.varint(fences.size)
    for (const [service, fence] of fences) {
      writer.string(service)
      fenceCodec.encode(fence, writer)
    }
  },
  decode: (reader) =>
    new Map(Array.from({ length: reader.count() }, () => [reader.string(), fenceCodec.decode(reader)]))
}

export const holdersCodec: Codec<ReadonlyArray<Holder>> = {
  encode: (holders, writer) => {
    writer.varint(holders.length)
    for (const { fence, replaces, service, session } of holders) {
      writer.string(service)
      writer.varint(session)
      writer.varint(replaces)
      fenceCodec.encode(fence, writer)
    }
  },
  decode: (reader) =>
    Array.from({ length: reader.count() }, () => ({
      service: reader.string(),
      session: reader.varint(),
      replaces: reader.varint(),
      fence: fenceCodec.decode(reader)
    }))
}

/** The text that replaces each result of a batch that this holder has kept from being executed. */
export const refusalOf = ({ service, session }: Holder): string => `the session ${session} of ${service} has ended`

/** Returns the fences after a batch with these holders, and the first holder that they refuse. */
export const passing = (
  before: Fences | undefined,
  holders: ReadonlyArray<Holder>
): { readonly fences: Fences | undefined; readonly refused: Holder | undefined } => {
  let fences = before
  for (const { fence, replaces, service } of holders) {
    const known = fences?.get(service)
    const next = replaces > 0 && known?.revision === replaces ? fence : raised(known, fence)
    if (next !== known) fences = new Map(fences).set(service, next)
  }
  return { fences, refused: holders.find(({ service, session }) => !admits(fences?.get(service), session)) }
}
