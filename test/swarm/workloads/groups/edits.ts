/** The releases of a machine that lists payments, and the verdict that the manual gives for each edit. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Verdict } from "../../../../src/services/consensus/MachineChange.js"
import { machine } from "../../../../src/services/consensus/ReplicatedStateMachine.js"
import type { AnyMachine } from "./ownReplica.js"

const amounts = { int: Schema.Int, number: Schema.Number, cents: Schema.BigIntFromString, text: Schema.String }

const memos = {
  none: {},
  unused: { memo: Schema.optional(Schema.String) },
  optional: { memo: Schema.optional(Schema.String) },
  default: {
    memo: Schema.String.pipe(
      Schema.withDecodingDefaultType(Effect.succeed("-")),
      Schema.withConstructorDefault(Effect.succeed("-"))
    )
  },
  required: { memo: Schema.String }
}

/** How a command, a result or an entry of the state holds a payment. */
interface Form {
  readonly amount?: keyof typeof amounts
  readonly memo?: keyof typeof memos
}

export interface Release {
  readonly command?: Form
  readonly result?: Form
  readonly state?: Form
  readonly version?: number
  readonly minVersion?: number
  readonly from?: Release
  readonly hasBrokenMigration?: boolean
}

// the forms have different types
const schemaOf = ({ amount = "int", memo = "none" }: Form = {}) =>
  Schema.Struct({ ...memos[memo], amount: amounts[amount] }) as unknown as Schema.Codec<unknown>

export const write = (euros: number, { amount, memo = "none" }: Form = {}): unknown => ({
  ...memo !== "none" && memo !== "unused" && { memo: "-" },
  amount: amount === "cents" ? 100n * BigInt(euros) : amount === "text" ? `${euros}` : euros
})

/** Returns NaN for a value of another form. */
export const read = (payment: unknown, form: Form = {}): number =>
  Schema.is(schemaOf(form))(payment)
    ? Number((payment as { readonly amount: unknown }).amount) / (form.amount === "cents" ? 100 : 1)
    : Number.NaN

export const machineOf = (release: Release): AnyMachine => {
  const { command, from, hasBrokenMigration, minVersion = 1, result, state, version = 1 } = release
  const convert = (part: "command" | "result" | "state") => (one: unknown) =>
    write(read(one, from?.[part]), release[part])
  const migration = from && {
    from: machineOf(from),
    state: (all: unknown) => hasBrokenMigration ? [undefined] : (all as ReadonlyArray<unknown>).map(convert("state")),
    ...command !== from.command && { command: convert("command"), result: convert("result") }
  }
  return machine("payments", {
    command: schemaOf(command),
    result: schemaOf(result),
    state: Schema.Array(schemaOf(state)),
    initial: [],
    version,
    minVersion,
    ...migration && { migration },
    apply: (all, one) => [[...all, write(read(one, command), state)], write(all.length + 1, result)]
  }) as AnyMachine
}

export type Step = readonly [verdict: Verdict["_tag"], release: Release]
type History = readonly [first: Release, ...steps: ReadonlyArray<Step>]

const cents: Form = { amount: "cents" }
export const migrating: Release = { state: cents, version: 2, from: {} }
export const migrated: Release = { state: cents, version: 2, minVersion: 2 }
const third: Release = { state: { amount: "text" }, version: 3, from: migrating }

const ofEachPart = (["command", "result", "state"] as const).flatMap((part) => {
  const edit = (
    verdict: Step[0],
    before: Form,
    after: Form
  ): History => [{ [part]: before }, [verdict, { [part]: after }]]
  const unreadable = part === "command" ? "Stop" : "Unsafe"
  return [
    edit("Rolling", {}, { amount: "number" }),
    edit("Rolling", {}, { memo: part === "state" ? "unused" : "optional" }),
    edit("Rolling", {}, { memo: "default" }),
    edit(part === "result" ? "Stop" : "Rolling", { memo: "required" }, { memo: "optional" }),
    edit(part === "state" ? "Unsafe" : "Stop", { memo: "required" }, {}),
    // a node may have no result that it could refuse
    ...part === "result" ? [] : [
      edit(unreadable, {}, { memo: "required" }),
      edit(unreadable, { amount: "number" }, {}),
      edit(unreadable, {}, cents)
    ]
  ]
})

const ofVersions: ReadonlyArray<History> = [
  [{}, ["Rolling", { version: 2 }], ["Unsafe", {}]],
  [{}, ["Unsafe", migrated], ["Rolling", migrating], ["Rolling", migrated]],
  [{}, ["Rolling", migrating], ["Unsafe", { state: cents, version: 2 }], ["Rolling", third]],
  [{}, ["Rolling", { ...migrating, hasBrokenMigration: true }], ["Rolling", migrating]],
  [{}, ["Rolling", third], ["Unsafe", migrating]],
  [{}, ["Stop", { ...migrating, command: cents, result: cents }]],
  [migrating, ["Rolling", migrated]],
  [migrated, ["Rolling", { ...third, from: migrated }]]
]

export const histories = [ofEachPart, ofVersions]
