/** The same stories on each way from a page to its gateways. */
import { Effect, Exit, Fiber, Latch, Schema, Scope, Semaphore, Stream } from "effect"
import { Actor, DurableActor } from "synod"
import { makeClient } from "synod/durable/gateway/internal/client/client"
import { describe, expect } from "vitest"
import { outcomeOf, range, story, together } from "../actors/stage.js"
import { begin, collect, transports } from "./pages.js"

const { Int, String: Text } = Schema
class Edit extends Actor.Request("Edit", {
  payload: { n: Int, millis: Int, text: Text },
  success: Int,
  failure: Text
}) {}
class Edits extends Actor.Request("Edits", { success: Schema.Array(Int) }) {}
class Scan extends Actor.Request("Scan", { success: Text }) {}

const live = DurableActor.make("Pad", {
  messages: [Edit, Edits, Scan],
  state: Schema.Array(Int),
  events: Text,
  initial: () => []
}).on((self) => ({
  Edit: (all, { millis, n, text }) => {
    if (n < 0) return Effect.fail("negative")
    self.publish(text)
    const reply = Actor.reply(n, [...all, n])
    return millis === 0 ? reply : Effect.as(Effect.sleep(millis), reply)
  },
  Edits: (all) => Actor.reply(all, all),
  Scan: (all) => Actor.reply("a".repeat(60_000), all)
}))
const Pads = DurableActor.expose(live, { messages: [Edit], views: [Edits, Scan], events: true })

const editOf = (n, text = "", millis = 0) => new Edit({ n, millis, text })
const edit = (client, n, { id = "x", millis, text, ...options } = {}) =>
  outcomeOf(client.ask(Pads, id, editOf(n, text, millis), options))
const edits = (client) => client.ask(Pads, "x", new Edits())
const inTurn = (count, millis, f) => together(range(count), (i) => Effect.delay(Effect.suspend(() => f(i)), i * millis))
const watchers = (client, count, millis = 0) =>
  inTurn(count, millis, () => Effect.gen(() => collect(client.watch(Pads, "x", new Edits()))))
const lastOf = (lists) => [...new Set(lists.map((list) => String(list.at(-1))))]
const openOf = (net) => net.wires.filter(({ isCut }) => !isCut)

const start = function*(stage, transport, options = {}) {
  const site = yield* begin(stage, { exposed: Pads, live, transport, ...options })
  const places = (kind) => site.g1.totals[kind] + site.g2.totals[kind]
  return { ...site, places, client: yield* site.page() }
}

/** Makes a call that times out while a proxy has it. Returns its key, and an effect that delivers it and gives the reply. */
const heldBack = function*(net, client, n) {
  let arrive
  net.onFrame = (frame, wire) => {
    if (!frame.includes("held back")) return
    wire.isHalfOpen = true
    wire.cut()
    arrive ??= Effect.suspend(() => {
      let reply = ""
      wire.onSend = (text) => reply += text
      // its gateway may have to find the new owner
      wire.deliver(frame.replace(/(timeout":"?)\d+/, (_, name) => `${name}2500`))
      return Effect.map(Effect.sleep(3_000), () => reply)
    })
  }
  const { key } = yield* Effect.flip(client.ask(Pads, "x", editOf(n, "held back"), { timeout: 40 }))
  net.onFrame = () => {}
  return { arrive, key }
}

