/**
 * Persisted requests to entities. An actor, a durable actor and a stream answer them.
 *
 * Laws: an accepted request is handled, with its whole text. A key has one answer, also after its eviction. A durable actor
 * counts each request once. A stream has no gap.
 */
import { Persisted } from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Actor from "../../../../src/actor/Actor.js"
import * as ActorSystem from "../../../../src/actor/ActorSystem.js"
import * as Supervision from "../../../../src/actor/Supervision.js"
import * as ActorEntity from "../../../../src/durable/actors/ActorEntity.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Draws } from "../../Draws.js"
import { injected } from "../../Watchdog.js"
import type { Run } from "../../Workload.js"
import { valuesOf } from "../clients.js"
import { attempt } from "./calls.js"

const payload = { name: Schema.String, text: Schema.String }
const answered = { payload, success: Schema.String }

class Order extends Actor.Request("Order", answered) {}
class Post extends Actor.Message("Post", payload) {}
class Ask extends Actor.Request("Ask", answered) {}
class Hint extends Actor.Message("Hint", payload) {}
class Pay extends Actor.Request("Pay", { payload: { name: Schema.String }, success: Schema.Array(Schema.String) }) {}

const Shop = Entity.make("Shop", [
  Rpc.make("Order", { ...answered, primaryKey: ({ name }) => name }).annotate(Persisted, true),
  Rpc.make("Post", { payload }).annotate(Persisted, true),
  Rpc.make("Ask", answered),
  Rpc.make("Hint", { payload })
])

const Till = Entity.make("Till", [
  Rpc.make("Pay", { payload: { name: Schema.String }, success: Schema.Array(Schema.String) }).annotate(Persisted, true)
])

const till = DurableActor.make("Till", { messages: [Pay], state: Schema.Array(Schema.String), initial: () => [] }).on({
  Pay: (names, { name }) => Actor.reply([...names, name], [...names, name])
})

const Counter = Entity.make("Counter", [
  Rpc.make("Count", { payload: { to: Schema.Int }, success: Schema.Int, stream: true }).annotate(Persisted, true)
])

interface Sent {
  readonly id: string
  readonly name: string
  readonly text: string
  readonly millis: number
  readonly crashes: boolean
  /** How often its handler has reached its end. */
  runs: number
  isAccepted?: boolean
  /** A node that stops interrupts its callers, which cancels their requests. */
  isCancelled?: boolean
  answer?: string
}

export const rareEvents = ["a request is handled again", "a key is repeated", "a stream resumes"]

export class Orders {
  private readonly sent = new Map<string, Sent>()
  private readonly nextText: () => string
  /** The longest list that the till has answered with. */
  private paid: ReadonlyArray<string> = []
  private payments = 0

  constructor(private readonly run: Run) {
    this.nextText = valuesOf(run)
  }

  private handle({ name, text }: Pick<Sent, "name" | "text">): Effect.Effect<string> {
    const sent = this.sent.get(name)!
    if (text !== sent.text) this.run.violation("a message arrives whole", `${name} has ${text.length} characters`)
    return Effect.map(Effect.sleep(sent.millis), () => {
      this.run.tell(`${name} is handled`)
      if (++sent.runs > 1) this.run.count("cluster: a request is handled again")
      if (sent.crashes) throw new Error(injected)
      return `${sent.runs} ${text}`
    })
  }

  drawLayer() {
    const { allows, configuration: { tempo }, count, draws } = this.run
    const answer = (state: number, request: Ask | Order) =>
      Effect.map(this.handle(request), (text) => Actor.reply(text, state))
    const take = (state: number, message: Hint | Post) => Effect.as(this.handle(message), state)
    const shop = Actor.make("Shop", { messages: [Order, Post, Ask, Hint], initial: () => 0 }).on({
      Order: answer,
      Post: take,
      Ask: answer,
      Hint: take
    })
    const options = {
      mailboxCapacity: allows("small mailboxes") ? draws.between(1, 4) : undefined,
      maxIdleTime: allows("sleeping actors") ? draws.size(1, 4 * tempo) : undefined,
      supervision: draws.pick([undefined, Supervision.stop, Supervision.resume])
    }
    const counter = Counter.toLayer(
      {
        Count: ({ lastSentChunkValue: last, payload: { to } }) => {
          if (Option.isSome(last)) count("cluster: a stream resumes")
          return Stream.range(Option.getOrElse(last, () => 0) + 1, to, 1)
        }
      },
      { concurrency: "unbounded" }
    )
    return Layer.merge(
      Layer.provide(ActorEntity.layer(Shop, shop, options), ActorSystem.layerLocal({ node: "shop" })),
      counter
    )
  }

