import { Cause, Context, Effect, Exit, Layer, Schema } from "effect"
import { Codec, Network, NodeId, Storage } from "synod"
import { Deterministic, Nodes, Systematic, TestCluster } from "synod/testing"
import { describe, expect } from "vitest"
import { it } from "../../simulated.js"
import { failureOf, simulate } from "./nodesSupport.js"

const Payment = Schema.Struct({ payee: Schema.String, amount: Schema.Int, isUrgent: Schema.Boolean })
type Payment = typeof Payment.Type

/** A naive protocol: a node believes each payment that it receives. */
class Till extends Context.Service<Till, {
  readonly endpoint: Network.Endpoint<Payment>
  readonly received: Array<Payment & { readonly from: string }>
}>()("Till") {}

const till = (name: string, onPayment: (payment: Payment) => void = () => {}) =>
  Layer.effect(
    Till,
    Effect.gen(function*() {
      const received: Till["Service"]["received"] = []
      const endpoint = yield* (yield* Network.Network).join({
        node: NodeId.make(name),
        codec: Codec.fromSchema(Payment),
        receive: (from, payment) => {
          received.push({ ...payment, from })
          onPayment(payment)
        }
      })
      return { endpoint, received }
    })
  )

type Node = Nodes.Node<Till>

const start = (options?: Nodes.Options) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make(options)
    const one = (name: string) => Effect.tap(cluster.start(name, till(name)), (node) => node.run(Effect.void))
    return { cluster, a: yield* one("a"), b: yield* one("b"), c: yield* one("c"), d: yield* one("d") }
  })

/** Pays each amount to each payee, and waits for the arrival of each payment. */
const pay = (node: Node, payees: ReadonlyArray<string>, amounts: ReadonlyArray<number>) =>
  node.run(Effect.gen(function*() {
    const { endpoint } = yield* Till
    for (const amount of amounts) {
      for (const payee of payees) endpoint.send(NodeId.make(payee), { payee, amount, isUrgent: false })
      yield* Effect.sleep(10)
    }
  }))

const receivedBy = (node: Node) => node.run(Effect.map(Till, ({ received }) => received.splice(0)))
const amountsAt = (node: Node) => Effect.map(receivedBy(node), (all) => all.map(({ amount }) => amount))
const upTo = (count: number) => Array.from({ length: count }, (_, i) => i)
const everybody = ["a", "b", "c", "d"]

/** Returns, for each machine, the machines that it hears. */
const whoHearsWhom = (machines: Readonly<Record<string, Node>>) =>
  Effect.gen(function*() {
    const all = Object.entries(machines)
    for (const [i, [, node]] of all.entries()) yield* pay(node, everybody.filter((name) => name !== node.name), [i])
    const heard: Record<string, string> = {}
    for (const [label, node] of all) heard[label] = (yield* amountsAt(node)).map((i) => all[i]![0]).join(" ")
    return heard
  })

