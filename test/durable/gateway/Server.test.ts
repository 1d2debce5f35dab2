import { Clock, Context, Effect, Exit, Fiber, Scope } from "effect"
import * as Socket from "effect/socket/Socket"
import { DurableActor } from "synod"
import { makeSockets } from "synod/durable/gateway/internal/rpc/sockets"
import { makeServer } from "synod/durable/gateway/internal/server/Server"
import * as ActorGateway from "synod/gateway/ActorGateway"
import { expect } from "vitest"
import { logInto, metric, puppet, range, story, together } from "../actors/stage.js"
import { brief, Desk, desk, DeskLive, Desks, message, peerOf, rules } from "./desk.js"

const Tenant = Context.Service("Tenant")

const begin = function*(stage, options = {}, exposed = Desks, name = "a") {
  const node = yield* stage.host(name, [DeskLive])
  const [scope, log] = [yield* Effect.acquireRelease(Scope.make(), Scope.close), []]
  const server = yield* node.run(Scope.provide(makeServer([exposed], { ...rules, ...options }), scope))
  const serve = yield* Scope.provide(makeSockets(server), scope)
  const connect = (token?) =>
    Effect.gen(function*() {
      const emit = (name, fields) => wire.dispatchEvent(Object.assign(new Event(name), fields))
      const peer = peerOf((data) => emit("message", { data }))
      const close = (code) => void (peer.closed = code, emit("close", { code }))
      const wire = Object.assign(new EventTarget(), { readyState: 1, send: peer.receive, close })
      const socket = yield* Socket.fromWebSocket(Effect.succeed(wire))
      yield* serve(socket, {}).pipe(Effect.provideService(Tenant, "t"), Effect.provide(logInto(log)), Effect.forkScoped)
      yield* Effect.sleep(1)
      const first = (tag, payload) =>
        Effect.gen(function*() {
          const values = peer.request(tag, payload)
          while (values.length === 0 && peer.closed === undefined) yield* Effect.sleep(20)
          return values[0] ?? peer.closed
        })
      const call = (...args) => Effect.map(first("Call", message(...args)), brief)
      return Object.assign(peer, { call, close, first, welcome: token && brief(yield* first("Hello", { token })) })
    })
  return { connect, log, node, serve, server, stop: Scope.close(scope, Exit.void), totals: server.quotas.totals }
}

const nothing = { Calls: 0, Subscriptions: 0, Sockets: 0 }

story("a key is executed once for each user, and the handler knows who calls", function*(stage) {
  const { connect } = yield* begin(stage)
  const [ann, again, bob] = yield* Effect.forEach(["ann", "ann", "bob"], (name) => connect(name))
  const add = (peer, rest?) => peer.call("Add", { by: 1 }, { key: "k", ...rest })
  expect(yield* Effect.all([add(ann), add(again), add(bob, { user: "ann" }), add(bob), add(ann, { isTell: true })]))
    .toEqual([`"ann 1"`, `"ann 1"`, "Forbidden", `"bob 2"`, "null"])
  expect(yield* add(ann, { key: "old", age: 43_200_001 })).toBe("SessionExpired")
  expect(yield* ann.first("Call", message("Add", { by: -3 }))).toEqual({ _tag: "Declared", json: "-3" })
  expect(yield* ann.call("Total")).toBe("2")
})

story("what is not exposed looks unknown, and a wrong request is refused", function*(stage) {
  const { connect } = yield* begin(stage, {}, DurableActor.expose(Desk, { messages: [Desk.declared.messages[0]] }))
  const ann = yield* connect("ann")
  const unknown = yield* ann.first("Call", message("Nothing"))
  for (const tag of ["Hidden", "Reset", "__proto__"]) expect(yield* ann.first("Call", message(tag))).toEqual(unknown)
  const streams = [yield* ann.first("Events", desk), yield* ann.first("Watch", message("Add", { by: 1 }))]
  expect([unknown, ...streams].map(brief)).toEqual(range(3).map(() => "NotExposed"))
  const texts = [`{"by":1,"more":1}`, `{"by":1,"by":2}`, `{"by":"1"}`, "{", "null", "[".repeat(9_000)]
  for (const rest of [...texts.map((json) => ({ json })), { caller: "bob" }, { key: "" }, { age: -1 }, { id: 1 }]) {
    expect(yield* ann.call("Add", { by: 1 }, rest)).toBe("Invalid")
  }
  for (const rest of [{ json: "é".repeat(40_000) }, { id: "x".repeat(5_000) }]) {
    expect(yield* ann.call("Add", { by: 1 }, rest)).toBe("TooLarge")
  }
  expect(yield* (yield* connect()).call("Add", { by: 1 })).toBe("Unauthenticated")
  expect(yield* ann.call("Add", { by: 1 })).toBe(`"ann 1"`)
})

