import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as FastCheck from "fast-check"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import { Dispatcher, eventLoop } from "synod/actor/Dispatcher"
import { Listings } from "synod/actor/internal/Listings"
import * as Receptionist from "synod/actor/Receptionist"
import * as Supervision from "synod/actor/Supervision"
import * as NodeId from "synod/core/NodeId"
import { crash, Do, local, pass, type Ref, scribe, settle, type Words } from "./instances.js"

const scribes = Receptionist.key("scribes", scribe([], "any"))
const pathsOf = (refs: ReadonlyArray<ActorRef.ActorRef<never>>) => refs.map(({ address }) => address.path)
const listed = Effect.map(Receptionist.find(scribes), pathsOf)

describe("receptionist", () => {
  const ends: Record<string, (ref: Ref) => Effect.Effect<void, never, ActorSystem.ActorSystem>> = {
    "a stop": (ref) => ActorSystem.stop(ref),
    "a crash": (ref) => ActorRef.tell(ref, crash())
  }
  it.effect.each(Object.entries(ends))(
    "law 31, law 48: a terminated actor is no longer listed when its watchers are notified, after %s",
    ([, end]) =>
      Effect.gen(function*() {
        const system = yield* ActorSystem.ActorSystem
        const ref = yield* ActorSystem.spawn(scribe([], "a"), { name: "a" })
        yield* Receptionist.register(scribes, ref)
        expect(yield* listed).toEqual(["/a"])
        const seen: Array<ReadonlyArray<string>> = []
        const look = new Do({ step: (n) => (seen.push(pathsOf(system.receptionist.unsafeFind(scribes))), n) })
        const watcher = yield* ActorSystem.spawn(scribe([], "w"))
        yield* ActorRef.tell(watcher, new Do({ step: (n, self) => (self.watch(ref, () => look), n) }))
        const waits = yield* Effect.forkChild(Effect.andThen(ActorSystem.await(ref), listed))
        yield* settle
        yield* end(ref)
        expect(yield* Fiber.join(waits)).toEqual([])
        yield* settle
        expect(seen).toEqual([[]])
      }).pipe(local)
  )

  it.effect("law 48: two registrations of one ref are independent, and it is listed once", () =>
    Effect.gen(function*() {
      const ref = yield* ActorSystem.spawn(scribe([], "a"), { name: "a" })
      const scopes = [yield* Scope.make(), yield* Scope.make()]
      for (const scope of scopes) yield* Scope.provide(Receptionist.register(scribes, ref), scope)
      expect(yield* listed).toEqual(["/a"])
      yield* Scope.close(scopes[0]!, Exit.void)
      expect(yield* listed).toEqual(["/a"])
      yield* Scope.close(scopes[1]!, Exit.void)
      expect(yield* listed).toEqual([])
    }).pipe(local))

  it.effect("an actor that registers itself in `initial` is not listed during a restart; a terminated actor cannot be registered again", () =>
    Effect.gen(function*() {
      const system = yield* ActorSystem.ActorSystem
      const behavior = scribe([], "a", {
        initial: (_, self) => Effect.as(system.receptionist.register(scribes, self.ref), 0)
      })
      const supervision = Supervision.restart({ backoff: Schedule.spaced("1 second") })
      const ref = yield* ActorSystem.spawn(behavior, { name: "a", supervision })
      expect(yield* listed).toEqual(["/a"])
      yield* ActorRef.tell(ref, crash())
      yield* settle
      expect(yield* listed).toEqual([])
      yield* pass("1 second")
      expect(yield* listed).toEqual(["/a"])
      yield* ActorSystem.stop(ref)
      yield* Receptionist.register(scribes, ref)
      expect(yield* listed).toEqual([])
    }).pipe(local))

  it.effect("changes: emits the current list and each change; a slow subscriber receives the last list", () =>
    Effect.gen(function*() {
      const heard: Array<ReadonlyArray<string>> = []
      yield* Effect.forkScoped(
        Stream.runForEach(
          Receptionist.changes(scribes),
          (refs) => Effect.andThen(Effect.sync(() => void heard.push(pathsOf(refs))), Effect.sleep("1 second"))
        )
      )
      yield* settle
      for (const name of ["a", "b", "c"]) {
        yield* Receptionist.register(scribes, yield* ActorSystem.spawn(scribe([], name), { name }))
      }
      yield* pass("1 second")
      yield* pass("1 second")
      expect(heard).toEqual([[], ["/a", "/b", "/c"]])
    }).pipe(local))
})

/**
 * A reference model of the listings: the registrations of this node as a plain list, and the last announcement of each
 * other node.
 */
type Command =
  | { readonly do: "register" | "leave" | "die"; readonly who: number; readonly key: string }
  | { readonly do: "hear"; readonly node: string; readonly key: string; readonly who: ReadonlyArray<number> }
  | { readonly do: "lose"; readonly node: string }

