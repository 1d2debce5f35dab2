/** An `apply` that catches the error of a constructor reports a success in both releases, so no vote can keep them equal. */
import { Effect, Result, Schema } from "effect"
import { MachineChange, ReplicatedStateMachine } from "synod"
import { hasClassValues } from "synod/services/consensus/internal/replica/outcomes/digests"
import { afterEach, describe, expect, it, vi } from "vitest"
import { acceptClasses, foundations, refusalOf, storyOn } from "./mixedClusters.js"

afterEach(() => void vi.unstubAllEnvs())

const upTo = (limit) => Schema.Number.check(Schema.isBetween({ minimum: 0, maximum: limit }))

/** A number becomes the balance, if the constructor accepts it. */
const release = (balance, version = 1) => {
  class Account extends Schema.Class<Account>("Account")({ balance }) {}
  return ReplicatedStateMachine.machine("account", {
    command: Schema.Union([Schema.String, Schema.Number]),
    result: Schema.Boolean,
    state: Account,
    initial: new Account({ balance: 1 }),
    version,
    apply: (before, command, inForce) => {
      if (inForce < version && command > 9) return [before, false]
      const after = Result.try(() => new Account({ balance: command }))
      return [Result.getOrElse(after, () => before), Result.isSuccess(after)]
    }
  })
}

const [narrow, wide] = [release(upTo(9)), release(upTo(99))]
const migrating = (from, to) =>
  ReplicatedStateMachine.machine("account", { ...to, version: 2, migration: { from, state: (before) => before } })
const withOwnFilter = release(upTo(99).check(Schema.makeFilter((value) => value <= 9)))
const otherClasses = "a release whose classes accept other values"

const balancesAt = ({ at }, some) =>
  Effect.forEach(some, (node) => at(node).read(({ balance }) => balance, { timeout: 60_000 }))
const startEach = (nodes, some, machine) => Effect.forEach(some, (node) => nodes.start(node, machine))

