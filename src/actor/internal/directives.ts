/** The decisions of the supervisions that never resume. Their actors need no handler of crashes in their fibers. */
import type { Directive, Supervision } from "./types.js"

export const alwaysRestart = (): Directive => "restart"

export const alwaysStop = (): Directive => "stop"

export const mayResume = ({ decide }: Supervision): boolean => decide !== alwaysStop && decide !== alwaysRestart
