// The application on a `ClusterNode` whose data scripts/release-nodes.mjs writes, and services.mjs opens. It has the actors
// of nodeTypes.mjs, and adds transactions, workflows and the other services that store data.
import { Context, Effect, Layer, Schedule, Schema } from "effect"
import { PersistedQueue, RateLimiter } from "effect/persistence"
import { Activity, DurableClock, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import * as Orders from "./nodeTypes.mjs"

const timeout = "90 seconds"
const centuries = "110000 days"

const walletsOf = ({ Actor, DurableActor }, hang) => {
  class Change extends Actor.Request("Change", {
    payload: { cents: Schema.Int },
    success: Schema.Int,
    failure: Schema.String
  }) {}
  class Pay extends Actor.Message("Pay", { to: Schema.String }) {}
  class Paid extends Actor.Message("Paid", { bonus: Schema.Int }) {}
  const parts = (from, to, cents) => [
    DurableActor.part(Wallet, from, new Change({ cents: -cents })),
    DurableActor.part(Wallet, to, new Change({ cents }))
  ]
  const Wallet = DurableActor.make("Wallet", {
    messages: [Change, Pay],
    private: [Paid],
    state: Schema.Int,
    initial: () => 100,
    sql: true
  }).on((self) => ({
    *Change(balance, { cents }) {
      yield* hang(self.id)
      return balance + cents < 0 ? yield* Effect.fail("not enough") : Actor.reply(balance + cents, balance + cents)
    },
    Pay: (balance, { to }) => {
      self.transaction(parts(self.id, to, 7), { onCommit: new Paid({ bonus: 1_000 }), onAbort: new Paid({ bonus: 0 }) })
      return balance
    },
    Paid: (balance, { bonus }) => balance + bonus
  }))
  return {
    Pay,
    Wallet,
    change: (id, cents) =>
      Effect.flatMap(DurableActor.ref(Wallet, id), DurableActor.ask(new Change({ cents }), { once: "change" })),
    move: (from, to, cents, key) => DurableActor.transaction(parts(from, to, cents), { key }),
    pay: (from, to) => Effect.flatMap(DurableActor.ref(Wallet, from), DurableActor.tell(new Pay({ to })))
  }
}

/** An execution adds 1 to its wallet in an activity. Its result says who has finished that activity. */
const payoutsOf = (modules, { change }, author, hang) => {
  const { ActorQueues, ActorWorkflows } = modules
  const Payout = Workflow.make("Payout", {
    payload: { id: Schema.String },
    idempotencyKey: ({ id }) => id,
    success: Schema.String
  })
  const Settled = DurableDeferred.make("settled", { success: Schema.String })
  const body = ({ id }) =>
    Effect.gen(function*() {
      const execute = Effect.gen(function*() {
        const balance = yield* Effect.orDie(change(`payout ${id}`, 1))
        yield* hang(id)
        return `${author} ${balance}`
      })
      const booked = yield* Activity.make({ name: "book", success: Schema.String, execute })
      if (id === "sleeping") yield* DurableClock.sleep({ name: "rest", duration: "1 day" })
      return id === "waiting" ? `${booked} ${yield* DurableDeferred.await(Settled)}` : booked
    })
  return {
    engine: ActorWorkflows.engine({
      retention: centuries,
      timeout,
      ...ActorQueues && { concurrency: { Shipment: 1 } }
    }),
    Payout,
    payouts: Payout.toLayer(body),
    payOut: (id, options) => Payout.execute({ id }, options),
    settle: (id, value) =>
      Effect.flatMap(
        DurableDeferred.tokenFromPayload(Settled, { workflow: Payout, payload: { id } }),
        (token) => DurableDeferred.succeed(Settled, { token, value })
      )
  }
}

/**
 * A shipment needs the one permit of its workflow, and waits for a queue at which only readers work. A refund fails, and
 * so does its compensation at the writer.
 */
const shipmentsOf = (modules, { change }, author) => {
  const { ActorQueues, ActorRateLimits } = modules
  const declared = { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id, success: Schema.String }
  const Labels = DurableQueue.make({ name: "Labels", ...declared })
  const Shipment = Workflow.make("Shipment", declared)
  const Refund = Workflow.make("Refund", { ...declared, error: Schema.String })

  const undo = author === "writer" ? Effect.die(new Error("broken")) : Effect.orDie(change("payout refund", 1))
  const refund = Activity.make({ name: "reserve", execute: Effect.void }).pipe(
    Workflow.withCompensation(() => Activity.make({ name: "release", execute: Effect.asVoid(undo) })),
    Effect.andThen(Effect.fail("declined"))
  )
  const worker = DurableQueue.worker(Labels, ({ id }) => Effect.succeed(`label of ${id}`))
  return {
    stores: [ActorQueues.store({ retention: centuries }), ActorRateLimits.store()],
    /** A queue without workflows. The writer gives up its item. */
    bounces: PersistedQueue.make({ name: "bounces", schema: Schema.String, maxAttempts: 1 }),
    shipments: Layer.mergeAll(
      Shipment.toLayer((payload) => DurableQueue.process(Labels, payload)),
      // by default, the defect of the compensation would hold the execution
      (author === "writer" ? Refund.annotate(Workflow.CaptureDefects, true) : Refund).toLayer(() => refund),
      author === "writer" ? Layer.empty : worker
    ),
    ship: (id, options) => Shipment.execute({ id }, options),
    refund: Effect.flip(Refund.execute({ id: "refund" })),
    /** Takes one of ten tokens, and returns the number of those that are left. */
    takeToken: Effect.flatMap(
      RateLimiter.RateLimiter,
      (limiter) => limiter.consume({ key: "mails", limit: 10, window: "1100000 days" })
    ).pipe(Effect.map(({ remaining }) => remaining))
  }
}

/** A cron task that adds 1 to a wallet on each leap day, and tickets that publish an event and delete themselves. */
const choresOf = ({ Actor, DurableActor }, { change }) => {
  class Close extends Actor.Request("Close", { success: Schema.Int }) {}
  const declaration = { messages: [Close], state: Schema.Int, events: Schema.String, initial: () => 0 }
  const Ticket = DurableActor.make("Ticket", declaration).on((self) => ({
    Close: (state) => {
      const number = self.publish("closed")
      self.delete()
      return Actor.reply(number, state)
    }
  }))
  return {
    choreTypes: [Ticket, DurableActor.cron("leap-day", "0 0 29 2 *", change("payout leap day", 1))],
    /** Returns the number of its event. */
    closeTicket: Effect.flatMap(DurableActor.ref(Ticket, "ticket"), DurableActor.ask(new Close()))
  }
}

/** At the writer, a task hangs if its text begins with "hang", and fails if it begins with "fail". */
const tasksOf = ({ Task }, author) => {
  const payload = { text: Schema.String }
  const tasks = {
    Mail: Task.make("Mail", { payload, retention: centuries, retry: Schedule.spaced("5 seconds") }),
    Brittle: Task.make("Brittle", { payload, retention: centuries, retry: Schedule.recurs(0) }),
    Payment: Task.make("Payment", { payload, atMostOnce: true })
  }
  const attempts = []
  const attempt = ({ text }, { key }) =>
    Effect.suspend(() => {
      attempts.push({ text, key })
      if (author !== "writer") return Effect.void
      if (text.startsWith("hang")) return Effect.never
      return text.startsWith("fail") ? Effect.fail("the provider is down") : Effect.void
    })
  return {
    ...tasks,
    taskTypes: Object.values(tasks).map((task) => task.on(attempt)),
    /** The text and the idempotency key of each attempt that has begun. */
    attempts,
    stateOf: (name, key) => Effect.map(Task.describe(tasks[name], { key }), ({ _tag }) => _tag)
  }
}

/** The tasks of one serial key, in the order in which they run. The second has the highest priority. */
export const serialTasks = ["hang first", "serial urgent", "serial 1", "serial 2"]

/** More delayed tasks than their shards keep in their states. */
export const delayedTasks = Array.from({ length: 200 }, (_, i) => `later ${i} \u00e9\u{1F600}`)

const Books = Context.Service("Books")

/** Atomic commit, with a store on the disk of each node and a replicated one. */
const booksOf = ({ TransactionalStore, TwoPhaseCommit }, hang) => {
  const open = Effect.gen(function*() {
    const invoices = yield* TransactionalStore.make({ name: "invoices" })
    const revenue = yield* TransactionalStore.makeReplicated({ name: "revenue" })
    return {
      invoices: { ...invoices, commit: (tx) => Effect.andThen(hang("commit"), invoices.commit(tx)) },
      revenue: { ...revenue, prepare: (tx, work) => Effect.andThen(hang("prepare"), revenue.prepare(tx, work)) }
    }
  })
  const commit = Effect.map(
    Books,
    (books) => TwoPhaseCommit.layerReplicated({ participants: Object.values(books), prepareTimeout: timeout })
  )
  return {
    commit: Layer.provideMerge(Layer.unwrap(commit), Layer.effect(Books, open)),
    /** Aborts if the invoice exists. */
    bill: (id, cents) =>
      Effect.flatMap(Books, ({ invoices, revenue }) =>
        TwoPhaseCommit.run([
          TwoPhaseCommit.enlist(invoices, [
            { _tag: "Expect", key: id, value: undefined },
            { _tag: "Put", key: id, value: `${cents}` }
          ]),
          TwoPhaseCommit.enlist(revenue, [{ _tag: "Add", key: "cents", amount: cents }])
        ], { await: "allAcked" })),
    books: (ids) =>
      Effect.flatMap(
        Books,
        ({ invoices, revenue }) => Effect.all({ invoices: invoices.getAll(ids), revenue: revenue.get("cents") })
      )
  }
}

/**
 * `modules` are those of `synod`, and `ActorWorkflows`. With `ActorQueues` and `ActorRateLimits` the node also runs shipments.
 * The writer leaves work unfinished with `hang`, which gets the id of a wallet or an execution, or the name of a phase of atomic
 * commit.
 * `hasChores` adds the cron task and the tickets, and `hasTasks` the tasks. The other options are those of nodeTypes.mjs.
 */
export const applicationOf = (modules, variant = {}) => {
  const { author = "reader", hang = () => Effect.void, hasChores, hasTasks, ...options } = variant
  const { ActorNode, ClusterNode, DistributedLock, KeyValue, ReplicatedStateMachine } = modules
  class Journal extends ReplicatedStateMachine.Tag()("journal", {
    command: Schema.String,
    result: Schema.Int,
    state: Schema.Array(Schema.String),
    initial: [],
    apply: (lines, line) => [[...lines, line], lines.length + 1]
  }) {}
  const wallets = walletsOf(modules, hang)
  const { choreTypes = [], ...chores } = hasChores ? choresOf(modules, wallets) : {}
  const { taskTypes = [], ...tasks } = hasTasks ? tasksOf(modules, author) : {}
  const { commit, ...books } = booksOf(modules, hang)
  const { engine, payouts, ...workflows } = payoutsOf(modules, wallets, author, hang)
  const { shipments = Layer.empty, stores = [], ...shipping } = modules.ActorQueues
    ? shipmentsOf(modules, wallets, author)
    : {}

  // a reader waits for the lease of the lock that the writer held, and must not lose its own on a busy machine
  const locks = DistributedLock.layer({ lease: author === "writer" ? "2 seconds" : timeout })
  const layerOf = (types, { hasOnlyActors = false, moreTypes = [], services = Layer.empty, ...settings }) => {
    const all = [
      ...types,
      ...choreTypes,
      ...taskTypes,
      ...moreTypes,
      wallets.Wallet,
      engine,
      ...stores
    ]
    const actors = Layer.provide(ActorNode.layer(all, { timeout, transactionTimeout: timeout }), services)
    const others = hasOnlyActors ? [] : [KeyValue.layer, Journal.layer, locks, ...settings.postgresUrl ? [] : [commit]]
    return Layer.provideMerge(
      Layer.mergeAll(Layer.provideMerge(Layer.merge(payouts, shipments), actors), ...others),
      ClusterNode.layer({ ...settings, replicas: { timeout, ...settings.replicas } })
    )
  }

  return {
    ...Orders.applicationOf(modules, { ...options, layerOf }),
    ...wallets,
    ...chores,
    ...tasks,
    ...books,
    ...workflows,
    ...shipping,
    note: (line) => Effect.flatMap(Journal, (journal) => journal.propose(line)),
    notes: Effect.flatMap(Journal, (journal) => journal.read((lines) => lines)),
    token: (lock) => DistributedLock.withLock(lock)(({ token }) => Effect.succeed(token))
  }
}
