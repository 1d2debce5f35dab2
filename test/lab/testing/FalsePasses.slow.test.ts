import { Effect, Fiber, Layer, Option, Ref, Result, type Scope } from "effect"
import assert from "node:assert"
import { pbkdf2, pbkdf2Sync } from "node:crypto"
import { existsSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import { gzip, gzipSync } from "node:zlib"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as NodeId from "synod/core/NodeId"
import * as Deterministic from "synod/lab/testing/Deterministic"
import * as Nodes from "synod/lab/testing/Nodes"
import * as Systematic from "synod/lab/testing/Systematic"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import * as Storage from "synod/storage/Storage"
import { describe, expect, it, vi } from "vitest"
import { seedsTo } from "../../scale.js"
import { failureOf, simulate } from "./nodesSupport.js"

type Program = Effect.Effect<unknown, unknown, Scope.Scope>

class Tick extends Actor.Message("Tick") {}
const overdraw = () => expect(-5, "overdrawn").toBe(0)
const check = Effect.sync(overdraw)
const after = (millis: number) => new Promise((resolve) => setTimeout(resolve, millis))
const checkLater = async () => {
  await after(10)
  overdraw()
}
const thenWait = (program: Program) => Effect.andThen(program, Effect.sleep(100))
const inActor = (handler: () => void) =>
  Effect.gen(function*() {
    const behavior = Actor.make("A", { messages: [Tick], initial: () => 0 }).on({ Tick: (n) => (handler(), n) })
    yield* ActorRef.tell(yield* ActorSystem.spawn(behavior), new Tick())
    yield* Effect.sleep(1)
  }).pipe(Effect.provide(ActorSystem.layerLocal()))
const start = (options: Nodes.Options = {}, layer: Layer.Layer<never> = Layer.empty) =>
  Effect.flatMap(Nodes.make(options), (cluster) => cluster.start("a", layer))

const pair = (options: Nodes.Options = {}) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make(options)
    const [a, b] = [yield* cluster.start("a", Layer.empty), yield* cluster.start("b", Layer.empty)]
    const drops: Array<string> = []
    const connect = (node: typeof a) =>
      node.run(Effect.flatMap(Network.Network, (network) =>
        network.join({
          node: node.name,
          codec: Codec.bytes,
          receive: () => {},
          onDrop: (_to, _bytes, reason) => void drops.push(reason)
        })))
    const endpoint = yield* connect(a)
    yield* connect(b)
    const send = (bytes: number) => Effect.sync(() => endpoint.send(b.name, new Uint8Array(bytes)))
    return { a, b, cluster, drops, endpoint, send }
  })

describe("a failed assertion", () => {
  it.each(Object.entries<Program>({
    "a fiber": Effect.forkChild(check),
    "node:assert": Effect.forkDetach(Effect.sync(() => assert.fail("overdrawn"))),
    "the error of a fiber": Effect.forkChild(Effect.try(overdraw)),
    "an actor": inActor(overdraw),
    "a finalizer": Effect.forkChild(Effect.ensuring(Effect.never, check)),
    "the loser of a race": Effect.race(check, Effect.sleep(1)),
    "a log": Effect.catchCause(check, (cause) => Effect.logError("failed", cause)),
    "another runtime": Effect.sync(() => Effect.runFork(check)),
    "a promise": Effect.sync(() => void Promise.resolve().then(overdraw)),
    "a promise that has timed out": Effect.timeoutOption(Effect.promise(checkLater), 5),
    "tryPromise that has timed out": Effect.timeoutOption(Effect.tryPromise(checkLater), 5),
    "the loser of Promise.race": Effect.promise(() => Promise.race([after(1), checkLater()])),
    "a microtask": Effect.sync(() => queueMicrotask(overdraw)),
    "a forked eventually": Effect.forkChild(Nodes.eventually(check, { within: 10 })),
    "a forked caller": Effect.flatMap(start(), (a) => Effect.forkChild(a.run(check))),
    "a node that allows defects": start({ allowsDefect: () => true }, Layer.effectDiscard(check)),
    "the Effect of onEvent": start({ onEvent: () => check })
  }))("fails the run from %s", async (_, program) => {
    for (const seed of seedsTo(3)) expect(await failureOf(thenWait(program), seed)).toContain("overdrawn")
  })

  it.each(Object.entries<(late: Promise<void>) => Program>({
    "a fiber": (late) => Effect.exit(Effect.promise(() => late)),
    "catch": (late) => Effect.sync(() => void late.catch(() => {})),
    "await": (late) => Effect.promise(() => assert.rejects(late)),
    "another race": (late) => Effect.ignore(Effect.tryPromise(() => Promise.race([late, after(50)])))
  }))("may be caught by %s after a timeout and a lost race", async (_, handle) => {
    for (const pause of [1, 20]) {
      await simulate(thenWait(Effect.gen(function*() {
        const late = checkLater()
        yield* Effect.promise(() => Promise.race([after(1), late]))
        yield* Effect.timeoutOption(Effect.promise(() => late), 1)
        yield* Effect.delay(handle(late), pause)
      })))
    }
  })

  it("belongs to the fiber that joins and catches it", async () => {
    const joined = Effect.flatMap(Effect.forkChild(Effect.withSpan(Effect.timeout(check, 5), "span")), Fiber.join)
    for (const seed of seedsTo(5)) {
      await simulate(Effect.exit(Effect.all([joined, Effect.sleep(1)], { concurrency: 2 })), seed)
    }
  })
})

