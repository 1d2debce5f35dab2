/** The declarations of the actors with collections. Each start of a node has one variant of them. */
import * as Schema from "effect/Schema"
import * as Actor from "../../../actor/Actor.js"
import * as DurableActor from "../../../durable/DurableActor.js"
import { untyped } from "../../../edition/Schemas.js"
import { type Key, keys } from "./keys.js"

/** Follows a plan. The answer and the failure are the number of the step. */
export class Use
  extends Actor.Request("Use", { payload: { plan: Schema.Int }, success: Schema.Int, failure: Schema.Int })
{}
export class Ring extends Actor.Message("Ring", { name: Schema.String, by: Schema.Int }) {}

const fields = { last: Schema.Int, label: Schema.Int }
const State = Schema.Struct(fields)
export type State = typeof State.Type

export const initial: State = { last: 0, label: -1 }

export interface Variant {
  /** The keys from which its index takes the values, if it has the index. */
  readonly index: "words" | "pairs" | undefined
  /** Its name for an optional field of the rows, if it knows that field. */
  readonly field: "note" | "remark" | undefined
}

export interface Value {
  readonly by: number
  readonly padding: string
  readonly note?: number | undefined
  readonly remark?: number | undefined
}

/** A negative label leaves the actor out. */
export const indexed = ({ index }: Variant, { label }: State): Key | undefined => index && keys[index][label]

/** The first version has an array, and no collection. */
export const First = DurableActor.make("Shelf", {
  messages: [Use, Ring],
  state: Schema.Struct({ ...fields, numbers: Schema.Array(Schema.Number) }),
  initial: () => ({ ...initial, numbers: [] })
})

/** Together they exceed a small step, and a small commit. */
export const moved = (numbers: ReadonlyArray<number>): Array<readonly [Key, Value]> =>
  numbers.map((key) => [key, { by: 0, padding: "-".repeat(1_000) }])

export const declare = (variant: Variant) => {
  const { field, index } = variant
  const value = Schema.Struct({
    by: Schema.Int,
    padding: Schema.String,
    ...field && { [field]: Schema.optional(Schema.Int) }
  })
  // each collection gets only its own keys
  const mapOf = (key: Schema.Schema.Any) =>
    DurableActor.map(untyped(key) as Schema.Schema<Key>, untyped(value) as Schema.Schema<Value>)
  const indexes = { label: { version: index === "words" ? 1 : 2, value: (state: State) => indexed(variant, state) } }
  return DurableActor.make("Shelf", {
    messages: [Use, Ring],
    state: State,
    initial: () => initial,
    collections: {
      numbers: mapOf(Schema.Number),
      words: mapOf(Schema.String),
      pairs: mapOf(Schema.Tuple(Schema.String, Schema.DateFromSelf)),
      last: DurableActor.map(Schema.Boolean, Schema.Int)
    },
    ...index && { indexes },
    renamed: field === "remark" ? Object.fromEntries(Object.keys(keys).map((name) => [`${name}.note`, field])) : {},
    version: 2,
    migration: {
      from: First,
      state: ({ label, last }) => ({ label, last }),
      collections: { numbers: ({ numbers }) => moved(numbers) }
    }
  })
}
