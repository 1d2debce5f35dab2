export * from "effect/http/HttpServerResponse"
export { jsonUnsafe as unsafeJson } from "effect/http/HttpServerResponse"
