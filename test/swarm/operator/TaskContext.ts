/** What the tasks of the operator share. */
import * as Effect from "effect/Effect"
import { healthOfAll } from "../convergence.js"
import type { Deployment, Host } from "../Deployment.js"
import type { Ground, Run } from "../Workload.js"

export class TaskContext {
  /** What the present task waits for. */
  obstacle: string | undefined
  /** Damage may stay unnoticed, so the other members keep their disks and their membership afterwards. */
  damaged: string | undefined
  hasRestored = false

  constructor(readonly run: Run, readonly deployment: Deployment, readonly ground: Ground) {}

  until(step: string, attempt: Effect.Effect<string | undefined>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      for (let found = yield* attempt; found !== undefined; found = yield* attempt) {
        this.obstacle = `${step}: ${found}`
        this.run.tell(`the operator waits for ${this.obstacle}`)
        yield* Effect.sleep(this.run.configuration.tempo / 2)
      }
    })
  }

  /** Waits until all members vote. */
  readonly allHealthy: Effect.Effect<void> = Effect.suspend(() =>
    this.until("all members", healthOfAll(this.deployment))
  )

  anyMember(): string {
    return this.run.draws.pick(this.deployment.members)
  }

  mayLoseDisk(): boolean {
    return this.damaged === undefined && this.ground.losses(this.deployment.members.length) > 0
  }
}

export const wake = (host: Host): Effect.Effect<unknown> =>
  Effect.suspend(() => {
    host.isIdle = false
    return host.node.restart()
  })

/** Stops a node for good. If a fault has still to restart it, it runs nothing. */
export const retire = (host: Host): Effect.Effect<void> =>
  Effect.suspend(() => {
    host.isIdle = true
    return host.node.stop
  })
