/** Events and their subscribers. The model has all events of an actor by their numbers, also those that are no longer kept. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"
import { actorRow } from "../../../../../src/durable/actors/internal/rows/records.js"
import { actorKey, purgedKey } from "../../../../../src/durable/actors/internal/rows/rowKeys.js"
import { eventOffsetKey, noteIn } from "../../../../../src/durable/actors/internal/stores/lineage.js"
import { together } from "../../../workloads/callers.js"
import type { Finding } from "../../Finding.js"
import { minute } from "../../Setting.js"
import type { Feature, Part, Run } from "../Feature.js"
import { Model } from "../Model.js"
import type { Action, Plan, Step } from "../Plan.js"
import type { Replay, Window } from "../Replay.js"
import { caller } from "../setting.js"

const keptEventsOf = (variant: number): number => [3, 8, 1_000][variant % 3]!

interface Subscription {
  readonly actor: string
  readonly after: number
  readonly events: Array<DurableActor.Numbered<number>>
  lost: DurableActor.EventsLost | undefined
}

/** Call it after a restore, before a node starts. */
export const noteRestoredEvents = ({ design: { actors }, fleet, history }: Run): void => {
  const [rows, notes] = [new Map(fleet.store!.rowsOf("actors")), fleet.store!.members]
  const events = new Map(actors.map((actor) => {
    const key = actorKey("Specimen", actor)
    const row = rows.get(key) ?? rows.get(purgedKey(key))
    return [actor, row === undefined ? 0 : actorRow.decode(row).lastEvent]
  }))
  history.restores.push({ clock: history.clock, events, offset: noteIn({ members: notes }, eventOffsetKey) })
}

export class Events implements Part {
  readonly model = new Model<number, { readonly event: number; readonly by: Step; readonly returned: number }>("never")
  /** For each actor, the numbers that `publish` has returned, also in steps that were lost. */
  private readonly numbers = new Map<string, Array<{ readonly number: number; readonly step: number }>>()
  /** For each actor, the numbers that subscribers have got. A restore may have lost their events. */
  private readonly positions = new Map<string, Array<number>>()
  private count = 0

  constructor(private readonly run: Run) {
    for (const actor of run.design.actors) {
      this.numbers.set(actor, [])
      this.positions.set(actor, [0])
    }
  }

  /** With `namesStep`, the event is the number of its step, so that a subscriber can prove that step. */
  publish({ actor }: Plan, namesStep = false): Action {
    const [serial, numbers] = [++this.count, this.numbers.get(actor)!]
    const eventOf = ({ id }: Step) => namesStep ? id : serial
    return {
      text: `publish ${serial}`,
      changes: "other",
      perform: ({ self, step }) => {
        const number = self.publish(eventOf(step))
        numbers.push({ number, step: step.id })
        return number
      },
      expect: (step, seen) => {
        const [{ draft }, event] = [this.model, eventOf(step)]
        const [stored, previous] = [...draft].at(-1) ?? [0, undefined]
        const last = previous?.by === step ? previous.returned : stored
        const restore = this.run.history.episodes.findLast(({ kind, to }) => kind === "restore" && to < step.id)
        // the first event after a restore may have any number above all earlier ones
        const number = restore === undefined || (previous?.by.id ?? 0) > restore.to
          ? last + 1
          : Math.max(Number(seen), ...numbers.map((one) => one.step <= restore.to ? one.number + 1 : 0))
        // a step that a backup has only as a prepared one gets new numbers when it is applied
        const later = this.run.history.restores.findLast(({ clock, events }) =>
          step.plan.way === "part" && step.id <= clock && (events.get(actor) ?? 0) <= draft.size
        )
        draft.set(later === undefined ? number : later.offset + draft.size + 1, { event, by: step, returned: number })
        return number
      }
    }
  }

  readonly draw = (plan: Plan) =>
    Array.from({ length: this.run.script.draws.pick([1, 1, 3]) }, () => this.publish(plan))
  readonly wake = (plan: Plan, isFirst: boolean) => isFirst ? [this.publish(plan)] : []
  readonly inspect = (plan: Plan) => [this.publish(plan)]

