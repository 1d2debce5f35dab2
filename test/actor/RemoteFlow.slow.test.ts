/** Back-pressure between nodes, and the messages that a node drops itself. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as FastCheck from "fast-check"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import type * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as Receptionist from "synod/actor/Receptionist"
import * as Choice from "synod/core/Choice"
import * as Codec from "synod/network/Codec"
import * as FaultInjection from "synod/network/FaultInjection"
import type * as Network from "synod/network/Network"
import { property } from "../properties.js"
import { scaled } from "../scale.js"
import { isDone, pass, settle } from "./instances.js"
import { a, Add, b, counter, letters, memory, pair, sent, type System, system, told, Total } from "./remoteSupport.js"

const { ask, tell, unsafeTell } = ActorRef
const window = 128

/** An actor that records the numbers of its messages. It handles none until `open`. */
const gated = (on: System, options: ActorSystem.SpawnOptions = {}) =>
  Effect.gen(function*() {
    const gate = yield* Latch.make()
    const seen: Array<number> = []
    const behavior = Actor.make("gated", { messages: [Add, Total], initial: () => 0 }).on({
      Add: (count, { n }) => Effect.map(gate.await, () => (seen.push(n), count + 1)),
      Total: (count) => Actor.reply(count, count)
    })
    const ref = yield* on.spawn(behavior, { mailbox: Mailbox.bounded(4), shutdown: 0, ...options })
    return { ref, seen, open: gate.open }
  })

const upTo = (count: number) => Array.from({ length: count }, (_, n) => n)

/** Tells the numbers below `count` in a fiber. */
const flood = (ref: ActorRef.ActorRef<Add>, count: number) =>
  Effect.gen(function*() {
    const progress = { told: 0 }
    const one = (n: number) => Effect.map(tell(ref, new Add({ n })), () => progress.told++)
    const fiber = yield* Effect.forkChild(Effect.forEach(upTo(count), one, { discard: true }))
    yield* settle
    return { fiber, progress }
  })

class Numbers extends Actor.StreamRequest("Numbers", { success: Schema.Int }) {}
const source = Actor.make("source", { messages: [Numbers], initial: () => 0 }).on({
  Numbers: (state) => Actor.reply(Stream.range(1, 300, 10), state)
})

const deadLetters = (...systems: ReadonlyArray<System>) =>
  Effect.map(Effect.forEach(systems, ({ stats }) => stats), (all) => all.reduce((n, one) => n + one.deadLetters, 0))

