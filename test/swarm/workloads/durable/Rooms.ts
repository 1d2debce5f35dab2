/**
 * Actors that come and go: rooms with a tenant, a repeated reminder and luggage. Closing a room deletes it.
 *
 * Laws: a deleted state never returns, and none of its reminders fires. The numbers of events never repeat. A repeated
 * reminder fires again and again, and at most once for each of its times. Its missed times share one dead letter.
 * Deletions drain a full store.
 */
import * as Cron from "effect/Cron"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Actor from "../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Draws } from "../../Draws.js"
import type { At, Run } from "../../Workload.js"

type Node = DurableActors.DurableActors

const State = Schema.Struct({ tenant: Schema.String, ticks: Schema.Int, luggage: Schema.String })
const Repeat = Schema.Literals(["never", "interval", "Cron"])

/** Answers with the number of its event, or with 0 if it has no reminder. */
class Open extends Actor.Request("Open", {
  payload: { tenant: Schema.String, repeat: Repeat, millis: Schema.Int, bytes: Schema.Int },
  success: Schema.Int
}) {}
/** Answers with the last tenant. */
class Close extends Actor.Request("Close", { success: Schema.String }) {}
class Look extends Actor.Request("Look", { success: Schema.Tuple([Schema.String, Schema.Int]) }) {}
class Tick extends Actor.Message("Tick", { tenant: Schema.String }) {}

const Room = DurableActor.make("Room", {
  messages: [Open, Close, Look, Tick],
  state: State,
  events: Schema.String,
  initial: () => ({ tenant: "", ticks: 0, luggage: "" })
})

const eachSecond = Cron.parseUnsafe("* * * * * *", "UTC")

interface Stay {
  readonly request: Open
  readonly since: number
  ticks: number
  isOver: boolean
}

export const rareEvents = ["deletion", "a Cron fires", "an interval fires", "a full store drains"]

export class Rooms {
  private readonly stays = new Map<string, Stay>()
  private readonly numbers = new Map<string, number>()
  /** The ticks of each tenant when the run began to settle. */
  private readonly settledTicks = new Map<string, number>()

  constructor(private readonly run: Run) {}

  readonly type = Room.on((self) => ({
    Open: (_, { bytes, millis, repeat, tenant }) => {
      if (repeat !== "never") {
        self.remind("tick", repeat === "Cron" ? { cron: eachSecond } : { every: millis }, new Tick({ tenant }))
      }
      return Actor.reply(repeat === "never" ? 0 : self.publish(tenant), {
        tenant,
        ticks: 0,
        luggage: "x".repeat(bytes)
      })
    },
    Close: (state) => (self.delete(), Actor.reply(state.tenant, state)),
    Look: (state) => Actor.reply([state.tenant, state.ticks] as const, state),
    Tick: (state, { tenant }) => {
      if (tenant !== state.tenant) this.run.violation("a removed reminder never fires", `that of ${tenant} has fired`)
      return { ...state, ticks: state.ticks + 1 }
    }
  }))

  private open(id: string, fields: Pick<Open, "bytes" | "millis" | "repeat">) {
    return Effect.gen({ self: this }, function*() {
      const request = new Open({ ...fields, tenant: `t${this.stays.size}` })
      this.stays.set(request.tenant, { request, since: this.run.now(), ticks: 0, isOver: false })
      const number = yield* DurableActor.ask(yield* DurableActor.ref(Room, id), request)
      if (number === 0) return
      const last = this.numbers.get(id) ?? 0
      if (number <= last) this.run.violation("numbers of events never repeat", `${id} has ${number} after ${last}`)
      this.numbers.set(id, number)
    })
  }

  private close(id: string) {
    return Effect.map(Effect.flatMap(DurableActor.ref(Room, id), DurableActor.ask(new Close())), (tenant) => {
      const stay = this.stays.get(tenant)
      if (stay === undefined) return
      if (stay.isOver) this.run.violation("a deletion is final", `${tenant} has left ${id} twice`)
      stay.isOver = true
      this.run.count("durable: deletion")
    })
  }

