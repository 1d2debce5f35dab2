export * from "effect/Cron"
export { parseUnsafe as unsafeParse } from "effect/Cron"