story("a client gets a reference to a crash, and the log has its text", function*(stage) {
  const { connect, log } = yield* begin(stage)
  const { detail } = yield* (yield* connect("ann")).first("Call", message("Crash"))
  expect(detail).toMatch(/^the handler has crashed \(reference \w+\)$/)
  expect(log.find((line) => line.includes(detail))).toMatch(/swordfish/)
}, { crashes: true })

story("only a clear yes in time allows", function*(stage) {
  const doubts = {
    throws: () => JSON.parse("{"),
    fails: () => Effect.fail("no"),
    dies: () => Effect.suspend(() => Effect.die("no")),
    truthy: () => ({ id: 1 }),
    timeless: () => ({ id: "ann", expiresAt: NaN }),
    promise: async () => true,
    hangs: () => Effect.never
  }
  const { connect, totals } = yield* begin(stage, {
    authenticate: ({ token }) => doubts[token]?.() ?? Effect.map(Tenant, (tenant) => ({ id: tenant + token })),
    authorize: ({ id, message, user }) => doubts[id]?.() ?? Effect.as(Tenant, user.id === "tann" && message.by === 1)
  })
  const ann = yield* connect("ann")
  for (const id of Object.keys(doubts)) {
    expect([(yield* connect(id)).welcome, yield* ann.call("Add", { by: 1 }, { id })])
      .toEqual(
        ["hangs", "throws", "dies"].includes(id) ? ["Unreachable", "Unreachable"] : ["Unauthenticated", "Forbidden"]
      )
  }
  expect([yield* ann.call("Add", { by: 2 }), yield* ann.call("Add", { by: 1 })]).toEqual(["Forbidden", `"tann 1"`])
  expect(totals).toEqual({ ...nothing, Sockets: 1 })
})

story("a view needs the right to watch, and its events need their own", function*(stage) {
  const { connect } = yield* begin(stage, { authorize: ({ action, user }) => user.id.includes(action) })
  const [caller, watcher, both] = yield* Effect.forEach(["call", "watch", "watch events"], (name) => connect(name))
  const watch = (peer, isIncremental) => peer.request("Watch", message("Total", {}, { isIncremental }))
  const seen = [watch(watcher, false), watch(watcher, true), watch(both, true)]
  expect(yield* caller.call("Total")).toBe("Forbidden")
  for (const by of [2, 3]) yield* Effect.delay(caller.call("Add", { by }), 500)
  yield* Effect.sleep(500)
  expect(seen.map((list) => list.map(brief))).toEqual([["0", "2", "5"], ["0", "2", "5"], ["0", `"2"`, `"3"`]])
})

story("streams and calls end with their credentials or rights, also without acknowledgements", function*(stage) {
  const expiresAt = (yield* Clock.currentTimeMillis) + 4_000
  let [isLater, checks] = [false, 0]
  const later = { revoked: undefined, replaced: { id: "other" }, demoted: { id: "demoted", isOut: true } }
  const { connect, totals } = yield* begin(stage, {
    limits: { recheckAfter: 8_000 },
    authenticate: ({ token: id }) => {
      if (id === "stays") return Effect.delay(Effect.sync(() => (checks++, { id })), 50)
      return isLater && id in later ? later[id] : { id, expiresAt: id === "expires" ? expiresAt : undefined }
    },
    authorize: ({ user }) => !user.isOut
  })
  const peers = yield* together(["expires", ...Object.keys(later), "stays"], (name) => connect(name))
  for (const peer of peers) peer.acknowledges = false
  const seen = peers.map((peer) => range(3).map(() => peer.request("Events", desk))[2])
  const ends = () => seen.map((list) => list[1]?.reason ?? "0")
  isLater = true
  yield* Effect.sleep(4_000)
  expect(ends()).toEqual(["Unauthenticated", "0", "0", "0", "0"])
  yield* Effect.sleep(4_200)
  expect(ends()).toEqual(["Unauthenticated", "Unauthenticated", "Unauthenticated", "Forbidden", "0"])
  expect(yield* together(peers, (peer) => peer.call("Total"))).toEqual(ends())
  expect([checks, totals.Subscriptions]).toEqual([2, 3])
  yield* Effect.sleep(13_000)
  expect(peers.map(({ closed }) => closed)).toEqual([1008, 1008, 1008, undefined, undefined])
})