describe("a lie", () => {
  const ledger = (lie: Nodes.Lie | undefined) =>
    Effect.gen(function*() {
      const { a, b } = yield* start()
      if (lie !== undefined) yield* a.lie(lie)
      yield* pay(a, ["b"], upTo(20))
      yield* Effect.sleep("1 minute")
      return yield* receivedBy(b)
    })
  const truth = upTo(20).map((amount) => ({ payee: "b", amount, isUrgent: false, from: "a" }))

  it.each(["silent", "garble", "replay"] as const)("%s breaks a naive protocol that works without it", async (lie) => {
    expect(await simulate(ledger(undefined))).toEqual(truth)
    expect(await simulate(ledger(lie))).not.toEqual(truth)
    expect(await simulate(ledger(lie), 2)).toEqual(await simulate(ledger(lie), 2))
  })

  it.each(["silent", "garble", "replay"] as const)("%s is reduced to the one frame that matters", async (lie) => {
    const program = Effect.map(ledger(lie), (received) => expect(received).toEqual(truth))
    const failure = await Effect.runPromise(Effect.flip(Deterministic.check(program, { seeds: 1 })))
    const lies = failure.trace.filter(({ text, what }) =>
      what === "send" && /\((withheld|garbled|replayed)\)/.test(text)
    )
    expect(lies).toHaveLength(1)
  })

  it.sim(
    "lasts through a restart until heal, and spares what a node receives or sends to itself",
    { seeds: 2 },
    Effect.gen(function*() {
      const { a, b, cluster } = yield* start()
      yield* a.lie("silent")
      yield* a.restart()
      yield* pay(a, ["a", "b"], [1])
      yield* pay(b, ["a"], [2])
      yield* cluster.heal
      yield* pay(a, ["b"], [3])
      expect(yield* amountsAt(a)).toEqual([1, 2])
      expect(yield* amountsAt(b)).toEqual([3])
    })
  )

  it.sim(
    "garble changes numbers, flags and strings, and few frames are malformed",
    { seeds: 2 },
    Effect.gen(function*() {
      const { a, b } = yield* start()
      yield* a.lie("garble")
      yield* pay(a, ["b"], upTo(400).map(() => 7))
      const received = yield* receivedBy(b)
      const { dropped } = yield* b.run(Effect.flatMap(Network.Network, ({ stats }) => stats))
      expect(received.filter(({ amount }) => amount !== 7).length).toBeGreaterThan(10)
      expect(received.filter(({ payee }) => payee !== "b").length).toBeGreaterThan(10)
      expect(received.filter(({ isUrgent }) => isUrgent).length).toBeGreaterThan(10)
      expect(dropped.malformed).toBe(400 - received.length)
      expect(dropped.malformed).toBeLessThan(40)
    })
  )

  it.sim(
    "a malformed frame loses those behind it, as a closed connection does, and the link then works again",
    { seeds: 2 },
    Effect.gen(function*() {
      const { a, b, cluster } = yield* start()
      yield* a.lie("garble")
      yield* pay(a, upTo(400).map(() => "b"), [7])
      const { dropped } = yield* b.run(Effect.flatMap(Network.Network, ({ stats }) => stats))
      expect((yield* receivedBy(b)).length).toBeLessThan(400 - dropped.malformed!)
      yield* cluster.heal
      yield* pay(a, ["b"], [8])
      expect(yield* amountsAt(b)).toEqual([8])
    })
  )

  it.sim(
    "replay reaches other receivers and comes much later, but not after heal",
    { seeds: 2 },
    Effect.gen(function*() {
      const { a, c, cluster } = yield* start()
      yield* a.lie("replay")
      yield* pay(a, ["b"], upTo(400))
      yield* Effect.sleep("2 seconds")
      yield* receivedBy(c)
      yield* Effect.sleep("4 seconds")
      expect(yield* receivedBy(c)).toContainEqual(expect.objectContaining({ payee: "b", from: "a" }))
      yield* cluster.heal
      yield* Effect.sleep(10)
      yield* receivedBy(c)
      yield* Effect.sleep("1 minute")
      expect(yield* receivedBy(c)).toEqual([])
    })
  )

  it.sim(
    "at most 1,024 replays wait",
    { seeds: 1 },
    Effect.gen(function*() {
      const { a, b, c, d } = yield* start()
      yield* a.lie("replay")
      yield* pay(a, upTo(3_000).map(() => "b"), [1])
      yield* Effect.sleep("1 minute")
      expect((yield* Effect.forEach([b, c, d], receivedBy)).flat()).toHaveLength(3_000 + 1_024)
    })
  )
})

