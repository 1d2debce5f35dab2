/**
 * Tells what a task has made of the time. The check can follow a timestamp into later steps, because it recognizes one. It
 * cannot follow an age, a number of days or a price, whose limits in later steps and in claims it would therefore miss.
 */
import type { Application } from "../Application.js"
import { shapeOf } from "../tasks/probes.js"
import type { Input, Run } from "../tasks/Task.js"
import { isStamp } from "./stamps.js"

/** `rounded` is a timestamp in seconds, and `computed` is anything else that changes with the time. */
export type Derived = "rounded" | "computed"

/** An answer such as the seconds until a retry ends at its client, unless an actor has asked. */
const keptBy = (application: Application, input: Input, run: Run) => {
  const isOfClient = input._tag === "Step" && input.item._tag === "Call" && input.item.call.key?.isDerived !== true &&
    input.item.call.isPart !== true
  const records = run.records.map((one) => one._tag === "Step" && isOfClient ? { ...one, answer: undefined } : one)
  return shapeOf(application, input, { ...run, records }, true)
}

/** Compares two runs without a boundary between them. Returns undefined if only exact timestamps differ. */
export const derivedIn = (
  application: Application,
  input: Input,
  runs: readonly [Run, Run],
  millis: number
): Derived | undefined => {
  const [one, two] = [keptBy(application, input, runs[0]), keptBy(application, input, runs[1])]
  const kinds = one.map((part, at) => {
    const [value, change] = [Number(part), Number(two[at]) - Number(part)]
    if (part === two[at] || (isStamp(value) && change === millis)) return undefined
    return isStamp(1_000 * value) && Math.abs(1_000 * change - millis) <= 1_000 ? "rounded" : "computed"
  })
  return one.length !== two.length || kinds.includes("computed") ? "computed" : kinds.find((kind) => kind !== undefined)
}
