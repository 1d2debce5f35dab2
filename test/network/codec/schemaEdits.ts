/**
 * Random Schemas, each with its next version, with values of the first version and their expected meaning in the
 * second.
 */
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { Choice } from "../../../src/core/Choice.js"

export interface Edit {
  readonly before: Schema.Codec<unknown, unknown>
  readonly after: Schema.Codec<unknown, unknown>
  readonly value: (choice: Choice) => unknown
  /** Throws `Lost` for a value that `after` cannot represent. */
  readonly move: (value: unknown) => unknown
  /** How many edits in it lose the meaning of some value. */
  readonly losses: number
}

export class Lost extends Error {}

const lose = (): never => {
  throw new Lost()
}

interface Kind {
  readonly choice: Choice
  readonly depth: number
  /** One edit in `lossy` loses a value. With 0 no edit does. */
  readonly lossy: number
}

export const edit = (kind: Kind): Edit => {
  const { choice, depth, lossy } = kind
  if (lossy > 0 && choice.below(lossy, "lossy") === 1) {
    return { before: Schema.String, after: Schema.Int, value: text, move: lose, losses: 1 }
  }
  const kinds = depth === 0 ? leaves : [...composites, ...leaves]
  return kinds[choice.below(kinds.length, "kind")]!({ ...kind, depth: depth - 1 })
}

const text = (choice: Choice) => "aé\u{1f600}".repeat(choice.below(20, "length"))
const integer = (choice: Choice) => choice.below(100_000, "integer") - 500
const same = (value: unknown) => value
const kept = (schema: Schema.Codec<unknown, unknown>, value: Edit["value"], after = schema): Edit => ({
  before: schema,
  after,
  value,
  move: same,
  losses: 0
})

const small = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 50 }))

/** A narrower type cannot represent some values. */
const only = (
  before: Schema.Codec<unknown, unknown>,
  after: Schema.Codec<unknown, unknown>,
  value: Edit["value"],
  isKept: (value: unknown) => boolean
): Edit => ({ before, after, value, move: (one) => isKept(one) ? one : lose(), losses: 1 })

const leaves: ReadonlyArray<(kind: Kind) => Edit> = [
  () => kept(Schema.String, text),
  () => kept(Schema.Int, integer),
  () => kept(Schema.Int, integer, Schema.Number),
  () => kept(Schema.Int, integer, Schema.NullOr(Schema.Int)),
  () => kept(Schema.String, text, Schema.Union([Schema.Boolean, Schema.String])),
  () => kept(Schema.Boolean, (choice) => choice.below(2, "boolean") === 1),
  () => kept(Schema.BigInt, (choice) => BigInt(integer(choice)) ** 7n),
  () => kept(Schema.Date, (choice) => new Date(integer(choice))),
  () => kept(Schema.Duration, (choice) => Duration.millis(choice.below(100, "millis"))),
  () => kept(Schema.DateTimeUtc, (choice) => DateTime.makeUnsafe(integer(choice))),
  () => kept(Schema.NullishOr(Schema.String), (choice) => [null, undefined, text(choice)][choice.below(3, "nullish")]),
  () =>
    kept(
      small,
      (choice) => choice.below(51, "small"),
      Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 99 }))
    ),
  () => kept(Schema.Literals(["a", "b"]), (choice) => ["a", "b"][choice.below(2, "literal")], Schema.NonEmptyString),
  ({ lossy }) =>
    lossy === 0
      ? kept(Schema.Int.pipe(Schema.brand("Cents")), integer, Schema.Int)
      : only(
        Schema.Int,
        Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 50 })),
        integer,
        (value) => Number(value) >= 0 && Number(value) <= 50
      ),
  ({ lossy }) =>
    lossy === 0
      ? kept(Schema.NonEmptyString, (choice) => `${text(choice)}a`, Schema.String)
      : only(Schema.String, Schema.Literals(["", "red"]), text, (value) => value === ""),
  ({ choice, lossy }) => {
    const names = ["red", "green", "blue", "black"].slice(choice.below(2, "literals"))
    const isLost = lossy > 0 && choice.below(2, "remove a literal") === 1
    return {
      before: Schema.Literals(names),
      after: Schema.Literals(shuffled(choice, [...names.slice(isLost ? 1 : 0), "white", 7])),
      value: (values) => names[values.below(names.length, "literal")],
      move: (value) => isLost && value === names[0] ? lose() : value,
      losses: isLost ? 1 : 0
    }
  }
]

