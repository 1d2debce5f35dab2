/** Textbook bugs. Each needs a switch, a long delay or a crash at the right moment. */
import { Effect, Exit, Layer, Ref, Schedule, Schema, type Scope } from "effect"
import assert from "node:assert"
import { Actor, ActorRef, ActorSystem, Receptionist } from "synod"
import * as Nodes from "synod/lab/testing/Nodes"

type Form = "correct" | "buggy"
export type Program = Effect.Effect<void, unknown, Scope.Scope>

const locally = Effect.provide(ActorSystem.layerLocal())

/** Two fibers buy the last ticket. The bug: each checks first, and takes it in another operation. */
const tickets = (form: Form): Program =>
  Effect.gen(function*() {
    const left = yield* Ref.make(1)
    const buy = Effect.gen(function*() {
      if (form === "correct") return yield* Ref.update(left, (n) => Math.max(0, n - 1))
      if ((yield* Ref.get(left)) > 0) yield* Ref.update(left, (n) => n - 1)
    })
    yield* Effect.all([buy, buy], { concurrency: 2 })
    assert.equal(yield* Ref.get(left), 0)
  })

class Write extends Actor.Request("Write", { success: Schema.Int }) {}
class Read extends Actor.Request("Read", { success: Schema.Int }) {}
class Copy extends Actor.Message("Copy", { version: Schema.Int }) {}
class Stored extends Actor.Message("Stored", { version: Schema.Int }) {}

type Link = ActorRef.ActorRef<Write | Read | Copy | Stored>

const link = (form: Form, links: ReadonlyArray<Link>, place: number) =>
  Actor.make("Link", {
    messages: [Write, Read, Copy, Stored],
    initial: () => ({ newest: 0, safe: 0, writes: [] as Array<Write> })
  }).on((self) => {
    const send = (to: number, message: Copy | Stored) => links[to] ? ActorRef.tell(links[to], message) : Effect.void
    return {
      Write: (state, write) =>
        Effect.as(
          send(1, new Copy({ version: state.newest + 1 })),
          Actor.later({ ...state, newest: state.newest + 1, writes: [...state.writes, write] })
        ),
      Copy: (state, { version }) =>
        place === 2
          ? Effect.as(send(1, new Stored({ version })), { ...state, newest: version, safe: version })
          : Effect.as(send(2, new Copy({ version })), { ...state, newest: version }),
      Stored: (state, { version }) => {
        const safe = form === "buggy" ? state.newest : version
        state.writes.slice(state.safe, safe).forEach((write, i) => self.reply(write, Exit.succeed(state.safe + i + 1)))
        return Effect.as(send(place - 1, new Stored({ version: safe })), { ...state, safe })
      },
      Read: (state, read) => {
        if (state.safe === state.newest) return Actor.reply(state.safe, state)
        self.forward(links[2]!, read)
        return Actor.later(state)
      }
    }
  })

/** Chain replication with reads at each link. The bug: the acknowledgement of one write confirms the later ones too. */
const chain = (form: Form): Program =>
  locally(Effect.gen(function*() {
    const links: Array<Link> = []
    for (const place of [0, 1, 2]) links.push(yield* ActorSystem.spawn(link(form, links, place)))
    let newestSeen = 0
    const call = (place: number, request: Write | Read) =>
      Effect.gen(function*() {
        const floor = newestSeen
        const version = yield* ActorRef.ask(links[place]!, request)
        assert(version >= floor, `a call saw version ${version} after version ${floor}`)
        newestSeen = Math.max(newestSeen, version)
      })
    const reads = Effect.andThen(call(1, new Read()), call(2, new Read()))
    yield* Effect.all([call(0, new Write()), call(0, new Write()), reads], { concurrency: 3 })
  }))

class Publish extends Actor.Request("Publish", { success: Schema.Null }) {}
class Download extends Actor.Request("Download", { payload: { issue: Schema.Int }, success: Schema.Boolean }) {}
class Announce extends Actor.Message("Announce", { issue: Schema.Int }) {}
class Mirrored extends Actor.Message("Mirrored", { issue: Schema.Int }) {}
class Missed extends Actor.Request("Missed", { success: Schema.Int }) {}

