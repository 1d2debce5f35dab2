import { Effect, Layer, Stream } from "effect"
import { descriptionLines, overviewLines } from "synod/cli/internal/actors/views"
import { problemsOf } from "synod/cluster/contract/actors/problems"
import { ActorArchive, ActorNode, ActorStore, DurableActors } from "synod/durable"
import { describe, expect } from "vitest"
import { call, message, puppet, range, story, work } from "../stage.js"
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

  story("lists each job and each due reminder of a restored store once, in pages of any size", function*({ cluster }) {
    const Timer = puppet("Timer", {
      set: (self) => {
        range(2).forEach(() => self.run(work("hang")))
        self.remind("soon", { after: "1 minute" }, message("pass"))
        self.remind("late", { after: "1 day" }, message("pass"))
      }
    })
    const ids = range(7).map(String)
    const a = yield* cluster.start("a", ActorNode.layer([Timer], { partitions: 3 }))
    for (const id of ids) yield* a.run(call(Timer, id, "set"))
    const archive = yield* a.run(Stream.runCollect(ActorArchive.backupStream()))
    yield* a.stop
    const restored = Layer.tap(
      ActorStore.layerMemoryWith({ partitions: 3 }),
      (context) => Effect.provide(ActorArchive.importStream(Stream.fromIterable(archive)), context)
    )
    const b = yield* cluster.start("b", Layer.provideMerge(DurableActors.layer([Timer]), restored))
    yield* Effect.sleep("2 minutes")
    const list = (limit, cursor) =>
      Effect.flatMap(operatorAt(b).due({ limit, cursor }), (page) =>
        page.cursor === null
          ? Effect.succeed(page.items)
          : Effect.map(list(limit, page.cursor), (rest) => [...page.items, ...rest]))
    const all = yield* list(100, undefined)
    expect(all.map(({ id, kind }) => `${id} ${kind}`).toSorted())
      .toEqual(ids.flatMap((id) => [`${id} job`, `${id} job`, `${id} reminder`]))
    for (const limit of [1, 4]) expect(yield* list(limit, undefined)).toEqual(all)
    expect((yield* Effect.flip(list(1, "other"))).message).toContain("cursor")
    // an operator also looks before accepting the loss of a database that has gone back
    yield* b.run(Stream.runDrain(ActorArchive.backupStream({ seal: true })))
    yield* Effect.sleep("10 seconds")
    expect(yield* list(100, undefined)).toEqual(all)
    yield* b.run(ActorArchive.unseal)
    for (const { key } of all) expect(yield* operatorAt(b).discard({ key })).toBe(true)
    expect(yield* list(100, undefined)).toEqual([])
  })

  story("finds the reminders and results that wait for a retry among the due ones", function*({ host }) {
    const Timer = puppet(
      "Timer",
      {
        set: (self) => (self.remind("r", { after: 1 }, message("fail")), self.run(work("job"))),
        job: () => message("fail"),
        fail: () => Effect.die("down")
      },
      { order: "relaxed" }
    )
    const a = yield* host("a", [Timer])
    yield* Effect.andThen(a.run(call(Timer, "x", "set")), Effect.sleep(5_000))
    const { cursor } = yield* operatorAt(a).due({})
    expect((yield* operatorAt(a).due({ cursor })).items).toHaveLength(2)
  }, { crashes: true })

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
    const missing = Effect.map(
      a.run(ActorStore.members),
      (members) => problemsOf({ overview, members: { members } }).map(({ text }) => text)
    )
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
