export { runPromiseWith as runPromise } from "effect/Effect"
export * from "../../../src/edition/effect/Runtime.js"
