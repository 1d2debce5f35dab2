/**
 * Rewrites what other releases of one type have stored in one partition. It reads a page at a time, and stores how far it has
 * come, so the next owner continues there. States, rows and reminders are rewritten in steps of their actors.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import { isUndeclared } from "../../../../network/codec/translation/edits.js"
import * as Durations from "../../../../time/Durations.js"
import type { Task } from "../activation/TaskItem.js"
import { isRemoved, undeclaredIn } from "../collections/undeclared.js"
import { textOf } from "../errors.js"
import type { JobRunner } from "../jobs/JobRunner.js"
import type { Row } from "../partition/Epoch.js"
import type { RowLocks } from "../partition/RowLocks.js"
import { pageRows, Pass, type Site as PassSite, type Work } from "../passes/Pass.js"
import { keyOfName } from "../reminders/handles.js"
import * as records from "../rows/records.js"
import { part } from "../rows/rowKeys.js"
import type { Client } from "../rows/transactions.js"
import { fullDetail } from "../runtime/Capacity.js"
import { nameOf } from "../runtime/Waits.js"
import type { ActorType } from "../schemas/ActorType.js"
import { type Addressed, messageIn, messageInBody, readable } from "../stores/listings.js"
import type { Page } from "../stores/types.js"
import { messagesOf } from "./pending.js"

export const progressKey = (type: string): string => `~migration/${part(type)}`

export interface Site extends PassSite {
  readonly locks: RowLocks
  readonly jobs: JobRunner
  /** Returns the open transactions that the actors of the partition have started. */
  readonly started: () => ReadonlyArray<Client>
}

const tables = ["actors", "reminders", "dead_letters"] as const
const maxRetryMillis = 600_000

type Position = Pick<records.Progress, "after" | "table">

export class Conversion {
  private readonly pass: Pass
  private converted: number
  /** The first value of this pass that could not be converted, and its place. */
  private obstacle: { readonly text: string; readonly at: Position } | undefined = undefined
  private position: Position

  constructor(
    private readonly site: Site,
    private readonly type: ActorType,
    private readonly progress: records.Progress
  ) {
    this.pass = new Pass(site, type, (text) => this.note(text))
    this.converted = progress.converted
    this.position = progress
  }

  /** Repeats its passes until one has met no obstacle. */
  readonly run: Work = Effect.gen({ self: this }, function*() {
    const { epoch: { env: { tasks } }, turns } = this.site
    let shown = this.progress.obstacle
    for (let delay = 1_000;; delay = Math.min(2 * delay, maxRetryMillis)) {
      while (this.position.table < tables.length) {
        this.position = yield* turns.withPermits(1)(this.page())
        yield* this.save(this.obstacle?.text ?? shown, false)
      }
      yield* this.outbox()
      const { obstacle } = this
      yield* this.save(shown = obstacle?.text, obstacle === undefined)
      if (obstacle === undefined) return
      if (delay > 1_000) {
        tasks.warn(`migration ${this.type.name}`, `the migration of ${this.type.name} waits: ${obstacle.text}`)
      }
      yield* Durations.sleep(delay)
      this.position = obstacle.at
      this.obstacle = undefined
    }
  })

  private save(obstacle: string | undefined, isFinished: boolean): Work {
    const { converted, progress: { request } } = this
    const { after, table } = this.obstacle?.at ?? this.position
    const value = records.progressRow.encode({ request, table, after, converted, obstacle, isFinished })
    return this.site.epoch.commit({ writes: [{ table: "counters", key: progressKey(this.type.name), value }] })
  }

  private note(text: string, at = this.position): void {
    this.obstacle ??= { text: text.slice(0, 1_000), at }
  }

