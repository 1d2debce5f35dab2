/**
 * An application makes the usual mistakes under default settings, while hosts restart and crash, and links and the store fail.
 * The judges read its books, and allow only the right effect or a refusal that somebody can see.
 *
 * - A loop whose activities have one name pays each person once, also at a bank that goes by `Activity.idempotencyKey`.
 * - In each kind of work that runs again, `once` and a key have one effect and one answer, and `eachAttempt` has one effect for each
 *   answered call. A call without an option has none.
 * - A key that is repeated after days has no second effect, and another payload under a used key is refused.
 * - Each booking of a workflow whose other branch fails is cancelled, also if a child has made it.
 * - A defect refunds nothing.
 * - Sends arrive in order, although their receiver fails for a while.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import { quarantined } from "../../../../src/durable/actors/internal/quarantine/Suspects.js"
import * as ActorWorkflows from "../../../../src/durable/workflows/ActorWorkflows.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import type { Cluster } from "../Cluster.js"
import type { Faults } from "../Faults.js"
import { type Call, insist } from "../insist.js"
import { caller } from "../joints/setting.js"
import { day, minute, type Stage, stampOf } from "../Setting.js"
import { type Load, underFaults } from "../underFaults.js"
import * as Bank from "./application.js"
import { entriesOf, rareEvents as ofRetries, Retries } from "./Retries.js"

const events = [
  "a loop pays everybody",
  "a key is repeated after its answer has expired",
  "a start is repeated after its history has expired",
  "another payload is refused",
  "a booking beside a failed branch is cancelled",
  "the booking of a child is cancelled",
  "a defect holds an execution",
  "a receiver fails for over a second"
] as const

export const rareEvents = [...events.map((event) => `mistakes: ${event}`), ...ofRetries]

/** In some seeds everything is so slow that keys and executions reach their default ages. */
const slowTempo = 20 * minute

/** Three kills in a row look like an execution that ends its process, so an operator must resume it. */
const resumeQuarantined = Effect.flatMap(
  ActorWorkflows.list({ status: "blocked" }),
  ({ items }) =>
    Effect.forEach(
      items.filter(({ cause }) => cause?.includes(quarantined)),
      ({ executionId, workflow }) => ActorWorkflows.resume(workflow, executionId)
    )
)

export const mistakes = (draws: Draws, observations: Observations): Effect.Effect<void, never, Scope.Scope> =>
  underFaults("mistakes", draws, observations, (stage, cluster, faults) => new Trial(stage, cluster, faults), {
    tempos: [250, 250, 500, 500, slowTempo]
  })

type Entries = ReadonlyArray<string>

/** Returns what is still missing. It reports a wrong effect at once. */
type Judge = Effect.Effect<string | undefined>

class Trial implements Load {
  private orders = 0
  private readonly retries: Retries
  private readonly judges: Array<readonly [law: string, judge: Judge]> = []
  private readonly failuresLeft = new Map<string, number>()
  private readonly outages = new Map<string, { readonly entry: string; readonly millis: number; since?: number }>()
  /** The payments of the outside bank, by their orders and their keys. */
  private readonly payments = new Map<string, Map<string, string>>()

  constructor(private readonly stage: Stage, private readonly cluster: Cluster, private readonly faults: Faults) {
    this.retries = new Retries(stage)
    cluster.expectedDefect = /Enter for Book "\S+" makes a change/ // careless work
  }

  layerOf(process: Process) {
    const { handoverTimeout, lostAfter, timeout } = this.stage.setting.options
    const options = { handoverTimeout: Math.min(handoverTimeout, minute), lostAfter, timeout }
    return process.name === caller
      ? Bank.callerOf(options)
      : Bank.hostOf(options, this.worldAt(process.name), this.retries)
  }