it("eventually takes no failed or uncomputed value for a success", async () => {
  const outcomeOf = (value: unknown) => failureOf(Nodes.eventually(Effect.succeed(value), { within: 10 }))
  for (const value of [Result.fail(1), Effect.fail(1), Effect.succeed(false)]) {
    expect(await outcomeOf(value)).toContain("no success")
  }
  for (const value of [check, pair(), Effect.sleep(1)]) expect(await outcomeOf(value)).toContain("use flatMap")
  for (const value of [undefined, Option.some(1), Effect.runSync(Ref.make(1)), Effect.runFork(Effect.void)]) {
    expect(await outcomeOf(value)).toBe("passed")
  }
})

it("a search fails if the delay of a link has hidden orders", async () => {
  const slow = Effect.flatMap(
    pair({ links: { delay: { _tag: "Constant", millis: 1 } } }),
    ({ a, send }) => a.run(send(1))
  )
  await expect(Effect.runPromise(Systematic.explore(slow))).rejects.toThrow(/^unknown: .*delay of a link/)
})

it("a crowded instant does not skip to a distant timeout", async () => {
  expect(await failureOf(Effect.timeout(Effect.repeat(Effect.yieldNow, { times: 3_000 }), "1 second"))).toBe("passed")
})

describe("a run escapes", { concurrent: false }, () => {
  it("if it uses the thread pool, also under a timeout", async () => {
    const [zip, derive] = [promisify(gzip), promisify(pbkdf2)]
    for (
      const job of [
        () => zip("a"),
        () => derive("a", "b", 1, 8, "sha256"),
        () => crypto.subtle.generateKey({ name: "HMAC", hash: "SHA-256" }, false, ["sign"])
      ]
    ) {
      expect(await failureOf(Effect.timeoutOption(Effect.promise<unknown>(job), 5))).toContain("synchronous form")
    }
    await simulate(thenWait(Effect.sync(() => [gzipSync("a"), pbkdf2Sync("a", "b", 1, 8, "sha256")])))
  })

  it("before a layer creates a real file or socket", async () => {
    const directory = join(tmpdir(), `synod-escape-${process.pid}`)
    const open = Effect.flatMap(Storage.Storage, (storage) => storage.open({ node: NodeId.make("a"), cluster: "c" }))
    expect(await failureOf(Effect.exit(Effect.provide(open, Storage.layerFile({ directory }))))).toContain(
      "a real file"
    )
    const tcp = Network.layerTcp({
      node: "a",
      cluster: "c",
      secret: "s".repeat(32),
      listen: { host: "127.0.0.1", port: 0 },
      peers: {}
    })
    expect(await failureOf(Effect.exit(Layer.build(tcp)))).toContain("a real socket")
    expect(existsSync(directory)).toBe(false)
  })
})

