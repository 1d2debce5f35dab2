import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as FastCheck from "fast-check"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import type { Terminated } from "synod/actor/DeathWatch"
import * as Places from "synod/actor/internal/remote/addressCodec"
import * as Mailbox from "synod/actor/Mailbox"
import * as Choice from "synod/core/Choice"
import * as NodeId from "synod/core/NodeId"
import * as FaultInjection from "synod/network/FaultInjection"
import { property } from "../properties.js"
import { scaled } from "../scale.js"
import { Do, listen, local, pass, scribe, settle } from "./instances.js"
import * as Support from "./remoteSupport.js"

const {
  a,
  Add,
  b,
  Boom,
  Break,
  counter,
  diary,
  letters,
  memory,
  Note,
  pair,
  Refuse,
  Scale,
  sent,
  system,
  told,
  Total,
  Wait,
  Whisper,
  Who
} = Support
const { ask, tell, unsafeTell } = ActorRef

/** Two nodes with links that the test can disturb. */
const faulty = (plan: FaultInjection.Plan = {}) =>
  Effect.gen(function*() {
    const { control, decorated } = yield* FaultInjection.make(yield* memory(), plan)
    return { control, here: yield* system(decorated, a), there: yield* system(decorated, b) }
  })

/** The state that this node still stores about other nodes. */
const retained = (of: Support.System): ReadonlyArray<number> => {
  const remote: object =
    Reflect.get(sent({ address: { node: a, path: "/x", incarnation: 0 } } as Support.Counter, of), "system").remote
  const peers = [...(Reflect.get(remote, "peers") as Map<string, object>).values()]
  const sizeOf = (part: object): number => Object.values(part).reduce((sum, field) => sum + (field?.size ?? 0), 0)
  return peers.flatMap((peer) =>
    ["asks", "watchers", "tells", "arrivals", "state"].map((name) => sizeOf(Reflect.get(peer, name)))
  )
}

describe("refs that cross the network", () => {
  it.effect("law 51: a ref that was encoded and decoded reaches the same actor; on its own node it is the original", () =>
    Effect.gen(function*() {
      const [here, there] = yield* pair()
      const ref = yield* here.spawn(counter(), { name: "c" })
      const schema = ActorRef.schema(counter())
      const on = (node: Support.System) => Effect.provideService(ActorSystem.ActorSystem, node)
      const text = yield* Schema.encodeEffect(schema)(ref).pipe(on(here))
      expect(text).toBe(`a/c#${ref.address.incarnation}`)
      expect(yield* Schema.decodeEffect(schema)(text).pipe(on(here))).toBe(ref)
      const far = yield* Schema.decodeEffect(schema)(text).pipe(on(there))
      expect(far.address).toEqual(ref.address)
      expect(Equal.equals(far, yield* Schema.decodeEffect(schema)(text).pipe(on(there)))).toBe(true)
      yield* tell(far, new Add({ n: 2 }))
      yield* tell(ref, new Add({ n: 1 }))
      expect(yield* ask(far, new Total())).toBe(3)
    }))

  it("addresses keep their value as text, whatever their names; other text is rejected", async () => {
    const schema = Schema.toType(ActorRef.schema(counter()))
    expect(Schema.is(schema)({ address: {} })).toBe(false)
    const address = FastCheck.record({
      node: FastCheck.constantFrom("a", "a/b", "%2F", "a#1", " é"),
      path: FastCheck.array(FastCheck.string({ minLength: 1 }).filter((name) => !name.includes("/")), { minLength: 1 }),
      incarnation: FastCheck.maxSafeNat()
    })
    await FastCheck.assert(FastCheck.property(address, FastCheck.string(), ({ incarnation, node, path }, junk) => {
      const text = Places.textOf({ node: NodeId.make(node), path: `/${path.join("/")}`, incarnation })
      expect(Places.parse(text)).toEqual({ node, path: `/${path.join("/")}`, incarnation })
      const other = Places.parse(junk)
      if (other !== undefined) expect(Places.textOf(other)).toBe(junk)
    }))
  })

  it.effect.each([false, true])(
    "refs in messages and answers are bound to the receiving system (serialise: %s)",
    (serialise) =>
      Effect.gen(function*() {
        const [here, there] = yield* pair({ serialise })
        const notes: Array<string> = []
        const mine = yield* there.spawn(diary(notes), { name: "mine" })
        const far = sent(yield* here.spawn(counter({ diary: sent(mine, here) }), { name: "c" }), there)
        yield* tell(far, new Whisper({ to: mine, text: "hello" }))
        expect(yield* ask(far, new Who())).toBe(mine)
        yield* settle
        expect(notes).toEqual(["hello from /c"])
      })
  )

  it.effect("law 6, law 34: without a network, messages and asks to a ref of another node fail immediately", () =>
    Effect.gen(function*() {
      const here = yield* ActorSystem.ActorSystem
      const dead = yield* listen((all) => all.deadLetters)
      const far = here.refAt({ node: b, path: "/c", incarnation: 1 }) as Support.Counter
      expect(unsafeTell(far, new Boom())).toBe("dropped")
      expect(told(yield* Effect.exit(ask(far, new Total())))).toBe("! ActorTerminated NodeLost")
      expect((yield* here.await(far)).reason._tag).toBe("NodeLost")
      yield* here.stop(far)
      yield* settle
      expect(dead.map(({ message, reason }) => [message, reason])).toEqual([
        [new Boom(), "unreachable"],
        [new Total(), "unreachable"]
      ])
    }).pipe(Effect.scoped, local))
})

