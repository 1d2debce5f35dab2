/**
 * An operator looks after durable actors: it upgrades them, resends and discards dead letters, and moves them to another
 * store through an archive.
 *
 * Laws: each granted credit arrives once and with its worth, unless its dead letter was discarded. A dead letter is
 * removed once. A damaged archive is refused. `onWake` comes first, and in the end the singleton is awake once.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import * as ActorArchive from "../../../../src/durable/actors/ActorArchive.js"
import type { ActorStore } from "../../../../src/durable/actors/ActorStore.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Draws } from "../../Draws.js"
import type { At, Run, Workload } from "../../Workload.js"
import { callers, together } from "../callers.js"
import { Fleet } from "../groups/Fleet.js"
import { drawOptions } from "./durable.js"
import { inMemory } from "./stores.js"
import { Credit, type Entry, Fetch, Grant, singleton, type Surroundings, unitOf, vaultOf, ways } from "./vault.js"

const ids = ["p", "", singleton]

const events = [
  "a message is migrated",
  "onWake crashes",
  "resend",
  "discard",
  "a move",
  "a damaged archive",
  "an export beside hosts"
]

export const upkeep: Workload = {
  name: "upkeep of durable actors",
  rareEvents: events.map((event) => `upkeep: ${event}`),
  isPassive: true,
  fits: () => true,
  draw: (run, use) =>
    Effect.sync(() => {
      const bank = new Bank(run)
      return use(bank.fleet.plan({
        clients: (at) => together([bank.clients(at), bank.operate(at)]),
        settle: (at) => bank.settle(at)
      }))
    })
}

/** Without a version a node only has the store. */
interface Program {
  readonly store: number
  readonly version?: number
}

interface Host {
  readonly type: DurableActor.Type<Grant>
  readonly version: number
}

class Bank implements Surroundings {
  readonly broken = new Set<number>()
  readonly keepers = new Set<{ readonly node: string }>()
  readonly fleet: Fleet<Program, ActorStore>
  private program = { store: 0, version: 1 }
  private readonly hosts = new Map<string, Host>()
  private readonly granted = new Set<number>()
  /** The credits whose dead letter may have been discarded, and whether that was confirmed. */
  private readonly discarded = new Map<number, boolean>()
  private readonly removed = new Set<string>()
  private credits = 0

  constructor(private readonly run: Run) {
    const { configuration, draws } = run
    const own: Run = { ...run, configuration: { ...configuration, options: {} }, members: () => this.fleet.names }
    const partitions = draws.between(1, 3)
    const stores = [inMemory(own, partitions), inMemory(own, partitions)]
    const options = { ...drawOptions(run), maxJobAttempts: 2, tracing: draws.chance(0.3) }
    const first = Array.from({ length: draws.between(1, 3) }, () => this.program)
    this.fleet = new Fleet<Program, ActorStore>(run, first, ({ store, version }, node) => {
      if (version === undefined) return stores[store]!(node)
      const type = vaultOf(run, this, version, node)
      this.hosts.set(node, { type, version })
      return Layer.provideMerge(DurableActors.layer([type], options), stores[store]!(node))
    })
    run.onEvent(({ kind, node }) => {
      for (const keeper of this.keepers) if (kind === "kill" && keeper.node === node) this.keepers.delete(keeper)
    })
  }

  private hosted<A>(node: string, call: (host: Host) => Effect.Effect<A, Error, DurableActors.DurableActors>) {
    return Effect.flatMap(Effect.serviceOption(DurableActors.DurableActors), (actors) =>
      actors._tag === "None"
        ? Effect.fail(new Error("it hosts no actors"))
        : Effect.provideService(call(this.hosts.get(node)!), DurableActors.DurableActors, actors.value))
  }

  private judgeWorth({ amount, number }: Entry, { version }: Host): void {
    if (amount === number * unitOf(version)) return
    this.run.violation("a value is migrated once", `credit ${number} has the amount ${amount} in version ${version}`)
  }

  private grant({ type }: Host, draws: Draws) {
    const { allows, configuration: { tempo }, tell } = this.run
    const request = new Grant({
      number: ++this.credits,
      way: draws.pick(allows("clock skew") ? ["send", "job"] : ways), // a reminder would wait for the time of a clock that was ahead
      to: draws.pick(ids),
      millis: draws.between(1, 10 * tempo)
    })
    if (draws.chance(0.25)) this.broken.add(request.number)
    tell(JSON.stringify(request))
    const call = Effect.flatMap(DurableActor.ref(type, draws.pick(ids)), DurableActor.ask(request))
    return Effect.map(call, () => void this.granted.add(request.number))
  }

  /** Judges the stored messages that this node can read, and removes the dead letters. */
  private inspect(host: Host, draws: Draws) {
    return Effect.gen({ self: this }, function*() {
      for (const { message } of yield* Stream.runCollect(DurableActors.reminders)) {
        if (message instanceof Credit) this.judgeWorth(message, host)
      }
      for (const { key, message } of yield* Stream.runCollect(DurableActors.deadLetters)) {
        if (!(message instanceof Credit || message instanceof Fetch)) continue
        this.judgeWorth(message, host)
        if (draws.chance(0.8)) this.broken.delete(message.number)
        yield* together(Array.from({ length: draws.between(1, 2) }, () => this.remove(key, message, draws)))
      }
    })
  }

