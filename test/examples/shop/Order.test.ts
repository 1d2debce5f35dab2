import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { run } from "synod/lab/testing/DurableActorTest"
import { CustomerLive, OrderLive, ShowLive } from "../../../examples/shop/actors.js"
import * as Shop from "../../../examples/shop/shared.js"

describe("an order of the shop", () => {
  const tickets = [{ show: "quorum", seat: 7 }]
  const seats = { order: "ann.1", seats: [7] }
  const held: Shop.Checkout = { status: "held", customer: "ann", tickets, cents: 5_900, expiresAt: 0, awaited: 0 }
  const jobs = { Charge: () => Effect.void, Refund: () => Effect.succeed(new Shop.Refunded()) }

  it.effect("releases its seats after two minutes, and refunds a late payment", () =>
    run(OrderLive, "ann.1", { jobs, others: [Shop.Show] }, (order) =>
      Effect.gen(function*() {
        yield* order.ask(new Shop.Place({ tickets }), { caller: "ann" })
        expect(yield* Effect.flip(order.ask(new Shop.Pay({ card: "1" })))).toBeInstanceOf(Shop.Rejected)
        expect(yield* order.scheduled).toEqual([{ name: "expiry", due: 120_000, message: new Shop.Expired() }])
        yield* order.advance(119_999)
        expect(yield* order.state).toMatchObject({ status: "holding", customer: "ann" })
        yield* order.advance(1)
        expect(yield* Clock.currentTimeMillis).toBe(120_000)
        expect(yield* order.scheduled).toEqual([])
        expect(yield* order.sent).toEqual([
          { type: "Show", id: "quorum", message: new Shop.Hold(seats) },
          { type: "Show", id: "quorum", message: new Shop.Release(seats) }
        ])
        yield* order.tell(new Shop.Paid({ payment: "p" }))
        expect(yield* order.jobs).toEqual([new Shop.Refund({ payment: "p" })])
        expect((yield* order.state).status).toBe("refunded")
      })))

  it.effect("gives up a provider that never answers, after its timeouts and retries", () => {
    const times: Array<number> = []
    const Charge = () => Effect.andThen(Effect.map(Clock.currentTimeMillis, (now) => times.push(now)), Effect.never)
    return run(
      OrderLive,
      "ann.1",
      { state: held, jobs: { ...jobs, Charge }, others: [Shop.Show] },
      (order) =>
        Effect.gen(function*() {
          yield* order.ask(new Shop.Pay({ card: "1" }))
          yield* order.advance("1 hour")
          expect(times).toEqual([0, 10_500, 21_500, 33_500, 47_500, 65_500])
          expect((yield* order.state).reason).toBe("The payment provider did not answer.")
        })
    )
  })

  it.effect("runs with the types that have handlers, and takes private messages", () =>
    run(OrderLive, "ann.1", { jobs, others: [ShowLive] }, (order) =>
      Effect.gen(function*() {
        yield* order.ask(new Shop.Place({ tickets }))
        expect((yield* order.state).status).toBe("held")
        yield* order.tell(new Shop.Expired(), { caller: "ann" })
        expect((yield* order.other(ShowLive, "quorum").published).map(({ status }) => status)).toEqual(["held", "free"])
      })))

  it.effect("is in the index with its given state", () =>
    run(
      OrderLive,
      "ann.1",
      { state: held, jobs, others: [CustomerLive] },
      (order) =>
        Effect.map(
          order.other(CustomerLive, "ann").ask(new Shop.RecentOrders()),
          (ids) => expect(ids).toEqual(["ann.1"])
        )
    ))

  it.effect("does not get a seat that the given rows of its show have", () => {
    const sold = { order: "bob.1", status: "sold" } as const
    return run(
      ShowLive,
      "quorum",
      { collections: { taken: [[10, sold], [7, sold]] }, others: [Shop.Order] },
      (show) =>
        Effect.gen(function*() {
          yield* show.tell(new Shop.Hold(seats))
          expect(yield* show.sent).toEqual([{ type: "Order", id: "ann.1", message: new Shop.Taken() }])
          expect(yield* show.rows("taken")).toEqual([[7, sold], [10, sold]])
        })
    )
  })
})
