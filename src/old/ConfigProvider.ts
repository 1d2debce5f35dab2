import * as ConfigProvider from "effect/ConfigProvider"

export * from "effect/ConfigProvider"

/** In Effect 3 an empty string is a value. */
export const fromMap = (values: ReadonlyMap<string, string>): ConfigProvider.ConfigProvider =>
  ConfigProvider.fromEnvRecord(Object.fromEntries(values), { preserveEmptyStrings: true })
