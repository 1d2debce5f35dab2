/** The descriptions of a machine's Schemas, and the text in which journals and nodes declare them. */
import * as Result from "effect/Result"
import { CodecError } from "../../../../../network/Codec.js"
import { isSameDescription } from "./otherSchema.js"

/**
 * The descriptions of a machine's Schemas, each as text. Null for a codec that was written by hand and has no format.
 */
export interface Descriptions {
  readonly command: string | null
  readonly result: string | null
  /** The state before the first migration. */
  readonly state: string | null
  /** The state after each migration, with the version that it begins. */
  readonly migrations: ReadonlyArray<readonly [version: number, state: string | null]>
  readonly minVersion: number
}

export type Name = "command" | "result" | "state"

/** The commands, or the state while a version is in force. */
export type Part = "command" | number

export const partOf = ({ command, migrations, state }: Descriptions, part: Part): string | null => {
  if (part === "command") return command
  const last = migrations.findLast(([version]) => version <= part)
  return last === undefined ? state : last[1]
}

/** The versions that begin with a migration, in the text of a machine's Schemas. `undefined` if it is cut short. */
export const versionsIn = (
  text: string
): { readonly migrations: ReadonlyArray<number>; readonly minVersion: number } | undefined =>
  Result.getOrUndefined(Result.try(() => {
    const { migrations, minVersion } = parse(text)
    return { migrations: migrations.map(([version]) => version), minVersion }
  }))

/** Whether two texts describe the same Schemas. One may say more about them than the other. */
export const isSameSchemas = (a: string, b: string): boolean =>
  a === b || Result.getOrElse(
    Result.try(() => {
      const [one, other] = [parse(a), parse(b)]
      return (["command", "result", "state"] as const).every((part) => isSameDescription(one[part], other[part])) &&
        [...one.migrations, ...other.migrations].every(([at]) => isSameDescription(partOf(one, at), partOf(other, at)))
    }),
    () => false
  )

/** Returns JSON. A release without migrations sees the state that it has itself, and ignores the others. */
export const textOf = ({ command, migrations, minVersion, result, state }: Descriptions): string => {
  const later = migrations.map(([version, description]) => `[${version},${description}]`).join()
  const rest = `${later && `,"migrations":[${later}]`}${minVersion > 1 ? `,"minVersion":${minVersion}` : ""}`
  return `{"command":${command},"result":${result},"state":${state}${rest}}`
}

export const parse = (text: string): Descriptions => {
  try {
    // written by `textOf`; the parts are checked when they are used
    const found = JSON.parse(text) as Record<Name, unknown> & {
      readonly migrations?: Array<[number, unknown]>
      readonly minVersion?: number
    }
    const part = (value: unknown) => value === null ? null : JSON.stringify(value)
    const migrations = (found.migrations ?? []).map(([version, state]) => [version, part(state)] as const)
    const { minVersion = 1 } = found
    return {
      command: part(found.command),
      result: part(found.result),
      state: part(found.state),
      migrations,
      minVersion
    }
  } catch (error) {
    throw new CodecError({ reason: `the description of their Schemas cannot be read: ${String(error)}`, offset: -1 })
  }
}
