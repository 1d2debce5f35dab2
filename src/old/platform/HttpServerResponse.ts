export * from "effect/http/HttpServerResponse"
export { isHttpServerResponse as isServerResponse, jsonUnsafe as unsafeJson } from "effect/http/HttpServerResponse"