describe("a twin", () => {
  it.sim(
    "replaces the original for its side under the same name, through heal and restarts, until it is killed",
    { seeds: 2 },
    Effect.gen(function*() {
      const { cluster, ...nodes } = yield* start()
      const twin = yield* nodes.a.twin({ talksTo: nodes.d })
      const split = { a: "b c", b: "a c d", c: "a b d", d: "b c twin", twin: "d" }
      expect(yield* whoHearsWhom({ ...nodes, twin })).toEqual(split)
      yield* pay(twin, ["a", "d"], [1])
      expect(yield* receivedBy(nodes.d)).toMatchObject([{ from: "a" }])
      expect(yield* receivedBy(twin)).toMatchObject([{ from: "a" }])
      const reaches = (node: Node) =>
        node.run(Effect.map(Till, ({ endpoint }) => everybody.filter((to) => endpoint.reachable(NodeId.make(to)))))
      expect(yield* Effect.forEach([nodes.a, twin], reaches)).toEqual([["a", "b", "c"], ["a", "d"]])

      yield* cluster.heal
      yield* Effect.forEach([nodes.a, twin], (node) => Effect.andThen(node.restart(), node.run(Effect.void)))
      expect(yield* whoHearsWhom({ ...nodes, twin })).toEqual(split)
      yield* twin.kill
      expect(yield* whoHearsWhom(nodes)).toEqual({ a: "b c d", b: "a c d", c: "a b d", d: "a b c" })
    })
  )

  it.sim(
    "has its own links and lies",
    { seeds: 1 },
    Effect.gen(function*() {
      const { cluster, ...nodes } = yield* start()
      const twin = yield* nodes.a.twin({ talksTo: [nodes.c, nodes.d] })
      yield* cluster.cut(twin, nodes.c)
      yield* cluster.cut(nodes.a, nodes.d)
      yield* nodes.a.lie("silent")
      expect(yield* whoHearsWhom({ ...nodes, twin })).toEqual({ a: "b", b: "c d", c: "b d", d: "b c twin", twin: "d" })
    })
  )

  it.sim(
    "can talk to the twin of another node",
    { seeds: 1 },
    Effect.gen(function*() {
      const { cluster: _, ...nodes } = yield* start()
      const A = yield* nodes.a.twin({ talksTo: [nodes.b, nodes.d] })
      const B = yield* nodes.b.twin({ talksTo: [A, nodes.d] })
      yield* B.run(Effect.void)
      const heard = yield* whoHearsWhom({ ...nodes, A, B })
      expect(heard).toEqual({ a: "b c", b: "a c", c: "a b d", d: "c A B", A: "d B", B: "d A" })
    })
  )

  it("by default gets some peers and leaves some, and each split occurs", async () => {
    const program = Effect.gen(function*() {
      const { cluster: _, ...nodes } = yield* start()
      return (yield* whoHearsWhom({ ...nodes, twin: yield* nodes.a.twin() }))["twin"]
    })
    const sides = new Set<string | undefined>()
    for (let seed = 1; seed <= 50; seed++) sides.add(await simulate(program, seed))
    expect([...sides].sort()).toEqual(["b", "b c", "b d", "c", "c d", "d"])
  })

  it.sim(
    "begins with a copy of the disk, which then is its own",
    { seeds: 2 },
    Effect.gen(function*() {
      const { a } = yield* start()
      const append = (byte: number) =>
        Effect.scoped(Effect.gen(function*() {
          const journal = yield* (yield* Storage.Storage).open({ node: a.name, cluster: "test" })
          yield* Effect.callback<void>((resume) =>
            void journal.unsafeAppend([Uint8Array.of(byte)], () => resume(Effect.void))
          )
          return journal.recovered.frames.map(([part]) => part![0])
        }))
      yield* a.run(append(1))
      const twin = yield* a.twin()
      yield* a.run(append(2))
      yield* twin.run(append(3))
      expect(yield* a.run(append(0))).toEqual([1, 2])
      expect(yield* twin.run(append(0))).toEqual([1, 3])
    })
  )

  it("is a' in events, and ends with the scope of its cluster", async () => {
    const events: Array<string> = []
    const onEvent = ({ node, text }: Nodes.Event) => void events.push(`${node} ${text}`)
    const withTwin = Effect.flatMap(start({ onEvent }), ({ a, c }) => a.twin({ talksTo: c }))
    const twin = Effect.scoped(Effect.tap(withTwin, (node) => node.run(Effect.void)))
    expect(await simulate(Effect.flatMap(twin, ({ status }) => status))).toBe("killed")
    expect(events.slice(-3)).toEqual(["a' is a twin of a, and talks to [c]", "a' starts", "a' is ready"])
  })
})

