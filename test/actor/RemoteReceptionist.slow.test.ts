/** Actors that are registered at one node are found at the others. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import * as FastCheck from "fast-check"
import * as ActorRef from "synod/actor/ActorRef"
import * as Receptionist from "synod/actor/Receptionist"
import * as Choice from "synod/core/Choice"
import * as NodeId from "synod/core/NodeId"
import * as FaultInjection from "synod/network/FaultInjection"
import type * as Network from "synod/network/Network"
import { property } from "../properties.js"
import { scaled } from "../scale.js"
import { pass, settle } from "./instances.js"
import { diary, memory, Note, sent, type System, system } from "./remoteSupport.js"

const diaries = Receptionist.key("diaries", diary([]))
const nodes = ["a", "b", "c"].map((id) => NodeId.make(id))

const cluster = (plan: FaultInjection.Plan = {}) =>
  Effect.gen(function*() {
    const { control, decorated } = yield* FaultInjection.make(yield* memory({ serialise: true }), plan)
    const systems = yield* Effect.forEach(nodes, (node) => system(decorated, node, nodes))
    yield* settle
    return { control, systems }
  })

const listed = (of: System, key = diaries) =>
  Effect.map(
    of.receptionist.find(key),
    (refs) => refs.map(({ address }) => `${address.node}${address.path}`).toSorted()
  )

/** Starts an actor and registers it until the scope closes. */
const enrol = (of: System, name: string, notes: Array<string> = []) =>
  Effect.tap(of.spawn(diary(notes), { name }), (ref) => of.receptionist.register(diaries, ref))

describe("the receptionist between nodes", () => {
  it.effect("a registered actor is found and reachable on all nodes; a terminated one is not listed there when its watchers are notified", () =>
    Effect.gen(function*() {
      const { systems: [a, b, c] } = yield* cluster()
      const notes: Array<string> = []
      const ref = yield* enrol(a!, "x", notes)
      yield* settle
      for (const node of [a!, b!, c!]) expect(yield* listed(node)).toEqual(["a/x"])
      for (const far of yield* b!.receptionist.find(diaries)) yield* ActorRef.tell(far, new Note({ text: "hello" }))
      const seen = yield* Effect.forkChild(Effect.andThen(b!.await(sent(ref, b!)), listed(b!)))
      yield* settle
      expect(notes).toEqual(["hello"])
      yield* a!.stop(ref)
      expect(yield* Fiber.join(seen)).toEqual([])
      expect(Exit.isFailure(yield* Effect.exit(b!.receptionist.register(diaries, sent(ref, b!))))).toBe(true)
    }))

  it.effect("an actor of another node is listed as soon as that node can be reached, and not before", () =>
    Effect.gen(function*() {
      const network = yield* memory({ serialise: true })
      let isOpen = false
      /** The link to b opens later than the link from b. */
      const half: Network.NetworkService = {
        ...network,
        join: (options) =>
          Effect.map(network.join(options), (endpoint) => ({
            ...endpoint,
            reachable: (to) => isOpen && endpoint.reachable(to),
            send: (to, message) => isOpen ? endpoint.send(to, message) : undefined
          }))
      }
      const b = yield* system(network, nodes[1]!, nodes.slice(0, 1))
      const a = yield* system(half, nodes[0]!, nodes.slice(1, 2))
      const notes: Array<string> = []
      yield* enrol(b, "x", notes)
      yield* pass("3 seconds")
      expect(yield* listed(a)).toEqual([])
      isOpen = true
      yield* pass("50 millis")
      expect(yield* listed(a)).toEqual(["b/x"])
      for (const ref of yield* a.receptionist.find(diaries)) yield* ActorRef.tell(ref, new Note({ text: "hello" }))
      yield* settle
      expect(notes).toEqual(["hello"])
    }))

  it.effect("law 49: the lists converge after a partition, and no empty key remains", () =>
    Effect.gen(function*() {
      const { control, systems: [a, b, c] } = yield* cluster()
      const leaves = yield* Scope.make()
      yield* Scope.provide(enrol(a!, "early"), leaves)
      yield* settle
      yield* control.isolate(nodes[0]!)
      yield* Scope.close(leaves, Exit.void)
      yield* enrol(b!, "later")
      yield* pass("2 seconds")
      expect(yield* listed(c!)).toEqual(["a/early", "b/later"])
      yield* pass("10 seconds")
      expect(yield* listed(c!)).toEqual(["b/later"]) // a is lost
      yield* control.heal
      yield* enrol(a!, "last")
      yield* pass("3 seconds")
      for (const node of [a!, b!, c!]) expect(yield* listed(node)).toEqual(["a/last", "b/later"])
      yield* Effect.forEach(
        [a!, b!],
        (node) =>
          Effect.flatMap(node.receptionist.find(diaries), (refs) => Effect.forEach(refs, (ref) => node.stop(ref)))
      )
      yield* pass("2 seconds")
      for (const node of [a!, b!, c!]) {
        expect((Reflect.get(node.receptionist, "byKey") as Map<string, unknown>).size).toBe(0)
      }
    }))

  property.effect(
    "law 49: listings converge whatever the network loses, repeats and delays",
    [FastCheck.integer()],
    ([seed]) =>
      Effect.gen(function*() {
        const faults = { loss: 0.4, duplication: 0.2, reordering: { probability: 0.3, within: 700 } }
        const { control, systems } = yield* cluster({ choice: Choice.random(seed), faults })
        const scopes = yield* Effect.forEach(systems, () => Scope.make())
        for (const name of ["x", "y", "z"]) {
          yield* Effect.forEach(systems, (node, i) => Scope.provide(enrol(node, name), scopes[i]!))
          yield* pass("300 millis")
        }
        yield* Scope.close(scopes[0]!, Exit.void)
        yield* control.setFaults({})
        yield* pass("20 seconds")
        const all = ["b", "c"].flatMap((node) => ["x", "y", "z"].map((name) => `${node}/${name}`))
        for (const node of systems) expect(yield* listed(node)).toEqual(all)
        for (const scope of scopes) yield* Scope.close(scope, Exit.void)
      }).pipe(Effect.scoped),
    { fastCheck: { numRuns: scaled(5) } }
  )
})
