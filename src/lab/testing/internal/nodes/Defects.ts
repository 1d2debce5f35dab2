/** The defects of one node. Each one fails the run, unless the test receives it or allows it, or a fault explains it. */
import * as Cause from "effect/Cause"
import type { NodeId } from "../../../../core/NodeId.js"
import { PageLost } from "../../../../core/Pages.js"
import { DiskRefused } from "../../../../node/internal/identity/policy.js"
import { defectsOf, hasTag, isAssertion, isCutOff, remedy } from "../Failures.js"
import type { Simulation } from "../Simulator.js"
import { chainOf, explanation } from "../story.js"
import type { Options } from "./types.js"

class NodeDefect extends Error {
  override readonly name = "NodeDefect"
}

/** A defect that may still reach the test as the result of one of these calls of `run`. */
interface Suspect {
  readonly defect: unknown
  readonly source: string
  readonly millis: number
  readonly calls: Set<object>
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

/** The errors of a broken disk, and those with which a replica answers them. */
const tagsOfStorage = ["StorageFailed", "StorageCorrupt", "RepairRestart", "RecoveryFailed", "NodeHalted"]

const isOfStorage = (error: unknown): boolean => error instanceof PageLost || hasTag(error, tagsOfStorage)

export class Defects {
  /** Whether the disk has been made to fail, or is damaged, during the present process. */
  isDiskFaulty = false
  /** Whether the test has given the node a blank disk. */
  hasLostDisk = false
  private suspects: Array<Suspect> = []
  /** A defect passes through many fibers, and is judged once. */
  private readonly judged = new WeakSet<object>()
  /** A failure of the layer that the test has not seen. */
  private unseen: Suspect | undefined

  constructor(
    private readonly node: NodeId,
    private readonly simulation: Simulation,
    private readonly options: Options
  ) {
    simulation.atEnd(() => {
      for (const suspect of [...this.suspects, ...this.unseen ? [this.unseen] : []]) this.judge(suspect)
    })
  }

  /** `calls` are the calls of `run` that have not ended. */
  add(cause: Cause.Cause<unknown>, source: string, calls: Iterable<object> = []): void {
    for (const defect of defectsOf(cause)) {
      if (isCutOff(defect)) continue
      if (this.hasLostDisk && defect instanceof DiskRefused) continue
      if (this.isDiskFaulty && chainOf(defect).some(isOfStorage)) continue
      if (this.suspects.some((suspect) => Object.is(suspect.defect, defect))) continue
      const suspect = { defect, source, millis: this.simulation.timers.now, calls: new Set(calls) }
      if (suspect.calls.size === 0) this.judge(suspect)
      else this.suspects.push(suspect)
    }
  }

  /** Called when a call of `run` ends. `received` is the failure that its caller gets. */
  endCall(call: object, received: Cause.Cause<unknown> = Cause.empty): void {
    const defects = defectsOf(received)
    for (const defect of defects) if (isObject(defect)) this.judged.add(defect)
    const { suspects } = this
    this.suspects = []
    for (const suspect of suspects) {
      suspect.calls.delete(call)
      if (defects.some((defect) => Object.is(defect, suspect.defect))) continue
      if (suspect.calls.size === 0) this.judge(suspect)
      else this.suspects.push(suspect)
    }
  }

  /** Called when the layer has failed. Its defects have been added before. */
  failLayer(cause: Cause.Cause<unknown>): void {
    if (this.isDiskFaulty || Cause.hasDies(cause)) return
    const source = "its layer has failed, and the test has not looked at the node"
    this.unseen ??= { defect: Cause.squash(cause), source, millis: this.simulation.timers.now, calls: new Set() }
  }

  /** Called when the test learns that the layer has failed. */
  seeFailure(): void {
    this.unseen = undefined
  }

  private judge(suspect: Suspect): void {
    const { defect, millis, source } = suspect
    const { judged, node, options, simulation } = this
    if (isObject(defect)) {
      if (judged.has(defect)) return
      judged.add(defect)
    }
    if (simulation.expects(defect, node, options.allowsDefect)) return
    const text = `node ${node} at ${millis} ms: ${source}: ${explanation(Cause.die(defect))}`
    const message = isAssertion(defect) ? text : `${text}\n${remedy}`
    simulation.fail(new NodeDefect(message, { cause: defect }))
  }
}
