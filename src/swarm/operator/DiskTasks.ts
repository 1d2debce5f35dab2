/** The tasks in which a member starts without its data, or with data that do not fit. */
import * as Effect from "effect/Effect"
import { machineOf } from "../../lab/testing/internal/nodes/cluster.js"
import { firstOf, health } from "../convergence.js"
import type { Host } from "../Deployment.js"
import { type TaskContext, wake } from "./TaskContext.js"

const slips = ["older copy of a folder", "older journal", "lost state on disk"] as const

export class DiskTasks {
  constructor(private readonly context: TaskContext) {}

  /** A disk is lost only while all members vote, and the next one only after this member has been admitted again. */
  loseDisk(disk: "blank" | "damaged"): Effect.Effect<void> {
    const { deployment, run } = this.context
    return Effect.gen(this, function*() {
      yield* this.context.allHealthy
      const node = this.context.damaged ?? this.context.anyMember()
      const host = deployment.hostOf(node)
      run.used(`${disk} disk`)
      this.context.damaged = disk === "damaged" ? node : undefined
      this.leaveLoneStart(host)
      yield* host.node.restart({ disk })
      yield* this.context.until(`a member with a ${disk} disk`, health(deployment, node))
      if (disk === "blank") run.count("blank member admitted")
    })
  }

  /**
   * Starts a member from an older copy of its folder, or of a part of it. The others first store all that it has
   * acknowledged, because it may vote before it notices the slip.
   */
  goBack(): Effect.Effect<void> {
    const { deployment, run } = this.context
    const { configuration: { state, tempo }, draws } = run
    return Effect.gen(this, function*() {
      const { members } = deployment
      yield* this.context.allHealthy
      const host = deployment.hostOf(this.context.anyMember())
      const machine = machineOf(host.node)
      const copy = machine.disk.copy()
      const slip = draws.pick(state === "disk" ? slips : [slips[0]])
      run.used("older copy")
      yield* Effect.sleep(draws.size(tempo, 6 * tempo))
      host.isIdle = true
      yield* host.node.kill
      const others = members.filter((node) => node !== host.start.node)
      yield* this.untilStored(others)
      yield* host.node.kill
      run.tell(`${host.start.node} gets a slip: ${slip}`)
      if (slip !== "lost state on disk") copy.journals()
      if (slip === "older copy of a folder") copy.states()
      else machine.damage = slip === "older journal" ? "journal" : "row" // it may refuse to start, or repair itself
      if (slip === "lost state on disk") machine.disk.states.erase()
      this.leaveLoneStart(host)
      yield* wake(host)
      yield* this.context.until(`a member after its slip (${slip})`, health(deployment, host.start.node))
      if (machine.damage !== undefined) this.context.damaged = host.start.node
      run.count(slip)
    })
  }

  /** Waits until these members have all commands on their disks. A member can serve while its own sync is late. */
  private untilStored(nodes: ReadonlyArray<string>): Effect.Effect<void> {
    const { deployment, run } = this.context
    const healthy = this.context.until("the other members", firstOf(nodes, (node) => health(deployment, node)))
    const synced = Effect.suspend(() =>
      Effect.sleep(
        Math.max(0, ...nodes.map((node) => machineOf(deployment.hostOf(node).node).disk.busyUntil - run.now())) + 1
      )
    )
    // a frame may wait for the sync after the present one
    return Effect.all([healthy, synced, synced, healthy], { discard: true })
  }

  /** Starts a member with the other kind of store, on its disk or a blank one, and corrects that later. */
  misconfigure(): Effect.Effect<void> {
    const { deployment, run } = this.context
    return Effect.gen(this, function*() {
      yield* this.context.allHealthy
      const [node, disk] = [this.context.anyMember(), run.draws.pick(["same", "blank"])]
      const host = deployment.hostOf(node)
      const restart = (hasWrongStore: boolean) => {
        Object.assign(host, { start: { ...host.start, hasWrongStore }, isMisfit: hasWrongStore })
        return host.node.restart({ disk })
      }
      run.used("wrong store")
      this.leaveLoneStart(host)
      yield* restart(true)
      yield* Effect.sleep(run.draws.between(1_000, 5_000)) // it gives up after two seconds
      if ((yield* health(deployment, node)) === undefined) {
        run.violation("members are alike", `${node} has another store`)
      }
      yield* restart(false)
      yield* this.context.until("a member whose options were corrected", health(deployment, node))
    })
  }

  /** With itself as the only node in its options, a blank node would begin a new cluster. */
  private leaveLoneStart(host: Host): void {
    const { node, nodes } = host.start
    if (nodes.some((other) => other !== node)) return
    host.start = {
      ...host.start,
      nodes: this.context.deployment.members.filter((other) => other !== node),
      joins: true
    }
  }
}
