export * from "effect/Chunk"
export { fromArrayUnsafe as unsafeFromArray, lastUnsafe as unsafeLast } from "effect/Chunk"
