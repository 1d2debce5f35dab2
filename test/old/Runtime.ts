export { runPromiseWith as runPromise } from "effect/Effect"
export * from "../../src/old/Runtime.js"