  private remove(key: string, { number }: Entry, draws: Draws) {
    const how = draws.chance(0.2) ? "discard" : "resend"
    if (how === "discard" && !this.discarded.has(number)) this.discarded.set(number, false)
    return Effect.map(
      how === "discard" ? DurableActors.discard(key) : DurableActors.resend(key, { force: true }),
      (isRemoved) => {
        if (!isRemoved) return
        this.run.tell(`${how} of credit ${number}: ${key}`)
        this.run.count(`upkeep: ${how}`)
        if (this.removed.has(key)) this.run.violation("a dead letter is removed once", `${key} of credit ${number}`)
        this.removed.add(key)
        if (how === "discard") this.discarded.set(number, true)
      }
    )
  }

  clients(at: At<ActorStore>): Effect.Effect<void> {
    return callers(this.run, 2, (draws) => {
      const node = draws.pick(this.fleet.names)
      return at(
        node,
        Effect.ignore(
          this.hosted(node, (host) => draws.chance(0.75) ? this.grant(host, draws) : this.inspect(host, draws))
        )
      )
    })
  }

  operate(at: At<ActorStore>): Effect.Effect<void> {
    const { fleet, run: { configuration: { tempo }, count, draws } } = this
    const tasks = [
      () => fleet.deploy(this.program = { ...this.program, version: 2 }, 4),
      () => this.move(at),
      // it is refused, or takes the partitions from hosts that are paused
      () => (count("upkeep: an export beside hosts"),
        at(draws.pick(fleet.names), Effect.ignore(Stream.runDrain(ActorArchive.exportStream))))
    ]
    return Effect.gen(function*() {
      for (const task of draws.shuffled<() => Effect.Effect<unknown>>(tasks).slice(1)) {
        yield* Effect.delay(Effect.suspend(task), draws.between(2, 8) * tempo)
      }
    })
  }

  private move(at: At<ActorStore>): Effect.Effect<void> {
    const { fleet, run: { count, draws, violation } } = this
    const node = draws.pick(fleet.names)
    const load = (bytes: Uint8Array, cut = draws.between(0, bytes.length)) =>
      ActorArchive.importStream(Stream.make(bytes.subarray(0, cut), bytes.subarray(cut)))
    const resume = Effect.asVoid(DurableActors.resume("store"))
    let [archive, attempts] = [Buffer.alloc(0), 0]
    const save = Effect.map(
      Stream.runCollect(ActorArchive.exportStream),
      (pieces) => void (archive = Buffer.concat([...pieces]))
    )
    return Effect.gen({ self: this }, function*() {
      yield* fleet.require(at, "a host starts", () => this.hosted(node, () => DurableActors.ready), [node])
      yield* fleet.deploy({ store: 0 })
      yield* fleet.require(at, "an export succeeds", () => save, [node])
      yield* fleet.deploy({ store: 1 }, 0, [node])
      if (archive.length > 0 && draws.chance(0.6)) {
        const place = draws.between(0, archive.length - 1)
        const damaged = draws.chance(0.5)
          ? archive.subarray(0, place)
          : archive.map((byte, i) => i === place ? ~byte : byte)
        const accepted = (what: string) => () =>
          violation("a damaged archive is refused", `${what} succeeds; byte ${place}`)
        count("upkeep: a damaged archive")
        yield* at(node, Effect.ignore(Effect.map(load(damaged), accepted("its import"))))
        yield* at(node, Effect.ignore(Effect.map(save, accepted("an export after its import"))))
      }
      // an attempt whose node was killed may have been complete
      const isDone = (error: Error) =>
        attempts > 1 && error instanceof ActorArchive.ActorArchiveError && error.reason === "NotEmpty"
      const attempt = () => (attempts++, Effect.catchIf(load(archive), isDone, () => Effect.void))
      yield* fleet.require(at, "an import succeeds", attempt, [node])
      yield* fleet.deploy(this.program = { ...this.program, store: 1 })
      yield* fleet.require(at, "a store is resumed", () => this.hosted(node, () => resume), [node])
      count("upkeep: a move")
    })
  }

  settle(at: At<ActorStore>): Effect.Effect<void> {
    const { draws, violation } = this.run
    const obstacle = (host: Host) =>
      Effect.gen({ self: this }, function*() {
        this.broken.clear()
        yield* this.inspect(host, draws)
        const arrived = new Set<number>()
        for (const id of yield* Stream.runCollect(DurableActors.ids(host.type))) {
          const json = yield* DurableActor.stateJson(yield* DurableActor.ref(host.type, id))
          for (const entry of JSON.parse(Option.getOrElse(json, () => "[]")) as ReadonlyArray<Entry>) {
            this.judgeWorth(entry, host)
            if (arrived.has(entry.number)) violation("exactly once", `credit ${entry.number} has arrived twice`)
            if (this.discarded.get(entry.number)) {
              violation("a discarded message has no effect", `credit ${entry.number}`)
            }
            arrived.add(entry.number)
          }
        }
        const missing = [...this.granted].filter((number) => !arrived.has(number) && !this.discarded.has(number))
        if (missing.length > 0) return `the credits ${missing} are missing`
        return this.keepers.size === 1 ? undefined : `the singleton is awake ${this.keepers.size} times`
      })
    return this.fleet.require(at, "durable effects arrive", (node) => this.hosted(node, obstacle))
  }
}
