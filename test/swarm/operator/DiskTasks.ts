/** The tasks in which a member starts without its data, or with data that do not fit. */
import * as Effect from "effect/Effect"
import { machineOf } from "../../../src/lab/testing/internal/nodes/cluster.js"
import { health } from "../convergence.js"
import type { Host } from "../Deployment.js"
import { type TaskContext, wake } from "./TaskContext.js"

const slips = ["older copy of a folder", "replaced disk", "older journal", "lost state on disk"] as const

export class DiskTasks {
  constructor(private readonly context: TaskContext) {}

  /** A disk is lost only while all members vote, and the next one only after this member has been admitted again. */
  loseDisk(disk: "blank" | "damaged"): Effect.Effect<void> {
    const { deployment, run } = this.context
    return Effect.gen({ self: this }, function*() {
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
   * Starts a member from an older copy of its folder or of a part of it, or from a disk that has been replaced. It may
   * have acknowledged writes that only one other member has. Faults may cut it off from any peer, so each must be able to
   * tell.
   */
  goBack(): Effect.Effect<void> {
    const { deployment, run } = this.context
    const { configuration: { state, tempo }, draws } = run
    return Effect.gen({ self: this }, function*() {
      const { members } = deployment
      yield* this.context.allHealthy
      const host = deployment.hostOf(this.context.anyMember())
      const machine = machineOf(host.node)
      const [copy, disks] = [machine.disk.copy(), host.identities.copy()]
      const slip = draws.pick(state === "disk" ? slips : slips.slice(0, 2))
      const others = members.filter((node) => node !== host.start.node)
      const unaware = () => others.find((node) => !deployment.hostOf(node).identities.canTell(host.node.name, disks))
      run.used("older copy")
      this.leaveLoneStart(host)
      if (slip === "replaced disk") yield* host.node.restart({ disk: "blank" })
      yield* Effect.sleep(draws.size(tempo, 6 * tempo))
      if (slip !== "replaced disk" && unaware() !== undefined) yield* host.node.restart() // an idle journal does not grow
      yield* this.context.until("a member that cannot tell the copy", Effect.sync(unaware))
      if (draws.chance(0.5)) {
        run.strike(draws.pick(others), "isolation", 2 * tempo)
        yield* Effect.sleep(draws.size(1, 2 * tempo))
      }
      host.isIdle = true
      yield* host.node.kill
      run.tell(`${host.start.node} gets a slip: ${slip}`)
      if (slip !== "lost state on disk") copy.journals()
      if (slip === "older copy of a folder" || slip === "replaced disk") copy.states()
      else machine.damage = slip === "older journal" ? "journal" : "row" // it may refuse to start, or repair itself
      if (slip === "lost state on disk") machine.disk.states.erase()
      yield* wake(host)
      yield* this.context.until(`a member after its slip (${slip})`, health(deployment, host.start.node))
      if (machine.damage !== undefined) this.context.damaged = host.start.node
      run.count(slip)
    })
  }

  /** Starts a member with the other kind of store, on its disk or a blank one, and corrects that later. */
  misconfigure(): Effect.Effect<void> {
    const { deployment, run } = this.context
    return Effect.gen({ self: this }, function*() {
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