describe("a tell to another node", () => {
  it.effect("waits for a full mailbox, while other actors and signals go on", () =>
    Effect.gen(function*() {
      const [here, there] = yield* pair({ serialise: true })
      const { open, ref, seen } = yield* gated(there)
      const { fiber, progress } = yield* flood(sent(ref, here), 1_000)
      yield* pass("3 seconds")
      expect(progress.told).toBe(4 + window)
      const other = sent(yield* there.spawn(counter()), here)
      yield* Fiber.join((yield* flood(other, 2_000)).fiber)
      expect(yield* ask(other, new Total())).toBe(1_999 * 1_000)
      yield* here.stop(other)
      yield* open
      yield* Fiber.join(fiber)
      expect(yield* ask(sent(ref, here), new Total())).toBe(1_000)
      expect(seen).toEqual(upTo(1_000))
      expect(yield* deadLetters(here, there)).toBe(0)
    }))

  it.effect.each(["drop-newest", "drop-oldest", "fail"] as const)(
    "does not wait for the policy %s",
    (overflow) =>
      Effect.gen(function*() {
        const [here, there] = yield* pair()
        const { ref } = yield* gated(there, { mailbox: Mailbox.bounded(4, overflow) })
        yield* Fiber.join((yield* flood(sent(ref, here), 500)).fiber)
        yield* settle
        expect(yield* deadLetters(there)).toBe(500 - 5)
      })
  )

  it.effect.each(["the actor stops", "the node is lost"])(
    "continues when %s, and each message is accounted for",
    (end) =>
      Effect.gen(function*() {
        const { control, decorated } = yield* FaultInjection.make(yield* memory())
        const [here, there] = [yield* system(decorated, a), yield* system(decorated, b)]
        const { open, ref, seen } = yield* gated(there)
        const { fiber } = yield* flood(sent(ref, here), 500)
        if (end === "the actor stops") yield* Effect.andThen(Effect.forkChild(here.stop(sent(ref, here))), pass(1))
        else yield* Effect.andThen(control.isolate(b), pass("7 seconds"))
        yield* Fiber.join(fiber)
        yield* Effect.andThen(open, pass(1))
        const interrupted = end === "the actor stops" ? 1 : 0
        expect(500 - seen.length - (yield* deadLetters(here, there))).toBeLessThanOrEqual(interrupted)
      })
  )

  property.effect(
    "law 70: waits through a cut that the session outlasts, and so does a stream",
    [FastCheck.integer({ min: 1, max: 3_000 })],
    ([millis]) =>
      Effect.gen(function*() {
        const { control, decorated } = yield* FaultInjection.make(yield* memory())
        const [here, there] = [yield* system(decorated, a), yield* system(decorated, b)]
        const { open, ref, seen } = yield* gated(there)
        const { fiber } = yield* flood(sent(ref, here), 500)
        const mayRead = yield* Latch.make()
        const numbers = ActorRef.stream(sent(yield* there.spawn(source), here), new Numbers())
        const reader = yield* Effect.forkChild(Stream.runCount(Stream.tap(numbers, () => mayRead.await)))
        yield* Effect.all([settle, control.isolate(b), open, mayRead.open, pass(millis), control.heal])
        yield* pass("2 seconds")
        expect([yield* Fiber.join(reader), yield* isDone(fiber), seen]).toEqual([300, true, upTo(500)])
        expect(yield* deadLetters(here, there)).toBe(0)
      }).pipe(Effect.scoped),
    { fastCheck: { numRuns: scaled(3) } }
  )

  it.effect("is not sent if its sender is interrupted while it waits", () =>
    Effect.gen(function*() {
      const [here, there] = yield* pair()
      const { open, ref, seen } = yield* gated(there)
      const { fiber, progress } = yield* flood(sent(ref, here), 500)
      yield* Fiber.interrupt(fiber)
      yield* Effect.andThen(open, pass("1 second"))
      expect(seen).toEqual(upTo(progress.told))
    }))

  it.effect("is not overtaken by a stop, or by the termination of its sender", () =>
    Effect.gen(function*() {
      const [here, there] = yield* pair()
      const { open, ref, seen } = yield* gated(there, { drain: "process", shutdown: "1 minute" })
      yield* Fiber.join((yield* flood(sent(ref, here), 100)).fiber)
      const stop = yield* Effect.forkChild(here.stop(sent(ref, here)))
      yield* Effect.all([settle, open, Fiber.join(stop)])
      expect(seen).toEqual(upTo(100))

      const sender = yield* here.spawn(counter())
      const gate = yield* Latch.make()
      const order: Array<number> = []
      const watcher = yield* there.spawn(
        Actor.make("watcher", { messages: [Add], initial: () => 0 }).on((self) => ({
          Add: (count, { n }) => {
            if (count === 0) self.watch(sent(sender, there), () => new Add({ n: 100 }))
            return Effect.map(gate.await, () => order.push(n))
          }
        })),
        { mailbox: Mailbox.bounded(4) }
      )
      yield* Fiber.join((yield* flood(sent(watcher, here), 100)).fiber)
      yield* Effect.all([here.stop(sender), settle, gate.open, settle])
      expect(order).toEqual(upTo(101))
    }))

  property.effect(
    "keeps its order and never waits forever, whatever frames are lost",
    [FastCheck.integer()],
    ([seed]) =>
      Effect.gen(function*() {
        const { control, decorated } = yield* FaultInjection.make(yield* memory(), { choice: Choice.random(seed) })
        const [here, there] = [yield* system(decorated, a), yield* system(decorated, b)]
        const { open, ref, seen } = yield* gated(there)
        yield* ask(sent(ref, here), new Total())
        yield* control.setFaults({ loss: 0.3, duplication: 0.2 })
        const { fiber } = yield* flood(sent(ref, here), 600)
        yield* Effect.all([pass("1 second"), open, pass("1 second"), control.setFaults({}), pass("1 second")])
        expect(yield* isDone(fiber)).toBe(true)
        expect(seen).toEqual([...new Set(seen)].toSorted((x, y) => x - y))
        expect(yield* deadLetters(here, there)).toBe(0)
      }).pipe(Effect.scoped),
    { fastCheck: { numRuns: scaled(4) } }
  )

  it.effect("waits while the network is busy, although its actors have room", () =>
    Effect.gen(function*() {
      const [here, there] = yield* pair({ capacity: 16 })
      const refs = yield* Effect.forEach(upTo(100), () => there.spawn(counter()))
      yield* ask(sent(refs[0]!, here), new Total())
      yield* Effect.forEach(refs, (ref) => tell(sent(ref, here), new Add({ n: 1 })))
      yield* settle
      expect(yield* Effect.forEach(refs, ask(new Total()))).toEqual(refs.map(() => 1))
    }))
})

