/**
 * Backups of whole nodes, taken during the faults and under load. Each is restored into a new cluster.
 *
 * Laws: a backup has each write that was answered before it began, or before one of its writes began. A transaction is in it
 * whole or not at all. The restored cluster serves, and its fencing tokens are above all of the old one. After the faults, a
 * backup succeeds while all nodes write without a pause. A stale backup has all that its node has read.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as ClusterNode from "../../../../src/cluster/ClusterNode.js"
import * as Nodes from "../../../../src/lab/testing/Nodes.js"
import { lostAfterOf } from "../../clusterNode.js"
import type { Draws } from "../../Draws.js"
import type { At, Run, Workload } from "../../Workload.js"
import { callers } from "../callers.js"
import { Fleet } from "../groups/Fleet.js"
import { addMember, Application, layer, restore, type ServiceName } from "./application.js"

type Services = Application | ClusterNode.Services

/** The times are positions in one order of all beginnings and answers. A write is known by its beginning. */
interface Write {
  readonly service: ServiceName
  readonly began: number
  answered: number
}

interface Backup {
  readonly began: number
  readonly pieces: ReadonlyArray<Uint8Array>
}

const events = {
  duringFaults: "whole backup: taken during the faults",
  stale: "whole backup: stale",
  concurrent: "whole backup: has a write that was answered after it began",
  restored: "whole backup: restored",
  joined: "whole backup: a member joins the restored node"
}

const algorithms = ["raft", "multi-paxos"] as const

export const backups: Workload = {
  name: "whole backups",
  rareEvents: Object.values(events),
  // the stores and the actors of these nodes have their usual limits
  excludes: ["small messages", "small frames"],
  fits: () => true,
  draw: (run, use) =>
    Effect.sync(() => {
      const story = new Story(run)
      return use(story.fleet.plan({ clients: (at) => story.clients(at), settle: (at) => story.settle(at) }))
    })
}

class Story {
  readonly fleet: Fleet<unknown, Services>
  private readonly names: ReadonlyArray<ServiceName>
  private readonly writes: Array<Write> = []
  private readonly backups: Array<Backup> = []
  private time = 0
  private highestToken = 0n

  constructor(private readonly run: Run) {
    const { draws } = run
    this.names = draws.shuffled<ServiceName>([
      "machine",
      "actors",
      draws.pick(["keys", "keys on disk"]),
      draws.pick(["replicated commit", "replicated commit", "two-phase commit"])
    ]).slice(0, draws.pick([2, 2, 3]))
    const [algorithm, length] = [draws.pick(algorithms), draws.pick([1, 2, 3, 3])]
    run.tell(`whole backups of ${this.names.join(", ")} on ${length} nodes with ${algorithm}`)
    this.fleet = new Fleet(
      run,
      Array.from({ length }),
      (_, __, peers) => this.layer({ algorithm, cluster: "old", peers })
    )
  }

  private layer(settings: ClusterNode.Settings) {
    const { configuration, configuration: { options: { loadedStateBytes, pagedImageBytes, snapshotEvery } } } = this.run
    const replicas = { loadedStateBytes, pagedImageBytes, snapshotEvery, restarts: { intensity: 1_000 } }
    const lostAfter = Math.max(2_500, lostAfterOf(configuration))
    return Layer.provideMerge(layer(this.names), ClusterNode.layer({ ...settings, lostAfter, replicas }))
  }

  clients(at: At<Services>): Effect.Effect<void> {
    const lock = Effect.flatMap(Application, (application) => application.lock(this.run.configuration.tempo))
    const note = Effect.map(lock, (token) => token > this.highestToken && (this.highestToken = token))
    return callers(this.run, 4, (draws, caller) => {
      const node = draws.pick(this.fleet.names)
      if (caller === 0) return at(node, Effect.ignore(note))
      return caller === 1
        ? at(node, Effect.ignore(this.backUp(false)))
        : Effect.repeat(this.write(at, draws), { times: 2 })
    })
  }

