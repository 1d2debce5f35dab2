/**
 * The engine of a shared log in a run. `MemoryLog` keeps the logs, and delays and loses requests. This engine adds what
 * real ones do besides: it refuses single operations, executes an append long after its client has given up or died,
 * replaces a snapshot while it is being read, and loses or repeats its notifications.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { fingerprint } from "../../../src/core/Canonical.js"
import * as MemoryLog from "../../../src/services/consensus/MemoryLog.js"
import type { Log, SharedLogService } from "../../../src/services/consensus/SharedLog.js"
import {
  LogCompacted,
  LogOutcomeUnknown,
  LogRefused,
  LogUnavailable
} from "../../../src/services/consensus/SharedLogError.js"
import type { Run } from "../Workload.js"

export const rareEvents = [
  "log: an operation is refused",
  "log: an append arrives after its client gave up",
  "log: a reader needs compacted entries",
  "log: a snapshot is replaced while it is read",
  "log: two snapshots are saved at once",
  "log: a leadership is lost"
]

const engine = "the engine of the swarm"

const operations = ["open", "append", "head", "read", "campaign", "save", "load", "compact"] as const
type Operation = typeof operations[number]

const reasons = ["Authentication", "Permission", "Version", "Configuration", "Away"] as const
type Reason = typeof reasons[number]

const faults = [
  "log outage",
  "log cut",
  "log pause",
  "log losses",
  "log refusal",
  "late appends",
  "lost news",
  "slow reader"
] as const
type Fault = typeof faults[number]

/** A node appends an entry again only after a timeout or a lost connection. */
const maxCopies = 12

export class LogEngine {
  static make(run: Run): Effect.Effect<LogEngine, never, Scope.Scope> {
    return Effect.gen(function*() {
      const work = yield* Queue.unbounded<Effect.Effect<unknown>>()
      yield* Effect.forkScoped(Effect.forever(Effect.flatMap(Queue.take(work), Effect.forkChild)))
      return new LogEngine(run, work)
    })
  }

  private readonly memory: MemoryLog.MemoryLog
  /** The delay of a healthy connection. */
  private readonly delay: number
  private readonly reportsPrevious: boolean
  /** By node and operation. */
  private readonly refusals = new Map<string, Reason>()
  /** The position of the newest snapshot, and the number of saves in progress, by log. */
  private readonly snapshots = new Map<string, { position: number; saves: number }>()
  private readonly copies = new Map<string, number>()
  /** For the present process of each node, the logs whose last campaign was refused. */
  private readonly refusedCampaigns = new Map<string, Set<string>>()
  private hasLateAppends = false
  private losesNews = false
  /** The node whose reads wait until the fault ends. The others may compact the log meanwhile. */
  private slowReader: string | undefined
  /** The time until which requests may be slow, or wait for their timeout. */
  private stalledUntil = 0

  /** `work` runs outside of the nodes, so it continues when a client dies. */
  private constructor(private readonly run: Run, private readonly work: Queue.Queue<Effect.Effect<unknown>>) {
    const { configuration: { tempo }, draws } = run
    this.delay = draws.pick([0, 2, draws.size(1, tempo / 15)])
    this.reportsPrevious = draws.chance(0.7)
    this.memory = MemoryLog.make({
      choice: draws.fork("engine").choice,
      faults: { delay: this.delay },
      fork: (request) => Queue.offer(work, request),
      now: Effect.sync(run.now),
      step: draws.pick([1, 1, 3]),
      limits: { appendEntries: draws.pick([1, 2, 1_024]), pieceBytes: draws.size(64, 4_096) },
      timeout: draws.between(tempo, 4 * tempo),
      lease: Math.min(draws.between(3, 8) * tempo, 10_000) // a start waits 15 seconds for its name
    })
  }

  get isStalled(): boolean {
    return this.run.now() < this.stalledUntil
  }

  connect(node: string): SharedLogService {
    this.refusedCampaigns.set(node, new Set())
    return {
      engine,
      open: (name) =>
        Effect.zipWith(
          this.guard(node, "open", this.memory.connect(node).open(name)),
          this.memory.connect(leaseOf(node)).open(name),
          (log, leased): Log => ({
            ...this.entries(node, name, log),
            ...this.leadership(node, leased),
            ...this.images(node, log)
          })
        )
    }
  }

