export * from "effect/Predicate"
export { isNotNullish as isNotNullable, isObject as isRecord, isObjectKeyword as isObject } from "effect/Predicate"
