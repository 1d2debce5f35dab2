/** A node that crashed before its first snapshot, and applies its whole log again. */
import { expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import * as Network from "synod/network/Network"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { inSoak } from "../../../scale.js"
import { quiet } from "../../support.js"

/** Counts its commands, and takes 5 ms for each. */
const slow = ReplicatedStateMachine.machine("slow", {
  command: Schema.String,
  result: Schema.Int,
  state: Schema.Int,
  initial: 0,
  apply: (count) => {
    const end = performance.now() + 5
    while (performance.now() < end);
    return [count + 1, count + 1]
  }
})

const options = { node: "a", nodes: ["a"], timeout: "1 minute" } as const
const length = 200

it.live.each(
  [
    ["Raft", Raft.layer(options)] as const,
    ...inSoak(["Multi-Paxos", MultiPaxos.layer(options)] as const)
  ]
)(
  "a node of %s applies a long log besides other work, and a stop waits until it has",
  ([, algorithm]) =>
    quiet(Effect.gen(function*() {
      const directory = fs.mkdtempSync(path.join(os.tmpdir(), "synod-parts-"))
      yield* Effect.addFinalizer(() => Effect.sync(() => fs.rmSync(directory, { recursive: true, force: true })))
      const start = (name: string) =>
        Layer.build(algorithm.pipe(
          Layer.provide(Storage.layerFile({ directory: () => path.join(directory, name) })),
          Layer.provide(Network.layerMemory())
        )).pipe(Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(slow)))
      const before = yield* start("before")
      const commands = Array.from({ length }, () => "x".repeat(30_000))
      yield* Effect.forEach(commands, (command) => before.propose(command), { concurrency: length, discard: true })
      fs.cpSync(path.join(directory, "before"), path.join(directory, "after"), { recursive: true })

      const count = (replica: typeof before) => replica.read((count) => count, { level: "stale" })
      const scope = yield* Scope.make()
      const after = yield* Scope.provide(start("after"), scope)
      const seen = new Set<number>()
      for (let now = yield* count(after); now < length && seen.size < 10; now = yield* count(after)) {
        seen.add(now)
        yield* Effect.promise(() => new Promise((resolve) => setImmediate(resolve)))
      }
      expect(seen.size).toBe(10)
      yield* Scope.close(scope, Exit.void)
      expect(yield* count(yield* start("after"))).toBe(length)
    }))
)
