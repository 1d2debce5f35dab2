// The programs that read released data are written for Effect 3. This module gives them the equivalent Schemas and
// functions of Effect 4, as docs/reference/effect-3.md lists them.
export * from "effect"

const { Context: C, Duration, Effect: E, Layer: L, References, Schema: S } = await import("effect")

export const Context = { ...C, GenericTag: C.Service }
export const Effect = { ...E, zipRight: E.andThen, zipLeft: E.tap }
export const Layer = { ...L, scoped: L.effect, unwrapEffect: L.unwrap }
export const LogLevel = { Error: "Error", None: "None" }
export const Logger = {
  minimumLogLevel: (level) => L.succeed(References.MinimumLogLevel, level),
  withMinimumLogLevel: (effect, level) => E.provideService(effect, References.MinimumLogLevel, level)
}

export const Schema = {
  ...S,
  BigInt: S.BigIntFromString,
  BigIntFromSelf: S.BigInt,
  Literal: (...literals) => S.Literals(literals),
  Tuple: (...elements) => S.Tuple(elements),
  Union: (...members) => S.Union(members),
  Record: ({ key, value }) => S.Record(key, value),
  HashMap: ({ key, value }) => S.HashMap(key, value),
  ReadonlyMap: ({ key, value }) => S.ReadonlyMap(key, value),
  optionalWith: (schema, options) => schema.pipe(S.withDecodingDefaultType(E.sync(options.default)))
}

// the expected values hold the text that Effect 3 prints
Object.getPrototypeOf(Duration.zero).toString = function() {
  return `Duration(${Duration.format(this)})`
}
