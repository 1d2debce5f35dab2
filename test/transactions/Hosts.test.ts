import { Effect } from "effect"
import { expect } from "vitest"
import { outcomeOf, range, story, together } from "../durable-actors/stage.js"
import { credit, debit, transaction, Wallet, walletWith } from "./market.js"

// The others remove the notes of a silent host, and its next heartbeat brings it back without them.
story("a host that has lost its notes is not taken for one of Synod 0.4.0", function*({ host, store }) {
  yield* host("a", [Wallet])
  const b = yield* host("b", [Wallet])
  yield* Effect.sleep(2_000)
  const { members } = yield* store.coordinate([], [])
  const removals = members.filter(([key]) => key.endsWith("/version"))
    .map(([key]) => ({ table: "members", key, value: undefined }))
  expect(removals).toHaveLength(2)
  yield* store.coordinate(removals, [])
  const calls = together(range(20), (i) => Effect.delay(outcomeOf(transaction([credit(`w${i}`, 1)])), 100 * i))
  expect(yield* b.run(calls)).not.toContain("Unsupported")
})

story("releases that disagree about `hot` do not deadlock", function*(stage) {
  const [First, Second] = ["ann", "bob"].map((hot) => walletWith({ hot: (id) => id === hot }))
  const hosts = [[yield* stage.host("a", [First]), First], [yield* stage.host("b", [Second]), Second]]
  yield* Effect.sleep(5_000)
  const pay = ([host, type]) =>
    host.run(transaction([debit("ann", 1, type), credit("bob", 1, type)], { timeout: 1_000 }))
  const answers = yield* together(range(20), (i) => pay(hosts[i % 2]))
  expect(answers.map(([left]) => left).toSorted()).toEqual(range(20).map((i) => 80 + i))
}, { seeds: 3 })

/** Keeps the versions of the hosts from the node x. */
const hidingVersions = (isHiding) => ({
  wrap: (store) => {
    const hide = (view) => ({
      ...view,
      members: view.members.filter(([key]) => !(isHiding() && key.endsWith("/version")))
    })
    return store.node === "x"
      ? { ...store, coordinate: (...given) => Effect.map(store.coordinate(...given), hide) }
      : store
  }
})

let isHidden = false

story("a node that meets a host without its notes does not advise an upgrade at once", function*({ caller, host }) {
  isHidden = true
  yield* host("a", [Wallet])
  const x = yield* caller("x", [Wallet])
  const pay = x.run(outcomeOf(transaction([credit("w", 1)])))
  expect(yield* pay).toBe("Unreachable")
  expect(yield* Effect.delay(pay, 4_000)).toBe("Unsupported")
  isHidden = false
  expect(yield* Effect.delay(pay, 2_000)).toEqual([undefined])
}, hidingVersions(() => isHidden))

story("nor does it advise one for the row that a stopped host has left", function*({ caller, host }) {
  const a = yield* host("a", [Wallet])
  yield* a.kill
  const x = yield* caller("x", [Wallet])
  expect(yield* Effect.delay(x.run(outcomeOf(transaction([credit("w", 1)]))), 4_000)).toBe("Unreachable")
}, hidingVersions(() => true))
