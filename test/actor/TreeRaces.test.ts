/** Restarts in a tree of supervisors that overtake each other. */
import { Effect } from "effect"
import { Actor, ActorRef, ActorSystem, Supervision } from "synod"
import { expect } from "vitest"
import { it } from "../simulated.js"

class Crash extends Actor.Message("Crash") {}

it.sim(
  "a restart from above waits for the end of an instance whose `initial` is running",
  { seeds: 60, allowsDefect: () => true },
  Effect.gen(function*() {
    let open = 0
    const behaviorOf = (initial) =>
      Actor.make("Worker", { messages: [Crash], initial: () => initial }).on({ Crash: () => Effect.die("planted") })
    const slow = Effect.gen(function*() {
      yield* Effect.acquireRelease(Effect.sync(() => expect(++open).toBe(1)), () => Effect.sync(() => open--))
      yield* Effect.sleep(10)
    })
    const inner = Supervision.group({ strategy: "one-for-one", children: [{ id: "a", behavior: behaviorOf(slow) }] })
    const tree = Supervision.group({
      strategy: "one-for-all",
      intensity: 100,
      children: [{ id: "inner", behavior: inner }, { id: "b", behavior: behaviorOf(0) }]
    })
    const { children, ref } = yield* ActorSystem.spawnGroup(tree)
    for (let round = 0; round < 10; round++) {
      yield* ActorRef.tell(children.inner.children.a, new Crash())
      yield* Effect.delay(ActorRef.tell(children.b, new Crash()), 5)
      yield* Effect.sleep(100)
    }
    yield* ActorSystem.stop(ref)
    expect(open).toBe(0)
  }).pipe(Effect.provide(ActorSystem.layerLocal()))
)
