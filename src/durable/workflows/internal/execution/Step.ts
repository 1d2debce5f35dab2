/** One step of an execution's actor: the changes of which its handlers are made. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Durations from "../../../../time/Durations.js"
import type { Environment } from "../../../actors/internal/partition/Environment.js"
import { removal } from "../../../actors/internal/partition/Epoch.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import type { Mode } from "../../../actors/internal/runtime/Mode.js"
import { draftOf } from "../../../actors/internal/step/self.js"
import type { Engine } from "../Engine.js"
import { defectExit } from "../exits.js"
import { digestOf } from "../payloads.js"
import { Acquire, keeperOf, Release } from "../permits/messages.js"
import { maxValueBytesOf, type Settings } from "../settings.js"
import {
  anyKey,
  attentionNumber,
  type Compensation,
  type Entry,
  entryOf,
  type Event,
  hasEnded,
  keyPrefixOf,
  maxToldParents,
  ofEffect3,
  sizeOf,
  type State,
  type Status
} from "./data.js"
import {
  Cascade,
  ChildEnded,
  Execution,
  Expire,
  Interrupt,
  type Page,
  Run,
  type Summary,
  Terminate,
  Tidy
} from "./declaration.js"
import { lostResultOf, type Mark, markOf, textOfMark } from "./marks.js"

type Handlers = Parameters<typeof Execution.on>[0]
export type Self = Parameters<Extract<Handlers, (self: never) => unknown>>[0]

export type Handler<M, A> = (step: Step, message: M) => A | Effect.Effect<A>

export interface Circumstances {
  readonly engine: Engine
  readonly settings: Settings
  readonly now: number
  readonly env: Environment
  readonly mode: Mode
}

/** Maximum number of timers, parents or children that one step deals with. */
const batchSize = 64

const maxPageEntries = 1_000

export const timerName = (hash: string): string => `timer ${hash}`

export const attentionJob = "attention"

const failingItemJob = "item"

export class Step {
  /** The other id of its key. An actor that has only a mark knows it for one step. */
  private otherId: string | undefined = undefined
  private hasPublished: Event | undefined = undefined

  constructor(readonly self: Self, public state: State, readonly circumstances: Circumstances) {}

  get isOpen(): boolean {
    const { status } = this.state
    return status !== "absent" && status !== "early" && !hasEnded(status)
  }

  /** True if nobody gets the answer of the step. */
  get isSent(): boolean {
    return draftOf(this.self).input.source === "send"
  }

  /** Returns what is left of an execution whose retention has ended. */
  get mark(): Mark | undefined {
    const text = this.state.status === "absent" ? draftOf(this.self).before.mark : undefined
    return text === undefined ? undefined : markOf(text)
  }

  /** Deletes the execution, and keeps only this. */
  leaveMark(mark: Mark): void {
    const draft = draftOf(this.self)
    draft.row = { ...draft.row, mark: textOfMark(mark) }
    this.self.delete()
  }

  /** True if it has ended, however long ago. */
  get isOver(): boolean {
    return hasEnded(this.state.status) || this.mark !== undefined
  }

  /** Returns the digest of the payload of one that has started. Only early signals precede that entry. */
  payloadDigest(convert = (json: unknown, _isOfEffect3: boolean) => json, position = 0): Effect.Effect<string> {
    const { mark } = this
    if (mark !== undefined) return Effect.succeed(mark.digest)
    return Effect.flatMap(this.self.collections.history.get(position), (found) => {
      const { kind, name, value } = Option.getOrThrow(found)
      if (kind !== "payload") return this.payloadDigest(convert, position + 1)
      return Effect.succeed(digestOf(convert(JSON.parse(value), this.state.edition === 3 || name === ofEffect3)))
    })
  }

  /** A host takes the starts that have waited for it before the layers of its workflows are built. This waits for those. */
  awaitLayer(version: number): Effect.Effect<void> {
    const { circumstances: { engine, env }, state: { workflow } } = this
    const grace = engine.graceAt(env.tasks.now(), 0)
    return grace > 0 && !engine.hasRegistered(workflow)
      ? Effect.raceFirst(engine.awaitChange(workflow, version, undefined), Durations.sleep(grace))
      : Effect.void
  }

  set(fields: Partial<State>): void {
    this.state = { ...this.state, ...fields }
  }

  noteOtherId(otherId: string | undefined): void {
    this.otherId = otherId
    if (otherId !== undefined && this.state.status !== "absent" && this.state.otherId !== otherId) this.set({ otherId })
  }

  /** Removes the dead letter that shows its early signals. */
  removeLetter(): void {
    const { letter } = this.state
    if (letter === undefined) return
    draftOf(this.self).rows.push(removal("dead_letters", letter))
    this.set({ letter: undefined })
  }

  append(entry: Entry): void {
    const { bytes, largest, length } = this.state
    const size = sizeOf(entry)
    this.self.collections.history.set(length, { ...entry, at: this.circumstances.now })
    this.set({ length: length + 1, bytes: bytes + size, largest: Math.max(largest, size) })
  }

