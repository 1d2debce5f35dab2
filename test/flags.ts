/** The flags of V8 for the processes of the tests. */
import process from "node:process"

/**
 * Most functions of a test run too briefly to repay their optimization, which took a fifth of the processor time.
 * Later versions of V8 do not have this flag.
 */
export const lateOptimization = process.versions.node.startsWith("20.") ? ["--interrupt-budget=1000000"] : []

/** For a process that a test starts, and that works for more than a second. */
export const childFlags = [...lateOptimization, "--min-semi-space-size=16"]
