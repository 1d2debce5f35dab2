/**
 * The declaration of the actors that perform plans. In the joints it has all features, and three releases. The second adds
 * optional fields, so it can be rolled back. The third has a migration, which multiplies some stored numbers.
 */
import * as Schema from "effect/Schema"
import type { Tagged } from "../../../../src/actor/Actor.js"
import * as Actor from "../../../../src/actor/Actor.js"
import type { CollectionSchema } from "../../../../src/actor/declare/internal/collections.js"
import type { Declared } from "../../../../src/actor/declare/internal/types.js"
import * as Supervision from "../../../../src/actor/Supervision.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import type { Design } from "./setting.js"

/** `last` is the stamp. `prepared` is set by the first wake. */
export type State = Record<string, number | undefined>

const answer = { step: Schema.Int, seen: Schema.String }
const Answer = Schema.Struct(answer)
export type Answer = typeof Answer.Type
/** The declared failure. A transaction of a handler chooses its outcome by the tag. */
const Declined = Schema.TaggedStruct("Declined", answer)
export type Declined = typeof Declined.Type

const payload = { plan: Schema.Int, cause: Schema.Int, detail: Schema.optional(Schema.String) }
const answers = { success: Answer, failure: Declined }

export class Perform extends Actor.Request("Perform", { payload, ...answers }) {}
/** The same message in the later releases. Its further field changes the stored format, and must not change a key. */
class LaterPerform
  extends Actor.Request("Perform", { payload: { ...payload, hint: Schema.optional(Schema.Int) }, ...answers })
{}
class Wake extends Actor.Message("Wake") {}

/** A release, as the declarations of the features see it. */
export interface Edition {
  readonly number: number
  readonly variant: number
  /** The factor by which this release stores the numbers that the migration converts. */
  readonly unit: number
  /** Its name for the field `extra` of the rows, if it has renamed that. */
  readonly extra?: "extra" | "remark"
  /** The keys from which its index takes the values. The default is `words`. */
  readonly index?: "words" | "pairs" | "none"
  readonly messageOf: (plan: number, cause: number, detail?: string) => Perform
}

export type Rows = Record<string, CollectionSchema<unknown, unknown>>
type Indexes = Record<string, string>

export interface Release extends Edition {
  readonly type: DurableActor.Declaration<Perform, State, number, Perform | Wake, Tagged, Rows, Indexes>
}

/** What one feature adds to the declaration. */
export interface Declaration
  extends Pick<Declared, "collections" | "events" | "hot" | "jobOptions" | "jobs" | "keptEvents" | "order">
{
  /** The names of optional integers in the state. */
  readonly fields?: ReadonlyArray<string>
  /** The names of optional structs in the state, each with the names of its optional integers. */
  readonly structs?: Readonly<Record<string, ReadonlyArray<string>>>
  readonly indexes?: Declared["indexes"]
  /** How the release with a migration converts the state and the rows of the earlier ones. */
  readonly migrateState?: (state: State) => State
  readonly migrateRows?: NonNullable<Declared["migration"]>["rows"]
  /** Further fields of the state, and further options of the type. */
  readonly schemas?: object
  readonly options?: object
}

type Declaring = { readonly declare?: (edition: Edition) => Declaration }

export const releaseWithMigration = 3

const supervisions = { 1: Supervision.resume, 2: Supervision.restart({ intensity: 1 }), 5: undefined }

/** Compiling the Schemas would take a large part of a short run. There are about a hundred different declarations. */
const releases = new Map<string, Release>()

export const releaseOf = (number: number, design: Design, features: ReadonlyArray<Declaring>): Release => {
  const name = [number, design.attempts, design.hasWake, design.variant].join()
  if (!releases.has(name)) releases.set(name, declare(number, design, features))
  return releases.get(name)!
}

const integersOf = (names: ReadonlyArray<string>) =>
  Object.fromEntries(names.map((name) => [name, Schema.optional(Schema.Int)]))

export const declare = (
  number: number,
  design: Design,
  features: ReadonlyArray<Declaring>,
  { name: typeName = "Specimen", ...traits }: Pick<Edition, "extra" | "index"> & { readonly name?: string } = {}
): Release => {
  // the releases of another type start in any order, so they must read each other's messages
  const Message = number === 1 || typeName !== "Specimen" ? Perform : LaterPerform
  const edition: Edition = {
    ...traits,
    number,
    variant: design.variant,
    unit: number === releaseWithMigration ? 10 : 1,
    messageOf: (plan, cause, detail) => new Message({ plan, cause, ...detail !== undefined && { detail } })
  }
  const shares = features.flatMap((feature) => feature.declare?.(edition) ?? [])
  const merged = (select: (share: Declaration) => object | undefined) => Object.assign({}, ...shares.map(select))
  const fields = ["last", "prepared", ...shares.flatMap((share) => share.fields ?? [])]
  const structs = shares.flatMap((share) => Object.entries(share.structs ?? {}))
    .map(([name, own]) => [name, Schema.optional(Schema.Struct(integersOf(own)))] as const)
  const options = {
    messages: [Message],
    private: [Wake],
    state: Schema.Struct({
      ...integersOf(fields),
      ...Object.fromEntries(structs),
      ...merged(({ schemas }) => schemas)
    }),
    initial: () => ({}),
    jobs: shares.flatMap(({ jobs = [] }) => jobs),
    jobOptions: merged(({ jobOptions }) => jobOptions),
    collections: merged(({ collections }) => collections),
    indexes: merged(({ indexes }) => indexes),
    ...merged(({ events, keptEvents }) => events && { events, keptEvents }),
    ...merged(({ order }) => order && { order }),
    ...merged(({ hot }) => hot && { hot }),
    ...merged((share) => share.options),
    ...design.hasWake && { onWake: () => new Wake() },
    ...design.attempts < 5 && { supervision: supervisions[design.attempts] },
    ...number === releaseWithMigration && {
      version: 2,
      migration: {
        from: releaseOf(number - 1, design, features).type,
        state: (state: State) => shares.reduce((result, share) => share.migrateState?.(result) ?? result, state),
        rows: merged(({ migrateRows }) => migrateRows)
      }
    }
  }
  // the options come from a list of features, so the compiler cannot infer their types
  return { ...edition, type: DurableActor.make(typeName, options) as unknown as Release["type"] }
}
