/**
 * Creates the instance of a class that appears only by its Type side, as a class within a class does.
 *
 * @internal
 */
import * as Result from "effect/Result"
import * as AST from "../tree/SchemaAST.js"
import { partsOf } from "./defaults.js"

/** A recursive Schema may make new parts without end. */
const maxParts = 10_000

function* partsIn(roots: Iterable<AST.AST>): Generator<AST.AST> {
  const parts = new Set(roots)
  for (const ast of parts) {
    yield ast
    if (parts.size <= maxParts) { for (const part of partsOf(ast)) parts.add(part) }
  }
}

const hasRecord = (root: AST.AST): boolean => {
  const parts = [...partsIn([root])]
  return parts.length > maxParts || parts.some((ast) => ast._tag === "TypeLiteral" && ast.indexSignatures.length > 0)
}

/** Finds the whole Schema of a class, on the encoded side of the transformations around it. It creates an instance without validation. */
export const wholeClassOf = (ast: AST.Declaration, around: Iterable<AST.AST>): AST.Transformation | undefined =>
  [...partsIn(around)].find((part): part is AST.Transformation =>
    part._tag === "Transformation" && part.to._tag === "Declaration" && part.to.encodeUnknown === ast.encodeUnknown
  )

/**
 * Returns a function that gives an `Either` with the instance that has these fields. Effect parses the fields again on the way,
 * and silently drops the keys of a record that a filter refuses. So the instance gets the given values back.
 */
export const instanceMakerOf = (ast: AST.Declaration, fields: AST.AST): (properties: unknown) => unknown => {
  const make = ast.encodeUnknown(...ast.typeParameters)
  let mayDropKeys: boolean | undefined // a class that contains itself is incomplete now
  return (properties) => {
    const made: unknown = make(properties, AST.defaultParseOption, ast)
    if (!(mayDropKeys ??= hasRecord(fields)) || !Result.isResult(made) || Result.isFailure(made)) return made
    const instance: object = Object(made.success)
    if (Object.isFrozen(instance)) {
      // the first option is that of Effect 3, and the second that of Effect 4
      const options = { disableValidation: true, disableChecks: true }
      return Result.succeed(Reflect.construct(instance.constructor, [properties, options]))
    }
    for (const [name, value] of Object.entries(Object(properties))) {
      if (typeof value === "object" && Object.hasOwn(instance, name)) Reflect.set(instance, name, value)
    }
    return made
  }
}
