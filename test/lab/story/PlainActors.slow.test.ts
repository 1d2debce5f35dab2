/** A failed simulation tells what plain actors have done. */
import { Data, Effect, Exit, Layer, Redacted, Schema } from "effect"
import { describe, expect, it } from "vitest"
import { Actor, ActorRef, ActorSystem, Codec, Network, Supervision } from "../../../src/index.js"
import * as Deterministic from "../../../src/lab/testing/Deterministic.js"
import { withoutBytes } from "../../../src/lab/testing/internal/actors/frames.js"
import { messageText } from "../../../src/lab/testing/internal/messageText.js"
import * as Nodes from "../../../src/lab/testing/Nodes.js"

const Secret = Schema.Redacted(Schema.String)

class Add extends Actor.Request("Add", { payload: { item: Schema.String }, success: Schema.Int }) {}
class Put extends Actor.Message("Put", { item: Schema.String }) {}
class Wait extends Actor.Request("Wait", { success: Schema.Int }) {}
class Break extends Actor.Message("Break", {}) {}
class Hang extends Actor.Message("Hang", {}) {}
class Login extends Actor.Request("Login", { payload: { token: Secret }, success: Secret }) {}
class Leak extends Actor.Message("Leak", { token: Secret }) {}
class Refused extends Data.TaggedError("Refused")<{ readonly token: Redacted.Redacted<string> }> {}

/** It changes its state in place. */
const Cart = Actor.make("Cart", {
  messages: [Add, Put, Wait, Break, Hang, Login, Leak],
  initial: (): { items: Array<string>; waiting?: Wait; token?: Redacted.Redacted<string> } => ({ items: [] })
}).on((self) => ({
  Add: (cart, { item }) => Actor.reply(cart.items.push(item), cart),
  Put: (cart, { item }) => {
    cart.items.push(item)
    if (cart.waiting !== undefined) self.reply(cart.waiting, Exit.succeed(cart.items.length))
    return cart
  },
  Wait: (cart, waiting) => Actor.later({ ...cart, waiting }),
  Break: () => {
    throw new RangeError("broken")
  },
  Hang: () => Effect.never,
  Login: (cart, { token }) => Actor.reply(token, { ...cart, token }),
  Leak: (_, { token }) => Effect.die(new Refused({ token }))
}))
type CartRef = ActorRef.ActorRef<Add | Put | Wait | Break | Hang | Login | Leak>

const desk = (cart: CartRef) =>
  Actor.make("Desk", { messages: [Add, Put], initial: () => 0 }).on((self) => ({
    Add: (count, add) => {
      self.forward(cart, add)
      return Actor.later(count)
    },
    Put: (_, { item }) => Effect.orDie(ActorRef.ask(cart, new Add({ item })))
  }))

const spawnCart = ActorSystem.spawn(Cart, { name: "cart", supervision: Supervision.restart() })

type Test = (cart: CartRef) => Effect.Effect<unknown, unknown, ActorSystem.ActorSystem>
type Program = Parameters<typeof Deterministic.check<unknown, unknown>>[0]

const thenFail = Effect.andThen(Effect.sleep("1 second"), Effect.fail("wrong"))

const locally = (test: Test): Program =>
  Effect.flatMap(spawnCart, test).pipe(Effect.andThen(thenFail), Effect.provide(ActorSystem.layerLocal()))

/** A cart on the node b, and its ref on the node a. */
const twoNodes = Effect.gen(function*() {
  const cluster = yield* Nodes.make()
  const start = (node: string) => cluster.start(node, ActorSystem.layer({ node, nodes: ["a", "b"] }))
  const a = yield* start("a")
  const b = yield* start("b")
  const { address } = yield* b.run(spawnCart)
  const cart = yield* a.run(Effect.map(ActorSystem.ActorSystem, (system) => system.refAt(address) as CartRef))
  yield* Effect.sleep(100)
  return { a, b, cart, cluster }
})

const remotely = (test: Test): Program =>
  Effect.andThen(Effect.flatMap(twoNodes, ({ a, cart }) => a.run(test(cart))), thenFail)

const failureOf = async (program: Program, options: Deterministic.CheckOptions = {}) => {
  const found = await Effect.runPromise(
    Effect.flip(
      Deterministic.check(program, {
        seeds: 1,
        reduceFor: "1 minute",
        onFailure: () => {},
        allowsDefect: () => true,
        ...options
      })
    )
  )
  if (found._tag !== "Counterexample") throw found
  const text = found.message.replace(/^ +\d+\. \[[\d.]+ s\] /gm, "").replace(/^ +/gm, "  ")
  return { found, text, page: Deterministic.toHtml(found) }
}

