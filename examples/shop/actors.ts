/** The rules of the shop. Each handler is one step: its state, rows, sends, reminders and jobs commit together. */
import { Clock, Context, Effect, Option, Schedule, Schema, Stream } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { Actor, DurableActor, DurableActors } from "synod"
import type { Checkout, SeatStatus, Ticket } from "./shared.ts"
import { Charge, Expired, Held, Hold, Refund, Refunded, Rejected, Release, Sell, Taken } from "./shared.ts"
import { Customer, hall, maxTickets, Order, priceOf, programme, sectionOf, Show } from "./shared.ts"

/** A payment provider. It executes the calls with one key once. A call that fails may still have had its effect. */
export interface Provider {
  /** Begins a payment. The provider then repeats the webhook `Paid` or `Declined` until the shop has answered it. */
  readonly charge: (charge: Charge, key: string) => Effect.Effect<void, unknown>
  readonly refund: (refund: Refund, key: string) => Effect.Effect<void, unknown>
}
export class Payments extends Context.Service<Payments, Provider>()("Payments") {}

const holdMillis = 2 * 60_000

export const ShowLive = Show.on((self) => {
  const { taken } = self.collections
  const mark = (order: string, seats: ReadonlyArray<number>, status: SeatStatus) => {
    for (const seat of seats) {
      if (status === "free") taken.remove(seat)
      else taken.set(seat, { order, status })
    }
    self.publish({ seats, status })
  }
  const ownersOf = (seats: ReadonlyArray<number>) =>
    Effect.forEach(seats, (seat) => Effect.map(taken.get(seat), (row) => Option.getOrUndefined(row)?.order))

  return {
    Hold: (vacancies, { order, seats }) =>
      Effect.map(ownersOf(seats), (owners) => {
        const areFree = owners.every((owner) => owner === undefined)
        self.send(Order, order, areFree ? new Held() : new Taken())
        if (!areFree) return vacancies
        mark(order, seats, "held")
        return vacancies.map((free, section) => free - countIn(section, seats))
      }),
    // only the order ends its hold, so the seats are still its own
    Sell: (vacancies, { order, seats }) => {
      mark(order, seats, "sold")
      return vacancies
    },
    Release: (vacancies, { order, seats }) =>
      Effect.map(ownersOf(seats), (owners) => {
        if (owners.some((owner) => owner !== order)) return vacancies // this show has refused the hold
        mark(order, seats, "free")
        return vacancies.map((free, section) => free + countIn(section, seats))
      }),
    Vacancies: (vacancies) => Actor.reply(vacancies, vacancies),
    *SeatMap(vacancies, { section }) {
      const from = section * hall.seatsInSection
      const rows = new Map(yield* taken.range({ from, before: from + hall.seatsInSection }))
      const map = Array.from({ length: hall.seatsInSection }, (_, at) => rows.get(from + at)?.status ?? "free")
      return Actor.reply(map, vacancies)
    }
  }
})

type RefundJob<R> = (job: Refund, context: DurableActor.JobContext) => Effect.Effect<Refunded | void, unknown, R>

