/** A simulation passes only if nothing has gone wrong that its test did not expect. */
import { Clock, Effect, Layer, Option, Schedule, Schema, type Scope } from "effect"
import {
  Actor,
  ActorRef,
  ActorSystem,
  Codec,
  Network,
  NodeId,
  Protocol,
  ProtocolNode,
  Storage,
  Supervision
} from "synod"
import { Deterministic, Nodes, Systematic } from "synod/testing"
import { describe, expect, it } from "vitest"
import { failureOf, simulate } from "./nodesSupport.js"

type Program = Effect.Effect<unknown, unknown, Scope.Scope>

class Go extends Actor.Message("Go", {}) {}

const bug = (): never => {
  throw new TypeError("a bug")
}

const crashing = (handler: () => Effect.Effect<never>, supervision?: Supervision.Supervision) =>
  Effect.gen(function*() {
    const behavior = Actor.make("Faulty", { messages: [Go], initial: () => 0 }).on({ Go: handler })
    yield* ActorRef.tell(
      yield* ActorSystem.spawn(behavior, { name: "faulty", ...supervision && { supervision } }),
      new Go()
    )
    yield* Effect.sleep(1)
  }).pipe(Effect.provide(ActorSystem.layerLocal()))

const inNode = (program: Program, options?: Nodes.Options) =>
  Effect.gen(function*() {
    const node = yield* (yield* Nodes.make(options)).start("a", Layer.empty)
    yield* node.run(program)
  })

const verdictOf = (search: Effect.Effect<unknown, Error>): Promise<string> =>
  Effect.runPromise(Effect.match(search, { onFailure: ({ message }) => message, onSuccess: () => "passed" }))

const checked = (program: Program, options?: Deterministic.CheckOptions) =>
  verdictOf(Deterministic.check(program, { seeds: 3, onFailure: () => {}, onSuccess: () => {}, ...options }))

it("eventually waits until an Option has a value", async () => {
  const late = Effect.map(Clock.currentTimeMillis, (now) => now < 200 ? Option.none() : Option.some("blue"))
  expect(await simulate(Nodes.eventually(late, { within: 1_000 }))).toEqual(Option.some("blue"))
  expect(await failureOf(Nodes.eventually(Effect.succeedNone, { within: 100 }))).toMatch(/no success.*Option.isNone/)
})

describe("a defect", () => {
  const backoff = Schedule.spaced("1 hour")
  const allowsDefect = (defect: unknown) => defect instanceof TypeError

  it.each<[string, Program, string]>([
    ["a handler", crashing(bug), "the actor /faulty has crashed"],
    ["the Effect of a handler", crashing(() => Effect.sync(bug)), "the actor /faulty has crashed"],
    ["an actor that resumes", crashing(bug, Supervision.resume), "the actor /faulty has crashed"],
    [
      "an actor that waits to restart",
      crashing(bug, Supervision.restart({ backoff })),
      "the actor /faulty has crashed"
    ],
    ["a forked fiber", Effect.andThen(Effect.forkChild(Effect.sync(bug)), Effect.sleep(1)), "nobody has joined it"],
    ["a node", inNode(crashing(bug)), "node a at"]
  ])("in %s fails each kind of test, unless the test allows it", async (_, program, source) => {
    const failures = [await failureOf(program), await checked(program), await verdictOf(Systematic.explore(program))]
    for (const failure of failures) expect(failure).toMatch(new RegExp(`${source}.*a bug.*allowsDefect`, "s"))
    expect(await checked(program, { allowsDefect: () => false })).toContain("a bug")
    expect(await checked(program, { allowsDefect })).toBe("passed")
    expect(await verdictOf(Systematic.explore(program, { allowsDefect }))).toBe("passed")
  })

  it("that is a failed assertion is never allowed", async () => {
    const program = crashing(() => Effect.sync(() => expect.unreachable("overdrawn")))
    expect(await checked(program, { allowsDefect: () => true })).toContain("overdrawn")
  })

  it("is expected if the test has passed it to `crash`, but not if the application has", async () => {
    const node = NodeId.make("a")
    const never = Codec.fromSchema(Schema.Never)
    const start = ProtocolNode.make({
      protocol: Protocol.make({ name: "idle", start: () => 0, onMessage: (state) => state }),
      cluster: "test",
      node,
      nodes: [node],
      codecs: { message: never, record: never, durable: Codec.fromSchema(Schema.Undefined) }
    })
    const crashed = (by: (crash: Effect.Effect<void>) => Effect.Effect<unknown>) =>
      Effect.gen(function*() {
        const running = yield* start
        yield* by(running.crash(new Error("on purpose")))
        yield* Effect.sleep(100)
        expect((yield* running.stats).restarts).toBe(1)
      }).pipe(
        Effect.scoped,
        Effect.provide(Layer.mergeAll(ActorSystem.layerLocal(), Network.layerMemory(), Storage.layerMemory))
      )
    expect(await checked(crashed((crash) => crash))).toBe("passed")
    expect(await checked(inNode(crashed((crash) => crash)))).toBe("passed")
    expect(await checked(inNode(crashed(Effect.forkChild)))).toContain("on purpose")
    expect(await checked(crashed((crash) => Effect.sync(() => Effect.runSync(crash))))).toContain("on purpose")
  })
})

describe("a result", () => {
  it.each<[string, () => unknown]>([
    ["an Effect that has not run", () => Effect.sync(bug)],
    ["a pending promise", () => new Promise((resolve) => setTimeout(resolve, 10))]
  ])("that is %s fails the run", async (text, result) => {
    expect(await failureOf(Effect.sync(result))).toContain(text)
    expect(await checked(Effect.sync(result))).toContain(text)
  })

  it("that is a failure fails a search, and is returned by a single run", async () => {
    const program = Effect.sync(() => Effect.fail("no money"))
    expect(await checked(program)).toMatch(/has returned a failure.*no money/)
    expect(await verdictOf(Systematic.explore(program))).toMatch(/has returned a failure.*no money/)
    expect(await failureOf(program)).toBe("passed")
  })
})

it("a search that a bound has ended fails", async () => {
  const Counter = Actor.make("Counter", { messages: [Go], initial: () => 0 }).on({ Go: (count) => count + 1 })
  const program = Effect.gen(function*() {
    const go = ActorRef.tell(yield* ActorSystem.spawn(Counter), new Go())
    yield* Effect.all([go, go], { concurrency: 2 })
    yield* Effect.sleep(1)
  }).pipe(Effect.provide(ActorSystem.layerLocal()))
  expect(await verdictOf(Systematic.explore(program))).toBe("passed")
  expect(await verdictOf(Systematic.explore(program, { maxRuns: 1 }))).toMatch(/^unknown: .*Raise `maxRuns`/)
})
