/** Runs before each test file. */
import { addEqualityTesters, afterEach } from "@effect/vitest"
import * as FastCheck from "effect/FastCheck"
import { scaled } from "./scale.js"

// assertions compare values of Effect by content
addEqualityTesters()
FastCheck.configureGlobal({ numRuns: scaled(30, 100) })

// vitest fails a run if a worker reads no message for a minute, and synchronous tests would follow without a pause
const { setImmediate } = globalThis
afterEach(() => new Promise<void>((resolve) => setImmediate(resolve)))