const composites: ReadonlyArray<(kind: Kind) => Edit> = [
  (kind) => struct(kind),
  (kind) => struct(kind),
  (kind) => union(kind),
  (kind) => {
    const of = edit(kind)
    return {
      before: Schema.Array(of.before),
      after: Schema.Array(of.after),
      value: (choice) => many(choice, of.value),
      move: (value) => (value as Array<unknown>).map(of.move),
      losses: of.losses
    }
  },
  (kind) => {
    const of = edit(kind)
    return {
      before: Schema.Option(of.before).annotate({ identifier: "OptionFromSelf" }),
      after: Schema.Option(of.after).annotate({ identifier: "OptionFromSelf" }),
      value: (choice) => choice.below(2, "option") === 0 ? Option.none() : Option.some(of.value(choice)),
      move: (value) => Option.map(value as Option.Option<unknown>, of.move),
      losses: of.losses
    }
  },
  (kind) => {
    const of = edit(kind)
    return {
      before: Schema.Record(Schema.String, of.before),
      after: Schema.Record(Schema.String, of.after),
      value: (choice) => Object.fromEntries(many(choice, of.value).map((value, i) => [`key ${i}`, value])),
      move: (value) => Object.fromEntries(Object.entries(value as object).map(([key, one]) => [key, of.move(one)])),
      losses: of.losses
    }
  },
  (kind) => {
    const [left, right] = [edit(kind), edit(kind)]
    return {
      before: Schema.Result(right.before, left.before),
      after: Schema.Result(right.after, left.after),
      value: (choice) =>
        choice.below(2, "either") === 0 ? Result.fail(left.value(choice)) : Result.succeed(right.value(choice)),
      move: (value) =>
        Result.mapBoth(value as Result.Result<unknown, unknown>, { onFailure: left.move, onSuccess: right.move }),
      losses: left.losses + right.losses
    }
  },
  (kind) => {
    const of = edit(kind)
    const key = (_: unknown, i: number) => `key ${i}`
    return {
      before: Schema.ReadonlyMap(Schema.String, of.before),
      after: Schema.ReadonlyMap(Schema.String, of.after),
      value: (choice) => new Map(many(choice, of.value).map((value, i) => [key(value, i), value])),
      move: (value) => new Map([...value as Map<string, unknown>].map(([name, one]) => [name, of.move(one)])),
      losses: of.losses
    }
  },
  (kind) => instance(kind),
  (kind) => tree(kind),
  (kind) => {
    const [a, b] = [edit(kind), edit(kind)]
    return {
      before: Schema.Tuple([a.before, b.before]),
      after: Schema.Tuple([a.after, b.after, Schema.optionalKey(Schema.String)]),
      value: (choice) => [a.value(choice), b.value(choice)],
      move: (value) => [a.move((value as Array<unknown>)[0]), b.move((value as Array<unknown>)[1])],
      losses: a.losses + b.losses
    }
  }
]

type Whole = Schema.Codec<unknown, unknown>
const whole = ({ ast }: Schema.Codec<unknown, unknown>): Whole => Schema.make(ast)

/** A struct or class that becomes a class. */
const instance = (kind: Kind): Edit => {
  const of = edit(kind)
  class Before extends Schema.Class<Before>("Held")({ part: whole(of.before) }) {}
  class After extends Schema.Class<After>("Held")({ note: Schema.optional(Schema.String), part: whole(of.after) }) {}
  const isClass = kind.choice.below(2, "class") === 1
  return {
    before: isClass ? Before : Schema.Struct(Before.fields),
    after: After,
    value: (choice) => {
      const fields = { part: of.value(choice) }
      return isClass ? new Before(fields, { disableChecks: true }) : fields
    },
    move: (value) => new After({ part: of.move((value as Before).part) }, { disableChecks: true }),
    losses: of.losses
  }
}

interface Tree {
  readonly label: unknown
  readonly next: Option.Option<Tree>
  readonly children: ReadonlyArray<Tree>
}

/** A type that contains itself, and has a default in the next version. */
const tree = (kind: Kind): Edit => {
  const of = edit(kind)
  const before: Whole = whole(Schema.Struct({
    label: whole(of.before),
    next: Schema.Option(Schema.suspend(() => before)),
    children: Schema.Array(Schema.suspend(() => before))
  }))
  const after: Whole = whole(Schema.Struct({
    children: Schema.Array(Schema.suspend(() => after)),
    next: Schema.Option(Schema.suspend(() => after)),
    weight: Schema.Int.pipe(
      Schema.withDecodingDefaultType(Effect.succeed(1)),
      Schema.withConstructorDefault(Effect.succeed(1))
    ),
    label: whole(of.after)
  }))
  const value = (choice: Choice, depth: number): Tree => ({
    label: of.value(choice),
    next: depth > 0 && choice.below(2, "next") === 1 ? Option.some(value(choice, depth - 1)) : Option.none(),
    children: Array.from({ length: depth === 0 ? 0 : choice.below(3, "children") }, () => value(choice, depth - 1))
  })
  const move = ({ children, label, next }: Tree): unknown => ({
    children: children.map(move),
    next: Option.map(next, move),
    weight: 1,
    label: of.move(label)
  })
  return { before, after, value: (choice) => value(choice, 2), move: (one) => move(one as Tree), losses: of.losses }
}

