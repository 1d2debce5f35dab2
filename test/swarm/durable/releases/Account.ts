/**
 * What the judge knows of one actor. Each step that writes has the values which the state must hold afterwards, also
 * those that its release does not know. The next handler is compared with them.
 */
import type { Field, Release, State } from "./Release.js"
import { accepts, fieldOf, fieldsAt, isUsual, lineOf, oldestOf, pathOf, rowsOf } from "./Release.js"

interface Entry {
  readonly row: string
  readonly field: Field
  readonly value: unknown
  /** Whether the state may have lost it for a good reason. */
  readonly isLoose: boolean
  /** The version in which no line of `removed` may delete it, because its writer came after the first such line. */
  readonly sparedIn?: number | undefined
}

export interface Step {
  readonly previous: Step | undefined
  /** Undefined if nothing is stored. */
  readonly release: Release | undefined
  readonly rows: ReadonlyArray<string>
  /** The values that this step could not carry. A kept state must have them. */
  readonly aside: ReadonlyArray<Entry>
  entries: ReadonlyArray<Entry>
  /** The version to which `migrate` has brought it. */
  converted: number
}

export const chainOf = (last: Step): ReadonlyArray<Step> => {
  const chain: Array<Step> = []
  for (let step: Step | undefined = last; step !== undefined; step = step.previous) chain.push(step)
  return chain.toReversed()
}

const loose = (entry: Entry): Entry => ({ ...entry, isLoose: true })

/** Whether a release declares the removal of a field, perhaps under the name that the field had at first. */
const drops = ({ removed }: Release, field: Field): boolean =>
  removed.includes(pathOf(field)) || removed.includes(pathOf({ ...field, name: `f${field.id}` }))

const mayDelete = (release: Release, { field, sparedIn }: Entry): boolean =>
  drops(release, field) && sparedIn !== release.version

/** The releases in the order of the starts of hosts, and the ids of the fields with which each has reused a removed name. */
export interface Past {
  readonly started: ReadonlyArray<Release>
  readonly reused: ReadonlyMap<Release, ReadonlyArray<number>>
}

export class Account {
  /** The latest step that a caller has seen. */
  floor: Step = { previous: undefined, release: undefined, rows: [], aside: [], entries: [], converted: 0 }
  /** The releases that may have stored a migration without a step that writes. */
  readonly migrators = new Set<Release>()
  private readonly steps = [this.floor]
  private readonly byLast = new Map([[0, this.floor]])

  constructor(readonly type: string, readonly id: string) {}

  toString(): string {
    return `${this.type} ${this.id}`
  }

  stepOf({ last }: State): Step {
    return this.byLast.get(last)! // only `write` gives out numbers
  }

  /** Returns the values that a release must find after a step, and those that its migration keeps aside. */
  migrated({ entries, release: writer }: Step, release: Release): Pick<Step, "aside" | "entries"> {
    const from = lineOf(release).find(({ version }) => version === writer?.version)
    if (from === undefined || from === release) return { entries, aside: [] }
    const later = [...lineOf(release), ...this.migrators].filter(({ version }) => version > from.version)
    return {
      entries: entries.filter(({ field }) => fieldOf(from, field.id))
        .map((entry) => later.every((one) => fieldOf(one, entry.field.id)) ? entry : loose(entry)),
      aside: entries.filter(({ field, isLoose }) =>
        !isLoose && !fieldOf(from, field.id) && ![from, ...later].some((one) => drops(one, field))
      )
    }
  }

  /** Returns how the state that a handler has got differs from what was written. */
  difference(release: Release, state: State): string | undefined {
    const [step, rows] = [this.stepOf(state), rowsOf(state)]
    const { entries } = this.migrated(step, release)
    if (state.scale !== release.version) return `the state has the meaning of version ${state.scale}`
    if (step.release && `${[...rows.keys()]}` !== `${step.rows}`) return `the rows are ${[...rows.keys()]}`
    for (const [row, values] of rows) {
      for (const field of fieldsAt(release, row)) {
        const [value, entry] = [values[field.name], entries.find((one) => one.row === row && one.field.id === field.id)]
        if (entry !== undefined && value === entry.value || entry?.isLoose !== false && isUsual(field, value)) continue
        return `${field.name} of "${row}" is ${value}, and ${step.release?.name} has left ${entry?.value}`
      }
    }
    return undefined
  }

