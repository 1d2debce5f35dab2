/**
 * An application adds rows to the SQL inbox, and the work that they start changes its tables in `once`. The real relay and the
 * real sweep of receipts run against a database in memory. Hosts, links, the store and that database fail.
 *
 * ```
 * orders, faults and perhaps a backup -> heal -> perhaps freeze a host -> perhaps judge
 *   -> perhaps restore, and more orders -> judge
 * ```
 * - A committed row takes effect once, and any other never. An actor gets its rows in order.
 * - A job, an activity, a compensation and an item each change the tables once.
 * - A receipt stays while its work can run, and goes afterwards.
 * - A call about an execution does not overtake its committed start.
 * - A paused store takes no rows. Any other empties the inbox.
 * - Only work with three attempts may be quarantined. It ends when an operator has let it go on.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import * as ActorArchive from "../../../../src/durable/actors/ActorArchive.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import { OperationRefused } from "../../../../src/durable/actors/internal/errors.js"
import * as ActorWorkflows from "../../../../src/durable/workflows/ActorWorkflows.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import { together } from "../../workloads/callers.js"
import { download } from "../Backup.js"
import type { Cluster } from "../Cluster.js"
import type { Faults } from "../Faults.js"
import type { Finding } from "../Finding.js"
import { caller } from "../joints/setting.js"
import { obstacleOf } from "../Operator.js"
import type { Stage } from "../Setting.js"
import type { SharedStore, Traits } from "../SharedStore.js"
import { type Load, underFaults } from "../underFaults.js"
import { cancel, cancellation, type Design, kinds, layerOf, ledgers, message, read } from "./application.js"
import { Connections } from "./Connections.js"
import { Messages } from "./Messages.js"
import { describe, type Order, Orders, type Restore, restores, type Tables } from "./Orders.js"
import { rareEvents as ofReceipts } from "./Receipts.js"
import { rareEvents as ofWorkers, Workers } from "./Workers.js"

const events = {
  overtaken: "inbox: a row commits after a later one",
  paused: "inbox: rows wait in a paused store",
  cancelled: "inbox: an execution is interrupted right after its commit",
  described: "inbox: an execution is described right after its commit"
}

const eventOf = (restore: Restore) => `inbox: a restore of ${restore}`

export const rareEvents = [...Object.values(events), ...restores.map(eventOf), ...ofReceipts, ...ofWorkers]

/** The sweep runs every 20 seconds, and the faults must outlast a few of its rounds. */
const tempos = [1_000, 2_000]

/** The quarantine takes work whose host was lost this often while it ran alone. */
const maxLosses = 3

const traitsOf = (draws: Draws): Traits => ({
  foreignWrites: "always",
  reads: draws.pick(["lagging", "latest"]),
  isArchived: true
})

export const inbox = (draws: Draws, observations: Observations): Effect.Effect<void, never, Scope.Scope> =>
  underFaults("inbox", draws, observations, (...given) => new Trial(...given), { tempos, traitsOf })

interface Backup {
  /** Restores it while no node runs. Returns why it could not. */
  readonly restore: Effect.Effect<string | undefined>
  /** The orders that had been placed when it ended. */
  readonly known: ReadonlySet<Order>
}