const many = (choice: Choice, value: Edit["value"]): Array<unknown> =>
  Array.from({ length: choice.below(4, "size") }, () => value(choice))

const shuffled = <A>(choice: Choice, list: ReadonlyArray<A>): Array<A> => {
  const out = [...list]
  for (let i = out.length - 1; i > 0; i--) {
    const j = choice.below(i + 1, "place")
    ;[out[i], out[j]] = [out[j]!, out[i]!]
  }
  return out
}

type Fields = Array<readonly [string, Schema.Top]>
const structOf = (choice: Choice, fields: Fields, tag: string | undefined) => {
  const all = Object.fromEntries(shuffled(choice, fields)) as Record<string, Schema.Codec<unknown, unknown>>
  return tag === undefined ? Schema.Struct(all) : Schema.TaggedStruct(tag, all)
}

export const struct = (kind: Kind, tag?: string): Edit => {
  const { choice, lossy } = kind
  const before: Fields = []
  const after: Fields = []
  const fates: Array<{ name: string; of: Edit; isOptional: boolean; fate: "keep" | "drop" | "fill" }> = []
  for (let i = choice.below(5, "fields"); i > 0; i--) {
    const name = `f${i}`
    const of = edit(kind)
    const isOptional = choice.below(3, "optional") === 1
    const fate = of.losses > 0 ? "keep" : (["keep", "keep", "drop", "fill"] as const)[choice.below(4, "fate")]!
    before.push([name, isOptional ? Schema.optionalKey(of.before) : of.before])
    if (fate === "fill") {
      after.push([
        name,
        Schema.NullOr(of.after).pipe(
          Schema.withDecodingDefaultType(Effect.succeed(null)),
          Schema.withConstructorDefault(Effect.succeed(null))
        )
      ])
    } else if (fate === "keep") {
      const staysRequired = !isOptional && choice.below(2, "stays required") === 1
      after.push([name, staysRequired ? of.after : Schema.optional(of.after)])
    }
    fates.push({ name, of, isOptional, fate })
  }
  if (choice.below(2, "new optional") === 1) after.push(["note", Schema.optional(Schema.String)])
  const isFilled = choice.below(2, "new with a default") === 1
  if (isFilled) {
    after.push([
      "count",
      Schema.Int.pipe(
        Schema.withDecodingDefaultType(Effect.succeed(7)),
        Schema.withConstructorDefault(Effect.succeed(7))
      )
    ])
  }
  const isLost = lossy > 0 && choice.below(lossy, "new required") === 1
  if (isLost) after.push(["owner", Schema.String])
  const tagged = tag === undefined ? {} : { _tag: tag }
  return {
    before: structOf(choice, before, tag),
    after: structOf(choice, after, tag),
    value: (values) => {
      const out: Record<string, unknown> = { ...tagged }
      for (const { isOptional, name, of } of fates) {
        if (!isOptional || values.below(2, "present") === 1) out[name] = of.value(values)
      }
      return out
    },
    move: (value) => {
      const record = value as Record<string, unknown>
      const out: Record<string, unknown> = { ...tagged, ...(isFilled ? { count: 7 } : {}) }
      for (const { fate, name, of } of fates) {
        if (fate !== "drop" && name in record) out[name] = of.move(record[name])
        else if (fate === "fill") out[name] = null
      }
      return isLost ? lose() : out
    },
    losses: fates.reduce((sum, { of }) => sum + of.losses, isLost ? 1 : 0)
  }
}

const union = (kind: Kind): Edit => {
  const { choice, lossy } = kind
  const tags = ["Put", "Get", "Delete"].slice(choice.below(2, "members"))
  const members = tags.map((tag) => [tag, struct(kind, tag)] as const)
  const isLost = lossy > 0 && choice.below(lossy, "remove a member") === 1
  const after = members.slice(isLost ? 1 : 0).map(([, member]) => member.after)
  const added = Schema.TaggedStruct("Clear", { at: Schema.Int })
  return {
    before: Schema.Union(members.map(([, member]) => member.before)),
    after: Schema.Union(shuffled(choice, [...after, added])),
    value: (values) => members[values.below(members.length, "member")]![1].value(values),
    move: (value) => {
      const at = tags.indexOf((value as { _tag: string })._tag)
      return isLost && at === 0 ? lose() : members[at]![1].move(value)
    },
    losses: members.reduce((sum, [, member]) => sum + member.losses, isLost ? 1 : 0)
  }
}