describe.each(transports)("%s", (transport) => {
  /** A client takes some seconds to find that it must poll. */
  const settle = Effect.sleep(transport === "buffering proxy" ? 10_000 : 3_000)

  story("calls keep their order through an outage, limits and a change of the gateway", function*(stage) {
    const { client, net } = yield* start(stage, transport, { limits: { maxCalls: 1, maxRequestsPerSecond: 2 } })
    let frames = 0
    net.isDown = true
    net.onFrame = (frame, wire) => {
      if (!/Answer|^\d+$/.test(frame) || ++frames % 4 > 0) return
      net.isDown = wire.url
      wire.cut()
    }
    yield* Effect.forkChild(Effect.delay(Effect.sync(() => net.isDown = false), 2_000))
    expect(yield* inTurn(12, 250, (n) => edit(client, n))).toEqual(range(12))
    expect([yield* edits(client), frames > 13]).toEqual([range(12), true])
  })

  story("calls that come faster than one in each round trip are all answered", function*(stage) {
    const { client } = yield* start(stage, transport, {
      authenticate: ({ token }) => Effect.as(Effect.sleep(500), { id: token })
    })
    yield* edits(client)
    expect(yield* inTurn(40, 100, (n) => edit(client, n, { timeout: 4_000 }))).toEqual(range(40))
    expect(yield* edits(client)).toEqual(range(40))
  })

  story("a view whose answer is lost does not see the message after it", function*(stage) {
    const { client, net } = yield* start(stage, transport)
    yield* edit(client, 71)
    net.onFrame = (frame, wire) => {
      if (!frame.includes("[71]")) return
      net.onFrame = () => {}
      wire.isMute = true
    }
    expect(yield* inTurn(2, 1, (n) => n === 0 ? edits(client) : edit(client, 2))).toEqual([[71], 2])
  })

  story("a reader that began offline gets the events of the calls after it", function*(stage) {
    const { client, net } = yield* start(stage, transport)
    net.isDown = true
    const events = yield* collect(client.events(Pads, "x"))
    yield* Effect.forkChild(Effect.delay(Effect.sync(() => net.isDown = false), 6_000))
    yield* Effect.andThen(inTurn(3, 1, (n) => edit(client, n)), settle)
    expect(events.map(({ number }) => number)).toEqual([1, 2, 3])
  })

  story("messages and views in turn keep up with their page, and each view shows its own moment", function*(stage) {
    const { client, net } = yield* start(stage, transport, {
      authenticate: ({ token }) => Effect.as(Effect.sleep(500), { id: token })
    })
    yield* edits(client)
    yield* Effect.forkChild(Effect.delay(Effect.sync(() => net.wires.forEach(({ cut }) => cut())), 1_200))
    const view = Effect.map(edits(client), ({ length }) => length - 1)
    const results = yield* inTurn(40, 50, (n) => n % 2 ? outcomeOf(view) : edit(client, n / 2, { timeout: 5_000 }))
    expect(results.filter((one, n) => one !== n >> 1 && !(n % 2 && one === "Unreachable"))).toEqual([])
  })

  story("a queue that fits into its timeout is worked off whole", function*(stage) {
    const { client } = yield* start(stage, transport)
    expect(yield* inTurn(25, 1, (n) => edit(client, n, { millis: 1_000 }))).toEqual(range(25))
  })

  story("a slow actor delays its own calls, and no others", function*(stage) {
    const { client } = yield* start(stage, transport, { limits: { maxCalls: 2 } })
    yield* edits(client)
    const slow = yield* Effect.forkChild(inTurn(4, 1, (n) => edit(client, n, { millis: n === 0 ? 5_000 : 0 })))
    expect(yield* Effect.delay(edit(client, 7, { id: "y", timeout: 500 }), 100)).toBe(7)
    expect([yield* edits(client), yield* Fiber.join(slow)]).toEqual([range(4), range(4)])
  })

  story("a call that was given up never runs after a later one, and its key stays unused", function*(stage) {
    const { client, host, net } = yield* start(stage, transport)
    yield* edit(client, 0)
    // without a later call it does run
    yield* (yield* heldBack(net, client, 1)).arrive
    expect(yield* edits(client)).toEqual([0, 1])
    const second = yield* heldBack(net, client, 2)
    expect(yield* edit(client, -1)).toBe("negative")
    expect(yield* second.arrive).toMatch(/Unreachable/)
    const third = yield* heldBack(net, client, 3)
    yield* edit(client, 4)
    yield* Effect.all([stage.host("b", [live]), host.stop, edits(client)])
    expect(yield* third.arrive).toMatch(/Unreachable/)
    expect(yield* edits(client)).toEqual([0, 1, 4])
    yield* edit(client, 3, { text: "held back", key: third.key })
    expect(yield* edits(client)).toEqual([0, 1, 4, 3])
  })

  story("a fence is set only after a doubt, holds no other client back, and expires", function*(stage) {
    const host = (name, types) => stage.host(name, types, { keyLifetime: 8_000 })
    const { client, net, page } = yield* start({ ...stage, host }, transport)
    const fences = Effect.map(stage.keys("counters"), (keys) => keys.filter((key) => key.startsWith("~fence")).length)
    expect([yield* edit(client, 0), yield* fences]).toEqual([0, 0])
    yield* heldBack(net, client, 1)
    expect([yield* edit(client, 2), yield* edit(yield* page(), 3), yield* fences]).toEqual([2, 3, 1])
    expect([yield* Effect.delay(edit(client, 4), 12_000), yield* fences]).toEqual([4, 0])
  })

  story("close ends all that waits", function*(stage) {
    const { net, page, places } = yield* start(stage, transport)
    for (const isMute of [false, true]) {
      net.onFrame = (_, wire) => wire.isMute = isMute
      const scope = yield* Scope.make()
      const client = yield* Scope.provide(page(), scope)
      const streams = [client.events(Pads, "y"), client.watch(Pads, "y", new Edits())]
      const tasks = [
        ...streams.map((one) => outcomeOf(Stream.runDrain(one))),
        ...range(66).map((n) => edit(client, n, { millis: 20_000 }))
      ]
      const waiting = yield* Effect.forkChild(inTurn(tasks.length, 1, (i) => tasks[i]))
      yield* Effect.delay(Effect.timeout(Scope.close(scope, Exit.void), 10), 3_000)
      const outcomes = yield* Effect.timeout(Fiber.join(waiting), 10)
      expect([0, 1, 2, 67].map((i) => outcomes[i]))
        .toEqual(["Unreachable", "Unreachable", isMute ? "Unreachable" : "Stopped", "Unreachable"])
      yield* Effect.sleep(100)
      expect([openOf(net).length, ...["Calls", "Subscriptions", "Sockets"].map(places)]).toEqual([0, 0, 0, 0])
    }
  })

  story("a slow link carries a call, an answer and a view, each at the first attempt", function*(stage) {
    const { client, net } = yield* start(stage, transport)
    net.bytesPerMilli = 3
    // each takes 20 of its 30 seconds
    expect(yield* edit(client, 1, { text: "a".repeat(60_000) })).toBe(1)
    expect(yield* client.ask(Pads, "x", new Scan())).toHaveLength(60_000)
    net.bytesPerMilli = 2
    const views = yield* collect(client.watch(Pads, "x", new Scan()))
    yield* Effect.delay(settle, 31_000)
    expect(views.map(({ length }) => length)).toEqual([60_000])
  })

  story("the places of a dead connection return", function*(stage) {
    const { direct, net, page } = yield* start(stage, transport, { limits: { maxSubscriptions: 4 } })
    const lists = yield* Effect.tap(watchers(yield* page({ url: "g1" }), 3), settle)
    for (const wire of openOf(net)) Object.assign(wire, { isHalfOpen: true }).cut()
    yield* Effect.andThen(direct(editOf(1)), Effect.sleep(20_000))
    expect(lastOf(lists)).toEqual(["1"])
  })

  story("views that begin one by one share few connections, and stay within the user's rate", function*(stage) {
    const { client, g1, g2, net } = yield* start(stage, transport)
    let most = 0
    yield* Effect.andThen(watchers(client, 1), settle)
    net.onFrame = () => most = Math.max(most, openOf(net).length)
    const lists = yield* watchers(client, 50, 20)
    yield* Effect.andThen(edit(client, 1), Effect.sleep(5_000))
    expect([lastOf(lists), g1.server.counts.limited + g2.server.counts.limited]).toEqual([["1"], 0])
    expect(most).toBeLessThanOrEqual(3)
  })

  story("a reader that stands still gets a bounded amount, delays nothing, and misses nothing", function*(stage) {
    const { client, direct, net, places } = yield* start(stage, transport)
    const resumed = Latch.makeUnsafe()
    let length = 0
    net.onFrame = (frame) => length += frame.length
    yield* Effect.scoped(Effect.gen(function*() {
      const events = yield* collect(Stream.tap(client.events(Pads, "x", { after: 0 }), () => resumed.await))
      const lists = yield* Effect.tap(watchers(client, 1), settle)
      yield* inTurn(10, 1_000, (n) => direct(editOf(n, "a".repeat(250_000))))
      yield* Effect.andThen(edit(client, 10), Effect.sleep(5_000))
      expect(lastOf(lists)).toEqual([range(11).join()])
      expect(length).toBeLessThan(transport === "socket" ? 1_000_000 : 2_100_000)
      yield* Effect.andThen(resumed.open, Effect.sleep(5_000))
      expect(events.map(({ number }) => number - 1)).toEqual(range(11))
    }))
    yield* Effect.sleep(100)
    expect(places("Subscriptions")).toBe(0)
  })

  story("a refused token is renewed, or else reported", function*(stage) {
    const { page } = yield* start(stage, transport)
    expect(yield* edit(yield* page({ token: ({ refresh }) => refresh ? "ann" : null }), 1)).toBe(1)
    expect(yield* edit(yield* page({ token: null }), 2)).toBe("Unauthenticated")
  })
})

