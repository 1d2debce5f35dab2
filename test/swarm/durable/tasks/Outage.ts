/**
 * Tasks of one shard fail until a service is repaired, which happens only after the faults have ended. Either they are more than
 * the window of the shard, or they are few, call an actor, and fail for longer than the keys of calls live.
 *
 * - A healthy task starts within a few seconds, however many others await a retry.
 * - Each call of a task has `once` and the time, and takes effect once.
 * - A task keeps its idempotency key and its place in its serial key, and the number of its attempt never goes back.
 * - `Hurry` ends the delays. All tasks then succeed, and leave no row.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Actor from "../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import { maxLosses, quarantined } from "../../../../src/durable/actors/internal/quarantine/Suspects.js"
import { CurrentOrigin, jobKeyLifetimeMillis } from "../../../../src/durable/actors/internal/step/Origin.js"
import { shardOfAdd } from "../../../../src/durable/tasks/internal/calls.js"
import { addOf } from "../../../../src/durable/tasks/internal/options.js"
import * as Task from "../../../../src/durable/tasks/Task.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import { together } from "../../workloads/callers.js"
import type { Cluster } from "../Cluster.js"
import type { Faults } from "../Faults.js"
import type { Finding } from "../Finding.js"
import { caller } from "../joints/setting.js"
import { day, hour, type Stage, stampOf } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"
import type { Load } from "../underFaults.js"
import { askShard, delayedIn, judgeOfStore, leftovers } from "./shards.js"

const events = {
  crowded: "tasks: a healthy task starts while more than a window fail",
  outlasted: "tasks: a call is repeated after the lifetime of its key"
}

export const rareEvents = Object.values(events)

/** At this tempo, a run lasts for days. */
export const slowTempo = 2 * hour

/** The time in which a healthy task must start, from the answer to its addition. */
const startMillis = 3_000

const once = "each call of a task takes effect once"

const shard = "0"
const windowSize = 32

/** The answer is true if the journal had the entry already. */
class Book
  extends Actor.Request("Book", { payload: { entry: Schema.String, stamp: Schema.String }, success: Schema.Boolean })
{}
class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}

const Journal = DurableActor.make("Journal", {
  messages: [Book, Read],
  state: Schema.Array(Schema.String),
  initial: () => []
}).on({
  Book: (entries, { entry }) => Actor.reply(entries.includes(entry), [...entries, entry]),
  Read: (entries) => Actor.reply(entries, entries)
})

const journal = DurableActor.ref(Journal, "all")

/** `salt` is chosen so that a task without keys belongs to the shard. */
const payload = { id: Schema.Int, salt: Schema.Int }

interface Entry {
  readonly id: number
  readonly isHealthy: boolean
  /** The task that was accepted before it with the same serial key. */
  readonly before: Entry | undefined
  readonly attempts: Array<
    { readonly at: number; readonly epoch: number; readonly key: string; readonly number: number }
  >
  isAccepted: boolean
  hasSucceeded: boolean
}