const byPath = (a: ActorRef.ActorRef<never>, b: ActorRef.ActorRef<never>) => a.address.path < b.address.path ? -1 : 1

describe("listings", () => {
  it("law 49 for one node: the last announcement counts, whatever came before, and no empty key remains", async () => {
    const key = FastCheck.constantFrom("k", "l")
    const node = FastCheck.constantFrom("m", "n")
    const who = FastCheck.nat(3)
    const command: FastCheck.Arbitrary<Command> = FastCheck.oneof(
      FastCheck.record({ do: FastCheck.constantFrom("register" as const, "leave" as const, "die" as const), who, key }),
      FastCheck.record({ do: FastCheck.constant("hear" as const), node, key, who: FastCheck.uniqueArray(who) }),
      FastCheck.record({ do: FastCheck.constant("lose" as const), node })
    )
    // a listing reads only the address of a running actor
    const ref = (path: string) => ({ address: { path } }) as Ref
    await FastCheck.assert(FastCheck.property(FastCheck.array(command, { maxLength: 40 }), (commands) => {
      const listings = new Listings({ inLoop: Effect.void })
      const mine = [0, 1, 2, 3].map((n) => ref(`here ${n}`))
      const theirs = { m: [0, 1, 2, 3].map((n) => ref(`m ${n}`)), n: [0, 1, 2, 3].map((n) => ref(`n ${n}`)) }
      const announced = new Map<string, number>()
      listings.observers.add((key, _, isListed, source) => {
        if (source !== undefined) return
        const count = (announced.get(key) ?? 0) + (isListed ? 1 : -1)
        if (count === 0) announced.delete(key)
        else announced.set(key, count)
      })
      let own: Array<{ readonly key: string; readonly ref: Ref; readonly scope: Scope.Closeable }> = []
      const words = new Map<string, ReadonlyArray<Ref>>()
      for (const one of commands) {
        switch (one.do) {
          case "register": {
            const scope = Effect.runSync(Scope.make())
            const registered = listings.register<Words>({ id: one.key, messages: [] }, mine[one.who]!)
            Effect.runSync(Scope.provide(registered, scope))
            own.push({ key: one.key, ref: mine[one.who]!, scope })
            break
          }
          case "leave": {
            const left = own.find(({ key, ref }) => key === one.key && ref === mine[one.who])
            if (left !== undefined) Effect.runSync(Scope.close(left.scope, Exit.void))
            own = own.filter((other) => other !== left)
            break
          }
          case "die":
            listings.forget(mine[one.who]!)
            own = own.filter(({ ref }) => ref !== mine[one.who])
            break
          case "hear": {
            const refs = one.who.map((n) => theirs[one.node as "m" | "n"][n]!)
            for (const ref of theirs[one.node as "m" | "n"]) {
              listings.set(NodeId.make(one.node), one.key, ref, refs.includes(ref))
            }
            words.set(`${one.node} ${one.key}`, refs)
            break
          }
          case "lose":
            listings.lose(NodeId.make(one.node))
            for (const key of ["k", "l"]) words.delete(`${one.node} ${key}`)
        }
        const owned = new Set(own.map(({ key }) => key))
        const kept = new Set(owned)
        for (const key of ["k", "l"]) {
          const here = own.filter((other) => other.key === key).map(({ ref }) => ref)
          const others = ["m", "n"].flatMap((node) => words.get(`${node} ${key}`) ?? [])
          if (others.length > 0) kept.add(key)
          const all = listings.unsafeFind({ id: key, messages: [] })
          expect(all.toSorted(byPath)).toEqual([...new Set(here), ...others].toSorted(byPath))
          expect(listings.members(key).toSorted(byPath)).toEqual(all.toSorted(byPath))
        }
        expect(new Set(announced.keys())).toEqual(owned)
        expect(new Set((Reflect.get(listings, "byKey") as Map<string, unknown>).keys())).toEqual(kept)
      }
    }))
  })
})

// under the TestClock each termination would have a turn of its own
it.live("a reader of a long listing does not get a copy of it for each termination", () =>
  Effect.gen(function*() {
    const spawn = Effect.tap(ActorSystem.spawn(scribe([], "a")), (ref) => Receptionist.register(scribes, ref))
    const refs = yield* Effect.replicateEffect(spawn, 1_500)
    const lengths = Stream.map(Receptionist.changes(scribes), ({ length }) => length)
    const reader = yield* Effect.forkChild(Stream.runCollect(Stream.takeUntil(lengths, (length) => length === 1_100)))
    yield* settle
    for (const ref of refs.slice(1_100)) yield* ActorSystem.stop(ref)
    expect((yield* Fiber.join(reader)).length).toBeLessThan(100)
  }).pipe(local, Effect.provideService(Dispatcher, { ...eventLoop, now: () => 0 })))