describe.each([["on one node", locally], ["on two nodes", remotely]])("the story of plain actors %s", (_, program) => {
  const told = async (test: Test) => (await failureOf(program(test))).text.replace(/ on [ab]\b/g, "")

  it("has the fields, the sender, the change of state and the answer", async () => {
    const text = await told((cart) => Effect.forEach(["tea", "jam"], (item) => ActorRef.ask(cart, new Add({ item }))))
    expect(text).toContain([
      `caller 1 asks cart for Add { item: "tea" }`,
      `cart handles Add { item: "tea" } from caller 1`,
      `  items[0]: added "tea"; answers 1`,
      `caller 1 gets 1 for Add { item: "tea" }`,
      `caller 1 asks cart for Add { item: "jam" }`,
      `cart handles Add { item: "jam" } from caller 1`,
      `  items[1]: added "jam"; answers 2`,
      `caller 1 gets 2 for Add { item: "jam" }`
    ].join("\n"))
  })

  it("has a later answer, and names a caller by its span", async () => {
    const text = await told((cart) =>
      Effect.all([
        Effect.withSpan(ActorRef.ask(cart, new Wait()), "ann"),
        Effect.delay(ActorRef.tell(cart, new Put({ item: "tea" })), 50)
      ], { concurrency: 2 })
    )
    expect(text).toContain([
      `cart handles Put { item: "tea" } from caller 1`,
      `  items[0]: added "tea"; answers Wait of ann with 1`,
      `ann gets 1 for Wait`
    ].join("\n"))
  })

  it("follows a request that an actor forwards or makes", async () => {
    const text = await told((cart) =>
      Effect.gen(function*() {
        const ref = yield* ActorSystem.spawn(desk(cart), { name: "desk" })
        yield* ActorRef.ask(ref, new Add({ item: "tea" }))
        yield* ActorRef.tell(ref, new Put({ item: "jam" }))
      })
    )
    expect(text).toContain([
      `  forwards Add { item: "tea" } to cart`,
      `cart handles Add { item: "tea" } from caller 1, forwarded by desk`,
      `  items[0]: added "tea"; answers 1`,
      `caller 1 gets 1 for Add { item: "tea" }`,
      `caller 1 sends Put { item: "jam" } to desk`,
      `desk handles Put { item: "jam" } from caller 1`,
      `  asks cart for Add { item: "jam" }`,
      `cart handles Add { item: "jam" } from desk`,
      `  items[1]: added "jam"; answers 2`,
      `desk gets 2 for Add { item: "jam" }`,
      `  state: 0 → 2`
    ].join("\n"))
  })

  it("has a crash with its error, and the state after the restart", async () => {
    const text = await told((cart) =>
      Effect.andThen(ActorRef.ask(cart, new Add({ item: "tea" })), ActorRef.tell(cart, new Break()))
    )
    expect(text).toContain([
      `cart handles Break from caller 1`,
      `cart CRASHES in Break: RangeError: broken`,
      `cart RESTARTS`,
      `  its state is { items: [] }`
    ].join("\n"))
    expect(text.match(/broken/g)).toHaveLength(1)
  })

  it("has a message to an actor that has terminated", async () => {
    const text = await told((cart) =>
      Effect.andThen(ActorSystem.stop(cart), ActorRef.tell(cart, new Put({ item: "tea" })))
    )
    expect(text).toMatch(/cart NEVER GETS Put \{ item: "tea" \} from caller 1: the actor .*(terminated|ended)/)
    expect(text).not.toContain("NOT HANDLED")
  })

  it("marks what has not ended", async () => {
    const text = await told((cart) =>
      Effect.gen(function*() {
        yield* Effect.ignore(ActorRef.ask(cart, new Wait(), { timeout: 100 }))
        yield* ActorRef.tell(cart, new Hang())
        yield* ActorRef.tell(cart, new Put({ item: "tea" }))
      })
    )
    expect(text).toContain("caller 1 gets an error for Wait: AskTimeout")
    expect(text).toMatch(/handles Hang from caller 1\n {2}UNFINISHED/)
    expect(text).toContain(`sends Put { item: "tea" } to cart\n  NOT HANDLED before the run ends`)
  })

  it.each([false, true])("keeps secrets, with internals: %s", async (internals) => {
    const token = Redacted.make("hunter2")
    const { found, page, text } = await failureOf(
      program((cart) =>
        Effect.andThen(ActorRef.ask(cart, new Login({ token })), ActorRef.tell(cart, new Leak({ token })))
      ),
      { internals }
    )
    expect(text).toMatch(/Login \{ token: <redacted> \}.*token: added <redacted>.*gets <redacted>.*CRASHES.*Refused/s)
    // the text, and its first bytes in hexadecimal and decimal
    for (const shown of [text, page, JSON.stringify(found.trace)]) expect(shown).not.toMatch(/hunter|68756e|104, 117/)
  })

  it("does not change the run", async () => {
    const busy = program((cart) =>
      Effect.flatMap(ActorSystem.spawn(desk(cart)), (ref) =>
        Effect.all([
          Effect.ignore(ActorRef.ask(cart, new Wait())),
          Effect.ignore(ActorRef.ask(ref, new Add({ item: "tea" }))),
          ActorRef.tell(ref, new Put({ item: "jam" })),
          ActorRef.tell(cart, new Break())
        ], { concurrency: 4 }))
    )
    for (const seed of [1, 2, 3, 4, 5, 6]) {
      const run = (options: Deterministic.RunOptions) =>
        Effect.runPromise(Deterministic.run(busy, { seed, allowsDefect: () => true, ...options }))
      const { hash, turns } = await run({})
      expect(await run({ trace: true, internals: seed > 4 })).toMatchObject({ hash, turns })
    }
  })
})