  private guard<A, E, R>(node: string, operation: Operation, effect: Effect.Effect<A, E, R>) {
    return Effect.suspend((): Effect.Effect<A, E | LogRefused | LogUnavailable, R> => {
      const reason = this.refusals.get(`${node} ${operation}`)
      if (reason === undefined) return effect
      this.run.count("log: an operation is refused")
      return reason === "Away"
        ? new LogUnavailable({ engine, detail: `it cannot ${operation} now` })
        : new LogRefused({ engine, reason, detail: `${node} may not ${operation} now` })
    })
  }

  /** Counts the copies of entries in a log. A flood is a violation, and its node gets no more answers. */
  private countCopies(node: string, name: string, entries: ReadonlyArray<Uint8Array>): Effect.Effect<void> {
    const { configuration: { tempo }, now, violation } = this.run
    for (const entry of entries) {
      const key = `${node} ${name} ${Math.floor(now() / tempo)} ${fingerprint(entry)}`
      const copies = 1 + (this.copies.get(key) ?? 0)
      this.copies.set(key, copies)
      if (copies < maxCopies) continue
      violation("no flood", `${node} has appended one entry to ${name} ${copies} times within ${tempo} ms`)
      return Effect.never
    }
    return Effect.void
  }

  /** A background loop outlives its errors. */
  readonly obstacle = (): string | undefined =>
    [...this.refusedCampaigns].flatMap(([node, logs]) =>
      logs.size > 0 ? `${node} has not campaigned for ${[...logs]} since a refusal` : []
    )[0]

  private entries(node: string, name: string, log: Log): Omit<Log, "campaign" | "compact" | "snapshot"> {
    const { count, draws } = this.run
    const append: Log["append"] = (entries) =>
      Effect.suspend(() => {
        if (!this.hasLateAppends || draws.chance(0.5)) {
          return Effect.tap(log.append(entries), () => Effect.sync(() => this.countCopies(node, name, entries)))
        }
        const late = Effect.map(log.append(entries), () => count("log: an append arrives after its client gave up"))
        Queue.offerUnsafe(this.work, Effect.ignore(Effect.delay(late, draws.size(1, 8 * this.run.configuration.tempo))))
        return Effect.delay(new LogOutcomeUnknown({ engine, detail: "a proxy has closed the connection" }), 1)
      })
    const read: Log["read"] = (after, limit) =>
      Effect.suspend(() => {
        if (this.slowReader === node) return Effect.delay(read(after, limit), this.run.configuration.tempo)
        return log.read(after, draws.pick([1, limit, limit]))
      })
    return {
      name: log.name,
      limits: log.limits,
      append: (entries) =>
        Effect.map(
          this.guard(node, "append", append(entries)),
          (appended) => this.reportsPrevious ? appended : { ...appended, previous: undefined }
        ),
      head: this.guard(node, "head", log.head),
      read: (after, limit) =>
        this.guard(node, "read", read(after, limit)).pipe(
          Effect.tapErrorTag("LogCompacted", () => Effect.sync(() => count("log: a reader needs compacted entries")))
        ),
      news: Stream.flattenIterable(
        Stream.map(
          Stream.chunks(log.news),
          (positions) =>
            positions.flatMap((position) => this.losesNews ? [position, 1].slice(0, draws.between(0, 2)) : [position])
        )
      )
    }
  }

  /** A campaign waits for an engine that is away. */
  private leadership(node: string, log: Log): Pick<Log, "campaign"> {
    const refused = this.refusedCampaigns.get(node)! // see `connect`
    return {
      campaign: (candidate) =>
        Effect.sync(() => refused.delete(log.name)).pipe(
          Effect.andThen(this.guard(node, "campaign", log.campaign(candidate))),
          Effect.tapErrorTag("LogRefused", () => Effect.sync(() => refused.add(log.name))),
          Effect.catchTag("LogUnavailable", () => log.campaign(candidate)),
          Effect.map(({ lost, term }) => ({
            term,
            lost: Effect.tap(lost, () => Effect.sync(() => this.run.count("log: a leadership is lost")))
          }))
        )
    }
  }

