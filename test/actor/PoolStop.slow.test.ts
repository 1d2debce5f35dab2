import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Router from "synod/actor/Router"
import { isDone, pass } from "./instances.js"
import { a, Add, b, memory, sent, system } from "./remoteSupport.js"

const limits = [{ within: 1_500, count: 1 }, { within: undefined, count: 3 }, { within: 60_000, count: 6 }]

it.effect.each(limits.flatMap((limit) => [{ ...limit, isRemote: false }, { ...limit, isRemote: true }]))(
  "law 45: the deadline of a stop applies to the routees of a pool: %j",
  ({ count, isRemote, within }) =>
    Effect.gen(function*() {
      const network = yield* memory()
      const [home, other] = [yield* system(network, a, [b]), yield* system(network, b, [a])]
      let handled = 0
      const Slow = Actor.make("slow", { messages: [Add], initial: () => 0 }).on({
        Add: () => Effect.delay(Effect.sync(() => ++handled), "1 second")
      })
      const pool = yield* Router.pool(Slow, { size: 2, strategy: "broadcast", drain: "process", shutdown: 3_500 }).pipe(
        Effect.provideService(ActorSystem.ActorSystem, home)
      )
      yield* pass(250)
      yield* Effect.replicateEffect(ActorRef.tell(pool, new Add({ n: 1 })), 6)
      const caller = isRemote ? other : home
      const stop = yield* Effect.forkChild(caller.stop(sent(pool, caller), { within }))
      yield* Effect.replicateEffect(pass(250), 30)
      expect([yield* isDone(stop), handled]).toEqual([true, 2 * count])
    })
)
