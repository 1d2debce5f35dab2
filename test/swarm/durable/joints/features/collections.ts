/** Collections. The model is one plain map of all rows, which each read sorts and filters by the rules of the manual. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"
import { untyped } from "../../../../../src/network/codec/tree/Schemas.js"
import { together } from "../../../workloads/callers.js"
import type { Feature, Part, Run } from "../Feature.js"
import { slowCommitMillis } from "../Lags.js"
import { Model } from "../Model.js"
import type { Action, Context, Plan, Step } from "../Plan.js"
import { compare, drawRange, type Key, keys, matches, type Name, names } from "../ranges.js"
import type { Edition, Rows } from "../Specimen.js"
import { probeView } from "./views.js"

interface Value {
  number: number
  /** Release 1 of the specimen does not know this field, and must carry it when it replaces the row. */
  extra?: number
  remark?: number
  padding?: string
}

type Row = readonly [name: Name, key: Key, number: number, extra: number | undefined]

interface Read extends Action {
  readonly perform: (context: Context) => Effect.Effect<unknown>
}

const rowsIn = ({ self }: Context, name: Name) => self.collections[name] as DurableActor.Collection<Key, Value>

const extraIn = ({ release }: Context) => release.extra ?? "extra"

/** The value of a row that a migration has moved out of the state. Together they exceed a small step, and a small commit. */
export const movedValue = { number: 0, padding: "-".repeat(1_000) }

export const placeOf = (name: Name, key: Key): string => `${name} ${JSON.stringify(key)}`

/** Returns the number in a value, and then spoils the value. That does no harm, because the handler was given a copy. */
const take = ({ release }: Context, value: Value): number => {
  const number = value.number / release.unit
  value.number = -1
  return number
}

const heldReadMillis = 250

export class Collections implements Part {
  readonly model = new Model<string, Row>("at the end of the step")
  /** The collections and keys of this run. They are few, so that reads meet the pending writes of the same rows. */
  private readonly pools: ReadonlyArray<readonly [Name, ReadonlyArray<Key>]>
  private count = 0

  /** With `showsAll`, a range compares all fields of its rows. */
  constructor(private readonly run: Run, private readonly showsAll = false) {
    const { draws } = run.stage
    this.pools = draws.shuffled(names).slice(0, draws.pick([1, 1, 2]))
      .map((name) => [name, draws.shuffled<Key>(keys[name]).slice(0, draws.size(3, 12))])
  }

  private selected(name: Name, range: DurableActor.Range<Key>): ReadonlyArray<readonly [Key, number]> {
    const rows = [...this.model.draft.values()].filter(([own, key]) => own === name && matches(range, key))
    rows.sort(([, a], [, b]) => compare(a, b) * (range.reverse === true ? -1 : 1))
    return rows.slice(0, range.limit).map(([, key, number]) => [key, number])
  }

  get(name: Name, key: Key): Read {
    return {
      text: `get ${placeOf(name, key)}`,
      perform: (context: Context) =>
        Effect.map(
          rowsIn(context, name).get(key),
          Option.match({ onNone: () => null, onSome: (value) => [take(context, value), value[extraIn(context)]] })
        ),
      expect: ({ release }) => {
        const row = this.model.draft.get(placeOf(name, key))
        return row && [row[2], release > 1 ? row[3] : undefined]
      }
    }
  }

  /** A few writes repeat a value, and so may change nothing. */
  set(name: Name, key: Key, number = this.run.script.draws.chance(0.15) ? 1 : ++this.count + 1): Action {
    return {
      text: `set ${placeOf(name, key)} to ${number}`,
      changes: "other",
      perform: (context) => {
        const value = {
          number: number * context.release.unit,
          ...context.release.number > 1 && { [extraIn(context)]: number }
        }
        rowsIn(context, name).set(key, value)
        take(context, value)
      },
      expect: ({ release }) => {
        const [{ draft }, place] = [this.model, placeOf(name, key)]
        draft.set(place, [name, key, number, release > 1 ? number : draft.get(place)?.[3]])
      }
    }
  }

  remove(name: Name, key: Key): Action {
    return {
      text: `remove ${placeOf(name, key)}`,
      changes: "other",
      perform: (context) => rowsIn(context, name).remove(key),
      expect: (step) => this.drop(name, key, step)
    }
  }

  /** Release 1 must save a copy of a row that has a field which it does not know. */
  private drop(name: Name, key: Key, { id, release }: Step): void {
    const value = this.model.draft.get(placeOf(name, key))?.[3]
    if (release === 1 && value !== undefined) this.run.losses.draft.set({ field: "extra", value, collection: name }, id)
    this.model.draft.delete(placeOf(name, key))
  }

