/** A member behind a slow link catches up only if it gets few copies of each large message. */
import { Effect, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"
import { expect } from "vitest"
import { foundations, storyOn } from "../upgrade/mixedClusters.js"

const texts = ReplicatedStateMachine.machine("texts", {
  command: Schema.String,
  result: Schema.Void,
  state: Schema.Array(Schema.String),
  initial: [],
  apply: (all, text) => [text.startsWith("-") ? all : [...all, text], undefined]
})

/** The bytes in a message. A batch also has its commands as values, which are not sent. */
const bytesIn = (value) => {
  if (value instanceof Uint8Array) return value.length
  if (typeof value !== "object" || value === null) return 0
  return value.bytes?.length ?? Object.values(value).reduce((sum, part) => sum + bytesIn(part), 0)
}

const cases = Object.entries({
  Raft: { "the log": 1_500_000, "a snapshot": 900_000 },
  "Multi-Paxos": { "the log": 1_500_000, "a snapshot": 900_000 },
  PBFT: { "a checkpoint in pages": 1_500_000, "a checkpoint": 500_000 }
}).flatMap(([foundation, sizes]) => Object.entries(sizes).map((one) => [foundation, ...one]))

for (const [foundation, what, bytes] of cases) {
  storyOn(foundation)(`a member gets ${what} over links that carry 50 kB a second`, function*(nodes) {
    yield* nodes.startAll(() => texts)
    const [{ leader }, clock, freeAt] = [yield* nodes.at("a").status, yield* Effect.clock, {}]
    const slow = foundations[foundation].members.findLast((node) => node !== leader)
    nodes.link.delay = (from, to) => from === slow || to === slow ? Infinity : 0
    for (let i = 0; i < 40; i++) yield* nodes.at(leader).propose(i < 6 ? String(i).repeat(bytes / 6) : "small")
    // after a long log and a clean stop, the others no longer have the first entries
    for (let i = 0; i < (what === "a snapshot" ? 50 : 0); i++) yield* nodes.at(leader).propose("-".repeat(50_000))
    yield* Effect.repeatN(nodes.at(leader).propose("-"), what === "a snapshot" ? 79 : 0)
    for (const node of what === "a snapshot" ? foundations[foundation].members.filter((one) => one !== slow) : []) {
      yield* Effect.zipRight(nodes.restart(node, texts), Effect.sleep(2_000))
    }
    nodes.link.delay = (from, to, message) => {
      if (to !== slow) return 0
      const now = clock.unsafeCurrentTimeMillis()
      return Math.ceil((freeAt[from] = Math.max(freeAt[from] ?? 0, now) + bytesIn(message) / 50) - now)
    }
    const countAt = (node) => nodes.at(node).read((all) => all.length, { timeout: 100_000 })
    expect(yield* countAt(slow)).toBe(yield* countAt(leader))
  })
}
