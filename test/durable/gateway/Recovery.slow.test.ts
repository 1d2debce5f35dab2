import { Effect, Schema, Stream } from "effect"
import { Actor, DurableActor } from "synod"
import { Cell } from "synod/durable/gateway/internal/client/Cell"
import { makeServer } from "synod/durable/gateway/internal/server/Server"
import { expect, it } from "vitest"
import { outcomeOf, range, story, together } from "../actors/stage.js"
import { Add, begin, collect, congested, Note, rules, Sum, Tills, Twice } from "./pages.js"

const one = new Add({ by: 1 })

class Put extends Actor.Request("Put", { payload: { text: Schema.String }, success: Schema.Unknown }) {}
class Large extends Actor.Request("Large", { payload: { n: Schema.Int }, success: Schema.String }) {}

const box = (events = Schema.Int) => {
  const live = DurableActor.make("Box", { messages: [Put, Large], state: Schema.String, events, initial: () => "a" })
    .on((self) => ({
      Put: (_, { text }) => {
        if (text.startsWith("{")) self.publish(JSON.parse(text))
        return Actor.reply(text === "NaN" ? NaN : 0, text)
      },
      Large: (text) => Actor.reply(text.repeat(200_000), text)
    }))
  return { live, exposed: DurableActor.expose(live, { messages: [Put], views: [Large], events: true }) }
}

for (const name of ["authenticate", "authorize"]) {
  story(`a stream waits while ${name} cannot decide`, function*(stage) {
    let isDown = false
    const rule = (given) => isDown ? Effect.try(() => JSON.parse("{")) : rules[name](given)
    const { direct, page } = yield* begin(stage, { [name]: rule, limits: { recheckAfter: 1_000 } })
    const events = yield* collect((yield* page()).events(Tills, "x"))
    isDown = true
    yield* Effect.andThen(Effect.delay(direct(one), 3_000), Effect.sleep(1_000))
    expect(events).toEqual([])
    isDown = false
    yield* Effect.sleep(8_000)
    expect(events).toEqual([{ number: 1, event: 1 }])
  })
}

story("a client renews a token for which authenticate throws", function*(stage) {
  const { page } = yield* begin(stage, { authenticate: ({ token }) => ({ id: JSON.parse(token) }) })
  expect(yield* (yield* page({ token: ({ refresh }) => refresh ? `"ann"` : "old" })).ask(Tills, "x", one)).toBe(1)
})

story("the trouble of one stream restarts no other, and takes few sockets", function*(stage) {
  const { direct, net, page } = yield* begin(stage, { authorize: ({ id }) => id !== "slow" || Effect.never })
  const client = yield* page()
  const lists = yield* together(range(9), () => Effect.gen(() => collect(client.watch(Tills, "x", new Sum()))))
  yield* collect(client.events(Tills, "slow"))
  for (const _ of range(5)) yield* Effect.delay(Effect.gen(() => collect(client.events(Tills, "y"))), 7_000)
  yield* Effect.andThen(direct(one), Effect.sleep(500))
  expect([lists[8], net.wires[0].isCut, client.statusCell.getSnapshot()]).toEqual([[0, 1], false, "Connected"])
  expect(net.wires.filter(({ isCut }) => !isCut).length).toBeLessThan(4)
})

story("a store shows a refusal or a lasting limit, and recovers", function*(stage) {
  let isAllowed = false
  const authorize = ({ id }) => id === "y" || isAllowed
  const client = yield* (yield* begin(stage, { authorize, limits: { maxSubscriptions: 1 } })).page()
  yield* Effect.forkChild(Effect.timeoutOption(Stream.runDrain(client.events(Tills, "y")), 10_000))
  yield* Effect.sleep(200)
  const seen = yield* collect(client.snapshots(Tills, "x", new Twice()))
  yield* Effect.sleep(20_000)
  isAllowed = true
  yield* Effect.sleep(30_000)
  expect([...new Set(seen.map(({ error, view }) => error?.reason ?? view))]).toEqual(["Limit", "Forbidden", 0])
})

it("a late listener of a store hears its present value", async () => {
  const [cell, heard] = [new Cell(0, () => () => {}), []]
  cell.subscribe(() => {})
  cell.set(1)
  await Promise.resolve(cell.subscribe((value) => heard.push(value)))
  expect(heard).toEqual([1])
})

story("a large answer arrives over a slow link", function*(stage) {
  const { exposed, live } = box()
  const { net, page } = yield* begin(stage, { exposed, live })
  net.bytesPerMilli = 8
  expect(yield* (yield* page()).ask(exposed, "x", new Large({ n: 0 }))).toHaveLength(200_000)
  expect(net.wires).toHaveLength(1)
})

story("an answer without a JSON form is not asked for again", function*(stage) {
  const { exposed, live } = box()
  const client = yield* (yield* begin(stage, { exposed, live })).page()
  expect(yield* outcomeOf(client.ask(exposed, "x", new Put({ text: "NaN" })))).toBe("Stopped")
}, { allowsDefect: (defect) => /JSON has no number NaN|Expected JSON value/.test(String(defect)) })

