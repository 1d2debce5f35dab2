/** A process of a demo. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { type ChildProcess, fork, type ForkOptions } from "node:child_process"
import * as Microtask from "../../../fibers/Microtask.js"

export interface Child {
  readonly child: ChildProcess
  /** Waits for the end, and returns the last output. */
  readonly ended: Effect.Effect<string>
  /** Sends SIGKILL, and waits for the end. */
  readonly kill: Effect.Effect<void>
}

const keptCharacters = 4_000

/** Starts a process, which is killed when the Scope closes. */
export const startChild = (program: string | URL, options: ForkOptions): Effect.Effect<Child, never, Scope> =>
  Effect.acquireRelease(
    Effect.sync((): Child => {
      const child = fork(program, { ...options, stdio: ["ignore", "pipe", "pipe", "ipc"] })
      const closed = new Microtask.Latch()
      let output = ""
      const record = (text: unknown) => output = (output + String(text)).slice(-keptCharacters)
      child.stdout?.on("data", record)
      child.stderr?.on("data", record)
      child.on("error", record).on("close", () => closed.openUnsafe())
      return {
        child,
        ended: Effect.map(closed.await, () => output),
        kill: Effect.andThen(Effect.sync(() => child.kill("SIGKILL")), closed.await)
      }
    }),
    ({ kill }) => kill
  )
