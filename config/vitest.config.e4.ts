/** The configuration of vitest 5 for the edition for Effect 4. It runs in effect4/build: see scripts/effect4.mjs. */
import { availableParallelism } from "node:os"
import { defineConfig } from "vitest/config"
import { compiledFiles, compiledSource } from "../test/compiled.js"
import { scaled } from "../test/scale.js"

const alone = "test/**/*.alone.test.ts"

export default defineConfig({
  plugins: [compiledSource],
  test: {
    globalSetup: ["test/compiled.ts"],
    server: { deps: { external: [compiledFiles] } },
    setupFiles: ["test/setup.ts"],
    silent: "passed-only",
    testTimeout: scaled(180_000),
    hookTimeout: 180_000,
    pool: "forks",
    // as in vitest.config.ts: simulations allocate fast
    execArgv: ["--min-semi-space-size=64", "--max-semi-space-size=64"],
    maxWorkers: availableParallelism(),
    projects: [
      { extends: true, test: { name: "shared", include: ["test/**/*.test.ts"], exclude: [alone], isolate: false } },
      // these files replace clocks and timers of the whole process
      { extends: true, test: { name: "alone", include: [alone], isolate: true } }
    ]
  }
})
