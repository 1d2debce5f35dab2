/**
 * Payloads between nodes with different Schemas. Each node declares how its shared participants read their payloads. A
 * node that enlists one of them writes this layout, and names it. If the Schema of the participant's node has changed
 * meanwhile, it votes no instead of misreading the payload. A node that declares nothing receives what the codec
 * writes.
 *
 * @internal
 */
import * as Data from "effect/Data"
import * as Result from "effect/Result"
import type { NodeId } from "../../../core/NodeId.js"
import type { Codec } from "../../../network/Codec.js"
import { CodecError, encodeSync, Reader, Writer } from "../../../network/Codec.js"
import * as SchemaChange from "../../../network/SchemaChange.js"
import type { Culprit } from "../AtomicCommit.js"

/** An encoded payload. `layout` is the fingerprint of the description with which the participant's node reads it. */
export interface WrittenPayload {
  readonly bytes: Uint8Array
  readonly layout?: string | undefined
}

/** The descriptions by participant. */
type Layouts = { readonly [participant: string]: SchemaChange.Description }

/** The participant's node cannot read the payload without a loss. */
export class Unfit extends Data.TaggedClass("Unfit")<{ readonly culprit: Culprit }> {}

export const layoutOf = (codec: Codec<unknown>): string | undefined =>
  SchemaChange.isDescribed(codec) ? SchemaChange.describe(codec).fingerprint : undefined

/** Returns what a node declares about its shared participants. */
export const declare = (codecs: ReadonlyMap<string, Codec<unknown>>): string =>
  JSON.stringify(Object.fromEntries(
    [...codecs].flatMap(([id, codec]) => SchemaChange.isDescribed(codec) ? [[id, SchemaChange.describe(codec)]] : [])
  ))

/** `declaration` is the last one of the participant's node. */
export const writePayload = (
  host: { readonly node: NodeId; readonly participant: string; readonly declaration: string | undefined },
  codec: Codec<unknown>,
  payload: unknown
): WrittenPayload | Unfit => {
  const bytes = encodeSync(codec, payload)
  const layout = host.declaration === undefined ? undefined : read(host.declaration)[host.participant]
  if (layout === undefined || !SchemaChange.isDescribed(codec)) return { bytes }
  const { node, participant } = host
  const translator = SchemaChange.translator(codec, layout, { lossless: true })
  if (Result.isFailure(translator)) {
    const differences = translator.failure.differences.map(({ after, before, path }) =>
      `${path}: ${before} is sent, and ${after} is expected`
    )
    return new Unfit({ culprit: { node, participant, detail: differences.join("; ") } })
  }
  const translate = translator.success
  if (translate === undefined) return { bytes, layout: layout.fingerprint }
  try {
    const writer = new Writer()
    translate(new Reader(bytes), writer)
    return { bytes: writer.finish(), layout: layout.fingerprint }
  } catch (error) {
    if (!(error instanceof CodecError)) throw error
    return new Unfit({ culprit: { node, participant, detail: error.reason } })
  }
}

const known = new Map<string, Layouts>()
const maxKnown = 64

const read = (declaration: string): Layouts => {
  const before = known.get(declaration)
  if (before !== undefined) return before
  if (known.size >= maxKnown) known.clear()
  // `declare` wrote this text; `SchemaChange` checks each description that is used
  const layouts = JSON.parse(declaration) as Layouts
  known.set(declaration, layouts)
  return layouts
}

/** The fingerprint with its prefix, followed by the id of the participant. */
const marked = /^\0([0-9a-f]{16})/

export const nameOf = (participant: string, { layout }: WrittenPayload): string =>
  layout === undefined ? participant : `\0${layout}${participant}`

export const parseName = (name: string): { readonly participant: string; readonly layout: string | undefined } => {
  const layout = marked.exec(name)?.[1]
  return { participant: layout === undefined ? name : name.slice(1 + layout.length), layout }
}
