/**
 * The data types of Effect whose codec is their own Schema. A field of a class contains the bare type. It gets the
 * layout that the Schema with its encoding has elsewhere, so that a struct with such a field can become a class.
 */
import * as Predicate from "effect/Predicate"
import { FormId, type WithForm } from "../tree/declarations.js"
import * as Tree from "../tree/SchemaTree.js"

/** The name of a type constructor of Effect. */
export const constructorOf = (ast: Tree.Declaration): string | undefined => {
  const constructor = ast.annotations[Tree.TypeConstructorAnnotationId]
  return Predicate.hasProperty(constructor, "_tag") ? String(constructor._tag) : undefined
}

/** Whether a type has no layout of its own, and is written in its stored form (`../tree/dataTypes.ts`). */
export const isEffectType = (ast: Tree.Declaration): boolean => FormId in ast.annotations

/** The Schema of a bare data type with its encoding. */
export const schemaOf = (ast: Tree.Declaration): Tree.Node | undefined =>
  (ast.annotations[FormId] as WithForm | undefined)?.(ast)
