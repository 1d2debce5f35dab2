import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as Receptionist from "synod/actor/Receptionist"
import * as Router from "synod/actor/Router"
import type { Self } from "synod/actor/Self"
import { logged } from "../network/logged.js"
import { failureOf, isDone, listen, local, pass, settle } from "./instances.js"

const { ask, tell, unsafeTell } = ActorRef

class Job extends Actor.Message("Job", { id: Schema.String }) {}
class Fall extends Actor.Message("Fall") {}
class Nap extends Actor.Message("Nap") {}
class Who extends Actor.Request("Who", { payload: { id: Schema.String }, success: Schema.String }) {}
type Work = Job | Fall | Nap | Who

/** An actor that records which routee did which job. It can also sleep for a second. */
const worker = (journal: Array<string>) =>
  Actor.make("worker", { messages: [Job, Fall, Nap, Who], initial: () => 0 }).on((self: Self<Work>) => {
    const name = self.ref.address.path.split("/").at(-1)!
    return {
      Job: (n, { id }) => (journal.push(`${name} ${id}`), n + 1),
      Fall: () => {
        throw new Error("boom")
      },
      Nap: (n) => Effect.as(Effect.sleep("1 second"), n),
      Who: (n) => Actor.reply(name, n)
    }
  })

const keys = Array.from({ length: 300 }, (_, n) => `key ${n}`)
const job = (id: string) => new Job({ id })
const byId = { hash: (message: Work) => "id" in message ? message.id : "" }
const jobsOf = (journal: ReadonlyArray<string>) => {
  const counts = new Map<string, number>()
  for (const entry of journal) counts.set(entry.split(" ")[0]!, (counts.get(entry.split(" ")[0]!) ?? 0) + 1)
  return counts
}

