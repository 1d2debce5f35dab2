/** The constructor of a class validates its fields inside `apply`, so an edit of the Schema decides which commands fail. */
import { Cause, Effect, Exit, Fiber, HashMap, Option, Random, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"
import { afterEach, beforeEach, expect, vi } from "vitest"
import { otherOutcome } from "./keyFilters.js"
import { acceptClasses, foundations, refusalOf, storyOn } from "./mixedClusters.js"

/** The Schema around one instance, and how to put it in and take it out. */
const places = {
  "as the state": [(one) => one, (one) => one, (one) => one],
  "in a HashMap": [
    (value) => Schema.HashMap(Schema.String, value),
    (one) => HashMap.make(["only", one]),
    (map) => Option.getOrThrow(HashMap.get(map, "only"))
  ]
}

/** A command that is a number is stored, and any other only counts. */
const release = (value, [schemaOf, wrap, unwrap] = places["as the state"], version = 1) => {
  class Account extends Schema.Class<Account>("Account")({ count: Schema.Int, value }) {}
  return ReplicatedStateMachine.machine("account", {
    command: Schema.Union([Schema.String, Schema.Number]),
    result: Schema.Int,
    state: schemaOf(Account),
    initial: wrap(new Account({ count: 0, value: 1 })),
    version,
    apply: (before, command, inForce) => {
      const { count, value } = unwrap(before)
      if (inForce < version && command === 50) throw new Error("not yet")
      return [wrap(new Account({ count: count + 1, value: typeof command === "number" ? command : value })), 1]
    }
  })
}
const upTo = (limit) => Schema.Number.check(Schema.isBetween({ minimum: 0, maximum: limit }))
const edits = { range: [upTo(9), upTo(99)], literal: [Schema.Literals([1, 2]), Schema.Literals([1, 2, 50])] }

const isExecuted = (replica, command) =>
  Effect.map(Effect.exit(replica.propose(command, { timeout: 20_000 })), Exit.isSuccess)
const valuesAt = ({ at }, some, [, , unwrap] = places["as the state"]) =>
  Effect.forEach(some, (node) => at(node).read((state) => unwrap(state).value, { timeout: 20_000 }))

// `ClassGuard.slow.test.ts` has the deploys without the operator's token
beforeEach(() => acceptClasses(...edits.range.map((value) => release(value))))
afterEach(() => void vi.unstubAllEnvs())

for (const [foundation, { members }] of Object.entries(foundations)) {
  const story = storyOn(foundation)
  const [narrow, wide] = edits.range.map((value) => release(value))

  story("a value of a wider range fails at the upgraded member too, if the others refuse it", function*(nodes) {
    yield* nodes.startAll(() => narrow)
    yield* Effect.andThen(nodes.restart("c", wide), Effect.sleep(1_000))
    expect(yield* isExecuted(nodes.at("a"), 50)).toBe(false)
    // a PBFT member does not follow
    const stopped = Object.keys(yield* nodes.stopped)
    expect(stopped).toEqual(foundation === "PBFT" ? ["c"] : [])
    const running = members.filter((node) => !stopped.includes(node))
    expect(yield* valuesAt(nodes, running)).toEqual(running.map(() => 1))
  })

  story("a wider range is deployed under load, and then takes its values", function*(nodes) {
    yield* nodes.startAll(() => narrow)
    const load = Effect.suspend(() => Effect.exit(nodes.at("a").propose(2)))
    yield* Effect.raceFirst(nodes.deploy(wide), Effect.forever(Effect.delay(load, 100)))
    expect([yield* nodes.stopped, yield* isExecuted(nodes.at("a"), 50)]).toEqual([{}, true])
    expect(yield* valuesAt(nodes, members)).toEqual(members.map(() => 50))
  })
}

for (const foundation of ["Raft", "PBFT"]) {
  const [story, { members }] = [storyOn(foundation), foundations[foundation]]

  for (const [name, place] of Object.entries(places)) {
    story(`a wider range ${name} does not execute a command that has failed before a kill`, function*(nodes) {
      const [narrow, wide] = edits.range.map((value) => release(value, place))
      acceptClasses(narrow, wide)
      yield* nodes.startAll(() => narrow)
      expect(yield* isExecuted(nodes.at("a"), 50)).toBe(false)
      yield* Effect.delay(nodes.kill("c"), 500)
      const refusal = yield* refusalOf(nodes, "c", wide)
      // a PBFT member does not follow
      expect(refusal).toEqual(foundation === "PBFT" ? expect.stringContaining(otherOutcome) : undefined)
      if (refusal) yield* Effect.all([nodes.restart("c", narrow), Effect.sleep(1_000), nodes.deploy(wide)])
      expect(yield* valuesAt(nodes, members, place)).toEqual(members.map(() => 1))
    })
  }

  for (const [name, values] of Object.entries(edits)) {
    story(`a narrower ${name} does not fail a command that was acknowledged before a kill`, function*(nodes) {
      const [narrow, wide] = values.map((value) => release(value))
      yield* Effect.andThen(nodes.startAll(() => narrow), nodes.deploy(wide))
      yield* Effect.andThen(Effect.delay(nodes.at("a").propose(50), 11_000), Effect.delay(nodes.kill("c"), 500))
      expect(yield* refusalOf(nodes, "c", narrow)).toContain("proposed under a wider Schema")
      yield* nodes.restart("c", wide)
      expect(yield* valuesAt(nodes, members)).toEqual(members.map(() => 50))
    })
  }
}

storyOn("Raft")("a new version takes a wider range through a kill", function*(nodes) {
  const [{ members }, next] = [foundations.Raft, release(upTo(99), undefined, 2)]
  yield* nodes.startAll(() => release(upTo(9)))
  yield* Effect.all([isExecuted(nodes.at("a"), 50), Effect.delay(nodes.kill("c"), 500), nodes.start("c", next)])
  expect([yield* nodes.stopped, yield* valuesAt(nodes, members)]).toEqual([{}, [1, 1, 1]])
})

/** Each counts the commands for which `validate` does not throw. */
const counting = (fields, validate) =>
  ReplicatedStateMachine.machine("count", {
    command: Schema.String,
    initial: { count: 0 },
    ...fields,
    apply: ({ count }, command) => [{ count: count + 1 }, validate(command)]
  })
const Count = Schema.Struct({ count: Schema.Int })
const Short = Schema.String.check(Schema.makeFilter((text) => text.length < 3, { identifier: "Short" }))

const uses = {
  "the result": (text) => {
    const result = Schema.Struct({ text })
    return counting({ state: Count, result }, (command) => result.make({ text: command }))
  },
  "a value that is not stored": (text) => {
    const state = Schema.Struct({ count: Schema.Int, text: Schema.optional(text) })
    return counting({ state, result: Schema.Int }, (command) => state.make({ count: 0, text: command }).count)
  }
}

for (const foundation of ["Raft", "Multi-Paxos", "a shared log"]) {
  for (const [name, use] of Object.entries(uses)) {
    storyOn(foundation)(`a node without the filter of ${name} follows a failure that it has missed`, function*(nodes) {
      const countAt = (node) => nodes.at(node).read(({ count }) => count, { timeout: 20_000 })
      yield* Effect.andThen(nodes.startAll(() => use(Short)), Effect.suspend(() => nodes.stop("c")))
      const answers = yield* Effect.forEach(["x", "long", "y"], (command) => isExecuted(nodes.at("a"), command))
      yield* nodes.start("c", use(Schema.String))
      expect([answers, yield* countAt("c"), yield* nodes.stopped]).toEqual([[true, false, true], 5, {}])
      yield* nodes.deploy(use(Schema.String))
      expect([yield* isExecuted(nodes.at("a"), "long"), yield* countAt("b")]).toEqual([true, 6])
    })
  }
}

storyOn("Raft")(
  "a failure that both releases share does not keep a node from going back after a kill",
  function*(nodes) {
    const [narrow, wide] = edits.range.map((value) => release(value))
    yield* Effect.andThen(nodes.startAll(() => narrow), nodes.deploy(wide))
    yield* Effect.andThen(Effect.delay(isExecuted(nodes.at("a"), 500), 11_000), Effect.delay(nodes.kill("c"), 500))
    expect([yield* refusalOf(nodes, "c", narrow), yield* valuesAt(nodes, ["c"])]).toEqual([undefined, [1]])
  }
)

/** The commands are numbers that occur once. The state has those whose last digit its constructor has accepted. */
const collecting = (limit) => {
  class Entry extends Schema.Class<Entry>("Entry")({ id: Schema.Int, digit: upTo(limit) }) {}
  return ReplicatedStateMachine.machine("entries", {
    command: Schema.Int,
    result: Schema.Int,
    state: Schema.Array(Entry),
    initial: [],
    apply: (all, id) => [[...all, new Entry({ id, digit: id % 10 })], all.length]
  })
}

for (const [foundation, { members }] of Object.entries(foundations)) {
  for (const limit of foundation === "PBFT" ? [5] : [5, 7]) {
    const edit = limit === 5 ? "no edit" : "a wider range"
    storyOn(foundation)(
      `law: through restarts with ${edit}, the state has what succeeded and nothing that failed`,
      function*(nodes) {
        const pick = (all) => Effect.map(Random.nextIntBetween(0, all.length, { halfOpen: true }), (i) => all[i])
        const [first, next, executed, failed] = [collecting(5), collecting(limit), new Map(), []]
        acceptClasses(first, next)
        let last = 0
        const call = Effect.gen(function*() {
          const [node, id] = [yield* pick(members), ++last]
          const exit = yield* Effect.exit(nodes.at(node).propose(id))
          if (Exit.isSuccess(exit)) executed.set(id, exit.value)
          else if (Cause.squash(exit.cause)._tag !== "OutcomeUnknown") failed.push(id)
        })
        yield* Effect.forEach(members, (node) => nodes.start(node, first))
        const load = yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.forkChild(call), 70)))
        for (const node of [yield* pick(members), ...members]) {
          yield* Effect.delay(
            yield* pick([nodes.stop(node), foundation === "a shared log" ? nodes.stop(node) : nodes.kill(node)]),
            700
          )
          yield* Effect.delay(nodes.start(node, next), 200)
        }
        yield* Effect.all([Effect.sleep(1_000), Fiber.interrupt(load)])
        expect(yield* nodes.stopped).toEqual({})
        const read = (node) => nodes.at(node).read((all) => all.map(({ id }) => id), { timeout: 20_000 })
        const [ids, ...others] = yield* Effect.forEach(members, read)
        expect(others).toEqual(others.map(() => ids))
        expect([...executed].filter(([id, position]) => ids[position] !== id)).toEqual([])
        expect(failed.filter((id) => ids.includes(id))).toEqual([])
        expect(Math.min(executed.size, failed.length)).toBeGreaterThan(5)
      }
    )
  }
}