describe("a link has the limits of TCP", () => {
  it("for the size of a message", () =>
    simulate(Effect.gen(function*() {
      const { a, drops, send } = yield* pair()
      yield* a.run(send(2 ** 24 + 1))
      expect([drops, (yield* a.run(Network.Network)).maxMessageBytes]).toEqual([["oversized"], 2 ** 24])
    })))

  it.each(["resume", "kill", "cut"] as const)(
    "for its buffer, which a %s empties",
    (event) =>
      simulate(Effect.gen(function*() {
        const { a, b, cluster, drops, endpoint, send } = yield* pair({ network: { maxBufferedBytes: 1_000 } })
        const onDrain = vi.fn()
        const isBusy = () => endpoint.isBusy!(b.name, onDrain)
        yield* b.pause
        yield* a.run(Effect.replicateEffect(send(600), 3))
        expect([drops, isBusy(), isBusy()]).toEqual([["buffer-full"], true, true])
        yield* thenWait(event === "cut" ? cluster.cut(a, b) : Effect.delay(b[event], 50))
        expect([isBusy(), onDrain.mock.calls.length]).toEqual([false, 1])
      }))
  )
})

describe("a search that passes", { concurrent: false }, () => {
  const printedBy = async (search: Effect.Effect<unknown, unknown>, awaited = ""): Promise<string> => {
    const write = vi.spyOn(process.stderr, "write").mockReturnValue(true)
    const text = () => write.mock.calls.join("")
    try {
      await Effect.runPromise(search)
      await vi.waitFor(() => expect(text()).toContain(awaited), { timeout: 10_000 })
      return text()
    } finally {
      write.mockRestore()
    }
  }

  it.each(Object.entries<Program>({
    "nobody has joined it: no port": Effect.flatMap(start(), (a) => a.run(Effect.forkScoped(Effect.fail("no port")))),
    "retried a defect": Effect.ignore(Nodes.eventually(Effect.die("bug"), { within: 10 })),
    "a layer was not built": start({}, Layer.effectDiscard(Effect.never)),
    "outside of `run`": Effect.flatMap(pair(), ({ send }) => send(1)),
    "no kill in any seed": Effect.flatMap(pair(), ({ cluster }) => cluster.nemesis({ duration: 1, faults: ["kill"] }))
  }))("warns once: %s", async (text, program) => {
    expect((await printedBy(Deterministic.check(thenWait(program), { seeds: 3 }))).split(text)).toHaveLength(2)
  })

  it("is silent about a result that has been computed", async () => {
    const printedFor = (result: () => unknown) => printedBy(Deterministic.check(Effect.sync(result), { seeds: 1 }))
    const fiber = Effect.runFork(Effect.void)
    for (
      const result of [fiber, Option.none(), Result.fail(1), Effect.runSync(Ref.make(1))]
    ) {
      expect(await printedFor(() => result)).toBe("")
    }
    expect(await printedFor(async () => {})).toBe("")
  })

  it("warns of a promise from outside that has timed out", async () => {
    let settle = () => {}
    const outside = new Promise<void>((resolve) => settle = resolve)
    const search = Deterministic.check(Effect.timeoutOption(Effect.promise(() => outside), 5), { seeds: 1 })
    await printedBy(Effect.map(search, settle), "import()")
  })

  it("is silent if it has tested what it seems to", async () => {
    const program = Effect.gen(function*() {
      const { a, cluster, send } = yield* pair()
      yield* a.run(send(1))
      yield* Effect.ignore(a.run(Effect.timeout(Effect.fail("refused"), 5)))
      yield* Effect.timeoutOption(Effect.promise(() => new Promise((resolve) => setTimeout(resolve, 60_000))), 5)
      yield* cluster.nemesis({ duration: 5_000, faults: ["kill"] })
    })
    expect(await printedBy(Deterministic.check(program, { seeds: 3 }))).toBe("")
  })

  it("names an invalid option of run, and an error of onFailure", async () => {
    await printedBy(Deterministic.run(Effect.void, { maxTurns: Number.NaN }), "maxTurns")
    await printedBy(Effect.flip(Deterministic.check(Effect.fail(1), { onFailure: overdraw })), "overdrawn")
  })
})
