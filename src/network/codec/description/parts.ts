/** The parts of a description, as the notations write and read them. */
import type * as Shapes from "./shape.js"

/** Repeats the shapes, because TypeScript does not expand `Shape<Part>` within `Part`. */
export type Part =
  | { readonly kind: "defined"; readonly as: number }
  | Shapes.Plain
  | Shapes.Constant
  | Shapes.Refined<Part>
  | Shapes.Suspended<Part>
  | Shapes.Tuple<Part>
  | Shapes.Struct<Part>
  | Shapes.UnionOf<Part>
  | Shapes.Contained<Part>
  | Shapes.Encoded<Part>
  | Shapes.Composed<Part>
  | Shapes.HandWritten<Part>

export interface Content {
  readonly fingerprint: string
  readonly type: Part
  readonly definitions: ReadonlyArray<Part>
}
