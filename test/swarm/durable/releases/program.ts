/** The Schemas, the messages and the declarations of a release. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../src/actor/Actor.js"
import * as ActorChange from "../../../../src/durable/actors/ActorChange.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import { untyped } from "../../../../src/network/codec/tree/Schemas.js"
import { type Field, fieldOf, fieldsAt, mapRows, type Release, rowWith, type State, usualOf } from "./Release.js"

const payload = { operation: Schema.Int, unit: Schema.Int }

/** The classes of all messages and jobs have the type of this one. The answer is the number of the execution. */
const classOf = (tag: string, memos: ReadonlyArray<string>, needs: ReadonlyArray<string>) => {
  const optional = Object.fromEntries(memos.map((memo) => [memo, Schema.optional(Schema.Int)])) as {}
  const required = Object.fromEntries(needs.map((need) => [need, Schema.Int])) as {}
  return Actor.Request(tag as "Do", { payload: { ...payload, ...optional, ...required }, success: Schema.Int })
}

export type Message = InstanceType<ReturnType<typeof classOf>>

export interface Event {
  readonly _tag: string
  readonly step: number
}

const kinds = { int: Schema.Int, number: Schema.Number, text: Schema.String }

const schemaOf = (field: Field) => {
  const { kind, presence } = field
  const schema = untyped(typeof kind === "string" ? kinds[kind] : Schema.Literals(kind as readonly [string]))
  if (presence === "required") return schema
  return presence === "optional"
    ? Schema.optional(schema)
    : schema.pipe(
      Schema.withDecodingDefaultType(Effect.sync(() => usualOf(field))),
      // its type does not say that it has no such default yet
      (decoding) =>
        Schema.withConstructorDefault(Effect.sync(() => usualOf(field)))(decoding as unknown as Schema.Unknown)
    )
}

const stateOf = (release: Release) => {
  const at = (place: string) => Object.fromEntries(fieldsAt(release, place).map((one) => [one.name, schemaOf(one)]))
  const state = Schema.Struct({
    ...at(""),
    last: Schema.Int,
    scale: Schema.Int,
    inner: Schema.Struct(at("inner")),
    lines: Schema.Array(Schema.Struct({ ...at("lines"), key: Schema.Int })),
    byKey: Schema.Record(Schema.String, Schema.Struct({ ...at("byKey"), key: Schema.Int }))
  })
  return untyped(state) as Schema.Codec<State> // the fields above are those of a `State`
}

const build = (release: Release) => {
  const { events, hasMigration, jobs, memos, messages, needs, previous, removed, renamed, unit, version } = release
  const classes = new Map([...messages, ...jobs].map((tag) => [tag, classOf(tag, tag === "Do" ? memos : [], needs)]))
  const messageOf = (tag: string, fields: { readonly operation: number; readonly unit?: number }): Message =>
    new (classes.get(tag)!)({ unit, ...Object.fromEntries(needs.map((need) => [need, 1])), ...fields })
  const blank = { last: 0, scale: version, inner: {}, lines: [{ key: 0 }], byKey: { 0: { key: 0 } } }
  const options = {
    messages: messages.map((tag) => classes.get(tag)!),
    jobs: jobs.map((tag) => classes.get(tag)!),
    state: stateOf(release),
    initial: () => mapRows(blank, (_, name) => rowWith(release, name)),
    events: Schema.Union(events.map((tag) => Schema.TaggedStruct(tag, { step: Schema.Int }))),
    version,
    removed,
    renamed
  }
  const migrationOf = (name: string, from: Release) => ({
    from: programOf(from).types.get(name) as DurableActor.Type<never, State> & { readonly _All?: Message },
    state: (old: State): State =>
      mapRows(
        { ...old, scale: old.scale + 1 },
        (row, at) => rowWith(release, at, ({ id }) => row[fieldOf(from, id)?.name ?? ""])
      ),
    ...unit !== from.unit && { message: (old: Message) => messageOf(old._tag, { ...old, unit: 10 * old.unit }) }
  })
  const types = new Map(release.types.map((name) => {
    const migration = hasMigration && previous?.types.includes(name) ? migrationOf(name, previous) : undefined
    return [name, DurableActor.make(name, { ...options, ...migration && { migration } })]
  }))
  let json: string | undefined
  return { types, messageOf, description: () => json ??= JSON.stringify(ActorChange.describe([...types.values()])) }
}

export interface Program {
  readonly types: ReadonlyMap<string, DurableActor.Declaration<Message, State, Event, Message, Message>>
  readonly messageOf: (tag: string, fields: { readonly operation: number }) => Message
  readonly description: () => string
  readonly verdicts: Map<Release, ActorChange.Verdict>
}

const programs = new WeakMap<Release, Program>()

export const programOf = (release: Release): Program => {
  if (!programs.has(release)) programs.set(release, { ...build(release), verdicts: new Map() })
  return programs.get(release)!
}
