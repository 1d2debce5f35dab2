import { Effect } from "effect"
import { Actor, ActorRef, ActorSystem, Mailbox } from "synod"
import { it } from "synod/testing"
import { expect } from "vitest"

class Add extends Actor.Message("Add") {}

it.sim(
  "a batch ends even if the actor's fiber yields just before it parks",
  { seeds: 40, preemption: 1 },
  Effect.gen(function*() {
    let reported = 0
    const counter = Actor.make("counter", {
      messages: [Add],
      initial: () => 0,
      afterBatch: (count) => reported = count
    })
      .on({ Add: (count) => Effect.map(Effect.sync(() => count), (before) => before + 1) })
    const ref = yield* ActorSystem.spawn(counter, { mailbox: Mailbox.bounded(1) })
    yield* Effect.all(Effect.replicate(ActorRef.tell(ref, new Add()), 20), { concurrency: "unbounded" })
    yield* Effect.sleep(1)
    expect(reported).toBe(20)
  }).pipe(Effect.provide(ActorSystem.layerLocal()))
)
