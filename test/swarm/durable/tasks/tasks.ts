/**
 * Clients add, cancel and describe tasks, by calls and through the SQL inbox. An operator retries and discards, and a cron task
 * runs beside them. Hosts, links and the store fail.
 *
 * - An accepted task runs, and never early, unless it is replaced or cancelled. It succeeds or becomes a dead letter.
 * - A replaced or cancelled task does not begin, and the last addition of a key runs last.
 * - A serial key runs one task at a time, with its finalizers, by priority and then by arrival.
 * - A task that runs at most once begins again only if the operator retries it.
 * - `describe` and `cancel` see each committed addition and cancellation.
 * - If they lack the serial key of a task that waits or runs, they are refused, and a row of the inbox becomes a dead letter.
 * - A cron task runs no time early, its runs do not overlap, and it goes on after the faults.
 * - A task keeps its idempotency key, the number of its attempt and the progress of its Schedule. The retry of its dead letter
 *   keeps its place in its serial key.
 * - `onGiveUp` runs for each task that is given up and not replaced, before the next one of its serial key, and for no other.
 * - The state of a shard agrees with its rows, and at the end the tasks have no rows but their dead letters.
 *
 * Some seeds run `Outage.ts` instead.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Attempt as JobAttempt } from "../../../../src/durable/actors/internal/jobs/Attempt.js"
import { CurrentOrigin } from "../../../../src/durable/actors/internal/step/Origin.js"
import { addTaskBody, cancelTaskBody } from "../../../../src/durable/inbox/internal/tasks.js"
import { headOf, idOf } from "../../../../src/durable/tasks/internal/names.js"
import * as Task from "../../../../src/durable/tasks/Task.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import { together } from "../../workloads/callers.js"
import type { Cluster } from "../Cluster.js"
import type { Faults } from "../Faults.js"
import type { Finding } from "../Finding.js"
import { Connections } from "../inbox/Connections.js"
import { Messages } from "../inbox/Messages.js"
import { caller } from "../joints/setting.js"
import { operator } from "../Operator.js"
import type { Stage } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"
import { type Load, underFaults } from "../underFaults.js"
import { applicationOf, type Context, Failure, names } from "./application.js"
import { type Addition, type Attempt, type Call, History, type Script, type Target } from "./History.js"
import { Hosts, type Place } from "./Hosts.js"
import { Outage, rareEvents as ofOutage, slowTempo } from "./Outage.js"
import { askShard, judgeOfStore, leftovers } from "./shards.js"

export const rareEvents = [
  "tasks: a call follows a committed row",
  "tasks: a call has an unknown outcome",
  "tasks: a call lacks the serial key",
  "tasks: a row lacks the serial key",
  "tasks: a dead letter is retried",
  "tasks: a dead letter is discarded",
  "tasks: a job is discarded",
  "tasks: a task is dropped",
  "tasks: a shard is hurried",
  "tasks: onGiveUp runs",
  "tasks: a retried dead letter of a serial key begins",
  ...ofOutage,
  ...["Delayed", "Waiting", "Running", "Retrying", "Failed", "Succeeded", "Cancelled"].map((tag) =>
    `tasks: a key is ${tag}`
  )
]

export const tasks = (draws: Draws, observations: Observations): Effect.Effect<void, never, Scope.Scope> => {
  // the judges compare times of day with the virtual time
  observations.exclude(["clock jumps"])
  const variant = draws.fork("variant of tasks")
  if (variant.chance(0.7)) return underFaults("tasks", draws, observations, (...given) => new Trial(...given))
  return underFaults("tasks", draws, observations, (...given) => new Outage(...given), {
    tempos: [250, 500, slowTempo]
  })
}

type AtNode<A> = Effect.Effect<A, { readonly _tag: string }, DurableActors.DurableActors>

/** Notes the beginning of an attempt in the history. */
type Begin = (place: Place, text: string, running: JobAttempt) => Attempt

const idIn = ({ json }: { readonly json?: string | null | undefined }): number => JSON.parse(json!).payload.id // it is small

const isOfRow = ({ tag }: DurableActors.DeadLetter): boolean => tag.endsWith(".Cancel")

const deadLetters = Effect.map(
  Stream.runCollect(DurableActors.deadLetters),
  (all) => [...all].filter(({ type }) => type !== names.cron)
)

