import { defineConfig } from "vitest/config"
import { compiledFiles, compiledSource } from "./test/compiled.js"
import { LongestFirst } from "./test/longestFirst.js"

const live = "test/**/*.live.test.ts"

/** These files replace clocks and timers of the whole process. */
const alone = ["test/actor/RealTime.live.test.ts"]

export default defineConfig({
  plugins: [compiledSource],
  test: {
    globalSetup: ["test/compiled.ts"],
    server: { deps: { external: [compiledFiles] } },
    forceRerunTriggers: ["**/src/**/*.ts", "**/package.json"],
    setupFiles: ["test/setup.ts"],
    fakeTimers: { toFake: undefined },
    testTimeout: 60_000,
    // hooks stop servers and delete folders, while other test files keep the disk busy
    hookTimeout: 120_000,
    sequence: { sequencer: LongestFirst },
    pool: "threads",
    // vitest leaves one processor free, which on two doubles the time, and loads Effect anew for each file: 459 s instead of 293
    poolOptions: { threads: { maxThreads: 2, isolate: false }, forks: { minForks: 3, maxForks: 3, isolate: false } },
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