  publish(event: Event): void {
    if (this.hasPublished !== event) this.set({ event: this.self.publish(event) })
    this.hasPublished = event
  }

  /** Asks for a permit if its workflow has a limit. An interrupted execution only undoes its work, and needs none. */
  private awaitsPermit(): boolean {
    const { circumstances: { settings }, self, state: { isInterrupted, job, permit, run, startedAt, workflow } } = this
    if (job !== 0 || isInterrupted || (permit?.isHeld ?? !settings.concurrency.has(workflow))) return false
    const claim = permit?.claim ?? `${startedAt}/${run}`
    if (permit === undefined) self.send(Execution, keeperOf(workflow), new Acquire({ execution: self.id, claim }))
    const detail = "it waits for a permit of its workflow (concurrency)"
    this.set({ permit: { claim, isHeld: false }, status: "waiting", detail, failure: "" })
    return true
  }

  private releasePermit(): void {
    const { self, state: { permit, workflow } } = this
    if (permit === undefined) return
    if (permit.isHeld) {
      self.send(Execution, keeperOf(workflow), new Release({ execution: self.id, claim: permit.claim }))
    }
    this.set({ permit: undefined })
  }

  /** Starts a new job in place of any other. The next number keeps the run of that one from writing. */
  startJob(heldFor: string | null = null): void {
    if (this.awaitsPermit()) return
    const { edition, run, version } = this.state
    this.self.run(new Run({ job: run + 1, version, edition, heldFor }), { name: "run" })
    const status = heldFor === null ? "running" : "blocked"
    this.set({ job: run + 1, run: run + 1, status, detail: heldFor ?? "", failure: "" })
    if (heldFor !== null) this.set({ blockReason: { kind: "other" } })
    if (this.state.isRetrying === true) this.set({ isRetrying: false })
    if (this.state.failureKind !== undefined) this.set({ failureKind: undefined })
  }

  /** Makes sure that a run sees the latest entry. A job that ends has seen all entries, so no wake is lost in between. */
  wake(): void {
    if (this.state.job === 0) return this.startJob()
    if (this.state.status === "waiting") this.set({ status: "running" })
    this.publish("entry")
  }

  awaits(key: string): boolean {
    const { status, waits } = this.state
    return (status === "waiting" || status === "suspended") && (waits.includes(key) || waits.includes(anyKey))
  }

  isSettled(key: string): Effect.Effect<boolean> {
    return Effect.map(this.self.collections.settled.get(hashed(key)), Option.isSome)
  }

  settle(key: string, entry: Entry): void {
    this.self.collections.settled.set(hashed(key), true)
    if (this.state.itemTrouble?.key === key) this.clearItemTrouble()
    this.append(entry)
  }

  /** Stores a result that comes from outside of the run. One that nothing waits for starts no job. */
  arrive(key: string, entry: Entry): void {
    this.settle(key, entry)
    if (this.awaits(key)) this.wake()
    else if (this.state.job !== 0) this.publish("entry")
  }

  /** Returns entries of about `maxValueBytes` in all. It reads at most 16 times that, however their sizes are spread. */
  page(from: number): Effect.Effect<Page> {
    const { circumstances: { env }, self, state: { bytes, event, largest, length } } = this
    const maxValueBytes = maxValueBytesOf(env)
    const fitting = Math.floor(maxValueBytes / Math.max(bytes / length, largest / 16))
    const limit = Math.max(1, Math.min(length - from, maxPageEntries, fitting))
    const pageOf = (read: ReadonlyArray<Entry>): Page => {
      let sum = 0
      return { entries: read.filter((entry, i) => (sum += sizeOf(entry)) <= maxValueBytes || i === 0), length, event }
    }
    if (from >= length) return Effect.succeed(pageOf([]))
    const { history } = self.collections
    // a range always reads the store, while an entry that was just written is still in the cache
    return limit === 1
      ? Effect.map(history.get(from), (entry) => pageOf([Option.getOrThrow(entry)]))
      : Effect.map(history.range({ from, limit }), (rows) => pageOf(rows.map(([, entry]) => entry)))
  }

  /** The result is the last entry. */
  get exit(): Effect.Effect<string> {
    const { mark, state: { failure, length, status } } = this
    if (mark !== undefined) return Effect.succeed(defectExit(lostResultOf(this.self.id, mark)))
    return hasEnded(status)
      ? Effect.map(this.self.collections.history.get(length - 1), (entry) => Option.getOrThrow(entry).value)
      : Effect.succeed(failure)
  }

  get summary(): Effect.Effect<Summary> {
    return Effect.map(this.exit, (exit) => this.summaryWith(exit))
  }

  summaryWith(exit: string): Summary {
    return { status: this.mark?.status ?? this.state.status, exit, event: this.state.event }
  }

