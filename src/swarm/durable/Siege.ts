/**
 * One abuse on a cluster without faults. Well-behaved actors must keep their rate beside it, and no host may lose its
 * partitions. Poison must become a dead letter. Afterwards each message of the rogue has been handled once.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as DurableActor from "../../durable/DurableActor.js"
import * as DurableActors from "../../durable/DurableActors.js"
import { together } from "../workloads/callers.js"
import type { Parts } from "./Cells.js"
import type { Clients } from "./Clients.js"
import { Rogue, type Rogues, Spread, Total } from "./Rogues.js"
import { describe, type Operation } from "./Script.js"
import type { Abuse, Stage } from "./Setting.js"
import type { SharedStore } from "./SharedStore.js"

/** Poison may cost this many processes. */
const maxDeaths = 8

type Plan = Pick<Spread, "deed" | "way"> & { readonly messages: number }

const plans: Readonly<Record<Exclude<Abuse, "poison">, Plan>> = {
  "backlog": { deed: "compute", way: "send", messages: 160 },
  "stuck send": { deed: "hang", way: "send", messages: 1 },
  "flood of sends": { deed: "hang", way: "send", messages: 200 },
  "flood of reminders": { deed: "count", way: "reminder", messages: 160 },
  "silent service": { deed: "hang", way: "job", messages: 32 }
}

export class Siege {
  /** The messages that the rogue has surely accepted, and those that it may have. */
  private accepted = 0
  private doubtful = 0
  private target = "victim"

  constructor(
    private readonly stage: Stage,
    private readonly parts: Parts,
    private readonly others: { readonly clients: Clients; readonly rogues: Rogues; readonly store: SharedStore }
  ) {}

  begin(abuse: Abuse): Effect.Effect<void> {
    const { others: { store }, stage: { tell, used, violation } } = this
    return Effect.gen(this, function*() {
      yield* this.calm
      used(abuse)
      tell(`the abuse begins: ${abuse}`)
      if (abuse === "poison") return yield* this.poison
      const before = store.epochs.join()
      yield* this.spread(plans[abuse])
      const probes = yield* this.probe
      if (store.epochs.join() !== before) violation("no host is expelled for its load", `beside a ${abuse}`)
      for (const problem of probes) violation(`actors keep their rate beside a ${abuse}`, problem)
    })
  }

  /** Ends the abuse, and waits for the work that it has held up. */
  readonly end: Effect.Effect<void> = Effect.suspend(() => {
    const { others: { clients, rogues }, stage: { eventually, violation } } = this
    const total = Effect.flatMap(DurableActor.ref(Rogue, this.target), DurableActor.ask(new Total()))
    const obstacle = Effect.map(clients.anywhere(Effect.orElseSucceed(total, () => -1)), (answer) => {
      const handled = Option.getOrElse(answer, () => -1)
      if (handled > this.accepted + this.doubtful) {
        violation("at most once", `the rogue has handled ${handled} messages`)
      }
      return handled < this.accepted ? `the rogue has handled ${handled} of ${this.accepted} messages` : undefined
    })
    return Effect.zipRight(rogues.end, eventually("an abuse ends", Effect.zipRight(this.resend, obstacle)))
  })

  /** Waits until no partition has moved for longer than it takes to lose a host. */
  private readonly calm = Effect.suspend(() => {
    const { others: { store }, stage: { eventually, setting: { options: { lostAfter } } } } = this
    return eventually(
      "partitions come to rest",
      Effect.gen(function*() {
        const before = store.lateWrites === 0 ? store.epochs.join() : undefined
        yield* Effect.sleep(1.5 * lostAfter)
        return store.epochs.join() === before ? undefined : `the epochs are ${store.epochs.join()}`
      })
    )
  })

  private spread({ deed, messages, way }: Plan): Effect.Effect<unknown> {
    const times = Math.min(messages, 8)
    if (way !== "send") this.target = "source"
    const step = (first: number) =>
      DurableActor.ref(Rogue, "source").pipe(
        Effect.flatMap(DurableActor.ask(new Spread({ deed, way, to: "victim", first, times }))),
        Effect.match({ onSuccess: () => "accepted", onFailure: ({ _tag }) => _tag })
      )
    return together(
      Array.from(
        { length: messages / times },
        (_, i) =>
          Effect.map(this.others.clients.anywhere(step(i * times)), (result) => {
            const outcome = Option.getOrElse(result, () => "OutcomeUnknown")
            if (outcome === "accepted") {
              this.accepted += times
            }
            if (outcome === "OutcomeUnknown") this.doubtful += times
          })
      )
    )
  }