  /** Returns the stay of the present tenant. Each room has one caller at a time. */
  private look(id: string) {
    const { allows, count, now, violation } = this.run
    return Effect.map(Effect.flatMap(DurableActor.ref(Room, id), DurableActor.ask(new Look())), ([tenant, ticks]) => {
      const stay = this.stays.get(tenant)
      if (stay === undefined) return undefined
      const { millis, repeat } = stay.request
      if (stay.isOver) violation("a deletion is final", `${tenant} is back in ${id}`)
      if (ticks < stay.ticks) violation("no stale read", `${tenant} has ${ticks} ticks after ${stay.ticks}`)
      if (!allows("clock skew") && ticks > Math.ceil((now() - stay.since) / millis)) {
        violation("a reminder fires once for each time", `${ticks} times in ${now() - stay.since} ms, every ${millis}`)
      }
      if (ticks > stay.ticks) count(repeat === "Cron" ? "durable: a Cron fires" : "durable: an interval fires")
      stay.ticks = ticks
      return stay
    })
  }

  /** Judges the dead letters that report missed times, and returns the others. */
  withoutMissedTimes<A extends { readonly cause: string; readonly message: unknown }>(letters: ReadonlyArray<A>) {
    const tenants = new Set<string>()
    return letters.filter(({ cause, message }) => {
      if (!(message instanceof Tick) || !cause.includes("missed")) return true
      if (tenants.has(message.tenant)) this.run.violation("missed times share one dead letter", message.tenant)
      tenants.add(message.tenant)
      return false
    })
  }

  /** One operation on a room. */
  visit(id: string, draws: Draws): Effect.Effect<void, never, Node> {
    const { allows, configuration: { tempo }, used } = this.run
    const repeat = allows("durable Cron") && draws.chance(0.6) ? "Cron" : "interval"
    const millis = repeat === "Cron" ? 1_000 : draws.size(tempo, 4 * tempo)
    const operation = draws.pick(["open", "close", "look", "look"])
    used("durable deletion")
    if (operation !== "open") return Effect.ignore(operation === "close" ? this.close(id) : this.look(id))
    if (repeat === "Cron") used("durable Cron")
    return Effect.ignore(this.open(id, { repeat, millis, bytes: 0 }))
  }

  /** Fills the store with ever smaller luggage, leaves it full for a while, and deletes the luggage. */
  flood(at: At<Node>, draws: Draws): Effect.Effect<void> {
    const { configuration: { options, tempo }, count, isHealed, members, used } = this.run
    return Effect.gen({ self: this }, function*() {
      const ids: Array<string> = []
      let bytes = Math.floor(options.maxStateBytes! / 2)
      while (bytes >= 100 && !isHealed()) {
        const id = `luggage ${this.stays.size}`
        const opening = Effect.flip(this.open(id, { repeat: "never", millis: 1, bytes }))
        const failure = yield* Effect.map(at(draws.pick(members()), Effect.option(opening)), Option.flatten)
        if (failure._tag === "None" || failure.value._tag === "OutcomeUnknown") ids.push(id)
        else if (failure.value._tag === "StepFailed" || failure.value.reason === "Full") bytes = Math.floor(bytes / 3)
        yield* Effect.sleep(draws.size(1, tempo / 4))
      }
      if (isHealed()) return
      used("quota")
      yield* Effect.sleep(draws.size(tempo, 6 * tempo))
      for (const id of ids) if (!isHealed()) yield* at(draws.pick(members()), Effect.ignore(this.close(id)))
      count("durable: a full store drains")
    })
  }

  /** Deletes all luggage, and then each room whose reminder has fired once more. Returns a room that is left. */
  readonly obstacle = Effect.gen({ self: this }, function*() {
    const ids = [...yield* Stream.runCollect(DurableActors.ids(Room))]
    const luggage = ids.filter((id) => id.startsWith("luggage"))
    for (const id of luggage) yield* this.close(id)
    for (const id of luggage.length > 0 ? [] : ids) {
      const stay = yield* this.look(id)
      if (stay === undefined) continue
      const { request: { tenant }, ticks } = stay
      // after a clock that was ahead, a repeated reminder waits for the time that it has set
      if (this.run.allows("clock skew") || ticks > (this.settledTicks.get(tenant) ?? Infinity)) yield* this.close(id)
      else this.settledTicks.set(tenant, ticks)
    }
    return ids.length > 0 ? `the rooms ${ids.join(", ")} are left` : undefined
  })
}
