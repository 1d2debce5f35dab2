export { provide as provideLayer, result as either } from "effect/Stream"
export * from "../../../src/edition/effect/Stream.js"
