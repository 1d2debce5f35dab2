/** The code of a filter in a class changes under its identifier, and `apply` catches the error of the constructor. */
import { BigDecimal, Effect, Exit, HashMap, HashSet, Result, Schema } from "effect"
import { Codec, ReplicatedStateMachine } from "synod"
import { valueChangeOf } from "synod/network/codec/conformance/conformance"
import { nothing } from "synod/network/codec/conformance/Walk"
import { Recording } from "synod/services/consensus/internal/replica/client/Recording"
import { afterEach, describe, expect, it, vi } from "vitest"
import { otherOutcome } from "./keyFilters.js"
import { acceptClasses, foundations, refusalOf, storyOn } from "./mixedClusters.js"

const allowed = (test) => Schema.check(Schema.makeFilter(test, { identifier: "Allowed" }))
const classOf = (fields) => class Entry extends Schema.Class<Entry>("Entry")(fields) {}

/** Each takes the largest amount and further fields. It returns the Schemas, and a step that throws for a larger amount. */
const places = {
  "a field": (limit, more) => {
    const Entry = classOf({ amount: Schema.Int.pipe(allowed((amount) => amount <= limit)), ...more })
    return { state: Schema.Array(Entry), step: (all, amount) => [[...all, new Entry({ amount })], undefined] }
  },
  "a whole class": (limit, more) => {
    const Entry = classOf(Schema.Struct({ amount: Schema.Int, ...more }).pipe(allowed(({ amount }) => amount <= limit)))
    return { state: Schema.Array(Entry), step: (_, amount) => [[new Entry({ amount })], undefined] }
  },
  "the result": (limit, more) => {
    const Receipt = classOf({ amount: Schema.Int.pipe(allowed((amount) => amount <= limit)) })
    return {
      state: Schema.Array(Schema.Struct({ amount: Schema.Int, ...more })),
      result: Schema.UndefinedOr(Receipt),
      step: (all, amount) => [[...all, { amount }], new Receipt({ amount })]
    }
  }
}

const release = (place, limit, more = {}) => {
  const { result = Schema.Undefined, state, step } = place(limit, more)
  return ReplicatedStateMachine.machine("book", {
    command: Schema.String,
    result,
    state,
    initial: [],
    apply: (all, text) => Result.getOrElse(Result.try(() => step(all, Number(text) || 1)), () => [all, undefined])
  })
}

const note = { note: Schema.optional(Schema.String) }
const lastAt = ({ at }, some) =>
  Effect.forEach(some, (node) => at(node).read((all) => all.at(-1).amount, { timeout: 60_000 }))

/** The nodes in the returned set ask for a vote on each of their batches, as Synod 0.5.0 does for such a class. */
const votingAlways = (some) => {
  const [nodes, { nextVote }] = [new Set(some), Recording.prototype]
  vi.spyOn(Recording.prototype, "nextVote").mockImplementation(function(isMigration) {
    return nextVote.call(this, isMigration || nodes.has(this.voting.electorate.self))
  })
  return nodes
}

for (const [name, place] of Object.entries(places)) {
  storyOn("Raft")(
    `a command takes no vote, but only an entry for its digest, with a filter on ${name}`,
    function*(nodes) {
      yield* nodes.startAll(() => release(place, 9))
      const entries = nodes.at("a").propose("5").pipe(
        Effect.andThen(Effect.delay(nodes.at("a").status, 2_000)),
        Effect.map(({ applied }) => applied)
      )
      const before = yield* entries
      expect((yield* entries) - before).toBe(2)
    }
  )
}

storyOn("Raft")("a replica that differs because of its filter is reported", function*(nodes) {
  yield* nodes.startAll((node) => release(places["a field"], node === "c" ? 9 : 99))
  yield* nodes.at("a").propose("50")
  const { problem } = yield* Effect.delay(nodes.at("c").status, 1_000).pipe(
    Effect.repeat({ until: (status) => status.problem !== undefined, times: 900 })
  )
  expect(problem).toMatch(/the commands at log index \d+ give .* than at/)
})

