/**
 * The errors that end a simulated program.
 *
 * @since 0.1.0
 */
import type * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import { explanation, summary } from "./internal/story.js"

/**
 * The program has not ended, but no fiber is ready and no timer is set. Its fibers wait for each other.
 *
 * @since 0.1.0
 * @category errors
 */
export class Deadlock extends Data.TaggedError("Deadlock")<{
  /** Virtual milliseconds from the start of the run. */
  readonly millis: number
  /** One line for each waiting fiber, with what it waits for. */
  readonly waiting: ReadonlyArray<string>
}> {
  override get message(): string {
    return `deadlock after ${this.millis} ms:\n${this.waiting.map((line) => `  ${line}`).join("\n")}`
  }
}

const kinds: ReadonlyArray<readonly [RegExp, string]> = [
  [/^(FS|FileHandle|CloseReq)/, "a real file, which it may have changed: use the Storage of a node, or one in memory"],
  [/^(TCP|UDP|Connect|GetAddrInfo)/, "a real socket: use the Network of a node, or one in memory"],
  [
    /^ZLIB$|REQUEST$/,
    "asynchronous compression or cryptography, which cannot end during a run: use the synchronous form"
  ],
  [/^Timeout$/, "a real timer, which cannot fire during a run: do not keep `setTimeout` in a variable from before it"]
]

const describe = (resource: string): string => {
  const kind = kinds.find(([pattern]) => pattern.test(resource))
  return kind === undefined ? resource : `${resource} (${kind[1]})`
}

/**
 * The program used something outside the simulation, such as real I/O or a promise from before the run. Such results
 * arrive at no virtual time, so a seed could not reproduce them. Provide the program with layers that stay in memory.
 * The files and sockets of Synod's own layers are refused. Other I/O is detected, and not prevented.
 *
 * @since 0.1.0
 * @category errors
 */
export class Escape extends Data.TaggedError("Escape")<{
  /**
   * The resources that Node holds open for the program, by Node's names, for example `FSReqCallback` or
   * `TCPSocketWrap`.
   */
  readonly resources: ReadonlyArray<string>
  /** The stack of the outside call that woke a fiber, if there was one. */
  readonly wokenBy: string | undefined
}> {
  override get message(): string {
    const names = [...new Set(this.resources)].map(describe).join(", ") || "something outside of it"
    return `the program left the simulation: it uses ${names}${this.wokenBy === undefined ? "" : `\n${this.wokenBy}`}`
  }
}

/**
 * The program did not end within the maximum number of turns.
 *
 * @since 0.1.0
 * @category errors
 */
export class TurnLimit extends Data.TaggedError("TurnLimit")<{
  readonly turns: number
  readonly millis: number
}> {
  override get message(): string {
    return `the program did not end within ${this.turns} turns (${this.millis} ms of virtual time)`
  }
}

/**
 * A seed gave two different runs. The program depends on something that the simulation does not control, such as state
 * that it keeps between runs.
 *
 * @since 0.1.0
 * @category errors
 */
export class NonDeterminism extends Data.TaggedError("NonDeterminism")<{
  readonly seed: number
  readonly hashes: readonly [first: string, second: string]
  /**
   * The failure of one of the two runs, if one failed.
   *
   * @since 0.3.0
   */
  readonly failure?: Cause.Cause<unknown> | undefined
}> {
  override get message(): string {
    const [first, second] = this.hashes
    return `seed ${this.seed} gave two different runs (${
      first === second ? "with equal schedules" : `${first}, ${second}`
    }): does the program keep state between runs? It may also draw from node:crypto.${
      this.failure === undefined ? "" : `\none of them failed: ${summary(this.failure)}`
    }`
  }
}

/**
 * A simulated node was down when an effect should run in it, or went down before the effect ended. The effect may have
 * taken effect.
 *
 * @since 0.3.0
 * @category errors
 */
export class NodeDown extends Data.TaggedError("NodeDown")<{
  readonly node: string
  readonly reason: "killed" | "stopped" | "failed"
  /** For `failed`: the failure of the layer. */
  readonly failure?: Cause.Cause<unknown> | undefined
}> {
  override get message(): string {
    const { failure, node, reason } = this
    return failure === undefined
      ? `node ${node} was ${reason}`
      : `node ${node} failed to start: ${explanation(failure)}`
  }
}

/**
 * The effect of `Nodes.eventually` did not succeed in time.
 *
 * @since 0.3.0
 * @category errors
 */
export class NoProgress extends Data.TaggedError("NoProgress")<{
  readonly withinMillis: number
  /** The number of attempts that have ended. */
  readonly attempts: number
  /** The failure of the last of them. */
  readonly last: Cause.Cause<unknown> | undefined
}> {
  override get message(): string {
    const { attempts, last, withinMillis } = this
    const detail = last === undefined ? "the first attempt did not end" : `attempt ${attempts}: ${summary(last)}`
    return `no success within ${withinMillis} ms; ${detail}`
  }
}

/**
 * The errors with which the simulation itself can end a program.
 *
 * @since 0.1.0
 * @category errors
 */
export type SimulationError = Deadlock | Escape | TurnLimit
