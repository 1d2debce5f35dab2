/** Clients and real gateways on virtual time, with connections that a test can break. */
import { Effect, Exit, Queue, Schema, Scope, Stream } from "effect"
import * as Socket from "effect/socket/Socket"
import { Actor, DurableActor } from "synod"
import { makeClient } from "synod/durable/gateway/internal/client/client"
import { Link } from "synod/durable/gateway/internal/links/Link"
import { makeRoutes } from "synod/durable/gateway/internal/routes/routes"
import { Requests } from "synod/durable/gateway/internal/rpc/Requests"
import { makeSockets } from "synod/durable/gateway/internal/rpc/sockets"
import { makeServer } from "synod/durable/gateway/internal/server/Server"
import { httpOver, serveHttp } from "synod/durable/gateway/internal/simulated"

export class Negative extends Schema.TaggedError()("Negative", { total: Schema.Int }) {}
export class Add
  extends Actor.Request("Add", { payload: { by: Schema.Int }, success: Schema.Int, failure: Negative })
{}
export class Note extends Actor.Message("Note", { text: Schema.String }) {}
export class Sum extends Actor.Request("Sum", { success: Schema.Int }) {}
export class Twice extends Actor.Request("Twice", { success: Schema.Int }) {}

const Till = DurableActor.make("Till", {
  messages: [Add, Note, Sum, Twice],
  state: Schema.Int,
  events: Schema.Int,
  keptEvents: 100,
  initial: () => 0
})

export const TillLive = Till.on((self) => ({
  Add: (total, { by }) => {
    if (total + by < 0) return Effect.fail(new Negative({ total }))
    self.publish(by)
    return Actor.reply(total + by, total + by)
  },
  Note: (total, { text }) => text === "crash" ? Effect.die("crash") : Effect.as(Effect.sleep(Number(text)), total + 1),
  Sum: (total) => Actor.reply(total, total),
  Twice: (total) => Actor.reply(2 * total, total)
}))

export const Tills = DurableActor.expose(Till, {
  messages: [Add, Note],
  events: true,
  views: [Sum, Twice],
  apply: { Sum: (total, by) => total + by }
})

export const rules = { authenticate: ({ token }) => token && { id: token }, authorize: () => ({ eventsAfter: 0 }) }

export const transports = ["socket", "HTTP", "upgrade refused", "upgrade unanswered", "buffering proxy"]

