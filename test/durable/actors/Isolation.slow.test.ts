import { it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { AsyncLocalStorage } from "node:async_hooks"
import { describe, expect } from "vitest"
import { alone } from "./bank.js"
import { call, outcomeOf, puppet, range, story, together, work } from "./stage.js"

// The simulator calls timers and promises in its own context, so these tests need the real event loop. They wait for no time.
describe("while a step waits, self refuses", () => {
  const late = {
    "a promise": (released, use) => Effect.sync(() => void released.then(use)),
    "a timer": (released, use) => Effect.sync(() => void setTimeout(() => released.then(use))),
    "a fiber": (released, use) => Effect.forkDetach(Effect.map(Effect.promise(() => released), use))
  }
  const deferred = () => {
    let resolve
    return { promise: new Promise((given) => resolve = given), resolve }
  }
  for (const [name, start] of Object.entries(late)) {
    for (const [end, exit] of Object.entries({ failed: Effect.fail("no"), finished: Effect.void })) {
      it.live(`${name} of a step that has ${end}`, () => {
        const [released, used] = [deferred(), deferred()]
        const Shop = puppet("Shop", {
          first: (self) => {
            const use = () => {
              try {
                used.resolve(`event ${self.publish("late")}`)
              } catch (error) {
                used.resolve(error.message)
              }
            }
            return Effect.andThen(start(released.promise, use), exit)
          },
          second: (self) =>
            Effect.promise(async () => {
              released.resolve()
              const result = await used.promise
              return `${result}; event ${self.publish("own")}`
            })
        })
        return Effect.gen(function*() {
          yield* outcomeOf(call(Shop, "x", "first"))
          expect(yield* call(Shop, "x", "second")).toMatch(/outside of a step.*; event 1$/)
        }).pipe(Effect.provide(alone([Shop])))
      })
    }
  }

  it.live("a promise that the very first handler has begun before it returned its Effect", () => {
    const [released, used] = [deferred(), deferred()]
    const Shop = puppet("Shop", {
      first: (self) => {
        released.promise.then(() => `event ${self.publish("late")}`).catch(({ message }) => message).then(used.resolve)
        return Effect.fail("no")
      },
      second: () => Effect.promise(() => (released.resolve(), used.promise))
    })
    return Effect.gen(function*() {
      yield* outcomeOf(call(Shop, "x", "first"))
      expect(yield* call(Shop, "x", "second")).toMatch(/outside of a step/)
    }).pipe(Effect.provide(alone([Shop])))
  })
})

it.live("no handler and no job sees the AsyncLocalStorage of a request", () =>
  Effect.gen(function*() {
    const storage = new AsyncLocalStorage()
    const [isWaiting, gate, hasEnded] = yield* Effect.replicateEffect(Latch.make(), 3)
    const seen = []
    const look = () => void seen.push(storage.getStore())
    const Shop = puppet("Shop", {
      look,
      wait: (self) => Effect.map(Effect.andThen(isWaiting.open, gate.await), () => (look(), self.run(work("job")))),
      job: () => (look(), Effect.andThen(Effect.promise(async () => look()), hasEnded.open))
    })
    yield* Effect.provide(
      Effect.gen(function*() {
        const context = yield* Effect.context()
        const as = (user, effect) =>
          Effect.promise(() => storage.run(user, () => Effect.runPromise(Effect.provide(effect, context))))
        yield* as("ann", call(Shop, "x", "look"))
        const waiting = yield* Effect.forkChild(as("bob", call(Shop, "x", "wait")))
        yield* Effect.all([isWaiting.await, as("eve", gate.open), Fiber.join(waiting), hasEnded.await])
      }),
      alone([Shop])
    )
    expect(seen).toEqual(Array(4).fill(undefined))
  }))

describe("the resources of an actor", () => {
  const begin = (events, closing = Effect.void) => {
    const note = (text) => Effect.sync(() => void events.push(text))
    const open = (_, name) =>
      Effect.asVoid(Effect.acquireRelease(note(`open ${name}`), () => Effect.andThen(closing, note(`close ${name}`))))
    return puppet(
      "Shop",
      {
        open,
        fail: (_, name) => Effect.andThen(open(_, name), Effect.fail("no")),
        die: (_, name) => Effect.andThen(open(_, name), Effect.die("boom")),
        stall: (_, name) => Effect.andThen(open(_, name), Effect.never)
      },
      { stepTimeout: 1_000 }
    )
  }

  story("close at once for an attempt that fails, and otherwise when it sleeps", function*({ host }) {
    const events = []
    const Shop = begin(events)
    const a = yield* host("a", [Shop], { sleepAfter: 5_000 })
    for (const script of ["open", "fail", "die", "stall"]) {
      yield* a.run(outcomeOf(call(Shop, "x", `${script} ${script}`)))
    }
    expect(events.splice(0).join()).toBe("open open,open fail,close fail,open die,close die,open stall,close stall")
    yield* Effect.sleep(6_000)
    expect(events).toEqual(["close open"])
  }, { crashes: true })

  story("are logged if a thousand steps keep some", function*({ host, logged }) {
    const Shop = puppet("Shop", { open: () => Effect.addFinalizer(() => Effect.void) })
    const a = yield* host("a", [Shop])
    yield* a.run(together(range(1_030), () => call(Shop, "x", "open")))
    expect(logged(/Shop "x" keeps the resources of \d+ steps.*Effect.scoped/)).toHaveLength(1)
  })

  story("are logged with its name if a finalizer crashes", function*({ host, logged }) {
    const Shop = begin([], Effect.die("boom"))
    const a = yield* host("a", [Shop], { sleepAfter: 100 })
    yield* Effect.andThen(a.run(call(Shop, "x", "open")), Effect.sleep(1_000))
    expect(logged(/a finalizer of Shop "x" has crashed/)).toHaveLength(1)
  }, { crashes: true })

  story("have closed before it wakes again", function*({ host }) {
    const events = []
    const Shop = begin(events, Effect.sleep(3_000))
    const a = yield* host("a", [Shop], { sleepAfter: 500 })
    yield* a.run(call(Shop, "x", "open 1"))
    yield* Effect.delay(a.run(call(Shop, "x", "open 2")), 1_500)
    expect(events).toEqual(["open 1", "close 1", "open 2"])
  })

  story("have closed before it wakes at the next owner", function*({ host }) {
    const events = []
    const Shop = begin(events, Effect.sleep(1_500))
    const a = yield* host("a", [Shop])
    const ids = [..."abcdefgh"]
    for (const id of ids) yield* a.run(call(Shop, id, `open ${id}`))
    const b = yield* host("b", [Shop])
    yield* Effect.forkChild(a.stop)
    yield* Effect.delay(b.run(Effect.forEach(ids, (id) => call(Shop, id, `open ${id} again`))), 10)
    for (const id of ids) {
      expect(events.filter((text) => text.split(" ")[1] === id)).toEqual([
        `open ${id}`,
        `close ${id}`,
        `open ${id} again`
      ])
    }
  })
})