for (const [foundation, { members }] of Object.entries(foundations)) {
  const story = storyOn(foundation)
  /** The narrow release comes first, so that a node may go back to it. */
  const arriveAt = (nodes, machine) =>
    Effect.gen(function*() {
      yield* nodes.startAll(() => narrow)
      expect(yield* nodes.at("a").propose(50)).toBe(false)
      if (machine === narrow) return
      yield* Effect.delay(Effect.forEach(members, nodes.stop), 500)
      yield* nodes.newNetwork ?? Effect.void
      yield* nodes.startAll(() => machine)
    })

  for (const [name, [first, next]] of Object.entries({ wider: [narrow, wide], narrower: [wide, narrow] })) {
    story(`a ${name} class is refused beside the others, which go on`, function*(nodes) {
      yield* Effect.andThen(arriveAt(nodes, first), nodes.stop("c"))
      expect(yield* refusalOf(nodes, "c", next)).toContain(otherClasses)
      // the refused node still runs, and must not keep another one from restarting
      yield* nodes.restart("b", first)
      expect(Object.keys(yield* nodes.stopped)).toEqual(["c"])
      expect(yield* nodes.at("a").propose(50)).toBe(first === wide)
      yield* nodes.restart("c", first)
      expect(yield* balancesAt(nodes, members)).toEqual(members.map(() => first === wide ? 50 : 1))
    })

    story(`a ${name} class does not execute the commands again that a kill has left`, function*(nodes) {
      yield* arriveAt(nodes, first)
      yield* Effect.andThen(nodes.at("a").propose(50), Effect.sleep(500))
      yield* Effect.forEach(members, nodes.kill, { concurrency: "unbounded" })
      yield* nodes.newNetwork ?? Effect.void
      for (let attempt = 0; attempt < 2; attempt++) {
        const refusals = yield* Effect.forEach(members, (node) => refusalOf(nodes, node, next), { concurrency: 4 })
        expect(refusals.join()).toContain("no snapshot of this node covers them")
        yield* Effect.forEach(members, nodes.stop)
      }
      yield* startEach(nodes, members, first)
      expect(yield* balancesAt(nodes, members)).toEqual(members.map(() => first === wide ? 50 : 1))
    })
  }

  story("a node that was refused once takes part in a later deploy with the token", function*(nodes) {
    yield* Effect.all([nodes.startAll(() => narrow), nodes.stop("c"), refusalOf(nodes, "c", wide)])
    yield* Effect.andThen(nodes.restart("c", narrow), Effect.sleep(1_000))
    acceptClasses(narrow, wide)
    yield* Effect.all([nodes.restart("a", wide), Effect.sleep(1_000)])
    vi.unstubAllEnvs() // only the process of `a` has it
    yield* nodes.stop("b")
    expect(yield* nodes.at("c").propose(5, { timeout: 20_000 })).toBe(true)
  })

  story("a token at the new nodes alone lets a second edit roll", function*(nodes) {
    const wider = release(upTo(999))
    yield* arriveAt(nodes, wide)
    acceptClasses(wide, wider) // a node reads it when it starts
    for (const node of members) {
      yield* nodes.stop(node)
      for (const other of members.filter((one) => one !== node)) yield* nodes.at(other).propose(5, { timeout: 20_000 })
      yield* Effect.andThen(nodes.start(node, wider), Effect.sleep(1_000))
    }
    expect([yield* nodes.stopped, yield* nodes.at("a").propose(500)]).toEqual([{}, true])
  })

  for (const [name, first] of Object.entries({ "a filter of your own": withOwnFilter, "a refused member": narrow })) {
    story(`the votes for ${name} do not let a wider class execute commands again`, function*(nodes) {
      yield* Effect.all([nodes.startAll(() => first), nodes.stop("c"), refusalOf(nodes, "c", wide)])
      expect(yield* nodes.at("a").propose(50, { timeout: 20_000 })).toBe(false)
      yield* Effect.delay(Effect.forEach(members, nodes.kill, { concurrency: "unbounded" }), 500)
      yield* nodes.newNetwork ?? Effect.void
      const refusals = yield* Effect.forEach(members, (node) => refusalOf(nodes, node, wide), { concurrency: 4 })
      expect(refusals[0]).toContain("no snapshot of this node covers them")
    })
  }

  story("a wider class starts after a clean stop of all nodes", function*(nodes) {
    yield* arriveAt(nodes, wide)
    expect([yield* nodes.stopped, yield* balancesAt(nodes, members)]).toEqual([{}, members.map(() => 1)])
    expect(yield* nodes.at("a").propose(50)).toBe(true)
  })

  story("the token of the check lets a wider class roll", function*(nodes) {
    acceptClasses(narrow, wide)
    yield* Effect.andThen(nodes.startAll(() => narrow), nodes.deploy(wide))
    expect([yield* nodes.stopped, yield* nodes.at("a").propose(50)]).toEqual([{}, true])
    yield* nodes.stop("c")
    expect(yield* refusalOf(nodes, "c", release(upTo(999)))).toContain(otherClasses)
  })

  if (foundation === "PBFT") continue

  story("a higher version does not let a class roll, because it may imitate another release", function*(nodes) {
    yield* Effect.andThen(nodes.startAll(() => narrow), nodes.stop("c"))
    for (const next of [{ ...wide, version: 2 }, migrating(wide, release(upTo(999)))]) {
      expect(yield* refusalOf(nodes, "c", next)).toContain(otherClasses)
      expect([yield* nodes.at("a").propose(50), yield* nodes.stop("c")]).toEqual([false, undefined])
    }
  })

  story("a higher version does not execute commands again, also if the node has had it before", function*(nodes) {
    const next = { ...wide, version: 2 }
    yield* Effect.all([arriveAt(nodes, wide), nodes.restart("a", next), nodes.restart("a", wide), Effect.sleep(500)])
    yield* Effect.all([Effect.forEach(members, nodes.stop), nodes.newNetwork ?? Effect.void])
    yield* nodes.startAll(() => narrow)
    expect(yield* nodes.at("a").propose(50)).toBe(false)
    yield* Effect.delay(Effect.forEach(members, nodes.kill, { concurrency: "unbounded" }), 500)
    yield* nodes.newNetwork ?? Effect.void
    const refusals = yield* Effect.forEach(members, (node) => refusalOf(nodes, node, next), { concurrency: 3 })
    expect(refusals[0]).toContain("no snapshot of this node covers them")
    yield* Effect.andThen(Effect.forEach(members, nodes.stop), startEach(nodes, members, narrow))
    expect(yield* balancesAt(nodes, members)).toEqual([1, 1, 1])
  })

  story("a migration lets a wider class roll, and go back after a kill", function*(nodes) {
    const next = migrating(narrow, wide)
    yield* nodes.startAll(() => narrow)
    for (const machine of [next, narrow, next]) {
      expect(yield* nodes.at("a").propose(50)).toBe(false)
      yield* Effect.all([
        (machine === narrow ? nodes.kill : nodes.stop)("c"),
        nodes.start("c", machine),
        Effect.sleep(1_000)
      ])
      expect(yield* nodes.at("c").propose(50)).toBe(false)
      yield* nodes.restart("b", narrow)
      expect([yield* nodes.stopped, yield* balancesAt(nodes, members)]).toEqual([{}, [1, 1, 1]])
    }
    yield* Effect.andThen(nodes.deploy(next), Effect.sleep(5_000))
    expect([yield* nodes.stopped, yield* nodes.at("a").propose(50)]).toEqual([{}, true])
  })

  story("a version that both releases have does not let a wider class execute commands again", function*(nodes) {
    const inBoth = (balance) => ({ ...release(balance), version: 2 })
    yield* Effect.all([nodes.start("c", narrow), startEach(nodes, ["a", "b"], inBoth(upTo(9))), Effect.sleep(1_000)])
    expect(yield* nodes.at("a").propose(50)).toBe(false)
    yield* Effect.delay(Effect.forEach(members, nodes.kill, { concurrency: "unbounded" }), 500)
    yield* nodes.newNetwork ?? Effect.void
    const refusals = yield* Effect.forEach(members, (node) => refusalOf(nodes, node, inBoth(upTo(99))), {
      concurrency: 3
    })
    expect(refusals.join()).toContain("no snapshot of this node covers them")
  })

  const versions = {
    "a wider type too": release(Schema.NullOr(upTo(99)), 2),
    "a wider range": release(upTo(99), 2)
  }
  for (const [name, next] of Object.entries(versions)) {
    story(`a new version with ${name} rolls with the token`, function*(nodes) {
      acceptClasses(narrow, next)
      yield* nodes.startAll(() => narrow)
      for (const node of members) {
        yield* nodes.restart(node, next)
        yield* Effect.forEach(members, (one) => nodes.at(one).propose(5, { timeout: 20_000 }))
      }
      expect([yield* nodes.stopped, yield* balancesAt(nodes, members)]).toEqual([{}, [5, 5, 5]])
    })
  }

  for (const [name, first] of Object.entries({ "a range": narrow, "a filter of your own": withOwnFilter })) {
    story(`a node with ${name} comes back while a migration waits for it`, function*(nodes) {
      yield* Effect.all([nodes.startAll(() => first), nodes.restart("a", migrating(first, wide)), nodes.kill("c")])
      expect(yield* nodes.at("a").propose(50, { timeout: 20_000 })).toBe(false)
      yield* Effect.all([Effect.sleep(500), nodes.kill("b"), startEach(nodes, ["b", "c"], first)])
      expect([yield* nodes.stopped, yield* balancesAt(nodes, members)]).toEqual([{}, [1, 1, 1]])
    })
  }
}