/** `refund` is a parameter, so that the check of several customers can put a plain job in the place of the workflow. */
export const orderWith = <R>(refund: RefundJob<R>) =>
  Order.on((self) => {
    const tellShows = (tickets: ReadonlyArray<Ticket>, Message: typeof Hold | typeof Sell | typeof Release) => {
      for (const show of showsOf(tickets)) {
        const seats = tickets.filter((ticket) => ticket.show === show).map(({ seat }) => seat)
        self.send(Show, show, new Message({ order: self.id, seats }))
      }
    }
    /** Undoes a checkout that is still open. A `Release` cannot overtake its `Hold`. */
    const cancel = (order: Checkout, reason: string): Checkout => {
      if (!["holding", "held", "paying"].includes(order.status)) return order
      tellShows(order.tickets, Release)
      self.cancel("expiry")
      self.cancelJob("charge")
      return { ...order, status: "cancelled", reason }
    }

    return {
      *Place(order, { tickets }) {
        if (order.status !== "new") return yield* reject("This order has been placed before.")
        if (!isCart(tickets)) return yield* reject(`Choose 1 to ${maxTickets} different seats.`)
        tellShows(tickets, Hold)
        self.remind("expiry", { after: holdMillis }, new Expired())
        return accept({
          status: "holding",
          customer: self.caller ?? "box office",
          tickets,
          cents: priceOf(tickets),
          expiresAt: (yield* Clock.currentTimeMillis) + holdMillis,
          awaited: showsOf(tickets).size
        })
      },
      Held: (order): Checkout => {
        if (order.status !== "holding") return order
        return { ...order, awaited: order.awaited - 1, status: order.awaited > 1 ? "holding" : "held" }
      },
      Pay: (order, { card }) => {
        if (order.status !== "held") return reject("This order does not wait for a payment.")
        self.run(new Charge({ order: self.id, cents: order.cents, card }), { name: "charge" })
        return accept({ ...order, status: "paying" })
      },
      Paid: (order, { payment }): Checkout => {
        switch (order.status) {
          case "paying":
            tellShows(order.tickets, Sell)
            self.cancel("expiry")
            return { ...order, status: "paid" }
          case "cancelled": // too late: another customer may have the seats
            self.run(new Refund({ payment }))
            return { ...order, status: "refunding" }
          default: // the provider has repeated its webhook
            return order
        }
      },
      Refunded: (order): Checkout => ({ ...order, status: "refunded" }),
      Taken: (order) => cancel(order, "Somebody else was quicker."),
      Declined: (order) => cancel(order, "The card was declined."),
      Unanswered: (order) => cancel(order, "The payment provider did not answer."),
      Expired: (order) => cancel(order, "The time ran out."),
      Cancel: (order) => cancel(order, "You cancelled this order."),
      Progress: (order) => Actor.reply(order, order)
    }
  }, {
    Charge: (charge, { key }) => Effect.flatMap(Payments, (provider) => Effect.asVoid(provider.charge(charge, key))),
    Refund: refund
  })

// the job commits with the order's status, and a second attempt of it joins the first execution
export const OrderLive = orderWith(({ payment }, { id }) =>
  Effect.asVoid(Repayment.execute({ order: id, payment }, { discard: true }))
)

export const Repayment = Workflow.make("Repayment", {
  payload: { order: Schema.String, payment: Schema.String },
  idempotencyKey: ({ order }) => order
})

/** Pays a late payment back, and then tells its order. After a crash it continues behind its last finished activity. */
export const RepaymentLive = Repayment.toLayer(({ order, payment }) =>
  Effect.gen(function*() {
    const provider = yield* Payments
    const refund = provider.refund(new Refund({ payment }), `refund of ${payment}`).pipe(
      Effect.timeout("10 seconds"),
      Effect.tapError((error) => Effect.logWarning(`the refund of the order ${order} has failed`, error)),
      Effect.retry(Schedule.spaced("3 seconds")) // a debt is never given up
    )
    yield* Activity.make({ name: "refund", execute: Effect.orDie(refund) })
    const report = Effect.flatMap(
      DurableActor.ref(Order, order),
      DurableActor.execute(new Refunded(), { once: "report" })
    )
    yield* Activity.make({ name: "report", execute: Effect.orDie(report) })
  })
)

export const CustomerLive = Customer.on((self) => ({
  RecentOrders: () =>
    DurableActors.find(Order, "customer", { prefix: [self.id], reverse: true, limit: 20 }).pipe(
      Stream.runCollect,
      Effect.map((orders) => Actor.reply(Array.from(orders, ({ id }) => id), null)),
      Effect.orDie
    )
}))

const accept = (order: Checkout) => Actor.reply(undefined, order)
const reject = (message: string) => Effect.fail(new Rejected({ message }))
const showsOf = (tickets: ReadonlyArray<Ticket>) => new Set(tickets.map(({ show }) => show))
const countIn = (section: number, seats: ReadonlyArray<number>) =>
  seats.filter((seat) => sectionOf(seat) === section).length

const isCart = (tickets: ReadonlyArray<Ticket>) =>
  tickets.length >= 1 && tickets.length <= maxTickets &&
  tickets.every(({ seat, show }) => programme.has(show) && seat >= 0 && sectionOf(seat) < hall.sections) &&
  new Set(tickets.map(({ seat, show }) => `${show} ${seat}`)).size === tickets.length
