/** The tree of releases. Each one is its parent with one edit, for which the manual gives a verdict. */
import * as ActorChange from "../../../../src/durable/actors/ActorChange.js"
import type { Stage } from "../Setting.js"
import { programOf } from "./program.js"
import { type Field, fieldOf, pathOf, places, type Release } from "./Release.js"

type Verdict = "Safe" | "OneWay" | "NeedsMigration"
type Change = Partial<Release> | undefined

const verdicts = {
  "an optional field": "Safe",
  "a field with a default": "Safe",
  "another default or initial value": "Safe",
  "a declared rename": "Safe",
  "a new event": "OneWay",
  "a name that another branch has": "Safe",
  "a new message": "OneWay",
  "a new field of a message": "OneWay",
  "a new job": "OneWay",
  "a new type": "OneWay",
  "a declared removal of a message": undefined,
  "a new literal": "OneWay",
  "a wider type": "OneWay",
  "a declared removal": "OneWay",
  "a version": "OneWay",
  "an undeclared removal": "NeedsMigration",
  "an undeclared removal of a message": "NeedsMigration",
  "an undeclared rename": "NeedsMigration",
  "a removed literal": "NeedsMigration",
  "a required field": "NeedsMigration",
  "a required field of messages": "NeedsMigration",
  "a removed name again": "NeedsMigration",
  "the removal of the migration": undefined
} as const satisfies Record<string, Verdict | undefined>

export type Edit = keyof typeof verdicts

export const edits = Object.keys(verdicts) as ReadonlyArray<Edit> // the table has no other keys

/** Each run prefers one of these groups, so that edits of one kind meet. */
const themes: ReadonlyArray<ReadonlyArray<Edit>> = [
  ["an optional field", "a field with a default"],
  ["a field with a default", "a declared rename", "an undeclared removal", "a declared removal"],
  ["a version", "an optional field", "a new message"],
  ["a new message", "a new field of a message", "a new job", "a new event", "a new type"]
]

export class Tree {
  readonly root: Release
  readonly parents = new Map<Release, Release>()
  /** The fields that have two names, or share one. None gets a further one. */
  private readonly ambiguous = new Set<number>()
  private readonly theme: ReadonlyArray<Edit>
  private readonly places: ReadonlyArray<Field["place"]>
  private serial = 0

  constructor(private readonly stage: Stage) {
    this.theme = stage.draws.pick(themes)
    this.places = stage.draws.pick([places, ["lines"]])
    const fields = places.map((place) => ({ ...this.field(stage.draws.pick(["required", "default"])), place }))
    this.root = {
      name: "r0",
      ancestors: [],
      version: 1,
      previous: undefined,
      hasMigration: false,
      unit: 1,
      fields: [...fields, { ...this.field("default"), kind: ["plain", "odd"] }],
      types: ["Account"],
      messages: ["Do", "Bonus"],
      memos: ["memo"],
      needs: [],
      jobs: ["Job"],
      events: ["Wrote"],
      removed: [],
      renamed: {}
    }
    stage.tell(`r0 is ${JSON.stringify(this.root)}`)
  }

  /** The verdict of the check, with the description that an application would commit. */
  verdict(before: Release, after: Release): Verdict {
    return this.check(before, after)._tag
  }

  /** Whether the check says that all states stay readable after going back. Messages may then wait for the later release. */
  canGoBack(before: Release, after: Release): boolean {
    return this.check(before, after).differences.every(({ message, verdict }) =>
      verdict === "Safe" || (verdict === "OneWay" && /no such send|dead letters/.test(message))
    )
  }

  private check(before: Release, after: Release): ActorChange.Verdict {
    const { description, verdicts: known } = programOf(before)
    if (!known.has(after)) known.set(after, ActorChange.check(description(), [...programOf(after).types.values()]))
    return known.get(after)!
  }

  /** Returns a new child of a release. It draws another edit if the wanted one does not apply. */
  grow(parent: Release, wanted?: Edit): Release {
    const { count, draws, tell, violation } = this.stage
    const edit = wanted ?? draws.pick(draws.chance(0.5) ? this.theme : edits)
    const change = this.apply(parent, edit)
    if (change === undefined) return this.grow(parent)
    const child = { ...parent, ...change, name: `r${this.parents.size + 1}`, ancestors: [parent, ...parent.ancestors] }
    this.parents.set(child, parent)
    count(`edit: ${edit}`)
    const verdict = this.verdict(parent, child)
    const text = JSON.stringify({ ...change, previous: undefined })
    tell(`${child.name} is ${parent.name} with ${edit}, which is ${verdict}: ${text}`)
    if (verdict !== (verdicts[edit] ?? verdict)) violation("the verdict is that of the manual", `${verdict}: ${edit}`)
    return child
  }

  private field(presence: Field["presence"]): Field {
    const [{ draws }, id] = [this.stage, ++this.serial]
    return { id, place: draws.pick(this.places), name: `f${id}`, kind: draws.pick(["int", "text"]), presence, usual: 1 }
  }

