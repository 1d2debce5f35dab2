/** The context of a fiber has all that a Runtime of Effect 3 has. */
export { type Context as Runtime } from "effect/Context"
export { runForkWith as runFork, runSyncWith as runSync } from "effect/Effect"
