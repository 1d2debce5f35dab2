/** Refs, listings, routers, topics and streams between nodes, with faults. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { inspect } from "node:util"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import { ActorSystem } from "synod/actor/ActorSystem"
import * as Receptionist from "synod/actor/Receptionist"
import * as Router from "synod/actor/Router"
import * as Topic from "synod/actor/Topic"
import * as Choice from "synod/core/Choice"
import * as FaultInjection from "synod/network/FaultInjection"
import type * as Network from "synod/network/Network"
import { seedsTo } from "../scale.js"
import { going } from "../virtualTime.js"
import { pass, settle } from "./instances.js"
import { a, b, counter, diary, memory, Note, sent, type System, system, Total, Whisper } from "./remoteSupport.js"

const cluster = (plan: FaultInjection.Plan = {}, decorate = (network: Network.NetworkService) => network) =>
  Effect.gen(function*() {
    const network = yield* memory({ serialise: true })
    const { control, decorated } = yield* FaultInjection.make(decorate(network), plan)
    const [here, there] = yield* Effect.forEach([a, b], (node) => system(decorated, node, [a, b]))
    yield* pass("1 second")
    const bytesOf = (effect: Effect.Effect<unknown, unknown, Scope.Scope>) =>
      Effect.gen(function*() {
        const { bytesSent } = yield* network.stats
        yield* effect
        yield* settle
        return (yield* network.stats).bytesSent - bytesSent
      })
    return { bytesOf, control, here: here!, there: there! }
  })

const on = (node: System) => Effect.provideService(ActorSystem, node)
const diaries = Receptionist.key("diaries", diary([]))
const enrol = (node: System) => Effect.tap(node.spawn(diary([])), (ref) => node.receptionist.register(diaries, ref))
const paths = (node: System) => node.receptionist.unsafeFind(diaries).map(({ address }) => address.path)
const lossy = { loss: 0.2, duplication: 0.2, reordering: { probability: 0.2, within: 300 } }

describe("refs", () => {
  it.effect("law 61: a ref prints as its address, on every node and in every way", () =>
    Effect.gen(function*() {
      const { here, there } = yield* cluster()
      const ref = yield* here.spawn(diary([]), { name: "x" })
      const text = `a/x#${ref.address.incarnation}`
      for (const to of [ref, sent(ref, there)]) {
        const message = new Whisper({ to, text: "" })
        expect(JSON.parse(JSON.stringify(message))).toEqual({ _tag: "Whisper", to: text, text: "" })
        expect([String(to), inspect(to)]).toEqual([text, text])
        expect(inspect(message, { depth: 9 }).length).toBeLessThan(100)
      }
    }))

  it.effect("law 62: an address decodes to one object, also after its actor has terminated", () =>
    Effect.gen(function*() {
      const { here, there } = yield* cluster()
      const ref = yield* here.spawn(diary([]))
      const text = yield* on(here)(Schema.encodeEffect(ActorRef.schema<Note>())(ref))
      const decoded = Schema.decodeEffect(ActorRef.schema<Note>())(text)
      yield* here.stop(ref)
      expect(yield* on(here)(decoded)).toBe(ref)
      expect(yield* on(there)(decoded)).toBe(yield* on(there)(decoded))
    }))
})

describe("listings", () => {
  it.effect("law 63: the bytes of a registration do not grow with the size of its listing", () =>
    Effect.gen(function*() {
      const { bytesOf, here, there } = yield* cluster()
      const first = yield* bytesOf(enrol(here))
      expect(yield* bytesOf(Effect.replicateEffect(enrol(here), 1_000))).toBeLessThan(2_000 * first)
      yield* pass("1 second")
      expect(yield* bytesOf(enrol(here))).toBeLessThan(2 * first)
      expect(paths(there)).toEqual(paths(here))
    }))

  it.effect.each(seedsTo(3))(
    "law 49: more changes than a window converge over a lossy network (seed %i)",
    (seed) =>
      Effect.gen(function*() {
        const { control, here, there } = yield* cluster({ choice: Choice.random(seed) })
        yield* control.setFaults(lossy)
        for (let round = 0; round < 4; round++) {
          const refs = yield* Effect.replicateEffect(enrol(here), 50)
          for (const ref of refs.filter((_, i) => i % (round + seed + 1) === 0)) yield* here.stop(ref)
          yield* pass("700 millis")
        }
        yield* control.setFaults({})
        yield* Effect.replicateEffect(pass("1 second"), 10)
        expect(paths(there)).toEqual(paths(here))
      })
  )
})

describe("routers", () => {
  const counters = Receptionist.key("counters", counter())
  let keys = 0
  it.effect.each(["round-robin", "random", { hash: () => String(keys++) }] as const)(
    "law 64: a group router prefers routees that it can reach, and reports it if it can reach no routee (%#)",
    (strategy) =>
      Effect.gen(function*() {
        let isCut = false
        const { here, there } = yield* cluster({}, (network) => ({
          ...network,
          join: (options) =>
            Effect.map(network.join(options), (endpoint) => ({
              ...endpoint,
              reachable: (node) => !isCut && endpoint.reachable(node)
            }))
        }))
        const [own] = yield* Effect.forEach(
          [here, there, there],
          (node) => Effect.tap(node.spawn(counter()), (ref) => node.receptionist.register(counters, ref))
        )
        const router = yield* on(here)(Router.group(counters, { strategy }))
        yield* here.receptionist.register(counters, router) // it never chooses itself
        yield* settle
        isCut = true
        yield* Effect.replicateEffect(ActorRef.ask(router, new Total()), 30)
        yield* here.stop(own!)
        expect(yield* Effect.flip(ActorRef.ask(router, new Total()))).toMatchObject({ reason: { _tag: "NodeLost" } })
      })
  )

  it.effect("law 50: in a large pool, only the keys of a routee that stops move", () =>
    Effect.gen(function*() {
      class Who extends Actor.Request("Who", { payload: { key: Schema.String }, success: ActorRef.schema<never>() }) {}
      const behavior = Actor.make("who", { messages: [Who], initial: () => 0 }).on((self) => ({
        Who: (n) => Actor.reply(self.ref, n)
      }))
      const { here } = yield* cluster()
      const pool = yield* on(here)(Router.pool(behavior, { size: 100, strategy: { hash: ({ key }) => key } }))
      const owners = Effect.forEach(Array.from({ length: 500 }), (_, i) => ActorRef.ask(pool, new Who({ key: `${i}` })))
      const before = yield* owners
      expect(new Set(before).size).toBeGreaterThan(90)
      yield* here.stop(before[0]!)
      expect((yield* owners).map((owner, i) => owner !== before[i])).toEqual(before.map((owner) => owner === before[0]))
    }))
})

describe("topics", () => {
  const news = Topic.make("news", [Note])
  it.effect("law 67: a message crosses the network once for all subscribers of a node, and not without any", () =>
    Effect.gen(function*() {
      const { bytesOf, here, there } = yield* cluster()
      const notes: Array<string> = []
      const scope = yield* Scope.make()
      const refs = yield* Effect.replicateEffect(there.spawn(diary(notes)), 10)
      const subscribe = Effect.forEach([...refs, ...refs], (ref) => Topic.subscribe(news, ref), { concurrency: 5 })
      yield* on(there)(Scope.provide(subscribe, scope))
      yield* settle
      const publish = bytesOf(on(here)(Topic.publish(news, new Note({ text: "x".repeat(10_000) }))))
      expect(yield* publish).toBeLessThan(20_000)
      expect(notes).toHaveLength(10)
      yield* there.stop(refs[0]!)
      yield* publish
      expect(notes).toHaveLength(19)
      yield* Scope.close(scope, Exit.void)
      yield* settle
      expect(yield* publish).toBe(0)
      expect(yield* there.tree).toHaveLength(9)
      expect(yield* there.stats).toMatchObject({ deadLetters: 0 })
    }))

  it.effect("subscriptions outlast a partition", () =>
    Effect.gen(function*() {
      const { control, here, there } = yield* cluster()
      const notes: Array<string> = []
      yield* on(there)(Topic.subscribe(news, yield* there.spawn(diary(notes))))
      yield* control.isolate(a)
      yield* Effect.replicateEffect(pass("1 second"), 10)
      yield* control.heal
      yield* Effect.replicateEffect(pass("1 second"), 5)
      yield* on(here)(Topic.publish(news, new Note({ text: "again" })))
      yield* settle
      expect(notes).toEqual(["again"])
    }))
})

describe("stream answers", () => {
  class Numbers extends Actor.StreamRequest("Numbers", { success: Schema.Int }) {}
  const serve = (node: System, stream: Stream.Stream<number>) =>
    node.spawn(
      Actor.make("numbers", { messages: [Numbers], initial: () => 0 }).on({ Numbers: (n) => Actor.reply(stream, n) })
    )

  it.effect.each(seedsTo(3))(
    "law 66: a lossy network loses, repeats and reorders no element (seed %i)",
    (seed) =>
      Effect.gen(function*() {
        const { control, here, there } = yield* cluster({ choice: Choice.random(seed) })
        const ref = sent(yield* serve(there, Stream.range(1, 600, 70)), here)
        const read = ActorRef.stream(ref, new Numbers()).pipe(
          Stream.tap((n) => n === 1 ? control.setFaults(lossy) : Effect.void),
          Stream.runCollect
        )
        expect(yield* going(read, 500)).toEqual(Array.from({ length: 600 }, (_, i) => i + 1))
        yield* control.setFaults({})
        yield* Effect.replicateEffect(pass("1 second"), 3)
        expect([yield* here.tree, (yield* there.tree)[0]!.children]).toEqual([[], []])
      })
  )

  it.effect("a silent stream stays open; when the nodes lose each other, the reader fails and the stream is released", () =>
    Effect.gen(function*() {
      const { control, here, there } = yield* cluster()
      let isReleased = false
      const ref = sent(yield* serve(there, Stream.ensuring(Stream.never, Effect.sync(() => isReleased = true))), here)
      const reader = yield* Effect.forkChild(Stream.runDrain(ActorRef.stream(ref, new Numbers())))
      yield* Effect.replicateEffect(pass("1 second"), 70)
      expect(isReleased).toBe(false)
      yield* control.isolate(a)
      yield* Effect.replicateEffect(pass("1 second"), 10)
      expect(yield* Effect.flip(Fiber.join(reader))).toMatchObject({
        address: ref.address,
        reason: { _tag: "NodeLost" }
      })
      expect(isReleased).toBe(true)
    }))
})
