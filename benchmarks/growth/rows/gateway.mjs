import { Array as Arrays, Effect, Layer, Stream } from "effect"
import assert from "node:assert/strict"
import { once } from "node:events"
import { createServer } from "node:http"
import { ActorGateway, ActorNode, DurableActor } from "synod"
import * as ActorClient from "synod/gateway/ActorClient"
import { Account, Add, Balance, Publish } from "../account.mjs"
import { Endpoint, onDisk, requestJson } from "../places.mjs"
import { constant, each, keysOf, linear, timed, timedEach, until } from "../row.mjs"

const Accounts = DurableActor.expose(Account, {
  messages: [Add, Publish],
  views: [Balance],
  events: true
})

/** One user stands for many, so it gets their limits. */
const limits = { maxRequestsPerSecond: 1_000_000, maxCalls: 4_096, maxSubscriptions: 50_000, maxSockets: 20_000 }

const serve = Effect.gen(function*() {
  const rules = { authenticate: () => ({ id: "ann" }), authorize: () => ({ eventsAfter: 0 }), limits }
  const listener = yield* ActorGateway.makeListener([Accounts], rules)
  const server = createServer(listener).on("upgrade", listener.upgrade).listen(0, "127.0.0.1")
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
  yield* Effect.promise(() => once(server, "listening"))
  return `http://127.0.0.1:${server.address().port}`
})

const gateway = Layer.provide(Layer.effect(Endpoint, serve), ActorNode.layer([Account]))
const socket = onDisk(gateway, "ActorClient")
const connect = Effect.flatMap(Endpoint, (url) => ActorClient.make({ url, timeout: "1 minute" }))

/** Reads the streams in the background, and returns a function that counts their elements so far. */
const follow = (streams) =>
  Effect.gen(function*() {
    let count = 0
    yield* each(streams, (stream) => Effect.forkScoped(Stream.runForEach(stream, () => Effect.sync(() => count++))), 1)
    return () => count
  })

export const rows = [
  linear("asks", socket, 100, function*(size) {
    const client = yield* connect
    assert.deepEqual(new Set(yield* timedEach(keysOf(size), (id) => client.ask(Accounts, id, new Add()))), new Set([1]))
  }),
  linear("asks", onDisk(gateway, "HTTP"), 50, function*(size) {
    const answers = yield* timedEach(
      keysOf(size),
      (id) => requestJson(`/Account/${id}/Add`, { method: "POST", body: "{}" }),
      16
    )
    assert.ok(answers.every((answer) => answer === 1))
  }),
  linear("events for one subscriber", socket, 400, function*(size) {
    const client = yield* connect
    const received = yield* follow([client.events(Accounts, "one", { after: 0 })])
    const publish = (keys) => client.tell(Accounts, "one", new Publish({ keys }))
    yield* timed(
      size,
      Effect.andThen(each(Arrays.chunksOf(keysOf(size), 20), publish, 1), until(() => received() === size))
    )
  }),
  linear("sockets that each get 20 events", socket, 15, function*(size) {
    yield* timed(
      size,
      Effect.gen(function*() {
        const clients = yield* Effect.replicateEffect(connect, size)
        const received = yield* follow(clients.map((client) => client.events(Accounts, "one", { after: 0 })))
        yield* each(keysOf(20), (key) => clients[0].tell(Accounts, "one", new Publish({ keys: [key] })), 1)
        yield* until(() => received() === 20 * size)
      })
    )
  }),
  constant("asks beside watched views", socket, 50, function*(size) {
    const client = yield* connect
    const received = yield* follow(keysOf(size, "idle").map((id) => client.watch(Accounts, id, new Balance())))
    yield* until(() => received() === size)
    assert.equal((yield* timedEach(keysOf(100), () => client.ask(Accounts, "one", new Add()), 1)).at(-1), 100)
  })
]
