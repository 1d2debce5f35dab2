export { headUnsafe as unsafeHead } from "effect/Chunk"
export * from "../../src/old/Chunk.js"