describe("asks between nodes", () => {
  it.effect("every outcome arrives as it does locally, also for a class made by Schema", () =>
    Effect.gen(function*() {
      const [here, there] = yield* pair({ serialise: true })
      const far = sent(yield* here.spawn(counter(), { name: "c" }), there)
      yield* tell(far, new Add({ n: 4 }))
      expect(yield* ask(far, new Scale({ by: 2 }))).toEqual(new Date(8))
      expect(told(yield* Effect.exit(ask(far, new Refuse({ why: "no" }))))).toBe("! no")
      expect(told(yield* Effect.exit(ask(far, new Break())))).toBe("! ActorTerminated Failed TypeError: broken")
      expect(told(yield* Effect.exit(ask(far, new Total())))).toBe("! ActorTerminated NotFound")
      const small = yield* here.spawn(counter(), { mailbox: Mailbox.bounded(1, "fail"), shutdown: 0 })
      const waits = yield* Effect.forkChild(
        Effect.exit(ask(sent(small, there), new Wait({ kind: "never" }), { timeout: "9 seconds" }))
      )
      yield* settle
      const queued = yield* Effect.forkChild(
        Effect.exit(ask(sent(small, there), new Total(), { timeout: "9 seconds" }))
      )
      yield* settle
      expect(told(yield* Effect.exit(ask(sent(small, there), new Total())))).toBe("! MailboxFull")
      yield* pass("9 seconds")
      expect(told(yield* Fiber.join(waits))).toBe("! AskTimeout")
      expect(told(yield* Fiber.join(queued))).toBe("! AskTimeout")
      yield* pass("1 second")
      expect([...retained(here), ...retained(there)].every((size) => size === 0)).toBe(true)
    }))

  it.effect("law 36: interrupting the asker withdraws a waiting request, and interrupts an interruptible handler", () =>
    Effect.gen(function*() {
      const [here, there] = yield* pair()
      let interrupted = 0
      const far = sent(yield* here.spawn(counter({ interrupted: () => interrupted++ }), { name: "c" }), there)
      const runs = yield* Effect.forkChild(ask(far, new Wait({ kind: "yields" })))
      yield* settle
      const waits = yield* Effect.forkChild(ask(far, new Break()))
      yield* settle
      yield* Fiber.interrupt(waits)
      yield* settle
      expect(interrupted).toBe(0)
      yield* Fiber.interrupt(runs)
      yield* settle
      expect(interrupted).toBe(1)
      expect(yield* ask(far, new Total())).toBe(0) // `Break` was never handled
      yield* pass("2 seconds")
      expect(retained(here)).toEqual(retained(there))
      expect(retained(there)).toEqual([0, 0, 0, 0, 0])
    }))

  it.effect("law 34: an ask ends when the node of its target is lost, and immediately if the node is unreachable", () =>
    Effect.gen(function*() {
      const { control, here, there } = yield* faulty()
      const far = sent(yield* here.spawn(counter(), { shutdown: 0 }), there)
      const waits = yield* Effect.forkChild(Effect.exit(ask(far, new Wait({ kind: "never" }), { timeout: "1 minute" })))
      yield* settle
      yield* control.isolate(a)
      expect(told(yield* Effect.exit(ask(far, new Total())))).toBe("! ActorTerminated NodeLost")
      yield* pass("10 seconds")
      expect(told(yield* Fiber.join(waits))).toBe("! ActorTerminated NodeLost")
    }))
})