class Trial implements Load {
  private readonly design: Design
  private readonly orders = new Orders()
  private readonly messages = new Messages()
  private readonly connections: Connections
  private readonly workers: Workers
  private readonly restore: Restore | undefined
  private readonly isPaused: boolean
  private backup: Backup | undefined
  private placed = 0

  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    private readonly faults: Faults,
    private readonly store: SharedStore
  ) {
    const { draws, setting: { options, tempo } } = stage
    this.design = {
      options: { ...options, maxJobAttempts: 1_000, outboxCapacity: draws.pick([3, 20, undefined]) },
      pollMillis: draws.pick([tempo / 20, tempo / 2, 2 * tempo]),
      lease: 3 * options.lostAfter
    }
    this.connections = new Connections(stage)
    this.workers = new Workers(stage, { cluster, faults, store }, this.connections, this.orders)
    this.restore = draws.chance(0.6) ? draws.pick(restores) : undefined
    this.isPaused = this.restore === "only Synod's data"
    // a slow statement crashes the step of the relay, and an attempt that was replaced dies in `once`
    cluster.expectedDefect = /the SqlClient has not answered|this attempt may not change the database/
  }

  layerOf(process: Process) {
    const { connections, faults, messages, orders, stage: { violation }, workers } = this
    const table = messages.tableOn((run) => connections.send(process, "a statement", () => Exit.succeed(run())))
    const onMessage = (id: string): void => {
      if (!orders.get(id).isCommitted) violation("only a committed row takes effect", `${id} reaches its ledger`)
      faults.onStep(process.name)
    }
    return layerOf(this.design, { ...workers.at(process), table, onMessage }, process.name === caller)
  }

  clients(duration: number) {
    const { draws, setting: { tempo } } = this.stage
    const client = () => Effect.delay(this.transact, draws.between(0, 6 * tempo))
    const dueAt = this.stage.now() + draws.between(0, duration)
    // a backup from before the claim of the inbox would be that of another cluster
    const isDue = () => this.backup === undefined && this.messages.owner !== undefined && this.stage.now() >= dueAt
    const operator = () => Effect.delay(Effect.suspend(() => isDue() ? this.backUp : Effect.void), tempo >> 1)
    return [client, client, client, ...this.restore === undefined ? [] : [operator]]
  }

  /** One transaction of the application, which needs no node. */
  private readonly transact: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { messages, orders, stage: { count, draws, setting: { tempo }, tell } } = this
    const transaction = messages.begin()
    const own: Array<Order> = []
    for (let left = draws.between(1, 3); left > 0; left--) {
      const id = `order-${this.placed++}`
      const kind = draws.chance(0.5) ? message : draws.pick(kinds)
      const ledger = draws.pick(ledgers)
      const rows = (yield* kind.rowsOf(id, ledger)).map((body) => transaction.insert(body))
      own.push(orders.add({ id, kind, ledger, rows }, own))
      yield* Effect.sleep(draws.size(1, draws.chance(0.1) ? 10 * tempo : 100))
    }
    const commits = draws.chance(0.8)
    tell(`${own.map(describe).join(" ")} ${commits ? "commit" : "roll back"}`)
    if (!commits) return transaction.rollback()

    const later = orders.all.slice(orders.all.indexOf(own[0]!))
    if (later.some(({ isCommitted }) => isCommitted)) count(events.overtaken)
    transaction.commit()
    for (const order of own) orders.commit(order)
    if (draws.chance(0.5)) yield* together(own.map((order) => this.describe(order)))
    yield* together(own.filter(({ kind }) => kind === cancellation).map((order) => this.cancel(order)))
  })

  /** The methods of the engine die where others fail. */
  private cancel({ id }: Order): Effect.Effect<void> {
    const { cluster, messages, stage: { count, draws, tell } } = this
    const call = Effect.catchCause(Effect.asSome(cancel(id)), () => Effect.succeedNone)
    // each node has the engine
    const answer = cluster.at(draws.pick(cluster.names), call as Effect.Effect<Option.Option<string>>)
    return Effect.map(Effect.map(answer, Option.flatten), (payment) => {
      if (Option.isNone(payment)) return
      tell(`${id} is cancelled, and then paid`)
      count(events.cancelled)
      const transaction = messages.begin()
      transaction.insert(payment.value)
      transaction.commit()
    })
  }

  /** Any failure is allowed, except the claim that the execution does not exist. */
  private describe(order: Order): Effect.Effect<unknown> {
    const { cluster, stage: { count, draws, violation } } = this
    const { workflow } = order.kind
    if (workflow === undefined) return Effect.void
    const node = draws.pick(cluster.names)
    const call = Effect.match(ActorWorkflows.describe(workflow, order.id), {
      onSuccess: () => count(events.described),
      onFailure: (error) => {
        if (!(error instanceof OperationRefused) || error.reason !== "NotFound") return
        violation("a committed execution exists", `${node} denies ${order.id}: ${error.message}`)
      }
    })
    return cluster.at(node, call)
  }

  private get tables(): Tables {
    const { changes, stored } = this.workers.receipts
    return { rows: new Set(this.messages.waiting.map(({ id }) => id)), changes, receipts: new Set(stored.flat()) }
  }

  /** The database is copied at one instant. Synod's own backup takes time, and a fault may end it. */
  private readonly backUp: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { cluster, messages, orders, stage: { tell }, store, workers } = this
    const restore = this.restore! // only such a run takes a backup
    tell(`a backup of ${restore} begins`)
    const adapt = orders.mark(this.tables)
    const rewinds = [
      ...restore === "only Synod's data" ? [] : [messages.backUp(), workers.receipts.backUp()],
      ...restore === "one database" ? [store.backUp()] : []
    ]
    let importing: Effect.Effect<string | undefined> = Effect.succeed(undefined)
    if (restore === "only Synod's data") {
      const pieces = Option.flatten(yield* cluster.at(caller, Effect.option(download)))
      if (Option.isNone(pieces)) return
      importing = obstacleOf(store.replace(ActorArchive.importStream(Stream.fromIterable(pieces.value))))
      // the operator lets the restored store take the inbox over
      rewinds.push(() => {
        messages.owner = undefined
      })
    }
    const rewind = Effect.sync(() => {
      adapt(restore, this.tables)
      for (const one of rewinds) one()
    })
    this.backup = { restore: Effect.andThen(rewind, importing), known: new Set(orders.all) }
  })

  readonly finish: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { backup, stage: { draws, setting: { hosts } }, workers } = this
    if (hosts.length > 1 && draws.chance(0.5)) yield* this.within("calls end", workers.freeze(this.transact))
    if (backup === undefined || draws.chance(0.4)) yield* this.settle
    if (backup !== undefined) yield* Effect.andThen(this.restoreFrom(backup), this.settle)
    yield* this.within("nodes stop", this.stopAll)
  })

  private readonly stopAll = Effect.suspend(() => together([...this.cluster.nodes.values()].map((node) => node.stop)))

  private restoreFrom({ known, restore }: Backup): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { cluster, orders, stage: { count, eventually, setting: { tempo }, tell, violation } } = this
      // a node that is down is started again within a tempo
      yield* Effect.sleep(2 * tempo)
      for (const name of cluster.names) cluster.machine(name).kill()
      this.connections.onRestore()
      tell(`the backup is restored${this.isPaused ? ", and paused" : ""}`)
      count(eventOf(this.restore!)) // it has a backup
      const error = yield* restore
      if (error !== undefined) return violation("a backup can be restored", error)
      for (const name of cluster.names) cluster.revive(name)
      // the relay may still remove the rows that it had taken before the backup
      const mayLeave = new Set(orders.all.filter((order) => known.has(order) || !this.isWaiting(order)))
      yield* this.within("calls end", together([this.transact, this.transact, this.transact]))
      if (!this.isPaused) return

      yield* Effect.sleep(6 * tempo)
      const held = orders.all.filter((order) => order.isCommitted && !mayLeave.has(order))
      const taken = held.find((order) => !this.isWaiting(order))
      if (taken !== undefined) violation("a paused store takes no rows", `${describe(taken)} has left the inbox`)
      if (held.length > 0) count(events.paused)
      const resume = cluster.at(caller, obstacleOf(DurableActors.resume("store")))
      yield* eventually("an operator is answered", Effect.map(resume, Option.getOrElse(() => "its caller has ended")))
    })
  }

  private isWaiting({ rows }: Order): boolean {
    return rows.every((row) => this.messages.waiting.some(({ id }) => id === row))
  }

  /** Waits until nothing contradicts the model. The last finding is the violation. */
  private readonly settle: Effect.Effect<void> = Effect.suspend(() => {
    let property = "actors answer"
    const obstacle = Effect.map(this.cluster.at(caller, Effect.option(Effect.forEach(ledgers, read))), (answer) => {
      const lists = Option.getOrUndefined(Option.flatten(answer))
      const [finding] = lists === undefined
        ? [["actors answer", "a ledger cannot be read"]]
        : this.findings(lists.flat())
      property = finding?.[0] ?? property
      return finding?.[1]
    })
    return this.stage.eventually(() => property, Effect.andThen(this.endQuarantines, obstacle))
  })

  /** Random kills can look like poison. An operator then resends the job, or resumes the execution. The next round repeats a failure. */
  private readonly endQuarantines: Effect.Effect<unknown> = Effect.suspend(() => {
    const { cluster, orders, stage: { tell } } = this
    const suspects = orders.all.filter(({ attempts }) => attempts >= maxLosses)
    if (suspects.length === 0) return Effect.void
    const release = Effect.fnUntraced(function*(order: Order) {
      const { id, kind: { workflow } } = order
      if (workflow !== undefined) {
        const { cause } = yield* ActorWorkflows.describe(workflow, id)
        if (cause?.includes("quarantined") !== true) return
        tell(`${describe(order)} is resumed after its quarantine`)
        yield* ActorWorkflows.resume(workflow, id)
        return
      }
      for (const { cause, json, key, tag } of yield* Stream.runCollect(DurableActors.deadLetters)) {
        if (tag !== "Job" || json?.includes(JSON.stringify(id)) !== true || !cause.includes("quarantined")) continue
        tell(`${describe(order)} is resent after its quarantine`)
        yield* DurableActors.resend(key)
      }
    })
    return cluster.at(caller, Effect.forEach(suspects, (order) => Effect.ignore(release(order))))
  })

  private *findings(noted: ReadonlyArray<string>): Iterable<Finding> {
    const { messages, orders, store, workers } = this
    if (messages.waiting.length > 0) yield ["the inbox empties", `it has ${messages.waiting.length} rows`]
    for (const table of ["outbox", "jobs"] as const) {
      const [key] = store.keysOf(table)
      if (key !== undefined) yield ["work ends", `${table} has the row ${key}`]
    }
    // the dead letter of a malformed row names its id
    const letters = store.rowsOf("dead_letters").map(([, value]) => Buffer.from(value).toString())
      // these two kinds are paid for after their interruption, so that signal has no effect
      .filter((text) =>
        !["cancellation", "interruption"].some((one) =>
          text.includes(`a signal had no effect, because the execution ${one}/`)
        )
      )
    const dead = letters.flatMap((text) => orders.all.find(({ rows }) => text.includes(rows[0]!))?.id ?? [])
    if (dead.length < letters.length) yield ["work ends", `a dead letter is among ${JSON.stringify(letters)}`]
    yield* orders.judge([...noted, ...dead], workers.receipts.changes)
    yield* workers.leftovers()
  }

  private within(law: string, effect: Effect.Effect<unknown>): Effect.Effect<void> {
    return this.stage.eventually(law, Effect.as(effect, undefined))
  }
}
