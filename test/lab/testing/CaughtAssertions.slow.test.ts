/** The runtime survives what the user's code throws. A failed assertion fails the simulation even so. */
import { Data, Effect, Layer, Schema, type Scope } from "effect"
import assert from "node:assert"
import { Actor, ActorStore, DurableActor, DurableActors, Raft, ReplicatedStateMachine } from "synod"
import * as Nodes from "synod/lab/testing/Nodes"
import type { Network } from "synod/network/Network"
import type { Storage } from "synod/storage/Storage"
import { describe, expect, it } from "vitest"
import { failureOf } from "./nodesSupport.js"

type Program = Effect.Effect<unknown, unknown, Scope.Scope>

class Start extends Actor.Message("Start") {}
class Work extends Actor.Message("Work") {}
class Wrapped extends Data.TaggedError("Wrapped")<{ readonly error: unknown }> {}

const inNode = <R, E>(layer: Layer.Layer<R, E, Network | Storage>, call: Effect.Effect<unknown, unknown, R>): Program =>
  Effect.gen(function*() {
    const node = yield* (yield* Nodes.make()).start("a", layer)
    yield* Effect.exit(node.run(call))
    yield* Effect.sleep(500)
  })

const durable = (step: Effect.Effect<unknown, unknown>, job: Effect.Effect<void, unknown>) => {
  const Shop = DurableActor.make("Shop", { messages: [Start], jobs: [Work], state: Schema.Int, initial: () => 0 })
    .on((self) => ({ Start: (n) => (self.run(new Work()), Effect.as(step, n)) }), { Work: () => job })
  return inNode(
    Layer.provide(DurableActors.layer([Shop]), ActorStore.layerMemory),
    Effect.flatMap(DurableActor.ref(Shop, "x"), (shop) => DurableActor.tell(shop, new Start()))
  )
}
const inJob = (job: Effect.Effect<void, unknown>) => durable(Effect.void, job)

const counter = ReplicatedStateMachine.machine("counter", {
  command: Schema.Int,
  result: Schema.Int,
  state: Schema.Int,
  initial: 0,
  apply: (total, by) => [total + by, 0]
})
const replicated = (machine: typeof counter) =>
  inNode(
    Raft.layer({ node: "a", nodes: ["a"] }),
    Effect.flatMap(ReplicatedStateMachine.Consensus, ({ replicate }) => replicate(machine)).pipe(
      Effect.flatMap((replica) => replica.propose(1)),
      Effect.scoped
    )
  )

describe.each(Object.entries<(check: () => void) => Program>({
  "Effect.try of a job": (check) => inJob(Effect.try(check)),
  "Effect.tryPromise of a job": (check) => inJob(Effect.tryPromise(async () => check())),
  "a field of a job's error": (check) => inJob(Effect.try({ try: check, catch: (error) => new Wrapped({ error }) })),
  "a later attempt of a job": (check) => {
    let attempts = 0
    return inJob(Effect.suspend(() => attempts++ === 0 ? Effect.fail("busy") : Effect.try(check)))
  },
  "Effect.try of a step": (check) => durable(Effect.try(check), Effect.void),
  "apply": (check) => replicated({ ...counter, apply: (total) => (check(), [total, 0]) }),
  "applyAll": (check) => replicated({ ...counter, applyAll: (total) => (check(), [total, [0]]) }),
  "a logged failure": (check) => Effect.catchCause(Effect.try(check), (cause) => Effect.logWarning("no", cause)),
  "a logged error": (check) => Effect.catch(Effect.try(check), (error) => Effect.logWarning("no", error))
}))("in %s", (_, program) => {
  it("an assertion fails the run", async () => {
    expect(await failureOf(program(() => expect(-5, "overdrawn").toBe(0)))).toContain("overdrawn")
    expect(await failureOf(program(() => assert.fail("overdrawn")))).toContain("overdrawn")
  })

  it("another error does not", async () => {
    expect(await failureOf(program(() => JSON.parse("{")))).toBe("passed")
  })
})

it("a job may catch its own assertion", async () => {
  expect(await failureOf(inJob(Effect.ignore(Effect.try(() => assert.fail("overdrawn")))))).toBe("passed")
})
