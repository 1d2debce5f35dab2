import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Choice from "../../../../../src/core/Choice.js"
import * as Codec from "../../../../../src/network/Codec.js"
import * as SchemaChange from "../../../../../src/network/SchemaChange.js"
import * as DiskMap from "../../../../../src/services/consensus/DiskMap.js"
import * as DiskState from "../../../../../src/services/consensus/DiskState.js"
import * as MachineChange from "../../../../../src/services/consensus/MachineChange.js"
import * as ReplicatedStateMachine from "../../../../../src/services/consensus/ReplicatedStateMachine.js"
import { struct } from "../../../../network/codec/schemaEdits.js"
import { scaled } from "../../../../scale.js"

const { Int, String, TaggedStruct, optional } = Schema
type Any = Schema.Codec<unknown, unknown>
const command = TaggedStruct("Deposit", { amount: Int })
const state = Schema.Struct({ total: Int })

const shape = (schema: Any): Schema.Codec<unknown, unknown> => schema

interface Parts {
  readonly command?: Any
  readonly result?: Any
  readonly state?: Any
  readonly version?: number
  readonly removed?: ReadonlyArray<string>
  readonly renamed?: Record<string, string>
}

const machine = (parts: Parts = {}, name = "account") =>
  ReplicatedStateMachine.machine(name, {
    command: shape(parts.command ?? command),
    result: shape(parts.result ?? Int),
    state: shape(parts.state ?? state),
    version: parts.version,
    removed: parts.removed,
    renamed: parts.renamed,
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
        command: Schema.Union([TaggedStruct("Close", {}), command]),
        state: Schema.Struct({ name: optional(String), total: Int })
      }),
      "Rolling",
      "command: The value was Deposit and accepts Close | Deposit.",
      "state: name is new and optional: old values do not have it."
    ],
    [
      "without a field that commands had",
      machine({ command: Schema.Struct({ amount: Int, note: optional(String) }) }),
      machine({ command: Schema.Struct({ amount: Int }) }),
      "Stop",
      "command: note was removed: while nodes of both releases run, commands that have it are refused, " +
      "and a node whose log still has one to apply does not start with the new release."
    ],
    [
      "without a command",
      machine({ command: Schema.Union([TaggedStruct("Close", {}), command]) }),
      machine({ command: Schema.Union([command]) }),
      "Stop",
      "command: The value could be Close, which Deposit does not accept: old values that have it are refused."
    ],
    [
      "without a field that callers of the old release read",
      machine({ result: Schema.Struct({ total: Int, note: optional(String) }) }),
      machine({ result: Schema.Struct({ note: optional(String) }) }),
      "Stop",
      "result: total was removed: a call at a node of the old release would not get its result from a node of the new one."
    ],
    [
      "whose state has another type",
      machine(),
      machine({ state: Schema.Struct({ total: String }) }),
      "Unsafe",
      "state: total was number and is string, which does not accept every old value. A `migration` can convert it."
    ],
    [
      "whose commands get another default at each node",
      machine(),
      machine({
        command: TaggedStruct("Deposit", {
          amount: Int,
          id: Int.pipe(
            Schema.withDecodingDefaultType(Effect.sync(() => made++)),
            Schema.withConstructorDefault(Effect.sync(() => made++))
          )
        })
      }),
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

describe("MachineChange: a verdict", () => {
  const { Literals } = Schema
  const warned = (
    ...given: Parameters<typeof MachineChange.check<unknown, unknown, unknown, unknown, unknown, unknown>>
  ) => (MachineChange.check(...given).warnings ?? []).map(({ message }) => message).join("\n")
  const refused = (...given: Parameters<typeof warned>) => {
    const verdict = MachineChange.check(...given)
    return verdict._tag === "Unsafe" ? messages(verdict).join("\n") : ""
  }
  const withCredit = machine({ state: Schema.Struct({ total: Int, credit: Int }) })
  const zero = Int.pipe(
    Schema.withDecodingDefaultType(Effect.succeed(0)),
    Schema.withConstructorDefault(Effect.succeed(0))
  )

  it("has no warnings if there is nothing to say", () => {
    assert.deepStrictEqual(MachineChange.check(stored(machine()), machine()), { _tag: "Rolling", later: [] })
  })

  it("refuses a field that has vanished, unless it is declared", () => {
    assert.match(refused(withCredit, machine()), /^state: credit is not in the Schema.*removed: \["credit"]/)
    const removed = MachineChange.check(withCredit, stored(machine({ removed: ["credit"] })))
    assert.deepStrictEqual([removed._tag, removed.warnings], ["Stop", undefined])
  })

  it("names the conditions for going back", () => {
    const conditions = (before: Parts, after: Parts) => {
      const verdict = MachineChange.check(machine(before), machine(after))
      return verdict._tag === "Unsafe" ? "" : (verdict.rollback ?? []).map(({ message }) => message).join("\n")
    }
    const noted = Schema.Struct({ total: Int, note: optional(String) })
    assert.match(conditions({}, { state: noted }), /^state: .* in note.*only while the state has no such value/)
    assert.match(
      conditions({}, { command: Schema.Union([TaggedStruct("Close", {}), command]) }),
      /^command: .*stop sending/
    )
    assert.match(conditions({}, { version: 2 }), /only until every member knows version 2/)
    assert.match(conditions({ state: noted }, { removed: ["note"] }), /note was removed/)
  })

  it("names a line of `removed` that an earlier release had, unless it is there twice", () => {
    const after = MachineChange.describe(machine({ removed: ["credit"] }))
    const returned = MachineChange.describe(withCredit, { after })
    assert.match(refused(returned, machine({ removed: ["credit"] })), /credit has returned.*once more/)
    assert.strictEqual(refused(returned, machine({ removed: ["credit", "credit"] })), "")
  })

  it("offers `renamed` for a vanished field beside a new one, and accepts it in both directions", () => {
    const state = Schema.Struct({ total: Int, balance: Int })
    assert.match(messages(MachineChange.check(withCredit, machine({ state })))[0]!, /"credit": "balance".*default/)
    const renamed = stored(machine({ state, renamed: { credit: "balance" } }))
    assert.deepStrictEqual(MachineChange.check(withCredit, renamed), { _tag: "Rolling", later: [] })
    assert.deepStrictEqual(MachineChange.check(renamed, withCredit), { _tag: "Rolling", later: [] })
  })

  it("names a new default of a command, unless the version is new", () => {
    const command = TaggedStruct("Deposit", { amount: Int, fee: zero })
    assert.match(warned(machine(), machine({ command })), /^command: fee has a new default.*raise `version`/)
    assert.strictEqual(MachineChange.check(machine(), machine({ command }))._tag, "Rolling")
    assert.strictEqual(warned(machine(), machine({ command, version: 2 })), "")
  })

  it("over Pbft names a wider result, and refuses another layout", () => {
    const [before, state] = [machine({ state: Literals(["a", "b"]) }), Literals(["a", "b", "c"])]
    assert.strictEqual(warned(before, machine({ state }), { algorithm: "Pbft" }), "")
    const [narrow, wide] = [Literals(["a", "b"]), state].map((result) => machine({ result }))
    assert.strictEqual(warned(narrow!, wide!), "")
    assert.match(warned(narrow!, wide!, { algorithm: "Pbft" }), /^result: .*Over Pbft.*only for new commands/)
    const moved = machine({ state: Literals(["c", "a", "b"]) })
    assert.strictEqual(MachineChange.check(before, moved, { algorithm: "Pbft" })._tag, "Unsafe")
  })

  it("names the condition of a wider type, unless the version is new", () => {
    const conditionsOf = (wrap: (fields: Schema.Struct.Fields) => unknown, version: number) => {
      const [before, after] = [Int, Schema.Number].map((total) => wrap({ total }) as Any)
      const verdict = MachineChange.check(machine({ state: before! }), machine({ state: after!, version }))
      return verdict._tag === "Rolling" ? verdict.conditions?.map(({ message }) => message).join() : verdict._tag
    }
    assert.match(conditionsOf(Schema.Struct, 1)!, /^state: total .*tests values with this Schema/)
    assert.isUndefined(conditionsOf(Schema.Struct, 2))
  })

  it("names a wider result of a state on disk", () => {
    const onDisk = (result: Any) =>
      DiskState.Tag<never>()("account", {
        engine: DiskMap.engine,
        command: shape(command),
        result: shape(result),
        apply: () => 0
      })
    assert.match(warned(onDisk(Int), onDisk(Schema.NullOr(Int))), /^result: .*state on disk.*Raise `version`/)
    assert.match(warned(onDisk(Schema.Number), onDisk(Int)), /^result: .*refuses to start/)
    assert.strictEqual(warned(machine(), machine({ result: Schema.NullOr(Int) })), "")
  })

  it("says Stop if a filtered record enters or leaves a class, and not if a class gets a new one", () => {
    const own = String.check(Schema.makeFilter((key) => key !== "root", { identifier: "NotRoot" }))
    const [filtered, open] = [own, String].map((key) => Schema.Record(key, Int))
    const inClass = (fields: Schema.Struct.Fields) => Schema.Class<never>("Holder")(fields) as never
    const verdictOf = (before: Any, after: Any) =>
      MachineChange.check(stored(machine({ state: before })), machine({ state: after }))._tag
    const both = { a: filtered!, b: filtered! }
    assert.strictEqual(verdictOf(inClass(both), inClass({ ...both, b: open! })), "Stop")
    assert.strictEqual(verdictOf(inClass(both), Schema.Struct(both)), "Stop")
    assert.strictEqual(verdictOf(Schema.Struct(both), inClass(both)), "Stop")
    assert.strictEqual(verdictOf(inClass(both), inClass({ ...both, c: optional(filtered!) })), "Rolling")
    const filled = (value: Record<string, number>) =>
      inClass({
        ...both,
        c: filtered!.pipe(
          Schema.withDecodingDefaultType(Effect.sync(() => value)),
          Schema.withConstructorDefault(Effect.sync(() => value))
        )
      })
    assert.deepStrictEqual([{}, { eu: 1 }].map((one) => verdictOf(inClass(both), filled(one))), ["Rolling", "Stop"])
    const beside = (fields: Schema.Struct.Fields) =>
      inClass({ a: Schema.StructWithRest(Schema.Struct(fields), [filtered!]) })
    assert.strictEqual(verdictOf(beside({}), beside({ named: optional(Int) })), "Stop")
    assert.strictEqual(verdictOf(Schema.Struct(both), Schema.Struct({ ...both, b: open! })), "Rolling")
  })

  it("names the removal of a filter from the keys of a record, unless replicas can test it", () => {
    const by = (key: Schema.Codec<string>) => machine({ state: Schema.Record(key, Int) })
    const own = String.check(Schema.makeFilter((key) => key !== "root", { identifier: "NotRoot" }))
    assert.match(warned(by(own), by(String)), /^state: \[key] was .*NotRoot.*raise `version`/)
    assert.strictEqual(warned(by(String.check(Schema.isPattern(/^a/))), by(String)), "")
  })

  it("names each filter whose code it cannot compare, without a warning that no edit could end", () => {
    const below = (limit: number) =>
      Schema.Struct({
        n: Int.check(Schema.makeFilter((n) => n < limit)),
        other: Schema.Number.check(Schema.isGreaterThan(0, { identifier: "Positive" }))
      })
    for (const part of ["command", "result", "state"]) {
      const verdict = MachineChange.check(machine({ [part]: below(100) }), machine({ [part]: below(10) }))
      assert(verdict._tag === "Rolling" && verdict.warnings === undefined)
      assert.deepStrictEqual(verdict.conditions?.map((one) => [one.part, one.path]), [[part, "n"]])
      assert.match(verdict.conditions![0]!.message, /only if.*same values.*`identifier`/)
    }
  })

  it("sees an edit that a node takes for going back, in a chain of descriptions", () => {
    const chain = (...releases: ReadonlyArray<ReturnType<typeof machine>>) =>
      releases.reduce<string | undefined>(
        (after, one) => JSON.stringify(MachineChange.describe(one, { after })),
        undefined
      )!
    const added = machine({ state: Schema.Struct({ total: Int, credit: zero }) })
    const removed = machine({ removed: ["credit"] })
    for (const [file, next] of [[chain(machine(), added, added), machine()], [chain(added, removed), added]] as const) {
      const verdict = MachineChange.check(file, next)
      assert.strictEqual(verdict._tag, "Unsafe")
      assert.match(messages(verdict).join(), next === added ? /going back.*credit/ : /removed: \["credit"]/)
    }
    assert.strictEqual(MachineChange.check(chain(machine(), added), removed)._tag, "Stop")
    assert.strictEqual(MachineChange.check(chain(machine(), added), added)._tag, "Rolling")
    assert.strictEqual(chain(machine(), added, added), chain(machine(), added))
  })

  it("names the types that behave differently after a move from Effect 3", () => {
    const fields = {
      byId: Schema.HashMap(String, Int),
      points: Schema.HashSet(Schema.Struct({ x: Int })),
      at: Schema.Date.annotate({ identifier: "DateFromSelf" }),
      valid: Schema.Date.annotate({ identifier: "ValidDateFromSelf" }),
      ids: Schema.Array(Schema.String.check(Schema.isGUID()))
    }
    const on = (effect: 3 | 4, owner: Any) => ({
      ...MachineChange.describe(machine({ state: Schema.Struct({ ...fields, owner }) })),
      effect
    })
    const before = on(3, String.pipe(Schema.brand("Owner")))
    const found = MachineChange.check(before, on(4, String)).warnings!
    assert.sameMembers(found.map(({ message }) => message.split(" ").slice(1, 5).join(" ")), [
      "byId iterates in another",
      "points iterates in another",
      "points has objects as",
      "at may hold an",
      "ids[] may hold a",
      "owner has the brand"
    ])
    assert.strictEqual(warned(before, before), "")
    assert.strictEqual(warned(on(4, String), on(4, String)), "")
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
      // a field may vanish from a command without a declaration
      if (MachineChange.check(machine({ command: before }), machine({ command: after }))._tag === "Stop") seen.Stop++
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