  clear(name: Name): Action {
    return {
      text: `clear ${name}`,
      changes: "other",
      perform: (context) => rowsIn(context, name).clear(),
      expect: ({ id }) => {
        for (const [key] of this.selected(name, {})) this.model.draft.delete(placeOf(name, key))
        // it reads no row, and replaces those removals of its step whose rows are not read yet
        const { draft } = this.run.losses
        for (const [loss, by] of Array.from(draft)) {
          if (loss.collection !== name || by !== id) continue
          draft.delete(loss)
          draft.set({ ...loss, isOptional: true }, id)
        }
      }
    }
  }

  size(name: Name): Action {
    const expect = () => this.selected(name, {}).length
    return { text: `size of ${name}`, perform: (context) => rowsIn(context, name).size, expect }
  }

  /** With `removes`, it takes the rows out, as the consumer of a queue does. */
  range(name: Name, range: DurableActor.Range<Key>, removes = false): Read {
    return {
      text: `${removes ? "take" : "range"} ${name} ${JSON.stringify(range)}`,
      ...removes && { changes: "other" },
      perform: (context) =>
        Effect.map(rowsIn(context, name).range(range), (rows) => {
          for (const [key] of removes ? rows : []) rowsIn(context, name).remove(key)
          const rest = (value: Value) => this.showsAll ? [value[extraIn(context)], value.padding?.length] : []
          return rows.map(([key, value]) => [key, take(context, value), ...rest(value)])
        }),
      expect: (step) => {
        const rest = (key: Key, number: number) => [
          step.release > 1 ? this.model.draft.get(placeOf(name, key))![3] : undefined,
          number === movedValue.number ? movedValue.padding.length : undefined
        ]
        const rows = this.selected(name, range).map((row) => [...row, ...this.showsAll ? rest(...row) : []] as const)
        for (const [key] of removes ? rows : []) this.drop(name, key, step)
        return rows
      }
    }
  }

  /** Begins a read, and does not wait for it. Its old rows may arrive after later writes, and must not replace them. */
  private abandon({ perform, text }: Read): Action {
    return {
      text: `abandon ${text}`,
      perform: (context) => {
        this.run.lags.holdNextRead(this.run.stage.draws.between(slowCommitMillis, heldReadMillis))
        return Effect.andThen(Effect.forkDetach(Effect.exit(perform(context))), Effect.sleep(1))
      }
    }
  }

  /** Writes a row while another fiber of the step reads it. That read may give either value, and the next one only the new. */
  private race(name: Name, key: Key): Action {
    const [get, set] = [this.get(name, key), this.set(name, key)]
    return {
      text: `${set.text} during its read`,
      changes: "other",
      perform: (context) =>
        Effect.gen(function*() {
          const reader = yield* Effect.forkChild(get.perform(context))
          yield* Effect.sleep(1)
          set.perform(context)
          yield* Fiber.await(reader)
          return yield* get.perform(context)
        }),
      expect: (step, seen) => set.expect!(step, seen) ?? get.expect!(step, seen)
    }
  }

  private drawOne([name, pool] = this.run.script.draws.pick(this.pools)): ReadonlyArray<Action> {
    const { draws } = this.run.script
    const key = draws.pick(pool)
    const whole = () => ({ reverse: draws.chance(0.3), limit: draws.pick([1, 2, 3, undefined]) })
    const choices: ReadonlyArray<readonly [weight: number, () => Action | ReadonlyArray<Action>]> = [
      [8, () => this.set(name, key)],
      [2, () => pool.map((one) => this.set(name, one))],
      [4, () => this.remove(name, key)],
      [1, () => this.clear(name)],
      [8, () => this.get(name, key)],
      [3, () => this.size(name)],
      [3, () => this.range(name, drawRange(draws, name))],
      [4, () => this.range(name, whole())],
      [3, () => this.range(name, { ...whole(), limit: draws.between(1, 3) }, true)],
      [2, () => this.abandon(draws.chance(0.5) ? this.get(name, key) : this.range(name, whole()))],
      [1, () => this.race(name, key)]
    ]
    return [draws.pick(choices.flatMap(([weight, make]) => Array.from({ length: weight }, () => make)))()].flat()
  }

  readonly draw = () => Array.from({ length: this.run.script.draws.between(1, 3) }, () => this.drawOne()).flat()

  /** The single rows come first, because a range would refresh the cache. */
  readonly inspect = () =>
    this.pools.flatMap(([name, pool]) => [
      ...pool.slice(0, 4).map((key) => this.get(name, key)),
      this.size(name),
      this.range(name, {})
    ])

  readonly overwrite = () =>
    this.pools.flatMap(([name, pool]) =>
      pool.slice(0, 4).map((key) => this.run.script.draws.chance(0.25) ? this.remove(name, key) : this.set(name, key))
    )

