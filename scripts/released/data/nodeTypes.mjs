// The application whose data nodes.mjs opens, and which serviceTypes.mjs extends. Its argument has the modules of Synod.
import { Effect, Layer, ManagedRuntime, References, Schema } from "effect"

/**
 * `onCharge` replaces the job, and with `isBroken` a handler crashes. The writer uses both to leave unfinished work in
 * the store. `layerOf` makes the layer of a node from the types and the settings.
 */
export const applicationOf = ({ Actor, ActorNode, DurableActor }, { isBroken = false, layerOf, onCharge } = {}) => {
  class Book extends Actor.Message("Book", { cents: Schema.Int }) {}
  class Entries extends Actor.Request("Entries", { success: Schema.Array(Schema.Int) }) {}
  const Ledger = DurableActor.make("Ledger", {
    messages: [Book, Entries],
    state: Schema.Array(Schema.Int),
    initial: () => []
  }).on({ Book: (all, { cents }) => [...all, cents], Entries: (all) => Actor.reply(all, all) })

  const Contents = Schema.Struct({
    cents: Schema.Int,
    notes: Schema.Array(Schema.String),
    lines: Schema.Array(Schema.Tuple([Schema.Int, Schema.Int]))
  })
  class Add extends Actor.Request("Add", { payload: { cents: Schema.Int }, success: Schema.Int }) {}
  class Show extends Actor.Request("Show", { success: Contents }) {}
  class Place extends Actor.Message("Place") {}
  class Fragile extends Actor.Message("Fragile") {}
  class Note extends Actor.Message("Note", { text: Schema.String }) {}
  class Charge extends Actor.Message("Charge", { order: Schema.String }) {}
  const noted = (order, text) => ({ ...order, notes: [...order.notes, text].sort() })
  const Order = DurableActor.make("Order", {
    messages: [Add, Show, Place, Fragile],
    private: [Note],
    jobs: [Charge],
    // otherwise a send whose handler crashes is retried forever, and becomes no dead letter
    ...isBroken && { order: "relaxed" },
    state: Schema.Struct({ cents: Schema.Int, notes: Schema.Array(Schema.String) }),
    initial: () => ({ cents: 0, notes: [] }),
    events: Schema.Int,
    collections: { lines: DurableActor.map(Schema.Int, Schema.Int) },
    indexes: { cents: { version: 1, value: (order) => order.cents } }
  }).on((self) => ({
    Add: (order, { cents }) =>
      Effect.map(self.collections.lines.size, (size) => {
        self.collections.lines.set(size, cents)
        self.publish(cents)
        return Actor.reply(order.cents + cents, { ...order, cents: order.cents + cents })
      }),
    Show: (order) => Effect.map(self.collections.lines.range({}), (lines) => Actor.reply({ ...order, lines }, order)),
    Place: (order) => {
      self.remind("soon", { after: "1 day" }, new Note({ text: "reminded" }))
      self.remind("far", { at: new Date(Date.UTC(2300, 0, 1)) }, new Note({ text: "too early" }))
      self.run(new Charge({ order: self.id }))
      self.send(Ledger, "ledger", new Book({ cents: order.cents }))
      return order
    },
    Fragile: (order) => isBroken ? Effect.die(new Error("broken")) : noted(order, "resent"),
    Note: (order, { text }) => noted(order, text)
  }), {
    Charge: ({ order }, { key }) => onCharge?.(order, key) ?? Effect.succeed(new Note({ text: `charged ${key}` }))
  })

  const call = (how, type, id, message, key) =>
    Effect.flatMap(DurableActor.ref(type, id), (ref) => DurableActor[how](ref, message, { key }))

  /** Starts a node at the first `run`. */
  const start = (settings) => {
    const runtime = ManagedRuntime.make(
      Layer.provideMerge(
        layerOf?.([Order, Ledger], settings) ??
          ActorNode.layer([Order, Ledger], { timeout: "90 seconds", ...settings }),
        Layer.succeed(References.MinimumLogLevel, "None")
      )
    )
    return { run: (effect) => runtime.runPromise(effect), stop: () => runtime.dispose() }
  }

  return {
    Order,
    start,
    ledger: DurableActor.ref(Ledger, "ledger"),
    entries: call("ask", Ledger, "ledger", new Entries()),
    add: (id, cents, key) => call("ask", Order, id, new Add({ cents }), key),
    show: (id) => call("ask", Order, id, new Show()),
    place: (id) => call("tell", Order, id, new Place(), "place"),
    fragile: (id) => call("tell", Order, id, new Fragile())
  }
}

/**
 * The lines of two orders, which were added with the keys `line CENTS`. The nodes restarted between the two, so a
 * snapshot has the first order, and only the log has the second.
 */
export const orders = { early: [10, 20, 30], late: [100, 200, 300] }

export const members = ["a", "b", "c"]

/** The single node has all defaults. The others have a name and a number of partitions, which their data record. */
export const named = { cluster: "shop", partitions: 8 }
