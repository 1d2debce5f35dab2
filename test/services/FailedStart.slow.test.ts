import { Context, Effect, Latch, Layer } from "effect"
import * as Network from "synod/network/Network"
import * as FailureDetector from "synod/services/FailureDetector"
import { expect } from "vitest"
import { scaled } from "../scale.js"
import { it } from "../simulated.js"

it.sim(
  "an adaptive detector leaves the network if a layer beside it fails",
  { seeds: scaled(1, 3), preemption: 0.5, reduceFor: 0, timeout: scaled(180_000) },
  Effect.gen(function*() {
    const network = Context.get(yield* Layer.build(Network.layerMemory()), Network.Network)
    const joined = Latch.makeUnsafe()
    let endpoints = 0
    const counted = Effect.acquireRelease(Effect.sync(() => endpoints++), () => Effect.sync(() => endpoints--))
    const detector = Layer.provide(
      FailureDetector.layerAdaptive({ node: "a", nodes: ["a", "b"] }),
      Layer.succeed(Network.Network, {
        ...network,
        join: (options) => Effect.ensuring(Effect.andThen(counted, network.join(options)), joined.open)
      })
    )
    for (let turns = 0; turns < 300; turns++) {
      yield* joined.close
      const failure = joined.whenOpen(
        Effect.andThen(Effect.repeat(Effect.yieldNow, { times: turns }), Effect.fail("no disk"))
      )
      const start = Effect.scoped(Layer.build(Layer.merge(detector, Layer.effectDiscard(failure))))
      expect(yield* Effect.flip(start)).toBe("no disk")
      expect(endpoints).toBe(0)
    }
  })
)
