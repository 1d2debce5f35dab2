/** After a type of the state was widened, all PBFT members still check each batch against one Schema. */
import { Cause, Effect, Exit, Fiber, Random, Schema, Stream } from "effect"
import { ReplicatedStateMachine } from "synod"
import { expect, onTestFinished, vi } from "vitest"
import {
  isCheckedAt,
  schemaTagAt,
  sequenceAfter,
  voteAt
} from "../../../../../src/services/consensus/internal/replica/sequences.js"
import { CleanStop } from "../../../../../src/services/consensus/internal/replica/upgrade/CleanStop.js"
import { SchemaTags } from "../../../../../src/services/consensus/internal/replica/upgrade/SchemaTags.js"
import { it } from "../../../../simulated.js"
import { foundations, storyOn } from "./mixedClusters.js"

const [story, { members }] = [storyOn("PBFT"), foundations.PBFT]

const withLiterals = (...literals) =>
  ReplicatedStateMachine.machine("letters", {
    command: Schema.String,
    result: Schema.Int,
    state: Schema.Array(Schema.Literals([...members, ...literals])),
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

story("a wider value fails at all members while more than f have the earlier Schema", function*(nodes) {
  yield* nodes.startAll(() => narrow)
  const answers = []
  for (const node of members) {
    yield* Effect.andThen(nodes.restart(node, wide), Effect.sleep(1_000))
    answers.push(yield* isExecuted(nodes.at(node), "e"))
    // the last member with the earlier Schema cannot store the value
    expect(Object.keys(yield* nodes.stopped)).toEqual(node === "c" ? ["d"] : [])
  }
  expect(answers).toEqual([false, false, true, true])
  yield* nodes.deploy(wide)
  yield* expectEverywhere(nodes, "abcdee")
})

story("a command that has failed while a member was down fails there too", function*(nodes) {
  yield* Effect.andThen(nodes.startAll(() => narrow), Effect.suspend(() => nodes.stop("d")))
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

story("a member that cannot read a checkpoint says so, whether it is its own or that of the others", function*(nodes) {
  yield* Effect.all([
    nodes.startAll(() => narrow),
    nodes.deploy(wide),
    Effect.suspend(() => nodes.at("a").propose("e"))
  ])
  expect((yield* Effect.flip(nodes.restart("d", narrow))).message).toContain("the Schemas of this node lack")
  yield* Effect.all([nodes.stop("d"), nodes.wipe("d"), nodes.start("d", narrow)])
  expect(yield* nodes.stopped).toEqual({ d: expect.stringContaining("the checkpoint has a value") })
  // one member that has declared the earlier Schema restricts nobody
  expect(yield* isExecuted(nodes.at("b"), "e")).toBe(true)
})

story("the members can go back after a command that no Schema accepts", function*(nodes) {
  yield* Effect.andThen(nodes.startAll(() => narrow), nodes.deploy(wide))
  expect(yield* isExecuted(nodes.at("a"), "z")).toBe(false)
  yield* nodes.deploy(narrow)
  yield* expectEverywhere(nodes, "abcd")
})

story("a wider Schema that has the tag of the earlier one by chance is refused", function*(nodes) {
  yield* nodes.startAll(() => narrow)
  expect((yield* Effect.flip(nodes.restart("d", withLiterals("e6656")))).message).toContain("the same short hash")
})

const proposeMany = (replica, command) => Effect.replicateEffect(replica.propose(command), 100)

story("two members of each release reach their checkpoints after commands that have failed", function*(nodes) {
  yield* nodes.startAll(() => narrow)
  yield* Effect.forEach(["a", "b"], (node) => Effect.andThen(nodes.restart(node, wide), Effect.sleep(1_000)))
  const failure = yield* Effect.flip(Effect.sandbox(nodes.at("a").propose("e")))
  expect(Cause.squash(failure).message).toContain("state[4]: expected")
  expect(yield* isExecuted(nodes.at("d"), "z")).toBe(false)
  yield* proposeMany(nodes.at("c"), "a")
  yield* expectEverywhere(nodes, `abcd${"a".repeat(100)}`)
})

story("members whose errors have other words reach their checkpoints", function*(nodes) {
  const worded = (words) => ({
    ...narrow,
    apply: (all, letter) => {
      if (letter === "none") throw new Error(words)
      return narrow.apply(all, letter)
    }
  })
  yield* nodes.startAll((node) => worded(node < "c" ? "no funds" : "too few funds"))
  expect(Cause.squash(yield* Effect.flip(Effect.sandbox(nodes.at("d").propose("none")))).message).toContain("too few")
  yield* proposeMany(nodes.at("c"), "a")
})

story("a clean stop of all members leaves no command to another `apply`", function*(nodes) {
  yield* Effect.all([nodes.startAll(() => narrow), Effect.forEach(members, nodes.stop)])
  yield* Effect.forEach(members, (node) => nodes.start(node, { ...narrow, apply: (all) => [[...all, "a"], 1] }))
  yield* expectEverywhere(nodes, "abcd")
})

story("a wider result is unreadable at all members while more than f have the earlier Schema", function*(nodes) {
  const echo = (...literals) =>
    ReplicatedStateMachine.machine("echo", {
      command: Schema.String,
      result: Schema.Literals([...members, ...literals]),
      state: Schema.Int,
      initial: 0,
      apply: (count, letter) => [count + 1, letter]
    })
  yield* nodes.startAll(() => echo())
  yield* Effect.forEach(["a", "b"], (node) => Effect.andThen(nodes.restart(node, echo("e")), Effect.sleep(1_000)))
  const failure = yield* Effect.flip(Effect.sandbox(nodes.at("a").propose("e")))
  expect(Cause.squash(failure)._tag).toBe("ResultUnreadable")
  yield* Effect.andThen(proposeMany(nodes.at("c"), "a"), nodes.deploy(echo("e")))
  expect([yield* nodes.at("a").propose("e"), yield* nodes.at("d").read((count) => count)]).toEqual(["e", 106])
  yield* nodes.kill("d")
  const refusal = yield* Effect.match(nodes.start("d", echo()), { onFailure: String, onSuccess: () => undefined })
  expect(refusal ?? (yield* nodes.stopped).d).toContain("proposed under a wider Schema")
})

for (const [letter, letters] of [["e", "abcda"], ["b", "abcdba"]]) {
  story(`a blank member shows the state of the others after "${letter}" under a tag it never had`, function*(nodes) {
    yield* nodes.startAll(() => narrow)
    yield* Effect.andThen(isExecuted(nodes.at("a"), letter), nodes.at("a").propose("a"))
    for (const node of ["a", "b", "c"]) {
      yield* Effect.all([nodes.kill(node), nodes.start(node, wide), Effect.sleep(500)])
    }
    yield* Effect.all([nodes.kill("d"), nodes.wipe("d"), nodes.start("d", wide)])
    const watched = yield* Effect.forkChild(Stream.runCollect(Stream.takeUntil(
      Stream.catch(nodes.at("d").watch({ from: 5 }), () => Stream.empty),
      ({ command }) => command === "a"
    )))
    expect(yield* nodes.at("d").read((all) => all.join(""), { timeout: 20_000 })).toBe(letters)
    yield* expectEverywhere(nodes, letters)
    yield* nodes.at("d").propose("a")
    expect(Array.from(yield* Fiber.join(watched), ({ command }) => command)).not.toContain("e")
  })
}

story("a blank member with a wider Schema proposes under that of the others", function*(nodes) {
  yield* nodes.startAll(() => narrow)
  yield* Effect.all([nodes.stop("d"), nodes.wipe("d"), nodes.start("d", wide), Effect.sleep(3_000)])
  expect([yield* isExecuted(nodes.at("d"), "e"), yield* isExecuted(nodes.at("d"), "a")]).toEqual([false, true])
  yield* expectEverywhere(nodes, "abcda")
})

story("a failure outlasts a kill of the members that have only believed its tag", function*(nodes) {
  yield* nodes.startAll(() => narrow)
  for (const node of ["c", "d"]) {
    yield* Effect.all([nodes.stop(node), nodes.wipe(node), nodes.start(node, wide), Effect.sleep(3_000)])
  }
  expect(yield* isExecuted(nodes.at("a"), "e")).toBe(false)
  yield* Effect.all([Effect.forEach(members, nodes.kill), nodes.wipe("b"), nodes.newNetwork])
  yield* Effect.forEach(members, (node) => nodes.start(node, wide))
  yield* expectEverywhere(nodes, "abcd")
})

story("a failure in a deploy costs a vote, and no checkpoint", function*(nodes) {
  yield* Effect.all([nodes.startAll(() => narrow), Effect.suspend(() => nodes.restart("a", wide)), Effect.sleep(1_000)])
  const commitIndex = Effect.map(nodes.at("b").status, (status) => status.commitIndex)
  const [first, , second, , third] = yield* Effect.all([
    commitIndex,
    nodes.at("b").propose("a"),
    commitIndex,
    isExecuted(nodes.at("b"), "e"),
    commitIndex
  ])
  expect(third - second).toBeLessThan(10 * (second - first))
})

/** Lets all members write batches without a tag, as a journal of format 4 has them. Returns how to end that. */
const withoutTags = () => {
  const next = vi.spyOn(SchemaTags.prototype, "next").mockReturnValue(0)
  onTestFinished(() => next.mockRestore())
  return () => next.mockRestore()
}

story("a wider Schema does not start on commands that a cluster with Synod 0.4.0 has left", function*(nodes) {
  const tagAgain = withoutTags()
  yield* nodes.startAll(() => narrow)
  expect(yield* isExecuted(nodes.at("a"), "e")).toBe(false)
  yield* Effect.forEach(members, nodes.kill)
  for (let attempt = 0; attempt < 2; attempt++) {
    expect((yield* Effect.flip(nodes.start("a", wide))).message).toContain("First give all members this version")
    yield* nodes.stop("a")
  }
  tagAgain()
  yield* Effect.forEach(members, (node) => nodes.start(node, narrow))
  yield* Effect.andThen(Effect.sleep(3_000), nodes.deploy(wide))
  yield* nodes.at("a").propose("e")
  yield* expectEverywhere(nodes, "abcde")
})

story(
  "a wider Schema does not start after a clean stop beside Synod 0.4.0, unless an operator insists",
  function*(nodes) {
    onTestFinished(() => void vi.unstubAllEnvs())
    yield* nodes.startAll(() => narrow)
    const { write } = CleanStop.prototype
    const recording = vi.spyOn(CleanStop.prototype, "write").mockImplementation(function(journal) {
      this.record = "stopped cleanly after 0 in version 1 beside an earlier Synod"
      write.call(this, journal)
    })
    yield* nodes.stop("a")
    recording.mockRestore()
    const { message } = yield* Effect.flip(nodes.start("a", wide))
    expect(message).toContain("First give all members this version")
    vi.stubEnv("SYNOD_ACCEPT_DISK", /SYNOD_ACCEPT_DISK=(\S+)/.exec(message)[1])
    yield* nodes.restart("a", wide)
    yield* expectEverywhere(nodes, "abcd")
  }
)

story("a wider member that catches up on a failed command without a tag does not execute it", function*(nodes) {
  yield* Effect.andThen(nodes.startAll(() => narrow), Effect.suspend(() => nodes.stop("d")))
  const tagAgain = withoutTags()
  expect(yield* Effect.delay(isExecuted(nodes.at("a"), "e"), 500)).toBe(false)
  tagAgain()
  yield* nodes.start("d", wide)
  yield* expectEverywhere(nodes, "abcd")
})

story("law: through kills, lost folders and deploys, each read has exactly the executed commands", function*(nodes) {
  const pick = (all) => Effect.map(Random.nextIntBetween(0, all.length, { halfOpen: true }), (i) => all[i])
  const [releases, running] = [[narrow, wide, withLiterals("e", "f")], new Map(members.map((node) => [node, 0]))]
  const options = { timeout: 30_000 }
  let letters = "abcd"
  const upgrade = (node, by) => releases[running.set(node, Math.min(2, running.get(node) + by)).get(node)]
  function* proposeBeside(node) {
    const [at, letter] = [yield* pick(members.filter((one) => one !== node)), yield* pick([..."aef"])]
    const exit = yield* Effect.exit(nodes.at(at).propose(letter, options))
    yield* Effect.sleep(300)
    // the last member with a narrower Schema stops at a wider value
    for (const other of members.filter((one) => one !== node)) {
      const { problem } = yield* nodes.at(other).status
      if (problem?.includes("proposed under a wider Schema")) yield* nodes.restart(other, upgrade(other, 2))
    }
    const outcome = Exit.isSuccess(exit) ? "Executed" : Cause.squash(exit.cause)._tag
    expect(["Executed", "ApplyFailed", "OutcomeUnknown"]).toContain(outcome)
    const isUnknown = outcome === "OutcomeUnknown"
    const count = isUnknown ? yield* nodes.at(at).read((all) => all.length, options) : 0
    if (outcome === "Executed" || count > letters.length) letters += letter
  }
  yield* nodes.startAll(() => narrow)
  for (let step = 0; step < 8; step++) {
    const [node, end] = [yield* pick(members), yield* pick(["stop", "kill", "kill", "wipe"])]
    yield* proposeBeside(node)
    yield* end === "stop" ? nodes.stop(node) : nodes.kill(node)
    if (end === "wipe") yield* nodes.wipe(node)
    yield* proposeBeside(node)
    yield* nodes.start(node, upgrade(node, yield* pick([0, 1, 1, 2])))
    for (const at of [node, yield* pick(members)]) {
      expect(yield* nodes.at(at).read((all) => all.join(""), options)).toBe(letters)
    }
  }
  yield* proposeMany(nodes.at("a"), "a")
  yield* expectEverywhere(nodes, letters + "a".repeat(100))
}, 2)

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
    // only Synod's own machines leave the vote unspecified, so a session that votes does not end in such a range
    if (isChecked && vote === "unspecified" && i >= 50) continue
    const next = sequenceAfter(last, isChecked, vote, tag)
    expect(next > last && Number.isSafeInteger(next)).toBe(true)
    if (next < 2 ** 53 - 2 ** 47) {
      expect([isCheckedAt(next), voteAt(next), tag && schemaTagAt(next)]).toEqual([isChecked, vote, tag])
    }
    last = next
  }
  expect([isCheckedAt(last), voteAt(last)]).toEqual([true, "required"])
  // the kinds that the logs of formats 3 to 8 have
  expect([0, 4, 5, 6].map((kind) => isCheckedAt(kind * 2 ** 44))).toEqual([false, true, true, true])
})

it("a session that has used up the sequences of its tag keeps that tag", () => {
  const last = sequenceAfter(0, true, "skipped", 9) + 2 ** 32 - 1
  expect([last, last + 1, sequenceAfter(last, true, "skipped", 9)].map(schemaTagAt)).toEqual([9, 10, 9])
})
