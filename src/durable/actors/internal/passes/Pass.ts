/** What background work needs to go through the actors of one type in one partition, and to rewrite them in their own steps. */
import * as Effect from "effect/Effect"
import type * as Semaphore from "effect/Semaphore"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { type Task, TaskItem } from "../activation/TaskItem.js"
import type { Collections } from "../collections/Collections.js"
import { RowCodec } from "../collections/RowCodec.js"
import { undeclaredIn } from "../collections/undeclared.js"
import { textOf } from "../errors.js"
import type { Host } from "../Feature.js"
import type { Epoch } from "../partition/Epoch.js"
import { type ActorRow, actorRow, type CollectionHead } from "../rows/records.js"
import { actorKey, endOf, generationPrefix, part } from "../rows/rowKeys.js"
import { beyondAll } from "../rows/sortKeys.js"
import { nameOf } from "../runtime/Waits.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { ActorStoreError } from "../stores/types.js"

export type Work<A = void> = Effect.Effect<A, ActorStoreError>

export interface Site {
  readonly epoch: Epoch
  readonly host: Host
  readonly collections: Collections
  /** The partitions of a node take turns. */
  readonly turns: Semaphore.Semaphore
}

export const pageRows = 128
/** A pass waits for an actor for this time. Its step still runs when its turn comes. */
const mailboxMillis = 2_000
/** The same for a page of its rows. The further pages wait for the next pass, so giving up costs more. */
const rowsMillis = 60_000

export class Pass {
  /** Whether it has read a state or a row that needs a migration. */
  hasMetOldValues = false

  /** `note` gets what keeps the pass from being complete. */
  constructor(
    private readonly site: Site,
    private readonly type: ActorType,
    private readonly note: (text: string) => void
  ) {}

  /**
   * Waits until the store has all steps so far. That includes the steps which earlier owners have only prepared: another release may
   * have made their rows, and a pass that has gone by would never see them.
   */
  get earlierSteps(): Effect.Effect<void> {
    const { epoch } = this.site
    return Effect.flatMap(epoch.commit({}), () => {
      const rest = epoch.prepared.inheritedEnd
      return rest === undefined ? Effect.void : Effect.andThen(rest, epoch.commit({}))
    })
  }

  /** The bounds of the keys of the actors. The least key follows `after`, and belongs to the empty id. */
  get range(): { readonly after: string; readonly before: string } {
    const name = part(this.type.name)
    return { after: `${name}.${"~".repeat(300)}`, before: endOf(name) }
  }

  /** Reads the next actors, and the Schemas of their states. Further ones lie behind `end`. */
  actors(
    after: string,
    limit = pageRows
  ): Work<{ readonly rows: ReadonlyArray<ActorRow>; readonly end: string | undefined }> {
    const { site: { epoch: { env: { carriers, formats, reads }, partition } }, type, type: { name } } = this
    return Effect.gen({ self: this }, function*() {
      const range = { ...this.range, after: after || this.range.after }
      const [page] = yield* reads.patient.scan([{ table: "actors", partition, limit, ...range }])
      const rows = page!.rows.filter(([key]) => key.startsWith(actorKey(name, "")))
        .flatMap(([key, value]) => this.attempt(`the row ${key}`, () => actorRow.decode(value)) ?? [])
      for (const { collections, state } of rows) {
        for (const head of undeclaredIn(type, collections)) yield* formats.fetch(type, head)
        if (state !== undefined && !carriers.has(type, state)) yield* carriers.prepare(type, state)
        this.hasMetOldValues ||= state !== undefined && formats.versionOf(type, state) < type.manifest.version
      }
      return { rows, end: page!.hasMore ? page!.rows.at(-1)![0] : undefined }
    })
  }

  /** Runs code that may throw for what is stored. */
  attempt<A>(subject: string, f: () => A): A | undefined {
    try {
      return f()
    } catch (error) {
      return void this.note(`${subject}: ${textOf(error)}`)
    }
  }

  /** Lets an actor take a step. Returns whether it is durable. */
  step(id: string, task: Omit<Task, "onEnd">, millis = mailboxMillis): Effect.Effect<boolean> {
    const { site: { epoch, host }, type } = this
    if (!epoch.isOpen) return Effect.interrupt
    const step = Microtask.callback<string | undefined>((resume) =>
      host.offer(
        epoch,
        type.name,
        id,
        new TaskItem(epoch, { ...task, onEnd: (problem) => resume(Effect.succeed(problem)) })
      )
    )
    const name = nameOf(this.type.name, id)
    const busy = Effect.as(Durations.sleep(millis), "its mailbox is busy")
    return Effect.map(Effect.race(step, busy), (problem) => {
      if (problem !== undefined) this.note(problem.startsWith(name) ? problem : `${name}: ${problem}`)
      return problem === undefined
    })
  }

  /** Gives the rows of an actor the JSON of this release, or its format if `converts`. Returns how many it has rewritten. */
  rows({ collections = [], id }: ActorRow, converts: boolean): Work<number> {
    const known = collections.filter(({ name }) => this.type.has("collection", name))
    return Effect.map(
      Effect.forEach(known, (head) => this.collection(id, head, converts)),
      (counts) => counts.reduce((sum, count) => sum + count, 0)
    )
  }

  /** It reads outside of the actor. The step looks at each chosen row again. */
  private collection(id: string, { generation, last, name }: CollectionHead, converts: boolean): Work<number> {
    const { site: { epoch, epoch: { env: { reads, settings, tasks }, partition } }, type } = this
    const [codec, prefix] = [new RowCodec({ epoch, id, type }, name), generationPrefix(generation)]
    return Effect.gen({ self: this }, function*() {
      let [after, count] = [prefix, 0]
      for (let hasMore = true; hasMore;) {
        const range = {
          table: "actors",
          partition,
          after,
          before: prefix + last + beyondAll,
          limit: 2 * pageRows
        } as const
        const [page] = yield* reads.patient.scan([range])
        const keys: Array<string> = []
        let room = settings.maxStepBytes / 4
        for (const [key, row] of page!.rows) {
          yield* codec.prepare(row) ?? Effect.void
          this.hasMetOldValues ||= codec.needsMigration(row)
          const next = this.attempt(nameOf(type.name, id), () => codec.refreshed(generation, row, converts)) ?? row
          if (next !== row && (room -= 64 + key.length + next.length) < 0 && keys.length > 0) break
          if (next !== row) keys.push(key.slice(prefix.length))
          after = key
        }
        hasMore = page!.hasMore || room < 0
        const edit: Task["edit"] = (step) => {
          const { changes } = step.part(this.site.collections)
          const [draft, own] = [changes.of(name), changes.codecOf(name)]
          if (draft.before.generation !== generation) return
          for (const key of keys) draft.update(key, 0, (row) => row && own.refreshed(generation, row, converts))
        }
        if (keys.length === 0) yield* tasks.nextTurn
        else if (yield* this.step(id, { edit, rewrites: converts ? "state" : "derived" }, rowsMillis)) {
          count += keys.length
        } else break
      }
      return count
    })
  }
}
