/**
 * The codecs of declarations with known content: Option, Result, ReadonlyMap, ReadonlySet, Uint8Array and Date,
 * recognised by their type constructor, and declarations with their own codec.
 */
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import { nameOf } from "../description/shape.js"
import * as Tree from "../tree/SchemaTree.js"
import type { Codec } from "../types.js"
import { type Compile, type Node, padded } from "./node.js"

/**
 * Annotates a `Schema.declare` with the codec of its values. Each value has at least one byte. Without this annotation,
 * the values go through the encoding of the Schema.
 *
 * @since 0.1.0
 * @category symbols
 */
export const AnnotationId: unique symbol = Symbol.for("synod/Codec")

const known = ["effect/Option", "effect/Either", "ReadonlyMap", "ReadonlySet", "Uint8Array", "Date"]

export const isKnown = ({ annotations }: Tree.Declaration): boolean => {
  const constructor = annotations[Tree.TypeConstructorAnnotationId]
  return annotations[AnnotationId] !== undefined ||
    (Predicate.hasProperty(constructor, "_tag") && known.includes(String(constructor._tag)))
}

export const isBytes = ({ annotations }: Tree.Declaration): boolean =>
  Predicate.isTagged(annotations[Tree.TypeConstructorAnnotationId], "Uint8Array")

export const compile = (ast: Tree.Declaration, go: Compile): Node | undefined => {
  const own = ast.annotations[AnnotationId] as Codec<unknown> | undefined // the annotation exists for this
  if (own !== undefined) {
    return {
      encode: (value, w) => own.encode(value, w),
      decode: (r) => own.decode(r),
      isEmpty: false,
      shape: { kind: "codec", format: own.format ?? nameOf(ast), codec: own }
    }
  }
  const annotation = ast.annotations[Tree.TypeConstructorAnnotationId]
  const [first, second] = ast.typeParameters
  switch (Predicate.hasProperty(annotation, "_tag") ? annotation._tag : undefined) {
    case "effect/Option":
      return first && option(go(first))
    case "effect/Either":
      return first && second && either(go(first), go(second))
    case "ReadonlyMap":
      return first && second && map(padded(go(first)), go(second))
    case "ReadonlySet":
      return first && set(padded(go(first)))
    case "Uint8Array":
      // the casts in this file are safe because the declaration determines the type of the value, which a Node does not
      // have
      return {
        encode: (value, w) => w.blob(value as Uint8Array),
        decode: (r) => r.blob(),
        isEmpty: false,
        shape: { kind: "bytes" }
      }
    case "Date":
      return {
        encode: (value, w) => w.number((value as Date).getTime()),
        decode: (r) => new Date(r.number()),
        isEmpty: false,
        shape: { kind: "date" }
      }
    default:
      return undefined
  }
}

const option = (inner: Node): Node => ({
  encode: (value, writer) => {
    const self = value as Option.Option<unknown>
    writer.boolean(Option.isSome(self))
    if (Option.isSome(self)) inner.encode(self.value, writer)
  },
  decode: (reader) => reader.boolean() ? Option.some(inner.decode(reader)) : Option.none(),
  isEmpty: false,
  shape: { kind: "option", of: [inner] }
})

/** Descriptions call a `Result` "either". */
const either = (success: Node, failure: Node): Node => ({
  encode: (value, writer) => {
    const self = value as Result.Result<unknown, unknown>
    writer.boolean(Result.isSuccess(self))
    if (Result.isSuccess(self)) success.encode(self.success, writer)
    else failure.encode(self.failure, writer)
  },
  decode: (reader) => reader.boolean() ? Result.succeed(success.decode(reader)) : Result.fail(failure.decode(reader)),
  isEmpty: false,
  shape: { kind: "either", of: [success, failure] }
})

const map = (key: Node, member: Node): Node => ({
  encode: (value, writer) => {
    const self = value as ReadonlyMap<unknown, unknown>
    writer.varint(self.size)
    for (const [k, v] of self) {
      key.encode(k, writer)
      member.encode(v, writer)
    }
  },
  decode: (reader) => {
    const out = new Map<unknown, unknown>()
    for (let n = reader.count(); n > 0; n--) out.set(key.decode(reader), member.decode(reader))
    return out
  },
  isEmpty: false,
  shape: { kind: "map", of: [key, member] }
})

const set = (element: Node): Node => ({
  encode: (value, writer) => {
    const self = value as ReadonlySet<unknown>
    writer.varint(self.size)
    for (const e of self) element.encode(e, writer)
  },
  decode: (reader) => {
    const out = new Set<unknown>()
    for (let n = reader.count(); n > 0; n--) out.add(element.decode(reader))
    return out
  },
  isEmpty: false,
  shape: { kind: "set", of: [element] }
})