describe("lost nodes", () => {
  const watching = (plan: FaultInjection.Plan = {}) =>
    Effect.gen(function*() {
      const { control, here, there } = yield* faulty(plan)
      const journal: Array<string> = []
      const target = yield* here.spawn(counter(), { name: "t" })
      const watcher = yield* there.spawn(scribe(journal, "w"), { name: "w" })
      const notifications = ({ address, reason }: Terminated) =>
        new Do({ step: (n) => (journal.push(`${address.path} ${reason._tag}`), n) })
      const watch = tell(watcher, new Do({ step: (n, self) => (self.watch(sent(target, there), notifications), n) }))
      // another object for the same actor
      const unwatch = tell(watcher, new Do({ step: (n, self) => (self.unwatch(sent(target, there)), n) }))
      yield* watch
      yield* settle
      return {
        control,
        here,
        there,
        target,
        watch,
        unwatch,
        heard: () => journal.filter((line) => line.startsWith("/t"))
      }
    })

  it.effect("each watch is notified once of a termination, and not after unwatch; a terminated actor is reported as not found", () =>
    Effect.gen(function*() {
      const { heard, here, target, watch } = yield* watching()
      yield* watch
      yield* settle
      yield* here.stop(target)
      yield* pass("3 seconds")
      expect(heard()).toEqual(["/t Stopped", "/t Stopped"])
      yield* watch
      yield* settle
      expect(heard()).toEqual(["/t Stopped", "/t Stopped", "/t NotFound"])
      const other = yield* watching()
      yield* other.unwatch
      yield* settle
      yield* other.here.stop(other.target)
      yield* pass("3 seconds")
      expect(other.heard()).toEqual([])
      expect([...retained(other.here), ...retained(other.there)].every((size) => size === 0)).toBe(true)
    }))

  it.effect("law 32: a partition causes one NodeLost within the time limit; a suspicion that ends in time causes none", () =>
    Effect.gen(function*() {
      const { control, heard, there } = yield* watching()
      yield* pass("5 seconds")
      yield* control.isolate(a)
      yield* pass("3500 millis") // suspected, and the next heartbeat arrives a second before the loss
      yield* control.heal
      yield* pass("20500 millis")
      expect(heard()).toEqual([])
      yield* control.isolate(a)
      yield* pass("10 seconds")
      expect(heard()).toEqual(["/t NodeLost"])
      yield* control.heal
      yield* pass("10 seconds")
      expect(heard()).toEqual(["/t NodeLost"])
      expect(retained(there)).toEqual([0, 0, 0, 0, 0])
    }))

  it.effect("law 32: after a partition, messages from before it are dropped and new ones arrive", () =>
    Effect.gen(function*() {
      const { control, here, target, there } = yield* watching()
      const far = sent(target, there)
      // held back until the node is lost; only one direction is cut, so that b does not notice it
      yield* control.setLink(b, a, { delay: { _tag: "Constant", millis: 30_000 } })
      yield* tell(far, new Add({ n: 100 }))
      const dead = yield* letters(here)
      yield* pass("10 seconds")
      yield* control.setLink(b, a, {})
      yield* pass("40 seconds") // the link keeps its order, so new messages arrive after the delayed ones
      yield* tell(far, new Add({ n: 1 }))
      yield* settle
      expect(yield* ask(target, new Total())).toBe(1)
      expect(dead.map(({ message, reason }) => [(message as Actor.Tagged)._tag, reason])).toEqual([[
        "Add",
        "unreachable"
      ]])
    }))

  it.effect("messages to the actors of a node before its restart become dead letters", () =>
    Effect.gen(function*() {
      const network = yield* memory()
      const there = yield* system(network, b)
      const instance = yield* Scope.make()
      const spawned = Effect.flatMap(system(network, a), (here) => here.spawn(counter(), { name: "c" }))
      const old = sent(yield* Scope.provide(spawned, instance), there)
      const end = yield* Effect.forkChild(there.await(old))
      yield* settle
      yield* Scope.close(instance, Exit.void)
      expect((yield* Fiber.join(end)).reason._tag).toBe("Stopped")
      const here = yield* system(network, a)
      const ref = yield* here.spawn(counter(), { name: "c" })
      const dead = yield* letters(here)
      for (let i = 0; i < 2; i++) { // in the session that has ended, and in the next one
        yield* tell(old, new Add({ n: 10 }))
        yield* settle
      }
      yield* tell(sent(ref, there), new Add({ n: 1 }))
      expect(yield* ask(sent(ref, there), new Total())).toBe(1)
      const late = ["/c", old.address.incarnation, "Add", "terminated"]
      expect(dead.map(({ message, reason, to }) => [to.path, to.incarnation, (message as Actor.Tagged)._tag, reason]))
        .toEqual([late, late])
    }))

  property.effect(
    "law 1, law 4, law 27: on a network that loses, repeats and reorders frames, messages are handled in order and once, and each watch is notified once",
    [FastCheck.integer()],
    ([seed]) =>
      Effect.gen(function*() {
        const faults = { loss: 0.3, duplication: 0.3, reordering: { probability: 0.3, within: 100 } }
        const { heard, here, target, there, watch } = yield* watching({ choice: Choice.random(seed), faults })
        yield* watch
        const notes: Array<string> = []
        const far = sent(yield* here.spawn(diary(notes)), there)
        for (let n = 0; n < 30; n++) yield* tell(far, new Note({ text: String(n) }))
        yield* pass("1 second")
        yield* here.stop(target)
        yield* pass("15 seconds")
        expect(heard().length).toBe(2)
        const order = notes.map(Number)
        expect(order).toEqual([...new Set(order)].toSorted((x, y) => x - y))
        expect(order.length).toBeGreaterThan(0)
      }).pipe(Effect.scoped),
    { fastCheck: { numRuns: scaled(8) } }
  )
})