export class Outage implements Load {
  private readonly isForDays: boolean
  /** How long each attempt after the first hangs before it fails. */
  private readonly hangMillis: number
  private readonly kind: Task.Task<{ readonly id: number; readonly salt: number }>
  private readonly outboxCapacity: number | undefined
  private readonly size: number
  private readonly entries: Array<Entry> = []
  private readonly judgeStore: () => void
  private isRepaired = false
  private hasRetried = false

  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    private readonly faults: Faults,
    private readonly store: SharedStore
  ) {
    const { draws, setting: { tempo } } = stage
    this.isForDays = tempo === slowTempo
    this.hangMillis = !this.isForDays && draws.chance(0.5) ? draws.between(4, 8) * startMillis : 0
    // only `Hurry` ends a delay of a day before the run does
    const delay = this.isForDays ? draws.between(8, 40) * hour : this.hangMillis > 0 ? draws.size(1, 4 * tempo) : day
    this.kind = Task.make("Failing", { payload, retry: Schedule.spaced(delay), timeout: 400 * tempo })
    this.judgeStore = judgeOfStore(stage, store, [this.kind.definition])
    this.outboxCapacity = draws.pick([20, undefined, undefined])
    this.size = this.isForDays ? draws.between(2, 6) : draws.between(windowSize + 4, 2 * windowSize)
  }

  layerOf(process: Process) {
    const types = [Journal, this.kind.on(({ id }, context) => this.attempt(process, this.entries[id]!, context))]
    // a lack of slots may hold a healthy task up
    const options = { ...this.stage.setting.options, outboxCapacity: this.outboxCapacity, maxRunningJobs: undefined }
    return process.name === caller ? DurableActors.layerCaller(types, options) : DurableActors.layer(types, options)
  }

  clients() {
    const { draws, setting: { tempo } } = this.stage
    const client = () => Effect.delay(this.addFailing(), draws.between(0, tempo))
    const sampler = () => Effect.delay(Effect.sync(() => this.judgeStore()), 2 * tempo)
    return [client, client, client, client, sampler]
  }

  private get failing(): ReadonlyArray<Entry> {
    return this.entries.filter(({ before, isAccepted, isHealthy }) => isAccepted && !isHealthy && before === undefined)
  }

  /** Adds a failing task if there are too few. Some get a second one behind them in their serial key. */
  private addFailing(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { draws } = this.stage
      if (this.failing.length >= this.size) return
      const lane = draws.pick(["serialKey", "serialKey", "key", undefined])
      const { entry, keys } = yield* this.add({ isHealthy: false, lane })
      if (!entry.isAccepted || lane !== "serialKey" || draws.chance(0.6)) return
      yield* this.add({ isHealthy: draws.chance(0.5), before: entry, keys })
    })
  }

  private add({ before, isHealthy, keys: given, lane }: {
    readonly isHealthy: boolean
    readonly lane?: "key" | "serialKey" | undefined
    readonly before?: Entry
    readonly keys?: Partial<Task.Address>
  }) {
    return Effect.gen({ self: this }, function*() {
      const { cluster, entries, kind, kind: { definition }, stage: { tell } } = this
      const id = entries.length
      const entry: Entry = { id, isHealthy, before, attempts: [], isAccepted: false, hasSucceeded: false }
      entries.push(entry)
      const keysOf = (salt: number) => given ?? (lane === undefined ? {} : { [lane]: `${id}.${salt}` })
      let salt = 0
      while (shardOfAdd(definition, addOf(definition, { id, salt }, keysOf(salt))) !== shard) salt++
      const keys = keysOf(salt)
      const answer = yield* cluster.at(caller, Effect.isSuccess(Task.add(kind, { id, salt }, keys)))
      entry.isAccepted = Option.getOrElse(answer, () => false)
      tell(`the addition of task ${id} ${JSON.stringify({ ...keys, isHealthy })} returns ${entry.isAccepted}`)
      return { entry, keys }
    })
  }

  private attempt(
    process: Process,
    entry: Entry,
    { attempt, key }: { readonly attempt: number; readonly key: string }
  ) {
    return Effect.gen({ self: this }, function*() {
      const { count, now, tell, violation } = this.stage
      const { attempts, before, id } = entry
      const { epoch: { epoch } } = yield* CurrentOrigin
      const text = `attempt ${attempt} of task ${id} at ${process.name}`
      tell(`${text} begins, in the epoch ${epoch}`)
      this.faults.onStep(process.name)
      if (attempts.some((other) => other.key !== key)) violation("a task keeps its idempotency key", text)
      // the retry of a dead letter begins its Schedule again
      const isRetried = this.hasRetried && this.mayBeQuarantined(entry)
      if (!isRetried && attempts.some((other) => other.epoch <= epoch && other.number > attempt)) {
        violation("the number of an attempt never goes back", text)
      }
      if (before?.hasSucceeded === false && !this.mayBeQuarantined(before)) {
        violation("a serial key keeps its order", `${text} precedes task ${before.id}`)
      }
      if (now() - (attempts[0]?.at ?? now()) > jobKeyLifetimeMillis) count(events.outlasted)
      attempts.push({ at: now(), epoch, key, number: attempt })

      yield* this.book(`${id} before`)
      if (!entry.isHealthy && !this.isRepaired) {
        if (attempt > 1) yield* Effect.sleep(this.hangMillis)
        // each cause has a count of its own, up to a limit
        if (!this.isRepaired) return yield* Effect.fail(`a planted failure of ${"abcdefgh"[(id + attempt) % 8]}`)
      }
      yield* this.book(`${id} after`)
      entry.hasSucceeded = true
    }) as Effect.Effect<void, unknown, DurableActors.DurableActors> // the runtime gives each job its origin
  }

  /** A task that hangs while its host is killed again and again becomes a dead letter, which frees its serial key. */
  private mayBeQuarantined({ attempts }: Entry): boolean {
    const byNumber = Map.groupBy(attempts, ({ number }) => number)
    return this.hadDeadLetters && byNumber.values().some(({ length }) => length > maxLosses)
  }

  private get hadDeadLetters(): boolean {
    return this.hasRetried || this.store.keysOf("dead_letters").length > 0
  }

  /** Any other dead letter stays, and is a finding. */
  private readonly retryQuarantined = Stream.runForEach(DurableActors.deadLetters, ({ cause, key }) => {
    if (!cause.includes(quarantined)) return Effect.void
    this.hasRetried = true
    return DurableActors.resend(key, { force: true })
  })

  private book(entry: string) {
    if (!this.isForDays) return Effect.void
    const ask = DurableActor.ask(new Book({ entry, stamp: stampOf(this.stage) }), { once: entry })
    return Effect.map(Effect.flatMap(journal, ask), (isRepeated) => {
      if (isRepeated) this.stage.violation(once, `"${entry}" is booked twice`)
    })
  }

  readonly finish: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { cluster, kind: { definition }, stage: { eventually, setting: { tempo } } } = this
    const filled = () => this.failing.length < this.size ? `${this.failing.length} tasks are accepted` : undefined
    const additions = Effect.suspend(() => Effect.repeat(this.addFailing(), { times: this.size }))
    yield* eventually("calls succeed", Effect.map(additions, filled))
    if (!this.isForDays) yield* this.judgeHealthyTasks()

    this.isRepaired = true
    // an attempt that has just failed must first become a row
    yield* Effect.sleep(8 * tempo)
    for (const id of delayedIn(this.store, definition)) {
      const hurry = cluster.at(
        caller,
        Effect.isSuccess(askShard(definition, shard, new definition.messages.Hurry({ id })))
      )
      yield* eventually(
        "an operator is answered",
        Effect.map(hurry, (answer) => Option.contains(answer, true) ? undefined : "Hurry has failed")
      )
    }

    if (this.hadDeadLetters) {
      const retry = cluster.at(caller, Effect.isSuccess(this.retryQuarantined))
      yield* eventually(
        "an operator is answered",
        Effect.map(retry, (answer) => Option.contains(answer, true) ? undefined : "a retry has failed")
      )
    }

    let law = "an operator is answered"
    const entries = cluster.at(caller, Effect.option(Effect.flatMap(journal, DurableActor.ask(new Read()))))
    const obstacle = Effect.map(entries, (answer) => {
      const booked = Option.getOrUndefined(Option.flatten(answer))
      if (booked === undefined) return "the journal cannot be read"
      this.judgeStore()
      const [finding] = this.findings(booked)
      law = finding?.[0] ?? law
      return finding?.[1]
    })
    yield* eventually(() => law, obstacle)
    const stops = together([...cluster.nodes.values()].map((node) => node.stop))
    yield* eventually("nodes stop", Effect.as(stops, undefined))
  })

  private judgeHealthyTasks(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { count, draws, eventually, setting: { tempo }, violation } = this.stage
      const law = "healthy work is not held up"
      // first attempts take turns, so a healthy task may wait for those that were added before it
      const untried = () => this.failing.find(({ attempts }) => attempts.length === 0)
      yield* eventually(law, Effect.sync(() => untried() && `task ${untried()!.id} has made no attempt`))
      // a stop from the time of the faults waits for the attempts that hang
      const stopping = () => this.cluster.names.find((name) => this.cluster.machine(name).status === "stopping")
      yield* eventually("nodes stop", Effect.sync(() => stopping() && `${stopping()} is still stopping`))
      // the hosts that have returned take their partitions
      yield* Effect.sleep(16 * tempo)

      for (const lane of draws.shuffled(["serialKey", "key", undefined] as const)) {
        const { entry: { attempts, id, isAccepted } } = yield* this.add({ isHealthy: true, lane })
        yield* Effect.sleep(startMillis)
        this.judgeStore()
        if (attempts.length > 0) count(events.crowded)
        else violation(law, `task ${id} ${isAccepted ? `has not begun after ${startMillis} ms` : "is refused"}`)
      }
    })
  }

  private *findings(booked: ReadonlyArray<string>): Iterable<Finding> {
    const { entries, isForDays, kind, store } = this
    for (const { attempts, hasSucceeded, id, isAccepted } of entries) {
      if (!hasSucceeded && (isAccepted || attempts.length > 0)) {
        yield ["a hurried task succeeds", `task ${id} has made ${attempts.length} attempts`]
      }
      const own = booked.filter((entry) => entry.startsWith(`${id} `)).join()
      if (hasSucceeded && isForDays && own !== `${id} before,${id} after`) yield [once, `the journal has "${own}"`]
    }
    yield* leftovers(store, [kind.definition])
    for (const table of ["jobs", "reminders", "dead_letters"] as const) {
      for (const key of store.keysOf(table)) {
        yield ["a task that has ended leaves no row", `${table} has the row ${key}`]
      }
    }
  }
}
