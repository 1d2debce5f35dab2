/** The laws of the strategy `mixed`, and the released runs of `random`. */
import { describe, expect, it } from "@effect/vitest"
import { Deferred, Effect, Exit, Layer, Schema, type Scope } from "effect"
import { createHash } from "node:crypto"
import { Actor, ActorRef, ActorSystem, Codec, Network, Storage } from "synod"
import * as NodeId from "synod/core/NodeId"
import { ActorTest, Deterministic, Nodes } from "synod/testing"
import { seedsTo } from "../../scale.js"
import { type Program, textbook } from "./textbook.js"

const reportsOf = <A, E>(program: Effect.Effect<A, E, Scope.Scope>, seeds: number, options?: Deterministic.Schedule) =>
  Effect.runPromise(Effect.forEach(seedsTo(seeds), (seed) => Deterministic.run(program, { ...options, seed })))

const resultsOf = async <A, E>(...given: Parameters<typeof reportsOf<A, E>>): Promise<ReadonlyArray<A>> =>
  Effect.runPromise(Effect.all((await reportsOf(...given)).map(({ exit }) => exit)))

const locally = Effect.provide(ActorSystem.layerLocal())

// oxlint-disable-next-line no-restricted-properties -- callbacks have no Clock, and the simulation replaces this one
const now = () => Date.now()

class Count extends Actor.Message("Count", { n: Schema.Int }) {}

/** Spawns an actor that sends itself the numbers from the first one that it gets down to 0. */
const countdown = (onCount: (n: number) => Effect.Effect<unknown>) =>
  Effect.gen(function*() {
    const ref: ActorRef.ActorRef<Count> = yield* ActorSystem.spawn(
      Actor.make("Countdown", { messages: [Count], initial: () => 0 }).on({
        Count: (state, { n }) =>
          Effect.as(
            Effect.andThen(onCount(n), n > 0 ? ActorRef.tell(ref, new Count({ n: n - 1 })) : Effect.void),
            state
          )
      })
    )
    return ref
  })

const join = (node: string, receive: (sentAt: number) => void = () => {}) =>
  Effect.flatMap(Network.Network, (network) =>
    network.join({
      node: NodeId.make(node),
      codec: Codec.fromSchema(Schema.Number),
      receive: (_, sentAt) => receive(sentAt)
    }))

describe("the strategy random", () => {
  // a digest of the hashes of the seeds 1 to 20, which change with the number of operations that Effect and Synod need
  const released = {
    chain: "dbbac8edca6eb0f8",
    mirrors: "cfaaffb59d4eb380",
    retries: "0cfcdade40972c27",
    backup: "cfdfce2ac4ef1aff"
  }

  it.each(["chain", "mirrors", "retries", "backup"] as const)(
    "gives each seed of %s its released run",
    async (name) => {
      const hashes: Array<string> = []
      for (let seed = 1; seed <= 20; seed++) {
        const run = Deterministic.run(textbook[name]("correct"), { seed, strategy: "random" })
        hashes.push((await Effect.runPromise(run)).hash)
      }
      expect(createHash("sha256").update(hashes.join()).digest("hex").slice(0, 16)).toBe(released[name])
    }
  )
})