  durableLayer() {
    const { tempo } = this.run.configuration
    const actors = DurableActors.layer([till], { timeout: 4 * tempo, lostAfter: 6 * tempo, handoverTimeout: tempo })
    return Layer.provide(ActorEntity.layerDurable(Till, till), actors)
  }

  private draw(draws: Draws, kind: string): Sent {
    const { allows, configuration: { tempo }, tell } = this.run
    const sent = {
      id: draws.pick(["p", "q", "r"]),
      name: `${kind} ${this.sent.size}`,
      text: this.nextText(),
      millis: draws.size(1, 2 * tempo),
      crashes: allows("crashing entities") && draws.chance(0.15),
      runs: 0
    }
    this.sent.set(sent.name, sent)
    tell(`${sent.name} is sent to ${sent.id}`)
    return sent
  }

  private judge(sent: Sent, answer: string): void {
    const { count, violation } = this.run
    const number = Number.parseInt(answer)
    this.run.tell(`${sent.name} is answered`)
    if (answer !== `${number} ${sent.text}` || number > sent.runs) violation("a handler gave the answer", sent.name)
    if (sent.answer !== undefined) count("cluster: a key is repeated")
    if ((sent.answer ??= answer) === answer) return
    violation(
      "a key has one answer",
      `${sent.name} has those of the runs ${Number.parseInt(sent.answer)} and ${number}`
    )
  }

  /** Sends a new order, or repeats one. */
  readonly order = (draws: Draws) => {
    const earlier = [...this.sent.values()].filter(({ name }) => name.startsWith("order"))
    const sent = earlier.length > 0 && draws.chance(0.4) ? draws.pick(earlier) : this.draw(draws, "order")
    const call = Effect.flatMap(Shop.client, (shop) => shop(sent.id).Order({ name: sent.name, text: sent.text }))
    const judged = Effect.map(call, (answer) => this.judge(sent, answer))
    const isExpected = (text: string) =>
      (sent.crashes && text.includes("ActorTerminated")) || (sent.isCancelled === true && text.includes("interrupted"))
    return Effect.onInterrupt(
      attempt(this.run, sent.name, judged, isExpected),
      () => Effect.sync(() => sent.isCancelled = true)
    )
  }

  /** Sends some messages, and waits only until they are stored. */
  readonly post = (draws: Draws) =>
    Effect.gen({ self: this }, function*() {
      const shop = yield* Shop.client
      for (let left = draws.size(1, 5); left > 0; left--) {
        const sent = this.draw(draws, "post")
        const call = shop(sent.id).Post({ name: sent.name, text: sent.text }, { discard: true })
        yield* attempt(this.run, sent.name, Effect.map(call, () => sent.isAccepted = true))
      }
    })

  /** Sends a message that may be lost, because it is not persisted or because its sender cancels it. */
  readonly chat = (draws: Draws) =>
    Effect.gen({ self: this }, function*() {
      const sent = this.draw(draws, "chat")
      const shop = (yield* Shop.client)(sent.id)
      const call: Effect.Effect<string | void, unknown> = shop[draws.pick(["Ask", "Hint", "Order"])]({
        name: sent.name,
        text: sent.text
      })
      const exit = yield* Effect.exit(Effect.timeout(call, draws.size(10, 4 * this.run.configuration.tempo)))
      if (exit._tag === "Success" && exit.value !== undefined) this.judge(sent, exit.value)
    })

  readonly count = (draws: Draws) => {
    const to = draws.between(1, 3)
    const numbers = Effect.flatMap(Counter.client, (counter) => Stream.runCollect(counter("c").Count({ to })))
    // Effect repeats a chunk whose acknowledgement is not stored yet
    const judged = Effect.map(numbers, (all) => {
      const found = [...new Set(all)].join()
      if (found !== [1, 2, 3].slice(0, to).join()) this.run.violation("a stream has no gap", `${found} of ${to}`)
    })
    return attempt(this.run, "a stream", judged)
  }

  readonly pay = () => {
    const name = `payment ${++this.payments}`
    const judged = Effect.map(Effect.flatMap(Till.client, (till) => till("t").Pay({ name })), (names) => {
      if (new Set(names).size < names.length || names.at(-1) !== name) this.run.violation("exactly once", `${names}`)
      if (names.some((one, i) => one !== (this.paid[i] ?? one))) {
        this.run.violation("a step is final", `${names} after ${this.paid}`)
      }
      if (names.length > this.paid.length) this.paid = names
    })
    return attempt(this.run, name, judged)
  }

  obstacle(): string | undefined {
    const waiting = [...this.sent.values()].find(({ isAccepted, runs }) => isAccepted === true && runs === 0)
    return waiting && `${waiting.name} is not handled`
  }
}