story("a user and the gateway have limited places, and get all of them back", function*(stage) {
  const limits = Object.keys(nothing).flatMap((kind) => [[`max${kind}`, 2], [`maxTotal${kind}`, 3]])
  const { connect, totals } = yield* begin(stage, { limits: Object.fromEntries(limits) })
  const peers = yield* Effect.forEach(["ann", "ann", "ann", "bob", "bob"], (name) => connect(name))
  const limited = (value) => [value, value, "Limit", value, "Limit"]
  expect(peers.map(({ welcome }) => welcome)).toEqual(limited("Welcome"))
  const each = (f) => together([0, 1, 1, 3, 3], (i, n) => Effect.delay(f(peers[i]), n))
  expect(yield* each((peer) => peer.call("Wait"))).toEqual(limited("null"))
  const firsts = yield* each((peer) => peer.first("Events", desk))
  expect(firsts.map(brief)).toEqual(limited(""))
  expect([firsts[2].isFull, firsts[4].isFull]).toEqual([undefined, true])
  peers[0].send({ _tag: "Interrupt", requestId: 2 })
  peers[0].request("Call", message("Wait"))
  yield* Effect.sleep(10)
  expect(totals).toEqual({ Calls: 1, Subscriptions: 2, Sockets: 3 })
  for (const peer of peers) peer.close(1006)
  yield* Effect.sleep(10)
  expect(totals).toEqual(nothing)
})

story("a user who asks too fast learns how long to wait", function*(stage) {
  const { connect } = yield* begin(stage, { limits: { maxRequestsPerSecond: 1 } })
  const [ann, bob] = [yield* connect("ann"), yield* connect("bob")]
  const answers = yield* Effect.replicateEffect(ann.first("Call", message("Total")), 3)
  expect([...answers.map(brief), yield* bob.call("Total")]).toEqual(["0", "0", "Limit", "0"])
  expect(yield* Effect.delay(ann.call("Total"), answers[2].retryAfter)).toBe("0")
})

story("strangers give way, and silent sockets and those of a stopped gateway close", function*(stage) {
  const { connect, stop, totals } = yield* begin(stage, { limits: { maxUnauthenticated: 2 } })
  const peers = [yield* connect(), yield* connect(), yield* connect(), yield* Effect.delay(connect("ann"), 1_000)]
  const codes = (wait) => Effect.map(Effect.sleep(wait), () => peers.map(({ closed }) => closed))
  expect(yield* codes(0)).toEqual([1013, undefined, 1013, undefined])
  expect(yield* codes(12_000)).toEqual([1013, 1008, 1013, undefined])
  const bob = yield* connect("bob")
  yield* bob.first("Events", desk)
  expect((yield* codes(141_000))[3]).toBe(1008)
  yield* Effect.andThen(stop, Effect.sleep(10))
  expect([bob.closed, totals]).toEqual([1001, nothing])
})

story("a frame that breaks the protocol closes only its socket", function*(stage) {
  const { connect } = yield* begin(stage)
  const bob = yield* connect("bob")
  const twice = JSON.stringify({ _tag: "Request", id: 7, tag: "Events", payload: desk })
  for (const [frame, code] of [["[]", 1007], [`{"_tag":"Ack"}`, 1007], [" ".repeat(300_000), 1009], [twice, 1008]]) {
    const ann = yield* connect("ann")
    range(2).forEach(() => ann.write(frame))
    yield* Effect.sleep(10)
    expect(ann.closed).toBe(code)
  }
  expect((yield* Effect.replicateEffect((yield* connect()).first("Hello", {}), 9)).at(-1)).toBe(1008)
  expect(yield* bob.call("Total")).toBe("0")
})

story("a gateway does not start without rules, or with a wrong option", function*(stage) {
  const { node } = yield* begin(stage)
  const problem = (options, exposed = [Desks]) =>
    node.run(Effect.scoped(
      Effect.catchDefect(ActorGateway.make(exposed, { ...rules, ...options }), (e) => Effect.succeed(e.message))
    ))
  expect(yield* problem({ authorize: undefined })).toMatch(/needs the function authorize/)
  expect(yield* problem({ origin: [] })).toMatch(/no option origin/)
  expect(yield* problem({ origins: ["*"] })).toMatch(/an origin looks like/)
  expect(yield* problem({ limits: { maxCalls: NaN } })).toMatch(/maxCalls .* at least 1/)
  expect(yield* problem({}, [Desks, Desks])).toMatch(/twice/)
  expect(yield* problem({}, [Desk])).toMatch(/DurableActor.expose/)
  expect(yield* problem({}, [DurableActor.expose(puppet("Other"), { events: true })])).toMatch(/Other/)
})

