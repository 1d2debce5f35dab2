import { Cause, Context, Effect, Layer, Schema } from "effect"
import { LogConsensus, MemoryLog, ReplicatedStateMachine, SharedLog } from "synod"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { simulate } from "../../../lab/testing/nodesSupport.js"

const machine = ReplicatedStateMachine.machine("note", {
  command: Schema.Boolean,
  result: Schema.Null,
  state: Schema.String,
  initial: "",
  apply: (_, isWrong) => [isWrong ? undefined as never : "right", null]
})

class Note extends Context.Service<Note, ReplicatedStateMachine.Replica<string, boolean, null>>()("Note") {}

const layerOf = (engine: MemoryLog.MemoryLog, node: string) =>
  Layer.effect(Note, Effect.flatMap(ReplicatedStateMachine.Consensus, ({ replicate }) => replicate(machine))).pipe(
    Layer.provide(LogConsensus.layer({ node, cluster: "test" })),
    Layer.provide(Layer.succeed(SharedLog.SharedLog, engine.connect(node)))
  )

const propose = (isWrong: boolean) => Effect.flatMap(Note, (note) => note.propose(isWrong))

it("a command is checked although another node has just stopped", async () => {
  const outcome = await simulate(Effect.gen(function*() {
    const [engine, cluster] = [MemoryLog.make(), yield* Nodes.make()]
    const [a, b] = yield* Effect.forEach(["a", "b"], (node) => cluster.start(node, layerOf(engine, node)))
    yield* Effect.delay(a!.run(propose(false)), 2_000)
    yield* b!.stop
    return yield* Effect.delay(a!.run(Effect.sandbox(propose(true))), 5).pipe(
      Effect.match({ onSuccess: () => "executed", onFailure: (cause) => Cause.squash(cause as never) })
    )
  }))
  expect(outcome).toBeInstanceOf(ReplicatedStateMachine.ApplyFailed)
})

it("a command is checked although it is proposed while the replica restarts", async () => {
  const outcome = await simulate(Effect.gen(function*() {
    const engine = MemoryLog.make()
    const a = yield* (yield* Nodes.make({ allowsDefect: () => true })).start("a", layerOf(engine, "a"))
    yield* a.run(propose(false))
    yield* engine.setFaults({ delay: 200 })
    return yield* a.run(Effect.gen(function*() {
      const note = yield* Note
      yield* Effect.delay(note.crash("a crash"), 500)
      while ((yield* note.status).role !== "restarting") yield* Effect.sleep(1)
      return yield* Effect.matchCause(propose(true), { onSuccess: () => "executed", onFailure: Cause.squash })
    }))
  }))
  expect(outcome).toBeInstanceOf(ReplicatedStateMachine.ApplyFailed)
})
