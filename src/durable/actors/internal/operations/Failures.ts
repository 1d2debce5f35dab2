/**
 * The actors whose attempts keep failing. An activation cannot remember that: it sleeps, and it is replaced at each message if
 * it cannot start. So this table is the node's, and counts each series of failures from its first attempt.
 */
import { stuckMillis } from "../activation/Lifecycle.js"
import { SendItem } from "../activation/SendItem.js"
import type { Actor, MailboxItem } from "../activation/types.js"
import { briefOf } from "../errors.js"
import type { Feature, Host, Partition, Trouble } from "../Feature.js"
import { callIdOf } from "../partition/Epoch.js"
import type * as records from "../rows/records.js"
import { topics } from "../rows/topics.js"
import type { Draft, StepPart } from "../step/Draft.js"
import type { Result } from "../step/Result.js"

/** Failures of one kind at one actor, with no success between them. The times are monotonic. */
interface Series {
  /** `crash` is about a class of messages, `decline` about one reminder, and `postpone` about one send that has crashed. */
  readonly kind: "crash" | "decline" | "postpone" | "start" | "wake"
  readonly tag: string
  readonly since: number
  lastAt: number
  longestGap: number
  attempts: number
  /** The number of different messages that have crashed, and the name of the last. */
  messages: number
  message: string
  detail: string
  /** True if the actor has got further since the last failure: it has started, or has handled a message of another class. */
  hasProgressed: boolean
}

interface Entry {
  readonly type: string
  readonly id: string
  readonly series: Map<string, Series>
}

/** Maximum numbers of series at a node, and of declined messages at one actor. */
const maxSeries = 5_000
const maxDeclinedOfActor = 16
/** An actor keeps crashing if this many messages of one class have crashed in a row. Fewer are probably just bad messages. */
const stuckCrashes = 3
/** A series ends after this time without a failure, because nothing may ever come that proves a recovery. */
const quietMillis = 300_000
/** A declined message comes again every few seconds, so one that stays away for this time has been cancelled. */
const quietDeclineMillis = 30_000
/** `onWake` is tried again every few seconds, so after this time its actor has gone to sleep. */
const quietWakeMillis = 60_000
/** A sender repeats a postponed send after at most 1.2 times `lostAfter`. After this multiple it has been discarded. */
const quietPostponements = 4
const sweepMillis = 5_000

const crashOf = (item: MailboxItem): string => item.source === "wake" ? topics.wake : topics.crash(item.message?.tag)

const declineOf = (item: Draft["input"]): string => topics.message(item.identity().name)

const timesOf = ({ attempts }: Series): string => attempts === 1 ? "once" : `${attempts} times`

const reasonOf = (series: Series, mayDiscard: boolean): string => {
  const { detail, kind, tag } = series
  if (kind === "start") return detail
  if (kind === "postpone") return `a send of ${tag} waits for its next attempt: ${detail}`
  if (kind === "decline") {
    const advice = mayDiscard ? ". To give it up, discard the key that `synod actors describe` shows for it" : ""
    const declined = `the reminder or result ${tag} was declined ${timesOf(series)}`
    return `${declined}: ${detail}. It runs when that cause is gone${advice}`
  }
  const what = { crash: `${tag} has crashed`, wake: "onWake has failed" }
  return `${what[kind]} ${timesOf(series)}: ${detail}`
}

/** True if the actor is in the state that the series describes right now. Such a series does not expire. */
const isPresent = (name: string, actor: Actor | undefined): boolean =>
  name === topics.start ? actor?.problem !== undefined : actor?.current !== undefined && crashOf(actor.current) === name

