import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { expect, it } from "vitest"
import * as ActorRef from "../../src/actor/ActorRef.js"
import * as ActorSystem from "../../src/actor/ActorSystem.js"
import * as Supervision from "../../src/actor/Supervision.js"
import * as Deterministic from "../../src/lab/testing/Deterministic.js"
import { desk, Hire } from "./workloads/actors/cast.js"
import { Witness } from "./workloads/actors/Witness.js"

it("a desk that is stopped while it hires a worker does not crash", async () => {
  const witness = new Witness({ count: () => {}, violation: () => {} })
  const program = Effect.gen(function*() {
    const ref = yield* ActorSystem.spawn(desk(witness), { supervision: Supervision.stop })
    const end = yield* Effect.forkChild(ActorSystem.await(ref))
    yield* Effect.sleep(1)
    for (let i = 0; i < 5; i++) yield* Effect.forkChild(Effect.ignore(ActorRef.ask(ref, new Hire())))
    yield* Effect.repeat(Effect.yieldNow, { times: 3 })
    yield* ActorSystem.stop(ref)
    return (yield* Fiber.join(end)).reason._tag
  }).pipe(Effect.provide(ActorSystem.layerLocal()))
  for (let seed = 1; seed <= 40; seed++) {
    const { exit } = await Effect.runPromise(Deterministic.run(program, { seed }))
    expect(exit, `seed ${seed}`).toEqual(Exit.succeed("Stopped"))
  }
})