for (const foundation of ["Raft", "Multi-Paxos"]) {
  storyOn(foundation)("a member that was behind at the stop of all nodes gets the state", function*(nodes) {
    yield* Effect.andThen(nodes.startAll(() => narrow), nodes.stop("c"))
    yield* Effect.forEach([5, 50], (command) => nodes.at("a").propose(command))
    yield* Effect.delay(Effect.forEach(["a", "b"], nodes.stop), 500)
    yield* nodes.newNetwork
    yield* startEach(nodes, ["a", "b"], wide)
    yield* Effect.forEach(["a", "b"], (node) => Effect.delay(nodes.restart(node, wide), 1_000))
    yield* nodes.start("c", wide)
    expect([yield* nodes.stopped, yield* balancesAt(nodes, ["a", "b", "c"])]).toEqual([{}, [5, 5, 5]])
  })
}

for (const foundation of ["Raft", "Multi-Paxos"]) {
  storyOn(foundation)("a node with the token stops no member that it has not met yet", function*(nodes) {
    yield* nodes.startAll(() => narrow)
    acceptClasses(narrow, wide)
    yield* Effect.forEach(["a", "c"], (node) => Effect.delay(nodes.restart(node, wide), 500))
    yield* Effect.delay(
      nodes.at("a").status.pipe(
        Effect.flatMap(({ leader }) => leader === "a" ? Effect.void : nodes.at(leader).transferLeadership({ to: "a" }))
      ),
      2_000
    )
    nodes.link.isUnmet = (from, to) => from === "c" && to === "b"
    yield* Effect.andThen(nodes.restart("c", wide), Effect.sleep(500))
    expect([yield* nodes.at("c").propose(6), yield* nodes.stopped]).toEqual([true, {}])
  })

  storyOn(foundation)("a new version does not execute the commands of a release that it has skipped", function*(nodes) {
    yield* nodes.startAll(() => narrow)
    yield* Effect.all([nodes.at("a").propose(50), Effect.delay(nodes.kill("c"), 500), nodes.stop("a"), nodes.stop("b")])
    yield* nodes.newNetwork
    const later = { ...wide, version: 2 }
    yield* Effect.all([
      startEach(nodes, ["a", "b"], wide),
      Effect.forEach(["a", "b"], (one) => nodes.restart(one, later))
    ])
    expect(yield* refusalOf(nodes, "c", later)).toContain("as after a kill")
    yield* Effect.all([nodes.wipe("c"), nodes.start("c", later)])
    expect(yield* balancesAt(nodes, ["a", "b", "c"])).toEqual([1, 1, 1])
  })

  storyOn(foundation)("a member that was cut off during the stop of all others does not serve", function*(nodes) {
    yield* nodes.startAll(() => narrow)
    nodes.link.isUnmet = (from, to) => from === "c" || to === "c"
    nodes.link.delay = (from, to) => nodes.link.isUnmet(from, to) ? Infinity : 0
    yield* Effect.forEach(["a", "b"], nodes.stop)
    yield* Effect.andThen(startEach(nodes, ["a", "b"], wide), Effect.sleep(2_000))
    nodes.link.isUnmet = () => false
    expect(yield* Effect.isSuccess(Effect.delay(nodes.at("c").propose(50), 2_000))).toBe(false)
    expect([yield* nodes.at("a").propose(60), yield* balancesAt(nodes, ["a", "b"])]).toEqual([true, [60, 60]])
    yield* nodes.restart("c", wide)
    expect(yield* balancesAt(nodes, ["c"])).toEqual([60])
  })
}