const isStuck = (name: string, series: Series, actor: Actor | undefined, now: number): boolean => {
  const { attempts, hasProgressed, kind, lastAt, longestGap, messages, since } = series
  if (kind === "start") return !hasProgressed
  if (kind === "decline") return attempts > 1 && lastAt - since >= stuckMillis
  if (now - since < stuckMillis) return false
  if (kind === "wake" || kind === "postpone") return true
  if (isPresent(name, actor) && now - (actor?.busySince ?? now) >= stuckMillis) return true
  // one message has failed for long, and is given up. If the next one hangs too, the actor must not leave the list meanwhile
  if (attempts >= stuckCrashes && lastAt - since >= stuckMillis && now - lastAt < stuckMillis) return true
  // reads may succeed while each write crashes, so another class proves a recovery only when the crashes stay away too
  return messages >= stuckCrashes && (!hasProgressed || now - lastAt < Math.max(stuckMillis, 2 * longestGap))
}

export class Failures implements Feature {
  /** The entries outlast an epoch, because a full store ends epochs again and again without moving an actor. */
  private readonly partitions = new Map<number, { epoch: number; readonly actors: Map<string, Entry> }>()
  private size = 0
  private sweptAt = 0
  private overflowedAt = -Infinity

  constructor(private readonly host: Host) {}

  /** True if the table has had no room for a recent failure. */
  get isCut(): boolean {
    return this.host.env.tasks.now() - this.overflowedAt < quietMillis
  }

  open({ epoch: { epoch, partition } }: Partition): void {
    const last = this.partitions.get(partition)
    // another host has owned the partition meanwhile, and its actors may have recovered there
    if (last?.epoch !== epoch - 1) { for (const key of last?.actors.keys() ?? []) this.forget(partition, key) }
    this.partitions.set(partition, { epoch, actors: last?.actors ?? new Map() })
  }

  /** Forgets the failures of an actor that an operator has repaired or erased. */
  forget(partition: number, key: string): void {
    const actors = this.partitions.get(partition)?.actors
    this.size -= actors?.get(key)?.series.size ?? 0
    actors?.delete(key)
  }

  private entryOf({ epoch, key }: Draft["actor"]): Entry | undefined {
    return this.size === 0 ? undefined : this.partitions.get(epoch.partition)?.actors.get(key)
  }

  private remove({ series }: Entry, name: string): void {
    if (series.delete(name)) this.size--
  }

  private add(actor: Actor, name: string, kind: Series["kind"], detail: unknown, item?: MailboxItem): void {
    const actors = this.partitions.get(actor.epoch.partition)?.actors
    if (actors === undefined) return // a model check runs steps without opening their partition
    const now = this.host.env.tasks.now()
    const entry = actors.get(actor.key) ?? { type: actor.type.name, id: actor.id, series: new Map<string, Series>() }
    let series = entry.series.get(name)
    if (series === undefined) {
      if ((kind === "decline" || kind === "postpone") && entry.series.size >= maxDeclinedOfActor) return
      if (this.size >= maxSeries) return void (this.overflowedAt = now)
      const [tag, since] = [item?.message?.tag ?? "", item?.firstTurnAt ?? now]
      const counts = { longestGap: 0, attempts: 0, messages: 0 }
      series = { kind, tag, since, lastAt: now, ...counts, message: "", detail: "", hasProgressed: false }
      actors.set(actor.key, entry)
      entry.series.set(name, series)
      this.size++
    }
    // a caller that repeats a call with its key makes a new call, and suffers a new crash
    const message = item?.call?.delivery === undefined ? item?.identity().name ?? "" : callIdOf(item.call.delivery.call)
    if (message !== series.message) series.messages++
    series.attempts++
    series.longestGap = Math.max(series.longestGap, now - series.lastAt)
    Object.assign(series, { lastAt: now, message, detail: briefOf(detail), hasProgressed: false })
  }

  /** The series stays, because `onWake` can still make this activation fail. Its age then continues. */
  start(actor: Actor): void {
    const series = this.entryOf(actor)?.series.get(topics.start)
    if (series !== undefined && actor.problem === undefined) series.hasProgressed = true
  }

  onProblem(actor: Actor, problem: string): void {
    this.add(actor, topics.start, "start", problem)
  }