/** A publisher waits for the faster of two mirrors. The bug: it keeps four issues, however far the other one is behind. */
const mirrors = (form: Form): Program =>
  locally(Effect.gen(function*() {
    const refs: Array<ActorRef.ActorRef<Announce | Missed>> = []
    const Publisher = Actor.make("Publisher", {
      messages: [Publish, Download, Mirrored],
      initial: () => ({ last: 0, waiting: undefined as Publish | undefined })
    }).on((self) => ({
      Publish: ({ last }, waiting) =>
        Effect.as(
          Effect.forEach(refs, (ref) => ActorRef.tell(ref, new Announce({ issue: last + 1 }))),
          Actor.later({ last: last + 1, waiting })
        ),
      Download: (state, { issue }) => Actor.reply(form === "correct" || issue > state.last - 4, state),
      Mirrored: (state, { issue }) => {
        if (issue < state.last || state.waiting === undefined) return state
        self.reply(state.waiting, Exit.succeed(null))
        return { ...state, waiting: undefined }
      }
    }))
    const publisher = yield* ActorSystem.spawn(Publisher)
    const Mirror = Actor.make("Mirror", { messages: [Announce, Missed], initial: () => 0 }).on({
      *Announce(missed, { issue }) {
        const isThere = yield* Effect.orDie(ActorRef.ask(publisher, new Download({ issue })))
        yield* ActorRef.tell(publisher, new Mirrored({ issue }))
        return isThere ? missed : missed + 1
      },
      Missed: (missed) => Actor.reply(missed, missed)
    })
    refs.push(yield* ActorSystem.spawn(Mirror), yield* ActorSystem.spawn(Mirror))
    for (let issue = 1; issue <= 6; issue++) yield* ActorRef.ask(publisher, new Publish())
    for (const ref of refs) assert.equal(yield* ActorRef.ask(ref, new Missed()), 0)
  }))

class Ship extends Actor.Request("Ship", { payload: { parcel: Schema.Int }, success: Schema.Null }) {}

const depot = (onShip: (parcel: number) => Effect.Effect<unknown, never, Scope.Scope | ActorSystem.ActorSystem>) =>
  Actor.make("Depot", { messages: [Ship], initial: () => new Set<number>() }).on({
    *Ship(done, { parcel }) {
      if (!done.has(parcel)) yield* onShip(parcel)
      return Actor.reply(null, done.add(parcel))
    }
  })

const keyAt = (node: string) => Receptionist.key(node, depot(() => Effect.void))

const ship = (node: string, parcel: number) =>
  Effect.gen(function*() {
    const [ref] = yield* Receptionist.find(keyAt(node))
    if (ref === undefined) return yield* Effect.fail("no depot")
    return yield* ActorRef.ask(ref, new Ship({ parcel }), { timeout: 300 })
  })

const shipSurely = (node: string, parcel: number) => Effect.orDie(Effect.retry(ship(node, parcel), Schedule.spaced(50)))

const withDepot = (node: string, nodes: ReadonlyArray<string>, behavior: ReturnType<typeof depot>) =>
  Layer.provideMerge(
    Layer.effectDiscard(
      Effect.flatMap(
        ActorSystem.spawn(behavior, { drain: "dead-letter" }),
        (ref) => Receptionist.register(keyAt(node), ref)
      )
    ),
    ActorSystem.layer({ node, nodes })
  )

const parcels = [1, 2, 3, 4, 5, 6]

/** A shop repeats each request until a depot answers. The bug: only the depot's memory knows what the carrier has got. */
const retries = (form: Form): Program =>
  Effect.gen(function*() {
    const nodes = ["shop", "depot"]
    const shipped: Array<number> = []
    const carrier = (parcel: number) =>
      Effect.suspend(() => {
        if (form === "buggy" || !shipped.includes(parcel)) shipped.push(parcel)
        return Effect.sleep(5)
      })
    const cluster = yield* Nodes.make()
    const shop = yield* cluster.start("shop", ActorSystem.layer({ node: "shop", nodes }))
    const server = yield* cluster.start("depot", withDepot("depot", nodes, depot(carrier)))
    const orders = Effect.forEach(parcels, (parcel) => Effect.delay(shop.run(shipSurely("depot", parcel)), 250))
    yield* Effect.all([orders, cluster.nemesis({ duration: "2 seconds", nodes: [server] })], { concurrency: 2 })
    assert.deepEqual(shipped, parcels)
  })

/** A primary copies each request to its backup. The bug: it answers first, so a crash loses a confirmed request. */
const backup = (form: Form): Program =>
  Effect.gen(function*() {
    const nodes = ["shop", "primary", "backup"]
    const copied = new Set<number>()
    const confirmed: Array<number> = []
    const copy = (parcel: number) => Effect.delay(shipSurely("backup", parcel), 2)
    const primaryDepot = depot((parcel) => form === "buggy" ? Effect.forkScoped(copy(parcel)) : copy(parcel))
    const cluster = yield* Nodes.make()
    const shop = yield* cluster.start("shop", ActorSystem.layer({ node: "shop", nodes }))
    const primary = yield* cluster.start("primary", withDepot("primary", nodes, primaryDepot))
    yield* cluster.start("backup", withDepot("backup", nodes, depot((parcel) => Effect.sync(() => copied.add(parcel)))))
    const order = (parcel: number) => Effect.map(shop.run(ship("primary", parcel)), () => confirmed.push(parcel))
    const orders = Effect.forEach(parcels, (parcel) => Effect.delay(Effect.ignore(order(parcel)), 250))
    yield* Effect.all([orders, cluster.nemesis({ duration: "2 seconds", nodes: [primary] })], { concurrency: 2 })
    yield* Effect.sleep("2 seconds")
    assert.deepEqual(confirmed.filter((parcel) => !copied.has(parcel)), [])
  })

export const textbook = { tickets, chain, mirrors, retries, backup }
