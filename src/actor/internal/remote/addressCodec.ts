/** The text and byte encodings of addresses, and their decoding into refs. */
import { escape, unescape } from "../../../core/Names.js"
import { isNodeId, type NodeId } from "../../../core/NodeId.js"
import type * as Codec from "../../../network/Codec.js"
import type { Address } from "../../DeathWatch.js"
import type { ActorRef } from "../types.js"
import type { KnownRefs } from "./KnownRefs.js"

/** An actor system, as far as decoding needs it: it returns the ref for an address. */
export interface Binder {
  readonly refAt: (address: Address) => ActorRef<never>
}

/** Returns `node/path#incarnation`. A slash in the node's name is written as %2F. */
export const textOf = ({ incarnation, node, path }: Address): string => `${escape(node, "/")}${path}#${incarnation}`

/**
 * Returns the text of a ref that may leave its node. Its system remembers the ref, so that the text leads back to the
 * same object, also after the actor has terminated.
 */
export const exported = (ref: ActorRef<never>): string => {
  const text = textOf(ref.address)
  // the refs of `Isolated` have no system
  if (Object.hasOwn(ref, "status")) (ref as unknown as { system: { refs: KnownRefs } }).system.refs.add(text, ref)
  return text
}

/** Makes the refs of a class print as their address. A logger would otherwise follow a ref to the states of all actors. */
export const printAsAddress = ({ prototype }: { readonly prototype: object }): void => {
  function text(this: { readonly address: Address }): string {
    return textOf(this.address)
  }
  for (const method of ["toJSON", "toString", Symbol.for("nodejs.util.inspect.custom")]) {
    Object.defineProperty(prototype, method, { value: text, configurable: true, writable: true })
  }
}

/** Returns undefined if the text is not an address. */
export const parse = (text: string): Address | undefined => {
  const parts = /^([^/]+)(\/.+)#(\d{1,16})$/s.exec(text)
  if (parts === null) return undefined
  const node = unescape(parts[1]!, "/")
  const incarnation = Number(parts[3])
  return isNodeId(node) && Number.isSafeInteger(incarnation) ? { node, path: parts[2]!, incarnation } : undefined
}

/** An actor in a frame. The path of an actor that is on neither end of the connection begins with the name of its node. */
export type Location = Pick<Address, "path" | "incarnation">

/** Returns the location of an actor in a frame that is about the actors of `end`. */
export const locationOf = (address: Address, end: NodeId): Location =>
  address.node === end
    ? address
    : { path: escape(address.node, "/") + address.path, incarnation: address.incarnation }

/** The inverse of `locationOf`. */
export const addressOf = ({ incarnation, path }: Location, end: NodeId): Address =>
  (path.startsWith("/") ? undefined : parse(`${path}#${incarnation}`)) ?? { node: end, path, incarnation }

/**
 * The system that is currently decoding. Codecs are synchronous and have no context, so `reading` sets this variable.
 */
let binder: Binder | undefined

/** Runs `read`, and binds the refs that it decodes to `system`. */
export const reading = <A>(system: Binder, read: () => A): A => {
  const before = binder
  binder = system
  try {
    return read()
  } finally {
    binder = before
  }
}

/** The codec of a ref inside a message. */
export const refCodec: Codec.Codec<ActorRef<never>> = {
  encode: (ref, writer) => writer.string(exported(ref)),
  decode: (reader) => {
    const address = parse(reader.string())
    if (address === undefined) return reader.fail("not the address of an actor")
    return binder?.refAt(address) ??
      reader.fail("only an actor system can decode a ref. In durable data, keep the id of a virtual actor instead")
  }
}
