import { Effect, Layer, Random } from "effect"
import { Actor, ActorRef, ActorSystem } from "synod"
import * as Deterministic from "synod/lab/testing/Deterministic"
import * as Nodes from "synod/lab/testing/Nodes"
import * as Systematic from "synod/lab/testing/Systematic"
import { describe, expect, it, onTestFinished, vi } from "vitest"
import { failureOf, simulate } from "./nodesSupport.js"

const oneNode = Effect.flatMap(Nodes.make(), (cluster) => cluster.start("a", Layer.empty))

const reportOf = (...[program]: Parameters<typeof Deterministic.check>) =>
  Effect.runPromise(Effect.flip(Deterministic.check(program, { onFailure: () => {} }))).then(({ message }) => message)

describe("a test that checks less than it says does not pass", () => {
  it.each<object>([
    { seeds: 0 },
    { seeds: Number.NaN },
    { seeds: [3, 4] },
    { from: Number.NaN },
    { strategy: "dfs" },
    { preemption: -1 },
    { stall: { upTo: 5 } },
    { maxTurns: Number.NaN },
    { reduceFor: "soon" }
  ])("check refuses %o", async (options) => {
    await expect(Effect.runPromise(Deterministic.check(Effect.void, options))).rejects
      .toThrow(`check: ${Object.keys(options)[0]}`)
  })

  it.each<[object, ReadonlyArray<string>]>([
    [{ seed: 5, stal: {} }, ["seed", "stal"]],
    [{ depth: 5, preemption: 1 }, ["depth"]],
    [{ strategy: "pct", depth: 5, preemption: 1 }, ["preemption"]],
    [{ timeout: 5, page: "run.html", depth: undefined, reduceFor: 0, onFailure: () => {} }, []]
  ])("check names the options that it ignores in %o", async (options, names) => {
    const write = vi.spyOn(process.stderr, "write").mockReturnValue(true)
    onTestFinished(() => write.mockRestore())
    await Effect.runPromise(Deterministic.check(Effect.void, { seeds: 2, ...options }))
    expect(write.mock.calls.map(([line]) => /ignores the option `(\w+)`/.exec(String(line))?.[1])).toEqual(names)
  })

  it("eventually refuses a function", async () => {
    // @ts-expect-error test runners do not check types
    const program = Nodes.eventually<boolean, never, never>(() => true, { within: 100 })
    expect(await failureOf(program)).toMatch(/^eventually: expected an Effect/)
  })

  it("eventually does not take a promise for a success", async () => {
    const program = Nodes.eventually(Effect.sync(() => Promise.resolve(false)), { within: 100 })
    expect(await failureOf(program)).toMatch(/^eventually: the result is a promise/)
  })

  it.each(["start", "resume"])("onEvent fails the run if it throws at a %s by the nemesis", async (kind) => {
    const program = Effect.gen(function*() {
      let count = 0
      const cluster = yield* Nodes.make({
        onEvent: (event) => {
          if (event.kind === kind && ++count === 2) throw new Error("a broken law")
        }
      })
      yield* cluster.start("a", Layer.empty)
      yield* cluster.nemesis({ duration: 30_000, faults: ["kill", "pause"] })
    })
    expect(await failureOf(program)).toBe("a broken law")
  })

  it("the nemesis draws no fault for which allows returns nothing", async () => {
    const options: object = { allows: (fault: string) => fault === "pause" || undefined }
    const drawn = await simulate(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      yield* cluster.start("a", Layer.empty)
      return yield* cluster.nemesis({ duration: 30_000, faults: ["kill", "pause"], ...options })
    }))
    expect([...new Set(drawn)]).toEqual(["pause"])
  })

  it("explore refuses an unknown option", async () => {
    const options: object = { maxDelay: 1 }
    await expect(Effect.runPromise(Systematic.explore(Effect.void, options))).rejects.toThrow("explore: maxDelay")
  })

  it("a forked nemesis that dies fails the run", async () => {
    const program = Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      yield* cluster.start("a", Layer.empty)
      yield* Effect.forkChild(cluster.nemesis({ duration: 100, faults: ["partition"] }))
      yield* Effect.sleep(200)
    })
    expect(await failureOf(program)).toBe("nemesis: its faults need two nodes")
  })

  it("a node notices the crash of a local actor, also in a search", async () => {
    class Go extends Actor.Message("Go", {}) {}
    const Faulty = Actor.make("Faulty", { messages: [Go], initial: () => 0 }).on({ Go: () => Effect.die("a bug") })
    const program = Effect.gen(function*() {
      yield* ActorRef.tell(yield* ActorSystem.spawn(Faulty), new Go())
      yield* Effect.sleep(1)
    }).pipe(Effect.provide(ActorSystem.layerLocal()))
    const strict = Effect.flatMap(oneNode, (node) => node.run(program))
    expect(await failureOf(strict)).toContain("a bug")
    await expect(Effect.runPromise(Systematic.explore(strict))).rejects.toThrow("a bug")
  })
})

describe("plain JavaScript", () => {
  it("clears a timer by its number, and by disposal", async () => {
    const fired: Array<string> = []
    await simulate(Effect.suspend(() => {
      const set = (name: string) => setTimeout(() => fired.push(name), 1)
      const ids = ["kept", "number", "text"].map((name) => Number(set(name)))
      clearTimeout(ids[1])
      clearTimeout(String(ids[2]))
      set("disposed")[Symbol.dispose]()
      return Effect.sleep(5)
    }))
    expect(fired).toEqual(["kept"])
  })

  it("sees virtual time in Intl and timeOrigin, and the real time afterwards", async () => {
    const years = new Intl.DateTimeFormat("en", { year: "numeric", timeZone: "UTC" })
    const read = () => [years.format(), years.formatToParts()[0]?.value, performance.timeOrigin, years.format(1e12)]
    const real = read()
    expect(await simulate(Effect.delay(Effect.sync(read), 5))).toEqual(["1970", "1970", 0, "2001"])
    expect(read()).toEqual(real)
  })

  it("gets the Random of another runtime from the seed", async () => {
    const draw = () => Effect.runSync(Effect.all([Random.next, Random.nextIntBetween(0, 1e9, { halfOpen: true })]))
    const first = await simulate(Effect.sync(draw), 1)
    expect(await simulate(Effect.sync(draw), 1)).toEqual(first)
    expect(await simulate(Effect.sync(draw), 2)).not.toEqual(first)
    expect(draw()).not.toEqual(draw())
  })

  it("recognises a date by its constructor", async () => {
    expect(await simulate(Effect.sync(() => new Date(0).constructor === Date))).toBe(true)
    expect(new Date(0).constructor).toBe(Date)
  })
})

describe("a report", () => {
  it("names an interruption", async () => {
    expect(await reportOf(Effect.interrupt)).toMatch(/interrupted/)
  })

  it("does not call an error unhandled that the caller of run receives", async () => {
    const handled = Effect.flatMap(oneNode, (node) => Effect.ignore(node.run(Effect.fail("busy"))))
    expect(await reportOf(Effect.andThen(handled, Effect.fail("wrong")))).not.toContain("busy")
  })

  it("shows no hashes if two runs differ only in their results", async () => {
    let runs = 0
    expect(await reportOf(Effect.suspend(() => runs++ === 0 ? Effect.fail("once") : Effect.void)))
      .not.toMatch(/\((\w+), \1\)/)
  })
})