describe("the strategy mixed", () => {
  it("is the default, and leaves some seeds to random", async () => {
    const program = textbook.chain("correct")
    const random = await reportsOf(program, 50, { strategy: "random" })
    const same = (await reportsOf(program, 50)).filter(({ hash }, i) => hash === random[i]!.hash)
    expect(same.length / random.length).toBeGreaterThan(0.05)
    expect(same.length / random.length).toBeLessThan(0.4)
  })

  it("spends neither time nor the limit of turns on a long exchange of messages", async () => {
    const program = locally(Effect.gen(function*() {
      const done = yield* Deferred.make<void>()
      const ref = yield* countdown((n) => n === 0 ? Deferred.succeed(done, undefined) : Effect.void)
      yield* ActorRef.tell(ref, new Count({ n: 2_500 }))
      yield* Effect.timeout(Deferred.await(done), 1)
    }))
    const reports = await reportsOf(program, 12, { maxTurns: 500, preemption: 0 })
    expect(reports.filter(({ exit }) => Exit.isFailure(exit))).toEqual([])
  })

  it("holds an actor back for long, but for less than a batch of another one", async () => {
    const program = locally(Effect.gen(function*() {
      let left = 1_000
      let waited = 0
      const other = yield* ActorSystem.spawn(
        Actor.make("Other", { messages: [Count], initial: () => 0 }).on({ Count: () => waited = 1_000 - left })
      )
      const busy = yield* countdown((n) =>
        (left = n) === 1_000 ? ActorRef.tell(other, new Count({ n: 0 })) : Effect.void
      )
      yield* Effect.delay(ActorRef.tell(busy, new Count({ n: left })), 1)
      yield* Effect.sleep("1 second")
      return waited
    }))
    const longest = Math.max(...await resultsOf(program, 40, { preemption: 0 }))
    expect(longest).toBeGreaterThan(100)
    expect(longest).toBeLessThanOrEqual(512)
  })

  it("lets `ActorTest.settle` wait for an actor that is held back", async () => {
    const program = locally(Effect.gen(function*() {
      let left = 100
      const ref = yield* countdown((n) => Effect.sync(() => left = n))
      yield* ActorRef.tell(ref, new Count({ n: left }))
      yield* ActorTest.settle
      return left
    }))
    const random = await reportsOf(program, 30, { strategy: "random", preemption: 0 })
    const ranked = (await reportsOf(program, 30, { preemption: 0 })).filter(({ hash }, i) => hash !== random[i]!.hash)
    expect(new Set(ranked.map(({ exit }) => Exit.isSuccess(exit) && exit.value))).toEqual(new Set([0]))
  })

  const Idle = Actor.make("Idle", { messages: [Count], initial: () => 0 }).on({ Count: (state) => state })

  it.each([
    ["is never idle", Effect.scoped(ActorSystem.spawn(Idle))],
    ["waits for the next turn of the event loop", ActorTest.settle]
  ])("lets time pass for a loop that %s", async (_, step: Effect.Effect<unknown, unknown, ActorSystem.ActorSystem>) => {
    const program = locally(Effect.raceFirst(Effect.forever(step), Effect.sleep(3)))
    const reports = await reportsOf(program, 2, { maxTurns: 20_000 })
    expect(reports.filter(({ exit }) => Exit.isFailure(exit))).toEqual([])
  })

  it("ends a hung program, although each timer begins many ranked turns", async () => {
    const program = locally(Effect.gen(function*() {
      const ref = yield* ActorSystem.spawn(Idle)
      const burst = Effect.sync(() => {
        for (let n = 0; n < 1_000; n++) ActorRef.unsafeTell(ref, new Count({ n }))
      })
      yield* Effect.forever(Effect.delay(burst, 100))
    }))
    const { exit, turns } = await Effect.runPromise(Deterministic.run(program, { seed: 1, maxTurns: 2_000 }))
    expect(JSON.stringify(exit)).toContain("TurnLimit")
    expect(turns).toBeGreaterThan(100_000)
    expect(turns).toBeLessThan(110_000)
  })

  /** Node a sends the time to node b, every 37 ms for a while. */
  const ticks = (cluster: Nodes.Cluster, receive?: (sentAt: number) => void) =>
    Effect.gen(function*() {
      const a = yield* cluster.start("a", Layer.empty)
      const b = yield* cluster.start("b", Layer.effectDiscard(join("b", receive)))
      yield* b.run(Effect.void)
      const send = Effect.flatMap(join("a"), (endpoint) =>
        Effect.replicateEffect(
          Effect.delay(Effect.sync(() => endpoint.send(NodeId.make("b"), now())), 37),
          30
        ))
      return { b, sending: Effect.delay(Effect.andThen(a.run(send), Effect.sleep(100)), 1) }
    })

  it("keeps a link slow or fast, but in order and within its bounds", async () => {
    const program = Effect.gen(function*() {
      const cluster = yield* Nodes.make({ links: { delay: { _tag: "Uniform", min: 10, max: 90 } } })
      const arrivals: Array<{ readonly sentAt: number; readonly delay: number }> = []
      const { sending } = yield* ticks(cluster, (sentAt) => arrivals.push({ sentAt, delay: now() - sentAt }))
      yield* sending
      expect(arrivals).toHaveLength(30)
      expect(arrivals).toEqual(arrivals.toSorted((a, b) => a.sentAt - b.sentAt))
      return [...new Set(arrivals.map(({ delay }) => delay))]
    })
    const delays = await resultsOf(program, 40)
    expect(delays.flat().filter((delay) => delay < 10 || delay > 90)).toEqual([])
    expect(delays).toContainEqual([10])
    expect(delays).toContainEqual([90])
  })

  it("aims faults at arrivals, but injects only those that the test allows, and for as long", async () => {
    const program = Effect.gen(function*() {
      const events: Array<string> = []
      let arrivedAt = -1
      const cluster = yield* Nodes.make({
        onEvent: ({ kind, node }) => {
          if (kind === "start" || kind === "ready" || kind === "resume") return
          events.push(`${kind} ${node}${arrivedAt === now() ? " at an arrival" : ""}`)
        }
      })
      const { b, sending } = yield* ticks(cluster, () => arrivedAt = now())
      yield* Effect.forkScoped(sending)
      const began = now()
      const allows = (fault: Nodes.Fault) => fault !== "skew"
      yield* cluster.nemesis({ duration: 1_000, interval: 100, faults: ["pause", "skew"], allows, nodes: [b] })
      expect(now() - began).toBe(1_000)
      return events
    })
    const aimedIn = (events: ReadonlyArray<string>) => events.filter((event) => event.endsWith("arrival")).length
    const events = (await resultsOf(program, 60)).flat()
    expect(new Set(events)).toEqual(new Set(["pause b", "pause b at an arrival"]))
    expect(aimedIn(events)).toBeGreaterThan(2 * aimedIn((await resultsOf(program, 60, { strategy: "random" })).flat()))
  })
})

