export * from "effect/Fiber"
export { type Fiber as RuntimeFiber } from "effect/Fiber"
