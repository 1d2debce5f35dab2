import { availableParallelism } from "node:os"
import { defineConfig } from "vitest/config"
import { compiledFiles, compiledSource } from "./test/compiled.js"
import { LongestFirst } from "./test/longestFirst.js"
import { scaled } from "./test/scale.js"

/** The name of a file decides its project, and the scripts of package.json choose projects. */
const named = (kind: string) => [`test/**/*.${kind}.test.ts`]

/** vitest would leave one processor free, which on two doubles the time. */
const processors = availableParallelism()

// Node.js would read these certificates at the start of each process, and the tests reach only the loopback interface
delete process.env["NODE_EXTRA_CA_CERTS"]

/** Tests on virtual time only compute. */
const virtual = { maxWorkers: processors, sequence: { groupOrder: 0 } }

export default defineConfig({
  plugins: [compiledSource],
  test: {
    globalSetup: ["test/compiled.ts"],
    server: { deps: { external: [compiledFiles] } },
    forceRerunTriggers: ["**/src/**/*.ts", "**/package.json"],
    setupFiles: ["test/setup.ts"],
    silent: "passed-only",
    // These limits only end a test that hangs. Tests share processors, and hooks delete folders on a busy disk.
    testTimeout: scaled(180_000),
    hookTimeout: 180_000,
    sequence: { sequencer: LongestFirst },
    pool: "forks",
    // with isolation, each file would load Effect anew
    isolate: false,
    // searches allocate fast
    execArgv: ["--min-semi-space-size=64", "--max-semi-space-size=64"],
    projects: [
      {
        name: "quick",
        include: ["test/**/*.test.ts"],
        exclude: ["slow", "live", "alone"].flatMap(named),
        ...virtual
      },
      { name: "slow", include: [...named("slow"), "examples/*/*.test.ts"], ...virtual },
      // these also wait for sockets, disks and processes, so more of them run together
      { name: "live", include: named("live"), maxWorkers: processors + 2, sequence: { groupOrder: 1 } },
      // these files replace clocks and timers of the whole process
      { name: "alone", include: named("alone"), isolate: true, sequence: { groupOrder: 2 } }
    ].map((test) => ({ extends: true as const, test }))
  }
})