describe("a search that passes", () => {
  const summaryOf = async (program: Program, options: Deterministic.CheckOptions) => {
    const lines: Array<string> = []
    await Effect.runPromise(Deterministic.check(program, { ...options, onSuccess: (line) => lines.push(line) }))
    expect(lines).toHaveLength(1)
    return lines[0]!
  }

  it("says which strategies its seeds have used", async () => {
    const line = await summaryOf(Effect.void, { from: 11, seeds: 40 })
    const [, shares] = /^passes under seeds 11 to 50, in \d+ turns of the strategy mixed \((.*)\); no faults/.exec(
      line
    )!
    expect(shares!.match(/\d+/g)!.reduce((sum, count) => sum + Number(count), 0)).toBe(40)
    expect(shares).toMatch(/random \d+/)
    expect(shares).toMatch(/ranked tasks \d+/)
  })

  it("counts the faults that happened, and not those that were only possible or that end the test", async () => {
    const program = Effect.gen(function*() {
      const cluster = yield* Nodes.make({ links: { loss: 0.5 } })
      const [a, b] = yield* Effect.forEach(["a", "b"], (name) => cluster.start(name, Layer.empty))
      yield* Effect.all([a!.run(Effect.void), b!.run(Effect.void), a!.pause, cluster.cut(a!, b!)])
      yield* cluster.setLinks(a!, b!, { delay: { _tag: "Constant", millis: 50 } })
      yield* b!.setDiskFaults({ failure: { code: "EIO" }, delay: { min: 5, max: 9 } })
    })
    expect((await summaryOf(program, { seeds: 3, strategy: "random" })).replace(/\d+ turns/, "some turns")).toBe(
      "passes under seeds 1 to 3, in some turns of the strategy random; seeds with faults: pause 3; " +
        "never happened: kill, stop, wipe, damage, skew, failing-disk, slow-disk, partition, slow-link, loss, " +
        "duplication, reordering, lie"
    )
  })

  type Faulty = (cluster: Nodes.Cluster, a: Nodes.Node<never>, b: Nodes.Node<never>) => Effect.Effect<unknown, unknown>

  const send = Effect.gen(function*() {
    const endpoint = yield* join("a")
    endpoint.send(NodeId.make("b"), 1)
  })
  const write = Effect.gen(function*() {
    const storage = yield* Storage.Storage
    const journal = yield* storage.open({ node: NodeId.make("a"), cluster: "own" })
    yield* journal.append([Uint8Array.of(1)])
  })

  it.each<readonly [string, Faulty]>([
    ["partition", (cluster, a, b) => Effect.andThen(cluster.cut(a, b), a.run(send))],
    ["partition", (cluster, a, b) => Effect.andThen(a.run(send), cluster.cut(a, b))],
    [
      "slow-link",
      (cluster, a, b) =>
        Effect.andThen(cluster.setLinks(a, b, { delay: { _tag: "Constant", millis: 50 } }), a.run(send))
    ],
    ["slow-disk", (_, a) => Effect.andThen(a.setDiskFaults({ delay: { min: 5, max: 9 } }), a.run(write))],
    ["failing-disk", (_, a) => Effect.andThen(a.setDiskFaults({ failure: { code: "EIO" } }), Effect.exit(a.run(write)))]
  ])("counts a %s that a message or a write has met", async (kind, faulty) => {
    const program = Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const a = yield* cluster.start("a", Layer.empty)
      const b = yield* cluster.start("b", Layer.effectDiscard(join("b")))
      yield* b.run(Effect.void)
      yield* faulty(cluster, a, b)
      yield* Effect.sleep(100)
    })
    expect(await summaryOf(program, { seeds: 2 })).toContain(`seeds with faults: ${kind} 2;`)
  })
})