class Trial implements Load {
  private readonly application: ReturnType<typeof applicationOf>
  private readonly messages = new Messages()
  private readonly connections: Connections
  private readonly hosts: Hosts
  private readonly history: History
  private readonly judgeStore: () => void
  /** Most calls are about these few keys and serial keys. */
  private readonly targets: ReadonlyArray<Target>
  /** The latest time for which the cron task has begun, as a virtual time. */
  private cronTime = 0

  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    private readonly faults: Faults,
    private readonly store: SharedStore
  ) {
    const { draws } = stage
    const { once, retried } = this.application = applicationOf(stage)
    this.connections = new Connections(stage)
    this.hosts = new Hosts(stage, cluster, store)
    this.history = new History(stage, this.hosts)
    this.judgeStore = judgeOfStore(stage, store, this.kinds)
    this.targets = Array.from({ length: draws.between(3, 8) }, () => ({
      kind: draws.pick([retried, retried, once]),
      ...draws.chance(0.7) && { key: draws.pick(["k", "l", "m"]) },
      serialKey: draws.pick([undefined, "s", "s", "t"])
    }))
    // a slow statement crashes the step of the relay
    cluster.expectedDefect = /the SqlClient has not answered/
  }

  layerOf(process: Process) {
    const { application, connections, history, hosts, messages } = this
    const table = messages.tableOn((run) => connections.send(process, "a statement", () => Exit.succeed(run())))
    const onTask = (id: number, context: Context) => {
      const addition = history.additions[id]! // each payload is that of an addition
      const begin: Begin = (place, text, { job: { row } }) => {
        addition.task.address = { shard: row.id, seq: headOf(row.job).seq }
        return history.begin(place, text, addition, context)
      }
      return this.attempt(process, `task ${id}`, addition.task, begin, addition)
    }
    const onGiveUp = (id: number) => {
      const addition = history.additions[id]! // likewise
      const failures = id % 3 === 0 && addition.task.notices.length === 0 ? 1 : 0
      const script = { millis: addition.task.finalizerMillis, finalizerMillis: 0, failures }
      const begin: Begin = (place, text) => history.beginNotice(place, text, addition)
      return this.attempt(process, `onGiveUp of task ${id}`, script, begin)
    }
    const layer = application.layerOf(
      { table, onTask, onGiveUp, onTime: (time) => this.run(process, time) },
      process.name === caller
    )
    return Layer.provide(layer, hosts.storeOf(process))
  }

  clients() {
    const { allows, draws, setting: { tempo } } = this.stage
    const every = (most: number, act: () => Effect.Effect<unknown>) => () =>
      Effect.delay(Effect.suspend(act), draws.between(0, most * tempo))
    const pace = draws.pick([2, 4, 8])
    const client = every(pace, () => {
      const target = draws.pick(this.targets)
      return draws.chance(0.6) ? this.add(target) : this.ask(target)
    })
    const sampler = () => Effect.delay(Effect.sync(() => this.hosts.sample()), tempo / 2)
    const inspector = () => Effect.delay(Effect.sync(() => this.judgeStore()), tempo)
    return [
      client,
      client,
      client,
      client,
      client,
      client,
      every(12, () => this.slip()),
      sampler,
      inspector,
      ...allows("operator") ? [every(6, () => this.repair()), every(6, () => this.steer())] : [],
      ...allows("replays") ? [every(12, () => this.replay())] : []
    ]
  }

  private get kinds() {
    return [this.application.retried.definition, this.application.once.definition]
  }

  private drawScript(): Script {
    const { draws, setting: { tempo } } = this.stage
    return {
      millis: draws.chance(0.15) ? draws.between(2 * tempo, 12 * tempo) : draws.size(1, 2 * tempo),
      finalizerMillis: draws.chance(0.3) ? draws.size(tempo / 10, 3 * tempo) : 0,
      failures: draws.pick([0, 0, 0, 0, 1, 2, 3, Infinity])
    }
  }

  private run(process: Process, time: Date): Effect.Effect<void, Failure> {
    const { now, setting: { beginning }, violation } = this.stage
    const dueAt = time.getTime() - beginning
    if (now() < dueAt) violation("no time of a cron task runs early", `that of ${dueAt}`)
    this.cronTime = Math.max(this.cronTime, dueAt)
    return this.attempt(
      process,
      `the run of ${dueAt}`,
      this.drawScript(),
      (place, text) => this.history.beginCron(place, text)
    )
  }

  private attempt(
    process: Process,
    name: string,
    script: Script,
    note: Begin,
    addition?: Addition
  ): Effect.Effect<void, Failure> {
    const { faults, history, stage: { isHealed, now, setting: { options: { lostAfter } }, tell } } = this
    const text = `${name} at ${process.name}`
    const begin = Effect.map(CurrentOrigin, ({ epoch: { env, epoch, partition }, job }) => {
      tell(`${text} begins, in the epoch ${epoch} of partition ${partition}`)
      faults.onStep(process.name)
      // it may have waited for its shard, and that time counts towards `handoverTimeout`
      const running = job as JobAttempt // a task runs as a job
      return note({ process, partition, epoch, since: now() - (env.tasks.now() - running.since) }, text, running)
    })
    return Effect.acquireUseRelease(
      begin as Effect.Effect<Attempt>, // the runtime gives each job its origin
      (attempt) =>
        Effect.gen(function*() {
          const rest = Math.min(script.millis, lostAfter)
          yield* Effect.sleep(script.millis - rest)
          const [longAgo, wasHealed] = [history.tick(), isHealed()]
          yield* Effect.sleep(rest)
          if (addition !== undefined && rest === lostAfter) history.judgeRunning(addition, attempt, longAgo, wasHealed)
          const number = addition?.task.attempts.length ?? 1
          const status = 502 + number % 2
          if (number <= script.failures) return yield* new Failure({ message: `a planted failure ${status}`, status })
        }),
      (attempt, exit) =>
        Effect.gen(function*() {
          attempt.outcome = Exit.isSuccess(exit) ? "success" : Exit.hasInterrupts(exit) ? "interruption" : "failure"
          tell(`${text} ends by ${attempt.outcome}, and has a finalizer of ${script.finalizerMillis} ms`)
          if (script.finalizerMillis > 0) yield* Effect.sleep(script.finalizerMillis)
          attempt.to = history.tick()
        })
    )
  }

  private callOf(verb: string, target: Target, more = {}): Call {
    const { key, kind, serialKey } = target
    const text = `${verb} (${kind.name} ${JSON.stringify({ key, serialKey, ...more })})`
    const { epochs } = this.store
    return { ...target, text, epochs, from: this.history.tick(), to: Infinity, appliedBy: Infinity, isVoid: false }
  }

  /** Adds a task with both keys for later, and then asks about its key alone. */
  private slip(): Effect.Effect<unknown> {
    const { application: { once, retried }, stage: { draws, setting: { tempo } } } = this
    const target = { kind: draws.pick([retried, once]), key: "n" }
    const add = this.add({ ...target, serialKey: draws.pick(["s", "u"]) }, 10 * tempo)
    return Effect.andThen(add, Effect.replicateEffect(Effect.suspend(() => this.ask(target)), 4))
  }

  private add(target: Target, after?: number): Effect.Effect<unknown> {
    const { history, stage: { draws, now, setting: { beginning, tempo } } } = this
    const { key, kind, serialKey } = target
    const id = history.additions.length
    const priority = draws.pick([0, 0, 0, -1, 1])
    const delay = after ?? (draws.chance(0.25) ? draws.size(tempo / 10, 10 * tempo) : undefined)
    const dueAt = delay && now() + delay
    const time = dueAt === undefined ? {} : draws.pick([{ after: delay }, { at: new Date(beginning + dueAt) }])
    const options = { key, serialKey, priority, ...time }
    const task = { ...this.drawScript(), id, priority, dueAt, attempts: [], notices: [], retries: 0, discards: 0 }
    const addition = { ...this.callOf(`task ${id}`, target, { priority, dueAt }), id, task }
    history.additions.push(addition)
    if (draws.chance(0.3)) return this.insert(addition, addTaskBody(kind.definition, { id }, options))
    return this.call(addition, Task.add(kind, { id }, options), () => {})
  }

  private ask(target: Target): Effect.Effect<unknown> {
    const { history, stage: { count, draws } } = this
    const { key, kind, serialKey } = target
    if (key === undefined) return Effect.void
    const address = { key, serialKey }
    if (draws.chance(0.5)) {
      const call = this.callOf("describe", target)
      return this.call(call, Task.describe(kind, address), ({ _tag }) => {
        count(`tasks: a key is ${_tag}`)
        history.judgeAnswer(call, !["Cancelled", "Succeeded", "Unknown"].includes(_tag))
        if (_tag === "Unknown") history.judgeMiss(call)
      })
    }
    const call = this.callOf(`cancellation ${history.cancellations.length}`, target)
    history.cancellations.push(call)
    if (draws.chance(0.3)) return this.insert(call, cancelTaskBody(kind.definition, address))
    return this.call(call, Task.cancel(kind, address), (isFound) => {
      history.judgeAnswer(call, isFound)
      if (!isFound) history.judgeMiss(call)
    })
  }

  private call<A>(call: Call, effect: AtNode<A>, onAnswer: (answer: A) => void): Effect.Effect<unknown> {
    const { cluster, history, stage: { count, draws, tell, violation } } = this
    const node = draws.pick([caller, ...cluster.names])
    if (cluster.machine(node).status !== "running") return Effect.sync(() => call.isVoid = true)
    tell(`${node} calls: ${call.text}`)
    const recorded = Effect.match(effect, {
      onSuccess: (answer) => {
        tell(`${call.text} returns ${JSON.stringify(answer)}`)
        onAnswer(answer)
        history.onAnswer(call)
      },
      onFailure: (error) => {
        tell(`${call.text} fails: ${String(error)}`)
        call.isVoid = error._tag !== "OutcomeUnknown"
        const serialKey = /has the serial key "(\w+)"/.exec(String(error))?.[1]
        if (serialKey !== undefined) history.judgeRefusal(call, serialKey)
        if (call.isVoid && call.task?.attempts[0] !== undefined) violation("a refused task does not run", call.text)
      }
    })
    // the end of its node also leaves the outcome unknown
    return Effect.map(cluster.at(node, recorded), () => {
      if (call.to === Infinity && !call.isVoid) count("tasks: a call has an unknown outcome")
    })
  }

  /** One transaction of the application, which needs no node. */
  private insert(call: Call, body: Effect.Effect<string>): Effect.Effect<void> {
    const { history, messages, stage: { draws, setting: { tempo }, tell } } = this
    return Effect.gen(function*() {
      const transaction = messages.begin()
      transaction.insert(yield* body)
      call.isVoid = true
      yield* Effect.sleep(draws.size(1, tempo))
      if (draws.chance(0.1)) return transaction.rollback()
      tell(`${call.text} commits`)
      transaction.commit()
      call.isVoid = false
      call.to = history.tick()
    })
  }

  /** Retries or discards a dead letter, or discards a job. */
  private repair(): Effect.Effect<unknown> {
    const { cluster, history, stage: { count, draws, tell } } = this
    const what = draws.pick(["a dead letter is retried", "a dead letter is discarded", "a job is discarded"])
    const repair = Effect.gen({ self: this }, function*() {
      const calls = yield* operator
      const listed = what === "a job is discarded"
        ? (yield* calls.due({})).items.filter(({ kind, tag }) => kind === "job" && tag.endsWith(".Run"))
          .filter(({ type }) => type !== names.cron)
        : yield* this.letters
      if (listed.length === 0) return
      const item = draws.pick<typeof listed[number]>(listed)
      const { task } = history.additions[idIn(item)]!
      if (what === "a dead letter is retried") return yield* this.retry({ key: item.key, json: item.json ?? undefined })
      tell(`${what}: that of task ${task.id}`)
      task.discards++
      const isDone = yield* DurableActors.discard(item.key)
      tell(`the repair of task ${task.id} returns ${isDone}`)
      if (isDone) count(`tasks: ${what}`)
    })
    return cluster.at(caller, Effect.ignore(repair))
  }

  private readonly letters = Effect.tap(
    Effect.map(deadLetters, (all) => all.filter((one) => !isOfRow(one))),
    (letters) => Effect.sync(() => {
      for (const letter of letters) this.history.additions[idIn(letter)]!.task.wasDead = true
    })
  )

  private retry(letter: Pick<DurableActors.DeadLetter, "json" | "key">) {
    return Effect.gen({ self: this }, function*() {
      const { history, stage: { count, tell } } = this
      const { task } = history.additions[idIn(letter)]!
      const from = history.tick()
      tell(`a dead letter is retried: that of task ${task.id}`)
      task.retries++
      const isDone = yield* DurableActors.resend(letter.key, { force: true })
      tell(`the retry of task ${task.id} returns ${isDone}`)
      if (!isDone) return
      task.retry = { from, to: history.tick() }
      count("tasks: a dead letter is retried")
    })
  }

  /** Retries all dead letters, from the oldest task or in any order. */
  private replay(): Effect.Effect<unknown> {
    const { cluster, stage: { draws } } = this
    const replay = Effect.flatMap(this.letters, (letters) =>
      Effect.forEach(
        draws.chance(0.5) ? draws.shuffled(letters) : letters.toSorted((a, b) => idIn(a) - idIn(b)),
        (letter) => this.retry(letter)
      ))
    return cluster.at(caller, Effect.ignore(replay))
  }

  /** Hurries or drops a recent task without a key that has begun. */
  private steer(): Effect.Effect<unknown> {
    const { cluster, history, stage: { count, draws, tell } } = this
    // the id of a key may be that of a later task, which must not run early
    const begun = history.additions.filter(({ key, task }) => key === undefined && task.address !== undefined)
    if (begun.length === 0) return Effect.void
    const addition = draws.pick(
      begun.toSorted((a, b) => b.task.attempts.at(-1)!.from - a.task.attempts.at(-1)!.from).slice(0, 4)
    )
    const { kind, kind: { definition }, task: { address, id } } = addition
    const { seq, shard } = address!
    if (draws.chance(0.4)) {
      // it takes no rows from the inbox, so it has no serial key here
      const call = this.callOf(`the drop of task ${id}`, { kind, id })
      history.cancellations.push(call)
      return this.call(
        call,
        askShard(definition, shard, new definition.messages.Drop({ task: { key: "", serialKey: "", seq } })),
        (isFound) => {
          if (isFound) count("tasks: a task is dropped")
          history.judgeAnswer(call, isFound)
        }
      )
    }
    const row = idOf({ key: "", serialKey: "", seq })
    tell(`the shard ${shard} of ${kind.name} is hurried: "${row}"`)
    const hurry = askShard(definition, shard, new definition.messages.Hurry({ id: row }))
    return cluster.at(
      caller,
      Effect.ignore(Effect.map(hurry, (isDone) => isDone && count("tasks: a shard is hurried")))
    )
  }

  readonly finish: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { cluster, stage: { eventually, now } } = this
    const healedAt = now()
    let law = "an operator is answered"
    const obstacle = Effect.map(cluster.at(caller, Effect.option(deadLetters)), (answer) => {
      const letters = Option.getOrUndefined(Option.flatten(answer))
      if (letters === undefined) return "the dead letters cannot be listed"
      this.judgeStore()
      const [finding] = this.findings(letters, healedAt)
      law = finding?.[0] ?? law
      return finding?.[1]
    })
    yield* eventually(() => law, obstacle)
    const stops = together([...cluster.nodes.values()].map((node) => node.stop))
    yield* eventually("nodes stop", Effect.as(stops, undefined))
  })

  /** Judges the dead letters of the cancellations in the inbox. */
  private *findingsOfRows(letters: ReadonlyArray<DurableActors.DeadLetter>): Iterable<Finding> {
    const { history: { additions, missedRows }, stage: { count } } = this
    const isAbout = ({ cause, type }: DurableActors.DeadLetter, { key, kind }: Call) =>
      type === kind.name && cause.includes(`the key "${key}" has the serial key`)
    if (missedRows.length > 0) count("tasks: a row lacks the serial key")
    for (const row of missedRows) {
      if (letters.some((letter) => isAbout(letter, row))) continue
      yield ["a row that lacks the serial key becomes a dead letter", row.text]
    }
    for (const letter of letters) {
      if (additions.some((one) => isAbout(letter, one) && letter.cause.includes(`key "${one.serialKey}"`))) continue
      yield ["only a row that lacks the serial key becomes a dead letter", letter.cause]
    }
  }

  private *findings(all: ReadonlyArray<DurableActors.DeadLetter>, healedAt: number): Iterable<Finding> {
    const { cronTime, history, messages, store } = this
    const letters = all.filter((one) => !isOfRow(one))
    if (messages.waiting.length > 0) yield ["the inbox empties", `it has ${messages.waiting.length} rows`]
    if (cronTime < healedAt) yield ["a cron task runs after the faults", `its last time is ${cronTime}`]
    const other = letters.find(({ tag }) => !tag.endsWith(".Run"))
    if (other !== undefined) yield ["only tasks become dead letters", `${other.tag}: ${other.cause}`]
    yield* this.findingsOfRows(all.filter(isOfRow))
    const dead = new Set(letters.map(idIn))
    yield* history.unfinished(dead)
    if (this.application.hasOnGiveUp) yield* history.unnoticed(dead)
    yield* leftovers(store, this.kinds)
    const isOfTask = (text: string) => text.includes(names.retried) || text.includes(names.once)
    for (const table of ["actors", "jobs", "outbox", "reminders"] as const) {
      for (const [key, value] of store.rowsOf(table)) {
        const isLeft = table === "actors"
          ? isOfTask(key) && !/^\w+\/\d+$/.test(key)
          : isOfTask(key + Buffer.from(value).toString())
        if (isLeft) yield ["a task that has ended leaves no row", `${table} has the row ${key}`]
      }
    }
  }
}
