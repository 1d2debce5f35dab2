/** A bank that is written in the obvious way, with only the options that Synod demands. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Activity from "effect/workflow/Activity"
import * as Workflow from "effect/workflow/Workflow"
import * as Actor from "../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import * as ActorQueues from "../../../../src/durable/workflows/ActorQueues.js"
import * as ActorWorkflows from "../../../../src/durable/workflows/ActorWorkflows.js"
import { declarations, type Retries } from "./Retries.js"

/** What the application sees outside of Synod. Each order has a ledger with its id. */
export interface World {
  /** Returns the time and a random id. */
  readonly stamp: () => string
  /** Takes a while, and fails while the order has failures left. */
  readonly provider: (order: string) => Effect.Effect<void, string>
  readonly delay: Effect.Effect<void>
  /** That of the items of queues. */
  readonly lease: number
  /** Pays at an outside bank, which ignores a key that it knows. */
  readonly pay: (order: string, key: string, entry: string) => void
  /** Throws while the ledger cannot take this entry. */
  readonly onEntry: (order: string, entry: string) => void
}

export class Book extends Actor.Request("Book", {
  payload: { entry: Schema.String, stamp: Schema.String },
  success: Schema.Int
}) {}
class Post extends Actor.Message("Post", { entry: Schema.String }) {}
export class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}
export class Send extends Actor.Message("Send", { entries: Schema.Array(Schema.String) }) {}

export const Ledger = DurableActor.make("Ledger", {
  messages: [Book, Post, Read],
  state: Schema.Array(Schema.String),
  initial: () => []
})

export const Sender = DurableActor.make("Sender", { messages: [Send], state: Schema.Int, initial: () => 0 })

const id = Schema.String
const idempotencyKey = (order: { readonly id: string }) => order.id

export const Payroll = Workflow.make("Payroll", {
  payload: { id, people: Schema.Array(Schema.String), concurrency: Schema.Int },
  idempotencyKey,
  error: Schema.String
})

export const Trip = Workflow.make("Trip", {
  payload: { id, parts: Schema.Array(Schema.String), hasChildren: Schema.Boolean },
  idempotencyKey,
  error: Schema.String
})

const Booking = Workflow.make("Booking", {
  payload: { id, part: Schema.String },
  idempotencyKey: (booking) => `${booking.id} ${booking.part}`
})

export const Charge = Workflow.make("Charge", { payload: { id, entry: Schema.String }, idempotencyKey })

export const callerOf = (options: DurableActors.Options) =>
  DurableActors.layerCaller([Ledger, Sender, ...declarations, ActorWorkflows.engine(), ActorQueues.store()], options)

export const hostOf = (options: DurableActors.Options, world: World, retries: Retries) => {
  const ledger = Ledger.on((self) => ({
    Book: (entries, { entry }) => Actor.reply(entries.length, [...entries, entry]),
    Post: (entries, { entry }) => {
      world.onEntry(self.id, entry)
      return [...entries, entry]
    },
    Read: (entries) => Actor.reply(entries, entries)
  }))
  const sender = Sender.on((self) => ({
    Send: (count, { entries }) => {
      for (const entry of entries) self.send(Ledger, self.id, new Post({ entry }))
      return count + 1
    }
  }))

  const book = (order: string, entry: string) =>
    DurableActor.ref(Ledger, order).pipe(
      Effect.flatMap((ref) => DurableActor.execute(ref, new Book({ entry, stamp: world.stamp() }), { once: "book" })),
      // the application makes this defect, and the swarm forbids only those of Synod
      Effect.catchIf(
        (error) => error._tag === "Refused" && error.reason === "Full",
        () => Effect.die("a planted defect")
      ),
      Effect.orDie
    )

  /** All payments have one name, and a plain `Effect.retry` repeats them. */
  const ofPayroll = Payroll.toLayer(({ concurrency, id: order, people }) =>
    Effect.forEach(people, (person) => {
      const execute = Effect.gen(function*() {
        yield* world.delay
        world.pay(order, yield* Activity.idempotencyKey("pay"), person)
        yield* book(order, person)
        yield* world.provider(order)
      })
      return Effect.retry(Activity.make({ name: "pay", error: Schema.String, execute }), { times: 5 })
    }, { concurrency, discard: true })
  )

  const reserve = (order: string, part: string) =>
    Activity.make({ name: part, execute: Effect.all([world.delay, book(order, part), world.delay], { discard: true }) })

  const ofBooking = Booking.toLayer(({ id: order, part }) => reserve(order, part))

  /** One branch fails while the others book. */
  const ofTrip = Trip.toLayer(({ hasChildren, id: order, parts }) => {
    const bookings = parts.map((part) =>
      Workflow.withCompensation(
        hasChildren ? Booking.execute({ id: order, part }) : reserve(order, part),
        () => Activity.make({ name: `cancel ${part}`, execute: book(order, `cancel ${part}`) })
      )
    )
    const execute = Effect.andThen(world.delay, Effect.fail("sold out"))
    const failing = Activity.make({ name: "sold out", error: Schema.String, execute })
    return Effect.all([...bookings, failing], { concurrency: "unbounded", discard: true })
  })

  /** A failure of the provider is a defect. */
  const ofCharge = Charge.toLayer(({ entry, id: order }) =>
    Effect.andThen(
      Workflow.withCompensation(
        Activity.make({ name: "debit", execute: book(order, entry) }),
        () => Activity.make({ name: "refund", execute: book(order, "refund") })
      ),
      Activity.make({ name: "confirm", execute: Effect.orDie(world.provider(order)) })
    )
  )

  const { layer, types: own } = retries.hostWith(world.provider)
  const types = [ledger, sender, ...own, ActorWorkflows.engine(), ActorQueues.store({ lease: world.lease })] as const
  return Layer.provideMerge(
    Layer.mergeAll(layer, ofPayroll, ofBooking, ofTrip, ofCharge),
    DurableActors.layer(types, options)
  )
}