story("the read of a view ends with its timeout", function*(stage) {
  const ann = yield* (yield* begin(stage)).connect("ann")
  ann.request("Call", message("Wait"))
  expect(yield* Effect.delay(ann.call("Total", {}, { timeout: 200 }), 200)).toBe("Unreachable")
})

story("the log names a limit with its user, and the failure of a rule, but not each time", function*(stage) {
  const authorize = ({ action }) => action === "events" || Effect.fail("no database")
  const { connect, log } = yield* begin(stage, { authorize, limits: { maxSubscriptions: 1 } })
  const ann = yield* connect("ann")
  for (const _ of range(3)) yield* Effect.zip(ann.first("Events", desk), ann.call("Total"))
  expect(log).toEqual(
    [/authorize.*"ann".*no database/, /"ann".*maxSubscriptions/].map((one) => expect.stringMatching(one))
  )
})

story("the metrics count what is open, and what was refused", function*(stage) {
  const options = { authorize: ({ id }) => id === "x", limits: { maxSubscriptions: 3 } }
  const { connect, stop } = yield* begin(stage, options, Desks, "measured")
  const names = "calls subscriptions sockets requests_total limited_total denied_total dropped_sockets_total".split(" ")
  const figures = Effect.delay(Effect.forEach(names, (name) => metric("measured", name, "gateway")), 1_100)
  const before = yield* figures
  const changes = Effect.map(figures, (all) => all.map((figure, i) => figure - before[i]))
  const [ann, bob] = [yield* connect("ann"), yield* connect("bob")]
  for (const _ of range(7)) yield* ann.first("Events", desk)
  for (const _ of range(5)) yield* ann.call("Total", {}, { id: "y" })
  for (const _ of range(2)) ann.request("Call", message("Wait"))
  bob.write("[]")
  expect(yield* changes).toEqual([2, 3, 1, 16, 4, 5, 1])
  yield* stop
  expect(yield* changes).toEqual([0, 0, 0, 16, 4, 5, 1])
})

story("a write that never returns ends with its link", function*(stage) {
  const { serve, server } = yield* begin(stage)
  let writes = 0
  const write = () =>
    Effect.acquireUseRelease(Effect.sync(() => writes++), () => Effect.never, () => Effect.sync(() => writes--))
  const wire = Object.assign(new EventTarget(), { readyState: 1, close: () => {} })
  const socket = yield* Socket.fromWebSocket(Effect.succeed(wire))
  const fiber = yield* Effect.forkChild(serve({ ...socket, writer: Effect.succeed({ write }) }, {}))
  yield* Effect.sleep(10)
  wire.dispatchEvent(Object.assign(new Event("message"), { data: `{"_tag":"Ping"}` }))
  yield* Effect.sleep(10)
  expect([writes, server.holdings.bytes > 0]).toEqual([1, true])
  yield* Effect.andThen(Effect.timeout(Fiber.join(fiber), 15_000), Effect.sleep(10))
  expect([writes, server.holdings.bytes, server.connections.size]).toEqual([0, 0, 0])
})

story("large open requests have limited memory, and keep no small ones out", function*(stage) {
  const { connect } = yield* begin(stage, { limits: { maxTransitBytes: 100_000 } })
  const [ann, bob, cy] = yield* Effect.forEach(["ann", "bob", "cy"], (name) => connect(name))
  const large = { json: "{}".padEnd(20_000) }
  const watch = (peer) => Effect.map(peer.first("Watch", message("Total", {}, large)), brief)
  expect([yield* watch(ann), yield* watch(ann)]).toEqual(["0", "Limit"])
  bob.request("Call", message("Wait", {}, large))
  expect([yield* Effect.delay(watch(cy), 10), yield* Effect.delay(ann.call("Total"), 200)]).toEqual(["Limit", "0"])
  ann.send({ _tag: "Interrupt", requestId: 1 })
  expect([yield* watch(cy), yield* watch(ann)]).toEqual(["0", "0"])
})

story("a large token counts while its socket keeps it", function*(stage) {
  const { connect, server } = yield* begin(stage, { authenticate: () => ({ id: "ann" }) })
  const ann = yield* connect("x".repeat(100_000))
  expect(server.holdings.bytes).toBeGreaterThan(80_000)
  yield* ann.first("Hello", { token: "short" })
  expect(server.holdings.bytes).toBe(0)
})
