/** The constructor of a class validates its fields inside `apply`, so an edit of the Schema decides which commands fail. */
import { Effect, Exit, HashMap, Option, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"
import { expect } from "vitest"
import { foundations, storyOn } from "./mixedClusters.js"

/** The Schema around one instance, and how to put it in and take it out. */
const places = {
  "as the state": [(one) => one, (one) => one, (one) => one],
  "in a HashMap": [
    (value) => Schema.HashMap({ key: Schema.String, value }),
    (one) => HashMap.make(["only", one]),
    (map) => Option.getOrThrow(HashMap.get(map, "only"))
  ]
}

/** A command that is a number is stored, and any other only counts. */
const release = (value, [schemaOf, wrap, unwrap] = places["as the state"], version = 1) => {
  class Account extends Schema.Class<Account>("Account")({ count: Schema.Int, value }) {}
  return ReplicatedStateMachine.machine("account", {
    command: Schema.Union(Schema.String, Schema.Number),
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
const upTo = (limit) => Schema.Number.pipe(Schema.between(0, limit))
const edits = { range: [upTo(9), upTo(99)], literal: [Schema.Literal(1, 2), Schema.Literal(1, 2, 50)] }

const isExecuted = (replica, command) =>
  Effect.map(Effect.exit(replica.propose(command, { timeout: 20_000 })), Exit.isSuccess)
const valuesAt = ({ at }, some, [, , unwrap] = places["as the state"]) =>
  Effect.forEach(some, (node) => at(node).read((state) => unwrap(state).value, { timeout: 20_000 }))

/** Returns why the node does not start, or stops. */
const refusalOf = (nodes, node, machine) =>
  Effect.matchEffect(nodes.start(node, machine), {
    onFailure: (error) => Effect.succeed(String(error)),
    onSuccess: () => Effect.map(nodes.stopped, (all) => all[node])
  })

for (const [foundation, { members }] of Object.entries(foundations)) {
  const story = storyOn(foundation)
  const [narrow, wide] = edits.range.map((value) => release(value))

  story("a value of a wider range fails at the upgraded member too, if the others refuse it", function*(nodes) {
    yield* nodes.startAll(() => narrow)
    yield* Effect.zipRight(nodes.restart("c", wide), Effect.sleep(1_000))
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
      yield* nodes.startAll(() => narrow)
      expect(yield* isExecuted(nodes.at("a"), 50)).toBe(false)
      yield* Effect.delay(nodes.kill("c"), 500)
      expect(yield* refusalOf(nodes, "c", wide)).toContain("only the new one accepts")
      yield* Effect.all([nodes.restart("c", narrow), Effect.sleep(1_000), nodes.deploy(wide)])
      expect(yield* valuesAt(nodes, members, place)).toEqual(members.map(() => 1))
    })
  }

  for (const [name, values] of Object.entries(edits)) {
    story(`a narrower ${name} does not fail a command that was acknowledged before a kill`, function*(nodes) {
      const [narrow, wide] = values.map((value) => release(value))
      yield* Effect.zipRight(nodes.startAll(() => narrow), nodes.deploy(wide))
      yield* Effect.zipRight(Effect.delay(nodes.at("a").propose(50), 11_000), Effect.delay(nodes.kill("c"), 500))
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

storyOn("Raft")("a wider class of results does not execute a command that has failed before a kill", function*(nodes) {
  const answering = (limit) => {
    class Answer extends Schema.Class<Answer>("Answer")({ value: upTo(limit) }) {}
    const apply = (count, command) => [count + 1, new Answer({ value: command.length })]
    return ReplicatedStateMachine.machine("count", {
      command: Schema.String,
      result: Answer,
      state: Schema.Int,
      initial: 0,
      apply
    })
  }
  yield* nodes.startAll(() => answering(1))
  yield* Effect.zipRight(isExecuted(nodes.at("a"), "long"), Effect.delay(nodes.kill("c"), 500))
  expect(yield* refusalOf(nodes, "c", answering(9))).toContain("only the new one accepts")
})
