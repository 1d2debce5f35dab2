export { formatJson as stringifyCircular } from "effect/Formatter"
export * from "effect/Inspectable"