for (const [foundation, { members }] of Object.entries(foundations)) {
  const story = storyOn(foundation)
  // PBFT allows no new field
  const more = foundation === "PBFT" ? {} : note

  for (const [name, place] of Object.entries(places)) {
    story(`stored votes keep a narrower filter on ${name} from losing a value`, function*(nodes) {
      const earlier = votingAlways(members)
      yield* nodes.startAll(() => release(place, 99))
      yield* Effect.andThen(nodes.at("a").propose("50"), Effect.sleep(500))
      yield* Effect.forEach(members, nodes.kill, { concurrency: "unbounded" })
      earlier.clear()
      yield* nodes.newNetwork ?? Effect.void
      const next = release(place, 9, more)
      const refusals = yield* Effect.forEach(members, (node) => refusalOf(nodes, node, next), { concurrency: 4 })
      expect(refusals.join()).toMatch(new RegExp(`${otherOutcome}|than when they were confirmed`))
      yield* Effect.forEach(members, nodes.stop)
      yield* Effect.forEach(members, (node) => nodes.start(node, release(place, 99, more)))
      expect(yield* lastAt(nodes, members)).toEqual(members.map(() => 50))
    })
  }

  for (const [limit, next] of [[99, 9], [9, 99]]) {
    story(`a vote stops a member whose filter allows ${next} instead of ${limit}`, function*(nodes) {
      votingAlways(["a"])
      const place = places["a field"]
      yield* nodes.startAll(() => release(place, limit))
      yield* Effect.andThen(nodes.restart("c", release(place, next)), Effect.sleep(1_000))
      yield* nodes.at("a").propose("50")
      expect(Object.keys(yield* nodes.stopped)).toEqual(["c"])
      yield* nodes.restart("c", release(place, limit))
      expect(yield* lastAt(nodes, members)).toEqual(members.map(() => limit === 99 ? 50 : 1))
    })
  }

  story("members that always ask for votes are replaced one by one", function*(nodes) {
    const [earlier, machine] = [votingAlways(members), release(places["a field"], 9)]
    yield* nodes.startAll(() => machine)
    for (const node of members) {
      earlier.delete(node)
      yield* Effect.andThen(nodes.restart(node, machine), Effect.sleep(1_000))
      yield* Effect.forEach(members, (one, i) => nodes.at(one).propose(String(i + 2)), { concurrency: "unbounded" })
    }
    const states = yield* Effect.forEach(members, (node) => nodes.at(node).read((all) => all.map((one) => one.amount)))
    expect([yield* nodes.stopped, states]).toEqual([{}, members.map(() => states[0])])
    expect(states[0].filter((amount) => amount > 1)).toHaveLength(members.length ** 2)
  })

  story("an unchanged filter lets another edit roll under load", function*(nodes) {
    const place = places["a whole class"]
    yield* nodes.startAll(() => release(place, 9))
    let count = 0
    const load = Effect.suspend(() => Effect.exit(nodes.at("a").propose(String(count++ % 20))))
    yield* Effect.raceFirst(nodes.deploy(release(place, 9, more)), Effect.forever(Effect.delay(load, 100)))
    yield* nodes.at("a").propose("7")
    expect([yield* nodes.stopped, yield* lastAt(nodes, members)]).toEqual([{}, members.map(() => 7)])
  })
}

afterEach(() => void vi.unstubAllEnvs().restoreAllMocks())

storyOn("Raft")(
  "a new default rolls with the token, although the instances of the two releases differ",
  function*(nodes) {
    const tier = Schema.Int.pipe(
      Schema.withDecodingDefaultType(Effect.succeed(7)),
      Schema.withConstructorDefault(Effect.succeed(7))
    )
    const [before, after] = [{}, { tier }].map((more) => release(places["a field"], 9, more))
    acceptClasses(before, after)
    yield* Effect.all([nodes.startAll(() => before), nodes.restart("c", after), Effect.sleep(1_000)])
    yield* Effect.forEach(["a", "c"], (node) => nodes.at(node).propose("5"))
    expect([yield* nodes.stopped, yield* lastAt(nodes, ["a", "b", "c"])]).toEqual([{}, [5, 5, 5]])
  }
)