for (const foundation of ["Raft", "Multi-Paxos"]) {
  const [story, { members }] = [storyOn(foundation), foundations[foundation]]
  const [narrow, wide] = edits.range.map((value) => release(value))
  const followersIn = (nodes) =>
    Effect.map(nodes.at("a").status, ({ leader }) => [leader, ...members.filter((node) => node !== leader)])

  for (const node of members) {
    story(`${node} reports a failure only when the log has recorded it`, function*(nodes) {
      nodes.link.delay = () => 5
      yield* nodes.startAll(() => narrow)
      expect(yield* isExecuted(nodes.at(node), 50)).toBe(false)
      nodes.link.delay = () => Infinity
      yield* Effect.forEach(members, nodes.kill, { concurrency: "unbounded" })
      nodes.link.delay = () => 5
      yield* Effect.forEach(members, (one) => nodes.start(one, wide))
      expect(yield* valuesAt(nodes, members)).toEqual([1, 1, 1])
    })
  }

  story("an upgraded leader does not decide alone on a batch that was proposed before it started", function*(nodes) {
    yield* nodes.startAll(() => narrow)
    const [leader, proposer, upgraded] = yield* followersIn(nodes)
    nodes.link.delay = (from, to) => from === proposer || to === proposer ? Infinity : 5
    const call = yield* Effect.forkChild(isExecuted(nodes.at(proposer), 50))
    yield* Effect.all([Effect.delay(nodes.kill(upgraded), 10), nodes.start(upgraded, wide), Effect.sleep(1_000)])
    yield* Effect.andThen(nodes.at(leader).transferLeadership({ to: upgraded }), Effect.sleep(200))
    nodes.link.delay = () => 5
    expect([yield* Fiber.join(call), yield* nodes.stopped, yield* valuesAt(nodes, members)]).toEqual([false, {}, [
      1,
      1,
      1
    ]])
  })
}

const Small = (limit) => Schema.Number.check(Schema.makeFilter((value) => value < limit, { identifier: "Small" }))

storyOn("Raft")(
  "a node whose `make` has narrowed under its identifier erases no command at the others",
  function*(nodes) {
    const below = (limit) => {
      const state = Schema.Struct({ count: Schema.Int, size: Schema.optional(Small(limit)) })
      return counting({ state, result: Schema.Int }, (command) => state.make({ count: 0, size: command.length }).count)
    }
    yield* nodes.startAll((node) => below(node === "c" ? 2 : 99))
    expect(yield* isExecuted(nodes.at("a"), "long")).toBe(true)
    yield* Effect.all([Effect.sleep(4_000), nodes.kill("b"), nodes.start("b", below(99))])
    expect(yield* Effect.forEach(["a", "b"], (node) => nodes.at(node).read(({ count }) => count))).toEqual([4, 4])
  }
)
