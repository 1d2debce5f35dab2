/** A process of `synod demo bank`, as its parent controls it. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import process from "node:process"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Address } from "../../../network/Network.js"
import * as Durations from "../../../time/Durations.js"
import { CheckFailed } from "../../Errors.js"
import { startChild } from "./child.js"

export interface Setup {
  readonly node: string
  readonly peers: Readonly<Record<string, Address>>
  readonly secret: string
  readonly directory: string
}

/** Each order is answered with a number of cents. */
export type Order =
  | { readonly _tag: "Deposit"; readonly account: string; readonly amount: number; readonly key: string }
  /** The answer is the amount, or 0 if the payer has too little. */
  | {
    readonly _tag: "Transfer"
    readonly from: string
    readonly to: string
    readonly amount: number
    readonly key: string
  }
  | { readonly _tag: "Balance"; readonly account: string }
  /** The answer is the sum of their balances. */
  | { readonly _tag: "Audit"; readonly accounts: ReadonlyArray<string> }

/** An order with its number, or the time for which the process blocks its event loop. */
export type Instruction = readonly [number: number, order: Order] | { readonly blockMillis: number }

/** Windows has no signal that stops a process. */
export const pausedBy = process.platform === "win32" ? "a blocked event loop" : "SIGSTOP"

/** The number of an order and its answer, or null after an error. The number 0 says that the process is ready. */
export type Receipt = readonly [number: number, answer: number | null]

export interface BankProcess {
  readonly pid: number | undefined
  /** Returns null if the order has failed or the process has ended. */
  readonly execute: (order: Order) => Effect.Effect<number | null>
  readonly ready: Effect.Effect<void, CheckFailed>
  /** Stops the process, and lets it continue after this time. */
  readonly pause: (millis: number) => Effect.Effect<void>
  /** Sends SIGKILL, and waits for the end. */
  readonly kill: Effect.Effect<void>
}

/** Starts a process, which is killed when the Scope closes. */
export const start = (setup: Setup): Effect.Effect<BankProcess, never, Scope.Scope> =>
  Effect.gen(function*() {
    const ready = yield* Deferred.make<void, CheckFailed>()
    const env = { ...process.env, SYNOD_DEMO: JSON.stringify(setup) }
    const { child, ended, kill } = yield* startChild(new URL("bankNode.js", import.meta.url), { env })
    const waiting = new Map<number, (answer: number | null) => void>()
    let count = 0
    child.on("message", (receipt: Receipt) => {
      if (!Array.isArray(receipt)) return // under `node --watch`, the process also reports each module that it loads
      const [number, answer] = receipt
      if (number === 0) Deferred.doneUnsafe(ready, Exit.void)
      waiting.get(number)?.(answer)
      waiting.delete(number)
    })
    const failure = (output: string) =>
      new CheckFailed({ message: `the process of ${setup.node} did not start: ${output}` })
    child.on("close", () => {
      Deferred.doneUnsafe(ready, Effect.flatMap(ended, failure))
      for (const answer of waiting.values()) answer(null)
    })
    return {
      pid: child.pid,
      execute: (order) =>
        Microtask.callback((resume) => {
          if (!child.connected) return resume(Effect.succeed(null))
          waiting.set(++count, (answer) => resume(Effect.succeed(answer)))
          child.send([count, order], (error) => error !== null && resume(Effect.succeed(null)))
        }),
      ready: Microtask.awaitDeferred(ready),
      pause: (millis) =>
        Effect.gen(function*() {
          if (pausedBy === "SIGSTOP") child.kill("SIGSTOP")
          else child.send({ blockMillis: millis } satisfies Instruction)
          yield* Durations.sleep(millis)
          if (pausedBy === "SIGSTOP") child.kill("SIGCONT")
        }),
      kill
    }
  })
