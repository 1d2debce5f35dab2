/** Sessions between actor systems: they open after any faults, end in order, and cost nothing afterwards. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import * as FastCheck from "fast-check"
import * as ActorRef from "synod/actor/ActorRef"
import * as Receptionist from "synod/actor/Receptionist"
import * as NodeId from "synod/core/NodeId"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Network from "synod/network/Network"
import { serviceOf } from "../network/support.js"
import { property } from "../properties.js"
import { scaled } from "../scale.js"
import { isDone, pass, settle } from "./instances.js"
import { a, Add, b, counter, diary, letters, memory, Note, sent, system, told, Total } from "./remoteSupport.js"

const { ask, tell } = ActorRef
const counters = Receptionist.key("counters", counter())

/** A network that counts how often its nodes send, or look whether they could. */
const counted = (network: Network.NetworkService) => {
  const counts = { calls: 0 }
  const decorated: Network.NetworkService = {
    ...network,
    join: (options) =>
      Effect.map(network.join(options), (endpoint) => ({
        ...endpoint,
        send: (to, message) => (counts.calls++, endpoint.send(to, message)),
        reachable: (to) => (counts.calls++, endpoint.reachable(to))
      }))
  }
  return { counts, decorated }
}

const threads = Effect.suspend(() => {
  const mesh = Network.mesh([a, b])
  return Effect.forEach([a, b], (node) => serviceOf(Network.layerWorkers({ node, peers: mesh.get(node)! })))
})

describe("a session opens", () => {
  it.effect("with a node that starts long after it was given up", () =>
    Effect.gen(function*() {
      const network = yield* memory()
      let held: Array<() => void> | undefined = []
      /** Like the port of a thread, it keeps the messages of a until b starts. */
      const port: Network.NetworkService = {
        ...network,
        join: (options) =>
          Effect.map(network.join(options), (endpoint) => ({
            ...endpoint,
            reachable: () => true,
            peer: () => endpoint.peer!(a),
            send: (to, message) => held ? void held.push(() => endpoint.send(to, message)) : endpoint.send(to, message)
          }))
      }
      const here = yield* system(port, a, [b])
      const early = yield* Effect.forkChild(here.await(here.refAt({ node: b, path: "/x", incarnation: 1 })))
      yield* pass("14 seconds")
      expect((yield* Fiber.join(early)).reason._tag).toBe("NodeLost")
      const there = yield* system(network, b, [a])
      yield* there.receptionist.register(counters, yield* there.spawn(counter()))
      for (const send of held) send()
      held = undefined
      yield* settle
      const [far] = yield* here.receptionist.find(counters)
      expect(yield* ask(far!, new Total())).toBe(0)
    }))

  property.effect(
    "after a partition heals over slow links, and stays open",
    [FastCheck.integer({ min: 0, max: 900 }), FastCheck.integer({ min: 0, max: 900 }), FastCheck.nat(4_000)],
    ([there, back, extra]) =>
      Effect.gen(function*() {
        const { control, decorated } = yield* FaultInjection.make(yield* memory())
        yield* control.setLink(a, b, { delay: { _tag: "Constant", millis: there } })
        yield* control.setLink(b, a, { delay: { _tag: "Constant", millis: back } })
        const [one, two] = [yield* system(decorated, a, [b]), yield* system(decorated, b, [a])]
        const ref = yield* two.spawn(counter())
        yield* pass("3 seconds")
        yield* control.isolate(a)
        yield* pass(4_000 + extra)
        yield* control.heal
        yield* pass("9 seconds")
        const end = yield* Effect.forkChild(one.await(sent(ref, one)))
        const answer = yield* Effect.forkChild(Effect.exit(ask(sent(ref, one), new Total())))
        yield* pass("3 seconds")
        expect(told(yield* Fiber.join(answer))).toBe("= 0")
        expect(yield* isDone(end)).toBe(false)
      }).pipe(Effect.scoped),
    { fastCheck: { numRuns: scaled(3) } }
  )

  it.effect("between nodes that met by a message, after they have lost each other", () =>
    Effect.gen(function*() {
      const { control, decorated } = yield* FaultInjection.make(yield* memory())
      const [here, there] = [yield* system(decorated, a), yield* system(decorated, b)]
      const ref = yield* there.spawn(counter())
      yield* there.receptionist.register(counters, ref)
      yield* ask(sent(ref, here), new Total())
      yield* control.isolate(a)
      yield* pass("12 seconds")
      expect(yield* here.receptionist.find(counters)).toEqual([])
      yield* control.heal
      yield* pass("3 seconds")
      expect(yield* here.receptionist.find(counters)).toEqual([sent(ref, here)])
    }))
})