story("a call waits for a new reader of events, however long the upgrade has taken", function*(stage) {
  const authorize = ({ action }) => action === "call" || Effect.as(Effect.sleep(700), true)
  const { client } = yield* start(stage, "upgrade unanswered", { authorize })
  const events = yield* collect(client.events(Pads, "x"))
  yield* Effect.andThen(edit(client, 1), Effect.sleep(2_000))
  expect(events).toHaveLength(1)
})

story("a client returns to a socket that opens more slowly than HTTP", function*(stage) {
  const { client, net } = yield* start(stage, "upgrade unanswered")
  yield* edit(client, 1)
  Object.assign(net, { transport: "socket", upgradeMillis: 600 })
  yield* Effect.delay(edit(client, 2), 61_000)
  expect(openOf(net).map(({ isHttp }) => isHttp)).toEqual([false])
})

story("new views do not restart a large one that is arriving", function*(stage) {
  const { client, net } = yield* start(stage, "HTTP")
  net.bytesPerMilli = 6
  const views = yield* collect(client.watch(Pads, "x", new Scan()))
  yield* watchers(client, 4, 4_000)
  expect(views).toHaveLength(1)
})

describe("what stands between a page and its gateway", () => {
  const through = (http) => makeClient({ url: "g1", token: "ann" }, { http })

  for (const [what, fault] of Object.entries({ cuts: (wire) => wire.cut(), mutes: (wire) => wire.isMute = true })) {
    story(`a client leaves a proxy's sockets if that ${what} each after the greeting`, function*(stage) {
      const { client, net } = yield* start(stage, "upgrade refused")
      net.transport = "socket"
      net.onFrame = (frame, wire) => wire.isHttp || /Hello|Welcome/.test(frame) || fault(wire)
      expect(yield* edit(client, 1)).toBe(1)
    })
  }

  story("a view stays current behind a proxy that passes only full blocks on", function*(stage) {
    const { world } = yield* start(stage, "HTTP")
    const client = yield* through((url, request, onText) => {
      let held = ""
      const response = world.http(url, request, (text, head) => {
        for (held += text; held.length >= 4_096; held = held.slice(4_096)) onText(held.slice(0, 4_096), head)
      })
      return Effect.map(response, (head) => (onText(held, head), head))
    })
    const scans = yield* collect(client.watch(Pads, "x", new Scan()))
    yield* Effect.sleep(15_000)
    expect(scans.map(({ length }) => length)).toEqual([60_000])
  })

  story("calls pass a balancer that sends every second request to a dead gateway", function*(stage) {
    const { world } = yield* start(stage, "HTTP")
    let count = 0
    const client = yield* through((...given) => count++ % 2 ? Effect.succeed({ status: 502 }) : world.http(...given))
    expect(yield* Effect.forEach(range(6), (n) => edit(client, n))).toEqual(range(6))
  })

  story(
    "a large call outlives a dead connection, and one that a proxy finds too large fails at once",
    function*(stage) {
      const [{ world }, faults] = [yield* start(stage, "HTTP"), [Effect.succeed({ status: 413 }), Effect.never]]
      const client = yield* through((...given) => given[1].body && faults.shift() || world.http(...given))
      expect(yield* Effect.forEach([1, 2], (n) => edit(client, n, { text: "a".repeat(40_000) }))).toEqual([
        "TooLarge",
        2
      ])
    }
  )

  story("a slow link skips the outdated views that wait in its buffers", function*(stage) {
    const { client, direct, net } = yield* start(stage, "HTTP")
    const [views] = yield* watchers(client, 1)
    net.bytesPerMilli = 0.2
    yield* inTurn(60, 50, (n) => direct(editOf(n)))
    yield* Effect.sleep(20_000)
    expect(views.at(-1)).toEqual(range(60))
  })

  story("streams pass a proxy that takes only small bodies, and a store says when it takes none", function*(stage) {
    const [{ direct, net, world }, proxy] = [yield* start(stage, "HTTP"), { maxLength: 300, status: 413 }]
    const client = yield* through((...given) =>
      given[1].body?.length > proxy.maxLength ? Effect.succeed(proxy) : world.http(...given)
    )
    const [lists, shown] = [yield* watchers(client, 8), yield* collect(client.snapshots(Pads, "x", new Edits()))]
    yield* Effect.andThen(direct(editOf(1)), Effect.sleep(3_000))
    expect(lastOf(lists)).toEqual(["1"])
    Object.assign(proxy, { maxLength: 0, status: 502 })
    net.wires.forEach(({ cut }) => cut())
    yield* Effect.sleep(3_000)
    expect(shown.at(-1).error.detail).toMatch(/502/)
  })

  story("a call that still runs is not called refused if its browser's own repetition is denied", function*(stage) {
    let count = 0
    const { world } = yield* start(stage, "HTTP", { authorize: () => count++ === 0 })
    const client = yield* through((url, request, onText) =>
      Effect.andThen(Effect.timeoutOption(world.http(url, request, () => {}), 1_500), world.http(url, request, onText))
    )
    expect(yield* edit(client, 1, { millis: 3_000 })).toBe("Stopped")
  })

  story("the streams of many tabs leave a connection of their browser to the calls", function*(stage) {
    const [{ world }, pool] = [yield* start(stage, "HTTP"), yield* Semaphore.make(3)]
    const tabs = yield* Effect.forEach(range(4), () => through((...given) => pool.withPermits(1)(world.http(...given))))
    const lists = (yield* inTurn(4, 5_000, (i) => watchers(tabs[i], 1))).flat()
    expect(yield* edit(tabs[0], 1)).toBe(1)
    yield* Effect.sleep(20_000)
    expect(lastOf(lists)).toEqual(["1"])
  })

  story("a stream that later requests have overtaken leaves a connection to the calls too", function*(stage) {
    const [{ world }, pool] = [yield* start(stage, "HTTP"), yield* Semaphore.make(1)]
    const client = yield* through((...given) =>
      Effect.delay(pool.withPermits(1)(world.http(...given)), given[0].endsWith("poll=false") ? 2_500 : 0)
    )
    const lists = yield* watchers(client, 1)
    yield* Effect.sleep(10_000)
    expect(yield* edit(client, 1)).toBe(1)
    yield* Effect.sleep(10_000)
    expect(lastOf(lists)).toEqual(["1"])
  })

  for (const [what, verdict] of Object.entries({ denied: false, "not decided": Effect.never })) {
    story(`a call that has run is not called refused if its browser's own repetition is ${what}`, function*(stage) {
      let count = 0
      const { world } = yield* start(stage, "HTTP", {
        authorize: () => count++ === 0 || verdict,
        limits: { accessTimeout: 10 }
      })
      const client = yield* through((url, request, onText) =>
        Effect.andThen(world.http(url, request, () => {}), world.http(url, request, onText))
      )
      expect((yield* Effect.flip(client.ask(Pads, "x", editOf(1))))._tag).toBe("OutcomeUnknown")
      if (verdict === false) expect(yield* edit(client, 2)).toBe("Forbidden")
    })
  }
})

story("a view in a list that a browser has repeated does not show the messages after it", function*(stage) {
  const { client } = yield* start(stage, "HTTP")
  yield* edit(client, 0, { key: "has run" })
  // to the gateway, a list with a key that has been executed looks like a copy
  const calls = range(12).map((n) =>
    n === 3 ? outcomeOf(edits(client)) : n === 4 ? edit(client, 0, { key: "has run" }) : edit(client, n, { millis: 20 })
  )
  expect((yield* inTurn(12, 1, (n) => calls[n])).slice(2, 6)).toEqual([2, "Unreachable", 0, 5])
})
