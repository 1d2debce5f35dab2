/** The inferred types of durable actors. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Actor from "synod/actor/Actor"
import type { ActorStore, ActorStoreError } from "synod/durable/ActorStore"
import * as DurableActor from "synod/durable/DurableActor"
import * as DurableActors from "synod/durable/DurableActors"
import { expect, test } from "tstyche"

class Add extends Actor.Request("Add", { payload: { by: Schema.Int }, success: Schema.Int, failure: Schema.String }) {}
class Hidden extends Actor.Message("Hidden") {}
class Mail extends Actor.Message("Mail", { text: Schema.String }) {}
class Mailer extends Context.Service<Mailer, (text: string) => void>()("Mailer") {}
class Rates extends Context.Service<Rates, number>()("Rates") {}

const options = { messages: [Add], private: [Hidden], state: Schema.Int, initial: () => 0 } as const
const Plain = DurableActor.make("Plain", options).on({ Add: (n) => Actor.reply(n, n), Hidden: (n) => n })
const Needy = DurableActor.make("Needy", { ...options, jobs: [Mail] }).on(
  {
    Add: (n, { by }) => Effect.map(Rates, (rate) => Actor.reply(n, n + by * rate)),
    Hidden: (n) => Effect.as(DurableActor.ref(Plain, "x"), n)
  },
  { Mail: ({ text }) => Effect.map(Mailer, (mail) => mail(text)) }
)

declare const ref: Effect.Success<ReturnType<typeof DurableActor.ref<Add, number, never>>>

test("a layer requires what the handlers and the jobs require", () => {
  const [plain, both] = [DurableActors.layer([Plain]), DurableActors.layer([Plain, Needy])]
  expect<Layer.Services<typeof plain>>().type.toBe<ActorStore>()
  expect<Layer.Services<typeof both>>().type.toBe<ActorStore | Mailer | Rates>()
})

test("a job may return a Stream of the actor's messages, whose services the layer requires", () => {
  const type = DurableActor.make("Streams", { ...options, jobs: [Mail] })
  const handlers = { Add: (n: number) => Actor.reply(n, n), Hidden: (n: number) => n }
  const Streams = type.on(handlers, { Mail: () => Stream.fromEffect(Effect.as(Mailer, new Hidden())) })
  const layer = DurableActors.layer([Streams])
  expect<Layer.Services<typeof layer>>().type.toBe<ActorStore | Mailer>()
  expect(type.on).type.not.toBeCallableWith(handlers, { Mail: () => Stream.make("text") })
})

test("a ref accepts the public messages, and an ask has the types of its request", () => {
  expect(DurableActor.ask(ref, new Add({ by: 1 }))).type.toBe<
    Effect.Effect<number, string | DurableActor.Refused | DurableActor.StepFailed | DurableActor.OutcomeUnknown>
  >()
  expect(DurableActor.tell).type.not.toBeCallableWith(ref, new Hidden())
})

test("a state is not an Effect, because a handler that returns it would be run", () => {
  const state = Schema.Exit(Schema.Int, Schema.Never, Schema.Never)
  const initial = (): Exit.Exit<number> => Exit.succeed(1)
  expect(DurableActor.make).type.not.toBeCallableWith("x", { messages: [Add], state, initial })
  const inField = { state: Schema.Struct({ found: state }), initial: () => ({ found: initial() }) }
  expect(DurableActor.make).type.toBeCallableWith("x", { messages: [Add], ...inField })
})

test("execute accepts the public messages, and has the errors of an ask and no answer", () => {
  type Errors = DurableActor.Refused | DurableActor.StepFailed | DurableActor.OutcomeUnknown
  const mailbox = {} as DurableActor.Ref<Mail>
  expect(DurableActor.execute(ref, new Add({ by: 1 }))).type.toBe<Effect.Effect<void, string | Errors>>()
  expect(DurableActor.execute(new Mail({ text: "" }), { key: "k" })(mailbox)).type.toBe<Effect.Effect<void, Errors>>()
  expect(DurableActor.execute).type.not.toBeCallableWith(ref, new Hidden())
})

test("jobOptions has the tags of the jobs, and onGiveUp turns that job into a message of the actor", () => {
  const withJobs = { ...options, jobs: [Mail], stepTimeout: "1 second" } as const
  DurableActor.make("x", {
    ...withJobs,
    jobOptions: {
      Mail: {
        concurrency: 2,
        timeout: "1 minute",
        retry: Schedule.recurs(3),
        onGiveUp: (job, cause) => {
          expect(job).type.toBe<Mail>()
          expect(cause).type.toBe<string>()
          return new Hidden()
        }
      }
    }
  })
  expect(DurableActor.make).type.toBeCallableWith("x", { ...withJobs, jobOptions: { Mail: {} } })
  expect(DurableActor.make).type.not.toBeCallableWith("x", { ...withJobs, jobOptions: { Add: {} } })
  const onGiveUp = (job: Mail) => job
  expect(DurableActor.make).type.not.toBeCallableWith("x", { ...withJobs, jobOptions: { Mail: { onGiveUp } } })
  const retry = Schedule.map(Schedule.forever, () => Rates)
  expect(DurableActor.make).type.not.toBeCallableWith("x", { ...withJobs, jobOptions: { Mail: { retry } } })
})

test("self runs only the declared jobs, with or without a name", () => {
  const self = {} as DurableActor.Self<Add, never, Mail>
  expect(self.run).type.toBeCallableWith(new Mail({ text: "" }), { name: "welcome" })
  expect(self.run).type.not.toBeCallableWith(new Hidden(), { name: "welcome" })
  expect(self.cancelJob).type.toBe<(name: string) => void>()
})

test("a job of a list can be run by forEach, as in 0.3.0", () => {
  const self = {} as DurableActor.Self<Add, never, Mail>
  expect([new Mail({ text: "" })].forEach).type.toBeCallableWith(self.run)
})

class Taken extends Schema.TaggedError<Taken>()("Taken", {}) {}
class Hold extends Actor.Request("Hold", {
  payload: { number: Schema.Int, buyer: Schema.String },
  success: Schema.Void,
  failure: Taken
}) {}
const Info = Schema.Struct({ city: Schema.String, price: Schema.Int })
const Seat = Schema.Struct({ buyer: Schema.String })
const initial = () => ({ city: "", price: 0 })
const show = { messages: [Hidden], state: Info, initial } as const

const Show = DurableActor.make("Show", {
  messages: [Hold],
  state: Info,
  initial,
  collections: { seats: DurableActor.map(Schema.Int, Seat) },
  indexes: { city: (info) => info.city }
}).on((self) => ({
  Hold: (info, { buyer, number }) =>
    Effect.gen(function*() {
      const { seats } = self.collections
      if (Option.isSome(yield* seats.get(number))) return yield* new Taken()
      seats.set(number, { buyer })
      return Actor.reply(undefined, info)
    })
}))

test("a type with collections and indexes can be written with public names", () => {
  type Collections = { seats: DurableActor.CollectionSchema<number, typeof Seat.Type> }
  expect(Show).type.toBe<
    DurableActor.Behavior<
      Hold,
      typeof Info.Type,
      never,
      never,
      { readonly city: string },
      Collections,
      NonNullable<typeof Show._Parts>
    >
  >()
  expect(Show).type.toBeAssignableTo<DurableActor.Behavior<Hold, typeof Info.Type>>()
})

test("a collection has the keys and the values of its Schemas", () => {
  const collections = {
    seats: DurableActor.map(Schema.NumberFromString, Seat),
    sales: DurableActor.map(Schema.Tuple([Schema.String, Schema.DateTimeUtc]), Schema.Int),
    codes: DurableActor.map(Schema.String.pipe(Schema.brand("Code")), Schema.Date)
  }
  DurableActor.make("Show", { ...show, collections }).on((self) => {
    const { codes, sales, seats } = self.collections
    expect<keyof typeof self.collections>().type.toBe<"seats" | "sales" | "codes">()
    expect(seats).type.toBe<DurableActor.Collection<number, typeof Seat.Type>>()
    expect(seats.get(1)).type.toBe<Effect.Effect<Option.Option<typeof Seat.Type>>>()
    expect(seats.get).type.not.toBeCallableWith("1")
    expect(seats.set).type.not.toBeCallableWith(1, { buyer: 1 })
    expect(seats.range).type.not.toBeCallableWith({ prefix: 1 })
    expect(seats.range).type.not.toBeCallableWith({ start: 1 })
    expect(sales.range).type.toBeCallableWith({ prefix: ["ann"], from: ["a"], before: undefined })
    expect(sales.range).type.not.toBeCallableWith({ prefix: [1] })
    expect(sales.range).type.not.toBeCallableWith({ equals: ["ann"] })
    expect(codes.range).type.toBeCallableWith({ prefix: "a" })
    expect(codes.remove).type.not.toBeCallableWith("a")
    return { Hidden: (info) => info }
  })
  DurableActor.make("Show", show).on((self) => {
    expect(self.collections).type.not.toHaveProperty("seats")
    return { Hidden: (info) => info }
  })
  expect(DurableActor.map).type.not.toBeCallableWith(Seat, Seat)
  expect(DurableActor.map).type.not.toBeCallableWith(Schema.NullOr(Schema.Int), Seat)
  expect(DurableActor.make).type.not.toBeCallableWith("Show", { ...show, collections: { seats: Seat } })
})

test("a query takes the names and the values of the indexes", () => {
  const { find } = DurableActors
  expect(find(Show, "city", { equals: "Lyon" })).type.toBe<
    Stream.Stream<
      DurableActors.Found<typeof Info.Type>,
      ActorStoreError | DurableActors.QueryRefused,
      DurableActors.DurableActors
    >
  >()
  const Indexed = DurableActor.make("Show", {
    ...show,
    indexes: {
      pair: (info) => [info.city, info.price],
      paid: (info) => info.price > 0 ? info.price : undefined,
      named: (info) => info.city === "" ? Option.none() : Option.some(info.city),
      tier: { version: 2, value: (info) => info.price > 9 ? "high" : "low" }
    }
  })
  expect(find).type.toBeCallableWith(Indexed, "pair", { prefix: ["Lyon"], to: ["Lyon", 9] })
  const pair = ["Lyon", 9] as const
  expect(find).type.toBeCallableWith(Indexed, "pair", { equals: pair })
  expect(find).type.not.toBeCallableWith(Indexed, "pair", { equals: [9, "Lyon"] })
  expect(find).type.toBeCallableWith(Indexed, "paid", { from: 1, cursor: undefined })
  expect(find).type.not.toBeCallableWith(Indexed, "paid", { equals: undefined })
  expect(find).type.toBeCallableWith(Indexed, "named", { equals: "Lyon" })
  expect(find).type.not.toBeCallableWith(Indexed, "named", { equals: Option.some("Lyon") })
  expect(find).type.toBeCallableWith(Indexed, "tier", { equals: "high" })
  expect(find).type.not.toBeCallableWith(Indexed, "tier", { equals: "middle" })
  expect(find).type.not.toBeCallableWith(Show, "city", { equals: 1 })
  expect(find).type.not.toBeCallableWith(Show, "price")
  expect(find).type.not.toBeCallableWith(Plain, "city")
  expect(DurableActor.make).type.not.toBeCallableWith("Show", { ...show, indexes: { whole: initial } })
  expect(DurableActor.make).type.not.toBeCallableWith("Show", { ...show, indexes: { city: { value: () => 1 } } })
})

test("a migration fills new collections from the old state, and converts the rows of old ones", () => {
  const from = DurableActor.make("Show", { ...show, collections: { seats: DurableActor.map(Schema.Int, Seat) } })
  const collections = {
    seats: DurableActor.map(Schema.Int, Schema.String),
    prices: DurableActor.map(Schema.String, Schema.Int)
  }
  const next = { ...show, version: 2, collections }
  DurableActor.make("Show", {
    ...next,
    migration: {
      from,
      state: (info) => info,
      collections: { prices: (info) => [info].map(({ city, price }) => [city, price]) },
      rows: {
        seats: (...given) => {
          expect(given).type.toBe<[value: typeof Seat.Type, key: number, id: string]>()
          return given[0].buyer
        }
      }
    }
  })
  const { make } = DurableActor
  const same = { from, state: initial }
  const numbers = () => new Map([[1, 1]])
  expect(make).type.toBeCallableWith("Show", { ...next, migration: { ...same, rows: { seats: () => "" } } })
  expect(make).type.not.toBeCallableWith("Show", { ...next, migration: { ...same, rows: { seats: () => 1 } } })
  expect(make).type.not.toBeCallableWith("Show", { ...next, migration: { ...same, rows: { prices: () => 1 } } })
  expect(make).type.not.toBeCallableWith("Show", { ...next, migration: { ...same, collections: { prices: numbers } } })
  expect(make).type.not.toBeCallableWith("Show", { ...next, migration: { ...same, collections: { other: numbers } } })
  make("Show", { ...next, migration: { from: Show, state: initial, rows: { seats: (seat) => seat.buyer } } })
})

test("an initial state keeps its literals and tuples without as const", () => {
  const state = Schema.Struct({
    status: Schema.Literals(["new", "paid"]),
    range: Schema.Tuple([Schema.Int, Schema.Int]),
    lines: Schema.mutable(Schema.Array(Schema.String))
  })
  DurableActor.make("Order", { messages: [Add], state, initial: () => ({ status: "new", range: [0, 1], lines: [] }) })
  expect(DurableActor.make).type.not.toBeCallableWith("Order", {
    messages: [Add],
    state,
    initial: () => ({ status: "lost", range: [0, 1], lines: [] })
  })
})

test("a transaction has the answers of its parts in their order, and the failures of all", () => {
  const Mailbox = DurableActor.make("Mailbox", { messages: [Mail], state: Schema.Int, initial: () => 0 })
  const [add, mail] = [new Add({ by: 1 }), new Mail({ text: "" })]
  expect(DurableActor.transaction([DurableActor.part(Plain, "a", add), DurableActor.part(Mailbox, "b", mail)])).type
    .toBe<
      Effect.Effect<
        [number, void],
        string | DurableActor.Refused | DurableActor.StepFailed | DurableActor.OutcomeUnknown,
        DurableActors.DurableActors
      >
    >()
  const all = DurableActor.transaction(["a", "b"].map((id) => DurableActor.part(Plain, id, add)))
  expect<Effect.Success<typeof all>>().type.toBe<Array<number>>()
  expect(DurableActor.part).type.not.toBeCallableWith(Plain, "a", mail)
  expect(DurableActor.part).type.not.toBeCallableWith(Plain, "a", new Hidden())
})

test("the outcomes of self.transaction are messages of its actor, for the failures that its parts declare", () => {
  class Closed extends Schema.TaggedError<Closed>()("Closed", {}) {}
  class Enter extends Actor.Request("Enter", { success: Schema.Int, failure: Closed }) {}
  const Room = DurableActor.make("Room", { messages: [Enter], state: Schema.Int, initial: () => 0 })
  const [parts, hidden] = [[DurableActor.part(Room, "r", new Enter())], new Hidden()]
  DurableActor.make("Guest", options).on((self) => {
    const outcomes = { onCommit: hidden, onAbort: hidden }
    expect(self.transaction).type.toBeCallableWith(parts, { ...outcomes, onFailure: { Closed: hidden } })
    expect(self.transaction).type.not.toBeCallableWith(parts, { ...outcomes, onFailure: { Open: hidden } })
    expect(self.transaction).type.not.toBeCallableWith(parts, { ...outcomes, onCommit: new Enter() })
    return { Add: (n) => Actor.reply(n, n), Hidden: (n) => n }
  })
})
