import { Effect } from "effect"
import { DurableActors } from "synod"
import { ActorStoreError } from "synod/durable/actors/internal/stores/types"
import { nodeOf } from "synod/protocols/durable-actors/Types"
import { describe, expect } from "vitest"
import { call, message, notes, puppet, range, story, together } from "./stage.js"

const Account = puppet("Account", { remind: (self) => void self.remind("r", { after: 2_000 }, message("note rung")) })
const ids = range(24).map(String)
const depositAll = (node, words) => node.run(together(ids, (id) => call(Account, id, words)))
const allNotes = (node) => node.run(together(ids, (id) => notes(Account, id)))
const routes = (store) => Effect.map(store.coordinate([], []), ({ partitions }) => partitions)
const owners = (store) =>
  Effect.map(routes(store), (all) => [...new Set(all.map(({ owner }) => nodeOf(owner)))].toSorted().join(""))

/**
 * Runs a story on the hosts a and b. The store refuses one method to the nodes in `sick`, before or after executing it.
 * `concerns` limits that to the calls with a certain key or range.
 */
const withHosts = (name, method, body, { concerns = undefined, isExecuted = false } = {}) => {
  const sick = new Set()
  const denied = Effect.fail(new ActorStoreError({ detail: "permission denied" }))
  const wrap = (store) => ({
    ...store,
    [method]: (...given) =>
      Effect.suspend(() =>
        !sick.has(store.node) || (concerns !== undefined && !given[0].some(concerns))
          ? store[method](...given)
          : isExecuted
          ? Effect.andThen(store[method](...given), denied)
          : denied
      )
  })
  story(name, function*(stage) {
    sick.clear()
    const start = (node) => Effect.tap(stage.host(node, [Account]), Effect.sleep(1_000))
    const [a, b] = yield* Effect.forEach(["a", "b"], start)
    yield* body({ ...stage, a, b, sick })
  }, { partitions: 8, wrap })
}

describe("a host whose heartbeats arrive", () => {
  const faults = { "commits fail": ["commit"], "commits lose their answers": ["commit", true], "reads fail": ["get"] }
  for (const [fault, [method, isExecuted]] of Object.entries(faults)) {
    withHosts(`makes way if its ${fault}, and returns`, method, function*({ a, b, sick, store }) {
      sick.add("b")
      yield* depositAll(a, "note first")
      expect(yield* Effect.delay(owners(store), 1_000)).toBe("a")
      const problems = [expect.stringMatching(/has withdrawn.*kept failing.*permission denied/)]
      expect(yield* b.run(DurableActors.health)).toEqual({ isReady: false, isLive: true, problems })
      sick.clear()
      expect(yield* Effect.delay(owners(store), 12_000)).toBe("ab")
      yield* depositAll(b, "note second")
      expect(yield* allNotes(a)).toEqual(ids.map(() => ["first", "second"]))
    }, { isExecuted })
  }

  withHosts("makes way if it cannot load its partitions", "scan", function*({ a, b, sick }) {
    yield* b.stop
    yield* b.restart()
    // a start reads the Schemas with a scan, so the fault begins after that
    yield* b.run(DurableActors.ready)
    sick.add("b")
    yield* Effect.delay(depositAll(a, "note once"), 2_000)
    expect(yield* allNotes(a)).toEqual(ids.map(() => ["once"]))
  })

  withHosts("makes way if it can read no actor, although empty reads succeed", "get", function*({ a, sick, store }) {
    sick.add("b")
    yield* depositAll(a, "note once")
    expect(yield* Effect.delay(owners(store), 1_000)).toBe("a")
  }, { concerns: ({ key, table }) => table === "actors" && key !== "~probe" })

  withHosts("makes way if only its empty scans succeed", "scan", function*({ a, sick, store }) {
    yield* depositAll(a, "remind")
    sick.add("b")
    expect(yield* Effect.delay(owners(store), 12_000)).toBe("a")
  }, { concerns: ({ after, before }) => after !== before })

  const ofReminders = { concerns: ({ table }) => table === "reminders" }

  withHosts("makes way if it cannot scan the reminders, so that they fire", "scan", function*({ a, sick, store }) {
    yield* depositAll(a, "remind")
    sick.add("b")
    expect(yield* Effect.delay(owners(store), 12_000)).toBe("a")
    expect(yield* allNotes(a)).toEqual(ids.map(() => ["rung"]))
  }, ofReminders)

  /** Only one host has a reminder, so the other one has no reason to read. */
  const staysWhileOneReminderFails = function*({ a, logged, sick }) {
    yield* a.run(call(Account, "ann", "remind"))
    sick.add("a").add("b")
    yield* Effect.sleep(15_000)
    expect(yield* a.run(notes(Account, "ann"))).toEqual([])
    expect(logged(/has withdrawn/)).toEqual([])
    sick.clear()
    expect(yield* Effect.delay(a.run(notes(Account, "ann")), 1_000)).toEqual(["rung"])
  }

  withHosts("keeps its actors if no host can scan the reminders", "scan", staysWhileOneReminderFails, ofReminders)

  withHosts("keeps its actors if a scan meets a damaged row", "scan", staysWhileOneReminderFails, {
    concerns: ({ after, before, table }) => table === "reminders" && after !== before
  })

  withHosts("keeps its actors if the row of one actor is damaged", "get", function*({ a, logged, sick }) {
    sick.add("a").add("b")
    yield* Effect.flip(a.run(call(Account, "ann", "note never", { timeout: 15_000 })))
    expect(logged(/has withdrawn/)).toEqual([])
  }, { concerns: ({ key }) => key.endsWith("ann") })

  withHosts("tries less and less often while it stays sick", "commit", function*({ a, logged, sick }) {
    sick.add("b")
    for (const round of range(15)) yield* Effect.andThen(depositAll(a, `note ${round}`), Effect.sleep(6_000))
    expect(logged(/has withdrawn/)).toHaveLength(4)
    expect(yield* allNotes(a)).toEqual(ids.map(() => range(15).map(String)))
  })

  withHosts("keeps its actors if the commits of all hosts fail", "commit", function*({ a, sick, store }) {
    const before = yield* routes(store)
    sick.add("a").add("b")
    yield* together([depositAll(a, "note once"), Effect.delay(Effect.sync(() => sick.clear()), 12_000)], (one) => one)
    expect(yield* routes(store)).toEqual(before)
  })

  withHosts("takes over at once if the last healthy host dies", "commit", function*({ a, b, sick }) {
    sick.add("b")
    yield* depositAll(a, "note first")
    sick.clear()
    yield* a.kill
    yield* b.run(together(ids, (id) => call(Account, id, "note second", { timeout: 5_000 })))
    expect(yield* allNotes(b)).toEqual(ids.map(() => ["first", "second"]))
  })
})
