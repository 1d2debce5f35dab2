/** Releases of one machine whose filters on the keys of a record differ, and the places that such a filter can have. */
import { HashMap, Option, Schema, SchemaTransformation } from "effect"
import { ReplicatedStateMachine } from "synod"

export class Box {
  readonly #record
  constructor(record) {
    this.#record = record
  }
  open() {
    return this.#record
  }
}

export const keyOf = (limit, identifier = "Key") =>
  Schema.String.check(Schema.makeFilter((key) => key.length < limit, { identifier }))
export const recordOf = (key, value = Schema.Int) => Schema.Record(key, value)
export const plain = { schemaOf: recordOf, wrap: (record) => record, unwrap: (state) => state }

const boxed = (schemaOf) => {
  const [wrap, unwrap] = [(record) => new Box(record), (box) => box.open()]
  return {
    schemaOf: (key) =>
      schemaOf(key).pipe(
        Schema.decodeTo(Schema.instanceOf(Box), SchemaTransformation.transform({ decode: wrap, encode: unwrap }))
      ),
    wrap,
    unwrap
  }
}

/** In these places the filter fails no command. It removes the key instead. */
export const hidden = {
  "in a transformation": boxed(recordOf),
  "in JSON within a HashMap": {
    schemaOf: (key) => Schema.HashMap(Schema.String, Schema.fromJsonString(recordOf(key))),
    wrap: (record) => HashMap.make(["only", record]),
    unwrap: (map) => Option.getOrThrow(HashMap.get(map, "only"))
  },
  "beside another index signature": {
    ...plain,
    schemaOf: (key) =>
      Schema.StructWithRest(Schema.Struct({}), [recordOf(key), recordOf(Schema.TemplateLiteral(["x", Schema.String]))])
  },
  "beside another index signature in a transformation": boxed((key) =>
    Schema.StructWithRest(Schema.Struct({}), [recordOf(key), recordOf(Schema.TemplateLiteral(["x", Schema.String]))])
  ),
  "in a union in a transformation": boxed((key) => Schema.Union([Schema.Struct({ a: Schema.Int }), recordOf(key)])),
  "in a union": { ...plain, schemaOf: (key) => Schema.Union([Schema.Struct({ a: Schema.Int }), recordOf(key)]) },
  "in a union of Options": {
    schemaOf: (key) =>
      Schema.Union(
        [Schema.Struct({ a: Schema.Int }), recordOf(key)].map((of) => Schema.Struct({ o: Schema.Option(of) }))
      ),
    wrap: (record) => ({ o: Option.some(record) }),
    unwrap: ({ o }) => o.value
  }
}

export const release = (limit: number | undefined, identifier = "Key", { schemaOf, unwrap, wrap } = plain) => {
  const key = limit === undefined ? Schema.String : keyOf(limit, identifier)
  return ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state: schemaOf(key),
    initial: wrap({}),
    apply: (before, key) => [wrap({ ...unwrap(before), [key]: (unwrap(before)[key] ?? 0) + 1 }), 1]
  })
}
export const [wide, narrow, unfiltered] = [release(9), release(3), release(undefined)]

export const otherOutcome = "in another way than the nodes that have recorded them"
