/** The actors that abuse their hosts. They compute, hang, flood, wait for a silent service, or end their process. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Schema from "effect/Schema"
import * as Actor from "../../../src/actor/Actor.js"
import * as DurableActor from "../../../src/durable/actors/DurableActor.js"
import type { Process } from "../../../src/lab/testing/internal/Process.js"
import type { Cluster } from "./Cluster.js"
import type { Stage } from "./Setting.js"

const deeds = ["count", "compute", "hang", "poison"] as const
const ways = ["send", "reminder", "job"] as const

const deed = { deed: Schema.Literals(deeds) }

class Deed extends Actor.Message("Deed", deed) {}
class Errand extends Actor.Message("Errand", deed) {}
/** Starts a deed many times. Sends go to the rogue `to`. */
export class Spread extends Actor.Request("Spread", {
  payload: { ...deed, way: Schema.Literals(ways), to: Schema.String, first: Schema.Int, times: Schema.Int },
  success: Schema.Void
}) {}
export class Compute extends Actor.Request("Compute", { success: Schema.Void }) {}
/** Asks the next rogue of a ring. Returns the reason for which the last ask has failed. */
export class Chase
  extends Actor.Request("Chase", { payload: { size: Schema.Int, hop: Schema.Int }, success: Schema.String })
{}
/** Returns the number of deeds that the rogue has finished. */
export class Total extends Actor.Request("Total", { success: Schema.Int }) {}

export const Rogue = DurableActor.make("Rogue", {
  messages: [Deed, Spread, Compute, Chase, Total],
  stepTimeout: "1 day",
  jobs: [Errand],
  state: Schema.Int,
  initial: () => 0
})

export class Rogues {
  /** The number of processes that the poison has ended or blocked. */
  deaths = 0
  /** Until then handlers hang, services are silent, and poison works. */
  private readonly ended = Latch.makeUnsafe()
  private isOver = false
  private readonly blocks: boolean

  constructor(private readonly stage: Stage, private readonly cluster: Cluster) {
    this.blocks = stage.setting.hosts.length > 1 && stage.draws.chance(0.3)
  }

  /** The processor time of a message in a backlog. */
  get costMillis(): number {
    return Math.ceil(this.stage.setting.tempo / 12)
  }

  readonly end: Effect.Effect<void> = Effect.suspend(() => {
    this.isOver = true
    return this.ended.open
  })

  behaviorOf(process: Process) {
    return Rogue.on((self) => ({
      Deed: (total, { deed }) => {
        this.commit(process, deed)
        return deed === "hang" && !this.isOver ? Effect.as(this.ended.await, total + 1) : total + 1
      },
      Spread: (total, { deed, first, times, to, way }) => {
        for (let i = first; i < first + times; i++) {
          if (way === "send") self.send(Rogue, to, new Deed({ deed }))
          else if (way === "job") self.run(new Errand({ deed }))
          else self.remind(`${i}`, { after: this.stage.setting.tempo }, new Deed({ deed }))
        }
        return Actor.reply(undefined, total)
      },
      Compute: (total) => {
        this.commit(process, "compute")
        return Actor.reply(undefined, total + 1)
      },
      Chase: (total, { hop, size }) =>
        DurableActor.ref(Rogue, `ring ${(hop + 1) % size}`).pipe(
          Effect.flatMap(DurableActor.ask(new Chase({ size, hop: hop + 1 }))),
          Effect.catch((error) => Effect.succeed(error._tag === "StepFailed" ? error.message : error.reason)),
          Effect.map((reason) => Actor.reply(reason, total))
        ),
      Total: (total) => Actor.reply(total, total)
    }), {
      Errand: ({ deed }) =>
        Effect.suspend(() => {
          this.commit(process, deed)
          return Effect.as(deed === "hang" ? this.ended.await : Effect.void, new Deed({ deed: "count" }))
        })
    })
  }

  private commit(process: Process, deed: Deed["deed"]): void {
    const { cluster, stage: { after, draws, setting: { options: { lostAfter }, tempo }, tell } } = this
    if (this.isOver || process.state === "ended") return
    if (deed === "compute") process.spend(this.costMillis)
    if (deed !== "poison") return
    this.deaths++
    tell(`the poison ${this.blocks ? "blocks" : "kills"} ${process.name}`)
    // a service manager ends a process that is blocked for good
    if (this.blocks) process.spend(100 * lostAfter)
    else cluster.machine(process.name).kill()
    after(this.blocks ? 2 * lostAfter : draws.size(tempo / 4, 6 * tempo), () => {
      const machine = cluster.machine(process.name)
      if (machine.process === undefined || machine.process === process) machine.restart()
    })
  }
}
