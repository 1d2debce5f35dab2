/** What the demos of durable actors share: three nodes in a temporary folder, a narrator, and a deadline. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { randomBytes } from "node:crypto"
import path from "node:path"
import * as Durations from "../../../time/Durations.js"
import { CheckFailed } from "../../Errors.js"
import { printLine, status } from "../../Output.js"
import { freePorts } from "../process/ports.js"
import { stopSignal } from "../process/signals.js"
import { scopedFolder } from "./folders.js"

export type Stage = Effect.Success<ReturnType<typeof prepare>>

const ids = ["a", "b", "c"]
const deadline = "5 minutes"

export const inTime = Effect.timeoutOrElse({
  duration: deadline,
  orElse: () => Effect.fail(new CheckFailed({ message: `the demo did not end within ${deadline}` }))
})

export const prepare = (name: string, json: boolean) =>
  Effect.gen(function*() {
    const elapsed = yield* Durations.makeStopwatch
    const bar = status()
    const tell = (line: string) =>
      (json ? bar.show : printLine)(`${(elapsed() / 1000).toFixed(2).padStart(6)} s  ${line}`)
    yield* Effect.addFinalizer(() => Effect.sync(bar.done))
    const folder = yield* scopedFolder(name)
    const ports = yield* freePorts(ids.length)
    const peers = Object.fromEntries(ids.map((id, i) => [id, { host: "127.0.0.1", port: ports[i]! }]))
    const secret = randomBytes(16).toString("hex")
    const setups = ids.map((node) => ({ node, peers, secret, directory: path.join(folder, node) }))
    return { folder, setups, tell, bar, elapsed }
  })

/** Runs a demo until a signal stops it. That is a failure, unless the demo has no other end. */
export const perform = <E>(demo: Effect.Effect<void, E, Scope>, isEndless: boolean) =>
  Effect.scoped(demo).pipe(
    Effect.raceFirst(Effect.flatMap(
      stopSignal,
      (signal) => isEndless ? Effect.void : new CheckFailed({ message: `${signal}: the demo was interrupted` })
    ))
  )
