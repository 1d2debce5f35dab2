/** Runs before each test file. */
import { addEqualityTesters, afterEach } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { fileURLToPath } from "node:url"
import { isSoak, scaled } from "./scale.js"

// nodes keep their generated secrets there, and otherwise in the home folder
process.env["XDG_STATE_HOME"] = fileURLToPath(new URL("../build/state", import.meta.url))

// assertions compare values of Effect by content
addEqualityTesters()
FastCheck.configureGlobal({ numRuns: scaled(30, 100), ...isSoak ? {} : { seed: 1 } })

// vitest fails a run if a worker reads no message for a minute, and synchronous tests would follow without a pause
const { setImmediate } = globalThis
afterEach(() => new Promise<void>((resolve) => setImmediate(resolve)))
