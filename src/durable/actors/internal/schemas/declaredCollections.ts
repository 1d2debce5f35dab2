/** Checks the collections and the indexes of a declaration. */
import * as Schema from "effect/Schema"
import * as Codec from "../../../../network/Codec.js"
import { sideOf } from "../../../../network/codec/description/composition.js"
import { type Described, valueOf } from "../../../../network/codec/description/shape.js"
import { bare, say } from "../../../../network/codec/description/typeNames.js"
import { untyped } from "../../../../network/codec/tree/Schemas.js"
import type { Declared } from "../types.js"

const maxCount = 64

/** Only its values show whether a part with its own encoding has an order. */
const mayBeKey = (node: Described, depth = 0): boolean => {
  const { shape } = bare(node).base
  const all = (parts: ReadonlyArray<Described>) => depth < 16 && parts.every((part) => mayBeKey(part, depth + 1))
  if (shape.kind === "tuple") return all([...shape.elements.map(({ of }) => of), ...shape.rest])
  if (shape.kind === "union") return all(shape.members)
  if (shape.kind === "padded") return all([shape.of])
  const kind = shape.kind === "constant" ? typeof valueOf(shape) : shape.kind
  return ["string", "number", "boolean", "date", "encoded", "codec"].includes(kind)
}

const migrationProblem = ({ collections = {}, migration }: Declared): string | undefined => {
  const earlier = migration?.from.declared.collections ?? {}
  for (const option of ["collections", "rows"] as const) {
    for (const [name, f] of Object.entries(migration?.[option] ?? {})) {
      const path = `\`migration.${option}.${name}\``
      if (!Object.hasOwn(collections, name)) return `${path} names no collection`
      if (typeof f !== "function") return `${path} must be a function`
      if (option === "rows" && !Object.hasOwn(earlier, name)) return `${path} converts a collection that \`from\` lacks`
      if (option === "collections" && Object.hasOwn(earlier, name)) {
        return `${path} fills a collection that \`from\` has already; take another name, or use \`migration.rows\``
      }
    }
  }
  return undefined
}

/** Returns what is wrong, if anything. */
export const collectionsProblem = (declared: Declared): string | undefined => {
  const { collections = {}, indexes = {}, removed, sql = false } = declared
  if (typeof sql !== "boolean") return "`sql` must be a boolean"
  if (Math.max(Object.keys(collections).length, Object.keys(indexes).length) > maxCount) {
    return `a type has at most ${maxCount} collections and ${maxCount} indexes`
  }
  for (const [name, schemas] of Object.entries(collections)) {
    if (!/^\p{L}[\p{L}\p{N}_-]{0,63}$/u.test(name)) {
      return `the name of a collection is a word of up to 64 characters without a dot, got ${JSON.stringify(name)}`
    }
    if (!Schema.isSchema(schemas?.key) || !Schema.isSchema(schemas.value)) {
      return `the collection ${name} must be DurableActor.map(key, value), with two Schemas`
    }
    if (Array.isArray(removed) && removed.includes(name)) return `${name} is declared as removed, and is a collection`
    const { node } = sideOf(Codec.fromSchema(untyped(schemas.key)))
    if (!mayBeKey(node)) {
      return `the keys of ${name} must be strings, numbers, booleans, dates or tuples of them, and are ${say(node)}`
    }
  }
  for (const [name, index] of Object.entries(indexes)) {
    if (typeof index !== "function" && !(typeof index?.value === "function" && Number.isSafeInteger(index.version))) {
      return `the index ${name} must be a function of the state, or { version, value } with an integer and that function`
    }
  }
  return migrationProblem(declared)
}