describe("undecodable messages", () => {
  it.effect("law 53: become dead letters and are counted, the asker is informed, and other messages continue", () =>
    Effect.gen(function*() {
      class Other extends Actor.Request("Refuse", { payload: { why: Schema.Int }, success: Schema.Int }) {}
      class Foreign extends Actor.Message("Foreign") {}
      const [here, there] = yield* pair({ serialise: true })
      const dead = yield* letters(here)
      const unsent = yield* letters(there)
      const ref = yield* here.spawn(counter(), { name: "c" })
      const far = there.refAt(ref.address) as ActorRef.ActorRef<Other | Foreign | Do>
      expect(told(yield* Effect.exit(ask(far, new Other({ why: 1 }))))).toMatch(
        /^! ActorTerminated Failed CodecError/
      )
      yield* tell(far, new Foreign())
      expect(unsafeTell(far, new Do({ step: (n) => n }))).toBe("dropped")
      yield* settle
      expect(dead.map(({ message, reason }) => [(message as Actor.Tagged)._tag, reason])).toEqual([
        ["Refuse", "undecodable"],
        ["Foreign", "undecodable"]
      ])
      expect(unsent.map(({ reason }) => reason)).toEqual(["undecodable"])
      expect([(yield* here.stats).undecodable, (yield* there.stats).undecodable]).toEqual([2, 1])
      expect(yield* ask(sent(ref, there), new Total())).toBe(0)
    }))
})