  /** Converts the next rows, and returns the position behind them. */
  private page(): Work<Position> {
    const { epoch: { env: { reads: { patient } }, partition } } = this.site
    return Effect.gen({ self: this }, function*() {
      const { after, table: number } = this.position
      const table = tables[number]!
      const behind = (end: string | undefined) => ({ table: end === undefined ? number + 1 : number, after: end ?? "" })
      yield* this.pass.earlierSteps
      if (table === "actors") return behind(yield* this.states(after))
      const [page] = yield* patient.scan([{ table, partition, limit: pageRows, after, before: undefined }])
      const { hasMore, rows } = page!
      yield* table === "reminders"
        ? this.reminders(rows)
        : Effect.forEach(rows, (row) => this.deadLetter(row), { discard: true })
      return behind(hasMore ? rows.at(-1)![0] : undefined)
    })
  }

  /** Returns the collections of an actor that this release has removed. */
  private removedFrom({ collections = [] }: records.ActorRow): ReadonlyArray<string> {
    const { site: { epoch: { env: { formats } } }, type } = this
    return undeclaredIn(type, collections).filter((head) => isRemoved(formats, type, head)).map(({ name }) => name)
  }

  /** Converts the next actors with their collections. Returns the key behind which further ones lie. */
  private states(after: string): Work<string | undefined> {
    const { pass, site: { epoch: { env: { carriers } } }, type } = this
    return Effect.gen({ self: this }, function*() {
      const { end, rows } = yield* pass.actors(after)
      const stale = rows.filter((row) =>
        (row.state !== undefined && !carriers.isCurrent(type, row.state)) || this.removedFrom(row).length > 0
      )
      yield* Effect.forEach(stale, ({ id }) => this.actor(id, []), { concurrency: "unbounded" })
      for (const count of yield* Effect.forEach(rows, (row) => pass.rows(row, true), { concurrency: 16 })) {
        this.converted += count
      }
      return end
    })
  }

  private reminders(rows: Page["rows"]): Work {
    return Effect.gen({ self: this }, function*() {
      const keys = new Map<string, ReadonlyArray<string>>()
      for (const [key, value] of rows) {
        const [one] = messageIn("reminder", value)
        if (one !== undefined && (yield* this.message(one)) !== undefined) {
          keys.set(one.id, [...keys.get(one.id) ?? [], key])
        }
      }
      yield* Effect.forEach([...keys], (one) => this.actor(...one), { concurrency: "unbounded" })
    })
  }

  /** Returns the message in this release's format, if it has another. One of a later release is no obstacle. */
  private message({ id, message, type: name }: Addressed, isNeeded = true): Work<records.Value | undefined> {
    const { site: { epoch: { env: { formats } } }, type } = this
    if (name !== type.name || message.format === type.format || message.format === "") return Effect.succeed(undefined)
    return Effect.map(formats.fetch(type, message), (format) => {
      try {
        const isSame = format!.manifest.version >= type.manifest.version
        // a field that has its default is read as absent, and must stay for the release that knows it
        return isSame && type.findings("message", message.tag, format!).some(isUndeclared)
          ? undefined
          : type.convert(message, format)
      } catch (error) {
        if (isNeeded && format!.manifest.version < type.manifest.version) {
          this.note(
            `${message.tag} for ${
              nameOf(name, id)
            } cannot be converted; correct \`migration.message\`, or discard it: ${textOf(error)}`
          )
        }
        return undefined
      }
    })
  }

