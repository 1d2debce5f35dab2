/**
 * Each wait and each failover gives the next run of a workflow other numbers, by which its actor tells it from earlier runs. The
 * run only hands them back. So the check executes it once with zeros, and writes the real numbers into the calls that it makes.
 */
import type { Tagged } from "../../../../actor/internal/types.js"
import * as records from "../../../../durable/internal/rows/records.js"
import type { Application } from "../Application.js"
import { bytesOf, type Entry, type Input, pack, type Packed, type Run, textOfBytes, unpack } from "./Task.js"

interface Unnumbered {
  readonly input: Input
  readonly tape: ReadonlyArray<Entry>
  /** Returns the run that has the real numbers. */
  readonly restore: (run: Run) => Run
}

/** Returns undefined for a task without such numbers, and if the clock moves, because the times to try belong to the real tape. */
export const withoutNumbers = (
  { clock, engine, types }: Application,
  input: Input,
  tape: ReadonlyArray<Entry>
): Unnumbered | undefined => {
  if (input._tag !== "Job" || input.actor.type !== engine?.name || input.givenUp !== undefined) return undefined
  const [first, ...rest] = tape
  if (typeof clock === "object" || typeof first !== "object" || first.value === undefined) return undefined
  const [{ type }, { ofAnswer, ofJob }] = [types.get(engine.name)!, engine.echoed]
  const outcome = records.outcome.decode(bytesOf(first.value))
  if (outcome._tag !== "Success") return undefined
  const read = (message: Packed): Tagged => Object(type.read("message", unpack(type, message), undefined))
  const write = (message: Tagged, field: string, number: unknown): Packed =>
    pack(type.write("message", message._tag, { ...message, [field]: number }))
  const answer = Object(type.read("success", outcome.value, undefined))
  const number: unknown = answer[ofAnswer]
  if (number === undefined || number === 0) return undefined
  const value = type.write("success", outcome.value.tag, { ...answer, [ofAnswer]: 0 })
  return {
    input: { ...input, job: write(read(input.job), ofJob, 0) },
    tape: [{ ...first, value: textOfBytes(records.outcome.encode({ ...outcome, value })) }, ...rest],
    restore: (run) => ({
      ...run,
      waits: run.waits.map(([at, wait]) => {
        if (wait._tag !== "Call" || wait.call.to.type !== engine.name) return [at, wait]
        const message = read(wait.call.message)
        return [
          at,
          ofAnswer in message ? { ...wait, call: { ...wait.call, message: write(message, ofAnswer, number) } } : wait
        ]
      })
    })
  }
}
