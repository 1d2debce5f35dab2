/** The laws of the store of presence, and of an entry whose token is renewed. */
import { Clock, Effect, Fiber } from "effect"
import { presenceStoreOf } from "synod/durable/gateway/internal/client/presence"
import { expect } from "vitest"
import { story } from "../actors/stage.js"
import { Add } from "./pages.js"
import { brief, lobby, Rooms, visitor } from "./rooms.js"

/** A store ends its subscription in a microtask, which virtual time does not wait for. */
const settle = Effect.andThen(Effect.promise(() => Promise.resolve()), Effect.sleep(500))

/** Bob looks on at another gateway, and Ann has a store. */
const begin = function*(stage) {
  const { g1, page, visit } = yield* lobby(stage)
  const bob = yield* visit("bob", "g2")
  const client = yield* page({ url: "g1" })
  const [scope, runFork] = [yield* Effect.scope, Effect.runForkWith(yield* Effect.context())]
  const start = (task) => {
    const fiber = Fiber.runIn(runFork(task), scope)
    return () => void runFork(Fiber.interrupt(fiber))
  }
  const store = presenceStoreOf(client.attendance(Rooms, "x"), { start, keep: () => {} })
  return { bob, store, streams: () => g1.totals.Subscriptions }
}

story("a client is listed from its first set, and a later one does not reopen its store", function*(stage) {
  const { bob, store, streams } = yield* begin(stage)
  yield* settle
  expect(streams()).toBe(0)
  store.set({ at: "bench" })
  yield* settle
  expect(bob.sees()).toEqual(["ann bench"])

  store.subscribe(() => {})()
  yield* settle
  store.set({ at: "desk" })
  yield* settle
  expect([bob.sees(), streams()]).toEqual([[], 0])
})

story("a store opens again with its last value", function*(stage) {
  const { bob, store } = yield* begin(stage)
  const leave = store.subscribe(() => {})
  store.set({ at: "bench" })
  yield* settle
  leave()
  yield* settle
  store.subscribe(() => {})
  yield* settle
  expect(bob.lists).toEqual([["ann bench"], [], ["ann bench"]])
})

story("an entry has the latest value that is held, and ends with the last one", function*(stage) {
  const { bob, store, streams } = yield* begin(stage)
  store.subscribe(() => {})
  const releases = [store.hold({ at: "bench" }), store.hold({ at: "desk" })]
  yield* settle
  for (const release of releases.toReversed()) {
    release()
    yield* settle
  }
  expect(bob.lists).toEqual([["ann desk"], ["ann bench"], []])
  expect([brief(store.getSnapshot().entries), streams()]).toEqual([[], 1])
})

/** Ann's tokens last 6 seconds. `tokens.delay` is the time to fetch one. */
const renewing = function*(stage, { isAnnounced = true, transport = "socket" }) {
  const clock = yield* Clock.Clock
  const now = () => clock.currentTimeMillisUnsafe()
  const authenticate = ({ token }) => {
    const [id, end] = token.split(" ")
    if (end === undefined) return { id }
    return isAnnounced ? { id, expiresAt: Number(end) } : now() < Number(end) ? { id } : undefined
  }
  const { net, page, visit } = yield* lobby(stage, { authenticate, limits: { recheckAfter: 2_000 }, transport })
  const tokens = { count: 0, delay: 300 }
  const token = () => Effect.map(Effect.sleep(tokens.delay), () => (tokens.count++, `ann ${now() + 6_000}`))
  const client = yield* page({ token })
  // the client stays with HTTP for its other streams
  if (transport !== "socket") yield* Effect.ignore(client.ask(Rooms, "x", new Add({ by: 1 })))
  net.transport = "socket"
  const bob = yield* visit("bob", "g2")
  return { ann: yield* visitor(client, "bench"), bob, tokens }
}

for (
  const [name, options] of [
    ["on a socket", {}],
    ["beside HTTP", { transport: "upgrade refused" }],
    ["without expiresAt", { isAnnounced: false }]
  ]
) {
  story(`a user who renews a token does not leave, ${name}`, function*(stage) {
    const { ann, bob, tokens } = yield* renewing(stage, options)
    yield* Effect.sleep(90_000)
    expect(tokens.count).toBeGreaterThan(10)
    expect(bob.lists.map(String).filter((list, i, all) => list !== all[i - 1])).toEqual(["ann bench"])
    yield* ann.leave
    yield* Effect.sleep(5_500)
    expect(bob.sees()).toEqual([])
  })
}

story("a user whose token is revoked leaves a second after the check", function*(stage) {
  let isRevoked = false
  const authenticate = ({ token }) => isRevoked && token === "ann" ? undefined : { id: token }
  const { visit } = yield* lobby(stage, { authenticate, limits: { recheckAfter: 500 } })
  const bob = yield* visit("bob", "g2")
  const ann = yield* visit("ann", "g1", "bench")
  yield* visitor(ann.client, "desk")
  yield* Effect.sleep(1_000)
  expect(bob.sees()).toEqual(["ann bench", "ann desk"])
  isRevoked = true
  yield* Effect.sleep(1_800)
  expect(bob.sees()).toEqual([])
})

story("a user who gets no new token sees nothing more, and leaves after 5 seconds", function*(stage) {
  const { ann, bob, tokens } = yield* renewing(stage, {})
  yield* Effect.sleep(1_000)
  tokens.delay = 60_000
  yield* Effect.sleep(6_000)
  bob.set("desk")
  yield* Effect.sleep(3_000)
  expect([ann.sees(), bob.sees()]).toEqual([["ann bench"], ["ann bench", "bob desk"]])
  yield* Effect.sleep(2_000)
  expect(bob.sees()).toEqual(["bob desk"])
})
