/**
 * The values of a state that have instances of the user's own classes. Freezing cannot protect those, because a class
 * may have private fields and caches. Only their encoding shows whether they have changed.
 *
 * @internal
 */
import * as Option from "effect/Option"
import { nameOf } from "../description/shape.js"
import { AnnotationId } from "../schema/declaredCodec.js"
import { constructorOf } from "../schema/effectTypes.js"
import * as Tree from "../tree/SchemaTree.js"
import type { Codec } from "../types.js"

export interface Opaque {
  readonly codec: Pick<Codec<unknown>, "decode" | "encode">
  /** The length of the encoding, once it is known. */
  length?: number
}

/** A walk that freezes a state adds these values. */
export const opaqueValues = new WeakMap<object, Opaque>()

/** Whether a part of a Schema declares such a class. A `URL` can change in the same way. */
export const isOpaqueClass = (ast: Tree.Node): boolean =>
  ast._tag === "Declaration" && [undefined, "URL"].includes(constructorOf(ast)) && !isJson(ast) &&
  ast.annotations[AnnotationId] === undefined && Option.isNone(Tree.getSurrogateAnnotation(ast))

/** Effect declares JSON values like a class, but they are plain data. */
const isJson = (ast: Tree.Node): boolean => ["Json", "MutableJson"].includes(nameOf(ast))
