import { setFlagsFromString } from "node:v8"
import { defineConfig } from "vitest/config"
import { compiledFiles, compiledSource } from "./test/compiled.js"
import { LongestFirst } from "./test/longestFirst.js"

const live = "test/**/*.live.test.ts"

/** These files replace clocks and timers of the whole process. */
const alone = ["test/actor/RealTime.live.test.ts"]

/**
 * Most functions of a test run too briefly to repay their optimization, which took a fifth of the processor time.
 * Searches allocate fast. Worker threads have the flags of this process, and forks get them as arguments.
 */
const flags = ["--interrupt-budget=1000000", "--min-semi-space-size=64", "--max-semi-space-size=64"]
for (const flag of flags) setFlagsFromString(flag)

// Node.js would read these certificates at the start of each process, and the tests reach only the loopback interface
delete process.env["NODE_EXTRA_CA_CERTS"]

export default defineConfig({
  plugins: [compiledSource],
  test: {
    globalSetup: ["test/compiled.ts"],
    server: { deps: { external: [compiledFiles] } },
    forceRerunTriggers: ["**/src/**/*.ts", "**/package.json"],
    setupFiles: ["test/setup.ts"],
    fakeTimers: { toFake: undefined },
    // These limits only end a test that hangs. Tests share processors, and hooks delete folders on a busy disk.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    sequence: { sequencer: LongestFirst },
    pool: "threads",
    // vitest leaves one processor free, which on two doubles the time, and loads Effect anew for each file: 459 s instead of 293
    poolOptions: {
      threads: { maxThreads: 2, isolate: false },
      forks: { minForks: 3, maxForks: 3, isolate: false, execArgv: flags }
    },
    projects: [
      {
        extends: true,
        test: {
          name: "virtual",
          include: ["test/**/*.test.ts"],
          exclude: [live],
          sequence: { groupOrder: 0, concurrent: true }
        }
      },
      {
        // sockets, disks, processes and real time: after the others, which need all processors. These also wait, so three run together
        extends: true,
        test: { name: "live", include: [live], exclude: alone, pool: "forks", sequence: { groupOrder: 1 } }
      },
      {
        extends: true,
        test: { name: "alone", include: alone, pool: "forks", isolate: true, sequence: { groupOrder: 2 } }
      }
    ]
  }
})