  expireAfter(millis: number): void {
    const after = this.circumstances.mode.lifetime(millis)
    if (after < Infinity) this.self.remind("expire", { after }, new Expire())
  }

  /** Starts a job that only waits. It shows the execution as stuck at each host that takes it over. */
  private showAsStuck(name: string, heldFor: string): void {
    const { circumstances: { mode }, self, state: { edition, version } } = this
    mode.forOperators(self)?.run(new Run({ job: attentionNumber, version, edition, heldFor }), { name })
  }

  askForAttention(detail: string): void {
    const { key } = this.state
    this.set({ needsAttention: true })
    const heldFor = `a compensation${key === undefined ? "" : ` of ${JSON.stringify(key)}`} has failed. ` +
      `Retry or dismiss it with \`synod actors workflows\`: ${detail}`
    this.showAsStuck(attentionJob, heldFor)
  }

  /** A failing item shows its execution as stuck, and goes before one that is only slow. */
  noteItemTrouble(item: string, text: string, isFailing: boolean): void {
    const { itemTrouble, key } = this.state
    const wasFailing = itemTrouble?.isFailing === true
    if (wasFailing && (!isFailing || itemTrouble.key !== item)) return
    this.set({ itemTrouble: { key: item, text, isFailing } })
    if (isFailing && !wasFailing) this.showAsStuck(failingItemJob, keyPrefixOf(key) + text)
  }

  private clearItemTrouble(): void {
    const { itemTrouble } = this.state
    if (itemTrouble?.isFailing === true) this.self.cancelJob(failingItemJob)
    if (itemTrouble !== undefined) this.set({ itemTrouble: undefined })
  }

  /** Makes sure that a parent gets the result. */
  link(parent: string): Effect.Effect<void> {
    return this.isOver
      ? Effect.map(this.exit, (exit) => this.tell(parent, exit))
      : Effect.sync(() => this.self.collections.parents.set(hashed(parent), parent))
  }

  /** Ends the wait of a parent. */
  sendExit(parent: string, exit: string): void {
    const otherId = this.otherId ?? this.state.otherId
    this.self.send(
      Execution,
      parent,
      new ChildEnded({ child: this.self.id, exit, ...otherId !== undefined && { otherId } })
    )
  }

  private tell(parent: string, exit: string): void {
    const { status, toldParents = [] } = this.state
    this.sendExit(parent, exit)
    if (status !== "failed" || toldParents.length >= maxToldParents || toldParents.includes(parent)) return
    this.set({ toldParents: [...toldParents, parent].sort() })
  }

  end(status: Status, exit: string, detail: string, compensations?: ReadonlyArray<Compensation>): Effect.Effect<void> {
    const { now } = this.circumstances
    this.append(entryOf("result", { value: exit, ...compensations && { compensations } }))
    this.set({ status, detail, failure: "", waits: [], job: 0, run: this.state.run + 1, isActive: false, endedAt: now })
    this.clearItemTrouble()
    for (const field of ["trouble", "awaited"] as const) {
      if (this.state[field] !== undefined) this.set({ [field]: undefined })
    }
    this.publish("end")
    this.releasePermit()
    return this.tidy(exit)
  }

  /** Cancels the timers of an execution that has ended, and tells its parents. Its retention begins when that is done. */
  tidy(exit: string): Effect.Effect<void> {
    const { circumstances: { env, settings }, self, self: { collections: { parents, timers } } } = this
    const limit = Math.max(1, Math.min(batchSize, Math.floor(maxValueBytesOf(env) / this.state.largest)))
    return Effect.gen({ self: this }, function*() {
      const [timerCount, parentCount] = [yield* timers.size, yield* parents.size]
      for (const [hash] of timerCount === 0 ? [] : yield* timers.range({ limit: batchSize })) {
        timers.remove(hash)
        self.cancel(timerName(hash))
      }
      for (const [hash, parent] of parentCount === 0 ? [] : yield* parents.range({ limit })) {
        parents.remove(hash)
        this.tell(parent, exit)
      }
      if (timerCount > batchSize || parentCount > limit) self.send(Execution, self.id, new Tidy())
      else if (this.state.needsAttention !== true) this.expireAfter(settings.retention)
    })
  }

  /** Interrupts or terminates the children that were started `before` a position. Later ones belong to compensations. */
  cascade({ after, before, terminates }: Pick<Cascade, "after" | "before" | "terminates">): Effect.Effect<void> {
    const { self, self: { collections: { children }, id: parent } } = this
    return Effect.gen(function*() {
      const rows = (yield* children.size) === 0 ? [] : yield* children.range({ after, limit: batchSize })
      for (const [, { id, position }] of rows) {
        if (position < before) {
          self.send(Execution, id, terminates ? new Terminate({ parent }) : new Interrupt({ isUnsafe: false, parent }))
        }
      }
      if (rows.length === batchSize) {
        self.send(Execution, self.id, new Cascade({ after: rows.at(-1)![0], before, terminates }))
      }
    })
  }
}
