/** A check carries the function that runs it, because its file may find another installation of Synod than the command. */
import type { Options, Report } from "./types.js"

export const runnerName = "synod/ActorCheck/runner"
export const runner: unique symbol = Symbol.for(runnerName)

export interface Checked {
  readonly report: Report
  /** Draws the counterexample, if there is one. */
  readonly toHtml: ((title: string) => string) | undefined
}

export interface Portable<R = never, P = never> extends Options<R, P> {
  readonly [runner]: (options: Options<R, P>) => Promise<Checked>
}
