import * as Predicate from "effect/Predicate"
import * as AST from "../../../edition/effect/SchemaAST.js"
import { FormId, type WithForm } from "../../../edition/schema/declarations.js"

export const constructorOf = (ast: AST.Declaration): string | undefined => {
  const constructor = ast.annotations[AST.TypeConstructorAnnotationId]
  return Predicate.hasProperty(constructor, "_tag") ? String(constructor._tag) : undefined
}

export const isEffectType = (ast: AST.Declaration): boolean => FormId in ast.annotations

export const schemaOf = (ast: AST.Declaration): AST.AST | undefined =>
  (ast.annotations[FormId] as WithForm | undefined)?.(ast)

/** `instanceOf` does not name its class, so its first value is refused instead. */
export const foreignClassOf = (_ast: AST.Declaration): string | undefined => undefined
