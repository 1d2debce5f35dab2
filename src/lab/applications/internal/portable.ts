/** The command line has its own copies of Synod and Effect. So a check carries the function that runs it. */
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
