import { assert, describe, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as Choice from "../../../../src/core/Choice.js"
import * as Codec from "../../../../src/network/Codec.js"
import * as SchemaChange from "../../../../src/network/SchemaChange.js"
import * as MachineChange from "../../../../src/services/MachineChange.js"
import * as ReplicatedStateMachine from "../../../../src/services/ReplicatedStateMachine.js"
import { struct } from "../../../codec/schemaEdits.js"
import { scaled } from "../../../scale.js"

const { Int, String, Struct, TaggedStruct, Union, optional, optionalWith } = Schema
type Any = Schema.Schema.AnyNoContext
const command = TaggedStruct("Deposit", { amount: Int })
const state = Struct({ total: Int })

const shape = ({ ast }: Any) => Schema.make<unknown, unknown>(ast)

const machine = (parts: { command?: Any; result?: Any; state?: Any; version?: number } = {}, name = "account") =>
  ReplicatedStateMachine.machine(name, {
    command: shape(parts.command ?? command),
    result: shape(parts.result ?? Int),
    state: shape(parts.state ?? state),
    version: parts.version,
    initial: undefined,
    apply: (before) => [before, undefined]
  })

const stored = (one: ReturnType<typeof machine>): string => JSON.stringify(MachineChange.describe(one), null, 2)

const messages = (verdict: MachineChange.Verdict): ReadonlyArray<string> =>
  (verdict._tag === "Rolling" ? verdict.later : verdict.differences).map(({ message }) => message)

describe("MachineChange: a release", () => {
  let made = 0
  const releases: ReadonlyArray<
    readonly [
      what: string,
      before: ReturnType<typeof machine>,
      after: ReturnType<typeof machine>,
      string,
      ...Array<string>
    ]
  > = [
    ["that changes nothing", machine(), machine(), "Rolling"],
    [
      "with a new command and a new optional field of the state",
      machine(),
      machine({
        command: Union(TaggedStruct("Close", {}), command),
        state: Struct({ name: optional(String), total: Int })
      }),
      "Rolling",
      "command: The value was Deposit and accepts Close | Deposit.",
      "state: name is new and optional: old values do not have it."
    ],
    [
      "without a field that commands had",
      machine({ command: Struct({ amount: Int, note: optional(String) }) }),
      machine({ command: Struct({ amount: Int }) }),
      "Stop",
      "command: note was removed: while nodes of both releases run, commands that have it are refused, " +
      "and a node whose log still has one to apply does not start with the new release."
    ],
    [
      "without a command",
      machine({ command: Union(TaggedStruct("Close", {}), command) }),
      machine({ command: Union(command) }),
      "Stop",
      "command: The value could be Close, which Deposit does not accept: old values that have it are refused."
    ],
    [
      "without a field that callers of the old release read",
      machine({ result: Struct({ total: Int, note: optional(String) }) }),
      machine({ result: Struct({ note: optional(String) }) }),
      "Stop",
      "result: total was removed: a call at a node of the old release would not get its result from a node of the new one."
    ],
    [
      "whose state has another type",
      machine(),
      machine({ state: Struct({ total: String }) }),
      "Unsafe",
      "state: total was number and is string, which does not accept every old value. A `migration` can convert it."
    ],
    [
      "whose commands get another default at each node",
      machine(),
      machine({ command: TaggedStruct("Deposit", { amount: Int, id: optionalWith(Int, { default: () => made++ }) }) }),
      "Stop",
      "command: id is new, and its default is another one each time: old values would be read as different ones. Give it a fixed default."
    ],
    [
      "with another name and an older version",
      machine({ version: 2 }),
      machine({}, "accounts"),
      "Unsafe",
      "The machine was called account: under the name accounts its data are not found.",
      "The version was 2: a node that knows only 1 does not start."
    ]
  ]
  for (const [what, before, after, tag, ...expected] of releases) {
    it(what, () => {
      const verdict = MachineChange.check(stored(before), after)
      assert.strictEqual(verdict._tag, tag, messages(verdict).join("\n"))
      assert.deepStrictEqual(messages(verdict), expected)
      assert.deepStrictEqual(MachineChange.check(before, stored(after)), verdict)
    })
  }

  it("can be described by its tag, and an invalid description is refused", () => {
    class Total extends ReplicatedStateMachine.Tag<Total>()("total", {
      command: Int,
      result: Int,
      state: Int,
      initial: 0,
      apply: (total, by) => [total + by, total + by]
    }) {}
    assert.deepStrictEqual(MachineChange.describe(Total), MachineChange.describe(Total.machine))
    assert.strictEqual(MachineChange.check(Total, Total)._tag, "Rolling")
    assert.throws(() => MachineChange.check("{", Total), "it is not JSON")
    assert.throws(() => MachineChange.check("{}", Total), "it has no machine")
  })

  it("identifies a codec that was written by hand by its format", () => {
    const by = (format?: string) => {
      const { decode, encode } = Codec.fromSchema(Schema.Unknown)
      return { ...machine(), state: { decode, encode, ...(format === undefined ? {} : { format }) } }
    }
    assert.strictEqual(MachineChange.check(stored(by("image/1")), by("image/1"))._tag, "Rolling")
    assert.strictEqual(MachineChange.check(stored(by("image/1")), by("image/2"))._tag, "Unsafe")
    assert.throws(() => MachineChange.describe(by()), "the codec of the state of machine account was written by hand")
  })
})

describe("MachineChange: random releases", () => {
  it("that allow a rolling upgrade accept every command of the old release, and the old release reads their states", () => {
    const seen = { Rolling: 0, Stop: 0, Unsafe: 0 }
    for (let seed = 1; seed <= scaled(100); seed++) {
      const choice = Choice.random(seed)
      const { after, before, move, value } = struct({ choice: choice.fork("schema"), depth: 2, lossy: 8 })
      const shapes = (schema: Any) => machine({ command: schema, state: schema })
      const verdict = MachineChange.check(stored(shapes(before)), shapes(after))
      seen[verdict._tag]++
      if (verdict._tag !== "Rolling") continue
      const [old, next] = [Codec.fromSchema<unknown, unknown>(before), Codec.fromSchema<unknown, unknown>(after)]
      const lossAtNew = SchemaChange.loss(old, next)
      const lossAtOld = SchemaChange.loss(next, old)
      for (let i = 0; i < 5; i++) {
        const one = value(choice.fork(`value ${i}`))
        const losses = [
          lossAtNew?.(new Codec.Reader(Codec.encodeSync(old, one))),
          lossAtOld?.(new Codec.Reader(Codec.encodeSync(next, move(one))))
        ]
        assert.deepStrictEqual(
          losses,
          [undefined, undefined],
          `seed ${seed}: ${before.toString()} -> ${after.toString()}`
        )
      }
    }
    for (const [tag, times] of Object.entries(seen)) assert.isAbove(times, 5, tag)
  })
})