storyOn("Raft")("a wider range is refused in a class that has a filter as a whole too", function*(nodes) {
  const [before, after] = [9, 99].map((limit) => {
    const Account = classOf(Schema.Struct({ balance: upTo(limit) }).check(Schema.makeFilter(() => true)))
    const definition = { command: Schema.String, result: Schema.Void, state: Account }
    const initial = new Account({ balance: 1 })
    return ReplicatedStateMachine.machine("account", { ...definition, initial, apply: (state) => [state, undefined] })
  })
  yield* Effect.andThen(nodes.startAll(() => before), nodes.stop("c"))
  expect(yield* refusalOf(nodes, "c", after)).toContain(otherClasses)
  acceptClasses(before, after)
  expect(yield* refusalOf(nodes, "c", after)).toBeUndefined()
})

storyOn("a shared log")("a node that was killed long ago does not keep a wider class out", function*(nodes) {
  yield* Effect.andThen(nodes.startAll(() => narrow), nodes.kill("c"))
  yield* Effect.forEach(["a", "b"], nodes.stop)
  yield* startEach(nodes, ["a", "b"], wide)
  expect([yield* nodes.at("a").propose(50), yield* balancesAt(nodes, ["a", "b"])]).toEqual([true, [50, 50]])
})

storyOn("a shared log")("a command of the lower version that arrives after the switch stops no node", function*(nodes) {
  const next = migrating(narrow, wide)
  yield* nodes.startAll(() => narrow)
  nodes.holdAppends("c", 60_000)
  yield* Effect.forkChild(nodes.at("c").propose(50))
  yield* Effect.all([nodes.restart("a", next), nodes.restart("b", next), Effect.sleep(70_000)])
  expect(yield* balancesAt(nodes, ["a", "b"])).toEqual([50, 50])
})

