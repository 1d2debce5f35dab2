export * from "effect/Sink"
export { unwrap as unwrapScoped } from "effect/Sink"
