import { Effect, Fiber, Layer, Schema, Stream } from "effect"
import { Actor, ActorArchive, ActorNode, ActorStore, DurableActor, DurableActors, Raft } from "synod/durable"
import { identityIn } from "synod/durable/actors/internal/stores/lineage"
import * as DiskActorStore from "synod/durable/DiskActorStore"
import { Nodes } from "synod/testing"
import { describe, expect, it } from "vitest"
import { seedsTo, sized } from "../../../scale.js"
import { Account, ask, Balance, database, Deposit, host, remote, tell, Transfer } from "../bank.js"
import { batch, put, whole } from "./conformance.js"
import { simulated } from "./support.js"
import { backup, backupUnderLoad, expectAllMoney, openAccounts, restore, traffic } from "./transfers.js"

const nodes = ["a", "b", "c"]
const kinds = { memory: ActorStore.layerConsensusWith, disk: DiskActorStore.layerWith }

const replica = (kind, node, options = { partitions: 4 }) =>
  Layer.provide(kinds[kind](options), Raft.layer({ node, nodes }))

const story = (name: string, body, seed = 1) =>
  it(name, () => simulated(Effect.flatMap(Nodes.make(), (cluster) => Effect.gen(() => body(cluster))), seed))

const inMemory = (program) => Effect.provide(program, ActorStore.layerMemoryWith({ partitions: 4 }))
const hosting = (program, type = Account) => Effect.provide(program, DurableActors.layer([type]))
const restored = (bytes, program, type = Account) => inMemory(Effect.andThen(restore(bytes), hosting(program, type)))

const balance = (id) => ask(Account, id, new Balance())
const deposit = (id) => tell(Account, id, new Deposit({ amount: 1 }))
const audit = (bytes) => restored(bytes, Effect.andThen(expectAllMoney, balance("last")))
const refusal = (effect) => Effect.map(Effect.flip(effect), ({ message }) => message)
const withStore = (f) => Effect.flatMap(ActorStore.ActorStore, f)

describe("a backup", () => {
  story("of the store in memory has all money, also that which is under way", function*() {
    expect(yield* audit(yield* inMemory(hosting(backupUnderLoad)))).toBe(1)
  })

  for (const kind of Object.keys(kinds)) {
    story(`of a lone survivor has each answered step, also after its restart (${kind})`, function*(cluster) {
      let options = { partitions: 4 }
      const [a, b, c] = yield* Effect.forEach(
        nodes,
        (node) => cluster.start(node, Layer.suspend(() => replica(kind, node, options)))
      )
      const x = yield* cluster.start(
        "x",
        Layer.provideMerge(DurableActors.layer([Account]), ActorStore.layerRemote({ node: "x", replicas: ["b"] }))
      )
      expect(yield* audit(yield* x.run(backupUnderLoad))).toBe(1)
      yield* c.kill
      yield* x.run(deposit("last"))
      yield* Effect.all([x.kill, b.kill])
      expect(yield* refusal(a.run(backup()))).toContain("the option stale")
      expect(yield* audit(yield* a.run(backup({ stale: true })))).toBe(2)
      options = {}
      yield* a.restart()
      expect(yield* audit(yield* a.run(backup({ stale: true })))).toBe(2)
    })
  }

  for (const seed of seedsTo(1, 2)) {
    story(
      `law: through a replica under faults, it fails or is exact and up to date (seed ${seed})`,
      function*(cluster) {
        yield* Effect.forEach(nodes, (node) => cluster.start(node, replica(seed % 2 === 0 ? "disk" : "memory", node)))
        const far = (node) => ActorStore.layerRemote({ node, replicas: nodes })
        const x = yield* cluster.start("x", Layer.provide(DurableActors.layer([Account]), far("x")))
        const y = yield* cluster.start("y", far("y"))
        yield* x.run(openAccounts)
        const taken = []
        let answered = 0
        const take = Effect.gen(function*() {
          const least = answered
          taken.push({ least, bytes: yield* y.run(backup({}, 40)) })
        })
        const always = (effect, millis) => Effect.forever(Effect.delay(Effect.ignore(effect), millis))
        const clients = yield* Effect.forkChild(Effect.all([
          always(x.run(traffic(600)), 100),
          always(Effect.map(x.run(deposit("last")), () => answered++), 300),
          always(take, 1_500)
        ], { concurrency: "unbounded" }))
        yield* cluster.nemesis({ duration: "10 seconds" })
        yield* Fiber.interrupt(clients)
        yield* Nodes.eventually(take, { within: "3 minutes" })
        for (const { bytes, least } of taken) expect(yield* audit(bytes)).toBeGreaterThanOrEqual(least)
      },
      seed
    )
  }

  story("is one of four at most, and frees its place when it ends or its reader is gone", function*(cluster) {
    const store = yield* cluster.start("store", database())
    const x = yield* cluster.start("x", host("x", [Account]))
    yield* x.run(deposit("ann"))
    for (let i = 0; i < 5; i++) yield* x.run(Effect.timeoutOption(backup({}, 1_000), 500))
    for (let i = 0; i < 4; i++) yield* Effect.forkChild(Effect.exit(x.run(backup({}, 50_000))))
    yield* Effect.sleep(1_000)
    yield* x.kill
    expect(yield* refusal(store.run(backup()))).toContain("4 backups run")
    yield* Effect.sleep("2 minutes")
    // two pieces can come from one read
    yield* store.run(backup({}, 29_000))
    expect(yield* refusal(store.run(backup({}, 130_000)))).toContain("nobody has read it")
  })

  story("through a lone survivor fails with advice, and keeps no place", function*(cluster) {
    const [, b, c] = yield* Effect.forEach(nodes, (node) => cluster.start(node, replica("memory", node)))
    const x = yield* cluster.start("x", ActorStore.layerRemote({ node: "x", replicas: nodes }))
    yield* x.run(hosting(openAccounts))
    yield* Effect.delay(Effect.all([b.kill, c.kill]), 1_000)
    for (let i = 0; i < 2; i++) expect(yield* refusal(x.run(backup()))).toContain("the option stale")
    yield* audit(yield* x.run(backup({ stale: true })))
  })

  story("never continues at a replica that has restarted", function*(cluster) {
    const store = yield* cluster.start("store", database())
    const x = yield* cluster.start("x", remote("x"))
    const late = withStore((one) =>
      Effect.flatMap(one.snapshot("latest"), ({ scan }) => Effect.delay(scan([whole("actors", 0)]), 10_000))
    )
    const fiber = yield* Effect.forkChild(refusal(x.run(Effect.scoped(late))))
    yield* Effect.delay(store.restart(), 1_000)
    expect(yield* Fiber.join(fiber)).toContain("take the backup again")
  })
})

