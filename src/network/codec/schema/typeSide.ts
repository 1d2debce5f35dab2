/**
 * Creates the instance of a class that appears only by its Type side, as a class within a class does.
 *
 * @internal
 */
import * as Result from "effect/Result"
import * as Tree from "../tree/SchemaTree.js"
import { partsOf } from "./defaults.js"

/** A recursive Schema may make new parts without end. */
const maxParts = 10_000

function* partsIn(roots: Iterable<Tree.Node>): Generator<Tree.Node> {
  const parts = new Set(roots)
  for (const ast of parts) {
    yield ast
    if (parts.size <= maxParts) { for (const part of partsOf(ast)) parts.add(part) }
  }
}

const hasRecord = (root: Tree.Node): boolean => {
  const parts = [...partsIn([root])]
  return parts.length > maxParts || parts.some((ast) => ast._tag === "TypeLiteral" && ast.indexSignatures.length > 0)
}

/** Finds the whole Schema of a class, on the encoded side of the transformations around it. It creates an instance without validation. */
export const wholeClassOf = (ast: Tree.Declaration, around: Iterable<Tree.Node>): Tree.Transformation | undefined =>
  [...partsIn(around)].find((part): part is Tree.Transformation =>
    part._tag === "Transformation" && part.to._tag === "Declaration" && part.to.encodeUnknown === ast.encodeUnknown
  )

/**
 * Returns a function that gives a `Result` with the instance that has these fields. The fields are parsed again on the way,
 * which silently drops the keys of a record that a filter refuses. So the instance gets the given values back.
 */
export const instanceMakerOf = (ast: Tree.Declaration, fields: Tree.Node): Tree.Parse => {
  const make = ast.encodeUnknown(...ast.typeParameters)
  let mayDropKeys: boolean | undefined // a class that contains itself is incomplete now
  return (properties) => {
    const made = make(properties)
    if (!(mayDropKeys ??= hasRecord(fields)) || Result.isFailure(made)) return made
    const instance: object = Object(made.success)
    if (Object.isFrozen(instance)) {
      return Result.succeed(Reflect.construct(instance.constructor, [properties, { disableChecks: true }]))
    }
    for (const [name, value] of Object.entries(Object(properties))) {
      if (typeof value === "object" && Object.hasOwn(instance, name)) Reflect.set(instance, name, value)
    }
    return made
  }
}
