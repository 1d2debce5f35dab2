export { headUnsafe as unsafeHead } from "effect/Chunk"
export * from "../../../src/edition/effect/Chunk.js"
