/**
 * The data types of Effect whose codec is their own Schema. A field of a class contains the bare type. It gets the
 * layout that the Schema with its encoding has elsewhere, so that a struct with such a field can become a class.
 */
import * as Predicate from "effect/Predicate"
import { FormId, type WithForm } from "../tree/declarations.js"
import * as AST from "../tree/SchemaAST.js"

/** The name of a type constructor of Effect. `Data` has no annotation for it. */
export const constructorOf = (ast: AST.Declaration): string | undefined => {
  const constructor = ast.annotations[AST.TypeConstructorAnnotationId]
  return Predicate.hasProperty(constructor, "_tag") ? String(constructor._tag) : undefined
}

/**
 * Whether a type is a value of its own Schema, or can be created only by its own Schema, such as a `SortedSet` from its
 * `Order`.
 */
export const isEffectType = (ast: AST.Declaration): boolean => FormId in ast.annotations

/** The Schema of a bare data type with its encoding. */
export const schemaOf = (ast: AST.Declaration): AST.AST | undefined =>
  (ast.annotations[FormId] as WithForm | undefined)?.(ast)

/** `instanceOf` does not name its class, so its first value is refused instead. */
export const foreignClassOf = (_ast: AST.Declaration): string | undefined => undefined
