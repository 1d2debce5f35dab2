/**
 * One test of one application. It runs under 1,000 seeds on virtual time over a network with faults, and once over TCP.
 */
import { describe, expect } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as Choice from "synod/core/Choice"
import * as FaultInjection from "synod/network/FaultInjection"
import { it } from "synod/testing"
import { a, b, memory, sent, type System, system } from "../../actor/remoteSupport.js"
import { freePort, serviceOf, tcp } from "../../network/support.js"
import { quick } from "../../network/tcpSupport.js"
import { scaled } from "../../scale.js"

class Buy extends Actor.Request("Buy", { payload: { order: Schema.Int }, success: Schema.Int }) {}

const seats = 3

/** An actor that sells each seat once. 0 means "sold out". A repeated request gets the same answer. */
const office = Actor.make("office", { messages: [Buy], initial: (): ReadonlyMap<number, number> => new Map() }).on({
  Buy: (sold, { order }) => {
    const seat = sold.get(order) ?? (sold.size < seats ? sold.size + 1 : 0)
    return Actor.reply(seat, new Map(sold).set(order, seat))
  }
})

/**
 * Five buyers on another node than the office. With any faults of messages, each seat has one owner, and two buyers get
 * no seat.
 */
const application = (here: System, there: System) =>
  Effect.gen(function*() {
    const far = sent(yield* here.spawn(office), there)
    const buy = (order: number) =>
      Effect.retry(ActorRef.ask(far, new Buy({ order }), { timeout: "500 millis" }), {
        while: ({ _tag }) => _tag === "AskTimeout"
      })
    const bought = yield* Effect.forEach([1, 2, 3, 4, 5], buy, { concurrency: "unbounded" })
    expect(bought.toSorted()).toEqual([0, 0, 1, 2, 3])
  })

describe("a box office with buyers on another node", () => {
  it.sim(
    "sells each seat once on virtual time, although the network loses, repeats, delays and reorders messages",
    { seeds: scaled(5, 100), timeout: scaled(300_000) },
    Effect.gen(function*() {
      const seed = yield* Random.nextIntBetween(0, 1_000_000, { halfOpen: true })
      const { decorated } = yield* FaultInjection.make(yield* memory(), {
        choice: Choice.random(seed),
        faults: {
          loss: 0.1,
          duplication: 0.2,
          reordering: { probability: 0.2, within: 60 },
          delay: { _tag: "Exponential", min: 0, mean: 5 }
        }
      })
      yield* application(yield* system(decorated, a), yield* system(decorated, b))
    })
  )

  it.live("sells each seat once over TCP", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const [one, other] = [yield* serviceOf(tcp(a, ports, quick)), yield* serviceOf(tcp(b, ports, quick))]
      for (const { stats } of [one, other]) {
        yield* Effect.repeat(stats, { until: ({ connections }) => connections === 2, schedule: Schedule.spaced(1) })
      }
      yield* application(yield* system(one, a), yield* system(other, b))
    }).pipe(Effect.scoped))
})