describe("the measure of the filtered values", () => {
  const any = allowed(() => true)
  const amount = Schema.Number.pipe(any)
  const long = Array.from({ length: 20 }, (_, i) => i)
  const Inner = classOf({ amount })
  const inner = long.concat(50).map((one) => new Inner({ amount: one }))
  const kinds = {
    numbers: [Schema.Array(amount), (all) => all],
    "a list": [Schema.Array(Schema.Number).pipe(any), (all) => all],
    structs: [Schema.Array(Schema.Struct({ amount })), (all) => all.map((one) => ({ amount: one }))],
    "a HashMap": [Schema.HashMap(Schema.Int, amount), (all) => HashMap.fromIterable(all.entries())],
    "a record": [Schema.Record(Schema.String, amount), (all) => ({ ...all })],
    dates: [Schema.Array(Schema.Date.pipe(any)), (all) => all.map((one) => new Date(one))],
    decimals: [Schema.Array(Schema.BigDecimal.pipe(any)), (all) => all.map((one) => BigDecimal.make(BigInt(one), 2))],
    "shared instances": [Schema.Array(Inner), (all) => all.map((one) => inner[Math.min(one, 20)])],
    keys: [
      Schema.Record(Schema.String, Schema.Array(amount)),
      (all) => Object.fromEntries(all.map((one, i) => [`${one} ${i}`, []]))
    ],
    "plain data": [Schema.Unknown.pipe(any), (all) => ({ all })]
  }

  it.each(Object.entries(kinds))("sees each change of %s, whatever the states share", (_, [value, make]) => {
    const Entry = classOf({ value })
    const codec = Codec.fromSchema(Entry)
    const states = [[], [5], [50], [5, 5], [5, 7], [7, 5], long, long.slice(1)].map((all) =>
      new Entry({ value: make(all) })
    )
    const sums = states.map((state) => valueChangeOf(codec, state, nothing))
    expect(new Set(sums).size).toBe(states.length)
    for (const [i, before] of states.entries()) {
      const copy = codec.decode(new Codec.Reader(Codec.encodeSync(codec, before)))
      for (const one of [before, copy]) {
        expect(states.map((after) => valueChangeOf(codec, after, one))).toEqual(sums.map((sum) => (sum - sums[i]) | 0))
      }
    }
  })

  it("sees all fields of such a class, also if they swap their values, and nothing outside of it", () => {
    const Entry = classOf({ amount, from: Schema.Int, to: Schema.Int })
    const codec = Codec.fromSchema(Schema.Struct({ entry: Entry, outside: amount }))
    const stateOf = (from, to, outside) => ({ entry: new Entry({ amount: 5, from, to }), outside })
    const changes = [stateOf(2, 2, 0), stateOf(2, 1, 0), stateOf(1, 2, 9)]
    expect(changes.map((after) => valueChangeOf(codec, after, stateOf(1, 2, 0)) !== 0)).toEqual([true, true, false])
  })

  const Key = Schema.Class("Key")({ id: Schema.Int })
  const Holding = classOf({ id: Schema.Int, amount })
  const byName = (value) => Schema.Record(Schema.String, value)
  const holders = {
    "a map with objects as keys": [
      Schema.HashMap(Key, Inner),
      (all) => HashMap.fromIterable(all.map((one, id) => [new Key({ id }), new Inner({ amount: one })]))
    ],
    "a set": [
      Schema.HashSet(Holding),
      (all) => HashSet.fromIterable(all.map((one, id) => new Holding({ id, amount: one })))
    ],
    "nested records": [
      byName(byName(Inner)),
      ([one, other]) => ({ a: { b: new Inner({ amount: one }) }, b: { a: new Inner({ amount: other }) } })
    ]
  }

  it.each(Object.entries(holders))("sees an amount that moves within %s", (_, [schema, make]) => {
    expect(valueChangeOf(Codec.fromSchema(schema), make([0, 50]), make([50, 0]))).not.toBeOneOf([0, undefined])
  })

  it("stays the same if the bytes within another type change", () => {
    const sums = [{}, note].map((more) => {
      const Entry = classOf({ ...more, amount })
      const codec = Codec.fromSchema(
        Schema.Exit(Entry, Schema.String, Schema.Defect())
      )
      return [5, 50].map((one) => valueChangeOf(codec, Exit.succeed(new Entry({ amount: one })), nothing))
    })
    expect([sums[1], new Set(sums[0]).size]).toEqual([sums[0], 2])
  })
})
