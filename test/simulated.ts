/**
 * `it` of `synod/testing` for tests of other parts than the simulator. The public `it.sim` runs its first seed twice to
 * detect nondeterminism, which doubles the time of a test with one seed. Here only a soak does that.
 */
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import process from "node:process"
import { defaultStrategy } from "synod/lab/testing/internal/Order"
import { searching } from "synod/lab/testing/internal/perform"
import { simulate } from "synod/lab/testing/internal/simulate"
import { fromEnvironment, it as checking, replayLine, type Sim } from "synod/lab/testing/Vitest"
import { Deterministic } from "synod/testing"
import { isSoak } from "./scale.js"

const sim: Sim = (name, options, program) =>
  checking(name, async ({ signal, task }) => {
    const { from = 1, page = process.env["SYNOD_PAGE"], seeds = 100, timeout: _, ...schedule } = fromEnvironment(
      options
    )
    const search = Effect.gen(function*() {
      for (let seed = from; seed < from + seeds; seed++) {
        const { exit } = yield* Deterministic.run(program, { ...schedule, seed })
        if (Exit.isFailure(exit)) return { seed, cause: Cause.squash(exit.cause) }
      }
      return undefined
    })
    const failure = await Effect.runPromise(searching(search), { signal })
    if (failure === undefined) return
    // the public search reduces the schedule, and throws the report
    const again = { ...schedule, page, from: failure.seed, seeds: 1 }
    await simulate(
      name,
      again,
      program,
      (seed) => `replay: ${replayLine(seed, task.file.name, name, schedule.strategy ?? defaultStrategy)}`
    )
    throw new Error(`seed ${failure.seed} failed, and passed when it ran again`, { cause: failure.cause })
  }, options.timeout === undefined ? undefined : Duration.toMillis(options.timeout))

export const it: typeof checking = isSoak ? checking : new Proxy(checking, {
  get: (target, key) => key === "sim" ? sim : Reflect.get(target, key)
})