for (const field of ["_tag", "kind"]) {
  story(`a page skips an event for its ${field}, and for no other literal`, function*(stage) {
    const release = (kinds, ...units) =>
      box(
        Schema.Union(
          kinds.map((kind) => Schema.Struct({ [field]: Schema.Literal(kind), unit: Schema.Literals(units) }))
        )
      )
    const { exposed } = release(["A", "B"], "EUR")
    const client = yield* (yield* begin(stage, release(["A", "B", "C"], "EUR", "USD"))).page()
    for (const [kind, unit] of [["C", "EUR"], ["A", "EUR"], ["A", "USD"]]) {
      yield* client.tell(exposed, "x", new Put({ text: JSON.stringify({ [field]: kind, unit }) }))
    }
    expect(yield* collect(client.events(exposed, "x", { after: 0, skipUnknown: true }))).toMatchObject([
      { number: 2 },
      { reason: "Event" }
    ])
  })
}

story("a client refuses an option that it does not know", function*(stage) {
  const { page } = yield* begin(stage)
  const [client, wrong] = [yield* page(), { wrong: 1 }]
  const events = Stream.runDrain(client.events(Tills, "x", wrong))
  for (const use of [page(wrong), client.ask(Tills, "x", one, wrong), events]) {
    expect(yield* Effect.catchDefect(use, ({ message }) => Effect.succeed(message))).toMatch(/no option wrong/)
  }
})

story("calls that have met a limit take turns", function*(stage) {
  const { net, page } = yield* begin(stage, { limits: { maxCalls: 1 } })
  const client = yield* page()
  yield* Effect.forkChild(client.tell(Tills, "x", new Note({ text: "4000" })))
  yield* Effect.sleep(200)
  let refusals = 0
  net.onFrame = (frame) => frame.includes("Limit") && refusals++
  yield* together(range(200), () => outcomeOf(client.ask(Tills, "x", one, { timeout: 1_200 })))
  expect(refusals).toBeLessThan(500)
})

story("few views wait for a socket without room, and the others are read later", function*(stage) {
  const { exposed, live } = box()
  const server = yield* (yield* stage.host("a", [live])).run(makeServer([exposed], rules))
  const [{ drain, frames, requests }, session] = [yield* congested(server), yield* server.authenticate("ann", {})]
  const message = (tag, fields) => ({ type: "Box", id: "x", tag, json: JSON.stringify(fields) })
  for (const n of range(12)) requests.start(session, { id: n, tag: "Watch", payload: message("Large", { n }) })
  yield* Effect.delay(server.call(session, message("Put", { text: "b" })), 2_000)
  drain()
  yield* Effect.sleep(2_000)
  expect(frames.map(({ values }) => values[0].json[1]).join("")).toBe("aaaaabbbbbbb")
})

story(
  "an old page skips an event that its gateway does not know, and a new page reads it at another",
  function*(stage) {
    const [old, next] = ["AB", "ABC"].map((tags) =>
      box(Schema.Union(tags.split("").map((tag) => Schema.TaggedStruct(tag, {}))))
    )
    const { direct, page } = yield* begin(stage, { ...next, older: { g1: old } })
    for (const _tag of "ACCB") yield* direct(new Put({ text: JSON.stringify({ _tag }) }))
    const lists = [
      yield* collect((yield* page({ url: "g1" })).events(old.exposed, "x", { after: 0, skipUnknown: true })),
      yield* collect((yield* page()).events(next.exposed, "x", { after: 0 }))
    ]
    yield* Effect.sleep(2_000)
    expect(lists.map((list) => list.map(({ number }) => number))).toEqual([[1, 4], [1, 2, 3, 4]])
  }
)

story("a new page turns to a gateway that exposes what it needs", function*(stage) {
  const { exposed, live } = box()
  const older = { g1: { exposed: DurableActor.expose(live, { views: [Large] }) } }
  const { page } = yield* begin(stage, { exposed, live, older })
  const put = (client) => outcomeOf(client.ask(exposed, "x", new Put({ text: "b" })))
  expect([yield* put(yield* page()), yield* put(yield* page({ url: "g1" }))]).toEqual([0, "NotExposed"])
  expect(yield* collect((yield* page()).events(exposed, "x"))).toEqual([])
})

story("a store without a view says why it reaches no gateway", function*(stage) {
  const { net, page } = yield* begin(stage)
  net.isDown = true
  const seen = yield* collect((yield* page()).snapshots(Tills, "x", new Sum()))
  yield* Effect.sleep(3_000)
  net.isDown = false
  yield* Effect.sleep(4_000)
  expect([seen[0], seen.at(-1)]).toMatchObject([{ error: { reason: "Unreachable" } }, { view: 0 }])
})