  private worldAt(host: string): Bank.World {
    const { failuresLeft, faults, outages, payments, stage: { draws, now } } = this
    const delay = Effect.suspend(() => {
      faults.onStep(host)
      return Effect.sleep(draws.size(1, 1_000))
    })
    return {
      delay,
      lease: 3 * this.stage.setting.options.lostAfter,
      stamp: () => stampOf(this.stage),
      provider: (order) =>
        Effect.flatMap(delay, () => {
          const left = failuresLeft.get(order) ?? 0
          failuresLeft.set(order, left - 1)
          return left > 0 ? Effect.fail("planted") : Effect.void
        }),
      pay: (order, key, entry) => {
        const paid = payments.get(order) ?? new Map<string, string>()
        payments.set(order, paid)
        if (!paid.has(key)) paid.set(key, entry)
      },
      onEntry: (order, entry) => {
        const outage = outages.get(order)
        if (outage?.entry !== entry) return
        outage.since ??= now()
        if (now() - outage.since >= outage.millis) return
        if (now() - outage.since > 1_000) this.count("a receiver fails for over a second")
        throw new Error("planted")
      }
    }
  }

  clients() {
    const { draws, setting: { tempo } } = this.stage
    const orders = tempo === slowTempo
      ? [this.oldKey, this.oldStart]
      : [this.payroll, this.retried, this.retried, this.retried, this.trip, this.charge, this.sends]
    const next = () => {
      const id = `order-${this.orders++}`
      this.failuresLeft.set(id, tempo === slowTempo ? 0 : draws.pick([0, 1, 1, 2]))
      return Effect.andThen(draws.pick(orders)(id), Effect.sleep(draws.between(tempo, 6 * tempo)))
    }
    return [next, next, next]
  }