describe("a system that closes", () => {
  it.effect("sends its last messages, also before the handshake, and is missed at once", () =>
    Effect.gen(function*() {
      const network = yield* memory()
      const here = yield* system(network, a)
      const ref = yield* here.spawn(counter())
      for (const messages of [1, 3_000]) {
        yield* Effect.scoped(Effect.gen(function*() {
          const job = yield* system(network, b)
          yield* job.receptionist.register(counters, yield* job.spawn(counter()))
          const far = sent(ref, job)
          for (let i = 0; i < messages; i++) yield* tell(far, new Add({ n: 1 }))
        }))
      }
      yield* settle
      expect(yield* ask(ref, new Total())).toBe(3_001)
      expect(yield* here.receptionist.find(counters)).toEqual([])
    }))

  it.effect("reports messages as dead letters if no session opens before the deadline", () =>
    Effect.gen(function*() {
      const { decorated } = yield* FaultInjection.make(yield* memory(), { faults: { loss: 1 } })
      const ref = yield* Effect.flatMap(system(decorated, a), (here) => here.spawn(counter()))
      const scope = yield* Scope.make()
      const job = yield* Scope.provide(system(decorated, b), scope)
      const dead = yield* letters(job)
      yield* tell(sent(ref, job), new Add({ n: 1 }))
      const closing = yield* Effect.forkChild(Scope.close(scope, Exit.void))
      yield* pass("5 seconds")
      yield* Fiber.join(closing)
      expect(dead.map(({ message, reason }) => [message, reason])).toEqual([[new Add({ n: 1 }), "unreachable"]])
    }))

  property.effect(
    "leaves no message of a sender unaccounted for, whenever it closes",
    [FastCheck.nat(40), FastCheck.boolean()],
    ([millis, waits]) =>
      Effect.gen(function*() {
        const { control, decorated } = yield* FaultInjection.make(yield* memory())
        const scope = yield* Scope.make()
        const [here, there] = [yield* system(decorated, a), yield* Scope.provide(system(decorated, b), scope)]
        const notes: Array<string> = []
        const far = sent(yield* there.spawn(diary(notes)), here)
        const note = new Note({ text: "" })
        yield* Effect.andThen(tell(far, note), settle)
        yield* control.setLink(a, b, { delay: { _tag: "Constant", millis: 20 } })
        const one = waits ? tell(far, note) : Effect.sync(() => ActorRef.unsafeTell(far, note))
        const sender = yield* Effect.forkChild(Effect.repeat(one, { times: 1_498 }))
        yield* pass(millis)
        yield* Scope.close(scope, Exit.void)
        yield* Effect.andThen(Fiber.join(sender), settle)
        expect(notes.length + (yield* here.stats).deadLetters + (yield* there.stats).deadLetters).toBe(1_500)
      }).pipe(Effect.scoped),
    { fastCheck: { numRuns: scaled(4), examples: [[0, true], [0, false]] } }
  )

  it.effect("costs the other nodes nothing afterwards, and little if it could not say goodbye", () =>
    Effect.gen(function*() {
      const { control, decorated: network } = yield* FaultInjection.make(yield* memory())
      const { counts, decorated } = counted(network)
      const ref = yield* Effect.flatMap(system(decorated, a), (hub) => hub.spawn(counter()))
      const jobs = (name: string, last: (node: NodeId.NodeId) => Effect.Effect<void>) =>
        Effect.forEach(
          Array.from({ length: 10 }, (_, i) => NodeId.make(`${name}-${i}`)),
          (node) =>
            Effect.scoped(Effect.gen(function*() {
              yield* ask(sent(ref, yield* system(network, node, [a])), new Total())
              yield* last(node)
            }))
        )
      const idle = Effect.gen(function*() {
        counts.calls = 0
        yield* pass("10 seconds")
        return counts.calls
      })
      yield* jobs("orderly", () => Effect.void)
      yield* settle
      expect(yield* idle).toBe(0)
      yield* jobs("killed", control.isolate)
      yield* pass("50 seconds")
      expect(yield* idle).toBeLessThanOrEqual(20)
    }))
})

it.effect("a thread is not lost while it is silent, but soon after its port has closed", () =>
  Effect.gen(function*() {
    const ports = yield* Scope.make()
    const [one, two] = yield* Scope.provide(threads, ports)
    let isComputing = false
    const computing: Network.NetworkService = {
      ...two!,
      join: (options) =>
        Effect.map(two!.join(options), (endpoint) => ({
          ...endpoint,
          send: (to, message) => isComputing ? undefined : endpoint.send(to, message)
        }))
    }
    const [here, there] = [yield* system(one!, a), yield* system(computing, b)]
    const far = sent(yield* there.spawn(counter()), here)
    const end = yield* Effect.forkChild(here.await(far))
    yield* ask(far, new Total())
    isComputing = true
    yield* pass("12 seconds")
    expect(yield* isDone(end)).toBe(false)
    yield* Scope.close(ports, Exit.void)
    yield* pass("3 seconds")
    expect(yield* isDone(end)).toBe(true)
  }))
