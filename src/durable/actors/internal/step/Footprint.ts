/**
 * The running size of a step while its handler runs. It stops the handler as soon as the step cannot be committed any more, so
 * that an endless loop of writes does not use up the memory of its host. It counts no more than the commit will (`limits.ts`).
 */
import { type Row, type Send, sizeOfRow, sizeOfSend } from "../partition/Epoch.js"
import { jsonBytesOf } from "../partition/json.js"
import { nameOf } from "../runtime/Waits.js"
import type { Input } from "./Input.js"
import type { Subject } from "./Subject.js"

interface Step {
  readonly actor: Subject
  readonly input: Input
  readonly rows: ReadonlyArray<Row>
  readonly sends: ReadonlyArray<Send>
}

/** The result of a job and a send to the actor itself are in its outbox until their step ends, so they need room beyond it. */
export const outboxCapacityOf = ({ actor, input }: Step): number =>
  (input.call === undefined ? 2 : 1) * actor.epoch.env.settings.outboxCapacity

export const fullOutboxOf = ({ epoch, id, type }: Subject): string =>
  `${nameOf(type.name, id)} would have more than ${epoch.env.settings.outboxCapacity} unfinished sends and jobs ` +
  "(outboxCapacity)"

export class Footprint {
  /** The size of what the step will write. A part adds here what is not yet among the rows, and subtracts what it takes back. */
  bytes = 0
  /** The size of the writes that may turn out to change nothing. They take memory, so they have the same limit by themselves. */
  tentativeBytes = 0
  jobs = 0
  /** Set once the step has passed a limit. It then crashes, even if its handler catches this error. */
  excess: RangeError | undefined = undefined
  /** The rows and the sends of a step only grow, and this many of them are in `bytes`. */
  private countedRows = 0
  private countedSends = 0

  constructor(private readonly step: Step) {}

  /** Throws if the step has passed a limit. Call it after each addition of a handler. */
  check(remedy = "spread its writes over several steps"): void {
    const { step, step: { actor, rows, sends } } = this
    const { maxStepBytes } = actor.epoch.env.settings
    for (; this.countedRows < rows.length; this.countedRows++) {
      const row = rows[this.countedRows]!
      this.bytes += sizeOfRow(row) - jsonBytesOf(row)
    }
    for (; this.countedSends < sends.length; this.countedSends++) this.bytes += sizeOfSend(sends[this.countedSends]!)

    if (Math.max(this.bytes, this.tentativeBytes) > maxStepBytes) {
      this.excess ??= new RangeError(`the step has more than ${maxStepBytes} bytes (maxStepBytes); ${remedy}`)
    } else if (sends.length + this.jobs > outboxCapacityOf(step)) this.excess ??= new RangeError(fullOutboxOf(actor))
    if (this.excess !== undefined) throw this.excess
  }
}