describe("a defect", () => {
  const throwsAtA = (
    makeLiar: (nodes: { a: Node; b: Node }) => Effect.Effect<unknown>,
    onPayment: () => void,
    options?: Nodes.Options
  ) =>
    failureOf(Effect.gen(function*() {
      const cluster = yield* Nodes.make(options)
      const a = yield* cluster.start("a", till("a", onPayment))
      const b = yield* cluster.start("b", till("b"))
      yield* makeLiar({ a, b })
      yield* Effect.sleep(10)
      yield* pay(b, ["a"], upTo(10))
    }))
  const crash = () => JSON.parse("{")

  it("fails the run in an honest node, a liar and a twin, unless the test allows it", async () => {
    expect(await throwsAtA(({ b }) => b.lie("garble"), crash)).toContain("node a at")
    expect(await throwsAtA(({ a }) => a.lie("silent"), crash)).toContain("node a at")
    expect(await throwsAtA(({ a }) => a.lie("garble"), crash)).toContain("node a at")
    expect(await throwsAtA(({ a }) => a.twin(), crash)).toMatch(/node a'? at/)
    expect(await throwsAtA(({ a }) => a.lie("garble"), crash, { allowsDefect: (_, node) => node === "a" })).toBe(
      "passed"
    )
  })

  it("that is a failed assertion fails the run in a twin too", async () => {
    expect(await throwsAtA(({ a }) => a.twin(), () => expect(1).toBe(2))).toContain("expected 1 to be 2")
  })
})

describe("the nemesis", () => {
  const liarsOf = (options: Partial<Nodes.NemesisOptions>, byHand?: "c") =>
    simulate(Effect.gen(function*() {
      const liars = new Set<string>()
      const nodes = yield* start({ onEvent: ({ kind, node }) => void (kind === "lie" && liars.add(node)) })
      if (byHand !== undefined) yield* nodes[byHand].lie("replay")
      const drawn = yield* nodes.cluster.nemesis({ duration: "1 minute", ...options })
      yield* pay(nodes.a, ["b"], upTo(10))
      expect(yield* amountsAt(nodes.b)).toEqual(upTo(10))
      return { drawn, liars: [...liars] }
    }))
  const faults = ["silent", "garble", "replay"] as const

  it("draws lies only if they are named, on at most maxLiars nodes, and ends them", async () => {
    expect((await liarsOf({})).liars).toEqual([])
    const { drawn, liars } = await liarsOf({ faults })
    expect(new Set(drawn)).toEqual(new Set(faults))
    expect(liars).toHaveLength(1)
    expect((await liarsOf({ faults, maxLiars: 3 })).liars).toHaveLength(3)
    expect((await liarsOf({ faults }, "c")).liars).toEqual(["c"])
  })
})

describe("a refusal", () => {
  const refusalOf = (use: (nodes: Effect.Success<ReturnType<typeof start>>) => Effect.Effect<unknown>) =>
    failureOf(Effect.flatMap(start(), use))

  it("names what is wrong with an argument", async () => {
    expect(await refusalOf(({ a }) => a.lie("forge" as never))).toContain("one of silent, garble, replay")
    expect(await refusalOf(({ a }) => a.twin({ talksTo: [] }))).toContain("an array of at least one")
    expect(await refusalOf(({ a }) => a.twin({ talksTo: a }))).toContain("different names other than a")
    expect(await refusalOf(({ a, b }) => Effect.flatMap(b.twin(), (twin) => a.twin({ talksTo: [b, twin] }))))
      .toContain("got [b, b']")
    expect(await refusalOf(({ cluster }) => cluster.nemesis({ duration: 1, maxLiars: 0 }))).toContain("maxLiars")
  })

  it("names it.sim outside the simulator, and in a search", async () => {
    const outside = (use: (node: TestCluster.Node<never>) => Effect.Effect<unknown>) =>
      Effect.scoped(Effect.flatMap(TestCluster.make(Layer.empty, { nodes: ["a"] }), ({ nodes }) => use(nodes.a)))
    const search = Systematic.explore(Effect.flatMap(start(), ({ a }) => a.lie("silent")))
    for (const program of [outside((a) => a.lie("silent")), outside((a) => a.twin()), search]) {
      const exit = await Effect.runPromiseExit<unknown, unknown>(program)
      expect(Exit.isFailure(exit) && Cause.pretty(exit.cause)).toContain("it.sim")
    }
  })

  it("says that a twin is no member of a TestCluster", async () => {
    const program = Effect.gen(function*() {
      const cluster = yield* TestCluster.make(Layer.empty, { nodes: ["a", "b"] })
      yield* cluster.wipe(yield* cluster.nodes.a.twin({ talksTo: cluster.nodes.b }))
    })
    expect(await failureOf(program)).toContain("the twin of a is no member")
  })
})
