/**
 * Three releases of one machine with random Schemas. A cluster can be upgraded from each release to the next, one node
 * at a time.
 */
import { assert } from "@effect/vitest"
import * as Schema from "effect/Schema"
import type { Choice } from "synod/core/Choice"
import * as Codec from "synod/network/Codec"
import * as MachineChange from "synod/services/MachineChange"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import { edit } from "../../../../network/codec/schemaEdits.js"

const { Array, Int, String, TaggedStruct, optional } = Schema

/**
 * Appends an entry to the log `key`. `part` has a Schema that the seed draws, and `note` is new in the second release.
 */
export interface Append {
  readonly _tag: "Append"
  readonly key: string
  readonly id: string
  readonly part: unknown
  readonly note?: string
}
/** An entry with the version of the machine that was in force. */
interface Entry extends Omit<Append, "_tag"> {
  readonly version: number
}
export interface State {
  readonly entries: ReadonlyArray<Entry>
}
export interface Result {
  readonly index: number
  readonly version: number
}
type Machine = ReplicatedStateMachine.Machine<State, Append, Result>

export const entriesOf = ({ entries }: State, key: string) => entries.filter((entry) => entry.key === key)

const machineOf = (
  version: number,
  [command, result, entry]: readonly [
    Schema.Codec<unknown, unknown>,
    Schema.Codec<unknown, unknown>,
    Schema.Codec<unknown, unknown>
  ]
): Machine =>
  ReplicatedStateMachine.machine<State, Append, Result, unknown, unknown, unknown>("releases", {
    command,
    result,
    state: Schema.make<State, unknown>(Schema.Struct({ entries: Array(entry) }).ast),
    initial: { entries: [] },
    version,
    apply: (state, { _tag, ...append }, version) => [
      { entries: [...state.entries, { ...append, version }] },
      { index: entriesOf(state, append.key).length, version }
    ]
  })

export interface Releases {
  readonly machines: readonly [Machine, Machine, Machine]
  /** A part for a command of this release, and its bytes in the last one. */
  readonly part: (choice: Choice, release: number) => { readonly part: unknown; readonly meaning: string }
  /** The bytes of a part that the last release has read. */
  readonly meaningOf: (part: unknown) => string
}

export const draw = (choice: Choice): Releases => {
  for (let tries = 0; tries < 200; tries++) {
    const { after, before, move, value } = edit({ choice, depth: choice.below(3, "depth"), lossy: 0 })
    const Mark = TaggedStruct("Mark", { at: Int })
    const first = [
      Schema.Union([TaggedStruct("Append", { key: String, id: String, part: before })]),
      Schema.Struct({ index: Int, version: Int }),
      Schema.Struct({ key: String, id: String, part: before, version: Int })
    ] as const
    const second = [
      Schema.Union([Mark, TaggedStruct("Append", { note: optional(String), part: after, id: String, key: String })]),
      Schema.Struct({ version: Int, index: Int }),
      Schema.Struct({ version: Int, note: optional(String), part: after, id: String, key: String })
    ] as const
    const machines = [machineOf(1, first), machineOf(1, second), machineOf(2, second)] as const
    if (MachineChange.check(machines[0], machines[1])._tag !== "Rolling") continue
    const codec = Codec.fromSchema(after as Schema.Codec<unknown, unknown>) // any Schema without a context is one
    const meaningOf = (part: unknown) => Buffer.from(Codec.encodeSync(codec, part)).toString("hex")
    return {
      machines,
      meaningOf,
      part: (choice, release) => {
        const part = value(choice)
        const moved = move(part)
        return { part: release === 0 ? part : moved, meaning: meaningOf(moved) }
      }
    }
  }
  return assert.fail("no Schema with a next release was found")
}