describe("a move", () => {
  story("keeps the format of the store, and its conversions", function*() {
    const status = Effect.andThen(DurableActors.ready, DurableActors.migrationStatus(Account))
    const [, , before, bytes] = yield* inMemory(hosting(
      Effect.all([openAccounts, Stream.runDrain(DurableActors.migrate(Account)), status, backup({ seal: true })])
    ))
    expect(yield* restored(bytes, status)).toEqual({ ...before, isFinished: true })
  })

  story("is known at once to the node that begins or cancels it", function*(cluster) {
    const program = Effect.gen(function*() {
      yield* deposit("ann")
      yield* Effect.delay(Stream.runDrain(ActorArchive.backupStream({ seal: true })), 5_250)
      expect(yield* DurableActors.health).toMatchObject({ isReady: false, problems: [expect.stringMatching(/sealed/)] })
      expect(yield* refusal(deposit("ann"))).toContain("sealed")
      yield* ActorArchive.unseal
      expect(yield* DurableActors.health).toMatchObject({ isReady: true })
      expect(yield* balance("ann")).toBe(1)
    })
    yield* inMemory(hosting(program))
    yield* (yield* cluster.start("a", ActorNode.layer([Account], { partitions: 4, timeout: 2_000 }))).run(program)
  })

  story("has the last answered step, can be repeated, and keeps its source until it is cancelled", function*(cluster) {
    const store = yield* cluster.start("store", database())
    expect(yield* refusal(store.run(backup({ seal: true })))).toContain("no node has used")
    const [a, b] = yield* Effect.forEach(
      ["a", "b"],
      (node) => cluster.start(node, host(node, [Account], { timeout: 2_000 }))
    )
    yield* a.run(openAccounts)
    let answered = 0
    const deposits = Effect.forever(Effect.delay(Effect.map(deposit("last"), () => answered++), 10))
    const load = yield* Effect.forkChild(Effect.flip(b.run(Effect.raceFirst(deposits, traffic(20)))))
    const bytes = yield* Effect.delay(a.run(backup({ seal: true })), 200)
    yield* Fiber.join(load)
    const last = yield* audit(bytes)
    expect([answered, answered + 1]).toContain(last)
    yield* a.restart()
    expect(yield* refusal(a.run(deposit("last")))).toContain("sealed")
    expect(yield* a.run(Effect.flatMap(backup({ seal: true }), audit))).toBe(last)
    yield* Effect.all([a.kill, b.kill])
    yield* Effect.sleep(100) // a heartbeat that is still on its way would count as a running host
    expect(yield* Effect.flip(store.run(restore(bytes)))).toMatchObject({ reason: "NotEmpty" })
    yield* store.run(Stream.runDrain(ActorArchive.exportStream))
    yield* a.restart()
    const cancelled = Stream.runForEach(ActorArchive.backupStream({ seal: true }), () => ActorArchive.unseal)
    expect(yield* a.run(ActorArchive.unseal)).toBe(true)
    expect(yield* Effect.flip(a.run(cancelled))).toMatchObject({ reason: "InUse" })
    expect(yield* a.run(ActorArchive.unseal)).toBe(false)
    yield* a.run(expectAllMoney)
    expect(yield* a.run(balance("last"))).toBe(last)
  })
})

