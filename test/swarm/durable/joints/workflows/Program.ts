/** The programs of workflows that a seed draws, and their model: the outcomes that each part of a program can have. */
import type { Draws } from "../../../Draws.js"
import type { Run } from "../Feature.js"
import type { Plan } from "../Plan.js"

/** An ask, or with several plans a transaction. Asks share their plans, so that only their keys tell them apart. */
export interface Call {
  readonly plans: ReadonlyArray<Plan>
}

export interface Work {
  readonly name: string
  readonly millis: number
  readonly calls: ReadonlyArray<Call>
  /** The number of attempts that fail after their calls. */
  readonly failures: number
  readonly retries: number
}

interface Activity extends Work {
  readonly kind: "activity"
  readonly undo: Work | undefined
  /** True if no race and no failure of another branch can cut it off. */
  readonly isSteady: boolean
}

export interface Signal {
  readonly kind: "signal"
  readonly name: string
  /** It is sent before the start, just after the body has asked for it, or in a later round. */
  readonly time: "early" | "on cue" | "late" | "never"
  readonly fails: boolean
}

/** A `short` sleep is an activity, and a `plain` one is `Effect.sleep`. */
const sleeps = ["durable", "durable", "short", "plain", "plain"] as const

/** Only the later releases have the marker of a `patch`. They run `second` if it applies, and otherwise `first`. */
interface Pair {
  readonly kind: "sequence" | "parallel" | "race" | "durable race" | "patch"
  readonly name: string
  readonly first: Part
  readonly second: Part
}

export type Part =
  | Activity
  | Signal
  | Pair
  | { readonly kind: "sleep"; readonly name: string; readonly millis: number; readonly way: (typeof sleeps)[number] }
  | { readonly kind: "item"; readonly name: string; readonly millis: number; readonly fails: boolean }
  | { readonly kind: "child"; readonly name: string; readonly program: Program }
  | { readonly kind: "catch"; readonly name: string; readonly first: Part }

/** The program of one execution. */
export interface Program {
  readonly number: number
  readonly version: 1 | 2
  readonly isChild: boolean
  /** True if a client will interrupt it, or one of its ancestors. */
  readonly isDoomed: boolean
  readonly body: Part
}

/** No run lasts as long as this sleep. */
const endlessMillis = 86_400_000

/** What the surroundings of a part allow. */
interface Place {
  readonly mayFail: boolean
  readonly isSteady: boolean
  /** True if an interruption is certain to reach it. */
  readonly mayHang: boolean
}

export class Programs {
  readonly all: Array<Program> = []
  private names = 0

  constructor(private readonly run: Run, private readonly draws: Draws, private readonly hasItems: boolean) {}

  /** Draws a program with its children, and adds them to `all`. */
  draw(version: Program["version"]): Program {
    const isDoomed = this.draws.chance(0.3)
    const place = { mayFail: true, isSteady: true, mayHang: isDoomed }
    return this.program({ version, isDoomed, isChild: false }, this.draws.between(2, 8), place)
  }

  private program(fields: Omit<Program, "body" | "number">, size: number, place: Place): Program {
    const { design: { actors }, script } = this.run
    const shared = Object.assign(script.plain(this.draws.pick(actors), "nested"), { repeats: true })
    const body = this.part(fields, shared, size, { ...place, isSteady: true })
    const program = { ...fields, body, number: this.all.length }
    this.all.push(program)
    return program
  }

  private nameOf(kind: string): string {
    return `${kind}${++this.names}`
  }

  /** `size` is the number of its activities and waits. */
  private part(of: Omit<Program, "body" | "number">, shared: Plan, size: number, place: Place): Part {
    const { draws } = this
    const inner = (count: number, changes: Partial<Place> = {}) =>
      this.part(of, shared, count, { ...place, ...changes })
    if (size <= 4 && draws.chance(0.1)) {
      return { kind: "child", name: this.nameOf("child"), program: this.program({ ...of, isChild: true }, size, place) }
    }
    if (draws.chance(0.06)) return { kind: "catch", name: this.nameOf("catch"), first: inner(size, { mayFail: true }) }
    if (size === 1) return this.leaf(shared, place)
    const decisions = size > 4 ? [] : ["race", "race", "durable race", "patch"] as const
    const kind = draws.pick(["sequence", "sequence", "sequence", "parallel", ...decisions])
    const [name, left] = [this.nameOf(kind.replace(" ", "-")), draws.between(1, size - 1)]
    const cut = { isSteady: false, mayHang: false }
    const changes = kind === "race"
      ? cut
      : kind === "durable race"
      ? { ...cut, mayFail: false }
      : kind !== "parallel"
      ? {}
      : place.mayFail && draws.chance(0.4)
      ? cut
      : { mayFail: false }
    const hasLoser = kind.endsWith("race") && left === 1 && draws.chance(0.35)
    return { kind, name, first: hasLoser ? this.endless() : inner(left, changes), second: inner(size - left, changes) }
  }

