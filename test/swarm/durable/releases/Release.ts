/** A release of the application as plain data, and the shape of its states. */

/** The top of the state, a struct in it, the elements of an array, and the values of a record. */
export const places = ["", "inner", "lines", "byKey"] as const

export interface Field {
  /** It stays through a declared rename. */
  readonly id: number
  readonly place: (typeof places)[number]
  readonly name: string
  readonly kind: "int" | "number" | "text" | ReadonlyArray<string>
  readonly presence: "required" | "optional" | "default"
  /** Gives the default and the initial value. It is below 100, and what handlers write is not. */
  readonly usual: number
}

/** All types of a release have the same Schemas. */
export interface Release {
  readonly name: string
  readonly ancestors: ReadonlyArray<Release>
  readonly version: number
  /** The release from which this version has come. Each version has only one. */
  readonly previous: Release | undefined
  readonly hasMigration: boolean
  /** Each message has this number. A migration of messages changes it. */
  readonly unit: number
  readonly fields: ReadonlyArray<Field>
  readonly types: ReadonlyArray<string>
  readonly messages: ReadonlyArray<string>
  /** The optional fields of the message `Do`. */
  readonly memos: ReadonlyArray<string>
  /** The required fields that all messages and jobs have gained. Releases that differ in them read none of each other's. */
  readonly needs: ReadonlyArray<string>
  readonly jobs: ReadonlyArray<string>
  readonly events: ReadonlyArray<string>
  readonly removed: ReadonlyArray<string>
  readonly renamed: Readonly<Record<string, string>>
}

export type Row = Readonly<Record<string, unknown>>

export interface State extends Row {
  /** The number of the last step that has changed it. */
  readonly last: number
  /** Each migration adds 1, so it equals the version. */
  readonly scale: number
  readonly inner: Row
  readonly lines: ReadonlyArray<Row>
  readonly byKey: Readonly<Record<string, Row>>
}

export const pathOf = ({ name, place }: Field): string => place === "" ? name : `${place}.${name}`

export const fieldOf = ({ fields }: Release, id: number): Field | undefined => fields.find((field) => field.id === id)

/** Returns the fields of a row, whose name begins with its place. */
export const fieldsAt = ({ fields }: Release, row: string): ReadonlyArray<Field> =>
  fields.filter(({ place }) => place === row.split(" ")[0])

export const usualOf = ({ kind, presence, usual }: Field): unknown =>
  presence === "optional" ? undefined : kind === "text" ? `${usual}` : typeof kind === "string" ? usual : "plain"

/** Whether some release may give this value to a field that nobody has written. */
export const isUsual = ({ presence }: Field, value: unknown): boolean =>
  presence === "optional" ? value === undefined : value === "plain" || Number(value) < 100

export const accepts = ({ kind }: Field, value: unknown): boolean =>
  typeof kind !== "string"
    ? kind.some((literal) => literal === value)
    : kind === "int"
    ? Number.isInteger(value)
    : typeof value === (kind === "text" ? "string" : "number")

/** Returns the release, and those from which its versions have come. */
export const lineOf = (release: Release | undefined): ReadonlyArray<Release> =>
  release === undefined ? [] : [release, ...lineOf(release.previous)]

/** Whether a migration of a release passes on a literal of a writer that the Schema of its result lacks. */
export const hasWrongMigration = (release: Release, writer: Release): boolean =>
  lineOf(release).some(({ fields, version }) =>
    version > writer.version && fields.some((field) => {
      const kind = fieldOf(writer, field.id)?.kind
      return typeof kind === "object" && !kind.every((literal) => accepts(field, literal))
    })
  )

/** The earliest version that a release can migrate. */
export const oldestOf = (release: Release): number => lineOf(release).find((one) => !one.hasMigration)!.version

/** Equal for two releases that the store may not tell apart. */
export const shapeOf = ({ events, fields, jobs, memos, messages, needs, version }: Release): string => {
  const state = fields.map((one) => [pathOf(one), one.kind, one.presence])
  return JSON.stringify([version, state, messages, memos, needs, jobs, events])
}

export const hasSameNeeds = (one: Release, other: Release): boolean => one.needs.join() === other.needs.join()

/**
 * Whether a release or one of its migrations lacks a field of a writer without a declaration, or has a field under a name that
 * a writer has removed.
 */
export const dropsOrReuses = (writers: ReadonlyArray<Release>, release: Release): boolean =>
  lineOf(release).some((reader) =>
    writers.some(({ fields, removed }) =>
      reader.fields.some((field) => removed.includes(pathOf(field))) ||
      fields.some((old) =>
        fieldOf(reader, old.id)?.name !== old.name && !reader.removed.includes(pathOf(old)) &&
        !Object.hasOwn(reader.renamed, pathOf(old))
      )
    )
  )

export const rowsOf = (state: State): ReadonlyMap<string, Row> =>
  new Map([
    ["", state],
    ["inner", state.inner],
    ...state.lines.map((row) => [`lines ${row["key"]}`, row] as const),
    ...Object.values(state.byKey).map((row) => [`byKey ${row["key"]}`, row] as const)
  ])

/** Builds a state anew. `f` returns the fields of each row. */
export const mapRows = (state: State, f: (row: Row, name: string) => Row): State => {
  const keyed = (place: string, row: Row) => ({ ...f(row, `${place} ${row["key"]}`), key: row["key"] })
  return {
    ...f(state, ""),
    last: state.last,
    scale: state.scale,
    inner: f(state.inner, "inner"),
    lines: state.lines.map((row) => keyed("lines", row)),
    byKey: Object.fromEntries(Object.entries(state.byKey).map(([key, row]) => [key, keyed("byKey", row)]))
  }
}

/** Returns a row with the fields of a release. One without a value gets its usual one. */
export const rowWith = (release: Release, name: string, valueOf: (field: Field) => unknown = () => undefined): Row =>
  Object.fromEntries(
    fieldsAt(release, name).map((field) => [field.name, valueOf(field) ?? usualOf(field)])
      .filter(([, value]) => value !== undefined)
  )
