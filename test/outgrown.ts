/** A reporter that names what has become too slow for the gate. It fails nothing, because a busy machine slows every file. */
import path from "node:path"
import process from "node:process"
import type { TestModule } from "vitest/node"
import type { Reporter } from "vitest/node"

/** The limits on two quiet cores, in seconds. */
const limits = { quickFile: 10, slowerFile: 60, quickTier: 120 }

const isQuick = ({ project }: TestModule): boolean => project.name === "quick"

export default class OutgrownReporter implements Reporter {
  onTestRunEnd(modules: ReadonlyArray<TestModule>): void {
    const report = (name: string, millis: number, limit: number, advice: string) => {
      if (millis <= limit * 1000) return
      process.stdout.write(
        `OUTGROWN: ${name} took ${(millis / 1000).toFixed(1)} s, and may take ${limit} s. ${advice}\n`
      )
    }
    for (const module of modules) {
      const { collectDuration, duration } = module.diagnostic()
      const [limit, advice] = isQuick(module)
        ? [limits.quickFile, "Shorten it, or move tests to a *.slow.test.ts or *.live.test.ts file"]
        : [limits.slowerFile, "Shorten it, or take it out of .ci/run"]
      report(path.relative(".", module.moduleId), collectDuration + duration, limit, advice)
    }
    if (modules.every(isQuick)) report("npm test", performance.now(), limits.quickTier, "Move files to slower tiers")
  }
}