  /**
   * Lets some short steps use a few rows while commits are slow, so that each one reads beside the pending writes of the
   * last ones. A later step reads what they have left in the cache.
   */
  private burst(actor: string): Effect.Effect<unknown> {
    const { clients, design, lags, script, script: { draws } } = this.run
    const [name, all] = draws.pick(this.pools)
    const pool = draws.shuffled(all).slice(0, draws.between(1, 4))
    const call = (actions: ReadonlyArray<Action>) => {
      const plan = Object.assign(script.plain(actor, "ask"), { stamps: false })
      plan.actions = [...actions]
      return clients.call(plan)
    }
    const [isQueue, reverse] = [draws.chance(0.5), draws.chance(0.3)]
    // the rows that a queue has just given away come back, while the store may still have them
    const head = all.toSorted((a, b) => compare(a, b) * (reverse ? -1 : 1)).slice(0, 2)
    const ofQueue = () =>
      draws.pick([
        () => [this.range(name, { reverse, limit: 1 }, true)],
        () => [this.range(name, { reverse, limit: 1 }), this.set(name, draws.pick(head))],
        () => [this.range(name, { reverse, limit: 1 }), this.set(name, draws.pick(head))],
        () => [this.range(name, { reverse, limit: 1 }, true)],
        () => [this.range(name, { reverse, limit: draws.between(1, 2) }, draws.chance(0.5))],
        () => [this.set(name, draws.pick(all))],
        () => [this.abandon(this.range(name, { reverse })), ...pool.map((key) => this.set(name, key))],
        () => this.drawOne([name, all])
      ])()
    const gets = () => pool.map((key) => this.get(name, key))
    const ofRows = () => [
      ...draws.chance(0.4) ? gets() : [],
      ...this.drawOne([name, pool]),
      ...this.drawOne([name, pool])
    ]
    const fill = call((isQueue ? all : pool).map((key) => this.set(name, key)))
    const steps = Array.from({ length: draws.between(4, 7) }, () => call(isQueue ? ofQueue() : ofRows()))
    const spread = draws.size(20, 4 * slowCommitMillis)
    const overlapping = steps.map((step) => Effect.delay(step, draws.between(0, spread)))
    return Effect.all([
      fill,
      design.isRepeated ? Effect.all(steps) : lags.slowly(2 * slowCommitMillis, together(overlapping)),
      Effect.delay(call([...gets(), this.range(name, { reverse })]), draws.between(0, heldReadMillis))
    ])
  }

  readonly probe = (actor: string) => {
    const { draws } = this.run.script
    if (draws.chance(0.55)) return this.burst(actor)
    const [name, pool] = draws.pick(this.pools)
    const key = draws.pick(pool)
    const write = (plan: Plan) => plan.actions.push(draws.chance(0.7) ? this.set(name, key) : this.remove(name, key))
    return probeView(this.run, actor, write, (before, after) => {
      return this.model.after(before).get(placeOf(name, key))?.[2] !==
        this.model.after(after).get(placeOf(name, key))?.[2]
    })
  }

  readonly isInUse: Part["isInUse"] = ({ before }) => this.model.after(before).size > 0
}

export const collectionsOf = ({ extra = "extra", number }: Edition, fields = {}): Rows => {
  const value = Schema.Struct({
    number: Schema.Int,
    ...number > 1 && { [extra]: Schema.optional(Schema.Int) },
    ...fields
  })
  // each collection gets only its own keys
  const mapOf = (key: Schema.Top) =>
    DurableActor.map(untyped(key) as Schema.Codec<Key>, untyped(value) as Schema.Codec<Value>)
  return {
    numbers: mapOf(Schema.Number),
    words: mapOf(Schema.String),
    pairs: mapOf(Schema.Tuple([Schema.String, Schema.Date]))
  }
}

export const collections: Feature = {
  name: "collections",
  share: 0.85,
  laws: {
    "crash": "Rows, sizes and views are those of the committed steps, and no cached row of a lost step returns.",
    "handover": "An owner that gets an actor back reads what the owner in between has written.",
    "sleep": "An actor that has slept reads the same rows, ranges and sizes.",
    "deletion": "All collections are empty after the step, also of the rows that it has written itself.",
    "pause": "A pause changes no row.",
    "retry": "The crashed attempts have left no row, and the resent message writes its rows once.",
    "deploy": "The new release reads each row, and a migration converts it exactly once.",
    "rollback": "The earlier release reads the rows that the later one has written.",
    "restore": "The rows and sizes belong to the same moment as the state.",
    "full store": "A refused step leaves no row in the store or in the cache.",
    "slow commit": "Reads, ranges and views see the writes of earlier steps, although those are not durable yet."
  },
  declare: (edition) => {
    const convert = (row: unknown): Value => ({ ...row as Value, number: 10 * (row as Value).number })
    return {
      collections: collectionsOf(edition),
      migrateRows: { numbers: convert, words: convert, pairs: convert }
    }
  },
  begin: (run) => new Collections(run)
}
