import { availableParallelism } from "node:os"
import { setFlagsFromString } from "node:v8"
import { defineConfig } from "vitest/config"
import { compiledFiles, compiledSource } from "./test/compiled.js"
import { LongestFirst } from "./test/longestFirst.js"
import { scaled } from "./test/scale.js"
import { translatedExamples } from "./test/translated.js"

/** The name of a file decides its project, and the scripts of package.json choose projects. */
const named = (kind: string) => [`test/**/*.${kind}.test.ts`]

/** These tests are written for Effect 4, and `node scripts/effect4.mjs test` runs them. */
const plainEffect4 = ["test/**/*.e4.*"]

/** vitest would leave one processor free, which on two doubles the time. */
const processors = availableParallelism()

/** Searches allocate fast. Worker threads have the flags of this process, and forks get them as arguments. */
const flags = ["--min-semi-space-size=64", "--max-semi-space-size=64"]
for (const flag of flags) setFlagsFromString(flag)

// Node.js would read these certificates at the start of each process, and the tests reach only the loopback interface
delete process.env["NODE_EXTRA_CA_CERTS"]

/** Tests on virtual time only compute. */
const virtual = { pool: "threads", sequence: { groupOrder: 0, concurrent: true } } as const

/** Tests with sockets, disks, processes and real time start after the others, which need all processors. */
const real = { pool: "forks", sequence: { groupOrder: 1 } } as const

export default defineConfig({
  plugins: [compiledSource, translatedExamples],
  test: {
    globalSetup: ["test/compiled.ts"],
    server: { deps: { external: [compiledFiles] } },
    forceRerunTriggers: ["**/src/**/*.ts", "**/package.json"],
    setupFiles: ["test/setup.ts"],
    fakeTimers: { toFake: undefined },
    silent: "passed-only",
    // These limits only end a test that hangs. Tests share processors, and hooks delete folders on a busy disk.
    testTimeout: scaled(180_000),
    hookTimeout: 180_000,
    sequence: { sequencer: LongestFirst },
    // With isolation, each file would load Effect anew. Live tests also wait, so more of them run together.
    poolOptions: {
      threads: { minThreads: processors, maxThreads: processors, isolate: false },
      forks: { minForks: processors + 2, maxForks: processors + 2, isolate: false, execArgv: flags }
    },
    projects: [
      {
        name: "quick",
        include: ["test/**/*.test.ts"],
        exclude: [...["smoke", "slow", "live", "alone"].flatMap(named), ...plainEffect4],
        ...virtual
      },
      // each further process would load and optimize Effect again, so these share one, which runs beside the quick tests
      { name: "smoke", include: named("smoke"), pool: "forks", poolOptions: { forks: { singleFork: true } } },
      { name: "slow", include: [...named("slow"), "examples/*/*.test.ts"], ...virtual },
      { name: "live", include: named("live"), ...real },
      // these files replace clocks and timers of the whole process
      { name: "alone", include: named("alone"), pool: "forks", isolate: true, sequence: { groupOrder: 2 } }
    ].map((test) => ({ extends: true as const, test: { exclude: plainEffect4, ...test } }))
  }
})