  onAttempt(actor: Actor, item: MailboxItem, result: Result): void {
    const isHandled = result._tag === "Succeeded" || result._tag === "Failed"
    const entry = this.entryOf(actor)
    if (entry !== undefined) {
      this.remove(entry, topics.start)
      if (item.storedAs !== undefined && result._tag !== "Refused") this.remove(entry, declineOf(item))
      const isOver = item.isInterrupted || (result._tag !== "Crashed" && result._tag !== "Refused")
      if (item instanceof SendItem && isOver) this.remove(entry, declineOf(item))
      if (isHandled || item.isInterrupted) this.remove(entry, crashOf(item))
      if (isHandled && item.source !== "wake") { for (const one of entry.series.values()) one.hasProgressed = true }
    }
    if (isHandled || item.isInterrupted) return
    const detail = "cause" in result ? result.cause : result.detail
    if (item.source === "wake") this.add(actor, topics.wake, "wake", detail, item)
    else if (result._tag === "Crashed") this.add(actor, crashOf(item), "crash", detail, item)
  }

  /**
   * Callers learn of a refusal themselves, and `WaitingSends` reports the sends. That leaves the stored messages, and a send
   * that this actor has crashed on. Its crashes can be a minute apart, but it is declined every few seconds in between.
   */
  onDecline(actor: Actor, item: MailboxItem, reason: records.Refusal, detail: string): void {
    if (item instanceof SendItem && item.postponements > 0) {
      return this.add(actor, declineOf(item), "postpone", detail, item)
    }
    if (item.storedAs === undefined || item.message === undefined) return
    if (reason !== "Paused" && actor.problem === undefined) this.add(actor, declineOf(item), "decline", detail, item)
  }

  afterHandler(draft: Draft): void {
    if (draft.isDeadLetter && draft.input instanceof SendItem && this.entryOf(draft.actor) !== undefined) {
      draft.part(this)
    }
  }

  /** A postponed send that has become a dead letter waits no longer. A full store can still refuse that step. */
  newPart({ actor, input }: Draft): StepPart {
    const committed = (): void => {
      const entry = this.entryOf(actor)
      if (entry !== undefined) this.remove(entry, declineOf(input))
    }
    return { committed }
  }

  *troubles({ actors, epoch }: Partition): Iterable<Trouble> {
    const now = epoch.env.tasks.now()
    for (const [key, { id, series, type }] of this.partitions.get(epoch.partition)?.actors ?? []) {
      for (const [name, one] of series) {
        if (!isStuck(name, one, actors.get(key), now)) continue
        const covers = one.kind === "postpone" ? topics.crash(one.tag) : undefined
        // only the executions of workflows have a pool, and their reminders cannot be discarded
        const reason = reasonOf(one, epoch.env.types.get(type)?.pool === undefined)
        yield { type, id, reason, since: one.since, topic: name, covers }
      }
    }
  }

  tick(): number {
    const now = this.host.env.tasks.now()
    if (now - this.sweptAt >= sweepMillis) this.sweep(now)
    return this.size === 0 ? Infinity : this.host.env.tasks.leisurely(this.sweptAt + sweepMillis - now)
  }

  private lifetimeOf({ kind }: Series): number {
    if (kind === "postpone") return quietPostponements * this.host.env.settings.lostAfter
    if (kind === "wake") return quietWakeMillis
    return kind === "decline" ? quietDeclineMillis : quietMillis
  }

  /** Removes the series that have gone quiet. A table that is short of room also gives up those that are not reported. */
  private sweep(now: number): void {
    const isCrowded = this.size >= 0.9 * maxSeries
    this.sweptAt = now
    for (const [partition, { actors }] of this.partitions) {
      for (const [key, entry] of actors) {
        const actor = this.host.partitions.get(partition)?.actors.get(key)
        for (const [name, series] of entry.series) {
          const quiet = now - series.lastAt
          const isOver = quiet >= this.lifetimeOf(series) ||
            (isCrowded && quiet >= 2 * sweepMillis && !isStuck(name, series, actor, now))
          if (isOver && !isPresent(name, actor)) this.remove(entry, name)
        }
        if (entry.series.size === 0) actors.delete(key)
      }
    }
  }
}
