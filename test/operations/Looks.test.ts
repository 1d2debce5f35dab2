import { Effect } from "effect"
import { descriptionLines, missingMembers, overviewLines } from "synod/cli/internal/actors/views"
import { ActorNode, ActorStore } from "synod/durable"
import { describe, expect } from "vitest"
import { call, message, puppet, range, story, work } from "../durable-actors/stage.js"
import { operatorAt } from "./operator.js"

const x = { type: "Shop", id: "x" }
const Shop = puppet("Shop", {
  slow: () => Effect.sleep(1_000),
  flood: (self) => range(30).forEach(() => self.send(Shop, "x", message("slow"))),
  run: (self) => self.run(work("hang")),
  remind: (self) => range(300).forEach((i) => self.remind(`r${i}`, { after: `${400 - i} days` }, message("pass")))
})

describe("an operator", () => {
  let isSilent = false
  const wrap = (store) => ({
    ...store,
    ...Object.fromEntries(["get", "scan", "commit", "coordinate"].map((name) => [
      name,
      (...all) => Effect.suspend(() => isSilent ? Effect.never : store[name](...all))
    ]))
  })

  story("sees what the owner knows while the store is silent, and no guess", function*({ host }) {
    isSilent = false
    const a = yield* host("a", [Shop])
    yield* a.run(call(Shop, "x", "run"))
    yield* Effect.delay(operatorAt(a).pause(x), 100)
    isSilent = true
    const actor = yield* Effect.delay(operatorAt(a).describe(x), 60_000)
    expect(actor).toMatchObject({ owner: "a", isStored: null, isPaused: true, reminders: { isComplete: false } })
    expect(descriptionLines(actor).join("\n")).toMatch(/State +unknown.*missing: the store has not.*job\/.*Work.*Ask/s)
    const overview = yield* operatorAt(a).overview()
    expect(overview.isPaused).toBe(null)
    expect(overviewLines(overview, []).join("\n")).toMatch(/^ +a .* no store /m)
    isSilent = false
  }, { wrap })

  story("sees the earliest reminders, whatever their names", function*({ host }) {
    const a = yield* host("a", [Shop])
    yield* a.run(call(Shop, "x", "remind"))
    expect((yield* operatorAt(a).describe(x)).reminders).toMatchObject({
      items: range(50).map((i) => ({ name: `r${299 - i}` })),
      isComplete: false
    })
  })

  story("sees an actor whose steps end, but whose mailbox is long", function*({ host }) {
    const a = yield* host("a", [Shop])
    yield* a.run(call(Shop, "y", "flood"))
    const stuck = Effect.map(operatorAt(a).report(), ({ stuck }) => stuck)
    expect(yield* Effect.delay(stuck, 4_500)).toMatchObject([{ ...x, reason: expect.stringMatching(/25 seconds/) }])
    expect(yield* Effect.delay(stuck, 20_000)).toEqual([])
  })

  story("sees a voter that has stopped, and that a lone survivor does not serve", function*({ cluster }) {
    const peers = ["a", "b", "c"]
    const [a, b, c] = yield* Effect.forEach(
      peers,
      (name) => cluster.start(name, ActorNode.layer([Shop], { partitions: 1, peers }))
    )
    yield* a.run(call(Shop, "x", "pass"))
    const overview = yield* operatorAt(a).overview()
    const missing = Effect.map(a.run(ActorStore.members), (members) => missingMembers({ members }, overview))
    expect(yield* missing).toEqual([])
    yield* c.stop
    expect(yield* Effect.delay(missing, 5_000)).toEqual([expect.stringMatching(/voter c .* 2 of 3 are, .* needs 2/)])
    yield* b.kill
    expect(overviewLines(yield* operatorAt(a).overview(), []).join()).not.toMatch(/serving/)
  })

  story("learns the fields of each message", function*({ host }) {
    const { types: [{ fields }] } = yield* operatorAt(yield* host("a", [Shop])).overview()
    expect(fields.filter(({ message }) => message !== "Tell")).toEqual(
      ["script", "text"].map((name) => ({ message: "Ask", name, expected: "string", isOptional: false }))
    )
  })
})
