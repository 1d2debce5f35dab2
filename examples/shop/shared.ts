/** What the server and the page both know: the programme, the messages, and what clients may use of each actor. */
import { Schedule, Schema } from "effect"
import { Actor, DurableActor } from "synod/declare"

export const programme = new Map([
  ["quorum", { title: "The Quorum", date: "Friday, 8 pm", cents: 5_900 }],
  ["paxos", { title: "A Night on Paxos", date: "Saturday, 7 pm", cents: 4_400 }]
])

/** The seats of a show have the numbers 0 to 19,999. */
export const hall = { sections: 40, seatsInSection: 500, seatsInRow: 25 }
export const sectionOf = (seat: number) => Math.floor(seat / hall.seatsInSection)

/** A guest has a secret token. Its hash is the guest's id. */
export const idOf = async (token: string) => {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(token))
  return Array.from(new Uint8Array(hash, 0, 12), (byte) => byte.toString(16).padStart(2, "0")).join("")
}

// A show decides who has each seat.

const Seats = Schema.Array(Schema.Int)
const SeatStatus = Schema.Literals(["free", "held", "sold"])
export type SeatStatus = typeof SeatStatus.Type

export class Hold extends Actor.Message("Hold", { order: Schema.String, seats: Seats }) {}
export class Sell extends Actor.Message("Sell", { order: Schema.String, seats: Seats }) {}
export class Release extends Actor.Message("Release", { order: Schema.String, seats: Seats }) {}
/** The number of free seats in each section. */
export class Vacancies extends Actor.Request("Vacancies", { success: Schema.Array(Schema.Int) }) {}
export class SeatMap
  extends Actor.Request("SeatMap", { payload: { section: Schema.Int }, success: Schema.Array(SeatStatus) })
{}

export const Show = DurableActor.make("Show", {
  messages: [Hold, Sell, Release, Vacancies, SeatMap],
  state: Schema.Array(Schema.Int),
  initial: () => Array.from({ length: hall.sections }, () => hall.seatsInSection),
  collections: { taken: DurableActor.map(Schema.Int, Schema.Struct({ order: Schema.String, status: SeatStatus })) },
  events: Schema.Struct({ seats: Seats, status: SeatStatus })
})

export const Shows = DurableActor.expose(Show, {
  views: [Vacancies, SeatMap],
  apply: {
    SeatMap: (map, { seats, status }, { section }) =>
      map.map((before, at) => seats.includes(section * hall.seatsInSection + at) ? status : before)
  }
})

// An order decides whether a checkout succeeds. Its id is that of its customer, a dot, and a random text.

export const maxTickets = 8
const Ticket = Schema.Struct({ show: Schema.String, seat: Schema.Int })
export type Ticket = typeof Ticket.Type
export const priceOf = (tickets: ReadonlyArray<Ticket>) =>
  tickets.reduce((sum, { show }) => sum + programme.get(show)!.cents, 0)

const Checkout = Schema.Struct({
  status: Schema.Literals(["new", "holding", "held", "paying", "paid", "cancelled", "refunding", "refunded"]),
  customer: Schema.String,
  tickets: Schema.Array(Ticket),
  cents: Schema.Int,
  expiresAt: Schema.Number,
  /** The number of shows that have not yet held their seats. */
  awaited: Schema.Int,
  /** Why the order was cancelled. */
  reason: Schema.optional(Schema.String)
})
export type Checkout = typeof Checkout.Type

export class Rejected extends Schema.TaggedError<Rejected>()("Rejected", { message: Schema.String }) {}
const outcome = { success: Schema.Void, failure: Rejected }

// from the customer
export class Place extends Actor.Request("Place", { payload: { tickets: Schema.Array(Ticket) }, ...outcome }) {}
export class Pay extends Actor.Request("Pay", { payload: { card: Schema.String }, ...outcome }) {}
export class Cancel extends Actor.Message("Cancel") {}
export class Progress extends Actor.Request("Progress", { success: Checkout }) {}
// from the shows
export class Held extends Actor.Message("Held") {}
export class Taken extends Actor.Message("Taken") {}
// from the webhook of the payment provider
export class Paid extends Actor.Message("Paid", { payment: Schema.String }) {}
export class Declined extends Actor.Message("Declined") {}
// from the workflow that pays a late payment back
export class Refunded extends Actor.Message("Refunded") {}
// from the order's own reminder and jobs
export class Expired extends Actor.Message("Expired") {}
export class Unanswered extends Actor.Message("Unanswered") {}
// the jobs
export class Charge extends Actor.Message("Charge", { order: Schema.String, cents: Schema.Int, card: Schema.String }) {}
export class Refund extends Actor.Message("Refund", { payment: Schema.String }) {}

export const Order = DurableActor.make("Order", {
  messages: [Place, Pay, Cancel, Progress, Held, Taken, Paid, Declined, Refunded],
  private: [Expired, Unanswered],
  jobs: [Charge, Refund],
  jobOptions: {
    Charge: {
      timeout: "10 seconds",
      retry: Schedule.max([Schedule.exponential("500 millis"), Schedule.recurs(5)]),
      onGiveUp: () => new Unanswered()
    },
    Refund: { timeout: "10 seconds", retry: Schedule.spaced("3 seconds") } // a debt is never given up
  },
  state: Checkout,
  initial: (): Checkout => ({ status: "new", customer: "", tickets: [], cents: 0, expiresAt: 0, awaited: 0 }),
  indexes: { customer: ({ customer, expiresAt }) => [customer, expiresAt] }
})

export const Orders = DurableActor.expose(Order, { messages: [Place, Pay, Cancel, Paid, Declined], views: [Progress] })

// A customer stores nothing, and finds its orders by their index.

export class RecentOrders extends Actor.Request("RecentOrders", { success: Schema.Array(Schema.String) }) {}

export const Customer = DurableActor.make("Customer", {
  messages: [RecentOrders],
  state: Schema.Null,
  initial: () => null
})

// it is no view, because a watched view that reads an index has to be polled
export const Customers = DurableActor.expose(Customer, { messages: [RecentOrders] })