  /**
   * Converts a state, the reminders that its row names, and those with `further` keys. The mailbox waits while they are read,
   * so no step changes them meanwhile.
   */
  private actor(id: string, further: ReadonlyArray<string>): Work {
    const { epoch: { env: { reads: { patient }, settings }, partition } } = this.site
    let [writes, hasMore] = [new Array<Row>(), false]
    const load = (actor: records.ActorRow) =>
      Effect.gen({ self: this }, function*() {
        const keys = Array.from(
          new Set([...actor.reminders.map(([, key]) => key), ...further]),
          (key) => ({ table: "reminders", partition, key } as const)
        )
        let bytes = 0
        ;[writes, hasMore] = [[], false]
        for (const [i, stored] of (keys.length === 0 ? [] : yield* patient.get(keys)).entries()) {
          const [row] = readable(() => stored && records.reminderRow.decode(stored))
          const message = row?.message && (yield* this.message({ ...row, message: row.message }))
          if (message === undefined) continue
          // the reminders of a deleted actor are removed in the background, so a rewrite could bring one back
          if ((yield* keyOfName(patient, partition, actor, row!.name)) !== keys[i]!.key) continue
          const value = records.reminderRow.encode({ ...row!, message })
          hasMore = writes.length > 0 && bytes + value.length > settings.maxStepBytes / 4
          if (hasMore) break
          bytes += keys[i]!.key.length + value.length + 64
          writes.push({ table: "reminders", key: keys[i]!.key, value })
        }
      })
    const edit: Task["edit"] = (draft) => {
      for (const row of writes) draft.rows.push(row)
      for (const name of this.removedFrom(draft.row)) draft.part(this.site.collections).changes.clear(name)
    }
    return Effect.flatMap(this.pass.step(id, { load, edit, rewrites: "state" }), (isDurable) => {
      if (!isDurable) return Effect.void
      this.converted += Math.max(1, writes.length)
      return hasMore ? this.actor(id, further) : Effect.void
    })
  }

  private deadLetter([key, value]: Page["rows"][number]): Work {
    const { epoch, locks } = this.site
    const [seen] = readable(() => records.deadLetterRow.decode(value))
    return Effect.flatMap(
      seen === undefined ? Effect.succeed(undefined) : this.message(seen, false),
      (message) =>
        message === undefined ?
          Effect.void :
          Microtask.callback((resume) =>
            locks.hold({ table: "dead_letters", name: key, keys: () => [key] }, ([stored], release) => {
              const end = (): void => {
                release()
                resume(Effect.void)
              }
              const row = stored && records.deadLetterRow.decode(stored)
              if (row?.message.format !== seen!.message.format) return end()
              if (!this.hasRoom(message, row.message)) return end()
              const writes = [{
                table: "dead_letters",
                key,
                value: records.deadLetterRow.encode({ ...row, message })
              }] as const
              epoch.step({ writes, mayGrow: true, onCommitted: end })
            })
          )
    )
  }

  private hasRoom(next: records.Value, stored: records.Value): boolean {
    const { capacity, settings } = this.site.epoch.env
    if (next.bytes.length > settings.maxStepBytes / 2) {
      this.note(`a converted ${next.tag} is larger than half of maxStepBytes`)
    } else if (!capacity.take(next.bytes.length - stored.bytes.length)) this.note(fullDetail)
    else return ++this.converted > 0
    return false
  }

  /**
   * Converts the jobs. A send or a part of a transaction is converted where it arrives, so this only waits for it. Jobs and sends may
   * become dead letters, and a result a reminder.
   */
  private outbox(): Work {
    const { site: { epoch, jobs, started }, type } = this
    const { driver } = epoch.env
    const again = { table: tables.indexOf("reminders"), after: "" }
    return Effect.gen({ self: this }, function*() {
      this.position = again
      for (const job of jobs.all(epoch)) {
        const message = yield* this.message({ ...job.row, message: job.row.job })
        if (message !== undefined && this.hasRoom(message, job.row.job)) jobs.replace(job, message)
      }
      const sends = [...driver.state.lanes].flatMap(([, { calls, source }]) =>
        source === epoch.partition ? [...calls].flatMap(([, { body }]) => messageInBody(body)) : []
      )
      // the outcome of a transaction becomes a send, so both are listed at one moment
      for (const one of started().flatMap(messagesOf)) {
        if ((yield* this.message(one)) === undefined) continue
        this.note(`a transaction with ${one.message.tag} for ${nameOf(type.name, one.id)} has not ended`)
      }
      for (const send of sends) {
        if ((yield* this.message(send)) === undefined) continue
        this.note(`the send of ${send.message.tag} to ${nameOf(type.name, send.id)} has not arrived`)
      }
    })
  }
}
