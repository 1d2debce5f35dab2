/** An index over one field of the state. The model has that field, and a query must agree with it at some moment. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../../src/durable/actors/DurableActors.js"
import type { Finding } from "../../Finding.js"
import type { Feature, Part, Run } from "../Feature.js"
import { Model } from "../Model.js"
import { type Action, stampAfter } from "../Plan.js"
import { compare, drawRange, type Key, keys, matches } from "../ranges.js"
import type { Replay, Window } from "../Replay.js"
import { type Edition, type Release, releaseWithMigration, type State } from "../Specimen.js"

/** In half of the variants, the second release gives the index another meaning. */
const versionOf = ({ index, number, variant }: Edition): number =>
  index === "pairs" || (number > 1 && variant % 2 === 1) ? 2 : 1

/** In two thirds of the variants, a state without a label has a value too. So the initial state has one once it is stored. */
const valueOf = (edition: Edition, label = edition.variant % 3 === 0 ? undefined : 0): Key | undefined =>
  label === undefined
    ? undefined
    : keys[edition.index === "pairs" ? "pairs" : "words"].at(versionOf(edition) === 1 ? label : -1 - label)

interface Query {
  readonly release: Release
  readonly range: DurableActor.Range<Key>
  /** The actors that had a stored state when it began, as far as it has asked. */
  readonly stored: ReadonlyArray<string>
  readonly found: Array<DurableActors.Found<State>>
  /** Whether it has come to the end of its range. */
  isWhole: boolean
}

export class Indexes implements Part {
  readonly model = new Model<"label", number>("at the end of the step")

  constructor(private readonly run: Run) {}

  readonly draw = (): ReadonlyArray<Action> => {
    const { draws } = this.run.script
    return this.label(draws.chance(0.15) ? undefined : draws.between(1, 9))
  }

  label(label: number | undefined): Array<Action> {
    return [{
      text: `label ${label}`,
      changes: "state",
      perform: ({ state }) => void (label === undefined ? delete state["label"] : state["label"] = label),
      expect: () => void (label === undefined ? this.model.draft.delete("label") : this.model.draft.set("label", label))
    }]
  }

  /**
   * Reads a range in pages, at a host. Returns why it has failed. The model cannot tell whether a state without a label is
   * stored, so it first asks that for the `watched` actors.
   */
  query(
    rangeAt: (release: Release) => DurableActor.Range<Key>,
    watched: ReadonlyArray<string> = [],
    { maxPages = 5, nodes = this.run.fleet.hosts } = {}
  ): Effect.Effect<string | undefined> {
    const { fleet, history, stage: { count, draws, violation } } = this.run
    const read = (release: Release) =>
      Effect.gen({ self: this }, function*() {
        if (release.index === "none") return undefined
        const range = rangeAt(release)
        const judge = history.look()
        const hasState = (actor: string) =>
          Effect.flatMap(DurableActor.ref(release.type, actor), DurableActor.stateJson).pipe(Effect.map(Option.isSome))
        // an earlier release cannot read a converted state
        const asks = valueOf(release, undefined) !== undefined && release.number >= fleet.release
        const stored = yield* Effect.filter(asks ? watched : [], hasState)
        const query: Query = { release, range, stored, found: [], isWhole: false }
        // actors that keep moving forward could make it endless
        for (let pages = 0; !query.isWhole && pages < maxPages; pages++) {
          const options = { ...range as DurableActor.Range<string>, cursor: query.found.at(-1)?.cursor }
          const page = [...yield* Stream.runCollect(DurableActors.find(release.type, "label", options))]
          if (pages > 0) count("a query continues from a cursor")
          if (page.length > (range.limit ?? Infinity)) violation("a query keeps its limit", JSON.stringify(range))
          for (const one of page) query.found.push(one)
          query.isWhole = page.length < (range.limit ?? Infinity)
          const soFar = { ...query, found: [...query.found] }
          judge((replay, window) => this.judgeQuery(soFar, replay, window))
        }
        return undefined
      })
    const explain = (
      error: DurableActors.QueryRefused | { readonly _tag: "ActorStoreError"; readonly message: string }
    ) => {
      const isExplained = error._tag === "ActorStoreError" || error.reason === "Building" ||
        (error.reason === "Unreadable" && fleet.release === releaseWithMigration)
      if (error._tag === "QueryRefused") count("a query is refused")
      if (!isExplained) violation("a query fails for a reason", error.message)
      return Effect.succeed(error.message)
    }
    const attempt = fleet.at(draws.pick(nodes), (release) => Effect.catch(read(release), explain))
    return Effect.map(attempt, Option.getOrElse(() => "its host is down"))
  }

