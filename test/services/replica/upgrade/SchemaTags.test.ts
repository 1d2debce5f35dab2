/** After a type of the state was widened, all PBFT members still check each batch against one Schema. */
import { Effect, Exit, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"
import { expect } from "vitest"
import { isCheckedAt, schemaTagAt, sequenceAfter, voteAt } from "../../../../src/services/internal/replica/sequences.js"
import { it } from "../../../simulated.js"
import { foundations, storyOn } from "./mixedClusters.js"

const [story, { members }] = [storyOn("PBFT"), foundations.PBFT]

const [narrow, wide] = [[], ["e"]].map((literals) =>
  ReplicatedStateMachine.machine("letters", {
    command: Schema.String,
    result: Schema.Int,
    state: Schema.Array(Schema.Literal(...members, ...literals)),
    initial: [],
    apply: (all, letter) => [[...all, letter], 1]
  })
)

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
