/**
 * A search calls most of its JavaScript only until the kernel has learned the answers. V8 optimized these functions just
 * as they were no longer needed, which took a third of the processor time of a check with 300,000 states.
 */
import process from "node:process"
import { setFlagsFromString } from "node:v8"

/** How many times as long as usual a function runs before V8 optimizes it. With 24, a check of Raft was slower. */
const patience = 8

/** Changes a setting of the whole process. Only on Node.js 20 and 22, because V8 reports a flag that it lacks. */
export const optimizeLater = (): void => {
  const { v8 } = process.versions
  if (v8.startsWith("11.3.")) setFlagsFromString(`--interrupt-budget=${patience * 67_584}`)
  else if (v8.startsWith("12.4.")) setFlagsFromString(`--invocation-count-for-turbofan=${patience * 3_000}`)
}
