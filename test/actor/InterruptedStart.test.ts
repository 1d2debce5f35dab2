import { Effect, Fiber } from "effect"
import { Actor, ActorSystem, Router, Supervision } from "synod"
import { benign } from "synod/core/Choice"
import { random } from "synod/lab/testing/internal/Order"
import { perform } from "synod/lab/testing/internal/perform"
import { describe, expect, it } from "vitest"

class Ping extends Actor.Message("Ping") {}
type Session = Actor.Behavior<Ping, never, never>
type Start = (session: Session) => Effect.Effect<unknown, unknown, ActorSystem.ActorSystem>

const sessionOf = (initial: (self: Actor.Self<Ping>) => Effect.Effect<unknown, unknown>) =>
  Actor.make("Session", { messages: [Ping], initial }).on({ Ping: (state) => state }) as Session

const name = "session"
const starts: Record<string, Start> = {
  "an actor": (session) => ActorSystem.spawn(session, { name }),
  "a child": (session) => ActorSystem.spawn(sessionOf((self) => self.spawn(session)), { name }),
  "a pool": (session) => Router.pool(session, { name, size: 2, strategy: "random" }),
  "a group": (behavior) =>
    ActorSystem.spawnGroup(Supervision.group({ strategy: "one-for-all", children: [{ id: "a", behavior }] }), { name })
}

/** Interrupts a start that would never end. Returns the paths of the actors that remain, after their system has closed. */
const remainsOf = (start: Start) =>
  Effect.gen(function*() {
    let hasBegun = false
    const fiber = yield* Effect.forkChild(Effect.suspend(() => {
      hasBegun = true
      return start(sessionOf(() => Effect.never))
    }))
    const isWaiting = () => !hasBegun
    while (isWaiting()) yield* Effect.yieldNow
    yield* Fiber.interrupt(fiber)
    const { tree } = yield* ActorSystem.ActorSystem
    return (yield* tree).map(({ address }) => address.path)
  }).pipe(Effect.provide(ActorSystem.layerLocal()))

/** The plain schedule, in which the first turn of the second fiber ends after some operations. */
const cutAfter = (operations: number) => {
  const plain = random(benign)
  const fibers = new Set<unknown>()
  let isCut = false
  const next: typeof plain.next = (ready) => {
    const task = plain.next(ready)
    isCut = task?.fiber !== undefined && !fibers.has(task.fiber) && fibers.add(task.fiber).size === 2
    return task
  }
  const order = { next, quota: () => isCut ? operations : plain.quota(), nestedQuota: plain.quota }
  return { seed: 1, choice: benign, order, stallMillis: 0, maxTurns: undefined, isTold: false }
}

describe("a start that is interrupted at any operation", () => {
  it.each(Object.entries(starts))("leaves nothing of %s, and the system closes", async (_, start) => {
    for (let operations = 1; operations <= 40; operations++) {
      const { exit } = await Effect.runPromise(perform(remainsOf(start), cutAfter(operations)))
      expect(exit._tag === "Success" ? exit.value : String(exit.cause), `after ${operations} operations`).toEqual([])
    }
  })
})