  private *judgeQuery(query: Query, replay: Replay, window: Window): Iterable<Finding> {
    const { found, isWhole, range, release, stored } = query
    const fits = (label: number | undefined) => {
      const value = valueOf(release, label)
      return value !== undefined && matches(range, value)
    }
    const law = "a query agrees with the model"
    const subject = `${JSON.stringify(range)} gave ${JSON.stringify(found.map(({ id, state }) => [id, state]))}`
    const steady = new Set<string>()
    for (const actor of this.run.design.actors) {
      const steps = replay.during(actor, window)
      const labels = new Set(steps.map((step) => this.model.after(step).get("label")))
      const own = found.filter(({ id }) => id === actor)
      const isStale = ({ label, last = label === undefined ? 0 : undefined }: State) =>
        !steps.some((step) => stampAfter(step) === last && this.model.after(step).get("label") === label)
      if (own.some(({ state }) => !fits(state["label"]) || isStale(state))) {
        yield [law, `${actor} has had the labels ${[...labels]} from step ${steps[0]?.id} on, but ${subject}`]
      }
      // a query is no snapshot, so an actor whose value changes may be missing or appear twice
      if (labels.size > 1) continue
      steady.add(actor)
      const [label] = labels
      const exists = label !== undefined || (stored.includes(actor) && !steps.slice(1).some((one) => one?.plan.deletes))
      if (own.length > 1 || (own.length === 0 && isWhole && exists && fits(label))) {
        yield [law, `${actor} has the label ${[...labels]}, but ${subject}`]
      }
    }
    const values = found.filter(({ id }) => steady.has(id)).map(({ state }) => valueOf(release, state["label"]) ?? "")
    if (values.some((value, i) => i > 0 && compare(values[i - 1]!, value) * (range.reverse ? -1 : 1) > 0)) {
      yield ["a query is sorted", subject]
    }
  }

  /** Queries the value that an actor has, while a step gives it another. */
  private chase(actor: string): Effect.Effect<unknown> {
    const { clients, lags, script, script: { draws } } = this.run
    const call = (label: number) =>
      clients.call(Object.assign(script.plain(actor, "ask"), { actions: this.label(label) }))
    const [label, bound] = [draws.between(1, 9), draws.pick(["equals", "equals", "from", "to"])]
    const query = this.query((release) => ({ [bound]: valueOf(release, label) }))
    return Effect.andThen(call(label), lags.race(query, call(draws.between(1, 9))))
  }

  readonly probe = (actor: string) => {
    if (!this.run.design.isRepeated && this.run.script.draws.chance(0.4)) return this.chase(actor)
    const { draws } = this.run.stage
    const { limit, reverse, ...bounds } = drawRange(draws, "words")
    const range = { ...draws.chance(0.5) && bounds, limit, reverse }
    return this.query(() => range, [actor])
  }

  readonly overwrite = this.draw

  readonly observe = (actor: string) => this.query(() => ({}), [actor])

  readonly audit = Effect.suspend(() => this.query(() => ({}), this.run.design.actors))

  readonly isInUse: Part["isInUse"] = ({ before }) => this.model.after(before).size > 0
}

export const indexes: Feature = {
  name: "indexes",
  share: 0.6,
  laws: {
    "crash": "A query sees each answered step, and no value of a lost one.",
    "handover": "An actor with a steady value appears once and in order, whichever host owns it.",
    "sleep": "A query finds an actor that sleeps, and its next step replaces its entry.",
    "deletion": "A deleted actor leaves the index with its step.",
    "pause": "A query finds a paused actor.",
    "retry": "The crashed attempts have left no entry.",
    "deploy": "A changed index refuses queries until it is complete, and then has every actor.",
    "rollback": "The earlier index is built again, and never answers from the entries of the later one.",
    "restore": "The index agrees with the restored states.",
    "full store": "A refused step leaves the entry of its actor as it was.",
    "slow commit": "An entry changes in the same commit as its state."
  },
  declare: (edition) => ({
    fields: ["label"],
    indexes: edition.index === "none"
      ? {}
      : { label: { version: versionOf(edition), value: (state) => valueOf(edition, (state as State)["label"]) } }
  }),
  begin: (run) => new Indexes(run)
}
