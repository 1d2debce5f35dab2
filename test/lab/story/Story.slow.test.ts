/** A failed simulation of durable actors tells what the application has done. */
import { Effect, Schema } from "effect"
import { describe, expect, it } from "vitest"
import { Actor, ActorNode, ActorStore, DurableActor, DurableActors } from "../../../src/durable.js"
import * as Deterministic from "../../../src/lab/testing/Deterministic.js"
import * as Nodes from "../../../src/lab/testing/Nodes.js"
import * as Systematic from "../../../src/lab/testing/Systematic.js"
import { inSoak } from "../../scale.js"

class Buy extends Actor.Request("Buy", { payload: { seat: Schema.Int }, success: Schema.String }) {}
class Charge extends Actor.Message("Charge", { cents: Schema.Int }) {}
class Paid extends Actor.Message("Paid", { payment: Schema.String }) {}
class Expire extends Actor.Message("Expire", {}) {}
class Sell extends Actor.Message("Sell", { seats: Schema.Array(Schema.Int) }) {}

const Show = DurableActor.make("Show", {
  messages: [Sell],
  state: Schema.Struct({ sold: Schema.Array(Schema.Int) }),
  initial: () => ({ sold: [] })
})
  .on({ Sell: ({ sold }, { seats }) => ({ sold: [...sold, ...seats] }) })

/** Its job does not give its key to the bank. */
const orderWith = (charge: (id: string, cents: number) => Effect.Effect<string>) =>
  DurableActor.make("Order", {
    messages: [Buy],
    private: [Paid, Expire],
    jobs: [Charge],
    state: Schema.Struct({ status: Schema.String, seat: Schema.Int }),
    initial: () => ({ status: "new", seat: 0 })
  }).on((self) => ({
    Buy: (_, { seat }) => {
      self.run(new Charge({ cents: self.id === "ann" ? 160 : 16 }))
      self.remind("expiry", { after: "10 minutes" }, new Expire())
      return Actor.reply("ok", { status: "paying", seat })
    },
    Paid: (order) => {
      self.send(Show, "quorum", new Sell({ seats: [order.seat] }))
      self.cancel("expiry")
      return { ...order, status: "paid" }
    },
    Expire: (order) => ({ ...order, status: "expired" })
  }), { Charge: ({ cents }, { id }) => Effect.map(charge(id, cents), (payment) => new Paid({ payment })) })

const shop = Effect.gen(function*() {
  const bank = { cents: 0, payments: 0, node: 0 }
  const names = ["a", "b", "c"]
  const orders = names.map((_, node) =>
    orderWith((id, cents) =>
      Effect.suspend(() => {
        Object.assign(bank, { node, cents: bank.cents + cents })
        return Effect.as(Effect.sleep(id === "ann" ? 500 : 5), `p${++bank.payments}`)
      })
    )
  )
  const cluster = yield* Nodes.make()
  const nodes = yield* Effect.forEach(
    names,
    (name, i) => cluster.start(name, ActorNode.layer([orders[i]!, Show], { peers: names, partitions: 2 }))
  )
  for (let seat = 1; seat <= 21; seat++) {
    const id = seat === 7 ? "ann" : `customer-${seat}`
    const buy = Effect.flatMap(DurableActor.ref(orders[0]!, id), DurableActor.ask(new Buy({ seat }), { key: "buy" }))
    yield* Nodes.eventually(nodes[0]!.run(buy), { within: "1 minute" })
    yield* Effect.sleep(200)
    if (id === "ann") yield* Effect.andThen(nodes[bank.node]!.restart(), Effect.sleep("5 seconds"))
  }
  expect(bank.cents).toBe(480)
})

class Add extends Actor.Request("Add", { success: Schema.Int }) {}
class Get extends Actor.Request("Get", { success: Schema.Int }) {}
class Relay extends Actor.Message("Relay", {}) {}
class Break extends Actor.Message("Break", {}) {}
class Hang extends Actor.Message("Hang", {}) {}

const Counting = DurableActor.make("Counter", {
  messages: [Add, Get, Relay, Break, Hang],
  state: Schema.Int,
  events: Schema.String,
  collections: { notes: { key: Schema.String, value: Schema.Int } },
  initial: () => 0
})
const Counter = Counting.on((self) => ({
  Add: (count) => Actor.reply(count + 1, count + 1),
  Get: (count) => Actor.reply(count, count),
  Relay: (count) =>
    Effect.gen(function*() {
      const sum = yield* Effect.orDie(DurableActor.ask(yield* DurableActor.ref(Counting, "sum"), new Get()))
      self.collections.notes.set("seen", sum)
      self.publish("relayed")
      self.send(Counting, "sum", new Add())
      return count
    }),
  Break: () => {
    self.publish("never")
    throw new Error("broken")
  },
  Hang: () => Effect.never
}))

const ask = (id: string, message: Add | Get, options?: DurableActor.CallOptions) =>
  Effect.flatMap(DurableActor.ref(Counter, id), (ref) => DurableActor.ask(ref, message, options))
const tell = (id: string, message: Relay | Break | Hang) =>
  Effect.flatMap(DurableActor.ref(Counter, id), (ref) => DurableActor.tell(ref, message))

const inMemory = <A, E>(program: Effect.Effect<A, E, DurableActors.DurableActors>, failure = "wrong") =>
  program.pipe(
    Effect.andThen(Effect.sleep("5 seconds")),
    Effect.andThen(Effect.fail(failure)),
    Effect.provide(DurableActors.layer([Counter])),
    Effect.provide(ActorStore.layerMemory)
  )