describe.each(seedsTo(1))("law: under faults (seed %i)", (seed) => {
  const soon = (effect) => Nodes.eventually(effect, { within: "3 minutes", interval: 500 })
  const always = (effect, millis) => Effect.forever(Effect.delay(Effect.ignore(effect), millis))

  /** Three nodes, with transfers and counted deposits. `operate` runs again and again while the faults last. */
  function* storm(cluster, operate) {
    const layer = ActorNode.layer([Account], { peers: nodes, partitions: 4, timeout: 2_000 })
    const all = yield* Effect.forEach(nodes, (node) => cluster.start(node, layer))
    const anywhere = (effect) => Effect.suspend(() => all[cluster.choice.below(3, "node")].run(effect))
    yield* Effect.delay(anywhere(openAccounts), 5_000)
    for (const node of all) yield* node.run(backup()) // each replica has the accounts
    const count = { answered: 0 }
    const clients = yield* Effect.forkChild(Effect.all([
      always(anywhere(traffic(600)), 100),
      always(Effect.map(anywhere(deposit("last")), () => count.answered++), 200),
      always(Effect.suspend(() => operate(anywhere, count)), 1_000)
    ], { concurrency: "unbounded" }))
    yield* Effect.raceFirst(cluster.nemesis({ duration: sized("4 seconds", "10 seconds") }), Fiber.join(clients))
    yield* Fiber.interrupt(clients)
    return { all, anywhere, count }
  }

  story("a move has each answered step, and can be completed or cancelled afterwards", function*(cluster) {
    const taken = []
    let turn = 0
    const move = (anywhere, count) =>
      Effect.gen(function*() {
        const bytes = yield* anywhere(backup({ seal: true }))
        yield* Effect.sleep(500)
        taken.push({ bytes, least: count.answered })
      })
    const { anywhere, count } = yield* storm(
      cluster,
      (anywhere, count) => turn++ % 2 === 0 ? anywhere(ActorArchive.unseal) : move(anywhere, count)
    )
    yield* soon(move(anywhere, count))
    for (const { bytes, least } of taken) expect(yield* audit(bytes)).toBeGreaterThanOrEqual(least)
    yield* soon(Effect.asVoid(anywhere(ActorArchive.unseal)))
    expect(yield* soon(anywhere(Effect.andThen(expectAllMoney, balance("last")))))
      .toBe(yield* audit(taken.at(-1).bytes))
  }, seed)

  story("a stale backup is one moment, and of any two survivors one has each answered step", function*(cluster) {
    const taken = []
    const stale = backup({ stale: true }, 40)
    const { all, count } = yield* storm(cluster, (anywhere) => Effect.map(anywhere(stale), (one) => taken.push(one)))
    for (const node of all) yield* node.kill
    for (const bytes of taken) yield* audit(bytes)
    const found = []
    for (const node of all) {
      yield* node.restart()
      found.push(yield* audit(yield* node.run(stale)))
      yield* node.kill
    }
    expect(found.filter((last) => last < count.answered).length).toBeLessThan(2)
  }, seed)
})

class Say extends Actor.Request("Say", { payload: { text: Schema.String }, success: Schema.Number }) {}
class Later extends Actor.Message("Later") {}

const Room = DurableActor.make("Room", {
  messages: [Say, Later, Deposit, Balance],
  events: Schema.String,
  state: Schema.Int,
  initial: () => 0
}).on((self) => ({
  Say: (count, { text }) => Actor.reply(self.publish(text), count),
  Later: (count) => (self.remind("later", { after: 5_000 }, new Deposit({ amount: 1 })), count),
  Deposit: (count) => count + 1,
  Balance: (count) => Actor.reply(count, count)
}))

const say = (text, id = "hall") => ask(Room, id, new Say({ text }))
const heard = (after, count, id = "hall") =>
  Effect.flatMap(DurableActor.ref(Room, id), (room) =>
    Effect.map(
      Stream.runCollect(Stream.take(DurableActor.events(room, { after }), count)),
      (all) => Array.from(all, ({ event, number }) => [number, event])
    ))