it.effect("a burst of asks and of unsafeTell reaches an actor that keeps up, and overflows one that is stuck", () =>
  Effect.gen(function*() {
    const [here, there] = yield* pair()
    const quick = sent(yield* there.spawn(counter(), { mailbox: Mailbox.bounded(4) }), here)
    for (let n = 0; n < 50; n++) unsafeTell(quick, new Add({ n: 1 }))
    expect(yield* ask(quick, new Total())).toBe(50)
    const stuck = sent((yield* gated(there)).ref, here)
    for (let n = 0; n < 50; n++) unsafeTell(stuck, new Add({ n }))
    const asked = yield* Effect.forkChild(Effect.exit(ask(stuck, new Total())))
    yield* pass("100 millis")
    expect(told(yield* Fiber.join(asked))).toBe("! MailboxFull")
    expect(yield* deadLetters(there)).toBe(50 - 4 + 1)
  }))

describe("what a node drops itself", () => {
  class Put extends Actor.Message("Put", { text: Schema.String }) {}
  class Get
    extends Actor.Request("Get", { payload: { text: Schema.String, size: Schema.Int }, success: Schema.String })
  {}
  const store = (sizes: Array<number>) =>
    Actor.make("store", { messages: [Put, Get], initial: () => 0 }).on({
      Put: (_, { text }) => sizes.push(text.length),
      Get: (state, { size }) => Actor.reply("x".repeat(size), state)
    })

  /** A network for messages of 4 kB, on which the test can fill the buffer of a node. */
  const narrow = Effect.gen(function*() {
    const network = yield* memory()
    const full = new Set<string>()
    const decorated: Network.NetworkService = {
      ...network,
      maxMessageBytes: 4_000,
      join: (options) =>
        Effect.map(network.join(options), (endpoint) => ({
          ...endpoint,
          send: (to, message) => {
            if (full.has(options.node)) options.onDrop?.(to, message, "buffer-full")
            else if (Codec.encodeSync(options.codec, message).length > 4_000) options.onDrop?.(to, message, "oversized")
            else endpoint.send(to, message)
          }
        }))
    }
    const [here, there] = [yield* system(decorated, a), yield* system(decorated, b)]
    const sizes: Array<number> = []
    return { full, here, there, sizes, far: sent(yield* there.spawn(store(sizes)), here) }
  })

  it.effect.each(["n", "名".repeat(100)])(
    "a listing that is larger than a message arrives (%#)",
    (name) =>
      Effect.gen(function*() {
        const { far, here, there } = yield* narrow
        const key = Receptionist.key("k", store([]))
        for (let i = 0; i < 400; i++) {
          yield* there.receptionist.register(key, yield* there.spawn(store([]), { name: `${name}${i}` }))
        }
        yield* tell(far, new Put({ text: "" }))
        yield* pass("2 seconds")
        expect((yield* here.receptionist.find(key)).length).toBe(400)
      })
  )

  property.effect(
    "a message that is too large is a dead letter, and takes no other with it",
    [FastCheck.array(FastCheck.constantFrom(0, 10, 900, 3_000, 5_000), { minLength: 20, maxLength: 200 })],
    ([lengths]) =>
      Effect.gen(function*() {
        const { far, here, sizes } = yield* narrow
        const dead = yield* letters(here)
        yield* Effect.forEach(lengths, (length) => tell(far, new Put({ text: "x".repeat(length) })))
        yield* pass("2 seconds")
        expect(sizes).toEqual(lengths.filter((length) => length < 4_000))
        expect(dead.map(({ message, reason }) => [(message as Put).text.length, reason]))
          .toEqual(lengths.filter((length) => length > 4_000).map((length) => [length, "undecodable"]))
      }).pipe(Effect.scoped),
    { fastCheck: { numRuns: scaled(5) } }
  )

  it.effect("a request or an answer that is too large ends its ask at once", () =>
    Effect.gen(function*() {
      const { far, here, there } = yield* narrow
      const error = "! ActorTerminated Failed RangeError: the message is larger than the network's limit of 4000 bytes"
      expect(told(yield* Effect.exit(ask(far, new Get({ text: "x".repeat(5_000), size: 0 }))))).toBe(error)
      expect(told(yield* Effect.exit(ask(far, new Get({ text: "", size: 5_000 }))))).toBe(error)
      expect([yield* deadLetters(here), yield* deadLetters(there)]).toEqual([1, 1])
    }))

  it.effect("a full buffer refuses messages and requests, and delays answers", () =>
    Effect.gen(function*() {
      const { far, full, here } = yield* narrow
      const get = ask(far, new Get({ text: "", size: 1 }))
      const dead = yield* letters(here)
      yield* get
      full.add(a)
      expect(unsafeTell(far, new Put({ text: "" }))).toBe("dropped")
      expect(told(yield* Effect.exit(get))).toBe("! MailboxFull")
      full.delete(a)
      full.add(b)
      const delayed = yield* Effect.forkChild(get)
      yield* settle
      full.clear()
      yield* pass("1 second")
      expect(yield* Fiber.join(delayed)).toBe("x")
      expect(dead.map(({ reason }) => reason)).toEqual(["overflow", "overflow"])
    }))
})