  private images(node: string, log: Log): Pick<Log, "compact" | "snapshot"> {
    const { count } = this.run
    const newest = this.snapshots.get(log.name) ?? { position: 0, saves: 0 }
    this.snapshots.set(log.name, newest)
    const unlessReplaced = (position: number) => (piece: Uint8Array) => {
      if (newest.position <= position) return Effect.succeed(piece)
      count("log: a snapshot is replaced while it is read")
      return Effect.fail(new LogCompacted({ log: log.name, floor: newest.position }))
    }
    return {
      compact: (through) => this.guard(node, "compact", log.compact(through)),
      snapshot: {
        save: (snapshot) =>
          Effect.acquireUseRelease(
            Effect.sync(() => void (newest.saves++ > 0 && count("log: two snapshots are saved at once"))),
            () =>
              Effect.map(this.guard(node, "save", log.snapshot.save(snapshot)), () => {
                newest.position = Math.max(newest.position, snapshot.position)
              }),
            () => Effect.sync(() => newest.saves--)
          ),
        load: Effect.map(
          this.guard(node, "load", log.snapshot.load),
          Option.map(({ pieces, position }) => ({
            position,
            pieces: Stream.mapEffect(pieces, unlessReplaced(position))
          }))
        )
      }
    }
  }

  /** Injects one fault after the other. An interruption ends the present one. */
  readonly faults: Effect.Effect<void> = Effect.suspend(() => {
    const { allows, configuration: { tempo }, draws, tell, used } = this.run
    // a refusal has the most forms
    const allowed = [...faults, "log refusal", "log refusal"].filter((fault): fault is Fault => allows(fault))
    if (allowed.length === 0) return Effect.void
    return Effect.forever(
      Effect.gen({ self: this }, function*() {
        yield* Effect.sleep(draws.size(tempo / 5, 5 * tempo))
        const [fault, node] = [draws.pick(allowed), draws.pick(this.run.members())]
        used(fault)
        tell(`${fault} begins (${node})`)
        yield* this.begin(fault, node)
        yield* Effect.sleep(
          draws.size(fault === "slow reader" || draws.chance(0.3) ? 8 * tempo : tempo / 5, 10 * tempo)
        )
      }).pipe(Effect.ensuring(this.heal))
    )
  })

  private begin(fault: Fault, node: string): Effect.Effect<unknown> {
    const { memory, run: { draws, members } } = this
    const cut = (one: string) => Effect.andThen(memory.cut(one), memory.cut(leaseOf(one)))
    if (fault === "log pause" || fault === "log losses") this.stalledUntil = Number.POSITIVE_INFINITY
    switch (fault) {
      case "log outage":
        return Effect.forEach(members(), cut)
      case "log cut":
        return cut(node)
      case "log pause":
        return memory.pause
      case "log losses":
        return memory.setFaults({ loss: draws.pick([0.05, 0.3]), delay: draws.size(2, this.run.configuration.tempo) })
      case "late appends":
        return Effect.sync(() => this.hasLateAppends = true)
      case "lost news":
        return Effect.sync(() => this.losesNews = true)
      case "slow reader":
        return Effect.sync(() => this.slowReader = node)
      case "log refusal": {
        const [refused, reason] = [
          draws.shuffled(operations).slice(0, draws.pick([1, 1, 2, 4, 8, 8])),
          draws.pick(reasons)
        ]
        const nodes = draws.pick([[node], members()])
        this.run.tell(`${refused.join(", ")} at ${nodes.join(", ")}: ${reason}`)
        for (const one of nodes) for (const operation of refused) this.refusals.set(`${one} ${operation}`, reason)
        // an engine that refuses a campaign also refuses to renew a lease
        return Effect.forEach(refused.includes("campaign") ? nodes : [], (one) => memory.cut(leaseOf(one)))
      }
    }
  }

  private readonly heal: Effect.Effect<unknown> = Effect.suspend(() => {
    this.run.tell("the engine of the log is healthy")
    this.stalledUntil = Math.min(this.stalledUntil, this.run.now() + 4 * this.run.configuration.tempo)
    this.refusals.clear()
    this.slowReader = undefined
    this.hasLateAppends = this.losesNews = false
    return Effect.all([this.memory.heal, this.memory.resume, this.memory.setFaults({ delay: this.delay })])
  })
}

/** A node renews its leases on a connection of their own. */
const leaseOf = (node: string): string => `lease of ${node}`