/** Starts the host "a", and the gateways "g1" and "g2" on nodes of their own. Pages reach them by one of the `transports`. */
export const begin = function*(
  stage,
  { exposed = Tills, live = TillLive, older = {}, transport = "socket", ...options } = {}
) {
  const [host, scope, gateways] = [yield* stage.host("a", [live]), yield* Effect.scope, {}]
  const fork = (effect) => Effect.forkIn(Effect.interruptible(effect), scope)
  for (const name of ["g1", "g2"]) {
    const release = { exposed, live, ...older[name] }
    const node = yield* stage.caller(name, [release.live])
    const own = yield* Effect.acquireRelease(Scope.make(), Scope.close)
    const server = yield* node.run(Scope.provide(makeServer([release.exposed], { ...rules, ...options }), own))
    const serve = yield* Scope.provide(makeSockets(server), own)
    const routes = makeRoutes([release.exposed], server)
    gateways[name] = { node, routes, serve, server, totals: server.quotas.totals, stop: Scope.close(own, Exit.void) }
  }
  /** `onFrame` sees each frame before it arrives, and may cut or mute its wire. `isDown` may name one gateway. */
  const net = { transport, wires: [], isDown: false, bytesPerMilli: Infinity, onFrame: (_frame, _wire) => {} }
  const dial = (isHttp) => (url) =>
    Effect.gen(function*() {
      const [{ routes, serve, server }, request] = [gateways[url], {}]
      // the page has the first end and the first queue
      const queues = [yield* Queue.unbounded(), yield* Queue.unbounded()]
      const emit = (to, name, fields) => ends[to].dispatchEvent(Object.assign(new Event(name), fields))
      const after = (millis, to, run) => Queue.offerUnsafe(queues[to], { millis, run })
      const cut = () => {
        wire.isMute = wire.isCut = true
        for (const to of wire.isHalfOpen ? [0] : [0, 1]) after(1, to, () => emit(to, "close", { code: 1006 }))
      }
      /** The gateway does not learn the end of a wire that `isHalfOpen`, and `deliver` can still give it a frame. */
      const wire = { url, cut, isHttp, isCut: false, isMute: false, deliver: (data) => emit(1, "message", { data }) }
      /** A server of Node.js sees the bytes of a frame as they arrive. */
      const onBytes = (bytes) =>
        wire.isMute || server.connections.forEach((one) => one.request === request && one.onBytes(bytes))
      const ends = [1, 0].map((to) => {
        const send = (data) => {
          wire.onSend?.(data)
          const { bytesPerMilli } = net
          const millis = Math.ceil(data.length / bytesPerMilli)
          for (let passed = 500; passed <= millis; passed += 500) {
            after(500, to, () => to === 1 && onBytes(passed * bytesPerMilli))
          }
          after(millis % 500 || 1, to, () => {
            if (to === 1 && millis >= 500) onBytes(0)
            if (!wire.isMute) net.onFrame(data, wire)
            if (!wire.isMute) emit(to, "message", { data })
          })
        }
        return Object.assign(new EventTarget(), { readyState: 1, send, close: cut })
      })
      net.wires.push(wire)
      if (!isHttp && net.transport !== "socket") {
        ends[0].readyState = 0
        if (net.transport !== "upgrade unanswered") cut()
      } else {
        const socket = yield* Socket.fromWebSocket(Effect.succeed(ends[1]))
        yield* fork(isHttp ? serveHttp(routes, socket, net.transport === "buffering proxy") : serve(socket, request))
      }
      if (net.isDown === true || net.isDown === url) cut()
      for (const queue of queues) {
        const deliver = Effect.flatMap(
          Queue.take(queue),
          ({ millis, run }) => Effect.delay(Effect.sync(run), wire.isCut ? 1 : millis)
        )
        yield* fork(Effect.delay(Effect.forever(deliver), isHttp ? 5 : net.upgradeMillis ?? 5))
      }
      return yield* Socket.fromWebSocket(Effect.acquireRelease(Effect.succeed(ends[0]), () => Effect.sync(cut)))
    })
  const world = {
    ...transport !== "HTTP" && { socket: dial(false) },
    ...transport !== "socket" && { http: httpOver(dial(true)) }
  }
  /** Cuts the wire that carries the next frame with this text. */
  const lose = (text, then = () => {}) => {
    net.onFrame = (frame, wire) => {
      if (!frame.includes(text)) return
      net.onFrame = () => {}
      wire.cut()
      then()
    }
  }
  const page = (own = {}) => makeClient({ url: ["g1", "g2"], token: "ann", ...own }, world)
  const direct = (message) => host.run(Effect.flatMap(DurableActor.ref(live, "x"), DurableActor.ask(message)))
  return { ...gateways, direct, host, lose, net, page, world }
}

/** Returns a list that fills with the values of a stream, and with its error. */
export const collect = function*(stream) {
  const values = []
  const push = (value) => Effect.sync(() => values.push(value))
  yield* Effect.forkScoped(Effect.catch(Stream.runForEach(stream, push), push))
  yield* Effect.sleep(200)
  return values
}

/** The requests of a connection that has no room until `drain`. `frames` fills with what its client gets. */
export const congested = function*(server) {
  const frames = []
  let [text, hasRoom] = ["", false]
  const write = (piece, isLast) => {
    text += piece
    if (isLast) [frames[frames.length], text] = [JSON.parse(text), ""]
    return hasRoom
  }
  const link = new Link({ write, close: () => {} }, server.holdings)
  const peer = { link, references: yield* Effect.context<never>(), window: 1, send: (frame) => link.send(frame) }
  const requests = new Requests(server, peer)
  yield* Effect.addFinalizer(() => Effect.sync(() => requests.close()))
  return { frames, requests, drain: () => (hasRoom = true, link.onDrain()) }
}
