/** The handlers of the actors with collections. They do each action to the collection and to the model, and compare reads. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Actor from "../../../actor/Actor.js"
import type { Collection, Self } from "../../../durable/DurableActor.js"
import { day, type Stage } from "../Setting.js"
import { declare, Ring, type State, type Value, type Variant } from "./declarations.js"
import { compare, drawRange, type Key, keys, matches, type Name } from "./keys.js"
import { type Contents, empty, type Model, type Step } from "./Model.js"

export const writes = ["set", "set", "replace", "replace", "fill", "remove", "remove", "remove"] as const
export const reads = ["get", "get", "size", "range", "range"] as const

type Write = (typeof writes)[number] | "clear" | "remind" | "cancel"
type Read = (typeof reads)[number] | "all"

export interface Plan {
  readonly actions: ReadonlyArray<readonly [Write | Read, Name]>
  /** The key of all actions. By default each draws one. */
  readonly key?: Key
  readonly end: "reply" | "delete" | "failure" | "throw" | "hang" | "oversize"
}

/** This actor never changes its state. A row has the number of its last step. */
export const still = "still"

type Own = Self<Ring, never, never> & {
  readonly collections: Record<Name, Collection<Key, Value>> & { readonly last: Collection<boolean, number> }
}

const isRead = (kind: Write | Read): kind is Read => kind === "all" || reads.some((read) => read === kind)

export const behaviorOf = (
  stage: Stage,
  model: Model,
  plans: ReadonlyArray<Plan>,
  variant: Variant,
  onStep: (step: Step) => void
) =>
  declare(variant).on((self) => {
    const begin = (state: State, last: number, key?: Key) => {
      const step = model.begin(self.id, last)
      onStep(step)
      return new Execution(stage, model, variant, self, state, step, key)
    }
    return {
      Ring: (state, ring) => begin(state, state.last).ring(ring),
      Use: (state, { plan }) => {
        const { actions, end, key } = plans[plan]! // its caller has added it
        if (self.id !== still && !actions.some(([kind]) => isRead(kind))) {
          const execution = begin(state, state.last, key)
          for (const [kind, name] of actions) if (!isRead(kind)) execution.write(kind, name)
          return execution.end(end)
        }
        return Effect.gen(function*() {
          const last = self.id === still
            ? Option.getOrElse(yield* self.collections.last.get(true), () => 0)
            : state.last
          const execution = begin(state, last, key)
          for (const [kind, name] of actions) {
            if (isRead(kind)) yield* execution.read(kind, name)
            else execution.write(kind, name)
          }
          const result = execution.end(end)
          return "next" in result ? result : yield* result
        })
      }
    }
  })

class Execution {
  private readonly draft: Contents
  private hasWritten = false
  private readonly latest: Partial<Record<Name, Key>> = {}

  constructor(
    private readonly stage: Stage,
    private readonly model: Model,
    private readonly variant: Variant,
    private readonly self: Own,
    private readonly state: State,
    private readonly step: Step,
    private readonly key: Key | undefined
  ) {
    const { before: { label, reminders, rows }, id, number } = step
    const next = id !== still && stage.draws.chance(label < 0 ? 0.8 : 0.25) ? stage.draws.between(-1, 11) : label
    this.draft = { last: number, label: next, rows: { ...rows }, reminders: new Map(reminders) }
  }

  read(kind: Read, name: Name): Effect.Effect<void> {
    const {
      draft: { rows: { [name]: rows } },
      self: { collections: { [name]: real } },
      stage: { draws },
      variant: { field }
    } = this
    const shown = (all: typeof rows, note: Variant["field"]) =>
      JSON.stringify(all.map(([key, value]) => [key, value.by, value.padding.length, note && value[note]]))
    const expect = (argument: unknown, expected: typeof rows) => (found: typeof rows) =>
      this.expect(
        `${kind} ${JSON.stringify(argument)} of ${name}`,
        shown(found, field),
        shown(expected, field && "note")
      )
    if (kind === "size") return Effect.map(real.size, (size) => this.expect(`the size of ${name}`, size, rows.length))
    if (kind === "get") {
      const key = this.keyOf(name)
      const found = Effect.map(real.get(key), (value) => Option.toArray(value).map((one) => [key, one] as const))
      return Effect.map(found, expect(key, rows.filter(([other]) => compare(key, other) === 0)))
    }
    const range = kind === "all" ? {} : drawRange(draws, name)
    const sorted = rows.filter(([key]) => matches(range, key)).sort(([a], [b]) =>
      compare(a, b) * (range.reverse ? -1 : 1)
    )
    return Effect.map(real.range(range), expect(range, sorted.slice(0, range.limit)))
  }

