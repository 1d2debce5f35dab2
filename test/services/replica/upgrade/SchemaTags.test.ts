/** After a type of the state was widened, all PBFT members still check each batch against one Schema. */
import { Effect, Exit, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"
import { expect } from "vitest"
import { isCheckedAt, schemaTagAt, sequenceAfter, voteAt } from "../../../../src/services/internal/replica/sequences.js"
import { it } from "../../../simulated.js"
import { foundations, storyOn } from "./mixedClusters.js"

const [story, { members }] = [storyOn("PBFT"), foundations.PBFT]

const withLiterals = (...literals) =>
  ReplicatedStateMachine.machine("letters", {
    command: Schema.String,
    result: Schema.Int,
    state: Schema.Array(Schema.Literal(...members, ...literals)),
    initial: [],
    apply: (all, letter) => [[...all, letter], 1]
  })
const [narrow, wide] = [withLiterals(), withLiterals("e")]

const isExecuted = (replica, letter) => Effect.map(Effect.exit(replica.propose(letter)), Exit.isSuccess)

function* expectEverywhere({ at, stopped }, letters) {
  expect(yield* stopped).toEqual({})
  const states = yield* Effect.forEach(members, (node) => at(node).read((all) => all.join("")))
  expect(states).toEqual(members.map(() => letters))
}

story("a wider value fails at all members until each has the wider Schema", function*(nodes) {
  yield* nodes.startAll(() => narrow)
  const answers = []
  for (const node of members) {
    yield* Effect.zipRight(nodes.restart(node, wide), Effect.sleep(1_000))
    answers.push(yield* isExecuted(nodes.at(node), "e"))
  }
  expect(answers).toEqual([false, false, false, true])
  yield* nodes.deploy(wide)
  yield* expectEverywhere(nodes, "abcde")
})

story("a command that has failed while a member was down fails there too", function*(nodes) {
  yield* Effect.zipRight(nodes.startAll(() => narrow), Effect.suspend(() => nodes.stop("d")))
  expect(yield* isExecuted(nodes.at("a"), "e")).toBe(false)
  yield* Effect.forEach(["a", "b"], (node) => Effect.delay(nodes.restart(node, wide), 500))
  yield* nodes.start("d", wide)
  yield* expectEverywhere(nodes, "abcd")
})

story("a narrow member stops at a wider value that it has missed, and gets it with its upgrade", function*(nodes) {
  yield* nodes.startAll(() => narrow)
  yield* Effect.all([Effect.forEach(members, nodes.stop), nodes.newNetwork])
  yield* Effect.forEach(["a", "b", "c"], (node) => nodes.start(node, wide))
  expect(yield* Effect.delay(isExecuted(nodes.at("a"), "e"), 12_000)).toBe(true)
  yield* nodes.start("d", narrow)
  expect(yield* nodes.stopped).toEqual({ d: expect.stringContaining("proposed under a wider Schema") })
  yield* nodes.restart("d", wide)
  yield* expectEverywhere(nodes, "abcde")
})

story("a narrow member also stops if the others have gone on to a Schema that it does not know", function*(nodes) {
  yield* nodes.startAll(() => narrow)
  yield* Effect.all([Effect.forEach(members, nodes.stop), nodes.newNetwork])
  yield* Effect.forEach(["a", "b", "c"], (node) => nodes.start(node, wide))
  yield* Effect.delay(nodes.at("a").propose("e"), 12_000)
  yield* Effect.forEach(["a", "b"], (node) => Effect.delay(nodes.restart(node, withLiterals("e", "f")), 500))
  yield* nodes.start("d", narrow)
  expect(Object.keys(yield* nodes.stopped)).toEqual(["d"])
})

story("the members can go back after a command that no Schema accepts", function*(nodes) {
  yield* Effect.zipRight(nodes.startAll(() => narrow), nodes.deploy(wide))
  expect(yield* isExecuted(nodes.at("a"), "z")).toBe(false)
  yield* nodes.deploy(narrow)
  yield* expectEverywhere(nodes, "abcd")
})

story("a wider Schema that has the tag of the earlier one by chance is refused", function*(nodes) {
  yield* nodes.startAll(() => narrow)
  expect((yield* Effect.flip(nodes.restart("d", withLiterals("e1862")))).message).toContain("the same short hash")
})

for (const foundation of ["Raft", "PBFT"]) {
  storyOn(foundation)("a wider value fails also before the upgraded member has met all others", function*(nodes) {
    const all = foundations[foundation].members
    yield* nodes.startAll(() => narrow)
    yield* Effect.all([Effect.forEach(all, nodes.stop), nodes.newNetwork])
    yield* Effect.forEach(all.slice(0, -1), (node) => nodes.start(node, node === "a" ? wide : narrow))
    expect([yield* isExecuted(nodes.at("a"), "e"), yield* isExecuted(nodes.at("a"), "b")]).toEqual([false, true])
  })
}

it("a sequence grows, and says what its client has asked for until no range is left", () => {
  const requests = [[false], [true], [true, "skipped"], [true, "required"], [true, "skipped", 9], [true, "skipped", 7]]
  let last = 0
  for (let i = 0; i < 1_000; i++) {
    const [isChecked, vote = "unspecified", tag] = requests[(i * i + (i >> 2)) % requests.length]
    const next = sequenceAfter(last, isChecked, vote, tag)
    expect(next > last && Number.isSafeInteger(next)).toBe(true)
    if (next < 2 ** 53 - 2 ** 47) {
      expect([isCheckedAt(next), voteAt(next), tag && schemaTagAt(next)]).toEqual([isChecked, vote, tag])
    }
    // the rule of Synod 0.3.0 and 0.4.0
    expect(isCheckedAt(next)).toBe(Math.floor(next / 2 ** 46) % 2 === 1)
    last = next
  }
  expect([isCheckedAt(last), voteAt(last)]).toEqual([true, "required"])
})

it("a session that has used up the sequences of its tag keeps that tag", () => {
  const last = sequenceAfter(0, true, "skipped", 9) + 2 ** 32 - 1
  expect([last, last + 1, sequenceAfter(last, true, "skipped", 9)].map(schemaTagAt)).toEqual([9, 10, 9])
})
