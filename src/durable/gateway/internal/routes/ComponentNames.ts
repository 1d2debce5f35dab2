/** Effect 3 uses identifiers as the names of OpenAPI components, also if they are invalid or belong to several Schemas. */
import type * as Schema from "effect/Schema"

type Any = Schema.Codec<unknown, unknown>

/** Effect 4 itself makes the names valid and distinct. */
export const makeRenamer = (_nameOf: (identifier: string) => string) => (schema: Any): Any => schema