  readonly finish: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    if (this.stage.setting.tempo === slowTempo) yield* this.passDays
    yield* this.insist(resumeQuarantined)
    for (const [law, judge] of this.judges) yield* this.stage.eventually(law, judge)
  })

  /** Lets answers and histories expire, while a host crashes about once a day. */
  private readonly passDays = Effect.gen({ self: this }, function*() {
    const { cluster, stage: { draws, now, setting: { hosts, tempo } } } = this
    for (const end = now() + draws.pick([2, 10]) * day; now() < end;) {
      yield* Effect.sleep(draws.between(day / 2, day))
      const host = draws.pick(hosts)
      cluster.machine(host).kill()
      yield* Effect.sleep(draws.size(1, tempo))
      cluster.revive(host)
    }
  })

  private readonly payroll = (id: string) => {
    const people = ["ann", "bob", "cat", "dan"].slice(0, this.stage.draws.between(2, 4))
    const concurrency = this.stage.draws.pick([1, 1, 2, 4])
    this.judge("a loop pays each person once", id, this.describe(Bank.Payroll, id), ({ status }, entries, expect) => {
      if (status !== "succeeded") return `is ${status}`
      expect(entries.toSorted(), people)
      expect([...this.payments.get(id)?.values() ?? []].sort(), people)
      return this.count("a loop pays everybody")
    })
    return this.insist(Bank.Payroll.execute({ id, people, concurrency }, { discard: true }))
  }

  private readonly retried = (id: string) => {
    const judge = Effect.suspend(() => Effect.map(this.insist(entriesOf(id)), this.retries.judgeOf(id)))
    this.judges.push(["work that runs again ends", Effect.map(judge, (missing) => missing && `${id} ${missing}`)])
    return this.insist(this.retries.begin(id))
  }

  private readonly trip = (id: string) => {
    const parts = ["flight", "hotel", "car"].slice(0, this.stage.draws.between(1, 3))
    const hasChildren = this.stage.draws.pick([false, true])
    this.judge("a failed workflow cancels each booking", id, this.describe(Bank.Trip, id), (trip, entries, expect) => {
      if (trip.status !== "failed") return `is ${trip.status}`
      for (const part of parts) {
        const own = entries.filter((entry) => entry.endsWith(part))
        if (own.length === 0) continue
        expect(own, [part, `cancel ${part}`])
        this.count(
          hasChildren ? "the booking of a child is cancelled" : "a booking beside a failed branch is cancelled"
        )
      }
      return undefined
    })
    return this.insist(Bank.Trip.execute({ id, parts, hasChildren }, { discard: true }))
  }

  private readonly charge = (id: string) =>
    Effect.gen({ self: this }, function*() {
      const hasDefect = this.failuresLeft.get(id)! > 0
      this.judge("a defect refunds nothing", id, this.describe(Bank.Charge, id), ({ status }, entries, expect) => {
        if (entries.length > 0 || status === "succeeded") expect(entries, ["debit"])
        if (status !== "succeeded") return `is ${status}`
        return hasDefect ? this.count("a defect holds an execution") : undefined
      })
      yield* this.insist(Bank.Charge.execute({ id, entry: "debit" }, { discard: true }))
      yield* this.startOther(id)
    })

  private startOther(id: string): Effect.Effect<void> {
    const start = Effect.exit(Bank.Charge.execute({ id, entry: "another debit" }, { discard: true }))
    return Effect.map(this.insist(start), (exit) => {
      if (Exit.isSuccess(exit)) this.stage.violation("another payload is refused", id)
      else if (Cause.pretty(exit.cause).includes("payload")) this.count("another payload is refused")
    })
  }

  private readonly sends = (id: string) => {
    const { draws } = this.stage
    const batches = [["a", "b"], ["c"], ["d", "e"]]
    const all = batches.flat()
    this.outages.set(id, { entry: draws.pick(all), millis: draws.size(100, 60_000) })
    this.judge("sends arrive in order", id, Effect.void, (_, entries, expect) => {
      expect(entries, all.slice(0, entries.length))
      return entries.length < all.length ? `has only ${entries}` : undefined
    })
    return Effect.forEach(batches, (entries) => {
      const send = DurableActor.tell(new Bank.Send({ entries }), { key: entries.join() })
      return this.insist(Effect.flatMap(DurableActor.ref(Bank.Sender, id), send))
    })
  }

  private readonly oldKey = (id: string) => {
    const message = new Bank.Book({ entry: "payment", stamp: "" })
    const ask = Effect.flatMap(DurableActor.ref(Bank.Ledger, id), DurableActor.ask(message, { key: id }))
    const repeat = Effect.map(this.insist(Effect.result(ask)), (answer) => {
      if (answer._tag === "Success" && answer.success !== 0) this.stage.violation("a key has one answer", id)
      if (answer._tag === "Failure" && String(answer.failure).includes("taken effect")) {
        this.count("a key is repeated after its answer has expired")
      }
    })
    const first = Effect.flatMap(DurableActor.ref(Bank.Ledger, id), DurableActor.execute(message, { key: id }))
    this.judge("a key has one effect", id, repeat, (_, entries, expect) => expect(entries, ["payment"]))
    return this.insist(first)
  }

  private readonly oldStart = (id: string) => {
    const start = this.insist(Bank.Charge.execute({ id, entry: "debit" }, { discard: true }))
    const repeat = Effect.gen({ self: this }, function*() {
      const isKept = yield* this.insist(Effect.isSuccess(ActorWorkflows.describe(Bank.Charge, id)))
      if (!isKept) this.count("a start is repeated after its history has expired")
      yield* start
      yield* this.startOther(id)
      yield* Effect.sleep(this.stage.setting.tempo)
    })
    this.judge("an execution runs once", id, repeat, (_, entries, expect) => expect(entries, ["debit"]))
    return start
  }

  /** Adds a judge for the end of the run. It reads the ledger of the order after the state of the order's work. */
  private judge<A>(
    law: string,
    id: string,
    state: Effect.Effect<A>,
    check: (state: A, entries: Entries, expect: (actual: Entries, expected: Entries) => undefined) => string | undefined
  ): void {
    const expect = (actual: Entries, expected: Entries): undefined => {
      if (actual.join() !== expected.join()) this.stage.violation(law, `${id} has [${actual}], and not [${expected}]`)
    }
    const read = this.insist(Effect.flatMap(DurableActor.ref(Bank.Ledger, id), DurableActor.ask(new Bank.Read())))
    this.stage.tell(`${id} will show that ${law}`)
    this.judges.push([
      law,
      Effect.zipWith(state, read, (found, entries) => {
        const missing = check(found, entries, expect)
        return missing && `${id} ${missing}`
      })
    ])
  }

  private describe(workflow: { readonly _tag: string }, id: string) {
    return this.insist(ActorWorkflows.describe(workflow._tag, id))
  }

  private count(event: typeof events[number]): undefined {
    this.stage.count(`mistakes: ${event}`)
  }

  private insist<A>(call: Call<A>): Effect.Effect<A> {
    return insist(this.cluster, this.stage, call)
  }
}