describe("routers", () => {
  it.effect("law 50: with round robin, the message counts of n routees differ by at most 1", () =>
    Effect.gen(function*() {
      for (const size of [1, 2, 3, 7]) {
        const journal: Array<string> = []
        const pool = yield* Router.pool(worker(journal), { size, strategy: "round-robin" })
        for (let n = 0; n < 40; n++) yield* tell(pool, job(`${n}`))
        yield* settle
        const counts = [...jobsOf(journal).values()]
        expect(counts.length).toBe(size)
        expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1)
        expect(journal.length).toBe(40)
      }
    }).pipe(local))

  it.effect("law 50: a key keeps its routee; when a routee leaves or returns, only its keys move", () =>
    Effect.gen(function*() {
      const workers = Receptionist.key("workers", worker([]))
      const join = (name: string) =>
        Effect.tap(ActorSystem.spawn(worker([]), { name }), (ref) => Receptionist.register(workers, ref))
      const router = yield* Router.group(workers, { strategy: byId })
      const places = Effect.map(
        Effect.forEach(keys, (id) => ask(router, new Who({ id }))),
        (names) => new Map(names.map((name, index) => [keys[index]!, name]))
      )
      const refs = yield* Effect.forEach(["a", "b", "c"], join)
      const before = yield* places
      expect(yield* places).toEqual(before)
      // 300 jobs for 3 routees
      for (const count of jobsOf([...before.values()]).values()) expect(count).toBeGreaterThan(60)
      yield* ActorSystem.stop(refs[1]!)
      const without = yield* places
      for (const key of keys) {
        if (before.get(key) === "b") expect(without.get(key)).not.toBe("b")
        else expect(without.get(key)).toBe(before.get(key))
      }
      yield* join("b")
      expect(yield* places).toEqual(before)
    }).pipe(local))

  it.effect("law 50: every strategy skips a terminated routee, from the moment when it is stopped", () =>
    Effect.gen(function*() {
      for (const strategy of ["round-robin", "random", byId] as const) {
        const workers = Receptionist.key(`workers ${JSON.stringify(strategy)}`, worker([]))
        const refs = yield* Effect.replicateEffect(ActorSystem.spawn(worker([])), 3)
        for (const ref of refs) yield* Receptionist.register(workers, ref)
        const router = yield* Router.group(workers, { strategy })
        yield* tell(refs[0]!, new Nap())
        yield* settle
        const stop = yield* Effect.forkChild(ActorSystem.stop(refs[0]!)) // it is still registered while it stops
        yield* settle
        const names = yield* Effect.forEach(keys.slice(0, 30), (id) => ask(router, new Who({ id })))
        expect(new Set(names).size).toBe(2)
        yield* pass("1 second")
        yield* Fiber.join(stop)
      }
    }).pipe(local))

  it.effect("random: Effect's Random decides, and every routee gets messages", () =>
    Effect.gen(function*() {
      const run = (seed: string) =>
        Effect.gen(function*() {
          const pool = yield* Router.pool(worker([]), { size: 3, strategy: "random" })
          return yield* Effect.forEach(keys, (id) => ask(pool, new Who({ id })))
        }).pipe(Random.withSeed(seed))
      const names = yield* run("one")
      for (const count of jobsOf(names).values()) expect(count).toBeGreaterThan(60)
      expect(yield* run("one")).toEqual(names)
      expect(yield* run("two")).not.toEqual(names)
    }).pipe(local))

  it.effect("broadcast: each routee gets the message, and a full one does not delay the others", () =>
    Effect.gen(function*() {
      const journal: Array<string> = []
      const options = { size: 3, strategy: "broadcast", mailbox: Mailbox.bounded(1) } as const
      const pool = yield* Router.pool(worker(journal), options)
      expect(unsafeTell(pool, job("1"))).toBe("enqueued")
      yield* settle
      expect(journal.splice(0).toSorted()).toEqual(["1 1", "2 1", "3 1"])
      yield* tell(pool, new Nap())
      yield* settle
      yield* tell(pool, job("2"))
      const third = yield* Effect.forkChild(tell(pool, job("3")))
      yield* settle
      expect(yield* isDone(third)).toBe(false)
      yield* pass("1 second")
      yield* Fiber.join(third)
      yield* settle
      expect(journal.toSorted()).toEqual(["1 2", "1 3", "2 2", "2 3", "3 2", "3 3"])
    }).pipe(local))

  it.effect("the routees of a pool are restarted, the router's ref remains valid, and stopping the router stops them", () =>
    Effect.gen(function*() {
      const pool = yield* Router.pool(worker([]), { size: 2, strategy: "round-robin", name: "pool" })
      yield* tell(pool, new Fall())
      yield* tell(pool, new Fall())
      expect(yield* ask(pool, new Who({ id: "" }))).toBe("1")
      yield* settle
      const { stats, tree } = yield* ActorSystem.ActorSystem
      expect(
        (yield* tree).map(({ children }) => children.map(({ address, life: instance }) => [address.path, instance]))
      ).toEqual([
        [["/pool/1", 2], ["/pool/2", 2]]
      ])
      yield* ActorSystem.stop(pool)
      expect(yield* stats).toMatchObject({ spawned: 3, ended: 3, crashes: 2 })
      expect(yield* ActorSystem.await(pool)).toMatchObject({ address: { path: "/pool" }, reason: { _tag: "Stopped" } })
    }).pipe(local))

  it.effect("without a routee, or if `hash` throws, a told message becomes a dead letter and an ask fails", () =>
    Effect.gen(function*() {
      const letters = yield* listen((system) => system.deadLetters)
      const empty = yield* Router.group(Receptionist.key("nobody", worker([])), { strategy: "round-robin" })
      expect(unsafeTell(empty, job("1"))).toBe("terminated")
      yield* tell(empty, job("2"))
      const answer = yield* Effect.exit(ask(empty, new Who({ id: "3" })))
      expect(failureOf(answer)).toMatchObject({ _tag: "ActorTerminated", reason: { _tag: "NotFound" } })
      const hash = () => {
        throw new Error("no key")
      }
      const broken = yield* Router.pool(worker([]), { size: 2, strategy: { hash } })
      yield* tell(broken, job("4"))
      yield* ActorSystem.stop(broken)
      yield* tell(broken, job("5"))
      yield* settle
      expect(letters.map(({ message, reason }) => `${(message as Job).id} ${reason}`)).toEqual(
        ["1", "2", "3", "4", "5"].map((id) => `${id} terminated`)
      )
    }).pipe(local))

  it.effect("a router logs the first error of its `hash`", () => {
    const lines: Array<string> = []
    return Effect.gen(function*() {
      const broken = yield* Router.pool(worker([]), { size: 2, strategy: { hash: () => JSON.parse("") } })
      yield* Effect.all([tell(broken, job("1")), tell(broken, job("2")), settle])
      expect(lines).toEqual([expect.stringMatching(/throws for Job.*SyntaxError/s)])
    }).pipe(local, Effect.provide(logged(lines)))
  })

  it("a pool without routees is rejected", () => {
    expect(() => Router.pool(worker([]), { size: 0, strategy: "random" })).toThrow(RangeError)
  })
})