  /** Each bystander sends, runs a job and sets a reminder, at a steady rate. Returns what was refused or late. */
  private readonly probe: Effect.Effect<ReadonlyArray<string>> = Effect.gen(this, function*() {
    const { others: { clients }, parts: { calls, history, script }, stage: { now, setting: { tempo } } } = this
    const bound = 6 * tempo + 500
    const problems: Array<string> = []
    const one = (round: number) =>
      Effect.gen(this, function*() {
        yield* Effect.sleep(round * tempo)
        const [operation, since] = [this.probeOf(round), now()]
        const error = Option.getOrUndefined(yield* clients.anywhere(calls.ask(operation)))
        if (error !== undefined) return void problems.push(`${describe(operation)}: ${error}`)
        if (now() - since > bound) problems.push(`${describe(operation)} has taken ${now() - since} ms`)
        yield* Effect.sleep(bound)
        const late = script.operations.find((next) =>
          next.parent === operation && history.executionsOf(next).length === 0
        )
        if (late !== undefined) problems.push(`${describe(late)} has not begun ${bound} ms after its step`)
      })
    yield* together(Array.from({ length: 9 }, (_, round) => one(round)))
    return problems
  })

  private probeOf(round: number): Operation {
    const { script } = this.parts
    const [cell, other] = [script.bystanders[round % 3]!, script.bystanders[(round + 1) % 3]!]
    const operation = script.plain(cell, "call")
    const [result, reminded] = [script.plain(cell, "job", operation), script.plain(cell, "reminder", operation)]
    result.work = { millis: 0, failures: 0, ask: undefined }
    operation.actions = [
      { _tag: "Send", next: script.plain(other, "send", operation) },
      { _tag: "Job", next: result },
      { _tag: "Remind", name: `probe ${round}`, timing: { kind: "after", millis: 1 }, next: reminded }
    ]
    return operation
  }

  /** Stores one message that ends its host, among innocent ones. */
  private readonly poison: Effect.Effect<void> = Effect.gen(this, function*() {
    const { others: { clients, rogues }, stage: { draws, eventually, setting: { tempo }, violation } } = this
    const way = draws.pick(["send", "reminder", "job"])
    const obstacle = Effect.map(this.letters, (letters) => {
      if (rogues.deaths > maxDeaths) violation("poison is quarantined", `a ${way} has ended ${rogues.deaths} processes`)
      const innocent = letters.find(({ message }) => message && Reflect.get(message, "deed") !== "poison")
      if (innocent !== undefined) violation("innocent messages live", `a message of the rogue: ${innocent.cause}`)
      return letters.some(({ cause }) => cause.includes("quarantined"))
        ? undefined
        : `${rogues.deaths} processes have ended`
    })
    yield* together([
      clients.load(20, 20 * tempo),
      Effect.gen(this, function*() {
        yield* Effect.sleep(2 * tempo)
        yield* together([
          this.spread({ deed: "poison", way, messages: 1 }),
          this.spread({ deed: "count", way: way === "send" ? way : "job", messages: 4 })
        ])
        yield* eventually("poison is quarantined", Effect.delay(obstacle, 2 * tempo))
      })
    ])
  })

  private get letters(): Effect.Effect<ReadonlyArray<DurableActors.DeadLetter>> {
    const all = Stream.runCollect(Stream.filter(DurableActors.deadLetters, ({ type }) => type === Rogue.name))
    return Effect.map(
      this.others.clients.anywhere(Effect.orElseSucceed(all, () => [])),
      (letters) => Option.isSome(letters) ? [...letters.value] : []
    )
  }

  private get resend(): Effect.Effect<void> {
    return Effect.flatMap(
      this.letters,
      (letters) =>
        Effect.forEach(letters, ({ key }) => this.others.clients.anywhere(Effect.ignore(DurableActors.resend(key))), {
          discard: true
        })
    )
  }
}