storyOn("a shared log")("two releases that start at the same moment do not both serve", function*(nodes) {
  yield* Effect.all([Effect.exit(nodes.start("a", narrow)), Effect.exit(nodes.start("b", wide))], { concurrency: 2 })
  const calls = ["a", "b"].map((node) =>
    Effect.isSuccess(Effect.suspend(() => nodes.at(node)?.propose(5) ?? Effect.fail(0)))
  )
  expect(yield* Effect.all(calls)).toContain(false)
}, 5)

const machineOf = (state, initial = null) =>
  ReplicatedStateMachine.machine("account", {
    command: Schema.String,
    result: Schema.Void,
    state,
    initial,
    apply: ({ names }, name) => [state.make({ names: { ...names, [name]: 1 } }, true), undefined]
  })
const classOf = (fields) => class Account extends Schema.Class<Account>("Account")(fields) {}

for (const foundation of ["Raft", "a shared log", "PBFT"]) {
  storyOn(foundation)("a struct that becomes a class keeps a stored key `__proto__`", function*(nodes) {
    const fields = { names: Schema.Record(Schema.String, Schema.Int) }
    const [Account, { members }] = [classOf(fields), foundations[foundation]]
    const before = machineOf(Schema.Struct(fields), { names: {} })
    yield* Effect.andThen(nodes.startAll(() => before), Effect.suspend(() => nodes.at("a").propose("__proto__")))
    yield* Effect.delay(Effect.forEach(members, nodes.stop), 500)
    yield* nodes.newNetwork ?? Effect.void
    yield* nodes.startAll(() => machineOf(Account, new Account({ names: {} })))
    expect(yield* nodes.at("a").read(({ names }) => Object.keys(names))).toContain("__proto__")
  })
}

/** A book of entries. `outer` and `inner` make a Schema of some fields. */
const book = (outer, inner, amount) => {
  const Entry = inner({ amount })
  const state = outer({ entries: Schema.Array(Entry) })
  return ReplicatedStateMachine.machine("book", {
    command: Schema.Int,
    result: Schema.Void,
    state,
    initial: state.make({ entries: [] }),
    apply: ({ entries }, amount) => {
      const entry = inner === classOf ? Entry.make({ amount }) : { amount }
      return [
        outer === classOf ? state.make({ entries: [...entries, entry] }) : { entries: [...entries, entry] },
        undefined
      ]
    }
  })
}

const storing50 = (nodes, machine) =>
  Effect.all([
    startEach(nodes, foundations.Raft.members, machine),
    Effect.suspend(() => nodes.at("a").propose(50)),
    Effect.delay(Effect.forEach(foundations.Raft.members, nodes.stop), 500),
    nodes.newNetwork
  ])

storyOn("Raft")("a struct does not become a class whose constructor would refuse a stored value", function*(nodes) {
  // Synod 0.8.0 stored a value that broke its filter, as it still does for its own machines
  yield* storing50(nodes, { ...book(Schema.Struct, Schema.Struct, upTo(9)), isInitialFixed: true })
  for (const inner of [Schema.Struct, classOf]) {
    expect(yield* refusalOf(nodes, "a", book(classOf, inner, upTo(9)))).toMatch(/become a class, but state\.entries/)
  }
})

for (const [foundation, { members }] of Object.entries(foundations)) {
  storyOn(foundation)("no node goes back to a narrower class while the state has a wider value", function*(nodes) {
    const stopAll = Effect.delay(
      Effect.all([Effect.forEach(members, nodes.stop), nodes.newNetwork ?? Effect.void]),
      500
    )
    yield* Effect.all([nodes.startAll(() => narrow), stopAll, nodes.startAll(() => wide)])
    yield* Effect.andThen(nodes.at("a").propose(50), stopAll)
    for (const node of [...members, "a"]) {
      expect(yield* refusalOf(nodes, node, narrow)).toMatch(/balance/)
      yield* nodes.stop(node)
    }
    yield* Effect.all([startEach(nodes, members, wide), Effect.suspend(() => nodes.at("a").propose(5)), stopAll])
    yield* startEach(nodes, members, narrow)
    expect(yield* balancesAt(nodes, members)).toEqual(members.map(() => 5))
  })
}

