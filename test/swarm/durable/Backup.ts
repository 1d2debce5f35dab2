/**
 * A backup during the faults. At the end of the run, all nodes start again on a new store with its rows.
 *
 * The history then forgets what was seen after the backup began, and the judges of the run look at the steps again. So
 * the backup must be one moment with all earlier steps, and each of its sends must arrive once. A paused store begins no
 * job and no reminder.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as ActorArchive from "../../../src/durable/actors/ActorArchive.js"
import { DurableActors } from "../../../src/durable/actors/DurableActors.js"
import { ActorStore } from "../../../src/durable/actors/internal/stores/types.js"
import type { Calls } from "./Calls.js"
import type { Cells } from "./Cells.js"
import type { Scene } from "./incidents.js"
import { obstacleOf, operator } from "./Operator.js"

export const rareEvents = ["a backup fails", "a backup has pending sends", "a paused restore"]

const attempts = 3

export const download = Effect.flatMap(
  DurableActors,
  ({ env }) => Effect.provideService(Stream.runCollect(ActorArchive.backupStream()), ActorStore, env.store)
)

export class Backup {
  private taken: { readonly pieces: Iterable<Uint8Array>; readonly rewind: () => void } | undefined

  constructor(
    private readonly scene: Scene,
    private readonly cells: Cells,
    private readonly ofShelves: Calls | undefined
  ) {}

  get isTaken(): boolean {
    return this.taken !== undefined
  }

  /** Begins it within a time, if possible while a send is pending. Only a fault may let it fail. */
  take(duration: number): Effect.Effect<void> {
    const { clients, stage: { count, draws, isHealed, setting: { tempo }, tell, violation }, store } = this.scene
    return Effect.gen({ self: this }, function*() {
      for (let i = 0; i < attempts && !this.isTaken; i++) {
        yield* Effect.sleep(i === 0 ? draws.between(0, duration) : 2 * tempo)
        while (!isHealed() && store.keysOf("outbox").length === 0) yield* Effect.sleep(tempo >> 3)
        const [marks, isAfterFaults] = [
          [this.cells.calls.mark(), this.ofShelves?.mark()],
          isHealed() && !this.isReplicaStopped
        ]
        const rewind = () => marks.forEach((forget) => forget?.())
        tell("a backup begins")
        const backup = obstacleOf(Effect.map(download, (pieces) => this.taken = { pieces, rewind }))
        const error = Option.getOrUndefined(yield* clients.anywhere(backup))
        tell(`the backup ends: ${error ?? this.isTaken}`)
        if (!this.isTaken) count("a backup fails")
        if (error !== undefined && isAfterFaults) violation("an operator is answered", error)
      }
    })
  }

  /** The stop of an ambush may outlast the other faults, and a backup fails with its replica. */
  private get isReplicaStopped(): boolean {
    const { cluster, stage: { setting: { hosts, remote } } } = this.scene
    return hosts.some((host) =>
      !remote.includes(host) && ["stopping", "stopped"].includes(cluster.machine(host).status)
    )
  }

  /** It needs a backup, and nodes that have stopped. */
  readonly restore: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { cluster, stage: { count, tell, used, violation }, store } = this.scene
    const { pieces, rewind } = this.taken!
    used("backups")
    tell("the backup is restored")
    const error = yield* obstacleOf(store.replace(ActorArchive.importStream(Stream.fromIterable(pieces))))
    if (error !== undefined) return violation("a backup can be restored", error)
    if (store.keysOf("outbox").length > 0) count("a backup has pending sends")
    rewind()
    for (const name of cluster.names) cluster.revive(name)
    yield* this.resume
  })

  private readonly resume = Effect.gen({ self: this }, function*() {
    const { clients, stage: { count, eventually, setting: { tempo }, violation } } = this.scene
    const before = this.begun
    count("a paused restore")
    yield* Effect.sleep(4 * tempo)
    if (this.begun > before) violation("a paused store begins no job or reminder", `${this.begun - before} have begun`)
    const call = clients.anywhere(obstacleOf(Effect.flatMap(operator, (calls) => calls.resumeStore())))
    yield* eventually("an operator is answered", Effect.map(call, Option.getOrElse(() => "its caller has ended")))
  })

  /** How many jobs and reminders have begun. A dead letter returns as a send. */
  private get begun(): number {
    const { history, plans: { jobs } } = this.cells
    const fired = history.steps.filter(({ plan }) => plan.way === "reminder" && !history.isDead(plan))
    return [...jobs.byResult.values()].reduce((sum, job) => sum + job.attempts.length, fired.length)
  }
}