  settle(at: At<Services>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { fleet, run: { count, draws } } = this
      const chosen = draws.shuffled(this.backups).slice(0, 1)
      if (chosen.length > 0) count(events.duringFaults)
      yield* fleet.require(at, "services work after the faults", () => Effect.asVoid(this.contents))
      const node = [draws.pick(fleet.names)]
      const isStale = !this.names.includes("two-phase commit") && draws.chance(0.25)
      if (isStale) count(events.stale)
      let isLoaded = !isStale
      const load = Effect.repeat(Effect.delay(this.write(at, draws), 1), { while: () => isLoaded })
      const writers = yield* Effect.forEach(isStale ? [] : [load, load], (one) => Effect.forkChild(one))
      yield* fleet.require(at, "a backup succeeds after the faults", () => this.backUp(isStale), node)
      isLoaded = false
      yield* Effect.forEach(writers, Fiber.join)
      for (const backup of [...chosen, ...this.backups.slice(-1)]) yield* Effect.scoped(this.restore(backup))
    })
  }

  private write(at: At<Services>, draws: Draws): Effect.Effect<unknown> {
    return Effect.suspend(() => {
      const write: Write = { service: draws.pick(this.names), began: ++this.time, answered: Infinity }
      this.writes.push(write)
      const call = Effect.flatMap(Application, ({ services }) => services.get(write.service)!.write(write.began))
      return at(draws.pick(this.fleet.names), Effect.ignore(Effect.map(call, () => write.answered = ++this.time)))
    })
  }

  private backUp(stale: boolean) {
    return Effect.suspend(() => {
      const began = ++this.time
      const bytes = Stream.runCollect(ClusterNode.backupStream({ stale }))
      return Effect.map(bytes, (pieces) => void this.backups.push({ began, pieces: [...pieces] }))
    })
  }

  private get contents() {
    return Effect.flatMap(
      Application,
      ({ services }) =>
        Effect.forEach(
          services,
          ([name, { read }]) => read(this.writes.flatMap(({ began, service }) => service === name ? [began] : []))
        )
    )
  }

  private restore(backup: Backup) {
    return Effect.gen({ self: this }, function*() {
      const { count, draws, eventually, violation } = this.run
      const settings = { algorithm: draws.pick(algorithms), cluster: "restored" }
      const peers = draws.chance(0.3) ? ["r1", "r2"] : ["r1"]
      const network = yield* Nodes.make()
      const blank = yield* network.start("r1", Layer.empty)
      yield* Effect.orDie(blank.run(restore(backup.pieces, settings)))
      yield* blank.kill
      const main = this.layer({ ...settings, ...peers.length > 1 && { peers, join: true } })
      const first = yield* blank.restart({ layer: main })
      const node = peers.length > 1 ? yield* network.start("r2", main) : first
      // only a node on Raft adds itself
      if (node !== first && settings.algorithm === "multi-paxos") {
        const added = Effect.match(first.run(addMember("r2")), { onFailure: String, onSuccess: () => undefined })
        yield* eventually("a restored node can grow", added)
      }
      const require = <A>(call: Effect.Effect<A, { readonly message: string }, Services>, check: (found: A) => void) =>
        eventually(
          "a restored cluster serves",
          Effect.match(Effect.timeout(node.run(call), 20_000), {
            onFailure: ({ message }) => message || "no answer",
            onSuccess: (found) => void check(found)
          })
        )
      yield* require(this.contents, (contents) => this.judge(backup, contents))
      yield* require(Effect.flatMap(Application, ({ lock }) => lock(0)), (token) => {
        if (token <= this.highestToken) violation("tokens grow across a restore", `${token} after ${this.highestToken}`)
      })
      const writeAll = Effect.flatMap(
        Application,
        ({ services }) => Effect.forEach(services, ([, one]) => one.write(0))
      )
      yield* require(writeAll, () => count(events.restored))
      if (peers.length > 1) count(events.joined)
    })
  }

  private judge({ began }: Backup, contents: ReadonlyArray<ReadonlyArray<ReadonlyArray<number>>>): void {
    const { count, violation } = this.run
    for (const lists of contents) {
      if (new Set(lists.map(String)).size > 1) violation("a backup has whole transactions", lists.join(" and "))
    }
    const present = new Set(contents.flat(2))
    const moment = Math.max(began, ...present)
    const missing = this.writes.find((write) => write.answered < moment && !present.has(write.began))
    if (missing !== undefined) {
      violation("a backup is one moment", `it reaches to ${moment}, and lacks ${JSON.stringify(missing)}`)
    }
    if (this.writes.some((write) => write.answered > began && present.has(write.began))) count(events.concurrent)
  }
}