  /** `rebuilt` names the row that is no copy of the earlier one. */
  write(
    release: Release,
    before: State,
    after: State,
    rebuilt: string | undefined,
    { reused, started }: Past
  ): Step {
    const isBack = (field: Field) =>
      started.slice(started.findIndex((one) => drops(one, field))).some((one) => fieldOf(one, field.id))
    const sparedIn = ({ id }: Field) => reused.get(release)?.includes(id) ? release.version : undefined
    const [previous, old, rows] = [this.stepOf(before), rowsOf(before), rowsOf(after)]
    const found = this.migrated(previous, release)
    const aside = [...found.aside]
    const entries = [...rows].flatMap(([row, values]) =>
      fieldsAt(release, row).map((field): Entry => ({
        row,
        field,
        value: values[field.name],
        isLoose: false,
        sparedIn: sparedIn(field)
      }))
    ).filter(({ value }) => value !== undefined)
    for (const entry of found.entries) {
      const { field, isLoose, row } = entry
      if (fieldOf(release, field.id)) continue
      // a removal spares a field that a release has had since its first declaration
      if (
        release.removed.includes(pathOf(field)) && !isBack(field) &&
        release.ancestors.some((one) => one === previous.release && fieldOf(one, field.id))
      ) continue
      const isChanged = () => fieldsAt(release, row).some(({ name }) => old.get(row)![name] !== rows.get(row)![name])
      const isAside = field.place === "lines"
        ? row === rebuilt || !rows.has(row)
        : row === "inner" && row === rebuilt && isChanged()
      if (isAside && !isLoose && !mayDelete(release, entry)) aside.push(entry)
      if (rows.has(row)) entries.push(isAside || mayDelete(release, entry) ? loose(entry) : entry)
    }
    const step = { previous, release, rows: [...rows.keys()], aside, entries, converted: 0 }
    this.steps.push(step)
    this.byLast.set(after.last, step)
    return step
  }

  /** A release may store the state without a step that writes: for `migrate`, a migration or a new default. */
  expose(release: Release): void {
    this.migrators.add(release)
    for (const step of this.steps) {
      step.entries = step.entries.map((one) => mayDelete(release, one) ? loose(one) : one)
    }
  }

  finishMigration({ version }: Release): void {
    for (const step of this.steps) step.converted = version
  }

  /** Whether a release can read each state that the store may have had since a step, or none. Undefined if in doubt. */
  isReadable(release: Release, since = this.floor): boolean | undefined {
    const possible = this.steps.filter((step) => chainOf(step).includes(since))
    const [first, ...others] = possible.map((step) => this.reads(release, step))
    return others.every((other) => other === first) ? first : undefined
  }

  private reads(release: Release, { converted, entries, release: writer, rows }: Step): boolean | undefined {
    if (writer === undefined) return true
    const migrators = [...this.migrators].filter(({ version }) => version > writer.version)
    const least = Math.max(writer.version, converted)
    const most = Math.max(least, ...migrators.map(({ version }) => version))
    if (least > release.version || most < oldestOf(release)) return false
    const reader = lineOf(release).find(({ version }) => version === writer.version)!
    // the migration of another release gives no value to a field that it lacks
    const lacks = (one: Release) =>
      lineOf(release).some(({ fields, version }) =>
        version === one.version && fields.some(({ id, presence }) => presence === "required" && !fieldOf(one, id))
      )
    let isSure = most <= release.version && least >= oldestOf(release) && !migrators.some(lacks)
    for (const row of rows) {
      for (const field of fieldsAt(reader, row)) {
        const entry = entries.find((one) =>
          one.row === row && (one.field.id === field.id || one.field.name === field.name)
        )
        const isRequired = field.presence === "required"
        const fits = entry === undefined ? !isRequired : accepts(field, entry.value)
        if (entry === undefined ? !fits && reader.version > 1 : entry.isLoose && (isRequired || !fits)) isSure = false
        else if (!fits) return false
        // a start does not try the migration, which passes on a literal that a later Schema may lack
        const later = lineOf(release).flatMap((one) => one.version > reader.version && fieldOf(one, field.id) || [])
        if (entry !== undefined && !later.every((one) => accepts(one, entry.value))) isSure = false
      }
    }
    return isSure || undefined
  }
}
