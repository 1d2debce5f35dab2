import { Effect } from "effect"
import { describe } from "vitest"
import * as ActorStore from "../../src/services/ActorStore.js"
import { conformance } from "./conformance.js"

describe("the store in memory", () => {
  conformance({
    open: (partitions) =>
      Effect.all([Effect.provide(ActorStore.ActorStore, ActorStore.layerMemoryWith({ partitions }))]),
    calls: 400
  })
})
