/** The figures of systems whose true rate, interruptions and costs are known. */
import { Effect, Layer } from "effect"
import { ClusterNode, KeyValue, Protocol } from "synod"
import { Benchmark } from "synod/lab"
import { notesOf } from "synod/lab/benchmark/internal/table"
import { describe, expect, it } from "vitest"

interface Settings {
  readonly load?: Benchmark.Load
  readonly duration?: number
  readonly timeout?: number
  readonly faults?: ReadonlyArray<Benchmark.Fault>
}

const run = (operation: () => Effect.Effect<unknown, unknown>, settings: Settings = {}) =>
  Benchmark.make({ name: "known", nodes: 2, layer: Layer.empty, operation, check: () => true, ...settings })
    .runPromise()

const only = async (...given: Parameters<typeof run>) => (await run(...given)).cases[0]!

describe("the rate", () => {
  it.each([700, 1_010, 1_990, 2_100])("of 16 callers is right for operations of %i ms", async (millis) => {
    const { rate } = await only(() => Effect.sleep(millis))
    expect(rate.median).toBeCloseTo(16_000 / millis)
  })

  it.each([100, 1.2])("of a slow system that keeps up with %d arrivals a second is theirs", async (rate) => {
    expect((await only(() => Effect.sleep(500), { load: { rate } })).rate.median).toBeCloseTo(rate, 1)
  })

  it.each([{ inFlight: 16 }, { rate: 20 }])("of a saturated server is its capacity under %j", async (load) => {
    let freeAt = 0
    const { rate } = await only(() => {
      freeAt = Math.max(freeAt, performance.now()) + 100
      return Effect.sleep(freeAt - performance.now())
    }, { load })
    expect(rate.median).toBeCloseTo(10, 0)
  })

  it("is halved by a stall for half of the round", async () => {
    const faults = ["a", "b"].map((pause) => ({ at: 500, pause, for: 1_000 }))
    expect((await only(() => Effect.sleep(10), { load: { inFlight: 1 }, duration: 2_000, faults })).rate.median)
      .toBeCloseTo(50, -0.5)
  })
})

describe("an interruption", () => {
  const operation = () => Effect.sleep(10)
  const blip = (at: number) => ({ at, delay: 1, for: 10 })
  const outage = (at: number, millis: number) => ["a", "b"].map((kill) => ({ at, kill, for: millis }))

  it("is not the time between arrivals", async () => {
    const { interruptions } = await only(operation, { load: { rate: 1 }, faults: [blip(1_500)] })
    expect(interruptions).toMatchObject([{ interruptedMillis: 10, isUnrecovered: false }])
  })

  it("belongs to the faults that began it, and not to one before or inside it", async () => {
    const faults = [blip(200), ...outage(505, 1_000), blip(700)]
    const { interruptions } = await only(operation, { load: { inFlight: 1 }, duration: 2_000, faults })
    expect(interruptions.map(({ interruptedMillis }) => Math.round(interruptedMillis / 100))).toEqual([0, 10, 10, 0])
  })

  it("is unrecovered if the service is down at the end, also after a longer gap", async () => {
    let calls = 0
    const dying = () => ++calls > 250 ? Effect.fail("down") : operation()
    const { interruptions } = await only(dying, { load: { inFlight: 1 }, duration: 3_000, faults: outage(505, 1_000) })
    expect(interruptions.at(-1)).toMatchObject({ isUnrecovered: true })
    expect(interruptions.at(-1)!.interruptedMillis).toBeGreaterThanOrEqual(1_000)
  })
})

