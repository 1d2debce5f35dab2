/**
 * One abuse on a healthy cluster. Well-behaved actors must keep their rate beside it, and no host may lose its
 * partitions. Poison must become a dead letter. Afterwards each message of the rogue has been handled once.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as DurableActor from "../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../src/durable/actors/DurableActors.js"
import { actorKey, partitionOf } from "../../../src/durable/actors/internal/rows/rowKeys.js"
import { together } from "../workloads/callers.js"
import type { Scene } from "./incidents.js"
import { Chase, Compute, Rogue, type Rogues, Spread, Total } from "./Rogues.js"
import type { Abuse } from "./Setting.js"

/** Poison may cost this many processes. */
const maxDeaths = 8

/** The receipts that a lane keeps behind a send that waits. */
export const maxReceipts = 32

/** What a send counts at least towards `maxOutboxBytes`. */
const sendBytes = 512

type Plan = Pick<Spread, "deed" | "way"> & { readonly messages: number }

const plans: Readonly<Record<Exclude<Abuse, "poison" | "overload" | "cycle of asks">, Plan>> = {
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

  constructor(private readonly scene: Scene, private readonly rogues: Rogues) {}

  begin(abuse: Abuse): Effect.Effect<void> {
    const {
      cluster,
      probes,
      stage: { setting: { options: { maxOutboxBytes = Infinity, warnAfter } }, violation },
      store
    } = this.scene
    if (abuse === "poison") return this.poison
    return Effect.gen({ self: this }, function*() {
      const [before, warning] = [store.epochs.join(), cluster.expectWarning(Rogue.name)]
      const probing = probes.run(`actors keep their rate beside: ${abuse}`)
      if (abuse === "overload") yield* together([this.overload, probing])
      else if (abuse === "cycle of asks") yield* together([this.cycle, probing])
      else yield* Effect.andThen(this.spread(plans[abuse]), probing)
      if (abuse === "stuck send") yield* this.overtake
      if (abuse === "flood of sends" && this.accepted * sendBytes > maxOutboxBytes) {
        violation("limits hold", `${this.accepted} sends wait in ${maxOutboxBytes} bytes`)
      }
      if (store.epochs.join() !== before) violation("no host is expelled for its load", abuse)
      const waits = abuse === "stuck send" || abuse === "silent service"
      if (waits && warnAfter !== undefined && !warning.isLogged) violation("no wait is silent", abuse)
    })
  }

  /** Ends the abuse, and waits for the work that it has held up. */
  readonly end: Effect.Effect<void> = Effect.suspend(() => {
    const { clients, stage: { eventually, violation } } = this.scene
    const total = Effect.flatMap(DurableActor.ref(Rogue, this.target), DurableActor.ask(new Total()))
    const obstacle = Effect.map(clients.anywhere(Effect.orElseSucceed(total, () => -1)), (answer) => {
      const handled = Option.getOrElse(answer, () => -1)
      if (handled > this.accepted + this.doubtful) {
        violation("at most once", `the rogue has handled ${handled} messages`)
      }
      return handled < this.accepted ? `the rogue has handled ${handled} of ${this.accepted} messages` : undefined
    })
    const attempt = Effect.flatMap(
      this.resend,
      (isDone) => isDone ? obstacle : Effect.succeed("the dead letters of the rogue cannot be resent")
    )
    return Effect.andThen(this.rogues.end, eventually("an abuse ends", attempt))
  })

  /** Sends many messages on the lane of the stuck one, to another actor. */
  private readonly overtake = Effect.suspend(() => {
    const placeOf = (id: string) => partitionOf(actorKey(Rogue.name, id), this.scene.stage.setting.partitions)
    let number = 0
    while (placeOf(`neighbour ${number}`) !== placeOf("victim")) number++
    return this.spread({ deed: "count", way: "send", messages: 2 * maxReceipts }, `neighbour ${number}`)
  })

  private spread({ deed, messages, way }: Plan, to = "victim"): Effect.Effect<unknown> {
    const times = Math.min(messages, 8)
    if (way !== "send") this.target = "source"
    const step = (first: number) =>
      DurableActor.ref(Rogue, "source").pipe(
        Effect.flatMap(DurableActor.ask(new Spread({ deed, way, to, first, times }))),
        Effect.match({ onSuccess: () => "accepted", onFailure: ({ _tag }) => _tag })
      )
    return together(
      Array.from(
        { length: messages / times },
        (_, i) =>
          Effect.map(this.scene.clients.anywhere(step(i * times)), (result) => {
            const outcome = to === "victim" ? Option.getOrElse(result, () => "OutcomeUnknown") : undefined
            if (outcome === "accepted") {
              this.accepted += times
            }
            if (outcome === "OutcomeUnknown") this.doubtful += times
          })
      )
    )
  }

  /** At three times its capacity, an actor still gives 80 % of that capacity as answers. */
  private readonly overload: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { rogues: { costMillis }, scene: { clients, stage: { setting: { tempo }, violation } } } = this
    const capacity = 100
    let answers = 0
    const ask = DurableActor.ref(Rogue, "worker").pipe(
      Effect.flatMap(DurableActor.ask(new Compute(), { timeout: 2 * tempo })),
      Effect.match({ onSuccess: () => answers++, onFailure: () => {} })
    )
    yield* together(
      Array.from({ length: 3 * capacity }, (_, i) => Effect.delay(clients.anywhere(ask), i * costMillis / 3))
    )
    if (answers < 0.8 * capacity) violation("overload is refused early", `${answers} of ${capacity} possible answers`)
  })

  private readonly cycle: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { clients, probes: { bound }, stage: { draws, now, violation } } = this.scene
    const [size, since] = [draws.between(2, 4), now()]
    const chase = Effect.flatMap(DurableActor.ref(Rogue, "ring 0"), DurableActor.ask(new Chase({ size, hop: 0 })))
    const end = Option.getOrUndefined(
      yield* clients.anywhere(Effect.catch(chase, ({ _tag }) => Effect.succeed(_tag)))
    )
    if (end !== "Deadlock" || now() - since > bound) {
      violation("a cycle of asks fails at once", `${end} after ${now() - since} ms`)
    }
  })

  /** Stores one message that ends its host, among innocent ones. */
  private readonly poison: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { rogues, scene: { clients, stage: { draws, eventually, setting: { tempo }, violation } } } = this
    const way = draws.pick(["send", "reminder", "job"])
    const obstacle = Effect.map(this.deadLetters, (deadLetters = []) => {
      if (rogues.deaths > maxDeaths) violation("poison is quarantined", `a ${way} has ended ${rogues.deaths} processes`)
      const innocent = deadLetters.find(({ message }) => message && Reflect.get(message, "deed") !== "poison")
      if (innocent !== undefined) violation("innocent messages live", `a message of the rogue: ${innocent.cause}`)
      return deadLetters.some(({ cause }) => cause.includes("quarantined"))
        ? undefined
        : `${rogues.deaths} processes have ended`
    })
    yield* together([
      clients.load(20, 20 * tempo),
      Effect.gen({ self: this }, function*() {
        yield* Effect.sleep(2 * tempo)
        yield* together([
          this.spread({ deed: "poison", way, messages: 1 }),
          this.spread({ deed: "count", way: way === "send" ? way : "job", messages: 4 })
        ])
        yield* eventually("poison is quarantined", Effect.delay(obstacle, 2 * tempo))
      })
    ])
  })

  /** Returns undefined if the listing or its caller has failed. */
  private get deadLetters(): Effect.Effect<ReadonlyArray<DurableActors.DeadLetter> | undefined> {
    const all = Stream.runCollect(Stream.filter(DurableActors.deadLetters, ({ type }) => type === Rogue.name))
    return Effect.map(
      this.scene.clients.anywhere(Effect.orElseSucceed(all, () => undefined)),
      (deadLetters) => Option.isSome(deadLetters) ? deadLetters.value && [...deadLetters.value] : undefined
    )
  }

  /** Returns whether all its calls were answered. A caller that the poison has blocked may end meanwhile. */
  private get resend(): Effect.Effect<boolean> {
    const one = ({ key }: DurableActors.DeadLetter) =>
      this.scene.clients.anywhere(Effect.isSuccess(DurableActors.resend(key, { force: true })))
    return Effect.flatMap(
      this.deadLetters,
      (deadLetters) =>
        Effect.map(
          Effect.forEach(deadLetters ?? [], one),
          (results) => deadLetters !== undefined && results.every(Option.getOrElse(() => false))
        )
    )
  }
}