  /** It prefers the key that was just used, and those that have rows. */
  private keyOf(name: Name): Key {
    const { draft: { rows }, latest, stage: { draws } } = this
    const present = rows[name].length > 0 ? draws.pick(rows[name])[0] : undefined
    return latest[name] = this.key ?? draws.pick([latest[name] ?? rows[name].at(-1)?.[0], present, undefined]) ??
      draws.pick<Key>(keys[name])
  }

  private expect(what: string, found: unknown, expected: unknown): void {
    if (found !== expected) this.step.problem ??= `${what} is ${found}, and not ${expected}`
  }

  write(kind: Write, name: Name): void {
    const { draft: { last: by, rows }, self: { collections: { [name]: real } }, stage: { tell }, variant: { field } } =
      this
    this.hasWritten = true
    if (kind === "remind" || kind === "cancel") return this.remind(kind)
    if (kind === "clear") {
      tell(`step ${by}: clear ${name}`)
      rows[name] = []
      return real.clear()
    }
    for (let left = kind === "fill" ? 5 : 1; left > 0; left--) {
      const key = this.keyOf(name)
      const old = rows[name].find(([other]) => compare(key, other) === 0)
      tell(`step ${by}: ${kind} ${JSON.stringify(key)} in ${name}`)
      rows[name] = rows[name].filter((row) => row !== old)
      if (!field && old?.[1].note !== undefined && (kind === "remove" || kind === "replace")) this.model.losses++
      if (kind === "remove") return real.remove(key)
      if (kind === "replace") real.remove(key)
      real.set(key, { by, padding: "", ...field && { [field]: by } })
      // a host carries the field that it does not know
      rows[name] = [...rows[name], [key, {
        by,
        padding: "",
        note: field ? by : kind === "replace" ? undefined : old?.[1].note
      }]]
    }
  }

  private remind(kind: "remind" | "cancel"): void {
    const { draft: { last: by, reminders }, self, stage: { count, draws, now, setting: { beginning, tempo } } } = this
    for (let left = 10; left > 0; left--) {
      const [name, isNear] = [`${draws.between(1, 40)}`, draws.chance(0.1)]
      if (kind === "cancel") {
        self.cancel(name)
        reminders.delete(name)
      } else {
        const at = new Date(beginning + now() + (isNear ? draws.size(1, 8 * tempo) : 1_000 * day))
        self.remind(name, { at }, new Ring({ name, by }))
        reminders.set(name, { by, isNear })
      }
    }
    if (reminders.size > 16) count("an actor has over 16 reminders")
  }

  ring({ by, name }: Ring): State {
    const { reminders } = this.draft
    this.expect(`the reminder ${name}`, JSON.stringify({ by, isNear: true }), JSON.stringify(reminders.get(name)))
    reminders.delete(name)
    return this.keep()
  }

  private keep(): State {
    const { label, last } = this.step.after = this.draft
    if (this.self.id !== still) return { last, label }
    this.self.collections.last.set(true, last)
    return this.state
  }

  end(end: Plan["end"]) {
    const { self, step } = this
    this.stage.tell(`step ${step.number} ends: ${end}`)
    if (end === "throw") throw new Error("a planted crash")
    if (end === "hang") return Effect.never
    if (end === "failure") return Effect.fail(step.number)
    if (end === "oversize") {
      for (const key of keys.words) self.collections.words.set(key, { by: step.number, padding: "-".repeat(1_000) })
    }
    const next = this.hasWritten ? this.keep() : this.state
    if (end === "delete") {
      self.delete()
      step.after = empty
    }
    return Actor.reply(step.number, next)
  }
}