describe("a restored store", () => {
  story("stops a host of the old one, and fences its commits also in the right epoch", function*(cluster) {
    const store = yield* cluster.start("store", database())
    const old = yield* cluster.start("old", host("old", [Account]))
    const bytes = yield* old.run(Effect.andThen(deposit("ann"), backup()))
    yield* old.run(deposit("ann"))
    yield* old.pause
    yield* store.restart()
    const x = yield* cluster.start("x", remote("x"))
    yield* x.run(restore(bytes))
    const view = yield* x.run(withStore((one) => one.coordinate([], [])))
    const batches = [batch(0, view.partitions[0].epoch, 1, put("keys", "absent"))]
    const commit = (identity) => x.run(withStore((one) => one.commit(batches, identity)))
    expect(yield* Effect.forEach([0, identityIn(view)], commit)).toEqual([["Fenced"], ["Committed"]])
    const a = yield* cluster.start("a", host("a", [Account]))
    yield* old.resume
    yield* Effect.sleep(5_000)
    expect(yield* refusal(old.run(balance("ann")))).toContain("replaced by a restored one")
    expect(yield* old.run(DurableActors.health)).toMatchObject({ isLive: false })
    expect(yield* a.run(balance("ann"))).toBe(1)
  })

  story("takes no call from the nodes of another copy, with the same names and epochs", function*(cluster) {
    const bytes = yield* inMemory(hosting(Effect.andThen(deposit("ann"), backup())))
    for (const node of ["old", "new"]) yield* (yield* cluster.start(node, database({ node }))).run(restore(bytes))
    let replicas = ["old"]
    const on = (layer, node) => Layer.suspend(() => Layer.provide(layer, ActorStore.layerRemote({ node, replicas })))
    const a = yield* cluster.start("a", on(DurableActors.layer([Account]), "a"))
    const web = yield* cluster.start("web", on(DurableActors.layerCaller([Account], { timeout: 5_000 }), "web"))
    yield* web.run(deposit("ann"))
    yield* a.kill
    replicas = ["new"]
    yield* a.restart()
    yield* Effect.flip(web.run(ask(Account, "ann", new Transfer({ to: "bob", amount: 1 }))))
    expect(yield* a.run(balance("ann"))).toBe(1)
  })

  story("continues the cursors that it has, and refuses those of lost events", function*() {
    const first = yield* inMemory(hosting(Effect.andThen(say("kept"), backup()), Room))
    const lost = yield* restored(first, say("lost"), Room)
    const [second, next] = yield* restored(
      first,
      Effect.gen(function*() {
        const waiting = yield* Effect.forkChild(heard(undefined, 1))
        const next = yield* Effect.delay(say("new"), 6_000)
        yield* say("newer")
        expect(yield* Fiber.join(waiting)).toEqual([[next, "new"]])
        expect(yield* heard(0, 3)).toEqual([[1, "kept"], [next, "new"], [next + 1, "newer"]])
        expect(yield* heard(next - 1, 1)).toEqual([[next, "new"]])
        for (const after of [2, lost]) {
          expect(yield* Effect.flip(heard(after, 1))).toMatchObject({ _tag: "EventsLost", first: 1, last: next + 1 })
        }
        return [yield* backup({ seal: true }), next]
      }),
      Room
    )
    // a move loses nothing, so it makes no further gap
    yield* restored(
      second,
      Effect.gen(function*() {
        expect(yield* say("moved")).toBe(next + 2)
        const number = yield* say("first", "attic")
        expect(yield* heard(0, 1, "attic")).toEqual([[number, "first"]])
        expect(yield* Effect.flip(heard(1, 1, "attic"))).toMatchObject({ _tag: "EventsLost" })
      }),
      Room
    )
  })

  story("holds its reminders until it is resumed", function*() {
    const bytes = yield* inMemory(hosting(Effect.andThen(tell(Room, "hall", new Later()), backup()), Room))
    const count = Effect.delay(ask(Room, "hall", new Balance()), 10_000)
    const program = Effect.all([count, DurableActors.resume("store"), count])
    expect(yield* restored(bytes, program, Room)).toEqual([0, true, 1])
  })

  story("is paused like a source that is unsealed", function*() {
    const count = Effect.delay(ask(Room, "hall", new Balance()), 10_000)
    const program = Effect.gen(function*() {
      yield* tell(Room, "hall", new Later())
      yield* backup({ seal: true })
      yield* ActorArchive.unseal
      return yield* Effect.all([count, DurableActors.resume("store"), count])
    })
    expect(yield* inMemory(hosting(program, Room))).toEqual([0, true, 1])
  })
})
