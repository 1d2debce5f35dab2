/**
 * The defaults that a Schema gives to absent fields. They are in its transformations, which the codec of its Type side
 * does not visit.
 */
import * as Option from "effect/Option"
import { Buffer } from "node:buffer"
import { bytesOf } from "../bytes.js"
import type { Described, Field, Struct } from "../description/shape.js"
import type * as Tree from "../tree/SchemaTree.js"
import { propertiesOf, unfolded } from "./sides.js"

/** The defaults of a struct by field. They are found by the property signatures that the struct was derived from. */
export type Defaults = (source: object | undefined) => ReadonlyMap<string, () => unknown> | undefined

export const noDefaults: Defaults = () => undefined

/** Returns how to write a field that a value does not have, if the Schema or its description has a default. */
export const fillOf = (
  { source }: Struct<Described>,
  { default: stored, name, of }: Field<Described>,
  defaults: Defaults
): (() => Uint8Array) | undefined => {
  const make = defaults(source)?.get(name)
  if (make !== undefined) return () => bytesOf((writer) => of.encode?.(make(), writer))
  return typeof stored === "string" ? () => Buffer.from(stored, "hex") : undefined
}

/** The defaults in their stored form. A default that depends on the clock or on chance has no fixed bytes. */
export const storedDefaults = (
  structs: ReadonlyArray<Struct<Described>>,
  defaults: Defaults
): ReadonlyMap<Field<Described>, string | null> => {
  const stored = new Map<Field<Described>, string | null>()
  const made: Array<readonly [Field<Described>, () => Uint8Array]> = []
  for (const struct of structs) {
    for (const field of struct.fields) {
      const fill = defaults(struct.source)?.has(field.name) ? fillOf(struct, field, defaults) : undefined
      if (fill !== undefined) made.push([field, fill])
      else if (field.default !== undefined) stored.set(field, field.default)
    }
  }
  if (made.length === 0) return stored
  const evaluate = () => made.map(([, fill]) => hexOf(fill))
  const [first, second] = [evaluate(), nextMillisecond.run(evaluate)]
  made.forEach(([field], i) => stored.set(field, second[i] === first[i] ? first[i]! : null))
  return stored
}

const hexOf = (fill: () => Uint8Array): string | null => {
  try {
    return Buffer.from(fill()).toString("hex")
  } catch {
    return null // the default throws, or its value has no encoding
  }
}

/** Runs a function when `Date` shows a later time. A virtual clock replaces this, because it stands still during a wait. */
export const nextMillisecond = {
  run: <A>(f: () => A): A => {
    awaitNextMillisecond()
    return f()
  }
}

/** The time at which the clock was last seen to stand still. */
let stoppedAt: number | undefined

/**
 * Runs once for a Schema with defaults, so that a default such as `() => new Date()` is seen to change. The wait is
 * limited, because a test may stop the clock.
 */
const awaitNextMillisecond = (): void => {
  // oxlint-disable-next-line no-restricted-properties -- the clock that a default would read
  const time = () => Date.now()
  const start = time()
  if (start === stoppedAt) return
  for (let i = 0; i < 100_000; i++) if (time() !== start) return
  stoppedAt = start
}

export const defaultsOf = (root: Tree.Node): Defaults => {
  const found = new Map<object, Map<string, () => unknown>>()
  const seen = new Set<Tree.Node>()
  const waiting = [root]
  for (let ast = waiting.pop(); ast !== undefined; ast = waiting.pop()) {
    if (seen.has(ast)) continue
    seen.add(ast)
    if (ast._tag === "Transformation") note(ast, found)
    for (const part of partsOf(ast)) waiting.push(part)
  }
  return (source) => source === undefined ? undefined : found.get(source)
}

/** Keyed by the property signatures of the Type side, which a class shares with the struct that it was created from. */
const note = (ast: Tree.Transformation, found: Map<object, Map<string, () => unknown>>): void => {
  const { from, to, transformation } = ast
  if (transformation._tag !== "TypeLiteralTransformation" || from._tag !== "TypeLiteral" || to._tag !== "TypeLiteral") {
    return
  }
  const defaults = new Map<string, () => unknown>()
  for (const property of transformation.propertySignatureTransformations) {
    const isOptional = from.propertySignatures.some(({ isOptional, name }) => isOptional && name === property.from)
    if (!isOptional || Option.isNone(property.decode(Option.none()))) continue
    defaults.set(String(property.to), () => Option.getOrThrow(property.decode(Option.none())))
  }
  found.set(to.propertySignatures, defaults)
  found.set(propertiesOf(ast), defaults)
}

/** The Schemas directly within a Schema. A transformation has only its encoded side here. */
export const partsOf = (ast: Tree.Node): ReadonlyArray<Tree.Node> => {
  switch (ast._tag) {
    case "Transformation":
    case "Refinement":
      return [ast.from]
    case "Suspend":
      return [unfolded(ast)]
    case "Union":
      return ast.types
    case "Declaration":
      return ast.typeParameters
    case "TupleType":
      return [...ast.elements, ...ast.rest].map(({ type }) => type)
    case "TypeLiteral":
      return [...ast.propertySignatures, ...ast.indexSignatures].map(({ type }) => type)
    default:
      return []
  }
}
