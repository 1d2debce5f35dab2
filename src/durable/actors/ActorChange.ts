/**
 * Compares two releases of the types of durable actors. Commit the description of the release that is in production, and let
 * a test in CI check the code against it.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { ActorChange, DurableActor } from "synod"
 *
 * const before = DurableActor.make("Cart", {
 *   messages: [],
 *   state: Schema.Struct({ credit: Schema.Int }),
 *   initial: () => ({ credit: 0 })
 * })
 * const after = DurableActor.make("Cart", {
 *   messages: [],
 *   state: Schema.Struct({ balance: Schema.Int }),
 *   initial: () => ({ balance: 0 }),
 *   renamed: { credit: "balance" }
 * })
 * const committed = JSON.stringify(ActorChange.describe([before]))
 * const verdict = ActorChange.check(committed, [after]) // { _tag: "Safe", ... }
 * ```
 *
 * @since 0.4.0
 */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { Edition } from "../../network/codec/description/editions.js"
import { InvalidDescription } from "../../network/SchemaChange.js"
import {
  type Difference,
  differencesOf,
  editionWarnings,
  type Indexes,
  indexNotes,
  type Level,
  movedClasses
} from "./internal/deploys/verdicts.js"
import { textOf } from "./internal/errors.js"
import { typeOf } from "./internal/schemas/ActorType.js"
import { type Chain, editsPart, sideOf } from "./internal/schemas/manifests.js"
import type { Type } from "./internal/types.js"

/** @since 0.4.0 */
export type { Difference, Level } from "./internal/deploys/verdicts.js"

/**
 * The Schemas of a release. It is plain JSON: store it with `JSON.stringify`. Its other fields are internal.
 *
 * @since 0.4.0
 * @category models
 */
export interface Description {
  readonly synod: "actors/1"
  /** @internal */
  readonly effect: number
  /** @internal */
  readonly types: ReadonlyArray<unknown>
}

/**
 * `_tag` is the worst verdict of the differences, which come in that order.
 *
 * @since 0.4.0
 * @category models
 */
export interface Verdict {
  readonly _tag: Level
  readonly differences: ReadonlyArray<Difference>
}

const Stage = Schema.Struct({
  version: Schema.Number,
  messageVersion: Schema.Number,
  parts: Schema.Array(Schema.Struct({ part: Schema.String, is: Schema.Unknown }))
})
const Stored = Schema.Struct({
  synod: Schema.Literal("actors/1"),
  effect: Schema.Literals([3, 4]),
  types: Schema.Array(
    Schema.Struct({
      name: Schema.String,
      stages: Schema.NonEmptyArray(Stage),
      // a saved description may not say which classes are jobs
      jobs: Schema.optional(Schema.Array(Schema.String)),
      indexes: Schema.optional(Schema.Array(Schema.Tuple([Schema.String, Schema.String])))
    })
  )
})

/**
 * Describes the types of a release: pass the list of `DurableActors.layer`.
 *
 * @since 0.4.0
 * @category constructors
 */
export const describe = (types: ReadonlyArray<Type<never>>): Description => ({
  synod: "actors/1",
  effect: 4,
  types: types.toSorted((a, b) => a.name < b.name ? -1 : 1).map(({ declared, name }) => ({
    name,
    jobs: typeOf(declared).jobs,
    ...declared.indexes && { indexes: typeOf(declared).indexes.map((index) => [index.name, index.fingerprint]) },
    stages: typeOf(declared).chain.map(({ messageVersion, parts, version }) => ({
      version,
      messageVersion,
      parts: parts.map(([part, text]) => ({ part, is: JSON.parse(text) as unknown }))
    }))
  }))
})

type Release = ReadonlyArray<Type<never>> | Description | string

interface Described {
  readonly chain: Chain
  readonly indexes: Indexes
  readonly jobs: ReadonlyArray<string> | undefined
}

const chainsOf = (release: Release): readonly [ReadonlyMap<string, Described>, Edition] => {
  const read = () => {
    const json: unknown = typeof release === "string"
      ? JSON.parse(release.replace(/^\uFEFF/, ""))
      : Array.isArray(release)
      ? describe(release)
      : release
    if (!Schema.is(Stored)(json)) {
      throw new TypeError("expected an array of types, or the result of ActorChange.describe")
    }
    const chains = new Map(json.types.map(({ indexes, jobs, name, stages }) => {
      const chain = stages.map(({ parts, ...versions }) => ({
        ...versions,
        type: name,
        parts: parts.map(({ is, part }) => [part, JSON.stringify(is)] as const)
      }))
      for (const stage of chain) for (const [part] of stage.parts) if (part !== editsPart) sideOf(stage, part)
      return [name, { chain, indexes: new Map(indexes), jobs }] as const
    }))
    return [chains, json.effect] as const
  }
  return Result.getOrThrowWith(Result.try(read), (error) => new InvalidDescription({ reason: textOf(error) }))
}

const levels: ReadonlyArray<Level> = ["NeedsMigration", "OneWay", "Safe"]

/**
 * Returns whether `after` can follow `before`, and whether you can go back. Each is a list of types, or its description as JSON
 * text or as the parsed value. Throws `SchemaChange.InvalidDescription` for anything else.
 *
 * @since 0.4.0
 * @category checks
 */
export const check = (before: Release, after: Release): Verdict => {
  const [[earlier, from], [later, to]] = [chainsOf(before), chainsOf(after)]
  const differences = [...new Set([...earlier.keys(), ...later.keys()])]
    .flatMap((name) => {
      const [old, next] = [earlier.get(name), later.get(name)]
      const found = differencesOf(name, old?.chain, next?.chain)
      return old === undefined || next === undefined ? found : [
        ...found,
        ...old.jobs && next.jobs ? movedClasses([old.chain[0]!, old.jobs], [next.chain[0]!, next.jobs]) : [],
        ...indexNotes(name, old.indexes, next.indexes),
        ...editionWarnings([old.chain[0]!, from], [next.chain[0]!, to])
      ]
    })
    .sort((a, b) => levels.indexOf(a.verdict) - levels.indexOf(b.verdict))
  return { _tag: differences[0]?.verdict ?? "Safe", differences }
}