  private apply(release: Release, edit: Edit): Change {
    const { events, fields, jobs, memos, messages, needs, removed, renamed, types } = release
    const fresh = (prefix: string) => `${prefix}${++this.serial}`
    const add = (field: Field) => ({ fields: [...fields, field] })
    /** Replaces one of the fields that fit. */
    const swap = (
      fits: (field: Field) => boolean,
      by: (field: Field) => Array<Field>,
      also?: (old: Field) => Change
    ) => {
      const [old] = this.stage.draws.shuffled(fields.filter(fits))
      return old && { fields: fields.flatMap((field) => field === old ? by(old) : [field]), ...also?.(old) }
    }
    const isLiteral = ({ kind }: Field) => typeof kind !== "string"
    const isPlain = (field: Field) => !isLiteral(field)
    const isFirstName = (field: Field) => !Object.values(renamed).includes(field.name)
    switch (edit) {
      case "an optional field":
        return add(this.field("optional"))
      case "a field with a default":
        return add(this.field("default"))
      case "a required field":
        return add(this.field("required"))
      case "another default or initial value":
        return swap((one) => isPlain(one) && one.presence !== "optional", (one) => [{ ...one, usual: one.usual + 1 }])
      case "a declared rename":
        return swap(({ id }) => !this.ambiguous.has(id), (one) => [{ ...one, name: `new${one.id}` }], (old) => {
          this.ambiguous.add(old.id)
          return { renamed: { ...renamed, [pathOf(old)]: `new${old.id}` } }
        })
      case "an undeclared rename":
        return swap(isFirstName, (one) => [{ ...one, id: ++this.serial, name: `f${this.serial}` }])
      case "a declared removal":
        return swap(isFirstName, () => [], (old) => ({ removed: [...removed, pathOf(old)] }))
      case "an undeclared removal":
        return swap(isFirstName, () => [])
      case "a name that another branch has":
        return this.twin(release)
      case "a new literal":
        return swap(isLiteral, (one) => [{ ...one, kind: [...one.kind, fresh("literal")] }])
      case "a removed literal":
        return swap(
          (one) => isLiteral(one) && one.kind.length > 1,
          (one) => [{ ...one, kind: [...one.kind].slice(0, -1) }]
        )
      case "a wider type":
        return swap(({ kind }) => kind === "int", (one) => [{ ...one, kind: "number" }])
      case "a new message":
        return { messages: [...messages, fresh("Bonus")] }
      case "a new field of a message":
        return { memos: [...memos, fresh("memo")] }
      case "a required field of messages":
        return release.hasMigration ? undefined : { needs: [...needs, fresh("need")] }
      case "a removed name again":
        return this.bringBack(release)
      case "a new job":
        return { jobs: [...jobs, fresh("Job")] }
      case "a new event":
        return { events: [...events, fresh("Event")] }
      case "a new type":
        return { types: [...types, fresh("Type")] }
      case "a declared removal of a message":
      case "an undeclared removal of a message":
        return this.shrink(release, edit === "a declared removal of a message")
      case "a version":
        return this.raise(release)
      case "the removal of the migration":
        return release.hasMigration ? { hasMigration: false } : undefined
    }
  }

  /** Adds a field that an ancestor has removed, and drops that line. A hotfix of the parent still has it. */
  private bringBack({ ancestors, fields, removed }: Release): Change {
    const field = ancestors.flatMap((one) => one.fields).find((one) => removed.includes(pathOf(one)))
    if (field === undefined) return undefined
    const presence = field.presence === "required" ? "default" : field.presence
    return { fields: [...fields, { ...field, presence }], removed: removed.filter((path) => path !== pathOf(field)) }
  }

  /** Adds an optional field of another branch, with another type. */
  private twin(release: Release): Change {
    const hadIt = (id: number) => [release, ...release.ancestors].some((one) => fieldOf(one, id))
    const other = [...this.parents.keys()].flatMap(({ fields }) => fields)
      .find(({ id, presence }) => presence === "optional" && !this.ambiguous.has(id) && !hadIt(id))
    if (other === undefined) return undefined
    const twin: Field = { ...other, id: ++this.serial, kind: other.kind === "text" ? "int" : "text" }
    this.ambiguous.add(other.id).add(twin.id)
    return { fields: [...release.fields, twin] }
  }

  /** Removes a message, or a field of one. A migration must still be able to convert those of the earlier version. */
  private shrink({ hasMigration, memos, messages, removed }: Release, isDeclared: boolean): Change {
    const [path] = this.stage.draws.shuffled([...messages.slice(1), ...memos.map((memo) => `Do.${memo}`)])
    return path === undefined || hasMigration ? undefined : {
      messages: messages.filter((tag) => tag !== path),
      memos: memos.filter((memo) => `Do.${memo}` !== path),
      removed: isDeclared ? [...removed, path] : removed
    }
  }

  private raise(release: Release): Change {
    const { draws } = this.stage
    return [...this.parents.keys()].some(({ version }) => version > release.version) ? undefined : {
      version: release.version + 1,
      previous: release,
      hasMigration: true,
      unit: release.unit * draws.pick([1, 10]),
      fields: [...release.fields, ...draws.chance(0.5) ? [this.field("required")] : []]
    }
  }
}