describe("late and failed operations", () => {
  const blip = (at: number) => ({ at, delay: 1, for: 10 })
  /** 100 operations arrive each second. Those of the round have the numbers from 0, and those of the warm-up are negative. */
  const withEach = (operation: (n: number) => Effect.Effect<unknown, unknown>, faults = [blip(500)]) => {
    let calls = -101
    return run(() => operation(calls++), { load: { rate: 100 }, duration: 4_000, faults })
  }
  const usual = Effect.sleep(10)
  const isHit = (n: number) => n >= 60 && n <= 180 && n % 3 === 0

  it("show an outage of a third, while the others succeed", async () => {
    const report = await withEach((n) => isHit(n) ? Effect.sleep(10 * (200 - n)) : usual)
    expect(notesOf(report)).toEqual([expect.stringMatching(/, 41 operations late or failing during 1,400 ms$/)])
  })

  it("count the time between errors that come at once, but not a second without any", async () => {
    const { cases } = await withEach((n) => isHit(n) || n === 350 ? Effect.fail("down") : usual)
    expect(cases[0]!.interruptions).toMatchObject([{ degradedOperations: 42, degradedMillis: 1_200 }])
  })

  it("belong to the last fault before them", async () => {
    const faults = [blip(300), blip(500), blip(3_000)]
    const { cases } = await withEach((n) => isHit(n) || n === 10 ? Effect.fail("down") : usual, faults)
    expect(cases[0]!.interruptions.map(({ degradedOperations }) => degradedOperations)).toEqual([0, 41, 0])
  })

  it("include those that a kill ends at once", async () => {
    const faults = [blip(100), { at: 2_005, kill: "a" }]
    const { failed, interruptions } = await only(() => usual, { load: { inFlight: 4 }, duration: 3_000, faults })
    expect(failed).toBeGreaterThan(0)
    expect(interruptions.map(({ degradedOperations }) => degradedOperations)).toEqual([0, failed])
  })

  it.each([0, 1_000])("are not those that were as slow before a fault at %i ms", async (at) => {
    const report = await withEach((n) => n % 10 === 0 ? Effect.sleep(300) : usual, [blip(at)])
    expect(notesOf(report)).toEqual([expect.not.stringContaining("late")])
  })
})

it("a timeout has one note", async () => {
  let calls = 0
  const report = await run(() => ++calls % 2 === 0 ? Effect.never : Effect.sleep(10), { timeout: 500 })
  expect(notesOf(report)).toEqual([expect.stringMatching(/failed: timed out after 500 ms$/)])
})

it("the messages of an idle cluster are reported beside those for each operation", async () => {
  const report = await Benchmark.make({
    name: "store",
    layer: Layer.provide(KeyValue.layer, ClusterNode.layer()),
    operation: (n) => KeyValue.put(`key ${n}`, "value"),
    check: () => true,
    load: { rate: 20 }
  }).runPromise()
  expect(report.cases[0]!.idlePerSecond?.messages).toBeGreaterThan(10)
  expect(notesOf(report)).toEqual([expect.stringMatching(/include background work.* messages and 0 syncs a second/)])
})

describe("messages", () => {
  type Hops = Protocol.Types<
    { state: Protocol.NodeContext; message: number; request: number; reply: number; event: number }
  >
  const sendAll: NonNullable<Protocol.Protocol<Hops>["onRequest"]> = (self, _id, n, out) => {
    for (const node of self.nodes) if (node !== self.id) out.send(node, n)
    return self
  }
  const common = { name: "hops", request: (n: number) => n, operationOf: (n: number) => n, check: () => true }
  const hops = { name: "hops", start: (self: Protocol.NodeContext) => self }

  it("take the sum of overlapping delays", async () => {
    const protocol = Protocol.make<Hops>({
      ...hops,
      onRequest: (self, id, n, out) => {
        out.emit(n)
        return sendAll(self, id, n, out)
      },
      onMessage: (self, _from, n, out) => {
        out.emit(n)
        return self
      }
    })
    const faults = [{ at: 0, delay: 200 }, { at: 100, delay: 50 }]
    const { cases } = await Benchmark.make({ ...common, protocol, faults, load: { rate: 10 } }).runPromise()
    expect(cases[0]!.latency?.p50).toBe(255)
  })
})