  /** Follows an actor up to a number, or for a time. */
  private follow(actor: string, after: number, until: number, millis: number): Effect.Effect<Subscription> {
    const { fleet, history, stage: { draws, now, tell } } = this.run
    return Effect.gen({ self: this }, function*() {
      const subscription: Subscription = { actor, after, events: [], lost: undefined }
      const judge = history.look()
      const node = until < Infinity ? caller : draws.pick([caller, ...fleet.hosts])
      yield* fleet.at(
        node,
        ({ type }) =>
          Effect.flatMap(DurableActor.ref(type, actor), (ref) =>
            DurableActor.events(ref, { after }).pipe(
              Stream.takeUntil(({ number }) => number >= until),
              Stream.runForEach((one) => Effect.sync(() => subscription.events.push(one))),
              Effect.catch((error) => Effect.sync(() => error._tag === "EventsLost" && (subscription.lost = error))),
              Effect.timeoutOption(millis)
            ))
      )
      const endedAt = now()
      tell(`a subscriber of ${actor} has got ${JSON.stringify(subscription)}`)
      for (const { number } of subscription.events) this.positions.get(actor)!.push(number)
      judge((replay, window) => this.judgeSubscription(subscription, endedAt, replay, window))
      return subscription
    })
  }

  private *judgeSubscription(
    { actor, after, events, lost }: Subscription,
    endedAt: number,
    replay: Replay,
    window: Window
  ): Iterable<Finding> {
    const { design, history } = this.run
    const versions = replay.during(actor, window).map((step) => this.model.after(step))
    const [oldest, newest, kept] = [versions[0]!, versions.at(-1)!, keptEventsOf(design.variant)]
    const log = [...newest].map(([number, { event }]) => ({ number, event }))
    const start = log.filter(({ number }) => number <= after).length
    const isKnown = after === 0 || newest.has(after) || newest.has(after + 1)
    const expected = isKnown && start >= oldest.size - kept ? log.slice(start, start + events.length) : []
    const subject = `a subscriber of ${actor} after ${after}`
    if (events.some(({ event, number }, i) => expected[i]?.number !== number || expected[i].event !== event)) {
      yield ["events agree with the model", `${subject} got ${JSON.stringify(events)}, not ${JSON.stringify(expected)}`]
    }
    // a deletion removes only the events up to its own step, and not those of an actor that is created again
    const deletion = replay.stepsAt(actor).findLast(({ beganAt, id, outcome, plan }) =>
      plan.deletes && outcome === "success" && id <= window.last &&
      (endedAt - beganAt >= minute || history.has("full store"))
    )
    const mayBeGone = Math.max(newest.size - kept, this.model.after(deletion).size)
    if (lost === undefined) return
    const gone = log.filter(({ number }) => number < lost.first).length
    if (gone > mayBeGone || (isKnown && start + events.length >= mayBeGone)) {
      yield ["events are kept", `${subject}: ${lost.message}`]
    }
  }

  readonly probe = (actor: string) => {
    const { draws, setting: { tempo } } = this.run.stage
    const positions = this.positions.get(actor)!
    const after = draws.chance(0.6) ? positions.at(-1)! : draws.pick(positions)
    return Effect.flatMap(
      this.follow(actor, after, Infinity, draws.size(tempo / 4, 2 * tempo)),
      ({ lost }) => lost === undefined ? Effect.void : this.follow(actor, lost.first - 1, Infinity, tempo)
    )
  }

  /** Reads all kept events, up to the one that the last inspection has published. */
  readonly audit = Effect.suspend(() => {
    let obstacle: string | undefined
    const read = (actor: string) =>
      Effect.gen({ self: this }, function*() {
        const [until, millis] = [this.numbers.get(actor)!.at(-1)!.number, 20 * this.run.design.tempo]
        const all = yield* this.follow(actor, 0, until, millis)
        const { events } = all.lost === undefined ? all : yield* this.follow(actor, all.lost.first - 1, until, millis)
        if (!events.some(({ number }) => number === until)) obstacle = `the event ${until} of ${actor} does not arrive`
      })
    return Effect.map(together(this.run.design.actors.map(read)), () => obstacle)
  })

  readonly isInUse: Part["isInUse"] = ({ before }) => this.model.after(before).size > 0
}

export const events: Feature = {
  name: "events",
  share: 0.7,
  laws: {
    "crash": "Subscribers get only committed events, and the numbers continue without a gap.",
    "handover": "A subscriber continues at the next owner, and misses no event.",
    "sleep": "An actor that has slept serves its kept events, and continues their numbers.",
    "deletion": "The events of a deleted actor stay for a minute, and their numbers never repeat.",
    "pause": "A pause loses no event.",
    "retry": "The events of the crashed attempts never appear, and take no number.",
    "deploy": "Subscribers of both releases get the same events.",
    "rollback": "The earlier release serves the events of the later one.",
    "restore": "No new event gets the number of a lost one, and a subscriber of a lost one gets no further event.",
    "full store": "The events of a refused step never appear, and take no number.",
    "slow commit": "No event reaches a subscriber before its step is durable."
  },
  declare: ({ variant }) => ({ events: Schema.Int, keptEvents: keptEventsOf(variant) }),
  begin: (run) => new Events(run)
}
