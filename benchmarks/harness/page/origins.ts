/** Says which version and which machine a figure is from. */
import type { Run } from "../Results.js"
import { distinct, span } from "./cells.js"

export const hardwareOf = ({ cores, cpu }: Run["machine"]): string => `${cores} cores of ${cpu}`

/** Returns the major versions of Effect on which these runs were measured. */
export const effectMajorsOf = (runs: ReadonlyArray<Run>): ReadonlyArray<string> =>
  distinct(runs.flatMap(({ machine }) => machine.effect?.split(".")[0] ?? [])).toSorted()

/** Returns the hardware of most of these runs. */
export const usualHardware = (runs: ReadonlyArray<Run>): string | undefined => {
  const all = runs.map(({ machine }) => hardwareOf(machine))
  const count = (hardware: string): number => all.filter((one) => one === hardware).length
  return distinct(all).toSorted((a, b) => count(b) - count(a))[0]
}

export const originOf = (
  { condition, machine, machine: { effect, node }, version }: Pick<Run, "condition" | "machine" | "version">
): string =>
  [
    `Synod ${version}${condition === undefined ? "" : ` with ${condition}`}`,
    hardwareOf(machine),
    ...(node === undefined ? [] : [`Node.js ${node.replace(/^v/, "")}`]),
    ...(effect === undefined ? [] : [`Effect ${effect}`])
  ].join(", ")

/** Describes runs that have the same origin. */
const describe = (runs: ReadonlyArray<Run>): string => {
  const rounds = runs.flatMap(({ rounds }) => rounds ?? [])
  const loads = runs.flatMap(({ after, before }) => [before?.load ?? [], after?.load ?? []].flat())
  return [
    originOf(runs[0]!),
    ...(rounds.length === 0 ? [] : [`${span(rounds)} ${span(rounds) === "1" ? "round" : "rounds"}`]),
    ...(loads.length === 0 ? [] : [`load ${span(loads, (load) => load.toFixed(1))}`])
  ].join(", ")
}

const marks = "ᵃᵇᶜᵈᵉᶠᵍʰⁱʲᵏˡᵐⁿᵒᵖ"

export interface Origins {
  /** The mark that follows a figure of this run. It is empty for the origin of most runs. */
  readonly mark: (run: Run) => string
  /** The line below the table. */
  readonly legend: string
}

/** Describes runs in virtual time, whose figures do not depend on the machine. */
export const simulated = (runs: ReadonlyArray<Run>): string => `Synod ${runs[0]!.version}, in virtual time`

export const originsOf = (runs: ReadonlyArray<Run>, textOf = describe): Origins => {
  const from = (origin: string) => runs.filter((run) => originOf(run) === origin)
  const origins = distinct(runs.map(originOf)).toSorted((a, b) => from(b).length - from(a).length)
  const markOf = (origin: string): string => {
    const at = origins.indexOf(origin)
    return at === 0 ? "" : marks[at - 1] ?? `(${at})`
  }
  return {
    mark: (run) => markOf(originOf(run)),
    legend: origins.map((origin) => `${markOf(origin)} ${textOf(from(origin))}.`.trim()).join(" ")
  }
}