const failureOf = async (program: Parameters<typeof Deterministic.check>[0]) => {
  const found = await Effect.runPromise(
    Effect.flip(Deterministic.check(program, { seeds: 1, reduceFor: 0, preemption: 0, onFailure: () => {} }))
  )
  if (found._tag !== "Counterexample") throw found
  return found
}

/** The numbered lines and their details, without what depends on the schedule. */
const told = ({ message }: Error): string =>
  message.replace(/^ +\d+\. \[[\d.]+ s\] /gm, "").replace(/^ +/gm, "  ").replace(/\b(on|node) [abc]\b/g, "$1 N")

describe("the story of a failure", () => {
  it("finds the order that was charged twice among twenty others", async () => {
    const found = await failureOf(shop)
    const page = Deterministic.toHtml(found)
    // a job counts as two steps if the schedule puts another line between its start and its end
    expect(told(found).replace(/6\d steps/, "60 steps")).toContain([
      `Order "ann" starts the job Charge { cents: 160 } on N`,
      `node N is killed`,
      `node N starts`,
      `Order "ann" runs the job Charge { cents: 160 } AGAIN with the same key (attempt 2) on N: it returns Paid { payment: "p8" }`,
      `Order "ann" handles Paid { payment: "p8" } from its job`,
      `  status: "paying" → "paid"; sends Sell { seats: [7] } to Show "quorum"; cancels the reminder "expiry"`,
      `Show "quorum" handles Sell { seats: [7] } from Order "ann"`,
      `  sold[6]: added 7`,
      `  Left out: 60 steps of 20 other Order actors, 20 steps of Show "quorum".`
    ].join("\n"))
    expect(found.message).toContain("expected 640 to be 480")
    expect(found.message).not.toMatch(/leads term|customer/)
    expect(page).toContain(`title="Order &quot;ann&quot;"`)
    expect(page).toMatch(/<details>.*leads term.*<\/details>/s)
    expect(page.length).toBeLessThan(30_000)
  }, 60_000)

  it("does not change the run", async () => {
    for (const program of [...inSoak(shop), inMemory(Effect.all([tell("x", new Relay()), tell("y", new Break())]))]) {
      const hashOf = async (trace: boolean) =>
        (await Effect.runPromise(Deterministic.run<unknown, unknown>(program, { seed: 2, trace }))).hash
      expect(await hashOf(true)).toBe(await hashOf(false))
    }
  }, 60_000)

  it("tells keys, reads, logs, senders, crashes and a handler that hangs", async () => {
    const text = told(
      await failureOf(inMemory(Effect.gen(function*() {
        for (let i = 0; i < 2; i++) yield* ask("x", new Add(), { key: "k" })
        for (let i = 0; i < 50; i++) yield* ask("x", new Get())
        yield* Effect.log("halfway")
        yield* Effect.all([tell("x", new Relay()), tell("y", new Relay())], { concurrency: 2 })
        yield* tell("x", new Break())
        yield* Effect.ignore(tell("z", new Hang()))
      })))
    )
    for (
      const part of [
        `Counter "x" gets Add again with the key "k", and only repeats its stored answer 1\n`,
        `Counter "x" handles Get (50 times)\n  answers 1\nthe program logs: halfway\n`,
        `sets notes["seen"] to 0; sends Add to Counter "sum"; publishes "relayed"`,
        `Counter "sum" handles Get from Counter "y"`,
        `Counter "sum" handles Add from Counter "x"`,
        `Counter "sum" handles Add from Counter "y"`,
        `Counter "x" handles Break again (4 times)\n  CRASHES: broken\nCounter "x" makes Break a dead letter`,
        `Counter "z" handles Hang\n  UNFINISHED`,
        `the caller gets OutcomeUnknown (Deadline) for Hang`
      ]
    ) expect(text).toContain(part)
    expect(text).not.toMatch(/"never"|UNCONFIRMED/)
  })

  it("follows the actor that the failure names, and who has sent to it", async () => {
    const crowd = Effect.forEach(Array.from({ length: 40 }, (_, i) => `${i}`), (id) => ask(id, new Add()))
    const text = told(
      await failureOf(inMemory(Effect.all([ask("x", new Add()), tell("x", new Relay()), crowd]), "the sum is 1, not 2"))
    )
    expect(text).toMatch(/"x" handles Add.*"x" handles Relay.*"sum" handles Add.*40 steps of 40 other Counter actors/s)
  })

  it("calls a step lost only if its message has run again", async () => {
    const text = told(
      await failureOf(Effect.gen(function*() {
        const cluster = yield* Nodes.make()
        const node = yield* cluster.start("a", ActorNode.layer([Counter], { peers: ["a"], partitions: 1 }))
        const add = (id: string, key?: string) =>
          Nodes.eventually(node.run(ask(id, new Add(), { key })), { within: "1 minute" })
        yield* Effect.all([add("x"), add("y"), Effect.sleep("2 seconds")])
        yield* node.setDiskFaults({ delay: { min: 1_000, max: 1_000 } })
        const kill = Effect.all([Effect.sleep(100), node.kill, cluster.heal, node.restart()])
        // the commit of y waits behind that of x
        yield* Effect.all([add("x"), Effect.delay(add("y", "k"), 50), kill], { concurrency: 3 })
        return yield* Effect.fail("wrong")
      }))
    )
    expect(text).toContain(`"x" handles Add on N\n  state: 1 → 2; answers 2\n  UNCONFIRMED`)
    expect(text).toMatch(/"y" handles Add with the key "k" on N.*LOST.*is killed.*"y" handles Add again with the key/s)
  })

  it("is told by a systematic search too", async () => {
    const found = await Effect.runPromise(Effect.flip(Systematic.explore(inMemory(ask("x", new Add())))))
    expect(told(found)).toContain(`:\nCounter "x" handles Add\n  state: 0 → 1; answers 1\n`)
  })
})