describe("the story of plain actors", () => {
  it("shows no value for an answer that has none", async () => {
    class Ping extends Actor.Request("Ping", { success: Schema.Void }) {}
    const Echo = Actor.make("Echo", { messages: [Ping], initial: () => 0 }).on({
      Ping: (n) => Actor.reply(undefined, n)
    })
    const { page, text } = await failureOf(
      locally(() => Effect.flatMap(ActorSystem.spawn(Echo), (ref) => ActorRef.ask(ref, new Ping())))
    )
    expect(text).toMatch(/answers\n.*gets the answer to Ping/s)
    expect(text + page).not.toContain("undefined")
  })

  it("shows a user's frames, and Synod's own only on request", async () => {
    const codec = Codec.fromSchema(Schema.Struct({ owner: Schema.String }))
    const program = Effect.gen(function*() {
      const { a, b, cart } = yield* twoNodes
      const join = (node: string) =>
        Effect.flatMap(
          Network.Network,
          (network) => network.join({ node: node as never, channel: "own", codec, receive: () => {} })
        )
      yield* b.run(join("b"))
      yield* a.run(Effect.map(join("a"), (endpoint) => endpoint.send("b" as never, { owner: "Annabelle" })))
      yield* a.run(ActorRef.ask(cart, new Add({ item: "tea" })))
      return yield* Effect.fail("wrong")
    })
    const usual = await failureOf(program)
    const whole = await failureOf(program, { internals: true })
    for (const form of ["text", "page"] as const) {
      expect(usual[form]).toMatch(/node b receives from a:.*Annabelle/)
      expect(usual[form]).not.toContain("session")
      expect(whole[form]).toMatch(/session.*handles Add/s)
    }
  })

  it("shows only the length of encoded values in Synod's own frames", () => {
    const frame = { _tag: "Call", body: Uint8Array.from([104, 117, 110, 116, 101, 114]), key: Buffer.from("hunter") }
    expect(withoutBytes(messageText(frame))).toBe("Call { body: 6 bytes, key: bytes }")
  })

  it("tells which of two equal messages is lost, and what goes down with a node", async () => {
    const { page, text } = await failureOf(Effect.gen(function*() {
      const { a, b, cart, cluster } = yield* twoNodes
      const send = (who: string, message: Put | Hang) =>
        Effect.andThen(a.run(Effect.withSpan(ActorRef.tell(cart, message), who)), Effect.sleep(20))
      yield* cluster.setLinks(a, b, { loss: 1 })
      yield* send("ann", new Put({ item: "tea" }))
      yield* cluster.heal
      yield* send("bob", new Put({ item: "tea" }))
      yield* send("bob", new Hang())
      yield* send("bob", new Put({ item: "jam" }))
      yield* b.restart()
      yield* b.run(spawnCart)
      return yield* Effect.fail("wrong")
    }))
    expect(text).toContain(
      `cart on b NEVER GETS Put { item: "tea" } from ann: the network loses it\nall links are healed`
    )
    expect(text).toContain(`cart on b handles Put { item: "tea" } from bob`)
    expect(text).toContain([
      `  UNFINISHED: its node goes down`,
      `bob on a sends Put { item: "jam" } to cart on b`,
      `node b is killed`,
      `cart on b NEVER GETS Put { item: "jam" } from bob: it was on node b`,
      `node b starts`,
      `cart on b starts anew`
    ].join("\n"))
    expect(page).toContain("<title>node b is killed</title>")
  })

  it("tells of an answer that is lost", async () => {
    const { text } = await failureOf(Effect.flatMap(twoNodes, ({ a, b, cart, cluster }) =>
      Effect.andThen(
        cluster.setLinks(b, a, { loss: 1 }, { oneWay: true }),
        a.run(ActorRef.ask(cart, new Add({ item: "tea" }), { timeout: 100 }))
      )))
    expect(text).toMatch(/answers 1\ncaller 1 NEVER GETS the answer to Add .*\ncaller 1 gets an error for Add/)
  })

  it("is that of the shrunk run", async () => {
    const forgetful = Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      let cart: CartRef | undefined
      const spawn = Layer.effectDiscard(Effect.map(spawnCart, (ref) => cart = ref))
      const b = yield* cluster.start("b", Layer.provide(spawn, ActorSystem.layerLocal()))
      const add = b.run(Effect.suspend(() => ActorRef.ask(cart!, new Add({ item: "tea" }))))
      yield* add
      yield* cluster.nemesis({ duration: "10 seconds", faults: ["kill", "pause", "skew"] })
      if ((yield* add) !== 2) return yield* Effect.fail("the tea is lost")
    })
    const faultsOf = async (reduceFor: number) =>
      (await failureOf(forgetful, { seeds: 10, reduceFor })).text.match(/^node b .*/gm)
    expect((await faultsOf(0))?.length).toBeGreaterThan(4)
    expect(await faultsOf(Infinity)).toEqual(["node b is killed", "node b starts"])
  })

  it("is short after a long run, and keeps an early crash", async () => {
    const { page, text } = await failureOf(
      locally((cart) =>
        Effect.gen(function*() {
          yield* ActorRef.tell(cart, new Break())
          for (let i = 0; i < 100; i++) yield* ActorRef.ask(cart, new Login({ token: Redacted.make(`${i}`) }))
          for (let i = 0; i < 50; i++) yield* ActorRef.ask(cart, new Add({ item: `${i}`.repeat(1_000) }))
        })
      ),
      { reduceFor: 0, preemption: 0 }
    )
    expect(text).toMatch(/CRASHES.*steps left out.*gets 50/s)
    expect(text.length).toBeLessThan(20_000)
    expect(page).toContain("steps come 97 more times")
  })

  it("compares a large state in part, and calls none of its getters", async () => {
    let reads = 0
    const Log = Actor.make("Log", {
      messages: [Put],
      initial: () => ({
        lines: new Map(Array.from({ length: 10_000 }, (_, i) => [i, ""])),
        rows: Array.from({ length: 1_000 }, (_, i) => new Map([[i, { a: 1, b: 2, c: 3, d: 4, e: 5 }]])),
        get reads() {
          return reads++
        }
      })
    }).on({
      Put: (log, { item }) => {
        log.lines.set(-1, item)
        return log
      }
    })
    const { text } = await failureOf(
      locally(() => Effect.flatMap(ActorSystem.spawn(Log), ActorRef.tell(new Put({ item: "tea" }))))
    )
    expect(text).toContain("  lines: 10000 items → 10001 items; its state is too large to compare all of it\n")
    expect(reads).toBe(0)
  })

  it("has a page with a lane for each actor and caller, which opens at the failure and keeps text as text", async () => {
    const item = "<img src=x>"
    const { page } = await failureOf(remotely((cart) => Effect.withSpan(ActorRef.ask(cart, new Add({ item })), item)))
    expect([...page.matchAll(/<span style="left[^>]*>([^<]*)/g)].map(([, lane]) => lane))
      .toEqual(["&lt;img src=x&gt;", "cart on b"])
    expect(page).toContain("Add, reply: 1</title>")
    expect(page).toMatch(/autofocus[^\n]*FAILS: wrong/)
    expect(page).not.toMatch(/<img|<script/)
  })

  it("leaves a run without actors its own page, which also opens at the failure", async () => {
    const { page } = await failureOf(Effect.all([Effect.log("one"), Effect.log("two"), Effect.fail("wrong")]))
    expect(page).toContain(`"first":2,`)
    expect(page).toContain(`<p class="finding bad">wrong</p>`)
  })

  it("has a page that opens at the crash that fails the test", async () => {
    const Judge = Actor.make("Judge", { messages: [Put], initial: () => 0 }).on({
      Put: (count, { item }) => {
        expect(item).toBe("tea")
        return count
      }
    })
    const { page } = await failureOf(
      locally(() => Effect.flatMap(ActorSystem.spawn(Judge), ActorRef.tell(new Put({ item: "jam" }))))
    )
    expect(page).toMatch(/autofocus[^\n]*CRASHES in Put/)
  })
})