storyOn("Raft")("a class within a class keeps a value that a narrowed filter refuses", function*(nodes) {
  const below = (limit) => book(classOf, classOf, Schema.Int.check(Schema.makeFilter((amount) => amount < limit)))
  yield* storing50(nodes, below(99))
  yield* startEach(nodes, foundations.Raft.members, below(9))
  yield* nodes.at("a").propose(5)
  expect(yield* nodes.at("b").read(({ entries }) => entries.map(({ amount }) => amount))).toEqual([50, 5])
})

describe("the check", () => {
  const { Array: List, Int, Literal, NonEmptyString, NullOr, Number: Real, String: Text, Struct, Union } = Schema
  const inClass = (value) => classOf({ value })
  const odd = Int.check(Schema.makeFilter((value) => value % 2 === 1))
  const withDefault = (schema, value = 1) =>
    schema.pipe(
      Schema.withDecodingDefaultType(Effect.sync(() => value)),
      Schema.withConstructorDefault(Effect.sync(() => value))
    )
  const inMap = (value) => Schema.HashMap(Text, value)
  const sound = Schema.check(Schema.makeFilter(() => true, { identifier: "Sound" }))
  const checked = (fields) => classOf(Struct(fields).pipe(sound))
  const verdictOf = (before, after, options) => MachineChange.check(machineOf(before), machineOf(after), options)

  it.each([
    ["a range", inClass(upTo(9)), inClass(upTo(99))],
    ["a filter that goes", inClass(NonEmptyString), inClass(Text)],
    ["a nested filter", inClass(List(Struct({ one: Int }))), inClass(List(Struct({ one: Real })))],
    ["a filter in a new union", inClass(Int), inClass(NullOr(Real))],
    ["a second range", inClass(upTo(9)), inClass(Union([upTo(9), Literal(50)]))],
    [
      "a second struct",
      inClass(Struct({ one: upTo(9) })),
      inClass(Union([Struct({ one: upTo(9) }), Struct({ one: Literal(50) })]))
    ],
    ["a second list", inClass(List(Int)), inClass(Union([List(Int), List(Real)]))],
    [
      "the filter of a union",
      inClass(NullOr(Real).check(Schema.makeFilter(() => true))),
      inClass(NullOr(Real))
    ],
    [
      "the filter of a whole class",
      classOf(Struct({ value: Real }).check(Schema.makeFilter(() => true))),
      inClass(Real)
    ],
    ["a class in a map", ...[Int, Real].map((one) => Schema.HashMap(Text, inClass(one)))],
    ["a map in a class", ...[Int, Real].map((value) => inClass(Schema.HashMap(Text, value)))],
    ["a range in a class with a filter", checked({ value: upTo(9) }), checked({ value: upTo(99) })],
    ["a default beside an own filter", inClass(odd), classOf({ value: odd, more: withDefault(Int) })],
    ["the same in a map", ...[{}, { more: withDefault(Int) }].map((more) => inMap(classOf({ value: odd, ...more })))],
    ["another default there", ...[1, 2].map((value) => classOf({ value: odd, more: withDefault(Int, value) }))],
    [
      "the first own filter of a second class",
      ...[{}, { more: Schema.optional(odd) }].map((more) =>
        Struct({ one: inClass(odd), other: Schema.Class("Other")({ value: Int, ...more }) })
      )
    ],
    [
      "a default within an own filter",
      ...[{}, { more: withDefault(Int) }].map((more) => checked({ value: Int, ...more }))
    ],
    ["a struct with a filter that becomes a class", Struct({ value: Int }), inClass(Int)],
    ["a class with a filter that becomes a struct", inClass(Int), Struct({ value: Int })]
  ])("asks for a stop for %s", (_, before, after) => {
    const message = expect.stringContaining("The constructor of a class runs in `apply`")
    expect(verdictOf(before, after)).toMatchObject({ _tag: "Stop", differences: [{ part: "state", message }] })
  })

  it.each([
    ["a filter outside of a class", Struct({ value: Int }), Struct({ value: Real })],
    ["a filter beside a class", ...[Int, Real].map((value) => Struct({ value, other: inClass(Int) }))],
    ["a new literal", inClass(Literal("a")), inClass(Schema.Literals(["a", "b"]))],
    ["a value that may be null", inClass(Int), inClass(NullOr(Int))],
    [
      "a new tagged member",
      ...[["A"], ["A", "B"]].map((tags) => inClass(Union(tags.map((tag) => Schema.TaggedStruct(tag, { one: Int })))))
    ],
    ["a new field", inClass(Int), classOf({ value: Int, more: Schema.optional(Int) })],
    ["an optional field with an own filter", inClass(odd), classOf({ value: odd, more: Schema.optional(odd) })],
    [
      "the same in a map",
      ...[{}, { more: Schema.optional(Int) }].map((more) => inMap(classOf({ value: odd, ...more })))
    ],
    [
      "a default beside such a class",
      ...[{}, { more: withDefault(Int) }].map((more) => Struct({ one: inClass(odd), ...more }))
    ],
    ["a default in a class without an own filter", inClass(Int), classOf({ value: Int, more: withDefault(Int) })],
    ["a range in a struct with a filter", ...[9, 99].map((limit) => Struct({ value: upTo(limit) }).pipe(sound))],
    ["a struct without filters that becomes a class", Struct({ value: Text }), inClass(Text)]
  ])("lets %s roll", (_, before, after) => expect(verdictOf(before, after)._tag).toBe("Rolling"))

  it("lets a date lose its filter, because a constructor refuses invalid dates without it", () => {
    const [valid, any] = [
      Schema.Date.annotate({ identifier: "ValidDateFromSelf" }),
      Schema.Date.annotate({ identifier: "DateFromSelf" })
    ].map((date) => machineOf(inClass(date)))
    expect(MachineChange.check(valid, any)._tag).toBe("Rolling")
  })

  it("asks for a stop if a field on the way to a class with an own filter gets another name", () => {
    const renaming = (value) => {
      const definition = { ...machineOf(Struct({ after: value })), renamed: { before: "after" } }
      return MachineChange.check(
        machineOf(Struct({ before: value })),
        ReplicatedStateMachine.machine("account", definition)
      )
    }
    expect([inClass(odd), inClass(Int)].map((value) => renaming(value)._tag)).toEqual(["Stop", "Rolling"])
  })

  it("asks for a stop if a class with a filter becomes a struct, also one whose filter has its name", () => {
    const named = Struct({ value: Int }).check(Schema.makeFilter(() => true, { identifier: "Account" }))
    for (const after of [Struct({ value: Int }), named]) {
      expect(verdictOf(checked({ value: Int }), after)._tag).toBe("Stop")
    }
  })

  it("lets only a migration from the present release roll", () => {
    const releases = [migrating(narrow, wide), migrating(wide, wide), release(upTo(99), 2)]
    expect(releases.map((next) => MachineChange.check(narrow, next)._tag)).toEqual(["Rolling", "Stop", "Stop"])
  })
})

it("a vote does not cover the instances of a class with only the common filters of Effect", () => {
  const votes = (value) => hasClassValues(machineOf(classOf({ value })))
  const all = { ...Schema }
  const filters = {
    ...Object.fromEntries(["Int", "Finite", "NonEmptyString", "Trimmed", "Date"].map((name) => [name, all[name]])),
    isMultipleOf: Schema.Number.check(Schema.isMultipleOf(2)),
    isLessThan: Schema.Number.check(Schema.isLessThan(9)),
    brand: Schema.Int.pipe(Schema.brand("Cents")),
    own: Schema.Int.check(Schema.makeFilter((value) => value !== 13))
  }
  const voting = Object.entries(filters).filter(([, one]) => votes(one))
  expect(voting.map(([name]) => name)).toEqual(["own"])
})