  private endless(): Part {
    return this.draws.chance(0.5)
      ? { kind: "signal", name: this.nameOf("signal"), time: "never", fails: false }
      : {
        kind: "sleep",
        name: this.nameOf("sleep"),
        millis: endlessMillis,
        way: this.draws.pick(["durable", "plain"] as const)
      }
  }

  private leaf(shared: Plan, { isSteady, mayFail, mayHang }: Place): Part {
    const { draws, run: { design: { tempo } } } = this
    if (mayHang && draws.chance(0.1)) return this.endless()
    const items = this.hasItems ? ["item", "item"] as const : []
    const kind = draws.pick(["activity", "activity", "activity", "signal", "signal", "sleep", ...items])
    const [name, fails] = [this.nameOf(kind), mayFail && draws.chance(0.12)]
    if (kind === "signal") return { kind, name, fails, time: draws.pick(["early", "on cue", "on cue", "late", "late"]) }
    if (kind === "item") return { kind, name, fails, millis: draws.size(tempo / 20, 2 * tempo) }
    if (kind === "sleep") return { kind, name, millis: draws.size(tempo / 20, 4 * tempo), way: draws.pick(sleeps) }
    const retries = draws.pick([0, 0, 1, 2])
    const undo = draws.chance(0.7) ? this.work(`undo-${name}`, shared) : undefined
    const failures = fails ? retries + 1 : draws.between(0, retries)
    return { ...this.work(name, shared), kind, retries, failures, undo, isSteady }
  }

  private work(name: string, shared: Plan): Work {
    const { draws, run: { design: { actors, tempo }, script } } = this
    const parts = () => draws.shuffled(actors).slice(0, 2).map((actor) => script.plain(actor, "part"))
    const calls = Array.from(
      { length: draws.pick([0, 1, 1, 2]) },
      () => ({ plans: draws.chance(0.15) ? parts() : [shared] })
    )
    return { name, calls, millis: draws.chance(0.4) ? 0 : draws.size(tempo / 10, 3 * tempo), failures: 0, retries: 0 }
  }
}

/** A part and all parts in it. Those of a child belong to its own program. */
export const partsOf = (part: Part): ReadonlyArray<Part> => [
  part,
  ..."first" in part ? partsOf(part.first) : [],
  ..."second" in part ? partsOf(part.second) : []
]

export const worksOf = ({ body }: Program): ReadonlyArray<Work> =>
  partsOf(body).flatMap((part) => part.kind === "activity" ? [part, ...part.undo ? [part.undo] : []] : [])

/** A program and its descendants, each before its children. */
export const familyOf = (program: Program): ReadonlyArray<Program> => [
  program,
  ...partsOf(program.body).flatMap((part) => part.kind === "child" ? familyOf(part.program) : [])
]

export const textOf = (part: Part): string => {
  switch (part.kind) {
    case "activity":
      return `${part.name}[${part.millis} ms, ${part.failures} failures, ${part.retries} retries${
        part.undo ? ", undo" : ""
      }]`
    case "signal":
      return `${part.name}[${part.time}${part.fails ? ", fails" : ""}]`
    case "sleep":
      return `${part.name}[${part.millis} ms, ${part.way}]`
    case "item":
      return `${part.name}[${part.millis} ms${part.fails ? ", fails" : ""}]`
    case "child":
      return `${part.name}[execution ${part.program.number}]`
    case "catch":
      return `${part.name}(${textOf(part.first)})`
    default:
      return `${part.name}(${textOf(part.first)}, ${textOf(part.second)})`
  }
}

// ---- The model

/** An outcome is a text, and that of a failure begins with this mark. */
export const failed = "failed "

export const isFailure = (outcome: string): boolean => outcome.startsWith(failed)

export const both = (first: string, second: string): string => `(${first} ${second})`

export const caught = (error: string): string => `caught ${error}`

/** The outcomes that a part can have. One that never ends has none. */
export const outcomesOf = (part: Part): ReadonlyArray<string> => {
  switch (part.kind) {
    case "activity":
      return [part.failures > part.retries ? failed + part.name : part.name]
    case "signal":
      return part.time === "never" ? [] : [part.fails ? failed + part.name : part.name]
    case "sleep":
      return part.millis === endlessMillis ? [] : [part.name]
    case "item":
      return [part.fails ? failed + part.name : part.name]
    case "child":
      return outcomesOf(part.program.body)
    case "catch":
      return outcomesOf(part.first).map((one) => isFailure(one) ? caught(one.slice(failed.length)) : one)
    case "sequence":
    case "parallel": {
      const [first, second] = [outcomesOf(part.first), outcomesOf(part.second)]
      const pairs = first.flatMap((a) => isFailure(a) ? [a] : second.map((b) => isFailure(b) ? b : both(a, b)))
      return [...new Set([...pairs, ...[...first, ...part.kind === "parallel" ? second : []].filter(isFailure)])]
    }
    default:
      return [...outcomesOf(part.first), ...outcomesOf(part.second)]
  }
}
